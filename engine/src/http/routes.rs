//! From a request to its answer: the checks that every request passes, and the paths.

use super::audit::{log_login, log_refusal_reason};
use super::console::{self, FormFields};
use super::listener::{HostNode, HttpListenerState};
use super::logins::{ConsoleLogin, WRONG_PASSWORD_REFUSAL};
use super::probes;
use bytes::Bytes;
use futures::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use hyper::{Method, Request, Response, StatusCode};
use maud::Markup;
use std::net::IpAddr;
use std::time::Duration;

/// Maximum bytes of a form.
const MAX_FORM_BYTES: usize = 64 << 10;
/// How long a client may take to send a form.
const FORM_TIMEOUT: Duration = Duration::from_secs(10);

/// The headers of every answer.
const COMMON_RESPONSE_HEADERS: [(HeaderName, &str); 4] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

pub(super) type HttpResponse = Response<Full<Bytes>>;

/// The other end of a connection.
#[derive(Clone, Copy)]
pub(super) struct HttpPeer {
    pub(super) from: IpAddr,
    pub(super) uses_tls: bool,
}

pub(super) fn handle_request(
    site: &HttpListenerState,
    visitor: HttpPeer,
    request: Request<Incoming>,
) -> BoxFuture<'_, HttpResponse> {
    Box::pin(async move {
        let answer = route(site, visitor, request).await;
        COMMON_RESPONSE_HEADERS.into_iter().fold(answer, |answer, (name, value)| with_header(answer, name, value))
    })
}

async fn route(site: &HttpListenerState, visitor: HttpPeer, request: Request<Incoming>) -> HttpResponse {
    let (head, body) = request.into_parts();
    let (path, node) = (head.uri.path(), site.node());
    match (path, &node) {
        ("/livez" | "/healthz", Some(node)) => return probes::liveness_response(node),
        ("/readyz", Some(node)) => {
            return probes::readiness_response(site, node, head.uri.query().unwrap_or_default()).await;
        }
        _ if matches!(site.host, HostNode::Starting) => return probes::starting_response(path),
        _ => {}
    }
    if !visitor.uses_tls && !visitor.from.is_loopback() {
        if is_login(&head) {
            log_refusal_reason(visitor, None, "Other machines need TLS.");
        }
        return text_response(
            StatusCode::FORBIDDEN,
            "Other machines need TLS: use https:// with the same host and port.",
        );
    }
    if !is_own_host_name(header_value(&head, header::HOST), &site.names) {
        return text_response(
            StatusCode::MISDIRECTED_REQUEST,
            "This is not a name of the node. Start it with --sql-name NAME.",
        );
    }
    let login = site.logins.find(header_value(&head, header::COOKIE), node.as_ref(), visitor).await;
    match (&head.method, path, &node, login) {
        (&Method::POST, _, _, login) => post(site, visitor, &head, body, login).await,
        (&Method::GET | &Method::HEAD, "/metrics", Some(node), _) => {
            probes::metrics(site, node, visitor, header_value(&head, header::AUTHORIZATION)).await
        }
        (&Method::GET | &Method::HEAD, _, _, login) => get(site, &head, login).await,
        _ => with_header(
            text_response(StatusCode::METHOD_NOT_ALLOWED, "Use GET or POST."),
            header::ALLOW,
            "GET, HEAD, POST",
        ),
    }
}

async fn get(site: &HttpListenerState, head: &Parts, login: Option<ConsoleLogin>) -> HttpResponse {
    let path = head.uri.path();
    if let Some((kind, content)) = console::asset(path) {
        return response_with_type(StatusCode::OK, kind, content);
    }
    if path == "/login" {
        return html_response(StatusCode::OK, console::login_page(None));
    }
    let Some(page) = console::PageKind::from_path(path) else {
        return text_response(StatusCode::NOT_FOUND, "There is no such page.");
    };
    let Some(login) = login else { return redirect_response("/login") };
    let fields = FormFields::parse(head.uri.query().unwrap_or_default().as_bytes());
    site.logins.set_outcome(&login, None);
    html_response(StatusCode::OK, console::page(site, page, &login, fields).await)
}

