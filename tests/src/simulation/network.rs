//! The simulated network: one [`Transport`] per node, over links that a seed makes slow, lossy and one-way.
//!
//! ```text
//!   send   cut or lost? ─► delay ─► cut meanwhile? ─► a task of the receiving process runs on_message
//!   call   the same, then on_call, then the same way back; a lost half ends in the caller's deadline
//!   bulk   likewise, chunk by chunk
//! ```
//! A link has a lasting [`NetworkPath`] and passing [`LinkFaults`]. Where its bandwidth is limited, a message waits for those of its own and
//! of higher priority. A message is in order among those of its priority unless reordering is on.
//!
//! The work of a receiver runs as a task of its process: a paused node takes messages when it goes on, a killed one never.
//! A busy one takes them when its processor is free ([`WorkLedger`]).
//!
//! Invariant: every draw comes from the network's own generator, in the order of sending.

use super::geography::{LinkQueue, NetworkPath};
use super::ledger::{WorkLedger, WorkUnit};
use super::observer::MessageObserver;
use super::trace::Trace;
use super::trip::{StepSide, Tripwires};
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_net::runtime::{Instant, Runtime};
use quorate_net::transport::{ABANDONED_CALL_GRACE, LARGE_MESSAGE_THRESHOLD_BYTES, LARGE_TRANSFER_TIMEOUT};
use quorate_net::{ChunkSource, Handler, Message, NetError, PeerId, Priority, RelayTransport, Transport};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// The delay of a message on a healthy link.
const DELAY_US: std::ops::Range<u64> = 200..1_200;
/// After so long without a sign of the other side, the transport gives up a connection, and its pending calls fail.
const GIVEN_UP: Duration = Duration::from_secs(6);

/// The faults of a link, in one direction.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LinkFaults {
    /// Nothing arrives.
    pub cut: bool,
    /// Share of one-way messages lost; calls take a retransmission's time longer instead.
    pub loss: f64,
    /// Share of messages that arrive twice.
    pub duplicates: f64,
    /// Share of messages that take up to half a second longer and may be overtaken.
    pub reorder: f64,
    /// Added to every delay.
    pub slow: Duration,
}

/// All nodes of a world, connected.
#[derive(Clone)]
pub struct Network {
    shared: Arc<Shared>,
}

#[derive(quorate_derive::SendSync)]
struct Shared {
    trace: Trace,
    message_observer: Arc<MessageObserver>,
    ledger: WorkLedger,
    state: Mutex<State>,
}

struct State {
    rng: StdRng,
    nodes: BTreeMap<PeerId, Member>,
    weather: BTreeMap<(PeerId, PeerId), LinkFaults>,
    wires: BTreeMap<(PeerId, PeerId), LinkQueue>,
    /// The arrival time of the newest in-order message of each link and priority.
    last: BTreeMap<(PeerId, PeerId, Priority), Instant>,
    sent: u64,
    trips: Tripwires,
}

#[derive(Clone)]
struct Member {
    handler: Arc<dyn Handler>,
    runtime: Runtime,
    /// Distinguishes the restarts of a node.
    life: u64,
}

/// Where and when something arrives.
struct Arrival {
    to: Member,
    at: Instant,
    again: Option<Instant>,
    /// The time on the wire of a large call or reply, which does not count against the deadline.
    excused: Duration,
}

/// The properties of a message that decide how it travels.
#[derive(Clone, Copy)]
enum Load {
    /// A one-way message of this kind and size. Weather may lose it.
    Message(u16, usize),
    /// A call or a reply of this kind and size.
    Call(u16, usize),
    /// A chunk of a bulk transfer.
    Chunk(usize),
}

/// Why nothing arrives.
enum Loss {
    /// The sender is told at once.
    Unreachable,
    /// The sender gets no error.
    Silent,
}

