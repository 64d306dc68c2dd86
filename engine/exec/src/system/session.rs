//! The cursors and prepared statements of the current session: `pg_cursors`, `pg_prepared_statements`, WHERE CURRENT
//! OF.

use super::{SystemRows, text};
use crate::Row;
use crate::eval::Env;
use quorate_planner::catalog::{TableId, system};
use quorate_planner::plan::{Plan, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// The lists of a session, as a statement that looks at them found them.
#[derive(Debug, Default)]
pub struct SessionLists {
    pub cursors: Vec<ListedCursor>,
    pub statements: Vec<ListedStatement>,
}

/// A cursor of DECLARE, or a named portal of the protocol.
#[derive(Clone, Debug)]
pub struct ListedCursor {
    pub name: String,
    pub statement: Arc<str>,
    pub is_holdable: bool,
    pub is_scrollable: bool,
    /// In microseconds since 2000.
    pub created: i64,
    /// The tables that its rows come from, each with the primary key of the current row if it is on one.
    pub keys: Vec<(TableId, Option<Row>)>,
}

/// A statement of PREPARE, or a named one of the protocol.
#[derive(Clone, Debug)]
pub struct ListedStatement {
    pub name: String,
    pub statement: Arc<str>,
    /// In microseconds since 2000.
    pub created: i64,
    pub parameters: Vec<Type>,
    pub from_sql: bool,
}

impl SessionLists {
    /// Whether a plan reads one of the two views.
    pub fn are_read_by(plan: &Plan) -> bool {
        let is_list = |id: u32| {
            system::by_oid(id).is_some_and(|table| matches!(table.name, "pg_cursors" | "pg_prepared_statements"))
        };
        plan.needs.iter().any(|need| matches!(need, RequiredPrivilege::Rows { relation, .. } if is_list(*relation)))
    }
}

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let Some(lists) = rows.env.facts.lists.as_deref() else { return false };
    match rows.name() {
        "pg_cursors" => lists.cursors.iter().for_each(|cursor| cursor_row(rows, cursor)),
        "pg_prepared_statements" => lists.statements.iter().for_each(|statement| statement_row(rows, statement)),
        _ => return false,
    }
    true
}

fn cursor_row(rows: &mut SystemRows<'_>, cursor: &ListedCursor) {
    rows.push([
        ("name", text(&cursor.name)),
        ("statement", text(&cursor.statement)),
        ("is_holdable", Value::Bool(cursor.is_holdable)),
        ("is_binary", Value::Bool(false)),
        ("is_scrollable", Value::Bool(cursor.is_scrollable)),
        ("creation_time", Value::Timestamptz(cursor.created)),
    ]);
}

fn statement_row(rows: &mut SystemRows<'_>, statement: &ListedStatement) {
    let types = statement.parameters.iter().map(|ty| Value::Oid(ty.oid())).collect();
    rows.push([
        ("name", text(&statement.name)),
        ("statement", text(&statement.statement)),
        ("prepare_time", Value::Timestamptz(statement.created)),
        ("parameter_types", Value::Array(Arc::new(Array::new(Type::Regtype, types)))),
        ("from_sql", Value::Bool(statement.from_sql)),
    ]);
}

/// One column of the primary key of the row of `table` that a cursor is on.
pub fn current_key(env: &Env, name: &str, table: TableId, place: usize) -> Result<Value> {
    if env.nesting.depth > 0 {
        return Err(Error::unsupported("WHERE CURRENT OF is not supported in a routine", "Name the row by its key."));
    }
    let mut cursors = env.facts.lists.iter().flat_map(|lists| &lists.cursors);
    let cursor = cursors.find(|cursor| cursor.name == name);
    let cursor =
        cursor.ok_or_else(|| Error::new(SqlState::INVALID_CURSOR_NAME, format!("cursor \"{name}\" does not exist")))?;
    let mut keys = cursor.keys.iter().filter(|(known, _)| *known == table);
    let wrong = match (keys.next(), keys.next()) {
        (Some((_, Some(key))), None) => return Ok(key.get(place).cloned().unwrap_or_default()),
        (Some((_, None)), None) => "is not positioned on a row".to_owned(),
        _ => {
            let table = env.facts.catalog.table(table).map_or("", |table| &table.name);
            format!("is not a simply updatable scan of table \"{table}\"")
        }
    };
    Err(Error::new(SqlState::INVALID_CURSOR_STATE, format!("cursor \"{name}\" {wrong}")))
}
