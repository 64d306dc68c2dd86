//! Routines and triggers as SQL, in the form of `pg_get_functiondef` and `pg_get_triggerdef`.

use super::definition::{FunctionDefinitionPart, column_list, expression_text};
use crate::eval::Env;
use quorate_planner::binder::{ExpressionToDeparse, body_text};
use quorate_planner::catalog::names::object_sql_name;
use quorate_planner::catalog::routine::{Mode, Parameter, Routine};
use quorate_planner::catalog::stored::quote_string_literal;
use quorate_planner::catalog::table::trigger::{Events, Trigger};
use quorate_planner::catalog::{Deferrability, Table, quote_ident};
use quorate_planner::plan::Volatility;
use quorate_types::{ObjectKind, Type};

/// A part of the definition of a routine; a procedure has no result, and an aggregate no CREATE FUNCTION.
pub fn routine_definition(env: &Env, routine: &Routine, part: FunctionDefinitionPart) -> Option<String> {
    match part {
        FunctionDefinitionPart::Definition => routine.aggregate.is_none().then(|| definition(env, routine)),
        FunctionDefinitionPart::Arguments => Some(parameters(env, routine, false, true)),
        FunctionDefinitionPart::Identity => Some(parameters(env, routine, false, false)),
        FunctionDefinitionPart::Result => (!routine.is_procedure).then(|| result_type_text(env, routine)),
    }
}

/// The default of a parameter.
pub fn parameter_default(env: &Env, parameter: &Parameter) -> Option<String> {
    let catalog = &env.facts.catalog;
    let (text, ty) =
        (parameter.default.as_ref()?.sql(catalog, env.facts.database_id, None), catalog.declared_type(parameter.ty));
    Some(expression_text(env, ExpressionToDeparse { text: &text, table: None, target: ty.as_ref(), pretty: false }))
}

/// The columns of RETURNS TABLE, or the other parameters.
fn parameters(env: &Env, routine: &Routine, of_table: bool, with_defaults: bool) -> String {
    let shown = |parameter: &Parameter| {
        let mode = match parameter.mode {
            Mode::In if routine.is_procedure => "IN ",
            Mode::In | Mode::Table => "",
            Mode::Out => "OUT ",
            Mode::InOut => "INOUT ",
            Mode::Variadic => "VARIADIC ",
        };
        let name = if parameter.name.is_empty() { String::new() } else { quote_ident(&parameter.name) + " " };
        let ty = env.facts.catalog.declared_type_name(&env.facts.search_path, parameter.ty);
        match with_defaults.then(|| parameter_default(env, parameter)).flatten() {
            Some(default) => format!("{mode}{name}{ty} DEFAULT {default}"),
            None => format!("{mode}{name}{ty}"),
        }
    };
    routine
        .parameters
        .iter()
        .filter(|it| (it.mode == Mode::Table) == of_table)
        .map(shown)
        .collect::<Vec<_>>()
        .join(", ")
}

fn result_type_text(env: &Env, routine: &Routine) -> String {
    if routine.parameters.iter().any(|parameter| parameter.mode == Mode::Table) {
        return format!("TABLE({})", parameters(env, routine, true, false));
    }
    let ty = env.facts.catalog.declared_type_name(&env.facts.search_path, routine.result);
    if routine.returns_set { format!("SETOF {ty}") } else { ty }
}

fn definition(env: &Env, routine: &Routine) -> String {
    let kind = if routine.is_procedure { "procedure" } else { "function" };
    let (name, list) = (env.facts.catalog.routine_sql_name(None, routine), parameters(env, routine, false, true));
    let mut lines = vec![format!("CREATE OR REPLACE {} {name}({list})", kind.to_uppercase())];
    lines.extend((!routine.is_procedure).then(|| format!(" RETURNS {}", result_type_text(env, routine))));
    lines.push(format!(" LANGUAGE {}", routine.language.name()));
    lines.extend(Some(routine_attributes_text(routine)).filter(|line| !line.is_empty()));
    for (name, value) in &routine.settings {
        // The items of a search path are quoted as names already.
        let value = if name == "search_path" && value != "\"\"" && !value.is_empty() {
            value.clone()
        } else {
            quote_string_literal(value.trim_matches('"'))
        };
        lines.push(format!(" SET {} TO {value}", name.split('.').map(quote_ident).collect::<Vec<_>>().join(".")));
    }
    let mut tag = format!("${kind}");
    while routine.body.contains(&tag) {
        tag.push('x');
    }
    lines.push(if routine.is_standard {
        body_text(&env.facts.catalog, &env.facts.search_path, routine)
    } else {
        format!("AS {tag}${}{tag}$", routine.body)
    });
    lines.join("\n") + "\n"
}

