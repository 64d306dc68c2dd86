//! Placement by load, in a model whose leaders report rates that vary by some percent.

use super::super::memory::PlacementPlannerState;
use super::super::survey::{ClusterSurvey, LeaderFitness, NodeState, PlacementOrder, ReportedRange};
use super::super::traffic::{
    LoadReport, LoadReports, MIN_MEASURED_WINDOWS, RangeLoad, WARM_REQUESTS_PER_MINUTE, WINDOW_LENGTH,
};
use super::{Effort, MIB, founded};
use quorate_net::runtime::Instant;
use quorate_storage::{NodeId, ORACLE_RANGE, RangeDescriptor, RangeId, ReplicaRole, Span};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const ROUNDS_PER_WINDOW: u32 = 4;
const USER: usize = 3;

struct Model {
    survey: ClusterSurvey,
    memory: PlacementPlannerState,
    loads: BTreeMap<RangeId, RangeLoad>,
    saturated: BTreeSet<NodeId>,
    now: Instant,
    rng: StdRng,
}

/// So many requests per second from each of these nodes, with an entry for so many in a hundred.
fn load(callers: impl IntoIterator<Item = u64>, rate: u32, entries: u32) -> RangeLoad {
    let callers = Vec::from_iter(callers.into_iter().map(|node| (NodeId(node), 60 * rate)));
    let requests = 60 * rate * callers.len() as u32;
    let entries = requests / 100 * entries;
    RangeLoad {
        requests,
        callers,
        entries,
        keys: entries,
        is_steady: true,
        is_divisible: Some(true),
        ..RangeLoad::default()
    }
}

fn lookups(callers: impl IntoIterator<Item = u64>) -> RangeLoad {
    RangeLoad { is_divisible: Some(false), ..load(callers, 100, 0) }
}

impl Model {
    fn new(nodes: u64, sizes: impl IntoIterator<Item = u64>) -> Model {
        let mut survey = founded(sizes);
        (survey.warm, survey.allows_copies) = (WARM_REQUESTS_PER_MINUTE, true);
        survey.grow_to(3.min(nodes));
        let (memory, loads, saturated) = Default::default();
        let mut model = Model { survey, memory, loads, saturated, now: Instant::now(), rng: StdRng::seed_from_u64(1) };
        (4..=nodes).for_each(|node| model.join(node));
        model
    }

    fn join(&mut self, node: u64) {
        self.survey.nodes.insert(NodeId(node), (NodeState::Live, Default::default()));
    }

    fn range(&self, id: u64) -> &ReportedRange {
        self.survey.ranges.iter().find(|range| range.id().0 == id).unwrap()
    }

    fn nodes_with(&self, id: u64, role: ReplicaRole) -> Vec<u64> {
        self.range(id).nodes_with(role).into_iter().map(|node| node.0).collect()
    }

    fn reports(&mut self) -> LoadReports {
        let report =
            |node| LoadReport { busy: if self.saturated.contains(node) { 100 } else { 0 }, ranges: BTreeMap::new() };
        let mut reports = BTreeMap::from_iter(self.survey.nodes.keys().map(|node| (*node, report(node))));
        for range in &self.survey.ranges {
            let Some(mut load) = self.loads.get(&range.id()).cloned() else { continue };
            let percent = self.rng.random_range(92..=108);
            let rates = [&mut load.requests, &mut load.entries, &mut load.keys].into_iter();
            for rate in rates.chain(load.callers.iter_mut().map(|(_, rate)| rate)) {
                *rate = (u64::from(*rate) * percent / 100) as u32;
            }
            load.generation = range.descriptor.generation;
            let measured = (range.led_for > WINDOW_LENGTH * MIN_MEASURED_WINDOWS as u32).then_some(load);
            reports.entry(range.leader).or_default().ranges.insert(range.id(), measured);
        }
        LoadReports(reports)
    }

    /// Runs the planner for so many seconds, and returns the number of its orders.
    fn run(&mut self, seconds: u32) -> usize {
        let (round, mut count) = (WINDOW_LENGTH / ROUNDS_PER_WINDOW, 0);
        for number in 0..Duration::from_secs(seconds.into()).div_duration_f64(round) as u32 {
            self.now += round;
            self.survey.ranges.iter_mut().for_each(|range| range.led_for = range.led_for.saturating_add(round));
            let reports = number.is_multiple_of(ROUNDS_PER_WINDOW).then(|| self.reports());
            for order in self.memory.plan(self.survey.clone(), reports.as_ref(), self.now).into_values().flatten() {
                count += 1;
                self.obey(order);
            }
        }
        count
    }

