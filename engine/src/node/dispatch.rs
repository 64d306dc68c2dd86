//! Dispatches incoming messages: Raft envelopes to the store, calls to the transaction layer, snapshots.

use super::health::lagging::MSG_LAGGING_VOTERS;
use super::health::prober::{HealthProber, MSG_HEALTH_PROBE, MSG_MACHINE_PROBE};
use super::health::warnings::ForeignClusterDial;
use super::health::work::WorkCounters;
use super::membership::gate::{MSG_POSITION_GREETING, MSG_RAFT_HIGH_PRIORITY, MSG_RAFT_LOW_PRIORITY, RaftTrafficGate};
use super::membership::members::MemberCache;
use super::placement::PlacementOrder;
use super::{NodeInner, snapshots};
use crate::session::Backends;
use async_trait::async_trait;
use bytes::Bytes;
use quorate_net::runtime::Runtime;
use quorate_net::{ChunkStream, Handler, Message, PeerId, Priority, ProtocolVersions};
use quorate_storage::{FIRST_USER_RANGE, Feature, NodeId, StoreHandle, codec};
use quorate_txn::router::RpcServer;
use quorate_txn::service::kind;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Kind of a call that asks how many user ranges the node leads; answered by a `u32`. Releases before the planner ask it
/// before a hand-over, and all releases answer it.
pub(crate) const MSG_LEADER_COUNT: u16 = 0x0103;
/// Kind of a call that asks for the node's report to the planner.
pub(crate) const MSG_PLACEMENT_SURVEY: u16 = 0x0104;
/// Kind of a call with the planner's orders; its empty answer comes when they have been tried.
pub(crate) const MSG_PLACEMENT_ORDERS: u16 = 0x0105;
/// Kind of a call that asks the node to drain; answered by `true`.
pub(crate) const MSG_DRAIN: u16 = 0x0106;
/// Long enough for the answer to [`MSG_DRAIN`] to be sent twice over a distant link.
const DRAIN_REPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// Kind of a call that asks for the gateway's [`quorate_txn::router::GatewayDemand`]. Known since `Feature::Demand`.
pub(crate) const MSG_GATEWAY_DEMAND: u16 = 0x010b;
/// Kind of a call by which 0.4.0 asks how busy the node is; answered by a `u8`, in percent.
pub(crate) const MSG_LEGACY_CPU_LOAD: u16 = 0x010c;
/// Kind of a call that asks for the load of the node and of its ranges. Known since `Feature::LoadReports`.
pub(crate) const MSG_LOAD_REPORT: u16 = 0x0170;
/// Kind of a call that asks the planner which learners are copies. Known since `Feature::LocalCopies`.
pub(crate) const MSG_LIST_COPY_LEARNERS: u16 = 0x0171;

/// Kind of a call that asks for the newest cluster version that the node's release knows; answered by a `u16`. It is sent
/// whatever the cluster's version: the empty answer of a release before 0.5.0 shows that it is older.
pub(crate) const MSG_MAX_KNOWN_VERSION: u16 = 0x010d;

/// Kind of a call that forwards a client's cancel request: process id and secret, two `i32`. The answer is empty. Only
/// nodes that know this call give out process ids that lead to them, so older nodes never receive it.
pub(crate) const MSG_CANCEL_STATEMENT: u16 = 0x0110;

/// Kind of a call with a [`quorate_exec::monitor::MonitorRequest`]. Known since `Feature::Monitoring`.
pub(crate) const MSG_MONITOR_REQUEST: u16 = 0x0130;

/// Kind of a call by which replicas are compared. Known since `Feature::Backups`.
pub(crate) const MSG_REPLICA_CHECKSUM: u16 = 0x0150;

/// Kind of a call that says that the caller has damaged replicas; answered by nothing. Known since `Feature::Repair`.
pub(crate) const MSG_DAMAGE_REPORT: u16 = 0x0160;

