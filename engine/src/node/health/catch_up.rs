//! Whether a node that has started carries its share of the replicas again, so that a rollout may stop the next node.
//!
//! A node serves long before that, through the replicas of others. The check begins with the first question and ends with the
//! first yes: a node that falls behind later, as under load, must not leave its load balancer for that.
//!
//! The node has caught up when all of these hold, in every range that has a majority of members that are not dead:
//!
//! - If the node has a voter in the range, the leader confirms that it is up to date.
//! - The range lists no voter that the node has lost together with its directory.
//! - If the range has too few voters, one of them is on this node.
//!
//! The verdict is about this node alone. If it depended on the health of others, one lost node would keep all restarted ones
//! from their clients.

use super::census::has_majority;
use crate::error::Result;
use crate::node::membership::records::NodeRecord;
use crate::node::placement::{NodeState, voter_count_for};
use crate::node::upkeep::release_node_and_sleep;
use crate::node::{Node, NodeInner};
use futures::future::join_all;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaRole};
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use tokio::sync::watch;

/// The pause between two checks.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The reason why the node has not caught up, or `None` once it has. Empty until the first question.
#[derive(Default)]
pub(in crate::node) struct CatchUpStatus(OnceLock<watch::Receiver<Option<String>>>);

/// The facts by which one node's part in each range is judged.
struct CatchUpContext {
    node: NodeId,
    /// The ids under which this node was a member before it lost its directory.
    former: BTreeSet<NodeId>,
    /// The members that are neither dead nor removed.
    present: BTreeSet<NodeId>,
    /// The number of voters that each range should have.
    voters: usize,
    /// The ranges whose leaders have just found that this node keeps up.
    current: BTreeSet<RangeId>,
}

impl CatchUpContext {
    /// The way in which a range still waits for this node.
    fn catch_up_blocker(&self, range: &RangeDescriptor) -> Option<&'static str> {
        let voters = range.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
        let voters: BTreeSet<NodeId> = voters.map(|voter| voter.node).collect();
        if !has_majority(range, &self.present) {
            // Only the dead nodes can mend this range.
            None
        } else if !voters.is_disjoint(&self.former) {
            Some("still counts on the replica that this node has lost")
        } else if voters.contains(&self.node) {
            (!self.current.contains(&range.id)).then_some("is not known to be up to date on this node")
        } else {
            (voters.len() < self.voters).then_some("has too few replicas, and none on this node")
        }
    }
}

impl Node {
    /// Why this node has not caught up since its start, if it has not done so within `timeout`.
    pub(crate) async fn backlog(&self, timeout: Duration) -> Option<String> {
        let inner = &self.inner;
        let begin = || {
            let (verdicts, verdict) = watch::channel(Some("the replicas are being checked".to_owned()));
            inner.running.tasks.spawn(check_until_caught_up(Arc::downgrade(inner), verdicts));
            verdict
        };
        let mut verdict = inner.catch_up.0.get_or_init(begin).clone();
        inner.runtime.timeout(timeout, async { verdict.wait_for(Option::is_none).await.is_ok() }).await;
        verdict.borrow().clone()
    }
}

async fn check_until_caught_up(node: Weak<NodeInner>, verdicts: watch::Sender<Option<String>>) {
    while let Some(inner) = node.upgrade() {
        let verdict = inner.find_catch_up_blocker().await;
        let verdict = verdict.unwrap_or_else(|_| Some("the replicas cannot be checked now".to_owned()));
        verdicts.send_replace(verdict);
        if verdicts.borrow().is_none() {
            return;
        }
        release_node_and_sleep(inner, POLL_INTERVAL).await;
    }
}

impl NodeInner {
    async fn find_catch_up_blocker(&self) -> Result<Option<String>> {
        if self.running.transport.is_none() {
            return Ok(None);
        }
        if self.gate.forgotten.is_some() {
            return Ok(Some("the node has lost data, and rejoins its cluster".to_owned()));
        }
        let admitted = self.refresh_membership().await?.admitted.into_iter().map(|(record, _)| record);
        let census = self.take_range_census().await?;
        let former =
            admitted.filter(|record| !census.answering.contains(&record.id) && self.has_same_endpoint_as(record));
        let mut states = self.member_states();
        states.retain(|_, state| !matches!(state, NodeState::Dead | NodeState::Gone));

        let leaders: BTreeSet<NodeId> = census.ranges_on(self.id).filter_map(|range| range.leader).collect();
        let answers = join_all(leaders.iter().map(|leader| self.request_lagging_voters(*leader))).await;
        let mut current = BTreeSet::new();
        for (leader, lagging) in leaders.into_iter().zip(answers) {
            let Some(lagging) = lagging.map(BTreeSet::from_iter) else { continue };
            let led = census.ranges_on(self.id).filter(|range| range.leader == Some(leader));
            current.extend(led.map(|range| range.descriptor.id).filter(|range| !lagging.contains(&(*range, self.id))));
        }

        let share = CatchUpContext {
            node: self.id,
            former: former.map(|record| record.id).collect(),
            present: states.into_keys().collect(),
            voters: voter_count_for(census.answering.len().min(self.settings().replication_factor())),
            current,
        };
        let mut lacks =
            census.ranges.iter().filter_map(|it| Some((it.descriptor.id, share.catch_up_blocker(&it.descriptor)?)));
        Ok(lacks.next().map(|(range, lack)| match lacks.count() {
            0 => format!("{range} {lack}"),
            more => format!("{range} {lack}; {more} more ranges wait for this node"),
        }))
    }

    /// Whether a member was reached where this node is now: under its name, or at its address if it has no name.
    fn has_same_endpoint_as(&self, member: &NodeRecord) -> bool {
        match self.own_name.lock().as_deref() {
            Some(name) => member.name() == Some(name),
            None => member.node_addresses == self.advertised,
        }
    }
}