    fn obey(&mut self, order: PlacementOrder) {
        let (PlacementOrder::Change(id, _)
        | PlacementOrder::Transfer(id, _)
        | PlacementOrder::Halve(id, _)
        | PlacementOrder::Divide(id, ..)) = order;
        let at = self.survey.ranges.iter().position(|range| range.id() == id).unwrap();
        match order {
            PlacementOrder::Divide(_, _, pieces) => return self.divide(at, pieces),
            PlacementOrder::Halve(..) => return self.divide(at, 2),
            PlacementOrder::Transfer(..) => self.survey.ranges[at].led_for = Duration::ZERO,
            PlacementOrder::Change(..) => {}
        }
        self.survey.obey(order, &mut Effort::default(), &mut BTreeSet::new());
    }

    fn divide(&mut self, at: usize, pieces: u32) {
        let (whole, first_id) = (self.survey.ranges.remove(at), self.survey.ranges.len() as u64 + 1);
        let Span { start, end } = &whole.descriptor.span;
        // No earlier cut has appended as many zeros, so these keys lie before the end.
        let key = |piece: u32| match piece {
            0 => start.clone(),
            _ if piece == pieces => end.clone(),
            _ => [start.clone(), vec![0; whole.descriptor.generation as usize], vec![piece as u8]].concat(),
        };
        let part = self.loads.get(&whole.id()).map(|it| RangeLoad {
            is_steady: true,
            is_divisible: it.is_divisible,
            ..it.per_piece(pieces)
        });
        for piece in (0..pieces).rev() {
            let id = if piece == 0 { whole.id() } else { RangeId(first_id + u64::from(piece)) };
            let (span, generation) = (Span::new(key(piece), key(piece + 1)), whole.descriptor.generation + 1);
            let descriptor = RangeDescriptor { id, span, generation, ..whole.descriptor.clone() };
            let bytes = whole.bytes / u64::from(pieces);
            self.survey
                .ranges
                .insert(at, ReportedRange { descriptor, bytes, led_for: Duration::ZERO, ..whole.clone() });
            self.loads.extend(part.clone().map(|part| (id, part)));
        }
    }

    /// The greatest work of a node over the mean. A request costs its gateway twice what it costs its leader.
    fn unevenness(&self) -> f64 {
        let mut costs = self.survey.loads(|range, node| {
            let load = self.loads.get(&range.id()).cloned().unwrap_or_default();
            let (requests, entries) = (load.request_rate(), u64::from(load.entries));
            if range.leader == node { requests + 6 * entries } else { 4 * entries }
        });
        for (node, cost) in self.survey.nodes.keys().zip(&mut costs) {
            *cost += 2 * self.loads.values().map(|load| load.request_rate_from(*node)).sum::<u64>();
        }
        (costs.iter().max().unwrap() * costs.len() as u64) as f64 / costs.iter().sum::<u64>() as f64
    }

    /// Runs until the cluster has had two minutes, and checks that it then stands still.
    #[track_caller]
    fn settle(&mut self) {
        self.run(120);
        assert_eq!(self.run(100), 0, "{:#?}", self.survey.ranges);
    }
}

#[test]
fn a_busy_table_spreads_over_all_nodes_and_then_over_a_new_one() {
    for (nodes, entries) in [(3, 0), (3, 50), (9, 0), (9, 50), (20, 5)] {
        let mut model = Model::new(nodes, [MIB / 2]);
        model.loads.insert(RangeId(4), load(1..=nodes, 1_000, entries));
        model.settle();
        assert!(model.unevenness() < 1.2, "{nodes} nodes, {entries} %: {}", model.unevenness());
        assert!(model.survey.ranges.len() as u64 <= 5 * nodes, "{} ranges", model.survey.ranges.len());
        model.join(nodes + 1);
        model.settle();
        assert!(model.unevenness() < 1.2, "{nodes} nodes and a new one, {entries} %: {}", model.unevenness());
        assert!(model.survey.leaders().last() > Some(&0), "{:?}", model.survey.leaders());
    }
}

