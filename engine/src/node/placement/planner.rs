//! The planner's loop: survey, plan, send orders. It runs on every node, and works on the one that leads the directory.

use super::leader_proximity::GatewayReports;
use super::memory::PlacementPlannerState;
use super::survey::{ClusterSurvey, NodeState, PlacementOrder, ReportedRange, SurveyReport};
use super::traffic::{LoadReport, LoadReports, RangeLoad, WINDOW_LENGTH};
use crate::node::NodeInner;
use crate::node::dispatch::{
    MSG_GATEWAY_DEMAND, MSG_LEADER_COUNT, MSG_LIST_COPY_LEARNERS, MSG_LOAD_REPORT, MSG_PLACEMENT_ORDERS,
    MSG_PLACEMENT_SURVEY,
};
use futures::future::{join, join_all};
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::{DIRECTORY_RANGE, Feature, NodeId, RangeId, Role, codec};
use quorate_txn::router::GatewayDemand;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// The pause after a round without orders, and after one with.
const ROUND_PAUSES: (Duration, Duration) = (Duration::from_millis(500), Duration::from_millis(100));
/// The pause grows by its base value for every this many ranges, so that the planner's share of CPU stays constant.
const RANGES_PER_PAUSE_INCREMENT: u32 = 1000;
/// How long a node may take to report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a round waits for a node to carry out its orders.
const ORDER_TIMEOUT: Duration = Duration::from_secs(5);

/// Plans until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let (mut memory, mut loads_due) = (PlacementPlannerState::default(), None);
    while let Some(inner) = node.upgrade() {
        let pause = inner.plan_round(&mut memory, &mut loads_due).await.unwrap_or(ROUND_PAUSES.0);
        let runtime = inner.runtime.clone();
        drop(inner);
        runtime.sleep(pause).await;
    }
}

/// The pause after a round.
pub(super) fn round_pause(ranges: usize, has_orders: bool) -> Duration {
    let base = if has_orders { ROUND_PAUSES.1 } else { ROUND_PAUSES.0 };
    base + base * u32::try_from(ranges).unwrap_or(u32::MAX) / RANGES_PER_PAUSE_INCREMENT
}

impl NodeInner {
    /// Runs one round if this node is the planner, and returns the pause before the next.
    async fn plan_round(
        self: &Arc<Self>,
        memory: &mut PlacementPlannerState,
        loads_due: &mut Option<Instant>,
    ) -> Option<Duration> {
        let store = &self.running.store;
        let is_central = store.version().has(Feature::Planner);
        let leads = store.view(DIRECTORY_RANGE).is_some_and(|view| view.role == Role::Leader);
        // Every node keeps track of the silence of the others, for when it becomes the planner.
        let members = self.member_states().len();
        if (is_central && !leads) || members < 2 {
            memory.reset_transient_state();
            *loads_due = None;
            self.loads.copies.lock().clear();
            return None;
        }
        let survey = self.survey_cluster(is_central).await;
        let mut reports = None;
        if is_central && loads_due.is_none_or(|due| self.runtime.now() >= due) {
            *loads_due = Some(self.runtime.now() + WINDOW_LENGTH);
            reports = Some(self.load_reports(&survey).await);
        }
        let (ranges, now, mut taken) = (survey.ranges.len(), self.runtime.now(), std::mem::take(memory));
        let plan = move || (taken.plan(survey, reports.as_ref(), now), taken);
        let orders;
        (orders, *memory) = self.runtime.run_blocking(plan).await?;
        *self.loads.copies.lock() = memory.copies.known_copies();
        // A split may wait long for a large transaction, which is no reason to hurry.
        let hurries = orders
            .values()
            .flatten()
            .any(|order| !matches!(order, PlacementOrder::Halve(..) | PlacementOrder::Divide(..)));
        let pause = round_pause(ranges, hurries);
        join_all(orders.into_iter().map(|(node, orders)| self.send_orders(node, orders))).await;
        Some(pause)
    }

