//! The words of the transactional map's front: how a transaction begins, what a scan asks, how a commit ended.

use crate::api::{LockMode, LockWait};
use crate::trace::{CommitPath, CommitTrace};
use crate::{StartId, TxnId};
use bytes::Bytes;
use quorate_storage::Span;

/// What a transaction is protected from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Isolation {
    /// Strict serializability: reads are valid at the commit ID, and real time is respected.
    #[default]
    Serializable,
    /// Snapshot isolation (REPEATABLE READ): one S, the first committer wins on written keys.
    Snapshot,
    /// A new S per statement.
    ReadCommitted,
}

/// How transactions that write in several ranges are to be committed. One range decides alone: what writes in no other is
/// committed in one round whatever is chosen, if it is not too large for that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum CommitProtocol {
    /// In one round if nothing speaks against it.
    #[default]
    Auto,
    /// In one round whenever that is possible at all: not if the catalog changes, too much is written, or a transaction that
    /// relies on its row locks needs a second attempt.
    OneRound,
    /// By three-phase commit.
    ThreePhase,
}

/// What a transaction does first: decides how its S is asked for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum First {
    /// It reads, or its first operation is unknown.
    #[default]
    Read,
    /// It writes, and does not queue behind readers.
    Write,
    /// It writes, and is committed right after that: its commit ID is drawn along with S, in one request to the oracle. A
    /// writer that waits long is likely to need another one in the end.
    OnlyWrite,
}

/// How a transaction begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TxnOptions {
    /// Isolation level.
    pub isolation: Isolation,
    /// Refuses writes, and skips the book-keeping that only writers need.
    pub read_only: bool,
    /// What it will do first, as far as that is known.
    pub first: First,
    /// Nothing that it reads, and no error that comes of it, is revealed before it has committed or
    /// [confirmed](super::Transaction::confirm) what it read: so a locked row may be read before it is applied.
    pub speculative: bool,
    /// Age kept from an earlier attempt of the same transaction.
    pub start: Option<StartId>,
}

/// A read of many keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scan {
    pub span: Span,
    /// At most so many pairs.
    pub limit: Option<u64>,
    /// Descending key order.
    pub reverse: bool,
    /// Volatile lock on the rows found.
    pub lock: Option<(LockMode, LockWait)>,
    /// It looks for rows that are to be locked by another read: what it finds need not hold when the transaction commits.
    pub looks_only: bool,
}

impl Scan {
    /// All pairs of `span`, ascending, without locks.
    pub fn all(span: Span) -> Scan {
        Scan { span, limit: None, reverse: false, lock: None, looks_only: false }
    }
}

/// Some pairs of a scan, in scan order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// Keys and values.
    pub pairs: Vec<(Bytes, Bytes)>,
    /// What is left of the span if the page was cut short (by the limit, or by the size of a reply); `None` when the
    /// span is exhausted. A page with `resume` may hold fewer pairs than the limit, but holds at least one.
    pub resume: Option<Span>,
}

/// A position in a transaction's buffered writes, for statements and savepoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    pub(super) writes: u64,
    /// How many statements had said what must stay valid.
    pub(super) promises: usize,
    /// How many requests for locks there had been.
    pub(super) locks: u32,
    /// How many lists of definitions it had relied on.
    pub(super) relied: usize,
}

/// How a transaction was committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// The ID of its writes; `None` if it wrote nothing.
    pub commit_id: Option<TxnId>,
    /// The way taken.
    pub path: CommitPath,
    /// What happened on it.
    pub trace: CommitTrace,
}
