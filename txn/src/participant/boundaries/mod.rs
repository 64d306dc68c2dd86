//! Changes of a range's boundaries.
//!
//! ```text
//!   splits   split.rs
//!   merges   seal.rs (the right side)   absorb.rs (the left side)   flushes.rs   pins.rs (boundaries that stay)
//! ```

pub(super) mod absorb;
pub(super) mod flushes;
pub(super) mod pins;
pub(super) mod seal;
pub(super) mod split;
