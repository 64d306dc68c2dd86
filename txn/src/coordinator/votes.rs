//! Collects the votes of all participants concurrently, and stops at the first refusal.

use super::outcome::{AbortReason, Coordinator};
use super::timeout::VoteTimeout;
use crate::api::{PrepareRequest, RecordKey, RegisterState, Reply, Request};
use crate::error::RetryReason;
use crate::router::{Route, SendOutcome, SendResult};
use crate::timing::{ELECTION_WAIT, PAUSED_HEARTBEAT_INTERVAL};
use crate::trace::{RequestPhase, StepRecorder};
use crate::{Attempt, TxnId};
use futures::future::try_join_all;
use quorate_net::runtime::Instant;
use quorate_storage::RangeDescriptor;
use quorate_storage::mutation::planted;
use quorate_storage::store::SiblingTag;
use std::collections::BTreeSet;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

/// The reason why voting failed.
pub(super) enum VoteRefusal {
    /// A participant voted no: the attempt can never commit.
    No(AbortReason),
    /// A vote is unknown and may be yes, so the attempt must be terminated. If the outcome is an abort, this is its
    /// reason.
    Open(AbortReason),
}

impl Coordinator {
    /// Sends each prepare, wrapped into a request by `make`, and waits until all participants have voted yes. Returns
    /// the greatest of their lower bounds for the commit ID.
    pub(super) async fn collect_votes<'a>(
        &'a self,
        prepares: &'a [(Arc<Route>, PrepareRequest)],
        (phase, timeout): (RequestPhase, VoteTimeout),
        make: impl Fn(PrepareRequest) -> Request + Copy + Send + Sync + 'a,
        recorder: &'a StepRecorder,
    ) -> Result<TxnId, VoteRefusal> {
        recorder.count_raft_round();
        let ranges: Vec<_> = prepares.iter().map(|(route, _)| &route.descriptor).collect();
        let siblings = prepares.first().and_then(|(_, prepare)| sibling_tag(prepare.meta.attempt, &ranges));
        let make = move |prepare: &PrepareRequest| make(PrepareRequest { siblings, ..prepare.clone() });
        let began = self.runtime().now();
        // Votes of three-phase commit are large, or go to ranges that may not answer: they travel alone.
        let routes =
            prepares.iter().map(|(route, _)| &**route).enumerate().filter(|_| phase == RequestPhase::PrepareFast);
        let shared = &self.router.batch_calls_by_node(routes, |place| make(&prepares[place].1));
        let vote = |(place, (route, prepare)): (usize, &'a (Arc<Route>, PrepareRequest))| async move {
            let at = recorder.now();
            let delivery = shared.send(place, route, || make(prepare)).await;
            recorder.record_answer(at, phase, (route.descriptor.id, &prepare.part_key), &delivery);
            interpret_vote(delivery, prepare)
        };
        // Send the remote prepares first, so that local evaluation does not delay them.
        let (here, away): (Vec<_>, Vec<_>) =
            prepares.iter().enumerate().partition(|(_, (route, _))| self.router.is_local(route.descriptor.id));
        let votes = pin!(try_join_all(away.into_iter().chain(here).map(vote)));
        self.greatest_bound(self.await_votes_with_timeout(votes, prepares, timeout).await, prepares, timeout, began)
    }

    /// Waits for the votes as long as `timeout` allows. Beyond its time-out, it keeps the participants from beginning recovery.
    async fn await_votes_with_timeout<F: Future>(
        &self,
        mut votes: Pin<&mut F>,
        prepares: &[(Arc<Route>, PrepareRequest)],
        timeout: VoteTimeout,
    ) -> Option<F::Output> {
        let mut wait = timeout.timeout(false);
        let mut left = if timeout.outlasts_election { ELECTION_WAIT } else { Duration::ZERO };
        loop {
            if let Some(votes) = self.runtime().timeout(wait, votes.as_mut()).await {
                return Some(votes);
            }
            (wait, left) = (PAUSED_HEARTBEAT_INTERVAL, left.checked_sub(PAUSED_HEARTBEAT_INTERVAL)?);
            for (route, prepare) in prepares {
                let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
                let (router, route) = (Arc::clone(&self.router), Arc::clone(route));
                self.router.tasks().spawn(async move {
                    router.runtime().timeout(wait, router.send(&route, || Request::KeepAlive(record.clone()))).await;
                });
            }
        }
    }

    /// Like `votes`, for the CanCommit of a wide attempt.
    pub(super) async fn collect_votes_by_node(
        &self,
        prepares: &[(Arc<Route>, PrepareRequest)],
        timeout: VoteTimeout,
        recorder: &StepRecorder,
    ) -> Result<TxnId, VoteRefusal> {
        recorder.count_raft_round();
        let began = self.runtime().now();
        let votes = self.runtime().timeout(timeout.timeout(true), self.request_votes_by_node(prepares, recorder)).await;
        self.greatest_bound(votes, prepares, timeout, began)
    }

    /// Asks for the votes in one call for each node; a range that is not found that way is asked alone.
    async fn request_votes_by_node(
        &self,
        prepares: &[(Arc<Route>, PrepareRequest)],
        recorder: &StepRecorder,
    ) -> Result<Vec<TxnId>, VoteRefusal> {
        let (at, make) = (recorder.now(), |prepare: &PrepareRequest| Request::CanCommit(prepare.clone()));
        let mut nodes: BTreeSet<_> =
            prepares.iter().filter_map(|(route, _)| self.router.remote_leader(route)).collect();
        let requests: Vec<_> = prepares.iter().map(|(route, prepare)| (Arc::clone(route), make(prepare))).collect();
        let mut votes = Vec::with_capacity(prepares.len());
        for (place, reply) in self.router.send_many(requests).await.into_iter().enumerate() {
            let (route, prepare) = &prepares[place];
            let calls = u32::from(self.router.remote_leader(route).is_some_and(|node| nodes.remove(&node)));
            votes.push(async move {
                let delivery = match reply {
                    Some(reply) => SendResult { answer: SendOutcome::Reply(reply), in_doubt: false, calls },
                    None => self.router.send(route, || make(prepare)).await,
                };
                recorder.record_answer(
                    at,
                    RequestPhase::CanCommit,
                    (route.descriptor.id, &prepare.part_key),
                    &delivery,
                );
                interpret_vote(delivery, prepare)
            });
        }
        try_join_all(votes).await
    }

    /// The greatest lower bound among the votes. `votes` is `None` if they timed out.
    fn greatest_bound(
        &self,
        votes: Option<Result<Vec<TxnId>, VoteRefusal>>,
        prepares: &[(Arc<Route>, PrepareRequest)],
        timeout: VoteTimeout,
        began: Instant,
    ) -> Result<TxnId, VoteRefusal> {
        let bounds = votes.ok_or_else(|| VoteRefusal::Open(self.on_vote_timeout(prepares, timeout)))??;
        self.misses.record_success(timeout, self.runtime().now() - began);
        Ok(bounds.into_iter().max().unwrap_or_default())
    }

    fn on_vote_timeout(&self, prepares: &[(Arc<Route>, PrepareRequest)], timeout: VoteTimeout) -> AbortReason {
        // Waiting longer for a range without a leader would only keep the keys of the others locked.
        if !timeout.can_grow() || prepares.iter().any(|(route, _)| self.router.has_changed_leader(route)) {
            return AbortReason::Conflict(RetryReason::TimedOut);
        }
        self.misses.record_timeout(timeout);
        AbortReason::Slow
    }
}

