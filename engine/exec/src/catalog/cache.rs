//! The newest version of the catalog that a node has read, and its incremental update to another version.
//!
//! The oracle gives every transaction the ID of the newest catalog change. A node that has cached another version reads
//! the catalog at the transaction's S, and so meets the intents of a change in flight. Stamps show which rows differ:
//!
//! ```text
//!   a writer of any row of the id N     overwrites the coarse stamp N / 4096 and the fine stamp N / 64
//!   a reader                            compares the coarse stamps, the fine ones below those that differ,
//!                                       and reads the rows of the 64 ids below each of these
//! ```
//! Releases before 0.3.0 write no stamps. A stamp records whether its writer knew that no such node was left. Only
//! snapshots with such a stamp are compared; all others are read in full.
//!
//! Invariant: a transaction never works with a view older than its own S.

use super::hba::{HBA_RULES_ID, read_hba_rules};
use super::store::{self, COMMENT_PREFIX, DESCRIPTOR_PREFIX, RECORD_PREFIX, STAMP_PREFIX, read_id};
use crate::hba::HbaRules;
use bytes::Bytes;
use imbl::OrdMap;
use parking_lot::RwLock;
use quorate_net::codec;
use quorate_planner::catalog::native::NativeRegistry;
use quorate_planner::catalog::{CatalogEntries, CatalogEntryKind, CatalogView, Descriptor, OwnershipRecord};
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_storage::mutation::planted;
use quorate_storage::{Feature, Span};
use quorate_txn::{Client, LockMode, LockWait, Scan, Transaction};
use quorate_types::error::Result;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The low bits of an id that a fine stamp ignores. A coarse stamp ignores twice as many.
const IDS_PER_STAMP_LOG2: u32 = 6;
/// Set in the number of a coarse stamp, so that it sorts after all fine ones.
const COARSE_STAMP_FLAG: u32 = 1 << 31;
/// No stamp has this number. Its key is only locked, so a transaction that waits for it finds no newer version.
const LOCK_ONLY_STAMP: u32 = u32::MAX;
/// With more separate runs of changed ids, one scan of everything is cheaper.
const MAX_CHANGED_ID_RANGES: usize = 64;
const ALL_IDS: RangeInclusive<u32> = 0..=u32::MAX;

/// Stamps by their number.
type ChangeStamps = OrdMap<u32, Bytes>;

/// Notes that the transaction changes a descriptor, comment or record with this id. Stamps are written blindly, so concurrent
/// changes do not conflict over them.
pub fn write_change_stamp(client: &Client, txn: &mut Transaction, id: u32) {
    let all_stamp = client.version().has(Feature::TaggedDescriptors);
    let value = [vec![u8::from(all_stamp)], codec::encode(&txn.attempt())].concat();
    for number in [id >> IDS_PER_STAMP_LOG2, COARSE_STAMP_FLAG | (id >> (2 * IDS_PER_STAMP_LOG2))] {
        txn.put_blind(store::key(STAMP_PREFIX, number), value.clone());
    }
    txn.mark_catalog_change();
}

/// Waits until no other catalog change is committing; call it before committing one. If two multi-range commits wrote
/// the same stamp at once, one would be refused, even if their changes were unrelated.
///
/// # Errors
/// Those of [`Transaction::get`].
pub async fn acquire_stamp_lock(txn: &mut Transaction) -> Result<()> {
    if planted("stamps-without-turns") {
        return Ok(());
    }
    txn.set_lock_timeout(None);
    txn.get(&store::key(STAMP_PREFIX, LOCK_ONLY_STAMP), Some((LockMode::Update, LockWait::Wait))).await?;
    Ok(())
}

/// Whether a statement that is retried without its client does better without [`acquire_stamp_lock`]. A commit in one range
/// refuses no other, and the turn would cost it a long round trip.
pub fn may_skip_stamp_lock(client: &Client, txn: &Transaction) -> bool {
    client.is_geo_distributed() && !txn.is_retry() && txn.writes_only_in(&Span::prefix(&[CATALOG_PREFIX]))
}

/// Whether every change after this snapshot has left stamps.
fn are_changes_stamped(stamps: &ChangeStamps) -> bool {
    stamps.range(COARSE_STAMP_FLAG..).any(|(_, stamp)| stamp.first() == Some(&1))
}

