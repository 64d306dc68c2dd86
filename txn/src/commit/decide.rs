//! The decision rule of recovery: derives the next step from the registers that could be read.

use crate::api::{ParticipantRegister, RegisterState};
use crate::{Ballot, TxnId};
use quorate_storage::mutation::planted;
use std::collections::BTreeMap;

/// Maximum number of acceptors; more would only add messages.
pub const MAX_ACCEPTORS: usize = 5;

/// Whether an attempt has so many participants that only its acceptors name them all.
pub fn has_many_participants(participants: usize) -> bool {
    participants > 16
}

/// The outcome that a ballot proposes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProposedValue {
    /// Commit at this ID.
    Commit(TxnId),
    Abort,
}

/// Registers as answered to one terminator's `Inquire(ballot)`.
#[derive(Clone, Copy, Debug)]
pub struct InquiryReplies<'a> {
    /// Part keys of all participants.
    pub participants: &'a [Vec<u8>],
    /// Part keys of the acceptors.
    pub acceptors: &'a [Vec<u8>],
    /// The terminator's ballot.
    pub ballot: Ballot,
    /// Registers by part key; those that could not be reached are missing.
    pub replies: &'a BTreeMap<Vec<u8>, ParticipantRegister>,
    /// The outcome that a detached attempt's record prescribes, if any.
    pub word: Option<ProposedValue>,
}

/// The next step of recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryDecision {
    /// The outcome is decided: send it to all participants.
    Finish(ProposedValue),
    /// Propose this to the acceptors at the survey's ballot.
    Propose(ProposedValue),
    /// There is no proposal and all participants voted yes: take a fresh ID, refresh the recorded reads there, and propose
    /// a commit if all hold, else an abort.
    ProposeIfReadsHold,
    /// No quorum promised the ballot, or (path FAST) an answer is missing, or the attempt is detached and undecided: ask
    /// again later.
    Wait,
}

/// How many of `acceptors` are a quorum.
pub fn quorum(acceptors: usize) -> usize {
    acceptors / 2 + 1
}

/// Whether this many participants need an arbiter to make the number of acceptors odd. A decision then survives the
/// loss of one of two participants, or two of four.
pub fn needs_arbiter(participants: usize) -> bool {
    participants.is_multiple_of(2) && participants < MAX_ACCEPTORS
}

/// The acceptors: `participants` and the arbiter, if they want one and there is one; else the largest odd number of
/// participants up to five, or both when there are two.
pub fn choose_acceptors(participants: &[Vec<u8>], arbiter: Option<Vec<u8>>) -> Vec<Vec<u8>> {
    let count = match participants.len() {
        all if needs_arbiter(all) && arbiter.is_some() => all,
        2 => 2,
        odd if odd % 2 == 1 => odd.min(MAX_ACCEPTORS),
        even => even.saturating_sub(1).min(MAX_ACCEPTORS),
    };
    let arbiter = arbiter.filter(|_| needs_arbiter(participants.len()));
    participants[..count].iter().cloned().chain(arbiter).collect()
}

impl InquiryReplies<'_> {
    /// The rule of recovery.
    pub fn decide(&self) -> RecoveryDecision {
        if let Some(value) = self.outcome() {
            return RecoveryDecision::Finish(value);
        }
        if let Some(commit_id) = self.fast_commit_id() {
            let decided = self.is_unanimous() || planted("fast-decided-without-all");
            return if decided {
                RecoveryDecision::Finish(ProposedValue::Commit(commit_id))
            } else {
                RecoveryDecision::Wait
            };
        }
        let promised: Vec<&ParticipantRegister> =
            self.acceptor_replies().filter(|register| register.promised == self.ballot).collect();
        if promised.len() < quorum(self.acceptors.len()) && !planted("decided-without-quorum") {
            return RecoveryDecision::Wait;
        }
        let proposed = promised.iter().filter(|register| proposal(register).is_some());
        match proposed.max_by_key(|register| register.accepted).and_then(|register| proposal(register)) {
            Some(value) => RecoveryDecision::Propose(value),
            None if self.is_detached() => self.word.map_or(RecoveryDecision::Wait, RecoveryDecision::Propose),
            None if self.all_prepared_without_foreign_reads() => RecoveryDecision::ProposeIfReadsHold,
            None => RecoveryDecision::Propose(ProposedValue::Abort),
        }
    }

    /// Whether a quorum accepted `value` at the survey's ballot (the replies being answers to that proposal).
    pub fn is_accepted_by_quorum(&self, value: ProposedValue) -> bool {
        let accepting =
            |register: &&ParticipantRegister| register.accepted == self.ballot && proposal(register) == Some(value);
        self.acceptor_replies().filter(accepting).count() >= quorum(self.acceptors.len())
            || planted("decided-without-quorum")
    }

    /// The outcome, if some register knows it.
    pub fn outcome(&self) -> Option<ProposedValue> {
        self.replies.values().find_map(|register| match register.state {
            RegisterState::Committed => Some(ProposedValue::Commit(register.commit_id)),
            RegisterState::Aborted => Some(ProposedValue::Abort),
            _ => None,
        })
    }

    /// The commit ID that the attempt was prepared for, if it is on path FAST.
    fn fast_commit_id(&self) -> Option<TxnId> {
        self.replies.values().find(|register| register.is_fast()).map(|register| register.commit_id)
    }

    /// Whether every participant has voted for a commit at one ID, which is then the outcome.
    pub fn is_unanimous(&self) -> bool {
        self.participants.iter().all(|part_key| self.replies.get(part_key).is_some_and(ParticipantRegister::is_fast))
    }

    /// Whether only the record of a detached attempt may decide the outcome.
    fn is_detached(&self) -> bool {
        let detached = self.word.is_some() || self.replies.values().any(|register| register.detached);
        detached && !planted("detached-terminated")
    }

    fn acceptor_replies(&self) -> impl Iterator<Item = &ParticipantRegister> {
        self.acceptors.iter().filter_map(|part_key| self.replies.get(part_key))
    }

    fn all_prepared_without_foreign_reads(&self) -> bool {
        self.participants.iter().all(|part_key| {
            let register = self.replies.get(part_key);
            register.is_some_and(|register| register.state == RegisterState::Prepared && !register.foreign_reads)
        })
    }
}

