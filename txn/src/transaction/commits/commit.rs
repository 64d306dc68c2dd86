//! Commits a transaction that wrote: groups its writes by range, then takes the cheapest commit path (`path`).
//!
//! ```text
//!   one range, one proposal    ONE          C := oracle ─► refresh reads elsewhere ─► CommitOne
//!                                               or, if the range's leader has the oracle and nothing is read elsewhere, it draws C
//!                                               NeedHigherId: new C, again     no answer: Settle, then it is known
//!   several ranges             FAST         C := oracle ─► refresh reads elsewhere ─► PrepareFast to all
//!                                               or, if this node is their only voter, one entry in each: `coordinator/atomic.rs`
//!        pushed, moved ... ──►              NeedHigherId: a new attempt at a new C, which supersedes the votes
//!                              THREE-PHASE  what is too large for a vote (`large`) ─► CanCommit ...
//! ```
//! If a range is split between grouping and committing, the attempt is made ABORTED and the same writes are regrouped
//! as a new attempt. One token ([`crate::token`]) covers all attempts, and the transaction keeps its locks through them.
//!
//! Invariant: the requests of one attempt differ in nothing but C.

use super::by_range::RangePart;
use super::path::{EarlierAttempts, PathChoice, WriteSize, choose};
use crate::api::{HeldLocks, PrepareRequest, RecordKey, Reply, Request};
use crate::coordinator::{AbortReason, CommitDecision, RefusedVotes, VoteTimeout, unexpected_reply_error};
use crate::error::{Error, Result, RetryReason};
use crate::mvcc::piece;
use crate::oracle::CommitIds;
use crate::router::{Route, SendOutcome};
use crate::trace::{CommitPath, FallbackReason, RequestPhase, StepRecorder, TraceEvent};
use crate::transaction::handle::Transaction;
use crate::transaction::observer::TransactionEnd;
use crate::transaction::options::{CommitInfo, CommitProtocol, Isolation};
use crate::{ReadSpan, TxnId};
use bytes::Bytes;
use futures::future::{Either, join, ready};
use quorate_net::Backoff;
use quorate_net::runtime::box_in_place;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use std::sync::Arc;
use std::time::Duration;

/// Maximum attempts of one commit before the transaction must be run again.
pub(super) const MAX_COMMIT_ATTEMPTS: usize = 8;
/// Maximum number of IDs that a commit in one range tries.
pub(in crate::transaction) const MAX_COMMIT_ID_TRIES: usize = 8;
/// Maximum number of IDs that an atomic commit tries. Then it falls back to votes, which block later readers.
const MAX_ATOMIC_COMMIT_ID_TRIES: usize = 3;

/// A transaction's reads and locks in ranges where it does not write.
struct NonParticipantReads {
    reads: Vec<ReadSpan>,
    locks: Vec<(Span, HeldLocks)>,
}

impl NonParticipantReads {
    fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.locks.is_empty()
    }
}

impl Transaction {
    /// Makes the writes durable and visible, all or none; ends the transaction either way. One that has only read may
    /// end before the future is polled.
    ///
    /// # Errors
    /// [`Error::Retry`]: nothing was committed, run the transaction again. [`Error::Unavailable`]: nothing was
    /// committed. [`Error::Ambiguous`]: the outcome is unknown. [`Error::ReadOnly`], [`Error::TooLarge`].
    /// [`Error::DiskFull`]: nothing was committed.
    /// [`Error::OutOfMemory`]: nothing was tried yet, the transaction is still open.
    pub fn commit(&mut self) -> impl Future<Output = Result<CommitInfo>> + Send + Unpin {
        match self.commit_now() {
            Some(committed) => Either::Left(ready(Ok(committed))),
            None => Either::Right(self.commit_boxed()),
        }
    }

    #[crate::boxed]
    async fn commit_boxed(&mut self) -> Result<CommitInfo> {
        self.commit_slow_path().await
    }

