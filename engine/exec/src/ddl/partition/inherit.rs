//! A partition gets the indexes, checks and foreign keys of its parent: it adopts an equal one of its own, or builds one.
//!
//! An index is adopted even if its columns are sorted in other directions. A key is adopted only if it has the same
//! DEFERRABLE options as the parent's.

use super::super::writer::CatalogWriter;
use super::indexes_mut;
use crate::ddl::table::{constraint, create, key_change};
use crate::function::{check_condition_text, stored_sql_text};
use crate::system::named_indexes;
use quorate_planner::binder::{bind_condition, index_name};
use quorate_planner::catalog::{CheckConstraint, ColumnId, ForeignKey, Index, IndexId, Table, TableId};
use quorate_planner::plan::changes::ddl::{NewCheck, NewForeignKey};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Propagates the indexes and constraints that a partitioned table has gained since `before`. With `only`, its new
/// indexes are invalid instead, until each partition has attached one.
pub async fn propagate_to_partitions(writer: &mut CatalogWriter<'_, '_>, before: &Table, only: bool) -> Result<()> {
    let table = writer.table(before.id)?;
    check_keys_cover_partition_key(&table)?;
    let partitions = writer.view.partitions_of(&table);
    if only && !partitions.is_empty() {
        let mut table = table.as_ref().clone();
        indexes_mut(&mut table).filter(|index| before.index(index.id).is_none()).for_each(|index| index.ready = false);
        return writer.put_table(table).await;
    }
    for partition in partitions {
        Box::pin(inherit_recursively(writer, partition.id, false)).await?;
    }
    Ok(())
}

/// A unique index of a partitioned table must contain the partition key, so that equal values land in one partition.
pub fn check_keys_cover_partition_key(table: &Table) -> Result<()> {
    let Some(partitioning) = &table.partitioning else { return Ok(()) };
    if table.indexes.iter().any(|index| !index.exclusion.is_empty()) {
        let message = "exclusion constraints are not supported on partitioned tables";
        return Err(Error::unsupported(message, "Add the constraint to each partition."));
    }
    for index in named_indexes(table).filter(|index| index.unique) {
        let lacks = |column: ColumnId| index.columns.iter().all(|key| key.column != column);
        if partitioning.keys.iter().any(|key| key.expression.is_some() || lacks(key.column)) {
            let message = "unique constraint on partitioned table must include all partitioning columns";
            let detail = format!("\"{}\" lacks a part of the partition key of table \"{}\".", index.name, table.name);
            return Err(Error::unsupported(message, "Add the columns of the key, which cannot be expressions.")
                .with_detail(detail));
        }
    }
    Ok(())
}

/// A row trigger fires in all tables below its own, so they cannot have another of its name. Earlier releases allowed
/// that, so only the names for which `is_new` holds are tested.
pub fn refuse_duplicate_trigger_names(
    writer: &CatalogWriter<'_, '_>,
    id: TableId,
    is_new: impl Fn(&str) -> bool,
) -> Result<()> {
    for table in writer.view.partition_tree(&writer.table(id)?) {
        let mut names = table.triggers.iter().map(|trigger| trigger.name.as_str());
        let inherited = writer.view.inherited_triggers(&table);
        if let Some(name) = names.find(|name| is_new(name) && inherited.iter().any(|it| it.trigger.name == *name)) {
            let message = format!("trigger \"{name}\" for relation \"{}\" already exists", table.name);
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message));
        }
    }
    Ok(())
}

/// Gives a partition and all tables below it the indexes and constraints of their parents. Only a new partition
/// inherits invalid indexes.
pub async fn inherit_recursively(writer: &mut CatalogWriter<'_, '_>, id: TableId, is_new: bool) -> Result<()> {
    let tree = writer.view.partition_tree(&writer.table(id)?);
    for table in &tree {
        let Some(parent) = writer.view.parent_of(table).cloned() else { continue };
        let indexes: Vec<&Index> = named_indexes(&parent).filter(|index| index.ready || is_new).collect();
        for index in indexes {
            Box::pin(inherit_index(writer, &parent, index, table.id)).await?;
        }
        check_keys_cover_partition_key(&*writer.table(table.id)?)?;
        for check in &parent.checks {
            Box::pin(inherit_check(writer, &parent, check, table.id)).await?;
        }
    }
    // A foreign key may point to this very tree, whose tables all have their unique keys by now.
    for table in &tree {
        let Some(parent) = writer.view.parent_of(table).cloned() else { continue };
        for key in &parent.foreign_keys {
            Box::pin(inherit_foreign_key(writer, &parent, key, table.id)).await?;
        }
    }
    Ok(())
}

