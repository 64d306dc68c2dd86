//! Entries that one transaction proposes to several ranges at once: every replica writes them with one fsync.
//!
//! ```text
//!   node 1   leads A   A ───────────── A B │fsync│      A leaves at once; what is late is this node's own fsync, which
//!   node 2   leads B      A B │fsync│                   is not needed until the others have answered
//!   node 3                A ──── A B │fsync│
//! ```
//! Without this each node writes what it has first, and what comes a moment later has to wait for that fsync, everywhere:
//! two ranges that are led apart would take two fsyncs in a row. It is PostgreSQL's `commit_delay`, except that the entries
//! to wait for are known.

use bincode::{Decode, Encode};
use bytes::Bytes;
use std::collections::VecDeque;

/// Sets that are remembered, so that a late entry does not wait for siblings that were written already.
const KEPT: usize = 64;

/// An entry is one of several that are proposed at the same time for ranges with replicas on the same nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Siblings {
    /// Names the set.
    pub id: u64,
    /// How many they are.
    pub count: u8,
}

impl Siblings {
    /// Those that the same ranges are asked for next.
    #[must_use]
    pub fn next(self) -> Siblings {
        Siblings { id: self.id.wrapping_add(1), ..self }
    }

    /// As raft-rs carries it beside an entry's data.
    pub(super) fn to_context(siblings: Option<Siblings>) -> Vec<u8> {
        siblings.map_or_else(Vec::new, |Siblings { id, count }| [&id.to_be_bytes()[..], &[count]].concat())
    }

    /// Reverses [`Siblings::to_context`].
    pub(super) fn from_context(context: &Bytes) -> Option<Siblings> {
        let (count, id) = context.split_last()?;
        Some(Siblings { id: u64::from_be_bytes(id.try_into().ok()?), count: *count })
    }
}

struct Set {
    id: u64,
    missing: u8,
}

/// What has come of which set.
#[derive(Default)]
pub(super) struct Gathering {
    sets: VecDeque<Set>,
    /// How many of the newest sets are waited for.
    awaited: usize,
}

impl Gathering {
    /// An entry of a set is here.
    pub(super) fn came(&mut self, siblings: Siblings) {
        if let Some(set) = self.sets.iter_mut().rev().find(|set| set.id == siblings.id) {
            set.missing = set.missing.saturating_sub(1);
            return;
        }
        if self.sets.len() == KEPT {
            self.sets.pop_front();
        }
        self.sets.push_back(Set { id: siblings.id, missing: siblings.count.saturating_sub(1) });
        self.awaited = (self.awaited + 1).min(KEPT);
    }

    /// Whether an entry is missing.
    pub(super) fn is_incomplete(&self) -> bool {
        self.sets.iter().rev().take(self.awaited).any(|set| set.missing > 0)
    }

    /// What is missing is waited for no longer.
    pub(super) fn end(&mut self) {
        self.awaited = 0;
    }
}
