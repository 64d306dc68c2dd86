//! From SQL text to plans.
//!
//! ```text
//!   text ─► parser ─► binder ─► plan::logical ─► optimizer ─► plan::Plan
//!                        │                             │
//!                     catalog (descriptors)        statistics
//! ```
//! Each arrow is a function over plain data; [`compile`] joins the binder and the optimizer. The parser is the crate
//! `quorate-syntax`.
//!
//! Invariant: nothing in here waits, or knows of nodes, ranges or the network.
//! Invariant: valid SQL that is not implemented is refused with 0A000; nothing is ignored silently.
//! Invariant: the optimizer sees no syntax tree, and the binder no operator.

pub mod binder;
pub mod catalog;
pub mod compile;
pub mod optimizer;
pub mod plan;
pub mod statistics;

pub use quorate_syntax as parser;
