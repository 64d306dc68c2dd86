//! Durations counted in buckets of growing width, for metrics.

use bincode::{Decode, Encode};
use std::time::Duration;

/// Two buckets for each doubling, from a microsecond to more than half an hour.
const BUCKETS: usize = 64;

/// Counts of durations. Quantiles are accurate to within a third of their value.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Histogram {
    counts: [u64; BUCKETS],
    sum: Duration,
}

impl Default for Histogram {
    fn default() -> Histogram {
        Histogram { counts: [0; BUCKETS], sum: Duration::ZERO }
    }
}

impl Histogram {
    /// Counts one duration.
    pub fn add(&mut self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX).max(2);
        let octave = micros.ilog2() as usize;
        let upper_half = (micros >> (octave - 1)) as usize & 1;
        self.counts[(2 * octave + upper_half - 1).min(BUCKETS - 1)] += 1;
        self.sum = self.sum.saturating_add(duration);
    }

    /// Adds the counts of `other`.
    pub fn merge(&mut self, other: &Histogram) {
        self.counts.iter_mut().zip(other.counts).for_each(|(own, other)| *own = own.saturating_add(other));
        self.sum = self.sum.saturating_add(other.sum);
    }

    /// The durations that were counted after `earlier`, a copy of this histogram.
    #[must_use]
    pub fn since(&self, earlier: &Histogram) -> Histogram {
        let counts = std::array::from_fn(|at| self.counts[at].saturating_sub(earlier.counts[at]));
        Histogram { counts, sum: self.sum.saturating_sub(earlier.sum) }
    }

    /// The number of durations.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts.iter().fold(0, |sum, count| sum.saturating_add(*count))
    }

    /// The sum of all durations.
    #[must_use]
    pub fn sum(&self) -> Duration {
        self.sum
    }

    /// The duration below which the fraction `share` of all durations lies; `None` if there are none.
    #[must_use]
    pub fn quantile(&self, share: f64) -> Option<Duration> {
        let mut rest = self.count() as f64 * share;
        for (at, count) in self.counts.iter().enumerate().filter(|(_, count)| **count > 0) {
            let count = *count as f64;
            if rest <= count {
                let (low, high) = (bucket_upper_bound(at.saturating_sub(1)), bucket_upper_bound(at));
                return Some(low + (high - low).mul_f64(rest / count));
            }
            rest -= count;
        }
        None
    }

    /// Coarser buckets, each twice as wide as the one before: the upper bound, and the count since the bound before. The last
    /// has no bound.
    pub fn power_of_two_buckets(&self) -> impl Iterator<Item = (Option<Duration>, u64)> {
        // From 32 microseconds to 67 seconds.
        let bounds = (8..=50).step_by(2).map(Some).chain([None]);
        bounds.scan(0, |from, last: Option<usize>| {
            let to = last.map_or(BUCKETS, |last| last + 1);
            Some((last.map(bucket_upper_bound), self.counts[std::mem::replace(from, to)..to].iter().sum()))
        })
    }
}

/// The duration at which a bucket ends: 2, 3, 4, 6, 8, 12, ... microseconds.
fn bucket_upper_bound(bucket: usize) -> Duration {
    Duration::from_micros((2 + bucket as u64 % 2) << (bucket / 2))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_and_octaves_follow_the_durations() {
        let mut all = Histogram::default();
        assert_eq!(all.quantile(0.5), None);
        (1..=1000).for_each(|micros| all.add(Duration::from_micros(micros)));
        let earlier = all.clone();
        assert_eq!(all.quantile(0.5).map(|median| median.as_micros()), Some(501));
        assert_eq!(all.power_of_two_buckets().next(), Some((Some(Duration::from_micros(32)), 31)));
        all.add(Duration::MAX);
        assert_eq!(all.power_of_two_buckets().last(), Some((None, 1)));
        assert_eq!(
            (all.power_of_two_buckets().map(|(_, count)| count).sum::<u64>(), all.since(&earlier).count()),
            (1001, 1)
        );
    }
}
