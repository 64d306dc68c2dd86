//! The coordinator's part of three-phase commit, from the first CanCommit to the client's answer.

use super::arbiter::arbiter_prepare_request;
use super::locks::LockClaimant;
use super::outcome::{AbortReason, Coordinator, RegisterAnswer};
use super::terminate::AttemptRegisters;
use super::terminate::commit_id_of;
use super::timeout::VoteTimeout;
use super::votes::VoteRefusal;
use crate::api::{HeldLocks, ParticipantRegister, PrepareRequest, RecordKey, Request, TxnMeta};
use crate::commit::{InquiryReplies, ProposedValue, choose_acceptors};
use crate::error::{Error, Result, RetryReason};
use crate::lock::TakenLocks;
use crate::oracle::CommitIds;
use crate::router::Route;
use crate::timing::COORDINATOR_HEARTBEAT_INTERVAL;
use crate::trace::{RequestPhase, StepRecorder, TraceEvent};
use crate::{Attempt, Ballot, ReadSpan, TxnId};
use async_trait::async_trait;
use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// The coordinator's ballot; its holder proposes one value.
const COORDINATOR_BALLOT: Ballot = Ballot { round: 0, terminator: (0, 0) };

/// How long participants may take to accept before the arbiter is asked, beyond the round trips to them and to their followers.
const ARBITER_DELAY: Duration = Duration::from_millis(25);

/// The coordinator's input for one attempt.
#[derive(Debug)]
pub struct CommitPlan {
    meta: TxnMeta,
    prepares: Vec<(Arc<Route>, PrepareRequest)>,
    reads: Vec<ReadSpan>,
    shape: AttemptFlags,
    /// The newest catalog change that the transaction knew, and its catalog reads, which must be unchanged.
    catalog: (TxnId, Vec<ReadSpan>),
    participants: Vec<Vec<u8>>,
    acceptors: Vec<Vec<u8>>,
    /// The prepare for the arbiter, sent only if the arbiter is needed.
    reserve: Option<PrepareRequest>,
    drawn: Option<CommitIds>,
    /// The commit ID must be above it.
    above: TxnId,
    /// Locks that the transaction must still have.
    locks: Vec<(Span, HeldLocks)>,
    taken: TakenLocks,
}

/// The ways in which an attempt differs from an ordinary one.
#[derive(Debug, Default)]
pub struct AttemptFlags {
    pub changes_catalog: bool,
    /// See [`crate::commit::has_many_participants`].
    pub wide: bool,
    pub timeout: VoteTimeout,
    /// The part keys of the participants that have reserved keys, each with the span of those keys.
    pub reserved: Vec<(Vec<u8>, Span)>,
}

impl AttemptFlags {
    /// Whether the votes take so long that the gateway must announce to the participants that the attempt is still
    /// running.
    pub fn needs_heartbeat_listing(&self) -> bool {
        self.wide || self.timeout.is_extended()
    }
}

/// Writes the rows of an attempt that has reserved keys.
#[async_trait]
pub(crate) trait ReservedRowWriter: Sync {
    /// Writes the rows under `id`; returns when all are applied.
    async fn fill(&self, reserved: &[(Vec<u8>, Span)], id: TxnId, recorder: &StepRecorder) -> Result<()>;
}

/// How an attempt ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommitDecision {
    /// Committed at this ID.
    Committed(TxnId),
    /// Permanently aborted.
    Aborted(AbortReason),
}

