//! The messages of PostgreSQL's logical replication, for both of its ends.
//!
//! ```text
//!   CopyData, sender to consumer   WalSenderMessage::Data ─► one Message of pgoutput
//!                                  WalSenderMessage::Keepalive
//!   CopyData, consumer to sender   StandbyStatus
//! ```
//! Times are microseconds since 2000-01-01 UTC. Transactions that are streamed before their commit, or in two phases, are
//! not covered: a sender sends those only on request.
//!
//! Invariant: decoding never panics, and allocates in proportion to its input.
//! Invariant: decoding what was encoded gives the same message.

mod lsn;
mod pgoutput;
mod reader;
mod stream;
#[cfg(test)]
mod tests;

pub use lsn::Lsn;
pub use pgoutput::{Change, Column, Datum, Message, OldRow, Relation, ReplicaIdentity, Tuple};
pub use reader::MalformedMessage;
pub use stream::{StandbyStatus, WalSenderMessage};
