//! Loads the rows of a restore: the writes of the source are replayed into new primary indexes, and the other indexes are built
//! from the result. So memory does not depend on the number of layers in a backup.

use super::object_ids::ObjectIdMapping;
use super::{CatalogRestore, RowSource, StorageAndIndexId};
use crate::catalog::store;
use crate::ddl::backfill::build::{self, TablePager};
use crate::ddl::backfill::bulk::{BulkWriter, ChunkCommitter, chunk_bytes};
use crate::ddl::revalidate::{PendingConstraints, add_recovery_hint};
use crate::ddl::writer::CatalogWriter;
use crate::dml::envelope_if_too_wide;
use crate::eval::{Context, as_table_owner};
use crate::layout::TableLayout;
use quorate_planner::catalog::{Index, IndexId, Table};
use quorate_storage::Span;
use quorate_txn::{Client, Isolation, Scan, TxnOptions, WriteBatch};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_types::row::TableKeyPrefix;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Returns the number of rows.
pub async fn load(context: &mut Context<'_>, restoration: &CatalogRestore, source: &mut dyn RowSource) -> Result<u64> {
    let staged = staging_tables(context.client, restoration).await?;
    let mut counts = replay(context.client, restoration, &staged, source).await?;
    let is_counted = source.has_only_rows();
    let is_read = |(key, (table, recheck)): &(&StorageAndIndexId, &(Table, PendingConstraints))| {
        let has_work = !table.indexes.is_empty() || !recheck.is_empty() || !is_counted || staged.contains_key(*key);
        has_work && counts.get(*key) != Some(&0)
    };
    let read: Vec<_> = restoration.tables.iter().filter(is_read).collect();
    let layouts = Vec::from_iter(read.iter().map(|(_, (table, _))| TableLayout::new(Arc::new(table.clone()))));
    let Some(mut bulk) = layouts.first().map(BulkWriter::new) else { return Ok(counts.values().sum()) };
    let planned = Arc::new(restoration.catalog_for_index_builds(&context.env.facts.catalog));
    for (done, ((key, (table, recheck)), layout)) in read.iter().zip(&layouts).enumerate() {
        source.indexed(done, read.len());
        // A function in a constraint or an index may read the earlier tables.
        if !recheck.is_empty() || table.indexes.iter().any(|index| index.stored_sql().next().is_some()) {
            bulk.finish(context.client).await?;
        }
        bulk.layout = layout;
        let context = &mut *as_table_owner(context, &planned, table)?;
        let writer = &mut CatalogWriter::new(context, planned.clone(), false);
        let staging = staged.get(*key).map(|staging| (staging, &restoration.new_ids));
        counts.insert(**key, validate_and_build_indexes(writer, &mut bulk, recheck, staging).await?);
    }
    bulk.finish(context.client).await?;
    Ok(counts.values().sum())
}

/// The tables whose rows must be translated, each with a staging index as its only one.
async fn staging_tables(
    client: &Client,
    restoration: &CatalogRestore,
) -> Result<BTreeMap<StorageAndIndexId, Arc<Table>>> {
    let mut staged = BTreeMap::new();
    for (key, (table, _)) in
        restoration.tables.iter().filter(|(_, (table, _))| restoration.new_ids.affects_table(table))
    {
        let primary = Index { id: IndexId(store::allocate_ids(client, 1).await?), ..table.primary.clone() };
        staged.insert(*key, Arc::new(Table { primary, indexes: Vec::new(), ..table.clone() }));
    }
    Ok(staged)
}

/// Returns the number of writes into each table.
async fn replay(
    client: &Client,
    restoration: &CatalogRestore,
    staged: &BTreeMap<StorageAndIndexId, Arc<Table>>,
    source: &mut dyn RowSource,
) -> Result<BTreeMap<StorageAndIndexId, u64>> {
    let tables = restoration.tables.iter().map(|(old, (new, _))| (old, staged.get(old).map_or(new, |it| &**it)));
    let mut prefixes: BTreeMap<_, _> = tables.map(|(old, new)| (*old, (new.key_prefix(new.primary.id), 0))).collect();
    source.want(&Vec::from_iter(prefixes.keys().copied()));
    let (mut batch, mut key, mut chunks) = (WriteBatch::default(), Vec::new(), ChunkCommitter::new(client));
    while let Some(writes) = source.next().await? {
        for (old, value) in &writes {
            let Some((storage, index, columns)) = TableKeyPrefix::parse(old) else { continue };
            let Some((prefix, count)) = prefixes.get_mut(&(storage, index)) else { continue };
            *count += 1;
            key.clone_from(prefix);
            key.extend_from_slice(columns);
            let envelope = envelope_if_too_wide(client, &key, value.as_deref().unwrap_or_default())?;
            batch.push(&key, envelope.as_deref().or(value.as_deref()));
            if batch.memory() >= chunk_bytes(client) {
                chunks.begin_commit(std::mem::take(&mut batch)).await?;
            }
        }
        interrupt::spend_and_yield(writes.len()).await?;
    }
    chunks.begin_commit(batch).await?;
    chunks.finish().await?;
    Ok(prefixes.into_iter().map(|(old, (_, count))| (old, count)).collect())
}

/// Checks the loaded rows of `bulk`'s table against its newer constraints, writes its secondary indexes, and counts the
/// rows. With `staging`, the rows are translated from there into the table first.
async fn validate_and_build_indexes(
    writer: &mut CatalogWriter<'_, '_>,
    bulk: &mut BulkWriter<'_>,
    recheck: &PendingConstraints,
    staging: Option<(&Arc<Table>, &ObjectIdMapping)>,
) -> Result<u64> {
    let layout = bulk.layout;
    let table = &*layout.table;
    let options = TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..TxnOptions::default() };
    let mut txn = writer.context.client.begin(options).await?;
    let mut count = 0;
    if table.indexes.is_empty() && recheck.is_empty() && staging.is_none() {
        let mut rest = Some(Span::prefix(&layout.primary.prefix));
        while let Some(span) = rest {
            let page = txn.scan_columns(Scan::all(span), &Some([].into())).await?;
            interrupt::spend_and_yield(page.pairs.len()).await?;
            (rest, count) = (page.resume, count + page.pairs.len() as u64);
        }
        return Ok(count);
    }
    let staged = staging.map(|(staged, _)| TableLayout::new(staged.clone()));
    let mut loaded = TablePager::unvalidated(staged.as_ref().unwrap_or(layout));
    while let Some(mut rows) = loaded.next_in_txn(&mut txn).await? {
        if let Some((_, new_ids)) = staging {
            new_ids.translate_rows(writer, table, &mut rows)?;
            bulk.write(writer, None, &rows).await?;
        }
        count += rows.len() as u64;
        let hint = "Restore the whole database under another name, and copy the rows from there.";
        recheck.run(writer, table, &rows).await.map_err(|error| add_recovery_hint(error, table, hint.to_owned()))?;
        build::write_secondary(writer, bulk, rows).await?;
    }
    Ok(count)
}
