//! Finds the ID that was the newest at a time in the past.
//!
//! ```text
//!   IDs handed out   ──┃┃─────┃─────────────┃──►
//!   sample             [7 ]   [19]          [42]     when it began and ended, and the largest ID handed out before
//! ```
//! No ID was handed out between two samples, so there the newest ID is exactly that of the next sample. Within a sample
//! the answer is rounded down. A sample covers [`FINE_SAMPLE_DURATION`], and much more only when there were so many that older ones had
//! to be merged.
//!
//! The leader keeps the last minutes in memory this way. For its successors, and for as long as old versions are kept,
//! it writes marks to the log, each a time with the largest ID handed out before it:
//!
//! ```text
//!   opening   before an ID is handed out, if the last opening is [`OPENING_MARK_INTERVAL`] old
//!   closing   after the last ID of each [`closing_mark_spacing`]
//! ```
//! A time maps to the ID of the last mark before it. If that mark is [`OPENING_MARK_INTERVAL`] old, nothing was handed out up to the
//! next mark, whose ID is then exact. So a lost closing costs only seconds of precision.
//!
//! A leader that is killed leaves its last IDs without a closing. So during a *burst*, a period in which it hands out
//! IDs, the log holds a deadline by which they will be closed. Each entry of closings advances or removes that
//! deadline. A successor that finds one writes the missing closing at that time. No request waits for these entries: if
//! the oracle's log stalls and its leader then dies, the commits during the stall are dated at its beginning.
//!
//! All these times are running times (`running_clock.rs`). The result is always the ID of a state that existed, and no
//! ordering depends on a clock.

use crate::TxnId;
use std::collections::VecDeque;
use std::time::Duration;

/// The time that one sample covers: less than a client needs to learn of a commit and to ask for the time.
const FINE_SAMPLE_DURATION: Duration = Duration::from_micros(100);
/// The minimum time that a sample covers once it was merged with others.
const MIN_MERGED_SAMPLE_DURATION: Duration = Duration::from_millis(10);
/// Maximum number of samples in memory.
const MAX_SAMPLES: usize = 32 << 10;
/// The interval between two openings in the log.
const OPENING_MARK_INTERVAL: Duration = Duration::from_secs(5);
/// The minimum interval between two closings, and their maximum number per retention period.
const CLOSING_MARK_INTERVAL_AND_COUNT: (Duration, u32) = (Duration::from_millis(100), 1 << 16);

/// A running time in microseconds, and the largest ID handed out before.
pub(super) type TimeSample = (u64, TxnId);

/// A run of IDs that were handed out in quick succession.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct IdAllocationRun {
    /// The time of the first ID, and the largest ID before it.
    first: TimeSample,
    /// The time of the last ID.
    end: u64,
}

/// The samples that a leader keeps of its term.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TimeSamples {
    fine: VecDeque<IdAllocationRun>,
    /// The last opening that was (or is being) written to the log.
    written: Option<u64>,
    /// The end of the last moment that has its closing.
    closed: u64,
    /// The time at which the burst ends unless it is extended; `None` outside of a burst.
    pub burst: Option<u64>,
}

impl TimeSamples {
    /// Notes that IDs are about to be handed out; `newest` is the largest so far. Returns whether an opening is due in
    /// the log.
    pub fn record_allocation(&mut self, now: u64, newest: TxnId) -> bool {
        match self.fine.back_mut() {
            // While marks have wall times, this also absorbs all IDs after the clock was set back.
            Some(last) if now < last.first.0.saturating_add(micros(FINE_SAMPLE_DURATION)) => {
                last.end = last.end.max(now)
            }
            _ => self.fine.push_back(IdAllocationRun { first: (now, newest), end: now }),
        }
        if self.fine.len() > MAX_SAMPLES {
            self.compact_samples();
        }
        let due = self.written.is_none_or(|last| now >= last.saturating_add(micros(OPENING_MARK_INTERVAL)));
        if due {
            self.written = Some(now);
        }
        due
    }

    /// Notes that IDs are handed out at `now`. Begins a burst and returns its end, unless one already covers that time.
    pub fn begin_burst(&mut self, now: u64, retention: Duration) -> Option<u64> {
        self.burst.is_none_or(|end| end < now).then(|| *self.burst.insert(burst_end(now, retention)))
    }

