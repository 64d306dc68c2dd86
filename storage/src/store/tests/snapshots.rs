//! Snapshots: to a replica that is too far behind, torn ones, ones that crash half-way; checkpoints and truncation.

use super::world::*;
use crate::engine::{Engine, MemoryEngine};
use crate::log::{Entry, HardState, LogBatch, LogStore, MemoryLog};
use crate::mutation::assert_bug_detected;
use crate::range::snapshot::{RaftSnapshot, SnapshotError, SnapshotReader, SnapshotWriter};
use crate::range::{ReplicaChange, local};
use crate::scratch::Spool;
use crate::store::{RaftBody, RaftEntry, RaftMessage, Store, StoreEvent, StoreSettings};
use crate::{Error, NodeId, Op, ProposalOutcome, RangeDescriptor, RangeId, Role, Span};
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::sync::oneshot::{Receiver, channel};

fn small_checkpoints() -> StoreSettings {
    StoreSettings { checkpoint_bytes: 16 << 10, follower_budget: 20, ..settings() }
}

fn fill(world: &mut World, from: u64, count: u64) {
    for n in from..from + count {
        world.write(R, vec![put(&format!("k{n:04}"), &"v".repeat(100))]);
    }
}

#[test]
fn a_follower_that_is_too_far_behind_gets_a_snapshot() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    fill(&mut world, 0, 10);
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.cut.insert(late);
    fill(&mut world, 10, 600);
    world.write(R, vec![Op::Delete { keyspace: crate::Keyspace::Data, key: key("k0003") }]);
    let first = world.nodes[&leader].log.bounds(R).unwrap().unwrap().0;
    let held = world.nodes[&late].log.bounds(R).unwrap().unwrap().1;
    assert!(first > held + 1, "the log was not truncated: it begins at {first}, the follower ends at {held}");
    world.cut.clear();
    world.tick(10);
    let initial = local::load(world.nodes[&late].engine.as_ref(), R).unwrap().initial;
    assert!(initial.index > held, "no snapshot was installed");
    let (view, leading) = (world.nodes[&late].handle.view(R).unwrap(), world.nodes[&leader].handle.view(R).unwrap());
    assert_eq!((view.term, view.role), (leading.term, Role::Follower(Some(leader))), "it knows whom it follows");
    fill(&mut world, 1000, 5);
    world.assert_equal(R, 3);
    world.crash(late, 0);
    fill(&mut world, 1010, 5);
    world.assert_equal(R, 3);
}

/// Writes the remains of an interrupted snapshot.
fn write_half(engine: &MemoryEngine) {
    let position = local::load(engine, R).unwrap().applied;
    let mut ops = local::begin_snapshot(engine, R, &descriptor(&[1]).span, Some(position)).unwrap();
    ops.push(put("half", "written"));
    engine.write(ops).unwrap();
}

#[test]
fn a_replica_with_an_interrupted_snapshot_votes_only_for_logs_that_reach_it() {
    let mut world = World::new(5, &[1, 2, 3], settings());
    world.give(NodeId(1), vec![StoreEvent::Campaign { range: R }]);
    world.write(R, vec![put("row", "1")]);
    world.cut.insert(NodeId(2));
    (4..=5).for_each(|node| world.grow(node));
    let installed = local::load(world.node(5).engine.as_ref(), R).unwrap().initial;
    assert_eq!(local::load_snapshot(world.node(5).engine.as_ref(), R).unwrap(), installed);
    world.write(R, vec![put("row", "2")]);
    world.cut = [1, 4, 5].map(NodeId).into();
    write_half(&world.node(3).engine);
    // The second start no longer finds the mark of unfinished work.
    (0..2).for_each(|_| world.crash(NodeId(3), usize::MAX));
    assert_never_leads(&mut world, 2, R);
    world.cut = [1, 2].map(NodeId).into();
    world.tick(200);
    assert_eq!(world.value(NodeId(3), "row").as_deref(), Some("2"), "its vote makes the majority");
}

#[test]
fn a_vote_without_the_position_of_an_interrupted_snapshot_is_noticed() {
    assert_bug_detected(
        "interrupted-snapshot-votes",
        a_replica_with_an_interrupted_snapshot_votes_only_for_logs_that_reach_it,
    );
}

