//! Which ID was the newest at a time in the past.
//!
//! ```text
//!   IDs handed out   ──┃┃─────┃─────────────┃──►
//!   sample             [7 ]   [19]          [42]     when it began and ended, and the largest ID handed out before
//! ```
//! Between two samples nothing was handed out, so that the newest ID is exactly that of the next one; within a sample it is a share.
//! A sample covers [`FINE`], and much more only when so many were taken that older ones had to be joined.
//!
//! The leader remembers the last minutes so; coarse samples lie in the log, for its successors and for as long as old
//! versions are kept. Only the time that a person means is translated here; whatever comes out is the ID of a state that
//! was, and no order depends on a clock.

use crate::TxnId;
use std::collections::VecDeque;
use std::time::Duration;

/// What one sample covers: less than a client needs to learn of a commit and to ask for the time.
const FINE: Duration = Duration::from_micros(100);
/// What a sample covers at least once it was joined with others.
const JOINED: Duration = Duration::from_millis(10);
/// How many are remembered in memory.
const MOST: usize = 32 << 10;
/// Between two samples in the log.
pub(super) const COARSE: Duration = Duration::from_secs(5);

/// A time in microseconds since 1970, and the largest ID handed out before.
pub(super) type Sample = (u64, TxnId);

/// IDs that were handed out one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Moment {
    /// When the first was, and the largest ID before it.
    first: Sample,
    /// When the last was.
    end: u64,
}

/// What a leader remembers of its term.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Past {
    fine: VecDeque<Moment>,
    /// The last one that was (or is being) written to the log.
    written: Option<u64>,
}

impl Past {
    /// IDs are about to be handed out; `newest` is the largest so far. Whether that is to be written to the log as well.
    pub fn note(&mut self, now: u64, newest: TxnId) -> bool {
        match self.fine.back_mut() {
            // Also what comes until a clock that was set back has caught up.
            Some(last) if now < last.first.0.saturating_add(micros(FINE)) => last.end = last.end.max(now),
            _ => self.fine.push_back(Moment { first: (now, newest), end: now }),
        }
        if self.fine.len() > MOST {
            self.join();
        }
        let due = self.written.is_none_or(|last| now >= last.saturating_add(micros(COARSE)));
        if due {
            self.written = Some(now);
        }
        due
    }

    /// Makes room: joins what lies close together, and forgets the oldest quarter if that is not enough.
    fn join(&mut self) {
        let mut joined: VecDeque<Moment> = VecDeque::with_capacity(self.fine.len());
        for moment in &self.fine {
            match joined.back_mut() {
                Some(last) if moment.end < last.first.0.saturating_add(micros(JOINED)) => last.end = moment.end,
                _ => joined.push_back(*moment),
            }
        }
        if joined.len() > MOST / 4 * 3 {
            joined.drain(..MOST / 4);
        }
        self.fine = joined;
    }

    /// The newest ID at `time`, as far as this term knows; else the oldest sample of the term.
    pub fn at(&self, time: u64, newest: TxnId) -> Result<TxnId, Option<Sample>> {
        let after = self.fine.partition_point(|moment| moment.first.0 <= time);
        let Some(before) = after.checked_sub(1) else { return Err(self.fine.front().map(|moment| moment.first)) };
        let next = self.fine.get(after).map_or(newest, |moment| moment.first.1);
        let Moment { first, end } = self.fine[before];
        Ok(between(first, next, time, Duration::from_micros(end - first.0)))
    }
}

/// The newest ID at `time`, which lies after the sample `before`; the next sample has `next`.
pub(super) fn between(before: Sample, next: TxnId, time: u64, spacing: Duration) -> TxnId {
    let (passed, spacing) = (time.saturating_sub(before.0), micros(spacing));
    if passed >= spacing {
        return next;
    }
    let share = u128::from(next.0.saturating_sub(before.1.0)) * u128::from(passed) / u128::from(spacing.max(1));
    TxnId(before.1.0 + u64::try_from(share).unwrap_or(0))
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_the_newest_id_before_it() {
        let mut past = Past::default();
        assert!(past.note(1_000_000, TxnId(7)), "the first is written");
        assert!(!past.note(1_000_080, TxnId(9)), "too soon for a sample");
        assert!(!past.note(1_002_000, TxnId(17)));
        assert!(past.note(6_000_000, TxnId(30)));
        let at = |time| past.at(time, TxnId(50));
        assert_eq!(at(999_999), Err(Some((1_000_000, TxnId(7)))));
        assert_eq!(at(1_000_040), Ok(TxnId(12)), "half of the time, half of the IDs");
        assert_eq!(at(1_000_080), Ok(TxnId(17)));
        assert_eq!(at(1_001_999), Ok(TxnId(17)), "nothing happened in between");
        assert_eq!(at(1_002_000), Ok(TxnId(30)), "what was handed out at that time counts");
        assert_eq!(at(7_000_000), Ok(TxnId(50)));
    }

    #[test]
    fn a_busy_past_is_remembered_roughly_and_a_quiet_one_exactly() {
        let mut past = Past::default();
        past.note(1_000, TxnId(1));
        past.note(5_000_000, TxnId(2));
        for n in 0..2 * MOST as u64 {
            past.note(10_000_000 + n * 100, TxnId(3 + n));
        }
        assert!(past.fine.len() <= MOST);
        assert_eq!(past.at(4_999_999, TxnId(9)), Ok(TxnId(2)));
        let middle = past.at(10_000_000 + MOST as u64 * 50, TxnId(9)).unwrap().0;
        assert!(middle.abs_diff(3 + MOST as u64 / 2) <= 100, "{middle}");
        for n in 0..4 * MOST as u64 {
            past.note(100_000_000 + n * 20_000, TxnId(1_000_000 + n));
        }
        assert!(past.fine.len() <= MOST, "the oldest are forgotten");
    }
}
