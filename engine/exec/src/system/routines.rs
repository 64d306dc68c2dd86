//! Routines and triggers of users in `pg_proc`, `pg_aggregate` and `pg_trigger`, and PL/pgSQL in `pg_language`.

use super::classes::attribute_number;
use super::indexes::catalog_vector;
use super::{BUILT_IN_OWNER_OID, SystemRows, char_value, int2, oid, rights, text};
use crate::eval::Env;
use crate::function::{parameter_default, trigger_condition};
use quorate_planner::binder::body_text;
use quorate_planner::catalog::access::acl::ObjectClass;
use quorate_planner::catalog::routine::{Language, Mode, Parameter, Routine};
use quorate_planner::catalog::system::PLPGSQL_LANGUAGE_OID;
use quorate_planner::catalog::table::trigger::{FiringMode, Timing, Trigger, TriggerSwitch};
use quorate_planner::catalog::{ColumnId, Deferrability, Table, system};
use quorate_planner::plan::Volatility;
use quorate_types::{Array, Type, Value};
use std::sync::Arc;

/// OIDs of catalogs.
pub const PG_PROC: u32 = 1_255;
pub const PG_TRIGGER: u32 = 2_620;
const PG_LANGUAGE: u32 = 2_612;
const PG_EXTENSION: u32 = 3_079;

/// OIDs of languages.
const INTERNAL_LANGUAGE_OID: u32 = 12;
const SQL_LANGUAGE_OID: u32 = 14;

/// Adds the rows that these objects have in the table.
pub fn fill(rows: &mut SystemRows<'_>) {
    let facts = &rows.env.facts;
    match rows.name() {
        "pg_proc" => facts.catalog.routines(facts.database_id).for_each(|routine| routine_row(rows, routine)),
        "pg_aggregate" => facts.catalog.routines(facts.database_id).for_each(|routine| aggregate_row(rows, routine)),
        "pg_trigger" => {
            for table in rows.asked.relations(rows.env).tables {
                table.triggers.iter().for_each(|trigger| trigger_row(rows, &table, trigger, (&table, 0)));
                for inherited in facts.catalog.inherited_triggers(&table) {
                    let Some(TriggerSwitch { id, firing, .. }) = inherited.switch else { continue };
                    let own = Trigger { id, firing, ..inherited.trigger.clone() };
                    trigger_row(rows, &table, &own, (inherited.owner, inherited.above.0));
                }
            }
        }
        "pg_language" => rows.push([
            ("oid", oid(PLPGSQL_LANGUAGE_OID)),
            ("lanname", text(Language::Plpgsql.name())),
            ("lanowner", oid(BUILT_IN_OWNER_OID)),
            ("lanispl", Value::Bool(true)),
            ("lanpltrusted", Value::Bool(true)),
            ("lanplcallfoid", oid(0)),
            ("laninline", oid(0)),
            ("lanvalidator", oid(0)),
        ]),
        "pg_depend" => super::depend::add_dependency_row(
            rows,
            (PG_LANGUAGE, PLPGSQL_LANGUAGE_OID, 0),
            (PG_EXTENSION, system::PLPGSQL_OID, 0),
            'e',
        ),
        _ => {}
    }
}

/// An array, or NULL if its items carry no information.
fn array_or_null(is_telling: bool, ty: Type, items: impl Iterator<Item = Value>) -> Value {
    if is_telling { Value::Array(Arc::new(Array::new(ty, items.collect()))) } else { Value::Null }
}

fn mode(parameter: &Parameter) -> Value {
    char_value(match parameter.mode {
        Mode::In => 'i',
        Mode::Out => 'o',
        Mode::InOut => 'b',
        Mode::Variadic => 'v',
        Mode::Table => 't',
    })
}

