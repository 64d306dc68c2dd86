//! Records the rows of which a schema change converts or fills in values, as updates of one batch.
//!
//! A value has changed if its text has. The consumer's table is assumed to have the new types, so an old row is compared and
//! named as a plain cast leaves it.

use super::format::{self, BatchPosition};
use super::{RowChangeRecorder, order};
use crate::Row;
use crate::change::RowChange;
use crate::eval::Env;
use crate::layout::TableLayout;
use quorate_planner::catalog::{ColumnId, Table};
use quorate_planner::plan::BoundIndex;
use quorate_txn::Transaction;
use quorate_types::error::Result;
use quorate_types::{CastKind, TypeContext, Value, cast, interrupt};

/// Maximum bytes of the updates of unique values that are kept to be ordered. Beyond it all of them are split.
const MAX_UNIQUE_UPDATE_BYTES: usize = 64 << 20;

/// A running conversion of a table.
pub struct TableConversion<'l> {
    old: &'l TableLayout,
    new: &'l TableLayout,
    recorder: RowChangeRecorder,
    /// The columns that may change.
    columns: Vec<ColumnId>,
    guarded: Vec<usize>,
    /// The number of updates so far.
    count: u64,
    /// The updates that may wait for each other, with only the `guarded` values.
    moving: Vec<RowChange>,
    /// The old key and the number of each of them.
    origins: Vec<(Vec<u8>, u64)>,
    moving_bytes: usize,
}

/// Whether a column has another text in the second row than in the first.
pub fn is_converted(column: ColumnId, rows: [(&Table, &[Value]); 2], types: &TypeContext) -> bool {
    let [old, new] = rows.map(|(table, row)| {
        let place = table.column_position(column).filter(|place| !row[*place].is_null())?;
        let mut text = String::new();
        row[place].write_text(table.columns[place].ty.base(), types, &mut text);
        Some(text)
    });
    old != new
}

/// A row in the columns and types of another version of its table. `fallback` has the values that no cast gives.
pub fn cast_row_to_version(
    (from, row): (&Table, &[Value]),
    to: &Table,
    fallback: &[Value],
    types: &TypeContext,
) -> Row {
    let value = |(at, column): (usize, &quorate_planner::catalog::Column)| {
        let known = from.column_position(column.id).and_then(|place| match &from.columns[place].ty {
            ty if *ty == column.ty => Some(row[place].clone()),
            ty => cast(&row[place], ty, &column.ty, CastKind::Explicit, types).ok(),
        });
        known.or_else(|| fallback.get(at).cloned()).unwrap_or_default()
    };
    to.columns.iter().enumerate().map(value).collect()
}

impl<'l> TableConversion<'l> {
    pub fn new(txn: &Transaction, [old, new]: [&'l TableLayout; 2], columns: Vec<ColumnId>) -> TableConversion<'l> {
        let recorder = RowChangeRecorder::new(new, format::next_entry_time(txn), Some(old.table.primary.id.0));
        let (guarded, moving, origins) = (order::constraint_key_positions(new), Vec::new(), Vec::new());
        TableConversion { old, new, recorder, columns, guarded, count: 0, moving, origins, moving_bytes: 0 }
    }

    /// Records the update of a row, if it has changed. If the row keeps its index, this must precede the write.
    pub async fn add(
        &mut self,
        txn: &mut Transaction,
        types: &TypeContext,
        old: &[Value],
        new: &[Value],
    ) -> Result<()> {
        interrupt::spend_and_yield(8).await?;
        let rows = [(&*self.old.table, old), (&*self.new.table, new)];
        if !self.columns.iter().any(|column| is_converted(*column, rows, types)) {
            return Ok(());
        }
        let (old_key, number) = (self.old.primary.row_key(old), self.count);
        self.count += 1;
        let old = cast_row_to_version(rows[0], &self.new.table, new, types);
        if self.guarded.iter().all(|place| old[*place] == new[*place]) {
            return self
                .recorder
                .add(txn, Some(old_key), Some(self.new.primary.row_key(new)), BatchPosition::of(number))
                .await;
        }
        let [old, new] = [&old, new].map(|row| self.constraint_key_values(row));
        self.moving_bytes += old_key.len() + old.iter().chain(&new).map(Value::size).sum::<usize>();
        self.moving.push(RowChange::Update { old, new });
        self.origins.push((old_key, number));
        if self.moving_bytes > MAX_UNIQUE_UPDATE_BYTES {
            let split = |(_, number): &(Vec<u8>, u64)| BatchPosition { is_split: true, ..BatchPosition::of(*number) };
            let places = self.origins.iter().map(split).collect();
            self.record_unique_updates(txn, places).await?;
        }
        Ok(())
    }

    /// Records the remaining updates. The caller acts as the owner of the table, whose indexes are `bound`.
    pub async fn finish(mut self, txn: &mut Transaction, env: &mut Env, bound: &[BoundIndex]) -> Result<()> {
        for change in &mut self.moving {
            let RowChange::Update { old, new } = change else { continue };
            interrupt::spend_and_yield(8).await?;
            self.new.compute_index_values(env, bound, new)?;
            // An expression may fail for a value that has never been in the index. The consumer cannot have that value either.
            if self.new.compute_index_values(env, bound, old).is_err() {
                *change = RowChange::Insert(std::mem::take(new));
            }
        }
        let numbers = Vec::from_iter(self.origins.iter().map(|(_, number)| *number));
        let places = order::order_changes(self.new, bound, &self.moving, &numbers).await?;
        self.record_unique_updates(txn, places).await?;
        self.recorder.flush(txn).await
    }

    fn constraint_key_values(&self, row: &[Value]) -> Row {
        let mut kept = vec![Value::Null; row.len()];
        self.guarded.iter().for_each(|place| kept[*place] = row[*place].clone());
        kept
    }

    async fn record_unique_updates(&mut self, txn: &mut Transaction, places: Vec<BatchPosition>) -> Result<()> {
        let moving = std::mem::take(&mut self.moving).into_iter().zip(std::mem::take(&mut self.origins));
        for ((change, (old_key, _)), place) in moving.zip(places) {
            interrupt::spend_and_yield(8).await?;
            self.recorder.add(txn, Some(old_key), Some(self.new.primary.row_key(change.row())), place).await?;
        }
        Ok(())
    }
}
