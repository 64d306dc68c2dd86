//! Window functions. A condition on the partition's columns holds for whole partitions and is pushed down; all others
//! stay above.
//!
//! `row_number() <= n` stays above as well, but the rows below need only be the first n of each partition. Likewise, ranks by a
//! distance that are sorted and limited need only the nearest rows, which a vector index can find.

use super::build::{BuiltNode, Planner, Requirements};
use super::limit::apply_early_limit;
use super::scan::nearest::is_distance;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::window::WindowFunction;
use crate::plan::{CompareOp, Expr, Node, NodeKind, SortKey, Window};
use quorate_function::syntax;
use quorate_types::error::Result;
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

impl Planner {
    pub(super) fn window(
        &mut self,
        input: Rel,
        mut window: Window,
        columns: Vec<Col>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let keys: BTreeSet<ColId> =
            window.partition.iter().filter(|key| equal_values_are_identical(key.ty())).flat_map(columns_of).collect();
        let goes_down = |it: &Expr| columns_of(it).is_subset(&keys) && !has_subquery(it) && !it.is_volatile();
        let (down, here): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(goes_down);
        let used = Requirements::columns(want.columns.clone()).with_columns_of(&here);
        let calls = columns.into_iter().zip(std::mem::take(&mut window.calls));
        let (columns, calls): (Vec<Col>, Vec<_>) = calls.filter(|(col, _)| used.columns.contains(&col.id)).unzip();
        window.calls = calls;
        let only_counts = window.calls.iter().all(|call| call.function == WindowFunction::RowNumber);
        let most = here.iter().find_map(|conjunct| row_number_limit(conjunct, &columns));
        let below = used.with_columns_of(window.exprs());
        let BuiltNode { node, mut layout, order } =
            match most.filter(|_| only_counts && self.allows(OptimizerRule::RowNumberLimit)) {
                Some(most) => self.plan_top_n_per_partition(input, down, &window.partition, most, below)?,
                None => self.build(input, down, &below)?,
            };
        if columns.is_empty() {
            return self.filter(BuiltNode { node, layout, order }, here);
        }
        for expr in window.exprs_mut() {
            *expr = self.resolve_slots(expr.clone(), &layout)?;
        }
        layout.extend(columns.iter().map(|col| col.id));
        let (types, rows) =
            (node.types.iter().cloned().chain(columns.into_iter().map(|col| col.ty)).collect(), node.rows);
        let node = Node { kind: NodeKind::Window { input: Box::new(node), window }, types, rows };
        self.filter(BuiltNode { node, layout, order }, here)
    }

    /// Puts the `limit` of a sort below a window that only ranks rows by a distance, if the sort is by that rank or distance.
    /// Returns the column of the distance if it did.
    pub(super) fn push_limit_below_rank(&mut self, keys: &[SortKey], mut rel: &mut Rel, limit: &Expr) -> Option<Expr> {
        let [SortKey { expr, descending: false, nulls_first: false }] = keys else { return None };
        let mut key = expr.clone();
        while let Rel::Extend { input, columns } = rel {
            key = column_definition(&key, columns).cloned().unwrap_or(key);
            rel = input;
        }
        let Rel::Window { input, window, columns } = rel else { return None };
        let Rel::Sort { input: sorted, .. } = &**input else { return None };
        let Rel::Extend { columns: computed, .. } = &**sorted else { return None };
        let [SortKey { expr: order, descending: false, nulls_first: false }] = window.order.as_slice() else {
            return None;
        };
        let distance = column_definition(order, computed).filter(|it| is_distance(it))?;
        let ranks = [WindowFunction::RowNumber, WindowFunction::Rank, WindowFunction::DenseRank];
        let only_ranks = window.partition.is_empty() && window.calls.iter().all(|call| ranks.contains(&call.function));
        if only_ranks
            && self.allows(OptimizerRule::RowNumberLimit)
            && (columns.iter().any(|col| col.expr() == key) || self.indexes.are_equal(&key, distance))
        {
            self.record_rule_fired(OptimizerRule::RowNumberLimit);
            let all = Box::new(std::mem::replace(&mut **input, Rel::Values { rows: Vec::new(), columns: Vec::new() }));
            **input = Rel::Limit { input: all, limit: Some(limit.clone()), offset: None, ties: Vec::new() };
            return Some(order.clone());
        }
        None
    }

    /// The rows of `input`. Those after the first `most` of a partition may be missing.
    fn plan_top_n_per_partition(
        &mut self,
        input: Rel,
        conjuncts: Vec<Expr>,
        partition: &[Expr],
        most: Expr,
        want: Requirements,
    ) -> Result<BuiltNode> {
        let rows = self.estimator.limit_rows(&most);
        if partition.is_empty() {
            self.record_rule_fired(OptimizerRule::RowNumberLimit);
            let want = Requirements { limit: Some(most), ..want };
            return Ok(apply_early_limit(self.build(input, conjuncts, &want)?, &want, Some(rows)));
        }
        let expected =
            self.skip_scan_requirements(&input, &conjuncts, partition, rows).and_then(|skipping| skipping.expected);
        let mut built = self.build(input, conjuncts, &Requirements { expected, ..want })?;
        if expected.is_some() && self.apply_skip_scan(&mut built, partition, Some(most)) {
            self.record_rule_fired(OptimizerRule::RowNumberLimit);
        }
        Ok(built)
    }
}

/// The definition of a column that is one of the `computed` ones.
fn column_definition<'e>(column: &Expr, computed: &'e [(Col, Expr)]) -> Option<&'e Expr> {
    computed.iter().find(|(col, _)| col.expr() == *column).map(|(_, expr)| expr)
}

/// The greatest row number that a condition lets one of the `numbers` have, as a limit.
fn row_number_limit(conjunct: &Expr, numbers: &[Col]) -> Option<Expr> {
    let Expr::Compare { op, left, right } = conjunct else { return None };
    let (_, _, most) = [(*op, left, right), (op.flip(), right, left)].into_iter().find(|(op, number, most)| {
        matches!(op, CompareOp::Eq | CompareOp::Lt | CompareOp::Le)
            && numbers.iter().any(|col| col.expr() == ***number)
            && most.ty().is_integer()
            && columns_of(most).is_empty()
            && most.is_safe_for_estimate()
    })?;
    let args = vec![Expr::clone(most), Expr::literal(Value::Int8(0), Type::Int8)];
    Some(Expr::Call { function: &syntax::GREATEST, args, ty: Type::Int8 })
}

/// Whether equal values are identical. A condition can distinguish `1.0` from `1.00`, which share a partition.
fn equal_values_are_identical(ty: &Type) -> bool {
    ty.is_integer()
        || matches!(
            ty,
            Type::Bool
                | Type::Text
                | Type::Varchar(_)
                | Type::Uuid
                | Type::Date
                | Type::Timestamp(_)
                | Type::Timestamptz(_)
        )
}
