//! The frame around all pages, and the page of the login.

use super::{PAGES, PageKind};
use crate::http::logins::ConsoleLogin;
use crate::node::Node;
use maud::{DOCTYPE, Markup, html};

fn document(title: &str, body: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · Quorate" }
                link rel="icon" href="/logo.svg";
                link rel="stylesheet" href="/console.css";
                script src="/console.js" defer {}
            }
            body { (body) }
        }
    }
}

pub(super) fn frame(node: Option<&Node>, kind: PageKind, login: &ConsoleLogin, body: &Markup) -> Markup {
    let page = html! {
        .app {
            aside {
                a.brand href="/" { img src="/logo.svg" alt=""; "Quorate" }
                nav {
                    @for (other, path, title) in PAGES {
                        a href=(path) aria-current=[(other == kind).then_some("page")] { (title) }
                    }
                }
                form.visitor method="post" action="/logout" {
                    input type="hidden" name="token" value=(login.token);
                    span { (login.role) }
                    button.quiet { "Log out" }
                }
            }
            .page {
                @match &login.outcome {
                    Some(Ok(text)) => p.toast role="status" { (text) },
                    Some(Err(text)) => p.toast.bad role="alert" { (text) },
                    None => {},
                }
                p #offline.note.bad hidden { "This node does not answer. The page shows what it said last." }
                main data-live[!matches!(kind, PageKind::Plan | PageKind::Settings)] {
                    header {
                        h1 { (kind.title()) }
                        @if let Some(node) = node {
                            span.dim { (node.cluster_name().unwrap_or("embedded")) " · seen from node " (node.id()) }
                        }
                    }
                    (body)
                }
            }
        }
    };
    document(kind.title(), &page)
}

pub(in crate::http) fn login_page(refusal: Option<&str>) -> Markup {
    let page = html! {
        form #login.card.login method="post" action="/login" {
            .brand { img src="/logo.svg" alt=""; "Quorate" }
            @if let Some(refusal) = refusal { p.note.bad role="alert" { (refusal) } }
            input type="hidden" name="ticket";
            label { "Role" input name="role" autocomplete="username" required autofocus; }
            label { "Password" input name="password" type="password" autocomplete="current-password" required; }
            label { "Database" input name="database" value="postgres" required; }
            button.primary { "Log in" }
            p.dim { "No password? On the node's machine, " code { "quorate console DIR" } " prints an address that logs in." }
        }
    };
    document("Log in", &page)
}
