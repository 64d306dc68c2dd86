//! The parts that pages are made of: cards, tables, buttons, and numbers with units.

use super::PageKind;
use super::chart::Unit;
use super::query::{ConsoleQuery, NamedRow};
use crate::error::{Error, SqlState};
use crate::http::logins::ConsoleLogin;
use maud::{Markup, html};

/// A card with the result of a query: `body`, or a sentence if it has failed or has no rows.
pub(super) fn card(title: &str, query: &ConsoleQuery, if_empty: &str, body: Markup) -> Markup {
    html! {
        section.card {
            h2 { (title) }
            details.sql { summary { "SQL" } pre { (query.sql) } }
            @match query.error() {
                Some(error) => (error_markup(error)),
                None if query.first().is_none() => p.empty { (if_empty) },
                None => (body),
            }
        }
    }
}

pub(super) fn error_markup(error: &Error) -> Markup {
    html! {
        @if error.is(SqlState::INSUFFICIENT_PRIVILEGE) {
            p.empty.denied {
                "Your role may not see this (" (error.message()) "). Members of " code { "pg_monitor" } " see what the cluster does."
            }
        } @else {
            p.note.bad { (error.message()) @if let Some(hint) = error.hint() { ". " (hint) } }
        }
    }
}

/// A table. Headings that begin with `>` are those of numbers, and are aligned right.
pub(super) fn table<'a>(
    headings: &[&str],
    rows: impl Iterator<Item = NamedRow<'a>>,
    cells: &dyn Fn(NamedRow<'a>) -> Markup,
) -> Markup {
    html! {
        .scroll { table {
            thead { tr { @for heading in headings { th.n[heading.starts_with('>')] { (heading.trim_start_matches('>')) } } } }
            tbody { @for row in rows { tr { (cells(row)) } } }
        } }
    }
}

/// A card with all columns of a query as they are.
pub(super) fn all_columns_card(title: &str, query: &ConsoleQuery, if_empty: &str) -> Markup {
    let headings: Vec<String> = query.columns.iter().map(|column| column.name.replace('_', " ")).collect();
    let headings: Vec<&str> = headings.iter().map(String::as_str).collect();
    let cells =
        |row: NamedRow<'_>| html! { @for column in query.columns.iter() { td.wraps { (row.text(&column.name)) } } };
    card(title, query, if_empty, table(&headings, query.rows(), &cells))
}

/// A cell with a number.
pub(super) fn number_cell(value: Option<f64>, unit: Unit) -> Markup {
    html! { td.n.dim[value.is_none_or(|value| value == 0.0)] { (value.map_or_else(|| "–".to_owned(), |value| unit.show(value))) } }
}

/// A cell with the first key of a range. One that lies in no table comes as hexadecimal digits.
pub(super) fn start_key_cell(key: &str) -> Markup {
    html! { td.wide { code.text { @if !key.starts_with('/') { "0x" } (key) } } }
}

/// An age in the largest unit that it has at least two of.
pub(super) fn format_age(seconds: f64) -> String {
    let units = [(86_400.0, "days"), (3_600.0, "h"), (60.0, "min")];
    let (size, unit) = units.into_iter().find(|(size, _)| seconds >= 2.0 * size).unwrap_or((1.0, "s"));
    format!("{:.0} {unit}", seconds / size)
}

/// A word with the colour of a state: `ok`, `warn`, `bad` or `idle`.
pub(super) fn badge(state: &str, text: &str) -> Markup {
    html! { span class={ "badge " (state) } { (text) } }
}

/// A bar that is filled to `share`, from 0 to 1.
pub(super) fn bar(share: f64) -> Markup {
    html! { svg.bar viewBox="0 0 100 4" preserveAspectRatio="none" { rect width=(format!("{:.1}", share * 100.0)) height="4" {} } }
}

/// A button that posts an action. With a statement, it shows that and asks first.
pub(super) fn button(
    login: &ConsoleLogin,
    back: PageKind,
    label: &str,
    (action, target): (&str, i64),
    statement: Option<&str>,
) -> Markup {
    html! {
        form method="post" action="/action" data-confirm=[statement] {
            input type="hidden" name="token" value=(login.token);
            input type="hidden" name="back" value=(back.path());
            input type="hidden" name="target" value=(target);
            button name="action" value=(action) title=[statement] { (label) }
        }
    }
}

/// The address of a page with these fields.
pub(super) fn link(page: PageKind, fields: &[(&str, &str)]) -> String {
    format!("{}?{}", page.path(), form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish())
}

/// Links that choose the value of a field.
pub(super) fn tabs(page: PageKind, (field, chosen): (&str, &str), choices: &[(&str, &str)]) -> Markup {
    html! {
        nav.tabs {
            @for (value, label) in choices {
                a href=(link(page, &[(field, value)])) aria-current=[(*value == chosen).then_some("true")] { (label) }
            }
        }
    }
}
