//! The writes since the last flush began: one crossbeam skip list for each keyspace, and sorted blocks beside them.
//!
//! ```text
//!   key   versions, oldest first                      open views: 12
//!   a     9 "x" | 20 "y"          9 stays for view 12, and until batch 20 is published
//!   b     14 "u" | 17 deleted     when 18 replaces 17, no reader needs 14 any more
//! ```
//! A key keeps its newest version, the one that readers see while the next batch is being written, and those that open
//! views need. So memory and scans do not grow with overwritten values. A reader without a view may find its version
//! already dropped; it notices that and retries.
//!
//! Most lookups are for absent keys. A filter answers these, where the skip list would compare twenty keys first.
//!
//! One thread writes. Readers hold the lock of a single key for as long as it takes to copy a reference.

use super::blocks::{BlockRunLookup, KeyspaceBlocks};
use super::cursor::{BlockPart, MergeInputEntry};
use super::sample::WriteSamples;
use super::scan::{self, VersionedWrite};
use super::table;
use crate::sorted::{MergeIter, MergeSource, SortedBlock};
use crate::{Error, Keyspace, Span};
use bytes::{Buf, Bytes, BytesMut};
use crossbeam_skiplist::SkipMap;
use parking_lot::Mutex;
use smallvec::SmallVec;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of entries that a scan fetches in its first step; later steps fetch more.
const FIRST_SCAN_BATCH_ENTRIES: usize = 4;
/// Entries that one step of a scan takes at most.
const MAX_SCAN_BATCH_ENTRIES: usize = 256;

/// Typical keys are stored inline in their nodes, so a comparison costs one CPU cache miss instead of two.
pub(super) type MemtableKey = SmallVec<[u8; INLINE_KEY_BYTES]>;
const INLINE_KEY_BYTES: usize = 36;

/// One batch's write of a key: a value or a deletion.
struct Version {
    batch: u64,
    /// The batch that replaced this version, even if that batch's version has been dropped.
    until: u64,
    value: Option<Bytes>,
}

#[derive(Default)]
struct Versions {
    /// Oldest first.
    kept: SmallVec<[Version; 1]>,
    /// The first batch that wrote the key, even if its version has been dropped.
    first: u64,
}

/// The result of looking up a key in one layer or in all.
pub(super) enum LookupResult {
    /// The key's value, or `None` if it was deleted.
    Value(Option<Bytes>),
    /// The key's value, in a sorted block.
    InBlock(Option<Bytes>),
    /// There is no version; older layers decide.
    Nothing,
    /// The requested version was dropped, since newer ones are published.
    Overwritten,
}

impl LookupResult {
    /// The result of a skip list, or else the write of a block.
    #[inline]
    pub(super) fn or_in_block(self, in_block: Option<VersionedWrite>) -> LookupResult {
        match (self, in_block) {
            (LookupResult::Nothing, Some(written)) => LookupResult::InBlock(written.value),
            (found, _) => found,
        }
    }

    /// The value, for a reader whose view keeps the versions that it sees.
    #[inline]
    pub(super) fn into_value_in_view(self) -> Result<Option<Bytes>, Error> {
        match self {
            LookupResult::Value(value) | LookupResult::InBlock(value) => Ok(value),
            LookupResult::Nothing => Ok(None),
            LookupResult::Overwritten => Err(Error::Poisoned("a version that a view sees was dropped".into())),
        }
    }
}

impl Versions {
    /// The version as of `batch`, unless it was written before the batch `since`.
    fn as_of(&self, batch: u64, since: u64) -> LookupResult {
        match self.kept.iter().rev().find(|version| version.batch <= batch) {
            Some(version) if batch < version.until && version.batch < since => LookupResult::Nothing,
            Some(version) if batch < version.until => LookupResult::Value(version.value.clone()),
            // Kept for an older view.
            Some(_) => LookupResult::Overwritten,
            None if (1..=batch).contains(&self.first) => LookupResult::Overwritten,
            None => LookupResult::Nothing,
        }
    }

