//! Measures the load of this node and of the ranges that it leads, window by window.
//!
//! Requests are counted, so the figures are the same on a node that one thread limits, on nodes that share processors, and in a
//! simulation. The CPU time only tells whether the node has room.

use super::load_splits::SplitSampleResults;
use super::traffic::{
    LoadReport, MAX_RETAINED_WINDOWS, MIN_MEASURED_WINDOWS, RangeLoad, WARM_REQUESTS_PER_MINUTE, WINDOW_LENGTH,
};
use crate::node::NodeInner;
use crate::node::start::machine;
use crate::node::upkeep::release_node_and_sleep;
use parking_lot::Mutex;
use quorate_storage::store::ReplicaView;
use quorate_storage::{NodeId, ORACLE_RANGE, RangeId};
use quorate_txn::RangeTraffic;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Weak;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Tells for how long a node's processors have worked, on average.
type CpuTimeSource = Box<dyn Fn() -> Option<Duration> + Send>;

/// The state of placement by load on one node. Each lock is held for one pass over its content, and no two at once.
#[derive(Default)]
pub(crate) struct LoadBalancer {
    /// The led ranges that were used lately.
    watched: Mutex<BTreeMap<RangeId, RangeLoadWindows>>,
    busy_time: Mutex<Option<CpuTimeSource>>,
    /// See [`NodeInner::cpu_percent`].
    busy: AtomicU8,
    /// Replaces [`WARM_REQUESTS_PER_MINUTE`] unless it is zero.
    warm: AtomicU64,
    pub(super) findings: Mutex<SplitSampleResults>,
    /// The learners that the planner keeps as copies, if this node is the planner.
    pub(super) copies: Mutex<Vec<(RangeId, NodeId)>>,
}

/// A leadership's term and the generation of its range. Measurements do not outlast either.
pub(super) type LeadershipEpoch = (u64, u64);

pub(super) fn epoch(view: &ReplicaView) -> LeadershipEpoch {
    (view.term, view.descriptor.generation)
}

struct RangeLoadWindows {
    epoch: LeadershipEpoch,
    /// Whole windows with their lengths, the newest first.
    windows: VecDeque<(Duration, RangeTraffic)>,
}

impl RangeLoadWindows {
    fn is_idle(&self) -> bool {
        self.windows.len() == MAX_RETAINED_WINDOWS
            && self.windows.iter().all(|(_, traffic)| traffic.requests.is_empty())
    }

    fn load(&self) -> RangeLoad {
        let (mut sum, mut length) = (RangeTraffic::default(), Duration::ZERO);
        for (window, traffic) in &self.windows {
            traffic.requests.iter().for_each(|(node, count)| *sum.requests.entry(*node).or_default() += count);
            sum.copy_reads += traffic.copy_reads;
            sum.entries += traffic.entries;
            sum.keys += traffic.keys;
            length += *window;
        }
        let requests = per_minute(sum.requests.values().sum(), length);
        let keeps_up = |(window, traffic): &(Duration, RangeTraffic)| {
            per_minute(traffic.requests.values().sum(), *window) >= requests.div_ceil(3)
        };
        RangeLoad {
            generation: self.epoch.1,
            requests,
            callers: sum.requests.into_iter().map(|(node, count)| (node, per_minute(count, length))).collect(),
            copy_reads: per_minute(sum.copy_reads, length),
            entries: per_minute(sum.entries, length),
            keys: per_minute(sum.keys, length),
            is_steady: self.windows.iter().take(MIN_MEASURED_WINDOWS).filter(|window| keeps_up(window)).count()
                == MIN_MEASURED_WINDOWS,
            is_divisible: None,
        }
    }
}

fn per_minute(count: u64, length: Duration) -> u32 {
    (60.0 * count as f64 / length.max(WINDOW_LENGTH).as_secs_f64()).ceil() as u32
}

impl LoadBalancer {
    /// The rate from which on a range is warm.
    pub(super) fn warm_rate_threshold(&self) -> u64 {
        Some(self.warm.load(Relaxed)).filter(|warm| *warm > 0).unwrap_or(WARM_REQUESTS_PER_MINUTE)
    }

    pub(in crate::node) fn set_warm_rate_threshold(&self, per_second: u64) {
        self.warm.store(per_second.saturating_mul(60), Relaxed);
    }

