//! What a gateway asks of a participant (the leaseholder of a range), and the answers: plain data that crosses the
//! network or a function call. Expected protocol outcomes are replies, not errors.
//!
//! Every request may be lost, duplicated, delayed and reordered. A refused [`Request::CommitOne`],
//! [`Request::CanCommit`] or [`Request::PrepareFast`] stays refused: its reason is permanent (a newer version, a promise
//! under a confirmed leadership), or the attempt has been made ABORTED durably before the refusal is answered.
//!
//! Values travel as [`Blob`], so that a local call hands over the engine's own bytes.

mod blob;
mod changes;
mod locks;
mod merge;
pub use blob::Blob;
pub use changes::{ChangedVersion, ChangesResume, ReadChanges};
pub use locks::{Holding, LockMode, LockWait};
pub use merge::{MergeOffer, MergeProposal};

use crate::lock::{Grant, Own};
use crate::oracle::CommitIds;
use crate::{Attempt, Ballot, ReadSpan, StartId, TxnId};
use bincode::{Decode, Encode};
use quorate_storage::keys::ARBITER_PREFIX;
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::Block;
use quorate_storage::store::Siblings;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, Span};

/// A request to one range.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeRequest {
    /// The range that the router believes holds the keys.
    pub range: RangeId,
    /// Its generation in the router's descriptor.
    pub generation: u64,
    /// What to do.
    pub request: Request,
}

/// The transaction on whose behalf a request is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TxnMeta {
    /// The attempt.
    pub attempt: Attempt,
    /// Its age.
    pub start: StartId,
    /// The ID it reads at.
    pub read_id: TxnId,
}

/// One read of several.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Read {
    /// The value of one key.
    Get {
        /// The key.
        key: Vec<u8>,
    },
    /// Pairs of a span.
    Scan {
        span: Span,
        /// At most so many pairs (0: as many as fit into one reply).
        limit: u64,
        /// Descending order.
        reverse: bool,
    },
}