/// The receiving half of a node. The transport is bound before the node is complete: until then only the store and the
/// transaction layer are served. An empty answer means that a call was not handled.
#[derive(quorate_derive::SendSync)]
pub(crate) struct Dispatcher {
    pub(super) epoch: u64,
    pub(super) members: Arc<MemberCache>,
    pub(super) gate: Arc<RaftTrafficGate>,
    pub(super) prober: Arc<HealthProber>,
    pub(super) draining: CancellationToken,
    pub(super) stranger: watch::Sender<Option<ForeignClusterDial>>,
    pub(super) runtime: Runtime,
    pub(super) store: StoreHandle,
    pub(super) server: RpcServer,
    pub(super) snapshots: snapshots::SnapshotReceiver,
    pub(super) counters: Arc<WorkCounters>,
    pub(super) whole: OnceLock<(Weak<NodeInner>, Arc<Backends>)>,
}

impl NodeInner {
    /// Calls another node; `None` without an answer in time.
    pub(super) async fn call(&self, node: NodeId, kind: u16, payload: Vec<u8>, deadline: Duration) -> Option<Bytes> {
        let message = Message { kind, payload: payload.into() };
        let answer = self.running.transport.as_ref()?.call(PeerId(node.0), message, deadline).await;
        answer.inspect_err(|error| tracing::debug!(%node, kind, %error, "a call was not answered")).ok()
    }

    /// Waits if another node has asked for the drain. An idle node would stop before its answer has left, and a closing
    /// connection drops what it has not delivered.
    pub(super) async fn wait_for_drain_reply(&self) {
        if self.is_asked_to_drain.load(Ordering::Acquire) {
            self.runtime.sleep(DRAIN_REPLY_TIMEOUT).await;
        }
    }
}

impl Dispatcher {
    /// From now on, calls reach the node itself and its sessions.
    pub(crate) fn attach_node(&self, node: Weak<NodeInner>, backends: Arc<Backends>) {
        assert!(self.whole.set((node, backends)).is_ok(), "a node completes its dispatch once, while it starts");
    }

    async fn serve_placement(&self, from: NodeId, message: Message) -> Option<Vec<u8>> {
        let node = self.whole.get()?.0.upgrade()?;
        Some(match message.kind {
            MSG_PLACEMENT_SURVEY => codec::encode(&node.survey_report().await?),
            MSG_GATEWAY_DEMAND => codec::encode(&node.router.demand()),
            MSG_LEGACY_CPU_LOAD => codec::encode(&node.cpu_percent()),
            MSG_LOAD_REPORT => codec::encode(&node.load_report()),
            MSG_LIST_COPY_LEARNERS => codec::encode(&node.request_copy_learners(node.id).await?),
            MSG_PLACEMENT_ORDERS => {
                node.spawn_orders(codec::decode::<Vec<PlacementOrder>>(&message.payload).ok()?).await;
                Vec::new()
            }
            MSG_MONITOR_REQUEST => node.serve_monitor_request(&codec::decode(&message.payload).ok()?).await?,
            MSG_REPLICA_CHECKSUM => codec::encode(&node.serve_checksum(codec::decode(&message.payload).ok()?).await),
            MSG_LAGGING_VOTERS => codec::encode(&node.local_lagging_voters().await),
            MSG_DAMAGE_REPORT => {
                node.record_damage_report(from);
                Vec::new()
            }
            MSG_DRAIN => {
                node.is_asked_to_drain.store(true, Ordering::Release);
                node.draining.cancel();
                codec::encode(&true)
            }
            _ => {
                let led = node.led_replica_views().iter().filter(|view| view.descriptor.id >= FIRST_USER_RANGE).count();
                codec::encode(&u32::try_from(led).ok()?)
            }
        })
    }

    fn cancel(&self, payload: &[u8]) {
        match (codec::decode::<(i32, i32)>(payload), self.whole.get()) {
            (Ok((process_id, secret)), Some((_, backends))) => backends.cancel(process_id, secret),
            _ => tracing::debug!("a cancel request cannot be read, or came before there were sessions"),
        }
    }
}

