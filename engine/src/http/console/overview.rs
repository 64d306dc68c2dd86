//! The first page: whether all is well, the load, the ranges by node, and the last events.

use super::chart::{Unit, spark};
use super::events::{self, ConsoleEvent, EVENTS_SQL};
use super::metrics::{Aggregation, MetricSamples};
use super::parts::{badge, card, format_age};
use super::query::{ConsoleQuery, NamedRow, PageBuilder};
use super::{nodes, ranges};
use crate::http::logins::ConsoleLogin;
use crate::node::{Health, Node, StatusWarnings};
use maud::{Markup, html};
use quorate_planner::catalog::{ActingRole, DatabaseId};

const REPLICATION_FACTOR_SQL: &str =
    "SELECT value::int8 AS factor FROM quorate.cluster_settings WHERE name = 'replication_factor'";
const WARNINGS_SQL: &str = "SELECT kind, message FROM quorate.warnings";
const NEWEST_BACKUP_SQL: &str = "SELECT max(restorable_time) AS newest FROM quorate.backups";

/// Title, column of `quorate.metrics`, unit, and how the nodes add up.
const METRIC_TILES: [(&str, &str, Unit, Aggregation); 4] = [
    ("Statements a second", "statements", Unit::Count, Aggregation::Sum),
    ("Commits a second", "commits", Unit::Count, Aggregation::Sum),
    ("Latency, p99", "p99_ms", Unit::Milliseconds, Aggregation::Most),
    ("Retries a second", "retries", Unit::Count, Aggregation::Sum),
];

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let nodes = page.query(nodes::NODES_SQL, &[]).await;
    let ranges = page.query(ranges::REPLICA_PLACEMENT_SQL, &[]).await;
    let factor = page.query(REPLICATION_FACTOR_SQL, &[]).await.first().map_or(3, |row| row.int("factor"));
    let damaged = page.query(Health::DAMAGED, &[]).await;
    let warnings = page.query(WARNINGS_SQL, &[]).await;
    let backup = page.query(NEWEST_BACKUP_SQL, &[]).await;
    let samples = MetricSamples::read(page, 900).await;
    let events = page.query(EVENTS_SQL, &[]).await;
    let backup = backup.first().map(|row| match page.age(row, "newest") {
        Some(age) => format!(" The newest backup is {} old.", format_age(age)),
        None => " There is no backup.".to_owned(),
    });
    let (state, sentences) = health_summary(&nodes, &ranges, &damaged, &warnings, factor);
    html! {
        (status_banner(state, &(sentences + &backup.unwrap_or_default())))
        @if samples.query.error().is_none() {
            .tiles {
                @for (title, column, unit, combine) in METRIC_TILES {
                    @let line = samples.cluster_line(column, combine);
                    .card.tile { h2 { (title) } b { (line.last().map_or_else(|| "–".to_owned(), |last| unit.show(last))) } (spark(&line)) }
                }
            }
        }
        (card("Ranges by node", &ranges, "No range is known.", ranges::grid(&nodes, &ranges)))
        (card("Events", &events, "Nothing has happened since the nodes started.", events::table(events::events_from_query(page, &events))))
    }
}

fn health_summary(
    nodes: &ConsoleQuery,
    ranges: &ConsoleQuery,
    damaged: &ConsoleQuery,
    warnings: &ConsoleQuery,
    factor: i64,
) -> (&'static str, String) {
    let members: Vec<_> =
        nodes.rows().map(|row| (row.int("node_id").unsigned_abs(), row.text("status") == "live")).collect();
    if ranges.error().is_some() {
        let up = members.iter().filter(|(_, is_live)| *is_live).count();
        let state = if up == members.len() { "ok" } else { "warn" };
        return (
            state,
            format!("{up} of {} nodes are up. Your role sees no more of the cluster's health.", members.len()),
        );
    }
    let ids = |row: NamedRow<'_>, name| row.ints(name).into_iter().map(i64::unsigned_abs).collect();
    let placed = ranges.rows().map(|row| crate::node::Voters {
        all: ids(row, "replicas"),
        lagging: ids(row, "lagging"),
        has_leader: !row.value("lease_holder").is_null(),
    });
    let damaged = damaged.rows().map(|row| row.int("node_id").unsigned_abs()).collect();
    let health = Health { damaged, ..Health::of(&members, placed, usize::try_from(factor).unwrap_or(3)) };
    let unknown = warnings.error().map(|error| format!(" Warnings would not be shown: {}.", error.message()));
    let warnings = StatusWarnings::from_iter(warnings.rows().map(|row| (row.text("kind"), row.text("message"))));
    let state = if health.without_majority > 0 || warnings.refuses_writes() {
        "bad"
    } else if health.is_healthy() && warnings.is_empty() {
        "ok"
    } else {
        "warn"
    };
    (state, health.sentence_with_warnings(&warnings) + &unknown.unwrap_or_default())
}

/// The first sentence stands out.
fn status_banner(state: &str, sentences: &str) -> Markup {
    let (first, rest) = sentences.split_once(". ").unwrap_or((sentences, ""));
    html! { section #verdict class={ "hero " (state) } { i.pulse {} div { h2 { (first) } p { (rest) } } } }
}

/// The content of every page while no query can run: this node's local knowledge.
pub(super) fn no_quorum_page(node: Option<&Node>, login: &ConsoleLogin) -> Markup {
    let Some(node) = node else { return status_banner("bad", "Not available. No node runs.") };
    let Some(report) = node.outage_report() else {
        return status_banner("warn", "No answer in time. The queries of this page took too long; it tries again.");
    };
    let all = report.outage.members.len();
    let up = report.live_nodes();
    let advice = if report.lost_data.is_empty() {
        "Nothing that was committed is lost: start the missing nodes"
    } else {
        report.advice()
    };
    let sentences = format!(
        "Not available. {up} of {all} nodes are up. {report} {advice}. \
         Until then, the console shows what this node knows by itself."
    );
    let gateway = node.gateway();
    let may_see = gateway.catalog.latest().is_some_and(|view| {
        view.role_named(&login.role)
            .is_some_and(|role| ActingRole::new(&view, DatabaseId::default(), role.id).can_see_other_sessions())
    });
    let history = &gateway.monitor.history;
    let event = |past: quorate_exec::monitor::MonitorEvent| ConsoleEvent {
        age: (history.now() - past.time) as f64 / 1e6,
        node: node.id().cast_signed(),
        kind: past.kind,
        message: past.message,
    };
    html! {
        (status_banner("bad", &sentences))
        section.card {
            h2 { "Nodes" }
            .scroll { table {
                thead { tr { th { "Node" } th { "Status" } th { "Address" } } }
                tbody { @for (id, address, status) in report.members() {
                    @let state = if status == "live" { "ok" } else { "bad" };
                    tr { td { (id) } td { (badge(state, status)) } td.rest { code { (address) } } }
                } }
            } }
        }
        @if may_see {
            section.card {
                h2 { "Events of this node" }
                (events::table(history.events.list().into_iter().rev().map(event).collect()))
            }
        }
    }
}
