//! A node that crashes and is put back from a snapshot, and a peer that remembers its log positions: the product's `BootHistory` and
//! `PeerPositions`.
//!
//! A history is the set of batches that a log holds, one bit each. The node appends twice and starts twice more; the
//! peer is up, but crashes back to the log positions that it has saved. Every position that was told may arrive at any later time.

use quorate_storage::store::{BootHistory, LogPosition, PeerPositions, PositionCheck};
use quorate_storage::{NodeId, mutation};
use stateright::{Model, Property};

const NODE: NodeId = NodeId(1);
const APPENDS: u8 = 2;
const STARTS: u8 = 2;

/// A rule that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// Log positions are compared by their counts alone.
    CounterOnly,
    /// The node votes before the peer has answered its greeting.
    VoteBeforePosition,
    /// A position is told before its batch is durable.
    ToldBeforeSync,
    /// The peer follows a new boot although a late envelope has raised the position that it had asked for.
    LatePositionIgnored,
}

/// The model, perhaps without a rule.
#[derive(Clone, Debug)]
pub struct LogPositionModel(pub Option<Mutant>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Log {
    boots: BootHistory,
    history: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Peer {
    positions: PeerPositions,
    /// The batches that the log positions which the peer has accepted stand for.
    history: u8,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Phase {
    /// The node has started, but its first batch of the log is not durable yet.
    Starting,
    Held,
    #[default]
    Running,
    Stopped,
}

/// The peer's greeting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Greeting {
    #[default]
    Idle,
    Asked(Option<LogPosition>),
    Found(Option<LogPosition>, (LogPosition, u8)),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    log: Log,
    durable: Log,
    snapshot: Option<Log>,
    phase: Phase,
    appends: u8,
    starts: u8,
    told: Vec<(LogPosition, u8)>,
    peer: Peer,
    saved: Peer,
    greeting: Greeting,
    /// The write that the peer relied on when the node was put back, and has not lost since; `None` if it never was.
    owed: Option<u8>,
    has_mixed: bool,
    has_voted_in_debt: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Append,
    Sync,
    Crash,
    Snapshot,
    PutBack,
    Greet,
    Vote,
    Deliver(usize),
    Ask,
    Answer,
    Follow,
    Save,
    PeerCrash,
}

impl State {
    fn count(&mut self) {
        self.log.boots.count_batch(false);
        self.log.history |= 1 << (self.appends + self.starts);
    }

    fn start(&mut self) {
        self.starts += 1;
        (self.log, self.phase) = (self.durable.clone(), Phase::Starting);
        self.log.boots.begin_boot(self.starts.into());
        self.count();
    }

    fn tell(&mut self) {
        let told = self.log.boots.position().map(|position| (position, self.log.history));
        self.told.extend(told.filter(|told| !self.told.contains(told)));
    }

    /// Stops the node unless its boot history has the position.
    fn finds(&mut self, position: Option<LogPosition>) -> bool {
        if position.is_some_and(|position| self.log.boots.find(position) != PositionCheck::Found) {
            self.phase = Phase::Stopped;
        }
        self.phase != Phase::Stopped
    }

    fn hear(&mut self, (position, history): (LogPosition, u8)) {
        if self.peer.positions.record_position(NODE, position) {
            let both = self.peer.history | history;
            self.has_mixed |= both != history && both != self.peer.history;
            self.peer.history = both;
        }
    }
}

impl Model for LogPositionModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let mut state = State::default();
        state.log.boots.begin_boot(0);
        state.count();
        state.tell();
        state.hear(state.told[0]);
        (state.durable, state.saved) = (state.log.clone(), state.peer.clone());
        vec![state]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([Append, Sync, Crash, Snapshot, PutBack, Greet, Vote, Ask, Answer, Follow, Save, PeerCrash]);
        actions.extend((0..state.told.len()).map(Deliver));
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        mutation::plant(match self.0 {
            Some(Mutant::CounterOnly) => "counter-only",
            Some(Mutant::LatePositionIgnored) => "late-mark-ignored",
            _ => "",
        });
        let (mut state, phase, is_synced) = (before.clone(), before.phase, before.log == before.durable);
        match (action, before.greeting) {
            (Action::Append, _) if phase == Phase::Running && is_synced && state.appends < APPENDS => {
                state.appends += 1;
                state.count();
                if self.0 == Some(Mutant::ToldBeforeSync) {
                    state.tell();
                }
            }
            (Action::Sync, _) if !is_synced => {
                state.durable = state.log.clone();
                state.tell();
                if phase == Phase::Starting {
                    state.phase = if self.0 == Some(Mutant::VoteBeforePosition) { Phase::Running } else { Phase::Held };
                }
            }
            (Action::Crash, _) if state.starts < STARTS => state.start(),
            (Action::Snapshot, _) if state.snapshot.is_none() => state.snapshot = Some(state.durable.clone()),
            (Action::PutBack, _) if state.starts < STARTS => {
                (state.durable, state.owed) = (state.snapshot.clone()?, Some(state.peer.history));
                state.start();
            }
            (Action::Greet, _) if phase == Phase::Held => {
                state.phase = if state.finds(before.peer.positions.of(NODE)) { Phase::Running } else { Phase::Stopped };
            }
            (Action::Vote, _) if phase == Phase::Running => {
                state.has_voted_in_debt |= state.owed? & !state.log.history != 0
            }
            (Action::Deliver(at), _) => state.hear(before.told[at]),
            (Action::Ask, Greeting::Idle) => state.greeting = Greeting::Asked(state.peer.positions.of(NODE)),
            (Action::Answer, Greeting::Asked(asked)) if phase != Phase::Starting => {
                let own = (state.durable.boots.position()?, state.durable.history);
                state.greeting = if state.finds(asked) { Greeting::Found(asked, own) } else { Greeting::Idle };
            }
            (Action::Follow, Greeting::Found(asked, own)) => {
                state.peer.positions.record_new_boot(NODE, asked, own.0);
                state.hear(own);
                state.greeting = Greeting::Idle;
            }
            (Action::Save, _) => state.saved = state.peer.clone(),
            (Action::PeerCrash, _) => {
                (state.peer, state.greeting) = (state.saved.clone(), Greeting::Idle);
                state.owed = state.owed.map(|owed| owed & before.saved.history);
            }
            _ => return None,
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("only a node that was put back stops", |_, state: &State| {
                state.phase != Phase::Stopped || state.owed.is_some()
            }),
            Property::always("the peer follows one history", |_, state: &State| !state.has_mixed),
            Property::always("no vote lacks what the peer relies on", |_, state: &State| !state.has_voted_in_debt),
            Property::sometimes("a copy is found", |_, state: &State| state.phase == Phase::Stopped),
            Property::sometimes("a copy that lacks nothing goes on", |_, state: &State| {
                state.owed.is_some() && state.phase == Phase::Running && state.peer.history == state.log.history
            }),
        ]
    }
}