impl CommitPlan {
    /// A plan for these participants, each with its writes and reads, and an arbiter's key; `outside` was read in ranges
    /// without writes. `catalog`: the newest change that the transaction knew, and what it relies on if there are newer ones.
    /// Names participants and acceptors in every prepare.
    pub fn new(
        meta: TxnMeta,
        (mut prepares, arbiter): (Vec<(Arc<Route>, PrepareRequest)>, Option<Vec<u8>>),
        outside: Vec<ReadSpan>,
        catalog: (TxnId, Vec<ReadSpan>),
        shape: AttemptFlags,
    ) -> CommitPlan {
        let changes_catalog = shape.changes_catalog;
        let participants: Vec<Vec<u8>> = prepares.iter().map(|(_, prepare)| prepare.part_key.clone()).collect();
        let acceptors = choose_acceptors(&participants, arbiter.clone());
        let reserve =
            arbiter.map(|part_key| arbiter_prepare_request(part_key, meta.attempt, &participants, &acceptors));
        // Nodes of older releases take no reads of other ranges into their records.
        let is_told = catalog.1.iter().all(ReadSpan::is_definition_read);
        let is_unfilled = !shape.reserved.is_empty() && !planted("unfilled-recovered");
        for (_, prepare) in &mut prepares {
            prepare.participants = match shape.wide && !acceptors.contains(&prepare.part_key) {
                true => acceptors.iter().chain([&prepare.part_key]).cloned().collect(),
                false => participants.clone(),
            };
            prepare.acceptors.clone_from(&acceptors);
            prepare.foreign_reads =
                changes_catalog || !outside.is_empty() || shape.needs_heartbeat_listing() || is_unfilled;
            // Otherwise recovery looks at what was relied on, not at how new the catalog is.
            prepare.catalog_id = (changes_catalog || !is_told).then_some(catalog.0);
        }
        let own = prepares.iter().flat_map(|(_, prepare)| prepare.reads.iter().cloned());
        let reads = own.chain(outside).collect();
        if let Some((_, first)) = prepares.first_mut().filter(|_| is_told) {
            first.reads.extend(catalog.1.iter().cloned());
        }
        let (drawn, locks) = (None, Vec::new());
        CommitPlan {
            meta,
            prepares,
            reads,
            shape,
            catalog,
            participants,
            acceptors,
            reserve,
            drawn,
            above: meta.read_id,
            locks,
            taken: TakenLocks::default(),
        }
    }

    /// Adds the locks that the transaction was granted and must still hold, and the ID up to which others have held them.
    #[must_use]
    pub fn with_held_locks(self, locks: Vec<(Span, HeldLocks)>, former: TxnId) -> CommitPlan {
        CommitPlan { locks, above: self.above.max(former), ..self }
    }

    /// Adds the list from which lost locks are reclaimed. If the transaction `relies` on its locks, recovery does not commit it.
    #[must_use]
    pub(crate) fn with_reclaimable_locks(mut self, taken: TakenLocks, relies: bool) -> CommitPlan {
        for (_, prepare) in &mut self.prepares {
            prepare.foreign_reads |= relies;
        }
        CommitPlan { taken, ..self }
    }

    /// Gives the list of [`CommitPlan::with_reclaimable_locks`] back, for the next attempt.
    pub(crate) fn into_taken_locks(self) -> TakenLocks {
        self.taken
    }

    /// Adds a commit ID that was allocated together with the attempt's S.
    #[must_use]
    pub fn with_preallocated_id(self, drawn: Option<CommitIds>) -> CommitPlan {
        // Rows written in place need an ID above the floor of any garbage collection that began before the votes.
        CommitPlan { drawn: drawn.filter(|_| self.shape.reserved.is_empty()), ..self }
    }

    /// Marks the attempt as detached: the record with the key `detached` decides it.
    #[must_use]
    pub fn detached(mut self, detached: &[u8]) -> CommitPlan {
        for (_, prepare) in &mut self.prepares {
            prepare.detached = Some(detached.to_vec());
        }
        self
    }

    fn attempt(&self) -> Attempt {
        self.meta.attempt
    }

    fn inquiry_replies<'a>(&'a self, replies: &'a BTreeMap<Vec<u8>, ParticipantRegister>) -> InquiryReplies<'a> {
        InquiryReplies {
            participants: &self.participants,
            acceptors: &self.acceptors,
            ballot: COORDINATOR_BALLOT,
            replies,
            word: None,
        }
    }
}

