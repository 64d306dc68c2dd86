//! The state behind a participant's mutex: the tables of [`crate::lock`], and the waiting requests.

use super::locks::preallocated_ids::PreallocatedCommitIds;
use crate::api::{RecordKey, RegisterState};
use crate::lock::{
    FormerHolderCommitIds, IntentHolder, IntentTable, LatchTable, LockOwner, LockTable, PinnedLocks, ProposedVersion,
    RecentWrites, ReclaimEvidence, Reservation, TimestampCache, WaitTicket, WakeReason,
};
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::mutation::planted;
use quorate_storage::sorted::KeyBounds;
use quorate_storage::{Keyspace, Span};
use smallvec::SmallVec;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::oneshot;

/// The signal that wakes a waiting request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WakeSignal {
    /// The lock is granted, or the request should check again.
    Go,
    /// The request's attempt has ended.
    Unlocked,
    /// The request is the victim of a deadlock among these attempts.
    Deadlock(Vec<Attempt>),
}

/// Requests that wait for a range-wide latch wait on the empty key, which no user key is.
pub(super) const WHOLE_RANGE_WAIT_KEY: &[u8] = b"";
/// Requests that wait until floors are raised wait on this key, which no user key is.
pub(super) const FLOOR_RAISE_WAIT_KEY: &[u8] = b"\0";

/// The floors of garbage collection in a range. They only rise.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct GcFloors {
    /// Versions that no read at or above it sees may be gone: nothing reads below it, and nothing commits at or below.
    pub history: TxnId,
    /// Decided records of attempts born below it may be gone: none is made for them again.
    pub attempts: TxnId,
}

impl GcFloors {
    /// The higher of each.
    pub fn max(self, other: GcFloors) -> GcFloors {
        GcFloors { history: self.history.max(other.history), attempts: self.attempts.max(other.attempts) }
    }
}

/// All in-memory state. Locked for one admission or one release; nothing is awaited and no engine is read meanwhile.
#[derive(Debug)]
pub(super) struct ParticipantState {
    /// Writes at or below it are refused.
    pub floor: TxnId,
    /// The greatest ID seen in any request or version, which is therefore known to be handed out.
    pub max_seen: TxnId,
    /// The closed timestamp, for followers.
    pub whole: super::reads::follower::ClosedTimestampState,
    pub write_rate: super::reads::copies::WriteRate,
    /// The floors in the replicated state.
    pub floors: GcFloors,
    /// The floors being raised to; requests between the old and the new ones wait.
    pub raising: GcFloors,
    /// Another range waits for this range's attempt floor before it collects records. An idle range would not raise it
    /// otherwise.
    pub floor_awaited: bool,
    /// Housekeeping visits this range.
    pub is_watched: bool,
    /// The applied index at which a keyspace was last found empty.
    pub empty_at: BTreeMap<Keyspace, u64>,
    /// A split, a merge or a hand-over is in progress.
    pub frozen: bool,
    /// The range is trying to merge into its left neighbour.
    pub leaving: bool,
    /// The range has agreed to absorb its right neighbour, whose offer is awaited until then.
    pub expects_until: Option<Instant>,
    /// The term is over: requests fail instead of waiting.
    pub stopped: bool,
    pub cache: TimestampCache,
    pub recent: RecentWrites,
    pub swept: super::upkeep::memory::SweepState,
    pub latches: LatchTable,
    pub intents: IntentTable,
    pub locks: LockTable,
    pub former: FormerHolderCommitIds,
    pub unclaimed: ReclaimEvidence,
    /// Whether this leader logs its revocations. That is settled when it starts.
    pub logs_revocations: bool,
    pub pinned: PinnedLocks,
    /// Commit IDs for requests that wait for locks.
    pub ahead: PreallocatedCommitIds,
    /// When each holder of intents was last heard of.
    pub news: BTreeMap<RecordKey, Instant>,
    /// Records that the resolver is working on.
    pub terminating: BTreeSet<RecordKey>,
    /// Records of decided attempts whose intents are being resolved.
    pub resolving: BTreeSet<RecordKey>,
    pub confirm: super::reads::confirm::ConfirmationRounds,
    waiters: BTreeMap<Vec<u8>, SmallVec<[(WaitTicket, Option<Attempt>); 1]>>,
    /// Each ticket's channel, and the key that it waits on unless it waits for a lock.
    tickets: BTreeMap<WaitTicket, (oneshot::Sender<WakeSignal>, Option<Vec<u8>>)>,
    next_ticket: u64,
}

