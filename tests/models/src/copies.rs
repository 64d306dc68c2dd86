//! A transaction that reads a price in its node's copy and refreshes it there, beside a change of the price and a new leader.
//!
//! The node's other transactions ask for closed timestamps at any ID that was handed out, and the node keeps the latest that arrives. So the
//! transaction may find one that is older or newer than its own IDs, as it does after joining any request. `followers` has the steps
//! within a closed timestamp.

use stateright::{Model, Property};

/// The IDs that are handed out.
const IDS: u8 = 4;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The copy is read under a closed timestamp below S.
    ReadUnclosed,
    /// The read is not refreshed.
    Unrefreshed,
    /// The closed timestamp of the read serves the refresh too.
    RefreshUnclosed,
    /// The refresh ignores the writes in flight.
    RefreshUnlisted,
    /// The refresh does not wait for the index.
    RefreshEarly,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct CopiesModel(pub Option<Mutant>);

impl CopiesModel {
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

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Closed {
    at: u8,
    /// The ID from which the price is listed as busy.
    busy_from: Option<u8>,
    /// Whether its index includes the write.
    includes: bool,
}

impl Closed {
    fn lists(self, at: u8) -> bool {
        self.busy_from.is_some_and(|from| from <= at)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// The greatest ID handed out.
    ids: u8,
    write: Write,
    write_id: u8,
    /// The leader refuses IDs up to this.
    refuses: u8,
    is_deposed: bool,
    /// A closed timestamp on its way, and the one that the node keeps.
    sent: Option<Closed>,
    kept: Option<Closed>,
    copy_has: bool,
    read_id: Option<u8>,
    /// Whether the read has seen the write.
    seen: Option<bool>,
    commit_id: Option<u8>,
    is_committed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    DrawWrite,
    Admit,
    Apply,
    Follow,
    Closed(u8),
    Keep,
    Start,
    Read,
    DrawCommit,
    Refresh,
    /// With or without the write in flight.
    Elect(bool),
}

impl CopiesModel {
    /// Whether the refresh at `commit_id` succeeds in the copy.
    fn refreshes(&self, state: &State, commit_id: u8) -> Option<bool> {
        let (closed, read_id) = (state.kept?, state.read_id?);
        let is_closed = commit_id <= closed.at || self.lacks(Mutant::RefreshUnclosed);
        let is_busy = closed.lists(commit_id) && !self.lacks(Mutant::RefreshUnlisted);
        let lags = closed.includes && !state.copy_has && !self.lacks(Mutant::RefreshEarly);
        let has_changed = state.copy_has && read_id < state.write_id && state.write_id <= commit_id;
        Some(is_closed && !is_busy && !lags && !has_changed || self.lacks(Mutant::Unrefreshed))
    }
}

impl Model for CopiesModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([DrawWrite, Admit, Apply, Follow, Keep, Start, Read, DrawCommit, Refresh]);
        actions.extend([Elect(true), Elect(false)].into_iter().chain((0..=state.ids).map(Closed)));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::DrawWrite if state.write == Write::Sent && state.ids < IDS => {
                state.ids += 1;
                state.write_id = state.ids;
            }
            Action::Admit if state.write == Write::Sent && state.write_id > state.refuses => {
                state.write = Write::Latched;
            }
            Action::Apply if state.write == Write::Latched => state.write = Write::Applied,
            Action::Follow if state.write == Write::Applied => state.copy_has = true,
            Action::Closed(at) => {
                let busy_from = Some(state.write_id).filter(|id| state.write == Write::Latched && *id <= at);
                state.sent = Some(Closed { at, busy_from, includes: state.write == Write::Applied });
                state.refuses = state.refuses.max(at);
            }
            Action::Keep => {
                let closed = state.sent.take()?;
                state.kept = state.kept.filter(|kept| kept.at > closed.at).or(Some(closed));
            }
            Action::Start if state.read_id.is_none() => state.read_id = Some(state.ids),
            Action::Read if state.seen.is_none() => {
                let (closed, read_id) = (state.kept?, state.read_id?);
                let is_closed = read_id <= closed.at || self.lacks(Mutant::ReadUnclosed);
                let answers = is_closed && !closed.lists(read_id) && (state.copy_has || !closed.includes);
                state.seen = answers.then_some(state.copy_has && state.write_id <= read_id);
            }
            Action::DrawCommit if state.seen.is_some() && !state.is_committed && state.ids < IDS => {
                state.ids += 1;
                state.commit_id = Some(state.ids);
            }
            Action::Refresh if !state.is_committed => state.is_committed = self.refreshes(&state, state.commit_id?)?,
            Action::Elect(keeps) if !state.is_deposed => {
                (state.is_deposed, state.refuses) = (true, state.ids);
                if state.write == Write::Latched {
                    state.write = if keeps { Write::Applied } else { Write::Sent };
                }
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        fn is_state_at(state: &State, id: Option<u8>) -> bool {
            state.write != Write::Applied || state.seen.is_none_or(|seen| seen == (Some(state.write_id) <= id))
        }
        vec![
            Property::always("the read sees every commit up to S", |_, state| is_state_at(state, state.read_id)),
            Property::always("a committed read is the state at C", |_, state: &State| {
                !state.is_committed || is_state_at(state, state.commit_id)
            }),
            Property::sometimes("the new price is read and committed", |_, state: &State| {
                state.is_committed && state.seen == Some(true)
            }),
            Property::sometimes("the price changes after the commit", |_, state: &State| {
                state.is_committed && state.seen == Some(false) && state.write == Write::Applied
            }),
        ]
    }
}