    /// Adds the version that `batch` writes. `views` are the batches of the open views, ascending.
    fn push(&mut self, batch: u64, value: Option<Bytes>, views: &[u64]) {
        match self.kept.last_mut() {
            Some(last) if last.batch == batch => {
                last.value = value;
                return;
            }
            // Readers see it until `batch` is published.
            Some(last) => last.until = batch,
            None => self.first = batch,
        }
        let is_seen = |version: &Version| views.iter().any(|view| (version.batch..version.until).contains(view));
        self.kept.retain(|version| version.until == batch || is_seen(version));
        self.kept.push(Version { batch, until: u64::MAX, value });
    }
}

/// The memory of a key beyond the bytes written: its node in the skip list, and the reference count of its value.
const NODE_OVERHEAD_BYTES: u64 = 176;

/// The expected bytes written per key. Only the size of the filter depends on it.
const TYPICAL_KEY_BYTES: u64 = 128;

/// A Bloom filter of a memtable's keys: three bits for each, in one word.
struct MemtableBloomFilter(Box<[AtomicU64]>);

impl MemtableBloomFilter {
    /// A filter with 12 bits or more for each key of a memtable of so many bytes.
    fn new(bytes: u64) -> MemtableBloomFilter {
        let words = usize::try_from(bytes / TYPICAL_KEY_BYTES * 12 / 64).unwrap_or(0).next_power_of_two();
        MemtableBloomFilter(std::iter::repeat_with(AtomicU64::default).take(words).collect())
    }

    /// The word of a key, and its bits in it.
    fn word_and_mask(&self, keyspace: Keyspace, hash: u64) -> (&AtomicU64, u64) {
        // Keyspaces have keys in common.
        let hash = hash.rotate_left(keyspace as u32 * 11);
        let word = &self.0[hash as usize & (self.0.len() - 1)];
        (word, 1 << (hash >> 58) | 1 << (hash >> 52 & 63) | 1 << (hash >> 46 & 63))
    }

    fn add(&self, keyspace: Keyspace, hash: u64) {
        let (word, bits) = self.word_and_mask(keyspace, hash);
        word.fetch_or(bits, Ordering::Relaxed);
    }

    fn may_have(&self, keyspace: Keyspace, hash: u64) -> bool {
        let (word, bits) = self.word_and_mask(keyspace, hash);
        word.load(Ordering::Relaxed) & bits == bits
    }
}

/// The newest writes, in order.
pub(super) struct Memtable {
    maps: [SkipMap<MemtableKey, Mutex<Versions>>; Keyspace::ALL.len()],
    blocks: [KeyspaceBlocks; Keyspace::ALL.len()],
    /// The filter of the keys in `maps`.
    filter: MemtableBloomFilter,
    pub(super) samples: WriteSamples,
    /// Bytes of all writes, including overwritten ones: the Raft log replays them all after a crash.
    written: AtomicU64,
    /// The number of keys in `maps`.
    keys: AtomicU64,
    /// The number of deletions written and not yet forgotten.
    deletions: [AtomicU64; Keyspace::ALL.len()],
    /// The oldest and the newest batch.
    oldest: AtomicU64,
    newest: AtomicU64,
    /// The clock of the dead spans when it was sealed.
    sealed_at: AtomicU64,
}

impl Default for Memtable {
    fn default() -> Memtable {
        Memtable::new(0)
    }
}

impl Memtable {
    /// An empty memtable for about this many bytes of writes.
    pub(super) fn new(bytes: u64) -> Memtable {
        let (maps, blocks, samples, written, keys, deletions, oldest, newest, sealed_at) = Default::default();
        Memtable {
            maps,
            blocks,
            filter: MemtableBloomFilter::new(bytes),
            samples,
            written,
            keys,
            deletions,
            oldest,
            newest,
            sealed_at,
        }
    }

