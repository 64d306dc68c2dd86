//! `information_schema`.
//!
//! ```text
//!   columns.rs      columns
//!   constraints.rs  table_constraints, key_column_usage, referential_constraints, check_constraints, ...
//!   privileges.rs   table_privileges, column_privileges, enabled_roles, ...
//!   routines.rs     routines, parameters, triggers
//!   types.rs        attributes, domain_constraints, column_udt_usage, data_type_privileges, element_types, ...
//!   usage.rs        the objects that routines, views, checks, generated columns and triggers use
//!   this file       tables, schemata, sequences, and views of few rows
//! ```

mod columns;
mod constraints;
mod privileges;
mod routines;
mod types;
mod usage;

use super::rights::owner_name;
use super::{SystemRows, schema_name, text, yes_no};
use crate::settings::table::SERVER_VERSION;
use columns::numeric_precision_and_scale;
pub use columns::type_attribute_value;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::system;
use quorate_types::Value;

/// Fills the view if this file provides it. Others stay empty.
pub fn fill(rows: &mut SystemRows<'_>) {
    match rows.name() {
        "tables" => fill_tables(rows),
        "domains" | "user_defined_types" => columns::fill_user_types(rows),
        "routines" | "parameters" | "triggers" => routines::fill(rows),
        "schemata" => fill_schemata(rows),
        "sequences" => fill_sequences(rows),
        "information_schema_catalog_name" => rows.push([("catalog_name", text(&rows.env.facts.database))]),
        "character_sets" => fill_character_sets(rows),
        "collations" | "collation_character_set_applicability" => fill_collations(rows),
        "sql_implementation_info" => fill_implementation_info(rows),
        _ if columns::fill(rows) || privileges::fill(rows) || types::fill(rows) || usage::fill(rows) => {}
        _ => constraints::fill(rows),
    }
}

/// The tables and views that the current role may know of.
pub fn visible_tables(rows: &SystemRows<'_>) -> Vec<std::sync::Arc<quorate_planner::catalog::Table>> {
    privileges::visible_relations(rows, false).tables
}

/// The database, in which everything is.
fn catalog_name(rows: &SystemRows<'_>) -> Value {
    text(&rows.env.facts.database)
}

fn fill_tables(rows: &mut SystemRows<'_>) {
    let relations = privileges::visible_relations(rows, false);
    for table in relations.system {
        let kind = if table.is_view { "VIEW" } else { "BASE TABLE" };
        let schema = system::schema_name(table.schema).unwrap_or_default();
        table_row(rows, [schema, table.name, kind], !table.is_view);
    }
    for table in relations.tables {
        let kind = match rows.env.facts.catalog.is_temporary(table.schema) {
            true if rows.env.facts.search_path.temporary != Some(table.schema) => continue,
            true => "LOCAL TEMPORARY",
            false if table.view.is_some() => "VIEW",
            false => "BASE TABLE",
        };
        let writable = rows.reads_column("is_insertable_into") && super::user_views::is_insertable(rows.env, &table);
        table_row(rows, [schema_name(rows.env, table.schema), &table.name, kind], writable);
    }
}

fn table_row(rows: &mut SystemRows<'_>, [schema, name, kind]: [&str; 3], writable: bool) {
    rows.push([
        ("table_catalog", catalog_name(rows)),
        ("table_schema", text(schema)),
        ("table_name", text(name)),
        ("table_type", text(kind)),
        ("is_insertable_into", yes_no(writable)),
        ("is_typed", yes_no(false)),
    ]);
}

fn fill_schemata(rows: &mut SystemRows<'_>) {
    let (view, actor) = (rows.env.facts.catalog.clone(), rows.env.facts.actor.clone());
    let own = view.schemas(rows.env.facts.database_id).map(|schema| (schema.id, schema.name.as_str()));
    for (id, name) in system::schemas().iter().copied().chain(own) {
        let has = actor.rights_on(&view, ObjectClass::Schema, id.0);
        if has.is_none() && !actor.owns(&view, ObjectClass::Schema, id.0) {
            continue;
        }
        let owner = owner_name(rows, ObjectClass::Schema, id.0);
        rows.push([("catalog_name", catalog_name(rows)), ("schema_name", text(name)), ("schema_owner", owner)]);
    }
}

