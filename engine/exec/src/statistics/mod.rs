//! Statistics of tables: collected by ANALYZE or in the background, stored beside the catalog, and kept in each node's memory.
//!
//! ```text
//!   session_changes.rs   the rows that a session has changed; they count when it commits
//!   refresh.rs   the node's background work: loads, and analyses of tables that have changed by a tenth
//!   sample.rs    rows chosen at random        summary.rs   their statistics
//!   store.rs     the stored records           cached_columns.rs   whether a scan may count on cached columns
//! ```
//! A node loads the statistics of a table when a plan first asks for them. A node that stores new ones notifies the
//! others. A node that plans also polls now and then, in case it has missed a notification. Beyond its limit of
//! memory, a node keeps only the counts of the largest statistics, and not their values.
//!
//! Invariant: statistics abort no transaction: their reads enter no read set, and no plan relies on their records.
//! Invariant: planning reads only memory.

mod cached_columns;
mod refresh;
pub(crate) mod sample;
mod session_changes;
mod store;
pub(crate) mod summary;

pub use refresh::StatisticsRefresher;
pub use session_changes::SessionStatistics;
pub(crate) use store::StatisticsHeader;

use cached_columns::ChangesSinceStart;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use quorate_planner::catalog::{IndexId, Table, TableId};
use quorate_planner::plan::choices::PlanChoices;
use quorate_planner::statistics::{StatisticsSource, StatisticsState, TableStatistics};
use quorate_txn::Client;
use quorate_types::error::Result;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::Notify;

/// A table is analyzed again when so many of its rows have changed, and at least a tenth.
const REANALYZE_MIN_CHANGED_ROWS: u64 = 500;
/// Maximum memory for the rows of a sample, which has fewer if they are wide.
const MAX_SAMPLE_BYTES: u64 = 16 << 20;

/// The statistics that a node knows. The lock is held for one look-up, and no other inside it.
#[derive(Debug, Default)]
pub struct StatisticsCache {
    state: Mutex<StatisticsCacheState>,
    version: AtomicU64,
    /// Whether a plan has used statistics since the stored headers were last polled.
    is_used: AtomicBool,
    /// Whether the node's engine caches decoded columns.
    has_column_cache: AtomicBool,
    work: Notify,
    /// The node's limit for the bytes of a sample, if it has one.
    sample_limit: OnceLock<u64>,
    /// The node's limit for the bytes of the values in all statistics, if it has one.
    value_limit: OnceLock<u64>,
    /// An upper bound for those bytes, which spares their sum while it is below the limit. It changes under the lock.
    value_bytes_bound: AtomicU64,
}

#[derive(Debug, Default)]
struct StatisticsCacheState {
    tables: BTreeMap<TableId, TableStatisticsEntry>,
    /// Tables whose stored statistics are wanted in memory.
    missing: BTreeSet<TableId>,
    due: BTreeMap<TableId, AnalyzeReason>,
    /// Incremented whenever the stored headers may have changed.
    changes: u64,
    /// The value of `changes` when the headers were last read.
    polled: Option<u64>,
}

#[derive(Debug, Default)]
struct TableStatisticsEntry {
    header: Option<StatisticsHeader>,
    statistics: Option<Arc<TableStatistics>>,
    /// The memory of the values in `statistics`.
    value_bytes: u64,
    epoch: u64,
    /// The session that has made `statistics` from rows which it has not committed.
    private_to: Option<i32>,
    /// Plans have asked for them.
    is_wanted: bool,
    /// The primary index under which the table has been found too small to be analyzed.
    probed: Option<IndexId>,
    /// All changes through this node. The counts never start anew, so that analyses which overlap can each say what
    /// they have seen.
    written: RowChangeCounts,
    /// The part of `written` that the statistics include.
    analyzed: RowChangeCounts,
    since_start: ChangesSinceStart,
}

/// The rows that were changed under one primary index.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowChangeCounts {
    primary: IndexId,
    changed: u64,
    /// Rows inserted less rows deleted.
    growth: i64,
}

impl RowChangeCounts {
    /// The changes that were counted after `earlier`.
    fn since(self, earlier: RowChangeCounts) -> RowChangeCounts {
        if self.primary != earlier.primary {
            return self;
        }
        let changed = self.changed.saturating_sub(earlier.changed);
        RowChangeCounts { changed, growth: self.growth - earlier.growth, ..self }
    }
}

/// The reason to analyze a table, the weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum AnalyzeReason {
    /// A plan has used the table without statistics. It is analyzed unless it is small.
    IfLarge,
    /// A plan has used the table without statistics, beside a table that has them.
    IfMissing,
    Changed,
}

