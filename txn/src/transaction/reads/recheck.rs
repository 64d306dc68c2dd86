//! Taking back a read or a lock of which a statement has made no use.
//!
//! A query that locks above its joins reads a row before it waits for it. At SERIALIZABLE, that read would keep S from moving
//! past the holder's commit. So the query forgets its reads, and makes them again.
//!
//! Invariant: nothing that was computed from a forgotten read is shown, written or cached.

use super::read_set::ReadSet;
use super::row_cache::TxnRowCache;
use crate::api::Request;
use crate::error::Result;
use crate::transaction::handle::Transaction;
use crate::transaction::locks::release::unlock;
use crate::transaction::options::WriteMark;
use quorate_storage::Span;

/// The most keys and spans of a read set that is copied.
const MAX_SAVED_READS: usize = 1_024;

/// The reads of a transaction up to some moment.
#[derive(Debug)]
pub struct SavedReads {
    reads: ReadSet,
    observed: usize,
}

impl Transaction {
    /// The reads so far; `None` if the transaction validates none, or has too many to copy.
    pub fn save_reads(&self) -> Option<SavedReads> {
        let observed = self.watch.as_ref().map_or(0, |watch| watch.seen.reads.len());
        (self.tracks_reads() && self.reads.len() <= MAX_SAVED_READS)
            .then(|| SavedReads { reads: self.reads.clone(), observed })
    }

    /// Forgets the reads since `saved`, and moves S up to now. Nothing may have been written since.
    ///
    /// # Errors
    /// As [`Transaction::advance_read_id`].
    #[crate::boxed]
    pub async fn restore_reads_and_advance(&mut self, saved: SavedReads) -> Result<()> {
        self.check_no_failed_postponed()?;
        self.reads = saved.reads;
        if let Some(watch) = &mut self.watch {
            watch.seen.reads.truncate(saved.observed);
        }
        self.advance_read_id().await
    }

    /// Makes the next lock of each row a request, also where the transaction has it already. Its range then knows that the lock
    /// is wanted again, and keeps it in [`Transaction::unlock_key`].
    pub fn forget_locked_rows(&mut self) {
        self.known = TxnRowCache::default();
    }

    /// Releases the lock of `key`, which is the only one requested between two marks, unless it was requested again since. Waits for
    /// the answer, since a late release would take away the next lock of that key.
    #[crate::boxed]
    pub async fn unlock_key(&mut self, key: &[u8], before: WriteMark, locked: WriteMark) {
        let (after, up_to) = (before.locks.max(self.kept_locks), locked.locks);
        let Some(attempt) = self.locker.filter(|_| after < up_to && self.tracks_lock_grants()) else { return };
        self.forget_locked_rows();
        if up_to == self.lock_requests {
            self.memory.unlock_after(after);
            self.taken.release_after(after);
        }
        unlock(self.client.router(), Span::point(key), || Request::UnlockSince { attempt, after, up_to }).await;
    }
}
