//! The health of a node and of its cluster: what operators are shown, and the search for damage.
//!
//! This file sums the cluster up in a few sentences, for `quorate cluster status` and the console.
//!
//! | file | job |
//! |---|---|
//! | `vitals.rs` | a node's report of its pauses, its disk and its links |
//! | `prober.rs` | exchanges those reports, and routes around cut links |
//! | `machines.rs` | the free space and the wall clock of each live node, which the probes also carry |
//! | `clocks.rs` | compares those clocks |
//! | `diagnosis.rs` | finds the sick nodes and the cut links in the reports (pure) |
//! | `diagnosis_reporting.rs` | tells operators and sessions of the diagnosis |
//! | `census.rs` | all ranges and nodes |
//! | `outage.rs` | the silent nodes and those that have lost data, without a quorum |
//! | `info.rs` | the cluster as SQL sessions see it |
//! | `lagging.rs` | voters that do not keep up with their leaders |
//! | `catch_up.rs` | whether a started node carries its replicas again, for rollouts |
//! | `warnings.rs` | conditions that need an operator |
//! | `unfinished.rs` | the warnings of invalid indexes and forgotten prepared transactions |
//! | `metrics.rs` | the node's metrics, in the OpenMetrics format |
//! | `work.rs` | counts of requests, messages and entries, and the CPU time of threads |
//! | `monitor.rs` | samples of metrics and heat, and questions to other nodes |
//! | `checksum.rs` | CHECK: compares the replicas of each range |
//! | `damage.rs` | paces the scrub, and reports damaged replicas |

#[cfg(feature = "http")]
pub(super) mod catch_up;
pub(super) mod census;
mod checksum;
mod clocks;
pub(super) mod damage;
mod diagnosis;
pub(super) mod diagnosis_reporting;
mod info;
pub(super) mod lagging;
pub(super) mod machines;
pub(super) mod metrics;
pub(super) mod monitor;
pub(super) mod outage;
pub(super) mod prober;
mod unfinished;
mod vitals;
pub(super) mod warnings;
pub(super) mod work;

use super::placement::voter_count_for;

/// The voters of a range, by node id.
#[derive(Debug)]
pub struct Voters {
    /// All voters of the range.
    pub all: Vec<u64>,
    /// The voters that do not keep up with the leader. Damaged ones count too if another lags or the range has no
    /// leader.
    pub lagging: Vec<u64>,
    /// Whether one of the voters leads.
    pub has_leader: bool,
}

/// A summary of the nodes and ranges of a cluster.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Health {
    /// The number of members.
    pub nodes: usize,
    /// The number of members that answer.
    pub live: usize,
    /// The number of ranges.
    pub ranges: usize,
    /// Ranges without a leader.
    pub leaderless: usize,
    /// Ranges with too few voters.
    pub under_replicated: usize,
    /// Ranges with a voter that is live but does not keep up.
    pub lagging: usize,
    /// Ranges without a live majority of voters, and those that have stopped because one voter is down and another
    /// damaged.
    pub without_majority: usize,
    /// The ids of the nodes that are down.
    pub down: Vec<u64>,
    /// The ids of the nodes with damaged files or replicas; [`Health::of`] knows of none.
    pub damaged: Vec<u64>,
    /// The voters that each range should have.
    pub voters: usize,
    /// How many more nodes may fail before some range stops.
    pub tolerated: usize,
}

/// The messages of `quorate.warnings`, by their effect on the verdict. It is collected from pairs of kind and message.
#[derive(Clone, Debug, Default)]
pub struct StatusWarnings {
    /// Writes are refused.
    refusals: Vec<String>,
    /// Sick nodes and cut links.
    ailments: Vec<String>,
    /// These leave the verdict alone, since scripts wait for the word "Healthy".
    others: Vec<String>,
}

impl StatusWarnings {
    /// Whether some writes are refused because disks are full.
    #[must_use]
    pub fn refuses_writes(&self) -> bool {
        !self.refusals.is_empty()
    }

    /// Whether a cluster with these warnings can be healthy.
    #[must_use]
    pub fn allow_healthy(&self) -> bool {
        self.refusals.is_empty() && self.ailments.is_empty()
    }

    /// Whether there is no warning.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.messages().next().is_none()
    }

    /// All messages, the gravest first.
    pub fn messages(&self) -> impl Iterator<Item = &str> {
        self.refusals.iter().chain(&self.ailments).chain(&self.others).map(String::as_str)
    }
}

impl FromIterator<(String, String)> for StatusWarnings {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(rows: I) -> StatusWarnings {
        let mut warnings = StatusWarnings::default();
        for (kind, message) in rows {
            match kind.as_str() {
                "writes" => warnings.refusals.push(message),
                "node" | "link" => warnings.ailments.push(message),
                _ => warnings.others.push(message),
            }
        }
        warnings
    }
}

