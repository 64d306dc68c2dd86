//! The cells, homes and centroids as one transaction of the worker changes them. Cells and homes are written once, at its end.

use super::VectorIndexLayout;
use super::centroids::Centroids;
use super::directory::CellDirectory;
use super::format::{CellAssignment, CellDelta, CellSize, IndexRoot, VectorCodeList};
use bytes::Bytes;
use quorate_storage::mutation::planted;
use quorate_txn::Transaction;
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::{QuantizedVector, encode_residual};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A cell with more bytes is split, however few its entries: their keys may be long.
const MAX_CELL_BYTES: u32 = 1 << 20;
/// The ended cells that the head lists. A node that has missed more reads all centroids again.
const MAX_LISTED_REMOVED_CELLS: usize = 128;

/// A cell whose tail has been read.
#[derive(Debug, Default)]
struct LoadedCell {
    size: CellSize,
    /// Keys and codes.
    added: Vec<(Bytes, Bytes)>,
    gone: Vec<Bytes>,
    /// `None` until it is read; an addition or a removal does not need it.
    base: Option<VectorCodeList>,
    is_changed: bool,
}

impl LoadedCell {
    /// The keys and codes of all entries. The base must have been read.
    fn entries(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let gone: BTreeSet<&[u8]> = self.gone.iter().map(|key| &key[..]).collect();
        let kept = self.base.iter().flat_map(VectorCodeList::entries).filter(move |(key, _)| !gone.contains(key));
        kept.chain(self.added.iter().map(|(key, code)| (&key[..], &code[..])))
    }
}

/// One transaction of the worker.
pub(super) struct WorkerBatch<'a> {
    pub txn: &'a mut Transaction,
    pub space: &'a VectorIndexLayout,
    pub centroids: Arc<Centroids>,
    directory: &'a mut CellDirectory,
    head: IndexRoot,
    cells: BTreeMap<u64, LoadedCell>,
    /// The homes that have changed, by the keys of their rows; `None` for one that is removed.
    homes: BTreeMap<Bytes, Option<CellAssignment>>,
}

