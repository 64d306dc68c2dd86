//! The holders of one key, and the requests that wait for it.
//!
//! As in PostgreSQL, a request for a row waits only for the holders that it conflicts with, so the queue adds no deadlocks. Any
//! other key is granted in the order of its queue, so that the statements which share a table do not starve a schema change.

use super::WaitTicket;
use super::volatile::{LockOwner, WakeReason};
use crate::Attempt;
use crate::api::{LockClass, LockExtent, LockMode, LockOptions, LockRetention};
use quorate_storage::invariant;
use smallvec::SmallVec;

/// The number of extents of one key after which an attempt locks all of it, since every request searches them.
const MAX_LOCK_EXTENTS_PER_KEY: usize = 256;

/// A lock's mode with its terms.
#[derive(Clone, Copy, Debug)]
pub struct LockSpec {
    pub mode: LockMode,
    pub terms: LockOptions,
}

impl From<LockMode> for LockSpec {
    fn from(mode: LockMode) -> LockSpec {
        LockSpec { mode, terms: LockOptions::DEFAULT_OPTIONS }
    }
}

impl LockSpec {
    /// Whether two transactions cannot hold these locks on one key at the same time.
    pub fn conflicts(self, other: LockSpec) -> bool {
        let classes = [self.terms.class, other.terms.class];
        self.mode.conflicts(other.mode)
            && !self.can_bypass(other)
            && !other.can_bypass(self)
            && self.terms.extent.overlaps(other.terms.extent)
            && (classes.contains(&LockClass::Firm) || !classes.contains(&LockClass::Implied))
    }

    /// Whether this lock only waits for writers, and the holder of the other is none.
    fn can_bypass(self, other: LockSpec) -> bool {
        other.terms.is_lock_only && matches!(self.terms.keep, LockRetention::Absent | LockRetention::Nothing)
    }

    fn covers(self, other: LockSpec) -> bool {
        (!self.terms.is_lock_only || other.terms.is_lock_only)
            && self.mode >= other.mode
            && self.terms.class >= other.terms.class
            && self.terms.extent.covers(other.terms.extent)
    }
}

