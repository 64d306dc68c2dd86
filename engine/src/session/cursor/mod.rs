//! Cursors: those of DECLARE and the named portals of the protocol, which share their names.
//!
//! ```text
//!                made by   rows are computed       ends with
//!   cursor       DECLARE   when they are fetched   CLOSE, its transaction, ROLLBACK TO a savepoint before it
//!     WITH HOLD            the rest at COMMIT      CLOSE, or a rollback of its DECLARE
//!   portal       Bind      when they are fetched   as a cursor; outside a block, with Sync
//! ```
//! `query.rs` opens the query of either. `scroll.rs` keeps a cursor's position, and the rows that it needs to go back.

mod query;
mod scroll;

pub(super) use query::CursorRows;

use super::cancel::run_with_cancel_and_timeout;
use super::statement::declared::{DeclaredTypes, declared_types_of};
use super::statement::execution::{ExecuteMode, Execution};
use super::statement::prepared::describe_columns;
use super::{ColumnDesc, CommandTag, Prepared, Row, Session};
use crate::error::{Error, SqlState};
use parking_lot::Mutex;
use quorate_exec::{CursorQuery, ListedCursor, wall_to_pg};
use quorate_planner::parser::FetchDirection;
use quorate_planner::plan::DeclaredCursor;
use quorate_types::Value;
use scroll::{ScrollBuffer, TraversedRows};
use std::sync::Arc;

/// The progress of a portal's or cursor's statement.
#[derive(Debug)]
pub(crate) enum CursorProgress {
    /// Bound, not executed.
    Bound(Vec<Value>),
    /// Executed; rows are left.
    Running(Box<Execution>),
    /// Executed to its end, with this tag.
    Done(CommandTag),
    /// Being executed, or an error ended it.
    Taken,
}

/// The bytes charged for a cursor with its run.
const CURSOR_OVERHEAD_BYTES: usize = 4 << 10;

/// A statement whose rows are fetched by name.
pub(super) struct SqlCursor {
    /// Fetching has exclusive access and takes no lock. The mutex makes the session `Sync`, which expressions are not.
    progress: Mutex<CursorProgress>,
    scroll: ScrollBuffer,
    origin: CursorOrigin,
    columns: Option<Arc<[ColumnDesc]>>,
    declared: DeclaredTypes,
    /// Empty before a portal has begun, and once a cursor is held.
    query: CursorQuery,
    /// The cursor's serial number among the streams and savepoints of the session.
    number: u64,
    statement: Arc<str>,
    created: i64,
    /// The charge for the cursor itself, and for the parameters of a portal. A running query has its own.
    memory: quorate_exec::MemoryCharge,
}

enum CursorOrigin {
    /// Bind; `None` for a text without a statement.
    Portal(Option<Arc<Prepared>>),
    Declared,
    /// WITH HOLD, until its transaction commits.
    ToHold,
    Held,
}

impl SqlCursor {
    fn column_count(&self) -> usize {
        self.columns.as_ref().map_or(0, |columns| columns.len())
    }

    /// The cursor as `pg_cursors` and WHERE CURRENT OF see it.
    pub(super) fn to_listed_cursor(&self, name: &str) -> ListedCursor {
        let position = match (&self.origin, &*self.progress.lock()) {
            (CursorOrigin::Portal(_), CursorProgress::Running(execution)) if let Some(rows) = &execution.cursor => {
                rows.query.position_on(rows.last_keys.as_ref(), 0)
            }
            _ => self.query.position_on(self.scroll.current(), self.column_count()),
        };
        ListedCursor {
            name: name.to_owned(),
            statement: self.statement.clone(),
            is_holdable: matches!(self.origin, CursorOrigin::ToHold | CursorOrigin::Held),
            is_scrollable: self.scroll.can_go_back(),
            created: self.created,
            position,
        }
    }
}

impl Session {
    /// Creates a forward-only cursor without columns, if the name is free.
    fn new_cursor(&mut self, name: &str, origin: CursorOrigin, statement: Arc<str>) -> Result<SqlCursor, Error> {
        if self.cursors.contains_key(name) {
            return Err(Error::new(SqlState::DUPLICATE_CURSOR, format!("cursor \"{name}\" already exists")));
        }
        let mut memory = self.memory.reserve("cursors");
        memory.grow(CURSOR_OVERHEAD_BYTES + name.len())?;
        self.streams += 1;
        Ok(SqlCursor {
            memory,
            progress: Mutex::new(CursorProgress::Taken),
            scroll: ScrollBuffer::new(self, Some(false)),
            origin,
            columns: None,
            declared: None,
            query: CursorQuery::default(),
            number: self.streams,
            statement,
            created: wall_to_pg(self.gateway.runtime.wall_clock_micros()),
        })
    }

