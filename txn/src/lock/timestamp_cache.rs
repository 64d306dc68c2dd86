//! The timestamp cache: the greatest ID at which each key has been read.
//!
//! Points are kept by a hash of the key and spans as a step function over the keyspace. Two generations bound both:
//! when the young one is full, it becomes the old one, and what the old one held is folded into one low-water mark
//! that counts for every key. Each step only ever raises what a writer must exceed (two keys with one hash share their
//! entries), so forgetting costs a writer another ID, never a wrong answer.
//!
//! A span of all keys with one prefix, as a lookup in an index reads it, is kept like a point, by the hash of that prefix. A writer
//! looks up its own prefixes, of those lengths that were read.
//!
//! An entry remembers its attempt, because an attempt that recorded its own reads at C must still be able to write at C.
//! Own entries above the ID of a write are not ignored: they may hide another attempt's read below.

use crate::{Attempt, TxnId};
use quorate_storage::Span;
use std::collections::{BTreeMap, HashMap};
use std::ops::Bound;

/// Maximum number of points in a generation. They fill a hash table of 32 Ki slots, which one more would double.
const MAX_GENERATION_POINTS: usize = (32 << 10) / 8 * 7;
/// Maximum number of steps in a generation, and maximum bytes of their keys.
const MAX_GENERATION_INTERVALS: usize = 8 << 10;
const MAX_GENERATION_BYTES: usize = 4 << 20;

/// A longer prefix is kept as a step. This bounds the lookups for a written key.
const MAX_HASHED_PREFIX_BYTES: usize = 63;

/// The memory of a point, and of a step beside its keys, in tables that are not quite full.
const POINT_ENTRY_BYTES: usize = size_of::<(u64, ReadTimestamp)>() * 8 / 7;
const INTERVAL_OVERHEAD_BYTES: usize = size_of::<(Vec<u8>, ReadInterval)>() * 3 / 2;

/// The ID at which a key was read: no write of it commits at or below `id` any more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadTimestamp {
    /// The ID.
    pub id: TxnId,
    /// The attempt that read at it, if it was only one.
    pub by: Option<Attempt>,
}

impl ReadTimestamp {
    /// Whether `attempt` may write at `at`.
    pub fn allows_write(self, at: TxnId, attempt: Attempt) -> bool {
        self.id < at || (self.id == at && self.by == Some(attempt))
    }

    fn merge(self, other: ReadTimestamp) -> ReadTimestamp {
        match self.id.cmp(&other.id) {
            std::cmp::Ordering::Greater => self,
            std::cmp::Ordering::Less => other,
            std::cmp::Ordering::Equal if self.by == other.by => self,
            std::cmp::Ordering::Equal => ReadTimestamp { id: self.id, by: None },
        }
    }
}

/// The read timestamps of a range's keys, since this leader's floor.
#[derive(Debug)]
pub struct TimestampCache {
    hasher: ahash::RandomState,
    low: TxnId,
    young: Generation,
    old: Generation,
}

#[derive(Debug, Default)]
struct Generation {
    points: HashMap<u64, ReadTimestamp, ahash::RandomState>,
    /// Has a bit for each length of the prefixes among the points.
    prefix_lengths: u64,
    spans: ReadIntervalMap,
    /// Approximate size of the keys in `spans`.
    bytes: usize,
    greatest: TxnId,
}

impl Default for TimestampCache {
    fn default() -> Self {
        TimestampCache {
            hasher: ahash::RandomState::with_seeds(0x51, 0x0c, 0xa7, 0x3e),
            low: TxnId(0),
            young: Generation::new(),
            old: Generation::new(),
        }
    }
}

impl TimestampCache {
    /// Records that `attempt` has read `key` at `id`.
    pub fn record_key(&mut self, key: &[u8], id: TxnId, attempt: Attempt) {
        self.record_hash(self.hasher.hash_one(key), id, attempt);
    }

    #[inline]
    fn record_hash(&mut self, hash: u64, id: TxnId, attempt: Attempt) {
        let read = ReadTimestamp { id, by: Some(attempt) };
        let entry = self.young.points.entry(hash).or_default();
        *entry = entry.merge(read);
        self.note_id_and_maybe_rotate(id);
    }

    /// Records that `attempt` has read every key of `span`, also absent ones, at `id`.
    pub fn record_span(&mut self, span: &Span, id: TxnId, attempt: Attempt) {
        if let Some(key) = span.single_key() {
            return self.record_key(key, id, attempt);
        }
        if span.start.len() <= MAX_HASHED_PREFIX_BYTES && is_prefix_span(span) {
            self.young.prefix_lengths |= 1 << span.start.len();
            return self.record_hash(hash_prefix(&self.hasher, &span.start), id, attempt);
        }
        let steps = self.young.spans.0.len();
        self.young.spans.raise(span, ReadTimestamp { id, by: Some(attempt) });
        if self.young.spans.0.len() > steps {
            self.young.bytes += 2 * (span.start.len() + span.end.len());
        }
        self.note_id_and_maybe_rotate(id);
    }

