//! The entries of a table's data block, read in place.
//!
//! lsm-tree's own iterator builds an owned key and value for every entry, which costs several times as much as finding
//! them. So its data blocks are parsed here; their layout is part of our format, and its version is pinned:
//!
//! ```text
//!   block     entry* ff offsets trailer
//!   entry     type  varint(batch)  [varint(shared)]  varint(length) key  [varint(length) value]
//!             0 value, 1 or 2 deletion; `shared` bytes of the key are those of the last restart, which has no such field
//!   offsets   of the restarts, little-endian
//!   trailer   31 bytes: entries from one restart to the next (u8), bytes of an offset (u8), number of offsets (u32),
//!             start of the offsets (u32), ...
//! ```
//! Every function returns `None` for a block that is malformed.

use super::cursor::MergeInputEntry;
use super::runs::{RunLimits, visible_row};
use std::ops::Range;

const END_OF_ENTRIES_MARKER: u8 = 0xff;
const TRAILER_BYTES: usize = 31;

/// A position in a block.
#[derive(Clone, Copy)]
pub(super) struct BlockReader {
    /// The first byte of the next entry.
    at: usize,
    /// Entries before the next restart, and from one to the next.
    until_restart: u8,
    restart_interval: u8,
}

impl BlockReader {
    /// A position behind the entries of any block.
    pub(super) const END: BlockReader = BlockReader { at: usize::MAX, until_restart: 0, restart_interval: 1 };

    #[inline]
    pub(super) fn is_at_end(&self, block: &[u8]) -> bool {
        block.get(self.at).is_none_or(|kind| *kind == END_OF_ENTRIES_MARKER)
    }

    /// Whether the next entry has a whole key.
    pub(super) fn is_at_restart(&self) -> bool {
        self.until_restart == 0
    }

    /// Reads the next entry of `entry.block`. Unless that is a restart, `entry` must be the one before.
    #[inline]
    pub(super) fn read(&mut self, entry: &mut MergeInputEntry) -> Option<()> {
        let stored = self.parse(&entry.block)?;
        stored.complete_key(&entry.block, &mut entry.key);
        entry.batch = stored.batch;
        entry.value = stored.value;
        Some(())
    }

    /// Reads on while the entries are plain rows within the `limits`, and appends their positions. Of the keys only the last
    /// is put together, in `entry`. An entry that is malformed is left to [`BlockReader::read`].
    pub(super) fn read_rows(
        &mut self,
        entry: &mut MergeInputEntry,
        limits: RunLimits<'_>,
        rows: &mut Vec<Range<usize>>,
    ) {
        let block = &entry.block[..];
        let mut reader = *self;
        let mut last_restart: Option<&[u8]> = None;
        let mut last = None;
        while let Some(stored) = reader.parse(block)
            && limits.bound.is_none_or(|bound| stored.is_below(bound, block, last_restart.unwrap_or(&entry.key)))
            && let Some(row) = stored.value.clone().and_then(|value| visible_row(block, value, limits.id_limit))
        {
            rows.push(row);
            if self.is_at_restart() {
                last_restart = Some(&block[stored.key.clone()]);
            }
            *self = reader;
            last = Some(stored);
        }
        if let Some(key) = last_restart {
            key.clone_into(&mut entry.key);
        }
        if let Some(last) = last {
            last.complete_key(block, &mut entry.key);
        }
    }

    /// Moves past the next entry, and returns where its parts lie.
    #[inline(always)]
    fn parse(&mut self, block: &[u8]) -> Option<StoredEntry> {
        let kind = block.get(self.at).copied().filter(|kind| *kind <= 2)?;
        let mut at = self.at + 1;
        let batch = varint(block, &mut at)?;
        let shared = if self.until_restart == 0 {
            self.until_restart = self.restart_interval;
            0
        } else {
            length(block, &mut at)?
        };
        self.until_restart -= 1;
        let key = field(block, &mut at)?;
        let value = if kind == 0 { Some(field(block, &mut at)?) } else { None };
        self.at = at;
        (at < block.len()).then_some(StoredEntry { batch, shared, key, value })
    }
}

