//! How cells come and go: the first ones by k-means, later ones by splitting; a cell that removals have left small is dissolved.
//!
//! Invariant: a repair moves a row only to a strictly nearer centroid and never overfills a cell, so it causes no further split.

use super::batch::WorkerBatch;
use super::directory::{assign_to_centroids, k_means, nearest_items};
use super::format::{CellAssignment, VectorKeyKind, hash};
use bytes::Bytes;
use quorate_sort::IndirectSort;
use quorate_txn::Scan;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::{QuantizedQuery, QuantizedVector, split_by_two_means, squared_distances};
use std::collections::BTreeMap;

/// Sampled rows for each trained cell, and the rounds of k-means over them. More of either gains little recall.
const SAMPLES_PER_CELL: usize = 16;
const KMEANS_ROUNDS: usize = 3;
/// The time of training grows with the square of this. Larger tables get their other cells by splits.
const MAX_TRAINED_CELLS: usize = 4_096;
/// The cells around a split that trade rows with its halves. With 8, a sorted load leaves nearly as bad cells as with none.
const SPLIT_NEIGHBOUR_CELLS: usize = 32;
/// Standard errors by which a neighbour's code may miss a new centroid and still have its sketch read.
const MARGIN_STANDARD_ERRORS: f32 = 2.0;

