//! A [`PairCursor`] over memtables and tables: values stay in their blocks.
//!
//! ```text
//!   lane   one sorted source, positioned at an entry: a run of tables, a row of a memtable's blocks, or a skip list
//!   lanes  sorted by their keys; the first yields its entry, advances, and sinks to its new position
//! ```
//! Where sources do not interleave, an entry costs one comparison. So does a seek, for each lane that is already past
//! its key. Most entries cost none, since the first lane lends them in runs (`runs.rs`).
//!
//! Invariant: no two lanes are at the same key. The older one advances as soon as they meet.

use super::dead_spans::SpanSkippingView;
use super::memtable::MemtableIter;
use super::runs::{LaneSegment, read_block_rows, visible_row};
use super::scan::VersionedWrite;
use super::table::BlockAdmission;
use super::table_cursor::TableCursor;
use crate::engine::segment::SegmentCache;
use crate::engine::{Pair, PairCursor, Run, RunKinds, Segment, SpanCursor};
use crate::sorted::SortedBlock;
use crate::{Error, Keyspace, Span, invariant};
use bytes::Bytes;
use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

/// A run of a segment costs about as much as decoding ten rows, so it needs more to be worth it. One of a block costs little.
const MIN_SEGMENT_RUN_ROWS: usize = 16;
const MIN_BLOCK_RUN_ROWS: usize = 4;
/// After so many entries in a row that began no run, the cursor pauses between its searches, so that interleaved lanes and
/// queues rarely pay for them.
const MAX_FAILED_RUN_SEARCHES: u64 = 6;
const ENTRIES_BETWEEN_RUN_SEARCHES: u8 = 15;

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

enum MergeInputCursor {
    Tables(TableCursor),
    Blocks { current: Option<BlockPart>, rest: std::vec::IntoIter<BlockPart> },
    List(Box<MemtableIter>),
}

struct MergeInput {
    entry: MergeInputEntry,
    input: MergeInputCursor,
    /// Made by the first search for a segment, so that lanes stay small.
    segment: Option<Box<LaneSegment>>,
}

