//! The world that the tests run in. Every node has an engine and a log that can crash; envelopes wait in a queue until
//! the test delivers them; applying may lag behind.

use crate::engine::{Engine, MemoryEngine};
use crate::log::MemoryLog;
use crate::range::snapshot::{RaftSnapshot, SnapshotReader, SnapshotWriter};
use crate::range::{AdminAction, MemberChange, ReplicaChange};
use crate::scratch::Spool;
use crate::store::apply::checkpoint::CheckpointSchedule;
use crate::store::event::*;
use crate::store::{Applier, OpenedStore, RaftMessage, Role, SiblingTag, Store, StoreHandle, StoreSettings};
use crate::{
    Command, Keyspace, NodeId, Op, ProposalOutcome, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId,
    ReplicaRole, Span,
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use tokio::sync::oneshot::{Receiver, channel};

pub const R: RangeId = RangeId(4);

pub fn settings() -> StoreSettings {
    StoreSettings {
        checkpoint_bytes: 1 << 20,
        keep_entries: 0,
        heartbeat_ticks: 2,
        election_ticks: 20,
        ..StoreSettings::default()
    }
}

pub fn descriptor(nodes: &[u64]) -> RangeDescriptor {
    let member = |n: &u64| ReplicaDescriptor { node: NodeId(*n), replica: ReplicaId(*n), role: ReplicaRole::Voter };
    RangeDescriptor {
        id: R,
        span: Span::new([0x10], [0xff]),
        generation: 1,
        conf_ver: 1,
        replicas: nodes.iter().map(member).collect(),
        next_replica: ReplicaId(nodes.iter().max().map_or(1, |n| n + 1)),
    }
}

pub fn key(text: &str) -> Vec<u8> {
    [&[0x10], text.as_bytes()].concat()
}

pub fn put(name: &str, value: &str) -> Op {
    Op::Put { keyspace: Keyspace::Data, key: key(name), value: value.into() }
}

/// One proposal, and its answer.
pub fn proposing(
    range: RangeId,
    command: Command,
    siblings: Option<SiblingTag>,
) -> (StoreEvent, Receiver<ProposalOutcome>) {
    let (reply, answer) = channel();
    (StoreEvent::Propose(vec![Proposal { range, command, siblings, reply }]), answer)
}

/// Node 1 leads a range with the rows `bad` and `good`.
pub fn led_by_1(count: u64, members: &[u64], settings: StoreSettings) -> World {
    let mut world = World::new(count, members, settings);
    world.give(NodeId(1), vec![StoreEvent::Campaign { range: R }]);
    world.write(R, vec![put("bad", "1"), put("good", "1")]);
    world.tick(5);
    world
}

pub struct Node {
    pub store: Store,
    pub applier: Applier,
    pub handle: StoreHandle,
    pub engine: Arc<MemoryEngine>,
    pub log: Arc<MemoryLog>,
    /// Work that the applier has not got to.
    pub tasks: VecDeque<Vec<ApplyTask>>,
    /// Every role change seen, oldest first.
    pub roles: Vec<RoleChange>,
    pub removed: Vec<RangeId>,
}

impl Node {
    pub fn open(id: NodeId, engine: MemoryEngine, log: MemoryLog, settings: StoreSettings) -> Node {
        let (engine, log) = (Arc::new(engine), Arc::new(log));
        let OpenedStore { store, applier, handle, .. } =
            Store::open(id, engine.clone(), log.clone(), settings).unwrap();
        let (tasks, roles, removed) = (VecDeque::new(), Vec::new(), Vec::new());
        Node { store, applier, handle, engine, log, tasks, roles, removed }
    }

    /// Runs one batch of tasks; background jobs lag behind all of them.
    pub fn apply_one(&mut self) -> bool {
        let results = match self.tasks.pop_front() {
            Some(tasks) => self.applier.apply(tasks),
            None => match self.applier.take_jobs() {
                jobs if jobs.is_empty() => return false,
                jobs => self.applier.background().run(jobs),
            },
        };
        self.store.on_results(results.unwrap());
        true
    }

    /// Runs all tasks and their jobs up to the flush that would end them. Returns the number of batches that a crash
    /// may lose.
    pub fn apply_without_flush(&mut self) -> usize {
        self.applier.apply(self.tasks.drain(..).flatten().collect()).unwrap();
        self.applier.background().write(self.applier.take_jobs()).unwrap();
        self.engine.unpersisted_batches()
    }

    pub fn data(&self, span: &Span) -> Vec<(Keyspace, Vec<u8>, Vec<u8>)> {
        let mut found = Vec::new();
        for keyspace in Keyspace::RANGE_KEYED {
            for pair in self.engine.scan(keyspace, &span.in_keyspace(keyspace)) {
                let (key, value) = pair.unwrap();
                found.push((keyspace, key.to_vec(), value.to_vec()));
            }
        }
        found
    }
}

pub enum Parcel {
    Raft(Vec<RaftMessage>),
    Snapshot(SnapshotRequest),
}

pub struct World {
    pub nodes: BTreeMap<NodeId, Node>,
    pub queue: VecDeque<(NodeId, NodeId, Parcel)>,
    /// Nodes whose traffic is lost.
    pub cut: BTreeSet<NodeId>,
    /// A node, and the range of which it hears nothing.
    pub unheard: Option<(NodeId, RangeId)>,
    pub settings: StoreSettings,
    seed: u64,
}

impl World {
    /// A range on the first `members` of `count` nodes.
    pub fn new(count: u64, members: &[u64], settings: StoreSettings) -> World {
        let seed = settings.seed;
        let (nodes, queue, cut) = (BTreeMap::new(), VecDeque::new(), BTreeSet::new());
        let mut world = World { nodes, queue, cut, unheard: None, settings, seed };
        for id in (1..=count).map(NodeId) {
            let mut node =
                Node::open(id, MemoryEngine::with_crash_tracking(), MemoryLog::new(), world.settings.clone());
            node.store.bootstrap(&[descriptor(members)]).unwrap();
            world.nodes.insert(id, node);
        }
        world
    }

    /// The next number of the world's generator (xorshift64*).
    pub fn random(&mut self, below: u64) -> u64 {
        self.seed = self.seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.seed;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (bits ^ (bits >> 31)) % below
    }

    pub fn node(&mut self, id: u64) -> &mut Node {
        self.nodes.get_mut(&NodeId(id)).unwrap()
    }

    /// Gives events to a node and lets it process them; applying is left for later.
    pub fn give(&mut self, id: NodeId, events: Vec<StoreEvent>) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let mut effects = StoreEffects::default();
        events.into_iter().for_each(|event| node.store.handle(event));
        loop {
            let tasks = node.store.process(&mut effects).unwrap();
            if tasks.is_empty() {
                break;
            }
            node.tasks.push_back(tasks);
        }
        node.roles.extend(effects.roles);
        node.removed.extend(effects.removed);
        for (to, messages) in effects.messages {
            self.queue.push_back((id, to, Parcel::Raft(messages)));
        }
        for request in effects.snapshots_wanted {
            self.queue.push_back((id, request.node, Parcel::Snapshot(request)));
        }
    }

    /// Delivers the oldest parcel; `false` if there is none.
    pub fn deliver(&mut self) -> bool {
        let Some((from, to, parcel)) = self.queue.pop_front() else {
            return false;
        };
        let lost = self.cut.contains(&from) || self.cut.contains(&to) || !self.nodes.contains_key(&to);
        match parcel {
            Parcel::Raft(messages) if !lost => {
                let unheard = self.unheard;
                let heard = messages.iter().filter(|message| unheard != Some((to, message.range)));
                let messages = heard.map(|m| crate::codec::decode(&crate::codec::encode(m)).unwrap());
                self.give(to, vec![StoreEvent::Messages { from, messages: messages.collect() }]);
            }
            Parcel::Raft(_) => self.give(from, vec![StoreEvent::Unreachable { node: to }]),
            Parcel::Snapshot(request) => {
                let ok = !lost && self.send_snapshot(from, &request);
                self.give(from, vec![StoreEvent::SnapshotSent { range: request.range, to: request.to, ok }]);
            }
        }
        true
    }

    fn send_snapshot(&mut self, from: NodeId, request: &SnapshotRequest) -> bool {
        let Some(sender) = self.nodes.get(&from) else {
            return false;
        };
        let opened = SnapshotReader::open(sender.engine.view(), request.range, request.from, request.to, request.term);
        let Some(mut reader) = opened.unwrap() else {
            return false;
        };
        let mut writer = SnapshotWriter::new(64 << 20, Spool::default());
        while let Some(chunk) = reader.next_chunk().unwrap() {
            let begins = writer.header().is_none();
            let snapshot = writer.push(&chunk).unwrap();
            if let Some(header) = writer.header().filter(|_| begins) {
                let (reply, mut answer) = channel();
                self.give(request.node, vec![StoreEvent::SnapshotOffered { header: Box::new(header.clone()), reply }]);
                if !answer.try_recv().unwrap() {
                    return false;
                }
            }
            if let Some(snapshot) = snapshot {
                let (reply, mut answer) = channel();
                self.give(request.node, vec![StoreEvent::SnapshotArrived { snapshot: Box::new(snapshot), reply }]);
                return answer.try_recv().unwrap();
            }
        }
        panic!("a snapshot ended without its end");
    }

    /// Runs until a store wants to send a snapshot, without sending it.
    pub fn snapshot_wanted(&mut self) -> (NodeId, SnapshotRequest) {
        for _ in 0..1000 {
            let at = self.queue.iter().position(|(_, _, parcel)| matches!(parcel, Parcel::Snapshot(_)));
            if let Some((from, _, Parcel::Snapshot(request))) = at.and_then(|at| self.queue.remove(at)) {
                return (from, request);
            }
            let idle = !self.deliver();
            let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
            for id in ids {
                while self.node(id.0).apply_one() {}
                self.give(id, if idle { vec![StoreEvent::Tick] } else { vec![] });
            }
        }
        panic!("nobody wants a snapshot\n{}", self.dump());
    }

    /// The snapshot that was wanted, as its sender has it now.
    pub fn read_snapshot(&self, from: NodeId, request: &SnapshotRequest) -> RaftSnapshot {
        let view = self.nodes[&from].engine.view();
        let mut reader =
            SnapshotReader::open(view, request.range, request.from, request.to, request.term).unwrap().unwrap();
        let mut writer = SnapshotWriter::new(64 << 20, Spool::default());
        loop {
            if let Some(snapshot) = writer.push(&reader.next_chunk().unwrap().unwrap()).unwrap() {
                return snapshot;
            }
        }
    }

    /// Loses a parcel; the sender of a snapshot is told.
    pub fn lose(&mut self, from: NodeId, parcel: Parcel) {
        if let Parcel::Snapshot(request) = parcel {
            self.give(from, vec![StoreEvent::SnapshotSent { range: request.range, to: request.to, ok: false }]);
        }
    }

    /// Loses the oldest parcel.
    pub fn lose_first(&mut self) {
        if let Some((from, _, parcel)) = self.queue.pop_front() {
            self.lose(from, parcel);
        }
    }

    /// Delivers and applies until nothing moves.
    pub fn settle(&mut self) {
        loop {
            let mut moved = self.deliver();
            let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
            for id in ids {
                while self.nodes.get_mut(&id).is_some_and(Node::apply_one) {
                    self.give(id, vec![]);
                    moved = true;
                }
                if self.nodes.get(&id).is_some_and(|node| !node.store.dirty.is_empty()) {
                    self.give(id, vec![]);
                    moved = true;
                }
            }
            if !moved {
                return;
            }
        }
    }

    pub fn tick(&mut self, times: usize) {
        for _ in 0..times {
            let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
            ids.into_iter().for_each(|id| self.give(id, vec![StoreEvent::Tick]));
            self.settle();
        }
    }

    /// The node that leads `range` with the highest term, if one does.
    pub fn leader(&self, range: RangeId) -> Option<NodeId> {
        let views = self.nodes.iter().filter_map(|(id, node)| Some((*id, node.handle.view(range)?)));
        let leaders = views.filter(|(_, view)| view.role == Role::Leader);
        leaders.max_by_key(|(_, view)| view.term).map(|(id, _)| id)
    }

    /// Ticks until a reachable node leads `range`.
    pub fn elect(&mut self, range: RangeId) -> NodeId {
        for _ in 0..400 {
            self.settle();
            if let Some(leader) = self.leader(range).filter(|leader| !self.cut.contains(leader)) {
                return leader;
            }
            self.tick(1);
        }
        panic!("nobody leads {range}\n{}", self.dump());
    }

    pub fn command(&self, leader: NodeId, range: RangeId, ops: Vec<Op>) -> Command {
        let view = self.nodes[&leader].handle.view(range).unwrap();
        Command { generation: view.descriptor.generation, term: view.term, guards: vec![], ops, admin: None }
    }

    /// Proposes at `leader`; the answer comes later.
    pub fn start(&mut self, leader: NodeId, range: RangeId, command: Command) -> Receiver<ProposalOutcome> {
        let (event, answer) = proposing(range, command, None);
        self.give(leader, vec![event]);
        answer
    }

    /// Proposes at `leader` and runs until nothing moves.
    pub fn propose(&mut self, leader: NodeId, range: RangeId, command: Command) -> ProposalOutcome {
        let mut answer = self.start(leader, range, command);
        self.settle();
        answer.try_recv().unwrap()
    }

    /// Writes at the current leader; the write must succeed.
    pub fn write(&mut self, range: RangeId, ops: Vec<Op>) {
        let leader = self.elect(range);
        let command = self.command(leader, range, ops);
        let outcome = self.propose(leader, range, command);
        assert!(matches!(outcome, ProposalOutcome::Applied { .. }), "{outcome:?}");
    }

    pub fn split(&mut self, at: &str, right: RangeId) -> ProposalOutcome {
        let leader = self.elect(R);
        let admin = Some(AdminAction::Split { key: key(at), right });
        let command = Command { admin, ..self.command(leader, R, vec![]) };
        self.propose(leader, R, command)
    }

    pub fn change(&mut self, changes: &[ReplicaChange]) -> ChangeOutcome {
        let leader = self.elect(R);
        let conf_ver = self.nodes[&leader].handle.view(R).unwrap().descriptor.conf_ver;
        let change = MemberChange { conf_ver, changes: changes.to_vec() };
        let (reply, mut answer) = channel();
        self.give(leader, vec![StoreEvent::ChangeReplicas { range: R, change, reply }]);
        self.settle();
        answer.try_recv().unwrap()
    }

    /// Adds a replica on `node`: learner, snapshot, vote.
    pub fn grow(&mut self, node: u64) {
        let added = self.change(&[ReplicaChange::AddLearner(NodeId(node))]);
        assert!(matches!(added, ChangeOutcome::Applied(_)), "{added:?}");
        self.tick(10);
        let promoted = self.change(&[ReplicaChange::Promote(NodeId(node))]);
        assert!(matches!(promoted, ChangeOutcome::Applied(_)), "{promoted:?}");
        self.tick(10);
    }

    /// The process dies: what was not durable is lost, except the first `keep` engine batches.
    pub fn crash(&mut self, id: NodeId, keep: usize) {
        let node = self.nodes.remove(&id).unwrap();
        let engine = node.engine.crash(keep);
        let log = node.log.crash();
        drop(node);
        for _ in 0..self.queue.len() {
            match self.queue.pop_front() {
                Some((from, to, parcel)) if from == id || to == id => self.lose(from, parcel),
                kept => self.queue.extend(kept),
            }
        }
        let mut node = Node::open(id, engine, log, self.settings.clone());
        // A log in memory is never long, so odd seeds stand for those that are.
        if self.settings.seed % 2 == 1 {
            node.store.checkpoints = CheckpointSchedule::new(0, true);
        }
        self.nodes.insert(id, node);
        self.give(id, vec![]);
    }

    /// Asserts that all initialized replicas of `range` are equal, and how many there are.
    pub fn assert_equal(&mut self, range: RangeId, replicas: usize) {
        self.tick(30);
        let views: Vec<_> = self.nodes.values().filter_map(|node| Some((node, node.handle.view(range)?))).collect();
        assert_eq!(views.len(), replicas, "replicas of {range}\n{}", self.dump());
        let (first, view) = &views[0];
        for (node, other) in &views {
            assert_eq!(other.descriptor, view.descriptor, "{}", self.dump());
            assert_eq!(other.applied, view.applied, "{}", self.dump());
            assert_eq!(node.data(&view.descriptor.span), first.data(&view.descriptor.span));
        }
    }

    /// The state of every group, for a failing test.
    fn dump(&self) -> String {
        let mut lines = Vec::new();
        for (id, node) in &self.nodes {
            let local = crate::range::local::load_all(node.engine.as_ref()).unwrap();
            for (range, state) in local {
                let bounds = crate::log::LogStore::bounds(node.log.as_ref(), range);
                lines.push(format!("{id} {range} {:?} {:?} {bounds:?}", state.replica, state.tombstone));
            }
            for (range, peer) in &node.store.peers {
                let (raft, log) = (&peer.node.raft, &peer.node.raft.raft_log);
                let (replica, state, term) = (peer.replica, raft.state, raft.term);
                let (last, commit, applied) = (log.last_index(), log.committed, log.applied);
                let what = peer.descriptor.as_ref().map(|d| (d.generation, d.conf_ver));
                lines.push(format!(
                    "{id} {range} {replica} {what:?} {state:?} {term} {last} {commit} {applied} {}",
                    peer.is_installing()
                ));
                if peer.lead.is_some() {
                    lines.extend(raft.prs().iter().map(|(id, progress)| format!("    p{id} {progress:?}")));
                }
            }
        }
        lines.join("\n")
    }

    pub fn value(&self, node: NodeId, name: &str) -> Option<String> {
        let value = self.nodes[&node].engine.get(Keyspace::Data, &key(name)).unwrap()?;
        Some(String::from_utf8(value.to_vec()).unwrap())
    }
}
