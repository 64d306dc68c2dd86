//! `quorate cluster status`: the nodes and ranges of a cluster, summed up in a few sentences.

use super::{ClusterOutputFormat, query};
use crate::client::{Connection, RowCollector};
use crate::exit::Failure;
use crate::render::sanitize_message;
use indicatif::HumanDuration;
use quorate::node::{Health, StatusWarnings, Voters};
use serde_json::json;
use std::io::{self, Write};
use std::time::Duration;

pub(super) async fn print_status(connection: &mut dyn Connection, format: ClusterOutputFormat) -> Result<(), Failure> {
    let nodes = query(connection, "SHOW NODES").await?;
    let ranges = query(connection, "SHOW RANGES").await?;
    // Older servers have no such table.
    let damaged = query(connection, Health::DAMAGED).await.map(|found| found.rows).unwrap_or_default();
    let damaged = damaged.into_iter().flatten().flatten().filter_map(|node| node.parse().ok()).collect();
    let health = Health { damaged, ..health_of(&nodes, &ranges, fetch_replication_factor(connection).await) };
    // A server without this setting is of 0.1.0, whose cluster version is 1.
    let version = query_number(connection, "SHOW cluster_version").await.unwrap_or(1);
    let warnings = fetch_warnings(connection).await;
    let mut text = sanitize_message(&health.sentence_with_warnings(&warnings)).to_string();
    match count_upgraded_nodes(&nodes, version) {
        0 => {}
        newer => text += &format!(" Being upgraded: {newer} of {} nodes run a newer release.", health.nodes),
    }
    for row in nodes.rows.iter().filter(|row| field(&nodes, row, "standing") == Some("forgotten")) {
        let node = field(&nodes, row, "node_id").unwrap_or_default();
        text +=
            &format!(" Node {node} has lost data; it rejoins by itself once every range has a majority without it.");
    }
    let (backup_age, backups) = fetch_backup_summary(connection).await.unwrap_or_default();
    text += &backups;
    let mut out = io::stdout().lock();
    match format {
        ClusterOutputFormat::Table | ClusterOutputFormat::Csv => writeln!(out, "{text}")?,
        ClusterOutputFormat::Json | ClusterOutputFormat::Jsonl => writeln!(
            out,
            "{}",
            json!({
                "schema": 1,
                "healthy": health.is_healthy() && warnings.allow_healthy(),
                "writes_refused": warnings.refuses_writes(),
                "nodes": health.nodes,
                "live_nodes": health.live,
                "ranges": health.ranges,
                "leaderless_ranges": health.leaderless,
                "under_replicated_ranges": health.under_replicated,
                "lagging_ranges": health.lagging,
                "ranges_without_majority": health.without_majority,
                "damaged_nodes": health.damaged,
                "tolerated_failures": health.tolerated,
                "cluster_version": version,
                "upgrade_held": nodes.rows.iter().any(|row| is_holding_upgrade(&nodes, row)),
                "backup_age_seconds": backup_age,
                "warnings": Vec::from_iter(warnings.messages()),
                "text": text,
            })
        )?,
    }
    Ok(())
}

/// The rows of `quorate.warnings`, or one warning that says why they cannot be read.
pub(super) async fn fetch_warnings(connection: &mut dyn Connection) -> StatusWarnings {
    let pair = |row: crate::client::Row| {
        let [kind, message] = <[_; 2]>::try_from(row).ok()?;
        kind.zip(message)
    };
    match query(connection, "SELECT kind, message FROM quorate.warnings").await {
        Ok(found) => found.rows.into_iter().filter_map(pair).collect(),
        // Older servers have no such table.
        Err(error) if error.sqlstate.as_deref() == Some("42P01") => StatusWarnings::default(),
        Err(error) => {
            let message = format!("the warnings could not be read: {}", error.message);
            StatusWarnings::from_iter([("unchecked".to_owned(), message)])
        }
    }
}

/// The age of the newest backup in seconds, and sentences about backups; `None` for a server that knows none.
async fn fetch_backup_summary(connection: &mut dyn Connection) -> Option<(Option<u64>, String)> {
    let sql = "SELECT extract(epoch FROM age)::bigint, store, database_name FROM quorate.backups ORDER BY age LIMIT 1";
    let newest = query(connection, sql).await.ok()?.rows.pop();
    let (age, mut text) = match newest.as_deref() {
        Some([Some(age), Some(store), database]) => {
            let age: u64 = age.parse().ok()?;
            let of = database.as_ref().map(|name| format!(", of database {name} alone,")).unwrap_or_default();
            let shown = HumanDuration(Duration::from_secs(age));
            (Some(age), format!(" The newest backup{of} is {shown} old, in {store}."))
        }
        _ => (None, " There is no backup; take one with: quorate backup TARGET DEST".to_owned()),
    };
    let sql = "SELECT format(' Warning: job %s: %s.', job_id, error) FROM quorate.jobs WHERE state = 'retrying'";
    text.extend(query(connection, sql).await.ok()?.rows.into_iter().flatten().flatten());
    Some((age, sanitize_message(&text).to_string()))
}

