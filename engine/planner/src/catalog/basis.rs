//! The catalog look-ups that a plan was made from. The plan is valid for every version that gives the same results, so
//! a catalog change invalidates only the plans that it affects.

use super::{CatalogView, NameKind};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// One look-up in the catalog.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CatalogLookup {
    /// The descriptor that holds an id.
    Id(u32),
    Name(NameKind, u32, String),
    /// The routines of one name in a schema.
    Overloads(u32, String),
    /// The owners and rights in a range of record ids.
    Records(u32, u32),
    /// A listing, which any change may affect.
    Everything,
}

/// The look-ups so far. The lock is held for one insertion.
#[derive(Debug, Default)]
pub(super) struct LookupTrace(Mutex<BTreeSet<CatalogLookup>>);

impl LookupTrace {
    pub(super) fn note(&self, lookup: CatalogLookup) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(lookup);
    }
}

/// The parts of one version of the catalog that were looked at.
#[derive(Debug)]
pub struct CatalogReadSet {
    catalog: CatalogView,
    lookups: BTreeSet<CatalogLookup>,
    /// The version that last gave the same answers.
    confirmed: AtomicU64,
}

impl CatalogReadSet {
    /// Runs `work` with the catalog and notes its look-ups.
    pub fn of<T>(catalog: &CatalogView, work: impl FnOnce(&CatalogView) -> T) -> (T, Arc<CatalogReadSet>) {
        let trace = Arc::new(LookupTrace::default());
        let result = work(&catalog.traced(trace.clone()));
        let lookups = std::mem::take(&mut *trace.0.lock().unwrap_or_else(PoisonError::into_inner));
        (result, Arc::new(CatalogReadSet { catalog: catalog.clone(), lookups, confirmed: catalog.version().into() }))
    }

    /// Whether a committed version of the catalog gives the same answers.
    pub fn is_valid_in(&self, other: &CatalogView) -> bool {
        if self.confirmed.load(Ordering::Relaxed) == other.version() {
            return true;
        }
        let holds = self.has_same_answers_in(other);
        if holds {
            self.confirmed.store(other.version(), Ordering::Relaxed);
        }
        holds
    }

    /// Whether any catalog gives the same answers, even one with uncommitted changes that its version does not reflect.
    pub fn has_same_answers_in(&self, other: &CatalogView) -> bool {
        self.lookups.iter().all(|lookup| self.lookup_has_same_answer(lookup, other))
    }

    fn lookup_has_same_answer(&self, lookup: &CatalogLookup, other: &CatalogView) -> bool {
        let own = &self.catalog;
        match lookup {
            CatalogLookup::Id(id) => own.containing_descriptor(*id) == other.containing_descriptor(*id),
            CatalogLookup::Name(kind, parent, name) => {
                own.id_named(*kind, *parent, name) == other.id_named(*kind, *parent, name)
            }
            CatalogLookup::Records(first, last) => own.ownerships(*first..=*last).eq(other.ownerships(*first..=*last)),
            CatalogLookup::Overloads(schema, name) => own.overloads(*schema, name) == other.overloads(*schema, name),
            CatalogLookup::Everything => false,
        }
    }
}
