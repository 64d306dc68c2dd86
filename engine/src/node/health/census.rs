//! A node's census of all ranges and nodes.

use crate::error::Result;
use crate::node::NodeInner;
use quorate_sort::IndirectSort;
use quorate_storage::keys::{DIRECTORY_PREFIX, END_PREFIX};
use quorate_storage::{Feature, NodeId, RangeDescriptor, RangeId, ReplicaRole, Role, Span};
use quorate_txn::router::{DirectoryReply, DirectoryRequest};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// All ranges, and the nodes that answered just now.
pub(in crate::node) struct RangeCensus {
    /// The ranges, in key order.
    pub(in crate::node) ranges: Vec<KnownRange>,
    pub(in crate::node) answering: BTreeSet<NodeId>,
    pub(in crate::node) draining: BTreeSet<NodeId>,
}

pub(crate) struct KnownRange {
    pub(in crate::node) descriptor: RangeDescriptor,
    pub(in crate::node) leader: Option<NodeId>,
    /// The range's size, if its leader has reported it.
    pub(in crate::node) bytes: Option<u64>,
}

impl RangeCensus {
    pub(in crate::node) fn ranges_on(&self, node: NodeId) -> impl Iterator<Item = &KnownRange> {
        self.ranges.iter().filter(move |range| range.descriptor.replica_on(node).is_some())
    }

    /// The keys of no known range. The directory learns of a split from the leader of the new range, so a range that
    /// has never had one is known only to its replicas.
    pub(super) fn uncovered_spans(&self) -> Vec<Span> {
        let (mut gaps, mut covered) = (Vec::new(), [DIRECTORY_PREFIX].as_slice());
        let end = Span::point(&[END_PREFIX]);
        for span in self.ranges.iter().map(|range| &range.descriptor.span).chain([&end]) {
            if covered < span.start.as_slice() {
                gaps.push(Span::new(covered, span.start.as_slice()));
            }
            covered = covered.max(&span.end);
        }
        gaps
    }

    /// A range that has no majority once `node` stops.
    pub(in crate::node) fn range_losing_quorum_without(&self, node: NodeId) -> Option<RangeId> {
        let others = self.answering.difference(&self.draining).copied().filter(|other| *other != node).collect();
        self.ranges_on(node).find(|range| !has_majority(&range.descriptor, &others)).map(|range| range.descriptor.id)
    }
}

/// Whether `nodes` are a majority of the voters; during a change, of the old and of the new ones.
pub(in crate::node) fn has_majority(range: &RangeDescriptor, nodes: &BTreeSet<NodeId>) -> bool {
    [ReplicaRole::Incoming, ReplicaRole::Outgoing].into_iter().all(|side| {
        let voters = || range.replicas.iter().filter(move |replica| [ReplicaRole::Voter, side].contains(&replica.role));
        voters().filter(|voter| nodes.contains(&voter.node)).count() * 2 > voters().count()
    })
}

impl NodeInner {
    /// The descriptors in the directory, by key.
    pub(in crate::node) async fn directory_ranges(&self) -> Result<Vec<RangeDescriptor>> {
        let mut listed: Vec<RangeDescriptor> = Vec::new();
        loop {
            let from = listed.last().map(|last| last.span.end.clone()).unwrap_or_default();
            match self.router.query_directory(&DirectoryRequest::List(from)).await? {
                DirectoryReply::Found(found) if !found.is_empty() => listed.extend(found),
                _ => return Ok(listed),
            }
        }
    }

    /// Asks the directory, this node's replicas and all leaders; of each range the newest descriptor counts.
    pub(in crate::node) async fn take_range_census(&self) -> Result<RangeCensus> {
        let listed = self.directory_ranges().await?.into_iter().map(|descriptor| (descriptor, None, None));
        // Read first, so that none is newer than the report of its leader.
        let views = self.running.store.all_views();
        let reports = self.collect_survey_reports().await;
        let answering: BTreeSet<NodeId> = reports.keys().copied().collect();
        let draining = reports.iter().filter(|(_, report)| report.draining).map(|(node, _)| *node).collect();
        // A follower also knows an elected leader that cannot commit an entry. Only one that serves reports the range.
        let are_reported = self.running.store.version().has(Feature::Planner);
        let local = views.into_iter().map(|view| {
            let leader = if let Role::Follower(leader) = view.role { leader } else { None };
            let leader = leader.filter(|leader| !are_reported && answering.contains(leader));
            (Arc::unwrap_or_clone(view.descriptor), leader, None)
        });
        let reported = reports.into_values().flat_map(|report| report.ranges);
        let reported = reported.map(|range| (range.descriptor, Some(range.leader), Some(range.bytes)));
        let mut known: BTreeMap<RangeId, KnownRange> = BTreeMap::new();
        for (descriptor, leader, bytes) in listed.chain(local).chain(reported) {
            if known.get(&descriptor.id).is_none_or(|known| !known.descriptor.is_newer_than(&descriptor)) {
                known.insert(descriptor.id, KnownRange { descriptor, leader, bytes });
            }
        }
        if !are_reported {
            self.inspect_leaders(&mut known).await;
        }
        let mut ranges: Vec<KnownRange> = known.into_values().collect();
        ranges.indirect_sort_by(|a, b| a.descriptor.span.cmp(&b.descriptor.span));
        // Replicas and directory entries of an absorbed range last for a while.
        ranges.dedup_by(|later, earlier| {
            if later.descriptor.span.start == earlier.descriptor.span.start
                && later.descriptor.supersedes(&earlier.descriptor)
            {
                std::mem::swap(later, earlier);
            }
            earlier.descriptor.supersedes(&later.descriptor)
        });
        Ok(RangeCensus { ranges, answering, draining })
    }

    /// Asks for the led ranges by inspection, since older releases send no reports.
    async fn inspect_leaders(&self, known: &mut BTreeMap<RangeId, KnownRange>) {
        for (node, shown) in self.running.client.inspect().await {
            for range in shown.leads {
                known.entry(range).and_modify(|range| range.leader = Some(node));
            }
        }
    }
}