    pub(super) fn written_bytes(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// An estimate of its memory. Overwritten values count; the heads of blocks, 4 bytes a pair, do not.
    pub(super) fn resident_bytes(&self) -> u64 {
        self.written_bytes() + self.keys.load(Ordering::Relaxed) * NODE_OVERHEAD_BYTES
    }

    /// The measure by which it is full. It bounds the log that a start replays, and the memory at twice as much.
    pub(super) fn load(&self) -> u64 {
        self.written_bytes().max(self.resident_bytes() / 2)
    }

    pub(super) fn deletions(&self, keyspace: Keyspace) -> u64 {
        self.deletions[keyspace as usize].load(Ordering::Relaxed)
    }

    /// The newest batch in it; 0 if there is none.
    pub(super) fn newest_batch(&self) -> u64 {
        self.newest.load(Ordering::Acquire)
    }

    /// The oldest batch in it; 0 if there is none.
    pub(super) fn oldest_batch(&self) -> u64 {
        self.oldest.load(Ordering::Acquire)
    }

    pub(super) fn sealed_at(&self) -> u64 {
        self.sealed_at.load(Ordering::Acquire)
    }

    pub(super) fn set_sealed_at(&self, clock: u64) {
        self.sealed_at.store(clock, Ordering::Release);
    }

    /// Notes that a batch of this size is being written.
    pub(super) fn begin_batch(&self, batch: u64, bytes: u64) {
        self.written.fetch_add(bytes, Ordering::Relaxed);
        if self.oldest_batch() == 0 {
            self.oldest.store(batch, Ordering::Release);
        }
        self.newest.store(batch, Ordering::Release);
    }

    /// Sets a key (`None` deletes it). `views` are the batches of the open views, ascending.
    pub(super) fn write(&self, keyspace: Keyspace, key: &[u8], value: Option<Bytes>, batch: u64, views: &[u64]) {
        let hash = table::hash(key);
        if let Some(value) = &value {
            self.samples.sample_write(keyspace, key, hash, value);
        } else {
            self.deletions[keyspace as usize].fetch_add(1, Ordering::Relaxed);
        }
        // Readers look for it only after the batch was published.
        self.filter.add(keyspace, hash);
        let entry = self.maps[keyspace as usize].get_or_insert_with(MemtableKey::from_slice(key), Mutex::default);
        let mut versions = entry.value().lock();
        if versions.kept.is_empty() {
            self.keys.fetch_add(1, Ordering::Relaxed);
        }
        versions.push(batch, value, views);
    }

    /// Sets the keys of a block.
    pub(super) fn write_block(&self, keyspace: Keyspace, block: &SortedBlock, batch: u64, views: &[u64]) {
        if self.blocks[keyspace as usize].add(block, batch) {
            self.samples.sample_block(keyspace, block);
        } else {
            for (key, value) in (0..block.count()).map(|place| block.pair(place)) {
                self.write(keyspace, &key, Some(value), batch, views);
            }
        }
    }

    pub(super) fn has_block_in(&self, keyspace: Keyspace, span: &Span) -> bool {
        self.blocks[keyspace as usize].overlap(span)
    }

    /// The span of a bulk load of at least `least` bytes, if there is one.
    pub(super) fn bulk_load_span(&self, keyspace: Keyspace, least: u64) -> Option<Span> {
        self.blocks[keyspace as usize].first_run_span(least)
    }

    /// Forgets that `batch` deleted `key`, if that is still its newest version.
    pub(super) fn drop_deletion(&self, keyspace: Keyspace, key: &[u8], batch: u64) {
        if let Some(entry) = self.maps[keyspace as usize].get(key) {
            let newest = entry.value().lock().kept.last().map(|newest| (newest.batch, newest.value.is_none()));
            if newest == Some((batch, true)) && self.blocks[keyspace as usize].get(key, batch).is_none() {
                entry.remove();
                self.keys.fetch_sub(1, Ordering::Relaxed);
                self.deletions[keyspace as usize].fetch_sub(1, Ordering::Relaxed);
            }
        }
    }

    /// Looks up a key as of `batch`; `hash` is the key's [`table::hash`].
    pub(super) fn get(&self, keyspace: Keyspace, key: &[u8], hash: u64, batch: u64) -> LookupResult {
        let in_block = self.blocks[keyspace as usize].get(key, batch);
        let since = in_block.as_ref().map_or(0, |written| written.batch);
        let listed = if self.may_list(keyspace, hash) {
            self.get_listed(keyspace, key, batch, since)
        } else {
            LookupResult::Nothing
        };
        listed.or_in_block(in_block)
    }

    /// Whether the skip list has a key of `span`.
    pub(super) fn lists_key_in(&self, keyspace: Keyspace, span: &Span) -> bool {
        let first = self.maps[keyspace as usize].lower_bound(Bound::Included(span.start.as_slice()));
        first.is_some_and(|entry| entry.key()[..] < *span.end)
    }

    /// Whether the skip list may have the key with this [`table::hash`].
    #[inline]
    pub(super) fn may_list(&self, keyspace: Keyspace, hash: u64) -> bool {
        self.filter.may_have(keyspace, hash)
    }

    /// The skip list's version of a key as of `batch`, unless it was written before the batch `since`.
    pub(super) fn get_listed(&self, keyspace: Keyspace, key: &[u8], batch: u64, since: u64) -> LookupResult {
        let entry = self.maps[keyspace as usize].get(key);
        entry.map_or(LookupResult::Nothing, |entry| entry.value().lock().as_of(batch, since))
    }

    pub(super) fn has_entry(&self, keyspace: Keyspace, key: &[u8]) -> bool {
        !matches!(self.get(keyspace, key, table::hash(key), self.newest_batch()), LookupResult::Nothing)
    }

    /// The newest version of every key of `span`, which is not empty; for a memtable that is not written any more.
    pub(super) fn entries(self: &Arc<Self>, keyspace: Keyspace, span: &Span) -> MergeIter<'static, VersionedWrite> {
        scan::merge_newest(self.sources(keyspace, span, false, self.newest_batch()).collect(), false)
    }

