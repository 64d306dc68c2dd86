//! Path ONE: a transaction that writes in one range commits in one entry, with its marker.
//!
//! ```text
//!   admitted at C                              ─► evaluate ─► propose
//!   C below a read already ─► latch for an ID to be drawn ─► C' := oracle ─► record reads at C' ─► evaluate ─► propose
//!                              readers up to the greatest ID seen pass, later ones wait: C' is above all that passed
//! ```
//! A gateway sends C = 0 to save a round trip if this node leads the oracle too.
//!
//! A commit is pushed at most once, however many readers there are. It holds latches while it asks the oracle, so it
//! waits for no other transaction then: instead it answers [`Reply::NeedHigherId`], and the gateway retries.
//!
//! **A contended row** is not held until the entry is applied. Once the entry is proposed, the next waiter is granted
//! the lock, reads the proposed version, and commits on top of it, so that many commits of one row share an fsync:
//!
//! ```text
//!   A   evaluate ─► log ──────────────────────── fsync ─► applied ─► told
//!   B        lock granted ─► evaluate ─► log ──────┴────► applied ─► told       guard: A's version is there
//!   C                             lock granted ─► ...
//! ```
//! That is controlled lock violation (Graefe, Lillibridge, Kuno, Tucek, Veitch, SIGMOD 2013); the order of the log
//! replaces tracked dependencies. If A fails, the guards of B and of all later commits fail too. A refusal caused by A
//! is not permanent, so it is not returned: B waits until A is applied, and is evaluated again.
//!
//! **Many rows** go into the entry as one sorted block ([`NewVersions`]), which costs no guard and no op for each. The leader
//! validates them all the same, so only the marker can fail. A row keeps its guard if it builds on a write that is not applied
//! yet, since a block accepts an older version too.

use super::registers::{latch_key, outcome_of};
use crate::api::{BaseVersion, HeldLocks, PrepareRequest, RecordKey, RegisterState, Reply, Write};
use crate::commit::RegisterMutableState;
use crate::lock::{MIN_BLOCK_COMMIT_KEYS, MIN_BLOCK_LATCH_KEYS, SpanChangeStatus};
use crate::mvcc::{self, EntryBatch, piece};
use crate::oracle::CommitIds;
use crate::participant::admit::EvaluationBase;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, RecordHeader};
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_storage::mutation::planted;
use quorate_storage::range::{AdminAction, NewVersions};
use quorate_storage::sorted::BlockBuilder;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Feature, GuardCondition, Keyspace};
use std::sync::Arc;
use std::time::Duration;

/// How long latches are held while a commit ID is drawn, beyond two round trips.
const COMMIT_ID_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum bytes of versions that one entry may replace. They are not in the entry, but the applier moves them in one
/// step.
const MAX_REPLACED_BYTES_PER_ENTRY: usize = 32 << 20;
/// Maximum bytes of keys and versions that the rows of a block replace. The applier refuses a block that moves much more, so
/// further rows keep their guards.
const MAX_REPLACED_BYTES_PER_BLOCK: usize = 4 << 20;

impl Participant {
    /// Validates and commits at `prepare.commit_id`, if the transaction still has the locks that it names. A replay is answered
    /// with the outcome.
    pub(in crate::participant) async fn commit_one(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
        holding: Option<&HeldLocks>,
    ) -> Result<Reply, EarlyReply> {
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        // Columns may change back, so a late copy that draws a higher ID could find these reads valid.
        let may_recover = prepare.catalog_id.is_some() && prepare.reads.iter().any(|read| read.columns.is_some());
        match self.try_commit_one(view, &record, prepare, holding).await {
            Err(halt)
                if matches!(*halt, Reply::ReadInvalid { .. }) && may_recover && !planted("invalid-read-unsettled") =>
            {
                self.persist_refusal(view, &record, halt).await
            }
            Err(halt) if is_refusal(&halt) => self.refuse_one(view, &record, halt).await,
            other => other,
        }
    }

