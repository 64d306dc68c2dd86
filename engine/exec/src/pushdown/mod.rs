//! Filters and aggregates at the leaseholder: the programs of reduced scans ([`quorate_txn::reduce`]).
//!
//! ```text
//!   SELECT n % 10, sum(n) FROM big GROUP BY 1
//!
//!   gateway       plan::fragment + constants + layout ─► program       columns.rs, wire.rs
//!   leaseholder   runs ─► batches ─► kernels ─► selected rows          reduction.rs, batch.rs, cutoff.rs
//!                 ─► (key, count, sum) per group                       output.rs
//!   gateway       merges the groups of the pieces in key order
//! ```
//! A column scan (`operator/column/scan.rs`) gets batches: the needed columns, groups, or the first rows in an order. A
//! row scan (`operator/scan/pushdown.rs`) gets the pairs that pass its filter, or groups as rows, which nodes of the
//! previous release support too.
//!
//! Invariant: a statement has the same rows, in the same order, whether its scan is reduced or not. On an error the
//! leaseholder declines, and the gateway's own evaluation reports it.

mod batch;
mod columns;
mod cutoff;
mod output;
mod reduction;
mod wire;

pub use columns::{ColumnDemand, ColumnProgram, ScanOutputUsage, conjuncts};
pub use reduction::SqlPushdownEvaluator;
pub use wire::{build_pushdown_program, decode_groups, decode_pairs};
