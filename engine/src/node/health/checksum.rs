//! CHECK: compares the replicas of each range byte by byte, at one index of their log.
//!
//! ```text
//!   Expect(token) to all replicas ─► Propose(token) to the leader ─► Digest(token) to all: each hashes the view that it kept
//! ```
//! A proposal may be repeated, and a replica that gets a snapshot in between keeps its view at the second entry. So only digests of
//! one index are compared, and the range gets another round. So does a range without a leader, after the time of an election.
//!
//! Invariant: a range that fails in one round is reported as failed, and stops no node. A replica without a digest is "not checked".

use super::census::has_majority;
use crate::error::Result;
use crate::node::NodeInner;
use crate::node::dispatch::MSG_REPLICA_CHECKSUM;
use bincode::{Decode, Encode};
use futures::future::join_all;
use quorate_exec::cluster::{CheckFinding, CheckVerdict};
use quorate_storage::range::AdminAction;
use quorate_storage::store::CapturedReplica;
use quorate_storage::{
    Command, Feature, Keyspace, NodeId, ProposalOutcome, RangeDescriptor, RangeId, Role, Span, codec,
};
use quorate_txn::timing::LEADER_UNSTABLE_PERIOD;
use ring::digest::{Context, SHA256};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Time limit for a short call, and for a replica to apply the entry.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for reading a whole replica.
const HASH_TIMEOUT: Duration = Duration::from_secs(600);
/// A view that is not asked for is dropped after this time.
const CAPTURED_REPLICA_TTL: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Maximum rounds for a range whose leader or members change meanwhile.
const MAX_COMPARISON_ROUNDS: usize = 3;
/// Number of ranges that are hashed at once. A small one spends its time waiting for the heartbeat that lets followers apply the entry.
const MAX_CONCURRENT_CHECKSUMS: usize = 4;

/// Known since `Feature::Backups`.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub(in crate::node) enum ChecksumRequest {
    Expect(u64),
    Propose(RangeId, u64),
    Digest(u64),
    /// Since `Feature::DigestIndex`.
    IndexedDigest(u64),
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::node) enum ChecksumReply {
    Done,
    NotNow,
    Digest(Span, KeyspaceChecksums),
    Unreadable(String),
    /// With the index of the entry.
    IndexedDigest(u64, Span, KeyspaceChecksums),
}

/// For each keyspace the number of its pairs and their SHA-256.
type KeyspaceChecksums = Vec<(u64, Vec<u8>)>;

impl NodeInner {
    pub(in crate::node) async fn serve_checksum(&self, request: ChecksumRequest) -> ChecksumReply {
        let store = &self.running.store;
        match request {
            ChecksumRequest::Expect(token) => {
                store.expect_checksum(token);
                let (store, runtime) = (store.clone(), self.runtime.clone());
                self.running.tasks.spawn(async move {
                    runtime.sleep(CAPTURED_REPLICA_TTL).await;
                    store.forget_checksum(token);
                });
                ChecksumReply::Done
            }
            ChecksumRequest::Propose(range, token) => {
                let Some(view) = store.view(range).filter(|view| view.role == Role::Leader) else {
                    return ChecksumReply::NotNow;
                };
                let (generation, admin) = (view.descriptor.generation, Some(AdminAction::Checksum(token)));
                let command = Command { generation, term: view.term, guards: Vec::new(), ops: Vec::new(), admin };
                match self.runtime.timeout(CALL_TIMEOUT, store.propose(range, command)).await {
                    Some(ProposalOutcome::Applied { .. }) => ChecksumReply::Done,
                    _ => ChecksumReply::NotNow,
                }
            }
            ChecksumRequest::Digest(token) | ChecksumRequest::IndexedDigest(token) => {
                let applied = async {
                    loop {
                        match store.take_captured_replica(token) {
                            Some(captured) => return captured,
                            None => self.runtime.sleep(POLL_INTERVAL).await,
                        }
                    }
                };
                let Some(captured) = self.runtime.timeout(CALL_TIMEOUT, applied).await else {
                    return ChecksumReply::NotNow;
                };
                let (index, span) = (captured.index, captured.span.clone());
                match (self.runtime.run_blocking(move || compute_checksums(&captured)).await, request) {
                    (Some(Ok(sums)), ChecksumRequest::Digest(_)) => ChecksumReply::Digest(span, sums),
                    (Some(Ok(sums)), _) => ChecksumReply::IndexedDigest(index, span, sums),
                    (Some(Err(error)), _) => ChecksumReply::Unreadable(error.to_string()),
                    (None, _) => ChecksumReply::NotNow,
                }
            }
        }
    }

