//! Proposes entries, and cleans up after them even if the caller is cancelled.

use super::locks::reclaim::RevocationReason;
use super::service::{EarlyReply, Participant};
use super::state::{ParticipantState, WHOLE_RANGE_WAIT_KEY};
use super::upkeep::collect::FloorRaiseGuard;
use crate::api::{RecordKey, Reply};
use crate::mvcc::EntryBatch;
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_net::runtime::box_in_place;
use quorate_storage::range::AdminAction;
use quorate_storage::store::{Proposal, SiblingTag};
use quorate_storage::{Command, NodeId, ProposalOutcome, invariant};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use tokio::sync::oneshot;

/// Latches that a request holds; dropping it releases them.
pub(super) struct LatchGuard {
    participant: Arc<Participant>,
    record: Option<Vec<u8>>,
    keys: Vec<Vec<u8>>,
    /// Whether the whole range is latched.
    whole: bool,
    /// The attempt whose proposed versions have replaced the latches.
    proposed: Option<Attempt>,
    /// The ID of the versions that were written to the keys.
    wrote: Option<TxnId>,
}

impl LatchGuard {
    /// Takes over the latches of a record and of keys.
    pub fn new(participant: &Arc<Participant>, record: Vec<u8>, keys: Vec<Vec<u8>>) -> LatchGuard {
        let mut latched = LatchGuard::empty(participant);
        (latched.record, latched.keys) = (Some(record), keys);
        latched
    }

    /// An empty set of latches.
    pub fn empty(participant: &Arc<Participant>) -> LatchGuard {
        let participant = participant.clone();
        LatchGuard { participant, record: None, keys: Vec::new(), whole: false, proposed: None, wrote: None }
    }

    /// Takes over a key that has been latched.
    pub fn add(&mut self, key: Vec<u8>) {
        self.keys.push(key);
    }

    /// Whether it has latched keys one by one.
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Takes over the latch of the whole range.
    pub fn for_whole_range(participant: &Arc<Participant>) -> LatchGuard {
        let mut latched = LatchGuard::empty(participant);
        latched.whole = true;
        latched
    }

    fn is_held(&self, state: &ParticipantState) -> bool {
        (state.frozen || !self.whole) && self.keys.iter().chain(&self.record).all(|key| state.latches.is_held(key))
    }
}

impl Drop for LatchGuard {
    fn drop(&mut self) {
        let mut state = self.participant.state.lock();
        if self.whole {
            state.frozen = false;
            state.wake(WHOLE_RANGE_WAIT_KEY);
        }
        state.unlatch(std::mem::take(&mut self.keys), self.proposed, self.wrote);
        if let Some(record) = &self.record {
            state.unlatch_record(record, self.wrote);
        }
    }
}

/// An entry to be proposed.
pub(super) struct PendingEntry {
    pub generation: u64,
    pub batch: EntryBatch,
    pub admin: Option<AdminAction>,
    /// Held until the outcome is known.
    pub latched: Option<LatchGuard>,
    /// Likewise: the floors that the entry raises stay pending until then.
    pub raising: Option<FloorRaiseGuard>,
    /// The ID of the versions that the entry writes to the latched keys.
    pub wrote: Option<TxnId>,
    /// Versions of this attempt that others may write on top of as soon as the entry is proposed.
    pub open: Option<(Attempt, Vec<(Vec<u8>, Bytes)>)>,
    /// The holder whose intents all become versions at this ID. Requests need not wait for the entry to be applied.
    pub commits: Option<(RecordKey, TxnId)>,
    /// No request waits for it, so it may be delayed to share a batch.
    pub can_wait: bool,
    /// Groups the entry with those proposed to other ranges at the same time.
    pub siblings: Option<SiblingTag>,
}

impl PendingEntry {
    /// An entry that a request waits for, with nothing latched.
    pub fn new(generation: u64, batch: EntryBatch) -> PendingEntry {
        let (admin, latched, raising, wrote, open, commits, can_wait, siblings) = Default::default();
        PendingEntry { generation, batch, admin, latched, raising, wrote, open, commits, can_wait, siblings }
    }
}

/// The result of applying a raft-committed entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryApplyOutcome {
    /// It had its effect, at this Raft index.
    Yes(u64),
    /// The guard at this position did not hold.
    Guard(usize),
}

/// The proposer's handle on a proposal.
struct ProposalHandle {
    answer: oneshot::Receiver<ProposalOutcome>,
    /// The greatest ID that was known to be handed out before.
    seen: TxnId,
}

/// A proposal in flight. If it is dropped, a task finishes it.
struct InFlightProposal {
    future: Option<Pin<Box<dyn Future<Output = ProposalOutcome> + Send>>>,
}

impl Future for InFlightProposal {
    type Output = ProposalOutcome;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<ProposalOutcome> {
        let Some(future) = &mut self.future else {
            return Poll::Ready(ProposalOutcome::Stopped);
        };
        let outcome = std::task::ready!(future.as_mut().poll(context));
        self.future = None;
        Poll::Ready(outcome)
    }
}

impl Drop for InFlightProposal {
    fn drop(&mut self) {
        let Some(future) = self.future.take() else { return };
        // Outside of a runtime the process is ending, and with it this leadership.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(future);
        }
    }
}

