//! Disjoint dead spans by their first keys.
//!
//! A scan cannot skip a span that holds a single deletion above its ID. So adjacent spans are joined only once as many keys
//! were deleted after them as they hold. Behind the head of a queue, their sizes then grow geometrically:
//!
//! ```text
//!   [──────── 4,000 ────────)[─── 2,000 ───)[─ 1,000 ─) ... [16)[3) head
//! ```
//! A scan of the present passes the chain with one seek. An older scan steps over about twice the keys deleted since its ID.

use super::is_successor;
use crate::Span;
use crate::mutation::planted;
use bincode::{Decode, Encode};
use std::collections::{BTreeMap, btree_map};
use std::ops::Bound;

/// The memory of a span beside the bytes of its keys.
const SPAN_OVERHEAD_BYTES: usize = 128;
/// The adjacent spans on each side of a new one that are considered for joining.
const MAX_JOIN_NEIGHBOURS: usize = 32;

#[derive(Clone, Debug, Encode, Decode)]
pub(in crate::engine) struct DeadSpan {
    pub(super) end: Vec<u8>,
    /// No tombstone in the span has a greater ID.
    pub(super) greatest_id: u64,
    /// An estimate of its entries; 0 from a cut until the end of that batch.
    pub(super) entries: u64,
    pub(super) stamp: u64,
}

impl DeadSpan {
    fn bytes(&self, start: &[u8]) -> u64 {
        (SPAN_OVERHEAD_BYTES + start.len() + self.end.len()) as u64
    }
}

/// A span with its first key.
type SpanMapEntry<'a> = (&'a Vec<u8>, &'a DeadSpan);

#[derive(Debug, Default)]
pub(super) struct SpanMap {
    spans: BTreeMap<Vec<u8>, DeadSpan>,
    bytes: u64,
}

impl SpanMap {
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn count(&self) -> usize {
        self.spans.len()
    }