    async fn call_replica(&self, node: NodeId, request: ChecksumRequest) -> ChecksumReply {
        if node == self.id {
            return self.serve_checksum(request).await;
        }
        let deadline = if matches!(request, ChecksumRequest::Digest(_) | ChecksumRequest::IndexedDigest(_)) {
            HASH_TIMEOUT
        } else {
            CALL_TIMEOUT
        };
        let answer = self.call(node, MSG_REPLICA_CHECKSUM, codec::encode(&request), deadline).await;
        answer.and_then(|answer| codec::decode(&answer).ok()).unwrap_or(ChecksumReply::NotNow)
    }

    /// The digests of those replicas that give one.
    async fn collect_digests(
        &self,
        range: &RangeDescriptor,
        answering: &BTreeSet<NodeId>,
    ) -> BTreeMap<NodeId, ChecksumReply> {
        let token = self.runtime.random_u64();
        let nodes: Vec<NodeId> = range.replicas.iter().map(|it| it.node).filter(|it| answering.contains(it)).collect();
        let ask_all = |request| join_all(Vec::from_iter(nodes.iter().map(|node| self.call_replica(*node, request))));
        ask_all(ChecksumRequest::Expect(token)).await;
        if !ask_all(ChecksumRequest::Propose(range.id, token)).await.contains(&ChecksumReply::Done) {
            return BTreeMap::new();
        }
        let is_indexed = self.running.store.version().has(Feature::DigestIndex);
        let replies =
            ask_all(if is_indexed { ChecksumRequest::IndexedDigest(token) } else { ChecksumRequest::Digest(token) })
                .await;
        comparable_replies(nodes.iter().copied().zip(replies).collect())
    }

    /// Compares the replicas of the ranges that share a key with `span`.
    #[crate::boxed]
    pub(super) async fn compare_replicas(&self, span: &Span) -> Result<Vec<CheckFinding>> {
        if !self.running.store.version().has(Feature::Backups) {
            let detail = format!("comparing replicas needs cluster version {}", Feature::Backups.min_version());
            return Ok(vec![finding("ranges".to_owned(), CheckVerdict::NotChecked, detail)]);
        }
        let (mut census, mut findings, mut from) = (self.take_range_census().await?, Vec::new(), span.start.clone());
        let (mut ranges, mut replicas, mut round, mut judged) = (0, 0, 1, BTreeMap::new());
        let mut ahead: Vec<(RangeDescriptor, BTreeMap<NodeId, ChecksumReply>)> = Vec::new();
        while from < span.end {
            let found = census.ranges.iter().rfind(|range| range.descriptor.span.start <= from);
            let Some(range) = found.map(|range| range.descriptor.clone()).filter(|it| it.span.contains(&from)) else {
                findings.push(finding(
                    "ranges".to_owned(),
                    CheckVerdict::NotChecked,
                    "a range is not listed".to_owned(),
                ));
                break;
            };
            let digests = if round > 1 {
                self.collect_digests(&range, &census.answering).await
            } else if let Some(at) = ahead.iter().position(|(known, _)| *known == range) {
                ahead.swap_remove(at).1
            } else {
                let listed = census.ranges.iter().map(|listed| &listed.descriptor);
                let later = listed.filter(|later| range.span.end <= later.span.start && later.span.start < span.end);
                let hash = |later| self.collect_digests(later, &census.answering);
                let later = Vec::from_iter(later.take(MAX_CONCURRENT_CHECKSUMS - 1));
                let hashing = join_all(Vec::from_iter(later.iter().copied().map(hash)));
                let (digests, of_later) = futures::join!(hash(&range), hashing);
                ahead = later.into_iter().cloned().zip(of_later).collect();
                digests
            };
            let expected = range.replicas.iter().filter(|it| census.answering.contains(&it.node)).count();
            let has_split =
                digests.values().any(|it| matches!(it, ChecksumReply::Digest(span, _) if *span != range.span));
            record_replica_verdicts(&range, &digests, &mut judged);
            if (digests.len() < expected || has_split) && round < MAX_COMPARISON_ROUNDS {
                // No node has taken the proposal, though enough of them run to elect a leader.
                if digests.is_empty() && has_majority(&range, &census.answering) {
                    self.runtime.sleep(LEADER_UNSTABLE_PERIOD).await;
                }
                (census, round) = (self.take_range_census().await?, round + 1);
                continue;
            }
            findings.extend(std::mem::take(&mut judged).into_values());
            if has_split {
                let detail = "its boundaries keep changing".to_owned();
                findings.push(finding(format!("range {}", range.id.0), CheckVerdict::NotChecked, detail));
            }
            (ranges, replicas, round, from) = (ranges + 1, replicas + digests.len(), 1, range.span.end);
        }
        findings.extend(judged.into_values());
        if findings.is_empty() {
            findings.push(finding(
                "ranges".to_owned(),
                CheckVerdict::Passed,
                format!("ranges: {ranges}, replicas: {replicas}"),
            ));
        }
        Ok(findings)
    }
}

