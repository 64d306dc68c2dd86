//! Resolves the intents of a decided attempt: they become versions, or are removed.
//!
//! ```text
//!   few keys    one entry: the decision, and the versions; a commit counts *early*, from the moment that it is queued
//!   many        one entry: the decision ─► readers apply it themselves, and the sender is answered
//!                   └► a task, beside other work: versions, entry by entry; first those of keys that a writer waits for
//!   reserved    the same, but the task only releases the keys, after an abort it undoes their rows first (`reserve.rs`)
//! ```
//! So no request waits for the whole resolution, however large the transaction was. This is correct because:
//!
//! - A reader is admitted once every intent here that could commit at or below its ID is decided, and it applies those
//!   decisions itself: [`crate::mvcc::UnresolvedAttempts`]. It gets the same result whether it runs before or after the
//!   entries.
//! - The recent writes track changes per key only for few keys. For many, they forget everything up to the commit ID at
//!   the moment when readers begin to pass. Validation then reads the versions, and the intents that stand for
//!   versions.
//! - A writer waits until its key is resolved, so it finds the engine as if everything had been resolved at once.
//! - Every entry is evaluated and applied under the latch of the record. A later attempt of the same transaction takes
//!   that latch too before it replaces these intents with its own.
//! - The log always holds a state that any new leader can continue from: a decided record, and its remaining intents.
//!
//! **An early commit** needs no fsync of its own. DoCommit is sent only when the outcome is durable in the registers, so the
//! leader acts on it at once: locks are released, readers take the intents for versions, and writers are evaluated on top of them.
//! The entry waits in the batcher for the next one of this node.
//!
//! ```text
//!   A   vote │fsync│ DoCommit ─► queued ─────────────────────┐
//!   B                    └─► lock granted ─► read ─► vote ───┴─► A's versions, B's intents │fsync│
//! ```
//! If the entry is lost, the guards of such writers fail, because the intent is still there. This leader then proposes it again;
//! a new one learns the same outcome from the coordinator or by recovery.
//!
//! Invariant: an intent of a decided attempt is removed by the entry that writes its version, and by no other.

use super::registers::latch_key;
use crate::api::{RecordKey, RegisterState, Reply, Write};
use crate::commit::{MAX_ACCEPTORS, RegisterMessage};
use crate::lock::LockOwner;
use crate::mvcc::{self, EntryBatch, MvccReader, UnresolvedAttempts};
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, ImmutableRecordPart, Intent, RecordHeader};
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_storage::engine::SortedLookup;
use quorate_storage::mutation::planted;
use quorate_storage::{Error, Keyspace, Span, invariant};
use std::sync::Arc;

/// Bytes of versions and keys after which an entry ends; the rest follows in further entries.
const MAX_RESOLVE_ENTRY_BYTES: usize = 512 << 10;
const MAX_RESOLVE_ENTRY_KEYS: usize = 2048;
/// Keys per background entry. Bounded, because other entries and writers of the next keys wait until it is applied.
const MAX_BACKGROUND_ENTRY_KEYS: usize = 1024;
/// Bytes of replaced versions after which an entry ends too: they are not in the entry, but the applier moves them.
const MAX_REPLACED_BYTES_PER_ENTRY: usize = 8 << 20;
/// The fewest keys that are found by a cursor. Single lookups fill the row cache, which serves the applier and the next reader.
const MIN_KEYS_FOR_CURSOR: usize = 256;

