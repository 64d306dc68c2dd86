//! Foreign keys, CHECK and NOT NULL constraints of existing tables.

use crate::Row;
use crate::catalog::lowest_invalidated_gate;
use crate::catalog::store::descriptor_key;
use crate::ddl::backfill::build::TablePager;
use crate::ddl::definition;
use crate::ddl::writer::CatalogWriter;
use crate::dml::check_children_in;
use crate::eval::Context;
use crate::layout::TableLayout;
use quorate_planner::binder::bind_column_value;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{Descriptor, ForeignKey, IncomingForeignKey, Table, TableId};
use quorate_planner::plan::changes::ddl::{NewCheck, NewForeignKey};
use quorate_planner::plan::{Expr, ForeignKeyLink};
use quorate_storage::Feature;
use quorate_storage::mutation::planted;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Adds a foreign key. Existing rows are checked, unless there can be none or `validate` is false.
pub async fn add_foreign_key(
    writer: &mut CatalogWriter<'_, '_>,
    child: TableId,
    key: &NewForeignKey,
    validate: bool,
) -> Result<()> {
    let id = writer.id().await?;
    let mut foreign_key = ForeignKey { id, ..key.descriptor(child, validate) };
    // MATCH FULL of one column changes nothing, and nodes of 0.2.0 accept it without keeping it.
    foreign_key.match_full &= key.columns.len() > 1 || writer.context.client.version().has(Feature::TaggedDescriptors);
    let parent = foreign_key.parent;
    super::temporary::check_foreign_key(writer, &*writer.table(child)?, &*writer.table(parent)?)?;
    if validate {
        validate_foreign_key(writer, child, &foreign_key).await?;
    }
    let mut table = writer.table(child)?.as_ref().clone();
    table.foreign_keys.push(foreign_key);
    writer.put_table(table).await?;
    let mut parent = writer.table(parent)?.as_ref().clone();
    parent.referenced_by.push(IncomingForeignKey { child, foreign_key: id, suspended: false });
    writer.put_table(parent).await
}

/// Fails if a row of the table has no parent.
pub async fn validate_foreign_key(writer: &mut CatalogWriter<'_, '_>, child: TableId, key: &ForeignKey) -> Result<()> {
    let child = writer.table(child)?;
    let catalog = writer.view.clone();
    let link = ForeignKeyLink::of_child(&catalog, &child, key)?;
    let layout = TableLayout::new(child.clone()).with_large_values_of(|place, _| link.child_columns.contains(&place));
    let is_suspended = key.suspended || link.parent.referenced_by.iter().any(|it| it.suspended);
    let is_enforced = !is_suspended && validates_committed_constraints(writer, &child).await?;
    let mut rows = if is_enforced { TablePager::unvalidated(&layout) } else { TablePager::new(writer, &layout) };
    while let Some(page) = rows.next(writer).await? {
        if is_enforced {
            let Context { txn, client, env, ctes, program } = &mut *writer.context;
            let reader = txn.without_read_validation();
            let mut context = Context { txn: &mut *reader.txn, client, env, ctes, program };
            check_children_in(&mut context, (&catalog, &link), &page).await?;
        } else {
            check_children_in(writer.context, (&catalog, &link), &page).await?;
        }
    }
    Ok(())
}

/// Whether the statement validates constraints that were committed before its snapshot. Every later commit has checked them, so the
/// rows of the snapshot decide, and need neither locks nor a second look at the commit.
async fn validates_committed_constraints(writer: &mut CatalogWriter<'_, '_>, table: &Table) -> Result<bool> {
    if !writer.only_validates {
        return Ok(false);
    }
    let stored = writer.context.txn.begin_catalog_reader().get(&descriptor_key(table.id.0), None).await?;
    let committed = stored.map(|bytes| Descriptor::from_bytes(&bytes)).transpose()?;
    Ok(matches!(committed, Some(Descriptor::Table(before)) if lowest_invalidated_gate(&before, table).is_none())
        || planted("own-constraint-trusted"))
}

/// Adds a CHECK constraint.
pub async fn add_check(
    writer: &mut CatalogWriter<'_, '_>,
    table: TableId,
    check: &NewCheck,
    not_valid: bool,
) -> Result<()> {
    if !not_valid {
        validate_check(writer, table, &check.name, &check.condition).await?;
    }
    let check = definition::stored_check_constraint(writer, check, !not_valid).await?;
    let mut table = writer.table(table)?.as_ref().clone();
    table.checks.push(check);
    writer.put_table(table).await
}

