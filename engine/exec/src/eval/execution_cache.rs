//! Values that an execution computes once and reuses.
//!
//! ```text
//!   x IN (1, 2, ... 5000)   x = ANY ($1)   x IN (SELECT ...)     InSet: the candidates as a set
//!   a subquery that runs for each row of the query around it     ByKey: the rows of its relations by what they must equal
//! ```
//! Parts of a program are identified by address: an execution keeps its program until it ends, and evaluates no other.
//! The first use scans the list, and the second builds a set, because most lists are used once.

use super::compare_rows;
use crate::Row;
use crate::hashed::{BuildSide, JoinTable, new_join_table};
use crate::memory::MemoryCharge;
use quorate_planner::plan::CompareOp;
use quorate_types::Value;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The cached values of one execution.
#[derive(Default)]
pub struct ExecutionCache {
    members: CacheSlots<InSet>,
    relations: CacheSlots<RowsByKey>,
    /// Hashed sides of joins that are reused across runs.
    pub hashed: BTreeMap<usize, Arc<BuildSide>>,
    /// The nodes whose column operators have run out of memory.
    pub too_large_for_columns: std::collections::BTreeSet<usize>,
}

impl ExecutionCache {
    /// Whether nothing is kept.
    pub fn is_empty(&self) -> bool {
        let has_no_sets = self.members.borrow().is_empty() && self.relations.borrow().is_empty();
        has_no_sets && self.hashed.is_empty() && self.too_large_for_columns.is_empty()
    }
}

type CacheSlots<T> = RefCell<BTreeMap<usize, CacheSlot<T>>>;

enum CacheSlot<T> {
    Once,
    Kept(Arc<T>),
    /// Never cached: recomputing it is better.
    Never,
}

/// How to evaluate a part of the program this time.
pub enum EvalStrategy<T> {
    /// Evaluate it without caching.
    Pass,
    /// Build it and cache it.
    Make,
    /// Use the cached value.
    Ask(Arc<T>),
}

impl ExecutionCache {
    /// The candidates from `list` as a set, from the second use on. `None` if they must be scanned.
    pub fn cached_in_set(&self, part: usize, list: impl FnOnce() -> Option<Vec<Row>>) -> Option<Arc<InSet>> {
        match next(&self.members, part) {
            EvalStrategy::Pass => None,
            EvalStrategy::Make => cache_value(&self.members, part, list().map(InSet::new)),
            EvalStrategy::Ask(members) => Some(members),
        }
    }

    /// How to evaluate a relation that is looked up by key.
    pub fn relation_strategy(&self, part: usize) -> EvalStrategy<RowsByKey> {
        next(&self.relations, part)
    }

    /// Caches a relation. Pass `None` if it is too large.
    pub fn cache_relation(&self, part: usize, relation: Option<RowsByKey>) -> Option<Arc<RowsByKey>> {
        cache_value(&self.relations, part, relation)
    }
}

fn next<T>(uses: &CacheSlots<T>, part: usize) -> EvalStrategy<T> {
    let mut uses = uses.borrow_mut();
    match uses.get(&part) {
        None => {
            uses.insert(part, CacheSlot::Once);
            EvalStrategy::Pass
        }
        Some(CacheSlot::Once) => EvalStrategy::Make,
        Some(CacheSlot::Kept(kept)) => EvalStrategy::Ask(kept.clone()),
        Some(CacheSlot::Never) => EvalStrategy::Pass,
    }
}

fn cache_value<T>(uses: &CacheSlots<T>, part: usize, made: Option<T>) -> Option<Arc<T>> {
    let kept = made.map(Arc::new);
    uses.borrow_mut().insert(part, kept.clone().map_or(CacheSlot::Never, CacheSlot::Kept));
    kept
}

/// Candidates of `IN` as a set.
pub struct InSet {
    whole: JoinTable<()>,
    /// Candidates that contain a NULL. They equal nothing, but may make the result unknown.
    open: Vec<Row>,
}

impl InSet {
    /// Candidates of one value, or of several for `(a, b) IN ...`.
    pub fn new(rows: Vec<Row>) -> InSet {
        let mut members = InSet { whole: new_join_table(), open: Vec::new() };
        for row in rows {
            if row.iter().any(Value::is_null) {
                members.open.push(row);
            } else {
                members.whole.insert(row, ());
            }
        }
        members
    }

    /// Whether `values` is among the candidates; `None` if a NULL makes that unknown.
    pub fn contains(&self, values: &[Value]) -> Option<bool> {
        let is_open = |row: &Row| compare_rows(CompareOp::Eq, values, row).is_none();
        let open = if values.iter().any(Value::is_null) {
            // A single NULL compares as unknown with every candidate.
            (values.len() == 1 && !self.whole.is_empty()) || self.whole.keys().chain(&self.open).any(is_open)
        } else if self.whole.contains_key(values) {
            return Some(true);
        } else {
            self.open.iter().any(is_open)
        };
        if open { None } else { Some(false) }
    }
}

/// Rows of a relation by the values of some expressions over them. NULL equals nothing.
pub struct RowsByKey {
    rows: Vec<Row>,
    places: JoinTable<Vec<usize>>,
    _memory: MemoryCharge,
}

impl RowsByKey {
    /// Rows with their keys, and the memory for them.
    pub fn new(keyed: Vec<(Vec<Value>, Row)>, memory: MemoryCharge) -> RowsByKey {
        let mut made = RowsByKey { rows: Vec::with_capacity(keyed.len()), places: new_join_table(), _memory: memory };
        for (key, row) in keyed {
            if !key.iter().any(Value::is_null) {
                made.places.entry(key).or_default().push(made.rows.len());
                made.rows.push(row);
            }
        }
        made
    }

    /// The rows of a key after the first `skip`, in their order.
    pub fn rows<'k>(&'k self, key: &[Value], skip: usize) -> impl Iterator<Item = &'k Row> + use<'k> {
        let places = self.places.get(key).map_or(&[][..], Vec::as_slice);
        places.iter().skip(skip).map(|place| &self.rows[*place])
    }
}
