//! Views and materialized views in `pg_catalog` and `information_schema`.
//!
//! The rule that PostgreSQL keeps for the query of a view has the view's own OID here.

use super::information::visible_tables;
use super::{SystemRows, char_value, oid, rights, schema_name, text, yes_no};
use crate::eval::Env;
use quorate_planner::binder::{updatable_columns, view_origins, view_text};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::stored::FromRelation;
use quorate_planner::catalog::table::trigger::Events;
use quorate_planner::catalog::{CheckOption, Relation, Table, View, VirtualTable, quote_ident, system};
use quorate_types::{Array, Type, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The name of the rule that holds the query of a view.
pub const VIEW_RULE_NAME: &str = "_RETURN";

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    let (row, tables): (fn(&mut SystemRows<'_>, &Arc<Table>, &View), _) = match rows.name() {
        "pg_views" => (add_view_row, rows.asked.relations(rows.env).tables),
        "pg_matviews" => (add_materialized_view_row, rows.asked.relations(rows.env).tables),
        "pg_rewrite" => (add_view_rule, rows.asked.relations(rows.env).tables),
        "views" => (add_information_schema_row, visible_tables(rows)),
        "view_table_usage" | "view_column_usage" => {
            (add_view_usage_rows, rows.env.facts.catalog.tables_of(rows.env.facts.database_id).cloned().collect())
        }
        _ => return false,
    };
    for table in &tables {
        if let Some(view) = &table.view {
            row(rows, table, view);
        }
    }
    if matches!(rows.name(), "pg_views" | "pg_rewrite") {
        let system = rows.asked.relations(rows.env).system;
        system.iter().filter(|table| table.is_view).for_each(|view| add_system_view_row(rows, view));
    }
    true
}

/// The query that stands for a system view, which has none. Tools cannot open a view without one.
pub fn placeholder_view_query(view: &VirtualTable) -> String {
    let columns = Vec::from_iter(view.columns.iter().map(|(name, _)| quote_ident(name))).join(",\n    ");
    let (schema, name) = (system::schema_name(view.schema).unwrap_or_default(), view.name);
    format!(" /* Quorate computes these rows without a query. */\n SELECT {columns}\n   FROM {schema}.{name};")
}

fn add_system_view_row(rows: &mut SystemRows<'_>, view: &VirtualTable) {
    if rows.name() == "pg_rewrite" {
        return rule_row(rows, view.oid, Value::Null);
    }
    rows.push([
        ("schemaname", text(schema_name(rows.env, view.schema))),
        ("viewname", text(view.name)),
        ("viewowner", rights::owner_name(rows, ObjectClass::Table, view.oid)),
        ("definition", rows.if_wanted("definition", || text(placeholder_view_query(view)))),
    ]);
}

/// `pg_class.relkind`.
pub fn kind(table: &Table) -> char {
    table.view.as_ref().map_or('r', |view| if view.materialized { 'm' } else { 'v' })
}

/// `pg_class.reloptions`.
pub fn options(options: &[(String, String)]) -> Value {
    if options.is_empty() {
        return Value::Null;
    }
    let options = options.iter().map(|(name, value)| text(format!("{name}={value}")));
    Value::Array(Arc::new(Array::new(Type::Text, options.collect())))
}

/// For each column of a relation, whether a statement can write it; `None` if none can change its rows.
pub fn writable_columns(env: &Env, table: &Arc<Table>) -> Option<Vec<bool>> {
    match table.view {
        None => Some(vec![true; table.columns.len()]),
        Some(_) => updatable_columns(&env.facts.catalog, &env.facts.search_path, table),
    }
}

/// Whether rows can be inserted into a relation.
pub fn is_insertable(env: &Env, table: &Arc<Table>) -> bool {
    writable_columns(env, table).is_some_and(|columns| columns.contains(&true))
}

fn definition(rows: &SystemRows<'_>, column: &str, table: &Table) -> Value {
    let facts = &rows.env.facts;
    rows.if_wanted(column, || {
        view_text(&facts.catalog, &facts.search_path, &rows.env.types, table, false).map_or(Value::Null, text)
    })
}

fn add_view_row(rows: &mut SystemRows<'_>, table: &Arc<Table>, view: &View) {
    if !view.materialized {
        rows.push([
            ("schemaname", text(schema_name(rows.env, table.schema))),
            ("viewname", text(&table.name)),
            ("viewowner", rights::owner_name(rows, ObjectClass::Table, table.id.0)),
            ("definition", definition(rows, "definition", table)),
        ]);
    }
}

fn add_materialized_view_row(rows: &mut SystemRows<'_>, table: &Arc<Table>, view: &View) {
    if view.materialized {
        rows.push([
            ("schemaname", text(schema_name(rows.env, table.schema))),
            ("matviewname", text(&table.name)),
            ("matviewowner", rights::owner_name(rows, ObjectClass::Table, table.id.0)),
            ("hasindexes", Value::Bool(!table.indexes.is_empty())),
            ("ispopulated", Value::Bool(!view.unpopulated)),
            ("definition", definition(rows, "definition", table)),
        ]);
    }
}

fn add_view_rule(rows: &mut SystemRows<'_>, table: &Arc<Table>, view: &View) {
    let action = rows.if_wanted("ev_action", || query_tree(rows.env, view));
    rule_row(rows, table.id.0, action);
}

fn rule_row(rows: &mut SystemRows<'_>, view: u32, action: Value) {
    rows.push([
        ("oid", oid(view)),
        ("rulename", text(VIEW_RULE_NAME)),
        ("ev_class", oid(view)),
        ("ev_type", char_value('1')),
        ("ev_enabled", char_value('O')),
        ("is_instead", Value::Bool(true)),
        ("ev_qual", text("<>")),
        ("ev_action", action),
    ]);
}

/// The part of PostgreSQL's tree of a query that says where its columns come from. PostgREST finds the keys of views by it.
fn query_tree(env: &Env, view: &View) -> Value {
    let Ok(origins) = view_origins(&env.facts.catalog, &env.facts.search_path, view) else { return Value::Null };
    let entries = origins.into_iter().zip(1..).map(|(origin, place): (_, usize)| {
        let (table, column) = origin.map_or((0, 0), |(table, column)| (table.0, column.0));
        format!("{{TARGETENTRY :resno {place} :resorigtbl {table} :resorigcol {column}}}")
    });
    text(format!("({{QUERY :commandType 1 :targetList ({})}})", entries.collect::<Vec<_>>().join(" ")))
}

fn owns(rows: &SystemRows<'_>, relation: u32) -> bool {
    rows.env.facts.actor.owns(&rows.env.facts.catalog, ObjectClass::Table, relation)
}

fn add_information_schema_row(rows: &mut SystemRows<'_>, table: &Arc<Table>, view: &View) {
    if view.materialized {
        return;
    }
    let option = match view.check_option() {
        CheckOption::None => "NONE",
        CheckOption::Local => "LOCAL",
        CheckOption::Cascaded => "CASCADED",
    };
    let writable = |column| rows.if_wanted(column, || yes_no(is_insertable(rows.env, table)));
    let (is_updatable, is_insertable_into) = (writable("is_updatable"), writable("is_insertable_into"));
    let shown = if owns(rows, table.id.0) { definition(rows, "view_definition", table) } else { Value::Null };
    rows.push([
        ("table_catalog", text(&rows.env.facts.database)),
        ("table_schema", text(schema_name(rows.env, table.schema))),
        ("table_name", text(&table.name)),
        ("view_definition", shown),
        ("check_option", text(option)),
        ("is_updatable", is_updatable),
        ("is_insertable_into", is_insertable_into),
        ("is_trigger_updatable", yes_no(table.has_instead_of_trigger(Events::UPDATE))),
        ("is_trigger_deletable", yes_no(table.has_instead_of_trigger(Events::DELETE))),
        ("is_trigger_insertable_into", yes_no(table.has_instead_of_trigger(Events::INSERT))),
    ]);
}

/// The relations that a view reads, or their columns, as far as the current role owns them.
fn add_view_usage_rows(rows: &mut SystemRows<'_>, table: &Arc<Table>, view: &View) {
    let by_column = rows.name() == "view_column_usage";
    let parts = |source: &FromRelation| -> Vec<_> {
        if by_column {
            source.read.iter().map(|id| (source.relation, Some(*id))).collect()
        } else {
            vec![(source.relation, None)]
        }
    };
    let used: BTreeSet<_> = view.query.sources().filter(|_| !view.materialized).flat_map(parts).collect();
    for (relation, column) in used {
        let Some(Relation::Table(source)) = rows.env.facts.catalog.relation(relation).filter(|_| owns(rows, relation))
        else {
            continue;
        };
        rows.push_variable_columns(&[
            ("view_catalog", text(&rows.env.facts.database)),
            ("view_schema", text(schema_name(rows.env, table.schema))),
            ("view_name", text(&table.name)),
            ("table_catalog", text(&rows.env.facts.database)),
            ("table_schema", text(schema_name(rows.env, source.schema))),
            ("table_name", text(&source.name)),
            ("column_name", column.and_then(|id| source.column(id)).map_or(Value::Null, |column| text(&column.name))),
        ]);
    }
}
