//! Subqueries that run to their end: all rows of a tree, the one value that they make, and the init plans of a statement.

use super::{CteSpool, Operator};
use crate::Row;
use crate::eval::Context;
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::ApplyKind;
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

impl Context<'_> {
    /// All rows of a tree, for a caller that uses them up at once: they are charged only while they are collected.
    pub async fn collect(&mut self, tree: &Arc<crate::program::ProgramNode>) -> Result<Vec<Row>> {
        Operator::new(tree).collect_into(&mut self.new_memory_charge("a subquery"), self).await
    }
}

/// Runs the init plans: the subqueries whose values the rest of the statement reads.
pub async fn run_init_plans(context: &mut Context<'_>) -> Result<()> {
    // A statement of several parts runs each of them before the first part that needs it.
    let count = if context.program.parts.is_empty() { context.program.init.len() } else { 0 };
    run_init_plans_up_to(context, count).await
}

/// Runs the first `count` init plans, unless they have run already.
pub async fn run_init_plans_up_to(context: &mut Context<'_>, count: usize) -> Result<()> {
    for (kind, tree) in context.program.init.iter().take(count).skip(context.env.init.len()) {
        let value = match subquery_value(context, kind, tree, &[]).await {
            Ok(value) => Ok(value),
            Err(error) => match error.sqlstate().filter(|state| is_data_error(*state)) {
                Some(state) => {
                    // A WITH query that failed meanwhile restarts for its next reader.
                    context.ctes.all().iter_mut().for_each(CteSpool::discard_if_failed);
                    Err((state, error.message().to_owned()))
                }
                None => return Err(error),
            },
        };
        context.env.memory.grow(value.as_ref().map_or(0, Value::heap_size))?;
        context.env.init.push(value);
    }
    Ok(())
}

/// Whether an error was caused by the data that a subquery read. It is raised only if the subquery's value is used.
fn is_data_error(state: SqlState) -> bool {
    state == SqlState::CARDINALITY_VIOLATION || state.as_str().starts_with("22")
}

/// Runs a subquery and makes its one value.
pub async fn subquery_value(
    context: &mut Context<'_>,
    kind: &ApplyKind,
    tree: &Arc<crate::program::ProgramNode>,
    outer: &[Value],
) -> Result<Value> {
    let (mut operator, mut memory, mut rows) =
        (Operator::new(tree), context.new_memory_charge("a subquery"), Vec::new());
    if let ApplyKind::Exists = kind {
        operator.set_limit_hint(1);
    }
    while rows.len() < rows_needed(kind)
        && let Some(batch) = operator.next(context).await?
    {
        memory.charge_rows(&batch)?;
        rows.extend(batch);
    }
    value_of_rows(context, kind, tree, rows, outer).await
}

/// The number of rows that decide the value of a subquery.
pub fn rows_needed(kind: &ApplyKind) -> usize {
    match kind {
        ApplyKind::Exists => 1,
        ApplyKind::Scalar => 2,
        ApplyKind::Array | ApplyKind::Quantified { .. } => usize::MAX,
    }
}

/// The value of a subquery that has given `rows`; the left side of a quantified comparison is over `outer`.
pub async fn value_of_rows(
    context: &mut Context<'_>,
    kind: &ApplyKind,
    tree: &crate::program::ProgramNode,
    mut rows: Vec<Row>,
    outer: &[Value],
) -> Result<Value> {
    match kind {
        ApplyKind::Scalar if rows.len() > 1 => Err(Error::new(
            SqlState::CARDINALITY_VIOLATION,
            "more than one row returned by a subquery used as an expression",
        )),
        ApplyKind::Scalar => Ok(rows.pop().and_then(|row| row.into_iter().next()).unwrap_or_default()),
        ApplyKind::Exists => Ok(Value::Bool(!rows.is_empty())),
        ApplyKind::Array => {
            let element = tree.types.first().cloned().unwrap_or(quorate_types::Type::Unknown);
            let values: Vec<Value> = rows.into_iter().filter_map(|row| row.into_iter().next()).collect();
            quorate_function::aggregate::array_of_rows(&element, values)
        }
        ApplyKind::Quantified { left, op, all } => {
            Ok(eval_any_all(&box_in_place(|| context.evaluate(left, outer)).await?, *op, *all, &rows))
        }
    }
}

/// `left op ANY (rows)` or ALL.
pub fn eval_any_all(left: &[Value], op: quorate_planner::plan::CompareOp, all: bool, rows: &[Row]) -> Value {
    crate::eval::fold_any_or_all(rows.iter().map(|row| crate::eval::compare_rows(op, left, row)), all)
}
