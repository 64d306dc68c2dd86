//! Sends a request to the leaseholder of a range, wherever it is.

use super::cache::{Route, RouteCache};
use super::directory::{DirectoryReply, DirectoryRequest, DirectoryService};
use crate::admission::{WaitReason, with_wait_reason};
use crate::api::{RangeRequest, Reply, Request};
use crate::columns::ReadSpan;
use crate::error::{Error, Result};
use crate::participant::{GatewayHeartbeat, Participants};
use crate::service::{MAX_PAYLOAD_BYTES, PeerAccess, REQUEST_BACKOFF, ServiceCaller, kind};
use crate::tasks::TaskGroup;
use crate::timing::{LEADER_CHECK_INTERVAL, LEADER_UNSTABLE_PERIOD, RANGE_CALL_TIMEOUT, UNAVAILABLE_AFTER};
use bincode::Decode;
use bytes::Bytes;
use futures::future::join_all;
use parking_lot::{Mutex, RwLock};
use quorate_net::{Backoff, Message, NetError, PeerId, Runtime, Transport, codec};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{ClusterVersion, NodeId, RangeDescriptor, RangeId, ReplicaRole, Role, Span, StoreHandle};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// Time limit of a read that may wait for a row lock.
const LOCKING_CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes per second of the slowest link that time limits allow for.
const SLOWEST_LINK_BYTES_PER_SEC: usize = 64 << 10;

/// Time limit for sending this gateway's heartbeat to a node.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(1);

/// After this many rejections of a descriptor without a newer one, the keys are located again. A few are tolerated,
/// since the answering replica may have to catch up first.
const MAX_DESCRIPTOR_MISMATCHES: usize = 3;

/// Refusals in a row after which the range is looked up again: all its replicas may have moved.
const MAX_REFUSALS_BEFORE_LOOKUP: usize = 8;
/// The number of tries, about a second's worth, that skip an unresponsive node: the local replica may be out of date.
const MAX_TRIES_SKIPPING_SILENT_NODE: usize = 12;

/// The result of sending a request.
#[derive(Debug)]
pub struct SendResult {
    /// The leaseholder's answer, or why there is none.
    pub answer: SendOutcome,
    /// Whether an earlier, unanswered try may still take effect.
    pub in_doubt: bool,
    /// Calls made to other nodes.
    pub calls: u32,
}

/// How a request ended.
#[derive(Debug)]
pub enum SendOutcome {
    /// The leaseholder answered. Never `NotLeader`, `NotReady` or `EpochMismatch`.
    Reply(Reply),
    /// The range has changed, and the cache is updated. Locate the keys again.
    Moved,
    /// No leaseholder answered for [`UNAVAILABLE_AFTER`].
    Unavailable,
}

/// Finds ranges and sends to them. One per node.
#[derive(Debug, quorate_derive::SendSync)]
pub struct Router {
    node: NodeId,
    peers: PeerAccess,
    pub(crate) participants: Arc<Participants>,
    directory: ServiceCaller<DirectoryService>,
    /// Held for one lookup or change.
    pub(super) cache: RwLock<RouteCache>,
    /// The closed timestamps under which this node's replicas are read. Held for one lookup or change.
    pub(super) closed_timestamps: Mutex<BTreeMap<RangeId, super::piggybacked_read::CachedClosedTimestamp>>,
    /// The recent use of ranges. Held for one window's turn, or a copy.
    pub(super) windows: Mutex<super::demand::DemandWindows>,
    /// The largest failure domain of each node that names one. Held for one lookup or change.
    pub(super) regions: RwLock<BTreeMap<NodeId, String>>,
    /// One permit for each processor; see `transaction/reads/reduce.rs`.
    pub(crate) scan_permits: Arc<tokio::sync::Semaphore>,
    pub(crate) scan_slots: super::scan_slots::ScanSlots,
}

impl Router {
    /// A router with an empty cache.
    pub(crate) fn new(
        node: NodeId,
        peers: PeerAccess,
        participants: Arc<Participants>,
        directory: DirectoryService,
    ) -> Router {
        let directory = ServiceCaller::new(node, Arc::new(directory), peers.clone());
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let scan_permits = Arc::new(tokio::sync::Semaphore::new(processors));
        let (cache, closed_timestamps, windows, regions, scan_slots) = Default::default();
        Router {
            node,
            peers,
            participants,
            directory,
            cache,
            closed_timestamps,
            windows,
            regions,
            scan_permits,
            scan_slots,
        }
    }

