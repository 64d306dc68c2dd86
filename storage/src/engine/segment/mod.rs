//! Segments: stretches of a thousand rows or so, whose decoded columns are cached for the scans that come again.
//!
//! ```text
//!   table file   │ a b c † d e f g h │ i j k ...      † a tombstone, a deletion marker, or a row with large values
//!   segment        a b c | d e f g h                  the keys of its plain rows, and where they were interrupted
//!   memtable                   f'
//!   runs           a b c   d e     g h                slices of the segment's columns; † and f' come as pairs
//! ```
//! A segment is made from a table file, or from a sorted block of a memtable. Neither ever changes, so nothing is
//! invalidated: a newer write merely cuts a run. A segment holds no values. The owner of the rows decodes a column once,
//! and leaves it here under a name, as an object that the engine does not understand.
//!
//! | file | what it does |
//! |---|---|
//! | `keys.rs` | the keys of a segment, and the runs that they allow |
//! | `cache.rs` | which segments and columns are kept, and with whose memory |
//! | `reuse.rs` | whether a full cache would gain from another item |
//! | `listed.rs` | the segments of a simulated disk |
//!
//! Invariant: a name stands for the same entries for as long as the cache lives.
//! Invariant: a cursor enters a segment only at an entry that it has reached in the blocks, so it shows no row that a scan would not.

mod cache;
mod keys;
mod listed;
mod reuse;

pub(super) use cache::{SegmentCache, SegmentName, SegmentOrigin};
pub(super) use listed::ListingCursor;

use self::keys::SegmentKeys;
use crate::large_value::{DATA_HEADER_BYTES, LargeRow};
use crate::{Error, Span};
use std::any::Any;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Bytes of keys and values after which a segment takes no further row. Only rows that compress very well get there.
const MAX_SEGMENT_BYTES: usize = 4 << 20;
/// The most rows of a run, and about the most bytes. A scan can neither yield nor end within a run.
const MAX_RUN_ROWS: usize = 2_048;
const MAX_RUN_BYTES: usize = 256 << 10;

/// Takes a key and its value, which a deletion marker lacks. Returns whether it wants the next entry.
pub(super) type EntryVisitor<'a> = &'a mut dyn FnMut(&[u8], Option<&[u8]>) -> bool;

/// The unchanging entries from which a segment is made.
pub(super) trait SegmentEntries: Send + Sync {
    /// Visits the entries from the key `start` to the end of the segment.
    ///
    /// # Errors
    /// The engine cannot be read.
    fn visit(&self, start: &[u8], visitor: EntryVisitor<'_>) -> Result<(), Error>;
}

/// The ID and the row in a value of Data, if it is a *plain row*: no tombstone, and without large values.
#[inline]
pub(super) fn split_plain_row(value: &[u8]) -> Option<(u64, &[u8])> {
    let ([id @ .., 1], row) = value.split_first_chunk::<DATA_HEADER_BYTES>()? else { return None };
    LargeRow::parse(row).is_none().then_some((u64::from_be_bytes(*id), row))
}

/// The part of a segment that the cache keeps.
struct SegmentIndex {
    /// Distinguishes its columns from those of an earlier segment of the same name, which began at another key.
    serial: u64,
    keys: SegmentKeys,
    greatest_id: u64,
    /// The average bytes of a key and its row.
    pair_bytes: usize,
}

impl SegmentIndex {
    /// Reads the entries from `start` on; `None` if there is no plain row.
    fn build(entries: &dyn SegmentEntries, start: &[u8], serial: u64) -> Result<Option<SegmentIndex>, Error> {
        let mut keys = SegmentKeys::default();
        let mut greatest_id = 0;
        let mut bytes = 0;
        entries.visit(start, &mut |key, value| {
            match value.and_then(split_plain_row) {
                Some((id, row)) => {
                    keys.push(key);
                    greatest_id = greatest_id.max(id);
                    bytes += key.len() + row.len();
                }
                None => keys.interrupt(),
            }
            bytes < MAX_SEGMENT_BYTES
        })?;
        let Some(pair_bytes) = bytes.checked_div(keys.count()) else { return Ok(None) };
        Ok(Some(SegmentIndex { serial, keys: keys.without_common_prefix(), greatest_id, pair_bytes }))
    }
}

/// A cached segment, as one scan uses it. Its plain rows are numbered from 0.
pub struct Segment {
    name: SegmentName,
    index: Arc<SegmentIndex>,
    cache: Arc<SegmentCache>,
    entries: Box<dyn SegmentEntries>,
    is_refused: AtomicBool,
}

impl Segment {
    /// The greatest ID of its rows.
    pub(super) fn greatest_id(&self) -> u64 {
        self.index.greatest_id
    }

