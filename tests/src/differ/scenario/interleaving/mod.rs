//! A tester of locks: three sessions take turns over a few rows, through two nodes.
//!
//! ```text
//!   schema.sql  the tables and their invariants     rules.txt   the statements
//!   story       a seed's steps, and scripts         side        the sessions of one server, and their waits
//!   compared    READ COMMITTED beside PostgreSQL    mixed       all levels, held against invariants
//!   outcome     the steps played, and the verdict   run         seeds, restarts, shrinking, and the report
//! ```
//! After each step, every statement has either ended or waits for an idle transaction, as `pg_blocking_pids` tells.
//!
//! ```text
//! target/release/differ interleavings --duration 10m
//! target/release/differ interleavings --quorate "host=127.0.0.1 port=7432 user=root" --seeds 0..50
//! target/release/differ interleavings --script found.sql
//! ```
//!
//! Invariant: a slow statement never counts as waiting.
//! Invariant: a restart is excused only if PostgreSQL answers as Quorate does when it gets the statement after the wait.

mod compared;
mod mixed;
mod outcome;
mod run;
mod side;
mod story;

pub use run::{InterleavingRunner, Report};
pub use story::{RULES, Story};
