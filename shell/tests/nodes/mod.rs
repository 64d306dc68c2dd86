//! Starts the processes of `quorate start` for all tests.
//!
//! | file | the node |
//! |---|---|
//! | `watched.rs` | takes any free ports, and the test reads what it prints |
//! | `restartable.rs` | keeps its ports and its log across restarts, and may run under another program or release |

pub mod restartable;
mod watched;

pub use watched::{WatchedNode, cluster};
