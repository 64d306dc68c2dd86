//! The *running time* of the oracle: the time of the last stored mark, plus the monotonic time of the leader.
//!
//! It begins at the wall time of the first leader, and stands still without a leader. So it never advances faster
//! than real time, whatever the wall clocks do, and an ID that is old in running time is really that old. Only a
//! database that has never had a network adds the time for which it was closed, since brief processes must collect too.
//!
//! A [`ClockStep`] notes the offset to the wall clock, at a takeover and at a jump of [`MIN_STEP_MICROS`].
//! Less than that is drift, which the running time follows by up to a thousandth of its own pace.
//!
//! The marks of releases before `Feature::Outages` have wall times. These are running times with an offset of zero, and
//! a leader keeps to the wall clock for as long as such a release may succeed it.

use super::agreed_clock::{AgreedClock, ClockReading};
use super::time_samples::micros;
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;

/// The smallest jump of the wall clock that is recorded.
const MIN_STEP_MICROS: u64 = 5_000;
/// A new leader keeps the offset of its predecessor if its own is this close.
const MAX_INHERITED_ERROR_MICROS: u64 = 100;
/// The running time between two looks at the wall clock, while IDs are handed out.
const COMPARISON_INTERVAL_MICROS: u64 = 1_000;
/// The running time follows a drifting wall clock by one microsecond in this many.
const MICROS_PER_SLEWED_MICRO: u64 = 1_000;

/// After the running time `start`, the wall clock showed the running time plus `offset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ClockStep {
    pub start: u64,
    pub offset: i64,
    pub kind: StepKind,
}

/// The event that has changed the offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepKind {
    /// A new leader began, after an outage of unknown length and perhaps with another clock.
    Takeover,
    /// The wall clock jumped while a leader ran.
    Jump,
}

/// The times that earlier leaders have left in the log.
#[derive(Debug)]
pub(super) struct StoredTimes {
    pub steps: Vec<ClockStep>,
    /// The times of the first and the last mark.
    pub marks: Option<(u64, u64)>,
    /// The end of the burst that is still open.
    pub burst_end: Option<u64>,
}

/// The clock of one term.
#[derive(Debug)]
pub(super) struct RunningClock {
    /// An instant and its running time; `None` while the marks have wall times.
    origin: Option<(Instant, u64)>,
    /// The greatest time that was given out or stored.
    latest: u64,
    /// The running time of the last look at the wall clock.
    compared: u64,
    /// In the order of their starts, and never empty.
    steps: Vec<ClockStep>,
    /// The steps that start after this time may be missing in the log.
    stored_until: u64,
}

impl RunningClock {
    /// Continues the time of earlier leaders, with marks that have wall times. [`RunningClock::latest`] is then a time
    /// after all their IDs.
    pub fn take_over(stored: StoredTimes, wall: u64) -> RunningClock {
        let StoredTimes { mut steps, marks, burst_end } = stored;
        let oldest = marks.map_or(wall, |(oldest, _)| oldest);
        if steps.first().is_none_or(|first| marks.is_some() && oldest < first.start) {
            steps.insert(0, ClockStep { start: oldest, offset: 0, kind: StepKind::Takeover });
        }
        let last = steps[steps.len() - 1];

        // The closing of a burst comes after the other marks, whatever the clocks say.
        let earliest = marks.map_or(last.start, |(_, newest)| newest.max(last.start).saturating_add(1));
        let latest = burst_end.map_or(earliest, |end| end.min(to_running_time(wall, last.offset)).max(earliest));
        RunningClock { origin: None, latest, compared: 0, steps, stored_until: last.start }
    }

    /// Whether the marks have running times.
    pub fn is_running(&self) -> bool {
        self.origin.is_some()
    }

    pub fn latest(&self) -> u64 {
        self.latest
    }

    /// Gives the marks running times from now on. These go on from the latest time, or if `counts_downtime` is set,
    /// from as much later as the wall clock says.
    pub fn start_running(&mut self, clock: &AgreedClock, counts_downtime: bool) {
        clock.update_correction();
        let ClockReading { instant, wall, .. } = clock.read();
        let start = self.latest;
        let downtime = if counts_downtime { wall.saturating_sub(self.last_wall_time()) } else { 0 };
        self.latest = start.saturating_add(downtime.max(1));
        self.compared = self.latest;
        self.origin = Some((instant, self.latest));

        let offset = difference(wall, self.latest);
        if offset.abs_diff(self.offset()) > MAX_INHERITED_ERROR_MICROS {
            self.push_step(start, offset, StepKind::Takeover);
        }
    }

    /// The wall time at which the oracle last ran. If the clock was set back shortly before, it is the time before
    /// that, or setting the clock right again would count as downtime.
    fn last_wall_time(&self) -> u64 {
        let end = self.latest.saturating_add_signed(self.offset());
        match self.steps.as_slice() {
            [.., before, last] => end.max(last.start.saturating_add_signed(before.offset)),
            _ => end,
        }
    }

    /// The time of a mark that is made now.
    pub fn now(&mut self, clock: &AgreedClock) -> u64 {
        let Some(now) = self.running_time_at(clock.runtime().now()) else {
            let wall = clock.runtime().wall_clock_micros();
            self.latest = self.latest.max(wall);
            return wall;
        };
        if now >= self.compared.saturating_add(COMPARISON_INTERVAL_MICROS) {
            return self.compare_with_wall_clock(clock);
        }
        self.latest = self.latest.max(now);
        self.latest
    }

