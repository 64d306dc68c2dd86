//! Checks that garbage collection removed only garbage.
//!
//! ```text
//!   a version     goes only when a newer one lies at or below the history floor of its range
//!                 (or when an undo makes it the newest again; what an aborted attempt wrote in place is no version)
//!   a tombstone   goes only when it is the newest version at or below that floor
//!   a piece       goes only at or below that floor
//!   an index      goes only when no descriptor from that floor on has it
//!   a record      goes only decided, born below the attempt floor of its range, and of a commit over several ranges
//!                 only after all its registers were decided
//!   nothing       is made for an attempt whose record has gone
//! ```
//! The witness compares every read with all versions that ever existed, so the collected ones are kept here.

use super::MAX_FINDINGS;
use super::registers::ObservedRegisters;
use super::replicas::ObservedReplicas;
use crate::simulation::ClusterState;
use bytes::Bytes;
use quorate::sql::catalog::{Descriptor, IndexId};
use quorate::sql::exec::catalog::store::descriptor_key;
use quorate::sql::row::TableKeyPrefix;
use quorate_storage::keys::{CATALOG_PREFIX, END_PREFIX, unescape_terminated};
use quorate_storage::{Keyspace, Op};
use quorate_txn::api::RegisterState;
use quorate_txn::mvcc::{decode_history, decode_newest, history_id, newest_id, piece};
use quorate_txn::record::{IN_PLACE_ID_KEY_SUFFIX, RecordHeader, attempt_of_key};
use quorate_txn::{Attempt, TxnId};
use std::collections::{BTreeMap, BTreeSet};

/// All versions and decisions that any node ever wrote.
#[derive(Debug, Default)]
pub(super) struct CollectedWrites {
    versions: BTreeMap<Vec<u8>, BTreeMap<TxnId, Option<Bytes>>>,
    decisions: BTreeMap<Vec<u8>, (Attempt, Option<TxnId>)>,
    /// The IDs under which attempts have written rows in place, and those of them that are aborted.
    filled: BTreeMap<Attempt, TxnId>,
    aborted: BTreeSet<TxnId>,
    gone: BTreeSet<(Vec<u8>, TxnId)>,
    forgotten: BTreeSet<Vec<u8>>,
    /// The indexes that were freed, each with its storage ID and the lowest floor at which it was.
    freed: BTreeMap<(u32, u32), TxnId>,
    findings: Vec<String>,
}

impl CollectedWrites {
    /// Node `node` writes a batch, which `replicas` and `registers` have seen.
    pub(super) fn writes(&mut self, node: u64, ops: &[Op], replicas: &ObservedReplicas, registers: &ObservedRegisters) {
        for (place, op) in ops.iter().enumerate() {
            let found = match op {
                Op::Put { keyspace: Keyspace::Data, key, value } if is_ours(key) => self.newest(key, value),
                Op::Put { keyspace: Keyspace::History, key, value } => self.older(key, value),
                Op::Put { keyspace: Keyspace::Record, key, value } => self.record(key, value),
                Op::Delete { keyspace: Keyspace::History, key }
                    if ops[..place].last().is_some_and(|put| restores(put, key)) =>
                {
                    None
                }
                Op::Delete { keyspace: keyspace @ (Keyspace::Data | Keyspace::History), key }
                    if self.is_freed(node, *keyspace, key, replicas) =>
                {
                    None
                }
                Op::Delete { keyspace: Keyspace::History, key } => self.version_goes(node, key, replicas),
                Op::Delete { keyspace: Keyspace::Data, key } if is_ours(key) => {
                    self.tombstone_goes(node, key, replicas)
                }
                Op::Delete { keyspace: Keyspace::Record, key } => self.record_goes(node, key, replicas, registers),
                _ => None,
            };
            if self.findings.len() < MAX_FINDINGS {
                self.findings.extend(found.map(|found| format!("n{node} {found}")));
            }
        }
    }

