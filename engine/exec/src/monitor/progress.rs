//! The progress of index builds, copies and analyses, for the views `pg_stat_progress_*`.

use bincode::{Decode, Encode};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};

/// A command that reports its progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ProgressCommand {
    CreateIndex,
    CreateIndexConcurrently,
    ReindexConcurrently,
    CopyFrom,
    CopyTo,
    Analyze,
}

/// The step that a command is in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ProgressPhase {
    /// An index build waits for the transactions that write its table.
    Waiting,
    Scanning,
    /// The rows are read: a vector index files them, or an analysis sums them up.
    Finishing,
}

/// The state of a session's command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CommandProgress {
    pub pid: i32,
    /// The role that has logged in.
    pub role: u32,
    pub database: u32,
    pub command: ProgressCommand,
    /// 0 for a COPY of a query over several tables.
    pub relation: u32,
    /// The index that is built, or 0.
    pub index: u32,
    pub phase: ProgressPhase,
    pub rows: u64,
    /// The rows that the WHERE of a COPY has left out.
    pub excluded: u64,
    /// The data of a COPY.
    pub bytes: u64,
}

impl CommandProgress {
    pub(super) fn new(
        (pid, role, database): (i32, u32, u32),
        command: ProgressCommand,
        relation: u32,
    ) -> CommandProgress {
        CommandProgress {
            pid,
            role,
            database,
            command,
            relation,
            index: 0,
            phase: ProgressPhase::Scanning,
            rows: 0,
            excluded: 0,
            bytes: 0,
        }
    }
}

/// Keeps a command listed. Its lock is held for one change or copy.
#[derive(Debug)]
pub struct ProgressTracker(Arc<Mutex<CommandProgress>>);

impl ProgressTracker {
    pub(super) fn new(progress: CommandProgress) -> ProgressTracker {
        ProgressTracker(Arc::new(Mutex::new(progress)))
    }

    pub(super) fn watch(&self) -> Weak<Mutex<CommandProgress>> {
        Arc::downgrade(&self.0)
    }

    /// Changes what is shown.
    pub fn update(&self, change: impl FnOnce(&mut CommandProgress)) {
        change(&mut self.0.lock());
    }
}