/// A version of the catalog with its stamps.
#[derive(Clone, Debug, Default)]
struct CatalogSnapshot {
    view: Arc<CatalogView>,
    stamps: ChangeStamps,
    hba_rules: Option<Arc<HbaRules>>,
}

/// The newest catalog that a node has read. The lock is held only to swap a pointer, and never inside another lock.
#[derive(Debug, Default)]
pub struct CatalogCache {
    current: RwLock<Option<CatalogSnapshot>>,
    /// The version of `current`. Reading it writes no memory that threads share.
    version: AtomicU64,
    /// The empty catalog, from which all versions descend.
    origin: CatalogSnapshot,
}

impl CatalogCache {
    /// A cache that has read nothing.
    pub fn new() -> CatalogCache {
        CatalogCache::default()
    }

    /// The registry of the node's native functions.
    pub fn native_registry(&self) -> &NativeRegistry {
        self.origin.view.native_registry()
    }

    /// The newest catalog read so far, if any. It may be stale, which suits uses such as name completion.
    pub fn latest(&self) -> Option<Arc<CatalogView>> {
        self.current.read().as_ref().map(|current| current.view.clone())
    }

    /// The access rules of [`CatalogCache::latest`], if it has any.
    pub fn latest_hba_rules(&self) -> Option<Arc<HbaRules>> {
        self.current.read().as_ref()?.hba_rules.clone()
    }

    /// The version of [`CatalogCache::latest`]; 0 if there is none.
    pub fn latest_version(&self) -> u64 {
        self.version.load(Ordering::Acquire)
    }

    /// The catalog as `txn` must see it, if that needs no read.
    pub fn cached(&self, txn: &Transaction) -> Option<Arc<CatalogView>> {
        self.latest().filter(|view| view.version() == txn.catalog_id().0)
    }

    /// The catalog as `txn` must see it. A read waits for as long as a commit that changes the catalog is undecided.
    pub async fn catalog_for(&self, txn: &Transaction) -> Result<Arc<CatalogView>> {
        if let Some(view) = self.cached(txn) {
            return Ok(view);
        }
        let wanted = txn.catalog_id().0;
        let known = self.current.read().clone().unwrap_or_else(|| self.origin.clone());
        let loaded = Box::pin(load(&mut txn.begin_catalog_reader(), known)).await?;
        let view = loaded.view.clone();
        let mut current = self.current.write();
        if current.as_ref().is_none_or(|current| current.view.version() < wanted) {
            self.version.store(loaded.view.version(), Ordering::Release);
            *current = Some(loaded);
        }
        Ok(view)
    }
}

/// The catalog at the transaction's S, made from an older or newer one.
async fn load(txn: &mut Transaction, known: CatalogSnapshot) -> Result<CatalogSnapshot> {
    let CatalogSnapshot { view, mut stamps, mut hba_rules } = known;
    let hba_stamp = |stamps: &ChangeStamps| stamps.get(&(HBA_RULES_ID >> IDS_PER_STAMP_LOG2)).cloned();
    let known_hba_stamp = hba_stamp(&stamps);
    let changed = match changed_ids(txn, &mut stamps).await? {
        Some(changed) => changed,
        None => {
            read_stamps(txn, &mut stamps, ALL_IDS).await?;
            vec![ALL_IDS]
        }
    };
    let mut entries = CatalogEntries::default();
    for ids in &changed {
        read_entries(txn, ids, &mut entries).await?;
    }
    if hba_stamp(&stamps) != known_hba_stamp {
        hba_rules = read_hba_rules(txn).await?.map(Arc::new);
    }
    Ok(CatalogSnapshot { view: Arc::new(view.updated(txn.catalog_id().0, &changed, entries)), stamps, hba_rules })
}

