//! The register of one participant: state and message in, new state out.

use crate::api::RegisterState;
use crate::{Ballot, TxnId};
use quorate_storage::mutation::planted;

/// The changing part of a register; the default is NONE.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RegisterMutableState {
    /// The register's position in the protocol.
    pub state: RegisterState,
    /// Highest ballot promised: lower proposals are refused.
    pub promised: Ballot,
    /// Ballot of the accepted proposal, if the state is PRECOMMIT or PREABORT.
    pub accepted: Ballot,
    /// The commit ID: of the accepted proposal, the final one, or the one that a FAST vote is for.
    pub commit_id: TxnId,
    /// Lower bound of the commit ID.
    pub min_commit_id: TxnId,
}

impl RegisterMutableState {
    /// Whether this is a vote on path FAST.
    pub fn is_fast(&self) -> bool {
        self.state == RegisterState::Prepared && self.commit_id > TxnId(0)
    }

    /// The only ID at which the attempt can commit, if a participant's register proves one.
    ///
    /// A terminator's proposal proves none: an arbiter that it did not reach may hold an earlier proposal with another
    /// ID, which can still be chosen. The coordinator's proposal does, since a terminator allocates an ID only after
    /// fencing the coordinator at every participant. No terminator allocates one for a detached attempt.
    pub fn only_commit_id(&self, is_detached: bool) -> Option<TxnId> {
        let is_terminators = self.state == RegisterState::PreCommit && self.accepted != Ballot::default();
        let is_proven = !is_terminators || is_detached || planted("proposal-trusted");
        (self.commit_id > TxnId(0) && is_proven).then_some(self.commit_id)
    }
}

/// A message to a register, other than CanCommit and PrepareFast, which carry data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterMessage {
    /// Fence lower ballots.
    Inquire {
        /// Proposals with a lower ballot are refused from now on.
        ballot: Ballot,
    },
    /// Accept a commit.
    PreCommit {
        /// The proposer's ballot.
        ballot: Ballot,
        /// The proposed commit ID.
        commit_id: TxnId,
    },
    /// Accept an abort.
    PreAbort {
        /// The proposer's ballot.
        ballot: Ballot,
    },
    /// It is decided: commit.
    DoCommit {
        /// The final commit ID.
        commit_id: TxnId,
    },
    /// It is decided: abort.
    DoAbort,
    /// Decide a one-range attempt.
    Settle,
}

/// The effect of a message on a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterTransition {
    /// No change; the answer is the register as it is.
    Keep,
    /// The register becomes this.
    Become(RegisterMutableState),
    /// The sender and this register contradict each other: nothing may be written.
    Corrupt,
}

/// The register after `message`.
pub fn step(now: RegisterMutableState, message: RegisterMessage) -> RegisterTransition {
    match message {
        RegisterMessage::Inquire { .. } | RegisterMessage::PreCommit { .. } | RegisterMessage::PreAbort { .. }
            if now.is_fast() =>
        {
            RegisterTransition::Keep
        }
        RegisterMessage::Inquire { ballot } => inquire(now, ballot),
        RegisterMessage::PreCommit { commit_id, .. }
            if is_prepared_undecided(now.state) && commit_id < now.min_commit_id =>
        {
            RegisterTransition::Corrupt
        }
        RegisterMessage::PreCommit { ballot, commit_id } => propose(now, ballot, RegisterState::PreCommit, commit_id),
        RegisterMessage::PreAbort { ballot } => propose(now, ballot, RegisterState::PreAbort, TxnId(0)),
        RegisterMessage::DoCommit { commit_id } => commit(now, commit_id),
        RegisterMessage::DoAbort => match now.state {
            RegisterState::Committed | RegisterState::Aborted => RegisterTransition::Keep,
            _ => transition_to_aborted(now),
        },
        RegisterMessage::Settle => match now.state {
            RegisterState::None | RegisterState::Pending => transition_to_aborted(now),
            _ => RegisterTransition::Keep,
        },
    }
}

