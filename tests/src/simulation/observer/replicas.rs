//! Tracks the replicas on every disk, batch by batch, and checks these rules:
//!
//! ```text
//!   a batch with data of a range     also moves the applied position of that range, or the data lies in a span that is
//!                                    marked as unfinished (a snapshot is taken in, a replica is deleted)
//!   a commit of path ONE             lies above the floor of its range
//!   a descriptor                     is the same wherever it has the same generation and configuration
//!   the newest descriptors           do not overlap: for each key there is one range
//! ```

use super::MAX_FINDINGS;
use quorate_storage::engine::MemoryEngine;
use quorate_storage::keys::{local_key, unescape_terminated};
use quorate_storage::range::local::{self, LocalState};
use quorate_storage::range::merge::SEALED_FLAG_SUFFIX;
use quorate_storage::{Engine, Error, Keyspace, Op, RangeDescriptor, RangeId, Span};
use quorate_txn::api::RegisterState;
use quorate_txn::participant::{ATTEMPT_FLOOR_SUFFIX, COMMIT_FLOOR_SUFFIX, HISTORY_FLOOR_SUFFIX};
use quorate_txn::record::RecordHeader;
use quorate_txn::{TxnId, record};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};

/// All replicas of all disks.
#[derive(Debug, Default)]
pub(super) struct ObservedReplicas {
    nodes: BTreeMap<u64, OnDisk>,
    /// The newest descriptor of each range that any node has written.
    newest: BTreeMap<RangeId, RangeDescriptor>,
    /// The ranges of `newest` by their first keys, which never change.
    starts: BTreeMap<Vec<u8>, RangeId>,
    /// The ranges that any node has sealed, and those of them that were absorbed, which have left `starts`.
    sealed: BTreeSet<RangeId>,
    pub(super) absorbed: BTreeSet<RangeId>,
    /// The greatest attempt floor of each range that any node has applied. It is raft-committed, so it holds even if a
    /// crash rolls an engine back.
    passed: BTreeMap<RangeId, TxnId>,
    findings: Vec<String>,
}

/// The ranges on one disk.
#[derive(Debug, Default)]
struct OnDisk {
    ranges: BTreeMap<RangeId, LocalReplica>,
    /// The ranges with a descriptor, by first key.
    starts: BTreeMap<Vec<u8>, RangeId>,
    /// Spans that are marked as unfinished.
    marks: BTreeMap<RangeId, Span>,
}

impl OnDisk {
    /// Changes a range, and the indexes with it.
    fn change<T>(&mut self, range: RangeId, change: impl FnOnce(&mut LocalReplica) -> T) -> T {
        let here = self.ranges.entry(range).or_default();
        if let Some(descriptor) = &here.local.descriptor {
            self.starts.remove(&descriptor.span.start);
        }
        self.marks.remove(&range);
        let result = change(here);
        self.starts.extend(here.local.descriptor.iter().map(|descriptor| (descriptor.span.start.clone(), range)));
        self.marks.extend(here.local.unfinished.clone().map(|span| (range, span)));
        result
    }

    fn owner(&self, key: &[u8]) -> Option<(RangeId, &LocalReplica)> {
        let (range, here) = self.ranges.get_key_value(last_starting(&self.starts, Included(key))?)?;
        here.local.descriptor.as_ref()?.span.contains(key).then_some((*range, here))
    }

    fn is_marked(&self, key: &[u8]) -> bool {
        self.marks.values().any(|span| span.contains(key))
    }
}

fn last_starting<'a>(starts: &'a BTreeMap<Vec<u8>, RangeId>, limit: Bound<&[u8]>) -> Option<&'a RangeId> {
    starts.range::<[u8], _>((Unbounded, limit)).next_back().map(|(_, range)| range)
}

/// A range on one disk.
#[derive(Debug, Default)]
pub(super) struct LocalReplica {
    pub(super) local: LocalState,
    floor: TxnId,
    /// The history floor and the attempt floor.
    collected: (TxnId, TxnId),
}

