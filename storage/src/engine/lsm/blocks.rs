//! Sorted blocks that a memtable keeps intact, so that a large write has no cost per key.
//!
//! ```text
//!   row 0    [a .. f] batch 7   [g .. m] batch 8   [n .. z] batch 9
//!   row 1         [c ........ k] batch 12                              for a key, the greatest batch counts
//! ```
//! Every lookup searches each row, so there are only a few. A block that fits into none goes into the skip list.

use super::cursor::BlockPart;
use super::memtable::MemtableKey;
use super::scan::VersionedWrite;
use crate::Span;
use crate::sorted::{AbbreviatedKeys, DisjointBlocks, KeyBounds, MergeSource, SortedBlock, in_direction};
use parking_lot::RwLock;
use std::cmp::Ordering;
use std::sync::{Arc, OnceLock};

const MAX_BLOCK_RUNS: usize = 12;
/// A block below both of these sizes may use only so many rows. Commits that rewrite the same keys again and again would
/// otherwise make each lookup search all rows, and leave none for a load.
const MAX_SMALL_BLOCK_RUNS: usize = 4;
const MIN_LARGE_BLOCK_PAIRS: usize = 4096;
const MIN_LARGE_BLOCK_BYTES: usize = 256 << 10;
/// A lookup steps over at most so many pairs after the previous key, before it searches the block.
const MAX_LOOKUP_STEPS: usize = 3;

#[derive(Clone)]
struct MemtableBlock {
    batch: u64,
    block: SortedBlock,
    /// Copies of the block's bounds, so that the search of a row touches no block.
    first_key: MemtableKey,
    last_key: MemtableKey,
    /// Made by the first lookup: most blocks are only scanned.
    heads: Arc<OnceLock<AbbreviatedKeys>>,
}

impl MemtableBlock {
    fn new(block: &SortedBlock, batch: u64) -> MemtableBlock {
        let (first_key, last_key) =
            (MemtableKey::from_slice(block.first_key()), MemtableKey::from_slice(block.last_key()));
        MemtableBlock { batch, block: block.clone(), first_key, last_key, heads: Arc::default() }
    }

    fn find(&self, key: &[u8]) -> Option<usize> {
        self.heads.get_or_init(|| AbbreviatedKeys::of(&self.block)).find(&self.block, key)
    }

    fn write_at(&self, place: usize) -> VersionedWrite {
        VersionedWrite { batch: self.batch, value: Some(self.block.bytes().slice(self.block.value_range(place))) }
    }
}

impl KeyBounds for MemtableBlock {
    fn first_key(&self) -> &[u8] {
        &self.first_key
    }

    fn last_key(&self) -> &[u8] {
        &self.last_key
    }
}

/// The blocks of one keyspace. The lock is held for one search, which may have to make the heads of its blocks first.
/// A memtable without blocks has no lock to take.
#[derive(Default)]
pub(super) struct KeyspaceBlocks(OnceLock<RwLock<BlockRuns>>);

type BlockRuns = [Arc<DisjointBlocks<MemtableBlock>>; MAX_BLOCK_RUNS];

/// The rows that have blocks: an empty one has room for any, so they come first.
fn non_empty_runs(rows: &BlockRuns) -> impl Iterator<Item = &Arc<DisjointBlocks<MemtableBlock>>> {
    rows.iter().take_while(|row| !row.is_empty())
}

impl KeyspaceBlocks {
    /// Keeps a block; `false` if no row has room for it.
    pub(super) fn add(&self, block: &SortedBlock, batch: u64) -> bool {
        let stamped = MemtableBlock::new(block, batch);
        let mut rows = self.0.get_or_init(RwLock::default).write();
        let is_large = block.count() >= MIN_LARGE_BLOCK_PAIRS || block.bytes().len() >= MIN_LARGE_BLOCK_BYTES;
        let usable = &mut rows[..if is_large { MAX_BLOCK_RUNS } else { MAX_SMALL_BLOCK_RUNS }];
        let Some(row) = usable.iter_mut().find(|row| row.is_disjoint_from(&stamped)) else { return false };
        Arc::make_mut(row).insert(stamped);
        true
    }

    /// Whether a block overlaps `span`.
    pub(super) fn overlap(&self, span: &Span) -> bool {
        self.0.get().is_some_and(|rows| non_empty_runs(&rows.read()).any(|row| !row.overlapping(span).is_empty()))
    }

