//! The closed timestamp of a range, under which its other replicas are read.

use super::Read;
use crate::TxnId;
use bincode::{Decode, Encode};
use quorate_storage::Span;
use quorate_storage::mutation::planted;

/// A leader's guarantee that nothing more commits in its range at or below an ID.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ClosedTimestamp {
    pub at: TxnId,
    pub generation: u64,
    /// The index and the term of the entry that a replica must have applied.
    pub applied: (u64, u64),
    /// The keys that only the leader can answer for, each from an ID on.
    pub busy: Vec<(Span, TxnId)>,
}

impl ClosedTimestamp {
    /// Whether it holds at `at`, as it does at every ID up to its own.
    pub(crate) fn reaches(&self, at: TxnId) -> bool {
        at <= self.at || planted("copy-unclosed")
    }

    /// Whether a follower may answer at `at`. `is_asked` tells whether the answer depends on a key of a span.
    pub(crate) fn covers(&self, at: TxnId, is_asked: impl Fn(&Span) -> bool) -> bool {
        let mut busy = self.busy.iter().filter(|(_, from)| *from <= at && !planted("busy-keys-unlisted"));
        self.reaches(at) && !busy.any(|(span, _)| is_asked(span))
    }
}

impl Read {
    /// Whether it reads a key of `span`.
    pub(crate) fn overlaps(&self, span: &Span) -> bool {
        match self {
            Read::Get { key } => span.contains(key),
            Read::Scan { span: scanned, .. } => span.overlaps(scanned),
        }
    }
}
