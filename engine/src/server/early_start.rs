//! The query of a portal sees the database as it was at Bind.
//!
//! ```text
//!   Bind [Describe] Execute     nothing comes between, so the query runs as any statement
//!   Bind ... anything else      it is opened as a cursor before that message
//!   Execute with a row limit    a query that locks rows is opened as a cursor, which locks those that are fetched
//! ```
//! Other statements run at their first Execute, to their end, as in PostgreSQL.

use super::connection::ClientConnection;
use super::extended::{ExtendedResult, StatementFailure};
use super::frontend;
use super::input::Frame;
use super::portal::ProtocolStatement;
use crate::error::Result;
use crate::session::{CursorProgress, ExecuteMode, Execution, Prepared, QueryKind, TransactionStatus};
use quorate_types::Value;

impl ClientConnection {
    /// Opens the query of the portal that has just been bound, unless the next message leaves that for later.
    #[crate::boxed]
    pub(super) async fn start_bound_portal(&mut self, next: &Frame) -> ExtendedResult {
        let Some(name) = self.names.just_bound.take() else { return Ok(()) };
        let is_in_block = self.session.transaction_status() != TransactionStatus::Idle;
        let may_wait = match next.kind {
            _ if self.skipping => return Ok(()),
            frontend::SYNC_TAG if !is_in_block => return Ok(()),
            frontend::EXECUTE_TAG => frontend::execute(&next.body).is_ok_and(|message| *message.portal == *name),
            frontend::DESCRIBE_TAG => true,
            // A statement that may still commit by itself keeps its retries.
            frontend::FLUSH_TAG => self.input.peek().is_some() || !is_in_block && !self.pipelined,
            _ => false,
        };
        if may_wait {
            self.names.just_bound = Some(name);
            return Ok(());
        }
        let Ok(portal) = self.names.portal(&name, &mut self.session) else { return Ok(()) };
        let statement = portal.statement.clone();
        let Some(query) = statement.prepared.as_ref().filter(|prepared| prepared.query.is_some()) else {
            return Ok(());
        };
        let CursorProgress::Bound(params) = portal.progress else { return Ok(()) };
        let params = std::mem::take(params);
        *portal.progress = CursorProgress::Taken;
        let started = self.start_as_cursor(&statement, query, params, 0).await;
        let execution = started.map_err(|error| StatementFailure { error, sql: Some(query.sql.clone()) })?;
        self.restore_portal_progress(&name, CursorProgress::Running(Box::new(execution)));
        Ok(())
    }

    /// Whether the first Execute of a portal must open a cursor. Drivers ask the unnamed portal for one row when they
    /// want no more.
    pub(super) fn needs_cursor(&self, query: &Prepared, name: &str, max_rows: usize, mode: ExecuteMode) -> bool {
        query.query == Some(QueryKind::Locking)
            && max_rows > usize::from(name.is_empty())
            && (mode != ExecuteMode::Autocommit || self.session.transaction_status() != TransactionStatus::Idle)
    }

    /// Opens the query of a statement, and computes up to `first_rows` of its rows.
    #[crate::boxed]
    pub(super) async fn start_as_cursor(
        &mut self,
        statement: &ProtocolStatement,
        query: &Prepared,
        params: Vec<Value>,
        first_rows: usize,
    ) -> Result<Execution> {
        let declaration = statement.declaration(query, &self.session)?;
        self.pipelined = true;
        let starting = self.session.start_portal(declaration, params, first_rows);
        self.input.run_cancelling_on_disconnect(&self.seat, starting).await
    }
}
