//! Commit IDs that are drawn ahead, for requests that wait for locks.
//!
//! ```text
//!   the holder commits ─► propose ──► lock granted: with the newest value goes an ID above it
//!                    └──► oracle ─► IDs, one for each waiter ── ──┘
//! ```
//! On a row that many change, the way to the oracle is then no part of the time from one commit to the next: one request
//! serves many. An ID that comes too late, or turns out too low, is of no use and does no harm: its gateway asks for
//! another one.
//!
//! Invariant: an ID goes to one transaction, and lies above its S: whatever was acknowledged before that began is below.

use super::service::Participant;
use crate::oracle::CommitIds;
use crate::{Attempt, TxnId};
use futures::future::join_all;
use std::sync::Arc;

/// IDs that are drawn at once at most.
const MOST: usize = 16;

/// IDs that are drawn but not yet taken.
#[derive(Debug, Default)]
pub(super) struct Ahead {
    /// In ascending order.
    ids: Vec<CommitIds>,
    /// More are on their way.
    drawing: bool,
}

impl Ahead {
    /// The least above `at`. Those below are of no use to later waiters either.
    pub fn take(&mut self, at: TxnId) -> Option<CommitIds> {
        let place = self.ids.iter().position(|drawn| drawn.commit_id > at).unwrap_or(self.ids.len());
        self.ids.drain(..(place + 1).min(self.ids.len())).nth(place)
    }

    /// How many to draw for `waiting` requests now.
    fn begin(&mut self, waiting: usize) -> usize {
        let wanted = waiting.min(MOST);
        if self.drawing || self.ids.len() > wanted / 2 {
            return 0;
        }
        self.drawing = wanted > 0;
        wanted
    }

    fn end(&mut self, drawn: impl Iterator<Item = CommitIds>) {
        self.drawing = false;
        self.ids.extend(drawn);
        self.ids.sort_by_key(|drawn| drawn.commit_id);
    }
}

impl Participant {
    /// Draws IDs above `above` if a request waits for what `attempt` has locked; returns whether one does.
    pub(super) fn draw_ahead(self: &Arc<Self>, attempt: Attempt, above: TxnId) -> bool {
        let (waiting, wanted) = {
            let mut state = self.state.lock();
            let waiting = state.locks.waiting_for(attempt);
            (waiting, state.ahead.begin(waiting))
        };
        if wanted > 0 {
            let participant = self.clone();
            self.runtime.spawn(async move {
                // They go to the oracle as one request.
                let drawn = join_all((0..wanted).map(|_| participant.draw(above))).await;
                participant.state.lock().ahead.end(drawn.into_iter().flatten());
            });
        }
        waiting > 0
    }

    /// An ID that was drawn, for a request that read the state at `at`.
    pub(super) fn drawn_ahead(&self, at: TxnId) -> Option<CommitIds> {
        self.state.lock().ahead.take(at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gets_the_least_id_above_what_it_read() {
        let ids = |id| CommitIds { commit_id: TxnId(id), catalog_id: TxnId(0) };
        let mut ahead = Ahead::default();
        assert_eq!(ahead.begin(0), 0);
        assert_eq!(ahead.begin(4), 4);
        assert_eq!(ahead.begin(4), 0, "they are on their way");
        ahead.end([7, 5, 9, 6].map(ids).into_iter());
        assert_eq!(ahead.begin(4), 0, "there are enough");
        assert_eq!([5, 5, 8].map(|at| ahead.take(TxnId(at))), [Some(ids(6)), Some(ids(7)), Some(ids(9))]);
        assert_eq!(ahead.take(TxnId(0)), None);
        assert_eq!(ahead.begin(100), MOST);
    }
}
