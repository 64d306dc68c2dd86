//! The leaves that may be joined directly, and the pairs of connected sets of them, each once (Moerkotte and Neumann,
//! DPccp).

use super::derived::{constant_of, equal_columns};
use super::graph::{JoinGraph, LeafSet, leaf_indexes};
use crate::plan::JoinKind;
use crate::plan::logical::ColId;
use quorate_sort::IndirectSort;

/// Beyond this many pairs, the search is greedy.
const MAX_ENUMERATED_PAIRS: usize = 10_000;
/// Maximum rows of a product of leaves that no condition connects, whose rows are the keys of another leaf.
const MAX_KEY_COMBINATIONS: f64 = 1_000.0;

/// The neighbours of each leaf. Parts of the graph that no condition connects are connected by their smallest leaves.
pub(super) fn adjacency(graph: &JoinGraph) -> Vec<LeafSet> {
    let mut adjacent = vec![0; graph.leaves.len()];
    let connect = |adjacent: &mut [LeafSet], set: LeafSet| {
        leaf_indexes(set).for_each(|leaf| adjacent[leaf] |= set & !(1 << leaf))
    };
    graph.edges.iter().for_each(|edge| connect(&mut adjacent, edge.leaves));
    graph.leaves.iter().enumerate().for_each(|(at, leaf)| connect(&mut adjacent, leaf.needs | (1 << at)));
    (0..graph.leaves.len()).flat_map(|at| key_providers(graph, at)).for_each(|set| connect(&mut adjacent, set));
    let mut seen: LeafSet = 0;
    let mut smallest: LeafSet = 0;
    for first in 0..graph.leaves.len() {
        if seen & (1 << first) != 0 {
            continue;
        }
        let mut part: LeafSet = 1 << first;
        while neighbours(&adjacent, part) & !part != 0 {
            part |= neighbours(&adjacent, part);
        }
        let inner = leaf_indexes(part).filter(|leaf| graph.leaves[*leaf].kind == JoinKind::Inner);
        let least = inner.min_by(|one, other| graph.leaves[*one].rows.total_cmp(&graph.leaves[*other].rows));
        (seen, smallest) = (seen | part, smallest | (1 << least.unwrap_or(first)));
    }
    connect(&mut adjacent, smallest);
    adjacent
}

/// For each index of a leaf, the small leaves that together give the values of its first key columns, if these are
/// several. All pairs of their rows may be fewer than the rows that one of them finds alone.
fn key_providers(graph: &JoinGraph, at: usize) -> Vec<LeafSet> {
    let leaf = &graph.leaves[at];
    let Some(source) = &leaf.table else { return Vec::new() };
    let rows = |place: &usize| graph.leaves[*place].rows;
    let mut sets = Vec::new();
    for index in source.table.all_indexes().filter(|index| index.columns.len() > 1 && !index.is_computed()) {
        let mut set: LeafSet = 0;
        let mut combinations = 1.0;
        for id in source.table.key_positions(index).into_iter().map(|place| source.columns[place].id) {
            if constant_of(graph, at, id).is_some() {
                continue;
            }
            let Some(provider) = equal_leaves(graph, id).min_by(|one, other| rows(one).total_cmp(&rows(other))) else {
                break;
            };
            combinations *= if set & (1 << provider) == 0 { rows(&provider) } else { 1.0 };
            if combinations > MAX_KEY_COMBINATIONS.min(leaf.rows) {
                break;
            }
            set |= 1 << provider;
        }
        sets.extend((set.count_ones() > 1).then_some(set));
    }
    sets
}

/// The other inner leaves that an edge sets equal to a column.
fn equal_leaves(graph: &JoinGraph, id: ColId) -> impl Iterator<Item = usize> {
    let other_side = move |edge| {
        let [one, other] = equal_columns(graph, edge)?;
        [(&one, &other), (&other, &one)].into_iter().find(|(own, _)| own.1.id == id).map(|(_, partner)| partner.0)
    };
    (0..graph.edges.len()).filter_map(other_side).filter(|leaf| graph.leaves[*leaf].kind == JoinKind::Inner)
}

/// All pairs, those with fewer leaves first; `None` if there are too many. `adjacent` has the neighbours of each leaf.
pub(super) fn connected_pairs(adjacent: &[LeafSet]) -> Option<Vec<(LeafSet, LeafSet)>> {
    let (mut pairs, mut sets) = (Vec::new(), 0);
    for first in 0..adjacent.len() {
        let lower = leaves_up_to(first);
        visit_connected_supersets(adjacent, 1 << first, lower, &mut |left| {
            let near = neighbours(adjacent, left) & !(left | lower);
            sets += 1;
            (sets <= MAX_ENUMERATED_PAIRS).then_some(())?;
            leaf_indexes(near).try_for_each(|start| {
                visit_connected_supersets(
                    adjacent,
                    1 << start,
                    left | lower | (near & leaves_up_to(start)),
                    &mut |right| {
                        pairs.push((left, right));
                        (pairs.len() <= MAX_ENUMERATED_PAIRS).then_some(())
                    },
                )
            })
        })?;
    }
    pairs.indirect_sort_by_key(|(left, right)| (left | right).count_ones());
    Some(pairs)
}

pub(super) fn neighbours(adjacent: &[LeafSet], set: LeafSet) -> LeafSet {
    leaf_indexes(set).fold(0, |near, leaf| near | adjacent[leaf])
}

/// The leaves up to and including this one.
fn leaves_up_to(leaf: usize) -> LeafSet {
    LeafSet::MAX >> (LeafSet::BITS as usize - 1 - leaf)
}

/// Visits `set` and each connected set that extends it by leaves that are not `excluded`.
fn visit_connected_supersets(
    adjacent: &[LeafSet],
    set: LeafSet,
    excluded: LeafSet,
    visit: &mut dyn FnMut(LeafSet) -> Option<()>,
) -> Option<()> {
    visit(set)?;
    let near = neighbours(adjacent, set) & !excluded;
    let mut added = near;
    while added != 0 {
        visit_connected_supersets(adjacent, set | added, excluded | near, visit)?;
        added = (added - 1) & near;
    }
    Some(())
}
