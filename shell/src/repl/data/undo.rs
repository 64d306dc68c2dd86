//! Keeps `UNDO LAST TRANSACTION` at the user's last commit, when the shell has loaded a file in a commit of its own since.

use crate::client::{PromptStatus, SqlError};
use crate::repl::lex::{TokenKind, tokenize};
use crate::repl::shell::Shell;
use crate::repl::split::first_words;

/// The IDs of the newest commit that has loaded a file, and of the user's last one before it.
#[derive(Clone, Copy)]
pub(super) struct HiddenCommit {
    load: u64,
    user: u64,
}

impl Shell {
    /// Calls `load`, and notes the commit that it hides.
    pub(super) fn with_hidden_commit(
        &mut self,
        load: &mut dyn FnMut(&mut Shell) -> Result<(), SqlError>,
    ) -> Result<(), SqlError> {
        // In a block, the load is part of the user's commit.
        if self.status() != PromptStatus::Idle {
            return load(self);
        }
        let user = self.last_commit_id().map(|last| self.hidden_by(last).unwrap_or(last));
        load(self)?;
        self.files.hidden_commit = user.zip(self.last_commit_id()).map(|(user, load)| HiddenCommit { load, user });
        Ok(())
    }

    /// `UNDO LAST TRANSACTION` with the ID of the user's commit, if a load has followed that; `None` for other statements.
    pub(super) fn undo_by_id(&mut self, sql: &str) -> Option<String> {
        if self.files.hidden_commit.is_none() || first_words(sql) != ["UNDO", "LAST", "TRANSACTION"] {
            return None;
        }
        let last = self.last_commit_id()?;
        let end = tokenize(sql).filter(|token| token.token == TokenKind::Word).nth(2)?.end;
        Some(format!("UNDO TRANSACTION {}{}", self.hidden_by(last)?, &sql[end..]))
    }

    fn hidden_by(&self, commit: u64) -> Option<u64> {
        self.files.hidden_commit.filter(|hidden| hidden.load == commit).map(|hidden| hidden.user)
    }

    fn last_commit_id(&mut self) -> Option<u64> {
        self.query_value("SELECT quorate.last_commit_id()::pg_catalog.text AS last").ok()??.parse().ok()
    }
}
