//! The release of a transaction's volatile locks: at its end, or when it is dropped.

use crate::Attempt;
use crate::api::Request;
use crate::router::Router;
use crate::transaction::handle::Transaction;
use futures::future::BoxFuture;
use quorate_storage::{RangeId, Span};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// How long the end of a transaction waits for ranges on other nodes to release its locks.
const UNLOCK_TIMEOUT: Duration = Duration::from_millis(50);

impl Transaction {
    /// Notes that this attempt's commit has released its locks in these ranges.
    pub(in crate::transaction) fn note_unlocked_by_commit(&mut self, ranges: &[RangeId]) {
        if self.locker == Some(self.attempt) {
            self.locked.retain(|range, _| !ranges.contains(range));
        }
    }

    /// Removes the running attempt from the gateway's heartbeats, so that ranges may recover what is left of its intents.
    pub(in crate::transaction) fn end_writing_intents(&mut self) {
        if std::mem::take(&mut self.is_laying) {
            self.client.end_locking(self.attempt);
        }
    }

    /// Removes the transaction from the gateway's heartbeats. Returns the attempt that held the locks.
    fn unregister_locking(&mut self) -> Attempt {
        self.end_writing_intents();
        let Some(locker) = self.locker.take() else { return self.attempt };
        self.client.end_locking(locker);
        locker
    }

    /// Releases all volatile locks: on this node at once, on others in the background.
    pub(in crate::transaction) async fn release(&mut self) {
        let attempt = self.unregister_locking();
        for (range, locked) in std::mem::take(&mut self.locked) {
            let router = Arc::clone(self.client.router());
            let unlocking = async move { unlock(&router, locked.span, || Request::Unlock { attempt }).await };
            self.run_local_or_spawn(range, Box::pin(unlocking)).await;
        }
    }

    /// Runs `work` for a range: at once if this node leads it, else in the background. A transaction with explicit
    /// locks waits briefly for their release, so that the rows are free when its client gets the answer. The future is
    /// boxed because it is large, and would otherwise be part of every caller's future.
    pub(super) async fn run_local_or_spawn(&self, range: RangeId, work: BoxFuture<'static, ()>) {
        let router = self.client.router();
        if router.is_local(range) {
            return work.await;
        }
        let (done, told) = oneshot::channel::<()>();
        router.tasks().spawn(async move {
            work.await;
            drop(done);
        });
        if self.keeps_out {
            router.runtime().timeout(UNLOCK_TIMEOUT, told).await;
        }
    }
}

/// Sends an unlock request to the range that holds `span`, and to those that were split off it.
pub(in crate::transaction) async fn unlock(router: &Router, mut span: Span, make: impl Fn() -> Request) {
    while span.start < span.end {
        let told = async {
            router.send_to_key(&span.start, &make).await?;
            router.locate(&span.start).await
        };
        match told.await {
            Ok(route) => span.start.clone_from(&route.descriptor.span.end),
            Err(error) => return tracing::debug!(%error, "volatile locks are left to their range"),
        }
    }
}

impl Drop for Transaction {
    fn drop(&mut self) {
        let attempt = self.unregister_locking();
        self.client.open().unregister(self.listed);
        self.note_seen();
        if self.finished || self.locked.is_empty() || tokio::runtime::Handle::try_current().is_err() {
            return;
        }
        let router = Arc::clone(self.client.router());
        let locked = std::mem::take(&mut self.locked);
        let tasks = router.tasks().clone();
        let unlocking = async move {
            for locked in locked.into_values() {
                unlock(&router, locked.span, || Request::Unlock { attempt }).await;
            }
        };
        tasks.spawn(unlocking);
    }
}
