//! The cluster as SQL sees it: the calls that SQL can make, and the rows of `quorate.*`, SHOW NODES and SHOW RANGES.
//!
//! ```text
//!   quorate.nodes         one row per member                          SHOW NODES
//!   quorate.ranges        one row per range, keys in readable form    SHOW RANGES [FROM TABLE t]
//!   quorate.join_tokens   one row per token ever made
//!   quorate.cluster_settings   one row per setting of the cluster
//!   quorate.warnings      one row per condition that needs an operator
//!   quorate.locks         one row per lock held or waited for
//!   quorate.in_doubt      one row per undecided transaction and range
//!   quorate.commits       one row per node, way of committing and reason for it
//! ```
//! `keys.rs` formats their keys, hiding values that the role may not see. `call.rs` lists the requests of functions.
//!
//! Invariant: rows have the columns that the catalog defines for the table, in its order.

pub(crate) mod call;
mod keys;

pub use keys::{KeyRedactor, key_text, recorded_key_text};

use crate::Row;
use crate::catalog::detached::PreparedTransaction;
use crate::catalog::table_spans;
use crate::clock::wall_to_pg;
use crate::monitor::{INSUFFICIENT_PRIVILEGE_TEXT, Monitor, MonitorReplies, MonitorRequest};
use async_trait::async_trait;
use keys::table_names_in_span;
use quorate_net::identity::ServerCertificate;
use quorate_planner::catalog::{Table, system};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_txn::api::RegisterState;
use quorate_txn::inspect::{CurrentStatement, InDoubtAttempt, LockEntry, NodeTxnReport};
use quorate_txn::{Attempt, Client, CommitToken, LockMode, TxnStatus};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Interval, Text, Type, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

// The exported trait `ClusterInfo` mentions these types, and programs of earlier releases implement it under these names.
#[doc(hidden)]
pub use self::{ClusterWarning as Warning, SplitRequest as Boundary, TrustPolicy as Trust};

/// A node as `SHOW NODES` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// The node's id.
    pub id: u64,
    /// Where other nodes reach it.
    pub address: String,
    /// Where SQL clients reach it, if it listens.
    pub sql_address: Option<String>,
    /// Whether it answered lately.
    pub live: bool,
    /// Replicas that it holds.
    pub replicas: u64,
    /// Ranges that it leads.
    pub leases: u64,
    /// The release that the node runs.
    pub version: String,
    /// The newest cluster version that its release knows, or the one at which it holds an upgrade.
    pub max_cluster_version: u16,
    /// `member`; `draining` before it stops; `leaving` or `dead` if its replicas go to other nodes; `forgotten` if it has
    /// lost data that it had acknowledged.
    pub standing: &'static str,
    /// Estimated bytes of its replicas, before compression.
    pub bytes: u64,
    /// The node's failure domains; empty if it has none.
    pub locality: String,
}

/// A row of `quorate.warnings`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterWarning {
    /// A stable keyword that programs can filter on.
    pub kind: &'static str,
    /// The condition and its remedy, without a final period.
    pub message: String,
}

/// When a listener admits clients without a password. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TrustPolicy {
    Never = 0,
    /// Unless the setting `require_password` is on.
    AsTheCluster = 1,
    Always = 2,
}

/// A row of `quorate.cluster_settings`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingStatus {
    /// The name of the setting.
    pub name: &'static str,
    /// The value in effect, with its unit.
    pub value: String,
    /// The value if none is set.
    pub default: String,
    /// The meaning of the setting, and its limits.
    pub description: &'static str,
}

/// A range as `SHOW RANGES` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeStatus {
    /// The range's id; 0 if no node that answers knows the range of these keys.
    pub id: u64,
    /// The keys that the range covers.
    pub span: Span,
    /// The node that leads it, if one is known.
    pub leaseholder: Option<u64>,
    /// The nodes whose replicas vote, in order.
    pub voters: Vec<u64>,
    /// The nodes whose replicas do not vote, in order.
    pub learners: Vec<u64>,
    /// Estimated bytes before compression, if the leader has answered.
    pub bytes: Option<u64>,
}

/// The request of SPLIT AT or UNSPLIT.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SplitRequest {
    /// This key becomes the first of a range, and stays so.
    Pin(Vec<u8>),
    /// Ranges that begin in this span may be merged into their left neighbours.
    Unpin(Span),
}

