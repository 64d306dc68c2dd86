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
//! The searches of partitions are merged into one such order. A rank by distance must count the rows of the earlier pages, so
//! there they are sorted before those of the page, and the limit above drops them.
//!
//! Invariant: while table and index stay as they are, the pages of one size show each row once.

use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::plan::logical::Rel;
use crate::plan::window::{FrameSpec, Window, WindowCall, WindowFunction};
use crate::plan::{CompareOp, Expr, Node, NodeKind, SortKey};
use quorate_types::Type;
use quorate_types::error::Result;

/// A LIMIT with OFFSET above a sort.
#[derive(Clone)]
pub(in crate::optimizer) struct LimitOffset {
    pub(in crate::optimizer) size: Expr,
    offset: Expr,
    /// The sum of both, which the sort is asked for.
    pub(in crate::optimizer) end: Expr,
    /// Whether the sort has cut the page out, so that the limit must not apply the offset again.
    pub(in crate::optimizer) is_cut: bool,
    /// Set if its rows are ranked: the key of the sort below the rank.
    ranked_by: Option<Expr>,
}

impl LimitOffset {
    /// `None` unless all numbers are given, and only computed columns stand between the limit and a sort.
    pub(in crate::optimizer) fn of(mut input: &Rel, [size, offset, end]: [&Option<Expr>; 3]) -> Option<LimitOffset> {
        while let Rel::Extend { input: below, .. } = input {
            input = below;
        }
        let (Rel::Sort { .. }, Some(size), Some(offset), Some(end)) = (input, size, offset, end) else { return None };
        Some(LimitOffset {
            size: size.clone(),
            offset: offset.clone(),
            end: end.clone(),
            is_cut: false,
            ranked_by: None,
        })
    }
}

impl Planner {
    /// The page that a sort with these keys and this limit serves.
    pub(in crate::optimizer) fn take_page(&mut self, keys: &[SortKey], limit: Option<&Expr>) -> Option<LimitOffset> {
        let is_own = |page: &mut LimitOffset| {
            let has_key = page.ranked_by.as_ref().is_none_or(|key| matches!(keys, [only] if only.expr == *key));
            has_key && !page.is_cut && limit == Some(&page.end)
        };
        self.page.take_if(is_own).or_else(|| self.page_below_rank.take_if(is_own))
    }

    /// The rows of `input` up to the end of a page, which it ranks by `distance`. They come in the order of their ranks.
    pub(in crate::optimizer) fn ranked_page(
        &mut self,
        input: Rel,
        page: LimitOffset,
        distance: Expr,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let outer = self.page_below_rank.replace(LimitOffset { ranked_by: Some(distance), ..page });
        let built = self.build(input, Vec::new(), &Requirements::columns(want.columns.clone()));
        self.page_below_rank = outer;
        built
    }

    /// The page among the rows that a search has found. `keys` are those of the sort above, over slots.
    pub(in crate::optimizer) fn cut_page(
        &mut self,
        found: BuiltNode,
        page: LimitOffset,
        keys: &mut Vec<SortKey>,
    ) -> BuiltNode {
        if page.ranked_by.is_some() {
            let (numbered, number) = self.add_row_numbering(found, WindowFunction::RowNumber, Vec::new());
            let (left, right) = (Box::new(number), Box::new(page.offset));
            keys.insert(0, ascending(Expr::Compare { op: CompareOp::Gt, left, right }));
            return numbered;
        }
        let BuiltNode { node, layout, order } = match keys.as_slice() {
            [distance, further @ ..] if !further.is_empty() => self.with_ties_sorted(found, distance, further),
            _ => found,
        };
        let (types, rows) = (node.types.clone(), self.estimator.limit_rows(&page.size).min(node.rows));
        let (limit, offset) = (Some(page.size.clone()), Some(page.offset.clone()));
        let kind = NodeKind::Limit { input: Box::new(node), limit, offset, ties: Vec::new() };
        self.page = Some(LimitOffset { is_cut: true, ..page });
        BuiltNode { node: Node { kind, types, rows }, layout, order }
    }

    /// Sorts each run of rows at one distance by the further keys. A rank numbers the runs, and so keeps them in their order.
    fn with_ties_sorted(&mut self, found: BuiltNode, distance: &SortKey, further: &[SortKey]) -> BuiltNode {
        let (BuiltNode { node, layout, order }, run) =
            self.add_row_numbering(found, WindowFunction::Rank, vec![distance.clone()]);
        let (types, rows, keys) = (node.types.clone(), node.rows, [&[ascending(run)], further].concat());
        let kind = NodeKind::Sort { input: Box::new(node), keys, presorted: 0, limit: None };
        BuiltNode { node: Node { kind, types, rows }, layout, order }
    }

    /// Adds a column that numbers the rows as they come, and returns it. Neighbours with equal `peers` share a rank.
    fn add_row_numbering(
        &mut self,
        found: BuiltNode,
        function: WindowFunction,
        peers: Vec<SortKey>,
    ) -> (BuiltNode, Expr) {
        let BuiltNode { node, mut layout, order } = found;
        let number = Expr::Column { slot: layout.len(), ty: Type::Int8 };
        layout.push(self.new_col());
        let (types, rows) = ([node.types.as_slice(), &[Type::Int8]].concat(), node.rows);
        let call = WindowCall { function, args: Vec::new(), frame: FrameSpec::default(), ty: Type::Int8 };
        let window = Window { partition: Vec::new(), order: peers, calls: vec![call] };
        let kind = NodeKind::Window { input: Box::new(node), window, emits_early: false };
        (BuiltNode { node: Node { kind, types, rows }, layout, order }, number)
    }
}

fn ascending(expr: Expr) -> SortKey {
    SortKey { expr, descending: false, nulls_first: false }
}
