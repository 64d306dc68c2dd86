//! The replication slots that the sessions of a node use, with the progress of their streams.

use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_txn::SessionLocks;
use std::sync::{Arc, Weak};

/// A slot that a session uses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ActiveSlotStatus {
    pub name: String,
    pub pid: i32,
    /// Set while its changes are sent.
    pub stream: Option<StreamProgress>,
}

/// The positions of a stream, as `pg_stat_replication` shows them. 0 stands for none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct StreamProgress {
    /// Whether it has reached the newest commit at least once.
    pub has_caught_up: bool,
    /// All transactions that end at or below this position are on their way.
    pub sent: u64,
    /// The end of the last of those transactions.
    pub last_commit: u64,
    pub written: u64,
    /// The highest position that the consumer has confirmed.
    pub flushed: u64,
    pub applied: u64,
    /// The consumer's time in its last report.
    pub replied: Option<i64>,
}

/// The lock of a slot, which is released when this is dropped.
#[derive(Debug)]
pub struct SlotLockGuard {
    /// Holds no other lock, so that `pg_advisory_unlock_all` does not concern it.
    pub keeper: SessionLocks,
    /// Held for one look or change.
    pub status: Mutex<ActiveSlotStatus>,
}

/// The claims of a node's sessions.
#[derive(Debug, Default)]
pub(crate) struct SlotLockRegistry(Mutex<Vec<Weak<SlotLockGuard>>>);

impl SlotLockRegistry {
    /// Lists a claim until it is dropped.
    pub fn register(&self, claim: &Arc<SlotLockGuard>) {
        let mut claims = self.0.lock();
        claims.retain(|known| known.strong_count() > 0);
        claims.push(Arc::downgrade(claim));
    }

    pub fn list(&self) -> Vec<ActiveSlotStatus> {
        let claims: Vec<Arc<SlotLockGuard>> = self.0.lock().iter().filter_map(Weak::upgrade).collect();
        claims.iter().filter(|claim| !claim.keeper.is_lost()).map(|claim| claim.status.lock().clone()).collect()
    }
}