    /// This node.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Time and randomness.
    pub fn runtime(&self) -> &Runtime {
        &self.peers.runtime
    }

    /// The cluster version, which says what all nodes understand.
    pub fn version(&self) -> &ClusterVersion {
        self.peers.store.version()
    }

    /// The transport to other nodes, if there are any.
    pub(crate) fn transport(&self) -> Option<&Arc<dyn Transport>> {
        self.peers.transport.as_ref()
    }

    /// This node's replicas.
    pub(crate) fn store(&self) -> &StoreHandle {
        &self.peers.store
    }

    /// The node's background tasks.
    pub(crate) fn tasks(&self) -> &TaskGroup {
        &self.peers.tasks
    }

    /// The directory of this node, to serve requests of others.
    pub fn directory_service(&self) -> &Arc<DirectoryService> {
        self.directory.service()
    }

    /// The route of the range that holds `key`, if it is cached.
    pub(crate) fn cached_route(&self, key: &[u8]) -> Option<Arc<Route>> {
        self.cache.read().route_for_key(key).cloned()
    }

    /// The route of the range that holds `key`.
    pub async fn locate(&self, key: &[u8]) -> Result<Arc<Route>> {
        if let Some(route) = self.cached_route(key) {
            return Ok(route);
        }
        self.find(
            |cache| cache.route_for_key(key).cloned(),
            |store| store.view_holding(key),
            DirectoryRequest::Holding(key.to_vec()),
        )
        .await
    }

    /// The route of the range that holds the largest keys below `end`.
    pub async fn locate_below(&self, end: &[u8]) -> Result<Arc<Route>> {
        self.find(
            |cache| cache.route_below(end).cloned(),
            |store| store.view_below(end),
            DirectoryRequest::Below(end.to_vec()),
        )
        .await
    }

    async fn find(
        &self,
        cached: impl Fn(&RouteCache) -> Option<Arc<Route>>,
        local: impl Fn(&StoreHandle) -> Option<ReplicaView>,
        question: DirectoryRequest,
    ) -> Result<Arc<Route>> {
        let start = self.runtime().now();
        let mut backoff = REQUEST_BACKOFF;
        loop {
            if let Some(route) = cached(&self.cache.read()) {
                return Ok(route);
            }
            if let Some(view) = local(&self.peers.store) {
                self.cache_descriptors([RangeDescriptor::clone(&view.descriptor)]);
            }
            // A replica that lags behind splits may claim keys that the cache knows are no longer its own.
            if cached(&self.cache.read()).is_none()
                && let DirectoryReply::Found(found) = self.directory.call_leader(&question).await?
            {
                self.cache_descriptors(found);
            }
            if let Some(route) = cached(&self.cache.read()) {
                return Ok(route);
            }
            if self.runtime().now() - start > UNAVAILABLE_AFTER || self.peers.is_shut_down() {
                return Err(Error::Unavailable(None));
            }
            with_wait_reason(pin!(backoff.wait(self.runtime())), || WaitReason::Idle).await;
        }
    }

    /// Splits `reads` at range boundaries, and returns each part with its range, in order.
    pub async fn split_by_range(&self, reads: Vec<ReadSpan>) -> Result<Vec<(Arc<Route>, ReadSpan)>> {
        let mut parts = Vec::with_capacity(reads.len());
        for ReadSpan { span: mut rest, columns, since } in reads {
            while rest.start < rest.end {
                let route = self.locate(&rest.start).await?;
                if rest.end <= route.descriptor.span.end {
                    parts.push((route, ReadSpan { span: rest, columns, since }));
                    break;
                }
                let end = route.descriptor.span.end.clone();
                let span = Span::new(rest.start, end.clone());
                parts.push((route, ReadSpan { span, columns: columns.clone(), since }));
                rest.start = end;
            }
        }
        Ok(parts)
    }

    /// Caches the descriptors that are newer than the cached ones. Returns whether any was.
    pub fn cache_descriptors(&self, descriptors: impl IntoIterator<Item = RangeDescriptor>) -> bool {
        let mut cache = self.cache.write();
        descriptors.into_iter().filter(|descriptor| cache.insert(descriptor.clone())).count() > 0
    }

    /// Asks the directory.
    #[crate::boxed]
    pub async fn query_directory(&self, request: &DirectoryRequest) -> Result<DirectoryReply> {
        self.directory.call_leader(request).await
    }

