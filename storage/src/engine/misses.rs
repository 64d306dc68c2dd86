//! The blocks, segments or keys that reads have recently missed in a cache.
//!
//! The row cache takes one of many scattered keys only if it is missed twice. A full block cache keeps a new block only if it is used again while
//! it is in the newest fifth of the cache, or within 5,000 evictions after that. A longer scan would never be kept, even if the other blocks
//! belong to tables that are gone. So a block that a scan misses twice counts as used again.
//!
//! There is about one slot for each block that the cache can hold. A scan of ten times as many overwrites its own slots, and displaces
//! next to nothing. A repeated scan of up to four times as many displaces blocks that are read less often than its own.

use std::sync::atomic::{AtomicU32, Ordering};

/// A fingerprint of the last miss, for each slot.
pub(super) struct RecentMisses(Box<[AtomicU32]>);

impl RecentMisses {
    pub(super) fn new(slots: usize) -> RecentMisses {
        RecentMisses((0..slots.max(1)).map(|_| AtomicU32::new(0)).collect())
    }

    /// Records the miss of the entry with this hash, and returns whether it was missed recently.
    pub(super) fn record_and_check_repeat(&self, hash: u64) -> bool {
        let fingerprint = (hash >> 32) as u32;
        self.0[hash as u32 as usize % self.0.len()].swap(fingerprint, Ordering::Relaxed) == fingerprint
    }
}