impl ParticipantState {
    pub fn new() -> ParticipantState {
        ParticipantState {
            floor: TxnId(0),
            max_seen: TxnId(0),
            whole: Default::default(),
            write_rate: Default::default(),
            floors: GcFloors::default(),
            raising: GcFloors::default(),
            floor_awaited: false,
            is_watched: false,
            empty_at: BTreeMap::new(),
            frozen: false,
            leaving: false,
            expects_until: None,
            stopped: false,
            cache: TimestampCache::default(),
            recent: RecentWrites::new(TxnId(u64::MAX)),
            swept: Default::default(),
            latches: LatchTable::default(),
            intents: IntentTable::default(),
            locks: LockTable::default(),
            former: FormerHolderCommitIds::default(),
            unclaimed: ReclaimEvidence::default(),
            logs_revocations: false,
            pinned: PinnedLocks::default(),
            ahead: PreallocatedCommitIds::default(),
            news: BTreeMap::new(),
            terminating: BTreeSet::new(),
            resolving: BTreeSet::new(),
            confirm: super::reads::confirm::ConfirmationRounds::default(),
            waiters: BTreeMap::new(),
            tickets: BTreeMap::new(),
            next_ticket: 0,
        }
    }

    /// Notes an ID that the oracle has handed out.
    pub fn record_seen_id(&mut self, id: TxnId) {
        self.max_seen = self.max_seen.max(id);
    }

    pub fn issue_ticket(&mut self) -> WaitTicket {
        self.next_ticket += 1;
        WaitTicket(self.next_ticket)
    }

    /// Registers `ticket`, and returns the channel on which its signal arrives.
    pub fn register_waiter(&mut self, ticket: WaitTicket) -> oneshot::Receiver<WakeSignal> {
        self.register_waiter_on_key(ticket, None)
    }

    fn register_waiter_on_key(&mut self, ticket: WaitTicket, key: Option<Vec<u8>>) -> oneshot::Receiver<WakeSignal> {
        let (sender, receiver) = oneshot::channel();
        if !self.stopped {
            self.tickets.insert(ticket, (sender, key));
        }
        receiver
    }

    /// Registers a wait until the state of `key` changes, on behalf of an attempt or of the range itself.
    pub fn wait_on(&mut self, key: Vec<u8>, attempt: Option<Attempt>) -> (WaitTicket, oneshot::Receiver<WakeSignal>) {
        let ticket = self.issue_ticket();
        self.waiters.entry(key.clone()).or_default().push((ticket, attempt));
        (ticket, self.register_waiter_on_key(ticket, Some(key)))
    }

    /// Attempts that wait for intents, with the keys.
    pub fn waiting_for_intents(&self) -> impl Iterator<Item = (&Vec<u8>, Attempt)> {
        let held = self.waiters.iter().filter(|(key, _)| self.intents.is_held(key));
        held.flat_map(|(key, waiting)| waiting.iter().filter_map(move |(_, attempt)| Some((key, (*attempt)?))))
    }

    /// The keys of a holder that a request waits on. A holder may have millions, so the awaited keys are iterated if they
    /// are fewer.
    pub fn awaited_keys(&self, record: &RecordKey) -> Vec<Vec<u8>> {
        let Some(holder) = self.intents.get(record).filter(|_| !self.waiters.is_empty()) else { return Vec::new() };
        if holder.keys.len() < self.waiters.len() && !holder.keys.has_spans() {
            holder.keys.iter().filter(|key| self.waiters.contains_key(*key)).map(<[u8]>::to_vec).collect()
        } else {
            self.waiters.keys().filter(|key| holder.keys.contains(key)).cloned().collect()
        }
    }

    /// Wakes the requests that wait for a holder's keys.
    pub fn wake_holder_waiters(&mut self, record: &RecordKey) {
        for key in self.awaited_keys(record) {
            self.wake(&key);
        }
    }

    /// Wakes all waiters on `key`, in the order of their IDs, so that a writer with an early ID is not overtaken by a later
    /// one.
    pub fn wake(&mut self, key: &[u8]) {
        if self.waiters.is_empty() {
            return;
        }
        let mut waiting = self.waiters.remove(key).unwrap_or_default();
        waiting.indirect_sort_by_key(|(_, attempt)| attempt.map(|attempt| attempt.birth));
        for (ticket, _) in waiting {
            self.signal(ticket, WakeSignal::Go);
        }
    }

    /// Wakes all waiting requests.
    pub fn signal_all(&mut self) {
        self.waiters.clear();
        let tickets: Vec<WaitTicket> = self.tickets.keys().copied().collect();
        for ticket in tickets {
            self.signal(ticket, WakeSignal::Go);
        }
    }

    /// Signals the requests that the lock table has woken.
    pub fn signal_woken(&mut self, wakes: Vec<WakeReason>) {
        for wake in wakes {
            match wake {
                WakeReason::Granted(ticket) => self.signal(ticket, WakeSignal::Go),
                WakeReason::Unlocked(ticket) => self.signal(ticket, WakeSignal::Unlocked),
            }
        }
    }

