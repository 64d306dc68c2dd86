//! The participant: the transactional side of a range's leaseholder.
//!
//! One [`Participant`] lives for one range and one Raft term of this node's leadership.
//!
//! ```text
//!  start   leader, first entry of the term applied
//!          └► fresh oracle ID ─► oracle beyond the floor ─► floor entry applied ─► intents indexed ─► ready
//!                                                                                       (before: NotReady)
//!
//!  read    term, generation, bounds ─► read at S allowed? ─► mutex: blocked? no: enter timestamp cache ─► engine
//!  write   mutex: blocked? read above? no: latch ─► validate against the engine ─► propose guards + batch ─► applied
//! ```
//!
//! ```text
//!   life      registry.rs (one per led range)   start.rs   service.rs (dispatch)   split.rs   holding.rs (locks at hand-over)
//!             reclaim.rs (locks after a crash)
//!   merges    seal.rs (the right side)   absorb.rs (the left side)   flushes.rs   pins.rs (boundaries that stay)
//!   state     state.rs (behind the mutex)   admit.rs (go, wait or refuse)   wait.rs   gateways.rs (liveness)
//!   reads     read.rs   locked_read.rs   lock_request.rs   plain.rs (calls of the own gateway that need no waiting)
//!             confirm.rs (lease or round)   ahead.rs (commit IDs for waiters)
//!             reduce.rs (filters and aggregates of long scans)   changes.rs (versions between two IDs)
//!             follower.rs (closed timestamps, under which other replicas read)   large_values.rs
//!             copies.rs (closed timestamps while the range is hardly written)   gaps.rs (the absent keys behind a miss)
//!   commits   commit_one.rs (one range)   prepare.rs (votes)   registers.rs   token.rs   resolve.rs (intents to versions)
//!             reserve.rs (large commits)   atomic.rs (several ranges with one voter)   prepared_locks.rs
//!   to Raft   propose.rs   batcher.rs
//!   upkeep    housekeeping.rs (starts recovery)   collect.rs, horizon.rs (garbage)   memory.rs (one budget)
//!             metering.rs (requests by node, and samples of transactions)
//! ```
//!
//! For example, a transaction reads `k` at S = 10, which puts (`k`, 10) into the timestamp cache. Another then tries to
//! commit `k` at C = 9. That would change what the first has read, so `admit` refuses the ID. At C = 11 the write is admitted,
//! latched and proposed. Until it is applied, a read of `k` at 10 passes the latch and one at 11 waits.
//!
//! A read at S is allowed at once in two cases. Either S is at most the bound of the
//! [lease](quorate_storage::store::Lease), which a quorum of voters has granted to this term and reports with every
//! later vote. Or S is at most `confirmed`: the greatest ID known to be handed out at the start of a round that
//! confirmed this leadership. Every later leader takes as its floor the greatest of three IDs: the bounds that its
//! voters granted, the floor in its log, and an oracle ID drawn after its own first entry, which is above `confirmed`.
//! So it refuses any write that would invalidate the read. In all other cases the read joins the next round, which also
//! asks for a higher bound. A range with one voter needs neither: no other replica can be elected.
//!
//! A read is checked against the lease before it enters the timestamp cache. That order is safe: later leaders refuse by their floor, and
//! this one checks writes against the cache under the same mutex that records the read. It does not matter if the bound
//! is revoked in between, since S had been handed out before.
//!
//! A split is evaluated alone: new requests wait from its evaluation until this replica has applied it, because from
//! its commit on another node may lead the right half, with a floor that knows nothing of bounds granted to the left. A
//! change of members takes the bound away in the store; reads go on by rounds.
//!
//! If a request is cancelled while its entry is in flight, a task finishes it, so that latches are never released
//! before the outcome is known.
//!
//! A contended row is handed on as soon as its next version is proposed: the next waiter is granted the newest value,
//! with an ID that was drawn meanwhile (`ahead`), and commits on top of the unapplied version (`commit_one`). Writers
//! that lock nothing take turns at a key in the order of their IDs.
//!
//! Volatile locks outlive a planned end of the leadership (`holding`), and a crash if they had no rival (`reclaim`). A transaction that
//! has lost some cannot commit.
//!
//! Lock order: inside the participant's mutex only those of [`GatewayTracker`] and of the watched ranges are taken; nothing is awaited and no engine is
//! read under it.
//!
//! Invariant: what a read returned stays the state at its ID: no later write at or below it (floor, timestamp cache).
//! Invariant: a latch, or the proposed version in its place, is held until the entry is applied, or this participant has
//! stopped serving.
//! Invariant: a refused CanCommit has left an ABORTED register behind.

mod absorb;
mod admit;
mod ahead;
mod atomic;
mod batcher;
mod changes;
mod collect;
mod commit_one;
mod confirm;
mod copies;
mod flushes;
mod follower;
mod gaps;
mod gateways;
mod holding;
mod horizon;
mod housekeeping;
mod large_values;
mod lock_request;
mod locked_read;
mod memory;
mod metering;
mod pins;
mod plain;
mod prepare;
mod prepared_locks;
mod propose;
mod read;
mod reclaim;
mod reduce;
mod registers;
mod registry;
mod reserve;
mod resolve;
mod seal;
mod service;
mod split;
mod start;
mod state;
mod token;
mod wait;

pub(crate) use absorb::MergeCalls;
pub(crate) use atomic::{AtomicOutcome, commit_atomically};
pub(crate) use follower::HeldClosedTimestamp;
pub use gateways::{GatewayHeartbeat, GatewayTracker};
pub use horizon::HOLD_LIMIT;
pub(crate) use lock_request::LockRequest;
pub(crate) use reduce::SHORT_WORK;
pub use registry::Participants;
pub use seal::{MergeOutcome, MergeRule};
pub use service::{AttemptResolver, IdSource, Participant, RecoveryOutcome};
pub use start::{ATTEMPT_FLOOR, FLOOR, HISTORY_FLOOR};

#[cfg(test)]
mod tests;
