//! The columns that an UPDATE *copies*: nothing looks at them, so they go from the stored row to the new one as bytes.
//!
//! ```text
//!   UPDATE stock SET quantity = 5, sold = sold + 1 WHERE id = 7
//!
//!   column      id        quantity      sold       name      notes
//!               decoded   only set      decoded    copied    copied
//!   old row     7         NULL          40         stored    NULL
//!   new row     7         5             41         stored    NULL
//! ```
//! The stored row travels as a `bytea` in the place of one copied column, the *carrier*, which has another type. So each row says
//! itself whether it is partial. One with large values is decoded whole, and `carried.rs` applies to it.
//!
//! A column that the stored row lacks stays absent, so it still means its default. The values of dropped columns are left behind.
//!
//! An UPDATE decodes whole rows if it has a join or a subquery, fires a trigger, sets the primary key or the partition
//! key, or may touch several partitions.
//!
//! Invariant: no index, constraint, policy, trigger or expression of the statement reads a column that is not decoded.

use super::TableLayout;
use super::carried::ColumnUsage;
use crate::keys::{PartialDecoding, ScanLayout};
use quorate_planner::plan::{Scan, Update};
use quorate_types::error::Result;
use quorate_types::row::{EncodedRow, RowWriter};
use quorate_types::{Type, Value};

/// The copied columns of a table.
#[derive(Clone, Debug)]
pub struct CopiedColumns {
    /// By the position of a column.
    is_copied: Vec<bool>,
    carrier: usize,
}

impl CopiedColumns {
    /// Makes the scan that is the source of an update decode only the columns that are read. Returns those that are copied, if any.
    pub fn of_update(update: &Update, scan: &Scan, layout: &mut ScanLayout) -> Option<CopiedColumns> {
        let (columns, stored) = (&update.table.columns, update.rules.single_storage_table_rules()?);
        if scan.lock.is_none() || scan.nearest.is_some() || layout.width != columns.len() || update.table.view.is_some()
        {
            return None;
        }
        let mut usage = ColumnUsage::of_update(update);
        usage.add_reads(update.returning.iter().flatten().chain(&scan.filter));
        for rules in [&*update.rules, stored] {
            usage.add_write_rule_reads(rules)?;
            let indexed = rules.table.all_indexes().flat_map(|index| index.used_columns());
            usage.read.extend(indexed.filter_map(|column| rules.table.column_position(column)));
        }
        let ColumnUsage { read, set, .. } = usage;
        let is_copied = Vec::from_iter((0..columns.len()).map(|it| !read.contains(&it) && !set.contains(&it)));
        let can_carry =
            |place: &usize| is_copied[*place] && !matches!(columns[*place].ty, Type::Bytea | Type::Named(_));
        let carrier = (0..columns.len()).find(can_carry);
        let is_decoded = |slot: usize| read.contains(&slot) || carrier.is_none() && is_copied[slot];
        let decoded = layout.row_columns.iter().filter(|(_, slot, _)| is_decoded(*slot));
        layout.partial = Some(Box::new(PartialDecoding { columns: decoded.cloned().collect(), carrier }));
        Some(CopiedColumns { carrier: carrier?, is_copied })
    }
}

/// A row whose copied columns are still bytes.
#[derive(Clone, Copy)]
pub(crate) struct PartialRow<'r> {
    layout: &'r TableLayout,
    copied: &'r CopiedColumns,
    values: &'r [Value],
    stored: &'r [u8],
}

impl<'r> PartialRow<'r> {
    /// `None` if the row is whole.
    pub fn of(layout: &'r TableLayout, values: &'r [Value]) -> Option<PartialRow<'r>> {
        let copied = layout.copied.as_ref()?;
        let Value::Bytea(stored) = &values[copied.carrier] else { return None };
        Some(PartialRow { layout, copied, values, stored })
    }

    pub fn is_copied(self, place: usize) -> bool {
        self.copied.is_copied[place]
    }

    /// Appends its stored form.
    pub fn encode(self, out: &mut Vec<u8>) -> Result<()> {
        let (mut writer, mut stored) = (RowWriter::new(out), EncodedRow::new(self.stored)?);
        for (id, place, _) in &self.layout.all_columns {
            if self.is_copied(*place) {
                writer.copy(*id, &mut stored)?;
            } else {
                self.layout.push_column(&mut writer, (*id, *place), &self.values[*place]);
            }
        }
        Ok(())
    }

    /// The row with all its values.
    pub fn decode_whole_row(self) -> Result<Vec<Value>> {
        let mut whole = self.layout.decode(self.stored)?;
        for (place, value) in whole.iter_mut().enumerate().filter(|(place, _)| !self.is_copied(*place)) {
            value.clone_from(&self.values[place]);
        }
        Ok(whole)
    }
}
