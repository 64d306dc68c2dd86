//! The plans that a session has checked, each with a stamp of the conditions under which it did.
//!
//! The plans of a [`Prepared`] are shared by all sessions, behind a lock, and each use checks one against the catalog, the search
//! path, the settings and the role's rights. While none of these has changed, the session skips all that.
//!
//! Conditions are compared by address. The weak references keep an address from being used again, and make `Arc::make_mut` move a
//! value that it changes. So uncommitted DDL needs no version, and nothing has to invalidate a stamp.
//!
//! Invariant: a plan has a stamp only if it was chosen under those conditions; if it serves all values, it or its copy for a
//! partition was permitted too.

use super::prepared::{CachedPlan, Prepared};
use crate::error::Error;
use crate::session::Session;
use quorate_exec::settings::Settings;
use quorate_planner::catalog::{ActingRole, CatalogView, SearchPath};
use std::sync::{Arc, Weak};

/// Statements whose numbers differ by this share a slot.
const CACHE_SLOTS: usize = 64;

/// All that decides which kept plan a statement runs, and whether it may, apart from statistics and values.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct PlanCacheKey {
    /// The number of the session's [`PlanValidityConditions`].
    generation: u64,
    /// These two alternate between transactions, and matter to their own statements only.
    may_write: bool,
    is_as_of: bool,
}

#[derive(Default)]
struct PlanValidityConditions {
    catalog: Weak<CatalogView>,
    rights: Weak<CatalogView>,
    settings: Weak<Settings>,
    actor: Weak<ActingRole>,
    path: Weak<SearchPath>,
}

/// The references are weak, so that a statement's memory is freed when its client drops it.
struct StampedPlanEntry {
    statement: Weak<Prepared>,
    plan: Weak<CachedPlan>,
    stamp: PlanCacheKey,
}

/// The plans, made without values, that the session's recent statements have run.
pub(in crate::session) struct ValidatedPlanCache {
    conditions: PlanValidityConditions,
    generation: u64,
    slots: Box<[Option<StampedPlanEntry>; CACHE_SLOTS]>,
}

impl Default for ValidatedPlanCache {
    fn default() -> ValidatedPlanCache {
        ValidatedPlanCache {
            conditions: PlanValidityConditions::default(),
            generation: 0,
            slots: Box::new([const { None }; CACHE_SLOTS]),
        }
    }
}

impl ValidatedPlanCache {
    pub(super) fn get(&self, prepared: &Arc<Prepared>, stamp: PlanCacheKey) -> Option<Arc<CachedPlan>> {
        let entry = self.slots[prepared.number % CACHE_SLOTS].as_ref()?;
        if entry.stamp == stamp && points_to_same(&entry.statement, prepared) { entry.plan.upgrade() } else { None }
    }

    pub(super) fn put(&mut self, prepared: &Arc<Prepared>, plan: &Arc<CachedPlan>, stamp: PlanCacheKey) {
        let entry = StampedPlanEntry { statement: Arc::downgrade(prepared), plan: Arc::downgrade(plan), stamp };
        self.slots[prepared.number % CACHE_SLOTS] = Some(entry);
    }
}

fn points_to_same<T>(known: &Weak<T>, current: &Arc<T>) -> bool {
    std::ptr::eq(known.as_ptr(), Arc::as_ptr(current))
}

/// Makes `known` point to `current`. Returns whether it had to change.
fn repoint_if_changed<T>(known: &mut Weak<T>, current: &Arc<T>) -> bool {
    let has_changed = !points_to_same(known, current);
    if has_changed {
        *known = Arc::downgrade(current);
    }
    has_changed
}

impl Session {
    /// The stamp of the statement that is about to run.
    pub(super) fn current_plan_cache_key(&mut self) -> Result<PlanCacheKey, Error> {
        let may_write = self.may_write_serializably();
        let open = self.block.as_ref().and_then(|block| Some((block, block.view.as_ref()?)));
        let (block, view) = open.ok_or_else(|| Error::internal("no transaction is open"))?;
        let PlanValidityConditions { catalog, rights, settings, actor, path } = &mut self.stamped.conditions;
        let has_changed = repoint_if_changed(catalog, view)
            | repoint_if_changed(rights, block.rights_view().unwrap_or(view))
            | repoint_if_changed(settings, &self.settings)
            | repoint_if_changed(actor, &self.identity.actor)
            | repoint_if_changed(path, &self.path);
        self.stamped.generation += u64::from(has_changed);
        Ok(PlanCacheKey { generation: self.stamped.generation, may_write, is_as_of: block.as_of.is_some() })
    }
}
