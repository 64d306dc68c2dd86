//! Works out the true offsets of the stretches between the steps of the wall clock, from two facts.
//!
//! 1. Jumps that add up to nothing are an *excursion*: the clock was wrong meanwhile, by the jumps so far. Outages in
//!    between do not disturb the sum, since they are steps of another kind.
//! 2. A true offset never falls, since the running time never outruns real time. If offsets still fall, a clock was
//!    set unseen, during a takeover. The stretches that contradict each other then have a true offset somewhere between
//!    those of their neighbours.
//!
//! A jump that nothing takes back is believed on both sides. A suspended machine makes such a jump.

use crate::oracle::agreed_clock::MAX_CLOCK_SKEW_MICROS;
use crate::oracle::running_clock::{ClockStep, StepKind, to_running_time};

/// The number of jumps that are searched for the beginning of an excursion.
const MAX_EXCURSION_JUMPS: usize = 64;
const SKEW: i64 = MAX_CLOCK_SKEW_MICROS.cast_signed();

/// The running times from one step to the next.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stretch {
    pub start: u64,
    pub end: u64,
    /// The kind of the step at its start.
    pub kind: StepKind,
    /// The offset of the wall clock.
    pub shown_offset: i64,
    /// The offset of a right clock, as far as that is known.
    pub true_offset: i64,
    /// The least and the greatest offset of a right clock, if the steps do not decide between them.
    undecided: Option<(i64, i64)>,
    /// The earliest true wall time of any later stretch.
    pub latest_date: u64,
}

impl Stretch {
    pub fn new(ClockStep { start, offset, kind }: ClockStep, end: u64) -> Stretch {
        Stretch { start, end, kind, shown_offset: offset, true_offset: offset, undecided: None, latest_date: u64::MAX }
    }

    pub fn counts_as_right(&self) -> bool {
        self.undecided.is_none() && self.shown_offset.abs_diff(self.true_offset) <= MAX_CLOCK_SKEW_MICROS
    }

    /// The running time at which a clock with this offset showed `wall`, if that is within the stretch.
    pub fn moment_of(&self, wall: u64, offset: i64) -> Option<u64> {
        Some(to_running_time(wall, offset)).filter(|time| (self.start..=self.end).contains(time))
    }

    /// Whether its true times are undecided, and `wall` may be among them.
    pub fn may_have_true_time(&self, wall: u64) -> bool {
        self.undecided.is_some_and(|(least, greatest)| {
            self.start < to_running_time(wall, least) && to_running_time(wall, greatest) < self.end
        })
    }
}

/// The stretches that begin at `steps`. The last one ends at the running time `now`.
pub(super) fn stretches_of(steps: &[ClockStep], now: u64) -> Vec<Stretch> {
    let ends = steps.iter().skip(1).map(|next| next.start).chain([now]);
    let mut stretches = Vec::from_iter(steps.iter().zip(ends).map(|(step, end)| Stretch::new(*step, end)));
    correct_excursions(&mut stretches);
    bound_contradicted_offsets(&mut stretches);

    let mut latest_date = u64::MAX;
    for stretch in stretches.iter_mut().rev() {
        // A clock within the skew counts as right. With a separate true offset, each shown time would match twice, and
        // the later match would win.
        if stretch.counts_as_right() {
            stretch.true_offset = stretch.shown_offset;
        }
        stretch.latest_date = latest_date;
        latest_date = latest_date.min(stretch.start.saturating_add_signed(stretch.true_offset));
    }
    stretches
}

/// Applies the first fact, backwards from the present, whose clock is believed.
fn correct_excursions(stretches: &mut [Stretch]) {
    // The stretches from one jump to the next have the same sum of jumps.
    let sums = sums_of_steps(stretches, |kind, size| if kind == StepKind::Jump { size } else { 0 });
    let mut sums = sums.into_iter();
    let mut groups: Vec<(i64, &mut [Stretch])> = Vec::new();
    for group in stretches.chunk_by_mut(|_, next| next.kind == StepKind::Takeover) {
        groups.push((sums.nth(group.len() - 1).unwrap_or(0), group));
    }

    let mut after = groups.len().saturating_sub(1);
    while after > 0 {
        let agrees = |at: &usize| groups[*at].0.abs_diff(groups[after].0) <= MAX_CLOCK_SKEW_MICROS;
        let before = (0..after).rev().take(MAX_EXCURSION_JUMPS).find(agrees).unwrap_or(after - 1);
        // Of two offsets, the greater dates no commit too early.
        let right_sum = groups[before].0.max(groups[after].0);
        for (sum, group) in &mut groups[before + 1..after] {
            let error = sum.saturating_sub(right_sum);
            group.iter_mut().for_each(|stretch| stretch.true_offset = stretch.shown_offset.saturating_sub(error));
        }
        after = before;
    }
}

/// Applies the second fact to each run of stretches between two that nothing contradicts.
fn bound_contradicted_offsets(stretches: &mut [Stretch]) {
    // Small steps back prove nothing, however many there are: they keep a fast clock right.
    let levels = sums_of_steps(stretches, |_, size| if (-SKEW..0).contains(&size) { 0 } else { size });
    for neighbours in uncontradicted_places(&levels).windows(2) {
        let [one, other] = [neighbours[0], neighbours[1]].map(|at| stretches[at].true_offset);
        for stretch in &mut stretches[neighbours[0] + 1..neighbours[1]] {
            if one.abs_diff(other) <= MAX_CLOCK_SKEW_MICROS {
                stretch.true_offset = one.max(other);
            } else {
                stretch.undecided = Some((one.min(other), one.max(other)));
            }
        }
    }
}

/// For each stretch, the sum of `count(kind, size)` over the steps of the true offset up to its start.
fn sums_of_steps(stretches: &[Stretch], count: impl Fn(StepKind, i64) -> i64) -> Vec<i64> {
    let mut offset = stretches.first().map_or(0, |first| first.true_offset);
    let mut sum = 0_i64;
    Vec::from_iter(stretches.iter().map(|stretch| {
        sum = sum.saturating_add(count(stretch.kind, stretch.true_offset.saturating_sub(offset)));
        offset = stretch.true_offset;
        sum
    }))
}

/// The places of the offsets that are in ascending order with all others, within the skew. The last offset is believed,
/// and so is the first one that does not exceed it. Offsets outside of these two are wrong, and contradict no other.
fn uncontradicted_places(offsets: &[i64]) -> Vec<usize> {
    let in_order = |earlier: usize, later: usize| offsets[earlier] <= offsets[later].saturating_add(SKEW);
    let last = offsets.len().saturating_sub(1);
    let Some(first) = (0..offsets.len()).find(|at| in_order(*at, last)) else { return Vec::new() };
    let possible = Vec::from_iter((first..=last).filter(|at| in_order(first, *at) && in_order(*at, last)));

    // Compare each with the greatest before it, and then with the least after it.
    let mut is_in_order = vec![false; offsets.len()];
    let mut greatest = first;
    let mut least = last;
    for &at in &possible {
        is_in_order[at] = in_order(greatest, at);
        greatest = std::cmp::max_by_key(greatest, at, |it| offsets[*it]);
    }
    for &at in possible.iter().rev() {
        is_in_order[at] &= in_order(at, least);
        least = std::cmp::min_by_key(least, at, |it| offsets[*it]);
    }
    possible.into_iter().filter(|at| is_in_order[*at]).collect()
}