impl WorkerBatch<'_> {
    /// Makes the first cells from a sample of all notes, of at most `memory` bytes. They are half full once the notes are in.
    pub async fn train(&mut self, memory: usize) -> Result<()> {
        let (space, rows_per_cell) = (self.space, self.space.key.cell_size / 2);
        let (stride, mut rows) = ((rows_per_cell / SAMPLES_PER_CELL).max(1) as u64, 0);
        let most =
            (memory / (2 * space.key.dimensions + 256)).clamp(SAMPLES_PER_CELL, SAMPLES_PER_CELL * MAX_TRAINED_CELLS);
        let (mut sample, mut rest) = (BTreeMap::new(), Some(space.span(VectorKeyKind::Notes)));
        while let Some(span) = rest {
            let page = self.txn.scan(Scan { looks_only: true, ..Scan::all(span) }).await?;
            for (key, value) in page.pairs.iter().filter(|(_, value)| !value.is_empty()) {
                interrupt::spend_and_yield(16).await?;
                rows += 1;
                let rank = hash(&[&space.split_key_number(key)?.1]);
                if rank.is_multiple_of(stride) {
                    sample.insert(rank, space.decode_sketch(value)?);
                }
                if sample.len() > most {
                    sample.pop_last();
                }
            }
            rest = page.resume;
        }
        let sample: Vec<QuantizedVector> = sample.into_values().collect();
        let count = usize::div_ceil(rows, rows_per_cell).min(most / SAMPLES_PER_CELL);
        let first = sample.iter().take(count).cloned().collect();
        for centroid in k_means(space, &sample, first, KMEANS_ROUNDS).await? {
            interrupt::spend_and_yield(space.interrupt_steps(16)).await?;
            self.create(centroid);
        }
        Ok(())
    }

    /// Gives the rows of a cell to the nearest other cells, and returns those. The last cell stays.
    pub async fn dissolve_cell(&mut self, cell: u64) -> Result<Vec<u64>> {
        if self.centroids.numbers.len() < 2 {
            return Ok(Vec::new());
        }
        let (keys, sketches) = self.remove_cell(cell).await?;
        let cells = self.near_cells(&sketches).await?;
        for ((key, sketch), cell) in keys.iter().zip(sketches).zip(&cells) {
            self.add(key, CellAssignment { cell: *cell, sketch })?;
        }
        Ok(cells)
    }

    /// Replaces a cell by two, and returns them. Either may still be too large.
    pub async fn split(&mut self, cell: u64) -> Result<[u64; 2]> {
        let old = self.centroid(cell)?.clone();
        let (keys, sketches) = self.remove_cell(cell).await?;
        let neighbours = self.neighbours(&old);
        interrupt::spend_and_yield(self.space.interrupt_steps(20 * keys.len() + self.centroids.numbers.len())).await?;
        let (centroids, sides) = split_by_two_means(&sketches).ok_or_else(|| self.space.corruption_error("a cell"))?;
        let halves = centroids.map(|centroid| self.create(centroid));
        let homes: Vec<CellAssignment> = sketches
            .into_iter()
            .zip(sides)
            .map(|(sketch, side)| CellAssignment { cell: halves[side], sketch })
            .collect();
        for (key, home) in keys.iter().zip(&homes) {
            interrupt::spend_and_yield(self.space.interrupt_steps(32)).await?;
            self.add(key, home.clone())?;
        }
        self.load_with_bases(&neighbours).await?;
        let attracted = self.reassignment_candidates(&neighbours, halves).await?;
        self.reassign_to_nearest(&keys, homes, &[&halves[..], &neighbours].concat()).await?;
        let homes = self.existing_assignments(&attracted).await?;
        self.reassign_to_nearest(&attracted, homes, &halves).await?;
        Ok(halves)
    }

    /// The cells that are nearest to a centroid.
    fn neighbours(&self, centroid: &QuantizedVector) -> Vec<u64> {
        let numbers = self.centroids.numbers.iter().copied();
        let cells = squared_distances(centroid, &self.centroids.sketches).into_iter().zip(numbers);
        let mut nearest: Vec<u64> = nearest_items(cells, SPLIT_NEIGHBOUR_CELLS).collect();
        nearest.sort_unstable();
        nearest
    }

    /// The rows in `cells` that, by their codes, may be nearer to one of the halves. The most promising ones, if there are more than
    /// the halves could take.
    async fn reassignment_candidates(&mut self, cells: &[u64], halves: [u64; 2]) -> Result<Vec<Bytes>> {
        let (mut found, mut codes, mut bounds) = (Vec::new(), Vec::new(), [Vec::new(), Vec::new()]);
        for cell in cells {
            codes.clear();
            self.entries(*cell).for_each(|(_, code)| codes.extend_from_slice(code));
            for (half, bounds) in halves.iter().zip(&mut bounds) {
                QuantizedQuery::for_cell_reassignment(
                    self.centroid(*cell)?,
                    self.centroid(*half)?,
                    MARGIN_STANDARD_ERRORS,
                )
                .lower_bounds(&codes, bounds);
            }
            for (((key, _), first), second) in self.entries(*cell).zip(&bounds[0]).zip(&bounds[1]) {
                let bound = first.min(*second);
                found.extend((bound < 0.0).then(|| (bound, Bytes::copy_from_slice(key))));
            }
            interrupt::spend_and_yield(self.space.interrupt_steps(4 * bounds[0].len())).await?;
        }
        found.indirect_sort_by(|a, b| a.0.total_cmp(&b.0));
        Ok(found.into_iter().take(2 * self.space.key.cell_size).map(|(_, key)| key).collect())
    }

    /// Moves each row to the nearest of `cells`, if that is nearer than its own and has room. A small cell keeps its rows.
    async fn reassign_to_nearest(&mut self, keys: &[Bytes], homes: Vec<CellAssignment>, cells: &[u64]) -> Result<()> {
        let centroids: Vec<QuantizedVector> =
            cells.iter().map(|cell| self.centroid(*cell).cloned()).collect::<Result<_>>()?;
        let sketches: Vec<QuantizedVector> = homes.iter().map(|home| home.sketch.clone()).collect();
        let places = assign_to_centroids(self.space, &centroids, &sketches).await?;
        for ((key, home), at) in keys.iter().zip(homes).zip(places) {
            if cells[at] == home.cell || !self.has_spare_capacity(cells[at]) || self.is_small(home.cell) {
                continue;
            }
            interrupt::spend_and_yield(self.space.interrupt_steps(32)).await?;
            let apart = squared_distances(&home.sketch, &[centroids[at].clone(), self.centroid(home.cell)?.clone()]);
            if apart[0] < apart[1] {
                self.move_row(key, home, cells[at])?;
            }
        }
        Ok(())
    }
}
