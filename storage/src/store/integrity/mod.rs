//! Detects lost and damaged data.
//!
//! ```text
//!   old copies   boots.rs (the history of a log)   positions.rs (kept in the log, sent to peers)
//!   damage       damage.rs (replicas whose tables cannot be read)   checksum.rs (views for comparing replicas)
//! ```

pub(super) mod boots;
pub(super) mod checksum;
pub(super) mod damage;
pub(super) mod positions;
