//! Notices and warnings that accompany the results of a statement.

use quorate_types::error::SqlState;

/// The severity of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Severity {
    /// Information that the client may filter out.
    Notice,
    /// Something was not done as asked.
    Warning,
    /// Information that is always sent.
    Info,
}

impl Severity {
    /// Whether to send this to a client whose minimum level is `least`; `None` means errors only.
    pub fn is_told(self, least: Option<Severity>) -> bool {
        match self {
            Severity::Notice => least == Some(Severity::Notice),
            Severity::Warning => least.is_some(),
            Severity::Info => true,
        }
    }

    /// As PostgreSQL writes it.
    pub fn as_str(self) -> &'static str {
        match self {
            Severity::Notice => "NOTICE",
            Severity::Warning => "WARNING",
            Severity::Info => "INFO",
        }
    }
}

/// A message that accompanies the results.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The level of the message.
    pub severity: Severity,
    /// PostgreSQL's code.
    pub sqlstate: SqlState,
    /// One line.
    pub message: String,
    /// Facts beyond the message.
    pub detail: Option<String>,
    /// A suggestion.
    pub hint: Option<String>,
}

impl Notice {
    /// A NOTICE with code 00000.
    pub fn new(message: impl Into<String>) -> Notice {
        Notice {
            severity: Severity::Notice,
            sqlstate: SqlState::SUCCESSFUL_COMPLETION,
            message: message.into(),
            detail: None,
            hint: None,
        }
    }

    /// A WARNING.
    pub fn warning(sqlstate: SqlState, message: impl Into<String>) -> Notice {
        Notice { severity: Severity::Warning, sqlstate, ..Notice::new(message) }
    }
}
