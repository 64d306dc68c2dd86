//! Counts the requests of a range by the node that sends them: exactly since the node last looked ([`RangeTraffic`]), and by votes for
//! the whole leadership ([`DominantRequester`]), which also show the caller of a range that is seldom used.
//!
//! A request from the current candidate adds a vote; one from another node takes three away, and with none left that
//! node becomes the candidate. So votes accumulate only if more than three of four requests come from one node, and a
//! range that two nodes use equally favours neither. (A weighted form of the majority vote of Boyer and Moore, 1981.)

use crate::api::{Request, TxnMeta};
use crate::footprint::FootprintSampler;
use quorate_storage::NodeId;
use std::collections::BTreeMap;

/// The cap on votes: more would add no information, and a node that comes later has to overcome them.
const MAX_MAJORITY_SCORE: u32 = 4096;
/// The votes that a request from another node takes away.
const OTHER_NODE_SCORE_PENALTY: u32 = 3;

/// The node that most requests to a range come from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DominantRequester {
    /// The node that most requests came from.
    pub node: NodeId,
    /// The confidence in `node`; zero before any request.
    pub votes: u32,
    /// All requests so far, of any node.
    pub requests: u64,
}

impl DominantRequester {
    /// Counts a request, and returns its number.
    pub(crate) fn record_request(&mut self, from: NodeId) -> u64 {
        self.requests += 1;
        if self.node == from {
            self.votes = MAX_MAJORITY_SCORE.min(self.votes + 1);
        } else if self.votes >= OTHER_NODE_SCORE_PENALTY {
            self.votes -= OTHER_NODE_SCORE_PENALTY;
        } else {
            (self.node, self.votes) = (from, 1);
        }
        self.requests
    }
}

/// The work of a range's leader in some span of time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RangeTraffic {
    /// The number of requests of each node.
    pub requests: BTreeMap<NodeId, u64>,
    /// Those of them that a node has answered in its own replica, and only reported.
    pub copy_reads: u64,
    /// The Raft entries of commits.
    pub entries: u64,
    /// The keys that those have written.
    pub keys: u64,
}

/// All that a leader records of its use.
#[derive(Debug, Default)]
pub(crate) struct UsageMeter {
    pub usage: DominantRequester,
    pub traffic: RangeTraffic,
    pub sampler: Option<Box<FootprintSampler>>,
}

impl UsageMeter {
    /// Counts a request, and returns its number.
    pub fn record(&mut self, meta: &TxnMeta, request: &Request) -> u64 {
        if let Some(prepare) = request.prepare().filter(|prepare| !prepare.writes.is_empty()) {
            // Intents take a second entry, which resolves them.
            let is_alone = matches!(request, Request::CommitOne(_) | Request::CommitOneHolding(..));
            self.traffic.entries += if is_alone { 1 } else { 2 };
            self.traffic.keys += prepare.writes.len() as u64;
        }
        if let Some(sampler) = &mut self.sampler {
            sampler.record_request(meta, request);
        }
        self.count(meta, reported_copy_reads(request))
    }

    /// Like [`UsageMeter::record`], for a read whose request is built only for a sample.
    pub fn record_read(&mut self, meta: &TxnMeta, request: impl FnOnce() -> Request) -> u64 {
        if self.sampler.is_some() { self.record(meta, &request()) } else { self.count(meta, 0) }
    }

    fn count(&mut self, meta: &TxnMeta, copy_reads: u64) -> u64 {
        let from = NodeId(meta.attempt.gateway);
        *self.traffic.requests.entry(from).or_default() += 1 + copy_reads;
        self.traffic.copy_reads += copy_reads;
        self.usage.record_request(from)
    }
}

/// The reads in its node's own replica that a request reports.
pub(crate) fn reported_copy_reads(request: &Request) -> u64 {
    if let Request::CloseTimestamp { reads, .. } = request { (*reads).into() } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(requests: impl IntoIterator<Item = u64>) -> DominantRequester {
        let mut usage = DominantRequester::default();
        for node in requests {
            usage.record_request(NodeId(node));
        }
        usage
    }

    #[test]
    fn votes_gather_only_for_a_clear_majority() {
        let of_ten = |others: u64| (0..10_000).map(move |n| if n % 10 < others { 2 } else { 1 });
        assert_eq!(
            after(of_ten(0)),
            DominantRequester { node: NodeId(1), votes: MAX_MAJORITY_SCORE, requests: 10_000 }
        );
        assert!(after(of_ten(1)).votes > MAX_MAJORITY_SCORE - 10);
        assert!(after(of_ten(4)).votes < 20, "six of ten");
        assert!(after((0..9000).map(|n| n / 30 % 3)).votes <= 30, "three nodes in turn");
        let moved = after(of_ten(0).chain(std::iter::repeat_n(3, 2400)));
        assert_eq!(moved.node, NodeId(3));
        assert!(moved.votes > 1000);
    }
}
