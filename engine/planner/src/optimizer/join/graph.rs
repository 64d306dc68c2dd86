//! The join graph: relations as leaves, each with its cheapest access, and conditions as edges between sets of them.
//!
//! Invariant: an edge is applied by the one join that first has all its leaves. An edge that reads the right side of a LEFT join
//! also names the leaves which that side needs, so that it sees the rows without partner.

use super::{derived, rejects_unmatched_rows, selectivity};
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::optimizer::order::can_stop_early;
use crate::optimizer::rewrite::conjuncts_of;
use crate::optimizer::scan::TableSource;
use crate::optimizer::scan::access;
use crate::plan::analysis::safety::has_subquery;
use crate::plan::choices::{OptimizerRule, RuleSet};
use crate::plan::cost::{self, Cost};
use crate::plan::logical::{Col, ColId, Rel, columns_of};
use crate::plan::{CompareOp, Expr, JoinKind};
use quorate_types::error::Result;
use quorate_types::meter;
use std::collections::BTreeSet;

/// Leaves of a graph, one bit for each.
pub(super) type LeafSet = u64;

/// Runs that a subquery is taken to have while its own joins are chosen.
const ASSUMED_SUBQUERY_RUNS: f64 = 100.0;

/// A relation as the text joins it.
pub(super) struct WrittenJoinItem {
    pub input: JoinInput,
    /// Inner, or the kind of the join whose right side it is.
    pub kind: JoinKind,
    /// The condition of that join.
    pub on: Vec<Expr>,
}

pub(super) enum JoinInput {
    Rel(Rel),
    Built(Box<BuiltNode>),
}

/// A way to read a leaf by itself.
pub(super) struct LeafAccess {
    pub built: BuiltNode,
    pub cost: Cost,
    /// The rules that count as fired if it is used.
    pub rules: RuleSet,
}

pub(super) struct JoinLeaf {
    pub kind: JoinKind,
    /// The leaves that must be joined before it; none for an inner one.
    pub needs: LeafSet,
    pub columns: BTreeSet<ColId>,
    /// The conditions on it alone.
    pub own: Vec<Expr>,
    /// Set if it is a table whose rows can be looked up.
    pub table: Option<TableSource>,
    /// Set if it is another relation whose rows can be looked up. It includes the conditions on it alone.
    pub rel: Option<Rel>,
    /// The cheapest way to all its rows.
    pub plain: Option<LeafAccess>,
    /// The cheapest way to its first rows in the wanted order, if that is another one.
    pub ordered: Option<LeafAccess>,
    pub rows: f64,
    /// For a non-inner leaf: the rows that come out of its join for each row that goes in.
    pub factor: f64,
    /// For a semi join on equalities: its keys and the number of their values, with which it can be joined like an
    /// inner leaf.
    pub keys: Option<(Vec<Col>, f64)>,
}

pub(super) struct JoinEdge {
    pub condition: Expr,
    pub leaves: LeafSet,
    /// The leaves of the two sides of an equality.
    pub sides: Option<(LeafSet, LeafSet)>,
    /// Equalities of one class are redundant between two sets, so a join applies only one of them.
    pub class: Option<u32>,
    /// The leaf to whose LEFT, semi or anti join it belongs.
    pub owner: Option<usize>,
    /// The share of pairs that it leaves.
    pub share: f64,
}

#[derive(Default)]
pub(super) struct JoinGraph {
    pub leaves: Vec<JoinLeaf>,
    pub edges: Vec<JoinEdge>,
    /// The columns that the joins or those above them read.
    pub needed: BTreeSet<ColId>,
}

/// The indexes of the leaves in a set.
pub(super) fn leaf_indexes(set: LeafSet) -> impl Iterator<Item = usize> {
    let rest = std::iter::successors(Some(set), |rest| Some(rest & rest.wrapping_sub(1)));
    rest.take_while(|rest| *rest != 0).map(|rest| rest.trailing_zeros() as usize)
}

/// The index of the only leaf in a set.
pub(super) fn single_leaf(set: LeafSet) -> Option<usize> {
    set.is_power_of_two().then(|| set.trailing_zeros() as usize)
}

