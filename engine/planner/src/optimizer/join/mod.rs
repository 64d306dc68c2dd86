//! Joins: order and method.
//!
//! ```text
//!   pull_up.rs      computed columns of views move above the join, so that their tables take part
//!   lateral.rs      lateral joins become plain ones where that lets an equality be a key
//!   graph.rs        the relations that are joined together, and the conditions between them
//!   derived.rs      conditions that follow from these: equalities, constants, the parts of an OR
//!   selectivity.rs       the share of pairs that each condition leaves
//!   pairs.rs        all pairs of connected sets of relations
//!   parameterized.rs   a relation that is no table, planned for one row of the other side
//!   search.rs       the cheapest tree over these pairs
//!   operators.rs    that tree as lookups, hash joins and loops
//! ```
//! The right side of a LEFT, semi or anti join is one relation of the graph. It may be joined as soon as the relations that
//! its condition reads are there. FULL and lateral joins are not reordered.

mod derived;
mod graph;
mod lateral;
mod operators;
mod pairs;
mod parameterized;
mod pull_up;
mod search;
mod selectivity;

use super::build::{BuiltNode, Planner, Requirements};
use super::order::can_stop_early;
use super::rewrite::{conjuncts_of, rejects_null};
use super::scan::access::ScanOrder;
use super::subquery::memoize::ShareableSubquery;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{ColId, Query, Rel, columns_of};
use crate::plan::{CompareOp, Expr, JoinKind};
use graph::{JoinInput, WrittenJoinItem};
use lateral::LateralJoin;
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use std::collections::BTreeSet;

impl Planner {
    pub(super) fn join(&mut self, rel: Rel, conjuncts: Vec<Expr>, want: &Requirements) -> Result<BuiltNode> {
        let optimizes = self.options.optimizer;
        match rel {
            Rel::Join { left, right, kind: JoinKind::Right, on, lateral } => {
                let swapped = Rel::Join { left: right, right: left, kind: JoinKind::Left, on, lateral };
                self.join(swapped, conjuncts, want)
            }
            Rel::Join { left, right, kind: JoinKind::Left, on, lateral }
                if optimizes && rejects_unmatched_rows(&conjuncts, &right) =>
            {
                let inner = Rel::Join { left, right, kind: JoinKind::Inner, on, lateral };
                self.join(inner, conjuncts, want)
            }
            // Some subqueries in the condition of a FULL JOIN are refused, which must not depend on the plan.
            Rel::Join { left, right, kind: JoinKind::Full, on, lateral }
                if optimizes
                    && !has_subquery(&on)
                    && [&left, &right].into_iter().any(|side| rejects_unmatched_rows(&conjuncts, side)) =>
            {
                let kind = if rejects_unmatched_rows(&conjuncts, &left) { JoinKind::Left } else { JoinKind::Right };
                self.join(Rel::Join { left, right, kind, on, lateral }, conjuncts, want)
            }
            Rel::Join { left, right, kind, on, lateral: true } => {
                let join = LateralJoin { left: *left, right: *right, kind, on };
                match self.allows(OptimizerRule::PullUp).then(|| join.next_rewrite(&conjuncts)).flatten() {
                    Some(change) => {
                        self.record_rule_fired(OptimizerRule::PullUp);
                        self.build(join.apply_rewrite(change), conjuncts, want)
                    }
                    None => self.plan_lateral_join(join.left, join.right, kind, join.on, conjuncts, want),
                }
            }
            rel if optimizes && graph::can_flatten_join(&rel) => self.plan_reordered_joins(rel, conjuncts, want),
            Rel::Join { left, right, kind: JoinKind::Inner, on, .. } => {
                self.plan_in_written_order(*left, *right, on, conjuncts, want)
            }
            Rel::Join { left, right, kind, on, .. } => {
                self.plan_fixed_order_join(*left, *right, kind, on, conjuncts, want)
            }
            other => self.build(other, conjuncts, want),
        }
    }

    /// Plans a group of adjacent joins in the cheapest order.
    fn plan_reordered_joins(
        &mut self,
        mut rel: Rel,
        mut conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        if self.allows(OptimizerRule::PullUp) {
            let layers = pull_up::pull_up_computed_columns(&mut rel, &mut conjuncts);
            if !layers.is_empty() {
                self.record_rule_fired(OptimizerRule::PullUp);
                let joined = Rel::Filter { input: Box::new(rel), predicate: Expr::and(conjuncts) };
                let rel = layers.into_iter().fold(joined, |rel, columns| Rel::Extend { input: Box::new(rel), columns });
                return self.build(rel, Vec::new(), want);
            }
        }
        let parts = graph::flatten(rel, &mut conjuncts);
        self.join_parts(parts, conjuncts, want)
    }

