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
//!   lifecycle     registry.rs (one per led range)   start.rs   service.rs (dispatch)
//!   state         state.rs (behind the mutex)   admit.rs (go, wait or refuse)   wait.rs   gateways.rs (liveness)
//!   to Raft       propose.rs   batcher.rs
//!   reads/        reads that take no lock, at the leader and at followers
//!   locks/        row locks
//!   commits/      votes, registers and the resolution of intents
//!   boundaries/   splits and merges
//!   upkeep/       recovery, garbage collection and accounts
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

mod admit;
mod batcher;
mod boundaries;
mod commits;
mod gateways;
mod locks;
mod propose;
mod reads;
mod registry;
mod service;
mod start;
mod state;
mod upkeep;
mod wait;

pub(crate) use boundaries::absorb::MergeRpcClient;
pub use boundaries::seal::{MergeConditions, MergeOutcome};
pub(crate) use commits::atomic::{AtomicOutcome, commit_atomically};
pub use gateways::{DEFAULT_DEAD_NODE_TIMEOUT, GatewayHeartbeat, GatewayTracker};
pub(crate) use locks::lock_request::LockRequest;
pub(crate) use reads::follower::HeldClosedTimestamp;
pub(crate) use reads::reduce::LONG_WORK_THRESHOLD;
pub use registry::Participants;
pub use service::{AttemptResolver, IdSource, Participant, RecoveryOutcome};
pub use start::{ATTEMPT_FLOOR_SUFFIX, COMMIT_FLOOR_SUFFIX, HISTORY_FLOOR_SUFFIX};
pub use upkeep::horizon::DEFAULT_HOLD_AGE_LIMIT;

#[cfg(test)]
mod tests;
