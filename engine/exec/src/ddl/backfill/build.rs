//! Builds indexes and rewrites tables from the existing rows, and checks the constraints of the new indexes. `bulk` writes them.

use super::bulk::BulkWriter;
use super::index_rows::IndexRowScan;
use crate::Row;
use crate::authority::RoleSource;
use crate::ddl::writer::CatalogWriter;
use crate::dml::{
    ExclusionConstraint, are_row_keys_free, conflicting_keys_detail, find_keys, index_key_detail, refuse_newer_values,
};
use crate::eval::{Env, as_owner};
use crate::keys::{IndexLayout, UniqueKey};
use crate::layout::TableLayout;
use crate::monitor::ProgressCommand;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::stored::UsedObject;
use quorate_planner::catalog::{CatalogView, Index, IndexId, Table};
use quorate_planner::plan::BoundIndex;
use quorate_storage::{Feature, Span};
use quorate_txn::{Client, Isolation, Scan, Transaction, WriteBatch};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Value, interrupt};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The bytes of decoded rows that are converted and written together.
const PAGE_BYTES: usize = 4 << 20;
/// Keys that one request looks up.
pub const KEYS_PER_REQUEST: usize = 2048;

/// Visits all rows of a table, page by page, so that the transaction's commit fails if one is changed meanwhile.
pub struct TablePager<'t> {
    layout: &'t TableLayout,
    next: Option<Span>,
    looks_only: bool,
}

