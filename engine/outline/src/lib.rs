//! Outlining: one copy of code that the compiler would otherwise generate again for each of its users.
//!
//! ```text
//!   sort.rs    one sort for all types and orders
//!   drop.rs    one destructor of a large type for all crates
//! ```
//! Both save build time and machine code, at the price of calls that are not inlined.
//!
//! Invariant: a sort gives the same order as the stable sort of the standard library.
//! Invariant: nothing is allocated for an outlined value, or for the sort of a short slice.
//! Invariant: this crate has no dependencies, so every other crate may use it.

#![warn(missing_docs)]

mod drop;
mod sort;

pub use drop::OutlinedDrop;
pub use sort::IndirectSort;
