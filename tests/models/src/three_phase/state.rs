//! The state of the model of three-phase commit.

use super::super::registers::{ForgottenStatus, OutcomeHistory, RegisterValue, Verdict};
use super::{MEMBERS, PROCESSES};

/// One state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// By member: its register, and what it answered.
    pub columns: [MemberState; MEMBERS],
    /// The coordinator, and the terminators.
    pub processes: [Process; PROCESSES],
    /// All outcomes that were ever concluded.
    pub history: OutcomeHistory,
}

/// One member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberState {
    /// Its register.
    pub register: RegisterValue,
    /// Its last answer to each process, as far as that still matters to it.
    pub answers: [RegisterValue; PROCESSES],
    /// Whether each process knows that it has forgotten the attempt.
    pub forgotten: [ForgottenStatus; PROCESSES],
}

/// A coordinator or terminator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Process {
    /// Its phase.
    pub phase: Phase,
    /// Its proposal.
    pub sent: Verdict,
    /// The outcome that it has concluded, which it tells the client and the members.
    pub done: Verdict,
}

/// The phase of a process. Messages of earlier phases may still arrive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Phase {
    /// Has sent nothing.
    #[default]
    Idle,
    /// Has sent CanCommit or Inquire.
    Asking,
    /// Has proposed.
    Proposing,
    /// Has begun anew, as another process with a ballot of its own.
    Over,
    /// Knows the outcome.
    Done,
}

impl State {
    /// Whether a process has concluded this.
    pub fn concluded(&self, process: usize, verdict: Verdict) -> bool {
        self.processes[process].done == verdict
    }

    /// The answer of each member to a process.
    pub fn answers(&self, process: usize) -> impl Iterator<Item = RegisterValue> {
        self.columns.iter().map(move |column| column.answers[process])
    }

    /// A process knows the outcome.
    pub fn finish(&mut self, process: usize, verdict: Verdict) {
        self.history.note(verdict);
        self.processes[process].done = verdict;
        self.enter(process, Phase::Done);
    }

    /// A process enters a phase and drops the answers to the one before, but remembers the members that have forgotten.
    pub fn enter(&mut self, process: usize, phase: Phase) {
        self.processes[process].phase = phase;
        for column in &mut self.columns {
            column.answers[process] = RegisterValue::default();
            let known = &mut column.forgotten[process];
            *known = if matches!(phase, Phase::Done | Phase::Over) { ForgottenStatus::No } else { known.aged() };
        }
    }

    /// A terminator begins anew, as process `then`.
    pub fn begin_anew(&mut self, process: usize, then: usize) {
        for column in &mut self.columns {
            column.forgotten[then] = column.forgotten[process].aged();
        }
        self.enter(process, Phase::Over);
        self.enter(then, Phase::Asking);
    }

    /// Whether a process has known at least since `since` of a member that has forgotten.
    pub fn knows_forgotten(&self, process: usize, since: ForgottenStatus) -> bool {
        self.columns.iter().any(|column| column.forgotten[process] >= since)
    }
}
