//! The operators of a tree of joins.

use super::equi_join_sides;
use super::graph::{JoinGraph, LeafSet, single_leaf};
use super::search::{self, JoinMethod, JoinTree};
use crate::optimizer::build::{BuiltNode, Planner, Requirements};
use crate::optimizer::scan::access::{self, AccessPath, ScanOrder, ScanRequirements};
use crate::optimizer::scan::{TableAccess, TableSource};
use crate::optimizer::subquery::probe::{is_invariant_across_runs, is_invariant_expr};
use crate::plan::choices::OptimizerRule;
use crate::plan::cost;
use crate::plan::logical::{Col, ColId};
use crate::plan::{Expr, JoinKind, Node, NodeKind};
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use std::collections::BTreeSet;

/// The result that a join has to give, by whichever method.
struct JoinRequirements<'a> {
    kind: JoinKind,
    on: Vec<Expr>,
    needed: &'a BTreeSet<ColId>,
    rows: f64,
}

/// The conditions of the join of two sets, and those that filter its rows afterwards.
pub(super) fn join_and_filter_conditions(graph: &JoinGraph, left: LeafSet, right: LeafSet) -> (Vec<Expr>, Vec<Expr>) {
    let is_dependent = graph.dependent_leaf(left).or(graph.dependent_leaf(right)).is_some();
    let (mut on, mut after) = (Vec::new(), Vec::new());
    for (_, edge) in graph.edges_between(left, right) {
        let list = if edge.owner.is_some() == is_dependent { &mut on } else { &mut after };
        list.push(edge.condition.clone());
    }
    (on, after)
}

impl Planner {
    pub(super) fn cheapest_join(
        &mut self,
        graph: &mut JoinGraph,
        want: &Requirements,
        fraction: f64,
    ) -> Result<BuiltNode> {
        let shape = search::cheapest_join_tree(self, graph, want, fraction)?;
        let built = self.build_join_tree(graph, shape)?;
        if !want.order.is_empty() && graph.leaves.len() > 1 && access::satisfies_order(&built.order, &want.order) {
            self.record_rule_fired(OptimizerRule::OrderedJoin);
        }
        Ok(built)
    }

    /// The cheapest use of an index of a leaf for the rows of `left`, with its cost for one of them.
    pub(super) fn best_index_join_method(
        &self,
        graph: &JoinGraph,
        left: LeafSet,
        place: usize,
    ) -> Option<(JoinMethod, f64)> {
        let leaf = &graph.leaves[place];
        let source = leaf.table.as_ref()?;
        let all = [leaf.own.clone(), join_and_filter_conditions(graph, left, 1 << place).0].concat();
        let cost = |equal_only| {
            let path = self.lookup_access_path(source, &all, &graph.needed, equal_only);
            path.used.iter().any(|used| *used >= leaf.own.len()).then_some(path.whole)
        };
        let lookup = cost(true).map(|cost| (JoinMethod::Lookup, cost));
        let may_rerun = source.profile.statistics.is_some();
        let ranges = may_rerun.then(|| cost(false)).flatten().map(|cost| (JoinMethod::Ranges, cost + cost::RERUN_COST));
        let (local, order) = (source.ids(), ScanOrder::new());
        let searched = crate::optimizer::scan::search::choose_inverted_path(&self.scan_requirements(
            source,
            &all,
            &local,
            &graph.needed,
            &order,
        ))
        .filter(|searched| searched.serves_conjunct_from(leaf.own.len()))
        .map(|searched| (JoinMethod::Ranges, searched.path.whole + cost::RERUN_COST));
        // An OR in the join's condition may have an index for each alternative.
        let want = Requirements::columns(graph.needed.clone());
        let union = may_rerun.then(|| self.cheapest_index_union(source, &all, leaf.own.len()..all.len(), &want));
        let union = union.flatten().map(|it| (JoinMethod::Ranges, it.cost + it.scans.len() as f64 * cost::RERUN_COST));
        [lookup, ranges, searched, union].into_iter().flatten().min_by(|one, other| one.1.total_cmp(&other.1))
    }

    /// The path to the rows of a table for one row of the other side.
    fn lookup_access_path(
        &self,
        source: &TableSource,
        all: &[Expr],
        needed: &BTreeSet<ColId>,
        equal_only: bool,
    ) -> AccessPath {
        let (local, order) = (source.ids(), ScanOrder::new());
        access::choose_access_path(&ScanRequirements {
            equal_only,
            ..self.scan_requirements(source, all, &local, needed, &order)
        })
    }

