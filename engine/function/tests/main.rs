//! Tests of the parts that SQL scripts reach poorly. As unit tests, they would make cargo compile the crate twice.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

mod aggregate;
mod refused;
mod regexes;
mod series;