impl Coordinator {
    /// Commits over several ranges (or one, after its intents were spilled).
    ///
    /// # Errors
    /// [`Error::Ambiguous`] when the deciding quorum cannot be reached.
    pub(crate) async fn commit(
        &self,
        plan: &CommitPlan,
        filler: &dyn ReservedRowWriter,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let votes = match plan.shape.wide {
            true => self.collect_votes_by_node(&plan.prepares, plan.shape.timeout, recorder).await,
            false => {
                self.collect_votes(
                    &plan.prepares,
                    (RequestPhase::CanCommit, plan.shape.timeout),
                    Request::CanCommit,
                    recorder,
                )
                .await
            }
        };
        let bound = match votes {
            Ok(bound) => bound,
            Err(VoteRefusal::No(abort)) => {
                self.spawn_outcome_delivery(plan.attempt(), plan.participants.clone(), None);
                return Ok(CommitDecision::Aborted(abort));
            }
            Err(VoteRefusal::Open(abort)) => return self.recover_own_plan(plan, abort, recorder).await,
        };
        self.pause_if_armed(plan.attempt(), &plan.participants).await;
        match self.choose_id_and_write_rows(plan, bound, filler, recorder).await {
            Ok(commit_id) => self.pre_commit(plan, commit_id, recorder).await,
            Err(abort) => self.pre_abort(plan, abort, recorder).await,
        }
    }

    /// Runs the first phase of a detached attempt. On success all participants have voted yes, and all reads are valid
    /// at the returned ID. A commit at that ID can no longer be refused: intents protect the writes, read timestamps the
    /// reads, and every later leader's floor is above it. Nothing is proposed.
    pub(crate) async fn prepare(
        &self,
        plan: &CommitPlan,
        filler: &dyn ReservedRowWriter,
        recorder: &StepRecorder,
    ) -> Result<TxnId, AbortReason> {
        match self
            .collect_votes(&plan.prepares, (RequestPhase::CanCommit, plan.shape.timeout), Request::CanCommit, recorder)
            .await
        {
            Ok(bound) => self.choose_id_and_write_rows(plan, bound, filler, recorder).await,
            Err(VoteRefusal::No(abort) | VoteRefusal::Open(abort)) => Err(abort),
        }
    }

    /// Between the first two phases: chooses the commit ID and writes the rows of reserved keys.
    async fn choose_id_and_write_rows(
        &self,
        plan: &CommitPlan,
        bound: TxnId,
        filler: &dyn ReservedRowWriter,
        recorder: &StepRecorder,
    ) -> Result<TxnId, AbortReason> {
        let fill = |id| self.with_heartbeats(plan, filler.fill(&plan.shape.reserved, id, recorder));
        let has_rows = !plan.shape.reserved.is_empty();
        if has_rows && plan.shape.changes_catalog {
            // The rows are private, and all statements of the cluster wait once the commit ID is drawn.
            let ids = self.oracle.commit_id(TxnId(bound.0.saturating_sub(1))).await.map_err(abort_reason_from_error)?;
            fill(ids.commit_id).await.map_err(abort_reason_from_error)?;
            return self.choose_valid_commit_id(plan, TxnId(ids.commit_id.0 + 1), recorder).await;
        }
        let commit_id = self.choose_valid_commit_id(plan, bound, recorder).await?;
        if has_rows {
            fill(commit_id).await.map_err(abort_reason_from_error)?;
        }
        Ok(commit_id)
    }

    /// A commit ID not below `bound` at which everything that was read is still valid.
    async fn choose_valid_commit_id(
        &self,
        plan: &CommitPlan,
        bound: TxnId,
        recorder: &StepRecorder,
    ) -> Result<TxnId, AbortReason> {
        let at = recorder.now();
        let ids = self.commit_ids(plan, bound).await.map_err(abort_reason_from_error)?;
        recorder.record_step(at, TraceEvent::CommitId(ids.commit_id));
        let (from, reads) = (plan.meta.read_id, plan.reads.clone());
        let (known, relied) = &plan.catalog;
        if ids.catalog_id > *known && !relied.is_empty() {
            let refreshing = self.refresh(plan.meta, relied.clone(), from, ids.commit_id, true);
            if !self.with_heartbeats(plan, refreshing).await.map_err(abort_reason_from_error)? {
                return Err(AbortReason::Conflict(RetryReason::CatalogChanged));
            }
        }
        let (at, spans) = (recorder.now(), reads.len());
        let refreshing = self.refresh(plan.meta, reads, from, ids.commit_id, true);
        let refreshed = self.with_heartbeats(plan, refreshing).await;
        if spans > 0 {
            recorder.record_step(at, TraceEvent::Refreshed { spans, valid: matches!(refreshed, Ok(true)) });
        }
        if !plan.locks.is_empty() {
            let is_detached = plan.prepares.iter().any(|(_, prepare)| prepare.detached.is_some());
            let claimant = LockClaimant {
                taken: &plan.taken,
                commit_id: ids.commit_id,
                detached: is_detached.then(|| plan.attempt()),
            };
            self.with_heartbeats(plan, self.verify_locks(&plan.locks, Some(claimant)))
                .await
                .map_err(abort_reason_from_error)?;
        }
        match refreshed {
            _ if planted("commit-unrefreshed") => Ok(ids.commit_id),
            Ok(true) => Ok(ids.commit_id),
            Ok(false) => Err(AbortReason::Conflict(RetryReason::ReadConflict)),
            Err(error) => Err(abort_reason_from_error(error)),
        }
    }