/// The figures of a table for system tables.
#[derive(Clone, Debug, Default)]
pub(crate) struct StatisticsReport {
    pub header: Option<StatisticsHeader>,
    /// The rows and their average bytes at the last analysis.
    pub size: Option<(f64, f64)>,
    pub statistics: Option<Arc<TableStatistics>>,
    /// Rows changed, and rows gained, through this node since then.
    pub changed: u64,
    pub growth: i64,
}

impl StatisticsReport {
    pub(crate) fn live_rows(&self) -> i64 {
        (self.size.map_or(0, |(rows, _)| rows as i64) + self.growth).max(0)
    }
}

impl TableStatisticsEntry {
    fn statistics_of(&self, table: &Table) -> Option<&Arc<TableStatistics>> {
        self.statistics.as_ref().filter(|statistics| statistics.primary == table.primary.id)
    }

    fn header_of(&self, table: &Table) -> Option<&StatisticsHeader> {
        self.header.as_ref().filter(|header| header.primary == table.primary.id.0)
    }

    /// The changes that the statistics lack.
    fn unanalyzed(&self) -> RowChangeCounts {
        self.written.since(self.analyzed)
    }

    fn change_counts_of(&self, table: &Table) -> RowChangeCounts {
        if self.written.primary == table.primary.id { self.unanalyzed() } else { RowChangeCounts::default() }
    }
}

impl StatisticsSource for StatisticsCache {
    fn known(&self, table: &Table) -> StatisticsState {
        self.state.lock().tables.get(&table.id).map_or_else(StatisticsState::default, |entry| StatisticsState {
            statistics: entry.statistics_of(table).cloned(),
            growth: entry.change_counts_of(table).growth as f64,
            epoch: entry.epoch,
        })
    }

    fn version(&self) -> u64 {
        if !self.is_used.load(Ordering::Relaxed) {
            self.is_used.store(true, Ordering::Relaxed);
        }
        self.version.load(Ordering::Acquire)
    }

    fn expects_cached_columns(&self, table: &Table) -> bool {
        let state = self.state.lock();
        let Some(entry) = state.tables.get(&table.id) else { return false };
        let Some(statistics) = entry.statistics_of(table) else { return false };
        let rows = statistics.rows + entry.change_counts_of(table).growth as f64;
        self.has_column_cache.load(Ordering::Relaxed) && entry.since_start.expect_cached_columns(table.primary.id, rows)
    }
}

impl StatisticsCache {
    /// Lets plans count on the cache of decoded columns, which only a node with a directory has.
    pub fn assume_column_cache(&self) {
        self.has_column_cache.store(true, Ordering::Relaxed);
    }

    /// Keeps the samples of tables below so many bytes. Only the first call has an effect.
    pub fn limit_samples(&self, bytes: u64) {
        self.sample_limit.get_or_init(|| bytes);
    }

    /// Keeps the values in the statistics of all tables below so many bytes. Only the first call has an effect.
    pub fn limit_values(&self, bytes: u64) {
        self.value_limit.get_or_init(|| bytes);
    }

    /// Drops the values of the largest statistics until the others fit the limit.
    fn enforce_value_limit(&self, tables: &mut BTreeMap<TableId, TableStatisticsEntry>) {
        let Some(limit) = self.value_limit.get() else { return };
        if self.value_bytes_bound.load(Ordering::Relaxed) <= *limit {
            return;
        }
        let mut bytes: u64 = tables.values().map(|entry| entry.value_bytes).sum();
        while bytes > *limit
            && let Some(largest) = tables.values_mut().max_by_key(|entry| entry.value_bytes)
        {
            bytes -= largest.value_bytes;
            let counts = largest.statistics.as_deref().map(TableStatistics::without_values);
            self.replace(largest, counts);
        }
        self.value_bytes_bound.store(bytes, Ordering::Relaxed);
    }

    pub(crate) fn sample_bytes(&self) -> usize {
        self.sample_limit.get().map_or(MAX_SAMPLE_BYTES, |limit| MAX_SAMPLE_BYTES.min(*limit)) as usize
    }