impl ObservedReplicas {
    /// The history floor and attempt floor of the range that holds `key` on a node. `None` while the replica is
    /// incomplete, because a snapshot is being installed or the replica is being deleted.
    pub(super) fn floors(&self, node: u64, key: &[u8]) -> Option<(TxnId, TxnId)> {
        let here = self.nodes.get(&node)?;
        let (_, owner) = here.owner(key).filter(|_| !here.is_marked(key))?;
        Some(owner.collected)
    }

    /// Whether the attempt floor has passed `birth` where `key` lies.
    pub(super) fn has_passed(&self, key: &[u8], birth: TxnId) -> bool {
        let range = last_starting(&self.starts, Included(key)).map(|range| &self.newest[range]);
        let range = range.filter(|range| range.span.contains(key));
        range.and_then(|range| self.passed.get(&range.id)).is_some_and(|floor| *floor > birth)
    }

    /// The state of a range on node `node`.
    pub(super) fn here(&self, node: u64, range: RangeId) -> Option<&LocalReplica> {
        self.nodes.get(&node)?.ranges.get(&range)
    }

    pub(super) fn take(&mut self) -> Vec<String> {
        std::mem::take(&mut self.findings)
    }

    pub(super) fn crashed(&mut self, node: u64, engine: &MemoryEngine) {
        match left(engine) {
            Ok(ranges) => drop(self.nodes.insert(node, ranges)),
            Err(error) => self.findings.push(format!("what a crash left on n{node} cannot be read: {error}")),
        }
    }

    pub(super) fn writes(&mut self, node: u64, ops: &[Op]) {
        let here = self.nodes.entry(node).or_default();
        let before = beside_their_position(here, ops);
        let mut found: Vec<String> = ops.iter().filter_map(|op| commits_below_floor(here, op)).collect();
        let mut descriptors = BTreeSet::new();
        for (key, value) in ops.iter().filter_map(local) {
            let Some((range, suffix)) = key.split_first_chunk::<8>() else { continue };
            let range = RangeId(u64::from_be_bytes(*range));
            if let Err(error) = here.change(range, |replica| replica.local.set(suffix, value)) {
                found.push(format!("what is kept of {range} cannot be read: {error}"));
            }
            let replica = here.ranges.entry(range).or_default();
            match suffix {
                COMMIT_FLOOR_SUFFIX => replica.floor = id(value),
                SEALED_FLAG_SUFFIX if value.is_some() => _ = self.sealed.insert(range),
                HISTORY_FLOOR_SUFFIX => replica.collected.0 = id(value),
                ATTEMPT_FLOOR_SUFFIX => {
                    replica.collected.1 = id(value);
                    let passed = self.passed.entry(range).or_default();
                    *passed = id(value).max(*passed);
                }
                _ => {}
            }
            descriptors.insert(range);
        }
        // A bootstrap writes data and descriptor at once, and after it the data is in place.
        if let Some(stray) = before.filter(|_| beside_their_position(here, ops).is_some()) {
            found.push(format!("n{node} writes {stray} without the position that covers it"));
        }
        found.extend(self.learn(node, descriptors));
        let room = MAX_FINDINGS.saturating_sub(self.findings.len());
        self.findings.extend(found.into_iter().take(room));
    }

    /// Records the descriptors that a batch of node `node` has touched, then checks them together.
    fn learn(&mut self, node: u64, ranges: BTreeSet<RangeId>) -> Option<String> {
        let mut news = Vec::new();
        for range in ranges {
            let Some(descriptor) = self.here(node, range).and_then(|here| here.local.descriptor.clone()) else {
                continue;
            };
            match self.newest.get(&range) {
                _ if self.absorbed.contains(&range) => {}
                Some(known) if *known == descriptor || known.is_newer_than(&descriptor) => {}
                Some(known) if !descriptor.is_newer_than(known) => {
                    return Some(format!("two descriptors of one age: {known:?} and, on n{node}, {descriptor:?}"));
                }
                _ => {
                    news.push(range);
                    self.absorb(&descriptor);
                    self.starts.entry(descriptor.span.start.clone()).or_insert(range);
                    self.newest.insert(range, descriptor);
                }
            }
        }
        news.iter().find_map(|range| self.overlap(&self.newest[range]))
    }

