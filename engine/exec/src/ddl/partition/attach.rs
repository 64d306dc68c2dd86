//! ATTACH PARTITION and DETACH PARTITION.

use super::super::writer::CatalogWriter;
use super::inherit;
use crate::ddl::backfill::build::TablePager;
use crate::ddl::table::row_stamp;
use crate::dml::{check_parents_survive_detach, routes_to_partition};
use crate::eval::{Context, Env};
use crate::function::stored_sql_text;
use crate::layout::TableLayout;
use crate::notice::Notice;
use quorate_planner::binder::partitioned_ancestors;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{
    BoundDatum, Column, IndexId, MAX_PARTITIONS, ObjectAddress, Partition, PartitionBound, Partitioning, Table, TableId,
};
use quorate_planner::plan::ForeignKeyLink;
use quorate_planner::plan::partition::{NewBound, NewDatum};
use quorate_types::error::{Error, Result, SqlState};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum levels of partitions below a table.
const MAX_PARTITION_DEPTH: usize = 16;

fn fail(state: SqlState, message: String) -> Result<()> {
    Err(Error::new(state, message))
}

/// ATTACH PARTITION, or the end of CREATE TABLE ... PARTITION OF (`is_new`).
pub async fn attach(
    writer: &mut CatalogWriter<'_, '_>,
    parent: TableId,
    child: TableId,
    bound: &NewBound,
    is_new: bool,
) -> Result<()> {
    Box::pin(inherit_xmin_option(writer, parent, child, is_new)).await?;
    let (parent, child) = (writer.table(parent)?, writer.table(child)?);
    let partitioning = parent.partitioning.clone().ok_or_else(|| Error::internal("a table has lost its key"))?;
    check_attachable(writer, &parent, &child)?;
    check_columns_match(writer.context.env, &parent, &child, is_new)?;
    let bound = evaluate_bound(writer.context, &partitioning, bound).await?;
    check_new_bound(writer, &partitioning, &child, &bound)?;
    // Consumers would take the new primary index of a published table for a loss of its rows.
    let mut movable = writer.view.leaves_of(&child);
    movable.retain(|leaf| is_new || !writer.is_recorded(leaf));
    add_to_parent(writer, &parent, &child, bound).await?;
    inherit::refuse_duplicate_trigger_names(writer, child.id, |_| true)?;
    if let Some(leaf) = first_table_violating_bound(writer, child.id).await? {
        let message = format!("partition constraint of relation \"{leaf}\" is violated by some row");
        return fail(SqlState::CHECK_VIOLATION, message);
    }
    if let Some(default) = partitioning.default_partition()
        && let Some(leaf) = first_table_violating_bound(writer, default).await?
    {
        let message =
            format!("updated partition constraint for default partition \"{leaf}\" would be violated by some row");
        return fail(SqlState::CHECK_VIOLATION, message);
    }
    for leaf in movable {
        let leaf = writer.table(leaf.id)?;
        Box::pin(writer.join_group(&leaf, is_new)).await?;
    }
    Box::pin(inherit::inherit_recursively(writer, child.id, true)).await
}

/// Gives a table and its partitions the option `xmin` of their new parent.
async fn inherit_xmin_option(
    writer: &mut CatalogWriter<'_, '_>,
    parent: TableId,
    child: TableId,
    is_new: bool,
) -> Result<()> {
    let (parent, child) = (writer.table(parent)?, writer.table(child)?);
    if child.has_xmin_stamps() == parent.has_xmin_stamps() {
        return Ok(());
    }
    if child.has_xmin_stamps() && !is_new {
        let message = format!("\"{}\" loses the option xmin, which \"{}\" does not have", child.name, parent.name);
        writer.context.env.notice(Notice::new(message));
    }
    for table in writer.view.partition_tree(&child) {
        row_stamp::set(writer, table.id, parent.has_xmin_stamps()).await?;
    }
    Ok(())
}

/// Puts a table into the list of its new parent.
async fn add_to_parent(
    writer: &mut CatalogWriter<'_, '_>,
    parent: &Table,
    child: &Table,
    bound: PartitionBound,
) -> Result<()> {
    let (mut above, mut below) = (parent.clone(), Table { partition_of: Some(parent.id), ..child.clone() });
    if let Some(partitioning) = &mut above.partitioning {
        // A table whose bounds an earlier release has stored keeps them.
        above.links.has_bounds_below |= partitioning.partitions().is_empty() && writer.derives_lists;
        below.links.bound = above.links.has_bounds_below.then(|| Arc::new(bound.clone()));
        let mut more = partitioning.filter_partitions(|_| true);
        more.add(Arc::new(Partition { table: child.id, bound }));
        *partitioning = Arc::new(more);
    }
    writer.put_table(above).await?;
    writer.put_table(below).await
}