async fn post(
    site: &HttpListenerState,
    visitor: HttpPeer,
    head: &Parts,
    body: Incoming,
    login: Option<ConsoleLogin>,
) -> HttpResponse {
    // The scheme may differ behind a proxy that ends TLS.
    if header_value(head, header::ORIGIN).split_once("://").map(|(_, host)| host)
        != Some(header_value(head, header::HOST))
    {
        return text_response(StatusCode::FORBIDDEN, "This request does not come from the console's own pages.");
    }
    let form = match site.runtime.timeout(FORM_TIMEOUT, Limited::new(body, MAX_FORM_BYTES).collect()).await {
        Some(Ok(form)) => FormFields::parse(&form.to_bytes()),
        _ => return text_response(StatusCode::PAYLOAD_TOO_LARGE, "The form is too large, or did not arrive."),
    };
    if head.uri.path() == "/login" {
        return log_in(site, visitor, &form).await;
    }
    let Some(login) = login.filter(|login| login.token == form.get("token")) else {
        return text_response(StatusCode::FORBIDDEN, "This form is not of your login. Load the page again.");
    };
    match head.uri.path() {
        "/logout" => {
            site.logins.log_out(&login);
            redirect_response("/login")
        }
        "/plan" => html_response(StatusCode::OK, console::page(site, console::PageKind::Plan, &login, form).await),
        "/action" => {
            site.logins.set_outcome(&login, Some(console::run_action(site, &login, &form).await));
            redirect_response(
                console::PageKind::from_path(form.get("back")).unwrap_or(console::PageKind::Overview).path(),
            )
        }
        _ => text_response(StatusCode::NOT_FOUND, "There is no such action."),
    }
}

async fn log_in(site: &HttpListenerState, visitor: HttpPeer, form: &FormFields) -> HttpResponse {
    let (cookie, refusal) = match (form.get("ticket"), site.node()) {
        ("", Some(node)) => {
            let given = ["role", "database", "password"].map(|name| form.get(name));
            (site.logins.log_in_by_password(&node.gateway(), visitor, given).await, WRONG_PASSWORD_REFUSAL)
        }
        (ticket, node) => (
            site.logins.log_in_by_ticket(node.as_ref(), visitor, ticket).await,
            "This address has been used, or is older than ten minutes.",
        ),
    };
    let refuse = |why: &str| html_response(StatusCode::FORBIDDEN, console::login_page(Some(why)));
    let has_ticket = !form.get("ticket").is_empty();
    let role = if has_ticket { "root" } else { form.get("role") };
    let cookie = match cookie {
        Ok(Some(cookie)) => cookie,
        Ok(None) => {
            log_refusal_reason(visitor, Some(role), refusal);
            return refuse(refusal);
        }
        // The check of the access rules has logged it.
        Err(error) => return refuse(error.message()),
    };
    if let Some(node) = site.node() {
        log_login(&node, visitor, role, if has_ticket { "ticket" } else { "password" });
    }
    let secure = if visitor.uses_tls { "; Secure" } else { "" };
    let cookie = format!("{}={cookie}; Path=/; HttpOnly; SameSite=Strict{secure}", site.logins.cookie_name);
    with_header(redirect_response("/"), header::SET_COOKIE, &cookie)
}

/// Whether a request brings a password or a ticket.
fn is_login(head: &Parts) -> bool {
    head.headers.contains_key(header::AUTHORIZATION) || head.method == Method::POST && head.uri.path() == "/login"
}

/// Whether a Host header names this node. A page of another site can reach it only under that site's name, by making the name
/// resolve to this machine; addresses are therefore safe.
fn is_own_host_name(host: &str, names: &[String]) -> bool {
    let Ok(authority) = host.parse::<Authority>() else { return false };
    let host = authority.host().to_ascii_lowercase();
    let fits = |name: &String| match name.strip_prefix("*.") {
        Some(domain) => host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain)),
        None => name.eq_ignore_ascii_case(&host),
    };
    host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() || host == "localhost" || names.iter().any(fits)
}

fn header_value(head: &Parts, name: HeaderName) -> &str {
    head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

pub(super) fn response_with_type(status: StatusCode, kind: &str, body: impl Into<Bytes>) -> HttpResponse {
    let mut answer = Response::new(Full::new(body.into()));
    *answer.status_mut() = status;
    with_header(answer, header::CONTENT_TYPE, kind)
}

pub(super) fn with_header(mut answer: HttpResponse, name: HeaderName, value: &str) -> HttpResponse {
    answer.headers_mut().extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
    answer
}

pub(super) fn text_response(status: StatusCode, text: &str) -> HttpResponse {
    response_with_type(status, "text/plain; charset=utf-8", format!("{text}\n"))
}

fn html_response(status: StatusCode, page: Markup) -> HttpResponse {
    response_with_type(status, "text/html; charset=utf-8", page.into_string())
}

fn redirect_response(path: &str) -> HttpResponse {
    with_header(text_response(StatusCode::SEE_OTHER, path), header::LOCATION, path)
}
