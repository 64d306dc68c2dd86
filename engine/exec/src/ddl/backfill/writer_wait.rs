//! Waiting for the open transactions that a schema change would keep from committing.
//!
//! ```text
//!   any change                   waits for those at READ COMMITTED, and blocks new ones until it ends: before it reads
//!                                rows, and before it writes a descriptor that would abort them (`catalog::compare`)
//!   CREATE INDEX CONCURRENTLY    waits for writers at all levels. New ones queue at the gate, so it reopens the gate
//!                                after a short time, and retries later with a longer time limit
//! ```
//! Both also wait for prepared transactions, which cannot fail any more.
//!
//! Invariant: for open transactions, the wait only spares a 40001. The change is correct without it, even if a node does not
//! answer.

use crate::catalog::store::descriptor_key;
use crate::catalog::{ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL};
use crate::eval::Context;
use quorate_planner::catalog::{Table, TableId};
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::AlterAction;
use quorate_planner::plan::partition::PartitionDdl;
use quorate_storage::Feature;
use quorate_txn::{Error as TxnError, Isolation, LockMode, LockSharing, LockWait, ObjectLockGate};
use quorate_types::error::Result;
use std::sync::Arc;
use std::time::Duration;

/// How long the first attempt blocks new writers, and the limit for later attempts.
const FIRST_WAIT_TIMEOUT: Duration = Duration::from_millis(50);
const MAX_WAIT_TIMEOUT: Duration = Duration::from_secs(1);
/// Between attempts, the gate stays open this many times as long as it was closed.
const GATE_OPEN_TIME_FACTOR: u32 = 4;

/// Whether other sessions can have rows of a table in their transactions.
pub fn is_visible_to_other_sessions(context: &Context<'_>, table: &Table) -> bool {
    context.env.facts.search_path.temporary != Some(table.schema)
        && !context.txn.is_private(&table.key_prefix(table.primary.id))
}

/// See [`quorate_txn::Transaction::close_for_change`].
pub async fn close(context: &mut Context<'_>, object: u32, level: u8) -> Result<Option<bool>> {
    Ok(context.txn.close_for_change(ObjectLockGate { object, level }).await?)
}

/// Closes the gates of the tables whose rows a statement is about to read. Returns those that were open, and whether
/// any had transactions inside.
pub async fn close_table_gates<'t>(
    context: &mut Context<'_>,
    tables: &'t [Arc<Table>],
    ddl: &'t Ddl,
) -> Result<(Vec<&'t Table>, bool)> {
    let ((parent, level), mut closed, mut has_waited) = (partitioned_target_and_gate(ddl), Vec::new(), false);
    if let Ddl::Partition(change) = ddl
        && let PartitionDdl::Detach { child } = &**change
    {
        // A writer may reach the partition and a table that refers to it in either order. Both paths pass the gate of
        // the referenced table.
        let catalog = context.env.facts.catalog.clone();
        let target = catalog.ancestors(child).filter(|above| !above.referenced_by.is_empty()).last().cloned();
        if let Some(target) = target.filter(|target| is_visible_to_other_sessions(context, target)) {
            has_waited = close(context, target.id.0, ROW_SHARE_LEVEL).await? == Some(true);
        }
    }
    // Statements pass the gate of a partitioned table before those of its partitions.
    for table in parent.filter(|_| !tables.is_empty()).into_iter().chain(tables) {
        if is_visible_to_other_sessions(context, table)
            && let Some(waited) = close(context, table.id.0, level).await?
        {
            closed.push(&**table);
            has_waited |= waited;
        }
    }
    Ok((closed, has_waited))
}

/// Like [`close_table_gates`], and lets the statement see the rows that were committed until then.
pub async fn close_gates_for_scan(context: &mut Context<'_>, tables: &[Arc<Table>], ddl: &Ddl) -> Result<()> {
    let (closed, has_waited) = close_table_gates(context, tables, ddl).await?;
    let txn = &mut *context.txn;
    if txn.isolation() == Isolation::ReadCommitted {
        if closed.is_empty() {
            return Ok(());
        }
        // The holders of these locks pass the gates.
        let descriptors = closed.iter().map(|table| descriptor_key(table.id.0)).collect();
        txn.get_many(descriptors, Some((LockMode::Update, LockWait::Wait))).await?;
        let rows = closed.iter().map(|table| crate::catalog::rows_span(table));
        if txn.has_newer_writes_in(rows.collect()).await? {
            return Err(TxnError::RestartStatement.into());
        }
    } else if has_waited && context.env.nesting.depth == 0 {
        txn.mark_catalog_change();
        txn.advance_past_lock_holder().await?;
    }
    Ok(())
}

/// The partitioned table that a statement changes, and the lowest gate that it may need. That gate is closed at once.
/// Otherwise a transaction that has locked a row and then writes it would deadlock with the statement.
fn partitioned_target_and_gate(ddl: &Ddl) -> (Option<&Arc<Table>>, u8) {
    let level = |actions: &[AlterAction]| {
        use AlterAction::{AddCheck, AddColumn, AddForeignKey, AddUnique, SetDefault, SetNullable, Validate};
        let only_adds = |action: &AlterAction| {
            matches!(action, AddCheck { .. } | AddColumn { .. } | AddForeignKey { .. } | AddUnique(_))
                || matches!(action, SetDefault { .. } | SetNullable { .. } | Validate { .. })
        };
        if actions.iter().all(only_adds) { ROW_EXCLUSIVE_LEVEL } else { ROW_SHARE_LEVEL }
    };
    match ddl {
        Ddl::AlterTable { actions, .. } => (None, level(actions)),
        Ddl::Partition(change) => match &**change {
            PartitionDdl::Alter { steps, .. } if let Some((table, actions)) = steps.first() => {
                (Some(table), level(actions))
            }
            PartitionDdl::Index { table, .. } => (Some(table), ROW_EXCLUSIVE_LEVEL),
            _ => (None, ROW_EXCLUSIVE_LEVEL),
        },
        _ => (None, ROW_EXCLUSIVE_LEVEL),
    }
}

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
        (&facts.state.keeper, &facts.runtime, ObjectLockGate { object: table.0, level: ROW_EXCLUSIVE_LEVEL });
    let limit = Some(Duration::from_millis(context.env.settings.derived().lock_timeout)).filter(|it| !it.is_zero());
    let (mark, began, mut timeout) = (keeper.mark(), runtime.now(), FIRST_WAIT_TIMEOUT);
    loop {
        context.txn.set_lock_timeout(Some(timeout));
        let closed = context.txn.close_gate(gate, LockSharing::Shared, LockWait::Wait).await;
        context.txn.set_lock_timeout(limit);
        match closed {
            Ok(_) => break,
            Err(TxnError::LockTimeout) if limit.is_none_or(|limit| runtime.now() - began < limit) => {}
            Err(error) => return Err(error.into()),
        }
        keeper.release_claims_since(mark);
        keeper.release_unneeded_locks().await;
        runtime.sleep(timeout * GATE_OPEN_TIME_FACTOR).await;
        timeout = MAX_WAIT_TIMEOUT.min(timeout * 2);
    }
    let done = step.await;
    keeper.release_claims_since(mark);
    keeper.release_unneeded_locks().await;
    done
}
