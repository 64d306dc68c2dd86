//! The gateway's side of a commit over ranges whose only voter is this node; `participant/commits/atomic.rs` has the rules.

use super::outcome::{AbortReason, Coordinator};
use super::three_phase::CommitDecision;
use crate::api::{HeldLocks, PrepareRequest, RangeRequest, RecordKey, Reply, Request};
use crate::error::{Error, Result, RetryReason};
use crate::participant::{AtomicOutcome, commit_atomically};
use crate::router::{Route, SendOutcome, SendResult};
use crate::trace::{RequestPhase, StepRecorder};
use crate::{Attempt, TxnId};
use std::collections::BTreeMap;
use std::sync::Arc;

impl Coordinator {
    /// Commits at `commit_id` in one step; all reads of other ranges are already recorded at that ID. `None` if an
    /// atomic commit is not possible. The attempt leaves nothing behind in that case, or after an abort.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the store has stopped meanwhile.
    pub(crate) async fn commit_atomic(
        &self,
        attempt: Attempt,
        prepares: &[(Arc<Route>, PrepareRequest)],
        holdings: &BTreeMap<Vec<u8>, HeldLocks>,
        commit_id: TxnId,
        recorder: &StepRecorder,
    ) -> Result<Option<CommitDecision>> {
        let ask = |(route, prepare): &(Arc<Route>, PrepareRequest)| {
            let (range, generation) = (route.descriptor.id, route.descriptor.generation);
            let participant = self.router.participants.get(range).filter(|participant| participant.is_only_voter())?;
            let prepare = PrepareRequest { commit_id, ..prepare.clone() };
            let request = match holdings.get(&prepare.part_key) {
                Some(holding) => Request::CommitOneHolding(prepare, *holding),
                None => Request::CommitOne(prepare),
            };
            Some((participant, RangeRequest { range, generation, request }))
        };
        // An armed pause stops a commit between its votes and its outcome, and an atomic commit has no votes.
        let Some((_, anchor)) = prepares.first().filter(|_| !self.pause.is_armed()) else { return Ok(None) };
        let Some(requests) = prepares.iter().map(ask).collect() else { return Ok(None) };
        let at = recorder.now();
        let note = |place: usize, reply: Reply| {
            let ((route, prepare), answer) = (&prepares[place], SendOutcome::Reply(reply));
            let delivery = SendResult { answer, in_doubt: false, calls: 0 };
            recorder.record_answer(at, RequestPhase::CommitOne, (route.descriptor.id, &prepare.part_key), &delivery);
        };
        match commit_atomically(requests).await {
            AtomicOutcome::Committed(indexes) => {
                for (place, index) in indexes.into_iter().enumerate() {
                    note(place, Reply::Committed { commit_id, index });
                }
                recorder.count_raft_round();
                Ok(Some(CommitDecision::Committed(commit_id)))
            }
            AtomicOutcome::Refused(place, reply) => {
                Ok(abort_reason_for(&reply).inspect(|_| note(place, reply)).map(CommitDecision::Aborted))
            }
            AtomicOutcome::InDoubt => {
                let settled =
                    self.settle_one_range_attempt(RecordKey { part_key: anchor.part_key.clone(), attempt }).await?;
                Ok(Some(settled.map_or(
                    CommitDecision::Aborted(AbortReason::Conflict(RetryReason::Aborted)),
                    CommitDecision::Committed,
                )))
            }
            AtomicOutcome::Torn => {
                tracing::error!(%attempt, "an entry of an atomic commit had no effect");
                Err(Error::Ambiguous)
            }
        }
    }
}

/// The abort that a refusal means; `None` if votes may still succeed.
fn abort_reason_for(refusal: &Reply) -> Option<AbortReason> {
    Some(match *refusal {
        Reply::NeedHigherId { above } => AbortReason::Pushed { above },
        Reply::TooOld { floor } => AbortReason::TooOld { floor },
        Reply::ReadInvalid { .. } => AbortReason::Conflict(RetryReason::ReadConflict),
        Reply::WriteConflict { newest, .. } => AbortReason::Conflict(RetryReason::WriteConflict { newest }),
        Reply::LocksLost => AbortReason::Conflict(RetryReason::LocksLost),
        Reply::Aborted => AbortReason::Conflict(RetryReason::Aborted),
        _ => return None,
    })
}