impl<'a> WorkerBatch<'a> {
    pub fn new(
        txn: &'a mut Transaction,
        space: &'a VectorIndexLayout,
        head: IndexRoot,
        centroids: Arc<Centroids>,
        directory: &'a mut CellDirectory,
    ) -> WorkerBatch<'a> {
        WorkerBatch { txn, space, centroids, directory, head, cells: BTreeMap::new(), homes: BTreeMap::new() }
    }

    /// Reads the tails of those cells that are not known yet.
    pub async fn load(&mut self, cells: impl IntoIterator<Item = u64>) -> Result<()> {
        let missing: BTreeSet<u64> = cells.into_iter().filter(|cell| !self.cells.contains_key(cell)).collect();
        let keys: Vec<Vec<u8>> = missing.iter().map(|cell| self.space.cell_keys(*cell)).map(|[_, tail]| tail).collect();
        for (number, stored) in missing.into_iter().zip(self.txn.peek_many(&keys, &None).await?) {
            interrupt::spend_and_yield(64).await?;
            // A cell gets its first tail no later than its first base.
            let base = stored.is_none().then(VectorCodeList::default);
            let CellDelta { size, added, gone } = self.space.decode_cell_delta(stored)?;
            let added = added.entries().map(|(key, code)| (Bytes::copy_from_slice(key), Bytes::copy_from_slice(code)));
            let gone = (0..gone.len()).map(|at| gone.shared_key(at)).collect();
            self.cells.insert(number, LoadedCell { size, added: added.collect(), gone, base, is_changed: false });
        }
        Ok(())
    }

    /// Reads the bases of the cells too.
    pub async fn load_with_bases(&mut self, cells: &[u64]) -> Result<()> {
        self.load(cells.to_vec()).await?;
        let lacks_base = |cell: &u64| self.cells.get(cell).is_some_and(|cell| cell.base.is_none());
        let missing: Vec<u64> = cells.iter().copied().filter(lacks_base).collect();
        let keys: Vec<Vec<u8>> = missing.iter().map(|cell| self.space.cell_keys(*cell)).map(|[base, _]| base).collect();
        for (number, stored) in missing.into_iter().zip(self.txn.peek_many(&keys, &None).await?) {
            self.cells.entry(number).or_default().base = Some(self.space.decode_cell_base(stored)?);
        }
        Ok(())
    }

    /// The keys and codes in a cell that was loaded whole.
    pub fn entries(&self, cell: u64) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.cells.get(&cell).into_iter().flat_map(LoadedCell::entries)
    }

    /// The present homes of rows.
    pub async fn read_assignments(&mut self, keys: &[Bytes]) -> Result<Vec<Option<CellAssignment>>> {
        let unknown = keys.iter().filter(|key| !self.homes.contains_key(*key));
        let unknown: Vec<Vec<u8>> = unknown.map(|key| self.space.home_key(key)).collect();
        let mut stored = self.txn.peek_many(&unknown, &None).await?.into_iter();
        interrupt::spend_and_yield(self.space.interrupt_steps(4 * keys.len())).await?;
        let home = |key: &Bytes| match self.homes.get(key) {
            Some(changed) => Ok(changed.clone()),
            None => stored.next().flatten().map(|stored| self.space.decode_assignment(&stored)).transpose(),
        };
        keys.iter().map(home).collect()
    }

    /// The home of a row as this batch has changed it; `None` if it has not.
    pub fn changed_assignment(&self, key: &Bytes) -> Option<&Option<CellAssignment>> {
        self.homes.get(key)
    }

    /// The homes of rows that have entries.
    pub async fn existing_assignments(&mut self, keys: &[Bytes]) -> Result<Vec<CellAssignment>> {
        self.read_assignments(keys)
            .await?
            .into_iter()
            .collect::<Option<_>>()
            .ok_or_else(|| self.space.corruption_error("a cell"))
    }

    pub fn centroid(&self, cell: u64) -> Result<&QuantizedVector> {
        self.centroids.get(cell).ok_or_else(|| self.space.corruption_error("a centroid"))
    }

    /// A near cell for each sketch, with its tail loaded. There must be a cell, unless there is no sketch.
    pub async fn near_cells(&mut self, sketches: &[QuantizedVector]) -> Result<Vec<u64>> {
        let places = self.directory.near_centroid_positions(self.space, &self.centroids, sketches).await?;
        let cells: Option<Vec<u64>> = places.into_iter().map(|at| self.centroids.numbers.get(at).copied()).collect();
        let cells = cells.ok_or_else(|| self.space.corruption_error("a centroid"))?;
        self.load(cells.clone()).await?;
        Ok(cells)
    }

    fn size(&self, cell: u64) -> CellSize {
        self.cells.get(&cell).map(|cell| cell.size).unwrap_or_default()
    }

    /// Whether a loaded cell must be split.
    pub fn needs_split(&self, cell: u64) -> bool {
        let CellSize { entries, bytes } = self.size(cell);
        entries as usize > self.space.key.cell_size || bytes > MAX_CELL_BYTES
    }

    /// Whether a repair may move a row into a loaded cell. An eighth stays free, or each new row could cause the next split.
    pub fn has_spare_capacity(&self, cell: u64) -> bool {
        let CellSize { entries, bytes } = self.size(cell);
        (entries as usize) < self.space.key.cell_size * 7 / 8 && bytes < MAX_CELL_BYTES / 8 * 7
    }

    /// Whether a loaded cell is not worth a read of its own.
    pub fn is_small(&self, cell: u64) -> bool {
        let CellSize { entries, bytes } = self.size(cell);
        (entries as usize) < (self.space.key.cell_size / 8).max(2) && bytes < MAX_CELL_BYTES / 8
    }

    fn entry_bytes(&self, key: &[u8]) -> u32 {
        (key.len() + self.space.code_bytes()) as u32
    }

    /// Takes a row out of the loaded cell of its home.
    pub fn remove(&mut self, key: &Bytes, cell: u64) -> Result<()> {
        let (bytes, space) = (self.entry_bytes(key), self.space);
        let cell = self.cells.get_mut(&cell).ok_or_else(|| space.corruption_error("a cell"))?;
        let less = cell.size.entries.checked_sub(1).zip(cell.size.bytes.checked_sub(bytes));
        (cell.size.entries, cell.size.bytes) = less.ok_or_else(|| space.corruption_error("a cell"))?;
        match cell.added.iter().position(|(added, _)| added == key) {
            Some(at) => drop(cell.added.swap_remove(at)),
            None if planted("tail-removal-lost") => {}
            None => cell.gone.push(key.clone()),
        }
        cell.is_changed = true;
        self.head.homes = self.head.homes.saturating_sub(1);
        self.homes.insert(key.clone(), None);
        Ok(())
    }

    /// Puts a row that is in no cell into a loaded one.
    pub fn add(&mut self, key: &Bytes, home: CellAssignment) -> Result<()> {
        let (code, bytes, space) =
            (encode_residual(&home.sketch, self.centroid(home.cell)?), self.entry_bytes(key), self.space);
        let cell = self.cells.get_mut(&home.cell).ok_or_else(|| space.corruption_error("a cell"))?;
        cell.size =
            CellSize { entries: cell.size.entries.saturating_add(1), bytes: cell.size.bytes.saturating_add(bytes) };
        cell.added.push((key.clone(), code.into()));
        cell.is_changed = true;
        self.head.homes += 1;
        self.homes.insert(key.clone(), Some(home));
        Ok(())
    }

    /// Moves a row between loaded cells.
    pub fn move_row(&mut self, key: &Bytes, home: CellAssignment, to: u64) -> Result<()> {
        self.remove(key, home.cell)?;
        self.add(key, CellAssignment { cell: to, sketch: home.sketch.clone() })?;
        if planted("home-unmoved") {
            self.homes.insert(key.clone(), Some(home));
        }
        Ok(())
    }

    /// Makes an empty cell, and returns its number.
    pub fn create(&mut self, centroid: QuantizedVector) -> u64 {
        let (centroids, mut stored) = (Arc::make_mut(&mut self.centroids), Vec::new());
        let number = centroids.next;
        centroid.write(&mut stored);
        self.txn.put(self.space.centroid_key(number), stored);
        centroids.push(number, centroid);
        centroids.next += 1;
        self.cells.insert(number, LoadedCell { base: Some(VectorCodeList::default()), ..LoadedCell::default() });
        number
    }

    /// Ends a cell, and returns the keys and sketches of its rows, which are then in no cell.
    pub async fn remove_cell(&mut self, cell: u64) -> Result<(Vec<Bytes>, Vec<QuantizedVector>)> {
        self.load_with_bases(&[cell]).await?;
        let mut keys: Vec<Bytes> = self.entries(cell).map(|(key, _)| Bytes::copy_from_slice(key)).collect();
        keys.sort_unstable();
        let sketches = self.existing_assignments(&keys).await?.into_iter().map(|home| home.sketch).collect();
        self.cells.remove(&cell);
        for key in self.space.cell_keys(cell).into_iter().chain([self.space.centroid_key(cell)]) {
            self.txn.delete(key);
        }
        let centroids = Arc::make_mut(&mut self.centroids);
        centroids.remove(cell);
        centroids.next += 1;
        self.head.homes = self.head.homes.saturating_sub(keys.len() as u64);
        self.head.ended.push(cell);
        Ok((keys, sketches))
    }

    /// Buffers the homes, the cells and the head. A tail that has grown long is folded into its base.
    pub async fn write(mut self) -> Result<()> {
        let longest = (self.space.key.cell_size / 16).max(2);
        let is_long = |cell: &LoadedCell| cell.is_changed && cell.added.len() + cell.gone.len() > longest;
        let long: Vec<u64> = self.cells.iter().filter(|(_, cell)| is_long(cell)).map(|(number, _)| *number).collect();
        self.load_with_bases(&long).await?;
        let WorkerBatch { txn, space, centroids, mut head, cells, homes, .. } = self;
        for (number, cell) in cells.iter().filter(|(_, cell)| cell.is_changed) {
            let [base_key, tail_key] = space.cell_keys(*number);
            if is_long(cell) {
                let mut base = Vec::new();
                VectorCodeList::write(cell.entries(), &mut base);
                interrupt::spend_and_yield(base.len() / 16).await?;
                txn.put(base_key, base);
                txn.put(tail_key, CellDelta::encode(cell.size, &[], &[]));
            } else {
                txn.put(tail_key, CellDelta::encode(cell.size, &cell.added, &cell.gone));
            }
            txn.spill_if_needed().await?;
        }
        for (key, home) in homes {
            interrupt::spend_and_yield(64).await?;
            txn.write(&space.home_key(&key), home.map(|home| home.encode()).as_deref());
            txn.spill_if_needed().await?;
        }
        if !(planted("head-unwritten") && head.next == centroids.next) {
            (head.next, head.digest) = (centroids.next, centroids.digest);
            head.ended.drain(..head.ended.len().saturating_sub(MAX_LISTED_REMOVED_CELLS));
            txn.put(space.head_key(), head.encode());
        }
        Ok(())
    }
}