    /// Takes the sealed ranges out that `merged` has absorbed. Any other range in its span is found by
    /// [`ObservedReplicas::overlap`].
    fn absorb(&mut self, merged: &RangeDescriptor) {
        let inside = self.starts.range(merged.span.start.clone()..merged.span.end.clone()).map(|(_, range)| *range);
        let is_absorbed = |range: &RangeId| self.sealed.contains(range) && merged.supersedes(&self.newest[range]);
        for range in inside.filter(is_absorbed).collect::<Vec<_>>() {
            self.starts.remove(&self.newest[&range].span.start);
            self.absorbed.insert(range);
        }
    }

    /// The others do not overlap, so it is enough to look at the last ones that begin before and inside `new`.
    fn overlap(&self, new: &RangeDescriptor) -> Option<String> {
        let Span { start, end } = &new.span;
        let near = [start, end].into_iter().filter_map(|limit| last_starting(&self.starts, Excluded(limit)));
        let other =
            near.map(|range| &self.newest[range]).find(|other| other.id != new.id && other.span.overlaps(&new.span))?;
        Some(format!("two ranges for one key: {other:?} and {new:?}"))
    }
}

/// The ranges in an engine.
fn left(engine: &MemoryEngine) -> Result<OnDisk, Error> {
    let mut ranges = OnDisk::default();
    for (range, local) in local::load_all(engine)? {
        let floor = |suffix| Ok::<_, Error>(id(engine.get(Keyspace::Local, &local_key(range, suffix))?.as_deref()));
        let collected = (floor(HISTORY_FLOOR_SUFFIX)?, floor(ATTEMPT_FLOOR_SUFFIX)?);
        let found = LocalReplica { local, floor: floor(COMMIT_FLOOR_SUFFIX)?, collected };
        ranges.change(range, |here| *here = found);
    }
    Ok(ranges)
}

fn id(bytes: Option<&[u8]>) -> TxnId {
    TxnId(bytes.and_then(<[u8]>::first_chunk::<8>).map_or(0, |bytes| u64::from_be_bytes(*bytes)))
}

fn parts(op: &Op) -> (Keyspace, &[u8], Option<&[u8]>) {
    match op {
        Op::Put { keyspace, key, value } => (*keyspace, key, Some(value)),
        Op::Delete { keyspace, key } => (*keyspace, key, None),
    }
}

/// Key and value of a write about a replica itself.
fn local(op: &Op) -> Option<(&[u8], Option<&[u8]>)> {
    let (keyspace, key, value) = parts(op);
    (keyspace == Keyspace::Local).then_some((key, value))
}

/// The user key that an engine key belongs to.
fn user_key(keyspace: Keyspace, key: &[u8]) -> Option<Vec<u8>> {
    match keyspace {
        Keyspace::Local => None,
        Keyspace::Data | Keyspace::Lock => Some(key.to_vec()),
        Keyspace::History | Keyspace::Record | Keyspace::Values => unescape_terminated(key).map(|(key, _)| key),
    }
}

/// The first key in the batch whose range neither advances its applied position in the same batch nor is marked as
/// unfinished.
fn beside_their_position(here: &OnDisk, ops: &[Op]) -> Option<String> {
    let applied = |range: RangeId| {
        let key = local::put_applied(range, local::RaftPosition::default());
        let (_, applied, _) = parts(&key);
        ops.iter().filter_map(local).any(|(key, value)| key == applied && value.is_some())
    };
    let mut moves: BTreeMap<RangeId, bool> = BTreeMap::new();
    for (keyspace, engine_key, _) in ops.iter().map(parts) {
        let Some(key) = user_key(keyspace, engine_key) else { continue };
        if here.is_marked(&key) {
            continue;
        }
        let fine = here.owner(&key).is_some_and(|(range, _)| *moves.entry(range).or_insert_with(|| applied(range)));
        if !fine {
            return Some(format!("{keyspace:?} {}", key.escape_ascii()));
        }
    }
    None
}

