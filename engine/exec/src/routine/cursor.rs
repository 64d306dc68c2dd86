//! The cursors of PL/pgSQL. They belong to the transaction, so one routine may open what another, or the client, reads.

use super::assign::fields_of;
use super::interpreter::Interpreter;
use super::portal::RoutinePortal;
use crate::Row;
use crate::eval::{CallTransaction, Env};
use crate::memory::LIST_ROW_OVERHEAD;
use crate::state::lists::CursorPosition;
use crate::state::session::SessionState;
use quorate_planner::catalog::TableId;
use quorate_planner::parser::FetchDirection;
use quorate_planner::parser::plpgsql::{AssignmentTarget, EmbeddedSqlId, EmbeddedSqlKind, RowSource};
use quorate_planner::plan::OutputColumn;
use quorate_txn::Transaction;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

/// Bytes of a cursor beside its name, columns and rows.
const CURSOR_OVERHEAD_BYTES: usize = 512;

/// The open cursors of a transaction.
#[derive(Default)]
pub(super) struct TransactionCursors {
    open: OpenCursors,
    /// Those that were open before the first call of the outermost statement.
    before: Option<OpenCursors>,
    /// The number of cursors that were ever opened.
    opened: u64,
    /// The portals of the loops that have begun in this transaction, the innermost last. Each ends with its loop.
    loops: Vec<Weak<RoutinePortal>>,
}

/// Cursors by name, with their positions. A change copies them while a statement keeps the earlier ones for its restart.
#[derive(Clone, Default, quorate_derive::SendSync)]
pub(super) struct OpenCursors(Arc<BTreeMap<String, Cursor>>);

#[derive(Clone)]
struct Cursor {
    number: u64,
    portal: Arc<RoutinePortal>,
    /// The number of the current row: 0 before the first, and the row count plus one after the last.
    position: i64,
}

impl TransactionCursors {
    pub(super) fn savepoint_mark(&self) -> u64 {
        self.opened
    }

    pub(super) fn close_since(&mut self, mark: u64) {
        if mark < self.opened {
            self.cursors_mut().retain(|_, cursor| cursor.number <= mark);
        }
    }

    pub(super) fn add_loop(&mut self, portal: &Arc<RoutinePortal>) {
        self.loops.retain(|known| known.strong_count() > 0);
        self.loops.push(Arc::downgrade(portal));
    }

    pub(super) fn position(&self, name: &str) -> Option<CursorPosition> {
        let mut loops = self.loops.iter().rev().filter_map(Weak::upgrade);
        match loops.find(|portal| portal.loop_cursor.as_deref() == Some(name)) {
            Some(portal) => Some(portal.position_on(portal.loop_position.load(Ordering::Relaxed))),
            None => self.open.0.get(name).map(|cursor| cursor.portal.position_on(cursor.position as usize)),
        }
    }

    pub(super) fn tables_in_use(&self) -> Vec<Arc<[TableId]>> {
        let cursors = self.open.0.values().map(|cursor| cursor.portal.clone());
        let portals = cursors.chain(self.loops.iter().filter_map(Weak::upgrade));
        portals.filter_map(|portal| portal.query.tables.clone()).collect()
    }

    pub(super) fn close_all(&mut self) {
        self.loops.clear();
        if self.opened > 0 {
            self.before = None;
            self.cursors_mut().clear();
        }
    }

    /// Remembers the open cursors for a restart of the outermost statement. Returns whether there are any.
    pub(super) fn begin_statement(&mut self) -> bool {
        self.before = self.save();
        self.before.is_some()
    }

    pub(super) fn restart_statement(&mut self) {
        let before = self.before.take();
        self.restore(before);
    }

    /// The open cursors, if there are any.
    pub(super) fn save(&self) -> Option<OpenCursors> {
        (!self.open.0.is_empty()).then(|| self.open.clone())
    }

    pub(super) fn restore(&mut self, saved: Option<OpenCursors>) {
        if let Some(saved) = saved {
            self.open = saved;
        }
    }

    fn get(&self, name: &str) -> Option<Cursor> {
        self.open.0.get(name).cloned()
    }

    fn cursors_mut(&mut self) -> &mut BTreeMap<String, Cursor> {
        Arc::make_mut(&mut self.open.0)
    }

    /// Keeps the position of a cursor that has moved, unless its own query has closed it.
    fn save_position(&mut self, name: &str, cursor: &Cursor) {
        if let Some(known) = self.cursors_mut().get_mut(name).filter(|known| known.number == cursor.number) {
            known.position = cursor.position;
        }
    }
}

impl Cursor {
    /// The number of rows that must be fetched before a move.
    fn rows_needed_for(&self, direction: FetchDirection) -> usize {
        let furthest = match direction {
            FetchDirection::Rows(rows) | FetchDirection::Relative(rows) => self.position.saturating_add(rows).max(0),
            FetchDirection::Absolute(row) if row < 0 => i64::MAX,
            FetchDirection::Absolute(row) => row,
        };
        usize::try_from(furthest).unwrap_or(usize::MAX)
    }

    /// Moves among the fetched rows; returns the number of rows that it has passed or landed on.
    fn move_position(&mut self, direction: FetchDirection) -> u64 {
        let before = self.position;
        let count = self.portal.row_count() as i64;
        self.position = match direction {
            FetchDirection::Rows(rows) | FetchDirection::Relative(rows) => before.saturating_add(rows),
            FetchDirection::Absolute(row) if row < 0 => row + count + 1,
            FetchDirection::Absolute(row) => row,
        }
        .clamp(0, count + 1);
        match direction {
            FetchDirection::Rows(rows) if rows > 0 => (self.position.min(count) - before).max(0) as u64,
            FetchDirection::Rows(rows) if rows < 0 => (before - self.position.max(1)).max(0) as u64,
            _ => u64::from((1..=count).contains(&self.position)),
        }
    }

