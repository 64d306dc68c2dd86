//! The data blocks and index blocks of a table, read in place. No other module knows their layout.
//!
//! lsm-tree's own iterators build an owned key and value for every entry, which costs several times as much as finding
//! them. So its blocks are parsed here. Their layout is part of our format: the crate's version is pinned, and
//! `tests.rs` fails if another version writes other bytes.
//!
//! ```text
//!   block         entry* ff offsets trailer
//!   data entry    type  varint(batch)  [varint(shared)]  varint(length) key  [varint(length) value]
//!                 0 value, 1 or 2 deletion; `shared` bytes of the key are those of the last restart, which has no such field
//!   index entry   00  varint(offset) varint(size) varint(batch)  varint(length) key
//!                 the last key of the block at that offset in the file; each entry is a restart
//!   offsets       of the restarts, little-endian
//!   trailer       31 bytes: entries from one restart to the next (u8), bytes of an offset (u8), number of offsets (u32),
//!                 start of the offsets (u32), ...
//! ```
//! Every function returns `None` for a block that is malformed.

use crate::engine::lsm::cursor::MergeInputEntry;
use crate::engine::lsm::runs::{RunLimits, visible_row};
use lsm_tree::table::{BlockHandle, BlockOffset};
use std::cmp::Ordering;
use std::ops::Range;

const END_OF_ENTRIES_MARKER: u8 = 0xff;
const TRAILER_BYTES: usize = 31;
/// Enough for an entry's type, a batch of up to eight bytes, two short lengths and a word of its key.
const ENTRY_WINDOW_BYTES: usize = 24;
const VARINT_CONTINUATION_BITS: u64 = 0x8080_8080_8080_8080;
/// The varints between the first byte of a restart and the length of its key.
const DATA_VARINTS_BEFORE_KEY: usize = 1;
const INDEX_VARINTS_BEFORE_KEY: usize = 3;

