//! Joins the record of a commit with its versions, and so finds the old and the new row of each operation.
//!
//! ```text
//!   by key, then time    version        time 3: new      time 8: old, was b      time 8: new
//!   the key's rows       none ─► c      none ─► b        b                       ─► c
//!
//!   by time and place    3: insert b    8: update b to c
//! ```
//! The new row of an operation is the old row of the next one on its key, or else the version. Both sorts may use the disk.
//!
//! A version may differ from the first operation's old row, or have no operation: the transaction wrote it before it knew of a
//! publication, or has no record. That difference is the key's *net change*.
//!
//! A statement that moves rows needs those of its moment. They are the rows of the commit, except where a later operation has changed
//! them. For such keys the join leaves *corrections* among the operations.

use super::reader::{CommitReader, IndexRowCursor};
use crate::dml::record::format::{
    BatchPosition, KeyEffect, RecordedEntry, RowOperationsEntry, RowSide, corrupt_record_error,
};
use crate::spill::{ExternalSorter, SortedCursor, SpillBudget};
use bincode::{Decode, Encode};
use bytes::{Buf, Bytes};
use quorate_net::codec;
use quorate_storage::large_value::LargeRow;
use quorate_txn::{Client, TxnId};
use quorate_types::error::{Error, Result};
use quorate_types::row::TableKeyPrefix;
use std::collections::BTreeMap;

/// The bytes behind a row's key in the first sort: the time, and whether the row is the new one.
const TIME_SUFFIX_BYTES: usize = size_of::<u64>() + 1;

/// A stored row, if the key has one.
pub(super) type RowState = Option<Vec<u8>>;
/// A table and one of its primary indexes.
pub(super) type TableAndIndexId = (u32, u32);

/// An insert, update or delete.
pub(super) struct ReplayedOperation {
    pub time: u64,
    pub table: u32,
    pub origin: OperationOrigin,
    pub phase: UpdatePhase,
    pub old: RowState,
    pub new: RowState,
}

/// The cause of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(super) enum OperationOrigin {
    Dml,
    /// A schema change fills a new column in.
    Fill,
    Rewrite,
}

/// An update that is [split](BatchPosition::is_split) comes twice.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) enum UpdatePhase {
    Whole,
    Early,
    Late,
}

/// A need for the rows that an index has at a time. `number` tells it from others of that time.
#[derive(Clone, Copy)]
pub(super) struct IndexSnapshotRequest {
    pub time: u64,
    pub number: u64,
}

/// A value of the first sort.
#[derive(Encode, Decode)]
enum KeySortedValue {
    Version(RowState, RowState),
    /// With [`KeyEffect::overwritten`].
    Old(OperationOrigin, BatchPosition, RowState),
    New(OperationOrigin, BatchPosition),
}

/// A value of the second sort.
#[derive(Encode, Decode)]
enum TimeSortedValue {
    Row { table: u32, origin: OperationOrigin, phase: UpdatePhase, is_new: bool, row: Vec<u8> },
    Correction(RowState),
}

/// The join of one commit.
pub(super) struct CommitReplay {
    client: Client,
    id: TxnId,
    by_key: SortedCursor,
    by_time: ExternalSorter,
    watches: BTreeMap<TableAndIndexId, Vec<IndexSnapshotRequest>>,
    /// The table of each index in the first sort.
    tables: BTreeMap<u32, u32>,
    /// The rows before and after the commit, for keys whose version is not at hand.
    around: [Option<IndexRowCursor>; 2],
}

/// The operations of a commit, in order.
pub(super) struct CommitOperations(SortedCursor);

fn decode<T: Decode<()>>(bytes: &[u8]) -> Result<T> {
    codec::decode(bytes, usize::MAX).map_err(|_| Error::internal("a sorted operation cannot be read"))
}

impl IndexSnapshotRequest {
    fn prefix(self) -> Vec<u8> {
        [self.time, self.number].map(u64::to_be_bytes).concat()
    }
}

impl CommitReplay {
    /// Takes the changes of a commit. Versions are kept only where `with_net_changes` gives a table for their storage ID and
    /// index, and the record only of the tables that `may_be_sent`.
    pub async fn read(
        (commits, id): (&mut CommitReader, TxnId),
        spills: [SpillBudget; 2],
        with_net_changes: impl Fn(u32, u32) -> Option<u32>,
        may_be_sent: impl Fn(u32) -> bool,
        watches: BTreeMap<TableAndIndexId, Vec<IndexSnapshotRequest>>,
    ) -> Result<CommitReplay> {
        let (client, [mut by_key, by_time]) = (commits.client.clone(), spills.map(ExternalSorter::new));
        let mut tables = BTreeMap::new();
        while let Some(change) = commits.next_change_of_commit(id).await? {
            let Some((storage, index, _)) = TableKeyPrefix::parse(&change.key) else { continue };
            if let Some(entries) = change.entries() {
                for entry in RecordedEntry::decode_all(entries)? {
                    let RecordedEntry::Rows(rows) = entry else { return Err(corrupt_record_error()) };
                    if may_be_sent(rows.table) {
                        tables.extend(rows.converted_from.into_iter().chain([rows.index]).map(|it| (it, rows.table)));
                        add_key_effects(&mut by_key, storage, rows)?;
                    }
                }
            } else if let Some(table) = with_net_changes(storage, index) {
                tables.insert(index, table);
                let version = KeySortedValue::Version(change.old.map(Vec::from), change.value.map(Vec::from));
                by_key.push(&[&change.key[..], &[0; TIME_SUFFIX_BYTES]].concat(), &codec::encode(&version))?;
            }
            by_key.spill_if_needed().await?;
        }
        Ok(CommitReplay { client, id, by_key: by_key.finish().await?, by_time, watches, tables, around: [None, None] })
    }

