//! Calls of the aggregates that users define.
//!
//! The operator folds the rows into the state with a [`AggregateTransition`]. The final function is an ordinary call above it.

use super::super::Binder;
use super::choose::{CallArguments, RoutineCandidate, best_candidates};
use crate::binder::expr::call::CallParts;
use crate::binder::expr::functions;
use crate::catalog::access::acl::{ObjectClass, Rights};
use crate::catalog::routine::{AggregateDefinition, Language, Mode, Parameter, Routine};
use crate::catalog::stored::NameTarget;
use crate::catalog::{ActingRole, system};
use crate::plan::analysis::collation::CollationDerivation;
use crate::plan::{AggregateCall, AggregateFunction, AggregateTransition, Expr, RequiredPrivilege};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{CastKind, Type, Value};
use sqlparser::tokenizer::Span;
use std::sync::Arc;

/// The way from the value of the operator to that of the call.
#[derive(Default)]
pub(in crate::binder) struct AggregateFinalizer {
    /// The initial state, if the operator only collects the elements that follow it.
    prefix: Option<Expr>,
    /// The final function, and its arguments after the state.
    function: Option<(Arc<Routine>, Vec<Expr>)>,
}

/// A built-in function, described like one of a user.
pub(super) fn built_in_as_routine(oid: u32) -> Option<Arc<Routine>> {
    let fact = |name| system::fixed_value("pg_proc", oid, name);
    let input = |ty| Parameter { name: String::new(), mode: Mode::In, ty, default: None };
    let name = system::function_name(oid).filter(|_| fact("prokind").and_then(Value::as_str) == Some("f"))?;
    Some(Arc::new(Routine {
        id: oid,
        parameters: system::argument_types(oid).into_iter().map(input).collect(),
        result: u32::try_from(fact("prorettype")?.as_i64()?).ok()?,
        returns_set: fact("proretset")?.is_true(),
        is_strict: fact("proisstrict")?.is_true(),
        ..Routine::new(system::PG_CATALOG_ID, name.to_owned(), Language::Sql, String::new())
    }))
}