/// The cluster as sessions see it; implemented by the node, which SQL never sees.
#[async_trait]
pub trait ClusterInfo: Send + Sync {
    /// The id of this node.
    fn node_id(&self) -> u64;
    /// All nodes, by id.
    async fn nodes(&self) -> Result<Vec<NodeStatus>>;
    /// The ranges that share a key with `span`, by key.
    async fn ranges(&self, span: &Span) -> Result<Vec<RangeStatus>>;
    /// Range and node of each voter that does not keep up with its leader, for these ranges at least.
    #[doc(hidden)]
    async fn lagging_voters(&self, _ranges: &[RangeStatus]) -> Vec<(u64, u64)> {
        Vec::new()
    }
    /// Range and node of each learner that stays as a copy for that node's readers, for these ranges at least.
    #[doc(hidden)]
    async fn copies(&self, _ranges: &[RangeStatus]) -> Vec<(u64, u64)> {
        Vec::new()
    }
    /// The error with which this node stopped itself, if it did.
    fn failure(&self) -> Option<Error>;
    /// Makes a boundary between ranges, or lets merges remove some.
    async fn set_boundary(&self, boundary: SplitRequest) -> Result<()>;
    /// Makes a one-time token with which a node can join.
    async fn create_join_token(&self) -> Result<String>;
    /// Id (hexadecimal), state and expiry (Unix time, microseconds) of every token.
    async fn join_tokens(&self) -> Result<Vec<(String, String, u64)>>;
    /// The transactions that are prepared under a gid, by gid.
    async fn prepared(&self) -> Result<Vec<PreparedTransaction>>;
    /// The ranges, locks, transactions and commit counts of each reachable node.
    async fn inspect(&self) -> Result<Vec<(u64, NodeTxnReport)>>;
    /// The settings that describe this node, with their values.
    #[doc(hidden)]
    fn presets(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }
    /// The counters and the history of this node.
    #[doc(hidden)]
    fn monitor(&self) -> Option<Arc<Monitor>> {
        None
    }
    /// Sends a question to all nodes, and waits at most a second for the answers.
    #[doc(hidden)]
    async fn ask(&self, _question: &MonitorRequest) -> MonitorReplies {
        MonitorReplies { answers: Vec::new(), silent: vec![self.node_id()] }
    }
    /// Starts moving a node's replicas to other nodes, or cancels that.
    async fn decommission(&self, _node: u64, _leaves: bool) -> Result<()> {
        Err(not_cluster_node_error())
    }
    /// Removes a node from the cluster. It must be down or hold no replicas.
    async fn remove_node(&self, _node: u64) -> Result<()> {
        Err(not_cluster_node_error())
    }
    /// Asks a node to transfer the leadership of its ranges and stop.
    async fn drain(&self, node: u64) -> Result<()>;
    /// The settings of the cluster.
    async fn cluster_settings(&self) -> Result<Vec<SettingStatus>>;
    /// Changes a setting of the cluster.
    async fn set_cluster_setting(&self, name: &str, value: &str) -> Result<()>;
    /// Describes the members that this node cannot reach and the ranges that are unavailable as a result, if there are
    /// any.
    fn outage(&self) -> Option<String>;
    /// Compares the replicas of the ranges that share a key with `span`.
    #[doc(hidden)]
    async fn check_replicas(&self, _span: &Span) -> Result<Vec<CheckFinding>> {
        Err(not_cluster_node_error())
    }
    /// Revokes a join token. Returns `false` if there is none with this id.
    async fn revoke_join_token(&self, id: &str) -> Result<bool>;
    /// Forwards a cancel request to the node that assigned the process id.
    async fn cancel(&self, process_id: i32, _secret: i32) {
        tracing::debug!(process_id, "cancel request for no session");
    }
    /// Whether the cluster has a certificate authority for its nodes.
    fn has_authority(&self) -> bool {
        false
    }
    /// The authority's certificate, as PEM.
    async fn authority(&self) -> Result<String> {
        Err(not_cluster_node_error())
    }
    /// A new certificate of the authority for clients that know this node by `names`.
    async fn server_certificate(&self, _names: &[String]) -> Result<ServerCertificate> {
        Err(not_cluster_node_error())
    }
    /// Whether the cluster setting requires a password of every client.
    async fn requires_password(&self) -> Result<bool> {
        Ok(false)
    }
    /// The name of the cluster's default isolation level, unless that is the built-in one.
    async fn default_isolation(&self) -> Result<Option<&'static str>> {
        Ok(None)
    }
    /// The cluster's values of the audit log's settings, as far as they differ from the built-in ones.
    fn audit_settings(&self) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }
    /// A number that rises after the default isolation level or a setting of the audit log has changed.
    fn session_defaults_version(&self) -> u64 {
        0
    }
    /// Records whether a listener of this node admits clients without a password.
    fn note_listener(&self, _trust: TrustPolicy) {}
    /// The conditions that need an operator.
    async fn warnings(&self) -> Result<Vec<ClusterWarning>> {
        Ok(Vec::new())
    }
    /// A secret that all nodes have and clients never see.
    async fn shared_secret(&self) -> Result<[u8; 32]> {
        Err(not_cluster_node_error())
    }
}

