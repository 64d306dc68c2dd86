//! CREATE INDEX and REINDEX under concurrent writes.
//!
//! ```text
//!   1  the index exists but is not ready: writers maintain it, queries do not use it
//!   2  backfill in batches, each in a separate transaction that fails if an indexed column changes meanwhile; the
//!      batch is then made smaller, down to a single locked row. The notes of a vector index are then filed into its cells
//!   3  the index is ready
//! ```
//! A write planned without the index cannot commit after step 1, so the statement waits for such writes first (`lull`): with
//! CONCURRENTLY for all, otherwise for those at READ COMMITTED. So every row has its entry after step 2: a batch wrote it
//! for an old row, the writer for a changed one.
//!
//! The keys of a unique index are not looked up at first: the index is new, so a duplicate key makes the commit of its batch
//! fail. The retry looks the keys up, and finds the duplicate.
//!
//! If the statement fails or its client disconnects, the index is dropped. If the node is lost, the index stays, not
//! ready: `\d` shows it as invalid, and it can be dropped. CREATE INDEX IF NOT EXISTS resumes the build.
//!
//! REINDEX builds a second index in the same way, which takes the place of the first in step 3.

use super::build::{KEYS_PER_REQUEST, append_index_values, duplicate_key_error};
use super::bulk::{IndexEntryBatch, chunk_bytes};
use super::index_rows::IndexRowScan;
use super::separate_txn::{MovedComments, change_table, change_with_comments};
use crate::Row;
use crate::catalog::{ROW_EXCLUSIVE_LEVEL, store};
use crate::dml::are_row_keys_free;
use crate::eval::{Context, Env};
use crate::keys::IndexLayout;
use crate::layout::TableLayout;
use crate::monitor::{ProgressCommand, ProgressPhase, ProgressTracker};
use quorate_net::runtime::Runtime;
use quorate_planner::binder::bind_indexes;
use quorate_planner::catalog::definition::session_neutral_context;
use quorate_planner::catalog::{Index, IndexId, Table, TableId};
use quorate_planner::plan::BoundIndex;
use quorate_planner::plan::changes::ddl::NewIndex;
use quorate_storage::Span;
use quorate_txn::jobs::Job;
use quorate_txn::{
    Client, Error as TxnError, Isolation, LockMode, LockWait, RetryReason, Scan, Transaction, TxnId, TxnOptions,
    UsedColumns, WriteBatch,
};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::identifier::MAX_NAME_BYTES;
use quorate_types::{Value, interrupt};
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio_util::task::AbortOnDropHandle;

/// Maximum rows of a batch on a quiet table; it also ends at [`chunk_bytes`]. Writers of its rows wait while it commits.
const MAX_BATCH_ROWS: u64 = 160 << 10;
/// Up to this many rows, a batch validates only its rows and not the gaps between them, so inserts do not conflict with
/// it.
const SMALL_BATCH_ROWS: u64 = 4_000;
/// Maximum bytes of rows that wait for the check of their unique keys.
const MAX_PENDING_UNIQUE_CHECK_BYTES: usize = 4 << 20;

/// Builds an index. `table` is the descriptor that the statement was planned with.
///
/// # Errors
/// 40001 if the table has changed since, 23505 if the index cannot be unique, 42P07 if its name is taken.
pub async fn create_index(
    context: &mut Context<'_>,
    table: &Arc<Table>,
    index: &NewIndex,
    concurrently: bool,
) -> Result<()> {
    let command = if concurrently { ProgressCommand::CreateIndexConcurrently } else { ProgressCommand::CreateIndex };
    let (unfinished, index) = build(context, table, index, command).await?;
    unfinished.finish(&index.name).await
}