impl Network {
    /// A network without nodes, with an observer of its messages.
    #[must_use]
    pub fn new(seed: u64, trace: Trace, message_observer: Arc<MessageObserver>) -> Network {
        let state = State {
            rng: StdRng::seed_from_u64(seed),
            nodes: BTreeMap::new(),
            weather: BTreeMap::new(),
            wires: BTreeMap::new(),
            last: BTreeMap::new(),
            sent: 0,
            trips: Tripwires::default(),
        };
        let shared = Shared { trace, message_observer, ledger: WorkLedger::default(), state: Mutex::new(state) };
        Network { shared: Arc::new(shared) }
    }

    /// Connects a node, in place of an earlier life of it.
    #[must_use]
    pub fn attach(&self, node: u64, life: u64, runtime: Runtime, handler: Arc<dyn Handler>) -> Arc<dyn Transport> {
        let id = PeerId(node);
        let link = Link { id, life, runtime: runtime.clone(), shared: self.shared.clone(), removed: Mutex::default() };
        self.shared.state.lock().nodes.insert(id, Member { handler, runtime, life });
        Arc::new(link)
    }

    /// Disconnects a node that died.
    pub fn detach(&self, node: u64) {
        self.shared.state.lock().nodes.remove(&PeerId(node));
    }

    /// Changes the faults of the link from one node to another.
    pub fn set(&self, from: u64, to: u64, change: impl FnOnce(&mut LinkFaults)) {
        change(self.shared.state.lock().weather.entry((PeerId(from), PeerId(to))).or_default());
    }

    /// The faults of the link from one node to another.
    #[must_use]
    pub fn weather(&self, from: u64, to: u64) -> LinkFaults {
        self.shared.state.lock().weather.get(&(PeerId(from), PeerId(to))).copied().unwrap_or_default()
    }

    /// Lays the link between two nodes, in both directions.
    pub fn lay(&self, one: u64, other: u64, path: NetworkPath) {
        let mut state = self.shared.state.lock();
        for ends in [(PeerId(one), PeerId(other)), (PeerId(other), PeerId(one))] {
            state.wires.entry(ends).or_default().path = path;
        }
    }

    /// The round trip of the longest path, beyond that of a local network.
    pub(super) fn longest_round_trip(&self) -> Duration {
        self.shared.state.lock().wires.values().map(|wire| wire.path.round_trip).max().unwrap_or_default()
    }

    pub(super) fn ledger(&self) -> &WorkLedger {
        &self.shared.ledger
    }

    /// Ends the faults of all links. Their paths stay.
    pub fn heal(&self) {
        self.shared.state.lock().weather.clear();
    }

    /// Resolves when a step of the commit protocol passes this side of a node, after `left` steps have been skipped.
    pub fn step(&self, node: u64, side: StepSide, left: u32) -> oneshot::Receiver<()> {
        self.shared.state.lock().trips.wait(PeerId(node), side, left)
    }

    /// Messages, calls and chunks sent so far.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.shared.state.lock().sent
    }
}

impl State {
    fn weather(&self, from: PeerId, to: PeerId) -> LinkFaults {
        self.weather.get(&(from, to)).copied().unwrap_or_default()
    }

    /// The priority of a load, and whether it is a call or a reply with a stream of its own.
    fn priority(&self, from: PeerId, load: Load) -> (Priority, bool) {
        let of = |kind| self.nodes.get(&from).and_then(|member| member.handler.priority(kind));
        match load {
            Load::Call(kind, bytes)
                if bytes >= LARGE_MESSAGE_THRESHOLD_BYTES && of(kind) == Some(Priority::Ordinary) =>
            {
                (Priority::Bulk, true)
            }
            Load::Message(kind, _) | Load::Call(kind, _) => (of(kind).unwrap_or(Priority::Ordinary), false),
            Load::Chunk(_) => (Priority::Bulk, false),
        }
    }