/// Whether an index of a partition has the definition of one of its parent's. As in PostgreSQL, the directions of the keys may
/// differ: a partition is read and written by its own indexes alone.
fn matches_parent_index(
    writer: &CatalogWriter<'_, '_>,
    (parent, above): (&Table, &Index),
    (table, own): (&Table, &Index),
) -> bool {
    let mut wanted = table.corresponding_index(parent, above);
    for (key, known) in wanted.columns.iter_mut().zip(&own.columns) {
        (key.descending, key.nulls_flipped) = (known.descending, known.nulls_flipped);
    }
    let texts = |index: &Index| {
        Vec::from_iter(index.stored_sql().map(|it| stored_sql_text(writer.context.env, table, it, false)))
    };
    (&own.columns, &own.include, own.unique, own.nulls_equal, own.method, own.deferral)
        == (&wanted.columns, &wanted.include, wanted.unique, wanted.nulls_equal, wanted.method, wanted.deferral)
        && own.exclusion.is_empty()
        && (own.constraint || !above.constraint)
        && (table.is_primary_key(own) || !parent.is_primary_key(above))
        && texts(own) == texts(&wanted)
}

async fn set_parent(writer: &mut CatalogWriter<'_, '_>, table: &Table, own: IndexId, parent: IndexId) -> Result<()> {
    let mut table = table.clone();
    indexes_mut(&mut table).filter(|index| index.id == own).for_each(|index| index.parent = Some(parent));
    writer.put_table(table).await
}

async fn inherit_index(writer: &mut CatalogWriter<'_, '_>, parent: &Table, above: &Index, id: TableId) -> Result<()> {
    let table = writer.table(id)?;
    if table.all_indexes().any(|index| index.parent == Some(above.id)) {
        return Ok(());
    }
    // See `attach_index` for parents that do not exist.
    let is_free = |own: &Index| own.parent.and_then(|id| parent.index(id)).is_none();
    let is_equal =
        |own: &&Index| is_free(own) && own.ready && matches_parent_index(writer, (parent, above), (&*table, *own));
    let equal = named_indexes(&table).find(is_equal).map(|index| index.id);
    if let Some(own) = equal {
        return set_parent(writer, &table, own, above.id).await;
    }
    let is_primary = parent.is_primary_key(above);
    let mut index = Index { id: IndexId(0), parent: Some(above.id), ..table.corresponding_index(parent, above) };
    index.name = index_name(&writer.view, &table, &index, is_primary);
    match is_primary {
        true => Box::pin(key_change::add_primary_key(writer, id, &index)).await,
        false => Box::pin(create::create_index(writer, id, &index)).await,
    }
}

fn constraint_mismatch_error(table: &Table, name: &str) -> Error {
    let message = format!("child table \"{}\" has different definition for constraint \"{name}\"", table.name);
    Error::new(SqlState::DATATYPE_MISMATCH, message)
}

fn has_name(table: &Table, name: &str) -> bool {
    table.checks.iter().any(|it| it.name == name) || table.foreign_keys.iter().any(|it| it.name == name)
}

async fn inherit_check(
    writer: &mut CatalogWriter<'_, '_>,
    parent: &Table,
    above: &CheckConstraint,
    id: TableId,
) -> Result<()> {
    let table = writer.table(id)?;
    let not_null = above.not_null_column().and_then(|column| parent.column(column));
    if not_null.is_some_and(|column| table.refuses_nulls_in(&column.name)) {
        return Ok(());
    }
    let (name, expression) =
        (above.name.clone(), above.expression.remap_columns(&|id| table.corresponding_column(parent, id)));
    if !has_name(&table, &name) {
        let condition = bind_condition(&writer.view, &table, &expression)?;
        let check = NewCheck { name, expression, condition, is_not_null: above.is_not_null };
        return constraint::add_check(writer, id, &check, !above.validated).await;
    }
    let shown = |table: &Table, check: &CheckConstraint| check_condition_text(writer.context.env, table, check, false);
    let is_same = |own: &CheckConstraint| {
        own.name == name && own.validated >= above.validated && shown(&table, own) == shown(parent, above)
    };
    if table.checks.iter().any(is_same) { Ok(()) } else { Err(constraint_mismatch_error(&table, &name)) }
}