/// Whether a join can become part of a graph.
pub(super) fn can_flatten_join(rel: &Rel) -> bool {
    match rel {
        Rel::Join { kind, on, lateral: false, .. } => {
            *kind == JoinKind::Inner || *kind != JoinKind::Full && !has_subquery(on)
        }
        Rel::Filter { input, .. } => can_flatten_join(input),
        _ => false,
    }
}

/// The relations of adjacent joins. Their filters and inner conditions are added to `conjuncts`.
pub(super) fn flatten(rel: Rel, conjuncts: &mut Vec<Expr>) -> Vec<WrittenJoinItem> {
    let (mut parts, mut joins) = (Vec::new(), LeafSet::BITS - 1);
    add_parts(rel, &mut parts, conjuncts, &mut joins);
    parts
}

/// Once `joins` are used up, the rest is one leaf, with a graph of its own.
fn add_parts(rel: Rel, parts: &mut Vec<WrittenJoinItem>, conjuncts: &mut Vec<Expr>, joins: &mut u32) {
    let goes_on = *joins > 0 && can_flatten_join(&rel);
    match rel {
        Rel::Filter { input, predicate } if goes_on => {
            conjuncts.extend(conjuncts_of(predicate));
            add_parts(*input, parts, conjuncts, joins);
        }
        Rel::Join { left, right, kind, on, .. } if goes_on => {
            *joins -= 1;
            let (left, right, kind) = match kind {
                JoinKind::Right => (right, left, JoinKind::Left),
                kind => (left, right, kind),
            };
            if kind == JoinKind::Inner || kind == JoinKind::Left && rejects_unmatched_rows(conjuncts, &right) {
                conjuncts.extend(conjuncts_of(on));
                add_parts(*left, parts, conjuncts, joins);
                add_parts(*right, parts, conjuncts, joins);
            } else {
                add_parts(*left, parts, conjuncts, joins);
                parts.push(WrittenJoinItem { input: JoinInput::Rel(*right), kind, on: conjuncts_of(on) });
            }
        }
        other => parts.push(WrittenJoinItem { input: JoinInput::Rel(other), kind: JoinKind::Inner, on: Vec::new() }),
    }
}

impl JoinGraph {
    /// The leaves that an expression reads.
    pub(super) fn leaves_of(&self, expr: &Expr) -> LeafSet {
        let read = columns_of(expr);
        let leaves = self.leaves.iter().enumerate().filter(|(_, leaf)| !leaf.columns.is_disjoint(&read));
        leaves.fold(0, |set, (at, _)| set | (1 << at))
    }

    pub(super) fn make_edge(&self, condition: Expr, owner: Option<usize>) -> JoinEdge {
        let read = self.leaves_of(&condition) | owner.map_or(0, |owner| 1 << owner);
        let leaves = leaf_indexes(read).fold(read, |set, at| set | self.leaves[at].needs);
        let sides = match &condition {
            Expr::Compare { op: CompareOp::Eq, left, right } if !condition.is_volatile() => {
                Some((self.leaves_of(left), self.leaves_of(right)))
            }
            _ => None,
        };
        let sides = sides.filter(|(left, right)| *left != 0 && *right != 0 && left & right == 0);
        JoinEdge { condition, leaves, sides, class: None, owner, share: 1.0 }
    }

    /// The edges that the join of two sets applies, with their indexes.
    pub(super) fn edges_between(&self, left: LeafSet, right: LeafSet) -> impl Iterator<Item = (usize, &JoinEdge)> {
        let mut classes: u64 = 0;
        self.edges.iter().enumerate().filter(move |(_, edge)| {
            let is_due = edge.leaves & !(left | right) == 0 && edge.leaves & left != 0 && edge.leaves & right != 0;
            let class: u64 = edge.class.filter(|_| is_due).map_or(0, |class| 1 << class);
            let is_new = classes & class == 0;
            classes |= class;
            is_due && is_new
        })
    }

    /// The leaf of a set if it is the right side of a LEFT, semi or anti join that is not joined yet.
    pub(super) fn dependent_leaf(&self, set: LeafSet) -> Option<&JoinLeaf> {
        single_leaf(set).map(|at| &self.leaves[at]).filter(|leaf| leaf.kind != JoinKind::Inner)
    }

