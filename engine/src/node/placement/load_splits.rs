//! Samples the transactions of the busy ranges that this node leads, and makes the cuts for load (`split_points.rs`).
//!
//! A range is sampled if its callers other than the first would make it warm by themselves. So one whose requests come from a
//! single node stays whole and pays nothing: the planner moves it to that node.

use super::load::{LeadershipEpoch, epoch};
use super::split_points::{MIN_SAMPLED_TRANSACTIONS, SplitPoints, splits_span};
use super::traffic::{RangeLoad, WINDOW_LENGTH};
use crate::node::NodeInner;
use crate::node::upkeep::release_node_and_sleep;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::store::ReplicaView;
use quorate_storage::{FIRST_USER_RANGE, Feature, RangeId, Role, Span};
use quorate_txn::footprint::RangeFootprint;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Weak;
use std::time::Duration;

/// The most ranges that are sampled at once.
const MAX_CONCURRENT_SAMPLES: usize = 8;
/// The shortest and the longest time for a sample.
const SAMPLE_DURATION_BOUNDS: (Duration, Duration) = (Duration::from_secs(4), Duration::from_secs(30));
/// The time after which a range is sampled again, and that after which a finding is forgotten.
const RESAMPLE_AND_EXPIRY_AGES: (Duration, Duration) = (Duration::from_secs(20), Duration::from_secs(90));
/// The percentage of its processors above which a node reports a range that it cannot cut.
const HOT_RANGE_REPORT_CPU_PERCENT: u8 = 70;
/// The least time between two such reports.
const REPORT_INTERVAL: Duration = Duration::from_mins(10);

/// The results of the last samples.
#[derive(Default)]
pub(super) struct SplitSampleResults {
    found: BTreeMap<RangeId, SplitSampleResult>,
    /// The ranges whose writes must be known before they are halved.
    asked: BTreeSet<RangeId>,
}

struct SplitSampleResult {
    generation: u64,
    at: Instant,
    /// `None` if the sample was too small, or the range has only one caller.
    cuts: Option<SplitPoints>,
    /// The extents of the writes of some transactions.
    written: Vec<Span>,
    /// A cut in the middle was refused because of them.
    stays_whole: bool,
}

impl SplitSampleResults {
    fn result_for(&self, range: RangeId, generation: u64) -> Option<&SplitSampleResult> {
        self.found.get(&range).filter(|finding| finding.generation == generation)
    }

    pub(super) fn is_splittable(&self, range: RangeId, generation: u64) -> Option<bool> {
        self.result_for(range, generation)?.cuts.as_ref().map(SplitPoints::is_splittable)
    }

    /// Whether the range is not to be halved, until its sample is replaced or forgotten.
    pub(super) fn must_stay_unsplit(&self, range: RangeId, generation: u64) -> bool {
        self.result_for(range, generation).is_some_and(|finding| finding.stays_whole)
    }

    /// Whether a cut before `key` divides the writes of at most a quarter of the range's writers. One that is written and has no
    /// sample gets one first.
    pub(super) fn may_halve(&mut self, range: RangeId, generation: u64, key: &[u8], is_written: bool) -> bool {
        let Some(finding) = self.found.get_mut(&range).filter(|finding| finding.generation == generation) else {
            self.asked.extend(is_written.then_some(range));
            return !is_written;
        };
        finding.stays_whole =
            4 * finding.written.iter().filter(|it| splits_span(key, it)).count() > finding.written.len();
        !finding.stays_whole
    }
}

#[derive(Default)]
struct SplitSamplerState {
    /// The ranges that are being sampled, and since when.
    sampling: BTreeMap<RangeId, (LeadershipEpoch, Instant)>,
    reported: Option<Instant>,
}

/// Samples and cuts until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let mut watch = SplitSamplerState::default();
    while let Some(inner) = node.upgrade() {
        inner.end_samples(&mut watch).await;
        inner.begin_samples(&mut watch);
        release_node_and_sleep(inner, WINDOW_LENGTH / 2).await;
    }
}

impl NodeInner {
    fn led_replica_view(&self, range: RangeId) -> Option<ReplicaView> {
        self.running.store.view(range).filter(|view| view.role == Role::Leader)
    }

    /// Whether cuts for load can be of use: the pieces have somewhere to go, and are not merged at once.
    fn can_split_for_load(&self) -> bool {
        let enough = self.settings().replication_factor().clamp(2, 3);
        self.running.store.version().has(Feature::LoadReports)
            && self.sizes.merge_after().is_none_or(|after| after >= WINDOW_LENGTH)
            && self.member_states().values().filter(|state| state.keeps_replicas()).count() >= enough
    }

    fn is_warm_from_other_callers(&self, load: &RangeLoad) -> bool {
        load.top_caller().is_some_and(|(_, first)| load.request_rate() >= first + self.loads.warm_rate_threshold())
    }

    fn begin_samples(&self, watch: &mut SplitSamplerState) {
        let (now, mut loads) = (self.runtime.now(), Vec::from_iter(self.loads.all_range_loads()));
        loads.retain(|(range, load)| *range >= FIRST_USER_RANGE && self.is_warm_from_other_callers(load));
        if !loads.is_empty() && !self.can_split_for_load() {
            loads.clear();
        }
        let mut findings = self.loads.findings.lock();
        findings.found.retain(|_, finding| now < finding.at + RESAMPLE_AND_EXPIRY_AGES.1);
        let last =
            |range: RangeId, load: &RangeLoad| findings.result_for(range, load.generation).map(|finding| finding.at);
        loads.retain(|(range, load)| last(*range, load).is_none_or(|at| now >= at + RESAMPLE_AND_EXPIRY_AGES.0));
        loads.indirect_sort_by_key(|(range, load)| (last(*range, load), Reverse(load.requests)));
        let asked = std::mem::take(&mut findings.asked);
        drop(findings);
        for range in asked.into_iter().chain(loads.into_iter().map(|(range, _)| range)) {
            if watch.sampling.len() < MAX_CONCURRENT_SAMPLES
                && !watch.sampling.contains_key(&range)
                && let Some((view, leader)) = self.led_replica_view(range).zip(self.running.participants.get(range))
            {
                leader.begin_sample();
                watch.sampling.insert(range, (epoch(&view), now));
            }
        }
    }

