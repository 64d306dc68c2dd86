//! Looks up keys in one table: the filter, then the index, then the restarts of one block.
//!
//! A lookup keeps its block and its place in it. A later key of the same block needs neither the filter nor the index.

use super::block_cursor::{BlockCursor, count_below, index_reader};
use super::block_format::{BlockReader, KeyEntry};
use super::file::TableFilter;
use super::{BlockAdmission, Table, malformed_block_error};
use crate::Error;
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::filter::standard_bloom::StandardBloomFilterReader;
use std::ops::Range;

/// The position in one table. A single lookup uses a new one.
pub(in crate::engine::lsm) struct TableLookup {
    blocks: BlockCursor,
    /// The current block of `blocks`; empty if none is loaded.
    block: Bytes,
    reader: BlockReader,
    /// The key of the last restart that the reader has passed.
    restart_key: Range<usize>,
    /// The current part of a partitioned filter, and the position of its last key in the filter's top level.
    filter_part: Bytes,
    filter_last_key: Range<usize>,
}

impl Default for TableLookup {
    fn default() -> TableLookup {
        TableLookup {
            blocks: BlockCursor::default(),
            block: Bytes::new(),
            reader: BlockReader::END,
            restart_key: 0..0,
            filter_part: Bytes::new(),
            filter_last_key: 0..0,
        }
    }
}

impl TableLookup {
    /// The entry of a key that is not below the previous one. `hash` is the key's [`hash`](super::hash).
    pub fn get(&mut self, table: &Table, key: &[u8], hash: u64) -> Result<KeyEntry<Bytes>, Error> {
        let mut get = || {
            if self.is_at_block_of(key) || (self.passes_filter(table, key, hash)? && self.load_block_of(table, key)?) {
                return self.find_in_block(key);
            }
            Ok(KeyEntry::Missing)
        };
        get().map_err(|error| table.error(error))
    }

    /// Whether the block at hand is the only one that may have `key`.
    #[inline]
    pub fn is_at_block_of(&self, key: &[u8]) -> bool {
        !self.block.is_empty() && key <= self.blocks.last_key()
    }

    /// Whether the table may have `key`. It may if it has no filter.
    fn passes_filter(&mut self, table: &Table, key: &[u8], hash: u64) -> lsm_tree::Result<bool> {
        let may_contain = |filter: &[u8]| Ok(StandardBloomFilterReader::new(filter)?.contains_hash(hash));
        let top = match &table.opened()?.filter {
            TableFilter::None => return Ok(true),
            TableFilter::Whole(filter) => return may_contain(filter),
            TableFilter::Partitioned(top) => top,
        };
        if self.filter_part.is_empty() || *key > top[self.filter_last_key.clone()] {
            let parts = index_reader(top)?;
            let number = count_below(top, key)?;
            if number == parts.count() {
                return Ok(false);
            }
            let part = parts.entry(number).ok_or_else(malformed_block_error)?;
            self.filter_part = table.load_part(part.handle, BlockType::Filter)?;
            self.filter_last_key = part.last_key;
        }
        may_contain(&self.filter_part)
    }

    /// Loads the only block that may have `key`; `false` if the table ends before it.
    fn load_block_of(&mut self, table: &Table, key: &[u8]) -> lsm_tree::Result<bool> {
        // After a failure, the old block must not answer for the keys of the new one.
        self.block = Bytes::new();
        if !self.blocks.seek(table, key)? {
            return Ok(false);
        }
        let block = self.blocks.load(table, BlockAdmission::AtOnce)?;
        self.reader = BlockReader::start_of(&block).ok_or_else(malformed_block_error)?;
        self.restart_key = 0..0;
        self.block = block;
        Ok(true)
    }

    /// The entry of a key for which [`TableLookup::is_at_block_of`] holds.
    #[inline]
    pub fn find_in_block(&mut self, key: &[u8]) -> lsm_tree::Result<KeyEntry<Bytes>> {
        let Some(result) = self.reader.seek(&self.block, &self.block[self.restart_key.clone()], key) else {
            self.block = Bytes::new();
            return Err(malformed_block_error());
        };
        if let Some(restart_key) = result.restart_key {
            self.restart_key = restart_key;
        }
        Ok(match result.entry {
            KeyEntry::Value(value) => KeyEntry::Value(self.block.slice(value)),
            KeyEntry::Deletion => KeyEntry::Deletion,
            KeyEntry::Missing => KeyEntry::Missing,
        })
    }
}
