//! Loads the rows of a restore: the writes of the source are replayed into new primary indexes, and the other indexes are built
//! from the result. So memory does not depend on the number of layers in a backup.

use super::{IndexKey, Restoration, RowSource};
use crate::ddl::build;
use crate::ddl::readmit::{Recheck, with_way_out};
use crate::ddl::writer::Writer;
use crate::dml::TableLayout;
use crate::eval::{Context, as_table_owner};
use crate::retry::retry;
use quorate_planner::catalog::Table;
use quorate_storage::Span;
use quorate_txn::{Client, Isolation, Scan, TxnOptions, WriteBatch};
use quorate_types::error::{Error, Result};
use quorate_types::interrupt;
use quorate_types::row::TableKey;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// Bytes of the writes of one transaction.
const CHUNK_BYTES: usize = 16 << 20;
/// Limits, in rows and in bytes, of one batch whose index entries are written together.
const INDEXED_ROWS: usize = 64 << 10;
const INDEXED_BYTES: usize = 8 << 20;
/// Attempts at a chunk whose outcome is unknown.
const ATTEMPTS: u32 = 8;

/// Returns the number of rows.
pub async fn load(context: &mut Context<'_>, restoration: &Restoration, source: &mut dyn RowSource) -> Result<u64> {
    let mut counts = replay(context.client, restoration, source).await?;
    let is_counted = source.has_only_rows();
    let is_read = |(_, (table, recheck)): &(&IndexKey, &(Table, Recheck))| {
        !table.indexes.is_empty() || !recheck.is_empty() || !is_counted
    };
    let read: Vec<_> = restoration.tables.iter().filter(is_read).collect();
    let planned = Arc::new(restoration.planned(&context.env.facts.catalog));
    for (done, (key, (table, recheck))) in read.iter().enumerate() {
        source.indexed(done, read.len());
        let context = &mut *as_table_owner(context, &planned, table)?;
        counts.insert(**key, complete(&mut Writer::new(context, planned.clone(), false), table, recheck).await?);
    }
    Ok(counts.values().sum())
}

/// Returns the number of writes into each table.
async fn replay(
    client: &Client,
    restoration: &Restoration,
    source: &mut dyn RowSource,
) -> Result<BTreeMap<IndexKey, u64>> {
    let tables = restoration.tables.iter();
    let mut prefixes: BTreeMap<_, _> =
        tables.map(|(old, (new, _))| (*old, (TableKey::prefix(new.id.0, new.primary.id.0), 0))).collect();
    source.want(&Vec::from_iter(prefixes.keys().copied()));
    let (mut batch, mut key, mut committing) = (WriteBatch::default(), Vec::new(), None);
    while let Some(writes) = source.next().await? {
        for (old, value) in &writes {
            let Some((table, index, columns)) = TableKey::parse(old) else { continue };
            let Some((prefix, count)) = prefixes.get_mut(&(table, index)) else { continue };
            *count += 1;
            key.clone_from(prefix);
            key.extend_from_slice(columns);
            batch.push(&key, value.as_deref());
        }
        interrupt::turn(writes.len()).await?;
        if batch.size() >= CHUNK_BYTES {
            // The next chunk is read meanwhile, but commits after this one: it may write the same keys.
            finish(committing.take()).await?;
            let chunk = commit(client.clone(), std::mem::take(&mut batch));
            committing = Some(AbortOnDropHandle::new(client.router().runtime().spawn(chunk)));
            tokio::task::yield_now().await;
        }
    }
    finish(committing).await?;
    commit(client.clone(), batch).await?;
    Ok(prefixes.into_iter().map(|(old, (_, count))| (old, count)).collect())
}

async fn finish(commit: Option<AbortOnDropHandle<Result<()>>>) -> Result<()> {
    let Some(commit) = commit else { return Ok(()) };
    commit.await.map_err(|error| Error::internal(format!("a commit of restored rows ended: {error}")))?
}

/// A chunk may be written twice, so an unknown outcome is one more reason to try again.
async fn commit(client: Client, batch: WriteBatch) -> Result<()> {
    let mut attempt = 0;
    loop {
        attempt += 1;
        let written = retry(&client, |txn| {
            let mut batch = batch.clone();
            Box::pin(async move { Ok(txn.write_all(&mut batch).await?) })
        });
        match written.await {
            Err(error) if error.is_ambiguous() && attempt < ATTEMPTS => {}
            other => return other,
        }
    }
}

/// Checks the loaded rows of a table against its newer constraints, builds its secondary indexes, and counts the rows.
async fn complete(writer: &mut Writer<'_, '_>, table: &Table, recheck: &Recheck) -> Result<u64> {
    let layout = TableLayout::new(Arc::new(table.clone()));
    let options = TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..TxnOptions::default() };
    let mut txn = writer.context.client.begin(options).await?;
    let (mut rest, mut count) = (Some(Span::prefix(&layout.primary.prefix)), 0);
    let needs_values = !table.indexes.is_empty() || !recheck.is_empty();
    while rest.is_some() {
        let (mut rows, mut bytes) = (Vec::new(), 0);
        while let Some(span) = rest.take_if(|_| rows.len() < INDEXED_ROWS && bytes < INDEXED_BYTES) {
            let page = txn.scan(Scan::all(span)).await?;
            (rest, count) = (page.resume, count + page.pairs.len() as u64);
            for (_, value) in page.pairs.iter().filter(|_| needs_values) {
                interrupt::turn(8).await?;
                bytes += value.len();
                rows.push(layout.decode(value)?);
            }
        }
        let hint = "Restore the whole database under another name, and copy the rows from there.";
        recheck.run(writer, table, &rows).await.map_err(|error| with_way_out(error, table, hint.to_owned()))?;
        build::write_secondary(writer, &layout, rows).await?;
    }
    Ok(count)
}