    /// Decides the fate of a message that is sent now. Unless it is one-way, the transport repairs a loss at the cost of
    /// time.
    fn route(&mut self, from: PeerId, to: PeerId, load: Load) -> Result<Arrival, Loss> {
        self.sent += 1;
        let (Load::Message(_, bytes) | Load::Call(_, bytes) | Load::Chunk(bytes)) = load;
        let (priority, is_large) = self.priority(from, load);
        let weather = self.weather(from, to);
        let Some(member) = self.nodes.get(&to).cloned() else { return Err(Loss::Unreachable) };
        if weather.cut {
            return Err(if self.rng.random_bool(0.5) { Loss::Unreachable } else { Loss::Silent });
        }
        let mut delay = Duration::from_micros(self.rng.random_range(DELAY_US)) + weather.slow;
        if weather.loss > 0.0 && self.rng.random_bool(weather.loss) {
            if matches!(load, Load::Message(..)) {
                return Err(Loss::Silent);
            }
            delay += Duration::from_millis(self.rng.random_range(20..200));
        }
        let overtakes = weather.reorder > 0.0 && self.rng.random_bool(weather.reorder);
        if overtakes {
            delay += Duration::from_millis(self.rng.random_range(0..500));
        }
        let on_wire = self.wires.entry((from, to)).or_default().carry(bytes, priority, &mut self.rng);
        let mut at = Instant::now() + delay + on_wire;
        if !overtakes && !is_large {
            let last = self.last.entry((from, to, priority)).or_insert(at);
            at = at.max(*last);
            *last = at;
        }
        let twice = weather.duplicates > 0.0 && self.rng.random_bool(weather.duplicates);
        let again = twice.then(|| at + Duration::from_millis(self.rng.random_range(0..300)));
        let excused = if is_large { on_wire.min(LARGE_TRANSFER_TIMEOUT) } else { Duration::ZERO };
        Ok(Arrival { to: member, at, again, excused })
    }
}

impl Shared {
    fn passes(&self, node: PeerId, side: StepSide, request: &Message) {
        self.state.lock().trips.passes(node, side, request);
    }

    /// Charges the sender of a message, and decides its fate.
    fn route(&self, from: PeerId, to: PeerId, load: Load) -> Result<Arrival, Loss> {
        self.ledger.charge(from.0, WorkUnit::Message);
        self.state.lock().route(from, to, load)
    }

    /// Waits until a message has come to a node, and the node has time for it.
    async fn receive(&self, node: PeerId, at: Instant) {
        until(at).await;
        self.ledger.work(node.0, WorkUnit::Message).await;
    }

    /// Whether a message in flight may still arrive: the link was not cut meanwhile, and the receiver is the same
    /// process.
    fn arrives(&self, from: PeerId, to: PeerId, life: u64) -> bool {
        let state = self.state.lock();
        !state.weather(from, to).cut && state.nodes.get(&to).is_some_and(|member| member.life == life)
    }
}

async fn until(at: Instant) {
    tokio::time::sleep_until(at).await;
}

struct Link {
    id: PeerId,
    life: u64,
    runtime: Runtime,
    shared: Arc<Shared>,
    /// Peers taken out with `remove_peer`.
    removed: Mutex<BTreeSet<PeerId>>,
}

impl Link {
    /// Whether this transport still belongs to the node's current life.
    fn is_open(&self) -> bool {
        self.shared.state.lock().nodes.get(&self.id).is_some_and(|member| member.life == self.life)
    }

    fn route(&self, to: PeerId, load: Load) -> Result<Arrival, Loss> {
        if self.removed.lock().contains(&to) || !self.is_open() {
            return Err(Loss::Unreachable);
        }
        self.shared.route(self.id, to, load)
    }

    fn deliver(&self, to: PeerId, message: Message, arrival: &Arrival, at: Instant) {
        let (from, shared, life) = (self.id, self.shared.clone(), arrival.to.life);
        let handler = arrival.to.handler.clone();
        drop(arrival.to.runtime.spawn(async move {
            shared.receive(to, at).await;
            if shared.arrives(from, to, life) {
                shared
                    .trace
                    .event("message", [from.0, to.0], &message.payload, || story("message", from, to, &message));
                handler.on_message(from, message);
            }
        }));
    }

