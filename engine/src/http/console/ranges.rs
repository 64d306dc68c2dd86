//! The page of ranges, and the grid of ranges by node.

use super::chart::{Unit, grouped};
use super::parts::{card, link, number_cell, start_key_cell, table, tabs};
use super::query::{ConsoleQuery, NamedRow, PageBuilder};
use super::{PageKind, load, nodes};
use maud::{Markup, html};
use quorate_sort::IndirectSort;

pub(super) const REPLICA_PLACEMENT_SQL: &str =
    "SELECT range_id, lease_holder, replicas, learners, copies, lagging FROM quorate.ranges";
const RANGES_SQL: &str = "SELECT * FROM quorate.ranges";
/// Columns of the grid; with more ranges, each stands for several.
const GRID_COLUMNS: usize = 120;
/// Rows of one page of the list.
const ROWS_PER_PAGE: usize = 50;

/// A node's role in a range. A cell that stands for several ranges shows the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ReplicaRole {
    Absent,
    Learner,
    Voter,
    Leader,
    Down,
}

/// A node's id, and whether it is live.
type NodeLiveness = (i64, bool);

impl ReplicaRole {
    fn of(range: NamedRow<'_>, (node, is_live): NodeLiveness) -> ReplicaRole {
        let is_in = |column| range.ints(column).contains(&node);
        match (is_in("replicas"), is_in("learners") || is_in("copies")) {
            (false, false) => ReplicaRole::Absent,
            _ if !is_live => ReplicaRole::Down,
            (true, _) if range.int("lease_holder") == node => ReplicaRole::Leader,
            (true, _) => ReplicaRole::Voter,
            (false, true) => ReplicaRole::Learner,
        }
    }

    fn name(self) -> &'static str {
        ["absent", "learner", "voter", "leader", "down"][self as usize]
    }
}

fn node_liveness(nodes: &ConsoleQuery) -> Vec<NodeLiveness> {
    nodes.rows().map(|row| (row.int("node_id"), row.text("status") == "live")).collect()
}

/// A row for each node, with the ranges in the order of their keys.
pub(super) fn grid(nodes: &ConsoleQuery, ranges: &ConsoleQuery) -> Markup {
    let ranges: Vec<NamedRow<'_>> = ranges.rows().collect();
    let together = ranges.len().div_ceil(GRID_COLUMNS).max(1);
    html! {
        .grid.dense[ranges.len() > 40] {
            @for (member, row) in node_liveness(nodes).into_iter().zip(nodes.rows()) {
                span { "node " (member.0) }
                .cells { @for group in ranges.chunks(together) {
                    @let part = group.iter().map(|range| ReplicaRole::of(*range, member)).max().unwrap_or(ReplicaRole::Absent);
                    i class={ "cell " (part.name()) } title={ "r" (group[0].int("range_id")) ": " (part.name()) } {}
                } }
                span.dim { "leads " (grouped(row.int("leases") as f64)) }
            }
        }
        .legend {
            @for part in [ReplicaRole::Leader, ReplicaRole::Voter, ReplicaRole::Learner, ReplicaRole::Down] { span { i class={ "cell " (part.name()) } {} (part.name()) } }
            @if together > 1 { span { "each column stands for " (together) " ranges" } }
        }
    }
}

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let nodes = page.query(nodes::NODES_SQL, &[]).await;
    let ranges = page.query(RANGES_SQL, &[]).await;
    let hottest = load::hottest_ranges(page).await;
    let (members, show) = (node_liveness(&nodes), page.fields.get("show"));
    let is_troubled = |range: &NamedRow<'_>| {
        range.value("lease_holder").is_null()
            || members.iter().any(|member| ReplicaRole::of(*range, *member) == ReplicaRole::Down)
    };
    let mut chosen: Vec<NamedRow<'_>> =
        ranges.rows().filter(|range| show != "troubled" || is_troubled(range)).collect();
    if show == "largest" {
        chosen.indirect_sort_by_key(|range| std::cmp::Reverse(range.int("size_mb")));
    }
    let from = page.fields.get("from").parse().unwrap_or(0_usize).min(chosen.len());
    let range = |row: NamedRow<'_>| {
        let (start, tables) = (row.text("start_key"), row.text("table_name"));
        html! {
            td { b { "r" (row.text("range_id")) } }
            td.wide { @if tables.is_empty() { span.dim { (system_range_label(row.int("range_id"), &start)) } } @else { span.text { (tables) } } }
            (start_key_cell(&start))
            @for member in &members { @let part = ReplicaRole::of(row, *member).name(); td { i class={ "cell " (part) } title=(part) {} } }
            @if row.number("size_mb") == Some(0.0) { td.n.dim { "< 1 MiB" } } @else { (number_cell(row.number("size_mb").map(|mib| mib * 1_048_576.0), Unit::Bytes)) }
        }
    };
    let names: Vec<String> = members.iter().map(|(id, _)| format!("n{id}")).collect();
    let headings: Vec<&str> =
        ["Range", "Holds", "First key"].into_iter().chain(names.iter().map(String::as_str)).chain([">Size"]).collect();
    let turn = |to: usize, label: &str| html! { a href=(link(PageKind::Ranges, &[("show", show), ("from", &to.to_string())])) { (label) } };
    let list = html! {
        (tabs(PageKind::Ranges, ("show", show), &[("", "By key"), ("largest", "Largest"), ("troubled", "Need attention")]))
        @if chosen.is_empty() {
            p.empty { "Every range has a leader, and all its replicas are on live nodes." }
        } @else {
            (table(&headings, chosen.iter().copied().skip(from).take(ROWS_PER_PAGE), &range))
        }
        nav.tabs {
            @if from > 0 { (turn(from.saturating_sub(ROWS_PER_PAGE), "Previous")) }
            @if from + ROWS_PER_PAGE < chosen.len() { (turn(from + ROWS_PER_PAGE, "Next")) }
        }
    };
    html! {
        (card("Ranges by node", &ranges, "No range is known.", grid(&nodes, &ranges)))
        @if ranges.error().is_none() { (hottest) (card(&format!("{} ranges", grouped(ranges.rows().len() as f64)), &ranges, "No range is known.", list)) }
    }
}

/// The contents of a range that holds no table.
fn system_range_label(range: i64, start: &str) -> &'static str {
    match range {
        1 => "directory of ranges",
        2 => "oracle of transaction IDs",
        3 => "catalog",
        _ if start.starts_with("/arbiter") => "arbiter of commits",
        _ => "no table",
    }
}
