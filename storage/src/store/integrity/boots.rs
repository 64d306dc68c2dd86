//! The history of a node's log, by which peers detect that it was restored to an earlier state. Pure data.
//!
//! Each start begins a boot with a random id, and the log counts the batches that it has synced. A [`LogPosition`] names a moment
//! of that history; peers remember the newest one that they have received.
//!
//! ```text
//!   original   boot 0 (id 7a): ..40 ── boot 1 (id c3): ..55 ┬ ..90          a peer remembers (1, c3, 90)
//!   copy                                                    └── boot 2 (id 1f): ..120
//! ```
//! The copy has counted further, but its boot c3 ended at 55: the position is not in its [`BootHistory`].
//!
//! Invariant: a position that was durable is found in every later history of the same log, whatever crashes came between.

use crate::NodeId;
use crate::mutation::planted;
use bincode::{Decode, Encode};
use std::collections::BTreeMap;

/// Maximum number of boots in a history. An older position cannot be checked, and is accepted.
const MAX_BOOT_HISTORY_LEN: usize = 256;

/// A moment in the history of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct LogPosition {
    /// The number of earlier boots.
    pub boot: u64,
    /// The random id of the boot.
    pub id: u64,
    /// The batches of all boots up to this moment.
    pub count: u64,
}

impl LogPosition {
    fn shares_boot_with(self, other: LogPosition) -> bool {
        (self.boot, self.id) == (other.boot, other.id) || planted("counter-only")
    }
}

/// The time from one start of a node to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(in crate::store) struct BootRecord {
    last: LogPosition,
    /// Whether a replica has asked for a vote or given one.
    has_voted: bool,
}

/// The newest boots of a log, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct BootHistory(pub(in crate::store) Vec<BootRecord>);

/// The result of looking for a position in a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum PositionCheck {
    /// The log has lost nothing up to the position.
    Found,
    /// The log has lost batches.
    Missing,
    /// The log has lost batches, and has voted without them: a leader may have been elected that lacks committed entries.
    MissingAndVoted,
}

impl BootHistory {
    /// Begins a boot with this random id.
    pub fn begin_boot(&mut self, id: u64) {
        let (boot, count) = self.position().map_or((0, 0), |last| (last.boot + 1, last.count));
        self.0.drain(..self.0.len().saturating_sub(MAX_BOOT_HISTORY_LEN - 1));
        self.0.push(BootRecord { last: LogPosition { boot, id, count }, has_voted: false });
    }

    /// Counts a batch, which may hold a vote.
    pub fn count_batch(&mut self, votes: bool) {
        if let Some(boot) = self.0.last_mut() {
            boot.last.count += 1;
            boot.has_voted |= votes;
        }
    }

    /// The current position; `None` before the first boot.
    #[must_use]
    pub fn position(&self) -> Option<LogPosition> {
        self.0.last().map(|boot| boot.last)
    }

    /// Looks for a position that a peer remembers.
    #[must_use]
    pub fn find(&self, position: LogPosition) -> PositionCheck {
        let is_too_old = self.0.first().is_some_and(|first| position.boot < first.last.boot);
        if is_too_old
            || self.0.iter().any(|boot| boot.last.shares_boot_with(position) && position.count <= boot.last.count)
        {
            return PositionCheck::Found;
        }
        // Only boots that cannot have come before the position count: the original may have voted in the others.
        let is_later = |boot: &BootRecord| boot.last.boot >= position.boot || Some(boot.last) == self.position();
        if self.0.iter().any(|boot| boot.has_voted && !boot.last.shares_boot_with(position) && is_later(boot)) {
            PositionCheck::MissingAndVoted
        } else {
            PositionCheck::Missing
        }
    }
}

/// The newest position of each peer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct PeerPositions(BTreeMap<NodeId, LogPosition>);

impl PeerPositions {
    /// The position of a peer, if it has sent one.
    #[must_use]
    pub fn of(&self, node: NodeId) -> Option<LogPosition> {
        self.0.get(&node).copied()
    }

    /// Records a peer's first position, or one of its remembered boot. Returns `false` for another boot, which has to be
    /// verified first.
    pub fn record_position(&mut self, node: NodeId, position: LogPosition) -> bool {
        let known = self.0.entry(node).or_insert(position);
        let is_known = known.shares_boot_with(position);
        if is_known && position.count > known.count {
            *known = position;
        }
        is_known
    }

    /// Records the position of a new boot that has found `asked` in its history. It is refused if a late message has raised
    /// the remembered position since the question: the peer may lack that one.
    pub fn record_new_boot(&mut self, node: NodeId, asked: Option<LogPosition>, position: LogPosition) {
        if !self.record_position(node, position) && (self.of(node) == asked || planted("late-mark-ignored")) {
            self.0.insert(node, position);
        }
    }

    pub(in crate::store) fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds boots, each with its id and its batches; the last batch of each votes if `votes`.
    fn live(history: &BootHistory, boots: &[(u64, u64)], votes: bool) -> BootHistory {
        let mut history = history.clone();
        for (id, batches) in boots {
            history.begin_boot(*id);
            (0..*batches).for_each(|_| history.count_batch(votes));
        }
        history
    }

    #[test]
    fn a_copy_lacks_the_position_however_far_it_has_counted() {
        let snapshot = live(&BootHistory::default(), &[(1, 5), (2, 5)], true);
        let mut original = snapshot.clone();
        original.count_batch(false);
        let restarted = live(&original, &[(3, 1), (4, 1)], true);
        for position in [original.position().unwrap(), restarted.position().unwrap()] {
            assert_eq!(restarted.find(position), PositionCheck::Found);
            assert_eq!(live(&snapshot, &[(5, 50), (6, 50)], false).find(position), PositionCheck::Missing);
            assert_eq!(live(&snapshot, &[(5, 1)], true).find(position), PositionCheck::MissingAndVoted);
            assert_eq!(BootHistory::default().find(position), PositionCheck::Missing);
        }
        let voted_before_a_restart = live(&live(&snapshot, &[(5, 1)], true), &[(6, 1)], false);
        assert_eq!(voted_before_a_restart.find(original.position().unwrap()), PositionCheck::MissingAndVoted);
    }

    #[test]
    fn a_position_from_before_the_kept_boots_passes() {
        let first = live(&BootHistory::default(), &[(0, 3)], false);
        let later = live(&first, &(1..1000).map(|id| (id, 1)).collect::<Vec<_>>(), false);
        assert_eq!(later.0.len(), MAX_BOOT_HISTORY_LEN);
        assert_eq!(later.find(first.position().unwrap()), PositionCheck::Found);
    }
}
