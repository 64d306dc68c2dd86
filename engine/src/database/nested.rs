//! Detects a call inside a transaction closure that waits for a lock of that closure's transaction.
//!
//! ```text
//!   db.transaction(async |tx| {
//!       tx.execute("UPDATE t ...")      locks the row until the closure returns
//!       db.execute("UPDATE t ...")      another transaction: waits for the row, so the closure never returns
//! ```
//! The deadlock detector sees only one of the two waits; the other is in the program. So the task remembers which
//! closures it is inside, and a slow call on another connection inspects the locks. A timer only starts that check; the locks
//! decide.

use crate::error::{Error, Result, SqlState};
use crate::session::{CancelHandle, Gateway};
use futures::future::{Either, select};
use quorate_txn::Attempt;
use quorate_txn::inspect::LockEntry;
use smallvec::SmallVec;
use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::task::futures::TaskLocalFuture;

/// The pause between two checks of the locks.
const LOCK_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Identifies a session among those of all databases of the process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct SessionId {
    incarnation: u64,
    process_id: i32,
}

type SessionIds = SmallVec<[SessionId; 2]>;

tokio::task_local! {
    /// The sessions of the transactions whose closures the running code is inside.
    static ENCLOSING_SESSIONS: SessionIds;
}

/// Watches the calls of one connection.
pub(super) struct NestedCallDetector {
    id: SessionId,
    /// Weak, so that a closed connection keeps nothing of its node.
    gateway: Weak<Gateway>,
    cancel: CancelHandle,
}

impl NestedCallDetector {
    pub(super) fn new(gateway: &Arc<Gateway>, process_id: i32, cancel: CancelHandle) -> NestedCallDetector {
        let id = SessionId { incarnation: gateway.client.incarnation(), process_id };
        NestedCallDetector { id, gateway: Arc::downgrade(gateway), cancel }
    }

    /// Runs the closure of this connection's transaction, both the call and the future that it returns.
    pub(super) fn run_enclosed<F: Future>(&self, closure: impl FnOnce() -> F) -> TaskLocalFuture<SessionIds, F> {
        let mut sessions = ENCLOSING_SESSIONS.try_with(SessionIds::clone).unwrap_or_default();
        sessions.push(self.id);
        let future = ENCLOSING_SESSIONS.sync_scope(sessions.clone(), closure);
        ENCLOSING_SESSIONS.scope(sessions, future)
    }

    /// Runs a call of this connection; cancels it if it waits for a transaction that encloses it.
    pub(super) async fn run<T>(&self, call: Pin<&mut impl Future<Output = Result<T>>>) -> Result<T> {
        let others = |sessions: &SessionIds| sessions.iter().copied().filter(|id| *id != self.id).collect();
        let enclosing: SessionIds = ENCLOSING_SESSIONS.try_with(others).unwrap_or_default();
        if enclosing.is_empty() {
            return call.await;
        }
        match select(call, self.wait_for_self_deadlock(enclosing)).await {
            Either::Left((outcome, _)) => outcome,
            Either::Right(((), call)) => {
                self.cancel.cancel();
                call.await
                    .map_err(|error| if error.is(SqlState::QUERY_CANCELED) { self_deadlock_error() } else { error })
            }
        }
    }

    #[crate::boxed]
    async fn wait_for_self_deadlock(&self, enclosing: SessionIds) {
        let Some(gateway) = self.gateway.upgrade() else { return };
        loop {
            gateway.runtime.sleep(LOCK_CHECK_INTERVAL).await;
            if self.waits_for(&gateway, &enclosing).await {
                return;
            }
        }
    }

    /// Whether this connection waits for one of the sessions, directly or through other transactions.
    async fn waits_for(&self, gateway: &Gateway, sessions: &[SessionId]) -> bool {
        let nodes = gateway.client.inspect().await;
        let attempts = |wanted: &[SessionId]| -> Vec<Attempt> {
            let all = nodes.iter().flat_map(|(_, node)| &node.sessions);
            all.filter(|work| {
                wanted.contains(&SessionId { incarnation: work.attempt.incarnation, process_id: work.session })
            })
            .map(|work| work.attempt)
            .collect()
        };
        let locks: Vec<&LockEntry> = nodes.iter().flat_map(|(_, node)| &node.locks).collect();
        let (mut next, mut reached) = (attempts(&[self.id]), BTreeSet::new());
        while let Some(attempt) = next.pop() {
            next.extend(blockers(&locks, attempt).filter(|blocker| reached.insert(*blocker)));
        }
        attempts(sessions).iter().any(|attempt| reached.contains(attempt))
    }
}

/// The attempts that block `waiter`. The list has the holders of each key, then its queue in order.
fn blockers(locks: &[&LockEntry], waiter: Attempt) -> impl Iterator<Item = Attempt> {
    let waits = locks.iter().enumerate().filter(move |(_, lock)| lock.attempt == waiter && !lock.granted);
    waits.flat_map(|(at, wait)| {
        let before = locks[..at].iter().rev().take_while(move |lock| lock.key == wait.key);
        before
            .filter(move |lock| {
                lock.mode.zip(wait.mode).is_some_and(|(mode, wanted)| !lock.granted || mode.conflicts(wanted))
            })
            .map(|lock| lock.attempt)
    })
}

/// The error for such a call. Not 40P01: that would run the closure again, with the same result.
fn self_deadlock_error() -> Error {
    Error::new(SqlState::LOCK_NOT_AVAILABLE, "this call waits for a lock of the transaction whose closure makes it")
        .with_detail(
            "A call on the database is a separate transaction, and the lock is kept until the closure returns.",
        )
        .with_hint("Inside `db.transaction(async |tx| ...)`, use `tx` instead of `db`.")
}
