//! The counters of work that Quorate never does: it has no archiver, no checkpoints of a buffer pool and no standby.

use crate::Row;
use crate::eval::Env;
use crate::system::{SystemRows, oid, text};
use quorate_types::error::{Error, Result};
use quorate_types::{Type, Value};

pub fn fill_archiver_stats(rows: &mut SystemRows<'_>, (): ()) {
    let since = Value::Timestamptz(rows.env.facts.started);
    rows.push([("archived_count", Value::Int8(0)), ("failed_count", Value::Int8(0)), ("stats_reset", since)]);
}

/// The only row of a view of counters and `stats_reset`.
pub fn fill_zero_counters(rows: &mut SystemRows<'_>, (): ()) {
    let zero = |(_, ty): &(&str, Type)| match ty {
        Type::Int4 => Value::Int4(0),
        Type::Int8 => Value::Int8(0),
        Type::Float8 => Value::Float8(0.0),
        _ => Value::Timestamptz(rows.env.facts.started),
    };
    let row: Row = rows.asked.table.columns.iter().map(zero).collect();
    rows.push_full_row(&row);
}

/// These are conflicts with the recovery of a standby.
pub fn fill_recovery_conflicts(rows: &mut SystemRows<'_>, (): ()) {
    for database in rows.env.facts.catalog.databases() {
        let mut row = vec![oid(database.id.0), text(&database.name)];
        row.resize(rows.asked.table.columns.len(), Value::Int8(0));
        rows.push_full_row(&row);
    }
}

/// Calls are not counted. No rows are the truth only while the session does not ask for them to be.
pub fn function_stats_rows(env: &Env) -> Result<Vec<Row>> {
    if env.settings.get("track_functions") == Some("none") {
        return Ok(Vec::new());
    }
    Err(Error::unsupported(
        "counting the calls of functions is not supported",
        "Set track_functions to none, and read pg_stat_statements.",
    ))
}
