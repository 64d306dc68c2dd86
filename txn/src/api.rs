//! Requests from a gateway to a participant (the leaseholder of a range), and their replies: plain data that crosses
//! the network or a function call. Expected protocol outcomes are replies, not errors.
//!
//! Every request may be lost, duplicated, delayed and reordered. A refused [`Request::CommitOne`],
//! [`Request::CanCommit`] or [`Request::PrepareFast`] stays refused: its reason is permanent (a newer version, a read timestamp
//! under a confirmed leadership), or the attempt has been made ABORTED durably before the refusal is answered.
//!
//! Values travel as [`Blob`], so that a local call hands over the engine's own bytes.

mod blob;
mod changes;
mod closed_timestamp;
mod locks;
mod merge;
mod register;
pub use blob::Blob;
pub use changes::{ChangedVersion, ChangesResumePoint, ReadChanges};
pub use closed_timestamp::ClosedTimestamp;
pub use locks::{ClaimedLock, HeldLocks, LockClaim, LockClass, LockExtent, LockOptions, LockRetention, ReservedSpan};
pub use merge::{MergeOffer, MergeProposal};
pub use quorate_base::{LockMode, LockWait};
pub use register::{ParticipantRegister, RegisterState};

use crate::lock::{GrantId, OwnAttempts};
use crate::oracle::CommitIds;
use crate::{Attempt, Ballot, ReadSpan, TxnAge, TxnId};
use bincode::{Decode, Encode};
use quorate_storage::keys::ARBITER_PREFIX;
use quorate_storage::large_value::LargeValueRef;
use quorate_storage::range::NewVersions;
use quorate_storage::sorted::SortedBlock;
use quorate_storage::store::SiblingTag;
use quorate_storage::{NodeId, RangeDescriptor, RangeId, Span};
use std::time::Duration;

/// Maximum number of reads, and of gaps, in a [`Request::ReadWithGaps`].
pub(crate) const MAX_KEY_GAPS_PER_REQUEST: usize = 8;

/// A request to one range.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RangeRequest {
    /// The range that the router believes holds the keys.
    pub range: RangeId,
    /// The range's generation, according to the router's descriptor.
    pub generation: u64,
    /// The operation to perform.
    pub request: Request,
}

/// The transaction on whose behalf a request is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TxnMeta {
    /// The attempt.
    pub attempt: Attempt,
    /// The transaction's age.
    pub start: TxnAge,
    /// The transaction's S.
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
        /// Maximum number of pairs (0: as many as fit into one reply).
        limit: u64,
        /// Descending order.
        reverse: bool,
    },
}

