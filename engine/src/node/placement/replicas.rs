//! The next step of each range's replicas: repair first, then balance.
//!
//! ```text
//!   a learner on a lost node, or one that is stuck     remove it
//!   a damaged voter, and a node to spare               replace it by way of a learner, if that leaves a sound majority
//!   another damaged replica, and a sound majority      remove it; too few replicas follow
//!   a voter on a lost node, and a learner              promote and remove, in one joint change
//!   too few replicas                                   add a learner
//!   too few voters                                     promote learners, as many as make an odd number: 1 ─► 3 ─► 5
//!   too many voters                                    remove the worst placed ones
//!   several learners too many (former copies)          remove the worst placed one
//!   a learner beside enough voters (a move)            it replaces the worst placed replica, which may be itself
//!   a goal of the balance of load                      add a learner at its node, which begins a move
//!   nothing of this, and a better node                 add a learner there, which begins a move
//!   nodes are uneven, and every move would overshoot   halve a range
//! ```
//! A replica's placement is worse the more failure domains it shares with the others and, next, if its disk is short of
//! space, and the fuller its node is. Moves go only to disks that stay above the low level, so when all are low,
//! nothing moves. A repair prefers such a disk, but takes any. Large ranges are balanced by bytes and small ones by
//! count, separately, so that neither hides the other. A warm range, and the replica at a range's home, stay where the
//! balance of load has put them (`balance.rs`), unless a node is too full (`space.rs`).
//!
//! Invariant: a move lowers the overlap of domains, or keeps it and relieves a short disk or lowers the sum of the
//! squared loads. No move makes a disk short. So moves end.

use super::Locality;
use super::survey::{
    ClusterSurvey, LeaderFitness, NodeState, PlacementOrder, ReportedRange, VoterSwap, voter_count_for,
};
use crate::node::health::machines::DiskRoom;
use quorate_sort::IndirectSort;
use quorate_storage::range::ReplicaChange::{AddLearner, Promote, Remove};
use quorate_storage::{FIRST_USER_RANGE, NodeId, ReplicaRole};
use std::collections::BTreeMap;

/// From this size on a range is balanced by bytes.
const LARGE_RANGE_BYTES: u64 = 1 << 20;
/// With this many bytes in flight to a node, it is given no more moves. Repairs ignore this limit.
const MAX_INCOMING_BYTES: u64 = 64 << 20;
/// The bytes of ranges that may lack a voter before no more damaged voters are removed, and the bytes that a small
/// range counts as. A damaged replica still votes, so it is better than none.
const REPAIR_BYTES_LIMITS: (u64, u64) = (256 << 20, 2 << 20);
/// A move must gain this fraction (1/n) of the fuller node's load, since sizes are estimates and change all the time.
const MIN_GAIN_DIVISOR: u64 = 20;
/// It must also gain this fraction (1/n) of that node's warm ranges. They grow, split and move by themselves, and the few other ranges
/// would chase every change.
const MIN_WARM_GAIN_DIVISOR: u64 = 4;
/// A range is split for balance only if two nodes differ by more than this fraction (1/n) of the fuller one, and these bytes.
const SPLIT_IMBALANCE_THRESHOLDS: (u64, u64) = (6, 8 << 20);

/// One step or none for each range of the survey.
pub(super) fn plan_replica_changes(survey: &ClusterSurvey) -> Vec<Option<PlacementOrder>> {
    let mut planner = ReplicaPlanner::new(survey);
    let mut steps: Vec<_> = survey.ranges.iter().map(|range| planner.repair(range)).collect();
    for (range, step) in survey.ranges.iter().zip(&mut steps).filter(|(_, step)| step.is_none()) {
        *step = planner.advance_load_move(range);
    }
    let is_calm = survey.nodes.values().all(|(state, _)| !matches!(state, NodeState::Suspect | NodeState::Draining));
    if planner.is_complete && is_calm {
        let mut idle: Vec<_> = survey.ranges.iter().zip(&mut steps).filter(|(_, step)| step.is_none()).collect();
        // Moving a range that is little used disturbs least.
        idle.indirect_sort_by_key(|(range, _)| range.rate);
        let mut least = planner.least_load();
        for (range, step) in idle {
            *step = planner.begin_move(range, least);
            if step.is_some() {
                least = planner.least_load();
            }
        }
        if steps.iter().all(Option::is_none)
            && let Some((at, range)) = planner.range_to_split_for_balance()
        {
            steps[at] = Some(PlacementOrder::Halve(range.descriptor.id, range.descriptor.generation));
        }
    }
    steps
}

