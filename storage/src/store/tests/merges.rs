//! Merges: on equal and on different members, over crashes, with replicas that lag, and offers that come twice.

use super::world::*;
use crate::engine::Engine;
use crate::keys::local_key;
use crate::mutation::assert_bug_detected;
use crate::range::merge::{self, SealedRange};
use crate::range::{AdminAction, MemberChange, ReplicaChange, local};
use crate::store::salvage::SurvivingStore;
use crate::store::{ChangeOutcome, StoreEvent, StoreSettings};
use crate::{Command, Keyspace, NodeId, Op, ProposalOutcome, RangeId, Span};
use std::sync::Arc;
use tokio::sync::oneshot::channel;

const RIGHT: RangeId = RangeId(9);
const NEWER: RangeId = RangeId(10);

/// Two ranges on nodes 1 to 3, cut at `m` and led by node 1, with the rows `a` and `x`.
fn two_ranges(nodes: u64, settings: StoreSettings) -> World {
    let mut world = World::new(nodes, &[1, 2, 3], settings);
    world.give(NodeId(1), vec![StoreEvent::Campaign { range: R }]);
    assert_applied(&world.split("m", RIGHT));
    world.write(R, vec![put("a", "1")]);
    world.write(RIGHT, vec![put("x", "1")]);
    world.tick(5);
    world
}

#[track_caller]
fn assert_applied(outcome: &ProposalOutcome) {
    assert!(matches!(outcome, ProposalOutcome::Applied { .. }), "{outcome:?}");
}

fn run(world: &mut World, range: RangeId, ops: Vec<Op>, admin: Option<AdminAction>) -> ProposalOutcome {
    let leader = world.elect(range);
    let command = Command { admin, ..world.command(leader, range, ops) };
    world.propose(leader, range, command)
}

/// Seals a range; returns what its leader offers.
fn seal(world: &mut World, range: RangeId) -> (SealedRange, Vec<Op>) {
    assert_applied(&run(world, range, vec![], Some(AdminAction::Seal)));
    let leader = world.elect(range);
    let view = world.nodes[&leader].engine.view();
    let sealed = SealedRange::read(view.as_ref(), range).unwrap().unwrap();
    let content = merge::read_span_content(view.as_ref(), &sealed.span, usize::MAX).unwrap().unwrap();
    (sealed, content)
}

fn absorb(world: &mut World, (sealed, content): (SealedRange, Vec<Op>)) -> ProposalOutcome {
    run(world, R, content, Some(AdminAction::Absorb(sealed)))
}

fn merge(world: &mut World) {
    let offer = seal(world, RIGHT);
    assert_applied(&absorb(world, offer));
}

fn note_flushed(world: &mut World) {
    world.write(R, vec![Op::Delete { keyspace: Keyspace::Local, key: local_key(R, merge::UNFLUSHED_FLAG_SUFFIX) }]);
}

fn change(world: &mut World, range: RangeId, changes: &[ReplicaChange]) {
    let leader = world.elect(range);
    let conf_ver = world.nodes[&leader].handle.view(range).unwrap().descriptor.conf_ver;
    let (change, (reply, mut answer)) = (MemberChange { conf_ver, changes: changes.to_vec() }, channel());
    world.give(leader, vec![StoreEvent::ChangeReplicas { range, change, reply }]);
    world.tick(10);
    let outcome = answer.try_recv().unwrap();
    assert!(matches!(outcome, ChangeOutcome::Applied(_)), "{outcome:?}");
}

fn ranges_on(world: &World, node: u64) -> Vec<RangeId> {
    world.nodes[&NodeId(node)].handle.all_views().iter().map(|view| view.descriptor.id).collect()
}

fn assert_merged(world: &mut World, x: &str) {
    world.assert_equal(R, 3);
    for node in 1..=3 {
        assert_eq!(ranges_on(world, node), [R]);
        assert_eq!(world.node(node).handle.view(R).unwrap().descriptor.span, Span::new([0x10], [0xff]));
        assert_eq!(world.value(NodeId(node), "x").as_deref(), Some(x));
    }
}

