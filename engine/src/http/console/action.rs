//! The buttons of pages. Each runs one statement as the visitor's role, and is logged.

use super::demo::{self, DemoAction};
use super::parts::button;
use super::query::PageBuilder;
use super::{FormFields, PAGE_TIMEOUT, PageKind};
use crate::http::listener::{HostNode, HttpListenerState};
use crate::http::logins::ConsoleLogin;
use crate::node::Node;
use maud::Markup;

/// The function that each action calls with its target.
const ACTION_FUNCTIONS: [(&str, &str); 3] =
    [("cancel", "pg_cancel_backend"), ("terminate", "pg_terminate_backend"), ("drain", "quorate.drain_node")];

fn action_sql(action: &str, target: i64) -> Option<String> {
    ACTION_FUNCTIONS
        .iter()
        .find(|(name, _)| *name == action)
        .map(|(_, function)| format!("SELECT {function}({target})"))
}

/// The button of an action.
pub(super) fn action_button(page: &PageBuilder<'_>, label: &str, action: &str, target: i64) -> Markup {
    button(page.login, page.kind, label, (action, target), action_sql(action, target).as_deref())
}

/// Carries out the action of a form, and returns a sentence on its outcome.
pub(in crate::http) async fn run_action(
    site: &HttpListenerState,
    login: &ConsoleLogin,
    form: &FormFields,
) -> Result<String, String> {
    let (action, target) = (form.get("action"), form.get("target").parse().map_err(|_| "The target is no number.")?);
    if let (HostNode::Demo(demo), Some(action)) = (&site.host, DemoAction::named(action, target)) {
        return if login.role == demo::DEMO_CONTROLS_ROLE {
            demo.act(action).await
        } else {
            Err("Only root controls the demo.".into())
        };
    }
    let statement = action_sql(action, target).ok_or("There is no such action.")?;
    let node = site.node().ok_or("No node runs.")?;
    let outcome = site.runtime.timeout(PAGE_TIMEOUT, run(&node, login, &statement)).await;
    let outcome = outcome.unwrap_or_else(|| Err("no answer in time".to_owned()));
    let result = outcome.as_ref().map_or_else(String::as_str, |()| "done");
    tracing::info!(role = login.role, statement, result, "console action");
    if outcome.is_ok() {
        node.gateway().monitor.history.record_event("console", format!("{} ran {statement}", login.role));
    }
    outcome.map(|()| format!("Done: {statement}")).map_err(|why| format!("{statement}: {why}"))
}

async fn run(node: &Node, login: &ConsoleLogin, statement: &str) -> Result<(), String> {
    let told = |error: &crate::Error| error.message().to_owned();
    let mut page = PageBuilder::open(node, login, PageKind::Overview, FormFields::default())
        .await
        .map_err(|error| told(&error))?;
    page.query("SET default_transaction_read_only = off", &[]).await.rows.map_err(|error| told(&error))?;
    let rows = page.query(statement, &[]).await.rows.map_err(|error| told(&error))?;
    let warnings = page.close().await;
    match rows.first().and_then(|row| row.first()?.as_bool()) {
        Some(false) => Err(Vec::from_iter(warnings).join("; ")),
        _ => Ok(()),
    }
}
