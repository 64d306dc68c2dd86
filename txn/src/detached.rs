//! The record of a detached transaction: prepared under a name, to be committed or rolled back later, by any session.
//!
//! It is an ordinary key of the map, written by ordinary transactions, so it is replicated, serializable, and seen from
//! all nodes. It is the one place where the attempt is decided; the registers of the participants follow it.
//!
//! ```text
//!            insert                all voted, reads hold at C              COMMIT              all acknowledged
//!   (none) ─────────► Preparing ─────────────────────────────► Prepared(C) ────────► Committing(C) ────────► (none)
//!                         │ it failed, or is silent                │ ROLLBACK
//!                         └──────────► (none)                      └──────────► (none)
//! ```
//! Deleting the record is the decision to abort: it is written before any participant is asked to prepare, so an attempt
//! without a record that is not decided everywhere will never be committed, and its name is free at once. (A state
//! "rolling back" would need a clean-up of its own.)
//!
//! The participants keep the record's key in their plans, and read the record when the coordinator is silent. While the
//! attempt is prepared the record gives no outcome, for as long as the client likes.
//!
//! Invariant: `Committing` follows `Prepared` at the same C, and nothing else; it is removed only when every participant has
//! acknowledged the commit.
//! Invariant: PreCommit is proposed for a detached attempt only at the C of a record in `Committing`.

use crate::commit::ProposedValue;
use crate::{Attempt, ObjectLockGate, TxnId};
use bincode::{Decode, Encode};
use quorate_storage::{Error, codec};

/// The encoding of an empty list of gates. It is left out, which gives the form that earlier releases know.
const EMPTY_GATE_LIST_ENCODING: [u8; 8] = [0; 8];

/// The progress of a detached attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum DetachedStage {
    /// Its participants are being asked for their votes.
    Preparing,
    /// It can be committed at this ID, whatever happens.
    Prepared(TxnId),
    /// It is committed at this ID; not all participants know.
    Committing(TxnId),
}

/// The record of a detached transaction. It does not contain the transaction's name, which is in its key.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DetachedRecord {
    /// The attempt.
    pub attempt: Attempt,
    /// The attempt's progress.
    pub stage: DetachedStage,
    /// Part keys of all participants; none if nothing was written.
    pub participants: Vec<Vec<u8>>,
    /// Part keys of the acceptors.
    pub acceptors: Vec<Vec<u8>>,
    /// Opaque data of the layer above.
    pub about: Vec<u8>,
    /// The gates that it stays inside of; none before `Feature::LockRules`.
    pub gates: Vec<ObjectLockGate>,
}

/// The instruction that a record gives about an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetachedDecision {
    /// No outcome yet: a client has still to decide.
    Wait,
    /// The record will either become `Prepared` or be deleted; only a transaction on the record can settle which.
    Open,
    Is(ProposedValue),
}

impl DetachedRecord {
    /// Serializes the record.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = codec::encode(self);
        if self.gates.is_empty() {
            bytes.truncate(bytes.len() - EMPTY_GATE_LIST_ENCODING.len());
        }
        bytes
    }

    /// Parses a record.
    ///
    /// # Errors
    /// The bytes are not a valid record.
    pub fn decode(bytes: &[u8]) -> Result<DetachedRecord, Error> {
        codec::decode(bytes).or_else(|_| codec::decode(&[bytes, &EMPTY_GATE_LIST_ENCODING].concat()))
    }
}

/// Interprets the record stored under an attempt's name for that attempt.
pub fn verdict(record: Option<&DetachedRecord>, attempt: Attempt) -> DetachedDecision {
    match record.filter(|detached| detached.attempt == attempt).map(|detached| detached.stage) {
        None => DetachedDecision::Is(ProposedValue::Abort),
        Some(DetachedStage::Preparing) => DetachedDecision::Open,
        Some(DetachedStage::Prepared(_)) => DetachedDecision::Wait,
        Some(DetachedStage::Committing(commit_id)) => DetachedDecision::Is(ProposedValue::Commit(commit_id)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_says_what_becomes_of_its_own_attempt_and_that_others_are_aborted() {
        let attempt = |counter| Attempt { gateway: 1, incarnation: 2, counter, birth: TxnId(1) };
        let detached = |stage| DetachedRecord {
            attempt: attempt(7),
            stage,
            participants: vec![vec![1], vec![2]],
            acceptors: vec![vec![1]],
            about: b"who".to_vec(),
            gates: Vec::new(),
        };
        let prepared = detached(DetachedStage::Prepared(TxnId(9)));
        assert!(prepared.encode().ends_with(b"who"), "as earlier releases wrote it");
        for record in
            [&prepared, &DetachedRecord { gates: vec![ObjectLockGate { object: 1, level: 2 }], ..prepared.clone() }]
        {
            assert_eq!(&DetachedRecord::decode(&record.encode()).unwrap(), record);
        }
        assert_eq!(verdict(Some(&prepared), attempt(7)), DetachedDecision::Wait);
        assert_eq!(verdict(Some(&detached(DetachedStage::Preparing)), attempt(7)), DetachedDecision::Open);
        let committing = detached(DetachedStage::Committing(TxnId(9)));
        assert_eq!(verdict(Some(&committing), attempt(7)), DetachedDecision::Is(ProposedValue::Commit(TxnId(9))));
        assert_eq!(
            verdict(Some(&committing), attempt(8)),
            DetachedDecision::Is(ProposedValue::Abort),
            "the name was given anew"
        );
        assert_eq!(verdict(None, attempt(7)), DetachedDecision::Is(ProposedValue::Abort));
    }
}
