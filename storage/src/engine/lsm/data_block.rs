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
