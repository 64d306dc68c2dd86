//! Groups of centroids, by which the worker of a large index finds a near cell without measuring all of them.
//!
//! Without it, a build would take time by the square of its rows. The cell is the nearest one for 99 % of embeddings of text. A row in
//! another cell breaks no invariant, and the recall of searches does not measurably change.
//!
//! A directory lasts for one run of the worker, and is not stored. It must be dropped when a batch fails, since the numbers of that
//! batch's cells are given out again.

use super::VectorIndexLayout;
use super::centroids::Centroids;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::{QuantizedVector, mean, nearest, squared_distances};

/// An index gets a directory from so many times `cell_size` cells: 2,048 by default. Tiny cells get one early, so that a small table
/// goes through all states of a large one.
const DIRECTORY_THRESHOLD_FACTOR: usize = 8;
/// Rounds of k-means over the centroids.
const KMEANS_ROUNDS: usize = 2;
/// The groups that are measured for a row.
const PROBED_GROUPS: usize = 16;
/// Sketches that one pass over the centroids serves.
const SKETCHES_PER_PASS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct CellDirectory {
    /// The mean of each group as it was made, and the numbers of its cells. Both are empty until a directory pays.
    leaders: Vec<QuantizedVector>,
    groups: Vec<Vec<u64>>,
    /// The next number of the centroids when the groups were made, and when they were last used.
    made_at: u64,
    next: u64,
    /// Rows that were placed in this run.
    placed: usize,
}

impl CellDirectory {
    /// The position of a near centroid for each sketch.
    pub async fn near_centroid_positions(
        &mut self,
        space: &VectorIndexLayout,
        centroids: &Centroids,
        sketches: &[QuantizedVector],
    ) -> Result<Vec<usize>> {
        let cells = centroids.numbers.len();
        let groups = 2 * cells.isqrt();
        self.placed += sketches.len();
        // Making the groups costs as much as measuring all centroids for so many rows.
        if cells < DIRECTORY_THRESHOLD_FACTOR * space.key.cell_size || self.placed < (KMEANS_ROUNDS + 1) * groups {
            return assign_to_centroids(space, &centroids.sketches, sketches).await;
        }
        if self.leaders.is_empty() || centroids.next.saturating_sub(self.made_at) > cells as u64 {
            let first = centroids.sketches.iter().step_by(cells / groups).cloned().collect();
            self.leaders = k_means(space, &centroids.sketches, first, KMEANS_ROUNDS).await?;
            (self.groups, self.made_at, self.next) = (vec![Vec::new(); self.leaders.len()], centroids.next, 0);
        }
        let members = self.update(space, centroids).await?;
        let mut visitors = vec![Vec::new(); members.len()];
        for (at, sketch) in sketches.iter().enumerate() {
            interrupt::spend_and_yield(space.interrupt_steps(self.leaders.len())).await?;
            let ranked = squared_distances(sketch, &self.leaders).into_iter().zip(0..);
            nearest_items(ranked.filter(|(_, group)| !members[*group].is_empty()), PROBED_GROUPS)
                .for_each(|it| visitors[it].push(at));
        }
        let mut best: Vec<Option<(f32, usize)>> = vec![None; sketches.len()];
        for (members, visitors) in members.iter().zip(visitors).filter(|(_, visitors)| !visitors.is_empty()) {
            let own: Vec<QuantizedVector> = members.iter().map(|place| centroids.sketches[*place].clone()).collect();
            let visiting: Vec<QuantizedVector> = visitors.iter().map(|at| sketches[*at].clone()).collect();
            for (at, found) in visitors.into_iter().zip(assign_to_centroids(space, &own, &visiting).await?) {
                let distance = squared_distances(&sketches[at], &own[found..=found])[0];
                if best[at].is_none_or(|(known, _)| distance < known) {
                    best[at] = Some((distance, members[found]));
                }
            }
        }
        Ok(best.into_iter().map(|best| best.map_or(0, |(_, place)| place)).collect())
    }

    /// Puts the new cells into groups, and returns the positions among the centroids of each group's cells that have not ended.
    async fn update(&mut self, space: &VectorIndexLayout, centroids: &Centroids) -> Result<Vec<Vec<usize>>> {
        let known = centroids.numbers.partition_point(|cell| *cell < self.next);
        let groups = assign_to_centroids(space, &self.leaders, &centroids.sketches[known..]).await?;
        groups.into_iter().zip(&centroids.numbers[known..]).for_each(|(group, cell)| self.groups[group].push(*cell));
        self.next = centroids.next;
        interrupt::spend_and_yield(centroids.numbers.len()).await?;
        let place = |cell: &u64| centroids.numbers.binary_search(cell).ok();
        Ok(self.groups.iter().map(|cells| cells.iter().filter_map(place).collect()).collect())
    }
}

/// The `count` items with the least distances, in no order. Of equally near items, the lesser ones.
pub(super) fn nearest_items<T: Ord>(items: impl Iterator<Item = (f32, T)>, count: usize) -> impl Iterator<Item = T> {
    let mut items: Vec<(f32, T)> = items.collect();
    if items.len() > count {
        items.select_nth_unstable_by(count, |a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
    }
    items.into_iter().take(count).map(|(_, item)| item)
}

/// The position of the nearest centroid for each sketch.
pub(super) async fn assign_to_centroids(
    space: &VectorIndexLayout,
    centroids: &[QuantizedVector],
    sketches: &[QuantizedVector],
) -> Result<Vec<usize>> {
    let mut places = Vec::with_capacity(sketches.len());
    for pass in sketches.chunks(SKETCHES_PER_PASS) {
        interrupt::spend_and_yield(space.interrupt_steps(pass.len() * centroids.len())).await?;
        places.extend(nearest(centroids, pass));
    }
    Ok(places)
}

/// Moves each centroid to the mean of the sketches that are nearest to it, so many times. A centroid without any is dropped.
pub(super) async fn k_means(
    space: &VectorIndexLayout,
    sketches: &[QuantizedVector],
    mut centroids: Vec<QuantizedVector>,
    rounds: usize,
) -> Result<Vec<QuantizedVector>> {
    for _ in 0..rounds {
        let mut groups = vec![Vec::new(); centroids.len()];
        for (sketch, at) in sketches.iter().zip(assign_to_centroids(space, &centroids, sketches).await?) {
            groups[at].push(sketch.clone());
        }
        centroids.clear();
        for group in groups.iter().filter(|group| !group.is_empty()) {
            interrupt::spend_and_yield(space.interrupt_steps(group.len())).await?;
            centroids.push(mean(group));
        }
    }
    Ok(centroids)
}
