//! How the program ends: its exit codes, and the failure that leads to one.
//!
//! ```text
//!   0 success             3 no connection     6 stopped before the drain was over    11 data directory unusable
//!   1 it failed           4 a check failed    7 the node stopped itself              130 interrupted
//!   2 wrong usage         5 timed out         10 disk full
//! ```

use crate::render::sanitize_message;
use quorate::error::SqlState;
use std::fmt;
use std::process::ExitCode;

/// Why the program ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitStatus {
    /// All was done; a server was drained.
    Success,
    /// A statement or an operation failed.
    Failed,
    /// Flags or configuration are wrong.
    Usage,
    /// No connection could be made, or it was refused.
    NoConnection,
    /// A check did not hold.
    CheckFailed,
    /// Timed out, or given up after retries.
    TimedOut,
    /// A server stopped before its drain was over.
    NotDrained,
    /// The node stopped itself.
    Fatal,
    /// The disk is full.
    DiskFull,
    /// The data directory is locked, newer, damaged or not ours.
    Directory,
    /// The user interrupted.
    Interrupted,
}

impl ExitStatus {
    /// The number that the operating system sees.
    pub fn code(self) -> u8 {
        match self {
            ExitStatus::Success => 0,
            ExitStatus::Failed => 1,
            ExitStatus::Usage => 2,
            ExitStatus::NoConnection => 3,
            ExitStatus::CheckFailed => 4,
            ExitStatus::TimedOut => 5,
            ExitStatus::NotDrained => 6,
            ExitStatus::Fatal => 7,
            ExitStatus::DiskFull => 10,
            ExitStatus::Directory => 11,
            ExitStatus::Interrupted => 130,
        }
    }

    /// The code for a statement that failed with this SQLSTATE and message.
    pub fn for_statement_error(sqlstate: Option<&str>, message: &str) -> ExitStatus {
        match sqlstate {
            Some("57014") if message.contains("timeout") => ExitStatus::TimedOut,
            Some("57014") => ExitStatus::Interrupted,
            Some("40001" | "40P01" | "58C00") => ExitStatus::TimedOut,
            Some("53100") => ExitStatus::DiskFull,
            Some("XX001") => ExitStatus::Directory,
            Some(code) if code.starts_with("08") || code.starts_with("28") || code == "53300" => {
                ExitStatus::NoConnection
            }
            _ => ExitStatus::Failed,
        }
    }

    /// The code for a node that could not start.
    fn for_start_error(error: &quorate::error::Error) -> ExitStatus {
        match error.sqlstate().as_ref().map(|code| code.as_str()) {
            Some("55006" | "F0000" | "XX001") => ExitStatus::Directory,
            Some("53100") => ExitStatus::DiskFull,
            Some(code) if code.starts_with("28") || code.starts_with("08") => ExitStatus::NoConnection,
            _ => ExitStatus::Failed,
        }
    }
}

impl From<ExitStatus> for ExitCode {
    fn from(exit: ExitStatus) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

/// The failure of a command. An empty `message` means that the error has been printed already.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The exit code.
    pub exit: ExitStatus,
    /// One sentence; empty if the user has seen the reason.
    pub message: String,
    /// Advice for the user.
    pub hint: Option<String>,
}

impl Failure {
    /// A failure with its reason.
    pub fn new(exit: ExitStatus, message: impl Into<String>) -> Failure {
        Failure { exit, message: message.into(), hint: None }
    }

    /// A failure whose reason the user has seen.
    pub fn already_reported(exit: ExitStatus) -> Failure {
        Failure::new(exit, "")
    }