    fn current(&self) -> Option<Row> {
        self.portal.row(self.position as usize)
    }
}

impl SessionState {
    /// The columns of a cursor that a routine has opened.
    pub fn cursor_columns(&self, name: &str) -> Option<Vec<OutputColumn>> {
        let column = |(name, ty): &(String, Type)| OutputColumn { name: name.clone(), ty: ty.clone(), origin: None };
        self.routines().cursors().get(name).map(|cursor| fields_of(&cursor.portal.ty).iter().map(column).collect())
    }

    /// The client's FETCH from such a cursor. `env` receives the effects of the cursor's query.
    ///
    /// # Errors
    /// 34000 if there is no such cursor, and those of its query.
    #[crate::boxed]
    pub async fn fetch(
        &self,
        name: &str,
        direction: FetchDirection,
        txn: &mut Transaction,
        env: &mut Env,
    ) -> Result<Vec<Row>> {
        let mut cursor = self.routines().cursors().get(name).ok_or_else(|| undefined_cursor_error(name))?;
        let mut host = CallTransaction { txn: Some(txn), client: &self.client };
        cursor.portal.fetch_up_to(cursor.rows_needed_for(direction), &mut host, env).await?;
        let (before, count) = (cursor.position as usize, cursor.move_position(direction) as usize);
        self.routines().cursors().save_position(name, &cursor);
        let rows = match direction {
            FetchDirection::Rows(rows) if rows > 0 => {
                (before + 1..=before + count).filter_map(|number| cursor.portal.row(number)).collect()
            }
            FetchDirection::Rows(rows) if rows < 0 => {
                (1..before).rev().take(count).filter_map(|number| cursor.portal.row(number)).collect()
            }
            _ => cursor.current().into_iter().collect(),
        };
        Ok(rows)
    }

    /// A position among the cursors that routines open, for a savepoint.
    pub fn cursor_mark(&self) -> u64 {
        self.routines.cursor_mark()
    }

    /// Closes the cursors that routines have opened since a mark.
    pub fn close_cursors_since(&self, mark: u64) {
        self.routines.close_cursors_since(mark);
    }

    /// The client's CLOSE of such a cursor, or of all. Returns whether there was any.
    pub fn close_cursor(&self, name: Option<&str>) -> bool {
        let mut cursors = self.routines().cursors();
        cursors.before = None;
        let open = cursors.cursors_mut();
        let before = open.len();
        open.retain(|known, _| name.is_some_and(|name| name != known));
        open.len() < before
    }
}

fn undefined_cursor_error(name: &str) -> Error {
    Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}

impl Interpreter<'_, '_> {
    fn cursor_name(&self, slot: usize) -> Result<String> {
        self.env.params[slot].as_str().map(str::to_owned).ok_or_else(|| {
            let message = format!("cursor variable \"{}\" is null", self.instance.code.variables[slot].name);
            Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message)
        })
    }

    pub(super) async fn open_cursor(&mut self, slot: usize, source: &RowSource) -> Result<()> {
        if self.instance.types[slot] != Type::Text {
            let message =
                format!("variable \"{}\" must be of type cursor or refcursor", self.instance.code.variables[slot].name);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        let portal = Arc::new(self.open_portal(source, EmbeddedSqlKind::Cursor).await?);
        let state = self.env.facts.state.clone();
        let mut cursors = state.routines().cursors();
        let number = cursors.opened + 1;
        let name = self.cursor_name(slot).unwrap_or_else(|_| format!("<unnamed portal {number}>"));
        if cursors.get(&name).is_some() {
            return Err(Error::new(SqlState::DUPLICATE_CURSOR, format!("cursor \"{name}\" already in use")));
        }
        portal.charge(CURSOR_OVERHEAD_BYTES + name.len() + fields_of(&portal.ty).len() * LIST_ROW_OVERHEAD)?;
        self.set(slot, Value::text(name.as_str()))?;
        cursors.opened = number;
        cursors.cursors_mut().insert(name, Cursor { number, portal, position: 0 });
        Ok(())
    }

    /// FETCH and MOVE.
    pub(super) async fn fetch(
        &mut self,
        slot: usize,
        mut direction: FetchDirection,
        count: Option<EmbeddedSqlId>,
        targets: &[AssignmentTarget],
    ) -> Result<()> {
        if let Some(count) = count {
            let null = || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "relative or absolute cursor position is null");
            let count = self.value_as(count, &Type::Int4).await?.as_i64().ok_or_else(null)?;
            let (FetchDirection::Rows(number) | FetchDirection::Absolute(number) | FetchDirection::Relative(number)) =
                &mut direction;
            *number *= count;
        }
        let (name, state) = (self.cursor_name(slot)?, self.env.facts.state.clone());
        let mut cursor = state.routines().cursors().get(&name).ok_or_else(|| undefined_cursor_error(&name))?;
        self.fill_portal(&cursor.portal, cursor.rows_needed_for(direction)).await?;
        let passed = cursor.move_position(direction);
        state.routines().cursors().save_position(&name, &cursor);
        self.frame.row_count = passed;
        self.set_found(passed > 0);
        self.store_row(targets, cursor.current(), &cursor.portal.ty)
    }

    pub(super) fn close_cursor(&mut self, slot: usize) -> Result<()> {
        let name = self.cursor_name(slot)?;
        self.env
            .facts
            .state
            .routines()
            .cursors()
            .cursors_mut()
            .remove(&name)
            .map(drop)
            .ok_or_else(|| undefined_cursor_error(&name))
    }
}
