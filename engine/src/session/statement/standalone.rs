//! Statements that refuse a transaction block: VACUUM, CREATE DATABASE and the like.
//!
//! ```text
//!  alone                            runs
//!  in a block, in a longer text     25001
//!  in a pipeline                    the first one runs and commits at once; after others, 25001
//! ```

use super::execution::ExecuteMode;
use crate::error::{Error, SqlState};
use crate::session::Session;
use quorate_planner::parser::{DdlStatement, DiscardTarget, StatementKind};
use sqlparser::ast::Statement as Tree;

impl Session {
    /// The mode in which a statement runs: one that must stand alone commits by itself.
    pub(super) fn standalone_mode(&self, kind: &StatementKind, mode: ExecuteMode) -> Result<ExecuteMode, Error> {
        let Some(name) = standalone_statement_name(kind) else { return Ok(mode) };
        let place = match &self.block {
            Some(block) if block.failed => return Ok(mode),
            Some(block) if block.alone => return Ok(ExecuteMode::Autocommit),
            Some(block) if !block.explicit && mode == ExecuteMode::Pipelined => "be executed within a pipeline",
            None if mode != ExecuteMode::Text => return Ok(ExecuteMode::Autocommit),
            _ => "run inside a transaction block",
        };
        Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, format!("{name} cannot {place}")))
    }
}

/// The name of a statement that must stand alone; `None` for others.
fn standalone_statement_name(kind: &StatementKind) -> Option<&'static str> {
    match kind {
        StatementKind::Vacuum { analyze: false, .. } => Some("VACUUM"),
        StatementKind::Maintenance(what) => Some(what.tag()),
        StatementKind::Discard(DiscardTarget::All) => Some("DISCARD ALL"),
        StatementKind::CommitPrepared(_) => Some("COMMIT PREPARED"),
        StatementKind::RollbackPrepared(_) => Some("ROLLBACK PREPARED"),
        StatementKind::Definition(it) if matches!(**it, DdlStatement::DropDatabase { .. }) => Some("DROP DATABASE"),
        StatementKind::Definition(it) if matches!(**it, DdlStatement::Reindex { concurrently: true, .. }) => {
            Some("REINDEX CONCURRENTLY")
        }
        StatementKind::Definition(it) if let DdlStatement::ReindexAll(scope) = &**it => Some(scope.leading_keywords()),
        StatementKind::Definition(it) if matches!(**it, DdlStatement::Cluster { table: None, .. }) => Some("CLUSTER"),
        StatementKind::Sql(tree) => match &**tree {
            Tree::CreateIndex(index) if index.concurrently => Some("CREATE INDEX CONCURRENTLY"),
            _ => None,
        },
        _ => None,
    }
}
