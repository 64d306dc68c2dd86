//! The actions of ALTER TABLE that change how keys are enforced.

use super::{alter, create, trigger_switch};
use crate::ddl::backfill::build::first_id_after_renewal;
use crate::ddl::writer::CatalogWriter;
use crate::eval::Env;
use quorate_planner::catalog::{Index, Table, TableId};
use quorate_planner::plan::Ddl;
use quorate_planner::plan::changes::ddl::{AlterAction, KeyChange};
use quorate_planner::plan::partition::PartitionDdl;
use quorate_types::error::{Error, Result, SqlState};

/// Carries out one action.
pub async fn apply(writer: &mut CatalogWriter<'_, '_>, id: TableId, change: &KeyChange) -> Result<()> {
    if let Some((trigger, firing)) = change.trigger_firing_change() {
        trigger_switch::set(writer, id, trigger, firing).await?;
    }
    let mut table = writer.table(id)?.as_ref().clone();
    match change {
        KeyChange::Triggers(..) => return Ok(()),
        KeyChange::SetDeferral { name, deferral } => {
            table.foreign_keys.iter_mut().filter(|key| key.name == *name).for_each(|key| key.deferral = *deferral);
        }
        KeyChange::Suspend(_) if table.foreign_keys.is_empty() && table.referenced_by.is_empty() => {}
        KeyChange::Suspend(_) if !writer.acting_role().superuser => {
            let message = format!("permission denied: the foreign keys of \"{}\" are system triggers", table.name);
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
                .with_hint("Only superusers suspend foreign keys. Make them DEFERRABLE, and defer them."));
        }
        KeyChange::Suspend(suspended) => {
            table.foreign_keys.iter_mut().for_each(|key| key.suspended = *suspended);
            table.referenced_by.iter_mut().for_each(|reference| reference.suspended = *suspended);
        }
        KeyChange::Adopt(name, key) if !change.rebuilds_index() => {
            for index in table.indexes.iter_mut().filter(|index| index.name == *name) {
                *index = Index { id: index.id, first_id: index.first_id, ..Index::clone(key) };
            }
        }
        KeyChange::Adopt(name, key) => return rebuild_as_constraint(writer, table, name, key).await,
    }
    writer.put_table(table).await
}

/// Replaces the index `name` by a constraint whose entries have another form. The new index gets the OID and the
/// comments.
async fn rebuild_as_constraint(
    writer: &mut CatalogWriter<'_, '_>,
    mut table: Table,
    name: &str,
    key: &Index,
) -> Result<()> {
    let id = table.id;
    let before = writer.view.clone();
    let old = table.indexes.extract_if(.., |index| index.name == name).next();
    let old = old.ok_or_else(|| Error::internal("a plan names an index that is gone"))?;
    writer.put_table(table).await?;
    if key.primary_key {
        add_primary_key(writer, id, key).await?;
    } else {
        create::create_index(writer, id, key).await?;
    }
    let mut table = Table::clone(&*writer.table(id)?);
    if let Some(new) = std::iter::once(&mut table.primary).chain(&mut table.indexes).find(|it| it.name == key.name) {
        new.first_id = first_id_after_renewal(writer.context.client, &old);
        before.comments_on(old.oid()).for_each(|(part, text)| writer.set_comment(new.oid(), part, Some(text)));
    }
    writer.put_table(table).await
}

/// Passes DISABLE or ENABLE TRIGGER ALL of a partitioned table on to the foreign keys that its partitions have from it.
pub async fn suspend_partition_foreign_keys(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    suspended: bool,
) -> Result<()> {
    let (view, table) = (writer.view.clone(), writer.table(id)?);
    for below in view.partition_tree(&table).iter().skip(1) {
        let mut changed = Table::clone(below);
        for (key, own) in below.foreign_keys.iter().zip(&mut changed.foreign_keys) {
            if table.foreign_keys.iter().any(|whole| view.is_inherited_foreign_key((below, key), &table, &whole.name)) {
                own.suspended = suspended;
            }
        }
        if changed.foreign_keys != below.foreign_keys {
            writer.put_table(changed).await?;
        }
    }
    Ok(())
}

/// ADD PRIMARY KEY. One that cannot hold the rows becomes a secondary index.
pub async fn add_primary_key(writer: &mut CatalogWriter<'_, '_>, id: TableId, key: &Index) -> Result<()> {
    if key.can_be_primary_index() {
        return alter::add_primary_key(writer, id, &Index { primary_key: false, ..key.clone() }).await;
    }
    let key = &Index { primary_key: true, ..key.clone() };
    for column in &key.columns {
        alter::set_not_null(writer, id, column.column, None).await?;
    }
    create::create_index(writer, id, key).await
}

/// Fails if a statement would change a table that has pending deferred checks.
pub fn refuse_with_pending_checks(env: &Env, ddl: &Ddl) -> Result<()> {
    // REINDEX of a deferrable key checks all rows itself.
    let is_harmless = |it: &AlterAction| matches!(it, AlterAction::Reindex(_) | AlterAction::RenameConstraint { .. });
    // The rows of a partitioned table are in its partitions, which these leave as they are.
    let spares_partitions = |action: &AlterAction| is_harmless(action) || action.leaves_partitions_unchanged();
    let (statement, tables) = match ddl {
        Ddl::AlterTable { actions, .. } if actions.iter().all(is_harmless) => return Ok(()),
        Ddl::AlterTable { table, .. } => ("ALTER TABLE", std::slice::from_ref(table)),
        Ddl::CreateIndex { table, .. } => ("CREATE INDEX", std::slice::from_ref(table)),
        Ddl::Truncate { tables, .. } => ("TRUNCATE", tables.as_slice()),
        Ddl::Partition(change) if env.facts.deferred.has_checks() => {
            let (statement, table) = match &**change {
                PartitionDdl::Alter { steps, .. } if steps.iter().flat_map(|it| &it.1).all(spares_partitions) => {
                    return Ok(());
                }
                PartitionDdl::Alter { steps, .. } if let Some((table, _)) = steps.first() => ("ALTER TABLE", table),
                PartitionDdl::Index { table, .. } => ("CREATE INDEX", table),
                _ => return Ok(()),
            };
            let (catalog, deferred) = (&env.facts.catalog, &env.facts.deferred);
            return catalog
                .partition_tree(table)
                .iter()
                .try_for_each(|it| deferred.refuse_with_pending_checks(catalog, it, statement));
        }
        _ => return Ok(()),
    };
    tables
        .iter()
        .try_for_each(|table| env.facts.deferred.refuse_with_pending_checks(&env.facts.catalog, table, statement))
}