/// The type of the arguments that a VARIADIC parameter gathers, or 0.
fn variadic_element_type(rows: &SystemRows<'_>, routine: &Routine) -> u32 {
    let element = |parameter: &Parameter| match rows.env.facts.catalog.declared_type(parameter.ty) {
        Some(ty) => ty.element().map_or(0, Type::oid),
        // `anyarray` has `anyelement`, and `anycompatiblearray` has `anycompatible`.
        None if parameter.ty == 2_277 => 2_283,
        None => 5_077,
    };
    routine.inputs().find(|input| input.mode == Mode::Variadic).map_or(0, element)
}

fn routine_row(rows: &mut SystemRows<'_>, routine: &Routine) {
    if !rows.asked.may_match(0, &oid(routine.id)) || !rows.asked.may_match(1, &text(&routine.name)) {
        return;
    }
    let all = &routine.parameters;
    let estimate = |given: &Option<String>, usual: f32| {
        Value::Float4(given.as_ref().and_then(|given| given.parse().ok()).unwrap_or(usual))
    };
    let (has_modes, has_names) = (all.iter().any(|it| it.mode != Mode::In), all.iter().any(|it| !it.name.is_empty()));
    let defaults = rows.if_wanted("proargdefaults", || {
        let defaults: Vec<String> = all.iter().filter_map(|it| parameter_default(rows.env, it)).collect();
        (!defaults.is_empty()).then(|| defaults.join(", ")).into()
    });
    let volatility = match routine.volatility {
        Volatility::Immutable => 'i',
        Volatility::Stable => 's',
        Volatility::Volatile => 'v',
    };
    let settings = routine.settings.iter().map(|(name, value)| text(format!("{name}={value}")));
    let (language, cost, source) = match routine.language {
        _ if routine.aggregate.is_some() => (INTERNAL_LANGUAGE_OID, 1.0, "aggregate_dummy"),
        Language::Sql => (SQL_LANGUAGE_OID, 100.0, if routine.is_standard { "" } else { &routine.body }),
        Language::Plpgsql => (PLPGSQL_LANGUAGE_OID, 100.0, routine.body.as_str()),
    };
    rows.push([
        ("oid", oid(routine.id)),
        ("proname", text(&routine.name)),
        ("pronamespace", oid(routine.schema.0)),
        ("proowner", oid(rights::owner(rows, ObjectClass::Function, routine.id).0)),
        ("prolang", oid(language)),
        ("procost", estimate(&routine.cost, cost)),
        ("prorows", estimate(&routine.rows, if routine.returns_set { 1000.0 } else { 0.0 })),
        ("provariadic", oid(variadic_element_type(rows, routine))),
        ("prosupport", oid(0)),
        ("prokind", text(&routine.kind()[..1])),
        ("prosecdef", Value::Bool(routine.is_definer)),
        ("proleakproof", Value::Bool(routine.is_leakproof)),
        ("proisstrict", Value::Bool(routine.is_strict)),
        ("proretset", Value::Bool(routine.returns_set)),
        ("provolatile", char_value(volatility)),
        ("proparallel", char_value(routine.parallel)),
        ("pronargs", int2(routine.inputs().count())),
        ("pronargdefaults", int2(all.iter().filter(|it| it.default.is_some()).count())),
        ("prorettype", oid(routine.result)),
        ("proargtypes", catalog_vector(Type::Oid, routine.inputs().map(|input| oid(input.ty)))),
        ("proallargtypes", array_or_null(has_modes, Type::Oid, all.iter().map(|it| oid(it.ty)))),
        ("proargmodes", array_or_null(has_modes, Type::InternalChar, all.iter().map(mode))),
        ("proargnames", array_or_null(has_names, Type::Text, all.iter().map(|it| text(&it.name)))),
        ("proargdefaults", defaults),
        ("prosrc", text(source)),
        (
            "prosqlbody",
            routine
                .is_standard
                .then(|| body_text(&rows.env.facts.catalog, &rows.env.facts.search_path, routine))
                .into(),
        ),
        ("proconfig", array_or_null(!routine.settings.is_empty(), Type::Text, settings)),
        ("proacl", rights::stored_acl(rows, ObjectClass::Function, routine.id)),
    ]);
}

