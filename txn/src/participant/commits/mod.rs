//! The participant's steps of a commit.
//!
//! ```text
//!   in one entry    commit_one.rs (one range)   atomic.rs (several ranges with one voter)
//!   with votes      prepare.rs (votes)   registers.rs (their state)   resolve.rs (intents to versions)
//!   beside them     reserve.rs (large commits)   token.rs (the outcome for a client that has lost the answer)
//! ```

pub(super) mod atomic;
pub(super) mod commit_one;
pub(super) mod prepare;
pub(super) mod registers;
pub(super) mod reserve;
pub(super) mod resolve;
pub(super) mod token;
