//! Many writes that a statement hands over at once. They are sorted together instead of being inserted into a map one
//! by one.

use super::handle::Transaction;
use super::reads::MOST_SPANS;
use crate::TxnId;
use crate::api::Base;
use crate::error::Result;
use ahash::AHashSet;
use quorate_storage::Span;
use std::ops::Range;

/// Fewer writes than these are buffered one by one, where later reads find them faster.
const MANY: usize = 256;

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
    pub fn push(&mut self, key: &[u8], value: Option<&[u8]>) {
        let start = self.bytes.len();
        self.bytes.reserve(key.len() + value.map_or(0, <[u8]>::len));
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value.unwrap_or_default());
        self.writes.push((start..start + key.len(), value.map(|_| self.bytes.len())));
    }

    /// Reserves this many more bytes for keys and values.
    pub(super) fn reserve(&mut self, bytes: usize) {
        self.bytes.reserve(bytes);
    }

    /// Drops all but the first `kept` writes.
    pub(super) fn truncate(&mut self, kept: usize) {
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
        self.size() + self.count() * super::cut::WRITE_OVERHEAD
    }

    /// Key and value of the write at an index, in arrival order.
    pub fn get(&self, place: usize) -> (&[u8], Option<&[u8]>) {
        let (key, end) = &self.writes[place];
        (&self.bytes[key.clone()], end.map(|end| &self.bytes[key.end..end]))
    }

    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.writes.iter().map(|(key, _)| &self.bytes[key.clone()])
    }

    /// The indexes of the writes in key order.
    pub fn order(&self) -> Vec<usize> {
        if self.keys().is_sorted() {
            return (0..self.count()).collect();
        }
        // The eight bytes after the common prefix decide most comparisons, without reading the keys.
        let (first, _) = self.get(0);
        let common = |most, key: &[u8]| common_prefix(key, &first[..most]);
        let prefix = self.keys().fold(first.len(), common);
        let abbreviated =
            |key: &[u8]| u64::from_be_bytes(std::array::from_fn(|at| *key.get(prefix + at).unwrap_or(&0)));
        let mut order: Vec<(u64, usize)> = self.keys().map(abbreviated).zip(0..).collect();
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        order.sort_unstable_by_key(|(short, _)| *short);
        for tied in order.chunk_by_mut(|one, other| one.0 == other.0) {
            #[expect(clippy::disallowed_methods, reason = "a hot sort")]
            tied.sort_unstable_by_key(|(_, place)| self.get(*place).0);
        }
        order.into_iter().map(|(_, place)| place).collect()
    }
}

/// The number of leading bytes that two keys share.
pub(super) fn common_prefix(one: &[u8], other: &[u8]) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

impl Transaction {
    /// Buffers the writes of `batch`, as [`Transaction::put`] and [`Transaction::delete`] do, and empties it.
    ///
    /// # Errors
    /// As [`Transaction::make_room`].
    pub async fn write_all(&mut self, batch: &mut WriteBatch) -> Result<()> {
        if batch.count() < MANY {
            for place in 0..batch.count() {
                let (key, value) = batch.get(place);
                self.write(key, value);
            }
        } else {
            self.write_sorted(batch, self.base());
            if self.overlay.mark() > MOST_SPANS as u64 {
                self.reads.written(batch, self.overlay.mark());
            }
        }
        batch.truncate(0);
        self.make_room().await
    }

    /// Buffers writes of keys that the caller knows were absent at `free_at`, without reading them. The commit fails
    /// with a conflict if one was written since. Returns false and buffers nothing if a key occurs twice in the batch
    /// or in the transaction.
    ///
    /// # Errors
    /// As [`Transaction::write_all`].
    pub async fn write_new(&mut self, batch: &WriteBatch, free_at: TxnId) -> Result<bool> {
        let mut seen = AHashSet::with_capacity(batch.count());
        for key in batch.keys() {
            if !seen.insert(key) || self.overlay.get(key)?.is_some() {
                return Ok(false);
            }
        }
        self.write_sorted(batch, Base::NotAfter(free_at));
        self.make_room().await.map(|()| true)
    }

    /// A copy of its first writes in `rest`, of about `bytes` of [memory](WriteBatch::memory). Moves `rest` behind them.
    ///
    /// # Errors
    /// Spilled writes cannot be read from disk.
    pub fn copy_writes(&self, rest: &mut Span, bytes: usize) -> Result<WriteBatch> {
        let (mut writes, mut batch) = (self.overlay.iter(rest, false), WriteBatch::default());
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

    fn write_sorted(&mut self, batch: &WriteBatch, base: Base) {
        self.overlay.write_all(batch, base);
        self.memory.keys(batch.count(), batch.keys().map(<[u8]>::len).sum());
        self.count_sorted();
    }
}
