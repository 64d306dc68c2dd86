//! Registers of one attempt as the models hold them: the product's state machine over two bytes.
//!
//! A register is a Raft group, hence linearizable and never lost: it takes one message at a time, and [`RegisterValue::take`] is
//! [`quorate_txn::commit::step`]. What recovery concludes is [`quorate_txn::commit::InquiryReplies`] over cells.
//!
//! ```text
//!   bit  0..3   state; 7 is FORGOTTEN: no register, and the range's attempt floor has passed the attempt
//!        3..6   ballot promised        0: the coordinator's, others: the terminators'
//!        6..9   ballot accepted
//!        9..12  commit ID
//! ```
//! FORGOTTEN stands for two histories: a decided register was collected, or the floor passed one that was NONE. Both
//! write nothing any more, whatever the message, and answer Forgotten; they are indistinguishable.

use quorate_txn::api::{ParticipantRegister, RegisterState};
use quorate_txn::commit::{
    InquiryReplies, ProposedValue, RegisterMessage, RegisterMutableState, RegisterTransition, choose_acceptors, step,
    step_arbiter,
};
use quorate_txn::{Ballot, TxnAge, TxnId};
use std::collections::BTreeMap;
use std::fmt;

const STATES: [RegisterState; 7] = [
    RegisterState::None,
    RegisterState::Pending,
    RegisterState::Prepared,
    RegisterState::PreCommit,
    RegisterState::PreAbort,
    RegisterState::Committed,
    RegisterState::Aborted,
];

/// A register, or its answer. As an answer, the default value means that none has arrived.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RegisterValue(u16);

/// A register's reaction to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegisterAnswer {
    /// The register afterwards.
    Register(RegisterValue),
    /// The attempt is below the range's floor; nothing was written.
    Forgotten,
    /// Sender and register contradict each other.
    Corrupt,
}

impl RegisterValue {
    /// Collected, or passed by the floor.
    pub const FORGOTTEN: RegisterValue = RegisterValue(7);

    /// A yes in three-phase commit (ID 0), or on path FAST.
    pub fn vote(commit_id: u8) -> RegisterValue {
        let id = TxnId(commit_id.into());
        RegisterValue::of(RegisterMutableState {
            state: RegisterState::Prepared,
            commit_id: id,
            ..RegisterMutableState::default()
        })
    }

    /// Applies a message as the product does. Below the floor, a missing register is not created.
    pub fn take(&mut self, message: RegisterMessage) -> RegisterAnswer {
        self.take_by(step, message)
    }

    /// Applies a message to the register of an arbiter.
    pub fn take_arbiter(&mut self, message: RegisterMessage) -> RegisterAnswer {
        self.take_by(step_arbiter, message)
    }

    fn take_by(
        &mut self,
        step: fn(RegisterMutableState, RegisterMessage) -> RegisterTransition,
        message: RegisterMessage,
    ) -> RegisterAnswer {
        if *self == RegisterValue::FORGOTTEN {
            return RegisterAnswer::Forgotten;
        }
        match step(self.core(), message) {
            RegisterTransition::Keep => {}
            RegisterTransition::Become(core) => *self = RegisterValue::of(core),
            RegisterTransition::Corrupt => return RegisterAnswer::Corrupt,
        }
        RegisterAnswer::Register(*self)
    }

    /// Its state; `None` if it is FORGOTTEN.
    pub fn state(self) -> Option<RegisterState> {
        STATES.get(usize::from(self.0 & 7)).copied()
    }

    /// Whether it is in this state.
    pub fn is(self, state: RegisterState) -> bool {
        self.state() == Some(state)
    }

    /// Voted yes and not decided.
    pub fn is_open(self) -> bool {
        matches!(self.state(), Some(RegisterState::Prepared | RegisterState::PreCommit | RegisterState::PreAbort))
    }

    /// Decided, and not collected.
    pub fn is_decided(self) -> bool {
        self.state().is_some_and(RegisterState::is_decided)
    }

    /// The outcome that it holds.
    pub fn verdict(self) -> Verdict {
        match self.state() {
            Some(RegisterState::Committed) => Verdict::Commit(self.bits(9)),
            Some(RegisterState::Aborted) => Verdict::Abort,
            _ => Verdict::Open,
        }
    }

    /// The commit ID that it holds.
    pub fn commit_id(self) -> u8 {
        self.bits(9)
    }

    /// The ID below which a participant lets readers pass its intents, if that is more than its lower bound.
    pub fn only_commit_id(self) -> Option<u8> {
        self.core().only_commit_id(false).map(|id| id.0 as u8)
    }

    /// The ballot whose proposal it accepted, if it did.
    pub fn accepted(self) -> Option<u8> {
        matches!(self.state(), Some(RegisterState::PreCommit | RegisterState::PreAbort)).then(|| self.bits(6))
    }

    fn bits(self, at: u32) -> u8 {
        (self.0 >> at & 7) as u8
    }

    fn core(self) -> RegisterMutableState {
        // IDs are drawn after the votes, hence above every lower bound: 1 stands for all of these.
        let min_commit_id = TxnId(u64::from(self.is_open()));
        RegisterMutableState {
            state: self.state().unwrap_or_default(),
            promised: ballot(self.bits(3)),
            accepted: ballot(self.bits(6)),
            commit_id: TxnId(self.bits(9).into()),
            min_commit_id,
        }
    }

    fn of(core: RegisterMutableState) -> RegisterValue {
        let id = core.commit_id.0 as u16;
        RegisterValue(core.state as u16 | number(core.promised) << 3 | number(core.accepted) << 6 | id << 9)
    }

