//! Whether a scan of a table is likely to find its columns in the cache, by the changes through this node since its start.
//!
//! Rows of small commits are not cached before a flush, and new versions cut the cached rows into short runs. A second bulk
//! load may too, since the counts do not tell whether its keys overlap those of the first. A load that brought most rows of
//! the table does no such harm. That is judged when a plan asks, since a commit may precede the loading of the statistics.
//!
//! Invariant: the answer changes only the price of a plan, never its rows.

use super::RowChangeCounts;
use quorate_planner::catalog::IndexId;

/// Once this share of a table's rows has changed other than by its bulk load, scans are priced as if no columns were cached.
const MAX_CHANGED_SHARE: f64 = 0.1;
/// A load of at least this share of a table's rows counts as that of the whole table. It is well below 1, since the rows
/// of a large table are estimated.
const MIN_LOADED_SHARE: f64 = 0.75;
/// A commit by which a table grows by so many rows usually writes them as sorted blocks, which can be cached before a flush.
const MIN_BULK_LOAD_ROWS: i64 = 10_000;

/// The changes of a table since the node's start. A new primary index resets them.
#[derive(Debug, Default)]
pub(super) struct ChangesSinceStart {
    primary: IndexId,
    changed_rows: u64,
    /// The part of `changed_rows` that the largest bulk load has added.
    loaded_rows: u64,
}

impl ChangesSinceStart {
    /// Counts committed changes.
    pub(super) fn add(&mut self, commit: RowChangeCounts) {
        if self.primary != commit.primary {
            *self = ChangesSinceStart { primary: commit.primary, ..ChangesSinceStart::default() };
        }
        self.changed_rows += commit.changed;
        if commit.growth >= MIN_BULK_LOAD_ROWS {
            self.loaded_rows = self.loaded_rows.max(commit.growth.unsigned_abs());
        }
    }

    /// Whether the columns of a table of so many rows are likely to be cached in long runs.
    pub(super) fn expect_cached_columns(&self, primary: IndexId, rows: f64) -> bool {
        if self.primary != primary {
            // Nothing has changed under this index.
            return true;
        }
        let is_loaded_at_once = self.loaded_rows as f64 >= MIN_LOADED_SHARE * rows;
        let changed_rows = if is_loaded_at_once { self.changed_rows - self.loaded_rows } else { self.changed_rows };
        (changed_rows as f64) < MAX_CHANGED_SHARE * rows
    }
}
