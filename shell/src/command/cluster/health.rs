//! `quorate cluster status`: the nodes and ranges of a cluster, summed up in a few sentences.

use super::{Answer, query};
use crate::client::{Connection, Rows};
use crate::exit::Failure;
use serde_json::json;
use std::io::{self, Write};

/// What the nodes and ranges of a cluster add up to.
#[derive(Debug, Default, PartialEq, Eq)]
struct Health {
    nodes: usize,
    live: usize,
    ranges: usize,
    leaderless: usize,
    under_replicated: usize,
    without_majority: usize,
    /// The ids of the nodes that are down.
    down: Vec<String>,
    /// The voters that each range should have.
    voters: usize,
    /// How many more nodes may fail before some range stops.
    tolerated: usize,
}

pub(super) async fn status(connection: &mut dyn Connection, format: Answer) -> Result<(), Failure> {
    let nodes = query(connection, "SHOW NODES").await?;
    let ranges = query(connection, "SHOW RANGES").await?;
    // Older servers have no such table, and always the factor 3.
    let factor =
        number(connection, "SELECT value FROM quorate.cluster_settings WHERE name = 'replication_factor'").await;
    let health = Health::of(&nodes, &ranges, factor.unwrap_or(3).into());
    // Servers that do not know this setting are of the release in which the version was 1.
    let version = number(connection, "SHOW cluster_version").await.unwrap_or(1);
    let mut text = match upgraded(&nodes, version) {
        0 => health.sentence(),
        newer => {
            format!("{} Being upgraded: {newer} of {} nodes run a newer release.", health.sentence(), health.nodes)
        }
    };
    let passwords = "SELECT 1 FROM quorate.cluster_settings WHERE name = 'require_password' AND value = 'mixed'";
    if number(connection, passwords).await.is_some() {
        text += " Warning: only some nodes ask for passwords, and any node opens the whole cluster. To close all: \
                 quorate cluster settings --set require_password=on TARGET";
    }
    let mut out = io::stdout().lock();
    match format {
        Answer::Table | Answer::Csv => writeln!(out, "{text}")?,
        Answer::Json | Answer::Jsonl => writeln!(
            out,
            "{}",
            json!({
                "schema": 1,
                "healthy": health.is_healthy(),
                "nodes": health.nodes,
                "live_nodes": health.live,
                "ranges": health.ranges,
                "leaderless_ranges": health.leaderless,
                "under_replicated_ranges": health.under_replicated,
                "ranges_without_majority": health.without_majority,
                "tolerated_failures": health.tolerated,
                "cluster_version": version,
                "text": text,
            })
        )?,
    }
    Ok(())
}

async fn number(connection: &mut dyn Connection, sql: &str) -> Option<u16> {
    query(connection, sql).await.ok()?.rows.first()?.first()?.as_deref()?.parse().ok()
}

/// How many nodes run a release that knows more than the version that the cluster has reached.
fn upgraded(nodes: &Rows, version: u16) -> usize {
    let known = |row| field(nodes, row, "max_cluster_version").and_then(|known| known.parse::<u16>().ok());
    nodes.rows.iter().filter(|row| known(row).is_some_and(|known| known > version)).count()
}

impl Health {
    fn of(nodes: &Rows, ranges: &Rows, factor: usize) -> Health {
        let mut health = Health { nodes: nodes.rows.len(), ranges: ranges.rows.len(), ..Health::default() };
        let mut live = Vec::new();
        for row in &nodes.rows {
            let id = field(nodes, row, "node_id").unwrap_or_default();
            if field(nodes, row, "status") == Some("live") {
                live.push(id);
            } else {
                health.down.push(id.to_owned());
            }
        }
        health.live = live.len();
        // The number of voters is odd.
        health.voters = health.nodes.min(factor).saturating_sub(1) | 1;
        health.tolerated = health.voters / 2;
        for row in &ranges.rows {
            // `{1,2,3}`: those that vote.
            let replicas = field(ranges, row, "replicas").unwrap_or_default().trim_matches(['{', '}']);
            let voters: Vec<&str> = replicas.split(',').filter(|voter| !voter.is_empty()).collect();
            let up = voters.iter().filter(|voter| live.contains(*voter)).count();
            health.leaderless += usize::from(field(ranges, row, "lease_holder").is_none());
            health.under_replicated += usize::from(voters.len() < health.voters);
            health.tolerated = health.tolerated.min(up.saturating_sub(voters.len() / 2 + 1));
            health.without_majority += usize::from(up * 2 <= voters.len());
        }
        health
    }

