//! The counters and recent history of a node, which operators read through SQL.
//!
//! ```text
//!   session ──► activity.rs     its state and counters, under a mutex that only readers contend for
//!           ──► statements.rs   counters by role, database and shape, shared by the node's sessions
//!           ──► progress.rs     how far its index build, COPY or ANALYZE has come
//!           ──► slots.rs        the replication slots that it uses
//!   node    ──► history.rs      rings of events, slow statements, commits, heat and samples of metrics
//!
//!   system table, function (call.rs) ──Question──► every node ──► Monitor::answer        waits.rs: who blocks whom
//! ```
//! All of it lives in memory, so it is reset when the node restarts, and stays available when no range has a majority.
//!
//! Invariant: no decision depends on these counters.
//! Invariant: every collection has a bound.

mod activity;
pub(crate) mod call;
mod history;
mod progress;
mod slots;
mod statements;
pub(crate) mod waits;

pub use activity::{Activity, Counts, Peer, SessionStatus, State, TableCounts, Tally};
pub use history::{CommitSample, CommitStep, Event, HeatBucket, History, SERIES, Sample, SlowStatement};
pub use progress::{Command, Phase, Progress, Tracker};
pub use slots::{SlotClaim, SlotUse, StreamProgress};
pub use statements::{Finished, Shape, ShapeCounts, ShapeStatus, Shapes};

use crate::eval::{Env, Notice};
use activity::Sessions;
use bincode::{Decode, Encode};
use quorate_net::Runtime;
use quorate_storage::{Span, codec};
use quorate_txn::Client;
use quorate_types::Value;
use quorate_types::error::SqlState;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::AtomicU64;

/// The text that stands for a statement which the role may not see, as in PostgreSQL.
pub(crate) const HIDDEN: &str = "<insufficient privilege>";

/// The counters and history of one node.
#[derive(Debug)]
pub struct Monitor {
    runtime: Runtime,
    sessions: Sessions,
    pub(crate) slots: slots::SlotClaims,
    /// `pg_stat_statements`
    pub shapes: Shapes,
    pub history: History,
    /// The elections that the node has won.
    pub elections: AtomicU64,
}

/// A request to a node. Each variant names the type of its answer. Requires `Feature::Monitoring`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Question {
    /// A list of [`SessionStatus`].
    Sessions,
    /// A [`quorate_txn::inspect::Contention`].
    Contention,
    /// A list of [`ShapeStatus`].
    Shapes,
    /// A [`Tally`] by database.
    Tallies,
    /// A list of [`SlowStatement`].
    Slow,
    /// A list of [`Event`].
    Events,
    /// A list of [`CommitSample`].
    Commits,
    /// A list of [`HeatBucket`].
    Heat,
    /// A list of [`Sample`].
    Samples,
    /// The bytes of these spans in the ranges that the node leads, as a `u64`.
    Size(Vec<Span>),
    /// A [`ScrubStatus`].
    Scrubs,
    /// Begins a scrub; `true`.
    BeginScrub,
    /// A list of [`MemoryPart`]. Requires `Feature::MemoryUse`.
    Memory,
    /// A list of [`SlotUse`]. Requires `Feature::Replication`.
    Slots,
    /// A list of the sessions that wait for admission, each an `i32`. Requires `Feature::Health`.
    Delayed,
    /// A [`Work`]. Requires `Feature::LoadReports`.
    Work,
    /// A list of [`Progress`]. Requires `Feature::Progress`.
    Progress,
}

/// The work of a node since its start. Pairs count what it has sent, and what it has received.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct Work {
    /// The CPU time of its process, where the system tells it.
    pub cpu_seconds: Option<f64>,
    /// Requests that it has evaluated as a leader.
    pub range_requests: u64,
    /// Requests for ranges that other nodes have sent to it.
    pub remote_requests: u64,
    pub oracle_requests: u64,
    /// The sum of the ranges that its commits have written.
    pub written_ranges: u64,
    pub raft_entries: u64,
    pub fsyncs: u64,
    pub calls: [u64; 2],
    pub messages: [u64; 2],
    pub datagrams: [u64; 2],
    /// Blocks that its lookups and scans have read from files, and those that they have found in the cache.
    pub blocks_read: u64,
    pub blocks_cached: u64,
}

/// A part of the memory of a node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MemoryPart {
    pub name: String,
    /// An estimate of its use.
    pub bytes: u64,
    /// The bytes that it may use, if it has a limit.
    pub share: Option<u64>,
}

