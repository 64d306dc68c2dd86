//! Tracks the open views, whose versions must be kept.

use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The last batch of each open view, ascending, with the number of views there. Locked only for a few entries' work.
#[derive(Default)]
pub(super) struct OpenViews(Mutex<Vec<(u64, usize)>>);

/// Keeps the versions as of a batch in the memtables until it is dropped.
pub(super) struct OpenView {
    pub(super) batch: u64,
    views: Arc<OpenViews>,
}

impl OpenViews {
    /// Opens a view of what is `visible` now.
    pub(super) fn open(self: &Arc<OpenViews>, visible: &AtomicU64) -> OpenView {
        let mut views = self.0.lock();
        // Read under the lock, so that the writer, which checks the list between batches, either sees the view or has
        // not moved on.
        let batch = visible.load(Ordering::Acquire);
        match views.binary_search_by_key(&batch, |(open, _)| *open) {
            Ok(at) => views[at].1 += 1,
            Err(at) => views.insert(at, (batch, 1)),
        }
        OpenView { batch, views: self.clone() }
    }

    /// Replaces the content of `list` by the batches of the open views.
    pub(super) fn list(&self, list: &mut Vec<u64>) {
        list.clear();
        list.extend(self.0.lock().iter().map(|(batch, _)| *batch));
    }
}

impl Clone for OpenView {
    fn clone(&self) -> OpenView {
        let mut views = self.views.0.lock();
        let Ok(at) = views.binary_search_by_key(&self.batch, |(open, _)| *open) else {
            unreachable!("an open view is listed")
        };
        views[at].1 += 1;
        OpenView { batch: self.batch, views: self.views.clone() }
    }
}

impl Drop for OpenView {
    fn drop(&mut self) {
        let mut views = self.views.0.lock();
        if let Ok(at) = views.binary_search_by_key(&self.batch, |(open, _)| *open) {
            views[at].1 -= 1;
            if views[at].1 == 0 {
                views.remove(at);
            }
        }
    }
}
