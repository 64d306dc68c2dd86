//! Chooses where warm ranges go, and which are divided (pure).
//!
//! ```text
//!   a range has a home                            a replica goes there, and the leader follows
//!   a node is off the even level (`load_deviation.rs`)    a leader goes to a lighter voter, or a replica to a lighter node
//!   it is above the level, and no move helps      its largest range is divided
//! ```
//! A node's load is the cost of the ranges that it leads and follows, of the oracle, and of its own sessions' requests. It counts
//! the moves that are under way as done. Each move is a [`LoadMove`], which `replicas.rs` and `leaders.rs` reach step by step.
//!
//! Invariant: no move here raises the overlap of failure domains. It brings a range to its home, or else keeps it there and lowers
//! the sum of the squared loads. The balance of bytes ranks below these, and leaves warm ranges alone. So moves end.

use super::heat::RangeHeat;
use super::load_deviation::LoadDeviations;
use super::space::BytesByNode;
use super::survey::{ClusterSurvey, LoadMove, ReportedRange, VoterSwap};
use super::traffic::LoadReports;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::{NodeId, RangeId, ReplicaRole};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Loads are balanced once the warm ranges together have this many times the rate of one.
const MIN_BALANCED_WARM_RATE_FACTOR: u64 = 5;
/// The fractions (1/n) of the level and of the moved cost by which a move must lower the greater of two loads, since rates vary.
const MIN_MOVE_GAIN_DIVISORS: (u64, u64) = (16, 3);
/// The fraction (1/n) of the level from which on a heavy node's range is divided, and that once none of its ranges can move.
const SPLIT_THRESHOLD_DIVISORS: (u64, u64) = (2, 8);
/// A range is divided into pieces of this fraction (1/n) of the level, and into so many at most.
const PIECE_DIVISOR_AND_MAX_PIECES: (u64, u64) = (6, 32);

/// Gives new goals to free items, once in each window. Returns the ranges to divide, each with its number of pieces.
pub(super) fn choose_moves_and_splits(
    survey: &ClusterSurvey,
    reports: &LoadReports,
    items: &mut [LoadedRange],
    strains: &mut LoadDeviations,
    now: Instant,
) -> BTreeMap<RangeId, u32> {
    let mut scales = ProjectedNodeLoads::new(survey, reports, items);
    for item in items.iter_mut().filter(|item| item.may_go_home) {
        if let Some(goal) = item.heat.current_home_node(now).and_then(|home| scales.move_to_home_node(item, home)) {
            scales.adopt_move(item, goal);
            item.purpose = MoveReason::Home;
        }
    }
    let rate: u64 = items.iter().filter(|item| item.heat.is_warm()).map(|item| item.heat.load.request_rate()).sum();
    if rate < MIN_BALANCED_WARM_RATE_FACTOR * survey.warm {
        *strains = LoadDeviations::default();
        return BTreeMap::new();
    }
    strains.add_window(&scales.loads, scales.compute_even_load_level(items), now);
    let count_free = |items: &[LoadedRange]| items.iter().filter(|item| item.is_free).count();
    let (free, divisions) = (count_free(items), scales.rebalance_heavy_nodes(items, strains));
    // A move home upsets the balance too. Without a pass, a small excess would cause moves only minutes later.
    if count_free(items) < free || items.iter().any(|item| item.purpose == MoveReason::Home) {
        strains.note_move(now);
    }
    divisions
}

/// The reason for a move. Each has its own wait, so that moves for balance do not keep a range from its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MoveReason {
    Home,
    Balance,
}

/// A range that is used.
pub(super) struct LoadedRange<'a> {
    pub(super) range: &'a ReportedRange,
    pub(super) heat: &'a RangeHeat,
    pub(super) goal: LoadMove,
    /// The purpose of a goal that it is given in this round.
    pub(super) purpose: MoveReason,
    /// Whether it may be moved or divided for balance in this round.
    pub(super) is_free: bool,
    pub(super) may_go_home: bool,
}

