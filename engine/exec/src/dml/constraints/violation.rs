//! Constraint violations in PostgreSQL's words.
//!
//! Invariant: a DETAIL shows only values of columns that the role of the statement may read now, and none under row security.

use super::exclusion::ExclusionViolation;
use crate::eval::Env;
use crate::function::partition::key_text;
use crate::function::{key_texts, key_types};
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{Column, Index, Table};
use quorate_planner::plan::ForeignKeyLink;
use quorate_types::error::{Error, SqlState};
use quorate_types::{Type, Value};

/// Longest text of one value in a DETAIL; PostgreSQL cuts at 64 bytes.
const MAX_DETAIL_VALUE_BYTES: usize = 64;

/// `null value in column ...`
pub fn not_null_error(env: &Env, table: &Table, column: &str, row: &[Value]) -> Error {
    let message =
        format!("null value in column \"{column}\" of relation \"{}\" violates not-null constraint", table.name);
    let error = with_table_name(env, table, Error::new(SqlState::NOT_NULL_VIOLATION, message)).with_column(column);
    with_failing_row(env, table, row, error)
}

/// `new row ... violates check constraint ...`
pub fn check(env: &Env, table: &Table, name: &str, row: &[Value]) -> Error {
    if let Some(column) = table.not_null_named(name) {
        return not_null_error(env, table, &column.name, row);
    }
    let message = format!("new row for relation \"{}\" violates check constraint \"{name}\"", table.name);
    let error = with_table_name(env, table, Error::new(SqlState::CHECK_VIOLATION, message)).with_constraint(name);
    with_failing_row(env, table, row, error)
}

/// `new row ... violates partition constraint`
pub fn partition_constraint_error(env: &Env, table: &Table, row: &[Value]) -> Error {
    let message = format!("new row for relation \"{}\" violates partition constraint", table.name);
    with_failing_row(env, table, row, with_table_name(env, table, Error::new(SqlState::CHECK_VIOLATION, message)))
}

/// `no partition of relation ... found for row`, which has this key.
pub fn no_partition_error(env: &Env, table: &Table, key: &[Value]) -> Error {
    let message = format!("no partition of relation \"{}\" found for row", table.name);
    let error = with_table_name(env, table, Error::new(SqlState::CHECK_VIOLATION, message));
    let Some(partitioning) = table.partitioning.as_ref().filter(|_| may_read_table(env, table)) else { return error };
    let names: Vec<String> = partitioning.keys.iter().map(|key| key_text(env, table, key)).collect();
    let values: Vec<String> =
        key.iter().zip(&partitioning.keys).map(|(value, key)| detail_value_text(env, value, &key.ty)).collect();
    error.with_detail(format!(
        "Partition key of the failing row contains ({}) = ({}).",
        names.join(", "),
        values.join(", ")
    ))
}

/// `new row violates check option for view ...`
pub fn check_option_error(env: &Env, table: &Table, view: &str, row: &[Value]) -> Error {
    let message = format!("new row violates check option for view \"{view}\"");
    with_failing_row(env, table, row, Error::new(SqlState::WITH_CHECK_OPTION_VIOLATION, message))
}

/// A value that could not be read again as one of its column's type.
pub fn wrong_type_error(env: &Env, table: &Table, column: &Column, value: &Value) -> Error {
    let (wanted, found) = (column.ty.sql_name(), Type::of(value).sql_name());
    let message = format!("column \"{}\" is of type {wanted} but its value is of type {found}", column.name);
    with_table_name(env, table, Error::new(SqlState::DATATYPE_MISMATCH, message)).with_column(column.name.clone())
}

/// `duplicate key value violates unique constraint ...`
pub fn unique_error(env: &Env, table: &Table, index: &Index, key: &[Value]) -> Error {
    let message = format!("duplicate key value violates unique constraint \"{}\"", index.name);
    let error = with_table_name(env, table, Error::new(SqlState::UNIQUE_VIOLATION, message))
        .with_constraint(index.name.clone());
    match index_key_detail(env, table, index, key) {
        Some(key) => error.with_detail(format!("{key} already exists.")),
        None => error,
    }
}

/// `conflicting key value violates exclusion constraint ...`
pub fn exclusion_error(env: &Env, table: &Table, index: &Index, breach: &ExclusionViolation) -> Error {
    let message = format!("conflicting key value violates exclusion constraint \"{}\"", index.name);
    let detail = conflicting_keys_detail(env, table, index, breach, "existing key");
    with_table_name(env, table, Error::new(SqlState::EXCLUSION_VIOLATION, message))
        .with_constraint(index.name.clone())
        .with_detail(detail.unwrap_or_else(|| "Key conflicts with existing key.".to_owned()))
}

/// `Key (a)=(1) conflicts with key (a)=(1).`, if the role may read the keys. `noun` names the other key.
pub fn conflicting_keys_detail(
    env: &Env,
    table: &Table,
    index: &Index,
    breach: &ExclusionViolation,
    noun: &str,
) -> Option<String> {
    let [own, other] = [&breach.own, &breach.other].map(|key| index_key_detail(env, table, index, key));
    Some(format!("{} conflicts with {}.", own?, other?.replacen("Key", noun, 1)))
}