#[test]
fn a_sealed_range_takes_no_write_and_is_absorbed() {
    let mut world = two_ranges(3, settings());
    let offer = seal(&mut world, RIGHT);
    world.crash(NodeId(1), usize::MAX);
    let late = run(&mut world, RIGHT, vec![put("x", "late")], None);
    assert!(matches!(late, ProposalOutcome::GenerationMismatch(_)), "{late:?}");
    assert_applied(&absorb(&mut world, offer));
    assert_merged(&mut world, "1");
    assert_eq!(world.node(2).handle.view(R).unwrap().descriptor.generation, 4);
    assert_eq!(world.node(2).removed, [RIGHT]);
}

#[test]
fn a_crash_at_any_step_of_an_absorption_loses_nothing() {
    for (steps, keep) in (0..8).flat_map(|steps| [0, 1, 2, usize::MAX].map(|keep| (steps, keep))) {
        let mut world = two_ranges(3, settings());
        let offer = seal(&mut world, RIGHT);
        world.cut.insert(NodeId(3));
        assert_applied(&absorb(&mut world, offer));
        world.write(R, vec![put("x", "2")]);
        world.cut.clear();
        for _ in 0..4 {
            world.give(NodeId(1), vec![StoreEvent::Tick]);
            while world.deliver() {}
        }
        world.give(NodeId(3), vec![StoreEvent::Tick]);
        for _ in 0..steps {
            world.node(3).apply_one();
            world.give(NodeId(3), vec![]);
        }
        world.crash(NodeId(3), keep);
        assert_merged(&mut world, "2");
    }
}

#[test]
fn a_replica_that_missed_the_last_writes_and_the_seal_is_replaced_by_the_content() {
    let mut world = two_ranges(3, settings());
    world.unheard = Some((NodeId(3), RIGHT));
    world.write(RIGHT, vec![Op::Delete { keyspace: Keyspace::Data, key: key("x") }, put("y", "1")]);
    merge(&mut world);
    world.assert_equal(R, 3);
    assert_eq!(["x", "y"].map(|name| world.value(NodeId(3), name)), [None, Some("1".to_owned())]);
}

#[test]
fn a_snapshot_of_the_merged_range_replaces_both_replicas() {
    let mut world = two_ranges(3, StoreSettings { checkpoint_bytes: 16 << 10, follower_budget: 20, ..settings() });
    world.cut.insert(NodeId(3));
    merge(&mut world);
    for round in 0..300 {
        world.write(R, vec![put("x", "2"), put(&format!("k{round}"), &"v".repeat(100))]);
    }
    world.cut.clear();
    assert_merged(&mut world, "2");
    let initial = local::load(world.node(3).engine.as_ref(), R).unwrap().initial;
    assert!(initial.index > local::FIRST_INDEX, "no snapshot was installed");
}

#[test]
fn ranges_on_different_nodes_merge() {
    let mut world = two_ranges(4, settings());
    change(&mut world, RIGHT, &[ReplicaChange::AddLearner(NodeId(4))]);
    change(&mut world, RIGHT, &[ReplicaChange::Promote(NodeId(4)), ReplicaChange::Remove(NodeId(3))]);
    world.tick(100);
    assert_eq!([3, 4].map(|node| ranges_on(&world, node)), [[R], [RIGHT]]);
    merge(&mut world);
    assert_merged(&mut world, "1");
    world.give(NodeId(4), vec![StoreEvent::Absorbed { range: RIGHT }]);
    world.tick(5);
    assert_eq!(world.node(4).data(&Span::all()), []);
}

#[test]
fn a_range_that_offers_itself_again_after_a_split_at_its_key_is_refused() {
    let mut world = two_ranges(3, settings());
    let offer = seal(&mut world, RIGHT);
    assert_applied(&absorb(&mut world, offer.clone()));
    note_flushed(&mut world);
    assert_applied(&world.split("m", NEWER));
    world.write(NEWER, vec![put("x", "2")]);
    assert_eq!(absorb(&mut world, offer), ProposalOutcome::GuardFailed { guard: 0 });
    let offer = seal(&mut world, NEWER);
    assert_applied(&absorb(&mut world, offer));
    assert_merged(&mut world, "2");
}

