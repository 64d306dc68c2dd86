//! One round of the planner, from a survey to orders, and all that it remembers between rounds (pure).

use super::copies::LearnerTracker;
use super::heat::RangeHeatMap;
use super::leader_proximity::LeaderMoves;
use super::load_moves::LoadMoves;
use super::space::BytesByNode;
use super::survey::{ClusterSurvey, PlacementOrder, PlacementRequirements, ReportedRange};
use super::traffic::LoadReports;
use quorate_net::runtime::Instant;
use quorate_storage::{NodeId, RangeId, ReplicaRole};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A learner that is not promoted in this time is removed, and its node is avoided for as long again.
const LEARNER_TIMEOUT: Duration = Duration::from_secs(600);

/// Nothing in here is needed for safety, or to finish a change of members.
#[derive(Default)]
pub(super) struct PlacementPlannerState {
    learners: LearnerStartTimes,
    moves: LeaderMoves,
    heats: RangeHeatMap,
    goals: LoadMoves,
    pub(super) copies: LearnerTracker,
}

impl PlacementPlannerState {
    /// Forgets what only a planner at work can know.
    pub(super) fn reset_transient_state(&mut self) {
        self.moves.reset_transient_state();
        *self = PlacementPlannerState { moves: std::mem::take(&mut self.moves), ..PlacementPlannerState::default() };
    }

    /// The orders of this round, by the node that carries them out. Only some rounds have new `reports` of load.
    pub(super) fn plan(
        &mut self,
        mut survey: ClusterSurvey,
        reports: Option<&LoadReports>,
        now: Instant,
    ) -> BTreeMap<NodeId, Vec<PlacementOrder>> {
        let is_complete = survey.is_complete();
        if is_complete {
            self.heats.inherit_across_splits(&survey);
        }
        self.copies.classify_learners(&survey, now);
        if let Some(reports) = reports {
            self.heats.update_from_reports(&survey, reports, now);
            self.copies.review_copies(&survey, reports, now);
        }
        self.copies.hide_copies_from_survey(&mut survey);
        survey.stalled = self.learners.stalled_learners(&survey, now);
        survey.due = self.moves.due_moves(&mut survey, now);
        self.goals.drop_finished_moves(&survey, now);
        if let Some(reports) = reports.filter(|_| is_complete) {
            survey.divisions = self.goals.choose_moves_and_splits(&survey, &self.heats, reports, now);
        }
        survey.wishes = self.placement_requirements(&survey);
        let mut steps = survey.plan_orders();
        self.copies.plan_copy_orders(&survey, &mut steps);
        let mut orders: BTreeMap<NodeId, Vec<PlacementOrder>> = BTreeMap::new();
        for (range, step) in survey.ranges.iter().zip(steps).filter_map(|(range, step)| Some((range, step?))) {
            orders.entry(range.leader).or_default().push(step);
        }
        orders
    }

    fn placement_requirements(&self, survey: &ClusterSurvey) -> BTreeMap<RangeId, PlacementRequirements> {
        let space = BytesByNode::of(survey);
        let wish = |range: &ReportedRange| {
            let heat = self.heats.0.get(&range.id())?;
            let is_cramped = range.descriptor.replicas.iter().any(|replica| space.is_full(replica.node));
            let home = heat.home_node().filter(|home| !space.is_full(*home));
            Some((
                range.id(),
                PlacementRequirements {
                    is_warm: heat.is_warm(),
                    is_cramped,
                    home,
                    goal: self.goals.move_for(range.id()),
                },
            ))
        };
        survey.ranges.iter().filter_map(wish).collect()
    }
}

/// Since when this planner has seen each learner that is to become a voter.
#[derive(Default)]
struct LearnerStartTimes(BTreeMap<(RangeId, NodeId), Instant>);

impl LearnerStartTimes {
    fn stalled_learners(&mut self, survey: &ClusterSurvey, now: Instant) -> BTreeSet<(RangeId, NodeId)> {
        let of =
            |range: &ReportedRange| std::iter::repeat(range.descriptor.id).zip(range.nodes_with(ReplicaRole::Learner));
        // With an even number of copies, one of them stays a learner permanently.
        let awaited = survey.target_replica_count() % 2 == 1;
        let current: BTreeSet<_> = survey.ranges.iter().filter(|_| awaited).flat_map(of).collect();
        self.0.retain(|learner, since| {
            now < *since + 2 * LEARNER_TIMEOUT && (current.contains(learner) || now >= *since + LEARNER_TIMEOUT)
        });
        for learner in current {
            self.0.entry(learner).or_insert(now);
        }
        self.0.iter().filter(|(_, since)| now >= **since + LEARNER_TIMEOUT).map(|(learner, _)| *learner).collect()
    }
}
