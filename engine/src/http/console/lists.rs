//! The pages that are lists as SQL gives them: jobs and settings.

use super::parts::all_columns_card;
use super::query::PageBuilder;
use maud::{Markup, html};

/// The title of a list, its query, and the sentence for when it is empty.
type ListSpec = (&'static str, &'static str, &'static str);

const JOB_LISTS: [ListSpec; 3] = [
    (
        "Running",
        "SELECT node_id, user_name, state, date_trunc('second', elapsed) AS elapsed, done, total, unit, statement\n\
         FROM quorate.jobs WHERE elapsed > interval '1 second'",
        "No job runs, and no statement has been running for a second.",
    ),
    (
        "Backups",
        "SELECT store, database_name, restorable_id, date_trunc('second', restorable_time) AS restorable_time,\n\
         date_trunc('second', age) AS age FROM quorate.backups",
        "There is no backup. Make one with: quorate backup TARGET DEST",
    ),
    ("Holds on history", "SELECT * FROM quorate.holds", "No backup and no cursor of a feed holds old versions back."),
];

const SETTINGS_LISTS: [ListSpec; 2] = [
    ("Settings of the cluster", "SELECT * FROM quorate.cluster_settings", "This database is not a cluster."),
    (
        "Join tokens",
        "SELECT * FROM quorate.join_tokens",
        "There is no token. Make one with: quorate cluster token create TARGET",
    ),
];

pub(super) async fn jobs(page: &mut PageBuilder<'_>) -> Markup {
    render_lists(page, &JOB_LISTS).await
}

pub(super) async fn settings(page: &mut PageBuilder<'_>) -> Markup {
    let lists = render_lists(page, &SETTINGS_LISTS).await;
    html! { (lists) p.dim { "To change one: " code { "quorate cluster settings --set NAME=VALUE TARGET" } } }
}

async fn render_lists(page: &mut PageBuilder<'_>, lists: &[ListSpec]) -> Markup {
    let mut cards = Vec::new();
    for (title, sql, if_empty) in lists {
        cards.push(all_columns_card(title, &page.query(sql, &[]).await, if_empty));
    }
    html! { @for card in cards { (card) } }
}
