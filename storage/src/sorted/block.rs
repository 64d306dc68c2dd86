//! Ascending pairs in one allocation, which is also their encoding.
//!
//! ```text
//!   key 0 | value 0 | key 1 | value 1 | ... | end of key 0, end of value 0, end of key 1, ... (u32 each) | count (u32)
//! ```
//! Invariant: a block has at least one pair, and its keys ascend strictly. Decoding checks that, and every offset.

use super::KeyBounds;
use crate::{Error, Span, invariant};
use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use bytes::Bytes;
use std::ops::Range;

/// Bytes of an offset, and of the count.
const WORD_BYTES: usize = size_of::<u32>();
/// A larger block takes its builder's buffer instead of a copy, so that a huge value is not in memory twice.
const MAX_RETAINED_BUILDER_BYTES: usize = 1 << 20;

/// Ascending pairs. Clones share the bytes.
#[derive(Clone, PartialEq, Eq)]
pub struct SortedBlock {
    bytes: Bytes,
    count: usize,
    /// Where the offsets begin.
    offsets: usize,
}

impl SortedBlock {
    /// The block that [`SortedBlock::bytes`] came from.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the bytes are not a valid block.
    pub fn from_bytes(bytes: Bytes) -> Result<SortedBlock, Error> {
        let checked = || {
            let (rest, count) = bytes.split_last_chunk::<WORD_BYTES>()?;
            let count = u32::from_le_bytes(*count) as usize;
            let offsets = rest.len().checked_sub(count.checked_mul(2 * WORD_BYTES)?)?;
            let block = SortedBlock { bytes, count, offsets };
            let is_inside = (0..=2 * count).map(|field| block.start(field)).chain([offsets]).is_sorted();
            (count > 0 && is_inside && block.keys().is_sorted_by(|key, next| key < next)).then_some(block)
        };
        checked().ok_or_else(|| Error::Damaged("a block of sorted pairs is malformed".into()))
    }

    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The number of pairs.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Where a field begins: keys have the even numbers, values the odd ones.
    #[inline]
    fn start(&self, field: usize) -> usize {
        let end =
            field.checked_sub(1).and_then(|before| self.bytes[self.offsets + before * WORD_BYTES..].first_chunk());
        end.map_or(0, |end| u32::from_le_bytes(*end) as usize)
    }

    #[inline]
    fn field_range(&self, field: usize) -> Range<usize> {
        self.start(field)..self.start(field + 1)
    }

    #[inline]
    pub fn key(&self, place: usize) -> &[u8] {
        &self.bytes[self.field_range(2 * place)]
    }

    #[inline]
    pub fn value(&self, place: usize) -> &[u8] {
        &self.bytes[self.field_range(2 * place + 1)]
    }

    /// Where a value lies in [`SortedBlock::bytes`].
    #[inline]
    pub fn value_range(&self, place: usize) -> Range<usize> {
        self.field_range(2 * place + 1)
    }

    /// Key and value as shared slices of the block.
    #[inline]
    pub fn pair(&self, place: usize) -> (Bytes, Bytes) {
        (self.bytes.slice(self.field_range(2 * place)), self.bytes.slice(self.field_range(2 * place + 1)))
    }

    pub fn keys(&self) -> impl Iterator<Item = &[u8]> + Clone {
        (0..self.count).map(|place| self.key(place))
    }

    pub fn pairs(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        (0..self.count).map(|place| (self.key(place), self.value(place)))
    }

    /// The index of `key`, if the block has it.
    pub fn find(&self, key: &[u8]) -> Option<usize> {
        self.find_among(0..self.count, key)
    }

    /// The index of `key`, if it is one of `places`.
    pub(super) fn find_among(&self, places: Range<usize>, key: &[u8]) -> Option<usize> {
        Some(self.first_reaching(places.clone(), key)).filter(|place| *place < places.end && self.key(*place) == key)
    }

    /// Begins to load the offsets of a few pairs into the CPU cache, while the caller finds out which of them it needs.
    #[inline]
    pub(super) fn prefetch_offsets(&self, places: Range<usize>) {
        for place in [places.start, places.start.midpoint(places.end), places.end] {
            // The count follows the last offset, so the end has a byte too.
            std::hint::black_box(self.bytes[self.offsets + 2 * WORD_BYTES * place]);
        }
    }

    /// The indexes of the keys in `span`.
    pub fn within(&self, span: &Span) -> Range<usize> {
        self.count_below(&span.start)..self.count_below(&span.end)
    }

    /// The number of keys below `key`.
    pub fn count_below(&self, key: &[u8]) -> usize {
        self.first_reaching(0..self.count, key)
    }

