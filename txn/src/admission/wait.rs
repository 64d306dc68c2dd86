//! The reasons for which a statement waits.
//!
//! Code that waits says why with [`with_wait_reason`]. The reason reaches the statement's ticket through the thread, within the same poll, so
//! the layers in between know nothing of it.

use futures::FutureExt;
use std::cell::Cell;
use std::future::poll_fn;

/// The reason of a wait. If a statement has several at once, the last one of this list counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WaitReason {
    /// For a worker or a near node, which answer later the more statements run. This holds for every wait that names no reason.
    Work,
    /// For the answer to a request for a lock. Only the leader knows whether the request stands behind a holder.
    Lock,
    /// For something that fewer statements would not hasten: another transaction, a timer, a distant node, a long scan, or the
    /// disks, which serve many commits as fast as one.
    Idle,
}

thread_local! {
    /// The reason so far, while a poll is [observed](capture_wait_reason).
    static CURRENT_WAIT_REASON: Cell<Option<WaitReason>> = const { Cell::new(None) };
}

/// Awaits `future`, and names the reason of its waits. `reason` is called only on a crowded gateway.
pub fn with_wait_reason<F: Future + Unpin>(
    mut future: F,
    reason: impl Fn() -> WaitReason,
) -> impl Future<Output = F::Output> {
    poll_fn(move |task| {
        let polled = future.poll_unpin(task);
        if polled.is_pending()
            && let Some(other) = CURRENT_WAIT_REASON.get()
        {
            CURRENT_WAIT_REASON.set(Some(reason().max(other)));
        }
        polled
    })
}

/// Runs one poll of a statement, and returns why it waits if it does.
pub(super) fn capture_wait_reason<T>(poll: impl FnOnce() -> T) -> (T, WaitReason) {
    let outer = CURRENT_WAIT_REASON.replace(Some(WaitReason::Work));
    let polled = poll();
    (polled, CURRENT_WAIT_REASON.replace(outer).unwrap_or(WaitReason::Work))
}
