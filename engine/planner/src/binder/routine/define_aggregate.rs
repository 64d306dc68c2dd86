//! CREATE AGGREGATE. ALTER and DROP are those of all routines.

use super::super::Binder;
use super::super::scope::{name_parts, name_span};
use super::aggregate::built_in_as_routine;
use super::choose::{CallArguments, best_candidates, instantiate_routine, substitute_polymorphic_type};
use super::define::{check_types, fail_invalid_definition};
use crate::catalog::routine::{AggregateDefinition, Language, Mode, Routine, polymorphic_type};
use crate::catalog::system;
use crate::parser::{CreateAggregate, TypeClause};
use crate::plan::{Ddl, Expr, RoutineChange, Volatility};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, TypeContext, Value, is_binary_coercible};
use sqlparser::ast;
use std::sync::Arc;

/// The types for `anyelement` and `anycompatible` by which the functions of a polymorphic aggregate are checked.
const POLYMORPHIC_PROBE_TYPES: [Type; 2] = [Type::Int4, Type::Int4];

impl Binder<'_> {
    pub(super) fn create_aggregate(&mut self, create: &CreateAggregate) -> Result<Ddl> {
        self.tag = "CREATE AGGREGATE";
        let options = &create.options;
        let (schema, name) = self.new_relation_name(&create.name, false)?;
        let Some(state) = &options.state else { return fail_invalid_definition("aggregate stype must be specified") };
        let Some(transition) = &options.transition else {
            return fail_invalid_definition("aggregate sfunc must be specified");
        };
        let mut routine = Routine::new(schema, name, Language::Sql, String::new());
        (routine.volatility, routine.parallel) = (Volatility::Immutable, options.parallel.unwrap_or('u'));
        for clause in &create.parameters {
            let parameter = self.new_parameter(&routine, clause)?;
            routine.parameters.push(parameter);
        }
        let state = self.state_type(state, options.initial.as_deref())?;
        routine.result = state;
        check_types(&routine)?;
        let all: Vec<u32> = std::iter::once(state).chain(routine.input_types()).collect();
        let transition = self.state_function(transition, &all, "transition")?;
        if transition.is_strict && options.initial.is_none() && !self.can_be_state(all.get(1), state) {
            return fail_invalid_definition(
                "must not omit initial value when transition function is strict and transition type is not \
                 compatible with input type",
            );
        }
        let mut aggregate = AggregateDefinition {
            transition: transition.id,
            state,
            initial: options.initial.clone(),
            finish: 0,
            has_extra: options.has_extra,
            modifies: options.modifies.unwrap_or('r'),
            combine: 0,
            space: options.space.into(),
        };
        if let Some(name) = &options.finish {
            let takes = if options.has_extra { &all[..] } else { &all[..1] };
            let (finish, result) = self.support_function(name, takes)?;
            if finish.is_strict && options.has_extra {
                return fail_invalid_definition("final function with extra arguments must not be declared STRICT");
            }
            let follows_call =
                polymorphic_type(finish.result).is_some() && takes.iter().any(|it| polymorphic_type(*it).is_some());
            (aggregate.finish, routine.result) = (finish.id, if follows_call { finish.result } else { result.oid() });
        }
        if let Some(name) = &options.combine {
            aggregate.combine = self.state_function(name, &[state, state], "combine")?.id;
        }
        routine.aggregate = Some(aggregate);
        self.inherit_replaced_id(&mut routine, create.or_replace)?;
        Ok(Ddl::Routine(Box::new(RoutineChange::Put { routine: Box::new(routine), settings: Vec::new(), check: None })))
    }

    /// The OID of the type of the state, of which the initial text must be a value.
    fn state_type(&self, clause: &TypeClause, initial: Option<&str>) -> Result<u32> {
        if matches!(clause, TypeClause::Named(ty) if ty.to_string().eq_ignore_ascii_case("internal")) {
            let hint = "Keep the state in an array or a composite type.";
            return Err(Error::unsupported("aggregates with a state of type internal are not supported", hint));
        }
        let oid = self.type_clause_oid(clause)?;
        match (self.context.catalog.declared_type(oid), initial) {
            (Some(Type::Record | Type::Void), _) => {
                fail_invalid_definition("aggregate transition data type cannot be a pseudo-type")
            }
            // Only a session can look up the name of an object.
            (Some(ty), Some(text)) if !ty.any_part(&Type::is_oid) => {
                Value::parse(text, &ty, &TypeContext::default()).map(|_| oid)
            }
            _ => Ok(oid),
        }
    }

    /// Whether the first input can become the state as it is.
    fn can_be_state(&self, input: Option<&u32>, state: u32) -> bool {
        let declared = |oid| self.context.catalog.declared_type(oid);
        input.is_some_and(|input| {
            *input == state || declared(*input).zip(declared(state)).is_some_and(|(a, b)| is_binary_coercible(&a, &b))
        })
    }

    /// A function that gives a state, which is the first of the types that it takes.
    fn state_function(&mut self, name: &ast::ObjectName, takes: &[u32], role: &str) -> Result<Arc<Routine>> {
        let (function, result) = self.support_function(name, takes)?;
        let catalog = self.context.catalog;
        if result.same_base(&substitute_polymorphic_type(catalog, takes[0], &POLYMORPHIC_PROBE_TYPES)?) {
            return Ok(function);
        }
        let state = catalog.declared_type_name(self.context.path, takes[0]);
        let message = format!("return type of {role} function {} is not {state}", function.name);
        Err(Error::new(SqlState::DATATYPE_MISMATCH, message))
    }

    /// The function of this name that takes these types without a conversion, and the type of its result.
    fn support_function(&mut self, name: &ast::ObjectName, takes: &[u32]) -> Result<(Arc<Routine>, Type)> {
        let (catalog, parts, span) = (self.context.catalog, name_parts(name)?, name_span(name));
        let bare = match parts.as_slice() {
            [bare] => bare,
            [schema, bare] if schema == system::PG_CATALOG => bare,
            _ => "",
        };
        let mut candidates: Vec<_> =
            system::functions_named(bare).iter().filter_map(|oid| built_in_as_routine(*oid)).collect();
        candidates.extend(self.routines_named(name)?);
        candidates.retain(|it| !it.is_procedure && it.aggregate.is_none() && it.inputs().count() == takes.len());
        // A function for one type cannot serve all that a polymorphic parameter takes.
        let is_general =
            |(own, given): (u32, &u32)| polymorphic_type(own).is_some() || polymorphic_type(*given).is_none();
        candidates.retain(|it| it.input_types().into_iter().zip(takes).all(is_general));
        let types = takes
            .iter()
            .map(|oid| substitute_polymorphic_type(catalog, *oid, &POLYMORPHIC_PROBE_TYPES))
            .collect::<Result<Vec<_>>>()?;
        let values: Vec<Expr> = types.iter().cloned().map(Expr::null).collect();
        let arguments = CallArguments { values: values.clone(), is_spread: true, ..CallArguments::default() };
        let names: Vec<String> = takes.iter().map(|oid| catalog.declared_type_name(self.context.path, *oid)).collect();
        let shown = format!("function {}({})", parts.join("."), names.join(", "));
        let call = match candidates.iter().find(|it| it.input_types() == takes) {
            Some(exact) => instantiate_routine(catalog, exact, &POLYMORPHIC_PROBE_TYPES)?,
            None => match best_candidates(catalog, &candidates, &arguments).as_slice() {
                [only] => only.call(catalog)?,
                [] if is_unsupported_function(parts.last()) => {
                    return Err(self.locate_error(unsupported_function_error(&shown), span));
                }
                [] => return self.fail(SqlState::UNDEFINED_FUNCTION, format!("{shown} does not exist"), span),
                _ => return self.fail(SqlState::AMBIGUOUS_FUNCTION, format!("{shown} is not unique"), span),
            },
        };
        let inputs = call.routine.parameters.iter().zip(&call.parameters).filter(|(it, _)| it.mode != Mode::Out);
        if !types.iter().zip(inputs).all(|(given, (_, wanted))| is_binary_coercible(given, wanted)) {
            return self.fail(SqlState::DATATYPE_MISMATCH, format!("{shown} requires run-time type coercion"), span);
        }
        if call.routine.returns_set {
            return self.fail(SqlState::DATATYPE_MISMATCH, format!("{shown} returns a set"), span);
        }
        if catalog.routine(call.routine.id).is_none() && self.built_in_call(&call.routine, values, span).is_err() {
            return Err(self.locate_error(unsupported_function_error(&shown), span));
        }
        Ok((call.routine, call.result))
    }
}

/// Whether a name is that of a function of PostgreSQL or of an extension that has no row in `pg_proc` here.
fn is_unsupported_function(name: Option<&String>) -> bool {
    name.is_some_and(|name| {
        let exists = quorate_function::is_in_postgres(name)
            || quorate_function::extension::extension_of_function(name).is_some();
        exists && system::functions_named(name).is_empty()
    })
}

fn unsupported_function_error(function: &str) -> Error {
    Error::unsupported(format!("{function} is not supported in an aggregate"), "Use a function in SQL or PL/pgSQL.")
}
