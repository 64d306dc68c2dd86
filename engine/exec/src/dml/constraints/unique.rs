//! Reads of the keys that must be unique.

use crate::dml::Row;
use crate::keys::{IndexLayout, UniqueKey};
use quorate_storage::Span;
use quorate_txn::{Isolation, LockExtent, LockMode, LockRetention, LockWait, Scan, Transaction};
use quorate_types::error::{Result, wants_restart};
use quorate_types::interrupt;

/// From this many keys on, it pays to check first whether the span that they cover is empty.
pub const MIN_KEYS_FOR_SPAN_CHECK: usize = 64;
/// Spans that are read at a time.
const SPANS_PER_READ: usize = 1_024;

/// Makes the commit validate a read that a constraint depends on. Below SERIALIZABLE, reads are not validated by
/// default.
pub fn add_read_dependency(txn: &mut Transaction, key: &[u8]) {
    if txn.isolation() != Isolation::Serializable {
        txn.require_valid_at_commit(Span::point(key), &Some([].into()));
    }
}

/// Whether a write waits for other writers of its key instead of conflicting at commit. It does at READ COMMITTED,
/// whose clients do not expect to retry, and in a transaction that has been retried once.
pub fn waits_for_other_writers(txn: &Transaction) -> bool {
    txn.isolation() == Isolation::ReadCommitted || txn.is_retry()
}

/// Like [`waits_for_other_writers`], for a write that fails if its key is taken. A load stops locking, since its locks would fill the memory.
pub fn locks_new_keys(txn: &Transaction) -> bool {
    waits_for_other_writers(txn) && txn.has_lock_memory_left()
}

/// This mode keeps other writers of the key out, and does not wait for the children of a row that has it.
fn unique_key_lock(txn: &Transaction) -> Option<(LockMode, LockWait)> {
    waits_for_other_writers(txn).then_some((LockMode::NoKeyUpdate, LockWait::Wait))
}

/// The lock on a key that a row is to get.
fn new_key_lock(txn: &Transaction) -> Option<(LockMode, LockWait)> {
    unique_key_lock(txn).filter(|_| txn.has_lock_memory_left())
}

/// [`is_taken`] as a plain call: whether the key is seen to be free without waiting.
pub fn is_free_now(txn: &mut Transaction, key: &[u8]) -> bool {
    let found = match new_key_lock(txn) {
        Some(lock) => txn.for_insert().get_now(key, Some(lock), &None),
        None => txn.get_now(key, None, &None),
    };
    matches!(found, Ok(Some(None)))
}

/// Whether one whole key is taken; see [`read_keys`].
pub async fn is_taken(txn: &mut Transaction, key: &[u8]) -> Result<bool> {
    let Some(lock) = new_key_lock(txn) else {
        return Ok(txn.get(key, None).await?.is_some());
    };
    let found = txn.for_insert().get(key, Some(lock)).await;
    // The statement fails if the key is still taken, so it need not start again.
    if matches!(found, Err(quorate_txn::Error::RestartStatement))
        && txn.has_firm_locks()
        && txn.lock_newest(&[key.to_vec()], lock.0, LockRetention::Absent).await?.values != [None]
    {
        return Ok(true);
    }
    Ok(found?.is_some())
}

/// Like [`read_keys`], for a statement that fails if one of the keys is taken. It need not start again to do so.
pub async fn read_new_keys(txn: &mut Transaction, keys: &[UniqueKey]) -> Result<Vec<Option<bytes::Bytes>>> {
    let lock = new_key_lock(txn);
    let found = read_keys_with_lock(txn, keys, lock).await;
    if txn.has_firm_locks() && found.as_ref().is_err_and(wants_restart) {
        let keys = Vec::from_iter(keys.iter().map(|unique| unique.key.clone()));
        let newest = txn.lock_newest(&keys, LockMode::NoKeyUpdate, LockRetention::Absent).await?.values;
        if newest.iter().any(Option::is_some) {
            return Ok(newest);
        }
    }
    found
}

/// Reads keys that are expected to be free, and returns their values. The write of a free key validates that it stayed
/// free.
pub async fn read_keys(txn: &mut Transaction, keys: &[UniqueKey]) -> Result<Vec<Option<bytes::Bytes>>> {
    read_keys_with_lock(txn, keys, unique_key_lock(txn)).await
}

async fn read_keys_with_lock(
    txn: &mut Transaction,
    keys: &[UniqueKey],
    lock: Option<(LockMode, LockWait)>,
) -> Result<Vec<Option<bytes::Bytes>>> {
    let prefixes = Vec::from_iter(keys.iter().filter(|unique| unique.is_prefix).map(|unique| unique.key.clone()));
    if !prefixes.is_empty() {
        txn.take_guard_locks(&prefixes, LockExtent::WHOLE).await?;
    }
    let found = find_keys(&mut txn.for_insert(), keys, lock).await?;
    for (unique, _) in keys.iter().zip(&found).filter(|(unique, found)| !unique.is_prefix && found.is_some()) {
        add_read_dependency(txn, &unique.key);
    }
    Ok(found)
}

