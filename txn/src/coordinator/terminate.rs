//! Ends an attempt whose coordinator is silent. Any node may do so, and several at once.
//!
//! ```text
//!   ballot b := above all seen ─► Inquire(b) at every register ─► survey decides
//!        ▲                            finish ◄── known            │ value v
//!        └──── back-off ◄── refused ◄── PreCommit(b, C) / PreAbort(b) at the acceptors ── quorum ─► finish
//! ```

use super::arbiter::arbiter_prepare_request;
use super::outcome::{Coordinator, RegisterAnswer, minimal_register};
use crate::api::{ParticipantRegister, RecordKey, RegisterState, Request, TxnMeta};
use crate::commit::{InquiryReplies, MAX_ACCEPTORS, ProposedValue, RecoveryDecision, has_many_participants};
use crate::error::Error;
use crate::oracle::CommitIds;
use crate::timing::{RECOVERY_ROUND_TIMEOUT, UNAVAILABLE_AFTER};
use crate::{Attempt, Ballot, TxnAge, TxnId};
use futures::stream::{FuturesUnordered, StreamExt};
use quorate_net::Backoff;
use quorate_storage::mutation::planted;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a terminator waits for the remaining answers once it has enough to proceed.
const STRAGGLER_TIMEOUT: Duration = Duration::from_millis(200);

/// The registers of an attempt, each named by a key of its range.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AttemptRegisters<'a> {
    /// The ranges that the attempt writes in.
    pub participants: &'a [Vec<u8>],
    /// The ranges whose majority decides it; none for a commit in one round.
    pub acceptors: &'a [Vec<u8>],
}

impl Coordinator {
    /// Drives the attempt to its outcome and tells it to the participants; `None` if the deciding quorum could not be
    /// reached for a while, or if all of them have forgotten the attempt. The lists may be incomplete (one part key is
    /// enough): registers name the others.
    pub async fn terminate(
        &self,
        attempt: Attempt,
        participants: &[Vec<u8>],
        acceptors: &[Vec<u8>],
    ) -> Option<ProposedValue> {
        let (value, participants) =
            self.drive_to_outcome(attempt, AttemptRegisters { participants, acceptors }, None).await?;
        tracing::info!(%attempt, outcome = ?value, "ended an attempt without its coordinator");
        self.spawn_outcome_delivery(attempt, participants, commit_id_of(value));
        Some(value)
    }

    /// Drives the attempt to its outcome, and also returns the participants, which still have to be notified. `word` is
    /// the outcome in a detached attempt's record.
    pub(super) async fn drive_to_outcome(
        &self,
        attempt: Attempt,
        AttemptRegisters { participants, acceptors }: AttemptRegisters<'_>,
        word: Option<ProposedValue>,
    ) -> Option<(ProposedValue, Vec<Vec<u8>>)> {
        let start = self.runtime().now();
        let mut backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(1));
        let mut round = TerminationState {
            attempt,
            participants: participants.to_vec(),
            acceptors: acceptors.to_vec(),
            ballot: Ballot::default(),
            highest: 0,
            registers: BTreeMap::new(),
            forgotten: BTreeSet::new(),
            word,
        };
        while self.runtime().now() - start < UNAVAILABLE_AFTER && !self.router.tasks().is_closed() {
            if let Some(value) = self.run(&mut round).await {
                return Some((value, round.members()));
            }
            if round.is_forgotten() {
                return None;
            }
            backoff.wait(self.runtime()).await;
        }
        None
    }

    /// One round under a ballot of its own.
    async fn run(&self, round: &mut TerminationState) -> Option<ProposedValue> {
        let terminator = (self.runtime().random_u64(), self.runtime().random_u64());
        round.ballot = Ballot { round: round.highest + 1, terminator };
        let ballot = round.ballot;
        let inquire = |record| Request::Inquire { record, ballot };
        let members = round.members();
        self.query_members(round, members, inquire, |survey| survey.decide() != RecoveryDecision::Wait).await;
        if round.learn_members() {
            let members = round.members();
            self.query_members(round, members, inquire, |survey| survey.decide() != RecoveryDecision::Wait).await;
        }
        if round.is_forgotten() {
            return round.word;
        }
        let value = match round.inquiry_replies().decide() {
            RecoveryDecision::Finish(value) => return Some(value),
            RecoveryDecision::Wait => return None,
            RecoveryDecision::Propose(value) => value,
            RecoveryDecision::ProposeIfReadsHold => self.choose_outcome(round).await?,
        };
        let propose = |record| match value {
            ProposedValue::Commit(commit_id) => Request::PreCommit { record, ballot, commit_id },
            ProposedValue::Abort => Request::PreAbort { record, ballot },
        };
        let acceptors = round.acceptors.clone();
        self.query_members(round, acceptors, propose, |survey| {
            survey.outcome().is_some() || survey.is_accepted_by_quorum(value)
        })
        .await;
        let survey = round.inquiry_replies();
        survey.outcome().or_else(|| survey.is_accepted_by_quorum(value).then_some(value))
    }

    /// Chooses the outcome when all participants are prepared: commit at a fresh ID if all reads are valid there and
    /// the writes still fit the catalog. `None` if that cannot be checked now.
    async fn choose_outcome(&self, round: &TerminationState) -> Option<ProposedValue> {
        let CommitIds { commit_id, catalog_id } = self.oracle.fresh_commit_id().await.ok()?;
        if round.registers.values().any(|register| catalog_id > register.catalog_id) {
            return Some(ProposedValue::Abort);
        }
        for register in round.registers.values() {
            let meta = TxnMeta {
                attempt: round.attempt,
                start: recovery_age(round.attempt, register),
                read_id: register.read_id,
            };
            let reads = register.reads.to_vec();
            match self.refresh(meta, reads, register.read_id, commit_id, true).await {
                Ok(true) => {}
                Ok(false) | Err(Error::TooOld { .. }) => return Some(ProposedValue::Abort),
                Err(_) => return None,
            }
        }
        Some(ProposedValue::Commit(commit_id))
    }

    /// Asks these members and records their answers. Once there are `enough`, the others get only a short time more: an
    /// unreachable range must not keep the reachable ones locked.
    async fn query_members(
        &self,
        round: &mut TerminationState,
        members: Vec<Vec<u8>>,
        make: impl Fn(RecordKey) -> Request,
        enough: impl Fn(&InquiryReplies<'_>) -> bool,
    ) {
        let attempt = round.attempt;
        let (make, participants, acceptors) = (&make, &round.participants.clone(), &round.acceptors.clone());
        let ask = |part_key| async move {
            let record = RecordKey { part_key, attempt };
            let register = if record.is_arbiter_record() {
                let enlisting = arbiter_prepare_request(record.part_key.clone(), attempt, participants, acceptors);
                self.send_to_arbiter(&enlisting, make, None).await
            } else {
                self.send_to_register(&record, make, None).await
            };
            (record, register)
        };
        let mut asked: FuturesUnordered<_> = members.into_iter().map(ask).collect();
        round.registers.clear();
        let mut forgotten = BTreeSet::new();
        let mut until = self.runtime().now() + RECOVERY_ROUND_TIMEOUT;
        let mut had_enough = false;
        loop {
            let left = until.saturating_duration_since(self.runtime().now());
            let Some(Some((record, register))) = self.runtime().timeout(left, asked.next()).await else { break };
            match register {
                Some(RegisterAnswer::Forgotten) if !record.is_arbiter_record() => {
                    forgotten.insert(record.part_key);
                }
                Some(RegisterAnswer::Register(register)) => {
                    round.registers.insert(record.part_key, register);
                }
                Some(RegisterAnswer::Forgotten) | None => {}
            }
            if !had_enough && enough(&round.inquiry_replies()) {
                had_enough = true;
                until = until.min(self.runtime().now() + STRAGGLER_TIMEOUT);
            }
        }
        round.infer_abort_if_forgotten();
        round.forgotten.append(&mut forgotten);
        let highest = round.registers.values().map(|register| register.promised.round).max();
        round.highest = round.highest.max(highest.unwrap_or(0)).max(round.ballot.round);
    }
}

