//! Keeps learners as copies of small ranges that are much read and hardly written, on the nodes that read them (pure).
//!
//! ```text
//!   a node reads much ─► Wanted ─► Kept ─► Going     its reads have ended, writes have begun, the range has grown, the node leaves
//!                                   ▲  └─► a move    repair or balance wants a replica on that node, and finds it caught up
//!   an unknown learner ─► Presumed ─┴────► a move    by whether its node reads the range
//! ```
//! A descriptor does not say why it has a learner. The planner knows those that it has added, and judges the others by the load: those
//! of an earlier planner, and those that a split has passed on. It takes the copies out of its survey, so repair and balance never see them.
//!
//! Invariant: a node has at most [`MAX_COPIES_AND_BYTES_PER_NODE`] copies that this planner has added.

use super::move_backoff::MoveBackoff;
use super::survey::{ClusterSurvey, LeaderFitness, NodeState, PlacementOrder, ReportedRange};
use super::traffic::{LoadReports, RangeLoad};
use crate::node::health::machines::DiskRoom;
use quorate_net::runtime::Instant;
use quorate_storage::mutation::planted;
use quorate_storage::range::ReplicaChange::{AddLearner, Remove};
use quorate_storage::{FIRST_USER_RANGE, NodeId, RangeId, ReplicaRole};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The bytes of the largest range that gets copies.
pub(super) const MAX_COPIED_RANGE_BYTES: u64 = 64 << 20;
/// The bytes above which a range loses them.
const DROP_COPY_THRESHOLD_BYTES: u64 = MAX_COPIED_RANGE_BYTES / 2 * 3;
/// The most copies on one node, and the most bytes of them.
const MAX_COPIES_AND_BYTES_PER_NODE: (usize, u64) = (16, 256 << 20);
/// The most entries per minute with which a range gets copies, and with which it keeps them.
const MAX_ENTRIES_PER_MINUTE: (u32, u32) = (60, 180);
/// The fewest requests for each entry with which a range gets copies.
const MIN_READS_PER_LOG_ENTRY: u64 = 100;
/// How long a copy outlasts the last sign of its use. Its node reports reads in batches, so any request counts.
const UNUSED_COPY_TTL: Duration = Duration::from_secs(20);
/// The wait before a copy is made again, before it is doubled.
const INITIAL_BACKOFF: Duration = Duration::from_secs(5);

type LearnerKey = (RangeId, NodeId);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LearnerState {
    /// Not in the descriptor yet.
    Wanted,
    /// Not added by this planner, and not judged yet.
    Presumed,
    /// With the last time at which its node was seen to use the range.
    Kept(Instant),
    Going,
}

/// The planner's memory of the purposes of learners.
#[derive(Debug, Default)]
pub(super) struct LearnerTracker {
    states: BTreeMap<LearnerKey, LearnerState>,
    /// The learners that are to become voters.
    moves: BTreeSet<LearnerKey>,
    dropped: MoveBackoff<LearnerKey>,
}

impl LearnerTracker {
    fn learners_of(&self, range: RangeId) -> Vec<(NodeId, LearnerState)> {
        let states = self.states.range((range, NodeId(0))..=(range, NodeId(u64::MAX)));
        states.map(|((_, node), state)| (*node, *state)).collect()
    }

    /// The learners that are known to be copies.
    pub(super) fn known_copies(&self) -> Vec<LearnerKey> {
        let known =
            self.states.iter().filter(|(_, state)| matches!(state, LearnerState::Kept(_) | LearnerState::Going));
        known.map(|(learner, _)| *learner).collect()
    }

    /// Gives each learner of the survey its purpose, and forgets those that are gone.
    pub(super) fn classify_learners(&mut self, survey: &ClusterSurvey, now: Instant) {
        let mut learners = BTreeSet::new();
        for range in &survey.ranges {
            for node in range.nodes_with(ReplicaRole::Learner) {
                learners.insert((range.id(), node));
                self.classify_learner(survey, range, node, now);
            }
        }
        // A range that is between two leaders is missing from the survey.
        let (seen, is_complete) =
            (BTreeSet::from_iter(survey.ranges.iter().map(ReportedRange::id)), survey.is_complete());
        let is_unseen = |range: &RangeId| !is_complete && !seen.contains(range);
        self.moves.retain(|learner| learners.contains(learner) || is_unseen(&learner.0));
        self.states.retain(|learner, state| {
            learners.contains(learner) || is_unseen(&learner.0) || *state == LearnerState::Wanted
        });
    }

    fn classify_learner(&mut self, survey: &ClusterSurvey, range: &ReportedRange, node: NodeId, now: Instant) {
        let learner = (range.id(), node);
        let is_spare = range.voters().into_iter().filter(|it| survey.state(*it).keeps_replicas()).count()
            >= survey.target_replica_count();
        let may_be_copy = survey.allows_copies
            && is_spare
            && range.id() >= FIRST_USER_RANGE
            && range.bytes <= DROP_COPY_THRESHOLD_BYTES;
        let state = match self.states.get(&learner) {
            None if self.moves.contains(&learner) || !may_be_copy || planted("copies-taken-for-moves") => {
                self.moves.insert(learner);
                return;
            }
            _ if !survey.state(node).keeps_replicas() || survey.is_damaged(range, node) => LearnerState::Going,
            _ if survey.is_short_of_space(node) => LearnerState::Going,
            None => LearnerState::Presumed,
            Some(LearnerState::Wanted) => LearnerState::Kept(now),
            Some(state) => *state,
        };
        self.states.insert(learner, state);
    }

