//! Accounts for the memory of open transactions' writes, with one account per node.
//!
//! A transaction keeps its writes at its gateway until it commits. When the account is overdrawn, a large one gives way:
//!
//! ```text
//!   writes                          go to disk (`spilled.rs`)
//!   keys, which leaders will keep   are reserved by spans instead (`reserver.rs`)
//!   locks                           stay; constraints take no more of them long before
//! ```
//! It is refused if the rest does not fit. Small transactions keep running even beside one that uses up the limit.

use super::spilled::ResidentBytes;
use crate::error::{Error, Result};
use crate::transaction::handle::Transaction;
use crate::transaction::reads::read_set::MAX_SPANS;
use ahash::AHasher;
use quorate_storage::Feature;
use std::collections::HashSet;
use std::hash::BuildHasherDefault;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The memory of one write at its gateway beside key and value, in bytes: the tables of the journal, which grow by doubling.
const WRITE_OVERHEAD: u64 = 160;
/// The bytes that a range's leader keeps beside the key, for one write and for one locked row.
const INTENT_OVERHEAD: u64 = 32;
const LOCK: u64 = 200;
/// Single writes beyond this many bytes become sorted blocks.
const MAX_BUFFERED: u64 = 8 << 20;
/// Blocks of one transaction beyond this many bytes go to disk.
const MAX_SORTED: u64 = 128 << 20;
/// Maximum bytes of the filter of one transaction's keys.
const MAX_FILTER: u64 = 32 << 20;
/// The default of the bytes of keys beyond which a commit reserves spans, however much memory its gateway has.
const MAX_EXACT_KEYS: u64 = 2 << 30;
/// Constraints lock until the locks of a transaction take the limit divided by this.
const LOCK_SHARE: u64 = 10;

/// The bytes that every transaction may write, however much the others use.
const GUARANTEED_BYTES: u64 = 1 << 20;

/// The account of a node.
#[derive(Debug)]
pub(in crate::transaction) struct WriteMemory {
    used: AtomicU64,
    limit: AtomicU64,
    /// The part of `used` that is in sorted blocks and filters, which give way to other uses.
    elastic: AtomicU64,
    /// The number of transactions that have a filter. They share half of the limit for these.
    filters: AtomicU64,
    exact_keys: AtomicU64,
}

impl WriteMemory {
    /// An account with this limit, in bytes.
    pub fn new(limit: u64) -> WriteMemory {
        let (used, elastic, filters) = Default::default();
        WriteMemory { used, limit: limit.into(), elastic, filters, exact_keys: MAX_EXACT_KEYS.into() }
    }

    /// The bytes that all open transactions use.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// The limit, in bytes.
    pub fn capacity(&self) -> u64 {
        self.limit.load(Ordering::Relaxed)
    }

    pub fn limit_exact_keys(&self, bytes: u64) {
        self.exact_keys.store(bytes, Ordering::Relaxed);
    }

    /// Sets the limit for later writes.
    pub fn limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }
}

/// The bytes that one transaction uses; returned to the account when this is dropped.
#[derive(Debug)]
pub(in crate::transaction) struct MemoryUse {
    memory: Arc<WriteMemory>,
    /// Bytes of single writes.
    buffered: u64,
    sorted: ResidentBytes,
    /// Bytes that the ranges need for the keys of single writes, and of sorted blocks.
    intents: [u64; 2],
    /// Whether the keys have outgrown the account, and no longer count.
    reserves_spans: bool,
    /// Checksums of the locked keys, so that a row counts once however often it is locked.
    locked: HashSet<u32, BuildHasherDefault<AHasher>>,
    /// The checksums of `locked`, ordered by the request that first locked each key, with the lengths of the keys.
    lock_order: Vec<(u32, u32, u32)>,
    /// The sum of these lengths.
    locked_bytes: u64,
    /// The limit that the last write exceeded.
    broke: Option<u64>,
}

