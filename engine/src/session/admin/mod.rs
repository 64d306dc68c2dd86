//! Statements that show or check the cluster, mostly for operators.
//!
//! `cluster.rs` has SHOW RANGES and SHOW NODES; `explain.rs` has EXPLAIN; `check.rs` has CHECK TABLE and CHECK CLUSTER.

mod check;
mod cluster;
pub(super) mod explain;
