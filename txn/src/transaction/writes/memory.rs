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

use super::TxnWrites;
use super::spilled::ResidentBytes;
use crate::error::{Error, Result};
use crate::transaction::commits::path::MAX_UNCHUNKED_WRITE_BYTES;
use crate::transaction::commits::turns::LargeCommits;
use crate::transaction::handle::Transaction;
use ahash::AHasher;
use quorate_storage::Feature;
use std::collections::HashSet;
use std::hash::BuildHasherDefault;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::available_parallelism;
use tokio::sync::Semaphore;

/// The memory of one write at its gateway beside key and value, in bytes: the tables of the journal, which grow by doubling.
const WRITE_OVERHEAD_BYTES: u64 = 160;
/// The bytes that a range's leader keeps beside the key, for one write and for one locked row.
const INTENT_OVERHEAD_BYTES: u64 = 32;
const LOCK_OVERHEAD_BYTES: u64 = 200;
/// Single writes beyond this many bytes become sorted blocks.
const MAX_UNSORTED_BYTES: u64 = 8 << 20;
/// Blocks of one transaction beyond this many bytes go to disk.
const MAX_SORTED_RESIDENT_BYTES: u64 = 128 << 20;
/// Maximum bytes of the filter of one transaction's keys.
const MAX_KEY_FILTER_BYTES: u64 = 32 << 20;
/// The default of the bytes of keys beyond which a commit reserves spans, however much memory its gateway has.
const DEFAULT_EXACT_KEY_LIMIT_BYTES: u64 = 2 << 30;
/// Constraints lock until the locks of a transaction take the limit divided by this.
const LOCK_MEMORY_DIVISOR: u64 = 10;

/// The bytes that every transaction may write, however much the others use.
const GUARANTEED_WRITE_BYTES: u64 = 1 << 20;
/// The bytes that a transaction may keep in an overdrawn account once it has begun to spill, or once several others
/// have. Many loads at once then stay near the limit.
const GUARANTEED_SPILLING_BYTES: u64 = 256 << 10;
const MIN_CROWDING_SPILLERS: u64 = 4;

/// The account of a node.
#[derive(Debug)]
pub(in crate::transaction) struct WriteMemoryPool {
    used: AtomicU64,
    limit: AtomicU64,
    /// The part of `used` that is in sorted blocks and filters, which give way to other uses.
    elastic: AtomicU64,
    /// The number of transactions that have a filter. They share half of the limit for these.
    filters: AtomicU64,
    exact_keys: AtomicU64,
    /// A turn for each processor. More flushes at once are no faster, and each thread keeps the memory that it has
    /// used.
    flush_turns: Arc<Semaphore>,
    pub large_commits: LargeCommits,
}

impl WriteMemoryPool {
    /// An account with this limit, in bytes.
    pub fn new(limit: u64) -> WriteMemoryPool {
        let (used, elastic, filters) = Default::default();
        WriteMemoryPool {
            used,
            limit: limit.into(),
            elastic,
            filters,
            exact_keys: DEFAULT_EXACT_KEY_LIMIT_BYTES.into(),
            flush_turns: Semaphore::new(available_parallelism().map_or(1, NonZero::get)).into(),
            large_commits: LargeCommits::default(),
        }
    }

    /// The bytes that all open transactions use.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// The limit, in bytes.
    pub fn capacity(&self) -> u64 {
        self.limit.load(Ordering::Relaxed)
    }

    pub fn set_exact_key_limit(&self, bytes: u64) {
        self.exact_keys.store(bytes, Ordering::Relaxed);
    }

    /// Sets the limit for later writes.
    pub fn set_limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }
}

/// The bytes that one transaction uses; returned to the account when this is dropped.
#[derive(Debug)]
pub(in crate::transaction) struct TxnMemoryUsage {
    memory: Arc<WriteMemoryPool>,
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

impl TxnMemoryUsage {
    /// No usage yet, on the account `memory`.
    #[inline]
    pub fn of(memory: Arc<WriteMemoryPool>) -> TxnMemoryUsage {
        TxnMemoryUsage {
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
            used.buffered += (key + value) as u64 + WRITE_OVERHEAD_BYTES;
            used.intents[0] += key as u64 + INTENT_OVERHEAD_BYTES;
        });
    }