async fn validate_check(
    writer: &mut CatalogWriter<'_, '_>,
    table: TableId,
    name: &str,
    condition: &Expr,
) -> Result<()> {
    let table = writer.table(table)?;
    let read = quorate_planner::plan::logical::columns_of(condition);
    let layout = TableLayout::new(table.clone()).with_large_values_of(|place, _| read.contains(&place));
    let writer = &mut *writer.as_owner(ObjectClass::Table, table.id.0)?;
    let mut rows = if validates_committed_constraints(writer, &table).await? {
        TablePager::unvalidated(&layout)
    } else {
        TablePager::new(writer, &layout)
    };
    while let Some(page) = rows.next(writer).await? {
        for row in &page {
            check_row_satisfies(writer.context, &table, name, condition, row).await?;
        }
    }
    Ok(())
}

/// VALIDATE CONSTRAINT, for a CHECK constraint with its condition or for a foreign key.
pub async fn validate(
    writer: &mut CatalogWriter<'_, '_>,
    id: TableId,
    name: &str,
    condition: Option<&Expr>,
) -> Result<()> {
    match condition {
        Some(condition) => validate_check(writer, id, name, condition).await?,
        None => {
            let table = writer.table(id)?;
            for key in table.foreign_keys.iter().filter(|key| key.name == name) {
                validate_foreign_key(writer, id, key).await?;
                let parent = writer.table(key.parent)?;
                if parent.closed {
                    // Writing the parent's descriptor reopens it.
                    writer.put_table(parent.as_ref().clone()).await?;
                }
            }
        }
    }
    let mut table = writer.table(id)?.as_ref().clone();
    table.mark_validated(name);
    writer.put_table(table).await
}

/// Fails if a row that exists does not satisfy the condition of a CHECK constraint.
pub async fn check_row_satisfies(
    context: &mut Context<'_>,
    table: &Table,
    name: &str,
    condition: &Expr,
    row: &Row,
) -> Result<()> {
    if context.value(condition, row).await?.as_bool() == Some(false) {
        Err(check_violation_error(table, name))
    } else {
        Ok(())
    }
}

/// Fails if a row of the table has NULL in the column at position `place`.
pub async fn validate_not_null(writer: &mut CatalogWriter<'_, '_>, id: TableId, place: usize) -> Result<()> {
    let table = writer.table(id)?;
    let column = &table.columns[place];
    // A large value is not NULL, so only the inputs of a virtual column are loaded.
    let inputs = column.default.iter().filter(|_| column.is_virtual).flat_map(|expression| expression.columns());
    let inputs: Vec<usize> = inputs.filter_map(|input| table.column_position(input)).collect();
    let layout = TableLayout::new(table.clone()).with_large_values_of(|place, _| inputs.contains(&place));
    let mut rows = TablePager::new(writer, &layout);
    while let Some(page) = rows.next(writer).await? {
        refuse_nulls(writer, &table, place, &page)?;
    }
    Ok(())
}

/// Fails if one of these rows has NULL in the column at position `place`.
pub fn refuse_nulls(writer: &CatalogWriter<'_, '_>, table: &Table, place: usize, rows: &[Row]) -> Result<()> {
    let value = bind_column_value(&writer.view, table, place)?;
    for row in rows {
        let is_null = match table.columns[place].is_virtual {
            true => writer.context.env.eval(&value, row)?.is_null(),
            false => row[place].is_null(),
        };
        if is_null {
            return Err(contains_nulls_error(table, &table.columns[place].name));
        }
    }
    Ok(())
}

pub fn contains_nulls_error(table: &Table, column: &str) -> Error {
    Error::new(
        SqlState::NOT_NULL_VIOLATION,
        format!("column \"{column}\" of relation \"{}\" contains null values", table.name),
    )
    .with_table(table.name.clone())
    .with_column(column)
}

fn check_violation_error(table: &Table, name: &str) -> Error {
    if let Some(column) = table.not_null_named(name) {
        return contains_nulls_error(table, &column.name);
    }
    let message = format!("check constraint \"{name}\" of relation \"{}\" is violated by some row", table.name);
    Error::new(SqlState::CHECK_VIOLATION, message).with_table(table.name.clone()).with_constraint(name)
}

/// Removes a foreign key from its table and from its parent.
pub async fn drop_foreign_key(writer: &mut CatalogWriter<'_, '_>, child: TableId, id: u32) -> Result<()> {
    let mut table = writer.table(child)?.as_ref().clone();
    let Some(place) = table.foreign_keys.iter().position(|key| key.id == id) else { return Ok(()) };
    let key = table.foreign_keys.remove(place);
    writer.put_table(table).await?;
    if let Some(parent) = writer.view.table(key.parent) {
        let mut parent: Table = Arc::as_ref(parent).clone();
        parent.referenced_by.retain(|reference| reference.foreign_key != id);
        writer.put_table(parent).await?;
    }
    Ok(())
}
