//! The answers for machines: `/livez`, `/readyz` and `/metrics`.

use super::audit::{log_login, log_refusal_reason};
use super::listener::HttpListenerState;
use super::logins::{MetricsAccess, NO_MONITOR_REFUSAL, WRONG_PASSWORD_REFUSAL};
use super::routes::{HttpPeer, HttpResponse, response_with_type, text_response, with_header};
use crate::node::Node;
use hyper::StatusCode;
use hyper::header::WWW_AUTHENTICATE;
use parking_lot::Mutex;
use quorate_function::encode::base64_decode;
use quorate_net::runtime::Instant;
use std::time::Duration;

/// How long one check waits for the oracle, and for the node to catch up.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(500);
/// A node stays ready for this long without the oracle, so that an election takes no node out of a load balancer.
const READINESS_GRACE_PERIOD: Duration = Duration::from_secs(10);

/// When the oracle last answered a check. The mutex is held for one copy.
#[derive(Default)]
pub(super) struct HealthProbes(Mutex<Option<Instant>>);

/// Checks only this process and its disk: an orchestrator that restarted nodes for lack of a quorum would stop the
/// survivors.
pub(super) fn liveness_response(node: &Node) -> HttpResponse {
    probe_response(node.failure().map(|failure| failure.message().to_owned()).into_iter().collect())
}

/// With `caught-up` in the `query`, the node must also have caught up once since its start. Rollouts wait for that, and load
/// balancers need not.
pub(super) async fn readiness_response(site: &HttpListenerState, node: &Node, query: &str) -> HttpResponse {
    let mut reasons: Vec<String> = node.failure().map(|failure| failure.message().to_owned()).into_iter().collect();
    if node.is_draining() {
        reasons.push("the node is draining".to_owned());
    }
    if let Some(impairment) = node.impairment() {
        // The further checks would blame the other nodes for it.
        reasons.push(impairment);
        return probe_response(reasons);
    }
    let client = node.gateway().client.clone();
    if let Some(Ok(_)) = site.runtime.timeout(REQUEST_TIMEOUT, client.oracle().read_id()).await {
        *site.probes.0.lock() = Some(site.runtime.now());
    }
    if site.probes.0.lock().is_none_or(|answered| site.runtime.now() - answered > READINESS_GRACE_PERIOD) {
        reasons.push("no transaction can begin: the oracle does not answer".to_owned());
        reasons.extend(node.outage_report().map(|report| report.to_string()));
    }
    if form_urlencoded::parse(query.as_bytes()).any(|(name, _)| name == "caught-up") {
        reasons.extend(node.backlog(REQUEST_TIMEOUT).await);
    }
    probe_response(reasons)
}

/// The answer of a node that has not started yet, for any path.
pub(super) fn starting_response(path: &str) -> HttpResponse {
    match path {
        "/livez" | "/healthz" => probe_response(Vec::new()),
        _ => probe_response(vec!["the node is starting, or waits for its cluster".to_owned()]),
    }
}

fn probe_response(reasons: Vec<String>) -> HttpResponse {
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let body = serde_json::json!({"ok": reasons.is_empty(), "reasons": reasons});
    response_with_type(status, "application/json", format!("{body}\n"))
}

/// `authorization` is the header of that name.
pub(super) async fn metrics(
    site: &HttpListenerState,
    node: &Node,
    visitor: HttpPeer,
    authorization: &str,
) -> HttpResponse {
    if !site.is_loopback {
        let given =
            authorization.strip_prefix("Basic ").and_then(base64_decode).and_then(|it| String::from_utf8(it).ok());
        let access = match given.as_deref().and_then(|given| given.split_once(':')) {
            Some((role, password)) => {
                let access = site.logins.check_monitor(node, visitor, role, password).await;
                match access {
                    MetricsAccess::Granted => log_login(node, visitor, role, "password"),
                    MetricsAccess::Forbidden => log_refusal_reason(visitor, Some(role), NO_MONITOR_REFUSAL),
                    MetricsAccess::Unauthorized => log_refusal_reason(visitor, Some(role), WRONG_PASSWORD_REFUSAL),
                    // The check of the access rules has logged it.
                    MetricsAccess::Refused(_) => {}
                }
                access
            }
            None => MetricsAccess::Unauthorized,
        };
        match access {
            MetricsAccess::Granted => {}
            MetricsAccess::Forbidden => {
                return text_response(StatusCode::FORBIDDEN, NO_MONITOR_REFUSAL);
            }
            MetricsAccess::Refused(refusal) => return text_response(StatusCode::FORBIDDEN, refusal.message()),
            MetricsAccess::Unauthorized => {
                let refusal = text_response(
                    StatusCode::UNAUTHORIZED,
                    "Give the name and the password of a member of pg_monitor.",
                );
                return with_header(refusal, WWW_AUTHENTICATE, "Basic realm=\"quorate\"");
            }
        }
    }
    let text = node.metrics().await.to_string();
    response_with_type(StatusCode::OK, "application/openmetrics-text; version=1.0.0; charset=utf-8", text)
}
