//! From a parsed statement to its plan: the binder, then the optimizer.

use crate::binder::{self, BindContext};
use crate::catalog::TableId;
use crate::optimizer::{OptimizerOptions, optimize};
use crate::parser::plpgsql::EmbeddedSqlKind;
use crate::parser::{ExplainOptions, Statement, StatementKind};
use crate::plan::analysis::height;
use crate::plan::bound::{BoundPlan, BoundStatement};
use crate::plan::{DeclaredCursor, OutputColumn, Plan, PlanBody};
use crate::statistics::EstimateInputs;
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::stack::StackAllowance;
use quorate_types::{Type, Value, meter};
use std::sync::Arc;

/// Binds and plans a statement that depends on the catalog. For `EXPLAIN`, plans the explained statement.
pub fn plan(statement: &Statement, context: BindContext<'_>, options: OptimizerOptions) -> Result<Plan> {
    plan_with_statistics(statement, context, options, &[], &EstimateInputs::default())
}

/// Wraps a plan in one that explains it.
pub fn wrap_in_explain(plan: Plan, options: ExplainOptions) -> Plan {
    let ty = if options.is_json() { Type::Json } else { Type::Text };
    Plan {
        room: plan.room,
        wants_values: plan.wants_values,
        choices: plan.choices.clone(),
        init: Vec::new(),
        ctes: Vec::new(),
        columns: Some(vec![OutputColumn { name: "QUERY PLAN".into(), ty, origin: None }]),
        parameters: plan.parameters.clone(),
        tag: "EXPLAIN",
        notices: plan.notices.clone(),
        needs: plan.needs.clone(),
        locked_partitions: plan.locked_partitions.clone(),
        body: PlanBody::Explain { options, plan: Arc::new(plan) },
    }
}

/// Like [`plan`], with statistics. If `values` are given for the parameters, the plan is right for these alone.
pub fn plan_with_statistics(
    statement: &Statement,
    context: BindContext<'_>,
    options: OptimizerOptions,
    values: &[Value],
    knowledge: &EstimateInputs,
) -> Result<Plan> {
    with_resource_limits(statement, context, || make_plan(statement, context, options, values, knowledge))
}

/// Runs the binder and the optimizer within the time and memory of the statement.
fn with_resource_limits<T>(
    statement: &Statement,
    context: BindContext<'_>,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let room = statement.room.max(context.catalog.stored_expr_stack());
    room.with_text(statement.end.saturating_sub(statement.start)).provide(|| meter::run(work))
}

/// Optimizes a statement with the stack that its bound trees need.
fn optimize_with_stack(
    bound: BoundStatement,
    least: StackAllowance,
    options: OptimizerOptions,
    values: &[Value],
    knowledge: &EstimateInputs,
) -> Result<Plan> {
    let least = least.plus(bound.room);
    least.provide(|| {
        let room = height::required_stack(&bound.bound, &bound.ctes)?.max(least);
        room.descend(|| optimize(bound, options, values, knowledge, room))
    })
}