    pub(super) fn starting_from(&self, key: &[u8]) -> btree_map::Range<'_, Vec<u8>, DeadSpan> {
        self.spans.range::<[u8], _>((Bound::Included(key), Bound::Unbounded))
    }

    fn starting_up_to(&self, key: &[u8]) -> btree_map::Range<'_, Vec<u8>, DeadSpan> {
        self.spans.range::<[u8], _>((Bound::Unbounded, Bound::Included(key)))
    }

    pub(super) fn covering(&self, key: &[u8]) -> Option<SpanMapEntry<'_>> {
        self.starting_up_to(key).next_back().filter(|(_, span)| *key < *span.end)
    }

    /// The end of the span before an uncovered key, and the start of the one after it.
    pub(super) fn neighbours(&self, key: &[u8]) -> (Option<&[u8]>, Option<&[u8]>) {
        let before = self.starting_up_to(key).next_back().map(|(_, span)| span.end.as_slice());
        (before, self.starting_from(key).next().map(|(start, _)| start.as_slice()))
    }

    /// The only possible key between the bound of a scan and the next span in its direction, with the start of that span.
    pub(super) fn single_key_before_span<'a>(&'a self, bound: &'a [u8], reverse: bool) -> Option<(&'a [u8], &'a [u8])> {
        if reverse {
            let key = bound.strip_suffix(&[0])?;
            let (start, span) = self.starting_up_to(key).next_back()?;
            (span.end == key).then_some((key, start.as_slice()))
        } else {
            let (start, _) = self.starting_from(bound).next()?;
            is_successor(bound, start).then_some((bound, start.as_slice()))
        }
    }

    /// The span that begins at `start`, and those that follow it in one direction without a key between them.
    pub(super) fn adjacent_spans<'a>(
        &'a self,
        start: &[u8],
        reverse: bool,
    ) -> impl Iterator<Item = SpanMapEntry<'a>> + use<'a> {
        let mut spans = if reverse { self.starting_up_to(start) } else { self.starting_from(start) };
        let first = if reverse { spans.next_back() } else { spans.next() };
        std::iter::successors(first, move |(start, span)| match reverse {
            true => spans.next_back().filter(|(_, before)| before.end == **start),
            false => spans.next().filter(|(after, _)| **after == span.end),
        })
    }

    pub(super) fn insert(&mut self, start: Vec<u8>, span: DeadSpan) {
        if start < span.end {
            self.bytes += span.bytes(&start);
            self.spans.insert(start, span);
        }
    }

    fn remove(&mut self, start: &[u8]) -> Option<DeadSpan> {
        self.spans.remove(start).inspect(|span| self.bytes -= span.bytes(start))
    }

    /// Takes `keys` out of all spans. Adds those spans to `cut` as they were, with their entries, unless they are pieces of an
    /// earlier cut.
    pub(super) fn remove_keys(&mut self, keys: &Span, cut: &mut Vec<(Span, u64)>) {
        let first = self.covering(&keys.start).map_or(&keys.start, |(start, _)| start).clone();
        let met: Vec<_> = self.spans.extract_if(&first..&keys.end, |_, _| true).collect();
        for (start, span) in met {
            self.bytes -= span.bytes(&start);
            if span.entries > 0 {
                cut.push((Span::new(start.clone(), span.end.clone()), span.entries));
            }
            self.insert(start, DeadSpan { end: keys.start.clone(), entries: 0, ..span });
            self.insert(keys.end.clone(), DeadSpan { entries: 0, ..span });
        }
    }

    /// Makes the span at `start` begin at a later key.
    pub(super) fn trim(&mut self, start: &[u8], to: &[u8]) {
        if let Some(span) = self.remove(start) {
            self.insert(to.to_vec(), span);
        }
    }

    /// Sets the entries of a span. With fewer than `min_entries` it is dropped, unless it is part of a chain.
    pub(super) fn set_entries(&mut self, start: &[u8], entries: u64, min_entries: u64) {
        let is_alone = || [false, true].into_iter().all(|reverse| self.adjacent_spans(start, reverse).nth(1).is_none());
        if entries < min_entries && is_alone() {
            self.remove(start);
        } else if let Some(span) = self.spans.get_mut(start) {
            span.entries = entries.max(1);
        }
    }

    /// Joins the spans that are old enough in the chain around `start`.
    pub(super) fn join_around(&mut self, start: &[u8], clock: u64, min_entries: u64) {
        let Some((first, _)) = self.adjacent_spans(start, true).take(MAX_JOIN_NEIGHBOURS).last() else { return };
        let seams =
            joinable_boundaries(self.adjacent_spans(first, false).take(2 * MAX_JOIN_NEIGHBOURS), clock, min_entries);
        self.join_at(seams);
    }

    /// Joins all adjacent spans that are old enough.
    pub(super) fn join_all(&mut self, clock: u64, min_entries: u64) {
        self.join_at(joinable_boundaries(self.spans.iter(), clock, min_entries));
    }

    fn join_at(&mut self, seams: Vec<Vec<u8>>) {
        for seam in seams {
            let Some(right) = self.remove(&seam) else { continue };
            let Some((_, left)) = self.spans.range_mut::<Vec<u8>, _>(..&seam).next_back() else { continue };
            assert_eq!(left.end, seam, "only adjacent spans are joined");
            self.bytes = self.bytes + right.end.len() as u64 - seam.len() as u64;
            left.end = right.end;
            left.entries = left.entries.saturating_add(right.entries);
            left.stamp = left.stamp.max(right.stamp);
            if !planted("dead-span-backdated") {
                left.greatest_id = left.greatest_id.max(right.greatest_id);
            }
        }
    }

    /// If the spans exceed `max_bytes`, frees a quarter of that: by joining all chains, then by evicting the shortest spans.
    pub(super) fn shrink_to_budget(&mut self, max_bytes: u64) {
        if self.bytes <= max_bytes {
            return;
        }
        self.join_all(u64::MAX, u64::MAX);
        let (target, mut short) = (max_bytes / 4 * 3, 1_u64);
        while self.bytes > target {
            short = short.saturating_mul(2);
            self.spans.retain(|start, span| {
                let is_evicted = self.bytes > target && span.entries <= short;
                if is_evicted {
                    self.bytes -= span.bytes(start);
                }
                !is_evicted
            });
        }
    }
}

/// The first keys of those ascending spans that may join the span before them.
fn joinable_boundaries<'a>(
    spans: impl Iterator<Item = SpanMapEntry<'a>>,
    clock: u64,
    min_entries: u64,
) -> Vec<Vec<u8>> {
    let mut seams = Vec::new();
    let (mut end, mut entries, mut stamp) = (None, 0, 0);
    for (start, span) in spans {
        (entries, stamp) = (span.entries.saturating_add(entries), span.stamp.max(stamp));
        if end == Some(start) && entries <= min_entries.max(clock - stamp) {
            seams.push(start.clone());
        } else {
            (entries, stamp) = (span.entries, span.stamp);
        }
        end = Some(&span.end);
    }
    seams
}
