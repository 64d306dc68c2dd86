//! Single histories, and the promises of the timeline on random ones. All times are in seconds.

use super::UnknownTime::{Ambiguous, Forgotten, Future};
use super::*;
use StepKind::{Jump, Takeover};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

const SECOND: u64 = 1_000_000;
const SKEW: u64 = MAX_CLOCK_SKEW_MICROS / SECOND;
/// The start of the first stretch, whose offset is 0.
const START: u64 = 1000;

/// The kind, the start and the offset of a step.
type Step = (StepKind, u64, i64);

/// A timeline that counts in seconds.
struct Seconds(Timeline);

impl Seconds {
    /// The timeline with these steps after the first.
    fn new(steps: &[Step], now: u64) -> Seconds {
        let step =
            |&(kind, start, offset): &Step| ClockStep { start: start * SECOND, offset: offset * 1_000_000, kind };
        let steps = Vec::from_iter([(Takeover, START, 0)].iter().chain(steps).map(step));
        Seconds(Timeline::new(&steps, now * SECOND))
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
    for kind in [Takeover, Jump] {
        let line = Seconds::new(&[(kind, 1100, 500)], 1200);
        assert_eq!([1050, 1300, 1650, 1704].map(|wall| line.at(wall)), [1050, 1100, 1150, 1200].map(Ok));
        assert_eq!([999, 1706].map(|wall| line.at(wall)), [Forgotten, Future].map(Err));
        assert_eq!([50, 300, 650].map(|age| line.ago(age)), [1150, 1100, 1050].map(Ok));
        assert_eq!(line.ago(701), Err(Forgotten));
        assert_eq!([1100, 1101].map(|time| line.date(time)), [1100, 1601]);
    }
}

#[test]
fn a_clock_that_was_set_back_shows_times_twice() {
    let line = Seconds::new(&[(Jump, 1100, -60)], 1130);
    assert_eq!([1030, 1050].map(|wall| line.at(wall)), [1030, 1110].map(Ok), "the present wins");
    assert_eq!(line.ago(50), Ok(1080));
    assert_eq!([1030, 1090, 1110].map(|time| line.date(time)), [1030, 1040, 1050]);

    let steps = [(Jump, 1100, -60), (Takeover, 1130, 900), (Takeover, 1200, 898), (Takeover, 1300, 2000)];
    let line = Seconds::new(&steps, 1400);
    assert_eq!(line.at(1050), Err(Ambiguous));
    assert_eq!(line.at(1080), Ok(1080));
    assert_eq!(line.at(1110), Err(Ambiguous), "the clock may have been set right in the outage");
    assert_eq!(line.at(2099), Ok(1201), "two clocks within the skew");
}

#[test]
fn the_true_times_of_an_excursion_are_known_afterwards() {
    for wrong in [1800, -900] {
        let line = Seconds::new(&[(Jump, 1100, wrong), (Jump, 1160, 0)], 1200);
        for time in [1050, 1130, 1180] {
            assert_eq!((line.at(time), line.ago(1200 - time), line.date(time)), (Ok(time), Ok(time), time));
        }
    }
    let line = Seconds::new(&[(Jump, 1100, -900), (Jump, 1160, 0)], 1200);
    assert_eq!(line.at(230), Ok(1130), "as the clock showed it");
}

#[test]
fn an_outage_is_not_taken_for_a_jump_of_its_size() {
    let line = Seconds::new(&[(Jump, 1010, 45), (Takeover, 1070, 65), (Jump, 1080, 20)], 1110);
    assert_eq!(line.at(1016), Ok(1016));

    let line = Seconds::new(&[(Takeover, 1060, 45), (Jump, 1080, 0), (Takeover, 1090, 60), (Jump, 1150, 105)], 1180);
    assert_eq!(line.at(1066), Ok(1060));

    let line = Seconds::new(&[(Takeover, 1060, 45), (Jump, 1120, 0), (Jump, 1140, 45)], 1170);
    assert_eq!(line.at(1141), Ok(1096));
}

#[test]
fn a_clock_that_goes_back_and_forth_gives_no_time_to_an_earlier_gap() {
    // The clock is right from 1104 to 1120, with an outage of two seconds at 1112. Its last jump is dated to the last ID.
    let line = Seconds::new(&[(Jump, 1100, 45), (Jump, 1104, 0), (Takeover, 1112, 2), (Jump, 1120, 47)], 1130);
    assert_eq!([1111, 1113, 1123].map(|wall| line.at(wall)), [Err(Ambiguous); 3]);
    assert_eq!(line.at(1102), Ok(1100));
}

#[test]
fn near_moments_of_different_clocks_are_ambiguous() {
    let line = Seconds::new(&[(Jump, 1004, 45), (Jump, 1010, 0), (Jump, 1012, 1800)], 1020);
    assert_eq!([1054, 1056].map(|wall| line.at(wall)), [Err(Ambiguous); 2]);
}

#[test]
fn a_leader_with_a_wrong_clock_spoils_only_its_own_times() {
    for wrong in [1800, -900] {
        let line = Seconds::new(&[(Takeover, 1100, wrong), (Takeover, 1160, 2), (Takeover, 1200, 4)], 1300);
        assert_eq!([1050, 1182].map(|wall| line.at(wall)), [1050, 1180].map(Ok));
        assert_eq!([900, 1132].map(|wall| line.at(wall)), [Forgotten, Ambiguous].map(Err));
        assert_eq!((line.ago(172), line.date(1130)), (Ok(1130), 1132));
    }
}

#[test]
fn a_correction_within_the_skew_moves_no_shown_time() {
    // The clock is right from 1014 to 1030, after an outage of four seconds.
    let line = Seconds::new(&[(Takeover, 1010, 1804), (Jump, 1014, 4), (Jump, 1030, -4)], 1032);
    assert_eq!(line.at(1022), Ok(1018));
    assert_eq!(line.date(1018), 1022);
}

#[test]
fn small_steps_back_contradict_no_outage() {
    let steps_back = (1..20_u64).map(|step| (Jump, 1100 + 100 * step, 60 - 2 * step.cast_signed()));
    let line = Seconds::new(&Vec::from_iter([(Takeover, 1100, 60)].into_iter().chain(steps_back)), 4000);
    assert_eq!([1130, 1210].map(|wall| line.at(wall)), [1100, 1150].map(Ok));
}

#[test]
fn a_jump_that_was_taken_back_does_not_count_towards_an_age() {
    let line = Seconds::new(&[(Jump, 1100, 1800), (Jump, 1110, 30)], 1200);
    assert_eq!([95, 120, 150].map(|age| line.ago(age)), [1105, 1100, 1080].map(Ok));
}

/// One second of a history, as it really was.
#[derive(Clone, Copy, Debug)]
struct Moment {
    running: u64,
    true_time: u64,
    shown_time: u64,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Running,
    Outage,
    /// An outage in which the clock is set.
    UnseenSetting,
}

/// The steps that the oracle records, beside the truth.
struct History {
    rng: StdRng,
    steps: Vec<Step>,
    moments: Vec<Moment>,
    running: u64,
    true_time: u64,
    /// The time by which the clock is ahead.
    error: i64,
}

impl History {
    /// A history in which the clock gets these errors in turn, among up to `outages` outages. If `sets_unseen` is set,
    /// some of the settings fall into further outages.
    fn random(seed: u64, errors: &[i64], outages: usize, sets_unseen: bool) -> History {
        let mut rng = StdRng::seed_from_u64(seed);
        let mut events = Vec::from_iter(errors.iter().copied().map(Some));
        for _ in 0..rng.random_range(0..=outages) {
            events.insert(rng.random_range(0..=events.len()), None);
        }

        let mut history =
            History { rng, steps: Vec::new(), moments: Vec::new(), running: START, true_time: START, error: 0 };
        history.pass(&[4, 10, 60], Phase::Running);
        for error in events {
            let is_outage = error.is_none() || sets_unseen && history.rng.random();
            history.error = error.unwrap_or(history.error);
            if is_outage {
                let phase = if error.is_some() { Phase::UnseenSetting } else { Phase::Outage };
                history.pass(&[1, 2, 3, 10, 20, 45, 60], phase);
            }
            let offset = (history.true_time - history.running).cast_signed() + history.error;
            history.steps.push((if is_outage { Takeover } else { Jump }, history.running, offset));
            history.pass(&[1, 2, 4, 8, 20, 60], Phase::Running);
        }
        history
    }

