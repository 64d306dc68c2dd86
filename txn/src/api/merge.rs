//! The offer that a range sends its left neighbour in order to be merged into it.

use crate::TxnId;
use bincode::{Decode, Encode};
use quorate_storage::Op;
use quorate_storage::range::merge::SealedRange;

/// Asks the left neighbour whether it would absorb a range, before that range is sealed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MergeProposal {
    /// The first key of the range that asks.
    pub key: Vec<u8>,
    /// The most bytes that the left range may have; `None` for any number.
    pub room: Option<u64>,
    /// The floor of the history, which the left range must reach.
    pub history: TxnId,
    /// The floor of attempts, which the left range must reach too.
    pub attempts: TxnId,
}

/// A sealed range with all that it holds.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MergeOffer {
    /// The range.
    pub sealed: SealedRange,
    /// The versions and records of the sealed range.
    pub content: Vec<Op>,
}

impl MergeOffer {
    /// Whether the content only puts keys of the sealed range.
    pub(crate) fn is_well_formed(&self) -> bool {
        quorate_storage::range::merge::is_valid_content(&self.content, &self.sealed.span)
    }
}
