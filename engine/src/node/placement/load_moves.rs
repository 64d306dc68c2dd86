//! Keeps the moves for load that are under way, and makes a range wait after each (pure). `balance.rs` chooses them.

use super::balance::{LoadedRange, MoveReason, choose_moves_and_splits};
use super::heat::{RangeHeat, RangeHeatMap};
use super::load_deviation::LoadDeviations;
use super::move_backoff::MoveBackoff;
use super::survey::{ClusterSurvey, LoadMove, ReportedRange, voter_count_for};
use super::traffic::LoadReports;
use quorate_net::runtime::Instant;
use quorate_storage::{RangeId, ReplicaRole};
use std::collections::BTreeMap;
use std::time::Duration;

/// The wait after a move, before it is doubled.
const INITIAL_BACKOFF: Duration = Duration::from_secs(5);
/// A goal is given up after this time without a learner that catches up.
const MOVE_TIMEOUT: Duration = Duration::from_secs(30);

/// The moves for load that are under way, and those that were made.
#[derive(Debug, Default)]
pub(super) struct LoadMoves {
    /// Each with its deadline.
    pending: BTreeMap<RangeId, (LoadMove, Instant)>,
    made: MoveBackoff<(RangeId, MoveReason)>,
    strains: LoadDeviations,
}

impl LoadMoves {
    pub(super) fn move_for(&self, range: RangeId) -> LoadMove {
        self.pending.get(&range).map(|(goal, _)| *goal).unwrap_or_default()
    }

    /// Drops the goals that are reached, and those that cannot be.
    pub(super) fn drop_finished_moves(&mut self, survey: &ClusterSurvey, now: Instant) {
        for range in &survey.ranges {
            let Some((goal, deadline)) = self.pending.get_mut(&range.descriptor.id) else { continue };
            let (voters, is_joint) = (range.nodes_with(ReplicaRole::Voter), range.descriptor.is_joint());
            let is_whole = !is_joint && voters.len() <= voter_count_for(survey.target_replica_count());
            goal.swap.take_if(|swap| is_whole && voters.contains(&swap.to));
            let to = goal.swap.map(|swap| swap.to).or(goal.leader.filter(|leader| *leader != range.leader));
            match to.filter(|to| survey.is_fit(*to) && !survey.stalled.contains(&(range.descriptor.id, *to))) {
                None => *deadline = now,
                Some(to) if range.nodes_with(ReplicaRole::Learner).contains(&to) => *deadline = now + MOVE_TIMEOUT,
                Some(_) => {}
            }
        }
        self.pending.retain(|_, (_, deadline)| now < *deadline);
        self.made.expire_old_moves(now);
    }

    /// Sets new goals. Returns the ranges to divide, each with its number of pieces. The survey must be complete.
    pub(super) fn choose_moves_and_splits<'a>(
        &mut self,
        survey: &'a ClusterSurvey,
        heats: &'a RangeHeatMap,
        reports: &LoadReports,
        now: Instant,
    ) -> BTreeMap<RangeId, u32> {
        let item = |(range, heat): (&'a ReportedRange, &'a RangeHeat)| {
            let is_ready =
                !self.pending.contains_key(&range.id()) && heat.is_current(now) && !range.descriptor.is_joint();
            let may_move = |purpose| is_ready && self.made.has_elapsed(&(range.id(), purpose), INITIAL_BACKOFF, now);
            let (is_free, may_go_home) = (may_move(MoveReason::Balance), may_move(MoveReason::Home));
            LoadedRange {
                range,
                heat,
                goal: self.move_for(range.id()),
                purpose: MoveReason::Balance,
                is_free,
                may_go_home,
            }
        };
        let used = survey.ranges.iter().filter_map(|range| Some((range, heats.0.get(&range.id())?)));
        let mut items = Vec::from_iter(used.map(item));
        let divisions = choose_moves_and_splits(survey, reports, &mut items, &mut self.strains, now);
        for item in items.iter().filter(|item| item.goal != LoadMove::default()) {
            self.pending.entry(item.range.id()).or_insert_with(|| {
                self.made.note_move((item.range.id(), item.purpose), now);
                (item.goal, now + MOVE_TIMEOUT)
            });
        }
        divisions
    }
}
