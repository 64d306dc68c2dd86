//! Volatile locks: the in-memory locks that statements take and hold until their transaction ends. They avoid aborts,
//! and enforce named locks; the rows themselves are validated again at commit.
//!
//! Each key has holders and a queue (`queue.rs`). A request waits for as long as it takes, unless it is refused to end a deadlock
//! ([`crate::deadlock`]): the table supplies the edges of the wait-for graph.
//!
//! All locks of an attempt in one range share one identifier, the [`GrantId`]. It is issued with the first lock, moves
//! with the locks to later leaders and across splits, and is never reused. So a request that names it learns whether
//! any lock was lost in between.
//!
//! Invariant: no lock is granted while another attempt holds one that conflicts.
//! Invariant: an attempt is in the queue of at most one key per ticket, and in no queue of a key it holds in that mode.

mod key;

use super::queue::{LockQueue, LockSpec, LockWaiter, QueuedLock};
use super::{LiveGrants, WaitTicket};
use crate::api::{HeldLocks, LockClass, LockMode, LockOptions, LockRetention};
use crate::{Attempt, TxnAge};
use bincode::{Decode, Encode};
use key::LockKey;
use quorate_storage::{RangeId, Span, invariant};
use std::collections::{BTreeMap, BTreeSet, btree_map};

/// Bytes of a packed lock besides its key.
const PACKED_LOCK_OVERHEAD_BYTES: usize = 16;
/// The last attempt in a table drops the map if it has more locks than these. Removing a few keeps its memory for the next one.
const DROP_MAP_THRESHOLD_KEYS: usize = 8;

/// Identifies the locks of an attempt in a range; never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct GrantId {
    /// The range that granted the first lock.
    pub range: RangeId,
    /// The Raft term in which it did.
    pub term: u64,
    /// A serial number within that term.
    pub number: u64,
}

/// The locks of an attempt, packed for transfer to another leader.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TransferredLocks {
    pub owner: LockOwner,
    grant: GrantId,
    /// Key, mode and request order of each lock.
    holds: Vec<(Vec<u8>, LockMode, u32)>,
}

impl TransferredLocks {
    /// The grant under which they stay known.
    pub fn grant(&self) -> GrantId {
        self.grant
    }

    /// The span from the first to the last of its keys and `key`.
    pub fn span_with(&self, key: &[u8]) -> Span {
        let keys = || self.holds.iter().map(|(key, ..)| key.as_slice());
        Span::new(keys().fold(key, Ord::min), Span::point(keys().fold(key, Ord::max)).end)
    }
}

/// The transaction that requests a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LockOwner {
    /// The attempt.
    pub attempt: Attempt,
    /// Its age.
    pub start: TxnAge,
}

/// The reason why a waiting request is woken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakeReason {
    /// It has the lock.
    Granted(WaitTicket),
    /// Its attempt was unlocked by its gateway.
    Unlocked(WaitTicket),
}

/// The table's entry for one attempt.
#[derive(Debug)]
struct AttemptLocks {
    owner: LockOwner,
    grant: GrantId,
    /// The keys that it holds or waits for.
    keys: Vec<Vec<u8>>,
}

/// The volatile locks of a range.
#[derive(Debug, Default)]
pub struct LockTable {
    keys: BTreeMap<LockKey, LockQueue>,
    /// An entry outlives its last key until the attempt is released, to show that its locks were released and not lost.
    attempts: BTreeMap<Attempt, AttemptLocks>,
    waiting: BTreeMap<WaitTicket, Vec<u8>>,
    /// The most recent grant.
    last: GrantId,
    /// The number of the last grant issued before a split.
    cut_at: u64,
}

impl LockTable {
    /// An empty table of this leadership.
    pub fn of(range: RangeId, term: u64) -> LockTable {
        LockTable { last: GrantId { range, term, number: 0 }, ..LockTable::default() }
    }

