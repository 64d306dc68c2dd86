//! A transport that is bound after the layers above it were built.
//!
//! A node that founds a cluster needs transactions to write its authority, the authority to get a certificate, and the
//! certificate to open its socket. Until then no peer is reachable.
//!
//! The transport's handler refers back to the layers that send through it. Closing breaks that cycle, which would keep the
//! data directory of a stopped node open.

use crate::node::faults::NodeFaults;
use crate::node::health::work::WorkCounters;
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::RwLock;
use quorate_net::{ChunkSource, Message, NetError, PeerId, Transport};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// Delegates to the transport while there is one, and counts what it sends.
pub(crate) struct DeferredTransport {
    /// Held to copy the handle, never while something is sent: that may lead back here.
    bound: RwLock<Option<Arc<dyn Transport>>>,
    pub(super) counters: Arc<WorkCounters>,
    faults: Arc<NodeFaults>,
}

impl DeferredTransport {
    pub(in crate::node) fn new(faults: Arc<NodeFaults>) -> DeferredTransport {
        DeferredTransport { bound: RwLock::default(), counters: Arc::default(), faults }
    }

    pub(crate) fn bind(&self, transport: Arc<dyn Transport>) {
        let former = self.bound.write().replace(transport);
        assert!(former.is_none(), "a node binds its transport once, while it starts");
    }

    fn bound_transport(&self) -> Option<Arc<dyn Transport>> {
        self.bound.read().clone()
    }

    /// The transport, unless the link to `peer` was cut on purpose.
    fn transport_to(&self, peer: PeerId) -> Option<Arc<dyn Transport>> {
        self.bound_transport().filter(|_| !self.faults.is_cut(peer))
    }
}

#[async_trait]
impl Transport for DeferredTransport {
    fn send(&self, to: PeerId, message: Message) {
        if let Some(transport) = self.transport_to(to) {
            self.counters.messages.count_sent();
            transport.send(to, message);
        }
    }

    async fn call(&self, to: PeerId, message: Message, deadline: Duration) -> Result<Bytes, NetError> {
        let transport = self.transport_to(to).ok_or(NetError::Unreachable { peer: to })?;
        self.counters.calls.count_sent();
        transport.call(to, message, deadline).await
    }

    async fn send_bulk(
        &self,
        to: PeerId,
        kind: u16,
        header: Bytes,
        chunks: &mut dyn ChunkSource,
    ) -> Result<Bytes, NetError> {
        match self.transport_to(to) {
            Some(transport) => transport.send_bulk(to, kind, header, chunks).await,
            None => Err(NetError::Unreachable { peer: to }),
        }
    }

    fn set_peer(&self, peer: PeerId, addresses: Vec<SocketAddr>) {
        if let Some(transport) = self.bound_transport() {
            transport.set_peer(peer, addresses);
        }
    }

    fn remove_peer(&self, peer: PeerId) {
        if let Some(transport) = self.bound_transport() {
            transport.remove_peer(peer);
        }
    }

    fn reachable(&self) -> Vec<(PeerId, bool)> {
        let mut peers = self.bound_transport().map(|transport| transport.reachable()).unwrap_or_default();
        peers.iter_mut().for_each(|(peer, is_connected)| *is_connected &= !self.faults.is_cut(*peer));
        peers
    }

    fn round_trip(&self, peer: PeerId) -> Option<Duration> {
        self.transport_to(peer).and_then(|transport| transport.round_trip(peer))
    }

    fn shortest_round_trip(&self, peer: PeerId) -> Option<Duration> {
        self.transport_to(peer).and_then(|transport| transport.shortest_round_trip(peer))
    }

    fn local_addr(&self) -> SocketAddr {
        let none = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
        self.bound_transport().map_or(none, |transport| transport.local_addr())
    }

    async fn close(&self) {
        let bound = self.bound.write().take();
        if let Some(transport) = bound {
            transport.close().await;
        }
    }
}
