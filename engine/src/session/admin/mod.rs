//! Statements that show or check the cluster, mostly for operators.
//!
//! `cluster.rs` has SHOW RANGES, SHOW NODES and EXPLAIN; `check.rs` has CHECK TABLE and CHECK CLUSTER.

mod check;
mod cluster;