/// A lock that is held or wanted.
#[derive(Clone, Copy, Debug)]
pub(super) struct QueuedLock {
    pub owner: LockOwner,
    pub lock: LockSpec,
    /// The order of the request for the lock.
    pub order: u32,
    /// The order of the latest request that has relied on it.
    pub renewed: u32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct LockWaiter {
    pub ticket: WaitTicket,
    pub wanted: QueuedLock,
}

#[derive(Debug)]
pub(super) struct LockQueue {
    pub holders: SmallVec<[QueuedLock; 1]>,
    pub waiters: Vec<LockWaiter>,
    /// Whether a request also waits for those ahead of it.
    is_fair: bool,
    /// Whether a deletion has passed the lock of an inserter, which has to read the key again.
    pub has_passed_deletion: bool,
}

impl LockQueue {
    pub fn of(key: &[u8]) -> LockQueue {
        LockQueue {
            holders: SmallVec::new(),
            waiters: Vec::new(),
            is_fair: !super::is_table_key(key),
            has_passed_deletion: false,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.holders.is_empty() && self.waiters.is_empty()
    }

    pub fn holds(&self, attempt: Attempt, lock: LockSpec) -> bool {
        self.holders.iter().any(|hold| hold.owner.attempt == attempt && hold.lock.covers(lock))
    }

    /// Like [`LockQueue::holds`], and notes that a further request relies on the lock.
    pub fn renew(&mut self, wanted: QueuedLock) -> bool {
        let held = self
            .holders
            .iter_mut()
            .find(|hold| hold.owner.attempt == wanted.owner.attempt && hold.lock.covers(wanted.lock));
        held.map(|hold| hold.renewed = hold.renewed.max(wanted.order)).is_some()
    }

    pub fn has_holder_or_waiter(&self, attempt: Attempt) -> bool {
        self.holders.iter().any(|hold| hold.owner.attempt == attempt)
            || self.waiters.iter().any(|waiter| waiter.wanted.owner.attempt == attempt)
    }

    fn conflicting_holders(&self, attempt: Attempt, lock: LockSpec) -> impl Iterator<Item = &QueuedLock> {
        self.holders.iter().filter(move |hold| hold.owner.attempt != attempt && hold.lock.conflicts(lock))
    }

    /// Whether a lock that its owner does not hold yet has to be waited for.
    pub fn must_wait(&self, owner: LockOwner, lock: LockSpec) -> bool {
        let is_behind =
            self.is_fair && self.waiters.first().is_some_and(|first| first.wanted.owner.start <= owner.start);
        is_behind || !self.holders.is_empty() && self.conflicting_holders(owner.attempt, lock).next().is_some()
    }

    /// Grants a lock, or queues its request if that has a ticket. Returns whether it is granted.
    pub fn grant_or_enqueue(&mut self, mut wanted: QueuedLock, ticket: Option<WaitTicket>) -> bool {
        let owner = wanted.owner;
        if wanted.lock.terms.extent != LockExtent::WHOLE
            && self.holders.iter().filter(|hold| hold.owner == owner).count() >= MAX_LOCK_EXTENTS_PER_KEY
        {
            wanted.lock.terms.extent = LockExtent::WHOLE;
        }
        if !self.must_wait(owner, wanted.lock) {
            self.add_holder(wanted);
            return true;
        }
        let Some(ticket) = ticket else { return false };
        // Age keeps a transaction that is run again from starving. At READ COMMITTED, rows go in the order of arrival.
        let is_by_age = self.is_fair || wanted.lock.terms.class != LockClass::Firm;
        let younger = self.waiters.iter().position(|waiter| is_by_age && waiter.wanted.owner.start > owner.start);
        self.waiters.insert(younger.unwrap_or(self.waiters.len()), LockWaiter { ticket, wanted });
        false
    }

    fn add_holder(&mut self, hold: QueuedLock) {
        invariant!(
            self.conflicting_holders(hold.owner.attempt, hold.lock).next().is_none(),
            "two attempts hold locks that conflict"
        );
        self.holders.push(hold);
    }

    /// Whether no waiter could have the key now.
    pub fn has_no_grantable_waiter(&self) -> bool {
        let mut next = self.waiters.iter().take(if self.is_fair { 1 } else { usize::MAX });
        next.all(|LockWaiter { wanted, .. }| {
            self.conflicting_holders(wanted.owner.attempt, wanted.lock).next().is_some()
        })
    }

    /// Grants the key to the waiters that can have it.
    pub fn grant(&mut self, wakes: &mut Vec<WakeReason>) {
        let mut place = 0;
        while let Some(&LockWaiter { ticket, wanted }) = self.waiters.get(place) {
            if self.conflicting_holders(wanted.owner.attempt, wanted.lock).next().is_some() {
                if self.is_fair {
                    return;
                }
                place += 1;
                continue;
            }
            self.waiters.remove(place);
            // A weaker lock stays beside a stronger one, since that may be released first.
            if !self.renew(wanted) {
                self.add_holder(wanted);
            }
            wakes.push(WakeReason::Granted(ticket));
        }
    }

    /// The wait-for edges: to the conflicting holders, or in a fair queue to the request ahead if there is one.
    pub fn wait_edges(&self) -> impl Iterator<Item = (WaitTicket, LockOwner, Attempt)> {
        self.waiters.iter().enumerate().flat_map(|(place, &LockWaiter { ticket, wanted })| {
            let ahead = self.waiters[..place].last().filter(|_| self.is_fair).map(|waiter| &waiter.wanted);
            let holders =
                self.conflicting_holders(wanted.owner.attempt, wanted.lock).take_while(move |_| ahead.is_none());
            holders.chain(ahead).map(move |other| (ticket, wanted.owner, other.owner.attempt))
        })
    }
}
