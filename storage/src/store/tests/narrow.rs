//! A follower behind a narrow link: its heartbeats arrive, while its appends are held back.

use super::world::*;
use crate::NodeId;
use crate::mutation::assert_bug_detected;
use crate::store::event::StoreEvent;
use crate::store::{RaftBody, RaftMessage};

/// A range with a large entry that its leader is about to send to `slow`, in a probing append if `probes`.
struct Scene {
    world: World,
    leader: NodeId,
    slow: NodeId,
    held: Vec<RaftMessage>,
}

impl Scene {
    fn new(probes: bool) -> Scene {
        let mut world = World::new(3, &[1, 2, 3], settings());
        world.write(R, vec![put("a", "1")]);
        let leader = world.elect(R);
        let slow = NodeId(leader.0 % 3 + 1);
        if probes {
            world.give(leader, vec![StoreEvent::Unreachable { node: slow }]);
        }
        let command = world.command(leader, R, vec![put("large", &"x".repeat(100_000))]);
        drop(world.start(leader, R, command));
        Scene { world, leader, slow, held: Vec::new() }
    }

    /// Lets time pass, and holds back the appends for the slow follower.
    fn crawl(&mut self, ticks: usize) {
        for _ in 0..ticks {
            while let Some((_, to, Parcel::Raft(messages))) = self.world.queue.front_mut() {
                let is_held = |it: &mut RaftMessage| *to == self.slow && matches!(it.body, RaftBody::Append { .. });
                self.held.extend(messages.extract_if(.., is_held));
                self.world.deliver();
            }
            for id in 1..=3 {
                while self.world.node(id).apply_one() {}
                self.world.give(NodeId(id), vec![StoreEvent::Tick]);
            }
        }
    }

    /// How often the large entry has been sent to the slow follower.
    fn copies(&self) -> usize {
        self.held.iter().filter(|message| message.bytes() > 100_000).count()
    }

    fn assert_catches_up(mut self) {
        self.world.tick(10);
        assert!(self.world.value(self.slow, "large").is_some());
        assert_eq!(self.world.leader(R), Some(self.leader));
    }
}

#[test]
fn replies_to_heartbeats_do_not_repeat_entries_that_are_on_their_way() {
    for (probes, arrives) in [(false, true), (true, true), (false, false), (true, false)] {
        let mut scene = Scene::new(probes);
        scene.crawl(60);
        assert_eq!(scene.copies(), 1, "probes: {probes}");
        let messages = std::mem::take(&mut scene.held);
        if arrives {
            scene.world.give(scene.slow, vec![StoreEvent::Messages { from: scene.leader, messages }]);
        }
        scene.assert_catches_up();
    }
}

#[test]
fn a_repeated_probe_is_noticed() {
    assert_bug_detected("probe-repeated", replies_to_heartbeats_do_not_repeat_entries_that_are_on_their_way);
}

#[test]
fn a_follower_that_hears_only_heartbeats_stays_awake() {
    let mut scene = Scene::new(false);
    scene.crawl(100);
    assert!(scene.world.value(scene.leader, "large").is_some());
    assert!([scene.leader, scene.slow].iter().all(|id| !scene.world.node(id.0).handle.is_asleep(R)));
    scene.assert_catches_up();
}

#[test]
fn a_follower_that_sleeps_without_its_entries_is_noticed() {
    assert_bug_detected("sleep-before-entries", a_follower_that_hears_only_heartbeats_stays_awake);
}
