//! Finds the sick nodes and the cut links in the reports of all nodes. It is pure, and every node runs it on nearly the same reports.
//!
//! ```text
//!   fit ──a finding that lasts──► ailing ──no finding for a while──► recovering ──probation ends──► fit
//!                                    ▲                                    │
//!                                    └──── doubles the next probation ────┘
//! ```
//! A node is compared with the median of the others. So only a minority can be sick, and nothing is found while all are slow.
//! A node that gives no report is not examined: it is down, which elections deal with.
//!
//! A disk is judged only by the writes to the Raft log, so a slow one is found only while rows are written. A link that
//! loses some of its packets is ignored until the answers over it are late by [`SEVERE_REPLY_DELAY`].
//!
//! A link is cut if both of its ends say so. The end with more cut links is blamed, or both if they have equally many.
//! Otherwise one node that reaches few others would drive all leaders to those few.
//!
//! Invariant: a diagnosis only moves leaders and chooses routes; no result depends on it.

use super::vitals::{HealthReport, LONG_PAUSE_THRESHOLD, SLOW_FSYNC_THRESHOLD, STALL_THRESHOLD};
use crate::node::placement::LeaderFitness;
use quorate_net::runtime::Instant;
use quorate_storage::NodeId;
use quorate_storage::mutation::planted;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A node is much worse than the others from this factor on.
const OUTLIER_FACTOR: u32 = 5;
/// A store whose loop has stood for this long hangs.
pub(super) const HANG_THRESHOLD: Duration = Duration::from_secs(5);
/// Answers that are this late count even if their node runs well. Less may be the queue of a link that is in full use.
pub(super) const SEVERE_REPLY_DELAY: Duration = Duration::from_millis(250);
/// How long a finding must last, and how long it must be gone.
const DEBOUNCE_TIME: Duration = Duration::from_secs(3);
/// The first probation, and how often it is doubled at most.
const PROBATION_BASE_AND_DOUBLINGS: (Duration, u32) = (Duration::from_secs(30), 5);
/// The time after the end of a probation from which the next one is a first one again.
const PROBATION_RESET_TIME: Duration = Duration::from_secs(600);

pub(super) type HealthReports<'a> = BTreeMap<NodeId, &'a HealthReport>;

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::node) enum HealthProblem {
    /// The store's loop has stood for this long.
    Hung(Duration),
    /// The process is held up for this long, again and again.
    Paused(Duration),
    /// An fsync takes this long.
    SlowDisk(Duration),
    /// The process runs well, but its answers come this much later than its distance explains.
    Late(Duration),
    /// Some nodes have no direct link to it.
    Cut,
}

impl HealthProblem {
    pub(in crate::node) fn fitness(self) -> LeaderFitness {
        match self {
            HealthProblem::Hung(_) | HealthProblem::Paused(_) | HealthProblem::SlowDisk(_) => LeaderFitness::Sick,
            HealthProblem::Late(_) | HealthProblem::Cut => LeaderFitness::BadlyLinked,
        }
    }

    /// A keyword for programs.
    pub(super) fn name(self) -> &'static str {
        match self {
            HealthProblem::Hung(_) => "hung",
            HealthProblem::Paused(_) => "paused",
            HealthProblem::SlowDisk(_) => "slow_disk",
            HealthProblem::Late(_) => "late",
            HealthProblem::Cut => "cut",
        }
    }

    /// The ailment of `node` for an operator. A cut is told of its link instead.
    pub(in crate::node) fn message(self, NodeId(node): NodeId) -> Option<String> {
        Some(match self {
            HealthProblem::Hung(time) => format!("the disk of node {node} has hung for {} s", time.as_secs()),
            HealthProblem::Paused(time) => format!(
                "node {node} is held up for {} ms at a time; check the processors and the memory of its machine",
                time.as_millis()
            ),
            HealthProblem::SlowDisk(time) => {
                format!("an fsync of node {node} takes {} ms; check its disk", time.as_millis())
            }
            HealthProblem::Late(time) => {
                format!("the answers of node {node} come {} ms late; check its network", time.as_millis())
            }
            HealthProblem::Cut => return None,
        })
    }
}

/// The health of the cluster, as one node sees it.
#[derive(Clone, Debug, Default)]
pub(in crate::node) struct Diagnosis {
    pub(in crate::node) ailing: BTreeMap<NodeId, HealthProblem>,
    /// The nodes that were ailing, and are still on probation.
    pub(in crate::node) recovering: BTreeSet<NodeId>,
    /// The cut links, each with the lower id first.
    pub(in crate::node) cuts: BTreeSet<(NodeId, NodeId)>,
}