    /// The read timestamp of `key`. Reads below `from` may be left out, so a fresh commit ID needs no search.
    pub fn last_read(&self, key: &[u8], from: TxnId) -> ReadTimestamp {
        let reaching = [&self.young, &self.old].into_iter().filter(|generation| generation.greatest >= from);
        let reads = reaching.map(|generation| generation.last_read(key, &self.hasher));
        reads.fold(ReadTimestamp { id: self.low, by: None }, ReadTimestamp::merge)
    }

    fn note_id_and_maybe_rotate(&mut self, id: TxnId) {
        self.young.greatest = self.young.greatest.max(id);
        let spans = &self.young.spans.0;
        if self.young.points.len() >= MAX_GENERATION_POINTS
            || spans.len() >= MAX_GENERATION_INTERVALS
            || self.young.bytes >= MAX_GENERATION_BYTES
        {
            // A busy range fills the next generation too, so it takes over the table of the last.
            let mut points = std::mem::replace(&mut self.old.points, Generation::new().points);
            points.clear();
            self.rotate_generations();
            self.young.points = points;
        }
    }

    /// Folds the old generation into the low-water mark, and begins a new one.
    pub fn rotate_generations(&mut self) {
        self.low = self.low.max(self.old.greatest);
        self.old = std::mem::replace(&mut self.young, Generation::new());
    }

    /// An estimate of its memory.
    pub fn bytes(&self) -> usize {
        let of = |it: &Generation| {
            it.points.capacity() * POINT_ENTRY_BYTES + it.spans.0.len() * INTERVAL_OVERHEAD_BYTES + it.bytes
        };
        of(&self.young) + of(&self.old)
    }
}

impl Generation {
    fn new() -> Generation {
        Generation {
            points: HashMap::with_hasher(ahash::RandomState::with_seeds(1, 2, 3, 4)),
            prefix_lengths: 0,
            spans: ReadIntervalMap::default(),
            bytes: 0,
            greatest: TxnId(0),
        }
    }

    fn last_read(&self, key: &[u8], hasher: &ahash::RandomState) -> ReadTimestamp {
        let point = |hash: u64| self.points.get(&hash).copied().unwrap_or_default();
        let mut read = point(hasher.hash_one(key)).merge(self.spans.at(key));
        let mut lengths = self.prefix_lengths;
        while lengths != 0
            && let Some(prefix) = key.get(..lengths.trailing_zeros() as usize)
        {
            read = read.merge(point(hash_prefix(hasher, prefix)));
            lengths &= lengths - 1;
        }
        read
    }
}

/// Differs from the hash of the same bytes as a key, whose read says nothing about longer keys.
fn hash_prefix(hasher: &ahash::RandomState, prefix: &[u8]) -> u64 {
    !hasher.hash_one(prefix)
}

/// Whether `span` holds exactly the keys that begin with its start.
fn is_prefix_span(span: &Span) -> bool {
    let Some((last, before)) = span.end.split_last() else { return false };
    let Some([own, rest @ ..]) = span.start.strip_prefix(before) else { return false };
    own.checked_add(1) == Some(*last) && rest.iter().all(|byte| *byte == 0xff)
}

