//! Vectors of floats: their stored form, the distances between them, and the arithmetic of their index.
//!
//! ```text
//!   element.rs    floats of 32 and 16 bits as bytes that sort
//!   distance.rs   sums over two vectors, on the processor's vector instructions
//!   sketch.rs     a vector rotated, and rounded to a byte or two for each component
//!   quantize.rs   two bits for each component of a sketch less its centroid, and the bounds of distances that they give
//!   cluster.rs    the steps of k-means
//! ```
//! The crate knows no SQL: limits and errors belong to its callers.
//!
//! Invariant: stored vectors sort as bytes the way they sort element by element, and are equal exactly if their bytes are.
//! Invariant: a distance has the same bits on every processor, so that all nodes put rows into the same order.
//! Invariant: so have a sketch and a code, so that any node can check an index.
//! Invariant: no bytes cause a panic.

mod cluster;
mod distance;
mod element;
mod quantize;
mod sketch;

pub use cluster::{mean, nearest, split_by_two_means, squared_distances};
pub use distance::{DistanceMetric, QueryVector};
pub use element::Precision;
pub use quantize::{IndexSearchQuery, QuantizedQuery, code_bytes, encode_residual};
pub use sketch::{QuantizedVector, RotatedVector};

/// The version of sketches and codes. An index that was built with another is not used.
pub const INDEX_VERSION: u32 = 1;
