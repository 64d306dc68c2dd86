//! The console: pages that are made on the server, each from queries that it shows.
//!
//! ```text
//!   page ─► a session of the visitor's role (query.rs) ─► cards (parts.rs, chart.rs) ─► the frame (frame.rs)
//!         └► no quorum: this node's local knowledge (overview.rs)
//! ```
//! `overview`, `nodes`, `sessions`, `statements`, `plan`, `ranges`, `heat`, `commits`, `metrics` and `lists` are the pages.
//! `action.rs` runs their buttons, `demo.rs` has those of `quorate demo`, `events.rs` sums events up, `load.rs` the load
//! of nodes and ranges.
//! `console.js` loads a page again every two seconds.
//!
//! Invariant: names, keys and statements reach a page only through templates, which escape them.

mod action;
pub mod chart;
mod commits;
mod demo;
mod events;
mod frame;
mod heat;
mod lists;
mod load;
mod metrics;
mod nodes;
mod overview;
mod parts;
mod plan;
mod query;
mod ranges;
mod sessions;
mod statements;

pub(super) use action::act;
pub use demo::{Demo, DemoAction, DemoNode, DemoState, Workload};
pub(super) use frame::login_page;

use super::listener::{Host, Site};
use super::logins::Login;
use crate::error::{Error, SqlState};
use crate::node::Node;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use maud::{Markup, html};
use query::Page;
use quorate_storage::{CATALOG_RANGE, ORACLE_RANGE};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long the queries of a page may take together.
const PATIENCE: Duration = Duration::from_secs(5);

/// The pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Overview,
    Nodes,
    Sessions,
    Statements,
    Plan,
    Ranges,
    Heat,
    Commits,
    Jobs,
    Metrics,
    Settings,
}

/// Each page with its path and its title, in the order of the menu.
pub(super) const PAGES: [(Kind, &str, &str); 11] = [
    (Kind::Overview, "/", "Overview"),
    (Kind::Nodes, "/nodes", "Nodes"),
    (Kind::Sessions, "/sessions", "Sessions"),
    (Kind::Statements, "/statements", "Statements"),
    (Kind::Plan, "/plan", "Plan"),
    (Kind::Ranges, "/ranges", "Ranges"),
    (Kind::Heat, "/heat", "Heat"),
    (Kind::Commits, "/commits", "Commits"),
    (Kind::Jobs, "/jobs", "Jobs"),
    (Kind::Metrics, "/charts", "Metrics"),
    (Kind::Settings, "/settings", "Settings"),
];

impl Kind {
    pub(super) fn at(path: &str) -> Option<Kind> {
        PAGES.iter().find(|page| page.1 == path).map(|page| page.0)
    }

    pub(super) fn path(self) -> &'static str {
        PAGES[self as usize].1
    }

    fn title(self) -> &'static str {
        PAGES[self as usize].2
    }

    fn body<'a>(self, page: &'a mut Page<'_>) -> BoxFuture<'a, Markup> {
        match self {
            Kind::Overview => overview::page(page).boxed(),
            Kind::Nodes => nodes::page(page).boxed(),
            Kind::Sessions => sessions::page(page).boxed(),
            Kind::Statements => statements::page(page).boxed(),
            Kind::Plan => plan::page(page).boxed(),
            Kind::Ranges => ranges::page(page).boxed(),
            Kind::Heat => heat::page(page).boxed(),
            Kind::Commits => commits::page(page).boxed(),
            Kind::Jobs => lists::jobs(page).boxed(),
            Kind::Metrics => metrics::page(page).boxed(),
            Kind::Settings => lists::settings(page).boxed(),
        }
    }
}

/// The fields of a form or of a query string.
#[derive(Default)]
pub(super) struct Fields(BTreeMap<String, String>);

impl Fields {
    pub(super) fn parse(encoded: &[u8]) -> Fields {
        Fields(form_urlencoded::parse(encoded).into_owned().collect())
    }

    /// A field that is missing is empty.
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }
}

/// The media type and the content of a file that pages load.
pub(super) fn asset(path: &str) -> Option<(&'static str, &'static str)> {
    match path {
        "/console.css" => Some(("text/css; charset=utf-8", chart::STYLE)),
        "/console.js" => Some(("text/javascript; charset=utf-8", include_str!("console.js"))),
        "/logo.svg" => Some(("image/svg+xml", include_str!("logo.svg"))),
        _ => None,
    }
}

/// A whole page.
pub(super) async fn page(site: &Site, kind: Kind, login: &Login, fields: Fields) -> Markup {
    let node = site.node();
    let controls = match &site.host {
        Host::Demo(demo)
            if matches!(kind, Kind::Overview | Kind::Nodes | Kind::Ranges) && login.role == demo::OWNER =>
        {
            demo::controls(&demo.state(), login, kind)
        }
        _ => Markup::default(),
    };
    let body = match &node {
        Some(node) if !lacks_quorum(node) => site.runtime.timeout(PATIENCE, body(node, kind, login, fields)).await,
        _ => None,
    };
    let body = match body {
        Some(Ok(body)) => body,
        Some(Err(error)) if !error.is(SqlState::RANGE_UNAVAILABLE) => parts::failure(&error),
        _ => overview::without_quorum(node.as_ref(), login),
    };
    // The buttons come first, so that no banner moves them from under the pointer.
    frame::frame(node.as_ref(), kind, login, &html! { (controls) (body) })
}

/// Whether the node knows that no session can begin.
fn lacks_quorum(node: &Node) -> bool {
    node.outage()
        .is_some_and(|outage| outage.unavailable.iter().any(|id| [ORACLE_RANGE.0, CATALOG_RANGE.0].contains(id)))
}

async fn body(node: &Node, kind: Kind, login: &Login, fields: Fields) -> Result<Markup, Error> {
    let mut page = Page::open(node, login, kind, fields).await?;
    let body = kind.body(&mut page).await;
    Ok(html! { @for warning in page.close().await { p.note.warn { (warning) } } (body) })
}
