//! The audit log: lines with the target `audit`, which a node's log filters do not hide.
//!
//! | event | is written | by |
//! |---|---|---|
//! | `login refused` | always | the SQL and HTTP listeners |
//! | `denied` | always, for an error 42501 | the session, or the routine that catches it |
//! | `change` | always, with its outcome | `session.rs`, or the node for its own flags and tokens |
//! | `login`, `logout` | under `log_connections`, `log_disconnections` | the session and the HTTP listener |
//! | `statement`, `statement failed` | under `log_statement` | the session, and routines for their statements |
//!
//! `shape.rs` removes the values from a statement. A text that does not parse is never logged, because any of its words
//! may be a password. Neither are parameters, nor the messages of errors that can quote a value.
//!
//! Invariant: [`AuditLine::write`] alone writes a line, and a user's text goes only into its escaped string fields.

mod session;
mod shape;

pub use session::SessionAudit;

use quorate_net::JoinToken;
use quorate_types::error::{Error, SqlState};
use std::net::IpAddr;

/// The target of the audit log's lines.
pub const AUDIT_TARGET: &str = "audit";

/// The routine of an error that RAISE has made, as in PostgreSQL. Such a message is the user's own text.
pub(crate) const RAISE_ERROR_ROUTINE: &str = "exec_stmt_raise";

/// Maximum bytes of a name in a line. A client that has not logged in can send much longer ones.
const MAX_LOGGED_NAME_BYTES: usize = 128;
/// Maximum bytes of an error's message in a line.
const MAX_LOGGED_REASON_BYTES: usize = 512;

/// The kind of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AuditEvent {
    Login,
    LoginRefused,
    Logout,
    #[default]
    Statement,
    StatementFailed,
    Denied,
    /// A change of roles, rights, cluster settings, members or tokens.
    Change,
}

impl AuditEvent {
    fn name(self) -> &'static str {
        match self {
            AuditEvent::Login => "login",
            AuditEvent::LoginRefused => "login refused",
            AuditEvent::Logout => "logout",
            AuditEvent::Statement => "statement",
            AuditEvent::StatementFailed => "statement failed",
            AuditEvent::Denied => "denied",
            AuditEvent::Change => "change",
        }
    }
}

/// The end of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    Committed,
    RolledBack,
    /// A change of the cluster, which has no transaction of the session, has returned an error.
    Failed,
    /// The change may have been committed.
    Unknown,
}

impl ChangeOutcome {
    /// The outcome of a change that has ended with this error, or without one. `failure` is that of a certain error.
    fn after(error: Option<&Error>, failure: ChangeOutcome) -> ChangeOutcome {
        match error {
            None => ChangeOutcome::Committed,
            Some(error) if error.is_ambiguous() => ChangeOutcome::Unknown,
            Some(_) => failure,
        }
    }

    fn name(self) -> &'static str {
        match self {
            ChangeOutcome::Committed => "committed",
            ChangeOutcome::RolledBack => "rolled back",
            ChangeOutcome::Failed => "failed",
            ChangeOutcome::Unknown => "unknown",
        }
    }
}

/// One line. It has only the fields that are set.
#[derive(Clone, Copy, Debug, Default)]
pub struct AuditLine<'a> {
    pub event: AuditEvent,
    /// The role that has logged in, or has tried to.
    pub user: Option<&'a str>,
    /// The role whose rights count.
    pub role: Option<&'a str>,
    pub database: Option<&'a str>,
    pub address: Option<IpAddr>,
    pub pid: Option<i32>,
    /// The method of a login.
    pub method: Option<&'static str>,
    pub application: Option<&'a str>,
    pub command: Option<&'a str>,
    pub outcome: Option<ChangeOutcome>,
    /// The line shows its SQLSTATE, and its message if that holds no value.
    pub error: Option<&'a Error>,
    /// Further facts, without secrets.
    pub detail: Option<&'a str>,
    /// The shape of a statement, or a part of it.
    pub statement: Option<&'a str>,
    /// The number of that part, if there are several.
    pub part: Option<usize>,
}

impl AuditLine<'_> {
    /// Writes the line.
    pub fn write(&self) {
        let sqlstate = self.error.map(|error| error.sqlstate().unwrap_or(SqlState::INTERNAL_ERROR));
        let reason = self.error.and_then(message_without_values);
        tracing::info!(
            target: AUDIT_TARGET,
            user = self.user.map(cut_name),
            role = self.role.map(cut_name),
            database = self.database.map(cut_name),
            address = self.address.map(|address| address.to_canonical().to_string()),
            pid = self.pid,
            method = self.method,
            application = self.application.map(cut_name),
            command = self.command,
            outcome = self.outcome.map(ChangeOutcome::name),
            sqlstate = sqlstate.as_ref().map(|state| state.as_str()),
            reason = reason.map(|reason| cut(reason, MAX_LOGGED_REASON_BYTES)),
            detail = self.detail,
            part = self.part,
            statement = self.statement,
            "audit: {}",
            self.event.name()
        );
    }
}

/// Logs a change that the node has made outside of any session.
pub fn log_node_change(command: &str, detail: &str) {
    AuditLine {
        event: AuditEvent::Change,
        command: Some(command),
        outcome: Some(ChangeOutcome::Committed),
        detail: Some(detail),
        ..AuditLine::default()
    }
    .write();
}

/// Names a join token by its id, which is no secret.
pub fn describe_token(token: &JoinToken) -> String {
    token.id.iter().fold("token ".to_owned(), |text, byte| format!("{text}{byte:02x}"))
}

/// The message of an error about a login or a right, which names only roles and objects.
fn message_without_values(error: &Error) -> Option<&str> {
    let is_about_access = matches!(
        error.sqlstate()?,
        SqlState::INSUFFICIENT_PRIVILEGE
            | SqlState::INVALID_AUTHORIZATION_SPECIFICATION
            | SqlState::INVALID_PASSWORD
            | SqlState::TOO_MANY_CONNECTIONS
    );
    (is_about_access && error.routine() != Some(RAISE_ERROR_ROUTINE)).then(|| error.message())
}

fn cut_name(name: &str) -> &str {
    cut(name, MAX_LOGGED_NAME_BYTES)
}

fn cut(text: &str, max_bytes: usize) -> &str {
    &text[..text.floor_char_boundary(max_bytes)]
}