    /// Joins keys up to the next one that has a net change. Returns its index, and its old and new row.
    pub async fn next_net_change(&mut self) -> Result<Option<(TableAndIndexId, RowState, RowState)>> {
        while let Some((key, _)) = self.by_key.current() {
            let key = key[..key.len() - TIME_SUFFIX_BYTES].to_vec();
            let (_, index, _) = TableKeyPrefix::parse(&key).ok_or_else(corrupt_record_error)?;
            let table = *self.tables.get(&index).ok_or_else(corrupt_record_error)?;
            if let Some((old, new)) = self.replay_key(&key, (table, index)).await? {
                return Ok(Some(((table, index), old, new)));
            }
        }
        Ok(None)
    }

    /// Ends the join, after the last net change.
    pub async fn finish(self) -> Result<CommitOperations> {
        Ok(CommitOperations(self.by_time.finish().await?))
    }

    /// Follows one key through the transaction, and returns its net change.
    async fn replay_key(&mut self, key: &[u8], index: TableAndIndexId) -> Result<Option<(RowState, RowState)>> {
        let (mut version, mut net) = (None, None);
        // The time of the last touch, and the operation that waits for its new row.
        let (mut since, mut waiting) = (None, None);
        while let Some((time, keyed)) = self.next_value_of_key(key).await? {
            let (origin, place, overwritten, is_new) = match keyed {
                KeySortedValue::Version(old, new) => {
                    version = Some((old, new));
                    continue;
                }
                KeySortedValue::Old(origin, place, overwritten) => (origin, place, overwritten, false),
                KeySortedValue::New(origin, place) => (origin, place, None, true),
            };
            let state = if is_new { None } else { self.old_row(key, overwritten.as_deref(), version.as_ref()).await? };
            if since.is_none() && (is_new || overwritten.is_some()) {
                net = Some((version.as_ref().and_then(|(old, _)| old.clone()), state.clone()));
            }
            if let Some(earlier) = waiting.take() {
                self.add_row(earlier, true, state.as_deref())?;
            }
            self.record_state_for_watches(key, index, since.replace(time).unwrap_or(0)..time, state.as_deref())?;
            let operation = (time, index.0, origin, place);
            if is_new {
                waiting = Some(operation);
            } else {
                self.add_row(operation, false, state.as_deref())?;
            }
            self.by_time.spill_if_needed().await?;
        }
        if since.is_none() {
            return Ok(version);
        }
        if let Some(operation) = waiting {
            let row = match version {
                Some((_, new)) => new,
                None => self.stored_row(key, true).await?,
            };
            self.add_row(operation, true, row.as_deref())?;
            self.by_time.spill_if_needed().await?;
        }
        Ok(net.filter(|(old, new)| old.is_some() || new.is_some()))
    }

    /// Takes the next value of the first sort with its time, if it belongs to `key`.
    async fn next_value_of_key(&mut self, key: &[u8]) -> Result<Option<(u64, KeySortedValue)>> {
        let Some((own, value)) = self.by_key.current() else { return Ok(None) };
        let Some(mut time) = own.strip_prefix(key).filter(|rest| rest.len() == TIME_SUFFIX_BYTES) else {
            return Ok(None);
        };
        let next = (time.get_u64(), decode(value)?);
        self.by_key.advance().await.map(|()| Some(next))
    }

    /// The old row of an operation, with all its large values.
    async fn old_row(
        &mut self,
        key: &[u8],
        overwritten: Option<&[u8]>,
        version: Option<&(RowState, RowState)>,
    ) -> Result<RowState> {
        let lacking = overwritten.and_then(LargeRow::parse).filter(|row| row.unattached().next().is_some());
        if overwritten.is_some() && lacking.is_none() {
            return Ok(overwritten.map(Vec::from));
        }
        let committed = match version {
            Some((old, _)) => old.clone(),
            None => self.stored_row(key, false).await?,
        };
        let Some(lacking) = lacking else { return Ok(committed) };
        // A write refers only to the values of the version that it replaces.
        let values = || committed.as_deref().and_then(LargeRow::parse).into_iter().flat_map(LargeRow::attached);
        Ok(Some(lacking.with_values(|wanted| values().find(|(own, _)| *own == wanted).map(|(_, value)| value))))
    }