    fn build_join_tree(&mut self, graph: &mut JoinGraph, shape: JoinTree) -> Result<BuiltNode> {
        let ((left_set, left), (right_set, right), method, rows) = match shape {
            JoinTree::Join { left, right, method, rows } => (left, right, method, rows),
            JoinTree::Parameterized { .. } => {
                return Err(Error::internal("a leaf lacks the rows that it is planned for"));
            }
            JoinTree::Leaf { place, is_ordered } => {
                let leaf = &mut graph.leaves[place];
                let access = leaf.ordered.take().filter(|_| is_ordered).or_else(|| leaf.plain.take());
                let access = access.ok_or_else(|| Error::internal("a relation is joined twice"))?;
                self.fired = self.fired.union(access.rules);
                return Ok(access.built);
            }
        };
        if left_set > right_set {
            self.record_rule_fired(OptimizerRule::JoinOrder);
        }
        let mut left = self.build_join_tree(graph, *left)?;
        let (on, after) = join_and_filter_conditions(graph, left_set, right_set);
        let kind = match (graph.dependent_leaf(left_set), graph.dependent_leaf(right_set)) {
            (Some(leaf), _) => match &leaf.keys {
                Some((keys, distinct)) => {
                    left = self.distinct_keys(left, keys, *distinct)?;
                    JoinKind::Inner
                }
                None => JoinKind::Right,
            },
            (None, leaf) => leaf.map_or(JoinKind::Inner, |leaf| leaf.kind),
        };
        let built = match method {
            JoinMethod::Hash | JoinMethod::Loop => {
                let right = self.build_join_tree(graph, *right)?;
                match method {
                    JoinMethod::Hash => self.build_hash_join(left, right, kind, on, rows)?,
                    _ => self.build_nested_loop_join(left, right, kind, on, rows, false)?,
                }
            }
            JoinMethod::Parameterized(_) => match *right {
                JoinTree::Parameterized { leaf, fraction } => {
                    let runs = left.node.rows * fraction;
                    self.build_parameterized_join((left, runs), *leaf, kind, rows)?
                }
                _ => return Err(Error::internal("a leaf is not planned for the left rows")),
            },
            JoinMethod::Lookup | JoinMethod::Ranges => {
                let leaf = single_leaf(right_set).map(|place| &graph.leaves[place]);
                let table = leaf.and_then(|leaf| Some((leaf.table.clone()?, leaf.own.clone())));
                let (source, own) = table.ok_or_else(|| Error::internal("rows are looked up in no table"))?;
                let joining = JoinRequirements { kind, on, needed: &graph.needed, rows };
                match method {
                    JoinMethod::Lookup => self.build_lookup_join(left, source, own, joining)?,
                    _ => self.build_range_join(left, source, own, joining)?,
                }
            }
        };
        let mut built = self.filter(built, after)?;
        built.node.rows = rows;
        Ok(built)
    }

    /// The distinct keys of the right side of a semi join, so that an inner join finds each match once.
    fn distinct_keys(&mut self, built: BuiltNode, keys: &[Col], rows: f64) -> Result<BuiltNode> {
        self.record_rule_fired(OptimizerRule::UniqueKeys);
        let BuiltNode { node, layout, .. } = self.project_to(built, keys)?;
        let types = node.types.clone();
        let node = Node { kind: NodeKind::Distinct { input: Box::new(node), on: None }, types, rows };
        Ok(BuiltNode { node, layout, order: ScanOrder::new() })
    }

