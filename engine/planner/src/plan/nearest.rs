//! The search of a vector index, by which a scan yields the rows that are nearest to a vector first.
//!
//! Invariant: such a scan yields all rows that pass its filter, each once, if it is read to its end. Only their order is
//! approximate. Its filter holds all conditions; its index and spans are those of the exact scan that it falls back to.

use super::{Expr, Function};
use crate::catalog::IndexId;
use quorate_types::Type;

/// The distance from a value of each row to one vector.
#[derive(Clone, Debug)]
pub struct VectorDistance {
    pub function: Function,
    /// Over the row.
    pub key: Expr,
    /// Known before the scan starts.
    pub query: Expr,
}

impl VectorDistance {
    /// The distance as an expression.
    pub fn expr(&self) -> Expr {
        Expr::Call { function: self.function, args: vec![self.key.clone(), self.query.clone()], ty: Type::Float8 }
    }
}

/// The details of a scan that searches a vector index.
#[derive(Clone, Debug)]
pub struct NearestSearch {
    pub index: IndexId,
    pub distance: VectorDistance,
    /// The rows that the first batch is for; a bigint.
    pub wanted: Expr,
    /// The estimated rows of the scan for each of those. Joins and filters above may drop some.
    pub factor: f64,
    /// The limit above reads one more row, to see whether it ties with the last.
    pub has_ties: bool,
    /// The estimated share of the index's rows that pass the filter.
    pub share: f64,
    /// The estimated rows that pass the filter.
    pub rows: f64,
    /// The estimated nanoseconds of the exact scan. The scan's own cost is that of the first batch.
    pub exact_cost: f64,
    /// Set where the estimates cannot tell which way is cheaper: the scan counts the entries in its spans up to this number, and is
    /// exact if there are fewer.
    pub exact_below: Option<usize>,
}

/// How many times more cells a search opens than one for ten rows, if it must look at so many `rows` to find those that it
/// wants. The exponent was measured on embeddings of text.
pub fn search_breadth_factor(rows: f64) -> f64 {
    (rows / 10.0).max(1.0).powf(0.36)
}
