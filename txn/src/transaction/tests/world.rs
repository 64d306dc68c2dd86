//! The world that the tests run in: nodes on a hub, each with a store that is driven by a task.

use crate::api::{BaseVersion, PrepareRequest, RangeRequest, Reply, Request, Write};
use crate::commit::choose_acceptors;
use crate::participant::Participants;
use crate::router::RpcServer;
use crate::service::{MAX_PAYLOAD_BYTES, kind};
use crate::{Client, ClientSetup, Transaction, TxnId, TxnOptions};
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_net::runtime::JoinHandle;
use quorate_net::{ChunkStream, Handler, LoopbackHub, Message, PeerId, Runtime, Transport};
use quorate_storage::engine::MemoryEngine;
use quorate_storage::log::MemoryLog;
use quorate_storage::store::driver::{self, StoreInbox};
use quorate_storage::store::{Applier, OpenedStore, RaftMessage, Store, StoreEvent, StoreSettings};
use quorate_storage::version::{ClusterVersion, NEWEST_VERSION};
use quorate_storage::{
    NodeId, RangeDescriptor, RangeId, ReplicaDescriptor, ReplicaId, ReplicaRole, Span, StoreHandle, codec,
};
use std::future::Future;
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

const RAFT: u16 = 1;

pub struct World {
    pub hub: LoopbackHub,
    pub runtime: Runtime,
    pub clients: Vec<Client>,
    receivers: Vec<Arc<Receiver>>,
}

struct Receiver {
    store: StoreHandle,
    server: OnceLock<RpcServer>,
    participants: Arc<Participants>,
    /// How long a vote or a commit in one range waits before it is served.
    vote_delay: Mutex<Duration>,
    pushing: Mutex<Pushing>,
    /// Whether the answer to the next split is lost.
    loses_split: Mutex<bool>,
    /// How long the answer to the oracle's question for the term is under way.
    term_delay: Mutex<Duration>,
    /// The kinds of the calls so far.
    calls: Mutex<Vec<u16>>,
}

/// Refusals of a commit in one range, as by a participant that cannot reach the oracle.
#[derive(Default)]
struct Pushing {
    refusals_left: usize,
    /// A copy of the last commit that was refused. The copy is served before the next request.
    copy: Option<Bytes>,
}

impl Pushing {
    fn refuse(&mut self, payload: &Bytes) -> Option<Bytes> {
        let asked: RangeRequest = quorate_net::codec::decode(payload, MAX_PAYLOAD_BYTES).unwrap();
        let Request::CommitOne(prepare) = asked.request else { return None };
        self.refusals_left = self.refusals_left.checked_sub(1)?;
        self.copy = Some(payload.clone());
        Some(quorate_net::codec::encode(&Reply::NeedHigherId { above: prepare.commit_id }).into())
    }
}

#[async_trait]
impl Handler for Receiver {
    fn on_message(&self, from: PeerId, message: Message) {
        let messages: Vec<RaftMessage> = codec::decode(&message.payload).unwrap();
        self.store.try_send(StoreEvent::Messages { from: NodeId(from.0), messages });
    }

    async fn on_call(&self, _from: PeerId, message: Message) -> Bytes {
        self.calls.lock().push(message.kind);
        let delay = *self.vote_delay.lock();
        if !delay.is_zero() && message.kind == kind::MSG_RANGE_REQUEST {
            let asked: RangeRequest = quorate_net::codec::decode(&message.payload, MAX_PAYLOAD_BYTES).unwrap();
            if matches!(asked.request, Request::CanCommit(_) | Request::PrepareFast(_) | Request::CommitOne(_)) {
                tokio::time::sleep(delay).await;
            }
        }
        let server = self.server.get().unwrap();
        if message.kind == kind::MSG_RANGE_REQUEST {
            if let Some(refusal) = self.pushing.lock().refuse(&message.payload) {
                return refusal;
            }
            let copy = self.pushing.lock().copy.take();
            if let Some(copy) = copy {
                server.serve(kind::MSG_RANGE_REQUEST, &copy).await.unwrap();
            }
            let asked: RangeRequest = quorate_net::codec::decode(&message.payload, MAX_PAYLOAD_BYTES).unwrap();
            if matches!(asked.request, Request::Split { .. }) && std::mem::take(&mut *self.loses_split.lock()) {
                server.serve(kind::MSG_RANGE_REQUEST, &message.payload).await.unwrap();
                return std::future::pending().await;
            }
        }
        let answer = server.serve(message.kind, &message.payload).await.unwrap();
        let delay = *self.term_delay.lock();
        if message.kind == kind::MSG_CONFIRM_TERM && !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        answer
    }

