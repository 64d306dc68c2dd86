//! Finds the blocks of a table in its index, and loads them through the cache.
//!
//! An index lists the last key of each block. A partitioned one has a top level that lists the last key of each part.

use super::table::{BlockAdmission, Table, malformed_table_error};
use crate::Error;
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::block::decoder::ParsedItem;
use lsm_tree::table::{Block, BlockHandle, IndexBlock, KeyedBlockHandle};
use lsm_tree::{CompressionType, SeqNo};
use std::sync::Arc;

/// Bytes that one read of the file takes at most, unless a block is larger.
const MAX_READ_BYTES: usize = 128 << 10;

/// One scan's access to the blocks of a table.
pub(super) struct TableBlocks {
    /// Kept so that the file stays: it is removed when the last reference is dropped.
    pub table: Arc<Table>,
    /// The admission of data blocks. Parts of the index are always cached.
    pub admission: BlockAdmission,
    /// The bytes that were read last, and their offset in the file.
    portion: (u64, Bytes),
}

impl TableBlocks {
    pub(super) fn new(table: Arc<Table>) -> TableBlocks {
        TableBlocks { table, admission: BlockAdmission::AtOnce, portion: (0, Bytes::new()) }
    }

    /// The index, or the first of its parts that ends at or after `key`.
    pub(super) fn seek_index_partition(&mut self, key: &[u8]) -> lsm_tree::Result<Option<IndexBlock>> {
        self.index(|top| handles_from(top, key).next())
    }

    /// The first block that ends at or after `key`.
    pub(super) fn seek_block(&mut self, key: &[u8]) -> lsm_tree::Result<Option<KeyedBlockHandle>> {
        Ok(self.seek_index_partition(key)?.and_then(|index| handles_from(&index, key).next()))
    }

    /// The last block that ends before `key`.
    pub(super) fn last_before(&mut self, key: &[u8]) -> lsm_tree::Result<Option<KeyedBlockHandle>> {
        match self.seek_index_partition(key)?.and_then(|index| last_before(&index, key)) {
            None => Ok(self.index(|top| last_before(top, key))?.and_then(|index| last_before(&index, key))),
            found => Ok(found),
        }
    }

    /// The index, or the part of it that `choose` picks from the top level.
    fn index(
        &mut self,
        choose: impl FnOnce(&IndexBlock) -> Option<KeyedBlockHandle>,
    ) -> lsm_tree::Result<Option<IndexBlock>> {
        let (inner, top) = (self.table.inner()?, self.table.top_index()?);
        if inner.regions.index.is_none() {
            return Ok(Some(top.clone()));
        }
        let Some(part) = choose(top) else { return Ok(None) };
        let compression = inner.metadata.index_block_compression;
        Ok(Some(IndexBlock::new(self.load(part.into_inner(), BlockType::Index, compression, None)?)))
    }

    /// The bytes of a data block. The blocks up to `ahead` may be read with it.
    pub(super) fn read_data_block(
        &mut self,
        handle: BlockHandle,
        ahead: Option<&KeyedBlockHandle>,
    ) -> lsm_tree::Result<Bytes> {
        let compression = self.table.inner()?.metadata.data_block_compression;
        Ok(self.load(handle, BlockType::Data, compression, ahead)?.data.into())
    }

    /// The error for a data block that cannot be parsed.
    #[cold]
    pub(super) fn malformed_block_error(&self) -> Error {
        self.table.error(malformed_table_error("a block is malformed"))
    }

    fn load(
        &mut self,
        handle: BlockHandle,
        kind: BlockType,
        compression: CompressionType,
        ahead: Option<&KeyedBlockHandle>,
    ) -> lsm_tree::Result<Block> {
        if let Some(block) = self.table.cached_block(handle.offset())? {
            return Ok(block);
        }
        let block = Block::from_reader(&mut self.read_raw_block(handle, ahead)?, compression)?;
        if block.header.block_type != kind {
            return Err(lsm_tree::Error::InvalidTag(("BlockType", block.header.block_type.into())));
        }
        let admission = if kind == BlockType::Data { self.admission } else { BlockAdmission::AtOnce };
        self.table.cache_block(handle.offset(), &block, admission)?;
        Ok(block)
    }

    /// The stored bytes of a block. A read that directly follows the previous one fetches twice as much.
    fn read_raw_block(&mut self, handle: BlockHandle, ahead: Option<&KeyedBlockHandle>) -> lsm_tree::Result<&[u8]> {
        let (offset, size) = (*handle.offset(), handle.size() as usize);
        let (start, held) = (self.portion.0, self.portion.1.len());
        let end = start + held as u64;
        if offset < start || offset + size as u64 > end {
            let wanted = if (start..=end).contains(&offset) { (2 * held).min(MAX_READ_BYTES) } else { 0 };
            let last = ahead.map_or(0, |last| *last.offset() + u64::from(last.size()));
            let bytes = (last.saturating_sub(offset).min(wanted as u64) as usize).max(size);
            let file = self.table.file()?;
            self.portion = (offset, lsm_tree::file::read_exact(&file, offset, bytes)?.into());
        }
        let from = (offset - self.portion.0) as usize;
        Ok(&self.portion.1[from..from + size])
    }
}

/// The handles of `index` that end at or after `key`.
pub(super) fn handles_from<'a>(index: &'a IndexBlock, key: &'a [u8]) -> impl Iterator<Item = KeyedBlockHandle> + 'a {
    let mut entries = index.iter();
    let entries = entries.seek(key, SeqNo::MAX).then_some(entries).into_iter().flatten();
    entries.map(|entry| entry.materialize(index.as_slice())).skip_while(move |handle| handle.end_key()[..] < *key)
}

fn last_before(index: &IndexBlock, key: &[u8]) -> Option<KeyedBlockHandle> {
    let mut entries = index.iter();
    // It fails only if there is nothing to skip.
    entries.seek_upper(key, SeqNo::MAX);
    entries.rev().map(|entry| entry.materialize(index.as_slice())).find(|handle| handle.end_key()[..] < *key)
}
