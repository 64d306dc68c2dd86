//! The planner's input and its orders, as plain data.

use super::leader_proximity::GatewayReports;
use super::{Locality, leaders, replicas};
use crate::node::health::machines::{DiskReport, DiskRoom};
use crate::node::upkeep::space::FreeSpaceLevel;
use bincode::{Decode, Encode};
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_storage::range::{MemberChange, ReplicaChange};
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaId, ReplicaRole};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A node's state, which decides whether it gains or loses replicas and leaderships.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeState {
    /// Takes replicas and leaderships.
    Live,
    /// About to stop: keeps its replicas, and gives up its leaderships.
    Draining,
    /// Silent, but may come back: keeps its replicas.
    Suspect,
    /// Being decommissioned: its replicas go to other nodes.
    Leaving,
    /// Silent for too long: its replicas are replaced.
    Dead,
    /// Removed from the cluster.
    Gone,
}

impl NodeState {
    /// Whether the node keeps its replicas.
    pub(crate) fn keeps_replicas(self) -> bool {
        matches!(self, NodeState::Live | NodeState::Draining | NodeState::Suspect)
    }
}

/// How well a live node can lead, best first. It outranks localities, distance, callers and balance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LeaderFitness {
    #[default]
    Fit,
    /// Was unfit a short while ago: keeps its leaderships, but gains none.
    Recovering,
    /// Some nodes reach it late, or only through others: hands its leaderships over.
    BadlyLinked,
    /// Much slower than the others: loses its leaderships, by force if need be.
    Sick,
}

/// The number of voters among this many replicas. It is odd: an even number tolerates no more failures, and has one more
/// node that can fail.
pub(crate) fn voter_count_for(replicas: usize) -> usize {
    replicas.saturating_sub(1) | 1
}

/// A node's answer to a survey.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct SurveyReport {
    pub(crate) draining: bool,
    pub(crate) ranges: Vec<ReportedRange>,
}

/// A range as its leader reports it.
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct ReportedRange {
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) leader: NodeId,
    pub(crate) led_for: Duration,
    pub(crate) bytes: u64,
    /// No key was found to split it at since it was last written, or only one that divides the writes of its transactions.
    pub(crate) is_indivisible: bool,
    /// Requests per second.
    pub(crate) rate: u64,
    /// The node that most requests come from, and its votes: see [`quorate_txn::DominantRequester`].
    pub(crate) caller: (NodeId, u32),
}

impl ReportedRange {
    pub(super) fn id(&self) -> RangeId {
        self.descriptor.id
    }

    /// The order that changes the present members.
    pub(super) fn change_replicas_order(&self, changes: impl IntoIterator<Item = ReplicaChange>) -> PlacementOrder {
        let change = MemberChange { conf_ver: self.descriptor.conf_ver, changes: changes.into_iter().collect() };
        PlacementOrder::Change(self.id(), change)
    }

    /// The nodes of all replicas but the learners.
    pub(super) fn voters(&self) -> Vec<NodeId> {
        self.descriptor
            .replicas
            .iter()
            .filter(|it| it.role != ReplicaRole::Learner)
            .map(|replica| replica.node)
            .collect()
    }

    pub(super) fn nodes_with(&self, role: ReplicaRole) -> Vec<NodeId> {
        self.descriptor.replicas.iter().filter(|replica| replica.role == role).map(|replica| replica.node).collect()
    }
}

/// One step for one range, sent to its leader.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum PlacementOrder {
    Change(RangeId, MemberChange),
    /// Hand the leadership to the first of these nodes that keeps up.
    Transfer(RangeId, Vec<NodeId>),
    /// Split the range in the middle, if it still has this generation.
    Halve(RangeId, u64),
    /// Cut the range into so many pieces of equal load, if it still has this generation. Known since `Feature::LoadReports`.
    Divide(RangeId, u64, u32),
}

/// The replacement of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct VoterSwap {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
}

/// A move for load. The default one changes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LoadMove {
    pub(super) swap: Option<VoterSwap>,
    pub(super) leader: Option<NodeId>,
}

/// The demands that a range's load makes on its placement.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PlacementRequirements {
    /// The range is placed by load, not by bytes and counts.
    pub(super) is_warm: bool,
    /// One of its nodes is too full for that.
    pub(super) is_cramped: bool,
    /// The main caller, which keeps its replica.
    pub(super) home: Option<NodeId>,
    pub(super) goal: LoadMove,
}

