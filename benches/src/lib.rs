//! Workloads that load, run and check a database: TPC-C, a small bank, the round trips of typical statements, and the capacity
//! of a cluster.
//!
//! ```text
//!   tpcc ──► target ──► EmbeddedTarget (quorate::Database in this process)
//!    │          └─────► PostgresTarget (any PostgreSQL URL: Quorate, PostgreSQL, ...)
//!    └─► report (text and JSON, percentiles from HDR histograms)
//! ```
//!
//! The same statements, retry rules and checks run against every target, so that figures are comparable. The library
//! prints nothing: progress and reports are values that the caller shows.
//!
//! Invariant: a latency is never averaged from percentiles; histograms are merged.
//! Invariant: a transaction counts as committed only after the target acknowledged its COMMIT.
//! Invariant: statements are never pipelined, on any target.

pub mod bank;
pub mod distance;
pub mod scale;
pub mod target;
pub mod tpcc;
