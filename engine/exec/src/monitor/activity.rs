//! The state and the counters of each session of a node.
//!
//! A session counts for itself, so that statements share no cache line. Readers add the sessions up, together with the counters
//! that ended sessions have left behind.

use super::Monitor;
use super::progress::{CommandProgress, ProgressCommand, ProgressTracker};
use super::statements::FinishedStatement;
use crate::change::RowChange;
use crate::clock::wall_to_pg;
use crate::hba::HbaConnection;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_net::runtime::Instant;
use quorate_planner::plan::{IndexSpan, Scan, SpanBound};
use quorate_storage::Histogram;
use quorate_txn::inspect::shown_statement;
use quorate_txn::{Attempt, SessionLocks};
use quorate_types::error::SqlState;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Bytes of a statement that are kept, as PostgreSQL's `track_activity_query_size`.
const MAX_QUERY_TEXT_BYTES: usize = 1024;
/// A session that has counted for more tables and indexes hands its counters to the node.
const MAX_SESSION_TABLE_COUNTERS: usize = 256;

/// The column `state` of `pg_stat_activity`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum ActivityState {
    Active,
    #[default]
    Idle,
    InTransaction,
    Failed,
}

impl ActivityState {
    /// All states.
    pub const ALL: [ActivityState; 4] =
        [ActivityState::Active, ActivityState::Idle, ActivityState::InTransaction, ActivityState::Failed];

    /// PostgreSQL's words for it.
    pub fn name(self) -> &'static str {
        match self {
            ActivityState::Active => "active",
            ActivityState::Idle => "idle",
            ActivityState::InTransaction => "idle in transaction",
            ActivityState::Failed => "idle in transaction (aborted)",
        }
    }
}

/// The connection of a session that is not embedded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ClientPeer {
    pub client: std::net::SocketAddr,
    pub server_port: u16,
    pub uses_tls: bool,
}

/// A session as `pg_stat_activity` shows it. Times are microseconds since 2000.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SessionStatus {
    pub pid: i32,
    /// The role that has logged in.
    pub role: u32,
    pub database: u32,
    pub application: String,
    pub peer: Option<ClientPeer>,
    pub connected: i64,
    /// The start of its transaction block.
    pub transaction: Option<i64>,
    /// The start of the current or last statement.
    pub statement: Option<i64>,
    /// The last change of its state.
    pub changed: Option<i64>,
    pub state: ActivityState,
    pub query: String,
    pub query_id: Option<i64>,
}

/// Counters of statements and transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ActivityCounts {
    /// All statements, failed ones too.
    pub statements: Histogram,
    pub errors: u64,
    /// Attempts that the server has repeated by itself.
    pub retries: u64,
    /// Statements that failed with 40001 or 40P01.
    pub conflicts: u64,
    /// Commits whose outcome was reported to the client as unknown.
    pub ambiguous: u64,
    pub lock_wait: Duration,
    pub deadlocks: u64,
    pub commits: u64,
    pub rollbacks: u64,
    pub sessions: u64,
}

/// Counters of an index, or of a table as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct TableCounts {
    pub scans: u64,
    /// The rows or entries that the scans have read.
    pub read: u64,
    pub inserted: u64,
    pub updated: u64,
    pub deleted: u64,
}

/// The counters of a database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DatabaseCounters {
    pub counts: ActivityCounts,
    /// Counters by table and index. The entry without an index counts writes, and scans of the whole table.
    pub tables: BTreeMap<(u32, Option<u32>), TableCounts>,
}

impl ActivityCounts {
    fn merge(&mut self, other: &ActivityCounts) {
        self.statements.merge(&other.statements);
        self.errors += other.errors;
        self.retries += other.retries;
        self.conflicts += other.conflicts;
        self.ambiguous += other.ambiguous;
        self.lock_wait += other.lock_wait;
        self.deadlocks += other.deadlocks;
        self.commits += other.commits;
        self.rollbacks += other.rollbacks;
        self.sessions += other.sessions;
    }
}

