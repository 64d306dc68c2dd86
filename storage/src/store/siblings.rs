//! Entries that one transaction proposes to several ranges at once: every replica writes them with one fsync.
//!
//! ```text
//!   node 1   leads A   A ───────────── A B │fsync│      A leaves at once; what is late is this node's own fsync, which
//!   node 2   leads B      A B │fsync│                   is not needed until the others have answered
//!   node 3                A ──── A B │fsync│
//! ```
//! Without this each node would write the entry that it has first, and the one that arrives a moment later would wait
//! for that fsync: two ranges with different leaders would take two fsyncs in a row. This is PostgreSQL's
//! `commit_delay`, except that the entries to wait for are known.

use bincode::{Decode, Encode};
use bytes::Bytes;
use std::collections::VecDeque;

/// The number of sets that are remembered, so that a late entry does not wait for siblings that were written already.
const MAX_TRACKED_SIBLING_SETS: usize = 64;

/// Marks an entry as one of a set that is proposed at the same time to ranges with replicas on the same nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SiblingTag {
    /// Identifies the set.
    pub id: u64,
    /// The number of entries in the set.
    pub count: u8,
}

impl SiblingTag {
    /// The set of the next round of requests to the same ranges.
    #[must_use]
    pub fn next(self) -> SiblingTag {
        SiblingTag { id: self.id.wrapping_add(1), ..self }
    }

    /// Encodes the set as the context that raft-rs carries beside an entry's data.
    pub(super) fn to_context(siblings: Option<SiblingTag>) -> Vec<u8> {
        siblings.map_or_else(Vec::new, |SiblingTag { id, count }| [&id.to_be_bytes()[..], &[count]].concat())
    }

    /// Reverses [`SiblingTag::to_context`].
    pub(super) fn from_context(context: &Bytes) -> Option<SiblingTag> {
        let (count, id) = context.split_last()?;
        Some(SiblingTag { id: u64::from_be_bytes(id.try_into().ok()?), count: *count })
    }
}

struct SiblingSet {
    id: u64,
    missing: u8,
}

/// Tracks how many entries of each set have arrived.
#[derive(Default)]
pub(super) struct SiblingTracker {
    sets: VecDeque<SiblingSet>,
    /// How many of the newest sets are waited for.
    awaited: usize,
}

impl SiblingTracker {
    /// Notes that an entry of a set has arrived.
    pub(super) fn record_arrival(&mut self, siblings: SiblingTag) {
        if let Some(set) = self.sets.iter_mut().rev().find(|set| set.id == siblings.id) {
            set.missing = set.missing.saturating_sub(1);
            return;
        }
        if self.sets.len() == MAX_TRACKED_SIBLING_SETS {
            self.sets.pop_front();
        }
        self.sets.push_back(SiblingSet { id: siblings.id, missing: siblings.count.saturating_sub(1) });
        self.awaited = (self.awaited + 1).min(MAX_TRACKED_SIBLING_SETS);
    }

    /// Whether an entry is missing.
    pub(super) fn is_incomplete(&self) -> bool {
        self.sets.iter().rev().take(self.awaited).any(|set| set.missing > 0)
    }

    /// Stops waiting for the missing entries.
    pub(super) fn stop_waiting(&mut self) {
        self.awaited = 0;
    }
}
