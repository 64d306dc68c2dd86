//! The volatile lock of one key, under an attempt dedicated to it.

use super::LockSharing;
use crate::api::{HeldLocks, LockMode, LockWait, Read, Reply, Request, TxnMeta};
use crate::coordinator::unexpected_reply_error;
use crate::error::{Error, Result, RetryReason};
use crate::lock::GrantId;
use crate::router::SendOutcome;
use crate::transaction::Client;
use crate::transaction::locks::release::unlock;
use crate::{Attempt, TxnAge, TxnId};
use parking_lot::Mutex;
use quorate_storage::Span;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// How long a release is waited for, so that the key is free when the client gets its answer.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(1);

/// A lock that is held or asked for. Dropping it releases the lock, and ends a request that still waits.
#[derive(Debug)]
pub(super) struct NamedLock {
    client: Client,
    key: Vec<u8>,
    pub attempt: Attempt,
    /// Held for moments only.
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The first grant. If the lock is lost and taken again, the new grant differs and does not replace this one.
    grant: Option<GrantId>,
    /// Counts exclusive requests. Shared ones have order 0, and stay when the exclusive ones are released.
    order: u32,
    released: bool,
}

impl NamedLock {
    pub fn new(client: &Client, key: Vec<u8>, birth: TxnId) -> Arc<NamedLock> {
        let attempt = client.begin_locking(client.next_attempt(birth));
        Arc::new(NamedLock { client: client.clone(), key, attempt, state: Mutex::default() })
    }

    /// An age older than every transaction in a queue. It is for a holder, which the others wait for anyway.
    pub fn highest_priority_age(&self) -> TxnAge {
        TxnAge { read_id: TxnId(0), first: self.attempt }
    }

    /// Requests the lock; `false` if another holder blocks it and `wait` says not to wait.
    pub async fn lock(&self, sharing: LockSharing, wait: LockWait, start: TxnAge, read_id: TxnId) -> Result<bool> {
        let (mode, order) = match sharing {
            LockSharing::Shared => (LockMode::Share, 0),
            LockSharing::Exclusive => {
                let mut state = self.state.lock();
                state.order += 1;
                (LockMode::Update, state.order)
            }
        };
        let meta = TxnMeta { attempt: self.attempt, start, read_id };
        let request = || {
            let reads = vec![Read::Get { key: self.key.clone() }];
            Request::Lock { meta, reads, lock: (mode, wait), speculative: false, order, held: None }
        };
        let router = self.client.router();
        loop {
            let route = router.locate(&self.key).await?;
            return match router.send(&route, request).await.answer {
                SendOutcome::Reply(Reply::Locked { grant: Some(grant), .. }) => {
                    self.state.lock().grant.get_or_insert(grant);
                    Ok(true)
                }
                SendOutcome::Reply(Reply::LockNotAvailable { .. }) => Ok(false),
                SendOutcome::Reply(Reply::Deadlock { circle }) => Err(Error::Retry(RetryReason::Deadlock { circle })),
                SendOutcome::Reply(Reply::Aborted) => Err(Error::Retry(RetryReason::Aborted)),
                SendOutcome::Reply(Reply::TooOld { floor }) => Err(Error::TooOld { read_id, floor }),
                SendOutcome::Reply(other) => Err(unexpected_reply_error(&other)),
                SendOutcome::Moved => continue,
                SendOutcome::Unavailable => Err(Error::Unavailable(Some(route.descriptor.id))),
            };
        }
    }

    /// Retakes a lost lock, ahead of a stronger request of this attempt that may be waiting in the queue.
    pub async fn reacquire(&self, sharing: LockSharing, read_id: TxnId) -> Result<()> {
        let asked = self.lock(sharing, LockWait::NoWait, TxnAge::default(), read_id).await;
        // A release may have overtaken the request.
        if self.state.lock().released {
            let attempt = self.attempt;
            unlock(self.client.router(), Span::point(&self.key), || Request::Unlock { attempt }).await;
        }
        asked.map(drop)
    }

    /// Turns an exclusive lock into a shared one, without a moment in which the key is free.
    pub async fn downgrade_to_shared(&self) -> Result<()> {
        let read_id = self.client.oracle().read_id().await?.read_id;
        self.lock(LockSharing::Shared, LockWait::NoWait, self.highest_priority_age(), read_id).await?;
        let (attempt, up_to) = (self.attempt, self.state.lock().order);
        let request = || Request::UnlockSince { attempt, after: 0, up_to };
        self.client.router().send_to_key(&self.key, request).await.map(drop)
    }

    /// The lock in the form that a commit checks, once it has been granted.
    pub fn held_lock(&self) -> Option<(Span, HeldLocks)> {
        let grant = self.state.lock().grant?;
        Some((Span::point(&self.key), HeldLocks { owner: self.attempt, grant }))
    }

    /// Whether its range says that the lock is gone.
    pub async fn is_lost(&self) -> bool {
        let holdings = Vec::from_iter(self.held_lock());
        matches!(
            self.client.coordinator().verify_locks(&holdings, None).await,
            Err(Error::Retry(RetryReason::LocksLost))
        )
    }

    pub async fn release(&self) {
        if let Some(released) = self.start_release() {
            self.client.router().runtime().timeout(RELEASE_TIMEOUT, released).await;
        }
    }

    fn start_release(&self) -> Option<oneshot::Receiver<()>> {
        if std::mem::replace(&mut self.state.lock().released, true) {
            return None;
        }
        self.client.end_locking(self.attempt);
        tokio::runtime::Handle::try_current().ok()?;
        let (router, span, attempt) = (Arc::clone(self.client.router()), Span::point(&self.key), self.attempt);
        let (done, released) = oneshot::channel();
        self.client.router().tasks().spawn(async move {
            unlock(&router, span, || Request::Unlock { attempt }).await;
            drop(done);
        });
        Some(released)
    }
}

impl Drop for NamedLock {
    fn drop(&mut self) {
        drop(self.start_release());
    }
}
