//! CREATE and ALTER of routines and triggers, and the triggers of TRUNCATE.

use super::definition::to_stored_form;
use super::writer::CatalogWriter;
use super::{CatalogChange, DdlContext};
use crate::dml;
use crate::eval::{Env, recompute_derived_state};
use crate::settings::{canonical_name, join_list_value, unknown_setting_error};
use quorate_planner::binder::bind_triggers;
use quorate_planner::catalog::access::acl::{ObjectClass, Rights};
use quorate_planner::catalog::routine::{AggregateDefinition, Routine};
use quorate_planner::catalog::table::trigger::{Events, FiringMode, Timing, Trigger};
use quorate_planner::catalog::{CatalogView, Descriptor, Table, system};
use quorate_planner::plan::{Ddl, RoutineCall, RoutineChange};
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

pub async fn apply(writer: &mut CatalogWriter<'_, '_>, change: &RoutineChange) -> Result<()> {
    match change {
        RoutineChange::Put { routine, settings, check } => {
            create_or_alter_routine(writer, Routine::clone(routine), settings, check.as_ref()).await
        }
        RoutineChange::Triggers { table, triggers, replaced } => {
            let before = writer.table(*table)?;
            let mut table = Table { triggers: triggers.clone(), ..Table::clone(&before) };
            for trigger in &mut table.triggers {
                if trigger.id == 0 {
                    trigger.id = writer.id().await?;
                }
                if let Some(condition) = &mut trigger.condition {
                    *condition = to_stored_form(writer, condition).await?;
                }
            }
            writer.put_table(table).await?;
            if replaced.is_some() {
                Box::pin(super::table::trigger_switch::set_in_partitions(
                    writer,
                    before.id,
                    *replaced,
                    FiringMode::Origin,
                ))
                .await?;
            }
            let level = |all: &[Trigger], name: &str| all.iter().find(|it| it.name == name).map(|it| it.for_each_row);
            let is_new = |name: &str| level(triggers, name) != level(&before.triggers, name);
            super::partition::refuse_duplicate_trigger_names(writer, before.id, is_new)
        }
    }
}

async fn create_or_alter_routine(
    writer: &mut CatalogWriter<'_, '_>,
    mut routine: Routine,
    settings: &[(String, Option<Vec<String>>)],
    check: Option<&RoutineCall>,
) -> Result<()> {
    if let Some(known) = writer.view.routine(routine.id).filter(|_| check.is_none() && routine.aggregate.is_none()) {
        // The plan may predate the name references that the body has just been given.
        (routine.parameters, routine.statements) = (known.parameters.clone(), known.statements.clone());
    }
    let was_leakproof = writer.view.routine(routine.id).is_some_and(|known| known.is_leakproof) && check.is_none();
    if routine.is_leakproof && !was_leakproof && !writer.acting_role().superuser {
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, "only superuser can define a leakproof function"));
    }
    check_functions(writer, &routine)?;
    add_settings(writer.context.env, &mut routine, settings)?;
    routine.schema = writer.resolve_or_create_schema(routine.schema).await?;
    if routine.id == 0 {
        routine.id = writer.id().await?;
    }
    for parameter in &mut routine.parameters {
        if let Some(default) = &mut parameter.default {
            *default = to_stored_form(writer, default).await?;
        }
    }
    writer.put(Descriptor::Routine(routine.clone())).await?;
    let Some(call) = check else { return Ok(()) };
    let kept = super::resolve::stored_body_statements(writer, &routine).await;
    if let Some(statements) = kept.as_ref().ok().filter(|statements| !statements.is_empty()) {
        routine.statements.clone_from(statements);
        writer.put(Descriptor::Routine(routine.clone())).await?;
    }
    // A body that cannot be bound yet, as in a dump, or only on the path that the routine sets, is bound at each call.
    let is_checked = writer.context.env.settings.get("check_function_bodies") == Some("on");
    let sets_path = routine.settings.iter().any(|(name, _)| name == "search_path");
    if is_checked {
        let env = &*writer.context.env;
        env.facts.upcalls.check_body(env, &writer.view, RoutineCall { routine: Arc::new(routine), ..call.clone() })?;
    }
    let is_final = |error: &Error| {
        error.is_retryable() || error.is(SqlState::QUERY_CANCELED) || error.is(SqlState::INSUFFICIENT_PRIVILEGE)
    };
    match kept {
        Err(error) if is_checked && !sets_path || is_final(&error) => Err(error),
        _ => Ok(()),
    }
}