fn check_attachable(writer: &CatalogWriter<'_, '_>, parent: &Arc<Table>, child: &Arc<Table>) -> Result<()> {
    let view = &writer.view;
    if child.partition_of.is_some() {
        return fail(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is already a partition", child.name));
    }
    if view.ancestors(parent).chain([parent]).any(|above| above.id == child.id) {
        return fail(SqlState::DUPLICATE_TABLE, "circular inheritance not allowed".to_owned());
    }
    if view.is_temporary(parent.schema) != view.is_temporary(child.schema) {
        let message = format!("cannot mix temporary and permanent tables in the partitions of \"{}\"", parent.name);
        return fail(SqlState::WRONG_OBJECT_TYPE, message);
    }
    let below = view.partition_tree(child).last().map_or(0, |deepest| view.ancestors(deepest).count());
    if view.ancestors(parent).count() + below >= MAX_PARTITION_DEPTH {
        return fail(
            SqlState::PROGRAM_LIMIT_EXCEEDED,
            format!("partitions are limited to {MAX_PARTITION_DEPTH} levels"),
        );
    }
    Ok(())
}

/// A partition has the columns of its parent, in any order, and its checks.
fn check_columns_match(env: &Env, parent: &Table, child: &Table, is_new: bool) -> Result<()> {
    let mismatch = |message| fail(SqlState::DATATYPE_MISMATCH, message);
    if let Some((_, extra)) =
        child.visible_columns().find(|(_, column)| parent.position_of_name(&column.name).is_none())
    {
        let (own, above) = (&child.name, &parent.name);
        return mismatch(format!("table \"{own}\" contains column \"{}\" not found in parent \"{above}\"", extra.name));
    }
    for (_, above) in parent.visible_columns() {
        let name = &above.name;
        let Some(own) = child.position_of_name(name).map(|place| &child.columns[place]) else {
            return mismatch(format!("child table is missing column \"{name}\""));
        };
        if own.ty != above.ty {
            return mismatch(format!("child table \"{}\" has different type for column \"{name}\"", child.name));
        }
        if own.nullable && !above.nullable || parent.refuses_nulls_in(name) && !child.refuses_nulls_in(name) {
            return mismatch(format!("column \"{name}\" in child table must be marked NOT NULL"));
        }
        if above.generated && !own.generated {
            return mismatch(format!("column \"{name}\" in child table must be a generated column"));
        }
        if above.is_virtual != own.is_virtual {
            return mismatch(format!("column \"{name}\" must be virtual in both tables, or in neither"));
        }
        let shown = |table, column: &Column| column.default.as_ref().map(|it| stored_sql_text(env, table, it, false));
        if above.generated && !is_new && shown(child, own) != shown(parent, above) {
            return mismatch(format!("column \"{name}\" in child table has a conflicting generation expression"));
        }
    }
    let mut checks = parent.checks.iter().filter(|check| !check.is_not_null);
    match checks.find(|check| !is_new && child.checks.iter().all(|own| own.name != check.name)) {
        Some(check) => mismatch(format!("child table is missing constraint \"{}\"", check.name)),
        None => Ok(()),
    }
}

async fn evaluate_range_bound(
    context: &mut Context<'_>,
    parent: &Partitioning,
    datums: &[NewDatum],
) -> Result<Vec<BoundDatum>> {
    let mut end = Vec::with_capacity(datums.len());
    for (place, datum) in datums.iter().enumerate() {
        end.push(match datum {
            NewDatum::Extreme { greatest } => BoundDatum::min_or_max_value(*greatest),
            NewDatum::Value(expr) => match context.value(expr, &[]).await? {
                value if value.is_null() => {
                    return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "cannot specify NULL in range bound"));
                }
                value => BoundDatum::new(&value, parent, place),
            },
        });
    }
    Ok(end)
}

async fn evaluate_bound(context: &mut Context<'_>, parent: &Partitioning, bound: &NewBound) -> Result<PartitionBound> {
    Ok(match bound {
        NewBound::Default => PartitionBound::Default,
        NewBound::Hash { modulus, remainder } => PartitionBound::Hash { modulus: *modulus, remainder: *remainder },
        NewBound::Range(from, to) => PartitionBound::Range(
            evaluate_range_bound(context, parent, from).await?,
            evaluate_range_bound(context, parent, to).await?,
        ),
        NewBound::List(exprs) => {
            let (values, mut seen) = (context.evaluate(exprs, &[]).await?, BTreeSet::new());
            PartitionBound::List(
                values
                    .iter()
                    .map(|value| BoundDatum::new(value, parent, 0))
                    .filter(|value| seen.insert(value.clone()))
                    .collect(),
            )
        }
    })
}

