//! Estimates, without sending a message, whether a range may soon become unreachable.
//!
//! If the coordinator dies, one-round commit waits for all participants, three-phase commit only for a majority. So one
//! round is used only when no participant looks unhealthy. A wrong estimate costs time, never correctness.

use super::cache::Route;
use super::send::Router;
use crate::timing::UNSTABLE_FOR;
use quorate_net::PeerId;
use quorate_storage::ReplicaRole;
use std::time::Duration;

/// A leader farther away than this lies in another failure domain.
const FAR: Duration = Duration::from_millis(10);

/// The reason why a range may soon become unreachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Suspicion {
    /// Its leader was lost or changed a moment ago.
    LeaderChanged,
    /// If one more of its voters were lost, it would have no quorum.
    UnderReplicated,
    /// Its leader is far away.
    Far,
}

impl Router {
    /// The reason not to rely on the range, if there is one.
    pub fn suspicion(&self, route: &Route) -> Option<Suspicion> {
        if route.last_trouble().is_some_and(|at| self.runtime().now().saturating_duration_since(at) < UNSTABLE_FOR) {
            return Some(Suspicion::LeaderChanged);
        }
        let transport = self.transport()?;
        let voters = || route.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
        let distance = |node: quorate_storage::NodeId| match node == self.node() {
            true => Some(Duration::ZERO),
            false => transport.shortest_round_trip(PeerId(node.0)),
        };
        let count = voters().count();
        let connected = voters().filter(|replica| distance(replica.node).is_some()).count();
        if count > 2 && connected <= count / 2 + 1 {
            return Some(Suspicion::UnderReplicated);
        }
        let leader = self.led_elsewhere(route);
        leader.and_then(distance).filter(|distance| *distance > FAR).map(|_| Suspicion::Far)
    }
}
