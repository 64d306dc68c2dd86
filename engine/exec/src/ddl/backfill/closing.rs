//! Schema changes that scan all rows of a table under concurrent writes.
//!
//! ```text
//!   1  a small table     stays open; a concurrent write makes the commit fail, and the statement restarts
//!   2  otherwise         a separate transaction closes the table. Writes planned before that can no longer commit,
//!                        unless the change waits for them (`lull`); later ones wait (`session::statement::closed`)
//!   3                    the statement restarts, locks the descriptor, and has the rows to itself. Writing the new
//!                        descriptor reopens the table
//! ```
//! So a change finishes however busy the table is, and readers are never blocked. A transaction block does not close
//! tables, because it cannot restart. When a foreign key is checked, the parent is closed with the child: a new key
//! among many that were read would be a conflict.
//!
//! A change that fails reopens the table. If its node is gone, a waiting statement does so ([`reopen_abandoned_table`]).

use super::separate_txn::change_table;
use super::writer_wait;
use crate::catalog::store::descriptor_key;
use crate::eval::Context;
use quorate_planner::catalog::{CatalogView, Column, Descriptor, Table, TableId};
use quorate_planner::plan::changes::ddl::AlterAction;
use quorate_planner::plan::partition::PartitionDdl;
use quorate_planner::plan::{Ddl, Expr};
use quorate_storage::{Feature, Span};
use quorate_txn::{Client, Error as TxnError, LockMode, LockWait, RetryReason, Scan};
use quorate_types::error::{Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Up to this many rows, a table is changed without closing it, if no writer interferes.
const SMALL_TABLE_ROWS: u64 = 2_000;

/// Whether a statement is VALIDATE CONSTRAINT and nothing else. Writers check such constraints themselves, so they may go on.
pub fn only_validates(ddl: &Ddl) -> bool {
    let validates = |actions: &[AlterAction]| actions.iter().all(|it| matches!(it, AlterAction::Validate { .. }));
    match ddl {
        Ddl::AlterTable { actions, .. } => validates(actions),
        Ddl::Partition(change) => {
            matches!(&**change, PartitionDdl::Alter { steps, .. } if steps.iter().all(|(_, it)| validates(it)))
        }
        _ => false,
    }
}

/// The table that a statement must scan in full without writers, followed by the parents in which it looks those rows up.
pub fn tables_to_scan(ddl: &Ddl, catalog: &CatalogView, client: &Client) -> Vec<Arc<Table>> {
    if only_validates(ddl) {
        return Vec::new();
    }
    if let Ddl::Partition(change) = ddl {
        return crate::ddl::partition::tables_to_scan(change, catalog, client);
    }
    let (table, actions) = match ddl {
        Ddl::AlterTable { table, actions } => (table, actions),
        Ddl::CreateIndex { table, .. } => return vec![table.clone()],
        _ => return Vec::new(),
    };
    if !actions.iter().any(|action| needs_full_scan(action, table, client)) {
        return Vec::new();
    }
    let parents: BTreeSet<TableId> = actions.iter().filter_map(|action| checked_parent_table(action, table)).collect();
    let parents = parents.into_iter().filter(|id| *id != table.id).filter_map(|id| catalog.table(id));
    [table].into_iter().chain(parents).cloned().collect()
}

fn checked_parent_table(action: &AlterAction, table: &Table) -> Option<TableId> {
    match action {
        AlterAction::AddForeignKey { key, not_valid: false } => key.parent.as_ref().map(|parent| parent.id),
        AlterAction::Validate { name, condition: None } => {
            table.foreign_keys.iter().find(|key| key.name == *name).map(|key| key.parent)
        }
        _ => None,
    }
}

/// Whether a new column has the same value in all rows, so that the descriptor can store it instead of the rows.
pub fn has_constant_fill(column: &Column, fill: &Expr, client: &Client) -> bool {
    !column.generated && !fill.has_effects() && client.version().has(Feature::TaggedDescriptors)
}

/// Whether an action looks at all rows of its table.
pub fn needs_full_scan(action: &AlterAction, table: &Table, client: &Client) -> bool {
    match action {
        // Dropping a column of the primary key rewrites the table.
        AlterAction::DropColumn { column, .. } => table.primary.used_columns().contains(column),
        AlterAction::DropConstraint { name, .. } => table.has_primary_key() && table.primary.name == *name,
        AlterAction::AddColumn { column, serial: None, fill: Some(fill) } => !has_constant_fill(column, fill, client),
        AlterAction::AddColumn { column, serial, .. } => serial.is_some() || !column.nullable,
        AlterAction::AddCheck { not_valid, .. } | AlterAction::AddForeignKey { not_valid, .. } => !not_valid,
        AlterAction::Keys(change) => change.rebuilds_index(),
        AlterAction::SetTypes { convert, .. } => convert.is_some(),
        AlterAction::SetNullable { column, nullable, .. } => {
            !nullable && table.column(*column).is_none_or(|before| before.nullable)
        }
        AlterAction::AddPrimaryKey(_)
        | AlterAction::AddUnique(_)
        | AlterAction::Reindex(_)
        | AlterAction::Validate { .. } => true,
        _ => false,
    }
}

/// Closes the tables to writers if the first is large, or if an earlier attempt met a conflict.
///
/// # Errors
/// 40001 once they are closed: the statement must restart, to see the last rows written.
pub async fn close_tables_to_writers(context: &mut Context<'_>, tables: &[Arc<Table>], ddl: &Ddl) -> Result<()> {
    let Some(first) = tables.first() else { return Ok(()) };
    // CREATE INDEX gets here only if the table was already found small and idle; otherwise it is built online.
    if matches!(ddl, Ddl::CreateIndex { .. }) || !first.closed && is_small_and_idle(context, first).await? {
        return writer_wait::close_gates_for_scan(context, tables, ddl).await;
    }
    writer_wait::close_table_gates(context, tables, ddl).await?;
    if tables.iter().any(|table| !table.closed) {
        for table in tables.iter().filter(|table| !table.closed) {
            close(context.client, table.id, LockWait::Wait, true).await?;
        }
        return Err(TxnError::Retry(RetryReason::Aborted).into());
    }
    for table in tables {
        let now = context.txn.get(&descriptor_key(table.id.0), Some((LockMode::Update, LockWait::Wait))).await?;
        match now.map(|bytes| Descriptor::from_bytes(&bytes)).transpose()? {
            Some(Descriptor::Table(now)) if now == table.without_derived_lists() => {}
            // Another change closed it and has finished.
            _ => return Err(TxnError::Retry(RetryReason::Aborted).into()),
        }
    }
    Ok(())
}

/// Whether the table is small and idle enough to stay open.
pub async fn is_small_and_idle(context: &mut Context<'_>, table: &Table) -> Result<bool> {
    Ok(!context.txn.is_retry() && has_few_rows(context, table).await?)
}

async fn has_few_rows(context: &mut Context<'_>, table: &Table) -> Result<bool> {
    let span = Span::prefix(&crate::keys::IndexLayout::new(table, &table.primary).prefix);
    let page =
        context.txn.scan(Scan { limit: Some(SMALL_TABLE_ROWS + 1), looks_only: true, ..Scan::all(span) }).await?;
    Ok(page.pairs.len() as u64 <= SMALL_TABLE_ROWS && page.resume.is_none())
}

/// Reopens a table in the background, after the statement that closed it has failed.
pub fn reopen_in_background(context: &Context<'_>, table: TableId) {
    let client = context.client.clone();
    let opening = async move {
        if let Err(error) = close(&client, table, LockWait::Wait, false).await {
            tracing::debug!(%table, %error, "a closed table is left to those who want to write to it");
        }
    };
    drop(context.env.facts.runtime.spawn(opening));
}

/// Opens a closed table that no transaction is changing.
pub async fn reopen_abandoned_table(client: &Client, table: TableId) -> Result<()> {
    match close(client, table, LockWait::NoWait, false).await {
        Err(error) if error.is(SqlState::LOCK_NOT_AVAILABLE) => Ok(()),
        other => other,
    }
}

async fn close(client: &Client, id: TableId, wait: LockWait, closed: bool) -> Result<()> {
    change_table(client, id, wait, |table| {
        table.closed = closed;
        Ok(())
    })
    .await
}
