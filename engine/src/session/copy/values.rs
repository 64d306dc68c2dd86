//! Rows that a program gives to a COPY as values, in place of data to decode.

use super::{BATCH_ROWS, CopyIn, CopyInputRow, copy_from_plan};
use crate::error::{Error, Result, SqlState};
use crate::session::Session;
use quorate_types::{Type, TypeContext, Value};

/// Bytes of rows that are taken before their memory is charged.
const MAX_UNCHARGED_ROW_BYTES: usize = 64 << 10;

/// The count of the rows that were given as values.
#[derive(Default)]
pub(super) struct GivenRows {
    pub(super) count: u64,
    /// The memory of those since the last call of [`Session::copy_pushed_rows`].
    uncharged_bytes: usize,
}

impl CopyIn {
    /// The types of the columns that each row fills.
    pub(crate) fn field_types(&self) -> &[Type] {
        copy_from_plan(&self.run).map_or(&[], |copy| &copy.fields)
    }

    /// The settings by which texts become values.
    pub(crate) fn type_context(&self) -> &TypeContext {
        &self.run.env().types
    }

    /// Adds a row whose values have the [outward](Type::outward) types of the fields. Returns whether another may
    /// follow before [`Session::copy_pushed_rows`] is called.
    pub(crate) fn push_row(&mut self, mut row: Vec<Value>) -> Result<bool> {
        for (at, (value, ty)) in row.iter_mut().zip(self.field_types()).enumerate() {
            if ty.has_named() {
                let imported = ty.import(value, self.type_context());
                *value = imported.map_err(|error| self.add_next_row_context(error, Some(at)))?;
            }
        }
        self.given.count += 1;
        let row = CopyInputRow::Row(self.given.count, row);
        let size = row.size();
        self.pending.push_back(row);
        self.pending_bytes += size;
        self.given.uncharged_bytes += size;
        Ok(self.pending.len() < BATCH_ROWS && self.given.uncharged_bytes < MAX_UNCHARGED_ROW_BYTES)
    }

    /// Adds the number of the row that is about to be pushed to an error, and the name of the field at `field`.
    pub(crate) fn add_next_row_context(&self, error: Error, field: Option<usize>) -> Error {
        self.add_row_context(error, self.given.count + 1, field)
    }

    /// Names the row `number` in an error that it has caused on its way into the table. Errors of the transaction or
    /// the node concern no row, and data to decode have PostgreSQL's context.
    pub(super) fn blame_given_row(&self, error: Error, number: u64) -> Error {
        // Data exceptions, violated constraints, and exceptions raised by triggers.
        let is_of_row = error.sqlstate().is_some_and(|state| matches!(&state.as_str()[..2], "22" | "23" | "P0"));
        // Foreign keys are checked for a whole batch. The detail of their error has the key.
        if !is_of_row || self.given.count == 0 || error.is(SqlState::FOREIGN_KEY_VIOLATION) {
            return error;
        }
        self.add_row_context(error, number, None)
    }

    fn add_row_context(&self, error: Error, number: u64, field: Option<usize>) -> Error {
        let Some(copy) = copy_from_plan(&self.run) else { return error };
        let place = format!("COPY {}, row {number}", copy.insert.table.name);
        match field.and_then(|at| copy.names.get(at)) {
            Some(name) => error.with_context(format!("{place}, column {name}")).with_column(name),
            None => error.with_context(place),
        }
    }
}

impl Session {
    /// Charges the memory of the rows that were pushed, and writes those that are due.
    #[crate::boxed]
    pub(crate) async fn copy_pushed_rows(&mut self, copy: &mut CopyIn) -> Result<()> {
        let bytes = std::mem::take(&mut copy.given.uncharged_bytes);
        copy.tracker.update(|progress| progress.bytes += bytes as u64);
        self.write_due_rows(copy).await
    }
}