/// The error of a database that is not run as a cluster's node.
pub fn not_cluster_node_error() -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "this database is not a cluster node")
        .with_hint("Start it with: quorate start DIR")
}

/// The outcome of the transaction of `token`.
///
/// # Errors
/// 40003 while the ranges that decide it are unreachable.
pub async fn txn_status(client: &Client, token: &CommitToken) -> Result<TxnStatus> {
    client.status(token).await.map_err(|error| match error {
        quorate_txn::Error::Ambiguous => {
            Error::new(SqlState::STATEMENT_COMPLETION_UNKNOWN, "how the transaction ended cannot be found out now")
                .with_detail("The ranges that decide about it do not answer.")
                .with_txn_token(token.to_string())
                .with_hint("Ask again when a majority of their replicas can be reached; SHOW RANGES lists them.")
        }
        other => other.into(),
    })
}

/// All keys, those of the system's own ranges among them.
pub(crate) fn full_key_span() -> Span {
    Span::new([DIRECTORY_PREFIX], [END_PREFIX])
}

/// The columns of a table of the schema `quorate`, in the order of the catalog.
pub(super) struct ClusterTableColumns {
    table: &'static str,
    columns: Vec<&'static str>,
}

impl ClusterTableColumns {
    pub(super) fn of(table: &'static str) -> ClusterTableColumns {
        let defined = system::by_name(system::QUORATE_SCHEMA_ID, table);
        ClusterTableColumns {
            table,
            columns: defined.iter().flat_map(|table| &table.columns).map(|(name, _)| *name).collect(),
        }
    }

    /// A row from one value for each column, in any order.
    pub(super) fn row<const N: usize>(&self, mut values: [(&str, Value); N]) -> Row {
        self.row_in_column_order(&mut values)
    }

    fn row_in_column_order(&self, values: &mut [(&str, Value)]) -> Row {
        values.indirect_sort_by_key(|(name, _)| self.columns.iter().position(|column| column == name));
        let names: Vec<&str> = values.iter().map(|(name, _)| *name).collect();
        assert_eq!(self.columns, names, "a row of quorate.{} names each column of the catalog once", self.table);
        values.iter_mut().map(|(_, value)| std::mem::take(value)).collect()
    }
}

/// Rows of `quorate.nodes`.
///
/// # Errors
/// Those of the cluster.
pub async fn node_rows(cluster: &dyn ClusterInfo) -> Result<Vec<Row>> {
    let layout = ClusterTableColumns::of("nodes");
    let row = |node: NodeStatus| {
        layout.row([
            ("node_id", number_value(node.id)),
            ("address", text(node.address)),
            ("sql_address", node.sql_address.map_or(Value::Null, text)),
            ("status", text(if node.live { "live" } else { "down" })),
            ("ranges", number_value(node.replicas)),
            ("leases", number_value(node.leases)),
            ("version", text(node.version)),
            ("max_cluster_version", Value::Int4(node.max_cluster_version.into())),
            ("standing", text(node.standing)),
            ("size_mb", number_value(node.bytes >> 20)),
            ("locality", text(node.locality)),
        ])
    };
    Ok(cluster.nodes().await?.into_iter().map(row).collect())
}

