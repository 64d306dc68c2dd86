//! The history of a node's log, by which peers detect that it was restored to an earlier state. Pure data.
//!
//! Each start begins a life with a random id, and the log counts the batches that it has synced. A [`Mark`] names a moment
//! of that history; peers remember the newest one that they have received.
//!
//! ```text
//!   original   life 0 (id 7a): ..40 ── life 1 (id c3): ..55 ┬ ..90          a peer remembers (1, c3, 90)
//!   copy                                                    └── life 2 (id 1f): ..120
//! ```
//! The copy has counted further, but its life c3 ended at 55: the mark is not in its [`Chain`].
//!
//! Invariant: a mark that was durable is found in every later chain of the same log, whatever crashes came between.

use crate::NodeId;
use crate::mutation::planted;
use bincode::{Decode, Encode};
use std::collections::BTreeMap;

/// Maximum number of lives in a chain. An older mark cannot be checked, and is accepted.
const MOST_LIVES: usize = 256;

/// A moment in the history of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Mark {
    /// The number of earlier lives.
    pub life: u64,
    /// The random id of the life.
    pub id: u64,
    /// The batches of all lives up to this moment.
    pub count: u64,
}

impl Mark {
    fn shares_life_with(self, other: Mark) -> bool {
        (self.life, self.id) == (other.life, other.id) || planted("counter-only")
    }
}

/// The time from one start of a node to the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(super) struct Life {
    last: Mark,
    /// Whether a replica has asked for a vote or given one.
    has_voted: bool,
}

/// The newest lives of a log, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Chain(pub(super) Vec<Life>);

/// The result of looking for a mark in a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Finding {
    /// The log has lost nothing up to the mark.
    Found,
    /// The log has lost batches.
    Missing,
    /// The log has lost batches, and has voted without them: a leader may have been elected that lacks committed entries.
    MissingAndVoted,
}

impl Chain {
    /// Begins a life with this random id.
    pub fn begin(&mut self, id: u64) {
        let (life, count) = self.mark().map_or((0, 0), |last| (last.life + 1, last.count));
        self.0.drain(..self.0.len().saturating_sub(MOST_LIVES - 1));
        self.0.push(Life { last: Mark { life, id, count }, has_voted: false });
    }

    /// Counts a batch, which may hold a vote.
    pub fn count(&mut self, votes: bool) {
        if let Some(life) = self.0.last_mut() {
            life.last.count += 1;
            life.has_voted |= votes;
        }
    }

    /// The current mark; `None` before the first life.
    #[must_use]
    pub fn mark(&self) -> Option<Mark> {
        self.0.last().map(|life| life.last)
    }

    /// Looks for a mark that a peer remembers.
    #[must_use]
    pub fn find(&self, mark: Mark) -> Finding {
        let is_too_old = self.0.first().is_some_and(|first| mark.life < first.last.life);
        if is_too_old || self.0.iter().any(|life| life.last.shares_life_with(mark) && mark.count <= life.last.count) {
            return Finding::Found;
        }
        // Only lives that cannot have come before the mark count: the original may have voted in the others.
        let is_later = |life: &Life| life.last.life >= mark.life || Some(life.last) == self.mark();
        if self.0.iter().any(|life| life.has_voted && !life.last.shares_life_with(mark) && is_later(life)) {
            Finding::MissingAndVoted
        } else {
            Finding::Missing
        }
    }
}

/// The newest mark of each peer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Remembered(BTreeMap<NodeId, Mark>);

impl Remembered {
    /// The mark of a peer, if it has sent one.
    #[must_use]
    pub fn of(&self, node: NodeId) -> Option<Mark> {
        self.0.get(&node).copied()
    }

    /// Records a peer's first mark, or one of its remembered life. Returns `false` for another life, which has to be
    /// verified first.
    pub fn hear(&mut self, node: NodeId, mark: Mark) -> bool {
        let known = self.0.entry(node).or_insert(mark);
        let is_known = known.shares_life_with(mark);
        if is_known && mark.count > known.count {
            *known = mark;
        }
        is_known
    }

    /// Records the mark of a new life that has found `asked` in its chain. It is refused if a late message has raised
    /// the remembered mark since the question: the peer may lack that one.
    pub fn follow(&mut self, node: NodeId, asked: Option<Mark>, mark: Mark) {
        if !self.hear(node, mark) && (self.of(node) == asked || planted("late-mark-ignored")) {
            self.0.insert(node, mark);
        }
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds lives, each with its id and its batches; the last batch of each votes if `votes`.
    fn live(chain: &Chain, lives: &[(u64, u64)], votes: bool) -> Chain {
        let mut chain = chain.clone();
        for (id, batches) in lives {
            chain.begin(*id);
            (0..*batches).for_each(|_| chain.count(votes));
        }
        chain
    }

    #[test]
    fn a_copy_lacks_the_mark_however_far_it_has_counted() {
        let snapshot = live(&Chain::default(), &[(1, 5), (2, 5)], true);
        let mut original = snapshot.clone();
        original.count(false);
        let restarted = live(&original, &[(3, 1), (4, 1)], true);
        for mark in [original.mark().unwrap(), restarted.mark().unwrap()] {
            assert_eq!(restarted.find(mark), Finding::Found);
            assert_eq!(live(&snapshot, &[(5, 50), (6, 50)], false).find(mark), Finding::Missing);
            assert_eq!(live(&snapshot, &[(5, 1)], true).find(mark), Finding::MissingAndVoted);
            assert_eq!(Chain::default().find(mark), Finding::Missing);
        }
        let voted_before_a_restart = live(&live(&snapshot, &[(5, 1)], true), &[(6, 1)], false);
        assert_eq!(voted_before_a_restart.find(original.mark().unwrap()), Finding::MissingAndVoted);
    }

    #[test]
    fn a_mark_from_before_the_kept_lives_passes() {
        let first = live(&Chain::default(), &[(0, 3)], false);
        let later = live(&first, &(1..1000).map(|id| (id, 1)).collect::<Vec<_>>(), false);
        assert_eq!(later.0.len(), MOST_LIVES);
        assert_eq!(later.find(first.mark().unwrap()), Finding::Found);
    }
}