impl TableCounts {
    /// The sum of both.
    #[must_use]
    pub fn and(self, other: TableCounts) -> TableCounts {
        TableCounts {
            scans: self.scans + other.scans,
            read: self.read + other.read,
            inserted: self.inserted + other.inserted,
            updated: self.updated + other.updated,
            deleted: self.deleted + other.deleted,
        }
    }
}

impl DatabaseCounters {
    pub(crate) fn merge(&mut self, other: &DatabaseCounters) {
        self.counts.merge(&other.counts);
        for (key, counts) in &other.tables {
            let own = self.tables.entry(*key).or_default();
            *own = own.and(*counts);
        }
    }

    /// The counters of one index, or with `None` those of the table as a whole.
    pub fn table_counts(&self, table: u32, index: Option<u32>) -> TableCounts {
        self.tables.get(&(table, index)).copied().unwrap_or_default()
    }

    /// Resets the counters, except those exported as metrics, which must never decrease.
    fn reset(&mut self) {
        self.tables.clear();
        let ActivityCounts { deadlocks, commits, rollbacks, sessions, .. } = &mut self.counts;
        (*deadlocks, *commits, *rollbacks, *sessions) = (0, 0, 0, 0);
    }
}

#[derive(Debug, Default)]
struct LiveSessionState {
    status: SessionStatus,
    began: Option<Instant>,
    changed: Option<Instant>,
    tally: DatabaseCounters,
    server: Option<IpAddr>,
    /// The connection, if access rules apply to it.
    hba_connection: Option<HbaConnection>,
    progress: Weak<Mutex<CommandProgress>>,
}

/// The sessions of a node.
#[derive(Debug, Default)]
pub(super) struct SessionList(
    /// Held while sessions are added up; their own mutexes are locked inside.
    Mutex<SessionRegistry>,
);

#[derive(Debug, Default)]
struct SessionRegistry {
    serial: u64,
    present: BTreeMap<u64, (Arc<Mutex<LiveSessionState>>, SessionLocks)>,
    /// The counters that sessions have handed over to the node, by database.
    retired: BTreeMap<u32, DatabaseCounters>,
}

impl SessionRegistry {
    fn absorb_session_counters(&mut self, live: &mut LiveSessionState) {
        self.retired.entry(live.status.database).or_default().merge(&std::mem::take(&mut live.tally));
    }
}

impl SessionList {
    pub(super) fn list(&self, runtime: &Runtime) -> Vec<SessionStatus> {
        let (now, wall) = (runtime.now(), wall_to_pg(runtime.wall_clock_micros()));
        let time = |at: Instant| wall - now.saturating_duration_since(at).as_micros() as i64;
        let status = |(live, _): &(Arc<Mutex<LiveSessionState>>, SessionLocks)| {
            let live = live.lock();
            let (statement, changed) = (live.began.map(time), live.changed.map(time));
            SessionStatus { statement, changed, query: shown_statement(&live.status.query), ..live.status.clone() }
        };
        self.0.lock().present.values().map(status).collect()
    }

    pub(super) fn progress(&self) -> Vec<CommandProgress> {
        let register = self.0.lock();
        let running = register.present.values().filter_map(|(live, _)| live.lock().progress.upgrade());
        running.map(|progress| *progress.lock()).collect()
    }

    /// The attempts under which sessions hold named locks, each with its session.
    pub(super) fn lock_holders(&self) -> Vec<(Attempt, i32)> {
        let mut holders = Vec::new();
        for (live, keeper) in self.0.lock().present.values() {
            let pid = live.lock().status.pid;
            holders.extend(keeper.attempts().into_iter().map(|attempt| (attempt, pid)));
        }
        holders
    }

    pub(super) fn database_counters(&self) -> BTreeMap<u32, DatabaseCounters> {
        let register = self.0.lock();
        let mut all = register.retired.clone();
        for (live, _) in register.present.values() {
            let live = live.lock();
            all.entry(live.status.database).or_default().merge(&live.tally);
        }
        all
    }

