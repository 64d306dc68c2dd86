//! A commit that counts before its intent is resolved, beside the next writer, a read, lost entries and changes of the
//! leader.
//!
//! One key. The first transaction has all votes at ID 2, and writes the key or deletes it, absent as it is. The second
//! commits on path ONE at ID 3. Queued entries are applied in their order, or refused by the store one by one. The read
//! takes three steps: admission, the intent, Data.

use stateright::{Model, Property};

const FIRST: u8 = 2;
const SECOND: u8 = 3;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A writer's entry does not ask whether the intent is gone.
    IntentUnguarded,
    /// The commit counts before its entry is queued.
    CountedBeforeQueued,
    /// A read looks at Data first, and at the intent then.
    DataFirst,
    /// A new leader takes an intent for decided, without knowing how.
    NewLeaderPasses,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct EarlyCommitModel(pub Option<Mutant>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    deletes: bool,
    /// The engine: whether the intent is there, and the IDs of the versions, ascending.
    intent: bool,
    versions: Vec<u8>,
    /// The leader's memory: the first transaction is committed early; readers pass its intent.
    early: bool,
    passes: bool,
    queue: Vec<Entry>,
    /// Whether an entry of the second transaction has failed for nothing but its place in the log.
    misordered: bool,
    /// Whether an entry was refused or lost.
    lost: bool,
    read: Read,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Entry {
    Resolve,
    /// The second transaction, with the version that it replaces.
    Write {
        over: Option<u8>,
    },
}

/// A read at the first ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Read {
    #[default]
    Idle,
    Admitted {
        told: bool,
    },
    Halfway {
        told: bool,
        found: bool,
    },
    Done {
        found: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Queue,
    Count,
    Write,
    Apply,
    Refuse,
    NewLeader,
    Read,
}

impl State {
    /// Whether the intent stands for a version, for a request that was `told` of the commit.
    fn intent_counts(&self, told: bool) -> bool {
        told && self.intent && !self.deletes
    }

    fn is_blocked(&self) -> bool {
        self.intent && !self.passes
    }
}

impl EarlyCommitModel {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }

    fn apply(&self, state: &mut State) {
        match state.queue.remove(0) {
            Entry::Resolve if state.intent => {
                state.intent = false;
                state.versions.extend((!state.deletes).then_some(FIRST));
            }
            Entry::Resolve => {}
            Entry::Write { over } => {
                let is_free = !state.intent || self.lacks(Mutant::IntentUnguarded);
                if is_free && state.versions.last().copied() == over {
                    state.versions.push(SECOND);
                } else {
                    state.misordered |= !state.lost;
                }
            }
        }
    }

    fn read(&self, state: &State) -> Option<Read> {
        let look =
            |at_intent, told| if at_intent { state.intent_counts(told) } else { state.versions.contains(&FIRST) };
        let intent_first = !self.lacks(Mutant::DataFirst);
        Some(match state.read {
            Read::Idle if !state.is_blocked() => Read::Admitted { told: state.early },
            Read::Admitted { told } => Read::Halfway { told, found: look(intent_first, told) },
            Read::Halfway { told, found } => Read::Done { found: found || look(!intent_first, told) },
            Read::Idle | Read::Done { .. } => return None,
        })
    }
}

impl Model for EarlyCommitModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        [false, true].map(|deletes| State { deletes, intent: true, ..State::default() }).to_vec()
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Queue, Count, Write, Apply, Refuse, NewLeader, Read]);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        let is_queued = state.queue.contains(&Entry::Resolve);
        let is_written = state.versions.contains(&SECOND) || state.queue.iter().any(|entry| *entry != Entry::Resolve);
        match action {
            Action::Queue if state.intent && !is_queued => state.queue.push(Entry::Resolve),
            Action::Count if is_queued || self.lacks(Mutant::CountedBeforeQueued) => {
                (state.early, state.passes) = (true, true);
            }
            Action::Write if !state.is_blocked() && !is_written => {
                let over = state.intent_counts(state.early).then_some(FIRST).or(state.versions.last().copied());
                state.queue.push(Entry::Write { over });
            }
            Action::Apply if !state.queue.is_empty() => self.apply(&mut state),
            Action::Refuse if !state.queue.is_empty() => {
                state.queue.remove(0);
                state.lost = true;
            }
            Action::NewLeader => {
                state.queue.clear();
                (state.early, state.passes, state.lost) = (false, self.lacks(Mutant::NewLeaderPasses), true);
            }
            Action::Read => state.read = self.read(&state)?,
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a read finds what is committed at its ID", |_, state: &State| {
                state.read != Read::Done { found: state.deletes }
            }),
            Property::always("no intent lies below a newer version", |_, state: &State| {
                !(state.intent && state.versions.contains(&SECOND))
            }),
            Property::always("a writer fails only after a loss", |_, state: &State| !state.misordered),
            Property::sometimes("an intent is read", |_, state: &State| {
                state.intent && state.read == Read::Done { found: true }
            }),
            Property::sometimes("two entries share an append", |_, state: &State| state.queue.len() == 2),
        ]
    }
}
