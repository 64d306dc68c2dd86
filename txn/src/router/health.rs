//! Estimates, without sending a message, how far nodes are, and whether a range may soon become unreachable.
//!
//! If the coordinator dies, one-round commit waits for all participants, three-phase commit only for a majority. So one
//! round is used only when no participant looks unhealthy. A wrong estimate costs time, never correctness.
//!
//! Distance alone is no such sign. It becomes one where the loss of a single region would stop some participants and not others.

use super::cache::Route;
use super::send::Router;
use crate::timing::LEADER_UNSTABLE_PERIOD;
use quorate_net::PeerId;
use quorate_storage::{NodeId, ReplicaDescriptor, ReplicaRole};
use std::collections::BTreeMap;
use std::time::Duration;

/// A round trip up to this is one of a local network, and counts as no distance.
pub const NEAR_ROUND_TRIP: Duration = Duration::from_millis(2);
/// A leader farther away than this lies in another failure domain.
const FAR_ROUND_TRIP: Duration = Duration::from_millis(10);

/// The reason why a range may soon become unreachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AvailabilityRisk {
    /// Its leader was lost or changed a moment ago.
    LeaderChanged,
    /// If one more of its voters were lost, it would have no quorum.
    UnderReplicated,
    /// The range's leader is far away, and the loss of one region would stop only some of the participants.
    Far,
}

impl Router {
    /// The shortest round trip to a connected node; zero up to [`NEAR_ROUND_TRIP`].
    pub fn distance(&self, node: NodeId) -> Option<Duration> {
        if node == self.node() {
            return Some(Duration::ZERO);
        }
        let round_trip = self.transport()?.shortest_round_trip(PeerId(node.0))?;
        Some(if round_trip <= NEAR_ROUND_TRIP { Duration::ZERO } else { round_trip })
    }

    /// The distances to all other connected nodes.
    pub(super) fn distances(&self) -> impl Iterator<Item = (NodeId, Duration)> {
        let peers = self.transport().into_iter().flat_map(|transport| transport.reachable());
        peers.filter_map(|(PeerId(node), _)| Some((NodeId(node), self.distance(NodeId(node))?)))
    }

    /// The distance to the farthest node, as it was last measured.
    pub fn longest_round_trip(&self) -> Duration {
        self.participants.round_trip()
    }

    pub(crate) fn update_longest_round_trip(&self) {
        self.participants.set_round_trip(self.distances().map(|(_, distance)| distance).max().unwrap_or_default());
    }

    /// Sets the largest failure domain of each node that has one.
    pub fn set_regions(&self, regions: BTreeMap<NodeId, String>) {
        *self.regions.write() = regions;
    }

    /// Whether the range's leader was lost or changed a moment ago.
    pub(crate) fn has_changed_leader(&self, route: &Route) -> bool {
        route
            .last_leader_loss()
            .is_some_and(|at| self.runtime().now().saturating_duration_since(at) < LEADER_UNSTABLE_PERIOD)
    }

    /// The reason not to rely on a range in a commit with `others`, if there is one.
    pub fn availability_risk<'r>(
        &self,
        route: &Route,
        mut others: impl Iterator<Item = &'r Route>,
    ) -> Option<AvailabilityRisk> {
        if self.has_changed_leader(route) {
            return Some(AvailabilityRisk::LeaderChanged);
        }
        self.transport()?;
        let count = voters(route).count();
        let connected = voters(route).filter(|replica| self.distance(replica.node).is_some()).count();
        if count > 2 && connected <= count / 2 + 1 {
            return Some(AvailabilityRisk::UnderReplicated);
        }
        self.remote_leader(route)
            .and_then(|leader| self.distance(leader))
            .filter(|distance| *distance > FAR_ROUND_TRIP)?;
        let regions = self.regions.read();
        others
            .any(|other| majority_region(&regions, other) != majority_region(&regions, route))
            .then_some(AvailabilityRisk::Far)
    }
}

fn voters(route: &Route) -> impl Iterator<Item = &ReplicaDescriptor> {
    route.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner)
}

/// The region that holds a majority of a range's voters, if one does.
fn majority_region<'a>(regions: &'a BTreeMap<NodeId, String>, route: &Route) -> Option<&'a String> {
    let all = || voters(route).filter_map(|voter| regions.get(&voter.node));
    all().find(|region| 2 * all().filter(|other| other == region).count() > voters(route).count())
}
