//! Frees the space of dropped, truncated and rewritten tables, of dropped indexes, and of builds that failed.
//!
//! No statement records what it leaves behind. Each node lists the indexes of which its engine holds keys, and compares them with
//! the catalog, so whatever an earlier release or a crash has left is found as well:
//!
//! ```text
//!   1  stored, and not in the catalog now             else nothing more is asked or written
//!   2  raise the horizon H                            UNDROP reads it, and fails unless its table was there at H or later
//!   3  fence the catalog's range at H                 a build that began before H can no longer publish its index
//!   4  in no catalog from H on, no version above H    a build that began later has only such versions
//!   5  discard, range by range                        the history floor rises first; declined under intents
//! ```

use crate::catalog::store::descriptor_key;
use crate::dml::record::format::RecordedEntry;
use crate::history::descriptors_span;
use quorate_planner::catalog::Descriptor;
use quorate_storage::keys::{END_PREFIX, USER_PREFIX};
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use quorate_txn::history::{ChangeInterval, ChangeScan};
use quorate_txn::{Client, Scan, TxnId, TxnOptions};
use quorate_types::error::Result;
use quorate_types::row::TableKeyPrefix;
use std::collections::BTreeSet;

/// Descriptors that are read at a time.
const KEYS_PER_REQUEST: usize = 256;

/// Storage IDs, each with the ID of an index.
type IndexIdSet = BTreeSet<(u32, u32)>;

/// Frees the indexes in this node's replicas that nothing can read any more, and returns their number.
///
/// # Errors
/// Those of transactions. What is left is found again by the next call.
pub async fn free_space(client: &Client) -> Result<usize> {
    if !client.version().has(Feature::Changes) {
        return Ok(0);
    }
    let mut unused = stored_indexes(client).await?;
    retain_dropped_indexes(client, &mut unused).await?;
    if unused.is_empty() {
        return Ok(0);
    }
    let horizon = client.advance_horizon().await?;
    if horizon == TxnId(0) || !client.fence_old_writers(&descriptor_key(0), horizon).await? {
        return Ok(0);
    }
    let now = retain_dropped_indexes(client, &mut unused).await?;
    let mut dropped = ChangeScan::new(ChangeInterval {
        spans: vec![descriptors_span()],
        after: horizon,
        upto: now,
        old_values: true,
    })
    .with_records(true);
    while let Some(page) = dropped.next(client).await? {
        for change in page.iter().filter(|_| !planted("freed-above-horizon")) {
            remove_live_indexes(&mut unused, change.old.as_deref())?;
            // A slot may need an index that a table has had only in the middle of a transaction.
            for entry in RecordedEntry::decode_all(change.entries().unwrap_or_default())? {
                if let RecordedEntry::Edit { before, .. } = entry {
                    remove_live_indexes(&mut unused, before.as_deref())?;
                }
            }
        }
    }
    let mut freed = 0;
    for (storage, index) in unused {
        let span = TableKeyPrefix::span(storage, index);
        let mut written =
            ChangeScan::new(ChangeInterval { spans: vec![span.clone()], after: horizon, upto: now, old_values: false });
        if written.next(client).await?.is_none() && client.discard(&span, horizon).await? {
            tracing::debug!(storage, index, "the space of an index is freed");
            freed += 1;
        }
    }
    Ok(freed)
}

/// For each key, whether it belongs to no index that the catalog has now.
///
/// # Errors
/// Those of transactions.
pub async fn belong_to_dropped_indexes(client: &Client, keys: &[&[u8]]) -> Result<Vec<bool>> {
    let index_of = |key: &&[u8]| TableKeyPrefix::parse(key).map(|(storage, index, _)| (storage, index));
    let mut dropped: IndexIdSet = keys.iter().filter_map(index_of).collect();
    if !dropped.is_empty() {
        retain_dropped_indexes(client, &mut dropped).await?;
    }
    Ok(keys.iter().map(|key| index_of(key).is_none_or(|index| dropped.contains(&index))).collect())
}

/// One seek for each index.
async fn stored_indexes(client: &Client) -> Result<IndexIdSet> {
    let (mut stored, mut rest) = (IndexIdSet::new(), Span::new([USER_PREFIX], [END_PREFIX]));
    while let Some(key) = client.participants().first_key(&rest).map_err(quorate_txn::Error::from)?
        && let Some((storage, index, _)) = TableKeyPrefix::parse(&key)
    {
        stored.insert((storage, index));
        rest.start = TableKeyPrefix::span(storage, index).end;
        tokio::task::yield_now().await;
    }
    Ok(stored)
}

/// Removes from `indexes` those that the catalog has now. Returns the ID at which it read the catalog.
async fn retain_dropped_indexes(client: &Client, indexes: &mut IndexIdSet) -> Result<TxnId> {
    let mut txn = client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
    // The keys of a group do not name their table, so any descriptor may list them.
    if indexes.iter().any(|(storage, _)| TableKeyPrefix::is_group(*storage)) {
        let mut rest = Some(descriptors_span());
        while let Some(span) = rest.filter(|_| !indexes.is_empty()) {
            let page = txn.scan(Scan { limit: Some(KEYS_PER_REQUEST as u64), ..Scan::all(span) }).await?;
            page.pairs.iter().try_for_each(|(_, stored)| remove_live_indexes(indexes, Some(stored)))?;
            rest = page.resume;
            tokio::task::yield_now().await;
        }
        return Ok(txn.read_id());
    }
    let tables = Vec::from_iter(BTreeSet::from_iter(indexes.iter().map(|(table, _)| *table)));
    for some in tables.chunks(KEYS_PER_REQUEST) {
        let keys = some.iter().map(|table| descriptor_key(*table)).collect();
        for stored in txn.get_many(keys, None).await? {
            remove_live_indexes(indexes, stored.as_deref())?;
        }
    }
    Ok(txn.read_id())
}

fn remove_live_indexes(indexes: &mut IndexIdSet, stored: Option<&[u8]>) -> Result<()> {
    if let Some(Descriptor::Table(table)) = stored.map(Descriptor::from_bytes).transpose()? {
        for index in table.all_indexes() {
            indexes.remove(&(table.storage_id(), index.id.0));
        }
    }
    Ok(())
}