impl Health {
    /// The query for [`Health::damaged`].
    pub const DAMAGED: &str =
        "SELECT node_id FROM quorate.scrubs WHERE damaged_files <> '{}' OR damaged_ranges <> '{}'";

    /// Sums up the nodes, each with its id and whether it is live, and the voters of each range.
    pub fn of(nodes: &[(u64, bool)], ranges: impl Iterator<Item = Voters>, factor: usize) -> Health {
        let down: Vec<u64> = nodes.iter().filter(|(_, is_live)| !is_live).map(|(id, _)| *id).collect();
        let (live, voters) = (nodes.len() - down.len(), voter_count_for(nodes.len().min(factor)));
        let mut health = Health { nodes: nodes.len(), live, down, voters, tolerated: voters / 2, ..Health::default() };
        for Voters { all: voters, lagging, has_leader } in ranges {
            let live = || voters.iter().filter(|voter| nodes.contains(&(**voter, true)));
            let (up, current) = (live().count(), live().filter(|voter| !lagging.contains(voter)).count());
            health.lagging += usize::from(current < up);
            health.ranges += 1;
            health.leaderless += usize::from(!has_leader);
            health.under_replicated += usize::from(voters.len() < health.voters);
            health.tolerated = health.tolerated.min(current.saturating_sub(voters.len() / 2 + 1));
            let has_stopped = up < voters.len() && current * 2 <= voters.len() && (!has_leader || current == 0);
            health.without_majority += usize::from(up * 2 <= voters.len() || has_stopped);
        }
        health
    }

    /// Whether all nodes are up and all ranges have their replicas, which keep up.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        let are_replicated = self.under_replicated == 0 && self.lagging == 0 && self.without_majority == 0;
        self.live == self.nodes && are_replicated && self.damaged.is_empty()
    }

    /// The verdict in one sentence, and the facts in a few more.
    #[must_use]
    pub fn sentence(&self) -> String {
        self.sentence_with(&[])
    }

    /// Like [`Health::sentence`], for a cluster with these sick nodes and cut links.
    #[must_use]
    pub fn sentence_with(&self, ailments: &[String]) -> String {
        self.verdict(&StatusWarnings { ailments: ailments.to_vec(), ..StatusWarnings::default() })
    }

    /// Like [`Health::sentence`], with all warnings.
    #[must_use]
    pub fn sentence_with_warnings(&self, warnings: &StatusWarnings) -> String {
        let others = warnings.others.iter().map(|warning| format!(" Warning: {warning}."));
        std::iter::once(self.verdict(warnings)).chain(others).collect()
    }

    /// The verdict and the facts, with the warnings that bear on the verdict.
    fn verdict(&self, warnings: &StatusWarnings) -> String {
        let Health { nodes, live, ranges, under_replicated, without_majority, voters, .. } = self;
        let mut facts = format!("{live} of {nodes} nodes are up, {ranges} ranges.");
        if !self.down.is_empty() {
            facts += &format!(
                " Down: node {}; start again, or replace and remove.",
                self.down.iter().map(u64::to_string).collect::<Vec<_>>().join(", node ")
            );
        }
        if !self.damaged.is_empty() {
            let nodes = self.damaged.iter().map(u64::to_string).collect::<Vec<_>>().join(", node ");
            facts += &format!(" Damaged files on node {nodes}; see quorate.scrubs.");
        }
        facts.extend(warnings.refusals.iter().chain(&warnings.ailments).map(|warning| format!(" Warning: {warning}.")));
        if *without_majority > 0 {
            return format!(
                "Not available in part. {facts} {without_majority} ranges have no majority of sound replicas. \
                 If the missing nodes are lost for good, see: quorate cluster recover --help."
            );
        }
        if warnings.refuses_writes() {
            return format!("Not available for writes. {facts}");
        }
        if self.is_healthy() && warnings.allow_healthy() {
            return format!("Healthy. {facts} {}", self.redundancy());
        }
        if *under_replicated > 0 {
            facts += &format!(" {under_replicated} ranges have fewer than {voters} replicas.");
        }
        if self.lagging > 0 {
            facts += &format!(" {} ranges have a replica that does not keep up.", self.lagging);
        }
        if self.tolerated == 0 {
            facts += " One more failure can stop the cluster.";
        }
        format!("Degraded, still available. {facts}")
    }

    /// Describes the failures that a healthy cluster survives.
    fn redundancy(&self) -> &'static str {
        match (self.voters, self.nodes) {
            (1, 1) => "No node may fail: a third one would change that.",
            (1, 2) => "One node alone decides each range, and must not fail: a third one would change that.",
            (1, _) => "No node may fail: replication_factor is 1.",
            (3, _) => "Every range has 3 replicas. One node may fail without data loss or downtime.",
            _ => "Every range has 5 replicas. Two nodes may fail without data loss or downtime.",
        }
    }
}
