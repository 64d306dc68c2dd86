//! Decides which voter leads each range.
//!
//! ```text
//!   on a node that drains or leaves            goes to a live voter
//!   on a node that is sick or badly linked     goes to a fitter voter, if there is one; the rest applies among the fittest
//!   outside of the preferred locality          goes there, if a voter is
//!   far from its clients                       goes to the nearest voter (`leader_proximity.rs`); the rest applies among voters as near
//!   the balance of load has a goal for it      goes there (`balance.rs`)
//!   nearly all requests come from one voter    goes there, and stays
//!   otherwise, unless it is warm or at home    balanced by count
//! ```
//! A leader near its callers saves them messages: it costs a node less to evaluate a request than to send it away.
//! Attracting a leader takes a clearer majority of the requests than keeping it, and a new leader is given time to be
//! used, so that leaders do not move back and forth. The leaders of the catalog and the directory move only for
//! distance, since few requests need them.

use super::leader_proximity::is_at_most_within_noise;
use super::survey::{ClusterSurvey, LeaderFitness, NodeState, PlacementOrder, PlacementRequirements, ReportedRange};
use quorate_sort::IndirectSort;
use quorate_storage::{FIRST_USER_RANGE, NodeId, ORACLE_RANGE};
use std::collections::BTreeMap;
use std::time::Duration;

/// With this many votes a caller attracts the leader.
pub(super) const CALLER_VOTES_TO_ATTRACT_LEADER: u32 = 1000;
/// With this many votes a caller keeps the leader.
pub(super) const CALLER_VOTES_TO_KEEP_LEADER: u32 = 50;
/// A caller that leads in nine of ten used ranges, and in at least this many, needs no votes in each of them.
const MIN_RANGES_FOR_MAIN_CALLER: usize = 16;
/// How long a leader stays before it is balanced by count.
const MIN_LEADER_TENURE: Duration = Duration::from_secs(5);

/// Maximum leaders that go to the preferred locality in one round.
const MAX_LOCALITY_MOVES_PER_ROUND: usize = 64;

/// The number of user ranges that each node leads, once the transfers planned so far are done.
#[derive(Default)]
struct LeaderCounts(BTreeMap<NodeId, u64>);

impl LeaderCounts {
    fn leaders_on(&self, node: NodeId) -> u64 {
        self.0.get(&node).copied().unwrap_or_default()
    }

    fn record_transfer(&mut self, range: &ReportedRange, from: Option<NodeId>, to: NodeId) {
        if range.descriptor.id < FIRST_USER_RANGE {
            return;
        }
        if let Some(count) = from.and_then(|from| self.0.get_mut(&from)) {
            *count -= 1;
        }
        *self.0.entry(to).or_default() += 1;
    }
}

