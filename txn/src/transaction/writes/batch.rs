//! Many writes that a statement hands over at once. They are sorted together instead of being inserted into a map one
//! by one.

use super::TxnWrites;
use crate::TxnId;
use crate::api::BaseVersion;
use crate::error::Result;
use crate::transaction::handle::Transaction;
use ahash::AHashSet;
use quorate_storage::Span;
use smallvec::SmallVec;
use std::ops::Range;

/// Fewer writes than these are buffered one by one, where later reads find them faster.
const MIN_BATCH_WRITES: usize = 256;
/// Up to so many keys are sorted by comparing them whole.
const MAX_KEYS_FOR_DIRECT_SORT: usize = 32;
/// How often a sort abbreviates keys before it compares the remaining ties whole.
const MAX_ABBREVIATION_ROUNDS: u8 = 3;

/// Writes in any order; of two for one key, the later one counts. Keys that lie close together, as those of one index,
/// make the cheapest batch.
#[derive(Clone, Debug, Default)]
pub struct WriteBatch {
    bytes: Vec<u8>,
    /// The position of each key, and the end of the value that follows it; `None` deletes.
    writes: Vec<(Range<usize>, Option<usize>)>,
}

impl WriteBatch {
    /// Adds a write; `None` deletes.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        let start = self.bytes.len();
        self.bytes.reserve(key.len() + value.map_or(0, <[u8]>::len));
        self.bytes.extend_from_slice(key);
        if let Some(value) = value {
            self.bytes.extend_from_slice(value);
        }
        self.writes.push((start..start + key.len(), value.map(|_| self.bytes.len())));
    }

    /// Adds the writes of another batch.
    pub(super) fn append(&mut self, other: &WriteBatch) {
        let shift = self.bytes.len();
        let shifted = |(key, end): &(Range<usize>, Option<usize>)| {
            (key.start + shift..key.end + shift, end.map(|end| end + shift))
        };
        self.bytes.extend_from_slice(&other.bytes);
        self.writes.extend(other.writes.iter().map(shifted));
    }

    /// The least span that holds all keys; `None` if there are none.
    pub(super) fn span(&self) -> Option<Span> {
        let mut keys = self.keys();
        let first = keys.next()?;
        let (least, greatest) = keys.fold((first, first), |(least, greatest), key| (least.min(key), greatest.max(key)));
        Some(Span::new(least, Span::point(greatest).end))
    }

    /// Reserves this many more bytes for keys and values.
    pub(in crate::transaction) fn reserve(&mut self, bytes: usize) {
        self.bytes.reserve(bytes);
    }

    /// Drops all but the first `kept` writes.
    pub(in crate::transaction) fn truncate(&mut self, kept: usize) {
        if let Some((key, _)) = self.writes.get(kept) {
            self.bytes.truncate(key.start);
            self.writes.truncate(kept);
        }
    }

    /// The number of writes.
    pub fn count(&self) -> usize {
        self.writes.len()
    }

    /// The bytes of their keys and values.
    pub fn size(&self) -> usize {
        self.bytes.len()
    }

    /// The approximate bytes that the writes take, here or in a transaction.
    pub fn memory(&self) -> usize {
        self.size() + self.count() * crate::transaction::commits::by_range::WRITE_OVERHEAD_BYTES
    }

    /// Key and value of the write at an index, in arrival order.
    #[inline]
    pub fn get(&self, place: usize) -> (&[u8], Option<&[u8]>) {
        let (key, end) = &self.writes[place];
        (&self.bytes[key.clone()], end.map(|end| &self.bytes[key.end..end]))
    }

    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.writes.iter().map(|(key, _)| &self.bytes[key.clone()])
    }

    /// The indexes of the writes in key order.
    pub fn sorted_indexes(&self) -> Vec<usize> {
        if self.keys().is_sorted() {
            return (0..self.count()).collect();
        }
        self.sort_indexes_by_key(0..self.count()).collect()
    }

    /// The indexes `places` in the order of their keys.
    pub(super) fn sort_indexes_by_key(&self, places: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
        let mut order: SmallVec<[(u64, usize); MAX_KEYS_FOR_DIRECT_SORT]> = places.map(|place| (0, place)).collect();
        self.sort_by_abbreviated_key(&mut order, MAX_ABBREVIATION_ROUNDS);
        order.into_iter().map(|(_, place)| place)
    }

    /// Sorts by the eight bytes after the common prefix, which decide most comparisons without reading the keys. Ties take further
    /// rounds: in a batch for several indexes, the first one only tells those apart.
    fn sort_by_abbreviated_key(&self, order: &mut [(u64, usize)], rounds: u8) {
        let key = |place: usize| self.get(place).0;
        if rounds == 0 || order.len() <= MAX_KEYS_FOR_DIRECT_SORT {
            #[expect(clippy::disallowed_methods, reason = "a hot sort")]
            order.sort_unstable_by_key(|(_, place)| (key(*place), *place));
            return;
        }
        let prefix = order.iter().fold(key(order[0].1), |prefix, (_, place)| match key(*place) {
            key if key.starts_with(prefix) => prefix,
            key => &prefix[..common_prefix(key, prefix)],
        });
        for (short, place) in order.iter_mut() {
            *short = abbreviate_key(&key(*place)[prefix.len()..]);
        }
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        order.sort_unstable_by_key(|(short, _)| *short);
        for tied in order.chunk_by_mut(|one, other| one.0 == other.0).filter(|tied| tied.len() > 1) {
            self.sort_by_abbreviated_key(tied, rounds - 1);
        }
    }
}

