//! Prepares the SQL text of definitions for storage, and updates it after renames. See `catalog::definition` for the
//! format.

use super::writer::CatalogWriter;
use quorate_planner::catalog::definition::{reformat_known_constants, session_neutral_context};
use quorate_planner::catalog::stored::UsedObject;
use quorate_planner::catalog::{
    CatalogView, CheckConstraint, Column, DatabaseId, Partitioning, StoredSql, Table, View,
};
use quorate_planner::plan::changes::ddl::NewCheck;
use quorate_storage::Feature;
use quorate_txn::Client;
use quorate_types::error::Result;
use std::sync::Arc;

/// The text in its stored form: constants are parsed with this session's settings, and printed independently of any
/// session. The objects that it refers to cannot be dropped by a concurrent transaction.
pub async fn to_stored_form(writer: &mut CatalogWriter<'_, '_>, stored: &StoredSql) -> Result<StoredSql> {
    let for_all = session_neutral_context(&writer.view, writer.context.env.facts.database_id);
    let stored = stored.normalize_constants(&writer.context.env.types, &for_all)?;
    let mut used: Vec<u32> = stored.uses().into_iter().map(UsedObject::id).collect();
    used.dedup();
    for id in used {
        writer.lock_dependency(id).await?;
    }
    Ok(downgrade_for_cluster_version(writer.context.client, stored))
}

/// The text in a form that every node reads: those of 0.2.0 know bare text only.
pub fn downgrade_for_cluster_version(client: &Client, mut stored: StoredSql) -> StoredSql {
    if !client.version().has(Feature::TaggedDescriptors) {
        return StoredSql::bare(stored.original_text());
    }
    if !client.version().has(Feature::ResolvedNames) {
        stored.limit_to_version_4();
    }
    stored
}

/// A partition key in its stored form.
pub async fn stored_partition_key(
    writer: &mut CatalogWriter<'_, '_>,
    partitioning: &Partitioning,
) -> Result<Arc<Partitioning>> {
    let mut kept = partitioning.clone();
    kept.is_exact = writer.context.client.version().has(Feature::ExactKeys);
    if !writer.context.client.version().has(Feature::NewerSchemas) {
        kept.keys.iter_mut().for_each(|key| key.order = None);
    }
    for text in kept.keys.iter_mut().filter_map(|key| key.expression.as_mut()).collect::<Vec<_>>() {
        *text = to_stored_form(writer, text).await?;
    }
    Ok(Arc::new(kept))
}

/// The column with its default in stored form.
pub async fn column_with_stored_default(writer: &mut CatalogWriter<'_, '_>, column: &Column) -> Result<Column> {
    let default = match &column.default {
        Some(default) => Some(to_stored_form(writer, default).await?),
        None => None,
    };
    // Nodes of 0.2.0 accept bytewise collations, but cannot store them.
    let is_kept = column.ty.collation().is_some_and(|collation| collation.is_linguistic())
        || writer.context.client.version().has(Feature::TaggedDescriptors);
    let ty = if is_kept { &column.ty } else { column.ty.uncollated() };
    Ok(Column { default, ty: ty.clone(), ..column.clone() })
}

/// A view with its query in stored form.
pub async fn view_with_stored_query(writer: &mut CatalogWriter<'_, '_>, view: &View) -> Result<Arc<View>> {
    Ok(Arc::new(View { query: to_stored_form(writer, &view.query).await?, ..view.clone() }))
}

/// A new CHECK constraint in its stored form.
pub async fn stored_check_constraint(
    writer: &mut CatalogWriter<'_, '_>,
    check: &NewCheck,
    validated: bool,
) -> Result<CheckConstraint> {
    let expression = to_stored_form(writer, &check.expression).await?;
    Ok(CheckConstraint {
        id: writer.id().await?,
        name: check.name.clone(),
        expression,
        validated,
        is_not_null: check.is_not_null,
    })
}

/// Rewrites the bare texts of a database from the object names in `before` to the current ones.
pub async fn rename_in_stored_sql(
    writer: &mut CatalogWriter<'_, '_>,
    before: &Arc<CatalogView>,
    database: DatabaseId,
) -> Result<()> {
    let (from, to) = (session_neutral_context(before, database), session_neutral_context(&writer.view, database));
    let has_bare_text = |table: &&Arc<Table>| {
        let defaults = table.columns.iter().filter_map(|column| column.default.as_ref());
        defaults.chain(table.checks.iter().map(|check| &check.expression)).any(StoredSql::is_bare)
    };
    let older = writer.view.unresolved_descriptors(database).filter_map(|it| writer.view.get::<Table>(it.id()));
    let tables: Vec<Arc<Table>> = older.filter(has_bare_text).cloned().collect();
    for table in tables.into_iter().filter(|table| before.is_schema_in_database(table.schema, database)) {
        let mut renamed = Table::clone(&table);
        let defaults = renamed.columns.iter_mut().filter_map(|column| column.default.as_mut());
        let checks = renamed.checks.iter_mut().map(|check| &mut check.expression);
        for text in defaults.chain(checks).filter(|text| text.is_bare()) {
            let named = text.sql(before, database, before.table(table.id).map(Arc::as_ref));
            *text = StoredSql::bare(reformat_known_constants(&named, &from, &to));
        }
        if renamed != *table {
            writer.put_table(renamed).await?;
        }
    }
    Ok(())
}
