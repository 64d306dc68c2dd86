//! UPDATE: computes the new rows, and replaces the old ones.

use super::super::run::Context;
use super::changed_rows::ChangedRows;
use super::writer::{Change, TableWriter};
use super::{Row, layout, return_changed};
use quorate_planner::plan::{Scan, Update};
use quorate_types::error::Result;

/// Bytes of new rows after which a part of a page is written: they may be far larger than the rows that were read.
const PART_BYTES: usize = 768 << 10;

/// Runs an UPDATE.
pub async fn run(context: &mut Context<'_>, update: &Update) -> Result<(u64, Option<Vec<Row>>)> {
    let mut source = ChangedRows::new(context, &update.rules, |scan| may_page(update, scan))?;
    let (mut count, mut out) = (0, Vec::new());
    // A function sees the rows that were changed before its own.
    let most = if context.env.nesting.calls.may_write() {
        1
    } else if source.in_pages {
        PART_BYTES
    } else {
        usize::MAX
    };
    while let Some(rows) = source.next(context).await? {
        let mut rows = rows.into_iter();
        while rows.len() > 0 {
            count += change(context, update, &mut rows, most, &mut out).await?;
        }
    }
    Ok((count, update.returning.is_some().then_some(out)))
}

/// Whether no row moves in the index that is scanned, and no unique key changes: that is checked when all old ones are gone.
fn may_page(update: &Update, scan: &Scan) -> bool {
    let table = &update.table;
    let fixed = table.indexes.iter().filter(|index| index.unique || index.id == scan.index).chain([&table.primary]);
    let is_set =
        |column| update.set.iter().chain(&update.rules.generated).any(|(place, _)| table.columns[*place].id == column);
    !fixed.flat_map(|index| index.used_columns()).any(is_set)
}

/// Changes rows until the new ones take `most` bytes, appends those of RETURNING to `out`, and counts them.
async fn change(
    context: &mut Context<'_>,
    update: &Update,
    rows: &mut std::vec::IntoIter<Row>,
    most: usize,
    out: &mut Vec<Row>,
) -> Result<u64> {
    let width = update.table.columns.len();
    let mut changes = Vec::with_capacity(rows.len());
    let mut extras = Vec::new();
    let mut memory = context.reserve("the rows of an UPDATE");
    while memory.bytes() < most
        && let Some(mut row) = rows.next()
    {
        let mut new = row[..width].to_vec();
        for (place, expr) in &update.set {
            new[*place] = context.value(expr, &row).await?;
        }
        memory.charge(update.set.iter().map(|(place, _)| &new[*place]), size_of_val(&*new))?;
        if update.returning.is_some() {
            extras.push(row.split_off(width));
        }
        row.truncate(width);
        changes.push(Change::Update { old: row, new });
    }
    let mut writer = TableWriter::new(layout(context)?, &update.rules);
    writer.apply(context, &mut changes).await?;
    writer.drop_skipped(&mut changes);
    writer.drop_skipped(&mut extras);
    let count = changes.len() as u64;
    return_changed(context, update.returning.as_deref(), changes, extras, out).await.map(|()| count)
}
