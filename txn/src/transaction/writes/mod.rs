//! A transaction's buffered writes.
//!
//! ```text
//!   one by one   overlay.rs (laid over its reads)   journal.rs (the newest, in order of arrival)
//!   in bulk      batch.rs   spilled.rs, runs.rs (sorted blocks, in memory or on disk)
//!   accounts     memory.rs
//! ```

pub(super) mod batch;
pub(super) mod journal;
pub(super) mod memory;
pub(super) mod overlay;
pub(super) mod runs;
pub(super) mod spilled;
