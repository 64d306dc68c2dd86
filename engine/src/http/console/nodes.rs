//! The page of nodes.

use super::action::action_button;
use super::chart::Unit;
use super::load;
use super::parts::{badge, card, number_cell, table};
use super::query::{NamedRow, PageBuilder};
use maud::{Markup, html};

pub(super) const NODES_SQL: &str = "SELECT * FROM quorate.nodes ORDER BY node_id";
const NODE_WARNINGS_SQL: &str = "SELECT message FROM quorate.warnings WHERE kind IN ('node', 'link')";
const LATEST_METRICS_SQL: &str = "SELECT DISTINCT ON (node_id) *
FROM quorate.metrics
WHERE time > now() - interval '1 minute'
ORDER BY node_id, time DESC";

const MEMORY_SQL: &str =
    "SELECT node_id, part, bytes, share_bytes, (bytes / sum(bytes) OVER (PARTITION BY node_id))::float8 AS fraction
FROM quorate.memory
ORDER BY node_id, bytes DESC";

/// Heading, column of `quorate.metrics`, and unit.
const METRIC_COLUMNS: [(&str, &str, Unit); 8] = [
    (">Statements/s", "statements", Unit::Count),
    (">CPU cores", "cpu_cores", Unit::Count),
    (">Memory", "memory_bytes", Unit::Bytes),
    (">Stored", "store_bytes", Unit::Bytes),
    (">Disk free", "disk_free_bytes", Unit::Bytes),
    (">fsync p99", "fsync_p99_ms", Unit::Milliseconds),
    (">Round trip", "round_trip_ms", Unit::Milliseconds),
    (">Followers lack", "replica_lag", Unit::Count),
];

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let nodes = page.query(NODES_SQL, &[]).await;
    let ailments = page.query(NODE_WARNINGS_SQL, &[]).await;
    let latest = page.query(LATEST_METRICS_SQL, &[]).await;
    let memory = page.query(MEMORY_SQL, &[]).await;
    let load = load::node_load_card(page).await;
    let part = |row: NamedRow<'_>| {
        html! {
            td { b { (row.text("node_id")) } }
            td { (row.text("part")) }
            (number_cell(row.number("bytes"), Unit::Bytes))
            (number_cell(row.number("share_bytes"), Unit::Bytes))
            td { (super::parts::bar(row.number("fraction").unwrap_or_default())) }
        }
    };
    let member = |row: NamedRow<'_>| {
        html! {
            td { b { (row.text("node_id")) } }
            td { (status(row)) }
            td { code { (row.text("sql_address")) } }
            td { code { (row.text("address")) } }
            td { (row.text("locality")) }
            td { (row.text("version")) }
            (number_cell(row.number("ranges"), Unit::Count))
            (number_cell(row.number("leases"), Unit::Count))
            td.actions { @if row.text("status") == "live" { (action_button(page, "Drain", "drain", row.int("node_id"))) } }
        }
    };
    let measured = |row: NamedRow<'_>| {
        html! { td { b { (row.text("node_id")) } } @for (_, column, unit) in METRIC_COLUMNS { (number_cell(row.number(column), unit)) } }
    };
    let headings = ["Node", "Status", "For clients", "For nodes", "Locality", "Release", ">Replicas", ">Leads", ""];
    let resources: Vec<&str> = ["Node"].into_iter().chain(METRIC_COLUMNS.map(|(heading, ..)| heading)).collect();
    html! {
        @if ailments.first().is_some() || ailments.error().is_some() {
            (card("Sick nodes and cut links", &ailments, "", html! { @for row in ailments.rows() { p { (badge("warn", "degraded")) " " (row.text("message")) } } }))
        }
        (card("Members", &nodes, "No node is known.", table(&headings, nodes.rows(), &member)))
        (load)
        (card("Resources", &latest, "Nodes measure themselves every five seconds. The first figures are on their way.", table(&resources, latest.rows(), &measured)))
        (card("Memory", &memory, "No node has answered.", table(&["Node", "Part", ">Uses", ">May use", ""], memory.rows(), &part)))
    }
}

fn status(node: NamedRow<'_>) -> Markup {
    match (node.text("status").as_str(), node.text("standing").as_str()) {
        ("live", "member") => badge("ok", "live"),
        ("live", standing) => badge("warn", standing),
        (_, "member") => badge("bad", "down"),
        (_, standing) => badge("bad", standing),
    }
}
