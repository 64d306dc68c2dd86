//! The progress of a gateway's statements.
//!
//! A session creates a [`Job`] for each statement and registers it with its transaction. The job is listed while the
//! transaction is open and a [`Running`] of it exists. Its counters are only for display.

use crate::inspect::shown_statement;
use crate::transaction::Progress;
use bincode::{Decode, Encode};
use parking_lot::Mutex;
use quorate_net::runtime::Instant;
use std::ops::Deref;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// One statement of a session.
#[derive(Debug)]
pub struct Job {
    pub(crate) session: i32,
    /// The text of the statement.
    pub statement: Arc<str>,
    user: Arc<str>,
    began: Instant,
    running: AtomicU32,
    commit: OnceLock<Arc<Progress>>,
    rows_read: AtomicU64,
    rows_written: AtomicU64,
    /// Locked only to copy the value.
    stage: Mutex<Option<Stage>>,
}

/// A part of a job whose size is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Stage {
    /// The unit of the two counts.
    pub unit: Unit,
    /// The number of units finished.
    pub done: u64,
    /// The number of units in all.
    pub total: u64,
}

/// The unit that a [`Stage`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Unit {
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
    pub stage: Option<Stage>,
}

impl Job {
    /// A job that does not run yet.
    pub fn new(session: i32, user: Arc<str>, statement: Arc<str>, began: Instant) -> Arc<Job> {
        let (running, commit, rows_read, rows_written, stage) = Default::default();
        Arc::new(Job { session, statement, user, began, running, commit, rows_read, rows_written, stage })
    }

    /// Lists the job until the result is dropped.
    pub fn run(self: &Arc<Self>) -> Running {
        self.running.fetch_add(1, Relaxed);
        Running(Arc::clone(self))
    }

    /// Like `run`, for the commit of the job's transaction.
    pub fn commit(self: &Arc<Self>, progress: Arc<Progress>) -> Running {
        self.commit.get_or_init(|| progress);
        self.run()
    }

    /// Counts rows that were scanned.
    pub fn read(&self, rows: usize) {
        self.rows_read.fetch_add(rows as u64, Relaxed);
    }

    /// Counts rows that were written.
    pub fn wrote(&self, rows: usize) {
        self.rows_written.fetch_add(rows as u64, Relaxed);
    }

    /// Notes how many ranges of how many a scan has finished; `None` when the scan is over.
    pub fn scans(&self, ranges: Option<(u64, u64)>) {
        *self.stage.lock() = ranges.map(|(done, total)| Stage { unit: Unit::Ranges, done, total });
    }

    /// Notes how many of its writes the job has filed in a vector index; `None` when that is over.
    pub fn files(&self, writes: Option<(u64, u64)>) {
        *self.stage.lock() = writes.map(|(done, total)| Stage { unit: Unit::Writes, done, total });
    }

    /// The rows that were written so far.
    pub fn rows_written(&self) -> u64 {
        self.rows_written.load(Relaxed)
    }

    /// The job's status; `None` if it is not running.
    pub(crate) fn status(&self, now: Instant) -> Option<JobStatus> {
        (self.running.load(Relaxed) > 0).then(|| JobStatus {
            session: self.session,
            user: self.user.to_string(),
            statement: shown_statement(&self.statement),
            elapsed: now.saturating_duration_since(self.began),
            committing: self.commit.get().is_some(),
            rows_read: self.rows_read.load(Relaxed),
            rows_written: self.rows_written.load(Relaxed),
            stage: match self.commit.get() {
                Some(commit) => commit.committed().map(|(done, total)| Stage { unit: Unit::Writes, done, total }),
                None => *self.stage.lock(),
            },
        })
    }
}

/// Keeps a job listed.
#[derive(Debug)]
pub struct Running(Arc<Job>);

impl Deref for Running {
    type Target = Job;

    fn deref(&self) -> &Job {
        &self.0
    }
}

impl Clone for Running {
    fn clone(&self) -> Running {
        self.0.run()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Relaxed);
    }
}
