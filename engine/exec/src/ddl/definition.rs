//! Definitions that name objects: how their texts are kept, told of renames, and what keeps an object from being dropped.
//! See `catalog::definition` for the texts.

use super::writer::Writer;
use quorate_planner::catalog::definition::{for_all, retold_where_known};
use quorate_planner::catalog::stored::Used;
use quorate_planner::catalog::{CatalogView, Check, Column, ColumnId, DatabaseId, Stored, Table, TableId};
use quorate_planner::plan::ddl::NewCheck;
use quorate_storage::Feature;
use quorate_types::TypeContext;
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The text as the catalog keeps it: constants as this session reads them, written for all. The objects that it names cannot be
/// dropped by a concurrent transaction.
pub async fn settled(writer: &mut Writer<'_, '_>, stored: &Stored) -> Result<Stored> {
    let for_all = for_all(&writer.view, writer.context.env.facts.database_id);
    let stored = stored.settled(&writer.context.env.types, &for_all)?;
    let mut used: Vec<u32> = stored.uses().into_iter().map(Used::id).collect();
    used.dedup();
    for id in used {
        writer.rely_on(id).await?;
    }
    Ok(for_cluster(writer, stored))
}

/// The text in a form that every node reads: those of 0.2.0 know bare text only.
pub fn for_cluster(writer: &Writer<'_, '_>, stored: Stored) -> Stored {
    if writer.context.client.version().has(Feature::TaggedDescriptors) {
        stored
    } else {
        Stored::bare(stored.written())
    }
}

/// The column with its default as it is kept.
pub async fn settled_column(writer: &mut Writer<'_, '_>, column: &Column) -> Result<Column> {
    let default = match &column.default {
        Some(default) => Some(settled(writer, default).await?),
        None => None,
    };
    Ok(Column { default, ..column.clone() })
}

/// A new CHECK constraint as it is kept.
pub async fn settled_check(writer: &mut Writer<'_, '_>, check: &NewCheck, validated: bool) -> Result<Check> {
    let expression = settled(writer, &check.expression).await?;
    Ok(Check { id: writer.id().await?, name: check.name.clone(), expression, validated })
}

/// Tells the bare texts of a database the names that objects have now and had in `before`.
pub async fn rename(writer: &mut Writer<'_, '_>, before: &Arc<CatalogView>, database: DatabaseId) -> Result<()> {
    let (from, to) = (for_all(before, database), for_all(&writer.view, database));
    let tables: Vec<Arc<Table>> = writer.view.tables_of(database).cloned().collect();
    for table in tables {
        let mut renamed = Table::clone(&table);
        let defaults = renamed.columns.iter_mut().filter_map(|column| column.default.as_mut());
        let checks = renamed.checks.iter_mut().map(|check| &mut check.expression);
        for text in defaults.chain(checks).filter(|text| text.is_bare()) {
            *text = Stored::bare(retold_where_known(text.written(), &from, &to));
        }
        if renamed != *table {
            writer.put_table(renamed).await?;
        }
    }
    Ok(())
}

/// A part of a table that means nothing without another object.
#[derive(Clone, Debug)]
pub enum Dependent {
    /// The default of a column.
    Default(TableId, ColumnId),
    /// A CHECK constraint.
    Check(TableId, u32),
    /// A foreign key.
    ForeignKey(TableId, u32),
}

/// What is left of a database and needs one of the relations that go; and which.
pub fn dependents(writer: &Writer<'_, '_>, gone: &BTreeSet<u32>) -> Vec<(Dependent, u32)> {
    let database = writer.context.env.facts.database_id;
    let context = for_all(&writer.view, database);
    let mut found = Vec::new();
    for table in writer.view.tables_of(database) {
        if gone.contains(&table.id.0) {
            let outside = table.referenced_by.iter().filter(|reference| !gone.contains(&reference.child.0));
            let keys = outside.map(|it| (Dependent::ForeignKey(it.child, it.foreign_key), table.id.0));
            found.extend(keys);
        } else {
            find_in(table, gone, &context, &mut found);
        }
    }
    found
}

fn find_in(table: &Table, gone: &BTreeSet<u32>, context: &TypeContext, found: &mut Vec<(Dependent, u32)>) {
    let needed = |text: &Stored| text.relations(context).into_iter().find(|relation| gone.contains(relation));
    for column in &table.columns {
        let relation = column.default.as_ref().and_then(needed);
        found.extend(relation.map(|relation| (Dependent::Default(table.id, column.id), relation)));
    }
    for check in &table.checks {
        found.extend(needed(&check.expression).map(|relation| (Dependent::Check(table.id, check.id), relation)));
    }
}

/// What messages call it.
pub fn describe(writer: &Writer<'_, '_>, dependent: &Dependent) -> String {
    let (Dependent::Default(table, _) | Dependent::Check(table, _) | Dependent::ForeignKey(table, _)) = dependent;
    let Some(owner) = writer.view.table(*table) else { return String::new() };
    let part = match dependent {
        Dependent::Default(_, column) => {
            let name = owner.column(*column).map_or("", |column| &column.name);
            return format!("default value for column {name} of {}", writer.describe(table.0));
        }
        Dependent::Check(_, id) => owner.checks.iter().find(|check| check.id == *id).map(|check| &check.name),
        Dependent::ForeignKey(_, id) => owner.foreign_keys.iter().find(|key| key.id == *id).map(|key| &key.name),
    };
    format!("constraint {} on {}", part.map_or("", String::as_str), writer.describe(table.0))
}

/// Takes the part out of its table.
pub async fn remove(writer: &mut Writer<'_, '_>, dependent: &Dependent) -> Result<()> {
    match dependent {
        Dependent::ForeignKey(child, key) => super::constraint::drop_foreign_key(writer, *child, *key).await,
        Dependent::Default(id, column) => {
            let mut table = writer.table(*id)?.as_ref().clone();
            let columns = table.columns.iter_mut().filter(|candidate| candidate.id == *column);
            columns.for_each(|column| column.default = None);
            writer.put_table(table).await
        }
        Dependent::Check(id, check) => {
            let mut table = writer.table(*id)?.as_ref().clone();
            table.checks.retain(|candidate| candidate.id != *check);
            writer.put_table(table).await
        }
    }
}