async fn inherit_foreign_key(
    writer: &mut CatalogWriter<'_, '_>,
    parent: &Table,
    above: &ForeignKey,
    id: TableId,
) -> Result<()> {
    let table = writer.table(id)?;
    match table.inherited_foreign_keys(parent).into_iter().find(|(known, _)| known.id == above.id) {
        Some((_, own)) if own.deferral != above.deferral => return Err(constraint_mismatch_error(&table, &own.name)),
        Some((_, own)) if above.validated && !own.validated => {
            return constraint::validate(writer, id, &own.name, None).await;
        }
        // Writing the descriptor makes its key depend on the parent's.
        Some((_, own)) if own.name != above.name => return writer.put_table(Table::clone(&table)).await,
        Some(_) => return Ok(()),
        None => {}
    }
    let own =
        |columns: &[ColumnId]| Vec::from_iter(columns.iter().map(|column| table.corresponding_column(parent, *column)));
    let key = NewForeignKey {
        name: unused_foreign_key_name(parent, above, &table),
        columns: own(&above.columns),
        parent: Some(writer.table(above.parent)?),
        parent_columns: above.parent_columns.clone(),
        on_delete: above.on_delete,
        on_update: above.on_update,
        delete_sets: own(&above.delete_sets),
        deferral: above.deferral,
        match_full: above.match_full,
    };
    constraint::add_foreign_key(writer, id, &key, above.validated).await
}

/// The name of the parent's key, unless the partition uses it for another.
fn unused_foreign_key_name(parent: &Table, above: &ForeignKey, table: &Table) -> String {
    let columns = Vec::from_iter(above.columns.iter().filter_map(|id| Some(parent.column(*id)?.name.as_str())));
    let own = format!("{}_{}", table.name, columns.join("_"));
    // Leaves room for the suffix in the 63 bytes of a name.
    let own = &own[..own.floor_char_boundary(54)];
    let numbered = (1..).map(|number: u32| format!("{own}_fkey{number}"));
    let mut names = [above.name.clone(), format!("{own}_fkey")].into_iter().chain(numbered);
    names.find(|name| !has_name(table, name)).unwrap_or_default()
}

/// ALTER INDEX ... ATTACH PARTITION. The partitioned index is valid once each partition has a valid part of it.
pub async fn attach_index(
    writer: &mut CatalogWriter<'_, '_>,
    (parent, above): &(Arc<Table>, IndexId),
    (table, own): &(Arc<Table>, IndexId),
) -> Result<()> {
    let (Some(above), Some(own)) = (parent.index(*above), table.index(*own)) else { return Ok(()) };
    // REINDEX in 0.3.0 left the parts of a partitioned index with the id that it had before.
    let attached = own.parent.filter(|id| parent.index(*id).is_some());
    let refusal = match attached {
        _ if table.partition_of != Some(parent.id) => {
            Some((SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "It is not an index on any partition of the table."))
        }
        Some(known) if known == above.id => None,
        _ if attached.is_some() || table.all_indexes().any(|other| other.parent == Some(above.id)) => {
            Some((SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "Another index is already attached."))
        }
        _ if !matches_parent_index(writer, (&**parent, above), (&**table, own)) => {
            Some((SqlState::INVALID_OBJECT_DEFINITION, "The index definitions do not match."))
        }
        _ => None,
    };
    if let Some((state, detail)) = refusal {
        let message = format!("cannot attach index \"{}\" as a partition of index \"{}\"", own.name, above.name);
        return Err(Error::new(state, message).with_detail(detail));
    }
    set_parent(writer, table, own.id, above.id).await?;
    let mut next = Some((parent.id, above.id));
    while let Some((id, index)) = next {
        let mut table = writer.table(id)?.as_ref().clone();
        let has_part = |below: &Arc<Table>| below.all_indexes().any(|part| part.parent == Some(index) && part.ready);
        if !writer.view.partitions_of(&table).iter().all(has_part) {
            break;
        }
        indexes_mut(&mut table).filter(|it| it.id == index).for_each(|it| it.ready = true);
        next = table.partition_of.zip(table.index(index).and_then(|it| it.parent));
        writer.put_table(table).await?;
    }
    Ok(())
}
