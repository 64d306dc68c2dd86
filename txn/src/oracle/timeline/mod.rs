//! Translates between wall times and running times, through the steps of the wall clock.
//!
//! ```text
//!   running time   ├─── a ───┼─── b ───┼─── c ───►     a *stretch* lasts from one step to the next
//!   wall time      ├─── a ───┤   gap   ├─── b ───┤     the oracle did not run, or the clock jumped ahead
//!                                            ├─── c ───►     the clock was set back
//! ```
//! A user means a time as the oracle's clock *showed* it, or the *true* time, which `stretches.rs` works out. A time
//! that fits several moments is refused as ambiguous, unless the skew of clocks explains them. There are two
//! exceptions: the present stretch wins over all others, and a stretch whose clock counts as right wins over gaps.
//! Apart from these, the timeline promises the following, and `tests.rs` checks it on random histories:
//!
//! | a time | gives |
//! |---|---|
//! | any, if no clock was set | its moment, and in an outage the moment at which the oracle stopped |
//! | as the clock showed it, except in an outage in which it was set | its moment, or a refusal |
//! | true, if the clock was right in the first stretch and is right now | its moment, or a refusal |
//! | true, after one jump and its correction in a running oracle | its moment, unless the wrong clock showed that time |
//!
//! The third line has a limit. A clock that is set during an outage, or a new leader's clock, may be wrong by less than
//! the outages add up to. That can look exactly like outages of other lengths, so then only the shown times hold.
//!
//! An age is counted back from the present, and is never ambiguous. Gaps count towards it, except as far as the clock
//! was set back later.

mod stretches;
#[cfg(test)]
mod tests;

use super::agreed_clock::MAX_CLOCK_SKEW_MICROS;
use super::running_clock::{ClockStep, StepKind, to_running_time};
use stretches::{Stretch, stretches_of};

/// The reason why a wall time names no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum UnknownTime {
    /// The oracle does not remember so far back.
    Forgotten,
    /// The clock was set back, so that the time fits more than one moment.
    Ambiguous,
    /// The oracle's clock has not reached it.
    Future,
}

/// A running time that a wall time may mean, if it was read from a clock with this offset.
#[derive(Clone, Copy, Debug)]
struct Fit {
    time: u64,
    offset: i64,
}

/// The stretches up to the present.
#[derive(Debug)]
pub(super) struct Timeline {
    earlier: Vec<Stretch>,
    present: Stretch,
}

impl Timeline {
    /// The timeline of these steps at the running time `now`. Without steps, running times are wall times.
    pub fn new(steps: &[ClockStep], now: u64) -> Timeline {
        let mut earlier = stretches_of(steps, now);
        let whole = Stretch::new(ClockStep { start: 0, offset: 0, kind: StepKind::Takeover }, now);
        Timeline { present: earlier.pop().unwrap_or(whole), earlier }
    }

    pub fn running_now(&self) -> u64 {
        self.present.end
    }

    pub fn wall_now(&self) -> u64 {
        self.present.end.saturating_add_signed(self.present.shown_offset)
    }

    /// The running time that a wall time means. One that is ahead by less than the skew of clocks means now.
    pub fn running_time_at(&self, wall: u64) -> Result<u64, UnknownTime> {
        if wall.saturating_sub(self.wall_now()) > MAX_CLOCK_SKEW_MICROS {
            return Err(UnknownTime::Future);
        }
        if let Some(time) = self.present.moment_of(wall.min(self.wall_now()), self.present.shown_offset) {
            return Ok(time);
        }
        if self.earlier.iter().any(|stretch| stretch.may_have_true_time(wall)) {
            return Err(UnknownTime::Ambiguous);
        }

        let mut fits = Vec::new();
        for stretch in &self.earlier {
            let fit = |offset| Some(Fit { time: stretch.moment_of(wall, offset)?, offset });
            fits.extend([stretch.shown_offset, stretch.true_offset].into_iter().filter_map(fit));
        }
        if self.may_be_in_gap(wall) {
            let steps = self.earlier.iter().zip(self.stretches().skip(1));
            fits.extend(steps.flat_map(|(before, after)| fits_in_gap(before, after, wall)));
        }
        unique_moment(&fits)
    }

    /// Whether the oracle remembers a right clock before this time, and none that showed it.
    fn may_be_in_gap(&self, wall: u64) -> bool {
        let right = || self.earlier.iter().filter(|stretch| stretch.counts_as_right());
        right().any(|it| it.start <= to_running_time(wall, it.shown_offset))
            && right().all(|it| it.moment_of(wall, it.shown_offset).is_none())
    }

    /// The running time of the moment `age` ago.
    pub fn running_time_before(&self, age: u64) -> Result<u64, UnknownTime> {
        let wall = self.wall_now().saturating_sub(age);
        let mut offset = i64::MAX;
        for stretch in self.stretches().rev() {
            offset = offset.min(stretch.true_offset);
            let time = to_running_time(wall, offset);
            if time >= stretch.start {
                return Ok(time.min(stretch.end));
            }
        }
        Err(UnknownTime::Forgotten)
    }

    /// The wall time of a mark. Dates never fall, so a stretch is cut off where a later one begins.
    pub fn date_of(&self, time: u64) -> u64 {
        let stretch = self.earlier.get(self.earlier.partition_point(|it| it.end < time)).unwrap_or(&self.present);
        time.saturating_add_signed(stretch.true_offset).min(stretch.latest_date)
    }

    fn stretches(&self) -> impl DoubleEndedIterator<Item = &Stretch> {
        self.earlier.iter().chain([&self.present])
    }
}

/// The end of `before`, if `wall` may have been the shown or the true time between the two stretches.
fn fits_in_gap(before: &Stretch, after: &Stretch, wall: u64) -> impl Iterator<Item = Fit> {
    let fit = |from: i64, to: i64| {
        let is_between = before.end.saturating_add_signed(from) < wall && wall < after.start.saturating_add_signed(to);
        is_between.then_some(Fit { time: before.end, offset: from })
    };
    // A step is dated to the last known moment before it, so the clock has gone on for a little longer.
    let went_on_until = before.shown_offset.saturating_add_unsigned(MAX_CLOCK_SKEW_MICROS);
    let shown_until = match after.kind {
        StepKind::Takeover => went_on_until.max(after.shown_offset),
        StepKind::Jump => went_on_until,
    };
    [fit(before.shown_offset, shown_until), fit(before.true_offset, after.true_offset)].into_iter().flatten()
}

/// The last of the moments, if there are any and they differ only as the clocks of two nodes may.
fn unique_moment(fits: &[Fit]) -> Result<u64, UnknownTime> {
    let last = fits.iter().max_by_key(|fit| fit.time).ok_or(UnknownTime::Forgotten)?;
    let agrees = |fit: &Fit| (last.time - fit.time).max(last.offset.abs_diff(fit.offset)) <= MAX_CLOCK_SKEW_MICROS;
    if fits.iter().all(agrees) { Ok(last.time) } else { Err(UnknownTime::Ambiguous) }
}
