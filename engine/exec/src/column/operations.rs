//! Functions, casts and operators that have no kernel, over a batch at the gateway. They may need the session, as
//! `to_char` does, so a leaseholder cannot run them.
//!
//! Each operation runs for all rows before the one above it, which saves the row evaluator's walk for each row. Lazy
//! ones, such as CASE, are not taken. Like a kernel, this reports no error.

use super::batch::ColumnBatch;
use super::kernel::Kernel;
use super::texts::TextColumn;
use super::vector::{ColumnVector, map_rows};
use crate::eval::{
    Env, apply_operator, as_array, compare, compare_with_elements, make_array, spend_on_arguments, truth_to_value,
};
use quorate_function::{BuiltinBody, Call};
use quorate_planner::plan::{Expr, Operator};
use quorate_types::budget::{ValueBudget, charged_bytes};
use quorate_types::error::Result;
use quorate_types::{Value, cast};
use std::borrow::Cow;

/// A deeper expression is left to the row evaluator, which grows the stack.
const MAX_OPERATION_DEPTH: usize = 12;
/// A batch whose computed values take more is left to the row evaluator, which holds the operands of one row at a time.
const MAX_COMPUTED_BYTES: usize = 4 << 20;

/// The way to compute an expression, with the same shape as that.
pub(super) enum Operation {
    Kernel(Kernel),
    /// A value that the environment has.
    Constant,
    Apply(Vec<Operation>),
}

/// The operands of an expression that is not lazy, has no effect and never waits.
fn eager_operands(expr: &Expr) -> Option<Vec<&Expr>> {
    match expr {
        Expr::Call { function, args, .. } => {
            let is_pure = matches!(function.body(), BuiltinBody::Pure(_)) && !function.is_volatile();
            (is_pure && !expr.is_variadic()).then(|| args.iter().collect())
        }
        Expr::Cast { input, .. } => Some(vec![input]),
        // The row evaluator follows a chain of `->` without copying the documents on the way.
        Expr::Binary { left, .. } if matches!(**left, Expr::Binary { op: Operator::JsonGet, .. }) => None,
        Expr::Binary { left, right, .. } => Some(vec![left, right]),
        Expr::Compare { left, right, .. } if !left.ty().is_row() => Some(vec![left, right]),
        Expr::Array { elements, .. } => Some(elements.iter().collect()),
        // The row evaluator looks a value up in a set of the elements of a constant array.
        Expr::Quantified { left, array, .. } if matches!(**array, Expr::Column { .. }) => Some(vec![left, array]),
        // For a NULL array the index is computed in vain. An error in it only makes the operation give up.
        Expr::Subscript { array, indexes, .. } if let [index] = &indexes[..] => Some(vec![array, index]),
        _ => None,
    }
}

impl Operation {
    /// `kernel_of` makes the kernel of a part, if that has one.
    pub fn new(expr: &Expr, kernel_of: &dyn Fn(&Expr) -> Option<Kernel>, depth: usize) -> Option<Operation> {
        if depth == MAX_OPERATION_DEPTH {
            return None;
        }
        let operand = |operand: &Expr| match operand {
            Expr::Literal { .. } | Expr::Parameter { .. } | Expr::Init { .. } | Expr::Outer { .. } => {
                Some(Operation::Constant)
            }
            _ => kernel_of(operand).map(Operation::Kernel).or_else(|| Operation::new(operand, kernel_of, depth + 1)),
        };
        eager_operands(expr)?.into_iter().map(operand).collect::<Option<_>>().map(Operation::Apply)
    }