    async fn survey_cluster(&self, is_central: bool) -> ClusterSurvey {
        let (reports, demand) = join(self.collect_survey_reports(), self.collect_gateway_demands()).await;
        let damaged = self.survey_damage().await;
        let may_be_damaged = |node| damaged.as_ref().is_some_and(|told| !told.contains_key(&node));
        let nodes = self.member_states().into_iter().map(|(node, state)| {
            let state = match (state, reports.get(&node)) {
                (NodeState::Live, report) if report.is_none() || may_be_damaged(node) => NodeState::Suspect,
                (NodeState::Live, Some(report)) if report.draining => NodeState::Draining,
                _ => state,
            };
            (node, (state, self.members.locality(node)))
        });
        let nodes = nodes.collect();
        let mut ranges: Vec<ReportedRange> = reports.into_values().flat_map(|report| report.ranges).collect();
        // A deposed leader may report a range too.
        let age =
            |range: &ReportedRange| (Reverse((range.descriptor.generation, range.descriptor.conf_ver)), range.led_for);
        ranges.indirect_sort_by(|a, b| (&a.descriptor.span.start, age(a)).cmp(&(&b.descriptor.span.start, age(b))));
        ranges.dedup_by_key(|range| range.descriptor.id);
        let (replication_factor, range_size) =
            (self.settings().replication_factor(), self.range_size_limit(ranges.len()));
        ClusterSurvey {
            nodes,
            unfit: self.prober.diagnosis().unfit_nodes(),
            disks: self.machines.live().into_iter().map(|(node, machine)| (node, machine.disk)).collect(),
            ranges,
            replication_factor,
            range_size,
            damaged: damaged.unwrap_or_default(),
            geography: GatewayReports { demand, ..GatewayReports::default() },
            preferred: self.members.preferred_locality(),
            is_central,
            warm: self.loads.warm_rate_threshold(),
            allows_copies: self.running.store.version().has(Feature::LocalCopies),
            ..ClusterSurvey::default()
        }
    }

    /// The loads of the nodes that answer now. In a cluster with older releases they are estimated from the survey.
    async fn load_reports(&self, survey: &ClusterSurvey) -> LoadReports {
        if !self.running.store.version().has(Feature::LoadReports) {
            let mut reports = BTreeMap::from_iter(survey.nodes.keys().map(|node| (*node, LoadReport::default())));
            for range in survey.ranges.iter().filter(|range| range.rate > 0) {
                reports.entry(range.leader).or_default().ranges.insert(range.id(), Some(RangeLoad::estimate(range)));
            }
            return LoadReports(reports);
        }
        let ask = |node| async move {
            match node == self.id {
                true => Some((node, self.load_report())),
                false => Some((
                    node,
                    codec::decode(&self.call(node, MSG_LOAD_REPORT, Vec::new(), REPORT_TIMEOUT).await?).ok()?,
                )),
            }
        };
        let answering =
            survey.nodes.iter().filter(|(_, (state, _))| matches!(state, NodeState::Live | NodeState::Draining));
        LoadReports(join_all(answering.map(|(node, _)| ask(*node))).await.into_iter().flatten().collect())
    }

    /// The learners that `node` keeps as copies; none unless it is the planner.
    pub(in crate::node) async fn request_copy_learners(&self, node: NodeId) -> Option<Vec<(RangeId, NodeId)>> {
        if node == self.id {
            return Some(self.loads.copies.lock().clone());
        }
        self.running.store.version().has(Feature::LocalCopies).then_some(())?;
        codec::decode(&self.call(node, MSG_LIST_COPY_LEARNERS, Vec::new(), REPORT_TIMEOUT).await?).ok()
    }

    /// The use that each gateway makes of the ranges; none on a local network, where it has no effect.
    async fn collect_gateway_demands(&self) -> BTreeMap<NodeId, GatewayDemand> {
        if !self.running.client.is_geo_distributed() || !self.running.store.version().has(Feature::Demand) {
            return BTreeMap::new();
        }
        let ask = |node| async move {
            match node == self.id {
                true => Some((node, self.router.demand())),
                false => Some((
                    node,
                    codec::decode(&self.call(node, MSG_GATEWAY_DEMAND, Vec::new(), REPORT_TIMEOUT).await?).ok()?,
                )),
            }
        };
        join_all(self.connected_nodes().into_iter().map(ask)).await.into_iter().flatten().collect()
    }

    /// The reports of all nodes that answer now, this one included. In a cluster with older releases those of other nodes
    /// are empty.
    pub(crate) async fn collect_survey_reports(&self) -> BTreeMap<NodeId, SurveyReport> {
        let ask = |node| async move {
            let report = if node == self.id {
                self.survey_report().await?
            } else if self.running.store.version().has(Feature::Planner) {
                codec::decode(&self.call(node, MSG_PLACEMENT_SURVEY, Vec::new(), REPORT_TIMEOUT).await?).ok()?
            } else {
                self.call(node, MSG_LEADER_COUNT, Vec::new(), REPORT_TIMEOUT).await.map(|_| SurveyReport::default())?
            };
            Some((node, report))
        };
        join_all(self.connected_nodes().into_iter().map(ask)).await.into_iter().flatten().collect()
    }

    /// Sends a node its orders. Their results show in the next survey.
    async fn send_orders(self: &Arc<Self>, node: NodeId, orders: Vec<PlacementOrder>) {
        if node == self.id {
            self.runtime.timeout(ORDER_TIMEOUT, self.spawn_orders(orders)).await;
        } else {
            self.call(node, MSG_PLACEMENT_ORDERS, codec::encode(&orders), ORDER_TIMEOUT).await;
        }
    }
}
