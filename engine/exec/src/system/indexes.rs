//! `pg_index` and `pg_constraint`.

use super::classes::attribute_number;
use super::{SystemRows, char_value, int2, named_indexes, oid, text};
use crate::function::{columns_of_check, key_types, stored_sql_text};
use quorate_planner::binder::ExpressionToDeparse;
use quorate_planner::catalog::{
    ColumnId, Deferrability, ForeignKey, ForeignKeyRule, Index, IndexColumn, ReplicaIdentity, StoredSql, Table, system,
};
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    match rows.name() {
        "pg_index" => rows.asked.relations(rows.env).tables.iter().for_each(|table| add_index_rows(rows, table)),
        "pg_constraint" => {
            rows.asked.relations(rows.env).tables.iter().for_each(|table| add_constraint_rows(rows, table))
        }
        _ => return false,
    }
    true
}

/// An `int2vector` or `oidvector`.
pub fn catalog_vector(ty: Type, values: impl Iterator<Item = Value>) -> Value {
    Value::Array(Arc::new(Array::with_lower(ty, values.collect(), 0)))
}

fn add_index_rows(rows: &mut SystemRows<'_>, table: &Table) {
    let catalog = &rows.env.facts.catalog;
    let is_by_index = table.identity == ReplicaIdentity::Index
        && catalog.table(table.id).is_some_and(|table| catalog.replica_identity(table) == ReplicaIdentity::Index);
    for index in named_indexes(table) {
        let types = key_types(&rows.env.facts.catalog, table, index);
        // Bit 0 is DESC, bit 1 is NULLS FIRST.
        let options =
            index.columns.iter().map(|key| Value::Int2(i16::from(key.descending) | i16::from(key.nulls_first()) << 1));
        let class =
            |(key, ty): (&IndexColumn, &Type)| oid(if key.class == 0 { system::btree_class(ty) } else { key.class });
        let collation = |(key, ty): (&IndexColumn, &Type)| {
            oid(if key.collate { key.collation } else { system::type_storage_info(ty).collation })
        };
        let numbers = index.columns.iter().map(|key| key.column).chain(index.include.iter().copied());
        let shown =
            |stored: &StoredSql| match stored.sql(&rows.env.facts.catalog, rows.env.facts.database_id, Some(table)) {
                kept if ExpressionToDeparse::can_deparse_twice(&kept) => {
                    stored_sql_text(rows.env, table, stored, false)
                }
                kept => kept.to_string(),
            };
        // `pg_get_expr` shows a single expression again, and a list as it is.
        let expressions: Vec<String> = match &index.expressions[..] {
            [key] => vec![shown(&key.sql)],
            keys => keys.iter().map(|key| stored_sql_text(rows.env, table, &key.sql, false)).collect(),
        };
        let predicate = index.predicate.as_ref().map_or(Value::Null, |stored| text(shown(stored)));
        rows.push([
            ("indexrelid", oid(index.oid())),
            ("indrelid", oid(table.id.0)),
            ("indnatts", int2(index.columns.len() + index.include.len())),
            ("indnkeyatts", int2(index.columns.len())),
            ("indisunique", Value::Bool(index.unique)),
            ("indnullsnotdistinct", Value::Bool(index.nulls_equal)),
            ("indisprimary", Value::Bool(table.is_primary_key(index))),
            ("indisexclusion", Value::Bool(!index.exclusion.is_empty())),
            ("indimmediate", Value::Bool(!index.deferral.is_deferrable())),
            ("indisclustered", Value::Bool(index.is_clustered)),
            ("indisvalid", Value::Bool(index.ready)),
            ("indcheckxmin", Value::Bool(false)),
            ("indisready", Value::Bool(true)),
            ("indislive", Value::Bool(true)),
            ("indisreplident", Value::Bool(is_by_index && index.is_identity)),
            ("indkey", catalog_vector(Type::Int2, numbers.map(|id| Value::Int2(attribute_number(id))))),
            ("indcollation", catalog_vector(Type::Oid, index.columns.iter().zip(&types).map(collation))),
            ("indclass", catalog_vector(Type::Oid, index.columns.iter().zip(&types).map(class))),
            ("indoption", catalog_vector(Type::Int2, options)),
            ("indexprs", if expressions.is_empty() { Value::Null } else { text(expressions.join(", ")) }),
            ("indpred", predicate),
        ]);
    }
}

fn column_number_array(ids: impl Iterator<Item = ColumnId>) -> Value {
    Value::Array(Arc::new(Array::new(Type::Int2, ids.map(|id| Value::Int2(attribute_number(id))).collect())))
}

struct PgConstraintRow<'a> {
    id: u32,
    name: &'a str,
    kind: char,
    validated: bool,
    deferral: Deferrability,
    index: u32,
    columns: Value,
    expression: Value,
    key: Option<&'a ForeignKey>,
}