    pub(super) async fn commit_slow_path(&mut self) -> Result<CommitInfo> {
        self.check_open()?;
        self.spill_if_needed().await?;
        if self.may_have_record_or_notes() {
            self.seal_record().await?;
        }
        let recorder = self.has_writes().then(|| StepRecorder::new(self.client.router().runtime()));
        let locked = if self.locks.has_postponed() { self.acquire_unchecked_postponed().await } else { Ok(()) };
        let locked = locked.and(self.locks.check_no_failed_postponed());
        let confirmed = if locked.is_ok() { self.confirm_unwritten_speculation().await } else { locked };
        let is_leased = confirmed.is_ok() && self.has_unconfirmed_read_id();
        let confirmed = if is_leased { self.confirm_lease_at_end().await } else { confirmed };
        let result = match (confirmed, &recorder) {
            (Err(error), _) => Err(error),
            (Ok(()), None) => self.finish_read_only().await.map(|()| (None, CommitPath::ReadOnly)),
            // Boxed, so that the future of a read-only transaction stays small.
            (Ok(()), Some(recorder)) => box_in_place(|| self.commit_writes(recorder)).await,
        };
        self.finish_commit(&result);
        // As after a rollback, no write tells the ranges of the end, and the client may try the rows through another node at once.
        if recorder.is_none() && self.locks.owner().is_some() && self.has_firm_locks() {
            self.locks.exclude_others();
        }
        self.release().await;
        if let Ok((_, path)) = &result {
            self.client.count_commit(*path);
        }
        result.map(|(commit_id, path)| CommitInfo {
            commit_id,
            path,
            trace: recorder.map(StepRecorder::finish).unwrap_or_default(),
        })
    }

    /// Ends the transaction with the result of its commit, and tells the observer.
    pub(in crate::transaction) fn finish_commit(&mut self, result: &Result<(Option<TxnId>, CommitPath)>) {
        self.finished = true;
        if result.is_ok() {
            self.mark_speculation_confirmed();
            self.reset_postpone_cooldown();
        }
        if let Some(observations) = &mut self.observations {
            observations.record_end(match result {
                Ok((commit_id, _)) => TransactionEnd::Committed(*commit_id),
                Err(Error::Ambiguous) => TransactionEnd::Unknown,
                Err(_) => TransactionEnd::Aborted,
            });
        }
    }

    async fn commit_writes(&mut self, recorder: &StepRecorder) -> Result<(Option<TxnId>, CommitPath)> {
        if self.options.read_only {
            return Err(Error::ReadOnly);
        }
        if self.may_lack_disk_space() {
            self.check_disk_space().await?;
        }
        let _turn = if self.writes.memory().is_large() { Some(self.client.wait_for_commit_turn().await) } else { None };
        self.resolve_start_before_end().await?;
        // The grant of a named lock tells nothing of its former holders, so the ID has to be drawn after it.
        if self.snapshot.early_commit_id().is_some() && !self.named.held_locks().is_empty() {
            self.snapshot.take_early_commit_ids();
        }
        let mut past = EarlierAttempts { above: self.commit_id_floor(), ..EarlierAttempts::default() };
        let mut refused: Option<RefusedVotes> = None;
        // A leader of an older release frees the lock on a key when it votes for a write of it.
        let relies_on_votes = !self.supports_lock_rules() && self.locks.excludes_others() && self.relies_on_locks();
        for _ in 0..MAX_COMMIT_ATTEMPTS {
            self.observe_attempt()?;
            let (mut parts, outside) = self.group_by_range().await?;
            parts.iter().for_each(|part| self.record_range_use(&part.route, true));
            self.note_awaited_ranges(&parts, &outside);
            let participants = parts.len();
            let way = self.choose_commit_path(&parts, past, relies_on_votes);
            let is_useless = |refused: &mut RefusedVotes| {
                way == PathChoice::One || !refused.has_same_participants(parts.iter().map(RangePart::part_key))
            };
            if refused.take_if(is_useless).is_some() && relies_on_votes {
                return Err(Error::Retry(RetryReason::LocksLost));
            }
            for part in &mut parts {
                part.supersedes = refused.as_ref().map(RefusedVotes::attempt);
            }
            let path = match way {
                PathChoice::One => CommitPath::One,
                PathChoice::Fast => CommitPath::Fast { participants },
                PathChoice::ThreePhase(reason) => CommitPath::ThreePhase { participants, reason },
            };
            recorder.record_step(recorder.now(), TraceEvent::Attempt { attempt: self.attempt, path });
            let (decision, left) = match way {
                PathChoice::One => (self.commit_one(parts, outside, past.above, recorder).await?, None),
                PathChoice::Fast => self.commit_fast(parts, outside, past.above, recorder).await?,
                PathChoice::ThreePhase(reason) => {
                    if reason == FallbackReason::Size {
                        self.reserve_medium_parts(&mut parts);
                    }
                    (box_in_place(|| self.commit_three_phase(parts, outside, recorder)).await?, None)
                }
            };
            match decision {
                CommitDecision::Committed(commit_id) => {
                    if let Some(refused) = refused {
                        refused.mark_superseded();
                    }
                    return Ok((Some(commit_id), path));
                }
                CommitDecision::Aborted(AbortReason::Conflict(RetryReason::LocksLost)) if way == PathChoice::One => {
                    self.reclaim_locks().await?;
                }
                CommitDecision::Aborted(AbortReason::Conflict(RetryReason::LocksLost))
                    if left.is_some() && self.locks.can_reclaim() =>
                {
                    self.locks.begin_reclaiming()
                }
                CommitDecision::Aborted(AbortReason::Conflict(reason)) => return Err(Error::Retry(reason)),
                CommitDecision::Aborted(AbortReason::TooOld { floor }) => {
                    return Err(Error::TooOld { read_id: self.snapshot.read_id(), floor });
                }
                CommitDecision::Aborted(AbortReason::DiskFull(detail)) => return Err(Error::DiskFull(detail)),
                CommitDecision::Aborted(AbortReason::Moved) => past.moved = true,
                CommitDecision::Aborted(AbortReason::TooMuch) => past.large = true,
                CommitDecision::Aborted(AbortReason::Slow) => {}
                CommitDecision::Aborted(AbortReason::Pushed { above }) => {
                    past.record_push(way == PathChoice::One, above)
                }
            }
            refused = left;
            if relies_on_votes && way != PathChoice::One && refused.is_none() {
                return Err(Error::Retry(RetryReason::LocksLost));
            }
            self.become_attempt(self.client.next_attempt(self.attempt.birth));
        }
        Err(Error::Retry(RetryReason::Aborted))
    }

