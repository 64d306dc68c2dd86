//! Rows that do not come from tables: VALUES, functions in FROM, WITH queries, system tables.

use super::{BATCH_ROWS, non_empty_batch, recursive, spool};
use crate::Row;
use crate::eval::Context;
use crate::function::sets::{PendingRows, call_set_returning};
use crate::history::ChangeRows;
use crate::program::{ProgramNode, ProgramOp};
use crate::system::{self, ColumnFilter, SystemTableQuery};
use quorate_planner::plan::{CellInput, Expr, TableFunction, ValueList};
use quorate_types::error::{Error, Result};
use quorate_types::{Value, interrupt};
use std::sync::Arc;

/// State of a leaf.
pub struct LeafOperator {
    tree: Arc<ProgramNode>,
    place: usize,
    returned: Option<PendingRows>,
    changes: Option<Box<ChangeRows>>,
    /// For a system table: keys that the operators above have added.
    keys: Vec<ColumnFilter>,
}

impl LeafOperator {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> LeafOperator {
        LeafOperator { tree, place: 0, returned: None, changes: None, keys: Vec::new() }
    }

    /// See `Operator::set_wanted_values`.
    pub fn set_wanted_values(&mut self, slot: usize, values: &[Value]) {
        if let ProgramOp::VirtualScan { columns, .. } = &self.tree.step
            && let Some(column) = columns.get(slot)
        {
            self.keys.push(ColumnFilter::new(*column, values.to_vec()));
        }
    }

    /// See `Operator::is_exhausted`.
    pub fn is_exhausted(&self) -> bool {
        match &self.tree.step {
            ProgramOp::Values(rows) => self.place >= rows.len(),
            ProgramOp::ValueList(list) => self.place >= list.row_count(),
            _ => false,
        }
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        match &tree.step {
            ProgramOp::Values(rows) => self.next_values_rows(rows, context).await,
            ProgramOp::ValueList(list) => {
                quorate_net::runtime::box_in_place(|| self.next_value_list_rows(list, context)).await
            }
            ProgramOp::FunctionScan { function: TableFunction::Changes, args, ordinality } => {
                context.choose_read_id().await?;
                quorate_net::runtime::box_in_place(|| self.next_change_rows(args, *ordinality, context)).await
            }
            ProgramOp::FunctionScan { function, args, ordinality } => {
                self.next_function_rows(*function, args, *ordinality, context).await
            }
            ProgramOp::CteScan(cte) => {
                let batch = spool::read(*cte, self.place, context).await?;
                self.place += batch.as_ref().map_or(0, Vec::len);
                Ok(batch)
            }
            ProgramOp::OuterValues => {
                let batch: Vec<Row> =
                    context.env.outer_values.iter().skip(self.place).take(BATCH_ROWS).cloned().collect();
                self.place += batch.len();
                Ok(non_empty_batch(batch))
            }
            ProgramOp::WorkTableScan(round) => {
                let batch = recursive::round_rows(&*context.env.eval_borrowed(round, &[])?, self.place);
                self.place += batch.len();
                Ok(non_empty_batch(batch))
            }
            ProgramOp::VirtualScan { table, columns, keys } if self.place == 0 => {
                context.choose_read_id().await?;
                self.place = 1;
                let mut found = std::mem::take(&mut self.keys);
                for (column, values) in keys {
                    found.push(ColumnFilter::new(*column, context.evaluate(values, &[]).await?));
                }
                let asked = SystemTableQuery { table, columns, keys: found };
                Ok(non_empty_batch(system::rows(&asked, context).await?))
            }
            _ => Ok(None),
        }
    }

    async fn next_values_rows(&mut self, rows: &[Vec<Expr>], context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let mut out = Vec::with_capacity(BATCH_ROWS.min(rows.len() - self.place.min(rows.len())));
        let mut memory = (rows.len() > 1).then(|| context.new_memory_charge("computed values"));
        while let Some(exprs) = rows.get(self.place)
            && out.len() < BATCH_ROWS
        {
            let row = context.evaluate(exprs, &[]).await?;
            if let Some(memory) = &mut memory {
                let is_given = |expr: &Expr| matches!(expr, Expr::Literal { .. } | Expr::Parameter { .. });
                memory.charge(row.iter().zip(exprs).filter(|(_, expr)| !is_given(expr)).map(|(value, _)| value), 0)?;
            }
            out.push(row);
            self.place += 1;
            if context.env.calls_row_by_row() {
                break;
            }
        }
        Ok(non_empty_batch(out))
    }

    async fn next_value_list_rows(&mut self, list: &ValueList, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let mut out = Vec::with_capacity(BATCH_ROWS.min(list.row_count() - self.place));
        let mut memory = context.new_memory_charge("computed values");
        while let Some(cells) = list.row(self.place)
            && out.len() < BATCH_ROWS
        {
            interrupt::spend_and_yield(1).await?;
            let mut row = Vec::with_capacity(cells.len());
            for cell in cells {
                let given = match &cell.given {
                    CellInput::Value(value) => Some(value),
                    CellInput::Parameter(index) => context.env.params.get(*index),
                };
                row.push(given.ok_or_else(|| Error::internal("a parameter has no value"))?.clone());
            }
            for (slot, cell) in cells.iter().enumerate() {
                let Some(form) = cell.form else { continue };
                let value = context.value(&list.forms[form as usize], &row).await?;
                memory.charge([&value], 0)?;
                row[slot] = value;
            }
            out.push(row);
            self.place += 1;
            if context.env.calls_row_by_row() {
                break;
            }
        }
        Ok(non_empty_batch(out))
    }

    async fn next_change_rows(
        &mut self,
        args: &[Expr],
        ordinality: bool,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        let changes = match &mut self.changes {
            Some(changes) => changes,
            none => {
                let values = context.evaluate(args, &[]).await?;
                none.insert(Box::new(ChangeRows::open(context, &values).await?))
            }
        };
        let mut rows = changes.next(context).await?;
        for row in rows.iter_mut().filter(|_| ordinality) {
            self.place += 1;
            row.push(Value::Int8(self.place as i64));
        }
        Ok(non_empty_batch(rows))
    }

    async fn next_function_rows(
        &mut self,
        function: TableFunction,
        args: &[Expr],
        ordinality: bool,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<Row>>> {
        let returned = match &mut self.returned {
            Some(returned) => returned,
            none => {
                let values = context.evaluate(args, &[]).await?;
                none.insert(call_set_returning(function, values)?)
            }
        };
        let mut out = Vec::new();
        while out.len() < BATCH_ROWS
            && let Some(mut row) = returned.next(&context.env.types)?
        {
            self.place += 1;
            if ordinality {
                row.push(Value::Int8(self.place as i64));
            }
            out.push(row);
        }
        Ok(non_empty_batch(out))
    }
}
