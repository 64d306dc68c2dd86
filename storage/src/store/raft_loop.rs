//! The Raft loop of a real node: a thread takes turns at the store, and so may a caller that would otherwise sleep.
//!
//! ```text
//!   any caller       queue a proposal ─► wake ─► the loop's thread: append, fsync, apply ─► wake ─► the caller goes on
//!   a lent thread    queue a proposal ─► the caller takes the turn itself: append, fsync, apply ─► it goes on
//! ```
//! Each wake-up adds to the time of a lone commit. Events pass through one queue whichever thread takes the turn, so their order is
//! the same. A caller that finds a turn in progress wakes the loop's thread, and its proposal shares the next fsync.
//!
//! Invariant: each queued event is followed by a turn or a wake-up, at the latest when the poll that has queued it ends.

use super::apply::queue::ApplySender;
use super::driver::{MAX_EVENTS_PER_PASS, StoreInbox, catch_panic, gather_sibling_entries};
use super::event::EffectSink;
use super::{ReplicaViews, Store};
use crate::Error;
use parking_lot::Mutex;
use std::cell::Cell;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::Thread;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// How long to wait for [siblings](super::SiblingTag), which are one message away if they come at all.
const MAX_SIBLING_WAIT: Duration = Duration::from_millis(1);

thread_local! {
    /// Whether this thread is inside [`lend_thread`].
    static IS_THREAD_LENT: Cell<bool> = const { Cell::new(false) };
    /// The loop that has a proposal of this thread in its queue, and was not woken for it.
    static LOOP_AWAITING_RUN: Cell<Option<Arc<SharedLoop>>> = const { Cell::new(None) };
}

/// A store with all that a turn needs.
pub struct RaftLoop {
    store: Store,
    inbox: StoreInbox,
    tasks: ApplySender,
    sink: Box<dyn EffectSink>,
    clock: Box<dyn Fn() -> Instant + Send>,
    /// The duration of the last pass that synced the log.
    fsync: Duration,
}

/// The result of a turn.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IterationOutcome {
    Idle,
    /// More events are queued.
    Busy,
    Stopped,
}

/// A loop that several threads can reach.
pub(super) struct SharedLoop {
    /// Held for one turn. Once the store has stopped, the reason takes its place.
    state: Mutex<Result<RaftLoop, Option<Error>>>,
    wake: Arc<Notify>,
}

impl RaftLoop {
    /// `clock` measures how long the passes take.
    pub fn new(
        store: Store,
        inbox: StoreInbox,
        tasks: ApplySender,
        sink: impl EffectSink + 'static,
        clock: impl Fn() -> Instant + Send + 'static,
    ) -> RaftLoop {
        RaftLoop { store, inbox, tasks, sink: Box::new(sink), clock: Box::new(clock), fsync: Duration::ZERO }
    }

    /// Takes turns until [`StoreEvent::Shutdown`](super::StoreEvent) or a failure. A panic inside (the log library panics when an fsync fails)
    /// stops the store like an error. With `uses_lent_threads`, callers of [`lend_thread`] take turns too; a disk that hangs then
    /// holds them beyond any time-out.
    ///
    /// # Errors
    /// The error that stopped the store.
    pub fn run(self, uses_lent_threads: bool) -> Result<(), Error> {
        let (views, wake) = (self.store.views.clone(), self.inbox.wake.clone());
        let shared = Arc::new(SharedLoop { state: Mutex::new(Ok(self)), wake });
        if uses_lent_threads {
            views.shared_loop.get_or_init(|| Arc::downgrade(&shared));
        }
        let waker = Waker::from(Arc::new(ThreadWaker(std::thread::current())));
        loop {
            let mut state = shared.state.lock();
            let turn = run_iteration_or_stop(&mut state);
            if let Err(failure) = &mut *state {
                return failure.take().map_or(Ok(()), Err);
            }
            drop(state);
            let mut woken = pin!(shared.wake.notified());
            while turn == IterationOutcome::Idle && woken.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
                std::thread::park();
            }
        }
    }

    /// Handles the queued events, then processes them once. It waits for siblings in flight at most as long as the last fsync took,
    /// since they save one.
    fn run_iteration(&mut self) -> Result<IterationOutcome, Error> {
        let RaftLoop { store, inbox, tasks, sink, clock, fsync } = self;
        store.views.passes.begin(Some(clock()));
        inbox.queued().take(MAX_EVENTS_PER_PASS).for_each(|event| store.handle(event));
        gather_sibling_entries(store, inbox, sink.as_mut(), clock, MAX_SIBLING_WAIT.min(*fsync));
        loop {
            let began = clock();
            store.views.passes.begin(Some(began));
            let work = store.process(sink.as_mut())?;
            if store.take_appended() {
                *fsync = clock().duration_since(began);
                store.views.passes.record_sync(*fsync);
            }
            if work.is_empty() {
                break;
            }
            if store.gathered.is_none() && inbox.is_empty() && tasks.can_apply_inline(&work) {
                store.on_applied_inline(tasks.apply(work)?);
            } else {
                tasks.send(work)?;
            }
        }
        if store.is_stopped() {
            return Ok(IterationOutcome::Stopped);
        }
        store.views.passes.begin(None);
        Ok(if inbox.is_empty() { IterationOutcome::Idle } else { IterationOutcome::Busy })
    }
}

/// Drops the store and its queue when it stops, so that those who wait for an answer learn that none will come.
fn run_iteration_or_stop(state: &mut Result<RaftLoop, Option<Error>>) -> IterationOutcome {
    let Ok(running) = state else { return IterationOutcome::Stopped };
    let failure = match catch_panic(|| running.run_iteration()) {
        Ok(IterationOutcome::Stopped) => None,
        Ok(turn) => return turn,
        Err(error) => {
            running.store.views.fail(&error);
            Some(error)
        }
    };
    *state = Err(failure);
    IterationOutcome::Stopped
}

struct ThreadWaker(Thread);

impl Wake for ThreadWaker {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Polls a future on a thread that has nothing else to do while that is pending. If the poll proposes an entry to an idle store, this
/// thread syncs and applies it before it returns.
pub fn lend_thread<T>(poll: impl FnOnce() -> Poll<T>) -> Poll<T> {
    let mut loan = ThreadLoanGuard { was_lent: IS_THREAD_LENT.replace(true), would_sleep: false };
    let polled = poll();
    loan.would_sleep = polled.is_pending();
    polled
}

/// Settles what a poll owes, also after a panic.
struct ThreadLoanGuard {
    was_lent: bool,
    would_sleep: bool,
}

impl Drop for ThreadLoanGuard {
    fn drop(&mut self) {
        IS_THREAD_LENT.set(self.was_lent);
        let Some(shared) = LOOP_AWAITING_RUN.take() else { return };
        let state = if self.would_sleep { shared.state.try_lock() } else { None };
        if state.is_none_or(|mut state| run_iteration_or_stop(&mut state) != IterationOutcome::Idle) {
            shared.wake.notify_one();
        }
    }
}

/// Returns whether this thread will see to the proposal that it has just queued. It does so for one in each poll, so that it never
/// fills the queue of a loop that sleeps.
pub(super) fn try_defer_wakeup(views: &ReplicaViews) -> bool {
    if !IS_THREAD_LENT.get() {
        return false;
    }
    let earlier = LOOP_AWAITING_RUN.take();
    let own = views.shared_loop.get().filter(|_| earlier.is_none()).and_then(std::sync::Weak::upgrade);
    let owes = own.is_some();
    LOOP_AWAITING_RUN.set(earlier.or(own));
    owes
}