fn finding(object: String, verdict: CheckVerdict, detail: String) -> CheckFinding {
    CheckFinding { object, subject: "replicas".to_owned(), verdict, detail }
}

fn compute_checksums(captured: &CapturedReplica) -> Result<KeyspaceChecksums, quorate_storage::Error> {
    let of_keyspace = |keyspace| {
        let (mut count, mut hash) = (0, Context::new(&SHA256));
        captured.read(keyspace, &mut |key, value| {
            count += 1;
            hash.update(&((key.len() as u64) << 32 | value.len() as u64).to_le_bytes());
            hash.update(key);
            hash.update(value);
        })?;
        Ok((count, hash.finish().as_ref().to_vec()))
    };
    captured.check_large_values()?;
    Keyspace::RANGE_KEYED.into_iter().map(of_keyspace).collect()
}

/// The informative replies, without digests taken at another index than the majority's.
fn comparable_replies(replies: Vec<(NodeId, ChecksumReply)>) -> BTreeMap<NodeId, ChecksumReply> {
    let index = |(_, reply): &(NodeId, ChecksumReply)| {
        if let ChecksumReply::IndexedDigest(at, ..) = reply { Some(*at) } else { None }
    };
    let indexes = || replies.iter().filter_map(index);
    let common = indexes().max_by_key(|index| indexes().filter(|other| other == index).count());
    let kept = replies.into_iter().filter_map(|(node, reply)| match reply {
        ChecksumReply::IndexedDigest(index, span, sums) => {
            (Some(index) == common).then_some((node, ChecksumReply::Digest(span, sums)))
        }
        ChecksumReply::NotNow => None,
        reply => Some((node, reply)),
    });
    kept.collect()
}

