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

use super::batch::WriteBatch;
use super::overlay::Buffered;
use crate::api::Base;
use bytes::Bytes;
use quorate_storage::scratch::{BlockFile, Scratch, StoredBlock};
use quorate_storage::sorted::{Block, BlockBuilder, Disjoint, KeyBounds, Merge, Source, directed};
use quorate_storage::{Error, Span};
use std::ops::Range;
use std::sync::Arc;

/// Size at which a block is full: a lookup on disk reads a whole one.
const BLOCK_BYTES: usize = 32 << 10;
/// Runs of one tier that are merged, and the factor between the sizes of two tiers.
const FAN_OUT: usize = 16;
/// In the place of a value's length.
const DELETED: u32 = u32::MAX;

/// A block, and what is known of it without a read. The value of a key is the list of its [`Version`]s.
#[derive(Debug)]
struct Piece {
    first: Vec<u8>,
    last: Vec<u8>,
    bytes: usize,
    /// No position in it is smaller.
    oldest: u64,
    place: Place,
}

#[derive(Debug)]
enum Place {
    Memory(Block),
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
    /// Positions that are undone: ascending, apart from each other.
    undone: Vec<Range<u64>>,
    end: u64,
    resident: usize,
    file: Option<BlockFile>,
}

impl Spilled {
    /// Whether no write is here.
    pub fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    /// The first position that is not here.
    pub fn end(&self) -> u64 {
        self.end
    }

    /// How many writes are here, but for those that are undone.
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

    /// Adds writes at the positions from [`Spilled::end`] on; `base` tells that of each by its place.
    pub fn add(&mut self, batch: &WriteBatch, base: impl Fn(usize) -> Base) {
        let (mut builder, mut versions) = (BlockBuilder::default(), Vec::new());
        let order = batch.order();
        let mut keys = order.chunk_by(|one, other| batch.get(*one).0 == batch.get(*other).0).peekable();
        while let Some(places) = keys.next() {
            versions.clear();
            for &place in places {
                Version { position: self.end + place as u64, base: base(place), value: batch.get(place).1 }
                    .encode(&mut versions);
            }
            builder.push(batch.get(places[0]).0, &[&versions]);
            if (builder.size() >= BLOCK_BYTES || keys.peek().is_none())
                && let Some(block) = builder.finish()
            {
                self.place(Piece::new(&block, self.end, Place::Memory(block.clone())));
            }
        }
        self.end += batch.count() as u64;
    }

    fn place(&mut self, piece: Arc<Piece>) {
        self.resident += piece.resident();
        let at = self.runs.iter().position(|run| run.pieces.has_room_for(&piece)).unwrap_or_else(|| {
            self.runs.push(Run::default());
            self.runs.len() - 1
        });
        self.runs[at].bytes += piece.bytes;
        Arc::make_mut(&mut self.runs[at].pieces).insert(piece);
    }

    /// Takes the runs out that `wanted` picks.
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

    /// The same writes without a crowded tier; all on disk, if there is a `scratch`. Blocks the thread.
    pub fn tidied(mut self, scratch: Option<&Scratch>) -> Result<Spilled, Error> {
        while let Some(tier) = self.crowded() {
            self.merge(tier)?;
        }
        let Some(scratch) = scratch else { return Ok(self) };
        let file = self.file.take().map_or_else(|| scratch.block_file(), Ok)?;
        for piece in pieces(&self.take(|_| true)) {
            self.place(match &piece.place {
                Place::Memory(block) => Piece::new(block, piece.oldest, Place::Disk(file.write(block)?)),
                Place::Disk(_) => Arc::clone(piece),
            });
        }
        Ok(Spilled { file: Some(file), ..self })
    }

