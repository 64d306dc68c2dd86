//! Dead spans: range tombstones over the deleted keys of Data, so that a scan passes any number of them with one seek.
//!
//! ```text
//!   Data         a  †40 †41  x  †52  k  †60  m  †70 †71 †72  z       † tombstone with its ID, x deletion marker of the engine
//!   dead spans     [─── up to 52 ───)          [─ up to 72 ─)
//!   scan at 65   a ────────────────► k  †60  m  †70 †71 †72  z
//! ```
//! A deleted row leaves a tombstone for the whole retention, and then a marker until a compaction drops it. Both stay where
//! they are: lookups, guards, snapshots and the search for changes need the tombstones. Moving them elsewhere would leave a
//! marker for each, and a queue would need a compaction every few thousand rows.
//!
//! A scan at an older ID cannot skip a span that has later deletions. At worst, it steps through about twice as many
//! tombstones as the node has deleted rows since that ID.
//!
//! The writer maintains the spans with each batch, so every replica has them, whether or not it was ever read. An engine on
//! disk stores them with each flush. They are not replicated, and losing one costs only time.
//!
//! | file | what it does |
//! |---|---|
//! | `map.rs` | the spans as data: cut, joined and evicted |
//! | `editor.rs` | the writer's side: cuts spans before a batch is visible, and finds new ones after it |
//! | `skipper.rs` | the side of a scan |
//!
//! The *clock* counts the entries that spans have come to cover, and stamps each new span. A scan reads the clock before it
//! takes its view, and ignores later spans: their keys may be alive in that view.
//!
//! Invariant: in every state of the engine since its stamp, a span holds only markers, and tombstones up to its greatest ID.

mod editor;
mod map;
mod skipper;
#[cfg(test)]
mod tests;

use self::editor::EditorState;
use self::map::{DeadSpan, SpanMap};
use crate::{Error, Span};
use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use std::sync::atomic::{AtomicU64, Ordering};

pub(super) use self::editor::{BulkLoadSeedPicker, DeadSpanEditor};
pub(super) use self::skipper::DeadSpanSkipper;

/// Keys with their values in scan order; a deletion marker has no value.
pub(super) type RawEntries<'a> = Box<dyn Iterator<Item = Result<(Bytes, Option<Bytes>), Error>> + 'a>;

/// Dead spans with their first keys, ascending.
pub(super) type SpanList = Vec<(Vec<u8>, DeadSpan)>;

/// An engine that keeps dead spans.
pub(super) trait DeadSpanHost: Sync {
    fn dead_spans(&self) -> &DeadSpans;

    /// The newest entries of Data in `span`, which is not empty.
    fn entries(&self, span: &Span, reverse: bool) -> RawEntries<'_>;
}

/// The dead spans of an engine.
#[derive(Debug)]
pub(super) struct DeadSpans {
    /// Held by an [`DeadSpanEditor`], and taken before `map`.
    upkeep: Mutex<EditorState>,
    /// Never held while the engine is read.
    map: RwLock<SpanMap>,
    clock: AtomicU64,
    /// The number of entries that cost about as much as a seek. Fewer get no span of their own.
    min_entries: u64,
    max_bytes: u64,
}

impl DeadSpans {
    /// Begins with spans that hold for the engine's present state.
    pub(super) fn new(min_entries: u64, max_bytes: u64, spans: SpanList) -> DeadSpans {
        let clock = spans.iter().map(|(_, span)| span.stamp).max().unwrap_or(0);
        let mut map = SpanMap::default();
        spans.into_iter().for_each(|(start, span)| map.insert(start, span));
        map.shrink_to_budget(max_bytes);
        DeadSpans { upkeep: Mutex::default(), map: RwLock::new(map), clock: clock.into(), min_entries, max_bytes }
    }

    pub(super) fn clock(&self) -> u64 {
        self.clock.load(Ordering::Acquire)
    }

    /// The spans that hold for every state of the engine since the clock showed `clock`.
    pub(super) fn as_of(&self, clock: u64) -> SpanList {
        let map = self.map.read();
        let old = map.starting_from(&[]).filter(|(_, span)| span.stamp <= clock);
        old.map(|(start, span)| (start.clone(), span.clone())).collect()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.map.read().bytes()
    }
}

/// The ID of a tombstone, 0 for a deletion marker, and `None` for a live value.
#[inline]
fn deletion_id(value: Option<&[u8]>) -> Option<u64> {
    let Some(value) = value else { return Some(0) };
    match value.split_first_chunk() {
        Some((id, [0])) => Some(u64::from_be_bytes(*id)),
        _ => None,
    }
}

/// Whether `next` is the least key above `key`.
fn is_successor(key: &[u8], next: &[u8]) -> bool {
    next.strip_suffix(&[0]) == Some(key)
}