/// Whether a single scan shows that the keys of these rows in a unique index are distinct and free, as when a table is
/// empty or loaded in order. If not, they must be read one by one.
pub async fn are_row_keys_free(txn: &mut Transaction, index: &IndexLayout, rows: &[Row]) -> Result<bool> {
    if rows.len() < MIN_KEYS_FOR_SPAN_CHECK {
        return Ok(false);
    }
    let unique: Vec<UniqueKey> = rows.iter().filter_map(|row| index.unique_key(row)).collect();
    are_keys_free(txn, &Vec::from_iter(&unique)).await
}

/// Like [`are_row_keys_free`], for keys that are already encoded.
pub async fn are_keys_free(txn: &mut Transaction, unique: &[&UniqueKey]) -> Result<bool> {
    let mut keys: Vec<&[u8]> = unique.iter().map(|unique| unique.key.as_slice()).collect();
    keys.sort_unstable();
    let differ = unique.iter().all(|unique| !unique.is_prefix) && keys.is_sorted_by(|key, next| key < next);
    Ok(differ && txn.is_key_span_empty(&keys).await?)
}

/// The value of each key that exists. That of a row may come back empty.
pub async fn find_keys(
    txn: &mut Transaction,
    keys: &[UniqueKey],
    lock: Option<(LockMode, LockWait)>,
) -> Result<Vec<Option<bytes::Bytes>>> {
    match keys {
        [] => Ok(Vec::new()),
        keys if keys.iter().any(|unique| unique.is_prefix) => {
            let (prefixes, whole): (Vec<&UniqueKey>, Vec<&UniqueKey>) =
                keys.iter().partition(|unique| unique.is_prefix);
            let spans: Vec<Span> = prefixes.iter().map(|unique| Span::prefix(&unique.key)).collect();
            spans.iter().for_each(|span| txn.require_valid_at_commit(span.clone(), &None));
            let scans = spans.into_iter().map(|span| Scan { limit: Some(1), lock, ..Scan::all(span) }).collect();
            let mut entries = first_entries(txn, scans).await?.into_iter();
            let mut values = find_whole_keys(txn, &whole, lock).await?.into_iter();
            Ok(keys
                .iter()
                .map(|unique| if unique.is_prefix { entries.next()?.pop() } else { values.next()? })
                .collect())
        }
        [unique] => Ok(vec![txn.without_large_values().get(&unique.key, lock).await?]),
        keys => find_whole_keys(txn, &Vec::from_iter(keys), lock).await,
    }
}

/// Like [`find_keys`], for keys that are no prefixes. Rows may be wide, and only their presence matters.
async fn find_whole_keys(
    txn: &mut Transaction,
    unique: &[&UniqueKey],
    lock: Option<(LockMode, LockWait)>,
) -> Result<Vec<Option<bytes::Bytes>>> {
    let keys = Vec::from_iter(unique.iter().map(|unique| unique.key.clone()));
    let mut found = Vec::with_capacity(keys.len());
    while found.len() < keys.len() {
        for value in txn.without_large_values().get_many_partial(&keys[found.len()..], lock, &None).await? {
            found.push(if unique[found.len()].is_of_row { value.map(|_| bytes::Bytes::new()) } else { value });
        }
    }
    Ok(found)
}

/// The values of the entries of each scan, up to its limit, with few requests.
pub async fn first_entries(txn: &mut Transaction, scans: Vec<Scan>) -> Result<Vec<Vec<bytes::Bytes>>> {
    let mut found = vec![Vec::new(); scans.len()];
    let mut open: Vec<(usize, Scan)> = scans.into_iter().enumerate().rev().collect();
    while !open.is_empty() {
        let (places, scans): (Vec<usize>, Vec<Scan>) =
            open.drain(open.len().saturating_sub(SPANS_PER_READ)..).rev().unzip();
        interrupt::spend_and_yield(32 * scans.len()).await?;
        let pages = txn.scan_many(&scans, &None).await?;
        for ((place, scan), page) in places.into_iter().zip(scans).zip(pages).rev() {
            let limit = scan.limit.map(|limit| limit.saturating_sub(page.pairs.len() as u64));
            found[place].extend(page.pairs.into_iter().map(|(_, value)| value));
            open.extend(page.resume.filter(|_| limit != Some(0)).map(|span| (place, Scan { span, limit, ..scan })));
        }
    }
    Ok(found)
}