fn routine_attributes_text(routine: &Routine) -> String {
    let words = [
        (routine.volatility == Volatility::Immutable, " IMMUTABLE"),
        (routine.volatility == Volatility::Stable, " STABLE"),
        (routine.parallel == 's', " PARALLEL SAFE"),
        (routine.parallel == 'r', " PARALLEL RESTRICTED"),
        (routine.is_strict, " STRICT"),
        (routine.is_definer, " SECURITY DEFINER"),
        (routine.is_leakproof, " LEAKPROOF"),
    ];
    let mut line: String = words.into_iter().filter(|(is, _)| *is).map(|(_, word)| word).collect();
    for (word, given, usual) in [(" COST ", &routine.cost, "100"), (" ROWS ", &routine.rows, "1000")] {
        line.extend(given.iter().filter(|given| *given != usual).flat_map(|given| [word, given.as_str()]));
    }
    line
}

/// The WHEN of a trigger.
pub fn trigger_condition(env: &Env, table: &Table, trigger: &Trigger, pretty: bool) -> Option<String> {
    let text = &trigger.condition.as_ref()?.sql(&env.facts.catalog, env.facts.database_id, Some(table));
    let shown = ExpressionToDeparse { text, table: Some(table), target: Some(&Type::Bool), pretty };
    Some(shown.write_for_trigger(&env.facts.catalog, &env.facts.search_path, &env.types))
}

/// `EXECUTE FUNCTION f(...)`.
pub fn trigger_action(env: &Env, trigger: &Trigger) -> String {
    let catalog = &env.facts.catalog;
    let name = catalog.routine(trigger.function).map(|it| catalog.routine_sql_name(Some(&*env.facts.search_path), it));
    let name = name.or_else(|| trigger.built_in_name().map(str::to_owned));
    let arguments: Vec<String> = trigger.arguments.iter().map(|argument| quote_string_literal(argument)).collect();
    format!("EXECUTE FUNCTION {}({})", name.unwrap_or_default(), arguments.join(", "))
}

/// CREATE TRIGGER; `None` if no trigger has this OID.
pub fn trigger_definition(env: &Env, oid: u32, pretty: bool) -> Option<String> {
    let catalog = &env.facts.catalog;
    let own = catalog.trigger(oid).map(|(table, trigger)| (table.id, table, trigger));
    let (on, table, trigger) = own
        .or_else(|| catalog.trigger_by_override_oid(oid).map(|(partition, it)| (partition.id, it.owner, it.trigger)))?;
    let event = |(event, name): (Events, &str)| match event == Events::UPDATE && !trigger.columns.is_empty() {
        true => format!("{name} OF {}", column_list(table, trigger.columns.iter().copied())),
        false => name.to_owned(),
    };
    let mut words = vec![
        format!("CREATE {}TRIGGER", if trigger.deferral.is_some() { "CONSTRAINT " } else { "" }),
        quote_ident(&trigger.name),
        trigger.timing.sql_keywords().to_owned(),
        trigger.events.iter_with_names().map(event).collect::<Vec<_>>().join(" OR "),
        "ON".to_owned(),
        object_sql_name(catalog, pretty.then_some(&*env.facts.search_path), ObjectKind::Relation, on.0)?,
    ];
    words.extend(trigger.deferral.map(|deferral| {
        match deferral {
            Deferrability::Never => "NOT DEFERRABLE INITIALLY IMMEDIATE",
            Deferrability::Immediate => "DEFERRABLE INITIALLY IMMEDIATE",
            Deferrability::Deferred => "DEFERRABLE INITIALLY DEFERRED",
        }
        .to_owned()
    }));
    words.extend((trigger.old_table.is_some() || trigger.new_table.is_some()).then(|| "REFERENCING".to_owned()));
    for (age, name) in [("OLD", &trigger.old_table), ("NEW", &trigger.new_table)] {
        words.extend(name.as_ref().map(|name| format!("{age} TABLE AS {}", quote_ident(name))));
    }
    words.push(format!("FOR EACH {}", if trigger.for_each_row { "ROW" } else { "STATEMENT" }));
    words.extend(trigger_condition(env, table, trigger, pretty).map(|condition| format!("WHEN ({condition})")));
    words.push(trigger_action(env, trigger));
    Some(words.join(" "))
}
