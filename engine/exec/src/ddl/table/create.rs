//! CREATE TABLE and CREATE INDEX.

use super::constraint;
use crate::change::RowChange;
use crate::ddl::backfill::build;
use crate::ddl::definition;
use crate::ddl::writer::CatalogWriter;
use crate::dml::TableWriter;
use crate::layout::TableLayout;
use crate::operator::Operator;
use crate::state::sequences::SequenceState;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::definition::session_neutral_context;
use quorate_planner::catalog::{
    ColumnId, Index, IndexColumn, IndexId, ROWID_NAME, SchemaId, Sequence, SequenceId, SequenceOptions, StoredSql,
    Table, TableId, quote_ident,
};
use quorate_planner::plan::WriteRules;
use quorate_planner::plan::changes::ddl::{CommentOn, CreateTable, LikeClauseParts, NewIndex, sequence_default};
use quorate_storage::Feature;
use quorate_txn::Client;
use quorate_types::error::{Error, Result};
use std::sync::Arc;

/// CREATE TABLE. Returns the number of rows for CREATE TABLE AS.
pub async fn create_table(writer: &mut CatalogWriter<'_, '_>, create: &CreateTable) -> Result<Option<u64>> {
    let id = make_table(writer, create).await?;
    match &create.source {
        Some(_) => fill_from_query(writer, id).await.map(Some),
        None => Ok(None),
    }
}

/// Makes an empty table.
pub async fn make_table(writer: &mut CatalogWriter<'_, '_>, create: &CreateTable) -> Result<TableId> {
    let schema = writer.resolve_or_create_schema(create.schema).await?;
    let id = TableId(writer.id().await?);
    let mut columns = Vec::with_capacity(create.columns.len());
    for column in &create.columns {
        columns.push(definition::column_with_stored_default(writer, column).await?);
    }
    let mut table = Table {
        id,
        schema,
        persistence: writer.persistence(create.persistence),
        name: create.name.clone(),
        next_column: create.columns.len() as u32 + 1,
        columns,
        primary: placeholder_index(),
        indexes: Vec::new(),
        checks: Vec::new(),
        foreign_keys: Vec::new(),
        referenced_by: Vec::new(),
        // PostgreSQL could not load the dump of a partitioned table with options.
        options: if create.partitioning.is_some() { Vec::new() } else { create.options.clone() },
        group: writer.group_in_schema(schema, &create.name).filter(|_| create.view.is_none()),
        ..Table::default()
    };
    if let Some(partitioning) = &create.partitioning {
        table.partitioning = Some(definition::stored_partition_key(writer, partitioning).await?);
    }
    if let Some(view) = &create.view {
        table.view = Some(definition::view_with_stored_query(writer, view).await?);
    }
    table.primary = match &create.primary_key {
        Some(key) => new_index(writer, key).await?,
        None => add_rowid(writer, &mut table).await?,
    };
    for unique in &create.unique {
        let index = new_index(writer, unique).await?;
        table.indexes.push(index);
    }
    for check in &create.checks {
        let check = definition::stored_check_constraint(writer, check, true).await?;
        table.checks.push(check);
    }
    for (place, name, options) in &create.serials {
        let column = table.columns[*place].id;
        let (_, default) = create_serial(writer, schema, name, options, (id, column)).await?;
        table.columns[*place].default = Some(default);
    }
    add_like_parts(writer, &mut table, &create.copied).await?;
    let is_default = || create.view.is_none() && writer.context.env.settings.get("default_with_xmin") == Some("on");
    if create.has_stamps.unwrap_or_else(is_default) {
        super::row_stamp::add(writer, &mut table)?;
    }
    writer.put_table(table).await?;
    Box::pin(crate::ddl::statistics_object::add_like_statistics(writer, id, &create.copied)).await?;
    for key in &create.foreign_keys {
        constraint::add_foreign_key(writer, id, key, true).await?;
    }
    Ok(id)
}

/// Gives a new table the indexes and comments that LIKE has copied.
async fn add_like_parts(writer: &mut CatalogWriter<'_, '_>, table: &mut Table, copied: &LikeClauseParts) -> Result<()> {
    if let Some(primary) = &copied.primary {
        table.columns.retain(|column| !column.is_rowid());
        table.primary = Index { id: table.primary.id, ..adapt_to_cluster_version(writer.context.client, primary) };
    }
    for index in &copied.indexes {
        table
            .indexes
            .push(Index { id: IndexId(writer.id().await?), ..adapt_to_cluster_version(writer.context.client, index) });
    }
    for (on, comment) in &copied.comments {
        let place = match on {
            CommentOn::Column(column) => Some((table.id.0, column.0)),
            CommentOn::Check(name) => table.checks.iter().find(|check| check.name == *name).map(|check| (check.id, 0)),
            CommentOn::Index(name, part) => {
                table.all_indexes().find(|index| index.name == *name).map(|index| (index.oid(), *part))
            }
        };
        if let Some((object, part)) = place {
            writer.set_comment(object, part, Some(comment));
        }
    }
    Ok(())
}