    async fn on_bulk(&self, _: PeerId, _: u16, _: Bytes, _: &mut dyn ChunkStream) -> Bytes {
        Bytes::new()
    }
}

/// System ranges, then user ranges that begin at 10, 40 and 80; their ids lie above those of later splits. All on the
/// first `nodes` nodes, but the last `apart` of them on one node each, behind those.
fn ranges(nodes: u64, apart: u64) -> Vec<RangeDescriptor> {
    let member = |n: u64| ReplicaDescriptor { node: NodeId(n), replica: ReplicaId(n), role: ReplicaRole::Voter };
    let bounds: [u8; 7] = [0x01, 0x02, 0x03, 0x10, 0x40, 0x80, 0xff];
    bounds
        .windows(2)
        .zip([1, 2, 3, 4, 1_005, 1_006])
        .map(|(bounds, id)| RangeDescriptor {
            id: RangeId(id),
            span: Span::new([bounds[0]], [bounds[1]]),
            generation: 1,
            conf_ver: 1,
            replicas: match [4, 1_005, 1_006].iter().rev().position(|user| *user == id) {
                Some(from_last) if (from_last as u64) < apart => vec![member(nodes + apart - from_last as u64)],
                _ => (1..=nodes).map(member).collect(),
            },
            next_replica: ReplicaId(nodes + apart + 1),
        })
        .collect()
}

impl World {
    /// `nodes` nodes, all ranges on each, all of them led.
    pub async fn new(seed: u64, nodes: u64) -> World {
        World::form(seed, nodes, 0, NEWEST_VERSION).await
    }

    /// `nodes` nodes that hold all ranges but the last, and one behind them that holds that one alone.
    pub async fn with_a_range_apart(seed: u64, nodes: u64) -> World {
        World::form(seed, nodes, 1, NEWEST_VERSION).await
    }

    /// A node with the system ranges, and behind it one for each user range.
    pub async fn with_all_ranges_apart(seed: u64) -> World {
        World::apart_at_version(seed, NEWEST_VERSION).await
    }

    /// With all ranges apart, at this cluster version.
    pub async fn apart_at_version(seed: u64, version: u16) -> World {
        World::form(seed, 1, 3, version).await
    }

    /// With all ranges apart: a transaction that writes `name` and more in all user ranges, so much that it is sent in
    /// chunks. The first range is free at once; the others cannot be reached for a while, the last for 17 seconds.
    pub async fn writing_slowly(&self, name: &str) -> Transaction {
        let announcing = self.clients[0].clone();
        self.runtime.spawn(async move { announcing.run().await });
        let mut txn = self.begin().await;
        for range in 0..3 {
            for chunk in ["", "1", "2", "3"] {
                txn.put(key(range, &format!("{name}{chunk}")), vec![b'x'; 400 << 10]);
            }
        }
        let (hub, runtime, late) = (self.hub.clone(), self.runtime.clone(), [PeerId(3), PeerId(4)]);
        late.iter().for_each(|node| hub.disconnect(PeerId(1), *node));
        self.runtime.spawn(async move {
            for node in late {
                runtime.sleep(Duration::from_millis(8_500)).await;
                hub.connect(PeerId(1), node);
            }
        });
        txn
    }

    /// With all ranges apart: cuts the first node off from a user range for a while.
    pub fn away_for(&self, range: u64, time: Duration) {
        let (hub, runtime, node) = (self.hub.clone(), self.runtime.clone(), PeerId(2 + range));
        hub.disconnect(PeerId(1), node);
        self.runtime.spawn(async move {
            runtime.sleep(time).await;
            hub.connect(PeerId(1), node);
        });
    }

    /// Makes a node slow to vote and to commit alone, from now on.
    pub fn delay_votes(&self, node: usize, delay: Duration) {
        *self.receivers[node - 1].vote_delay.lock() = delay;
    }

    /// Delays the answers of all voters to the oracle, from now on.
    pub fn delay_terms(&self, delay: Duration) {
        self.receivers.iter().for_each(|node| *node.term_delay.lock() = delay);
    }

