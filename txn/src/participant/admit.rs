//! Admission: whether a request may proceed now, decided under one hold of the mutex.

use super::commits::registers::superseded_latch;
use super::state::{FLOOR_RAISE_WAIT_KEY, ParticipantState, WHOLE_RANGE_WAIT_KEY};
use crate::api::{BaseVersion, LockClass, LockExtent, LockMode, LockOptions, PrepareRequest, Read, TxnMeta, Write};
use crate::lock::{self, IntentHolder, Latch, LockOrWrite, LockSpec, OwnAttempts, Reservation, SpanChangeStatus};
use crate::mvcc::UnresolvedAttempts;
use crate::{Attempt, ImpliedLock, ReadSpan, TxnId};
use either::Either::{self, Left, Right};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_storage::sorted::{BlockBuilder, KeyBounds};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum keys of one decided attempt that the reservation of a span waits for at a time.
const MAX_AWAITED_KEYS: usize = 1024;

/// The reason why a request may not proceed.
#[derive(Debug)]
pub(super) enum Blocker {
    /// Wait until the latch on this key, or on the whole range, changes.
    Busy(Vec<u8>),
    /// Wait until the intent on this key is decided or resolved.
    Intent(Vec<u8>),
    /// Wait until the decided intents on these keys, which the request writes, are resolved.
    Unresolved(Vec<Vec<u8>>),
    /// The commit ID must exceed this read timestamp, or this floor.
    NeedHigherId(TxnId),
    /// The request needs versions below this ID, which are garbage collected.
    TooOld(TxnId),
    /// The attempt is so old that records of its age are garbage collected.
    Forgotten,
    /// This key is held by an attempt that must not be waited for, whose commit ID will be at least this.
    Held(Vec<u8>, TxnId),
    /// Another transaction has locked this key, which the request writes or implies a lock on. The request does not wait,
    /// since its intents in other ranges could be blocking that transaction.
    Locked(Vec<u8>),
}

impl Blocker {
    /// Whether the blocker may be a queued entry that resolves intents under the latch of their record.
    pub fn may_await_resolution(&self) -> bool {
        match self {
            Blocker::Busy(key) => key.first().is_none_or(|first| *first == 0),
            other => matches!(other, Blocker::Unresolved(_)),
        }
    }
}

/// The holders of intents that a request may wait for. Attempts that hold intents anywhere wait in one direction only,
/// so that they never deadlock: FAST waits for smaller commit IDs, three-phase commit for older attempts and for all
/// that have a commit ID. A FAST attempt never waits for one without a commit ID, so no cycle includes both kinds.
///
/// The exception is a pushed FAST attempt. Its votes stay while its successor waits, perhaps for an attempt that waits
/// for those votes. The time-out of the successor's votes breaks such a cycle; while the successor refreshes reads,
/// recovery of the old votes does.
#[derive(Clone, Copy, Debug)]
enum WaitPolicy<'a> {
    /// It has no intents itself, so it waits for any holder except a detached one, which could block an uncancellable
    /// COMMIT for days.
    Unprepared,
    /// It is, or wants to be, prepared by three-phase commit.
    Older(&'a TxnMeta),
    /// It is being prepared on path FAST at this commit ID.
    Below(TxnId),
}

/// The state on top of which a write is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EvaluationBase {
    /// The engine alone, so that no guard can fail.
    Applied,
    /// The engine, plus intents that are committed early. Only a refusal based on these is permanent.
    Committed,
    /// Proposed writes, then committed ones.
    Proposed,
}

/// The key or the span of a read. A plain read of one key has no [`Read`], which would own it.
pub(super) trait ReadTarget {
    fn key_or_span(&self) -> Either<&[u8], &Span>;
}

impl ReadTarget for Read {
    fn key_or_span(&self) -> Either<&[u8], &Span> {
        match self {
            Read::Get { key } => Left(key),
            Read::Scan { span, .. } => Right(span),
        }
    }
}

impl ReadTarget for &[u8] {
    fn key_or_span(&self) -> Either<&[u8], &Span> {
        Left(self)
    }
}