#[test]
fn a_crash_after_any_batch_of_an_install_elects_no_former_member() {
    for keep in 0.. {
        let mut world = led_by_1(5, &[1, 2, 3], small_checkpoints());
        world.cut.insert(NodeId(2));
        (4..=5).for_each(|node| world.grow(node));
        // The log is kept for the new members for a while.
        world.tick(50);
        world.cut.insert(NodeId(3));
        fill(&mut world, 0, 600);
        world.cut.remove(&NodeId(3));
        let (from, request) = world.snapshot_wanted();
        let (arrives, mut taken) = arriving(world.read_snapshot(from, &request));
        world.node(3).engine.persist().unwrap();
        world.give(NodeId(3), vec![arrives]);
        assert!(taken.try_recv().unwrap());
        let batches = world.node(3).apply_without_flush();
        assert!(batches >= 4, "the mark, the deletion, the rows and the descriptor");
        world.cut = [1, 4, 5].map(NodeId).into();
        world.crash(NodeId(3), keep);
        let is_interrupted = (1..batches).contains(&keep);
        assert_eq!(world.node(3).data(&descriptor(&[1]).span).is_empty(), is_interrupted, "{keep} batches");
        assert_never_leads(&mut world, 2, R);
        world.cut = [1, 2].map(NodeId).into();
        world.tick(200);
        assert!(world.value(NodeId(3), "k0599").is_some(), "its vote makes the majority");
        world.cut.clear();
        world.assert_equal(R, 5);
        if keep == batches {
            break;
        }
    }
}

#[test]
fn a_vote_after_a_crash_between_the_batches_of_an_install_is_noticed() {
    assert_bug_detected("interrupted-snapshot-votes", a_crash_after_any_batch_of_an_install_elects_no_former_member);
}

fn assert_never_leads(world: &mut World, node: u64, range: RangeId) {
    for _ in 0..150 {
        world.tick(1);
        assert_ne!(world.node(node).handle.view(range).unwrap().role, Role::Leader, "it lacks committed entries");
    }
}

#[test]
fn a_late_split_does_not_restart_a_replica_with_an_interrupted_snapshot() {
    let right = RangeId(9);
    let mut world = led_by_1(3, &[1, 2, 3], settings());
    write_half(&world.node(3).engine);
    world.crash(NodeId(3), usize::MAX);
    world.cut.insert(NodeId(3));
    world.write(R, vec![put("a", "1")]);
    world.cut.clear();
    let (from, request) = world.snapshot_wanted();
    let (before_split, mut taken) = arriving(world.read_snapshot(from, &request));
    assert!(matches!(world.split("m", right), ProposalOutcome::Applied { .. }));
    world.tick(10);
    world.cut.insert(NodeId(2));
    world.write(right, vec![put("x", "1")]);
    world.tick(5);

    let engine = world.node(3).engine.clone();
    let state = local::load(engine.as_ref(), right).unwrap();
    let span = state.descriptor.unwrap().span;
    engine.write(local::begin_snapshot(engine.as_ref(), right, &span, Some(state.applied)).unwrap()).unwrap();
    world.unheard = Some((NodeId(3), right));
    world.crash(NodeId(3), usize::MAX);
    world.give(NodeId(3), vec![before_split]);
    assert!(taken.try_recv().unwrap());
    world.give(from, vec![StoreEvent::SnapshotSent { range: R, to: request.to, ok: true }]);
    world.tick(10);
    assert_eq!(world.node(3).handle.view(R).unwrap().descriptor.span.end, key("m"));

    (world.cut, world.unheard) = ([NodeId(1)].into(), None);
    assert_never_leads(&mut world, 2, right);
    world.cut.clear();
    world.tick(200);
    world.assert_equal(right, 3);
    assert_eq!(world.value(NodeId(3), "x").as_deref(), Some("1"));
}

