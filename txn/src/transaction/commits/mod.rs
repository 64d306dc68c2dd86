//! The gateway's steps of a commit.
//!
//! ```text
//!   every commit   commit.rs   by_range.rs (writes and reads of each range)   path.rs (one entry, one round or three phases)
//!   large ones     large.rs   reserver.rs   window.rs   progress.rs   turns.rs (many at once)
//!   prepared ones  detached.rs
//!   of a session   running.rs (a commit that a task can finish)
//!   full disks     disk_space.rs   replaced_bytes.rs
//! ```

pub(super) mod by_range;
pub(super) mod commit;
pub(super) mod detached;
pub(super) mod disk_space;
pub(super) mod large;
pub(super) mod path;
pub(super) mod progress;
mod replaced_bytes;
pub(super) mod reserver;
pub(super) mod running;
pub(super) mod turns;
pub(super) mod window;