impl ReadTarget for &Span {
    fn key_or_span(&self) -> Either<&[u8], &Span> {
        Right(self)
    }
}

/// A read that asks for admission.
pub(super) struct PendingRead<'a, T = Read> {
    pub attempt: Attempt,
    pub reads: &'a [T],
    /// The ID of the read.
    pub at: TxnId,
    /// Writes that may become visible at or below this ID must have finished.
    pub settled: TxnId,
    /// Keys that are left out.
    pub skipped: &'a BTreeSet<Vec<u8>>,
}

impl ParticipantState {
    /// Enters reads into the timestamp cache, unless a conflicting write is in flight. Returns the intents that the reads
    /// must treat as versions.
    pub fn admit_read(
        &mut self,
        reading: &PendingRead<'_, impl ReadTarget>,
    ) -> Result<Option<Arc<UnresolvedAttempts>>, Blocker> {
        self.check_read_admissible(reading)?;
        Ok(self.record_read(reading))
    }

    /// The first half of [`ParticipantState::admit_read`]: checks that the reads need not wait, and that their versions exist.
    pub fn check_read_admissible(&self, reading: &PendingRead<'_, impl ReadTarget>) -> Result<(), Blocker> {
        self.check_not_frozen()?;
        self.check_history_available(reading.at)?;
        reading.reads.iter().try_for_each(|read| match read.key_or_span() {
            Left(key) => self.check_key_readable(reading, key),
            Right(span) => self.check_span_readable(reading, span),
        })
    }

    /// The second half of [`ParticipantState::admit_read`], under the same hold of the mutex.
    pub fn record_read(&mut self, reading: &PendingRead<'_, impl ReadTarget>) -> Option<Arc<UnresolvedAttempts>> {
        self.record_seen_id(reading.at);
        for read in reading.reads.iter().filter(|_| !planted("read-unrecorded")) {
            match read.key_or_span() {
                Left(key) => self.cache.record_key(key, reading.at, reading.attempt),
                Right(span) => self.cache.record_span(span, reading.at, reading.attempt),
            }
        }
        let keys = reading.reads.iter().map(|read| read.key_or_span().either(lock::point, lock::bounds));
        self.intents.unresolved_for_read(keys).filter(|_| !planted("committed-unseen"))
    }

    fn check_key_readable(&self, reading: &PendingRead<'_, impl ReadTarget>, key: &[u8]) -> Result<(), Blocker> {
        if !planted("latches-unseen") && self.latches.blocks_key(key, reading.settled) {
            return Err(Blocker::Busy(key.to_vec()));
        }
        let blocked = self.intents.blocks_key(key, reading.settled, reading.attempt);
        if blocked && !reading.skipped.contains(key) {
            return Err(Blocker::Intent(key.to_vec()));
        }
        Ok(())
    }

    fn check_span_readable(&self, reading: &PendingRead<'_, impl ReadTarget>, span: &Span) -> Result<(), Blocker> {
        if let Some(key) = self.latches.blocks_span(span, reading.settled, [reading.attempt; 2]) {
            return Err(Blocker::Busy(key.to_vec()));
        }
        let mut blocking = self.intents.blocks_span(span, reading.settled, [reading.attempt; 2]);
        // The rows in a reserved span are not known, so they cannot be skipped.
        let is_span = |key: &[u8], holder: &IntentHolder| holder.keys.is_in_span(key) && !planted("span-skipped");
        match blocking.find(|(key, holder)| !reading.skipped.contains(*key) || is_span(key, holder)) {
            Some((key, _)) if reading.skipped.contains(key) => Err(Blocker::Busy(key.to_vec())),
            Some((key, _)) => Err(Blocker::Intent(key.to_vec())),
            None => Ok(()),
        }
    }

