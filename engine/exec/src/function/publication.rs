//! Functions that describe publications and replica identities, and the forms of column lists and row filters in the
//! system tables.

use super::stored_sql_text;
use crate::eval::{Env, SessionFunctionCall};
use quorate_function::value::text_value;
use quorate_planner::binder::ExpressionToDeparse;
use quorate_planner::catalog::publication::{ListedTable, PublishedTableRef};
use quorate_planner::catalog::{Table, TableId};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// `pg_get_publication_tables`
pub(crate) fn publication_tables(call: &SessionFunctionCall<'_>) -> Result<Value> {
    let (facts, name) = (&call.env.facts, call.text(0));
    let Some(publication) = facts.catalog.publication(facts.database_id, name) else {
        return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("publication \"{name}\" does not exist")));
    };
    let row = |PublishedTableRef { table, entry }: PublishedTableRef<'_>| {
        let columns = entry.map_or(Value::Null, column_numbers);
        let filter = entry.map_or(Value::Null, |entry| stored_row_filter(call.env, table, entry));
        Value::Record(Arc::new([Value::Oid(table.id.0), columns, filter]))
    };
    Ok(Value::Array(Arc::new(Array::new(Type::Record, facts.catalog.published_tables(publication).map(row).collect()))))
}

/// `pg_relation_is_publishable`
pub(crate) fn is_publishable(call: &SessionFunctionCall<'_>, relation: u32) -> Value {
    let catalog = &call.env.facts.catalog;
    let is_publishable = catalog.table(TableId(relation)).is_some_and(|table| catalog.is_publishable(table));
    catalog.listed_relation(relation).map(|_| is_publishable).into()
}

/// `pg_get_replica_identity_index`
pub(crate) fn identity_index(call: &SessionFunctionCall<'_>, table: u32) -> Value {
    let catalog = &call.env.facts.catalog;
    let index = catalog.table(TableId(table)).and_then(|table| catalog.replica_identity(table).index(table));
    index.map_or(Value::Null, |index| Value::Oid(index.oid()))
}

/// The column list as an `int2vector`; NULL without one.
pub fn column_numbers(entry: &ListedTable) -> Value {
    let numbers: Vec<Value> = entry.columns.iter().map(|id| Value::Int2(id.0 as i16)).collect();
    if numbers.is_empty() { Value::Null } else { Value::Array(Arc::new(Array::with_lower(Type::Int2, numbers, 0))) }
}

/// The row filter in a form that `pg_get_expr` can print; NULL without one.
pub fn stored_row_filter(env: &Env, table: &Table, entry: &ListedTable) -> Value {
    let Some(filter) = &entry.filter else { return Value::Null };
    match filter.sql(&env.facts.catalog, env.facts.database_id, Some(table)) {
        kept if ExpressionToDeparse::can_deparse_twice(&kept) => text_value(stored_sql_text(env, table, filter, false)),
        kept => text_value(kept.into_owned()),
    }
}
