//! The planner's memory of each range's load and of its main caller, which it calls the range's home (pure).
//!
//! A leader's measurements begin anew with each move and each split. Meanwhile the planner keeps the last ones, so that the load does
//! not seem to vanish, and the balance of bytes does not undo what the balance of load has done.

use super::cost::RangeCost;
use super::survey::ClusterSurvey;
use super::traffic::{LoadReports, RangeLoad};
use quorate_net::runtime::Instant;
use quorate_storage::{FIRST_USER_RANGE, NodeId, RangeId, Span};
use std::collections::BTreeMap;
use std::time::Duration;

/// The percentage of a range's requests with which a node becomes its home, and that with which it stays so.
const HOME_GAIN_AND_KEEP_PERCENT: (u64, u64) = (70, 60);
/// How long a home outlasts its share while other nodes use the range, and while none does. The first covers the time in which the
/// averages follow clients that have moved.
const HOME_NODE_GRACE_PERIODS: (Duration, Duration) = (Duration::from_secs(10), Duration::from_mins(10));
/// How long a range stays warm after its load has gone.
const COOL_DOWN_TIME: Duration = Duration::from_secs(30);

/// The last known load of a range.
#[derive(Clone, Debug)]
pub(super) struct RangeHeat {
    span: Span,
    generation: u64,
    pub(super) load: RangeLoad,
    pub(super) cost: RangeCost,
    /// When it last had the load of a warm range, if it still counts as one.
    warm: Option<Instant>,
    /// The main caller, and when it last had its share.
    home: Option<(NodeId, Instant)>,
}

impl RangeHeat {
    pub(super) fn is_warm(&self) -> bool {
        self.warm.is_some()
    }

    /// Whether its load at this moment is a reason to move it.
    pub(super) fn is_current(&self, now: Instant) -> bool {
        self.warm == Some(now)
    }

    pub(super) fn home_node(&self) -> Option<NodeId> {
        self.home.map(|(node, _)| node)
    }

    /// The home, if it has its share at this moment.
    pub(super) fn current_home_node(&self, now: Instant) -> Option<NodeId> {
        self.home.filter(|(_, confirmed)| *confirmed == now).map(|(node, _)| node)
    }

    /// Draws the conclusions from a new measurement.
    fn update_warmth_and_home(&mut self, warm: u64, now: Instant) {
        let load = &self.load;
        if !load.is_steady || load.request_rate() < if self.is_warm() { warm / 2 } else { warm } {
            return;
        }
        self.warm = Some(now);
        let has_share = |rate: u64, share: u64| 100 * rate >= share * load.request_rate();
        let attracts =
            load.top_caller().filter(|(_, rate)| has_share(*rate, HOME_GAIN_AND_KEEP_PERCENT.0)).map(|(node, _)| node);
        match attracts
            .or(self.home_node().filter(|home| has_share(load.request_rate_from(*home), HOME_GAIN_AND_KEEP_PERCENT.1)))
        {
            Some(home) => self.home = Some((home, now)),
            None => self.home = self.home.filter(|(_, confirmed)| now < *confirmed + HOME_NODE_GRACE_PERIODS.0),
        }
    }
}

/// The ranges that are used, or were lately.
#[derive(Debug, Default)]
pub(super) struct RangeHeatMap(pub(super) BTreeMap<RangeId, RangeHeat>);

impl RangeHeatMap {
    /// Passes the heat of each range that was split or merged on to the ranges that now hold its keys. The survey must be complete.
    pub(super) fn inherit_across_splits(&mut self, survey: &ClusterSurvey) {
        let mut heirs = Vec::new();
        self.0.retain(|id, heat| {
            let rest = &survey.ranges[survey.ranges.partition_point(|it| it.descriptor.span.end <= heat.span.start)..];
            let pieces = &rest[..rest.partition_point(|it| it.descriptor.span.start < heat.span.end)];
            if pieces.first().is_some_and(|it| (it.descriptor.id, it.descriptor.generation) == (*id, heat.generation)) {
                return true;
            }
            for piece in pieces.iter().map(|piece| &piece.descriptor) {
                let (span, count) = (piece.span.clone(), pieces.len() as u32);
                let (load, cost) = (heat.load.per_piece(count), heat.cost.per_piece(count));
                heirs.push((piece.id, RangeHeat { span, generation: piece.generation, load, cost, ..*heat }));
            }
            false
        });
        for (id, heat) in heirs {
            self.0.entry(id).or_insert(heat);
        }
    }

    pub(super) fn update_from_reports(&mut self, survey: &ClusterSurvey, reports: &LoadReports, now: Instant) {
        let measured = Vec::from_iter(survey.ranges.iter().filter_map(|range| {
            let load =
                reports.range_load(range).filter(|load| load.requests > 0 || self.0.contains_key(&range.id()))?;
            Some((&range.descriptor, load, RangeCost::of(range.id(), load)))
        }));
        self.rescale_to_cluster_rate(measured.iter().map(|(descriptor, _, cost)| (descriptor.id, cost)));
        for (descriptor, load, new) in measured {
            let known = self.0.remove(&descriptor.id).map(|heat| (heat.warm, heat.home, heat.cost));
            let (warm, home, mut cost) = known.unwrap_or_default();
            cost.add(new);
            let (span, generation) = (descriptor.span.clone(), descriptor.generation);
            let mut heat = RangeHeat { span, generation, load: load.clone(), cost, warm, home };
            // Every transaction needs the system's ranges, so they count as load but do not move for it.
            if descriptor.id >= FIRST_USER_RANGE {
                heat.update_warmth_and_home(survey.warm, now);
            }
            self.0.insert(descriptor.id, heat);
        }
        self.0.retain(|_, heat| {
            heat.warm = heat.warm.filter(|last| now < *last + COOL_DOWN_TIME);
            heat.home = heat.home.filter(|(_, confirmed)| now < *confirmed + HOME_NODE_GRACE_PERIODS.1);
            heat.load.requests > 0 || heat.is_warm() || heat.home.is_some()
        });
    }

    /// Scales all means to the present pace of the whole cluster. Means of different ages could not be compared otherwise.
    fn rescale_to_cluster_rate<'a>(&mut self, measured: impl Iterator<Item = (RangeId, &'a RangeCost)>) {
        let pairs = measured.filter_map(|(range, new)| Some((&self.0.get(&range)?.cost, new)));
        let alike = pairs.filter(|(mean, new)| mean.is_within_noise_of(new));
        let (before, now) = alike.fold((0.0, 0.0), |sums, (mean, new)| (sums.0 + mean.total(), sums.1 + new.total()));
        if before > 0.0 {
            self.0.values_mut().for_each(|heat| heat.cost.scale(now / before));
        }
    }
}