    /// Sends a request that is addressed by a key (a record's, say) and follows the key over splits and merges.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when no leaseholder answers, or none keeps the key for [`UNAVAILABLE_AFTER`].
    pub async fn send_to_key(&self, key: &[u8], make: impl Fn() -> Request) -> Result<Reply> {
        let (range, delivery) = self.deliver_to_key(key, make).await?;
        match delivery.answer {
            SendOutcome::Reply(reply) => Ok(reply),
            SendOutcome::Moved | SendOutcome::Unavailable => Err(Error::Unavailable(Some(range))),
        }
    }

    /// As [`Router::send_to_key`], with the range that answered in the end.
    pub(crate) async fn deliver_to_key(&self, key: &[u8], make: impl Fn() -> Request) -> Result<(RangeId, SendResult)> {
        let mut first_answer = None;
        loop {
            let route = self.locate(key).await?;
            let delivery = self.send(&route, &make).await;
            let now = self.runtime().now();
            let moving = now - *first_answer.get_or_insert(now);
            if !matches!(delivery.answer, SendOutcome::Moved) || moving >= UNAVAILABLE_AFTER {
                return Ok((route.descriptor.id, delivery));
            }
        }
    }

    /// Sends the request that `make` builds, repeatedly until a leaseholder answers.
    pub async fn send(&self, route: &Arc<Route>, make: impl Fn() -> Request) -> SendResult {
        let mut tries = RetryState::default();
        loop {
            let request = || RangeRequest {
                range: route.descriptor.id,
                generation: route.descriptor.generation,
                request: make(),
            };
            let sent = tries.waiting.is_some().then(|| self.runtime().now());
            let reply = if let Some(participant) = self.participants.get(route.descriptor.id) {
                Ok(participant.handle(request()).await)
            } else {
                match self.choose_target_node(route, tries.count) {
                    Some(node) => {
                        tries.calls += 1;
                        match self.call(node, &request()).await {
                            Err(NetError::Deadline) if self.is_gone(node, route.descriptor.id).await => {
                                // Silence must count as time without a leader, or the request would wait for ever.
                                tries.in_doubt = true;
                                Err(NetError::Unreachable { peer: PeerId(node.0) })
                            }
                            reply => reply,
                        }
                    }
                    None => Ok(Reply::NotReady),
                }
            };
            if sent.is_some_and(|sent| {
                may_have_reached_leader(&reply) && self.runtime().now() - sent >= LEADER_UNSTABLE_PERIOD
            }) {
                // The range was available while the request waited there, so the time without a leader restarts.
                tries.waiting = None;
            }
            let answer = match self.handle_reply(route, &mut tries, reply) {
                Some(answer) => Some(answer),
                None if self.was_absorbed_here(route) => Some(SendOutcome::Moved),
                None if tries.count.is_multiple_of(MAX_REFUSALS_BEFORE_LOOKUP)
                    && Box::pin(self.is_outdated(route)).await =>
                {
                    Some(SendOutcome::Moved)
                }
                None => tries.pause(&self.peers).await,
            };
            if let Some(answer) = answer {
                return SendResult { answer, in_doubt: tries.in_doubt, calls: tries.calls };
            }
        }
    }

    /// Returns the reply if it is final; otherwise updates the route from the refusal.
    fn handle_reply(
        &self,
        route: &Arc<Route>,
        tries: &mut RetryState,
        reply: Result<Reply, NetError>,
    ) -> Option<SendOutcome> {
        tries.count += 1;
        match reply {
            Ok(Reply::NotLeader { leader, maybe_applied }) => {
                tries.in_doubt |= maybe_applied;
                tries.hurry = leader.is_some() && leader != route.leader();
                route.on_not_leader(leader, self.runtime().now());
            }
            Ok(Reply::NotReady) => {}
            Ok(Reply::EpochMismatch { descriptors }) => {
                let learned = self.cache_descriptors(descriptors);
                self.cache.write().evict(route);
                if learned || tries.count > MAX_DESCRIPTOR_MISMATCHES {
                    return Some(SendOutcome::Moved);
                }
            }
            Ok(reply) => return Some(SendOutcome::Reply(reply)),
            Err(NetError::Deadline) => {
                tries.in_doubt = true;
                tries.slow = true;
            }
            Err(error) => {
                tries.in_doubt |= error.maybe_delivered();
                route.on_unreachable(self.runtime().now());
            }
        }
        None
    }