    /// Ends the burst that was to end at `end`, or prolongs it and returns its new end. `closed_at` is the time now if there were
    /// new closings. Only a recent ID prolongs it, so that a lone commit costs two entries.
    pub fn prolong_burst(&mut self, end: u64, closed_at: Option<u64>, retention: Duration) -> Option<u64> {
        self.burst.take_if(|own| *own == end)?;
        let is_busy = |now: &u64| now.saturating_sub(self.closed) < micros(closing_mark_spacing(retention) / 2);
        self.burst = closed_at.filter(is_busy).map(|now| burst_end(now, retention));
        self.burst
    }

    /// Frees memory: merges samples that are close together, and drops the oldest quarter if that is not enough.
    fn compact_samples(&mut self) {
        let mut joined: VecDeque<IdAllocationRun> = VecDeque::with_capacity(self.fine.len());
        for moment in &self.fine {
            match joined.back_mut() {
                Some(last) if moment.end < last.first.0.saturating_add(micros(MIN_MERGED_SAMPLE_DURATION)) => {
                    last.end = moment.end
                }
                _ => joined.push_back(*moment),
            }
        }
        if joined.len() > MAX_SAMPLES / 4 * 3 {
            joined.drain(..MAX_SAMPLES / 4);
        }
        self.fine = joined;
    }

    /// The closings that are not written yet; `newest` is the largest ID so far.
    pub fn unwritten_closing_marks(&mut self, newest: TxnId, spacing: Duration) -> Vec<TimeSample> {
        let open = self.fine.partition_point(|moment| moment.end <= self.closed);
        let period = |time: u64| time / micros(spacing).max(1);
        let closing = |at: usize| match (self.fine[at].end, self.fine.get(at + 1)) {
            (end, Some(next)) => (period(next.end) != period(end)).then_some((end + 1, next.first.1)),
            (end, None) => Some((end + 1, newest)),
        };
        let closings = (open..self.fine.len()).filter_map(closing).collect();
        self.closed = self.fine.back().map_or(self.closed, |last| last.end);
        closings
    }

    /// The marks of this term, from the last one at or below `after`; `newest` is the largest ID so far.
    pub fn marks(&self, after: TxnId, newest: TxnId) -> Vec<TimeSample> {
        let from = self.fine.partition_point(|moment| moment.first.1 <= after).saturating_sub(1);
        let both_ends = |at: usize| {
            let next = self.fine.get(at + 1).map_or(newest, |next| next.first.1);
            [self.fine[at].first, (self.fine[at].end, next)]
        };
        (from..self.fine.len()).flat_map(both_ends).collect()
    }

    /// The newest ID at `time`, as far as this term knows; else the oldest sample of the term.
    pub fn newest_id_at(&self, time: u64, newest: TxnId) -> Result<TxnId, Option<TimeSample>> {
        let after = self.fine.partition_point(|moment| moment.first.0 <= time);
        let Some(before) = after.checked_sub(1) else { return Err(self.fine.front().map(|moment| moment.first)) };
        let next = self.fine.get(after).map_or(newest, |moment| moment.first.1);
        let IdAllocationRun { first, end } = self.fine[before];
        Ok(if time >= end { next } else { first.1 })
    }
}

/// The newest ID at `time`, or an older one: `before` is the last mark of the log before it, and the next mark has `next`.
pub(super) fn id_between_marks(before: TimeSample, next: TxnId, time: u64) -> TxnId {
    if time.saturating_sub(before.0) >= micros(OPENING_MARK_INTERVAL) { next } else { before.1 }
}

/// The latest time at which the IDs between the mark `before` and the next one, at `time`, were handed out.
pub(super) fn latest_allocation_time(before: TimeSample, time: u64) -> u64 {
    time.min(before.0.saturating_add(micros(OPENING_MARK_INTERVAL)))
}

/// The time between two closings in the log, if they are kept for `retention`.
pub(super) fn closing_mark_spacing(retention: Duration) -> Duration {
    (retention / CLOSING_MARK_INTERVAL_AND_COUNT.1).clamp(CLOSING_MARK_INTERVAL_AND_COUNT.0, OPENING_MARK_INTERVAL)
}

