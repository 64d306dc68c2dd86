//! Registers of three-phase commit and markers of path ONE, and their transitions.
//!
//! Invariant: the latch of a record is held by any request that changes its register before it is decided, or reads it
//! together with its plan.

use crate::TxnId;
use crate::api::{ParticipantRegister, PrepareRequest, RecordKey, RegisterState, Reply};
use crate::commit::{RegisterMessage, RegisterMutableState, RegisterTransition, step, step_arbiter};
use crate::mvcc::EntryBatch;
use crate::participant::admit::Blocker;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, ImmutableRecordPart, RecordHeader};
use quorate_storage::store::{ReplicaView, SiblingTag};
use quorate_storage::{Error, Keyspace, invariant};
use std::sync::Arc;

/// How often a transition starts over because the register changed between evaluation and apply.
pub(super) const MAX_TRANSITION_RETRIES: usize = 8;

/// The key under which a record is latched. No user key begins with 00.
pub(in crate::participant) fn latch_key(record: &RecordKey) -> Vec<u8> {
    [&[0][..], &record::header_key(record)].concat()
}

/// The latch key of the record that the vote of `prepare` supersedes. Holding it orders concurrent reads and changes of
/// that record before or after the vote.
pub(in crate::participant) fn superseded_latch(prepare: &PrepareRequest) -> Option<Vec<u8>> {
    prepare.superseded_record().map(|record| latch_key(&record))
}

/// A decided header as the answer to a one-range commit.
pub(super) fn outcome_of(header: &RecordHeader) -> Reply {
    match header.core.state {
        RegisterState::Committed => Reply::Committed { commit_id: header.core.commit_id, index: 0 },
        RegisterState::Aborted => Reply::Aborted,
        _ => Reply::Register(RecordHeader::register(Some(header), ImmutableRecordPart::default())),
    }
}

impl Participant {
    /// Passes a message to a register, and answers with the resulting register, or for [`RegisterMessage::Settle`] with the
    /// outcome.
    pub(in crate::participant) async fn transition(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        message: RegisterMessage,
    ) -> Result<Reply, EarlyReply> {
        let _latched = self.latch_record(view, record, || Ok(self.header(record)?.is_some())).await?;
        self.transition_latched(view, record, message).await
    }

    /// Latches a record that `exists` or that may still be created.
    pub(in crate::participant) async fn latch_record(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        exists: impl Fn() -> Result<bool, Error>,
    ) -> Result<LatchGuard, EarlyReply> {
        loop {
            let latch = latch_key(record);
            let remembered = self
                .admit(view, record.attempt, |state| {
                    state.admit_record(record.attempt, &latch)?;
                    Ok(state.check_attempt_floor(record.attempt))
                })
                .await?;
            let latched = LatchGuard::new(self, latch, Vec::new());
            match (exists().map_err(|error| self.on_engine_error(error))?, remembered) {
                (false, Err(Blocker::Forgotten)) => return Err(Box::new(Reply::Forgotten)),
                (false, Err(_)) => {
                    // The floor is being raised past the attempt; wait to see whether that succeeds.
                    drop(latched);
                    self.admit(view, record.attempt, |state| match state.check_attempt_floor(record.attempt) {
                        Err(Blocker::Forgotten) => Ok(()),
                        other => other,
                    })
                    .await?;
                }
                _ => return Ok(latched),
            }
        }
    }

    /// Passes a message to a latched register, which may be created if it does not exist.
    async fn transition_latched(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        message: RegisterMessage,
    ) -> Result<Reply, EarlyReply> {
        let generation = view.descriptor.generation;
        for _ in 0..MAX_TRANSITION_RETRIES {
            let before = self.header(record).map_err(|error| self.on_engine_error(error))?;
            let now = before.map_or_else(RegisterMutableState::default, |header| header.core);
            let stepped = if record.is_arbiter_record() { step_arbiter(now, message) } else { step(now, message) };
            let core = match stepped {
                RegisterTransition::Keep => {
                    let open = before.is_some_and(|header| !header.core.state.is_decided());
                    if open && matches!(message, RegisterMessage::Inquire { .. }) {
                        // A deposed leader may see as undecided an attempt that was decided and forgotten elsewhere.
                        self.confirm_leadership().await?;
                    }
                    match self.reply_if_unchanged(record, before.as_ref(), message)? {
                        Some(reply) => return Ok(reply),
                        None => continue,
                    }
                }
                RegisterTransition::Become(core) => core,
                RegisterTransition::Corrupt => {
                    return Err(register_contradiction_error(record, before.as_ref(), message));
                }
            };
            invariant!(self.state.lock().latches.is_held(&latch_key(record)), "a register changes without its latch");
            check_transition(now, core);
            let header = before.map_or_else(|| RecordHeader::decided(1, core), |header| header.next(core));
            let applied = if core.state.is_decided() {
                self.finish(generation, record, before.as_ref(), &header).await?
            } else {
                self.put_header(generation, record, before.as_ref(), &header).await?
            };
            if let EntryApplyOutcome::Yes(index) = applied
                && let Some(reply) = self.reply_if_unchanged(record, Some(&header), message)?
            {
                return Ok(with_log_index(reply, index));
            }
        }
        Err(Box::new(Reply::NotReady))
    }

