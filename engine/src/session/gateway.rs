//! The state that all sessions of a node share, and their access to the cluster.

use super::backends::{Backends, gives_out};
use super::statement::plan_cache::PlanCache;
use crate::error::{Error, SqlState};
use quorate_exec::catalog::CatalogCache;
pub use quorate_exec::cluster::{ClusterInfo, NodeStatus, RangeStatus};
use quorate_exec::monitor::Monitor;
use quorate_exec::notify::NotificationHub;
use quorate_exec::statistics::StatisticsCache;
use quorate_exec::{Broadcast, QueryMemory, SequenceCache, SessionMemory, VectorIndexes, wall_to_pg};
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::CatalogView;
use quorate_txn::{BroadcastListener, TxnOptions};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The sessions' access to the rest of a node. One per node, shared by its sessions.
#[derive(quorate_derive::SendSync)]
pub struct Gateway {
    /// Begins transactions.
    pub client: quorate_txn::Client,
    /// The newest catalog that this node has seen.
    pub catalog: CatalogCache,
    /// Time, sleeping, randomness.
    pub runtime: Runtime,
    /// Nodes and ranges.
    pub cluster: Arc<dyn ClusterInfo>,
    /// The sessions, by process id.
    pub(crate) backends: Arc<Backends>,
    /// The counters and the history of the node.
    pub(crate) monitor: Arc<Monitor>,
    /// Memory for the rows that statements hold.
    pub(crate) memory: Arc<QueryMemory>,
    /// The account in `memory` of the statements and notifications that several sessions keep together.
    pub(super) shared_memory: Arc<SessionMemory>,
    /// The transactions that the sessions have prepared. The lock is held for one update, inside no other.
    pub(super) prepared_usage: parking_lot::Mutex<super::transaction::prepared_limits::PreparedUsage>,
    /// The temporary schemas that the sessions hold.
    pub(crate) temporaries: Arc<super::temporary::TemporarySchemas>,
    /// The runner of durable jobs, and the relays to clients that keep a backup store.
    pub(crate) jobs: Arc<crate::job::JobRunner>,
    /// The statistics of tables.
    pub(crate) statistics: Arc<StatisticsCache>,
    /// The centroids and the workers of vector indexes.
    pub(crate) vectors: Arc<VectorIndexes>,
    /// The listeners of the sessions.
    pub(super) hub: Arc<NotificationHub>,
    /// Plans of statements sent as text.
    pub(crate) plans: PlanCache,
    /// Blocks of sequence values.
    pub(super) sequences: Arc<SequenceCache>,
    /// When the node started, in microseconds since 2000.
    pub(super) started: i64,
    /// Whether a task of [`Gateway::read_catalog_in_background`] runs.
    is_reading_catalog: AtomicBool,
}

/// Acts on the broadcasts of the sessions of all nodes.
struct BroadcastHandler {
    statistics: Arc<StatisticsCache>,
    hub: std::sync::Weak<NotificationHub>,
    jobs: Arc<crate::job::JobRunner>,
    sequences: Arc<SequenceCache>,
    backends: Arc<Backends>,
    monitor: std::sync::Weak<Monitor>,
}

impl BroadcastListener for BroadcastHandler {
    fn hear(&self, broadcast: &[u8]) {
        match Broadcast::from_bytes(broadcast) {
            Some(Broadcast::SequenceSet(id)) => self.sequences.invalidate(id),
            Some(Broadcast::SequenceChanging(id)) => self.sequences.suspend(id),
            Some(Broadcast::Jobs) => self.jobs.wake.notify_one(),
            Some(Broadcast::Subscriptions) => self.jobs.expect_subscriptions(),
            Some(Broadcast::EndSessions(database)) => self.backends.terminate_database_sessions(database),
            Some(Broadcast::Cancel(pid)) => {
                self.backends.cancel_handle(pid).into_iter().for_each(|session| session.cancel())
            }
            Some(Broadcast::Terminate(pid)) => {
                self.backends.cancel_handle(pid).into_iter().for_each(|session| session.end_session())
            }
            Some(Broadcast::ResetCounters(id)) => {
                self.monitor.upgrade().into_iter().for_each(|all| all.reset_counters(id.0))
            }
            Some(Broadcast::Analyzed(_)) => self.statistics.mark_stale(),
            Some(Broadcast::Notified(id)) => self.hub.upgrade().into_iter().for_each(|hub| hub.on_notifying_commit(id)),
            Some(Broadcast::ResetStatements) => self.monitor.upgrade().into_iter().for_each(|all| all.shapes.reset()),
            None => tracing::debug!("a broadcast of another node cannot be read"),
        }
    }
}

