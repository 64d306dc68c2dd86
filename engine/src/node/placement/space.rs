//! Limits the bytes that placement by load gathers on one node (pure). Disks are taken to be of equal size.
//!
//! A node takes replicas for load up to one bound, and gives them up above a higher one, so that none goes back and forth.

use super::survey::ClusterSurvey;
use quorate_storage::NodeId;
use std::collections::BTreeMap;

/// A node takes no replica for load beyond this percentage of the mean bytes, plus these bytes.
const CROWDED_PERCENT_AND_SLACK: (u64, u64) = (125, 1 << 30);
/// Beyond this percentage and these bytes, the balance of bytes may move any of its replicas.
const FULL_PERCENT_AND_SLACK: (u64, u64) = (150, 2 << 30);

/// The bytes of each node's replicas.
pub(super) struct BytesByNode {
    bytes: BTreeMap<NodeId, u64>,
    mean: u64,
}

impl BytesByNode {
    pub(super) fn of(survey: &ClusterSurvey) -> BytesByNode {
        let mut space = BytesByNode { bytes: BTreeMap::new(), mean: 0 };
        for range in &survey.ranges {
            range.descriptor.replicas.iter().for_each(|replica| space.add(replica.node, range.bytes));
        }
        let nodes = survey.nodes.values().filter(|(state, _)| state.keeps_replicas()).count() as u64;
        space.mean = space.bytes.values().sum::<u64>() / nodes.max(1);
        space
    }

    pub(super) fn add(&mut self, node: NodeId, bytes: u64) {
        *self.bytes.entry(node).or_default() += bytes;
    }

    pub(super) fn has_capacity_for(&self, node: NodeId, bytes: u64) -> bool {
        self.is_within_limit(node, bytes, CROWDED_PERCENT_AND_SLACK)
    }

    pub(super) fn is_full(&self, node: NodeId) -> bool {
        !self.is_within_limit(node, 0, FULL_PERCENT_AND_SLACK)
    }

    fn is_within_limit(&self, node: NodeId, more: u64, (percent, slack): (u64, u64)) -> bool {
        self.bytes.get(&node).copied().unwrap_or_default() + more <= self.mean / 100 * percent + slack
    }
}