/// A step function from keys to read timestamps: disjoint steps by their first key.
#[derive(Debug, Default)]
struct ReadIntervalMap(BTreeMap<Vec<u8>, ReadInterval>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct ReadInterval {
    end: Vec<u8>,
    read: ReadTimestamp,
}

impl ReadIntervalMap {
    fn at(&self, key: &[u8]) -> ReadTimestamp {
        match self.0.range::<[u8], _>((Bound::Unbounded, Bound::Included(key))).next_back() {
            Some((_, step)) if key < step.end.as_slice() => step.read,
            _ => ReadTimestamp::default(),
        }
    }

    fn raise(&mut self, span: &Span, read: ReadTimestamp) {
        if span.start >= span.end {
            return;
        }
        // Fast path: a lookup's span usually lies within a step or overlaps none, and one search shows which.
        match self.0.range_mut::<[u8], _>((Bound::Unbounded, Bound::Excluded(span.end.as_slice()))).next_back() {
            Some((start, step)) if *start <= span.start && span.end <= step.end => {
                let (before, merged) = (step.read, step.read.merge(read));
                if merged == before {
                    return;
                }
                let is_first = *start == span.start;
                if is_first && step.end == span.end {
                    step.read = merged;
                    return;
                }
                let raised = ReadInterval { end: span.end.clone(), read: merged };
                let end = if is_first {
                    std::mem::replace(step, raised).end
                } else {
                    let end = std::mem::replace(&mut step.end, span.start.clone());
                    self.0.insert(span.start.clone(), raised);
                    end
                };
                if span.end < end {
                    self.0.insert(span.end.clone(), ReadInterval { end, read: before });
                }
                return;
            }
            Some((_, step)) if step.end > span.start => {}
            _ => {
                self.0.insert(span.start.clone(), ReadInterval { end: span.end.clone(), read });
                return;
            }
        }
        self.split_at_key(&span.start);
        self.split_at_key(&span.end);
        let inside: Vec<Vec<u8>> =
            self.0.range::<[u8], _>(super::bounds(span)).map(|(start, _)| start.clone()).collect();
        let mut raised = ReadIntervalBuilder { steps: Vec::with_capacity(inside.len() + 1), at: span.start.clone() };
        for start in inside {
            let Some(step) = self.0.remove(&start) else { continue };
            raised.extend_to(start, read);
            let merged = step.read.merge(read);
            raised.extend_to(step.end, merged);
        }
        raised.extend_to(span.end.clone(), read);
        self.0.extend(raised.steps);
    }

    /// Makes `key` a boundary between steps.
    fn split_at_key(&mut self, key: &[u8]) {
        let Some((_, step)) = self.0.range_mut::<[u8], _>((Bound::Unbounded, Bound::Excluded(key))).next_back() else {
            return;
        };
        if key < step.end.as_slice() {
            let right = ReadInterval { end: std::mem::replace(&mut step.end, key.to_vec()), read: step.read };
            self.0.insert(key.to_vec(), right);
        }
    }
}

/// New steps from left to right; neighbours with the same read timestamp become one.
struct ReadIntervalBuilder {
    steps: Vec<(Vec<u8>, ReadInterval)>,
    at: Vec<u8>,
}

impl ReadIntervalBuilder {
    fn extend_to(&mut self, end: Vec<u8>, read: ReadTimestamp) {
        if self.at >= end {
            return;
        }
        let start = std::mem::replace(&mut self.at, end.clone());
        match self.steps.last_mut() {
            Some((_, last)) if last.read == read => last.end = end,
            _ => self.steps.push((start, ReadInterval { end, read })),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn attempt(counter: u64) -> Attempt {
        Attempt { gateway: 1, incarnation: 1, counter, birth: TxnId(1) }
    }

    #[test]
    fn own_read_is_ignored_only_at_its_own_id() {
        let mut cache = TimestampCache::default();
        cache.record_key(b"k", TxnId(10), attempt(1));
        let read = cache.last_read(b"k", TxnId(10));
        assert!(read.allows_write(TxnId(10), attempt(1)));
        assert!(!read.allows_write(TxnId(9), attempt(1)), "a late duplicate must not slip below");
        assert!(!read.allows_write(TxnId(10), attempt(2)));
        cache.record_span(&Span::new("a", "z"), TxnId(10), attempt(2));
        assert!(!cache.last_read(b"k", TxnId(10)).allows_write(TxnId(10), attempt(1)), "shared now");
    }

    #[test]
    fn forgotten_reads_count_for_every_key() {
        let mut cache = TimestampCache::default();
        cache.record_key(b"k", TxnId(5), attempt(1));
        for n in 0..2 * MAX_GENERATION_POINTS as u64 {
            cache.record_key(&n.to_be_bytes(), TxnId(4), attempt(1));
        }
        assert_eq!(cache.last_read(b"k", TxnId(5)), ReadTimestamp { id: TxnId(5), by: None });
        assert_eq!(cache.last_read(b"other", TxnId(5)).id, TxnId(5));
    }

    fn short_key() -> impl Strategy<Value = Vec<u8>> {
        prop::collection::vec(prop::sample::select(vec![0, 1, 2, 0xfe, 0xff]), 0..4)
    }

    proptest! {
        #[test]
        fn a_key_is_read_by_exactly_the_spans_that_hold_it(
            reads in prop::collection::vec((short_key(), prop::option::of(short_key()), 1u64..6, 1u64..3), 1..12),
            keys in prop::collection::vec(short_key(), 40),
        ) {
            let mut cache = TimestampCache::default();
            let mut model = Vec::new();
            for (at, (start, end, id, by)) in reads.into_iter().enumerate() {
                let span = end.map_or_else(|| Span::prefix(&start), |end| Span::new(start.clone(), end));
                cache.record_span(&span, TxnId(id), attempt(by));
                model.push((span, ReadTimestamp { id: TxnId(id), by: Some(attempt(by)) }));
                if at == 5 {
                    cache.rotate_generations();
                }
            }
            for key in keys {
                let holding = model.iter().filter(|(span, _)| span.contains(&key));
                let expected = holding.fold(ReadTimestamp::default(), |all, (_, read)| all.merge(*read));
                prop_assert_eq!(cache.last_read(&key, TxnId(0)), expected);
            }
        }

        #[test]
        fn steps_equal_a_map_per_key(spans in prop::collection::vec((0u8..20, 1u8..8, 1u64..6, 1u64..3), 1..40)) {
            let mut steps = ReadIntervalMap::default();
            let mut model = [ReadTimestamp::default(); 32];
            for (start, len, id, by) in spans {
                let read = ReadTimestamp { id: TxnId(id), by: Some(attempt(by)) };
                steps.raise(&Span::new([start], [start + len]), read);
                for entry in &mut model[start as usize..(start + len) as usize] {
                    *entry = entry.merge(read);
                }
            }
            for (key, expected) in model.iter().enumerate() {
                prop_assert_eq!(steps.at(&[key as u8]), *expected);
            }
        }
    }
}
