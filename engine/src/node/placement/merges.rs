//! Picks the ranges that a node tries to merge into their left neighbours, and handles the boundaries that users pin.
//!
//! Each leader picks among its own ranges, since a node alone has no planner. A range is due when the node has held it for
//! `merge_after` and served no request in it for as long. The participant decides the rest: size, pin, and whether both sides are
//! free. Nothing is merged while a node is away, because a merged range cannot split before all its members have answered.
//!
//! Every second range is tried first, from right to left. So a row of empty ones shrinks in pairs, and the range before them, which may be busy,
//! changes only a few times.

use super::NodeState;
use crate::error::Result;
use crate::node::NodeInner;
use crate::node::upkeep::release_node_and_sleep;
use quorate_exec::cluster_version_error;
use quorate_net::runtime::Instant;
use quorate_sort::IndirectSort;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Feature, RangeId, Role, Span};
use quorate_txn::api::{Reply, Request};
use quorate_txn::participant::{MergeConditions, MergeOutcome};
use quorate_txn::router::SendOutcome;
use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

/// The pause after a round that has merged, after one that met busy ranges, and the longest pause after any other.
const ROUND_PAUSES: (Duration, Duration, Duration) =
    (Duration::from_millis(100), Duration::from_secs(1), Duration::from_secs(5));
/// How long a new leader watches for requests. It does not wait for all of `merge_after`, since merges make leaders move.
const NEW_LEADER_OBSERVATION_TIME: Duration = Duration::from_secs(5);
/// How long a round waits for one merge, which goes on by itself afterwards.
const MERGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Memory of the node's budget for each merge that runs at once, since a range may have grown since it was measured.
const MEMORY_BYTES_PER_MERGE: u64 = 32 << 20;
/// Ranges that are merged together had at most the budget divided by this when they were last measured, since a merge copies
/// its range several times. A larger range is merged alone, and one that was never measured counts as empty.
const MERGE_BATCH_BUDGET_DIVISOR: u64 = 128;
/// The most merges that run at once. They share their fsyncs and flushes.
const MAX_CONCURRENT_MERGES: u64 = 16;

/// The activity that this node has seen in one of its replicas.
struct ReplicaActivity {
    idle_since: Instant,
    /// The leadership's count of requests at the last round.
    requests: u64,
    /// The range was too large or pinned at this applied index. It is not tried again until it changes or this time has
    /// come.
    refused: Option<(u64, Instant)>,
}

#[derive(Default)]
struct ReplicaActivityTracker(BTreeMap<RangeId, ReplicaActivity>);

/// Merges until the node ends.
pub(crate) async fn run(node: Weak<NodeInner>) {
    let mut watch = ReplicaActivityTracker::default();
    while let Some(inner) = node.upgrade() {
        let pause = inner.merge_round(&mut watch).await;
        release_node_and_sleep(inner, pause).await;
    }
}

impl NodeInner {
    /// Runs one round, and returns the pause before the next.
    async fn merge_round(&self, watch: &mut ReplicaActivityTracker) -> Duration {
        let Some(after) = self.sizes.merge_after().filter(|_| self.running.store.version().has(Feature::Merges)) else {
            watch.0.clear();
            return ROUND_PAUSES.2;
        };
        let (mut pause, due) =
            ((after / 4).clamp(ROUND_PAUSES.0, ROUND_PAUSES.2), self.idle_merge_candidates(watch, after));
        let is_there = |state: &NodeState| matches!(state, NodeState::Live | NodeState::Gone);
        if due.is_empty() || self.draining.is_cancelled() || !self.member_states().values().all(is_there) {
            return pause;
        }
        let range_size = self.range_size_limit(self.led_replica_views().len());
        let tried = self.merge_all(due, MergeConditions { range_size, overrides_pin: false }).await;
        let (pinned, mut results): (Vec<_>, Vec<_>) =
            tried.into_iter().partition(|(_, it)| *it == MergeOutcome::Pinned);
        // A pin ends when its index is dropped.
        let keys: Vec<&[u8]> = pinned.iter().map(|(view, _)| view.descriptor.span.start.as_slice()).collect();
        let dropped = quorate_exec::space::belong_to_dropped_indexes(&self.running.client, &keys).await;
        let mut freed = Vec::new();
        for ((view, merged), is_dropped) in pinned.into_iter().zip(dropped.unwrap_or_default()) {
            if is_dropped { freed.push(view) } else { results.push((view, merged)) }
        }
        results.extend(self.merge_all(freed, MergeConditions { range_size, overrides_pin: true }).await);
        let again = self.runtime.now() + after.max(ROUND_PAUSES.2);
        for (view, merged) in results {
            match (merged, watch.0.get_mut(&view.descriptor.id)) {
                (MergeOutcome::Yes, _) => pause = ROUND_PAUSES.0,
                (MergeOutcome::No | MergeOutcome::Pinned, Some(watched)) => {
                    watched.refused = Some((view.applied, again))
                }
                _ => pause = pause.min(ROUND_PAUSES.1),
            }
        }
        pause
    }

