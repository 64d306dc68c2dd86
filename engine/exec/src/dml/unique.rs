//! Reads of the keys that must be unique.

use super::super::keys::{IndexLayout, UniqueKey};
use super::Row;
use quorate_storage::Span;
use quorate_txn::{Isolation, LockMode, LockWait, Scan, Transaction};
use quorate_types::error::Result;

/// Keys for which it pays to look whether there is anything between them.
pub const MANY: usize = 64;

/// Below SERIALIZABLE, reads that constraints depend on must be said to matter.
pub fn depend_on(txn: &mut Transaction, key: &[u8]) {
    if txn.isolation() != Isolation::Serializable {
        txn.must_stay_valid(Span::point(key), &Some([].into()));
    }
}

/// Whether a write waits for other writers of its key instead of conflicting at commit: at READ COMMITTED, whose clients do
/// not expect to run a transaction again, and when that has happened once.
pub fn waits(txn: &Transaction) -> bool {
    txn.isolation() == Isolation::ReadCommitted || txn.is_again()
}

/// Reads keys that are to be absent; the value of each. That a free one stays so is checked by its write.
pub async fn read_keys(txn: &mut Transaction, keys: &[UniqueKey]) -> Result<Vec<Option<bytes::Bytes>>> {
    // This mode keeps other writers of the key out, and does not wait for the children of a row that has it.
    let lock = waits(txn).then_some((LockMode::NoKeyUpdate, LockWait::Wait));
    let found = find_keys(txn, keys, lock).await?;
    for (unique, _) in keys.iter().zip(&found).filter(|(unique, found)| !unique.is_prefix && found.is_some()) {
        depend_on(txn, &unique.key);
    }
    Ok(found)
}

/// Whether one look shows that the keys of these rows in a unique index differ and are free, as when a table is empty or loaded in
/// order. If not, they have to be read one by one.
pub async fn are_new(txn: &mut Transaction, index: &IndexLayout, rows: &[Row]) -> Result<bool> {
    if rows.len() < MANY {
        return Ok(false);
    }
    let unique: Vec<UniqueKey> = rows.iter().filter_map(|row| index.unique_key(row)).collect();
    are_free(txn, &Vec::from_iter(&unique)).await
}

/// The same of the keys themselves.
pub async fn are_free(txn: &mut Transaction, unique: &[&UniqueKey]) -> Result<bool> {
    let mut keys: Vec<&[u8]> = unique.iter().map(|unique| unique.key.as_slice()).collect();
    keys.sort_unstable();
    let differ = unique.iter().all(|unique| !unique.is_prefix) && keys.is_sorted_by(|key, next| key < next);
    Ok(differ && txn.finds_gap(&keys).await?)
}

/// The value of each key that exists.
pub async fn find_keys(
    txn: &mut Transaction,
    keys: &[UniqueKey],
    lock: Option<(LockMode, LockWait)>,
) -> Result<Vec<Option<bytes::Bytes>>> {
    match keys {
        [] => Ok(Vec::new()),
        keys if keys.iter().any(|unique| unique.is_prefix) => {
            let mut found = Vec::with_capacity(keys.len());
            for unique in keys {
                found.push(if unique.is_prefix {
                    first_entry(txn, Span::prefix(&unique.key), lock).await?
                } else {
                    txn.get(&unique.key, lock).await?
                });
            }
            Ok(found)
        }
        [unique] => Ok(vec![txn.get(&unique.key, lock).await?]),
        keys => Ok(txn.get_many(keys.iter().map(|unique| unique.key.clone()).collect(), lock).await?),
    }
}

async fn first_entry(
    txn: &mut Transaction,
    span: Span,
    lock: Option<(LockMode, LockWait)>,
) -> Result<Option<bytes::Bytes>> {
    if txn.isolation() != Isolation::Serializable {
        txn.must_stay_valid(span.clone(), &None);
    }
    let page = txn.scan(Scan { limit: Some(1), lock, ..Scan::all(span) }).await?;
    Ok(page.pairs.into_iter().next().map(|(_, value)| value))
}
