//! Translates between wall times and running times, through the steps of the wall clock.
//!
//! ```text
//!   running time   ├─── a ───┼─── b ───┼─── c ───►     a *stretch* lasts from one step to the next
//!   wall time      ├─── a ───┤   gap   ├─── b ───┤     the oracle did not run, or the clock jumped ahead
//!                                            ├─── c ───►     the clock was set back
//! ```
//! | a wall time that | means |
//! |---|---|
//! | the present stretch has | that moment of the present stretch |
//! | one earlier stretch has | that moment of that stretch |
//! | several earlier stretches have | the latest of those moments if they lie within the skew, and else nothing |
//! | no stretch has | the moment of the gap; several gaps count like several stretches |
//!
//! An *excursion* is a run of stretches after which the clock has returned to its former offset. The clock was
//! evidently wrong meanwhile. So such a stretch has its true times as well as those that the clock showed, and its
//! commits get the true ones. If the clock goes back and forth, it may have been right in the excursion after all. The gaps
//! that it has shown there then make their times ambiguous.
//!
//! An age is counted back from the present, and is never ambiguous. Gaps count towards it, except as far as the clock
//! was set back later.

use super::agreed_clock::MAX_CLOCK_SKEW_MICROS;
use super::running_clock::{ClockStep, to_running_time};

/// The number of steps that are searched for the beginning of an excursion.
const MAX_EXCURSION_STEPS: usize = 64;

/// The reason why a wall time names no state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum UnknownTime {
    /// The oracle does not remember so far back.
    Forgotten,
    /// The clock was set back, and has shown the time more than once.
    Ambiguous,
    /// The oracle's clock has not reached it.
    Future,
}

#[derive(Clone, Copy, Debug)]
struct Stretch {
    start: u64,
    end: u64,
    /// The offset of the wall clock.
    shown_offset: i64,
    /// Like `shown_offset`, but within an excursion the offset around it.
    true_offset: i64,
    /// The earliest true wall time of any later stretch.
    latest_date: u64,
}

impl Stretch {
    fn is_in_excursion(&self) -> bool {
        self.shown_offset != self.true_offset
    }

    /// Whether the clock had this offset, within the skew.
    fn shows_offset(&self, offset: i64) -> bool {
        self.shown_offset.abs_diff(offset) <= MAX_CLOCK_SKEW_MICROS
    }

    /// The running time at which a clock with this offset showed `wall`, if that is within the stretch.
    fn claim(&self, wall: u64, offset: i64) -> Option<u64> {
        Some(to_running_time(wall, offset)).filter(|time| (self.start..=self.end).contains(time))
    }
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
        let ends = steps.iter().skip(1).map(|next| next.start).chain([now]);
        let stretch = |ClockStep { start, offset }, end| Stretch {
            start,
            end,
            shown_offset: offset,
            true_offset: offset,
            latest_date: u64::MAX,
        };
        let mut all: Vec<Stretch> = steps.iter().zip(ends).map(|(step, end)| stretch(*step, end)).collect();
        correct_excursions(&mut all);

        let mut latest_date = u64::MAX;
        for stretch in all.iter_mut().rev() {
            stretch.latest_date = latest_date;
            latest_date = latest_date.min(stretch.start.saturating_add_signed(stretch.true_offset));
        }
        let present = all.pop().unwrap_or(stretch(ClockStep { start: 0, offset: 0 }, now));
        Timeline { earlier: all, present }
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
        if let Some(time) = self.present.claim(wall.min(self.wall_now()), self.present.shown_offset) {
            return Ok(time);
        }

