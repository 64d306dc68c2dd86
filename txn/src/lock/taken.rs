//! A gateway's list of the locks that one transaction relies on, from which it reclaims them when their leader is lost.
//!
//! Invariant: the list has every such lock, or it is given up. A further one only makes a claim less likely to succeed.

use super::{LockOwner, LockSpec};
use crate::TxnId;
use crate::api::{ClaimedLock, HeldLocks, LockClaim};
use quorate_storage::{Span, invariant};
use smallvec::SmallVec;

/// Maximum bytes of the list, as in a hand-over: some ten thousand locks.
const MAX_LOCK_LIST_BYTES: usize = 1 << 20;
/// The bytes that a lock counts beside its key.
const LOCK_OVERHEAD_BYTES: usize = 16;

#[derive(Debug)]
struct TakenLock {
    key: SmallVec<[u8; 32]>,
    lock: LockSpec,
    order: u32,
}

/// The locks of a transaction, in the order of their requests.
#[derive(Debug, Default)]
pub struct TakenLocks {
    /// Set with the first grant, unless the list is given up.
    owner: Option<LockOwner>,
    locks: Vec<TakenLock>,
    bytes: usize,
    is_given_up: bool,
}

impl TakenLocks {
    /// Adds a lock that the request of this order was granted.
    pub fn record_lock(&mut self, key: &[u8], lock: LockSpec, order: u32) {
        self.bytes += key.len() + LOCK_OVERHEAD_BYTES;
        if self.is_given_up || self.bytes > MAX_LOCK_LIST_BYTES {
            return self.disable_reclaim();
        }
        invariant!(self.locks.last().is_none_or(|last| last.order <= order), "locks are listed out of order");
        self.locks.push(TakenLock { key: SmallVec::from_slice(key), lock, order });
    }

    /// Notes that a range has issued a grant to `owner`.
    pub fn record_grant(&mut self, owner: LockOwner) {
        self.owner = (!self.is_given_up).then_some(owner);
    }

    /// Removes the locks of the requests after this one.
    pub fn release_after(&mut self, order: u32) {
        while let Some(released) = self.locks.pop_if(|taken| taken.order > order) {
            self.bytes -= released.key.len() + LOCK_OVERHEAD_BYTES;
        }
    }

    /// Ends the list for good: no lock of the transaction will be reclaimed.
    pub fn disable_reclaim(&mut self) {
        self.take();
    }

    /// Moves the list out, and leaves one that is given up.
    pub fn take(&mut self) -> TakenLocks {
        std::mem::replace(self, TakenLocks { is_given_up: true, ..TakenLocks::default() })
    }

    /// Whether the transaction has been granted locks, and can name them all.
    pub fn can_claim(&self) -> bool {
        self.owner.is_some()
    }

    /// The claim to the locks in `span`, if `holding` is one of the transaction's own.
    pub fn claim(&self, holding: HeldLocks, span: &Span) -> Option<LockClaim> {
        let LockOwner { start, .. } = self.owner.filter(|owner| owner.attempt == holding.owner)?;
        let claimed = |TakenLock { key, lock, order }: &TakenLock| ClaimedLock {
            key: key.to_vec(),
            mode: lock.mode,
            terms: lock.terms,
            order: *order,
        };
        let locks = self.locks.iter().filter(|taken| span.contains(&taken.key)).map(claimed).collect();
        Some(LockClaim { holding, start, locks, commit_id: TxnId(0), detached: None })
    }
}
