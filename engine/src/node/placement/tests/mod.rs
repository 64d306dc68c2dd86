//! The pure planner against a model cluster that carries out every order at once.

mod cuts;
mod disks;
mod load;

use super::leaders::{CALLER_VOTES_TO_ATTRACT_LEADER, CALLER_VOTES_TO_KEEP_LEADER};
use super::planner::round_pause;
use super::survey::{ClusterSurvey, LeaderFitness, NodeState, PlacementOrder, ReportedRange};
use quorate_storage::range::ReplicaChange;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId, ReplicaRole, Span};
use std::collections::BTreeSet;
use std::time::Duration;

const MIB: u64 = 1 << 20;

/// The work that the cluster needed to settle.
#[derive(Debug, Default)]
struct Effort {
    time: Duration,
    copies: usize,
    /// Replicas that went to a node which the range had left.
    returns: usize,
    /// The numbers of voters that ranges had on the way.
    voters: BTreeSet<usize>,
}

/// Node 1 with the system's ranges and user ranges of these sizes.
fn founded(sizes: impl IntoIterator<Item = u64>) -> ClusterSurvey {
    let key = |at: u64| [&[0x10][..], &at.to_be_bytes()].concat();
    let range = |(id, bytes)| {
        let replicas = vec![ReplicaDescriptor { node: NodeId(1), replica: ReplicaId(1), role: ReplicaRole::Voter }];
        let (span, next_replica) = (Span::new(key(id), key(id + 1)), ReplicaId(2));
        let descriptor = RangeDescriptor { id: RangeId(id), span, generation: 1, conf_ver: 1, replicas, next_replica };
        ReportedRange {
            descriptor,
            leader: NodeId(1),
            led_for: Duration::MAX,
            bytes,
            is_indivisible: false,
            rate: 0,
            caller: (NodeId(0), 0),
        }
    };
    let mut ranges: Vec<ReportedRange> = (1..).zip([0; 3].into_iter().chain(sizes)).map(range).collect();
    ranges[0].descriptor.span.start = vec![0x01];
    ranges.last_mut().unwrap().descriptor.span.end = vec![0xff];
    ClusterSurvey { ranges, replication_factor: 3, range_size: 64 * MIB, is_central: true, ..ClusterSurvey::default() }
}

impl ClusterSurvey {
    fn grow_to(&mut self, nodes: u64) -> Effort {
        for node in 1..=nodes {
            self.nodes.entry(NodeId(node)).or_insert((NodeState::Live, Default::default()));
        }
        self.settle()
    }

    fn set(&mut self, node: u64, state: NodeState) -> Effort {
        self.nodes.get_mut(&NodeId(node)).unwrap().0 = state;
        self.settle()
    }

    fn settle(&mut self) -> Effort {
        let (mut effort, mut left) = (Effort::default(), BTreeSet::new());
        for _ in 0..1000 {
            let orders = Vec::from_iter(self.plan_orders().into_iter().flatten());
            if orders.is_empty() {
                return effort;
            }
            effort.time += round_pause(self.ranges.len(), true);
            orders.into_iter().for_each(|order| self.obey(order, &mut effort, &mut left));
        }
        panic!("no rest: {:?}", self.plan_orders());
    }

    fn obey(&mut self, order: PlacementOrder, effort: &mut Effort, left: &mut BTreeSet<(RangeId, NodeId)>) {
        let (PlacementOrder::Change(id, _)
        | PlacementOrder::Transfer(id, _)
        | PlacementOrder::Halve(id, _)
        | PlacementOrder::Divide(id, ..)) = order;
        let new_id = RangeId(self.ranges.len() as u64 + 1);
        let range = self.ranges.iter_mut().find(|range| range.id() == id).unwrap();
        match order {
            // The planner looks at keys only to see that no range is missing, so the new half may be an empty span at the end.
            PlacementOrder::Halve(..) | PlacementOrder::Divide(..) => {
                range.bytes /= 2;
                let descriptor =
                    RangeDescriptor { id: new_id, span: Span::new([0xff], [0xff]), ..range.descriptor.clone() };
                let half = ReportedRange { descriptor, ..range.clone() };
                return self.ranges.push(half);
            }
            PlacementOrder::Transfer(_, choices) => range.leader = choices[0],
            PlacementOrder::Change(_, change) => {
                let entered = range.descriptor.enter_change(&change).unwrap();
                range.descriptor = entered.leave_joint().unwrap_or(entered);
                for step in change.changes {
                    match step {
                        ReplicaChange::AddLearner(node) => {
                            effort.copies += 1;
                            effort.returns += usize::from(left.contains(&(id, node)));
                        }
                        ReplicaChange::Remove(node) => drop(left.insert((id, node))),
                        ReplicaChange::Promote(_) => {}
                    }
                }
            }
        }
        let voters = range.nodes_with(ReplicaRole::Voter);
        assert!(voters.contains(&range.leader), "{range:?}");
        effort.voters.insert(voters.len());
    }