        let claims = |stretch: &Stretch| [stretch.shown_offset, stretch.true_offset].map(|it| stretch.claim(wall, it));
        let mut moments = Vec::from_iter(self.earlier.iter().flat_map(claims).flatten());
        if moments.is_empty() {
            moments.extend(self.stretches_before_gap(wall, |it| it.true_offset).map(|before| before.end));
        }
        if !moments.is_empty() {
            let shown_gaps = self.stretches_before_gap(wall, |it| it.shown_offset);
            moments.extend(shown_gaps.filter(|before| self.may_have_been_right(before)).map(|before| before.end));
        }
        unique_moment(&moments)
    }

    /// Whether a stretch of an excursion has the offset of an earlier one that counts as right.
    fn may_have_been_right(&self, stretch: &Stretch) -> bool {
        let mut before = self.earlier.iter().take_while(|it| it.start < stretch.start);
        stretch.is_in_excursion() && before.any(|it| !it.is_in_excursion() && it.shows_offset(stretch.shown_offset))
    }

    /// The stretches that are followed by a gap with this wall time, if the clock has had these offsets.
    fn stretches_before_gap(&self, wall: u64, offset: fn(&Stretch) -> i64) -> impl Iterator<Item = &Stretch> {
        let later = self.earlier.iter().chain([&self.present]).skip(1);
        self.earlier.iter().zip(later).filter_map(move |(before, after)| {
            let has_time = before.end.saturating_add_signed(offset(before)) < wall
                && wall < after.start.saturating_add_signed(offset(after));
            has_time.then_some(before)
        })
    }

    /// The running time of the moment `age` ago.
    pub fn running_time_before(&self, age: u64) -> Result<u64, UnknownTime> {
        let wall = self.wall_now().saturating_sub(age);
        let mut offset = i64::MAX;
        for stretch in self.earlier.iter().chain([&self.present]).rev() {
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
}

/// The last of some running times, if there are any and all lie within the skew of clocks.
fn unique_moment(times: &[u64]) -> Result<u64, UnknownTime> {
    let (first, last) = times.iter().min().zip(times.iter().max()).ok_or(UnknownTime::Forgotten)?;
    if last - first <= MAX_CLOCK_SKEW_MICROS { Ok(*last) } else { Err(UnknownTime::Ambiguous) }
}

fn correct_excursions(stretches: &mut [Stretch]) {
    let mut after = stretches.len().saturating_sub(1);
    while after > 0 {
        let offset = stretches[after].shown_offset;
        let agrees = |at: &usize| stretches[*at].shows_offset(offset);
        let before = (0..after).rev().take(MAX_EXCURSION_STEPS).find(agrees).unwrap_or(after - 1);
        // Of two offsets, the greater dates no commit too early.
        let true_offset = offset.max(stretches[before].shown_offset);
        stretches[before + 1..after].iter_mut().for_each(|stretch| stretch.true_offset = true_offset);
        after = before;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    /// A timeline that counts in seconds.
    struct Seconds(Timeline);

    impl Seconds {
        fn new(steps: &[(u64, i64)], now: u64) -> Seconds {
            let step = |(start, offset): &(u64, i64)| ClockStep { start: start * SECOND, offset: offset * 1_000_000 };
            Seconds(Timeline::new(&steps.iter().map(step).collect::<Vec<_>>(), now * SECOND))
        }

        fn at(&self, wall: u64) -> Result<u64, UnknownTime> {
            self.0.running_time_at(wall * SECOND).map(|time| time / SECOND)
        }

        fn ago(&self, age: u64) -> Result<u64, UnknownTime> {
            self.0.running_time_before(age * SECOND).map(|time| time / SECOND)
        }

        fn date(&self, time: u64) -> u64 {
            self.0.date_of(time * SECOND) / SECOND
        }
    }

    #[test]
    fn a_gap_has_the_state_at_which_the_oracle_stopped() {
        let line = Seconds::new(&[(1000, 0), (1100, 500)], 1200);
        assert_eq!([1050, 1300, 1650, 1704].map(|wall| line.at(wall)), [1050, 1100, 1150, 1200].map(Ok));
        assert_eq!([999, 1706].map(|wall| line.at(wall)), [UnknownTime::Forgotten, UnknownTime::Future].map(Err));
        assert_eq!([50, 300, 650].map(|age| line.ago(age)), [1150, 1100, 1050].map(Ok));
        assert_eq!(line.ago(701), Err(UnknownTime::Forgotten));
        assert_eq!([1100, 1101].map(|time| line.date(time)), [1100, 1601]);
    }

    #[test]
    fn a_clock_that_was_set_back_shows_times_twice() {
        let line = Seconds::new(&[(1000, 0), (1100, -60)], 1130);
        assert_eq!([1030, 1050].map(|wall| line.at(wall)), [1030, 1110].map(Ok), "the present wins");
        assert_eq!(line.ago(50), Ok(1080));
        assert_eq!([1030, 1090, 1110].map(|time| line.date(time)), [1030, 1040, 1050]);

        let line = Seconds::new(&[(1000, 0), (1100, -60), (1130, 900), (1200, 898), (1300, 2000)], 1400);
        assert_eq!(line.at(1050), Err(UnknownTime::Ambiguous));
        assert_eq!(line.at(1080), Ok(1080));
        assert_eq!(line.at(2099), Ok(1201), "two clocks within the skew");
    }

    #[test]
    fn the_true_times_of_an_excursion_are_known_afterwards() {
        for wrong in [1800, -900] {
            let line = Seconds::new(&[(1000, 0), (1100, wrong), (1160, 0)], 1200);
            for time in [1050, 1130, 1180] {
                assert_eq!((line.at(time), line.ago(1200 - time), line.date(time)), (Ok(time), Ok(time), time));
            }
        }
        let line = Seconds::new(&[(1000, 0), (1100, -900), (1160, 0)], 1200);
        assert_eq!(line.at(230), Ok(1130), "as the clock showed it");
    }

    #[test]
    fn a_clock_that_goes_back_and_forth_gives_no_time_to_an_earlier_gap() {
        // The clock is right from 1104 to 1120, with an outage of two seconds at 1112. Its last jump is dated to the last ID.
        let line = Seconds::new(&[(1000, 0), (1100, 45), (1104, 0), (1112, 2), (1120, 47)], 1130);
        assert_eq!([1111, 1115].map(|wall| line.at(wall)), [1111, 1113].map(Ok));
        assert_eq!([1113, 1123].map(|wall| line.at(wall)), [Err(UnknownTime::Ambiguous); 2]);
        assert_eq!(line.at(1102), Ok(1100));

        let line = Seconds::new(&[(1000, 0), (1100, 45), (1104, 0), (1164, 2), (1170, 47)], 1200);
        assert_eq!(line.at(1165), Err(UnknownTime::Ambiguous));
    }

    #[test]
    fn one_excursion_leaves_the_outages_around_it_alone() {
        for wrong in [1820, -880] {
            let line = Seconds::new(&[(1000, 0), (1060, 20), (1600, wrong), (1660, 20), (1680, 50)], 1700);
            assert_eq!([1070, 1710].map(|wall| line.at(wall)), [1060, 1680].map(Ok));
            assert_eq!(line.at(900), Err(UnknownTime::Forgotten));
        }
    }

    #[test]
    fn a_jump_that_was_taken_back_does_not_count_towards_an_age() {
        let line = Seconds::new(&[(1000, 0), (1100, 1800), (1110, 30)], 1200);
        assert_eq!([95, 120, 150].map(|age| line.ago(age)), [1105, 1100, 1080].map(Ok));
    }
}