impl<'t> TablePager<'t> {
    /// All rows of the table of `layout`.
    pub fn new(writer: &mut CatalogWriter<'_, '_>, layout: &'t TableLayout) -> TablePager<'t> {
        let span = Span::prefix(&layout.primary.prefix);
        if writer.context.txn.isolation() != Isolation::Serializable {
            writer.context.txn.require_valid_at_commit(span.clone(), &None);
        }
        TablePager { layout, next: Some(span), looks_only: false }
    }

    /// Like [`TablePager::new`], but other transactions may change the rows before this one commits.
    pub fn unvalidated(layout: &'t TableLayout) -> TablePager<'t> {
        TablePager { layout, next: Some(Span::prefix(&layout.primary.prefix)), looks_only: true }
    }

    /// The next rows; `None` at the end.
    pub async fn next(&mut self, writer: &mut CatalogWriter<'_, '_>) -> Result<Option<Vec<Row>>> {
        let rows = self.next_in_txn(writer.context.txn).await?;
        writer.context.env.facts.job.read(rows.as_ref().map_or(0, Vec::len));
        Ok(rows)
    }

    /// Like [`TablePager::next`], in another transaction than the statement's.
    pub async fn next_in_txn(&mut self, txn: &mut Transaction) -> Result<Option<Vec<Row>>> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while let Some(span) = self.next.take_if(|_| bytes < PAGE_BYTES) {
            let scan = Scan { looks_only: self.looks_only, ..Scan::all(span) };
            let page = txn.with_large_values_of(&self.layout.loaded).scan(scan).await?;
            self.next = page.resume;
            for (_, value) in &page.pairs {
                interrupt::spend_and_yield(8).await?;
                let row = self.layout.decode(value)?;
                bytes += value.len() + size_of_val(row.as_slice());
                rows.push(row);
            }
        }
        Ok((!rows.is_empty()).then_some(rows))
    }
}

/// Writes the entries of a new index of `table`.
pub async fn build_index(writer: &mut CatalogWriter<'_, '_>, table: &Table, index: &Index) -> Result<()> {
    let layout = TableLayout::of_index(table, index);
    let bound = bind_indexes(&writer.view, &layout.table)?;
    let span = Span::prefix(&layout.primary.prefix);
    writer.context.txn.require_valid_at_commit(span.clone(), &None);
    let mut scan = IndexRowScan::new(writer.context.client, writer.context.env, &layout, span, None);
    let mut bulk = BulkWriter::new(&layout);
    let tracker = writer.context.env.facts.state.activity.track_progress(ProgressCommand::CreateIndex, table.id.0);
    tracker.update(|progress| progress.index = index.oid());
    while let Some(mut page) = next_page(&mut scan, writer.context.txn).await? {
        writer.context.env.facts.job.read(page.len());
        writer.context.env.facts.job.add_rows_written(page.len());
        append_index_values(writer.context.env, &writer.view, &layout, &bound, &mut page).await?;
        bulk.write(writer, Some(0), &page).await?;
        tracker.update(|progress| progress.rows += page.len() as u64);
    }
    bulk.finish(writer.context.client).await
}

/// The next rows of a scan, of about [`PAGE_BYTES`]; `None` at its end.
async fn next_page(scan: &mut IndexRowScan<'_>, txn: &mut Transaction) -> Result<Option<Vec<Row>>> {
    let mut page = Vec::new();
    let mut rows = Vec::new();
    let mut bytes = 0;
    while bytes < PAGE_BYTES && scan.next(txn, &mut rows).await? {
        interrupt::spend_and_yield(8 * rows.len()).await?;
        bytes += rows.iter().flatten().map(Value::size).sum::<usize>();
        page.append(&mut rows);
    }
    Ok((!page.is_empty()).then_some(page))
}

/// Appends to rows the values that the indexes of `layout` compute, as the owner that `catalog` gives the table.
pub async fn append_index_values(
    env: &mut Env,
    catalog: &CatalogView,
    layout: &TableLayout,
    bound: &[BoundIndex],
    rows: &mut [Row],
) -> Result<()> {
    if bound.is_empty() || rows.is_empty() {
        return Ok(());
    }
    let env = &mut *as_owner(env, catalog.owner(ObjectClass::Table, layout.table.id.0), RoleSource::Restricted)?;
    for used in layout.table.indexes.iter().flat_map(Index::stored_sql).flat_map(|text| text.uses()) {
        if let UsedObject::Routine(id) = used {
            env.check_execute_privilege(id)?;
        }
    }
    recompute_index_values(env, layout, bound, rows).await
}

/// Recomputes the index values of rows that have had them before. The caller already acts as the owner.
pub async fn recompute_index_values(
    env: &mut Env,
    layout: &TableLayout,
    bound: &[BoundIndex],
    rows: &mut [Row],
) -> Result<()> {
    for row in rows.iter_mut().filter(|_| !bound.is_empty()) {
        interrupt::spend_and_yield(8).await?;
        layout.compute_index_values(env, bound, row)?;
    }
    Ok(())
}

/// Writes all rows of `old` as rows of `new`, whose indexes have ids of their own; `convert` makes the new row.
pub async fn rewrite_table(
    writer: &mut CatalogWriter<'_, '_>,
    old: &Table,
    new: &Table,
    mut convert: impl FnMut(&Env, Row) -> Result<Row>,
) -> Result<()> {
    let old_layout = TableLayout::new(Arc::new(old.clone()));
    let layout = TableLayout::new(Arc::new(new.clone()));
    let (mut rows, mut bulk) = (TablePager::new(writer, &old_layout), BulkWriter::new(&layout));
    while let Some(page) = rows.next(writer).await? {
        let converted = page.into_iter().map(|row| convert(writer.context.env, row)).collect::<Result<Vec<Row>>>()?;
        write_rows(writer, &mut bulk, converted).await?;
    }
    bulk.finish(writer.context.client).await
}

/// Writes rows into all indexes of a table that is being rewritten.
pub async fn write_rows(
    writer: &mut CatalogWriter<'_, '_>,
    bulk: &mut BulkWriter<'_>,
    mut rows: Vec<Row>,
) -> Result<()> {
    let layout = bulk.layout;
    refuse_newer_values(writer.context.client, &layout.table, rows.iter().map(Vec::as_slice))?;
    writer.context.env.facts.job.add_rows_written(rows.len());
    let bound = bind_indexes(&writer.view, &layout.table)?;
    append_index_values(writer.context.env, &writer.view, layout, &bound, &mut rows).await?;
    for place in layout.indexes() {
        bulk.write(writer, place, &rows).await?;
    }
    Ok(())
}

/// Writes the secondary index entries of restored rows. The writer must have the authority of the table's owner.
pub async fn write_secondary(
    writer: &mut CatalogWriter<'_, '_>,
    bulk: &mut BulkWriter<'_>,
    mut rows: Vec<Row>,
) -> Result<()> {
    let layout = bulk.layout;
    let bound = bind_indexes(&writer.view, &layout.table)?;
    recompute_index_values(writer.context.env, layout, &bound, &mut rows).await?;
    for place in 0..layout.secondary.len() {
        bulk.write(writer, Some(place), &rows).await?;
    }
    Ok(())
}

/// Gives every index of the table a new id, so that its data can be written beside the old. The OIDs stay.
pub async fn renew_index_ids(writer: &mut CatalogWriter<'_, '_>, table: &mut Table) -> Result<()> {
    if table.partitioning.is_some() {
        // A partitioned table has no entries, and its partitions refer to its indexes by id.
        return Ok(());
    }
    let has_shapes = writer.context.client.version().has(Feature::ExactKeys);
    for index in std::iter::once(&mut table.primary).chain(&mut table.indexes) {
        let id = IndexId(writer.id().await?);
        writer.context.env.facts.deferred.transfer_constraint_mode(index.id, id);
        index.first_id = first_id_after_renewal(writer.context.client, index);
        index.id = id;
        index.has_shapes |= has_shapes;
    }
    Ok(())
}

/// The [`Index::first_id`] of an index that takes the place of `old`, and keeps its OID if the cluster version allows
/// that.
pub fn first_id_after_renewal(client: &Client, old: &Index) -> Option<IndexId> {
    old.first_id.or(client.version().has(Feature::IndexOids).then_some(old.id))
}

/// Fails if one of the rows, whose entries have just been written, clashes with another that has its entry by now.
pub async fn check_exclusion_conflicts(
    txn: &mut Transaction,
    env: &mut Env,
    catalog: &CatalogView,
    (layout, place): (&TableLayout, usize),
    rows: &[Row],
) -> Result<()> {
    let (table, index) = (&layout.table, &layout.table.indexes[place]);
    let Some(exclusion) = ExclusionConstraint::of(layout, place, &bind_indexes(catalog, table)?) else { return Ok(()) };
    let breaches = exclusion.find_violations(txn, rows, false).await?;
    let Some(breach) = breaches.first() else { return Ok(()) };
    let detail = conflicting_keys_detail(env, table, index, breach, "key");
    let message = format!("could not create exclusion constraint \"{}\"", index.name);
    Err(Error::new(SqlState::EXCLUSION_VIOLATION, message)
        .with_detail(detail.unwrap_or_else(|| "Key conflicts exist.".to_owned()))
        .with_schema(catalog.schema_name(table.schema).unwrap_or_default())
        .with_table(table.name.clone())
        .with_constraint(index.name.clone()))
}

/// Buffers the entries of `rows` and empties `batch`, or returns the position of a row whose key is taken.
pub async fn write_unless_duplicate(
    txn: &mut Transaction,
    index: &IndexLayout,
    rows: &[Row],
    batch: &mut WriteBatch,
) -> Result<Option<usize>> {
    if index.unique && !are_row_keys_free(txn, index, rows).await? {
        let unique = rows.iter().enumerate().filter_map(|(place, row)| Some((place, index.unique_key(row)?)));
        let (places, keys): (Vec<usize>, Vec<UniqueKey>) = unique.unzip();
        let mut seen = BTreeSet::new();
        for (places, keys) in places.chunks(KEYS_PER_REQUEST).zip(keys.chunks(KEYS_PER_REQUEST)) {
            interrupt::spend_and_yield(keys.len()).await?;
            let present = find_keys(txn, keys, None).await?;
            if let Some(at) = keys.iter().zip(present).position(|(key, present)| present.is_some() || !seen.insert(key))
            {
                return Ok(Some(places[at]));
            }
        }
    }
    txn.write_all(batch).await?;
    Ok(None)
}

/// The error for a row that keeps the index from being unique.
pub fn duplicate_key_error(env: &Env, layout: &TableLayout, place: Option<usize>, row: &Row) -> Error {
    let (table, index) = (&layout.table, layout.descriptor(place));
    let key = index_key_detail(env, table, index, &layout.index(place).values(row));
    let detail = key.map_or_else(|| "Duplicate keys exist.".to_owned(), |key| format!("{key} is duplicated."));
    Error::new(SqlState::UNIQUE_VIOLATION, format!("could not create unique index \"{}\"", index.name))
        .with_detail(detail)
        .with_table(table.name.clone())
        .with_constraint(index.name.clone())
}