impl MemoryUse {
    /// No usage yet, on the account `memory`.
    pub fn of(memory: Arc<WriteMemory>) -> MemoryUse {
        MemoryUse {
            memory,
            buffered: 0,
            sorted: ResidentBytes::default(),
            intents: [0; 2],
            reserves_spans: false,
            locked_bytes: 0,
            locked: HashSet::default(),
            lock_order: Vec::new(),
            broke: None,
        }
    }

    /// Counts a single write of so many bytes of key and value.
    pub fn write(&mut self, key: usize, value: usize) {
        self.change(|used| {
            used.buffered += (key + value) as u64 + WRITE_OVERHEAD;
            used.intents[0] += key as u64 + INTENT_OVERHEAD;
        });
    }

    /// Counts the keys of a batch.
    pub fn keys(&mut self, count: usize, bytes: usize) {
        self.change(|used| used.intents[1] += bytes as u64 + count as u64 * INTENT_OVERHEAD);
    }

    /// If the commit should reserve spans: the bytes of keys that it may still name one by one.
    pub fn room_beside_spans(&self) -> Option<usize> {
        let limit = self.memory.exact_keys.load(Ordering::Relaxed);
        (self.reserves_spans || self.intents[0] + self.intents[1] > limit)
            .then_some(limit.min(GUARANTEED_BYTES) as usize)
    }

    /// Counts the keys that a request has locked.
    pub fn lock<'k>(&mut self, request: u32, keys: impl Iterator<Item = &'k [u8]>) {
        self.change(|used| {
            for key in keys {
                let sum = crc32fast::hash(key);
                if used.locked.insert(sum) {
                    used.lock_order.push((request, sum, key.len() as u32));
                    used.locked_bytes += key.len() as u64;
                }
            }
        });
    }

    /// Stops counting the keys that later requests have locked.
    pub fn unlock_after(&mut self, request: u32) {
        self.change(|used| {
            while let Some((_, sum, length)) = used.lock_order.pop_if(|(locked_by, ..)| *locked_by > request) {
                used.locked.remove(&sum);
                used.locked_bytes -= u64::from(length);
            }
        });
        self.broke = None;
    }

    pub fn locked_rows(&self) -> usize {
        self.locked.len()
    }

    /// The bytes of the locked keys.
    pub fn locked_bytes(&self) -> u64 {
        self.locked_bytes
    }

    /// Notes that all writes are in sorted blocks now.
    pub fn sorted(&mut self, resident: ResidentBytes) {
        self.change(|used| {
            used.buffered = 0;
            used.intents = [0, used.intents.iter().sum()];
            used.set_sorted(resident);
        });
    }

    fn set_sorted(&mut self, after: ResidentBytes) {
        let before = std::mem::replace(&mut self.sorted, after);
        let elastic = (after.blocks + after.filter).wrapping_sub(before.blocks + before.filter);
        let filters = u64::from(after.filter > 0).wrapping_sub(u64::from(before.filter > 0));
        self.memory.elastic.fetch_add(elastic, Ordering::Relaxed);
        self.memory.filters.fetch_add(filters, Ordering::Relaxed);
    }

    /// Notes an undo, given the numbers of single and sorted writes `before` it and `left` after it.
    pub fn undo(&mut self, before: [u64; 2], left: [u64; 2], resident: ResidentBytes) {
        let part = |bytes: u64, place: usize| {
            let all = u128::from(bytes) * u128::from(left[place]);
            all.checked_div(u128::from(before[place])).unwrap_or_default() as u64
        };
        self.change(|used| {
            used.buffered = part(used.buffered, 0);
            used.set_sorted(resident);
            used.intents = [part(used.intents[0], 0), part(used.intents[1], 1)];
            used.reserves_spans &= used.intents[0] + used.intents[1] > GUARANTEED_BYTES;
        });
        self.broke = None;
    }

    fn total(&self) -> u64 {
        self.buffered + self.sorted.blocks + self.sorted.filter + self.pinned()
    }

    /// The bytes that no flush frees.
    fn pinned(&self) -> u64 {
        let keys = if self.reserves_spans { 0 } else { self.intents[0] + self.intents[1] };
        keys + self.sorted.summaries + self.locked.len() as u64 * LOCK
    }

    /// Whether the account would hold more than `bytes` after all flushes, with a fair part of it from this transaction.
    fn pins_beyond(&self, bytes: u64) -> bool {
        let elastic = self.memory.elastic.load(Ordering::Relaxed) + self.buffered;
        self.pinned() > GUARANTEED_BYTES && self.memory.used().saturating_sub(elastic) > bytes
    }

    /// The transaction's share of the memory for filters.
    fn filter_bytes(&self) -> usize {
        let filters = self.memory.filters.load(Ordering::Relaxed) + u64::from(self.sorted.filter == 0);
        (self.memory.capacity() / 2 / filters).min(MAX_FILTER) as usize
    }

    fn change(&mut self, change: impl FnOnce(&mut MemoryUse)) {
        let before = self.total();
        change(self);
        let growth = self.total().wrapping_sub(before);
        let used = self.memory.used.fetch_add(growth, Ordering::Relaxed).wrapping_add(growth);
        let limit = self.memory.limit.load(Ordering::Relaxed);
        self.broke = (used > limit && self.total() > GUARANTEED_BYTES).then_some(limit);
    }

    /// Whether the writes in memory should go to disk.
    fn is_much(&self) -> bool {
        self.sorted.blocks > MAX_SORTED || self.broke.is_some() && self.buffered + self.sorted.blocks > GUARANTEED_BYTES
    }
}

