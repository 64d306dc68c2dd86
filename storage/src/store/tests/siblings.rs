//! The proposals of one transaction to ranges with different leaders share one append on every node.

use super::world::*;
use crate::store::SendPriority;
use crate::store::event::{EffectSink, StoreEffects, StoreEvent, StoreNotice};
use crate::store::{RaftMessage, SiblingTag};
use crate::{NodeId, ProposalOutcome, RangeId};

const Q: RangeId = RangeId(5);
const BOTH: SiblingTag = SiblingTag { id: 7, count: 2 };

/// Counts the appends to the log.
#[derive(Default)]
struct Counting {
    effects: StoreEffects,
    appended: usize,
}

impl EffectSink for Counting {
    fn send(&mut self, to: NodeId, urgency: SendPriority, messages: Vec<RaftMessage>) {
        self.effects.send(to, urgency, messages);
    }

    fn notice(&mut self, notice: StoreNotice) {
        self.effects.notice(notice);
    }

    fn appended(&mut self) {
        self.appended += 1;
    }
}

/// Three nodes with two ranges that have different leaders, which are returned.
fn apart() -> (World, [NodeId; 2]) {
    let mut world = World::new(3, &[1, 2, 3], settings());
    assert!(matches!(world.split("m", Q), ProposalOutcome::Applied { .. }));
    let one = world.elect(R);
    let other = world.nodes.keys().copied().find(|id| *id != one).unwrap();
    let at = world.elect(Q);
    world.give(at, vec![StoreEvent::TransferLeader { range: Q, to: other }]);
    world.tick(3);
    assert_eq!((world.leader(R), world.leader(Q)), (Some(one), Some(other)));
    (world, [one, other])
}

#[test]
fn every_node_writes_them_with_one_append() {
    let (mut world, leaders) = apart();
    let (mut answers, mut on_their_way) = (Vec::new(), Vec::new());
    for (leader, range, name) in [(leaders[0], R, "a"), (leaders[1], Q, "z")] {
        let command = world.command(leader, range, vec![put(name, "1")]);
        let (event, answer) = proposing(range, command, Some(BOTH));
        answers.push(answer);
        let (store, mut sink) = (&mut world.nodes.get_mut(&leader).unwrap().store, Counting::default());
        store.handle(event);
        assert!(store.awaits_siblings());
        store.send_before_fsync(&mut sink);
        assert_eq!((sink.effects.messages.len(), sink.appended), (2, 0), "the entry leaves before it is written here");
        on_their_way.extend(sink.effects.messages.into_iter().map(|(to, messages)| (leader, to, messages)));
    }
    for (from, to, messages) in on_their_way {
        world.nodes.get_mut(&to).unwrap().store.handle(StoreEvent::Messages { from, messages });
    }
    for (id, node) in &mut world.nodes {
        assert!(!node.store.awaits_siblings(), "{id} has both");
        let mut sink = Counting::default();
        node.store.send_before_fsync(&mut sink);
        assert_eq!(sink.effects.messages, [], "{id} acknowledges nothing before it is durable");
        let tasks = node.store.process(&mut sink).unwrap();
        node.tasks.push_back(tasks);
        assert_eq!(sink.appended, 1);
        world.queue.extend(sink.effects.messages.into_iter().map(|(to, messages)| (*id, to, Parcel::Raft(messages))));
    }
    world.settle();
    for mut answer in answers {
        assert!(matches!(answer.try_recv(), Ok(ProposalOutcome::Applied { .. })));
    }
}

#[test]
fn a_latecomer_waits_for_nobody() {
    let (mut world, [leader, _]) = apart();
    let command = world.command(leader, R, vec![put("a", "1")]);
    let (first, _answer) = proposing(R, command.clone(), Some(BOTH));
    world.give(leader, vec![first]);
    let (second, _answer) = proposing(R, command, Some(BOTH));
    let store = &mut world.nodes.get_mut(&leader).unwrap().store;
    store.handle(second);
    assert!(!store.awaits_siblings());
}
