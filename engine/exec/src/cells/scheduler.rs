//! Starts the worker of an index when enough notes wait: after commits of this node, or when a search meets them.
//!
//! There is no timer and no stored job. Counts that are lost with a node only delay the work until the next search.
//!
//! Invariant: a node runs at most one worker for an index, each in a task of its own, so an index that is blocked delays no other.

use super::VectorIndexLayout;
use super::centroids::{CentroidCache, Centroids};
use super::format::IndexRoot;
use super::worker::{WorkerTrigger, run};
use parking_lot::Mutex;
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::IndexId;
use quorate_txn::{Client, Transaction};
use quorate_types::error::{Result, SqlState};
use quorate_types::interrupt::Interrupt;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// The pause after a failure, in which searches cannot start the worker again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Runs that fail in a row before that is logged as a warning. One or two fail when a lease moves.
const FAILURES_BEFORE_WARNING: u32 = 5;
/// With more indexes than this, the counts are forgotten: most belong to indexes that were dropped.
const MAX_TRACKED_INDEXES: usize = 4_096;

#[derive(Debug, Default)]
struct IndexBacklog {
    /// Notes that were counted since the worker last began.
    notes: usize,
    is_running: bool,
    /// Runs that have failed in a row.
    failures: u32,
}

/// A node's state of all vector indexes.
pub struct VectorIndexes {
    client: Client,
    runtime: Runtime,
    cache: CentroidCache,
    memory: AtomicUsize,
    /// Held for one look or change, inside no other lock.
    backlogs: Mutex<BTreeMap<IndexId, IndexBacklog>>,
}

impl VectorIndexes {
    pub fn new(client: Client, runtime: Runtime) -> VectorIndexes {
        let memory = AtomicUsize::new(16 << 20);
        VectorIndexes { client, runtime, cache: CentroidCache::default(), memory, backlogs: Mutex::default() }
    }

    /// Sets the bytes of cached centroids, and those of the sample that an index is trained on.
    pub fn set_memory_limit(&self, bytes: u64) {
        self.memory.store(usize::try_from(bytes).unwrap_or(usize::MAX), Ordering::Relaxed);
    }

    pub(super) fn memory(&self) -> usize {
        self.memory.load(Ordering::Relaxed)
    }

    /// The centroids of `head`, which `txn` has read.
    pub(super) async fn centroids(
        &self,
        txn: &mut Transaction,
        space: &VectorIndexLayout,
        head: &IndexRoot,
    ) -> Result<Arc<Centroids>> {
        self.cache.get_or_load(txn, space, head, self.memory()).await
    }

    /// Counts notes that wait, and starts the worker if they are enough.
    pub(super) fn add_pending_notes(self: &Arc<Self>, space: &VectorIndexLayout, notes: usize) {
        {
            let mut backlogs = self.backlogs.lock();
            if backlogs.len() > MAX_TRACKED_INDEXES {
                backlogs.retain(|_, backlog| backlog.is_running);
            }
            let backlog = backlogs.entry(space.id.1).or_default();
            backlog.notes = backlog.notes.saturating_add(notes);
            if backlog.is_running || backlog.notes < space.worker_start_threshold() {
                return;
            }
            (backlog.notes, backlog.is_running) = (0, true);
        }
        // The interrupt makes the worker yield its thread as a statement does.
        let interrupt = Interrupt::new(self.runtime.clock(), Arc::default(), None);
        self.client.spawn(self.runtime.offload(interrupt.watch(self.clone().run_worker(space.clone()))));
    }

    async fn run_worker(self: Arc<Self>, space: VectorIndexLayout) {
        loop {
            let error = run(&self.client, &self, &space, WorkerTrigger::Node, drop).await.err();
            if error.is_some() {
                self.runtime.sleep(RETRY_PAUSE).await;
            }
            let mut backlogs = self.backlogs.lock();
            let backlog = backlogs.entry(space.id.1).or_default();
            backlog.failures = if error.is_some() { backlog.failures.saturating_add(1) } else { 0 };
            if let Some(error) = error {
                let told = if error.is(SqlState::DATA_CORRUPTED) { 1 } else { FAILURES_BEFORE_WARNING };
                if backlog.failures == told {
                    tracing::warn!(index = %space.name, %error, "new rows cannot be put into a vector index, so its searches slow down");
                } else {
                    tracing::debug!(index = %space.name, %error, "new rows cannot be put into a vector index now");
                }
            }
            if backlog.notes < space.worker_start_threshold() {
                backlog.is_running = false;
                return;
            }
            backlog.notes = 0;
        }
    }
}

/// The notes that the open transaction of a session has written.
pub struct SessionVectorNotes {
    pub node: Arc<VectorIndexes>,
    open: Mutex<Vec<(VectorIndexLayout, usize)>>,
}

impl SessionVectorNotes {
    pub fn new(node: Arc<VectorIndexes>) -> SessionVectorNotes {
        SessionVectorNotes { node, open: Mutex::default() }
    }

    pub(crate) fn record_written_notes(&self, space: &VectorIndexLayout, notes: usize) {
        let mut open = self.open.lock();
        match open.iter_mut().rfind(|(known, _)| known.id == space.id) {
            Some((_, count)) => *count += notes,
            None => open.extend((notes > 0).then(|| (space.clone(), notes))),
        }
    }

    /// Hands the counts to the node if the transaction has committed.
    pub fn end_transaction(&self, committed: bool) {
        let open = std::mem::take(&mut *self.open.lock());
        for (space, notes) in open.iter().filter(|_| committed) {
            self.node.add_pending_notes(space, *notes);
        }
    }
}
