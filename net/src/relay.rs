//! A transport that reaches some peers through a third node.
//!
//! ```text
//!   n1 ── to n3: [n3, kind, deadline] payload ──► n2 ── from n1: [n1, kind, deadline] payload ──► n3
//! ```
//! The receiver's [`Handler`] gets the message as one of its first sender, at the priority of its kind. The third node vouches
//! for the sender, as members trust each other. The layer above chooses the [`PeerRoute`] to each peer, and must not choose a
//! detour while a peer may be of a release without this file. Kinds from `0xff00` on are reserved.
//!
//! Invariant: a message passes at most one other node, so none travels in a circle.
//! Invariant: a forwarded call keeps the meaning of [`NetError::maybe_delivered`].

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::RangeBounds;
use std::pin::pin;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::future::{BoxFuture, Either, select};
use parking_lot::RwLock;
use tokio::sync::Notify;

use crate::transport::{ChunkSource, Handler, Message, NetError, PeerId, Priority, ProtocolVersions, Transport};

/// The first of the three kinds, one for each of [`PRIORITIES`], that a third node is to pass on.
const MSG_TO_RELAY_BASE: u16 = 0xff00;
/// The first of the three kinds that a third node has passed on.
const MSG_RELAYED_BASE: u16 = 0xff03;
const PRIORITIES: [Priority; 3] = [Priority::Control, Priority::Ordinary, Priority::Bulk];

/// The first byte of a third node's answer.
mod outcome {
    pub const STATUS_ANSWERED: u8 = 0;
    pub const STATUS_UNREACHABLE: u8 = 1;
    pub const STATUS_BUSY: u8 = 2;
    pub const STATUS_REFUSED: u8 = 3;
    pub const STATUS_DEADLINE_EXCEEDED: u8 = 4;
    pub const STATUS_LOST: u8 = 5;
}

/// The way to a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PeerRoute {
    /// Over the connection to it.
    #[default]
    Direct,
    /// Through this other node.
    Via(PeerId),
    /// None: the peer counts as unreachable, although it may be connected.
    Closed,
}

/// Sends over another transport, by the route that is set for each peer.
pub struct RelayTransport {
    direct: Arc<dyn Transport>,
    /// The routes that are not direct. Held for one lookup or change.
    routes: RwLock<BTreeMap<PeerId, PeerRoute>>,
    /// Signals a change of the routes. A `watch` channel would wake the calls in a random order, which no seed could replay.
    changed: Notify,
    /// Weak, because the handler leads back here.
    handler: OnceLock<Weak<dyn Handler>>,
}

impl RelayTransport {
    /// A relay whose routes are all direct.
    #[must_use]
    pub fn new(direct: Arc<dyn Transport>) -> Arc<RelayTransport> {
        Arc::new(RelayTransport { direct, routes: RwLock::default(), changed: Notify::new(), handler: OnceLock::new() })
    }

    /// The handler to give to the direct transport. It passes on what is meant for others, and leaves the rest to `handler`.
    ///
    /// # Panics
    /// When it is called twice.
    #[must_use]
    pub fn wrap_handler(&self, handler: Arc<dyn Handler>) -> Arc<dyn Handler> {
        assert!(self.handler.set(Arc::downgrade(&handler)).is_ok(), "a node has one handler");
        Arc::new(RelayHandler { direct: self.direct.clone(), handler })
    }

    /// The transport that ignores the routes.
    #[must_use]
    pub fn direct(&self) -> &dyn Transport {
        self.direct.as_ref()
    }

    /// The present route to a peer.
    #[must_use]
    pub fn route(&self, peer: PeerId) -> PeerRoute {
        self.routes.read().get(&peer).copied().unwrap_or_default()
    }

    /// Replaces all routes; those that are not given are direct. Calls on a route that is given up end as lost.
    pub fn set_routes(&self, mut routes: BTreeMap<PeerId, PeerRoute>) {
        routes.retain(|_, route| *route != PeerRoute::Direct);
        if *self.routes.read() != routes {
            *self.routes.write() = routes;
            self.changed.notify_waiters();
        }
    }

