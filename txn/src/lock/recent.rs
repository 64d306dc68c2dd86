//! Recent writes: answers most "has this changed since?" questions of refreshes without reading the engine.
//!
//! Two generations bound it, as in the timestamp cache; below the low-water mark it knows nothing. The keys of a large commit stay in the
//! sorted block in which they were latched.

use crate::TxnId;
use quorate_storage::Span;
use quorate_storage::sorted::{KeyBounds, SortedBlock};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

/// Maximum number of keys in a generation, and their maximum bytes.
const MAX_GENERATION_KEYS: usize = 16 << 10;
const MAX_GENERATION_BYTES: usize = 4 << 20;
/// Maximum number of blocks in a generation; a question may search each.
const MAX_GENERATION_BLOCKS: usize = 16;
/// Maximum number of large writes that are remembered by their spans.
const MAX_LARGE_WRITE_SPANS: usize = 8;

/// The memory of a key beside its bytes.
const KEY_OVERHEAD_BYTES: usize = 64;

/// The answer to whether a span has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpanChangeStatus {
    /// Nothing was written in the interval.
    No,
    /// This key was written in the interval.
    Yes(Vec<u8>),
    /// Ask the engine.
    Unknown,
}

/// Newest commit IDs of recently written keys.
#[derive(Debug)]
pub struct RecentWrites {
    /// Writes at or below it are not known.
    low: TxnId,
    young: Generation,
    old: Generation,
    spans: VecDeque<(Span, TxnId)>,
}

#[derive(Debug, Default)]
struct Generation {
    keys: BTreeMap<Vec<u8>, TxnId>,
    blocks: Vec<(SortedBlock, TxnId)>,
    /// The number of keys in `blocks`.
    keys_in_blocks: usize,
    bytes: usize,
    greatest: TxnId,
}

impl Generation {
    /// The keys of `span` that have a version above `after`, each with the ID of one. A key may occur more than once.
    fn keys_written_after<'a>(&'a self, span: &'a Span, after: TxnId) -> impl Iterator<Item = (&'a [u8], TxnId)> {
        let single = self.keys.range::<[u8], _>(super::bounds(span)).filter(move |(_, id)| **id > after);
        let overlaps = |block: &SortedBlock| *block.first_key() < *span.end && *span.start <= *block.last_key();
        let blocks = self.blocks.iter().filter(move |(block, id)| *id > after && overlaps(block));
        let in_blocks = blocks.flat_map(|(block, id)| block.within(span).map(|place| (block.key(place), *id)));
        single.map(|(key, id)| (key.as_slice(), *id)).chain(in_blocks)
    }

    fn is_full(&self) -> bool {
        self.keys.len() + self.keys_in_blocks >= MAX_GENERATION_KEYS
            || self.bytes >= MAX_GENERATION_BYTES
            || self.blocks.len() >= MAX_GENERATION_BLOCKS
    }
}

impl RecentWrites {
    /// Knows every write above `floor`, from now on.
    pub fn new(floor: TxnId) -> RecentWrites {
        RecentWrites { low: floor, young: Generation::default(), old: Generation::default(), spans: VecDeque::new() }
    }

    /// Notes that `key` got a version at `id`.
    pub fn record_write(&mut self, key: Vec<u8>, id: TxnId) {
        let bytes = key.len();
        match self.young.keys.entry(key) {
            Entry::Occupied(mut newest) => *newest.get_mut() = id.max(*newest.get()),
            Entry::Vacant(new) => {
                new.insert(id);
                self.young.bytes += bytes;
            }
        }
        self.note_id_and_maybe_rotate(id);
    }

    /// Notes that all `keys` got a version at `id`.
    pub fn record_block_write(&mut self, keys: SortedBlock, id: TxnId) {
        self.young.keys_in_blocks += keys.count();
        self.young.bytes += keys.bytes().len();
        self.young.blocks.push((keys, id));
        self.note_id_and_maybe_rotate(id);
    }

    fn note_id_and_maybe_rotate(&mut self, id: TxnId) {
        self.young.greatest = self.young.greatest.max(id);
        if self.young.is_full() {
            self.rotate_generations();
        }
    }

