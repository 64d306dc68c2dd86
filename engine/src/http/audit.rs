//! The audit log's lines about logins to the console and to `/metrics`.

use super::routes::HttpPeer;
use crate::error::{Error, SqlState};
use crate::node::Node;
use quorate_exec::audit::{AuditEvent, AuditLine};

/// Logs a login by `method`, if the cluster setting `log_connections` is on.
pub(super) fn log_login(node: &Node, visitor: HttpPeer, role: &str, method: &'static str) {
    if node.gateway().cluster.audit_settings().contains(&("log_connections", "on")) {
        AuditLine { event: AuditEvent::Login, user: Some(role), method: Some(method), ..line_of(visitor) }.write();
    }
}

/// Logs a login that was refused with this error.
pub(super) fn log_refusal(visitor: HttpPeer, role: &str, database: &str, error: &Error) {
    AuditLine { user: Some(role), database: Some(database), error: Some(error), ..line_of(visitor) }.write();
}

/// Logs a login that was refused for this reason. The role is unknown if the request has not been read.
pub(super) fn log_refusal_reason(visitor: HttpPeer, role: Option<&str>, reason: &'static str) {
    let error = Error::new(SqlState::INVALID_AUTHORIZATION_SPECIFICATION, reason);
    AuditLine { user: role, error: Some(&error), ..line_of(visitor) }.write();
}

fn line_of<'a>(visitor: HttpPeer) -> AuditLine<'a> {
    AuditLine {
        event: AuditEvent::LoginRefused,
        address: Some(visitor.from),
        detail: Some(if visitor.uses_tls { "HTTPS" } else { "HTTP" }),
        ..AuditLine::default()
    }
}
