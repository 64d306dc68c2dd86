//! The entries of a table in descending order.
//!
//! Keys are compressed against earlier ones, so a block is read forwards, from one restart to the next, and the last
//! restart comes first.

use super::cursor::MergeInputEntry;
use super::data_block::RestartPoints;
use super::scan::VersionedWrite;
use super::table::Table;
use super::table_blocks::TableBlocks;
use crate::{Error, Span};
use bytes::Bytes;
use std::sync::Arc;

pub(super) struct ReverseCursor {
    blocks: TableBlocks,
    /// The keys that are still to be read; its end moves down.
    span: Span,
    /// Holds the current block, which is empty before the first.
    entry: MergeInputEntry,
    /// The restarts of that block that are still to be read.
    restarts: usize,
    /// The entries of the restart that was read last, ascending.
    ready: Vec<(Bytes, VersionedWrite)>,
}

impl ReverseCursor {
    pub(super) fn new(table: Arc<Table>, span: Span) -> ReverseCursor {
        let (blocks, entry) = (TableBlocks::new(table), MergeInputEntry::default());
        ReverseCursor { blocks, span, entry, restarts: 0, ready: Vec::new() }
    }

    fn advance(&mut self) -> Result<Option<(Bytes, VersionedWrite)>, Error> {
        while self.ready.is_empty() && self.span.start < self.span.end {
            if self.restarts > 0 {
                self.read_restart().ok_or_else(|| self.blocks.malformed_block_error())?;
            } else if let Some(block) = self.next_block().map_err(|error| self.blocks.table.error(error))? {
                let restarts = RestartPoints::of(&block).and_then(|restarts| restarts.count_below(&self.span.end));
                // Only the first block may have no key below the end; any other would be found again and again.
                let restarts = restarts.filter(|count| *count > 0 || self.entry.block.is_empty());
                (self.restarts, self.entry.block) =
                    (restarts.ok_or_else(|| self.blocks.malformed_block_error())?, block);
            } else {
                self.span.end.clear();
            }
        }
        Ok(self.ready.pop())
    }

    fn next_block(&mut self) -> lsm_tree::Result<Option<Bytes>> {
        let is_first = self.entry.block.is_empty();
        let handle = match if is_first { self.blocks.seek_block(&self.span.end)? } else { None } {
            None => self.blocks.last_before(&self.span.end)?.filter(|handle| handle.end_key()[..] >= *self.span.start),
            found => found,
        };
        handle.map(|handle| self.blocks.read_data_block(handle.into_inner(), None)).transpose()
    }

    /// Reads the entries of the last unread restart, and ends the span before them.
    fn read_restart(&mut self) -> Option<()> {
        self.restarts -= 1;
        let mut reader = RestartPoints::of(&self.entry.block)?.reader(self.restarts)?;
        reader.read(&mut self.entry)?;
        // Otherwise the search for this restart has been misled, and the cursor might never end.
        let first = (self.entry.key < self.span.end).then(|| self.entry.key.clone())?;
        while self.entry.key < self.span.end {
            if self.entry.key >= self.span.start {
                self.ready.push(self.entry.to_owned_write());
            }
            if reader.is_at_restart() || reader.is_at_end(&self.entry.block) {
                break;
            }
            reader.read(&mut self.entry)?;
        }
        self.span.end = first;
        Some(())
    }
}

impl Iterator for ReverseCursor {
    type Item = Result<(Bytes, VersionedWrite), Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.advance().transpose()
    }
}
