//! The catalog look-ups that a plan was made from. The plan is valid for every version that gives the same results, so
//! a catalog change invalidates only the plans that it affects.
//!
//! Invariant: a read set keeps only its results, so a plan does not keep the rest of an outdated catalog in memory.

use super::catalog_view::EntrySize;
use super::{CatalogView, NameKind, Ownership, SharedDescriptor};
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

/// A [`CatalogLookup`] with its result.
#[derive(Debug)]
enum AnsweredLookup {
    Id {
        id: u32,
        found: Option<SharedDescriptor>,
        /// Keeps the descriptor counted after the catalog has dropped or replaced it.
        _size: Option<Arc<EntrySize>>,
    },
    Name(NameKind, u32, String, Option<u32>),
    Overloads(u32, String, Vec<u32>),
    Records(u32, u32, Vec<(u32, Arc<Ownership>)>),
    Everything,
}

impl AnsweredLookup {
    fn new(lookup: CatalogLookup, catalog: &CatalogView) -> AnsweredLookup {
        match lookup {
            CatalogLookup::Id(id) => {
                let found = catalog.containing_descriptor(id);
                let size = found.and_then(|found| catalog.descriptor_size(found.id()));
                AnsweredLookup::Id { id, found: found.cloned(), _size: size }
            }
            CatalogLookup::Name(kind, parent, name) => {
                let found = catalog.id_named(kind, parent, &name);
                AnsweredLookup::Name(kind, parent, name, found)
            }
            CatalogLookup::Overloads(schema, name) => {
                let found = catalog.overloads(schema, &name);
                AnsweredLookup::Overloads(schema, name, found)
            }
            CatalogLookup::Records(first, last) => {
                let found = catalog.ownerships(first..=last).map(|(id, record)| (id, record.clone()));
                AnsweredLookup::Records(first, last, found.collect())
            }
            CatalogLookup::Everything => AnsweredLookup::Everything,
        }
    }

    fn has_same_answer_in(&self, other: &CatalogView) -> bool {
        match self {
            AnsweredLookup::Id { id, found, .. } => found.as_ref() == other.containing_descriptor(*id),
            AnsweredLookup::Name(kind, parent, name, found) => *found == other.id_named(*kind, *parent, name),
            AnsweredLookup::Overloads(schema, name, found) => *found == other.overloads(*schema, name),
            AnsweredLookup::Records(first, last, found) => {
                found.iter().map(|(id, record)| (*id, record)).eq(other.ownerships(*first..=*last))
            }
            AnsweredLookup::Everything => false,
        }
    }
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
    lookups: Vec<AnsweredLookup>,
    /// The version that last gave the same answers.
    confirmed: AtomicU64,
}

impl CatalogReadSet {
    /// Runs `work` with the catalog and notes its look-ups.
    pub fn of<T>(catalog: &CatalogView, work: impl FnOnce(&CatalogView) -> T) -> (T, Arc<CatalogReadSet>) {
        let trace = Arc::new(LookupTrace::default());
        let result = work(&catalog.traced(trace.clone()));
        let lookups = std::mem::take(&mut *trace.0.lock().unwrap_or_else(PoisonError::into_inner));
        let lookups = lookups.into_iter().map(|lookup| AnsweredLookup::new(lookup, catalog)).collect();
        (result, Arc::new(CatalogReadSet { lookups, confirmed: catalog.version().into() }))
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
        self.lookups.iter().all(|lookup| lookup.has_same_answer_in(other))
    }
}
