//! Pages of a vector search: LIMIT with OFFSET.
//!
//! A longer search may find a nearer row that a shorter one has missed. If each page sorted all rows up to its end, that row would
//! push the last row of one page onto the next. So all pages search alike, in batches that depend on LIMIT alone, and each
//! takes its rows in the order in which they were found:
//!
//! ```text
//!   Sort                              the true order within the page
//!     ->  Limit 10 Offset 20
//!           ->  Limit 30              with further sort keys, rows at one distance are put in their order first
//!                 ->  Vector Index Scan
//! ```
//! Invariant: while table and index stay as they are, the pages of one size show each row once.

use crate::optimizer::build::{Built, Planner};
use crate::plan::logical::Rel;
use crate::plan::window::{Frame, Window, WindowCall, WindowFunction};
use crate::plan::{Expr, Node, NodeKind, SortKey};
use quorate_types::Type;

/// A LIMIT with OFFSET above a sort.
#[derive(Clone)]
pub(in crate::optimizer) struct Page {
    pub(in crate::optimizer) size: Expr,
    offset: Expr,
    /// The sum of both, which the sort is asked for.
    pub(in crate::optimizer) end: Expr,
    /// Whether the sort has cut the page out, so that the limit must not apply the offset again.
    pub(in crate::optimizer) is_cut: bool,
}

impl Page {
    /// `None` unless all numbers are given, and only computed columns stand between the limit and a sort.
    pub(in crate::optimizer) fn of(mut input: &Rel, [size, offset, end]: [&Option<Expr>; 3]) -> Option<Page> {
        while let Rel::Extend { input: below, .. } = input {
            input = below;
        }
        let (Rel::Sort { .. }, Some(size), Some(offset), Some(end)) = (input, size, offset, end) else { return None };
        Some(Page { size: size.clone(), offset: offset.clone(), end: end.clone(), is_cut: false })
    }
}

impl Planner {
    /// The page among the rows that a search has found. `keys` are those of the sort, over slots.
    pub(in crate::optimizer) fn cut_page(&mut self, found: Built, page: Page, keys: &[SortKey]) -> Built {
        let Built { node, layout, order } = match keys {
            [distance, further @ ..] if !further.is_empty() => self.with_ties_sorted(found, distance, further),
            _ => found,
        };
        let (types, rows) = (node.types.clone(), self.estimator.limit_rows(&page.size).min(node.rows));
        let (limit, offset) = (Some(page.size.clone()), Some(page.offset.clone()));
        let kind = NodeKind::Limit { input: Box::new(node), limit, offset, ties: Vec::new() };
        self.page = Some(Page { is_cut: true, ..page });
        Built { node: Node { kind, types, rows }, layout, order }
    }

    /// Sorts each run of rows at one distance by the further keys. A rank numbers the runs, and so keeps them in their order.
    fn with_ties_sorted(&mut self, found: Built, distance: &SortKey, further: &[SortKey]) -> Built {
        let Built { node, mut layout, order } = found;
        let run = Expr::Column { slot: layout.len(), ty: Type::Int8 };
        layout.push(self.new_col());
        let (types, rows) = ([node.types.as_slice(), &[Type::Int8]].concat(), node.rows);
        let rank =
            WindowCall { function: WindowFunction::Rank, args: Vec::new(), frame: Frame::default(), ty: Type::Int8 };
        let window = Window { partition: Vec::new(), order: vec![distance.clone()], calls: vec![rank] };
        let ranked = Node { kind: NodeKind::Window { input: Box::new(node), window }, types: types.clone(), rows };
        let keys = [&[SortKey { expr: run, descending: false, nulls_first: false }], further].concat();
        let kind = NodeKind::Sort { input: Box::new(ranked), keys, limit: None };
        Built { node: Node { kind, types, rows }, layout, order }
    }
}