    /// The newest value of `key` as of `batch`.
    pub(super) fn get(&self, key: &[u8], batch: u64) -> Option<VersionedWrite> {
        let rows = self.0.get()?.read();
        let around =
            non_empty_runs(&rows).filter_map(|row| row.block_covering(key)).filter(|stamped| stamped.batch <= batch);
        let found = around.filter_map(|stamped| Some((stamped, stamped.find(key)?)));
        let (stamped, place) = found.max_by_key(|(stamped, _)| stamped.batch)?;
        Some(stamped.write_at(place))
    }

    /// A lookup for each row that overlaps `span`.
    pub(super) fn lookups(&self, span: &Span) -> Vec<BlockRunLookup> {
        let Some(rows) = self.0.get() else { return Vec::new() };
        let lookup = |row: &Arc<DisjointBlocks<MemtableBlock>>| BlockRunLookup { row: row.clone(), block: 0, place: 0 };
        non_empty_runs(&rows.read()).filter(|row| !row.overlapping(span).is_empty()).map(lookup).collect()
    }

    /// The pairs of `span` as of `batch`: one source for each row that overlaps it.
    pub(super) fn sources(&self, span: &Span, reverse: bool, batch: u64) -> Vec<MergeSource<'static, VersionedWrite>> {
        let Some(rows) = self.0.get() else { return Vec::new() };
        let source = |row: &Arc<DisjointBlocks<MemtableBlock>>| -> Option<MergeSource<'static, VersionedWrite>> {
            let count = Some(row.overlapping(span).len()).filter(|count| *count > 0)?;
            let (row, span) = (Arc::clone(row), span.clone());
            Some(Box::new(in_direction(0..count, reverse).flat_map(move |number| {
                let stamped = &row.overlapping(&span)[number];
                let (block, written) = (stamped.block.clone(), stamped.batch);
                let places = if written <= batch { block.within(&span) } else { 0..0 };
                in_direction(places, reverse).map(move |place| {
                    let (key, value) = block.pair(place);
                    Ok((key, VersionedWrite { batch: written, value: Some(value) }))
                })
            })))
        };
        non_empty_runs(&rows.read()).filter_map(source).collect()
    }

    /// The pairs of `span` as of `batch`, ascending in each row.
    pub(super) fn parts(&self, span: &Span, batch: u64) -> Vec<Vec<BlockPart>> {
        let Some(rows) = self.0.get() else { return Vec::new() };
        let parts = |row: &Arc<DisjointBlocks<MemtableBlock>>| -> Vec<BlockPart> {
            let visible = row.overlapping(span).iter().filter(|stamped| stamped.batch <= batch);
            visible.map(|stamped| (stamped.block.clone(), stamped.block.within(span), stamped.batch)).collect()
        };
        non_empty_runs(&rows.read()).map(parts).filter(|parts| !parts.is_empty()).collect()
    }

    /// The span of the first row, if that has at least `least` bytes.
    pub(super) fn first_run_span(&self, least: u64) -> Option<Span> {
        let row = Arc::clone(&self.0.get()?.read()[0]);
        let bytes: u64 = row.iter().map(|stamped| stamped.block.bytes().len() as u64).sum();
        Some(Span { start: row.first()?.span().start, end: row.last()?.span().end }).filter(|_| bytes >= least)
    }
}

/// Looks up ascending keys in one row of blocks.
pub(super) struct BlockRunLookup {
    row: Arc<DisjointBlocks<MemtableBlock>>,
    /// The keys of earlier blocks, and those at earlier places of this one, are below the next key.
    block: usize,
    place: usize,
}

impl BlockRunLookup {
    /// The value of `key` in this row as of `batch`.
    #[inline]
    pub(super) fn get(&mut self, key: &[u8], batch: u64) -> Option<VersionedWrite> {
        if self.row.get(self.block)?.last_key() < key {
            self.block += self.row[self.block..].partition_point(|stamped| stamped.last_key() < key);
            self.place = 0;
        }
        let stamped = self.row.get(self.block).filter(|stamped| stamped.batch <= batch)?;
        // The block's last key is not below `key`, so the steps stay within it.
        for _ in 0..=MAX_LOOKUP_STEPS {
            match stamped.block.key(self.place).cmp(key) {
                Ordering::Less => self.place += 1,
                Ordering::Equal => return Some(stamped.write_at(self.place)),
                Ordering::Greater => return None,
            }
        }
        self.place = stamped.find(key)?;
        Some(stamped.write_at(self.place))
    }
}