    /// The rows of the join of two sets, which are given with their own rows.
    pub(super) fn joined_rows(&self, left: (LeafSet, f64), right: (LeafSet, f64)) -> f64 {
        let pairs = match (self.dependent_leaf(left.0), self.dependent_leaf(right.0)) {
            (_, Some(leaf)) => left.1 * leaf.factor,
            (Some(leaf), None) => right.1 * leaf.factor,
            (None, None) => left.1 * right.1,
        };
        let filters = self.edges_between(left.0, right.0).filter(|(_, edge)| edge.owner.is_none());
        (pairs * filters.map(|(_, edge)| edge.share).product::<f64>()).clamp(1e-6, 1e30)
    }

    /// The rows of the whole join.
    fn rows(&self) -> f64 {
        let first: (LeafSet, f64) = (1, self.leaves.first().map_or(1.0, |leaf| leaf.rows));
        let add = |joined: (LeafSet, f64), (at, leaf): (usize, &JoinLeaf)| {
            (joined.0 | (1 << at), self.joined_rows(joined, (1 << at, leaf.rows)))
        };
        self.leaves.iter().enumerate().skip(1).fold(first, add).1.max(1.0)
    }

    /// Adds the condition of a dependent leaf: its parts that read the leaf alone restrict it.
    fn add_dependent_join_condition(&mut self, at: usize, on: Vec<Expr>) {
        let bit: LeafSet = 1 << at;
        let (own, on): (Vec<Expr>, Vec<Expr>) = on.into_iter().partition(|conjunct| self.leaves_of(conjunct) == bit);
        let needs = on.iter().fold(0, |set, conjunct| set | self.leaves_of(conjunct)) & !bit;
        // The first leaf is an inner one.
        self.leaves[at].needs = if needs == 0 { 1 } else { needs };
        self.leaves[at].own.extend(own);
        for conjunct in on {
            let edge = self.make_edge(conjunct, Some(at));
            self.edges.push(edge);
        }
    }
}

impl Planner {
    /// Joins relations under conditions that hold above all of them.
    pub(super) fn join_parts(
        &mut self,
        parts: Vec<WrittenJoinItem>,
        conjuncts: Vec<Expr>,
        want: &Requirements,
    ) -> Result<BuiltNode> {
        let conjuncts = self.lift_uncorrelated(conjuncts)?;
        let parts = self.remove_unused_left_joins(parts, &conjuncts, want);
        let (mut graph, mut inputs, mut last) = (JoinGraph::default(), Vec::with_capacity(parts.len()), Vec::new());
        for (at, WrittenJoinItem { input, kind, on }) in parts.into_iter().enumerate() {
            let (leaf, input) = self.make_leaf(input, kind)?;
            graph.leaves.push(leaf);
            inputs.push(input);
            if kind != JoinKind::Inner {
                graph.add_dependent_join_condition(at, on);
            }
        }
        for conjunct in conjuncts {
            meter::spend(graph.leaves.len())?;
            let read = graph.leaves_of(&conjunct);
            let is_last = read == 0 || has_subquery(&conjunct);
            match single_leaf(read).filter(|at| graph.leaves[*at].kind == JoinKind::Inner) {
                Some(at) if !is_last => graph.leaves[at].own.push(conjunct),
                _ if is_last || conjunct.is_volatile() => last.push(conjunct),
                _ => {
                    let edge = graph.make_edge(conjunct, None);
                    graph.edges.push(edge);
                }
            }
        }
        self.derive_conditions(&mut graph);
        let read = graph.edges.iter().map(|edge| &edge.condition).chain(&last);
        graph.needed = Requirements::columns(want.columns.clone()).with_columns_of(read).columns;
        // If each row of the first leaf gives a row of the result, its first rows are enough.
        let keeps_rows = last.is_empty()
            && graph.edges.iter().all(|edge| edge.owner.is_some())
            && graph.leaves.iter().skip(1).all(|leaf| leaf.kind == JoinKind::Left);
        let limit = want.limit.clone().filter(|_| keeps_rows && self.allows(OptimizerRule::OrderedJoin));
        for (at, input) in inputs.into_iter().enumerate() {
            self.plan_leaf_access(&mut graph, at, input, want, &limit)?;
        }
        selectivity::estimate_selectivities(&mut graph, &self.estimator);
        let rows = graph.rows() * cost::DEFAULT_FILTER_SELECTIVITY.powi(last.len().min(4) as i32);
        let fraction = self.expected_rows_read(want).map_or(1.0, |first| (first / rows).min(1.0));
        self.plan_ordered_access(&mut graph, want, fraction, limit)?;
        let built = match self.ordered_prefix(&graph, want) {
            Some((prefix, ties)) => self.cheapest_join(&mut graph, &prefix, (fraction + ties).min(1.0))?,
            None => self.cheapest_join(&mut graph, want, fraction)?,
        };
        self.filter_with_requirements(built, last, want)
    }

