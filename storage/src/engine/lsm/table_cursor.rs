//! The entries of a run of tables, read in place from their blocks.
//!
//! lsm-tree's own iterator builds an owned key and value for every entry, which costs several times as much as finding
//! them. So its data blocks are parsed here; their layout is part of our format, and its version is pinned:
//!
//! ```text
//!   block     entry* ff trailer
//!   entry     type  varint(batch)  [varint(shared)]  varint(length) key  [varint(length) value]
//!             0 value, 1 or 2 deletion; `shared` bytes of the key are those of the last restart, which has no such field
//!   trailer   ends with 31 bytes, of which the first says how many entries lie from one restart to the next
//! ```
//! Blocks that the cache lacks are read from the file in portions that grow.

use super::cursor::Entry;
use super::table::{Table, malformed};
use super::version::Run;
use crate::{Error, Span};
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::block::decoder::ParsedItem;
use lsm_tree::table::{Block, BlockHandle, IndexBlock, KeyedBlockHandle};
use lsm_tree::{CompressionType, SeqNo, UserKey};
use std::sync::Arc;

const END_OF_ENTRIES: u8 = 0xff;
const TRAILER_BYTES: usize = 31;
/// The number of block handles fetched from the index at a time.
const HANDLES: usize = 128;
/// The number fetched after a jump: fewer, since another jump may follow.
const HANDLES_AFTER_JUMP: usize = 8;
/// Bytes that one read of the file takes at most, unless a block is larger.
const MOST_READ_BYTES: usize = 128 << 10;

/// Reads tables in sequence, opening each when the cursor reaches it.
pub(super) struct TableCursor {
    /// The next byte of the current block, which the [`Entry`] holds.
    at: usize,
    /// Entries before the next restart, and from one to the next.
    until_restart: u8,
    restart_interval: u8,
    /// Whether the current block may hold keys outside of the span.
    is_at_border: bool,
    part: Option<Box<Part>>,
    rest: std::vec::IntoIter<(Arc<Table>, Span)>,
    /// The key of the last jump, below which the tables in `rest` need not be read.
    least_key: Vec<u8>,
}

/// The blocks of one table that overlap a span.
struct Part {
    table: Arc<Table>,
    span: Span,
    top_index: Option<IndexBlock>,
    handles: std::vec::IntoIter<KeyedBlockHandle>,
    /// The least key whose block is not among the handles so far.
    next_key: Vec<u8>,
    /// The number of handles to take next.
    wanted: usize,
    /// The last key of the current block.
    last_key: Option<UserKey>,
    is_first_block: bool,
    /// The bytes that were read last, and their offset in the file.
    portion: (u64, Bytes),
}

impl TableCursor {
    pub(super) fn new(run: Run) -> TableCursor {
        let rest = run.into_iter();
        TableCursor {
            at: 0,
            until_restart: 0,
            restart_interval: 1,
            is_at_border: false,
            part: None,
            rest,
            least_key: Vec::new(),
        }
    }

    /// Skips the blocks whose keys are all below `key`, including the current one.
    pub(super) fn skip_blocks_below(&mut self, key: &[u8]) {
        let Some(part) = &mut self.part else { return };
        if part.last_key.as_ref().is_some_and(|last| last[..] >= *key) {
            return;
        }
        self.at = usize::MAX;
        while part.handles.as_slice().first().is_some_and(|handle| handle.end_key()[..] < *key) {
            part.handles.next();
        }
        if part.handles.len() == 0 {
            key.clone_into(&mut self.least_key);
            if part.next_key < self.least_key {
                part.next_key.clone_from(&self.least_key);
                part.wanted = HANDLES_AFTER_JUMP;
            }
        }
    }

    /// Advances `entry`, which only this cursor has written, to the next entry; `false` at the end.
    #[inline]
    pub(super) fn advance(&mut self, entry: &mut Entry) -> Result<bool, Error> {
        loop {
            if entry.block.get(self.at).is_none_or(|kind| *kind == END_OF_ENTRIES) && !self.next_block(entry)? {
                return Ok(false);
            }
            if self.read_entry(entry).is_none() {
                return Err(self.damaged());
            }
            if !self.is_at_border || self.part.as_ref().is_some_and(|part| part.span.contains(&entry.key)) {
                return Ok(true);
            }
        }
    }

    #[inline]
    fn read_entry(&mut self, entry: &mut Entry) -> Option<()> {
        let block = &entry.block[..];
        let kind = *block.get(self.at)?;
        let mut at = self.at + 1;
        entry.batch = varint(block, &mut at)?;
        let shared = if self.until_restart == 0 {
            self.until_restart = self.restart_interval;
            0
        } else {
            length(block, &mut at)?
        };
        self.until_restart -= 1;
        let key_bytes = length(block, &mut at)?;
        // Keys ascend, so the key before shares at least as much with the restart.
        entry.key.truncate(shared);
        entry.key.extend_from_slice(block.get(at..at + key_bytes)?);
        at += key_bytes;
        entry.value = match kind {
            0 => {
                let value_bytes = length(block, &mut at)?;
                at += value_bytes;
                Some(at - value_bytes..at)
            }
            1 | 2 => None,
            _ => return None,
        };
        self.at = at;
        (at < block.len()).then_some(())
    }

