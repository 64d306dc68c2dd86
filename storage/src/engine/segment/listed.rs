//! Segments of the engine in memory, where it stands in for a disk. Listing rows costs as much as decoding them, so a
//! database without a directory has no segments.
//!
//! The cursor lists the next plain rows, and names them by their keys and IDs: a version never changes, so equal names mean
//! equal rows. A list ends after a key whose hash says so. Then a write changes one segment, and not all that follow. A list
//! without a segment is lent in runs, as the blocks of a disk are.

use super::{EntryVisitor, SegmentCache, SegmentEntries, SegmentName, SegmentOrigin, split_plain_row};
use super::{MAX_RUN_BYTES, MAX_RUN_ROWS};
use crate::Error;
use crate::engine::{Pair, PairCursor, Pairs, Run, RunKinds};
use crate::large_value::DATA_HEADER_BYTES;
use std::iter::Peekable;
use std::ops::Range;
use std::sync::Arc;

/// Fewer rows are not worth a segment.
const MIN_LISTED_ROWS: usize = 4;
/// The rows that stand for a block.
const BLOCK_ROWS: usize = 32;
/// One key in two to this power ends a list.
const LIST_END_HASH_BITS: u32 = 10;

/// A cursor over owned pairs, which lends those that it has listed before as segments.
pub(in crate::engine) struct ListingCursor<'a> {
    pairs: Peekable<Pairs<'a>>,
    cache: &'a Arc<SegmentCache>,
    /// The rows of a run have IDs below this.
    id_limit: u64,
    /// The last list, and how many of its pairs have been lent.
    listed: Arc<Vec<Pair>>,
    lent: usize,
    current: Option<Pair>,
    /// The rows of the last run, and their positions in it.
    block: Vec<u8>,
    rows: Vec<Range<usize>>,
}

impl<'a> ListingCursor<'a> {
    pub(in crate::engine) fn new(pairs: Pairs<'a>, cache: &'a Arc<SegmentCache>, id_limit: u64) -> ListingCursor<'a> {
        ListingCursor {
            pairs: pairs.peekable(),
            cache,
            id_limit,
            listed: Arc::default(),
            lent: 0,
            current: None,
            block: Vec::new(),
            rows: Vec::new(),
        }
    }

    /// Lists the next plain rows, and returns their name.
    fn list_rows(&mut self) -> Vec<u8> {
        let is_plain = |pair: &Result<Pair, Error>| {
            pair.as_ref().is_ok_and(|(_, value)| split_plain_row(value).is_some_and(|(id, _)| id < self.id_limit))
        };
        let mut listed = Vec::new();
        let mut name = Vec::new();
        let mut bytes = 0;
        while let Some(Ok((key, value))) = self.pairs.next_if(is_plain) {
            name.extend_from_slice(&(key.len() as u32).to_le_bytes());
            name.extend_from_slice(&key);
            name.extend_from_slice(&value[..size_of::<u64>()]);
            bytes += key.len() + value.len();
            let is_last = ends_list(&key) || listed.len() + 1 == MAX_RUN_ROWS || bytes >= MAX_RUN_BYTES;
            listed.push((key, value));
            if is_last {
                break;
            }
        }
        if !listed.is_empty() {
            self.listed = Arc::new(listed);
            self.lent = 0;
        }
        name
    }

    /// Lends the next rows of the list, which has some left.
    fn lend_block(&mut self) -> Run<'_> {
        let end = self.listed.len().min(self.lent + BLOCK_ROWS);
        self.block.clear();
        self.rows.clear();
        for (_, value) in &self.listed[self.lent..end] {
            let start = self.block.len();
            self.block.extend_from_slice(&value[DATA_HEADER_BYTES..]);
            self.rows.push(start..self.block.len());
        }
        self.lent = end;
        Run::Rows { block: &self.block, rows: &self.rows, last_key: &self.listed[end - 1].0 }
    }
}

impl PairCursor for ListingCursor<'_> {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        let pair = if self.lent < self.listed.len() {
            self.lent += 1;
            self.listed.get(self.lent - 1)
        } else {
            self.current = self.pairs.next().transpose()?;
            self.current.as_ref()
        };
        Ok(pair.map(|(key, value)| (&key[..], &value[..])))
    }

    fn next_run(&mut self, kinds: RunKinds) -> Result<Option<Run<'_>>, Error> {
        if (kinds.rows || kinds.segments) && self.lent == self.listed.len() {
            let name = self.list_rows();
            if kinds.segments
                && self.listed.len() - self.lent >= MIN_LISTED_ROWS
                && let name = SegmentName::new(SegmentOrigin::Versions, &name)
                && let Some(segment) = self.cache.open(name, (&self.listed[0].0, 0), Box::new(self.listed.clone()))
            {
                self.lent = self.listed.len();
                return Ok(Some(Run::Segment(Arc::new(segment), 0..self.lent)));
            }
        }
        if kinds.rows && self.listed.len() - self.lent > 1 {
            return Ok(Some(self.lend_block()));
        }
        Ok(self.next_pair()?.map(|(key, value)| Run::Pair(key, value)))
    }
}

impl SegmentEntries for Arc<Vec<Pair>> {
    fn visit(&self, start: &[u8], visitor: EntryVisitor<'_>) -> Result<(), Error> {
        for (key, value) in &self[self.partition_point(|(key, _)| key[..] < *start)..] {
            if !visitor(key, Some(value)) {
                break;
            }
        }
        Ok(())
    }
}

/// A multiplicative hash of the key's last bytes. Keys that defeat it only make lists shorter or end them at their limit.
fn ends_list(key: &[u8]) -> bool {
    let tail = key.last_chunk().map_or(0, |tail| u64::from_be_bytes(*tail));
    (tail | 1 << 63).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - LIST_END_HASH_BITS) == 0
}
