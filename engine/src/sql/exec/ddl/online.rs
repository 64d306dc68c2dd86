//! CREATE INDEX under concurrent writes.
//!
//! ```text
//!   1  the index is there, not ready: writers maintain it, queries do not use it
//!   2  batches of rows, each in a transaction of its own that fails if their indexed columns change meanwhile; then it is made
//!      smaller, down to one row that is locked
//!   3  the index is ready
//! ```
//! A write planned without the index cannot commit after step 1. So every row has its entry after step 2: a batch wrote it
//! for an old row, the writer for a changed one.
//!
//! If the statement fails or its client goes, the index goes with it. If the node is lost, it stays as one that is not ready:
//! `\d` shows it as invalid, and it can be dropped.

use super::super::Row;
use super::super::dml::TableLayout;
use super::super::keys::{IndexLayout, UniqueKey};
use super::super::run::Context;
use super::apart::change_table;
use super::build::not_unique;
use crate::error::{Error, Result, SqlState};
use crate::interrupt;
use crate::sql::catalog::{Index, IndexId, Table, TableId, store};
use crate::sql::plan::ddl::NewIndex;
use futures::future::join;
use quorate_net::runtime::Runtime;
use quorate_storage::Span;
use quorate_txn::{
    Client, Columns, Error as TxnError, Isolation, LockMode, LockWait, RetryReason, Scan, Transaction, TxnOptions,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Rows per batch while there are no conflicts.
const BATCH: u64 = 4_000;

/// Builds an index; the table is as the statement was planned for it.
///
/// # Errors
/// 40001 if the table has changed since, 23505 if the index cannot be unique, 42P07 if its name is taken.
pub async fn create_index(context: &mut Context<'_>, table: &Arc<Table>, index: &NewIndex) -> Result<()> {
    let (client, runtime) = (context.client, context.env.facts.runtime.clone());
    let index = Index {
        id: IndexId(store::allocate_ids(client, 1).await?),
        name: index.name.clone(),
        columns: index.columns.clone(),
        unique: index.unique,
        constraint: index.constraint,
        ready: false,
        nulls_equal: index.nulls_equal,
    };
    let unfinished = Unfinished { client: client.clone(), runtime, table: table.id, index: index.id, ready: false };
    change_table(client, table.id, LockWait::Wait, |now| {
        if *now != **table {
            return Err(TxnError::Retry(RetryReason::CatalogChanged).into());
        }
        now.indexes.push(index.clone());
        Ok(())
    })
    .await?;
    if let Err(failed) = fill(client, table, &index).await {
        let Failed { error, row } = failed;
        unfinished.remove().await?;
        return Err(match row {
            Some(row) => not_unique(context.env, table, &index, &IndexLayout::new(table, &index), &row),
            None => error,
        });
    }
    unfinished.finish(&index.name).await
}

/// An index that is being built; when it is dropped on the way, so is the index.
struct Unfinished {
    client: Client,
    runtime: Runtime,
    table: TableId,
    index: IndexId,
    ready: bool,
}

impl Unfinished {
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

impl Drop for Unfinished {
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
struct Failed {
    error: Error,
    /// A row whose key another one has.
    row: Option<Row>,
}

impl<E: Into<Error>> From<E> for Failed {
    fn from(error: E) -> Failed {
        Failed { error: error.into(), row: None }
    }
}

/// Writes the entries of all rows.
async fn fill(client: &Client, table: &Arc<Table>, index: &Index) -> Result<(), Failed> {
    let filler = Filler {
        layout: TableLayout::new(table.clone()),
        index: IndexLayout::new(table, index),
        columns: Some(index.columns.iter().map(|key| key.column.0).collect()),
    };
    // Of two batches, one is read while the other is committed.
    let mut todo = vec![(Span::prefix(&filler.layout.primary.prefix), BATCH)];
    let mut committing: Option<Batch> = None;
    while !todo.is_empty() || committing.is_some() {
        interrupt::turn(1).await?;
        let next = todo.pop();
        let reading = async {
            match &next {
                Some((span, size)) => filler.batch(client, span.clone(), *size).await.map(Some),
                None => Ok(None),
            }
        };
        let commit = async {
            match &mut committing {
                Some(batch) => batch.txn.commit().await.map(drop),
                None => Ok(()),
            }
        };
        let (read, committed) = join(reading, commit).await;
        let disturbed = |(span, size): (Span, u64)| (span, (size / 8).max(1));
        let before = committing.take();
        match (committed, before) {
            (Err(TxnError::Retry(_)), Some(batch)) => todo.push(disturbed((batch.span, batch.size))),
            (Err(error), _) => return Err(error.into()),
            (Ok(()), _) => {}
        }
        match (read, next) {
            (Ok(Some((batch, rest))), _) => {
                todo.extend(rest.map(|rest| (rest, (batch.size * 2).min(BATCH))));
                committing = Some(batch);
            }
            (Err(Failed { error, row: None }), Some(next)) if error.is_retryable() => todo.push(disturbed(next)),
            (Err(failed), _) => return Err(failed),
            (Ok(None), _) => {}
        }
    }
    Ok(())
}

/// Rows of `span` whose entries are written by a transaction that is yet to be committed.
struct Batch {
    txn: Transaction,
    span: Span,
    size: u64,
}

struct Filler {
    layout: TableLayout,
    index: IndexLayout,
    /// What of a row its entry depends on.
    columns: Columns,
}

impl Filler {
    /// Prepares a batch of the first rows of `span`; also what is left of it.
    async fn batch(&self, client: &Client, span: Span, size: u64) -> Result<(Batch, Option<Span>), Failed> {
        let options = TxnOptions { isolation: Isolation::Snapshot, ..TxnOptions::default() };
        let mut txn = client.begin(options).await?;
        let page = txn.scan(Scan { limit: Some(size), looks_only: true, ..Scan::all(span.clone()) }).await?;
        let mut pairs = page.pairs;
        if let ([(key, value)], 1) = (pairs.as_mut_slice(), size) {
            // The lock keeps it from changing, and as the transaction's first read it returns the newest state.
            match txn.get(key, Some((LockMode::Update, LockWait::Wait))).await? {
                Some(newest) => *value = newest,
                None => pairs.clear(),
            }
        }
        let mut taken: BTreeMap<UniqueKey, Vec<u8>> = BTreeMap::new();
        for (key, value) in &pairs {
            let row = self.layout.decode(value)?;
            txn.must_stay_valid(Span::point(key), &self.columns);
            let (entry, suffix, _) = self.index.entry(&self.layout.primary, &row);
            if let Some(unique) = self.index.unique_key(&row) {
                let other = taken.insert(unique.clone(), suffix.clone());
                if other.is_some() || self.is_taken(&mut txn, &unique, &suffix).await? {
                    return Err(Failed { error: Error::internal("a key is taken"), row: Some(row) });
                }
            }
            txn.put(entry, suffix);
        }
        let done = page.resume.as_ref().map_or(span.end.clone(), |rest| rest.start.clone());
        Ok((Batch { txn, span: Span::new(span.start, done), size }, page.resume))
    }

    /// Whether another row has the key; its own writer may have put its entry there.
    async fn is_taken(&self, txn: &mut Transaction, unique: &UniqueKey, suffix: &[u8]) -> Result<bool, Failed> {
        let span = if unique.is_prefix { Span::prefix(&unique.key) } else { Span::point(&unique.key) };
        txn.must_stay_valid(span.clone(), &None);
        let found = txn.scan(Scan { limit: Some(2), ..Scan::all(span) }).await?;
        Ok(found.pairs.iter().any(|(_, other)| **other != *suffix))
    }
}
