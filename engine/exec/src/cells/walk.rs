//! The candidates of one search: the rows of all notes and of the nearest cells, by the lower bounds of their distances.
//!
//! All reads only look: a commit does not validate them, or every search would conflict with the worker.
//!
//! Invariant: head, notes and cells are read at one S, so a row that a split has moved is in exactly one of the cells.
//! Invariant: no key is given out twice, and no candidate is dropped for being far.

use super::centroids::Centroids;
use super::format::{VectorCodeList, VectorKeyKind};
use super::score_heap::MinScoreHeap;
use super::{VectorIndexLayout, VectorIndexes};
use ahash::{HashMap, HashSet};
use bytes::Bytes;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::{Page, Scan, Transaction, TxnId};
use quorate_types::error::Result;
use quorate_types::{Value, interrupt};
use quorate_vector::IndexSearchQuery;
use std::sync::Arc;

/// With more notes than this, and more than one for so many homes, the exact scan is no slower.
const EXACT_SCAN_NOTE_THRESHOLD: u64 = 4_096;
const MIN_INDEXED_ROWS_PER_NOTE: u64 = 8;
/// Notes, and cells, in one request.
const NOTES_PER_READ: u64 = 1_024;
const CELLS_PER_READ: usize = 256;
/// Centroids that are ranked between two looks at the clock.
const CENTROIDS_PER_TIME_SLICE: usize = 4_096;

/// The work of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SearchCounts {
    pub cells: u64,
    pub entries: u64,
    pub notes: u64,
}

/// A base or the additions of a tail.
#[derive(Debug)]
struct OpenedCodeList {
    /// The number of its first candidate.
    first: usize,
    entries: VectorCodeList,
    gone: VectorCodeList,
}

/// The state of a walk that belongs to one S.
#[derive(Debug, Default)]
struct SnapshotSearchState {
    read_id: TxnId,
    centroids: Arc<Centroids>,
    /// The positions among the centroids of the cells that are not open.
    closed: MinScoreHeap,
    /// The rows of `noted` have the first numbers, and the entries of `opened` the next.
    candidates: MinScoreHeap,
    numbered: usize,
    noted: Vec<Bytes>,
    opened: Vec<OpenedCodeList>,
    /// The bounds of all rows with notes, whose entries are out of date; `None` for a removal.
    notes: HashMap<Bytes, Option<f32>>,
    homes: u64,
    bytes: usize,
}

/// One search of a vector index.
pub struct VectorSearch {
    space: VectorIndexLayout,
    node: Arc<VectorIndexes>,
    target: IndexSearchQuery,
    view: SnapshotSearchState,
    taken: HashSet<Bytes>,
    counts: SearchCounts,
}

impl std::fmt::Debug for VectorSearch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Walk").field("counts", &self.counts).finish_non_exhaustive()
    }
}

impl VectorSearch {
    /// Reads the notes and ranks the cells. A bound lies `margin` standard errors below its estimate. `None` if the table must be
    /// scanned instead: the index could not hold the query as a vector, or too many notes wait.
    pub async fn begin(
        txn: &mut Transaction,
        space: &VectorIndexLayout,
        node: &Arc<VectorIndexes>,
        query: &Value,
        margin: f32,
    ) -> Result<Option<VectorSearch>> {
        let Some(point) = space.rotate_vector(query) else { return Ok(None) };
        let mut walk = VectorSearch {
            space: space.clone(),
            node: node.clone(),
            target: IndexSearchQuery::new(space.key.metric, point, margin),
            view: SnapshotSearchState::default(),
            taken: HashSet::default(),
            counts: SearchCounts::default(),
        };
        Ok(walk.reload_view(txn).await?.then_some(walk))
    }

    /// Replaces the view by one without open cells. False if too many notes wait.
    async fn reload_view(&mut self, txn: &mut Transaction) -> Result<bool> {
        let space = &self.space;
        let scan = |span: Span| Scan { limit: Some(NOTES_PER_READ), looks_only: true, ..Scan::all(span) };
        let scans = [scan(Span::point(&space.head_key())), scan(space.span(VectorKeyKind::Notes))];
        let mut pages = txn.scan_many(&scans, &None).await?.into_iter();
        let head = space.decode_root(pages.next().unwrap_or_default().pairs.first().map(|(_, head)| head))?;
        let mut view =
            SnapshotSearchState { read_id: txn.read_id(), homes: head.homes, ..SnapshotSearchState::default() };
        let (mut page, mut count) = (pages.next().unwrap_or_default(), 0);
        loop {
            let Page { pairs, resume } = page;
            count += pairs.len();
            self.counts.notes += pairs.len() as u64;
            if count >= space.worker_start_threshold() {
                self.node.add_pending_notes(space, count);
            }
            if count as u64 > EXACT_SCAN_NOTE_THRESHOLD.max(head.homes / MIN_INDEXED_ROWS_PER_NOTE) {
                return Ok(false);
            }
            for (key, value) in pairs.iter().filter(|_| !planted("notes-unsearched")) {
                interrupt::spend_and_yield(space.interrupt_steps(8)).await?;
                let (key, bound) = (
                    space.split_key_number(key)?.1,
                    space.decode_note(value)?.map(|it| self.target.score_lower_bound(&it)),
                );
                view.bytes += key.len() + 128;
                // A copy, since the key may keep its whole page in memory.
                view.notes.insert(Bytes::copy_from_slice(&key), bound);
            }
            let Some(rest) = resume else { break };
            page = txn.scan(scan(rest)).await?;
        }
        let mut noted: Vec<(&Bytes, f32)> =
            view.notes.iter().filter_map(|(key, bound)| Some((key, (*bound)?))).collect();
        // The order of a hash table must not decide between equal bounds.
        #[expect(clippy::disallowed_methods, reason = "a hot sort")]
        noted.sort_unstable_by_key(|(key, _)| *key);
        let bounds: Vec<f32>;
        (view.noted, bounds) = noted.into_iter().map(|(key, bound)| (key.clone(), bound)).unzip();
        view.candidates.extend(&bounds);
        view.numbered = bounds.len();
        view.centroids = self.node.centroids(txn, space, &head).await?;
        for centroids in view.centroids.sketches.chunks(CENTROIDS_PER_TIME_SLICE) {
            interrupt::spend_and_yield(space.interrupt_steps(centroids.len())).await?;
            view.closed.extend(&self.target.centroid_scores(centroids));
        }
        self.view = view;
        Ok(true)
    }