fn aggregate_row(rows: &mut SystemRows<'_>, routine: &Routine) {
    let Some(aggregate) = &routine.aggregate else { return };
    rows.push([
        ("aggfnoid", oid(routine.id)),
        ("aggkind", char_value('n')),
        ("aggnumdirectargs", int2(0)),
        ("aggtransfn", oid(aggregate.transition)),
        ("aggfinalfn", oid(aggregate.finish)),
        ("aggcombinefn", oid(aggregate.combine)),
        ("aggserialfn", oid(0)),
        ("aggdeserialfn", oid(0)),
        ("aggmtransfn", oid(0)),
        ("aggminvtransfn", oid(0)),
        ("aggmfinalfn", oid(0)),
        ("aggfinalextra", Value::Bool(aggregate.has_extra)),
        ("aggmfinalextra", Value::Bool(false)),
        ("aggfinalmodify", char_value(aggregate.modifies)),
        ("aggmfinalmodify", char_value('r')),
        ("aggsortop", oid(0)),
        ("aggtranstype", oid(aggregate.state)),
        ("aggtransspace", Value::Int4(aggregate.space as i32)),
        ("aggmtranstype", oid(0)),
        ("aggmtransspace", Value::Int4(0)),
        ("agginitval", aggregate.initial.as_deref().into()),
    ]);
}

/// `relhastriggers`. In PostgreSQL, triggers also enforce foreign keys.
pub(super) fn has_triggers(env: &Env, table: &Table) -> bool {
    let has_keys = !table.foreign_keys.is_empty() || !table.referenced_by.is_empty();
    has_keys || !table.triggers.is_empty() || !env.facts.catalog.inherited_triggers(table).is_empty()
}

/// `owner` is the table that defines the trigger. If that is above `table`, `parent` is the OID of the trigger's next row there.
fn trigger_row(rows: &mut SystemRows<'_>, table: &Table, trigger: &Trigger, (owner, parent): (&Table, u32)) {
    let own_column = |id: &ColumnId| {
        let name = &owner.column(*id)?.name;
        table.columns.iter().find(|own| own.name == *name).map(|own| Value::Int2(attribute_number(own.id)))
    };
    let timing = match trigger.timing {
        Timing::After => 0,
        Timing::Before => 2,
        Timing::Instead => 64,
    };
    let firing = match trigger.firing {
        FiringMode::Origin => 'O',
        FiringMode::Disabled => 'D',
        FiringMode::Replica => 'R',
        FiringMode::Always => 'A',
    };
    let arguments: Vec<u8> = trigger.arguments.iter().flat_map(|argument| argument.bytes().chain([0])).collect();
    rows.push([
        ("oid", oid(trigger.id)),
        ("tgrelid", oid(table.id.0)),
        ("tgparentid", oid(parent)),
        ("tgname", text(&trigger.name)),
        ("tgfoid", oid(trigger.function)),
        ("tgtype", Value::Int2(i16::from(trigger.for_each_row) | timing | i16::from(trigger.events.0))),
        ("tgenabled", char_value(firing)),
        ("tgisinternal", Value::Bool(false)),
        ("tgconstrrelid", oid(0)),
        ("tgconstrindid", oid(0)),
        ("tgconstraint", oid(trigger.deferral.filter(|_| parent == 0).map_or(0, |_| trigger.id))),
        ("tgdeferrable", Value::Bool(trigger.deferral.is_some_and(Deferrability::is_deferrable))),
        ("tginitdeferred", Value::Bool(trigger.deferral == Some(Deferrability::Deferred))),
        ("tgnargs", int2(trigger.arguments.len())),
        ("tgattr", catalog_vector(Type::Int2, trigger.columns.iter().filter_map(own_column))),
        ("tgargs", Value::bytea(&arguments)),
        ("tgqual", rows.if_wanted("tgqual", || trigger_condition(rows.env, owner, trigger, false).into())),
        ("tgoldtable", trigger.old_table.as_deref().into()),
        ("tgnewtable", trigger.new_table.as_deref().into()),
    ]);
}