    /// Leaves out the LEFT joins that neither add rows nor give a column that is read.
    fn remove_unused_left_joins(
        &mut self,
        mut parts: Vec<WrittenJoinItem>,
        conjuncts: &[Expr],
        want: &Requirements,
    ) -> Vec<WrittenJoinItem> {
        if !self.allows(OptimizerRule::UnusedJoin) || parts.iter().all(|part| part.kind != JoinKind::Left) {
            return parts;
        }
        let mut read = Requirements::columns(want.columns.clone()).with_columns_of(conjuncts);
        for at in (0..parts.len()).rev() {
            let WrittenJoinItem { input, kind, on } = &parts[at];
            match input {
                JoinInput::Rel(rel)
                    if *kind == JoinKind::Left && derived::is_removable_left_join(rel, on, &read.columns) =>
                {
                    self.record_rule_fired(OptimizerRule::UnusedJoin);
                    parts.remove(at);
                }
                _ => read = read.with_columns_of(on),
            }
        }
        parts
    }

    /// A leaf without estimates, and its input unless that is a table.
    fn make_leaf(&mut self, input: JoinInput, kind: JoinKind) -> Result<(JoinLeaf, Option<JoinInput>)> {
        let mut leaf = JoinLeaf {
            kind,
            needs: 0,
            columns: BTreeSet::new(),
            own: Vec::new(),
            table: None,
            rel: None,
            plain: None,
            ordered: None,
            rows: 1.0,
            factor: 1.0,
            keys: None,
        };
        let mut rel = match input {
            JoinInput::Rel(rel) => rel,
            JoinInput::Built(built) => {
                leaf.columns = built.layout.iter().copied().collect();
                return Ok((leaf, Some(JoinInput::Built(built))));
            }
        };
        leaf.columns = rel.visible_columns();
        while let Rel::Filter { input, predicate } = rel {
            leaf.own.extend(conjuncts_of(predicate));
            rel = *input;
        }
        leaf.own = self.lift_uncorrelated(std::mem::take(&mut leaf.own))?;
        match rel {
            Rel::Table { table, columns, alias, lock, .. } if !leaf.own.iter().any(has_subquery) => {
                leaf.table = Some(self.table_source(table, columns, alias, lock));
                Ok((leaf, None))
            }
            other => Ok((leaf, Some(JoinInput::Rel(other)))),
        }
    }

    /// Plans the plain access of a leaf. Only a table has an ordered one too, so any other is asked for the order at
    /// once.
    fn plan_leaf_access(
        &mut self,
        graph: &mut JoinGraph,
        at: usize,
        input: Option<JoinInput>,
        want: &Requirements,
        limit: &Option<Expr>,
    ) -> Result<()> {
        let mut below = Requirements::columns(&graph.needed & &graph.leaves[at].columns);
        if input.is_some() && self.can_provide_order(&graph.leaves[at], want) {
            (below.order, below.limit) = (want.order.clone(), limit.clone());
            below.expected = self.expected_leaf_rows(graph, at, want);
            below.saving = want.saving;
        }
        let leaf = &mut graph.leaves[at];
        let access = match (input, &leaf.table) {
            (Some(JoinInput::Built(built)), _) => self.make_leaf_access(|it| it.filter(*built, leaf.own.clone()))?,
            (Some(JoinInput::Rel(mut rel)), _) => {
                leaf.rel = self.copy_for_lookups(&mut rel, &leaf.own)?;
                self.make_leaf_access(|it| it.build(rel, leaf.own.clone(), &below))?
            }
            (None, Some(source)) => {
                self.make_leaf_access(|it| it.plan_table_scan(source.clone(), leaf.own.clone(), &below))?
            }
            (None, None) => return Ok(()),
        };
        leaf.rows = access.built.node.rows.max(1.0);
        leaf.plain = Some(access);
        Ok(())
    }