    /// Removes a waiting request that was cancelled.
    pub fn remove_waiter(&mut self, ticket: WaitTicket) {
        if let Some((_, Some(key))) = self.tickets.remove(&ticket)
            && let Entry::Occupied(mut waiting) = self.waiters.entry(key)
        {
            waiting.get_mut().retain(|(other, _)| *other != ticket);
            if waiting.get().is_empty() {
                waiting.remove();
            }
        }
        let wakes = self.locks.cancel(ticket);
        self.signal_woken(wakes);
    }

    /// Refuses a request that waits for a lock, unless it was granted it meanwhile. A ticket of another term may match no
    /// request or the wrong one, so the requester is checked against the head of the cycle.
    pub fn refuse(&mut self, ticket: WaitTicket, circle: Vec<Attempt>) {
        if self.locks.waiting_attempt(ticket) == circle.first().copied() {
            self.signal(ticket, WakeSignal::Deadlock(circle));
            self.remove_waiter(ticket);
        }
    }

    /// Drops the volatile locks that only this vote of a detached attempt has kept.
    fn unpin(&mut self, record: &RecordKey) {
        let is_pinning = self.intents.get(record).is_some_and(|holder| holder.locked.is_some());
        if is_pinning && let Some(locker) = self.pinned.unpin(record) {
            self.unlock(locker);
        }
    }

    /// Drops the volatile locks of a transaction that this attempt has committed.
    pub fn unlock_committed(&mut self, committer: LockOwner) {
        self.unlock(self.locks.locking_attempt_of(committer));
    }

    /// Drops the volatile locks of an attempt. A detached transaction loses only those that its intents replace, which would
    /// burden every split and hand-over for as long as it is prepared.
    pub fn unlock(&mut self, attempt: Attempt) {
        if let Some(votes) = self.pinned.release(attempt) {
            let holders = votes.iter().filter_map(|record| self.intents.get(record));
            let written = holders.flat_map(|holder| holder.keys.slices());
            let wakes = written.flat_map(|keys| self.locks.release_keys(attempt, keys)).collect();
            return self.signal_woken(wakes);
        }
        let wakes = self.locks.release(attempt);
        self.signal_woken(wakes);
    }

    /// Drops the volatile locks of an attempt on these keys, which ascend.
    pub fn unlock_keys(&mut self, attempt: Attempt, keys: &[Vec<u8>]) {
        let wakes = self.locks.release_keys(attempt, keys);
        self.signal_woken(wakes);
    }

    /// Notes that versions are proposed: others may write on top of them, and need not wait for their writer's locks on
    /// these keys. Its other locks stay, since no latch would stop their next holder while the entry can still be lost.
    pub fn on_versions_proposed(&mut self, attempt: Attempt, id: TxnId, versions: Vec<(Vec<u8>, Bytes)>) {
        self.record_seen_id(id);
        let mut keys = Vec::with_capacity(versions.len());
        for (key, stored) in versions {
            self.latches.replace_with_proposed(&key, ProposedVersion { attempt, id, stored });
            keys.push(key);
        }
        self.unlock_keys(attempt, &keys);
        if planted("unwritten-locks-freed-early") {
            self.unlock(attempt);
        }
    }

    /// Releases latches, and the versions of `proposed` that replaced them. With `wrote`, notes that the keys have a
    /// version at that ID.
    pub fn unlatch(&mut self, keys: Vec<Vec<u8>>, proposed: Option<Attempt>, wrote: Option<TxnId>) {
        for key in keys {
            self.latches.release(&key, proposed);
            self.wake(&key);
            if let Some(id) = wrote {
                self.recent.record_write(key, id);
            }
        }
        self.wake_latch_waiters();
    }

    /// Releases the latch of a record, and the block that was taken with it. With `wrote`, notes that the keys of that block have
    /// a version at that ID.
    pub fn unlatch_record(&mut self, record: &[u8], wrote: Option<TxnId>) {
        self.latches.release(record, None);
        if let Some(block) = self.latches.release_block(record) {
            self.wake_block(&block);
            if let (Reservation::Keys(keys), Some(id)) = (block, wrote.filter(|_| !planted("block-unnoted"))) {
                self.recent.record_block_write(keys, id);
            }
        }
        self.wake(record);
        self.wake_latch_waiters();
    }

    /// Notes that a holder's intents are in the engine.
    pub fn add_intent_holder(&mut self, holder: IntentHolder, now: Instant) {
        self.news.insert(holder.record.clone(), now);
        if holder.locked.is_some() {
            self.pinned.pin(self.locks.locking_attempt_of(holder.owner()), &holder.record);
        }
        self.intents.add_holder(holder);
    }