#[test]
fn a_replica_that_has_replaced_an_interrupted_snapshot_tells_former_members_of_their_removal() {
    let mut world = led_by_1(4, &[1, 2, 3], settings());
    world.cut.insert(NodeId(2));
    world.grow(4);
    world.change(&[ReplicaChange::Remove(NodeId(2))]);
    world.tick(10);
    write_half(&world.node(3).engine);
    world.crash(NodeId(3), usize::MAX);
    world.write(R, vec![put("a", "1")]);
    world.tick(20);
    world.give(NodeId(1), vec![StoreEvent::TransferLeader { range: R, to: NodeId(3) }]);
    world.tick(10);
    assert_eq!(world.leader(R), Some(NodeId(3)));
    world.cut = [NodeId(1)].into();
    world.tick(200);
    assert_eq!(world.node(2).removed, [R]);
}

#[test]
fn a_snapshot_that_was_cut_short_is_cleared_and_sent_again() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    fill(&mut world, 0, 20);
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    write_half(&world.nodes[&late].engine);
    world.crash(late, usize::MAX);
    assert_eq!(world.nodes[&late].data(&descriptor(&[1]).span), []);
    assert!(world.nodes[&late].handle.view(R).is_none());
    world.cut.insert(late);
    fill(&mut world, 20, 600);
    world.cut.clear();
    world.tick(20);
    world.assert_equal(R, 3);
}

/// A log on a full disk.
#[derive(Debug)]
struct FullLog(MemoryLog);

impl LogStore for FullLog {
    fn append(&self, _: LogBatch, _: bool) -> Result<(), Error> {
        Err(Error::DiskFull("log".into()))
    }

    fn entries(&self, range: RangeId, low: u64, high: u64, max_bytes: u64) -> Result<Vec<Entry>, Error> {
        self.0.entries(range, low, high, max_bytes)
    }

    fn bounds(&self, range: RangeId) -> Result<Option<(u64, u64)>, Error> {
        self.0.bounds(range)
    }

    fn hard_state(&self, range: RangeId) -> Result<Option<HardState>, Error> {
        self.0.hard_state(range)
    }

    fn granted(&self) -> Result<u64, Error> {
        self.0.granted()
    }

    fn note(&self, note: crate::log::StoreMetadataKind) -> Result<Option<Vec<u8>>, Error> {
        self.0.note(note)
    }

    fn groups(&self) -> Result<Vec<RangeId>, Error> {
        self.0.groups()
    }

    fn purge(&self) -> Result<Vec<RangeId>, Error> {
        self.0.purge()
    }
}

#[test]
fn clearing_what_is_left_of_a_snapshot_can_be_cut_short_too() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    fill(&mut world, 0, 20);
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    let node = world.nodes.remove(&late).unwrap();
    fill(&mut world, 20, 5);
    write_half(&node.engine);
    let engine = Arc::new(node.engine.crash(usize::MAX));
    let full = Store::open(late, engine.clone(), Arc::new(FullLog(node.log.crash())), settings());
    assert!(matches!(full, Err(Error::DiskFull(_))), "{full:?}");
    world.nodes.insert(late, Node::open(late, engine.crash(0), node.log.crash(), settings()));
    world.tick(20);
    world.assert_equal(R, 3);
}

/// The event of an arriving snapshot, and a receiver for whether it is accepted.
fn arriving(snapshot: RaftSnapshot) -> (StoreEvent, Receiver<bool>) {
    let (reply, taken) = channel();
    (StoreEvent::SnapshotArrived { snapshot: Box::new(snapshot), reply }, taken)
}

#[test]
fn the_log_is_kept_for_a_follower_that_takes_long_to_install_its_snapshot() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.cut.insert(late);
    fill(&mut world, 0, 600);
    world.cut.clear();
    let (leader, request) = world.snapshot_wanted();
    let mut snapshot = world.read_snapshot(leader, &request);
    let room = Arc::new(Semaphore::new(1));
    snapshot.room = room.clone().try_acquire_owned().ok();
    let at = snapshot.header.index;
    let (arrives, mut taken) = arriving(snapshot);
    world.give(late, vec![arrives]);
    assert!(taken.try_recv().unwrap());
    world.give(leader, vec![StoreEvent::SnapshotSent { range: R, to: request.to, ok: true }]);
    let installs = std::mem::take(&mut world.node(late.0).tasks);
    world.tick(100);
    fill(&mut world, 1000, 600);
    assert_eq!(room.available_permits(), 0, "the snapshot is still in memory");
    world.node(late.0).tasks = installs;
    world.assert_equal(R, 3);
    assert_eq!(room.available_permits(), 1);
    let initial = local::load(world.nodes[&late].engine.as_ref(), R).unwrap().initial;
    assert_eq!(initial.index, at, "another snapshot was sent");

    let first = |world: &World| world.nodes[&leader].log.bounds(R).unwrap().unwrap().0;
    assert!(first(&world) <= at);
    fill(&mut world, 2000, 600);
    assert!(first(&world) > at, "the log is kept for ever");
}

