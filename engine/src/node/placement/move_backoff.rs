//! Counts the recent moves of each range, so that the wait before the next one doubles. Clients that take turns would otherwise
//! pull a range back and forth.

use quorate_net::runtime::Instant;
use std::collections::BTreeMap;
use std::time::Duration;

/// How often a wait is doubled at most.
const MAX_BACKOFF_DOUBLINGS: u32 = 6;
/// The quiet after which earlier moves are forgiven.
const BACKOFF_RESET_TIME: Duration = Duration::from_secs(600);

/// How often each thing has moved, and when last.
#[derive(Debug)]
pub(super) struct MoveBackoff<K>(BTreeMap<K, (u32, Instant)>);

impl<K> Default for MoveBackoff<K> {
    fn default() -> MoveBackoff<K> {
        MoveBackoff(BTreeMap::new())
    }
}

impl<K: Ord> MoveBackoff<K> {
    pub(super) fn note_move(&mut self, key: K, now: Instant) {
        let made = self.0.entry(key).or_insert((0, now));
        *made = (made.0 + 1, now);
    }

    pub(super) fn expire_old_moves(&mut self, now: Instant) {
        self.0.retain(|_, (_, last)| now < *last + BACKOFF_RESET_TIME);
    }

    /// `wait`, doubled for each recent move; `None` without any.
    pub(super) fn current_backoff(&self, key: &K, wait: Duration) -> Option<Duration> {
        self.0.get(key).map(|(moves, _)| wait * (1 << MAX_BACKOFF_DOUBLINGS.min(*moves)))
    }

    /// Whether the doubled `wait` has passed since the last move.
    pub(super) fn has_elapsed(&self, key: &K, wait: Duration, now: Instant) -> bool {
        self.0.get(key).zip(self.current_backoff(key, wait)).is_none_or(|((_, last), wait)| now >= *last + wait)
    }
}
