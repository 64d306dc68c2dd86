//! The bulk of a large transaction's writes: sorted blocks, in memory or on disk, of which any part can be undone.
//!
//! ```text
//!   run 0     [a=1 @0   b=2 @1, 3 @2]   [d=6 @5]       each write with its position in the journal
//!   run 1     [b=4 @3   c=5 @4]                        a block joins the first run in which it overlaps nothing
//!   undone    [2, 4)                                   so b is 2 again
//!   seen       a=1      b=2     c=5      d=6
//! ```
//! An ascending load stays one run and is never copied. Runs of similar size are merged when there are many, so their number
//! grows with the logarithm of the writes. Undoing notes positions only, which takes no disk and cannot fail.
//!
//! Invariant: merging and writing to disk work on a copy, so a statement that is cancelled meanwhile loses nothing.

use super::batch::{WriteBatch, common_prefix};
use super::overlay::{NEWEST, WriteRef};
use crate::api::Base;
use bytes::Bytes;
use parking_lot::Mutex;
use quorate_storage::scratch::{BlockFile, Scratch, StoredBlock};
use quorate_storage::sorted::{Block, BlockBuilder, Blocks, Cursor, Disjoint, KeyBounds, directed};
use quorate_storage::{Error, Span};
use std::ops::Range;
use std::sync::{Arc, Weak};

/// Size at which a block is full: a lookup on disk reads a whole one.
const BLOCK_BYTES: usize = 32 << 10;
/// The number of keys from which a block ends before a wide gap, and the number of leading bytes by which that gap must
/// be wider than the block.
const KEYS_BEFORE_GAP: usize = 64;
const GAP_BYTES: usize = 3;
/// Maximum number of vacant spans; every lookup checks them.
const MOST_VACANT: usize = 4;
/// The number of runs of one tier that are merged, and the factor between the sizes of two tiers.
const FAN_OUT: usize = 16;
/// The number of blocks that are written ahead together.
const WRITTEN_AHEAD: usize = 128;
/// Runs of lower tiers are merged in memory, so their blocks would be written ahead in vain.
const LASTING_TIER: u32 = 2;
/// Stored instead of a value's length, for a deletion.
const DELETED: u32 = u32::MAX;

/// A block, with a summary that needs no read. The value of a key is the list of its [`Version`]s.
#[derive(Debug)]
struct Piece {
    first: Vec<u8>,
    last: Vec<u8>,
    bytes: usize,
    /// A lower bound of the positions in the block.
    oldest: u64,
    place: BlockLocation,
}

#[derive(Debug)]
enum BlockLocation {
    /// With its copy on disk, if that was written ahead.
    Memory(Block, Mutex<Option<StoredBlock>>),
    Disk(StoredBlock),
}

#[derive(Clone, Debug, Default)]
struct Run {
    pieces: Arc<Disjoint<Arc<Piece>>>,
    bytes: usize,
}

/// The runs of a transaction. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Spilled {
    runs: Vec<Run>,
    /// The undone positions, ascending and disjoint.
    undone: Vec<Range<u64>>,
    end: u64,
    resident: usize,
    file: Option<BlockFile>,
    /// Blocks for the next [`Spilled::write_ahead`].
    fresh: Vec<Weak<Piece>>,
    /// Spans without writes that follow the newest blocks. The next keys of an ascending load lie there.
    vacant: Vec<Span>,
}

impl Spilled {
    /// Whether it holds no writes.
    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// The position after its last write.
    pub fn end(&self) -> u64 {
        self.end
    }

    /// The number of writes that are not undone.
    pub fn writes(&self) -> u64 {
        self.end - self.undone.iter().map(|undone| undone.end - undone.start).sum::<u64>()
    }

    /// Bytes of the blocks in memory.
    pub fn resident(&self) -> u64 {
        self.resident as u64
    }

    /// First key and bytes of every block, ascending.
    pub fn sizes(&self) -> Vec<(&[u8], usize)> {
        let mut sizes: Vec<_> = pieces(&self.runs).map(|piece| (piece.first_key(), piece.bytes)).collect();
        sizes.sort_unstable();
        sizes
    }

