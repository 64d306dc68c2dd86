//! The plan of a statement as a tree. The statement is not run.

use super::parts::card;
use super::query::PageBuilder;
use maud::{Markup, html};
use serde_json::Value as Json;

const QUERY_TEXT_SQL: &str = "SELECT query FROM pg_stat_statements WHERE queryid::text = $1";
/// The keys of an operator that its heading shows.
const HEADING_KEYS: [&str; 8] =
    ["Node Type", "Relation Name", "Index Name", "Startup Cost", "Total Cost", "Plan Rows", "Plan Width", "Plans"];

pub(super) async fn page(page: &mut PageBuilder<'_>) -> Markup {
    let (mut sql, id) = (page.fields.get("sql").trim().to_owned(), page.fields.get("id").to_owned());
    if !id.is_empty() {
        sql = page.query(QUERY_TEXT_SQL, &[&id]).await.first().map(|row| row.text("query")).unwrap_or_default();
    }
    let plan = if sql.is_empty() { None } else { Some(page.explain(&sql).await) };
    html! {
        form.card.explain method="post" action="/plan" {
            input type="hidden" name="token" value=(page.login.token);
            input type="hidden" name="db" value=(page.fields.get("db"));
            textarea name="sql" rows="4" spellcheck="false" aria-label="Statement" placeholder="SELECT * FROM account WHERE id = 7" { (sql) }
            div { button.primary { "Explain" } span.dim { "The statement is planned, not run. Put values in place of $1, $2 for the plan that those get." } }
        }
        @match &plan {
            None => p.empty { "Write a statement, or click one on the page of statements." },
            Some(plan) => {
                @let json = plan.first().and_then(|row| serde_json::from_str::<Json>(&row.text("QUERY PLAN")).ok()).unwrap_or_default();
                (card("Plan", plan, "The statement has no plan.", render_plan_tree(&json[0])))
            }
        }
    }
}

/// Renders the tree. Row counts based on a guess are left out: a join of two tables of two rows would show billions.
fn render_plan_tree(explained: &Json) -> Markup {
    let guessed = explained["No Statistics"].as_str();
    html! {
        @if let Some(tables) = guessed {
            p #guessed.dim {
                "No statistics for " (tables) ". The plan assumes large tables, and its rows are left out. "
                "Tables of 500 rows or more are analyzed in the background."
            }
        }
        .scroll { ul.tree { (render_operator(&explained["Plan"], guessed.is_none())) } }
    }
}

/// The parser of JSON has bounded the depth.
fn render_operator(plan: &Json, shows_rows: bool) -> Markup {
    let is_fact =
        |(name, value): &(&String, &Json)| !HEADING_KEYS.contains(&name.as_str()) && **value != Json::Bool(false);
    html! {
        li {
            .operator {
                .who {
                    b { (plan["Node Type"].as_str().unwrap_or("Result")) }
                    @if let Some(table) = plan["Relation Name"].as_str() { span { "on " code { (table) } } }
                    @if let Some(index) = plan["Index Name"].as_str() { span { "using " code { (index) } } }
                    @if let Some(rows) = plan["Plan Rows"].as_f64().filter(|_| shows_rows) { span.badge.idle { "rows ≈ " (super::chart::Unit::Count.show(rows)) } }
                }
                dl { @for (name, value) in plan.as_object().into_iter().flatten().filter(is_fact) { dt { (name) } dd { code { (text(value)) } } } }
            }
            @if let Some(inputs) = plan["Plans"].as_array() { ul { @for input in inputs { (render_operator(input, shows_rows)) } } }
        }
    }
}

fn text(value: &Json) -> String {
    match value {
        Json::String(text) => text.clone(),
        Json::Array(all) => all.iter().map(text).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}
