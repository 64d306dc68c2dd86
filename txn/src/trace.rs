//! The trace of one commit: which path it took and why, and what each participant answered and when. For operators, and
//! for tests that count rounds.
//!
//! ```text
//!   Attempt(way) ─ CommitId ─ Refreshed ─ Answer of each participant ... ─ (the next attempt) ─ the client's answer
//! ```
//! The coordinator notes each step when it ends; steps that ran side by side overlap in time. A statement asks the oracle before it
//! has a transaction, so its requests for IDs are counted apart from that ([`counting_oracle_requests`]).
//!
//! Invariant: nothing reads it to decide anything.

use crate::api::{RegisterState, Reply};
use crate::router::{AvailabilityRisk, SendOutcome, SendResult};
use crate::{Attempt, TxnId};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_net::runtime::Instant;
use quorate_storage::RangeId;
use std::cell::Cell;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// Ways to commit (protocol chapters in [`crate::commit`] and [`crate::coordinator`]).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CommitPath {
    /// Nothing was written.
    ReadOnly,
    /// One range, one proposal.
    One,
    /// Several ranges, one Raft round in each.
    Fast {
        /// Ranges written.
        participants: usize,
    },
    /// Three-phase commit over so many ranges.
    ThreePhase {
        /// Ranges written.
        participants: usize,
        /// Why one round would not do.
        reason: FallbackReason,
    },
}

impl CommitPath {
    /// The number of ranges that the commit writes.
    pub fn ranges(self) -> usize {
        match self {
            CommitPath::ReadOnly => 0,
            CommitPath::One => 1,
            CommitPath::Fast { participants } | CommitPath::ThreePhase { participants, .. } => participants,
        }
    }

    /// The name of the path in the system tables.
    pub fn name(self) -> &'static str {
        match self {
            CommitPath::ReadOnly => "read only",
            CommitPath::One => "one range",
            CommitPath::Fast { .. } => "one round",
            CommitPath::ThreePhase { .. } => "three-phase",
        }
    }
}

/// Why a transaction was committed by three-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FallbackReason {
    /// It writes too much, or in too many ranges, for one round; or a commit of its size was too slow for it.
    Size,
    /// One of its ranges may soon be out of reach.
    Suspicious(RangeId, AvailabilityRisk),
    /// Readers or other writers refused its commit ID repeatedly; or once, if it must prove that it has kept its row locks.
    Pushed,
    /// An earlier attempt met a range that had been split or moved.
    Moved,
    /// It changes the catalog, which recovery must not do on its own.
    Catalog,
    /// The session asked for it, `SET commit_protocol = 'three_phase'`, and several ranges take part.
    Requested,
}

impl FallbackReason {
    /// In a word, for counting.
    pub fn metric_label(self) -> &'static str {
        match self {
            FallbackReason::Size => "size",
            FallbackReason::Suspicious(..) => "suspicion",
            FallbackReason::Pushed => "pushed",
            FallbackReason::Moved => "moved",
            FallbackReason::Catalog => "catalog",
            FallbackReason::Requested => "requested",
        }
    }
}

/// The trace of a commit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitTrace {
    /// The steps, in the order in which they ended.
    pub steps: Vec<TraceStep>,
    /// Sequential Raft rounds before the answer. Concurrent rounds in several ranges count once.
    pub rounds: u32,
    /// Messages to other nodes and their answers before the answer, without those of Raft itself and of the oracle.
    pub messages: u32,
    /// From COMMIT to the answer.
    pub took: Duration,
}

/// One step of a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceStep {
    /// When it began, since COMMIT.
    pub at: Duration,
    /// How long it took.
    pub took: Duration,
    /// The kind of step, with its details.
    pub event: TraceEvent,
}

/// The kinds of steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceEvent {
    /// An attempt began.
    Attempt {
        /// The new attempt.
        attempt: Attempt,
        /// The commit path chosen.
        path: CommitPath,
    },
    /// The oracle gave a commit ID.
    CommitId(TxnId),
    /// Reads were validated at the commit ID.
    Refreshed {
        /// The number of spans.
        spans: usize,
        /// Whether the reads were still valid.
        valid: bool,
    },
    /// A participant answered.
    Answered {
        /// The request that it answered.
        phase: RequestPhase,
        /// Its range.
        range: RangeId,
        /// Its record's key.
        part_key: Vec<u8>,
        /// The participant's answer.
        said: ParticipantAnswer,
        /// Raft index of the entry that the request wrote; 0 if nothing was written.
        index: u64,
    },
    /// A vote was missing: every register was asked, under a ballot of this node's own.
    Terminated {
        /// The commit ID, or none after an abort.
        commit_id: Option<TxnId>,
    },
}

/// The kinds of requests to a participant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestPhase {
    /// Commit in this range alone.
    CommitOne,
    /// Vote for a commit at an ID.
    PrepareFast,
    /// Write a chunk of intents.
    Spill,
    /// Reserve a block of keys.
    Reserve,
    /// Write a block of rows in place.
    Fill,
    CanCommit,
    /// Accept the commit.
    PreCommit,
    /// Accept the abort.
    PreAbort,
}

/// A participant's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParticipantAnswer {
    /// The new state of its register.
    Register(RegisterState),
    /// A refusal, with its reason.
    Refused(&'static str),
}