    /// The number of calls of each of these kinds that all nodes have received since they were last counted.
    pub fn count_calls<const N: usize>(&self, kinds: [u16; N]) -> [usize; N] {
        let calls = Vec::from_iter(self.receivers.iter().flat_map(|node| std::mem::take(&mut *node.calls.lock())));
        kinds.map(|kind| calls.iter().filter(|call| **call == kind).count())
    }

    /// Makes a node refuse the next commits in one range as too low, and then receive the last of them again.
    pub fn push_commits(&self, node: usize, times: usize) {
        self.receivers[node - 1].pushing.lock().refusals_left = times;
    }

    /// Makes a node carry the next split out, and never answer.
    pub fn lose_answer_to_split(&self, node: usize) {
        *self.receivers[node - 1].loses_split.lock() = true;
    }

    /// Gives the leadership of a range, with its locks, to the next node.
    pub async fn hand_over(&self, range: RangeId) {
        let at = self.receivers.iter().position(|node| node.participants.get(range).is_some()).unwrap();
        assert!(self.receivers[at].participants.prepare_lock_transfer(range).await);
        let to = NodeId(((at + 1) % self.receivers.len() + 1) as u64);
        self.receivers[at].store.send(StoreEvent::TransferLeader { range, to });
    }

    /// Seals a range without its participant's knowledge, and lets the next node lead it.
    pub async fn seal(&self, range: RangeId) {
        let at = self.receivers.iter().position(|node| node.participants.get(range).is_some()).unwrap();
        let store = &self.receivers[at].store;
        let (view, admin) = (store.view(range).unwrap(), Some(quorate_storage::range::AdminAction::Seal));
        let (generation, term) = (view.descriptor.generation, view.term);
        store.propose(range, quorate_storage::Command { generation, term, guards: vec![], ops: vec![], admin }).await;
        store.send(StoreEvent::TransferLeader { range, to: NodeId(((at + 1) % self.receivers.len() + 1) as u64) });
        self.runtime.sleep(Duration::from_secs(1)).await;
    }

    /// Cuts a node off from all others.
    pub fn cut_off(&self, node: u64) {
        for other in (1..=self.clients.len() as u64).filter(|other| *other != node) {
            self.hub.disconnect(PeerId(node), PeerId(other));
        }
    }

    async fn form(seed: u64, nodes: u64, apart: u64, version: u16) -> World {
        let runtime = Runtime::seeded(seed);
        let hub = LoopbackHub::new(runtime.clone());
        let all = 1..=nodes + apart;
        let ranges = ranges(nodes, apart);
        let settings = || {
            let version = ClusterVersion::new(NEWEST_VERSION, version, version);
            StoreSettings { seed, heartbeat_ticks: 2, election_ticks: 20, version, ..StoreSettings::default() }
        };
        let (clients, receivers): (Vec<_>, _) =
            all.map(|node| start(&hub, &runtime, NodeId(node), &ranges, settings())).unzip();
        // There is no directory that knows them.
        for client in &clients {
            client.router().cache_descriptors(ranges.clone());
        }
        let world = World { hub, runtime, clients, receivers };
        for range in 0..3 {
            assert_eq!(world.value(&key(range, "")).await, None);
        }
        world
    }

    /// Cuts one node after the other off from the rest, each for a few seconds.
    pub fn cut_off_in_turn(&self) -> JoinHandle<()> {
        let (hub, runtime, count) = (self.hub.clone(), self.runtime.clone(), self.clients.len() as u64);
        self.runtime.spawn(async move {
            for node in (1..=count).cycle() {
                runtime.sleep(Duration::from_millis(20 + runtime.random_u64() % 500)).await;
                for other in (1..=count).filter(|other| *other != node) {
                    hub.disconnect(PeerId(node), PeerId(other));
                }
                runtime.sleep(Duration::from_millis(1_500 + runtime.random_u64() % 4_000)).await;
                hub.heal();
            }
        })
    }

    pub async fn begin(&self) -> Transaction {
        self.clients[0].begin(TxnOptions::default()).await.unwrap()
    }

    pub async fn value(&self, key: &[u8]) -> Option<Bytes> {
        self.begin().await.get(key, None).await.unwrap()
    }

    /// Commits these values in one transaction.
    pub async fn write(&self, pairs: &[(&[u8], &str)]) -> crate::CommitInfo {
        let mut txn = self.begin().await;
        for (key, value) in pairs {
            txn.put(key.to_vec(), value.as_bytes().to_vec());
        }
        txn.commit().await.unwrap()
    }
}

