//! The selectivity of each edge of a join graph: the share of pairs that pass it.
//!
//! An equality passes one pair in N, where N is the larger number of distinct values of its two sides. Equalities
//! between the same two leaves are estimated together, since the columns of a composite key depend on each other.

use super::derived::{bare_column, constant_of, implied_leaf_condition};
use super::graph::{JoinGraph, JoinLeaf, LeafSet, leaf_indexes, single_leaf};
use crate::optimizer::estimate::Estimator;
use crate::plan::logical::{Col, ColId};
use crate::plan::{Expr, JoinKind};
use quorate_sort::IndirectSort;
use std::collections::{BTreeMap, BTreeSet};

/// The share of rows that a semi or anti join keeps if statistics do not say.
const DEFAULT_SEMI_SELECTIVITY: f64 = 0.5;
/// The least share that an anti join is taken to keep.
const MIN_ANTI_JOIN_SELECTIVITY: f64 = 0.05;

/// Fills in the shares of the edges and the factors of the dependent leaves.
pub(super) fn estimate_selectivities(graph: &mut JoinGraph, estimator: &Estimator) {
    let all: BTreeSet<ColId> = graph.leaves.iter().flat_map(|leaf| &leaf.columns).copied().collect();
    let mut links: BTreeMap<(usize, usize, Option<usize>), Vec<usize>> = BTreeMap::new();
    for at in 0..graph.edges.len() {
        let edge = &graph.edges[at];
        let pair = edge.sides.and_then(|(left, right)| Some((single_leaf(left)?, single_leaf(right)?)));
        match pair {
            Some((left, right)) => links.entry((left.min(right), left.max(right), edge.owner)).or_default().push(at),
            None => graph.edges[at].share = non_equality_selectivity(graph, at, &all, estimator),
        }
    }
    let mut widths = vec![0_usize; graph.edges.len()];
    for ((low, high, _), edges) in links {
        edges.iter().for_each(|at| widths[*at] = edges.len());
        estimate_leaf_pair_equalities(graph, [low, high], &edges, estimator);
    }
    for at in 0..graph.leaves.len() {
        if graph.leaves[at].kind != JoinKind::Inner {
            estimate_dependent(graph, at, estimator);
        }
    }
    // A join applies the first edge of a class: that of a composite key, or else the least selective one.
    let mut edges: Vec<_> = std::mem::take(&mut graph.edges).into_iter().zip(widths).collect();
    edges.indirect_sort_by(|(one, width), (other, other_width)| match (one.class, other.class) {
        (Some(_), Some(_)) => other_width.cmp(width).then(other.share.total_cmp(&one.share)),
        (one, other) => one.is_some().cmp(&other.is_some()),
    });
    graph.edges = edges.into_iter().map(|(edge, _)| edge).collect();
}

fn non_equality_selectivity(graph: &JoinGraph, at: usize, all: &BTreeSet<ColId>, estimator: &Estimator) -> f64 {
    let edge = &graph.edges[at];
    let reads_lonely_rows = leaf_indexes(edge.leaves).any(|leaf| graph.leaves[leaf].kind == JoinKind::Left);
    if reads_lonely_rows && matches!(edge.condition, Expr::IsNull { negated: false, .. }) {
        return DEFAULT_SEMI_SELECTIVITY;
    }
    // The leaves are estimated with their parts of an OR already.
    let restrictions = leaf_indexes(edge.leaves).filter_map(|leaf| {
        implied_leaf_condition(graph, &edge.condition, leaf)
            .filter(|condition| graph.leaves[leaf].own.contains(condition))
    });
    let applied: f64 = restrictions.map(|condition| estimator.selectivity([&condition], all)).product();
    (estimator.selectivity([&edge.condition], all) / applied.max(1e-9)).min(1.0)
}

/// The side of an equality that reads a leaf, and the other one.
fn sides_for(graph: &JoinGraph, edge: usize, leaf: usize) -> Option<(&Expr, &Expr)> {
    let edge = &graph.edges[edge];
    let (Expr::Compare { left, right, .. }, Some(sides)) = (&edge.condition, edge.sides) else { return None };
    let bit: LeafSet = 1 << leaf;
    [(sides.0, (&**left, &**right)), (sides.1, (&**right, &**left))].into_iter().find(|it| it.0 == bit).map(|it| it.1)
}

fn is_constant_key(graph: &JoinGraph, leaf: usize, key: &Expr) -> bool {
    bare_column(key).is_some_and(|col| constant_of(graph, leaf, col.id).is_some())
}

