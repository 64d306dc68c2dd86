//! DELETE: removes the rows of its source, page by page where that is a plain scan.

use super::super::run::Context;
use super::changed_rows::ChangedRows;
use super::writer::{Change, TableWriter};
use super::{Row, layout, return_changed};
use quorate_planner::plan::Delete;
use quorate_types::error::Result;

/// Runs a DELETE.
pub async fn run(context: &mut Context<'_>, delete: &Delete) -> Result<(u64, Option<Vec<Row>>)> {
    let mut writer = TableWriter::new(layout(context)?, &delete.rules);
    let mut source = ChangedRows::new(context, &delete.rules, |_| true)?;
    let (mut count, mut out) = (0, Vec::new());
    while let Some(mut rows) = source.next(context).await? {
        let mut extras: Vec<Row> = rows.iter_mut().map(|row| row.split_off(delete.table.columns.len())).collect();
        let mut changes: Vec<Change> = rows.into_iter().map(Change::Delete).collect();
        writer.apply(context, &mut changes).await?;
        writer.drop_skipped(&mut changes);
        writer.drop_skipped(&mut extras);
        count += changes.len() as u64;
        return_changed(context, delete.returning.as_deref(), changes, extras, &mut out).await?;
    }
    Ok((count, delete.returning.is_some().then_some(out)))
}