    /// Whether the transaction relies on its locks: below SERIALIZABLE, where not everything that it has read is validated.
    pub(super) fn relies_on_locks(&self) -> bool {
        self.options.isolation != Isolation::Serializable && self.locks.held_locks().next().is_some()
    }

    /// Tells the observer, if there is one, what this attempt is about to write.
    pub(super) fn observe_attempt(&mut self) -> Result<()> {
        if let Some(observations) = &mut self.observations {
            let writes = self.writes.overlay().iter(&Span::all(), false);
            let shown = |value: Option<Bytes>| value.filter(|value| !piece::is_piece(value));
            let writes = writes.map(|write| write.map(|(key, write)| (key.to_vec(), shown(write.value))));
            observations.record_commit_attempt(self.attempt, writes.collect::<Result<_>>()?);
        }
        Ok(())
    }

    fn choose_commit_path(&self, parts: &[RangePart], past: EarlierAttempts, relies_on_votes: bool) -> PathChoice {
        let load = |part: &RangePart| WriteSize { range: part.route.descriptor.id, keys: part.keys, bytes: part.bytes };
        let loads: Vec<WriteSize> = parts.iter().map(load).collect();
        let suspicion =
            |at: usize| self.client.router().availability_risk(&parts[at].route, parts.iter().map(|part| &*part.route));
        match choose(&loads, past, self.protocol, self.writes.changes_catalog(), suspicion) {
            // On path FAST, participants would begin recovery before the extended time-out expires.
            PathChoice::Fast if self.vote_timeout(parts).is_extended() => PathChoice::ThreePhase(FallbackReason::Size),
            // CanCommit checks that the first votes still stand, and cannot be pushed again.
            PathChoice::Fast if past.pushes > 0 && relies_on_votes || self.locks.is_reclaiming() => {
                PathChoice::ThreePhase(FallbackReason::Pushed)
            }
            way => way,
        }
    }

    pub(in crate::transaction) fn vote_timeout(&self, parts: &[RangePart]) -> VoteTimeout {
        self.client.coordinator().timeout(parts.iter().map(|part| part.keys).sum())
    }