/// Rows of `quorate.ranges`, of one table with its partitions or of all.
///
/// # Errors
/// Those of the cluster.
pub async fn range_rows(cluster: &dyn ClusterInfo, viewer: KeyRedactor<'_>, table: Option<&Table>) -> Result<Vec<Row>> {
    let leaves = |table| viewer.catalog.table(table).map(|table| viewer.catalog.leaves_of(table)).unwrap_or_default();
    let spans = match table {
        Some(table) => leaves(table.id).iter().flat_map(|leaf| table_spans(leaf)).collect(),
        None => vec![full_key_span()],
    };
    let layout = ClusterTableColumns::of("ranges");
    let (start, end) = (spans.iter().map(|span| &span.start).min(), spans.iter().map(|span| &span.end).max());
    let Some((start, end)) = start.zip(end) else { return Ok(Vec::new()) };
    let mut ranges = cluster.ranges(&Span::new(start.clone(), end.clone())).await?;
    ranges.retain(|range| spans.iter().any(|span| span.overlaps(&range.span)));
    let mut lagging: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
    cluster
        .lagging_voters(&ranges)
        .await
        .into_iter()
        .for_each(|(range, node)| lagging.entry(range).or_default().push(node));
    let standing = std::collections::BTreeSet::from_iter(cluster.copies(&ranges).await);
    let row = |range: RangeStatus| {
        let (copies, learners) = range.learners.iter().partition(|node| standing.contains(&(range.id, **node)));
        layout.row([
            ("range_id", number_value(range.id)),
            ("start_key", text(viewer.key_text(&range.span.start))),
            ("end_key", text(viewer.key_text(&range.span.end))),
            ("table_name", table_names_in_span(viewer.catalog, &range.span).map_or(Value::Null, text)),
            ("lease_holder", range.leaseholder.map_or(Value::Null, number_value)),
            ("replicas", number_array(range.voters)),
            ("learners", number_array(learners)),
            ("size_mb", range.bytes.map_or(Value::Null, |bytes| number_value(bytes >> 20))),
            ("lagging", number_array(lagging.remove(&range.id).unwrap_or_default())),
            ("copies", number_array(copies)),
        ])
    };
    Ok(ranges.into_iter().map(row).collect())
}

/// Rows of `quorate.locks` for one node, ordered by range and key. `sessions` are those of all nodes. If `own` is
/// given, only those sessions show their statements.
pub(crate) fn lock_rows(
    shown: &NodeTxnReport,
    viewer: KeyRedactor<'_>,
    sessions: &BTreeMap<Attempt, &CurrentStatement>,
    own: Option<&BTreeSet<i32>>,
) -> Vec<Row> {
    let statement = |work: &CurrentStatement| {
        text(if own.is_none_or(|own| own.contains(&work.session)) {
            &work.statement
        } else {
            INSUFFICIENT_PRIVILEGE_TEXT
        })
    };
    let mut holders: BTreeMap<&[u8], Vec<Attempt>> = BTreeMap::new();
    for lock in shown.locks.iter().filter(|lock| lock.granted) {
        holders.entry(&lock.key).or_default().push(lock.attempt);
    }
    let mut locks: Vec<&LockEntry> = shown.locks.iter().collect();
    locks.indirect_sort_by_key(|lock| (lock.range, &lock.key, !lock.granted));
    let layout = ClusterTableColumns::of("locks");
    let row = |lock: &LockEntry| {
        let mode = match (lock.mode, lock.granted) {
            (Some(LockMode::KeyShare), _) => "key share",
            (Some(LockMode::Share), _) => "share",
            (Some(LockMode::NoKeyUpdate), _) => "no key update",
            (Some(LockMode::Update), _) => "update",
            (None, true) => "intent",
            (None, false) => "any",
        };
        let session = sessions.get(&lock.attempt);
        let held_by = holders.get(lock.key.as_slice()).filter(|_| !lock.granted);
        let others = held_by.map(|held_by| held_by.iter().filter(|holder| **holder != lock.attempt));
        layout.row([
            ("range_id", number_value(lock.range.0)),
            ("table_name", table_names_in_span(viewer.catalog, &Span::point(&lock.key)).map_or(Value::Null, text)),
            ("key", text(viewer.key_text(&lock.key))),
            ("mode", text(mode)),
            ("transaction", text(lock.attempt.to_string())),
            ("granted", Value::Bool(lock.granted)),
            ("waits_for", others.map_or(Value::Null, |others| text_array(others.map(Attempt::to_string)))),
            ("session", session.map_or(Value::Null, |work| Value::Int4(work.session))),
            ("statement", session.map_or(Value::Null, |work| statement(work))),
        ])
    };
    locks.into_iter().map(row).collect()
}