    /// Records `spans` as read at `to` by the attempt of `meta`, unless another attempt's write at or below `to` is in flight.
    /// Returns for each span whether the recent writes show a change since it was read: at `from`, unless it has its
    /// own ID.
    pub fn admit_refresh(
        &mut self,
        meta: &TxnMeta,
        spans: &[ReadSpan],
        interval: (TxnId, TxnId),
        prepared: bool,
    ) -> Result<Vec<SpanChangeStatus>, Blocker> {
        let policy = if prepared { WaitPolicy::Older(meta) } else { WaitPolicy::Unprepared };
        self.record_spans(meta, [meta.attempt; 2], spans, interval, policy)
    }

    fn record_spans(
        &mut self,
        meta: &TxnMeta,
        own: OwnAttempts,
        spans: &[ReadSpan],
        (from, to): (TxnId, TxnId),
        policy: WaitPolicy<'_>,
    ) -> Result<Vec<SpanChangeStatus>, Blocker> {
        self.check_not_frozen()?;
        self.check_history_available(ReadSpan::oldest_read_id(spans, from))?;
        for ReadSpan { span, .. } in spans {
            if let Some(key) = self.latches.blocks_span(span, to, own) {
                return Err(Blocker::Busy(key.to_vec()));
            }
            if let Some((key, holder)) = self.intents.blocks_span(span, to, own).next() {
                return Err(intent_blocker(key, holder, policy));
            }
        }
        self.record_seen_id(to);
        spans.iter().try_for_each(|read| self.order_later_lock_holders(meta, read, to))?;
        let mut changes = Vec::with_capacity(spans.len());
        for ReadSpan { span, since, .. } in spans {
            self.cache.record_span(span, to, meta.attempt);
            changes.push(self.recent.change_status(span, since.unwrap_or(from), to));
        }
        Ok(changes)
    }

    /// Notes that later holders of the locks which a read has taken or implies must commit above `id`. Refuses an implied lock that is
    /// not free.
    fn order_later_lock_holders(&mut self, meta: &TxnMeta, read: &ReadSpan, id: TxnId) -> Result<(), Blocker> {
        let implied = read.columns.as_deref().and_then(ImpliedLock::of).filter(|_| !planted("implied-lock-unchecked"));
        let implied = implied.map(ImpliedLock::mode_and_extent).map(|(mode, extent)| LockSpec {
            mode,
            terms: LockOptions { class: LockClass::Implied, extent, ..LockOptions::DEFAULT_OPTIONS },
        });
        for (key, holder, lock) in self.locks.within(&read.span) {
            if holder == meta.start {
                self.former.record_holder(&Span::point(key), lock, id, meta.attempt);
            } else if implied.is_some_and(|implied| implied.conflicts(lock)) {
                return Err(Blocker::Locked(key.to_vec()));
            }
        }
        if let Some(lock) = implied {
            self.former.record_holder(&read.span, lock, id, meta.attempt);
            self.unclaimed.record_span_use(&read.span, LockOrWrite::new(meta.start, lock.mode, lock.terms.extent));
        }
        Ok(())
    }

    /// Latches the record and keys of a path-ONE commit; readers below its commit ID may pass. Records its reads at
    /// that ID, and returns whether the recent writes show a change of them since its S.
    pub fn admit_commit(
        &mut self,
        prepare: &PrepareRequest,
        record: &[u8],
        over: EvaluationBase,
    ) -> Result<Vec<SpanChangeStatus>, Blocker> {
        let changes = self.admit_at(prepare, record, WaitPolicy::Unprepared, over)?;
        self.latch_commit(prepare, record, prepare.commit_id);
        Ok(changes)
    }

    /// Like `admit_commit`, for a vote on path FAST.
    pub fn admit_fast(&mut self, prepare: &PrepareRequest, record: &[u8]) -> Result<Vec<SpanChangeStatus>, Blocker> {
        let changes =
            self.admit_at(prepare, record, WaitPolicy::Below(prepare.commit_id), EvaluationBase::Committed)?;
        self.latch(prepare, record, prepare.commit_id);
        Ok(changes)
    }

