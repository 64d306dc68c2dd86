//! Operators that look at one row at a time: filter, projection, limit.

use super::sort::key_values;
use super::{Operator, compare_keys, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::program::{ProgramNode, ProgramOp};
use quorate_net::runtime::box_in_place;
use quorate_planner::plan::{Expr, SortKey};
use quorate_types::Value;
use quorate_types::error::{Error, Result, SqlState};
use std::sync::Arc;

/// State of a filter or projection.
pub struct RowwiseOperator {
    tree: Arc<ProgramNode>,
    input: Operator,
    /// Rows of the input that have not been looked at.
    rest: std::vec::IntoIter<Row>,
    /// The error of the row after those returned last.
    failed: Option<Error>,
    is_volatile: Option<bool>,
    /// The input has no rows beyond `rest`.
    is_last: bool,
}

impl RowwiseOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> RowwiseOperator {
        let input = Operator::new(&tree.inputs[0]);
        RowwiseOperator { tree, input, rest: Vec::new().into_iter(), failed: None, is_volatile: None, is_last: false }
    }

    /// See `Operator::is_exhausted`.
    pub fn is_exhausted(&self) -> bool {
        self.is_last && self.rest.len() == 0 && self.failed.is_none()
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.input.set_limit_hint(rows);
    }

    /// Passes on which values matter; see `Operator::set_wanted_values`.
    pub fn set_wanted_values(&mut self, slot: usize, values: &[Value]) {
        match &self.tree.step {
            ProgramOp::Filter(_) => self.input.set_wanted_values(slot, values),
            ProgramOp::Project(exprs) => {
                if let Some(Expr::Column { slot, .. }) = exprs.get(slot) {
                    self.input.set_wanted_values(*slot, values);
                }
            }
            _ => {}
        }
    }

    /// The next rows. An error in the data of a row waits until the rows before it have been taken: a LIMIT or a cursor may
    /// never ask for it.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let mut out = Vec::new();
        while out.is_empty() {
            if let Some(error) = self.failed.take() {
                return Err(error);
            }
            if self.rest.len() == 0 {
                let Some(batch) = self.input.next(context).await? else { return Ok(None) };
                (self.rest, self.is_last) = (batch.into_iter(), self.input.is_exhausted());
            }
            match self.process_pending_rows(context, &mut out).await {
                Err(error) if error.sqlstate().is_some_and(|state| state.to_string().starts_with("22")) => {
                    self.failed = Some(error);
                }
                worked => worked?,
            }
        }
        Ok(Some(out))
    }

    /// Processes the rows of `rest` into `out`. Takes only the first one if rows that are never asked for must have no
    /// side effects.
    async fn process_pending_rows(&mut self, context: &mut Context<'_>, out: &mut Vec<Row>) -> Result<()> {
        let (exprs, is_filter) = match &self.tree.step {
            ProgramOp::Filter(predicate) => (std::slice::from_ref(predicate), true),
            ProgramOp::Project(exprs) => (&exprs[..], false),
            _ => return Err(Error::internal("a row-wise operator has another step")),
        };
        let is_volatile = || exprs.iter().any(Expr::is_volatile);
        // A batch has a bounded number of rows, but what is computed for each may be of any size.
        let mut memory = (!is_filter && self.rest.len() > 1).then(|| context.new_memory_charge("computed values"));
        out.reserve(if context.env.row_by_row { 1 } else { self.rest.len() });
        for row in self.rest.by_ref() {
            if !is_filter {
                let row = context.evaluate(exprs, &row).await?;
                if let Some(memory) = &mut memory {
                    let computed = row.iter().zip(exprs).filter(|(_, expr)| !matches!(expr, Expr::Column { .. }));
                    memory.charge(computed.map(|(value, _)| value), 0)?;
                }
                out.push(row);
            } else if context.holds(&exprs[0], &row).await? {
                out.push(row);
            }
            if context.env.row_by_row && !out.is_empty() && *self.is_volatile.get_or_insert_with(is_volatile) {
                break;
            }
        }
        Ok(())
    }
}

/// State of a condition that reads no row.
pub struct OneTimeFilter {
    tree: Arc<ProgramNode>,
    input: Operator,
    is_open: bool,
}

