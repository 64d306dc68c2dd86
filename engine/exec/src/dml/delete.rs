//! DELETE: removes rows with their index entries, then applies the foreign keys that refer to them.

use super::super::run::Context;
use super::changed_rows::ChangedRows;
use super::{Row, foreign_key, layout, returning};
use quorate_planner::plan::Delete;
use quorate_types::error::Result;

/// Runs a DELETE.
pub async fn run(context: &mut Context<'_>, delete: &Delete) -> Result<(u64, Option<Vec<Row>>)> {
    let layout = layout(context)?;
    let mut source = ChangedRows::new(context, |_| delete.referenced_by.is_empty())?;
    let (mut count, mut out) = (0, Vec::new());
    while let Some(rows) = source.next(context).await? {
        layout.delete(context.txn, &rows).await?;
        foreign_key::parents_gone(context, &layout.table, &delete.referenced_by, &rows).await?;
        context.env.facts.job.wrote(rows.len());
        count += rows.len() as u64;
        for row in &rows {
            returning(context, delete.returning.as_deref(), row, &mut out).await?;
        }
    }
    Ok((count, delete.returning.is_some().then_some(out)))
}
