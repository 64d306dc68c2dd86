//! Statements by name: PREPARE and the wire protocol's Parse share one set of names.

use super::prepared::CachedPlan;
use crate::error::{Error, SqlState};
use crate::session::{Prepared, Session};
use quorate_exec::{CursorAndStatementLists, ListedStatement, wall_to_pg};
use quorate_types::budget::CHARGE_UNIT_BYTES;
use std::sync::Arc;

/// The number of small statements per session whose memory is not charged.
const MAX_UNCHARGED_STATEMENTS: usize = 1_000;

/// A statement that has a name.
pub(in crate::session) struct NamedStatement {
    prepared: Arc<Prepared>,
    created: i64,
    from_sql: bool,
    _memory: quorate_exec::MemoryCharge,
}

impl Session {
    /// Keeps a statement under a name, as PREPARE does.
    ///
    /// # Errors
    /// 42P05 if the name is taken.
    pub fn keep_statement(&mut self, name: &str, prepared: Arc<Prepared>) -> Result<(), Error> {
        self.add_named_statement(name, prepared, false)
    }

    pub(super) fn add_named_statement(
        &mut self,
        name: &str,
        prepared: Arc<Prepared>,
        from_sql: bool,
    ) -> Result<(), Error> {
        self.refuse_duplicate_name(name)?;
        let created = wall_to_pg(self.gateway.runtime.wall_clock_micros());
        // Drivers keep some hundred small statements, which sessions share.
        let is_counted = |bytes: &usize| *bytes >= CHARGE_UNIT_BYTES || self.prepared.len() >= MAX_UNCHARGED_STATEMENTS;
        let uncharged =
            prepared.memory_footprints().into_iter().filter(|part| !part.is_charged()).map(|part| part.bytes());
        let bytes = Some(uncharged.sum::<usize>() + size_of::<Prepared>()).filter(is_counted);
        let mut memory = self.memory.reserve("prepared statements");
        memory.grow(name.len() + bytes.unwrap_or(0))?;
        self.prepared.insert(name.to_owned(), NamedStatement { prepared, created, from_sql, _memory: memory });
        Ok(())
    }

    pub(super) fn refuse_duplicate_name(&self, name: &str) -> Result<(), Error> {
        if self.prepared.contains_key(name) {
            let message = format!("prepared statement \"{name}\" already exists");
            return Err(Error::new(SqlState::DUPLICATE_PREPARED_STATEMENT, message));
        }
        Ok(())
    }

    /// The statement kept under a name.
    pub fn kept_statement(&self, name: &str) -> Option<&Arc<Prepared>> {
        self.prepared.get(name).map(|named| &named.prepared)
    }

    /// Drops a statement, if it exists.
    pub fn forget_statement(&mut self, name: &str) {
        self.prepared.remove(name);
    }

    /// The cursors and statements that a plan may look at: in their views, by WHERE CURRENT OF, or before DDL.
    pub(super) fn session_lists_for(&self, planned: &CachedPlan) -> Option<Arc<CursorAndStatementLists>> {
        let may_write = || planned.program.plan.write_command_name().is_some() || planned.program.calls_routine();
        (planned.reads_lists || self.has_open_queries() && may_write()).then(|| self.session_lists(planned.reads_lists))
    }

    pub(in crate::session) fn session_lists(&self, with_statements: bool) -> Arc<CursorAndStatementLists> {
        let listed = |(name, named): (&String, &NamedStatement)| ListedStatement {
            name: name.clone(),
            statement: named.prepared.sql.clone(),
            created: named.created,
            parameters: named.prepared.parameters.clone(),
            from_sql: named.from_sql,
        };
        let statements = if with_statements { self.prepared.iter().map(listed).collect() } else { Vec::new() };
        let cursors = self.cursors.iter().map(|(name, cursor)| cursor.to_listed_cursor(name)).collect();
        Arc::new(CursorAndStatementLists { cursors, statements, tables_in_use: self.tables_in_use() })
    }
}