fn check_new_bound(
    writer: &CatalogWriter<'_, '_>,
    parent: &Partitioning,
    child: &Table,
    bound: &PartitionBound,
) -> Result<()> {
    let (name, invalid) = (&child.name, |message| fail(SqlState::INVALID_OBJECT_DEFINITION, message));
    if parent.partitions().len() >= MAX_PARTITIONS {
        return fail(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("a table is limited to {MAX_PARTITIONS} partitions"));
    }
    if bound.is_empty() {
        return invalid(format!("empty range bound specified for partition \"{name}\""));
    }
    for other in parent.partitions() {
        if let (PartitionBound::Hash { modulus: own, .. }, PartitionBound::Hash { modulus, .. }) = (bound, &other.bound)
            && !own.max(modulus).is_multiple_of(*own.min(modulus))
        {
            return invalid("every hash partition modulus must be a factor of the next larger modulus".to_owned());
        }
    }
    let Some(other) = parent.overlapping_partition(bound) else { return Ok(()) };
    let other = &writer.table(other.table)?.name;
    invalid(match bound {
        PartitionBound::Default => {
            format!("partition \"{name}\" conflicts with existing default partition \"{other}\"")
        }
        _ => format!("partition \"{name}\" would overlap partition \"{other}\""),
    })
}

/// The name of the first table at or below this one that has a row which belongs elsewhere.
async fn first_table_violating_bound(writer: &mut CatalogWriter<'_, '_>, id: TableId) -> Result<Option<String>> {
    let table = writer.table(id)?;
    // The key is code of the parent's owner.
    let writer = &mut *writer.as_owner(ObjectClass::Table, table.partition_of.unwrap_or(id).0)?;
    for leaf in writer.view.leaves_of(&table) {
        let (above, layout) = (partitioned_ancestors(&writer.view, &leaf)?, TableLayout::new(leaf.clone()));
        let mut rows = TablePager::new(writer, &layout);
        while let Some(page) = rows.next(writer).await? {
            for row in &page {
                if !routes_to_partition(writer.context.env, leaf.id, &above, row)? {
                    return Ok(Some(leaf.name.clone()));
                }
            }
        }
    }
    Ok(None)
}

/// DETACH PARTITION. The table keeps its indexes and constraints, as its own.
pub async fn detach(writer: &mut CatalogWriter<'_, '_>, child: &Table) -> Result<()> {
    let (references, before) = (writer.view.foreign_keys_to_ancestors(child), writer.view.clone());
    remove_from_parent(writer, child).await?;
    let mut table = child.clone();
    table.detach_from_parent();
    writer.put_table(table).await?;
    crate::ddl::table::trigger_switch::preserve_partition_states(writer, child.id, &before).await?;
    let after = writer.view.clone();
    for reference in references {
        let referring = writer.table(reference.child)?;
        let Some(key) = referring.foreign_keys.iter().find(|key| key.id == reference.foreign_key) else { continue };
        let (old, new) =
            (ForeignKeyLink::of_child(&before, &referring, key)?, ForeignKeyLink::of_child(&after, &referring, key)?);
        let layout = TableLayout::new(referring.clone());
        let mut rows = TablePager::new(writer, &layout);
        while let Some(page) = rows.next(writer).await? {
            Box::pin(check_parents_survive_detach(writer.context, [(&before, &old), (&after, &new)], &page)).await?;
        }
    }
    Ok(())
}

/// Removes a partition from the list of its parent.
pub async fn remove_from_parent(writer: &mut CatalogWriter<'_, '_>, child: &Table) -> Result<()> {
    let Some(parent) = writer.view.parent_of(child) else { return Ok(()) };
    let partitioning =
        parent.partitioning.as_ref().map(|all| Arc::new(all.filter_partitions(|table| table != child.id)));
    writer.put_table(Table { partitioning, ..Table::clone(parent) }).await
}

/// The index of a partition can be dropped only with the partitioned index that it belongs to.
pub fn refuse_inherited_index_drop(
    writer: &CatalogWriter<'_, '_>,
    object: ObjectAddress,
    goes: impl Fn(u32) -> bool,
) -> Result<()> {
    let index = writer.view.table_of_constraint(object.id).and_then(|table| table.index_by_oid(object.id));
    // See `attach_index` for parents that do not exist.
    let stays = |parent: &IndexId| !goes(parent.0) && writer.view.containing_descriptor(parent.0).is_some();
    let Some(parent) = index.and_then(|index| index.parent).filter(stays) else { return Ok(()) };
    let (own, above) = (writer.describe(object.id), writer.describe(parent.0));
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, format!("cannot drop {own} because {above} requires it"))
        .with_hint(format!("You can drop {above} instead.")))
}
