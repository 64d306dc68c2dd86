//! Sorted runs of a transaction's writes, in memory or on disk, and their merges.
//!
//! A piece joins the first run in which it overlaps nothing, so an ascending load stays one run. Runs of similar size are
//! merged when there are many, so their number grows with the logarithm of the writes. A merge concatenates the values of a key.

use super::batch::common_prefix;
use super::overlay::AFTER_ALL_WRITES;
use crate::transaction::writes::recording::buffered_keys;
use bytes::Bytes;
use quorate_storage::scratch::{KeyHash, Segment, SegmentFile};
use quorate_storage::sorted::{
    AbbreviatedKeys, BlockBuilder, BlockCursor, BlockIter, DisjointBlocks, KeyBounds, SortedBlock, in_direction,
};
use quorate_storage::{Error, Span};
use smallvec::SmallVec;
use std::sync::{Arc, OnceLock, Weak};

/// Size at which a block is full. On disk it is half of that, since a lookup reads a whole block.
pub(in crate::transaction) const BLOCK_BYTES: usize = 32 << 10;
/// Size at which a segment is full. Each takes about 300 bytes of memory.
const SEGMENT_BYTES: usize = 1 << 20;
/// The memory of a piece beside its keys and its block.
const PIECE_OVERHEAD_BYTES: usize = 192;
/// The number of keys from which a piece ends before a wide gap, and the number of leading bytes by which that gap must
/// be wider than the piece.
const MIN_KEYS_BEFORE_GAP_SPLIT: usize = 64;
const WIDE_GAP_PREFIX_BYTES: usize = 3;
/// Maximum number of gaps at which a merge ends a piece. Some keys have a wide gap after every few.
const MAX_GAP_SPLITS_PER_MERGE: usize = 4;
/// The number of runs of one tier that are merged, and the factor between the sizes of two tiers.
const TIER_FAN_OUT: usize = 16;

/// Typical keys are stored inline, so that a step of the search for a piece misses the CPU cache once instead of twice.
type PieceBound = SmallVec<[u8; 24]>;

/// A block in memory or a segment on disk, with a summary that needs no read.
#[derive(Debug)]
pub(in crate::transaction) struct RunPiece {
    first: PieceBound,
    last: PieceBound,
    pub bytes: usize,
    /// A lower bound of the positions of its writes.
    pub oldest: u64,
    content: PieceStorage,
}

#[derive(Debug)]
enum PieceStorage {
    /// The first lookup makes the heads, which settle most lookups of absent keys. Their memory is not counted.
    Memory(SortedBlock, OnceLock<AbbreviatedKeys>),
    Disk(Segment),
}

/// Disjoint pieces, which are all in memory or all on disk.
#[derive(Clone, Debug, Default)]
pub(in crate::transaction) struct WriteRun {
    pub pieces: Arc<DisjointBlocks<Arc<RunPiece>>>,
    bytes: usize,
    /// The memory of the summaries of segments.
    summary_bytes: usize,
}

/// A set of runs. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(in crate::transaction) struct WriteRuns(pub Vec<WriteRun>);

/// The output of a merge on another thread.
pub(in crate::transaction) struct MergeTarget {
    /// Without a file, the output stays in memory.
    pub file: Option<SegmentFile>,
    /// The merge is cancelled once this is gone.
    pub wanted: Weak<()>,
}

impl WriteRuns {
    /// Bytes of the blocks in memory.
    pub fn resident_bytes(&self) -> u64 {
        self.0.iter().filter(|run| run.is_resident()).map(|run| run.bytes as u64).sum()
    }

    /// Bytes of memory for the segments on disk.
    pub fn summary_bytes(&self) -> u64 {
        self.0.iter().map(|run| run.summary_bytes as u64).sum()
    }

    /// The blocks in memory.
    pub fn blocks(&self) -> impl Iterator<Item = &SortedBlock> {
        self.0.iter().flat_map(|run| run.pieces.iter()).filter_map(|piece| match &piece.content {
            PieceStorage::Memory(block, _) => Some(block),
            PieceStorage::Disk(_) => None,
        })
    }

