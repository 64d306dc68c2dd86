//! A cache of the values of single keys that were recently looked up or written, separate from the block cache.
//!
//! A lookup in the tree compares keys in every memtable, asks a filter per table and unpacks a block: many times the work
//! of a hash map. The cache holds what the newest state of the engine says, also that a key is absent.
//!
//! ```text
//!   reader   sees batch 20 ─► cached, by a batch up to 20? it is right
//!                 └─► read the tree ─► `fill`: no batch begun since 20? keep a copy       (under `filling`, shared)
//!   writer   batch 21 begins ─► `begin_batch`: wait for fills in progress ─► update cache and tree ─► published
//! ```
//! A reader fills the cache only if it sees that no batch has begun since its read. So a value older than a batch never
//! enters the cache after that batch has updated it.

use super::Op;
use crate::{Keyspace, Span};
use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use quick_cache::sync::{Cache, DefaultLifecycle};
use smallvec::SmallVec;
use std::sync::atomic::{AtomicU32, Ordering};

/// The bytes of an entry besides its key and value: its slots in the map and in the queue, and two allocations.
const ENTRY_OVERHEAD_BYTES: u64 = 224;
/// The expected bytes of an entry. Only the map's initial size depends on it.
const TYPICAL_ENTRY_BYTES: u64 = 512;

/// Longer values are not cached: copying one costs more than finding it again, and it would evict hundreds.
const MAX_VALUE_BYTES: usize = 64 << 10;

/// An absent key is mostly about to be inserted. Its entry then serves the commit, and the first read of the row. More absent
/// keys than this between two batches belong to a load, whose commit has a cursor, and which would displace everything else.
const MAX_ABSENT_KEYS_PER_BATCH: u32 = 512;

/// More values than this between two batches belong to a long series of reads. If that sweeps over more rows than the cache holds,
/// each copy costs an eviction and is never used. So from here on, only a key that was missed before is cached.
const MAX_FIRST_MISSES_PER_BATCH: u32 = 512;

/// The cache lends its bytes in steps of one part in so many, and always keeps some of these parts.
const LOAN_STEPS: u64 = 128;
const KEPT_LOAN_STEPS: u64 = LOAN_STEPS / 4;

#[derive(Clone, Debug)]
struct Weigher;

/// The batch since which an entry is valid, and the key's value, if any.
type CachedValue = (u64, Option<Bytes>);

/// Most keys are short enough to lie in their slot, so that the entry of an absent one allocates nothing.
type RowCacheKey = SmallVec<[u8; 32]>;

impl quick_cache::Weighter<RowCacheKey, CachedValue> for Weigher {
    fn weight(&self, key: &RowCacheKey, (_, value): &CachedValue) -> u64 {
        ENTRY_OVERHEAD_BYTES + (key.len() + value.as_ref().map_or(0, Bytes::len)) as u64
    }
}

/// Newest values by key; see the head of this file.
pub(super) struct RowCache {
    values: Cache<RowCacheKey, CachedValue, Weigher, ahash::RandomState>,
    /// Readers hold it shared while they insert, never while they read; the writer takes it exclusively for a moment.
    filling: RwLock<()>,
    /// The absent keys that were cached since the last batch began.
    absent_keys: AtomicU32,
    /// The values that were admitted since then at their first miss.
    first_misses: AtomicU32,
    /// The bytes that the row cache and the segment cache share.
    budget: u64,
    /// The part of the budget that the segment cache has borrowed.
    lent: Mutex<u64>,
}

impl RowCache {
    /// A cache of so many bytes.
    pub fn new(bytes: u64) -> RowCache {
        let items = usize::try_from(bytes / TYPICAL_ENTRY_BYTES).unwrap_or(usize::MAX);
        let hasher = ahash::RandomState::new();
        let values = Cache::with(items, bytes, Weigher, hasher, DefaultLifecycle::default());
        RowCache {
            values,
            filling: RwLock::new(()),
            absent_keys: AtomicU32::new(0),
            first_misses: AtomicU32::new(0),
            budget: bytes,
            lent: Mutex::new(0),
        }
    }

