//! The cursors of PL/pgSQL. They belong to the transaction, so one routine may open what another, or the client, reads.
//! OPEN reads all rows.

use super::assign::fields_of;
use super::machine::Machine;
use super::portal::Portal;
use crate::Row;
use crate::memory::LISTED;
use crate::session_call::SessionState;
use quorate_planner::parser::Direction;
use quorate_planner::parser::plpgsql::{Source, SqlId, Target};
use quorate_planner::plan::OutputColumn;
use quorate_txn::Transaction;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use std::collections::BTreeMap;

/// Bytes of a cursor beside its name, columns and rows.
const CURSOR_BYTES: usize = 512;

/// The open cursors, by name.
#[derive(Default)]
pub(crate) struct Cursors {
    open: BTreeMap<String, Cursor>,
    /// The number of cursors that were ever opened.
    opened: u64,
}

struct Cursor {
    number: u64,
    portal: Portal,
    /// The number of the current row: 0 before the first, and the row count plus one after the last.
    position: i64,
}

impl Cursors {
    pub(crate) fn mark(&self) -> u64 {
        self.opened
    }

    pub(crate) fn close_since(&mut self, mark: u64) {
        if mark < self.opened {
            self.open.retain(|_, cursor| cursor.number <= mark);
        }
    }
}

impl Cursor {
    /// Moves; returns the number of rows that it has passed or landed on.
    fn go(&mut self, direction: Direction, txn: Option<&Transaction>) -> Result<u64> {
        let furthest = match direction {
            Direction::Rows(rows) | Direction::Relative(rows) => self.position.saturating_add(rows).max(0),
            Direction::Absolute(row) if row < 0 => i64::MAX,
            Direction::Absolute(row) => row,
        };
        self.portal.fetch_up_to(usize::try_from(furthest).unwrap_or(usize::MAX), txn)?;
        let (before, count) = (self.position, self.portal.rows.len() as i64);
        self.position = match direction {
            Direction::Rows(rows) | Direction::Relative(rows) => before.saturating_add(rows),
            Direction::Absolute(row) if row < 0 => row + count + 1,
            Direction::Absolute(row) => row,
        }
        .clamp(0, count + 1);
        Ok(match direction {
            Direction::Rows(rows) if rows > 0 => (self.position.min(count) - before).max(0) as u64,
            Direction::Rows(rows) if rows < 0 => (before - self.position.max(1)).max(0) as u64,
            _ => u64::from(self.current().is_some()),
        })
    }

    fn current(&self) -> Option<&Row> {
        self.portal.rows.get(usize::try_from(self.position - 1).ok()?)
    }
}

impl SessionState {
    /// The columns of a cursor that a routine has opened.
    pub fn cursor_columns(&self, name: &str) -> Option<Vec<OutputColumn>> {
        let column = |(name, ty): &(String, Type)| OutputColumn { name: name.clone(), ty: ty.clone(), origin: None };
        self.routines.cursors().open.get(name).map(|cursor| fields_of(&cursor.portal.ty).iter().map(column).collect())
    }

    /// The client's FETCH from such a cursor.
    pub fn fetch(&self, name: &str, direction: Direction, txn: Option<&Transaction>) -> Result<Option<Vec<Row>>> {
        let mut cursors = self.routines.cursors();
        let Some(cursor) = cursors.open.get_mut(name) else { return Ok(None) };
        let (before, count) = (cursor.position as usize, cursor.go(direction, txn)? as usize);
        Ok(Some(match direction {
            Direction::Rows(rows) if rows > 0 => cursor.portal.rows.iter().skip(before).take(count).cloned().collect(),
            Direction::Rows(rows) if rows < 0 => {
                cursor.portal.rows[..before.saturating_sub(1)].iter().rev().take(count).cloned().collect()
            }
            _ => cursor.current().cloned().into_iter().collect(),
        }))
    }

    /// The client's CLOSE of such a cursor, or of all. Returns whether there was any.
    pub fn close_cursor(&self, name: Option<&str>) -> bool {
        let open = &mut self.routines.cursors().open;
        let before = open.len();
        open.retain(|known, _| name.is_some_and(|name| name != known));
        open.len() < before
    }
}

fn unknown(name: &str) -> Error {
    Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist"))
}

impl Machine<'_, '_> {
    fn cursor_name(&self, slot: usize) -> Result<String> {
        self.env.params[slot].as_str().map(str::to_owned).ok_or_else(|| {
            let message = format!("cursor variable \"{}\" is null", self.instance.code.variables[slot].name);
            Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, message)
        })
    }

    pub(super) async fn open_cursor(&mut self, slot: usize, source: &Source) -> Result<()> {
        if self.instance.types[slot] != Type::Text {
            let message =
                format!("variable \"{}\" must be of type cursor or refcursor", self.instance.code.variables[slot].name);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        let mut portal = self.all_rows(source).await?;
        let state = self.env.facts.state.clone();
        let mut cursors = state.routines.cursors();
        let number = cursors.opened + 1;
        let name = self.cursor_name(slot).unwrap_or_else(|_| format!("<unnamed portal {number}>"));
        if cursors.open.contains_key(&name) {
            return Err(Error::new(SqlState::DUPLICATE_CURSOR, format!("cursor \"{name}\" already in use")));
        }
        portal.memory.grow(CURSOR_BYTES + name.len() + fields_of(&portal.ty).len() * LISTED)?;
        self.set(slot, Value::text(name.as_str()))?;
        cursors.opened = number;
        cursors.open.insert(name, Cursor { number, portal, position: 0 });
        Ok(())
    }

    /// FETCH and MOVE.
    pub(super) async fn fetch(
        &mut self,
        slot: usize,
        mut direction: Direction,
        count: Option<SqlId>,
        targets: &[Target],
    ) -> Result<()> {
        if let Some(count) = count {
            let null = || Error::new(SqlState::NULL_VALUE_NOT_ALLOWED, "relative or absolute cursor position is null");
            let count = self.value_as(count, &Type::Int4).await?.as_i64().ok_or_else(null)?;
            let (Direction::Rows(number) | Direction::Absolute(number) | Direction::Relative(number)) = &mut direction;
            *number *= count;
        }
        let (name, state) = (self.cursor_name(slot)?, self.env.facts.state.clone());
        let (passed, row, ty) = {
            let mut cursors = state.routines.cursors();
            let cursor = cursors.open.get_mut(&name).ok_or_else(|| unknown(&name))?;
            (cursor.go(direction, self.host.txn.as_deref())?, cursor.current().cloned(), cursor.portal.ty.clone())
        };
        self.frame.row_count = passed;
        self.set_found(passed > 0);
        self.store_row(targets, row, &ty)
    }

    pub(super) fn close_cursor(&mut self, slot: usize) -> Result<()> {
        let name = self.cursor_name(slot)?;
        self.env.facts.state.routines.cursors().open.remove(&name).map(drop).ok_or_else(|| unknown(&name))
    }
}
