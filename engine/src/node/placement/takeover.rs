//! Takes the leaderships that a sick node has not handed over.
//!
//! The planner moves leaders off a sick node in good order, with their locks. But the sick node may be the planner, or too slow to
//! answer it, while its heartbeats still keep the followers from campaigning. So a follower that has waited long enough starts an
//! election as if the leader had asked for it, provided that a majority of the range's voters have found the leader sick.
//!
//! Raft and the leases are safe under any election. For the locks in the range it is like a crash of the leader.

use super::LeaderFitness;
use crate::node::NodeInner;
use crate::node::health::census::has_majority;
use crate::node::upkeep::release_node_and_sleep;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::mutation::planted;
use quorate_storage::store::StoreEvent;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaRole, Role};
use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// How long the planner has for an orderly hand-over.
const GRACE_PERIOD: Duration = Duration::from_secs(4);
/// How long each heir leaves to the one before it, so that they do not split the vote.
const ELECTION_STAGGER_DELAY: Duration = Duration::from_secs(2);
/// Maximum elections that a node forces in one round. The directory and the oracle come first.
const MAX_FORCED_ELECTIONS: usize = 250;

/// For each leadership of a sick node, by range and term: since when this node has known of it.
type SickLeadershipTimes = BTreeMap<(RangeId, u64), Instant>;

/// Watches for sick leaders until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let mut waits = SickLeadershipTimes::new();
    while let Some(inner) = node.upgrade() {
        let before = std::mem::take(&mut waits);
        for leader in inner.prober.diagnosis().sick_nodes().into_iter().filter(|_| !planted("sick-leader-kept")) {
            waits.extend(inner.force_due_elections(leader, &before));
        }
        release_node_and_sleep(inner, ROUND_INTERVAL).await;
    }
}

impl NodeInner {
    /// Forces the elections against `leader` that are due, and returns all its leaderships.
    fn force_due_elections(&self, leader: NodeId, before: &SickLeadershipTimes) -> SickLeadershipTimes {
        let (store, now) = (&self.running.store, self.runtime.now());
        let (accusers, heirs) = (self.prober.nodes_reporting_sick(leader), self.successor_candidates());
        let (mut waits, mut forced) = (SickLeadershipTimes::new(), 0);
        for view in store.all_views().into_iter().filter(|view| view.role == Role::Follower(Some(leader))) {
            let (range, term) = (view.descriptor.id, view.term);
            let since = *waits.entry((range, term)).or_insert(before.get(&(range, term)).copied().unwrap_or(now));
            let place = successor_rank(self.id, &view.descriptor, &heirs);
            let is_due = place.is_some_and(|place| now >= since + GRACE_PERIOD + ELECTION_STAGGER_DELAY * place);
            if is_due && forced < MAX_FORCED_ELECTIONS && has_majority(&view.descriptor, &accusers) {
                forced += usize::from(store.try_send(StoreEvent::Depose { range, term }));
            }
        }
        if forced > 0 {
            let event = format!("forces elections against node {}, which is sick: {forced}", leader.0);
            tracing::info!("{event}");
            self.monitor.history.record_event("health", event);
        }
        waits
    }

    fn successor_candidates(&self) -> SuccessorCandidates {
        let (unfit, preferred) = (self.prober.diagnosis().unfit_nodes(), self.members.preferred_locality());
        let is_willing = |node: &NodeId| *node != self.id || !self.draining.is_cancelled();
        let rank = |node: NodeId| {
            let fitness = unfit.get(&node).copied().unwrap_or_default();
            (fitness < LeaderFitness::Sick)
                .then(|| (node, (fitness, !self.members.locality(node).is_within(&preferred))))
        };
        self.connected_intact_nodes().into_iter().filter(is_willing).filter_map(rank).collect()
    }
}

/// The nodes that could lead instead, each with its rank: its fitness, and whether it lies outside of the preferred locality.
type SuccessorCandidates = BTreeMap<NodeId, (LeaderFitness, bool)>;

/// The number of a range's voters whose turn comes before that of `node`.
fn successor_rank(node: NodeId, range: &RangeDescriptor, heirs: &SuccessorCandidates) -> Option<u32> {
    let voters = range.replicas.iter().filter(|replica| replica.role == ReplicaRole::Voter);
    let mut order = Vec::from_iter(voters.map(|voter| voter.node).filter(|voter| heirs.contains_key(voter)));
    // Each range has another first heir, so that the leaderships spread.
    let first = (range.id.0 as usize).checked_rem(order.len())?;
    order.rotate_left(first);
    order.indirect_sort_by_key(|heir| heirs[heir]);
    (0..).zip(order).find(|(_, heir)| *heir == node).map(|(place, _)| place)
}