    /// Folds the old generation into the low-water mark, and begins a new one.
    pub fn rotate_generations(&mut self) {
        self.low = self.low.max(self.old.greatest);
        self.old = std::mem::take(&mut self.young);
    }

    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        [&self.young, &self.old].iter().map(|it| it.keys.len() * KEY_OVERHEAD_BYTES + it.bytes).sum()
    }

    /// Notes that more keys of `span` got a version at `id` than can be noted one by one.
    pub fn record_span_write(&mut self, span: Span, id: TxnId) {
        if self.spans.len() == MAX_LARGE_WRITE_SPANS
            && let Some((_, oldest)) = self.spans.pop_front()
        {
            self.low = self.low.max(oldest);
        }
        self.spans.push_back((span, id));
    }

    /// The keys of `span` that got a version above `after`, ascending; `None` if they are not all known.
    pub fn written_after(&self, span: &Span, after: TxnId) -> Option<Vec<Vec<u8>>> {
        if self.has_forgotten(span, after) {
            return None;
        }
        let generations = [&self.young, &self.old].into_iter().filter(|generation| generation.greatest > after);
        let written = generations.flat_map(|generation| generation.keys_written_after(span, after));
        let mut keys: Vec<Vec<u8>> = written.map(|(key, _)| key.to_vec()).collect();
        keys.sort_unstable();
        keys.dedup();
        Some(keys)
    }

    fn has_forgotten(&self, span: &Span, after: TxnId) -> bool {
        after < self.low || self.spans.iter().any(|(written, id)| after < *id && written.overlaps(span))
    }

    /// Whether a key of `span` got a version in `(from, to]`.
    pub fn change_status(&self, span: &Span, from: TxnId, to: TxnId) -> SpanChangeStatus {
        if self.has_forgotten(span, from) {
            return SpanChangeStatus::Unknown;
        }
        let mut answer = SpanChangeStatus::No;
        for generation in [&self.young, &self.old].into_iter().filter(|generation| generation.greatest > from) {
            for (key, id) in generation.keys_written_after(span, from) {
                if id <= to {
                    return SpanChangeStatus::Yes(key.to_vec());
                }
                answer = SpanChangeStatus::Unknown;
            }
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_what_it_saw_and_nothing_else() {
        let mut recent = RecentWrites::new(TxnId(10));
        recent.record_write(b"b".to_vec(), TxnId(15));
        let all = Span::new("a", "c");
        assert_eq!(recent.change_status(&all, TxnId(9), TxnId(20)), SpanChangeStatus::Unknown);
        assert_eq!(recent.change_status(&all, TxnId(10), TxnId(20)), SpanChangeStatus::Yes(b"b".to_vec()));
        assert_eq!(recent.change_status(&all, TxnId(15), TxnId(20)), SpanChangeStatus::No);
        assert_eq!(
            recent.change_status(&all, TxnId(10), TxnId(14)),
            SpanChangeStatus::Unknown,
            "an older version may lie between"
        );
        assert_eq!(recent.change_status(&Span::new("c", "d"), TxnId(10), TxnId(20)), SpanChangeStatus::No);
    }

    #[test]
    fn a_block_answers_like_its_keys() {
        let (mut by_key, mut by_block) = (RecentWrites::new(TxnId(0)), RecentWrites::new(TxnId(0)));
        let mut block = quorate_storage::sorted::BlockBuilder::default();
        for key in [2, 4, 6] {
            by_key.record_write(vec![key], TxnId(5));
            block.push(&[key], &[]);
        }
        let block = block.finish().unwrap();
        by_block.record_block_write(block.clone(), TxnId(5));
        for span in (0..8).flat_map(|start| (0..8).map(move |end| Span::new([start], [end]))) {
            for (from, to) in [(3, 4), (4, 5), (5, 6)].map(|(from, to)| (TxnId(from), TxnId(to))) {
                assert_eq!(by_block.change_status(&span, from, to), by_key.change_status(&span, from, to));
                assert_eq!(by_block.written_after(&span, from), by_key.written_after(&span, from));
            }
        }
        (0..2 * MAX_GENERATION_BLOCKS).for_each(|_| by_block.record_block_write(block.clone(), TxnId(9)));
        assert_eq!(by_block.change_status(&Span::point(&[3]), TxnId(4), TxnId(9)), SpanChangeStatus::Unknown);
    }

    #[test]
    fn forgetting_raises_the_low_water_mark() {
        let mut recent = RecentWrites::new(TxnId(0));
        let (large, nothing) = (Span::new("a", "c"), Span::new("c", "d"));
        recent.record_span_write(large.clone(), TxnId(4));
        assert_eq!(
            [&large, &nothing].map(|span| recent.change_status(span, TxnId(3), TxnId(9))),
            [SpanChangeStatus::Unknown, SpanChangeStatus::No]
        );
        (0..MAX_LARGE_WRITE_SPANS).for_each(|_| recent.record_span_write(large.clone(), TxnId(5)));
        assert_eq!(
            [3, 4].map(|from| recent.change_status(&nothing, TxnId(from), TxnId(9))),
            [SpanChangeStatus::Unknown, SpanChangeStatus::No]
        );
        let mut recent = RecentWrites::new(TxnId(0));
        for n in 1..=MAX_GENERATION_KEYS as u64 {
            recent.record_write(n.to_be_bytes().to_vec(), TxnId(n));
        }
        let first = Span::point(&1u64.to_be_bytes());
        assert_eq!(
            recent.change_status(&first, TxnId(0), TxnId(9)),
            SpanChangeStatus::Yes(1u64.to_be_bytes().to_vec())
        );
        for n in 1..=MAX_GENERATION_KEYS as u64 {
            recent.record_write((n << 20).to_be_bytes().to_vec(), TxnId(100_000 + n));
        }
        assert_eq!(recent.change_status(&first, TxnId(0), TxnId(9)), SpanChangeStatus::Unknown);
        let mut recent = RecentWrites::new(TxnId(0));
        for n in 1..=1_000u64 {
            recent.record_write([&n.to_be_bytes()[..], &[0; 30_000]].concat(), TxnId(n));
        }
        let bytes = [&recent.young, &recent.old].map(|generation| generation.keys.keys().map(Vec::len).sum::<usize>());
        assert!(bytes.iter().sum::<usize>() < 3 * MAX_GENERATION_BYTES, "{bytes:?}");
    }
}
