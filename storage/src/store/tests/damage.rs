//! Replicas with a damaged table: what they still do, and how they are replaced.

use super::world::*;
use crate::engine::{Engine, TableDamage};
use crate::log::LogStore;
use crate::mutation::assert_bug_detected;
use crate::range::{ReplicaChange, local};
use crate::store::StoreSettings;
use crate::store::event::{ChangeOutcome, StoreEvent};
use crate::{
    ClusterVersion, Command, Error, Guard, GuardCondition, Keyspace, NodeId, ProposalOutcome, RangeId, ReplicaId, Role,
    Span,
};

const RIGHT: RangeId = RangeId(9);

/// Damages the row `bad`, in a table that begins before the range.
fn rot(world: &mut World, node: u64) {
    let table = TableDamage { table: 1, keyspace: Keyspace::Data, spans: vec![Span::new([0x01], key("m"))] };
    world.node(node).engine.inject_damage(table, Span::point(&key("bad")));
}

/// Proposes an entry that every replica must read `bad` for.
fn update_bad(world: &mut World) -> ProposalOutcome {
    let guards = vec![Guard { keyspace: Keyspace::Data, key: key("bad"), expect: GuardCondition::Equals(b"1".into()) }];
    let command = Command { guards, ..world.command(NodeId(1), R, vec![put("bad", "2")]) };
    world.propose(NodeId(1), R, command)
}

fn remove(world: &mut World, node: u64) {
    assert!(matches!(world.change(&[ReplicaChange::Remove(NodeId(node))]), ChangeOutcome::Applied(_)));
    world.tick(100);
}

#[test]
fn a_damaged_replica_keeps_its_data_until_it_is_removed() {
    let mut world = led_by_1(3, &[1, 2, 3], settings());
    rot(&mut world, 3);
    world.node(3).engine.begin_scrub(1);
    world.tick(20);
    assert_eq!(world.value(NodeId(3), "good").as_deref(), Some("1"));
    assert_eq!(world.node(3).handle.damaged_replicas(), [(R, ReplicaId(3))]);
    remove(&mut world, 3);
    assert!(!world.node(3).engine.has_injected_damage() && world.node(3).handle.damaged_replicas().is_empty());
    world.grow(3);
    world.assert_equal(R, 3);
}

#[test]
fn a_dropped_table_is_noticed() {
    assert_bug_detected("table-dropped", a_damaged_replica_keeps_its_data_until_it_is_removed);
}

#[test]
fn a_damaged_replica_stands_by_what_it_has_acknowledged() {
    let mut world = led_by_1(3, &[1, 2, 3], settings());
    world.cut.insert(NodeId(2));
    rot(&mut world, 3);
    assert!(matches!(update_bad(&mut world), ProposalOutcome::Applied { .. }));
    world.tick(20);
    world.write(R, vec![put("good", "2")]);
    assert_eq!(world.value(NodeId(3), "good").as_deref(), Some("1"), "it is stalled");
    world.crash(NodeId(3), usize::MAX);
    world.cut = [NodeId(1)].into();
    world.tick(150);
    assert_eq!(world.leader(R), Some(NodeId(2)));
    assert_eq!(["bad", "good"].map(|name| world.value(NodeId(2), name).unwrap()), ["2", "2"]);
}

#[test]
fn a_vote_from_an_emptied_replica_is_noticed() {
    assert_bug_detected("damaged-votes", a_damaged_replica_stands_by_what_it_has_acknowledged);
}

#[test]
fn a_replica_with_unapplied_changes_of_members_does_not_campaign() {
    let mut world = led_by_1(5, &[1, 2, 3], settings());
    rot(&mut world, 3);
    update_bad(&mut world);
    world.tick(20);
    // From here on, the entries that node 3 has not applied lie partly in its log and partly in its cache.
    world.crash(NodeId(3), usize::MAX);
    world.cut.insert(NodeId(2));
    world.tick(20);
    (4..=5).for_each(|node| world.grow(node));
    world.cut.insert(NodeId(3));
    world.write(R, vec![put("good", "2")]);
    world.cut = [1, 4, 5].map(NodeId).into();
    for _ in 0..150 {
        world.tick(1);
        let leads = |node| world.node(node).handle.view(R).unwrap().role == Role::Leader;
        assert!(![2, 3].into_iter().any(leads), "two of five voters have elected a leader");
    }
    world.cut.clear();
    world.tick(150);
    assert_eq!(world.value(NodeId(2), "good").as_deref(), Some("2"));
}

#[test]
fn a_campaign_among_former_members_is_noticed() {
    assert_bug_detected("unapplied-change-missed", a_replica_with_unapplied_changes_of_members_does_not_campaign);
}

#[test]
fn damaged_leaders_pass_the_range_on_to_the_sound_replica() {
    let mut world = led_by_1(3, &[1, 2, 3], settings());
    [1, 2].into_iter().for_each(|node| rot(&mut world, node));
    assert_eq!(update_bad(&mut world), ProposalOutcome::Ambiguous);
    world.tick(10);
    assert_eq!((world.leader(R), world.value(NodeId(3), "bad").as_deref()), (Some(NodeId(3)), Some("2")));
    remove(&mut world, 1);
    assert_eq!(world.node(1).removed, [R], "though it has not applied its removal");
}