    /// Adds writes at the positions from [`Spilled::end`] on; `base` gives each write's base by its index in the batch.
    pub fn add(&mut self, batch: &WriteBatch, base: impl Fn(usize) -> Base) {
        let (mut builder, mut versions) = (BlockBuilder::default(), Vec::new());
        let order = batch.order();
        let mut keys = order.chunk_by(|one, other| batch.get(*one).0 == batch.get(*other).0).peekable();
        let (mut first, mut count): (&[u8], usize) = (&[], 0);
        let mut ends = Vec::new();
        while let Some(places) = keys.next() {
            let key = batch.get(places[0]).0;
            (first, count) = (if count == 0 { key } else { first }, count + 1);
            versions.clear();
            for &place in places {
                Version { position: self.end + place as u64, base: base(place), value: batch.get(place).1 }
                    .encode(&mut versions);
            }
            builder.push(key, &[&versions]);
            let is_at_gap = keys.peek().is_none_or(|next| ends_before(first, key, count, batch.get(next[0]).0));
            if is_at_gap && ends.len() < MOST_VACANT {
                ends.push(key);
            }
            if (builder.size() >= BLOCK_BYTES || is_at_gap)
                && let Some(block) = builder.finish()
            {
                count = 0;
                let piece = Piece::new(&block, self.end, None);
                if self.place(Arc::clone(&piece)).tier() >= LASTING_TIER && self.file.is_some() {
                    self.fresh.push(Arc::downgrade(&piece));
                }
            }
        }
        self.end += batch.count() as u64;
        self.vacant = ends.into_iter().map(|key| self.vacancy_after(key)).filter(|it| it.start < it.end).collect();
    }

    /// The span from after `key` to the next block; it is empty if a block covers its start.
    fn vacancy_after(&self, key: &[u8]) -> Span {
        let rest = Span { start: Span::point(key).end, ..Span::all() };
        let next = self.runs.iter().filter_map(|run| Some(run.pieces.overlapping(&rest).first()?.first_key())).min();
        Span { end: next.map_or(rest.end, <[u8]>::to_vec), start: rest.start }
    }

    /// Adds a block to a run, and returns that run.
    fn place(&mut self, piece: Arc<Piece>) -> &Run {
        self.resident += piece.resident();
        let at = self.runs.iter().position(|run| run.pieces.has_room_for(&piece)).unwrap_or_else(|| {
            self.runs.push(Run::default());
            self.runs.len() - 1
        });
        self.runs[at].bytes += piece.bytes;
        Arc::make_mut(&mut self.runs[at].pieces).insert(piece);
        &self.runs[at]
    }

    /// Removes and returns the runs that `wanted` picks.
    fn take(&mut self, wanted: impl Fn(&Run) -> bool) -> Vec<Run> {
        let taken: Vec<Run> = self.runs.extract_if(.., |run| wanted(run)).collect();
        self.resident -= pieces(&taken).map(|piece| piece.resident()).sum::<usize>();
        taken
    }

    /// A tier whose runs should be merged.
    pub fn crowded(&self) -> Option<u32> {
        let tiers = (self.runs.len() >= FAN_OUT).then(|| self.runs.iter().map(Run::tier))?;
        tiers.clone().find(|tier| tiers.clone().filter(|other| other == tier).count() >= FAN_OUT)
    }

    /// Returns a job for another thread, once a transaction that has outgrown memory has added enough blocks. The job
    /// copies them to disk, where [`Spilled::tidied`] finds them. If a write fails here, `tidied` repeats it and
    /// reports the error.
    pub fn write_ahead(&mut self) -> Option<impl FnOnce() + use<>> {
        let file = self.file.as_ref().filter(|_| self.fresh.len() >= WRITTEN_AHEAD)?.clone();
        let fresh = std::mem::take(&mut self.fresh);
        Some(move || {
            for piece in fresh.iter().filter_map(Weak::upgrade) {
                if let BlockLocation::Memory(block, copy) = &piece.place {
                    let mut copy = copy.lock();
                    *copy = copy.take().or_else(|| file.write(block).ok());
                }
            }
        })
    }

