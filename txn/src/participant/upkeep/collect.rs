//! Garbage collection of versions that can no longer be read, and of decided records that can no longer be asked for.
//!
//! ```text
//!   1  is there any?            no: nothing is written, a range at rest stays at rest
//!   2  raise the horizon        for versions only: a transaction that reads all holds, and may stop short
//!   3  raise the floor          new requests below it wait, admitted ones finish; one entry
//!   4  delete                   History and tombstones; markers, records, commit tokens
//! ```
//! A floor is in the log before anything below it is deleted, so every later leader refuses requests that would need
//! the deleted data. Reads take no latch: they check the floor again after reading.
//!
//! A COMMITTED record of an attempt over several ranges is collected only once every other participant has no more than
//! such a record left. So any range that still has intents of the attempt finds it. ABORTED needs no such care: a
//! participant without a record of an old attempt will never get one, so the attempt cannot commit. An arbiter that was
//! not needed has no record, but a late request could still create one. It therefore counts as finished only when its
//! floor has passed the attempt, because a terminator that finds one undecided register and others that have forgotten
//! concludes that the attempt aborted. The record of a commit token is collected by age: all attempts of a token have
//! the same birth, so none of them prepares below the floor.
//!
//! Invariant: floors rise only after every write that was admitted below them has been applied.
//! Invariant: for each version that a read at or above the history floor sees, the engine holds it.
//! Invariant: a record is deleted only below the attempt floor, decided, and without intents.

use crate::TxnId;
use crate::api::{RecordKey, RegisterState, Reply};
use crate::lock::Latch;
use crate::mvcc::{self, EntryBatch, Garbage, GarbageSweep};
use crate::participant::admit::Blocker;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::start::{ATTEMPT_FLOOR_SUFFIX, HISTORY_FLOOR_SUFFIX};
use crate::participant::state::{FLOOR_RAISE_WAIT_KEY, GcFloors, ParticipantState, WHOLE_RANGE_WAIT_KEY};
use crate::participant::wait::QueuedRequest;
use crate::record::{self, CollectableRecords, DecidedRecord};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{GuardCondition, Keyspace, invariant, keys};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Maximum number of deletions in one entry.
const MAX_DELETIONS_PER_ENTRY: usize = 1024;

/// Resets the pending floors when a raise ends, or is cancelled before its entry is proposed.
pub(in crate::participant) struct FloorRaiseGuard(Arc<Participant>);

impl Drop for FloorRaiseGuard {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.raising = state.floors;
        state.wake(FLOOR_RAISE_WAIT_KEY);
    }
}

impl Participant {
    /// Deletes versions that only reads below `floor` see.
    pub(in crate::participant) async fn collect_history(self: &Arc<Self>, floor: TxnId) -> Result<(), EarlyReply> {
        let Some(view) = self.serving_view() else { return Ok(()) };
        if self.is_empty(&view, Keyspace::History).await? {
            return Ok(());
        }
        // An attempt that is prepared will be validated, by its coordinator or by recovery, from its S on.
        let oldest = self.state.lock().intents.holders().map(|holder| holder.start.read_id).min();
        let mut floor = oldest.map_or(floor, |oldest| oldest.min(floor));
        let mut sweep = GarbageSweep::new(&view.descriptor.span, floor);
        let mut raised = false;
        loop {
            // Stops a closing node from waiting for the end of a walk that finds nothing.
            self.current_view(view.descriptor.generation)?;
            let found = sweep
                .next(self.engine.as_ref(), MAX_DELETIONS_PER_ENTRY)
                .map_err(|error| self.on_engine_error(error))?;
            let Some(garbage) = found else { return Ok(()) };
            if garbage == Garbage::default() {
                tokio::task::yield_now().await;
                continue;
            }
            if self.seams.horizon.load(Ordering::Acquire) < floor.0 {
                let horizon = self.raise_horizon(floor).await?;
                if horizon < floor {
                    (floor, sweep) = (horizon, GarbageSweep::new(&view.descriptor.span, horizon));
                    continue;
                }
            }
            if !std::mem::replace(&mut raised, true) {
                self.raise_gc_floors(&view, GcFloors { history: floor, attempts: TxnId(0) }).await?;
            }
            invariant!(floor <= self.state.lock().floors.history, "versions are deleted above the history floor");
            self.delete_versions(&view, garbage).await?;
        }
    }

    /// Whether the range has no keys in `keyspace`. The engine is not asked again until an entry has been applied.
    async fn is_empty(&self, view: &ReplicaView, keyspace: Keyspace) -> Result<bool, EarlyReply> {
        if self.state.lock().empty_at.get(&keyspace) == Some(&view.applied) {
            return Ok(true);
        }
        let first = self.engine.scan(keyspace, &view.descriptor.span.in_keyspace(keyspace)).next();
        let is_empty = first.transpose().map_err(|error| self.on_engine_error(error))?.is_none();
        if is_empty {
            self.state.lock().empty_at.insert(keyspace, view.applied);
            tokio::task::yield_now().await;
        }
        Ok(is_empty)
    }