    /// The answer to a message after which the register is `header`; `None` if it has changed meanwhile.
    fn reply_if_unchanged(
        &self,
        record: &RecordKey,
        header: Option<&RecordHeader>,
        message: RegisterMessage,
    ) -> Result<Option<Reply>, EarlyReply> {
        self.postpone_recovery(record);
        match (message, header) {
            (RegisterMessage::Settle, Some(header)) => Ok(Some(outcome_of(header))),
            (RegisterMessage::Inquire { .. }, header) => {
                let register = self.read_register(record, header).map_err(|error| self.on_engine_error(error))?;
                Ok(register.map(Reply::Register))
            }
            (_, header) => Ok(Some(Reply::Register(RecordHeader::register(header, ImmutableRecordPart::default())))),
        }
    }

    /// Writes the new header of an undecided register; its intents stay.
    async fn put_header(
        self: &Arc<Self>,
        generation: u64,
        record: &RecordKey,
        before: Option<&RecordHeader>,
        header: &RecordHeader,
    ) -> Result<EntryApplyOutcome, EarlyReply> {
        let mut batch = EntryBatch::default();
        let key = record::header_key(record);
        batch.guard(Keyspace::Record, key.clone(), RecordHeader::guard(before));
        batch.put(Keyspace::Record, key, header.encode());
        let (record, core) = (record.clone(), header.core);
        let voted = self.state.lock().intents.get(&record).and_then(|holder| holder.siblings);
        let siblings = voted.filter(|_| core.state == RegisterState::PreCommit).map(SiblingTag::next);
        let entry = PendingEntry { siblings, ..PendingEntry::new(generation, batch) };
        self.propose(entry, move |state| {
            state.intents.update(&record, &core);
            state.record_seen_id(core.commit_id);
            // Readers below the commit ID may pass now.
            state.wake_holder_waiters(&record);
        })
        .await
    }

    /// The header of a record as applied.
    pub(in crate::participant) fn header(&self, record: &RecordKey) -> Result<Option<RecordHeader>, Error> {
        let stored = self.engine.get(Keyspace::Record, &record::header_key(record))?;
        stored.map(|stored| RecordHeader::decode(&stored)).transpose()
    }

    /// Reads the whole register for a header that was just read; `None` if the header has changed since. That can
    /// happen because a deposed replica applies its successor's decision, which removes the plan.
    pub(in crate::participant) fn read_register(
        &self,
        record: &RecordKey,
        header: Option<&RecordHeader>,
    ) -> Result<Option<ParticipantRegister>, Error> {
        let plan = self.read_record_plan(record)?;
        if self.header(record)?.as_ref() != header {
            return Ok(None);
        }
        let prepared = header.is_some_and(|header| header.core.state == RegisterState::Prepared);
        if prepared && plan.participants.is_empty() {
            // Recovery would take this vote for the only one.
            return Err(Error::Damaged(format!("{}: a vote that names no participants", record.attempt)));
        }
        Ok(Some(RecordHeader::register(header, plan)))
    }

    /// The plan of a prepared attempt; empty for others.
    pub(in crate::participant) fn read_record_plan(&self, record: &RecordKey) -> Result<ImmutableRecordPart, Error> {
        let stored = self.engine.get(Keyspace::Record, &record::plan_key(record))?;
        stored.map_or_else(|| Ok(ImmutableRecordPart::default()), |stored| ImmutableRecordPart::decode(&stored))
    }

    /// Puts off the recovery of an attempt, whose coordinator or terminator is at work.
    pub(in crate::participant) fn postpone_recovery(&self, record: &RecordKey) {
        let now = self.runtime.now();
        if let Some(news) = self.state.lock().news.get_mut(record) {
            *news = now;
        }
    }
}

/// Asserts the invariants of [`crate::commit`] for a change of a register.
fn check_transition(from: RegisterMutableState, to: RegisterMutableState) {
    invariant!(!from.state.is_decided(), "a register leaves {:?}", from.state);
    invariant!(!from.is_fast() || to.state.is_decided(), "a vote of path FAST becomes {:?}", to.state);
    let is_proposal =
        |core: RegisterMutableState| matches!(core.state, RegisterState::PreCommit | RegisterState::PreAbort);
    let is_same_ballot = is_proposal(from) && is_proposal(to) && from.accepted == to.accepted;
    invariant!(!is_same_ballot || (from.state, from.commit_id) == (to.state, to.commit_id), "a ballot has two values");
    invariant!(
        to.state != RegisterState::Committed || to.commit_id >= from.min_commit_id,
        "a commit is below its vote"
    );
}

pub(super) fn with_log_index(reply: Reply, index: u64) -> Reply {
    match reply {
        Reply::Register(register) => Reply::Register(ParticipantRegister { index, ..register }),
        other => other,
    }
}

pub(super) fn register_contradiction_error(
    record: &RecordKey,
    header: Option<&RecordHeader>,
    message: RegisterMessage,
) -> EarlyReply {
    let state = header.map_or(RegisterState::None, |header| header.core.state);
    let id = header.map_or(TxnId(0), |header| header.core.commit_id);
    let text = format!("attempt {}: {message:?} contradicts a register in {state:?} at {id}", record.attempt);
    tracing::error!("{text}");
    Box::new(Reply::Failed(text))
}