/// Rows of `quorate.in_doubt` of one node; `named` are the prepared transactions.
pub(crate) fn in_doubt_rows(
    shown: &NodeTxnReport,
    viewer: KeyRedactor<'_>,
    named: &BTreeMap<Attempt, String>,
) -> Vec<Row> {
    let layout = ClusterTableColumns::of("in_doubt");
    let row = |txn: &InDoubtAttempt| {
        let state = match (txn.state, txn.commit_id) {
            (RegisterState::Pending, _) => "laying intents",
            (RegisterState::Prepared, None) => "prepared",
            (RegisterState::Prepared, Some(_)) => "prepared for one round",
            (RegisterState::PreCommit, _) => "pre-commit",
            (RegisterState::PreAbort, _) => "pre-abort",
            (RegisterState::Committed, _) => "committed",
            (RegisterState::Aborted, _) => "aborted",
            (RegisterState::None, _) => "unknown",
        };
        let silent = i64::try_from(txn.silence.as_millis()).unwrap_or(i64::MAX / 1000) * 1000;
        layout.row([
            ("range_id", number_value(txn.range.0)),
            ("transaction", text(txn.record.attempt.to_string())),
            ("coordinator", number_value(txn.record.attempt.gateway)),
            ("state", text(state)),
            ("commit_id", txn.commit_id.map_or(Value::Null, |id| number_value(id.0))),
            ("keys", number_value(txn.keys)),
            ("key", text(viewer.key_text(&txn.record.part_key))),
            ("silent", Value::Interval(Interval { months: 0, days: 0, micros: silent })),
            ("recovering", Value::Bool(txn.recovering)),
            ("gid", named.get(&txn.record.attempt).map_or(Value::Null, |gid| text(gid.as_str()))),
        ])
    };
    shown.in_doubt.iter().map(row).collect()
}

/// Rows of `pg_prepared_xacts`. An `xid` is the lower half of an ID, as in PostgreSQL.
///
/// # Errors
/// Those of the cluster.
pub async fn prepared_rows(cluster: &dyn ClusterInfo) -> Result<Vec<Row>> {
    let row = |txn: PreparedTransaction| {
        vec![
            Value::Oid(txn.commit_id.0 as u32),
            text(txn.gid),
            Value::Timestamptz(txn.about.prepared),
            text(txn.about.owner),
            text(txn.about.database),
        ]
    };
    Ok(cluster.prepared().await?.into_iter().map(row).collect())
}

/// Rows of `quorate.commits` of one node.
pub(crate) fn commit_rows((node, shown): (u64, NodeTxnReport)) -> Vec<Row> {
    let layout = ClusterTableColumns::of("commits");
    let row = move |(path, reason, count): (String, Option<String>, u64)| {
        layout.row([
            ("node_id", number_value(node)),
            ("path", text(path)),
            ("reason", reason.map_or(Value::Null, text)),
            ("transactions", number_value(count)),
        ])
    };
    shown.commits.into_iter().map(row).collect()
}

/// Rows of `quorate.cluster_settings`.
pub(crate) async fn setting_rows(cluster: &dyn ClusterInfo) -> Result<Vec<Row>> {
    let layout = ClusterTableColumns::of("cluster_settings");
    let row = |setting: SettingStatus| {
        layout.row([
            ("name", text(setting.name)),
            ("value", text(setting.value)),
            ("default_value", text(setting.default)),
            ("description", text(setting.description)),
        ])
    };
    Ok(cluster.cluster_settings().await?.into_iter().map(row).collect())
}

/// Rows of `quorate.join_tokens`.
pub(crate) async fn token_rows(cluster: &dyn ClusterInfo) -> Result<Vec<Row>> {
    let layout = ClusterTableColumns::of("join_tokens");
    let row = |(id, state, expires_at)| {
        layout.row([
            ("id", text(id)),
            ("state", text(state)),
            ("expires_at", Value::Timestamptz(wall_to_pg(expires_at))),
        ])
    };
    Ok(cluster.join_tokens().await?.into_iter().map(row).collect())
}

pub(crate) fn text(text: impl Into<Text>) -> Value {
    Value::Text(text.into())
}

pub(super) fn number_value(number: u64) -> Value {
    Value::Int8(i64::try_from(number).unwrap_or(i64::MAX))
}

fn number_array(all: Vec<u64>) -> Value {
    Value::Array(Arc::new(Array::new(Type::Int8, all.into_iter().map(number_value).collect())))
}

fn text_array(all: impl Iterator<Item = String>) -> Value {
    Value::Array(Arc::new(Array::new(Type::Text, all.map(text).collect())))
}

/// The verdict of a [`CheckFinding`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckVerdict {
    Passed,
    Failed,
    /// A node did not answer.
    NotChecked,
}

/// A row of the result of CHECK.
#[derive(Clone, Debug)]
pub struct CheckFinding {
    pub object: String,
    /// The rule that was checked, such as an index or a constraint.
    pub subject: String,
    pub verdict: CheckVerdict,
    pub detail: String,
}