    pub(super) fn totals(&self) -> (ActivityCounts, BTreeMap<ActivityState, u64>) {
        let (mut counts, mut states) =
            (ActivityCounts::default(), BTreeMap::from(ActivityState::ALL.map(|state| (state, 0))));
        let register = self.0.lock();
        register.retired.values().for_each(|tally| counts.merge(&tally.counts));
        for (live, _) in register.present.values() {
            let live = live.lock();
            counts.merge(&live.tally.counts);
            *states.entry(live.status.state).or_default() += 1;
        }
        (counts, states)
    }

    pub(super) fn reset(&self, database: u32) {
        let mut register = self.0.lock();
        register.retired.entry(database).and_modify(DatabaseCounters::reset);
        for (live, _) in register.present.values() {
            let mut live = live.lock();
            if live.status.database == database {
                live.tally.reset();
            }
        }
    }

    pub(super) fn retain_tables(&self, exists: impl Fn(u32) -> bool) {
        self.0.lock().retired.values_mut().for_each(|tally| tally.tables.retain(|(table, _), _| exists(*table)));
    }
}

/// A session's entry in the monitor of its node. It is listed from [`SessionActivity::register_session`] until it is dropped.
#[derive(Debug)]
pub struct SessionActivity {
    monitor: Arc<Monitor>,
    live: Arc<Mutex<LiveSessionState>>,
    serial: std::sync::OnceLock<u64>,
}

impl SessionActivity {
    /// An entry that is not listed yet.
    pub fn new(monitor: Arc<Monitor>) -> SessionActivity {
        SessionActivity { monitor, live: Arc::default(), serial: std::sync::OnceLock::new() }
    }

    /// Lists the session, which has logged in.
    pub fn register_session(&self, pid: i32, role: u32, database: u32, keeper: &SessionLocks) {
        self.serial.get_or_init(|| {
            let connected = wall_to_pg(self.monitor.runtime.wall_clock_micros());
            let mut register = self.monitor.sessions.0.lock();
            let mut live = self.live.lock();
            live.status = SessionStatus { pid, role, database, connected, ..std::mem::take(&mut live.status) };
            live.tally.counts.sessions = 1;
            register.serial += 1;
            let serial = register.serial;
            register.present.insert(serial, (self.live.clone(), keeper.clone()));
            serial
        });
    }

    /// Notes the session's connection, and the address at which that has reached the node.
    pub fn set_peer(&self, peer: ClientPeer, server: IpAddr) {
        let mut live = self.live.lock();
        (live.status.peer, live.server) = (Some(peer), Some(server));
    }

    /// Notes that access rules apply to the session's connection.
    pub fn set_hba_connection(&self, connection: HbaConnection) {
        self.live.lock().hba_connection = Some(connection);
    }

    pub(crate) fn hba_connection(&self) -> Option<HbaConnection> {
        self.live.lock().hba_connection.clone()
    }

    pub(crate) fn server_address(&self) -> Option<IpAddr> {
        self.live.lock().server
    }

    /// Lists a command of the session on a relation, until the result is dropped.
    pub fn track_progress(&self, command: ProgressCommand, relation: u32) -> ProgressTracker {
        let mut live = self.live.lock();
        let SessionStatus { pid, role, database, .. } = live.status;
        let tracker = ProgressTracker::new(CommandProgress::new((pid, role, database), command, relation));
        live.progress = tracker.watch();
        tracker
    }

    pub(crate) fn peer(&self) -> Option<ClientPeer> {
        self.live.lock().status.peer
    }

    /// Notes the session's `application_name`.
    pub fn set_application(&self, name: &str) {
        name[..name.floor_char_boundary(MAX_QUERY_TEXT_BYTES)].clone_into(&mut self.live.lock().status.application);
    }

