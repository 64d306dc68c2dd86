//! A list of rows that is read any number of times: the first ones stay in memory, the others go to disk.

use super::codec::{put_row, take_row};
use super::{AccountedSpillFile, SpillBudget, corrupt_spill_error};
use crate::Row;
use crate::eval::Env;
use crate::memory::{LIST_ROW_OVERHEAD, MemoryCharge};
use parking_lot::Mutex;
use quorate_storage::spill::SpillExtent;
use quorate_types::Value;
use quorate_types::error::Result;
use std::borrow::Cow;
use std::sync::Arc;

/// Rows of one read from memory, at most.
const MAX_ROWS_PER_READ: usize = 1_024;
/// Decoded blocks that are cached for access by position: a window reads its row and both ends of its frames.
const CACHED_BLOCKS: usize = 6;

/// Rows in the order in which they were added.
#[derive(Debug)]
pub struct RowBuffer {
    spill: SpillBudget,
    memory: MemoryCharge,
    head: Vec<Row>,
    tail: Option<Box<SpilledRows>>,
    count: usize,
}

/// The rows after those in memory.
#[derive(Debug)]
struct SpilledRows {
    file: Arc<AccountedSpillFile>,
    /// The written blocks, each with the position of its first row.
    blocks: Vec<(usize, SpillExtent)>,
    /// The block that is being filled, and the position of its first row.
    open: (usize, Vec<u8>),
    /// Decoded blocks by the position of their first row, most recently used first. The lock is held for one look-up.
    cache: Mutex<Vec<(usize, Arc<[Row]>)>>,
}

impl RowBuffer {
    /// An empty list for an operator; `purpose` completes "out of memory for ...".
    pub fn new(env: &Env, purpose: &'static str) -> RowBuffer {
        let spill = SpillBudget::of(env, purpose);
        RowBuffer { memory: spill.account.new_sibling(), spill, head: Vec::new(), tail: None, count: 0 }
    }

    /// The number of rows.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Whether some rows are not in memory.
    pub fn has_spilled(&self) -> bool {
        self.tail.is_some()
    }

    /// Appends a row.
    pub async fn push(&mut self, row: Row) -> Result<()> {
        if self.tail.is_none() && !self.memory.must_spill() {
            self.memory.charge(&row, LIST_ROW_OVERHEAD)?;
            self.head.push(row);
            self.count += 1;
            return Ok(());
        }
        let tail = self.tail.get_or_insert_with(|| {
            let (file, open) = (self.spill.file(), (self.count, Vec::new()));
            Box::new(SpilledRows { file, blocks: Vec::new(), open, cache: Mutex::default() })
        });
        put_row(&[&row[..]], &mut tail.open.1);
        self.count += 1;
        if tail.open.1.len() >= self.spill.block_bytes() {
            let (first, block) = std::mem::replace(&mut tail.open, (self.count, Vec::new()));
            let extent = Box::pin(tail.file.append(block)).await?;
            tail.blocks.push((first, extent));
        }
        Ok(())
    }

    /// Empties the list, and returns those of its rows that were in memory.
    pub fn take(&mut self) -> Vec<Row> {
        (self.tail, self.count) = (None, 0);
        self.memory.clear();
        std::mem::take(&mut self.head)
    }

    /// Some rows from `place` on; none at the end.
    pub async fn read(&self, place: usize) -> Result<Cow<'_, [Row]>> {
        let Some(tail) = self.tail.as_ref().filter(|_| place >= self.head.len() && place < self.count) else {
            let rest = self.head.get(place..).unwrap_or_default();
            return Ok(Cow::Borrowed(&rest[..rest.len().min(MAX_ROWS_PER_READ)]));
        };
        let (first, mut rows) = match tail.block_of(place) {
            Some((first, extent)) => (first, decode(&Box::pin(tail.file.read(extent)).await?)?),
            None => (tail.open.0, decode(&tail.open.1)?),
        };
        rows.drain(..(place - first).min(rows.len()));
        Ok(Cow::Owned(rows))
    }

    /// Reads the row at position `place`, for code that cannot wait. Blocks the thread for the read of one block,
    /// unless that is cached.
    pub fn with_row_at<T>(&self, place: usize, look: impl FnOnce(&[Value]) -> Result<T>) -> Result<T> {
        if let Some(row) = self.head.get(place) {
            return look(row);
        }
        let (first, rows) = self.tail.as_ref().ok_or_else(corrupt_spill_error)?.cached_block(place)?;
        look(rows.get(place - first).ok_or_else(corrupt_spill_error)?)
    }
}

impl SpilledRows {
    /// The written block that has the row at `place`; `None` for the open one.
    fn block_of(&self, place: usize) -> Option<(usize, SpillExtent)> {
        let behind = self.blocks.partition_point(|(first, _)| *first <= place);
        self.blocks[..behind].last().copied().filter(|_| place < self.open.0)
    }

    fn cached_block(&self, place: usize) -> Result<(usize, Arc<[Row]>)> {
        let mut cache = self.cache.lock();
        match cache.iter().position(|(first, rows)| (*first..first + rows.len()).contains(&place)) {
            Some(at) => cache[..=at].rotate_right(1),
            None => {
                let (first, rows) = match self.block_of(place) {
                    Some((first, extent)) => (first, decode(&self.file.read_now(extent)?)?),
                    None => (self.open.0, decode(&self.open.1)?),
                };
                cache.truncate(CACHED_BLOCKS - 1);
                cache.insert(0, (first, rows.into()));
            }
        }
        Ok(cache[0].clone())
    }
}

fn decode(mut block: &[u8]) -> Result<Vec<Row>> {
    let mut rows = Vec::new();
    while !block.is_empty() {
        rows.push(take_row(&mut block)?);
    }
    Ok(rows)
}
