//! `pg_partitioned_table` and `pg_inherits`.

use super::classes::number;
use super::indexes::vector;
use super::{SystemRows, int2, named_indexes, oid, text};
use crate::function::shown_stored;
use quorate_planner::catalog::{Table, system};
use quorate_types::{Type, Value};

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let push = match rows.name() {
        "pg_partitioned_table" => partitioned,
        "pg_inherits" => inherits,
        _ => return false,
    };
    rows.asked.relations(rows.env).tables.iter().for_each(|table| push(rows, table));
    true
}

fn partitioned(rows: &mut SystemRows<'_>, table: &Table) {
    let Some(partitioning) = &table.partitioning else { return };
    let keys = || partitioning.keys.iter();
    let expressions = keys().filter_map(|key| Some(shown_stored(rows.env, table, key.expression.as_ref()?, false)));
    let expressions = expressions.collect::<Vec<_>>().join(", ");
    rows.push([
        ("partrelid", oid(table.id.0)),
        ("partstrat", text(partitioning.strategy.name()[..1].to_lowercase())),
        ("partnatts", int2(partitioning.keys.len())),
        ("partdefid", oid(partitioning.default_partition().unwrap_or_default().0)),
        ("partattrs", vector(Type::Int2, keys().map(|key| Value::Int2(number(key.column))))),
        ("partclass", vector(Type::Oid, keys().map(|key| oid(system::btree_class(&key.ty))))),
        ("partcollation", vector(Type::Oid, keys().map(|key| oid(system::form(&key.ty).collation)))),
        ("partexprs", if expressions.is_empty() { Value::Null } else { text(expressions) }),
    ]);
}

fn inherits(rows: &mut SystemRows<'_>, table: &Table) {
    let indexes = named_indexes(table).filter_map(|index| Some((index.id.0, index.parent?.0)));
    for (own, parent) in table.partition_of.map(|parent| (table.id.0, parent.0)).into_iter().chain(indexes) {
        rows.push([
            ("inhrelid", oid(own)),
            ("inhparent", oid(parent)),
            ("inhseqno", Value::Int4(1)),
            ("inhdetachpending", Value::Bool(false)),
        ]);
    }
}
