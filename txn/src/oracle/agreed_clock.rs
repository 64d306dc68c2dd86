//! The wall clock on which the nodes agree: this node's own, unless the median of at least three clocks contradicts it.
//!
//! The correction changes only when it is wrong by more than the noise of a measurement, since each change is a step in
//! the oracle's log. Two clocks have no majority, so they only keep a correction that three have found.

use quorate_net::Runtime;
use quorate_net::runtime::Instant;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

/// Clocks that differ by more than this cannot both be right.
pub const MAX_CLOCK_SKEW: Duration = Duration::from_secs(5);
pub(super) const MAX_CLOCK_SKEW_MICROS: u64 = MAX_CLOCK_SKEW.as_secs() * 1_000_000;
/// The number of clocks from which the median outvotes one.
pub const MIN_CLOCKS_FOR_MEDIAN: usize = 3;
/// A correction stays while it is this close to the median.
const MAX_CORRECTION_ERROR_MICROS: u64 = 250_000;
/// A reading of both clocks that takes longer was interrupted, and would look like a jump.
const MAX_READING_DURATION: Duration = Duration::from_micros(50);
const MAX_READING_ATTEMPTS: usize = 4;

/// Gives the offsets of the live peers' wall clocks from this node's, in microseconds.
type PeerOffsetsFn = Box<dyn Fn() -> Vec<i64> + Send + Sync>;

/// This node's wall clock, corrected by those of its peers.
pub struct AgreedClock {
    runtime: Runtime,
    peer_offsets: OnceLock<PeerOffsetsFn>,
    /// The microseconds that are added to this node's wall clock.
    correction: AtomicI64,
}

/// The monotonic clock and the agreed wall clock at one instant.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClockReading {
    pub instant: Instant,
    pub wall: u64,
    /// Whether the thread ran on between the two clocks.
    pub is_exact: bool,
}

impl AgreedClock {
    pub(super) fn new(runtime: Runtime) -> AgreedClock {
        AgreedClock { runtime, peer_offsets: OnceLock::new(), correction: AtomicI64::new(0) }
    }

    /// Sets the source of the offsets of the live peers' clocks from this node's, in microseconds. Only the first call
    /// counts. The oracle asks the source while it holds its own lock.
    pub fn compare_with(&self, peer_offsets: impl Fn() -> Vec<i64> + Send + Sync + 'static) {
        self.peer_offsets.get_or_init(|| Box::new(peer_offsets));
    }

    /// Microseconds since 1970.
    pub fn now_micros(&self) -> u64 {
        self.update_correction();
        self.wall_with_last_correction()
    }

    pub(super) fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    pub(super) fn update_correction(&self) {
        let Some(peer_offsets) = self.peer_offsets.get() else { return };
        let correction = next_correction(self.correction.load(Ordering::Relaxed), &peer_offsets());
        self.correction.store(correction, Ordering::Relaxed);
    }

    /// Reads both clocks, without a look at the peers.
    pub(super) fn read(&self) -> ClockReading {
        let mut attempts = 0;
        loop {
            let instant = self.runtime.now();
            let wall = self.wall_with_last_correction();
            let is_exact = self.runtime.now().saturating_duration_since(instant) <= MAX_READING_DURATION;
            attempts += 1;
            if is_exact || attempts == MAX_READING_ATTEMPTS {
                return ClockReading { instant, wall, is_exact };
            }
        }
    }

    fn wall_with_last_correction(&self) -> u64 {
        self.runtime.wall_clock_micros().saturating_add_signed(self.correction.load(Ordering::Relaxed))
    }
}

impl std::fmt::Debug for AgreedClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AgreedClock").field("correction", &self.correction).finish_non_exhaustive()
    }
}

/// The median of this node's clock and its peers', as an offset from this node's. Of two middle clocks it is the nearer
/// one, so that half of the clocks do not outvote the other half.
pub fn median_clock_offset(peer_offsets: &[i64]) -> i64 {
    let mut offsets = [peer_offsets, &[0]].concat();
    offsets.sort_unstable();
    std::cmp::min_by_key(offsets[(offsets.len() - 1) / 2], offsets[offsets.len() / 2], |offset| offset.unsigned_abs())
}

fn next_correction(present: i64, peer_offsets: &[i64]) -> i64 {
    let target = if peer_offsets.len() + 1 >= MIN_CLOCKS_FOR_MEDIAN {
        median_clock_offset(peer_offsets)
    } else {
        let confirming = peer_offsets.iter().find(|offset| offset.abs_diff(present) <= MAX_CLOCK_SKEW_MICROS);
        if present == 0 { 0 } else { confirming.copied().unwrap_or(0) }
    };
    if present != 0 && target.abs_diff(present) <= MAX_CORRECTION_ERROR_MICROS {
        present
    } else if target.unsigned_abs() > MAX_CLOCK_SKEW_MICROS {
        target
    } else {
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000_000;

    #[test]
    fn only_a_majority_corrects_a_clock() {
        assert_eq!(next_correction(0, &[HOUR]), 0, "either of two may be wrong");
        assert_eq!(next_correction(0, &[HOUR, 7]), 0, "the peer is wrong");
        assert_eq!(next_correction(0, &[HOUR, HOUR + 7]), HOUR);
        assert_eq!(next_correction(0, &[-HOUR, -HOUR, 7]), 0, "two against two");
        assert_eq!(next_correction(0, &[4_000_000, 4_000_000]), 0, "within the skew");
    }

    #[test]
    fn a_correction_outlasts_noise_and_the_loss_of_a_peer() {
        assert_eq!(next_correction(HOUR, &[HOUR + 900, HOUR + 7_000]), HOUR);
        assert_eq!(next_correction(HOUR, &[HOUR + 900]), HOUR);
        assert_eq!(next_correction(HOUR, &[900]), 0, "the clock was set right");
        assert_eq!(next_correction(HOUR, &[]), 0);
    }
}