    /// Notes the tables that a new plan has asked for. If `analyzes`, those without statistics get them soon.
    pub fn record_planned_tables(&self, choices: &PlanChoices, analyzes: bool) {
        if choices.tables.is_empty() {
            return;
        }
        let StatisticsCacheState { tables, missing, due, .. } = &mut *self.state.lock();
        let has_statistics = |table: &Table| tables.get(&table.id).and_then(|it| it.statistics_of(table)).is_some();
        let reason = if choices.tables.iter().any(|(table, _)| has_statistics(table)) {
            AnalyzeReason::IfMissing
        } else {
            AnalyzeReason::IfLarge
        };
        for (table, _) in &choices.tables {
            let entry = tables.entry(table.id).or_default();
            entry.is_wanted = true;
            if entry.statistics_of(table).is_some() {
                continue;
            }
            if entry.header_of(table).is_some() {
                missing.insert(table.id);
            } else if analyzes && (reason == AnalyzeReason::IfMissing || entry.probed != Some(table.primary.id)) {
                let known = due.entry(table.id).or_insert(reason);
                *known = reason.max(*known);
            } else {
                continue;
            }
            self.work.notify_one();
        }
    }

    /// Whether a plan may have been made without statistics that are stored.
    pub fn has_unloaded_statistics(&self) -> bool {
        let state = self.state.lock();
        !state.missing.is_empty() || state.polled.is_none() && !state.tables.is_empty()
    }

    /// Notes that another node may have stored new statistics.
    pub fn mark_stale(&self) {
        let mut state = self.state.lock();
        state.changes += 1;
        if state.polled.is_some() {
            self.work.notify_one();
        }
    }