/// Estimates the equalities between two leaves together, and gives each its part of the result.
fn estimate_leaf_pair_equalities(graph: &mut JoinGraph, leaves: [usize; 2], edges: &[usize], estimator: &Estimator) {
    let (mut open, mut keys) = (Vec::<(usize, f64)>::new(), [Vec::<&Expr>::new(), Vec::new()]);
    let mut present: f64 = 1.0;
    for at in edges {
        let Some((low, high)) = sides_for(graph, *at, leaves[0]) else { continue };
        if is_constant_key(graph, leaves[0], low) && is_constant_key(graph, leaves[1], high) {
            continue;
        }
        let values = |leaf: usize, key: &Expr| distinct_key_values(&graph.leaves[leaf], &[key], estimator).0;
        open.push((*at, values(leaves[0], low).max(values(leaves[1], high)).max(2.0).ln()));
        present *= estimator.non_null_fraction(low) * estimator.non_null_fraction(high);
        keys[0].push(low);
        keys[1].push(high);
    }
    let [low, high] = [0_usize, 1].map(|side| distinct_key_values(&graph.leaves[leaves[side]], &keys[side], estimator));
    // The values of a composite key are overestimated, unless they are unique: the other side then refers to these.
    let combined = match (low, high) {
        ((unique, true), (_, false)) | ((_, false), (unique, true)) if open.len() > 1 => unique,
        _ => low.0.max(high.0),
    };
    let (share, weights) = (present.max(1e-6) / combined.max(1.0), open.iter().map(|(_, weight)| weight).sum::<f64>());
    open.into_iter().for_each(|(at, weight)| graph.edges[at].share = share.powf(weight / weights));
}

/// The number of distinct values that some keys of a leaf have before its conditions, and whether they are a unique key.
fn distinct_key_values(leaf: &JoinLeaf, keys: &[&Expr], estimator: &Estimator) -> (f64, bool) {
    let apart: f64 = keys.iter().map(|key| estimator.distinct_values(key).unwrap_or(leaf.rows)).product();
    let Some(source) = leaf.table.as_ref().filter(|_| keys.len() > 1) else {
        return (if keys.len() > 1 { apart.min(leaf.rows) } else { apart }, false);
    };
    let ids: BTreeSet<ColId> = keys.iter().filter_map(|key| bare_column(key)).map(|col| col.id).collect();
    let mut found = apart.min(source.profile.rows);
    for index in source.table.all_indexes().filter(|index| !index.is_computed()) {
        let places = source.table.key_positions(index);
        let covered = places.iter().take_while(|place| ids.contains(&source.columns[**place].id)).count();
        if index.unique && covered == places.len() {
            return (source.profile.rows, true);
        }
        if covered == keys.len() {
            found = source.profile.distinct_prefix_values(index, covered).unwrap_or(found);
        }
    }
    (found, false)
}

/// The effect of the LEFT, semi or anti join of a leaf on the number of rows.
fn estimate_dependent(graph: &mut JoinGraph, at: usize, estimator: &Estimator) {
    let leaf = &graph.leaves[at];
    let own: Vec<usize> = (0..graph.edges.len()).filter(|edge| graph.edges[*edge].owner == Some(at)).collect();
    let partners = leaf.rows * own.iter().map(|edge| graph.edges[*edge].share).product::<f64>();
    let equalities: Vec<(&Expr, &Expr)> = own.iter().filter_map(|edge| sides_for(graph, *edge, at)).collect();
    let keys: Vec<&Expr> = equalities.iter().map(|(key, _)| *key).collect();
    let distinct = distinct_key_values(leaf, &keys, estimator).0.min(leaf.rows).max(1.0);
    let is_exact = !own.is_empty() && equalities.len() == own.len();
    let matched = match equalities.iter().any(|(_, other)| estimator.has_column_statistics(other)) {
        true => (partners * distinct / leaf.rows).min(if is_exact { 1.0 } else { 1.0 - MIN_ANTI_JOIN_SELECTIVITY }),
        false => partners.min(DEFAULT_SEMI_SELECTIVITY),
    };
    let columns: Option<Vec<Col>> = keys.iter().map(|key| bare_column(key)).collect();
    let keys = columns.filter(|_| is_exact && leaf.kind == JoinKind::Semi).map(|columns| (columns, distinct));
    let leaf = &mut graph.leaves[at];
    leaf.keys = keys;
    leaf.factor = match leaf.kind {
        JoinKind::Semi => matched,
        JoinKind::Anti => (1.0 - matched).max(MIN_ANTI_JOIN_SELECTIVITY),
        _ => partners.max(1.0),
    };
}