    /// Runs `on_call` at the receiver and brings its answer back; `reply` is dropped if either way is lost.
    fn ask(
        &self,
        to: PeerId,
        message: Message,
        deadline: Duration,
        (arrival, at): (&Arrival, Instant),
        Caller { reply, excused }: Caller,
    ) {
        let (from, shared, life) = (self.id, self.shared.clone(), arrival.to.life);
        let (handler, caller) = (arrival.to.handler.clone(), self.runtime.clone());
        let callee = arrival.to.runtime.clone();
        drop(arrival.to.runtime.spawn(async move {
            shared.receive(to, at).await;
            if !shared.arrives(from, to, life) {
                return;
            }
            shared.trace.event("call", [from.0, to.0], &message.payload, || story("call", from, to, &message));
            let (kind, sent, question) =
                (message.kind, RelayTransport::unwrap_as_sent(&message), RelayTransport::unwrap_as_received(&message));
            shared.passes(to, StepSide::Receives, &question);
            let answer = callee.timeout(deadline + ABANDONED_CALL_GRACE, handler.on_call(from, message)).await;
            let Some(answer) = answer else { return };
            shared.message_observer.answers(to, &question, &answer);
            shared.passes(to, StepSide::Answers, &question);
            let back = shared.route(to, from, Load::Call(kind, answer.len()));
            let Ok(back) = back else { return };
            *excused.lock() = back.excused;
            drop(caller.spawn(async move {
                shared.receive(from, back.at).await;
                if shared.arrives(to, from, back.to.life) {
                    shared.passes(from, StepSide::Hears, &sent);
                    let message = Message { kind, payload: answer };
                    shared
                        .trace
                        .event("answer", [to.0, from.0], &message.payload, || story("answer", to, from, &message));
                    // A caller whose deadline has passed is gone.
                    drop(reply.send(message.payload));
                }
            }));
        }));
    }
}

/// The waiting end of a call.
struct Caller {
    reply: oneshot::Sender<Bytes>,
    /// Set when a large reply is on its way.
    excused: Arc<Mutex<Duration>>,
}

fn story(what: &str, from: PeerId, to: PeerId, message: &Message) -> String {
    format!("n{from} ─► n{to}  {what:<8} {}", super::story::describe(what, message))
}

#[async_trait]
impl Transport for Link {
    fn send(&self, to: PeerId, message: Message) {
        self.shared.message_observer.says(self.id, &RelayTransport::unwrap_as_sent(&message));
        let Ok(arrival) = self.route(to, Load::Message(message.kind, message.payload.len())) else {
            return self.shared.trace.note(|| format!("n{} ─✕ n{to}  message lost", self.id));
        };
        if let Some(again) = arrival.again {
            self.deliver(to, message.clone(), &arrival, again);
        }
        self.deliver(to, message, &arrival, arrival.at);
    }

    async fn call(&self, to: PeerId, message: Message, deadline: Duration) -> Result<Bytes, NetError> {
        self.shared.passes(self.id, StepSide::Sends, &RelayTransport::unwrap_as_sent(&message));
        let ((reply, mut answer), excused) = (oneshot::channel(), Arc::<Mutex<Duration>>::default());
        let sending = match self.route(to, Load::Call(message.kind, message.payload.len())) {
            Err(Loss::Unreachable) => {
                // Even this failure takes time, or a retry loop without a pause would stop the virtual clock.
                self.runtime.sleep(Duration::from_millis(1)).await;
                return Err(NetError::Unreachable { peer: to });
            }
            Err(Loss::Silent) => {
                self.runtime.sleep(deadline.min(GIVEN_UP)).await;
                return Err(if deadline > GIVEN_UP { NetError::Lost { peer: to } } else { NetError::Deadline });
            }
            Ok(arrival) => {
                if let Some(again) = arrival.again {
                    let nobody = Caller { reply: oneshot::channel().0, excused: Arc::default() };
                    self.ask(to, message.clone(), deadline, (&arrival, again), nobody);
                }
                self.ask(to, message, deadline, (&arrival, arrival.at), Caller { reply, excused: excused.clone() });
                arrival.excused
            }
        };
        let mut answered = self.runtime.timeout(sending + deadline, &mut answer).await;
        let receiving = *excused.lock();
        if answered.is_none() && !receiving.is_zero() {
            answered = self.runtime.timeout(receiving, answer).await;
        }
        match answered {
            Some(Ok(bytes)) => Ok(bytes),
            Some(Err(_)) => Err(NetError::Lost { peer: to }),
            None => Err(NetError::Deadline),
        }
    }