impl Diagnosis {
    /// The fitness of all nodes that are not fit.
    pub(in crate::node) fn unfit_nodes(&self) -> BTreeMap<NodeId, LeaderFitness> {
        let recovering = self.recovering.iter().map(|node| (*node, LeaderFitness::Recovering));
        recovering.chain(self.ailing.iter().map(|(node, ailment)| (*node, ailment.fitness()))).collect()
    }

    pub(in crate::node) fn sick_nodes(&self) -> BTreeSet<NodeId> {
        self.ailing
            .iter()
            .filter(|(_, ailment)| ailment.fitness() == LeaderFitness::Sick)
            .map(|(node, _)| *node)
            .collect()
    }

    pub(super) fn is_hung(&self, node: NodeId) -> bool {
        matches!(self.ailing.get(&node), Some(HealthProblem::Hung(_)))
    }
}

/// The findings of the past, which keep a diagnosis from changing with every report.
#[derive(Debug, Default)]
pub(super) struct DiagnosisHistory {
    cases: BTreeMap<NodeId, NodeProblemHistory>,
    probations: BTreeMap<NodeId, NodeProbation>,
}

#[derive(Debug)]
struct NodeProblemHistory {
    /// The fitness that the last finding has led to, and since when none has been better.
    fitness: LeaderFitness,
    since: Instant,
    first_found: Instant,
    last_found: Instant,
    /// The last finding that has lasted.
    confirmed: Option<HealthProblem>,
}

#[derive(Debug)]
struct NodeProbation {
    doublings: u32,
    end: Instant,
}

impl DiagnosisHistory {
    pub(super) fn diagnose(&mut self, reports: &HealthReports<'_>, now: Instant) -> Diagnosis {
        let mut cuts = cut_links(reports);
        let mut found: BTreeMap<NodeId, HealthProblem> =
            nodes_blamed_for_cuts(&cuts).map(|node| (node, HealthProblem::Cut)).collect();
        let examination = HealthOutlierDetector::of(reports);
        found.extend(reports.iter().filter_map(|(node, own)| Some((*node, examination.find_problem(*node, own)?))));
        let lingers = |case: &NodeProblemHistory| case.confirmed.is_some() && now < case.last_found + DEBOUNCE_TIME;
        self.cases.retain(|node, case| found.contains_key(node) || lingers(case));
        self.probations.retain(|_, probation| now < probation.end + PROBATION_RESET_TIME);
        found.into_iter().for_each(|(node, ailment)| self.record_problem(node, ailment, now));
        let confirmed = self.cases.iter().filter_map(|(node, case)| Some((*node, case.confirmed?)));
        let ailing: BTreeMap<NodeId, HealthProblem> = confirmed.collect();
        cuts.retain(|(one, other)| ailing.contains_key(one) || ailing.contains_key(other));
        let on_probation = self.probations.iter().filter(|(node, it)| now < it.end && !ailing.contains_key(node));
        Diagnosis { recovering: on_probation.map(|(node, _)| *node).collect(), ailing, cuts }
    }

    fn record_problem(&mut self, node: NodeId, ailment: HealthProblem, now: Instant) {
        let fitness = ailment.fitness();
        let case = self.cases.entry(node).or_insert(NodeProblemHistory {
            fitness,
            since: now,
            first_found: now,
            last_found: now,
            confirmed: None,
        });
        if fitness > case.fitness {
            case.since = now;
        }
        (case.fitness, case.last_found) = (fitness, now);
        // Worse findings in between count towards a mild one, or a node that alternates would never be found.
        let since = if fitness == LeaderFitness::Sick { case.since } else { case.first_found };
        if now < since + DEBOUNCE_TIME {
            return;
        }
        let is_new = case.confirmed.replace(ailment).is_none();
        let doublings = self.probations.get(&node).map_or(0, |former| former.doublings + u32::from(is_new));
        let doublings = doublings.min(PROBATION_BASE_AND_DOUBLINGS.1);
        self.probations
            .insert(node, NodeProbation { doublings, end: now + PROBATION_BASE_AND_DOUBLINGS.0 * (1 << doublings) });
    }
}