    fn admit_at(
        &mut self,
        prepare: &PrepareRequest,
        record: &[u8],
        policy: WaitPolicy<'_>,
        over: EvaluationBase,
    ) -> Result<Vec<SpanChangeStatus>, Blocker> {
        let (meta, at) = (&prepare.meta, prepare.commit_id);
        self.check_keys_free(prepare, record, policy, over)?;
        self.check_commit_id_above_reads(prepare)?;
        self.record_spans(meta, prepare.own_attempts(), &prepare.reads, (meta.read_id, at), policy)
    }

    /// Checks that no read timestamp or proposed version on the keys of `prepare` rules out its commit ID.
    fn check_commit_id_above_reads(&self, prepare: &PrepareRequest) -> Result<(), Blocker> {
        let (at, attempt) = (prepare.commit_id, prepare.meta.attempt);
        let recorded = prepare.writes.iter().map(|write| self.cache.last_read(&write.key, at));
        let above = recorded.filter(|read| !read.allows_write(at, attempt)).map(|read| read.id).max();
        let proposed = prepare.writes.iter().filter_map(|write| self.latches.newest_proposed(&write.key));
        let above = above.max(proposed.map(|version| version.id).filter(|id| *id >= at).max());
        let floor = self.floor.max(self.raising.history).max(self.whole.closed);
        match above.max((at <= floor).then_some(floor)) {
            Some(above) => Err(Blocker::NeedHigherId(above)),
            None => Ok(()),
        }
    }

    /// Latches a path-ONE commit whose ID is too low, before a new ID is drawn. Readers at IDs handed out so far pass,
    /// and the new ID will be above them; later readers wait. Returns the greatest ID that may pass.
    pub fn admit_claim(&mut self, prepare: &PrepareRequest, record: &[u8]) -> Result<TxnId, Blocker> {
        self.check_keys_free(prepare, record, WaitPolicy::Unprepared, EvaluationBase::Proposed)?;
        // The new ID is unconfirmed, and this range has not seen the S of a transaction that read nothing here.
        if !planted("drawn-below-read-id") {
            self.record_seen_id(prepare.meta.read_id);
        }
        let above = self.max_seen.max(self.floor).max(self.raising.history);
        self.latch_commit(prepare, record, TxnId(above.0 + 1));
        Ok(above)
    }

    /// Once the new ID is drawn, records the reads at it as [`ParticipantState::admit_commit`] does. The commit holds latches, so
    /// it must not wait: anything that would block it refuses it.
    pub fn admit_claimed(&mut self, prepare: &PrepareRequest) -> Result<Vec<SpanChangeStatus>, Blocker> {
        self.check_commit_id_above_reads(prepare)?;
        let (meta, at) = (&prepare.meta, prepare.commit_id);
        let (reads, interval) = (&prepare.reads, (meta.read_id, at));
        let recorded = self.record_spans(meta, prepare.own_attempts(), reads, interval, WaitPolicy::Unprepared);
        recorded.map_err(|block| match block {
            Blocker::Busy(_) | Blocker::Intent(_) | Blocker::Unresolved(_) => Blocker::NeedHigherId(at),
            other => other,
        })
    }

    /// After a FAST vote was refused for its ID, claims its keys for the next attempt, unless another attempt uses
    /// them. Readers at IDs handed out so far pass, and the next attempt's ID will be above them. Later readers wait,
    /// or their read timestamps would refuse the next attempt too. Returns the keys.
    pub fn claim_keys_for_retry(&mut self, prepare: &PrepareRequest, record: &[u8]) -> Option<Vec<Vec<u8>>> {
        self.check_keys_free(prepare, record, WaitPolicy::Below(prepare.commit_id), EvaluationBase::Committed).ok()?;
        let above = self.max_seen.max(self.floor).max(self.raising.history);
        let latch = Latch { attempt: prepare.meta.attempt, at: TxnId(above.0 + 1), claim: true };
        let keys: Vec<Vec<u8>> = prepare.writes.iter().map(|write| write.key.clone()).collect();
        for key in &keys {
            self.latches.take(key.clone(), latch);
        }
        Some(keys)
    }

