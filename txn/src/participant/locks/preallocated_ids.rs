//! Commit IDs that are drawn ahead, for requests that wait for locks.
//!
//! ```text
//!   the holder commits ─► propose ──► lock granted: with the newest value goes an ID above it
//!                    └──► oracle ─► IDs, one for each waiter ── ──┘
//! ```
//! On a contended row this takes the oracle's round trip off the path from one commit to the next, and one request
//! serves many waiters. An ID that arrives too late or is too low does no harm: the gateway asks for another one.
//!
//! Invariant: an ID goes to one transaction and is above its S, so above every commit acknowledged before it began.

use crate::oracle::CommitIds;
use crate::participant::service::Participant;
use crate::{Attempt, TxnId};
use futures::future::join_all;
use quorate_sort::IndirectSort;
use std::sync::Arc;

/// Maximum number of IDs drawn at once.
const MAX_PREALLOCATED_IDS: usize = 16;

/// IDs that are drawn but not yet taken.
#[derive(Debug, Default)]
pub(in crate::participant) struct PreallocatedCommitIds {
    /// In ascending order.
    ids: Vec<CommitIds>,
    /// Whether a request for more IDs is in flight.
    drawing: bool,
}

impl PreallocatedCommitIds {
    /// Takes the least ID above `at`. Lower ones are dropped, since later waiters cannot use them either.
    pub fn take(&mut self, at: TxnId) -> Option<CommitIds> {
        let place = self.ids.iter().position(|drawn| drawn.commit_id > at).unwrap_or(self.ids.len());
        self.ids.drain(..(place + 1).min(self.ids.len())).nth(place)
    }

    /// The number of IDs to draw now for `waiting` requests.
    fn begin_allocation(&mut self, waiting: usize) -> usize {
        let wanted = waiting.min(MAX_PREALLOCATED_IDS);
        if self.drawing || self.ids.len() > wanted / 2 {
            return 0;
        }
        self.drawing = wanted > 0;
        wanted
    }

    fn finish_allocation(&mut self, drawn: impl Iterator<Item = CommitIds>) {
        self.drawing = false;
        self.ids.extend(drawn);
        self.ids.indirect_sort_by_key(|drawn| drawn.commit_id);
    }
}

impl Participant {
    /// Draws IDs above `above` if a request waits for a lock of `attempt`; returns whether one does.
    pub(in crate::participant) fn preallocate_commit_ids(self: &Arc<Self>, attempt: Attempt, above: TxnId) -> bool {
        let (waiting, wanted) = {
            let mut state = self.state.lock();
            let waiting = state.locks.count_waiters_on(attempt);
            (waiting, state.ahead.begin_allocation(waiting))
        };
        if wanted > 0 {
            let participant = self.clone();
            self.runtime.spawn(async move {
                // They go to the oracle as one request.
                let drawn = join_all((0..wanted).map(|_| participant.allocate_commit_id(above))).await;
                participant.state.lock().ahead.finish_allocation(drawn.into_iter().flatten());
            });
        }
        waiting > 0
    }

    /// Takes an ID that was drawn ahead, for a request that read the state at `at`.
    pub(super) fn take_preallocated_id(&self, at: TxnId) -> Option<CommitIds> {
        self.state.lock().ahead.take(at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gets_the_least_id_above_what_it_read() {
        let ids = |id| CommitIds { commit_id: TxnId(id), catalog_id: TxnId(0) };
        let mut ahead = PreallocatedCommitIds::default();
        assert_eq!(ahead.begin_allocation(0), 0);
        assert_eq!(ahead.begin_allocation(4), 4);
        assert_eq!(ahead.begin_allocation(4), 0, "they are on their way");
        ahead.finish_allocation([7, 5, 9, 6].map(ids).into_iter());
        assert_eq!(ahead.begin_allocation(4), 0, "there are enough");
        assert_eq!([5, 5, 8].map(|at| ahead.take(TxnId(at))), [Some(ids(6)), Some(ids(7)), Some(ids(9))]);
        assert_eq!(ahead.take(TxnId(0)), None);
        assert_eq!(ahead.begin_allocation(100), MAX_PREALLOCATED_IDS);
    }
}