/// The newest scrub of a node, and the damage that the node knows of.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ScrubStatus {
    /// In microseconds since 1970; `None` if there was none.
    pub began: Option<u64>,
    /// Bytes of tables that the scrub has read.
    pub checked_bytes: u64,
    /// Bytes that the scrub has yet to read.
    pub left_bytes: u64,
    /// The damaged files, as paths in the data directory.
    pub files: Vec<String>,
    /// The damaged replicas: the ids of range and replica.
    pub replicas: Vec<(u64, u64)>,
}

/// The outcome of a [`Question`] to all nodes.
#[derive(Debug, Default)]
pub struct Answers {
    /// The encoded answers by node.
    pub answers: Vec<(u64, Vec<u8>)>,
    /// The members that have not answered.
    pub silent: Vec<u64>,
}

impl Monitor {
    /// A monitor that has counted nothing.
    pub fn new(runtime: Runtime) -> Monitor {
        let history = History::new(runtime.clone());
        Monitor {
            runtime,
            sessions: Sessions::default(),
            slots: Default::default(),
            shapes: Shapes::default(),
            history,
            elections: AtomicU64::new(0),
        }
    }

    /// The encoded answer; `None` if only the node's store knows it.
    pub fn answer(&self, question: &Question, client: &Client) -> Option<Vec<u8>> {
        Some(match question {
            Question::Sessions => codec::encode(&self.sessions()),
            Question::Contention => {
                let mut contention = client.contention();
                contention.sessions.extend(self.sessions.lock_holders());
                codec::encode(&contention)
            }
            Question::Progress => codec::encode(&self.sessions.progress()),
            Question::Slots => codec::encode(&self.slots.list()),
            Question::Delayed => codec::encode(&client.admission().delayed_sessions()),
            Question::Shapes => codec::encode(&self.shapes.list()),
            Question::Tallies => codec::encode(&self.sessions.tallies()),
            Question::Slow => codec::encode(&self.history.slow.list()),
            Question::Events => codec::encode(&self.history.events.list()),
            Question::Commits => codec::encode(&self.history.commits.list()),
            Question::Heat => codec::encode(&self.history.heat.list()),
            Question::Samples => codec::encode(&self.history.samples()),
            Question::Size(_) | Question::Scrubs | Question::BeginScrub | Question::Memory | Question::Work => {
                return None;
            }
        })
    }

    /// The sessions of this node, oldest first.
    pub fn sessions(&self) -> Vec<SessionStatus> {
        self.sessions.list(&self.runtime)
    }

    /// The counters of all sessions that this node has had, and the number of present ones by state.
    pub fn totals(&self) -> (Counts, BTreeMap<State, u64>) {
        self.sessions.totals()
    }

    /// `pg_stat_reset()`: forgets the counters of a database and its tables.
    pub fn reset_counters(&self, database: u32) {
        self.sessions.reset(database);
    }

    /// Forgets the counters of dropped tables.
    pub fn retain_tables(&self, exists: impl Fn(u32) -> bool) {
        self.sessions.retain_tables(exists);
    }
}

/// The address of an end of a connection. It is a `text`, unlike in PostgreSQL: programs and stored definitions of earlier releases rely on that.
pub(crate) fn address(address: IpAddr) -> Value {
    Value::text(address.to_canonical().to_string())
}

/// The answers of all nodes. The client is warned of the nodes that have given none.
pub(crate) async fn ask<T: Decode<()>>(env: &mut Env, question: Question) -> Vec<(u64, T)> {
    let cluster = env.facts.cluster.clone();
    let Answers { answers, mut silent } = cluster.ask(&question).await;
    let mut decoded = Vec::with_capacity(answers.len());
    for (node, bytes) in answers {
        match codec::decode(&bytes) {
            Ok(answer) => decoded.push((node, answer)),
            Err(_) => silent.push(node),
        }
    }
    for node in silent {
        let notice = Notice::warning(SqlState::WARNING, format!("node {node} did not answer; its part is missing"));
        let notices = &mut env.effects.get_mut().notices;
        if !notices.iter().any(|told| told.message == notice.message) {
            notices.push(notice);
        }
    }
    decoded
}

/// The entries of the lists that all nodes answer with, each with its node.
pub(crate) async fn ask_all<T: Decode<()>>(env: &mut Env, question: Question) -> Vec<(u64, T)> {
    let lists = ask::<Vec<T>>(env, question).await;
    lists.into_iter().flat_map(|(node, list)| list.into_iter().map(move |entry| (node, entry))).collect()
}

/// The counters of all nodes, added up by database.
pub(crate) async fn tallies(env: &mut Env) -> BTreeMap<u32, Tally> {
    let mut all = BTreeMap::<u32, Tally>::new();
    for (_, tallies) in ask::<BTreeMap<u32, Tally>>(env, Question::Tallies).await {
        tallies.iter().for_each(|(database, tally)| all.entry(*database).or_default().merge(tally));
    }
    all
}
