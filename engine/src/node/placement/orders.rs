//! A node's side of placement: it reports the ranges that it leads, carries out orders, and hands over before it stops.

use super::survey::{PlacementOrder, ReportedRange, SurveyReport};
use crate::node::NodeInner;
use crate::node::start::notify_store;
use futures::{StreamExt, stream};
use quorate_sort::IndirectSort;
use quorate_storage::store::{ChangeOutcome, ReplicaView, StoreEvent};
use quorate_storage::{NodeId, ORACLE_RANGE, RangeId, ReplicaRole, Role};
use quorate_txn::timing::RAFT_TICK;
use std::sync::Arc;
use std::time::Duration;

/// Maximum number of orders carried out concurrently; they share fsyncs.
const MAX_CONCURRENT_ORDERS: usize = 64;
/// Maximum rounds of transfers before a node stops despite the ranges that it still leads.
const MAX_HAND_OVER_ROUNDS: usize = 20;

impl NodeInner {
    /// The replicas that lead.
    pub(crate) fn led_replica_views(&self) -> Vec<ReplicaView> {
        self.running.store.all_views().into_iter().filter(|view| view.role == Role::Leader).collect()
    }

    /// The ranges that this node leads; `None` if its store has failed, or if it has forgotten: others must not count on it.
    pub(crate) async fn survey_report(&self) -> Option<SurveyReport> {
        let led = self.led_replica_views();
        self.measure(led.iter().filter(|view| !self.sizes.is_measured(view)).cloned().collect()).await?;
        let mut usage = self.running.participants.leadership_usage();
        // The oracle has no participant.
        usage.insert(ORACLE_RANGE, (Duration::ZERO, self.running.client.oracle().service().main_requester()));
        let ranges = led.into_iter().map(|view| {
            let descriptor = Arc::unwrap_or_clone(view.descriptor);
            let (led_for, usage) = usage.remove(&descriptor.id).unwrap_or_default();
            let (bytes, rate) = (self.sizes.bytes(descriptor.id), self.loads.requests_per_second(descriptor.id));
            let is_indivisible = self.sizes.is_unsplittable(descriptor.id)
                || self.loads.findings.lock().must_stay_unsplit(descriptor.id, descriptor.generation);
            ReportedRange {
                descriptor,
                leader: self.id,
                led_for,
                bytes,
                is_indivisible,
                rate,
                caller: (usage.node, usage.votes),
            }
        });
        let report = SurveyReport { draining: self.draining.is_cancelled(), ranges: ranges.collect() };
        (self.running.store.failure().is_none() && self.gate.forgotten.is_none()).then_some(report)
    }

    /// Carries the orders out in a task, so that a caller that gives up leaves no hand-over half done. Orders that arrive
    /// meanwhile are dropped: the planner repeats what is still needed.
    pub(crate) async fn spawn_orders(self: &Arc<Self>, orders: Vec<PlacementOrder>) {
        let Ok(turn) = self.ordered.clone().try_lock_owned() else { return };
        let inner = self.clone();
        self.running.tasks.spawn(async move {
            inner.run_orders(orders).await;
            drop(turn);
        });
        drop(self.ordered.lock().await);
    }

    async fn run_orders(&self, orders: Vec<PlacementOrder>) {
        let run = |order| async move {
            match order {
                PlacementOrder::Transfer(range, choices) => self.transfer_leadership(range, &choices).await,
                PlacementOrder::Halve(range, generation) => self.split_in_half(range, generation).await,
                PlacementOrder::Divide(range, generation, pieces) => {
                    self.split_by_load(range, generation, pieces).await
                }
                PlacementOrder::Change(range, change) => {
                    match self.running.store.change_replicas(range, change.clone()).await {
                        ChangeOutcome::Applied(_) => {
                            tracing::info!(%range, changes = ?change.changes, "changed the replicas")
                        }
                        // Mostly a learner that has not caught up yet.
                        outcome => tracing::trace!(%range, ?outcome, "the replicas were not changed"),
                    }
                }
            }
        };
        stream::iter(orders).for_each_concurrent(MAX_CONCURRENT_ORDERS, run).await;
    }

    async fn transfer_leadership(&self, range: RangeId, choices: &[NodeId]) {
        // Only a node that stops has reason to end a large transaction.
        let has_many_locks = self.running.participants.get(range).is_some_and(|leader| leader.has_many_locks());
        if has_many_locks && !self.draining.is_cancelled() {
            return;
        }
        // The range is frozen during a hand-over, so begin none that the store would refuse.
        let ready = self.running.store.transfer_candidates(range).await;
        let Some(to) = choices.iter().copied().find(|node| ready.contains(node)) else { return };
        if self.running.participants.prepare_lock_transfer(range).await {
            tracing::info!(%range, %to, "hands over the leadership");
            notify_store(&self.running.store, StoreEvent::TransferLeader { range, to });
        }
    }

    /// Gives every led range to another voter, so that a planned stop costs no election timeout.
    pub(crate) async fn transfer_all_leaderships(&self) {
        self.draining.cancel();
        let (preferred, unfit) = (self.members.preferred_locality(), self.prober.diagnosis().unfit_nodes());
        for round in 0..MAX_HAND_OVER_ROUNDS {
            let mut others = self.connected_nodes();
            others.remove(&self.id);
            let order = |(at, view): (usize, ReplicaView)| {
                let voters = view.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
                let mut choices: Vec<NodeId> =
                    voters.map(|voter| voter.node).filter(|node| others.contains(node)).collect();
                let first = (at + round).checked_rem(choices.len())?;
                choices.rotate_left(first);
                // This node was the best place, so one that is near it is the next best. That one may be stopping too.
                if round == 0 {
                    let is_far = |node| !self.router.distance(node).unwrap_or_default().is_zero();
                    choices.indirect_sort_by_key(|node| {
                        (unfit.get(node).copied(), !self.members.locality(*node).is_within(&preferred), is_far(*node))
                    });
                }
                Some(PlacementOrder::Transfer(view.descriptor.id, choices))
            };
            let orders: Vec<PlacementOrder> =
                self.led_replica_views().into_iter().enumerate().filter_map(order).collect();
            if orders.is_empty() {
                return;
            }
            self.run_orders(orders).await;
            self.runtime.sleep(RAFT_TICK).await;
        }
    }
}
