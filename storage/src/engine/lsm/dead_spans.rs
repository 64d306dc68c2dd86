//! The [dead spans](crate::engine::dead_spans) of the engine on disk: their file, and the scan that skips them.
//!
//! The file names the batch for which its spans hold, and is written after the flush of that batch is durable. Only a flush or
//! an ingest brings new values into the tables, and each raises the manifest's batch. So a stale file is recognized, even if a
//! release that ignores it has run in between. The spans of later batches return when the Raft log is replayed.

use super::cursor::{MergeCursor, MergeInputEntry};
use super::files::{encode_side_file, read_side_file};
use super::memtable::{Memtable, MemtableKey};
use super::scan::{self, VersionedWrite};
use super::{Layers, LsmEngine, OpenView};
use crate::engine::Pair;
use crate::engine::dead_spans::{DeadSpanHost, DeadSpanSkipper, DeadSpans, RawEntries, SpanList};
use crate::sorted::MergeIter;
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::path::Path;
use std::sync::Arc;

const DEAD_SPANS_FILE: &str = "dead-spans";
/// The greatest memory of the spans. Each flush writes them all.
const MAX_DEAD_SPAN_BYTES: u64 = 16 << 20;

/// The part of the cache that the spans may take.
pub(super) fn dead_span_budget(cache_bytes: u64) -> u64 {
    (cache_bytes / 16).min(MAX_DEAD_SPAN_BYTES)
}

/// The stored spans, if they are those of `batch`.
pub(super) fn load(directory: &Path, batch: u64) -> SpanList {
    let stored: Option<(u64, SpanList)> = read_side_file(&directory.join(DEAD_SPANS_FILE));
    stored.filter(|(flushed, _)| *flushed == batch).map(|(_, spans)| spans).unwrap_or_default()
}

impl LsmEngine {
    /// Stores the spans that held when a memtable was sealed, after its flush.
    pub(super) fn store_dead_spans(&self, flushed: &Memtable) {
        let (path, spans) = (self.path.join(DEAD_SPANS_FILE), self.dead_spans.as_of(flushed.sealed_at()));
        if spans.is_empty() && !path.exists() {
            return;
        }
        if let Err(error) = std::fs::write(path, encode_side_file(&(flushed.newest_batch(), spans))) {
            tracing::debug!(%error, "the dead spans were not stored");
        }
    }

    pub(super) fn merge_cursor(&self, span: &Span, needed_from: u64) -> MergeCursor<'_> {
        MergeCursor::new(SpanSkippingView::new(self, span, false, needed_from), span)
    }
}

impl DeadSpanHost for LsmEngine {
    fn dead_spans(&self) -> &DeadSpans {
        &self.dead_spans
    }

    /// The parts need no common view, since no batch is written while an editor reads.
    fn entries(&self, span: &Span, reverse: bool) -> RawEntries<'_> {
        let (layers, mut rest) = (self.layers(), span.clone());
        // Opening a scan lists all tables of its span, which here may be most of the engine.
        let parts = std::iter::from_fn(move || -> Option<Box<dyn Iterator<Item = _>>> {
            let part = layers.tables.take_next_subspan(Keyspace::Data, &mut rest, reverse)?;
            if reverse {
                return Some(Box::new(scan::entries(&layers, u64::MAX, Keyspace::Data, &part, true)));
            }
            // New tombstones mostly lie over their rows, which this cursor passes without a copy.
            let mut cursor = self.merge_cursor(&part, 0);
            let next = move || cursor.next_entry().map(|entry| entry.map(MergeInputEntry::to_owned_write)).transpose();
            Some(Box::new(std::iter::from_fn(next)))
        });
        Box::new(parts.flatten().map(|entry| entry.map(|(key, written)| (key, written.value))))
    }
}