    /// Returns the same writes with crowded tiers merged, and all on disk if there is a `scratch`. Blocks the thread.
    pub fn tidied(mut self, scratch: Option<&Scratch>) -> Result<Spilled, Error> {
        while let Some(tier) = self.crowded() {
            self.merge(tier)?;
        }
        let Some(scratch) = scratch else { return Ok(self) };
        let file = self.file.take().map_or_else(|| scratch.block_file(), Ok)?;
        for piece in pieces(&self.take(|_| true)) {
            self.place(match &piece.place {
                BlockLocation::Memory(block, copy) => {
                    let mut copy = copy.lock();
                    *copy = Some(copy.take().map_or_else(|| file.write(block), Ok)?);
                    Piece::new(block, piece.oldest, copy.clone())
                }
                BlockLocation::Disk(_) => Arc::clone(piece),
            });
        }
        Ok(Spilled { file: Some(file), ..self })
    }

    fn merge(&mut self, tier: u32) -> Result<(), Error> {
        let runs = self.take(|run| run.tier() == tier);
        let oldest = pieces(&runs).map(|piece| piece.oldest).min().unwrap_or(0);
        let file = self.file.clone().filter(|_| pieces(&runs).any(|piece| piece.resident() == 0));
        let (mut builder, mut pairs, mut versions) =
            (BlockBuilder::default(), merged(&runs, &Span::all(), false, NEWEST), Vec::new());
        let mut goes_on = pairs.advance()?;
        let (mut first, mut last, mut gaps) = (Vec::new(), Vec::new(), 0);
        while goes_on {
            pairs.key().clone_into(&mut last);
            if builder.count() == 0 {
                first.clone_from(&last);
            }
            versions.clear();
            pairs.values().for_each(|more| versions.extend_from_slice(more));
            builder.push(pairs.key(), &[&versions]);
            goes_on = pairs.advance()?;
            // Some keys have a wide gap after every few, and would get small blocks for good.
            let is_at_gap = goes_on && gaps < MOST_VACANT && ends_before(&first, &last, builder.count(), pairs.key());
            gaps += usize::from(is_at_gap);
            if (builder.size() >= BLOCK_BYTES || !goes_on || is_at_gap)
                && let Some(block) = builder.finish()
            {
                let stored = file.as_ref().map(|file| file.write(&block)).transpose()?;
                self.place(Piece::new(&block, oldest, stored));
            }
        }
        Ok(())
    }

    /// Undoes the writes from position `mark` on.
    pub fn undo(&mut self, mark: u64) {
        let mut start = mark;
        while let Some(last) = self.undone.pop_if(|last| last.end >= mark) {
            start = start.min(last.start);
        }
        self.undone.push(start..self.end);
        for piece in pieces(&self.take(|_| true)).filter(|piece| piece.oldest < start) {
            self.place(Arc::clone(piece));
        }
    }

    /// The last write of `key` before a position: a value, or that it is deleted.
    pub fn get(&self, key: &[u8], before: u64) -> Result<Option<Option<Bytes>>, Error> {
        let lists = self.lists(key, before)?;
        let write = self.newest(key, lists.iter().map(Bytes::as_ref), before);
        Ok(write.map(|write| write.value.map(Bytes::copy_from_slice)))
    }

    /// The position of the first write of `key` from a position on.
    pub fn first_write(&self, key: &[u8], from: u64) -> Result<Option<u64>, Error> {
        let lists = self.lists(key, NEWEST)?;
        let versions =
            lists.iter().map(Bytes::as_ref).flat_map(|mut list| std::iter::from_fn(move || Version::decode(&mut list)));
        Ok(versions.map(|version| version.position).filter(|at| *at >= from && !self.is_undone(*at)).min())
    }

    /// The lists of the versions of `key`, in the blocks that may have any before a position.
    fn lists(&self, key: &[u8], before: u64) -> Result<Vec<Bytes>, Error> {
        let mut lists = Vec::new();
        if self.vacant.iter().any(|span| span.contains(key)) {
            return Ok(lists);
        }
        for piece in self.runs.iter().filter_map(|run| run.pieces.around(key)) {
            if piece.oldest < before && !matches!(&piece.place, BlockLocation::Disk(stored) if !stored.may_have(key)) {
                let block = piece.read()?;
                lists.extend(block.find(key).map(|place| block.pair(place).1));
            }
        }
        Ok(lists)
    }

