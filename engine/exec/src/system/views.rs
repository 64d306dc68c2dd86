//! Sequences, and the views of `pg_catalog` that show tables, indexes and sequences in readable form.

use super::{SystemRows, depend, named_indexes, oid, rights, schema_name, text, types};
use crate::function::index_definition;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::{Sequence, SequenceId, system};
use quorate_types::Value;

/// Fills the table if this file provides it. Returns whether it did.
pub fn fill(rows: &mut SystemRows<'_>) -> bool {
    match rows.name() {
        "pg_type" => types::fill(rows),
        "pg_depend" => depend::fill(rows),
        "pg_sequence" => rows.asked.relations(rows.env).sequences.iter().for_each(|it| add_pg_sequence_row(rows, it)),
        "pg_sequences" => rows.asked.relations(rows.env).sequences.iter().for_each(|it| add_pg_sequences_row(rows, it)),
        "pg_tables" => fill_tables(rows),
        "pg_indexes" => fill_indexes(rows),
        "pg_statio_user_tables" => table_counters(rows),
        "pg_statio_sys_tables" | "pg_stat_sys_tables" => system_counters(rows),
        "pg_statio_all_tables" => {
            system_counters(rows);
            table_counters(rows);
        }
        "pg_statio_user_indexes" | "pg_statio_all_indexes" => index_counters(rows),
        "pg_statio_user_sequences" | "pg_statio_all_sequences" => sequence_counters(rows),
        _ => return false,
    }
    true
}

/// `SELECT last_value, is_called FROM a_sequence`.
pub fn fill_sequence_relation(rows: &mut SystemRows<'_>) {
    for state in std::mem::take(&mut rows.sequences).into_values() {
        rows.push([
            ("last_value", Value::Int8(state.last)),
            ("log_cnt", Value::Int8(0)),
            ("is_called", Value::Bool(state.called)),
        ]);
    }
}

fn add_pg_sequence_row(rows: &mut SystemRows<'_>, sequence: &Sequence) {
    let options = &sequence.options;
    rows.push([
        ("seqrelid", oid(sequence.id.0)),
        ("seqtypid", oid(options.ty.oid())),
        ("seqstart", Value::Int8(options.start)),
        ("seqincrement", Value::Int8(options.increment)),
        ("seqmax", Value::Int8(options.max)),
        ("seqmin", Value::Int8(options.min)),
        ("seqcache", Value::Int8(options.cache)),
        ("seqcycle", Value::Bool(options.cycle)),
    ]);
}

fn last_value(rows: &SystemRows<'_>, id: SequenceId) -> Value {
    let state =
        rows.sequences.get(&id).filter(|state| state.called && crate::sequence::may_see_value(&rows.env.facts, id));
    state.map_or(Value::Null, |state| Value::Int8(state.last))
}

fn add_pg_sequences_row(rows: &mut SystemRows<'_>, sequence: &Sequence) {
    let options = &sequence.options;
    rows.push([
        ("schemaname", text(schema_name(rows.env, sequence.schema))),
        ("sequencename", text(&sequence.name)),
        ("sequenceowner", rights::owner_name(rows, ObjectClass::Sequence, sequence.id.0)),
        ("data_type", oid(options.ty.oid())),
        ("start_value", Value::Int8(options.start)),
        ("min_value", Value::Int8(options.min)),
        ("max_value", Value::Int8(options.max)),
        ("increment_by", Value::Int8(options.increment)),
        ("cycle", Value::Bool(options.cycle)),
        ("cache_size", Value::Int8(options.cache)),
        ("last_value", last_value(rows, sequence.id)),
    ]);
}

fn fill_tables(rows: &mut SystemRows<'_>) {
    let relations = rows.asked.relations(rows.env);
    for table in relations.system.iter().filter(|table| !table.is_view) {
        let schema = system::schema_name(table.schema).unwrap_or_default();
        add_pg_tables_row(rows, table.oid, [schema, table.name], false, false);
    }
    for table in relations.tables.iter().filter(|table| table.view.is_none()) {
        let has_triggers = super::routines::has_triggers(rows.env, table);
        let has_indexes = named_indexes(table).next().is_some();
        let name = [schema_name(rows.env, table.schema), &table.name];
        add_pg_tables_row(rows, table.id.0, name, has_indexes, has_triggers);
    }
}

fn add_pg_tables_row(
    rows: &mut SystemRows<'_>,
    id: u32,
    [schema, name]: [&str; 2],
    has_indexes: bool,
    has_triggers: bool,
) {
    let table = rows.env.facts.catalog.table(quorate_planner::catalog::TableId(id));
    rows.push([
        ("schemaname", text(schema)),
        ("tablename", text(name)),
        ("tableowner", rights::owner_name(rows, ObjectClass::Table, id)),
        ("hasindexes", Value::Bool(has_indexes)),
        ("hasrules", Value::Bool(false)),
        ("hastriggers", Value::Bool(has_triggers)),
        ("rowsecurity", Value::Bool(table.is_some_and(|table| table.security.enabled))),
    ]);
}

fn fill_indexes(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables {
        for index in named_indexes(&table) {
            let definition = rows.if_wanted("indexdef", || text(index_definition(rows.env, &table, index, false)));
            rows.push([
                ("schemaname", text(schema_name(rows.env, table.schema))),
                ("tablename", text(&table.name)),
                ("indexname", text(&index.name)),
                ("indexdef", definition),
            ]);
        }
    }
}

/// Tables by name; blocks are not counted.
fn table_counters(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables.iter().filter(|table| table.non_materialized_view().is_none()) {
        rows.push([
            ("relid", oid(table.id.0)),
            ("schemaname", text(schema_name(rows.env, table.schema))),
            ("relname", text(&table.name)),
        ]);
    }
}

/// The system tables by name; their reads are not counted.
pub fn system_counters(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).system.iter().filter(|table| !table.is_view) {
        let schema = text(schema_name(rows.env, table.schema));
        rows.push([("relid", oid(table.oid)), ("schemaname", schema), ("relname", text(table.name))]);
    }
}

fn index_counters(rows: &mut SystemRows<'_>) {
    for table in rows.asked.relations(rows.env).tables {
        for index in named_indexes(&table) {
            rows.push([
                ("relid", oid(table.id.0)),
                ("indexrelid", oid(index.oid())),
                ("schemaname", text(schema_name(rows.env, table.schema))),
                ("relname", text(&table.name)),
                ("indexrelname", text(&index.name)),
            ]);
        }
    }
}

fn sequence_counters(rows: &mut SystemRows<'_>) {
    for sequence in rows.asked.relations(rows.env).sequences {
        let schema = text(schema_name(rows.env, sequence.schema));
        rows.push([("relid", oid(sequence.id.0)), ("schemaname", schema), ("relname", text(&sequence.name))]);
    }
}