/// REINDEX CONCURRENTLY: replaces the indexes one by one. As in PostgreSQL, they get new OIDs.
pub async fn reindex(context: &mut Context<'_>, indexes: &[(Arc<Table>, NewIndex)]) -> Result<()> {
    let (client, catalog) = (context.client, context.env.facts.catalog.clone());
    let mut changed: Option<Arc<Table>> = None;
    for (planned, index) in indexes {
        let table = changed.take().filter(|table| table.id == planned.id).unwrap_or_else(|| planned.clone());
        let (mut new, mut unfinished) = (crate::ddl::table::create::adapt_to_cluster_version(client, index), None);
        // A partitioned index has no entries, and the partitions refer to it by id.
        if table.partitioning.is_none() {
            let stem = &index.name[..index.name.floor_char_boundary(MAX_NAME_BYTES - "_ccnew999".len())];
            let mut names = std::iter::once(String::new())
                .chain((1..).map(|number: u32| number.to_string()))
                .map(|end| format!("{stem}_ccnew{end}"));
            let name = names.find(|name| catalog.relation_in(table.schema, name).is_none()).unwrap_or_default();
            let second = Index {
                id: IndexId(0),
                name,
                constraint: false,
                parent: None,
                is_identity: false,
                is_clustered: false,
                ..index.clone()
            };
            let (guard, built) = build(context, &table, &second, ProgressCommand::ReindexConcurrently).await?;
            (new.id, new.ready, unfinished) = (built.id, true, Some(guard));
        }
        let comments: Vec<_> = catalog.comments_on(index.oid()).map(|(part, text)| (part, text.to_owned())).collect();
        let moved = MovedComments { from: index.oid(), to: new.oid(), comments: &comments };
        change_with_comments(client, table.id, LockWait::Wait, moved, |now| {
            // Any other change of either index would be lost.
            if now.index(index.id) != table.index(index.id) || now.index(new.id).is_none() {
                return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
            }
            now.indexes.retain(|own| own.id != new.id || own.id == index.id);
            now.indexes.iter_mut().filter(|own| own.id == index.id).for_each(|own| own.clone_from(&new));
            changed = Some(Arc::new(now.clone()));
            Ok(())
        })
        .await?;
        unfinished.iter_mut().for_each(|guard| guard.ready = true);
    }
    Ok(())
}

/// Steps 1 and 2.
async fn build(
    context: &mut Context<'_>,
    table: &Arc<Table>,
    index: &NewIndex,
    command: ProgressCommand,
) -> Result<(IndexBuildGuard, Index)> {
    let (client, facts) = (context.client, context.env.facts.clone());
    let is_new = table.index(index.id).is_none();
    let index = if is_new { new_unready_index(context, index).await? } else { index.clone() };
    let layout = TableLayout::of_index(table, &index);
    let bound = bind_indexes(&facts.catalog, &layout.table)?;
    let runtime = facts.runtime.clone();
    let unfinished =
        IndexBuildGuard { client: client.clone(), runtime, table: table.id, index: index.id, ready: false };
    let tracker = facts.state.activity.track_progress(command, table.id.0);
    tracker.update(|progress| (progress.index, progress.phase) = (index.oid(), ProgressPhase::Waiting));
    if is_new && command != ProgressCommand::CreateIndex {
        super::writer_wait::without_writers(context, table.id, add_unready_index(client, table, &index)).await?;
    } else if is_new {
        let mark = facts.state.keeper.mark();
        super::writer_wait::close(context, table.id.0, ROW_EXCLUSIVE_LEVEL).await?;
        add_unready_index(client, table, &index).await?;
        facts.state.keeper.release_claims_since(mark);
        facts.state.keeper.release_unneeded_locks().await;
    }
    let columns = Some(index.used_columns().into_iter().map(|column| column.0).collect());
    let empty_at = is_new.then(|| context.txn.read_id());
    tracker.update(|progress| progress.phase = ProgressPhase::Scanning);
    let (job, tracker) = (&*facts.job, &tracker);
    let filler =
        IndexBackfiller { layout: &layout, index: &layout.secondary[0], bound, columns, job, tracker, empty_at };
    let held = match backfill_index(client, &facts.runtime, context.env, filler).await {
        Ok(held) => held,
        Err(BackfillFailure { error, row }) => {
            unfinished.remove().await?;
            return Err(row.map_or(error, |row| duplicate_key_error(context.env, &layout, Some(0), &row)));
        }
    };
    tracker.update(|progress| progress.phase = ProgressPhase::Finishing);
    if let Some(space) = &layout.secondary[0].space
        && let Err(error) = crate::cells::drain_notes(client, &facts.state.notes.node, space, &facts.job, held).await
    {
        unfinished.remove().await?;
        return Err(error);
    }
    Ok((unfinished, index))
}

