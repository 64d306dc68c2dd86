//! The progress of a large commit, for display while it runs.

use std::sync::atomic::{AtomicU64, Ordering};

/// Shared between a transaction and the views that show it.
#[derive(Debug, Default)]
pub struct CommitProgress {
    done: AtomicU64,
    total: AtomicU64,
}

impl CommitProgress {
    /// The number of writes that the ranges have accepted, and the total; `None` before a large commit begins.
    pub fn accepted_and_total(&self) -> Option<(u64, u64)> {
        let total = self.total.load(Ordering::Relaxed);
        (total > 0).then(|| (self.done.load(Ordering::Relaxed).min(total), total))
    }

    pub(in crate::transaction) fn begin(&self, total: usize) {
        self.done.store(0, Ordering::Relaxed);
        self.total.store(total as u64, Ordering::Relaxed);
    }

    pub(in crate::transaction) fn advance(&self, writes: usize) {
        self.done.fetch_add(writes as u64, Ordering::Relaxed);
    }
}
