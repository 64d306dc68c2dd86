//! The cursors and prepared statements of the current session: `pg_cursors` and `pg_prepared_statements`.

use super::{SystemRows, text};
use crate::state::lists::{ListedCursor, ListedStatement};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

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