    pub(super) fn take(&mut self) -> Vec<String> {
        let listed = self.freed.iter().filter(|(index, floor)| self.is_listed(**index, **floor));
        let listed: Vec<String> =
            listed.map(|(index, _)| format!("index {index:?} is in use after it was freed")).collect();
        [std::mem::take(&mut self.findings), listed].concat()
    }

    /// Adds the collected versions and decisions to the final state.
    pub(super) fn complete(&self, state: &mut ClusterState) {
        for (key, id) in &self.gone {
            if let Some(value) = self.versions.get(key).and_then(|versions| versions.get(id)) {
                state.version(key, *id, value.clone());
            }
        }
        for (attempt, outcome) in self.forgotten.iter().filter_map(|key| self.decisions.get(key)) {
            state.decided(*attempt, *outcome);
        }
    }

    fn newest(&mut self, key: &[u8], value: &[u8]) -> Option<String> {
        let version =
            decode_newest(&Bytes::copy_from_slice(value)).ok().filter(|version| !self.aborted.contains(&version.id))?;
        self.versions.entry(key.to_vec()).or_default().insert(version.id, version.value);
        None
    }

    fn older(&mut self, engine_key: &[u8], value: &[u8]) -> Option<String> {
        let (key, _) = unescape_terminated(engine_key)?;
        let value = decode_history(&Bytes::copy_from_slice(value)).ok()?;
        self.versions.entry(key).or_default().insert(history_id(engine_key).ok()?, value);
        None
    }

    fn record(&mut self, engine_key: &[u8], value: &[u8]) -> Option<String> {
        if let Some(attempt) = engine_key.strip_suffix(&[IN_PLACE_ID_KEY_SUFFIX]).and_then(attempt_of_key) {
            self.filled.insert(attempt, newest_id(value).ok()?);
        }
        let attempt = attempt_of_key(engine_key)?;
        let core = RecordHeader::decode(value).ok()?.core;
        if let Some(id) = self.filled.get(&attempt).filter(|_| core.state == RegisterState::Aborted)
            && self.aborted.insert(*id)
        {
            self.versions.values_mut().for_each(|versions| drop(versions.remove(id)));
        }
        let outcome = (core.state == RegisterState::Committed).then_some(core.commit_id);
        if core.state.is_decided() {
            self.decisions.insert(engine_key.to_vec(), (attempt, outcome));
        }
        None
    }

    /// Whether a batch only deletes versions of indexes that the catalog no longer has.
    pub(super) fn is_discard(&self, node: u64, ops: &[Op], replicas: &ObservedReplicas) -> bool {
        ops.iter().all(|op| match op {
            Op::Delete { keyspace: keyspace @ (Keyspace::Data | Keyspace::History | Keyspace::Values), key } => {
                in_index(node, *keyspace, key, replicas).is_some_and(|(_, index, floor)| !self.is_listed(index, floor))
            }
            _ => false,
        })
    }

    /// Whether a key belongs to an index that may be freed; if so, its versions count as gone.
    fn is_freed(&mut self, node: u64, keyspace: Keyspace, engine_key: &[u8], replicas: &ObservedReplicas) -> bool {
        let Some((key, (table, index), floor)) = in_index(node, keyspace, engine_key, replicas) else { return false };
        // An index that is being built has only versions above the floor, and an undo of one is no freeing.
        let versions = self.versions.get(&key).into_iter().flat_map(BTreeMap::keys).copied().collect::<Vec<TxnId>>();
        if versions.last().is_none_or(|newest| *newest > floor) || self.is_listed((table, index), floor) {
            return false;
        }
        self.freed.entry((table, index)).and_modify(|known| *known = floor.min(*known)).or_insert(floor);
        self.gone.extend(versions.into_iter().map(|id| (key.clone(), id)));
        true
    }