    /// The row of a key before the commit, or after it.
    async fn stored_row(&mut self, key: &[u8], is_after: bool) -> Result<RowState> {
        let (storage, index, _) = TableKeyPrefix::parse(key).ok_or_else(corrupt_record_error)?;
        let (id, rows) = (TxnId(self.id.0 - u64::from(!is_after)), &mut self.around[usize::from(is_after)]);
        rows.take_if(|rows| !rows.span.contains(key));
        let rows =
            rows.get_or_insert_with(|| IndexRowCursor::new(&self.client, id, TableKeyPrefix::span(storage, index)));
        Ok(rows.seek(key).await?.map(Vec::from))
    }

    fn add_row(
        &mut self,
        operation: (u64, u32, OperationOrigin, BatchPosition),
        is_new: bool,
        row: Option<&[u8]>,
    ) -> Result<()> {
        let ((time, table, origin, place), Some(row)) = (operation, row) else { return Ok(()) };
        let phases: &[_] = match place.is_split {
            true => &[(UpdatePhase::Early, place.before_dependents()), (UpdatePhase::Late, place)],
            false => &[(UpdatePhase::Whole, place)],
        };
        for &(phase, BatchPosition { slot, depth, number, .. }) in phases {
            let key = [time, slot, depth, number, table.into()].map(u64::to_be_bytes);
            let value = TimeSortedValue::Row { table, origin, phase, is_new, row: row.to_vec() };
            self.by_time.push(key.as_flattened(), &codec::encode(&value))?;
        }
        Ok(())
    }

    /// Notes the state that a key has during these times, for the watches among them.
    fn record_state_for_watches(
        &mut self,
        key: &[u8],
        index: TableAndIndexId,
        times: std::ops::Range<u64>,
        state: Option<&[u8]>,
    ) -> Result<()> {
        for watch in self.watches.get(&index).into_iter().flatten().filter(|watch| times.contains(&watch.time)) {
            self.by_time.push(
                &[&watch.prefix(), key].concat(),
                &codec::encode(&TimeSortedValue::Correction(state.map(Vec::from))),
            )?;
        }
        Ok(())
    }
}

fn add_key_effects(by_key: &mut ExternalSorter, storage: u32, entry: RowOperationsEntry) -> Result<()> {
    let RowOperationsEntry { time, table: _, index, converted_from, touches } = entry;
    let origin = converted_from.map_or(OperationOrigin::Dml, |from| {
        if from == index { OperationOrigin::Fill } else { OperationOrigin::Rewrite }
    });
    let prefixes = [converted_from.unwrap_or(index), index].map(|index| TableKeyPrefix::prefix(storage, index));
    for KeyEffect { side, place, key, overwritten } in touches {
        let mut push = |is_new: bool, keyed: KeySortedValue| {
            let key = [&prefixes[usize::from(is_new)][..], &key, &time.to_be_bytes(), &[u8::from(is_new)]].concat();
            by_key.push(&key, &codec::encode(&keyed))
        };
        if side != RowSide::New {
            push(false, KeySortedValue::Old(origin, place, overwritten))?;
        }
        if side != RowSide::Old {
            push(true, KeySortedValue::New(origin, place))?;
        }
    }
    Ok(())
}

impl CommitOperations {
    /// Takes the next operation, if it precedes a time.
    pub async fn next_before(&mut self, end: u64) -> Result<Option<ReplayedOperation>> {
        let (mut operation, mut own_key) = (None::<ReplayedOperation>, Vec::new());
        while let Some((key, value)) = self.0.current() {
            let time = { key }.try_get_u64().map_err(|_| corrupt_record_error())?;
            if time >= end || operation.is_some() && own_key != key {
                break;
            }
            if let TimeSortedValue::Row { table, origin, phase, is_new, row } = decode(value)? {
                key.clone_into(&mut own_key);
                let ReplayedOperation { old, new, .. } =
                    operation.get_or_insert(ReplayedOperation { time, table, origin, phase, old: None, new: None });
                *if is_new { new } else { old } = Some(row);
            }
            self.0.advance().await?;
        }
        Ok(operation)
    }

    /// The next row that an index has at the time of a watch. `rows` are those of the commit, and all earlier operations are taken.
    pub async fn next_row(&mut self, rows: &mut IndexRowCursor, watch: IndexSnapshotRequest) -> Result<Option<Bytes>> {
        let prefix = watch.prefix();
        loop {
            let stored = rows.peek().await?;
            let Some((key, value)) = self.0.current() else { return rows.next().await };
            let mut state = None;
            if *key >= *prefix {
                let is_next = |key: &&[u8]| stored.as_deref().is_none_or(|stored| *key <= stored);
                let Some(key) = key.strip_prefix(&prefix[..]).filter(is_next) else { return rows.next().await };
                let TimeSortedValue::Correction(corrected) = decode(value)? else { return Err(corrupt_record_error()) };
                if stored.as_deref() == Some(key) {
                    rows.next().await?;
                }
                state = corrected;
            }
            self.0.advance().await?;
            if let Some(row) = state {
                return Ok(Some(row.into()));
            }
        }
    }
}
