//! `ON_ERROR_ROLLBACK`: a savepoint around each statement of a transaction block, so that an error undoes only that
//! statement.
//!
//! ```text
//!   afterwards the block      the shell
//!   has failed                rolls back to its savepoint, and releases it
//!   has ended                 does nothing
//!   is open                   releases its savepoint, unless the statement has set or removed savepoints itself
//! ```
//! Invariant: the shell never rolls back further than to the start of the statement that failed. Each savepoint that
//! may still exist has another name.

use crate::client::{PromptStatus, RowCollector, SqlError};
use crate::repl::copy::{CopyData, CopyOrigin};
use crate::repl::shell::Shell;
use crate::repl::split::{first_words, split_first_statement};

impl Shell {
    /// Calls `work`, which sends `sql`, under a savepoint if `ON_ERROR_ROLLBACK` asks for one.
    pub(in crate::repl) fn with_error_rollback(
        &mut self,
        sql: &str,
        work: &mut dyn FnMut(&mut Shell) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        if self.block_status() == PromptStatus::Idle {
            self.kept_savepoints = 0;
        }
        if self.block_status() != PromptStatus::Open || !self.wants_error_rollback() {
            return work(self);
        }
        let beginnings = statement_beginnings(sql);
        if beginnings.iter().any(sets_transaction_mode) {
            return work(self);
        }

        let name = format!("quorate_statement_{}", self.kept_savepoints);
        self.run_quietly(&format!("SAVEPOINT {name}"))?;
        let done = work(self);

        match self.block_status() {
            // A transaction that is beyond repair refuses this and stays failed. The statement's error says why.
            PromptStatus::Failed => drop(self.run_quietly(&format!("ROLLBACK TO {name}; RELEASE {name}"))),
            PromptStatus::Open if beginnings.iter().any(changes_savepoints) => self.kept_savepoints += 1,
            PromptStatus::Open => return done.and(self.run_quietly(&format!("RELEASE {name}"))),
            PromptStatus::Idle | PromptStatus::Unknown => {}
        }
        done
    }

    /// The status that the session reports; `Idle` if it is lost.
    fn block_status(&self) -> PromptStatus {
        let open = self.connection.as_ref().filter(|connection| !connection.is_closed());
        open.map_or(PromptStatus::Idle, |connection| connection.status())
    }

    fn run_quietly(&mut self, sql: &str) -> Result<(), SqlError> {
        self.run_to_completion(sql, &mut RowCollector::default(), &mut CopyData::new(CopyOrigin::StandardInput))
    }
}

/// The first words of each statement. A variable or `\gexec` may put several statements into one text.
fn statement_beginnings(mut sql: &str) -> Vec<[String; 3]> {
    let mut beginnings = Vec::new();
    while let Some(first) = split_first_statement(sql).filter(|first| first.command.is_none()) {
        beginnings.push(first_words(first.sql));
        sql = first.rest;
    }
    beginnings.push(first_words(sql));
    beginnings
}

/// Under a savepoint, an isolation level would be refused, and READ ONLY would end with the savepoint.
fn sets_transaction_mode([verb, second, third]: &[String; 3]) -> bool {
    let setting = if matches!(second.as_str(), "LOCAL" | "SESSION") { third } else { second };
    matches!(verb.as_str(), "BEGIN" | "START") || verb == "SET" && setting.starts_with("TRANSACTION")
}

fn changes_savepoints([verb, ..]: &[String; 3]) -> bool {
    matches!(verb.as_str(), "SAVEPOINT" | "RELEASE" | "ROLLBACK" | "ABORT" | "COMMIT" | "END")
}
