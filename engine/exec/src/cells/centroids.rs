//! The centroids of an index as of one head, and a node's cache of them.
//!
//! A reader whose head is newer than a cached set drops the cells that the head lists as ended, and reads the centroids with newer
//! numbers. The head's digest then tells whether that was all; if not, it reads every centroid. So no history can mislead the cache,
//! not even one that `cluster recover` has cut off.
//!
//! Invariant: a reader gets exactly the centroids of its own head.
//! Invariant: the cache learns only from reads, never from a transaction that may still fail.

use super::VectorIndexLayout;
use super::format::{IndexRoot, VectorKeyKind, hash};
use parking_lot::Mutex;
use quorate_planner::catalog::IndexId;
use quorate_storage::Span;
use quorate_storage::mutation::planted;
use quorate_txn::{Scan, Transaction};
use quorate_types::error::Result;
use quorate_types::interrupt;
use quorate_vector::QuantizedVector;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Sets that are kept for one index, since statements that overlap a split have different heads. They share their sketches.
const MAX_CACHED_CENTROID_SETS: usize = 4;
/// Bytes of a centroid in a set, besides its levels.
const CENTROID_OVERHEAD_BYTES: usize = 64;

/// The cells of an index, by ascending number.
#[derive(Clone, Debug, Default)]
pub(super) struct Centroids {
    /// As in the head.
    pub next: u64,
    pub digest: u64,
    pub numbers: Vec<u64>,
    pub sketches: Vec<QuantizedVector>,
}

impl Centroids {
    pub fn get(&self, cell: u64) -> Option<&QuantizedVector> {
        self.sketches.get(self.numbers.binary_search(&cell).ok()?)
    }

    /// Adds a cell whose number is above all others.
    pub fn push(&mut self, cell: u64, centroid: QuantizedVector) {
        self.digest = self.digest.wrapping_add(digest_term(cell, &centroid));
        self.numbers.push(cell);
        self.sketches.push(centroid);
    }

    pub fn remove(&mut self, cell: u64) {
        let Ok(at) = self.numbers.binary_search(&cell) else { return };
        self.numbers.remove(at);
        self.digest = self.digest.wrapping_sub(digest_term(cell, &self.sketches.remove(at)));
    }

    fn matches_root(&self, head: &IndexRoot) -> bool {
        (self.next, self.digest) == (head.next, head.digest)
    }

    /// Reads all centroids.
    pub async fn read(txn: &mut Transaction, space: &VectorIndexLayout, head: &IndexRoot) -> Result<Centroids> {
        let all = Centroids::default().update_to_root(txn, space, head).await?;
        if all.matches_root(head) { Ok(all) } else { Err(space.corruption_error("a centroid")) }
    }

    async fn update_to_root(
        mut self,
        txn: &mut Transaction,
        space: &VectorIndexLayout,
        head: &IndexRoot,
    ) -> Result<Centroids> {
        head.ended.iter().for_each(|cell| self.remove(*cell));
        let newer = Span::new(space.centroid_key(self.next), space.span(VectorKeyKind::Centroids).end);
        let mut rest = (self.next < head.next).then_some(newer);
        while let Some(span) = rest {
            let page = txn.scan(Scan { looks_only: true, ..Scan::all(span) }).await?;
            for (key, value) in &page.pairs {
                interrupt::spend_and_yield(space.interrupt_steps(16)).await?;
                self.push(space.split_key_number(key)?.0, space.decode_sketch(value)?);
            }
            rest = page.resume;
        }
        self.next = head.next;
        Ok(self)
    }
}

/// A centroid's share of the digest.
fn digest_term(cell: u64, centroid: &QuantizedVector) -> u64 {
    let mut stored = Vec::new();
    centroid.write(&mut stored);
    hash(&[&cell.to_be_bytes(), &stored])
}

/// The sets of one index, in the order in which they were read.
#[derive(Debug, Default)]
struct CachedCentroidSets {
    sets: VecDeque<Arc<Centroids>>,
    /// The value of the clock at the last use.
    used: u64,
    bytes: usize,
}

#[derive(Debug, Default)]
struct CentroidCacheState {
    indexes: BTreeMap<IndexId, CachedCentroidSets>,
    clock: u64,
    bytes: usize,
}

/// The centroids that a node has read. The lock is held for one look or change, inside no other.
#[derive(Debug, Default)]
pub(super) struct CentroidCache(Mutex<CentroidCacheState>);

impl CentroidCache {
    /// The centroids of `head`, which `txn` has read. Beyond `limit` bytes, the other indexes are dropped, the longest unused first.
    pub async fn get_or_load(
        &self,
        txn: &mut Transaction,
        space: &VectorIndexLayout,
        head: &IndexRoot,
        limit: usize,
    ) -> Result<Arc<Centroids>> {
        let mut updated = Centroids::default();
        match self.newest_set_up_to(space.id.1, head) {
            Some(known) if known.matches_root(head) || planted("centroids-ahead") && known.next > head.next => {
                return Ok(known);
            }
            Some(known) => updated = Centroids::clone(&known).update_to_root(txn, space, head).await?,
            None => {}
        }
        let read =
            Arc::new(if updated.matches_root(head) { updated } else { Centroids::read(txn, space, head).await? });
        self.insert_set(space.id.1, read.clone(), limit);
        Ok(read)
    }

    /// The newest set that is not ahead of `head`.
    fn newest_set_up_to(&self, index: IndexId, head: &IndexRoot) -> Option<Arc<Centroids>> {
        let CentroidCacheState { indexes, clock, .. } = &mut *self.0.lock();
        let kept = indexes.get_mut(&index)?;
        *clock += 1;
        kept.used = *clock;
        let usable = kept.sets.iter().filter(|set| set.next <= head.next || planted("centroids-ahead"));
        usable.max_by_key(|set| set.next).cloned()
    }

    fn insert_set(&self, index: IndexId, set: Arc<Centroids>, limit: usize) {
        let CentroidCacheState { indexes, clock, bytes } = &mut *self.0.lock();
        let own = CENTROID_OVERHEAD_BYTES * MAX_CACHED_CENTROID_SETS
            + set.sketches.len()
                * set.sketches.first().map_or(0, |it| it.bytes() + CENTROID_OVERHEAD_BYTES * MAX_CACHED_CENTROID_SETS);
        let kept = indexes.entry(index).or_default();
        *clock += 1;
        *bytes = *bytes - kept.bytes + own;
        (kept.used, kept.bytes) = (*clock, own);
        kept.sets.retain(|other| other.next != set.next);
        if kept.sets.len() == MAX_CACHED_CENTROID_SETS {
            kept.sets.pop_front();
        }
        kept.sets.push_back(set);
        while *bytes > limit && indexes.len() > 1 {
            let oldest = indexes.iter().min_by_key(|(_, kept)| kept.used).map(|(id, _)| *id);
            *bytes -= oldest.and_then(|id| indexes.remove(&id)).map_or(0, |kept| kept.bytes);
        }
    }
}