impl Binder<'_> {
    /// Binds a call of a user's aggregate; `None` if the call means anything else.
    pub(in crate::binder) fn bind_user_aggregate(
        &mut self,
        call: &CallParts<'_>,
    ) -> Result<Option<(AggregateCall, AggregateFinalizer)>> {
        if self.context.catalog.all::<Routine>().next().is_none() {
            return Ok(None);
        }
        let candidates = self.routines_called(call.written)?;
        if !candidates.iter().any(|it| it.aggregate.is_some() && (!call.star || it.parameters.is_empty())) {
            return Ok(None);
        }
        let trees: Vec<_> = call.args.iter().map(|arg| &**arg).collect();
        let arguments = self.routine_arguments(&trees, &call.names, call.span)?;
        let Some(fit) = self.best_function(&candidates, call.written, &arguments)? else { return Ok(None) };
        let Some(aggregate) = &fit.routine.aggregate else { return Ok(None) };
        self.refuse_if(
            !call.names.is_empty(),
            "a named argument of an aggregate",
            "Give arguments by place.",
            call.span,
        )?;
        if trees.is_empty() && !call.star {
            let message = format!("{}(*) must be used to call a parameterless aggregate function", fit.routine.name);
            return self.fail(SqlState::WRONG_OBJECT_TYPE, message, call.span);
        }
        let id = fit.routine.id;
        self.require_privilege(RequiredPrivilege::Object {
            class: ObjectClass::Function,
            id,
            rights: Rights::EXECUTE,
            any: false,
        });
        self.note_name(call.span, NameTarget::Routine(id));
        let typed = fit.call(self.context.catalog).map_err(|error| self.locate_error(error, call.span))?;
        let args = self.bind_input_values(&fit, &typed, arguments.values, call.span)?;
        let (mut bound, finish) = self.build_user_aggregate_call(&fit, aggregate, args, call.span)?;
        (bound.order_by, bound.filter) = self.aggregate_clauses(call)?;
        bound.distinct = call.distinct;
        self.order_distinct_aggregate(&mut bound, call.span)?;
        Ok(Some((bound, finish)))
    }

    /// The call without its clauses.
    fn build_user_aggregate_call(
        &mut self,
        fit: &RoutineCandidate,
        aggregate: &AggregateDefinition,
        args: Vec<Expr>,
        span: Span,
    ) -> Result<(AggregateCall, AggregateFinalizer)> {
        let (ty, collation) =
            (fit.resolve_declared_type(self.context.catalog, aggregate.state)?, CollationDerivation::of(&args));
        let initial = Expr::literal(aggregate.initial.as_deref().into(), Type::Unknown);
        let initial = self.coerce(initial, &ty, CastKind::Assignment, span)?;
        let mut finish = AggregateFinalizer::default();
        if aggregate.finish != 0 {
            let extra = args.iter().filter(|_| aggregate.has_extra).map(|arg| Expr::null(arg.declared_ty().clone()));
            finish.function = Some((self.load_support_function(&fit.routine, aggregate.finish)?, extra.collect()));
        }
        let step = self.load_support_function(&fit.routine, aggregate.transition)?;
        // `array_agg` does the same without copying the state for each row.
        let (function, transition) = if system::function_name(step.id) == Some("array_append") {
            finish.prefix = Some(initial);
            (AggregateFunction::ArrayAgg, None)
        } else {
            let types = std::iter::once(&ty).chain(args.iter().map(Expr::declared_ty));
            let slots = types.enumerate().map(|(slot, ty)| Expr::column(slot, collation.apply_to_type(ty))).collect();
            let next = self.support_call(&step, slots, span)?;
            let next = self.coerce(next, &ty, CastKind::Assignment, span)?;
            let (name, is_strict) = (fit.routine.name.clone(), step.is_strict);
            let takes_first = is_strict && aggregate.initial.is_none();
            (
                AggregateFunction::Defined,
                Some(Arc::new(AggregateTransition { name, initial, next, is_strict, takes_first })),
            )
        };
        let order_by = Vec::new();
        Ok((AggregateCall { function, args, distinct: false, order_by, filter: None, ty, transition }, finish))
    }

    /// The value of a call, from the column of its operator.
    pub(in crate::binder) fn apply_final_function(
        &mut self,
        mut state: Expr,
        finish: AggregateFinalizer,
        span: Span,
    ) -> Result<Expr> {
        if let Some(prefix) = finish.prefix {
            state = self.call("array_cat", vec![prefix, state], span)?;
        }
        let Some((function, extra)) = finish.function else { return Ok(state) };
        self.support_call(&function, std::iter::once(state).chain(extra).collect(), span)
    }

    /// A function of an aggregate. It runs as the caller, but it is the aggregate's owner who needs the right to call it.
    fn load_support_function(&self, aggregate: &Routine, id: u32) -> Result<Arc<Routine>> {
        let catalog = self.context.catalog;
        let function = catalog.routine(id).cloned().or_else(|| built_in_as_routine(id));
        let function = function.ok_or_else(|| Error::internal("a function of an aggregate is missing"))?;
        let owner = catalog.owner(ObjectClass::Function, aggregate.id);
        let owner =
            owner.map_or_else(ActingRole::public, |role| ActingRole::new(catalog, self.context.path.database, role));
        if owner.rights_on(catalog, ObjectClass::Function, id).has(Rights::EXECUTE) {
            return Ok(function);
        }
        Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied for function {}", function.name)))
    }

    fn support_call(&mut self, function: &Arc<Routine>, values: Vec<Expr>, span: Span) -> Result<Expr> {
        if self.context.catalog.routine(function.id).is_none() {
            return self.built_in_call(function, values, span);
        }
        let arguments = CallArguments { values, is_spread: true, ..CallArguments::default() };
        let Some(fit) = best_candidates(self.context.catalog, std::slice::from_ref(function), &arguments).pop() else {
            let types: Vec<Type> = arguments.values.iter().map(|value| value.ty().clone()).collect();
            return Err(self.no_function_error(&function.name, &types, span));
        };
        let mut value = self.routine_rows(&fit, arguments, span)?.args.pop();
        if let Some(Expr::Routine { call, .. }) = &mut value {
            // An inlined body may be the call of another function.
            let is_own = call.routine.id == function.id;
            Arc::make_mut(call).of_aggregate = is_own;
        }
        value.ok_or_else(|| Error::internal("a call has no expression"))
    }

    /// Many built-in functions, such as `int4pl`, exist only as their operators, and `int4larger` and its kin as syntax.
    pub(super) fn built_in_call(&mut self, function: &Routine, args: Vec<Expr>, span: Span) -> Result<Expr> {
        let symbol =
            system::operator_of(function.id).filter(|_| functions::scalar_signatures(&function.name).is_none());
        match (symbol, args.as_slice()) {
            (Some(symbol), [left, right]) => self.symbol_operator(symbol, left.clone(), right.clone(), span),
            _ if function.name.ends_with("larger") => self.call("greatest", args, span),
            _ if function.name.ends_with("smaller") => self.call("least", args, span),
            _ => self.call(&function.name, args, span),
        }
    }
}
