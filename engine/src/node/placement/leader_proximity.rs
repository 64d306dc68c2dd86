//! Where a leader costs its clients least, and when that is worth a move.
//!
//! ```text
//!   cost of a voter   for each gateway: sessions × its distance to the voter, and writers × the voter's distance to its majority
//!   sessions          those that have used the range in the last ten seconds; for the oracle, the directory and idle ranges, any range
//! ```
//! A leader moves for a gain of a third that lasts, and among equals to the oracle's node, where a request brings its S along.
//! On a local network all costs are zero, and nothing here has an effect. Each move doubles the wait before the next.

use super::move_backoff::MoveBackoff;
use super::survey::{ClusterSurvey, ReportedRange};
use quorate_net::runtime::Instant;
use quorate_storage::{DIRECTORY_RANGE, NodeId, ORACLE_RANGE, RangeId};
use quorate_txn::router::{GatewayDemand, RangeDemand};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a gain must last for a range with sessions on several gateways. One whose sessions have all been on one gateway for
/// two windows moves at once.
const SHARED_RANGE_MOVE_DELAY: Duration = Duration::from_secs(10);
/// How long a gain must last for the oracle, whose every move skips IDs and so ends all leases, and for the ranges that follow it.
const ORACLE_MOVE_DELAY: Duration = Duration::from_secs(15);
/// How long a gain must last for the directory. It moves only after the oracle, because the planner moves with it.
const DIRECTORY_MOVE_DELAY: Duration = Duration::from_secs(18);
/// The least wait that is doubled.
const MIN_BACKOFF: Duration = Duration::from_secs(4);
/// Maximum idle ranges that move in one round: each move wakes one.
const MAX_IDLE_MOVES_PER_ROUND: usize = 8;

/// The sessions that a leader serves, by gateway.
pub(super) type SessionsByGateway = BTreeMap<NodeId, RangeDemand>;

/// The reports of the gateways.
#[derive(Clone, Debug, Default)]
pub(super) struct GatewayReports {
    pub(super) demand: BTreeMap<NodeId, GatewayDemand>,
    /// The sessions of the whole cluster when it last had any.
    pub(super) usual: SessionsByGateway,
    /// The node that leads the oracle.
    pub(super) oracle: Option<NodeId>,
}

/// The sessions that count: all of them, or those of the only gateway that has had any lately. Also returns whether it is the latter.
fn relevant_sessions(mut sessions: SessionsByGateway) -> (SessionsByGateway, bool) {
    sessions.retain(|_, used| used.sessions > 0);
    let is_sole = matches!(Vec::from_iter(sessions.values().map(|used| used.lately).filter(|it| *it > 0))[..], [2]);
    sessions.retain(|_, used| !is_sole || used.lately > 0);
    (sessions, is_sole)
}

/// Whether `cost` exceeds `other` by no more than measurements of equal links differ.
pub(super) fn is_at_most_within_noise(cost: Duration, other: Duration) -> bool {
    cost <= other + other / 10
}

impl GatewayReports {
    /// Whether any two nodes are farther apart than a local network.
    pub(super) fn is_geo_distributed(&self) -> bool {
        self.demand.values().flat_map(|demand| demand.round_trips.values()).any(|distance| !distance.is_zero())
    }

    pub(super) fn distance(&self, one: NodeId, other: NodeId) -> Duration {
        let measured = |from, to| self.demand.get(&from).and_then(|demand| demand.round_trips.get(&to)).copied();
        measured(one, other).into_iter().chain(measured(other, one)).min().unwrap_or_default()
    }

    pub(super) fn distance_to_oracle(&self, node: NodeId) -> Duration {
        self.oracle.map_or(Duration::ZERO, |oracle| self.distance(node, oracle))
    }

    /// The sessions of a range itself, and whether they are all on one gateway.
    fn range_sessions(&self, range: RangeId) -> (SessionsByGateway, bool) {
        relevant_sessions(
            self.demand.iter().filter_map(|(node, demand)| Some((*node, *demand.ranges.get(&range)?))).collect(),
        )
    }
}

impl ClusterSurvey {
    /// The cost of a range's leader on each of its voters, and on its present node.
    pub(super) fn leader_latency_costs(&self, range: &ReportedRange) -> BTreeMap<NodeId, Duration> {
        let geography = &self.geography;
        let (own, _) = geography.range_sessions(range.descriptor.id);
        let sessions = if own.is_empty() { &geography.usual } else { &own };
        let (voters, sound) = (range.voters(), self.healthy_voters(range));
        let cost = |node: NodeId| {
            let mut peers =
                Vec::from_iter(sound.iter().filter(|it| **it != node).map(|it| geography.distance(node, *it)));
            peers.sort_unstable();
            let majority = peers.iter().take(voters.len() / 2).next_back().copied().unwrap_or_default();
            let of = |(gateway, used): (&NodeId, &RangeDemand)| {
                geography
                    .distance(*gateway, node)
                    .saturating_mul(used.sessions)
                    .saturating_add(majority.saturating_mul(used.writers))
            };
            (node, sessions.iter().map(of).fold(Duration::ZERO, Duration::saturating_add))
        };
        voters.iter().copied().chain([range.leader]).map(cost).collect()
    }

