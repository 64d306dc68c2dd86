//! The reports of load that nodes send to the planner, as plain data. Known since `Feature::LoadReports`.
//!
//! All rates are counts per minute, averaged over the last [`MAX_RETAINED_WINDOWS`] windows.

use super::leaders::CALLER_VOTES_TO_ATTRACT_LEADER;
use super::survey::ReportedRange;
use bincode::{Decode, Encode};
use quorate_storage::{NodeId, RangeId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The length of a window.
pub(super) const WINDOW_LENGTH: Duration = Duration::from_secs(2);
/// How many windows a leader keeps.
pub(super) const MAX_RETAINED_WINDOWS: usize = 6;
/// A range is measured once its leader has seen this many windows of it.
pub(super) const MIN_MEASURED_WINDOWS: usize = 3;
/// From this many requests per minute on, a range is warm: it is placed for its load, and no cut leaves a piece with fewer.
pub(super) const WARM_REQUESTS_PER_MINUTE: u64 = 20 * 60;
/// The percentage of its processors from which on a node takes no further load.
const SATURATED_CPU_PERCENT: u8 = 85;

/// A node's answer to the planner's call for its load.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct LoadReport {
    /// The percentage of its processors that the node uses.
    pub(super) busy: u8,
    /// The ranges that it leads and that were used lately; `None` for those that are not measured yet.
    pub(super) ranges: BTreeMap<RangeId, Option<RangeLoad>>,
}

/// The work of one range.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct RangeLoad {
    /// The generation of the range that was measured.
    pub(super) generation: u64,
    pub(super) requests: u32,
    /// The requests of each node that has sent any.
    pub(super) callers: Vec<(NodeId, u32)>,
    /// The requests that nodes have answered in their own replicas.
    pub(super) copy_reads: u32,
    /// The Raft entries of commits.
    pub(super) entries: u32,
    /// The keys that those have written.
    pub(super) keys: u32,
    /// Each of the last [`MIN_MEASURED_WINDOWS`] windows has had a third of the mean at least. A burst is not steady, nor a load that has ended.
    pub(super) is_steady: bool,
    /// Whether a cut could share the load out, if the leader has sampled it.
    pub(super) is_divisible: Option<bool>,
}

static IDLE_RANGE_LOAD: RangeLoad = RangeLoad {
    generation: 0,
    requests: 0,
    callers: Vec::new(),
    copy_reads: 0,
    entries: 0,
    keys: 0,
    is_steady: false,
    is_divisible: None,
};

impl RangeLoad {
    /// The load as far as the report of an older release shows it.
    pub(super) fn estimate(range: &ReportedRange) -> RangeLoad {
        let requests = u32::try_from(range.rate.saturating_mul(60)).unwrap_or(u32::MAX);
        let callers =
            Vec::from_iter((range.caller.1 >= CALLER_VOTES_TO_ATTRACT_LEADER).then_some((range.caller.0, requests)));
        RangeLoad {
            generation: range.descriptor.generation,
            requests,
            callers,
            is_steady: true,
            ..IDLE_RANGE_LOAD.clone()
        }
    }

    pub(super) fn request_rate(&self) -> u64 {
        self.requests.into()
    }

    pub(super) fn request_rate_from(&self, node: NodeId) -> u64 {
        self.callers.iter().find(|(caller, _)| *caller == node).map_or(0, |(_, rate)| (*rate).into())
    }

    /// The node that sends most requests, and their rate.
    pub(super) fn top_caller(&self) -> Option<(NodeId, u64)> {
        self.callers.iter().map(|(node, rate)| (*node, u64::from(*rate))).max_by_key(|(_, rate)| *rate)
    }

    /// The load of one of so many equal pieces, until it is measured.
    pub(super) fn per_piece(&self, pieces: u32) -> RangeLoad {
        RangeLoad {
            requests: self.requests / pieces,
            callers: self.callers.iter().map(|(node, rate)| (*node, rate / pieces)).collect(),
            copy_reads: self.copy_reads / pieces,
            entries: self.entries / pieces,
            keys: self.keys / pieces,
            ..IDLE_RANGE_LOAD.clone()
        }
    }
}

/// The reports of the nodes that have answered.
#[derive(Clone, Debug, Default)]
pub(super) struct LoadReports(pub(super) BTreeMap<NodeId, LoadReport>);

impl LoadReports {
    /// The load of a range, if its leader has measured it in its present shape.
    pub(super) fn range_load(&self, range: &ReportedRange) -> Option<&RangeLoad> {
        match self.0.get(&range.leader)?.ranges.get(&range.descriptor.id) {
            Some(load) => load.as_ref().filter(|load| load.generation == range.descriptor.generation),
            None => (range.led_for >= WINDOW_LENGTH * MIN_MEASURED_WINDOWS as u32).then_some(&IDLE_RANGE_LOAD),
        }
    }

    pub(super) fn has_cpu_headroom(&self, node: NodeId) -> bool {
        self.0.get(&node).is_some_and(|report| report.busy < SATURATED_CPU_PERCENT)
    }
}
