//! Flushes of the engine for merges: one at a time, and shared by all who waited for it.

use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Mutex;

#[derive(Debug, Default)]
pub(in crate::participant) struct FlushCoalescer {
    begun: AtomicU64,
    /// The number of the last flush that succeeded, counted from 1. Held while one runs.
    succeeded: Mutex<u64>,
}

impl FlushCoalescer {
    /// Whether a flush that began after this call has succeeded. Runs `flush` unless that of another caller will do.
    pub(in crate::participant) async fn run_or_join_flush(&self, flush: impl Future<Output = bool>) -> bool {
        let before = self.begun.load(Ordering::SeqCst);
        let mut succeeded = self.succeeded.lock().await;
        if *succeeded <= before {
            let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
            if flush.await {
                *succeeded = number;
            }
        }
        *succeeded > before
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::join_all;

    /// The answers of four callers that come during the first one's flush, and the number of flushes.
    async fn four_callers(failing: u64) -> (Vec<bool>, u64) {
        let flushes = FlushCoalescer::default();
        let flush = || async {
            tokio::task::yield_now().await;
            flushes.begun.load(Ordering::SeqCst) != failing
        };
        (join_all((0..4).map(|_| flushes.run_or_join_flush(flush()))).await, flushes.begun.load(Ordering::SeqCst))
    }

    #[tokio::test]
    async fn callers_share_the_next_flush_that_succeeds() {
        assert_eq!(four_callers(0).await, (vec![true; 4], 2));
        assert_eq!(four_callers(2).await, (vec![true, false, true, true], 3));
    }
}
