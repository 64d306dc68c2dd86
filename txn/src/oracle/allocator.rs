//! The oracle's state at the leader, as calls in, values out.
//!
//! ```text
//!   start(limit found) ─► propose limit + IDS_PER_RESERVATION ─► on_limit_applied
//!     ─► allocate_ids ... ─► renewal ─► on_limit_applied ...
//! ```
//! Invariant: `next` never exceeds `limit`, and `limit` is what the log holds in this term.

use super::TermWitness;
use crate::TxnId;
use bincode::{Decode, Encode};
use quorate_storage::NodeId;
use quorate_storage::invariant;

/// IDs reserved by one log entry.
pub const IDS_PER_RESERVATION: u64 = 4 << 20;

/// A gateway's request: S alone, or commit IDs too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct IdRequest {
    /// How many commit IDs.
    pub commits: u32,
    /// Whether the commit ID becomes the catalog ID (then one is allocated).
    pub catalog: bool,
    /// Whether leadership must be confirmed after the request arrived. Every S needs it; a commit ID does not if it
    /// turns out to be above a confirmed S.
    pub confirm: bool,
    /// The node that asks, if it will confirm the leadership itself as far as its own replica can.
    pub asker: Option<NodeId>,
    /// Makes every later ID larger than this one.
    pub above: Option<TxnId>,
    /// Asks for the ID that was the largest handed out at this time (microseconds since 1970) instead of now.
    pub as_of: Option<u64>,
}

/// The oracle's answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IdAllocation {
    /// An S: the largest ID handed out before this request, or at the past time that was asked for. 0 if that time is
    /// older than the oracle remembers.
    pub read_id: TxnId,
    /// The first of the commit IDs asked for; they are consecutive.
    pub first_commit: TxnId,
    /// The newest ID of a change of the catalog.
    pub catalog_id: TxnId,
    /// A check of leadership that the asker must complete before it uses this answer.
    pub witness: Option<TermWitness>,
}

/// IDs of one term of leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdAllocator {
    next: u64,
    limit: u64,
    catalog_id: u64,
    serving: bool,
}

impl IdAllocator {
    /// A new leader that found this limit and catalog ID in its state. It serves after [`IdAllocator::on_limit_applied`].
    pub fn start(limit: u64, catalog_id: u64) -> IdAllocator {
        let next = limit.max(1);
        IdAllocator { next, limit: next, catalog_id, serving: false }
    }

    /// The limit to write next so that a whole window is free, and IDs above `above` can be handed out.
    pub fn next_limit(&self, above: u64) -> u64 {
        self.next.max(above.saturating_add(1)).saturating_add(IDS_PER_RESERVATION)
    }

    /// Notes that the log holds this limit, in this term.
    pub fn on_limit_applied(&mut self, limit: u64) {
        self.limit = self.limit.max(limit);
        self.serving = true;
    }

    /// No ID at or below `above` will be handed out from now on. The limit must be applied first.
    pub fn advance(&mut self, above: u64) {
        assert!(above < self.limit, "the caller raised the limit beyond the ID before");
        self.next = self.next.max(above + 1);
    }

    /// Whether all IDs from now on are above `id`.
    pub fn has_passed(&self, id: u64) -> bool {
        self.next > id
    }

    /// The largest ID handed out.
    pub fn newest(&self) -> TxnId {
        TxnId(self.next - 1)
    }

    /// Whether half of the window is used up.
    pub fn wants_renewal(&self) -> bool {
        self.limit - self.next < IDS_PER_RESERVATION / 2
    }

    /// Allocates IDs; `None` if that would pass the limit. A catalog change becomes visible in later answers at once.
    pub fn allocate_ids(&mut self, ask: &IdRequest) -> Option<IdAllocation> {
        let count = if ask.catalog { 1 } else { u64::from(ask.commits) };
        if !self.serving || self.limit - self.next < count {
            return None;
        }
        let first = self.next;
        self.next += count;
        invariant!(self.next <= self.limit, "an ID beyond the logged limit is handed out");
        if ask.catalog {
            self.catalog_id = first;
        }
        Some(IdAllocation {
            read_id: TxnId(first - 1),
            first_commit: TxnId(first),
            catalog_id: TxnId(self.catalog_id),
            witness: None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn commits(commits: u32) -> IdRequest {
        IdRequest { commits, ..IdRequest::default() }
    }

    fn given(read_id: u64, catalog_id: u64) -> Option<IdAllocation> {
        let first_commit = TxnId(read_id + 1);
        Some(IdAllocation { read_id: TxnId(read_id), first_commit, catalog_id: TxnId(catalog_id), witness: None })
    }

    #[test]
    fn serves_only_after_its_limit_and_hands_out_densely() {
        let mut machine = IdAllocator::start(0, 0);
        assert_eq!(machine.allocate_ids(&commits(0)), None);
        assert_eq!(machine.next_limit(0), 1 + IDS_PER_RESERVATION);
        machine.on_limit_applied(1 + IDS_PER_RESERVATION);
        assert_eq!(machine.allocate_ids(&commits(0)), given(0, 0));
        assert_eq!(machine.allocate_ids(&commits(3)), given(0, 0));
        assert_eq!(machine.allocate_ids(&commits(1)), given(3, 0));
        assert_eq!(machine.allocate_ids(&commits(0)), given(4, 0));
    }

    #[test]
    fn the_next_leader_begins_where_no_id_was_given() {
        let mut first = IdAllocator::start(0, 0);
        first.on_limit_applied(first.next_limit(0));
        let last = first.allocate_ids(&commits(1_000)).unwrap().first_commit.0 + 999;
        let mut second = IdAllocator::start(1 + IDS_PER_RESERVATION, 0);
        second.on_limit_applied(second.next_limit(0));
        assert!(second.allocate_ids(&commits(1)).unwrap().first_commit.0 > last);
    }

    #[test]
    fn stops_at_the_limit_and_renews_before() {
        let mut machine = IdAllocator::start(0, 0);
        machine.on_limit_applied(1 + IDS_PER_RESERVATION);
        assert!(!machine.wants_renewal());
        let half = u32::try_from(IDS_PER_RESERVATION / 2 + 1).unwrap();
        machine.allocate_ids(&commits(half)).unwrap();
        assert!(machine.wants_renewal());
        assert_eq!(machine.allocate_ids(&commits(half)), None);
        machine.on_limit_applied(machine.next_limit(0));
        assert_eq!(machine.allocate_ids(&commits(half)), given(IDS_PER_RESERVATION / 2 + 1, 0));
    }

    #[test]
    fn a_late_renewal_never_lowers_the_limit_and_advancing_skips() {
        let mut machine = IdAllocator::start(0, 0);
        machine.on_limit_applied(machine.next_limit(9_000_000));
        machine.on_limit_applied(1 + IDS_PER_RESERVATION);
        machine.advance(9_000_000);
        assert_eq!(machine.allocate_ids(&commits(1)), given(9_000_000, 0));
    }

    #[test]
    fn a_catalog_change_shows_in_every_later_answer() {
        let mut machine = IdAllocator::start(0, 5);
        machine.on_limit_applied(machine.next_limit(0));
        assert_eq!(machine.allocate_ids(&commits(1)), given(0, 5));
        assert_eq!(machine.allocate_ids(&IdRequest { catalog: true, ..IdRequest::default() }), given(1, 2));
        assert_eq!(machine.allocate_ids(&commits(0)), given(2, 2));
    }
}
