//! The background work of a node on statistics. It sends nothing while no statement is planned and no row is written.
//!
//! An analysis reads at an ID that is some seconds old, so that it pushes no writer. Analyses together take a fiftieth of the
//! time, once they have used up a credit that lets a new database be analyzed at once.

use super::{
    AnalyzeReason, AnalyzeResult, REANALYZE_MIN_CHANGED_ROWS, RowChangeCounts, StatisticsCache, StatisticsHeader,
    sample, store, summary,
};
use crate::catalog::CatalogCache;
use crate::clock::wall_to_pg;
use crate::cluster::ClusterInfo;
use futures::future::BoxFuture;
use quorate_net::runtime::Runtime;
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_txn::{Client, Transaction};
use quorate_types::error::Result;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The age of the state that is analyzed.
const SNAPSHOT_AGE: Duration = Duration::from_secs(3);
/// The pause between two polls of the stored headers, and after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// A table that keeps changing is analyzed again after this time, or when it has gained this multiple of its rows.
const REANALYZE_INTERVAL: Duration = Duration::from_secs(60);
const REANALYZE_GROWTH_FACTOR: f64 = 10.0;
/// Seconds of pause for a second of work, and the most seconds of work that can be saved up.
const PAUSE_TO_WORK_RATIO: f64 = 50.0;
const MAX_WORK_CREDIT_SECONDS: f64 = 20.0;

/// The state of the background work between its rounds.
pub struct StatisticsRefresher {
    statistics: Arc<StatisticsCache>,
    runtime: Runtime,
    /// Seconds of work that may be done now; below zero, a pause is owed.
    credit: f64,
}

impl StatisticsRefresher {
    pub fn new(statistics: Arc<StatisticsCache>, runtime: Runtime) -> StatisticsRefresher {
        StatisticsRefresher { statistics, runtime, credit: MAX_WORK_CREDIT_SECONDS }
    }

    /// Waits until there is something to load or to analyze.
    pub async fn wait_for_work(&mut self) {
        loop {
            let begin = self.runtime.now();
            let is_woken = self.runtime.timeout(POLL_INTERVAL, self.statistics.work.notified()).await.is_some();
            let idle = self.runtime.now().saturating_duration_since(begin).as_secs_f64();
            self.credit = (self.credit + idle / PAUSE_TO_WORK_RATIO).min(MAX_WORK_CREDIT_SECONDS);
            let mut state = self.statistics.state.lock();
            if !is_woken && self.statistics.is_used.swap(false, Ordering::Relaxed) && state.polled.is_some() {
                state.changes += 1;
                return;
            }
            if is_woken || !state.missing.is_empty() || !state.due.is_empty() && self.credit > 0.0 {
                return;
            }
        }
    }

