//! The cache of segments and of their columns, which are evicted one by one.
//!
//! A segment is made by the second scan that misses it within a short time. So a single scan keeps nothing.
//! While there is room, every missed column is decoded. A full cache takes only what it would keep until its next use
//! (`reuse.rs`): of a table that does not fit, a part stays cached, and the rest is read as if there were no cache.
//!
//! On disk, the cache borrows its memory from the row cache as it fills. A node that runs no long scans lends nothing.

use super::reuse::ReuseClock;
use super::{Segment, SegmentEntries, SegmentIndex};
use crate::engine::misses::RecentMisses;
use crate::engine::row_cache::RowCache;
use crate::mutation::planted;
use quick_cache::OptionsBuilder;
use quick_cache::sync::{Cache, DefaultLifecycle};
use smallvec::SmallVec;
use std::any::Any;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The expected bytes of a column or of a segment's keys. The number of remembered misses follows from it.
const TYPICAL_ITEM_BYTES: u64 = 8 << 10;
/// The most misses and uses that are remembered.
const MAX_REMEMBERED_ITEMS: u64 = 1 << 18;
/// The cache counts as full when less than its capacity divided by this is free.
const FREE_ROOM_DIVISOR: u64 = 16;
/// A full cache admits no item of its capacity divided by this, or more.
const MAX_ITEM_DIVISOR: u64 = 2;
/// The bytes of an item besides its content: its slot, its name and its allocations.
const ITEM_OVERHEAD_BYTES: usize = 384;

/// The unchanging source of a segment's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SegmentOrigin {
    /// The table file with this number.
    Table(u64),
    /// A sorted block that the batch with this number wrote.
    Batch(u64),
    /// The versions whose keys and IDs the name lists.
    Versions,
}

/// The name of a segment, or of one of its columns.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SegmentName {
    origin: SegmentOrigin,
    /// The serial number of a column's segment; 0 for a segment.
    serial: u64,
    within_origin: SmallVec<[u8; 32]>,
}

impl SegmentName {
    /// A name from bytes that distinguish the segments of one origin.
    pub fn new(origin: SegmentOrigin, within_origin: &[u8]) -> SegmentName {
        let origin = if planted("stale-segment") { SegmentOrigin::Versions } else { origin };
        SegmentName { origin, serial: 0, within_origin: SmallVec::from_slice(within_origin) }
    }

    pub(super) fn of_column(&self, serial: u64, column: &[u8]) -> SegmentName {
        SegmentName { origin: self.origin, serial, within_origin: SmallVec::from_slice(column) }
    }
}

/// A segment's index or a column, with its bytes.
type CachedItem = (Arc<dyn Any + Send + Sync>, usize);

#[derive(Clone, Debug)]
struct Weigher;

impl quick_cache::Weighter<SegmentName, CachedItem> for Weigher {
    fn weight(&self, name: &SegmentName, (_, bytes): &CachedItem) -> u64 {
        weight(name, *bytes)
    }
}

fn weight(name: &SegmentName, bytes: usize) -> u64 {
    (ITEM_OVERHEAD_BYTES + name.within_origin.len() + bytes) as u64
}

/// A hasher without a random seed, so that a simulated run replays with the same hits.
type FixedHasher = BuildHasherDefault<DefaultHasher>;

/// Segments and their columns by name; see the head of this file.
pub struct SegmentCache {
    items: Cache<SegmentName, CachedItem, Weigher, FixedHasher>,
    capacity: u64,
    misses: RecentMisses,
    uses: ReuseClock,
    next_serial: AtomicU64,
    lender: Option<Arc<RowCache>>,
}

impl SegmentCache {
    /// A cache of so many bytes.
    pub fn new(bytes: u64) -> SegmentCache {
        let items = (bytes / TYPICAL_ITEM_BYTES).clamp(1, MAX_REMEMBERED_ITEMS) as usize;
        // A lookup serves a thousand rows, so one lock will do, and a large item is not too large for a shard.
        let options = OptionsBuilder::new().shards(1).estimated_items_capacity(items).weight_capacity(bytes).build();
        #[expect(clippy::expect_used, reason = "it fails only for options that are missing")]
        let options = options.expect("both capacities are set");
        SegmentCache {
            items: Cache::with_options(options, Weigher, FixedHasher::default(), DefaultLifecycle::default()),
            capacity: bytes,
            misses: RecentMisses::new(items),
            // Packed columns are smaller than the typical item.
            uses: ReuseClock::new(4 * items),
            next_serial: AtomicU64::new(1),
            lender: None,
        }
    }

    /// A cache that takes its bytes from `rows`.
    pub(in crate::engine) fn borrowing_from(rows: Arc<RowCache>) -> SegmentCache {
        let cache = SegmentCache::new(rows.max_lent_bytes());
        SegmentCache { lender: Some(rows), ..cache }
    }