    /// Whether a replica of this node shows that the range was merged into another. No replica of its own may be left to say so.
    fn was_absorbed_here(&self, route: &Route) -> bool {
        let holder = self.peers.store.view_holding(&route.descriptor.span.start);
        let Some(view) = holder.filter(|view| view.descriptor.supersedes(&route.descriptor)) else { return false };
        self.cache_descriptors([RangeDescriptor::clone(&view.descriptor)]);
        true
    }

    /// The node to ask when this node does not serve the range.
    pub(super) fn choose_target_node(&self, route: &Route, count: usize) -> Option<NodeId> {
        let (store, range) = (&self.peers.store, route.descriptor.id);
        let node = self.likely_leader(route, count)?;
        if !store.is_silent(node) {
            return Some(node);
        }
        // A call to a killed node hangs until the next check for a leader. The replica here knows the new one sooner.
        store.trigger_election(range);
        match store.view(range).filter(|_| count < MAX_TRIES_SKIPPING_SILENT_NODE).map(|view| view.role) {
            Some(Role::Follower(leader)) => leader.filter(|leader| !store.is_silent(*leader)),
            Some(Role::Leader | Role::Candidate) => None,
            None => Some(node),
        }
    }

    fn likely_leader(&self, route: &Route, count: usize) -> Option<NodeId> {
        if count < 2 {
            match self.peers.store.view(route.descriptor.id).map(|view| view.role) {
                Some(Role::Leader | Role::Candidate) => return None,
                Some(Role::Follower(Some(leader))) => return Some(leader),
                Some(Role::Follower(None)) | None => {}
            }
        }
        if let Some(leader) = route.leader().filter(|leader| *leader != self.node) {
            return Some(leader);
        }
        let others: Vec<NodeId> = route
            .descriptor
            .replicas
            .iter()
            .filter(|replica| replica.node != self.node && replica.role != ReplicaRole::Learner)
            .map(|replica| replica.node)
            .collect();
        others.get(count.checked_rem(others.len())?).copied()
    }

    /// Sends the encoded form of a request, and waits for the answer while no other leader is known. An empty answer means that the
    /// call was not taken.
    pub(super) async fn call_leader(
        &self,
        node: NodeId,
        kind: u16,
        payload: Vec<u8>,
        request: &RangeRequest,
    ) -> Result<Bytes, NetError> {
        let Some(transport) = &self.peers.transport else { return Ok(Bytes::new()) };
        let deadline = call_deadline(&request.request) + replication_time(payload.len());
        let mut answer = pin!(transport.call(PeerId(node.0), Message { kind, payload: payload.into() }, deadline));
        loop {
            match self
                .runtime()
                .timeout(LEADER_CHECK_INTERVAL, with_wait_reason(&mut answer, || self.peers.wait_reason_for(node)))
                .await
            {
                Some(answer) => return answer,
                None if self.is_led_elsewhere(request.range, node) => return Err(NetError::Deadline),
                None => self.peers.store.trigger_election(request.range),
            }
        }
    }

    async fn call(&self, node: NodeId, request: &RangeRequest) -> Result<Reply, NetError> {
        let bytes = self.call_leader(node, kind::MSG_RANGE_REQUEST, codec::encode(request), request).await?;
        if bytes.is_empty() {
            // The node did not take the request: it is still starting, say.
            return Ok(Reply::NotLeader { leader: None, maybe_applied: false });
        }
        let reply = codec::decode(&bytes, MAX_PAYLOAD_BYTES);
        Ok(reply.unwrap_or_else(|error| Reply::Failed(format!("the answer of {node} cannot be read: {error}"))))
    }

    /// Whether this node's replica knows another leader than `node`.
    pub(super) fn is_led_elsewhere(&self, range: RangeId, node: NodeId) -> bool {
        match self.peers.store.view(range).map(|view| view.role) {
            Some(Role::Leader) => true,
            Some(Role::Follower(Some(leader))) => leader != node,
            Some(Role::Candidate | Role::Follower(None)) | None => false,
        }
    }