    /// Decides by the load which copies stay, and which are wanted.
    pub(super) fn review_copies(&mut self, survey: &ClusterSurvey, reports: &LoadReports, now: Instant) {
        self.states.retain(|_, state| *state != LearnerState::Wanted);
        self.dropped.expire_old_moves(now);
        let mut held: BTreeMap<NodeId, (usize, u64)> = BTreeMap::new();
        for range in &survey.ranges {
            for (node, state) in self.learners_of(range.id()) {
                let (count, bytes) = held.entry(node).or_default();
                (*count, *bytes) = (*count + 1, *bytes + range.bytes);
                if let Some(load) = reports.range_load(range) {
                    self.review_copy(range, load, (node, state), now);
                }
            }
        }
        for range in survey.ranges.iter().filter(|range| survey.allows_copies && range.id() >= FIRST_USER_RANGE) {
            for node in reports
                .range_load(range)
                .map(|load| self.nodes_needing_copy(survey, range, load, now))
                .unwrap_or_default()
            {
                let (count, bytes) = held.entry(node).or_default();
                if *count < MAX_COPIES_AND_BYTES_PER_NODE.0 && *bytes + range.bytes <= MAX_COPIES_AND_BYTES_PER_NODE.1 {
                    (*count, *bytes) = (*count + 1, *bytes + range.bytes);
                    self.states.insert((range.id(), node), LearnerState::Wanted);
                }
            }
        }
    }

    fn review_copy(
        &mut self,
        range: &ReportedRange,
        load: &RangeLoad,
        (node, state): (NodeId, LearnerState),
        now: Instant,
    ) {
        let learner = (range.id(), node);
        let (is_worthwhile, is_used) = (
            range.bytes <= DROP_COPY_THRESHOLD_BYTES && load.entries <= MAX_ENTRIES_PER_MINUTE.1,
            load.request_rate_from(node) > 0,
        );
        match state {
            LearnerState::Presumed | LearnerState::Kept(_) if is_worthwhile && is_used => {
                self.states.insert(learner, LearnerState::Kept(now));
            }
            LearnerState::Presumed => self.reassign_to_move(learner),
            LearnerState::Kept(used) if !is_worthwhile || now >= used + UNUSED_COPY_TTL => {
                self.states.insert(learner, LearnerState::Going);
                self.dropped.note_move(learner, now);
            }
            LearnerState::Wanted | LearnerState::Kept(_) | LearnerState::Going => {}
        }
    }

    /// The nodes that should be given a copy.
    fn nodes_needing_copy(
        &self,
        survey: &ClusterSurvey,
        range: &ReportedRange,
        load: &RangeLoad,
        now: Instant,
    ) -> Vec<NodeId> {
        let is_hardly_written = load.entries <= MAX_ENTRIES_PER_MINUTE.0
            && u64::from(load.entries) * MIN_READS_PER_LOG_ENTRY <= load.request_rate();
        if !is_hardly_written || !load.is_steady || load.callers.len() < 2 || range.bytes > MAX_COPIED_RANGE_BYTES {
            return Vec::new();
        }
        // A load that cuts can share out needs no copies. The sample of a range that has some shows little of its load.
        if load.is_divisible != Some(false)
            && !self.learners_of(range.id()).iter().any(|(_, it)| matches!(it, LearnerState::Kept(_)))
        {
            return Vec::new();
        }
        let needs_copy = |node: &NodeId| {
            let is_sound = survey.state(*node) == NodeState::Live && survey.fitness(*node) < LeaderFitness::Sick;
            is_sound
                && survey.room_for(*node, range.bytes) == DiskRoom::Ample
                && range.descriptor.replica_on(*node).is_none()
                && self.dropped.has_elapsed(&(range.id(), *node), INITIAL_BACKOFF, now)
        };
        let much = load.callers.iter().filter(|(_, rate)| u64::from(*rate) >= survey.warm);
        much.map(|(node, _)| *node).filter(needs_copy).collect()
    }

    /// Makes a learner that of a move.
    fn reassign_to_move(&mut self, learner: LearnerKey) {
        self.states.remove(&learner);
        self.moves.insert(learner);
    }

    /// Takes the copies out of the descriptors.
    pub(super) fn hide_copies_from_survey(&self, survey: &mut ClusterSurvey) {
        for range in &mut survey.ranges {
            let id = range.id();
            let is_copy = |node| self.states.contains_key(&(id, node));
            range.descriptor.replicas.retain(|it| it.role != ReplicaRole::Learner || !is_copy(it.node));
        }
        survey.copied = self.states.keys().map(|(range, _)| *range).collect();
    }

    /// Adds the steps of copies to those of repair and balance, and notes the learners that those add.
    pub(super) fn plan_copy_orders(&mut self, survey: &ClusterSurvey, steps: &mut [Option<PlacementOrder>]) {
        for (range, step) in survey.ranges.iter().zip(steps).filter(|(range, _)| !range.descriptor.is_joint()) {
            if let Some(PlacementOrder::Change(_, change)) = step
                && let [AddLearner(node)] = change.changes[..]
            {
                let is_there = self.states.get(&(range.id(), node)).is_some_and(|state| *state != LearnerState::Wanted);
                self.reassign_to_move((range.id(), node));
                step.take_if(|_| is_there);
                continue;
            }
            let copies = self.learners_of(range.id());
            let mut wanted = copies
                .iter()
                .filter(|(node, it)| *it == LearnerState::Wanted && range.descriptor.replica_on(*node).is_none());
            match (&step, copies.iter().find(|(_, state)| *state == LearnerState::Going), wanted.next()) {
                (None | Some(PlacementOrder::Change(..) | PlacementOrder::Halve(..)), Some((node, _)), _) => {
                    *step = Some(range.change_replicas_order([Remove(*node)]));
                }
                (None, None, Some((node, _))) => *step = Some(range.change_replicas_order([AddLearner(*node)])),
                _ => {}
            }
        }
    }
}
