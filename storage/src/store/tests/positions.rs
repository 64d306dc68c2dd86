//! Log positions in the log, and messages that prove that a log has lost entries.

use super::world::*;
use crate::engine::MemoryEngine;
use crate::store::event::{EffectSink, StoreEffects, StoreEvent, StoreNotice};
use crate::store::{
    BootHistory, LogPosition, PeerPositions, PositionCheck, RaftBody, RaftEntry, RaftMessage, SendPriority,
    StoreSettings, has_lost_state,
};
use crate::{ClusterVersion, Error, NodeId, ReplicaId};

/// The log positions that a store has published, each after an append.
#[derive(Default)]
struct Told {
    appends: usize,
    positions: Vec<LogPosition>,
}

impl EffectSink for Told {
    fn send(&mut self, _: NodeId, _: SendPriority, _: Vec<RaftMessage>) {}

    fn notice(&mut self, notice: StoreNotice) {
        if let StoreNotice::LogDurable(position) = notice {
            self.positions.push(position);
            assert_eq!(self.positions.len(), self.appends);
        }
    }

    fn appended(&mut self) {
        self.appends += 1;
    }
}

#[test]
fn a_held_store_only_writes_positions_and_those_of_peers_do_not_count() {
    let mut world = World::new(1, &[1], settings());
    let (node, mut told) = (world.node(1), Told::default());
    node.store.begin_boot(7).unwrap();
    node.handle.positions().set_raft_suspended(true);
    let theirs = LogPosition { boot: 3, id: 9, count: 40 };
    assert!(node.handle.positions().record_position(NodeId(2), theirs));
    for _ in 0..30 {
        node.store.handle(StoreEvent::Tick);
        assert!(node.store.process(&mut told).unwrap().is_empty());
    }
    let first = LogPosition { boot: 0, id: 7, count: 1 };
    assert_eq!(told.positions, [first, first]);
    assert_eq!(node.handle.view(R).unwrap().term, 0);
    assert_eq!(PeerPositions::read(&node.log.crash()).unwrap().of(NodeId(2)), Some(theirs));

    node.handle.positions().set_raft_suspended(false);
    let copy = node.log.crash();
    world.write(R, vec![put("a", "1")]);
    let later = world.node(1).handle.positions().history().position().unwrap();
    assert_eq!(BootHistory::read(&world.node(1).log.crash()).unwrap().find(later), PositionCheck::Found);
    assert_eq!(BootHistory::read(&copy).unwrap().find(later), PositionCheck::Missing);
}

#[test]
fn a_log_without_its_engine_is_found() {
    let mut world = World::new(1, &[1], settings());
    let node = world.node(1);
    assert!(!has_lost_state(&node.engine.crash(0), node.log.as_ref()).unwrap());
    assert!(has_lost_state(&MemoryEngine::new(), node.log.as_ref()).unwrap());
}

/// The error, if any, that stops a follower which gets a message made from its commit index and its term.
fn failure_after(version: u16, body: impl FnOnce(u64, u64) -> RaftBody) -> Option<Error> {
    let version = ClusterVersion::new(version, version, version);
    let mut world = World::new(3, &[1, 2, 3], StoreSettings { version, ..settings() });
    world.write(R, vec![put("a", "1")]);
    world.tick(4);
    let leader = world.leader(R).unwrap().0;
    let follower = leader % 3 + 1;
    let node = world.node(follower);
    let view = node.handle.view(R).unwrap();
    let (to, from, term) = (ReplicaId(follower), ReplicaId(leader), view.term + 1);
    let message = RaftMessage { range: R, to, from, term, body: body(view.applied, view.term) };
    node.store.handle(StoreEvent::Messages { from: NodeId(leader), messages: vec![message] });
    node.store.process(&mut StoreEffects::default()).err()
}

#[test]
fn a_heartbeat_beyond_the_log_stops_a_store_whose_cluster_has_no_positions() {
    let beat = |beyond| move |last, _| RaftBody::Heartbeat { commit: last + beyond, round: None, grant: 0 };
    assert!(matches!(failure_after(3, beat(1)), Some(Error::Forgotten(_))));
    assert!(failure_after(3, beat(0)).is_none());
    assert!(failure_after(4, beat(1)).is_none());
}

#[test]
fn two_committed_entries_at_one_index_stop_the_store() {
    let other = |uncommitted: u64| {
        move |last: u64, term: u64| {
            let entry =
                RaftEntry { index: last, term: term + 1, change: false, siblings: None, data: bytes::Bytes::new() };
            RaftBody::Append { index: last - 1, log_term: term, commit: last - uncommitted, entries: vec![entry] }
        }
    };
    assert!(matches!(failure_after(4, other(0)), Some(Error::Diverged(_))));
    assert!(failure_after(4, other(1)).is_none(), "a deposed leader may hold another entry");
}
