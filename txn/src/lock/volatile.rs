//! Volatile locks: the in-memory locks that statements take and hold until their transaction ends. They avoid aborts,
//! and enforce named locks; the rows themselves are validated again at commit.
//!
//! Each key has holders and a queue ordered by age. A lock is granted when it is compatible with all holders and no older
//! request waits before it. A request waits for as long as it takes, unless it is refused to end a deadlock
//! ([`crate::deadlock`]): the table supplies the edges of the wait-for graph.
//!
//! All locks of an attempt in one range share one identifier, the [`Grant`]. It is issued with the first lock, moves
//! with the locks to later leaders and across splits, and is never reused. So a request that names it learns whether
//! any lock was lost in between.
//!
//! Invariant: no two holders of a key have modes that conflict.
//! Invariant: an attempt is in the queue of at most one key per ticket, and in no queue of a key it holds in that mode.

use super::Ticket;
use crate::api::{Holding, LockMode};
use crate::{Attempt, StartId};
use bincode::{Decode, Encode};
use quorate_storage::{RangeId, Span};
use smallvec::SmallVec;
use std::collections::{BTreeMap, BTreeSet, btree_map};

/// Bytes of a packed lock besides its key.
const PACKED_OVERHEAD: usize = 16;

/// Identifies the locks of an attempt in a range; never reused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Grant {
    /// The range that granted the first lock.
    pub range: RangeId,
    /// The Raft term in which it did.
    pub term: u64,
    /// A serial number within that term.
    pub number: u64,
}

/// The locks of an attempt, packed for transfer to another leader.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Travelling {
    pub owner: Owner,
    grant: Grant,
    /// Key, mode and request order of each lock.
    holds: Vec<(Vec<u8>, LockMode, u32)>,
}

/// The transaction that requests a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Owner {
    /// The attempt.
    pub attempt: Attempt,
    /// Its age.
    pub start: StartId,
}

/// The reason why a waiting request is woken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// It has the lock.
    Granted(Ticket),
    /// Its attempt was unlocked by its gateway.
    Unlocked(Ticket),
}

#[derive(Clone, Copy, Debug)]
struct Hold {
    owner: Owner,
    mode: LockMode,
    /// The order of the request that took the lock.
    order: u32,
}

#[derive(Clone, Copy, Debug)]
struct Waiter {
    ticket: Ticket,
    owner: Owner,
    mode: LockMode,
    order: u32,
}

/// The table's entry for one attempt.
#[derive(Debug)]
struct Known {
    owner: Owner,
    grant: Grant,
    /// The keys that it holds or waits for.
    keys: Vec<Vec<u8>>,
}

#[derive(Debug, Default)]
struct Entry {
    holders: SmallVec<[Hold; 1]>,
    queue: Vec<Waiter>,
}

/// The volatile locks of a range.
#[derive(Debug, Default)]
pub struct LockTable {
    keys: BTreeMap<Vec<u8>, Entry>,
    /// An entry outlives its last key until the attempt is released, to show that its locks were released and not lost.
    attempts: BTreeMap<Attempt, Known>,
    waiting: BTreeMap<Ticket, Vec<u8>>,
    /// The most recent grant.
    last: Grant,
    /// The number of the last grant issued before a split.
    cut_at: u64,
}

impl LockTable {
    /// An empty table of this leadership.
    pub fn of(range: RangeId, term: u64) -> LockTable {
        LockTable { last: Grant { range, term, number: 0 }, ..LockTable::default() }
    }

