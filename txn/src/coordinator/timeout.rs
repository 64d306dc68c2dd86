//! How long a coordinator waits for votes: longer for large commits, and longer after a time-out.
//!
//! On a slow machine the same commit would miss a fixed time-out at every try. So a gateway remembers a miss, and
//! commits of about that size get twice as long, until one of them gets its votes within the shortest time-out. Such a
//! *slow* attempt takes three phases, and its gateway announces that it is still running, as for a wide attempt, so
//! that the participants do not begin recovery meanwhile.

use crate::timing::{VOTE_TIMEOUT, WIDE_VOTE_TIMEOUT};
use parking_lot::Mutex;
use std::time::Duration;

/// The time-out doubles this often at most.
const MAX_TIMEOUT_DOUBLINGS: u32 = 3;
/// The number of keys that the shortest time-out covers. The time-out doubles when the number of keys does.
const KEYS_PER_BASE_TIMEOUT: usize = 4096;

/// The time-out for the votes of one attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VoteTimeout {
    keys: usize,
    doublings: u32,
    /// Whether the coordinator waits on after it, until a range that has lost its leader would have another.
    pub(super) outlasts_election: bool,
}

impl VoteTimeout {
    /// The time-out of an attempt that is not announced.
    pub(super) fn shortest(keys: usize) -> VoteTimeout {
        VoteTimeout { keys, ..VoteTimeout::default() }
    }

    /// The same time-out, followed by the wait for an election if `outlasts_election`.
    pub(crate) fn with_election(self, outlasts_election: bool) -> VoteTimeout {
        VoteTimeout { outlasts_election, ..self }
    }

    /// Whether participants would take the coordinator for dead unless the attempt is announced.
    pub fn is_extended(self) -> bool {
        self.doublings > 0
    }

    pub(super) fn timeout(self, wide: bool) -> Duration {
        (if wide { WIDE_VOTE_TIMEOUT } else { VOTE_TIMEOUT }) * (1 << self.doublings)
    }

    /// Whether a miss makes the next time-out longer.
    pub(super) fn can_grow(self) -> bool {
        self.doublings < MAX_TIMEOUT_DOUBLINGS
    }
}

/// The time-out that the gateway's last miss calls for. The mutex is held only to copy it.
#[derive(Debug, Default)]
pub(super) struct VoteTimeoutBackoff(Mutex<Option<VoteTimeout>>);

impl VoteTimeoutBackoff {
    /// The timeout for an attempt that writes so many keys.
    pub fn timeout(&self, keys: usize) -> VoteTimeout {
        let by_size = (keys / KEYS_PER_BASE_TIMEOUT).checked_ilog2().unwrap_or(0);
        let learned = self.0.lock().filter(|missed| keys >= missed.keys / 2).map_or(0, |missed| missed.doublings);
        VoteTimeout { doublings: by_size.max(learned).min(MAX_TIMEOUT_DOUBLINGS), ..VoteTimeout::shortest(keys) }
    }

    pub fn record_timeout(&self, timeout: VoteTimeout) {
        *self.0.lock() = Some(VoteTimeout { doublings: timeout.doublings + 1, ..timeout });
    }

    /// Records that an attempt got all its votes after `took`.
    pub fn record_success(&self, timeout: VoteTimeout, took: Duration) {
        if timeout.is_extended() && took < VOTE_TIMEOUT / 2 {
            self.0.lock().take_if(|missed| timeout.keys >= missed.keys / 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_miss_doubles_the_time_of_similar_commits_until_one_is_prompt() {
        let misses = VoteTimeoutBackoff::default();
        let millis = |keys| misses.timeout(keys).timeout(false).as_millis();
        assert_eq!([10, 8_000, 28_000, 1 << 30].map(millis), [1_200, 1_200, 4_800, 9_600]);
        for expected in [2_400, 4_800, 9_600, 9_600] {
            misses.record_timeout(misses.timeout(1_000));
            assert_eq!([10, 900].map(millis), [1_200, expected]);
        }
        misses.record_success(misses.timeout(10), Duration::ZERO);
        misses.record_success(misses.timeout(1_000), Duration::from_secs(2));
        assert_eq!(millis(1_000), 9_600);
        misses.record_success(misses.timeout(1_000), Duration::ZERO);
        assert_eq!(millis(1_000), 1_200);
    }
}