impl Participant {
    /// Writes a register's decision, and resolves its intents: in the same entry if they fit, else in later ones.
    pub(in crate::participant) async fn finish(
        self: &Arc<Self>,
        generation: u64,
        record: &RecordKey,
        before: Option<&RecordHeader>,
        header: &RecordHeader,
    ) -> Result<EntryApplyOutcome, EarlyReply> {
        let (keys, all) = self.state.lock().intents.next(record, MAX_RESOLVE_ENTRY_KEYS);
        let mut batch = decision_entry(record, before, header);
        let whole = all && self.resolve_some(&mut batch, record, header, &keys)? == keys.len();
        let decided = header.core.state;
        // The outcome of a wide attempt travels in waves, each of which waits for the one before.
        let mut is_wide = false;
        match before {
            _ if !whole => batch = decision_entry(record, before, header),
            // The plan of a FAST vote already holds nothing but the participants' names.
            Some(before) if before.core.is_fast() && decided == RegisterState::Committed => {}
            Some(_) => {
                let plan = self.read_record_plan(record).map_err(|error| self.on_engine_error(error))?;
                is_wide = plan.acceptors.len() == MAX_ACCEPTORS;
                write_trimmed_plan(&mut batch, record, header, plan);
            }
            None => {}
        }
        self.drop_prepared_locks(&mut batch, record);
        let wrote = (decided == RegisterState::Committed).then_some(header.core.commit_id);
        let commits = wrote.filter(|_| whole).map(|commit_id| (record.clone(), commit_id));
        let can_wait = commits.is_some() && !is_wide;
        let entry = PendingEntry { commits, can_wait, ..PendingEntry::new(generation, batch) };
        let (of, start) = (record.clone(), header.start);
        let applied = self.propose(entry, move |state| {
            if whole {
                state.on_intents_resolved(&of);
            } else {
                state.on_holder_decided(&of, decided, wrote);
            }
            // After an abort the gateway may continue with another attempt and keep its locks.
            if wrote.is_some() {
                state.unlock_committed(LockOwner { attempt: of.attempt, start });
            }
        });
        let applied = applied.await?;
        if !whole {
            self.spawn_resolution(record);
        }
        Ok(applied)
    }

    /// Starts resolving the remaining intents of a decided attempt, unless that is already running.
    pub(in crate::participant) fn spawn_resolution(self: &Arc<Self>, record: &RecordKey) {
        let mut state = self.state.lock();
        let is_queued = state.intents.get(record).is_some_and(|holder| holder.is_early)
            && state.latches.is_held(&latch_key(record));
        if is_queued || !state.resolving.insert(record.clone()) {
            return;
        }
        drop(state);
        let (participant, record) = (self.clone(), record.clone());
        self.runtime.spawn(async move {
            if let Err(halt) = participant.resolve_rest(&record).await {
                let (range, attempt) = (participant.range, record.attempt);
                tracing::debug!(%range, %attempt, ?halt, "resolving will be tried again");
            }
            participant.state.lock().resolving.remove(&record);
        });
    }

    /// Resolves the remaining intents, entry by entry. After each entry it pauses for as long as that took, to leave
    /// time for other work, unless a request waits for this attempt.
    async fn resolve_rest(self: &Arc<Self>, record: &RecordKey) -> Result<(), EarlyReply> {
        loop {
            let began = self.runtime.now();
            if self.resolve_next(record).await? {
                return Ok(());
            }
            let took = self.runtime.now().saturating_duration_since(began);
            let wanted = self.wanted.notified();
            if !self.is_waited_for(record) {
                self.runtime.timeout(took, wanted).await;
            }
        }
    }