    /// Calls a peer through `third`, whatever its route is.
    ///
    /// # Errors
    /// As [`Transport::call`].
    pub async fn call_via(
        &self,
        third: PeerId,
        to: PeerId,
        message: Message,
        deadline: Duration,
    ) -> Result<Bytes, NetError> {
        decode_relayed_reply(to, self.direct.call(third, self.wrap_for_relay(to, &message, deadline), deadline).await)
    }

    /// A message of the direct transport as its first sender gave it, for an observer of that transport. One that a third node
    /// passes on stays wrapped, since it is not that node's.
    #[must_use]
    pub fn unwrap_as_sent(message: &Message) -> Message {
        strip_relay_header(message, MSG_TO_RELAY_BASE..MSG_RELAYED_BASE)
    }

    /// A message of the direct transport as its receiver's handler gets it. One that is to be passed on stays wrapped.
    #[must_use]
    pub fn unwrap_as_received(message: &Message) -> Message {
        strip_relay_header(message, MSG_RELAYED_BASE..)
    }

    fn wrap_for_relay(&self, to: PeerId, message: &Message, deadline: Duration) -> Message {
        let handler = self.handler.get().and_then(Weak::upgrade);
        let priority = handler.and_then(|handler| handler.priority(message.kind)).unwrap_or(Priority::Ordinary);
        let label = RelayHeader { peer: to, kind: message.kind, deadline };
        Message { kind: MSG_TO_RELAY_BASE + priority as u16, payload: label.prepend_to(&message.payload) }
    }

    /// Waits for `work` until another route replaces the one that it has taken. A connection over a cut link would take
    /// many seconds to end. A detour that is merely needed no more still works.
    async fn await_unless_rerouted(
        &self,
        to: PeerId,
        taken: PeerRoute,
        work: impl Future<Output = Result<Bytes, NetError>>,
    ) -> Result<Bytes, NetError> {
        let replaced = async {
            loop {
                let changed = self.changed.notified();
                if ![PeerRoute::Direct, taken].contains(&self.route(to)) {
                    return;
                }
                changed.await;
            }
        };
        match select(pin!(work), pin!(replaced)).await {
            Either::Left((answer, _)) => answer,
            Either::Right(_) => Err(NetError::Lost { peer: to }),
        }
    }

    /// A measure of the way to a peer. The second half of a detour is taken to be as long as the first.
    fn measure_along_route(&self, peer: PeerId, measure: impl Fn(PeerId) -> Option<Duration>) -> Option<Duration> {
        match self.route(peer) {
            PeerRoute::Direct => measure(peer),
            PeerRoute::Via(third) => Some(measure(third)? * 2),
            PeerRoute::Closed => None,
        }
    }
}

#[async_trait]
impl Transport for RelayTransport {
    fn send(&self, to: PeerId, message: Message) {
        match self.route(to) {
            PeerRoute::Direct => self.direct.send(to, message),
            PeerRoute::Via(third) => self.direct.send(third, self.wrap_for_relay(to, &message, Duration::ZERO)),
            PeerRoute::Closed => {}
        }
    }

    async fn call(&self, to: PeerId, message: Message, deadline: Duration) -> Result<Bytes, NetError> {
        let route = self.route(to);
        let answer = match route {
            PeerRoute::Direct => self.direct.call(to, message, deadline),
            PeerRoute::Via(third) => Box::pin(self.call_via(third, to, message, deadline)),
            PeerRoute::Closed => return Err(NetError::Unreachable { peer: to }),
        };
        self.await_unless_rerouted(to, route, answer).await
    }

    async fn send_bulk(
        &self,
        to: PeerId,
        kind: u16,
        header: Bytes,
        chunks: &mut dyn ChunkSource,
    ) -> Result<Bytes, NetError> {
        let route = self.route(to);
        let answer = async {
            match route {
                PeerRoute::Direct => self.direct.send_bulk(to, kind, header, chunks).await,
                PeerRoute::Via(third) => {
                    let outer = self.wrap_for_relay(to, &Message { kind, payload: header }, Duration::ZERO);
                    decode_relayed_reply(to, self.direct.send_bulk(third, outer.kind, outer.payload, chunks).await)
                }
                PeerRoute::Closed => Err(NetError::Unreachable { peer: to }),
            }
        };
        self.await_unless_rerouted(to, route, answer).await
    }

