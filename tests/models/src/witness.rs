//! An S that travels with a statement's first request, while the oracle gets a new leader.
//!
//! Node 0 leads the oracle in the old term, and chooses S without asking anyone if the gateway's replica is its witness. The other
//! nodes may elect a leader that acknowledges a commit, which node 0 knows nothing of. There are three or five voters, and a learner.

use stateright::{Model, Property};

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The leader and the witness need not be a majority of the voters.
    AnyTwoReplicas,
    /// The gateway sends a term that it has read before the statement began.
    TermReused,
    /// The witness's term is not compared.
    AnyTerm,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct WitnessModel(pub Option<Mutant>);

impl WitnessModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// The node of this number is the learner.
    voters: usize,
    gateway: usize,
    in_new_term: [bool; 6],
    acknowledged: bool,
    /// Whether the commit was acknowledged when the statement began.
    must_see: Option<bool>,
    /// Whether the term in the request is the new one.
    sent: Option<bool>,
    /// The old leader has chosen S.
    served: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A node learns of the new term.
    Advance(usize),
    Acknowledge,
    Begin,
    ReadTerm,
    Serve,
}

impl Model for WitnessModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let of = |voters| (1..=voters).map(move |gateway| State { voters, gateway, ..State::default() });
        [3, 5].into_iter().flat_map(of).collect()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend((0..=state.voters).map(Action::Advance));
        actions.extend([Action::Acknowledge, Action::Begin, Action::ReadTerm, Action::Serve]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let (mut state, voters) = (before.clone(), before.voters);
        let advanced = before.in_new_term[..voters].iter().filter(|it| **it).count();
        match action {
            Action::Advance(node) => state.in_new_term[node] = true,
            Action::Acknowledge if 2 * advanced > voters => state.acknowledged = true,
            Action::Begin if state.must_see.is_none() => state.must_see = Some(state.acknowledged),
            Action::ReadTerm if state.must_see.is_some() || self.lacks(Mutant::TermReused) => {
                state.sent = Some(state.in_new_term[state.gateway]);
            }
            Action::Serve if state.must_see.is_some() && !state.in_new_term[0] => {
                let is_majority = voters == 3 && state.gateway < voters || self.lacks(Mutant::AnyTwoReplicas);
                state.served |= is_majority && (!state.sent? || self.lacks(Mutant::AnyTerm));
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("S includes what was acknowledged", |_, state: &State| {
                !state.served || state.must_see == Some(false)
            }),
            Property::sometimes("a deposed leader serves", |_, state: &State| state.served && state.acknowledged),
        ]
    }
}
