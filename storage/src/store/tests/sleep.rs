//! Ranges that fall asleep, and everything that has to wake them.

use super::world::*;
use crate::mutation::assert_bug_detected;
use crate::range::{AdminAction, ChangeRefusal, ReplicaChange};
use crate::store::event::{ChangeOutcome, StoreEvent};
use crate::store::replica::sleep::MAX_WAKES_PER_TICK;
use crate::store::{RaftBody, Role, StoreSettings};
use crate::{ClusterVersion, Command, NodeId, ProposalOutcome, RangeId};
use tokio::sync::oneshot::channel;

/// Ticks in which an idle range falls asleep, and in which a node is found silent.
const FALLING: usize = 40;
const SILENCE: usize = 22;

/// A range that sleeps on the first three of `count` nodes: its leader and its followers.
fn sleeping(count: u64, settings: StoreSettings) -> (World, NodeId, [NodeId; 2]) {
    let mut world = World::new(count, &[1, 2, 3], settings);
    world.write(R, vec![put("a", "1")]);
    world.tick(FALLING);
    assert_eq!(sleepers(&world, R), [1, 2, 3]);
    let leader = world.leader(R).unwrap();
    let followers: Vec<NodeId> = (1..=3).map(NodeId).filter(|id| *id != leader).collect();
    (world, leader, followers.try_into().unwrap())
}

fn sleepers(world: &World, range: RangeId) -> Vec<u64> {
    world.nodes.iter().filter(|(_, node)| node.handle.is_asleep(range)).map(|(id, _)| id.0).collect()
}

fn term(world: &World, node: NodeId) -> u64 {
    world.nodes[&node].handle.view(R).unwrap().term
}

/// The messages other than node heartbeats that are sent in so many ticks.
fn traffic(world: &mut World, ticks: usize) -> Vec<RaftBody> {
    let mut sent = Vec::new();
    for _ in 0..ticks {
        let ids: Vec<NodeId> = world.nodes.keys().copied().collect();
        ids.into_iter().for_each(|id| world.give(id, vec![StoreEvent::Tick]));
        while let Some((_, _, Parcel::Raft(messages))) = world.queue.front() {
            sent.extend(messages.iter().map(|message| message.body.clone()));
            world.deliver();
        }
        world.settle();
    }
    sent.retain(|body| !matches!(body, RaftBody::NodeHeartbeat { .. }));
    sent
}

/// Time passes for all nodes but one, which notices nothing.
fn pause(world: &mut World, paused: NodeId, meanwhile: impl FnOnce(&mut World)) {
    let node = world.nodes.remove(&paused).unwrap();
    meanwhile(world);
    world.nodes.insert(paused, node);
}

#[test]
fn an_idle_range_sends_nothing_until_it_is_written() {
    let (mut world, leader, followers) = sleeping(3, settings());
    let before = term(&world, leader);
    assert_eq!(followers.map(|node| world.value(node, "a")), [Some("1".to_owned()), Some("1".to_owned())]);
    assert_eq!(traffic(&mut world, 500), []);
    world.write(R, vec![put("a", "2")]);
    assert_eq!(sleepers(&world, R), [0; 0]);
    world.tick(FALLING);
    assert_eq!((sleepers(&world, R), term(&world, leader)), (vec![1, 2, 3], before));
    assert_eq!(world.value(followers[0], "a").as_deref(), Some("2"));
}

#[test]
fn a_sleeping_leader_is_confirmed_without_a_tick() {
    let (mut world, leader, _) = sleeping(3, settings());
    let (reply, mut answer) = channel();
    world.give(leader, vec![StoreEvent::Confirm { range: R, term: term(&world, leader), reply }]);
    world.settle();
    assert_eq!(answer.try_recv(), Ok(true));
}