    /// The entries of `span`, which is not empty, as of a batch that a view holds open.
    pub(super) fn sources(
        self: &Arc<Self>,
        keyspace: Keyspace,
        span: &Span,
        reverse: bool,
        batch: u64,
    ) -> impl Iterator<Item = MergeSource<'static, VersionedWrite>> {
        let walk: MergeSource<'static, VersionedWrite> =
            Box::new(MemtableIter::new(self.clone(), keyspace, span, reverse, batch));
        self.blocks[keyspace as usize].sources(span, reverse, batch).into_iter().chain([walk])
    }

    /// Like `sources`, for an ascending cursor: returns the rows of blocks, and the skip list.
    pub(super) fn cursor_inputs(
        self: &Arc<Self>,
        keyspace: Keyspace,
        span: &Span,
        batch: u64,
    ) -> (Vec<Vec<BlockPart>>, Box<MemtableIter>) {
        let list = Box::new(MemtableIter::new(self.clone(), keyspace, span, false, batch));
        (self.blocks[keyspace as usize].parts(span, batch), list)
    }

    /// Like `cursor_inputs`, for lookups of ascending keys.
    pub(super) fn lookup_inputs(
        self: &Arc<Self>,
        keyspace: Keyspace,
        span: &Span,
        batch: u64,
    ) -> (Vec<BlockRunLookup>, MemtableIter) {
        (self.blocks[keyspace as usize].lookups(span), MemtableIter::new(self.clone(), keyspace, span, false, batch))
    }

    /// The number of versions of all keys.
    #[cfg(test)]
    pub(super) fn versions(&self, keyspace: Keyspace) -> usize {
        self.maps[keyspace as usize].iter().map(|entry| entry.value().lock().kept.len()).sum()
    }

    /// The first entries within `bounds`, and their keys in one buffer.
    fn read(
        &self,
        keyspace: Keyspace,
        bounds: Bounds<'_>,
        reverse: bool,
        batch: u64,
        most: usize,
    ) -> (Vec<SkipListEntry>, BytesMut) {
        // Not `SkipMap::range`: in 0.1.3 it keeps a reference to each entry that it passes, so that removed ones are never freed.
        let map = &self.maps[keyspace as usize];
        let first = if reverse { map.upper_bound(bounds.1) } else { map.lower_bound(bounds.0) };
        let entries = std::iter::successors(first, |entry| if reverse { entry.prev() } else { entry.next() });
        let inside = entries.take_while(|entry| RangeBounds::<[u8]>::contains(&bounds, &entry.key()[..]));
        let mut found = Vec::new();
        let mut keys = BytesMut::new();
        for entry in inside {
            let versions = entry.value().lock();
            let Some(version) = versions.kept.iter().rev().find(|version| version.batch <= batch) else { continue };
            let written = VersionedWrite { batch: version.batch, value: version.value.clone() };
            drop(versions);
            if found.is_empty() {
                found.reserve(most);
                keys.reserve(most * entry.key().len().min(INLINE_KEY_BYTES));
            }
            found.push((entry.key().len(), written));
            keys.extend_from_slice(entry.key());
            if found.len() == most {
                break;
            }
        }
        (found, keys)
    }
}

