//! Heartbeats between nodes, which stand in for those of sleeping ranges ([`crate::store::replica::sleep`]).
//!
//! ```text
//!   n1 ── NodeHeartbeat{incarnation: 7} ──► n2      the same number: what n2 was told of n1's ranges still holds
//!   n1 ── NodeHeartbeat{incarnation: 9} ──► n2      another number: n1 has restarted, or has missed n2 for a while
//!   n1 ──            nothing            ──► n2      n1 is silent
//! ```
//! A store that restarts leads nothing, however short its silence was. A store that has lost contact with a neighbour
//! may have changed members without it, and a neighbour that was paused has not noticed any silence. A new incarnation
//! signals both cases.
//!
//! Node heartbeats are sent by the loop that writes the log, so a node whose disk stalls falls silent. A store sends them to the
//! nodes of its idle ranges and to every node from which it gets any.
//!
//! Invariant: a node heartbeat only delays or starts elections; no read or write depends on it.

use super::message::{RaftBody, RaftMessage};
use crate::mutation::planted;
use crate::store::Store;
use crate::store::replica::peer::mix;
use crate::{NodeId, RangeId, ReplicaId};
use std::collections::BTreeMap;

/// Ticks beyond the election timeout after which a node is silent. By then the other voters, whose ticks are not aligned
/// with ours, have missed it for long enough to vote.
const SILENCE_MARGIN_TICKS: u64 = 2;

/// The nodes with which this store exchanges heartbeats.
#[derive(Default)]
pub(in crate::store) struct HeartbeatPeers {
    nodes: BTreeMap<NodeId, HeartbeatPeer>,
    /// How many incarnations this process has drawn.
    drawn: u64,
}

struct HeartbeatPeer {
    /// The incarnation that this store sends to the neighbour.
    ours: u64,
    hearing: PeerLiveness,
    /// The tick of the neighbour's last heartbeat, or at which it was first expected.
    heard: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PeerLiveness {
    Expected,
    Incarnation(u64),
    Silent,
}

impl HeartbeatPeers {
    /// The incarnation of a node, unless it is silent.
    pub(in crate::store) fn incarnation(&self, node: NodeId) -> Option<u64> {
        match self.nodes.get(&node)?.hearing {
            PeerLiveness::Incarnation(incarnation) => Some(incarnation),
            PeerLiveness::Expected | PeerLiveness::Silent => None,
        }
    }

    pub(in crate::store) fn is_silent(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|neighbour| neighbour.hearing == PeerLiveness::Silent)
    }

    /// The tick of a node's last heartbeat.
    pub(in crate::store) fn last_heartbeat_tick(&self, node: NodeId) -> u64 {
        self.nodes.get(&node).map_or(0, |neighbour| neighbour.heard)
    }
}

impl Store {
    /// Begins to exchange heartbeats with a node.
    pub(in crate::store) fn add_heartbeat_peer(&mut self, node: NodeId) {
        if node != self.node && !self.neighbours.nodes.contains_key(&node) {
            self.neighbours
                .nodes
                .insert(node, HeartbeatPeer { ours: 0, hearing: PeerLiveness::Expected, heard: self.ticks });
            self.renew_incarnation(node);
            self.send_heartbeat(node);
        }
    }

    /// Makes a neighbour wake the ranges that it shares with this store.
    fn renew_incarnation(&mut self, node: NodeId) {
        self.neighbours.drawn += 1;
        if let Some(neighbour) = self.neighbours.nodes.get_mut(&node) {
            neighbour.ours = mix(self.settings.seed).wrapping_add(self.neighbours.drawn);
        }
    }

    fn send_heartbeat(&mut self, node: NodeId) {
        let Some(neighbour) = self.neighbours.nodes.get(&node) else { return };
        let body = RaftBody::NodeHeartbeat { incarnation: neighbour.ours };
        let message = RaftMessage { range: RangeId(0), to: ReplicaId(0), from: ReplicaId(0), term: 0, body };
        self.outbox.push(node, message);
    }

    pub(in crate::store) fn on_node_heartbeat(&mut self, from: NodeId, incarnation: u64) {
        self.add_heartbeat_peer(from);
        let Some(neighbour) = self.neighbours.nodes.get_mut(&from) else { return };
        let incarnation = if planted("incarnation-ignored") { 0 } else { incarnation };
        neighbour.heard = self.ticks;
        if std::mem::replace(&mut neighbour.hearing, PeerLiveness::Incarnation(incarnation)) != neighbour.hearing {
            self.views.silent.write().remove(&from);
            self.on_neighbour_changed(from);
        }
    }

    /// Sends the node heartbeats that are due, and finds the nodes that have fallen silent.
    pub(in crate::store) fn tick_neighbours(&mut self) {
        let beats = self.ticks.is_multiple_of(self.settings.heartbeat_ticks as u64);
        let nodes: Vec<NodeId> = self.neighbours.nodes.keys().copied().collect();
        for node in nodes {
            let Some(neighbour) = self.neighbours.nodes.get_mut(&node) else { continue };
            let silence = self.ticks - neighbour.heard;
            if neighbour.hearing != PeerLiveness::Silent
                && silence >= self.settings.election_ticks as u64 + SILENCE_MARGIN_TICKS
            {
                neighbour.hearing = PeerLiveness::Silent;
                self.views.silent.write().insert(node);
                self.renew_incarnation(node);
                self.on_neighbour_changed(node);
            } else if self.is_sweep_due()
                && silence > self.settings.longest_sleep_ticks
                && !self.shares_range_with(node)
            {
                self.neighbours.nodes.remove(&node);
                self.views.silent.write().remove(&node);
            }
            if beats {
                self.send_heartbeat(node);
            }
        }
    }

    fn shares_range_with(&self, node: NodeId) -> bool {
        self.peers.values().any(|peer| peer.addresses.values().any(|at| *at == node))
    }
}
