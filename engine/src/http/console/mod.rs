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

pub(super) use action::run_action;
pub use demo::{Demo, DemoAction, DemoNode, DemoState, Workload};
pub(super) use frame::login_page;

use super::listener::{HostNode, HttpListenerState};
use super::logins::ConsoleLogin;
use crate::error::{Error, SqlState};
use crate::node::Node;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use maud::{Markup, html};
use query::PageBuilder;
use quorate_storage::{CATALOG_RANGE, ORACLE_RANGE};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long the queries of a page may take together.
const PAGE_TIMEOUT: Duration = Duration::from_secs(5);

/// The pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PageKind {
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
const PAGES: [(PageKind, &str, &str); 11] = [
    (PageKind::Overview, "/", "Overview"),
    (PageKind::Nodes, "/nodes", "Nodes"),
    (PageKind::Sessions, "/sessions", "Sessions"),
    (PageKind::Statements, "/statements", "Statements"),
    (PageKind::Plan, "/plan", "Plan"),
    (PageKind::Ranges, "/ranges", "Ranges"),
    (PageKind::Heat, "/heat", "Heat"),
    (PageKind::Commits, "/commits", "Commits"),
    (PageKind::Jobs, "/jobs", "Jobs"),
    (PageKind::Metrics, "/charts", "Metrics"),
    (PageKind::Settings, "/settings", "Settings"),
];

impl PageKind {
    pub(super) fn from_path(path: &str) -> Option<PageKind> {
        PAGES.iter().find(|page| page.1 == path).map(|page| page.0)
    }

    pub(super) fn path(self) -> &'static str {
        PAGES[self as usize].1
    }

    fn title(self) -> &'static str {
        PAGES[self as usize].2
    }

    fn body<'a>(self, page: &'a mut PageBuilder<'_>) -> BoxFuture<'a, Markup> {
        match self {
            PageKind::Overview => overview::page(page).boxed(),
            PageKind::Nodes => nodes::page(page).boxed(),
            PageKind::Sessions => sessions::page(page).boxed(),
            PageKind::Statements => statements::page(page).boxed(),
            PageKind::Plan => plan::page(page).boxed(),
            PageKind::Ranges => ranges::page(page).boxed(),
            PageKind::Heat => heat::page(page).boxed(),
            PageKind::Commits => commits::page(page).boxed(),
            PageKind::Jobs => lists::jobs(page).boxed(),
            PageKind::Metrics => metrics::page(page).boxed(),
            PageKind::Settings => lists::settings(page).boxed(),
        }
    }
}

/// The fields of a form or of a query string.
#[derive(Default)]
pub(super) struct FormFields(BTreeMap<String, String>);

impl FormFields {
    pub(super) fn parse(encoded: &[u8]) -> FormFields {
        FormFields(form_urlencoded::parse(encoded).into_owned().collect())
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
pub(super) async fn page(site: &HttpListenerState, kind: PageKind, login: &ConsoleLogin, fields: FormFields) -> Markup {
    let node = site.node();
    let controls = match &site.host {
        HostNode::Demo(demo)
            if matches!(kind, PageKind::Overview | PageKind::Nodes | PageKind::Ranges)
                && login.role == demo::DEMO_CONTROLS_ROLE =>
        {
            demo::controls(&demo.state(), login, kind)
        }
        _ => Markup::default(),
    };
    let body = match &node {
        Some(node) if !lacks_quorum(node) => site.runtime.timeout(PAGE_TIMEOUT, body(node, kind, login, fields)).await,
        _ => None,
    };
    let body = match body {
        Some(Ok(body)) => body,
        Some(Err(error)) if !error.is(SqlState::RANGE_UNAVAILABLE) => parts::error_markup(&error),
        _ => overview::no_quorum_page(node.as_ref(), login),
    };
    // The buttons come first, so that no banner moves them from under the pointer.
    frame::frame(node.as_ref(), kind, login, &html! { (controls) (body) })
}

/// Whether the node knows that no session can begin.
fn lacks_quorum(node: &Node) -> bool {
    node.outage_report().is_some_and(|report| match report.outage.unavailable.as_slice() {
        [] => report.lacks_majority(),
        ranges => ranges.iter().any(|id| [ORACLE_RANGE.0, CATALOG_RANGE.0].contains(id)),
    })
}

async fn body(node: &Node, kind: PageKind, login: &ConsoleLogin, fields: FormFields) -> Result<Markup, Error> {
    let mut page = PageBuilder::open(node, login, kind, fields).await?;
    let body = kind.body(&mut page).await;
    Ok(html! { @for warning in page.close().await { p.note.warn { (warning) } } (body) })
}