    /// Commits on path ONE.
    async fn commit_one(
        &mut self,
        mut parts: Vec<RangePart>,
        outside: Vec<ReadSpan>,
        above: TxnId,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let meta = self.meta();
        let locks = self.group_locks_by_range(&mut parts);
        let Some(part) = parts.into_iter().next() else {
            return Ok(CommitDecision::Aborted(AbortReason::Moved));
        };
        let (range, holding) = (part.route.descriptor.id, part.holding);
        let outside = NonParticipantReads { reads: outside, locks };
        let (route, mut prepare) = part.into_prepare_request(meta, TxnId(0), !outside.reads.is_empty());
        // The participant may draw a new ID only if nothing has to be checked elsewhere at that ID.
        prepare.catalog_id =
            (outside.is_empty() && !self.writes.changes_catalog()).then_some(self.snapshot.catalog_id());
        prepare.commit_id = above;
        let mut in_doubt = false;
        let result = self.retry_with_higher_ids(&route, holding, &mut prepare, &outside, &mut in_doubt, recorder).await;
        if matches!(result, Ok(CommitDecision::Committed(_))) {
            self.note_unlocked_by_commit(&[range]);
        } else if in_doubt {
            let record = RecordKey { part_key: prepare.part_key, attempt: self.attempt };
            if let Some(commit_id) = self.client.coordinator().settle_one_range_attempt(record).await? {
                return Ok(CommitDecision::Committed(commit_id));
            }
        }
        result
    }

    /// Sends the commit with ever higher IDs, above that of `prepare`, until it is accepted or permanently refused.
    /// Sets `in_doubt` if a copy may still be accepted.
    async fn retry_with_higher_ids(
        &mut self,
        route: &Arc<Route>,
        holding: Option<HeldLocks>,
        prepare: &mut PrepareRequest,
        outside: &NonParticipantReads,
        in_doubt: &mut bool,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let conflict = |reason| Ok(CommitDecision::Aborted(AbortReason::Conflict(reason)));
        let mut backoff = Backoff::new(Duration::from_micros(200), Duration::from_millis(5));
        for pushes in 0..MAX_COMMIT_ID_TRIES {
            if pushes > 2 {
                backoff.wait(self.client.router().runtime()).await;
            }
            let (least, is_left) = (prepare.commit_id, pushes == 0 && self.leaves_id_to_leader(route, prepare));
            if is_left {
                prepare.commit_id = TxnId(0);
            } else {
                let ids = self.commit_ids(least, recorder).await?;
                if !self.is_plan_valid_at(ids).await? {
                    return conflict(RetryReason::CatalogChanged);
                }
                prepare.commit_id = ids.commit_id;
                // A new ID needs no second check of catalog changes that were found harmless.
                prepare.catalog_id = prepare.catalog_id.map(|known| known.max(ids.catalog_id));
                if !self.refresh_non_participants(outside, ids.commit_id, recorder).await? {
                    return conflict(RetryReason::ReadConflict);
                }
            }
            let at = recorder.now();
            let make = || match holding {
                Some(holding) => Request::CommitOneHolding(prepare.clone(), holding),
                None => Request::CommitOne(prepare.clone()),
            };
            let delivery = self.client.router().send(route, make).await;
            let part = (route.descriptor.id, prepare.part_key.as_slice());
            recorder.record_answer(at, RequestPhase::CommitOne, part, &delivery);
            *in_doubt |= delivery.in_doubt;
            match delivery.answer {
                SendOutcome::Reply(Reply::Committed { commit_id, .. }) => {
                    recorder.count_raft_round();
                    if is_left {
                        recorder.record_step(recorder.now(), TraceEvent::CommitId(commit_id));
                    }
                    return Ok(CommitDecision::Committed(commit_id));
                }
                SendOutcome::Reply(Reply::NeedHigherId { above }) => {
                    // The refusal is for this ID only: for a late copy the participant may draw another one.
                    *in_doubt |= prepare.catalog_id.is_some() && !planted("pushed-unasked");
                    prepare.commit_id = prepare.commit_id.max(above).max(least);
                }
                SendOutcome::Reply(Reply::ReadInvalid { .. }) => return conflict(RetryReason::ReadConflict),
                SendOutcome::Reply(Reply::WriteConflict { newest, .. }) => {
                    return conflict(RetryReason::WriteConflict { newest });
                }
                SendOutcome::Reply(Reply::Aborted) => return conflict(RetryReason::Aborted),
                SendOutcome::Reply(Reply::LocksLost) => return conflict(RetryReason::LocksLost),
                SendOutcome::Reply(Reply::TooOld { floor }) => {
                    return Ok(CommitDecision::Aborted(AbortReason::TooOld { floor }));
                }
                SendOutcome::Reply(Reply::TooMuch) => {
                    *in_doubt = true;
                    return Ok(CommitDecision::Aborted(AbortReason::TooMuch));
                }
                SendOutcome::Reply(Reply::Forgotten) => {
                    *in_doubt = true;
                    return conflict(RetryReason::Aborted);
                }
                SendOutcome::Reply(other) => {
                    *in_doubt = true;
                    return Err(unexpected_reply_error(&other));
                }
                // The outcome is unknown: an earlier copy of the request may have been accepted, or may still be if
                // only the range's members have changed.
                SendOutcome::Moved => {
                    *in_doubt |= !planted("moved-unasked");
                    return Ok(CommitDecision::Aborted(AbortReason::Moved));
                }
                SendOutcome::Unavailable => return Err(Error::Unavailable(Some(route.descriptor.id))),
            }
        }
        Ok(CommitDecision::Aborted(AbortReason::Pushed { above: prepare.commit_id }))
    }

