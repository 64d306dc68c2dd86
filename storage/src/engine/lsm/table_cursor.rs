//! The entries of a run of tables in ascending order, read in place from their blocks.
//!
//! Blocks that the cache lacks are read from the file in portions that grow.

use super::cursor::MergeInputEntry;
use super::data_block::{BlockReader, RestartPoints};
use super::runs::RunLimits;
use super::table::{BlockAdmission, Table};
use super::table_blocks::{TableBlocks, handles_from};
use super::version::TableRun;
use crate::{Error, Span};
use bytes::Bytes;
use lsm_tree::UserKey;
use lsm_tree::table::{IndexBlock, KeyedBlockHandle};
use std::ops::Range;
use std::sync::Arc;

/// The most block handles that are fetched from the index at a time.
const MAX_HANDLES_PER_FETCH: usize = 128;
/// The number fetched at first and after a jump: few, since the scan may end or jump again.
const INITIAL_HANDLES_PER_FETCH: usize = 2;
const CACHE_LINE_BYTES: usize = 64;
/// The lines of a usual block. A larger one has few entries.
const MAX_PREFETCHED_LINES: usize = 72;

/// Reads tables in sequence, opening each when the cursor reaches it.
pub(super) struct TableCursor {
    /// The position in the current block, which the [`MergeInputEntry`] holds.
    reader: BlockReader,
    /// Whether the current block may hold keys outside of the span.
    is_at_border: bool,
    part: Option<Box<TableSpanBlocks>>,
    rest: std::vec::IntoIter<(Arc<Table>, Span)>,
    /// The key of the last jump, below which nothing need be read.
    least_key: Vec<u8>,
    pub admission: BlockAdmission,
}

/// The blocks of one table that overlap a span.
struct TableSpanBlocks {
    blocks: TableBlocks,
    span: Span,
    handles: std::vec::IntoIter<KeyedBlockHandle>,
    /// The least key whose block is not among the handles so far.
    next_key: Vec<u8>,
    /// The number of handles to take next.
    wanted: usize,
    /// The last key of the current block.
    last_key: Option<UserKey>,
    /// The offset of that block in the file.
    block_offset: u64,
}

/// Where a cursor is.
pub(super) struct TablePosition<'a> {
    pub table: &'a Arc<Table>,
    pub block_offset: u64,
    /// The key at which the cursor leaves this table, or comes to a part of it that was discarded.
    pub end: &'a [u8],
}

impl TablePosition<'_> {
    pub(super) fn segment_number(&self) -> u64 {
        self.table.segment_number(self.block_offset)
    }
}

impl TableCursor {
    pub(super) fn new(run: TableRun) -> TableCursor {
        let rest = run.into_iter();
        TableCursor {
            reader: BlockReader::END,
            is_at_border: false,
            part: None,
            rest,
            least_key: Vec::new(),
            admission: BlockAdmission::AtOnce,
        }
    }

    /// Skips the blocks whose keys are all below `key`, including the current one.
    pub(super) fn skip_blocks_below(&mut self, key: &[u8]) {
        let Some(part) = &mut self.part else { return };
        if part.last_key.as_ref().is_some_and(|last| last[..] >= *key) {
            return;
        }
        self.reader = BlockReader::END;
        key.clone_into(&mut self.least_key);
        while part.handles.as_slice().first().is_some_and(|handle| handle.end_key()[..] < *key) {
            part.handles.next();
        }
        if part.handles.len() == 0 && part.next_key < self.least_key {
            part.next_key.clone_from(&self.least_key);
            part.wanted = INITIAL_HANDLES_PER_FETCH;
        }
    }

    /// Advances `entry`, which only this cursor has written, to the next entry; `false` at the end.
    #[inline]
    pub(super) fn advance(&mut self, entry: &mut MergeInputEntry) -> Result<bool, Error> {
        loop {
            if self.reader.is_at_end(&entry.block) && !self.next_block(entry)? {
                return Ok(false);
            }
            let is_read = self.reader.read(entry).is_some();
            match &self.part {
                Some(part) if !is_read => return Err(part.blocks.malformed_block_error()),
                Some(part) if self.is_at_border && entry.key < part.span.start => {}
                Some(part) if self.is_at_border && entry.key >= part.span.end => self.reader = BlockReader::END,
                _ => return Ok(true),
            }
        }
    }