/// A request's body.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Request {
    /// Reads at `read_id`, and records it so that no write commits at or below it later. With `lock`, first locks the keys of gets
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
        /// The attempt whose locks and lock waits in this range are dropped.
        attempt: Attempt,
    },
    /// Checks that no other transaction changed these spans in `(from, to]`, and if so records them as read at `to`. A long
    /// check is answered in parts: see [`Reply::Unfinished`].
    Refresh {
        meta: TxnMeta,
        /// The spans that were read.
        spans: Vec<ReadSpan>,
        /// The ID at which the reads are known to be valid.
        from: TxnId,
        /// The ID up to which to validate them.
        to: TxnId,
        /// Whether the attempt holds intents anywhere (it has been prepared): then it may wait only for intents of
        /// older transactions, or two of them could wait for each other.
        prepared: bool,
    },
    /// Commits a transaction that writes in this range only (path ONE).
    CommitOne(PrepareRequest),
    /// First phase of three-phase commit.
    CanCommit(PrepareRequest),
    /// The only phase of path FAST: votes for a commit at `prepare.commit_id`. Once all participants hold it, the attempt
    /// is committed.
    PrepareFast(PrepareRequest),
    /// Asks for a register and fences lower ballots; NONE becomes ABORTED.
    Inquire {
        /// The participant's record.
        record: RecordKey,
        /// Proposals with a lower ballot are refused from now on.
        ballot: Ballot,
    },
    /// Second phase, or a terminator's proposal: the attempt shall commit at this ID.
    PreCommit {
        /// The participant's record.
        record: RecordKey,
        /// The proposer's ballot.
        ballot: Ballot,
        /// The commit ID.
        commit_id: TxnId,
    },
    /// Second phase, or a terminator's proposal: the attempt shall abort.
    PreAbort {
        /// The participant's record.
        record: RecordKey,
        /// The proposer's ballot.
        ballot: Ballot,
    },
    /// Third phase: intents become versions.
    DoCommit {
        /// The participant's record.
        record: RecordKey,
        /// The commit ID.
        commit_id: TxnId,
    },
    /// The attempt has aborted: its intents are removed.
    DoAbort {
        /// The participant's record.
        record: RecordKey,
    },
    /// Returns the final outcome of a one-range attempt. If it has no record, writes ABORTED first.
    Settle {
        /// The attempt's record.
        record: RecordKey,
    },
    /// A chunk of intents of a transaction too large for one proposal; the record is PENDING until CanCommit, which
    /// carries the last chunk and names all participants. Chunks of one attempt in one range share a `part_key` and
    /// hold disjoint keys; a chunk may be sent again.
    Spill(PrepareRequest),
    /// Splits the range at `key` (inside it); the part from `key` on becomes range `right`.
    Split {
        /// First key of the new range.
        key: Vec<u8>,
        /// The new range's id, from the directory.
        right: RangeId,
    },
    /// Asks which of these records, all of committed attempts, are finished: decided and without intents, or already
    /// collected. The range will never ask about those again.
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
    /// A locking [`Request::Read`] from a transaction that tracks its locks. Answered by [`Reply::Locked`].
    Lock {
        meta: TxnMeta,
        reads: Vec<Read>,
        /// Volatile lock.
        lock: (LockMode, LockWait),
        /// As in [`Request::Read`].
        speculative: bool,
        /// Sequence number of this lock request in its transaction, so that a subset of the locks can be released.
        order: u32,
        /// The grant of the transaction's earlier locks in this range, if any. If they are lost, the reply is
        /// [`Reply::LocksLost`].
        held: Option<GrantId>,
    },
    /// Releases the locks taken by requests whose `order` is in `(after, up_to]`.
    UnlockSince {
        attempt: Attempt,
        /// Exclusive lower bound of the orders.
        after: u32,
        /// Inclusive upper bound of the orders.
        up_to: u32,
    },
    /// A [`Request::CommitOne`] that fails with [`Reply::LocksLost`] unless the transaction still holds these locks.
    CommitOneHolding(PrepareRequest, HeldLocks),
    /// A [`Request::PrepareFast`] that fails with [`Reply::LocksLost`] unless the transaction still holds these locks.
    PrepareFastHolding(PrepareRequest, HeldLocks),
    /// Checks that the range of `key` still held these locks at some moment after the request was sent. Answered by
    /// [`Reply::Ok`] or [`Reply::LocksLost`].
    Holds {
        /// A key of the range.
        key: Vec<u8>,
        /// The locks.
        holding: HeldLocks,
    },
    /// Scans the first part of a span as [`Request::Read`] does, runs a program over the pairs, and returns its output
    /// (see [`crate::reduce`]). Known since `Feature::Reductions`.
    Reduce {
        meta: TxnMeta,
        span: Span,
        /// For [`crate::reduce::Reducer::begin`].
        program: Blob,
    },
    // From here on: known since `Feature::LargeWrites`.
    /// Like a [`Request::Spill`] without writes, but reserves a block of keys whose rows are sent after the vote. The
    /// blocks of an attempt do not overlap.
    Reserve(PrepareRequest, SortedBlock),
    /// Rows for keys that a prepared attempt has reserved, always under the same ID. Answered by [`Reply::Ok`],
    /// [`Reply::WriteConflict`], [`Reply::TooMuch`], or the register if that is not PREPARED.
    Fill(RecordKey, NewVersions),
    // From here on: known since `Feature::Changes`.
    /// One page of the versions between two IDs; recorded as [`Request::Read`] is. Answered by [`Reply::Changes`].
    Changes(ReadChanges),
    /// Asks how far up to `upto` the changes of these spans are decided. Answered by [`Reply::Frontier`].
    Frontier { spans: Vec<Span>, upto: TxnId },
    /// Raises both floors and deletes all versions of the span, which may be empty. Answered by [`Reply::Ok`], or by [`Reply::Declined`] while a
    /// transaction needs them.
    Discard { span: Span, floor: TxnId },
    // From here on: known since `Feature::Merges`.
    /// Like [`Request::Split`], but also pins the boundary, so that no merge removes it.
    Pin { key: Vec<u8>, right: RangeId },
    /// Lets merges remove the boundary at `key`, if there is one.
    Unpin { key: Vec<u8> },
    /// Whether the range would absorb its right neighbour: [`Reply::Ok`], [`Reply::Busy`], or [`Reply::Declined`] if it is too large.
    MayAbsorb(MergeProposal),
    /// Absorbs the sealed right neighbour. [`Reply::Ok`] also if that was done before.
    Absorb(MergeOffer),
    /// A [`Request::Lock`] with other terms than the ordinary ones. Known since `Feature::LockRules`.
    LockWith {
        meta: TxnMeta,
        reads: Vec<Read>,
        lock: (LockMode, LockWait),
        terms: LockOptions,
        order: u32,
        held: Option<GrantId>,
    },
    /// A [`Request::Reserve`] of a whole span. [`Reply::LockNotAvailable`] names a key in its way, and leaves the attempt alive.
    /// Known since `Feature::ReservedSpans`.
    ReserveSpan(PrepareRequest, ReservedSpan),
    /// Large values of rows that were read at this ID, each with its row's key. [`Reply::Rows`] has the first of them, until it is
    /// full. Known since `Feature::LargeValues`.
    LargeValues(TxnId, Vec<(Vec<u8>, LargeValueRef)>),
    // From here on: known since `Feature::ReclaimedLocks`.
    /// Takes back locks that were lost with their leader, and checks them as [`Request::Holds`] does. Answered by
    /// [`Reply::Reclaimed`] or [`Reply::LocksLost`].
    Reclaim(LockClaim),
    /// Puts off the recovery of a vote while its coordinator waits for others. Unlike [`Request::Settle`], it aborts nothing.
    KeepAlive(RecordKey),
    /// A [`Request::Read`] without locks. Each of `gaps` begins at the key of a get; if that is absent, [`Reply::RowsWithGaps`] says how
    /// much of the span is empty. Known since `Feature::Gaps`.
    ReadWithGaps { meta: TxnMeta, reads: Vec<Read>, gaps: Vec<Span> },
    /// Asks the leader to close the timestamp `meta.read_id`, for all transactions of the sender. Its replica has answered `reads`
    /// since it last asked. Answered by [`Reply::Closed`] or [`Reply::NotClosed`]. Known since `Feature::LocalCopies`.
    CloseTimestamp { meta: TxnMeta, reads: u32 },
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
    /// Whether this is an arbiter's record. No row has such a key.
    pub(crate) fn is_arbiter_record(&self) -> bool {
        self.part_key.first() == Some(&ARBITER_PREFIX)
    }
}

