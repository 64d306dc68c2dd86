//! Keeps long work off the runtime's workers, so that short tasks find them free.
//!
//! ```text
//!                its polls have used up its allowance
//!    in place ───────────────────────────────────────► waits for a permit ──► a turn on a blocking thread ─┐
//!       ▲                                                     ▲                                            │
//!       └── its polls have become brief, or it restarts ──────┴────────────────────────────────────────────┘
//! ```
//! Tokio polls tasks in the order in which they woke, so on a shared worker a short task waits for a slice of each long one. On
//! threads of their own, long tasks are preempted by the operating system instead ([`crate::scheduler`]).
//!
//! There is one permit for each processor, handed out in order. However many long tasks there are, they compete with the workers
//! as that many threads of the same priority: each side gets about half of the CPU time if it wants it. So a long task that holds
//! a lock is never starved.
//!
//! Invariant: a task that waits holds neither a permit nor a thread.
//! Invariant: the work is dropped with its future, as if it had run in place.

use crate::runtime::Runtime;
use crate::standby_threads::StandbyThreads;
use futures::future::BoxFuture;
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use std::cell::Cell;
use std::future::poll_fn;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// Polls that are typically shorter run in place: they delay others by little more than a change of threads costs.
const INLINE_POLL_THRESHOLD: Duration = Duration::from_micros(200);
/// The most that one poll adds to the typical length, so that a few brief ones undo it.
const MAX_POLL_DURATION_SAMPLE: Duration = Duration::from_millis(2);
/// The least number of polls that use up an allowance. A single one may only have been preempted.
const MIN_POLLS_BEFORE_DEMOTION: u32 = 3;
/// How long a task keeps its thread while it has work.
const TIME_SLICE: Duration = Duration::from_millis(8);
/// A turn that lasts this long cannot yield. It goes on without its permit, or it would stop all other long work.
const OVERDUE_SLICE_THRESHOLD: Duration = Duration::from_millis(50);

thread_local! {
    /// Whether the task that is being polled has called [`reset_allowance`].
    static ALLOWANCE_RESET_REQUESTED: Cell<bool> = const { Cell::new(false) };
}

/// Gives the running task its whole allowance again, because it has finished a piece of work, such as a client's request.
pub fn reset_allowance() {
    ALLOWANCE_RESET_REQUESTED.set(true);
}

/// The turns of a node's long work.
pub(crate) struct LongWorkQueue {
    permits: Semaphore,
    threads: StandbyThreads,
    /// The duration of all turns so far, in nanoseconds.
    taken: AtomicU64,
}

impl LongWorkQueue {
    pub(crate) fn new() -> LongWorkQueue {
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        LongWorkQueue {
            permits: Semaphore::new(processors),
            threads: StandbyThreads::default(),
            taken: AtomicU64::new(0),
        }
    }

    pub(crate) fn total_run_time(&self) -> Duration {
        Duration::from_nanos(self.taken.load(Ordering::Relaxed))
    }
}

/// The time that the polls of a task have taken since it began or restarted.
#[derive(Clone, Copy, Debug)]
struct PollTimeUsage {
    allowance: Duration,
    /// `None` before the first poll, which is not timed: most requests need no second one.
    used: Option<Duration>,
    /// The moving average of the polls.
    typical: Duration,
}

impl PollTimeUsage {
    fn new(allowance: Duration) -> PollTimeUsage {
        let used = allowance.is_zero().then_some(Duration::ZERO);
        PollTimeUsage { allowance, used, typical: INLINE_POLL_THRESHOLD }
    }

    fn is_long_running(&self) -> bool {
        self.used.is_some_and(|used| used >= self.allowance) && self.typical >= INLINE_POLL_THRESHOLD
    }

    fn add(&mut self, poll: Duration) {
        self.used = Some(self.used.unwrap_or_default() + poll.min(self.allowance / MIN_POLLS_BEFORE_DEMOTION));
        self.typical = (3 * self.typical + poll.min(MAX_POLL_DURATION_SAMPLE)) / 4;
    }
}

struct DemotableTask<T> {
    runtime: Runtime,
    /// `None` once it has been dropped.
    future: Option<BoxFuture<'static, T>>,
    usage: PollTimeUsage,
}

