//! Values of single keys that were looked up or written lately, outside of any block.
//!
//! A lookup in the tree compares keys in every memtable, asks a filter per table and unpacks a block: many times the work
//! of a hash map. The cache holds what the newest state of the engine says, also that a key is absent.
//!
//! ```text
//!   reader   sees batch 20 ─► cached, by a batch up to 20? it is right
//!                 └─► read the tree ─► `fill`: no batch begun since 20? keep a copy       (under `filling`, shared)
//!   writer   batch 21 begins ─► `begin_batch`: wait for fills in progress, update what is cached ─► tree ─► published
//! ```
//! A reader that fills has seen that no batch has begun, or sees that one has; so nothing older than a batch is put into the
//! cache after the batch has updated it.

use super::Op;
use crate::{Keyspace, Span};
use bytes::Bytes;
use parking_lot::RwLock;
use quick_cache::sync::{Cache, DefaultLifecycle};

/// What an entry costs beside its key and value: its place in the map and in the queue, and two allocations.
const OVERHEAD: u64 = 160;
/// Bytes of an entry, as expected: only the map's first size depends on it.
const TYPICAL: u64 = 512;

/// A longer value is not kept: to copy it costs more than to find it again, and it would take the place of hundreds.
const LONGEST: usize = 64 << 10;

#[derive(Clone, Debug)]
struct Weigher;

/// What is known of a key, and since which batch.
type Known = (u64, Option<Bytes>);

impl quick_cache::Weighter<Bytes, Known> for Weigher {
    fn weight(&self, key: &Bytes, (_, value): &Known) -> u64 {
        OVERHEAD + (key.len() + value.as_ref().map_or(0, Bytes::len)) as u64
    }
}

/// Newest values by key; see the head of this file.
pub(super) struct Recall {
    values: Cache<Bytes, Known, Weigher, ahash::RandomState>,
    /// Held shared to put what was read into the cache, never while reading; alone by the writer, for a moment.
    filling: RwLock<()>,
}

impl Recall {
    /// A cache of so many bytes.
    pub fn new(bytes: u64) -> Recall {
        let items = usize::try_from(bytes / TYPICAL).unwrap_or(usize::MAX);
        let hasher = ahash::RandomState::new();
        let values = Cache::with(items, bytes, Weigher, hasher, DefaultLifecycle::default());
        Recall { values, filling: RwLock::new(()) }
    }

    /// What is known of `key` as of `batch`: its value, or that it is absent.
    pub fn get(&self, key: &[u8], batch: u64) -> Option<Option<Bytes>> {
        self.values.get(key).filter(|(since, _)| *since <= batch).map(|(_, value)| value)
    }

    /// Keeps what was read of `key` as of `batch`, if that is still the newest state.
    pub fn fill(&self, key: &[u8], value: Option<&Bytes>, batch: u64, is_newest: impl FnOnce() -> bool) {
        if value.is_some_and(|value| value.len() > LONGEST) {
            return;
        }
        let (key, value) = copy(key, value.map(Bytes::as_ref));
        let _not_during_a_batch = self.filling.read();
        if is_newest() {
            self.values.insert(key, (batch, value));
        }
    }

    /// `batch` has begun and writes this. Cached keys are updated with its writes; other keys are not added.
    pub fn begin_batch(&self, ops: &[Op], batch: u64) {
        // A reader that is putting in what it read before the batch ends first.
        drop(self.filling.write());
        for op in ops {
            let (key, value) = match op {
                Op::Put { keyspace: Keyspace::Data, key, value } => (key, Some(value.as_slice())),
                Op::Delete { keyspace: Keyspace::Data, key } => (key, None),
                _ => continue,
            };
            if self.values.contains_key(key.as_slice()) {
                let (key, value) = copy(key, value);
                // If it was evicted meanwhile, nothing is known of it, which is right as well.
                drop(self.values.replace(key, (batch, value), true));
            }
        }
    }

    /// Forgets keys that the batch which has begun writes in a block.
    pub fn forget<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        keys.for_each(|key| drop(self.values.remove(key)));
    }

    /// Forgets the keys of a span; a batch has begun since they changed.
    pub fn forget_span(&self, span: &Span) {
        drop(self.filling.write());
        self.values.retain(|key, _| !span.contains(key));
    }

    /// Forgets everything; a batch has begun.
    pub fn clear(&self) {
        drop(self.filling.write());
        self.values.clear();
    }
}

/// Key and value in one allocation of their own: the given ones may be parts of a block or of a message.
fn copy(key: &[u8], value: Option<&[u8]>) -> (Bytes, Option<Bytes>) {
    let both = Bytes::from([key, value.unwrap_or_default()].concat());
    (both.slice(..key.len()), value.map(|_| both.slice(key.len()..)))
}
