//! Written rows as keys and values.
//!
//! ```text
//!   rows      layout.rs   large_values.rs   stamp.rs (`xmin`)   newer_values.rs (refused beside older nodes)
//!   indexes   inverted.rs   notes.rs (vector indexes)
//!   savings   carried.rs (the large values that need not be read)   copied.rs (the columns that need not be decoded)
//! ```

pub(super) mod carried;
pub(super) mod copied;
pub(crate) mod inverted;
pub(super) mod large_values;
pub(crate) mod layout;
pub(super) mod newer_values;
pub(super) mod notes;
pub(super) mod stamp;