    /// Whether the commit saves a round trip if the range's leader draws its ID, which needs only to be above S.
    fn leaves_id_to_leader(&self, route: &Route, prepare: &PrepareRequest) -> bool {
        let leader = || self.client.router().remote_leader(route);
        prepare.catalog_id.is_some()
            && prepare.commit_id == self.snapshot.read_id()
            && self.snapshot.early_commit_id().is_none_or(|commit_id| commit_id <= self.snapshot.read_id())
            && self.client.is_networked()
            && self.client.version().has(Feature::Visits)
            && self.client.oracle().remote_leader().is_some_and(|oracle| leader() == Some(oracle))
    }

    /// Commits on path FAST. If the attempt is pushed, also returns its remaining votes.
    async fn commit_fast(
        &mut self,
        mut parts: Vec<RangePart>,
        outside: Vec<ReadSpan>,
        mut above: TxnId,
        recorder: &StepRecorder,
    ) -> Result<(CommitDecision, Option<RefusedVotes>)> {
        let (meta, outlasts_election) = (self.meta(), self.can_wait_for_election(&parts, true));
        let outside = NonParticipantReads { locks: self.group_locks_by_range(&mut parts), reads: outside };
        let conflict = |reason| Ok((CommitDecision::Aborted(AbortReason::Conflict(reason)), None));
        let ranges: Vec<_> = parts.iter().map(|part| part.route.descriptor.id).collect();
        let holdings = parts.iter().filter_map(|part| Some((part.part_key(), part.holding?))).collect();
        let foreign_reads = !outside.reads.is_empty();
        let prepares: Vec<_> =
            parts.into_iter().map(|part| part.into_prepare_request(meta, TxnId(0), foreign_reads)).collect();
        let mut tries = if self.protocol == CommitProtocol::Auto && self.attempt == self.first {
            MAX_ATOMIC_COMMIT_ID_TRIES
        } else {
            0
        };
        let ended = loop {
            let ids = self.commit_ids(above, recorder).await?;
            if !self.is_plan_valid_at(ids).await? {
                return conflict(RetryReason::CatalogChanged);
            }
            if !self.refresh_non_participants(&outside, ids.commit_id, recorder).await? {
                return conflict(RetryReason::ReadConflict);
            }
            let (coordinator, attempt, commit_id) = (self.client.coordinator(), self.attempt, ids.commit_id);
            let atomic = match tries {
                0 => None,
                _ => coordinator.commit_atomic(attempt, &prepares, &holdings, commit_id, recorder).await?,
            };
            match atomic {
                Some(CommitDecision::Aborted(AbortReason::Pushed { above: id })) => {
                    (above, tries) = (id.max(commit_id), tries - 1)
                }
                Some(decision) => break (decision, None),
                None => {
                    let terms = (commit_id, outlasts_election);
                    break coordinator.commit_fast(attempt, prepares, &holdings, terms, recorder).await?;
                }
            }
        };
        if matches!(ended.0, CommitDecision::Committed(_)) {
            self.note_unlocked_by_commit(&ranges);
        }
        Ok(ended)
    }

