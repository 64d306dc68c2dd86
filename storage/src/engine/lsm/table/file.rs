//! The parts of a table's file that stay in memory.
//!
//! lsm-tree opens the file and parses its metadata. Its own table is dropped then, since it does not lend its index.

use super::{TREE_ID, check_block_type, index_reader, malformed_block_error};
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::{Block, BlockHandle};
use lsm_tree::{Cache, Checksum, CompressionType};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;

/// The metadata of a table, its index and its filter.
pub(in crate::engine::lsm) struct TableFile {
    /// The number of entries, and of those that are deletions.
    pub entries: u64,
    pub deletions: u64,
    /// The number of data blocks, and their bytes, with which the file begins.
    pub data_blocks: u64,
    pub data_bytes: u64,
    pub data_compression: CompressionType,
    pub index_compression: CompressionType,
    /// The index, or its top level if it is partitioned.
    pub top_index: Bytes,
    /// The first bytes of each key of an index that is not partitioned. A search among them costs a tenth of one in the index.
    pub index_heads: Box<[u128]>,
    pub has_partitioned_index: bool,
    pub filter: TableFilter,
}

/// The Bloom filter of a table's keys.
pub(in crate::engine::lsm) enum TableFilter {
    None,
    Whole(Bytes),
    /// The index of its parts.
    Partitioned(Bytes),
}

impl TableFile {
    /// Opens a table. lsm-tree wants a `cache`, but puts nothing into it here. It may panic on damage.
    pub(super) fn open(path: &Path, checksum: u128, cache: &Arc<Cache>) -> lsm_tree::Result<TableFile> {
        let checksum = Checksum::from_raw(checksum);
        let table = lsm_tree::Table::recover(
            path.into(),
            checksum,
            0,
            TREE_ID,
            cache.clone(),
            None,
            false,
            false,
            Arc::default(),
        )?;
        let metadata = &table.metadata;
        let file = File::open(path)?;
        let read = |handle: BlockHandle, block_type, compression| {
            let block = Block::from_file(&file, handle, compression)?;
            check_block_type(&block, block_type).map(|()| Bytes::from(block.data))
        };
        let read_index = |handle| read(handle, BlockType::Index, metadata.index_block_compression);
        let filter = match (table.regions.filter_tli, table.regions.filter) {
            (Some(index), _) => TableFilter::Partitioned(read_index(index)?),
            (None, Some(whole)) => TableFilter::Whole(read(whole, BlockType::Filter, CompressionType::None)?),
            (None, None) => TableFilter::None,
        };
        let top_index = read_index(table.regions.tli)?;
        let has_partitioned_index = table.regions.index.is_some();
        let index_heads = if has_partitioned_index { Some(Box::default()) } else { index_reader(&top_index)?.heads() };
        Ok(TableFile {
            entries: metadata.item_count,
            deletions: table.tombstone_count(),
            data_blocks: metadata.data_block_count,
            data_bytes: metadata.file_size,
            data_compression: metadata.data_block_compression,
            index_compression: metadata.index_block_compression,
            top_index,
            index_heads: index_heads.ok_or_else(malformed_block_error)?,
            has_partitioned_index,
            filter,
        })
    }

    /// The bytes of the filter and the index, or of their top levels.
    pub(super) fn resident_bytes(&self) -> u64 {
        let filter = match &self.filter {
            TableFilter::None => 0,
            TableFilter::Whole(bytes) | TableFilter::Partitioned(bytes) => bytes.len(),
        };
        (filter + self.top_index.len() + size_of_val(&*self.index_heads)) as u64
    }
}