    /// `None` before the first entry.
    pub(super) fn position(&self) -> Option<TablePosition<'_>> {
        let TableSpanBlocks { blocks, span, block_offset, .. } = self.part.as_deref()?;
        Some(TablePosition { table: &blocks.table, block_offset: *block_offset, end: &span.end })
    }

    /// Advances over the next plain rows of the block within the `limits`, and appends their positions.
    pub(super) fn read_rows(
        &mut self,
        entry: &mut MergeInputEntry,
        limits: RunLimits<'_>,
        rows: &mut Vec<Range<usize>>,
    ) {
        let Some(TableSpanBlocks { span, last_key: Some(last_key), .. }) = self.part.as_deref() else { return };
        let end = limits.bound.map_or(&span.end[..], |bound| bound.min(&span.end));
        // Keys need no comparison in a block that lies wholly below the end.
        let bound = (end <= &last_key[..]).then_some(end);
        self.reader.read_rows(entry, RunLimits { bound, ..limits }, rows);
    }

    fn next_block(&mut self, entry: &mut MergeInputEntry) -> Result<bool, Error> {
        loop {
            if let Some(part) = &mut self.part {
                let (before, least) = (part.last_key.take(), part.span.start.as_slice().max(&self.least_key));
                let is_entered = before.is_none_or(|before| before[..] < *least);
                if let Some((block, is_last)) = part.next_block().map_err(|error| part.blocks.table.error(error))? {
                    let least = is_entered.then(|| part.span.start.as_slice().max(&self.least_key));
                    self.reader = reader_from(&block, least).ok_or_else(|| part.blocks.malformed_block_error())?;
                    if !is_entered {
                        prefetch(&block);
                    }
                    entry.block = block;
                    self.is_at_border = is_entered || is_last;
                    return Ok(true);
                }
            }
            let Some((table, span)) = self.rest.next() else { return Ok(false) };
            let part = self.part.insert(Box::new(TableSpanBlocks::new(table, span, &self.least_key)));
            part.blocks.admission = self.admission;
        }
    }
}

/// Loads a block into the processor's cache. These loads overlap, whereas the parser would wait for one entry after the other.
fn prefetch(block: &[u8]) {
    let lines = block.as_chunks::<CACHE_LINE_BYTES>().0.iter().take(MAX_PREFETCHED_LINES);
    std::hint::black_box(lines.fold(0, |sum, line| sum ^ line[0]));
}

/// The last restart below `key`, or else the first.
fn reader_from(block: &[u8], key: Option<&[u8]>) -> Option<BlockReader> {
    let restarts = RestartPoints::of(block)?;
    restarts.reader(key.map_or(Some(0), |key| restarts.count_below(key))?.saturating_sub(1))
}

impl TableSpanBlocks {
    fn new(table: Arc<Table>, span: Span, least_key: &[u8]) -> TableSpanBlocks {
        let (next_key, handles) = (span.start.as_slice().max(least_key).to_vec(), Vec::new().into_iter());
        TableSpanBlocks {
            blocks: TableBlocks::new(table),
            span,
            handles,
            next_key,
            wanted: INITIAL_HANDLES_PER_FETCH,
            last_key: None,
            block_offset: 0,
        }
    }

    /// The next data block, and whether it reaches the end of the span.
    fn next_block(&mut self) -> lsm_tree::Result<Option<(Bytes, bool)>> {
        if self.handles.len() == 0 && self.next_key < self.span.end {
            self.handles = self.more_handles()?.into_iter();
        }
        let Some(handle) = self.handles.next() else { return Ok(None) };
        let is_last = handle.end_key()[..] >= self.span.end[..];
        self.last_key = Some(handle.end_key().clone());
        self.block_offset = *handle.offset();
        Ok(Some((self.blocks.read_data_block(handle.into_inner(), self.handles.as_slice().last())?, is_last)))
    }

    fn more_handles(&mut self) -> lsm_tree::Result<Vec<KeyedBlockHandle>> {
        let handles =
            self.blocks.seek_index_partition(&self.next_key)?.map_or(Vec::new(), |index| self.handles_in(&index));
        self.wanted = (2 * self.wanted).min(MAX_HANDLES_PER_FETCH);
        match handles.last() {
            Some(last) => {
                self.next_key.clear();
                self.next_key.extend_from_slice(last.end_key());
                self.next_key.push(0);
            }
            None => self.next_key.clone_from(&self.span.end),
        }
        Ok(handles)
    }

    /// The first blocks that `index` lists for the keys from `next_key` to the end of the span.
    fn handles_in(&self, index: &IndexBlock) -> Vec<KeyedBlockHandle> {
        let mut handles = Vec::new();
        for handle in handles_from(index, &self.next_key) {
            let is_last = handle.end_key()[..] >= self.span.end[..];
            handles.push(handle);
            if is_last || handles.len() == self.wanted {
                break;
            }
        }
        handles
    }
}
