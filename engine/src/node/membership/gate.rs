//! Keeps a node out of Raft whose log is an old copy: nodes compare [log positions](quorate_storage::store::LogPosition) of their logs.
//!
//! ```text
//!   envelope, greeting, answer   own: the sender's position    yours: the receiver's position, as the sender remembers it
//!
//!   own is of another boot          drop it and greet; the boot counts once it has found my position of it
//!   no position, but I know one     the same: an old copy may be from before the cluster had log positions
//!   own is of the boot I remember   take the envelope, unless
//!   yours is not in my history      I have forgotten: stop, and rejoin (`rejoin.rs`)
//! ```
//! An old copy and a node that lags would pass each other's checks. So a starting node does no Raft work until all
//! members have answered its greeting, or for [`STARTUP_TIMEOUT`] if some are down. If it votes after that, a returning peer that
//! knows a newer position stops before its own log is overwritten. Nodes also greet every second, because two followers
//! exchange no envelopes.
//!
//! The comparison misses a rollback in these cases:
//!
//! - All nodes are rolled back to the same moment. The cluster then continues from there.
//! - A peer was killed within about a second of seeing the later position, before it had stored that position.
//! - A virtual machine is resumed with its memory. The node does not start, so it may vote before a peer greets it.
//!
//! Invariant: the timer only ends a wait. A node counts as having forgotten only by a position that it once sent, never by
//! silence.
//! Invariant: a node believes only peers that have lost nothing themselves. A clone of the cluster remembers boots that the
//! original never had.

use crate::node::snapshots::RAFT;
use crate::node::start::running::NodeTasks;
use bincode::{Decode, Encode};
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_net::{Message, PeerId, RelayTransport, Transport};
use quorate_storage::mutation::planted;
use quorate_storage::store::messages::envelope::{self, PositionExchange};
use quorate_storage::store::{
    BootHistory, LogPosition, LogPositions, PositionCheck, RaftMessage, SendPriority, StoreEvent,
};
use quorate_storage::{ClusterVersion, Error, Feature, NodeId, StoreHandle, codec};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Kind of a one-way message with a [`PositionExchange`] and Raft messages. Known since `Feature::LogPositions`.
pub(super) const MSG_RAFT_WITH_POSITIONS: u16 = 0x0107;
/// Like [`MSG_RAFT_WITH_POSITIONS`], at the highest and at the lowest priority. Known since `Feature::Priorities`.
pub(in crate::node) const MSG_RAFT_HIGH_PRIORITY: u16 = 0x0109;
pub(in crate::node) const MSG_RAFT_LOW_PRIORITY: u16 = 0x010a;
/// Kind of a call with a [`PositionExchange`]; answered by a [`PositionCheck`] and a greeting. Known since `Feature::LogPositions`.
pub(in crate::node) const MSG_POSITION_GREETING: u16 = 0x0108;

/// How long a node that starts waits for members that do not answer.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(3);
/// How often connected nodes greet each other, and how long an answer may take.
const GREETING_INTERVAL_AND_TIMEOUT: Duration = Duration::from_secs(1);
/// The least time between two greetings of one node.
const MIN_GREETING_INTERVAL: Duration = Duration::from_millis(20);
/// The time within which a connected peer greets and is answered: one greeting of its may have to time out, then the next
/// becomes due, and then that one travels.
const GREETING_WINDOW: Duration = GREETING_INTERVAL_AND_TIMEOUT.saturating_mul(3);

/// The envelope of these messages for a node.
pub(in crate::node) fn encode_raft_envelope(
    to: NodeId,
    urgency: SendPriority,
    messages: &[RaftMessage],
    positions: &LogPositions,
    version: &ClusterVersion,
) -> Message {
    let greeting = PositionExchange::for_node(to, positions);
    if greeting.is_supported_by_receiver(version) {
        let kind = match urgency {
            SendPriority::Control => MSG_RAFT_HIGH_PRIORITY,
            SendPriority::Ordinary => MSG_RAFT_WITH_POSITIONS,
            SendPriority::Bulk => MSG_RAFT_LOW_PRIORITY,
        };
        Message { kind, payload: envelope::encode_with_positions(greeting, messages).into() }
    } else {
        Message { kind: RAFT, payload: envelope::encode_without_positions(messages).into() }
    }
}

fn open(envelope: &Message) -> Option<Result<(PositionExchange, Vec<RaftMessage>), Error>> {
    match envelope.kind {
        MSG_RAFT_WITH_POSITIONS | MSG_RAFT_HIGH_PRIORITY | MSG_RAFT_LOW_PRIORITY => {
            Some(envelope::decode_with_positions(&envelope.payload))
        }
        RAFT => Some(
            envelope::decode_without_positions(&envelope.payload)
                .map(|messages| (PositionExchange::default(), messages)),
        ),
        _ => None,
    }
}