    /// The writes in `span` before a position.
    pub fn cursor(&self, span: &Span, reverse: bool, before: u64) -> SpilledCursor<'_> {
        SpilledCursor { spilled: self, keys: merged(&self.runs, span, reverse, before), before }
    }

    /// Combines the versions in `lists` that precede a position and are not undone: the newest one's value with the
    /// oldest one's base.
    #[inline]
    fn newest<'a>(&self, key: &'a [u8], lists: impl Iterator<Item = &'a [u8]>, before: u64) -> Option<WriteRef<'a>> {
        let (mut write, mut positions) =
            (WriteRef { key, value: None, base: Base::Any }, Range { start: u64::MAX, end: 0 });
        for mut list in lists {
            while let Some(Version { position, base, value }) = Version::decode(&mut list) {
                if position >= before || self.is_undone(position) {
                    continue;
                }
                if position < positions.start {
                    (positions.start, write.base) = (position, base);
                }
                if position >= positions.end {
                    (positions.end, write.value) = (position + 1, value);
                }
            }
        }
        (!positions.is_empty()).then_some(write)
    }

    #[inline]
    fn is_undone(&self, position: u64) -> bool {
        let later = self.undone.partition_point(|range| range.start <= position);
        later.checked_sub(1).is_some_and(|at| self.undone[at].contains(&position))
    }
}

/// A cursor over the keys that have a write that is not undone.
pub(super) struct SpilledCursor<'a> {
    spilled: &'a Spilled,
    keys: Cursor<'a>,
    before: u64,
}

impl SpilledCursor<'_> {
    /// See [`Cursor::advance`].
    #[inline]
    pub fn advance(&mut self) -> Result<bool, Error> {
        while self.keys.advance()? {
            if self.spilled.undone.is_empty() && self.before >= self.spilled.end || self.current().is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub fn key(&self) -> &[u8] {
        self.keys.key()
    }

    #[inline]
    pub fn current(&self) -> Option<WriteRef<'_>> {
        self.spilled.newest(self.keys.key(), self.keys.values(), self.before)
    }
}

/// Whether a block of `count` keys from `first` to `last` ends before `next`, because the gap is wide. A block that
/// reached from one index into the next would be searched for every later key of an ascending load.
fn ends_before(first: &[u8], last: &[u8], count: usize, next: &[u8]) -> bool {
    count >= KEYS_BEFORE_GAP && common_prefix(last, next) + GAP_BYTES <= common_prefix(first, last)
}

fn pieces(runs: &[Run]) -> impl Iterator<Item = &Arc<Piece>> {
    runs.iter().flat_map(|run| run.pieces.iter())
}

/// The keys of `span`, each with its versions of all runs. Blocks with no write before a position are left out.
fn merged<'a>(runs: &'a [Run], span: &Span, reverse: bool, before: u64) -> Cursor<'a> {
    let blocks = |pieces: &'a [Arc<Piece>]| -> Blocks<'a> {
        Box::new(directed(pieces.iter(), reverse).filter(move |piece| piece.oldest < before).map(|piece| piece.read()))
    };
    let overlapping = runs.iter().map(|run| run.pieces.overlapping(span)).filter(|pieces| !pieces.is_empty());
    Cursor::new(overlapping.map(blocks), span.clone(), reverse)
}

impl Run {
    fn tier(&self) -> u32 {
        (self.bytes / (2 * BLOCK_BYTES)).max(1).ilog(FAN_OUT)
    }
}

impl Piece {
    fn new(block: &Block, oldest: u64, stored: Option<StoredBlock>) -> Arc<Piece> {
        let place = stored.map_or_else(|| BlockLocation::Memory(block.clone(), Mutex::default()), BlockLocation::Disk);
        let (first, last) = (block.first_key().to_vec(), block.last_key().to_vec());
        Arc::new(Piece { first, last, bytes: block.bytes().len(), oldest, place })
    }