/// A node's load once the steps planned so far are done.
#[derive(Clone, Copy, Default)]
struct NodeReplicaLoad {
    small_ranges: u64,
    large_bytes: u64,
    /// Bytes of its learners.
    incoming: u64,
}

impl NodeReplicaLoad {
    /// The measure by which `range` is balanced.
    fn metric_for(&self, range: &ReportedRange) -> u64 {
        if range.bytes < LARGE_RANGE_BYTES { self.small_ranges } else { self.large_bytes }
    }

    fn metric_for_mut(&mut self, range: &ReportedRange) -> &mut u64 {
        if range.bytes < LARGE_RANGE_BYTES { &mut self.small_ranges } else { &mut self.large_bytes }
    }
}

/// The amount that a replica adds to [`NodeReplicaLoad::metric_for`].
fn replica_weight(range: &ReportedRange) -> u64 {
    if range.bytes < LARGE_RANGE_BYTES { 1 } else { range.bytes }
}

/// Whether moving a replica between nodes with these loads brings them clearly closer.
fn improves_balance(range: &ReportedRange, from: u64, to: u64) -> bool {
    from.saturating_sub(to) > replica_weight(range) + from / MIN_GAIN_DIVISOR
}

struct ReplicaPlanner<'a> {
    survey: &'a ClusterSurvey,
    copies: usize,
    is_complete: bool,
    /// See [`REPAIR_BYTES_LIMITS`].
    repairing: u64,
    loads: BTreeMap<NodeId, NodeReplicaLoad>,
    /// The part of each node's load that the balance of load holds there.
    held: BTreeMap<NodeId, NodeReplicaLoad>,
    /// The live nodes, by locality.
    domains: BTreeMap<&'a Locality, Vec<NodeId>>,
}

impl<'a> ReplicaPlanner<'a> {
    fn new(survey: &'a ClusterSurvey) -> ReplicaPlanner<'a> {
        let mut domains: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (node, (_, locality)) in survey.nodes.iter().filter(|(_, (state, _))| *state == NodeState::Live) {
            domains.entry(locality).or_default().push(*node);
        }
        let (copies, is_complete) = (survey.target_replica_count(), survey.is_complete());
        let (loads, held) = Default::default();
        let mut planner = ReplicaPlanner { survey, copies, is_complete, repairing: 0, loads, held, domains };
        for range in &survey.ranges {
            let voters = range.descriptor.replicas.iter().filter(|replica| replica.role == ReplicaRole::Voter);
            if voters.count() < voter_count_for(copies) {
                planner.repairing += range.bytes.max(REPAIR_BYTES_LIMITS.1);
            }
            for replica in range.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Outgoing) {
                planner.add_replica_load(range, replica.node, replica.role);
                if planner.is_pinned_to_node(range, replica.node) {
                    *planner.held.entry(replica.node).or_default().metric_for_mut(range) += replica_weight(range);
                }
            }
        }
        planner
    }

    fn add_replica_load(&mut self, range: &ReportedRange, node: NodeId, role: ReplicaRole) {
        let load = self.loads.entry(node).or_default();
        *load.metric_for_mut(range) += replica_weight(range);
        if role == ReplicaRole::Learner {
            load.incoming += range.bytes.max(LARGE_RANGE_BYTES);
        }
    }

    fn remove_replica_load(&mut self, range: &ReportedRange, node: NodeId) {
        *self.loads.entry(node).or_default().metric_for_mut(range) -= replica_weight(range);
    }

    fn load(&self, node: NodeId) -> NodeReplicaLoad {
        self.loads.get(&node).copied().unwrap_or_default()
    }

    fn node_load(&self, node: NodeId) -> NodeReplicaLoad {
        self.held.get(&node).copied().unwrap_or_default()
    }