/// The descriptor of an index whose build begins.
async fn new_unready_index(context: &mut Context<'_>, index: &NewIndex) -> Result<Index> {
    let id = IndexId(store::allocate_ids(context.client, 1).await?);
    let mut index =
        Index { id, ready: false, ..crate::ddl::table::create::adapt_to_cluster_version(context.client, index) };
    let for_all = session_neutral_context(&context.env.facts.catalog, context.env.facts.database_id);
    for text in index.stored_sql_mut() {
        *text = crate::ddl::definition::downgrade_for_cluster_version(
            context.client,
            text.normalize_constants(&context.env.types, &for_all)?,
        );
    }
    Ok(index)
}

/// Step 1: adds the index to the table as not ready.
async fn add_unready_index(client: &Client, table: &Table, index: &Index) -> Result<()> {
    change_table(client, table.id, LockWait::Wait, |now| {
        if *now != table.without_derived_lists() {
            return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
        }
        now.indexes.push(index.clone());
        Ok(())
    })
    .await
}

/// A guard for an index that is being built. Dropping it before the build ends removes the index.
struct IndexBuildGuard {
    client: Client,
    runtime: Runtime,
    table: TableId,
    index: IndexId,
    ready: bool,
}

impl IndexBuildGuard {
    async fn finish(mut self, name: &str) -> Result<()> {
        let (index, mut found) = (self.index, false);
        change_table(&self.client, self.table, LockWait::Wait, |table| {
            let built = table.indexes.iter_mut().find(|candidate| candidate.id == index);
            found = built.is_some();
            built.into_iter().for_each(|index| index.ready = true);
            Ok(())
        })
        .await?;
        self.ready = true;
        if found {
            return Ok(());
        }
        let message = format!("index \"{name}\" was dropped while it was being built");
        Err(Error::new(SqlState::UNDEFINED_OBJECT, message))
    }

    async fn remove(mut self) -> Result<()> {
        self.ready = true;
        remove(&self.client, self.table, self.index).await
    }
}

impl Drop for IndexBuildGuard {
    fn drop(&mut self) {
        if self.ready {
            return;
        }
        let (client, table, index) = (self.client.clone(), self.table, self.index);
        self.runtime.try_spawn(async move {
            if let Err(error) = remove(&client, table, index).await {
                tracing::warn!(%table, %index, %error, "an index that was not finished is left to be dropped");
            }
        });
    }
}

async fn remove(client: &Client, table: TableId, index: IndexId) -> Result<()> {
    change_table(client, table, LockWait::Wait, |table| {
        table.indexes.retain(|candidate| candidate.id != index);
        Ok(())
    })
    .await
}

/// Why an index was not filled.
struct BackfillFailure {
    error: Error,
    /// A row with a duplicate key.
    row: Option<Row>,
}

impl<E: Into<Error>> From<E> for BackfillFailure {
    fn from(error: E) -> BackfillFailure {
        BackfillFailure { error: error.into(), row: None }
    }
}

