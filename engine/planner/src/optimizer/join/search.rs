//! The cheapest tree of joins: by dynamic programming over the connected pairs, or greedily if these are too many.
//!
//! Each set of leaves keeps two trees: the one that is cheapest to its last row, and the one that gives the wanted order and
//! is cheapest for the fraction of rows that is read. Every method keeps the order of its left input.

use super::graph::{JoinGraph, JoinLeaf, LeafAccess, LeafSet, single_leaf};
use super::pairs::{adjacency, connected_pairs, neighbours};
use super::parameterized::ParameterizedLeaf;
use crate::optimizer::build::{Planner, Requirements};
use crate::optimizer::scan::access;
use crate::plan::choices::OptimizerRule;
use crate::plan::cost::{self, Cost};
use crate::plan::{Expr, JoinKind, Node, NodeKind, Scan};
use quorate_types::error::{Error, Result};
use quorate_types::meter;
use std::collections::HashMap;

/// The left side of a hash join filters the scan of the right one if it has at most this many rows, and at most a
/// quarter of the right ones.
const MAX_KEY_FILTER_ROWS: f64 = 131_072.0;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum JoinMethod {
    /// The right side is hashed.
    Hash,
    /// All pairs are tried.
    Loop,
    /// The right side is a table whose rows are found by keys.
    Lookup,
    /// The right side is a table that is scanned between bounds for each left row.
    Ranges,
    /// The right side is another relation, which runs for each left row. The number is that of its plan in the search.
    Parameterized(usize),
}

type PricedMethod = (JoinMethod, Cost);

/// A tree of joins.
pub(super) enum JoinTree {
    Leaf {
        place: usize,
        is_ordered: bool,
    },
    /// A leaf that runs for a `fraction` of the left rows.
    Parameterized {
        leaf: Box<ParameterizedLeaf>,
        fraction: f64,
    },
    Join {
        left: (LeafSet, Box<JoinTree>),
        right: (LeafSet, Box<JoinTree>),
        method: JoinMethod,
        rows: f64,
    },
}

#[derive(Clone, Copy)]
struct JoinChoice {
    cost: Cost,
    /// The two sides and the method; `None` for a leaf.
    join: Option<(LeafSet, LeafSet, JoinMethod)>,
}

#[derive(Clone, Copy)]
struct JoinMemoEntry {
    rows: f64,
    cheapest: Option<JoinChoice>,
    streaming: Option<JoinChoice>,
}

struct JoinOrderSearch<'a> {
    planner: &'a mut Planner,
    graph: &'a JoinGraph,
    fraction: f64,
    /// These maps are never iterated.
    entries: HashMap<LeafSet, JoinMemoEntry>,
    /// The best use of an index of a leaf, by a hash of the available edges, with its cost for one left row.
    indexed: HashMap<(usize, u64), Option<(JoinMethod, f64)>>,
    /// The plans of [`JoinMethod::Parameterized`], until the chosen tree takes them.
    parameterized: Vec<Option<ParameterizedLeaf>>,
}

/// The cheapest tree, if a `fraction` of the rows is read in the wanted order.
pub(super) fn cheapest_join_tree(
    planner: &mut Planner,
    graph: &JoinGraph,
    want: &Requirements,
    fraction: f64,
) -> Result<JoinTree> {
    let mut entries = HashMap::new();
    for (at, leaf) in graph.leaves.iter().enumerate() {
        let step = |access: &LeafAccess| JoinChoice { cost: access.cost, join: None };
        let is_ordered = |access: &&LeafAccess| access::satisfies_order(&access.built.order, &want.order);
        let streaming = leaf.ordered.as_ref().or(leaf.plain.as_ref().filter(is_ordered));
        let is_wanted = if want.order.is_empty() { fraction < 1.0 } else { planner.allows(OptimizerRule::OrderedJoin) };
        let streaming = streaming.filter(|_| is_wanted && (leaf.kind == JoinKind::Inner || want.order.is_empty()));
        let entry =
            JoinMemoEntry { rows: leaf.rows, cheapest: leaf.plain.as_ref().map(step), streaming: streaming.map(step) };
        entries.insert(1 << at, entry);
    }
    let mut search =
        JoinOrderSearch { planner, graph, fraction, entries, indexed: HashMap::new(), parameterized: Vec::new() };
    let all = (0..graph.leaves.len()).fold(0, |set: LeafSet, at| set | (1 << at));
    if search.planner.allows(OptimizerRule::JoinOrder) {
        let adjacent = adjacency(graph);
        for (left, right) in connected_pairs(&adjacent).unwrap_or_default() {
            meter::spend(1 + graph.edges.len())?;
            search.try_both_directions(left, right)?;
        }
        if !search.entries.contains_key(&all) {
            search.search_greedily(&adjacent)?;
        }
    } else {
        (1..graph.leaves.len()).try_for_each(|at| search.try_join((1 << at) - 1, 1 << at))?;
    }
    let missing = || Error::internal("no order of joins is valid");
    let Some(JoinMemoEntry { rows, cheapest: Some(cheapest), streaming }) = search.entries.get(&all).copied() else {
        return Err(missing());
    };
    let whole = match want.order.is_empty() {
        true => cheapest.cost.of_fraction(fraction),
        false => cheapest.cost.all + cost::sort_cost(rows, search.planner.expected_rows_read(want)),
    };
    let streams = streaming.is_some_and(|step| step.cost.of_fraction(fraction) <= whole);
    search.extract_join_tree(all, streams).ok_or_else(missing)
}