    /// Makes candidates of the rows in so many more cells, the nearest first. If a lock has moved S, the walk first begins again, up
    /// to as many cells as it had open. False if the table must be scanned instead.
    pub async fn open(&mut self, txn: &mut Transaction, mut cells: usize) -> Result<bool> {
        if txn.read_id() != self.view.read_id && !planted("walk-keeps-moved-id") {
            let (open, was_whole) =
                (self.view.centroids.numbers.len() - self.unopened_cell_count(), self.unopened_cell_count() == 0);
            cells = if was_whole { usize::MAX } else { cells.saturating_add(open) };
            if !self.reload_view(txn).await? {
                return Ok(false);
            }
        }
        let (view, mut bounds) = (&mut self.view, Vec::new());
        while cells > 0 && view.closed.count() > 0 {
            let next = std::iter::from_fn(|| view.closed.pop(f32::NAN));
            let mut places: Vec<usize> = next.take(cells.min(CELLS_PER_READ)).collect();
            cells -= places.len();
            places.sort_unstable();
            let keys: Vec<Vec<u8>> =
                places.iter().flat_map(|at| self.space.cell_keys(view.centroids.numbers[*at])).collect();
            let mut stored = txn.peek_many(&keys, &None).await?.into_iter();
            for at in places {
                let (base, tail) = (
                    self.space.decode_cell_base(stored.next().flatten())?,
                    self.space.decode_cell_delta(stored.next().flatten())?,
                );
                interrupt::spend_and_yield(self.space.interrupt_steps(32 + base.len())).await?;
                let probe = self.target.quantize_for_cell(&view.centroids.sketches[at]);
                for (entries, gone) in [(base, tail.gone), (tail.added, VectorCodeList::default())] {
                    probe.lower_bounds(entries.codes(), &mut bounds);
                    view.candidates.extend(&bounds);
                    view.bytes += entries.bytes() + gone.bytes() + 8 * bounds.len() + size_of::<OpenedCodeList>();
                    view.opened.push(OpenedCodeList { first: view.numbered, entries, gone });
                    view.numbered += bounds.len();
                    self.counts.entries += bounds.len() as u64;
                }
                self.counts.cells += 1;
            }
        }
        Ok(true)
    }

    /// The keys, without their prefix, of up to `most` candidates whose distance may be at most `below`; the least bound first.
    pub fn take(&mut self, below: f64, most: usize) -> Vec<Bytes> {
        let (below, mut keys) = (self.target.max_score_at_distance(below), Vec::new());
        while keys.len() < most
            && let Some(number) = self.view.candidates.pop(below)
        {
            keys.extend(self.view.key(number).filter(|key| self.taken.insert(key.clone())));
        }
        keys
    }

    /// The cells that are not open.
    pub fn unopened_cell_count(&self) -> usize {
        self.view.closed.count()
    }

    /// The rows in the index, or a few more.
    pub fn rows(&self) -> u64 {
        self.view.homes + self.view.noted.len() as u64
    }

    /// The memory that the walk holds.
    pub fn bytes(&self) -> usize {
        self.view.bytes + 8 * self.view.centroids.numbers.len() + 2 * size_of::<Bytes>() * self.taken.len()
    }

    pub fn counts(&self) -> SearchCounts {
        self.counts
    }
}

impl SnapshotSearchState {
    /// The key of a candidate; `None` for an entry that a tail or a note has replaced.
    fn key(&self, number: usize) -> Option<Bytes> {
        if let Some(key) = self.noted.get(number) {
            return Some(key.clone());
        }
        let list = self.opened.get(self.opened.partition_point(|list| list.first <= number).checked_sub(1)?)?;
        let key = list.entries.shared_key(number - list.first);
        (!list.gone.has(&key) && !self.notes.contains_key(&key)).then_some(key)
    }
}
