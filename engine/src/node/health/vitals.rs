//! The report that a node gives of itself and of its links, and the samples behind it.

use bincode::{Decode, Encode};
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// From this length on, a pause of the process or a late answer may be a symptom.
pub(super) const LONG_PAUSE_THRESHOLD: Duration = Duration::from_millis(20);
/// From this length on, an fsync may be a symptom.
pub(super) const SLOW_FSYNC_THRESHOLD: Duration = Duration::from_millis(100);

/// From this length on, two pauses are a symptom. Each takes so long that a window would never have more of them.
pub(super) const STALL_THRESHOLD: Duration = Duration::from_secs(1);

/// A window keeps this many samples.
const WINDOW_SAMPLES: usize = 8;
/// This many samples of a window must reach a value for it to count, so that a single stall is no sickness.
const MIN_CONFIRMING_SAMPLES: usize = 3;
/// A sample counts for this long. An idle disk gives no newer ones.
const SAMPLE_TTL: Duration = Duration::from_secs(15);
/// The time within which a second stop counts, and for which it then does.
const STALL_TTL: Duration = Duration::from_secs(30);

/// A node's report. It names other nodes only where something is wrong, so it stays small in a large cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct HealthReport {
    /// How late an idle thread of the process wakes. Load hardly delays such a thread, unless it exhausts a quota of CPU time.
    pub(super) pause: Duration,
    /// How long the fsyncs of the log take; `None` if there have been too few.
    pub(super) fsync: Option<Duration>,
    /// How long the store's loop has been in its present pass.
    pub(super) hang: Duration,
    /// The peers that do not answer over their direct link.
    pub(super) silent: BTreeSet<NodeId>,
    /// The peers that answer late, each with the time beyond its distance.
    pub(super) late: BTreeMap<NodeId, Duration>,
    /// The nodes that this one has found sick.
    pub(super) accused: BTreeSet<NodeId>,
}

impl HealthReport {
    /// Whether the node may be sick, if its peers are better off.
    pub(super) fn has_symptoms(&self) -> bool {
        self.pause >= LONG_PAUSE_THRESHOLD || self.fsync.unwrap_or_default().max(self.hang) >= SLOW_FSYNC_THRESHOLD
    }
}

/// The newest samples of a duration.
#[derive(Debug, Default)]
pub(super) struct SampleWindow(VecDeque<(Instant, Duration)>);

impl SampleWindow {
    pub(super) fn add(&mut self, now: Instant, sample: Duration) {
        if self.0.len() == WINDOW_SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back((now, sample));
    }

    /// The greatest value that [`MIN_CONFIRMING_SAMPLES`] samples reach, one of them in the newer half of the window.
    pub(super) fn value(&self, now: Instant) -> Option<Duration> {
        let recent = self.0.iter().rev().take_while(|(taken, _)| now < *taken + SAMPLE_TTL);
        let mut samples: Vec<Duration> = recent.map(|(_, sample)| *sample).collect();
        let lately = samples.iter().take(WINDOW_SAMPLES / 2).max().copied();
        samples.sort_unstable();
        samples.iter().rev().nth(MIN_CONFIRMING_SAMPLES - 1).copied().min(lately)
    }
}

/// The pauses of this process.
#[derive(Debug, Default)]
pub(super) struct ProcessPauses {
    window: SampleWindow,
    /// The end and the length of the last two stops, the newer one last.
    stops: [Option<(Instant, Duration)>; 2],
}

impl ProcessPauses {
    pub(super) fn add(&mut self, now: Instant, pause: Duration) {
        self.window.add(now, pause);
        if pause >= STALL_THRESHOLD {
            self.stops = [self.stops[1], Some((now, pause))];
        }
    }

    pub(super) fn value(&self, now: Instant) -> Duration {
        let repeated = match self.stops {
            [Some((first, one)), Some((second, other))] if second - other < first + STALL_TTL => {
                (now < second + STALL_TTL).then_some(one.min(other))
            }
            _ => None,
        };
        self.window.value(now).max(repeated).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The value after rounds of half a second that end so many milliseconds late.
    fn pause_after(delays: impl IntoIterator<Item = u64>) -> u128 {
        let (mut pauses, mut now) = (ProcessPauses::default(), Instant::now());
        for delay in delays.into_iter().map(Duration::from_millis) {
            now += Duration::from_millis(500) + delay;
            pauses.add(now, delay);
        }
        pauses.value(now).as_millis()
    }

    #[test]
    fn only_pauses_that_repeat_and_go_on_count() {
        let calm = |rounds| std::iter::repeat_n(0, rounds);
        assert_eq!(pause_after([0, 0, 0, 9_000, 0]), 0);
        assert_eq!(pause_after([300, 0, 500, 0, 400, 0]), 300);
        assert_eq!(pause_after([300, 500, 400].into_iter().chain(calm(4))), 0);
        assert_eq!(pause_after([8_000].into_iter().chain(calm(20)).chain([9_000]).chain(calm(20))), 8_000);
        assert_eq!(pause_after([8_000, 9_000].into_iter().chain(calm(60))), 0);
        assert_eq!(pause_after([8_000].into_iter().chain(calm(60)).chain([9_000])), 0);
    }
}
