//! The prepared statements that the sessions of a node share, bounded in number and in bytes.
//!
//! Invariant: the plans here are charged to no session, since they outlive the statements that made them.

use crate::session::Prepared;
use lru::LruCache;
use parking_lot::Mutex;
use quorate_planner::catalog::CatalogView;
use quorate_types::meter::MemoryFootprint;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const MAX_CACHED_STATEMENTS: usize = 1_024;
/// The default limit of bytes, and the greatest.
const MAX_CACHE_BYTES: usize = 64 << 20;
const MAX_STATEMENT_BYTES: usize = MAX_CACHE_BYTES / 2;

/// Notes that a statement gets one more plan. If it is cached, its first plans stand in for this one in the count of
/// bytes.
pub(super) fn account_for_new_plan(prepared: &Prepared, plan: &MemoryFootprint) {
    if prepared.is_shared.load(Ordering::Relaxed) && plan.bytes() <= MAX_STATEMENT_BYTES {
        plan.release();
    }
}

/// Prepared statements by key. The lock is held for one look-up, inside no other.
pub(crate) struct PlanCache {
    entries: Mutex<PlanCacheEntries>,
    analysed: AtomicUsize,
}

struct PlanCacheEntries {
    /// The statements by key, each with its bytes.
    by_key: LruCache<String, (Arc<Prepared>, usize), ahash::RandomState>,
    bytes: usize,
    limit: usize,
}

impl Default for PlanCache {
    fn default() -> PlanCache {
        let by_key = LruCache::unbounded_with_hasher(ahash::RandomState::with_seeds(1, 2, 3, 4));
        PlanCache {
            entries: Mutex::new(PlanCacheEntries { by_key, bytes: 0, limit: MAX_CACHE_BYTES }),
            analysed: AtomicUsize::new(0),
        }
    }
}

impl PlanCache {
    /// The [number](Prepared::number) of a new statement.
    pub(super) fn next_statement_number(&self) -> usize {
        self.analysed.fetch_add(1, Ordering::Relaxed)
    }

    pub(in crate::session) fn get(&self, key: &str) -> Option<Arc<Prepared>> {
        Some(self.entries.lock().by_key.get(key)?.0.clone())
    }

    pub(in crate::session) fn put(&self, key: String, prepared: Arc<Prepared>) {
        let parts = prepared.memory_footprints();
        let bytes = key.len() + prepared.signature_bytes() + parts.iter().map(MemoryFootprint::bytes).sum::<usize>();
        if bytes > self.entries.lock().limit / 2 {
            return;
        }
        parts.iter().for_each(MemoryFootprint::release);
        prepared.is_shared.store(true, Ordering::Relaxed);
        let mut entries = self.entries.lock();
        let replaced = entries.by_key.put(key, (prepared, bytes));
        entries.bytes = entries.bytes + bytes - replaced.map_or(0, |(_, bytes)| bytes);
        while (entries.by_key.len() > MAX_CACHED_STATEMENTS || entries.bytes > entries.limit)
            && let Some((_, (_, bytes))) = entries.by_key.pop_lru()
        {
            entries.bytes -= bytes;
        }
    }

    /// Sets the limit of bytes for later statements.
    pub(crate) fn set_byte_limit(&self, bytes: u64) {
        self.entries.lock().limit = usize::try_from(bytes).unwrap_or(MAX_CACHE_BYTES).min(MAX_CACHE_BYTES);
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.entries.lock().bytes as u64
    }

    /// Forgets the statements that no longer fit the catalog. Each keeps the descriptors that it was analysed with
    /// alive.
    pub(crate) fn drop_outdated(&self, newest: &CatalogView) {
        let all = Vec::from_iter(self.entries.lock().by_key.iter().map(|(_, (prepared, _))| prepared.clone()));
        let outdated = all.iter().filter(|prepared| !prepared.has_same_analysis_in(newest));
        let outdated = BTreeSet::from_iter(outdated.map(Arc::as_ptr));
        if outdated.is_empty() {
            return;
        }
        let mut entries = self.entries.lock();
        let keys = entries.by_key.iter().filter(|(_, (prepared, _))| outdated.contains(&Arc::as_ptr(prepared)));
        for key in Vec::from_iter(keys.map(|(key, _)| key.clone())) {
            entries.bytes -= entries.by_key.pop(&key).map_or(0, |(_, bytes)| bytes);
        }
    }

    /// Forgets everything (DISCARD PLANS).
    pub(in crate::session) fn clear(&self) {
        let mut entries = self.entries.lock();
        entries.by_key.clear();
        entries.bytes = 0;
    }
}