    /// Releases the keys of a claim that no attempt has taken over.
    pub fn release_claim(&mut self, attempt: Attempt, keys: &[Vec<u8>]) {
        for key in keys {
            if self.latches.release_claim(key, attempt) {
                self.wake(key);
            }
        }
        self.wake_latch_waiters();
    }

    /// Latches a prepare. Returns the lower bound of its commit ID: greater than every ID that a request here has
    /// carried, since the ID is drawn after the vote. An arbiter writes nothing and sets no bound, so the ID may be
    /// drawn before its prepare.
    pub fn admit_prepare(&mut self, prepare: &PrepareRequest, record: &[u8]) -> Result<TxnId, Blocker> {
        self.check_keys_free(prepare, record, WaitPolicy::Older(&prepare.meta), EvaluationBase::Committed)?;
        self.record_seen_id(prepare.meta.read_id);
        let min_commit_id = TxnId(self.max_seen.max(self.floor).0 + 1);
        self.latch(prepare, record, min_commit_id);
        Ok(if prepare.writes.is_empty() { TxnId(0) } else { min_commit_id })
    }

    /// Checks that no other attempt writes the keys of `prepare`, except by a proposed write that this one may be
    /// evaluated on top of.
    fn check_keys_free(
        &self,
        prepare: &PrepareRequest,
        record: &[u8],
        policy: WaitPolicy<'_>,
        over: EvaluationBase,
    ) -> Result<(), Blocker> {
        self.check_not_frozen()?;
        for record in [Some(record.to_vec()), superseded_latch(prepare)].into_iter().flatten() {
            if self.latches.is_held(&record) {
                return Err(Blocker::Busy(record));
            }
        }
        self.check_attempt_floor(prepare.meta.attempt)?;
        let mut unresolved = Vec::new();
        for write in &prepare.writes {
            if let BaseVersion::NotAfter(read_id) | BaseVersion::Unshared(read_id) = write.base {
                self.check_history_available(read_id)?;
            }
            let busy = match self.latches.newest_proposed(&write.key).filter(|_| over == EvaluationBase::Proposed) {
                Some(version) => self.latches.is_latched(&write.key) || !write.base.accepts(version.id),
                None => self.latches.is_latched_except_by_claim(&write.key, prepare.supersedes),
            };
            if busy {
                return Err(Blocker::Busy(write.key.clone()));
            }
            self.check_key_not_held((&write.key, write.value.is_none()), prepare, policy, over, &mut unresolved)?;
            if matches!(write.base, BaseVersion::Unshared(_))
                && self.locks.has_foreign_in_span(&Span::point(&write.key), prepare.meta.start)
                && !self.intents.is_held_by_own(&write.key, prepare.own_attempts())
            {
                return Err(Blocker::Locked(write.key.clone()));
            }
        }
        if unresolved.is_empty() { Ok(()) } else { Err(Blocker::Unresolved(unresolved)) }
    }

    /// Checks that no other transaction has a lock or an undecided intent on `key`. If its intent is decided, adds the
    /// key to `unresolved`.
    fn check_key_not_held(
        &self,
        (key, is_deletion): (&[u8], bool),
        prepare: &PrepareRequest,
        policy: WaitPolicy<'_>,
        over: EvaluationBase,
        unresolved: &mut Vec<Vec<u8>>,
    ) -> Result<(), Blocker> {
        match self
            .intents
            .foreign_holder(key, prepare.own_attempts())
            .filter(|holder| over == EvaluationBase::Applied || !holder.is_early)
        {
            Some(holder) if holder.state.is_decided() => unresolved.push(key.to_vec()),
            Some(holder) => return Err(intent_blocker(key, holder, policy)),
            // An earlier vote outlives its lock in a change of leader, so another transaction may have been granted that since.
            None if self.locks.blocks_writer(key, prepare.meta.start, is_deletion)
                && !self.intents.is_held_by_own(key, prepare.own_attempts()) =>
            {
                return Err(Blocker::Locked(key.to_vec()));
            }
            None => {}
        }
        Ok(())
    }

