//! Votes. A yes writes intents and a register in one entry; a no is permanent.
//!
//! ```text
//!   CanCommit     no commit ID yet     any refusal is made ABORTED durably before it is answered
//!   PrepareFast   at a commit ID       its commit token closed, or held by an attempt that must not be waited for: as
//!                                      above
//!                                       a read above the ID, or a newer version: permanent, nothing is written
//!    both          below the floor of garbage collection: permanent, nothing is written
//! ```
//! A vote may supersede an earlier one of the same transaction that was refused elsewhere: one entry makes the earlier
//! one ABORTED and rewrites the intents, under the latches of both records. An attempt that is refused because of a
//! read timestamp claims its keys for a moment, so that a later read does not refuse the next attempt too.
//!
//! Row locks stay until a commit is decided, so a transaction still has them if it needs another attempt. Leaders before cluster
//! version 6 free them with the vote. A transaction that relies on its locks then supersedes the vote by CanCommit, which is
//! refused if recovery has aborted the vote: others may have held the rows since.
//!
//! A refusal because of a read timestamp is permanent only once this leadership was confirmed after the read: every later
//! leader's floor is then above it. Otherwise another leader might still accept a copy of the same prepare.

use super::registers::{latch_key, register_contradiction_error, superseded_latch, with_log_index};
use crate::api::{HeldLocks, PrepareRequest, RecordKey, RegisterState, Reply};
use crate::commit::{RegisterMessage, RegisterMutableState, RegisterTransition, step};
use crate::lock::IntentHolder;
use crate::mvcc::EntryBatch;
use crate::participant::admit::Blocker;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, ImmutableRecordPart, Intent, RecordHeader};
use crate::{Attempt, TxnId};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{GuardCondition, Keyspace, Span, invariant};
use std::sync::Arc;
use std::time::Duration;

/// How long keys are claimed for the next attempt, beyond the round trips of the refusal, a new ID, a refresh and its vote.
const KEY_CLAIM_DURATION: Duration = Duration::from_millis(50);

/// From this many writes on, one scan to check that their span is empty is cheaper than a lookup for each.
const MIN_WRITES_FOR_SPAN_CHECK: usize = 64;

/// Claims keys until it is dropped or the next attempt takes them over.
struct KeyClaimGuard {
    participant: Arc<Participant>,
    attempt: Attempt,
    keys: Vec<Vec<u8>>,
}

impl Drop for KeyClaimGuard {
    fn drop(&mut self) {
        self.participant.state.lock().release_claim(self.attempt, &self.keys);
    }
}

impl Participant {
    /// Votes: PREPARED with all intents written, or ABORTED with the reason. A repeated request is answered with the
    /// register.
    pub(in crate::participant) async fn handle_can_commit(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
    ) -> Result<Reply, EarlyReply> {
        self.write_intents(view, prepare, RegisterState::Prepared).await
    }

    /// Writes a chunk of intents; the register is PENDING afterwards.
    pub(in crate::participant) async fn write_intent_chunk(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
    ) -> Result<Reply, EarlyReply> {
        self.write_intents(view, prepare, RegisterState::Pending).await
    }

    /// Votes on path FAST: PREPARED at the prepare's commit ID, or a permanent refusal. A repeated request is answered
    /// with the register. A transaction that has lost the locks that it names is refused.
    pub(in crate::participant) async fn prepare_fast(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
        holding: Option<&HeldLocks>,
    ) -> Result<Reply, EarlyReply> {
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        let halt = match self.try_prepare_fast(view, &record, &prepare, holding).await {
            Ok(reply) => return Ok(reply),
            Err(halt) => halt,
        };
        match *halt {
            Reply::Aborted | Reply::LocksLost => return self.persist_refusal(view, &record, halt).await,
            Reply::NeedHigherId { above } => {
                // A new leader refuses every ID from before its floor. The next attempt must know that it has locks to reclaim.
                if let Err(lost) = self.check_locks_held(holding) {
                    return self.persist_refusal(view, &record, lost).await;
                }
                self.claim_keys_for_retry(&record, &prepare);
                self.await_read_permission(view, above).await?;
            }
            Reply::ReadInvalid { .. } | Reply::WriteConflict { .. } | Reply::TooOld { .. } | Reply::Forgotten => {}
            _ => return Err(halt),
        }
        match self.header(&record).map_err(|error| self.on_engine_error(error))? {
            Some(header) => Ok(vote_reply(&header)),
            None => Err(self.confirmed_refusal(record.attempt, halt)),
        }
    }