#[test]
fn snapshots_of_both_sides_of_a_split_do_not_meet() {
    let right = RangeId(9);
    for at_once in [true, false] {
        let mut world = World::new(2, &[1], settings());
        world.write(R, vec![put("a", "1"), put("x", "1")]);
        world.cut.insert(NodeId(2));
        world.change(&[ReplicaChange::AddLearner(NodeId(2))]);
        world.cut.clear();
        let (from, request) = world.snapshot_wanted();
        let (whole, taken_whole) = arriving(world.read_snapshot(from, &request));
        world.cut.insert(NodeId(2));
        assert!(matches!(world.split("m", right), ProposalOutcome::Applied { .. }));
        world.cut.clear();
        let (from, request) = world.snapshot_wanted();
        assert_eq!(request.range, right);
        let (half, taken_half) = arriving(world.read_snapshot(from, &request));

        if at_once {
            world.give(NodeId(2), vec![whole, half]);
        } else {
            world.give(NodeId(2), vec![whole]);
            world.give(NodeId(2), vec![half]);
        }
        let taken = [taken_whole, taken_half].map(|mut taken| taken.try_recv().unwrap());
        assert_eq!(taken, [true, false], "the first has the keys of the second");
        let sent =
            [(R, true), (right, false)].map(|(range, ok)| StoreEvent::SnapshotSent { range, to: request.to, ok });
        world.give(from, sent.into());
        world.assert_equal(R, 2);
        world.assert_equal(right, 2);
        assert_eq!(world.value(NodeId(2), "x").as_deref(), Some("1"));
    }
}

#[test]
fn no_snapshot_is_taken_of_what_a_removed_replica_still_has_to_split_off() {
    let right = RangeId(9);
    let mut world = World::new(3, &[1, 2, 3], settings());
    world.write(R, vec![put("a", "1"), put("x", "1")]);
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.cut.insert(late);
    assert!(matches!(world.split("m", right), ProposalOutcome::Applied { .. }));
    world.elect(right);
    world.cut.clear();

    // The new range is heard of before the entry that splits it off.
    world.unheard = Some((late, R));
    let (from, request) = world.snapshot_wanted();
    assert_eq!(request.range, right);
    let (arrives, mut taken) = arriving(world.read_snapshot(from, &request));
    world.unheard = None;
    for _ in 0..10 {
        world.give(leader, vec![StoreEvent::Tick]);
        while world.deliver() {}
        world.give(late, vec![StoreEvent::Tick]);
    }
    let last = |world: &World, id: NodeId| world.nodes[&id].log.bounds(R).unwrap().unwrap().1;
    assert_eq!(last(&world, late), last(&world, leader));
    assert_eq!(world.nodes[&late].handle.view(R).unwrap().descriptor.generation, 1, "the split was applied already");

    let mut descriptor = RangeDescriptor::clone(&world.nodes[&leader].handle.view(R).unwrap().descriptor);
    let replica = |id| descriptor.replica_on(id).unwrap().replica;
    let (to, from_replica) = (replica(late), replica(leader));
    descriptor.replicas.retain(|member| member.node != late);
    descriptor.conf_ver += 1;
    let term = world.nodes[&leader].handle.view(R).unwrap().term;
    let gone = RaftMessage { range: R, to, from: from_replica, term, body: RaftBody::Gone { descriptor } };
    world.give(late, vec![StoreEvent::Messages { from: leader, messages: vec![gone] }, arrives]);
    assert!(!taken.try_recv().unwrap());
    world.give(from, vec![StoreEvent::SnapshotSent { range: right, to: request.to, ok: false }]);
    world.assert_equal(right, 3);
}

