//! Plans the subqueries that `rewrite` has not turned into joins.
//!
//! ```text
//!   lift.rs          turns subqueries in expressions into init plans and Apply operators
//!   decorrelate.rs   computes a correlated aggregate or EXISTS for all keys in one pass, and joins it
//!   memoize.rs       chooses how often a correlated subquery runs
//!   dependent.rs     rewrites any subquery to run for all outer values at once
//!   probe.rs         hashes a relation that a subquery would otherwise read for each outer row
//! ```

mod decorrelate;
mod dependent;
mod lift;
pub(super) mod memoize;
pub(super) mod probe;