    /// Notes the use of all replicas. Returns those that this node leads and that have been idle for `after`.
    fn idle_merge_candidates(&self, watch: &mut ReplicaActivityTracker, after: Duration) -> Vec<ReplicaView> {
        let (now, usage) = (self.runtime.now(), self.running.participants.leadership_usage());
        let (mut before, mut due) = (std::mem::take(&mut watch.0), Vec::new());
        for view in self.running.store.all_views() {
            let range = view.descriptor.id;
            let mut watched =
                before.remove(&range).unwrap_or(ReplicaActivity { idle_since: now, requests: 0, refused: None });
            let (led_for, requests) =
                usage.get(&range).map_or((Duration::ZERO, 0), |(led, used)| (*led, used.requests));
            if std::mem::replace(&mut watched.requests, requests) != requests && requests > 0 {
                watched.idle_since = now;
            }
            let is_idle = now - watched.idle_since >= after && led_for >= after.min(NEW_LEADER_OBSERVATION_TIME);
            let is_refused = watched.refused.is_some_and(|(applied, until)| applied == view.applied && now < until);
            watch.0.insert(range, watched);
            if view.role == Role::Leader && is_idle && !is_refused {
                due.push(view);
            }
        }
        due
    }

    /// Tries to merge these ranges: every second one, then the others. Neighbours would refuse each other.
    async fn merge_all(&self, mut views: Vec<ReplicaView>, rule: MergeConditions) -> Vec<(ReplicaView, MergeOutcome)> {
        views.indirect_sort_by(|one, other| other.descriptor.span.cmp(&one.descriptor.span));
        let mut results = Vec::with_capacity(views.len());
        for first in 0..2 {
            let wave = Vec::from_iter(views.iter().skip(first).step_by(2));
            let mut rest = wave.as_slice();
            while !rest.is_empty() {
                let sizes = rest.iter().map(|view| self.sizes.bytes(view.descriptor.id));
                let together;
                (together, rest) = rest.split_at(merge_batch_size(sizes, self.budget.total));
                let merged = futures::future::join_all(together.iter().map(|view| self.merge(view, rule))).await;
                results.extend(together.iter().copied().cloned().zip(merged));
            }
        }
        results
    }

    async fn merge(&self, view: &ReplicaView, rule: MergeConditions) -> MergeOutcome {
        let range = view.descriptor.id;
        let Some(leader) = self.running.participants.get(range) else { return MergeOutcome::Later };
        let merged = self.runtime.timeout(MERGE_TIMEOUT, leader.merge(rule)).await.unwrap_or(MergeOutcome::Later);
        if merged == MergeOutcome::Yes {
            tracing::info!(%range, "merged a small range into its left neighbour");
            self.monitor.history.record_event("merge", format!("merged {range} into its left neighbour"));
        }
        merged
    }

    /// Lets merges remove the boundaries in `span`.
    pub(in crate::node) async fn unpin_boundaries(&self, span: Span) -> Result<()> {
        if !self.running.store.version().has(Feature::Merges) {
            let message = format!("UNSPLIT needs cluster version {}", Feature::Merges.min_version());
            return Err(cluster_version_error(message));
        }
        let mut key = span.start;
        while key < span.end {
            let route = self.router.locate(&key).await?;
            match self.router.send(&route, || Request::Unpin { key: key.clone() }).await.answer {
                SendOutcome::Reply(Reply::Ok) => key.clone_from(&route.descriptor.span.end),
                SendOutcome::Moved => {}
                _ => return Err(quorate_txn::Error::Unavailable(Some(route.descriptor.id)).into()),
            }
        }
        Ok(())
    }
}

/// How many of the first ranges with these sizes are merged at once: at least one.
fn merge_batch_size(sizes: impl Iterator<Item = u64>, budget: u64) -> usize {
    let mut bytes = 0u64;
    let fitting =
        sizes.take((budget / MEMORY_BYTES_PER_MERGE).min(MAX_CONCURRENT_MERGES) as usize).take_while(|size| {
            bytes = bytes.saturating_add(*size);
            bytes <= budget / MERGE_BATCH_BUDGET_DIVISOR
        });
    fitting.count().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_ranges_are_merged_together_and_large_ones_alone() {
        let at_once = |kib: u64, mib: u64| merge_batch_size(std::iter::repeat(kib << 10), mib << 20);
        assert_eq!([0, 500, 4_000, 70_000].map(|kib| at_once(kib, 256)), [8, 4, 1, 1]);
        assert_eq!([0, 4_000].map(|kib| at_once(kib, 16_384)), [16, 16]);
    }
}