impl LoadedRange<'_> {
    /// The cost of its leader, and that of a follower.
    fn leader_and_follower_costs(&self) -> (u64, u64) {
        (self.heat.cost.leader as u64, self.heat.cost.follower as u64)
    }

    /// The cost of each voter once `goal` is reached.
    fn voter_costs_after(&self, goal: LoadMove) -> Vec<(NodeId, u64)> {
        let (mut voters, costs) = (self.range.voters(), self.leader_and_follower_costs());
        if let Some(VoterSwap { from, to }) = goal.swap {
            voters.retain(|node| ![from, to].contains(node));
            voters.push(to);
        }
        let leader = goal.leader.unwrap_or(self.range.leader);
        voters.into_iter().map(|node| (node, if node == leader { costs.0 } else { costs.1 })).collect()
    }

    /// Whether the balance of load may take the range's cost off this node.
    fn can_move_off(&self, node: NodeId) -> bool {
        self.heat.is_warm() && self.heat.home_node() != Some(node)
    }
}

/// The loads of the nodes, once the goals chosen so far are reached.
struct ProjectedNodeLoads<'a> {
    survey: &'a ClusterSurvey,
    loads: BTreeMap<NodeId, u64>,
    /// The nodes that may take load, lightest first.
    open: BTreeSet<(u64, NodeId)>,
    space: BytesByNode<'a>,
}

