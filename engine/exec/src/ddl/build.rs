//! Builds indexes and rewrites tables from the existing rows.
//!
//! The keys of a unique index are not looked up at first: the index is new, so a duplicate key makes the commit of its
//! chunk fail. The retry looks the keys up, and finds the duplicate.

use super::writer::Writer;
use crate::Row;
use crate::dml::{Exclusion, TableLayout, are_new, clashing_keys, duplicated_key, find_keys};
use crate::eval::{Authority, Env, as_owner};
use crate::keys::{IndexLayout, UniqueKey};
use crate::retry::retry;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::acl::ObjectClass;
use quorate_planner::catalog::stored::Used;
use quorate_planner::catalog::{CatalogView, Index, IndexId, Table};
use quorate_planner::plan::BoundIndex;
use quorate_storage::{Feature, Span};
use quorate_txn::{Isolation, Scan, Transaction, TxnId, TxnOptions, WriteBatch};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::interrupt;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Limits, in rows and in bytes, of one chunk that is converted and written together.
const CHUNK_ROWS: usize = 64 << 10;
const CHUNK_BYTES: usize = 8 << 20;
/// Keys that one request looks up.
pub const LOOKUPS: usize = 2048;

/// Visits all rows of a table, page by page, so that the transaction's commit fails if one is changed meanwhile.
pub struct Rows<'t> {
    layout: &'t TableLayout,
    next: Option<Span>,
    looks_only: bool,
}