/// The next closings are due after one spacing, and their timer may be a little late.
fn burst_end(now: u64, retention: Duration) -> u64 {
    now.saturating_add(micros(closing_mark_spacing(retention) * 5 / 4))
}

pub(super) fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_the_newest_id_before_it() {
        let mut past = TimeSamples::default();
        assert!(past.record_allocation(1_000_000, TxnId(7)), "the first is written");
        assert!(!past.record_allocation(1_000_080, TxnId(9)), "too soon for a sample");
        assert!(!past.record_allocation(1_002_000, TxnId(17)));
        assert!(past.record_allocation(6_000_000, TxnId(30)));
        let at = |time| past.newest_id_at(time, TxnId(50));
        assert_eq!(at(999_999), Err(Some((1_000_000, TxnId(7)))));
        assert_eq!(at(1_000_040), Ok(TxnId(7)), "rounded down");
        assert_eq!(at(1_000_080), Ok(TxnId(17)));
        assert_eq!(at(1_001_999), Ok(TxnId(17)), "nothing happened in between");
        assert_eq!(at(1_002_000), Ok(TxnId(30)), "what was handed out at that time counts");
        assert_eq!(at(7_000_000), Ok(TxnId(50)));
    }

    #[test]
    fn a_busy_past_is_remembered_roughly_and_a_quiet_one_exactly() {
        let mut past = TimeSamples::default();
        past.record_allocation(1_000, TxnId(1));
        past.record_allocation(5_000_000, TxnId(2));
        for n in 0..2 * MAX_SAMPLES as u64 {
            past.record_allocation(10_000_000 + n * 100, TxnId(3 + n));
        }
        assert!(past.fine.len() <= MAX_SAMPLES);
        assert_eq!(past.newest_id_at(4_999_999, TxnId(9)), Ok(TxnId(2)));
        let middle = past.newest_id_at(10_000_000 + MAX_SAMPLES as u64 * 50, TxnId(9)).unwrap().0;
        assert!(middle.abs_diff(3 + MAX_SAMPLES as u64 / 2) <= 100, "{middle}");
        for n in 0..4 * MAX_SAMPLES as u64 {
            past.record_allocation(100_000_000 + n * 20_000, TxnId(1_000_000 + n));
        }
        assert!(past.fine.len() <= MAX_SAMPLES, "the oldest are forgotten");
    }

    #[test]
    fn a_burst_lasts_while_ids_are_handed_out() {
        let (mut past, hour) = (TimeSamples::default(), Duration::from_hours(1));
        assert_eq!(past.begin_burst(1_000_000, hour), Some(1_125_000));
        assert_eq!(past.begin_burst(1_090_000, hour), None);
        past.record_allocation(1_090_000, TxnId(1));
        past.unwritten_closing_marks(TxnId(2), closing_mark_spacing(hour));
        assert_eq!(past.prolong_burst(1_125_000, Some(1_100_000), hour), Some(1_225_000));
        assert_eq!(past.begin_burst(1_300_000, hour), Some(1_425_000), "the timer is late");
        assert_eq!((past.prolong_burst(1_225_000, None, hour), past.burst), (None, Some(1_425_000)));
        assert_eq!((past.prolong_burst(1_425_000, Some(1_400_000), hour), past.burst), (None, None));
    }

    #[test]
    fn each_period_is_closed_once_after_its_last_id() {
        let (mut past, spacing) = (TimeSamples::default(), closing_mark_spacing(Duration::from_hours(1)));
        for (now, newest) in [(1_000_000, 1), (1_020_000, 2), (1_500_000, 3)] {
            past.record_allocation(now, TxnId(newest));
        }
        assert_eq!(past.unwritten_closing_marks(TxnId(4), spacing), [(1_020_001, TxnId(3)), (1_500_001, TxnId(4))]);
        assert_eq!(past.unwritten_closing_marks(TxnId(4), spacing), []);
        past.record_allocation(3_000_000, TxnId(4));
        assert_eq!(past.unwritten_closing_marks(TxnId(9), spacing), [(3_000_001, TxnId(9))]);
    }
}