/// One participant's share of a commit, to be prepared or committed at once.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct PrepareRequest {
    /// The transaction. Its `read_id` is S, at which all `reads` are valid unless they carry their own ID.
    pub meta: TxnMeta,
    /// The key of this participant's record.
    pub part_key: Vec<u8>,
    /// The commit ID (paths ONE and FAST); 0 in three-phase commit, which learns it later, and if the participant is to draw it.
    pub commit_id: TxnId,
    /// The writes of this range, ascending by key.
    pub writes: Vec<Write>,
    /// The reads in this range, which must still be valid at the commit ID.
    pub reads: Vec<ReadSpan>,
    /// The part keys (see [`RecordKey`]) of all participants of the attempt.
    pub participants: Vec<Vec<u8>>,
    /// The part keys of the acceptors, whose majority decides a three-phase commit.
    pub acceptors: Vec<Vec<u8>>,
    /// Whether the transaction read in ranges where it does not write (recovery may not commit on its own then).
    pub foreign_reads: bool,
    /// The newest catalog change that the transaction knows of. If set, another component may choose the commit ID,
    /// provided that the catalog has not changed since. On path ONE, if nothing was read elsewhere, that is a
    /// participant that must refuse the proposed ID. In three-phase commit it is recovery.
    pub catalog_id: Option<TxnId>,
    /// The first attempt, which the commit token names. Set only for the anchor's participant, from the second attempt
    /// on.
    pub token: Option<Attempt>,
    /// An earlier, permanently refused attempt of the transaction with the same ranges and writes. This vote aborts it
    /// in this range and takes over its keys.
    pub supersedes: Option<Attempt>,
    /// The key of the record that decides this attempt, if it is detached for a later statement (see [`crate::detached`]).
    pub detached: Option<Vec<u8>>,
    /// Groups the votes of all participants, if their ranges are on the same nodes. Set when the votes are requested.
    pub siblings: Option<SiblingTag>,
}