impl MergeInput {
    /// Moves to the next entry; `false` at the end.
    #[inline]
    fn advance(&mut self) -> Result<bool, Error> {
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
            MergeInputCursor::List(source) => {
                let Some((key, written)) = source.next().transpose()? else { return Ok(false) };
                entry.key.clear();
                entry.key.extend_from_slice(&key);
                entry.batch = written.batch;
                entry.value = written.value.as_ref().map(|value| 0..value.len());
                entry.block = written.value.unwrap_or_default();
                Ok(true)
            }
        }
    }

    /// Moves from an entry below `key` to the first that is not; `false` at the end.
    fn advance_to(&mut self, key: &[u8]) -> Result<bool, Error> {
        match &mut self.input {
            MergeInputCursor::Tables(tables) => tables.skip_blocks_below(key),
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

    /// The rows of a cached segment from the current entry, which is a plain row, up to `bound`.
    fn find_segment_run(
        &mut self,
        cache: &Arc<SegmentCache>,
        (bound, id_limit): (Option<&[u8]>, u64),
    ) -> Option<(Arc<Segment>, Range<usize>)> {
        let (key, lane) = (&self.entry.key, self.segment.get_or_insert_default());
        let rows_below =
            |segment: &Segment, end: &[u8]| segment.run_from(key, bound.map_or(end, |bound| bound.min(end)));
        let (segment, rows) = match &self.input {
            MergeInputCursor::Tables(tables) => {
                let position = tables.position()?;
                let segment = lane.in_table(cache, &position, key)?;
                (segment, rows_below(segment, position.end)?)
            }
            MergeInputCursor::Blocks { current: Some(part @ (block, places, _)), .. } => {
                let segment = lane.in_block(cache, part)?;
                (segment, rows_below(segment, &Span::point(block.key(places.end - 1)).end)?)
            }
            _ => return None,
        };
        (segment.greatest_id() < id_limit).then(|| (segment.clone(), rows))
    }

    /// Advances over the next plain rows in the current block, if they are below `bound`, and appends their positions.
    fn read_rows(&mut self, limits: (Option<&[u8]>, u64), rows: &mut Vec<Range<usize>>) {
        match &mut self.input {
            MergeInputCursor::Tables(tables) => tables.read_rows(&mut self.entry, limits, rows),
            MergeInputCursor::Blocks { current: Some(part), .. } => {
                read_block_rows(part, &mut self.entry, limits, rows)
            }
            _ => {}
        }
    }
}

/// The newest entries of a span of Data as of a view.
pub(super) struct MergeCursor<'a> {
    lanes: Vec<MergeInput>,
    /// Lanes that have not read their first entry.
    unread: Vec<MergeInputCursor>,
    /// Whether the entry of the first lane has been returned or skipped.
    is_taken: bool,
    /// Set whenever the first lane meets or passes another.
    has_interleaved: bool,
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
        MergeCursor {
            lanes: Vec::new(),
            unread,
            is_taken: false,
            has_interleaved: false,
            live,
            lone: MergeInputEntry::default(),
        }
    }

    #[cold]
    fn start(&mut self) -> Result<(), Error> {
        while let Some(input) = self.unread.pop() {
            self.lanes.insert(0, MergeInput { entry: MergeInputEntry::default(), input, segment: None });
            self.advance_first()?;
        }
        Ok(())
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
    fn next_value(&mut self, end: Option<&[u8]>) -> Result<Option<(&MergeInputEntry, Range<usize>)>, Error> {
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

    /// Moves the first lane to its sorted position among the others.
    fn sift_down_first(&mut self) -> Result<(), Error> {
        self.has_interleaved = true;
        let mut at = 0;
        while let [lane, next, ..] = &mut self.lanes[at..] {
            match lane.entry.key.cmp(&next.entry.key) {
                Ordering::Less => break,
                Ordering::Greater => {
                    std::mem::swap(lane, next);
                    at += 1;
                }
                Ordering::Equal => {
                    if lane.entry.batch > next.entry.batch {
                        std::mem::swap(lane, next);
                    }
                    if !lane.advance()? {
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

/// A cursor for one long span, which lends runs.
pub(super) struct RunCursor<'a> {
    cursor: MergeCursor<'a>,
    segments: &'a Arc<SegmentCache>,
    /// The rows of a run have IDs below this.
    id_limit: u64,
    /// The positions of the rows that were lent last.
    rows: Vec<Range<usize>>,
    /// The searches since the last one that found a run.
    failed_searches: u64,
    /// The entries to lend singly before the next search for a run.
    pause: u8,
}

impl<'a> RunCursor<'a> {
    pub(super) fn new(mut cursor: MergeCursor<'a>, segments: &'a Arc<SegmentCache>, id_limit: u64) -> RunCursor<'a> {
        for input in &mut cursor.unread {
            if let MergeInputCursor::Tables(tables) = input {
                tables.admission = BlockAdmission::OnSecondMiss;
            }
        }
        RunCursor { cursor, segments, id_limit, rows: Vec::new(), failed_searches: 0, pause: 0 }
    }
}

impl PairCursor for RunCursor<'_> {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        Ok(self.cursor.next_value(None)?.map(|(entry, value)| (&entry.key[..], &entry.block[value])))
    }

    fn next_run(&mut self, kinds: RunKinds) -> Result<Option<Run<'_>>, Error> {
        if self.pause > 0 {
            self.pause -= 1;
            // Another pause follows, unless all entries of this one came from one lane.
            if self.pause == 0 && std::mem::take(&mut self.cursor.has_interleaved) {
                self.pause = ENTRIES_BETWEEN_RUN_SEARCHES;
            }
            return Ok(self.next_pair()?.map(|(key, value)| Run::Pair(key, value)));
        }
        // Find the entry with which a run would begin. One between two dead spans was looked up, and is in no lane.
        let Some((_, value)) = self.cursor.next_value(None)? else { return Ok(None) };
        if self.cursor.live.is_seek_due() {
            return Ok(Some(Run::Pair(&self.cursor.lone.key, &self.cursor.lone.block)));
        }
        let [lane, others @ ..] = &mut self.cursor.lanes[..] else { unreachable!("the entry is in the first lane") };
        let limits = (others.first().map(|next| &next.entry.key[..]), self.id_limit);
        self.rows.clear();
        if let Some(first_row) = visible_row(&lane.entry.block, value.clone(), self.id_limit) {
            // Lend a slice of a cached segment, and seek past it.
            if kinds.segments
                && let Some((segment, rows)) = lane.find_segment_run(self.segments, limits)
                && rows.len() >= MIN_SEGMENT_RUN_ROWS
            {
                let run = Run::Segment(segment, rows);
                self.cursor.seek(&run.end_key())?;
                self.failed_searches = 0;
                return Ok(Some(run));
            }
            // Or else lend the rest of the block.
            self.rows.push(first_row);
            if kinds.rows {
                lane.read_rows(limits, &mut self.rows);
            }
        }
        self.failed_searches = if self.rows.len() >= MIN_BLOCK_RUN_ROWS { 0 } else { self.failed_searches + 1 };
        if self.failed_searches >= MAX_FAILED_RUN_SEARCHES {
            (self.pause, self.cursor.has_interleaved) = (ENTRIES_BETWEEN_RUN_SEARCHES, false);
        }
        let entry = &self.cursor.lanes[0].entry;
        Ok(Some(match &self.rows[..] {
            [] | [_] => Run::Pair(&entry.key, &entry.block[value]),
            rows => Run::Rows { block: &entry.block, rows, last_key: &entry.key },
        }))
    }
}

/// A cursor that jumps from span to span.
pub(super) struct SeekingCursor<'a> {
    cursor: MergeCursor<'a>,
    /// The end of the current span.
    end: Vec<u8>,
}

impl<'a> SeekingCursor<'a> {
    pub(super) fn new(cursor: MergeCursor<'a>, end: Vec<u8>) -> SeekingCursor<'a> {
        SeekingCursor { cursor, end }
    }
}

impl SpanCursor for SeekingCursor<'_> {
    fn seek(&mut self, span: &Span) -> Result<(), Error> {
        self.end.clone_from(&span.end);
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
        let next = self.cursor.next_value(Some(&self.end)).transpose()?;
        Some(next.map(|(entry, value)| (Bytes::copy_from_slice(&entry.key), entry.block.slice(value))))
    }
}
