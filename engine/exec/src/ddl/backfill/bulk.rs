//! The writer of index builds, table rewrites and restores. Its memory follows the bytes of the entries, however many a row has.
//!
//! ```text
//!   rows ─► entries, in batches ─► constraints ─► in a block   the statement's transaction
//!                                                 otherwise    a staging transaction ─► chunks in key order, each committed alone
//! ```
//! The staging transaction never commits. It sorts the entries, on disk if they are many, and shows them to the checks of later
//! rows. So each chunk goes to one range, and the engine need not merge it with the others.
//!
//! An online build must commit each batch together with the validation of its rows, so it uses only [`IndexEntryBatch`] and [`chunk_bytes`].
//!
//! Invariant: chunks go only into indexes that no other transaction can name yet.

use super::build::{check_exclusion_conflicts, duplicate_key_error, write_unless_duplicate};
use crate::Row;
use crate::ddl::writer::CatalogWriter;
use crate::dml::envelope_if_too_wide;
use crate::layout::TableLayout;
use quorate_storage::Span;
use quorate_txn::{Client, Isolation, Transaction, TxnOptions, WriteBatch};
use quorate_types::error::{Error, Result};
use quorate_types::interrupt;
use tokio_util::task::AbortOnDropHandle;

/// The bounds of a chunk. The smallest fits into the memory that every transaction gets.
const MIN_CHUNK_BYTES: u64 = 256 << 10;
const MAX_CHUNK_BYTES: u64 = 16 << 20;
/// Maximum bytes of entries that are checked and sorted at a time.
const MAX_BATCH_BYTES: usize = 3 << 20;
/// Maximum number of chunks that are staged on disk.
const MAX_STAGED_CHUNKS: usize = 1024;
/// Maximum attempts at a chunk, and of those the ones with an unknown outcome.
const MAX_ATTEMPTS: u32 = 64;
const MAX_AMBIGUOUS_ATTEMPTS: u32 = 8;

/// The [memory](WriteBatch::memory) of the entries that one transaction commits. The next chunk is prepared meanwhile.
pub fn chunk_bytes(client: &Client) -> usize {
    (client.write_limit() / 4).clamp(MIN_CHUNK_BYTES, MAX_CHUNK_BYTES) as usize
}

/// A batch of entries of one index.
pub struct IndexEntryBatch<'l> {
    client: Client,
    layout: &'l TableLayout,
    place: Option<usize>,
    limit: usize,
    pair: (Vec<u8>, Vec<u8>),
    pub batch: WriteBatch,
}

impl<'l> IndexEntryBatch<'l> {
    pub fn new(client: &Client, layout: &'l TableLayout, place: Option<usize>) -> IndexEntryBatch<'l> {
        let limit = MAX_BATCH_BYTES.min(chunk_bytes(client) / 2);
        IndexEntryBatch {
            client: client.clone(),
            layout,
            place,
            limit,
            pair: Default::default(),
            batch: WriteBatch::default(),
        }
    }

    pub fn is_full(&self) -> bool {
        self.batch.memory() >= self.limit
    }

    /// Adds the entries of a row that has its index values.
    pub async fn add(&mut self, row: &Row) -> Result<()> {
        let (index, before) = (self.layout.index(self.place), self.batch.count());
        if !index.is_ordered() {
            self.layout.for_each_entry(self.place, row, &mut |key, value| self.batch.push(key, Some(value)))?;
        } else if self.layout.encode_pair_into(&mut self.pair, self.place, row) {
            let (key, value) = &self.pair;
            let envelope = if self.place.is_none() { envelope_if_too_wide(&self.client, key, value)? } else { None };
            self.batch.push(key, Some(envelope.as_ref().unwrap_or(value)));
        }
        interrupt::spend_and_yield(index.interrupt_steps(row) + self.batch.count() - before).await
    }
}

/// Writes into new indexes of a table. The entries are complete only after [`BulkWriter::finish`].
pub struct BulkWriter<'l> {
    /// It may change between writes, so that the entries of several small tables share a commit.
    pub layout: &'l TableLayout,
    staging: Option<Box<Transaction>>,
    staged_bytes: usize,
}