    /// The committed intents that stand for the versions which `writes` replace.
    pub fn committed_intents_for(&self, writes: &[Write]) -> Option<Arc<UnresolvedAttempts>> {
        self.intents.unresolved_for_read(writes.iter().map(|write| lock::point(&write.key)))
    }

    /// Latches a block of keys that is to be reserved; otherwise as [`ParticipantState::admit_prepare`].
    pub fn admit_reservation(
        &mut self,
        prepare: &PrepareRequest,
        keys: &Reservation,
        record: &[u8],
    ) -> Result<TxnId, Blocker> {
        let meta = &prepare.meta;
        self.check_keys_free(prepare, record, WaitPolicy::Older(meta), EvaluationBase::Applied)?;
        // None of its rows has a base older than the attempt's birth.
        self.check_history_available(meta.attempt.birth)?;
        self.check_reservation_free(prepare, keys)?;
        self.record_seen_id(meta.read_id);
        let at = TxnId(self.max_seen.max(self.floor).0 + 1);
        self.latch(prepare, record, at);
        if self.unclaimed.is_open() {
            self.unclaimed
                .record_span_use(&keys.span(), LockOrWrite::new(meta.start, LockMode::NoKeyUpdate, LockExtent::WHOLE));
        }
        self.latches.latch_block(record.to_vec(), keys.clone(), Latch { attempt: meta.attempt, at, claim: false });
        Ok(at)
    }

    /// Checks that no other transaction writes or has locked a key of `reservation`.
    fn check_reservation_free(&self, prepare: &PrepareRequest, reservation: &Reservation) -> Result<(), Blocker> {
        let (meta, span) = (&prepare.meta, reservation.span());
        let is_span = reservation.is_span() && !planted("span-admitted-by-first-key");
        let mut latched = self.latches.blocks_span(&span, TxnId(u64::MAX), [meta.attempt; 2]);
        if latched.is_some() && !is_span {
            latched = reservation.keys().find(|key| self.latches.is_held(key));
        }
        if let Some(key) = latched {
            return Err(Blocker::Busy(key.to_vec()));
        }
        let mut unresolved = Vec::new();
        let check = |key: &[u8]| {
            self.check_key_not_held(
                (key, false),
                prepare,
                WaitPolicy::Older(meta),
                EvaluationBase::Applied,
                &mut unresolved,
            )
        };
        if is_span {
            let others = self.intents.holders().filter(|holder| holder.record.attempt != meta.attempt);
            let held = others.flat_map(|holder| holder.keys.within(&span).take(MAX_AWAITED_KEYS));
            held.chain(self.locks.within(&span).map(|(key, ..)| key)).try_for_each(check)?;
        } else if self.intents.has_foreign_in_span(&span, prepare.own_attempts())
            || self.locks.has_foreign_in_span(&span, meta.start)
        {
            reservation.keys().try_for_each(check)?;
        }
        if unresolved.is_empty() { Ok(()) } else { Err(Blocker::Unresolved(unresolved)) }
    }

    /// Like [`ParticipantState::latch`], for path ONE, which may latch many keys as one block. It has no claims to take over.
    fn latch_commit(&mut self, prepare: &PrepareRequest, record: &[u8], at: TxnId) {
        let block =
            if self.latches.prefers_block(prepare.writes.len()) { reservation_of(&prepare.writes) } else { None };
        let Some(keys) = block else { return self.latch(prepare, record, at) };
        let latch = self.latch_record(prepare, record, at);
        self.latches.latch_block(record.to_vec(), keys, latch);
    }

    fn latch(&mut self, prepare: &PrepareRequest, record: &[u8], at: TxnId) {
        let latch = self.latch_record(prepare, record, at);
        for write in &prepare.writes {
            self.latches.take(write.key.clone(), latch);
        }
    }