/// The replication factor. Older servers have no such table, and always the factor 3.
pub(super) async fn fetch_replication_factor(connection: &mut dyn Connection) -> usize {
    let sql = "SELECT value FROM quorate.cluster_settings WHERE name = 'replication_factor'";
    query_number(connection, sql).await.unwrap_or(3).into()
}

async fn query_number(connection: &mut dyn Connection, sql: &str) -> Option<u16> {
    query(connection, sql).await.ok()?.rows.first()?.first()?.as_deref()?.parse().ok()
}

/// The number of nodes whose release supports a newer cluster version than `version`.
fn count_upgraded_nodes(nodes: &RowCollector, version: u16) -> usize {
    let known = |row| field(nodes, row, "max_cluster_version").and_then(|known| known.parse::<u16>().ok());
    nodes
        .rows
        .iter()
        .filter(|row| is_holding_upgrade(nodes, row) || known(row).is_some_and(|known| known > version))
        .count()
}

/// Whether the node of a row holds an upgrade. It then names the held version as its newest.
fn is_holding_upgrade(nodes: &RowCollector, row: &crate::client::Row) -> bool {
    field(nodes, row, "version").is_some_and(|release| release.ends_with("(held)"))
}

/// Computes the cluster's health from the rows of SHOW NODES and SHOW RANGES.
pub(super) fn health_of(nodes: &RowCollector, ranges: &RowCollector, factor: usize) -> Health {
    let member = |row| {
        let id = field(nodes, row, "node_id").and_then(|id| id.parse().ok());
        (id.unwrap_or_default(), field(nodes, row, "status") == Some("live"))
    };
    // Arrays like `{1,2,3}`. Older servers have no column `lagging`.
    let ids = |row, name| {
        let ids = field(ranges, row, name).unwrap_or_default().trim_matches(['{', '}']).split(',');
        ids.filter_map(|id| id.parse().ok()).collect()
    };
    let range = |row| Voters {
        all: ids(row, "replicas"),
        lagging: ids(row, "lagging"),
        has_leader: field(ranges, row, "lease_holder").is_some(),
    };
    Health::of(&nodes.rows.iter().map(member).collect::<Vec<_>>(), ranges.rows.iter().map(range), factor)
}

pub(super) fn field<'a>(rows: &RowCollector, row: &'a crate::client::Row, name: &str) -> Option<&'a str> {
    let at = rows.columns.iter().position(|column| column.name == name)?;
    row.get(at)?.as_deref()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Column;

    fn rows(columns: &[&str], rows: &[&[&str]]) -> RowCollector {
        RowCollector {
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
        let health = health_of(&nodes, &ranges, 3);
        let expected = Health {
            nodes: 3,
            live: 2,
            ranges: 3,
            leaderless: 1,
            under_replicated: 2,
            lagging: 0,
            damaged: Vec::new(),
            without_majority: 1,
            down: vec![3],
            voters: 3,
            tolerated: 0,
        };
        assert_eq!(health, expected);
        assert!(health.sentence().starts_with("Not available in part. 2 of 3 nodes are up, 3 ranges."));
    }

    #[test]
    fn nodes_of_a_newer_release_are_counted_until_the_cluster_has_its_version() {
        let nodes = rows(&["node_id", "max_cluster_version"], &[&["1", "2"], &["2", "1"], &["3", "2"]]);
        assert_eq!([1, 2].map(|version| count_upgraded_nodes(&nodes, version)), [2, 0]);
        assert_eq!(count_upgraded_nodes(&rows(&["node_id"], &[&["1"]]), 1), 0, "a server that tells of no versions");
        assert_eq!(count_upgraded_nodes(&rows(&["version"], &[&["0.5.0 (held)"], &["0.4.0"]]), 5), 1);
    }

    #[test]
    fn a_cluster_that_one_more_failure_would_stop_says_so() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "down"], &["4", "live"]]);
        for (replicas, warns) in [("{1,2,3}", true), ("{1,2,4}", false)] {
            let said = health_of(&nodes, &rows(&["replicas"], &[&[replicas]]), 3).sentence();
            assert!(said.contains("Down: node 3;") && said.contains("One more failure") == warns, "{said}");
        }
    }

    #[test]
    fn a_replica_that_does_not_keep_up_does_not_count() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "live"]]);
        let ranges =
            rows(&["lease_holder", "replicas", "lagging"], &[&["1", "{1,2,3}", "{3}"], &["1", "{1,2,3}", "{}"]]);
        assert_eq!(
            health_of(&nodes, &ranges, 3).sentence(),
            "Degraded, still available. 3 of 3 nodes are up, 2 ranges. 1 ranges have a replica that does not keep up. \
             One more failure can stop the cluster."
        );
    }

    #[test]
    fn three_full_nodes_are_healthy() {
        let nodes = rows(&["node_id", "status"], &[&["1", "live"], &["2", "live"], &["3", "live"]]);
        let ranges = rows(&["lease_holder", "replicas"], &[&["1", "{1,2,3}"]]);
        assert_eq!(
            health_of(&nodes, &ranges, 3).sentence(),
            "Healthy. 3 of 3 nodes are up, 1 ranges. Every range has 3 replicas. One node may fail without data loss or downtime."
        );
    }
}