    /// The room that `node` has for a replica of the range, beside those on their way to it.
    fn room_for(&self, range: &ReportedRange, node: NodeId) -> DiskRoom {
        self.survey.room_for(node, self.load(node).incoming + range.bytes)
    }

    /// Whether the range is between two changes, and all its nodes are known here.
    fn may_change(&self, range: &ReportedRange) -> bool {
        let known = range.descriptor.replicas.iter().all(|replica| self.survey.nodes.contains_key(&replica.node));
        known && !range.descriptor.is_joint()
    }

    fn repair(&mut self, range: &ReportedRange) -> Option<PlacementOrder> {
        if !self.may_change(range) {
            return None;
        }
        let survey = self.survey;
        let (voters, learners) = (range.nodes_with(ReplicaRole::Voter), range.nodes_with(ReplicaRole::Learner));
        let (kept, lost): (Vec<NodeId>, Vec<NodeId>) =
            voters.iter().partition(|node| survey.state(**node).keeps_replicas());
        let staying = [kept.as_slice(), &learners].concat();
        let has_surplus = staying.len() > self.copies;
        if let Some(useless) = learners.iter().find(|learner| self.is_useless_learner(range, **learner, has_surplus)) {
            return Some(range.change_replicas_order([Remove(*useless)]));
        }
        let (mut ready, sound) = (survey.live_nodes_among(learners), survey.healthy_voters(range));
        // Former copies lie wherever their readers are, and the first learner is the one to be promoted.
        ready.indirect_sort_by_key(|learner| (survey.locality_overlap_cost(*learner, &sound), *learner));
        if let Some(order) = self.repair_damage(range, &voters, ready.first().copied()) {
            return Some(order);
        }
        if let (Some(learner), Some(going)) = (ready.first(), self.worst_replica(range, &lost)) {
            return Some(self.replace_voter(range, going, *learner));
        }
        if staying.len() < self.copies
            && let Some(node) = self.best_node(range, &staying)
        {
            self.add_replica_load(range, node, ReplicaRole::Learner);
            return Some(range.change_replicas_order([AddLearner(node)]));
        }
        let reachable = voter_count_for(self.copies.min(voters.len() + ready.len()));
        if reachable > voters.len() {
            return Some(range.change_replicas_order(ready.into_iter().take(reachable - voters.len()).map(Promote)));
        }
        let wanted = self.voters_to_keep(kept.len(), lost.len());
        if voters.len() > wanted {
            return self.remove_surplus_voter(range, voters, wanted);
        }
        // With several learners too many, the worst placed voter may lie in another domain than the learner that would replace it.
        if staying.len() > self.copies + 1 && ready.len() > 1 {
            let going = self.worst_replica_among(range, &ready, &staying)?;
            self.remove_replica_load(range, going);
            return Some(range.change_replicas_order([Remove(going)]));
        }
        self.finish_move(range, &staying, *ready.first().filter(|_| has_surplus)?)
    }

    /// Plans the repair of a damaged replica. It is removed, and so deleted, only if intact ones that answer are a
    /// majority of the voters. A damaged voter stays until its successor has caught up, if there can be one: two voters
    /// would not survive the loss of a disk.
    fn repair_damage(
        &mut self,
        range: &ReportedRange,
        voters: &[NodeId],
        learner: Option<NodeId>,
    ) -> Option<PlacementOrder> {
        let survey = self.survey;
        let nodes = range.descriptor.replicas.iter().map(|replica| replica.node);
        let damaged = nodes.filter(|node| survey.is_damaged(range, *node)).min_by_key(|node| voters.contains(node))?;
        let (sound, votes) = (survey.healthy_voters(range), voters.contains(&damaged));
        if survey.is_damaged(range, range.leader) {
            return (!sound.is_empty()).then_some(PlacementOrder::Transfer(range.descriptor.id, sound));
        }
        if sound.len() * 2 <= voters.len() {
            let all_answer = survey.live_nodes_among(voters.iter().copied()).len() == voters.len();
            let is_one_short = (sound.len() + 1) * 2 > voters.len() && voters.len() >= voter_count_for(self.copies);
            if !(votes && all_answer && is_one_short) {
                return None;
            }
        } else if !votes || !self.has_spare_node(range) {
            if self.repairing >= REPAIR_BYTES_LIMITS.0 && votes {
                return None;
            }
            self.repairing += range.bytes.max(REPAIR_BYTES_LIMITS.1);
            self.remove_replica_load(range, damaged);
            return Some(range.change_replicas_order([Remove(damaged)]));
        }
        if let Some(learner) = learner {
            return Some(self.replace_voter(range, damaged, learner));
        }
        let node = self.best_node(range, &sound)?;
        self.add_replica_load(range, node, ReplicaRole::Learner);
        Some(range.change_replicas_order([AddLearner(node)]))
    }

