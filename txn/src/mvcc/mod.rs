//! Versions: what a read at an ID sees, and what a commit writes.
//!
//! ```text
//!            Data                      History
//!  key a     a -> 70 | "a3"            a·!40 -> "a2"    a·!12 -> "a1"
//!  key b     b -> 55 | tombstone       b·!20 -> "b1"
//!
//!  read at 50:   a -> "a2"   b -> "b1"          read at 60:   a -> "a2"   b -> absent
//! ```
//! The newest version lies under the plain key with its ID in front, so that reading current data is one exact get and
//! never steps over old versions. A commit replaces it and moves it to History in the same batch; a reader that finds
//! a version above its ID in Data therefore finds the one it wants in History, whatever happens in between.
//!
//! Intents have a keyspace of their own. A large commit writes its versions before it is decided, under keys that it has
//! reserved. Until such an attempt is cleaned up, reads apply its outcome themselves (`unresolved.rs`).
//!
//! Old versions, and tombstones that are the newest version for long, are garbage once no transaction may read so far back.
//! Until then they can also be read as changes (`changes.rs`). A scan tells the engine which tombstones it needs, and the
//! engine seeks over long runs of the others ([`quorate_storage::Engine::scan_live`]). The pieces of a transaction's record are
//! versions that only the read of changes shows (`piece.rs`).
//!
//! Invariant: a key that ever had a version has one in Data (a tombstone after a delete, until that is garbage).
//! Invariant: Data holds the greatest ID of a key; History holds the others, and all pieces.

mod changes;
mod collect;
pub mod piece;
mod read;
mod unresolved;
mod version;
mod walk;
mod write;

pub use changes::ChangePage;
pub use collect::{Garbage, GarbageSweep};
pub use read::{ChangeSearchResult, KeyReader, MvccReader, ScanLimits, ScanResult, newest};
pub use unresolved::UnresolvedAttempts;
pub use version::{Version, decode_history, decode_newest, encode_newest, history_id, is_version, newest_id, push_row};
pub use walk::VersionIter;
pub use write::EntryBatch;

#[cfg(test)]
mod tests;