/// Like `step`, for an arbiter. It has no vote to refuse, so nothing is written until a prepare creates its register.
pub fn step_arbiter(now: RegisterMutableState, message: RegisterMessage) -> RegisterTransition {
    if now.state == RegisterState::None && !planted("arbiter-refuses") {
        return RegisterTransition::Keep;
    }
    step(now, message)
}

/// Whether the participant has voted yes and has no outcome yet.
fn is_prepared_undecided(state: RegisterState) -> bool {
    matches!(state, RegisterState::Prepared | RegisterState::PreCommit | RegisterState::PreAbort)
}

fn inquire(now: RegisterMutableState, ballot: Ballot) -> RegisterTransition {
    match now.state {
        RegisterState::None | RegisterState::Pending => transition_to_aborted(now),
        state if is_prepared_undecided(state) && ballot > now.promised => {
            RegisterTransition::Become(RegisterMutableState { promised: ballot, ..now })
        }
        _ => RegisterTransition::Keep,
    }
}

fn propose(now: RegisterMutableState, ballot: Ballot, state: RegisterState, commit_id: TxnId) -> RegisterTransition {
    let used = now.state != RegisterState::Prepared && ballot <= now.accepted;
    if !is_prepared_undecided(now.state) || (ballot < now.promised && !planted("fence-ignored")) || used {
        return RegisterTransition::Keep;
    }
    RegisterTransition::Become(RegisterMutableState {
        state,
        promised: ballot,
        accepted: ballot,
        commit_id,
        min_commit_id: now.min_commit_id,
    })
}

fn commit(now: RegisterMutableState, commit_id: TxnId) -> RegisterTransition {
    match now.state {
        RegisterState::Committed if now.commit_id == commit_id => RegisterTransition::Keep,
        RegisterState::Prepared if now.is_fast() && now.commit_id != commit_id => RegisterTransition::Corrupt,
        state if is_prepared_undecided(state) && commit_id >= now.min_commit_id => {
            RegisterTransition::Become(RegisterMutableState { state: RegisterState::Committed, commit_id, ..now })
        }
        _ => RegisterTransition::Corrupt,
    }
}

fn transition_to_aborted(now: RegisterMutableState) -> RegisterTransition {
    RegisterTransition::Become(RegisterMutableState { state: RegisterState::Aborted, commit_id: TxnId(0), ..now })
}

#[cfg(test)]
mod tests {
    use super::*;
    use RegisterState::{Aborted, Committed, None, Pending, PreAbort, PreCommit, Prepared};

    fn ballot(round: u64) -> Ballot {
        Ballot { round, terminator: (0, round) }
    }

    fn core(state: RegisterState) -> RegisterMutableState {
        let commit_id = if matches!(state, PreCommit | Committed) { TxnId(20) } else { TxnId(0) };
        RegisterMutableState { state, promised: ballot(2), accepted: ballot(1), commit_id, min_commit_id: TxnId(10) }
    }

    /// The state after `message` in each state; `Err` is corruption.
    fn row(message: RegisterMessage) -> [Result<RegisterState, ()>; 7] {
        [None, Pending, Prepared, PreCommit, PreAbort, Committed, Aborted].map(|state| {
            match step(core(state), message) {
                RegisterTransition::Keep => Ok(state),
                RegisterTransition::Become(core) => Ok(core.state),
                RegisterTransition::Corrupt => Err(()),
            }
        })
    }