    /// Sends keep-alive requests to the participants while `work` runs, since they take a silent coordinator for dead.
    async fn with_heartbeats<T>(&self, plan: &CommitPlan, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            if let Some(done) = self.runtime().timeout(COORDINATOR_HEARTBEAT_INTERVAL, work.as_mut()).await {
                return done;
            }
            // A wide attempt relies on its gateway's announcements instead, which go to each node once.
            for (_, prepare) in plan.prepares.iter().filter(|_| !plan.shape.wide) {
                let record = RecordKey { part_key: prepare.part_key.clone(), attempt: plan.meta.attempt };
                let coordinator = self.clone();
                self.router.tasks().spawn(async move {
                    coordinator.send_to_register(&record, |record| Request::Settle { record }, None).await;
                });
            }
        }
    }

    /// A commit ID above the confirmed S and not below `bound`. It is therefore above every commit acknowledged before
    /// the transaction began, and above every read timestamp that the participants had recorded when they voted.
    async fn commit_ids(&self, plan: &CommitPlan, bound: TxnId) -> Result<CommitIds> {
        let above = plan.above.max(TxnId(bound.0.saturating_sub(1)));
        match plan.drawn.filter(|drawn| drawn.commit_id > above) {
            _ if plan.shape.changes_catalog => self.oracle.catalog_commit_id(above).await,
            Some(drawn) => Ok(drawn),
            None => self.oracle.commit_id(above).await,
        }
    }

    /// Phase two: the outcome is COMMIT once a quorum of acceptors has accepted.
    async fn pre_commit(&self, plan: &CommitPlan, commit_id: TxnId, recorder: &StepRecorder) -> Result<CommitDecision> {
        let make = move |record| Request::PreCommit { record, ballot: COORDINATOR_BALLOT, commit_id };
        match self.propose(plan, ProposedValue::Commit(commit_id), make, recorder).await {
            Some(ProposedValue::Commit(commit_id)) => Ok(CommitDecision::Committed(commit_id)),
            Some(ProposedValue::Abort) => Ok(CommitDecision::Aborted(AbortReason::Conflict(RetryReason::Aborted))),
            None => self.recover_own_plan(plan, AbortReason::Conflict(RetryReason::Aborted), recorder).await,
        }
    }

    /// All votes were yes, but the attempt must abort: that is final once a quorum has accepted it.
    async fn pre_abort(
        &self,
        plan: &CommitPlan,
        abort: AbortReason,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let make = |record| Request::PreAbort { record, ballot: COORDINATOR_BALLOT };
        match self.propose(plan, ProposedValue::Abort, make, recorder).await {
            Some(ProposedValue::Abort) => Ok(CommitDecision::Aborted(abort)),
            Some(ProposedValue::Commit(commit_id)) => Ok(CommitDecision::Committed(commit_id)),
            None => self.recover_own_plan(plan, AbortReason::Conflict(RetryReason::Aborted), recorder).await,
        }
    }

    /// Proposes to the participants, and returns and distributes the outcome as soon as it is known; `None` if a
    /// terminator interferes. The arbiter is asked if the participants are slow or too few. Proposals still in flight
    /// continue in the background.
    async fn propose(
        &self,
        plan: &CommitPlan,
        value: ProposedValue,
        make: impl Fn(RecordKey) -> Request + Clone + Send + Sync + 'static,
        recorder: &StepRecorder,
    ) -> Option<ProposedValue> {
        recorder.count_raft_round();
        let attempt = plan.attempt();
        let phase =
            if matches!(value, ProposedValue::Commit(_)) { RequestPhase::PreCommit } else { RequestPhase::PreAbort };
        let mut waiting: FuturesUnordered<BoxFuture<'static, (Vec<u8>, Option<RegisterAnswer>)>> =
            FuturesUnordered::new();
        let deciding = if plan.shape.wide { &plan.acceptors } else { &plan.participants };
        for part_key in deciding.iter().cloned() {
            let (coordinator, make, recorder) = (self.clone(), make.clone(), recorder.clone());
            waiting.push(Box::pin(async move {
                let record = RecordKey { part_key, attempt };
                let register = coordinator.send_to_register(&record, make, Some((phase, &recorder))).await;
                (record.part_key, register)
            }));
        }
        let mut reserve = plan.reserve.clone();
        let mut asked = plan.participants.clone();
        let mut replies = BTreeMap::new();
        let mut known = None;
        loop {
            let heard = match reserve {
                None => waiting.next().await,
                Some(_) => self
                    .runtime()
                    .timeout(ARBITER_DELAY + 2 * self.router().longest_round_trip(), waiting.next())
                    .await
                    .flatten(),
            };
            let Some((part_key, register)) = heard else {
                let Some(enlisting) = reserve.take() else { break };
                asked.push(enlisting.part_key.clone());
                let (coordinator, make, recorder) = (self.clone(), make.clone(), recorder.clone());
                waiting.push(Box::pin(async move {
                    let register = coordinator.send_to_arbiter(&enlisting, make, Some((phase, &recorder))).await;
                    (enlisting.part_key, register)
                }));
                continue;
            };
            if let Some(RegisterAnswer::Register(register)) = register {
                replies.insert(part_key, register);
            }
            let survey = plan.inquiry_replies(&replies);
            known = survey.outcome().or_else(|| survey.is_accepted_by_quorum(value).then_some(value));
            if known.is_some() {
                break;
            }
        }
        if !waiting.is_empty() {
            self.router.tasks().spawn(waiting.for_each(|_| std::future::ready(())));
        }
        if let Some(value) = known {
            self.spawn_outcome_delivery(attempt, asked, commit_id_of(value));
        }
        known
    }

    async fn recover_own_plan(
        &self,
        plan: &CommitPlan,
        abort: AbortReason,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let members = AttemptRegisters { participants: &plan.participants, acceptors: &plan.acceptors };
        self.recover_own_attempt(plan.attempt(), members, abort, recorder).await
    }

    /// Recovers the coordinator's own attempt as a terminator. If the outcome is an abort, `abort` is its reason.
    pub(super) async fn recover_own_attempt(
        &self,
        attempt: Attempt,
        members: AttemptRegisters<'_>,
        abort: AbortReason,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let at = recorder.now();
        let decision = match self.terminate(attempt, members.participants, members.acceptors).await {
            Some(ProposedValue::Commit(commit_id)) => CommitDecision::Committed(commit_id),
            Some(ProposedValue::Abort) => CommitDecision::Aborted(abort),
            None => return Err(Error::Ambiguous),
        };
        let commit_id = if let CommitDecision::Committed(commit_id) = decision { Some(commit_id) } else { None };
        recorder.record_step(at, TraceEvent::Terminated { commit_id });
        Ok(decision)
    }
}

/// Converts an error between the phases into a reason to abort.
fn abort_reason_from_error(error: Error) -> AbortReason {
    match error {
        Error::Retry(reason) => AbortReason::Conflict(reason),
        Error::TooOld { floor, .. } => AbortReason::TooOld { floor },
        Error::DiskFull(detail) => AbortReason::DiskFull(detail),
        error => {
            tracing::info!(%error, "a commit is given up after its votes");
            AbortReason::Conflict(RetryReason::Aborted)
        }
    }
}
