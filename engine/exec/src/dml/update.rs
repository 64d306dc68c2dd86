//! UPDATE: computes the new rows, and replaces the old ones.

use super::changed_rows::{SourceRows, may_change_unique_key};
use super::layout;
use super::writer::TableWriter;
use super::{Row, append_returning_rows};
use crate::change::RowChange;
use crate::eval::Context;
use quorate_planner::plan::Update;
use quorate_types::error::Result;

/// Bytes of new rows after which a part of a page is written: they may be far larger than the rows that were read.
const NEW_ROWS_FLUSH_BYTES: usize = 768 << 10;

/// Runs an UPDATE.
pub async fn run(context: &mut Context<'_>, update: &Update) -> Result<(u64, Option<Vec<Row>>)> {
    let (mut source, mut count, mut out) = (SourceRows::new(context)?, 0, Vec::new());
    let frees_keys = || may_change_unique_key(&update.table, &update.rules, update.set.iter().map(|(place, _)| *place));
    while let Some(rows) = source.next(context, frees_keys).await? {
        // The next page is likely to be as long as this one. Parents stay locked longer: only a lock waits for a new child.
        if update.rules.referenced_by.is_empty() {
            context.txn.expect_row_changes(rows.len());
        }
        let mut rows = rows.into_iter();
        while rows.len() > 0 {
            count += update_next_rows(context, update, (&mut source, &mut rows), frees_keys, &mut out).await?;
        }
    }
    Ok((count, update.returning.is_some().then_some(out)))
}

/// Changes the next rows of a batch, appends those of RETURNING to `out`, and counts them.
async fn update_next_rows(
    context: &mut Context<'_>,
    update: &Update,
    (source, rows): (&mut SourceRows, &mut std::vec::IntoIter<Row>),
    frees_keys: impl Fn() -> bool,
    out: &mut Vec<Row>,
) -> Result<u64> {
    let width = update.table.columns.len();
    let mut changes = Vec::with_capacity(rows.len());
    let mut extras = Vec::new();
    let mut memory = context.new_memory_charge("the rows of an UPDATE");
    let mut is_whole = None;
    while (memory.bytes() < NEW_ROWS_FLUSH_BYTES || *is_whole.get_or_insert_with(&frees_keys))
        && let Some(mut row) = rows.next()
    {
        let mut new = row[..width].to_vec();
        for (place, expr) in &update.set {
            new[*place] = context.value(expr, &row).await?;
        }
        if !source.try_claim_row(context, &row, "updated")? {
            continue;
        }
        memory.charge(update.set.iter().map(|(place, _)| &new[*place]), size_of_val(&*new))?;
        if update.returning.is_some() {
            extras.push(row.split_off(width));
        }
        row.truncate(width);
        changes.push(RowChange::Update { old: row, new });
    }
    let mut writer = TableWriter::new(layout(context)?, &update.rules);
    writer.apply(context, &mut changes).await?;
    writer.drop_skipped(&mut changes);
    writer.drop_skipped(&mut extras);
    let count = changes.len() as u64;
    append_returning_rows(context, update.returning.as_deref(), changes, extras, out).await.map(|()| count)
}
