//! Cursors of SQL: DECLARE, FETCH, MOVE, CLOSE.
//!
//! ```text
//!  DECLARE c CURSOR FOR ...              a stream of the open transaction; ends with it
//!  DECLARE c CURSOR WITH HOLD FOR ...    all rows are read at once, and stay until CLOSE
//! ```

use super::declared::{Declared, declared};
use super::execution::Execution;
use super::prepared::describe;
use super::{ColumnDesc, CommandTag, Row, Session};
use crate::error::{Error, SqlState};
use crate::sql::types::Value;
use parking_lot::Mutex;
use quorate_exec::{MemoryCharge, Program, Run};
use quorate_planner::plan::Plan;
use std::sync::Arc;

/// Rows that one call takes from a cursor at a time.
const BATCH: usize = 1024;

/// A query whose rows are fetched by name.
pub(super) struct SqlCursor {
    /// Fetching has exclusive access and takes no lock. The mutex makes the session `Sync`, which expressions are not.
    execution: Mutex<Execution>,
    declared: Declared,
    /// It outlives its transaction.
    with_hold: bool,
    /// The transaction that made it.
    serial: u64,
}

impl Session {
    /// Opens a cursor (DECLARE).
    pub(super) async fn declare(
        &mut self,
        name: &str,
        hold: bool,
        plan: &Arc<Plan>,
        params: &[Value],
    ) -> Result<(), Error> {
        if !hold && self.block.as_ref().is_none_or(|block| block.alone) {
            let text = "DECLARE CURSOR can only be used in transaction blocks";
            return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
        }
        if self.cursors.contains_key(name) {
            return Err(Error::new(SqlState::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists")));
        }
        let columns = plan.columns.as_deref().map(describe);
        let run = Run::new(Arc::new(Program::new(plan.clone())?), self.env(params.to_vec())?);
        let stream = self.keep_stream(Box::new(run), None);
        let mut execution = Execution::of_stream(columns.clone(), stream);
        if hold {
            let (rows, memory) = self.rows_to_hold(&mut execution).await?;
            execution = Execution::with_rows(CommandTag::counted("SELECT", rows.len() as u64), columns, rows)
                .charged_to(memory);
        }
        let declared = declared(plan.columns.as_deref());
        let cursor = SqlCursor { execution: Mutex::new(execution), declared, with_hold: hold, serial: self.serial };
        self.cursors.insert(name.to_owned(), cursor);
        Ok(())
    }

    async fn rows_to_hold(&mut self, execution: &mut Execution) -> Result<(Vec<Row>, MemoryCharge), Error> {
        let (mut rows, mut memory) = (Vec::new(), self.memory.reserve("the rows of a cursor"));
        loop {
            let fetch = self.fetch(execution, BATCH).await?;
            memory
                .charge_rows(&fetch.rows)
                .map_err(|error| error.with_hint("Declare it WITHOUT HOLD, in a transaction."))?;
            rows.extend(fetch.rows);
            if fetch.done {
                return Ok((rows, memory));
            }
        }
    }

    /// FETCH and MOVE; `None`: all rows that are left.
    pub(super) async fn fetch_cursor(
        &mut self,
        name: &str,
        count: Option<u64>,
        skip: bool,
    ) -> Result<Execution, Error> {
        let mut cursor = self.cursors.remove(name).ok_or_else(|| no_cursor(name))?;
        let execution = cursor.execution.get_mut();
        let wanted = count.map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX));
        let (mut rows, mut passed) = (Vec::new(), 0);
        let mut memory = self.memory.reserve("the rows of a FETCH");
        while passed < wanted {
            let fetch = self.fetch(execution, BATCH.min(wanted - passed)).await?;
            passed += fetch.rows.len();
            if !skip {
                memory.charge_rows(&fetch.rows)?;
                rows.extend(fetch.rows);
            }
            if fetch.done {
                break;
            }
        }
        let columns = execution.columns().cloned().filter(|_| !skip);
        let declared = cursor.declared.clone();
        self.cursors.insert(name.to_owned(), cursor);
        let tag = CommandTag::counted(if skip { "MOVE" } else { "FETCH" }, passed as u64);
        let mut fetched = Execution::with_rows(tag, columns, rows).charged_to(memory);
        fetched.declared = declared;
        Ok(fetched)
    }

    /// CLOSE; `None` is ALL.
    pub(super) async fn close_cursor(&mut self, name: Option<&str>) -> Result<CommandTag, Error> {
        let (closed, tag) = match name {
            Some(name) => (vec![self.cursors.remove(name).ok_or_else(|| no_cursor(name))?], "CLOSE CURSOR"),
            None => (std::mem::take(&mut self.cursors).into_values().collect(), "CLOSE CURSOR ALL"),
        };
        for cursor in closed {
            self.close(cursor.execution.into_inner()).await?;
        }
        Ok(CommandTag::new(tag))
    }

    /// The columns of a cursor.
    pub fn cursor_columns(&self, name: &str) -> Option<Arc<[ColumnDesc]>> {
        self.cursors.get(name).and_then(|cursor| cursor.execution.lock().columns().cloned())
    }

    /// The declared types of a cursor's columns.
    pub(crate) fn cursor_declared(&self, name: &str) -> Declared {
        self.cursors.get(name)?.declared.clone()
    }

    /// The transaction has ended: so do its cursors, but for those that a committed one holds.
    pub(super) fn end_cursors(&mut self, committed: bool) {
        if !self.cursors.is_empty() {
            let serial = self.serial;
            self.cursors.retain(|_, cursor| cursor.with_hold && (committed || cursor.serial != serial));
        }
    }
}

fn no_cursor(name: &str) -> Error {
    Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}
