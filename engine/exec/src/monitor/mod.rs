//! The counters and recent history of a node, which operators read through SQL.
//!
//! ```text
//!   session ──► activity.rs     its state and counters, under a mutex that only readers contend for
//!           ──► statements.rs   counters by role, database and shape, shared by the node's sessions
//!           ──► progress.rs     how far its index build, COPY or ANALYZE has come
//!           ──► readers.rs      the history that its transaction keeps
//!           ──► slots.rs        the replication slots that it uses
//!   node    ──► history.rs      rings of events, slow statements, commits, heat and samples of metrics
//!
//!   system table, function (`monitor_call`) ──MonitorRequest──► every node ──► Monitor::handle_request
//! ```
//! All of it lives in memory, so it is reset when the node restarts, and stays available when no range has a majority.
//!
//! Invariant: no decision depends on these counters.
//! Invariant: every collection has a bound.

mod activity;
mod history;
mod progress;
mod readers;
mod slots;
mod statements;

pub use activity::{
    ActivityCounts, ActivityState, ClientPeer, DatabaseCounters, SessionActivity, SessionStatus, TableCounts,
};
pub use history::{
    CommitSample, CommitStep, HeatBucket, METRIC_COLUMNS, MetricSample, MonitorEvent, MonitorHistory, SlowStatement,
};
pub use progress::{CommandProgress, ProgressCommand, ProgressPhase, ProgressTracker};
pub use readers::{HoldOwner, TransactionHold};
pub use slots::{ActiveSlotStatus, SlotLockGuard, StreamProgress};
pub use statements::{FinishedStatement, StatementCounters, StatementStats, StatementStatsRow, StatementStatsTable};

use activity::SessionList;
use bincode::{Decode, Encode};
use quorate_net::Runtime;
use quorate_storage::{Span, codec};
use quorate_txn::{Client, TxnId};
use quorate_types::Value;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::AtomicU64;

/// The text that stands for a statement which the role may not see, as in PostgreSQL.
pub(crate) const INSUFFICIENT_PRIVILEGE_TEXT: &str = "<insufficient privilege>";

/// The counters and history of one node.
#[derive(Debug)]
pub struct Monitor {
    runtime: Runtime,
    sessions: SessionList,
    pub(crate) slots: slots::SlotLockRegistry,
    /// `pg_stat_statements`
    pub shapes: StatementStatsTable,
    pub history: MonitorHistory,
    /// The elections that the node has won.
    pub elections: AtomicU64,
}

/// A request to a node. Each variant names the type of its answer. Requires `Feature::Monitoring`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum MonitorRequest {
    /// A list of [`SessionStatus`].
    Sessions,
    /// A [`quorate_txn::inspect::LockContentionReport`].
    Contention,
    /// A list of [`StatementStatsRow`].
    Shapes,
    /// A [`DatabaseCounters`] by database.
    Tallies,
    /// A list of [`SlowStatement`].
    Slow,
    /// A list of [`MonitorEvent`].
    Events,
    /// A list of [`CommitSample`].
    Commits,
    /// A list of [`HeatBucket`].
    Heat,
    /// A list of [`MetricSample`].
    Samples,
    /// The bytes of these spans in the ranges that the node leads, as a `u64`.
    Size(Vec<Span>),
    /// A [`ScrubStatus`].
    Scrubs,
    /// Begins a scrub; `true`.
    BeginScrub,
    /// A list of [`MemoryComponent`]. Requires `Feature::MemoryUse`.
    Memory,
    /// A list of [`ActiveSlotStatus`]. Requires `Feature::Replication`.
    Slots,
    /// A list of the sessions that wait for admission, each an `i32`. Requires `Feature::Health`.
    Delayed,
    /// A [`NodeCounters`]. Requires `Feature::LoadReports`.
    Work,
    /// A list of [`CommandProgress`]. Requires `Feature::Progress`.
    Progress,
    /// A list of [`TransactionHold`], for the transactions that began below this ID. Requires `Feature::Outages`.
    Transactions(TxnId),
}