    /// Opens a cursor (DECLARE).
    pub(super) async fn declare(
        &mut self,
        declare: &DeclaredCursor,
        sql: Arc<str>,
        params: &[Value],
    ) -> Result<(), Error> {
        let DeclaredCursor { name, hold, scroll, plan, .. } = declare;
        if !hold && self.block.as_ref().is_none_or(|block| block.alone) {
            let text = "DECLARE CURSOR can only be used in transaction blocks";
            return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
        }
        let mut cursor =
            self.new_cursor(name, if *hold { CursorOrigin::ToHold } else { CursorOrigin::Declared }, sql)?;
        cursor.memory.grow(cursor.statement.len())?;
        let execution = self.open_query(declare, params, 0).await?;
        let cursor = SqlCursor {
            query: execution.cursor.as_ref().map(|rows| rows.query.clone()).unwrap_or_default(),
            progress: Mutex::new(CursorProgress::Running(Box::new(execution))),
            scroll: ScrollBuffer::new(self, *scroll),
            columns: plan.columns.as_deref().map(describe_columns),
            declared: declared_types_of(plan.columns.as_deref()),
            ..cursor
        };
        self.cursors.insert(name.clone(), cursor);
        Ok(())
    }

    /// Opens a named portal (Bind).
    pub(crate) fn open_portal(
        &mut self,
        name: &str,
        prepared: Option<Arc<Prepared>>,
        params: Vec<Value>,
    ) -> Result<(), Error> {
        let sql = prepared.as_ref().map(|prepared| prepared.sql.clone()).unwrap_or_default();
        let mut portal = self.new_cursor(name, CursorOrigin::Portal(prepared.clone()), sql)?;
        portal.memory.charge(&params, 0)?;
        portal.progress = Mutex::new(CursorProgress::Bound(params));
        if let Some(prepared) = prepared {
            (portal.columns, portal.declared) = (prepared.columns.clone(), prepared.declared.clone());
        }
        self.cursors.insert(name.to_owned(), portal);
        Ok(())
    }

    /// The progress of a named portal, for the listener to run it.
    pub(crate) fn portal_progress(&mut self, name: &str) -> Option<&mut CursorProgress> {
        let portal = self.cursors.get_mut(name).filter(|cursor| matches!(cursor.origin, CursorOrigin::Portal(_)))?;
        Some(portal.progress.get_mut())
    }

    /// Runs FETCH or MOVE. A cursor that fails is closed.
    #[crate::boxed]
    pub(crate) async fn fetch_cursor(
        &mut self,
        name: &str,
        direction: FetchDirection,
        skip: bool,
    ) -> Result<Execution, Error> {
        if !self.cursors.contains_key(name) {
            return self.fetch_routine_cursor(name, direction, skip).await;
        }
        let mut cursor = self.cursors.remove(name).ok_or_else(|| unknown_cursor_error(name))?;
        let rows = (!skip).then(|| (Vec::new(), self.memory.reserve("the rows of a FETCH")));
        let mut passed = TraversedRows { count: 0, rows };
        let mut source = self.take_cursor_execution(name, &mut cursor).await?;
        let went = cursor.scroll.go((self, &mut source), direction, &mut passed).await;
        *cursor.progress.get_mut() = CursorProgress::Running(source);
        let (width, columns, declared) = (cursor.column_count(), cursor.columns.clone(), cursor.declared.clone());
        if went.as_ref().err().is_none_or(|error| error.is(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE)) {
            self.cursors.insert(name.to_owned(), cursor);
        }
        went?;
        let Some((mut rows, memory)) = passed.rows else {
            return Ok(Execution::done(CommandTag::counted("MOVE", passed.count)));
        };
        rows.iter_mut().for_each(|row: &mut Row| row.truncate(width));
        let mut fetched = Execution::with_rows(CommandTag::counted("FETCH", passed.count), columns, rows);
        fetched.declared = declared;
        Ok(fetched.with_memory_charge(memory))
    }