#[async_trait]
impl Handler for Dispatcher {
    fn versions(&self) -> ProtocolVersions {
        let version = self.store.version();
        ProtocolVersions { known: version.newest_supported(), required: version.required(), epoch: self.epoch }
    }

    fn priority(&self, kind: u16) -> Option<Priority> {
        self.store.version().has(Feature::Priorities).then_some(match kind {
            MSG_RAFT_HIGH_PRIORITY
            | MSG_POSITION_GREETING
            | MSG_HEALTH_PROBE
            | MSG_MACHINE_PROBE
            | kind::MSG_ORACLE
            | kind::MSG_CONFIRM_TERM
            | kind::MSG_GATEWAY_HEARTBEAT => Priority::Control,
            MSG_RAFT_LOW_PRIORITY => Priority::Bulk,
            _ => Priority::Ordinary,
        })
    }

    fn on_superseded(&self) {
        self.store.fail(quorate_storage::Error::Superseded);
    }

    fn on_removed(&self) {
        if !self.draining.is_cancelled() {
            tracing::error!("this node was removed from the cluster; its machine can join again with a new directory");
            self.draining.cancel();
        }
    }

    fn on_other_cluster(&self, from: SocketAddr) {
        let stranger = ForeignClusterDial { from, at: self.runtime.now() };
        if !self.stranger.send_replace(Some(stranger)).is_some_and(|before| before.is_recent(stranger.at)) {
            tracing::warn!("{}", stranger.message());
        }
    }

    fn refusal(&self, peer: PeerId) -> Option<String> {
        self.members.has_removed(NodeId(peer.0)).then(|| format!("node {} was removed from the cluster", peer.0))
    }

    fn on_message(&self, from: PeerId, message: Message) {
        self.counters.messages.count_received();
        if self.refusal(from).is_none() {
            self.gate.receive(NodeId(from.0), &message);
        }
    }

    async fn on_call(&self, from: PeerId, message: Message) -> Bytes {
        self.counters.calls.count_received();
        if self.refusal(from).is_some() {
            return Bytes::new();
        }
        if matches!(
            message.kind,
            MSG_LAGGING_VOTERS
                | MSG_LEADER_COUNT
                | MSG_PLACEMENT_SURVEY
                | MSG_GATEWAY_DEMAND
                | MSG_LEGACY_CPU_LOAD
                | MSG_LOAD_REPORT
                | MSG_LIST_COPY_LEARNERS
                | MSG_PLACEMENT_ORDERS
                | MSG_DRAIN
                | MSG_REPLICA_CHECKSUM
                | MSG_DAMAGE_REPORT
                | MSG_MONITOR_REQUEST
        ) {
            return Box::pin(self.serve_placement(NodeId(from.0), message)).await.unwrap_or_default().into();
        }
        if message.kind == MSG_POSITION_GREETING {
            return self.gate.answer_greeting(NodeId(from.0), &message.payload).unwrap_or_default();
        }
        if matches!(message.kind, MSG_HEALTH_PROBE | MSG_MACHINE_PROBE) {
            return self.prober.answer_probe(NodeId(from.0), &message);
        }
        if message.kind == MSG_MAX_KNOWN_VERSION {
            return codec::encode(&self.store.version().newest_supported()).into();
        }
        if message.kind == MSG_CANCEL_STATEMENT {
            self.cancel(&message.payload);
            return Bytes::new();
        }
        match self.server.serve(message.kind, &message.payload).await {
            Some(answer) => answer,
            None => {
                tracing::warn!(%from, kind = message.kind, "a call cannot be read");
                Bytes::new()
            }
        }
    }

    async fn on_bulk(&self, from: PeerId, kind: u16, _header: Bytes, chunks: &mut dyn ChunkStream) -> Bytes {
        if kind != snapshots::MSG_RAFT_SNAPSHOT || self.refusal(from).is_some() {
            return Bytes::new();
        }
        self.snapshots.receive(from, chunks).await
    }
}
