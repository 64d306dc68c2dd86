//! `CompiledExpr`: an expression over batches at the gateway. A kernel computes it, or else an `Operation`. If it has
//! neither, or they give up, the row evaluator takes the batch.

use super::batch::ColumnBatch;
use super::kernel::{Kernel, KernelDecoder, LikeKernel, membership_kernel};
use super::operations::Operation;
use super::vector::ColumnVector;
use crate::eval::{Context, Env};
use quorate_planner::plan::Expr;
use quorate_planner::plan::fragment::FragmentCompiler;
use quorate_types::budget::ValueBudget;
use quorate_types::error::Result;
use quorate_types::like::escape_char;
use quorate_types::{Type, Value, interrupt};
use std::borrow::Cow;
use std::sync::atomic::{AtomicBool, Ordering};

/// The compiled form of an expression. Each call takes the expression again: an execution identifies the parts of its
/// program by address (`eval/execution_cache.rs`), so they are never copied.
pub struct CompiledExpr {
    kernel: Option<Kernel>,
    operation: Option<Operation>,
    /// Whether the operation has given up on a batch. It is not tried again, since its work would be done twice.
    has_given_up: AtomicBool,
    slots: Vec<usize>,
}

/// Marks the slots that `expr` reads.
pub fn mark_slots(expr: &Expr, slots: &mut [bool]) {
    expr.walk(&mut |part| {
        if let Expr::Column { slot, .. } = part
            && let Some(is_read) = slots.get_mut(*slot)
        {
            *is_read = true;
        }
    });
}

impl CompiledExpr {
    /// Evaluates the constant parts, so the result serves one run of an operator.
    pub fn new(expr: &Expr, context: &Context<'_>) -> CompiledExpr {
        context.program.plan.room.provide(|| {
            let mut slots = Vec::new();
            expr.walk(&mut |part| {
                if let Expr::Column { slot, .. } = part {
                    slots.push(*slot);
                }
            });
            slots.sort_unstable();
            slots.dedup();
            let kernel = compile(expr, context.env);
            let operation =
                if kernel.is_some() { None } else { Operation::new(expr, &|part| compile(part, context.env), 0) };
            CompiledExpr { kernel, operation, has_given_up: AtomicBool::new(false), slots }
        })
    }

    fn values_by_operation(&self, expr: &Expr, batch: &ColumnBatch, rows: &[u32], env: &Env) -> Option<ColumnVector> {
        let operation = self.operation.as_ref()?;
        if rows.is_empty() || self.has_given_up.load(Ordering::Relaxed) {
            return None;
        }
        let values = operation.values(expr, batch, rows, env, &mut ValueBudget::default());
        self.has_given_up.store(values.is_none(), Ordering::Relaxed);
        values.map(Cow::into_owned)
    }

    /// The values of `expr` in the selected `rows`.
    pub async fn values<'b>(
        &self,
        expr: &Expr,
        batch: &'b ColumnBatch,
        rows: &[u32],
        context: &mut Context<'_>,
    ) -> Result<Cow<'b, ColumnVector>> {
        if let Some(values) = self.kernel.as_ref().and_then(|kernel| kernel.values(batch, rows)) {
            return Ok(values);
        }
        if let Some(values) = self.values_by_operation(expr, batch, rows, context.env) {
            interrupt::spend_and_yield(rows.len()).await?;
            return Ok(Cow::Owned(values));
        }
        let (mut row, mut values) = (vec![Value::Null; batch.columns.len()], ColumnVector::default());
        // A batch has a bounded number of rows, but each computed value may be of any size.
        let mut memory = context.new_memory_charge("computed values");
        for number in rows {
            self.load(batch, *number, &mut row);
            let value = context.value(expr, &row).await?;
            if value.heap_size() > 0 {
                memory.charge([&value], 0)?;
            }
            values.push(value);
        }
        Ok(Cow::Owned(values))
    }

    /// Filters `rows` by the condition `expr`.
    pub async fn select(
        &self,
        expr: &Expr,
        batch: &ColumnBatch,
        rows: &[u32],
        context: &mut Context<'_>,
    ) -> Result<Vec<u32>> {
        if let Some(selected) = self.kernel.as_ref().and_then(|kernel| kernel.select(batch, rows)) {
            return Ok(selected);
        }
        if let Some(truths) = self.values_by_operation(expr, batch, rows, context.env) {
            interrupt::spend_and_yield(rows.len()).await?;
            let chosen = rows.iter().enumerate().filter(|(at, _)| truths.value(*at).is_true());
            return Ok(chosen.map(|(_, row)| *row).collect());
        }
        let (mut row, mut selected) = (vec![Value::Null; batch.columns.len()], Vec::new());
        for number in rows {
            self.load(batch, *number, &mut row);
            if context.holds(expr, &row).await? {
                selected.push(*number);
            }
        }
        Ok(selected)
    }

    fn load(&self, batch: &ColumnBatch, number: u32, row: &mut [Value]) {
        for slot in &self.slots {
            if let Some(column) = batch.columns.get(*slot) {
                row[*slot] = column.value(number as usize).into_owned();
            }
        }
    }
}

