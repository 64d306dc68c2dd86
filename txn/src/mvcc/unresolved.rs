//! Outcomes that reads apply themselves: intents that stand for versions, and versions that are aborted.
//!
//! Versions that an aborted attempt has written in place are known by their ID, and skipped until they are undone.
//!
//! A transaction with many intents is committed by a small entry in each of its ranges. Its intents become versions
//! afterwards, piece by piece. Until then, readers treat an intent as the version that it will become:
//!
//! ```text
//!   Data  a -> 40 | "a1"     Lock  a -> attempt 7 | "a2"     attempt 7 is committed at 55
//!   read at 60:   a -> "a2"                                  read at 50:   a -> "a1"
//! ```
//! The entry that resolves an intent writes the version and removes the intent atomically. So a reader that looks for
//! the intent first and for the version second finds at least one of them. If it finds both, Data is at least as new,
//! and wins.
//!
//! An intent whose attempt is not in the list can be ignored. A reader is admitted only when every intent that may
//! commit at or below its ID is decided in this range, and it gets the list of that moment or a later one. So an
//! attempt that is missing has aborted, is resolved, or commits above the reader's ID.

use super::Version;
use crate::record::Intent;
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_storage::large_value::LargeRow;
use quorate_storage::mutation::planted;
use quorate_storage::{Error, Span};
use std::collections::BTreeMap;

/// The decided attempts of a range that are not cleaned up yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnresolvedAttempts {
    committed: BTreeMap<Attempt, TxnId>,
    /// Covers all intents of these attempts.
    span: Span,
    aborted: Vec<TxnId>,
}

impl UnresolvedAttempts {
    /// Attempts, their commit IDs, and where their intents are; `None` if there are none.
    pub fn new(holders: impl Iterator<Item = (Attempt, TxnId, Span)>) -> Option<UnresolvedAttempts> {
        holders.fold(None, |known: Option<UnresolvedAttempts>, (attempt, id, span)| {
            let mut known = known.unwrap_or_else(|| UnresolvedAttempts {
                committed: BTreeMap::new(),
                span: span.clone(),
                aborted: Vec::new(),
            });
            known.committed.insert(attempt, id);
            known.span.start = known.span.start.min(span.start);
            known.span.end = known.span.end.max(span.end);
            Some(known)
        })
    }

    /// Adds the IDs of aborted versions to `known`.
    pub fn with_aborted(known: Option<UnresolvedAttempts>, aborted: Vec<TxnId>) -> Option<UnresolvedAttempts> {
        match known {
            Some(known) => Some(UnresolvedAttempts { aborted, ..known }),
            None if aborted.is_empty() => None,
            None => Some(UnresolvedAttempts { committed: BTreeMap::new(), span: Span::new([], []), aborted }),
        }
    }

    pub fn is_aborted(&self, id: TxnId) -> bool {
        self.aborted.contains(&id) && !planted("aborted-rows-seen")
    }

    /// The least ID of aborted versions.
    pub(super) fn first_aborted(&self) -> Option<TxnId> {
        self.aborted.iter().copied().min().filter(|_| !planted("aborted-tombstones-skipped"))
    }

    /// A span that covers all intents of these attempts.
    pub fn span(&self) -> &Span {
        &self.span
    }

    /// The version that a stored intent stands for, if it belongs to one of the committed attempts.
    pub fn version(&self, stored: &Bytes) -> Result<Option<Version>, Error> {
        let Intent { attempt, value, reserved, .. } = Intent::decode(stored)?;
        let value = value.map(|row| LargeRow::parse(&row).map(|it| Bytes::copy_from_slice(it.head)).unwrap_or(row));
        Ok(self.committed.get(&attempt).filter(|_| reserved.is_none()).map(|id| Version { id: *id, value }))
    }
}
