//! A commit in one range that leaves its ID to the leader. Each copy of the request draws another one.
//!
//! The transaction has read a column that others change back and forth. The oracle on the leader's node may be deposed, and behind
//! the one that gave S; or it does not answer. The gateway gives the attempt up after a refusal.

use stateright::{Model, Property};

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The drawn ID is not compared with S.
    BelowReadId,
    /// A refusal for an invalid read leaves no marker.
    RefusalUnlogged,
    /// An attempt that was refused for its ID is given up without being settled.
    GivenUpUnsettled,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct PredrawnIdModel(pub Option<Mutant>);

impl PredrawnIdModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Marker {
    Committed(u8),
    Aborted,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    read_id: u8,
    /// The greatest ID that the oracle on the leader's node has handed out.
    ids: u8,
    has_changed: bool,
    marker: Option<Marker>,
    /// The refusals that have been sent.
    invalid: bool,
    needs_id: bool,
    told_aborted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Change,
    /// A copy arrives, and the oracle answers or not.
    Arrive(bool),
    GiveUp,
}

impl Model for PredrawnIdModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        [0, 2].map(|read_id| State { read_id, ..State::default() }).into()
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        actions.extend([Action::Change, Action::Arrive(true), Action::Arrive(false), Action::GiveUp]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::Change => state.has_changed = !state.has_changed,
            Action::Arrive(answers) if state.marker.is_none() && state.ids < 5 => {
                state.ids += u8::from(answers);
                if !answers || state.ids <= state.read_id && !self.lacks(Mutant::BelowReadId) {
                    state.needs_id = true;
                } else if state.has_changed {
                    state.invalid = true;
                    state.marker = (!self.lacks(Mutant::RefusalUnlogged)).then_some(Marker::Aborted);
                } else {
                    state.marker = Some(Marker::Committed(state.ids));
                }
            }
            Action::GiveUp if state.invalid || state.needs_id && self.lacks(Mutant::GivenUpUnsettled) => {
                state.told_aborted = true;
            }
            Action::GiveUp if state.needs_id => {
                state.told_aborted = *state.marker.get_or_insert(Marker::Aborted) == Marker::Aborted;
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(
                "a commit is above its S",
                |_, state: &State| !matches!(state.marker, Some(Marker::Committed(id)) if id <= state.read_id),
            ),
            Property::always("an abort is final", |_, state: &State| {
                !state.told_aborted || !matches!(state.marker, Some(Marker::Committed(_)))
            }),
            Property::sometimes("a later copy commits", |_, state: &State| {
                state.needs_id && matches!(state.marker, Some(Marker::Committed(_)))
            }),
        ]
    }
}