/// The cluster at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct ClusterSurvey {
    pub(super) nodes: BTreeMap<NodeId, (NodeState, Locality)>,
    /// The nodes that are not fit.
    pub(super) unfit: BTreeMap<NodeId, LeaderFitness>,
    /// The disks of the nodes that have told of them.
    pub(super) disks: BTreeMap<NodeId, DiskReport>,
    /// In key order.
    pub(super) ranges: Vec<ReportedRange>,
    pub(super) replication_factor: usize,
    /// A larger range is about to be split.
    pub(super) range_size: u64,
    /// Learners that have not caught up for a long time.
    pub(super) stalled: BTreeSet<(RangeId, NodeId)>,
    /// The replicas that each node has found damaged.
    pub(super) damaged: BTreeMap<NodeId, BTreeSet<(RangeId, ReplicaId)>>,
    pub(super) geography: GatewayReports,
    /// The leaders whose move to a nearer node is due.
    pub(super) due: BTreeMap<RangeId, NodeId>,
    /// The locality in which leaders belong, whatever their clients do. The default one includes every node.
    pub(super) preferred: Locality,
    /// Whether other nodes report to this planner. In a cluster with older releases each node only repairs what it leads.
    pub(super) is_central: bool,
    /// The requests per minute from which on a range is warm.
    pub(super) warm: u64,
    /// Whether the cluster's version has copies.
    pub(super) allows_copies: bool,
    /// The ranges with copies, which their descriptors here do not show.
    pub(super) copied: BTreeSet<RangeId>,
    pub(super) wishes: BTreeMap<RangeId, PlacementRequirements>,
    /// The ranges to divide for their load, each with its number of pieces.
    pub(super) divisions: BTreeMap<RangeId, u32>,
}

impl ClusterSurvey {
    /// One step or none for each range.
    pub(super) fn plan_orders(&self) -> Vec<Option<PlacementOrder>> {
        let mut steps = replicas::plan_replica_changes(self);
        leaders::plan_leader_transfers(self, &mut steps);
        for (range, step) in self.ranges.iter().zip(&mut steps).filter(|(_, step)| step.is_none()) {
            let pieces = self.divisions.get(&range.id());
            *step = pieces.map(|pieces| PlacementOrder::Divide(range.id(), range.descriptor.generation, *pieces));
        }
        steps
    }

    pub(super) fn requirements_for(&self, range: &ReportedRange) -> PlacementRequirements {
        self.wishes.get(&range.id()).copied().unwrap_or_default()
    }

    /// The cost of the failure domains that `node` shares with the `others`.
    pub(super) fn locality_overlap_cost(&self, node: NodeId, others: &[NodeId]) -> u64 {
        let locality = |node: &NodeId| self.nodes.get(node).map(|(_, locality)| locality);
        let Some(own) = locality(&node) else { return 0 };
        others.iter().filter(|other| **other != node).filter_map(locality).map(|other| own.overlap_cost(other)).sum()
    }

    pub(super) fn state(&self, node: NodeId) -> NodeState {
        self.nodes.get(&node).map_or(NodeState::Suspect, |(state, _)| *state)
    }

    pub(super) fn fitness(&self, node: NodeId) -> LeaderFitness {
        self.unfit.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn room_for(&self, node: NodeId, bytes: u64) -> DiskRoom {
        self.disks.get(&node).map_or(DiskRoom::Ample, |disk| disk.room_for(bytes))
    }

    /// Whether a node has so little free space that it gives up replicas.
    pub(super) fn is_short_of_space(&self, node: NodeId) -> bool {
        self.disks.get(&node).is_some_and(|disk| disk.level >= FreeSpaceLevel::Short)
    }

    /// Whether a node may be given load.
    pub(super) fn is_fit(&self, node: NodeId) -> bool {
        self.state(node) == NodeState::Live && self.fitness(node) == LeaderFitness::Fit
    }

    /// Those of `nodes` that are live.
    pub(super) fn live_nodes_among(&self, nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
        nodes.into_iter().filter(|node| self.state(*node) == NodeState::Live).collect()
    }

    pub(super) fn is_damaged(&self, range: &ReportedRange, node: NodeId) -> bool {
        let (damaged, replica) = (self.damaged.get(&node), range.descriptor.replica_on(node));
        damaged.zip(replica).is_some_and(|(damaged, it)| damaged.contains(&(range.descriptor.id, it.replica)))
    }

    /// The nodes of the live voters that are not damaged.
    pub(super) fn healthy_voters(&self, range: &ReportedRange) -> Vec<NodeId> {
        self.live_nodes_among(
            range.nodes_with(ReplicaRole::Voter).into_iter().filter(|node| !self.is_damaged(range, *node)),
        )
    }

    pub(super) fn is_preferred(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|(_, locality)| locality.is_within(&self.preferred))
    }

    /// The sound voters that may lead: the fittest, and among them those in the preferred locality, if there are any.
    pub(super) fn eligible_leaders(&self, range: &ReportedRange) -> Vec<NodeId> {
        let mut voters = self.healthy_voters(range);
        let best = voters.iter().map(|node| self.fitness(*node)).min();
        voters.retain(|node| Some(self.fitness(*node)) == best);
        if voters.iter().any(|node| self.is_preferred(*node)) {
            voters.retain(|node| self.is_preferred(*node));
        }
        voters
    }

    /// The number of replicas of a range when no change is in progress.
    pub(super) fn target_replica_count(&self) -> usize {
        self.nodes.values().filter(|(state, _)| state.keeps_replicas()).count().clamp(1, self.replication_factor)
    }

    /// Whether every range was reported. If not, the loads of nodes are unknown, and nothing is balanced.
    pub(super) fn is_complete(&self) -> bool {
        let spans = || self.ranges.iter().map(|range| &range.descriptor.span);
        let starts = spans().map(|span| span.start.as_slice()).chain([[END_PREFIX].as_slice()]);
        let ends = [[DIRECTORY_PREFIX].as_slice()].into_iter().chain(spans().map(|span| span.end.as_slice()));
        self.is_central && starts.eq(ends)
    }
}
