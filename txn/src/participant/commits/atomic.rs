//! A commit over several ranges whose only voter is this node: their versions go into the log as one batch, without votes.
//!
//! ```text
//!   latch in every range ─► validate in every range ─► one entry each, one append ─► applied ─► latches released
//! ```
//! The log writes a batch completely or not at all, and an entry that the only voter has written is raft-committed. With more
//! voters an election could keep the entry of one range and drop that of another; the store refuses such a batch.
//!
//! Each range applies its entry alone, so no guard may fail. Therefore the writes are evaluated over the engine, never on top of
//! an entry in flight, and the marker is looked up under its latch. Only the anchor gets a marker: it answers for the
//! commit token, and a call within the process is never replayed. Later attempts of a token take path FAST, since the
//! token's record can be closed without that latch.
//!
//! Invariant: the commit holds no latch while it waits for one.
//! Invariant: after a refusal nothing is written or in flight, so the same attempt may go on to vote.

use super::registers::latch_key;
use crate::api::{HeldLocks, PrepareRequest, RangeRequest, RecordKey, Reply, Request};
use crate::lock::SpanChangeStatus;
use crate::mvcc::EntryBatch;
use crate::participant::admit::{Blocker, EvaluationBase};
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use futures::future::join_all;
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use std::sync::Arc;

/// Maximum number of waits for keys. Then the commit falls back to path FAST, whose votes hold their keys in each
/// range.
const MAX_KEY_WAITS: usize = 4;

/// How an atomic commit ended.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum AtomicOutcome {
    /// With the Raft index of each range's entry.
    Committed(Vec<u64>),
    /// The range at this index refused; nothing was written.
    Refused(usize, Reply),
    /// The outcome is unknown; the anchor's marker has it.
    InDoubt,
    /// The entries had different effects, which the rules above exclude.
    Torn,
}

/// The part of a commit in one range.
struct RangeCommitPart {
    participant: Arc<Participant>,
    view: ReplicaView,
    record: RecordKey,
    prepare: PrepareRequest,
    holding: Option<HeldLocks>,
}

type AdmittedPart = (LatchGuard, Vec<SpanChangeStatus>);
type IndexedRefusal = (usize, EarlyReply);

impl Participant {
    /// Whether no other replica of the range can be elected.
    pub(crate) fn is_only_voter(&self) -> bool {
        self.store.view(self.range).is_some_and(|view| view.descriptor.only_voter() == Some(self.node))
    }
}

/// Carries out all of these requests for path ONE, or none. They are of the first attempt of one transaction, and the first is
/// that of its anchor.
pub(crate) async fn commit_atomically(requests: Vec<(Arc<Participant>, RangeRequest)>) -> AtomicOutcome {
    match evaluate(requests).await {
        Ok(entries) => propose(entries).await,
        Err((place, halt)) => AtomicOutcome::Refused(place, *halt),
    }
}

async fn evaluate(
    requests: Vec<(Arc<Participant>, RangeRequest)>,
) -> Result<Vec<(RangeCommitPart, PendingEntry)>, IndexedRefusal> {
    let accept =
        |(place, (participant, request))| RangeCommitPart::accept(participant, request).map_err(|halt| (place, halt));
    let shares = requests.into_iter().enumerate().map(accept).collect::<Result<Vec<_>, _>>()?;
    let admitted = admit_all(&shares).await?;
    let mut entries = Vec::with_capacity(shares.len());
    for (place, (mut share, admitted)) in shares.into_iter().zip(admitted).enumerate() {
        let entry = share.build_entry(admitted, place == 0).map_err(|halt| (place, halt))?;
        entries.push((share, entry));
    }
    Ok(entries)
}

/// Latches the keys of all shares.
async fn admit_all(shares: &[RangeCommitPart]) -> Result<Vec<AdmittedPart>, IndexedRefusal> {
    for _ in 0..MAX_KEY_WAITS {
        let admitted: Vec<AdmittedPart> = shares.iter().map_while(RangeCommitPart::admit_now).collect();
        let place = admitted.len();
        let Some(blocked) = shares.get(place) else { return Ok(admitted) };
        drop(admitted);
        blocked.await_admissible().await.map_err(|halt| (place, halt))?;
    }
    Err((0, Box::new(Reply::NotReady)))
}