    /// The average bytes of a key and its row.
    pub fn pair_bytes(&self) -> usize {
        self.index.pair_bytes
    }

    /// The key of a row.
    pub fn key(&self, row: usize) -> Vec<u8> {
        self.index.keys.key(row)
    }

    /// The rows whose keys lie in `span`.
    pub fn rows_within(&self, span: &Span) -> Range<usize> {
        self.index.keys.count_below(&span.start)..self.index.keys.count_below(&span.end)
    }

    /// The rows from that of `key` up to `end` or the next interruption; `None` if the segment has no such row.
    pub(super) fn rows_from(&self, key: &[u8], end: &[u8]) -> Option<Range<usize>> {
        self.index.keys.uninterrupted_rows(key, end)
    }

    /// The first of `rows` whose key is not below `key`, or else their end.
    pub(super) fn seek(&self, rows: Range<usize>, key: &[u8]) -> usize {
        self.index.keys.seek(rows, key, 1)
    }

    /// Replaces the content of `key` by the key of a row.
    pub(super) fn copy_key(&self, row: usize, key: &mut Vec<u8>) {
        self.index.keys.copy_key(row, key);
    }

    /// The length of the first run of so many consecutive rows.
    pub(super) fn run_length(&self, rows: usize) -> usize {
        if rows <= MAX_RUN_ROWS && rows * self.pair_bytes() <= MAX_RUN_BYTES {
            return rows;
        }
        let max_rows = (MAX_RUN_BYTES / self.pair_bytes()).clamp(1, MAX_RUN_ROWS);
        // Equal shares leave no short run at the end.
        rows.div_ceil(rows.div_ceil(max_rows))
    }

    /// Whether the cache has refused a column that this scan needs. Its further rows then cost less from their blocks.
    pub(super) fn is_refused(&self) -> bool {
        self.is_refused.load(Ordering::Relaxed)
    }

    /// Reads `rows`, which is not empty, from their blocks, and visits the key and the row of each.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn visit_rows(&self, rows: Range<usize>, visit: &mut dyn FnMut(&[u8], &[u8])) -> Result<(), Error> {
        let mut left = rows.len();
        self.entries.visit(&self.key(rows.start), &mut |key, value| {
            if let Some((_, row)) = value.and_then(split_plain_row) {
                visit(key, row);
                left -= 1;
            }
            left > 0
        })?;
        if left > 0 { Err(Error::Damaged("a segment has lost rows".into())) } else { Ok(()) }
    }

    /// The column that was cached under this name, unless it has been evicted.
    pub fn column<T: Any + Send + Sync>(&self, name: &[u8]) -> Option<Arc<T>> {
        self.cache.get(&self.name.of_column(self.index.serial, name))
    }

    /// Records that a column of about so many bytes was missed, and returns whether it is worth decoding for the cache.
    pub fn admits_column(&self, name: &[u8], bytes: usize) -> bool {
        let is_admitted = self.cache.admits(&self.name.of_column(self.index.serial, name), bytes);
        self.is_refused.fetch_or(!is_admitted, Ordering::Relaxed);
        is_admitted
    }

    /// Caches a column of so many bytes. Its content must follow from its name and the segment's rows alone.
    pub fn cache_column<T: Any + Send + Sync>(&self, name: &[u8], column: Arc<T>, bytes: usize) {
        self.cache.insert(self.name.of_column(self.index.serial, name), column, bytes);
    }
}
