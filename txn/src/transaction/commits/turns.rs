//! Bounds the memory of many large commits on one gateway.
//!
//! A large commit keeps a window of blocks in flight, and each block is copied on its way into the log. The windows
//! together get a quarter of the limit for writes. Further commits wait in order, before they reserve anything. A
//! commit can take minutes, so the first waiter begins after `TURN_TIMEOUT` at the latest, and all windows become
//! smaller.
//!
//! Invariant: every wait ends whatever the running commits do, so it cannot be part of a deadlock.

use super::window::CommitWindow;
use crate::transaction::client::Client;
use crate::transaction::writes::memory::WriteMemoryPool;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// So many commits get a whole window, however low the limit is.
const MIN_WHOLE_WINDOWS: usize = 2;
/// How long the first waiter waits for a whole window.
const TURN_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The large commits of a gateway.
#[derive(Debug, Default)]
pub(in crate::transaction) struct LargeCommits {
    running: AtomicUsize,
    /// The first waiter holds this fair mutex, inside no other lock.
    queue: tokio::sync::Mutex<()>,
}

/// Counts a large commit as running, until it is dropped.
pub(super) struct CommitTurn(Arc<WriteMemoryPool>);

impl Drop for CommitTurn {
    fn drop(&mut self) {
        self.0.large_commits.running.fetch_sub(1, Ordering::Relaxed);
    }
}

impl WriteMemoryPool {
    /// The bytes that each of the running large commits may have in flight.
    pub(super) fn in_flight_share(&self) -> usize {
        self.max_in_flight_bytes().div_ceil(self.large_commits.running.load(Ordering::Relaxed).max(1))
    }

    fn max_in_flight_bytes(&self) -> usize {
        let quarter = usize::try_from(self.capacity() / 4).unwrap_or(usize::MAX);
        quarter.max(MIN_WHOLE_WINDOWS * CommitWindow::MAX_WINDOW_BYTES)
    }
}

impl Client {
    /// Waits until a large commit may begin.
    #[crate::boxed]
    pub(super) async fn wait_for_commit_turn(&self) -> CommitTurn {
        let memory = self.write_memory();
        let commits = &memory.large_commits;
        let runtime = self.router().runtime();
        let _first = commits.queue.lock().await;
        let whole_windows = memory.max_in_flight_bytes() / CommitWindow::MAX_WINDOW_BYTES;
        let end = runtime.now() + TURN_TIMEOUT;
        while commits.running.load(Ordering::Relaxed) >= whole_windows && runtime.now() < end {
            runtime.sleep(POLL_INTERVAL).await;
        }
        commits.running.fetch_add(1, Ordering::Relaxed);
        CommitTurn(memory.clone())
    }
}
