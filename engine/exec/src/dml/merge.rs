//! MERGE: carries out the action that the source has chosen for each row, all in one batch.

use super::super::operator::Operator;
use super::super::run::Context;
use super::writer::{Change, TableWriter};
use super::{Row, layout};
use quorate_planner::plan::{Merge, MergeAction};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::collections::BTreeSet;

/// Runs a MERGE. Its source is read to the end first, so that it sees none of the changes.
pub async fn run(context: &mut Context<'_>, merge: &Merge) -> Result<(u64, Option<Vec<Row>>)> {
    let source = context.program.source.as_ref().ok_or_else(|| Error::internal("MERGE without source"))?;
    let (layout, width) = (layout(context)?, merge.table.columns.len());
    let (mut changes, mut changed) = (Vec::new(), BTreeSet::new());
    for row in Operator::new(source).collect(context).await? {
        interrupt::turn(1).await?;
        let old = || row[..width].to_vec();
        let change = match row[width].as_i64().and_then(|place| merge.actions.get(place as usize)) {
            None | Some(MergeAction::Nothing) => continue,
            Some(MergeAction::Insert(first)) => Change::Insert(row[*first..*first + width].to_vec()),
            Some(MergeAction::Delete) => Change::Delete(old()),
            Some(MergeAction::Update(set)) => {
                let mut new = old();
                set.iter().for_each(|(place, slot)| new[*place] = row[*slot].clone());
                Change::Update { old: old(), new }
            }
        };
        let key = change.before().map(|old| super::partition::row_key(context.env, context.program, &layout, old));
        if key.transpose()?.is_some_and(|key| !changed.insert(key)) {
            let error = Error::new(SqlState::CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time");
            return Err(error.with_hint("Ensure that not more than one source row matches any one target row."));
        }
        changes.push(change);
    }
    let mut writer = TableWriter::new(layout, &merge.rules);
    writer.apply(context, &mut changes).await?;
    writer.drop_skipped(&mut changes);
    Ok((changes.len() as u64, None))
}