    /// Reads the stored headers if they may have changed, and then the statistics that are wanted and not in memory.
    pub fn load<'a>(&'a self, client: &'a Client) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.load_missing(client))
    }

    async fn load_missing(&self, client: &Client) -> Result<()> {
        let (changes, polled) = {
            let state = self.state.lock();
            (state.changes, state.polled)
        };
        if polled != Some(changes) {
            let headers = store::headers(client).await?;
            self.apply_headers(headers, changes);
        }
        let missing: Vec<TableId> = self.state.lock().missing.iter().copied().collect();
        for id in missing {
            let stored = store::read(client, id).await?;
            let mut state = self.state.lock();
            state.missing.remove(&id);
            let entry = state.tables.entry(id).or_default();
            match stored {
                Some((header, statistics)) => self.install(entry, header, statistics),
                // The record is gone, or a later release has written it.
                None => entry.header = None,
            }
            self.enforce_value_limit(&mut state.tables);
        }
        Ok(())
    }

    /// Like [`Self::load`], but always reads the headers, and loads the statistics of these tables.
    pub(crate) async fn load_now(&self, client: &Client, tables: &[Arc<Table>]) -> Result<()> {
        self.state.lock().changes += 1;
        self.load(client).await?;
        {
            let StatisticsCacheState { tables: entries, missing, .. } = &mut *self.state.lock();
            let lacks = |entry: &TableStatisticsEntry, table: &Table| {
                entry.header_of(table).is_some() && entry.statistics_of(table).is_none()
            };
            let lacking = tables.iter().filter(|table| entries.get(&table.id).is_some_and(|entry| lacks(entry, table)));
            missing.extend(lacking.map(|table| table.id));
        }
        self.load(client).await
    }

    fn apply_headers(&self, headers: Vec<(TableId, StatisticsHeader)>, changes: u64) {
        let StatisticsCacheState { tables, missing, polled, .. } = &mut *self.state.lock();
        *polled = Some(changes).max(*polled);
        for (id, header) in headers {
            let entry = tables.entry(id).or_default();
            if entry.header.as_ref().is_some_and(|known| known.analyze_count() >= header.analyze_count()) {
                continue;
            }
            if entry.header.is_some() {
                entry.analyzed = entry.written;
            }
            entry.header = Some(header);
            if entry.is_wanted || entry.statistics.is_some() {
                missing.insert(id);
            }
        }
    }

    /// Makes stored statistics those of the node, unless a session still plans with its own.
    fn install(&self, entry: &mut TableStatisticsEntry, header: StatisticsHeader, statistics: TableStatistics) {
        if entry.header.as_ref().is_none_or(|known| known.analyze_count() <= header.analyze_count()) {
            entry.header = Some(header);
            if entry.private_to.is_none() {
                self.replace(entry, Some(statistics));
            }
        }
    }

    fn replace(&self, entry: &mut TableStatisticsEntry, statistics: Option<TableStatistics>) {
        entry.value_bytes = statistics.as_ref().map_or(0, value_bytes);
        self.value_bytes_bound.fetch_add(entry.value_bytes, Ordering::Relaxed);
        entry.statistics = statistics.map(Arc::new);
        entry.epoch = self.version.fetch_add(1, Ordering::Release) + 1;
    }

    /// Counts changes that are committed.
    fn add_committed_changes(&self, id: TableId, more: RowChangeCounts) {
        let StatisticsCacheState { tables, due, .. } = &mut *self.state.lock();
        let entry = tables.entry(id).or_default();
        if more.changed > 0 {
            entry.since_start.add(more);
        }
        if entry.written.primary != more.primary {
            entry.written = RowChangeCounts { primary: more.primary, ..RowChangeCounts::default() };
            entry.analyzed = entry.written;
        }
        entry.written.changed += more.changed;
        entry.written.growth += more.growth;
        let header = entry.header.as_ref().filter(|header| header.primary == more.primary.0);
        let enough = REANALYZE_MIN_CHANGED_ROWS.max(header.map_or(0, |header| (header.rows / 10.0) as u64));
        if entry.unanalyzed().changed >= enough
            && due.insert(id, AnalyzeReason::Changed) != Some(AnalyzeReason::Changed)
        {
            self.work.notify_one();
        }
    }

    /// The changes of a table so far, which an analysis that begins now will see.
    pub(crate) fn change_counts(&self, id: TableId) -> RowChangeCounts {
        self.state.lock().tables.get(&id).map(|entry| entry.written).unwrap_or_default()
    }

    /// The changes of a table that its statistics lack.
    fn unanalyzed_changes(&self, id: TableId) -> RowChangeCounts {
        self.state.lock().tables.get(&id).map(TableStatisticsEntry::unanalyzed).unwrap_or_default()
    }

    /// The changes among `seen` that the statistics of a table lack; `None` if these are of a later state.
    fn unanalyzed_among(&self, id: TableId, seen: RowChangeCounts) -> Option<RowChangeCounts> {
        let analyzed = self.state.lock().tables.get(&id).map(|entry| entry.analyzed).unwrap_or_default();
        (analyzed.primary != seen.primary || analyzed.changed <= seen.changed).then(|| seen.since(analyzed))
    }

    /// Stores the result of an analysis that has seen the changes `seen`, and notifies the other nodes.
    pub(crate) async fn publish(&self, analysis: AnalyzeResult, client: &Client) -> Result<()> {
        let AnalyzeResult { table, statistics, seen, time, is_automatic } = analysis;
        let before = self.state.lock().tables.get(&table).and_then(|entry| entry.header.clone());
        let header = store::write(client, table, &statistics, before, (time, is_automatic)).await?;
        {
            let StatisticsCacheState { tables, due, .. } = &mut *self.state.lock();
            let entry = tables.entry(table).or_default();
            // Of two analyses that overlap, the one that is stored last counts.
            if entry.header.as_ref().is_none_or(|known| known.analyze_count() <= header.analyze_count()) {
                entry.analyzed = seen;
            }
            if entry.unanalyzed().changed < REANALYZE_MIN_CHANGED_ROWS.max((statistics.rows / 10.0) as u64) {
                due.remove(&table);
            }
            self.install(entry, header, statistics);
            self.enforce_value_limit(tables);
        }
        crate::broadcast::Broadcast::Analyzed(table).send_to_all_nodes(client).await;
        Ok(())
    }

    /// The figures of a table, as the session with this process id may see them.
    pub(crate) fn report(&self, table: &Table, process_id: i32) -> StatisticsReport {
        let state = self.state.lock();
        let Some(entry) = state.tables.get(&table.id) else { return StatisticsReport::default() };
        let statistics = entry.statistics_of(table).filter(|_| entry.private_to.is_none_or(|it| it == process_id));
        let RowChangeCounts { changed, growth, .. } = entry.change_counts_of(table);
        let stored = entry.header_of(table).map(|header| (header.rows, header.width));
        let size = statistics.map(|statistics| (statistics.rows, statistics.width)).or(stored);
        StatisticsReport { header: entry.header.clone(), size, statistics: statistics.cloned(), changed, growth }
    }
}

/// The memory of the common values, the bounds and the sample in statistics.
fn value_bytes(statistics: &TableStatistics) -> u64 {
    let columns = statistics.columns.values();
    let values = columns.flat_map(|column| column.common.iter().map(|(value, _)| value).chain(&column.bounds));
    let rows = statistics.sample.iter().map(|row| size_of::<Vec<u8>>() + row.len());
    values.map(quorate_types::Value::size).chain(rows).sum::<usize>() as u64
}

/// The result of analyzing a table.
pub(crate) struct AnalyzeResult {
    pub table: TableId,
    pub statistics: TableStatistics,
    pub seen: RowChangeCounts,
    /// In microseconds since 2000.
    pub time: i64,
    pub is_automatic: bool,
}