    fn set_peer(&self, peer: PeerId, addresses: Vec<SocketAddr>) {
        self.direct.set_peer(peer, addresses);
    }

    fn remove_peer(&self, peer: PeerId) {
        self.direct.remove_peer(peer);
    }

    fn reachable(&self) -> Vec<(PeerId, bool)> {
        let connected = self.direct.reachable();
        let is_reached = |peer, is_connected| match self.route(peer) {
            PeerRoute::Direct => is_connected,
            PeerRoute::Via(third) => connected.contains(&(third, true)),
            PeerRoute::Closed => false,
        };
        connected.iter().map(|(peer, is_connected)| (*peer, is_reached(*peer, *is_connected))).collect()
    }

    fn round_trip(&self, peer: PeerId) -> Option<Duration> {
        self.measure_along_route(peer, |next| self.direct.round_trip(next))
    }

    fn shortest_round_trip(&self, peer: PeerId) -> Option<Duration> {
        self.measure_along_route(peer, |next| self.direct.shortest_round_trip(next))
    }

    fn local_addr(&self) -> SocketAddr {
        self.direct.local_addr()
    }

    async fn close(&self) {
        self.direct.close().await;
    }
}

/// The bytes before the payload of a forwarded message.
struct RelayHeader {
    /// The receiver on the way to the third node, and the sender from there on.
    peer: PeerId,
    kind: u16,
    /// Zero unless the message is a call.
    deadline: Duration,
}

impl RelayHeader {
    const ENCODED_BYTES: usize = 14;

    fn prepend_to(&self, payload: &[u8]) -> Bytes {
        let mut bytes = BytesMut::with_capacity(RelayHeader::ENCODED_BYTES + payload.len());
        bytes.put_u64_le(self.peer.0);
        bytes.put_u16_le(self.kind);
        bytes.put_u32_le(u32::try_from(self.deadline.as_millis()).unwrap_or(u32::MAX));
        bytes.put_slice(payload);
        bytes.freeze()
    }

    /// Takes the label off the front of `bytes`.
    fn take(bytes: &mut Bytes) -> Option<RelayHeader> {
        Some(RelayHeader {
            peer: PeerId(bytes.try_get_u64_le().ok()?),
            kind: bytes.try_get_u16_le().ok()?,
            deadline: Duration::from_millis(bytes.try_get_u32_le().ok()?.into()),
        })
    }
}

/// The content of a message of one of these `kinds`, and any other message as it is.
fn strip_relay_header(message: &Message, kinds: impl RangeBounds<u16>) -> Message {
    let mut payload = message.payload.clone();
    let label = RelayHeader::take(&mut payload).filter(|_| kinds.contains(&message.kind));
    label.map_or_else(|| message.clone(), |label| Message { kind: label.kind, payload })
}

/// A third node's answer, which tells how its own call has ended.
fn encode_relayed_reply(answer: Result<Bytes, NetError>) -> Bytes {
    let (outcome, rest) = match answer {
        Ok(answer) => (outcome::STATUS_ANSWERED, answer),
        Err(NetError::Busy { .. }) => (outcome::STATUS_BUSY, Bytes::new()),
        Err(NetError::Refused(reason)) => (outcome::STATUS_REFUSED, reason.into()),
        Err(NetError::Deadline) => (outcome::STATUS_DEADLINE_EXCEEDED, Bytes::new()),
        Err(error) if error.maybe_delivered() => (outcome::STATUS_LOST, Bytes::new()),
        Err(_) => (outcome::STATUS_UNREACHABLE, Bytes::new()),
    };
    [&[outcome], &rest[..]].concat().into()
}

