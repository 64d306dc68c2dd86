//! A leaseholder's in-memory state about the readers and writers of its range: events in, decisions out.
//!
//! ```text
//!  timestamps   span or key -> greatest ID of a read            a writer needs C above it
//!  latches      key -> write in flight, readable below          until the entry is applied
//!  intents      key -> prepared attempt, readable below         until the key is resolved; also in the engine
//!  locks        key -> holders and queue (four modes)           until the transaction ends; only here, but handed on
//!  former       key -> commit ID of its last holder             the next holder needs C above it
//!  recent       key -> newest commit ID                         answers "changed since?" without the engine
//!  unclaimed    key -> its users since the last leader's crash  until that leader's holders have ended
//! ```
//! The gateway lists the locks of a transaction too (`taken`), to reclaim them from the next leader.
//!
//! Readers take no latch: a read at S enters the timestamp cache, after which no write can commit at or below S, and needs to
//! wait only for a write at or below S that is in flight at that moment (a latch or an intent).
//!
//! A blocked request holds a [`WaitTicket`], which the table later reports as woken. The request then starts over, except
//! for volatile locks, which are granted to the requests in their queue.
//!
//! Invariant: a read enters the cache and a write takes its latches under one mutex hold of the participant each, so
//! that of every two one sees the other.
//! Invariant: losing all of this invalidates no read: the next leader's floor is above every read timestamp of this one.

mod former;
mod intent;
mod keys;
mod latch;
mod pinned;
mod queue;
mod recent;
mod reservation;
mod taken;
mod timestamp_cache;
mod unclaimed;
mod volatile;

use crate::Attempt;
use bincode::{Decode, Encode};
use quorate_storage::Span;
use std::ops::Bound;

pub use former::FormerHolderCommitIds;
pub use intent::{HolderId, IntentHolder, IntentTable};
pub use keys::KeySet;
pub(crate) use latch::MIN_BLOCK_COMMIT_KEYS;
pub use latch::{Latch, LatchTable, MIN_BLOCK_LATCH_KEYS, ProposedVersion};
pub use pinned::PinnedLocks;
pub use queue::LockSpec;
pub use recent::{RecentWrites, SpanChangeStatus};
pub use reservation::Reservation;
pub use taken::TakenLocks;
pub use timestamp_cache::{ReadTimestamp, TimestampCache};
pub use unclaimed::{LiveGrants, LockOrWrite, ReclaimEvidence};
pub use volatile::{GrantId, LockOwner, LockTable, TransferredLocks, WakeReason};

/// Bounds for a map by key.
pub type KeyRange<'a> = (Bound<&'a [u8]>, Bound<&'a [u8]>);

/// Whether a key belongs to a table, and not to the catalog or a named lock.
pub fn is_table_key(key: &[u8]) -> bool {
    key.first() >= Some(&quorate_storage::keys::USER_PREFIX)
}

/// The bounds of one key.
pub fn point(key: &[u8]) -> KeyRange<'_> {
    (Bound::Included(key), Bound::Included(key))
}

/// The bounds of `span`; an inverted span is empty.
pub fn bounds(span: &Span) -> KeyRange<'_> {
    let (start, end) = (span.start.as_slice(), span.end.as_slice());
    (Bound::Included(start), Bound::Excluded(end.max(start)))
}

/// The attempts whose latches and intents do not block a request: its own and the one that it supersedes. If it
/// supersedes none, both are its own.
pub type OwnAttempts = [Attempt; 2];

/// Names a request that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct WaitTicket(pub u64);