    /// Rows of a table found by keys from the left row.
    fn build_lookup_join(
        &mut self,
        left: BuiltNode,
        source: TableSource,
        own: Vec<Expr>,
        joining: JoinRequirements<'_>,
    ) -> Result<BuiltNode> {
        let JoinRequirements { kind, on, needed, rows } = joining;
        if source.table.partitioning.is_some() {
            return self.look_up_partitions(left, (source, [own, on].concat()), needed, (kind, rows));
        }
        let path = self.lookup_access_path(&source, &[own.as_slice(), on.as_slice()].concat(), needed, true);
        let unused = on.into_iter().enumerate().filter(|(at, _)| !path.used.contains(&(own.len() + at)));
        let mut filter: Vec<Expr> = unused.map(|(_, conjunct)| conjunct).collect();
        let columns = Requirements::columns(needed.clone()).with_columns_of(&filter).columns;
        let access = TableAccess { source, path, conjuncts: own };
        let right = self.scan(access, &columns, None, &Requirements::default(), &left.layout)?;
        let (types, layout) = joined_row_layout(&left, &right, kind);
        let NodeKind::Scan(scan) = right.node.kind else { return Err(Error::internal("a scan is expected")) };
        cost::sort_conditions_by_cost(&mut filter);
        let filter = self.resolve_all_slots(filter, &[left.layout, right.layout].concat())?;
        let filter = (!filter.is_empty()).then(|| Expr::and(filter));
        let kind = NodeKind::LookupJoin { left: Box::new(left.node), scan, kind, filter };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order: left.order })
    }

    /// Rows of a table between bounds from the left row: a lateral join with its scan.
    fn build_range_join(
        &mut self,
        left: BuiltNode,
        source: TableSource,
        own: Vec<Expr>,
        joining: JoinRequirements<'_>,
    ) -> Result<BuiltNode> {
        let JoinRequirements { kind, on, needed, rows } = joining;
        self.outer.push(left.layout.clone());
        let right = self.plan_table_scan(source, [own, on].concat(), &Requirements::columns(needed.clone()));
        self.outer.pop();
        self.build_nested_loop_join(left, right?, kind, Vec::new(), rows, true)
    }

    pub(in crate::optimizer) fn build_hash_join(
        &mut self,
        left: BuiltNode,
        right: BuiltNode,
        kind: JoinKind,
        on: Vec<Expr>,
        rows: f64,
    ) -> Result<BuiltNode> {
        let lefts: BTreeSet<ColId> = left.layout.iter().copied().collect();
        let rights: BTreeSet<ColId> = right.layout.iter().copied().collect();
        let (mut left_keys, mut right_keys, mut filter) = (Vec::new(), Vec::new(), Vec::new());
        for conjunct in on {
            match equi_join_sides(&conjunct, &lefts, &rights) {
                Some((left_key, right_key)) => {
                    left_keys.push(left_key);
                    right_keys.push(right_key);
                }
                None => filter.push(conjunct),
            }
        }
        if left_keys.is_empty() {
            return self.build_nested_loop_join(left, right, kind, filter, rows, false);
        }
        let left_keys = self.resolve_all_slots(left_keys, &left.layout)?;
        let right_keys = self.resolve_all_slots(right_keys, &right.layout)?;
        let both: Vec<ColId> = left.layout.iter().chain(&right.layout).copied().collect();
        cost::sort_conditions_by_cost(&mut filter);
        let filter = self.resolve_all_slots(filter, &both)?;
        let filter = (!filter.is_empty()).then(|| Expr::and(filter));
        let (types, layout) = joined_row_layout(&left, &right, kind);
        let order = if matches!(kind, JoinKind::Full | JoinKind::Right) { ScanOrder::new() } else { left.order };
        let reuse = !self.outer.is_empty()
            && !matches!(kind, JoinKind::Full | JoinKind::Right)
            && is_invariant_across_runs(&right.node)
            && right_keys.iter().all(is_invariant_expr);
        let kind = NodeKind::HashJoin {
            reuse,
            left: Box::new(left.node),
            right: Box::new(right.node),
            kind,
            left_keys,
            right_keys,
            filter,
        };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order })
    }

    pub(in crate::optimizer) fn build_nested_loop_join(
        &mut self,
        left: BuiltNode,
        right: BuiltNode,
        kind: JoinKind,
        mut on: Vec<Expr>,
        rows: f64,
        lateral: bool,
    ) -> Result<BuiltNode> {
        let both: Vec<ColId> = left.layout.iter().chain(&right.layout).copied().collect();
        cost::sort_conditions_by_cost(&mut on);
        let filter = self.resolve_all_slots(on, &both)?;
        let filter = (!filter.is_empty()).then(|| Expr::and(filter));
        let (types, layout) = joined_row_layout(&left, &right, kind);
        let order = if matches!(kind, JoinKind::Full | JoinKind::Right) { ScanOrder::new() } else { left.order };
        let kind =
            NodeKind::NestedLoop { left: Box::new(left.node), right: Box::new(right.node), kind, filter, lateral };
        Ok(BuiltNode { node: Node { kind, types, rows }, layout, order })
    }
}

fn joined_row_layout(left: &BuiltNode, right: &BuiltNode, kind: JoinKind) -> (Vec<quorate_types::Type>, Vec<ColId>) {
    meter::count_bytes((left.layout.len() + right.layout.len()) * size_of::<quorate_types::Type>());
    let mut types = left.node.types.clone();
    let mut layout = left.layout.clone();
    if !matches!(kind, JoinKind::Semi | JoinKind::Anti) {
        types.extend(right.node.types.iter().cloned());
        layout.extend(&right.layout);
    }
    (types, layout)
}
