//! Path FAST: several ranges in one Raft round.
//!
//! ```text
//!   gateway      C := oracle, reads elsewhere are promised at C
//!   1 PrepareFast(C) ──► NONE ──► PREPARED(C)    all of them: the outcome is COMMIT, client answered
//!                                 refused        for ever: the outcome is ABORT
//!   2 DoCommit(C) / DoAbort                      behind the client's back, until acknowledged
//!
//!   refused for its ID:
//!   3 PrepareFast(n+1, C', supersedes n) ──► one entry: n ABORTED (if NONE too), n+1 PREPARED(C')
//! ```
//! A push costs a request, an ID and a round: the next attempt does not wait for the abort of the refused one. Meanwhile
//! these votes keep later readers away, and where the attempt was refused, a claim does.
//!
//! There is no separate decision: the outcome is what the registers say together. A coordinator that misses a vote
//! therefore does not abort; it inquires like any other terminator, which makes the missing register ABORTED if it is still
//! NONE.
//!
//! Invariant: DoAbort is sent, and an attempt superseded, only after a participant has refused for ever, or is ABORTED.

use super::outcome::{Abort, Coordinator};
use super::patience::Patience;
use super::terminate::Members;
use super::three_phase::Decision;
use super::votes::Refusal;
use crate::api::{Holding, Prepare, Request};
use crate::error::{Result, RetryReason};
use crate::router::Route;
use crate::trace::{Phase, Recorder};
use crate::{Attempt, TxnId};
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Writes that are evaluated before the first range proposes them, so that all that are led here share an fsync. More would
/// keep the other commits of this node waiting. (The phases of three-phase commit got slower by it, not faster.)
const MOST_TOGETHER: usize = 64;

impl Coordinator {
    /// Commits at `commit_id` over the ranges of `prepares`, where all reads of other ranges have been promised. Those of
    /// `holdings`, by part key, are asked whether they still have these locks. If the ID was too low, what is left of the attempt
    /// comes back with the decision.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when a participant cannot be reached.
    pub(crate) async fn commit_fast(
        &self,
        attempt: Attempt,
        mut prepares: Vec<(Arc<Route>, Prepare)>,
        holdings: &BTreeMap<Vec<u8>, Holding>,
        commit_id: TxnId,
        recorder: &Recorder,
    ) -> Result<(Decision, Option<Refused>)> {
        let participants: Vec<Vec<u8>> = prepares.iter().map(|(_, prepare)| prepare.part_key.clone()).collect();
        for (_, prepare) in &mut prepares {
            prepare.commit_id = commit_id;
            prepare.participants.clone_from(&participants);
            prepare.acceptors.clear();
        }
        let make = |prepare: Prepare| match holdings.get(&prepare.part_key) {
            Some(holding) => Request::PrepareFastHolding(prepare, *holding),
            None => Request::PrepareFast(prepare),
        };
        let keys = prepares.iter().map(|(_, prepare)| prepare.writes.len()).sum::<usize>();
        let votes = self.votes(&prepares, (Phase::PrepareFast, Patience::shortest(keys)), make, recorder);
        match if keys <= MOST_TOGETHER { self.router.together(votes).await } else { votes.await } {
            Ok(_) => {
                self.pause_if_armed(attempt, &participants).await;
                self.spread(attempt, participants, Some(commit_id));
                Ok((Decision::Committed(commit_id), None))
            }
            Err(Refusal::No(abort)) => {
                let refused = Refused { coordinator: self.clone(), attempt, participants };
                let pushed = matches!(abort, Abort::Pushed { .. });
                Ok((Decision::Aborted(abort), pushed.then_some(refused)))
            }
            Err(Refusal::Open(_)) if planted("fast-aborted-unasked") => {
                self.spread(attempt, participants, None);
                Ok((Decision::Aborted(Abort::Conflict(RetryReason::Aborted)), None))
            }
            Err(Refusal::Open(_)) if planted("superseded-unasked") => {
                let refused = Refused { coordinator: self.clone(), attempt, participants };
                Ok((Decision::Aborted(Abort::Pushed { above: commit_id }), Some(refused)))
            }
            Err(Refusal::Open(abort)) => {
                let members = Members { participants: &participants, acceptors: &[] };
                Ok((self.end(attempt, members, abort, recorder).await?, None))
            }
        }
    }
}

/// What is left of an attempt on path FAST that was refused for ever: votes. Dropped, their participants are told; unless
/// the next attempt has superseded them.
#[derive(Debug)]
pub(crate) struct Refused {
    coordinator: Coordinator,
    attempt: Attempt,
    participants: Vec<Vec<u8>>,
}

impl Refused {
    pub fn attempt(&self) -> Attempt {
        self.attempt
    }

    /// Whether these are its participants: an attempt over the same ranges can supersede it.
    pub fn is_of(&self, mut part_keys: impl Iterator<Item = Vec<u8>>) -> bool {
        self.participants.iter().all(|own| part_keys.next().as_ref() == Some(own)) && part_keys.next().is_none()
    }

    /// All participants have taken the next attempt in its place.
    pub fn superseded(mut self) {
        self.participants.clear();
    }
}

impl Drop for Refused {
    fn drop(&mut self) {
        // Outside of a runtime the node is ending; the ranges will recover it.
        if !self.participants.is_empty() && tokio::runtime::Handle::try_current().is_ok() {
            self.coordinator.spread(self.attempt, std::mem::take(&mut self.participants), None);
        }
    }
}
