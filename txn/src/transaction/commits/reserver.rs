//! Groups the keys of a large commit into reservations.
//!
//! Exact keys block no other row, so they are used while they fit into memory. Beyond that, the keys of an index become spans.
//! An index with few keys keeps them exact: beside its load, a transaction may change some rows of a busy table.
//!
//! Rows that go as intents need no reservation. Many of them get spans too, so that the leader need not list their keys.
//!
//! Invariant: a span lies within one index. Its first key has no intent, since the span is stored under that key.

use crate::api::ReservedSpan;
use crate::lock::{Reservation, is_table_key};
use quorate_storage::Span;
use quorate_storage::keys::MAX_KEY_BYTES;
use quorate_storage::sorted::{BlockBuilder, KeyBounds, SortedBlock};

/// Size at which a block of reserved keys is full.
const RESERVATION_BLOCK_BYTES: usize = 512 << 10;
/// Maximum bytes of the keys of an index that stay exact beside spans.
const MAX_EXACT_INDEX_KEY_BYTES: usize = 32 << 10;
/// Maximum keys in a span. After an abort, a writer waits until the whole span around its key is undone.
const MAX_SPAN_KEYS: u32 = 64 << 10;
/// The bytes at the start of a table's key that name its table and index.
const INDEX_PREFIX_BYTES: usize = 9;

/// Takes ascending keys.
#[derive(Default)]
pub(in crate::transaction) struct KeyReserver {
    /// The remaining bytes for exact keys; `None` if all are exact.
    room: Option<usize>,
    /// The index of the last key, if its keys may become a span.
    index: Option<[u8; INDEX_PREFIX_BYTES]>,
    /// The open reservation is in one of these two.
    block: BlockBuilder,
    span: Option<ReservedSpan>,
    /// The last key, if it gets an intent outside of any span, and the bytes of such keys since the last reservation.
    last_intent: Option<Vec<u8>>,
    intent_bytes: usize,
    done: Vec<Reservation>,
}

impl KeyReserver {
    pub fn new(room: Option<usize>) -> KeyReserver {
        KeyReserver { room, ..KeyReserver::default() }
    }

    /// Adds a key whose row is written in place.
    pub fn push(&mut self, key: &[u8]) {
        if self.extend_span(key) {
            return;
        }
        self.last_intent = None;
        self.block.push(key, &[]);
        if self.has_many_keys() {
            self.span = self.block.finish().as_ref().map(span_of);
        } else if self.block.size() >= RESERVATION_BLOCK_BYTES {
            self.close();
        }
    }

    /// Adds a key that gets an intent.
    pub fn push_intent(&mut self, key: &[u8]) {
        if self.extend_span(key) || self.index.is_none() {
            return;
        }
        self.intent_bytes += key.len();
        let unwritten = self.last_intent.replace(key.to_vec()).map(|last| Span::point(&last).end);
        if let Some(first) = unwritten.filter(|first| **first < *key && first.len() <= MAX_KEY_BYTES)
            && self.has_many_keys()
        {
            self.close();
            self.span = Some(ReservedSpan { first, last: key.to_vec(), keys: 1 });
        }
    }

    /// Passes over a key that no span may cover.
    pub fn skip(&mut self) {
        if self.index.is_some() {
            self.close();
        }
    }

    /// Moves on to the index of `key`. Returns whether the key has joined an open span.
    fn extend_span(&mut self, key: &[u8]) -> bool {
        let index = key.first_chunk().filter(|_| self.room.is_some() && is_table_key(key)).copied();
        if index != self.index {
            self.close();
            self.index = index;
        }
        let Some(span) = &mut self.span else { return false };
        key.clone_into(&mut span.last);
        span.keys += 1;
        if span.keys >= MAX_SPAN_KEYS {
            self.close();
        }
        true
    }

    fn exact_bytes(&self) -> usize {
        self.block.size() + self.intent_bytes
    }

    fn has_many_keys(&self) -> bool {
        self.index.is_some() && self.room.is_some_and(|room| self.exact_bytes() > room.min(MAX_EXACT_INDEX_KEY_BYTES))
    }

    /// Returns the reservations since the last call.
    pub fn finish(&mut self) -> Vec<Reservation> {
        self.close();
        std::mem::take(&mut self.done)
    }

    fn close(&mut self) {
        self.room = self.room.map(|room| room.saturating_sub(self.exact_bytes()));
        (self.last_intent, self.intent_bytes) = (None, 0);
        self.done.extend(self.block.finish().map(Reservation::Keys));
        self.done.extend(self.span.take().map(Reservation::Span));
    }
}

fn span_of(keys: &SortedBlock) -> ReservedSpan {
    ReservedSpan { first: keys.first_key().to_vec(), last: keys.last_key().to_vec(), keys: keys.count() as u32 }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For indexes with so many keys: whether each reservation is a span, and its number of keys. Key 5,000 is skipped.
    fn reserved(room: Option<usize>, indexes: &[u32]) -> Vec<(bool, usize)> {
        let mut reserver = KeyReserver::new(room);
        for (keys, index) in indexes.iter().zip(0x10..) {
            for key in 0..*keys {
                match key {
                    5_000 => reserver.skip(),
                    _ => reserver.push(&[&[index; INDEX_PREFIX_BYTES][..], &key.to_be_bytes()].concat()),
                }
            }
        }
        reserver.finish().iter().map(|reservation| (reservation.is_span(), reservation.count())).collect()
    }

    #[test]
    fn a_span_over_intents_begins_at_an_unwritten_key() {
        let key = |rest: &[u8]| [&[0x10; INDEX_PREFIX_BYTES][..], rest].concat();
        let mut reserver = KeyReserver::new(Some(0));
        [&[1][..], &[1, 0], &[2], &[3]].into_iter().for_each(|rest| reserver.push_intent(&key(rest)));
        let spans = Vec::from_iter(reserver.finish().iter().map(Reservation::span));
        assert_eq!(spans, [Span::new(key(&[1, 0, 0]), key(&[3, 0]))]);
    }

    #[test]
    fn spans_end_at_indexes_and_skipped_keys_and_spare_few_keys() {
        assert_eq!(reserved(None, &[8_001, 3]), [(false, 8_003)]);
        assert_eq!(
            reserved(Some(1 << 20), &[8_001, 3, 2_000]),
            [(true, 5_000), (true, 3_000), (false, 3), (true, 2_000)]
        );
        assert_eq!(reserved(Some(100), &[3, 3]), [(false, 3), (true, 3)]);
    }
}