    /// An inner join of the relations in their order. Conditions with subqueries in them see the joined rows.
    fn plan_in_written_order(
        &mut self,
        left: Rel,
        right: Rel,
        on: Expr,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let (mut above, on): (Vec<Expr>, Vec<Expr>) = conjuncts_of(on).into_iter().partition(has_subquery);
        above.extend(conjuncts);
        let below = Requirements::columns(want.columns.clone()).with_columns_of(&above);
        let built = self.plan_fixed_order_join(left, right, JoinKind::Inner, Expr::and(on), Vec::new(), &below)?;
        self.filter(built, above)
    }

    /// A join that is not reordered: FULL, one with subqueries in its condition, or any without the optimizer.
    fn plan_fixed_order_join(
        &mut self,
        left: Rel,
        right: Rel,
        kind: JoinKind,
        on: Expr,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let right_set = right.visible_columns();
        let moves = self.options.optimizer && kind != JoinKind::Full;
        // Conditions from above that read only the left side are pushed there, unless the join adds NULL left rows
        // (FULL).
        let (down, above): (Vec<Expr>, Vec<Expr>) =
            conjuncts.into_iter().partition(|conjunct| kind != JoinKind::Full && belongs_to_left(conjunct, &right_set));
        // Parts of ON that read only the right side filter it, unless unmatched right rows must be kept (FULL).
        let (mut right_own, on): (Vec<Expr>, Vec<Expr>) = conjuncts_of(on).into_iter().partition(|conjunct| {
            let used = columns_of(conjunct);
            moves
                && !used.is_disjoint(&right_set)
                && !used.difference(&right_set).any(|id| left.has_visible_column(*id))
        });
        let reads_right = |on: &Expr| has_subquery(on) && !columns_of(on).is_disjoint(&right_set);
        if kind != JoinKind::Full && on.iter().any(reads_right) {
            // A subquery that reads both sides belongs to the rows of the right side that each left row sees.
            right_own.extend(on);
            let right = Rel::Filter { input: Box::new(right), predicate: Expr::and(right_own) };
            let conjuncts = down.into_iter().chain(above).collect();
            return self.plan_lateral_join(left, right, kind, Expr::bool(true), conjuncts, want);
        }
        let needed = Requirements::columns(want.columns.clone()).with_columns_of(on.iter().chain(&above)).columns;
        let order = if kind == JoinKind::Full { ScanOrder::new() } else { want.order.clone() };
        let (of_right, on): (Vec<Expr>, Vec<Expr>) = on.into_iter().partition(reads_right);
        if of_right.iter().flat_map(columns_of).any(|id| left.has_visible_column(id)) {
            let hint = "Compare columns of both sides, and put the subquery on one side.";
            return Err(Error::unsupported("FULL JOIN with a subquery that reads both sides is not supported", hint));
        }
        let mut left =
            self.build(left, down, &Requirements { order, ..Requirements::columns(&needed - &right_set) })?;
        let mut plain = Vec::with_capacity(on.len() + of_right.len());
        for conjunct in on {
            plain.push(self.lift_subqueries(conjunct, &mut left)?);
        }
        if moves {
            let right = Rel::Filter { input: Box::new(right), predicate: Expr::and(right_own) };
            let left =
                WrittenJoinItem { input: JoinInput::Built(Box::new(left)), kind: JoinKind::Inner, on: Vec::new() };
            return self.join_parts(
                vec![left, WrittenJoinItem { input: JoinInput::Rel(right), kind, on: plain }],
                above,
                want,
            );
        }
        let mut right = self.build(right, right_own, &Requirements::columns(needed))?;
        // FULL keeps the right rows that fail the condition, so that its subqueries are values beside them.
        for conjunct in of_right {
            plain.push(self.lift_subqueries(conjunct, &mut right)?);
        }
        let rows = match kind {
            JoinKind::Semi | JoinKind::Anti => (left.node.rows * 0.5).max(1.0),
            _ => left.node.rows.max(right.node.rows),
        };
        let built = match self.options.hash_joins {
            true => self.build_hash_join(left, right, kind, plain, rows)?,
            false => self.build_nested_loop_join(left, right, kind, plain, rows, false)?,
        };
        self.filter(built, above)
    }

