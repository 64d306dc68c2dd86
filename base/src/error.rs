//! The errors of the map, classified by what the caller does next.
//!
//! ```text
//!  Retry             nothing was committed: run the whole transaction again, with the same start id   40001, 40P01
//!  RestartStatement  READ COMMITTED: undo the statement's writes, `restart_statement`, run it again   (never shown)
//!  LockNotAvailable  NOWAIT, or LockTimeout: the statement fails                                      55P03
//!  Unavailable       a range has had no leader for a while; nothing was committed                     58C00
//!   Ambiguous         the commit may or may not have happened, and its range is unreachable            40003
//!  TooOld            the versions that it would read are collected                                    72000
//!  NotYet            a read at an ID that has not been handed out                                     22023
//!  TooLarge          one key or value does not fit into a proposal                                    54000
//!  TooManyRanges     the writes lie in too many ranges                                                54000
//!  OutOfMemory       open transactions have written more than the node has memory for                 53200
//!   DiskFull          no room for the writes, on the replicas or for a spill; nothing was committed    53100
//!  ReadOnly          a write in a read-only transaction                                               25006
//!  Finished          the transaction has ended already: a fault of the caller
//!  Stopped           this node's store stopped; the text says why
//! ```
//! Invariant: `Retry` and `Unavailable` mean that the attempt is not and will never be committed.

use crate::{Attempt, RangeId, TxnId};

/// Why an operation on the map failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Nothing of the attempt was committed; run the whole transaction again (SQLSTATE 40001; 40P01 after a deadlock).
    #[error("could not serialize access: {0}")]
    Retry(RetryReason),
    /// READ COMMITTED met a newer version under a lock that it now holds: undo the statement's writes, call
    /// `Transaction::restart_statement`, run the statement again. Never leaves the session.
    #[error("the statement must run again")]
    RestartStatement,
    /// A lock is held by another transaction, and the caller does not wait (SQLSTATE 55P03).
    #[error("could not obtain lock")]
    LockNotAvailable {
        /// The key.
        key: Vec<u8>,
    },
    /// A lock was waited for longer than the transaction allows (SQLSTATE 55P03).
    #[error("a lock was waited for too long")]
    LockTimeout,
    /// No leader answered for a while; nothing was committed (SQLSTATE 58C00).
    #[error("range {} cannot be reached", .0.map_or_else(|| "of the key".to_owned(), |range| range.to_string()))]
    Unavailable(Option<RangeId>),
    /// The commit may or may not have happened, and the ranges that know are unreachable (SQLSTATE 40003).
    #[error("the outcome of the commit is unknown")]
    Ambiguous,
    /// The versions that the transaction needs are garbage collected; nothing was committed (SQLSTATE 72000).
    #[error("snapshot too old: {read_id} is below {floor}, where the history that is kept begins")]
    TooOld {
        /// The ID at which the transaction reads.
        read_id: TxnId,
        /// The oldest ID that is still readable.
        floor: TxnId,
    },
    /// A read in the future (SQLSTATE 22023).
    #[error("transaction ID {read_id} has not been handed out yet; the newest is {newest}")]
    NotYet {
        /// The requested read ID.
        read_id: TxnId,
        /// The largest ID handed out.
        newest: TxnId,
    },
    /// A key, or a key with its value, exceeds the size limit (SQLSTATE 54000).
    #[error("{what} takes {size} bytes; the limit is {limit}")]
    TooLarge {
        /// Names the part that is too large.
        what: &'static str,
        /// The actual size in bytes.
        size: usize,
        /// Bytes allowed.
        limit: usize,
    },
    /// One transaction writes in more ranges than a commit can hold together (SQLSTATE 54000).
    #[error("the transaction writes in {ranges} ranges; the limit is {limit}")]
    TooManyRanges { ranges: usize, limit: usize },
    /// The writes of this node's open transactions take more memory than there is for them (SQLSTATE 53200).
    #[error("the writes of open transactions take more than {limit} bytes of memory")]
    OutOfMemory {
        /// Bytes allowed.
        limit: u64,
    },
    /// The disks of the replicas are full, or a large transaction cannot spill its writes (SQLSTATE 53100).
    #[error("{0}")]
    DiskFull(String),
    /// A write in a transaction that was begun read-only (SQLSTATE 25006).
    #[error("cannot write in a read-only transaction")]
    ReadOnly,
    /// The transaction has been committed or rolled back already.
    #[error("the transaction has ended")]
    Finished,
    /// The store stopped, or an answer made no sense.
    #[error("{0}")]
    Stopped(String),
}

/// The reason, usually another transaction, why this attempt could not commit.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RetryReason {
    /// Another transaction changed something in the catalog that this attempt relies on.
    #[error("a table that this transaction has used was changed")]
    CatalogChanged,
    /// Another transaction overwrote something that this attempt had read.
    #[error("a value read by this transaction was changed by another one")]
    ReadConflict,
    /// Another transaction wrote, at `newest`, a key that this attempt writes (or locks, at snapshot isolation).
    #[error("could not serialize access due to concurrent update")]
    WriteConflict {
        /// The newer version.
        newest: TxnId,
    },
    /// This attempt was the victim of a cycle of lock waits (SQLSTATE 40P01).
    #[error("deadlock detected")]
    Deadlock {
        /// The cycle, starting with this attempt: each waited for the next, the last for the first.
        circle: Vec<Attempt>,
    },
    /// A range lost its leader, and with it a lock of this attempt; another transaction may hold the lock by now.
    #[error("a lock of this transaction was lost with the node that kept it")]
    LocksLost,
    /// The attempt was aborted by recovery, or by a reader that waited for too long.
    #[error("the attempt was aborted before it could be decided")]
    Aborted,
    /// No other transaction is to blame: a range did not vote in time.
    #[error("a range was too slow, or had no leader")]
    TimedOut,
}

impl Error {
    /// Whether the whole transaction may simply be run again.
    pub fn is_retryable(&self) -> bool {
        matches!(self, Error::Retry(_))
    }
}

/// The result of an operation on the map.
pub type Result<T, E = Error> = std::result::Result<T, E>;