    /// Lets one of these numbers of seconds pass.
    fn pass(&mut self, seconds: &[u64], phase: Phase) {
        for _ in 0..*seconds.choose(&mut self.rng).unwrap() {
            self.running += u64::from(phase == Phase::Running);
            self.true_time += 1;
            let shown_time = self.true_time.saturating_add_signed(self.error);
            self.moments.push(Moment { running: self.running, true_time: self.true_time, shown_time, phase });
        }
    }

    /// Asserts `holds` of each moment, with the answer for the time that `name` gives it.
    fn check(&self, name: fn(&Moment) -> u64, holds: impl Fn(&Moment, Result<u64, UnknownTime>) -> bool) {
        let line = Seconds::new(&self.steps, self.running);
        for moment in &self.moments {
            let answer = line.at(name(moment));
            assert!(holds(moment, answer), "{moment:?} gives {answer:?} after {:?} at {}", self.steps, self.running);
        }
    }

    /// Whether the clock of the running oracle showed `wall` at about the running time `time`.
    fn showed(&self, wall: u64, time: u64) -> bool {
        let is_near = |it: &Moment| it.running.abs_diff(time) <= SKEW && it.shown_time.abs_diff(wall) <= SKEW;
        self.moments.iter().any(|moment| moment.phase == Phase::Running && is_near(moment))
    }
}

/// Up to five multiples of `unit`, of which each differs from the one before. The last is 0 if `ends_right` is set.
fn random_errors(seed: u64, unit: i64, ends_right: bool) -> Vec<i64> {
    let mut rng = StdRng::seed_from_u64(!seed);
    let mut errors = vec![0];
    errors.extend((0..rng.random_range(1..5)).map(|_| unit * rng.random_range(-1..=2)));
    errors.extend(ends_right.then_some(0));
    errors.dedup();
    errors.split_off(1)
}

const SEEDS: u64 = 1000;

#[test]
fn outages_with_right_clocks_are_always_answered() {
    for seed in 0..SEEDS / 10 {
        History::random(seed, &[], 100, false).check(|it| it.true_time, |moment, answer| answer == Ok(moment.running));
    }
}

#[test]
fn a_shown_time_gives_its_moment_or_a_refusal() {
    for seed in 0..SEEDS {
        let errors = random_errors(seed, [8, 45, 900][seed as usize % 3], false);
        let history = History::random(seed, &errors, seed as usize % 4, !seed.is_multiple_of(4));
        let (_, present, offset) = history.steps.last().copied().unwrap_or((Takeover, START, 0));
        // Only a takeover can bring a clock that differs by less than the skew.
        let tolerance = if history.steps.iter().any(|(kind, ..)| *kind == Takeover) { SKEW } else { 0 };
        history.check(
            |it| it.shown_time,
            |moment, answer| {
                let Ok(time) = answer else { return true };
                if moment.phase == Phase::UnseenSetting {
                    return true;
                }
                let is_of_present =
                    time >= present && time.saturating_add_signed(offset).abs_diff(moment.shown_time) <= SKEW;
                let wins_over_gap = || moment.phase == Phase::Outage && history.showed(moment.shown_time, time);
                time.abs_diff(moment.running) <= tolerance || is_of_present || wins_over_gap()
            },
        );
    }
}

#[test]
fn a_true_time_gives_its_moment_or_a_refusal_once_the_clock_is_right() {
    for seed in 0..SEEDS {
        // Only the last error exceeds the sum of the outages.
        for (unit, sets_unseen) in [(8, false), (45, false), (900, true)] {
            History::random(seed, &random_errors(seed, unit, true), 3, sets_unseen).check(
                |it| it.true_time,
                |moment, answer| answer.map_or_else(|it| it == Ambiguous, |time| time.abs_diff(moment.running) <= SKEW),
            );
        }
    }
}

#[test]
fn one_excursion_hides_only_the_times_that_its_clock_showed() {
    for seed in 0..SEEDS {
        let history = History::random(seed, &[[45, -45, 900, -900][seed as usize % 4], 0], 4, false);
        let was_shown_wrongly = |wall: u64| {
            history.moments.iter().any(|it| it.shown_time != it.true_time && it.shown_time.abs_diff(wall) <= SKEW)
        };
        history.check(
            |it| it.true_time,
            |moment, answer| answer == Ok(moment.running) || was_shown_wrongly(moment.true_time),
        );
    }
}