    /// The session begins to work on `text`.
    pub fn begin_statement(&self, text: &str, now: Instant) {
        let mut live = self.live.lock();
        text[..text.floor_char_boundary(MAX_QUERY_TEXT_BYTES)].clone_into(&mut live.status.query);
        (live.status.state, live.status.query_id, live.began, live.changed) =
            (ActivityState::Active, None, Some(now), Some(now));
    }

    /// Marks the session as waiting for its client. `transaction` is the start of its transaction block, if any.
    /// `finished` is the statement that has just ended, with its id.
    pub fn mark_idle(
        &self,
        state: ActivityState,
        transaction: Option<i64>,
        now: Instant,
        finished: Option<(i64, &FinishedStatement)>,
    ) {
        let mut live = self.live.lock();
        (live.status.state, live.status.transaction, live.changed) = (state, transaction, Some(now));
        let Some((query_id, finished)) = finished else { return };
        live.status.query_id = Some(query_id);
        let counts = &mut live.tally.counts;
        counts.statements.add(finished.took);
        counts.retries += finished.retries;
        counts.lock_wait += finished.lock_wait;
        if let Some(error) = finished.error {
            counts.errors += 1;
            counts.deadlocks += u64::from(error == SqlState::DEADLOCK_DETECTED);
            counts.conflicts +=
                u64::from([SqlState::SERIALIZATION_FAILURE, SqlState::DEADLOCK_DETECTED].contains(&error));
            counts.ambiguous += u64::from(error == SqlState::STATEMENT_COMPLETION_UNKNOWN);
        }
    }

    /// Counts a transaction that has ended.
    pub fn count_transaction_end(&self, committed: bool) {
        let counts = &mut self.live.lock().tally.counts;
        *if committed { &mut counts.commits } else { &mut counts.rollbacks } += 1;
    }

    /// Counts `scans` searches of the index of `scan`, and the `read` entries that they returned.
    pub(crate) fn count_scans(&self, scan: &Scan, scans: usize, read: usize) {
        let is_whole = |span: &IndexSpan| {
            span.equal.is_empty() && matches!((&span.lower, &span.upper), (SpanBound::Unbounded, SpanBound::Unbounded))
        };
        let is_sequential = scan.index == scan.table.primary.id && scan.spans.iter().any(is_whole);
        let searched = scan.search.as_ref().and_then(|search| Some(search.keys().first()?.index.0));
        let searched = searched.or(scan.nearest.as_ref().map(|nearest| nearest.index.0));
        let key = (scan.table.id.0, searched.or((!is_sequential).then_some(scan.index.0)));
        self.add_table_counts(key, TableCounts { scans: scans as u64, read: read as u64, ..TableCounts::default() });
    }

    /// Counts written rows, whether their transaction will commit or not.
    pub(crate) fn count_written_rows(&self, table: u32, changes: &[RowChange]) {
        let mut counts = TableCounts::default();
        for change in changes {
            *match change {
                RowChange::Insert(_) => &mut counts.inserted,
                RowChange::Update { .. } => &mut counts.updated,
                RowChange::Delete(_) => &mut counts.deleted,
            } += 1;
        }
        self.add_table_counts((table, None), counts);
    }

    fn add_table_counts(&self, key: (u32, Option<u32>), more: TableCounts) {
        let mut live = self.live.lock();
        let counts = live.tally.tables.entry(key).or_default();
        *counts = counts.and(more);
        if live.tally.tables.len() > MAX_SESSION_TABLE_COUNTERS {
            drop(live);
            let mut register = self.monitor.sessions.0.lock();
            register.absorb_session_counters(&mut self.live.lock());
        }
    }
}

impl Drop for SessionActivity {
    fn drop(&mut self) {
        let Some(serial) = self.serial.get() else { return };
        let mut register = self.monitor.sessions.0.lock();
        register.absorb_session_counters(&mut self.live.lock());
        let entry = register.present.remove(serial);
        // The keeper releases the session's locks when it is dropped.
        drop(register);
        drop(entry);
    }
}