    /// The values of `expr`, from which this was made, in the selected `rows`. `budget` is charged with all computed
    /// values.
    pub fn values<'b>(
        &self,
        expr: &Expr,
        batch: &'b ColumnBatch,
        rows: &[u32],
        env: &Env,
        budget: &mut ValueBudget,
    ) -> Option<Cow<'b, ColumnVector>> {
        let operations = match self {
            Operation::Kernel(kernel) => return kernel.values(batch, rows),
            Operation::Constant => {
                return Some(Cow::Owned(ColumnVector::Repeated(env.eval(expr, &[]).ok()?, rows.len())));
            }
            Operation::Apply(operations) => operations,
        };
        let operands = operations.iter().zip(eager_operands(expr)?);
        let inputs = operands.map(|(operation, operand)| operation.values(operand, batch, rows, env, budget));
        let inputs: Vec<_> = inputs.collect::<Option<_>>()?;
        let count = rows.len();
        let types = &env.types;
        let values = match expr {
            Expr::Call { function, args: exprs, ty } => {
                let BuiltinBody::Pure(body) = function.body() else { return None };
                map_within_budget(&inputs, count, budget, |args| {
                    if function.is_strict() && args.iter().any(Value::is_null) {
                        return Ok(Value::Null);
                    }
                    spend_on_arguments(function, args)?;
                    let arg_types = &|index: usize| exprs.get(index).map(Expr::ty);
                    body(&Call { args, arg_types, ty, types, regexes: &env.regexes })
                })
            }
            Expr::Cast { input, to, kind } => {
                let from = input.ty();
                map_within_budget(&inputs, count, budget, |input| cast(&input[0], from, to, *kind, types))
            }
            Expr::Binary { op: Operator::Concat, .. } if let Some(texts) = concat_packed(&inputs, count) => {
                Some(ColumnVector::Texts(texts))
            }
            Expr::Binary { op, .. } => map_within_budget(&inputs, count, budget, |sides| {
                apply_operator(*op, &sides[0], &sides[1], expr, types)
            }),
            Expr::Compare { op, .. } => map_within_budget(&inputs, count, budget, |sides| {
                Ok(truth_to_value(compare(*op, &sides[0], &sides[1])))
            }),
            Expr::Array { elements, ty } => {
                map_within_budget(&inputs, count, budget, |values| make_array(elements, ty, values.to_vec()))
            }
            Expr::Quantified { op, all, .. } => map_within_budget(&inputs, count, budget, |sides| {
                as_array(&sides[1]).map_or(Ok(Value::Null), |array| compare_with_elements(*op, &sides[0], array, *all))
            }),
            Expr::Subscript { .. } => map_within_budget(&inputs, count, budget, |sides| {
                let element = as_array(&sides[0]).and_then(|array| array.get(&[sides[1].as_i64()?]));
                Ok(element.cloned().unwrap_or_default())
            }),
            _ => None,
        };
        values.map(Cow::Owned)
    }
}

/// `||` of short texts, without making values of them.
fn concat_packed(sides: &[Cow<'_, ColumnVector>], count: usize) -> Option<TextColumn> {
    fn text_at(side: &ColumnVector, row: usize) -> Option<&str> {
        match side {
            ColumnVector::Texts(texts) if !texts.is_padded() => Some(texts.trimmed(row)),
            ColumnVector::Repeated(Value::Text(text), _) => Some(text),
            _ => None,
        }
    }
    let [left, right] = sides else { return None };
    let mut joined = TextColumn::new(false);
    for row in 0..count {
        let parts = [text_at(left, row)?, text_at(right, row)?];
        let is_pushed = match left.is_null(row) || right.is_null(row) {
            true => joined.try_push(&Value::Null),
            false => joined.try_push_joined(parts[0], parts[1]),
        };
        if !is_pushed {
            return None;
        }
    }
    Some(joined)
}

fn map_within_budget(
    inputs: &[Cow<'_, ColumnVector>],
    count: usize,
    budget: &mut ValueBudget,
    operation: impl Fn(&[Value]) -> Result<Value>,
) -> Option<ColumnVector> {
    map_rows(inputs, count, |args| {
        let value = operation(args).ok()?;
        budget.grow(charged_bytes(&value).ok()?).ok()?;
        (budget.used() <= MAX_COMPUTED_BYTES).then_some(value)
    })
}
