//! The catalog in the transactional map. Descriptors themselves are defined in [`quorate_planner::catalog`].

mod cache;
mod compare;
pub mod detached;
mod relied;
pub mod store;

pub use cache::{CatalogCache, stamp};
pub use compare::ValueCompare;
pub use relied::{closed_table, relied_spans};