    /// Whether a node could become a further voter, now or when it answers again.
    fn has_spare_node(&self, range: &ReportedRange) -> bool {
        let is_free = |node: &NodeId| {
            range.descriptor.replica_on(*node).is_none_or(|replica| replica.role == ReplicaRole::Learner)
                && !self.survey.stalled.contains(&(range.descriptor.id, *node))
        };
        self.survey.nodes.iter().any(|(node, (state, _))| state.keeps_replicas() && is_free(node))
    }

    fn is_useless_learner(&self, range: &ReportedRange, learner: NodeId, has_surplus: bool) -> bool {
        let state = self.survey.state(learner);
        let is_stuck = state != NodeState::Live || self.survey.stalled.contains(&(range.descriptor.id, learner));
        !state.keeps_replicas() || (is_stuck && (has_surplus || self.best_node(range, &[]).is_some()))
    }

    /// A lost voter without a replacement stays, since it may come back, unless the others are a sound group by themselves.
    fn voters_to_keep(&self, kept: usize, lost: usize) -> usize {
        let is_sound = kept == self.copies && kept % 2 == 1 && (kept > 1 || lost == 1);
        if is_sound { kept } else { self.survey.replication_factor }
    }

    fn remove_surplus_voter(
        &mut self,
        range: &ReportedRange,
        mut voters: Vec<NodeId>,
        wanted: usize,
    ) -> Option<PlacementOrder> {
        let mut going = Vec::new();
        while voters.len() > wanted {
            let worst = self.worst_replica(range, &voters)?;
            self.remove_replica_load(range, worst);
            voters.retain(|voter| *voter != worst);
            going.push(Remove(worst));
        }
        Some(if voters.contains(&range.leader) {
            range.change_replicas_order(going)
        } else {
            PlacementOrder::Transfer(range.descriptor.id, voters)
        })
    }

    /// The next step of replacing a voter by a learner. A leader cannot be removed: it hands over first, and for that a
    /// lone voter needs a second one for a moment.
    fn replace_voter(&mut self, range: &ReportedRange, going: NodeId, learner: NodeId) -> PlacementOrder {
        self.remove_replica_load(range, going);
        if going != range.leader {
            return range.change_replicas_order([Promote(learner), Remove(going)]);
        }
        let mut others = range.nodes_with(ReplicaRole::Voter);
        others.retain(|voter| *voter != going);
        if others.is_empty() {
            return range.change_replicas_order([Promote(learner)]);
        }
        PlacementOrder::Transfer(range.descriptor.id, self.survey.live_nodes_among(others))
    }

    fn finish_move(&mut self, range: &ReportedRange, replicas: &[NodeId], learner: NodeId) -> Option<PlacementOrder> {
        let going = match (self.survey.is_central, self.is_complete) {
            (false, _) => learner,
            (true, false) => return None,
            (true, true) => self.worst_replica(range, replicas)?,
        };
        if range.nodes_with(ReplicaRole::Voter).contains(&going) {
            return Some(self.replace_voter(range, going, learner));
        }
        self.remove_replica_load(range, going);
        Some(range.change_replicas_order([Remove(going)]))
    }

    fn advance_load_move(&mut self, range: &ReportedRange) -> Option<PlacementOrder> {
        let VoterSwap { from, to } = self.survey.requirements_for(range).goal.swap?;
        let voters = self.survey.healthy_voters(range);
        let is_possible =
            voters.len() == range.descriptor.replicas.len() && voters.contains(&from) && !voters.contains(&to);
        if !is_possible || self.load(to).incoming >= MAX_INCOMING_BYTES {
            return None;
        }
        self.add_replica_load(range, to, ReplicaRole::Learner);
        self.remove_replica_load(range, from);
        Some(range.change_replicas_order([AddLearner(to)]))
    }