    /// The bytes that it holds.
    pub fn bytes(&self) -> u64 {
        self.items.weight()
    }

    /// Finds a segment for a scan that has reached the plain row `start` in it, or makes one from there on.
    ///
    /// Misses count for each `entry_point`, so that the parts of one parallel scan do not pass for two scans. If the
    /// entries cannot be read, there is no segment: the scan finds the error by itself, if it needs those entries.
    pub(in crate::engine) fn open(
        self: &Arc<Self>,
        name: SegmentName,
        (start, entry_point): (&[u8], u64),
        entries: Box<dyn SegmentEntries>,
    ) -> Option<Segment> {
        let mut index = self.get::<SegmentIndex>(&name);
        let covers_start = index.as_ref().is_some_and(|index| *index.keys.key(0) <= *start);
        if !covers_start
            && self.misses.record_and_check_repeat(FixedHasher::default().hash_one((&name, entry_point)))
            && self.admits(&name, TYPICAL_ITEM_BYTES as usize)
        {
            let serial = self.next_serial.fetch_add(1, Ordering::Relaxed);
            let built = Arc::new(SegmentIndex::build(entries.as_ref(), start, serial).ok()??);
            self.insert(name.clone(), built.clone(), built.keys.size());
            index = Some(built);
        }
        Some(Segment { name, index: index?, cache: self.clone(), entries, is_refused: false.into() })
    }

    /// Evicts the segments and the columns of the origins that no new scan can reach.
    pub(in crate::engine) fn evict(&self, is_gone: impl Fn(SegmentOrigin) -> bool) {
        if !self.items.is_empty() {
            self.items.retain(|name, _| !is_gone(name.origin));
            self.settle_loan();
        }
    }

    pub(super) fn get<T: Any + Send + Sync>(&self, name: &SegmentName) -> Option<Arc<T>> {
        let (item, bytes) = self.items.get(name)?;
        if !self.has_room_for(0) {
            self.record_use(name, bytes);
        }
        item.downcast().ok()
    }

    /// Records the miss of an item of about so many bytes, and returns whether to make it.
    pub(super) fn admits(&self, name: &SegmentName, bytes: usize) -> bool {
        self.has_room_for(weight(name, bytes)) || self.record_use(name, bytes)
    }

    fn has_room_for(&self, bytes: u64) -> bool {
        self.bytes() + bytes < self.capacity - self.capacity / FREE_ROOM_DIVISOR
    }

    fn record_use(&self, name: &SegmentName, bytes: usize) -> bool {
        let hash = FixedHasher::default().hash_one(name);
        let bytes = weight(name, bytes);
        self.uses.record_use(hash, bytes, self.capacity) && bytes < self.capacity / MAX_ITEM_DIVISOR
    }

    pub(super) fn insert(&self, name: SegmentName, item: Arc<dyn Any + Send + Sync>, bytes: usize) {
        self.items.insert(name.clone(), (item, bytes));
        // A lookup marks the item as used, so that it displaces older ones and not the item before it.
        drop(self.items.get(&name));
        self.settle_loan();
    }

    fn settle_loan(&self) {
        if let Some(lender) = &self.lender {
            lender.lend(|| self.bytes());
        }
    }
}

impl std::fmt::Debug for SegmentCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SegmentCache").field("bytes", &self.bytes()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    const BUDGET: u64 = 1 << 20;

    fn fill_rows(rows: &RowCache) {
        let value = Bytes::from(vec![0; 200]);
        (0..10_000_u32).for_each(|key| rows.fill(&key.to_be_bytes(), Some(&value), 1, || true));
    }

    #[test]
    fn rows_and_columns_share_one_budget() {
        let rows = Arc::new(RowCache::new(BUDGET));
        let columns = SegmentCache::borrowing_from(rows.clone());
        fill_rows(&rows);
        assert!(rows.bytes() > BUDGET * 9 / 10);

        // Twice as many columns come as fit.
        for number in 0..256_u32 {
            columns.insert(SegmentName::new(SegmentOrigin::Table(1), &number.to_le_bytes()), Arc::new(()), 8 << 10);
            assert!(rows.bytes() + columns.bytes() <= BUDGET, "{} and {}", rows.bytes(), columns.bytes());
        }
        fill_rows(&rows);
        assert!(rows.bytes() + columns.bytes() <= BUDGET);
        assert!(rows.bytes() > BUDGET / 5 && columns.bytes() > BUDGET * 2 / 3);

        // The loan returns when the table is gone.
        columns.evict(|origin| origin == SegmentOrigin::Table(1));
        fill_rows(&rows);
        assert!(columns.bytes() == 0 && rows.bytes() > BUDGET * 9 / 10);
    }
}