    /// Like [`RunningClock::now`], and the steps are up to date afterwards.
    pub fn compare_with_wall_clock(&mut self, clock: &AgreedClock) -> u64 {
        let mut reading = clock.read();
        if self.error_of(reading).unsigned_abs() >= MIN_STEP_MICROS {
            // If only this node's clock has jumped, a new correction makes up for it.
            clock.update_correction();
            reading = clock.read();
        }
        let Some(mut now) = self.running_time_at(reading.instant) else { return reading.wall };

        let error = if reading.is_exact { self.error_of(reading) } else { 0 };
        if error.unsigned_abs() < MIN_STEP_MICROS {
            let limit = (now.saturating_sub(self.compared) / MICROS_PER_SLEWED_MICRO).cast_signed();
            now = now.saturating_add_signed(error.clamp(-limit, limit));
            self.origin = Some((reading.instant, now));
        } else if !planted("clock-jump-unrecorded") {
            // The jump came after the last ID, whose closing is a microsecond later.
            let start = self.latest.saturating_add(1).min(now.saturating_sub(1));
            self.push_step(start, self.offset().saturating_add(error), StepKind::Jump);
        }
        self.compared = now;
        self.latest = self.latest.max(now);
        self.latest
    }

    fn running_time_at(&self, instant: Instant) -> Option<u64> {
        self.origin.map(|(origin, time)| time.saturating_add(micros(instant.saturating_duration_since(origin))))
    }

    /// The time by which the wall clock is ahead of the last step.
    fn error_of(&self, reading: ClockReading) -> i64 {
        let expected = self.running_time_at(reading.instant).map(|now| now.saturating_add_signed(self.offset()));
        expected.map_or(0, |expected| difference(reading.wall, expected))
    }

    fn offset(&self) -> i64 {
        self.steps.last().map_or(0, |last| last.offset)
    }

    fn push_step(&mut self, start: u64, offset: i64, kind: StepKind) {
        let earliest = self.steps.last().map_or(0, |last| last.start.saturating_add(1));
        self.steps.push(ClockStep { start: start.max(earliest), offset, kind });
    }

    pub fn steps(&self) -> &[ClockStep] {
        &self.steps
    }

    /// The steps that the log may lack. They go with every entry of marks until one is applied.
    pub fn unstored_steps(&self) -> &[ClockStep] {
        &self.steps[self.steps.partition_point(|step| step.start <= self.stored_until)..]
    }

    /// Notes that the log has the steps up to `last`.
    pub fn on_steps_stored(&mut self, last: ClockStep) {
        self.stored_until = self.stored_until.max(last.start);
    }

    /// Removes and returns the steps that no mark from `oldest` on needs.
    pub fn remove_steps_before(&mut self, oldest: u64) -> Vec<ClockStep> {
        let replaces_earlier_ones = |step: &ClockStep| step.start < oldest && step.start <= self.stored_until;
        let outdated = self.steps.partition_point(replaces_earlier_ones).saturating_sub(1);
        self.steps.drain(..outdated).collect()
    }
}

/// The running time at which a wall clock with this offset showed `wall`.
pub(super) fn to_running_time(wall: u64, offset: i64) -> u64 {
    wall.saturating_add_signed(offset.saturating_neg())
}

fn difference(time: u64, earlier: u64) -> i64 {
    time.wrapping_sub(earlier).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_net::Runtime;
    use std::time::Duration;

    const START: u64 = 1_000_000_000_000;
    const HOUR: u64 = 3_600_000_000;

    /// A leader that begins at the wall time `wall`, after the leader `before`.
    fn successor(before: Option<&RunningClock>, wall: u64, counts_downtime: bool) -> (RunningClock, AgreedClock) {
        let agreed = AgreedClock::new(Runtime::seeded(1));
        agreed.runtime().set_virtual_wall_clock(wall);
        let stored = StoredTimes {
            steps: before.map(|before| before.steps.clone()).unwrap_or_default(),
            marks: before.map(|before| (START, before.latest)),
            burst_end: None,
        };
        let mut clock = RunningClock::take_over(stored, wall);
        clock.start_running(&agreed, counts_downtime);
        (clock, agreed)
    }

    /// The running hours at the last of some starts, whose wall times are given in hours.
    fn hours_at_last_start(starts: &[i64], counts_downtime: bool) -> u64 {
        let first = successor(None, START, counts_downtime).0;
        let last = starts.iter().fold(first, |before, hours| {
            successor(Some(&before), START.saturating_add_signed(hours * HOUR.cast_signed()), counts_downtime).0
        });
        (last.latest - START) / HOUR
    }

    #[tokio::test(start_paused = true)]
    async fn downtime_counts_only_on_request_and_not_when_a_clock_is_set_right() {
        assert_eq!(hours_at_last_start(&[5, 100], false), 0);
        assert_eq!(hours_at_last_start(&[5, 100], true), 100);
        assert_eq!(hours_at_last_start(&[5, -200, 7], true), 7);
    }

    #[tokio::test(start_paused = true)]
    async fn drift_is_followed_and_a_jump_is_a_step() {
        let (mut clock, agreed) = successor(None, START, false);
        let runtime = agreed.runtime();
        for _ in 0..100 {
            runtime.sleep(Duration::from_secs(1)).await;
            runtime.set_virtual_wall_clock(runtime.wall_clock_micros() + 200);
            assert_eq!(clock.now(&agreed), runtime.wall_clock_micros());
        }
        assert_eq!(clock.unstored_steps(), []);

        let before = clock.latest;
        runtime.sleep(Duration::from_secs(1)).await;
        runtime.set_virtual_wall_clock(runtime.wall_clock_micros() + HOUR);
        assert_eq!(clock.now(&agreed), before + 1_000_000);
        let jump = ClockStep { start: before + 1, offset: HOUR.cast_signed(), kind: StepKind::Jump };
        assert_eq!(clock.unstored_steps(), [jump]);
    }
}
