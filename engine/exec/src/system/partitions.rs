//! `pg_partitioned_table` and `pg_inherits`.

use super::classes::attribute_number;
use super::indexes::catalog_vector;
use super::{SystemRows, int2, named_indexes, oid, text};
use crate::function::stored_sql_text;
use quorate_planner::catalog::{Table, system};
use quorate_types::{Type, Value};

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let push = match rows.name() {
        "pg_partitioned_table" => add_partitioned_table_row,
        "pg_inherits" => add_inherits_rows,
        _ => return false,
    };
    rows.asked.relations(rows.env).tables.iter().for_each(|table| push(rows, table));
    true
}

fn add_partitioned_table_row(rows: &mut SystemRows<'_>, table: &Table) {
    let Some(partitioning) = &table.partitioning else { return };
    let keys = || partitioning.keys.iter();
    let expressions = keys().filter_map(|key| Some(stored_sql_text(rows.env, table, key.expression.as_ref()?, false)));
    let expressions = expressions.collect::<Vec<_>>().join(", ");
    rows.push([
        ("partrelid", oid(table.id.0)),
        ("partstrat", text(partitioning.strategy.name()[..1].to_lowercase())),
        ("partnatts", int2(partitioning.keys.len())),
        ("partdefid", oid(partitioning.default_partition().unwrap_or_default().0)),
        ("partattrs", catalog_vector(Type::Int2, keys().map(|key| Value::Int2(attribute_number(key.column))))),
        ("partclass", catalog_vector(Type::Oid, keys().map(|key| oid(system::btree_class(&key.ty))))),
        (
            "partcollation",
            catalog_vector(Type::Oid, keys().map(|key| oid(system::type_storage_info(&key.ty).collation))),
        ),
        ("partexprs", if expressions.is_empty() { Value::Null } else { text(expressions) }),
    ]);
}

fn add_inherits_rows(rows: &mut SystemRows<'_>, table: &Table) {
    let indexes = named_indexes(table).filter_map(|index| Some((index.oid(), index.parent?.0)));
    for (own, parent) in table.partition_of.map(|parent| (table.id.0, parent.0)).into_iter().chain(indexes) {
        rows.push([
            ("inhrelid", oid(own)),
            ("inhparent", oid(parent)),
            ("inhseqno", Value::Int4(1)),
            ("inhdetachpending", Value::Bool(false)),
        ]);
    }
}