/// A request's body.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Request {
    /// Reads at `read_id`, promising that no write commits at or below it later. With `lock`, first locks the keys of gets
    /// (also absent ones) and the rows that scans find, then reads the newest state: see [`Reply::Rows`].
    Read {
        meta: TxnMeta,
        reads: Vec<Read>,
        /// Volatile lock.
        lock: Option<(LockMode, LockWait)>,
        /// Whether a locked key may be answered with a version that is proposed and not applied yet.
        speculative: bool,
    },
    /// Drops the volatile locks of an attempt that ends without a commit here; its requests that wait for locks are
    /// answered [`Reply::Aborted`].
    Unlock {
        /// Whose volatile locks in this range to drop (also those it waits for).
        attempt: Attempt,
    },
    /// Refresh: are these spans unchanged by others in `(from, to]`? If so, promise them at `to`. What would take long is
    /// answered in parts: see [`Reply::Unfinished`].
    Refresh {
        meta: TxnMeta,
        /// What was read.
        spans: Vec<ReadSpan>,
        /// Where the reads are valid now.
        from: TxnId,
        /// Where they shall be valid.
        to: TxnId,
        /// Whether the attempt holds intents anywhere (it has been prepared): then it may wait only for intents of
        /// older transactions, or two of them could wait for each other.
        prepared: bool,
    },
    /// Commits a transaction that writes in this range only (path ONE).
    CommitOne(Prepare),
    /// First phase of three-phase commit.
    CanCommit(Prepare),
    /// The only phase of path FAST: votes for a commit at `prepare.commit_id`. Once all participants hold it, the attempt
    /// is committed.
    PrepareFast(Prepare),
    /// Asks for a register and fences lower ballots; NONE becomes ABORTED.
    Inquire {
        /// The participant's record.
        record: RecordKey,
        /// The fence.
        ballot: Ballot,
    },
    /// Second phase, or a terminator's proposal: the attempt shall commit at this ID.
    PreCommit {
        /// The participant's record.
        record: RecordKey,
        /// Whose proposal.
        ballot: Ballot,
        /// The commit ID.
        commit_id: TxnId,
    },
    /// Second phase, or a terminator's proposal: the attempt shall abort.
    PreAbort {
        /// The participant's record.
        record: RecordKey,
        /// Whose proposal.
        ballot: Ballot,
    },
    /// Third phase: intents become versions.
    DoCommit {
        /// The participant's record.
        record: RecordKey,
        /// The commit ID.
        commit_id: TxnId,
    },
    /// The attempt has aborted: intents go.
    DoAbort {
        /// The participant's record.
        record: RecordKey,
    },
    /// The final outcome of a one-range attempt: if no marker exists, writes ABORTED and says so.
    Settle {
        /// The attempt's record.
        record: RecordKey,
    },
    /// A chunk of intents of a transaction too large for one proposal; the record is PENDING until CanCommit, which
    /// carries the last chunk and names all participants. Chunks of one attempt in one range share a `part_key` and
    /// hold disjoint keys; a chunk may be sent again.
    Spill(Prepare),
    /// Cuts the range at `key` (inside it); the part from `key` on becomes range `right`.
    Split {
        /// First key of the new range.
        key: Vec<u8>,
        /// The new range's id, from the directory.
        right: RangeId,
    },
    /// Which of these records, all of committed attempts, need not be asked about ever again: decided and without
    /// intents, or forgotten.
    Ended {
        /// The records.
        records: Vec<RecordKey>,
    },
    /// Closes a commit token, unless an attempt newer than `aborted` has prepared under it; see [`Reply::Token`].
    CloseToken {
        /// Anchor and first attempt of the token.
        record: RecordKey,
        /// The newest attempt of the token that is known to be ABORTED.
        aborted: Attempt,
    },
    // From here on: known since `Feature::LockGrants`.
    /// A [`Request::Read`] that locks, of a transaction that keeps track of its locks. Answered by [`Reply::Locked`].
    Lock {
        meta: TxnMeta,
        reads: Vec<Read>,
        /// Volatile lock.
        lock: (LockMode, LockWait),
        /// As in [`Request::Read`].
        speculative: bool,
        /// Counts the requests for locks of the transaction, so that some of them can be given back.
        order: u32,
        /// What its locks here were called before, if it has any. Are they gone, the answer is [`Reply::LocksLost`].
        held: Option<Grant>,
    },
    /// Gives back the locks that requests of an order in `(after, up_to]` got.
    UnlockSince {
        attempt: Attempt,
        /// See above.
        after: u32,
        /// See above.
        up_to: u32,
    },
    /// A [`Request::CommitOne`] of a transaction that still has these locks; else [`Reply::LocksLost`].
    CommitOneHolding(Prepare, Holding),
    /// A [`Request::PrepareFast`] of the same kind.
    PrepareFastHolding(Prepare, Holding),
    /// Whether the range that has `key` had these locks at some moment after the question: [`Reply::Ok`] or
    /// [`Reply::LocksLost`].
    Holds {
        /// A key of the range.
        key: Vec<u8>,
        /// The locks.
        holding: Holding,
    },
    /// Scans the first part of a span as [`Request::Read`] does, and answers with what a program makes of the pairs (see
    /// [`crate::reduce`]). Known since `Feature::Reductions`.
    Reduce {
        meta: TxnMeta,
        span: Span,
        /// For [`crate::reduce::Reduce::begin`].
        program: Blob,
    },
    // From here on: known since `Feature::LargeWrites`.
    /// As a [`Request::Spill`] without writes, but with a block of keys whose rows come after the vote. The blocks of an attempt
    /// do not overlap.
    Reserve(Prepare, Block),
    /// Rows for keys that a prepared attempt has reserved, always under the same ID. Answered by [`Reply::Ok`],
    /// [`Reply::WriteConflict`], [`Reply::TooMuch`], or the register if that is not PREPARED.
    Fill(RecordKey, NewVersions),
    // From here on: known since `Feature::Changes`.
    /// One page of the versions between two IDs; promises as [`Request::Read`] does. Answered by [`Reply::Changes`].
    Changes(ReadChanges),
    /// Asks how far up to `upto` the changes of these spans are decided. Answered by [`Reply::Frontier`].
    Frontier { spans: Vec<Span>, upto: TxnId },
    /// Raises both floors and deletes all versions of the span, which may be empty. Answered by [`Reply::Ok`], or by [`Reply::Declined`] while a
    /// transaction needs them.
    Discard { span: Span, floor: TxnId },
    // From here on: known since `Feature::Merges`.
    /// As [`Request::Split`], and no merge removes the boundary.
    Pin { key: Vec<u8>, right: RangeId },
    /// Lets merges remove the boundary at `key`, if there is one.
    Unpin { key: Vec<u8> },
    /// Whether the range would absorb its right neighbour: [`Reply::Ok`], [`Reply::Busy`], or [`Reply::Declined`] if it is too large.
    MayAbsorb(MergeProposal),
    /// Absorbs the sealed right neighbour. [`Reply::Ok`] also if that was done before.
    Absorb(MergeOffer),
}

