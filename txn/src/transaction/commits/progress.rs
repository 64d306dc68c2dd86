//! The progress of a commit: how far a large one has come, for display, and the ranges that it may wait for.

use crate::api::HeldLocks;
use crate::router::RangeFilter;
use quorate_storage::Span;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Shared between a transaction and the views that show it.
#[derive(Debug, Default)]
pub struct CommitProgress {
    done: AtomicU64,
    total: AtomicU64,
    /// The bits of a [`RangeFilter`]; 0 until the writes are grouped by range.
    ranges: AtomicU64,
    /// The named locks that the session held when it left the commit to a task.
    pub(in crate::transaction) locks_at_handover: OnceLock<Vec<(Span, HeldLocks)>>,
}

impl CommitProgress {
    /// The number of writes that the ranges have accepted, and the total; `None` before a large commit begins.
    pub fn accepted_and_total(&self) -> Option<(u64, u64)> {
        let total = self.total.load(Ordering::Relaxed);
        (total > 0).then(|| (self.done.load(Ordering::Relaxed).min(total), total))
    }

    /// The ranges that the commit may wait for, besides the cluster's own.
    pub fn ranges(&self) -> RangeFilter {
        match self.ranges.load(Ordering::Relaxed) {
            0 => RangeFilter::ALL,
            bits => RangeFilter(bits),
        }
    }

    pub(in crate::transaction) fn set_ranges(&self, ranges: RangeFilter) {
        self.ranges.store(ranges.0, Ordering::Relaxed);
    }

    pub(in crate::transaction) fn begin(&self, total: usize) {
        self.done.store(0, Ordering::Relaxed);
        self.total.store(total as u64, Ordering::Relaxed);
    }

    pub(in crate::transaction) fn advance(&self, writes: usize) {
        self.done.fetch_add(writes as u64, Ordering::Relaxed);
    }
}
