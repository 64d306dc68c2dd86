//! Keeps a node out of Raft whose log is an old copy: nodes compare [marks](quorate_storage::store::Mark) of their logs.
//!
//! ```text
//!   envelope, greeting, answer   own: the sender's mark    yours: the receiver's mark, as the sender remembers it
//!
//!   own is of another life          drop it and greet; the life counts once it has found my mark of it
//!   no marks, but I remember one    the same: an old copy may be from before the cluster had marks
//!   own is of the life I remember   take the envelope, unless
//!   yours is not in my chain        I have forgotten: stop, and rejoin (`rejoin.rs`)
//! ```
//! An old copy and a node that lags would pass each other's checks. So a starting node does no Raft work until all
//! members have answered its greeting, or for [`HOLD`] if some are down. If it votes after that, a returning peer that
//! knows a newer mark stops before its own log is overwritten. Nodes also greet every second, because two followers
//! exchange no envelopes.
//!
//! Invariant: the timer only ends a wait. A node counts as having forgotten only by a mark that it once sent, never by
//! silence.
//! Invariant: a node believes only peers that have lost nothing themselves. A clone of the cluster remembers lives that the
//! original never had.

use crate::node::images::RAFT;
use crate::node::start::running::Tasks;
use bincode::{Decode, Encode};
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_net::{Message, PeerId, Relay, Transport};
use quorate_storage::mutation::planted;
use quorate_storage::store::envelope::{self, Greeting};
use quorate_storage::store::{Chain, Event, Finding, Mark, Marks, RaftMessage, Urgency};
use quorate_storage::{ClusterVersion, Error, Feature, NodeId, StoreHandle, codec};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Kind of a one-way message with a [`Greeting`] and Raft messages. Known since `Feature::Marks`.
pub(super) const MARKED_RAFT: u16 = 0x0107;
/// Like [`MARKED_RAFT`], at the highest and at the lowest priority. Known since `Feature::Priorities`.
pub(in crate::node) const CONTROL_RAFT: u16 = 0x0109;
pub(in crate::node) const BULK_RAFT: u16 = 0x010a;
/// Kind of a call with a [`Greeting`]; answered by a [`Finding`] and a greeting. Known since `Feature::Marks`.
pub(in crate::node) const GREET: u16 = 0x0108;

/// How long a node that starts waits for members that do not answer.
const HOLD: Duration = Duration::from_secs(3);
/// How often connected nodes greet each other, and how long an answer may take.
const GREETINGS: Duration = Duration::from_secs(1);
/// The least time between two greetings of one node.
const PAUSE: Duration = Duration::from_millis(20);
/// The time within which a connected peer greets and is answered: one greeting of its may have to time out, then the next
/// becomes due, and then that one travels.
const LINGER: Duration = GREETINGS.saturating_mul(3);

/// The envelope of these messages for a node.
pub(in crate::node) fn envelope(
    to: NodeId,
    urgency: Urgency,
    messages: &[RaftMessage],
    marks: &Marks,
    version: &ClusterVersion,
) -> Message {
    let greeting = Greeting::to(to, marks);
    if greeting.is_understood(version) {
        let kind = match urgency {
            Urgency::Control => CONTROL_RAFT,
            Urgency::Ordinary => MARKED_RAFT,
            Urgency::Bulk => BULK_RAFT,
        };
        Message { kind, payload: envelope::encode_marked(greeting, messages).into() }
    } else {
        Message { kind: RAFT, payload: envelope::encode_unmarked(messages).into() }
    }
}