impl Transaction {
    /// Spills the writes to disk if they take too much memory. Reads and commits call it; a long run of writes must
    /// call it periodically.
    ///
    /// # Errors
    /// [`Error::OutOfMemory`], [`Error::DiskFull`]: the transaction is still open, and goes on once enough is undone.
    pub async fn make_room(&mut self) -> Result<()> {
        if self.needs_room() { Box::pin(self.give_way()).await } else { Ok(()) }
    }

    /// Whether [`Transaction::make_room`] has work to do. A caller that does not want to wait asks this first.
    pub fn needs_room(&self) -> bool {
        self.memory.buffered > MAX_BUFFERED
            || self.memory.sorted.blocks > 0 && self.has_due_runs()
            || self.memory.broke.is_some()
    }

    /// Leaves as much memory as it can to other transactions, if it has outgrown memory. Lookups of its writes become slower.
    ///
    /// # Errors
    /// [`Error::DiskFull`].
    #[crate::boxed]
    pub async fn vacate(&mut self) -> Result<()> {
        if let Some(scratch) = self.client.scratch().filter(|_| self.memory.sorted.filter > 0) {
            self.overlay.spill();
            self.overlay.spilled.begin_flush(self.client.router().runtime(), scratch, 0).await?;
            self.overlay.spilled.finish_flush().await?;
            self.count_sorted();
        }
        Ok(())
    }

    /// Declares that the transaction will never commit, so that no leader needs memory for its keys.
    pub fn only_stages(&mut self) {
        self.memory.change(|used| used.reserves_spans = true);
    }

    /// Whether the constraints of further rows should lock. Otherwise only the commit checks them against other writers.
    pub fn has_room_for_locks(&self) -> bool {
        let bytes = self.memory.locked.len() as u64 * LOCK + 2 * self.memory.locked_bytes;
        bytes < GUARANTEED_BYTES / 2 || bytes < self.memory.memory.capacity() / LOCK_SHARE
    }

    fn has_due_runs(&self) -> bool {
        self.memory.is_much() || self.overlay.spilled.is_crowded() || self.can_flush_ahead()
    }

    fn can_flush_ahead(&self) -> bool {
        self.overlay
            .spilled
            .can_flush_ahead((self.memory.memory.capacity() / 4).clamp(GUARANTEED_BYTES, MAX_SORTED / 2))
    }

