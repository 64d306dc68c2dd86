//! The entries of a table in descending order.
//!
//! Keys are compressed against earlier ones, so a block is read forwards, from one restart to the next, and the last
//! restart comes first.

use super::block_cursor::BlockCursor;
use super::block_format::RestartPoints;
use super::{BlockAdmission, Table, malformed_block_error};
use crate::engine::lsm::cursor::MergeInputEntry;
use crate::engine::lsm::scan::VersionedWrite;
use crate::{Error, Span};
use bytes::Bytes;
use std::sync::Arc;

pub(in crate::engine::lsm) struct ReverseCursor {
    table: Arc<Table>,
    blocks: BlockCursor,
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
    pub fn new(table: Arc<Table>, span: Span) -> ReverseCursor {
        let entry = MergeInputEntry::default();
        ReverseCursor { table, blocks: BlockCursor::default(), span, entry, restarts: 0, ready: Vec::new() }
    }

    fn advance(&mut self) -> lsm_tree::Result<Option<(Bytes, VersionedWrite)>> {
        while self.ready.is_empty() && self.span.start < self.span.end {
            if self.restarts > 0 {
                self.read_restart().ok_or_else(malformed_block_error)?;
            } else if self.next_block()? {
                self.entry.block = self.blocks.load(&self.table, BlockAdmission::AtOnce)?;
                let restarts = RestartPoints::of(&self.entry.block).ok_or_else(malformed_block_error)?;
                self.restarts = restarts.count_below(&self.span.end).ok_or_else(malformed_block_error)?;
            } else {
                self.span.end.clear();
            }
        }
        Ok(self.ready.pop())
    }

    /// Moves to the next block that may have keys of the span; `false` if there is none.
    fn next_block(&mut self) -> lsm_tree::Result<bool> {
        let is_found = if self.entry.block.is_empty() {
            self.blocks.seek(&self.table, &self.span.end)? || self.blocks.seek_last(&self.table)?
        } else {
            self.blocks.retreat(&self.table)?
        };
        Ok(is_found && *self.blocks.last_key() >= *self.span.start)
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
        let next = self.advance();
        if next.is_err() {
            // Going on would pass over the entries of the damaged block.
            self.span.end.clear();
            self.ready.clear();
        }
        next.map_err(|error| self.table.error(error)).transpose()
    }
}
