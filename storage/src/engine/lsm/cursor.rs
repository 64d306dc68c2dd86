//! The ascending cursor over the memtables and tables of Data: values stay in their blocks.
//!
//! ```text
//!   lane   one sorted source, positioned at an entry: a run of tables, a row of a memtable's blocks, or a skip list
//!   lanes  sorted by their keys; the first yields its entry, advances, and sinks to its new position
//! ```
//! Where sources do not interleave, an entry costs one comparison. So does a seek, for each lane that is already past
//! its key. In a long scan most entries cost none, since the first lane lends them in runs (`run_cursor.rs`).
//!
//! Invariant: of two tables with one key, the one that a lookup asks first has the later batch. So this cursor, which goes by
//! that order, and the merge of `scan.rs`, which goes by batches, choose the same version.
//! Invariant: no two lanes are at the same key. The older one advances as soon as they meet.

use super::dead_spans::SpanSkippingView;
use super::memtable::MemtableIter;
use super::runs::{LaneSegment, SegmentWalk};
use super::scan::VersionedWrite;
use super::table::{BlockAdmission, TableCursor};
use crate::engine::{Pair, SpanCursor};
use crate::sorted::SortedBlock;
use crate::{Error, Keyspace, Span, invariant};
use bytes::{Bytes, BytesMut};
use std::cmp::{Ordering, Reverse};
use std::ops::Range;

/// The keys that a cursor returns share buffers, since an allocation for each costs a short scan more than finding its rows.
/// A buffer has room for so many keys like its first, up to so many bytes.
const KEYS_PER_BUFFER: usize = 32;
const MAX_KEY_BUFFER_BYTES: usize = 1 << 10;

/// The current entry of a lane.
#[derive(Default)]
pub(super) struct MergeInputEntry {
    pub key: Vec<u8>,
    pub batch: u64,
    /// The block that holds the value.
    pub block: Bytes,
    /// The value's position in the block; `None` if the key was deleted.
    pub value: Option<Range<usize>>,
}

impl MergeInputEntry {
    /// The key and the write as owned values; the value shares the block.
    pub(super) fn to_owned_write(&self) -> (Bytes, VersionedWrite) {
        let value = self.value.clone().map(|value| self.block.slice(value));
        (Bytes::copy_from_slice(&self.key), VersionedWrite { batch: self.batch, value })
    }
}

/// Pairs of a block that a memtable keeps, with the batch that wrote them.
pub(super) type BlockPart = (SortedBlock, Range<usize>, u64);

pub(super) enum MergeInputCursor {
    Tables(TableCursor),
    Blocks { current: Option<BlockPart>, rest: std::vec::IntoIter<BlockPart> },
    List(Box<MemtableIter>),
}

pub(super) struct MergeInput {
    pub entry: MergeInputEntry,
    pub input: MergeInputCursor,
    /// Made by the first search for a segment, so that lanes stay small.
    pub segment: Option<Box<LaneSegment>>,
    /// While it is set, `entry` has the key of a plain row, but the value of an earlier one.
    pub walk: Option<Box<SegmentWalk>>,
    /// 0 for a memtable. Of two runs of tables, the one with older versions has the greater depth.
    depth: usize,
}

impl MergeInput {
    /// Of two lanes at one key, the one with the greater result has the newer version. A walk knows no batch of a table's row.
    fn recency(&self) -> (Reverse<usize>, u64) {
        (Reverse(self.depth), self.entry.batch)
    }

    /// Moves to the next entry; `false` at the end.
    #[inline]
    fn advance(&mut self) -> Result<bool, Error> {
        if self.walk.is_some() {
            return self.advance_walk(None);
        }
        let entry = &mut self.entry;
        match &mut self.input {
            MergeInputCursor::Tables(tables) => tables.advance(entry),
            MergeInputCursor::Blocks { current, rest } => loop {
                if let Some((block, places, _)) = current
                    && let Some(place) = places.next()
                {
                    entry.key.clear();
                    entry.key.extend_from_slice(block.key(place));
                    entry.value = Some(block.value_range(place));
                    return Ok(true);
                }
                *current = rest.next();
                let Some((block, _, batch)) = current else { return Ok(false) };
                (entry.block, entry.batch) = (block.bytes().clone(), *batch);
            },
            MergeInputCursor::List(list) => Ok(list.advance(entry)),
        }
    }

