//! Window functions. A condition on the partition's columns holds for whole partitions and is pushed down; all others
//! stay above.
//!
//! `row_number() <= n` stays above as well, but the rows below need only be the first n of each partition. Likewise, ranks by a
//! distance that are sorted and limited need only the nearest rows, which a vector index can find.
//!
//! Under a LIMIT in the order of the window, its input is read only as far as the frames of the first rows reach.

use super::build::{BuiltNode, Planner, Requirements};
use super::limit::apply_early_limit;
use super::order::{can_stop_early, locks_or_has_effects};
use super::scan::nearest::is_distance;
use super::set::holds_for_whole_groups;
use crate::plan::choices::OptimizerRule;
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::window::{FrameBound, FrameUnits, WindowCall, WindowFunction};
use crate::plan::{CompareOp, Expr, Node, NodeKind, SortKey, Window, cost};
use quorate_function::syntax;
use quorate_types::error::Result;
use quorate_types::{Type, Value};

/// The functions whose values depend only on the order of the rows before the current one.
const RANK_FUNCTIONS: [WindowFunction; 3] =
    [WindowFunction::RowNumber, WindowFunction::Rank, WindowFunction::DenseRank];

impl Planner {
    pub(super) fn window(
        &mut self,
        input: Rel,
        mut window: Window,
        columns: Vec<Col>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let is_of_row = |id: ColId| columns.iter().any(|col| col.id == id) || input.has_visible_column(id);
        let goes_down = |it: &Expr| holds_for_whole_groups(it, &window.partition, &is_of_row);
        let (down, here): (Vec<Expr>, Vec<Expr>) = conjuncts.into_iter().partition(goes_down);
        let used = Requirements::columns(want.columns.clone()).with_columns_of(&here);
        let calls = columns.into_iter().zip(std::mem::take(&mut window.calls));
        let (columns, calls): (Vec<Col>, Vec<_>) = calls.filter(|(col, _)| used.columns.contains(&col.id)).unzip();
        window.calls = calls;
        let only_ranks = window.calls.iter().all(|call| RANK_FUNCTIONS.contains(&call.function));
        let is_limited = only_ranks && self.allows(OptimizerRule::RowNumberLimit);
        let limit_of = |function: WindowFunction| {
            let numbers = columns.iter().zip(&window.calls).filter(|(_, call)| is_limited && call.function == function);
            let numbers: Vec<Col> = numbers.map(|(col, _)| col.clone()).collect();
            here.iter().find_map(|conjunct| row_number_limit(conjunct, &numbers))
        };
        let mut below = used.with_columns_of(window.exprs());
        let first = self.first_window_rows(&input, &window, &here, want);
        // Without a sort below the window, the wanted order would decide how the rows are numbered.
        let has_sort = !window.partition.is_empty() || !window.order.is_empty();
        if first.is_some() && (has_sort || want.order.is_empty()) {
            below = Requirements { order: want.order.clone(), expected: first, ..below };
        }
        let BuiltNode { node, mut layout, order } =
            match (limit_of(WindowFunction::RowNumber), limit_of(WindowFunction::Rank)) {
                (Some(most), _) => self.plan_top_n_per_partition(input, down, &window.partition, most, below)?,
                // The ranks up to n are those of the first n rows and of their peers.
                (None, Some(most))
                    if window.partition.is_empty() && !window.order.is_empty() && !locks_or_has_effects(&input) =>
                {
                    self.record_rule_fired(OptimizerRule::RowNumberLimit);
                    self.limit(input, Some(most), None, window.order.clone(), down, &below)?
                }
                (None, _) => self.build(input, down, &below)?,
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
        let emits_early = first.is_some() && can_stop_early(&order, want) && !needs_whole_partition(&window);
        if emits_early {
            self.record_rule_fired(OptimizerRule::StreamingWindow);
        }
        let node = Node { kind: NodeKind::Window { input: Box::new(node), window, emits_early }, types, rows };
        self.filter(BuiltNode { node, layout, order }, here)
    }

    /// The rows of `input` that a window reads for the first rows that pass the `conjuncts` above it, if these are few.
    fn first_window_rows(&self, input: &Rel, window: &Window, conjuncts: &[Expr], want: &Requirements) -> Option<f64> {
        let mut first = self.first_rows(want)?;
        let is_whole = needs_whole_partition(window);
        if !self.allows(OptimizerRule::StreamingWindow)
            || is_whole && window.partition.is_empty()
            || locks_or_has_effects(input)
        {
            return None;
        }
        // A condition on a window's values often leaves one row of each partition.
        if !conjuncts.is_empty() {
            let partition = self.group_size(input, &window.partition).map_or(1.0, |size| size.rows);
            first *= partition.max(1.0 / cost::DEFAULT_FILTER_SELECTIVITY);
        }
        // The last wanted row waits for the rest of its partition, or for its peers.
        let peers = window.order.iter().map(|key| &key.expr).take_while(|_| !is_whole);
        match self.group_size(input, window.partition.iter().chain(peers)) {
            Some(size) => Some(first + size.rows).filter(|rows| *rows < size.total * cost::MAX_EARLY_STOP_SHARE),
            None => Some(first),
        }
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
        let only_ranks =
            window.partition.is_empty() && window.calls.iter().all(|call| RANK_FUNCTIONS.contains(&call.function));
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
            let want = Requirements { limit: Some(most), ..Requirements::columns(want.columns) };
            return Ok(apply_early_limit(self.build(input, conjuncts, &want)?, &want, Some(rows)));
        }
        let Some(Requirements { expected, saving, .. }) =
            self.skip_scan_requirements(&input, &conjuncts, partition, rows)
        else {
            return self.build(input, conjuncts, &want);
        };
        let below = Requirements { expected, saving, ..Requirements::columns(want.columns) };
        let mut built = self.build(input, conjuncts, &below)?;
        if self.apply_skip_scan(&mut built, partition, Some(most)) {
            self.record_rule_fired(OptimizerRule::RowNumberLimit);
        }
        Ok(built)
    }
}

/// Whether the first row of a partition has a value that depends on its last row.
fn needs_whole_partition(window: &Window) -> bool {
    let needs_all = |WindowCall { function, frame, .. }: &WindowCall| match function {
        WindowFunction::PercentRank | WindowFunction::CumeDist | WindowFunction::Ntile => true,
        WindowFunction::RowNumber
        | WindowFunction::Rank
        | WindowFunction::DenseRank
        | WindowFunction::Lag
        | WindowFunction::Lead => false,
        WindowFunction::FirstValue
        | WindowFunction::LastValue
        | WindowFunction::NthValue
        | WindowFunction::Aggregate(_) => {
            frame.end == FrameBound::Unbounded || frame.units != FrameUnits::Rows && window.order.is_empty()
        }
    };
    window.calls.iter().any(needs_all)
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