impl PrepareRequest {
    /// The attempts whose latches and intents do not block this prepare.
    pub(crate) fn own_attempts(&self) -> OwnAttempts {
        [self.meta.attempt, self.supersedes.unwrap_or(self.meta.attempt)]
    }

    /// The key of this participant's record of the superseded attempt.
    pub(crate) fn superseded_record(&self) -> Option<RecordKey> {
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
    /// The condition that the key's newest version must still meet.
    pub base: BaseVersion,
}

/// A write's assumption about the version that it replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum BaseVersion {
    /// Nothing newer than this ID (the S at which the row was read or found absent, or its lock's ID).
    NotAfter(TxnId),
    /// Exactly this version, which was read speculatively, before it was applied.
    Is(TxnId),
    /// Any version (blind write).
    Any,
    /// As `NotAfter`, and no other transaction has a lock of any mode on the key. Known since `Feature::Visits`.
    Unshared(TxnId),
}

impl BaseVersion {
    /// The greatest version ID that this base accepts.
    pub(crate) fn limit(self) -> u64 {
        match self {
            BaseVersion::NotAfter(id) | BaseVersion::Is(id) | BaseVersion::Unshared(id) => id.0,
            BaseVersion::Any => u64::MAX,
        }
    }

    /// The base that accepts all IDs up to `limit`.
    pub(crate) fn up_to(limit: u64) -> BaseVersion {
        if limit == u64::MAX { BaseVersion::Any } else { BaseVersion::NotAfter(TxnId(limit)) }
    }

    /// Whether a write may replace the version `newest`.
    pub fn accepts(self, newest: TxnId) -> bool {
        match self {
            BaseVersion::NotAfter(read) | BaseVersion::Unshared(read) => newest <= read,
            BaseVersion::Is(read) => newest == read,
            BaseVersion::Any => true,
        }
    }
}

