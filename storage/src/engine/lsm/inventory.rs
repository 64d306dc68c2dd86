//! The list of tables that make up the state, as plain data, and the edits that change it.
//!
//! ```text
//!   edit        of a flush:       batch 90, added 7, 8        everything up to batch 90 is in tables
//!               of a compaction:  removed 3, 4, 7, added 9
//!               of a move:        moved 9 to level 5          no byte is copied
//!                of a discard:     discarded data [k, m)       tables inside are dropped, others remember the span
//! ```
//! The manifest is the list of the edits, so that a crash leaves the inventory after one of them.

use crate::engine::subtract_span;
use crate::{Error, Keyspace, Span};
use bincode::{Decode, Encode};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The metadata of a table that is available without opening it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct TableRecord {
    pub(super) keyspace: Keyspace,
    /// 0 for tables that may overlap, newest first; in each of the others no two tables share a key.
    pub(super) level: u8,
    /// Newest batch in it: orders the tables of level 0.
    pub(super) newest: u64,
    /// The checksum of the whole file, computed by lsm-tree.
    pub(super) checksum: u128,
    pub(super) bytes: u64,
    pub(super) smallest: Vec<u8>,
    pub(super) greatest: Vec<u8>,
    /// Spans that were discarded after the table was written; its entries in them are ignored.
    pub(super) gone: Vec<Span>,
}

impl TableRecord {
    /// Whether the table's keys overlap `span`.
    pub(super) fn overlaps(&self, span: &Span) -> bool {
        self.smallest < span.end && span.start <= self.greatest
    }

    /// The parts of `span` that are not discarded, in order.
    pub(super) fn undiscarded_parts(&self, span: &Span) -> Vec<Span> {
        self.gone.iter().fold(vec![span.clone()], subtract_span)
    }

    /// The span from its smallest key to its greatest.
    pub(super) fn bounds(&self) -> Span {
        Span::new(self.smallest.clone(), Span::point(&self.greatest).end)
    }

    /// The table after `span` was discarded; `None` if nothing is left of it.
    pub(super) fn after_discard(&self, span: &Span) -> Option<TableRecord> {
        let mut left = self.clone();
        if !self.gone.iter().any(|gone| gone.covers(span)) {
            left.gone.retain(|gone| !span.covers(gone));
            left.gone.push(span.clone());
        }
        (!left.undiscarded_parts(&self.bounds()).is_empty()).then_some(left)
    }
}

/// A change of the inventory. The parts take effect in the order of the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct InventoryEdit {
    /// All batches up to this one are in tables; 0 if that has not changed.
    pub(super) batch: u64,
    pub(super) removed: Vec<u64>,
    /// Tables with their new level.
    pub(super) moved: Vec<(u64, u8)>,
    pub(super) discarded: Vec<(Keyspace, Span)>,
    pub(super) added: Vec<(u64, TableRecord)>,
}

/// The tables of the state, by number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TableInventory {
    /// All batches up to this one are in the tables, and no other.
    pub(super) batch: u64,
    pub(super) tables: BTreeMap<u64, Arc<TableRecord>>,
}

impl TableInventory {
    /// Applies an edit.
    ///
    /// # Errors
    /// [`Error::Damaged`] if it names a table that is not there.
    pub(super) fn apply(&mut self, edit: &InventoryEdit) -> Result<(), Error> {
        let missing = |id: &u64| Error::Damaged(format!("the manifest changes table {id}, which it does not hold"));
        self.batch = self.batch.max(edit.batch);
        for id in &edit.removed {
            self.tables.remove(id).ok_or_else(|| missing(id))?;
        }
        for (id, level) in &edit.moved {
            let record = self.tables.get_mut(id).ok_or_else(|| missing(id))?;
            *record = Arc::new(TableRecord { level: *level, ..TableRecord::clone(record) });
        }
        for (keyspace, span) in &edit.discarded {
            self.discard(*keyspace, span);
        }
        self.tables.extend(edit.added.iter().map(|(id, record)| (*id, Arc::new(record.clone()))));
        Ok(())
    }

    fn discard(&mut self, keyspace: Keyspace, span: &Span) {
        self.tables.retain(|_, record| {
            if record.keyspace != keyspace || !record.overlaps(span) {
                return true;
            }
            let left = record.after_discard(span);
            let remains = left.is_some();
            if let Some(left) = left {
                *record = Arc::new(left);
            }
            remains
        });
    }

    /// The edit that makes this inventory out of an empty one.
    pub(super) fn as_edit(&self) -> InventoryEdit {
        let added = self.tables.iter().map(|(id, record)| (*id, TableRecord::clone(record))).collect();
        InventoryEdit { batch: self.batch, added, ..InventoryEdit::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(smallest: &str, greatest: &str) -> TableRecord {
        let (smallest, greatest) = (smallest.into(), greatest.into());
        let (keyspace, gone) = (Keyspace::Data, Vec::new());
        TableRecord { keyspace, level: 0, newest: 1, checksum: 1, bytes: 1, smallest, greatest, gone }
    }

    #[test]
    fn a_discarded_span_takes_tables_or_parts_of_them() {
        let mut inventory = TableInventory::default();
        let added = vec![(1, record("a", "c")), (2, record("d", "f")), (3, record("g", "k"))];
        inventory.apply(&InventoryEdit { added, ..InventoryEdit::default() }).unwrap();
        let discarded = vec![(Keyspace::Data, Span::new("c", "h")), (Keyspace::Lock, Span::new("a", "z"))];
        inventory.apply(&InventoryEdit { discarded, ..InventoryEdit::default() }).unwrap();
        assert_eq!(inventory.tables.keys().copied().collect::<Vec<_>>(), [1, 3]);
        let all = Span::new("", "z");
        assert_eq!(inventory.tables[&1].undiscarded_parts(&all), [Span::new("", "c"), Span::new("h", "z")]);
        let discarded = vec![(Keyspace::Data, Span::new("i", "l")), (Keyspace::Data, Span::new("h", "i"))];
        inventory.apply(&InventoryEdit { discarded, ..InventoryEdit::default() }).unwrap();
        assert_eq!(inventory.tables.keys().copied().collect::<Vec<_>>(), [1], "nothing is left of 3");
        let mut again = TableInventory::default();
        again.apply(&inventory.as_edit()).unwrap();
        assert_eq!(again, inventory);
        assert!(inventory.apply(&InventoryEdit { removed: vec![3], ..InventoryEdit::default() }).is_err());
    }
}