impl JoinOrderSearch<'_> {
    /// Joins the two sets that give the least work and rows, until one is left.
    fn search_greedily(&mut self, adjacent: &[LeafSet]) -> Result<()> {
        let mut sets: Vec<LeafSet> = (0..adjacent.len()).map(|at| 1 << at).collect();
        while let Some((left, right)) = match self.best_pair(&sets, Some(adjacent))? {
            None => self.best_pair(&sets, None)?,
            connected => connected,
        } {
            sets.retain(|set| *set != right);
            sets.iter_mut().filter(|set| **set == left).for_each(|set| *set |= right);
        }
        Ok(())
    }

    fn best_pair(&mut self, sets: &[LeafSet], adjacent: Option<&[LeafSet]>) -> Result<Option<(LeafSet, LeafSet)>> {
        let mut best: Option<(f64, (LeafSet, LeafSet))> = None;
        for (at, left) in sets.iter().enumerate() {
            let near = adjacent.map_or(LeafSet::MAX, |adjacent| neighbours(adjacent, *left));
            for right in sets[at + 1..].iter().filter(|right| near & **right != 0) {
                meter::spend(1 + self.graph.edges.len() / 8)?;
                if !self.entries.contains_key(&(left | right)) {
                    self.try_both_directions(*left, *right)?;
                }
                let Some(JoinMemoEntry { rows, cheapest: Some(step), streaming }) = self.entries.get(&(left | right))
                else {
                    continue;
                };
                let weight =
                    |cost: Cost, fraction: f64| cost.add_streaming_work(rows * cost::RERUN_COST).of_fraction(fraction);
                let streamed = streaming.map_or(f64::MAX, |step| weight(step.cost, self.fraction));
                let weight = weight(step.cost, 1.0).min(streamed);
                if best.is_none_or(|(least, _)| weight < least) {
                    best = Some((weight, (*left, *right)));
                }
            }
        }
        Ok(best.map(|(_, pair)| pair))
    }

    fn try_both_directions(&mut self, one: LeafSet, other: LeafSet) -> Result<()> {
        self.try_join(one, other)?;
        self.try_join(other, one)
    }

    /// Keeps the join of two sets in this direction, if it is valid and cheaper than those known.
    fn try_join(&mut self, left: LeafSet, right: LeafSet) -> Result<()> {
        let graph = self.graph;
        let (Some(&outer), Some(&inner)) = (self.entries.get(&left), self.entries.get(&right)) else { return Ok(()) };
        let is_met =
            |leaf: &JoinLeaf, other: LeafSet| leaf.needs & !other == 0 && graph.dependent_leaf(other).is_none();
        if graph.dependent_leaf(right).is_some_and(|leaf| !is_met(leaf, left)) {
            return Ok(());
        }
        // The distinct keys of a semi join may lead. So may the right side of a LEFT join, with the other side hashed.
        let (mut left_rows, mut extra, mut only_hashes) = (outer.rows.max(1.0), 0.0, false);
        match graph.dependent_leaf(left) {
            None => {}
            Some(leaf) if !is_met(leaf, right) => return Ok(()),
            Some(JoinLeaf { keys: Some((_, distinct)), .. }) if self.planner.allows(OptimizerRule::UniqueKeys) => {
                (left_rows, extra) = (*distinct, left_rows * cost::HASH_BUILD_COST);
            }
            Some(leaf) if leaf.kind == JoinKind::Left && self.may_lead_outer(leaf) => only_hashes = true,
            Some(_) => return Ok(()),
        }
        let known = self.entries.get(&(left | right)).copied();
        let mut entry = known.unwrap_or_else(|| {
            let rows = graph.joined_rows((left, outer.rows), (right, inner.rows));
            JoinMemoEntry { rows, cheapest: None, streaming: None }
        });
        let (whole, indexed) = self.candidate_methods((left, outer), (right, inner), left_rows, entry.rows)?;
        if only_hashes && whole.0 != JoinMethod::Hash {
            return Ok(());
        }
        for (method, work) in [Some(whole), indexed.filter(|_| !only_hashes)].into_iter().flatten() {
            let after = |input: JoinChoice| {
                let cost = input
                    .cost
                    .add_startup_work(work.first)
                    .add_streaming_work(work.all - work.first + extra + entry.rows * cost::ROW_COST);
                JoinChoice { cost, join: Some((left, right, method)) }
            };
            let (cheapest, streaming) =
                (outer.cheapest.map(after), outer.streaming.filter(|_| !only_hashes).map(after));
            keep_cheaper(&mut entry.cheapest, cheapest, 1.0);
            keep_cheaper(&mut entry.streaming, streaming, self.fraction);
        }
        self.entries.insert(left | right, entry);
        Ok(())
    }

    /// Whether the right side of an outer join may lead. That changes the order of the rows, so it needs the support of
    /// statistics.
    fn may_lead_outer(&self, leaf: &JoinLeaf) -> bool {
        leaf.table.as_ref().is_some_and(|source| source.profile.statistics.is_some())
    }

    /// The method that reads the whole right side, and the one that uses an index of it, each with its cost.
    fn candidate_methods(
        &mut self,
        (left, outer): (LeafSet, JoinMemoEntry),
        (right, inner): (LeafSet, JoinMemoEntry),
        rows: f64,
        joined: f64,
    ) -> Result<(PricedMethod, Option<PricedMethod>)> {
        let graph = self.graph;
        let is_dependent = graph.dependent_leaf(left).or(graph.dependent_leaf(right)).is_some();
        let (mut has_keys, mut has_integers, mut edges) = (false, false, 0_u64);
        for (at, edge) in graph.edges_between(left, right).filter(|(_, edge)| edge.owner.is_some() == is_dependent) {
            let is_within = |one: LeafSet, other: LeafSet| one & !left == 0 && other & !right == 0;
            let is_key = edge.sides.is_some_and(|(one, other)| is_within(one, other) || is_within(other, one));
            has_keys |= is_key;
            has_integers |= is_key && matches!(&edge.condition, Expr::Compare { left, .. } if left.ty().is_integer());
            edges = (edges ^ (at as u64 + 1)).wrapping_mul(0x100_0000_01b3);
        }
        let node = single_leaf(right).and_then(|at| graph.leaves[at].plain.as_ref()).map(|access| &access.built.node);
        let is_point = node.is_some_and(|node| matches!(&node.kind, NodeKind::Scan(scan) if scan.is_point));
        let (mut read, right_rows) = (inner.cheapest.map_or(0.0, |step| step.cost.all), inner.rows.max(1.0));
        let whole = if has_keys && self.planner.options.hash_joins && !is_point {
            // A system table makes only the rows that have partners on the left.
            if node.is_some_and(is_system_table) {
                read *= (rows / right_rows).min(1.0) / 2.0;
            }
            let (mut build, mut probe) = (read + right_rows * cost::HASH_BUILD_COST, rows * cost::HASH_PROBE_COST);
            // The integer keys of the side that is read first drop rows of the other side in its scan.
            let is_filtered = |set: LeafSet| {
                let is_plain = |scan: &Scan| scan.table_rows.is_some() && !scan.fetch;
                has_integers && !self.planner.options.may_write && scan_of(graph, set).is_some_and(is_plain)
            };
            if rows < MAX_KEY_FILTER_ROWS.min(right_rows / 4.0)
                && is_filtered(right)
                && graph.dependent_leaf(left).is_none()
            {
                let share = if is_dependent { self.matched_fraction(left, right, rows) } else { joined / right_rows };
                build =
                    read * cost::key_filter_cost_factor(share) + right_rows * share.min(1.0) * cost::HASH_BUILD_COST;
            } else if is_filtered(left) && graph.dependent_leaf(right).is_none_or(|leaf| leaf.kind == JoinKind::Semi) {
                let (share, scanned) = (joined / rows, outer.cheapest.map_or(0.0, |step| step.cost.all));
                probe = probe * share.min(1.0) - scanned * (1.0 - cost::key_filter_cost_factor(share));
            }
            (JoinMethod::Hash, Cost::default().add_startup_work(build).add_streaming_work(probe))
        } else {
            (
                JoinMethod::Loop,
                Cost::default()
                    .add_startup_work(read)
                    .add_streaming_work(rows * right_rows * cost::NESTED_LOOP_PAIR_COST),
            )
        };
        let indexed = match single_leaf(right) {
            Some(at) if edges != 0 => {
                // Another relation than a table is planned again only if its runs have a chance, if need be under a
                // limit.
                let may_win = rows * self.fraction * cost::RERUN_COST < whole.1.all;
                self.lookup_method(left, (at, edges), may_win)?
            }
            _ => None,
        };
        // Without statistics, the rows of a span that the keys of a shorter side find are unknown, but they are at most
        // all of them.
        let is_narrowed = |each: f64| {
            let is_span = |scan: &Scan| scan.table_rows.is_none() && scan.spans.iter().all(|it| !it.equal.is_empty());
            each < read && rows <= right_rows && scan_of(graph, right).is_some_and(is_span)
        };
        let all = |each: f64| if is_narrowed(each) { read.min(rows * each) } else { rows * each };
        Ok((whole, indexed.map(|(method, each)| (method, Cost::default().add_streaming_work(all(each))))))
    }

    /// The cheapest way to the rows of a leaf for one row of `left`, with its cost. `key` is that of [`Self::indexed`].
    fn lookup_method(&mut self, left: LeafSet, key: (usize, u64), may_plan: bool) -> Result<Option<(JoinMethod, f64)>> {
        if let Some(known) = self.indexed.get(&key) {
            return Ok(*known);
        }
        let (place, _) = key;
        let method = match self.graph.leaves[place].table {
            Some(_) => meter::with_temporary_memory(|| self.planner.best_index_join_method(self.graph, left, place)),
            None if may_plan => self.planner.plan_parameterized_leaf(self.graph, left, place)?.map(|(leaf, each)| {
                self.parameterized.push(Some(leaf));
                (JoinMethod::Parameterized(self.parameterized.len() - 1), each)
            }),
            None => return Ok(None),
        };
        self.indexed.insert(key, method);
        Ok(method)
    }

    /// The share of the right side's rows that have a partner among `rows` left ones.
    fn matched_fraction(&self, left: LeafSet, right: LeafSet, rows: f64) -> f64 {
        let keys = self.graph.edges_between(left, right).filter(|(_, edge)| edge.sides.is_some());
        rows * keys.map(|(_, edge)| edge.share).fold(1.0, f64::min)
    }

    fn extract_join_tree(&mut self, set: LeafSet, streams: bool) -> Option<JoinTree> {
        let entry = *self.entries.get(&set)?;
        let step = if streams { entry.streaming } else { entry.cheapest }?;
        let Some((left, right, method)) = step.join else {
            return Some(JoinTree::Leaf { place: single_leaf(set)?, is_ordered: streams });
        };
        let left = (left, Box::new(self.extract_join_tree(left, streams)?));
        let inner = match method {
            JoinMethod::Parameterized(number) => JoinTree::Parameterized {
                leaf: Box::new(self.parameterized[number].take()?),
                fraction: if streams { self.fraction } else { 1.0 },
            },
            _ => self.extract_join_tree(right, false)?,
        };
        let right = (right, Box::new(inner));
        Some(JoinTree::Join { left, right, method, rows: entry.rows.max(1.0) })
    }
}

/// For equal costs the first stays, which has the order of the text.
fn keep_cheaper(best: &mut Option<JoinChoice>, new: Option<JoinChoice>, fraction: f64) {
    let cost = |step: JoinChoice| step.cost.of_fraction(fraction);
    if new.is_some_and(|new| best.is_none_or(|best| cost(new) < cost(best) * (1.0 - 1e-9))) {
        *best = new;
    }
}

/// The scan that gives all rows of a set, if that is one table which is not locked.
fn scan_of(graph: &JoinGraph, set: LeafSet) -> Option<&Scan> {
    let mut node = &graph.leaves[single_leaf(set)?].plain.as_ref()?.built.node;
    while let NodeKind::Project { input, .. } = &node.kind {
        node = input;
    }
    match &node.kind {
        NodeKind::Scan(scan) if scan.lock.or(scan.lock_above).is_none() => Some(scan),
        _ => None,
    }
}

fn is_system_table(node: &Node) -> bool {
    match &node.kind {
        NodeKind::Filter { input, .. } | NodeKind::Project { input, .. } => is_system_table(input),
        other => matches!(other, NodeKind::VirtualScan { .. }),
    }
}
