//! The recheck of rows whose stored rows have changed before `LockRows` got their locks.
//!
//! The row keeps its position in the cursor's order, and stays joined to the same rows of other tables. If one of those
//! no longer matches, the row is left out, or gets NULLs in an outer join. Values from a LATERAL function, a grouping
//! or a subquery with LIMIT are not computed again.
//!
//! Subqueries in the conditions run again for the new version, at the cursor's snapshot. That includes EXISTS and IN,
//! for which PostgreSQL may recheck only the row that matched the first time.

use super::subquery::SubqueryRunner;
use crate::Row;
use crate::eval::Context;
use crate::key_changes::{KeyHistoryPosition, RowMoveEvent, find_row_moves};
use crate::keys::ScanLayout;
use crate::program::ProgramNode;
use bytes::Bytes;
use quorate_planner::plan::{RecheckAction, RecheckPlan, RecheckValue, RowMarkPartition, is_identical};
use quorate_storage::Span;
use quorate_txn::TxnId;
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// For each row that was at a key at some moment: its departure from there up to `upto`. A locking read at `upto` has given `values`.
pub(super) async fn find_moved_rows(
    leaf: &RowMarkPartition,
    rows: &[(&[u8], KeyHistoryPosition)],
    (values, upto): (&[Option<Bytes>], TxnId),
    context: &mut Context<'_>,
) -> Result<Vec<Option<(KeyHistoryPosition, RowMoveEvent)>>> {
    // A read of changes would wait for a prepared writer, which SKIP LOCKED must pass.
    let missing = rows.iter().zip(values).filter(|(_, value)| leaf.scan.skips_locked() && value.is_none());
    let missing = Vec::from_iter(BTreeSet::from_iter(missing.map(|((key, _), _)| Span::prefix(key))));
    let skips = !missing.is_empty() && context.client.frontier(&missing, upto).await?.prepared.is_some();
    let is_asked = |place: &usize| !skips || values[*place].is_some();
    let asked = Vec::from_iter((0..rows.len()).filter(is_asked).map(|place| rows[place]));
    let mut found = find_row_moves(context.client, &asked, upto).await?.into_iter();
    Ok((0..rows.len()).map(|place| if is_asked(&place) { found.next().flatten() } else { None }).collect())
}

/// Gives `row` the values of a stored row that it was made of, and returns the slots that this has changed.
pub(super) fn refresh_row_values(
    leaf: &RowMarkPartition,
    layout: &ScanLayout,
    stored: &Bytes,
    row: &mut [Value],
) -> Result<Vec<usize>> {
    let (mut stored, mut changed) = (layout.decode_row(stored)?, Vec::new());
    for (_, at, ty) in &layout.row_columns {
        let slot = leaf.slots[*at];
        if !is_identical(&stored[*at], &row[slot], ty) {
            row[slot] = std::mem::take(&mut stored[*at]);
            changed.push(slot);
        }
    }
    Ok(changed)
}

/// Brings a row up to date with its `changed` slots; `None` if the query no longer returns it.
pub(super) async fn recheck(
    (recheck, subqueries): (&RecheckPlan, &[Arc<ProgramNode>]),
    mut row: Row,
    mut changed: BTreeSet<usize>,
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    for step in &recheck.steps {
        if !step.reads.iter().any(|slot| changed.contains(slot)) {
            continue;
        }
        let value = match &step.value {
            RecheckValue::Expr(expr) => context.value(expr, &row).await?,
            RecheckValue::Subquery(place) => {
                let runs = SubqueryRunner::new(&subqueries[*place], 1).run(&[&row], context).await?;
                runs.into_iter().flatten().flatten().next().unwrap_or_default()
            }
        };
        match &step.action {
            RecheckAction::Test | RecheckAction::Match(_) if value.is_true() => {}
            RecheckAction::Test => return Ok(None),
            RecheckAction::Match(partner) => {
                partner.iter().for_each(|slot| row[*slot] = Value::Null);
                changed.extend(partner);
            }
            RecheckAction::Compute(slot) => {
                row[*slot] = value;
                changed.insert(*slot);
            }
        }
    }
    Ok(Some(row))
}
