//! One replica of a range in the store.
//!
//! ```text
//!   state      peer.rs (its raft-rs node)   replica_log.rs   lease.rs   sleep.rs (while the range is idle)
//!   changes    membership.rs   snapshots.rs   splits.rs   merges.rs
//! ```

pub(super) mod lease;
pub(super) mod membership;
pub(super) mod merges;
pub(super) mod peer;
pub(super) mod replica_log;
pub(super) mod sleep;
pub(super) mod snapshots;
pub(super) mod splits;