impl Participant {
    /// Proposes an entry; `applied` runs under the mutex once it is applied, before its latches are released.
    pub(super) async fn propose(
        self: &Arc<Self>,
        mut entry: PendingEntry,
        applied: impl FnOnce(&mut ParticipantState) + Send + 'static,
    ) -> Result<EntryApplyOutcome, EarlyReply> {
        let (proposal, pending) = self.take_proposal(&mut entry);
        self.batcher.propose(proposal, !entry.can_wait);
        // Only now may other entries be evaluated on top of this one: they follow it in the log.
        if let (Some(latched), Some(id), Some((attempt, versions))) =
            (&mut entry.latched, entry.wrote, entry.open.take())
        {
            latched.proposed = Some(attempt);
            self.state.lock().on_versions_proposed(attempt, id, versions);
        }
        if let Some((record, commit_id)) = &entry.commits {
            self.state.lock().on_early_commit(record, *commit_id);
        }
        let outcome = self.track_in_flight(entry, pending, applied).await;
        self.interpret_outcome(outcome)
    }

    /// As [`Participant::propose`], for a caller that hands the proposal to the store itself.
    pub(super) fn prepare_proposal<F: FnOnce(&mut ParticipantState) + Send + 'static>(
        self: Arc<Self>,
        mut entry: PendingEntry,
        applied: F,
    ) -> (Proposal, impl Future<Output = Result<EntryApplyOutcome, EarlyReply>> + use<F>) {
        let (proposal, pending) = self.take_proposal(&mut entry);
        let under_way = self.track_in_flight(entry, pending, applied);
        (proposal, async move { self.interpret_outcome(under_way.await) })
    }

    /// Takes the command out of an entry.
    fn take_proposal(&self, entry: &mut PendingEntry) -> (Proposal, ProposalHandle) {
        let EntryBatch { guards, ops } = std::mem::take(&mut entry.batch);
        let command = Command { generation: entry.generation, term: self.term, guards, ops, admin: entry.admin.take() };
        let (reply, answer) = oneshot::channel();
        let pending = ProposalHandle { answer, seen: self.state.lock().max_seen };
        (Proposal { range: self.range, command, siblings: entry.siblings, reply }, pending)
    }

    fn track_in_flight(
        self: &Arc<Self>,
        entry: PendingEntry,
        pending: ProposalHandle,
        applied: impl FnOnce(&mut ParticipantState) + Send + 'static,
    ) -> InFlightProposal {
        InFlightProposal {
            future: Some(box_in_place(|| self.clone().await_and_finish_proposal(entry, pending, applied))),
        }
    }

    fn interpret_outcome(&self, outcome: ProposalOutcome) -> Result<EntryApplyOutcome, EarlyReply> {
        match outcome {
            ProposalOutcome::Applied { index } => Ok(EntryApplyOutcome::Yes(index)),
            ProposalOutcome::GuardFailed { guard } => Ok(EntryApplyOutcome::Guard(guard)),
            ProposalOutcome::GenerationMismatch(descriptor) => {
                Err(Box::new(Reply::EpochMismatch { descriptors: vec![*descriptor] }))
            }
            ProposalOutcome::NotLeader { leader } => Err(not_leader_reply(leader, false)),
            ProposalOutcome::Ambiguous => Err(self.not_leader_reply(true)),
            ProposalOutcome::TooLarge => Err(Box::new(Reply::Failed("a proposal is larger than the log takes".into()))),
            ProposalOutcome::Stopped => Err(Box::new(Reply::Failed("the store stopped".into()))),
        }
    }

    async fn await_and_finish_proposal(
        self: Arc<Self>,
        PendingEntry { mut latched, raising, wrote, can_wait, .. }: PendingEntry,
        ProposalHandle { answer, seen }: ProposalHandle,
        applied: impl FnOnce(&mut ParticipantState) + Send,
    ) -> ProposalOutcome {
        let outcome = match can_wait {
            true => self.batcher.await_delayed_outcome(answer, &self.runtime).await,
            false => answer.await.unwrap_or(ProposalOutcome::Stopped),
        };
        match &outcome {
            ProposalOutcome::Applied { .. } => {
                // The entry was committed in this term after `seen` was handed out: as good as a confirming round.
                self.confirmed.fetch_max(seen.0, Ordering::AcqRel);
                let mut state = self.state.lock();
                invariant!(
                    latched.as_ref().is_none_or(|it| it.is_held(&state)),
                    "a latch ended before its entry was applied"
                );
                invariant!(wrote.is_none_or(|id| id > state.floor), "a commit is applied at or below the floor");
                applied(&mut state);
                self.register_for_housekeeping(&mut state);
                drop(state);
                if let Some(latched) = &mut latched {
                    latched.wrote = wrote;
                }
            }
            // The entry may still be applied in a later term, so this leader must stop answering.
            ProposalOutcome::Ambiguous | ProposalOutcome::Stopped => self.step_down(),
            _ => {
                // The next holders of the locks that were passed on early wait for these latches.
                if let Some(attempt) = latched.as_ref().and_then(|latched| latched.proposed) {
                    box_in_place(|| self.clone().revoke(vec![attempt], RevocationReason::FailedCommit)).await;
                }
            }
        }
        drop((latched, raising));
        outcome
    }
}

fn not_leader_reply(leader: Option<NodeId>, maybe_applied: bool) -> EarlyReply {
    Box::new(Reply::NotLeader { leader, maybe_applied })
}