#[test]
fn what_comes_with_a_snapshot_is_acknowledged_only_if_it_is_stored() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.cut.insert(late);
    fill(&mut world, 0, 600);
    world.cut.clear();
    let (leader, request) = world.snapshot_wanted();
    let snapshot = world.read_snapshot(leader, &request);
    let (at, log_term) = (snapshot.header.index, snapshot.header.entry_term);
    fill(&mut world, 1000, 1);
    world.queue.clear();

    let next = world.nodes[&leader].log.entries(R, at + 1, at + 2, u64::MAX).unwrap().remove(0);
    let entry = RaftEntry { index: next.index, term: next.term, change: false, siblings: None, data: next.data };
    let body = RaftBody::Append { index: at, log_term, commit: at, entries: vec![entry] };
    let append = RaftMessage { range: R, to: request.to, from: request.from, term: request.term, body };
    let (arrives, mut taken) = arriving(snapshot);
    world.give(late, vec![arrives, StoreEvent::Messages { from: leader, messages: vec![append] }]);
    assert!(taken.try_recv().unwrap());
    while world.node(late.0).apply_one() {}
    world.give(late, vec![]);
    let raft = world.queue.iter().filter_map(|(_, _, parcel)| match parcel {
        Parcel::Raft(messages) => Some(messages),
        Parcel::Snapshot(_) => None,
    });
    let acknowledged = raft.flatten().filter_map(|message| match message.body {
        RaftBody::AppendReply { index, reject: None, .. } => Some(index),
        _ => None,
    });
    assert_eq!((acknowledged.max(), world.nodes[&late].log.bounds(R).unwrap()), (Some(at), None));
    world.assert_equal(R, 3);
}

#[test]
fn snapshot_chunks_are_checked() {
    let mut world = World::new(1, &[1], settings());
    for n in 0..8 {
        world.write(R, vec![put(&format!("k{n}"), &"v".repeat(100 << 10))]);
    }
    world.change(&[crate::range::ReplicaChange::AddLearner(NodeId(7))]);
    let (from, to) = (crate::ReplicaId(1), crate::ReplicaId(2));
    let view = world.node(1).engine.view();
    let mut reader = SnapshotReader::open(view, R, from, to, 6).unwrap().unwrap();
    let chunks: Vec<Vec<u8>> = std::iter::from_fn(|| reader.next_chunk().unwrap()).collect();
    assert_eq!(chunks.len(), 2 + 3, "header, three chunks of pairs, end");

    let mut writer = SnapshotWriter::new(4 << 20, Spool::default());
    let mut snapshot = chunks.iter().filter_map(|chunk| writer.push(chunk).unwrap()).next().unwrap();
    assert_eq!(snapshot.batches().map(|batch| batch.unwrap().len()).sum::<usize>(), 8);

    for at in [0, 5, 9, chunks[1].len() - 1] {
        let mut torn = chunks[1].clone();
        torn[at] ^= 1;
        let mut writer = SnapshotWriter::new(4 << 20, Spool::default());
        writer.push(&chunks[0]).unwrap();
        assert!(matches!(writer.push(&torn), Err(SnapshotError::Torn)), "flipped byte {at}");
    }
    let mut writer = SnapshotWriter::new(4 << 20, Spool::default());
    writer.push(&chunks[0]).unwrap();
    assert!(matches!(writer.push(&chunks[2]), Err(SnapshotError::Order { expected: 1, found: 2 })));
    let mut writer = SnapshotWriter::new(100 << 10, Spool::default());
    writer.push(&chunks[0]).unwrap();
    assert!(matches!(writer.push(&chunks[1]), Err(SnapshotError::TooLarge(_))));
    let other = SnapshotReader::open(world.node(1).engine.view(), R, from, crate::ReplicaId(9), 6).unwrap();
    assert!(other.is_none(), "a snapshot for a replica that is no member");
}