impl fmt::Display for FallbackReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FallbackReason::Size => write!(f, "it writes more than fits into one round"),
            FallbackReason::Suspicious(range, AvailabilityRisk::LeaderChanged) => {
                write!(f, "the leader of {range} was lost or changed a moment ago")
            }
            FallbackReason::Suspicious(range, AvailabilityRisk::UnderReplicated) => {
                write!(f, "{range} has no voter to spare")
            }
            FallbackReason::Suspicious(range, AvailabilityRisk::Far) => write!(f, "the leader of {range} is far away"),
            FallbackReason::Pushed => write!(f, "its commit ID was refused again and again"),
            FallbackReason::Moved => write!(f, "a range was split or moved meanwhile"),
            FallbackReason::Catalog => write!(f, "it changes the catalog"),
            FallbackReason::Requested => write!(f, "the session asked for it"),
        }
    }
}

impl fmt::Display for CommitPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CommitPath::ReadOnly => write!(f, "read-only"),
            CommitPath::One => write!(f, "ONE: one round, because one range decides alone"),
            CommitPath::Fast { participants } => write!(f, "FAST: {participants} ranges, one round"),
            CommitPath::ThreePhase { participants: 1, reason } => write!(f, "3PC: one range, because {reason}"),
            CommitPath::ThreePhase { participants, reason } => {
                write!(f, "3PC: {participants} ranges, because {reason}")
            }
        }
    }
}

tokio::task_local! {
    static ORACLE_REQUESTS: Cell<u64>;
}

/// Runs `work`, inside of which [`oracle_requests`] tells how often it has asked for IDs.
pub fn counting_oracle_requests<F: Future>(work: F) -> impl Future<Output = F::Output> {
    ORACLE_REQUESTS.scope(Cell::new(0), work)
}

/// The requests for IDs so far; zero outside of [`counting_oracle_requests`].
pub fn oracle_requests() -> u64 {
    ORACLE_REQUESTS.try_with(Cell::get).unwrap_or(0)
}

pub(crate) fn count_oracle_request() {
    ORACLE_REQUESTS.try_with(|count| count.set(count.get() + 1)).unwrap_or_default();
}

/// Beyond this many steps, the blocks of a large commit are only counted.
const MAX_TRACED_BLOCK_STEPS: usize = 8192;

/// Records steps. Clones share one trace.
#[derive(Clone, Debug)]
pub(crate) struct StepRecorder {
    runtime: Runtime,
    began: Instant,
    /// Held for one step.
    trace: Arc<Mutex<CommitTrace>>,
}

impl StepRecorder {
    /// Starts a trace now.
    pub fn new(runtime: &Runtime) -> StepRecorder {
        StepRecorder { runtime: runtime.clone(), began: runtime.now(), trace: Arc::default() }
    }

    /// Time since the trace began.
    pub fn now(&self) -> Duration {
        self.runtime.now().saturating_duration_since(self.began)
    }

    /// Records a step that began at `at` and has just ended.
    pub fn record_step(&self, at: Duration, event: TraceEvent) {
        let took = self.now().saturating_sub(at);
        self.trace.lock().steps.push(TraceStep { at, took, event });
    }

    /// Records a participant's answer, or its absence.
    pub fn record_answer(&self, at: Duration, phase: RequestPhase, part: (RangeId, &[u8]), delivery: &SendResult) {
        let (said, index) = summarize_answer(&delivery.answer);
        let event = TraceEvent::Answered { phase, range: part.0, part_key: part.1.to_vec(), said, index };
        self.trace.lock().messages += 2 * delivery.calls;
        let is_block =
            matches!((phase, said), (RequestPhase::Reserve | RequestPhase::Fill, ParticipantAnswer::Register(_)));
        if !is_block || self.trace.lock().steps.len() < MAX_TRACED_BLOCK_STEPS {
            self.record_step(at, event);
        }
    }

    /// Counts a Raft round that the client's answer waits for.
    pub fn count_raft_round(&self) {
        self.trace.lock().rounds += 1;
    }

    /// Returns the complete trace.
    pub fn finish(self) -> CommitTrace {
        let took = self.now();
        CommitTrace { took, ..std::mem::take(&mut *self.trace.lock()) }
    }
}

fn summarize_answer(answer: &SendOutcome) -> (ParticipantAnswer, u64) {
    match answer {
        SendOutcome::Moved => (ParticipantAnswer::Refused("the range was split or moved"), 0),
        SendOutcome::Unavailable => (ParticipantAnswer::Refused("no answer"), 0),
        SendOutcome::Reply(reply) => match reply {
            Reply::Register(register) => (ParticipantAnswer::Register(register.state), register.index),
            Reply::Committed { index, .. } => (ParticipantAnswer::Register(RegisterState::Committed), *index),
            // `Ok` answers a Fill, which only a prepared attempt sends.
            Reply::Ok => (ParticipantAnswer::Register(RegisterState::Prepared), 0),
            Reply::Aborted => (ParticipantAnswer::Register(RegisterState::Aborted), 0),
            Reply::ReadInvalid { .. } => (ParticipantAnswer::Refused("something read has changed"), 0),
            Reply::WriteConflict { .. } => (ParticipantAnswer::Refused("a row to be written has changed"), 0),
            Reply::TooMuch => (ParticipantAnswer::Refused("it replaces too much for one entry"), 0),
            Reply::NeedHigherId { .. } => (ParticipantAnswer::Refused("the commit ID is too low"), 0),
            _ => (ParticipantAnswer::Refused("failed"), 0),
        },
    }
}