/// The work of a node since its start. Pairs count what it has sent, and what it has received.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct NodeCounters {
    /// The CPU time of its process, where the system tells it.
    pub cpu_seconds: Option<f64>,
    /// Requests that it has evaluated as a leader.
    pub range_requests: u64,
    /// Requests for ranges that other nodes have sent to it.
    pub remote_requests: u64,
    pub oracle_requests: u64,
    /// The sum of the ranges that its commits have written.
    pub written_ranges: u64,
    pub raft_entries: u64,
    pub fsyncs: u64,
    pub calls: [u64; 2],
    pub messages: [u64; 2],
    pub datagrams: [u64; 2],
    /// Blocks that its lookups and scans have read from files, and those that they have found in the cache.
    pub blocks_read: u64,
    pub blocks_cached: u64,
}

/// A part of the memory of a node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MemoryComponent {
    pub name: String,
    /// An estimate of its use.
    pub bytes: u64,
    /// The bytes that it may use, if it has a limit.
    pub share: Option<u64>,
}

/// The newest scrub of a node, and the damage that the node knows of.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ScrubStatus {
    /// In microseconds since 1970; `None` if there was none.
    pub began: Option<u64>,
    /// Bytes of tables that the scrub has read.
    pub checked_bytes: u64,
    /// Bytes that the scrub has yet to read.
    pub left_bytes: u64,
    /// The damaged files, as paths in the data directory.
    pub files: Vec<String>,
    /// The damaged replicas: the ids of range and replica.
    pub replicas: Vec<(u64, u64)>,
}

/// The outcome of a [`MonitorRequest`] to all nodes.
#[derive(Debug, Default)]
pub struct MonitorReplies {
    /// The encoded answers by node.
    pub answers: Vec<(u64, Vec<u8>)>,
    /// The members that have not answered.
    pub silent: Vec<u64>,
}

impl Monitor {
    /// A monitor that has counted nothing.
    pub fn new(runtime: Runtime) -> Monitor {
        let history = MonitorHistory::new(runtime.clone());
        Monitor {
            runtime,
            sessions: SessionList::default(),
            slots: Default::default(),
            shapes: StatementStatsTable::default(),
            history,
            elections: AtomicU64::new(0),
        }
    }

    /// The encoded answer; `None` if only the node's store knows it.
    pub fn handle_request(&self, question: &MonitorRequest, client: &Client) -> Option<Vec<u8>> {
        Some(match question {
            MonitorRequest::Sessions => codec::encode(&self.sessions()),
            MonitorRequest::Contention => {
                let mut contention = client.contention();
                contention.sessions.extend(self.sessions.lock_holders());
                codec::encode(&contention)
            }
            MonitorRequest::Progress => codec::encode(&self.sessions.progress()),
            MonitorRequest::Transactions(floor) => codec::encode(&self.transaction_holds(client, *floor)),
            MonitorRequest::Slots => codec::encode(&self.slots.list()),
            MonitorRequest::Delayed => codec::encode(&client.admission().delayed_sessions()),
            MonitorRequest::Shapes => codec::encode(&self.shapes.list()),
            MonitorRequest::Tallies => codec::encode(&self.sessions.database_counters()),
            MonitorRequest::Slow => codec::encode(&self.history.slow.list()),
            MonitorRequest::Events => codec::encode(&self.history.events.list()),
            MonitorRequest::Commits => codec::encode(&self.history.commits.list()),
            MonitorRequest::Heat => codec::encode(&self.history.heat.list()),
            MonitorRequest::Samples => codec::encode(&self.history.samples()),
            MonitorRequest::Size(_)
            | MonitorRequest::Scrubs
            | MonitorRequest::BeginScrub
            | MonitorRequest::Memory
            | MonitorRequest::Work => {
                return None;
            }
        })
    }

    /// The sessions of this node, oldest first.
    pub fn sessions(&self) -> Vec<SessionStatus> {
        self.sessions.list(&self.runtime)
    }

    /// The counters of all sessions that this node has had, and the number of present ones by state.
    pub fn totals(&self) -> (ActivityCounts, BTreeMap<ActivityState, u64>) {
        self.sessions.totals()
    }

    /// `pg_stat_reset()`: forgets the counters of a database and its tables.
    pub fn reset_counters(&self, database: u32) {
        self.sessions.reset(database);
    }

    /// Forgets the counters of dropped tables.
    pub fn retain_tables(&self, exists: impl Fn(u32) -> bool) {
        self.sessions.retain_tables(exists);
    }
}

/// The address of an end of a connection. It is a `text`, unlike in PostgreSQL: programs and stored definitions of earlier releases rely on that.
pub(crate) fn address_value(address: IpAddr) -> Value {
    Value::text(address.to_canonical().to_string())
}
