//! Cancelling the statement that a session runs, from elsewhere or after its time limit.

use super::Session;
use crate::error::{Error, SqlState};
use futures::future::OptionFuture;
use parking_lot::Mutex;
use quorate_net::Runtime;
use quorate_net::runtime::Instant;
use quorate_planner::catalog::DatabaseId;
use quorate_types::interrupt::{Interrupt, InterruptSignals, query_canceled_error};
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;
use tokio::sync::Notify;

/// Cancels a session's running statement. Cheap to clone; outlives the session harmlessly.
#[derive(Clone, Debug, Default)]
pub struct CancelHandle {
    inner: Arc<CancelState>,
}

#[derive(Debug, Default)]
struct CancelState {
    signals: Arc<InterruptSignals>,
    /// The session ends, too.
    ends: AtomicBool,
    /// The database of the session, once it has started.
    database: OnceLock<DatabaseId>,
    /// The session must end even if it is idle.
    expelled: AtomicBool,
    /// The cancel request also applies to statements that begin after it.
    is_held: AtomicBool,
    /// The deadline of the running statement, with its clock. The lock is held for one access, inside no other.
    deadline: Mutex<Option<(Runtime, Instant)>>,
    /// The running statement has committed changes.
    has_committed: AtomicBool,
    /// The running statement was stopped, and has found a range without a majority.
    has_met_outage: AtomicBool,
    wake: Notify,
}

impl CancelHandle {
    /// Makes the running statement fail with 57014. Does nothing between statements.
    pub fn cancel(&self) {
        self.inner.signals.requested.store(true, Ordering::Release);
        self.inner.wake.notify_waiters();
    }

    /// Cancels the running statement, and all that begin before [`CancelHandle::release`].
    pub(crate) fn cancel_and_hold(&self) {
        self.inner.is_held.store(true, Ordering::SeqCst);
        self.cancel();
    }

    /// Withdraws the request, so that it hits no later statement or fetch.
    pub(crate) fn release(&self) {
        self.inner.is_held.store(false, Ordering::SeqCst);
        self.reset();
    }

    /// Makes the running statement fail with 57P01: the session is about to end.
    pub(crate) fn terminate(&self) {
        self.inner.ends.store(true, Ordering::Release);
        self.cancel();
    }

    pub(super) fn set_database(&self, database: DatabaseId) {
        self.inner.database.get_or_init(|| database);
    }

    /// Ends the session if it is one of this database.
    pub(super) fn end_session_if_in_database(&self, database: DatabaseId) {
        if self.inner.database.get() == Some(&database) {
            self.end_session();
        }
    }

    /// Ends the session, even if it is idle.
    pub(crate) fn end_session(&self) {
        self.inner.expelled.store(true, Ordering::Release);
        self.terminate();
    }

    /// Whether the session must end, even if it is idle.
    pub(crate) fn is_expelled(&self) -> bool {
        self.inner.expelled.load(Ordering::Acquire)
    }

    /// Whether the running statement has been cancelled.
    pub(crate) fn is_requested(&self) -> bool {
        self.inner.signals.requested.load(Ordering::Acquire)
    }

    /// The signals by which the running statement learns that it has been cancelled.
    pub(super) fn signals(&self) -> Arc<InterruptSignals> {
        self.inner.signals.clone()
    }

    /// Why the running statement has been cancelled.
    pub(super) fn reason(&self) -> Error {
        if self.inner.ends.load(Ordering::Acquire) {
            session_terminated_error()
        } else {
            query_canceled_error("user request")
        }
    }

    /// Clears an older cancel request when a statement begins.
    pub(super) fn reset(&self) {
        self.inner.signals.reset();
        if self.inner.is_held.load(Ordering::SeqCst) {
            self.inner.signals.requested.store(true, Ordering::Release);
        }
        self.inner.has_committed.store(false, Ordering::Relaxed);
        self.inner.has_met_outage.store(false, Ordering::Relaxed);
    }

