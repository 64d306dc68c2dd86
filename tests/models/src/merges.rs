//! A merge, a split at the same key and a second merge, as one slow node sees them.
//!
//! ```text
//!   LEFT    Absorb(FIRST) ─ flushed ─ Split ──────────────── Absorb(SECOND)
//!   FIRST   Seal ┘                      └► SECOND   Seal ────┘
//! ```
//! One key changes hands, and is written twice. The logs are those that Raft has committed. A sealed range may be
//! offered at any time and any number of times. The node applies entries, takes snapshots of any age, flushes, crashes,
//! and may be removed from the left range. The node destroys a replica only after it has replayed its splits; that rule
//! is left to the tests of the store.

use stateright::{Model, Property};

const LEFT: usize = 0;
const FIRST: usize = 1;
const SECOND: usize = 2;
const WRITES: u8 = 2;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A sealed range takes writes.
    WrittenAfterSeal,
    /// Any sealed range with the right first key is absorbed.
    AbsorbedTwice,
    /// The floor does not rise with an absorption.
    FloorLow,
    /// The range splits without asking its members.
    SplitBeforeFlush,
    /// A member answers from its memory.
    AppliedForFlushed,
    /// The applier does not wait for the replicas in its way.
    AbsorbedOverReplica,
    /// The store destroys any replica that overlaps, even a newer one.
    NewerDestroyed,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct MergeModel(pub Option<Mutant>);

/// A range after an entry of its log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Shape {
    generation: u8,
    /// The value of the key, if the range holds it.
    value: Option<u8>,
    is_sealed: bool,
}

/// The content of the node's engine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Engine {
    applied: [Option<usize>; 3],
    destroyed: [bool; 3],
    value: Option<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    logs: [Vec<Shape>; 3],
    /// The range that the left one may absorb, if it has noted one.
    next: Option<usize>,
    is_unflushed: bool,
    absorbed: [bool; 3],
    written: u8,
    /// Whether a read was served, whether the key's leader refuses a write below it, and whether one was taken.
    read_timestamp: (bool, bool, bool),
    is_removed: bool,
    memory: Engine,
    disk: Engine,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Write(usize),
    Read,
    WriteBelowRead,
    Seal(usize),
    Absorb(usize),
    NoteFlushed,
    Split,
    Remove,
    Apply(usize),
    Snapshot(usize, usize),
    Destroy(usize),
    Flush,
    Crash,
}

impl State {
    fn newest(&self, range: usize) -> Option<Shape> {
        self.logs[range].last().copied()
    }

    fn replica(&self, range: usize) -> Option<Shape> {
        Some(self.logs[range][self.memory.applied[range]?])
    }

    /// The node's replicas that hold the key.
    fn holders(&self) -> impl Iterator<Item = usize> {
        (LEFT..=SECOND).filter(|range| self.replica(*range).is_some_and(|shape| shape.value.is_some()))
    }

    /// The generation of the absorption that the node's left replica has to apply next.
    fn parked(&self) -> Option<u8> {
        let (now, next) = (self.replica(LEFT)?, self.logs[LEFT].get(self.memory.applied[LEFT]? + 1)?);
        (now.value.is_none() && next.value.is_some()).then_some(next.generation)
    }

    fn is_stuck(&self) -> bool {
        let held = self.holders().filter_map(|range| self.replica(range)).map(|shape| shape.generation).max();
        self.parked().zip(held).is_some_and(|(merged, held)| held > merged)
    }

    fn served(&self) -> impl Iterator<Item = u8> {
        (LEFT..=SECOND).filter_map(|range| self.newest(range).filter(|shape| !shape.is_sealed)?.value)
    }
}