/// Names a participant record: the smallest key of the attempt in the range when it was prepared, and the attempt.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct RecordKey {
    /// A user key, so that the record stays with it over splits.
    pub part_key: Vec<u8>,
    /// The attempt.
    pub attempt: Attempt,
}

impl RecordKey {
    /// Whether it is that of an arbiter: no row lies there.
    pub(crate) fn is_arbiters(&self) -> bool {
        self.part_key.first() == Some(&ARBITER_PREFIX)
    }
}

/// What one participant is asked to prepare (or to commit at once).
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Prepare {
    /// `meta.read_id` is S, where all `reads` are valid that do not say otherwise.
    pub meta: TxnMeta,
    /// This participant's record.
    pub part_key: Vec<u8>,
    /// The commit ID (paths ONE and FAST); 0 in three-phase commit, which learns it later.
    pub commit_id: TxnId,
    /// The writes of this range, ascending by key.
    pub writes: Vec<Write>,
    /// What was read in this range and must still be valid at the commit ID.
    pub reads: Vec<ReadSpan>,
    /// Part keys of every participant of the attempt.
    pub participants: Vec<Vec<u8>>,
    /// Part keys of those whose registers form the deciding quorum of three-phase commit.
    pub acceptors: Vec<Vec<u8>>,
    /// Whether the transaction read in ranges where it does not write (recovery may not commit on its own then).
    pub foreign_reads: bool,
    /// What the transaction knows of the catalog, if another component may choose its commit ID, as long as the catalog has
    /// not changed since: on path ONE, if nothing was read elsewhere, a participant that must refuse the one of the
    /// prepare; in three-phase commit, recovery.
    pub catalog_id: Option<TxnId>,
    /// For the participant of the anchor, in every attempt but the first: the first, which the commit token names.
    pub token: Option<Attempt>,
    /// An earlier attempt of the transaction over the same ranges, with the same writes, that was refused for ever: the vote
    /// ends it in this range, and takes the place of what it holds.
    pub supersedes: Option<Attempt>,
    /// The key of the record that decides this attempt, if it is detached for a later statement (see [`crate::detached`]).
    pub detached: Option<Vec<u8>>,
    /// The votes of all participants, if their ranges lie on the same nodes; set when they are asked for.
    pub siblings: Option<Siblings>,
}

impl Prepare {
    /// The attempts whose latches and intents it need not wait for.
    pub(crate) fn own(&self) -> Own {
        [self.meta.attempt, self.supersedes.unwrap_or(self.meta.attempt)]
    }

    /// Its record of the attempt that it supersedes.
    pub(crate) fn superseded(&self) -> Option<RecordKey> {
        let record = |attempt| RecordKey { part_key: self.part_key.clone(), attempt };
        self.supersedes.map(record)
    }
}

/// One buffered write.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Write {
    /// The key.
    pub key: Vec<u8>,
    /// The new value, `None` to delete.
    pub value: Option<Vec<u8>>,
    /// What must still be the newest version for the write to be right.
    pub base: Base,
}

/// What a write assumes of the version that it replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Base {
    /// Nothing newer than this ID (the S at which the row was read or found absent, or its lock's ID).
    NotAfter(TxnId),
    /// This version, which was read before it was applied.
    Is(TxnId),
    /// Whatever is there (blind write).
    Any,
}

