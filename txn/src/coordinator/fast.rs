//! Path FAST: several ranges in one Raft round.
//!
//! ```text
//!   gateway      C := oracle, reads elsewhere are recorded at C
//!   1 PrepareFast(C) ──► NONE ──► PREPARED(C)    all of them: the outcome is COMMIT, client answered
//!                                  refused        permanently: the outcome is ABORT
//!    2 DoCommit(C) / DoAbort                      in the background, until acknowledged
//!
//!   refused for its ID:
//!   3 PrepareFast(n+1, C', supersedes n) ──► one entry: n ABORTED (if NONE too), n+1 PREPARED(C')
//! ```
//! A push costs a request, an ID and a round: the next attempt does not wait for the abort of the refused one.
//! Meanwhile the old votes block later readers. In a range that refused the attempt, a claim (a latch kept for the next
//! attempt) does.
//!
//! There is no separate decision: the outcome is what the registers say together. A coordinator that misses a vote
//! therefore does not abort; it inquires like any other terminator, which makes the missing register ABORTED if it is still
//! NONE.
//!
//! Invariant: DoAbort is sent, and an attempt superseded, only after a participant has refused permanently, or is
//! ABORTED.

use super::outcome::{AbortReason, Coordinator};
use super::terminate::AttemptRegisters;
use super::three_phase::CommitDecision;
use super::timeout::VoteTimeout;
use super::votes::VoteRefusal;
use crate::api::{HeldLocks, PrepareRequest, Request};
use crate::error::{Result, RetryReason};
use crate::router::Route;
use crate::trace::{RequestPhase, StepRecorder};
use crate::{Attempt, TxnId};
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of writes that are evaluated before the first range proposes, so that all ranges led by this node
/// share an fsync. More would delay this node's other commits. (Three-phase commit measured slower with this, not
/// faster.)
const MAX_JOINTLY_PROPOSED_WRITES: usize = 64;

impl Coordinator {
    /// Commits at `commit_id` over the ranges of `prepares`; all reads of other ranges are already recorded at that ID.
    /// The participants in `holdings` (by part key) also check that they still hold these locks. If the ID was too low
    /// or locks were lost, the attempt's remaining votes are returned with the decision.
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when a participant cannot be reached.
    pub(crate) async fn commit_fast(
        &self,
        attempt: Attempt,
        mut prepares: Vec<(Arc<Route>, PrepareRequest)>,
        holdings: &BTreeMap<Vec<u8>, HeldLocks>,
        (commit_id, outlasts_election): (TxnId, bool),
        recorder: &StepRecorder,
    ) -> Result<(CommitDecision, Option<RefusedVotes>)> {
        let participants: Vec<Vec<u8>> = prepares.iter().map(|(_, prepare)| prepare.part_key.clone()).collect();
        for (_, prepare) in &mut prepares {
            prepare.commit_id = commit_id;
            prepare.participants.clone_from(&participants);
            prepare.acceptors.clear();
        }
        let make = |prepare: PrepareRequest| match holdings.get(&prepare.part_key) {
            Some(holding) => Request::PrepareFastHolding(prepare, *holding),
            None => Request::PrepareFast(prepare),
        };
        let keys = prepares.iter().map(|(_, prepare)| prepare.writes.len()).sum::<usize>();
        let timeout = VoteTimeout::shortest(keys).with_election(outlasts_election);
        let votes = self.collect_votes(&prepares, (RequestPhase::PrepareFast, timeout), make, recorder);
        match if keys <= MAX_JOINTLY_PROPOSED_WRITES {
            self.router.with_batched_proposals(votes).await
        } else {
            votes.await
        } {
            Ok(_) => {
                self.pause_if_armed(attempt, &participants).await;
                self.spawn_outcome_delivery(attempt, participants, Some(commit_id));
                Ok((CommitDecision::Committed(commit_id), None))
            }
            Err(VoteRefusal::No(abort)) => {
                let refused = RefusedVotes { coordinator: self.clone(), attempt, participants };
                let may_go_on =
                    matches!(abort, AbortReason::Pushed { .. } | AbortReason::Conflict(RetryReason::LocksLost));
                Ok((CommitDecision::Aborted(abort), may_go_on.then_some(refused)))
            }
            Err(VoteRefusal::Open(_)) if planted("fast-aborted-unasked") => {
                self.spawn_outcome_delivery(attempt, participants, None);
                Ok((CommitDecision::Aborted(AbortReason::Conflict(RetryReason::Aborted)), None))
            }
            Err(VoteRefusal::Open(_)) if planted("superseded-unasked") => {
                let refused = RefusedVotes { coordinator: self.clone(), attempt, participants };
                Ok((CommitDecision::Aborted(AbortReason::Pushed { above: commit_id }), Some(refused)))
            }
            Err(VoteRefusal::Open(abort)) => {
                let members = AttemptRegisters { participants: &participants, acceptors: &[] };
                Ok((self.recover_own_attempt(attempt, members, abort, recorder).await?, None))
            }
        }
    }
}

/// The remaining votes of a FAST attempt that was permanently refused. Dropping this sends DoAbort to the participants,
/// unless the next attempt has superseded the votes.
#[derive(Debug)]
pub(crate) struct RefusedVotes {
    coordinator: Coordinator,
    attempt: Attempt,
    participants: Vec<Vec<u8>>,
}

impl RefusedVotes {
    pub fn attempt(&self) -> Attempt {
        self.attempt
    }

    /// Whether these are its participants: an attempt over the same ranges can supersede it.
    pub fn has_same_participants(&self, mut part_keys: impl Iterator<Item = Vec<u8>>) -> bool {
        self.participants.iter().all(|own| part_keys.next().as_ref() == Some(own)) && part_keys.next().is_none()
    }

    /// Notes that the next attempt has replaced this one at all participants.
    pub fn mark_superseded(mut self) {
        self.participants.clear();
    }
}

impl Drop for RefusedVotes {
    fn drop(&mut self) {
        // Without a runtime the node is shutting down; the ranges will recover the attempt.
        if !self.participants.is_empty() && tokio::runtime::Handle::try_current().is_ok() {
            self.coordinator.spawn_outcome_delivery(self.attempt, std::mem::take(&mut self.participants), None);
        }
    }
}