/// An entry of the skip list, with the length of its key.
type SkipListEntry = (usize, VersionedWrite);
type Bounds<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// The entries of a span as of a batch that a view holds open, in steps that grow.
pub(super) struct MemtableIter {
    memtable: Arc<Memtable>,
    keyspace: Keyspace,
    low: Bound<MemtableKey>,
    high: Bound<MemtableKey>,
    reverse: bool,
    batch: u64,
    ready: std::vec::IntoIter<SkipListEntry>,
    /// The keys of `ready`, one after the other.
    keys: BytesMut,
    step: usize,
    done: bool,
}

impl MemtableIter {
    /// `span` is not empty.
    fn new(memtable: Arc<Memtable>, keyspace: Keyspace, span: &Span, reverse: bool, batch: u64) -> MemtableIter {
        MemtableIter {
            memtable,
            keyspace,
            low: Bound::Included(MemtableKey::from_slice(&span.start)),
            high: Bound::Excluded(MemtableKey::from_slice(&span.end)),
            reverse,
            batch,
            ready: Vec::new().into_iter(),
            keys: BytesMut::new(),
            step: FIRST_SCAN_BATCH_ENTRIES,
            done: false,
        }
    }

    /// Skips the entries below `key` in an ascending walk.
    pub(super) fn skip_to(&mut self, key: &[u8]) {
        self.skip_ready_below(key);
        if self.ready.len() == 0 && !self.done {
            self.low = Bound::Included(MemtableKey::from_slice(key));
            self.step = FIRST_SCAN_BATCH_ENTRIES;
        }
    }

    fn skip_ready_below(&mut self, key: &[u8]) {
        while let Some(&(key_len, _)) = self.ready.as_slice().first()
            && self.keys[..key_len] < *key
        {
            self.ready.next();
            self.keys.advance(key_len);
        }
    }

    /// Like [`Memtable::get_listed`], from the entries that an ascending walk has read; `None` if they end before `key`.
    pub(super) fn find_ready(&mut self, key: &[u8], since: u64) -> Option<LookupResult> {
        self.skip_ready_below(key);
        match self.ready.as_slice().first() {
            Some((key_len, written)) if self.keys[..*key_len] == *key && written.batch >= since => {
                Some(LookupResult::Value(written.value.clone()))
            }
            None if !self.done => None,
            _ => Some(LookupResult::Nothing),
        }
    }

    /// Replaces the entries that an ascending walk has read by so many from `key` on.
    pub(super) fn read_from(&mut self, key: &[u8], entries: usize) {
        self.low = Bound::Included(MemtableKey::from_slice(key));
        self.step = entries;
        self.refill();
    }

    /// Like [`Iterator::next`], into the entry of a lane; `false` at the end.
    pub(super) fn advance(&mut self, entry: &mut MergeInputEntry) -> bool {
        let Some((key_len, VersionedWrite { batch, value })) = self.next_entry() else { return false };
        self.keys[..key_len].clone_into(&mut entry.key);
        self.keys.advance(key_len);
        entry.batch = batch;
        entry.value = value.as_ref().map(|value| 0..value.len());
        entry.block = value.unwrap_or_default();
        true
    }

