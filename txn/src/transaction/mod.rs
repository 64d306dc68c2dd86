//! The gateway's side of a transaction: reads at S, buffered writes, commit.
//!
//! ```text
//!   begin       S := oracle                                      attempt := (gateway, incarnation, counter)
//!   get, scan   stored state at S, under the overlay of buffered writes; noted in the read set; a row that was read alone
//!               is not asked for again at the same S, nor is the absent neighbour of inserted keys (`gaps`)
//!   lock        granted on a version newer than S: earlier reads are refreshed and S moves up (SERIALIZABLE),
//!               or the transaction gives up (snapshot), or the statement starts again (READ COMMITTED)
//!    put         into the overlay (`journal`); many at once (`batch`) into sorted blocks (`spilled`), on disk if large
//!   commit      nothing written: done.   one range: C := oracle, CommitOne.   several: PrepareFast at C, or three-phase
//!               commit (by ranges: `cut`; which way and why: `path`; much in one range: `large`, `window`, `progress`)
//! ```
//! The checks at commit:
//!
//! ```text
//!                    reads valid at C                       writes
//!   SERIALIZABLE     all                                    what was read before being written: unchanged since S
//!   snapshot         those that must stay valid             nothing newer than S (the first committer wins)
//!   READ COMMITTED   those that must stay valid             nothing newer than the S of the statement that wrote
//! ```
//! S may travel with the first request (`deferred`). Far from a leader, the own replica answers reads (`nearby`),
//! and a lone call leaves its locks to the commit (`postponed`). On a local network it answers for hardly written ranges (`copies`).
//!
//! A begin, a read or the end of a reader that needs no waiting is a plain call, and makes no future (`plain`).
//!
//! A statement reads the state in which it began (`statement`). Some of its reads must stay valid after S has moved on (`validated`).
//!
//! A long scan may be filtered and aggregated by the leaseholders (`reduce`). Many short ones share their requests (`scan_many`).
//! The values of many keys come in parts of a bounded size (`get_many`). Large values are attached last (`large_values`).
//!
//! A row that many lock one after the other may be read before it is applied (`speculation`).
//!
//! Constraints wait for the writers that they depend on, or yield to them at the commit (`constraint_locks`).
//!
//! A session may lock names beside rows (`named`); its transactions may begin at a given S, or move to a fresh one (`snapshot`).
//!
//! A commit may carry a record for the readers of changes (`recording`).
//!
//! `detach` stops after the votes and leaves the rest to any session that knows the name (`detached`).
//!
//! The writes, and at SERIALIZABLE all reads, are validated again at commit regardless of locks. Still, a lock excludes
//! others until the transaction ends (`grants`): a transaction that has lost a lock with its leader claims it from the next one when it
//! locks again in that range or commits (`reclaim`), and fails if that refuses ([`RetryReason::LocksLost`](crate::RetryReason::LocksLost)).
//!
//! Invariant: [`Error::Retry`](crate::Error::Retry) is returned only when the attempt is not and will never be
//! committed; a commit whose outcome cannot be learned is [`Error::Ambiguous`](crate::Error::Ambiguous).
//! Invariant: an attempt commits once: a commit that must be resent with other contents is a new attempt, after the old
//! one was made ABORTED.

mod batch;
mod catalog;
mod client;
mod commit;
mod constraint_locks;
mod copies;
mod cut;
mod deferred;
mod detached;
mod gaps;
mod get_many;
mod grants;
mod handle;
mod journal;
mod known;
mod large;
mod large_values;
mod memory;
mod named;
mod nearby;
mod observer;
mod options;
mod overlay;
mod path;
mod plain;
mod postponed;
mod progress;
mod read;
mod reads;
mod recheck;
mod reclaim;
mod recording;
mod reduce;
mod release;
mod request;
mod reserver;
mod runs;
mod scan_many;
mod snapshot;
mod speculation;
mod spilled;
mod statement;
mod validated;
mod window;

pub use batch::WriteBatch;
pub use catalog::{CatalogDependency, CatalogUse};
pub use client::{Client, ClientSetup, WRITE_MEMORY};
pub use constraint_locks::NewestValues;
pub use cut::MAX_WRITE_BYTES;
pub use detached::{DetachOutcome, FinishOutcome};
pub use get_many::PART_BYTES;
pub use handle::Transaction;
pub use large_values::INLINE_ROW_SIZE;
pub(crate) use large_values::{fitting, lacking_bytes};
pub use named::{Barrier, Gate, LockScope, LockSharing, NamedLockRequest, SessionLocks};
pub(crate) use named::{ClosedGates, PassedGates, WaitingHolders};
pub use nearby::CATALOG_TRUSTED;
pub use observer::{ObservedRead, ObservedTransaction, TransactionEnd, TransactionObserver};
pub use options::{CommitProtocol, Committed, FirstOperation, Isolation, Page, Scan, TxnOptions, WriteMark};
pub use progress::CommitProgress;
pub use recheck::SavedReads;
pub use recording::RecordEntry;
pub use reduce::{ReducedScan, ReducedStep};
pub use scan_many::ReadRequestCount;
pub use snapshot::UnvalidatedGuard;
pub use statement::{SnapshotReader, StatementSnapshot};

#[cfg(test)]
mod tests;