/// Updates the stamps and returns the runs of ids whose rows may differ; `None` if all have to be read.
async fn changed_ids(txn: &mut Transaction, stamps: &mut ChangeStamps) -> Result<Option<Vec<RangeInclusive<u32>>>> {
    if !are_changes_stamped(stamps) {
        return Ok(None);
    }
    let coarse = read_stamps(txn, stamps, COARSE_STAMP_FLAG..=u32::MAX).await?;
    let fine = ranges_covered_by_stamps(coarse.into_iter().map(|number| number & !COARSE_STAMP_FLAG));
    if !are_changes_stamped(stamps) || fine.len() > MAX_CHANGED_ID_RANGES {
        return Ok(None);
    }
    let mut changed = BTreeSet::new();
    for numbers in fine {
        changed.extend(read_stamps(txn, stamps, numbers).await?);
    }
    Ok(Some(ranges_covered_by_stamps(changed)).filter(|runs| runs.len() <= MAX_CHANGED_ID_RANGES))
}

/// The numbers covered by these ascending stamp numbers, one level down, as contiguous runs.
fn ranges_covered_by_stamps(numbers: impl IntoIterator<Item = u32>) -> Vec<RangeInclusive<u32>> {
    let mut runs: Vec<RangeInclusive<u32>> = Vec::new();
    for first in numbers.into_iter().map(|number| number << IDS_PER_STAMP_LOG2) {
        let before = runs.pop_if(|run| run.end().checked_add(1) == Some(first));
        runs.push(before.map_or(first, |run| *run.start())..=first | ((1 << IDS_PER_STAMP_LOG2) - 1));
    }
    runs
}

/// Replaces some stamps by the stored ones. Returns the numbers of those that differed.
async fn read_stamps(
    txn: &mut Transaction,
    stamps: &mut ChangeStamps,
    numbers: RangeInclusive<u32>,
) -> Result<BTreeSet<u32>> {
    let mut changed: BTreeSet<u32> = stamps.range(numbers.clone()).map(|(number, _)| *number).collect();
    let mut new = Vec::new();
    for (number, _, stamp) in read_catalog_rows(txn, STAMP_PREFIX, &numbers).await? {
        if stamps.get(&number) == Some(&stamp) {
            changed.remove(&number);
        } else {
            changed.insert(number);
            // A copy, since the value may keep a whole block of the engine in memory.
            new.push((number, Bytes::copy_from_slice(&stamp)));
        }
    }
    for number in &changed {
        stamps.remove(number);
    }
    stamps.extend(new);
    Ok(changed)
}

async fn read_entries(txn: &mut Transaction, ids: &RangeInclusive<u32>, entries: &mut CatalogEntries) -> Result<()> {
    for (id, _, value) in read_catalog_rows(txn, DESCRIPTOR_PREFIX, ids).await? {
        entries.descriptors.insert(id, Descriptor::from_bytes(&value)?);
        entries.stored_bytes.push((id, CatalogEntryKind::Descriptor, value.len()));
    }
    for (id, column, value) in read_catalog_rows(txn, COMMENT_PREFIX, ids).await? {
        entries.comments.push((id, column, String::from_utf8_lossy(&value).into_owned()));
    }
    for (id, _, value) in read_catalog_rows(txn, RECORD_PREFIX, ids).await? {
        entries.records.push((id, OwnershipRecord::from_bytes(&value)?));
        entries.stored_bytes.push((id, CatalogEntryKind::Record, value.len()));
    }
    Ok(())
}

/// The rows of one kind with these ids: id, column or 0, value.
async fn read_catalog_rows(
    txn: &mut Transaction,
    kind: u8,
    ids: &RangeInclusive<u32>,
) -> Result<Vec<(u32, u32, Bytes)>> {
    let end = Span::prefix(&store::key(kind, *ids.end())).end;
    let (mut rows, mut next) = (Vec::new(), Some(Span::new(store::key(kind, *ids.start()), end)));
    while let Some(span) = next {
        let page = txn.scan(Scan::all(span)).await?;
        for (key, value) in page.pairs {
            let number = |bytes| key.get(bytes).map_or(Ok(0), read_id);
            rows.push((number(3..7)?, number(7..11)?, value));
        }
        next = page.resume;
    }
    Ok(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_become_one_run() {
        assert_eq!(
            ranges_covered_by_stamps([1, 2, 4, u32::MAX >> IDS_PER_STAMP_LOG2]),
            [64..=191, 256..=319, u32::MAX - 63..=u32::MAX]
        );
    }
}
