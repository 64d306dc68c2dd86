//! The store's part in keeping the disk from filling up.
//!
//! The node measures the disk, whenever the store reports that it has written some more. While the disk is short of
//! space, the store tidies up without waiting to be quiet (`apply/checkpoint.rs`).

use super::StoreHandle;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::Notify;

/// The state that a store shares with the task that measures its disk.
#[derive(Debug, Default)]
pub(super) struct SpaceSignals {
    /// Bytes that were written since `has_written` was last notified.
    unreported: AtomicU64,
    /// The bytes after which `has_written` is notified.
    step: AtomicU64,
    has_written: Notify,
    is_short: AtomicBool,
}

impl SpaceSignals {
    /// Counts bytes that go to the log, or that the applier writes without having read them there.
    pub(super) fn count_written(&self, bytes: u64) {
        if self.unreported.fetch_add(bytes, Ordering::Relaxed) + bytes >= self.step.load(Ordering::Relaxed) {
            self.unreported.store(0, Ordering::Relaxed);
            self.has_written.notify_one();
        }
    }

    pub(super) fn is_short(&self) -> bool {
        self.is_short.load(Ordering::Relaxed)
    }
}

impl StoreHandle {
    /// Resolves when the store has written about so many bytes since this last resolved. Only one task may wait.
    pub async fn wait_for_writes(&self, bytes: u64) {
        let signals = &self.views.space;
        signals.step.store(bytes, Ordering::Relaxed);
        signals.has_written.notified().await;
    }

    /// Sets whether the store should free disk space as soon as it can, even while it is busy.
    pub fn set_short_of_space(&self, is_short: bool) {
        self.views.space.is_short.store(is_short, Ordering::Relaxed);
    }
}
