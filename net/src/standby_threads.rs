//! Blocking threads that stand by for a moment after a job, so that the next job gets the thread that has finished last.
//!
//! Tokio gives a job to the thread that has been idle longest. If no processor is idle at that instant, Linux queues that thread
//! where it last ran, often behind another long job. The processor of the finished job then stays idle until the next clock tick,
//! and a parallel scan has such a gap every few milliseconds. The thread that has finished last wakes on that very processor.
//!
//! Invariant: a job is sent while the list is locked. So a thread that has left the list and has no job will get none.

use crate::scheduler::with_long_slices;
use parking_lot::Mutex;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{SendError, Sender, channel};
use std::thread::{self, ThreadId};
use std::time::Duration;
use tokio::sync::oneshot;

/// How long a thread waits for another job before it returns to tokio's pool. It is short, since dropping a tokio runtime waits for it.
const STANDBY_TIMEOUT: Duration = Duration::from_micros(500);
/// A thread returns to the pool after this many jobs in any case, so that other users of a small pool get their turn.
const MAX_JOBS_IN_A_ROW: usize = 64;

/// Runs work, calls its argument, and only then reports the result.
type Job = Box<dyn FnOnce(&dyn Fn()) + Send>;

/// The threads that wait for a job, in the order in which they have finished their last one.
#[derive(Clone, Default)]
pub(crate) struct StandbyThreads(Arc<Mutex<Vec<(ThreadId, Sender<Job>)>>>);

impl StandbyThreads {
    /// Runs `work` on a blocking thread with long slices. The channel gets its result or its panic, and closes without either if
    /// the runtime is shutting down.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> oneshot::Receiver<thread::Result<T>> {
        let (sender, receiver) = oneshot::channel();
        self.dispatch(Box::new(move |stand_by| {
            let result = catch_unwind(AssertUnwindSafe(work));
            // The receiver of the result may start the next job at once.
            stand_by();
            // If the receiver is gone, the result is dropped here. If that panics, the thread must still run its next job.
            drop(catch_unwind(AssertUnwindSafe(|| drop(sender.send(result)))));
        }));
        receiver
    }

    fn dispatch(&self, mut job: Job) {
        let mut waiting = self.0.lock();
        while let Some((_, thread)) = waiting.pop() {
            let Err(SendError(unsent)) = thread.send(job) else { return };
            job = unsent;
        }
        drop(waiting);
        let threads = self.clone();
        drop(tokio::task::spawn_blocking(move || with_long_slices(|| threads.serve(job))));
    }

    /// Runs `job` on this thread, and the jobs that follow soon.
    fn serve(&self, mut job: Job) {
        let (this_thread, (sender, jobs)) = (thread::current().id(), channel());
        let leave_list = || self.0.lock().retain(|(thread, _)| *thread != this_thread);
        for _ in 1..MAX_JOBS_IN_A_ROW {
            job(&|| self.0.lock().push((this_thread, sender.clone())));
            let next = jobs.recv_timeout(STANDBY_TIMEOUT).or_else(|_| {
                leave_list();
                jobs.try_recv()
            });
            let Ok(next) = next else { return };
            job = next;
        }
        job(&|| {});
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first job finishes last, and starts the third before it reports, so that no timeout matters.
    #[tokio::test]
    async fn the_thread_that_has_finished_last_gets_the_next_job() {
        let (threads, (report, reported)) = (StandbyThreads::default(), oneshot::channel());
        let same_threads = threads.clone();
        threads.dispatch(Box::new(move |stand_by| {
            let second = same_threads.spawn(|| thread::current().id()).blocking_recv().unwrap().unwrap();
            stand_by();
            report.send((thread::current().id(), second, same_threads.spawn(|| thread::current().id()))).unwrap();
        }));
        let (first, second, third) = reported.await.unwrap();
        assert_ne!(second, first);
        assert_eq!(third.await.unwrap().unwrap(), first);
    }

    /// Each job starts the next before it ends, so that no timeout matters.
    fn start_chain(threads: &StandbyThreads, length: usize, log: Sender<&'static str>) {
        let same_threads = threads.clone();
        threads.dispatch(Box::new(move |stand_by| {
            stand_by();
            log.send("chain").unwrap();
            if length > 1 {
                start_chain(&same_threads, length - 1, log);
            }
        }));
    }

    #[test]
    fn a_chain_of_jobs_shares_the_only_blocking_thread() {
        let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
        let (log, entries) = channel();
        // This closure holds the thread until both wait for it, the chain first.
        runtime.spawn_blocking(move || {
            start_chain(&StandbyThreads::default(), 2 * MAX_JOBS_IN_A_ROW, log.clone());
            tokio::task::spawn_blocking(move || log.send("other").unwrap());
        });
        let entries: Vec<_> = entries.iter().collect();
        assert_eq!(entries.len(), 2 * MAX_JOBS_IN_A_ROW + 1);
        assert_eq!(entries.iter().position(|entry| *entry == "other"), Some(MAX_JOBS_IN_A_ROW));
    }
}