fn make_plan(
    statement: &Statement,
    context: BindContext<'_>,
    options: OptimizerOptions,
    values: &[Value],
    knowledge: &EstimateInputs,
) -> Result<Plan> {
    let least = statement.room.max(context.catalog.stored_expr_stack());
    if let StatementKind::Explain { options: shown, statement } = &statement.kind {
        return Ok(wrap_in_explain(make_plan(statement, context, options, values, knowledge)?, *shown));
    }
    if let StatementKind::Declare { name, hold, scroll, statement } = &statement.kind {
        let mut bound = binder::bind(statement, context)?;
        let (keys, locks) = match &mut bound.bound {
            BoundPlan::Query(query) => {
                least.plus(bound.room).provide(|| binder::append_cursor_keys(query, !name.is_empty()))
            }
            _ => (Vec::new(), false),
        };
        let plan =
            optimize_with_stack(bound, least, OptimizerOptions { is_cursor: true, ..options }, values, knowledge)?;
        let (needs, room) = (plan.needs.clone(), plan.room);
        if !matches!(plan.body, PlanBody::Query(_)) {
            return Err(Error::new(SqlState::INVALID_CURSOR_DEFINITION, "DECLARE CURSOR takes a query"));
        }
        let (wants_values, choices) = (plan.wants_values, plan.choices.clone());
        let (parameters, notices) = (plan.parameters.clone(), plan.notices.clone());
        // The client of a portal knows its columns already, so a change of them must be noticed.
        let columns = if name.is_empty() { plan.columns.clone() } else { None };
        let cursor =
            DeclaredCursor { name: name.clone(), hold: *hold, scroll: *scroll, keys, locks, plan: Arc::new(plan) };
        let body = PlanBody::Declare(Box::new(cursor));
        let (init, ctes) = (Vec::new(), Vec::new());
        return Ok(Plan {
            body,
            init,
            ctes,
            columns,
            parameters,
            tag: "DECLARE CURSOR",
            notices,
            room,
            needs,
            locked_partitions: Vec::new(),
            wants_values,
            choices,
        });
    }
    let mut plan = optimize_with_stack(binder::bind(statement, context)?, least, options, values, knowledge)?;
    if let (PlanBody::CopyFrom(copy), StatementKind::Copy(source)) = (&mut plan.body, &statement.kind) {
        copy.format = source.format.clone();
    }
    if let (PlanBody::CopyTo(copy), StatementKind::Copy(source)) = (&mut plan.body, &statement.kind) {
        copy.format = source.format.clone();
    }
    Ok(plan)
}

/// Plans the arguments of `execute`, an EXECUTE, as a query of one row, cast to the types of the parameters.
pub fn plan_arguments(execute: &Statement, types: &[Type], context: BindContext<'_>) -> Result<Plan> {
    let args = if let StatementKind::Execute { args, .. } | StatementKind::ExplainExecute { args, .. } = &execute.kind {
        args.as_slice()
    } else {
        &[]
    };
    with_resource_limits(execute, context, || {
        let bound = binder::bind_arguments(args, types, context)?;
        optimize_with_stack(bound, execute.room, OptimizerOptions::default(), &[], &EstimateInputs::default())
    })
}

/// The plan of a statement in a routine's body.
pub struct RoutinePlan {
    pub plan: Plan,
    /// The expression of a statement that only computes one value.
    pub value: Option<crate::plan::Expr>,
    /// For a cursor or loop: as [`DeclaredCursor::keys`].
    pub keys: Vec<(TableId, usize)>,
    /// As [`DeclaredCursor::locks`].
    pub locks: bool,
}

/// Plans a statement of a routine's body.
pub fn plan_in_routine<'a>(
    statement: &Statement,
    purpose: EmbeddedSqlKind,
    context: BindContext<'a>,
    variables: &'a binder::VisibleVariables<'a>,
    options: OptimizerOptions,
    knowledge: &EstimateInputs,
) -> Result<RoutinePlan> {
    if let StatementKind::Explain { options: shown, statement } = &statement.kind {
        let plan = plan_in_routine(statement, purpose, context, variables, options, knowledge)?.plan;
        return Ok(RoutinePlan { plan: wrap_in_explain(plan, *shown), value: None, keys: Vec::new(), locks: false });
    }
    with_resource_limits(statement, context, || {
        let (mut bound, value) = binder::bind_in_routine(statement, purpose, context, variables)?;
        let mut options = options;
        let (keys, locks) = match (purpose, &mut bound.bound) {
            (EmbeddedSqlKind::Cursor | EmbeddedSqlKind::Loop, BoundPlan::Query(query)) => {
                options.is_cursor = true;
                binder::append_cursor_keys(query, purpose == EmbeddedSqlKind::Cursor)
            }
            _ => (Vec::new(), false),
        };
        let plan = optimize_with_stack(
            bound,
            statement.room.max(context.catalog.stored_expr_stack()),
            options,
            &[],
            knowledge,
        )?;
        Ok(RoutinePlan { plan, value, keys, locks })
    })
}