/// The view of a scan that skips dead spans, and the seek that it still has to make.
///
/// A seek searches every table and memtable. So it is put off while single keys lie between the spans, as the few rows that
/// stay in a queue do: a lookup finds such a key in one table.
pub(super) struct SpanSkippingView<'a> {
    pub(super) layers: Arc<Layers>,
    pub(super) view: OpenView,
    skipper: DeadSpanSkipper<'a>,
    /// The bound to which the scan has to seek.
    target: Option<Vec<u8>>,
    /// The bound of the span towards which the scan moves.
    far: MemtableKey,
    reverse: bool,
}

impl<'a> SpanSkippingView<'a> {
    fn new(engine: &'a LsmEngine, span: &Span, reverse: bool, needed_from: u64) -> SpanSkippingView<'a> {
        let skipper = DeadSpanSkipper::new(engine, reverse, needed_from);
        let layers = engine.layers();
        let far = MemtableKey::from_slice(if reverse { &span.start } else { &span.end });
        SpanSkippingView { layers, view: engine.views.open(&engine.visible), skipper, target: None, far, reverse }
    }

    /// Takes note of the scan's next entry. Returns whether a seek is due that skips it.
    #[inline]
    pub(super) fn should_skip(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        let Some(bound) = self.skipper.visit(key, value) else { return false };
        self.target = Some(bound);
        true
    }

    pub(super) fn is_seek_due(&self) -> bool {
        self.target.is_some()
    }

    /// The next pair below `end` that is found without the seek, which then goes further.
    pub(super) fn next_without_seek(&mut self, end: Option<&[u8]>) -> Result<Option<(Vec<u8>, Bytes)>, Error> {
        while let Some((key, behind)) = self.target.as_ref().and_then(|target| self.skipper.hop_over_single_key(target))
        {
            let is_within = if self.reverse { *key >= *self.far } else { *key < *end.unwrap_or(&self.far) };
            if !is_within {
                break;
            }
            self.target = Some(behind);
            if let Some(value) = self.layers.get_in(&self.view, Keyspace::Data, &key)? {
                return Ok(Some((key, value)));
            }
        }
        Ok(None)
    }

    /// Takes the seek that is due. Returns the rest of the scan's span, unless that is empty.
    pub(super) fn take_seek(&mut self) -> Option<Span> {
        let (near, far) = (self.target.take()?, self.far.to_vec());
        let rest = if self.reverse { Span::new(far, near) } else { Span::new(near, far) };
        (rest.start < rest.end).then_some(rest)
    }
}

/// A descending scan of Data that skips dead spans. It is opened again at each seek.
pub(super) struct DescendingLiveScan<'a> {
    live: SpanSkippingView<'a>,
    /// `None` after a seek beyond the end.
    entries: Option<MergeIter<'static, VersionedWrite>>,
}

impl<'a> DescendingLiveScan<'a> {
    /// `span` is not empty.
    pub(super) fn new(engine: &'a LsmEngine, span: &Span, needed_from: u64) -> DescendingLiveScan<'a> {
        let mut scan =
            DescendingLiveScan { live: SpanSkippingView::new(engine, span, true, needed_from), entries: None };
        scan.entries = Some(scan.open(span));
        scan
    }

    fn open(&self, span: &Span) -> MergeIter<'static, VersionedWrite> {
        scan::entries(&self.live.layers, self.live.view.batch, Keyspace::Data, span, true)
    }
}

impl Iterator for DescendingLiveScan<'_> {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if self.live.is_seek_due() {
                if let Some(pair) = self.live.next_without_seek(None).transpose() {
                    return Some(pair.map(|(key, value)| (key.into(), value)));
                }
                self.entries = self.live.take_seek().map(|rest| self.open(&rest));
            }
            let (key, VersionedWrite { value, .. }) = match self.entries.as_mut()?.next()? {
                Ok(entry) => entry,
                Err(error) => return Some(Err(error)),
            };
            if !self.live.should_skip(&key, value.as_deref())
                && let Some(value) = value
            {
                return Some(Ok((key, value)));
            }
        }
    }
}
