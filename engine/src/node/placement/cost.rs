//! The work that a range causes at each node, and its mean over time (pure).
//!
//! A leader's rates cover some seconds, and vary by more than a move gains. A balance that followed them would never end, so it goes by
//! their mean. That begins anew after a clear change, so a real shift of the load is seen as soon as without it.

use super::traffic::RangeLoad;
use quorate_storage::{NodeId, ORACLE_RANGE, RangeId};
use std::collections::BTreeMap;

/// The cost of a request at its leader. Only the ratios of these costs matter.
const REQUEST_COST: f64 = 4.0;
/// The cost of a request at its gateway, with its share of the statement.
const GATEWAY_COST: f64 = 8.0;
/// The cost of an entry at the leader, and at a follower. So a follower pays half of what the leader pays for an update by key.
const ENTRY_COST_LEADER_FOLLOWER: (f64, f64) = (22.0, 14.0);
/// The cost of a written key at each replica.
const WRITTEN_KEY_COST: f64 = 2.0;
/// The cost of a request to the oracle at its leader, and at each voter, which confirms some of them.
const ORACLE_COST_LEADER_VOTER: (f64, f64) = (6.0, 1.0);

/// The mean is over all windows since it began, until they are so many. From then on, older ones fade.
const MAX_AVERAGED_WINDOWS: u32 = 20;
/// Two costs differ clearly if their difference exceeds this share of their sum, as with 3 and 5.
const SIGNIFICANT_COST_DIFF_FRACTION: f64 = 0.25;

/// The cost of one range in each minute.
#[derive(Clone, Debug, Default)]
pub(super) struct RangeCost {
    pub(super) leader: f64,
    pub(super) follower: f64,
    pub(super) gateways: BTreeMap<NodeId, f64>,
    /// The number of measurements of which this is the mean.
    windows: u32,
}

impl RangeCost {
    /// The cost by one measurement.
    pub(super) fn of(range: RangeId, load: &RangeLoad) -> RangeCost {
        let [requests, entries, keys] =
            [load.requests.saturating_sub(load.copy_reads), load.entries, load.keys].map(f64::from);
        if range == ORACLE_RANGE {
            return RangeCost {
                leader: ORACLE_COST_LEADER_VOTER.0 * requests,
                follower: ORACLE_COST_LEADER_VOTER.1 * requests,
                windows: 1,
                ..RangeCost::default()
            };
        }
        RangeCost {
            leader: REQUEST_COST * requests + ENTRY_COST_LEADER_FOLLOWER.0 * entries + WRITTEN_KEY_COST * keys,
            follower: ENTRY_COST_LEADER_FOLLOWER.1 * entries + WRITTEN_KEY_COST * keys,
            gateways: load.callers.iter().map(|(node, rate)| (*node, GATEWAY_COST * f64::from(*rate))).collect(),
            windows: 1,
        }
    }

    /// The cost of one of so many equal pieces. It is a guess, which the first measurement replaces.
    pub(super) fn per_piece(&self, pieces: u32) -> RangeCost {
        let mut part = RangeCost { windows: 0, ..self.clone() };
        part.scale(f64::from(pieces).recip());
        part
    }

    pub(super) fn scale(&mut self, factor: f64) {
        for cost in [&mut self.leader, &mut self.follower].into_iter().chain(self.gateways.values_mut()) {
            *cost *= factor;
        }
    }

    /// The cost of the leader and of all gateways.
    pub(super) fn total(&self) -> f64 {
        self.leader + self.gateway_cost()
    }

    fn gateway_cost(&self) -> f64 {
        self.gateways.values().sum()
    }

    /// Whether a new measurement may differ from this mean by chance alone.
    pub(super) fn is_within_noise_of(&self, new: &RangeCost) -> bool {
        let is_near = |common: f64, sum: f64| sum - 2.0 * common <= SIGNIFICANT_COST_DIFF_FRACTION * sum;
        let common = self.gateways.iter().filter_map(|(node, cost)| Some(cost.min(*new.gateways.get(node)?))).sum();
        self.windows > 0
            && is_near(self.leader.min(new.leader), self.leader + new.leader)
            && is_near(common, self.gateway_cost() + new.gateway_cost())
    }

    /// Takes a new measurement into the mean.
    pub(super) fn add(&mut self, mut new: RangeCost) {
        if !self.is_within_noise_of(&new) {
            *self = new;
            return;
        }
        self.windows = MAX_AVERAGED_WINDOWS.min(self.windows + 1);
        let weight = f64::from(self.windows).recip();
        self.scale(1.0 - weight);
        new.scale(weight);
        self.leader += new.leader;
        self.follower += new.follower;
        new.gateways.into_iter().for_each(|(node, cost)| *self.gateways.entry(node).or_default() += cost);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mean_evens_chance_out_and_follows_a_clear_change_at_once() {
        let mut mean = RangeCost::default();
        let mut add = |node, requests| {
            let load = RangeLoad { requests, callers: vec![(NodeId(node), requests)], ..RangeLoad::default() };
            mean.add(RangeCost::of(RangeId(4), &load));
            (mean.leader / REQUEST_COST).round() as u32
        };
        assert_eq!([120, 80, 130, 70].map(|requests| add(1, requests)), [120, 100, 110, 100]);
        assert_eq!(add(1, 200), 200, "more requests");
        assert_eq!(add(2, 180), 180, "another caller");
    }
}