/// A position in a data block.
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
    pub const END: BlockReader = BlockReader { at: usize::MAX, until_restart: 0, restart_interval: 1 };

    /// The position before the first entry of a block.
    pub fn start_of(block: &[u8]) -> Option<BlockReader> {
        RestartPoints::of(block)?.reader(0)
    }

    #[inline]
    pub fn is_at_end(&self, block: &[u8]) -> bool {
        block.get(self.at).is_none_or(|kind| *kind == END_OF_ENTRIES_MARKER)
    }

    /// Whether the next entry has a whole key.
    pub fn is_at_restart(&self) -> bool {
        self.until_restart == 0
    }

    /// Reads the next entry of `entry.block`. Unless that is a restart, `entry` must be the one before.
    #[inline]
    pub fn read(&mut self, entry: &mut MergeInputEntry) -> Option<()> {
        let stored = self.parse(&entry.block)?;
        stored.complete_key(&entry.block, &mut entry.key);
        entry.batch = stored.batch;
        entry.value = stored.value;
        Some(())
    }

    /// Reads on while the entries are plain rows within the `limits`, and appends their positions. Of the keys only the last
    /// is put together, in `entry`. An entry that is malformed is left to [`BlockReader::read`].
    pub fn read_rows(&mut self, entry: &mut MergeInputEntry, limits: RunLimits<'_>, rows: &mut Vec<Range<usize>>) {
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

    /// Moves forwards to the position before the first entry that is not below `key`. Unless the reader is at a restart,
    /// `earlier` must be a key that it has passed since the last one.
    ///
    /// A near key is found by steps. Beyond the next restart, a binary search takes over.
    #[inline]
    pub fn seek(&mut self, block: &[u8], earlier: &[u8], key: &[u8]) -> Option<SeekResult> {
        let mut result = SeekResult { restart_key: None, entry: KeyEntry::Missing };
        let mut common = common_prefix_bytes(earlier, key);
        let mut has_searched_restarts = false;
        loop {
            self.skip_short_entries_below(block, key, common);
            if self.is_at_end(block) {
                break;
            }
            if self.is_at_restart() && !has_searched_restarts {
                has_searched_restarts = true;
                self.skip_restarts_below(block, key)?;
            }
            let mut behind = *self;
            let stored = behind.parse(block)?;
            let suffix = &block[stored.key.clone()];
            // An entry that shares more has the byte in which the earlier key is below `key`.
            let order = if stored.shared > common { Ordering::Less } else { suffix.cmp(&key[stored.shared..]) };
            if order.is_eq() {
                result.entry = stored.value.map_or(KeyEntry::Deletion, KeyEntry::Value);
            }
            if order.is_ge() {
                break;
            }
            if self.is_at_restart() {
                common = common_prefix_bytes(suffix, key);
                result.restart_key = Some(stored.key);
            }
            *self = behind;
        }
        Some(result)
    }

    /// The fast part of a seek. It passes entries up to the next restart while their lengths are short, and one word shows that they
    /// are below `key`. That has `common` bytes in common with an earlier key since the last restart.
    #[inline(always)]
    fn skip_short_entries_below(&mut self, block: &[u8], key: &[u8], common: usize) {
        if self.is_at_restart() {
            return;
        }
        let wanted = u64::from_be_bytes(padded(&key[common..]));
        // The trailer follows the last entry, so every entry has such a window.
        while !self.is_at_restart()
            && let Some(window) = block.get(self.at..).and_then(<[u8]>::first_chunk::<ENTRY_WINDOW_BYTES>)
        {
            let [kind, batch @ ..] = window;
            let batch_ends = !u64::from_le_bytes(padded(batch)) & VARINT_CONTINUATION_BITS;
            // The type and the batch take ten bytes at most here, also if the batch has not ended within its word.
            let fields = &window[2 + (batch_ends.trailing_zeros() / 8) as usize..];
            let shared = usize::from(fields[0]);
            let suffix_bytes = usize::from(fields[1]);
            // The word may reach beyond the suffix, which only makes it greater.
            let is_below = shared > common || shared == common && u64::from_be_bytes(padded(&fields[2..])) < wanted;
            if *kind > 2 || batch_ends == 0 || (shared | suffix_bytes) >= 0x80 || !is_below {
                return;
            }
            let mut at = self.at + (ENTRY_WINDOW_BYTES - fields.len()) + 2 + suffix_bytes;
            if *kind == 0 {
                at += match block.get(at..).and_then(<[u8]>::first_chunk) {
                    Some(&[low @ ..0x80, _]) => 1 + usize::from(low),
                    Some(&[low, high @ ..0x80]) => 2 + usize::from(low & 0x7f) + (usize::from(high) << 7),
                    _ => return,
                };
            }
            if at >= block.len() {
                return;
            }
            self.at = at;
            self.until_restart -= 1;
        }
    }

    /// Moves to the last restart below `key`, if that lies ahead.
    fn skip_restarts_below(&mut self, block: &[u8], key: &[u8]) -> Option<()> {
        let restarts = RestartPoints::of(block)?;
        let last = restarts.reader(restarts.count_below(key)?.saturating_sub(1))?;
        if last.at > self.at {
            *self = last;
        }
        Some(())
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

/// The result of [`BlockReader::seek`].
pub(super) struct SeekResult {
    /// The key of the last restart that the reader has passed on its way, if any.
    pub restart_key: Option<Range<usize>>,
    pub entry: KeyEntry<Range<usize>>,
}

/// The entry that a block or a table has for a key.
pub(in crate::engine::lsm) enum KeyEntry<V> {
    Value(V),
    Deletion,
    Missing,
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
    count: usize,
    offsets: RestartOffsets<'a>,
}

#[derive(Clone, Copy)]
enum RestartOffsets<'a> {
    Short(&'a [[u8; 2]]),
    Long(&'a [[u8; 4]]),
}

impl<'a> RestartPoints<'a> {
    #[inline]
    pub fn of(block: &'a [u8]) -> Option<RestartPoints<'a>> {
        let &[interval @ 1..=u8::MAX, offset_bytes @ (2 | 4), ref rest @ ..] = block.last_chunk::<TRAILER_BYTES>()?
        else {
            return None;
        };
        let number = |at: usize| Some(u32::from_le_bytes(*rest[at..].first_chunk()?) as usize);
        let count = number(0)?;
        let offsets = block.get(number(4)?..)?.get(..count.checked_mul(offset_bytes.into())?)?;
        let offsets = match offset_bytes {
            2 => RestartOffsets::Short(offsets.as_chunks().0),
            _ => RestartOffsets::Long(offsets.as_chunks().0),
        };
        Some(RestartPoints { block, interval, count, offsets })
    }

    /// The position of a restart of a data block, by its number.
    pub fn reader(&self, number: usize) -> Option<BlockReader> {
        Some(BlockReader { at: self.offset(number)?, until_restart: 0, restart_interval: self.interval })
    }

    /// The number of restarts of a data block whose keys are below `key`.
    pub fn count_below(&self, key: &[u8]) -> Option<usize> {
        self.search::<DATA_VARINTS_BEFORE_KEY>(0..self.count, key)
    }

    #[inline(always)]
    fn offset(&self, number: usize) -> Option<usize> {
        match self.offsets {
            RestartOffsets::Short(offsets) => Some(u16::from_le_bytes(*offsets.get(number)?).into()),
            RestartOffsets::Long(offsets) => Some(u32::from_le_bytes(*offsets.get(number)?) as usize),
        }
    }

    fn search<const VARINTS_BEFORE_KEY: usize>(&self, numbers: Range<usize>, key: &[u8]) -> Option<usize> {
        let Range { start: mut low, end: mut high } = numbers;
        while low < high {
            let middle = low.midpoint(high);
            let mut at = self.offset(middle)? + 1;
            skip_varints::<VARINTS_BEFORE_KEY>(self.block, &mut at)?;
            if self.block.get(field(self.block, &mut at)?)? < key { low = middle + 1 } else { high = middle }
        }
        Some(low)
    }
}

/// An index, its top level, or one of its parts. It lists blocks in ascending order.
pub(in crate::engine::lsm) struct IndexReader<'a>(RestartPoints<'a>);

/// A block as an index lists it.
#[derive(Clone, Default)]
pub(in crate::engine::lsm) struct IndexEntry {
    /// The position of the block's last key in the index.
    pub last_key: Range<usize>,
    pub handle: BlockHandle,
}

impl<'a> IndexReader<'a> {
    #[inline]
    pub fn of(block: &'a [u8]) -> Option<IndexReader<'a>> {
        RestartPoints::of(block).filter(|restarts| restarts.interval == 1 && restarts.count > 0).map(IndexReader)
    }

    /// The number of its entries, which is at least one.
    pub fn count(&self) -> usize {
        self.0.count
    }

    /// The number of blocks that end before `key`.
    pub fn count_below(&self, key: &[u8]) -> Option<usize> {
        self.0.search::<INDEX_VARINTS_BEFORE_KEY>(0..self.count(), key)
    }

    /// The first bytes of each entry's key, as numbers that never descend.
    pub fn heads(&self) -> Option<Box<[u128]>> {
        (0..self.count()).map(|number| Some(head_of(&self.0.block[self.entry(number)?.last_key]))).collect()
    }

    /// As [`IndexReader::count_below`], given its `heads`. Only entries with the head of `key` are parsed.
    pub fn count_below_by_heads(&self, heads: &[u128], key: &[u8]) -> Option<usize> {
        let wanted = head_of(key);
        let first = heads.partition_point(|head| *head < wanted);
        if heads.get(first) != Some(&wanted) {
            return Some(first);
        }
        let end = first + heads[first..].partition_point(|head| *head == wanted);
        self.0.search::<INDEX_VARINTS_BEFORE_KEY>(first..end, key)
    }

    #[inline]
    pub fn entry(&self, number: usize) -> Option<IndexEntry> {
        let block = self.0.block;
        let mut at = self.0.offset(number)? + 1;
        let offset = varint(block, &mut at)?;
        let size = u32::try_from(varint(block, &mut at)?).ok()?;
        let _batch = varint(block, &mut at)?;
        let last_key = field(block, &mut at)?;
        (at < block.len()).then(|| IndexEntry { last_key, handle: BlockHandle::new(BlockOffset(offset), size) })
    }
}

fn head_of(key: &[u8]) -> u128 {
    u128::from_be_bytes(padded(key))
}

/// The first bytes, followed by zeros if there are too few.
#[inline(always)]
fn padded<const BYTES: usize>(bytes: &[u8]) -> [u8; BYTES] {
    bytes.first_chunk().copied().unwrap_or_else(|| {
        let mut padded = [0; BYTES];
        padded[..bytes.len()].copy_from_slice(bytes);
        padded
    })
}

#[inline]
fn common_prefix_bytes(one: &[u8], other: &[u8]) -> usize {
    let words = one.as_chunks::<8>().0.iter().zip(other.as_chunks::<8>().0);
    let start = 8 * words.take_while(|(one, other)| one == other).count();
    start + one[start..].iter().zip(&other[start..]).take_while(|(one, other)| one == other).count()
}

#[inline(always)]
fn skip_varints<const COUNT: usize>(block: &[u8], at: &mut usize) -> Option<()> {
    for _ in 0..COUNT {
        while *block.get(*at)? >= 0x80 {
            *at += 1;
        }
        *at += 1;
    }
    Some(())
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