    /// The most bytes that it lends.
    pub fn max_lent_bytes(&self) -> u64 {
        self.budget / LOAN_STEPS * (LOAN_STEPS - KEPT_LOAN_STEPS)
    }

    /// Shrinks or grows, so that the bytes that another cache has `borrowed` fit into the budget beside it.
    pub fn lend(&self, borrowed: impl FnOnce() -> u64) {
        let mut lent = self.lent.lock();
        let needed = borrowed().next_multiple_of((self.budget / LOAN_STEPS).max(1)).min(self.max_lent_bytes());
        if std::mem::replace(&mut *lent, needed) != needed {
            self.values.set_capacity(self.budget - needed);
        }
    }

    /// The bytes that it holds.
    pub fn bytes(&self) -> u64 {
        self.values.weight()
    }

    /// The cached state of `key` as of `batch`: its value, or `Some(None)` if it is absent.
    pub fn get(&self, key: &[u8], batch: u64) -> Option<Option<Bytes>> {
        self.values.get(key).filter(|(since, _)| *since <= batch).map(|(_, value)| value)
    }

    /// Counts a missed value, and returns whether it is worth caching even if it was never missed before.
    pub fn admits_first_miss(&self) -> bool {
        let is_admitted = self.first_misses.load(Ordering::Relaxed) < MAX_FIRST_MISSES_PER_BATCH;
        if is_admitted {
            self.first_misses.fetch_add(1, Ordering::Relaxed);
        }
        is_admitted
    }

    /// Caches the value that was read for `key` as of `batch`, if that is still the newest state.
    pub fn fill(&self, key: &[u8], value: Option<&Bytes>, batch: u64, is_newest: impl FnOnce() -> bool) {
        match value {
            Some(value) if value.len() > MAX_VALUE_BYTES => return,
            Some(_) => {}
            None if self.absent_keys.load(Ordering::Relaxed) >= MAX_ABSENT_KEYS_PER_BATCH => return,
            None => drop(self.absent_keys.fetch_add(1, Ordering::Relaxed)),
        }
        let (key, value) = (RowCacheKey::from_slice(key), value.map(|value| copy(value)));
        let _not_during_a_batch = self.filling.read();
        if is_newest() {
            self.values.insert(key, (batch, value));
        }
    }

    /// Waits for readers that are inserting values from before the batch that has just begun.
    pub fn begin_batch(&self) {
        self.absent_keys.store(0, Ordering::Relaxed);
        self.first_misses.store(0, Ordering::Relaxed);
        drop(self.filling.write());
    }

    /// As [`RowCache::update`], for a write to any keyspace.
    pub fn apply(&self, op: &Op, batch: u64) {
        match op {
            Op::Put { keyspace: Keyspace::Data, key, value } => self.update(key, Some(value), batch),
            Op::Delete { keyspace: Keyspace::Data, key } => self.update(key, None, batch),
            _ => {}
        }
    }

    /// Updates a key with a write of `batch`, if it is cached. [`RowCache::begin_batch`] comes first.
    pub fn update(&self, key: &[u8], value: Option<&[u8]>, batch: u64) {
        if value.is_some_and(|value| value.len() > MAX_VALUE_BYTES) {
            self.values.remove(key);
        } else if self.values.contains_key(key) {
            // If the key was evicted meanwhile, it stays uncached, which is correct too.
            drop(self.values.replace(RowCacheKey::from_slice(key), (batch, value.map(copy)), true));
        }
    }

    /// Evicts the keys of a span. A batch must have begun since they changed.
    pub fn evict_span(&self, span: &Span) {
        drop(self.filling.write());
        self.values.retain(|key, _| !span.contains(key));
    }

    /// Evicts everything. A batch must have begun.
    pub fn clear(&self) {
        drop(self.filling.write());
        self.values.clear();
    }
}

/// A value in an allocation of its own: the given one may be part of a block or of a message.
fn copy(value: &[u8]) -> Bytes {
    // The slice allocates the reference count, which the first reader would have to do otherwise.
    Bytes::copy_from_slice(value).slice(..)
}
