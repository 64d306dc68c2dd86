//! The report that a node gives of itself and of its links, and the samples behind it.

use bincode::{Decode, Encode};
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// From this length on, a pause of the process or a late answer may be a symptom.
pub(super) const LONG_PAUSE: Duration = Duration::from_millis(20);
/// From this length on, an fsync may be a symptom.
pub(super) const SLOW_FSYNC: Duration = Duration::from_millis(100);

/// A window keeps this many samples.
const SAMPLES: usize = 8;
/// This many samples of a window must reach a value for it to count, so that one long pause is no sickness.
const REPEATS: usize = 3;
/// A sample counts for this long. An idle disk gives no newer ones.
const SAMPLE_LIFE: Duration = Duration::from_secs(30);

/// A node's report. It names other nodes only where something is wrong, so it stays small in a large cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Vitals {
    /// How late an idle thread of the process wakes. The node's own load hardly delays such a thread.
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

impl Vitals {
    /// Whether the node may be sick, if its peers are better off.
    pub(super) fn has_symptoms(&self) -> bool {
        self.pause >= LONG_PAUSE || self.fsync.unwrap_or_default().max(self.hang) >= SLOW_FSYNC
    }
}

/// The newest samples of a duration.
#[derive(Debug, Default)]
pub(super) struct Window(VecDeque<(Instant, Duration)>);

impl Window {
    pub(super) fn add(&mut self, now: Instant, sample: Duration) {
        if self.0.len() == SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back((now, sample));
    }

    /// The greatest value that [`REPEATS`] samples reach.
    pub(super) fn value(&self, now: Instant) -> Option<Duration> {
        let recent = self.0.iter().filter(|(taken, _)| now < *taken + SAMPLE_LIFE);
        let mut samples: Vec<Duration> = recent.map(|(_, sample)| *sample).collect();
        samples.sort_unstable();
        samples.iter().rev().nth(REPEATS - 1).copied()
    }
}