#[test]
fn a_failed_read_ends_the_leadership_or_stops_a_store_that_cannot_be_repaired() {
    let older = StoreSettings { version: ClusterVersion::new(4, 3, 3), ..settings() };
    for (members, settings, stops) in
        [(&[1, 2, 3][..], settings(), false), (&[1], settings(), true), (&[1, 2, 3], older, true)]
    {
        let mut world = led_by_1(3, members, settings);
        let node = world.node(1);
        node.handle.read_failed(R, Error::DamagedTable("a block".into()));
        node.store.handle(StoreEvent::Tick);
        assert_eq!(node.store.failure().is_some(), stops);
        if !stops {
            world.tick(5);
            assert_eq!(world.leader(R), Some(NodeId(2)));
        }
    }
}

#[test]
fn a_replay_that_stalls_before_the_range_had_other_voters_stops_no_store() {
    let mut world = led_by_1(3, &[1], settings());
    world.node(1).engine.persist().unwrap();
    update_bad(&mut world);
    (2..=3).for_each(|node| world.grow(node));
    rot(&mut world, 1);
    world.crash(NodeId(1), 0);
    world.tick(150);
    assert!(world.node(1).store.failure().is_none());
    assert_eq!(world.node(1).handle.view(R).unwrap().descriptor.replicas.len(), 1, "it is stalled");
    assert_eq!(world.node(1).handle.damaged_replicas(), [(R, ReplicaId(1))]);
    let leader = world.leader(R).unwrap();
    world.cut.insert(leader);
    world.tick(150);
    assert!(world.leader(R).is_some_and(|next| next != leader), "it still votes");
    world.cut.clear();
    world.tick(20);
    remove(&mut world, 1);
    assert!(!world.node(1).engine.has_injected_damage());
    world.grow(1);
    world.assert_equal(R, 3);
}

/// Node 3 has acknowledged entries of the right side of a split, and stalls before that split after a crash.
fn stalled_before_a_split() -> World {
    let mut world =
        led_by_1(3, &[1, 2, 3], StoreSettings { checkpoint_bytes: 16 << 10, follower_budget: 20, ..settings() });
    world.node(3).engine.persist().unwrap();
    update_bad(&mut world);
    world.split("m", RIGHT);
    world.write(RIGHT, vec![put("right", "1")]);
    rot(&mut world, 3);
    world.crash(NodeId(3), 0);
    world.tick(20);
    assert!(world.node(3).handle.view(RIGHT).is_none() && world.node(3).log.bounds(RIGHT).unwrap().is_some());
    world
}

fn assert_right_side_is_gone(world: &mut World) {
    assert!(world.node(3).handle.damaged_replicas().contains(&(RIGHT, ReplicaId(3))));
    let state = local::load(world.node(3).engine.as_ref(), RIGHT).unwrap();
    assert_eq!((state.replica, state.tombstone), (None, Some(ReplicaId(4))));
    assert_eq!(world.node(3).log.bounds(RIGHT).unwrap(), None);
}

#[test]
fn the_right_side_of_a_split_that_cannot_be_replayed_never_votes_again() {
    let mut world = stalled_before_a_split();
    assert_eq!(world.node(3).handle.damaged_replicas(), [(RIGHT, ReplicaId(3)), (R, ReplicaId(3))]);
    remove(&mut world, 3);
    assert_eq!(world.node(3).handle.damaged_replicas().len(), 1);
    assert_right_side_is_gone(&mut world);
}

#[test]
fn a_replica_that_stalls_in_its_replay_takes_a_snapshot() {
    let mut world = stalled_before_a_split();
    world.cut.insert(NodeId(3));
    (0..600).for_each(|_| world.write(R, vec![put("filler", &"v".repeat(100))]));
    world.write(R, vec![put("good", "2")]);
    world.tick(100);
    world.cut = [NodeId(2)].into();
    world.tick(200);
    assert_eq!(world.value(NodeId(3), "good").as_deref(), Some("2"));
    world.write(R, vec![put("good", "with two voters")]);
    assert_right_side_is_gone(&mut world);
}

#[test]
fn a_lone_voter_that_stalls_in_its_replay_stops_its_store() {
    let mut world = led_by_1(1, &[1], settings());
    world.node(1).engine.persist().unwrap();
    update_bad(&mut world);
    world.write(R, vec![put("good", "2")]);
    rot(&mut world, 1);
    world.crash(NodeId(1), 0);
    let stops = |_| {
        world.node(1).store.handle(StoreEvent::Tick);
        let failure = world.node(1).store.failure();
        failure.or_else(|| {
            world.give(NodeId(1), Vec::new());
            world.settle();
            None
        })
    };
    assert!(matches!((0..150).find_map(stops), Some(Error::DamagedTable(_))));
}
