//! Properties of expressions and trees.
//!
//! ```text
//!   meaning   collation.rs   equality.rs   implication.rs   pattern.rs (its prefix)
//!             safety.rs (where it may be evaluated)   volatility.rs
//!   size      copy.rs (the memory of copies)   height.rs (the stack that a plan needs)
//! ```

pub mod collation;
pub(super) mod copy;
pub(super) mod equality;
pub mod height;
pub mod implication;
pub(crate) mod pattern;
pub(crate) mod safety;
pub(super) mod volatility;