impl OneTimeFilter {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> OneTimeFilter {
        let input = Operator::new(&tree.inputs[0]);
        OneTimeFilter { tree, input, is_open: false }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.input.set_limit_hint(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let ProgramOp::Gate(condition) = &self.tree.step else { return Ok(None) };
        if !self.is_open && !context.holds(condition, &[]).await? {
            return Ok(None);
        }
        self.is_open = true;
        self.input.next(context).await
    }
}

/// State of LIMIT and OFFSET.
pub struct LimitOperator {
    tree: Arc<ProgramNode>,
    input: Operator,
    window: Option<(u64, u64)>,
    /// WITH TIES: the keys of the last row within the limit.
    last: Option<Vec<Value>>,
}

impl LimitOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> LimitOperator {
        let input = Operator::new(&tree.inputs[0]);
        LimitOperator { tree, input, window: None, last: None }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let ProgramOp::Limit(limit, offset, ties) = &self.tree.step else { return Ok(None) };
        let (skip, left) = match &mut self.window {
            Some((skip, left)) => (skip, left),
            none => {
                let skip = eval_limit_or_offset(offset.as_ref(), "OFFSET", context).await?.unwrap_or(0);
                let (skip, left) = none
                    .insert((skip, eval_limit_or_offset(limit.as_ref(), "LIMIT", context).await?.unwrap_or(u64::MAX)));
                self.input.set_limit_hint(usize::try_from(skip.saturating_add(*left)).unwrap_or(usize::MAX));
                (skip, left)
            }
        };
        while *left > 0 {
            // Batches that are skipped whole need not become rows.
            let batch = match self.input.as_columns() {
                Some(columns) if offset.is_some() && ties.is_empty() => {
                    box_in_place(|| columns.next_rows_after(skip, context)).await?
                }
                _ => self.input.next(context).await?,
            };
            let Some(mut batch) = batch else { return Ok(None) };
            let skipped = (*skip).min(batch.len() as u64);
            batch.drain(..skipped as usize);
            *skip -= skipped;
            let rest = batch.split_off(batch.len().min(usize::try_from(*left).unwrap_or(usize::MAX)));
            *left -= batch.len() as u64;
            if let (0, Some(row), false) = (*left, batch.last(), ties.is_empty()) {
                self.last = Some(key_values(ties, row, context).await?);
                take_ties(ties, &mut self.last, rest, &mut batch, context).await?;
            }
            if let Some(rows) = non_empty_batch(batch) {
                return Ok(Some(rows));
            }
        }
        let mut more = Vec::new();
        if self.last.is_some()
            && let Some(batch) = self.input.next(context).await?
        {
            take_ties(ties, &mut self.last, batch, &mut more, context).await?;
        }
        Ok(non_empty_batch(more))
    }
}

/// Takes the leading `rows` that tie with the last row within the limit. The first row that differs ends the ties.
async fn take_ties(
    ties: &[SortKey],
    last: &mut Option<Vec<Value>>,
    rows: Vec<Row>,
    out: &mut Vec<Row>,
    context: &mut Context<'_>,
) -> Result<()> {
    for row in rows {
        let is_tie = match last {
            Some(last) => compare_keys(ties, last, &key_values(ties, &row, context).await?).is_eq(),
            None => false,
        };
        if !is_tie {
            *last = None;
            break;
        }
        out.push(row);
    }
    Ok(())
}

/// The value of LIMIT or OFFSET; `None` for NULL.
async fn eval_limit_or_offset(expr: Option<&Expr>, clause: &str, context: &mut Context<'_>) -> Result<Option<u64>> {
    let Some(expr) = expr else { return Ok(None) };
    let value = match expr {
        Expr::Literal { value, .. } => value.as_i64(),
        computed => context.value(computed, &[]).await?.as_i64(),
    };
    let Some(number) = value else { return Ok(None) };
    u64::try_from(number).map(Some).map_err(|_| {
        let code = match clause {
            "LIMIT" => SqlState::INVALID_ROW_COUNT_IN_LIMIT_CLAUSE,
            _ => SqlState::INVALID_ROW_COUNT_IN_RESULT_OFFSET_CLAUSE,
        };
        Error::new(code, format!("{clause} must not be negative"))
    })
}