    fn register(self) -> ParticipantRegister {
        let RegisterMutableState { state, promised, accepted, commit_id, min_commit_id } = self.core();
        ParticipantRegister {
            state,
            promised,
            accepted,
            commit_id,
            min_commit_id,
            participants: Vec::new(),
            acceptors: Vec::new(),
            foreign_reads: false,
            catalog_id: TxnId(u64::MAX),
            detached: false,
            reads: Box::default(),
            read_id: TxnId(0),
            start: TxnAge::default(),
            index: 0,
        }
    }
}

impl fmt::Debug for RegisterValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.state() {
            None => write!(f, "Forgotten"),
            Some(state) => write!(f, "{state:?}(p{} a{} C{})", self.bits(3), self.bits(6), self.bits(9)),
        }
    }
}

/// The ballot of a number: 0 is the coordinator's, others are of terminators in their first round.
pub fn ballot(number: u8) -> Ballot {
    match number {
        0 => Ballot::default(),
        _ => Ballot { round: 1, terminator: (0, number.into()) },
    }
}

fn number(ballot: Ballot) -> u16 {
    ballot.terminator.1 as u16
}

/// An outcome that is proposed, concluded or stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Verdict {
    /// Nothing yet.
    #[default]
    Open,
    Abort,
    /// Commit at this ID.
    Commit(u8),
}

impl Verdict {
    /// Whether it is a commit.
    pub fn is_commit(self) -> bool {
        matches!(self, Verdict::Commit(_))
    }

    /// The value that the product proposes for this outcome.
    pub fn value(self) -> Option<ProposedValue> {
        match self {
            Verdict::Open => None,
            Verdict::Abort => Some(ProposedValue::Abort),
            Verdict::Commit(id) => Some(ProposedValue::Commit(TxnId(id.into()))),
        }
    }

    /// The message that tells registers this outcome.
    pub fn told(self) -> Option<RegisterMessage> {
        match self {
            Verdict::Open => None,
            Verdict::Abort => Some(RegisterMessage::DoAbort),
            Verdict::Commit(id) => Some(RegisterMessage::DoCommit { commit_id: TxnId(id.into()) }),
        }
    }
}

impl From<ProposedValue> for Verdict {
    fn from(value: ProposedValue) -> Verdict {
        match value {
            ProposedValue::Abort => Verdict::Abort,
            ProposedValue::Commit(id) => Verdict::Commit(id.0 as u8),
        }
    }
}

/// A recoverer's knowledge of whether a member has forgotten the attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ForgottenStatus {
    /// The member has not answered Forgotten.
    #[default]
    No,
    /// The member has answered Forgotten in the current inquiry.
    Now,
    /// The member had answered Forgotten before the current inquiry.
    Before,
}

impl ForgottenStatus {
    /// Records an answer of Forgotten.
    pub fn note(&mut self) {
        *self = (*self).max(ForgottenStatus::Now);
    }

    /// This knowledge, as the next inquiry sees it.
    pub fn aged(self) -> ForgottenStatus {
        if self == ForgottenStatus::No { self } else { ForgottenStatus::Before }
    }
}

/// All outcomes that were ever recorded or reported for one attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct OutcomeHistory {
    /// The ID at which a register, or a process that answers the client, had it committed; 0 if none did.
    pub committed: u8,
    /// A register, or a process that answers the client, had it aborted.
    pub aborted: bool,
    /// Two of them contradict each other, or a message contradicted a register.
    pub torn: bool,
}

impl OutcomeHistory {
    /// Notes an outcome.
    pub fn note(&mut self, verdict: Verdict) {
        match verdict {
            Verdict::Open => {}
            Verdict::Abort => self.aborted = true,
            Verdict::Commit(id) => {
                self.torn |= self.committed != 0 && self.committed != id;
                self.committed = id;
            }
        }
        self.torn |= self.aborted && self.committed != 0;
    }
}

/// The members of an attempt, by number.
#[derive(Clone, Debug)]
pub struct Members {
    participants: Vec<Vec<u8>>,
    acceptors: Vec<Vec<u8>>,
}

impl Members {
    /// The given number of participants, and an arbiter behind them if they have one; the product chooses the deciding
    /// ones.
    pub fn new(participants: usize, arbiter: bool) -> Members {
        let arbiter = arbiter.then(|| key(participants));
        let participants: Vec<Vec<u8>> = (0..participants).map(key).collect();
        let acceptors = choose_acceptors(&participants, arbiter);
        Members { participants, acceptors }
    }

    /// Whether this member belongs to the deciding ones.
    pub fn is_acceptor(&self, member: usize) -> bool {
        self.acceptors.contains(&key(member))
    }

    /// Runs the product's `InquiryReplies` over these answers, by member, for the sender of a ballot.
    pub fn survey<T>(
        &self,
        number: u8,
        answers: impl Iterator<Item = RegisterValue>,
        ask: impl FnOnce(&InquiryReplies<'_>) -> T,
    ) -> T {
        let answered = answers.enumerate().filter(|(_, cell)| *cell != RegisterValue::default());
        let replies: BTreeMap<Vec<u8>, ParticipantRegister> =
            answered.map(|(member, cell)| (key(member), cell.register())).collect();
        let Members { participants, acceptors } = self;
        ask(&InquiryReplies { participants, acceptors, ballot: ballot(number), replies: &replies, word: None })
    }
}

fn key(member: usize) -> Vec<u8> {
    vec![member as u8]
}
