//! Accounts for the memory of open transactions' writes, with one account per node.
//!
//! A transaction keeps its writes at its gateway until it commits. Writes that exceed memory spill to disk
//! ([`super::spilled`]), but the ranges keep the keys of its intents in memory until they are resolved. A large
//! transaction is refused when no room is left; small transactions keep running even beside one that uses up the limit.

use super::handle::Transaction;
use crate::error::{Error, Result};
use quorate_storage::scratch::Scratch;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The memory of one write at its gateway beside key and value, in bytes: the tables of the journal, which grow by doubling.
const BUFFERED: u64 = 160;
/// The bytes that a range's leader keeps beside the key, for one write and for one locked row.
const INTENT: u64 = 32;
const LOCK: u64 = 200;
/// Single writes beyond this many bytes become sorted blocks.
const MOST_BUFFERED: u64 = 8 << 20;
/// Blocks of one transaction beyond this many bytes go to disk.
const MOST_SORTED: u64 = 128 << 20;

/// The bytes that every transaction may write, however much the others use.
const SPARE: u64 = 1 << 20;

/// The account of a node.
#[derive(Debug)]
pub(super) struct WriteMemory {
    used: AtomicU64,
    limit: AtomicU64,
}

impl WriteMemory {
    /// An account with this limit, in bytes.
    pub fn new(limit: u64) -> WriteMemory {
        WriteMemory { used: AtomicU64::new(0), limit: AtomicU64::new(limit) }
    }

    /// The bytes that all open transactions use.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// Sets the limit for later writes.
    pub fn limit(&self, bytes: u64) {
        self.limit.store(bytes, Ordering::Relaxed);
    }
}

/// The bytes that one transaction uses; returned to the account when this is dropped.
#[derive(Debug)]
pub(super) struct Used {
    memory: Arc<WriteMemory>,
    /// Bytes of single writes, and of sorted blocks in memory.
    buffered: u64,
    sorted: u64,
    /// Bytes that the ranges need for the keys of single writes, and of sorted blocks.
    intents: [u64; 2],
    /// Checksums of the locked keys, so that a row counts once however often it is locked.
    locked: BTreeSet<u32>,
    /// The checksums of `locked`, ordered by the request that first locked each key.
    lock_order: Vec<(u32, u32)>,
    /// The limit that the last write exceeded.
    broke: Option<u64>,
}

impl Used {
    /// No usage yet, on the account `memory`.
    pub fn of(memory: Arc<WriteMemory>) -> Used {
        Used {
            memory,
            buffered: 0,
            sorted: 0,
            intents: [0; 2],
            locked: BTreeSet::new(),
            lock_order: Vec::new(),
            broke: None,
        }
    }

    /// Counts a single write of so many bytes of key and value.
    pub fn write(&mut self, key: usize, value: usize) {
        self.change(|used| {
            used.buffered += (key + value) as u64 + BUFFERED;
            used.intents[0] += key as u64 + INTENT;
        });
    }

    /// Counts the keys of a batch.
    pub fn keys(&mut self, count: usize, bytes: usize) {
        self.change(|used| used.intents[1] += bytes as u64 + count as u64 * INTENT);
    }

    /// Counts the keys that a request has locked.
    pub fn lock<'k>(&mut self, request: u32, keys: impl Iterator<Item = &'k [u8]>) {
        self.change(|used| {
            let new = keys.map(crc32fast::hash).filter(|sum| used.locked.insert(*sum));
            used.lock_order.extend(new.map(|sum| (request, sum)));
        });
    }

    /// Stops counting the keys that later requests have locked.
    pub fn unlock_after(&mut self, request: u32) {
        self.change(|used| {
            while let Some((_, sum)) = used.lock_order.pop_if(|(locked_by, _)| *locked_by > request) {
                used.locked.remove(&sum);
            }
        });
        self.broke = None;
    }

    pub fn locked_rows(&self) -> usize {
        self.locked.len()
    }

    /// Notes that all writes are in sorted blocks now, with `resident` bytes of them in memory.
    pub fn sorted(&mut self, resident: u64) {
        self.change(|used| (used.buffered, used.sorted, used.intents) = (0, resident, [0, used.intents.iter().sum()]));
    }

    /// Notes an undo, given the numbers of single and sorted writes `before` it and `left` after it.
    pub fn undo(&mut self, before: [u64; 2], left: [u64; 2], resident: u64) {
        let part = |bytes: u64, place: usize| {
            let all = u128::from(bytes) * u128::from(left[place]);
            all.checked_div(u128::from(before[place])).unwrap_or_default() as u64
        };
        self.change(|used| {
            (used.buffered, used.sorted) = (part(used.buffered, 0), resident);
            used.intents = [part(used.intents[0], 0), part(used.intents[1], 1)];
        });
        self.broke = None;
    }

    fn total(&self) -> u64 {
        self.buffered + self.sorted + self.intents[0] + self.intents[1] + self.locked.len() as u64 * LOCK
    }

    fn change(&mut self, change: impl FnOnce(&mut Used)) {
        let before = self.total();
        change(self);
        let growth = self.total().wrapping_sub(before);
        let used = self.memory.used.fetch_add(growth, Ordering::Relaxed).wrapping_add(growth);
        let limit = self.memory.limit.load(Ordering::Relaxed);
        self.broke = (used > limit && self.total() > SPARE).then_some(limit);
    }

    /// Whether the writes in memory should go to disk.
    fn is_much(&self) -> bool {
        self.sorted > MOST_SORTED || self.broke.is_some() && self.buffered + self.sorted > 0
    }
}

