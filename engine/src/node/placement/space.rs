//! Limits the bytes that placement by load gathers on one node (pure): by its share of all bytes, and by its disk.
//!
//! A node takes replicas for load up to one bound, and gives them up above a higher one, so that none goes back and forth.

use super::survey::ClusterSurvey;
use crate::node::health::machines::DiskRoom;
use quorate_storage::{NodeId, ReplicaRole};
use std::collections::BTreeMap;

/// A node takes no replica for load beyond this percentage of the mean bytes, plus these bytes.
const CROWDED_PERCENT_AND_SLACK: (u64, u64) = (125, 1 << 30);
/// Beyond this percentage and these bytes, the balance of bytes may move any of its replicas.
const FULL_PERCENT_AND_SLACK: (u64, u64) = (150, 2 << 30);

/// The bytes of each node's replicas.
pub(super) struct BytesByNode<'a> {
    survey: &'a ClusterSurvey,
    bytes: BTreeMap<NodeId, u64>,
    /// The part of those bytes that has yet to reach the disk.
    incoming: BTreeMap<NodeId, u64>,
    mean: u64,
}

impl<'a> BytesByNode<'a> {
    pub(super) fn of(survey: &'a ClusterSurvey) -> BytesByNode<'a> {
        let mut space = BytesByNode { survey, bytes: BTreeMap::new(), incoming: BTreeMap::new(), mean: 0 };
        for range in &survey.ranges {
            range.voters().into_iter().for_each(|node| *space.bytes.entry(node).or_default() += range.bytes);
            range.nodes_with(ReplicaRole::Learner).into_iter().for_each(|node| space.add(node, range.bytes));
        }
        let nodes = survey.nodes.values().filter(|(state, _)| state.keeps_replicas()).count() as u64;
        space.mean = space.bytes.values().sum::<u64>() / nodes.max(1);
        space
    }

    /// Counts a replica that is on its way to `node`.
    pub(super) fn add(&mut self, node: NodeId, bytes: u64) {
        *self.incoming.entry(node).or_default() += bytes;
        *self.bytes.entry(node).or_default() += bytes;
    }

    pub(super) fn has_capacity_for(&self, node: NodeId, bytes: u64) -> bool {
        let incoming = self.incoming.get(&node).copied().unwrap_or_default();
        self.is_within_limit(node, bytes, CROWDED_PERCENT_AND_SLACK)
            && self.survey.room_for(node, incoming + bytes) == DiskRoom::Ample
    }

    pub(super) fn is_full(&self, node: NodeId) -> bool {
        !self.is_within_limit(node, 0, FULL_PERCENT_AND_SLACK) || self.survey.is_short_of_space(node)
    }

    fn is_within_limit(&self, node: NodeId, more: u64, (percent, slack): (u64, u64)) -> bool {
        self.bytes.get(&node).copied().unwrap_or_default() + more <= self.mean / 100 * percent + slack
    }
}
