//! The functions that ask all nodes or act on their sessions: sizes, counters, waits, cancel and terminate.
//!
//! System tables ask the nodes through [`query_all_nodes`] too. `waits.rs` finds the sessions that block each other.

pub(crate) mod waits;

use crate::broadcast::Broadcast;
use crate::cluster::call::{MonitorCall, TableCounter};
use crate::eval::{Context, Env};
use crate::monitor::{DatabaseCounters, MonitorReplies, MonitorRequest, SessionStatus, TableCounts, TransactionHold};
use crate::notice::Notice;
use bincode::Decode;
use futures::future::BoxFuture;
use quorate_planner::catalog::{Relation, RoleId};
use quorate_storage::keys::{END_PREFIX, USER_PREFIX};
use quorate_storage::{Feature, Span, codec};
use quorate_txn::TxnId;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use waits::ClusterWaits;

/// `pg_signal_backend`
const PG_SIGNAL_BACKEND_ROLE: RoleId = RoleId(4_200);
/// The polling interval while waiting for a session to terminate.
const TERMINATE_POLL_INTERVAL: Duration = Duration::from_millis(20);

impl MonitorCall {
    pub(crate) fn perform<'a>(&'a self, context: &'a mut Context<'_>) -> BoxFuture<'a, Result<Value>> {
        Box::pin(self.compute_result(context))
    }

    async fn compute_result(&self, context: &mut Context<'_>) -> Result<Value> {
        let number = |number: u64| Value::Int8(i64::try_from(number).unwrap_or(i64::MAX));
        Ok(match self {
            MonitorCall::Cancel(pid) => signal(context, *pid, Broadcast::Cancel(*pid)).await?.into(),
            MonitorCall::Terminate(pid, timeout) => {
                let is_told = signal(context, *pid, Broadcast::Terminate(*pid)).await?;
                (is_told && (timeout.is_zero() || wait_for_session_end(context.env, *pid, *timeout).await)).into()
            }
            MonitorCall::Blocking(pid) => {
                let pids = ClusterWaits::collect_from_nodes(context.env).await.blocking_pids(*pid);
                Value::Array(Arc::new(Array::new(Type::Int4, pids.into_iter().map(Value::Int4).collect())))
            }
            MonitorCall::Size(spans) => number(
                query_all_nodes::<u64>(context.env, MonitorRequest::Size(spans.clone()))
                    .await
                    .iter()
                    .map(|(_, bytes)| bytes)
                    .sum(),
            ),
            MonitorCall::LiveRows(relation) => {
                let facts = &context.env.facts;
                let Some(Relation::Table(table)) = facts.catalog.relation(*relation) else { return Ok(number(0)) };
                let statistics = &facts.state.statistics.node;
                statistics.load_now(context.client, &[]).await?;
                Value::Int8(statistics.report(&table, facts.process_id).live_rows())
            }
            MonitorCall::Count(relation, counter) => {
                let counts = counts_of(context.env, *relation).await;
                number(match counter {
                    TableCounter::Scans => counts.scans,
                    TableCounter::Inserted => counts.inserted,
                    TableCounter::Updated => counts.updated,
                    TableCounter::Deleted => counts.deleted,
                })
            }
            MonitorCall::Scrub => {
                number(query_all_nodes::<bool>(context.env, MonitorRequest::BeginScrub).await.len() as u64)
            }
            MonitorCall::Leader(key) => leader_of(context.env, key).await?.map_or(Value::Null, number),
            MonitorCall::Reset(broadcast) => {
                broadcast.send_to_all_nodes(context.client).await;
                Value::text("")
            }
        })
    }
}

/// A statement asks the nodes once, however many keys it has.
async fn leader_of(env: &mut Env, key: &[u8]) -> Result<Option<u64>> {
    if env.effects.get_mut().leaders.is_empty() {
        let ranges = env.facts.cluster.ranges(&Span::new([USER_PREFIX], [END_PREFIX])).await?;
        env.effects.get_mut().leaders = ranges.into_iter().map(|range| (range.span.end, range.leaseholder)).collect();
    }
    let leaders = &env.effects.get_mut().leaders;
    Ok(leaders.get(leaders.partition_point(|(end, _)| end.as_slice() <= key)).and_then(|(_, leader)| *leader))
}

async fn counts_of(env: &mut Env, relation: u32) -> TableCounts {
    let tally = database_counters(env).await.remove(&env.facts.database_id.0).unwrap_or_default();
    match env.facts.catalog.relation(relation) {
        Some(Relation::Index(table, index)) => tally.table_counts(table.id.0, Some(index.0)),
        _ => tally.table_counts(relation, None),
    }
}