    /// Latches the records of `prepare`, and notes its writes. Returns the latch for their keys.
    fn latch_record(&mut self, prepare: &PrepareRequest, record: &[u8], at: TxnId) -> Latch {
        self.write_rate.record_write();
        let deletions = prepare.writes.iter().filter(|write| write.value.is_none());
        self.locks.note_deletions(deletions.map(|write| write.key.as_slice()), prepare.meta.start);
        let latch = Latch { attempt: prepare.meta.attempt, at, claim: false };
        for record in [Some(record.to_vec()), superseded_latch(prepare)].into_iter().flatten() {
            self.latches.take(record, latch);
        }
        if self.unclaimed.is_open() {
            for Write { key, value, base } in &prepare.writes {
                let is_exclusive = value.is_none() || matches!(base, BaseVersion::Unshared(_));
                let mode = if is_exclusive { LockMode::Update } else { LockMode::NoKeyUpdate };
                self.unclaimed.record_key_use(key, LockOrWrite::new(prepare.meta.start, mode, LockExtent::WHOLE));
            }
        }
        latch
    }

    /// Latches the record of a decided attempt whose intents are to be resolved. A split does not wait for that.
    pub fn admit_resolution(&mut self, attempt: Attempt, record: &[u8]) -> Result<(), Blocker> {
        self.check_not_frozen()?;
        self.admit_record(attempt, record)
    }

    /// Latches a record without any keys.
    pub fn admit_record(&mut self, attempt: Attempt, record: &[u8]) -> Result<(), Blocker> {
        if self.latches.is_held(record) {
            return Err(Blocker::Busy(record.to_vec()));
        }
        // Reads of records bypass the latch table, so the latch's ID is never used.
        self.latches.take(record.to_vec(), Latch { attempt, at: TxnId(0), claim: false });
        Ok(())
    }

    /// Checks that all versions that a read at `at` sees exist, and will stay until the read ends.
    pub fn check_history_available(&self, at: TxnId) -> Result<(), Blocker> {
        if planted("history-unfenced") {
            return Ok(());
        }
        if at < self.floors.history {
            return Err(Blocker::TooOld(self.floors.history));
        }
        if at < self.raising.history { Err(Blocker::Busy(FLOOR_RAISE_WAIT_KEY.to_vec())) } else { Ok(()) }
    }

    /// Checks that the attempt is recent enough for its record to be created, if it has none.
    pub fn check_attempt_floor(&self, attempt: Attempt) -> Result<(), Blocker> {
        if planted("attempts-unfenced") {
            return Ok(());
        }
        if attempt.birth < self.floors.attempts {
            return Err(Blocker::Forgotten);
        }
        if attempt.birth < self.raising.attempts { Err(Blocker::Busy(FLOOR_RAISE_WAIT_KEY.to_vec())) } else { Ok(()) }
    }

    /// Checks that no split, merge or hand-over is in progress.
    pub fn check_not_frozen(&self) -> Result<(), Blocker> {
        if self.frozen { Err(Blocker::Busy(WHOLE_RANGE_WAIT_KEY.to_vec())) } else { Ok(()) }
    }
}

/// The keys of `writes`, which ascend; `None` if there are none.
fn reservation_of(writes: &[Write]) -> Option<Reservation> {
    let mut keys = BlockBuilder::with_capacity(writes.len(), writes.iter().map(|write| write.key.len()).sum());
    writes.iter().for_each(|write| keys.push(&write.key, &[]));
    keys.finish().map(Reservation::Keys)
}

/// The way in which an intent blocks a request: by a wait or by a refusal.
fn intent_blocker(key: &[u8], holder: &IntentHolder, policy: WaitPolicy<'_>) -> Blocker {
    let may_wait = match policy {
        WaitPolicy::Unprepared => holder.commit_id.is_some() || !holder.detached,
        // The transaction's own earlier attempt is being aborted.
        WaitPolicy::Older(meta) if holder.start == meta.start => true,
        // A detached holder may stay for days, and a prepared attempt must not wait that long.
        WaitPolicy::Older(meta) => holder.commit_id.is_some() || (holder.start <= meta.start && !holder.detached),
        WaitPolicy::Below(at) => holder.commit_id.is_some_and(|id| id < at),
    };
    if may_wait { Blocker::Intent(key.to_vec()) } else { Blocker::Held(key.to_vec(), holder.visible_from()) }
}
