//! The entries of a run of tables in ascending order, read in place from their blocks.

use super::block_cursor::BlockCursor;
use super::block_format::BlockReader;
use super::{BlockAdmission, Table, malformed_block_error};
use crate::engine::lsm::cursor::MergeInputEntry;
use crate::engine::lsm::runs::RunLimits;
use crate::engine::lsm::version::TableRun;
use crate::{Error, Span};
use std::ops::Range;
use std::sync::Arc;

const CACHE_LINE_BYTES: usize = 64;
/// The lines of a usual block. A larger one has few entries.
const MAX_PREFETCHED_LINES: usize = 72;

/// Reads tables in sequence, opening each when the cursor reaches it.
pub(in crate::engine::lsm) struct TableCursor {
    /// The position in the current block, which the [`MergeInputEntry`] holds.
    reader: BlockReader,
    /// Whether the current block reaches the end of the span that is read in its table.
    is_at_border: bool,
    /// `None` before the first entry and after the last.
    part: Option<Box<TablePart>>,
    rest: std::vec::IntoIter<(Arc<Table>, Span)>,
    pub admission: BlockAdmission,
}

/// The table that is being read.
struct TablePart {
    /// Kept so that the file stays: it is removed when the last reference is dropped.
    table: Arc<Table>,
    /// The end of the span to read in it.
    end: Vec<u8>,
    blocks: BlockCursor,
}

/// Where a cursor is.
pub(in crate::engine::lsm) struct TablePosition<'a> {
    pub table: &'a Arc<Table>,
    pub block_offset: u64,
    /// The key at which the cursor leaves this table, or comes to a part of it that was discarded.
    pub end: &'a [u8],
}

impl TablePosition<'_> {
    pub fn segment_number(&self) -> u64 {
        self.table.segment_number(self.block_offset)
    }
}

impl TableCursor {
    pub fn new(run: TableRun) -> TableCursor {
        TableCursor {
            reader: BlockReader::END,
            is_at_border: false,
            part: None,
            rest: run.into_iter(),
            admission: BlockAdmission::AtOnce,
        }
    }

    /// Advances `entry`, which only this cursor has written, to the next entry; `false` at the end.
    #[inline]
    pub fn advance(&mut self, entry: &mut MergeInputEntry) -> Result<bool, Error> {
        loop {
            if self.reader.is_at_end(&entry.block) && !self.next_block(entry)? {
                return Ok(false);
            }
            let is_read = self.reader.read(entry).is_some();
            match &self.part {
                Some(part) if !is_read => return Err(part.table.error(malformed_block_error())),
                Some(part) if self.is_at_border && entry.key >= part.end => self.reader = BlockReader::END,
                _ => return Ok(true),
            }
        }
    }

    /// Skips the entries below `key`, which is above that of `entry`. Only [`TableCursor::advance`] may use `entry` next.
    pub fn skip_to(&mut self, entry: &mut MergeInputEntry, key: &[u8]) -> Result<(), Error> {
        if let Some(part) = &mut self.part
            && *key < *part.end
        {
            let is_found = if key <= part.blocks.last_key() {
                seek_in_block(&mut self.reader, entry, key).map(|()| true)
            } else {
                part.seek(&mut self.reader, entry, key, self.admission)
            };
            if is_found.map_err(|error| part.table.error(error))? {
                self.is_at_border = part.is_at_border();
                return Ok(());
            }
        }
        self.next_table(entry, key).map(drop)
    }

    /// `None` before the first entry.
    pub fn position(&self) -> Option<TablePosition<'_>> {
        let TablePart { table, end, blocks } = self.part.as_deref()?;
        Some(TablePosition { table, block_offset: blocks.offset(), end })
    }

    /// Advances over the next plain rows of the block within the `limits`, and appends their positions.
    pub fn read_rows(&mut self, entry: &mut MergeInputEntry, limits: RunLimits<'_>, rows: &mut Vec<Range<usize>>) {
        let Some(TablePart { end, blocks, .. }) = self.part.as_deref() else { return };
        let end = limits.bound.map_or(&end[..], |bound| bound.min(end));
        // Keys need no comparison in a block that lies wholly below the end.
        let bound = (end <= blocks.last_key()).then_some(end);
        self.reader.read_rows(entry, RunLimits { bound, ..limits }, rows);
    }

    fn next_block(&mut self, entry: &mut MergeInputEntry) -> Result<bool, Error> {
        if let Some(part) = &mut self.part
            && !self.is_at_border
            && part.advance(&mut self.reader, entry, self.admission).map_err(|error| part.table.error(error))?
        {
            self.is_at_border = part.is_at_border();
            return Ok(true);
        }
        self.next_table(entry, &[])
    }

    /// Leaves the current table, and moves before the first entry of the others that is not below `least_key`.
    fn next_table(&mut self, entry: &mut MergeInputEntry, least_key: &[u8]) -> Result<bool, Error> {
        self.reader = BlockReader::END;
        self.part = None;
        for (table, Span { start, end }) in self.rest.by_ref().filter(|(_, span)| *least_key < *span.end) {
            let mut part = Box::new(TablePart { table, end, blocks: BlockCursor::default() });
            let is_found = part.seek(&mut self.reader, entry, least_key.max(&start), self.admission);
            if is_found.map_err(|error| part.table.error(error))? {
                self.is_at_border = part.is_at_border();
                self.part = Some(part);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl TablePart {
    fn is_at_border(&self) -> bool {
        *self.blocks.last_key() >= *self.end
    }

    /// Puts `reader` before the first entry of the table that is not below `key`; `false` if there is none.
    fn seek(
        &mut self,
        reader: &mut BlockReader,
        entry: &mut MergeInputEntry,
        key: &[u8],
        admission: BlockAdmission,
    ) -> lsm_tree::Result<bool> {
        if !self.blocks.seek(&self.table, key)? {
            return Ok(false);
        }
        *reader = self.load(entry, admission)?;
        seek_in_block(reader, entry, key)?;
        Ok(true)
    }

    /// Puts `reader` before the first entry of the next block; `false` if there is none.
    fn advance(
        &mut self,
        reader: &mut BlockReader,
        entry: &mut MergeInputEntry,
        admission: BlockAdmission,
    ) -> lsm_tree::Result<bool> {
        if !self.blocks.advance(&self.table)? {
            return Ok(false);
        }
        *reader = self.load(entry, admission)?;
        prefetch(&entry.block);
        Ok(true)
    }

    fn load(&mut self, entry: &mut MergeInputEntry, admission: BlockAdmission) -> lsm_tree::Result<BlockReader> {
        entry.block = self.blocks.load(&self.table, admission)?;
        BlockReader::start_of(&entry.block).ok_or_else(malformed_block_error)
    }
}

/// Moves `reader` before the first entry that is not below `key`, and leaves in `entry` a key from which it can read on.
fn seek_in_block(reader: &mut BlockReader, entry: &mut MergeInputEntry, key: &[u8]) -> lsm_tree::Result<()> {
    let result = reader.seek(&entry.block, &entry.key, key).ok_or_else(malformed_block_error)?;
    if let Some(restart_key) = result.restart_key {
        entry.block[restart_key].clone_into(&mut entry.key);
    }
    Ok(())
}

/// Loads a block into the processor's cache. These loads overlap, whereas the parser would wait for one entry after the other.
fn prefetch(block: &[u8]) {
    let lines = block.as_chunks::<CACHE_LINE_BYTES>().0.iter().take(MAX_PREFETCHED_LINES);
    std::hint::black_box(lines.fold(0, |sum, line| sum ^ line[0]));
}
