//! The recheck of rows whose stored rows have changed before `LockRows` got their locks.

use crate::Row;
use crate::eval::Context;
use crate::keys::ScanLayout;
use bytes::Bytes;
use quorate_planner::plan::{LockRows, MarkedLeaf, RecheckAction, is_identical};
use quorate_txn::Error as TxnError;
use quorate_types::Value;
use quorate_types::error::Result;
use std::collections::BTreeSet;

/// Gives `row` the values of a stored row that it was made of, and returns the slots that this has changed.
pub(super) fn refresh(leaf: &MarkedLeaf, layout: &ScanLayout, stored: &Bytes, row: &mut [Value]) -> Result<Vec<usize>> {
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
    locking: &LockRows,
    mut row: Row,
    mut changed: BTreeSet<usize>,
    context: &mut Context<'_>,
) -> Result<Option<Row>> {
    for step in locking.recheck.iter().flatten() {
        if !step.reads.iter().any(|slot| changed.contains(slot)) {
            continue;
        }
        match &step.action {
            RecheckAction::Test(condition) => {
                if !context.holds(condition, &row).await? {
                    return Ok(None);
                }
            }
            RecheckAction::Compute(slot, expr) => {
                row[*slot] = context.value(expr, &row).await?;
                changed.insert(*slot);
            }
            RecheckAction::Undecided if locking.only_skips() && context.env.is_suspended() => return Ok(None),
            RecheckAction::Undecided => return Err(TxnError::RestartStatement.into()),
        }
    }
    Ok(Some(row))
}
