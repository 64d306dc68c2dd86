//! INSERT, and the rows of COPY FROM.

use super::changed_rows::SourceRows;
use super::writer::TableWriter;
use super::{Row, append_returning_row, conflict, layout};
use crate::change::RowChange;
use crate::eval::Context;
use crate::layout::TableLayout;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, Insert};
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Runs an INSERT.
pub async fn run(context: &mut Context<'_>, insert: &Insert) -> Result<(u64, Option<Vec<Row>>)> {
    let (mut source, mut inserter) = (SourceRows::new(context)?, Inserter::new(layout(context)?));
    while let Some(rows) = source.next(context, || false).await? {
        inserter.insert(context, insert, rows).await?;
    }
    let rows = insert.returning.is_some().then_some(inserter.returned);
    Ok((inserter.count, rows))
}

/// Inserts batches of rows. The statement must end with `finish_statement`, or a COPY with
/// [`finish_copy`](super::finish_copy).
pub struct Inserter {
    layout: Arc<TableLayout>,
    /// Rows inserted or updated.
    pub count: u64,
    /// The position in the current batch of the row processed last, which an error is attributed to.
    pub place: usize,
    returned: Vec<Row>,
    /// Keys of the rows that ON CONFLICT DO UPDATE has written.
    touched: BTreeSet<Vec<u8>>,
}

impl Inserter {
    /// An inserter into the table of `layout`.
    pub fn new(layout: Arc<TableLayout>) -> Inserter {
        Inserter { layout, count: 0, place: 0, returned: Vec::new(), touched: BTreeSet::new() }
    }

    /// Whether each row must be inserted before the next is computed: a volatile function sees the rows before its own.
    pub fn needs_row_by_row(program: &crate::program::Program) -> bool {
        program.calls.may_write()
    }

    /// Inserts a batch for a caller in another crate, which would otherwise compile the whole write path again.
    #[crate::boxed]
    pub async fn insert_boxed(&mut self, context: &mut Context<'_>, insert: &Insert, rows: Vec<Row>) -> Result<()> {
        self.insert(context, insert, rows).await
    }

    /// Inserts a batch.
    pub(crate) async fn insert(&mut self, context: &mut Context<'_>, insert: &Insert, rows: Vec<Row>) -> Result<()> {
        let mut writer = TableWriter::new(self.layout.clone(), &insert.rules);
        let mut changes: Vec<RowChange> = rows.into_iter().map(RowChange::Insert).collect();
        let written = match &insert.on_conflict {
            None => writer.apply(context, &mut changes).await,
            Some(clause) => {
                let returning = insert.returning.as_deref().unwrap_or_default();
                box_in_place(|| {
                    conflict::apply(context, &mut writer, clause, returning, &mut changes, &mut self.touched)
                })
                .await
            }
        };
        self.place = writer.place;
        written?;
        writer.drop_skipped(&mut changes);
        self.count += changes.len() as u64;
        let Some(exprs) = &insert.returning else { return Ok(()) };
        let width = insert.table.columns.len();
        let is_xmax = |part: &Expr| matches!(part, Expr::Column { slot, .. } if *slot == width);
        let reads_xmax = exprs.iter().any(|expr| expr.any(&mut |part| is_xmax(part)));
        for change in changes {
            let xmax = if change.before().is_some() { (context.txn.read_id().0 as u32).max(1) } else { 0 };
            let mut row = change.into_row();
            row.truncate(width);
            row.extend(reads_xmax.then_some(Value::Oid(xmax)));
            append_returning_row(context, Some(exprs), &row, &mut self.returned).await?;
        }
        Ok(())
    }
}