    /// The numbers of voters and learners, which must be the same in all ranges.
    fn shape(&self) -> [usize; 2] {
        let shape =
            |range: &ReportedRange| [ReplicaRole::Voter, ReplicaRole::Learner].map(|role| range.nodes_with(role).len());
        assert!(self.ranges.iter().all(|range| shape(range) == shape(&self.ranges[0])), "{self:?}");
        shape(&self.ranges[0])
    }

    /// For each node, the sum of `weigh` over its replicas.
    fn loads(&self, weigh: impl Fn(&ReportedRange, NodeId) -> u64) -> Vec<u64> {
        let on = |node| self.ranges.iter().filter(move |range| range.descriptor.replica_on(node).is_some());
        self.nodes.keys().map(|node| on(*node).map(|range| weigh(range, *node)).sum()).collect()
    }

    fn leaders(&self) -> Vec<u64> {
        self.loads(|range, node| u64::from(range.leader == node && range.descriptor.id.0 > 3))
    }
}

#[track_caller]
fn assert_even(loads: &[u64], percent: u64) {
    let mean = loads.iter().sum::<u64>() / loads.len() as u64;
    assert!(loads.iter().all(|load| load.abs_diff(mean) * 100 <= mean * percent), "{loads:?}");
}

#[test]
fn the_number_of_voters_is_never_even() {
    let mut cluster = founded([0; 6]);
    cluster.replication_factor = 5;
    for (nodes, shape) in [(1, [1, 0]), (2, [1, 1]), (3, [3, 0]), (4, [3, 1]), (5, [5, 0]), (6, [5, 0])] {
        assert!(cluster.grow_to(nodes).voters.iter().all(|voters| voters % 2 == 1));
        assert_eq!(cluster.shape(), shape, "{nodes} nodes");
    }
    for factor in [3, 1, 5] {
        cluster.replication_factor = factor;
        cluster.settle();
        assert_eq!(cluster.shape(), [factor, 0]);
    }
}

#[test]
fn a_dead_voter_stays_until_there_is_a_replacement() {
    let mut cluster = founded([0]);
    cluster.grow_to(3);
    cluster.set(3, NodeState::Dead);
    assert_eq!(cluster.loads(|_, _| 1), [4, 4, 4]);
    cluster.set(3, NodeState::Suspect);
    assert_eq!(cluster.grow_to(4).copies, 0, "it may come back");
    assert_eq!(cluster.set(3, NodeState::Dead).voters, [3].into());
    assert_eq!(cluster.loads(|_, _| 1), [4, 4, 0, 4]);
}

#[test]
fn a_lone_voter_leaves() {
    let mut cluster = founded([0]);
    cluster.grow_to(2);
    cluster.set(1, NodeState::Leaving);
    assert_eq!((cluster.loads(|_, _| 1), cluster.shape()), (vec![0, 4], [1, 0]));
}

#[test]
fn a_stalled_learner_is_given_up_for_another_node() {
    let mut cluster = founded([0]);
    cluster.grow_to(2);
    cluster.stalled.insert((RangeId(4), NodeId(2)));
    cluster.grow_to(4);
    assert_eq!(cluster.ranges[3].nodes_with(ReplicaRole::Voter), [1, 3, 4].map(NodeId));
}

#[test]
fn many_small_ranges_do_not_hide_a_few_large_ones() {
    let mut cluster = founded([0; 200].into_iter().chain([33, 40, 50, 36, 60, 45].map(|size| size * MIB)));
    cluster.grow_to(3);
    assert_eq!(cluster.grow_to(4).returns, 0);
    assert_even(&cluster.loads(|range, _| range.bytes), 15);
    assert_even(&cluster.loads(|_, _| 1), 6);
    assert_even(&cluster.leaders(), 10);
}