    /// Whether the catalog has an index with this storage ID at `floor` or later.
    fn is_listed(&self, (storage, index): (u32, u32), floor: TxnId) -> bool {
        let (first, last) = if TableKeyPrefix::is_group(storage) { (0, u32::MAX) } else { (storage, storage) };
        let tables = self.versions.range(descriptor_key(first)..=descriptor_key(last));
        let mut seen =
            tables.flat_map(|(_, all)| all.range(..=floor).next_back().into_iter().chain(all.range(floor..)));
        seen.any(|(_, stored)| match stored.as_deref().map(Descriptor::from_bytes) {
            Some(Ok(Descriptor::Table(table))) => table.index(IndexId(index)).is_some(),
            _ => false,
        })
    }

    fn version_goes(&mut self, node: u64, engine_key: &[u8], replicas: &ObservedReplicas) -> Option<String> {
        let ((key, _), id) = (unescape_terminated(engine_key)?, history_id(engine_key).ok()?);
        let floor = replicas.floors(node, &key)?.0;
        self.gone.insert((key.clone(), id));
        let newer = self.versions.get(&key)?.range(id..).nth(1).map(|(newer, _)| *newer);
        let garbage = newer.is_some_and(|newer| newer <= floor) || piece::looks_like_piece_key(&key) && id <= floor;
        (!garbage).then(|| format!("deletes {} at {id}, which a read at {floor} sees", key.escape_ascii()))
    }

    fn tombstone_goes(&mut self, node: u64, key: &[u8], replicas: &ObservedReplicas) -> Option<String> {
        let floor = replicas.floors(node, key)?.0;
        let (id, value) = self.versions.get(key)?.range(..=floor).next_back()?;
        self.gone.insert((key.to_vec(), *id));
        value.is_some().then(|| format!("deletes {} at {id}, which is no tombstone", key.escape_ascii()))
    }

    fn record_goes(
        &mut self,
        node: u64,
        key: &[u8],
        replicas: &ObservedReplicas,
        registers: &ObservedRegisters,
    ) -> Option<String> {
        let attempt = attempt_of_key(key)?;
        let floor = replicas.floors(node, &unescape_terminated(key)?.0)?.1;
        self.forgotten.insert(key.to_vec());
        let Some((_, outcome)) = self.decisions.get(key) else {
            return Some(format!("forgets attempt {attempt}, which is not decided"));
        };
        if attempt.birth >= floor {
            return Some(format!("forgets attempt {attempt}, born at {}, not below {floor}", attempt.birth));
        }
        let is_passed =
            |key: &[u8]| unescape_terminated(key).is_some_and(|(key, _)| replicas.has_passed(&key, attempt.birth));
        (outcome.is_some() && !registers.are_all_decided(attempt, key, is_passed))
            .then(|| format!("forgets attempt {attempt}, which was committed, before all know it"))
    }
}

/// The user key of a version, with its storage ID and index, and the history floor of its range on `node`.
fn in_index(
    node: u64,
    keyspace: Keyspace,
    engine_key: &[u8],
    replicas: &ObservedReplicas,
) -> Option<(Vec<u8>, (u32, u32), TxnId)> {
    let older = unescape_terminated(engine_key).filter(|_| keyspace != Keyspace::Data);
    let key = older.map_or_else(|| engine_key.to_vec(), |(key, _)| key);
    let (table, index, _) = TableKeyPrefix::parse(&key)?;
    let (floor, _) = replicas.floors(node, &key)?;
    Some((key, (table, index), floor))
}

/// Whether a key of Data is one of the transactional map's.
fn is_ours(key: &[u8]) -> bool {
    key.first().is_some_and(|first| (CATALOG_PREFIX..END_PREFIX).contains(first))
}

/// Whether `op` makes the version under a key of History the newest one.
fn restores(op: &Op, engine_key: &[u8]) -> bool {
    let Op::Put { keyspace: Keyspace::Data, key, value } = op else { return false };
    unescape_terminated(engine_key).is_some_and(|(of, _)| of == *key)
        && history_id(engine_key).ok() == newest_id(value).ok()
}
