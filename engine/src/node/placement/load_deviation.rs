//! Decides when the loads of nodes differ enough to act (pure).
//!
//! Rates vary by chance, so a small deviation from the even level must last: each node has a cumulative sum of its excess (Page,
//! Biometrika 1954). The first move begins a *pass*, in which the tolerance is narrow. The balance then ends well inside the usual one,
//! and not at its edge, where chance would soon cause another move. The sums begin anew after each pass.

use super::traffic::WINDOW_LENGTH;
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use std::collections::BTreeMap;
use std::time::Duration;

/// The fraction (1/n) of the level by which a node may differ from it, and that during a pass.
const LOAD_TOLERANCE_DIVISORS: (u64, u64) = (6, 16);
/// The sum at which a node is strained, in levels times seconds. Half a level too much takes 9 s, and a quarter 36 s.
const ACCUMULATED_DEVIATION_LIMIT: f64 = 3.0;
/// A pass ends after this time without a move, which is enough to measure the pieces of a divided range, and after this time in all.
const REBALANCE_PASS_TIMEOUTS: (Duration, Duration) = (Duration::from_secs(25), Duration::from_secs(80));

/// The deviations of the nodes from the level.
#[derive(Debug, Default)]
pub(super) struct LoadDeviations {
    /// For each node, how far and for how long its load has been above the tolerance, and below it.
    sums: BTreeMap<NodeId, [f64; 2]>,
    level: u64,
    /// The times of the first and the last move of the present pass.
    pass: Option<(Instant, Instant)>,
}

impl LoadDeviations {
    /// The load of each node if the loads were even.
    pub(super) fn even_load_level(&self) -> u64 {
        self.level
    }

    pub(super) fn add_window(&mut self, loads: &BTreeMap<NodeId, u64>, level: u64, now: Instant) {
        self.level = level;
        if self
            .pass
            .take_if(|(first, last)| {
                now >= *last + REBALANCE_PASS_TIMEOUTS.0 || now >= *first + REBALANCE_PASS_TIMEOUTS.1
            })
            .is_some()
        {
            self.sums.clear();
        }
        for (node, load) in loads {
            let deviation = *load as f64 / level.max(1) as f64 - 1.0;
            for (sum, excess) in self.sums.entry(*node).or_default().iter_mut().zip([deviation, -deviation]) {
                *sum = (*sum + (excess - 1.0 / LOAD_TOLERANCE_DIVISORS.0 as f64) * WINDOW_LENGTH.as_secs_f64())
                    .clamp(0.0, ACCUMULATED_DEVIATION_LIMIT);
            }
        }
    }

    pub(super) fn note_move(&mut self, now: Instant) {
        self.pass.get_or_insert((now, now)).1 = now;
    }

    /// Whether a node should shed load.
    pub(super) fn is_overloaded(&self, node: NodeId, load: u64) -> bool {
        self.tolerance(node, 0).is_some_and(|tolerance| load > self.level + tolerance)
    }

    /// Whether a node should take load from any that is above the level.
    pub(super) fn is_underloaded(&self, node: NodeId, load: u64) -> bool {
        self.tolerance(node, 1).is_some_and(|tolerance| load + tolerance < self.level)
    }

    /// The deviation that is tolerated on one side of the level; `None` if any is.
    fn tolerance(&self, node: NodeId, side: usize) -> Option<u64> {
        match self.pass {
            Some(_) => Some(self.level / LOAD_TOLERANCE_DIVISORS.1),
            None => self
                .sums
                .get(&node)
                .filter(|sums| sums[side] >= ACCUMULATED_DEVIATION_LIMIT)
                .map(|_| self.level / LOAD_TOLERANCE_DIVISORS.0),
        }
    }
}