/// The Raft messages in an envelope; `None` for other kinds of messages.
#[must_use]
pub fn raft_messages(envelope: &Message) -> Option<Result<Vec<RaftMessage>, Error>> {
    Some(open(envelope)?.map(|(_, messages)| messages))
}

/// The reason why a node runs without its data, and the history of that data.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) struct DataLoss {
    pub(in crate::node) reason: String,
    /// Shows peers that return later whether the node has voted without the entries that they know.
    pub(in crate::node) history: BootHistory,
}

/// Checks the log positions of all Raft traffic that comes in.
pub(in crate::node) struct RaftTrafficGate {
    store: StoreHandle,
    transport: Arc<RelayTransport>,
    tasks: NodeTasks,
    /// Set if this node is only a gateway.
    pub(in crate::node) forgotten: Option<DataLoss>,
    /// Held for moments only.
    peers: Mutex<PeerGateStates>,
}

#[derive(Default)]
struct PeerGateStates {
    /// The members whose answers the store is held for.
    awaited: BTreeSet<NodeId>,
    /// The nodes with a greeting in flight.
    greeted: BTreeSet<NodeId>,
    /// The nodes whose last answer was that they have forgotten.
    forgetful: BTreeSet<NodeId>,
}

impl RaftTrafficGate {
    /// Holds the store, whose loop must not run yet, until `members` have answered.
    pub(in crate::node) fn new(
        store: StoreHandle,
        transport: Arc<RelayTransport>,
        tasks: NodeTasks,
        forgotten: Option<DataLoss>,
        members: impl Iterator<Item = NodeId>,
    ) -> Arc<RaftTrafficGate> {
        let waits = forgotten.is_none() && store.version().has(Feature::LogPositions) && !planted("vote-before-mark");
        let awaited: BTreeSet<NodeId> = members.filter(|_| waits).collect();
        store.positions().set_raft_suspended(!awaited.is_empty());
        Arc::new(RaftTrafficGate {
            store,
            transport,
            tasks,
            forgotten,
            peers: Mutex::new(PeerGateStates { awaited, ..PeerGateStates::default() }),
        })
    }

    /// Greets the members that the store is held for, and then all connected nodes, again and again.
    pub(in crate::node) async fn run(self: Arc<RaftTrafficGate>) {
        let runtime = self.tasks.runtime();
        let until = runtime.now() + STARTUP_TIMEOUT;
        while self.store.positions().is_raft_suspended() && runtime.now() < until {
            let awaited = self.peers.lock().awaited.clone();
            awaited.into_iter().for_each(|node| self.greet(node));
            runtime.sleep(MIN_GREETING_INTERVAL / 4).await;
        }
        self.release_store_hold();
        loop {
            let connected = self.transport.reachable().into_iter().filter(|(_, is_connected)| *is_connected);
            connected.for_each(|(peer, _)| self.greet(NodeId(peer.0)));
            runtime.sleep(GREETING_INTERVAL_AND_TIMEOUT).await;
        }
    }

    /// Keeps a node that has diverged from ending before an old copy has greeted it: only the answer tells the copy what it is.
    pub(in crate::node) async fn wait_for_peer_greetings(&self) {
        if matches!(self.store.failure(), Some(Error::Diverged(_))) {
            self.tasks.runtime().sleep(GREETING_WINDOW).await;
        }
    }

    /// Whether a node has said that it has forgotten.
    pub(in crate::node) fn has_reported_data_loss(&self, node: NodeId) -> bool {
        self.peers.lock().forgetful.contains(&node)
    }

    /// Passes an envelope on to the store, if the log positions allow it.
    pub(in crate::node) fn receive(self: &Arc<RaftTrafficGate>, from: NodeId, envelope: &Message) {
        match open(envelope) {
            None => tracing::warn!(%from, kind = envelope.kind, "dropped a message of an unknown kind"),
            Some(Err(error)) => tracing::warn!(%from, %error, "dropped a Raft envelope that cannot be read"),
            Some(Ok((greeting, messages))) => {
                let passes = self.should_admit_traffic(from, greeting) && !self.store.positions().is_raft_suspended();
                if passes && !self.store.receive_messages(from, messages) {
                    tracing::trace!(%from, "dropped a Raft envelope: the store is behind");
                }
            }
        }
    }