/// The role must be allowed to call the functions that it gives to an aggregate.
fn check_functions(writer: &CatalogWriter<'_, '_>, routine: &Routine) -> Result<()> {
    let known = writer.view.routine(routine.id).and_then(|known| known.aggregate.as_ref());
    let mut given = routine.aggregate.iter().filter(|it| Some(*it) != known).flat_map(AggregateDefinition::functions);
    let is_denied =
        |id: &u32| !writer.acting_role().rights_on(&writer.view, ObjectClass::Function, *id).has(Rights::EXECUTE);
    let Some(id) = given.find(is_denied) else { return Ok(()) };
    let name = writer.view.routine(id).map(|it| it.name.as_str()).or_else(|| system::function_name(id));
    let message = format!("permission denied for function {}", name.unwrap_or_default());
    Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message))
}

/// The role must be allowed to set each of them itself.
fn add_settings(env: &Env, routine: &mut Routine, settings: &[(String, Option<Vec<String>>)]) -> Result<()> {
    for (name, values) in settings {
        let value = match values {
            Some(values) => join_list_value(name, values)?,
            None => env.setting(name).ok_or_else(|| unknown_setting_error(name))?,
        };
        env.setting_permissions().set(&mut env.settings.as_ref().clone(), name, Some(&value), true)?;
        routine.settings.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
        routine.settings.push((canonical_name(name), value));
    }
    Ok(())
}

/// The tables that a statement truncates and that have triggers for that.
pub fn truncated_with_triggers(catalog: &CatalogView, ddl: &Ddl) -> Vec<Arc<Table>> {
    let Ddl::Truncate { tables, cascade, .. } = ddl else { return Vec::new() };
    let (mut all, mut place) = (tables.clone(), 0);
    while let Some(table) = all.get(place).cloned().filter(|_| *cascade) {
        let above = catalog.foreign_keys_to_ancestors(&table);
        for child in table.referenced_by.iter().chain(&above).filter_map(|reference| catalog.table(reference.child)) {
            if all.iter().all(|known| known.id != child.id) {
                all.push(child.clone());
            }
        }
        place += 1;
    }
    all.retain(|table| table.triggers.iter().any(|trigger| trigger.events.intersects(Events::TRUNCATE)));
    all
}

/// TRUNCATE between its triggers. The new catalog is left in the effects, like one that a trigger has made.
pub async fn truncate(ddl_context: &mut DdlContext<'_>, ddl: &Ddl, tables: &[Arc<Table>]) -> Result<CatalogChange> {
    ddl_context.in_block = true;
    ddl_context.context.env.prepare_for_call()?;
    for timing in [Timing::Before, Timing::After] {
        if timing == Timing::After {
            super::table::key_change::refuse_with_pending_checks(ddl_context.context.env, ddl)?;
            let mut change = super::change_catalog(ddl_context, ddl).await?;
            adopt_new_catalog(ddl_context.context.env, &mut change);
        }
        for table in tables {
            let facts = ddl_context.context.env.facts.clone();
            if let Some(triggers) = bind_triggers(&facts.catalog, &facts.search_path, table, Events::TRUNCATE)? {
                dml::fire_statement(&mut ddl_context.context, &triggers, (timing, Events::TRUNCATE)).await?;
            }
        }
    }
    Ok(CatalogChange::default())
}

/// Continues with the catalog that a DDL statement has produced.
pub fn adopt_new_catalog(env: &mut Env, change: &mut CatalogChange) {
    let Some(catalog) = change.view.take() else { return };
    let nested = &mut env.effects.get_mut().nested;
    (nested.catalog, nested.temporary) = (Some(catalog.clone()), change.temporary.take().or(nested.temporary));
    recompute_derived_state(env, Some(catalog));
}