impl Base {
    /// The greatest ID that it accepts.
    pub(crate) fn limit(self) -> u64 {
        match self {
            Base::NotAfter(id) | Base::Is(id) => id.0,
            Base::Any => u64::MAX,
        }
    }

    /// The base that accepts all IDs up to `limit`.
    pub(crate) fn up_to(limit: u64) -> Base {
        if limit == u64::MAX { Base::Any } else { Base::NotAfter(TxnId(limit)) }
    }

    /// Whether a write may replace the version `newest`.
    pub fn accepts(self, newest: TxnId) -> bool {
        match self {
            Base::NotAfter(read) => newest <= read,
            Base::Is(read) => newest == read,
            Base::Any => true,
        }
    }
}

/// The answer to a [`RangeRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Reply {
    /// Answers to a [`Request::Read`], one per read.
    Rows {
        /// One result per read.
        results: Vec<ReadResult>,
        /// Of a locking read only: `Some(n)` if what was read is the state at `n > read_id` instead of at `read_id`.
        /// The gateway moves to a new S >= n, with its earlier reads refreshed there; above n it reads these again.
        newest: Option<TxnId>,
        /// Of a locking read that had to wait only: a commit ID that was drawn for it meanwhile.
        drawn: Option<CommitIds>,
        /// Of a speculative read only: the version that was read, if it is not applied yet. It may never be.
        speculated: Option<TxnId>,
    },
    /// Done; nothing to say.
    Ok,
    /// Committed at this ID.
    Committed {
        /// The commit ID.
        commit_id: TxnId,
        /// Raft index of the entry; 0 if it was so before.
        index: u64,
    },
    /// The register of a participant.
    Register(Register),
    /// A value that was read has been overwritten at this ID: refresh failed.
    ReadInvalid {
        /// The key.
        key: Vec<u8>,
    },
    /// A key to be written has a newer version than its base.
    WriteConflict {
        /// The key.
        key: Vec<u8>,
        /// The newer version's ID.
        newest: TxnId,
    },
    /// Promised to a reader already: come again with an ID above this one.
    NeedHigherId {
        /// Greatest promise met.
        above: TxnId,
    },
    /// The commit replaces more than one entry may. Nothing was done, but a copy of the request may be taken when there is less
    /// to replace: end the attempt, and commit in pieces.
    TooMuch,
    /// The request waited for a lock, and transactions waited for each other: abort and run again.
    Deadlock {
        /// The cycle, starting with the requester: each waited for the next, the last for the first.
        circle: Vec<Attempt>,
    },
    /// `NOWAIT`, or the wait was limited and ran out.
    LockNotAvailable {
        /// The key.
        key: Vec<u8>,
    },
    /// Aborted, durably.
    Aborted,
    /// This node does not lead the range.
    NotLeader {
        /// The current leader, if known.
        leader: Option<NodeId>,
        /// Whether a proposal of this request may still take effect.
        maybe_applied: bool,
    },
    /// This node leads the range but is still starting to serve, or the range is busy with a change of itself: come
    /// again soon. Nothing was done.
    NotReady,
    /// The range is not (any more) what the router thinks.
    EpochMismatch {
        /// Descriptors of what this node holds there now.
        descriptors: Vec<RangeDescriptor>,
    },
    /// The store stopped or a limit was reached, with a message.
    Failed(String),
    /// Old versions are gone up to this ID, and the request needs to see them: never possible again, nothing was done.
    TooOld {
        /// Reads at or above it are possible.
        floor: TxnId,
    },
    /// There is no record of this attempt, and will not be: it is so old that what was decided about it may be
    /// forgotten. The range holds no intent of it.
    Forgotten,
    /// Answers to [`Request::Ended`], in its order.
    Ended(Vec<bool>),
    /// Answer to [`Request::CloseToken`]: the newest attempt that has prepared under the token; `None` if it is closed.
    Token(Option<Attempt>),
    /// Answer to a [`Request::Refresh`]: its spans are unchanged but for these, which have yet to be looked at. Ask again for
    /// them.
    Unfinished {
        /// The rest.
        spans: Vec<ReadSpan>,
    },
    // From here on: known since `Feature::LockGrants`.
    /// Answers to a [`Request::Lock`]: as [`Reply::Rows`].
    Locked {
        /// One result per read.
        results: Vec<ReadResult>,
        /// As in [`Reply::Rows`].
        newest: Option<TxnId>,
        /// As in [`Reply::Rows`].
        drawn: Option<CommitIds>,
        /// As in [`Reply::Rows`].
        speculated: Option<TxnId>,
        /// What the transaction's locks in this range are called; `None` if nothing was locked.
        grant: Option<Grant>,
    },
    /// The range does not have the locks any more that it once granted; nor will it ever have them again.
    LocksLost,
    /// Answer to a [`Request::Reduce`]: one piece.
    Reduced {
        /// What the program made of it.
        output: Blob,
        /// How many pairs it had.
        pairs: u64,
        /// Where the next piece begins, unless this one reaches the end of the span.
        resume: Option<Vec<u8>>,
    },
    /// Answer to a [`Request::Reduce`]: read the span by a plain scan.
    Declined,
    // From here on: known since `Feature::Changes`.
    /// Versions ascending by key and descending by ID, and where the next page begins.
    Changes { versions: Vec<ChangedVersion>, resume: Option<ChangesResume> },
    /// See [`crate::history::Frontier`].
    Frontier { reached: TxnId, prepared: Option<Attempt> },
    /// Answer to a [`Request::MayAbsorb`], or to a [`Request::Split`] soon after a merge: not now. Known since `Feature::Merges`.
    Busy,
}