    /// The first of `places` whose key is not below `key`, or else their end.
    fn first_reaching(&self, places: Range<usize>, key: &[u8]) -> usize {
        let (mut low, mut high) = (places.start, places.end);
        while low < high {
            let middle = low.midpoint(high);
            if self.key(middle) < key { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// A copy of the pairs at these indexes; `None` if there are none.
    pub fn copy_range(&self, places: Range<usize>) -> Option<SortedBlock> {
        let mut part = BlockBuilder::default();
        places.for_each(|place| part.push(self.key(place), &[self.value(place)]));
        part.finish()
    }
}

impl KeyBounds for SortedBlock {
    fn first_key(&self) -> &[u8] {
        self.key(0)
    }

    fn last_key(&self) -> &[u8] {
        self.key(self.count - 1)
    }
}

impl std::fmt::Debug for SortedBlock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} pairs from {} to {}", self.count, self.first_key().escape_ascii(), self.last_key().escape_ascii())
    }
}

impl Encode for SortedBlock {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.bytes.as_ref().encode(encoder)
    }
}

impl<Context> Decode<Context> for SortedBlock {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<SortedBlock, DecodeError> {
        SortedBlock::from_bytes(Vec::<u8>::decode(decoder)?.into()).map_err(|_| DecodeError::Other("a malformed block"))
    }
}

bincode::impl_borrow_decode!(SortedBlock);

/// Builds blocks, one after the other.
#[derive(Debug, Default)]
pub struct BlockBuilder {
    fields: Vec<u8>,
    ends: Vec<[u8; WORD_BYTES]>,
}

impl BlockBuilder {
    /// A builder with capacity for this many pairs, and bytes of their keys and values.
    pub fn with_capacity(pairs: usize, bytes: usize) -> BlockBuilder {
        BlockBuilder { fields: Vec::with_capacity(bytes), ends: Vec::with_capacity(2 * pairs) }
    }

    /// Adds a pair with a greater key than the one before. The value comes in pieces.
    #[inline]
    pub fn push(&mut self, key: &[u8], value: &[&[u8]]) {
        self.fields.extend_from_slice(key);
        self.ends.push((self.fields.len() as u32).to_le_bytes());
        value.iter().for_each(|piece| self.fields.extend_from_slice(piece));
        self.ends.push((self.fields.len() as u32).to_le_bytes());
    }

    /// The number of pairs so far.
    pub fn count(&self) -> usize {
        self.ends.len() / 2
    }

    /// The bytes of the pairs so far.
    pub fn size(&self) -> usize {
        self.fields.len() + self.ends.len() * WORD_BYTES
    }

    /// Returns the pairs added since the last call as a block; `None` if there are none.
    pub fn finish(&mut self) -> Option<SortedBlock> {
        let (count, offsets) = (Some(self.count()).filter(|count| *count > 0)?, self.fields.len());
        assert!(u32::try_from(self.size()).is_ok(), "blocks are finished after megabytes");
        let count_bytes = (count as u32).to_le_bytes();
        let bytes = if offsets <= MAX_RETAINED_BUILDER_BYTES {
            [&self.fields, self.ends.as_flattened(), &count_bytes].concat()
        } else {
            let mut bytes = std::mem::take(&mut self.fields);
            bytes.reserve_exact((self.ends.len() + 1) * WORD_BYTES);
            bytes.extend_from_slice(self.ends.as_flattened());
            bytes.extend_from_slice(&count_bytes);
            bytes
        };
        self.fields.clear();
        self.ends.clear();
        let block = SortedBlock { bytes: bytes.into(), count, offsets };
        invariant!(block.keys().is_sorted_by(|key, next| key < next), "the keys of a block do not ascend");
        Some(block)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    #[test]
    fn layout_is_fields_ends_count() {
        let mut builder = BlockBuilder::default();
        builder.push(b"a", &[b"x", b"y"]);
        builder.push(b"b", &[]);
        assert_eq!(builder.finish().unwrap().bytes()[..], *b"axyb\x01\0\0\0\x03\0\0\0\x04\0\0\0\x04\0\0\0\x02\0\0\0");
        assert_eq!(builder.finish(), None);
    }

    proptest! {
        #[test]
        fn reads_like_a_map_and_damage_never_panics(
            pairs in btree_map(vec(0u8..4, 0..3), vec(any::<u8>(), 0..3), 1..12),
            (start, end) in (vec(0u8..4, 0..3), vec(0u8..4, 0..3)),
            (damaged, byte) in (any::<usize>(), 0u8..40),
        ) {
            let mut builder = BlockBuilder::default();
            pairs.iter().for_each(|(key, value)| builder.push(key, &[value]));
            let block = SortedBlock::from_bytes(builder.finish().unwrap().bytes().clone()).unwrap();
            prop_assert_eq!(block.find(&start).map(|place| block.value(place)), pairs.get(&start).map(Vec::as_slice));
            let span = Span::new(start, end);
            prop_assert!(block.within(&span).map(|place| block.key(place)).eq(pairs.keys().filter(|key| span.contains(key))));
            let mut bytes = block.bytes().to_vec();
            bytes[damaged % block.bytes().len()] = byte;
            if let Ok(other) = SortedBlock::from_bytes(bytes.into()) {
                prop_assert!(other.pairs().is_sorted());
            }
        }
    }
}