async fn propose(entries: Vec<(RangeCommitPart, PendingEntry)>) -> AtomicOutcome {
    let Some(batcher) = entries.first().map(|(share, _)| share.participant.batcher.clone()) else {
        return AtomicOutcome::Committed(Vec::new());
    };
    let (mut proposals, mut outcomes) = (Vec::with_capacity(entries.len()), Vec::with_capacity(entries.len()));
    for (RangeCommitPart { participant, prepare, .. }, entry) in entries {
        let (commit_id, committer) = (prepare.commit_id, prepare.meta.owner());
        let (proposal, outcome) = participant.prepare_proposal(entry, move |state| {
            state.record_seen_id(commit_id);
            state.unlock_committed(committer);
        });
        proposals.push(proposal);
        outcomes.push(outcome);
    }
    batcher.propose_atomically(proposals);
    combine_outcomes(&join_all(outcomes).await)
}

fn combine_outcomes(outcomes: &[Result<EntryApplyOutcome, EarlyReply>]) -> AtomicOutcome {
    let (mut indexes, mut unproposed) = (Vec::with_capacity(outcomes.len()), 0);
    for outcome in outcomes {
        match outcome.as_ref().map_err(AsRef::as_ref) {
            Ok(EntryApplyOutcome::Yes(index)) => indexes.push(*index),
            Err(Reply::NotLeader { maybe_applied: false, .. }) => unproposed += 1,
            Ok(EntryApplyOutcome::Guard(_)) | Err(Reply::EpochMismatch { .. }) => return AtomicOutcome::Torn,
            Err(_) => {}
        }
    }
    match outcomes.len() {
        all if all == indexes.len() => AtomicOutcome::Committed(indexes),
        all if all == unproposed => AtomicOutcome::Refused(0, Reply::NotReady),
        _ => AtomicOutcome::InDoubt,
    }
}

impl RangeCommitPart {
    fn accept(participant: Arc<Participant>, request: RangeRequest) -> Result<RangeCommitPart, EarlyReply> {
        let view = participant.accept(&request)?;
        let (prepare, holding) = match request.request {
            Request::CommitOne(prepare) if prepare.token.is_none() => (prepare, None),
            Request::CommitOneHolding(prepare, holding) if prepare.token.is_none() => (prepare, Some(holding)),
            _ => return Err(Box::new(Reply::Declined)),
        };
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        Ok(RangeCommitPart { participant, view, record, prepare, holding })
    }

    fn try_admit(&self, state: &mut ParticipantState, latch: &[u8]) -> Result<Vec<SpanChangeStatus>, Blocker> {
        let over = if planted("atomic-on-top") { EvaluationBase::Proposed } else { EvaluationBase::Applied };
        state.admit_commit(&self.prepare, latch, over)
    }

    fn admit_now(&self) -> Option<AdmittedPart> {
        let latch = latch_key(&self.record);
        let changes = self.try_admit(&mut self.participant.state.lock(), &latch).ok()?;
        Some((self.participant.take_latch_guard(latch, &self.prepare), changes))
    }

    /// Returns when the share could be admitted, or with the reason why it never will be.
    async fn await_admissible(&self) -> Result<(), EarlyReply> {
        let latch = latch_key(&self.record);
        self.participant.admit(&self.view, self.record.attempt, |state| self.try_admit(state, &latch)).await?;
        drop(self.participant.take_latch_guard(latch, &self.prepare));
        Ok(())
    }

    /// Validates the share, and moves its writes into an entry.
    fn build_entry(&mut self, (latched, changes): AdmittedPart, is_anchor: bool) -> Result<PendingEntry, EarlyReply> {
        let RangeCommitPart { participant, view, record, prepare, holding } = self;
        // A split may have been applied since the request was accepted; none begins while keys are latched.
        let generation = participant.current_view(view.descriptor.generation)?.descriptor.generation;
        participant.check_locks_held(holding.as_ref())?;
        participant.check_unchanged(&prepare.reads, changes, (prepare.meta.read_id, prepare.commit_id))?;
        let mut batch = EntryBatch::with_capacity(prepare.writes.len());
        if is_anchor {
            let is_settled = participant.header(record).map_err(|error| participant.on_engine_error(error))?.is_some();
            if is_settled && !planted("atomic-marker-unread") {
                return Err(Box::new(Reply::Aborted));
            }
            participant.add_commit_marker(&mut batch, record, prepare)?;
        }
        // The store takes no block of versions in an atomic proposal.
        participant.versions(
            &mut batch,
            None,
            std::mem::take(&mut prepare.writes),
            record.attempt,
            prepare.commit_id,
        )?;
        Ok(PendingEntry {
            latched: Some(latched),
            wrote: Some(prepare.commit_id),
            ..PendingEntry::new(generation, batch)
        })
    }
}