    /// Counts the keys of a batch.
    pub fn add_keys(&mut self, count: usize, bytes: usize) {
        self.change(|used| used.intents[1] += bytes as u64 + count as u64 * INTENT_OVERHEAD_BYTES);
    }

    /// If the commit should reserve spans: the bytes of keys that it may still name one by one.
    pub fn exact_key_budget(&self) -> Option<usize> {
        let limit = self.memory.exact_keys.load(Ordering::Relaxed);
        (self.reserves_spans || self.intents[0] + self.intents[1] > limit)
            .then_some(limit.min(GUARANTEED_WRITE_BYTES) as usize)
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
    pub fn on_writes_sorted(&mut self, resident: ResidentBytes) {
        self.change(|used| {
            used.buffered = 0;
            used.intents = [0, used.intents.iter().sum()];
            used.set_sorted_bytes(resident);
        });
    }

    fn set_sorted_bytes(&mut self, after: ResidentBytes) {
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
            used.set_sorted_bytes(resident);
            used.intents = [part(used.intents[0], 0), part(used.intents[1], 1)];
            used.reserves_spans &= used.intents[0] + used.intents[1] > GUARANTEED_WRITE_BYTES;
        });
        self.broke = None;
    }

    pub fn total(&self) -> u64 {
        self.buffered + self.sorted.blocks + self.sorted.filter + self.unflushable_bytes()
    }

    /// The bytes that no flush frees.
    fn unflushable_bytes(&self) -> u64 {
        let keys = if self.reserves_spans { 0 } else { self.intents[0] + self.intents[1] };
        keys + self.sorted.summaries + self.locked.len() as u64 * LOCK_OVERHEAD_BYTES
    }

    /// Whether the account would hold more than `bytes` after all flushes, with a fair part of it from this transaction.
    fn unflushable_exceeds(&self, bytes: u64) -> bool {
        let elastic = self.memory.elastic.load(Ordering::Relaxed) + self.buffered;
        self.unflushable_bytes() > GUARANTEED_WRITE_BYTES && self.memory.used().saturating_sub(elastic) > bytes
    }

    /// The transaction's share of the memory for filters. A new filter is counted before it is made, or all
    /// transactions that begin to spill together would take the share of the first.
    fn claim_filter_bytes(&mut self) -> usize {
        let is_new = self.sorted.filter == 0;
        let filters = self.memory.filters.load(Ordering::Relaxed) + u64::from(is_new);
        let bytes = (self.memory.capacity() / 2 / filters).min(MAX_KEY_FILTER_BYTES);
        if is_new {
            self.change(|used| used.set_sorted_bytes(ResidentBytes { filter: bytes, ..used.sorted }));
        }
        bytes as usize
    }

    fn change(&mut self, change: impl FnOnce(&mut TxnMemoryUsage)) {
        let before = self.total();
        change(self);
        let growth = self.total().wrapping_sub(before);
        let used = self.memory.used.fetch_add(growth, Ordering::Relaxed).wrapping_add(growth);
        let limit = self.memory.limit.load(Ordering::Relaxed);
        self.broke = (used > limit && self.total() > self.guaranteed_bytes()).then_some(limit);
    }

    /// Whether the writes are so many that their commit sends them in blocks.
    pub fn is_large(&self) -> bool {
        self.buffered + self.sorted.blocks > MAX_UNCHUNKED_WRITE_BYTES as u64 || self.sorted.filter > 0
    }

    fn guaranteed_bytes(&self) -> u64 {
        let is_crowded = self.memory.filters.load(Ordering::Relaxed) >= MIN_CROWDING_SPILLERS;
        if self.sorted.filter > 0 || is_crowded { GUARANTEED_SPILLING_BYTES } else { GUARANTEED_WRITE_BYTES }
    }

    /// Whether the writes in memory should go to disk.
    fn should_spill(&self) -> bool {
        self.sorted.blocks > MAX_SORTED_RESIDENT_BYTES
            || self.broke.is_some() && self.buffered + self.sorted.blocks > self.guaranteed_bytes()
    }
}

impl TxnWrites {
    fn needs_flush_or_merge(&self) -> bool {
        self.memory.should_spill() || self.overlay.spilled.needs_merge() || self.can_flush_ahead()
    }

