//! A call's turn on a connection, and its clean-up if the call is dropped.
//!
//! ```text
//!   lock ─► plain steps ─► a step that waits ─► unlock
//!                             │ the call is dropped
//!                             └─► cancel ─► a task ends the step ─► fails the block ─► unlock
//! ```
//! The future of a step that waits owns the lock and its arguments, so it can outlive its caller. The statement then
//! ends as after any cancel request, and a commit that has begun is not torn. The block is failed even if the statement
//! has succeeded, since the caller cannot know that.
//!
//! Invariant: the cancel request is withdrawn before the lock is free, so it never hits the next statement.

use super::{Connection, ConnectionState};
use crate::database::pool::database_closed_error;
use crate::error::{Error, ErrorKind, Result};
use crate::session::Execution;
use futures::future::BoxFuture;
use std::ops::{Deref, DerefMut};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::OwnedMutexGuard;

/// The future of a step, which gives the lock back with its result.
pub(super) type StepFuture<T> = BoxFuture<'static, (LockedState, Result<T>)>;

/// A connection's state and its lock. It is empty while a step has them.
pub(in crate::database) struct LockedState(Option<OwnedMutexGuard<Option<Box<ConnectionState>>>>);

/// A call's turn on a connection.
pub(in crate::database) struct ConnectionGuard<'c> {
    connection: &'c Connection,
    state: LockedState,
}

/// A step that a call awaits.
struct AwaitedStep<'g, 'c, T: Send + 'static> {
    guard: &'g mut ConnectionGuard<'c>,
    /// `None` once it has ended or panicked.
    future: Option<StepFuture<T>>,
}

impl Connection {
    /// Waits for the connection.
    pub(in crate::database) async fn lock(&self) -> Result<ConnectionGuard<'_>> {
        // A loop of calls that never wait must let the runtime's other tasks run.
        tokio::task::coop::consume_budget().await;
        match self.lock_now() {
            Some(guard) => Ok(guard),
            None => self.lock_waiting().await,
        }
    }

    /// The connection, if it is free and open.
    pub(in crate::database) fn lock_now(&self) -> Option<ConnectionGuard<'_>> {
        let slot = self.inner.clone().try_lock_owned().ok()?;
        if slot.is_none() || self.is_closed() {
            return None;
        }
        Some(ConnectionGuard { connection: self, state: LockedState(Some(slot)) })
    }

    #[crate::boxed]
    async fn lock_waiting<'a>(&'a self) -> Result<ConnectionGuard<'a>> {
        self.refuse_call_from_bulk_insert()?;
        match self.closed.run_until_cancelled(self.inner.clone().lock_owned()).await {
            Some(slot) if !self.closed.is_cancelled() => match *slot {
                Some(_) => Ok(ConnectionGuard { connection: self, state: LockedState(Some(slot)) }),
                None => Err(Error::of_kind(ErrorKind::Closed, "the session has ended in the middle of a call")),
            },
            _ => Err(database_closed_error()),
        }
    }

    /// Closes a query whose rows were dropped. If the connection is free, that precedes its next call.
    pub(in crate::database) fn close_in_background(&self, execution: Execution) {
        let inner = self.inner.clone();
        let locked = inner.clone().try_lock_owned();
        self.runtime.try_spawn(async move {
            let mut slot = match locked {
                Ok(slot) => slot,
                Err(_) => inner.lock_owned().await,
            };
            if let Some(state) = &mut *slot
                && let Err(error) = state.close(execution).await
            {
                tracing::warn!(%error, "a query whose rows were dropped has failed");
            }
        });
    }
}

impl ConnectionGuard<'_> {
    /// Takes the state for the future of a step; [`ConnectionGuard::await_step`] puts it back.
    pub(super) fn lend(&mut self) -> LockedState {
        LockedState(self.state.0.take())
    }

    /// Awaits the caller's own reader or writer, which no cancel request reaches.
    pub(super) async fn unless_closed<T>(&mut self, io: impl Future<Output = T>) -> Result<T> {
        self.connection.closed.run_until_cancelled(io).await.ok_or_else(database_closed_error)
    }

    /// Awaits a step, and cancels it if this future is dropped.
    pub(super) async fn await_step<T: Send + 'static>(&mut self, future: StepFuture<T>) -> Result<T> {
        let watch = &self.connection.watch;
        watch.run(Pin::new(&mut AwaitedStep { guard: self, future: Some(future) })).await
    }
}

impl<T: Send + 'static> Future for AwaitedStep<'_, '_, T> {
    type Output = Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        let Some(mut future) = self.future.take() else { return Poll::Pending };
        let Poll::Ready((state, result)) = future.as_mut().poll(context) else {
            self.future = Some(future);
            return Poll::Pending;
        };
        self.guard.state = state;
        Poll::Ready(result)
    }
}

impl<T: Send + 'static> Drop for AwaitedStep<'_, '_, T> {
    fn drop(&mut self) {
        let Some(future) = self.future.take() else { return };
        self.guard.connection.cancel.cancel_and_hold();
        self.guard.connection.runtime.try_spawn(async move {
            let (mut state, _) = future.await;
            // Dropping it in this state fails the block.
            state.busy = true;
        });
    }
}

impl Drop for LockedState {
    /// Fails a statement that its caller has left. After a panic the session cannot be trusted, and ends.
    fn drop(&mut self) {
        if !matches!(self.0.as_deref(), Some(Some(state)) if state.busy) {
            return;
        }
        let Some(mut slot) = self.0.take() else { return };
        let Some(mut state) = slot.take() else { return };
        if std::thread::panicking() {
            return;
        }
        state.session.gateway.runtime.clone().try_spawn(async move {
            let error = state.session.fail_as_cancelled().await;
            drop(state.finish_call::<()>(Err(error)));
            *slot = Some(state);
        });
    }
}

impl Deref for LockedState {
    type Target = ConnectionState;

    fn deref(&self) -> &ConnectionState {
        match self.0.as_deref() {
            Some(Some(state)) => state,
            _ => unreachable!("only an open session is locked, and a step borrows the guard while it has the state"),
        }
    }
}

impl DerefMut for LockedState {
    fn deref_mut(&mut self) -> &mut ConnectionState {
        match self.0.as_deref_mut() {
            Some(Some(state)) => state,
            _ => unreachable!("only an open session is locked, and a step borrows the guard while it has the state"),
        }
    }
}

impl Deref for ConnectionGuard<'_> {
    type Target = ConnectionState;

    fn deref(&self) -> &ConnectionState {
        &self.state
    }
}

impl DerefMut for ConnectionGuard<'_> {
    fn deref_mut(&mut self) -> &mut ConnectionState {
        &mut self.state
    }
}