    /// Locks `key`, or queues under `ticket`. Returns whether the lock is held now.
    pub fn request(
        &mut self,
        key: &[u8],
        owner: LockOwner,
        lock: impl Into<LockSpec>,
        order: u32,
        ticket: WaitTicket,
    ) -> bool {
        self.grant_or_enqueue(key, QueuedLock { owner, lock: lock.into(), order, renewed: order }, Some(ticket))
    }

    /// Locks `key` unless that needs a wait; in that case it changes nothing. Returns whether the lock is held now.
    pub fn try_request(&mut self, key: &[u8], owner: LockOwner, lock: LockSpec, order: u32) -> bool {
        self.grant_or_enqueue(key, QueuedLock { owner, lock, order, renewed: order }, None)
    }

    fn grant_or_enqueue(&mut self, key: &[u8], wanted: QueuedLock, ticket: Option<WaitTicket>) -> bool {
        let QueuedLock { owner, order, .. } = wanted;
        let entry = self.keys.entry(LockKey::from(key.to_vec())).or_insert_with(|| LockQueue::of(key));
        if entry.renew(wanted) {
            // A lock of order 0 is never released on its own, so it must outlast the stronger one that covers it now.
            if order == 0 && !entry.holders.iter().any(|hold| hold.owner.attempt == owner.attempt && hold.order == 0) {
                entry.holders.push(wanted);
            }
            return true;
        }
        let is_new = !entry.has_holder_or_waiter(owner.attempt);
        let granted = entry.grant_or_enqueue(wanted, ticket);
        if is_new && (granted || ticket.is_some()) {
            get_or_register_attempt(&mut self.attempts, &mut self.last, owner).keys.push(key.to_vec());
        }
        if let Some(ticket) = ticket.filter(|_| !granted) {
            let before = self.waiting.insert(ticket, key.to_vec());
            invariant!(before.is_none(), "a ticket waits in two queues");
        }
        granted
    }

    /// The grant of an attempt, which is issued now if it has none.
    pub fn get_or_issue_grant(&mut self, owner: LockOwner) -> GrantId {
        get_or_register_attempt(&mut self.attempts, &mut self.last, owner).grant
    }

    /// The grants that stay live if those of these attempts are revoked.
    pub fn live_grants(&self, revoked: &[Attempt]) -> LiveGrants {
        let revoked: BTreeSet<&Attempt> = revoked.iter().collect();
        let live = self.attempts.iter().filter(|(attempt, _)| !revoked.contains(attempt));
        LiveGrants { newest: self.last, held: live.map(|(_, known)| known.grant).collect() }
    }

    /// Whether a request would have to wait.
    pub fn would_wait(&self, key: &[u8], owner: LockOwner, lock: impl Into<LockSpec>) -> bool {
        let lock = lock.into();
        self.keys.get(key).is_some_and(|entry| !entry.holds(owner.attempt, lock) && entry.must_wait(owner, lock))
    }

    /// Whether another transaction than `own` has locked `key` against writers, and `own` has not locked it. An inserter that is
    /// about to find the key taken does not stop its deletion.
    pub fn blocks_writer(&self, key: &[u8], own: TxnAge, is_deletion: bool) -> bool {
        if self.is_alone(own) {
            return false;
        }
        let Some(entry) = self.keys.get(key) else { return false };
        let stops = |lock: LockSpec| {
            lock.mode.conflicts(LockMode::NoKeyUpdate) && !(is_deletion && lock.terms.keep == LockRetention::Absent)
        };
        !entry.holders.iter().any(|hold| hold.owner.start == own) && entry.holders.iter().any(|hold| stops(hold.lock))
    }

    /// Whether no other transaction has locks here. Then a writer need not search its own.
    fn is_alone(&self, own: TxnAge) -> bool {
        self.attempts.values().all(|known| known.owner.start == own)
    }