#[test]
fn nothing_sleeps_or_sends_node_heartbeats_beside_an_older_release() {
    let version = ClusterVersion::new(4, 3, 3);
    let mut world = World::new(3, &[1, 2, 3], StoreSettings { version: version.clone(), ..settings() });
    world.elect(R);
    world.tick(2 * FALLING);
    let is_old = |body: &RaftBody| matches!(body, RaftBody::Heartbeat { .. } | RaftBody::HeartbeatReply { .. });
    assert!(traffic(&mut world, 10).iter().all(is_old));
    let has_sent_heartbeat =
        |node: &Node| (1..=3).any(|other| node.store.neighbours.incarnation(NodeId(other)).is_some());
    assert!(!world.nodes.values().any(has_sent_heartbeat));
    version.update_versions(4, 4);
    world.tick(FALLING);
    assert_eq!(sleepers(&world, R), [1, 2, 3]);
}

#[test]
fn the_followers_of_a_silent_leader_elect_at_once_and_it_steps_down() {
    let (mut world, leader, followers) = sleeping(3, settings());
    world.cut.insert(leader);
    world.tick(SILENCE + 1);
    let heir = world.leader(R).unwrap();
    assert!(followers.contains(&heir));
    world.tick(2 * FALLING);
    assert_eq!(world.nodes[&leader].handle.view(R).unwrap().role, Role::Follower(None));
    assert_eq!(sleepers(&world, R), followers.map(|node| node.0), "a dead replica keeps no other awake");
    world.cut.clear();
    world.tick(2 * FALLING);
    assert_eq!((sleepers(&world, R), world.leader(R)), (vec![1, 2, 3], Some(heir)));
}

#[test]
fn a_leader_that_restarts_before_it_is_missed_is_replaced() {
    let (mut world, leader, followers) = sleeping(3, settings());
    world.settings.seed += 1;
    world.crash(leader, usize::MAX);
    world.tick(5);
    assert!(world.leader(R).is_some_and(|heir| followers.contains(&heir)));
}

#[test]
fn a_follower_that_restarts_deposes_no_leader() {
    let (mut world, leader, followers) = sleeping(3, settings());
    let before = term(&world, leader);
    world.settings.seed += 1;
    world.crash(followers[0], 0);
    world.tick(15);
    assert_eq!((sleepers(&world, R), term(&world, leader)), (vec![1, 2, 3], before));
    assert_eq!(world.value(followers[0], "a").as_deref(), Some("1"));
}

#[test]
fn a_follower_that_stays_awake_keeps_its_leader_awake() {
    let mut world = World::new(3, &[1, 2, 3], settings());
    let leader = world.elect(R);
    let (before, deaf) = (term(&world, leader), NodeId(leader.0 % 3 + 1));
    world.unheard = Some((deaf, R));
    world.tick(3 * FALLING);
    assert!(!sleepers(&world, R).contains(&leader.0));
    world.unheard = None;
    world.tick(FALLING);
    assert_eq!((sleepers(&world, R), term(&world, leader)), (vec![1, 2, 3], before));
}

#[test]
fn a_paused_leader_learns_that_it_was_replaced() {
    let (mut world, leader, _) = sleeping(3, settings());
    pause(&mut world, leader, |world| world.tick(SILENCE + 2 * FALLING));
    world.tick(10);
    let heir = world.leader(R).filter(|heir| *heir != leader);
    assert_eq!(world.nodes[&leader].handle.view(R).unwrap().role, Role::Follower(Some(heir.unwrap())));
}

#[test]
fn a_replica_that_was_removed_during_a_pause_goes() {
    let (mut world, _, [paused, _]) = sleeping(3, settings());
    pause(&mut world, paused, |world| {
        world.tick(SILENCE);
        assert!(matches!(world.change(&[ReplicaChange::Remove(paused)]), ChangeOutcome::Applied(_)));
        world.tick(FALLING);
    });
    world.tick(3 * FALLING);
    assert_eq!(world.nodes[&paused].removed, [R]);
}

#[test]
fn a_replica_that_slept_through_its_removal_goes_after_twice_the_longest_sleep() {
    let (mut world, _, [removed, _]) = sleeping(3, StoreSettings { longest_sleep_ticks: 200, ..settings() });
    world.unheard = Some((removed, R));
    assert!(matches!(world.change(&[ReplicaChange::Remove(removed)]), ChangeOutcome::Applied(_)));
    world.tick(FALLING);
    world.unheard = None;
    world.tick(300);
    assert_eq!(world.nodes[&removed].removed, []);
    world.tick(150);
    assert_eq!(world.nodes[&removed].removed, [R]);
}

