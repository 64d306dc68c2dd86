//! Written rows as keys and values, beyond the plain ones of `layout`.
//!
//! ```text
//!   rows      large_values.rs   stamp.rs (`xmin`)   newer_values.rs (refused beside older nodes)
//!   indexes   computed.rs (predicates and expressions)   inverted.rs   notes.rs (vector indexes)
//! ```

mod computed;
pub(crate) mod inverted;
pub(super) mod large_values;
pub(super) mod newer_values;
pub(super) mod notes;
pub(super) mod stamp;
