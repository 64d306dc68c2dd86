//! Finds out by probes whether nodes answer, and so whether ranges lack a majority.
//!
//! A killed node counts as connected for some seconds, which is too long for a client that has cancelled its statement.
//! A probe is a call that changes nothing, in the lane of control messages, where no large request delays it.
//!
//! Invariant: a probe only decides how long a caller waits; no outcome depends on it.

use super::send::Router;
use crate::oracle::TermWitness;
use crate::service::kind;
use futures::future::join_all;
use quorate_net::{Message, PeerId, codec};
use quorate_storage::keys::USER_PREFIX;
use quorate_storage::mutation::planted;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, ReplicaId, ReplicaRole, Role};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a node may take to answer a probe, beyond two round trips.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// A set of ranges in one word, as a Bloom filter: it may contain more ranges than were added.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RangeFilter(pub(crate) u64);

impl RangeFilter {
    /// Contains every range.
    pub const ALL: RangeFilter = RangeFilter(u64::MAX);

    pub(crate) fn of(ranges: impl Iterator<Item = RangeId>) -> RangeFilter {
        RangeFilter(ranges.fold(0, |bits, range| bits | RangeFilter::bit(range)))
    }

    fn contains(self, range: RangeId) -> bool {
        self.0 & RangeFilter::bit(range) != 0
    }

    fn bit(range: RangeId) -> u64 {
        1 << (range.0 % u64::from(u64::BITS))
    }
}

impl Router {
    /// Whether a known range of `ranges`, or one of the cluster's own, has no majority of voters that answer.
    pub(crate) async fn lacks_majority(&self, ranges: RangeFilter) -> bool {
        let is_needed = |range: &RangeDescriptor| {
            ranges.contains(range.id) || range.span.start.first().is_none_or(|prefix| *prefix < USER_PREFIX)
        };
        let entry = |range: &RangeDescriptor| is_needed(range).then(|| (range.id, voting_nodes(range)));

        // A replica of this node knows the members better than the cache does.
        let mut voters: BTreeMap<RangeId, Vec<NodeId>> =
            self.cache.read().routes().filter_map(|route| entry(&route.descriptor)).collect();
        voters.extend(self.store().all_views().iter().filter_map(|view| entry(&view.descriptor)));

        let nodes: BTreeSet<NodeId> = voters.values().flatten().copied().collect();
        let probe = |node| async move { self.answers_probe(node).await.then_some(node) };
        let answering: BTreeSet<NodeId> = join_all(nodes.into_iter().map(probe)).await.into_iter().flatten().collect();
        voters.values().any(|voters| 2 * voters.iter().filter(|node| answering.contains(node)).count() <= voters.len())
    }

    /// Whether `node`, which has left a request for `range` unanswered, is gone, and neither busy nor replaced.
    #[crate::boxed]
    pub(super) async fn is_gone(&self, node: NodeId, range: RangeId) -> bool {
        if self.is_led_elsewhere(range, node) || planted("silence-taken-for-work") {
            return false;
        }
        let is_followed = self.store().view(range).is_some_and(|view| view.role == Role::Follower(Some(node)));
        let is_heard = is_followed && !self.store().is_silent(node);
        !is_heard && !self.answers_probe(node).await
    }

    /// The time that a node, or the leader of a service, may take to answer a probe.
    pub(crate) fn probe_timeout(&self) -> Duration {
        PROBE_TIMEOUT + 2 * self.longest_round_trip()
    }

    async fn answers_probe(&self, node: NodeId) -> bool {
        if node == self.node() {
            return true;
        }
        let Some(transport) = self.transport() else { return false };
        // Any answer will do, so the witness is one that no replica confirms.
        let witness = TermWitness { replica: ReplicaId(0), term: 0 };
        let message = Message { kind: kind::MSG_CONFIRM_TERM, payload: codec::encode(&witness).into() };
        transport.call(PeerId(node.0), message, self.probe_timeout()).await.is_ok()
    }
}

fn voting_nodes(range: &RangeDescriptor) -> Vec<NodeId> {
    range.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner).map(|replica| replica.node).collect()
}
