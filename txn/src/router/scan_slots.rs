//! Limits the ranges that other nodes scan ahead for this gateway (`transaction/reads/reduce.rs`).
//!
//! A slot stands for work at a leader and for outputs that wait here. All scans share the slots, so their memory does not grow
//! with the number of sessions. No scan waits for a slot: without one, a range runs when its turn comes.

use parking_lot::Mutex;
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The slots for each node in a small cluster.
const SCAN_SLOTS_PER_NODE: usize = 4;
/// Beyond this many nodes each has fewer slots, down to one.
const SMALL_CLUSTER_MAX_NODES: usize = 16;

/// The free slots of each node. Locked for one lookup.
#[derive(Debug, Default)]
pub(crate) struct ScanSlots(Mutex<BTreeMap<NodeId, Arc<Semaphore>>>);

impl ScanSlots {
    /// A free slot of `node`, which is one of so many `others`.
    pub(crate) fn take(&self, node: NodeId, others: usize) -> Option<OwnedSemaphorePermit> {
        let slots =
            Arc::clone(self.0.lock().entry(node).or_insert_with(|| Arc::new(Semaphore::new(SCAN_SLOTS_PER_NODE))));
        slots.try_acquire_many_owned(others.div_ceil(SMALL_CLUSTER_MAX_NODES).clamp(1, SCAN_SLOTS_PER_NODE) as u32).ok()
    }
}