/// Sequences without those that belong to identity columns.
fn fill_sequences(rows: &mut SystemRows<'_>) {
    for sequence in privileges::visible_relations(rows, false).sequences {
        let owner = sequence.owned_by.and_then(|(table, column)| rows.env.facts.catalog.table(table)?.column(column));
        if owner.is_some_and(|column| column.identity.is_some()) {
            continue;
        }
        let options = &sequence.options;
        let [precision, radix, scale] = numeric_precision_and_scale(&options.ty);
        rows.push([
            ("sequence_catalog", catalog_name(rows)),
            ("sequence_schema", text(schema_name(rows.env, sequence.schema))),
            ("sequence_name", text(&sequence.name)),
            ("data_type", text(options.ty.sql_name())),
            ("numeric_precision", precision),
            ("numeric_precision_radix", radix),
            ("numeric_scale", scale),
            ("start_value", text(options.start.to_string())),
            ("minimum_value", text(options.min.to_string())),
            ("maximum_value", text(options.max.to_string())),
            ("increment", text(options.increment.to_string())),
            ("cycle_option", yes_no(options.cycle)),
        ]);
    }
}

fn fill_character_sets(rows: &mut SystemRows<'_>) {
    rows.push([
        ("character_set_name", text("UTF8")),
        ("character_repertoire", text("UCS")),
        ("form_of_use", text("UTF8")),
        ("default_collate_catalog", catalog_name(rows)),
    ]);
}

fn fill_collations(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    let own = facts.catalog.user_collations(facts.database_id);
    let own = own.filter_map(|known| Some((facts.catalog.schema_name(known.schema)?, known.name.as_str())));
    for (schema, name) in own.chain(system::collations().map(|(_, name)| (system::PG_CATALOG, name))) {
        rows.push_variable_columns(&[
            ("collation_catalog", catalog_name(rows)),
            ("collation_schema", text(schema)),
            ("collation_name", text(name)),
            ("pad_attribute", text("NO PAD")),
            ("character_set_name", text("UTF8")),
        ]);
    }
}

/// The standard's numbers and names of the items, with PostgreSQL's codes for their values.
fn fill_implementation_info(rows: &mut SystemRows<'_>) {
    let isolation = match rows.env.settings.get("default_transaction_isolation") {
        Some("serializable") => 8,
        Some("repeatable read") => 4,
        _ => 2,
    };
    let (major, minor) = SERVER_VERSION.split_once('.').unwrap_or_default();
    let version = format!("{major}.{minor:0>2}.0000");
    let items = [
        ("10003", "CATALOG NAME", None, Some("Y")),
        ("10004", "COLLATING SEQUENCE", None, Some("ucs_basic")),
        ("23", "CURSOR COMMIT BEHAVIOR", Some(1), None),
        ("2", "DATA SOURCE NAME", None, Some("")),
        ("17", "DBMS NAME", None, Some("PostgreSQL")),
        ("18", "DBMS VERSION", None, Some(version.as_str())),
        ("26", "DEFAULT TRANSACTION ISOLATION", Some(isolation), None),
        ("28", "IDENTIFIER CASE", Some(3), None),
        ("85", "NULL COLLATION", Some(0), None),
        ("13", "SERVER NAME", None, Some("")),
        ("94", "SPECIAL CHARACTERS", None, Some("")),
        ("46", "TRANSACTION CAPABLE", Some(2), None),
    ];
    for (id, name, number, word) in items {
        rows.push([
            ("implementation_info_id", text(id)),
            ("implementation_info_name", text(name)),
            ("integer_value", number.map(Value::Int4).into()),
            ("character_value", word.into()),
        ]);
    }
}

/// The name of a constraint that is only shown here: NOT NULL of a column.
fn not_null_name(schema: u32, table: u32, number: i16) -> String {
    format!("{schema}_{table}_{number}_not_null")
}