/// Names the replicas that are silent, unreadable, or differ from most others. Failures of earlier rounds stay in
/// `judged` until a round finds a failure with all replicas answering.
fn record_replica_verdicts(
    range: &RangeDescriptor,
    digests: &BTreeMap<NodeId, ChecksumReply>,
    judged: &mut BTreeMap<NodeId, CheckFinding>,
) {
    let readable = digests
        .iter()
        .filter_map(|(node, it)| if let ChecksumReply::Digest(_, sums) = it { Some((node, sums)) } else { None });
    let readable: Vec<_> = readable.collect();
    // The previous release has no keyspace of large values, and sends one sum less.
    let shared = |sums: &KeyspaceChecksums| {
        readable.iter().filter(|(_, other)| other.iter().zip(sums).all(|it| it.0 == it.1)).count()
    };
    let common = readable.iter().max_by_key(|(_, sums)| shared(sums));
    let of_replica = |node: NodeId| match digests.get(&node) {
        Some(ChecksumReply::Unreadable(error)) => {
            Some((CheckVerdict::Failed, format!("node {} cannot read its replica: {error}", node.0)))
        }
        Some(ChecksumReply::Digest(_, own)) => {
            let (other, usual) = common?;
            let is_tie = shared(own) == shared(usual);
            let mut pairs = Keyspace::RANGE_KEYED.iter().zip(own.iter().zip(usual.iter()));
            let (keyspace, (own, usual)) = pairs.find(|(_, (own, usual))| own != usual)?;
            let (keyspace, other) = (keyspace.name(), other.0);
            let counts = format!("{} keys there, {} on node {other}", own.0, usual.0);
            let detail = format!("the replica on node {} differs in keyspace {keyspace}: {counts}", node.0);
            Some((CheckVerdict::Failed, if is_tie { format!("{detail}; either may be the sound one") } else { detail }))
        }
        _ => Some((CheckVerdict::NotChecked, format!("the replica on node {} did not answer", node.0))),
    };
    let found: Vec<_> = range.replicas.iter().filter_map(|it| Some((it.node, of_replica(it.node)?))).collect();
    let is_whole = !found.is_empty() && digests.len() == range.replicas.len();
    judged.retain(|node, finding| {
        matches!(finding.verdict, CheckVerdict::Failed) && !(is_whole && digests.contains_key(node))
    });
    for (node, (verdict, detail)) in found {
        judged.entry(node).or_insert_with(|| finding(format!("range {}", range.id.0), verdict, detail));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_storage::{ReplicaDescriptor, ReplicaId, ReplicaRole};

    /// The findings after rounds in which the nodes 1 to 3 answer with an index and a number of keys, or not at all.
    fn found(rounds: &[[Option<(u64, u64)>; 3]]) -> Vec<String> {
        let voter = |id| ReplicaDescriptor { node: NodeId(id), replica: ReplicaId(id), role: ReplicaRole::Voter };
        let (span, replicas, next_replica) = (Span::all(), (1..=3).map(voter).collect(), ReplicaId(4));
        let range = RangeDescriptor { id: RangeId(4), span, generation: 1, conf_ver: 1, replicas, next_replica };
        let digest = |(index, keys)| ChecksumReply::IndexedDigest(index, Span::all(), vec![(keys, Vec::new())]);
        let mut judged = BTreeMap::new();
        for round in rounds {
            let replies = (1..).map(NodeId).zip(round.map(|answer| answer.map_or(ChecksumReply::NotNow, digest)));
            record_replica_verdicts(&range, &comparable_replies(replies.collect()), &mut judged);
        }
        judged.into_values().map(|finding| finding.detail).collect()
    }

    #[test]
    fn digests_of_different_entries_are_not_compared() {
        let repeated = [Some((20, 5)), Some((22, 6)), Some((20, 5))];
        assert_eq!(found(&[repeated]), ["the replica on node 2 did not answer"]);
        assert!(found(&[repeated, [Some((30, 6)); 3]]).is_empty());
    }

    #[test]
    fn a_difference_outlasts_the_rounds_in_which_its_replica_is_silent() {
        let found = found(&[[Some((20, 4)), Some((20, 5)), None], [None, Some((30, 5)), Some((30, 5))]]);
        assert!(found.len() == 1 && found[0].starts_with("the replica on node 1 differs"), "{found:?}");
        assert!(found[0].ends_with("either may be the sound one"), "{found:?}");
    }

    #[test]
    fn a_round_with_all_replicas_decides_a_tie() {
        let found = found(&[[Some((20, 5)), Some((20, 4)), None], [Some((30, 5)), Some((30, 4)), Some((30, 5))]]);
        assert_eq!(found, ["the replica on node 2 differs in keyspace data: 4 keys there, 5 on node 3"]);
    }
}
