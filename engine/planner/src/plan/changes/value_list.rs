//! The rows of a bulk INSERT: values instead of an expression for each.
//!
//! ```text
//!   VALUES (1, 'x', '2020-01-01'), (2, $1, DEFAULT)         into bigint, text, timestamptz DEFAULT now()
//!
//!   cells      1   'x'   '2020-01-01' by form 0             forms   0: column 3 ::timestamptz
//!              2   $1    NULL by form 1                             1: now()
//! ```
//! A row begins as the given values of its cells. Then each cell that has a form gets the value of that form, from left to right.
//!
//! Invariant: a form reads no column but that of its own cell, and has no subquery.

use crate::plan::Expr;
use quorate_types::{Type, Value};
use std::sync::Arc;

/// Rows of constants and parameters, and the few expressions that complete them.
#[derive(Clone, Debug, PartialEq)]
pub struct ValueList {
    /// The cells, row by row. Shared with the program.
    pub cells: Arc<Vec<ListCell>>,
    /// The number of cells in a row, which is at least one.
    pub width: usize,
    pub forms: Vec<Expr>,
}

/// One value of a row.
#[derive(Clone, Debug, PartialEq)]
pub struct ListCell {
    /// The position of the form that computes the value, unless that is given.
    pub form: Option<u32>,
    pub given: CellInput,
}

/// The input of a cell.
#[derive(Clone, Debug, PartialEq)]
pub enum CellInput {
    Value(Value),
    /// The index of a parameter, from 0.
    Parameter(usize),
}

impl ValueList {
    /// The number of rows.
    pub fn row_count(&self) -> usize {
        self.cells.len() / self.width
    }

    /// The cells of a row; `None` behind the last.
    pub fn row(&self, at: usize) -> Option<&[ListCell]> {
        self.cells.chunks_exact(self.width).nth(at)
    }

    /// The expression of a column of this type, if all rows have the same.
    pub(in crate::plan) fn common_column_expr(&self, slot: usize, ty: &Type) -> Option<Expr> {
        let mut cells = self.cells.iter().skip(slot).step_by(self.width);
        let first = cells.next().filter(|first| cells.all(|cell| cell == *first))?;
        let mut expr = first.form.map_or_else(|| Expr::column(slot, ty.clone()), |at| self.forms[at as usize].clone());
        expr.transform(&mut |part| {
            let Expr::Column { ty, .. } = part else { return };
            *part = match &first.given {
                CellInput::Value(value) => Expr::literal(value.clone(), ty.clone()),
                CellInput::Parameter(index) => Expr::Parameter { index: *index, ty: ty.clone() },
            };
        });
        Some(expr)
    }
}
