//! Requests that share the rounds by which the oracle confirms its leadership, while it gets a successor.
//!
//! Node 0 leads in the old term, and one answer of the two other voters confirms it. They may elect a leader that acknowledges a commit,
//! which node 0 knows nothing of. Three requests arrive at any time.

use stateright::{Model, Property};

const REQUESTS: usize = 3;

/// The model; with `true`, a request may join a round that has begun.
#[derive(Clone, Debug)]
pub struct RoundsModel(pub bool);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Request {
    /// Whether the commit was acknowledged when it arrived.
    must_see: bool,
    /// The number of rounds that had begun then.
    begun_before: u8,
    is_served: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    in_new_term: [bool; 2],
    acknowledged: bool,
    requests: Vec<Request>,
    begun: u8,
    /// Whether a voter has confirmed the running round, if there is one.
    running: Option<bool>,
    /// The number of the last round that has ended, if it was confirmed.
    confirmed: Option<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A voter learns of the new term.
    Advance(usize),
    Acknowledge,
    Arrive,
    Begin,
    Answer(usize),
    End,
    /// The round is dropped with the request that ran it.
    Cancel,
    Serve(usize),
}

impl Model for RoundsModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend((0..2).flat_map(|voter| [Action::Advance(voter), Action::Answer(voter)]));
        actions.extend([Action::Acknowledge, Action::Arrive, Action::Begin, Action::End, Action::Cancel]);
        actions.extend((0..state.requests.len()).map(Action::Serve));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::Advance(voter) => state.in_new_term[voter] = true,
            Action::Acknowledge if state.in_new_term == [true; 2] => state.acknowledged = true,
            Action::Arrive if state.requests.len() < REQUESTS => {
                let begun_before = state.begun - u8::from(self.0 && state.running.is_some());
                state.requests.push(Request { must_see: state.acknowledged, begun_before, is_served: false });
            }
            Action::Begin if state.running.is_none() && usize::from(state.begun) < state.requests.len() => {
                (state.begun, state.running) = (state.begun + 1, Some(false));
            }
            Action::Answer(voter) if !state.in_new_term[voter] => *state.running.as_mut()? = true,
            Action::End => state.confirmed = state.running.take()?.then_some(state.begun),
            Action::Cancel => state.running = None,
            Action::Serve(at) if state.confirmed? > state.requests[at].begun_before => {
                state.requests[at].is_served = true;
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("S includes what was acknowledged", |_, state: &State| {
                !state.requests.iter().any(|request| request.is_served && request.must_see)
            }),
            Property::sometimes("one round serves all", |_, state: &State| {
                state.begun == 1 && state.requests.iter().filter(|request| request.is_served).count() == REQUESTS
            }),
        ]
    }
}
