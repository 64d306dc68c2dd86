//! A session's row changes, for statistics. They count when it commits, since an earlier analysis would not see them.

use super::{AnalyzeReason, RowChangeCounts, StatisticsCache, StatisticsCacheState};
use crate::change::RowChange;
use parking_lot::Mutex;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::statistics::TableStatistics;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The statistics of the node, and the changes that a session's open transaction has made to tables.
#[derive(Debug)]
pub struct SessionStatistics {
    pub node: Arc<StatisticsCache>,
    open: Mutex<UncommittedChanges>,
}

#[derive(Debug, Default)]
struct UncommittedChanges {
    written: BTreeMap<TableId, RowChangeCounts>,
    analyzed: Vec<UncommittedAnalysis>,
}

/// An analysis of a table with rows that are not committed.
#[derive(Debug)]
struct UncommittedAnalysis {
    table: TableId,
    /// The transaction's changes that the statistics include. They no longer count as written.
    included: Option<RowChangeCounts>,
}

impl SessionStatistics {
    pub fn new(node: Arc<StatisticsCache>) -> SessionStatistics {
        SessionStatistics { node, open: Mutex::default() }
    }

    pub(crate) fn record_changes(&self, table: &Table, changes: &[RowChange]) {
        let growth = |change: &RowChange| i64::from(change.after().is_some()) - i64::from(change.before().is_some());
        let mut open = self.open.lock();
        let written = open.written.entry(table.id).or_default();
        if written.primary != table.primary.id {
            *written = RowChangeCounts { primary: table.primary.id, ..RowChangeCounts::default() };
        }
        written.changed += changes.len() as u64;
        written.growth += changes.iter().map(growth).sum::<i64>();
    }

    /// Lets the node plan with statistics of rows that the transaction has not committed. Only this session is shown them.
    pub(crate) fn set_uncommitted_statistics(&self, id: TableId, statistics: TableStatistics, process_id: i32) {
        {
            let mut open = self.open.lock();
            let included = open.written.remove(&id);
            open.analyzed.push(UncommittedAnalysis { table: id, included });
        }
        let mut state = self.node.state.lock();
        let entry = state.tables.entry(id).or_default();
        entry.private_to = Some(process_id);
        entry.analyzed = entry.written;
        self.node.replace(entry, Some(statistics));
        self.node.enforce_value_limit(&mut state.tables);
    }

    /// The transaction has ended. Statistics of its own stay if it has committed, until those of the committed rows are stored.
    pub fn end_transaction(&self, committed: bool) {
        let mut open = self.open.lock();
        if open.written.is_empty() && open.analyzed.is_empty() {
            return;
        }
        let UncommittedChanges { written, analyzed } = std::mem::take(&mut *open);
        drop(open);
        if committed {
            // In the order of the changes, since a TRUNCATE between them resets the counts.
            for UncommittedAnalysis { table, included } in &analyzed {
                if let Some(changes) = included {
                    self.node.state.lock().tables.entry(*table).or_default().since_start.add(*changes);
                }
            }
            written.into_iter().for_each(|(id, written)| self.node.add_committed_changes(id, written));
        }
        for UncommittedAnalysis { table, .. } in analyzed {
            let StatisticsCacheState { tables, due, .. } = &mut *self.node.state.lock();
            let entry = tables.entry(table).or_default();
            entry.private_to = None;
            if committed {
                due.insert(table, AnalyzeReason::Changed);
                self.node.work.notify_one();
            } else {
                self.node.replace(entry, None);
            }
        }
    }
}

impl Drop for SessionStatistics {
    fn drop(&mut self) {
        self.end_transaction(false);
    }
}