#[test]
fn rates_that_vary_widely_move_nothing_and_hide_no_real_change() {
    let mut model = Model::new(9, [MIB; 27]);
    let mut run_with = |rate: &mut dyn FnMut() -> u32, seconds| {
        model.loads.extend((4..31).map(|id| (RangeId(id), load([id % 9 + 1], rate(), 10))));
        model.run(seconds)
    };
    run_with(&mut || 300, 120);
    // A leader's rates cover several windows, so each error lasts as long.
    let mut rng = StdRng::seed_from_u64(2);
    assert!((0..60).all(|_| run_with(&mut || rng.random_range(220..=380), 12) == 0));
    run_with(&mut || 300, 12);
    assert!(model.unevenness() < 1.15, "{}", model.unevenness());
    model.loads.insert(RangeId(4), load(1..=9, 300, 10));
    assert!(model.unevenness() > 1.4, "{}", model.unevenness());
    model.settle();
    assert!(model.unevenness() < 1.2, "{}", model.unevenness());
}

#[test]
fn no_range_is_divided_where_that_only_costs() {
    let ranges_after = |nodes, load, saturated: &[u64]| {
        let mut model = Model::new(nodes, [MIB]);
        model.loads.insert(RangeId(4), load);
        model.saturated = saturated.iter().copied().map(NodeId).collect();
        model.settle();
        model.survey.ranges.len() - USER
    };
    assert_eq!(ranges_after(3, load([2], 5_000, 10), &[]), 1, "one caller");
    assert_eq!(ranges_after(3, load(1..=3, 25, 10), &[]), 1, "little load");
    assert_eq!(ranges_after(3, load(1..=3, 5_000, 10), &[1, 2, 3]), 1, "no room");
    assert_eq!(ranges_after(2, load(1..=2, 5_000, 10), &[]), 1, "one voter, and no other place");
    assert_eq!(ranges_after(5, RangeLoad { is_divisible: Some(false), ..load(1..=5, 5_000, 10) }, &[]), 1, "a hot row");
}

#[test]
fn the_node_of_the_oracle_sheds_its_ranges() {
    let mut model = Model::new(9, [0; 24]);
    model.loads.extend((4..28).map(|id| (RangeId(id), load(1..=9, 100, 0))));
    model.loads.insert(ORACLE_RANGE, load([1], 10_000, 0));
    model.settle();
    assert_eq!(model.survey.leaders()[model.range(2).leader.0 as usize - 1], 0, "{:?}", model.survey.leaders());
}

#[test]
fn ranges_go_to_their_callers_and_stay_whatever_their_sizes() {
    for factor in [1, 3, 5] {
        let mut model = Model::new(9, (0..9).map(|at| (1 + 7 * at) * MIB));
        model.survey.replication_factor = factor;
        for shift in [0, 4] {
            let home = |id: u64| (id + shift) % 9 + 1;
            model.loads.extend((4..13).map(|id| (RangeId(id), load([home(id)], 500, 3))));
            model.settle();
            assert!((4..13).all(|id| model.range(id).leader.0 == home(id)), "{:#?}", model.survey.ranges);
            assert_eq!((model.survey.ranges.len(), model.survey.shape()), (USER + 9, [factor, 0]));
            model.loads.clear();
            model.run(100);
            assert!((4..13).all(|id| model.range(id).leader.0 == home(id)), "a pause of the clients moves no leader");
        }
    }
}

#[test]
fn an_idle_range_does_not_chase_the_sizes_of_warm_ones() {
    let mut model = Model::new(6, [40, 40, 40, 40, 40, 40, 2].map(|size| size * MIB));
    model.loads.extend((4..10).map(|id| (RangeId(id), load([id - 3], 500, 10))));
    model.settle();
    for _ in 0..20 {
        // Old versions gather until a compaction drops them.
        for range in &mut model.survey.ranges[USER..USER + 6] {
            range.bytes = model.rng.random_range(36..=44) * MIB;
        }
        assert_eq!(model.run(10), 0);
    }
}

#[test]
fn a_caller_gets_no_more_than_its_disk_should_hold() {
    let mut model = Model::new(6, [500 * MIB; 24]);
    model.survey.range_size = 512 * MIB;
    model.run(40);
    model.loads.extend((4..28).map(|id| (RangeId(id), load([5], 100, 0))));
    model.settle();
    let held = model.survey.loads(|range, _| u64::from(range.bytes > 0))[4];
    assert!((16..=18).contains(&held), "{held} replicas, and the mean is 12");
}

