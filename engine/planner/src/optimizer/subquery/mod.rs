//! Subqueries.

mod decorrelate;
mod dependent;
mod lift;
pub(super) mod memoize;
pub(super) mod probe;