    /// A commit ID above `above`: the one drawn early if that is high enough, else a new one.
    async fn commit_ids(&mut self, above: TxnId, recorder: &StepRecorder) -> Result<CommitIds> {
        let early = self.snapshot.take_early_commit_ids();
        let (oracle, at) = (self.client.oracle(), recorder.now());
        let ids = match early {
            _ if self.writes.changes_catalog() => oracle.catalog_commit_id(above).await?,
            Some(ids) if ids.commit_id > above => ids,
            _ => oracle.commit_id(above).await?,
        };
        recorder.record_step(at, TraceEvent::CommitId(ids.commit_id));
        Ok(ids)
    }

    /// Ends a transaction that wrote nothing, checking that it has held its locks up to now.
    async fn finish_read_only(&self) -> Result<()> {
        self.check_catalog().await?;
        let mut locks = self.named.held_locks();
        locks.extend(self.locks.to_verify());
        // If a speculatively read version is lost, so is the row's lock: either check detects it.
        if locks.is_empty() || planted("speculation-unconfirmed") {
            return Ok(());
        }
        let claimant = Some(self.locks.claimant(TxnId(0)));
        box_in_place(|| self.client.coordinator().verify_locks(&locks, claimant)).await.map(drop)
    }

    /// Groups the locks by range, as [`Transaction::group_by_range`] does reads. Locks in the range of a part are checked with its
    /// prepare; the others are returned.
    fn group_locks_by_range(&self, parts: &mut [RangePart]) -> Vec<(Span, HeldLocks)> {
        let mut outside = self.named.held_locks();
        for (span, holding) in self.locks.held_locks() {
            let inside = |part: &&mut RangePart| part.holding.is_none() && part.route.descriptor.span.covers(span);
            match parts.iter_mut().find(inside) {
                Some(part) => part.holding = Some(holding),
                None => outside.push((span.clone(), holding)),
            }
        }
        outside
    }

    async fn refresh_non_participants(
        &self,
        NonParticipantReads { reads, locks }: &NonParticipantReads,
        to: TxnId,
        recorder: &StepRecorder,
    ) -> Result<bool> {
        let (coordinator, claimant) = (self.client.coordinator(), Some(self.locks.claimant(to)));
        if reads.is_empty() {
            return if locks.is_empty() {
                Ok(true)
            } else {
                coordinator.verify_locks(locks, claimant).await.map(|_| true)
            };
        }
        let at = recorder.now();
        let refreshing = self.refresh(reads.clone(), to);
        // Each check only has to follow the choice of the ID, so they need no order between them.
        let valid = if locks.is_empty() {
            refreshing.await?
        } else {
            let (held, valid) = box_in_place(|| join(coordinator.verify_locks(locks, claimant), refreshing)).await;
            held.and(valid)?
        };
        recorder.record_step(at, TraceEvent::Refreshed { spans: reads.len(), valid });
        Ok(valid)
    }

    /// Commits by three-phase commit.
    async fn commit_three_phase(
        &mut self,
        parts: Vec<RangePart>,
        outside: Vec<ReadSpan>,
        recorder: &StepRecorder,
    ) -> Result<CommitDecision> {
        let ranges: Vec<_> = parts.iter().map(|part| part.route.descriptor.id).collect();
        let plan = match self.send_large_parts(parts, outside, None, recorder).await? {
            Ok(plan) => plan.with_preallocated_id(self.snapshot.take_early_commit_ids()),
            Err(abort) => return Ok(CommitDecision::Aborted(abort)),
        };
        let decision = self.client.coordinator().commit(&plan, self, recorder).await?;
        self.locks.take_back_from(plan);
        if matches!(decision, CommitDecision::Committed(_)) {
            self.note_unlocked_by_commit(&ranges);
        }
        Ok(decision)
    }
}
