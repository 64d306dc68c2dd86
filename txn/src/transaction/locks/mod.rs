//! A transaction's row locks, as its gateway knows them.
//!
//! ```text
//!   taking them   constraints.rs (locks of constraints)   postponed.rs (left to the commit, far from the data)
//!   keeping them  grants.rs   reclaim.rs (after the loss of a leader)   release.rs
//! ```

pub(super) mod constraints;
pub(super) mod grants;
pub(super) mod postponed;
pub(super) mod reclaim;
pub(super) mod release;
