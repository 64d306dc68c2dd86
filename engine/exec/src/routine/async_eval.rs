//! Expressions that call routines.
//!
//! The calls in an expression are made first, and `Env::eval` then finds their values. AND, OR, CASE and COALESCE are walked
//! here instead, so that a call is made only if its value is needed. No part is evaluated twice.

use super::invocation::Invocation;
use crate::Row;
use crate::eval::{CallTransaction, Context, Env, NestedFuture, deeper, truth_to_value};
use futures::future::BoxFuture;
use quorate_planner::plan::{Expr, RoutineCall};
use quorate_types::error::Result;
use quorate_types::{Value, stack};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Poll, Waker};

/// The values of `exprs` over `row`.
pub fn evaluate_with_calls<'a>(
    context: &'a mut Context<'_>,
    exprs: &'a [Expr],
    row: &'a [Value],
) -> BoxFuture<'a, Result<Row>> {
    Box::pin(async move {
        let (mut values, mut holds) = (Vec::with_capacity(exprs.len()), Vec::new());
        let mut held = 0;
        for expr in exprs {
            if held < values.len() && expr.calls_routine() {
                holds.extend(context.env.charge_held_values(&values[held..])?);
                held = values.len();
            }
            values.push(value(context, expr, row).await?);
        }
        Ok(values)
    })
}

/// The value of `expr` over `row`.
pub fn value<'a>(context: &'a mut Context<'_>, expr: &'a Expr, row: &'a [Value]) -> NestedFuture<'a, Result<Value>> {
    deeper(move || async move {
        if needs_async_walk(expr) && expr.calls_routine() {
            return evaluate_async(context, expr, row).await;
        }
        let (mut parts, known) = (Vec::new(), context.env.nesting.awaited.len());
        collect_calling_subexprs(expr, &mut parts);
        let (mut result, mut holds) = (Ok(Value::Null), Vec::new());
        let mut parts = parts.into_iter().peekable();
        while let Some(part) = parts.next() {
            let found = value(context, part, row).await.and_then(|found| {
                if parts.peek().is_some() {
                    holds.extend(context.env.charge_held_values(std::slice::from_ref(&found))?);
                }
                Ok(found)
            });
            match found {
                Ok(found) => context.env.nesting.awaited.push((std::ptr::from_ref(part).addr(), found)),
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        if result.is_ok() {
            result = context.evaluate_with_retry(|env| env.operands.scoped(|| env.eval(expr, row))).await;
        }
        context.env.nesting.awaited.truncate(known);
        result
    })
}

fn needs_async_walk(expr: &Expr) -> bool {
    use Expr as E;
    matches!(
        expr,
        E::Routine { .. }
            | E::And(_)
            | E::Or(_)
            | E::Case { .. }
            | E::Coalesce { .. }
            | E::Share { .. }
            | E::Checked { .. }
    )
}

/// The outermost parts below `expr` that are walked and call a routine.
fn collect_calling_subexprs<'e>(expr: &'e Expr, parts: &mut Vec<&'e Expr>) {
    for part in expr.child_exprs() {
        if !needs_async_walk(part) {
            stack::with_enough_stack(|| collect_calling_subexprs(part, parts));
        } else if part.calls_routine() {
            parts.push(part);
        }
    }
}

async fn evaluate_async(context: &mut Context<'_>, expr: &Expr, row: &[Value]) -> Result<Value> {
    match expr {
        Expr::Routine { call, args, .. } => {
            let mut invocation = match Invocation::take_suspended(context.env, call)? {
                Some(resumed) => resumed,
                None => {
                    let args = if args.is_empty() { Vec::new() } else { context.evaluate(args, row).await? };
                    if call.routine.is_strict && args.iter().any(Value::is_null) {
                        return Ok(Value::Null);
                    }
                    Invocation::new(context.env, call, args)?
                }
            };
            let txn = (!context.env.nesting.is_detached).then_some(&mut *context.txn);
            invocation.run(CallTransaction { txn, client: context.client }, context.env).await
        }
        Expr::And(parts) | Expr::Or(parts) => {
            let (decides, mut is_unknown) = (matches!(expr, Expr::Or(_)), false);
            for part in parts {
                match value(context, part, row).await?.as_bool() {
                    Some(found) if found == decides => return Ok(Value::Bool(decides)),
                    found => is_unknown |= found.is_none(),
                }
            }
            Ok(truth_to_value((!is_unknown).then_some(!decides)))
        }
        Expr::Case { branches, otherwise, .. } => {
            for (condition, result) in branches {
                if value(context, condition, row).await?.is_true() {
                    return value(context, result, row).await;
                }
            }
            let Some(otherwise) = otherwise else { return Ok(Value::Null) };
            value(context, otherwise, row).await
        }
        Expr::Coalesce { args, .. } => {
            for arg in args {
                let found = value(context, arg, row).await?;
                if !found.is_null() {
                    return Ok(found);
                }
            }
            Ok(Value::Null)
        }
        Expr::Share { value: shared, body } => {
            let shared = value(context, shared, row).await?;
            let _hold = context.env.charge_held_values(std::slice::from_ref(&shared))?;
            context.env.shared.get_mut().push(shared);
            let result = value(context, body, row).await;
            context.env.shared.get_mut().pop();
            result
        }
        Expr::Checked { input, rules, .. } => {
            let found = value(context, input, row).await?;
            context.check_value(&found, rules).await.map(|()| found)
        }
        _ => Err(quorate_types::error::Error::internal("this expression is not walked")),
    }
}

/// Makes a call where nothing can wait, such as in the key of an index. It may compute, but not read or write tables.
pub fn call_without_transaction(env: &Env, call: &Arc<RoutineCall>, args: &[Expr], row: &[Value]) -> Result<Value> {
    let args = env.eval_all(args, row)?;
    if call.routine.is_strict && args.iter().any(Value::is_null) {
        return Ok(Value::Null);
    }
    let (mut caller, state) = (env.nested_env(Vec::new()), env.facts.state.clone());
    caller.nesting.is_detached = true;
    let mut invocation = Invocation::new(&mut caller, call, args)?;
    let result = {
        let host = CallTransaction { txn: None, client: &state.client };
        let mut work = pin!(tokio::task::coop::unconstrained(invocation.run(host, &mut caller)));
        // The future is pending only to yield to other tasks, which it cannot do here.
        loop {
            if let Poll::Ready(result) = work.as_mut().poll(&mut std::task::Context::from_waker(Waker::noop())) {
                break result;
            }
        }
    };
    std::mem::take(&mut caller.effects.get_mut().notices).into_iter().for_each(|notice| env.notice(notice));
    result
}
