//! Sizes the blocks of a large commit by how long the earlier ones took.
//!
//! Everything in flight queues on the links to the leader and from there to its followers, and other writes of the range wait
//! behind it. So a commit keeps only as many bytes in flight as are answered within [`TARGET_LATENCY`].

use std::time::Duration;

/// The size of a block where the network is no limit.
pub(super) const MAX_BLOCK_BYTES: usize = 512 << 10;
/// Above the size from which the transport sends at a low priority.
const MIN_BLOCK_BYTES: usize = 80 << 10;
/// Maximum blocks in flight: enough to keep the applier busy while an fsync of the log waits behind a flush.
const MAX_BLOCKS_IN_FLIGHT: usize = 6;
/// Minimum blocks in flight: one on its way to the leader, and one on its way from there.
const MIN_BLOCKS_IN_FLIGHT: usize = 2;
/// The time in which a block should be answered.
const TARGET_LATENCY: Duration = Duration::from_secs(1);

/// The bytes that a commit may have in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::transaction) struct CommitWindow {
    bytes: usize,
    least: usize,
}

impl CommitWindow {
    pub const MAX_WINDOW_BYTES: usize = MAX_BLOCKS_IN_FLIGHT * MAX_BLOCK_BYTES;

    /// Without a network the window is always open.
    pub fn new(is_networked: bool) -> CommitWindow {
        let least = if is_networked { MIN_BLOCKS_IN_FLIGHT * MIN_BLOCK_BYTES } else { CommitWindow::MAX_WINDOW_BYTES };
        CommitWindow { bytes: least.max(MAX_BLOCKS_IN_FLIGHT * MIN_BLOCK_BYTES), least }
    }

    /// The size at which the next block is full.
    pub fn next_block_bytes(self) -> usize {
        (self.bytes / MAX_BLOCKS_IN_FLIGHT).max(MIN_BLOCK_BYTES)
    }

    /// Whether another block may be sent beside `blocks` of them, which have `bytes` in all.
    pub fn has_capacity(self, blocks: usize, bytes: usize) -> bool {
        blocks < MIN_BLOCKS_IN_FLIGHT || (blocks < MAX_BLOCKS_IN_FLIGHT && bytes < self.bytes)
    }

    /// Notes that a block was answered after `took`, and that `in_flight` bytes were on their way when it left.
    pub fn on_block_acknowledged(&mut self, in_flight: usize, took: Duration) {
        let fitting = in_flight as u128 * TARGET_LATENCY.as_micros() / took.as_micros().max(1);
        // A block that had the links to itself says little about how much more they would carry.
        let least = if took < TARGET_LATENCY { self.bytes } else { self.least };
        self.bytes = usize::try_from(fitting).unwrap_or(usize::MAX).clamp(least, CommitWindow::MAX_WINDOW_BYTES);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_window_follows_the_rate_within_its_limits() {
        let mut window = CommitWindow::new(true);
        window.on_block_acknowledged(MIN_BLOCK_BYTES, Duration::from_millis(2));
        assert_eq!(window.next_block_bytes(), MAX_BLOCK_BYTES);
        window.on_block_acknowledged(MIN_BLOCK_BYTES, Duration::from_millis(500));
        assert_eq!(window.next_block_bytes(), MAX_BLOCK_BYTES, "an answer in time never narrows it");
        window.on_block_acknowledged(3 << 20, Duration::from_secs(10));
        assert_eq!((window.next_block_bytes(), window.has_capacity(3, 240 << 10)), (MIN_BLOCK_BYTES, true));
        assert!(!window.has_capacity(4, 320 << 10));
        window.on_block_acknowledged(1, Duration::from_secs(10));
        assert!(window.has_capacity(1, 8 << 20) && !window.has_capacity(2, 2 * MIN_BLOCK_BYTES));
    }

    #[test]
    fn a_slow_disk_does_not_narrow_the_window_of_a_single_node() {
        let mut window = CommitWindow::new(false);
        window.on_block_acknowledged(3 << 20, Duration::from_secs(10));
        assert_eq!(window, CommitWindow::new(false));
    }
}