    async fn try_commit_one(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        mut prepare: PrepareRequest,
        holding: Option<&HeldLocks>,
    ) -> Result<Reply, EarlyReply> {
        let (latched, changes) = self.admit_one(view, record, &mut prepare).await?;
        // If a speculatively read version is lost, so is the row's lock: either check detects it.
        if !planted("speculation-unchecked") {
            self.check_locks_held(holding)?;
        }
        let (commit_id, committer) = (prepare.commit_id, prepare.meta.owner());
        self.check_unchanged(&prepare.reads, changes, (prepare.meta.read_id, commit_id))?;
        let attempt = record.attempt;
        let is_block = prepare.writes.len() >= MIN_BLOCK_COMMIT_KEYS
            && !latched.has_keys()
            && self.store.version().has(Feature::LargeWrites);
        let mut rows = is_block.then(BlockBuilder::default);
        let mut batch = EntryBatch::with_capacity(if is_block { 0 } else { prepare.writes.len() });
        self.add_commit_marker(&mut batch, record, &prepare)?;
        self.versions(&mut batch, rows.as_mut(), prepare.writes, attempt, commit_id)?;
        let rows = rows.and_then(|mut rows| rows.finish());
        let admin = rows.map(|rows| AdminAction::Versions(NewVersions { id: commit_id.0, rows }));
        // No proposed version replaces the latch of a key in a block.
        let open = (self.preallocate_commit_ids(attempt, commit_id) && latched.has_keys())
            .then(|| (attempt, batch.data_writes()));
        let (latched, wrote) = (Some(latched), Some(commit_id));
        let entry =
            PendingEntry { admin, latched, wrote, open, ..PendingEntry::new(view.descriptor.generation, batch) };
        let applied = self
            .propose(entry, move |state| {
                state.record_seen_id(commit_id);
                state.unlock_committed(committer);
            })
            .await?;
        match applied {
            EntryApplyOutcome::Yes(index) => Ok(Reply::Committed { commit_id, index }),
            EntryApplyOutcome::Guard(_) => self.after_failed_guard(record),
        }
    }

    /// Latches the commit at its ID, or at a higher one if that is too low and the gateway leaves it to this participant.
    async fn admit_one(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: &mut PrepareRequest,
    ) -> Result<(LatchGuard, Vec<SpanChangeStatus>), EarlyReply> {
        let latch = latch_key(record);
        let mut over = EvaluationBase::Proposed;
        loop {
            match self.admit(view, record.attempt, |state| state.admit_commit(prepare, &latch, over)).await {
                Ok(changes) => return Ok((self.take_latch_guard(latch, prepare), changes)),
                Err(halt) if over == EvaluationBase::Committed || !matches!(*halt, Reply::NeedHigherId { .. }) => {
                    return Err(into_durable_abort(halt));
                }
                Err(_) => {}
            }
            if let Some(admitted) = self.admit_then_allocate_id(view, record, prepare).await? {
                return Ok(admitted);
            }
            over = EvaluationBase::Committed;
        }
    }

    /// Latches the commit first, and draws its ID then; `None` if the gateway has to draw one.
    async fn admit_then_allocate_id(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: &mut PrepareRequest,
    ) -> Result<Option<(LatchGuard, Vec<SpanChangeStatus>)>, EarlyReply> {
        let Some(catalog_id) = prepare.catalog_id else { return Ok(None) };
        let latch = latch_key(record);
        let claimed = self.admit(view, record.attempt, |state| state.admit_claim(prepare, &latch)).await;
        let above = claimed.map_err(into_durable_abort)?;
        let latched = self.take_latch_guard(latch, prepare);
        let Some(drawn) = self.allocate_commit_id(above).await.filter(|drawn| drawn.catalog_id <= catalog_id) else {
            return Ok(None);
        };
        self.current_view(view.descriptor.generation)?;
        let too_low = std::mem::replace(&mut prepare.commit_id, drawn.commit_id);
        match self.admit(view, record.attempt, |state| state.admit_claimed(prepare)).await {
            Ok(changes) => Ok(Some((latched, changes))),
            Err(halt) if matches!(*halt, Reply::NeedHigherId { .. }) => {
                prepare.commit_id = too_low;
                Ok(None)
            }
            Err(halt) => Err(into_durable_abort(halt)),
        }
    }

    /// Takes over the latches of an admitted commit.
    pub(in crate::participant) fn take_latch_guard(
        self: &Arc<Self>,
        latch: Vec<u8>,
        prepare: &PrepareRequest,
    ) -> LatchGuard {
        if prepare.writes.len() >= MIN_BLOCK_LATCH_KEYS && self.state.lock().latches.has_block(&latch) {
            return LatchGuard::new(self, latch, Vec::new());
        }
        LatchGuard::new(self, latch, prepare.writes.iter().map(|write| write.key.clone()).collect())
    }

    /// A commit ID above `above`, if the oracle gives one soon.
    pub(in crate::participant) async fn allocate_commit_id(&self, above: TxnId) -> Option<CommitIds> {
        let ids = self.seams.ids.get().and_then(std::sync::Weak::upgrade)?;
        let drawn =
            self.runtime.timeout(COMMIT_ID_TIMEOUT + 2 * self.seams.round_trip(), ids.commit_ids(above)).await??;
        (drawn.commit_id > above).then_some(drawn)
    }

    /// Adds the marker, guarded by its absence.
    pub(super) fn add_commit_marker(
        &self,
        batch: &mut EntryBatch,
        record: &RecordKey,
        prepare: &PrepareRequest,
    ) -> Result<(), EarlyReply> {
        let marker = record::header_key(record);
        batch.guard(Keyspace::Record, marker.clone(), GuardCondition::Absent);
        let core = RegisterMutableState {
            state: RegisterState::Committed,
            commit_id: prepare.commit_id,
            ..RegisterMutableState::default()
        };
        batch.put(Keyspace::Record, marker, RecordHeader::decided(1, core).encode());
        self.record_newest_attempt(batch, prepare)
    }