    /// Answers a greeting; `None` if it cannot be read, or until this boot is durable.
    pub(in crate::node) fn answer_greeting(self: &Arc<RaftTrafficGate>, from: NodeId, payload: &[u8]) -> Option<Bytes> {
        let theirs: PositionExchange = codec::decode(payload).ok()?;
        let ours = PositionExchange::for_node(from, self.store.positions());
        if ours.own.is_none() && self.forgotten.is_none() {
            return None;
        }
        self.should_admit_traffic(from, theirs);
        Some(codec::encode(&(self.check_own_position(theirs), ours)).into())
    }

    /// Looks for the position that a peer remembers of this node.
    fn check_own_position(&self, theirs: PositionExchange) -> PositionCheck {
        match (theirs.yours, &self.forgotten) {
            (None, _) => PositionCheck::Found,
            (Some(position), Some(forgotten)) => forgotten.history.find(position),
            (Some(position), None) => self.store.positions().find(position),
        }
    }

    /// Whether both logs are known to hold everything up to the log positions that they have sent. A sender of another boot is
    /// greeted first; if this log lacks something, the store stops.
    fn should_admit_traffic(self: &Arc<RaftTrafficGate>, from: NodeId, theirs: PositionExchange) -> bool {
        let positions = self.store.positions();
        if self.forgotten.is_some() {
            return false;
        }
        if !theirs
            .own
            .map_or_else(|| positions.of(from).is_none(), |position| positions.record_position(from, position))
        {
            self.greet(from);
            return false;
        }
        let is_whole = self.check_own_position(theirs) == PositionCheck::Found;
        if !is_whole {
            self.stop(stale_directory_error(from));
        }
        is_whole
    }

    fn greet(self: &Arc<RaftTrafficGate>, node: NodeId) {
        let greeting = PositionExchange::for_node(node, self.store.positions());
        // A node that has forgotten has no position. It greets only to learn which of its peers have forgotten too.
        let is_supported = match self.forgotten {
            Some(_) => self.store.version().has(Feature::LogPositions),
            None => greeting.is_supported_by_receiver(self.store.version()),
        };
        if !is_supported || !self.peers.lock().greeted.insert(node) {
            return;
        }
        let gate = self.clone();
        self.tasks.spawn(async move {
            let message = Message { kind: MSG_POSITION_GREETING, payload: codec::encode(&greeting).into() };
            let answer = gate.transport.call(PeerId(node.0), message, GREETING_INTERVAL_AND_TIMEOUT).await.ok();
            if let Some((finding, theirs)) = answer.and_then(|answer| codec::decode(&answer).ok()) {
                gate.on_greeting_reply(node, greeting.yours, finding, theirs);
            }
            gate.tasks.runtime().sleep(MIN_GREETING_INTERVAL).await;
            gate.peers.lock().greeted.remove(&node);
        });
    }

    fn on_greeting_reply(
        &self,
        node: NodeId,
        asked: Option<LogPosition>,
        finding: PositionCheck,
        theirs: PositionExchange,
    ) {
        if self.forgotten.is_some() {
            let forgetful = &mut self.peers.lock().forgetful;
            forgetful.remove(&node);
            forgetful.extend(theirs.own.is_none().then_some(node));
            return;
        }
        match (finding, self.check_own_position(theirs) == PositionCheck::Found) {
            (PositionCheck::Found, false) => return self.stop(stale_directory_error(node)),
            (PositionCheck::MissingAndVoted, true) if !planted("witness-overwritten") => {
                let reason = format!("node {} was put back to an earlier state, and has voted since", node.0);
                return self.stop(Error::Diverged(reason));
            }
            _ => {}
        }
        let sound = theirs.own.filter(|_| finding == PositionCheck::Found);
        let mut peers = self.peers.lock();
        if let Some(position) = sound {
            self.store.positions().record_new_boot(node, asked, position);
            peers.forgetful.remove(&node);
        } else if peers.forgetful.insert(node) {
            tracing::warn!(node = node.0, "a node has lost data that it had acknowledged, and does not vote any more");
        }
        if peers.awaited.remove(&node) && peers.awaited.is_empty() {
            drop(peers);
            self.release_store_hold();
        }
    }

    fn release_store_hold(&self) {
        self.store.positions().set_raft_suspended(false);
        self.store.try_send(StoreEvent::Applied);
    }

    fn stop(&self, error: Error) {
        if self.store.failure().is_none() {
            self.store.fail(error);
        }
    }
}

fn stale_directory_error(node: NodeId) -> Error {
    Error::Forgotten(format!("node {} has seen a later state of its directory", node.0))
}
