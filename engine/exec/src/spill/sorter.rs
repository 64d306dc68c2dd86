//! A stable external merge sort of pairs of bytes, by key.
//!
//! Pairs gather in one buffer. When that exceeds the share, it is sorted and written as a run of blocks. At the end the
//! runs are merged: all at once if a block of each fits in memory, otherwise in passes.
//!
//! ```text
//!   block    record*
//!   record   length of the key (4, LE), length of the value (4, LE), key, value
//! ```

use super::merge::{SortedCursor, SortedRun, put_record, record_at};
use super::{AccountedSpillFile, BLOCK_BYTES, SpillBudget, run_blocking};
use crate::memory::MemoryCharge;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// Bytes of a run at most: a cancelled statement does not stop the thread that sorts one.
const MAX_RUN_BYTES: usize = 32 << 20;
/// Runs that are merged at a time, at most.
const MAX_FAN_IN: usize = 256;
/// Runs that are merged at a time even if their blocks exceed the share, as long as the node has the memory.
const MIN_FAN_IN: usize = 4;

/// A stable external sorter of key-value pairs.
#[derive(Debug)]
pub struct ExternalSorter {
    spill: SpillBudget,
    buffer: SortBuffer,
    memory: MemoryCharge,
    file: Option<Arc<AccountedSpillFile>>,
    runs: Vec<SortedRun>,
}

#[derive(Debug, Default)]
struct SortBuffer {
    records: Vec<u8>,
    /// The first eight bytes of each key, which decide most comparisons, and the offset of its record.
    entries: Vec<(u64, usize)>,
}

impl ExternalSorter {
    /// A sorter without pairs.
    pub fn new(spill: SpillBudget) -> ExternalSorter {
        ExternalSorter {
            memory: spill.account.new_sibling(),
            spill,
            buffer: SortBuffer::default(),
            file: None,
            runs: Vec::new(),
        }
    }

    /// Adds a pair. Call [`ExternalSorter::spill_if_needed`] after each, or after a few.
    ///
    /// # Errors
    /// 54000 for a key or a value of 4 GiB.
    pub fn push(&mut self, key: &[u8], value: &[u8]) -> Result<()> {
        if u32::try_from(key.len().max(value.len())).is_err() {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "a row is too large to be sorted"));
        }
        let prefix = u64::from_be_bytes(std::array::from_fn(|at| key.get(at).copied().unwrap_or(0)));
        self.buffer.entries.push((prefix, self.buffer.records.len()));
        put_record(key, value, &mut self.buffer.records);
        Ok(())
    }

    /// Charges the pairs that were added, and writes them to disk if they are too many.
    ///
    /// # Errors
    /// 53400 if a quota is used up, 53100 if the disk is full, 58030 if it fails.
    pub async fn spill_if_needed(&mut self) -> Result<()> {
        let bytes = self.buffer.records.len() + size_of_val(self.buffer.entries.as_slice());
        let is_refused = self.memory.grow(bytes - self.memory.bytes()).is_err();
        if is_refused || bytes >= MAX_RUN_BYTES || self.memory.must_spill() {
            Box::pin(self.write_run()).await?;
        }
        Ok(())
    }

    /// Ends the input, and returns a cursor at the first pair.
    ///
    /// # Errors
    /// Those of [`ExternalSorter::spill_if_needed`]; 53200 if the node has no memory left for two blocks.
    pub async fn finish(mut self) -> Result<SortedCursor> {
        if self.runs.is_empty() {
            let buffer = self.buffer;
            let block = if buffer.records.len() <= BLOCK_BYTES {
                buffer.into_block()
            } else {
                run_blocking(&self.spill.runtime, move || Ok(buffer.into_block())).await?
            };
            return SortedCursor::of_block(block, self.memory).await;
        }
        if !self.buffer.entries.is_empty() {
            self.write_run().await?;
        }
        let ExternalSorter { spill, mut memory, mut runs, file, .. } = self;
        drop(file);
        let (least, blocks) = (2 * spill.block_bytes(), runs.iter().map(|run| run.largest_block));
        let wanted = (memory.spill_threshold() / 2).max(MIN_FAN_IN * blocks.clone().max().unwrap_or(0));
        let mut room = wanted.min(blocks.sum());
        // Other statements need the node's last quarter, and so do the rows that come out.
        while room > least && (memory.grow(room).is_err() || memory.is_node_memory_low()) {
            memory.clear();
            room = least.max(room / 2);
        }
        memory.grow(room - memory.bytes())?;
        while runs.len() > fan_in(&runs, room) {
            runs = merge_pass(&spill, runs, room).await?;
        }
        SortedCursor::of_runs(runs, memory).await
    }

    async fn write_run(&mut self) -> Result<()> {
        let file = self.file.get_or_insert_with(|| self.spill.file()).clone();
        let (buffer, block_bytes) = (std::mem::take(&mut self.buffer), self.spill.block_bytes());
        self.runs.push(run_blocking(&self.spill.runtime, move || buffer.into_run(file, block_bytes)).await?);
        self.memory.clear();
        Ok(())
    }
}

