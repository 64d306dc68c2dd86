//! The texts with which a session has begun and ended transactions. Most drivers send them as text for every transaction,
//! even if they prepare all other statements.

use super::prepared::Prepared;
use quorate_planner::parser::{Statement, StatementKind};
use std::sync::Arc;

const MAX_CACHED_STATEMENTS: usize = 8;
const MAX_CACHED_TEXT_BYTES: usize = 128;

/// Parsed texts of a single BEGIN, COMMIT or ROLLBACK, the newest last.
#[derive(Default)]
pub(in crate::session) struct ControlStatementCache(Vec<Arc<Prepared>>);

impl ControlStatementCache {
    pub(super) fn get(&self, sql: &str) -> Option<&Arc<Prepared>> {
        self.0.iter().find(|known| *known.sql == *sql)
    }

    /// Keeps a text with these statements, if it is of that kind.
    pub(super) fn insert_if_control_statement(&mut self, sql: &str, statements: &[Statement]) {
        use StatementKind::{Begin, Commit, Rollback};
        if let [statement @ Statement { kind: Begin { .. } | Commit { .. } | Rollback { .. }, .. }] = statements
            && sql.len() <= MAX_CACHED_TEXT_BYTES
        {
            if self.0.len() == MAX_CACHED_STATEMENTS {
                self.0.remove(0);
            }
            self.0.push(Arc::new(Prepared::for_session_command(sql.into(), statement.clone(), None)));
        }
    }
}