/// The values of several expressions in the selected `rows`.
pub async fn evaluate_all<'b>(
    formulas: &[CompiledExpr],
    exprs: &[Expr],
    batch: &'b ColumnBatch,
    rows: &[u32],
    context: &mut Context<'_>,
) -> Result<Vec<Cow<'b, ColumnVector>>> {
    let mut values = Vec::with_capacity(exprs.len());
    for (formula, expr) in formulas.iter().zip(exprs) {
        values.push(formula.values(expr, batch, rows, context).await?);
    }
    Ok(values)
}

pub fn compile_all(exprs: &[Expr], context: &Context<'_>) -> Vec<CompiledExpr> {
    exprs.iter().map(|expr| CompiledExpr::new(expr, context)).collect()
}

fn compile(expr: &Expr, env: &Env) -> Option<Kernel> {
    if let Expr::Column { slot, .. } = expr {
        return Some(Kernel::Column(*slot));
    }
    // A kernel knows no types, and would take an unparsed jsonb for json.
    if expr.any(&mut |part| matches!(part, Expr::Column { ty: Type::Jsonb, .. })) {
        return None;
    }
    kernel_via_fragment_code(expr, env)
        .or_else(|| long_in_list_kernel(expr, env))
        .or_else(|| escaped_like_kernel(expr, env))
}

/// The kernel for LIKE with a constant pattern and ESCAPE, which a fragment's code cannot express.
fn escaped_like_kernel(expr: &Expr, env: &Env) -> Option<Kernel> {
    let Expr::Like { input, pattern, escape: Some(escape), case_insensitive, negated } = expr else { return None };
    let constant = |expr: &Expr| match expr {
        Expr::Literal { .. } | Expr::Parameter { .. } | Expr::Init { .. } => env.eval(expr, &[]).ok(),
        _ => None,
    };
    let escape = escape_char(constant(escape)?.as_str()?).ok()?;
    let pattern = LikeKernel::new(constant(pattern)?.as_str()?, escape, *case_insensitive)?;
    let kernel = Kernel::Like(Box::new(kernel_via_fragment_code(input, env)?), pattern);
    Some(if *negated { Kernel::Not(Box::new(kernel)) } else { kernel })
}

/// The kernel for an IN list with more constants than a fragment's code can hold. In a subquery it would sort them on
/// each run, so there the row evaluator's set is used instead.
fn long_in_list_kernel(expr: &Expr, env: &Env) -> Option<Kernel> {
    let Expr::InList { input, list, negated } = expr else { return None };
    let varies = &mut |part: &Expr| {
        !matches!(part, Expr::Literal { .. } | Expr::Parameter { .. } | Expr::Cast { .. } | Expr::Negate { .. })
    };
    if !env.outer.is_empty() || list.iter().any(|candidate| candidate.any(varies)) {
        return None;
    }
    let values = list.iter().map(|candidate| env.eval(candidate, &[]).ok());
    let kernel = membership_kernel(Box::new(kernel_via_fragment_code(input, env)?), values.collect::<Option<_>>()?);
    Some(if *negated { Kernel::Not(Box::new(kernel)) } else { kernel })
}

fn kernel_via_fragment_code(expr: &Expr, env: &Env) -> Option<Kernel> {
    let mut compiler = FragmentCompiler::with_extended_ops();
    let code = compiler.compile_expr(expr)?;
    // The error of a constant counts only if a row needs its value.
    let constants = compiler.constants().iter().map(|constant| env.eval(constant, &[]).ok());
    KernelDecoder::new(constants.collect::<Option<_>>()?).read(&code)
}
