//! The way of raft-committed entries into the engine.
//!
//! ```text
//!   entries    queue.rs (from the Raft loop)   applier.rs   batch.rs   checkpoint.rs (log truncation)
//!   replicas   lifecycle.rs (create, install, destroy)   background.rs (the slow parts of that)
//! ```

pub(super) mod applier;
pub(super) mod background;
pub(super) mod batch;
pub(super) mod checkpoint;
pub(super) mod lifecycle;
pub(super) mod queue;
