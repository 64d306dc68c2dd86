//! Look-ups into a leaf that is no table: a union, a nested join, groups, or a table behind a policy.
//!
//! ```text
//!   buyer b JOIN (sale UNION ALL old_sale) s      Nested Loop (lateral)
//!   ON s.buyer = b.id WHERE b.mail = $1             ->  Scan buyer (mail = $1)
//!                                                   ->  Append
//!                                                         ->  Scan sale (buyer = b.id)
//!                                                         ->  Scan old_sale (buyer = b.id)
//! ```
//! The leaf is planned once more, below the conditions of its join, in which the other side's columns are outer ones.
//! These conditions go down like any others, so a LIMIT or a fence stops them, and the plan is then too dear to be
//! chosen. The fence of a policy lets leakproof ones pass (`limit.rs`).
//!
//! Invariant: a leaf that locks, is volatile or calls a routine runs once.
//! Invariant: a condition that a row of the leaf can make fail sees only the rows that the leaf returns.

use super::graph::{JoinGraph, LeafSet};
use super::lateral::is_movable;
use super::operators::join_and_filter_conditions;
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::optimizer::rewrite::conjuncts_of;
use crate::optimizer::subquery::memoize::run_startup_cost;
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::cost;
use crate::plan::logical::{ColId, Rel, columns_of};
use crate::plan::walk::inputs_and_exprs_mut;
use crate::plan::{Expr, JoinKind, NodeKind, TableFunction};
use quorate_types::error::{Error, Result};
use quorate_types::stack::recurse_metered;
use quorate_types::{Type, Value};
use std::collections::BTreeSet;

/// Maximum plans of this kind for one statement. A leaf may have such leaves itself, so each level would double the
/// work.
const MAX_PARAMETERIZED_PLANS: usize = 48;
/// Maximum relations of a leaf that is planned again.
const MAX_RELATIONS_PER_LEAF: usize = 256;
/// The factor on the cost of a run. Unlike a look-up in a table, this join cannot switch to hashing if its estimate is
/// wrong.
const RISK_FACTOR: f64 = 1.5;
/// Maximum cost of a run, as a share of that of the whole leaf.
const MAX_RUN_SHARE: f64 = 0.5;

/// A leaf that is planned for one row of the other side.
pub(super) struct ParameterizedLeaf {
    /// The leaf below the conditions that went inside, and its plan.
    rel: Rel,
    built: BuiltNode,
    /// The columns of the other side that the plan reads, in the order of their slots.
    parameters: Vec<ColId>,
    /// The conditions that are left for the join.
    on: Vec<Expr>,
    rules: RuleSet,
}

impl Planner {
    /// A copy of a leaf under its `own` conditions, if it may run once for each row of the other side.
    pub(super) fn copy_for_lookups(&mut self, rel: &mut Rel, own: &[Expr]) -> Result<Option<Rel>> {
        if !self.may_plan_parameterized() || !self.estimator.has_statistics() || !has_only_stored_sources(rel) {
            return Ok(None);
        }
        self.lift_uncorrelated_in_filters(rel)?;
        let copy = Rel::Filter { input: Box::new(rel.clone()), predicate: Expr::and(own.to_vec()) };
        Ok(is_movable(&copy).then_some(copy))
    }

    fn may_plan_parameterized(&self) -> bool {
        self.allows(OptimizerRule::RelationLookup) && self.parameterized_plans < MAX_PARAMETERIZED_PLANS
    }

    /// Makes the init plans of a relation's filters, so that all plans of the relation share them.
    fn lift_uncorrelated_in_filters(&mut self, rel: &mut Rel) -> Result<()> {
        if let Rel::Filter { predicate, .. } = rel {
            let conjuncts = conjuncts_of(std::mem::replace(predicate, Expr::bool(true)));
            *predicate = Expr::and(self.lift_uncorrelated(conjuncts)?);
        }
        let (inputs, _) = inputs_and_exprs_mut(rel);
        recurse_metered(|| inputs.into_iter().try_for_each(|input| self.lift_uncorrelated_in_filters(input)))
    }

