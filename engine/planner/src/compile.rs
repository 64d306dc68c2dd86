//! From a parsed statement to its plan: the binder, then the optimizer.

use crate::binder::{self, BindContext};
use crate::optimizer::{Options, optimize};
use crate::parser::{Statement, StatementKind};
use crate::plan::bound::Bound;
use crate::plan::{DeclaredCursor, OutputColumn, Plan, PlanBody};
use quorate_types::error::{Error, Result, SqlState};
use quorate_types::{Type, Value};
use std::sync::Arc;

/// Binds and plans a statement that the catalog has a part in; `EXPLAIN` plans what it explains.
pub fn plan(statement: &Statement, context: BindContext<'_>, options: Options) -> Result<Plan> {
    plan_for(statement, context, options, &[])
}

/// The same; if `values` are given for the parameters, the plan is right for these alone.
pub fn plan_for(statement: &Statement, context: BindContext<'_>, options: Options, values: &[Value]) -> Result<Plan> {
    if let StatementKind::Explain { options: shown, statement } = &statement.kind {
        let mut plan = plan_for(statement, context, options, values)?;
        let needs = std::mem::take(&mut plan.needs);
        let parameters = plan.parameters.clone();
        let notices = plan.notices.clone();
        let ty = if shown.json { Type::Json } else { Type::Text };
        let column = OutputColumn { name: "QUERY PLAN".into(), ty, origin: None };
        return Ok(Plan {
            room: plan.room,
            wants_values: plan.wants_values,
            body: PlanBody::Explain { options: *shown, plan: Arc::new(plan) },
            init: Vec::new(),
            ctes: Vec::new(),
            columns: Some(vec![column]),
            parameters,
            tag: "EXPLAIN",
            notices,
            needs,
        });
    }
    if let StatementKind::Declare { name, hold, scroll, statement } = &statement.kind {
        let mut bound = binder::bind(statement, context)?;
        let room = statement.room.max(context.catalog.room()).plus(bound.room);
        let (mut plan, keys) = room.provide(|| {
            let keys = if let Bound::Query(query) = &mut bound.bound { binder::add_keys(query) } else { Vec::new() };
            optimize(bound, options, values, room).map(|plan| (plan, keys))
        })?;
        let needs = std::mem::take(&mut plan.needs);
        if !matches!(plan.body, PlanBody::Query(_)) {
            return Err(Error::new(SqlState::INVALID_CURSOR_DEFINITION, "DECLARE CURSOR takes a query"));
        }
        let wants_values = plan.wants_values;
        let (parameters, notices) = (plan.parameters.clone(), plan.notices.clone());
        let cursor = DeclaredCursor { name: name.clone(), hold: *hold, scroll: *scroll, keys, plan: Arc::new(plan) };
        let body = PlanBody::Declare(Box::new(cursor));
        let (init, ctes) = (Vec::new(), Vec::new());
        return Ok(Plan {
            body,
            init,
            ctes,
            columns: None,
            parameters,
            tag: "DECLARE CURSOR",
            notices,
            room,
            needs,
            wants_values,
        });
    }
    let room = statement.room.max(context.catalog.room());
    let bound = binder::bind(statement, context)?;
    let room = room.plus(bound.room);
    let mut plan = room.provide(|| optimize(bound, options, values, room))?;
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
    let room = execute.room;
    room.provide(|| optimize(binder::bind_arguments(args, types, context)?, Options::default(), &[], room))
}
