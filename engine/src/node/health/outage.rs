//! A node's own knowledge of an outage. Finding it needs no quorum.

use super::census::has_majority;
use crate::node::NodeInner;
use quorate_sort::IndirectSort;
use quorate_storage::store::ReplicaView;
use quorate_storage::{NodeId, Role};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;

/// Maximum number of ranges that an [`Outage`] names in its text.
const MAX_RANGES_IN_OUTAGE_TEXT: usize = 8;

/// Members that a node cannot reach, from its own knowledge: finding this out needs no quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// All members by id: where each is dialled, and whether it is connected.
    pub members: Vec<(u64, String, bool)>,
    /// The ranges with a replica on this node that lack a majority.
    pub unavailable: Vec<u64>,
}

/// An [`Outage`] that tells silent members from those that have lost data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageReport {
    /// The members and ranges. A peer that has lost data counts as not connected there.
    pub outage: Outage,
    /// The running members that have lost data which they had acknowledged. This node may be one of them.
    pub lost_data: Vec<u64>,
}

impl Outage {
    /// Whether another member is silent or has lost data.
    pub(in crate::node) fn misses_peer(&self) -> bool {
        self.members.iter().any(|(.., connected)| !connected)
    }

    fn describe(&self, lost_data: &[u64]) -> String {
        let mut sentences = Vec::new();
        let silent = self.members.iter().filter(|(id, _, connected)| !connected && !lost_data.contains(id));
        let silent: Vec<String> = silent.map(|(id, address, _)| format!("node {id} at {address}")).collect();
        if !silent.is_empty() {
            sentences.push(format!("No answer from {}.", silent.join(", ")));
        }

        match lost_data {
            [] => {}
            [id] => sentences.push(format!("Node {id} has lost data, and does not vote.")),
            several => {
                let ids: Vec<String> = several.iter().map(u64::to_string).collect();
                sentences.push(format!("Nodes {} have lost data, and do not vote.", ids.join(", ")));
            }
        }

        let named: Vec<String> =
            self.unavailable.iter().take(MAX_RANGES_IN_OUTAGE_TEXT).map(|id| format!("r{id}")).collect();
        match self.unavailable.len() - named.len() {
            _ if named.is_empty() => {}
            0 => sentences.push(format!("Without a majority: {}.", named.join(", "))),
            more => sentences.push(format!("Without a majority: {} and {more} more ranges.", named.join(", "))),
        }
        sentences.join(" ")
    }
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe(&[]))
    }
}

impl OutageReport {
    /// The members by id, each with its address and its status: `live`, `down` or `forgotten`.
    pub fn members(&self) -> impl Iterator<Item = (u64, &str, &'static str)> {
        self.outage.members.iter().map(|(id, address, connected)| {
            let status = match connected {
                _ if self.lost_data.contains(id) => "forgotten",
                true => "live",
                false => "down",
            };
            (*id, address.as_str(), status)
        })
    }

    /// The number of members that answer and have their data.
    #[must_use]
    pub fn live_nodes(&self) -> usize {
        self.members().filter(|(.., status)| *status == "live").count()
    }

    /// Whether some range is known to lack a majority. A node that has lost data has no replicas to tell by,
    /// so the members are counted too.
    #[must_use]
    pub fn lacks_majority(&self) -> bool {
        let is_minority = self.live_nodes() * 2 < self.outage.members.len();
        !self.outage.unavailable.is_empty() || (is_minority && !self.lost_data.is_empty())
    }

    /// The operator's next step.
    #[must_use]
    pub fn advice(&self) -> &'static str {
        if self.lost_data.is_empty() {
            "Start them again. If their addresses have changed, restart with --peer ID=HOST:PORT. \
             If a majority is lost for good, see: quorate cluster recover --help"
        } else if self.members().any(|(.., status)| status == "down") {
            "Start the nodes that do not answer. A node that has lost data rejoins once the others have a majority. \
             If they cannot get one, see: quorate cluster recover --help"
        } else {
            "A node that has lost data rejoins only if the others have a majority; a restart does not help. \
             Without a majority, stop all nodes and see: quorate cluster recover --help"
        }
    }
}

impl fmt::Display for OutageReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.outage.describe(&self.lost_data))
    }
}

impl NodeInner {
    /// The report, if a member is silent or has lost data.
    pub(in crate::node) fn find_outage(&self) -> Option<OutageReport> {
        let connected = self.connected_nodes();
        let intact = self.connected_intact_nodes();
        let addresses = self.members.addresses();
        let has_lost_data = self.gate.forgotten.is_some();
        if !has_lost_data && addresses.keys().all(|node| intact.contains(node)) {
            return None;
        }
        let listed = |all: &[SocketAddr]| all.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        let others = addresses.iter().map(|(node, all)| (node.0, listed(all), intact.contains(node)));
        let mut members: Vec<_> = others.chain([(self.id.0, self.advertised.join(","), true)]).collect();
        members.indirect_sort();

        let mut lost_data = &connected - &intact;
        lost_data.retain(|node| addresses.contains_key(node));
        lost_data.extend(has_lost_data.then_some(self.id));
        let outage = Outage { members, unavailable: self.unavailable_ranges(&intact) };
        Some(OutageReport { outage, lost_data: lost_data.into_iter().map(|node| node.0).collect() })
    }

    /// The ranges with a replica on this node that have no majority among the `intact` nodes.
    fn unavailable_ranges(&self, intact: &BTreeSet<NodeId>) -> Vec<u64> {
        let undamaged = intact - &self.damaged_nodes();
        let damaged = BTreeMap::from_iter(self.running.store.damaged_replicas());
        let is_available = |view: &ReplicaView| {
            // A damaged voter may be unable to lead, or to bring a healthy one up to date.
            let is_led = match view.role {
                Role::Follower(leader) => leader.is_some_and(|leader| intact.contains(&leader)),
                Role::Leader | Role::Candidate => !damaged.contains_key(&view.descriptor.id),
            };
            has_majority(&view.descriptor, if is_led { intact } else { &undamaged })
        };
        let ranges = self.running.store.all_views().into_iter().filter(|view| !is_available(view));
        ranges.map(|view| view.descriptor.id.0).collect()
    }
}