impl<'a> ProjectedNodeLoads<'a> {
    fn new(survey: &'a ClusterSurvey, reports: &LoadReports, items: &[LoadedRange]) -> ProjectedNodeLoads<'a> {
        let mut loads: BTreeMap<NodeId, u64> = survey.nodes.keys().map(|node| (*node, 0)).collect();
        let mut space = BytesByNode::of(survey);
        for item in items {
            if let Some(swap) = item.goal.swap.filter(|swap| item.range.descriptor.replica_on(swap.to).is_none()) {
                space.add(swap.to, item.range.bytes);
            }
            let sent = item.heat.cost.gateways.iter().map(|(node, cost)| (*node, *cost as u64));
            sent.chain(item.voter_costs_after(item.goal))
                .for_each(|(node, cost)| *loads.entry(node).or_default() += cost);
        }
        let is_open = |node: NodeId| survey.is_fit(node) && reports.has_cpu_headroom(node);
        let open = loads.iter().filter(|(node, _)| is_open(**node)).map(|(node, load)| (*load, *node)).collect();
        ProjectedNodeLoads { survey, loads, open, space }
    }

    fn load(&self, node: NodeId) -> u64 {
        self.loads.get(&node).copied().unwrap_or_default()
    }

    /// The loads of the nodes that a new goal concerns, once it is reached.
    fn loads_after_move(&self, item: &LoadedRange, goal: LoadMove) -> BTreeMap<NodeId, u64> {
        let mut after = BTreeMap::new();
        for (node, cost) in item.voter_costs_after(item.goal) {
            *after.entry(node).or_insert_with(|| self.load(node)) -= cost;
        }
        for (node, cost) in item.voter_costs_after(goal) {
            *after.entry(node).or_insert_with(|| self.load(node)) += cost;
        }
        after
    }

    fn adopt_move(&mut self, item: &mut LoadedRange, goal: LoadMove) {
        for (node, load) in self.loads_after_move(item, goal) {
            if self.open.remove(&(self.load(node), node)) {
                self.open.insert((load, node));
            }
            self.loads.insert(node, load);
        }
        if let Some(swap) = goal.swap {
            self.space.add(swap.to, item.range.bytes);
        }
        (item.goal, item.is_free) = (goal, false);
    }

    /// Whether a node is as good a place as another for the preferred locality.
    fn is_as_preferred(&self, node: NodeId, other: NodeId) -> bool {
        self.survey.is_preferred(node) || !self.survey.is_preferred(other)
    }

    fn is_near(&self, node: NodeId, other: NodeId) -> bool {
        self.survey.geography.distance(node, other).is_zero()
    }

    /// Whether a node may lead instead of the range's leader, without regard to load. A distant one is left to `leader_proximity.rs`.
    fn may_lead(&self, range: &ReportedRange, node: NodeId) -> bool {
        self.is_as_preferred(node, range.leader)
            && self.is_near(node, range.leader)
            && !self.survey.is_damaged(range, node)
    }

    fn may_swap(&self, range: &ReportedRange, VoterSwap { from, to }: VoterSwap) -> bool {
        let (survey, mut others) = (self.survey, self.survey.healthy_voters(range));
        let is_settled =
            others.len() == range.descriptor.replicas.len() && others.len() == survey.target_replica_count();
        others.retain(|voter| *voter != from);
        is_settled
            && range.descriptor.replica_on(to).is_none()
            && !survey.stalled.contains(&(range.id(), to))
            && self.space.has_capacity_for(to, range.bytes)
            && self.is_as_preferred(to, from)
            && survey.locality_overlap_cost(to, &others) <= survey.locality_overlap_cost(from, &others)
    }

    /// The goal that brings a range to its home.
    fn move_to_home_node(&self, item: &LoadedRange, home: NodeId) -> Option<LoadMove> {
        let (range, voters) = (item.range, item.range.voters());
        if home == range.leader || !self.survey.is_fit(home) || !self.is_as_preferred(home, range.leader) {
            return None;
        }
        let leader = self.may_lead(range, home).then_some(home);
        if voters.contains(&home) {
            return leader.map(|_| LoadMove { swap: None, leader });
        }
        let swaps =
            voters.into_iter().map(|from| VoterSwap { from, to: home }).filter(|swap| self.may_swap(range, *swap));
        let distance = |swap: &VoterSwap| self.survey.geography.distance(swap.from, home);
        let swap =
            swaps.max_by_key(|swap| (Reverse(distance(swap)), swap.from != range.leader, self.load(swap.from)))?;
        Some(LoadMove { swap: Some(swap), leader })
    }

    /// The even level. A node whose own sessions, home ranges or oracle put it above that is left out, with their cost.
    fn compute_even_load_level(&self, items: &[LoadedRange]) -> u64 {
        let mut fixed = self.loads.clone();
        for item in items {
            let movable = item.voter_costs_after(item.goal).into_iter().filter(|(node, _)| item.can_move_off(*node));
            movable.for_each(|(node, cost)| *fixed.entry(node).or_default() -= cost);
        }
        fixed.retain(|node, _| self.survey.is_fit(*node));
        let mut sum: u64 = fixed.keys().map(|node| self.load(*node)).sum();
        let mut fixed = Vec::from_iter(fixed.into_values());
        fixed.sort_unstable();
        while let Some(greatest) = fixed.last().copied().filter(|greatest| greatest * fixed.len() as u64 > sum) {
            sum -= greatest;
            fixed.pop();
        }
        sum.checked_div(fixed.len() as u64).unwrap_or_default()
    }

    /// Gives goals to the ranges of the nodes above the level. Returns the ranges to divide.
    fn rebalance_heavy_nodes(&mut self, items: &mut [LoadedRange], strains: &LoadDeviations) -> BTreeMap<RangeId, u32> {
        let mut held: BTreeMap<NodeId, Vec<(Reverse<u64>, usize)>> = BTreeMap::new();
        for (at, item) in items.iter().enumerate() {
            let shares = item.voter_costs_after(item.goal).into_iter();
            for (node, cost) in shares.filter(|(node, cost)| *cost > 0 && item.can_move_off(*node)) {
                held.entry(node).or_default().push((Reverse(cost), at));
            }
        }
        let (mut held, mut divisions) = (Vec::from_iter(held), BTreeMap::new());
        held.indirect_sort_by_key(|(node, _)| Reverse(self.load(*node)));
        for (node, mut shares) in held {
            shares.indirect_sort();
            let places = Vec::from_iter(shares.into_iter().map(|(_, at)| at));
            // A range that no node could carry is divided first, so that it need not be measured again after a move.
            divisions.extend(self.choose_range_to_split(node, items, &places, strains.even_load_level(), strains));
            for at in &places {
                if let Some(goal) = self.best_move_off_node(&items[*at], node, strains) {
                    self.adopt_move(&mut items[*at], goal);
                }
            }
            // A range that has to wait may yet make the difference.
            let has_left = |item: &LoadedRange| item.goal.leader.unwrap_or(item.range.leader) != node;
            let is_stuck = places.iter().all(|at| items[*at].is_free || has_left(&items[*at]));
            let least = strains.even_load_level()
                / if is_stuck { SPLIT_THRESHOLD_DIVISORS.1 } else { SPLIT_THRESHOLD_DIVISORS.0 };
            divisions.extend(self.choose_range_to_split(node, items, &places, least, strains));
        }
        divisions
    }

    /// Chooses the first of the items at `places` that costs `node` more than `least`, and that it could shed in pieces.
    fn choose_range_to_split(
        &self,
        node: NodeId,
        items: &mut [LoadedRange],
        places: &[usize],
        least: u64,
        strains: &LoadDeviations,
    ) -> Option<(RangeId, u32)> {
        if !strains.is_overloaded(node, self.load(node)) {
            return None;
        }
        let mut large = places
            .iter()
            .filter(|at| items[**at].range.leader == node && items[**at].leader_and_follower_costs().0 > least);
        let (at, pieces) =
            large.find_map(|at| Some((*at, self.split_piece_count(&items[*at], strains.even_load_level())?)))?;
        items[at].is_free = false;
        Some((items[at].range.id(), pieces))
    }

    /// The number of pieces into which a range can be divided, if a node below the level could lead some.
    fn split_piece_count(&self, item: &LoadedRange, level: u64) -> Option<u32> {
        let (range, load) = (item.range, &item.heat.load);
        let stays_whole = item.heat.home_node().is_some() || self.survey.copied.contains(&range.id());
        let is_divisible = item.is_free && load.is_divisible == Some(true) && !stays_whole;
        let may_vote = |node| range.descriptor.replica_on(node).is_none_or(|it| it.role != ReplicaRole::Learner);
        let mut lighter = self.open.iter().take_while(|(load, _)| *load < level);
        if !is_divisible || !lighter.any(|(_, node)| may_vote(*node) && self.may_lead(range, *node)) {
            return None;
        }
        let pieces = (item.leader_and_follower_costs().0 * PIECE_DIVISOR_AND_MAX_PIECES.0)
            .div_ceil(level.max(1))
            .clamp(2, PIECE_DIVISOR_AND_MAX_PIECES.1);
        Some(pieces.min(load.request_rate() / self.survey.warm) as u32).filter(|pieces| *pieces > 1)
    }

    /// The best move that takes a range's cost, or some of it, off `node`.
    fn best_move_off_node(&self, item: &LoadedRange, node: NodeId, strains: &LoadDeviations) -> Option<LoadMove> {
        let (range, load, level) = (item.range, self.load(node), strains.even_load_level());
        if !item.is_free || load <= level {
            return None;
        }
        let (is_heavy, leads) = (strains.is_overloaded(node, load), node == range.leader);
        let bound = if is_heavy { load } else { level - level / MIN_MOVE_GAIN_DIVISORS.0 };
        let takers = || {
            let lighter = self.open.iter().take_while(move |(load, _)| *load < bound);
            let takers =
                lighter.filter(move |(load, to)| is_heavy || strains.is_underloaded(*to, *load)).map(|(_, to)| *to);
            takers.filter(move |to| !leads || self.may_lead(range, *to))
        };
        takers().next()?;
        let voters = range.voters();
        let transfer =
            takers().find(|to| leads && voters.contains(to)).map(|to| LoadMove { swap: None, leader: Some(to) });
        // The node that a copied range left would only need a copy again.
        let may_give = |from: NodeId| item.can_move_off(from) && !self.survey.copied.contains(&range.id());
        let givers = voters.iter().copied().filter(|from| (leads || *from == node) && may_give(*from));
        let swaps = givers.filter_map(|from| {
            let to =
                takers().find(|to| self.is_near(from, *to) && self.may_swap(range, VoterSwap { from, to: *to }))?;
            Some(LoadMove { swap: Some(VoterSwap { from, to }), leader: leads.then_some(to) })
        });
        // A transfer copies nothing, so it counts double. Among equal swaps, that of a follower needs one transfer less.
        let rank = |goal: LoadMove| {
            let gain = self.balance_gain(item, goal, node, level)? * if goal.swap.is_none() { 2 } else { 1 };
            Some(((gain, goal.swap.is_none_or(|swap| swap.from != range.leader)), goal))
        };
        swaps.chain(transfer).filter_map(rank).max_by_key(|(rank, _)| *rank).map(|(_, goal)| goal)
    }

    /// By how much a goal lowers the sum of the squared loads; `None` unless the nodes that gain stay clearly below `source`.
    fn balance_gain(&self, item: &LoadedRange, goal: LoadMove, source: NodeId, level: u64) -> Option<u128> {
        let after = self.loads_after_move(item, goal);
        let peak = after.iter().filter(|(node, load)| **load > self.load(**node)).map(|(_, load)| *load).max()?;
        let before: u128 = after.keys().map(|node| u128::from(self.load(*node)).pow(2)).sum();
        let gain = before.checked_sub(after.values().map(|load| u128::from(*load).pow(2)).sum())?;
        let moved = self.load(source).saturating_sub(*after.get(&source)?);
        let margin = (level / MIN_MOVE_GAIN_DIVISORS.0).max(moved / MIN_MOVE_GAIN_DIVISORS.1);
        (gain > 0 && peak + margin <= self.load(source)).then_some(gain)
    }
}
