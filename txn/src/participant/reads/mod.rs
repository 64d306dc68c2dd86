//! Reads that take no lock.
//!
//! ```text
//!   at the leader   read.rs (reads and refreshes)   plain_calls.rs (calls of the own gateway that need no waiting)
//!                   confirm.rs (lease or round)   gaps.rs (the absent keys after a miss)   large_values.rs
//!   long reads      reduce.rs (filters and aggregates)   changes.rs (versions between two IDs)
//!   at followers    follower.rs (closed timestamps)   copies.rs (closed timestamps while the range is hardly written)
//! ```

pub(super) mod changes;
pub(super) mod confirm;
pub(super) mod copies;
pub(super) mod follower;
pub(super) mod gaps;
pub(super) mod large_values;
pub(super) mod plain_calls;
pub(super) mod read;
pub(super) mod reduce;