    pub fn add_block(&mut self, block: SortedBlock, oldest: u64) {
        let content = PieceStorage::Memory(block.clone(), OnceLock::new());
        self.insert_piece(RunPiece::new(std::slice::from_ref(&block), oldest, content));
    }

    /// Adds the pieces of other runs.
    pub fn add_runs(&mut self, others: &WriteRuns) {
        others.0.iter().flat_map(|run| run.pieces.iter()).for_each(|piece| self.insert_piece(Arc::clone(piece)));
    }

    fn insert_piece(&mut self, piece: Arc<RunPiece>) {
        let at = self.0.iter().position(|run| run.pieces.is_disjoint_from(&piece)).unwrap_or_else(|| {
            self.0.push(WriteRun::default());
            self.0.len() - 1
        });
        self.0[at].insert(piece);
    }

    /// Drops the pieces that have no write before a position.
    pub fn retain_before(&mut self, position: u64) {
        for run in self.0.iter_mut().filter(|run| run.pieces.iter().any(|piece| piece.oldest >= position)) {
            for piece in std::mem::take(run).pieces.iter().filter(|piece| piece.oldest < position) {
                run.insert(Arc::clone(piece));
            }
        }
        self.0.retain(|run| !run.pieces.is_empty());
    }

    /// A tier whose runs should be merged.
    pub fn tier_to_merge(&self) -> Option<u32> {
        let tiers = (self.0.len() >= TIER_FAN_OUT).then(|| self.0.iter().map(WriteRun::tier))?;
        tiers.clone().find(|tier| tiers.clone().filter(|other| other == tier).count() >= TIER_FAN_OUT)
    }

    /// Returns the same writes with crowded tiers merged, and all on disk if the target is a file. Blocks the thread.
    pub fn compacted(mut self, target: &MergeTarget) -> Result<WriteRuns, Error> {
        if target.file.is_some() {
            self.merge(&WriteRun::is_resident, target)?;
        }
        while let Some(tier) = self.tier_to_merge() {
            self.merge(&|run| run.tier() == tier, target)?;
        }
        Ok(self)
    }

    fn merge(&mut self, is_input: &dyn Fn(&WriteRun) -> bool, target: &MergeTarget) -> Result<(), Error> {
        let runs: Vec<WriteRun> = self.0.extract_if(.., |run| is_input(run)).collect();
        let oldest = runs.iter().flat_map(|run| run.pieces.iter()).map(|piece| piece.oldest).min().unwrap_or(0);
        let (block_bytes, piece_bytes) =
            if target.file.is_some() { (BLOCK_BYTES / 2, SEGMENT_BYTES) } else { (BLOCK_BYTES, BLOCK_BYTES) };
        let mut pairs = cursor(runs.iter(), &buffered_keys(), false, AFTER_ALL_WRITES);
        let (mut builder, mut blocks) = (BlockBuilder::default(), Vec::new());
        let (mut first, mut last, mut values) = (Vec::new(), Vec::new(), Vec::new());
        let (mut keys, mut bytes, mut gaps) = (0, 0, 0);
        let mut goes_on = pairs.advance()?;
        while goes_on {
            pairs.key().clone_into(&mut last);
            if keys == 0 {
                first.clone_from(&last);
            }
            values.clear();
            pairs.values().for_each(|more| values.extend_from_slice(more));
            builder.push(&last, &[&values]);
            keys += 1;
            goes_on = pairs.advance()?;
            let is_gap_wide =
                || should_split_at_gap(keys, common_prefix(&first, &last), common_prefix(&last, pairs.key()));
            let is_at_gap = !goes_on || gaps < MAX_GAP_SPLITS_PER_MERGE && is_gap_wide();
            gaps += usize::from(is_at_gap);
            if builder.size() >= block_bytes || is_at_gap {
                bytes += builder.size();
                blocks.extend(builder.finish());
            }
            if bytes >= piece_bytes || is_at_gap {
                self.add_merged(std::mem::take(&mut blocks), oldest, target)?;
                (keys, bytes) = (0, 0);
            }
        }
        Ok(())
    }