async fn find_session(env: &mut Env, pid: i32) -> Option<SessionStatus> {
    let sessions = collect_node_lists::<SessionStatus>(env, MonitorRequest::Sessions).await;
    sessions.into_iter().map(|(_, session)| session).find(|session| session.pid == pid)
}

/// Sends `broadcast` to a session, under PostgreSQL's permission rules. Returns whether the session exists.
async fn signal(context: &mut Context<'_>, pid: i32, broadcast: Broadcast) -> Result<bool> {
    let Some(session) = find_session(context.env, pid).await else {
        context
            .env
            .notice(Notice::warning(SqlState::WARNING, format!("PID {pid} is not a PostgreSQL backend process")));
        return Ok(false);
    };
    let (facts, role) = (context.env.facts.clone(), RoleId(session.role));
    let (verb, object) =
        if broadcast == Broadcast::Cancel(pid) { ("cancel", "query") } else { ("terminate", "process") };
    let refused = |message: String| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
    if facts.rights.role(role).is_none_or(|role| role.superuser) && !facts.actor.superuser {
        return refused(format!("must be a superuser to {verb} superuser {object}"));
    }
    if !facts.actor.has_privileges_of(role) && !facts.actor.has_privileges_of(PG_SIGNAL_BACKEND_ROLE) {
        let done = if broadcast == Broadcast::Cancel(pid) { "canceled" } else { "terminated" };
        return refused(format!(
            "must be a member of the role whose {object} is being {done} or member of pg_signal_backend"
        ));
    }
    if let Some(monitor) = facts.cluster.monitor() {
        monitor
            .history
            .record_event("session", format!("{} asked to {verb} the {object} of session {pid}", facts.actor.name));
    }
    broadcast.send_to_all_nodes(context.client).await;
    Ok(true)
}

/// Whether the session ends within `timeout`.
async fn wait_for_session_end(env: &mut Env, pid: i32, timeout: Duration) -> bool {
    let runtime = env.facts.runtime.clone();
    let began = runtime.now();
    while find_session(env, pid).await.is_some() {
        if runtime.now() - began >= timeout {
            let message =
                format!("backend with PID {pid} did not terminate within {} milliseconds", timeout.as_millis());
            env.notice(Notice::warning(SqlState::WARNING, message));
            return false;
        }
        runtime.sleep(TERMINATE_POLL_INTERVAL).await;
    }
    true
}

/// The answers of all nodes. The client is warned of the nodes that have given none.
pub(crate) async fn query_all_nodes<T: Decode<()>>(env: &mut Env, question: MonitorRequest) -> Vec<(u64, T)> {
    let cluster = env.facts.cluster.clone();
    let MonitorReplies { answers, mut silent } = cluster.ask(&question).await;
    let mut decoded = Vec::with_capacity(answers.len());
    for (node, bytes) in answers {
        match codec::decode(&bytes) {
            Ok(answer) => decoded.push((node, answer)),
            Err(_) => silent.push(node),
        }
    }
    for node in silent {
        let notice = Notice::warning(SqlState::WARNING, format!("node {node} did not answer; its part is missing"));
        let notices = &mut env.effects.get_mut().notices;
        if !notices.iter().any(|told| told.message == notice.message) {
            notices.push(notice);
        }
    }
    decoded
}

/// The entries of the lists that all nodes answer with, each with its node.
pub(crate) async fn collect_node_lists<T: Decode<()>>(env: &mut Env, question: MonitorRequest) -> Vec<(u64, T)> {
    let lists = query_all_nodes::<Vec<T>>(env, question).await;
    lists.into_iter().flat_map(|(node, list)| list.into_iter().map(move |entry| (node, entry))).collect()
}

/// The open transactions that began below `floor`, each with its node. Until all nodes can be asked, only this one is.
pub(crate) async fn transaction_holds(env: &mut Env, floor: TxnId) -> Vec<(u64, TransactionHold)> {
    let client = &env.facts.state.client;
    if client.version().has(Feature::Outages) {
        return collect_node_lists(env, MonitorRequest::Transactions(floor)).await;
    }
    let cluster = &env.facts.cluster;
    let own = cluster.monitor().map(|monitor| monitor.transaction_holds(client, floor)).unwrap_or_default();
    own.into_iter().map(|hold| (cluster.node_id(), hold)).collect()
}

/// The counters of all nodes, added up by database.
pub(crate) async fn database_counters(env: &mut Env) -> BTreeMap<u32, DatabaseCounters> {
    let mut all = BTreeMap::<u32, DatabaseCounters>::new();
    for (_, tallies) in query_all_nodes::<BTreeMap<u32, DatabaseCounters>>(env, MonitorRequest::Tallies).await {
        tallies.iter().for_each(|(database, tally)| all.entry(*database).or_default().merge(tally));
    }
    all
}
