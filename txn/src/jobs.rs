//! How far the statements of a gateway have come.
//!
//! A session makes a [`Job`] for each statement and names it to its transaction. The job is listed while the transaction is
//! open and a [`Running`] of it exists. Its counters are for display: nothing is decided by them.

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
    /// Held for one copy.
    stage: Mutex<Option<Stage>>,
}

/// A part of a job whose size is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Stage {
    /// What is counted.
    pub unit: Unit,
    /// How many are done.
    pub done: u64,
    /// Of how many.
    pub total: u64,
}

/// What a [`Stage`] counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Unit {
    /// Ranges of a scan.
    Ranges,
    /// Writes of a large commit.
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
    /// What it is at, if the size of that is known.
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

    /// The same, for the commit of its transaction.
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

    /// `None` if it does not run.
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
