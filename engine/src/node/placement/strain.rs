//! Decides when the loads of nodes differ enough to act (pure).
//!
//! Rates vary by chance, so a small deviation from the even level must last: each node has a cumulative sum of its excess (Page,
//! Biometrika 1954). Once a move is due, the tolerance is halved for a while. The balance then ends well inside the usual one, and not
//! at its edge, where chance would soon cause another move.

use super::traffic::WINDOW;
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;

/// The fraction (1/n) of the level by which a node may differ from it.
pub(super) const TOLERANCE: u64 = 8;
/// The sum at which a node is strained, in levels times seconds. Half a level too much takes 8 s, and a fifth 40 s.
const STRAINED: f64 = 3.0;
/// How long the tolerance is halved: long enough to divide a range, measure its pieces and move them.
const THOROUGH: Duration = Duration::from_secs(40);

/// The deviations of the nodes from the level.
#[derive(Debug, Default)]
pub(super) struct Strains {
    /// For each node, how far and for how long its load has been above the tolerance, and below it.
    sums: BTreeMap<NodeId, [f64; 2]>,
    level: u64,
    thorough_until: Option<Instant>,
}

impl Strains {
    /// The load of each node if the loads were even.
    pub(super) fn level(&self) -> u64 {
        self.level
    }

    pub(super) fn add_window(&mut self, loads: &BTreeMap<NodeId, u64>, level: u64, now: Instant) {
        self.level = level;
        self.thorough_until.take_if(|until| now >= *until);
        for (node, load) in loads {
            let deviation = *load as f64 / level.max(1) as f64 - 1.0;
            for (sum, excess) in self.sums.entry(*node).or_default().iter_mut().zip([deviation, -deviation]) {
                *sum = (*sum + (excess - 1.0 / TOLERANCE as f64) * WINDOW.as_secs_f64()).clamp(0.0, STRAINED);
            }
        }
    }

    pub(super) fn note_move(&mut self, now: Instant) {
        self.thorough_until.get_or_insert(now + THOROUGH);
    }

    /// Whether a node should shed load.
    pub(super) fn is_heavy(&self, node: NodeId, load: u64) -> bool {
        self.tolerance(node, 0).is_some_and(|tolerance| load > self.level + tolerance)
    }

    /// Whether a node should take load from any that is above the level.
    pub(super) fn is_light(&self, node: NodeId, load: u64) -> bool {
        self.tolerance(node, 1).is_some_and(|tolerance| load + tolerance < self.level)
    }

    /// The deviation that is tolerated on one side of the level; `None` if any is.
    fn tolerance(&self, node: NodeId, side: usize) -> Option<u64> {
        match self.thorough_until {
            Some(_) => Some(self.level / TOLERANCE / 2),
            None => self.sums.get(&node).filter(|sums| sums[side] >= STRAINED).map(|_| self.level / TOLERANCE),
        }
    }
}