fn decode_relayed_reply(peer: PeerId, sealed: Result<Bytes, NetError>) -> Result<Bytes, NetError> {
    let mut sealed = sealed?;
    match sealed.try_get_u8() {
        Ok(outcome::STATUS_ANSWERED) => Ok(sealed),
        Ok(outcome::STATUS_UNREACHABLE) | Err(_) => Err(NetError::Unreachable { peer }),
        Ok(outcome::STATUS_BUSY) => Err(NetError::Busy { peer }),
        Ok(outcome::STATUS_REFUSED) => Err(NetError::Refused(String::from_utf8_lossy(&sealed).into_owned())),
        Ok(outcome::STATUS_DEADLINE_EXCEEDED) => Err(NetError::Deadline),
        Ok(_) => Err(NetError::Lost { peer }),
    }
}

/// The receiving half of a relay.
struct RelayHandler {
    direct: Arc<dyn Transport>,
    handler: Arc<dyn Handler>,
}

/// The next step of a message.
enum NextHop {
    /// To the handler, as a message of this sender.
    Here(PeerId, Message),
    /// To this peer, with the caller's deadline.
    Onward(PeerId, Message, Duration),
    /// The message is damaged, or comes from a refused peer.
    Nowhere,
}

impl RelayHandler {
    fn next_hop(&self, from: PeerId, Message { kind, mut payload }: Message) -> NextHop {
        if kind < MSG_TO_RELAY_BASE {
            return NextHop::Here(from, Message { kind, payload });
        }
        let Some(label) = RelayHeader::take(&mut payload).filter(|_| self.handler.refusal(from).is_none()) else {
            return NextHop::Nowhere;
        };
        if kind >= MSG_RELAYED_BASE {
            return NextHop::Here(label.peer, Message { kind: label.kind, payload });
        }
        let payload = RelayHeader { peer: from, ..label }.prepend_to(&payload);
        NextHop::Onward(
            label.peer,
            Message { kind: kind - MSG_TO_RELAY_BASE + MSG_RELAYED_BASE, payload },
            label.deadline,
        )
    }
}

#[async_trait]
impl Handler for RelayHandler {
    fn on_message(&self, from: PeerId, message: Message) {
        match self.next_hop(from, message) {
            NextHop::Here(from, message) => self.handler.on_message(from, message),
            NextHop::Onward(to, message, _) => self.direct.send(to, message),
            NextHop::Nowhere => {}
        }
    }

    // Not `async`, so that an ordinary call is boxed once.
    fn on_call<'this, 'call>(&'this self, from: PeerId, message: Message) -> BoxFuture<'call, Bytes>
    where
        'this: 'call,
    {
        match self.next_hop(from, message) {
            NextHop::Here(from, message) => self.handler.on_call(from, message),
            NextHop::Onward(to, message, deadline) => {
                Box::pin(async move { encode_relayed_reply(self.direct.call(to, message, deadline).await) })
            }
            NextHop::Nowhere => Box::pin(async { Bytes::new() }),
        }
    }

    async fn on_bulk(&self, from: PeerId, kind: u16, header: Bytes, chunks: &mut dyn ChunkSource) -> Bytes {
        match self.next_hop(from, Message { kind, payload: header }) {
            NextHop::Here(from, header) => self.handler.on_bulk(from, header.kind, header.payload, chunks).await,
            NextHop::Onward(to, header, _) => {
                encode_relayed_reply(self.direct.send_bulk(to, header.kind, header.payload, chunks).await)
            }
            NextHop::Nowhere => Bytes::new(),
        }
    }

    fn priority(&self, kind: u16) -> Option<Priority> {
        match kind.checked_sub(MSG_TO_RELAY_BASE) {
            Some(place) => Some(PRIORITIES[usize::from(place) % PRIORITIES.len()]),
            None => self.handler.priority(kind),
        }
    }

    fn versions(&self) -> ProtocolVersions {
        self.handler.versions()
    }

    fn on_superseded(&self) {
        self.handler.on_superseded();
    }

    fn on_removed(&self) {
        self.handler.on_removed();
    }

    fn on_other_cluster(&self, from: SocketAddr) {
        self.handler.on_other_cluster(from);
    }

    fn refusal(&self, peer: PeerId) -> Option<String> {
        self.handler.refusal(peer)
    }
}
