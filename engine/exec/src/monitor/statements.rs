//! Counters of statements by role, database and shape: `pg_stat_statements`.
//!
//! A prepared statement keeps its [`StatementStats`], so that running it looks nothing up.

use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_planner::parser;
use quorate_storage::Histogram;
use quorate_txn::CommitPath;
use quorate_types::error::SqlState;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Maximum shapes per node. Beyond that, the 5 % with the fewest calls are evicted.
const MAX_STATEMENT_FINGERPRINTS: usize = 5_000;
/// Bytes of a shape's text that are kept.
const MAX_QUERY_TEXT_BYTES: usize = 2_000;

/// The outcome of one statement.
#[derive(Clone, Copy, Debug, Default)]
pub struct FinishedStatement {
    pub took: Duration,
    /// Rows returned or changed.
    pub rows: u64,
    pub retries: u64,
    pub lock_wait: Duration,
    pub error: Option<SqlState>,
    /// The commit path, if the statement has committed a transaction.
    pub path: Option<CommitPath>,
}

/// Role, database and query id.
type StatementStatsKey = (u32, u32, i64);

/// The statements of one role in one database that differ only in their values.
#[derive(Debug)]
pub struct StatementStats {
    key: StatementStatsKey,
    text: Arc<str>,
    /// The objects that its first plan has used.
    relations: OnceLock<Vec<u32>>,
    /// Held for one addition or copy.
    counts: Mutex<StatementCounters>,
    is_forgotten: AtomicBool,
}

/// The counters of a [`StatementStats`]. As in PostgreSQL, only statements that succeed count as calls.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct StatementCounters {
    pub calls: Histogram,
    pub shortest: Option<Duration>,
    pub longest: Duration,
    /// The sum of the squares of the durations, in seconds.
    pub squares: f64,
    pub rows: u64,
    pub errors: u64,
    pub retries: u64,
    pub lock_wait: Duration,
    /// Commits in one range, in one round, and in three phases.
    pub commits: [u64; 3],
}

/// A [`StatementStats`] as it is listed.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub struct StatementStatsRow {
    /// Role, database and query id.
    pub key: (u32, u32, i64),
    pub text: String,
    pub relations: Vec<u32>,
    pub counts: StatementCounters,
}

impl StatementCounters {
    /// Adds the counters of the same shape on another node.
    pub fn merge(&mut self, other: &StatementCounters) {
        self.calls.merge(&other.calls);
        self.shortest = self.shortest.into_iter().chain(other.shortest).min();
        self.longest = self.longest.max(other.longest);
        self.squares += other.squares;
        self.rows += other.rows;
        self.errors += other.errors;
        self.retries += other.retries;
        self.lock_wait += other.lock_wait;
        self.commits.iter_mut().zip(other.commits).for_each(|(own, other)| *own += other);
    }
}

impl StatementStats {
    /// The query id, which is the same on all nodes.
    pub fn query_id(&self) -> i64 {
        self.key.2
    }

    /// The statement without its values.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Notes the objects that the statement uses, unless they are known.
    pub fn record_relations(&self, relations: impl Iterator<Item = u32>) {
        self.relations.get_or_init(|| relations.collect());
    }

    /// Counts one statement.
    pub fn record_execution(&self, finished: &FinishedStatement) {
        let mut counts = self.counts.lock();
        counts.retries += finished.retries;
        counts.lock_wait += finished.lock_wait;
        if finished.error.is_some() {
            counts.errors += 1;
            return;
        }
        let took = finished.took;
        counts.calls.add(took);
        counts.shortest = Some(counts.shortest.map_or(took, |shortest| shortest.min(took)));
        counts.longest = counts.longest.max(took);
        counts.squares += took.as_secs_f64().powi(2);
        counts.rows += finished.rows;
        match finished.path {
            None | Some(CommitPath::ReadOnly) => {}
            Some(CommitPath::One) => counts.commits[0] += 1,
            Some(CommitPath::Fast { .. }) => counts.commits[1] += 1,
            Some(CommitPath::ThreePhase { .. }) => counts.commits[2] += 1,
        }
    }
}

/// The shapes of a node.
#[derive(Debug, Default)]
pub struct StatementStatsTable(
    /// Held for one look-up; the mutexes of shapes are locked inside.
    Mutex<BTreeMap<StatementStatsKey, Arc<StatementStats>>>,
);

impl StatementStatsTable {
    /// The shape of `sql` for a role in a database. `known` caches the first shape found for this text.
    pub fn stats_for(
        &self,
        known: &OnceLock<Arc<StatementStats>>,
        sql: &str,
        role: u32,
        database: u32,
    ) -> Arc<StatementStats> {
        let first = known.get_or_init(|| {
            let text = parser::statement_shape(sql);
            self.entry((role, database, fnv(text.as_bytes())), || {
                text[..text.floor_char_boundary(MAX_QUERY_TEXT_BYTES)].into()
            })
        });
        let key = (role, database, first.query_id());
        if first.key == key && !first.is_forgotten.load(Ordering::Relaxed) {
            return first.clone();
        }
        self.entry(key, || first.text.clone())
    }

    fn entry(&self, key: StatementStatsKey, text: impl FnOnce() -> Arc<str>) -> Arc<StatementStats> {
        let mut all = self.0.lock();
        if let Some(shape) = all.get(&key) {
            return shape.clone();
        }
        if all.len() >= MAX_STATEMENT_FINGERPRINTS {
            let mut used: Vec<_> = all.values().map(|shape| (shape.counts.lock().calls.count(), shape.key)).collect();
            used.sort_unstable();
            for shape in used[..MAX_STATEMENT_FINGERPRINTS / 20].iter().filter_map(|(_, key)| all.remove(key)) {
                shape.is_forgotten.store(true, Ordering::Relaxed);
            }
        }
        let (relations, counts, is_forgotten) = Default::default();
        let shape = Arc::new(StatementStats { key, text: text(), relations, counts, is_forgotten });
        all.insert(key, shape.clone());
        shape
    }

    /// `pg_stat_statements_reset()`
    pub fn reset(&self) {
        self.0.lock().values().for_each(|shape| *shape.counts.lock() = StatementCounters::default());
    }

    pub(super) fn list(&self) -> Vec<StatementStatsRow> {
        let shapes: Vec<Arc<StatementStats>> = self.0.lock().values().cloned().collect();
        let status = |shape: Arc<StatementStats>| {
            let counts = Some(shape.counts.lock().clone()).filter(|counts| counts.calls.count() + counts.errors > 0)?;
            let relations = shape.relations.get().cloned().unwrap_or_default();
            Some(StatementStatsRow { key: shape.key, text: shape.text.to_string(), relations, counts })
        };
        shapes.into_iter().filter_map(status).collect()
    }
}

/// FNV-1a: ids must agree between nodes and releases, which the hashers of maps do not promise.
fn fnv(bytes: &[u8]) -> i64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, step).cast_signed()
}