    /// Notes the admitted deletions of `own` at the locks of the inserters that they pass.
    pub fn note_deletions<'k>(&mut self, keys: impl Iterator<Item = &'k [u8]>, own: TxnAge) {
        if self.is_alone(own) {
            return;
        }
        for key in keys {
            if let Some(entry) = self.keys.get_mut(key) {
                let is_passed = |hold: &QueuedLock| hold.lock.terms.keep == LockRetention::Absent;
                entry.has_passed_deletion |= entry.holders.iter().any(is_passed);
            }
        }
    }

    /// Notes that an inserter has found `key` free. Its lock now stops deletions too, as of a row that their own transaction made.
    /// Returns whether one has passed it before.
    pub fn note_key_found_absent(&mut self, key: &[u8], attempt: Attempt) -> bool {
        let Some(entry) = self.keys.get_mut(key) else { return false };
        for hold in entry.holders.iter_mut().filter(|hold| hold.owner.attempt == attempt) {
            hold.lock.terms.keep = LockRetention::All;
        }
        std::mem::take(&mut entry.has_passed_deletion)
    }

    /// The locks on the keys of `span`, with the transactions that hold them.
    pub fn within(&self, span: &Span) -> impl Iterator<Item = (&[u8], TxnAge, LockSpec)> {
        let locked = self.keys.range::<[u8], _>(super::bounds(span));
        locked.flat_map(|(key, entry)| entry.holders.iter().map(|hold| (key.bytes(), hold.owner.start, hold.lock)))
    }

    /// Whether a transaction other than `own` has locked a key in `span`.
    pub fn has_foreign_in_span(&self, span: &Span, own: TxnAge) -> bool {
        self.within(span).any(|(_, holder, _)| holder != own)
    }

    /// Takes a waiting request out of its queue.
    pub fn cancel(&mut self, ticket: WaitTicket) -> Vec<WakeReason> {
        let mut wakes = Vec::new();
        let Some(key) = self.waiting.remove(&ticket) else {
            return wakes;
        };
        if let Some(entry) = self.keys.get_mut(key.as_slice()) {
            entry.waiters.retain(|waiter| waiter.ticket != ticket);
        }
        self.grant_and_prune(&key, &mut wakes);
        wakes
    }

    /// The attempt has ended: its locks are free, its waiting requests are woken as unlocked.
    pub fn release(&mut self, attempt: Attempt) -> Vec<WakeReason> {
        let keys = self.attempts.remove(&attempt).map(|known| known.keys).unwrap_or_default();
        if self.attempts.is_empty() && self.waiting.is_empty() && keys.len() > DROP_MAP_THRESHOLD_KEYS {
            self.keys.clear();
            return Vec::new();
        }
        self.free(attempt, keys)
    }

    /// The attempt's grant, if it has had any locks.
    pub fn grant_of(&self, attempt: Attempt) -> Option<GrantId> {
        self.attempts.get(&attempt).map(|known| known.grant)
    }

    /// The attempt under which the transaction of `voter` has locked rows here: that one itself, or an earlier one. Its named locks
    /// have the same age, but attempts of their own.
    pub fn locking_attempt_of(&self, voter: LockOwner) -> Attempt {
        if voter.attempt <= voter.start.first {
            return voter.attempt;
        }
        let mut known = self.attempts.range(voter.start.first..=voter.attempt).rev();
        let is_locker = |known: &AttemptLocks| {
            known.owner.start == voter.start && known.keys.iter().any(|key| super::is_table_key(key))
        };
        known.find(|(_, known)| is_locker(known)).map_or(voter.attempt, |(attempt, _)| *attempt)
    }

    /// Whether none of these locks was lost.
    pub fn still_holds(&self, holding: &HeldLocks) -> bool {
        self.grant_of(holding.owner) == Some(holding.grant)
    }

    /// Releases the locks taken by requests of an order in `(after, up_to]`; an earlier, weaker lock stays. Such a request that
    /// still waits for a row was cancelled at its gateway, and is woken as unlocked.
    pub fn release_since(&mut self, attempt: Attempt, after: u32, up_to: u32) -> Vec<WakeReason> {
        let mut wakes = Vec::new();
        let Some(known) = self.attempts.get_mut(&attempt) else { return wakes };
        let keys = std::mem::take(&mut known.keys);
        let mut kept = Vec::with_capacity(keys.len());
        for key in keys {
            let Some(entry) = self.keys.get_mut(key.as_slice()) else { continue };
            let before = entry.holders.len();
            // The release of rows may arrive after a later request for the same key.
            let latest = |hold: &QueuedLock| if super::is_table_key(&key) { hold.renewed } else { hold.order };
            let given_back =
                |hold: &QueuedLock| hold.owner.attempt == attempt && hold.order > after && latest(hold) <= up_to;
            entry.holders.retain(|hold| !given_back(hold));
            let mut changed = entry.holders.len() < before;
            for waiter in entry.waiters.extract_if(.., |it| super::is_table_key(&key) && given_back(&it.wanted)) {
                self.waiting.remove(&waiter.ticket);
                wakes.push(WakeReason::Unlocked(waiter.ticket));
                changed = true;
            }
            let known = entry.has_holder_or_waiter(attempt);
            if changed {
                self.grant_and_prune(&key, &mut wakes);
            }
            if known {
                kept.push(key);
            }
        }
        if let Some(known) = self.attempts.get_mut(&attempt) {
            known.keys = kept;
        }
        wakes
    }

    /// Releases the locks that the request of this order has taken on `keys`.
    pub fn release_taken(&mut self, attempt: Attempt, order: u32, keys: &[&[u8]]) -> Vec<WakeReason> {
        let (mut wakes, mut left) = (Vec::new(), BTreeSet::new());
        for &key in keys {
            let Some(entry) = self.keys.get_mut(key) else { continue };
            entry.holders.retain(|hold| (hold.owner.attempt, hold.order, hold.renewed) != (attempt, order, order));
            left.extend((!entry.has_holder_or_waiter(attempt)).then_some(key));
            self.grant_and_prune(key, &mut wakes);
        }
        if let Some(known) = self.attempts.get_mut(&attempt) {
            // They are among the attempt's latest keys, so the search from the end is short.
            let mut kept = Vec::new();
            while !left.is_empty()
                && let Some(key) = known.keys.pop()
            {
                kept.extend((!left.remove(key.as_slice())).then_some(key));
            }
            known.keys.extend(kept.into_iter().rev());
        }
        wakes
    }

    /// Packs the locks on keys from `from` on for another leader. Includes all attempts, so that both halves of a split
    /// know each of them.
    pub fn pack(&self, from: &[u8]) -> Vec<TransferredLocks> {
        self.attempts().filter_map(|attempt| self.pack_attempt(attempt, &|key| key >= from)).collect()
    }

    /// Packs an attempt's locks on the wanted keys.
    pub fn pack_attempt(&self, attempt: Attempt, is_wanted: &dyn Fn(&[u8]) -> bool) -> Option<TransferredLocks> {
        let (known, mut holds) = (self.attempts.get(&attempt)?, Vec::new());
        for key in known.keys.iter().filter(|key| is_wanted(key)) {
            let holders = self.keys.get(key.as_slice()).into_iter().flat_map(|entry| &entry.holders);
            let own = holders.filter(|hold| hold.owner.attempt == attempt);
            holds.extend(own.map(|hold| (key.clone(), hold.lock.mode, hold.order)));
        }
        Some(TransferredLocks { owner: known.owner, grant: known.grant, holds })
    }

    /// Whether all locks would take more than about `bytes` when they are packed. Looks no further than that.
    pub fn packed_size_exceeds(&self, bytes: usize) -> bool {
        self.keys
            .keys()
            .try_fold(bytes, |room, key| room.checked_sub(key.bytes().len() + PACKED_LOCK_OVERHEAD_BYTES))
            .is_none()
    }

    /// Installs the locks that an earlier leader had granted, each attempt's once. No lock has been requested from this table yet.
    pub fn unpack(&mut self, packed: Vec<TransferredLocks>) {
        // Terms are not packed, so each lock gets the strongest.
        let terms = LockOptions { class: LockClass::Firm, ..LockOptions::DEFAULT_OPTIONS };
        for TransferredLocks { owner, grant, holds } in packed {
            let mut keys: Vec<Vec<u8>> = Vec::with_capacity(holds.len());
            for (key, mode, order) in holds {
                let entry = self.keys.entry(LockKey::from(key.clone())).or_insert_with(|| LockQueue::of(&key));
                entry.holders.push(QueuedLock { owner, lock: LockSpec { mode, terms }, order, renewed: order });
                if keys.last() != Some(&key) {
                    keys.push(key);
                }
            }
            self.attempts.insert(owner.attempt, AttemptLocks { owner, grant, keys });
        }
    }

    /// Drops the keys from `from` on, which now belong to another range. Waiting requests are sent again.
    pub fn drop_keys_from(&mut self, from: &[u8]) {
        drop(self.keys.split_off(from));
        self.cut_at = self.last.number;
        self.waiting.clear();
        for entry in self.keys.values_mut() {
            entry.waiters.clear();
        }
        self.keys.retain(|_, entry| !entry.holders.is_empty());
        for (attempt, known) in &mut self.attempts {
            known
                .keys
                .retain(|key| self.keys.get(key.as_slice()).is_some_and(|entry| entry.has_holder_or_waiter(*attempt)));
        }
    }

    /// Releases the attempt's locks on these keys, which ascend.
    pub fn release_keys(&mut self, attempt: Attempt, keys: &[Vec<u8>]) -> Vec<WakeReason> {
        let Some(known) = self.attempts.get_mut(&attempt) else { return Vec::new() };
        let held = std::mem::take(&mut known.keys);
        let (free, kept): (Vec<_>, Vec<_>) = held.into_iter().partition(|key| keys.binary_search(key).is_ok());
        known.keys = kept;
        self.free(attempt, free)
    }

    fn free(&mut self, attempt: Attempt, keys: Vec<Vec<u8>>) -> Vec<WakeReason> {
        let mut wakes = Vec::new();
        for key in keys {
            let btree_map::Entry::Occupied(mut place) = self.keys.entry(LockKey::from(key)) else { continue };
            let entry = place.get_mut();
            entry.holders.retain(|hold| hold.owner.attempt != attempt);
            entry.waiters.retain(|waiter| {
                let stays = waiter.wanted.owner.attempt != attempt;
                if !stays {
                    self.waiting.remove(&waiter.ticket);
                    wakes.push(WakeReason::Unlocked(waiter.ticket));
                }
                stays
            });
            if grant_to_waiters(entry, &mut self.waiting, &mut wakes) {
                place.remove();
            }
        }
        wakes
    }

    /// The attempt whose request waits under `ticket`.
    pub fn waiting_attempt(&self, ticket: WaitTicket) -> Option<Attempt> {
        let entry = self.keys.get(self.waiting.get(&ticket)?.as_slice())?;
        entry.waiters.iter().find(|waiter| waiter.ticket == ticket).map(|waiter| waiter.wanted.owner.attempt)
    }

    /// The edges of the wait-for graph.
    pub fn wait_edges(&self) -> impl Iterator<Item = (WaitTicket, LockOwner, Attempt)> {
        let busy =
            self.waiting.values().collect::<BTreeSet<_>>().into_iter().filter_map(|key| self.keys.get(key.as_slice()));
        busy.flat_map(LockQueue::wait_edges)
    }

    /// How many requests wait for locks that the attempt holds.
    pub fn count_waiters_on(&self, attempt: Attempt) -> usize {
        if self.waiting.is_empty() {
            return 0;
        }
        let keys = self.attempts.get(&attempt).into_iter().flat_map(|known| &known.keys);
        keys.filter_map(|key| self.keys.get(key.as_slice())).map(|entry| entry.waiters.len()).sum()
    }

    /// All locks and waits, by key: holders first, then the queue in its order.
    pub fn list(&self) -> impl Iterator<Item = (&[u8], LockMode, Attempt, bool)> {
        self.keys.iter().flat_map(Self::list_queue_entries)
    }

    /// The part of [`LockTable::list`] with the keys that a request waits for.
    pub fn list_contended(&self) -> impl Iterator<Item = (&[u8], LockMode, Attempt, bool)> {
        let keys: BTreeSet<_> = self.waiting.values().collect();
        keys.into_iter().filter_map(|key| self.keys.get_key_value(key.as_slice())).flat_map(Self::list_queue_entries)
    }

    fn list_queue_entries<'a>(
        (key, entry): (&'a LockKey, &'a LockQueue),
    ) -> impl Iterator<Item = (&'a [u8], LockMode, Attempt, bool)> {
        let holders = entry.holders.iter().map(move |hold| (key.bytes(), hold.lock.mode, hold.owner.attempt, true));
        let queue = entry
            .waiters
            .iter()
            .map(move |LockWaiter { wanted, .. }| (key.bytes(), wanted.lock.mode, wanted.owner.attempt, false));
        holders.chain(queue)
    }

    /// Attempts that hold or wait for locks.
    pub fn attempts(&self) -> impl Iterator<Item = Attempt> {
        self.attempts.keys().copied()
    }

    /// Attempts whose grant another range may know too. After a merge this table could not tell whether that range had lost it.
    pub fn shared_attempts(&self) -> impl Iterator<Item = Attempt> {
        let is_own = |grant: GrantId| (grant.range, grant.term) == (self.last.range, self.last.term);
        let shared =
            self.attempts.values().filter(move |known| !is_own(known.grant) || known.grant.number <= self.cut_at);
        shared.map(|known| known.owner.attempt)
    }

    /// Asserts the invariants that span the whole table.
    pub fn check(&self) {
        invariant!(self.list().all(|(_, _, attempt, _)| self.attempts.contains_key(&attempt)), "a lock has no grant");
        invariant!(
            self.keys.values().all(LockQueue::has_no_grantable_waiter),
            "a request waits for a lock that is free"
        );
        invariant!(
            self.waiting.keys().all(|ticket| self.waiting_attempt(*ticket).is_some()),
            "a ticket is in no queue"
        );
    }

    /// Whether there are no locks and no waits.
    pub fn is_empty(&self) -> bool {
        self.attempts.is_empty()
    }

    /// Grants `key` to the waiters that can have it, and forgets the key if no holder or waiter is left.
    fn grant_and_prune(&mut self, key: &[u8], wakes: &mut Vec<WakeReason>) {
        if self.keys.get_mut(key).is_some_and(|entry| grant_to_waiters(entry, &mut self.waiting, wakes)) {
            self.keys.remove(key);
        }
    }
}

/// The entry of `owner`; a new one gets the grant after `last`.
fn get_or_register_attempt<'a>(
    attempts: &'a mut BTreeMap<Attempt, AttemptLocks>,
    last: &mut GrantId,
    owner: LockOwner,
) -> &'a mut AttemptLocks {
    attempts.entry(owner.attempt).or_insert_with(|| {
        last.number += 1;
        AttemptLocks { owner, grant: *last, keys: Vec::new() }
    })
}

/// Grants a key to the waiters that can have it. Returns whether no holder or waiter is left.
fn grant_to_waiters(
    entry: &mut LockQueue,
    waiting: &mut BTreeMap<WaitTicket, Vec<u8>>,
    wakes: &mut Vec<WakeReason>,
) -> bool {
    let first = wakes.len();
    entry.grant(wakes);
    for wake in &wakes[first..] {
        if let WakeReason::Granted(ticket) = wake {
            waiting.remove(ticket);
        }
    }
    entry.is_empty()
}

#[cfg(test)]
mod tests;