    /// The caller takes the entry's key from the front of `keys`.
    #[inline]
    fn next_entry(&mut self) -> Option<SkipListEntry> {
        if self.ready.len() == 0 && !self.done {
            self.refill();
        }
        self.ready.next()
    }

    fn refill(&mut self) {
        let bounds = (self.low.as_ref().map(MemtableKey::as_slice), self.high.as_ref().map(MemtableKey::as_slice));
        let (found, keys) = self.memtable.read(self.keyspace, bounds, self.reverse, self.batch, self.step);
        self.done = found.len() < self.step;
        self.step = (self.step * 4).min(MAX_SCAN_BATCH_ENTRIES);
        if let Some((key_len, _)) = found.last().filter(|_| !self.done) {
            let bound = if self.reverse { &mut self.high } else { &mut self.low };
            *bound = Bound::Excluded(MemtableKey::from_slice(&keys[keys.len() - key_len..]));
        }
        self.ready = found.into_iter();
        self.keys = keys;
    }
}

impl Iterator for MemtableIter {
    type Item = Result<(Bytes, VersionedWrite), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_entry().map(|(key_len, written)| Ok((self.keys.split_to(key_len).freeze(), written)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A late reader must not mistake a version that is kept for an older view for its own.
    #[test]
    fn a_version_counts_until_it_was_replaced() {
        let memtable = Memtable::default();
        let key = Bytes::from_static(b"k");
        for batch in 3..=8 {
            let value = Some(Bytes::from(vec![batch as u8]));
            memtable.write(Keyspace::Data, &key, value, batch, &[4]);
        }
        let seen = |batch| match memtable.get(Keyspace::Data, &key, table::hash(&key), batch) {
            LookupResult::Value(value) | LookupResult::InBlock(value) => value.map(|value| value[0]),
            LookupResult::Overwritten => Some(0),
            LookupResult::Nothing => None,
        };
        let overwritten = Some(0);
        let expected = [None, overwritten, Some(4), overwritten, overwritten, Some(7), Some(8), Some(8)];
        assert_eq!((2..=9).map(seen).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn entries_that_were_scanned_and_then_forgotten_are_freed() {
        let memtable = Arc::new(Memtable::default());
        let come_and_go = |keys: &[Bytes]| {
            for key in keys {
                // The entry keeps the replaced value, whose references show when it is freed.
                memtable.write(Keyspace::Lock, key, Some(key.clone()), 1, &[]);
                memtable.write(Keyspace::Lock, key, None, 2, &[]);
                assert!(!key.is_unique());
            }
            for reverse in [false, true] {
                assert_eq!(
                    memtable.sources(Keyspace::Lock, &Span::new([0], [9]), reverse, 2).flatten().count(),
                    keys.len()
                );
            }
            keys.iter().for_each(|key| memtable.drop_deletion(Keyspace::Lock, key, 2));
        };
        let keys = [1, 2, 3].map(|key| Bytes::from(vec![key]));
        come_and_go(&keys);
        // Epochs pass with further work, once no other test's thread is pinned.
        let is_freed = (0..1_000_000).any(|_| {
            come_and_go(&[Bytes::from_static(&[4])]);
            keys.iter().all(Bytes::is_unique)
        });
        assert!(is_freed);
    }

    #[test]
    fn the_filter_knows_every_key_and_few_others() {
        let filter = MemtableBloomFilter::new(1 << 20);
        let hash = |n: u32| table::hash(&n.to_be_bytes());
        (0..8192).for_each(|n| filter.add(Keyspace::Data, hash(n)));
        assert!((0..8192).all(|n| filter.may_have(Keyspace::Data, hash(n))));
        let wrong = (8192..18_192).filter(|n| filter.may_have(Keyspace::Data, hash(*n))).count();
        let other = (0..8192).filter(|n| filter.may_have(Keyspace::Lock, hash(*n))).count();
        assert!(wrong < 500 && other < 500, "{wrong} of 10,000 other keys, {other} in another keyspace");
    }
}
