//! The invariants of three-phase commit.

use super::super::registers::{RegisterValue, Verdict};
use super::{Action, Phase, State, ThreePhase};
use quorate_txn::api::RegisterState;
use quorate_txn::commit::quorum;

impl ThreePhase {
    /// Once the attempt counts as committed anywhere, a quorum holds that, and goes on holding it until it is
    /// collected.
    pub(super) fn commit_lies_in_a_quorum(&self, state: &State) -> bool {
        let committed = state.history.committed;
        let holds = |register: RegisterValue| {
            let commits = register.is(RegisterState::PreCommit) || register.is(RegisterState::Committed);
            register == RegisterValue::FORGOTTEN || commits && register.commit_id() == committed
        };
        let acceptors = || (0..self.members()).filter(|member| self.surveyed.is_acceptor(*member));
        let holding = acceptors().filter(|member| holds(state.columns[*member].register)).count();
        committed == 0 || holding >= quorum(acceptors().count())
    }

    /// Readers pass the intents of a participant below the ID that its register proves: the attempt commits at no
    /// other.
    pub(super) fn readers_pass_below_the_commit(&self, state: &State) -> bool {
        let committed = state.history.committed;
        let mut proven = self.registers(state).take(self.participants).filter_map(RegisterValue::only_commit_id);
        committed == 0 || proven.all(|id| id == committed)
    }

    /// No commit is proposed while a participant may still refuse it.
    pub(super) fn commit_is_voted(&self, state: &State) -> bool {
        state.processes.iter().all(|process| !process.sent.is_commit())
            || self.registers(state).take(self.participants).all(|register| !register.is(RegisterState::None))
    }

    /// Whether one more terminator would end the attempt now, even with any one of three deciding groups away, unless
    /// all members that it reaches have forgotten the attempt. It may ask twice. An arbiter whose floor has passed the
    /// attempt no longer counts as a spare: it was available for as long as records are kept.
    pub(super) fn recovery_ends(&self, state: &State) -> bool {
        let last = self.processes - 1;
        if state.processes[last].phase != Phase::Idle {
            return true;
        }
        let asked_late =
            self.registers(state).skip(self.participants).any(|register| register == RegisterValue::FORGOTTEN);
        let spare = if self.members() > 2 && !asked_late { self.members() } else { 0 };
        self.ends(state, last, None) && (0..spare).all(|away| self.ends(state, last, Some(away)))
    }

    fn ends(&self, state: &State, process: usize, away: Option<usize>) -> bool {
        let mut state = state.clone();
        let reached = || (0..self.members()).filter(|member| Some(*member) != away);
        self.act(&mut state, Action::Start(process));
        for arbiter in reached().filter(|member| self.is_arbiter(*member)) {
            self.act(&mut state, Action::CanCommit(arbiter, true));
        }
        for _ in 0..2 {
            for member in reached() {
                self.act(&mut state, Action::Inquire(process, member));
            }
            if state.processes[process].phase != Phase::Asking || self.proposals(&state, process)[0].is_some() {
                break;
            }
            state.enter(process, Phase::Asking);
        }
        if let (Phase::Asking, [Some(verdict), _]) = (state.processes[process].phase, self.proposals(&state, process)) {
            self.act(&mut state, Action::Decide(process, verdict));
            for member in reached().filter(|member| self.surveyed.is_acceptor(*member)) {
                self.act(&mut state, Action::Propose(process, member));
            }
        }
        let known = |member: usize| state.columns[member].register != RegisterValue::FORGOTTEN;
        state.processes[process].phase == Phase::Done || !reached().any(known)
    }

    /// Committed, and collected everywhere.
    pub(super) fn is_over(&self, state: &State) -> bool {
        state.history.committed != 0 && self.registers(state).all(|register| register == RegisterValue::FORGOTTEN)
    }

    /// A terminator aborts what the coordinator was about to commit.
    pub(super) fn overtaken(state: &State) -> bool {
        state.processes[1].sent == Verdict::Abort && state.processes[0].sent.is_commit()
    }
}