    fn can_flush_ahead(&self) -> bool {
        self.overlay.spilled.can_flush_ahead(
            (self.memory.memory.capacity() / 4).clamp(GUARANTEED_WRITE_BYTES, MAX_SORTED_RESIDENT_BYTES / 2),
        )
    }

    async fn await_flush_if_full(&mut self) -> Result<()> {
        if self.memory.should_spill() {
            self.overlay.spilled.finish_flush().await?;
            self.update_sorted_usage();
        }
        Ok(())
    }

    pub(super) fn update_sorted_usage(&mut self) {
        self.memory.on_writes_sorted(self.overlay.spilled.resident());
    }
}

impl Transaction {
    /// Spills the writes to disk if they take too much memory. Reads and commits call it; a long run of writes must
    /// call it periodically.
    ///
    /// # Errors
    /// [`Error::OutOfMemory`], [`Error::DiskFull`]: the transaction is still open, and goes on once enough is undone.
    pub async fn spill_if_needed(&mut self) -> Result<()> {
        if self.needs_spill() { Box::pin(self.relieve_memory_pressure()).await } else { Ok(()) }
    }

    /// Whether [`Transaction::spill_if_needed`] has work to do. A caller that does not want to wait asks this first.
    pub fn needs_spill(&self) -> bool {
        self.writes.memory.buffered > MAX_UNSORTED_BYTES
            || self.writes.memory.sorted.blocks > 0 && self.writes.needs_flush_or_merge()
            || self.writes.memory.broke.is_some()
    }

    /// Leaves as much memory as it can to other transactions, if it has outgrown memory. Lookups of its writes become slower.
    ///
    /// # Errors
    /// [`Error::DiskFull`].
    #[crate::boxed]
    pub async fn release_memory(&mut self) -> Result<()> {
        if let Some(scratch) = self.client.scratch().filter(|_| self.writes.memory.sorted.filter > 0) {
            self.writes.overlay.sort_journal_into_blocks();
            let turns = self.writes.memory.memory.flush_turns.clone();
            self.writes.overlay.spilled.begin_flush(self.client.router().runtime(), scratch, turns, 0).await?;
            self.writes.overlay.spilled.finish_flush().await?;
            self.writes.update_sorted_usage();
        }
        Ok(())
    }

    /// Declares that the transaction will never commit, so that no leader needs memory for its keys.
    pub fn mark_never_commits(&mut self) {
        self.writes.memory.change(|used| used.reserves_spans = true);
    }

    /// The memory that the leaders of its ranges keep for its locks and written keys, while it is prepared.
    pub fn leader_memory_bytes(&self) -> u64 {
        let keys: u64 = if self.writes.memory.reserves_spans { 0 } else { self.writes.memory.intents.iter().sum() };
        keys + self.writes.memory.locked.len() as u64 * LOCK_OVERHEAD_BYTES + self.writes.memory.locked_bytes
    }

    /// Whether the constraints of further rows should lock. Otherwise only the commit checks them against other writers.
    pub fn has_lock_memory_left(&self) -> bool {
        let bytes = self.writes.memory.locked.len() as u64 * LOCK_OVERHEAD_BYTES + 2 * self.writes.memory.locked_bytes;
        bytes < GUARANTEED_WRITE_BYTES / 2 || bytes < self.writes.memory.memory.capacity() / LOCK_MEMORY_DIVISOR
    }

    async fn relieve_memory_pressure(&mut self) -> Result<()> {
        let has_disk = self.client.scratch().is_some();
        // Keys give way before the limit, so that they leave room for the locks of other transactions.
        let has_many_keys = self
            .writes
            .memory
            .broke
            .is_some_and(|limit| !has_disk || self.writes.memory.unflushable_exceeds(limit / 4 * 3));
        if has_many_keys && self.writes.supports_large_writes && self.client.version().has(Feature::ReservedSpans) {
            self.writes.memory.change(|used| used.reserves_spans = true);
        }
        if self.writes.memory.buffered > MAX_UNSORTED_BYTES
            || self.writes.overlay.spilled.needs_merge()
            || has_disk && self.writes.needs_flush_or_merge()
        {
            self.spill_writes().await?;
        }
        match self.writes.memory.broke {
            Some(limit) if !has_disk || self.writes.memory.unflushable_exceeds(limit) => {
                Err(Error::OutOfMemory { limit })
            }
            _ => Ok(()),
        }
    }