    /// Moves from an entry below `key` to the first that is not; `false` at the end.
    fn advance_to(&mut self, key: &[u8]) -> Result<bool, Error> {
        if self.walk.is_some() {
            return self.advance_walk(Some(key));
        }
        match &mut self.input {
            MergeInputCursor::Tables(tables) => tables.skip_to(&mut self.entry, key)?,
            MergeInputCursor::Blocks { current, rest } => {
                while let Some((block, places, batch)) = current {
                    places.start = places.start.max(block.count_below(key));
                    if places.start < places.end {
                        (self.entry.block, self.entry.batch) = (block.bytes().clone(), *batch);
                        break;
                    }
                    *current = rest.next();
                }
            }
            MergeInputCursor::List(walk) => walk.skip_to(key),
        }
        while self.advance()? {
            if self.entry.key.as_slice() >= key {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Moves a lane that walks over a segment to its next entry that is not below `least`; `false` at the end.
    #[inline(never)]
    fn advance_walk(&mut self, least: Option<&[u8]>) -> Result<bool, Error> {
        let Some(walk) = &mut self.walk else { unreachable!("the lane walks") };
        if walk.advance(least, &mut self.entry.key) {
            return Ok(true);
        }
        let end = walk.end_key();
        self.end_walk(least.map_or(&end[..], |least| least.max(&end)))
    }

    /// Returns to the blocks, at the first entry that is not below `key`, which is above the first of the walk.
    pub(super) fn end_walk(&mut self, key: &[u8]) -> Result<bool, Error> {
        if let Some(walk) = self.walk.take() {
            self.entry.key = walk.cursor_key;
        }
        self.advance_to(key)
    }
}

/// The newest entries of a span of Data as of a view.
pub(super) struct MergeCursor<'a> {
    pub lanes: Vec<MergeInput>,
    /// Lanes that have not read their first entry. The runs of tables come last, the newest first.
    unread: Vec<MergeInputCursor>,
    /// Whether the entry of the first lane has been returned or skipped.
    is_taken: bool,
    live: SpanSkippingView<'a>,
    /// The current entry, if it was looked up between two dead spans.
    lone: MergeInputEntry,
}

impl<'a> MergeCursor<'a> {
    pub(super) fn new(live: SpanSkippingView<'a>, span: &Span) -> MergeCursor<'a> {
        let SpanSkippingView { layers, view, .. } = &live;
        let mut unread = Vec::new();
        if span.start < span.end {
            for memtable in layers.sealed.iter().chain([&layers.active]) {
                let (rows, list) = memtable.cursor_inputs(Keyspace::Data, span, view.batch);
                unread.extend(
                    rows.into_iter().map(|row| MergeInputCursor::Blocks { current: None, rest: row.into_iter() }),
                );
                unread.push(MergeInputCursor::List(list));
            }
            let runs = layers.tables.runs(Keyspace::Data, span);
            unread.extend(runs.into_iter().map(|run| MergeInputCursor::Tables(TableCursor::new(run))));
        }
        MergeCursor { lanes: Vec::new(), unread, is_taken: false, live, lone: MergeInputEntry::default() }
    }

    /// Sets when the cache takes the blocks that the cursor reads.
    pub(super) fn with_admission(mut self, admission: BlockAdmission) -> MergeCursor<'a> {
        for input in &mut self.unread {
            if let MergeInputCursor::Tables(tables) = input {
                tables.admission = admission;
            }
        }
        self
    }

    /// The lane of the entry that was returned last; `None` if that was looked up between two dead spans.
    #[inline]
    pub(super) fn current_lane(&self) -> Option<&MergeInput> {
        if self.live.is_seek_due() { None } else { self.lanes.first() }
    }

    /// The entry that was returned last.
    #[inline]
    pub(super) fn current_entry(&self) -> &MergeInputEntry {
        self.current_lane().map_or(&self.lone, |lane| &lane.entry)
    }

    /// Reads the first entry of each lane.
    #[inline(never)]
    fn start(&mut self) -> Result<(), Error> {
        while let Some(input) = self.unread.pop() {
            let depth = if matches!(input, MergeInputCursor::Tables(_)) { self.unread.len() + 1 } else { 0 };
            let mut lane = MergeInput { entry: MergeInputEntry::default(), input, segment: None, walk: None, depth };
            if lane.advance()? {
                self.lanes.insert(0, lane);
                self.sift_down_first()?;
            }
        }
        Ok(())
    }

    /// Drops all entries that are still to come.
    #[cold]
    fn close(&mut self) {
        self.lanes.clear();
        self.unread.clear();
        self.live.take_seek();
    }

    #[inline]
    fn advance_first(&mut self) -> Result<(), Error> {
        let [first, rest @ ..] = self.lanes.as_mut_slice() else { return Ok(()) };
        if !first.advance()? {
            self.lanes.remove(0);
        } else if rest.first().is_some_and(|second| first.entry.key >= second.entry.key) {
            self.sift_down_first()?;
        }
        Ok(())
    }

    /// Moves all lanes to their first entries at or after `key`.
    fn seek(&mut self, key: &[u8]) -> Result<(), Error> {
        while let Some(first) = self.lanes.first_mut().filter(|first| *first.entry.key < *key) {
            if first.advance_to(key)? {
                self.sift_down_first()?;
            } else {
                self.lanes.remove(0);
            }
        }
        self.is_taken = false;
        Ok(())
    }

    /// Makes the seek over dead spans that is due.
    fn skip_dead_spans(&mut self) -> Result<(), Error> {
        let Some(rest) = self.live.take_seek() else {
            self.lanes.clear();
            return Ok(());
        };
        self.seek(&rest.start)
    }

    /// Moves to the next entry that has a value and is not skipped. Returns it with the position of that value.
    #[inline]
    pub(super) fn next_value(&mut self, end: Option<&[u8]>) -> Result<Option<(&MergeInputEntry, Range<usize>)>, Error> {
        loop {
            if self.live.is_seek_due() {
                if let Some(pair) = self.live.next_without_seek(end)? {
                    (self.lone.key, self.lone.block) = pair;
                    return Ok(Some((&self.lone, 0..self.lone.block.len())));
                }
                self.skip_dead_spans()?;
            } else if std::mem::take(&mut self.is_taken) {
                self.advance_first()?;
            } else if !self.unread.is_empty() {
                self.start()?;
            }
            let first = self.lanes.first().filter(|first| end.is_none_or(|end| *first.entry.key < *end));
            let Some(MergeInput { entry, .. }) = first else { return Ok(None) };
            self.is_taken = true;
            if !self.live.should_skip(&entry.key, entry.value.clone().map(|value| &entry.block[value]))
                && let Some(value) = entry.value.clone()
            {
                return Ok(Some((&self.lanes[0].entry, value)));
            }
        }
    }

    /// Moves to the next entry, even if it is a deletion or lies in a dead span.
    pub(super) fn next_entry(&mut self) -> Result<Option<&MergeInputEntry>, Error> {
        let moved = if std::mem::replace(&mut self.is_taken, true) { self.advance_first() } else { self.start() };
        moved.inspect_err(|_| self.close())?;
        Ok(self.lanes.first().map(|first| &first.entry))
    }

    /// Moves the first lane to its sorted position among the others.
    fn sift_down_first(&mut self) -> Result<(), Error> {
        let mut at = 0;
        while let [lane, next, ..] = &mut self.lanes[at..] {
            match lane.entry.key.cmp(&next.entry.key) {
                Ordering::Less => break,
                Ordering::Greater => {
                    std::mem::swap(lane, next);
                    at += 1;
                }
                Ordering::Equal => {
                    // The older lane moves on. If that is the second, the first has found its place.
                    if lane.recency() > next.recency() {
                        at += 1;
                    }
                    if !self.lanes[at].advance()? {
                        self.lanes.remove(at);
                        break;
                    }
                }
            }
        }
        invariant!(self.lanes.is_sorted_by(|lane, next| lane.entry.key < next.entry.key), "lanes are out of order");
        Ok(())
    }
}

/// A cursor that returns owned pairs, and may jump from span to span. It ends after the first error.
pub(super) struct SeekingCursor<'a> {
    cursor: MergeCursor<'a>,
    /// The end of the current span; `None` if the cursor reads all that it was opened for.
    end: Option<Vec<u8>>,
    /// The room for further keys.
    keys: BytesMut,
}

impl<'a> SeekingCursor<'a> {
    pub(super) fn new(cursor: MergeCursor<'a>, end: Option<Vec<u8>>) -> SeekingCursor<'a> {
        SeekingCursor { cursor, end, keys: BytesMut::new() }
    }
}

impl SpanCursor for SeekingCursor<'_> {
    fn seek(&mut self, span: &Span) -> Result<(), Error> {
        self.end.get_or_insert_default().clone_from(&span.end);
        self.cursor.start()?;
        if self.cursor.live.is_seek_due() {
            self.cursor.skip_dead_spans()?;
        }
        self.cursor.seek(&span.start)
    }
}

impl Iterator for SeekingCursor<'_> {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let (entry, value) = match self.cursor.next_value(self.end.as_deref()) {
            Ok(next) => next?,
            Err(error) => {
                self.cursor.close();
                return Some(Err(error));
            }
        };
        if self.keys.capacity() < entry.key.len() {
            self.keys = BytesMut::with_capacity((entry.key.len() * KEYS_PER_BUFFER).min(MAX_KEY_BUFFER_BYTES));
        }
        self.keys.extend_from_slice(&entry.key);
        Some(Ok((self.keys.split().freeze(), entry.block.slice(value))))
    }
}
