//! Keeps the logs of one process apart in raft-engine's cache of blocks.
//!
//! raft-engine caches the block of entries that a *thread* has read last, keyed by queue, file number, offset and
//! length. Two logs number their files alike, so a thread that reads both (several nodes in one process, or a log that
//! was closed and opened again) could get the entries of one for those of the other, and a purge would persist them.
//!
//! So a thread belongs to the first log that reads entries on it. Other logs read there through a thread of their own, which
//! begins with an empty cache. The threads of a store serve one log only and never pay for this.

use std::cell::RefCell;
use std::sync::{Arc, Weak};

thread_local! {
    /// The log whose blocks this thread may have in its cache. A weak pointer keeps the address from being reused.
    static THREAD_CACHE_OWNER: RefCell<Option<Weak<()>>> = const { RefCell::new(None) };
}

/// The identity of one log, for the threads that read it.
#[derive(Debug, Default)]
pub(super) struct BlockCache(Arc<()>);

impl BlockCache {
    /// Runs `read`, which reads entries through raft-engine, on a thread whose cache holds no block of another log.
    pub(super) fn with_clean_cache<T: Send>(&self, read: impl FnOnce() -> T + Send) -> T {
        if self.owns_thread_cache() {
            return read();
        }
        let read = std::thread::scope(|scope| scope.spawn(read).join());
        read.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    fn owns_thread_cache(&self) -> bool {
        let this = Arc::downgrade(&self.0);
        THREAD_CACHE_OWNER.with_borrow_mut(|owner| owner.get_or_insert_with(|| this.clone()).ptr_eq(&this))
    }
}
