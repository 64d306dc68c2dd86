//! The lines of one session, and the changes of roles and rights that wait for the end of its transaction.
//!
//! ```text
//!   DDL, also in a routine ─► note_change ─┬─► ROLLBACK, ROLLBACK TO, a handler ─► rolled back
//!                                          ├─► a retry of the statement         ─► no line
//!                                          └─► begin_commit ─► end_commit       ─► committed, rolled back or unknown
//! ```
//! A change is placed by the transaction's [`WriteMark`] after it, so the mark that undoes its writes also finds it.

use super::shape::{first_word, shape_parts};
use super::{AuditEvent, AuditLine, ChangeOutcome, cut_name};
use crate::memory::{MemoryCharge, SessionMemory};
use parking_lot::Mutex;
use quorate_txn::WriteMark;
use quorate_types::error::{Error, Result};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

/// A session's part of the audit log.
pub struct SessionAudit {
    user: Arc<str>,
    database: Arc<str>,
    pid: i32,
    address: OnceLock<IpAddr>,
    memory: Arc<SessionMemory>,
    /// The changes of the open transaction, oldest first. Held for one look or change.
    changes: Mutex<Vec<PendingChange>>,
}

struct PendingChange {
    mark: WriteMark,
    role: String,
    command: &'static str,
    shape: Vec<String>,
    /// The commit has begun, so a session that stops waiting for it does not know the outcome.
    is_committing: bool,
    _memory: MemoryCharge,
}

/// Writes its line on drop, so that a change that is cancelled midway leaves one too.
struct UnknownOutcomeGuard<'a> {
    audit: &'a SessionAudit,
    line: Option<AuditLine<'a>>,
}

impl SessionAudit {
    /// The audit of a session that logs in as `user`.
    pub fn new(user: Arc<str>, database: Arc<str>, pid: i32, memory: Arc<SessionMemory>) -> SessionAudit {
        SessionAudit { user, database, pid, address: OnceLock::new(), memory, changes: Mutex::default() }
    }

    /// Notes the address of the session's client.
    pub fn set_address(&self, address: IpAddr) {
        self.address.get_or_init(|| address);
    }

    /// Writes a line with the session's user, database, address and pid.
    pub fn write(&self, line: AuditLine<'_>) {
        AuditLine {
            user: Some(&self.user),
            database: Some(&self.database),
            address: self.address.get().copied(),
            pid: (self.pid > 0).then_some(self.pid),
            ..line
        }
        .write();
    }

    /// Writes a line about a statement that has been parsed, or one for each part of a long one.
    pub fn write_statement(&self, line: AuditLine<'_>, sql: &str) {
        let command = cut_name(first_word(sql)).to_ascii_uppercase();
        let command = (!command.is_empty()).then_some(command.as_str());
        self.write_parts(AuditLine { command, ..line }, shape_parts(sql));
    }

    fn write_parts(&self, line: AuditLine<'_>, parts: impl Iterator<Item = String>) {
        let mut parts = parts.enumerate().peekable();
        if parts.peek().is_none() {
            self.write(line);
        }
        while let Some((index, text)) = parts.next() {
            let has_several = index > 0 || parts.peek().is_some();
            self.write(AuditLine { statement: Some(&text), part: has_several.then_some(index + 1), ..line });
        }
    }

    /// Keeps a change of roles or rights until its outcome is known. `mark` is the transaction's position after it.
    ///
    /// # Errors
    /// 53200 if the node has no memory for it, so that no change goes unlogged.
    pub fn note_change(&self, mark: WriteMark, role: &str, command: &'static str, sql: &str) -> Result<()> {
        let mut memory = self.memory.reserve("the audit log of a transaction");
        memory.grow(2 * size_of::<PendingChange>() + role.len())?;
        let mut shape = Vec::new();
        for part in shape_parts(sql) {
            memory.grow(part.capacity())?;
            shape.push(part);
        }
        let role = role.to_owned();
        self.changes.lock().push(PendingChange { mark, role, command, shape, is_committing: false, _memory: memory });
        Ok(())
    }

    /// Forgets the changes since `mark`, which a retry will make again; without a mark, all of them.
    pub fn discard_changes(&self, mark: Option<WriteMark>) {
        drop(self.take_changes_since(mark));
    }

    /// Logs the changes since `mark` as rolled back; without a mark, all of them.
    pub fn roll_back_changes(&self, mark: Option<WriteMark>) {
        for change in self.take_changes_since(mark) {
            let outcome = if change.is_committing { ChangeOutcome::Unknown } else { ChangeOutcome::RolledBack };
            self.write_change(change, outcome, None);
        }
    }

    /// Notes that the transaction's commit begins.
    pub fn begin_commit(&self) {
        self.changes.lock().iter_mut().for_each(|change| change.is_committing = true);
    }

    /// Logs the transaction's changes, after a commit that has ended with this error or without one.
    pub fn end_commit(&self, error: Option<&Error>) {
        for change in self.take_changes_since(None) {
            self.write_change(change, ChangeOutcome::after(error, ChangeOutcome::RolledBack), error);
        }
    }

    fn take_changes_since(&self, mark: Option<WriteMark>) -> Vec<PendingChange> {
        let mut changes = self.changes.lock();
        let Some(mark) = mark else { return std::mem::take(&mut *changes) };
        let kept = changes.partition_point(|change| mark.keeps_writes_before(change.mark));
        changes.split_off(kept)
    }

    fn write_change(&self, change: PendingChange, outcome: ChangeOutcome, error: Option<&Error>) {
        let line = AuditLine {
            event: AuditEvent::Change,
            role: Some(&change.role),
            command: Some(change.command),
            outcome: Some(outcome),
            error,
            ..AuditLine::default()
        };
        self.write_parts(line, change.shape.into_iter());
    }

    /// Awaits a change of the cluster, which commits by itself, and logs it. `describe` gets its result, if that is
    /// known. A refused change has no description, since a wrong argument may be a secret.
    ///
    /// # Errors
    /// Those of the change.
    pub async fn record_cluster_change<T>(
        &self,
        role: &str,
        command: &'static str,
        change: impl Future<Output = Result<T>>,
        describe: impl Fn(Option<&T>) -> String,
    ) -> Result<T> {
        let intended = describe(None);
        let line = AuditLine {
            event: AuditEvent::Change,
            role: Some(role),
            command: Some(command),
            outcome: Some(ChangeOutcome::Unknown),
            detail: Some(&intended),
            ..AuditLine::default()
        };
        let mut guard = UnknownOutcomeGuard { audit: self, line: Some(line) };
        let result = change.await;
        guard.line = None;

        let error = result.as_ref().err();
        let outcome = ChangeOutcome::after(error, ChangeOutcome::Failed);
        let detail = (outcome != ChangeOutcome::Failed).then(|| describe(result.as_ref().ok()));
        self.write(AuditLine { outcome: Some(outcome), error, detail: detail.as_deref(), ..line });
        result
    }
}

impl Drop for UnknownOutcomeGuard<'_> {
    fn drop(&mut self) {
        if let Some(line) = self.line {
            self.audit.write(line);
        }
    }
}

impl Drop for SessionAudit {
    fn drop(&mut self) {
        self.roll_back_changes(None);
    }
}