/// Groups the votes of an attempt so that they are written together. `None` unless all its ranges are on the same
/// nodes.
fn sibling_tag(attempt: Attempt, ranges: &[&RangeDescriptor]) -> Option<SiblingTag> {
    let [first, others @ ..] = ranges else { return None };
    let is_beside = |other: &&RangeDescriptor| {
        other.replicas.len() == first.replicas.len()
            && first.replicas.iter().all(|replica| other.replica_on(replica.node).is_some())
    };
    let count = u8::try_from(ranges.len()).ok().filter(|count| *count > 1 && others.iter().all(is_beside))?;
    // An attempt has two rounds at most.
    Some(SiblingTag { id: attempt.incarnation.wrapping_add(2 * attempt.counter), count })
}

/// Interprets the answer to a prepare as a vote.
fn interpret_vote(delivery: SendResult, prepare: &PrepareRequest) -> Result<TxnId, VoteRefusal> {
    let no = |reason| Err(VoteRefusal::No(AbortReason::Conflict(reason)));
    let silent = || Err(VoteRefusal::Open(AbortReason::Conflict(RetryReason::Aborted)));
    match delivery.answer {
        SendOutcome::Reply(Reply::Register(register)) => match register.state {
            RegisterState::Prepared | RegisterState::PreCommit | RegisterState::PreAbort => Ok(register.min_commit_id),
            RegisterState::Aborted => no(RetryReason::Aborted),
            _ => silent(),
        },
        SendOutcome::Reply(Reply::Aborted) => no(RetryReason::Aborted),
        SendOutcome::Reply(Reply::LocksLost) => no(RetryReason::LocksLost),
        SendOutcome::Reply(Reply::ReadInvalid { .. }) => no(RetryReason::ReadConflict),
        SendOutcome::Reply(Reply::WriteConflict { newest, .. }) => no(RetryReason::WriteConflict { newest }),
        SendOutcome::Reply(Reply::NeedHigherId { above }) => Err(VoteRefusal::No(AbortReason::Pushed { above })),
        SendOutcome::Reply(Reply::TooOld { floor }) => Err(VoteRefusal::No(AbortReason::TooOld { floor })),
        // An earlier copy of the prepare may have been accepted, committed by recovery and forgotten.
        SendOutcome::Reply(Reply::Forgotten) => silent(),
        SendOutcome::Moved if planted("moved-unasked") && !delivery.in_doubt => {
            Err(VoteRefusal::No(AbortReason::Moved))
        }
        // A copy of the prepare may have been accepted before, or may still be if only the range's members have
        // changed.
        SendOutcome::Moved => Err(VoteRefusal::Open(AbortReason::Moved)),
        SendOutcome::Unavailable => Err(VoteRefusal::Open(AbortReason::Conflict(RetryReason::TimedOut))),
        SendOutcome::Reply(other) => {
            tracing::warn!(attempt = %prepare.meta.attempt, reply = ?other, "no vote");
            silent()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_storage::{NodeId, RangeId, ReplicaDescriptor, ReplicaId, ReplicaRole, Span};

    fn on(nodes: [u64; 3]) -> RangeDescriptor {
        let member =
            |node| ReplicaDescriptor { node: NodeId(node), replica: ReplicaId(node), role: ReplicaRole::Voter };
        RangeDescriptor {
            id: RangeId(4),
            span: Span::new([1], [2]),
            generation: 1,
            conf_ver: 1,
            replicas: nodes.map(member).to_vec(),
            next_replica: ReplicaId(9),
        }
    }

    #[test]
    fn only_votes_that_all_nodes_get_wait_for_each_other() {
        let attempt = |counter| Attempt { gateway: 1, incarnation: 7, counter, birth: TxnId(5) };
        let (here, too, elsewhere) = (on([1, 2, 3]), on([3, 1, 2]), on([1, 2, 4]));
        let both = sibling_tag(attempt(8), &[&here, &too]).unwrap();
        assert_eq!(both.count, 2);
        assert_eq!(sibling_tag(attempt(8), &[&here, &too, &elsewhere]), None);
        assert_eq!(sibling_tag(attempt(8), &[&here]), None);
        let next = sibling_tag(attempt(9), &[&here, &too]).unwrap();
        assert!(next.id != both.id && next.id != both.next().id);
    }
}