    /// Whether the balance of bytes must leave the range's replica on `node` alone.
    fn is_pinned_to_node(&self, range: &ReportedRange, node: NodeId) -> bool {
        let wish = self.survey.requirements_for(range);
        (wish.is_warm && !wish.is_cramped) || wish.home == Some(node)
    }

    /// The smallest loads among the nodes that may be given a move.
    fn least_load(&self) -> NodeReplicaLoad {
        let open = || {
            self.domains
                .values()
                .flatten()
                .map(|node| self.load(*node))
                .filter(|load| load.incoming < MAX_INCOMING_BYTES)
        };
        let least = |of: fn(NodeReplicaLoad) -> u64| open().map(of).min().unwrap_or(u64::MAX);
        NodeReplicaLoad {
            small_ranges: least(|load| load.small_ranges),
            large_bytes: least(|load| load.large_bytes),
            incoming: 0,
        }
    }

    fn begin_move(&mut self, range: &ReportedRange, least: NodeReplicaLoad) -> Option<PlacementOrder> {
        // Spares most ranges the search through all nodes.
        let mut loads = range.descriptor.replicas.iter().map(|replica| self.load(replica.node).metric_for(range));
        let may_shed = range.descriptor.replicas.iter().any(|replica| self.survey.is_short_of_space(replica.node));
        if self.domains.len() == 1
            && !may_shed
            && !loads.any(|load| improves_balance(range, load, least.metric_for(range)))
        {
            return None;
        }
        let voters = self.survey.live_nodes_among(range.nodes_with(ReplicaRole::Voter));
        if voters.len() != range.descriptor.replicas.len() {
            return None;
        }
        let has_room = |node: &NodeId| {
            self.load(*node).incoming < MAX_INCOMING_BYTES
                && self.survey.fitness(*node) < LeaderFitness::Sick
                && self.room_for(range, *node) == DiskRoom::Ample
        };
        let moves = self.candidate_nodes(range).filter(has_room).filter_map(|to| {
            let from = self.worst_replica_among(range, &voters, &[voters.as_slice(), &[to]].concat())?;
            Some((self.move_gain(range, &voters, from, to)?, from, to))
        });
        let (_, from, to) = moves.max()?;
        self.add_replica_load(range, to, ReplicaRole::Learner);
        self.remove_replica_load(range, from);
        Some(range.change_replicas_order([AddLearner(to)]))
    }

    /// The least used of the ranges that could go from the fullest node to the emptiest, if all are too large for that.
    fn range_to_split_for_balance(&self) -> Option<(usize, &'a ReportedRange)> {
        let nodes = || self.domains.values().flatten().map(|node| (self.load(*node).large_bytes, *node));
        let (most, from) = nodes().max()?;
        let (least, to) = nodes().filter(|(_, node)| self.survey.room_for(*node, 0) == DiskRoom::Ample).min()?;
        let least = most.min(least + self.node_load(from).large_bytes / MIN_WARM_GAIN_DIVISOR);
        if most - least <= (most / SPLIT_IMBALANCE_THRESHOLDS.0).max(SPLIT_IMBALANCE_THRESHOLDS.1) {
            return None;
        }
        let could_go = |range: &ReportedRange| {
            let (own, others): (Vec<_>, Vec<_>) =
                range.descriptor.replicas.iter().map(|replica| replica.node).partition(|node| *node == from);
            !own.is_empty()
                && !others.contains(&to)
                && self.survey.locality_overlap_cost(to, &others) <= self.survey.locality_overlap_cost(from, &others)
        };
        let is_large =
            |range: &ReportedRange| range.descriptor.id >= FIRST_USER_RANGE && range.bytes >= LARGE_RANGE_BYTES;
        let is_free =
            |range: &ReportedRange| is_large(range) && !self.is_pinned_to_node(range, from) && could_go(range);
        let ranges = || self.survey.ranges.iter().enumerate().filter(|(_, range)| is_free(range));
        if ranges().any(|(_, range)| improves_balance(range, most, least)) {
            return None;
        }
        let may_cut =
            |range: &ReportedRange| !range.is_indivisible && self.survey.requirements_for(range).home.is_none();
        ranges().filter(|(_, range)| may_cut(range)).min_by_key(|(_, range)| range.rate)
    }

