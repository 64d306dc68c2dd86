//! Services of fixed ranges: a gateway asks the range's leader.
//!
//! The oracle (r2) and the directory (r1) are not transactional: their leader answers from memory or from its engine.
//! Their ranges are known by id, so finding the leader needs no directory, or a cold start would be circular:
//!
//! ```text
//!   this node leads            answered here, by a call
//!   this node follows          the leader that its replica knows
//!   this node has no replica   the leader of the last answer; else any connected peer, which knows or answers so
//! ```
//! Invariant: asking again is harmless; no request of a service depends on being delivered once.

use crate::admission::WaitReason;
use crate::error::{Error, Result};
use crate::router::NEAR_ROUND_TRIP;
use crate::tasks::TaskGroup;
use crate::timing::{SERVICE_CALL_TIMEOUT, UNAVAILABLE_AFTER};
use bincode::{Decode, Encode};
use bytes::Bytes;
use quorate_net::{Backoff, Message, PeerId, Runtime, Transport, codec};
use quorate_storage::{NodeId, RangeId, Role, StoreHandle};
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Kinds of messages between gateways, participants and services.
pub mod kind {
    /// A [`crate::api::RangeRequest`]; answered by a [`crate::api::Reply`].
    pub const MSG_RANGE_REQUEST: u16 = 0x0201;
    /// A request to the oracle.
    pub const MSG_ORACLE: u16 = 0x0202;
    /// A request to the directory.
    pub const MSG_DIRECTORY: u16 = 0x0203;
    /// A gateway's heartbeat, which keeps its volatile locks alive.
    pub const MSG_GATEWAY_HEARTBEAT: u16 = 0x0204;
    /// Asks for an [`crate::inspect::NodeTxnReport`].
    pub const MSG_INSPECT: u16 = 0x0205;
    /// Asks for a list of [`crate::jobs::JobStatus`]. Known since `Feature::Jobs`.
    pub const MSG_LIST_JOBS: u16 = 0x0210;
    /// The leader of r2 asks whether a replica is still in its term: a [`crate::oracle::TermWitness`]; answered by a `bool`.
    pub const MSG_CONFIRM_TERM: u16 = 0x0206;
    /// A node reports its lock waits: a [`crate::deadlock::WaitReport`].
    pub const MSG_LOCK_WAIT_REPORT: u16 = 0x0207;
    /// Several encoded [`crate::api::RangeRequest`]s; answered by their replies, in order. After a refusal, the unfinished ones
    /// are answered with [`crate::api::Reply::NotReady`].
    pub const MSG_RANGE_REQUEST_BATCH: u16 = 0x0211;
    /// A broadcast to every node, such as a closed gate. Known since `Feature::NamedLocks`.
    pub const MSG_BROADCAST: u16 = 0x0218;
    /// Asks the oracle for the times of IDs. Known since `Feature::Changes`.
    pub const MSG_TIME_MARKS: u16 = 0x0220;
    /// Asks the oracle for the state at a moment in the past. Known since `Feature::Outages`.
    pub const MSG_PAST_STATE: u16 = 0x0221;
    /// Asks a node to make its replica durable if that has reached a generation; answered by a `bool`. Known since `Feature::Merges`.
    pub const MSG_FLUSH_REPLICA: u16 = 0x0228;
    /// A [`crate::router::PiggybackedRead`]; answered by a [`crate::router::PiggybackedReply`]. Known since `Feature::Visits`.
    pub const MSG_PIGGYBACKED_READ: u16 = 0x0230;
}

/// Largest payload of a request or a reply that is decoded.
pub const MAX_PAYLOAD_BYTES: usize = 16 << 20;
/// Pauses of a request that is looking for a leader.
pub const REQUEST_BACKOFF: Backoff = Backoff::new(Duration::from_millis(2), Duration::from_millis(250));

/// A node's answer to a request for a service.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ServiceAnswer<T> {
    /// The node leads, and this is the answer.
    Done(T),
    /// The node does not lead; it names the leader if it knows one.
    NotLeader(Option<NodeId>),
    /// The node leads, but cannot answer yet.
    NotReady,
}

/// A service that the leader of one fixed range provides.
pub trait RangeService: Send + Sync + 'static {
    /// The range.
    const RANGE: RangeId;
    /// Kind of the messages that carry requests.
    const KIND: u16;
    /// The type of its requests.
    type Request: Encode + Decode<()> + Send + Sync;
    /// The type of its replies.
    type Reply: Encode + Decode<()> + Send;

    /// Answers a request on this node.
    fn serve(&self, request: &Self::Request) -> impl Future<Output = ServiceAnswer<Self::Reply>> + Send;
}

/// Asks a service, wherever its leader is.
#[derive(Debug)]
pub struct ServiceCaller<S> {
    node: NodeId,
    service: Arc<S>,
    peers: PeerAccess,
    hint: AtomicU64,
}

/// The components needed to reach other nodes.
#[derive(Clone)]
pub(crate) struct PeerAccess {
    /// This node's replicas.
    pub store: StoreHandle,
    /// The transport to other nodes; a node without a cluster has none.
    pub transport: Option<Arc<dyn Transport>>,
    /// Time and randomness.
    pub runtime: Runtime,
    /// The node's background tasks.
    pub tasks: TaskGroup,
}

impl std::fmt::Debug for PeerAccess {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Peers").field("networked", &self.transport.is_some()).finish_non_exhaustive()
    }
}

impl PeerAccess {
    /// Whether this node was closed or its store failed, so that retries are pointless.
    pub fn is_shut_down(&self) -> bool {
        self.tasks.is_closed() || self.store.failure().is_some()
    }