#[test]
fn a_range_splits_only_after_its_absorption_is_noted_as_flushed() {
    let mut world = two_ranges(3, settings());
    world.unheard = Some((NodeId(3), R));
    merge(&mut world);
    let early = [world.split("p", NEWER), run(&mut world, R, vec![], Some(AdminAction::Seal))];
    assert_eq!(early, [ProposalOutcome::GuardFailed { guard: 0 }, ProposalOutcome::GuardFailed { guard: 0 }]);
    world.unheard = None;
    world.assert_equal(R, 3);
    note_flushed(&mut world);
    assert_applied(&world.split("p", NEWER));
    world.assert_equal(NEWER, 3);
}

#[test]
fn a_removed_replica_does_not_absorb_over_a_newer_one() {
    let mut world = two_ranges(4, settings());
    let (sealed, content) = seal(&mut world, RIGHT);
    world.give(NodeId(3), vec![StoreEvent::Absorbed { range: RIGHT }]);
    world.settle();
    // Node 3 has the entry in its log, and learns no more of the range.
    let command = Command { admin: Some(AdminAction::Absorb(sealed)), ..world.command(NodeId(1), R, content) };
    let mut answer = world.start(NodeId(1), R, command);
    assert!(world.deliver() && world.deliver());
    world.unheard = Some((NodeId(3), R));
    world.settle();
    assert_applied(&answer.try_recv().unwrap());
    let absorbed_at = world.node(1).handle.view(R).unwrap().applied;
    change(&mut world, R, &[ReplicaChange::AddLearner(NodeId(4))]);
    change(&mut world, R, &[ReplicaChange::Promote(NodeId(4)), ReplicaChange::Remove(NodeId(3))]);
    note_flushed(&mut world);
    assert_applied(&world.split("p", NEWER));
    world.write(NEWER, vec![put("x", "2")]);
    change(&mut world, NEWER, &[ReplicaChange::AddLearner(NodeId(3))]);
    assert_eq!(ranges_on(&world, 3), [R, NEWER]);

    let store = &mut world.node(3).store;
    store.wake_and_mark_dirty(R).unwrap().node.raft.raft_log.commit_to(absorbed_at);
    world.tick(2);
    assert!(world.node(3).store.claims.contains_key(&R), "the replica is parked");
    assert_eq!(world.value(NodeId(3), "x").as_deref(), Some("2"));
    world.unheard = None;
    let descriptor = Arc::unwrap_or_clone(world.node(1).handle.view(R).unwrap().descriptor);
    world.give(NodeId(3), vec![StoreEvent::Removed { descriptor }]);
    world.assert_equal(NEWER, 4);
    assert_eq!(ranges_on(&world, 3), [NEWER]);
    assert!(world.node(3).store.claims.is_empty());
}

#[test]
fn a_stopped_store_replays_an_absorption() {
    let mut world = two_ranges(3, settings());
    let (sealed, content) = seal(&mut world, RIGHT);
    let command = Command { admin: Some(AdminAction::Absorb(sealed)), ..world.command(NodeId(1), R, content) };
    drop(world.start(NodeId(1), R, command));
    let node = world.node(1);
    let survivor =
        SurvivingStore { node: NodeId(1), engine: Arc::new(node.engine.crash(0)), log: Arc::new(node.log.crash()) };
    survivor.apply_whole_log().unwrap();
    let held = local::load_all(survivor.engine.as_ref()).unwrap().into_values().filter_map(|state| state.descriptor);
    assert_eq!(held.map(|held| held.span).collect::<Vec<_>>(), [Span::new([0x10], [0xff])]);
    assert_eq!(survivor.engine.get(Keyspace::Data, &key("x")).unwrap().as_deref(), Some(&b"1"[..]));
}

#[test]
fn absorbing_before_the_replica_is_destroyed_is_noticed() {
    assert_bug_detected("absorbed-over-replica", a_sealed_range_takes_no_write_and_is_absorbed);
}

#[test]
fn a_second_absorption_is_noticed() {
    assert_bug_detected("absorbed-twice", a_range_that_offers_itself_again_after_a_split_at_its_key_is_refused);
}

#[test]
fn a_split_before_the_flush_is_noticed() {
    assert_bug_detected("split-before-flush", a_range_splits_only_after_its_absorption_is_noted_as_flushed);
}
