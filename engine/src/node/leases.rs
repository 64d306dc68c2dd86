//! From the store's notices to participants: one for each range and term that this node leads.
//!
//! The Raft thread only hands notices over; tasks act on them. A participant that learns late of the end of its term
//! does no harm: it compares the published term and role with its own at every request.

use super::faults::NodeFaults;
use super::membership::gate;
use super::snapshots;
use super::start::running::NodeTasks;
use quorate_net::runtime::Runtime;
use quorate_net::{PeerId, RelayTransport, Transport};
use quorate_storage::store::{EffectSink, LogPositions, RaftMessage, SendPriority, StoreNotice};
use quorate_storage::{ClusterVersion, Engine, NodeId, StoreHandle};
use quorate_txn::participant::Participants;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// Receives the store's effects on the Raft thread.
pub(super) struct NodeEffectSink {
    transport: Arc<RelayTransport>,
    notices: UnboundedSender<StoreNotice>,
    positions: Arc<LogPositions>,
    version: ClusterVersion,
    faults: Arc<NodeFaults>,
}

impl NodeEffectSink {
    pub(super) fn new(
        transport: Arc<RelayTransport>,
        store: &StoreHandle,
        faults: Arc<NodeFaults>,
    ) -> (NodeEffectSink, UnboundedReceiver<StoreNotice>) {
        let (notices, receiver) = unbounded_channel();
        (
            NodeEffectSink {
                transport,
                notices,
                positions: store.positions().clone(),
                version: store.version().clone(),
                faults,
            },
            receiver,
        )
    }
}

impl EffectSink for NodeEffectSink {
    fn send(&mut self, to: NodeId, urgency: SendPriority, messages: Vec<RaftMessage>) {
        self.transport
            .send(PeerId(to.0), gate::encode_raft_envelope(to, urgency, &messages, &self.positions, &self.version));
    }

    fn notice(&mut self, notice: StoreNotice) {
        if let StoreNotice::LogDurable(position) = notice {
            return self.positions.publish(position);
        }
        // A node that is stopping has dropped the receiver, and needs no notice.
        drop(self.notices.send(notice));
    }

    fn appended(&mut self) {
        self.faults.delay_fsync();
    }
}

/// Acts on the store's notices.
pub(super) struct StoreNoticeHandler {
    pub(super) engine: Arc<dyn Engine>,
    pub(super) monitor: Arc<quorate_exec::monitor::Monitor>,
    pub(super) store: StoreHandle,
    pub(super) transport: Arc<RelayTransport>,
    pub(super) tasks: NodeTasks,
    pub(super) runtime: Runtime,
}

impl StoreNoticeHandler {
    pub(super) async fn run(self, mut notices: UnboundedReceiver<StoreNotice>, participants: Arc<Participants>) {
        let mut turns = BTreeMap::new();
        while let Some(notice) = notices.recv().await {
            match notice {
                StoreNotice::Role(change) => {
                    tracing::debug!(range = %change.range, term = change.term, role = ?change.role, "role changed");
                    participants.on_role_change(change.range);
                    if change.role == quorate_storage::Role::Leader {
                        self.monitor.elections.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                        self.monitor
                            .history
                            .record_event("leader", format!("leads {} in term {}", change.range, change.term));
                    }
                }
                StoreNotice::SnapshotWanted(request) => {
                    let turns = turns
                        .entry(request.node)
                        .or_insert_with(|| Arc::new(Semaphore::new(snapshots::MAX_INCOMING_SNAPSHOTS)));
                    let (engine, store, transport) = (self.engine.clone(), self.store.clone(), self.transport.clone());
                    self.tasks.spawn(snapshots::send(
                        request,
                        engine,
                        store,
                        transport,
                        self.runtime.clone(),
                        turns.clone(),
                    ));
                }
                StoreNotice::LogDurable(_) => {}
                StoreNotice::Removed(range) => {
                    tracing::info!(%range, "a replica was removed");
                    self.monitor.history.record_event("replica", format!("holds {range} no more"));
                    participants.on_role_change(range);
                }
            }
        }
    }
}