    /// The horizon, after it was raised towards `wanted`.
    async fn raise_horizon(&self, wanted: TxnId) -> Result<TxnId, EarlyReply> {
        let resolver = self.seams.resolver.get().and_then(std::sync::Weak::upgrade);
        let resolver = resolver.ok_or_else(|| Box::new(Reply::NotReady))?;
        let horizon = resolver.raise_horizon(wanted).await.ok_or_else(|| Box::new(Reply::NotReady))?;
        self.seams.horizon.fetch_max(horizon.0, Ordering::AcqRel);
        Ok(horizon)
    }

    /// Deletes records of attempts born below `floor`.
    pub(in crate::participant) async fn collect_records(self: &Arc<Self>, floor: TxnId) -> Result<(), EarlyReply> {
        let Some(view) = self.serving_view() else { return Ok(()) };
        let mut rest = view.descriptor.span.in_keyspace(Keyspace::Record);
        let mut raised = std::mem::take(&mut self.state.lock().floor_awaited);
        if raised {
            self.raise_gc_floors(&view, GcFloors { history: TxnId(0), attempts: floor }).await?;
        }
        if self.is_empty(&view, Keyspace::Record).await? {
            return Ok(());
        }
        while rest.start < rest.end {
            self.current_view(view.descriptor.generation)?;
            let old = record::find_collectable_records(self.engine.as_ref(), &mut rest, floor, MAX_DELETIONS_PER_ENTRY);
            let CollectableRecords { decided, tokens } = old.map_err(|error| self.on_engine_error(error))?;
            let deletable = self.filter_deletable(decided).await;
            if deletable.is_empty() && tokens.is_empty() {
                tokio::task::yield_now().await;
                continue;
            }
            if !std::mem::replace(&mut raised, true) {
                self.raise_gc_floors(&view, GcFloors { history: TxnId(0), attempts: floor }).await?;
            }
            let mut batch = EntryBatch::default();
            tokens.into_iter().for_each(|token| batch.delete(Keyspace::Record, token));
            for DecidedRecord { record, participants, .. } in deletable {
                invariant!(
                    record.attempt.birth < self.state.lock().floors.attempts,
                    "a record above the floor is deleted"
                );
                invariant!(self.state.lock().intents.get(&record).is_none(), "a record with intents is deleted");
                batch.delete(Keyspace::Record, record::header_key(&record));
                if !participants.is_empty() {
                    batch.delete(Keyspace::Record, record::plan_key(&record));
                }
            }
            self.delete(&view, batch, None).await?;
        }
        Ok(())
    }

    /// Filters the records to those that may be deleted.
    async fn filter_deletable(&self, mut found: Vec<DecidedRecord>) -> Vec<DecidedRecord> {
        {
            let state = self.state.lock();
            found.retain(|decided| state.intents.get(&decided.record).is_none());
        }
        let needs_asking = |decided: &DecidedRecord| {
            decided.state == RegisterState::Committed
                && decided.participants.len() > 1
                && !planted("records-collected-unasked")
        };
        let others = |decided: &DecidedRecord| {
            let DecidedRecord { record: RecordKey { part_key, attempt }, participants, .. } = decided.clone();
            let others = participants.into_iter().filter(move |other| *other != part_key);
            others.map(move |part_key| RecordKey { part_key, attempt })
        };
        let asked: Vec<RecordKey> = found.iter().filter(|decided| needs_asking(decided)).flat_map(others).collect();
        if asked.is_empty() {
            return found;
        }
        let Some(resolver) = self.seams.resolver.get().and_then(std::sync::Weak::upgrade) else {
            return Vec::new();
        };
        let ended = resolver.ended(asked.clone()).await;
        let open = asked.into_iter().zip(ended).filter(|(_, ended)| !ended).map(|(record, _)| record.attempt);
        let open: BTreeSet<_> = open.collect();
        found.retain(|decided| !open.contains(&decided.record.attempt));
        found
    }

    /// Handles a [`crate::api::Request::Ended`].
    pub(in crate::participant) async fn handle_ended(
        self: &Arc<Self>,
        records: &[RecordKey],
    ) -> Result<Reply, EarlyReply> {
        // A deposed leader might not know yet of a vote that has been counted.
        self.confirm_leadership().await?;
        let mut ended = Vec::with_capacity(records.len());
        for record in records {
            let header = self.header(record).map_err(|error| self.on_engine_error(error))?;
            let mut state = self.state.lock();
            let decided = match header {
                Some(header) => header.core.state.is_decided(),
                None if record.is_arbiter_record() && !planted("arbiters-unfenced") => {
                    let forgotten = matches!(state.check_attempt_floor(record.attempt), Err(Blocker::Forgotten));
                    state.floor_awaited |= !forgotten;
                    forgotten
                }
                None => true,
            };
            ended.push(decided && state.intents.get(record).is_none());
        }
        Ok(Reply::Ended(ended))
    }