fn cut_links(reports: &HealthReports<'_>) -> BTreeSet<(NodeId, NodeId)> {
    let unanswered = reports.iter().flat_map(|(node, own)| own.silent.iter().map(move |peer| (*node, *peer)));
    let is_mutual = |node, peer| reports.get(&peer).is_some_and(|theirs| theirs.silent.contains(&node));
    unanswered.filter(|(node, peer)| node < peer && is_mutual(*node, *peer)).collect()
}

fn nodes_blamed_for_cuts(cuts: &BTreeSet<(NodeId, NodeId)>) -> impl Iterator<Item = NodeId> {
    let ends = || cuts.iter().flat_map(|(one, other)| [(*one, *other), (*other, *one)]);
    let mut counts = BTreeMap::<NodeId, usize>::new();
    ends().for_each(|(node, _)| *counts.entry(node).or_default() += 1);
    ends().filter(move |(node, other)| counts[node] >= counts[other]).map(|(node, _)| node)
}

/// Compares each node with the others.
struct HealthOutlierDetector<'a> {
    reports: &'a HealthReports<'a>,
    /// The lateness that a majority of the other nodes find, for each node that some find late.
    lateness: BTreeMap<NodeId, Duration>,
}

impl<'a> HealthOutlierDetector<'a> {
    fn of(reports: &'a HealthReports<'a>) -> HealthOutlierDetector<'a> {
        let named: BTreeSet<NodeId> = reports.values().flat_map(|vitals| vitals.late.keys().copied()).collect();
        let by_majority = |node: NodeId| {
            let found = sorted_peer_measures(reports, node, |_, vitals| {
                Some(vitals.late.get(&node).copied().unwrap_or_default())
            });
            Some((node, *found.get(found.len().checked_sub(1)? / 2)?))
        };
        HealthOutlierDetector { reports, lateness: named.into_iter().filter_map(by_majority).collect() }
    }

    fn find_problem(&self, node: NodeId, own: &HealthReport) -> Option<HealthProblem> {
        let lateness = |node: NodeId| self.lateness.get(&node).copied().unwrap_or_default();
        let excess = |least: Duration, measure: &dyn Fn(NodeId, &HealthReport) -> Option<Duration>| {
            let value = measure(node, own).filter(|value| *value >= least)?;
            let others = sorted_peer_measures(self.reports, node, measure);
            let usual = others.get(others.len() / 2)?;
            (value >= usual.saturating_mul(OUTLIER_FACTOR) || planted("sick-like-all")).then_some(value)
        };
        // The peers of a node that stops get no late answers, but none at all.
        let is_noticed = |pause: &Duration| lateness(node) >= LONG_PAUSE_THRESHOLD || *pause >= STALL_THRESHOLD;
        let paused = || excess(LONG_PAUSE_THRESHOLD, &|_, vitals| Some(vitals.pause)).filter(is_noticed);
        (excess(HANG_THRESHOLD, &|_, vitals| Some(vitals.hang)).map(HealthProblem::Hung))
            .or_else(|| paused().map(HealthProblem::Paused))
            .or_else(|| excess(SLOW_FSYNC_THRESHOLD, &|_, vitals| vitals.fsync).map(HealthProblem::SlowDisk))
            .or_else(|| excess(SEVERE_REPLY_DELAY, &|node, _| Some(lateness(node))).map(HealthProblem::Late))
    }
}

