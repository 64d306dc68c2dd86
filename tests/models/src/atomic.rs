//! A commit over two ranges by one entry each, beside a question for its outcome, a read, crashes and elections.
//!
//! Range 0 is the anchor's. Before the commit, range 1 has another transaction's entry for the same key under way,
//! which may fail. Each range applies its entry alone, and loses that again in a crash. The read is at the commit ID,
//! of one range after the other.

use stateright::{Model, Property};

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The ranges have other voters.
    AmongVoters,
    /// The entries are appended one after the other.
    TwoAppends,
    /// The commit is evaluated on top of the other transaction's entry.
    OnTop,
    /// The marker is left to the guard of the anchor's entry.
    MarkerUnread,
    /// The first entry that is applied releases all latches.
    ReleasedTogether,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct AtomicModel(pub Option<Mutant>);

/// Where an entry of the commit is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Entry {
    #[default]
    Nowhere,
    Proposed,
    Durable,
    Applied,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    /// The gateway has tried to commit, or has died.
    tried: bool,
    entries: [Entry; 2],
    /// A key is latched, or its range does not serve yet.
    blocked: [bool; 2],
    /// The anchor's marker says ABORTED.
    settled: bool,
    /// Whether the other transaction's entry took effect, once that is known.
    other: Option<bool>,
    /// The guard in range 1 asks for that transaction's version.
    on_top: bool,
    /// The answer to the question for the outcome.
    told: Option<bool>,
    read: Vec<bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Other(bool),
    Propose,
    Append(usize),
    Apply(usize),
    Crash,
    /// Another voter is elected, which lacks the entry.
    Elect(usize),
    Settle,
    Read,
}

impl State {
    fn guards_hold(&self, range: usize) -> bool {
        if range == 0 { !self.settled } else { !self.on_top || self.other == Some(true) }
    }

    fn has_version(&self, range: usize) -> bool {
        self.entries[range] == Entry::Applied && self.guards_hold(range)
    }
}

impl AtomicModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }
}

impl Model for AtomicModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Other(true), Other(false), Propose, Crash, Settle, Read]);
        actions.extend((0..2).flat_map(|range| [Append(range), Apply(range), Elect(range)]));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::Other(applied) if state.other.is_none() => state.other = Some(applied),
            Action::Propose if !state.tried && (state.other.is_some() || self.lacks(Mutant::OnTop)) => {
                (state.tried, state.on_top) = (true, state.other.is_none());
                // A read at the commit ID has left its read timestamp.
                if state.read.is_empty() && (!state.settled || self.lacks(Mutant::MarkerUnread)) {
                    (state.entries, state.blocked) = ([Entry::Proposed; 2], [true; 2]);
                }
            }
            Action::Append(range) if state.entries[range] == Entry::Proposed => match self.lacks(Mutant::TwoAppends) {
                true => state.entries[range] = Entry::Durable,
                false => state.entries = [Entry::Durable; 2],
            },
            Action::Apply(range) if state.entries[range] == Entry::Durable && state.other.is_some() => {
                (state.entries[range], state.blocked[range]) = (Entry::Applied, false);
                if self.lacks(Mutant::ReleasedTogether) {
                    state.blocked = [false; 2];
                }
            }
            Action::Crash => {
                let is_durable = state.entries.map(|entry| matches!(entry, Entry::Durable | Entry::Applied));
                state.entries = is_durable.map(|durable| if durable { Entry::Durable } else { Entry::Nowhere });
                (state.blocked, state.tried) = (is_durable, true);
            }
            Action::Elect(range) if self.lacks(Mutant::AmongVoters) && before.entries[range] == Entry::Durable => {
                (state.entries[range], state.blocked[range]) = (Entry::Nowhere, false);
            }
            Action::Settle if !state.blocked[0] && state.told.is_none() => {
                state.told = Some(state.has_version(0));
                state.settled = !before.has_version(0);
            }
            Action::Read if state.read.len() < 2 && !state.blocked[state.read.len()] => {
                state.read.push(before.has_version(before.read.len()));
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a read sees all or nothing", |_, state: &State| {
                state.read.windows(2).all(|pair| pair[0] == pair[1])
            }),
            Property::always("the marker tells what the other range holds", |_, state: &State| {
                state.blocked[1] || state.told.is_none_or(|told| told == state.has_version(1))
            }),
            Property::sometimes("the commit is read", |_, state: &State| state.read == [true, true]),
            Property::sometimes("an abort is told", |_, state: &State| state.tried && state.told == Some(false)),
        ]
    }
}