#[test]
fn a_leader_that_is_destroyed_in_its_sleep_is_missed() {
    let (mut world, leader, followers) = sleeping(3, settings());
    world.give(leader, vec![StoreEvent::Absorbed { range: R }]);
    world.tick(2 * FALLING);
    assert_eq!(world.nodes[&leader].removed, [R]);
    assert!(world.leader(R).is_some_and(|heir| followers.contains(&heir)));
}

#[test]
fn the_end_of_the_longest_sleep_costs_a_few_messages() {
    let (mut world, _, _) = sleeping(3, StoreSettings { longest_sleep_ticks: 200, ..settings() });
    let sent = traffic(&mut world, 300);
    assert!(sent.iter().any(|body| matches!(body, RaftBody::Sleep { .. })) && sent.len() <= 8, "{sent:?}");
    assert_eq!(sleepers(&world, R), [1, 2, 3]);
}

#[test]
fn a_change_of_members_does_not_count_a_follower_that_died_in_its_sleep() {
    let (mut world, leader, [dead, live]) = sleeping(3, settings());
    world.cut.insert(dead);
    world.tick(SILENCE + 1);
    assert!(sleepers(&world, R).contains(&leader.0));
    let added = world.change(&[ReplicaChange::Remove(live)]);
    assert_eq!(added, ChangeOutcome::Refused(ChangeRefusal::Behind(dead)));
    assert!(matches!(world.change(&[ReplicaChange::Remove(dead)]), ChangeOutcome::Applied(_)));
}

#[test]
fn elections_are_paced_and_a_range_that_is_asked_for_goes_first() {
    let (mut world, leader, followers) = sleeping(3, settings());
    let ranges: Vec<RangeId> = (5..5 + 5 * MAX_WAKES_PER_TICK as u64).map(RangeId).collect();
    for right in ranges.iter().rev() {
        let admin = Some(AdminAction::Split { key: key(&format!("{:04}", right.0)), right: *right });
        let command = Command { admin, ..world.command(leader, R, vec![]) };
        assert!(matches!(world.propose(leader, R, command), ProposalOutcome::Applied { .. }));
    }
    world.tick(2 * FALLING);
    assert!(ranges.iter().all(|range| world.leader(*range) == Some(leader) && sleepers(&world, *range).len() == 3));
    world.nodes.remove(&leader);
    let led = |world: &World| ranges.iter().filter(|range| world.leader(**range).is_some()).count();
    while !world.nodes[&followers[0]].handle.is_silent(leader) {
        world.tick(1);
    }
    let (first, last) = (led(&world), ranges[ranges.len() - 1]);
    assert!((1..=2 * MAX_WAKES_PER_TICK).contains(&first) && world.leader(last).is_none(), "{first} are led");
    world.give(followers[0], vec![StoreEvent::Sought { range: last }]);
    world.settle();
    assert_eq!((world.leader(last), led(&world)), (Some(followers[0]), first + 1));
    world.tick(3);
    assert_eq!(led(&world), ranges.len());
}

#[test]
fn a_range_that_is_only_read_sleeps_under_a_far_bound() {
    let (mut world, leader, _) = sleeping(3, settings());
    let lease = world.nodes[&leader].handle.lease(R, term(&world, leader)).unwrap();
    let mut rounds = 0;
    for id in (1..=200).map(|read| read * 200) {
        lease.record_read(id);
        if id > lease.bound() {
            let (reply, _answer) = channel();
            world.give(leader, vec![StoreEvent::Confirm { range: R, term: lease.term(), reply }]);
            rounds += 1;
        }
        world.tick(3);
    }
    assert_eq!(sleepers(&world, R), [1, 2, 3]);
    assert!(rounds <= 12, "{rounds} rounds");
}

#[test]
fn an_ignored_incarnation_is_noticed() {
    assert_bug_detected("incarnation-ignored", a_leader_that_restarts_before_it_is_missed_is_replaced);
}

#[test]
fn a_follower_that_has_not_counted_the_silence_is_noticed() {
    assert_bug_detected("silence-uncounted", the_followers_of_a_silent_leader_elect_at_once_and_it_steps_down);
}
