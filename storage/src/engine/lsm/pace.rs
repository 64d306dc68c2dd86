//! Pacing between the writer, flushes and compactions.
//!
//! ```text
//!   sealed memtable   written out:   0 %      40 %      80 %      done
//!   active memtable   may hold:     75 %      85 %      95 %      100 %, then it is sealed
//!
//!   tables of level 0                       up to 7   8   9   10
//!   megabytes compacted for each written    0         1   2   3
//! ```
//! So a writer that is too fast waits for a megabyte at a time, long before it would have to stop. No clock is
//! involved: one side waits for the progress of the other. If the engine has no background threads, the writer does the
//! work itself.

use super::EngineTask;
use crate::Error;
use parking_lot::{Condvar, Mutex};

/// Shared by the writer and the threads of the engine.
#[derive(Default)]
pub(super) struct WriteThrottle {
    /// Held for moments.
    state: Mutex<ThrottleState>,
    changed: Condvar,
}

#[derive(Default)]
struct ThrottleState {
    /// The state of the thread for each duty.
    flusher: WorkerStatus,
    compactor: WorkerStatus,
    /// Whether the threads must stop.
    ending: bool,
    /// Counts the events that may have brought new work.
    news: u64,
    /// Bytes of the sealed memtable, and how many of them are in tables.
    sealed: Option<(u64, u64)>,
    /// Total bytes that compactions have read.
    compacted: u64,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum WorkerStatus {
    #[default]
    Absent,
    Works,
    Waits,
}

impl ThrottleState {
    fn worker(&mut self, duty: EngineTask) -> &mut WorkerStatus {
        match duty {
            EngineTask::Flush => &mut self.flusher,
            EngineTask::Compact => &mut self.compactor,
        }
    }

    /// Whether the active memtable may grow beyond `written` bytes of `limit`.
    fn can_grow_memtable(&self, written: u64, limit: u64) -> bool {
        let paced = limit / 4;
        self.sealed.is_none_or(|(all, out)| written.min(limit) < limit - paced + paced * out.min(all) / all.max(1))
    }
}

impl WriteThrottle {
    fn change(&self, change: impl FnOnce(&mut ThrottleState)) {
        change(&mut self.state.lock());
        self.changed.notify_all();
    }

    /// Notes that a memtable of this many bytes waits to be flushed.
    pub(super) fn on_memtable_sealed(&self, bytes: u64) {
        self.change(|state| {
            state.sealed = Some((bytes, 0));
            state.news += 1;
        });
    }

    /// Records that more of its bytes have been written to tables.
    pub(super) fn on_flush_progress(&self, bytes: u64) {
        self.change(|state| state.sealed = state.sealed.map(|(all, out)| (all, out + bytes)));
    }

    /// Notes that the sealed memtable has become tables.
    pub(super) fn on_flush_finished(&self) {
        self.change(|state| {
            state.sealed = None;
            state.news += 1;
        });
    }

    /// Makes the threads look for work, as after a discarded span, which may leave tables to be rewritten.
    pub(super) fn wake_workers(&self) {
        self.change(|state| state.news += 1);
    }

    /// Notes that a compaction has read this many more bytes. Returns `false` if its thread must stop.
    pub(super) fn on_compaction_progress(&self, bytes: u64) -> bool {
        self.change(|state| state.compacted += bytes);
        let state = self.state.lock();
        !state.ending || state.compactor == WorkerStatus::Absent
    }

    /// Waits until the active memtable, which has taken `written` of `limit` bytes, may take more. `false` if no thread
    /// flushes the sealed one.
    pub(super) fn await_flush(&self, written: u64, limit: u64) -> bool {
        let mut state = self.state.lock();
        while !state.can_grow_memtable(written, limit) {
            if state.flusher == WorkerStatus::Absent {
                return false;
            }
            self.changed.wait(&mut state);
        }
        true
    }

    /// Waits for the progress of a compaction since `seen`; returns its bytes. `None` if no thread compacts.
    pub(super) fn await_compaction(&self, seen: &mut u64) -> Option<u64> {
        let mut state = self.state.lock();
        while state.compacted == *seen {
            match state.compactor {
                WorkerStatus::Absent => return None,
                // The compactor is idle, so there is nothing to wait for.
                WorkerStatus::Waits => return Some(u64::MAX),
                WorkerStatus::Works => self.changed.wait(&mut state),
            }
        }
        let progress = state.compacted - *seen;
        *seen = state.compacted;
        Some(progress)
    }

    /// Whether a thread has this duty.
    pub(super) fn has_worker(&self, duty: EngineTask) -> bool {
        *self.state.lock().worker(duty) != WorkerStatus::Absent
    }

    /// Runs `work` on this thread whenever there may be some, until [`stop_workers`](WriteThrottle::stop_workers) or a failure. `work` says whether it
    /// has done something.
    pub(super) fn run_worker(&self, duty: EngineTask, mut work: impl FnMut() -> Result<bool, Error>) {
        let _present = WorkerExitGuard { pace: self, duty };
        let mut state = self.state.lock();
        while !state.ending {
            *state.worker(duty) = WorkerStatus::Works;
            let news = state.news;
            drop(state);
            self.changed.notify_all();
            // The writer finds the failure when it does the work itself.
            let Ok(worked) = work() else { return };
            state = self.state.lock();
            if !worked && state.news == news {
                *state.worker(duty) = WorkerStatus::Waits;
                self.changed.notify_all();
                while state.news == news && !state.ending {
                    self.changed.wait(&mut state);
                }
            }
        }
    }

    /// Makes the threads stop after their current work.
    pub(super) fn stop_workers(&self) {
        self.change(|state| state.ending = true);
    }
}

/// Notifies the writer when a thread ends, even by a panic.
struct WorkerExitGuard<'a> {
    pace: &'a WriteThrottle,
    duty: EngineTask,
}

impl Drop for WorkerExitGuard<'_> {
    fn drop(&mut self) {
        self.pace.change(|state| *state.worker(self.duty) = WorkerStatus::Absent);
    }
}
