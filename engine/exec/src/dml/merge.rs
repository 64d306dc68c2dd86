//! MERGE: carries out the action that the source has chosen for each row.

use super::Row;
use super::changed_rows::{SourceRows, may_change_unique_key};
use super::layout;
use super::writer::TableWriter;
use crate::change::RowChange;
use crate::eval::Context;
use quorate_planner::plan::{Merge, MergeAction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;

/// Runs a MERGE.
pub async fn run(context: &mut Context<'_>, merge: &Merge) -> Result<(u64, Option<Vec<Row>>)> {
    let (mut source, mut count) = (SourceRows::new(context)?, 0);
    let mut writer = TableWriter::new(layout(context)?, &merge.rules);
    while let Some(rows) = source.next(context, || may_reuse_freed_keys(merge)).await? {
        let mut changes = changes_for_batch(context, merge, &mut source, rows).await?;
        writer.apply(context, &mut changes).await?;
        writer.drop_skipped(&mut changes);
        count += changes.len() as u64;
    }
    Ok((count, None))
}

/// Whether a row of the statement may take a unique key that another row releases.
fn may_reuse_freed_keys(merge: &Merge) -> bool {
    merge.actions.iter().any(|action| match action {
        MergeAction::Update(set) => {
            may_change_unique_key(&merge.table, &merge.rules, set.iter().map(|(place, _)| *place))
        }
        MergeAction::Delete => merge.actions.iter().any(|other| matches!(other, MergeAction::Insert(_))),
        MergeAction::Insert(_) | MergeAction::Nothing => false,
    })
}

/// The changes that a batch of the source asks for.
async fn changes_for_batch(
    context: &mut Context<'_>,
    merge: &Merge,
    source: &mut SourceRows,
    rows: Vec<Row>,
) -> Result<Vec<RowChange>> {
    let (width, mut changes) = (merge.table.columns.len(), Vec::with_capacity(rows.len()));
    for row in rows {
        interrupt::spend_and_yield(1).await?;
        let old = || row[..width].to_vec();
        let change = match row[width].as_i64().and_then(|place| merge.actions.get(place as usize)) {
            None | Some(MergeAction::Nothing) => continue,
            Some(MergeAction::Insert(first)) => RowChange::Insert(row[*first..*first + width].to_vec()),
            Some(MergeAction::Delete) => RowChange::Delete(old()),
            Some(MergeAction::Update(set)) => {
                let mut new = old();
                set.iter().for_each(|(place, slot)| new[*place] = row[*slot].clone());
                RowChange::Update { old: old(), new }
            }
        };
        if let Some(old) = change.before()
            && !source.try_claim_row(context, old, "updated or deleted")?
        {
            let error = Error::new(SqlState::CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time");
            return Err(error.with_hint("Ensure that not more than one source row matches any one target row."));
        }
        changes.push(change);
    }
    Ok(changes)
}
