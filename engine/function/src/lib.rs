//! Built-in functions over values.
//!
//! Invariant: nothing in here sees the catalog or a plan.
//! Invariant: no function waits.
//! Invariant: work that grows with an argument counts its steps, so that a cancel ends it.

pub mod regexes;