#[test]
fn localities_and_health_outrank_callers() {
    let mut model = Model::new(6, [MIB; 2]);
    for (node, zone) in (1..).zip("abcabc".chars()) {
        model.survey.nodes.insert(NodeId(node), (NodeState::Live, format!("zone={zone}").parse().unwrap()));
    }
    model.survey.unfit.insert(NodeId(5), LeaderFitness::BadlyLinked);
    model.loads.extend([(RangeId(4), load([4], 500, 10)), (RangeId(5), load([5], 500, 10))]);
    model.settle();
    assert_eq!(model.range(4).leader, NodeId(4));
    assert_ne!(model.range(5).leader, NodeId(5));
    for id in [4, 5] {
        assert_eq!(BTreeSet::from_iter(model.nodes_with(id, ReplicaRole::Voter).iter().map(|node| node % 3)).len(), 3);
    }
    model.survey.preferred = "zone=c".parse().unwrap();
    model.settle();
    assert!([4, 5].iter().all(|id| model.range(*id).leader.0.is_multiple_of(3)));
}

#[test]
fn clients_that_take_turns_move_a_range_ever_more_seldom() {
    let (mut model, mut moves) = (Model::new(3, [MIB]), 0);
    for turn in 0..40 {
        model.loads.insert(RangeId(4), load([2 + turn % 2], 500, 0));
        moves += model.run(16);
    }
    assert!((3..=7).contains(&moves), "{moves}");
}

/// Six nodes that all read r4, with a copy on each that has no voter.
fn with_copies() -> Model {
    let mut model = Model::new(6, [10 * MIB]);
    model.survey.ranges[USER].is_indivisible = true;
    model.loads.insert(RangeId(4), lookups(1..=6));
    model.settle();
    assert_eq!(model.nodes_with(4, ReplicaRole::Learner).len(), 3);
    model
}

#[test]
fn copies_outlast_their_planner_and_its_timeout_for_learners() {
    let mut model = with_copies();
    // Nodes with a copy send few requests.
    model.loads.insert(RangeId(4), load(1..=6, 1, 0));
    model.memory.reset_transient_state();
    assert_eq!(model.run(700), 0);
    assert_eq!(model.memory.copies.known_copies().len(), 3);
}

#[test]
fn copies_go_when_reads_end_or_writes_begin_or_the_range_grows() {
    let changes: [fn(&mut Model); 3] = [
        |model| model.loads.clear(),
        |model| drop(model.loads.insert(RangeId(4), RangeLoad { entries: 600, ..lookups(1..=6) })),
        |model| model.survey.ranges[USER].bytes = 100 * MIB,
    ];
    for change in changes {
        let mut model = with_copies();
        change(&mut model);
        model.settle();
        assert_eq!(model.survey.shape(), [3, 0]);
    }
}

#[test]
fn a_copy_replaces_a_lost_voter_and_leaves_with_its_node() {
    let mut model = with_copies();
    let (leader, learners) = (model.range(4).leader.0, model.nodes_with(4, ReplicaRole::Learner));
    let lost = model.nodes_with(4, ReplicaRole::Voter).into_iter().find(|node| *node != leader).unwrap();
    model.survey.nodes.get_mut(&NodeId(lost)).unwrap().0 = NodeState::Dead;
    model.survey.nodes.get_mut(&NodeId(learners[0])).unwrap().0 = NodeState::Leaving;
    model.settle();
    assert_eq!([ReplicaRole::Voter, ReplicaRole::Learner].map(|role| model.nodes_with(4, role).len()), [3, 1]);
    assert!([lost, learners[0]].iter().all(|node| model.range(4).descriptor.replica_on(NodeId(*node)).is_none()));
}

#[test]
fn a_node_has_few_copies_and_none_of_a_load_that_cuts_can_share() {
    let copies = |size, load: RangeLoad| {
        let mut model = Model::new(9, [size; 36]);
        model.run(10);
        model.loads.extend((4..40).map(|id| (RangeId(id), load.clone())));
        model.run(20);
        let is_copy = |range: &ReportedRange, node| range.nodes_with(ReplicaRole::Learner).contains(&node);
        model.survey.loads(|range, node| u64::from(is_copy(range, node))).into_iter().max().unwrap()
    };
    assert_eq!(
        [copies(0, lookups(1..=9)), copies(60 * MIB, lookups(1..=9)), copies(0, load(1..=9, 100, 0))],
        [16, 4, 0]
    );
}