    fn next_block(&mut self, entry: &mut Entry) -> Result<bool, Error> {
        loop {
            if let Some(part) = &mut self.part
                && let Some((block, is_at_border)) = part.next_block().map_err(|error| part.table.error(error))?
            {
                let interval = block.len().checked_sub(TRAILER_BYTES).map(|trailer| block[trailer]);
                self.restart_interval = interval.filter(|interval| *interval > 0).ok_or_else(|| self.damaged())?;
                (self.at, self.until_restart, self.is_at_border) = (0, 0, is_at_border);
                entry.block = block;
                return Ok(true);
            }
            let Some((table, span)) = self.rest.next() else { return Ok(false) };
            self.part = Some(Box::new(Part::new(table, span, &self.least_key)));
        }
    }

    #[cold]
    fn damaged(&self) -> Error {
        let what = "a block is malformed";
        self.part.as_ref().map_or_else(|| Error::Damaged(what.into()), |part| part.table.error(malformed(what)))
    }
}

impl Part {
    fn new(table: Arc<Table>, span: Span, least_key: &[u8]) -> Part {
        let (next_key, handles) = (span.start.as_slice().max(least_key).to_vec(), Vec::new().into_iter());
        Part {
            table,
            span,
            top_index: None,
            handles,
            next_key,
            wanted: HANDLES,
            last_key: None,
            is_first_block: true,
            portion: (0, Bytes::new()),
        }
    }

    /// The next data block, and whether it may hold keys outside of the span.
    fn next_block(&mut self) -> lsm_tree::Result<Option<(Bytes, bool)>> {
        if self.handles.len() == 0 && self.next_key < self.span.end {
            self.handles = self.more_handles()?.into_iter();
        }
        let Some(handle) = self.handles.next() else { return Ok(None) };
        let is_last = handle.end_key()[..] >= self.span.end[..];
        self.last_key = Some(handle.end_key().clone());
        let compression = self.table.inner()?.metadata.data_block_compression;
        let block = self.load(handle.into_inner(), BlockType::Data, compression)?;
        Ok(Some((block.data.into(), std::mem::take(&mut self.is_first_block) || is_last)))
    }

    fn more_handles(&mut self) -> lsm_tree::Result<Vec<KeyedBlockHandle>> {
        let regions = self.table.inner()?.regions;
        let top = match self.top_index.take() {
            Some(top) => top,
            None => self.load_index(regions.tli)?,
        };
        let mut handles = Vec::new();
        if regions.index.is_none() {
            handles = self.handles_in(&top, self.wanted);
        } else if let Some(partition) = self.handles_in(&top, 1).pop() {
            let partition = self.load_index(partition.into_inner())?;
            handles = self.handles_in(&partition, self.wanted);
        }
        (self.top_index, self.wanted) = (Some(top), (2 * self.wanted).min(HANDLES));
        self.next_key = handles.last().map_or_else(|| self.span.end.clone(), |last| Span::point(last.end_key()).end);
        Ok(handles)
    }

    /// The first blocks that `index` lists for the keys from `next_key` to the end of the span.
    fn handles_in(&self, index: &IndexBlock, most: usize) -> Vec<KeyedBlockHandle> {
        let mut entries = index.iter();
        if !entries.seek(&self.next_key, SeqNo::MAX) {
            return Vec::new();
        }
        let mut handles = Vec::new();
        for handle in entries.map(|entry| entry.materialize(index.as_slice())) {
            let is_last = handle.end_key()[..] >= self.span.end[..];
            if handle.end_key()[..] >= self.next_key[..] {
                handles.push(handle);
            }
            if is_last || handles.len() == most {
                break;
            }
        }
        handles
    }

    fn load_index(&mut self, handle: BlockHandle) -> lsm_tree::Result<IndexBlock> {
        let compression = self.table.inner()?.metadata.index_block_compression;
        self.load(handle, BlockType::Index, compression).map(IndexBlock::new)
    }

    fn load(&mut self, handle: BlockHandle, kind: BlockType, compression: CompressionType) -> lsm_tree::Result<Block> {
        let id = self.table.cache_id();
        if let Some(block) = self.table.inner()?.cache.get_block(id, handle.offset()) {
            return Ok(block);
        }
        let block = Block::from_reader(&mut self.stored(handle)?, compression)?;
        if block.header.block_type != kind {
            return Err(lsm_tree::Error::InvalidTag(("BlockType", block.header.block_type.into())));
        }
        self.table.inner()?.cache.insert_block(id, handle.offset(), block.clone());
        Ok(block)
    }

    /// The stored bytes of a block. A read that directly follows the previous one fetches twice as much.
    fn stored(&mut self, handle: BlockHandle) -> lsm_tree::Result<&[u8]> {
        let (offset, size) = (*handle.offset(), handle.size() as usize);
        let (start, held) = (self.portion.0, self.portion.1.len());
        let end = start + held as u64;
        if offset < start || offset + size as u64 > end {
            let wanted = if (start..=end).contains(&offset) { (2 * held).min(MOST_READ_BYTES) } else { 0 };
            let last = self.handles.as_slice().last().map_or(0, |last| *last.offset() + u64::from(last.size()));
            let bytes = (last.saturating_sub(offset).min(wanted as u64) as usize).max(size);
            let file = self.table.file()?;
            self.portion = (offset, lsm_tree::file::read_exact(&file, offset, bytes)?.into());
        }
        let from = (offset - self.portion.0) as usize;
        Ok(&self.portion.1[from..from + size])
    }
}

#[inline]
fn varint(block: &[u8], at: &mut usize) -> Option<u64> {
    let mut value = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *block.get(*at)?;
        *at += 1;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

#[inline]
fn length(block: &[u8], at: &mut usize) -> Option<usize> {
    varint(block, at).filter(|length| *length <= block.len() as u64).map(|length| length as usize)
}
