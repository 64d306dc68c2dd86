//! Finds the voters that do not keep up with their leaders, for `SHOW RANGES` and the status of the cluster.
//!
//! Under load some follower always lacks the newest entry. So a leader notes its commit index, and names the voters that have
//! not reached it a moment later.

use crate::node::NodeInner;
use futures::future::join_all;
use quorate_storage::store::LaggingVoter;
use quorate_storage::{Feature, NodeId, RangeId, codec};
use std::collections::BTreeMap;
use std::time::Duration;

/// Kind of a call that asks a node for the lagging voters of the ranges that it leads. Known since `Feature::LogPositions`.
pub(in crate::node) const MSG_LAGGING_VOTERS: u16 = 0x0109;

/// The pauses between a leader's checks; a voter has their sum to catch up.
const LAG_CHECK_PAUSES_MS: [u64; 7] = [5, 15, 30, 50, 100, 300, 500];
/// How long a node may take to answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

impl NodeInner {
    /// The lagging voters of the ranges of those `leaders` that answer. In a cluster with older releases only this node does.
    pub(super) async fn collect_lagging_voters(&self, leaders: Vec<NodeId>) -> Vec<(RangeId, NodeId)> {
        let answers = join_all(leaders.into_iter().map(|leader| self.request_lagging_voters(leader))).await;
        answers.into_iter().flatten().flatten().collect()
    }

    /// The lagging voters of the ranges that one node leads, if it answers.
    pub(super) async fn request_lagging_voters(&self, leader: NodeId) -> Option<Vec<(RangeId, NodeId)>> {
        if leader == self.id {
            return self.runtime.timeout(REQUEST_TIMEOUT, self.local_lagging_voters()).await;
        }
        self.running.store.version().has(Feature::LogPositions).then_some(())?;
        codec::decode(&self.call(leader, MSG_LAGGING_VOTERS, Vec::new(), REQUEST_TIMEOUT).await?).ok()
    }

    /// The lagging voters of the ranges that this node leads.
    pub(in crate::node) async fn local_lagging_voters(&self) -> Vec<(RangeId, NodeId)> {
        let (store, connected) = (&self.running.store, self.connected_intact_nodes());
        let goal = |lag: LaggingVoter| ((lag.range, lag.node), lag.committed);
        let mut goals: BTreeMap<_, _> = store.lagging_voters().await.into_iter().map(goal).collect();
        for pause in LAG_CHECK_PAUSES_MS {
            if !goals.keys().any(|(_, node)| connected.contains(node)) {
                break;
            }
            self.runtime.sleep(Duration::from_millis(pause)).await;
            let is_short =
                |lag: &LaggingVoter| goals.get(&(lag.range, lag.node)).is_some_and(|goal| lag.matched < *goal);
            let short = store.lagging_voters().await.into_iter().filter(is_short).map(|lag| (lag.range, lag.node));
            goals = short.map(|voter| (voter, goals[&voter])).collect();
        }
        goals.into_keys().collect()
    }
}
