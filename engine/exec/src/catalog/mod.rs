//! The catalog in the transactional map. Descriptors themselves are defined in [`quorate_planner::catalog`].

mod cache;
mod compare;
pub mod detached;
mod gates;
mod relied;
pub mod store;
mod table_lock;

pub use cache::{CatalogCache, await_turn_to_stamp, stamp};
pub use compare::ValueCompare;
pub use gates::{GATE_OF_READS, GATE_OF_ROW_LOCKS, GATE_OF_WRITES, gates};
pub use relied::{closed_table, relied_spans};
pub use table_lock::{Locked, lock_tables, need_named_locks};

pub(crate) use compare::{admits_values_of, gate_of_change};
pub(crate) use relied::{enter_partition, must_be_current, relied_ids, wholly_relied};