    /// The kind of a wait for the answer of a node.
    pub fn wait_reason_for(&self, node: NodeId) -> WaitReason {
        let round_trip = self.transport.as_ref().and_then(|transport| transport.shortest_round_trip(PeerId(node.0)));
        if round_trip.is_some_and(|round_trip| round_trip <= NEAR_ROUND_TRIP) {
            WaitReason::Work
        } else {
            WaitReason::Idle
        }
    }

    /// The connected peer at index `try_number`, modulo their number.
    pub fn peer_for_try(&self, try_number: usize) -> Option<NodeId> {
        let connected: Vec<PeerId> =
            self.transport.as_ref()?.reachable().into_iter().filter(|peer| peer.1).map(|peer| peer.0).collect();
        connected.get(try_number.checked_rem(connected.len())?).map(|peer| NodeId(peer.0))
    }
}

enum ServiceLocation {
    Here,
    Node(NodeId),
    Unknown,
}

impl<S: RangeService> ServiceCaller<S> {
    /// Creates a caller; `service` answers when this node leads.
    pub(crate) fn new(node: NodeId, service: Arc<S>, peers: PeerAccess) -> ServiceCaller<S> {
        ServiceCaller { node, service, peers, hint: AtomicU64::new(0) }
    }

    /// The service of this node.
    pub fn service(&self) -> &Arc<S> {
        &self.service
    }

    /// The node that asks.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// The store of the asking node.
    pub(crate) fn store(&self) -> &StoreHandle {
        &self.peers.store
    }

    /// The node's background tasks.
    pub(crate) fn tasks(&self) -> &TaskGroup {
        &self.peers.tasks
    }

    /// Asks until a leader has answered.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when none did for [`UNAVAILABLE_AFTER`]; [`Error::Stopped`] when the answer is malformed.
    pub async fn call_leader(&self, request: &S::Request) -> Result<S::Reply> {
        let runtime = &self.peers.runtime;
        let start = runtime.now();
        let mut backoff = REQUEST_BACKOFF;
        let mut tries = 0;
        loop {
            let answer = match self.target(tries) {
                ServiceLocation::Here => self.service.serve(request).await,
                ServiceLocation::Node(node) => {
                    let answer = self.call(node, request).await?;
                    if matches!(answer, ServiceAnswer::Done(_)) && self.hint.load(Ordering::Relaxed) != node.0 {
                        self.hint.store(node.0, Ordering::Relaxed);
                    }
                    answer
                }
                ServiceLocation::Unknown => ServiceAnswer::NotReady,
            };
            tries += 1;
            match answer {
                ServiceAnswer::Done(reply) => return Ok(reply),
                ServiceAnswer::NotLeader(Some(leader)) if leader != self.node && tries % 4 != 0 => {
                    self.hint.store(leader.0, Ordering::Relaxed);
                    continue;
                }
                ServiceAnswer::NotLeader(_) => self.hint.store(0, Ordering::Relaxed),
                ServiceAnswer::NotReady => {}
            }
            if runtime.now() - start > UNAVAILABLE_AFTER || self.peers.is_shut_down() {
                return Err(Error::Unavailable(Some(S::RANGE)));
            }
            backoff.wait(runtime).await;
        }
    }

    /// The other node that seems to lead the service's range.
    pub(crate) fn remote_leader(&self) -> Option<NodeId> {
        match self.peers.store.view(S::RANGE).map(|view| view.role) {
            Some(Role::Follower(leader)) => leader,
            Some(Role::Leader | Role::Candidate) => None,
            None => Some(NodeId(self.hint.load(Ordering::Relaxed))).filter(|hint| hint.0 != 0),
        }
    }

    /// The kind of a wait for the service's answer.
    pub(crate) fn leader_wait_reason(&self) -> WaitReason {
        self.remote_leader().map_or(WaitReason::Work, |leader| self.peers.wait_reason_for(leader))
    }

    fn target(&self, tries: usize) -> ServiceLocation {
        match self.peers.store.view(S::RANGE).map(|view| view.role) {
            Some(Role::Leader) => return ServiceLocation::Here,
            Some(Role::Follower(Some(leader))) if tries < 2 => return ServiceLocation::Node(leader),
            _ => {}
        }
        match self.hint.load(Ordering::Relaxed) {
            0 => self.peers.peer_for_try(tries).map_or(ServiceLocation::Unknown, ServiceLocation::Node),
            hint => ServiceLocation::Node(NodeId(hint)),
        }
    }

    async fn call(&self, node: NodeId, request: &S::Request) -> Result<ServiceAnswer<S::Reply>> {
        let Some(transport) = &self.peers.transport else {
            return Ok(ServiceAnswer::NotReady);
        };
        let message = Message { kind: S::KIND, payload: Bytes::from(codec::encode(request)) };
        match transport.call(PeerId(node.0), message, SERVICE_CALL_TIMEOUT).await {
            // The node did not take the request: it is still starting, say.
            Ok(bytes) if bytes.is_empty() => Ok(ServiceAnswer::NotLeader(None)),
            Ok(bytes) => codec::decode(&bytes, MAX_PAYLOAD_BYTES)
                .map_err(|error| Error::Stopped(format!("the answer of {node} cannot be read: {error}"))),
            Err(_) => Ok(ServiceAnswer::NotLeader(None)),
        }
    }
}

/// Answers an encoded request to a service of this node; `None` if the bytes are not one.
pub async fn serve_encoded<S: RangeService>(service: &S, payload: &[u8]) -> Option<Bytes> {
    let request: S::Request = codec::decode(payload, MAX_PAYLOAD_BYTES).ok()?;
    Some(Bytes::from(codec::encode(&service.serve(&request).await)))
}
