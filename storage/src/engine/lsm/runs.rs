//! The [runs](crate::engine::Run) of a lane: the rows that follow its current entry before any other lane has a key.
//!
//! ```text
//!   table file       │ blocks that begin in the first 64 KiB │ in the second │ ...      one segment each
//!   memtable block   │ the first 1,024 pairs │ the next │ ...
//! ```
//! A lane finds the first row of a cached segment in its blocks. From there it walks over the segment's keys, and after the
//! last it seeks past them. So it reads one block of the segment, however many rows of other lanes lie in between. Without a
//! segment, a run ends with its block at the latest.

use super::cursor::{BlockPart, MergeInputEntry};
use super::table::{BlockAdmission, Table, TableCursor, TablePosition};
use crate::engine::Run;
use crate::engine::segment::{
    EntryVisitor, Segment, SegmentCache, SegmentEntries, SegmentName, SegmentOrigin, split_plain_row,
};
use crate::sorted::SortedBlock;
use crate::{Error, Span};
use std::ops::Range;
use std::sync::Arc;

/// The pairs of a segment of a memtable's block, and the most of a run in such a block.
const BLOCK_SEGMENT_PAIRS: usize = 1_024;
const MAX_BLOCK_RUN_PAIRS: usize = 32;

/// The limits of a run.
#[derive(Clone, Copy)]
pub(super) struct RunLimits<'a> {
    /// Its keys are below this one, which is the next key of another lane.
    pub bound: Option<&'a [u8]>,
    /// Its rows have IDs below this.
    pub id_limit: u64,
}

/// The segment in which a lane is, so that the cache is asked once for each.
#[derive(Default)]
pub(super) struct LaneSegment {
    /// The origin, and the position of the segment in it.
    place: Option<(SegmentOrigin, u64)>,
    segment: Option<Arc<Segment>>,
}

impl LaneSegment {
    /// The cached segment around a plain row of a table.
    pub(super) fn in_table(
        &mut self,
        cache: &Arc<SegmentCache>,
        position: &TablePosition<'_>,
        key: &[u8],
    ) -> Option<&Arc<Segment>> {
        let origin = SegmentOrigin::Table(position.table.id);
        let number = position.segment_number();
        if self.place.replace((origin, number)) != Some((origin, number)) {
            let entries = Box::new(TableSegment { table: position.table.clone(), number });
            let name = SegmentName::new(origin, &number.to_le_bytes());
            self.segment = cache.open(name, (key, position.block_offset), entries).map(Arc::new);
        }
        self.segment.as_ref()
    }

    /// The cached segment around the current pair of a memtable's block.
    pub(super) fn in_block(&mut self, cache: &Arc<SegmentCache>, part: &BlockPart) -> Option<&Arc<Segment>> {
        let (block, places, batch) = part;
        let first = (places.start - 1) / BLOCK_SEGMENT_PAIRS * BLOCK_SEGMENT_PAIRS;
        // A batch may write several blocks. The cursor keeps them alive, so the addresses of their keys differ.
        let origin = SegmentOrigin::Batch(*batch);
        let first_key = block.key(first);
        let place = (origin, first_key.as_ptr().addr() as u64);
        if self.place.replace(place) != Some(place) {
            let end = block.count().min(first + BLOCK_SEGMENT_PAIRS);
            let entries = Box::new(BlockSegment { block: block.clone(), end });
            // No batch writes a key twice.
            let name = SegmentName::new(origin, first_key);
            self.segment = cache.open(name, (block.key(places.start - 1), 0), entries).map(Arc::new);
        }
        self.segment.as_ref()
    }
}

/// The position of a lane that walks over the keys of a segment, while its cursor stays behind in the blocks.
pub(super) struct SegmentWalk {
    pub segment: Arc<Segment>,
    /// The current row, and those after it up to an interruption or the end of the lane's span.
    rows: Range<usize>,
    /// The key at which the cursor has stayed. It needs that to read on.
    pub cursor_key: Vec<u8>,
}

impl SegmentWalk {
    /// A walk over `rows`, which begins where the cursor is.
    pub(super) fn new(segment: Arc<Segment>, rows: Range<usize>) -> SegmentWalk {
        SegmentWalk { cursor_key: segment.key(rows.start), segment, rows }
    }

    /// The run from the current row up to `bound`. Its last row becomes the current one.
    pub(super) fn take_run(&mut self, bound: Option<&[u8]>) -> Run<'static> {
        let Range { start, end } = self.rows;
        let end = bound.map_or(end, |bound| self.segment.seek(start + 1..end, bound));
        let end = start + self.segment.run_length(end - start);
        self.rows.start = end - 1;
        Run::Segment(self.segment.clone(), start..end)
    }

    /// Moves to the next row that is not below `least`, and puts its key into `key`; `false` if there is none.
    pub(super) fn advance(&mut self, least: Option<&[u8]>, key: &mut Vec<u8>) -> bool {
        let later = self.rows.start + 1..self.rows.end;
        self.rows.start = least.map_or(later.start, |least| self.segment.seek(later, least));
        if self.rows.is_empty() {
            return false;
        }
        self.segment.copy_key(self.rows.start, key);
        true
    }

    /// The least key above those of its rows.
    pub(super) fn end_key(&self) -> Vec<u8> {
        Span::point(&self.segment.key(self.rows.end - 1)).end
    }
}

/// Advances a lane over the next plain rows of a memtable's block within the `limits`, and appends their positions.
pub(super) fn read_block_rows(
    (block, places, _): &mut BlockPart,
    entry: &mut MergeInputEntry,
    limits: RunLimits<'_>,
    rows: &mut Vec<Range<usize>>,
) {
    let end = places.end.min(places.start + MAX_BLOCK_RUN_PAIRS);
    let near_bound = limits.bound.filter(|bound| block.key(end - 1) >= *bound);
    while places.start < end && near_bound.is_none_or(|bound| block.key(places.start) < bound) {
        let value = block.value_range(places.start);
        let Some(row) = visible_row(block.bytes(), value, limits.id_limit) else { break };
        rows.push(row);
        places.start += 1;
    }
    block.key(places.start - 1).clone_into(&mut entry.key);
}

/// The position of the row in a value, if it is a plain row with an ID below `id_limit`.
#[inline]
pub(super) fn visible_row(block: &[u8], value: Range<usize>, id_limit: u64) -> Option<Range<usize>> {
    let (id, row) = split_plain_row(block.get(value.clone())?)?;
    (id < id_limit).then_some(value.end - row.len()..value.end)
}

struct TableSegment {
    table: Arc<Table>,
    number: u64,
}

impl SegmentEntries for TableSegment {
    fn visit(&self, start: &[u8], visitor: EntryVisitor<'_>) -> Result<(), Error> {
        let rest = Span { start: start.to_vec(), ..Span::all() };
        let mut cursor = TableCursor::new(vec![(self.table.clone(), rest)]);
        let mut entry = MergeInputEntry::default();
        cursor.admission = BlockAdmission::OnSecondMiss;
        while cursor.advance(&mut entry)?
            && cursor.position().is_some_and(|position| position.segment_number() == self.number)
            && visitor(&entry.key, entry.value.clone().map(|value| &entry.block[value]))
        {}
        Ok(())
    }
}

struct BlockSegment {
    block: SortedBlock,
    end: usize,
}

impl SegmentEntries for BlockSegment {
    fn visit(&self, start: &[u8], visitor: EntryVisitor<'_>) -> Result<(), Error> {
        for place in self.block.count_below(start)..self.end {
            if !visitor(self.block.key(place), Some(self.block.value(place))) {
                break;
            }
        }
        Ok(())
    }
}
