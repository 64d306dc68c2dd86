//! Rows in hash tables, by their keys.

use crate::Row;
use crate::memory::MemoryCharge;
use ahash::RandomState;
use quorate_types::Value;
use std::collections::HashMap;

/// A hash map whose order of iteration is never used, hashed the same way in every run.
pub type JoinTable<V> = HashMap<Vec<Value>, V, RandomState>;

/// An empty table.
pub fn new_join_table<V>() -> JoinTable<V> {
    HashMap::with_hasher(RandomState::with_seeds(1, 2, 3, 4))
}

/// The right side of a join.
pub struct BuildSide {
    pub(crate) rows: Vec<Row>,
    pub(crate) places: JoinTable<Vec<usize>>,
    pub(crate) _memory: MemoryCharge,
}