impl Gateway {
    /// The gateway of a node.
    pub fn new(client: quorate_txn::Client, runtime: Runtime, cluster: Arc<dyn ClusterInfo>) -> Gateway {
        let jobs = Arc::<crate::job::JobRunner>::default();
        let sequences = Arc::<SequenceCache>::default();
        let statistics = Arc::<StatisticsCache>::default();
        let backends = Arc::new(Backends::new(cluster.node_id(), &runtime));
        let monitor = cluster.monitor().unwrap_or_else(|| Arc::new(Monitor::new(runtime.clone())));
        let memory = Arc::<QueryMemory>::default();
        let shared_memory = memory.new_session_account();
        let hub = NotificationHub::new(client.clone(), runtime.clone(), cluster.node_id(), shared_memory.clone());
        let words = BroadcastHandler {
            hub: Arc::downgrade(&hub),
            statistics: statistics.clone(),
            jobs: jobs.clone(),
            sequences: sequences.clone(),
            backends: backends.clone(),
            monitor: Arc::downgrade(&monitor),
        };
        client.listen(Arc::new(words));
        Gateway {
            hub,
            jobs,
            monitor,
            started: wall_to_pg(runtime.wall_clock_micros()),
            backends,
            vectors: Arc::new(VectorIndexes::new(client.clone(), runtime.clone())),
            client,
            catalog: CatalogCache::new(),
            runtime,
            cluster,
            memory,
            shared_memory,
            prepared_usage: Default::default(),
            statistics,
            plans: PlanCache::default(),
            temporaries: Arc::default(),
            sequences,
            is_reading_catalog: AtomicBool::new(false),
        }
    }

    /// The catalog as a transaction that begins now sees it.
    pub(crate) async fn current_catalog(&self) -> Result<Arc<CatalogView>, Error> {
        let mut txn = self.client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
        let view = self.catalog.catalog_for(&txn).await;
        txn.rollback().await;
        view
    }

    /// Reads the catalog in the background after a client has given up. Otherwise a timeout that is shorter than the read
    /// would fail every statement.
    pub(super) fn read_catalog_in_background(self: &Arc<Self>) {
        if self.is_reading_catalog.swap(true, Ordering::AcqRel) {
            return;
        }
        let gateway = self.clone();
        drop(self.runtime.spawn(async move {
            if let Err(error) = gateway.current_catalog().await {
                tracing::debug!(%error, "the catalog is left to the next statement");
            }
            gateway.is_reading_catalog.store(false, Ordering::Release);
        }));
    }

    /// Cancels a session's running statement, on whichever node. It never reports a result.
    pub(crate) async fn cancel(&self, process_id: i32, secret: i32) {
        if gives_out(self.cluster.node_id(), process_id) {
            self.backends.cancel(process_id, secret);
        } else {
            self.cluster.cancel(process_id, secret).await;
        }
    }

    /// The error as a client should see it: with the reason if this node stopped itself, or with the nodes that are
    /// missing.
    pub(crate) fn client_facing_error(&self, error: Error) -> Error {
        if error.is(SqlState::RANGE_UNAVAILABLE) || error.is(SqlState::IO_ERROR) {
            return self.cluster.failure().unwrap_or_else(|| match self.cluster.outage() {
                Some(outage) if error.is(SqlState::RANGE_UNAVAILABLE) && error.detail().is_none() => {
                    error.with_detail(outage).with_hint(
                        "Nothing was committed. Start the missing nodes and try again; \
                         `quorate cluster status DIR` on a running node says more.",
                    )
                }
                _ => error,
            });
        }
        match self.cluster.failure() {
            Some(failure) if error.is(SqlState::STATEMENT_COMPLETION_UNKNOWN) => {
                error.with_detail(format!("The node stopped itself: {}.", failure.message()))
            }
            _ => error,
        }
    }
}
