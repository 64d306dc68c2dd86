//! The merge of sorted runs, with one block of each in memory.

use super::{AccountedSpillFile, corrupt_spill_error};
use crate::memory::MemoryCharge;
use quorate_sort::IndirectSort;
use quorate_storage::spill::SpillExtent;
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::ops::Range;
use std::sync::Arc;

/// Blocks of records in the order of their keys.
#[derive(Debug)]
pub(super) struct SortedRun {
    pub file: Arc<AccountedSpillFile>,
    pub extents: Vec<SpillExtent>,
    /// The bytes of its largest block, which ends with a whole record.
    pub largest_block: usize,
}

pub(super) fn put_record(key: &[u8], value: &[u8], block: &mut Vec<u8>) {
    block.extend_from_slice(&(key.len() as u32).to_le_bytes());
    block.extend_from_slice(&(value.len() as u32).to_le_bytes());
    block.extend_from_slice(key);
    block.extend_from_slice(value);
}

/// The byte ranges of the key and the value of the record at `offset`.
pub(super) fn record_at(block: &[u8], offset: usize) -> Option<(Range<usize>, Range<usize>)> {
    let length = |at: usize| Some(u32::from_le_bytes(*block.get(at..)?.first_chunk()?) as usize);
    let key = offset + 8..offset + 8 + length(offset)?;
    let value = key.end..key.end + length(offset + 4)?;
    (value.end <= block.len()).then_some((key, value))
}

/// A cursor in a run.
#[derive(Debug)]
struct RunReader {
    /// The index of the run. For equal keys, the earlier run comes first.
    run: usize,
    /// The blocks that are left, the next one last.
    rest: Option<SortedRun>,
    block: Vec<u8>,
    key: Range<usize>,
    value: Range<usize>,
}

impl RunReader {
    fn heap_key(&self) -> (&[u8], usize) {
        (&self.block[self.key.clone()], self.run)
    }

    /// Moves to the next record. Returns whether there is one.
    async fn advance(&mut self) -> Result<bool> {
        let mut offset = self.value.end;
        if offset == self.block.len() {
            let Some(run) = &mut self.rest else { return Ok(false) };
            let Some(extent) = run.extents.pop() else { return Ok(false) };
            (self.block, offset) = (run.file.read(extent).await?, 0);
        }
        (self.key, self.value) = record_at(&self.block, offset).ok_or_else(corrupt_spill_error)?;
        Ok(true)
    }
}

/// A cursor over the pairs of a [`ExternalSorter`](super::ExternalSorter), in the order of their keys.
#[derive(Debug)]
pub struct SortedCursor {
    /// A binary heap; the first reader has the smallest key.
    readers: Vec<RunReader>,
    memory: MemoryCharge,
}

impl SortedCursor {
    pub(super) async fn of_block(block: Vec<u8>, memory: MemoryCharge) -> Result<SortedCursor> {
        SortedCursor::begin(vec![RunReader { run: 0, rest: None, block, key: 0..0, value: 0..0 }], memory).await
    }

    pub(super) async fn of_runs(runs: Vec<SortedRun>, memory: MemoryCharge) -> Result<SortedCursor> {
        let mut readers = Vec::with_capacity(runs.len());
        for (run, mut rest) in runs.into_iter().enumerate() {
            rest.extents.reverse();
            readers.push(RunReader { run, rest: Some(rest), block: Vec::new(), key: 0..0, value: 0..0 });
        }
        SortedCursor::begin(readers, memory).await
    }

    async fn begin(all: Vec<RunReader>, memory: MemoryCharge) -> Result<SortedCursor> {
        let mut readers = Vec::with_capacity(all.len());
        for mut reader in all {
            if reader.advance().await? {
                readers.push(reader);
            }
        }
        readers.indirect_sort_by(|one, other| one.heap_key().cmp(&other.heap_key()));
        Ok(SortedCursor { readers, memory })
    }

    /// The key and the value at the cursor; `None` at the end.
    pub fn current(&self) -> Option<(&[u8], &[u8])> {
        self.readers.first().map(|reader| (&reader.block[reader.key.clone()], &reader.block[reader.value.clone()]))
    }

    /// Moves to the next pair. After the last one, memory and disk are released.
    ///
    /// # Errors
    /// 58030 if the disk fails; 57014 if the statement is cancelled.
    pub async fn advance(&mut self) -> Result<()> {
        interrupt::spend_and_yield(4).await?;
        let Some(first) = self.readers.first_mut() else { return Ok(()) };
        if !first.advance().await? {
            self.readers.swap_remove(0);
            if self.readers.is_empty() {
                self.memory.clear();
            }
        }
        self.sift_down();
        Ok(())
    }

    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        self.readers.iter().map(|reader| reader.block.len()).sum()
    }

    fn sift_down(&mut self) {
        let (readers, mut at) = (&mut self.readers, 0);
        loop {
            let children = (2 * at + 1..readers.len()).take(2);
            match children.min_by(|one, other| readers[*one].heap_key().cmp(&readers[*other].heap_key())) {
                Some(child) if readers[child].heap_key() < readers[at].heap_key() => {
                    readers.swap(at, child);
                    at = child;
                }
                _ => return,
            }
        }
    }
}
