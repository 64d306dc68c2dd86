//! Records the operations on published tables, as far as the versions of the commit cannot tell them.
//!
//! ```text
//!   statement                 entry                            versions
//!   INSERT (1, 'a')           new row at 1                     1: none
//!   UPDATE SET v = 'b'        both at 1; was (1, 'a')          2: none ─► (2, 'b')
//!   UPDATE SET id = 2         old row at 1, was (1, 'b')
//!                             new row at 2
//! ```
//! An entry names keys. It has a row only if the transaction overwrites its own, so the sender (`publish/replay.rs`) finds each new
//! row in the next entry of its key, or else in the version. The entries are part of the transaction's writes
//! ([`Transaction::record_operation`]), and so are undone with them.
//!
//! | file | what it does |
//! |---|---|
//! | `format.rs` | the entries, including those of changes of the catalog, which `ddl/record.rs` writes |
//! | `order.rs` | the order of operations that take keys from each other |
//! | `conversion.rs` | the values that a schema change converts or fills in |
//!
//! Invariant: once a transaction has recorded an operation on a table, it records all later ones, published or not.
//! Invariant: a batch is recorded before any of its rows is written.

mod conversion;
pub mod format;
mod order;

pub use conversion::{TableConversion, cast_row_to_version, is_converted};

use super::store::TableStore;
use crate::change::RowChange;
use crate::eval::Context;
use crate::layout::TableLayout;
use format::{BatchPosition, KeyEffect, RecordedEntry, RowOperationsEntry, RowSide};
use quorate_storage::Feature;
use quorate_txn::Transaction;
use quorate_txn::transaction::OperationRecordEntry;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::row::TableKeyPrefix;
use std::sync::atomic::Ordering;

/// Maximum bytes of the keys and rows in an entry, unless it has a single touch.
const MAX_ENTRY_BYTES: usize = 32 << 10;
/// The approximate bytes of a touch beside these.
const KEY_EFFECT_OVERHEAD_BYTES: usize = 12;

/// Whether the statement's writes to a table that stores rows are recorded.
#[inline]
pub(super) fn is_recorded(context: &Context<'_>, layout: &TableLayout) -> bool {
    let (txn, catalog) = (&*context.txn, &context.env.facts.catalog);
    let (known, version) = (layout.is_published.0.load(Ordering::Relaxed), catalog.version() + 1);
    // The transaction's own changes of the catalog have no version yet.
    let is_published = if known >> 1 == version && !txn.is_changing_catalog() {
        known & 1 == 1
    } else {
        // The sender reads the rows of CREATE TABLE AS from the table, which that statement's catalog lacks.
        let is_published = catalog.is_published(&layout.table) && catalog.table(layout.table.id).is_some();
        if !txn.is_changing_catalog() {
            layout.is_published.0.store(version << 1 | u64::from(is_published), Ordering::Relaxed);
        }
        is_published
    };
    is_published && context.client.version().has(Feature::OperationRecords) || txn.is_recording(layout.table.id.0)
}

/// Records a table's part of the batch that began at `time`. `numbers` orders its changes among those of other partitions.
pub(super) async fn record_batch(
    context: &mut Context<'_>,
    store: TableStore<'_>,
    time: u64,
    changes: &[RowChange],
    numbers: &[u64],
) -> Result<()> {
    let (layout, indexes) = (store.layout, &store.rules.indexes);
    let places = if order::may_need_reordering(layout, changes) {
        let mut computed = Vec::from(if indexes.is_empty() { &[] } else { changes });
        for change in &mut computed {
            if let RowChange::Update { old, .. } | RowChange::Delete(old) = change {
                interrupt::spend_and_yield(8).await?;
                layout.compute_index_values(context.env, indexes, old)?;
            }
        }
        order::order_changes(layout, indexes, if indexes.is_empty() { changes } else { &computed }, numbers).await?
    } else {
        numbers.iter().copied().map(BatchPosition::of).collect()
    };
    let mut recorder = RowChangeRecorder::new(layout, time, None);
    for (change, place) in changes.iter().zip(places) {
        interrupt::spend_and_yield(8).await?;
        let [old, new] = [change.before(), change.after()].map(|row| row.map(|row| layout.primary.row_key(row)));
        recorder.add(context.txn, old, new, place).await?;
    }
    recorder.flush(context.txn).await
}

/// Fills the entries of one table and one time.
struct RowChangeRecorder {
    entry: RowOperationsEntry,
    bytes: usize,
    /// A key of the last operation, which the transaction writes.
    neighbour: Vec<u8>,
}

impl RowChangeRecorder {
    fn new(layout: &TableLayout, time: u64, converted_from: Option<u32>) -> RowChangeRecorder {
        let (table, index) = (layout.table.id.0, layout.table.primary.id.0);
        let entry = RowOperationsEntry { time, table, index, converted_from, touches: Vec::new() };
        RowChangeRecorder { entry, bytes: 0, neighbour: Vec::new() }
    }

    /// Adds an operation by the keys of its old and new row.
    async fn add(
        &mut self,
        txn: &mut Transaction,
        old: Option<Vec<u8>>,
        new: Option<Vec<u8>>,
        place: BatchPosition,
    ) -> Result<()> {
        let sides = if old == new {
            [(RowSide::Both, &old), (RowSide::New, &None)]
        } else {
            [(RowSide::Old, &old), (RowSide::New, &new)]
        };
        for (side, key) in sides {
            let Some(key) = key else { continue };
            let overwritten = if side == RowSide::New { None } else { txn.own_written_value(key)?.map(Vec::from) };
            let bytes = KEY_EFFECT_OVERHEAD_BYTES + key.len() + overwritten.as_ref().map_or(0, Vec::len);
            if self.bytes + bytes > MAX_ENTRY_BYTES {
                self.flush(txn).await?;
            }
            // A rewrite writes no old key.
            self.neighbour.clone_from(new.as_ref().unwrap_or(key));
            let key = TableKeyPrefix::parse(key).map(|(.., columns)| columns.to_vec()).unwrap_or_default();
            self.entry.touches.push(KeyEffect { side, place, key, overwritten });
            self.bytes += bytes;
        }
        Ok(())
    }

    async fn flush(&mut self, txn: &mut Transaction) -> Result<()> {
        if self.entry.touches.is_empty() {
            return Ok(());
        }
        let entry = RowOperationsEntry { touches: std::mem::take(&mut self.entry.touches), ..self.entry };
        let (subject, is_whole) = (entry.table, entry.converted_from.is_none());
        let is_evident = is_whole && matches!(entry.touches[..], [KeyEffect { overwritten: None, .. }]);
        let bytes = RecordedEntry::Rows(entry).to_bytes()?;
        txn.record_operation(OperationRecordEntry { subject, neighbour: &self.neighbour, bytes: &bytes, is_evident });
        self.bytes = 0;
        Ok(txn.spill_if_needed().await?)
    }
}
