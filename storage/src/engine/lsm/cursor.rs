//! A [`PairCursor`] over memtables and tables: values stay in their blocks.
//!
//! ```text
//!   lane   one sorted source, positioned at an entry: a run of tables, a row of a memtable's blocks, or a skip list
//!   lanes  sorted by their keys; the first yields its entry, advances, and sinks to its new position
//! ```
//! Where sources do not interleave, an entry costs one comparison. So does a seek, for each lane that is already past
//! its key.
//!
//! Invariant: no two lanes are at the same key. The older one advances as soon as they meet.

use super::memtable::Walk;
use super::scan::Written;
use super::table_cursor::TableCursor;
use super::{Layers, OpenView};
use crate::engine::{Pair, PairCursor, SpanCursor};
use crate::sorted::Block;
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use std::cmp::Ordering;
use std::ops::Range;

/// The current entry of a lane.
#[derive(Default)]
pub(super) struct Entry {
    pub key: Vec<u8>,
    pub batch: u64,
    /// The block that holds the value.
    pub block: Bytes,
    /// The value's position in the block; `None` if the key was deleted.
    pub value: Option<Range<usize>>,
}

impl Entry {
    /// The key and the write as owned values; the value shares the block.
    pub(super) fn to_written(&self) -> (Bytes, Written) {
        let value = self.value.clone().map(|value| self.block.slice(value));
        (Bytes::copy_from_slice(&self.key), Written { batch: self.batch, value })
    }
}

/// Pairs of a block that a memtable keeps, with the batch that wrote them.
pub(super) type BlockPart = (Block, Range<usize>, u64);

enum Input {
    Tables(TableCursor),
    Blocks { current: Option<BlockPart>, rest: std::vec::IntoIter<BlockPart> },
    List(Box<Walk>),
}

struct Lane {
    entry: Entry,
    input: Input,
}

impl Lane {
    /// Moves to the next entry; `false` at the end.
    #[inline]
    fn advance(&mut self) -> Result<bool, Error> {
        let entry = &mut self.entry;
        match &mut self.input {
            Input::Tables(tables) => tables.advance(entry),
            Input::Blocks { current, rest } => loop {
                if let Some((block, places, _)) = current
                    && let Some(place) = places.next()
                {
                    entry.key.clear();
                    entry.key.extend_from_slice(block.key(place));
                    entry.value = Some(block.value_range(place));
                    return Ok(true);
                }
                *current = rest.next();
                let Some((block, _, batch)) = current else { return Ok(false) };
                (entry.block, entry.batch) = (block.bytes().clone(), *batch);
            },
            Input::List(source) => {
                let Some((key, written)) = source.next().transpose()? else { return Ok(false) };
                entry.key.clear();
                entry.key.extend_from_slice(&key);
                entry.batch = written.batch;
                entry.value = written.value.as_ref().map(|value| 0..value.len());
                entry.block = written.value.unwrap_or_default();
                Ok(true)
            }
        }
    }

