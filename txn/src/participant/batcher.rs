//! Batches entries that can wait a moment, so that they are proposed together and share one fsync on every replica.
//!
//! ```text
//!   DoCommit ─► join ─────────────────┐
//!   DoCommit ─► join ─────────────────┤            what waited, then the entry itself: one batch of the store
//!   any other entry of this node ─► propose
//!     while a commit gathers its proposals here ─► once it is all there
//!   a request waits for such an entry, or nothing came for a while ─► flush
//! ```
//! Only entries that no request waits for are delayed: the outcome has been answered, and the intents block nothing
//! (`resolve.rs`).
//! Without this the entry that turns the intents of one transaction into versions delays the votes of the next.
//!
//! The votes of a one-round commit over ranges that this node leads are gathered for the same reason: they are written,
//! sent and acknowledged as one. That takes one poll of the commit, and nothing is awaited meanwhile. Votes for ranges
//! that other nodes lead are their siblings, and the store groups them with these.
//!
//! Invariant: queued entries are proposed in order, even if their callers are dropped.

use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_storage::store::{Proposal, StoreEvent};
use quorate_storage::{ProposalOutcome, StoreHandle};
use std::task::Context;
use std::time::Duration;
use tokio::sync::oneshot::Receiver;

/// How long an entry waits for another. A node with fewer commits than one in this time has fsyncs to spare.
const LINGER_TIME: Duration = Duration::from_millis(20);
/// A queue of this length is proposed at once.
const MAX_QUEUE_LENGTH: usize = 64;
/// Entries that are due wait for so many gatherings at most. On several threads, gatherings may overlap without end.
const MAX_AWAITED_BATCH_SCOPES: usize = 4;

/// The queue of a node's delayed entries.
#[derive(Debug)]
pub(super) struct ProposalBatcher {
    store: StoreHandle,
    /// Locked for one change, and while the queue is handed to the store.
    waiting: Mutex<QueuedProposals>,
}

#[derive(Debug, Default)]
struct QueuedProposals {
    entries: Vec<Proposal>,
    /// Whether a request waits for one of the entries.
    is_due: bool,
    /// How many commits are being gathered.
    gathering: usize,
    /// How many gatherings have ended while entries were due.
    passed: usize,
}

impl QueuedProposals {
    fn end_batch_scope(&mut self) {
        self.gathering -= 1;
        self.passed += usize::from(self.is_due);
    }

    /// The entries, if they are to be proposed now.
    fn take_due(&mut self) -> Option<Vec<Proposal>> {
        if !self.is_due || (self.gathering > 0 && self.passed < MAX_AWAITED_BATCH_SCOPES) {
            return None;
        }
        (self.is_due, self.passed) = (false, 0);
        Some(std::mem::take(&mut self.entries))
    }
}

/// Holds back all entries until it is dropped.
struct BatchScopeGuard<'a>(&'a ProposalBatcher);

impl Drop for BatchScopeGuard<'_> {
    fn drop(&mut self) {
        let mut waiting = self.0.waiting.lock();
        waiting.end_batch_scope();
        self.0.send_if_due(&mut waiting);
    }
}

impl ProposalBatcher {
    pub fn new(store: StoreHandle) -> ProposalBatcher {
        ProposalBatcher { store, waiting: Mutex::default() }
    }

    /// Proposes the queued entries. If a commit is gathering, that happens when it has finished.
    pub fn flush(&self) {
        let mut waiting = self.waiting.lock();
        waiting.is_due = !waiting.entries.is_empty();
        self.send_if_due(&mut waiting);
    }

    fn send_if_due(&self, waiting: &mut QueuedProposals) {
        if let Some(entries) = waiting.take_due() {
            self.store.propose_all(entries);
        }
    }

    /// Queues an entry; later proposals to its range follow it in the log. An `urgent` entry is proposed at once,
    /// together with the queue.
    pub fn propose(&self, proposal: Proposal, urgent: bool) {
        let mut waiting = self.waiting.lock();
        waiting.entries.push(proposal);
        waiting.is_due |= urgent || waiting.entries.len() >= MAX_QUEUE_LENGTH;
        self.send_if_due(&mut waiting);
    }

    /// Proposes entries that are raft-committed all or none. They depend on no queued entry, so they may overtake one.
    pub fn propose_atomically(&self, proposals: Vec<Proposal>) {
        self.flush();
        self.store.send(StoreEvent::ProposeAtomically(proposals));
    }

    /// Runs `future`, and proposes the entries of each of its polls as one batch.
    pub async fn with_batched_proposals<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = std::pin::pin!(future);
        let polled = |context: &mut Context<'_>| {
            self.waiting.lock().gathering += 1;
            let _gathering = BatchScopeGuard(self);
            future.as_mut().poll(context)
        };
        std::future::poll_fn(polled).await
    }

    /// Awaits the outcome of an entry that is not urgent. Flushes the queue after a moment, unless another entry has
    /// done so.
    pub async fn await_delayed_outcome(
        &self,
        mut answer: Receiver<ProposalOutcome>,
        runtime: &Runtime,
    ) -> ProposalOutcome {
        let outcome = match runtime.timeout(LINGER_TIME, &mut answer).await {
            Some(outcome) => outcome,
            None => {
                self.flush();
                answer.await
            }
        };
        outcome.unwrap_or(ProposalOutcome::Stopped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gatherings_that_overlap_do_not_starve_an_entry() {
        let mut waiting = QueuedProposals { is_due: true, gathering: 1, ..QueuedProposals::default() };
        let mut overlap = || {
            waiting.gathering += 1;
            waiting.end_batch_scope();
            waiting.take_due().is_some()
        };
        assert_eq!(std::array::from_fn(|_| overlap()), [false, false, false, true, false]);
    }
}