impl Transaction {
    /// Spills the writes to disk if they take too much memory. Reads and commits call it; a long run of writes must
    /// call it periodically.
    ///
    /// # Errors
    /// [`Error::OutOfMemory`], [`Error::DiskFull`]: the transaction is still open, and goes on once enough is undone.
    pub async fn make_room(&mut self) -> Result<()> {
        let scratch = self.client.scratch().filter(|_| self.memory.is_much()).cloned();
        if scratch.is_some() || self.memory.buffered > MOST_BUFFERED || self.overlay.spilled.crowded().is_some() {
            Box::pin(self.spill_writes(scratch)).await?;
        }
        if let Some(write) = self.overlay.spilled.write_ahead() {
            let runtime = self.client.router().runtime().clone();
            self.client.router().tasks().spawn(async move { runtime.blocking(write).await.unwrap_or_default() });
        }
        self.memory.broke.map_or(Ok(()), |limit| Err(Error::OutOfMemory { limit }))
    }

    async fn spill_writes(&mut self, scratch: Option<Arc<Scratch>>) -> Result<()> {
        self.overlay.spill();
        self.memory.sorted(self.overlay.spilled.resident());
        let spilled = self.overlay.spilled.clone();
        let tidied = self.client.router().runtime().blocking(move || spilled.tidied(scratch.as_deref())).await;
        self.overlay.spilled =
            tidied.ok_or_else(|| Error::Stopped("sorting a transaction's writes panicked".into()))??;
        self.memory.sorted(self.overlay.spilled.resident());
        Ok(())
    }
}

impl Drop for Used {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.total(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_counts_once_while_it_is_locked() {
        let mut used = Used::of(Arc::new(WriteMemory::new(SPARE)));
        used.lock(1, ["a", "b"].map(str::as_bytes).into_iter());
        used.lock(2, ["b", "c"].map(str::as_bytes).into_iter());
        assert_eq!(used.total(), 3 * LOCK);
        used.unlock_after(1);
        assert_eq!(used.memory.used.load(Ordering::Relaxed), 2 * LOCK);
    }

    #[test]
    fn whoever_breaks_the_limit_is_told_and_others_go_on_once_it_is_gone() {
        let limit = 3 * SPARE;
        let memory = Arc::new(WriteMemory::new(limit));
        let (mut one, mut two) = (Used::of(memory.clone()), Used::of(memory.clone()));
        let much = 3 * SPARE as usize / 2;
        two.write(0, much);
        assert_eq!(two.broke, None);
        two.write(0, much);
        one.write(0, 0);
        assert_eq!((one.broke, two.broke), (None, Some(limit)), "small ones go on");
        one.write(0, much);
        assert_eq!(one.broke, Some(limit));
        two.undo([2, 0], [1, 0], 0);
        one.undo([2, 0], [1, 0], 0);
        one.write(0, much / 4);
        assert_eq!((one.broke, two.broke), (None, None));
        one.sorted(0);
        let intents = one.total();
        assert_eq!((one.buffered, intents), (0, 2 * INTENT));
        one.undo([0, 2], [0, 1], 0);
        assert_eq!(one.total(), INTENT);
        drop((one, two));
        assert_eq!(memory.used.load(Ordering::Relaxed), 0);
    }
}