    /// How much a move lowers the overlap, whether it relieves a short disk, and the difference of the two loads;
    /// `None` if it is not worth making.
    fn move_gain(
        &self,
        range: &ReportedRange,
        voters: &[NodeId],
        from: NodeId,
        to: NodeId,
    ) -> Option<(u64, bool, u64)> {
        let others: Vec<NodeId> = voters.iter().copied().filter(|voter| *voter != from).collect();
        let spread = self
            .survey
            .locality_overlap_cost(from, &others)
            .checked_sub(self.survey.locality_overlap_cost(to, &others))?;
        let [fuller, emptier] = [from, to].map(|node| self.load(node).metric_for(range));
        // Every transaction needs the system's ranges, so they do not move for load.
        let will_split = range.bytes > self.survey.range_size && !range.is_indivisible;
        let is_movable = range.descriptor.id >= FIRST_USER_RANGE && !will_split && !self.is_pinned_to_node(range, from);
        let unsteady = self.node_load(from).metric_for(range) / MIN_WARM_GAIN_DIVISOR;
        let sheds = self.survey.is_short_of_space(from);
        (spread > 0 || sheds || (is_movable && improves_balance(range, fuller, emptier + unsteady))).then_some((
            spread,
            sheds,
            fuller.saturating_sub(emptier),
        ))
    }

    /// For each locality, the emptiest of the live nodes that have most room for a replica.
    fn candidate_nodes(&self, range: &ReportedRange) -> impl Iterator<Item = NodeId> {
        let is_free = |node: &NodeId| {
            range.descriptor.replica_on(*node).is_none() && !self.survey.stalled.contains(&(range.descriptor.id, *node))
        };
        let domains = self.domains.values();
        domains.filter_map(move |nodes| {
            let rank = |node: &NodeId| (self.room_for(range, *node), self.load(*node).metric_for(range));
            nodes.iter().copied().filter(is_free).min_by_key(rank)
        })
    }

    fn best_node(&self, range: &ReportedRange, beside: &[NodeId]) -> Option<NodeId> {
        self.candidate_nodes(range).min_by_key(|node| {
            // A replica in a shared failure domain is better than one whose snapshot is declined.
            let room = self.room_for(range, *node);
            let overlap = self.survey.locality_overlap_cost(*node, beside);
            (room == DiskRoom::None, overlap, room, self.load(*node).metric_for(range))
        })
    }

    fn worst_replica(&self, range: &ReportedRange, replicas: &[NodeId]) -> Option<NodeId> {
        self.worst_replica_among(range, replicas, replicas)
    }

    /// The one of `choice` that `all` replicas can best do without. Among equals, a voter that does not lead.
    fn worst_replica_among(&self, range: &ReportedRange, choice: &[NodeId], all: &[NodeId]) -> Option<NodeId> {
        let wish = self.survey.requirements_for(range);
        choice.iter().copied().max_by_key(|node| {
            let absence = match self.survey.state(*node) {
                NodeState::Live => 0,
                NodeState::Draining | NodeState::Suspect => 1,
                NodeState::Leaving => 2,
                NodeState::Dead | NodeState::Gone => 3,
            };
            let load = if absence == 0 { self.load(*node).metric_for(range) } else { 0 };
            let overlap = if absence == 0 { self.survey.locality_overlap_cost(*node, all) } else { 0 };
            let votes = range.descriptor.replica_on(*node).is_some_and(|replica| replica.role == ReplicaRole::Voter);
            let is_given_up = wish.goal.swap.is_some_and(|swap| swap.from == *node);
            let is_spare = wish.home != Some(*node) && wish.goal.swap.is_none_or(|swap| swap.to != *node);
            let is_damaged = self.survey.is_damaged(range, *node);
            let is_short = self.survey.is_short_of_space(*node);
            (absence, is_damaged, overlap, is_short, is_given_up, is_spare, load, votes, *node != range.leader)
        })
    }
}
