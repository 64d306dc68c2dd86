//! The progress of a gateway's statements.
//!
//! A session registers a [`Job`] with its transaction, and restarts it for each statement. The job is listed while the
//! transaction is open and a [`JobListingGuard`] of it exists. Its counters are only for display.

use crate::inspect::shown_statement;
use crate::transaction::CommitProgress;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::Instant;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::Duration;

/// One statement of a session.
#[derive(Debug)]
pub struct Job {
    pub(crate) session: i32,
    user: Arc<str>,
    running: AtomicU32,
    rows_read: AtomicU64,
    rows_written: AtomicU64,
    /// Locked for one copy or change.
    current: Mutex<RunningStatement>,
}

#[derive(Clone, Debug)]
struct RunningStatement {
    statement: Arc<str>,
    began: Instant,
    commit: Option<Arc<CommitProgress>>,
    stage: Option<JobStage>,
}

/// A part of a job whose size is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct JobStage {
    /// The unit of the two counts.
    pub unit: StageUnit,
    /// The number of units finished.
    pub done: u64,
    /// The number of units in all.
    pub total: u64,
}

/// The unit that a [`JobStage`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum StageUnit {
    /// Ranges of a scan.
    Ranges,
    /// Writes of a large commit, or those that a vector index files.
    Writes,
}

/// A job as it is listed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct JobStatus {
    /// The number of its session.
    pub session: i32,
    /// The user of that session.
    pub user: String,
    /// The beginning of its text, without passwords.
    pub statement: String,
    /// Time since it began.
    pub elapsed: Duration,
    /// Whether its transaction is being committed.
    pub committing: bool,
    /// Rows that it has scanned.
    pub rows_read: u64,
    /// Rows that it has written.
    pub rows_written: u64,
    /// The current stage, if its size is known.
    pub stage: Option<JobStage>,
}

impl Job {
    /// A job that does not run yet.
    pub fn new(session: i32, user: Arc<str>, statement: Arc<str>, began: Instant) -> Arc<Job> {
        let (running, rows_read, rows_written) = Default::default();
        let current = Mutex::new(RunningStatement { statement, began, commit: None, stage: None });
        Arc::new(Job { session, user, running, rows_read, rows_written, current })
    }

    /// Whether a [`JobListingGuard`] of it exists, as for a portal whose rows are not all fetched.
    pub fn is_running(&self) -> bool {
        self.running.load(Relaxed) > 0
    }

    /// Passes a job that is not running to the session's next statement.
    pub fn restart(&self, statement: Arc<str>, began: Instant) {
        *self.current.lock() = RunningStatement { statement, began, commit: None, stage: None };
        self.rows_read.store(0, Relaxed);
        self.rows_written.store(0, Relaxed);
    }

    /// The text of the statement.
    pub fn statement(&self) -> Arc<str> {
        self.current.lock().statement.clone()
    }

    /// Lists the job until the result is dropped.
    pub fn run(self: &Arc<Self>) -> JobListingGuard {
        self.running.fetch_add(1, Relaxed);
        JobListingGuard(Arc::clone(self))
    }

    /// Like `run`, for the commit of the job's transaction.
    pub fn commit(self: &Arc<Self>, progress: Arc<CommitProgress>) -> JobListingGuard {
        self.current.lock().commit.get_or_insert(progress);
        self.run()
    }

    /// Counts rows that were scanned.
    pub fn read(&self, rows: usize) {
        self.rows_read.fetch_add(rows as u64, Relaxed);
    }

    /// Counts rows that were written.
    pub fn add_rows_written(&self, rows: usize) {
        self.rows_written.fetch_add(rows as u64, Relaxed);
    }

    /// Notes how many ranges of how many a scan has finished; `None` when the scan is over.
    pub fn set_scan_progress(&self, ranges: Option<(u64, u64)>) {
        self.current.lock().stage = ranges.map(|(done, total)| JobStage { unit: StageUnit::Ranges, done, total });
    }

    /// Notes how many of its writes the job has filed in a vector index; `None` when that is over.
    pub fn set_vector_index_progress(&self, writes: Option<(u64, u64)>) {
        self.current.lock().stage = writes.map(|(done, total)| JobStage { unit: StageUnit::Writes, done, total });
    }

    /// The rows that were written so far.
    pub fn rows_written(&self) -> u64 {
        self.rows_written.load(Relaxed)
    }

    /// The job's status; `None` if it is not running.
    pub(crate) fn status(&self, now: Instant) -> Option<JobStatus> {
        let RunningStatement { statement, began, commit, stage } =
            self.is_running().then(|| self.current.lock().clone())?;
        Some(JobStatus {
            session: self.session,
            user: self.user.to_string(),
            statement: shown_statement(&statement),
            elapsed: now.saturating_duration_since(began),
            committing: commit.is_some(),
            rows_read: self.rows_read.load(Relaxed),
            rows_written: self.rows_written.load(Relaxed),
            stage: match commit {
                Some(commit) => {
                    commit.accepted_and_total().map(|(done, total)| JobStage { unit: StageUnit::Writes, done, total })
                }
                None => stage,
            },
        })
    }
}

/// Keeps a job listed.
#[derive(Debug)]
pub struct JobListingGuard(Arc<Job>);

impl Deref for JobListingGuard {
    type Target = Job;

    fn deref(&self) -> &Job {
        &self.0
    }
}

impl Clone for JobListingGuard {
    fn clone(&self) -> JobListingGuard {
        self.0.run()
    }
}

impl Drop for JobListingGuard {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Relaxed);
    }
}