    fn merge(&mut self, tier: u32) -> Result<(), Error> {
        let runs = self.take(|run| run.tier() == tier);
        let oldest = pieces(&runs).map(|piece| piece.oldest).min().unwrap_or(0);
        let file = self.file.clone().filter(|_| pieces(&runs).any(|piece| piece.resident() == 0));
        let (mut builder, mut pairs) = (BlockBuilder::default(), merged(&runs, &Span::all(), false).peekable());
        while let Some((key, versions)) = pairs.next().transpose()? {
            builder.push(&key, &[&versions]);
            if (builder.size() >= BLOCK_BYTES || pairs.peek().is_none())
                && let Some(block) = builder.finish()
            {
                let stored = file.as_ref().map(|file| file.write(&block)).transpose()?;
                self.place(Piece::new(
                    &block,
                    oldest,
                    stored.map_or_else(|| Place::Memory(block.clone()), Place::Disk),
                ));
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

    /// What was written last under `key`.
    pub fn get(&self, key: &[u8]) -> Result<Option<Buffered>, Error> {
        let mut versions = Bytes::new();
        for piece in self.runs.iter().filter_map(|run| run.pieces.around(key)) {
            if !matches!(&piece.place, Place::Disk(stored) if !stored.may_have(key)) {
                let block = piece.read()?;
                block.find(key).into_iter().for_each(|place| append(&mut versions, block.pair(place).1));
            }
        }
        Ok(self.current(&versions))
    }

    /// The newest write of each key in `span`, with the base of its oldest.
    pub fn iter(&self, span: &Span, reverse: bool) -> Source<'_, Buffered> {
        Box::new(merged(&self.runs, span, reverse).filter_map(|pair| match pair {
            Ok((key, versions)) => Some(Ok((key, self.current(&versions)?))),
            Err(error) => Some(Err(error)),
        }))
    }

    /// The value of the newest version that is not undone, with the base of the oldest.
    fn current(&self, versions: &Bytes) -> Option<Buffered> {
        let mut rest = versions.as_ref();
        let mut live =
            std::iter::from_fn(|| Version::decode(&mut rest)).filter(|version| !self.is_undone(version.position));
        let mut oldest = live.next()?;
        let mut newest = oldest;
        for version in live {
            oldest = std::cmp::min_by_key(oldest, version, |version| version.position);
            newest = std::cmp::max_by_key(newest, version, |version| version.position);
        }
        Some(Buffered { value: newest.value.map(|value| versions.slice_ref(value)), base: oldest.base })
    }

    fn is_undone(&self, position: u64) -> bool {
        let later = self.undone.partition_point(|range| range.start <= position);
        later.checked_sub(1).is_some_and(|at| self.undone[at].contains(&position))
    }
}

fn pieces(runs: &[Run]) -> impl Iterator<Item = &Arc<Piece>> {
    runs.iter().flat_map(|run| run.pieces.iter())
}

/// The keys of `span`, each with its versions of all runs.
fn merged<'a>(runs: &'a [Run], span: &Span, reverse: bool) -> Merge<'a, Bytes> {
    let source = |pieces: &'a [Arc<Piece>]| -> Source<'a, Bytes> {
        let span = span.clone();
        Box::new(directed(pieces.iter(), reverse).flat_map(move |piece| {
            let block = piece.read();
            let places = block.as_ref().map_or(0..1, |block| block.within(&span));
            directed(places, reverse)
                .map(move |place| block.as_ref().map(|block| block.pair(place)).map_err(Error::clone))
        }))
    };
    let overlapping = runs.iter().map(|run| run.pieces.overlapping(span)).filter(|pieces| !pieces.is_empty());
    Merge::new(overlapping.map(source).collect(), reverse, append)
}

fn append(versions: &mut Bytes, more: Bytes) {
    *versions = if versions.is_empty() { more } else { [versions.as_ref(), &more].concat().into() };
}

impl Run {
    fn tier(&self) -> u32 {
        (self.bytes / (2 * BLOCK_BYTES)).max(1).ilog(FAN_OUT)
    }
}

impl Piece {
    fn new(block: &Block, oldest: u64, place: Place) -> Arc<Piece> {
        let (first, last) = (block.first_key().to_vec(), block.last_key().to_vec());
        Arc::new(Piece { first, last, bytes: block.bytes().len(), oldest, place })
    }

    fn read(&self) -> Result<Block, Error> {
        match &self.place {
            Place::Memory(block) => Ok(block.clone()),
            Place::Disk(stored) => stored.read(),
        }
    }

    fn resident(&self) -> usize {
        if matches!(self.place, Place::Memory(_)) { self.bytes } else { 0 }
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
