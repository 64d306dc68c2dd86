//! DDL must not change a table that a locking cursor, portal or loop of its own session still reads (55006).
//!
//! The statements that PostgreSQL refuses are refused before they run. Tables that are reached by a cascade or by a
//! move of their rows are found afterwards, in the new catalog.

use crate::eval::Env;
use quorate_planner::catalog::{CatalogView, Table, TableId};
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::AlterAction;
use quorate_planner::plan::partition::PartitionDdl;
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The tables that the open cursors of a session hold.
pub(super) struct TablesInUse(BTreeSet<TableId>);

impl TablesInUse {
    /// The tables that `ddl` must leave alone. Cursors end before their transaction's ON COMMIT, and before their
    /// session's schema.
    pub(super) fn before(env: &Env, ddl: &Ddl) -> TablesInUse {
        if matches!(ddl, Ddl::OnCommit { .. } | Ddl::DiscardTemporary { whole: true, .. }) {
            return TablesInUse(BTreeSet::new());
        }
        let of_session = env.facts.lists.iter().flat_map(|lists| &lists.tables_in_use);
        let of_routines = env.facts.state.routines.tables_in_use();
        TablesInUse(of_session.chain(&of_routines).flat_map(|tables| tables.iter().copied()).collect())
    }

    /// Fails if a statement names one of the tables, or a partitioned table above one.
    pub(super) fn refuse_statement(&self, catalog: &CatalogView, ddl: &Ddl, tag: &str) -> Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }
        let mut changed = named_tables(ddl).into_iter().flat_map(|table| catalog.partition_tree(table));
        changed.find(|table| self.0.contains(&table.id)).map_or(Ok(()), |table| Err(in_use_error(tag, &table)))
    }

    /// Fails if a statement has taken away one of the tables, or its rows. The entries of a dropped index stay
    /// readable.
    pub(super) fn refuse_loss(&self, old: &CatalogView, new: &CatalogView) -> Result<()> {
        let rows_of = |table: &Arc<Table>| table.key_prefix(table.primary.id);
        let mut tables = self.0.iter().filter_map(|id| old.table(*id));
        match tables.find(|before| new.table(before.id).map(rows_of) != Some(rows_of(before))) {
            Some(table) => Err(in_use_error("drop or rewrite", table)),
            None => Ok(()),
        }
    }
}

/// The tables that a statement changes together with their partitions, if it needs them for itself.
fn named_tables(ddl: &Ddl) -> Vec<&Arc<Table>> {
    let changes =
        |table: &Table, actions: &[AlterAction]| actions.iter().any(|action| needs_rows_unread(table, action));
    match ddl {
        Ddl::AlterTable { table, actions } if changes(table, actions) => vec![table],
        Ddl::CreateIndex { table, .. } | Ddl::Refresh { table, .. } => vec![table],
        Ddl::Truncate { tables, .. } => tables.iter().collect(),
        Ddl::Partition(change) => match &**change {
            PartitionDdl::Alter { steps, only: false } => match steps.first() {
                Some((table, actions)) if changes(table, actions) => vec![table],
                _ => Vec::new(),
            },
            PartitionDdl::Index { table, only: false, .. } => vec![table],
            _ => Vec::new(),
        },
        _ => Vec::new(),
    }
}

/// Whether PostgreSQL refuses an action while the rows of the table are being read. Those of a partitioned table are in
/// its partitions.
fn needs_rows_unread(table: &Table, action: &AlterAction) -> bool {
    use AlterAction as A;
    match action {
        A::Reindex(_) | A::RenameColumn { .. } | A::RenameConstraint { .. } | A::SetOptions { index: Some(_), .. } => {
            false
        }
        _ if table.partitioning.is_none() => true,
        A::Keys(_) | A::AddUnique(_) | A::Validate { .. } => false,
        A::AddIdentity { .. } | A::SetIdentity { .. } | A::DropIdentity { .. } => false,
        _ => !action.leaves_partitions_unchanged(),
    }
}

fn in_use_error(action: &str, table: &Table) -> Error {
    let message =
        format!("cannot {action} \"{}\" because it is being used by active queries in this session", table.name);
    Error::new(SqlState::OBJECT_IN_USE, message).with_hint("Close the cursor or the portal first.")
}