    /// Sends this gateway's heartbeat to this node and to all connected ones, except those in `skipped`. Returns the
    /// nodes that have received it.
    pub async fn broadcast_heartbeat(&self, alive: GatewayHeartbeat, skipped: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let alive = if planted("late-locks") { GatewayHeartbeat { locking: 0, ..alive } } else { alive };
        let mut told = Vec::new();
        if !skipped.contains(&self.node) {
            self.participants.record_heartbeat(alive.clone());
            told.push(self.node);
        }
        let Some(transport) = &self.peers.transport else { return told };
        let payload = Bytes::from(codec::encode(&alive));
        let is_due = |(peer, connected): &(PeerId, bool)| *connected && !skipped.contains(&NodeId(peer.0));
        let calls = transport.reachable().into_iter().filter(is_due).map(|(peer, _)| {
            let message = Message { kind: kind::MSG_GATEWAY_HEARTBEAT, payload: payload.clone() };
            async move { transport.call(peer, message, HEARTBEAT_TIMEOUT).await.map(|_| NodeId(peer.0)) }
        });
        for answer in join_all(calls).await {
            match answer {
                Ok(node) => told.push(node),
                Err(lost) => tracing::trace!(%lost, "a node does not know that this gateway lives"),
            }
        }
        told
    }

    /// Sends a call of `kind` without payload to the other connected nodes, and returns their answers.
    pub async fn query_other_nodes<T: Decode<()>>(&self, kind: u16) -> Vec<(NodeId, T)> {
        let Some(transport) = &self.peers.transport else { return Vec::new() };
        let connected = transport.reachable().into_iter().filter(|(_, connected)| *connected);
        let ask = connected.map(|(peer, _)| async move {
            let message = Message { kind, payload: Bytes::new() };
            let bytes = transport.call(peer, message, HEARTBEAT_TIMEOUT).await.ok()?;
            Some((NodeId(peer.0), codec::decode(&bytes, MAX_PAYLOAD_BYTES).ok()?))
        });
        join_all(ask).await.into_iter().flatten().collect()
    }

    /// Whether this node serves the range.
    pub fn is_local(&self, range: RangeId) -> bool {
        self.participants.get(range).is_some()
    }

    /// See [`Participants::with_batched_proposals`].
    pub(crate) async fn with_batched_proposals<T>(&self, future: impl Future<Output = T>) -> T {
        self.participants.with_batched_proposals(future).await
    }

    /// The id of a range that does not exist yet.
    #[crate::boxed]
    pub async fn new_range_id(&self) -> Result<RangeId> {
        match self.directory.call_leader(&DirectoryRequest::NewRange).await? {
            DirectoryReply::NewRange(id) => Ok(id),
            other => Err(Error::Stopped(format!("the directory answered {other:?}"))),
        }
    }
}

/// The retry state of one request.
#[derive(Debug, Default)]
struct RetryState {
    count: usize,
    calls: u32,
    in_doubt: bool,
    /// A new leader was named: ask it at once.
    hurry: bool,
    /// The last try timed out, which means that the leaseholder is busy (waiting for a lock, say) rather than gone.
    /// Also set when there is a new leaseholder.
    slow: bool,
    waiting: Option<(quorate_net::runtime::Instant, Backoff)>,
}

impl RetryState {
    /// Waits before the next try, or gives up.
    async fn pause(&mut self, peers: &PeerAccess) -> Option<SendOutcome> {
        if peers.is_shut_down() {
            return Some(SendOutcome::Unavailable);
        }
        let runtime = &peers.runtime;
        if std::mem::take(&mut self.slow) {
            self.waiting = None;
            return None;
        }
        let (since, backoff) = self.waiting.get_or_insert_with(|| (runtime.now(), REQUEST_BACKOFF));
        if runtime.now() - *since > UNAVAILABLE_AFTER {
            return Some(SendOutcome::Unavailable);
        }
        if !std::mem::take(&mut self.hurry) || self.count.is_multiple_of(8) {
            backoff.wait(runtime).await;
        }
        None
    }
}

/// Whether a try may have ended because the leader that had taken it was deposed or lost.
fn may_have_reached_leader(reply: &Result<Reply, NetError>) -> bool {
    matches!(reply, Ok(Reply::NotLeader { .. }) | Err(NetError::Lost { .. }))
}

fn call_deadline(request: &Request) -> Duration {
    match request {
        Request::Read { lock: Some(_), .. } | Request::Lock { .. } | Request::LockWith { .. } => LOCKING_CALL_TIMEOUT,
        _ => RANGE_CALL_TIMEOUT,
    }
}

/// The time that a leader may need to pass so many bytes on to its followers. A call that is repeated sooner only adds to the queue.
fn replication_time(bytes: usize) -> Duration {
    Duration::from_secs((bytes / SLOWEST_LINK_BYTES_PER_SEC) as u64)
}