    pub(super) fn note_outage(&self) {
        self.inner.has_met_outage.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_met_outage(&self) -> bool {
        self.inner.has_met_outage.load(Ordering::Relaxed)
    }

    /// The error of a statement that is known to be stopped: by a request, or else by its timeout.
    pub(super) fn stop_reason(&self) -> Error {
        if self.is_requested() { self.reason() } else { query_canceled_error("statement timeout") }
    }

    /// Waits for a cancel request or for the deadline, and returns the error of the statement.
    pub(super) async fn wait_for_stop(&self, runtime: &Runtime, deadline: Option<Instant>) -> Error {
        let timeout = OptionFuture::from(deadline.map(|at| runtime.sleep_until(at)));
        tokio::select! {
            biased;
            why = self.wait_for_cancel() => why,
            Some(()) = timeout => query_canceled_error("statement timeout"),
        }
    }

    pub(super) fn set_send_deadline(&self, deadline: Option<(Runtime, Instant)>) {
        *self.inner.deadline.lock() = deadline;
    }

    /// Notes whether the running statement has committed changes. An error after that would wrongly tell its client
    /// that it had not.
    pub(super) fn set_committed(&self, has_committed: bool) {
        self.inner.has_committed.store(has_committed, Ordering::Relaxed);
    }

    /// Whether the running statement has committed changes.
    pub(crate) fn has_committed(&self) -> bool {
        self.inner.has_committed.load(Ordering::Relaxed)
    }

    /// Waits until the session must end, even if it is idle.
    pub(crate) async fn wait_for_expulsion(&self) {
        loop {
            let wake = self.inner.wake.notified();
            if self.is_expelled() {
                return;
            }
            wake.await;
        }
    }

    /// Fails if no more rows of the running statement are to be sent.
    pub(crate) fn check_may_send_rows(&self) -> Result<(), Error> {
        if self.has_committed() {
            return Ok(());
        }
        if self.is_requested() {
            return Err(self.reason());
        }
        match &*self.inner.deadline.lock() {
            Some((runtime, at)) if runtime.now() >= *at => Err(query_canceled_error("statement timeout")),
            _ => Ok(()),
        }
    }

    /// Waits for a cancel request, and returns its reason.
    pub(super) async fn wait_for_cancel(&self) -> Error {
        loop {
            let wake = self.inner.wake.notified();
            if self.is_requested() {
                return self.reason();
            }
            wake.await;
        }
    }
}

/// The error of a session that is terminated.
pub(crate) fn session_terminated_error() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "terminating connection due to administrator command")
}

impl Session {
    /// The reason why the session can run no more statements, if there is one.
    pub(crate) fn end_reason(&self) -> Option<Error> {
        let expelled = self.cancel.is_expelled();
        expelled.then(session_terminated_error).or_else(|| self.state.keeper.is_lost().then(lock_lost_error))
    }

    /// Leaves the session as a cancelled statement does, after one whose caller has gone. Returns that statement's
    /// error.
    #[crate::boxed]
    pub(crate) async fn fail_as_cancelled(&mut self) -> Error {
        let error = query_canceled_error("user request");
        self.cancel.cancel_and_hold();
        self.handle_statement_failure(self.write_mark(), &error).await;
        self.cancel.release();
        error
    }

    /// Waits until there is a reason why the session can run no more statements.
    pub(crate) fn wait_for_end_reason(&self) -> impl Future<Output = ()> + use<> {
        let (cancel, keeper) = (self.cancel.clone(), self.state.keeper.clone());
        async move {
            tokio::select! {
                biased;
                () = cancel.wait_for_expulsion() => {}
                () = keeper.await_lost() => {}
            }
        }
    }
}

fn lock_lost_error() -> Error {
    Error::new(SqlState::ADMIN_SHUTDOWN, "terminating connection because an advisory lock was lost")
        .with_detail("This node was silent for too long, and another session has taken the lock over.")
}

/// Runs `work` unless it is cancelled or takes longer than the time `left`, from which its duration is subtracted.
pub(crate) async fn run_with_cancel_and_timeout<T>(
    cancel: &CancelHandle,
    runtime: &Runtime,
    left: &mut Option<Duration>,
    work: Pin<&mut impl Future<Output = Result<T, Error>>>,
) -> Result<T, Error> {
    // Check for a spent budget first: work that is ready at its first poll finishes before any timer fires.
    if left.is_some_and(|left| left.is_zero()) {
        return Err(query_canceled_error("statement timeout"));
    }
    let began = left.map(|_| runtime.now());
    let deadline = began.zip(*left).map(|(began, left)| began + left);
    let mut work = pin!(Interrupt::new(runtime.clock(), cancel.signals(), deadline).watch(work));
    let mut stopped = pin!(cancel.wait_for_stop(runtime, deadline));
    let mut has_waited = false;
    let result = poll_fn(|task| {
        // Poll the work last: it may use up the task's cooperative budget, and a timer that is polled after that does
        // not fire.
        if (has_waited || cancel.is_requested())
            && let Poll::Ready(why) = stopped.as_mut().poll(task)
        {
            return Poll::Ready(Err(why));
        }
        match work.as_mut().poll(task) {
            // Most statements never wait, and so never register for a cancel request or a timer.
            Poll::Pending if !std::mem::replace(&mut has_waited, true) => stopped.as_mut().poll(task).map(Err),
            polled => polled,
        }
    })
    .await;
    let result = result.map_err(|error| with_cancel_reason(error, cancel));
    if let (Some(left), Some(began)) = (left, began) {
        *left = left.saturating_sub(runtime.now() - began);
    }
    result
}

/// Adds the reason to the error of work that noticed the cancellation by itself.
pub(super) fn with_cancel_reason(error: Error, cancel: &CancelHandle) -> Error {
    if error.is(SqlState::QUERY_CANCELED) && cancel.is_requested() { cancel.reason() } else { error }
}

/// The means to end the work of a statement early.
#[derive(Default)]
pub(crate) struct StopHandle {
    pub cancel: CancelHandle,
    pub left: Option<Duration>,
}