/// A terminator's knowledge of the attempt.
struct TerminationState {
    attempt: Attempt,
    participants: Vec<Vec<u8>>,
    acceptors: Vec<Vec<u8>>,
    ballot: Ballot,
    /// Highest round of a ballot seen.
    highest: u64,
    registers: BTreeMap<Vec<u8>, ParticipantRegister>,
    /// Members that have no record of the attempt and never will.
    forgotten: BTreeSet<Vec<u8>>,
    /// See [`InquiryReplies::word`].
    word: Option<ProposedValue>,
}

impl TerminationState {
    fn members(&self) -> Vec<Vec<u8>> {
        let mut members = [self.participants.as_slice(), self.acceptors.as_slice()].concat();
        members.sort_unstable();
        members.dedup();
        members
    }

    /// Infers an abort if one member had forgotten the attempt before these registers were read, and another holds it
    /// undecided. Only ABORTED is forgotten that early, or else the member never had a record and never will. (The
    /// opposite order proves nothing: between the two answers the attempt may be committed, and collected at one
    /// member.) An undecided register is returned only under a confirmed leadership, so it is not stale. An arbiter
    /// that has forgotten the attempt proves nothing either: it may never have heard of it.
    fn infer_abort_if_forgotten(&mut self) {
        let open = self.registers.values().any(|register| !register.state.is_decided());
        if open {
            let aborted = || minimal_register(RegisterState::Aborted, TxnId(0));
            // The other participants of a wide attempt may forget a commit while some are still undecided.
            let proves = |part_key: &&Vec<u8>| {
                !has_many_participants(self.participants.len()) || self.acceptors.contains(part_key)
            };
            self.registers.extend(self.forgotten.iter().filter(proves).map(|part_key| (part_key.clone(), aborted())));
        }
    }

    /// Adds the members that the registers name. Returns whether any was new.
    fn learn_members(&mut self) -> bool {
        // A full list of acceptors comes from a record, and a participant of a wide attempt must not ask all the
        // others.
        if self.acceptors.len() == MAX_ACCEPTORS {
            return false;
        }
        let before = self.members().len();
        if let Some(register) = self.registers.values().find(|register| !register.participants.is_empty()) {
            self.participants.clone_from(&register.participants);
            self.acceptors.clone_from(&register.acceptors);
        }
        self.members().len() > before
    }

    fn inquiry_replies(&self) -> InquiryReplies<'_> {
        InquiryReplies {
            participants: &self.participants,
            acceptors: &self.acceptors,
            ballot: self.ballot,
            replies: &self.registers,
            word: self.word,
        }
    }

    /// All members have forgotten the attempt: only the record of a detached one can still give its outcome.
    fn is_forgotten(&self) -> bool {
        self.members().iter().all(|part_key| self.forgotten.contains(part_key))
    }
}

/// The age under which recovery waits: the attempt's own. A planted bug makes it as young as its S instead.
fn recovery_age(attempt: Attempt, register: &ParticipantRegister) -> TxnAge {
    if planted("recovery-rejuvenates") {
        return TxnAge { read_id: register.read_id, first: attempt };
    }
    register.start
}

/// The commit ID of an outcome.
pub(super) fn commit_id_of(value: ProposedValue) -> Option<TxnId> {
    match value {
        ProposedValue::Commit(commit_id) => Some(commit_id),
        ProposedValue::Abort => None,
    }
}