    async fn end_samples(&self, watch: &mut SplitSamplerState) {
        for (range, (sampled_epoch, since)) in std::mem::take(&mut watch.sampling) {
            let Some(leader) = self.running.participants.get(range) else { continue };
            let Some(view) = self.led_replica_view(range).filter(|view| epoch(view) == sampled_epoch) else {
                leader.end_sample();
                continue;
            };
            let (load, age) = (self.loads.range_load(range), self.runtime.now() - since);
            let is_telling =
                load.is_steady && leader.sample_size().is_some_and(|sampled| sampled >= MIN_SAMPLED_TRANSACTIONS);
            if age < SAMPLE_DURATION_BOUNDS.0
                || (age < SAMPLE_DURATION_BOUNDS.1 && self.is_warm_from_other_callers(&load) && !is_telling)
            {
                watch.sampling.insert(range, (sampled_epoch, since));
                continue;
            }
            let sample = leader.end_sample();
            let written =
                sample.iter().filter_map(RangeFootprint::written_span).take(MIN_SAMPLED_TRANSACTIONS).collect();
            let is_of_use = is_telling && self.is_warm_from_other_callers(&load) && self.can_split_for_load();
            let cuts = if is_of_use { self.analyze_sample(&view, &load, sample).await } else { None };
            let due = cuts.as_ref().map(|cuts| cuts.due.clone()).unwrap_or_default();
            if due.is_empty() && cuts.as_ref().is_some_and(|cuts| !cuts.is_splittable()) {
                self.report_hot_range(range, &load, watch);
            }
            // The planner must not ask for other cuts while those that are due are being made.
            let cuts = cuts.filter(|_| due.is_empty());
            let finding = SplitSampleResult {
                generation: view.descriptor.generation,
                at: self.runtime.now(),
                cuts,
                written,
                stays_whole: false,
            };
            self.loads.findings.lock().found.insert(range, finding);
            self.split_at(&view, due, "busy").await;
        }
    }

    async fn analyze_sample(
        &self,
        view: &ReplicaView,
        load: &RangeLoad,
        sample: Vec<RangeFootprint>,
    ) -> Option<SplitPoints> {
        let requests: u64 = sample.iter().map(|footprint| footprint.requests).sum();
        let warm = (self.loads.warm_rate_threshold() * requests).div_ceil(load.request_rate().max(1));
        let (span, copies) = (view.descriptor.span.clone(), self.running.store.version().has(Feature::LocalCopies));
        // A failure of the engine is left to the next measurement of sizes.
        let study = move |sizes: &super::RangeSizes| {
            Ok(SplitPoints::from_sample(&sample, &span, warm, copies, &|span| sizes.bytes_in(span).unwrap_or(u64::MAX)))
        };
        self.read_sizes(study).await
    }

    fn report_hot_range(&self, range: RangeId, load: &RangeLoad, watch: &mut SplitSamplerState) {
        let now = self.runtime.now();
        if self.cpu_percent() <= HOT_RANGE_REPORT_CPU_PERCENT
            || watch.reported.is_some_and(|reported| now < reported + REPORT_INTERVAL)
        {
            return;
        }
        let all: u64 =
            self.loads.all_range_loads().range(FIRST_USER_RANGE..).map(|(_, load)| load.request_rate()).sum();
        if 4 * load.request_rate() >= all {
            watch.reported = Some(now);
            let why = "its transactions meet in a few rows, in an index or at its end; see quorate.heat";
            self.monitor
                .history
                .record_event("load", format!("{range} keeps this node busy and cannot be split: {why}"));
        }
    }

    /// Cuts a range into about so many pieces of equal load.
    pub(super) async fn split_by_load(&self, range: RangeId, generation: u64, pieces: u32) {
        let cuts = self.loads.findings.lock().result_for(range, generation).and_then(|finding| finding.cuts.clone());
        let view = self.led_replica_view(range).filter(|view| view.descriptor.generation == generation);
        if let Some((cuts, view)) = cuts.zip(view) {
            self.split_at(&view, cuts.split_keys_for_pieces(pieces), "busy").await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_not_halved_through_its_writes() {
        let (range, mut findings) = (RangeId(4), SplitSampleResults::default());
        assert!(findings.may_halve(range, 1, &[5], false) && findings.asked.is_empty());
        assert!(!findings.may_halve(range, 1, &[5], true) && findings.asked.contains(&range));
        assert!(!findings.must_stay_unsplit(range, 1), "the planner must ask again");

        let written =
            Vec::from([(1, 2), (1, 6), (3, 8), (7, 9)].map(|(start, end): (u8, u8)| Span::new([start], [end])));
        let finding = SplitSampleResult { generation: 1, at: Instant::now(), cuts: None, written, stays_whole: false };
        findings.found.insert(range, finding);
        assert!(findings.may_halve(range, 1, &[2], true));
        assert!(!findings.may_halve(range, 1, &[5], true));
        assert!(findings.must_stay_unsplit(range, 1) && !findings.must_stay_unsplit(range, 2));
    }
}