    pub(in crate::participant) fn serving_view(&self) -> Option<ReplicaView> {
        let view = self.store.view(self.range).filter(|_| self.is_ready())?;
        self.current_view(view.descriptor.generation).ok()
    }

    /// Raises floors: later requests below them are refused, and those admitted earlier have finished.
    pub(in crate::participant) async fn raise_gc_floors(
        self: &Arc<Self>,
        view: &ReplicaView,
        to: GcFloors,
    ) -> Result<(), EarlyReply> {
        let (raising, admitted, floors) = {
            let mut state = self.state.lock();
            let floors = state.floors.max(to);
            if floors == state.floors {
                return Ok(());
            }
            if state.frozen || state.raising != state.floors {
                return Err(Box::new(Reply::NotReady));
            }
            state.raising = floors;
            (FloorRaiseGuard(self.clone()), state.latches.total_acquired(), floors)
        };
        self.collected.fetch_max(floors.history.0, Ordering::AcqRel);
        self.await_latches_released(admitted).await?;
        if self.state.lock().intents.holders().any(|holder| holder.start.read_id < to.history) {
            return Err(Box::new(Reply::NotReady));
        }
        let mut batch = EntryBatch::default();
        for (suffix, floor) in [(HISTORY_FLOOR_SUFFIX, floors.history), (ATTEMPT_FLOOR_SUFFIX, floors.attempts)] {
            batch.put(Keyspace::Local, keys::local_key(self.range, suffix), floor.0.to_be_bytes().to_vec());
        }
        let entry = PendingEntry { raising: Some(raising), ..PendingEntry::new(view.descriptor.generation, batch) };
        let raised = move |state: &mut ParticipantState| {
            invariant!(state.floors.max(floors) == floors, "a floor falls");
            invariant!(state.latches.are_released(admitted), "a floor rises above a write in flight");
            state.floors = floors;
        };
        match self.propose(entry, raised).await? {
            EntryApplyOutcome::Yes(_) => Ok(()),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Waits until the first `admitted` latches are all released.
    async fn await_latches_released(&self, admitted: u64) -> Result<(), EarlyReply> {
        loop {
            let waiting = {
                let mut state = self.state.lock();
                if state.latches.are_released(admitted) {
                    return Ok(());
                }
                QueuedRequest::new(self, state.wait_on(WHOLE_RANGE_WAIT_KEY.to_vec(), None))
            };
            waiting.await_wakeup().await?;
        }
    }

    async fn delete_versions(self: &Arc<Self>, view: &ReplicaView, garbage: Garbage) -> Result<(), EarlyReply> {
        let Garbage { mut history, values, tombstones } = garbage;
        let mut batch = EntryBatch::default();
        let mut latched = LatchGuard::empty(self);
        for (key, id) in tombstones {
            let stored = if self.latch_tombstone(&key, &mut latched) {
                self.engine.get(Keyspace::Data, &key).map_err(|error| self.on_engine_error(error))?
            } else {
                None
            };
            let newest = stored
                .map(|stored| mvcc::newest_id(&stored))
                .transpose()
                .map_err(|error| self.on_engine_error(error))?;
            if newest == Some(id) {
                batch.guard(Keyspace::Data, key.clone(), GuardCondition::StartsWith(id.0.to_be_bytes().to_vec()));
                batch.delete(Keyspace::Data, key);
            } else {
                // The key is being written. Tombstones are found through their history, so that history must stay too.
                let prefix = keys::escape_terminated(&key);
                history.retain(|engine_key| !engine_key.starts_with(&prefix));
            }
        }
        values.into_iter().for_each(|engine_key| batch.delete(Keyspace::Values, engine_key));
        for engine_key in history {
            batch.delete(Keyspace::History, engine_key);
        }
        self.delete(view, batch, Some(latched)).await
    }

    /// Latches the key of a tombstone, unless it is being written.
    fn latch_tombstone(&self, key: &[u8], latched: &mut LatchGuard) -> bool {
        let mut state = self.state.lock();
        let attempt = crate::Attempt::default();
        if state.latches.is_held(key) || state.intents.foreign_holder(key, [attempt; 2]).is_some() {
            return false;
        }
        // Readers need not wait: they see the key as absent both before and after.
        state.latches.take(key.to_vec(), Latch { attempt, at: TxnId(u64::MAX), claim: false });
        latched.add(key.to_vec());
        true
    }

    async fn delete(
        self: &Arc<Self>,
        view: &ReplicaView,
        batch: EntryBatch,
        latched: Option<LatchGuard>,
    ) -> Result<(), EarlyReply> {
        if batch.ops.is_empty() {
            return Ok(());
        }
        let entry = PendingEntry { latched, ..PendingEntry::new(view.descriptor.generation, batch) };
        match self.propose(entry, |_| {}).await? {
            EntryApplyOutcome::Yes(_) => Ok(()),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }
}