    /// Sets the source of the node's CPU time. A node without one always has room.
    pub(in crate::node) fn set_cpu_time_source(&self, busy_time: impl Fn() -> Option<Duration> + Send + 'static) {
        *self.busy_time.lock() = Some(Box::new(busy_time));
    }

    /// Takes the CPU time of the process for the node's, where the system tells it.
    pub(in crate::node) fn use_process_cpu_time(&self) {
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get) as f64;
        self.set_cpu_time_source(move || {
            Duration::try_from_secs_f64(machine::Process::current()?.cpu_seconds / processors).ok()
        });
    }

    /// The load of a led range so far, even if it is not measured yet.
    pub(super) fn range_load(&self, range: RangeId) -> RangeLoad {
        self.watched.lock().get(&range).map(RangeLoadWindows::load).unwrap_or_default()
    }

    /// Like [`LoadBalancer::range_load`], for all ranges that were used lately.
    pub(super) fn all_range_loads(&self) -> BTreeMap<RangeId, RangeLoad> {
        self.watched.lock().iter().map(|(range, watched)| (*range, watched.load())).collect()
    }

    /// The requests per second of a led range.
    pub(super) fn requests_per_second(&self, range: RangeId) -> u64 {
        let watched = self.watched.lock();
        let windows = || watched.get(&range).into_iter().flat_map(|watched| &watched.windows);
        let requests = windows().flat_map(|(_, traffic)| traffic.requests.values()).sum();
        u64::from(per_minute(requests, windows().map(|(length, _)| *length).sum())) / 60
    }

    /// Adds a window. The first one of a range is left out, since its traffic may have begun at any moment of it.
    fn add_window(&self, led: &[ReplicaView], length: Duration, mut taken: BTreeMap<RangeId, RangeTraffic>) {
        let mut watched = self.watched.lock();
        let mut before = std::mem::take(&mut *watched);
        for view in led {
            let (range, epoch) = (view.descriptor.id, epoch(view));
            let now = match (before.remove(&range).filter(|it| it.epoch == epoch), taken.remove(&range)) {
                (None, None) => continue,
                (None, Some(_)) => RangeLoadWindows { epoch, windows: VecDeque::new() },
                (Some(mut known), traffic) => {
                    known.windows.push_front((length, traffic.unwrap_or_default()));
                    known.windows.truncate(MAX_RETAINED_WINDOWS);
                    known
                }
            };
            if !now.is_idle() {
                watched.insert(range, now);
            }
        }
    }
}

/// Measures until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let mut last = None;
    while let Some(inner) = node.upgrade() {
        let busy_time = inner.loads.busy_time.lock().as_ref().and_then(|read| read());
        let (now, answered) = (inner.runtime.now(), inner.running.client.oracle().service().requests());
        let mut taken = inner.running.participants.take_traffic();
        if let Some((then, busy_before, answered_before)) = last.replace((now, busy_time, answered)) {
            // The oracle has no participant, and does not count by node.
            let requests =
                BTreeMap::from_iter((answered > answered_before).then(|| (inner.id, answered - answered_before)));
            taken.extend(
                (!requests.is_empty()).then(|| (ORACLE_RANGE, RangeTraffic { requests, ..RangeTraffic::default() })),
            );
            inner.loads.add_window(&inner.led_replica_views(), now - then, taken);
            let used = busy_time.zip(busy_before).map_or(Duration::ZERO, |(now, before)| now.saturating_sub(before));
            inner.loads.busy.store((100.0 * used.div_duration_f64(now - then)) as u8, Relaxed);
        }
        release_node_and_sleep(inner, WINDOW_LENGTH).await;
    }
}

impl NodeInner {
    /// The percentage of its processors that this node has used in the last window.
    pub(in crate::node) fn cpu_percent(&self) -> u8 {
        self.loads.busy.load(Relaxed)
    }

    pub(in crate::node) fn load_report(&self) -> LoadReport {
        let measured = |(range, watched): (&RangeId, &RangeLoadWindows)| {
            (*range, (watched.windows.len() >= MIN_MEASURED_WINDOWS).then(|| watched.load()))
        };
        let mut ranges: BTreeMap<_, _> = self.loads.watched.lock().iter().map(measured).collect();
        let findings = self.loads.findings.lock();
        for (range, load) in ranges.iter_mut().filter_map(|(range, load)| Some((*range, load.as_mut()?))) {
            load.is_divisible = findings.is_splittable(range, load.generation);
        }
        LoadReport { busy: self.cpu_percent(), ranges }
    }
}
