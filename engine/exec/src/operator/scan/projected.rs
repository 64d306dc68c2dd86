//! The rows of a long span for a DELETE, of which the leaseholders send only the columns that it needs: those of the indexes,
//! and those that it returns.
//!
//! Invariant: the rows come in key order, and have NULL in all other columns. A row that must be locked is read again whole.

use super::entries::{lock_all_rows, locks_rows};
use crate::Row;
use crate::column::ColumnBatch;
use crate::eval::Context;
use crate::keys::ScanLayout;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::{ColumnDemand, ColumnProgram, ScanOutputUsage};
use bytes::Bytes;
use quorate_planner::plan::Scan;
use quorate_storage::Feature;
use quorate_types::Value;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::collections::VecDeque;

/// The output of the leaseholders that has yet to become rows.
pub struct ProjectedRows {
    program: ColumnProgram,
    batches: VecDeque<ColumnBatch>,
}

impl ProjectedRows {
    /// `None` if whole rows are needed, or if the leaseholders cannot send the columns or check the whole filter.
    pub(super) fn new(tree: &ProgramNode, context: &mut Context<'_>) -> Option<ProjectedRows> {
        let ProgramOp::Scan(scan, layout) = &tree.step else { return None };
        let needed = layout.projection.as_ref()?;
        let batch_rows = context.env.settings.derived().column_batch_rows;
        let version = context.client.version();
        if batch_rows == 0 || !version.has(Feature::ColumnScans) {
            return None;
        }
        let demand = ColumnDemand::Rows;
        let wanted =
            ScanOutputUsage { types: &tree.types, needed, demand, key_filters: Vec::new(), batch_rows, version };
        let program = ColumnProgram::new(scan, layout, wanted, context.env).filter(|it| it.residual.is_empty())?;
        context.set_explain_detail(tree, "Leaseholders Ran", &program.summary);
        Some(ProjectedRows { program, batches: VecDeque::new() })
    }

    pub(super) fn program(&self) -> Bytes {
        self.program.bytes.clone()
    }

    /// Takes the output of the next piece.
    pub(super) fn refill(&mut self, output: &[u8]) -> Result<()> {
        self.batches = self.program.decode_batches(output)?.into();
        Ok(())
    }

    /// The rows of the next batch, locked if the scan still locks; `None` if another piece is needed.
    pub(super) async fn next(
        &mut self,
        scan: &Scan,
        layout: &ScanLayout,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        let Some(batch) = self.batches.pop_front() else { return Ok(None) };
        interrupt::spend_and_yield(batch.count).await?;
        let rows = batch.to_rows();
        if !locks_rows(scan, context) {
            return Ok(Some(rows));
        }
        // Keys are made of rows in the table's order, from which the slots of a partition's scan may differ.
        let mut in_table = vec![Value::Null; scan.table.columns.len()];
        let key_of = |row: Row| {
            scan.columns.iter().zip(row).for_each(|(place, value)| in_table[*place] = value);
            layout.index.row_key(&in_table)
        };
        let keys = rows.into_iter().map(key_of).collect();
        lock_all_rows(scan, layout, keys, context).await.map(Some)
    }
}