    /// Loads new statistics, analyzes the tables that are due, and deletes the statistics of those that are gone. After an
    /// error, a later round does the rest.
    pub fn run_round<'a>(
        &'a mut self,
        client: &'a Client,
        catalogs: &'a CatalogCache,
        cluster: &'a dyn ClusterInfo,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.refresh(client, catalogs, cluster))
    }

    async fn refresh(&mut self, client: &Client, catalogs: &CatalogCache, cluster: &dyn ClusterInfo) -> Result<()> {
        let statistics = self.statistics.clone();
        statistics.load(client).await?;
        if self.credit <= 0.0 || statistics.state.lock().due.is_empty() {
            return self.delete_dropped_table_stats(client, catalogs).await;
        }
        let due: Vec<(TableId, AnalyzeReason)> =
            statistics.state.lock().due.iter().map(|(id, due)| (*id, *due)).collect();
        let read_id = client.oracle().read_id().await?.read_id;
        let seen: Vec<RowChangeCounts> = due.iter().map(|(id, _)| statistics.change_counts(*id)).collect();
        let unanalyzed: Vec<RowChangeCounts> = due.iter().map(|(id, _)| statistics.unanalyzed_changes(*id)).collect();
        self.runtime.sleep(SNAPSHOT_AGE).await;
        statistics.load(client).await?;
        let mut txn = client.begin_as_of(read_id).await?;
        let catalog = catalogs.catalog_for(&txn).await?;
        for (((id, due), seen), unanalyzed) in due.into_iter().zip(seen).zip(unanalyzed) {
            if catalog.table(id).is_some_and(|table| self.can_postpone_analysis(&catalog, table, unanalyzed)) {
                statistics.work.notify_one();
                continue;
            }
            // ANALYZE may have run meanwhile.
            if self.credit <= 0.0 || statistics.state.lock().due.remove(&id).is_none() {
                continue;
            }
            let Some(table) = catalog.table(id) else { continue };
            let begin = self.runtime.now();
            let analyzed = self.analyze(&mut txn, (client, cluster), &catalog, table, (due, seen)).await;
            self.credit -= self.runtime.now().saturating_duration_since(begin).as_secs_f64();
            if analyzed.as_ref().is_err_and(|error| error.is_retryable()) {
                statistics.state.lock().due.insert(id, due);
            }
            analyzed?;
            // The changes made after the state that was read may call for another analysis.
            statistics.add_committed_changes(
                id,
                RowChangeCounts { primary: statistics.change_counts(id).primary, ..RowChangeCounts::default() },
            );
        }
        txn.rollback().await;
        self.delete_dropped_table_stats(client, catalogs).await
    }

    /// Whether a table with recent statistics has gone on changing since they lacked only `unanalyzed`, so that new
    /// ones would be outdated at once. Only this node's plans know of its growth, so that is bounded.
    fn can_postpone_analysis(&self, catalog: &CatalogView, table: &Arc<Table>, unanalyzed: RowChangeCounts) -> bool {
        // The changes of a partition reach the tables above it only with its next analysis.
        let partitions = if table.partitioning.is_some() { catalog.leaves_of(table) } else { Vec::new() };
        let has_busy_partition =
            partitions.iter().any(|partition| self.statistics.unanalyzed_changes(partition.id).changed > 0);
        let now = wall_to_pg(self.runtime.wall_clock_micros());
        self.statistics.state.lock().tables.get(&table.id).is_some_and(|entry| {
            let will_do = |it: &StatisticsHeader| {
                let age = Duration::from_micros(now.abs_diff(it.automatic.1.max(it.manual.1)));
                let has_grown = entry.unanalyzed().growth as f64 >= REANALYZE_GROWTH_FACTOR * it.rows.max(1.0);
                it.primary == table.primary.id.0 && age < REANALYZE_INTERVAL && !has_grown
            };
            // The count of the unanalyzed changes falls when another node has analyzed the table.
            (entry.unanalyzed().changed != unanalyzed.changed || has_busy_partition)
                && entry.header.as_ref().is_some_and(will_do)
        })
    }

    async fn analyze(
        &self,
        txn: &mut Transaction,
        (client, cluster): (&Client, &dyn ClusterInfo),
        catalog: &CatalogView,
        table: &Arc<Table>,
        (due, seen): (AnalyzeReason, RowChangeCounts),
    ) -> Result<()> {
        let leaves = catalog.leaves_of(table);
        let is_known = self.statistics.report(table, 0).size.is_some();
        if due != AnalyzeReason::Changed && is_known {
            return Ok(());
        }
        if due == AnalyzeReason::IfLarge && !sample::has_at_least_rows(txn, &leaves, REANALYZE_MIN_CHANGED_ROWS).await?
        {
            self.statistics.state.lock().tables.entry(table.id).or_default().probed = Some(table.primary.id);
            return Ok(());
        }
        let sample = sample::sample_table(txn, cluster, table, &leaves, self.statistics.sample_bytes()).await?;
        let statistics = summary::summarize_sample(table, sample).await?;
        // ANALYZE may have read a later state meanwhile.
        let Some(covered) = self.statistics.unanalyzed_among(table.id, seen) else { return Ok(()) };
        let time = wall_to_pg(self.runtime.wall_clock_micros());
        self.statistics
            .publish(AnalyzeResult { table: table.id, statistics, seen, time, is_automatic: true }, client)
            .await?;
        // Rows are written to partitions, and their changes add up in the tables above them.
        for above in catalog.ancestors(table).filter(|_| table.partitioning.is_none()) {
            self.statistics.add_committed_changes(above.id, RowChangeCounts { primary: above.primary.id, ..covered });
        }
        Ok(())
    }

    async fn delete_dropped_table_stats(&self, client: &Client, catalogs: &CatalogCache) -> Result<()> {
        let absent = |catalog: &CatalogView, ids: &[TableId]| -> Vec<TableId> {
            ids.iter().copied().filter(|id| catalog.table(*id).is_none()).collect()
        };
        let known: Vec<TableId> = self.statistics.state.lock().tables.keys().copied().collect();
        let suspects = catalogs.latest().map(|catalog| absent(&catalog, &known)).unwrap_or_default();
        if suspects.is_empty() {
            return Ok(());
        }
        // Only tables that were committed have a header, so a newer catalog that lacks one has seen it dropped.
        let mut txn = client.begin_as_of(client.oracle().read_id().await?.read_id).await?;
        let catalog = catalogs.catalog_for(&txn).await?;
        txn.rollback().await;
        for id in absent(&catalog, &suspects) {
            let (is_private, is_stored) = match self.statistics.state.lock().tables.get(&id) {
                Some(entry) => (entry.private_to.is_some(), entry.header.is_some()),
                None => continue,
            };
            if is_stored {
                store::delete(client, id).await?;
            }
            if !is_private {
                self.statistics.state.lock().tables.remove(&id);
            }
        }
        Ok(())
    }
}
