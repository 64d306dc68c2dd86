//! The waits of a statement at READ COMMITTED that depends on the presence of rows.
//!
//! A writer locks its row, not the row's index entries. So the statement waits for the row that an entry names, and then looks at the
//! entry again. It starts again only if the entry has changed: it could never finish beside a row that is updated all the time.

use super::unique::find_keys;
use crate::dml::Row;
use crate::keys::UniqueKey;
use crate::layout::TableLayout;
use bytes::Bytes;
use quorate_txn::{Error as TxnError, LockMode, LockRetention, LockWait, Transaction};
use quorate_types::error::Result;

fn restart_if(has_changed: bool) -> Result<()> {
    if has_changed { Err(TxnError::RestartStatement.into()) } else { Ok(()) }
}

/// The newest values of keys, which do not stay locked.
pub(in crate::dml) async fn newest_values(txn: &mut Transaction, keys: &[Vec<u8>]) -> Result<Vec<Option<Bytes>>> {
    Ok(txn.read_newest(keys).await?.values)
}

/// The key of the row that has a unique key, from the value of that key.
pub(in crate::dml) fn row_key_of_unique_entry(
    layout: &TableLayout,
    index: Option<usize>,
    unique: &UniqueKey,
    value: &[u8],
) -> Result<Vec<u8>> {
    match index {
        None => Ok(unique.key.clone()),
        Some(_) => layout.index(index).row_key_of(&layout.primary.prefix, value),
    }
}

/// Waits for the writers of the rows that have these unique keys, and starts the statement again if a key may be free then.
pub(in crate::dml) async fn await_writers(txn: &mut Transaction, rows: &[Vec<u8>], keys: &[&UniqueKey]) -> Result<()> {
    if !txn.lock_newest(rows, LockMode::Share, LockRetention::Nothing).await?.is_newer {
        return Ok(());
    }
    restart_if(keys.iter().any(|unique| unique.is_prefix))?;
    let keys = Vec::from_iter(keys.iter().map(|unique| unique.key.clone()));
    restart_if(txn.lock_newest(&keys, LockMode::KeyShare, LockRetention::Nothing).await?.values.contains(&None))
}

/// Like [`await_writers`], for a key of a secondary index that is about to be reported as a duplicate.
pub(in crate::dml) async fn await_duplicate_writer(
    txn: &mut Transaction,
    layout: &TableLayout,
    index: usize,
    unique: UniqueKey,
) -> Result<()> {
    let mut entries = if unique.is_prefix {
        find_keys(txn, std::slice::from_ref(&unique), None).await?
    } else {
        let newest = txn.read_newest(std::slice::from_ref(&unique.key)).await?;
        restart_if(newest.is_newer && newest.values == [None])?;
        newest.values
    };
    // Without an entry, the duplicate is another row of the same batch.
    let Some(entry) = entries.pop().flatten() else { return Ok(()) };
    await_writers(txn, &[row_key_of_unique_entry(layout, Some(index), &unique, &entry)?], &[&unique]).await
}

/// Locks rows against their deletion. Returns an empty value for each that exists at S, and whether one has been updated since.
pub(super) async fn lock_rows(txn: &mut Transaction, rows: &[Vec<u8>]) -> Result<(Vec<Option<Bytes>>, bool)> {
    let no_columns = Some([].into());
    match txn.get_presence(rows, Some((LockMode::KeyShare, LockWait::Wait)), &no_columns).await {
        Err(TxnError::RestartStatement) if txn.has_firm_locks() => {}
        found => return Ok((found?, false)),
    }
    let newest = txn.lock_newest(rows, LockMode::KeyShare, LockRetention::All).await?.values;
    let found = txn.get_presence(rows, None, &no_columns).await?;
    restart_if(found.iter().zip(&newest).any(|(found, newest)| found.is_some() != newest.is_some()))?;
    Ok((found, true))
}

/// Like [`lock_rows`], for the rows that were `found` under the `keys` of a secondary index.
pub(super) async fn lock_rows_of_entries(
    txn: &mut Transaction,
    rows: &[Vec<u8>],
    keys: &[Vec<u8>],
    found: &[Option<Bytes>],
) -> Result<()> {
    let (_, is_updated) = lock_rows(txn, rows).await?;
    restart_if(is_updated && newest_values(txn, keys).await? != found)
}

/// Like [`lock_rows`], for rows that must still have their foreign key, which is at `places`.
pub(super) async fn lock_children(
    txn: &mut Transaction,
    layout: &TableLayout,
    children: &[&Row],
    places: &[usize],
) -> Result<()> {
    let rows = Vec::from_iter(children.iter().map(|child| layout.primary.row_key(child)));
    let (_, is_updated) = lock_rows(txn, &rows).await?;
    if is_updated {
        for (child, row) in children.iter().zip(rows) {
            let value = newest_values(txn, &[row]).await?.pop().flatten();
            let newest = value.map(|value| layout.decode(&value)).transpose()?;
            restart_if(newest.is_none_or(|newest| places.iter().any(|at| newest[*at] != child[*at])))?;
        }
    }
    Ok(())
}