    /// Runs FETCH or MOVE on a cursor that a routine has opened.
    async fn fetch_routine_cursor(
        &mut self,
        name: &str,
        direction: FetchDirection,
        skip: bool,
    ) -> Result<Execution, Error> {
        self.state.cursor_columns(name).ok_or_else(|| unknown_cursor_error(name))?;
        self.sync_lock_timeout();
        let (mut env, mut left) = (self.env(Vec::new())?, self.time_left());
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut()).ok_or_else(|| unknown_cursor_error(name))?;
        let fetched = {
            let fetching = std::pin::pin!(self.state.fetch(name, direction, txn, &mut env));
            run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut left, fetching).await
        };
        self.take_env_effects(&mut env);
        let rows = match fetched {
            Ok(rows) => rows,
            Err(error) => {
                let error = self.client_facing_error(error).await;
                self.handle_statement_failure(self.write_mark(), &error).await;
                return Err(error);
            }
        };
        if skip {
            return Ok(Execution::done(CommandTag::counted("MOVE", rows.len() as u64)));
        }
        let mut fetched =
            Execution::with_rows(CommandTag::counted("FETCH", rows.len() as u64), self.cursor_columns(name), rows);
        fetched.declared = self.cursor_declared_types(name);
        Ok(fetched)
    }

    /// Takes the statement out of a cursor, and gives it the running statement's remaining time. A portal's may have to
    /// be started first.
    async fn take_cursor_execution(&mut self, name: &str, cursor: &mut SqlCursor) -> Result<Box<Execution>, Error> {
        let source = match (std::mem::replace(cursor.progress.get_mut(), CursorProgress::Taken), &cursor.origin) {
            (CursorProgress::Running(execution), _) => execution,
            (CursorProgress::Done(tag), _) if cursor.columns.is_some() => Box::new(Execution::done(tag)),
            (CursorProgress::Bound(params), CursorOrigin::Portal(Some(prepared))) if cursor.columns.is_some() => {
                Box::new(self.execute(prepared, params, ExecuteMode::Pipelined).await?)
            }
            _ => {
                let message = format!("portal \"{name}\" cannot be run");
                return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
            }
        };
        self.sync_stream_deadline(&source);
        Ok(source)
    }

    /// Before a commit: reads the rest of the cursors WITH HOLD.
    pub(super) async fn hold_cursors(&mut self) -> Result<(), Error> {
        let waiting =
            |(name, cursor): (&String, &SqlCursor)| matches!(cursor.origin, CursorOrigin::ToHold).then(|| name.clone());
        for name in self.cursors.iter().filter_map(waiting).collect::<Vec<_>>() {
            if let Err(error) = self.hold_cursor(name).await {
                self.roll_back_if_open().await;
                return Err(error);
            }
        }
        Ok(())
    }

    #[crate::boxed]
    async fn hold_cursor(&mut self, name: String) -> Result<(), Error> {
        let Some(mut cursor) = self.cursors.remove(&name) else { return Ok(()) };
        self.renew_deadline();
        let mut source = self.take_cursor_execution(&name, &mut cursor).await?;
        cursor.scroll.read_all(self, &mut source).await.map_err(|error| match error.is(SqlState::OUT_OF_MEMORY) {
            true => error.with_hint("Declare it WITHOUT HOLD, in a transaction."),
            false => error,
        })?;
        // The query names the catalog of its transaction, which the cursor must not keep in memory.
        if let Some(rows) = &mut source.cursor {
            rows.query = CursorQuery::default();
        }
        *cursor.progress.get_mut() = CursorProgress::Running(source);
        cursor.query = CursorQuery::default();
        self.cursors.insert(name, cursor);
        Ok(())
    }

    /// CLOSE; `None` is ALL.
    #[crate::boxed]
    pub(crate) async fn close_cursor(&mut self, name: Option<&str>) -> Result<CommandTag, Error> {
        let of_routine = self.state.close_cursor(name);
        let (closed, tag) = match name {
            Some(name) if of_routine && !self.cursors.contains_key(name) => (Vec::new(), "CLOSE CURSOR"),
            Some(name) => (vec![self.cursors.remove(name).ok_or_else(|| unknown_cursor_error(name))?], "CLOSE CURSOR"),
            None => (std::mem::take(&mut self.cursors).into_values().collect(), "CLOSE CURSOR ALL"),
        };
        for cursor in closed {
            if let CursorProgress::Running(execution) = cursor.progress.into_inner() {
                self.close(*execution).await?;
            }
        }
        Ok(CommandTag::new(tag))
    }

    /// The columns of a cursor.
    pub fn cursor_columns(&self, name: &str) -> Option<Arc<[ColumnDesc]>> {
        match self.cursors.get(name) {
            Some(cursor) => cursor.columns.clone(),
            None => self.state.cursor_columns(name).as_deref().map(describe_columns),
        }
    }

    /// The declared types of a cursor's columns.
    pub(crate) fn cursor_declared_types(&self, name: &str) -> DeclaredTypes {
        match self.cursors.get(name) {
            Some(cursor) => cursor.declared.clone(),
            None => declared_types_of(self.state.cursor_columns(name).as_deref()),
        }
    }

    /// Closes the cursors of a transaction that has ended, except those WITH HOLD of a committed one. The listener
    /// closes the portals of an implicit transaction, since Parse and Bind run transactions of their own in between.
    pub(super) fn end_cursors(&mut self, committed: bool, was_block: bool) {
        self.cursors.retain(|_, cursor| match cursor.origin {
            CursorOrigin::ToHold if committed => {
                cursor.origin = CursorOrigin::Held;
                true
            }
            CursorOrigin::Held => true,
            CursorOrigin::Portal(_) => !was_block,
            CursorOrigin::ToHold | CursorOrigin::Declared => false,
        });
    }

    /// Ends the cursors and portals that came after a savepoint.
    pub(super) fn end_cursors_since(&mut self, number: u64) {
        self.cursors.retain(|_, cursor| cursor.number <= number);
    }
}

fn unknown_cursor_error(name: &str) -> Error {
    Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}