/// The answer to a [`RangeRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Reply {
    /// Answers to a [`Request::Read`].
    Rows {
        /// One result per read. Since `Feature::BoundedGets`, they end before the first get for which the reply has no room.
        results: Vec<ReadResult>,
        /// For a locking read: `Some(n)` if the results show the state at `n > read_id` instead of at `read_id`. The
        /// gateway then refreshes its earlier reads to a new S >= n. If that S is above n, it repeats this read.
        newest: Option<TxnId>,
        /// For a locking read that had to wait: a commit ID that was allocated for it meanwhile.
        drawn: Option<CommitIds>,
        /// For a speculative read: the ID of the version read, if that is not applied yet. It may never be applied.
        speculated: Option<TxnId>,
    },
    /// Success, without a result.
    Ok,
    /// Committed at this ID.
    Committed {
        /// The commit ID.
        commit_id: TxnId,
        /// Raft index of the entry; 0 if the attempt was already committed.
        index: u64,
    },
    /// The register of a participant.
    Register(ParticipantRegister),
    /// A key that was read has since been overwritten: the refresh failed.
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
    /// The commit ID is at or below a read timestamp: retry with a higher one.
    NeedHigherId {
        /// The new commit ID must exceed this, the greatest read timestamp found.
        above: TxnId,
    },
    /// The commit replaces more data than one entry may. Nothing was done, but a duplicate of the request could still
    /// succeed later, so abort the attempt and then commit in chunks.
    TooMuch,
    /// The request waited for a lock and was chosen as a deadlock victim: abort and run again.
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
    /// This node leads the range but is not serving yet, or the range itself is being changed: retry soon. Nothing was
    /// done.
    NotReady,
    /// The router's descriptor of the range is out of date.
    EpochMismatch {
        /// The current descriptors of this node's replicas of those keys.
        descriptors: Vec<RangeDescriptor>,
    },
    /// The store stopped or a limit was reached, with a message.
    Failed(String),
    /// The request needs versions that are garbage collected. Nothing was done, and a retry cannot succeed.
    TooOld {
        /// Reads at or above it are possible.
        floor: TxnId,
    },
    /// This attempt has no record and will never get one: it is so old that its outcome may have been collected. The
    /// range holds no intent of it.
    Forgotten,
    /// Answers to [`Request::Ended`], in its order.
    Ended(Vec<bool>),
    /// Answer to [`Request::CloseToken`]: the newest attempt that has prepared under the token; `None` if it is closed.
    Token(Option<Attempt>),
    /// Partial answer to a [`Request::Refresh`]: the spans checked so far are unchanged. Send another refresh for the
    /// rest.
    Unfinished {
        /// The spans that are not checked yet.
        spans: Vec<ReadSpan>,
    },
    // From here on: known since `Feature::LockGrants`.
    /// Answers to a [`Request::Lock`]: as [`Reply::Rows`].
    Locked {
        /// As in [`Reply::Rows`].
        results: Vec<ReadResult>,
        /// As in [`Reply::Rows`].
        newest: Option<TxnId>,
        /// As in [`Reply::Rows`].
        drawn: Option<CommitIds>,
        /// As in [`Reply::Rows`].
        speculated: Option<TxnId>,
        /// The grant that identifies the transaction's locks in this range; `None` if nothing was locked.
        grant: Option<GrantId>,
    },
    /// The range does not know the transaction's grant. Its locks are lost, unless a [`Request::Reclaim`] succeeds.
    LocksLost,
    /// Answer to a [`Request::Reduce`]: one piece.
    Reduced {
        /// The program's output.
        output: Blob,
        /// The number of pairs in the piece.
        pairs: u64,
        /// Where the next piece begins, unless this one reaches the end of the span.
        resume: Option<Vec<u8>>,
    },
    /// Answer to a [`Request::Reduce`]: read the span by a plain scan.
    Declined,
    // From here on: known since `Feature::Changes`.
    /// Versions ascending by key and descending by ID, and where the next page begins.
    Changes { versions: Vec<ChangedVersion>, resume: Option<ChangesResumePoint> },
    /// See [`crate::history::ChangeFrontier`].
    Frontier { reached: TxnId, prepared: Option<Attempt> },
    /// Answer to a [`Request::MayAbsorb`], or to a [`Request::Split`] soon after a merge: try again later. Known since
    /// `Feature::Merges`.
    Busy,
    /// A [`Reply::Locked`] for rows whose former holder may have committed at `after`, which is above S and above `newest`.
    /// Known since `Feature::LockRules`.
    LockedAfter { results: Vec<ReadResult>, newest: Option<TxnId>, grant: Option<GrantId>, after: TxnId },
    /// Answer to a [`Request::Reclaim`]: the new grant of the locks. Known since `Feature::ReclaimedLocks`.
    Reclaimed(GrantId),
    /// Answer to a [`Request::ReadWithGaps`]. Each gap begins at an absent key, and is recorded like the reads; it may be empty.
    RowsWithGaps { results: Vec<ReadResult>, gaps: Vec<Span> },
    /// Answer to a [`Request::CloseTimestamp`].
    Closed(ClosedTimestamp),
    /// Answer to a [`Request::CloseTimestamp`]: read at the leader, and do not ask again for this long.
    NotClosed(Duration),
}

impl Request {
    /// The writes and reads that it brings to be committed or prepared.
    pub(crate) fn prepare(&self) -> Option<&PrepareRequest> {
        match self {
            Request::CommitOne(prepare)
            | Request::CommitOneHolding(prepare, _)
            | Request::CanCommit(prepare)
            | Request::PrepareFast(prepare)
            | Request::PrepareFastHolding(prepare, _)
            | Request::Spill(prepare) => Some(prepare),
            _ => None,
        }
    }
}

impl Reply {
    /// Whether it answers the request, instead of sending it elsewhere or putting it off.
    pub(crate) fn is_leaseholder_answer(&self) -> bool {
        !matches!(self, Reply::NotLeader { .. } | Reply::NotReady | Reply::EpochMismatch { .. })
    }
}

/// The answer to one [`Read`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ReadResult {
    /// The result of a get: the value, if the key exists.
    Value(Option<Blob>),
    /// The result of a scan.
    Pairs {
        /// Keys and values, in scan order.
        pairs: Vec<(Blob, Blob)>,
        /// The rest of the span, if a limit on size or work stopped the scan, perhaps before its first pair.
        resume: Option<Span>,
    },
}

#[cfg(test)]
mod tests;