impl MergeModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }

    /// A step of the ranges' leaders.
    fn commit(&self, mut state: State, action: Action) -> Option<State> {
        let left = state.newest(LEFT)?;
        match action {
            Action::Write(range) if state.written < WRITES => {
                let is_open = |shape: &Shape| !shape.is_sealed || self.lacks(Mutant::WrittenAfterSeal);
                let shape = state.newest(range).filter(|shape| shape.value.is_some()).filter(is_open)?;
                state.written += 1;
                state.logs[range].push(Shape { value: Some(state.written), ..shape });
            }
            Action::Read if state.served().next().is_some() => {
                (state.read_timestamp.0, state.read_timestamp.1) = (true, true)
            }
            Action::WriteBelowRead if state.served().next().is_some() && !state.read_timestamp.1 => {
                state.read_timestamp.2 = state.read_timestamp.0;
            }
            Action::Seal(range) if range != LEFT => {
                let shape = state.newest(range).filter(|shape| !shape.is_sealed)?;
                state.logs[range].push(Shape { generation: shape.generation + 1, is_sealed: true, ..shape });
            }
            Action::Absorb(range) if left.value.is_none() => {
                let sealed = *state.logs[range].iter().find(|shape| shape.is_sealed)?;
                if state.next.is_some_and(|next| next != range) && !self.lacks(Mutant::AbsorbedTwice) {
                    return None;
                }
                let generation = left.generation.max(sealed.generation) + 1;
                state.logs[LEFT].push(Shape { generation, value: sealed.value, is_sealed: false });
                (state.absorbed[range], state.is_unflushed) = (true, true);
                state.read_timestamp.1 = state.read_timestamp.0 && !self.lacks(Mutant::FloorLow);
            }
            Action::NoteFlushed => {
                let engine = if self.lacks(Mutant::AppliedForFlushed) { state.memory } else { state.disk };
                let reached = engine.applied[LEFT].map(|index| state.logs[LEFT][index].generation);
                state.is_unflushed &= !state.is_removed && reached < Some(left.generation);
            }
            Action::Split if left.value.is_some() && state.logs[SECOND].is_empty() => {
                if state.is_unflushed && !self.lacks(Mutant::SplitBeforeFlush) {
                    return None;
                }
                let right = Shape { generation: left.generation + 1, ..left };
                state.logs[LEFT].push(Shape { value: None, ..right });
                state.logs[SECOND].push(right);
                state.next = Some(SECOND);
            }
            Action::Remove => state.is_removed = true,
            _ => return None,
        }
        Some(state)
    }

    /// A step of the node.
    fn follow(&self, mut state: State, action: Action) -> Option<State> {
        match action {
            Action::Apply(range) => {
                let (before, index) = (state.replica(range)?, state.memory.applied[range]? + 1);
                let after = *state.logs[range].get(index)?;
                let absorbs = before.value.is_none() && after.value.is_some();
                if absorbs && state.holders().next().is_some() && !self.lacks(Mutant::AbsorbedOverReplica) {
                    return None;
                }
                state.memory.applied[range] = Some(index);
                if after.value.is_some() {
                    state.memory.value = after.value;
                } else if state.is_removed || state.memory.destroyed[SECOND] {
                    state.memory.value = None;
                } else {
                    state.memory.applied[SECOND] = Some(0);
                }
            }
            Action::Snapshot(range, index) => {
                let (snapshot, held) = (state.logs[range][index], state.replica(range).and_then(|shape| shape.value));
                let is_taken = snapshot.value.is_some() && state.holders().any(|holder| holder != range);
                if is_taken || state.memory.destroyed[range] || state.memory.applied[range] >= Some(index) {
                    return None;
                }
                state.memory.applied[range] = Some(index);
                if snapshot.value.or(held).is_some() {
                    state.memory.value = snapshot.value;
                }
                state.disk = state.memory;
            }
            Action::Destroy(range) => {
                let shape = state.replica(range)?;
                let is_over = if range == LEFT { state.is_removed } else { state.absorbed[range] };
                let is_in_the_way = range != LEFT && state.parked().is_some() && self.lacks(Mutant::NewerDestroyed);
                if !is_over && !is_in_the_way {
                    return None;
                }
                (state.memory.applied[range], state.memory.destroyed[range]) = (None, true);
                state.memory.value = state.memory.value.filter(|_| shape.value.is_none());
                state.disk = state.memory;
            }
            Action::Flush => state.disk = state.memory,
            Action::Crash => state.memory = state.disk,
            _ => return self.commit(state, action),
        }
        Some(state)
    }
}

impl Model for MergeModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let logs = [vec![Shape::default()], vec![Shape { value: Some(0), ..Shape::default() }], Vec::new()];
        // With and without a replica of the right range.
        let engines = [(Some(0), Some(0)), (None, None)];
        let engines =
            engines.map(|(first, value)| Engine { applied: [Some(0), first, None], value, ..Engine::default() });
        engines.map(|engine| State { logs: logs.clone(), memory: engine, disk: engine, ..State::default() }).into()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Read, WriteBelowRead, NoteFlushed, Split, Remove, Flush, Crash]);
        for (range, log) in state.logs.iter().enumerate() {
            actions.extend([Write(range), Seal(range), Absorb(range), Apply(range), Destroy(range)]);
            actions.extend((0..log.len()).map(|index| Snapshot(range, index)));
        }
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        self.follow(before.clone(), action).filter(|after| after != before)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one range serves the last write", |_, state: &State| {
                state.served().count() <= 1 && state.served().all(|value| value == state.written)
            }),
            Property::always("a read stays valid", |_, state: &State| !state.read_timestamp.2),
            Property::always("a replica holds what its log says", |_, state: &State| {
                let held = |range| state.replica(range).and_then(|shape| shape.value);
                state.holders().count() <= 1 && state.holders().next().and_then(held) == state.memory.value
            }),
            Property::always("a member can apply its log", |_, state: &State| state.is_removed || !state.is_stuck()),
            Property::always("only replicas of absorbed ranges are destroyed", |_, state: &State| {
                [FIRST, SECOND].into_iter().all(|range| state.absorbed[range] || !state.memory.destroyed[range])
            }),
            Property::sometimes("a removed replica meets a newer one", |_, state: &State| state.is_stuck()),
            Property::sometimes("the node has applied both merges", |_, state: &State| {
                state.absorbed[SECOND] && state.written == WRITES && state.replica(LEFT) == state.newest(LEFT)
            }),
        ]
    }
}