    /// Locks `key`, or queues under `ticket`. Returns whether the lock is held now.
    pub fn request(&mut self, key: &[u8], owner: Owner, mode: LockMode, order: u32, ticket: Ticket) -> bool {
        let entry = self.keys.entry(key.to_vec()).or_default();
        if entry.holds(owner.attempt, mode) {
            // A lock of order 0 is never released on its own, so it must outlast the stronger one that covers it now.
            if order == 0 && !entry.holders.iter().any(|hold| hold.owner.attempt == owner.attempt && hold.order == 0) {
                entry.holders.push(Hold { owner, mode, order });
            }
            return true;
        }
        if !entry.knows(owner.attempt) {
            let last = &mut self.last;
            let known = self.attempts.entry(owner.attempt).or_insert_with(|| {
                last.number += 1;
                Known { owner, grant: *last, keys: Vec::new() }
            });
            known.keys.push(key.to_vec());
        }
        if entry.queue.is_empty() && entry.admits(owner.attempt, mode) {
            entry.holders.push(Hold { owner, mode, order });
            return true;
        }
        let place = entry.queue.partition_point(|waiter| waiter.owner.start <= owner.start);
        entry.queue.insert(place, Waiter { ticket, owner, mode, order });
        entry.grant(&mut Vec::new());
        let granted = entry.holds(owner.attempt, mode);
        if !granted {
            self.waiting.insert(ticket, key.to_vec());
        }
        granted
    }

    /// Whether a request would have to wait.
    pub fn would_wait(&self, key: &[u8], owner: Owner, mode: LockMode) -> bool {
        self.keys.get(key).is_some_and(|entry| {
            !entry.holds(owner.attempt, mode)
                && (!entry.admits(owner.attempt, mode)
                    || entry.queue.first().is_some_and(|first| first.owner.start <= owner.start))
        })
    }

    /// Whether another transaction than `own` has locked `key` against writers, and `own` has not locked it.
    pub fn keeps_out(&self, key: &[u8], own: StartId) -> bool {
        let Some(entry) = self.keys.get(key) else { return false };
        let is_own = |hold: &Hold| hold.owner.start == own;
        entry.holders.iter().any(|hold| !is_own(hold) && hold.mode.conflicts(LockMode::NoKeyUpdate))
            && !entry.holders.iter().any(is_own)
    }

    /// Whether a transaction other than `own` has locked a key in `span`.
    pub fn foreign_within(&self, span: &Span, own: StartId) -> bool {
        let mut locked = self.keys.range::<[u8], _>(super::bounds(span));
        locked.any(|(_, entry)| entry.holders.iter().any(|hold| hold.owner.start != own))
    }

    /// Takes a waiting request out of its queue.
    pub fn cancel(&mut self, ticket: Ticket) -> Vec<Wake> {
        let mut wakes = Vec::new();
        let Some(key) = self.waiting.remove(&ticket) else {
            return wakes;
        };
        if let Some(entry) = self.keys.get_mut(&key) {
            entry.queue.retain(|waiter| waiter.ticket != ticket);
        }
        self.settle(&key, &mut wakes);
        wakes
    }

    /// The attempt has ended: its locks are free, its waiting requests are woken as unlocked.
    pub fn release(&mut self, attempt: Attempt) -> Vec<Wake> {
        let keys = self.attempts.remove(&attempt).map(|known| known.keys).unwrap_or_default();
        self.free(attempt, keys)
    }

    /// The attempt's grant, if it has had any locks.
    pub fn grant_of(&self, attempt: Attempt) -> Option<Grant> {
        self.attempts.get(&attempt).map(|known| known.grant)
    }

    /// Whether none of these locks was lost.
    pub fn has(&self, holding: &Holding) -> bool {
        self.grant_of(holding.owner) == Some(holding.grant)
    }