#[test]
fn ranges_too_large_to_even_nodes_out_are_halved() {
    for sizes in [&[60][..], &[40, 40], &[33, 40, 50, 36, 60]] {
        let mut cluster = founded(sizes.iter().map(|size| size * MIB));
        cluster.grow_to(3);
        assert_eq!(cluster.ranges.len(), 3 + sizes.len(), "every node holds everything");
        cluster.grow_to(4);
        assert_even(&cluster.loads(|range, _| range.bytes), 15);
        assert!(cluster.ranges.len() <= 3 + sizes.len() + 4, "{cluster:?}");
    }
}

#[test]
fn a_range_that_no_key_divides_is_passed_over() {
    let mut cluster = founded([60 * MIB]);
    cluster.ranges[3].is_indivisible = true;
    cluster.grow_to(4);
    assert_eq!(cluster.ranges.len(), 4);
}

#[test]
fn nothing_is_balanced_while_a_range_is_unreported() {
    let mut cluster = founded([0; 20]);
    cluster.grow_to(3);
    cluster.ranges.pop();
    assert_eq!(cluster.grow_to(4).copies, 0);
}

#[test]
fn replicas_spread_over_zones_and_are_even_inside_each() {
    let mut cluster = founded([0; 57]);
    for (node, zone) in (1..).zip("aaabbc".chars()) {
        cluster.nodes.insert(NodeId(node), (NodeState::Live, format!("region=eu,zone={zone}").parse().unwrap()));
        cluster.settle();
    }
    let loads = cluster.loads(|_, _| 1);
    for zone in [&loads[..3], &loads[3..5], &loads[5..]] {
        assert_eq!(zone.iter().sum::<u64>(), 60, "{loads:?}");
        assert_even(zone, 10);
    }
}

#[test]
fn former_copies_bring_no_two_voters_into_one_zone() {
    for lost in [None, Some(3)] {
        let mut cluster = founded([0]);
        let join = |cluster: &mut ClusterSurvey, node: u64, zone: char| {
            cluster.nodes.insert(NodeId(node), (NodeState::Live, format!("zone={zone}").parse().unwrap()));
        };
        (1..).zip("abc".chars()).for_each(|(node, zone)| join(&mut cluster, node, zone));
        cluster.settle();
        for (node, zone) in (4..).zip("abbc".chars()) {
            join(&mut cluster, node, zone);
            let order = cluster.ranges[3].change_replicas_order([ReplicaChange::AddLearner(NodeId(node))]);
            cluster.obey(order, &mut Effort::default(), &mut BTreeSet::new());
        }
        if let Some(lost) = lost {
            cluster.nodes.get_mut(&NodeId(lost)).unwrap().0 = NodeState::Dead;
        }
        for _ in 0..10 {
            for order in cluster.plan_orders().into_iter().flatten() {
                cluster.obey(order, &mut Effort::default(), &mut BTreeSet::new());
            }
            let voters = cluster.ranges[3].voters();
            assert!(voters.iter().all(|voter| cluster.locality_overlap_cost(*voter, &voters) == 0), "{voters:?}");
        }
        cluster.settle();
        assert_eq!(cluster.shape(), [3, 0]);
    }
}

#[test]
fn leaders_follow_callers_then_counts_and_leave_a_draining_node() {
    let mut cluster = founded([0; 6]);
    cluster.grow_to(3);
    assert_eq!(cluster.leaders(), [2, 2, 2]);
    for (votes, rate, leaders) in [
        (CALLER_VOTES_TO_KEEP_LEADER, 0, [2, 2, 2]),
        (CALLER_VOTES_TO_ATTRACT_LEADER, 0, [0, 6, 0]),
        (CALLER_VOTES_TO_KEEP_LEADER, 500, [0, 6, 0]),
        (0, 500, [2, 2, 2]),
    ] {
        cluster.ranges.iter_mut().for_each(|range| (range.caller, range.rate) = ((NodeId(2), votes), rate));
        cluster.settle();
        assert_eq!(cluster.leaders(), leaders, "{votes} votes, {rate} requests a second");
    }
    assert_eq!(cluster.set(2, NodeState::Draining).copies, 0);
    assert_eq!(cluster.leaders(), [3, 0, 3]);
}

#[test]
fn a_caller_that_uses_many_ranges_a_little_attracts_their_leaders() {
    let mut cluster = founded([0; 30]);
    cluster.grow_to(3);
    cluster.ranges.iter_mut().for_each(|range| (range.caller, range.rate) = ((NodeId(2), 5), 2));
    cluster.settle();
    assert_eq!(cluster.leaders(), [0, 30, 0]);
}

