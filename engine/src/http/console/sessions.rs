//! The page of sessions: who runs what, and who waits for whom.

use super::action::action_button;
use super::chart::Unit;
use super::parts::{badge, card, number_cell, table};
use super::query::{NamedRow, PageBuilder};
use maud::{Markup, html};

const SESSIONS_SQL: &str =
    "SELECT pid, node_id, usename, datname, application_name, client_addr, state, state_change, wait_event_type, query
FROM pg_stat_activity
WHERE application_name <> 'quorate console'
ORDER BY state = 'idle', state_change LIMIT 200";
const WAITS_SQL: &str = "SELECT waiter.pid, waiter.wait_event, waiter.query_start, waiter.query,
       waiter.blocker, holder.state AS holder_state, holder.wait_event_type AS holder_waits,
       holder.query AS holder_query
FROM (SELECT *, unnest(pg_blocking_pids(pid)) AS blocker
      FROM (SELECT * FROM pg_stat_activity WHERE wait_event_type = 'Lock' ORDER BY query_start LIMIT 20) waiting) waiter
LEFT JOIN pg_stat_activity holder ON holder.pid = waiter.blocker
ORDER BY waiter.query_start";

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let waits = page.query(WAITS_SQL, &[]).await;
    let sessions = page.query(SESSIONS_SQL, &[]).await;
    let since =
        |row: NamedRow<'_>, column: &str| number_cell(page.age(row, column).map(|age| age * 1e3), Unit::Milliseconds);
    let wait = |row: NamedRow<'_>| {
        html! {
            td.wide { .who { b { (row.text("pid")) } (badge("warn", &row.text("wait_event"))) } code.text { (row.text("query")) } }
            (since(row, "query_start"))
            td.wide { .who { b { (row.text("blocker")) } (state_badge(&row.text("holder_state"), row.text("holder_waits") == "Lock")) } code.text { (row.text("holder_query")) } }
            td.actions { @if row.int("blocker") != 0 { (action_button(page, "End the blocker", "terminate", row.int("blocker"))) } }
        }
    };
    let session = |row: NamedRow<'_>| {
        let client = [row.text("application_name"), row.text("client_addr")];
        html! {
            td { b { (row.text("pid")) } small { "node " (row.text("node_id")) } }
            td { (row.text("usename")) " on " (row.text("datname")) small { (client.join(" ").trim()) } }
            td { (state_badge(&row.text("state"), row.text("wait_event_type") == "Lock")) }
            (since(row, "state_change"))
            td.wide { code.text { (row.text("query")) } }
            td.actions {
                @if row.text("state") == "active" { (action_button(page, "Cancel", "cancel", row.int("pid"))) }
                (action_button(page, "End", "terminate", row.int("pid")))
            }
        }
    };
    html! {
        (card("Waiting for locks", &waits, "No session waits for a lock.", table(&["Session", ">Since", "Waits for", ""], waits.rows(), &wait)))
        (card("Sessions of all nodes", &sessions, "No client is connected. The page of nodes has the addresses.", table(&["Session", "Role", "State", ">Since", "Statement", ""], sessions.rows(), &session)))
    }
}

fn state_badge(state: &str, is_waiting: bool) -> Markup {
    match state {
        "" => Markup::default(),
        "active" if is_waiting => badge("warn", "waiting"),
        "active" => badge("ok", state),
        "idle" => badge("idle", state),
        "idle in transaction" => badge("warn", state),
        _ => badge("bad", "failed transaction"),
    }
}