    fn add_merged(&mut self, blocks: Vec<SortedBlock>, oldest: u64, target: &MergeTarget) -> Result<(), Error> {
        if target.wanted.strong_count() == 0 {
            return Err(Error::io("merging a transaction's writes", std::io::ErrorKind::Interrupted.into()));
        }
        let Some(file) = &target.file else {
            blocks.into_iter().for_each(|block| self.add_block(block, oldest));
            return Ok(());
        };
        if let Some(segment) = file.write(&blocks)? {
            self.insert_piece(RunPiece::new(&blocks, oldest, PieceStorage::Disk(segment)));
        }
        Ok(())
    }
}

/// Whether a piece of `count` keys ends before the next key, because the gap is wide. Its keys share `piece_prefix` bytes, and
/// the last one shares `gap_prefix` with the next.
/// A piece that reached from one index into the next would be searched for every later key of an ascending load.
pub(super) fn should_split_at_gap(count: usize, piece_prefix: usize, gap_prefix: usize) -> bool {
    count >= MIN_KEYS_BEFORE_GAP_SPLIT && gap_prefix + WIDE_GAP_PREFIX_BYTES <= piece_prefix
}

/// The keys of `span`, each with its values of all runs. Pieces with no write before a position are left out.
pub(super) fn cursor<'a>(
    runs: impl Iterator<Item = &'a WriteRun>,
    span: &Span,
    reverse: bool,
    before: u64,
) -> BlockCursor<'a> {
    let shared = Arc::new(span.clone());
    let blocks = |pieces: &'a [Arc<RunPiece>]| -> BlockIter<'a> {
        let span = Arc::clone(&shared);
        let pieces = in_direction(pieces.iter(), reverse).filter(move |piece| piece.oldest < before);
        Box::new(pieces.flat_map(move |piece| match &piece.content {
            PieceStorage::Memory(block, _) => either::Left(std::iter::once(Ok(block.clone()))),
            PieceStorage::Disk(segment) => either::Right(segment.blocks(&span, reverse)),
        }))
    };
    let overlapping = runs.map(|run| run.pieces.overlapping(span)).filter(|pieces| !pieces.is_empty());
    BlockCursor::new(overlapping.map(blocks), span.clone(), reverse)
}

impl WriteRun {
    /// A lower bound of its keys from the start of `span` on; `None` if it has no piece in the span. It is exact in memory.
    pub fn least_key_from(&self, span: &Span) -> Option<&[u8]> {
        let piece = self.pieces.overlapping(span).first()?;
        Some(match &piece.content {
            PieceStorage::Memory(block, _) => block.key(block.count_below(&span.start)),
            PieceStorage::Disk(_) => &piece.first,
        })
    }

    fn tier(&self) -> u32 {
        (self.bytes / (2 * BLOCK_BYTES)).max(1).ilog(TIER_FAN_OUT)
    }

    fn is_resident(&self) -> bool {
        self.summary_bytes == 0
    }

    fn insert(&mut self, piece: Arc<RunPiece>) {
        self.bytes += piece.bytes;
        if let PieceStorage::Disk(_) = piece.content {
            self.summary_bytes += piece.first.len() + piece.last.len() + PIECE_OVERHEAD_BYTES;
        }
        Arc::make_mut(&mut self.pieces).insert(piece);
    }
}

impl RunPiece {
    /// The piece of one or more blocks.
    fn new(blocks: &[SortedBlock], oldest: u64, content: PieceStorage) -> Arc<RunPiece> {
        let first = PieceBound::from_slice(blocks[0].first_key());
        let last = PieceBound::from_slice(blocks[blocks.len() - 1].last_key());
        let bytes = blocks.iter().map(|block| block.bytes().len()).sum();
        Arc::new(RunPiece { first, last, bytes, oldest, content })
    }

    pub fn get(&self, key: &[u8], hash: KeyHash) -> Result<Option<Bytes>, Error> {
        match &self.content {
            PieceStorage::Memory(block, heads) => {
                let place = heads.get_or_init(|| AbbreviatedKeys::of(block)).find(block, key);
                Ok(place.map(|place| block.bytes().slice(block.value_range(place))))
            }
            PieceStorage::Disk(segment) => segment.get(key, hash),
        }
    }
}

impl KeyBounds for RunPiece {
    fn first_key(&self) -> &[u8] {
        &self.first
    }

    fn last_key(&self) -> &[u8] {
        &self.last
    }
}
