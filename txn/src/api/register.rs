//! A participant's register, which holds its part in the decision of an attempt.

use crate::{Ballot, ReadSpan, TxnAge, TxnId};
use bincode::{Decode, Encode};

/// State of a participant's register (protocol chapter in [`crate::commit`]).
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ParticipantRegister {
    /// The register's position in the protocol.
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
    /// The acceptors' part keys.
    pub acceptors: Vec<Vec<u8>>,
    /// See [`super::PrepareRequest::foreign_reads`].
    pub foreign_reads: bool,
    /// Recovery may commit the attempt only if the catalog has no change newer than this.
    pub catalog_id: TxnId,
    /// See [`super::PrepareRequest::detached`].
    pub detached: bool,
    /// The reads to refresh if recovery commits.
    pub reads: Box<[ReadSpan]>,
    /// The attempt's S, at which all `reads` are valid unless they carry their own ID.
    pub read_id: TxnId,
    /// Age of the attempt: recovery waits for the same transactions as its coordinator would, or two of them could wait
    /// for each other.
    pub start: TxnAge,
    /// Raft index of the entry that produced this state, if this request proposed it; else 0.
    pub index: u64,
}

impl ParticipantRegister {
    /// Whether this is a vote on path FAST.
    pub fn is_fast(&self) -> bool {
        self.state == RegisterState::Prepared && self.commit_id > TxnId(0)
    }
}

/// States of a register; it never leaves `Committed` or `Aborted`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum RegisterState {
    /// The range has no record of the attempt.
    #[default]
    None,
    /// Intents are being written in chunks.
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
