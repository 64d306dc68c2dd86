//! A scan's side of dead spans. A live entry costs one comparison of its length; only dead ones look for a span.

use super::map::{DeadSpan, SpanMap};
use super::{DeadSpanEditor, DeadSpanHost, deletion_id};
use crate::mutation::planted;

/// Of consecutive dead entries, the first looks for a span, and then one in so many.
const SPAN_LOOKUP_INTERVAL: u64 = 4;
/// A scan that steps over this many times the entries of the shortest span asks for one itself. That covers the tombstones of
/// earlier releases, and spans that were lost.
const SPAN_REQUEST_FACTOR: u64 = 16;

/// Tells one scan where to seek.
#[derive(Clone, Copy)]
pub(in crate::engine) struct DeadSpanSkipper<'a> {
    host: &'a dyn DeadSpanHost,
    reverse: bool,
    /// The scan needs the tombstones from this ID on.
    needed_from: u64,
    clock: u64,
    /// The dead entries since the last live one or the last seek.
    streak: u64,
}

impl<'a> DeadSpanSkipper<'a> {
    /// To be called before the scan takes its view.
    pub(in crate::engine) fn new(host: &'a dyn DeadSpanHost, reverse: bool, needed_from: u64) -> DeadSpanSkipper<'a> {
        DeadSpanSkipper { host, reverse, needed_from, clock: host.dead_spans().clock(), streak: 0 }
    }

    /// Takes note of the scan's next entry. If that can be skipped, returns the new start of the scan's span, or the new end
    /// of a descending one. It may lie outside of the span.
    #[inline]
    pub(in crate::engine) fn visit(&mut self, key: &[u8], value: Option<&[u8]>) -> Option<Vec<u8>> {
        if deletion_id(value).is_none() {
            self.streak = 0;
            return None;
        }
        self.streak += 1;
        if self.streak % SPAN_LOOKUP_INTERVAL == 1 { self.look_up(key) } else { None }
    }

    fn look_up(&mut self, key: &[u8]) -> Option<Vec<u8>> {
        let map = self.host.dead_spans().map.read();
        let Some((start, _)) = map.covering(key) else {
            drop(map);
            self.request_span_if_needed(key);
            return None;
        };
        let bound = self.bound_after_chain(&map, start);
        self.streak = u64::from(bound.is_none());
        bound
    }

    /// If a single key lies between the scan's bound and further spans that it may skip: that key, and the bound behind those.
    pub(in crate::engine) fn hop_over_single_key(&self, bound: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
        let map = self.host.dead_spans().map.read();
        let (key, start) = map.single_key_before_span(bound, self.reverse)?;
        self.bound_after_chain(&map, start).map(|behind| (key.to_vec(), behind))
    }

    fn bound_after_chain(&self, map: &SpanMap, start: &[u8]) -> Option<Vec<u8>> {
        let (start, last) =
            map.adjacent_spans(start, self.reverse).take_while(|(_, span)| self.may_skip(span)).last()?;
        Some(if self.reverse { start.clone() } else { last.end.clone() })
    }

    fn may_skip(&self, span: &DeadSpan) -> bool {
        span.greatest_id < self.needed_from && (span.stamp <= self.clock || planted("dead-span-after-view"))
    }

    fn request_span_if_needed(&mut self, key: &[u8]) {
        if self.streak > SPAN_REQUEST_FACTOR * self.host.dead_spans().min_entries
            && let Some(mut editor) = DeadSpanEditor::try_new(self.host)
        {
            self.streak = 0;
            editor.request_span_around(key.to_vec());
            editor.finish();
        }
    }
}
