//! CREATE INDEX CONCURRENTLY: finding a moment at which no open transaction has written to the table.
//!
//! Such a transaction has kept no entries for the new index, and could not commit once the index is there. So the statement
//! closes the table's gate of writes and waits for those inside. New writers wait behind the gate, so it opens again after a
//! short time, and tries later with more patience.
//!
//! Invariant: the wait only spares transactions a 40001. The index is right without it, also if a node does not answer.

use super::super::run::Context;
use crate::catalog::GATE_OF_WRITES;
use quorate_planner::catalog::TableId;
use quorate_storage::Feature;
use quorate_txn::{Error as TxnError, Gate, LockWait, Sharing};
use quorate_types::error::Result;
use std::time::Duration;

/// How long the first try holds new writers back, and the longest that a later one does.
const FIRST_PATIENCE: Duration = Duration::from_millis(50);
const MOST_PATIENCE: Duration = Duration::from_secs(1);
/// The gate stays open so many times as long as it was closed.
const OPEN_SHARE: u32 = 4;

/// Runs `step` while the table has no writers.
pub async fn without_writers(
    context: &mut Context<'_>,
    table: TableId,
    step: impl Future<Output = Result<()>>,
) -> Result<()> {
    if !context.client.version().has(Feature::NamedLocks) {
        return step.await;
    }
    let facts = context.env.facts.clone();
    let (keeper, runtime, gate) =
        (&facts.state.keeper, &facts.runtime, Gate { object: table.0, level: GATE_OF_WRITES });
    let limit = Some(Duration::from_millis(context.env.settings.derived().lock_timeout)).filter(|it| !it.is_zero());
    let (mark, began, mut patience) = (keeper.mark(), runtime.now(), FIRST_PATIENCE);
    loop {
        context.txn.set_lock_timeout(Some(patience));
        let closed = context.txn.close_gate(gate, Sharing::Shared, LockWait::Wait).await;
        context.txn.set_lock_timeout(limit);
        match closed {
            Ok(_) => break,
            Err(TxnError::LockTimeout) if limit.is_none_or(|limit| runtime.now() - began < limit) => {}
            Err(error) => return Err(error.into()),
        }
        keeper.give_up_since(mark);
        keeper.settle().await;
        runtime.sleep(patience * OPEN_SHARE).await;
        patience = MOST_PATIENCE.min(patience * 2);
    }
    let done = step.await;
    keeper.give_up_since(mark);
    keeper.settle().await;
    done
}
