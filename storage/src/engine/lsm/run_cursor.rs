//! The [`PairCursor`] of a long scan. It lends the rows of the first lane in runs, as far as no other lane has a key.
//!
//! A lane that has entered a cached segment lends slices of it, however short. Other lanes lend rows of their blocks. Where
//! those runs are too short to pay, the cursor lends pairs, and searches for a run only now and then.

use super::cursor::{MergeCursor, MergeInput, MergeInputCursor};
use super::runs::{RunLimits, SegmentWalk, read_block_rows, visible_row};
use super::table::BlockAdmission;
use crate::engine::segment::SegmentCache;
use crate::engine::{PairCursor, Run, RunKinds, Segment};
use crate::{Error, Span};
use std::ops::Range;
use std::sync::Arc;

/// Entering and leaving a segment costs about as much as decoding ten rows, so a walk needs more to be worth it.
const MIN_WALK_ROWS: usize = 16;
/// A shorter run of a block counts as a failed search.
const MIN_BLOCK_RUN_ROWS: usize = 4;
/// After so many failed searches in a row, the cursor searches only at every 31st entry. That number is prime, so that
/// lanes which take turns are all searched.
const MAX_FAILED_RUN_SEARCHES: u64 = 6;
const ENTRIES_BETWEEN_RUN_SEARCHES: u8 = 30;

/// A cursor for one long span; see the head of this file.
pub(super) struct RunCursor<'a> {
    cursor: MergeCursor<'a>,
    segments: &'a Arc<SegmentCache>,
    /// The rows of a run have IDs below this.
    id_limit: u64,
    /// The positions of the rows that were lent last.
    rows: Vec<Range<usize>>,
    /// The searches since the last run.
    failed_searches: u64,
    /// The entries to lend singly before the next search for a run.
    pause: u8,
}

impl<'a> RunCursor<'a> {
    pub(super) fn new(cursor: MergeCursor<'a>, segments: &'a Arc<SegmentCache>, id_limit: u64) -> RunCursor<'a> {
        let cursor = cursor.with_admission(BlockAdmission::OnSecondMiss);
        RunCursor { cursor, segments, id_limit, rows: Vec::new(), failed_searches: 0, pause: 0 }
    }

    /// The longest run that begins with the entry of the first lane, which has a value.
    #[inline(never)]
    fn search_run(&mut self, kinds: RunKinds) -> Result<Run<'_>, Error> {
        let [lane, others @ ..] = &mut self.cursor.lanes[..] else { unreachable!("the entry is in the first lane") };
        let limits = RunLimits { bound: others.first().map(|next| &next.entry.key[..]), id_limit: self.id_limit };
        self.pause = 0;

        // Enter a cached segment, or leave one that is of no use to the reader.
        match &lane.walk {
            None if kinds.segments => lane.walk = lane.enter_segment(self.segments, self.id_limit).map(Box::new),
            Some(walk) if !kinds.segments || walk.segment.is_refused() => {
                let key = lane.entry.key.clone();
                if !lane.end_walk(&key)? || lane.entry.key != key {
                    return Err(Error::Damaged("a table lacks a row of its segment".into()));
                }
            }
            _ => {}
        }
        if let Some(walk) = &mut lane.walk {
            self.failed_searches = 0;
            return Ok(walk.take_run(limits.bound));
        }

        // Or else lend rows of the block.
        let value = lane.entry.value.clone().unwrap_or_default();
        self.rows.clear();
        if kinds.rows
            && let Some(first_row) = visible_row(&lane.entry.block, value.clone(), self.id_limit)
        {
            self.rows.push(first_row);
            lane.read_rows(limits, &mut self.rows);
        }
        self.failed_searches = if self.rows.len() >= MIN_BLOCK_RUN_ROWS { 0 } else { self.failed_searches + 1 };
        if self.failed_searches >= MAX_FAILED_RUN_SEARCHES {
            self.pause = ENTRIES_BETWEEN_RUN_SEARCHES;
        }
        let entry = &lane.entry;
        Ok(match &self.rows[..] {
            [] | [_] => Run::Pair(&entry.key, &entry.block[value]),
            rows => Run::Rows { block: &entry.block, rows, last_key: &entry.key },
        })
    }
}

impl PairCursor for RunCursor<'_> {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        Ok(self.next_run(RunKinds::default())?.map(|run| {
            let Run::Pair(key, value) = run else { unreachable!("no other kind was asked for") };
            (key, value)
        }))
    }

    fn next_run(&mut self, kinds: RunKinds) -> Result<Option<Run<'_>>, Error> {
        let Some((_, value)) = self.cursor.next_value(None)? else { return Ok(None) };
        if let Some(lane) = self.cursor.current_lane()
            && (self.pause == 0 || lane.walk.is_some())
        {
            return self.search_run(kinds).map(Some);
        }
        self.pause = self.pause.saturating_sub(1);
        let entry = self.cursor.current_entry();
        Ok(Some(Run::Pair(&entry.key, &entry.block[value])))
    }
}

impl MergeInput {
    /// A walk from the current entry, if that is a plain row in a cached segment whose IDs are all below `id_limit`.
    fn enter_segment(&mut self, cache: &Arc<SegmentCache>, id_limit: u64) -> Option<SegmentWalk> {
        if matches!(self.input, MergeInputCursor::List(_)) {
            return None;
        }
        visible_row(&self.entry.block, self.entry.value.clone()?, id_limit)?;
        let key = &self.entry.key;
        let lane = self.segment.get_or_insert_default();
        let is_usable = |segment: &&Arc<Segment>| segment.greatest_id() < id_limit && !segment.is_refused();
        let (segment, rows) = match &self.input {
            MergeInputCursor::Tables(tables) => {
                let position = tables.position()?;
                let segment = lane.in_table(cache, &position, key).filter(is_usable)?;
                (segment, segment.rows_from(key, position.end)?)
            }
            MergeInputCursor::Blocks { current: Some(part @ (block, places, _)), .. } => {
                let segment = lane.in_block(cache, part).filter(is_usable)?;
                (segment, segment.rows_from(key, &Span::point(block.key(places.end - 1)).end)?)
            }
            _ => return None,
        };
        (rows.len() >= MIN_WALK_ROWS).then(|| SegmentWalk::new(segment.clone(), rows))
    }

    /// Advances over the next plain rows of the current block within the `limits`, and appends their positions.
    fn read_rows(&mut self, limits: RunLimits<'_>, rows: &mut Vec<Range<usize>>) {
        match &mut self.input {
            MergeInputCursor::Tables(tables) => tables.read_rows(&mut self.entry, limits, rows),
            MergeInputCursor::Blocks { current: Some(part), .. } => {
                read_block_rows(part, &mut self.entry, limits, rows)
            }
            _ => {}
        }
    }
}
