//! Takes the leaderships that a sick node has not handed over.
//!
//! The planner moves leaders off a sick node in good order, with their locks. But the sick node may be the planner, or too slow to
//! answer it, while its heartbeats still keep the followers from campaigning. So a follower that has waited long enough starts an
//! election as if the leader had asked for it, provided that a majority of the range's voters have found the leader sick.
//!
//! Raft and the leases are safe under any election. For the locks in the range it is like a crash of the leader.

use super::Fitness;
use crate::node::Inner;
use crate::node::health::census::has_majority;
use crate::node::upkeep::rest;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::mutation::planted;
use quorate_storage::store::{Event, ReplicaView};
use quorate_storage::{NodeId, ReplicaRole, Role};
use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

const ROUND: Duration = Duration::from_millis(500);
/// How long the planner has for an orderly hand-over.
const GRACE: Duration = Duration::from_secs(4);
/// How long each heir leaves to the one before it, so that they do not split the vote.
const HEAD_START: Duration = Duration::from_secs(2);
/// Maximum elections that a node forces in one round. The directory and the oracle come first.
const ELECTIONS: usize = 250;

/// Watches for sick leaders until the node ends.
pub(crate) async fn run(node: Weak<Inner>) {
    let mut since = BTreeMap::<NodeId, Instant>::new();
    while let Some(inner) = node.upgrade() {
        let (sick, now) = (inner.prober.diagnosis().sick(), inner.runtime.now());
        since.retain(|node, _| sick.contains(node));
        for leader in sick.into_iter().filter(|_| !planted("sick-leader-kept")) {
            inner.take_over(leader, now - *since.entry(leader).or_insert(now));
        }
        rest(inner, ROUND).await;
    }
}

impl Inner {
    /// Forces the elections that are this node's to force, after `leader` has been sick for `waited`.
    fn take_over(&self, leader: NodeId, waited: Duration) {
        let (store, accusers) = (&self.running.store, self.prober.accusers(leader));
        let (unfit, preferred) = (self.prober.diagnosis().unfit(), self.members.preferred());
        let is_due = |view: &ReplicaView| {
            let voters = view.descriptor.replicas.iter().filter(|replica| replica.role == ReplicaRole::Voter);
            let fitness = |node: &NodeId| unfit.get(node).copied().unwrap_or_default();
            let mut heirs = Vec::from_iter(voters.map(|voter| voter.node).filter(|it| fitness(it) < Fitness::Sick));
            // Each range has another first heir, so that the leaderships spread.
            let first = (view.descriptor.id.0 as usize).checked_rem(heirs.len()).unwrap_or(0);
            heirs.rotate_left(first);
            heirs.indirect_sort_by_key(|node| (fitness(node), !self.members.locality(*node).is_within(&preferred)));
            let turn = (0..).zip(heirs).find(|(_, heir)| *heir == self.id);
            turn.is_some_and(|(place, _)| waited >= GRACE + HEAD_START * place)
                && has_majority(&view.descriptor, &accusers)
        };
        let led = store.all_views().into_iter().filter(|view| view.role == Role::Follower(Some(leader)));
        for view in led.filter(is_due).take(ELECTIONS) {
            let range = view.descriptor.id;
            if store.try_send(Event::Depose { range, term: view.term }) {
                tracing::info!(%range, %leader, "forces an election, because the leader is sick");
                self.monitor
                    .history
                    .event("health", format!("forces an election in {range} against node {}", leader.0));
            }
        }
    }
}
