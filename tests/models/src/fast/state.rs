//! The state of the model of path FAST.

use super::super::registers::{ForgottenStatus, OutcomeHistory, RegisterValue, Verdict};
use super::{ATTEMPTS, MEMBERS};

/// One state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// By member.
    pub columns: [MemberState; MEMBERS],
    /// The attempts of the transaction.
    pub attempts: [Attempt; ATTEMPTS],
}

/// One member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberState {
    /// The read timestamp that attempt 1 would undercut.
    pub read_timestamp: ReadTimestamp,
    /// Its register of each attempt.
    pub registers: [RegisterValue; ATTEMPTS],
    /// Its last answer to gateway and recoverer of each attempt.
    pub answers: [[RegisterValue; 2]; ATTEMPTS],
    /// For each attempt, whether the gateway and the recoverer know that this member has forgotten it.
    pub forgotten: [[ForgottenStatus; 2]; ATTEMPTS],
    /// Whether a prepare of attempt 1 is about to be refused for a read timestamp, where that takes two steps.
    pub refusing: bool,
    /// For each attempt, whether a deposed leader may report it as PREPARED, in the mutant where such leaders answer.
    pub voted: [bool; ATTEMPTS],
}

/// A read at an ID above the commit ID of attempt 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ReadTimestamp {
    #[default]
    None,
    /// In the memory of a leader.
    Unconfirmed,
    /// Given under a leadership that was confirmed afterwards: every later leader's floor is above it.
    Fixed,
}

/// One attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Attempt {
    /// How far gateway and recoverer are.
    pub phases: [Phase; 2],
    /// All outcomes that were ever concluded.
    pub history: OutcomeHistory,
}

/// The phase of a gateway or a recoverer. Messages of earlier phases may still arrive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Phase {
    /// Has sent nothing.
    #[default]
    Idle,
    /// The gateway has sent its prepares.
    Preparing,
    /// Has sent Inquire.
    Inquiring,
    /// Knows the outcome, and tells it.
    Done(Verdict),
}

impl State {
    /// Whether the process has concluded this.
    pub fn told(&self, attempt: usize, process: usize, verdict: Verdict) -> bool {
        self.attempts[attempt].phases[process] == Phase::Done(verdict)
    }

    /// The answer of each member.
    pub fn answers(&self, attempt: usize, process: usize) -> impl Iterator<Item = RegisterValue> {
        self.columns.iter().map(move |column| column.answers[attempt][process])
    }

    /// A process learns the outcome.
    pub fn finish(&mut self, attempt: usize, process: usize, verdict: Verdict) {
        self.attempts[attempt].history.note(verdict);
        self.enter(attempt, process, Phase::Done(verdict));
    }

    /// A process enters or restarts a phase and drops its answers, but remembers the members that have forgotten.
    pub fn enter(&mut self, attempt: usize, process: usize, phase: Phase) {
        self.attempts[attempt].phases[process] = phase;
        for column in &mut self.columns {
            column.answers[attempt][process] = RegisterValue::default();
            let known = &mut column.forgotten[attempt][process];
            *known = if phase == Phase::Inquiring { known.aged() } else { ForgottenStatus::No };
        }
    }

    /// Whether a process has known at least since `since` of a member that has forgotten.
    pub fn knows_forgotten(&self, attempt: usize, process: usize, since: ForgottenStatus) -> bool {
        self.columns.iter().any(|column| column.forgotten[attempt][process] >= since)
    }
}