/// Writes the entries of all rows. Returns the number of rows that the index holds.
async fn backfill_index(
    client: &Client,
    runtime: &Runtime,
    env: &mut Env,
    mut filler: IndexBackfiller<'_>,
) -> Result<u64, BackfillFailure> {
    // Of two batches, one is read while a task commits the other, on another processor if there is one.
    let mut todo = vec![(Span::prefix(&filler.layout.primary.prefix), MAX_BATCH_ROWS)];
    // Adapts to the traffic on the table, so that few large batches are wasted.
    let mut most = MAX_BATCH_ROWS;
    let mut held = 0;
    let mut committing: Option<(BackfillBatch, AbortOnDropHandle<Result<(), TxnError>>)> = None;
    while !todo.is_empty() || committing.is_some() {
        interrupt::spend_and_yield(1).await?;
        let next = todo.pop().map(|(span, size)| (span, size.min(most)));
        let read = match &next {
            Some((span, size)) => filler.prepare_batch(client, env, span.clone(), *size).await.map(Some),
            None => Ok(None),
        };
        let disturbed = |(span, size): (Span, u64)| (span, (size / 8).max(1));
        if let Some((batch, commit)) = committing.take() {
            match commit.await.map_err(|error| Error::internal(format!("a commit of index entries ended: {error}")))? {
                Ok(()) => {
                    filler.job.add_rows_written(batch.rows);
                    filler.tracker.update(|progress| progress.rows += batch.rows as u64);
                    held += batch.held;
                    most += batch.size / 4;
                }
                Err(TxnError::Retry(_) | TxnError::TooOld { .. }) => {
                    filler.empty_at = None;
                    most = (most / 16).max(SMALL_BATCH_ROWS);
                    todo.push(disturbed((batch.span, batch.size)));
                }
                Err(error) => return Err(error.into()),
            }
        }
        match (read, next) {
            (Ok(Some((mut txn, batch, rest))), _) => {
                todo.extend(rest.map(|rest| (rest, (batch.size * 2).min(MAX_BATCH_ROWS))));
                let commit = runtime.spawn(async move { txn.commit().await.map(drop) });
                committing = Some((batch, AbortOnDropHandle::new(commit)));
                // A new task stays on this thread until the current one yields.
                tokio::task::yield_now().await;
            }
            (Err(BackfillFailure { error, row: None }), Some(next)) if error.is_retryable() => {
                todo.push(disturbed(next))
            }
            (Err(failed), _) => return Err(failed),
            (Ok(None), _) => {}
        }
    }
    Ok(held)
}

/// Rows of `span` whose entries are written by one transaction.
struct BackfillBatch {
    span: Span,
    size: u64,
    rows: usize,
    /// The rows that the index holds.
    held: u64,
}

struct IndexBackfiller<'j> {
    job: &'j Job,
    tracker: &'j ProgressTracker,
    layout: &'j TableLayout,
    index: &'j IndexLayout,
    bound: Vec<BoundIndex>,
    /// The columns that an entry depends on.
    columns: UsedColumns,
    /// An ID at which the index was empty; `None` once keys are looked up.
    empty_at: Option<TxnId>,
}

