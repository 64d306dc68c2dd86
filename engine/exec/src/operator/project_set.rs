//! Set-returning functions in the select list: each row is repeated for every row that they return, side by side.

use super::{BATCH_ROWS, Operator, non_empty_batch};
use crate::Row;
use crate::eval::Context;
use crate::function::sets::{PendingRows, call_set_returning};
use crate::program::{ProgramNode, ProgramOp};
use quorate_types::error::Result;
use quorate_types::interrupt;
use std::sync::Arc;

/// State of a projection of sets.
pub struct ProjectSet {
    tree: Arc<ProgramNode>,
    input: Operator,
    rows: std::vec::IntoIter<Row>,
    /// The current row, and the remaining results of its functions.
    current: Option<(Row, Vec<PendingRows>)>,
}

impl ProjectSet {
    /// An operator that has not started.
    pub fn new(tree: Arc<ProgramNode>) -> ProjectSet {
        let input = Operator::new(&tree.inputs[0]);
        ProjectSet { tree, input, rows: Vec::new().into_iter(), current: None }
    }

    /// See `Operator::set_limit_hint`.
    pub fn set_limit_hint(&mut self, rows: usize) {
        self.input.set_limit_hint(rows);
    }

    /// The next rows.
    pub async fn next(&mut self, context: &mut Context<'_>) -> Result<Option<Vec<Row>>> {
        let tree = self.tree.clone();
        let ProgramOp::ProjectSet(functions) = &tree.step else { return Ok(None) };
        let mut out = Vec::new();
        while out.len() < BATCH_ROWS {
            interrupt::spend_and_yield(1).await?;
            if let Some((row, returned)) = &mut self.current {
                match next_zipped_row(row, returned, context)? {
                    Some(row) => out.push(row),
                    None => self.current = None,
                }
            } else if let Some(row) = self.rows.next() {
                let mut returned = Vec::with_capacity(functions.len());
                for (function, args) in functions {
                    let values = context.evaluate(args, &row).await?;
                    returned.push(call_set_returning(*function, values)?);
                }
                self.current = Some((row, returned));
            } else if !out.is_empty() {
                break;
            } else {
                let Some(batch) = self.input.next(context).await? else { return Ok(None) };
                self.rows = batch.into_iter();
            }
        }
        Ok(non_empty_batch(out))
    }
}

/// The row with the next value of each function, or NULL for an exhausted one. `None` when all are exhausted.
fn next_zipped_row(row: &Row, returned: &mut [PendingRows], context: &Context<'_>) -> Result<Option<Row>> {
    let mut values = Vec::with_capacity(row.len() + returned.len());
    values.extend_from_slice(row);
    let mut any = false;
    for rows in returned {
        let next = rows.next(&context.env.types)?;
        any |= next.is_some();
        values.push(next.into_iter().flatten().next().unwrap_or_default());
    }
    Ok(any.then_some(values))
}