    async fn spill_writes(&mut self) -> Result<()> {
        let runtime = self.client.router().runtime().clone();
        if self.writes.memory.buffered > 0 {
            self.reads.set_aside_journal(&self.writes.overlay);
        }
        // Empty buffers are not counted, so they stay only if they have the usual size and the account has room to spare.
        let TxnMemoryUsage { buffered, memory: pool, .. } = &self.writes.memory;
        if (MAX_UNSORTED_BYTES..2 * MAX_UNSORTED_BYTES).contains(buffered) && pool.used() < pool.capacity() / 2 {
            self.writes.overlay.sort_journal_keeping_buffers();
        } else {
            self.writes.overlay.sort_journal_into_blocks();
        }
        self.writes.update_sorted_usage();
        if let Some(scratch) = self.client.scratch().cloned() {
            self.writes.await_flush_if_full().await?;
            if self.writes.memory.should_spill() || self.writes.can_flush_ahead() {
                let turns = self.writes.memory.memory.flush_turns.clone();
                self.writes
                    .overlay
                    .spilled
                    .begin_flush(&runtime, &scratch, turns, self.writes.memory.claim_filter_bytes())
                    .await?;
                self.writes.update_sorted_usage();
                self.writes.await_flush_if_full().await?;
            }
        }
        self.writes.overlay.spilled.merge(&runtime).await?;
        self.writes.update_sorted_usage();
        Ok(())
    }
}

impl Drop for TxnMemoryUsage {
    fn drop(&mut self) {
        // Readers leave the counter alone, which all cores share.
        if self.total() > 0 {
            self.memory.used.fetch_sub(self.total(), Ordering::Relaxed);
        }
        if self.sorted.blocks + self.sorted.filter > 0 {
            self.set_sorted_bytes(ResidentBytes::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_counts_once_while_it_is_locked() {
        let mut used = TxnMemoryUsage::of(Arc::new(WriteMemoryPool::new(GUARANTEED_WRITE_BYTES)));
        used.lock(1, ["a", "b"].map(str::as_bytes).into_iter());
        used.lock(2, ["b", "c"].map(str::as_bytes).into_iter());
        assert_eq!(used.total(), 3 * LOCK_OVERHEAD_BYTES);
        used.unlock_after(1);
        assert_eq!(used.memory.used.load(Ordering::Relaxed), 2 * LOCK_OVERHEAD_BYTES);
    }

    #[test]
    fn whoever_breaks_the_limit_is_told_and_others_go_on_once_it_is_gone() {
        let limit = 3 * GUARANTEED_WRITE_BYTES;
        let memory = Arc::new(WriteMemoryPool::new(limit));
        let (mut one, mut two) = (TxnMemoryUsage::of(memory.clone()), TxnMemoryUsage::of(memory.clone()));
        let much = 3 * GUARANTEED_WRITE_BYTES as usize / 2;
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
        one.on_writes_sorted(ResidentBytes::default());
        let intents = one.total();
        assert_eq!((one.buffered, intents), (0, 2 * INTENT_OVERHEAD_BYTES));
        one.undo([0, 2], [0, 1], ResidentBytes::default());
        assert_eq!(one.total(), INTENT_OVERHEAD_BYTES);
        drop((one, two));
        assert_eq!(memory.used.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn transactions_that_begin_to_spill_together_share_the_memory_for_filters() {
        let pool = Arc::new(WriteMemoryPool::new(24 << 20));
        let mut loads = [(); 4].map(|()| TxnMemoryUsage::of(pool.clone()));
        let late = TxnMemoryUsage::of(pool.clone());
        assert_eq!(late.guaranteed_bytes(), GUARANTEED_WRITE_BYTES);
        assert_eq!(loads.each_mut().map(|load| load.claim_filter_bytes() >> 20), [12, 6, 4, 3]);
        assert_eq!(late.guaranteed_bytes(), GUARANTEED_SPILLING_BYTES);
        drop(loads);
        assert_eq!((pool.used(), late.guaranteed_bytes()), (0, GUARANTEED_WRITE_BYTES));
    }
}
