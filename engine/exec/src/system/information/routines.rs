//! `routines`, `parameters` and `triggers`, of the routines that users have made.

use super::super::{SystemRows, schema_name, text, yes_no};
use super::columns::{data_type, qualified_type_name};
use super::{catalog_name, privileges};
use crate::function::{parameter_default, trigger_action, trigger_condition};
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::routine::{Language, Mode, Routine};
use quorate_planner::catalog::table::trigger::{Events, Trigger};
use quorate_planner::catalog::{Table, system};
use quorate_planner::plan::Volatility;
use quorate_types::Value;

/// Fills one of these views.
pub fn fill(rows: &mut SystemRows<'_>) {
    if rows.name() == "triggers" {
        return privileges::visible_relations(rows, true).tables.iter().for_each(|table| add_trigger_rows(rows, table));
    }
    let facts = &rows.env.facts;
    for routine in facts.catalog.routines(facts.database_id) {
        if is_visible_to_role(rows, routine) {
            let is_own = facts.actor.owns(&facts.catalog, ObjectClass::Function, routine.id);
            let push = if rows.name() == "routines" { routine_row } else { add_parameter_rows };
            push(rows, routine, is_own);
        }
    }
}

/// Whether the current role owns the routine or may call it.
pub fn is_visible_to_role(rows: &SystemRows<'_>, routine: &Routine) -> bool {
    let (actor, view) = (&rows.env.facts.actor, &rows.env.facts.catalog);
    actor.owns(view, ObjectClass::Function, routine.id)
        || !actor.rights_on(view, ObjectClass::Function, routine.id).is_none()
}

/// The name of a type for the standard, and its database, schema and name.
fn standard_type_names(rows: &SystemRows<'_>, oid: u32) -> (Value, [Value; 3]) {
    let facts = &rows.env.facts;
    match facts.catalog.type_by_oid(oid, -1) {
        Some(ty) => (data_type(&ty), qualified_type_name(rows, &ty)),
        None => {
            let name = text(facts.catalog.declared_type_name(&facts.search_path, oid));
            (name.clone(), [catalog_name(rows), text(system::PG_CATALOG), name])
        }
    }
}

pub fn specific_name(routine: &Routine) -> Value {
    text(format!("{}_{}", routine.name, routine.id))
}

/// The columns that name a routine in the views about its rights and its uses.
pub fn routine_name_columns(rows: &SystemRows<'_>, routine: &Routine) -> [(&'static str, Value); 6] {
    let schema = text(schema_name(rows.env, routine.schema));
    [
        ("specific_catalog", catalog_name(rows)),
        ("specific_schema", schema.clone()),
        ("specific_name", specific_name(routine)),
        ("routine_catalog", catalog_name(rows)),
        ("routine_schema", schema),
        ("routine_name", text(&routine.name)),
    ]
}

fn routine_row(rows: &mut SystemRows<'_>, routine: &Routine, is_own: bool) {
    let (schema, is_function) = (text(schema_name(rows.env, routine.schema)), !routine.is_procedure);
    let (ty, [database, of_type, name]) =
        if is_function { standard_type_names(rows, routine.result) } else { Default::default() };
    rows.push([
        ("specific_catalog", catalog_name(rows)),
        ("specific_schema", schema.clone()),
        ("specific_name", specific_name(routine)),
        ("routine_catalog", catalog_name(rows)),
        ("routine_schema", schema),
        ("routine_name", text(&routine.name)),
        ("routine_type", routine.aggregate.is_none().then(|| routine.kind().to_uppercase()).into()),
        ("data_type", ty),
        ("type_udt_catalog", database),
        ("type_udt_schema", of_type),
        ("type_udt_name", name),
        ("dtd_identifier", is_function.then_some("0").into()),
        ("routine_body", text(if routine.language == Language::Sql { "SQL" } else { "EXTERNAL" })),
        ("routine_definition", is_own.then_some(routine.body.as_str()).into()),
        ("external_language", text(routine.language.name().to_uppercase())),
        ("parameter_style", text("GENERAL")),
        ("is_deterministic", yes_no(routine.volatility == Volatility::Immutable)),
        ("sql_data_access", text("MODIFIES")),
        ("is_null_call", if is_function { yes_no(routine.is_strict) } else { Value::Null }),
        ("schema_level_routine", yes_no(true)),
        ("max_dynamic_result_sets", Value::Int4(0)),
        ("security_type", text(if routine.is_definer { "DEFINER" } else { "INVOKER" })),
        ("as_locator", yes_no(false)),
        ("is_udt_dependent", yes_no(false)),
    ]);
}

fn add_parameter_rows(rows: &mut SystemRows<'_>, routine: &Routine, is_own: bool) {
    for (position, parameter) in (1..).zip(&routine.parameters) {
        let (ty, [database, schema, name]) = standard_type_names(rows, parameter.ty);
        let mode = match parameter.mode {
            Mode::In | Mode::Variadic => "IN",
            Mode::Out | Mode::Table => "OUT",
            Mode::InOut => "INOUT",
        };
        rows.push([
            ("specific_catalog", catalog_name(rows)),
            ("specific_schema", text(schema_name(rows.env, routine.schema))),
            ("specific_name", specific_name(routine)),
            ("ordinal_position", Value::Int4(position)),
            ("parameter_mode", text(mode)),
            ("is_result", yes_no(false)),
            ("as_locator", yes_no(false)),
            ("parameter_name", Some(parameter.name.as_str()).filter(|name| !name.is_empty()).into()),
            ("data_type", ty),
            ("udt_catalog", database),
            ("udt_schema", schema),
            ("udt_name", name),
            ("dtd_identifier", text(position.to_string())),
            ("parameter_default", parameter_default(rows.env, parameter).filter(|_| is_own).into()),
        ]);
    }
}

/// One row for each trigger and event. The standard has no TRUNCATE.
fn add_trigger_rows(rows: &mut SystemRows<'_>, table: &Table) {
    let schema = text(schema_name(rows.env, table.schema));
    let is_own = rows.env.facts.actor.owns(&rows.env.facts.catalog, ObjectClass::Table, table.id.0);
    for trigger in &table.triggers {
        for (event, name) in trigger.events.iter_with_names().filter(|(event, _)| *event != Events::TRUNCATE) {
            let is_alike = |it: &&Trigger| {
                it.events.intersects(event) && (it.timing, it.for_each_row) == (trigger.timing, trigger.for_each_row)
            };
            let order = table.triggers.iter().filter(is_alike).filter(|it| it.name <= trigger.name).count();
            rows.push([
                ("trigger_catalog", catalog_name(rows)),
                ("trigger_schema", schema.clone()),
                ("trigger_name", text(&trigger.name)),
                ("event_manipulation", text(name)),
                ("event_object_catalog", catalog_name(rows)),
                ("event_object_schema", schema.clone()),
                ("event_object_table", text(&table.name)),
                ("action_order", Value::Int4(order as i32)),
                ("action_condition", trigger_condition(rows.env, table, trigger, false).filter(|_| is_own).into()),
                ("action_statement", text(trigger_action(rows.env, trigger))),
                ("action_orientation", text(if trigger.for_each_row { "ROW" } else { "STATEMENT" })),
                ("action_timing", text(trigger.timing.sql_keywords())),
                ("action_reference_old_table", trigger.old_table.as_deref().into()),
                ("action_reference_new_table", trigger.new_table.as_deref().into()),
            ]);
        }
    }
}
