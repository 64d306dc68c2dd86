//! The page of commits: the last ones coloured by their path, and the steps of one as a timeline.

use super::PageKind;
use super::chart::{Unit, grouped};
use super::parts::{all_columns_card, card, link};
use super::query::{ConsoleQuery, NamedRow, PageBuilder};
use maud::{Markup, html};

const RECENT_COMMITS_SQL: &str = "SELECT * FROM quorate.recent_commits ORDER BY commit_id DESC LIMIT 120";
const COMMIT_BY_ID_SQL: &str = "SELECT * FROM quorate.recent_commits WHERE commit_id = $1::text::int8";
const COMMIT_STEPS_SQL: &str = "SELECT * FROM quorate.commit_steps WHERE commit_id = $1::text::int8 ORDER BY at_ms";
const COMMIT_PATHS_SQL: &str =
    "SELECT path, sum(transactions)::int8 AS transactions FROM quorate.commits GROUP BY path";
const CHANGES_SQL: &str =
    "SELECT table_name, op, old, new FROM quorate.changes($1::text::int8 - 1, $1::text::int8) LIMIT 20";
const IN_DOUBT_SQL: &str = "SELECT range_id, transaction, coordinator, state, key, silent, recovering, gid
FROM quorate.in_doubt WHERE silent > interval '1 second' LIMIT 20";

/// The paths in the order of their colours, each with its meaning.
const COMMIT_PATH_LEGEND: [(&str, &str); 3] = [
    ("one range", "one Raft entry"),
    ("one round", "several ranges at once"),
    ("three-phase", "where a round will not do"),
];

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let recent = page.query(RECENT_COMMITS_SQL, &[]).await;
    let paths = page.query(COMMIT_PATHS_SQL, &[]).await;
    let asked = page.fields.get("id").parse::<i64>().ok();
    let newest = recent.rows().find(|row| row.int("ranges") > 1).or(recent.first());
    let id = asked.or(newest.map(|row| row.int("commit_id"))).unwrap_or(0).to_string();
    let commit = page.query(COMMIT_BY_ID_SQL, &[&id]).await;
    let steps = page.query(COMMIT_STEPS_SQL, &[&id]).await;
    let changes = if asked.is_some() { Some(page.query(CHANGES_SQL, &[&id]).await) } else { None };
    let in_doubt = page.query(IN_DOUBT_SQL, &[]).await;
    let count = |path: &str| paths.rows().find(|row| row.text("path") == path).map_or(0, |row| row.int("transactions"));
    let live = html! {
        (duration_bars(&recent, &id))
        .legend { @for (at, (path, meaning)) in COMMIT_PATH_LEGEND.iter().enumerate() {
            span title=(meaning) { i class={ "swatch c" (at) } {} (path) " " b { (grouped(count(path) as f64)) } }
        } }
    };
    html! {
        (card("Latest commits", &recent, "No transaction has written since the nodes started.", live))
        @if id != "0" {
            (card(&format!("Commit {id}"), &steps, "Its trace has made room for newer ones.", commit.first().map(|commit| timeline(commit, &steps)).unwrap_or_default()))
        }
        @if let Some(changes) = &changes {
            (all_columns_card("Rows that it changed", changes, "It changed no row of this database that you may read."))
            @if changes.first().is_some() { p.dim { "To take it back: " code { "UNDO TRANSACTION " (id) } } }
        }
        (all_columns_card("In doubt", &in_doubt, "No commit is waiting for its outcome."))
    }
}

fn colour(commit: NamedRow<'_>) -> String {
    format!("c{}", COMMIT_PATH_LEGEND.iter().position(|(path, _)| *path == commit.text("path")).unwrap_or(0))
}

/// One bar for each commit, as high as the square root of its duration, so that a slow one does not flatten the others.
fn duration_bars(recent: &ConsoleQuery, chosen: &str) -> Markup {
    let took = |row: NamedRow<'_>| row.number("duration_ms").unwrap_or(0.0);
    let longest = recent.rows().map(took).fold(1e-3, f64::max);
    html! {
        .chart {
            .levels { span { (Unit::Milliseconds.show(longest)) } span { (Unit::Milliseconds.show(longest / 4.0)) } span { "0" } }
            .plot { svg.commits viewBox="0 0 1200 100" preserveAspectRatio="none" {
                @for (back, row) in recent.rows().enumerate() {
                    @let (id, height) = (row.text("commit_id"), ((took(row) / longest).sqrt() * 100.0).max(3.0));
                    a href=(link(PageKind::Commits, &[("id", &id)])) class=(colour(row)) aria-current=[(id == chosen).then_some("true")] {
                        title { "commit " (id) ": " (row.text("path")) ", " (Unit::Milliseconds.show(took(row))) }
                        rect x=(1191 - back * 10) y=(format!("{:.1}", 100.0 - height)) width="8" height=(format!("{height:.1}")) {}
                    }
                }
            } }
            .ends { span { "in the order of their IDs; up to 20 a second from each node" } span { "newest" } }
        }
    }
}

fn timeline(commit: NamedRow<'_>, steps: &ConsoleQuery) -> Markup {
    let whole = commit.number("duration_ms").unwrap_or(0.0).max(1e-3);
    let share = |row: NamedRow<'_>, column: &str| row.number(column).unwrap_or(0.0) / whole * 100.0;
    let rounds = commit.int("rounds");
    html! {
        p { (commit.text("description")) ". " span.dim { "Node " (commit.text("node_id")) " answered after " (rounds) @if rounds == 1 { " Raft round" } @else { " Raft rounds" } " and " (Unit::Milliseconds.show(whole)) "." } }
        .timeline {
            @for step in steps.rows().filter(|step| !step.text("event").starts_with("attempt")) {
                div {
                    @if !step.value("range_id").is_null() { b { "r" (step.text("range_id")) } " " } (step.text("event"))
                    @if !step.value("key").is_null() { small { code.text { (step.text("key")) } } }
                }
                svg viewBox="0 0 100 1" preserveAspectRatio="none" class=(if step.value("range_id").is_null() { "other".to_owned() } else { colour(commit) }) {
                    rect x=(format!("{:.2}", share(step, "at_ms").min(99.5))) width=(format!("{:.2}", share(step, "took_ms").max(0.5))) height="1" {}
                }
                span.n { (Unit::Milliseconds.show(step.number("took_ms").unwrap_or(0.0))) }
            }
        }
    }
}