/// Three nodes become fifty. One range in twenty is large.
#[test]
fn fifty_nodes_settle() {
    let ranges = 1000;
    let mut cluster = founded((0..ranges).map(|at| if at % 20 == 0_u64 { (32 + at % 31) * MIB } else { 0 }));
    cluster.grow_to(3);
    let effort = cluster.grow_to(50);
    assert!(effort.time < Duration::from_secs(300) && effort.copies as u64 <= 3 * ranges, "{effort:?}");
    // Moves are chosen one by one, so a node may give up slightly too much.
    assert!(effort.returns * 200 < effort.copies, "{effort:?}");
    assert_eq!(cluster.shape(), [3, 0]);
    assert_even(&cluster.loads(|_, _| 1), 10);
}

impl ClusterSurvey {
    /// Damages the present replicas of these nodes.
    fn damage(&mut self, nodes: &[u64]) {
        for node in nodes.iter().copied().map(NodeId) {
            let own = |range: &ReportedRange| Some((range.descriptor.id, range.descriptor.replica_on(node)?.replica));
            self.damaged.insert(node, self.ranges.iter().filter_map(own).collect());
        }
    }

    fn damaged_replicas(&self) -> usize {
        let of = |range: &ReportedRange| {
            range.descriptor.replicas.iter().filter(|it| self.is_damaged(range, it.node)).count()
        };
        self.ranges.iter().map(of).sum()
    }
}

#[test]
fn damaged_replicas_are_replaced_only_beside_a_sound_majority() {
    let mut cluster = founded([10 * MIB; 3]);
    cluster.grow_to(3);
    cluster.damage(&[1]);
    assert_eq!((cluster.set(2, NodeState::Suspect).copies, cluster.damaged_replicas()), (0, 6));
    assert!(cluster.ranges.iter().all(|range| range.leader == NodeId(3)));
    assert_eq!((cluster.set(2, NodeState::Live).copies, cluster.damaged_replicas()), (6, 0));

    cluster.damage(&[1, 3]);
    assert_eq!((cluster.settle().copies, cluster.damaged_replicas()), (0, 12));
    cluster.grow_to(4);
    assert_eq!(cluster.damaged_replicas(), 0, "a new node makes up the majority");
    assert!(cluster.ranges.iter().all(|range| range.nodes_with(ReplicaRole::Voter).len() == 3));
}

#[test]
fn a_damaged_voter_stays_until_a_spare_node_has_taken_its_place() {
    let mut cluster = founded([10 * MIB; 3]);
    cluster.grow_to(4);
    cluster.set(4, NodeState::Dead);
    cluster.damage(&[1]);
    assert_eq!((cluster.set(4, NodeState::Suspect).copies, cluster.damaged_replicas()), (0, cluster.ranges.len()));
    assert_eq!((cluster.set(4, NodeState::Live).voters, cluster.damaged_replicas()), ([3].into(), 0));
}

#[test]
fn fitness_outranks_the_preferred_locality_and_callers() {
    let mut cluster = founded([MIB; 4]);
    cluster.grow_to(3);
    cluster.preferred = "zone=a".parse().unwrap();
    cluster.nodes.get_mut(&NodeId(1)).unwrap().1 = cluster.preferred.clone();
    cluster.ranges.iter_mut().for_each(|range| range.caller = (NodeId(1), CALLER_VOTES_TO_ATTRACT_LEADER));
    let mut leaders_with = |unfit: &[(u64, LeaderFitness)]| {
        cluster.unfit = unfit.iter().map(|(node, fitness)| (NodeId(*node), *fitness)).collect();
        cluster.settle();
        Vec::from_iter(BTreeSet::from_iter(cluster.ranges.iter().map(|range| range.leader.0)))
    };
    assert_eq!(leaders_with(&[]), [1]);
    assert_eq!(leaders_with(&[(1, LeaderFitness::Recovering)]), [1], "it keeps what it leads");
    assert_eq!(leaders_with(&[1, 2, 3].map(|node| (node, LeaderFitness::BadlyLinked))), [1], "no other is better");
    assert_eq!(leaders_with(&[(1, LeaderFitness::Sick), (2, LeaderFitness::BadlyLinked)]), [3]);
    assert_eq!(leaders_with(&[(1, LeaderFitness::Recovering)]), [2, 3]);
    assert_eq!(leaders_with(&[]), [1]);
}
