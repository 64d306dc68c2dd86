//! A transaction's reads.
//!
//! ```text
//!   requests       read.rs   get_many.rs (many keys)   scan_many.rs (many spans)   reduce.rs (filters at the leaseholder)
//!                  large_values.rs   speculation.rs (a locked row before it is applied)
//!   without them   row_cache.rs (rows read before)   gaps.rs (absent keys)   follower_reads.rs, copies.rs (the gateway's own replicas)
//!   validation     read_set.rs   validated.rs (below SERIALIZABLE)   recheck.rs (reads that are taken back)
//! ```

pub(super) mod copies;
pub(super) mod follower_reads;
pub(super) mod gaps;
pub(super) mod get_many;
pub(super) mod large_values;
pub(super) mod read;
pub(super) mod read_set;
pub(super) mod recheck;
pub(super) mod reduce;
pub(super) mod row_cache;
pub(super) mod scan_many;
pub(super) mod speculation;
pub(super) mod validated;
