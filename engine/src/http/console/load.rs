//! The load of the last half minute: each node's beside that of the others, and the ranges that get most of it.

use super::chart::Unit;
use super::parts::{bar, card, number_cell, start_key_cell, table};
use super::query::{NamedRow, PageBuilder};
use maud::{Markup, html};

const LOAD_BY_NODE_SQL: &str =
    "SELECT node_id, cpu_cores, cpu_cores / nullif(avg(cpu_cores) OVER (), 0) AS of_mean, statements,
    coalesce(reads, 0) AS reads, coalesce(writes, 0) AS writes
FROM (SELECT node_id, avg(cpu_cores) AS cpu_cores, avg(statements) AS statements
    FROM quorate.metrics WHERE time > now() - interval '30 seconds' GROUP BY node_id) AS used
LEFT JOIN (SELECT node_id, sum(reads)::float8 / 30 AS reads, sum(writes)::float8 / 30 AS writes
    FROM quorate.heat WHERE time > now() - interval '30 seconds' GROUP BY node_id) AS led USING (node_id)
ORDER BY node_id";

const HOTTEST_RANGES_SQL: &str = "SELECT range_id, tables, start_key, lease_holder, reads, writes,
    (reads + writes) / sum(reads + writes) OVER () AS share
FROM (SELECT range_id, string_agg(DISTINCT table_name, ', ') AS tables,
        sum(reads)::float8 / 30 AS reads, sum(writes)::float8 / 30 AS writes
    FROM quorate.heat WHERE time > now() - interval '30 seconds' GROUP BY range_id) AS heat
JOIN quorate.ranges USING (range_id)
ORDER BY share DESC, range_id
LIMIT 10";

/// The card of each node's load.
pub(super) async fn node_load_card(page: &mut PageBuilder<'_>) -> Markup {
    let nodes = page.query(LOAD_BY_NODE_SQL, &[]).await;
    let busiest = nodes.rows().filter_map(|row| row.number("cpu_cores")).fold(f64::MIN_POSITIVE, f64::max);
    let node = |row: NamedRow<'_>| {
        html! {
            td { b { (row.text("node_id")) } }
            (number_cell(row.number("statements"), Unit::Count))
            (number_cell(row.number("reads"), Unit::Count))
            (number_cell(row.number("writes"), Unit::Count))
            (number_cell(row.number("cpu_cores"), Unit::Count))
            td.n { @if let Some(factor) = row.number("of_mean") { (format!("{factor:.2} ×")) } }
            td { (bar(row.number("cpu_cores").unwrap_or_default() / busiest)) }
        }
    };
    let headings =
        ["Node", ">Statements/s", ">Reads/s as leader", ">Writes/s as leader", ">CPU cores", ">Of the mean", ""];
    card("Load", &nodes, "The first figures are on their way.", table(&headings, nodes.rows(), &node))
}

/// The card of the ranges whose leaders get the most requests.
pub(super) async fn hottest_ranges(page: &mut PageBuilder<'_>) -> Markup {
    let ranges = page.query(HOTTEST_RANGES_SQL, &[]).await;
    let range = |row: NamedRow<'_>| {
        html! {
            td { b { "r" (row.text("range_id")) } }
            td.wide { span.text { (row.text("tables")) } }
            (start_key_cell(&row.text("start_key")))
            td { @if !row.value("lease_holder").is_null() { "node " (row.text("lease_holder")) } }
            (number_cell(row.number("reads"), Unit::Count))
            (number_cell(row.number("writes"), Unit::Count))
            td.n { (format!("{:.0} %", 100.0 * row.number("share").unwrap_or_default())) }
        }
    };
    let headings = ["Range", "Busy tables", "First key", "Leader", ">Reads/s", ">Writes/s", ">Share"];
    let if_empty = "No leader has been busy in the last half minute. Reads in local copies do not count.";
    card("Hottest ranges", &ranges, if_empty, table(&headings, ranges.rows(), &range))
}