/// The measures of all nodes but one, in ascending order.
fn sorted_peer_measures(
    reports: &HealthReports<'_>,
    but: NodeId,
    measure: impl Fn(NodeId, &HealthReport) -> Option<Duration>,
) -> Vec<Duration> {
    let others = reports.iter().filter(|(node, _)| **node != but);
    let mut values: Vec<Duration> = others.filter_map(|(node, vitals)| measure(*node, vitals)).collect();
    values.sort_unstable();
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    fn well(count: usize) -> Vec<HealthReport> {
        vec![HealthReport { pause: ms(1), fsync: Some(ms(2)), ..HealthReport::default() }; count]
    }

    fn reports(all: &[HealthReport]) -> HealthReports<'_> {
        (0..).map(NodeId).zip(all).collect()
    }

    /// The ailments that lasting reports lead to, as `node:name`.
    fn ailments(all: &[HealthReport]) -> String {
        let (mut history, began) = (DiagnosisHistory::default(), Instant::now());
        assert!(history.diagnose(&reports(all), began).ailing.is_empty(), "a finding must last");
        let ailing = history.diagnose(&reports(all), began + DEBOUNCE_TIME).ailing;
        Vec::from_iter(ailing.iter().map(|(node, ailment)| format!("{}:{}", node.0, ailment.name()))).join(" ")
    }

    fn only_a_minority_is_sick() {
        for (count, slow, expected) in
            [(3, 1, "0:slow_disk"), (3, 2, ""), (3, 3, ""), (5, 2, "0:slow_disk 1:slow_disk"), (5, 3, ""), (1, 1, "")]
        {
            let mut all = well(count);
            all[..slow].iter_mut().for_each(|vitals| vitals.fsync = Some(ms(500)));
            assert_eq!(ailments(&all), expected, "{slow} of {count}");
        }
    }

    #[test]
    fn a_node_that_is_as_slow_as_most_is_not_sick() {
        only_a_minority_is_sick();
        quorate_storage::mutation::assert_bug_detected("sick-like-all", only_a_minority_is_sick);
    }

    #[test]
    fn idle_disks_are_no_measure() {
        let mut all = vec![HealthReport::default(); 9];
        all[..3].iter_mut().for_each(|vitals| vitals.fsync = Some(ms(500)));
        assert_eq!(ailments(&all), "");
        all[0].hang = HANG_THRESHOLD;
        assert_eq!(ailments(&all), "0:hung");
    }

    #[test]
    fn pauses_count_once_a_majority_notices_them() {
        let mut all = well(3);
        all[0].pause = ms(400);
        all[0].late = [(NodeId(1), ms(400)), (NodeId(2), ms(400))].into();
        all[1].late.insert(NodeId(0), ms(400));
        assert_eq!(ailments(&all), "");
        all[2].late.insert(NodeId(0), ms(300));
        assert_eq!(ailments(&all), "0:paused");
        all[0].pause = ms(1);
        assert_eq!(ailments(&all), "0:late");
        all[2].late.insert(NodeId(0), ms(50));
        assert_eq!(ailments(&all), "", "a busy node, or a full link");
    }

    #[test]
    fn the_end_with_more_cut_links_is_blamed() {
        let cut = |links: &[(usize, usize)]| {
            let mut all = well(5);
            links.iter().for_each(|(node, peer)| all[*node].silent.extend([NodeId(*peer as u64)]));
            ailments(&all)
        };
        assert_eq!(cut(&[(0, 1), (1, 0)]), "0:cut 1:cut");
        assert_eq!(cut(&[(0, 1), (1, 0), (0, 2), (2, 0)]), "0:cut");
        assert_eq!(cut(&[(1, 0), (2, 0), (3, 0), (4, 0)]), "", "the last report of a node that has died");
    }

    #[test]
    fn a_worse_finding_must_last_too() {
        let (mut history, began, mut all) = (DiagnosisHistory::default(), Instant::now(), well(3));
        (all[0].silent, all[1].silent) = ([NodeId(1)].into(), [NodeId(0)].into());
        history.diagnose(&reports(&all), began);
        history.diagnose(&reports(&all), began + DEBOUNCE_TIME);
        all[0].fsync = Some(ms(500));
        let found =
            [2, 3].map(|times| history.diagnose(&reports(&all), began + DEBOUNCE_TIME * times).ailing[&NodeId(0)]);
        assert_eq!(found, [HealthProblem::Cut, HealthProblem::SlowDisk(ms(500))]);
    }

    #[test]
    fn alternating_findings_confirm_the_milder() {
        let (mut history, began, mut all) = (DiagnosisHistory::default(), Instant::now(), well(3));
        (all[0].silent, all[1].silent) = ([NodeId(1)].into(), [NodeId(0)].into());
        let mut found = Vec::new();
        for second in 0..6 {
            all[0].fsync = Some(ms(2 + second % 2 * 500));
            found.push(history.diagnose(&reports(&all), began + ms(1000 * second)).ailing.get(&NodeId(0)).copied());
        }
        assert_eq!(found[3..], [None, Some(HealthProblem::Cut), Some(HealthProblem::Cut)]);
    }

    #[test]
    fn a_relapse_doubles_the_probation() {
        let (mut history, mut now) = (DiagnosisHistory::default(), Instant::now());
        let mut sick = well(3);
        sick[0].fsync = Some(ms(500));
        for expected in [30, 60, 120] {
            for _ in 0..10 {
                now += ms(1000);
                history.diagnose(&reports(&sick), now);
            }
            let mut is_fit =
                |seconds| history.diagnose(&reports(&well(3)), now + ms(1000 * seconds)).unfit_nodes().is_empty();
            assert_eq!((1..1000).find(|seconds| is_fit(*seconds)), Some(expected));
            now += ms(1000 * expected);
        }
    }
}