    /// Moves from an entry below `key` to the first that is not; `false` at the end.
    fn advance_to(&mut self, key: &[u8]) -> Result<bool, Error> {
        match &mut self.input {
            Input::Tables(tables) => tables.skip_blocks_below(key),
            Input::Blocks { current, rest } => {
                while let Some((block, places, batch)) = current {
                    places.start = places.start.max(block.below(key));
                    if places.start < places.end {
                        (self.entry.block, self.entry.batch) = (block.bytes().clone(), *batch);
                        break;
                    }
                    *current = rest.next();
                }
            }
            Input::List(walk) => walk.skip_to(key),
        }
        while self.advance()? {
            if self.entry.key.as_slice() >= key {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The newest entries of a span as of a view.
pub(super) struct MergeCursor {
    lanes: Vec<Lane>,
    /// Lanes that have not read their first entry.
    unread: Vec<Input>,
    /// Whether the entry of the first lane has been returned or skipped.
    is_taken: bool,
    _view: OpenView,
}

impl MergeCursor {
    pub(super) fn new(layers: &Layers, view: OpenView, keyspace: Keyspace, span: &Span) -> MergeCursor {
        let mut unread = Vec::new();
        if span.start < span.end {
            for memtable in layers.sealed.iter().chain([&layers.active]) {
                let (rows, list) = memtable.lanes(keyspace, span, view.batch);
                unread.extend(rows.into_iter().map(|row| Input::Blocks { current: None, rest: row.into_iter() }));
                unread.push(Input::List(list));
            }
            let runs = layers.tables.runs(keyspace, span);
            unread.extend(runs.into_iter().map(|run| Input::Tables(TableCursor::new(run))));
        }
        MergeCursor { lanes: Vec::new(), unread, is_taken: false, _view: view }
    }

    #[cold]
    fn start(&mut self) -> Result<(), Error> {
        while let Some(input) = self.unread.pop() {
            self.lanes.insert(0, Lane { entry: Entry::default(), input });
            self.advance_first()?;
        }
        Ok(())
    }

    #[inline]
    fn advance_first(&mut self) -> Result<(), Error> {
        let [first, rest @ ..] = self.lanes.as_mut_slice() else { return Ok(()) };
        if !first.advance()? {
            self.lanes.remove(0);
        } else if rest.first().is_some_and(|second| first.entry.key >= second.entry.key) {
            self.sink()?;
        }
        Ok(())
    }

    /// Moves the first lane to its sorted position among the others.
    fn sink(&mut self) -> Result<(), Error> {
        let mut at = 0;
        while let [lane, next, ..] = &mut self.lanes[at..] {
            match lane.entry.key.cmp(&next.entry.key) {
                Ordering::Less => break,
                Ordering::Greater => {
                    std::mem::swap(lane, next);
                    at += 1;
                }
                Ordering::Equal => {
                    if lane.entry.batch > next.entry.batch {
                        std::mem::swap(lane, next);
                    }
                    if !lane.advance()? {
                        self.lanes.remove(at);
                        break;
                    }
                }
            }
        }
        Ok(())
    }
}

impl PairCursor for MergeCursor {
    fn next_pair(&mut self) -> Result<Option<(&[u8], &[u8])>, Error> {
        let value = loop {
            if std::mem::replace(&mut self.is_taken, true) {
                self.advance_first()?;
            } else {
                self.start()?;
            }
            let Some(lane) = self.lanes.first() else { return Ok(None) };
            if let Some(value) = &lane.entry.value {
                break value.clone();
            }
        };
        let entry = &self.lanes[0].entry;
        Ok(Some((&entry.key[..], &entry.block[value])))
    }
}

/// A cursor that jumps from span to span.
pub(super) struct Seeking {
    cursor: MergeCursor,
    /// The end of the current span.
    end: Vec<u8>,
}

impl Seeking {
    pub(super) fn new(cursor: MergeCursor) -> Seeking {
        Seeking { cursor, end: Vec::new() }
    }
}

impl SpanCursor for Seeking {
    fn seek(&mut self, span: &Span) -> Result<(), Error> {
        let cursor = &mut self.cursor;
        cursor.start()?;
        while let Some(first) = cursor.lanes.first_mut().filter(|first| first.entry.key < span.start) {
            if first.advance_to(&span.start)? {
                cursor.sink()?;
            } else {
                cursor.lanes.remove(0);
            }
        }
        cursor.is_taken = false;
        self.end.clone_from(&span.end);
        Ok(())
    }
}

impl Iterator for Seeking {
    type Item = Result<Pair, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let cursor = &mut self.cursor;
        loop {
            if std::mem::take(&mut cursor.is_taken)
                && let Err(error) = cursor.advance_first()
            {
                return Some(Err(error));
            }
            let entry = &cursor.lanes.first().filter(|first| first.entry.key < self.end)?.entry;
            cursor.is_taken = true;
            if let Some(value) = entry.value.clone() {
                return Some(Ok((Bytes::copy_from_slice(&entry.key), entry.block.slice(value))));
            }
        }
    }
}