/// Adds transfers for ranges that have no step yet, and sorts the choices of all transfers, best first.
pub(super) fn plan_leader_transfers(survey: &ClusterSurvey, steps: &mut [Option<PlacementOrder>]) {
    // While replicas move, the voters to choose from are not the final ones.
    let balances = survey.is_complete() && steps.iter().flatten().all(|step| matches!(step, PlacementOrder::Halve(..)));
    let main_caller = main_caller(survey);
    let mut counts = LeaderCounts::default();
    survey.ranges.iter().for_each(|range| counts.record_transfer(range, None, range.leader));
    let (is_spread, mut returns) = (survey.geography.is_geo_distributed(), 0..MAX_LOCALITY_MOVES_PER_ROUND);
    for (range, step) in survey.ranges.iter().zip(steps) {
        let costs = if is_spread { survey.leader_latency_costs(range) } else { BTreeMap::new() };
        let cost = |node: NodeId| costs.get(&node).copied().unwrap_or_default();
        if step.is_none() && !range.descriptor.is_joint() {
            let mut voters = survey.eligible_leaders(range);
            let is_astray = !survey.is_preferred(range.leader) && voters.iter().any(|node| survey.is_preferred(*node));
            let fitness = survey.fitness(range.leader);
            let is_unfit =
                fitness > LeaderFitness::Recovering && voters.iter().any(|node| survey.fitness(*node) < fitness);
            let choices = match survey.due.get(&range.descriptor.id) {
                _ if survey.state(range.leader) != NodeState::Live => Some(survey.healthy_voters(range)),
                _ if is_unfit => Some(voters),
                _ if is_astray => returns.next().map(|_| voters),
                Some(nearer) => Some(vec![*nearer]),
                None => {
                    let to_oracle = |node| survey.geography.distance_to_oracle(node);
                    voters.retain(|node| {
                        is_at_most_within_noise(cost(*node), cost(range.leader))
                            && is_at_most_within_noise(to_oracle(*node), to_oracle(range.leader))
                    });
                    choose_new_leader(
                        range,
                        survey.requirements_for(range),
                        voters,
                        main_caller,
                        balances.then_some(&counts),
                    )
                    .map(|to| vec![to])
                }
            };
            *step = choices.map(|to| PlacementOrder::Transfer(range.descriptor.id, to));
        }
        if let Some(PlacementOrder::Transfer(_, choices)) = step {
            choices.retain(|node| !survey.is_damaged(range, *node));
            let least = choices.iter().map(|node| cost(*node)).min().unwrap_or_default();
            choices.indirect_sort_by_key(|node| {
                (
                    survey.fitness(*node),
                    !survey.is_preferred(*node),
                    !is_at_most_within_noise(cost(*node), least),
                    survey.requirements_for(range).home != Some(*node),
                    counts.leaders_on(*node),
                )
            });
            match choices.first() {
                Some(to) => counts.record_transfer(range, Some(range.leader), *to),
                None => *step = None,
            }
        }
    }
}

/// The node that nearly all used ranges are called from. Its requests may be spread so thinly that no single range would
/// gather votes for minutes.
fn main_caller(survey: &ClusterSurvey) -> Option<NodeId> {
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    for range in survey.ranges.iter().filter(|range| range.rate > 0) {
        *counts.entry(range.caller.0).or_default() += 1;
    }
    let used: usize = counts.values().sum();
    counts
        .into_iter()
        .find(|(_, count)| *count >= MIN_RANGES_FOR_MAIN_CALLER && *count * 10 >= used * 9)
        .map(|(node, _)| node)
}

/// The one of `voters` that should lead instead, for the sake of its callers or of balance.
fn choose_new_leader(
    range: &ReportedRange,
    wish: PlacementRequirements,
    voters: Vec<NodeId>,
    main_caller: Option<NodeId>,
    counts: Option<&LeaderCounts>,
) -> Option<NodeId> {
    if let Some(to) = wish.goal.leader {
        return (to != range.leader && voters.contains(&to)).then_some(to);
    }
    let (caller, votes) = range.caller;
    let is_user = range.descriptor.id >= FIRST_USER_RANGE;
    let is_main = main_caller == Some(caller) && !wish.is_warm;
    if caller == range.leader && (votes >= CALLER_VOTES_TO_KEEP_LEADER || is_main) {
        return None;
    }
    let attracts = votes >= CALLER_VOTES_TO_ATTRACT_LEADER || (is_main && range.led_for >= MIN_LEADER_TENURE);
    if attracts && voters.contains(&caller) && (is_user || range.descriptor.id == ORACLE_RANGE) {
        return Some(caller);
    }
    leader_for_count_balance(
        range,
        voters,
        counts.filter(|_| is_user && !wish.is_warm && wish.home != Some(range.leader))?,
    )
}

fn leader_for_count_balance(range: &ReportedRange, voters: Vec<NodeId>, counts: &LeaderCounts) -> Option<NodeId> {
    let (own, to) = (counts.leaders_on(range.leader), voters.into_iter().min_by_key(|node| counts.leaders_on(*node))?);
    (range.led_for >= MIN_LEADER_TENURE && counts.leaders_on(to) + 1 + own / 20 < own).then_some(to)
}
