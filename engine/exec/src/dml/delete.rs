//! DELETE: removes the rows of its source.

use super::changed_rows::SourceRows;
use super::layout;
use super::writer::TableWriter;
use super::{Row, append_returning_rows};
use crate::change::RowChange;
use crate::eval::Context;
use quorate_planner::plan::Delete;
use quorate_types::error::Result;

/// Runs a DELETE.
pub async fn run(context: &mut Context<'_>, delete: &Delete) -> Result<(u64, Option<Vec<Row>>)> {
    let mut writer = TableWriter::new(layout(context)?, &delete.rules);
    let mut source = SourceRows::new(context)?;
    let (mut count, mut out) = (0, Vec::new());
    while let Some(rows) = source.next(context, || false).await? {
        // The next page is likely to be as long as this one. Parents stay locked longer: only a lock waits for a new child.
        if delete.rules.referenced_by.is_empty() {
            context.txn.expect_row_changes(rows.len());
        }
        let (mut changes, mut extras) = (Vec::with_capacity(rows.len()), Vec::new());
        for mut row in rows {
            if source.try_claim_row(context, &row, "deleted")? {
                let joined = row.split_off(delete.table.columns.len());
                extras.extend(delete.returning.is_some().then_some(joined));
                changes.push(RowChange::Delete(row));
            }
        }
        writer.apply(context, &mut changes).await?;
        writer.drop_skipped(&mut changes);
        writer.drop_skipped(&mut extras);
        count += changes.len() as u64;
        append_returning_rows(context, delete.returning.as_deref(), changes, extras, &mut out).await?;
    }
    Ok((count, delete.returning.is_some().then_some(out)))
}