/// An entry as it lies in its block.
struct StoredEntry {
    batch: u64,
    /// The number of bytes that its key has in common with the last restart, and the others.
    shared: usize,
    key: Range<usize>,
    value: Option<Range<usize>>,
}

impl StoredEntry {
    /// Turns an earlier key since the last restart into this entry's. Keys ascend, so that one shares at least as much.
    #[inline]
    fn complete_key(&self, block: &[u8], key: &mut Vec<u8>) {
        key.truncate(self.shared);
        key.extend_from_slice(&block[self.key.clone()]);
    }

    /// Whether its key is below `bound`, given an earlier key since the last restart that is below it too.
    #[inline]
    fn is_below(&self, bound: &[u8], block: &[u8], earlier: &[u8]) -> bool {
        let Some(shared) = earlier.get(..self.shared) else { return false };
        // Shared bytes that differ from those of the bound are less than them, as they are in the earlier key.
        bound.strip_prefix(shared).is_none_or(|rest| block[self.key.clone()] < *rest)
    }
}

/// The entries of a block at which reading can begin.
pub(super) struct RestartPoints<'a> {
    block: &'a [u8],
    interval: u8,
    offset_bytes: usize,
    offsets: &'a [u8],
}

impl<'a> RestartPoints<'a> {
    pub(super) fn of(block: &'a [u8]) -> Option<RestartPoints<'a>> {
        let &[interval @ 1..=u8::MAX, offset_bytes @ (2 | 4), ref rest @ ..] = block.last_chunk::<TRAILER_BYTES>()?
        else {
            return None;
        };
        let number = |at: usize| Some(u32::from_le_bytes(*rest[at..].first_chunk()?) as usize);
        let (offset_bytes, count, start) = (usize::from(offset_bytes), number(0)?, number(4)?);
        let offsets = block.get(start..)?.get(..count.checked_mul(offset_bytes)?)?;
        Some(RestartPoints { block, interval, offset_bytes, offsets })
    }

    /// The position of a restart, by its number.
    pub(super) fn reader(&self, number: usize) -> Option<BlockReader> {
        let offset = self.offsets.chunks_exact(self.offset_bytes).nth(number)?;
        let at = offset.iter().rev().fold(0, |at, byte| at << 8 | usize::from(*byte));
        Some(BlockReader { at, until_restart: 0, restart_interval: self.interval })
    }

    /// The number of restarts whose keys are below `key`.
    pub(super) fn count_below(&self, key: &[u8]) -> Option<usize> {
        let (mut low, mut high) = (0, self.offsets.len() / self.offset_bytes);
        while low < high {
            let middle = low.midpoint(high);
            if self.key(middle)? < key { low = middle + 1 } else { high = middle }
        }
        Some(low)
    }

    fn key(&self, number: usize) -> Option<&'a [u8]> {
        let mut at = self.reader(number)?.at + 1;
        varint(self.block, &mut at)?;
        let key_bytes = length(self.block, &mut at)?;
        self.block.get(at..at + key_bytes)
    }
}

#[inline(always)]
fn varint(block: &[u8], at: &mut usize) -> Option<u64> {
    let mut value = 0;
    let mut shift = 0;
    while shift < u64::BITS {
        let byte = *block.get(*at)?;
        *at += 1;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
        shift += 7;
    }
    None
}

#[inline(always)]
fn length(block: &[u8], at: &mut usize) -> Option<usize> {
    varint(block, at).filter(|length| *length <= block.len() as u64).map(|length| length as usize)
}

/// Moves past a length and so many bytes, and returns where those lie.
#[inline(always)]
fn field(block: &[u8], at: &mut usize) -> Option<Range<usize>> {
    let bytes = length(block, at)?;
    *at += bytes;
    Some(*at - bytes..*at)
}
