//! Why a statement failed, with everything that the user may be shown.

use crate::exit::{ExitStatus, Failure};
use std::io;

/// The kind of a failure, which decides how the shell continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The database refused the statement; the session goes on.
    Statement,
    /// The connection was lost, or could not be made.
    Connection,
    /// The results could not be written: give up.
    Output,
}

/// An error of a statement or of a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SqlError {
    /// Decides how the shell continues.
    pub kind: ErrorKind,
    /// `ERROR`, `FATAL`, `PANIC`.
    pub severity: String,
    /// PostgreSQL's code.
    pub sqlstate: Option<String>,
    /// The primary message, in one line.
    pub message: String,
    /// PostgreSQL's DETAIL.
    pub detail: Option<String>,
    /// A suggestion.
    pub hint: Option<String>,
    /// Byte range of the error in the statement; empty if only the start is known.
    pub span: Option<(usize, usize)>,
    /// The text that `span` refers to, if it differs from the input because variables were substituted or a command
    /// generated it.
    pub statement: Option<String>,
    /// Where it happened, such as the line and column of a COPY.
    pub context: Option<String>,
}

impl SqlError {
    /// A connection that could not be made or was lost.
    pub fn connection_error(message: impl Into<String>) -> SqlError {
        SqlError {
            kind: ErrorKind::Connection,
            severity: "ERROR".to_owned(),
            sqlstate: Some("08006".to_owned()),
            message: message.into(),
            detail: None,
            hint: None,
            span: None,
            statement: None,
            context: None,
        }
    }

    pub(crate) fn no_node_error() -> SqlError {
        SqlError::connection_error("no node of this process is running")
    }

    /// Something the shell itself cannot do.
    pub fn usage_error(message: impl Into<String>) -> SqlError {
        let mut error = SqlError::connection_error(message);
        error.kind = ErrorKind::Statement;
        error.sqlstate = None;
        error
    }

    /// Work of the shell that ^C has ended.
    pub fn interrupted(message: &str) -> SqlError {
        SqlError { sqlstate: Some("57014".to_owned()), ..SqlError::usage_error(message) }
    }

    /// A file or a program that cannot be used: "cannot `verb` `what`".
    pub fn io_action_error(verb: &str, what: &str, error: &io::Error) -> SqlError {
        SqlError::usage_error(format!("cannot {verb} {what}: {error}"))
    }

    /// Results could not be written.
    pub fn output_error(error: &io::Error) -> SqlError {
        let mut failed = SqlError::connection_error(error.to_string());
        failed.kind = ErrorKind::Output;
        failed.sqlstate = None;
        if error.kind() == io::ErrorKind::BrokenPipe {
            failed.message.clear();
        }
        failed
    }

    /// Adds a suggestion.
    #[must_use]
    pub fn with_hint(mut self, hint: impl Into<String>) -> SqlError {
        self.hint = Some(hint.into());
        self
    }

    /// An error of a session in this process.
    pub fn from_session_error(error: &quorate::error::Error) -> SqlError {
        let kind = match error.kind() {
            quorate::error::ErrorKind::Closed | quorate::error::ErrorKind::Connect => ErrorKind::Connection,
            _ => ErrorKind::Statement,
        };
        SqlError {
            kind,
            severity: "ERROR".to_owned(),
            sqlstate: error.sqlstate().map(|code| code.as_str().to_owned()),
            message: error.message().to_owned(),
            detail: error.detail().map(str::to_owned),
            hint: error.hint().map(str::to_owned),
            span: error.span(),
            statement: None,
            context: error.context().map(str::to_owned),
        }
    }

    /// The fields of an ErrorResponse; `sql` is the text that its position counts in.
    pub fn from_error_fields(fields: Vec<(u8, String)>, sql: &str) -> SqlError {
        let mut error = SqlError::connection_error("");
        error.kind = ErrorKind::Statement;
        for (field, text) in fields {
            match field {
                b'S' => error.severity = text,
                b'C' => error.sqlstate = Some(text),
                b'M' => error.message = text,
                b'D' => error.detail = Some(text),
                b'H' => error.hint = Some(text),
                b'W' => error.context = Some(text),
                b'P' => error.span = text.parse().ok().and_then(|at| error_token_span(sql, at)),
                _ => {}
            }
        }
        if error.severity == "FATAL" || error.severity == "PANIC" {
            error.kind = ErrorKind::Connection;
        }
        error
    }

    /// Whether it is unknown if the transaction was committed.
    pub fn is_ambiguous(&self) -> bool {
        matches!(self.sqlstate.as_deref(), Some("40003" | "08007"))
    }

    /// The exit code, if this error ends the program.
    pub fn exit(&self) -> ExitStatus {
        match self.kind {
            ErrorKind::Connection => match ExitStatus::for_statement_error(self.sqlstate.as_deref(), &self.message) {
                ExitStatus::Failed => ExitStatus::NoConnection,
                other => other,
            },
            ErrorKind::Statement | ErrorKind::Output => {
                ExitStatus::for_statement_error(self.sqlstate.as_deref(), &self.message)
            }
        }
    }
}

impl From<SqlError> for Failure {
    fn from(error: SqlError) -> Failure {
        let message = match &error.detail {
            Some(detail) => format!("{}\n{detail}", error.message),
            None => error.message.clone(),
        };
        Failure { exit: error.exit(), message, hint: error.hint }
    }
}

/// Converts an error position (characters, from 1) into the byte range of the word or symbol there.
fn error_token_span(sql: &str, position: usize) -> Option<(usize, usize)> {
    let (start, first) = sql.char_indices().nth(position.checked_sub(1)?)?;
    let is_word = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    let rest = &sql[start..];
    let length = match first {
        '\'' | '"' => rest[1..].find(first).map_or(rest.len(), |at| at + 2),
        _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
        _ => first.len_utf8(),
    };
    Some((start, start + length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_grows_into_the_word_there() {
        assert_eq!(error_token_span("select * from nope;", 15), Some((14, 18)));
        assert_eq!(error_token_span("sélect 'a b' x", 8), Some((8, 13)));
        assert_eq!(error_token_span("select +", 8), Some((7, 8)));
        assert_eq!(error_token_span("select", 8), None);
        assert_eq!(error_token_span("select", 0), None);
    }
}