#[test]
fn engine_and_log_that_do_not_belong_together_are_refused() {
    let mut world = World::new(1, &[1], StoreSettings { checkpoint_bytes: 16 << 10, ..settings() });
    fill(&mut world, 0, 300);
    let node = world.nodes.remove(&NodeId(1)).unwrap();
    let open = |engine: MemoryEngine, log: MemoryLog| {
        Store::open(NodeId(1), Arc::new(engine), Arc::new(log), settings()).map(|_| ())
    };
    assert!(open(node.engine.crash(0), node.log.crash()).is_ok());

    let old = MemoryEngine::with_crash_tracking();
    let mut ops: Vec<Op> = Vec::new();
    for pair in node.engine.scan(crate::Keyspace::Local, &Span::new([0], [0xff])) {
        let (key, value) = pair.unwrap();
        ops.push(Op::Put { keyspace: crate::Keyspace::Local, key: key.to_vec(), value: value.to_vec() });
    }
    ops.push(local::put_applied(R, local::RaftPosition { index: 20, term: 6 }));
    old.write(ops).unwrap();
    let Err(Error::Damaged(text)) = open(old, node.log.crash()) else { panic!("a gap was accepted") };
    assert!(text.contains("lies before the log's first index"), "{text}");

    let Err(Error::Damaged(text)) = open(node.engine.crash(usize::MAX), MemoryLog::new()) else {
        panic!("a lost log was accepted")
    };
    assert!(text.contains("the log has lost its vote"), "{text}");
}

#[test]
fn a_split_that_a_crash_undid_is_applied_again_before_a_snapshot_is_taken() {
    let right = RangeId(9);
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    assert!(matches!(world.split("m", right), ProposalOutcome::Applied { .. }));
    assert_eq!(world.leader(right), Some(leader), "the right side is led without a tick");
    world.write(right, vec![put("x", "1")]);
    world.cut.insert(late);
    fill(&mut world, 0, 600);
    world.cut.clear();
    let (from, request) = world.snapshot_wanted();
    let (arrives, mut taken) = arriving(world.read_snapshot(from, &request));

    world.crash(late, 0);
    assert!(world.nodes[&late].handle.view(right).is_none(), "the engine has kept the split");
    world.give(late, vec![arrives]);
    assert!(!taken.try_recv().unwrap());
    world.give(from, vec![StoreEvent::SnapshotSent { range: R, to: request.to, ok: false }]);
    world.assert_equal(R, 3);
    world.assert_equal(right, 3);
}

#[test]
fn other_ranges_are_applied_while_a_snapshot_is_installed() {
    let right = RangeId(9);
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.split("m", right);
    world.cut.insert(late);
    fill(&mut world, 0, 600);
    world.cut.clear();
    let (from, request) = world.snapshot_wanted();
    let (arrives, _taken) = arriving(world.read_snapshot(from, &request));
    world.give(late, vec![arrives]);
    while !world.nodes[&late].tasks.is_empty() {
        world.node(late.0).apply_one();
    }
    let jobs = world.node(late.0).applier.take_jobs();

    world.write(right, vec![put("x", "1")]);
    world.assert_equal(right, 3);
    assert_eq!(world.value(late, "k0000"), None);
    let node = world.node(late.0);
    node.store.on_results(node.applier.background().run(jobs).unwrap());
    world.assert_equal(R, 3);
}

/// The leader sends no entries until it hears where to resume the log.
#[test]
pub(super) fn a_snapshot_of_what_a_replica_has_already_is_answered() {
    let mut world = World::new(3, &[1, 2, 3], small_checkpoints());
    let leader = world.elect(R);
    let late = world.nodes.keys().copied().find(|id| *id != leader).unwrap();
    world.cut.insert(late);
    fill(&mut world, 0, 600);
    world.cut.clear();
    let (from, request) = world.snapshot_wanted();
    let matched = |world: &World| world.nodes[&leader].store.peers[&R].node.raft.prs().get(late.0).unwrap().matched;
    let before = matched(&world);
    world.cut.insert(late);
    world.give(late, vec![arriving(world.read_snapshot(from, &request)).0]);
    world.settle();
    assert_eq!(matched(&world), before, "the first answer is lost");

    world.cut.clear();
    let (again, mut taken) = arriving(world.read_snapshot(from, &request));
    world.give(late, vec![again]);
    world.settle();
    assert!(!taken.try_recv().unwrap());
    assert_eq!(matched(&world), world.nodes[&leader].handle.view(R).unwrap().applied);
}