/// The answer to one [`Read`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ReadResult {
    /// Of a get: the value, if the key exists.
    Value(Option<Blob>),
    /// Of a scan.
    Pairs {
        /// Keys and values, in scan order.
        pairs: Vec<(Blob, Blob)>,
        /// Where to go on if the scan was cut short by a limit of size or work, perhaps before its first pair: the next span.
        resume: Option<Span>,
    },
}

/// State of a participant's register (protocol chapter in [`crate::commit`]).
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Register {
    /// Where it stands.
    pub state: RegisterState,
    /// Highest ballot promised.
    pub promised: Ballot,
    /// Ballot of the accepted value.
    pub accepted: Ballot,
    /// The commit ID, once one is known. PREPARED with a commit ID is a vote on path FAST: it holds for this ID alone.
    pub commit_id: TxnId,
    /// The commit ID must not be below it (readers below it have passed the intents).
    pub min_commit_id: TxnId,
    /// All participants' part keys.
    pub participants: Vec<Vec<u8>>,
    /// The deciding ones.
    pub acceptors: Vec<Vec<u8>>,
    /// See [`Prepare::foreign_reads`].
    pub foreign_reads: bool,
    /// The newest change of the catalog that recovery may commit it after.
    pub catalog_id: TxnId,
    /// See [`Prepare::detached`].
    pub detached: bool,
    /// The reads to refresh if recovery commits.
    pub reads: Box<[ReadSpan]>,
    /// S of the attempt, where all `reads` are valid that do not say otherwise.
    pub read_id: TxnId,
    /// Age of the attempt: recovery waits for the same transactions as its coordinator would, or two of them could wait
    /// for each other.
    pub start: StartId,
    /// Raft index of the entry that made it so, if this request did; else 0.
    pub index: u64,
}

impl Register {
    /// Whether this is a vote on path FAST.
    pub fn is_fast(&self) -> bool {
        self.state == RegisterState::Prepared && self.commit_id > TxnId(0)
    }
}

/// States of a register; it never leaves `Committed` or `Aborted`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum RegisterState {
    /// Never heard of the attempt.
    #[default]
    None,
    /// Intents are being laid in chunks.
    Pending,
    /// Voted yes.
    Prepared,
    /// Accepted a commit.
    PreCommit,
    /// Accepted an abort.
    PreAbort,
    Committed,
    Aborted,
}

impl RegisterState {
    /// Whether the register will never change again.
    pub fn is_decided(self) -> bool {
        matches!(self, RegisterState::Committed | RegisterState::Aborted)
    }
}

#[cfg(test)]
mod tests;
