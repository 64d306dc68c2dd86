//! Changes one table's descriptor in a separate transaction, for steps that other transactions must see before the
//! statement continues.

use crate::catalog::store::{NameKind, comment_key, descriptor_key, encode, name_key, names_of};
use crate::catalog::{acquire_stamp_lock, write_change_stamp};
use crate::ddl::writer::name_taken_error;
use quorate_planner::catalog::{Descriptor, Table, TableId};
use quorate_txn::{Client, Error as TxnError, LockMode, LockWait, RetryReason, Transaction, TxnOptions};
use quorate_types::error::wants_restart;
use quorate_types::error::{Error, Result};

/// Attempts before a conflict is reported.
const MAX_ATTEMPTS: u32 = 100;

/// Changes a table; does nothing if it is gone.
///
/// # Errors
/// Those of `change`; 42P07 if a new name is taken; [`SqlState::LOCK_NOT_AVAILABLE`](quorate_types::error::SqlState) if another
/// transaction changes the table, and `wait` says not to wait.
pub async fn change_table(
    client: &Client,
    id: TableId,
    wait: LockWait,
    change: impl FnMut(&mut Table) -> Result<()> + Send,
) -> Result<()> {
    change_with_comments(client, id, wait, MovedComments::default(), change).await
}

/// The comments of a part of a table that gets a new id.
#[derive(Clone, Copy, Default)]
pub struct MovedComments<'c> {
    pub from: u32,
    pub to: u32,
    pub comments: &'c [(u32, String)],
}

/// Like [`change_table`], and moves comments in the same transaction.
pub async fn change_with_comments(
    client: &Client,
    id: TableId,
    wait: LockWait,
    moved: MovedComments<'_>,
    mut change: impl FnMut(&mut Table) -> Result<()> + Send,
) -> Result<()> {
    let mut options = TxnOptions::default();
    for _ in 0..MAX_ATTEMPTS {
        let mut txn = client.begin(options).await?;
        for (part, text) in moved.comments {
            txn.delete(comment_key(moved.from, *part));
            txn.put(comment_key(moved.to, *part), text.as_bytes().to_vec());
            [moved.from, moved.to].into_iter().for_each(|id| write_change_stamp(client, &mut txn, id));
        }
        let done = match write(client, &mut txn, id, wait, &mut change).await {
            Ok(()) => txn.commit().await.map(drop).map_err(Error::from),
            Err(error) => {
                txn.rollback().await;
                Err(error)
            }
        };
        match done {
            Err(error) if error.is_retryable() => options.start = Some(txn.start_id()),
            other => return other,
        }
    }
    Err(TxnError::Retry(RetryReason::Aborted).into())
}

/// Turns the restart of a statement at READ COMMITTED into a new transaction. The old one would keep its locks, and a step of the
/// same statement would wait for them for ever.
pub fn escalate_to_txn_retry(error: Error) -> Error {
    if wants_restart(&error) { TxnError::Retry(RetryReason::Aborted).into() } else { error }
}

async fn write(
    client: &Client,
    txn: &mut Transaction,
    id: TableId,
    wait: LockWait,
    change: &mut (impl FnMut(&mut Table) -> Result<()> + Send),
) -> Result<()> {
    let key = descriptor_key(id.0);
    let Some(stored) = txn.get(&key, Some((LockMode::Update, wait))).await? else { return Ok(()) };
    let before = Descriptor::from_bytes(&stored)?;
    let Descriptor::Table(mut table) = before.clone() else { return Ok(()) };
    change(&mut table)?;
    let after = Descriptor::Table(table);
    if after == before {
        return Ok(());
    }
    let (had, has) = (names_of(&before), names_of(&after));
    for (kind, parent, name) in had.iter().filter(|name| !has.contains(name)) {
        txn.delete(name_key(*kind, *parent, name));
    }
    for (kind, parent, name) in has.iter().filter(|name| !had.contains(name)) {
        let key = name_key(*kind, *parent, name);
        if txn.get(&key, None).await?.is_some() {
            return Err(name_taken_error(NameKind::Relation, name));
        }
        txn.put(key, id.0.to_be_bytes().to_vec());
    }
    txn.put(key, encode(client, &after)?);
    write_change_stamp(client, txn, id.0);
    acquire_stamp_lock(txn).await
}
