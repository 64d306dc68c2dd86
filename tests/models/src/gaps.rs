//! The gap behind a miss, beside an insert of one of its keys.
//!
//! The leader looks for the next row, admits the gap under its mutex, and reads it again. The insert draws an ID, and a new one if it
//! is refused; it is latched, becomes an intent, and commits or aborts.

use stateright::{Model, Property};

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The gap does not end at a latch.
    PassesLatch,
    /// The gap does not end at an intent.
    PassesIntent,
    /// The gap is not recorded as read.
    Unrecorded,
    /// The look before the admission is trusted.
    LookedOnce,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct GapsModel(pub Option<Mutant>);

impl GapsModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Insert {
    #[default]
    Sent,
    Latched,
    Intent,
    Committed,
}

/// How far the key has stayed in the gap. A step that would end the gap before it is not taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Gap {
    #[default]
    Wanted,
    Looked,
    Admitted,
    Returned,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// The greatest ID handed out.
    ids: u8,
    commit_id: u8,
    insert: Insert,
    read_id: Option<u8>,
    /// The leader refuses IDs up to this.
    refuses: u8,
    gap: Gap,
}

impl State {
    /// Whether the insert has got this far with an ID at or below S.
    fn is_below_as(&self, insert: Insert) -> bool {
        self.insert == insert && Some(self.commit_id) <= self.read_id
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Draw,
    Latch,
    Vote,
    Commit,
    Abort,
    Start,
    Look,
    Admit,
    Read,
}

impl Model for GapsModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Draw, Latch, Vote, Commit, Abort, Start, Look, Admit, Read]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        let is_stored = before.is_below_as(Insert::Committed);
        let is_blocked = before.is_below_as(Insert::Latched) && !self.lacks(Mutant::PassesLatch)
            || before.is_below_as(Insert::Intent) && !self.lacks(Mutant::PassesIntent);
        match (action, state.insert, state.gap) {
            (Action::Draw, Insert::Sent, _) if state.ids < 3 => {
                state.ids += 1;
                state.commit_id = state.ids;
            }
            (Action::Latch, Insert::Sent, _) if state.commit_id > state.refuses => state.insert = Insert::Latched,
            (Action::Vote, Insert::Latched, _) => state.insert = Insert::Intent,
            (Action::Commit, Insert::Latched | Insert::Intent, _) => state.insert = Insert::Committed,
            (Action::Abort, Insert::Intent, _) => state.insert = Insert::Sent,
            (Action::Start, ..) if state.read_id.is_none() => state.read_id = Some(state.ids),
            (Action::Look, _, Gap::Wanted) if state.read_id.is_some() && !is_stored => state.gap = Gap::Looked,
            (Action::Admit, _, Gap::Looked) if !is_blocked => {
                state.gap = Gap::Admitted;
                if !self.lacks(Mutant::Unrecorded) {
                    state.refuses = state.read_id?;
                }
            }
            (Action::Read, _, Gap::Admitted) if !is_stored || self.lacks(Mutant::LookedOnce) => {
                state.gap = Gap::Returned;
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a gap is empty at S", |_, state: &State| {
                state.gap != Gap::Returned || !state.is_below_as(Insert::Committed)
            }),
            Property::sometimes("the key is inserted above S", |_, state: &State| {
                state.gap == Gap::Returned && state.insert == Insert::Committed
            }),
        ]
    }
}
