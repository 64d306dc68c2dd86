//! A large commit that writes its rows in place before it is decided, beside a read, a recovery and changes of the
//! leader.
//!
//! Two keys in one range, each a block of its own. The register stands for the quorum, which `three_phase` models. An
//! entry with rows that was proposed once may be applied at any later time, again and again. The read takes three
//! steps: admission, Data, History.

use quorate_txn::api::RegisterState::{self, Aborted, Committed, PreCommit, Prepared};
use stateright::{Model, Property};

/// The ID of the versions that are there at first.
const OLD: u8 = 1;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// The commit ID is drawn before the keys are reserved.
    IdBeforeVote,
    /// Rows are applied whatever the register says.
    FillUnguarded,
    /// Recovery commits an attempt that has all votes.
    RecoveryCommits,
    /// A new leader does not load the ID of the rows.
    IdUnloaded,
    /// A read looks into History without another look at Data.
    HistoryAlone,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct InPlace(pub Option<Mutant>);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    oracle: u8,
    register: RegisterState,
    /// The greatest ID that the leader has met, and the bound of the vote.
    seen: u8,
    bound: u8,
    commit_id: Option<u8>,
    /// The ID of the rows in the leader's memory, and beside the record.
    known: Option<u8>,
    stored: Option<u8>,
    keys: [Key; 2],
    read: Read,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Key {
    reserved: bool,
    proposed: bool,
    acknowledged: bool,
    data: u8,
    history: Option<u8>,
}

/// A read of the first key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Read {
    Idle,
    Begun { at: u8 },
    Admitted { at: u8, skips: Option<u8> },
    Older { at: u8, up_to: u8 },
    Done { at: u8, found: Option<u8> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Vote,
    Draw,
    Propose(usize),
    Apply(usize),
    Accept,
    Commit,
    Recover,
    Release(usize),
    NewLeader,
    Read,
}

impl InPlace {
    fn lacks(&self, rule: Mutant) -> bool {
        self.0 == Some(rule)
    }

    fn read(&self, state: &mut State) -> Option<Read> {
        let key = state.keys[0];
        Some(match state.read {
            Read::Idle => Read::Begun { at: state.oracle },
            Read::Begun { at } if key.reserved && !state.register.is_decided() && state.bound <= at => return None,
            Read::Begun { at } => {
                state.seen = state.seen.max(at);
                Read::Admitted { at, skips: state.known.filter(|_| state.register == Aborted) }
            }
            Read::Admitted { at, skips } if key.data > at || skips == Some(key.data) => {
                Read::Older { at, up_to: at.min(key.data - 1) }
            }
            Read::Admitted { at, .. } => Read::Done { at, found: Some(key.data) },
            Read::Older { at, up_to } if key.data <= up_to && !self.lacks(Mutant::HistoryAlone) => {
                Read::Done { at, found: Some(key.data) }
            }
            Read::Older { at, .. } => Read::Done { at, found: key.history },
            Read::Done { .. } => return None,
        })
    }
}

impl Model for InPlace {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let keys = [Key { reserved: false, proposed: false, acknowledged: false, data: OLD, history: None }; 2];
        let (register, commit_id, known, stored) = Default::default();
        vec![State { oracle: OLD, register, seen: OLD, bound: 0, commit_id, known, stored, keys, read: Read::Idle }]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Vote, Draw, Accept, Commit, Recover, NewLeader, Read]);
        actions.extend((0..2).flat_map(|key| [Propose(key), Apply(key), Release(key)]));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let (mut state, register) = (before.clone(), before.register);
        match action {
            Action::Vote if register == RegisterState::None => {
                (state.register, state.bound) = (Prepared, state.seen + 1);
                state.keys.iter_mut().for_each(|key| key.reserved = true);
            }
            Action::Draw if state.commit_id.is_none() && (state.bound > 0 || self.lacks(Mutant::IdBeforeVote)) => {
                state.oracle += 1;
                state.commit_id = Some(state.oracle);
            }
            Action::Propose(key) if register == Prepared => {
                (state.known, state.keys[key].proposed) = (Some(state.commit_id?), true)
            }
            Action::Apply(key)
                if state.keys[key].proposed && (register == Prepared || self.lacks(Mutant::FillUnguarded)) =>
            {
                state.keys[key] =
                    Key { acknowledged: true, data: state.commit_id?, history: Some(OLD), ..state.keys[key] };
                state.stored = state.commit_id;
            }
            Action::Accept if register == Prepared && state.keys.iter().all(|key| key.acknowledged) => {
                state.register = PreCommit
            }
            Action::Commit if register == PreCommit => state.register = Committed,
            Action::Recover if register == Prepared && self.lacks(Mutant::RecoveryCommits) => {
                state.register = Committed
            }
            Action::Recover if matches!(register, RegisterState::None | Prepared) => state.register = Aborted,
            Action::Release(key) if register.is_decided() && state.keys[key].reserved => {
                let key = &mut state.keys[key];
                if register == Aborted && state.known == Some(key.data) {
                    key.data = key.history.take()?;
                }
                key.reserved = false;
                if state.keys.iter().all(|key| !key.reserved) {
                    (state.known, state.stored) = (None, None);
                }
            }
            Action::NewLeader => {
                // A new leader serves only after the proposals of earlier terms are applied or lost.
                state.keys.iter_mut().for_each(|key| key.proposed = false);
                (state.seen, state.known) = (state.oracle, state.stored.filter(|_| !self.lacks(Mutant::IdUnloaded)));
            }
            Action::Read => state.read = self.read(&mut state)?,
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a read finds what is committed at its ID", |_, state: &State| {
                let committed = state.commit_id.filter(|_| state.register == Committed);
                let Read::Done { at, found } = state.read else { return true };
                found == committed.filter(|id| *id <= at).or(Some(OLD))
            }),
            Property::always("all rows or none", |_, state: &State| match state.register {
                Committed => state.keys.iter().all(|key| Some(key.data) == state.commit_id),
                _ => state.keys.iter().all(|key| key.reserved || (key.data, key.history) == (OLD, None)),
            }),
            Property::sometimes("a row is read", |_, state: &State| state.read == Read::Done { at: 2, found: Some(2) }),
            Property::sometimes("a row is undone", |_, state: &State| {
                state.keys[0].acknowledged && state.keys[0].data == OLD
            }),
        ]
    }
}