impl<'t> Rows<'t> {
    /// All rows of the table of `layout`.
    pub fn new(writer: &mut Writer<'_, '_>, layout: &'t TableLayout) -> Rows<'t> {
        let span = Span::prefix(&layout.primary.prefix);
        if writer.context.txn.isolation() != Isolation::Serializable {
            writer.context.txn.must_stay_valid(span.clone(), &None);
        }
        Rows { layout, next: Some(span), looks_only: false }
    }

    /// Like [`Rows::new`], but other transactions may change the rows before this one commits.
    pub fn unvalidated(layout: &'t TableLayout) -> Rows<'t> {
        Rows { layout, next: Some(Span::prefix(&layout.primary.prefix)), looks_only: true }
    }

    /// The next rows; `None` at the end.
    pub async fn next(&mut self, writer: &mut Writer<'_, '_>) -> Result<Option<Vec<Row>>> {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while let Some(span) = self.next.take_if(|_| rows.len() < CHUNK_ROWS && bytes < CHUNK_BYTES) {
            let page = writer.context.txn.scan(Scan { looks_only: self.looks_only, ..Scan::all(span) }).await?;
            self.next = page.resume;
            writer.context.env.facts.job.read(page.pairs.len());
            for (_, value) in &page.pairs {
                interrupt::turn(8).await?;
                bytes += value.len();
                rows.push(self.layout.decode(value)?);
            }
        }
        Ok((!rows.is_empty()).then_some(rows))
    }
}

/// Writes the entries of a new index of `table`.
pub async fn build_index(writer: &mut Writer<'_, '_>, table: &Table, index: &Index) -> Result<()> {
    let layout = TableLayout::of_index(table, index);
    let bound = bind_indexes(&writer.view, &layout.table)?;
    let mut rows = Rows::new(writer, &layout);
    while let Some(mut page) = rows.next(writer).await? {
        writer.context.env.facts.job.wrote(page.len());
        compute(writer.context.env, &writer.view, &layout, &bound, &mut page).await?;
        write_entries(writer, &layout, Some(0), &Arc::new(page)).await?;
    }
    Ok(())
}

/// Appends to rows the values that the indexes of `layout` compute, as the owner that `catalog` gives the table.
pub async fn compute(
    env: &mut Env,
    catalog: &CatalogView,
    layout: &TableLayout,
    bound: &[BoundIndex],
    rows: &mut [Row],
) -> Result<()> {
    if bound.is_empty() || rows.is_empty() {
        return Ok(());
    }
    let env = &mut *as_owner(env, catalog.owner(ObjectClass::Table, layout.table.id.0), Authority::Restricted)?;
    for used in layout.table.indexes.iter().flat_map(Index::texts).flat_map(|text| text.uses()) {
        if let Used::Routine(id) = used {
            env.may_call(id)?;
        }
    }
    compute_again(env, layout, bound, rows).await
}

/// Recomputes the index values of rows that have had them before. The caller already acts as the owner.
pub async fn compute_again(env: &mut Env, layout: &TableLayout, bound: &[BoundIndex], rows: &mut [Row]) -> Result<()> {
    for row in rows.iter_mut().filter(|_| !bound.is_empty()) {
        interrupt::turn(8).await?;
        layout.compute(env, bound, row)?;
    }
    Ok(())
}

/// Writes all rows of `old` as rows of `new`, whose indexes have ids of their own; `convert` makes the new row.
pub async fn rebuild(
    writer: &mut Writer<'_, '_>,
    old: &Table,
    new: &Table,
    mut convert: impl FnMut(&Env, Row) -> Result<Row>,
) -> Result<()> {
    let old_layout = TableLayout::new(Arc::new(old.clone()));
    let layout = TableLayout::new(Arc::new(new.clone()));
    let mut rows = Rows::new(writer, &old_layout);
    while let Some(page) = rows.next(writer).await? {
        let converted = page.into_iter().map(|row| convert(writer.context.env, row)).collect::<Result<Vec<Row>>>()?;
        write_rows(writer, &layout, converted).await?;
    }
    Ok(())
}

/// Writes rows into all indexes of a table that is being rewritten.
pub async fn write_rows(writer: &mut Writer<'_, '_>, layout: &TableLayout, mut rows: Vec<Row>) -> Result<()> {
    writer.context.env.facts.job.wrote(rows.len());
    let bound = bind_indexes(&writer.view, &layout.table)?;
    compute(writer.context.env, &writer.view, layout, &bound, &mut rows).await?;
    let rows = Arc::new(rows);
    for place in layout.indexes() {
        write_entries(writer, layout, place, &rows).await?;
    }
    Ok(())
}

/// Writes the secondary index entries of restored rows. The writer must have the authority of the table's owner.
pub async fn write_secondary(writer: &mut Writer<'_, '_>, layout: &TableLayout, mut rows: Vec<Row>) -> Result<()> {
    let bound = bind_indexes(&writer.view, &layout.table)?;
    compute_again(writer.context.env, layout, &bound, &mut rows).await?;
    let rows = Arc::new(rows);
    for place in 0..layout.secondary.len() {
        write_entries(writer, layout, Some(place), &rows).await?;
    }
    Ok(())
}

/// Gives every index of the table a new id, so that its data can be written beside the old.
pub async fn renew_index_ids(writer: &mut Writer<'_, '_>, table: &mut Table) -> Result<()> {
    if table.partitioning.is_some() {
        // A partitioned table has no entries, and its partitions refer to its indexes by id.
        return Ok(());
    }
    let has_shapes = writer.context.client.version().has(Feature::ExactKeys);
    for index in std::iter::once(&mut table.primary).chain(&mut table.indexes) {
        let id = IndexId(writer.id().await?);
        writer.context.env.facts.deferred.renew(index.id, id);
        (index.id, index.has_shapes) = (id, index.has_shapes || has_shapes);
    }
    Ok(())
}

/// Writes the entries of rows into the index at position `place`. Uses a separate transaction, unless the statement is
/// in a block.
async fn write_entries(
    writer: &mut Writer<'_, '_>,
    of_table: &TableLayout,
    place: Option<usize>,
    rows: &Arc<Vec<Row>>,
) -> Result<()> {
    let (layout, mut batch, mut pair) = (of_table.index(place), WriteBatch::default(), Default::default());
    for row in rows.iter() {
        interrupt::turn(layout.steps(row)).await?;
        if !layout.is_ordered() {
            of_table.each_entry(place, row, &mut |key, value| batch.push(key, Some(value)))?;
        } else if of_table.set_pair(&mut pair, place, row) {
            batch.push(&pair.0, Some(&pair.1));
        }
    }
    if batch.count() == 0 {
        return Ok(());
    }
    if let Some(space) = &layout.space {
        writer.context.env.facts.state.notes.wrote(space, batch.count());
    }
    let duplicate = if writer.in_block {
        write_chunk(writer.context.txn, layout, rows, batch).await?
    } else {
        let began = writer.began;
        retry(writer.context.client, |txn| {
            let (layout, rows, batch) = (layout.clone(), Arc::clone(rows), batch.clone());
            Box::pin(async move {
                if !txn.is_again() && write_unread(txn, &layout, &batch, began).await? {
                    return Ok(None);
                }
                write_chunk(txn, &layout, &rows, batch).await
            })
        })
        .await?
    };
    match (duplicate, place) {
        (Some(at), _) => Err(not_unique(writer.context.env, of_table, place, &rows[at])),
        (None, Some(place)) if !layout.exclusion.is_empty() => {
            Box::pin(must_not_clash(writer, of_table, place, rows)).await
        }
        (None, _) => Ok(()),
    }
}

/// Fails if one of the rows, whose entries have just been written, clashes with another that has its entry by now.
async fn must_not_clash(writer: &mut Writer<'_, '_>, layout: &TableLayout, place: usize, rows: &[Row]) -> Result<()> {
    let (table, index) = (&layout.table, &layout.table.indexes[place]);
    let Some(exclusion) = Exclusion::of(layout, place, &bind_indexes(&writer.view, table)?) else { return Ok(()) };
    let breaches = if writer.in_block {
        exclusion.breaches(writer.context.txn, rows, false).await?
    } else {
        let options = TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..TxnOptions::default() };
        exclusion.breaches(&mut writer.context.client.begin(options).await?, rows, false).await?
    };
    let Some(breach) = breaches.first() else { return Ok(()) };
    let detail = clashing_keys(writer.context.env, table, index, breach, "key");
    let message = format!("could not create exclusion constraint \"{}\"", index.name);
    Err(Error::new(SqlState::EXCLUSION_VIOLATION, message)
        .with_detail(detail.unwrap_or_else(|| "Key conflicts exist.".to_owned()))
        .with_schema(writer.view.schema_name(table.schema).unwrap_or_default())
        .with_table(table.name.clone())
        .with_constraint(index.name.clone()))
}

/// Buffers entries of a unique index that was empty at `empty_at`, unless their keys must be looked up. Returns whether
/// it did.
pub async fn write_unread(
    txn: &mut Transaction,
    index: &IndexLayout,
    batch: &WriteBatch,
    empty_at: TxnId,
) -> Result<bool> {
    interrupt::turn(batch.count()).await?;
    // Entries with a NULL have different keys, also where they count as equal.
    Ok(index.unique && !index.nulls_equal && !index.deferrable && txn.write_new(batch, empty_at).await?)
}

/// Buffers the entries of `rows`, or returns the position of a row whose key is taken. That is a real duplicate, never
/// an entry of an earlier attempt: `retry` repeats only work that has not committed.
async fn write_chunk(
    txn: &mut Transaction,
    index: &IndexLayout,
    rows: &[Row],
    mut batch: WriteBatch,
) -> Result<Option<usize>> {
    if index.unique && !are_new(txn, index, rows).await? {
        let unique = rows.iter().enumerate().filter_map(|(place, row)| Some((place, index.unique_key(row)?)));
        let (places, keys): (Vec<usize>, Vec<UniqueKey>) = unique.unzip();
        let mut seen = BTreeSet::new();
        for (places, keys) in places.chunks(LOOKUPS).zip(keys.chunks(LOOKUPS)) {
            interrupt::turn(keys.len()).await?;
            let present = find_keys(txn, keys, None).await?;
            if let Some(at) = keys.iter().zip(present).position(|(key, present)| present.is_some() || !seen.insert(key))
            {
                return Ok(Some(places[at]));
            }
        }
    }
    txn.write_all(&mut batch).await?;
    Ok(None)
}

/// The error for a row that keeps the index from being unique.
pub fn not_unique(env: &Env, layout: &TableLayout, place: Option<usize>, row: &Row) -> Error {
    let (table, index) = (&layout.table, layout.descriptor(place));
    let key = duplicated_key(env, table, index, &layout.index(place).values(row));
    let detail = key.map_or_else(|| "Duplicate keys exist.".to_owned(), |key| format!("{key} is duplicated."));
    Error::new(SqlState::UNIQUE_VIOLATION, format!("could not create unique index \"{}\"", index.name))
        .with_detail(detail)
        .with_table(table.name.clone())
        .with_constraint(index.name.clone())
}
