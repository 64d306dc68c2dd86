//! A follower's read under a closed timestamp, beside one write of the key and a change of the leader.
//!
//! The write draws an ID, and a new one if it is refused. The leader closes the timestamp and lists its writes in flight in one step, and names
//! its applied index in another. A new leader finds the write's entry in its log, or has lost it.

use stateright::{Model, Property};

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The closed timestamp does not refuse commits.
    NotClosed,
    /// Writes in flight are not listed.
    Unlisted,
    /// The applied index is read before the list is made.
    IndexFirst,
    /// The follower does not wait for the index.
    ReadEarly,
    /// A new leader admits IDs that were handed out before its term.
    FloorForgotten,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct FollowerReadModel(pub Option<Mutant>);

impl FollowerReadModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Write {
    #[default]
    Sent,
    Latched,
    Applied,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// The greatest ID handed out.
    ids: u8,
    commit_id: u8,
    write: Write,
    read_id: Option<u8>,
    /// The leader refuses IDs up to this.
    refuses: u8,
    is_deposed: bool,
    /// The closed timestamp: whether it lists the key, and whether its index includes the write.
    lists: Option<bool>,
    includes: Option<bool>,
    follower_has: bool,
    /// Whether the follower's read has seen the write.
    seen: Option<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Draw,
    Admit,
    Apply,
    Follow,
    Start,
    CloseTimestamp,
    NameIndex,
    Read,
    /// With or without the write in flight.
    Elect(bool),
}

impl Model for FollowerReadModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Draw, Admit, Apply, Follow, Start, CloseTimestamp, NameIndex, Read, Elect(true), Elect(false)]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        let is_below = |read_id| before.commit_id <= read_id;
        match action {
            Action::Draw if state.write == Write::Sent && state.ids < 3 => {
                state.ids += 1;
                state.commit_id = state.ids;
            }
            Action::Admit if state.write == Write::Sent && state.commit_id > state.refuses => {
                state.write = Write::Latched
            }
            Action::Apply if state.write == Write::Latched => state.write = Write::Applied,
            Action::Follow if state.write == Write::Applied => state.follower_has = true,
            Action::Start if state.read_id.is_none() => state.read_id = Some(state.ids),
            Action::CloseTimestamp if state.lists.is_none() => {
                let read_id = state.read_id?;
                state.lists = Some(state.write == Write::Latched && is_below(read_id) && !self.lacks(Mutant::Unlisted));
                if !self.lacks(Mutant::NotClosed) {
                    state.refuses = state.refuses.max(read_id);
                }
            }
            Action::NameIndex
                if state.includes.is_none() && (state.lists.is_some() || self.lacks(Mutant::IndexFirst)) =>
            {
                state.includes = Some(state.write == Write::Applied);
            }
            Action::Read if state.seen.is_none() && !state.lists? => {
                let lags = state.includes? && !state.follower_has && !self.lacks(Mutant::ReadEarly);
                state.seen = (!lags).then_some(state.follower_has && is_below(state.read_id?));
            }
            Action::Elect(keeps) if !state.is_deposed => {
                state.is_deposed = true;
                state.refuses = if self.lacks(Mutant::FloorForgotten) { 0 } else { state.ids };
                if state.write == Write::Latched {
                    state.write = if keeps { Write::Applied } else { Write::Sent };
                }
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("the read sees every commit up to S", |_, state: &State| {
                state.write != Write::Applied
                    || state.seen.is_none_or(|seen| seen == (Some(state.commit_id) <= state.read_id))
            }),
            Property::sometimes("the write is read", |_, state: &State| state.seen == Some(true)),
            Property::sometimes("the write follows the read", |_, state: &State| {
                state.seen == Some(false) && state.write == Write::Applied
            }),
        ]
    }
}