    /// Notes that a holder's intents are resolved. Its versions were noted by [`ParticipantState::on_early_commit`] or
    /// [`ParticipantState::on_holder_decided`].
    pub fn on_intents_resolved(&mut self, record: &RecordKey) {
        self.wake_holder_waiters(record);
        self.news.remove(record);
        self.unpin(record);
        self.intents.remove(record);
        self.wake_latch_waiters();
    }

    /// Notes that a holder is committed and the entry that resolves it is queued. Requests proceed as if that were
    /// applied.
    pub fn on_early_commit(&mut self, record: &RecordKey, commit_id: TxnId) {
        let holder = self.intents.commit_early(record, commit_id).filter(|_| !planted("early-commit-unnoted"));
        for key in holder.into_iter().flat_map(|holder| holder.keys.iter()) {
            self.recent.record_write(key.to_vec(), commit_id);
        }
        self.record_seen_id(commit_id);
        self.wake_holder_waiters(record);
        self.unpin(record);
        if let Some(committer) = self.intents.get(record).map(IntentHolder::owner) {
            self.unlock_committed(committer);
        }
    }

    /// Notes that a holder is decided but has more intents than one entry resolves. Readers now apply the decision
    /// themselves.
    pub fn on_holder_decided(&mut self, record: &RecordKey, state: RegisterState, wrote: Option<TxnId>) {
        self.intents.decide(record, state, wrote);
        self.unpin(record);
        if let Some(id) = wrote {
            if !planted("committed-unnoted") {
                let keys = self.intents.get(record).and_then(|holder| holder.keys.first().zip(holder.keys.last()));
                let span = keys.map_or_else(Span::all, |(first, last)| Span::new(first, Span::point(last).end));
                self.recent.record_span_write(span, id);
            }
            // Deletions of absent keys among them have left no version: see `Participant::note_absent_key_deletion`.
            for block in self.intents.get(record).iter().flat_map(|holder| holder.keys.blocks().iter()) {
                self.cache.record_span(&block.span(), id, record.attempt);
            }
            self.record_seen_id(id);
        }
        self.wake_holder_waiters(record);
    }

    /// Notes that a holder is about to write rows in place under `id`; `false` if it is not prepared for that.
    pub fn begin_in_place_writes(&mut self, record: &RecordKey, id: TxnId, now: Instant) -> bool {
        self.record_seen_id(id);
        self.news.entry(record.clone()).and_modify(|news| *news = now);
        self.intents.begin_in_place_writes(record, id)
    }

    /// Notes that some blocks of a decided holder are released.
    pub fn on_blocks_released(&mut self, record: &RecordKey, blocks: &[Reservation]) {
        self.intents.release(record, blocks);
        blocks.iter().for_each(|block| self.wake_block(block));
    }

    fn wake_block(&mut self, block: &Reservation) {
        let waited_for: Vec<Vec<u8>> = self.waiters.keys().filter(|key| block.contains(key)).cloned().collect();
        waited_for.iter().for_each(|key| self.wake(key));
    }

    /// Notes that some intents of a decided holder are resolved.
    pub fn on_some_intents_resolved(&mut self, record: &RecordKey, keys: &[Vec<u8>]) {
        self.intents.free_resolved_keys(record, keys);
        for key in keys {
            self.wake(key);
        }
    }

    /// Ends the term: waiting requests see a closed channel.
    pub fn stop(&mut self) {
        self.stopped = true;
        self.tickets.clear();
        self.waiters.clear();
        self.confirm.abandon();
    }

    /// Wakes the requests that wait for latches on all keys.
    pub fn wake_latch_waiters(&mut self) {
        if self.frozen || self.raising != self.floors {
            self.wake(WHOLE_RANGE_WAIT_KEY);
        }
    }

    fn signal(&mut self, ticket: WaitTicket, signal: WakeSignal) {
        let Some((sender, _)) = self.tickets.remove(&ticket) else {
            return;
        };
        if sender.send(signal).is_err() {
            // The request is cancelled and about to leave its queue: see `wait::Waiting`.
            tracing::trace!(?ticket, "a request went away while it was woken");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_went_away_waits_on_nothing() {
        let mut state = ParticipantState::new();
        let attempt = |counter| Attempt { gateway: 1, incarnation: 1, counter, birth: TxnId(1) };
        let [one, two] = [1, 2].map(|counter| state.wait_on(b"k".to_vec(), Some(attempt(counter))));
        state.remove_waiter(one.0);
        assert_eq!(state.waiters[b"k".as_slice()].iter().map(|(_, who)| *who).collect::<Vec<_>>(), [Some(attempt(2))]);
        state.remove_waiter(two.0);
        assert!(state.waiters.is_empty());
    }
}
