//! The gateway's side of a commit over ranges whose only voter is this node; `participant/atomic.rs` has the rules.

use super::outcome::{Abort, Coordinator};
use super::three_phase::Decision;
use crate::api::{Holding, Prepare, RangeRequest, RecordKey, Reply, Request};
use crate::error::{Error, Result, RetryReason};
use crate::participant::{Atomic, commit_atomically};
use crate::router::{Answer, Delivery, Route};
use crate::trace::{Phase, Recorder};
use crate::{Attempt, TxnId};
use std::collections::BTreeMap;
use std::sync::Arc;

impl Coordinator {
    /// Commits at `commit_id` in one step; all reads of other ranges are already promised at that ID. `None` if an
    /// atomic commit is not possible. The attempt leaves nothing behind in that case, or after an abort.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the store has stopped meanwhile.
    pub(crate) async fn commit_atomic(
        &self,
        attempt: Attempt,
        prepares: &[(Arc<Route>, Prepare)],
        holdings: &BTreeMap<Vec<u8>, Holding>,
        commit_id: TxnId,
        recorder: &Recorder,
    ) -> Result<Option<Decision>> {
        let ask = |(route, prepare): &(Arc<Route>, Prepare)| {
            let (range, generation) = (route.descriptor.id, route.descriptor.generation);
            let participant = self.router.participants.get(range).filter(|participant| participant.votes_alone())?;
            let prepare = Prepare { commit_id, ..prepare.clone() };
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
            let ((route, prepare), answer) = (&prepares[place], Answer::Reply(reply));
            let delivery = Delivery { answer, in_doubt: false, calls: 0 };
            recorder.answered(at, Phase::CommitOne, (route.descriptor.id, &prepare.part_key), &delivery);
        };
        match commit_atomically(requests).await {
            Atomic::Committed(indexes) => {
                for (place, index) in indexes.into_iter().enumerate() {
                    note(place, Reply::Committed { commit_id, index });
                }
                recorder.round();
                Ok(Some(Decision::Committed(commit_id)))
            }
            Atomic::Refused(place, reply) => {
                Ok(abort_for(&reply).inspect(|_| note(place, reply)).map(Decision::Aborted))
            }
            Atomic::InDoubt => {
                let settled = self.settle(RecordKey { part_key: anchor.part_key.clone(), attempt }).await?;
                Ok(Some(settled.map_or(Decision::Aborted(Abort::Conflict(RetryReason::Aborted)), Decision::Committed)))
            }
            Atomic::Torn => {
                tracing::error!(%attempt, "an entry of an atomic commit had no effect");
                Err(Error::Ambiguous)
            }
        }
    }
}

/// The abort that a refusal means; `None` if votes may still succeed.
fn abort_for(refusal: &Reply) -> Option<Abort> {
    Some(match *refusal {
        Reply::NeedHigherId { above } => Abort::Pushed { above },
        Reply::TooOld { floor } => Abort::TooOld { floor },
        Reply::ReadInvalid { .. } => Abort::Conflict(RetryReason::ReadConflict),
        Reply::WriteConflict { newest, .. } => Abort::Conflict(RetryReason::WriteConflict { newest }),
        Reply::LocksLost => Abort::Conflict(RetryReason::LocksLost),
        Reply::Aborted => Abort::Conflict(RetryReason::Aborted),
        _ => return None,
    })
}
