//! The checks of a body at CREATE: its syntax, its declarations and, in SQL, its statements and its result.

use super::assign::{fields_of, is_row};
use super::instance::RoutineInstance;
use crate::eval::{Env, SessionInfo};
use quorate_planner::catalog::CatalogView;
use quorate_planner::catalog::routine::Language;
use quorate_planner::parser;
use quorate_planner::plan::{PlanBody, RoutineCall};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, can_cast};
use std::sync::Arc;

/// Fails if the body cannot run. `catalog` has the routine, which may call itself.
pub fn check_body(env: &Env, catalog: &Arc<CatalogView>, call: RoutineCall) -> Result<()> {
    let mut env = env.nested_env(Vec::new());
    env.facts =
        Arc::new(SessionInfo { catalog: catalog.clone(), rights: catalog.clone(), ..SessionInfo::clone(&env.facts) });
    let mut settings = env.settings.as_ref().clone();
    call.routine.settings.iter().try_for_each(|(name, value)| settings.set(name, value, true, true))?;
    env.settings = Arc::new(settings);
    crate::eval::nesting::recompute_derived_state(&mut env, None);
    let instance = RoutineInstance::new(&env.facts, &Arc::new(call))?;
    for sql in &instance.code.sql {
        // Any other refusal waits until the statement runs, which it may never do.
        if let Err(error) = parser::parse(&sql.text)
            && error.is(SqlState::SYNTAX_ERROR)
        {
            return Err(error.without_span().with_context(format!("SQL statement \"{}\"", sql.text)));
        }
    }
    let routine = &instance.call.routine;
    if routine.language == Language::Plpgsql || routine.is_polymorphic() {
        return Ok(());
    }
    check_statements(&env, &instance)
        .map_err(|error| error.without_span().with_context(format!("SQL function \"{}\"", routine.name)))
}

fn check_statements(env: &Env, instance: &RoutineInstance) -> Result<()> {
    let mut last = None;
    for (id, sql) in instance.code.sql.iter().enumerate() {
        let planned = match instance.plan(env, id, &instance.types) {
            // Rights are those of the caller.
            Err(error) if error.is(SqlState::INSUFFICIENT_PRIVILEGE) => return Ok(()),
            Err(error) if !instance.call.routine.is_standard && is_deferrable_plan_error(&sql.text, &error) => {
                return Ok(());
            }
            planned => planned?,
        };
        let is_ddl = matches!(&planned.work, super::statement::BodyStatementKind::Program(it) if matches!(it.program.plan.body, PlanBody::Ddl(_)));
        if is_ddl || planned.modifying_command_name() == Some("SET") {
            // The following statements may depend on this one.
            return Ok(());
        }
        last = planned.row.clone();
    }
    match instance.call.result {
        Type::Void => Ok(()),
        _ => check_result(&instance.call, &last.unwrap_or(Type::Void)).map(drop),
    }
}

/// Whether a statement that cannot be planned now is accepted. A utility statement may name objects that will exist, or be gone, only
/// when it runs.
fn is_deferrable_plan_error(sql: &str, error: &Error) -> bool {
    let is_final = [SqlState::FEATURE_NOT_SUPPORTED, SqlState::SYNTAX_ERROR, SqlState::QUERY_CANCELED];
    !is_final.into_iter().any(|state| error.is(state))
        && parser::parse(sql).is_ok_and(|parsed| parsed.iter().all(|statement| statement.kind.is_utility()))
}

/// Fails unless rows of this type can be the result of a body in SQL. True if their columns are the fields of the result; false if
/// the only column is the result itself.
pub(super) fn check_result(call: &RoutineCall, row: &Type) -> Result<bool> {
    let (result, given) = (&call.result, fields_of(row));
    let fits = |given: &Type, wanted: &Type| can_cast(given, wanted, CastKind::Assignment);
    let detail = match given {
        _ if *row == Type::Void => {
            "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.".to_owned()
        }
        [(_, only)] if fits(only, result) && (!is_row(result) || is_row(only) && !call.routine.is_procedure) => {
            return Ok(false);
        }
        [(_, only)] if !is_row(result) => format!("Actual return type is {}.", only.sql_name()),
        _ if !is_row(result) => "Final statement must return exactly one column.".to_owned(),
        _ if *result == Type::Record => return Ok(true),
        _ => {
            let wanted = fields_of(result);
            match given.iter().zip(wanted).position(|((_, given), (_, wanted))| !fits(given, wanted)) {
                Some(at) => {
                    let (given, wanted) = (given[at].1.sql_name(), wanted[at].1.sql_name());
                    format!("Final statement returns {given} instead of {wanted} at column {}.", at + 1)
                }
                None if given.len() > wanted.len() => "Final statement returns too many columns.".to_owned(),
                None if given.len() < wanted.len() => "Final statement returns too few columns.".to_owned(),
                None => return Ok(true),
            }
        }
    };
    let message = format!("return type mismatch in function declared to return {}", result.sql_name());
    Err(Error::new(SqlState::INVALID_FUNCTION_DEFINITION, message).with_detail(detail))
}
