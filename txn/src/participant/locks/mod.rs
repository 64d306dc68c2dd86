//! Row locks at the leaseholder.
//!
//! ```text
//!   taking them     locked_read.rs   lock_request.rs   preallocated_ids.rs (commit IDs for waiters)
//!   keeping them    handover.rs (over a change of leader)   reclaim.rs (over a crash)
//!                   prepared_locks.rs (of prepared transactions)
//! ```

pub(super) mod handover;
pub(super) mod lock_request;
pub(super) mod locked_read;
pub(super) mod preallocated_ids;
pub(super) mod prepared_locks;
pub(super) mod reclaim;