    async fn try_prepare_fast(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: &PrepareRequest,
        holding: Option<&HeldLocks>,
    ) -> Result<Reply, EarlyReply> {
        let commit_id = prepare.commit_id;
        let latch = latch_key(record);
        let admitted = self.admit(view, record.attempt, |state| match state.admit_fast(prepare, &latch) {
            Err(Blocker::Held(_, above)) => Ok(Err(Reply::NeedHigherId { above })),
            Err(Blocker::Locked(key)) => Ok(Err(Reply::WriteConflict { key, newest: TxnId(0) })),
            other => other.map(Ok),
        });
        let changes = match admitted.await? {
            Ok(changes) => changes,
            Err(reason) => {
                // The holder may leave, and a late copy of this prepare could then be accepted.
                return self.persist_refusal(view, record, Box::new(reason)).await.or_else(|halt| Ok(*halt));
            }
        };
        let keys: Vec<Vec<u8>> = prepare.writes.iter().map(|write| write.key.clone()).collect();
        let latches = keys.iter().cloned().chain(superseded_latch(prepare)).collect();
        let latched = LatchGuard::new(self, latch, latches);
        if let Some(header) = self.header(record).map_err(|error| self.on_engine_error(error))? {
            return Ok(vote_reply(&header));
        }
        self.check_locks_held(holding)?;
        self.check_unchanged(&prepare.reads, changes, (prepare.meta.read_id, commit_id))?;
        let core = RegisterMutableState {
            state: RegisterState::Prepared,
            commit_id,
            min_commit_id: commit_id,
            ..RegisterMutableState::default()
        };
        let header = RecordHeader { seq: 1, core, start: prepare.meta.start, read_id: prepare.meta.read_id };
        let batch = self.build_intents_entry(record, prepare, None, &header)?;
        let holder =
            IntentHolder { siblings: prepare.siblings, ..IntentHolder::new(record.clone(), &header, keys.into()) };
        let generation = view.descriptor.generation;
        let (latched, siblings) = (Some(latched), prepare.siblings);
        let entry = PendingEntry { latched, siblings, ..PendingEntry::new(generation, batch) };
        match self.propose_holder(entry, holder, prepare.superseded_record()).await? {
            EntryApplyOutcome::Yes(index) => Ok(with_log_index(vote_reply(&header), index)),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    async fn write_intents(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
        becomes: RegisterState,
    ) -> Result<Reply, EarlyReply> {
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        let laid = self.try_write_intents(view, &record, prepare, becomes).await;
        self.answer_vote(view, &record, laid).await
    }

    /// The reply to a vote of three-phase commit, or to a chunk before it. A refusal is made durable first.
    pub(super) async fn answer_vote(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        laid: Result<Reply, EarlyReply>,
    ) -> Result<Reply, EarlyReply> {
        match laid {
            Err(halt) if matches!(*halt, Reply::Aborted | Reply::WriteConflict { .. }) => {
                self.persist_refusal(view, record, halt).await
            }
            Err(halt) if matches!(*halt, Reply::TooOld { .. } | Reply::Forgotten) => {
                match self.header(record).map_err(|error| self.on_engine_error(error))? {
                    Some(header) => Ok(vote_reply(&header)),
                    None => Err(self.confirmed_refusal(record.attempt, halt)),
                }
            }
            other => other,
        }
    }

    async fn try_write_intents(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: PrepareRequest,
        becomes: RegisterState,
    ) -> Result<Reply, EarlyReply> {
        let latch = latch_key(record);
        let min_commit_id = self.admit(view, record.attempt, |state| state.admit_prepare(&prepare, &latch)).await?;
        let keys: Vec<Vec<u8>> = prepare.writes.iter().map(|write| write.key.clone()).collect();
        let latches = keys.iter().cloned().chain(superseded_latch(&prepare)).collect();
        let latched = LatchGuard::new(self, latch, latches);
        let before = self.header(record).map_err(|error| self.on_engine_error(error))?;
        if let Some(header) = before.filter(|header| header.core.state != RegisterState::Pending) {
            return Ok(vote_reply(&header));
        }
        let header = next_header(before.as_ref(), &prepare, min_commit_id, becomes);
        let mut batch = self.build_intents_entry(record, &prepare, before.as_ref(), &header)?;
        let locked = self.store_prepared_locks(&mut batch, record, &prepare);
        let (detached, siblings) = (prepare.detached.is_some(), prepare.siblings);
        let holder =
            IntentHolder { detached, siblings, locked, ..IntentHolder::new(record.clone(), &header, keys.into()) };
        let generation = view.descriptor.generation;
        let (latched, siblings) = (Some(latched), prepare.siblings);
        let entry = PendingEntry { latched, siblings, ..PendingEntry::new(generation, batch) };
        match self.propose_holder(entry, holder, prepare.superseded_record()).await? {
            EntryApplyOutcome::Yes(index) => Ok(with_log_index(vote_reply(&header), index)),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Proposes an attempt's intents, and indexes them once they are in the engine.
    pub(super) async fn propose_holder(
        self: &Arc<Self>,
        entry: PendingEntry,
        holder: IntentHolder,
        superseded: Option<RecordKey>,
    ) -> Result<EntryApplyOutcome, EarlyReply> {
        let now = self.runtime.now();
        self.propose(entry, move |state| {
            if let Some(record) = superseded {
                state.on_intents_resolved(&record);
            }
            let is_free = |key| {
                state.intents.foreign_holder(key, [holder.record.attempt; 2]).is_none_or(|it| it.state.is_decided())
            };
            invariant!(holder.keys.individual_keys().all(is_free), "two undecided attempts have an intent on one key");
            if holder.state == RegisterState::Prepared && planted("vote-frees-locks") {
                for keys in holder.keys.slices() {
                    state.unlock_keys(holder.record.attempt, keys);
                }
            }
            state.add_intent_holder(holder, now);
        })
        .await
    }

    /// Builds the entry with header, plan and intents, guarded by the previous header and by the validated versions.
    pub(in crate::participant) fn build_intents_entry(
        &self,
        record: &RecordKey,
        prepare: &PrepareRequest,
        before: Option<&RecordHeader>,
        header: &RecordHeader,
    ) -> Result<EntryBatch, EarlyReply> {
        invariant!(
            before.is_none_or(|it| it.core.state == RegisterState::Pending),
            "intents follow a vote or a decision"
        );
        let mut batch = EntryBatch::with_capacity(2 * prepare.writes.len() + 2);
        let header_key = record::header_key(record);
        batch.guard(Keyspace::Record, header_key.clone(), RecordHeader::guard(before));
        batch.put(Keyspace::Record, header_key, header.encode());
        self.record_newest_attempt(&mut batch, prepare)?;
        if let Some(record) = prepare.superseded_record().filter(|_| before.is_none()) {
            self.supersede(&mut batch, &record, header.core.is_fast())?;
        }
        if header.core.state == RegisterState::Prepared {
            batch.put(Keyspace::Record, record::plan_key(record), plan_of(prepare, header).encode());
        }
        // Taken before the engine is read: a committed intent that is missing here is in Data by then.
        let committed = self.state.lock().committed_intents_for(&prepare.writes);
        let (is_vacant, has_intents) = self.probe_write_span(prepare)?;
        let mut lookup = self.open_lookup(&prepare.writes);
        for write in &prepare.writes {
            let stored = match is_vacant && committed.is_none() {
                true => None,
                false => self.value_after_resolution(&write.key, committed.as_deref(), lookup.as_deref_mut())?,
            };
            let newest = self.validate(&write.key, write.base, stored.as_ref())?;
            if header.core.is_fast() && newest >= header.core.commit_id {
                return Err(Box::new(Reply::NeedHigherId { above: newest }));
            }
            let expect =
                stored.map_or(GuardCondition::Absent, |_| GuardCondition::StartsWith(newest.0.to_be_bytes().to_vec()));
            batch.guard(Keyspace::Data, write.key.clone(), expect);
            if !has_intents || !self.state.lock().intents.is_held_by_own(&write.key, prepare.own_attempts()) {
                batch.guard(Keyspace::Lock, write.key.clone(), GuardCondition::Absent);
            }
            let intent = Intent::encode(record.attempt, &record.part_key, write.value.as_deref());
            batch.put(Keyspace::Lock, write.key.clone(), intent);
        }
        Ok(batch)
    }

    /// Returns whether the span from the first to the last write holds no row, and whether the attempt already has
    /// intents in it. With many writes, these two checks replace two for each write.
    fn probe_write_span(&self, prepare: &PrepareRequest) -> Result<(bool, bool), EarlyReply> {
        let [first, .., last] = prepare.writes.as_slice() else { return Ok((false, true)) };
        let span = Span::new(first.key.clone(), Span::point(&last.key).end);
        let has_intents = self.state.lock().intents.has_own_in_span(&span, prepare.own_attempts());
        if prepare.writes.len() < MIN_WRITES_FOR_SPAN_CHECK {
            return Ok((false, has_intents));
        }
        let found = self.engine.scan(Keyspace::Data, &span).next().transpose();
        Ok((found.map_err(|error| self.on_engine_error(error))?.is_none(), has_intents))
    }

    /// Aborts a permanently refused attempt. The same entry replaces its intents, if it has any.
    fn supersede(&self, batch: &mut EntryBatch, record: &RecordKey, is_by_fast: bool) -> Result<(), EarlyReply> {
        let before = self.header(record).map_err(|error| self.on_engine_error(error))?;
        let (key, message) = (record::header_key(record), RegisterMessage::DoAbort);
        batch.guard(Keyspace::Record, key.clone(), RecordHeader::guard(before.as_ref()));
        match step(before.map_or_else(RegisterMutableState::default, |header| header.core), message) {
            RegisterTransition::Become(core) => {
                let header = before.map_or_else(|| RecordHeader::decided(1, core), |header| header.next(core));
                batch.put(Keyspace::Record, key, header.encode());
                batch.delete(Keyspace::Record, record::plan_key(record));
                Ok(())
            }
            RegisterTransition::Keep if before.is_some_and(|header| header.core.state == RegisterState::Aborted) => {
                // On path FAST, a register that never voted was aborted by its first entry.
                let had_voted = before.is_some_and(|header| header.seq > 1) && !planted("aborted-vote-superseded");
                if had_voted && !is_by_fast { Err(Box::new(Reply::Aborted)) } else { Ok(()) }
            }
            RegisterTransition::Keep | RegisterTransition::Corrupt => {
                Err(register_contradiction_error(record, before.as_ref(), message))
            }
        }
    }

    /// Blocks later readers of the keys of a vote that a read timestamp refused, until the next attempt arrives.
    fn claim_keys_for_retry(self: &Arc<Self>, record: &RecordKey, prepare: &PrepareRequest) {
        let Some(keys) = self.state.lock().claim_keys_for_retry(prepare, &latch_key(record)) else { return };
        let claim = KeyClaimGuard { participant: self.clone(), attempt: record.attempt, keys };
        let (runtime, lasts) = (self.runtime.clone(), KEY_CLAIM_DURATION + 3 * self.seams.round_trip());
        self.runtime.spawn(async move {
            runtime.sleep(lasts).await;
            drop(claim);
        });
    }

    /// Makes a refusal durable: NONE and PENDING become ABORTED. A register in any other state is the answer instead.
    pub(in crate::participant) async fn persist_refusal(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        reason: EarlyReply,
    ) -> Result<Reply, EarlyReply> {
        match self.transition(view, record, RegisterMessage::Settle).await? {
            Reply::Aborted => Err(reason),
            other => Ok(other),
        }
    }
}

/// The part of a register that the coordinator needs.
pub(in crate::participant) fn vote_reply(header: &RecordHeader) -> Reply {
    Reply::Register(RecordHeader::register(Some(header), ImmutableRecordPart::default()))
}

fn plan_of(prepare: &PrepareRequest, header: &RecordHeader) -> ImmutableRecordPart {
    ImmutableRecordPart {
        participants: prepare.participants.clone(),
        acceptors: prepare.acceptors.clone(),
        // Recovery refreshes reads only at an ID of its own choice.
        reads: if header.core.is_fast() { Vec::new() } else { prepare.reads.clone() },
        foreign_reads: prepare.foreign_reads,
        catalog_id: prepare.catalog_id,
        detached: prepare.detached.clone(),
    }
}

pub(super) fn next_header(
    before: Option<&RecordHeader>,
    prepare: &PrepareRequest,
    min_commit_id: TxnId,
    state: RegisterState,
) -> RecordHeader {
    let min_commit_id = before.map_or(min_commit_id, |header| header.core.min_commit_id.max(min_commit_id));
    let core = RegisterMutableState { state, min_commit_id, ..RegisterMutableState::default() };
    RecordHeader {
        seq: before.map_or(1, |header| header.seq + 1),
        core,
        start: prepare.meta.start,
        read_id: prepare.meta.read_id,
    }
}
