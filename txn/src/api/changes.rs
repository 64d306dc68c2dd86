//! The read of changes between two IDs, as it crosses the network. Known since `Feature::Changes`.

use super::{Blob, TxnMeta};
use crate::TxnId;
use bincode::{Decode, Encode};
use quorate_storage::Span;

/// Asks one range for its versions in `(after, meta.read_id]`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ReadChanges {
    pub meta: TxnMeta,
    /// Ascending and disjoint.
    pub spans: Vec<Span>,
    pub after: TxnId,
    /// The greatest ID wanted of the key at which the first span begins: a page may end within the versions of a key.
    pub first_upto: TxnId,
    /// Whether each version comes with the value that it replaced.
    pub old_values: bool,
}

/// One committed version.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ChangedVersion {
    pub key: Blob,
    pub id: TxnId,
    /// `None` for a deletion.
    pub value: Option<Blob>,
    /// The value that it replaced, if there was one and it was asked for.
    pub old: Option<Blob>,
}

/// The position at which the next page begins.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ChangesResumePoint {
    pub key: Vec<u8>,
    /// The next [`ReadChanges::first_upto`].
    pub upto: TxnId,
}