    fn read(&self) -> Result<Block, Error> {
        match &self.place {
            BlockLocation::Memory(block, _) => Ok(block.clone()),
            BlockLocation::Disk(stored) => stored.read(),
        }
    }

    fn resident(&self) -> usize {
        if matches!(self.place, BlockLocation::Memory(..)) { self.bytes } else { 0 }
    }
}

impl KeyBounds for Piece {
    fn first_key(&self) -> &[u8] {
        &self.first
    }

    fn last_key(&self) -> &[u8] {
        &self.last
    }
}

/// One write of a key: position (8), limit of the base (8), length of the value (4), value.
#[derive(Clone, Copy)]
struct Version<'a> {
    position: u64,
    base: Base,
    value: Option<&'a [u8]>,
}

impl<'a> Version<'a> {
    fn encode(self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.position.to_le_bytes());
        out.extend_from_slice(&self.base.limit().to_le_bytes());
        out.extend_from_slice(&self.value.map_or(DELETED, |value| value.len() as u32).to_le_bytes());
        out.extend_from_slice(self.value.unwrap_or_default());
    }

    /// Takes the first version off `bytes`.
    #[inline]
    fn decode(bytes: &mut &'a [u8]) -> Option<Version<'a>> {
        let (position, rest) = bytes.split_first_chunk()?;
        let (limit, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        *bytes = rest;
        let value = match u32::from_le_bytes(*length) {
            DELETED => None,
            length => Some(bytes.split_off(..length as usize)?),
        };
        Some(Version { position: u64::from_le_bytes(*position), base: Base::up_to(u64::from_le_bytes(*limit)), value })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ascending_load_is_not_searched_for_its_next_keys() {
        let (row, entry) =
            (|n: u32| [&[1; 4][..], &n.to_be_bytes()].concat(), |n: u32| [2, 2, 2, 2, n as u8, (n >> 8) as u8]);
        let mut spilled = Spilled::default();
        for start in (0..4_000).step_by(100) {
            let mut batch = WriteBatch::default();
            for n in start..start + 100 {
                batch.push(&row(n), Some(b"row"));
                batch.push(&entry(n), Some(b""));
            }
            spilled.add(&batch, |_| Base::Any);
            spilled = spilled.tidied(None).unwrap();
            assert!(spilled.vacant.iter().any(|span| span.contains(&row(start + 100))), "{start}");
            for n in [0, start, start + 99, start + 100] {
                let found = [&row(n)[..], &entry(n)].map(|key| spilled.get(key, NEWEST).unwrap().is_some());
                assert_eq!(found, [n < start + 100; 2], "{start} {n}");
            }
        }
    }

    #[test]
    fn blocks_are_written_ahead_once_there_is_a_file() {
        let place = tempfile::tempdir().unwrap();
        let (scratch, mut spilled) = (Scratch::open(place.path().join("scratch")).unwrap(), Spilled::default());
        let add = |spilled: &mut Spilled, round: u8| {
            let mut batch = WriteBatch::default();
            (0..200).for_each(|key| batch.push(&[round, key], Some(&[round ^ key; 90 << 10])));
            spilled.add(&batch, |_| Base::Any);
            spilled.write_ahead()
        };
        assert!(add(&mut spilled, 0).is_none());
        spilled = spilled.tidied(Some(&scratch)).unwrap();
        let [early, _never, late] = [1, 2, 3].map(|round| add(&mut spilled, round).unwrap());
        early();
        let is_copied =
            |piece: &&Arc<Piece>| matches!(&piece.place, BlockLocation::Memory(_, copy) if copy.lock().is_some());
        assert!(pieces(&spilled.runs).filter(is_copied).map(|piece| piece.first[0]).eq([1; 200]));
        spilled = spilled.tidied(Some(&scratch)).unwrap();
        late();
        assert_eq!(spilled.resident(), 0);
        for (round, key) in (0..4).flat_map(|round| (0..200).map(move |key| (round, key))) {
            assert_eq!(spilled.get(&[round, key], NEWEST).unwrap().flatten().unwrap()[0], round ^ key);
        }
    }
}