    /// The failure of a node that stopped itself while it ran. The exit code for damage lets a supervisor start it
    /// again, since the next start gets the data from the other nodes.
    pub fn from_fatal_node_error(error: &quorate::error::Error, has_diverged: bool) -> Failure {
        let mut failure = Failure::from_start_error(error);
        failure.message = format!("the node stopped itself: {}", failure.message);
        if error.is(SqlState::DATA_CORRUPTED) && !has_diverged {
            let hint = "Start the node again: it gets its data from the other nodes, if they hold it. \
                If they do not, keep the directory and restore a backup.";
            return Failure { exit: ExitStatus::Fatal, ..failure.with_hint(hint) };
        }
        if failure.exit == ExitStatus::Failed {
            failure.exit = ExitStatus::Fatal;
        }
        let hint = "What was acknowledged is safe on the other replicas. The log above says more.";
        failure.hint.get_or_insert_with(|| hint.to_owned());
        failure
    }

    /// Adds a suggestion.
    #[must_use]
    pub fn with_hint(mut self, hint: impl Into<String>) -> Failure {
        self.hint = Some(hint.into());
        self
    }

    /// The failure for flags that the library has refused.
    pub fn from_usage_error(error: &quorate::error::Error) -> Failure {
        Failure { exit: ExitStatus::Usage, ..Failure::from_start_error(error) }
    }

    /// The failure of a node that did not start.
    pub fn from_start_error(error: &quorate::error::Error) -> Failure {
        let mut failure = Failure::new(ExitStatus::for_start_error(error), error.message());
        failure.hint = error.hint().map(str::to_owned);
        if let Some(detail) = error.detail() {
            failure.message = format!("{}\n{detail}", failure.message);
        }
        failure
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error: {}", sanitize_message(&self.message))?;
        match &self.hint {
            Some(hint) => write!(f, "\nhint: {}", sanitize_message(hint)),
            None => Ok(()),
        }
    }
}

impl std::error::Error for Failure {}

impl From<std::io::Error> for Failure {
    /// The failure of a write to standard output or a file.
    fn from(error: std::io::Error) -> Failure {
        match error.kind() {
            // The reader of a pipe has closed it (`| head`).
            std::io::ErrorKind::BrokenPipe => Failure::already_reported(ExitStatus::Failed),
            std::io::ErrorKind::StorageFull => Failure::new(ExitStatus::DiskFull, error.to_string()),
            _ => Failure::new(ExitStatus::Failed, error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_the_table() {
        let all = [
            ExitStatus::Success,
            ExitStatus::Failed,
            ExitStatus::Usage,
            ExitStatus::NoConnection,
            ExitStatus::CheckFailed,
            ExitStatus::TimedOut,
            ExitStatus::NotDrained,
            ExitStatus::Fatal,
            ExitStatus::DiskFull,
            ExitStatus::Directory,
            ExitStatus::Interrupted,
        ];
        assert_eq!(all.map(ExitStatus::code), [0, 1, 2, 3, 4, 5, 6, 7, 10, 11, 130]);
    }

    #[test]
    fn a_supervisor_restarts_a_damaged_node_but_not_a_diverged_one() {
        let error = quorate::error::Error::new(SqlState::DATA_CORRUPTED, "data on disk is damaged");
        assert_eq!(Failure::from_fatal_node_error(&error, false).exit, ExitStatus::Fatal);
        assert_eq!(Failure::from_fatal_node_error(&error, true).exit, ExitStatus::Directory);
        assert_eq!(Failure::from_start_error(&error).exit, ExitStatus::Directory);
    }

    #[test]
    fn statements_fail_by_their_sqlstate() {
        let of = |code| ExitStatus::for_statement_error(Some(code), "canceling statement due to user request");
        assert_eq!(of("42P01"), ExitStatus::Failed);
        assert_eq!(of("40001"), ExitStatus::TimedOut);
        assert_eq!(of("08006"), ExitStatus::NoConnection);
        assert_eq!(of("53100"), ExitStatus::DiskFull);
        assert_eq!(of("57014"), ExitStatus::Interrupted);
        assert_eq!(
            ExitStatus::for_statement_error(Some("57014"), "canceling statement due to statement timeout"),
            ExitStatus::TimedOut
        );
    }
}
