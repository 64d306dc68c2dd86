//! The catalog in the transactional map. Descriptors themselves are defined in [`quorate_planner::catalog`].
//!
//! ```text
//!   store.rs        the keys of the catalog, and its first rows
//!   cache.rs        each node's cached catalog, and its incremental update
//!   relied.rs       the objects that a plan relies on
//!   compare.rs      whether a changed definition invalidates a plan or a write
//!   gates.rs        the table-level locks that a plan takes
//!   table_lock.rs   LOCK TABLE
//!   spans.rs        the keys of tables, and the tables of keys
//!   detached.rs     the records of prepared transactions
//! ```

mod cache;
mod compare;
pub mod detached;
mod gates;
pub(crate) mod ids;
pub(crate) mod read_filter;
mod relied;
mod spans;
pub mod store;
mod table_lock;

pub use cache::{CatalogCache, await_turn_to_stamp, may_skip_turn, stamp};
pub use compare::ValueCompare;
pub use gates::{GATE_OF_READS, GATE_OF_ROW_LOCKS, GATE_OF_WRITES, gates};
pub use relied::{closed_table, relied_spans};
pub use table_lock::{AfterTableLocks, lock_tables, need_named_locks};

pub(crate) use compare::{admits_values_of, gate_of_change};
pub(crate) use relied::{enter_partition, must_be_current, relied_ids, wholly_relied};
pub(crate) use spans::{index_span, rows_span, table_of_key, table_spans};
