//! Vectors of floats: their stored form, and the distances between them.
//!
//! ```text
//!   element.rs    floats of 32 and 16 bits as bytes that sort
//!   distance.rs   sums over two vectors, on the processor's vector instructions
//! ```
//! The crate knows no SQL: limits and errors belong to its callers.
//!
//! Invariant: stored vectors sort as bytes the way they sort element by element, and are equal exactly if their bytes are.
//! Invariant: a distance has the same bits on every processor, so that all nodes put rows into the same order.
//! Invariant: no bytes cause a panic.

mod distance;
mod element;

pub use distance::{Metric, Query};
pub use element::Precision;
