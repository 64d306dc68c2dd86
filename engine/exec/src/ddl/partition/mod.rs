//! Changes of a tree of partitions.
//!
//! ```text
//!   this file   the statements          attach   a table becomes a partition, or ceases to be one
//!   inherit     a partition gets the indexes, checks and foreign keys of its parent
//! ```
//! Invariant: every row is stored in the partition that its key routes to. A new bound is checked against all affected
//! rows.

mod attach;
mod inherit;

use super::table::{alter, create, key_change, trigger_switch};
use super::writer::CatalogWriter;
use quorate_planner::binder::BindContext;
use quorate_planner::catalog::{CatalogView, Index, SearchPath, TEMPORARY_SCHEMA, Table, TableId, quote_ident};
use quorate_planner::optimizer::OptimizerOptions;
use quorate_planner::plan::changes::ddl::{AlterAction, KeyChange};
use quorate_planner::plan::partition::PartitionDdl;
use quorate_planner::plan::{Ddl, PlanBody};
use quorate_planner::{compile, parser};
use quorate_storage::mutation::planted;
use quorate_types::error::{Error, Result};
use std::collections::BTreeSet;
use std::sync::Arc;

pub use attach::{refuse_inherited_index_drop, remove_from_parent};
pub use inherit::{propagate_to_partitions, refuse_duplicate_trigger_names};

/// Carries out a statement.
pub async fn run(writer: &mut CatalogWriter<'_, '_>, ddl: &PartitionDdl) -> Result<()> {
    let scanned = tables_to_scan(ddl, &writer.view, writer.context.client);
    // Later steps read the rows that earlier ones wrote.
    writer.in_block |= !matches!(ddl, PartitionDdl::Index { .. });
    match ddl {
        PartitionDdl::Create { table, of, partitions } => {
            let id = Box::pin(create::make_table(writer, table)).await?;
            inherit::check_keys_cover_partition_key(&*writer.table(id)?)?;
            if let Some((parent, bound)) = of {
                Box::pin(attach::attach(writer, parent.id, id, bound, true)).await?;
            }
            for (remainder, name) in partitions.iter().enumerate() {
                let partition = hash_partition(writer, id, name, (partitions.len(), remainder))?;
                Box::pin(run(writer, &partition)).await?;
            }
        }
        PartitionDdl::Attach { parent, child, bound } => {
            Box::pin(attach::attach(writer, parent.id, child.id, bound, false)).await?;
        }
        PartitionDdl::Detach { child } => Box::pin(attach::detach(writer, child)).await?,
        PartitionDdl::AttachIndex { parent, child } => inherit::attach_index(writer, parent, child).await?,
        PartitionDdl::Index { table, index, only } => {
            Box::pin(create::create_index(writer, table.id, index)).await?;
            Box::pin(inherit::propagate_to_partitions(writer, table, *only)).await?;
        }
        PartitionDdl::Alter { steps, only } => {
            let before = writer.view.clone();
            for (table, actions) in steps {
                Box::pin(alter::alter_table(writer, table, actions)).await?;
            }
            if let Some((table, actions)) = steps.first() {
                Box::pin(inherit::propagate_to_partitions(writer, table, *only)).await?;
                for action in actions {
                    if let AlterAction::Keys(change) = action {
                        Box::pin(propagate_trigger_switch(writer, table.id, change, only.then_some(&before))).await?;
                    }
                }
            }
        }
    }
    if let PartitionDdl::Create { of: Some((parent, _)), .. } | PartitionDdl::Attach { parent, .. } = ddl {
        invalidate_default_writers(writer, parent).await?;
    }
    for table in scanned.iter().filter(|table| table.closed) {
        // Writing the descriptor reopens the table.
        writer.update_descriptor(table.id.0, |_| ()).await?;
    }
    Ok(())
}