    /// Resolves as many intents as fit into an entry. Returns whether none is left.
    async fn resolve_next(self: &Arc<Self>, record: &RecordKey) -> Result<bool, EarlyReply> {
        let Some(view) = self.store.view(self.range) else { return Ok(true) };
        let generation = view.descriptor.generation;
        self.current_view(generation)?;
        let latch = latch_key(record);
        self.admit(&view, record.attempt, |state| state.admit_resolution(record.attempt, &latch)).await?;
        let latched = LatchGuard::new(self, latch, Vec::new());
        let header = self.header(record).map_err(|error| self.on_engine_error(error))?;
        let Some(header) = header.filter(|header| header.core.state.is_decided()) else {
            // The entry of an early commit was lost.
            drop(latched);
            let early = self
                .state
                .lock()
                .intents
                .get(record)
                .filter(|holder| holder.is_early)
                .and_then(|holder| holder.commit_id);
            let Some(commit_id) = early else { return Ok(true) };
            return self.transition(&view, record, RegisterMessage::DoCommit { commit_id }).await.map(|_| false);
        };
        if self.state.lock().intents.get(record).is_some_and(|holder| !holder.keys.blocks().is_empty()) {
            return self.release_next_blocks(generation, record, &header).await;
        }
        let (mut keys, all) = self.state.lock().intents.next(record, MAX_BACKGROUND_ENTRY_KEYS);
        if keys.is_empty() {
            return Ok(true);
        }
        let mut batch = EntryBatch::with_capacity(keys.len());
        batch.guard(Keyspace::Record, record::header_key(record), RecordHeader::guard(Some(&header)));
        let taken = self.resolve_some(&mut batch, record, &header, &keys)?;
        let last = all && taken == keys.len();
        if last {
            self.trim_plan_to_participants(&mut batch, record, &header).map_err(|error| self.on_engine_error(error))?;
        }
        keys.truncate(taken);
        let entry = PendingEntry { latched: Some(latched), ..PendingEntry::new(generation, batch) };
        let of = record.clone();
        let applied = self.propose(entry, move |state| {
            if last {
                state.on_intents_resolved(&of);
            } else {
                state.on_some_intents_resolved(&of, &keys);
            }
        });
        match applied.await? {
            EntryApplyOutcome::Yes(_) => Ok(last),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Resolves the intents in a reserved span, under the latch of its record. Returns whether there were any.
    pub(super) async fn resolve_span(
        self: &Arc<Self>,
        generation: u64,
        record: &RecordKey,
        header: &RecordHeader,
        span: Span,
    ) -> Result<bool, EarlyReply> {
        // The first key holds the reservation itself.
        let mut rest = Span::new(Span::point(&span.start).end, span.end);
        let mut has_any = false;
        while rest.start < rest.end {
            let keys = self.first_intents(&rest).map_err(|error| self.on_engine_error(error))?;
            let mut batch = EntryBatch::with_capacity(keys.len());
            let taken = self.resolve_some(&mut batch, record, header, &keys)?;
            let Some(last) = keys[..taken].last() else { break };
            if let EntryApplyOutcome::Guard(_) = self.propose(PendingEntry::new(generation, batch), |_| {}).await? {
                return Err(Box::new(Reply::NotReady));
            }
            rest.start = Span::point(last).end;
            has_any = true;
        }
        Ok(has_any)
    }

    /// The keys of as many intents of `span` as one entry resolves.
    fn first_intents(&self, span: &Span) -> Result<Vec<Vec<u8>>, Error> {
        let (mut keys, mut bytes) = (Vec::new(), 0);
        for pair in self.engine.scan(Keyspace::Lock, span).take(MAX_BACKGROUND_ENTRY_KEYS) {
            let (key, stored) = pair?;
            keys.push(key.to_vec());
            bytes += key.len() + stored.len();
            if bytes >= MAX_RESOLVE_ENTRY_BYTES {
                break;
            }
        }
        Ok(keys)
    }

    /// Adds the resolution of the intents on `keys` until the entry is full; returns how many were added.
    fn resolve_some(
        &self,
        batch: &mut EntryBatch,
        record: &RecordKey,
        header: &RecordHeader,
        keys: &[Vec<u8>],
    ) -> Result<usize, EarlyReply> {
        invariant!(header.core.state.is_decided(), "the intents of an undecided attempt are resolved");
        let (mut bytes, mut moved, commits) = (0, 0, header.core.state == RegisterState::Committed);
        // Both cursors read one view, so they see an intent together with the version that it replaces.
        let is_many = keys.len() >= MIN_KEYS_FOR_CURSOR && keys.is_sorted_by(|key, next| key < next);
        let view = is_many.then(|| self.engine.view());
        let open = |keyspace| {
            let view = view.as_deref()?;
            Some(Box::new(SortedLookup::new(view, keyspace, span_between(keys.first()?, keys.last()?))))
        };
        let mut versions = open(Keyspace::Data);
        let mut intents = open(Keyspace::Lock);
        for (done, key) in keys.iter().enumerate() {
            // Read before the intent: if another entry resolves the intent meanwhile, its version is not mistaken for
            // the replaced one.
            let replaced = if commits { self.look_up(Keyspace::Data, key, versions.as_deref_mut())? } else { None };
            let stored = self.look_up(Keyspace::Lock, key, intents.as_deref_mut())?;
            let size = key.len() + stored.as_ref().map_or(0, Bytes::len);
            if moved >= MAX_REPLACED_BYTES_PER_ENTRY || bytes > 0 && bytes + size > MAX_RESOLVE_ENTRY_BYTES {
                return Ok(done);
            }
            let intent = stored
                .map(|stored| Intent::decode(&stored))
                .transpose()
                .map_err(|error| self.on_engine_error(error))?;
            let Some(intent) = intent.filter(|intent| intent.attempt == record.attempt) else { continue };
            bytes += size;
            batch.delete(Keyspace::Lock, key.clone());
            if commits {
                moved += replaced.as_ref().map_or(0, Bytes::len);
                if intent.value.is_none() && replaced.is_none() {
                    self.note_absent_key_deletion(key, header.core.commit_id, record.attempt);
                }
                let written =
                    batch.put_version(key.clone(), header.core.commit_id, intent.value.as_deref(), replaced.as_ref());
                written.map_err(|error| self.on_engine_error(error))?;
            }
        }
        Ok(keys.len())
    }

    /// Deleting an absent key leaves no version. Still, later writes at a smaller ID must be refused: a blind write,
    /// such as that of an index build, would undo the deletion. Only this leader remembers the deletion: the next one
    /// starts with a floor above every ID given out before.
    pub(in crate::participant) fn note_absent_key_deletion(&self, key: &[u8], commit_id: TxnId, attempt: Attempt) {
        if !planted("deletion-unrecorded") {
            self.state.lock().cache.record_key(key, commit_id, attempt);
        }
    }

    /// Drops the plan once the range has nothing left to do. For a commit over several ranges it keeps the names of the
    /// other members, arbiters included, because garbage collection asks them before it deletes the record.
    pub(super) fn trim_plan_to_participants(
        &self,
        batch: &mut EntryBatch,
        record: &RecordKey,
        header: &RecordHeader,
    ) -> Result<(), Error> {
        write_trimmed_plan(batch, record, header, self.read_record_plan(record)?);
        Ok(())
    }

    /// The Data value of `key` once the intents of `committed` are resolved.
    pub(in crate::participant) fn value_after_resolution(
        &self,
        key: &[u8],
        committed: Option<&UnresolvedAttempts>,
        lookup: Option<&mut SortedLookup<'_>>,
    ) -> Result<Option<Bytes>, EarlyReply> {
        if !committed.is_some_and(|committed| committed.span().contains(key)) {
            return self.look_up(Keyspace::Data, key, lookup);
        }
        let newest = MvccReader::new(self.engine.as_ref(), committed).newest(key);
        let newest = newest.map_err(|error| self.on_engine_error(error))?;
        Ok(newest.map(|newest| mvcc::encode_newest(newest.id, newest.value.as_deref()).into()))
    }

    /// A cursor over the versions that `writes` replace, tombstones included, if they are many. It misses later entries, so the
    /// caller opens it after it has asked for the writes in flight, and does not keep it over a wait.
    pub(super) fn open_lookup(&self, writes: &[Write]) -> Option<Box<SortedLookup<'_>>> {
        if writes.len() < MIN_KEYS_FOR_CURSOR {
            return None;
        }
        let span = span_between(&writes.first()?.key, &writes.last()?.key);
        Some(Box::new(SortedLookup::with_row_cache(self.engine.as_ref(), span, 0)))
    }

    /// The stored value of `key`, through `lookup` if there is one.
    fn look_up(
        &self,
        keyspace: Keyspace,
        key: &[u8],
        lookup: Option<&mut SortedLookup<'_>>,
    ) -> Result<Option<Bytes>, EarlyReply> {
        let stored = match lookup {
            Some(lookup) => lookup.get(key),
            None => self.engine.get(keyspace, key),
        };
        stored.map_err(|error| self.on_engine_error(error))
    }

    /// Whether a request waits for the intents or the locks of a record's attempt.
    fn is_waited_for(&self, record: &RecordKey) -> bool {
        let state = self.state.lock();
        state.locks.count_waiters_on(record.attempt) > 0 || !state.awaited_keys(record).is_empty()
    }
}

/// The least span that holds both keys.
fn span_between(first: &[u8], last: &[u8]) -> Span {
    Span::new(first, Span::point(last).end)
}

/// See [`Participant::trim_plan_to_participants`].
fn write_trimmed_plan(
    batch: &mut EntryBatch,
    record: &RecordKey,
    header: &RecordHeader,
    ImmutableRecordPart { mut participants, acceptors, .. }: ImmutableRecordPart,
) {
    let plan_key = record::plan_key(record);
    let arbiters: Vec<_> = acceptors.into_iter().filter(|acceptor| !participants.contains(acceptor)).collect();
    participants.extend(arbiters);
    if header.core.state == RegisterState::Committed && participants.len() > 1 {
        batch.put(
            Keyspace::Record,
            plan_key,
            ImmutableRecordPart { participants, ..ImmutableRecordPart::default() }.encode(),
        );
    } else {
        batch.delete(Keyspace::Record, plan_key);
    }
}

/// An entry with only the decision.
fn decision_entry(record: &RecordKey, before: Option<&RecordHeader>, header: &RecordHeader) -> EntryBatch {
    let (mut batch, key) = (EntryBatch::default(), record::header_key(record));
    batch.guard(Keyspace::Record, key.clone(), RecordHeader::guard(before));
    batch.put(Keyspace::Record, key, header.encode());
    batch
}