    /// Releases the locks taken by requests of an order in `(after, up_to]`; an earlier, weaker lock stays.
    pub fn release_since(&mut self, attempt: Attempt, after: u32, up_to: u32) -> Vec<Wake> {
        let mut wakes = Vec::new();
        let Some(known) = self.attempts.get_mut(&attempt) else { return wakes };
        let keys = std::mem::take(&mut known.keys);
        let mut kept = Vec::with_capacity(keys.len());
        for key in keys {
            let Some(entry) = self.keys.get_mut(&key) else { continue };
            let before = entry.holders.len();
            let given_back = |hold: &Hold| hold.owner.attempt == attempt && hold.order > after && hold.order <= up_to;
            entry.holders.retain(|hold| !given_back(hold));
            let (changed, known) = (entry.holders.len() < before, entry.knows(attempt));
            if changed {
                self.settle(&key, &mut wakes);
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

    /// Packs the locks on keys from `from` on for another leader. Includes all attempts, so that both halves of a split
    /// know each of them.
    pub fn pack(&self, from: &[u8]) -> Vec<Travelling> {
        let pack = |known: &Known| {
            let mut holds = Vec::new();
            for key in known.keys.iter().filter(|key| key.as_slice() >= from) {
                let own = |hold: &&Hold| hold.owner.attempt == known.owner.attempt;
                let held = self.keys.get(key).into_iter().flat_map(|entry| &entry.holders).filter(own);
                holds.extend(held.map(|hold| (key.clone(), hold.mode, hold.order)));
            }
            Travelling { owner: known.owner, grant: known.grant, holds }
        };
        self.attempts.values().map(pack).collect()
    }

    /// Whether all locks would take more than about `bytes` when they are packed. Looks no further than that.
    pub fn exceeds(&self, bytes: usize) -> bool {
        self.keys.keys().try_fold(bytes, |room, key| room.checked_sub(key.len() + PACKED_OVERHEAD)).is_none()
    }

    /// Installs the locks that an earlier leader had granted. No lock has been requested from this table yet.
    pub fn unpack(&mut self, packed: Vec<Travelling>) {
        for Travelling { owner, grant, holds } in packed {
            let mut keys: Vec<Vec<u8>> = Vec::with_capacity(holds.len());
            for (key, mode, order) in holds {
                self.keys.entry(key.clone()).or_default().holders.push(Hold { owner, mode, order });
                if keys.last() != Some(&key) {
                    keys.push(key);
                }
            }
            self.attempts.insert(owner.attempt, Known { owner, grant, keys });
        }
    }

    /// Drops the keys from `from` on, which now belong to another range. Waiting requests are sent again.
    pub fn cut(&mut self, from: &[u8]) {
        drop(self.keys.split_off(from));
        self.cut_at = self.last.number;
        self.waiting.clear();
        for entry in self.keys.values_mut() {
            entry.queue.clear();
        }
        self.keys.retain(|_, entry| !entry.holders.is_empty());
        for (attempt, known) in &mut self.attempts {
            known.keys.retain(|key| self.keys.get(key).is_some_and(|entry| entry.knows(*attempt)));
        }
    }

    /// Releases the attempt's locks on these keys, which ascend.
    pub fn release_keys(&mut self, attempt: Attempt, keys: &[Vec<u8>]) -> Vec<Wake> {
        let Some(known) = self.attempts.get_mut(&attempt) else { return Vec::new() };
        let held = std::mem::take(&mut known.keys);
        let (free, kept): (Vec<_>, Vec<_>) = held.into_iter().partition(|key| keys.binary_search(key).is_ok());
        known.keys = kept;
        self.free(attempt, free)
    }

    fn free(&mut self, attempt: Attempt, keys: Vec<Vec<u8>>) -> Vec<Wake> {
        let mut wakes = Vec::new();
        for key in keys {
            let btree_map::Entry::Occupied(mut place) = self.keys.entry(key) else { continue };
            let entry = place.get_mut();
            entry.holders.retain(|hold| hold.owner.attempt != attempt);
            entry.queue.retain(|waiter| {
                let stays = waiter.owner.attempt != attempt;
                if !stays {
                    self.waiting.remove(&waiter.ticket);
                    wakes.push(Wake::Unlocked(waiter.ticket));
                }
                stays
            });
            if entry.settle(&mut self.waiting, &mut wakes) {
                place.remove();
            }
        }
        wakes
    }

    /// The attempt whose request waits under `ticket`.
    pub fn waits_as(&self, ticket: Ticket) -> Option<Attempt> {
        let entry = self.keys.get(self.waiting.get(&ticket)?)?;
        entry.queue.iter().find(|waiter| waiter.ticket == ticket).map(|waiter| waiter.owner.attempt)
    }

    /// The wait-for edges: each request waits for its predecessor in the queue, the first for the conflicting holders.
    pub fn waits(&self) -> impl Iterator<Item = (Ticket, Owner, Attempt)> {
        let busy = self.waiting.values().collect::<BTreeSet<_>>().into_iter().filter_map(|key| self.keys.get(key));
        busy.flat_map(|entry| {
            let first = entry.queue.first().into_iter().flat_map(|first| {
                let holders = entry.holders.iter().filter(|hold| hold.conflicts(first.owner.attempt, first.mode));
                holders.map(|hold| (first.ticket, first.owner, hold.owner.attempt))
            });
            let rest = entry.queue.windows(2).map(|pair| (pair[1].ticket, pair[1].owner, pair[0].owner.attempt));
            first.chain(rest)
        })
    }

    /// How many requests wait for locks that the attempt holds.
    pub fn waiting_for(&self, attempt: Attempt) -> usize {
        let keys = self.attempts.get(&attempt).into_iter().flat_map(|known| &known.keys);
        keys.filter_map(|key| self.keys.get(key)).map(|entry| entry.queue.len()).sum()
    }

    /// All locks and waits, by key: holders first, then the queue in its order.
    pub fn list(&self) -> impl Iterator<Item = (&[u8], LockMode, Attempt, bool)> {
        self.keys.iter().flat_map(Self::listed)
    }

    /// The part of [`LockTable::list`] with the keys that a request waits for.
    pub fn list_contended(&self) -> impl Iterator<Item = (&[u8], LockMode, Attempt, bool)> {
        let keys: BTreeSet<_> = self.waiting.values().collect();
        keys.into_iter().filter_map(|key| self.keys.get_key_value(key)).flat_map(Self::listed)
    }

    fn listed<'a>((key, entry): (&'a Vec<u8>, &'a Entry)) -> impl Iterator<Item = (&'a [u8], LockMode, Attempt, bool)> {
        let holders = entry.holders.iter().map(move |hold| (key.as_slice(), hold.mode, hold.owner.attempt, true));
        let queue = entry.queue.iter().map(move |waits| (key.as_slice(), waits.mode, waits.owner.attempt, false));
        holders.chain(queue)
    }

    /// Attempts that hold or wait for locks.
    pub fn attempts(&self) -> impl Iterator<Item = Attempt> {
        self.attempts.keys().copied()
    }

    /// Attempts whose grant another range may know too. After a merge this table could not tell whether that range had lost it.
    pub fn shared_attempts(&self) -> impl Iterator<Item = Attempt> {
        let is_own = |grant: Grant| (grant.range, grant.term) == (self.last.range, self.last.term);
        let shared =
            self.attempts.values().filter(move |known| !is_own(known.grant) || known.grant.number <= self.cut_at);
        shared.map(|known| known.owner.attempt)
    }

    /// Whether there are no locks and no waits.
    pub fn is_empty(&self) -> bool {
        self.attempts.is_empty()
    }

    /// Grants `key` to the waiters that can have it, and forgets the key if no holder or waiter is left.
    fn settle(&mut self, key: &[u8], wakes: &mut Vec<Wake>) {
        if self.keys.get_mut(key).is_some_and(|entry| entry.settle(&mut self.waiting, wakes)) {
            self.keys.remove(key);
        }
    }
}

impl Hold {
    fn conflicts(&self, attempt: Attempt, mode: LockMode) -> bool {
        self.owner.attempt != attempt && self.mode.conflicts(mode)
    }
}

impl Entry {
    fn holds(&self, attempt: Attempt, mode: LockMode) -> bool {
        self.holders.iter().any(|hold| hold.owner.attempt == attempt && hold.mode >= mode)
    }

    fn knows(&self, attempt: Attempt) -> bool {
        self.holders.iter().any(|hold| hold.owner.attempt == attempt)
            || self.queue.iter().any(|waiter| waiter.owner.attempt == attempt)
    }

    fn admits(&self, attempt: Attempt, mode: LockMode) -> bool {
        !self.holders.iter().any(|hold| hold.conflicts(attempt, mode))
    }

    /// Grants the key to the waiters that can have it. Returns whether no holder or waiter is left.
    fn settle(&mut self, waiting: &mut BTreeMap<Ticket, Vec<u8>>, wakes: &mut Vec<Wake>) -> bool {
        let first = wakes.len();
        self.grant(wakes);
        for wake in &wakes[first..] {
            if let Wake::Granted(ticket) = wake {
                waiting.remove(ticket);
            }
        }
        self.holders.is_empty() && self.queue.is_empty()
    }

    fn grant(&mut self, wakes: &mut Vec<Wake>) {
        while let Some(&first) = self.queue.first() {
            if !self.admits(first.owner.attempt, first.mode) {
                return;
            }
            self.queue.remove(0);
            // A weaker lock stays beside a stronger one, since that may be released first.
            if !self.holds(first.owner.attempt, first.mode) {
                self.holders.push(Hold { owner: first.owner, mode: first.mode, order: first.order });
            }
            wakes.push(Wake::Granted(first.ticket));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TxnId;
    use LockMode::{KeyShare, NoKeyUpdate, Share, Update};

    /// The transaction of this age (smaller is older).
    fn txn(age: u64) -> Owner {
        let attempt = Attempt { gateway: 1, incarnation: 1, counter: age, birth: TxnId(1) };
        Owner { attempt, start: StartId { read_id: TxnId(age), first: attempt } }
    }

    #[test]
    fn a_queue_is_served_by_age() {
        let mut locks = LockTable::default();
        assert!(locks.request(b"k", txn(1), Update, 0, Ticket(1)));
        assert!(!locks.request(b"k", txn(3), Update, 0, Ticket(3)));
        assert!(!locks.request(b"k", txn(2), Update, 0, Ticket(2)));
        assert_eq!(locks.release(txn(1).attempt), [Wake::Granted(Ticket(2))]);
        assert_eq!(locks.release(txn(2).attempt), [Wake::Granted(Ticket(3))]);
        assert_eq!(locks.release(txn(3).attempt), []);
        assert!(locks.is_empty() && locks.keys.is_empty() && locks.waiting.is_empty());
    }

    #[test]
    fn some_locks_are_released_before_the_others() {
        let mut locks = LockTable::default();
        for (ticket, key) in [b"a", b"b", b"c"].into_iter().enumerate() {
            assert!(locks.request(key, txn(1), Update, 0, Ticket(ticket as u64)));
            assert!(!locks.request(key, txn(2), Update, 0, Ticket(10 + ticket as u64)));
        }
        assert_eq!(locks.release_keys(txn(1).attempt, &[b"b".to_vec(), b"d".to_vec()]), [Wake::Granted(Ticket(11))]);
        assert_eq!(locks.release(txn(1).attempt), [Wake::Granted(Ticket(10)), Wake::Granted(Ticket(12))]);
        locks.release(txn(2).attempt);
        assert!(locks.is_empty() && locks.keys.is_empty());
    }

    #[test]
    fn sharers_enter_together_and_do_not_overtake_an_older_updater() {
        let mut locks = LockTable::default();
        assert!(locks.request(b"k", txn(2), Share, 0, Ticket(2)));
        assert!(locks.request(b"k", txn(4), Share, 0, Ticket(4)));
        assert!(!locks.request(b"k", txn(3), Update, 0, Ticket(3)));
        assert!(!locks.request(b"k", txn(5), Share, 0, Ticket(5)), "behind the older updater");
        assert!(locks.request(b"k", txn(1), Share, 0, Ticket(1)), "older than the updater");
        for sharer in [1, 2] {
            assert_eq!(locks.release(txn(sharer).attempt), []);
        }
        assert_eq!(locks.release(txn(4).attempt), [Wake::Granted(Ticket(3))]);
        assert_eq!(locks.release(txn(3).attempt), [Wake::Granted(Ticket(5))]);
    }

    #[test]
    fn everybody_waits_for_the_one_before_and_the_first_for_holders() {
        let mut locks = LockTable::default();
        let waits = |locks: &LockTable| -> Vec<(u64, u64)> {
            locks.waits().map(|(ticket, _, holder)| (ticket.0, holder.counter)).collect()
        };
        assert!(locks.request(b"a", txn(1), Share, 0, Ticket(1)));
        assert!(locks.request(b"a", txn(2), Share, 0, Ticket(2)));
        assert!(locks.request(b"b", txn(9), Update, 0, Ticket(9)));
        assert_eq!(waits(&locks), []);
        assert!(!locks.request(b"a", txn(1), Update, 0, Ticket(3)));
        assert!(!locks.request(b"a", txn(4), Share, 0, Ticket(4)));
        assert_eq!(waits(&locks), [(3, 2), (4, 1)], "own locks are in nobody's way");
        assert_eq!(locks.release(txn(2).attempt), [Wake::Granted(Ticket(3))]);
        assert_eq!(waits(&locks), [(4, 1)]);
    }

    #[test]
    fn a_cancelled_waiter_makes_way() {
        let mut locks = LockTable::default();
        assert!(locks.request(b"k", txn(3), Share, 0, Ticket(3)));
        assert!(!locks.request(b"k", txn(1), Update, 0, Ticket(1)));
        assert!(!locks.request(b"k", txn(2), Share, 0, Ticket(2)));
        assert!(locks.would_wait(b"k", txn(4), Share));
        assert_eq!(locks.cancel(Ticket(1)), [Wake::Granted(Ticket(2))]);
        assert!(!locks.would_wait(b"k", txn(4), Share));
        assert_eq!(locks.cancel(Ticket(1)), []);
    }

    #[test]
    fn modes_exclude_each_other_as_in_postgresql() {
        let modes = [KeyShare, Share, NoKeyUpdate, Update];
        let waits = |held: LockMode| modes.map(|wanted| u8::from(held.conflicts(wanted)));
        assert_eq!(modes.map(waits), [[0, 0, 0, 1], [0, 0, 1, 1], [0, 1, 1, 1], [1, 1, 1, 1]]);
    }

    #[test]
    fn what_was_locked_since_is_given_back_and_what_was_there_before_stays() {
        let mut locks = LockTable::default();
        assert!(locks.request(b"a", txn(1), Share, 1, Ticket(1)));
        assert!(locks.request(b"a", txn(1), Update, 2, Ticket(2)));
        assert!(locks.request(b"b", txn(1), Update, 3, Ticket(3)));
        assert!(locks.request(b"c", txn(1), Update, 4, Ticket(4)));
        let grant = locks.grant_of(txn(1).attempt);
        for (ticket, key) in [(5, b"a"), (6, b"b"), (7, b"c")] {
            assert!(!locks.request(key, txn(2), Share, 1, Ticket(ticket)));
        }
        let woken = [Wake::Granted(Ticket(5)), Wake::Granted(Ticket(6))];
        assert_eq!(locks.release_since(txn(1).attempt, 1, 3), woken, "the last was locked again");
        assert!(locks.would_wait(b"a", txn(3), Update) && !locks.would_wait(b"a", txn(3), Share));
        assert_eq!(locks.grant_of(txn(1).attempt), grant, "nothing was lost");
    }

    #[test]
    fn locks_travel_under_their_name_and_a_cut_leaves_each_side_its_own() {
        let mut left = LockTable::of(RangeId(4), 7);
        for key in [b"a", b"m"] {
            assert!(left.request(key, txn(1), Update, 1, Ticket(1)));
        }
        assert!(left.request(b"b", txn(2), Share, 1, Ticket(2)));
        assert!(!left.request(b"a", txn(3), Update, 1, Ticket(3)));
        let mut right = LockTable::of(RangeId(9), 6);
        right.unpack(left.pack(b"m"));
        left.cut(b"m");
        let holdings = [1, 2].map(|age| {
            let owner = txn(age).attempt;
            Holding { owner, grant: left.grant_of(owner).unwrap() }
        });
        for table in [&left, &right] {
            assert!(holdings.iter().all(|holding| table.has(holding)));
        }
        assert!(left.would_wait(b"a", txn(9), Share) && !left.would_wait(b"m", txn(9), Share));
        assert!(right.would_wait(b"m", txn(9), Share) && !right.would_wait(b"a", txn(9), Share));
        assert!(left.waits().next().is_none(), "whoever waited comes again");
        right.release(txn(1).attempt);
        assert!(right.request(b"m", txn(1), Update, 1, Ticket(4)));
        assert!(!right.has(&holdings[0]), "a late request gets another name");
    }
}
