//! Entries that may wait a moment for others: they leave together, and share one fsync on every replica.
//!
//! ```text
//!   DoCommit ─► join ─────────────────┐
//!   DoCommit ─► join ─────────────────┤            what waited, then the entry itself: one batch of the store
//!   any other entry of this node ─► propose
//!     while a commit gathers its proposals here ─► once it is all there
//!   a request waits for an intent, or nothing came for a while ─► flush
//! ```
//! Only entries that no request waits for are delayed: the outcome has been answered, and the intents block nothing.
//! Without this the entry that turns the intents of one transaction into versions delays the votes of the next.
//!
//! The votes of a one-round commit over ranges that are led here are gathered for the same reason: they are written, sent
//! and acknowledged as one. That takes one poll of the commit, and nothing is awaited meanwhile. Votes for ranges that are led
//! elsewhere are their siblings, and meet them in the store.
//!
//! Invariant: queued entries are proposed in order, even if their callers are dropped.

use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_storage::store::{Proposal, Siblings};
use quorate_storage::{Command, Outcome, RangeId, StoreHandle};
use std::task::Context;
use std::time::Duration;
use tokio::sync::oneshot::{self, Receiver};

/// How long an entry waits for another.
const LINGER: Duration = Duration::from_millis(5);
/// A queue of this length is proposed at once.
const FULL: usize = 64;

/// The entries of a node that wait.
#[derive(Debug)]
pub(super) struct ProposalBatcher {
    store: StoreHandle,
    /// Held for one change, and while what waits is handed to the store.
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    entries: Vec<Proposal>,
    /// How many commits are being gathered.
    gathering: usize,
}

/// Nothing leaves until it is dropped.
struct Gathering<'a>(&'a ProposalBatcher);

impl Drop for Gathering<'_> {
    fn drop(&mut self) {
        self.0.waiting.lock().gathering -= 1;
        self.0.flush();
    }
}

impl ProposalBatcher {
    pub fn new(store: StoreHandle) -> ProposalBatcher {
        ProposalBatcher { store, waiting: Mutex::default() }
    }

    /// Proposes the queued entries, unless a commit is gathering.
    pub fn flush(&self) {
        let mut waiting = self.waiting.lock();
        if waiting.gathering == 0 && !waiting.entries.is_empty() {
            self.store.propose_all(std::mem::take(&mut waiting.entries));
        }
    }

    /// Proposes an entry, and what waits with it. Whatever is proposed after this call comes behind it in the log.
    pub fn propose(&self, range: RangeId, command: Command, siblings: Option<Siblings>) -> Receiver<Outcome> {
        let answer = self.join(range, command, siblings);
        self.flush();
        answer
    }

    /// Runs `future`; what it proposes in one poll leaves together.
    pub async fn gather<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = std::pin::pin!(future);
        let polled = |context: &mut Context<'_>| {
            self.waiting.lock().gathering += 1;
            let _gathering = Gathering(self);
            future.as_mut().poll(context)
        };
        std::future::poll_fn(polled).await
    }

    /// Proposes an entry together with the next one of this node, or a moment later.
    pub async fn propose_lazily(&self, range: RangeId, command: Command, runtime: &Runtime) -> Outcome {
        let mut answer = self.join(range, command, None);
        let outcome = match runtime.timeout(LINGER, &mut answer).await {
            Some(outcome) => outcome,
            None => {
                self.flush();
                answer.await
            }
        };
        outcome.unwrap_or(Outcome::Stopped)
    }

    fn join(&self, range: RangeId, command: Command, siblings: Option<Siblings>) -> Receiver<Outcome> {
        let (reply, answer) = oneshot::channel();
        let mut waiting = self.waiting.lock();
        waiting.entries.push(Proposal { range, command, siblings, reply });
        let full = waiting.entries.len() >= FULL;
        drop(waiting);
        if full {
            self.flush();
        }
        answer
    }
}
