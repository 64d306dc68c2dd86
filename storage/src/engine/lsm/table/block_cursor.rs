//! Moves over the data blocks of a table by its index, and loads them through the cache.
//!
//! An index lists the last key of each block. A partitioned one has a top level that lists the last key of each part.
//! Blocks that the cache lacks are read from the file in portions, which grow while one read follows the other.

use super::block_format::{IndexEntry, IndexReader};
use super::{BlockAdmission, Table, malformed_block_error};
use bytes::Bytes;
use lsm_tree::table::Block;
use lsm_tree::table::block::BlockType;

/// Bytes that one read of the file takes at most, unless a block is larger.
const MAX_READ_BYTES: usize = 128 << 10;

/// A position at a data block. All calls must name the same table. A move that returns `false` or fails leaves the
/// position undefined, until the next seek.
#[derive(Default)]
pub(super) struct BlockCursor {
    /// The index, or its part that lists the current block.
    index: Bytes,
    /// The number of that part in the top level, and that of the block in `index`.
    part_number: usize,
    block_number: usize,
    current: IndexEntry,
    /// The bytes that were read last, and their offset in the file.
    portion: Bytes,
    portion_offset: u64,
}

impl BlockCursor {
    /// The last key of the current block; empty before the first move.
    #[inline]
    pub fn last_key(&self) -> &[u8] {
        &self.index[self.current.last_key.clone()]
    }

    /// The offset of the current block in the file.
    pub fn offset(&self) -> u64 {
        *self.current.handle.offset()
    }

    /// Moves to the first block that ends at or after `key`; `false` if there is none.
    pub fn seek(&mut self, table: &Table, key: &[u8]) -> lsm_tree::Result<bool> {
        let file = table.opened()?;
        let part_number = if file.has_partitioned_index { count_below(&file.top_index, key)? } else { 0 };
        if !self.enter_part(table, part_number)? {
            return Ok(false);
        }
        let index = index_reader(&self.index)?;
        let number = if file.has_partitioned_index {
            index.count_below(key)
        } else {
            index.count_below_by_heads(&file.index_heads, key)
        };
        self.enter_block(number.ok_or_else(malformed_block_error)?)
    }

    /// Moves to the last block of the table.
    pub fn seek_last(&mut self, table: &Table) -> lsm_tree::Result<bool> {
        self.enter_end_of_part(table, part_count(table)? - 1)
    }

    /// Moves to the next block; `false` if there is none.
    pub fn advance(&mut self, table: &Table) -> lsm_tree::Result<bool> {
        if self.enter_block(self.block_number + 1)? {
            return Ok(true);
        }
        Ok(self.enter_part(table, self.part_number + 1)? && self.enter_block(0)?)
    }

    /// Moves to the previous block; `false` if there is none.
    pub fn retreat(&mut self, table: &Table) -> lsm_tree::Result<bool> {
        match (self.part_number, self.block_number) {
            (0, 0) => Ok(false),
            (part_number, 0) => self.enter_end_of_part(table, part_number - 1),
            (_, block_number) => self.enter_block(block_number - 1),
        }
    }

    /// The bytes of the current block.
    pub fn load(&mut self, table: &Table, admission: BlockAdmission) -> lsm_tree::Result<Bytes> {
        let offset = self.current.handle.offset();
        if let Some(block) = table.cached_block(offset) {
            return Ok(block.data.into());
        }
        let block = Block::from_reader(&mut self.read_raw_block(table)?, table.opened()?.data_compression)?;
        table.cache_block(offset, block, BlockType::Data, admission)
    }

    fn enter_end_of_part(&mut self, table: &Table, number: usize) -> lsm_tree::Result<bool> {
        Ok(self.enter_part(table, number)? && self.enter_block(index_reader(&self.index)?.count() - 1)?)
    }

    /// Takes a part of the index, of which an unpartitioned one has one; `false` if there is no such part.
    fn enter_part(&mut self, table: &Table, number: usize) -> lsm_tree::Result<bool> {
        if number == self.part_number && !self.index.is_empty() {
            return Ok(true);
        }
        if number >= part_count(table)? {
            return Ok(false);
        }
        let file = table.opened()?;
        self.index = if file.has_partitioned_index {
            let part = index_reader(&file.top_index)?.entry(number).ok_or_else(malformed_block_error)?;
            table.load_part(part.handle, BlockType::Index)?
        } else {
            file.top_index.clone()
        };
        self.part_number = number;
        self.current = IndexEntry::default();
        Ok(true)
    }

    /// Takes a block of the current part; `false` if there is no such block.
    fn enter_block(&mut self, number: usize) -> lsm_tree::Result<bool> {
        let index = index_reader(&self.index)?;
        if number >= index.count() {
            return Ok(false);
        }
        self.current = index.entry(number).ok_or_else(malformed_block_error)?;
        self.block_number = number;
        Ok(true)
    }

    /// The stored bytes of the current block. A read that directly follows the previous one fetches twice as much.
    fn read_raw_block(&mut self, table: &Table) -> lsm_tree::Result<&[u8]> {
        let offset = self.offset();
        let size = self.current.handle.size() as usize;
        let rest_of_file = table.opened()?.data_bytes.saturating_sub(offset);
        if size as u64 > rest_of_file {
            return Err(malformed_block_error());
        }
        let held = self.portion_offset..=self.portion_offset + self.portion.len() as u64;
        if !held.contains(&offset) || !held.contains(&(offset + size as u64)) {
            let wanted = if held.contains(&offset) { (2 * self.portion.len()).min(MAX_READ_BYTES) } else { 0 };
            let bytes = (rest_of_file.min(wanted as u64) as usize).max(size);
            self.portion = lsm_tree::file::read_exact(&*table.file()?, offset, bytes)?.into();
            self.portion_offset = offset;
        }
        let start = (offset - self.portion_offset) as usize;
        Ok(&self.portion[start..start + size])
    }
}

#[inline]
pub(in crate::engine::lsm) fn index_reader(index: &[u8]) -> lsm_tree::Result<IndexReader<'_>> {
    IndexReader::of(index).ok_or_else(malformed_block_error)
}

/// The number of blocks that `index` lists as ending before `key`.
pub(super) fn count_below(index: &[u8], key: &[u8]) -> lsm_tree::Result<usize> {
    index_reader(index)?.count_below(key).ok_or_else(malformed_block_error)
}

fn part_count(table: &Table) -> lsm_tree::Result<usize> {
    let file = table.opened()?;
    if file.has_partitioned_index { Ok(index_reader(&file.top_index)?.count()) } else { Ok(1) }
}