fn proposal(register: &ParticipantRegister) -> Option<ProposedValue> {
    match register.state {
        RegisterState::PreCommit => Some(ProposedValue::Commit(register.commit_id)),
        RegisterState::PreAbort => Some(ProposedValue::Abort),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use RegisterState::{Aborted, Committed, PreAbort, PreCommit, Prepared};

    const BALLOT: Ballot = Ballot { round: 9, terminator: (1, 1) };

    fn register(state: RegisterState, accepted: u64) -> ParticipantRegister {
        ParticipantRegister {
            state,
            promised: BALLOT,
            accepted: Ballot { round: accepted, terminator: (0, 0) },
            commit_id: if matches!(state, PreCommit | Committed) { TxnId(70) } else { TxnId(0) },
            min_commit_id: TxnId(0),
            participants: Vec::new(),
            acceptors: Vec::new(),
            foreign_reads: false,
            catalog_id: TxnId(u64::MAX),
            detached: false,
            reads: Box::default(),
            read_id: TxnId(0),
            start: crate::TxnAge::default(),
            index: 0,
        }
    }

    /// Decides for three participants, all acceptors; `None` could not be reached.
    fn decide(replies: [Option<ParticipantRegister>; 3]) -> RecoveryDecision {
        told(replies, None)
    }

    /// Like `decide`, with the outcome that the attempt's record prescribes.
    fn told(replies: [Option<ParticipantRegister>; 3], word: Option<ProposedValue>) -> RecoveryDecision {
        let parts: Vec<Vec<u8>> = (0..3).map(|n| vec![n]).collect();
        let replies = parts.iter().cloned().zip(replies).filter_map(|(part, reply)| Some((part, reply?))).collect();
        InquiryReplies { participants: &parts, acceptors: &parts, ballot: BALLOT, replies: &replies, word }.decide()
    }

    fn is(state: RegisterState) -> Option<ParticipantRegister> {
        Some(register(state, 0))
    }

    #[test]
    fn everybody_reachable() {
        assert_eq!(decide([is(Prepared), is(Prepared), is(Prepared)]), RecoveryDecision::ProposeIfReadsHold);
        assert_eq!(
            decide([is(PreCommit), is(Prepared), is(Prepared)]),
            RecoveryDecision::Propose(ProposedValue::Commit(TxnId(70)))
        );
        assert_eq!(decide([is(Prepared), is(Prepared), is(Aborted)]), RecoveryDecision::Finish(ProposedValue::Abort));
        assert_eq!(
            decide([is(PreCommit), is(PreCommit), is(Committed)]),
            RecoveryDecision::Finish(ProposedValue::Commit(TxnId(70)))
        );
        let foreign = Some(ParticipantRegister { foreign_reads: true, ..register(Prepared, 0) });
        assert_eq!(decide([is(Prepared), foreign, is(Prepared)]), RecoveryDecision::Propose(ProposedValue::Abort));
    }

    #[test]
    fn what_is_detached_waits_for_the_word_of_its_record() {
        let detached = |state| Some(ParticipantRegister { detached: true, ..register(state, 0) });
        let (commit, other) = (ProposedValue::Commit(TxnId(70)), ProposedValue::Commit(TxnId(71)));
        let voted = || [detached(Prepared), detached(Prepared), detached(Prepared)];
        assert_eq!(decide(voted()), RecoveryDecision::Wait);
        assert_eq!(decide([detached(Prepared), detached(Prepared), None]), RecoveryDecision::Wait);
        assert_eq!(told(voted(), Some(commit)), RecoveryDecision::Propose(commit));
        assert_eq!(told(voted(), Some(ProposedValue::Abort)), RecoveryDecision::Propose(ProposedValue::Abort));
        assert_eq!(
            told([detached(PreCommit), detached(Prepared), None], Some(other)),
            RecoveryDecision::Propose(commit),
            "as ever"
        );
        assert_eq!(
            told([detached(Prepared), detached(Aborted), None], Some(commit)),
            RecoveryDecision::Finish(ProposedValue::Abort)
        );
        assert_eq!(told([detached(Prepared), None, None], Some(commit)), RecoveryDecision::Wait, "no quorum");
    }

    #[test]
    fn a_quorum_reachable() {
        assert_eq!(decide([is(Prepared), is(Prepared), None]), RecoveryDecision::Propose(ProposedValue::Abort));
        assert_eq!(
            decide([is(Prepared), is(PreCommit), None]),
            RecoveryDecision::Propose(ProposedValue::Commit(TxnId(70)))
        );
        assert_eq!(decide([is(PreAbort), None, is(Prepared)]), RecoveryDecision::Propose(ProposedValue::Abort));
    }

    #[test]
    fn less_than_a_quorum_reachable() {
        assert_eq!(decide([is(PreCommit), None, None]), RecoveryDecision::Wait);
        assert_eq!(decide([is(Committed), None, None]), RecoveryDecision::Finish(ProposedValue::Commit(TxnId(70))));
        let fenced =
            Some(ParticipantRegister { promised: Ballot { round: 10, terminator: (2, 2) }, ..register(Prepared, 0) });
        assert_eq!(decide([is(Prepared), fenced.clone(), fenced]), RecoveryDecision::Wait, "a higher ballot took over");
    }

    #[test]
    fn the_highest_accepted_ballot_wins() {
        let later_abort = Some(register(PreAbort, 3));
        assert_eq!(
            decide([is(PreCommit), later_abort.clone(), is(Prepared)]),
            RecoveryDecision::Propose(ProposedValue::Abort)
        );
        let latest_commit = Some(register(PreCommit, 4));
        assert_eq!(
            decide([latest_commit, later_abort, None]),
            RecoveryDecision::Propose(ProposedValue::Commit(TxnId(70)))
        );
    }

    #[test]
    fn fast_needs_every_participant() {
        let vote = || Some(ParticipantRegister { commit_id: TxnId(40), ..register(Prepared, 0) });
        assert_eq!(decide([vote(), vote(), vote()]), RecoveryDecision::Finish(ProposedValue::Commit(TxnId(40))));
        assert_eq!(decide([vote(), vote(), None]), RecoveryDecision::Wait, "the third may have refused");
        assert_eq!(decide([vote(), None, is(Aborted)]), RecoveryDecision::Finish(ProposedValue::Abort));
        let told = Some(ParticipantRegister { commit_id: TxnId(40), ..register(Committed, 0) });
        assert_eq!(decide([vote(), None, told]), RecoveryDecision::Finish(ProposedValue::Commit(TxnId(40))));
    }

    #[test]
    fn acceptors_are_odd_except_for_two() {
        let parts: Vec<Vec<u8>> = (0..8).map(|n| vec![n]).collect();
        let counts = [1, 2, 3, 4, 5, 6, 8].map(|n| choose_acceptors(&parts[..n], None).len());
        assert_eq!(counts, [1, 2, 3, 3, 5, 5, 5]);
        let arbiter = || Some(vec![99]);
        let counts = [1, 2, 3, 4, 5, 6, 8].map(|n| choose_acceptors(&parts[..n], arbiter()).len());
        assert_eq!(counts, [1, 3, 3, 5, 5, 5, 5]);
    }

    #[test]
    fn an_arbiter_makes_up_for_one_of_two_and_has_no_vote() {
        let parts = vec![vec![1], vec![2]];
        let acceptors = choose_acceptors(&parts, Some(vec![3]));
        let decide = |replies: [Option<ParticipantRegister>; 3]| {
            let replies = acceptors.iter().cloned().zip(replies).filter_map(|(at, reply)| Some((at, reply?))).collect();
            InquiryReplies {
                participants: &parts,
                acceptors: &acceptors,
                ballot: BALLOT,
                replies: &replies,
                word: None,
            }
            .decide()
        };
        assert_eq!(
            decide([is(Prepared), None, is(PreCommit)]),
            RecoveryDecision::Propose(ProposedValue::Commit(TxnId(70)))
        );
        assert_eq!(decide([is(Prepared), None, is(Prepared)]), RecoveryDecision::Propose(ProposedValue::Abort));
        assert_eq!(decide([is(Prepared), None, None]), RecoveryDecision::Wait);
        assert_eq!(decide([is(Prepared), is(Prepared), None]), RecoveryDecision::ProposeIfReadsHold);
        assert_eq!(decide([is(Prepared), is(Prepared), is(Prepared)]), RecoveryDecision::ProposeIfReadsHold);
    }
}
