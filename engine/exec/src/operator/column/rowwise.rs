//! Filter and projection of batches. Rows that come as rows, and a batch in which an expression fails, go through the row
//! evaluator one by one: an error in the data of a row waits until the rows before it have been taken, since a LIMIT or a cursor
//! may never ask for it.

use super::{Chunk, ColumnOperator};
use crate::Row;
use crate::column::compiled_expr::{CompiledExpr, compile_all, mark_slots};
use crate::column::{ColumnBatch, ColumnVector, all_rows};
use crate::eval::Context;
use crate::program::{ProgramNode, ProgramOp};
use crate::pushdown::ColumnDemand;
use quorate_planner::plan::Expr;
use quorate_types::error::{Error, Result};

/// State of a filter or projection.
pub(super) struct ColumnarProjection {
    pub(super) input: ColumnOperator,
    /// Made for the first batch.
    formulas: Option<Vec<CompiledExpr>>,
    /// The error of the row after those returned last.
    failed: Option<Error>,
}

/// The expressions of a node, and whether it is a filter.
fn exprs_and_is_filter(tree: &ProgramNode) -> (&[Expr], bool) {
    match &tree.step {
        ProgramOp::Filter(condition) => (std::slice::from_ref(condition), true),
        ProgramOp::Project(exprs) => (&exprs[..], false),
        _ => (&[], false),
    }
}

/// A computed value is made even if it is not needed, since it may fail.
fn can_skip_expr(expr: &Expr, is_needed: bool) -> bool {
    !is_needed && matches!(expr, Expr::Column { .. })
}

/// The first rows of a projection are made of as many rows of its input, and its distinct rows are the groups of that by its expressions.
fn input_demand<'t>(tree: &'t ProgramNode, demand: ColumnDemand<'t>) -> ColumnDemand<'t> {
    if let (ProgramOp::Project(exprs), ColumnDemand::First(keys, limit, None)) = (&tree.step, demand) {
        return ColumnDemand::First(keys, limit, Some(exprs));
    }
    let (ProgramOp::Project(exprs), ColumnDemand::Groups((keys, []))) = (&tree.step, demand) else {
        return ColumnDemand::Rows;
    };
    let is_column = |(place, key): (usize, &Expr)| matches!(key, Expr::Column { slot, .. } if *slot == place);
    let is_distinct = keys.len() == exprs.len() && keys.iter().enumerate().all(is_column);
    if is_distinct { ColumnDemand::Groups((&exprs[..], &[])) } else { ColumnDemand::Rows }
}

pub(super) fn is_data_error(error: &Error) -> bool {
    error.sqlstate().is_some_and(|state| state.as_str().starts_with("22"))
}

impl ColumnarProjection {
    pub(super) fn new(tree: &ProgramNode, needed: &[bool]) -> ColumnarProjection {
        let (exprs, is_filter) = exprs_and_is_filter(tree);
        let mut below = if is_filter { needed.to_vec() } else { vec![false; tree.inputs[0].types.len()] };
        for (slot, expr) in exprs.iter().enumerate() {
            if is_filter || !can_skip_expr(expr, needed[slot]) {
                mark_slots(expr, &mut below);
            }
        }
        ColumnarProjection { input: ColumnOperator::for_columns(&tree.inputs[0], below), formulas: None, failed: None }
    }

    /// See `ColumnOperator::start_prefetch`.
    pub(super) async fn start_prefetch(
        &mut self,
        tree: &ProgramNode,
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<()> {
        self.input.start_prefetch(input_demand(tree, demand), context).await.map(drop)
    }

    pub(super) async fn next(
        &mut self,
        tree: &ProgramNode,
        needed: &[bool],
        demand: ColumnDemand<'_>,
        context: &mut Context<'_>,
    ) -> Result<Option<Chunk>> {
        let below = input_demand(tree, demand);
        loop {
            if let Some(error) = self.failed.take() {
                return Err(error);
            }
            let rows = match self.input.next(below, context).await? {
                None => return Ok(None),
                Some(Chunk::Rows(rows)) => rows,
                Some(Chunk::Groups(distinct)) => return Ok(Some(Chunk::Groups(distinct))),
                Some(Chunk::Columns(batch)) => match self.process_batch(tree, &batch, needed, context).await {
                    Ok(made) if made.count == 0 => continue,
                    Ok(made) => return Ok(Some(Chunk::Columns(made))),
                    Err(error) if is_data_error(&error) => batch.to_rows(),
                    Err(error) => return Err(error),
                },
            };
            let mut out = Vec::with_capacity(rows.len());
            match process_rows(tree, rows, &mut out, context).await {
                Err(error) if is_data_error(&error) => self.failed = Some(error),
                worked => worked?,
            }
            if !out.is_empty() {
                return Ok(Some(Chunk::Rows(out)));
            }
        }
    }

    async fn process_batch(
        &mut self,
        tree: &ProgramNode,
        batch: &ColumnBatch,
        needed: &[bool],
        context: &mut Context<'_>,
    ) -> Result<ColumnBatch> {
        let (exprs, is_filter) = exprs_and_is_filter(tree);
        let formulas = &*self.formulas.get_or_insert_with(|| compile_all(exprs, context));
        let rows = all_rows(batch.count);
        if is_filter {
            return Ok(batch.gather(needed, &formulas[0].select(&exprs[0], batch, &rows, context).await?));
        }
        let mut columns = Vec::with_capacity(exprs.len());
        for (slot, expr) in exprs.iter().enumerate() {
            columns.push(match can_skip_expr(expr, needed[slot]) {
                true => ColumnVector::nulls(batch.count),
                false => formulas[slot].values(expr, batch, &rows, context).await?.into_owned(),
            });
        }
        Ok(ColumnBatch { count: batch.count, columns })
    }
}

async fn process_rows(tree: &ProgramNode, rows: Vec<Row>, out: &mut Vec<Row>, context: &mut Context<'_>) -> Result<()> {
    let (exprs, is_filter) = exprs_and_is_filter(tree);
    let mut memory = context.new_memory_charge("computed values");
    for row in rows {
        if !is_filter {
            let row = context.evaluate(exprs, &row).await?;
            let computed = row.iter().zip(exprs).filter(|(_, expr)| !matches!(expr, Expr::Column { .. }));
            memory.charge(computed.map(|(value, _)| value), 0)?;
            out.push(row);
        } else if context.holds(&exprs[0], &row).await? {
            out.push(row);
        }
    }
    Ok(())
}
