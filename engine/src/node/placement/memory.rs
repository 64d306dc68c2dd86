//! One round of the planner, from a survey to orders, and all that it remembers between rounds (pure).

use super::copies::Copies;
use super::goals::Goals;
use super::heat::Heats;
use super::nearness::Moves;
use super::space::Space;
use super::survey::{LedRange, Order, Survey, Wish};
use super::traffic::LoadReports;
use quorate_net::runtime::Instant;
use quorate_storage::{NodeId, RangeId, ReplicaRole};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A learner that is not promoted in this time is removed, and its node is avoided for as long again.
const STALLED: Duration = Duration::from_secs(600);

/// Nothing in here is needed for safety, or to finish a change of members.
#[derive(Default)]
pub(super) struct Memory {
    learners: Learners,
    moves: Moves,
    heats: Heats,
    goals: Goals,
    pub(super) copies: Copies,
}

impl Memory {
    /// Forgets what only a planner at work can know.
    pub(super) fn pause(&mut self) {
        self.moves.pause();
        *self = Memory { moves: std::mem::take(&mut self.moves), ..Memory::default() };
    }

    /// The orders of this round, by the node that carries them out. Only some rounds have new `reports` of load.
    pub(super) fn plan(
        &mut self,
        mut survey: Survey,
        reports: Option<&LoadReports>,
        now: Instant,
    ) -> BTreeMap<NodeId, Vec<Order>> {
        let is_complete = survey.is_complete();
        if is_complete {
            self.heats.follow_splits(&survey);
        }
        self.copies.sort_out(&survey, now);
        if let Some(reports) = reports {
            self.heats.learn(&survey, reports, now);
            self.copies.judge(&survey, reports, now);
        }
        self.copies.hide(&mut survey);
        survey.stalled = self.learners.stalled(&survey, now);
        survey.due = self.moves.due(&mut survey, now);
        self.goals.review(&survey, now);
        if let Some(reports) = reports.filter(|_| is_complete) {
            survey.divisions = self.goals.choose(&survey, &self.heats, reports, now);
        }
        survey.wishes = self.wishes(&survey);
        let mut steps = survey.steps();
        self.copies.plan(&survey, &mut steps);
        let mut orders: BTreeMap<NodeId, Vec<Order>> = BTreeMap::new();
        for (range, step) in survey.ranges.iter().zip(steps).filter_map(|(range, step)| Some((range, step?))) {
            orders.entry(range.leader).or_default().push(step);
        }
        orders
    }

    fn wishes(&self, survey: &Survey) -> BTreeMap<RangeId, Wish> {
        let space = Space::of(survey);
        let wish = |range: &LedRange| {
            let heat = self.heats.0.get(&range.id())?;
            let is_cramped = range.descriptor.replicas.iter().any(|replica| space.is_full(replica.node));
            let home = heat.home().filter(|home| !space.is_full(*home));
            Some((range.id(), Wish { is_warm: heat.is_warm(), is_cramped, home, goal: self.goals.of(range.id()) }))
        };
        survey.ranges.iter().filter_map(wish).collect()
    }
}

/// Since when this planner has seen each learner that is to become a voter.
#[derive(Default)]
struct Learners(BTreeMap<(RangeId, NodeId), Instant>);

impl Learners {
    fn stalled(&mut self, survey: &Survey, now: Instant) -> BTreeSet<(RangeId, NodeId)> {
        let of = |range: &LedRange| std::iter::repeat(range.descriptor.id).zip(range.nodes_with(ReplicaRole::Learner));
        // With an even number of copies, one of them stays a learner permanently.
        let awaited = survey.copies() % 2 == 1;
        let current: BTreeSet<_> = survey.ranges.iter().filter(|_| awaited).flat_map(of).collect();
        self.0.retain(|learner, since| {
            now < *since + 2 * STALLED && (current.contains(learner) || now >= *since + STALLED)
        });
        for learner in current {
            self.0.entry(learner).or_insert(now);
        }
        self.0.iter().filter(|(_, since)| now >= **since + STALLED).map(|(learner, _)| *learner).collect()
    }
}
