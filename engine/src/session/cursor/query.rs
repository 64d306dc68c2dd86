//! Opens the query of a cursor or portal: it gets its snapshot and its tables now, and computes its rows when they are
//! fetched.
//!
//! A portal is opened by a DECLARE without a name, so it takes the same way through planning, rights, gates and
//! retries.

use super::{CursorOrigin, CursorProgress};
use crate::error::Error;
use crate::session::statement::execution::{ExecuteMode, Execution};
use crate::session::{Prepared, QueryKind, Row, Session};
use quorate_exec::{CursorQuery, LockedRows, MemoryCharge, PlanRun, Program, enter_cursor_tables, held_tables};
use quorate_planner::catalog::TableId;
use quorate_planner::plan::DeclaredCursor;
use quorate_txn::Transaction;
use quorate_types::Value;
use std::sync::Arc;

/// The state that turns the rows of a query into those of its cursor.
#[derive(Debug)]
pub(in crate::session) struct CursorRows {
    pub(super) query: CursorQuery,
    locked: Option<LockedRows>,
    /// For a portal, whose client must not get the keys: the number of its columns.
    width: Option<usize>,
    /// For a portal: the keys of the last row that was fetched, unless the fetch has gone past it.
    pub(super) last_keys: Option<Row>,
    /// It was opened at Bind, and its measurement has to begin with its first Execute.
    is_unmeasured: bool,
    /// The charge for the parameters and the plan.
    _memory: MemoryCharge,
}

impl CursorRows {
    /// Leaves out the locked rows that the transaction has changed since they were computed. `is_past_end` says that
    /// the fetch has asked for more rows than were left.
    pub(in crate::session) fn pass_rows(
        &mut self,
        txn: Option<&Transaction>,
        rows: Vec<Row>,
        is_past_end: bool,
    ) -> Result<Vec<Row>, Error> {
        let mut kept = Vec::with_capacity(rows.len());
        for row in rows {
            match (&self.locked, txn) {
                (Some(locked), Some(txn)) if locked.are_changed(txn, &row)? => {}
                _ => kept.push(row),
            }
        }
        if let Some(width) = self.width {
            self.last_keys = if is_past_end { None } else { self.query.position_on(kept.last(), width).row_keys };
            kept.iter_mut().for_each(|row| row.truncate(width));
        }
        Ok(kept)
    }
}

impl Session {
    /// Opens a query, and computes up to `first_rows` of its rows.
    pub(super) async fn open_query(
        &mut self,
        declare: &DeclaredCursor,
        params: &[Value],
        first_rows: usize,
    ) -> Result<Execution, Error> {
        let DeclaredCursor { name, keys, locks, plan, .. } = declare;
        let program = Arc::new(Program::new(plan.clone())?);
        if self.is_read_only() {
            program.check_allowed_read_only()?;
        }
        let mut memory = self.memory.reserve("cursors");
        memory.charge(params, if program.footprint.is_charged() { 0 } else { program.footprint.bytes() })?;
        let mut run = PlanRun::new(program, self.env_with_snapshot(params.to_vec())?);
        run.env_mut().row_by_row = true;

        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let txn = txn.ok_or_else(|| Error::internal("no transaction is open"))?;
        let tables = enter_cursor_tables(txn, plan, run.env_mut()).await?;
        let query = CursorQuery {
            tables,
            keys: Some(keys[..].into()),
            locks: *locks,
            snapshot: run.env().snapshot,
            catalog: Some(run.env().facts.catalog.clone()),
        };
        let locked = LockedRows::of(&query, &run);
        let width = if name.is_empty() { plan.columns.as_ref().map(Vec::len) } else { None };
        let stream = self.register_cursor_stream(Box::new(run), query.tables.clone(), first_rows).await?;
        let is_unmeasured = name.is_empty() && first_rows == 0;
        let rows = CursorRows { query, locked, width, last_keys: None, is_unmeasured, _memory: memory };
        Ok(Execution::of_cursor(stream, rows))
    }

    /// Runs a [declaration](Session::declaration_for_portal). `first_rows` is the limit of the Execute that has come,
    /// or else 0.
    #[crate::boxed]
    pub(crate) async fn start_portal(
        &mut self,
        declaration: &Arc<Prepared>,
        params: Vec<Value>,
        first_rows: usize,
    ) -> Result<Execution, Error> {
        self.first_fetch_rows = first_rows;
        let execution = self.execute(declaration, params, ExecuteMode::Pipelined).await?;
        if first_rows == 0 {
            self.discard_measurement();
        }
        Ok(execution)
    }

    /// Shows and counts the query of a portal that was opened at Bind, when it gets its first Execute.
    pub(crate) fn measure_portal(&mut self, query: &Prepared, execution: &mut Execution) {
        if execution.cursor.as_mut().is_some_and(|rows| std::mem::take(&mut rows.is_unmeasured)) {
            self.begin_measurement(query);
            self.record_execution_start(execution);
        }
    }

    /// One attempt of [`Session::start_portal`].
    pub(in crate::session) async fn open_portal_query(
        &mut self,
        declare: &DeclaredCursor,
        params: &[Value],
    ) -> Result<Execution, Error> {
        if let Some(txn) = self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            txn.prepare_for_streaming().await?;
        }
        self.open_query(declare, params, self.first_fetch_rows).await
    }

    /// Notes the tables that a named portal holds from its start until it is closed.
    pub(crate) fn note_portal_tables(&mut self, name: &str) {
        let Some(portal) = self.cursors.get(name).filter(|portal| portal.query.tables.is_none()) else { return };
        let tables = match (&*portal.progress.lock(), &portal.origin) {
            (CursorProgress::Running(execution), _) if let Some(rows) = &execution.cursor => rows.query.tables.clone(),
            (_, CursorOrigin::Portal(Some(prepared)))
                if prepared.query == Some(QueryKind::Locking) && self.block.is_some() =>
            {
                self.generic_plan(prepared).ok().and_then(|planned| held_tables(&planned.program.plan))
            }
            _ => None,
        };
        if let Some(portal) = self.cursors.get_mut(name) {
            portal.query.tables = tables;
        }
    }

    /// Whether a cursor or a portal is open.
    pub(in crate::session) fn has_open_queries(&self) -> bool {
        !self.cursors.is_empty() || self.block.as_ref().is_some_and(|block| !block.streams.is_empty())
    }

    /// The tables of each open cursor and portal. The session knows the unnamed portal only by its stream.
    pub(in crate::session) fn tables_in_use(&self) -> Vec<Arc<[TableId]>> {
        let named = self.cursors.values().filter_map(|cursor| cursor.query.tables.clone());
        let streams = self.block.iter().flat_map(|block| block.streams.values());
        named.chain(streams.filter_map(|stream| stream.lock().tables.clone())).collect()
    }
}