impl IndexBackfiller<'_> {
    /// Prepares a batch of the first rows of `span`, and returns the rest of the span too.
    async fn prepare_batch(
        &self,
        client: &Client,
        env: &mut Env,
        span: Span,
        size: u64,
    ) -> Result<(Transaction, BackfillBatch, Option<Span>), BackfillFailure> {
        let options = TxnOptions { isolation: Isolation::Snapshot, ..TxnOptions::default() };
        let mut txn = client.begin(options).await?;
        let catalog = env.facts.catalog.clone();
        let mut entries = IndexEntryBatch::new(client, self.layout, Some(0));
        let limit = (size <= SMALL_BATCH_ROWS).then_some(size);
        let mut scan = IndexRowScan::new(client, env, self.layout, span.clone(), limit);
        let (mut cut, mut room) = (None, chunk_bytes(client));
        let (mut keys, mut rows, mut read) = (Vec::new(), Vec::new(), Vec::new());
        let (mut count, mut unchecked, mut held) = (0, 0, 0);
        'rows: while scan.next(&mut txn, &mut read).await? {
            if let ([row], 1) = (read.as_mut_slice(), size) {
                // The lock keeps the row unchanged. It is the transaction's first read, so it sees the newest state.
                match txn.get(&self.layout.primary.row_key(row), Some((LockMode::Update, LockWait::Wait))).await? {
                    Some(newest) => *row = self.layout.decode(&newest)?,
                    None => break,
                }
            }
            append_index_values(env, &catalog, self.layout, &self.bound, &mut read).await?;
            for row in &mut read {
                if count == size || entries.batch.memory() >= room {
                    cut = Some(Span::new(self.layout.primary.row_key(row), span.end.clone()));
                    break 'rows;
                }
                count += 1;
                keys.extend((count <= SMALL_BATCH_ROWS).then(|| Span::point(&self.layout.primary.row_key(row))));
                entries.add(row).await?;
                held += u64::from(self.index.has_entry_for(row));
                if self.index.unique && self.index.has_entry_for(row) {
                    unchecked += row.iter().map(Value::size).sum::<usize>();
                    rows.push(std::mem::take(row));
                }
                if entries.is_full() || unchecked >= MAX_PENDING_UNIQUE_CHECK_BYTES {
                    room = room.saturating_sub(entries.batch.memory());
                    unchecked = 0;
                    self.write(&mut txn, std::mem::take(&mut rows), std::mem::take(&mut entries.batch)).await?;
                }
            }
        }
        let unread = scan.into_rest();
        let rest = cut.or(unread);
        self.job.read(count as usize);
        self.write(&mut txn, rows, entries.batch).await?;
        let span = Span::new(span.start, rest.as_ref().map_or(span.end, |rest| rest.start.clone()));
        for relied in if count <= SMALL_BATCH_ROWS { keys } else { vec![span.clone()] } {
            txn.require_valid_at_commit(relied, &self.columns);
        }
        Ok((txn, BackfillBatch { rows: count as usize, held, span, size: size.min(count.max(SMALL_BATCH_ROWS)) }, rest))
    }

    /// Buffers entries. For a unique index, `rows` has the row of each.
    async fn write(
        &self,
        txn: &mut Transaction,
        rows: Vec<Row>,
        mut entries: WriteBatch,
    ) -> Result<(), BackfillFailure> {
        if let Some(empty_at) = self.empty_at
            && try_blind_write(txn, self.index, &entries, empty_at).await?
        {
            return Ok(());
        }
        if self.index.unique
            && !are_row_keys_free(txn, self.index, &rows).await?
            && let Some(place) = self.first_duplicate_row(txn, &rows, &entries).await?
        {
            return Err(BackfillFailure { error: Error::internal("a key is taken"), row: rows.into_iter().nth(place) });
        }
        txn.write_all(&mut entries).await?;
        Ok(())
    }

    /// The first row whose key belongs to another row. A concurrent writer may already have written the row's own
    /// entry.
    async fn first_duplicate_row(
        &self,
        txn: &mut Transaction,
        rows: &[Row],
        entries: &WriteBatch,
    ) -> Result<Option<usize>> {
        let (mut seen, mut stored) = (BTreeSet::new(), Vec::new());
        for (place, row) in rows.iter().enumerate() {
            interrupt::spend_and_yield(16).await?;
            if place % KEYS_PER_REQUEST == 0 {
                // Each key read here is written too, so the commit validates it.
                let keys = entries.keys().skip(place).take(KEYS_PER_REQUEST).map(<[u8]>::to_vec).collect();
                stored = txn.get_many(keys, None).await?;
            }
            let Some(unique) = self.index.unique_key(row) else { continue };
            let mut owners = Vec::from_iter(stored[place % KEYS_PER_REQUEST].take());
            if unique.is_prefix {
                let span = Span::prefix(&unique.key);
                txn.require_valid_at_commit(span.clone(), &None);
                let found = txn.scan(Scan { limit: Some(2), ..Scan::all(span) }).await?;
                owners.extend(found.pairs.into_iter().map(|(_, owner)| owner));
            }
            if !seen.insert(unique) || owners.iter().any(|owner| Some(&**owner) != entries.get(place).1) {
                return Ok(Some(place));
            }
        }
        Ok(None)
    }
}

/// Buffers entries of a unique index that was empty at `empty_at`, unless their keys must be looked up. Returns whether
/// it did.
async fn try_blind_write(
    txn: &mut Transaction,
    index: &IndexLayout,
    batch: &WriteBatch,
    empty_at: TxnId,
) -> Result<bool> {
    interrupt::spend_and_yield(batch.count()).await?;
    // Entries with a NULL have different keys, also where they count as equal.
    Ok(index.unique && !index.nulls_equal && !index.deferrable && txn.write_absent_keys(batch, empty_at).await?)
}
