//! A read of changes and a hold, beside a writer, the horizon and the collection of one key's versions.
//!
//! The hold and the horizon are set by transactions of two steps each: they read, and commit if what they read still
//! holds. The read of changes takes three: admission, the versions, a second look at the floor.

use stateright::{Model, Property};

/// The greatest ID.
const LAST: u8 = 3;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The read is not recorded.
    Unrecorded,
    /// The read does not wait for an undecided writer.
    IntentPassed,
    /// The floor is compared with the end of the interval.
    FloorAtEnd,
    /// The floor is not looked at again.
    FloorOnce,
    /// A hold commits although the horizon has moved.
    HoldUnvalidated,
    /// The horizon commits although a hold has come.
    HorizonUnvalidated,
    /// A range raises its floor beyond the horizon.
    FloorUnbounded,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct ChangesModel(pub Option<Mutant>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    oracle: u8,
    /// The IDs of the versions as bits: all that were committed, and those that are stored.
    committed: u8,
    stored: u8,
    /// The writer's ID, and whether it has voted.
    writer: Option<(u8, bool)>,
    read_timestamp: u8,
    floor: u8,
    horizon: u8,
    hold: Option<u8>,
    /// The ID to be held, and the horizon that was read.
    holding: Option<(u8, u8)>,
    /// The next horizon, and the hold that was read.
    raising: Option<(u8, Option<u8>)>,
    /// The interval of the read, and how far it has come.
    read: Option<(u8, u8, Read)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Read {
    Admitted,
    Found(u8),
    Done(u8),
    TooOld,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Draw,
    Vote,
    Commit,
    BeginHold(u8),
    CommitHold,
    BeginRaise,
    CommitRaise,
    RaiseFloor,
    Collect,
    Admit(u8),
    Read,
}

/// The IDs of `(after, upto]` as bits.
fn between(after: u8, upto: u8) -> u8 {
    (after + 1..=upto).map(|id| 1_u8 << id).sum()
}

impl ChangesModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }

    fn is_whole(&self, state: &State, after: u8, upto: u8) -> bool {
        state.floor <= if self.lacks(Mutant::FloorAtEnd) { upto } else { after }
    }

    fn read(&self, state: &State) -> Option<(u8, u8, Read)> {
        let (after, upto, read) = state.read?;
        let next = match read {
            Read::Admitted => Read::Found(state.stored & between(after, upto)),
            Read::Found(found) if self.is_whole(state, after, upto) || self.lacks(Mutant::FloorOnce) => {
                Read::Done(found)
            }
            Read::Found(_) => Read::TooOld,
            Read::Done(_) | Read::TooOld => return None,
        };
        Some((after, upto, next))
    }
}

impl Model for ChangesModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State { oracle: 1, committed: 1 << 1, stored: 1 << 1, ..State::default() }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Draw, Vote, Commit, CommitHold, BeginRaise, CommitRaise, RaiseFloor, Collect, Read]);
        actions.extend((0..state.oracle).flat_map(|id| [BeginHold(id), Admit(id)]));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let (mut state, has_intent) = (before.clone(), matches!(before.writer, Some((_, true))));
        match action {
            Action::Draw if state.writer.is_none() && state.oracle < LAST => {
                state.oracle += 1;
                state.writer = Some((state.oracle, false));
            }
            Action::Vote if !has_intent => {
                let (id, _) = state.writer?;
                state.writer = (id > state.read_timestamp.max(state.floor)).then_some((id, true));
            }
            Action::Commit if has_intent => {
                let (id, _) = state.writer.take()?;
                state.committed |= 1 << id;
                state.stored |= 1 << id;
            }
            Action::BeginHold(id) if state.hold.is_none() && state.holding.is_none() && id >= state.horizon => {
                state.holding = Some((id, state.horizon));
            }
            Action::CommitHold => {
                let (id, read) = state.holding.take()?;
                state.hold = (read == state.horizon || self.lacks(Mutant::HoldUnvalidated)).then_some(id);
            }
            Action::BeginRaise if state.raising.is_none() => {
                state.raising = Some((state.hold.unwrap_or(state.oracle), state.hold));
            }
            Action::CommitRaise => {
                let (to, read) = state.raising.take()?;
                if read == state.hold || self.lacks(Mutant::HorizonUnvalidated) {
                    state.horizon = state.horizon.max(to);
                }
            }
            Action::RaiseFloor if !has_intent => {
                state.floor = if self.lacks(Mutant::FloorUnbounded) { state.oracle } else { state.horizon };
            }
            Action::Collect => {
                let seen = (0..=state.floor).rev().find(|id| state.stored & (1 << id) != 0)?;
                state.stored &= !((1 << seen) - 1);
            }
            Action::Admit(after) if state.read.is_none() && (!has_intent || self.lacks(Mutant::IntentPassed)) => {
                let read = if self.is_whole(&state, after, state.oracle) { Read::Admitted } else { Read::TooOld };
                state.read = Some((after, state.oracle, read));
                state.read_timestamp = if self.lacks(Mutant::Unrecorded) { 0 } else { state.oracle };
            }
            Action::Read => state.read = Some(self.read(&state)?),
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a read has every change of its interval", |_, state: &State| {
                let Some((after, upto, Read::Done(found))) = state.read else { return true };
                found == state.committed & between(after, upto)
            }),
            Property::always("a hold keeps its history", |_, state: &State| {
                state.hold.is_none_or(|id| id >= state.floor)
            }),
            Property::sometimes("held changes are read after a collection", |_, state: &State| {
                state.stored != state.committed
                    && state.hold == Some(2)
                    && state.read == Some((2, 3, Read::Done(1 << 3)))
            }),
            Property::sometimes("a read is too old", |_, state: &State| matches!(state.read, Some((.., Read::TooOld)))),
        ]
    }
}