impl SortBuffer {
    fn sorted(&mut self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let records = &self.records;
        let pair = move |offset: usize| {
            record_at(records, offset).map(|(key, value)| (&records[key], &records[value])).unwrap_or_default()
        };
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        self.entries.sort_unstable_by(|one, other| {
            one.0.cmp(&other.0).then_with(|| pair(one.1).0.cmp(pair(other.1).0)).then(one.1.cmp(&other.1))
        });
        self.entries.iter().map(move |(_, offset)| pair(*offset))
    }

    fn into_block(mut self) -> Vec<u8> {
        let mut block = Vec::with_capacity(self.records.len());
        self.sorted().for_each(|(key, value)| put_record(key, value, &mut block));
        block
    }

    fn into_run(mut self, file: Arc<AccountedSpillFile>, block_bytes: usize) -> Result<SortedRun> {
        let (mut block, mut extents, mut largest_block) = (Vec::new(), Vec::new(), 0);
        for (key, value) in self.sorted() {
            put_record(key, value, &mut block);
            largest_block = largest_block.max(block.len());
            if block.len() >= block_bytes {
                extents.push(file.append_now(&block)?);
                block.clear();
            }
        }
        if !block.is_empty() {
            extents.push(file.append_now(&block)?);
        }
        Ok(SortedRun { file, extents, largest_block })
    }
}

/// The number of leading runs that are merged together: as many as have a block each in `room` bytes, and at least two.
fn fan_in(runs: &[SortedRun], room: usize) -> usize {
    let fitting = runs.iter().scan(room, |left, run| left.checked_sub(run.largest_block).map(|rest| *left = rest));
    fitting.take(MAX_FAN_IN).count().max(2)
}

/// Merges neighbouring runs into a new file, within `room` bytes.
async fn merge_pass(spill: &SpillBudget, runs: Vec<SortedRun>, room: usize) -> Result<Vec<SortedRun>> {
    let (file, mut merged, mut runs) = (spill.file(), Vec::new(), runs.into_iter());
    while runs.len() > 0 {
        let count = fan_in(runs.as_slice(), room);
        let mut sorted =
            SortedCursor::of_runs(runs.by_ref().take(count).collect(), spill.account.new_sibling()).await?;
        let (mut block, mut extents, mut largest_block) = (Vec::new(), Vec::new(), 0);
        while let Some((key, value)) = sorted.current() {
            put_record(key, value, &mut block);
            largest_block = largest_block.max(block.len());
            sorted.advance().await?;
            if block.len() >= spill.block_bytes() || sorted.current().is_none() {
                extents.push(file.append(std::mem::take(&mut block)).await?);
            }
        }
        merged.push(SortedRun { file: file.clone(), extents, largest_block });
    }
    Ok(merged)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::memory::QueryMemory;
    use quorate_net::runtime::Runtime;

    #[tokio::test]
    async fn a_merge_of_wide_records_holds_few_of_them() {
        const RECORDS: u8 = 40;
        let session = Arc::new(QueryMemory::default()).new_session_account();
        let mut spill = SpillBudget::new(&session, Runtime::seeded(1), "a sort");
        // The share has room for a block of the usual size from each run, but for hardly two records.
        spill.account.configure(128 * BLOCK_BYTES, None);
        let (mut sorter, value) = (ExternalSorter::new(spill), vec![0; 64 * BLOCK_BYTES]);
        for key in (0..RECORDS).rev() {
            sorter.push(&[key], &value).unwrap();
            sorter.spill_if_needed().await.unwrap();
        }
        let mut sorted = sorter.finish().await.unwrap();
        for key in 0..RECORDS {
            assert!(sorted.held_bytes() <= MIN_FAN_IN * (value.len() + BLOCK_BYTES));
            assert_eq!(sorted.current().map(|(key, _)| key), Some(&[key][..]));
            sorted.advance().await.unwrap();
        }
    }
}