    /// Plans a leaf for one row of `left`. Returns the cost of one run too.
    pub(super) fn plan_parameterized_leaf(
        &mut self,
        graph: &JoinGraph,
        left: LeafSet,
        place: usize,
    ) -> Result<Option<(ParameterizedLeaf, f64)>> {
        let leaf = &graph.leaves[place];
        let Some(rel) = &leaf.rel else { return Ok(None) };
        let (conditions, _) = join_and_filter_conditions(graph, left, 1 << place);
        let (inside, on): (Vec<Expr>, Vec<Expr>) =
            conditions.into_iter().partition(|condition| may_run_inside(condition, &leaf.columns));
        if inside.is_empty() || !self.may_plan_parameterized() {
            return Ok(None);
        }
        self.parameterized_plans += 1;

        // The conditions go above the leaf, and one row decides a semi or anti join.
        let read: BTreeSet<ColId> = inside.iter().flat_map(columns_of).collect();
        let is_of_left = |id: &ColId| graph.leaves.iter().any(|other| other.columns.contains(id));
        let parameters: Vec<ColId> = read.difference(&leaf.columns).copied().filter(is_of_left).collect();
        let mut rel = Rel::Filter { input: Box::new(rel.clone()), predicate: Expr::and(inside) };
        if matches!(leaf.kind, JoinKind::Semi | JoinKind::Anti) && on.is_empty() {
            let limit = Some(Expr::literal(Value::Int8(1), Type::Int8));
            rel = Rel::Limit { input: Box::new(rel), limit, offset: None, ties: Vec::new() };
        }

        let want = Requirements::columns(&graph.needed & &leaf.columns);
        let init_plans = self.init.len();
        let rows_filtered = self.rows_filtered.take();
        self.outer.push(parameters.clone());
        let planned = self.plan_tentatively(|planner| planner.build(rel.clone(), Vec::new(), &want));
        self.outer.pop();
        self.rows_filtered = rows_filtered;
        let (built, rules) = planned?;

        // Init plans would run even if this plan is not chosen. The plain plan has made all WITH queries, so none owns
        // them.
        if self.init.len() > init_plans {
            self.init.truncate(init_plans);
            return Ok(None);
        }

        // A run that finds no row is not cut short by its limit. One that reads most of the leaf is no look-up.
        let uncut = if let NodeKind::Limit { input, .. } = &built.node.kind { input } else { &built.node };
        let run = cost::node_cost(uncut, 1.0).all;
        if leaf.plain.as_ref().is_none_or(|plain| run > MAX_RUN_SHARE * plain.cost.all) {
            return Ok(None);
        }
        let each = RISK_FACTOR * (run_startup_cost(&built.node) + run);
        Ok(Some((ParameterizedLeaf { rel, built, parameters, on, rules }, each)))
    }

    /// The lateral join of `left` with a leaf that is planned for its rows, of which `runs` are read.
    pub(super) fn build_parameterized_join(
        &mut self,
        (left, runs): (BuiltNode, f64),
        leaf: ParameterizedLeaf,
        kind: JoinKind,
        rows: f64,
    ) -> Result<BuiltNode> {
        let ParameterizedLeaf { rel, mut built, parameters, on, rules } = leaf;
        self.fired = self.fired.union(rules).with(OptimizerRule::RelationLookup);

        // The leaf was planned before the layout of the left rows was known, and reads their first slots.
        let mut columns = left.columns();
        columns.sort_by_cached_key(|col| parameters.binary_search(&col.id).unwrap_or(parameters.len()));
        columns.dedup();
        let mut left = self.project_to(left, &columns)?;
        if !left.layout.starts_with(&parameters) {
            return Err(Error::internal("the left rows lack a key of their join"));
        }

        if self.can_share_runs(&rel, runs) {
            built = self.share_lateral_runs(rel, built, &mut left, runs)?;
        }
        self.build_nested_loop_join(left, built, kind, on, rows, true)
    }
}

/// Whether a relation is small, and reads tables but no source whose cost the statistics do not tell.
fn has_only_stored_sources(rel: &Rel) -> bool {
    let mut relations = 0;
    let mut has_table = false;
    let mut has_other_source = false;
    rel.walk(&mut |rel| {
        relations += 1;
        has_table |= matches!(rel, Rel::Table { .. });
        has_other_source |= matches!(rel, Rel::Virtual { .. } | Rel::Function { function: TableFunction::Changes, .. });
    });
    relations <= MAX_RELATIONS_PER_LEAF && has_table && !has_other_source
}

/// Whether no row of a leaf with these `columns` can make a condition fail. A key is computed for each left row in any
/// join.
fn may_run_inside(condition: &Expr, columns: &BTreeSet<ColId>) -> bool {
    let is_key = |side: &Expr| columns_of(side).is_disjoint(columns) && side.is_safe_at_run_time();
    match condition {
        Expr::Compare { left, right, .. } => [left, right].into_iter().all(|side| side.cannot_fail() || is_key(side)),
        other => other.cannot_fail(),
    }
}