    /// Adds the versions, guarded by what was validated. Those that need no guard of their own go into `rows`, if that is given.
    pub(in crate::participant) fn versions(
        &self,
        batch: &mut EntryBatch,
        mut rows: Option<&mut BlockBuilder>,
        writes: Vec<Write>,
        attempt: Attempt,
        commit_id: TxnId,
    ) -> Result<(), EarlyReply> {
        // A write that leaves these tables meanwhile is either in the engine or has failed.
        let (mut proposed, committed) = {
            let state = self.state.lock();
            (state.latches.proposed_versions_for(&writes), state.committed_intents_for(&writes))
        };
        let mut lookup = self.open_lookup(&writes);
        let mut moved = 0;
        for Write { key, value, base } in writes {
            // Validate the write against the version that it replaces.
            let proposed = proposed.remove(&key);
            let may_be_held = committed.as_ref().is_some_and(|committed| committed.span().contains(&key));
            let is_applied = proposed.is_none() && !may_be_held;
            let stored = match proposed {
                None => self.value_after_resolution(&key, committed.as_deref(), lookup.as_deref_mut())?,
                proposed => proposed,
            };
            let newest = self.validate(&key, base, stored.as_ref())?;
            if newest >= commit_id {
                return Err(Box::new(Reply::NeedHigherId { above: newest }));
            }
            moved += stored.as_ref().map_or(0, Bytes::len);
            if moved > MAX_REPLACED_BYTES_PER_ENTRY {
                return Err(Box::new(Reply::TooMuch));
            }
            if value.is_none() && stored.is_none() {
                self.note_absent_key_deletion(&key, commit_id, attempt);
            }

            // Add it to the block if it fits there.
            if let Some(rows) = &mut rows
                && (is_applied || planted("block-on-top"))
                && moved + rows.size() <= MAX_REPLACED_BYTES_PER_BLOCK
                && !value.as_deref().is_some_and(piece::is_piece)
            {
                mvcc::push_row(rows, &key, newest.0, value.as_deref());
                continue;
            }

            // An intent that deletes an absent key leaves no version that a guard could ask for.
            if may_be_held && !planted("early-commit-unguarded") {
                batch.guard(Keyspace::Lock, key.clone(), GuardCondition::Absent);
            }
            batch
                .put_version(key, commit_id, value.as_deref(), stored.as_ref())
                .map_err(|error| self.on_engine_error(error))?;
        }
        Ok(())
    }

    /// Answers a refused commit, with its outcome if it has one. An ABORTED answer is first made durable, since others
    /// read the record; the other refusals are permanent anyway.
    async fn refuse_one(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        halt: EarlyReply,
    ) -> Result<Reply, EarlyReply> {
        if matches!(*halt, Reply::Aborted | Reply::LocksLost) {
            return self.persist_refusal(view, record, halt).await;
        }
        match self.header(record).map_err(|error| self.on_engine_error(error))? {
            Some(header) if !planted("replay-refused") => Ok(outcome_of(&header)),
            _ => Err(self.confirmed_refusal(record.attempt, halt)),
        }
    }

    /// Handles a failed guard: a marker appeared between evaluation and apply. The latches keep the other guards true.
    fn after_failed_guard(&self, record: &RecordKey) -> Result<Reply, EarlyReply> {
        match self.header(record).map_err(|error| self.on_engine_error(error))? {
            Some(header) => Ok(outcome_of(&header)),
            None => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Checks a write's base against the version that it replaces; returns that version's ID.
    pub(super) fn validate(&self, key: &[u8], base: BaseVersion, stored: Option<&Bytes>) -> Result<TxnId, EarlyReply> {
        let newest = match stored {
            None => TxnId(0),
            Some(stored) => mvcc::newest_id(stored).map_err(|error| self.on_engine_error(error))?,
        };
        let unchecked =
            planted(if matches!(base, BaseVersion::Is(_)) { "speculation-unchecked" } else { "base-unchecked" });
        match base {
            _ if base.accepts(newest) || unchecked => Ok(newest),
            // A late copy of the entry that was read speculatively may still write that version.
            BaseVersion::Is(read) if newest < read => Err(Box::new(Reply::Aborted)),
            _ => Err(Box::new(Reply::WriteConflict { key: key.to_vec(), newest })),
        }
    }
}

/// Turns a refusal caused by a held key into a durable abort. The holder may leave, and a late copy of the commit could
/// then be accepted.
fn into_durable_abort(halt: EarlyReply) -> EarlyReply {
    if matches!(*halt, Reply::WriteConflict { .. }) { Box::new(Reply::Aborted) } else { halt }
}

fn is_refusal(reply: &Reply) -> bool {
    matches!(
        reply,
        Reply::Aborted
            | Reply::LocksLost
            | Reply::WriteConflict { .. }
            | Reply::ReadInvalid { .. }
            | Reply::NeedHigherId { .. }
            | Reply::TooOld { .. }
            | Reply::Forgotten
    )
}