    /// The right side is run for each left row, unless these can share its runs.
    fn plan_lateral_join(
        &mut self,
        left: Rel,
        right: Rel,
        kind: JoinKind,
        on: Expr,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let right_set = right.visible_columns();
        let (down, above): (Vec<Expr>, Vec<Expr>) =
            conjuncts.into_iter().partition(|conjunct| belongs_to_left(conjunct, &right_set));
        // A subquery in ON sees the row of the right side where that is made, as it sees the left row.
        let (inside, on): (Vec<Expr>, Vec<Expr>) = conjuncts_of(on).into_iter().partition(has_subquery);
        let right = match inside.is_empty() {
            true => right,
            false => Rel::Filter { input: Box::new(right), predicate: Expr::and(inside) },
        };
        let mut needed = Requirements::columns(want.columns.clone()).with_columns_of(on.iter().chain(&above)).columns;
        let free = right.free_columns();
        needed.extend(&free);
        let (order, expected) = (want.order.clone(), self.expected_rows_read(want));
        let below =
            Requirements { order, expected, saving: want.saving, ..Requirements::columns(&needed - &right_set) };
        let mut left = self.build(left, down, &below)?;
        let depends = left.layout.iter().any(|id| free.contains(id));
        let first = if can_stop_early(&left.order, want) { expected } else { None };
        let runs = first.map_or(left.node.rows, |first| first.min(left.node.rows));
        let copy = (depends && self.can_share_runs(&right, runs)).then(|| right.clone());
        if depends {
            self.outer.push(left.layout.clone());
        }
        let right = self.build(right, Vec::new(), &Requirements::columns(needed));
        if depends {
            self.outer.pop();
        }
        let mut right = right?;
        if let Some(rel) = copy {
            right = self.share_lateral_runs(rel, right, &mut left, runs)?;
        }
        let rows = match kind {
            JoinKind::Semi | JoinKind::Anti => left.node.rows * 0.5,
            _ => left.node.rows * right.node.rows * if on.is_empty() { 1.0 } else { cost::DEFAULT_FILTER_SELECTIVITY },
        };
        let built = self.build_nested_loop_join(left, right, kind, on, rows.max(1.0), depends)?;
        self.filter(built, above)
    }

    /// The cheapest way to the rows of a lateral side for `runs` left rows. `per_row` is the plan of `rel` for one of
    /// them.
    fn share_lateral_runs(
        &mut self,
        rel: Rel,
        per_row: BuiltNode,
        left: &mut BuiltNode,
        runs: f64,
    ) -> Result<BuiltNode> {
        let shareable =
            ShareableSubquery { query: Query { rel, columns: per_row.columns() }, runs, one_is_enough: false };
        Ok(BuiltNode { node: self.plan_shared_runs(shareable, per_row.node, left, &[])?, ..per_row })
    }
}

/// Whether a condition above a join may be tested on its left rows. A volatile one that reads no column is meant for each joined row.
fn belongs_to_left(conjunct: &Expr, right: &BTreeSet<ColId>) -> bool {
    let read = columns_of(conjunct);
    read.is_disjoint(right) && !(read.is_empty() && conjunct.has_effects())
}

/// Whether a condition above an outer join rejects the rows in which the columns of `right` are NULL for lack of a
/// partner.
fn rejects_unmatched_rows(conjuncts: &[Expr], right: &Rel) -> bool {
    !conjuncts.is_empty() && {
        let nullable = right.visible_columns();
        meter::spend_or_unwind(conjuncts.len());
        conjuncts.iter().any(|conjunct| rejects_null(conjunct, &nullable))
    }
}

/// The sides of an equality between the rows so far and a relation.
pub(super) fn equi_join_sides(
    conjunct: &Expr,
    lefts: &BTreeSet<ColId>,
    rights: &BTreeSet<ColId>,
) -> Option<(Expr, Expr)> {
    let Expr::Compare { op: CompareOp::Eq, left, right } = conjunct else { return None };
    let of = |expr: &Expr, own: &BTreeSet<ColId>, other: &BTreeSet<ColId>| {
        let used = columns_of(expr);
        !used.is_disjoint(own) && used.is_disjoint(other) && !expr.is_volatile()
    };
    if of(left, lefts, rights) && of(right, rights, lefts) {
        return Some((Expr::clone(left), Expr::clone(right)));
    }
    if of(right, lefts, rights) && of(left, rights, lefts) {
        return Some((Expr::clone(right), Expr::clone(left)));
    }
    None
}
