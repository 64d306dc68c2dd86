//! The catalog in the transactional map. Descriptors themselves are defined in [`quorate_planner::catalog`].
//!
//! ```text
//!   store.rs        the keys of the catalog, and its first rows
//!   cache.rs        each node's cached catalog, and its incremental update
//!   dependencies.rs       the objects that a plan relies on
//!   compare.rs      whether a changed definition invalidates a plan or a write
//!   gates.rs        the table-level locks that a plan takes
//!   table_lock.rs   LOCK TABLE
//!   spans.rs        the keys of tables, and the tables of keys
//!   detached.rs     the records of prepared transactions
//!   hba.rs          the stored text of the access rules
//! ```

mod cache;
mod compare;
mod dependencies;
pub mod detached;
mod gates;
pub(crate) mod hba;
pub(crate) mod ids;
pub(crate) mod read_filter;
mod spans;
pub mod store;
mod table_lock;

pub use cache::{CatalogCache, acquire_stamp_lock, may_skip_stamp_lock, write_change_stamp};
pub use compare::StoredValueComparator;
pub use dependencies::{catalog_dependencies, closed_table};
pub use gates::{ACCESS_SHARE_LEVEL, ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL, table_gates_of_plan};
pub use table_lock::{TableLockFollowUp, lock_tables, require_named_locks};

pub(crate) use compare::{keeps_values_valid, lowest_invalidated_gate};
pub(crate) use dependencies::{
    add_partition_dependency, dependency_ids, ensure_catalog_current, strict_dependency_ids,
};
pub(crate) use spans::{index_span, rows_span, table_of_key, table_spans};