impl<T> DemotableTask<T> {
    fn poll(&mut self, task: &mut Context<'_>) -> Poll<T> {
        let Some(future) = &mut self.future else { return Poll::Pending };
        let began = self.usage.used.map(|_| self.runtime.now());
        let polled = future.as_mut().poll(task);
        match began {
            _ if ALLOWANCE_RESET_REQUESTED.replace(false) => self.usage = PollTimeUsage::new(self.usage.allowance),
            Some(began) => self.usage.add(self.runtime.now() - began),
            None => self.usage.used = Some(Duration::ZERO),
        }
        polled
    }

    /// Polls on this blocking thread until the work ends or waits, or the turn is over.
    fn run_time_slice(&mut self, wakeup: &Arc<DemotedTaskWaker>, home: &Handle) -> Poll<T> {
        let (began, waker) = (self.runtime.now(), Waker::from(wakeup.clone()));
        loop {
            wakeup.is_due.store(false, Ordering::SeqCst);
            // Only `block_on` gives a cooperative budget here, without which a loop over a ready socket would never yield.
            let polled = home.block_on(poll_fn(|_| Poll::Ready(self.poll(&mut Context::from_waker(&waker)))));
            let (took, is_due) = (self.runtime.now() - began, wakeup.is_due.load(Ordering::SeqCst));
            if polled.is_ready() || !is_due || took >= TIME_SLICE || !self.usage.is_long_running() {
                self.runtime.long_work_queue().taken.fetch_add(took.as_nanos() as u64, Ordering::Relaxed);
                return polled;
            }
        }
    }
}

/// The waker of work that was last polled in a turn.
#[derive(Default)]
struct DemotedTaskWaker {
    is_due: AtomicBool,
    /// The task that owns the work; registered only between turns.
    owner: AtomicWaker,
}

impl Wake for DemotedTaskWaker {
    fn wake(self: Arc<Self>) {
        self.is_due.store(true, Ordering::SeqCst);
        self.owner.wake();
    }
}

impl DemotedTaskWaker {
    fn poll_woken(&self, task: &Context<'_>) -> Poll<()> {
        self.owner.register(task.waker());
        if !self.is_due.load(Ordering::SeqCst) {
            return Poll::Pending;
        }
        drop(self.owner.take());
        Poll::Ready(())
    }
}

/// Shares work with the thread of its turn. The mutex is held for one poll in place, or for one turn.
struct DemotableTaskHandle<T>(Arc<Mutex<DemotableTask<T>>>);

impl<T> Drop for DemotableTaskHandle<T> {
    fn drop(&mut self) {
        self.0.lock().future = None;
    }
}

impl<T: Send + 'static> DemotableTaskHandle<T> {
    /// Polls in place; `None` if the work has become long instead.
    fn poll_while_short(&self, task: &mut Context<'_>) -> Poll<Option<T>> {
        let mut work = self.0.lock();
        if work.usage.is_long_running() { Poll::Ready(None) } else { work.poll(task).map(Some) }
    }

    /// Waits for a permit, and runs one turn.
    async fn schedule_time_slice(&self, runtime: &Runtime, wakeup: &Arc<DemotedTaskWaker>) -> Poll<T> {
        let queue = runtime.long_work_queue();
        let permit = queue.permits.acquire().await;
        let (work, wakeup, home) = (self.0.clone(), wakeup.clone(), Handle::current());
        let mut turn = queue.threads.spawn(move || work.lock().run_time_slice(&wakeup, &home));
        let in_time = runtime.timeout(OVERDUE_SLICE_THRESHOLD, &mut turn).await;
        drop(permit);
        let ended = match in_time {
            Some(ended) => ended,
            None => turn.await,
        };
        match ended {
            Ok(Ok(polled)) => polled,
            Ok(Err(panic)) => std::panic::resume_unwind(panic),
            // The runtime is shutting down, and is about to drop this task.
            Err(_) => std::future::pending().await,
        }
    }
}

/// See [`Runtime::offload_after`].
pub(crate) async fn run<T: Send + 'static>(runtime: Runtime, allowance: Duration, future: BoxFuture<'static, T>) -> T {
    let work = DemotableTask { runtime: runtime.clone(), future: Some(future), usage: PollTimeUsage::new(allowance) };
    let (owner, mut wakeup) = (DemotableTaskHandle(Arc::new(Mutex::new(work))), None);
    loop {
        if let Some(output) = poll_fn(|task| owner.poll_while_short(task)).await {
            return output;
        }
        let wakeup: &Arc<DemotedTaskWaker> = wakeup.get_or_insert_default();
        if let Poll::Ready(output) = owner.schedule_time_slice(&runtime, wakeup).await {
            return output;
        }
        poll_fn(|task| wakeup.poll_woken(task)).await;
    }
}
