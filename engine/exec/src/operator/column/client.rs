//! The end of a plan in columns, for a client that reads its cells from batches and needs no rows.

use super::{Chunk, ColumnOperator};
use crate::Row;
use crate::column::{ColumnBatch, ColumnVector};
use crate::eval::Context;
use crate::eval::operands::MIN_CHARGED_BYTES;
use crate::pushdown::ColumnDemand;
use quorate_types::Value;
use quorate_types::budget::charged_bytes;
use quorate_types::error::Result;

/// A larger batch becomes rows, which are charged while they wait for a slow client.
const MAX_CLIENT_BATCH_BYTES: usize = 1 << 20;

impl ColumnOperator {
    /// Like `next_rows`, but it may put the rows into `batch`, and then returns an empty list.
    pub async fn next_rows_or_batch(
        &mut self,
        batch: &mut Option<Box<ColumnBatch>>,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        Ok(match self.next(ColumnDemand::Rows, context).await? {
            Some(Chunk::Columns(columns)) if suits_client(&columns) => {
                *batch = Some(Box::new(columns));
                Some(Vec::new())
            }
            Some(Chunk::Columns(columns) | Chunk::Groups(columns)) => Some(columns.to_rows()),
            Some(Chunk::Rows(rows)) => Some(rows),
            None => None,
        })
    }
}

/// The text of a nested value may be far larger than the value. Such values go in rows, whose size is checked.
fn suits_client(batch: &ColumnBatch) -> bool {
    let is_small = |value: &Value| charged_bytes(value).is_ok_and(|bytes| bytes < MIN_CHARGED_BYTES);
    let is_within_limits = |column: &ColumnVector| match column {
        ColumnVector::Repeated(value, _) => is_small(value),
        ColumnVector::Values(values) => values.iter().all(is_small),
        ColumnVector::Words(_) | ColumnVector::Texts(_) => true,
    };
    batch.size() <= MAX_CLIENT_BATCH_BYTES && batch.columns.iter().all(is_within_limits)
}
