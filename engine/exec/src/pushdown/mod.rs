//! Filters and aggregates at the leaseholder: the programs of reduced scans ([`quorate_txn::reduce`]).
//!
//! ```text
//!   SELECT n % 10, sum(n) FROM big GROUP BY 1
//!
//!   gateway       plan::fragment + constants + layout ─► program       wire.rs
//!   leaseholder   program ─► expressions                               term.rs
//!                 pairs ─► (key, count, sum) per group                 reduction.rs
//!   gateway       merges the groups of the pieces in key order         operator/aggregate.rs
//! ```
//! Without aggregates the output is the pairs that pass the filter. `operator/scan.rs` decides when a scan is reduced.
//!
//! Invariant: a statement has the same rows, in the same order, whether its scan is reduced or not. On an error the
//! leaseholder declines, and the gateway's own evaluation reports it.

mod reduction;
mod term;
mod wire;

pub use reduction::RowReduce;
pub use wire::{groups, pairs, program};

#[cfg(test)]
mod tests;