fn open(envelope: &Message) -> Option<Result<(Greeting, Vec<RaftMessage>), Error>> {
    match envelope.kind {
        MARKED_RAFT | CONTROL_RAFT | BULK_RAFT => Some(envelope::decode_marked(&envelope.payload)),
        RAFT => Some(envelope::decode_unmarked(&envelope.payload).map(|messages| (Greeting::default(), messages))),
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
pub(in crate::node) struct Forgotten {
    pub(in crate::node) reason: String,
    /// Shows peers that return later whether the node has voted without the entries that they know.
    pub(in crate::node) chain: Chain,
}

/// Checks the marks of all Raft traffic that comes in.
pub(in crate::node) struct Gate {
    store: StoreHandle,
    transport: Arc<Relay>,
    tasks: Tasks,
    /// Set if this node is only a gateway.
    pub(in crate::node) forgotten: Option<Forgotten>,
    /// Held for moments only.
    peers: Mutex<Peers>,
}

#[derive(Default)]
struct Peers {
    /// The members whose answers the store is held for.
    awaited: BTreeSet<NodeId>,
    /// The nodes with a greeting in flight.
    greeted: BTreeSet<NodeId>,
    /// The nodes whose last answer was that they have forgotten.
    forgetful: BTreeSet<NodeId>,
}

impl Gate {
    /// Holds the store, whose loop must not run yet, until `members` have answered.
    pub(in crate::node) fn new(
        store: StoreHandle,
        transport: Arc<Relay>,
        tasks: Tasks,
        forgotten: Option<Forgotten>,
        members: impl Iterator<Item = NodeId>,
    ) -> Arc<Gate> {
        let waits = forgotten.is_none() && store.version().has(Feature::Marks) && !planted("vote-before-mark");
        let awaited: BTreeSet<NodeId> = members.filter(|_| waits).collect();
        store.marks().hold(!awaited.is_empty());
        Arc::new(Gate { store, transport, tasks, forgotten, peers: Mutex::new(Peers { awaited, ..Peers::default() }) })
    }

    /// Greets the members that the store is held for, and then all connected nodes, again and again.
    pub(in crate::node) async fn run(self: Arc<Gate>) {
        let runtime = self.tasks.runtime();
        let until = runtime.now() + HOLD;
        while self.store.marks().is_held() && runtime.now() < until {
            let awaited = self.peers.lock().awaited.clone();
            awaited.into_iter().for_each(|node| self.greet(node));
            runtime.sleep(PAUSE / 4).await;
        }
        self.release();
        loop {
            let connected = self.transport.reachable().into_iter().filter(|(_, is_connected)| *is_connected);
            connected.for_each(|(peer, _)| self.greet(NodeId(peer.0)));
            runtime.sleep(GREETINGS).await;
        }
    }

    /// Keeps a node that has diverged from ending before an old copy has greeted it: only the answer tells the copy what it is.
    pub(in crate::node) async fn linger(&self) {
        if matches!(self.store.failure(), Some(Error::Diverged(_))) {
            self.tasks.runtime().sleep(LINGER).await;
        }
    }

    /// Whether a node has said that it has forgotten.
    pub(in crate::node) fn has_forgotten(&self, node: NodeId) -> bool {
        self.peers.lock().forgetful.contains(&node)
    }

    /// Passes an envelope on to the store, if the marks allow it.
    pub(in crate::node) fn receive(self: &Arc<Gate>, from: NodeId, envelope: &Message) {
        match open(envelope) {
            None => tracing::warn!(%from, kind = envelope.kind, "dropped a message of an unknown kind"),
            Some(Err(error)) => tracing::warn!(%from, %error, "dropped a Raft envelope that cannot be read"),
            Some(Ok((greeting, messages))) => {
                let passes = self.admits(from, greeting) && !self.store.marks().is_held();
                if passes && !self.store.try_send(Event::Messages { from, messages }) {
                    tracing::trace!(%from, "dropped a Raft envelope: the store is behind");
                }
            }
        }
    }

    /// Answers a greeting; `None` if it cannot be read, or until this life is durable.
    pub(in crate::node) fn answer(self: &Arc<Gate>, from: NodeId, payload: &[u8]) -> Option<Bytes> {
        let theirs: Greeting = codec::decode(payload).ok()?;
        let ours = Greeting::to(from, self.store.marks());
        if ours.own.is_none() && self.forgotten.is_none() {
            return None;
        }
        self.admits(from, theirs);
        Some(codec::encode(&(self.find(theirs), ours)).into())
    }

    /// Looks for the mark that a peer remembers of this node.
    fn find(&self, theirs: Greeting) -> Finding {
        match (theirs.yours, &self.forgotten) {
            (None, _) => Finding::Found,
            (Some(mark), Some(forgotten)) => forgotten.chain.find(mark),
            (Some(mark), None) => self.store.marks().find(mark),
        }
    }

    /// Whether both logs are known to hold everything up to the marks that they have sent. A sender of another life is
    /// greeted first; if this log lacks something, the store stops.
    fn admits(self: &Arc<Gate>, from: NodeId, theirs: Greeting) -> bool {
        let marks = self.store.marks();
        if self.forgotten.is_some() {
            return false;
        }
        if !theirs.own.map_or_else(|| marks.of(from).is_none(), |mark| marks.hear(from, mark)) {
            self.greet(from);
            return false;
        }
        let is_whole = self.find(theirs) == Finding::Found;
        if !is_whole {
            self.stop(found_by(from));
        }
        is_whole
    }

    fn greet(self: &Arc<Gate>, node: NodeId) {
        let greeting = Greeting::to(node, self.store.marks());
        if !greeting.is_understood(self.store.version()) || !self.peers.lock().greeted.insert(node) {
            return;
        }
        let gate = self.clone();
        self.tasks.spawn(async move {
            let message = Message { kind: GREET, payload: codec::encode(&greeting).into() };
            let answer = gate.transport.call(PeerId(node.0), message, GREETINGS).await.ok();
            if let Some((finding, theirs)) = answer.and_then(|answer| codec::decode(&answer).ok()) {
                gate.on_answer(node, greeting.yours, finding, theirs);
            }
            gate.tasks.runtime().sleep(PAUSE).await;
            gate.peers.lock().greeted.remove(&node);
        });
    }

    fn on_answer(&self, node: NodeId, asked: Option<Mark>, finding: Finding, theirs: Greeting) {
        match (finding, self.find(theirs) == Finding::Found) {
            (Finding::Found, false) => return self.stop(found_by(node)),
            (Finding::MissingAndVoted, true) if !planted("witness-overwritten") => {
                let reason = format!("node {} was put back to an earlier state, and has voted since", node.0);
                return self.stop(Error::Diverged(reason));
            }
            _ => {}
        }
        let sound = theirs.own.filter(|_| finding == Finding::Found);
        let mut peers = self.peers.lock();
        if let Some(mark) = sound {
            self.store.marks().follow(node, asked, mark);
            peers.forgetful.remove(&node);
        } else if peers.forgetful.insert(node) {
            tracing::warn!(node = node.0, "a node has lost data that it had acknowledged, and does not vote any more");
        }
        if peers.awaited.remove(&node) && peers.awaited.is_empty() {
            drop(peers);
            self.release();
        }
    }

    fn release(&self) {
        self.store.marks().hold(false);
        self.store.try_send(Event::Applied);
    }

    fn stop(&self, error: Error) {
        if self.store.failure().is_none() {
            self.store.fail(error);
        }
    }
}

fn found_by(node: NodeId) -> Error {
    Error::Forgotten(format!("node {} has seen a later state of its directory", node.0))
}