/// The sequence of a serial or identity column, and the default expression that uses it.
pub async fn create_serial(
    writer: &mut CatalogWriter<'_, '_>,
    schema: SchemaId,
    name: &str,
    options: &SequenceOptions,
    owner: (TableId, ColumnId),
) -> Result<(Sequence, StoredSql)> {
    let id = SequenceId(writer.id().await?);
    let sequence =
        Sequence { id, schema, name: name.to_owned(), options: options.clone(), owned_by: Some(owner), renewed: None };
    writer.start_sequence(id, SequenceState::start(options)).await?;
    writer.put_sequence(sequence.clone()).await?;
    let schema = writer.view.schema_name(schema).unwrap_or_default();
    // The inserting session may have another search path.
    let default = sequence_default(&format!("{}.{}", quote_ident(schema), quote_ident(name)));
    // The session's name resolver does not know the sequence yet.
    let names = session_neutral_context(&writer.view, writer.database());
    let default = default.normalize_constants(&names, &names)?;
    Ok((sequence, definition::downgrade_for_cluster_version(writer.context.client, default)))
}

/// An index with a new id.
pub async fn new_index(writer: &mut CatalogWriter<'_, '_>, index: &NewIndex) -> Result<Index> {
    let mut index = Index {
        id: IndexId(writer.id().await?),
        ready: true,
        ..adapt_to_cluster_version(writer.context.client, index)
    };
    for text in Vec::from_iter(index.stored_sql_mut()) {
        *text = definition::to_stored_form(writer, text).await?;
    }
    Ok(index)
}

/// Adapts a new index to the cluster version: it gets the newest key format that all nodes write. It loses its operator
/// classes and bytewise collations if the cluster has nodes of 0.2.0, which accept them but cannot store them.
pub fn adapt_to_cluster_version(client: &Client, index: &NewIndex) -> NewIndex {
    // A copy of another index does not get that one's OID.
    let mut index = Index { has_shapes: client.version().has(Feature::ExactKeys), first_id: None, ..index.clone() };
    if !client.version().has(Feature::TaggedDescriptors) {
        for key in index.columns.iter_mut().filter(|key| key.sort_key_collation().is_none()) {
            (key.class, key.collation, key.collate) = (0, 0, false);
        }
    }
    index
}

/// Adds the hidden row id and returns the index over it.
pub async fn add_rowid(writer: &mut CatalogWriter<'_, '_>, table: &mut Table) -> Result<Index> {
    let column = table.add_rowid();
    let name = format!("{}_{ROWID_NAME}", table.name);
    let columns = vec![IndexColumn::ascending(column)];
    new_index(writer, &NewIndex { name, columns, unique: true, ..NewIndex::default() }).await
}

/// CREATE INDEX. If the table has an index with this id, as for REINDEX, the new one takes its place and its OID.
pub async fn create_index(writer: &mut CatalogWriter<'_, '_>, table: TableId, index: &NewIndex) -> Result<()> {
    let replaced = index.id;
    let mut index = new_index(writer, index).await?;
    let mut table = writer.table(table)?.as_ref().clone();
    if table.partitioning.is_none() {
        index.first_id =
            table.index(replaced).and_then(|old| build::first_id_after_renewal(writer.context.client, old));
    }
    table.indexes.retain(|known| known.id != replaced);
    writer.context.env.facts.deferred.transfer_constraint_mode(replaced, index.id);
    table.indexes.push(index.clone());
    build::build_index(writer, &table, &index).await?;
    writer.put_table(table).await
}

/// Fills a new table with the rows of a query.
pub async fn fill_from_query(writer: &mut CatalogWriter<'_, '_>, id: TableId) -> Result<u64> {
    let table = writer.table(id)?;
    let tree = writer.context.program.source.clone();
    let tree = tree.ok_or_else(|| Error::internal("CREATE TABLE AS without a query"))?;
    let rules =
        WriteRules { indexes: bind_indexes(&writer.view, &table)?, ..WriteRules::without_constraints(table.clone()) };
    let (mut table_writer, mut count) = (TableWriter::new(Arc::new(TableLayout::new(table.clone())), &rules), 0);
    let mut operator = Operator::new(&tree);
    writer.context.env.snapshot = Some(writer.context.txn.snapshot());
    while let Some(mut rows) = operator.next(writer.context).await? {
        for row in &mut rows {
            row.resize(table.columns.len(), quorate_types::Value::Null);
        }
        count += rows.len() as u64;
        let mut changes: Vec<RowChange> = rows.into_iter().map(RowChange::Insert).collect();
        table_writer.apply(writer.context, &mut changes).await?;
    }
    writer.context.env.snapshot = None;
    Ok(count)
}

/// An index without columns, until the real one is known.
fn placeholder_index() -> Index {
    Index { unique: true, ready: true, ..Index::default() }
}