    async fn give_way(&mut self) -> Result<()> {
        let has_disk = self.client.scratch().is_some();
        // Keys give way before the limit, so that they leave room for the locks of other transactions.
        let has_many_keys = self.memory.broke.is_some_and(|limit| !has_disk || self.memory.pins_beyond(limit / 4 * 3));
        if has_many_keys && self.large_writes && self.client.version().has(Feature::ReservedSpans) {
            self.memory.change(|used| used.reserves_spans = true);
        }
        if self.memory.buffered > MAX_BUFFERED || self.overlay.spilled.is_crowded() || has_disk && self.has_due_runs() {
            self.spill_writes().await?;
        }
        match self.memory.broke {
            Some(limit) if !has_disk || self.memory.pins_beyond(limit) => Err(Error::OutOfMemory { limit }),
            _ => Ok(()),
        }
    }

    async fn spill_writes(&mut self) -> Result<()> {
        let runtime = self.client.router().runtime().clone();
        if self.overlay.mark() > MAX_SPANS as u64 && self.memory.buffered > 0 {
            self.reads.written_all(|key| self.overlay.has_in_journal(key), self.overlay.mark());
        }
        self.overlay.spill();
        self.count_sorted();
        if let Some(scratch) = self.client.scratch().cloned() {
            self.await_flush_if_full().await?;
            if self.memory.is_much() || self.can_flush_ahead() {
                self.overlay.spilled.begin_flush(&runtime, &scratch, self.memory.filter_bytes()).await?;
                self.count_sorted();
                self.await_flush_if_full().await?;
            }
        }
        self.overlay.spilled.merge(&runtime).await?;
        self.count_sorted();
        Ok(())
    }

    async fn await_flush_if_full(&mut self) -> Result<()> {
        if self.memory.is_much() {
            self.overlay.spilled.finish_flush().await?;
            self.count_sorted();
        }
        Ok(())
    }

    pub(super) fn count_sorted(&mut self) {
        self.memory.sorted(self.overlay.spilled.resident());
    }
}

impl Drop for MemoryUse {
    fn drop(&mut self) {
        // Readers leave the counter alone, which all cores share.
        if self.total() > 0 {
            self.memory.used.fetch_sub(self.total(), Ordering::Relaxed);
        }
        if self.sorted.blocks + self.sorted.filter > 0 {
            self.set_sorted(ResidentBytes::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_counts_once_while_it_is_locked() {
        let mut used = MemoryUse::of(Arc::new(WriteMemory::new(GUARANTEED_BYTES)));
        used.lock(1, ["a", "b"].map(str::as_bytes).into_iter());
        used.lock(2, ["b", "c"].map(str::as_bytes).into_iter());
        assert_eq!(used.total(), 3 * LOCK);
        used.unlock_after(1);
        assert_eq!(used.memory.used.load(Ordering::Relaxed), 2 * LOCK);
    }

    #[test]
    fn whoever_breaks_the_limit_is_told_and_others_go_on_once_it_is_gone() {
        let limit = 3 * GUARANTEED_BYTES;
        let memory = Arc::new(WriteMemory::new(limit));
        let (mut one, mut two) = (MemoryUse::of(memory.clone()), MemoryUse::of(memory.clone()));
        let much = 3 * GUARANTEED_BYTES as usize / 2;
        two.write(0, much);
        assert_eq!(two.broke, None);
        two.write(0, much);
        one.write(0, 0);
        assert_eq!((one.broke, two.broke), (None, Some(limit)), "small ones go on");
        one.write(0, much);
        assert_eq!(one.broke, Some(limit));
        two.undo([2, 0], [1, 0], ResidentBytes::default());
        one.undo([2, 0], [1, 0], ResidentBytes::default());
        one.write(0, much / 4);
        assert_eq!((one.broke, two.broke), (None, None));
        one.sorted(ResidentBytes::default());
        let intents = one.total();
        assert_eq!((one.buffered, intents), (0, 2 * INTENT_OVERHEAD));
        one.undo([0, 2], [0, 1], ResidentBytes::default());
        assert_eq!(one.total(), INTENT_OVERHEAD);
        drop((one, two));
        assert_eq!(memory.used.load(Ordering::Relaxed), 0);
    }
}
