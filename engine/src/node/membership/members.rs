//! The members as this node last read them, and the state of each.
//!
//! ```text
//!   live ──no connection──► suspect ──for dead_node_timeout──► dead ──connects──► live
//!     └─ decommission ─► leaving ─ remove ─► gone: its connections are refused
//! ```
//! Each node measures the silence of the others itself, from when it began to watch. So a restart declares no node dead
//! too soon, and a new planner does not restart the count. The timer only starts a replacement: each range changes its
//! own membership.

use super::records::MemberLifecycle;
use crate::node::ClusterSettings;
use crate::node::placement::{Locality, NodeState};
use crate::node::start::storage::MemberAddresses;
use parking_lot::Mutex;
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

/// A node's knowledge of the members. The lock is held for one call.
pub(crate) struct MemberCache(Mutex<MemberCacheState>);

#[derive(Default)]
struct MemberCacheState {
    /// The standing of each node, including removed ones.
    standings: BTreeMap<NodeId, MemberLifecycle>,
    localities: BTreeMap<NodeId, Locality>,
    /// See [`MemberCache::preferred_locality`].
    preferred: Locality,
    /// Where the other members are dialled; known before the catalog can be read.
    addresses: BTreeMap<NodeId, Vec<SocketAddr>>,
    /// The names of those that have one, and the addresses last found under these.
    names: MemberAddresses,
    found: BTreeMap<NodeId, Vec<SocketAddr>>,
    /// When each node was last connected, or first watched.
    heard: BTreeMap<NodeId, Instant>,
    dead_after: Duration,
}

impl Default for MemberCache {
    fn default() -> MemberCache {
        MemberCache(Mutex::new(MemberCacheState {
            dead_after: ClusterSettings::default().dead_node_timeout(),
            ..MemberCacheState::default()
        }))
    }
}

impl MemberCache {
    /// Stores the standings and localities that were read from the catalog.
    pub(crate) fn update_members(
        &self,
        standings: BTreeMap<NodeId, MemberLifecycle>,
        localities: BTreeMap<NodeId, Locality>,
    ) {
        let mut state = self.0.lock();
        (state.standings, state.localities) = (standings, localities);
    }

    pub(crate) fn locality(&self, node: NodeId) -> Locality {
        self.0.lock().localities.get(&node).cloned().unwrap_or_default()
    }

    /// The locality in which leaders belong; the default one includes every node.
    pub(crate) fn preferred_locality(&self) -> Locality {
        self.0.lock().preferred.clone()
    }

    pub(crate) fn set_preferred_locality(&self, locality: Locality) {
        self.0.lock().preferred = locality;
    }

    pub(crate) fn addresses(&self) -> BTreeMap<NodeId, Vec<SocketAddr>> {
        self.0.lock().addresses.clone()
    }

    pub(crate) fn set_addresses(&self, addresses: BTreeMap<NodeId, Vec<SocketAddr>>) {
        self.0.lock().addresses = addresses;
    }

    pub(in crate::node) fn names(&self) -> MemberAddresses {
        self.0.lock().names.clone()
    }

    pub(in crate::node) fn name(&self, node: NodeId) -> Option<String> {
        self.0.lock().names.get(&node.0).cloned()
    }

    pub(in crate::node) fn set_names(&self, names: MemberAddresses) {
        let mut state = self.0.lock();
        state.found.retain(|node, _| names.contains_key(&node.0));
        state.names = names;
    }

    pub(crate) fn set_resolved_addresses(&self, node: NodeId, addresses: Vec<SocketAddr>) {
        self.0.lock().found.insert(node, addresses);
    }

    /// The addresses at which to dial a member: those of its name, then the known ones.
    pub(crate) fn dial_addresses(&self, node: NodeId) -> Option<Vec<SocketAddr>> {
        let state = self.0.lock();
        let found = state.found.get(&node).map_or(&[][..], Vec::as_slice);
        Some(found.iter().chain(state.addresses.get(&node)?.iter().filter(|it| !found.contains(it))).copied().collect())
    }

    /// Sets after how long a silent node counts as dead.
    pub(crate) fn set_dead_node_timeout(&self, silence: Duration) {
        self.0.lock().dead_after = silence;
    }

    /// Whether the node was removed: then it is no member, whatever certificate it has.
    pub(crate) fn has_removed(&self, node: NodeId) -> bool {
        self.0.lock().standings.get(&node) == Some(&MemberLifecycle::Removed)
    }

    /// Notes which nodes are `connected` at this moment, and returns the states of all.
    pub(crate) fn observe_connections(
        &self,
        connected: &BTreeSet<NodeId>,
        now: Instant,
    ) -> BTreeMap<NodeId, NodeState> {
        let MemberCacheState { standings, heard, dead_after, .. } = &mut *self.0.lock();
        heard.extend(connected.iter().map(|node| (*node, now)));
        let state = |(node, standing): (&NodeId, &MemberLifecycle)| {
            let silence = now.saturating_duration_since(*heard.entry(*node).or_insert(now));
            let state = match standing {
                MemberLifecycle::Removed => NodeState::Gone,
                _ if silence >= *dead_after => NodeState::Dead,
                MemberLifecycle::Leaves => NodeState::Leaving,
                MemberLifecycle::Stays if connected.contains(node) => NodeState::Live,
                MemberLifecycle::Stays => NodeState::Suspect,
            };
            (*node, state)
        };
        standings.iter().map(state).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_dead_after_its_silence_and_not_before() {
        let (members, node, began) = (MemberCache::default(), NodeId(4), Instant::now());
        members.set_dead_node_timeout(Duration::from_secs(10));
        for (seconds, standing, is_connected, state) in [
            (0, MemberLifecycle::Stays, false, NodeState::Suspect),
            (9, MemberLifecycle::Stays, true, NodeState::Live),
            (18, MemberLifecycle::Stays, false, NodeState::Suspect),
            (19, MemberLifecycle::Stays, false, NodeState::Dead),
            (20, MemberLifecycle::Stays, true, NodeState::Live),
            (21, MemberLifecycle::Leaves, true, NodeState::Leaving),
            (99, MemberLifecycle::Removed, false, NodeState::Gone),
        ] {
            members.update_members([(node, standing)].into(), BTreeMap::new());
            let connected = is_connected.then_some(node).into_iter().collect();
            assert_eq!(
                members.observe_connections(&connected, began + Duration::from_secs(seconds))[&node],
                state,
                "at {seconds} s"
            );
            assert_eq!(members.has_removed(node), state == NodeState::Gone);
        }
    }
}