fn commits_below_floor(here: &OnDisk, op: &Op) -> Option<String> {
    let Op::Put { keyspace: Keyspace::Record, key, value } = op else { return None };
    record::attempt_of_key(key)?;
    let header = RecordHeader::decode(value).ok()?;
    let commits = header.core.state == RegisterState::Committed || header.core.is_fast();
    if header.seq != 1 || !commits {
        return None;
    }
    let (range, replica) = here.owner(&unescape_terminated(key)?.0)?;
    let id = header.core.commit_id;
    (id <= replica.floor).then(|| format!("a commit at {id} in {range}, whose floor is {}", replica.floor))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_storage::ReplicaId;
    use quorate_storage::range::local::{RaftPosition, put_applied, put_descriptor, put_floor, put_unfinished_marker};
    use quorate_txn::Attempt;
    use quorate_txn::api::RecordKey;
    use quorate_txn::commit::RegisterMutableState;

    fn descriptor(range: u64, start: &str, end: &str, generation: u64) -> RangeDescriptor {
        RangeDescriptor {
            id: RangeId(range),
            span: Span::new(start, end),
            generation,
            conf_ver: 1,
            replicas: Vec::new(),
            next_replica: ReplicaId(3),
        }
    }

    fn applied(range: u64, index: u64) -> Op {
        put_applied(RangeId(range), RaftPosition { index, term: 6 })
    }

    fn data(key: &str) -> Op {
        Op::Put { keyspace: Keyspace::Data, key: key.into(), value: b"v".to_vec() }
    }

    /// One range of `a` to `z` with floor 50 on node 1.
    fn one() -> ObservedReplicas {
        let mut replicas = ObservedReplicas::default();
        let floor = put_floor(RangeId(4), COMMIT_FLOOR_SUFFIX, 50_u64.to_be_bytes().to_vec());
        replicas.writes(1, &[put_descriptor(&descriptor(4, "a", "z", 1)), applied(4, 10), floor]);
        assert_eq!(replicas.findings, Vec::<String>::new());
        replicas
    }

    #[track_caller]
    fn finds(ops: &[Op], what: &str) {
        let mut replicas = one();
        replicas.writes(1, ops);
        assert!(replicas.findings.iter().any(|found| found.contains(what)), "not {what:?}: {:?}", replicas.findings);
    }

    #[test]
    fn data_comes_with_its_position_or_under_a_mark() {
        finds(&[data("k")], "without the position");
        finds(&[data("k"), applied(5, 11)], "without the position");
        let mut replicas = one();
        replicas.writes(1, &[data("k"), applied(4, 11)]);
        replicas.writes(1, &[put_unfinished_marker(RangeId(4), &Span::new("a", "z"))]);
        replicas.writes(1, &[data("k")]);
        assert_eq!(replicas.findings, Vec::<String>::new());
    }

    #[test]
    fn commits_below_the_floor_are_found() {
        let commit = |id| {
            let record = RecordKey {
                part_key: b"k".to_vec(),
                attempt: Attempt { gateway: 1, incarnation: 1, counter: 1, birth: TxnId(1) },
            };
            let core = RegisterMutableState {
                state: RegisterState::Committed,
                commit_id: TxnId(id),
                ..RegisterMutableState::default()
            };
            let value = RecordHeader::decided(1, core).encode();
            [Op::Put { keyspace: Keyspace::Record, key: record::header_key(&record), value }, applied(4, 11)]
        };
        finds(&commit(50), "whose floor is");
        let mut replicas = one();
        replicas.writes(1, &commit(51));
        assert_eq!(replicas.findings, Vec::<String>::new());
    }

    #[test]
    fn two_ranges_for_one_key_are_found() {
        let mut replicas = one();
        let (left, right) = (descriptor(4, "a", "m", 2), descriptor(5, "m", "z", 2));
        replicas.writes(1, &[put_descriptor(&left), put_descriptor(&right)]);
        assert_eq!(replicas.findings, Vec::<String>::new());
        replicas.writes(2, &[put_descriptor(&descriptor(5, "l", "z", 3))]);
        assert!(replicas.findings[0].contains("two ranges for one key"), "{:?}", replicas.findings);
        finds(&[put_descriptor(&descriptor(4, "a", "y", 1))], "two descriptors of one age");
    }
}