    #[test]
    fn rows_of_the_table() {
        let ok = |states: [RegisterState; 7]| states.map(Ok);
        let kept = [None, Pending, Prepared, PreCommit, PreAbort, Committed, Aborted];
        assert_eq!(
            row(RegisterMessage::Inquire { ballot: ballot(3) }),
            ok([Aborted, Aborted, Prepared, PreCommit, PreAbort, Committed, Aborted])
        );
        assert_eq!(
            row(RegisterMessage::PreCommit { ballot: ballot(2), commit_id: TxnId(30) }),
            ok([None, Pending, PreCommit, PreCommit, PreCommit, Committed, Aborted])
        );
        assert_eq!(
            row(RegisterMessage::PreAbort { ballot: ballot(2) }),
            ok([None, Pending, PreAbort, PreAbort, PreAbort, Committed, Aborted])
        );
        assert_eq!(
            row(RegisterMessage::PreCommit { ballot: ballot(1), commit_id: TxnId(30) }),
            ok(kept),
            "below the promise"
        );
        assert_eq!(row(RegisterMessage::PreAbort { ballot: ballot(1) }), ok(kept), "below the promise");
        assert_eq!(
            row(RegisterMessage::DoCommit { commit_id: TxnId(20) }),
            [Err(()), Err(()), Ok(Committed), Ok(Committed), Ok(Committed), Ok(Committed), Err(())]
        );
        assert_eq!(row(RegisterMessage::DoCommit { commit_id: TxnId(21) })[5], Err(()), "one attempt, one ID");
        assert_eq!(
            row(RegisterMessage::DoAbort),
            ok([Aborted, Aborted, Aborted, Aborted, Aborted, Committed, Aborted])
        );
        assert_eq!(
            row(RegisterMessage::Settle),
            ok([Aborted, Aborted, Prepared, PreCommit, PreAbort, Committed, Aborted])
        );
    }

    #[test]
    fn a_ballot_carries_one_value() {
        let prepared = RegisterMutableState { state: Prepared, ..RegisterMutableState::default() };
        let RegisterTransition::Become(aborting) = step(prepared, RegisterMessage::PreAbort { ballot: ballot(0) })
        else {
            panic!("refused")
        };
        assert_eq!(
            step(aborting, RegisterMessage::PreCommit { ballot: ballot(0), commit_id: TxnId(5) }),
            RegisterTransition::Keep
        );
        let RegisterTransition::Become(later) =
            step(aborting, RegisterMessage::PreCommit { ballot: ballot(1), commit_id: TxnId(5) })
        else {
            panic!("refused")
        };
        assert_eq!((later.state, later.accepted, later.commit_id), (PreCommit, ballot(1), TxnId(5)));
        assert_eq!(
            step(later, RegisterMessage::PreCommit { ballot: ballot(1), commit_id: TxnId(6) }),
            RegisterTransition::Keep
        );
    }

    #[test]
    fn a_fast_vote_waits_for_the_outcome_at_its_own_id() {
        let vote = RegisterMutableState {
            state: Prepared,
            commit_id: TxnId(20),
            min_commit_id: TxnId(20),
            ..RegisterMutableState::default()
        };
        for message in [
            RegisterMessage::Inquire { ballot: ballot(3) },
            RegisterMessage::PreCommit { ballot: ballot(3), commit_id: TxnId(20) },
            RegisterMessage::PreAbort { ballot: ballot(3) },
            RegisterMessage::Settle,
        ] {
            assert_eq!(step(vote, message), RegisterTransition::Keep, "{message:?}");
        }
        assert_eq!(step(vote, RegisterMessage::DoCommit { commit_id: TxnId(21) }), RegisterTransition::Corrupt);
        let RegisterTransition::Become(done) = step(vote, RegisterMessage::DoCommit { commit_id: TxnId(20) }) else {
            panic!("kept")
        };
        assert_eq!((done.state, done.commit_id), (Committed, TxnId(20)));
        let RegisterTransition::Become(over) = step(vote, RegisterMessage::DoAbort) else { panic!("kept") };
        assert_eq!((over.state, over.commit_id), (Aborted, TxnId(0)));
    }

    #[test]
    fn an_inquiry_raises_the_promise_and_keeps_the_value() {
        let RegisterTransition::Become(after) = step(core(PreCommit), RegisterMessage::Inquire { ballot: ballot(5) })
        else {
            panic!("kept")
        };
        assert_eq!(after, RegisterMutableState { promised: ballot(5), ..core(PreCommit) });
        assert_eq!(step(after, RegisterMessage::Inquire { ballot: ballot(4) }), RegisterTransition::Keep);
    }

    #[test]
    fn a_commit_below_what_readers_have_passed_is_refused() {
        let low = TxnId(9);
        assert_eq!(
            step(core(Prepared), RegisterMessage::PreCommit { ballot: ballot(2), commit_id: low }),
            RegisterTransition::Corrupt
        );
        assert_eq!(step(core(Prepared), RegisterMessage::DoCommit { commit_id: low }), RegisterTransition::Corrupt);
    }
}
