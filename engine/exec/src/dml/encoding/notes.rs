//! The writers' part of a vector index: one note for each row whose vector comes, changes or goes. The worker (`cells/`) files the
//! notes later, so a writer reads nothing of the index, and writers of different rows never conflict.
//!
//! Invariant: the stamps of a row's notes rise with their commits. A stamp is its writer's S, and that writer commits only if the row
//! has no version above it. So the stamp is at least the commit ID of the version before, which is above that version's stamp.
//! A build does not write the row, and has no place in this order: its stamp is 0, below that of any writer.

use crate::cells::VectorIndexLayout;
use crate::change::RowChange;
use crate::dml::store::{WRITE_BATCH_FLUSH_BYTES, flush};
use crate::keys::IndexLayout;
use crate::layout::{PairBuffer, TableLayout};
use quorate_storage::mutation::planted;
use quorate_txn::{Transaction, TxnId, WriteBatch};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};

impl IndexLayout {
    /// The vector by which this index holds a row.
    fn vector<'r>(&self, space: &VectorIndexLayout, row: &'r [Value]) -> Option<&'r Value> {
        Some(&row[self.columns.first()?.place]).filter(|vector| self.has_entry_for(row) && space.is_indexable(vector))
    }

    /// Sets the pair to the note that a build writes for a row. Returns whether this is a vector index that holds the row.
    pub(super) fn encode_build_note(&self, pair: &mut PairBuffer, primary: &IndexLayout, row: &[Value]) -> bool {
        let Some(space) = self.space.as_deref() else { return false };
        let Some(vector) = self.vector(space, row) else { return false };
        let stamp = TxnId(if planted("build-note-last") { u64::MAX } else { 0 });
        *pair = space.encode_note(stamp, &key_of(primary, row), Some(vector));
        true
    }

    /// The steps that the entries of a row cost, for [`interrupt::spend_and_yield`].
    pub fn interrupt_steps(&self, row: &[Value]) -> usize {
        let vector = self.space.as_ref().and(self.columns.first()).map(|column| &row[column.place]);
        8 + vector.map_or(0, |vector| quorate_types::named::base::vector::bytes(vector).len())
    }
}

fn key_of(primary: &IndexLayout, row: &[Value]) -> Vec<u8> {
    let mut key = Vec::new();
    primary.append_columns(row, &mut key);
    key
}

/// Writes the notes of changed rows into the vector index at `place`, and returns their number. The rows themselves must have been written.
pub(in crate::dml) async fn write(
    txn: &mut Transaction,
    layout: &TableLayout,
    (place, space): (usize, &VectorIndexLayout),
    changes: &[RowChange],
) -> Result<usize> {
    let (index, primary) = (&layout.secondary[place], &layout.primary);
    let places: Vec<usize> = index.key_positions().chain(primary.key_positions()).collect();
    let (mut batch, mut count) = (WriteBatch::default(), 0);
    if changes.iter().any(|change| change.after().is_none()) {
        txn.count_as_deletions(space.notes_span());
    }
    // Rows may exchange their keys, and a later note with the same key and stamp replaces the earlier one.
    for removes in if planted("note-removal-last") { [false, true] } else { [true, false] } {
        for change in changes {
            interrupt::spend_and_yield(index.interrupt_steps(change.row())).await?;
            let row = if removes { change.before() } else { change.after() };
            let Some((row, vector)) = row.and_then(|row| Some((row, index.vector(space, row)?))) else { continue };
            if change.leaves_unchanged(&places) {
                continue;
            }
            let key = key_of(primary, row);
            let replaces = |new: &[Value]| index.vector(space, new).is_some() && key_of(primary, new) == key;
            if removes && change.after().is_some_and(|new| replaces(new)) {
                continue;
            }
            // Under a deferred start, the ID is older than S.
            txn.resolve_deferred_start().await?;
            // An insert has read that its key is free, and any later version breaks that read.
            if change.before().is_some() && !planted("note-outrun") {
                txn.require_no_newer_version(&[primary.prefix.as_slice(), &key].concat());
            }
            let (key, value) = space.encode_note(txn.read_id(), &key, (!removes).then_some(vector));
            batch.push(&key, Some(&value));
            count += 1;
            flush(txn, &mut batch, WRITE_BATCH_FLUSH_BYTES).await?;
        }
        flush(txn, &mut batch, 0).await?;
    }
    Ok(count)
}