/// The first eight bytes, padded with zeros, as a number that sorts like them.
fn abbreviate_key(bytes: &[u8]) -> u64 {
    let padded = || bytes.iter().rev().fold(0, |short, byte| short >> 8 | u64::from(*byte) << 56);
    bytes.first_chunk().map_or_else(padded, |word| u64::from_be_bytes(*word))
}

/// The number of leading bytes that two keys share.
#[inline]
pub(in crate::transaction) fn common_prefix(one: &[u8], other: &[u8]) -> usize {
    let words = one.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let shared = 8 * words.take_while(|(one, other)| one == other).count();
    shared + one[shared..].iter().zip(&other[shared..]).take_while(|(one, other)| one == other).count()
}

impl TxnWrites {
    fn write_sorted(&mut self, batch: &WriteBatch, base: BaseVersion) {
        self.overlay.write_all(batch, base);
        self.memory.add_keys(batch.count(), batch.keys().map(<[u8]>::len).sum());
        self.update_sorted_usage();
    }
}

impl Transaction {
    /// Buffers the writes of `batch`, as [`Transaction::put`] and [`Transaction::delete`] do, and empties it.
    ///
    /// # Errors
    /// As [`Transaction::spill_if_needed`].
    pub async fn write_all(&mut self, batch: &mut WriteBatch) -> Result<()> {
        if batch.count() < MIN_BATCH_WRITES {
            for place in 0..batch.count() {
                let (key, value) = batch.get(place);
                self.write(key, value);
            }
        } else {
            self.writes.write_sorted(batch, self.write_base());
            self.reads.set_aside_batch(batch, self.writes.mark());
        }
        batch.truncate(0);
        self.spill_if_needed().await
    }

    /// Buffers writes of keys that the caller knows were absent at `free_at`, without reading them. The commit fails
    /// with a conflict if one was written since. Returns false and buffers nothing if a key occurs twice in the batch
    /// or in the transaction.
    ///
    /// # Errors
    /// As [`Transaction::write_all`].
    pub async fn write_absent_keys(&mut self, batch: &WriteBatch, free_at: TxnId) -> Result<bool> {
        let mut seen = AHashSet::with_capacity(batch.count());
        for key in batch.keys() {
            if !seen.insert(key) || self.writes.overlay.get(key)?.is_some() {
                return Ok(false);
            }
        }
        self.writes.write_sorted(batch, BaseVersion::NotAfter(free_at));
        self.spill_if_needed().await.map(|()| true)
    }

    /// A copy of its first writes in `rest`, of about `bytes` of [memory](WriteBatch::memory). Moves `rest` behind them.
    ///
    /// # Errors
    /// Spilled writes cannot be read from disk.
    pub fn copy_writes(&self, rest: &mut Span, bytes: usize) -> Result<WriteBatch> {
        let (mut writes, mut batch) = (self.writes.overlay.iter(rest, false), WriteBatch::default());
        while batch.memory() < bytes
            && let Some(write) = writes.advance()?
        {
            batch.push(write.key, write.value);
        }
        if let Some(last) = batch.count().checked_sub(1) {
            rest.start = Span::point(batch.get(last).0).end;
        }
        Ok(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use quorate_sort::IndirectSort;

    proptest! {
        #[test]
        fn orders_by_key_and_then_by_arrival(keys in vec(vec((0u8..2, 0usize..12), 0..5), 0..300)) {
            // Runs of equal bytes make ties that outlast several rounds, and keys that differ only in trailing zeros.
            let expand = |runs: &Vec<(u8, usize)>| Vec::from_iter(runs.iter().flat_map(|(byte, count)| vec![*byte; *count]));
            let mut batch = WriteBatch::default();
            keys.iter().for_each(|runs| batch.push(&expand(runs), None));
            let mut expected = Vec::from_iter(0..keys.len());
            expected.indirect_sort_by_key(|place| batch.get(*place).0);
            prop_assert_eq!(batch.sorted_indexes(), expected);
        }
    }
}