/// `Key (a, b)=(1, 2)` for a key of an index, if the role may read it. An expression key may reveal any column.
pub fn index_key_detail(env: &Env, table: &Table, index: &Index, key: &[Value]) -> Option<String> {
    if index.expressions.is_empty() {
        return key_detail(env, table, table.key_positions(index).into_iter().zip(key));
    }
    let types = key_types(&env.facts.catalog, table, index);
    let values: Vec<String> = key.iter().zip(&types).map(|(value, ty)| detail_value_text(env, value, ty)).collect();
    let names = key_texts(env, table, index, true).join(", ");
    may_read_table(env, table).then(|| format!("Key ({names})=({})", values.join(", ")))
}

/// `insert or update on table ... violates foreign key constraint ...`
pub fn missing_parent_error(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Error {
    if key.iter().any(Value::is_null) {
        return child_violation_error(env, link)
            .with_detail("MATCH FULL does not allow mixing of null and nonnull key values.");
    }
    let key = key_detail(env, &link.child, link.child_columns.iter().copied().zip(key));
    let detail = format!("{} is not present in table \"{}\".", key.as_deref().unwrap_or("Key"), link.parent.name);
    child_violation_error(env, link).with_detail(detail)
}

fn child_violation_error(env: &Env, link: &ForeignKeyLink) -> Error {
    let (child, name) = (&link.child, &link.key.name);
    let message = format!("insert or update on table \"{}\" violates foreign key constraint \"{name}\"", child.name);
    with_table_name(env, child, Error::new(SqlState::FOREIGN_KEY_VIOLATION, message)).with_constraint(name.clone())
}

/// `update or delete on table ... violates foreign key constraint ... on table ...`
pub fn still_referenced_error(env: &Env, link: &ForeignKeyLink, key: &[Value]) -> Error {
    let (child, name) = (&link.child, &link.key.name);
    let message = format!(
        "update or delete on table \"{}\" violates foreign key constraint \"{name}\" on table \"{}\"",
        link.parent.name, child.name
    );
    let key = key_detail(env, &link.parent, link.parent_columns.iter().copied().zip(key));
    let detail = format!("{} is still referenced from table \"{}\".", key.as_deref().unwrap_or("Key"), child.name);
    with_table_name(env, child, Error::new(SqlState::FOREIGN_KEY_VIOLATION, message))
        .with_constraint(name.clone())
        .with_detail(detail)
}

/// `Key (a, b)=(1, 2)` for column positions and values, if the role may read all of them.
fn key_detail<'a>(env: &Env, table: &Table, key: impl Iterator<Item = (usize, &'a Value)>) -> Option<String> {
    let (mut names, mut values) = (Vec::new(), Vec::new());
    for (place, value) in key {
        let column = table.columns.get(place).filter(|column| may_read_column(env, table, column))?;
        names.push(column.name.as_str());
        values.push(detail_value_text(env, value, &column.ty));
    }
    Some(format!("Key ({})=({})", names.join(", "), values.join(", ")))
}

fn with_failing_row(env: &Env, table: &Table, row: &[Value], error: Error) -> Error {
    let (mut names, mut values) = (Vec::new(), Vec::new());
    for (place, column) in table.visible_columns().filter(|(_, column)| may_read_column(env, table, column)) {
        let mut text =
            if column.is_virtual { "virtual".to_owned() } else { detail_value_text(env, &row[place], &column.ty) };
        if text.len() > MAX_DETAIL_VALUE_BYTES {
            text.truncate(text.floor_char_boundary(MAX_DETAIL_VALUE_BYTES));
            text.push_str("...");
        }
        names.push(column.name.as_str());
        values.push(text);
    }
    let (names, values) = (names.join(", "), values.join(", "));
    if may_read_table(env, table) {
        error.with_detail(format!("Failing row contains ({values})."))
    } else if names.is_empty() {
        error
    } else {
        error.with_detail(format!("Failing row contains ({names}) = ({values})."))
    }
}

fn may_read_table(env: &Env, table: &Table) -> bool {
    let ((_, actor), catalog) = (env.statement_authority(), &env.facts.rights);
    let reads = |table: &Table| {
        !is_row_security_active(env, table)
            && actor.rights_on(catalog, ObjectClass::Table, table.id.0).has(Rights::SELECT)
    };
    reads(table) || catalog.ancestors(table).any(|above| reads(above))
}

fn may_read_column(env: &Env, table: &Table, column: &Column) -> bool {
    may_read_table(env, table)
        || !is_row_security_active(env, table)
            && env
                .statement_authority()
                .1
                .rights_on_column(&env.facts.rights, table.id.0, column.id)
                .has(Rights::SELECT)
}

fn is_row_security_active(env: &Env, table: &Table) -> bool {
    let newest = env.facts.rights.table(table.id);
    env.facts.rights.hides_rows(env.statement_authority().1, newest.map_or(table, |newest| newest))
}

fn detail_value_text(env: &Env, value: &Value, ty: &Type) -> String {
    if quorate_types::row::is_unread(value) {
        return "...".to_owned();
    }
    let mut text = if value.is_null() { "null".to_owned() } else { String::new() };
    value.write_text(ty, &env.types, &mut text);
    text
}

fn with_table_name(env: &Env, table: &Table, error: Error) -> Error {
    let schema = env.facts.catalog.schema_name(table.schema).unwrap_or_default();
    error.with_schema(schema).with_table(table.name.clone())
}
