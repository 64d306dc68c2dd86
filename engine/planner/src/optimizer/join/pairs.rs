//! The pairs of connected sets of leaves that an edge connects, each once (Moerkotte and Neumann, DPccp).

use super::graph::{LeafSet, leaf_indexes};
use quorate_sort::IndirectSort;

/// Beyond this many pairs, the search is greedy.
const MAX_ENUMERATED_PAIRS: usize = 10_000;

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