    async fn send_bulk(
        &self,
        to: PeerId,
        kind: u16,
        header: Bytes,
        chunks: &mut dyn ChunkSource,
    ) -> Result<Bytes, NetError> {
        let lost = NetError::Lost { peer: to };
        let Ok(arrival) = self.route(to, Load::Chunk(header.len())) else { return Err(lost) };
        let (from, shared, life) = (self.id, self.shared.clone(), arrival.to.life);
        let (handler, caller) = (arrival.to.handler.clone(), self.runtime.clone());
        let (sender, receiver) = mpsc::channel(1);
        let (reply, answer) = oneshot::channel();
        drop(arrival.to.runtime.spawn(async move {
            until(arrival.at).await;
            let mut received = Received { chunks: receiver, from };
            shared.trace.event("bulk", [from.0, to.0], &[], || format!("n{from} ─► n{to}  bulk     kind {kind:#06x}"));
            let answer = handler.on_bulk(from, kind, header, &mut received).await;
            let Ok(back) = shared.route(to, from, Load::Call(kind, answer.len())) else { return };
            drop(caller.spawn(async move {
                shared.receive(from, back.at).await;
                if shared.arrives(to, from, back.to.life) {
                    drop(reply.send(answer));
                }
            }));
        }));
        loop {
            let chunk = chunks.next().await?;
            let Ok(arrival) = self.route(to, Load::Chunk(chunk.as_ref().map_or(0, Bytes::len))) else {
                return Err(lost);
            };
            until(arrival.at).await;
            if !self.shared.arrives(from, to, life) {
                return Err(lost);
            }
            let last = chunk.is_none();
            // A receiver may stop reading early; its answer gives the reason.
            if sender.send(chunk).await.is_err() || last {
                break;
            }
        }
        drop(sender);
        answer.await.map_err(|_| lost)
    }

    fn set_peer(&self, peer: PeerId, _: Vec<SocketAddr>) {
        self.removed.lock().remove(&peer);
    }

    fn remove_peer(&self, peer: PeerId) {
        self.removed.lock().insert(peer);
    }

    fn reachable(&self) -> Vec<(PeerId, bool)> {
        let state = self.shared.state.lock();
        let removed = self.removed.lock();
        let ways = |peer: PeerId| !state.weather(self.id, peer).cut && !state.weather(peer, self.id).cut;
        let others = state.nodes.keys().filter(|peer| **peer != self.id && !removed.contains(peer));
        others.map(|peer| (*peer, ways(*peer))).collect()
    }

    fn round_trip(&self, peer: PeerId) -> Option<Duration> {
        let state = self.shared.state.lock();
        let cut = state.weather(self.id, peer).cut || state.weather(peer, self.id).cut;
        let distance = state.wires.get(&(self.id, peer)).map_or(Duration::ZERO, |wire| wire.path.round_trip);
        (state.nodes.contains_key(&peer) && !cut).then_some(Duration::from_millis(1) + distance)
    }

    fn local_addr(&self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, u16::try_from(self.id.0).unwrap_or(u16::MAX)).into()
    }

    async fn close(&self) {
        let mut state = self.shared.state.lock();
        if state.nodes.get(&self.id).is_some_and(|member| member.life == self.life) {
            state.nodes.remove(&self.id);
        }
    }
}

struct Received {
    chunks: mpsc::Receiver<Option<Bytes>>,
    from: PeerId,
}

#[async_trait]
impl ChunkSource for Received {
    async fn next(&mut self) -> Result<Option<Bytes>, NetError> {
        self.chunks.recv().await.ok_or(NetError::Lost { peer: self.from })
    }
}
