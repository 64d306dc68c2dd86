//! The horizon of garbage collection for this node's ranges.
//!
//! ```text
//!   samples    (time, newest ID) ── (time, newest ID) ── ... ── now
//!                    ▲ retention                ▲ a minute
//!                    history floor              attempt floor          neither above the oldest transaction known of
//! ```
//! The times come from this node's clock and are used only as ages. With a wrong clock a node collects too early or too
//! late, and the ranges refuse requests that need collected data. Nothing else depends on it.
//!
//! The samples begin with the process. Until they span the retention, the node asks the oracle, whose samples are in its log
//! ([`crate::Client::collect_by_oracle_times`]).

use crate::TxnId;
use crate::participant::state::GcFloors;
use quorate_net::runtime::Instant;
use std::collections::VecDeque;
use std::time::Duration;

/// The default of the setting `hold_limit`.
pub const DEFAULT_HOLD_AGE_LIMIT: Duration = Duration::from_hours(24);
/// How long decided records are kept, unless the retention is shorter.
const RECORD_RETENTION: Duration = Duration::from_secs(60);
/// Bounds of the pause between two samples.
const SAMPLE_INTERVAL_BOUNDS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));

/// The tasks that are due now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::participant) struct DueGcTasks {
    pub sample: bool,
    pub records: bool,
    pub history: bool,
}

/// Tracks the ages of IDs, and schedules garbage collection.
#[derive(Debug, Default)]
pub(in crate::participant) struct GcHorizon {
    retention: Option<Duration>,
    /// The age of history beyond which holds do not count, if it is not [`DEFAULT_HOLD_AGE_LIMIT`].
    pub hold_limit: Option<Duration>,
    /// Oldest first.
    samples: VecDeque<(Instant, TxnId)>,
    next_sample: Option<Instant>,
    next_records: Option<Instant>,
    next_history: Option<Instant>,
}

impl GcHorizon {
    /// Changes the retention; `None` collects nothing.
    pub fn set_retention(&mut self, retention: Option<Duration>, now: Instant) {
        self.retention = retention;
        self.next_sample = retention.map(|_| now);
        self.next_records = retention.map(|retention| now + retention.min(RECORD_RETENTION));
        self.next_history = retention.map(|retention| now + retention);
    }

    pub fn retention(&self) -> Option<Duration> {
        self.retention
    }

    /// The retention, unless the samples span it.
    pub fn retention_if_not_sampled(&self, now: Instant) -> Option<Duration> {
        let spanned = self.samples.front().map(|(at, _)| now.saturating_duration_since(*at));
        self.retention.filter(|retention| spanned.is_none_or(|spanned| spanned < *retention))
    }

    /// Returns the tasks that are due, and schedules their next turn.
    pub fn take_due_tasks(&mut self, now: Instant) -> DueGcTasks {
        let Some(retention) = self.retention else { return DueGcTasks::default() };
        let is_due = |next: &mut Option<Instant>, pause: Duration| {
            let due = next.is_some_and(|next| next <= now);
            if due {
                *next = Some(now + pause);
            }
            due
        };
        DueGcTasks {
            sample: is_due(
                &mut self.next_sample,
                (retention / 64).clamp(SAMPLE_INTERVAL_BOUNDS.0, SAMPLE_INTERVAL_BOUNDS.1),
            ),
            records: is_due(&mut self.next_records, retention.min(RECORD_RETENTION) / 2),
            history: is_due(&mut self.next_history, retention / 4),
        }
    }

    /// Records that `newest` had been handed out by `now`.
    pub fn sample(&mut self, now: Instant, newest: TxnId) {
        self.samples.push_back((now, newest));
        let kept = self.retention.unwrap_or_default();
        // One older sample stays: it is the newest that is old enough.
        while self.samples.get(1).is_some_and(|(at, _)| now.saturating_duration_since(*at) >= kept) {
            self.samples.pop_front();
        }
    }

    /// The floors that ranges may be raised to; 0 where nothing is old enough.
    pub fn floors(&self, now: Instant, oldest: Option<TxnId>) -> GcFloors {
        let retention = self.retention.unwrap_or(Duration::MAX);
        let as_of = |age: Duration| {
            let old = self.samples.iter().rev().find(|(at, _)| now.saturating_duration_since(*at) >= age);
            let id = old.map_or(TxnId(0), |(_, id)| *id);
            oldest.map_or(id, |oldest| oldest.min(id))
        };
        GcFloors { history: as_of(retention), attempts: as_of(retention.min(RECORD_RETENTION)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn floors_are_as_old_as_the_retention_and_never_above_a_transaction() {
        let start = quorate_net::Runtime::seeded(1).now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut horizon = GcHorizon::default();
        assert_eq!(horizon.take_due_tasks(at(0)), DueGcTasks::default(), "nothing is collected unless asked for");
        horizon.set_retention(Some(Duration::from_secs(100)), at(0));
        for seconds in 0..=200 {
            horizon.sample(at(seconds), TxnId(1_000 + seconds));
        }
        let floors = |oldest| horizon.floors(at(200), oldest);
        assert_eq!(floors(None), GcFloors { history: TxnId(1_100), attempts: TxnId(1_140) });
        assert_eq!(floors(Some(TxnId(1_120))), GcFloors { history: TxnId(1_100), attempts: TxnId(1_120) });
        assert_eq!(horizon.samples.len(), 101, "older ones are not needed any more");
        assert_eq!(GcHorizon::default().floors(at(0), None), GcFloors::default());
    }

    #[test]
    fn things_are_due_once_each_time() {
        let start = quorate_net::Runtime::seeded(1).now();
        let mut horizon = GcHorizon::default();
        horizon.set_retention(Some(Duration::from_secs(40)), start);
        let due = |horizon: &mut GcHorizon, seconds| horizon.take_due_tasks(start + Duration::from_secs(seconds));
        assert_eq!(due(&mut horizon, 0), DueGcTasks { sample: true, records: false, history: false });
        assert_eq!(due(&mut horizon, 0), DueGcTasks::default());
        assert_eq!(due(&mut horizon, 40), DueGcTasks { sample: true, records: true, history: true });
        assert_eq!(due(&mut horizon, 50), DueGcTasks { sample: true, records: false, history: true });
    }
}