    /// The voter that a range's leader should move to.
    fn nearer_leader(&self, range: &ReportedRange) -> Option<NodeId> {
        let (costs, geography) = (self.leader_latency_costs(range), &self.geography);
        let (cost, voters) =
            (|node: NodeId| costs.get(&node).copied().unwrap_or(Duration::MAX / 4), self.eligible_leaders(range));
        let least = voters.iter().map(|node| cost(*node)).min()?;
        let best = voters.into_iter().filter(|node| is_at_most_within_noise(cost(*node), least));
        let best = best.min_by_key(|node| (geography.distance_to_oracle(*node), *node != range.leader))?;
        // A third, less what measurements differ by.
        let gains = !cost(range.leader).is_zero() && cost(best) <= cost(range.leader) / 10 * 7;
        let joins_oracle =
            geography.distance_to_oracle(best).is_zero() && !geography.distance_to_oracle(range.leader).is_zero();
        (gains || joins_oracle && is_at_most_within_noise(cost(best), cost(range.leader))).then_some(best)
    }
}

/// The planner's memory of wanted and of completed moves.
#[derive(Debug, Default)]
pub(super) struct LeaderMoves {
    usual: SessionsByGateway,
    /// The ranges whose leader would be better on another node, with the leader and since when.
    wanted: BTreeMap<RangeId, (NodeId, Instant)>,
    made: MoveBackoff<RangeId>,
}

impl LeaderMoves {
    /// Forgets what only a planner at work can know. Its own moves still count when it plans again.
    pub(super) fn reset_transient_state(&mut self) {
        self.usual.clear();
        self.wanted.clear();
    }

    /// Completes the survey's geography, and returns the moves that are due.
    pub(super) fn due_moves(&mut self, survey: &mut ClusterSurvey, now: Instant) -> BTreeMap<RangeId, NodeId> {
        let geography = &mut survey.geography;
        geography.oracle =
            survey.ranges.iter().find(|range| range.descriptor.id == ORACLE_RANGE).map(|range| range.leader);
        let reading = |(node, demand): (&NodeId, &GatewayDemand)| (*node, RangeDemand { writers: 0, ..demand.all });
        let (present, _) = relevant_sessions(geography.demand.iter().map(reading).collect());
        if !present.is_empty() {
            self.usual = present;
        }
        // Without any client so far, the middle of the cluster is the best guess.
        let anywhere = || {
            geography.demand.keys().map(|node| (*node, RangeDemand { sessions: 1, ..RangeDemand::default() })).collect()
        };
        geography.usual = if self.usual.is_empty() { anywhere() } else { self.usual.clone() };
        self.made.expire_old_moves(now);
        let (before, mut due, mut idle) = (std::mem::take(&mut self.wanted), BTreeMap::new(), 0);
        let is_spread = survey.geography.is_geo_distributed();
        for range in survey.ranges.iter().filter(|_| is_spread) {
            let id = range.descriptor.id;
            let mut since = before.get(&id).copied();
            if since.take_if(|(leader, _)| *leader != range.leader).is_some() {
                self.made.note_move(id, now);
            }
            let Some(to) = survey.nearer_leader(range) else { continue };
            let (_, since) = *self.wanted.entry(id).or_insert(since.unwrap_or((range.leader, now)));
            let (sessions, is_sole) = survey.geography.range_sessions(id);
            let is_idle = sessions.is_empty() && id != ORACLE_RANGE;
            if id == DIRECTORY_RANGE && before.contains_key(&ORACLE_RANGE) {
                continue;
            }
            if now >= since + self.move_delay(id, sessions.is_empty(), is_sole)
                && (!is_idle || idle < MAX_IDLE_MOVES_PER_ROUND)
            {
                idle += usize::from(is_idle);
                due.insert(id, to);
            }
        }
        due
    }

    fn move_delay(&self, range: RangeId, is_unused: bool, is_sole: bool) -> Duration {
        let first = match range {
            DIRECTORY_RANGE => DIRECTORY_MOVE_DELAY,
            _ if is_unused => ORACLE_MOVE_DELAY,
            _ if is_sole => Duration::ZERO,
            _ => SHARED_RANGE_MOVE_DELAY,
        };
        self.made.current_backoff(&range, first.max(MIN_BACKOFF)).unwrap_or(first)
    }
}
