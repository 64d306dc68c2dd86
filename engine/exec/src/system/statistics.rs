//! `pg_stats`, and the figures of statistics in `pg_class` and `pg_stat_user_tables`.
//!
//! Invariant: `pg_stats` shows a role only the columns that it may read, of tables whose rows it may all see.

use super::{SystemRows, SystemTableQuery, schema_name, text};
use crate::eval::{Context, Env};
use crate::statistics::StatisticsReport;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::{Column, Relation, Table};
use quorate_planner::statistics::ColumnStatistics;
use quorate_types::error::Result;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// PostgreSQL's page size, the unit of `relpages`.
const PAGE_BYTES: f64 = 8_192.0;

/// Brings the node's statistics up to date, if the query reads any.
pub async fn load(asked: &SystemTableQuery<'_>, context: &mut Context<'_>) -> Result<()> {
    let tables = match asked.table.name {
        "pg_stats" => asked.relations(context.env).tables,
        "pg_class" if asked.reads_column("reltuples") || asked.reads_column("relpages") => Vec::new(),
        "pg_stat_user_tables" | "pg_stat_all_tables" => Vec::new(),
        _ => return Ok(()),
    };
    let statistics = context.env.facts.state.statistics.node.clone();
    Box::pin(statistics.load_now(context.client, &tables)).await
}

pub fn report(env: &Env, table: &Table) -> StatisticsReport {
    env.facts.state.statistics.node.report(table, env.facts.process_id)
}

/// `relpages` and `reltuples` of a table or a full index that has been analyzed.
pub fn pages_and_tuples(env: &Env, relation: u32) -> Option<(i32, f32)> {
    let (table, is_index) = match env.facts.catalog.relation(relation)? {
        Relation::Table(table) => (table, false),
        Relation::Index(table, id) if table.index(id).is_some_and(|it| it.predicate.is_none()) => (table, true),
        _ => return None,
    };
    let (rows, width) = report(env, &table).size?;
    Some((if is_index { 1 } else { (rows * width / PAGE_BYTES).ceil() as i32 }, rows as f32))
}

pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    if rows.name() != "pg_stats" {
        return false;
    }
    let env = rows.env;
    let (actor, rights) = (&env.facts.actor, &env.facts.rights);
    for table in rows.asked.relations(env).tables {
        let Some(statistics) = report(env, &table).statistics.filter(|it| it.rows > 0.0) else { continue };
        if rights.table(table.id).is_none_or(|newest| rights.hides_rows(actor, newest)) {
            continue;
        }
        let reads_all = actor.superuser || actor.rights_on(rights, ObjectClass::Table, table.id.0).has(Rights::SELECT);
        for (_, column) in table.visible_columns().filter(|(_, column)| !column.is_virtual) {
            let may_read = reads_all || actor.rights_on_column(rights, table.id.0, column.id).has(Rights::SELECT);
            if let Some(summary) = statistics.columns.get(&column.id).filter(|_| may_read) {
                push(rows, &table, column, summary, statistics.rows);
            }
        }
    }
    true
}

fn push(rows: &mut SystemRows<'_>, table: &Table, column: &Column, summary: &ColumnStatistics, table_rows: f64) {
    let env = rows.env;
    let array =
        |ty: Type, values: Vec<Value>| (!values.is_empty()).then(|| Value::Array(Arc::new(Array::new(ty, values))));
    let shown = |value: &Value, ty: &Type| {
        let mut out = String::new();
        value.write_text(ty, &env.types, &mut out);
        text(out)
    };
    let list = |values: Vec<&Value>| {
        let texts = array(Type::Text, values.into_iter().map(|value| shown(value, &column.ty)).collect());
        texts.map_or(Value::Null, |texts| shown(&texts, &Type::array_of(Type::Text)))
    };
    // As in PostgreSQL, a number that grows with the table is given as a negative share of its rows.
    let distinct = if summary.distinct > 0.1 * table_rows { -summary.distinct / table_rows } else { summary.distinct };
    let shares = summary.common.iter().map(|(_, share)| Value::Float4(*share as f32)).collect();
    rows.push([
        ("schemaname", text(schema_name(env, table.schema))),
        ("tablename", text(&table.name)),
        ("attname", text(&column.name)),
        ("inherited", Value::Bool(table.partitioning.is_some())),
        ("null_frac", Value::Float4(summary.nulls as f32)),
        ("avg_width", Value::Int4(summary.width.round() as i32)),
        ("n_distinct", Value::Float4(distinct as f32)),
        ("most_common_vals", list(summary.common.iter().map(|(value, _)| value).collect())),
        ("most_common_freqs", array(Type::Float4, shares).unwrap_or_default()),
        ("histogram_bounds", list(summary.bounds.iter().collect())),
        ("correlation", summary.correlation.map(|it| it as f32).into()),
    ]);
}