fn start(
    hub: &LoopbackHub,
    runtime: &Runtime,
    node: NodeId,
    ranges: &[RangeDescriptor],
    settings: StoreSettings,
) -> (Client, Arc<Receiver>) {
    let engine = Arc::new(MemoryEngine::new());
    let opened = Store::open(node, engine.clone(), Arc::new(MemoryLog::new()), settings).unwrap();
    let OpenedStore { mut store, applier, inbox, handle } = opened;
    let own = |range: &&RangeDescriptor| range.replicas.iter().any(|replica| replica.node == node);
    store.bootstrap(&ranges.iter().filter(own).cloned().collect::<Vec<_>>()).unwrap();
    let participants = Arc::new(Participants::new(node, engine.clone(), handle.clone(), runtime.clone()));
    let (server, vote_delay, pushing, loses_split, term_delay, calls) = Default::default();
    let receiver = Arc::new(Receiver {
        store: handle.clone(),
        server,
        participants: participants.clone(),
        vote_delay,
        pushing,
        loses_split,
        term_delay,
        calls,
    });
    let transport = hub.join(PeerId(node.0), receiver.clone());
    let client = Client::new(ClientSetup {
        observer: None,
        scratch: None,
        node,
        store: handle.clone(),
        engine,
        participants: participants.clone(),
        transport: Some(transport.clone()),
        runtime: runtime.clone(),
    });
    client.connect_participants();
    assert!(receiver.server.set(client.server().clone()).is_ok());
    runtime.spawn(drive(store, applier, inbox, transport, participants.clone()));
    runtime.spawn(async move { participants.run().await });
    let watching = client.clone();
    runtime.spawn(async move { watching.run_deadlock_reporting().await });
    let ticking = runtime.clone();
    runtime.spawn(async move {
        loop {
            ticking.sleep(Duration::from_millis(50)).await;
            handle.try_send(StoreEvent::Tick);
        }
    });
    (client, receiver)
}

async fn drive(
    mut store: Store,
    mut applier: Applier,
    mut inbox: StoreInbox,
    transport: Arc<dyn Transport>,
    participants: Arc<Participants>,
) {
    loop {
        let effects = driver::step(&mut store, &mut applier, inbox.drain()).unwrap();
        for (to, messages) in effects.messages {
            transport.send(PeerId(to.0), Message { kind: RAFT, payload: codec::encode(&messages).into() });
        }
        for change in effects.roles {
            participants.on_role_change(change.range);
        }
        inbox.ready().await;
    }
}

/// A key in the user range number `range` (0..3).
pub fn key(range: usize, name: &str) -> Vec<u8> {
    [&[[0x10u8, 0x40, 0x80][range]], name.as_bytes()].concat()
}

/// Polls `future` `polls` times; its output, if it has ended.
pub async fn poll_some<F: Future>(future: &mut std::pin::Pin<&mut F>, mut polls: usize) -> Option<F::Output> {
    std::future::poll_fn(|context| {
        if polls == 0 {
            return Poll::Ready(None);
        }
        polls -= 1;
        match future.as_mut().poll(context) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending if polls == 0 => Poll::Ready(None),
            Poll::Pending => Poll::Pending,
        }
    })
    .await
}

/// The request for the vote of one of `participants`, which are all acceptors, in a transaction that writes "new" there;
/// `fast`: the commit ID, if it is to commit in one round.
pub fn vote(txn: &Transaction, participants: &[Vec<u8>], at: usize, fast: Option<TxnId>) -> Request {
    let part_key = participants[at].clone();
    let prepare = PrepareRequest {
        meta: txn.meta(),
        part_key: part_key.clone(),
        commit_id: fast.unwrap_or_default(),
        writes: vec![Write { key: part_key, value: Some(b"new".to_vec()), base: BaseVersion::Any }],
        reads: Vec::new(),
        participants: participants.to_vec(),
        acceptors: if fast.is_some() { Vec::new() } else { choose_acceptors(participants, None) },
        foreign_reads: false,
        catalog_id: None,
        token: None,
        supersedes: None,
        detached: None,
        siblings: None,
    };
    if fast.is_some() { Request::PrepareFast(prepare) } else { Request::CanCommit(prepare) }
}
