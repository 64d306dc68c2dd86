//! Reads history as a sequence of changes, and retains it with holds. Backups, the change feed and undo are built on
//! these.
//!
//! ```text
//!        collected        horizon      hold "cursor:a"         retention            now
//!   ─────────────────────────┼───────────────┼─────────────────────┼─────────────────►  IDs
//!                                            └──── changes (after, upto] ────┘
//! ```
//! | file | what it does |
//! |---|---|
//! | `scan.rs` | the versions of an interval in the order of their keys; the frontier |
//! | `ordered.rs` | the versions of an interval in commit order, in bounded memory |
//! | `holds.rs` | named IDs from which history is kept, and the horizon |
//! | `age.rs` | the ID that is certain to have an age; collects by it while a process is young |
//! | `upkeep.rs` | raises the horizon; discards spans below it |
//!
//! The changes are the versions that MVCC keeps anyway, and on request the [records](crate::Transaction::record_operation) that some
//! transactions commit with them. All of it needs
//! [`Feature::Changes`](quorate_storage::Feature::Changes), except the horizon, which is an ordinary row.
//!
//! Invariant: an interval that was read stays as it was read: no later commit lands inside it.
//! Invariant: a read of changes is complete, or fails with [`Error::TooOld`](crate::Error::TooOld).
//! Invariant: no range raises its history floor above the horizon, and the horizon passes no hold within the limit.

mod age;
pub mod holds;
mod ordered;
mod scan;
mod upkeep;

pub use crate::oracle::TimeMarks;
pub use ordered::OrderedChanges;
pub use scan::{ChangeFrontier, ChangeInterval, ChangeScan, KeyChange};