impl<'l> BulkWriter<'l> {
    pub fn new(layout: &'l TableLayout) -> BulkWriter<'l> {
        BulkWriter { layout, staging: None, staged_bytes: 0 }
    }

    /// Writes the entries of rows, which have their index values, into the index at position `place`.
    pub async fn write(
        &mut self,
        writer: &mut CatalogWriter<'_, '_>,
        place: Option<usize>,
        rows: &[Row],
    ) -> Result<()> {
        let (mut entries, mut first) = (IndexEntryBatch::new(writer.context.client, self.layout, place), 0);
        for (at, row) in rows.iter().enumerate() {
            entries.add(row).await?;
            if entries.is_full() || at + 1 == rows.len() && entries.batch.count() > 0 {
                Box::pin(self.write_batch(writer, place, &rows[first..=at], &mut entries.batch)).await?;
                first = at + 1;
            }
        }
        Ok(())
    }

    async fn write_batch(
        &mut self,
        writer: &mut CatalogWriter<'_, '_>,
        place: Option<usize>,
        rows: &[Row],
        batch: &mut WriteBatch,
    ) -> Result<()> {
        let (client, index) = (writer.context.client, self.layout.index(place));
        if let Some(space) = &index.space {
            writer.context.env.facts.state.notes.record_written_notes(space, batch.count());
        }
        self.staged_bytes += batch.memory();
        let txn: &mut Transaction = match &mut self.staging {
            _ if writer.in_block => &mut *writer.context.txn,
            Some(txn) => txn,
            none => {
                let txn = none.insert(Box::new(begin(client).await?));
                txn.mark_never_commits();
                txn
            }
        };
        if let Some(at) = write_unless_duplicate(txn, index, rows, batch).await? {
            return Err(duplicate_key_error(writer.context.env, self.layout, place, &rows[at]));
        }
        if let Some(place) = place.filter(|_| !index.exclusion.is_empty()) {
            check_exclusion_conflicts(txn, writer.context.env, &writer.view, (self.layout, place), rows).await?;
        }
        if self.staged_bytes / chunk_bytes(client) >= self.staged_chunk_count(client) {
            self.finish(client).await?;
        }
        Ok(())
    }

    /// The number of chunks that are sorted together.
    fn staged_chunk_count(&self, client: &Client) -> usize {
        // These constraints scan for each row, which would read every run on disk.
        let scans = self
            .layout
            .secondary
            .iter()
            .any(|index| index.deferrable || index.nulls_equal || !index.exclusion.is_empty());
        if client.scratch().is_some() && !scans { MAX_STAGED_CHUNKS } else { 1 }
    }

    /// Commits the staged entries.
    #[crate::boxed]
    pub async fn finish(&mut self, client: &Client) -> Result<()> {
        let Some(mut staging) = self.staging.take() else { return Ok(()) };
        let (mut chunks, mut rest) = (ChunkCommitter::new(client), Span::all());
        staging.release_memory().await?;
        loop {
            let chunk = staging.copy_writes(&mut rest, chunk_bytes(client))?;
            if chunk.count() == 0 {
                break;
            }
            interrupt::spend_and_yield(chunk.count()).await?;
            chunks.begin_commit(chunk).await?;
        }
        self.staged_bytes = 0;
        staging.rollback().await;
        drop(staging);
        chunks.finish().await
    }
}

/// Commits chunks in their order, each while the caller prepares the next.
pub struct ChunkCommitter<'c> {
    client: &'c Client,
    running: Option<AbortOnDropHandle<Result<()>>>,
}

impl<'c> ChunkCommitter<'c> {
    pub fn new(client: &'c Client) -> ChunkCommitter<'c> {
        ChunkCommitter { client, running: None }
    }

    /// Begins the commit of a chunk, after the end of the previous one.
    pub async fn begin_commit(&mut self, chunk: WriteBatch) -> Result<()> {
        self.finish().await?;
        let runtime = self.client.router().runtime();
        let task = runtime.spawn(runtime.offload(commit(self.client.clone(), chunk)));
        self.running = Some(AbortOnDropHandle::new(task));
        // A new task stays on this thread until the current one yields.
        tokio::task::yield_now().await;
        Ok(())
    }

    /// Waits for the last commit.
    pub async fn finish(&mut self) -> Result<()> {
        let Some(task) = self.running.take() else { return Ok(()) };
        task.await.map_err(|error| Error::internal(format!("the commit of a chunk ended: {error}")))?
    }
}

async fn begin(client: &Client) -> Result<Transaction> {
    Ok(client.begin(TxnOptions { isolation: Isolation::Snapshot, ..TxnOptions::default() }).await?)
}

/// A chunk may be written twice, so an unknown outcome is one more reason to try again. At snapshot isolation, the
/// earlier attempt cannot commit after the later one.
async fn commit(client: Client, chunk: WriteBatch) -> Result<()> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        let mut txn = begin(&client).await?;
        txn.write_all(&mut chunk.clone()).await?;
        match txn.commit().await.map_err(Error::from) {
            Err(error) if error.is_retryable() && attempts < MAX_ATTEMPTS => {}
            Err(error) if error.is_ambiguous() && attempts < MAX_AMBIGUOUS_ATTEMPTS => {}
            other => return other.map(drop),
        }
    }
}
