//! Orders the operations of one batch, so that a consumer with the same constraints can apply them one by one.
//!
//! A batch is checked as a whole, so its rows may take keys from each other:
//!
//! ```text
//!   SET id = id + 1     1 ─► 2 ─► 3 ─► 4      a chain: each update waits for the one that frees its key
//!   SET id = 3 - id     1 ─► 2 ─► 1           a cycle: one update is split into a delete, which comes first, and an insert
//! ```
//! Deferrable constraints do not count, since a consumer checks them late too.

use super::format::BatchPosition;
use crate::change::RowChange;
use crate::dml::ExclusionConstraint;
use crate::layout::TableLayout;
use ahash::AHashMap;
use quorate_planner::plan::BoundIndex;
use quorate_sort::IndirectSort;
use quorate_txn::LockExtent;
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};

/// Maximum old rows that are compared with one new row under an exclusion constraint. Beyond it their whole group goes first, so that
/// the work stays linear.
const MAX_EXCLUSION_COMPARISONS: usize = 64;

/// The dependencies among the changes of a batch, by their positions.
struct ChangeDependencyGraph {
    /// For each change, those whose old rows are in the way of its new one.
    waits_for: Vec<Vec<usize>>,
    /// For each change, whether its old row goes before all others.
    goes_first: Vec<bool>,
}

/// An old row under an exclusion constraint.
struct OldExclusionRow {
    extent: LockExtent,
    /// The greatest end among this extent and the earlier ones of its group.
    reach: u64,
    values: Vec<Value>,
    change: usize,
}

/// The positions of the columns by which rows keep each other out, ascending.
pub(super) fn constraint_key_positions(layout: &TableLayout) -> Vec<usize> {
    let table = &layout.table;
    let guards = table.all_indexes().filter(|index| index.is_unique_or_exclusion() && !index.deferral.is_deferrable());
    let mut places =
        Vec::from_iter(guards.flat_map(|index| index.used_columns()).filter_map(|id| table.column_position(id)));
    places.sort_unstable();
    places.dedup();
    places
}

/// Whether any change may have to wait for another.
pub(super) fn may_need_reordering(layout: &TableLayout, changes: &[RowChange]) -> bool {
    let any = |side: fn(&RowChange) -> Option<&Vec<Value>>| changes.iter().any(|change| side(change).is_some());
    if changes.len() < 2 || !any(RowChange::before) || !any(RowChange::after) {
        return false;
    }
    let places = constraint_key_positions(layout);
    changes.iter().filter(|change| !change.leaves_unchanged(&places)).nth(1).is_some()
}

/// The place of each change. All rows have the values that the indexes compute.
pub(super) async fn order_changes(
    layout: &TableLayout,
    bound: &[BoundIndex],
    changes: &[RowChange],
    numbers: &[u64],
) -> Result<Vec<BatchPosition>> {
    let mut graph =
        ChangeDependencyGraph { waits_for: vec![Vec::new(); changes.len()], goes_first: vec![false; changes.len()] };
    for index in layout.indexes().filter(|index| !layout.index(*index).deferrable) {
        if layout.needs_uniqueness_check(index) {
            graph.add_unique_edges(layout, index, changes).await?;
        } else if let Some(exclusion) = index.and_then(|place| ExclusionConstraint::of(layout, place, bound)) {
            graph.add_exclusion_edges(&exclusion, changes).await?;
        }
    }
    let mut places = Vec::from_iter(numbers.iter().copied().map(BatchPosition::of));
    graph.order_after_dependencies(&mut places).await?;
    for ((place, change), goes_first) in places.iter_mut().zip(changes).zip(graph.goes_first) {
        match change {
            RowChange::Delete(_) if goes_first => *place = place.before_dependents(),
            _ => place.is_split = goes_first,
        }
    }
    Ok(places)
}

impl ChangeDependencyGraph {
    async fn add_unique_edges(
        &mut self,
        layout: &TableLayout,
        index: Option<usize>,
        changes: &[RowChange],
    ) -> Result<()> {
        let key_of = |row: Option<&Vec<Value>>| Some(layout.index(index).unique_key(row?)?.key);
        let mut holders = AHashMap::new();
        for (at, change) in changes.iter().enumerate() {
            interrupt::spend_and_yield(8).await?;
            holders.extend(key_of(change.before()).map(|key| (key, at)));
        }
        for (at, change) in changes.iter().enumerate() {
            interrupt::spend_and_yield(8).await?;
            let holder = key_of(change.after()).and_then(|key| holders.get(&key));
            self.waits_for[at].extend(holder.filter(|holder| **holder != at));
        }
        Ok(())
    }

    async fn add_exclusion_edges(&mut self, exclusion: &ExclusionConstraint<'_>, changes: &[RowChange]) -> Result<()> {
        let mut rivals = Vec::new();
        for (change, old) in changes.iter().map(RowChange::before).enumerate() {
            interrupt::spend_and_yield(8).await?;
            if let Some((group, extent, values)) = old.and_then(|old| exclusion.group_and_extent(old)) {
                rivals.push((group, OldExclusionRow { extent, reach: extent.high, values, change }));
            }
        }
        rivals.indirect_sort_by_key(|(_, rival)| rival.extent.low);
        let mut groups: AHashMap<Vec<u8>, Vec<OldExclusionRow>> = AHashMap::new();
        for (group, rival) in rivals {
            let earlier = groups.entry(group).or_default();
            earlier
                .push(OldExclusionRow { reach: earlier.last().map_or(0, |last| last.reach).max(rival.reach), ..rival });
        }
        for (at, new) in changes.iter().map(RowChange::after).enumerate() {
            interrupt::spend_and_yield(MAX_EXCLUSION_COMPARISONS).await?;
            let Some((group, extent, values)) = new.and_then(|new| exclusion.group_and_extent(new)) else { continue };
            let Some(rivals) = groups.get_mut(&group) else { continue };
            let end = rivals.partition_point(|rival| rival.extent.low <= extent.high);
            let start = rivals[..end].partition_point(|rival| rival.reach < extent.low);
            if end - start > MAX_EXCLUSION_COMPARISONS {
                rivals.drain(..).for_each(|rival| self.goes_first[rival.change] = true);
                continue;
            }
            for rival in rivals[start..end].iter().filter(|rival| rival.change != at) {
                if exclusion.rows_conflict(&values, &rival.values)? {
                    self.waits_for[at].push(rival.change);
                }
            }
        }
        Ok(())
    }

    /// Moves each change behind those that it waits for, in a depth-first search. An edge back into the path closes a cycle.
    async fn order_after_dependencies(&mut self, places: &mut [BatchPosition]) -> Result<()> {
        let (mut is_on_path, mut is_placed) = (vec![false; places.len()], vec![false; places.len()]);
        for root in 0..places.len() {
            let mut path = vec![root];
            while let Some(&at) = path.last() {
                interrupt::spend_and_yield(4).await?;
                is_on_path[at] = true;
                let Some(&other) = self.waits_for[at].last() else {
                    (is_on_path[at], is_placed[at]) = (false, true);
                    path.pop();
                    continue;
                };
                self.goes_first[other] |= is_on_path[other];
                if !self.goes_first[other] && !is_placed[other] {
                    path.push(other);
                    continue;
                }
                self.waits_for[at].pop();
                let behind = (places[other].slot, places[other].depth + 1);
                if !self.goes_first[other] && behind > (places[at].slot, places[at].depth) {
                    (places[at].slot, places[at].depth) = behind;
                }
            }
        }
        Ok(())
    }
}