/// Binds the creation of one partition of PARTITIONS, as if it were a statement of its own. It needs no other rights than its parent.
fn hash_partition(
    writer: &CatalogWriter<'_, '_>,
    parent: TableId,
    name: &str,
    (modulus, remainder): (usize, usize),
) -> Result<PartitionDdl> {
    let (catalog, parent) = (&*writer.view, writer.table(parent)?);
    let mut path = SearchPath::clone(&writer.context.env.facts.search_path);
    let is_temporary = catalog.is_temporary(parent.schema);
    path.temporary = is_temporary.then_some(parent.schema).or(path.temporary);
    let schema = if is_temporary { Some(TEMPORARY_SCHEMA) } else { catalog.schema_name(parent.schema) };
    let [schema, name, parent] = [schema.unwrap_or_default(), name, &parent.name].map(quote_ident);
    let sql = &format!(
        "CREATE TABLE {schema}.{name} PARTITION OF {schema}.{parent} FOR VALUES WITH (MODULUS {modulus}, REMAINDER {remainder})"
    );
    let unbound = || Error::internal("a partition of PARTITIONS cannot be bound");
    let context = BindContext { catalog, path: &path, sql, parameters: &[], literals: false, actor: None };
    let plan = compile::plan(parser::parse(sql)?.first().ok_or_else(unbound)?, context, OptimizerOptions::default())?;
    let PlanBody::Ddl(ddl) = &plan.body else { return Err(unbound()) };
    let Ddl::Partition(partition) = &**ddl else { return Err(unbound()) };
    Ok(PartitionDdl::clone(partition))
}

/// Invalidates concurrent writes to a default partition that has lost keys to a new one. The change of the parent alone
/// does not.
async fn invalidate_default_writers(writer: &mut CatalogWriter<'_, '_>, parent: &Table) -> Result<()> {
    let default = parent.partitioning.as_ref().and_then(|partitioning| partitioning.default_partition());
    let Some(default) = default.filter(|_| !planted("default-partition-untold")) else { return Ok(()) };
    if writer.table(parent.id)?.links.partition_changes == parent.links.partition_changes {
        return Ok(());
    }
    let mut table = Table::clone(&*writer.table(default)?);
    table.links.bound_changes += 1;
    writer.put_table(table).await
}

/// The tables that a statement scans in full.
pub fn tables_to_scan(ddl: &PartitionDdl, catalog: &CatalogView, client: &quorate_txn::Client) -> Vec<Arc<Table>> {
    let default = |parent: &Table| catalog.table(parent.partitioning.as_ref()?.default_partition()?);
    let needs_rows = |table: &Table, actions: &[AlterAction]| {
        actions.iter().any(|it| super::backfill::closing::needs_full_scan(it, table, client))
    };
    let tables: Vec<&Arc<Table>> = match ddl {
        PartitionDdl::Create { of, .. } => of.iter().filter_map(|(parent, _)| default(parent)).collect(),
        PartitionDdl::Attach { parent, child, .. } => [child].into_iter().chain(default(parent)).collect(),
        PartitionDdl::Detach { child } => {
            let referring: BTreeSet<_> = catalog.foreign_keys_to_ancestors(child).iter().map(|it| it.child).collect();
            // The partitions of a table that refers to it have references of their own.
            let tables = referring.into_iter().filter_map(|id| catalog.table(id));
            tables.filter(|table| table.partitioning.is_none()).collect()
        }
        PartitionDdl::Index { table, only: false, .. } => vec![table],
        PartitionDdl::Alter { steps, only: false } => {
            let reads = steps.iter().any(|(table, actions)| needs_rows(table, actions));
            steps.first().filter(|_| reads).map(|(table, _)| table).into_iter().collect()
        }
        _ => Vec::new(),
    };
    tables.into_iter().flat_map(|table| catalog.leaves_of(table)).collect()
}

/// Mutable access to the named indexes of a table.
fn indexes_mut(table: &mut Table) -> impl Iterator<Item = &mut Index> {
    let skipped = usize::from(!table.has_primary_key());
    std::iter::once(&mut table.primary).chain(&mut table.indexes).skip(skipped)
}

/// Passes ENABLE or DISABLE TRIGGER on to the partitions. After ONLY, they keep the states that they had in the given catalog.
async fn propagate_trigger_switch(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    change: &KeyChange,
    only: Option<&CatalogView>,
) -> Result<()> {
    let Some((trigger, firing)) = change.trigger_firing_change() else { return Ok(()) };
    if let Some(before) = only {
        return trigger_switch::preserve_partition_states(writer, id, before).await;
    }
    if let KeyChange::Suspend(suspended) = change {
        key_change::suspend_partition_foreign_keys(writer, id, *suspended).await?;
    }
    trigger_switch::set_in_partitions(writer, id, trigger, firing).await
}