fn add_constraint_row(rows: &mut SystemRows<'_>, table: &Table, it: PgConstraintRow<'_>) {
    let [update, delete, matching] = it.key.map_or([' '; 3], |key| {
        [
            foreign_key_action_code(key.on_update),
            foreign_key_action_code(key.on_delete),
            if key.match_full { 'f' } else { 's' },
        ]
    });
    let index = table.index_by_oid(it.id);
    let excluding = index.filter(|index| !index.exclusion.is_empty()).map_or(Value::Null, |index| {
        let keys = index.exclusion.iter().zip(key_types(&rows.env.facts.catalog, table, index));
        let operators = keys.map(|(clash, ty)| oid(system::same_type_operator(clash.symbol(), &ty)));
        Value::Array(Arc::new(Array::new(Type::Oid, operators.collect())))
    });
    let parent = match index {
        Some(index) => index.parent.map(|parent| parent.0),
        None => rows.env.facts.catalog.inherited_constraint(table, it.name),
    };
    // The operators that compare the columns, once for each pair of sides.
    let equal = it.key.map_or(Value::Null, |key| {
        let types = key.columns.iter().filter_map(|id| table.column(*id)).map(|column| &column.ty);
        Value::Array(Arc::new(Array::new(Type::Oid, types.map(|ty| oid(system::equal_operator(ty))).collect())))
    });
    rows.push([
        ("oid", oid(it.id)),
        ("conname", text(it.name)),
        ("connamespace", oid(table.schema.0)),
        ("contype", char_value(it.kind)),
        ("condeferrable", Value::Bool(it.deferral.is_deferrable())),
        ("condeferred", Value::Bool(it.deferral == Deferrability::Deferred)),
        ("convalidated", Value::Bool(it.validated)),
        ("conrelid", oid(table.id.0)),
        ("contypid", oid(0)),
        ("conindid", oid(it.index)),
        ("conparentid", oid(parent.filter(|_| it.kind != 'c').unwrap_or(0))),
        ("confrelid", oid(it.key.map_or(0, |key| key.parent.0))),
        ("confupdtype", char_value(update)),
        ("confdeltype", char_value(delete)),
        ("confmatchtype", char_value(matching)),
        ("conislocal", Value::Bool(parent.is_none())),
        ("coninhcount", Value::Int4(i32::from(parent.is_some()))),
        ("connoinherit", Value::Bool(it.kind != 'c')),
        ("conkey", it.columns),
        ("confkey", it.key.map_or(Value::Null, |key| column_number_array(key.parent_columns.iter().copied()))),
        (
            "confdelsetcols",
            it.key
                .filter(|key| !key.delete_sets.is_empty())
                .map_or(Value::Null, |key| column_number_array(key.delete_sets.iter().copied())),
        ),
        ("conpfeqop", equal.clone()),
        ("conppeqop", equal.clone()),
        ("conffeqop", equal),
        ("conexclop", excluding),
        ("conbin", it.expression),
    ]);
}

fn foreign_key_action_code(rule: ForeignKeyRule) -> char {
    match rule {
        ForeignKeyRule::NoAction => 'a',
        ForeignKeyRule::Restrict => 'r',
        ForeignKeyRule::Cascade => 'c',
        ForeignKeyRule::SetNull => 'n',
        ForeignKeyRule::SetDefault => 'd',
    }
}

fn add_constraint_rows(rows: &mut SystemRows<'_>, table: &Table) {
    let plain = |id, name, kind, columns| PgConstraintRow {
        id,
        name,
        kind,
        validated: true,
        deferral: Deferrability::Never,
        index: 0,
        columns,
        expression: Value::Null,
        key: None,
    };
    for index in named_indexes(table).filter(|index| index.constraint) {
        let kind = match index.unique {
            true if table.is_primary_key(index) => 'p',
            true => 'u',
            false => 'x',
        };
        let keys = column_number_array(index.columns.iter().map(|key| key.column));
        add_constraint_row(
            rows,
            table,
            PgConstraintRow {
                index: index.oid(),
                deferral: index.deferral,
                ..plain(index.oid(), &index.name, kind, keys)
            },
        );
    }
    for check in &table.checks {
        let named = rows.if_wanted("conkey", || {
            let ids = columns_of_check(rows.env, table, check);
            if ids.is_empty() { Value::Null } else { column_number_array(ids.into_iter()) }
        });
        let expression = text(check.expression.sql(&rows.env.facts.catalog, rows.env.facts.database_id, Some(table)));
        let validated = check.validated;
        add_constraint_row(
            rows,
            table,
            PgConstraintRow { validated, expression, ..plain(check.id, &check.name, 'c', named) },
        );
    }
    for (trigger, deferral) in table.triggers.iter().filter_map(|trigger| Some((trigger, trigger.deferral?))) {
        add_constraint_row(
            rows,
            table,
            PgConstraintRow { deferral, ..plain(trigger.id, &trigger.name, 't', Value::Null) },
        );
    }
    for key in &table.foreign_keys {
        let own = column_number_array(key.columns.iter().copied());
        let index = referenced_index(rows, key).map_or(0, Index::oid);
        let validated = key.validated;
        add_constraint_row(
            rows,
            table,
            PgConstraintRow {
                validated,
                index,
                deferral: key.deferral,
                key: Some(key),
                ..plain(key.id, &key.name, 'f', own)
            },
        );
    }
}

/// The unique index of the parent that a foreign key relies on.
pub fn referenced_index<'a>(rows: &SystemRows<'a>, key: &ForeignKey) -> Option<&'a Index> {
    rows.env.facts.catalog.table(key.parent)?.unique_index_over(&key.parent_columns)
}
