//! Why a call failed, and whether another connection may do better.

use std::io;

/// The kind of an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// Nothing listens at the server's address.
    Absent,
    /// The connection broke or was not made in time, or the server is starting or shutting down.
    Lost,
    /// The server wants a password, and none is known.
    NoPassword,
    /// The server answered with an error, or does not meet a demand of the connection string.
    Refused,
    /// The server does not speak the protocol.
    Protocol,
    /// A message or a result exceeds its limit.
    TooLarge,
}

/// An error of the server or of the connection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// Decides whether to try again.
    pub kind: ErrorKind,
    /// `ERROR`, `FATAL`, `PANIC`.
    pub severity: String,
    /// PostgreSQL's code.
    pub sqlstate: String,
    /// The primary message, in one line.
    pub message: String,
    /// PostgreSQL's DETAIL.
    pub detail: Option<String>,
    /// A suggestion.
    pub hint: Option<String>,
}

impl Error {
    pub(crate) fn new(kind: ErrorKind, message: impl Into<String>) -> Error {
        let sqlstate = match kind {
            ErrorKind::Absent | ErrorKind::Lost | ErrorKind::Refused => "08006",
            ErrorKind::NoPassword => "28P01",
            ErrorKind::Protocol => "08P01",
            ErrorKind::TooLarge => "54000",
        };
        let (severity, sqlstate) = ("ERROR".to_owned(), sqlstate.to_owned());
        Error { kind, severity, sqlstate, message: message.into(), detail: None, hint: None }
    }

    pub(crate) fn refused(message: impl Into<String>) -> Error {
        Error::new(ErrorKind::Refused, message)
    }

    pub(crate) fn protocol(why: &str) -> Error {
        Error::new(ErrorKind::Protocol, format!("the server does not speak the protocol: {why}"))
    }

    /// The fields of an ErrorResponse.
    pub(crate) fn of_fields(fields: Vec<(u8, String)>) -> Error {
        let mut error = Error::refused("");
        for (field, text) in fields {
            match field {
                // `V` follows `S`, and is not translated.
                b'S' | b'V' => error.severity = text,
                b'C' => error.sqlstate = text,
                b'M' => error.message = text,
                b'D' => error.detail = Some(text),
                b'H' => error.hint = Some(text),
                _ => {}
            }
        }
        error.kind = match error.sqlstate.as_str() {
            "08P01" => ErrorKind::Protocol,
            "57P01" | "57P02" | "57P03" | "57P05" => ErrorKind::Lost,
            code if code.starts_with("08") => ErrorKind::Lost,
            _ => ErrorKind::Refused,
        };
        error
    }

    /// Whether the connection failed, and not the request.
    pub fn is_connection_lost(&self) -> bool {
        matches!(self.kind, ErrorKind::Absent | ErrorKind::Lost)
    }

    /// Whether the server ends the session after this error.
    pub(crate) fn is_fatal(&self) -> bool {
        matches!(self.severity.as_str(), "FATAL" | "PANIC")
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        match error.kind() {
            // A `MessageChannel` reports these two kinds; a socket does not.
            io::ErrorKind::FileTooLarge => Error::new(ErrorKind::TooLarge, error.to_string()),
            io::ErrorKind::Unsupported => Error::new(ErrorKind::Protocol, error.to_string()),
            _ => Error::new(ErrorKind::Lost, format!("the connection to the server was lost: {error}")),
        }
    }
}