    fn is_healthy(&self) -> bool {
        self.live == self.nodes && self.under_replicated == 0 && self.without_majority == 0
    }

    fn sentence(&self) -> String {
        let Health { nodes, live, ranges, under_replicated, without_majority, voters, .. } = self;
        let mut facts = format!("{live} of {nodes} nodes are up, {ranges} ranges.");
        if !self.down.is_empty() {
            facts += &format!(" Down: node {}; start again, or replace and remove.", self.down.join(", node "));
        }
        if *without_majority > 0 {
            return format!("Not available in part. {facts} {without_majority} ranges have no majority of replicas.");
        }
        if self.is_healthy() {
            return format!("Healthy. {facts} {}", self.redundancy());
        }
        if *under_replicated > 0 {
            facts += &format!(" {under_replicated} ranges have fewer than {voters} replicas.");
        }
        if self.tolerated == 0 {
            facts += " One more failure can stop the cluster.";
        }
        format!("Degraded, still available. {facts}")
    }

    /// What a healthy cluster survives.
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

pub(super) fn field<'a>(rows: &Rows, row: &'a crate::client::Row, name: &str) -> Option<&'a str> {
    let at = rows.columns.iter().position(|column| column.name == name)?;
    row.get(at)?.as_deref()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Column;

    fn rows(columns: &[&str], rows: &[&[&str]]) -> Rows {
        Rows {
            columns: columns.iter().copied().map(Column::text).collect(),
            rows: rows
                .iter()
                .map(|row| row.iter().map(|cell| (*cell != "-").then(|| (*cell).to_owned())).collect())
                .collect(),
        }
    }

    #[test]
    fn health_counts_voters_on_live_nodes() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "down"]]);
        let ranges = rows(
            &["range_id", "lease_holder", "replicas", "learners"],
            &[&["1", "1", "{1,2,3}", "{}"], &["2", "-", "{3}", "{}"], &["3", "2", "{2}", "{3}"]],
        );
        let health = Health::of(&nodes, &ranges, 3);
        let expected = Health {
            nodes: 3,
            live: 2,
            ranges: 3,
            leaderless: 1,
            under_replicated: 2,
            without_majority: 1,
            down: vec!["3".into()],
            voters: 3,
            tolerated: 0,
        };
        assert_eq!(health, expected);
        assert!(health.sentence().starts_with("Not available in part. 2 of 3 nodes are up, 3 ranges."));
    }

    #[test]
    fn nodes_of_a_newer_release_are_counted_until_the_cluster_has_its_version() {
        let nodes = rows(&["node_id", "max_cluster_version"], &[&["1", "2"], &["2", "1"], &["3", "2"]]);
        assert_eq!([1, 2].map(|version| upgraded(&nodes, version)), [2, 0]);
        assert_eq!(upgraded(&rows(&["node_id"], &[&["1"]]), 1), 0, "a server that tells of no versions");
    }

    #[test]
    fn a_cluster_that_one_more_failure_would_stop_says_so() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "down"], &["4", "live"]]);
        for (replicas, warns) in [("{1,2,3}", true), ("{1,2,4}", false)] {
            let said = Health::of(&nodes, &rows(&["replicas"], &[&[replicas]]), 3).sentence();
            assert!(said.contains("Down: node 3;") && said.contains("One more failure") == warns, "{said}");
        }
    }

    #[test]
    fn three_full_nodes_are_healthy() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "live"]]);
        let ranges = rows(&["lease_holder", "replicas"], &[&["1", "{1,2,3}"]]);
        assert_eq!(
            Health::of(&nodes, &ranges, 3).sentence(),
            "Healthy. 3 of 3 nodes are up, 1 ranges. Every range has 3 replicas. One node may fail without data loss or downtime."
        );
    }
}