    /// Whether the order of a leaf can become that of the join, or a prefix of it that lets the operators above stop
    /// early.
    fn can_provide_order(&self, leaf: &JoinLeaf, want: &Requirements) -> bool {
        let own_keys = self.leading_keys_over(&want.order, |id| leaf.columns.contains(&id));
        self.allows(OptimizerRule::OrderedJoin)
            && leaf.kind == JoinKind::Inner
            && (own_keys == want.order.len()
                || own_keys > 0 && self.first_rows(want).is_some()
                || self.can_provide_nearest_order(&want.order, |id| leaf.columns.contains(&id)))
    }

    /// The rows that are read of an ordered leaf that is no table. It is planned before the selectivity of the joins is
    /// known, so it counts on an early stop only if the other leaves are likely to keep its rows.
    fn expected_leaf_rows(&self, graph: &JoinGraph, at: usize, want: &Requirements) -> Option<f64> {
        if self.nearest_sort(&want.order).is_some() {
            return want.expected;
        }
        let others = || graph.leaves.iter().enumerate().filter(|(other, _)| *other != at).map(|(_, leaf)| leaf);
        let may_drop = || others().filter(|leaf| leaf.kind != JoinKind::Left);
        if want.order.is_empty() || may_drop().any(|leaf| leaf.table.is_none() || !leaf.own.is_empty()) {
            return None;
        }
        self.first_rows_before_filter(want, may_drop().count())
    }

    /// If a leaf has only the first keys of the wanted order: that prefix, and the share of the rows that tie in it.
    fn ordered_prefix(&self, graph: &JoinGraph, want: &Requirements) -> Option<(Requirements, f64)> {
        if want.order.len() < 2 || !self.allows(OptimizerRule::IncrementalSort) {
            return None;
        }
        let expected = Some(self.first_rows(want)?);
        let leaf = graph.leaves.iter().find(|leaf| self.can_provide_order(leaf, want))?;
        let built = &leaf.ordered.as_ref().or(leaf.plain.as_ref())?.built;
        let common = access::common_prefix_length(&built.order, &want.order);
        if common == 0 || common == want.order.len() {
            return None;
        }
        let order = want.order[..common].to_vec();
        let ties = 1.0 / self.distinct_order_values(&order).min(leaf.rows);
        Some((Requirements { order, expected, ..Requirements::default() }, ties))
    }

    /// Plans the access of the leaf that can give the wanted order, of which a `fraction` is read.
    fn plan_ordered_access(
        &mut self,
        graph: &mut JoinGraph,
        want: &Requirements,
        fraction: f64,
        limit: Option<Expr>,
    ) -> Result<()> {
        if want.order.is_empty() && limit.is_none() {
            return Ok(());
        }
        let Some(leaf) = graph.leaves.iter_mut().find(|leaf| self.can_provide_order(leaf, want)) else {
            return Ok(());
        };
        let Some(source) = &leaf.table else { return Ok(()) };
        let expected = (fraction < 1.0).then(|| (fraction * leaf.rows).max(1.0));
        let columns = graph.needed.clone();
        let below =
            Requirements { columns, limit, expected, skipped: 0.0, order: want.order.clone(), saving: want.saving };
        let access = self.make_leaf_access(|planner| {
            let built = planner.plan_table_scan(source.clone(), leaf.own.clone(), &below)?;
            let is_done = access::satisfies_order(&built.order, &below.order);
            if is_done || fraction >= 1.0 { Ok(built) } else { planner.sort_if_possible(built, &below) }
        })?;
        leaf.ordered = Some(access).filter(|access| can_stop_early(&access.built.order, want));
        Ok(())
    }

    fn make_leaf_access(&mut self, plan: impl FnOnce(&mut Planner) -> Result<BuiltNode>) -> Result<LeafAccess> {
        let (built, rules) = self.plan_tentatively(plan)?;
        let runs = if self.outer.is_empty() { 1.0 } else { ASSUMED_SUBQUERY_RUNS };
        Ok(LeafAccess { cost: cost::node_cost(&built.node, runs), built, rules })
    }
}
