//! Why a run ended early, and whether another may succeed without the user.

use crate::client::{ErrorKind, SqlError};
use crate::exit::{Exit, Failure};

pub(super) enum StopSignal {
    /// A connection was lost, or a transaction has to be repeated.
    Again(Failure),
    Failed(Failure),
}

impl StopSignal {
    pub(super) fn failed(message: impl Into<String>, hint: impl Into<String>) -> StopSignal {
        StopSignal::Failed(Failure::new(Exit::Failed, message).with_hint(hint))
    }

    pub(super) fn check_failed(message: impl Into<String>, hint: impl Into<String>) -> StopSignal {
        StopSignal::Failed(Failure::new(Exit::CheckFailed, message).with_hint(hint))
    }
}

/// Whether an error of the target says nothing about the statement.
pub(super) fn is_passing(error: &SqlError) -> bool {
    let code = error.sqlstate.as_deref().unwrap_or_default();
    let is_lost = error.kind == ErrorKind::Connection && (code.starts_with("08") || code.starts_with("57"));
    is_lost || error.is_ambiguous() || matches!(code, "40001" | "40P01" | "58C00")
}

impl From<SqlError> for StopSignal {
    fn from(error: SqlError) -> StopSignal {
        let stop = if is_passing(&error) { StopSignal::Again } else { StopSignal::Failed };
        stop(SqlError { message: format!("at the target: {}", error.message), ..error }.into())
    }
}

impl From<quorate_pgclient::Error> for StopSignal {
    fn from(error: quorate_pgclient::Error) -> StopSignal {
        let stop = if error.is_lost() { StopSignal::Again } else { StopSignal::Failed };
        let exit = match Exit::of_statement(Some(&error.sqlstate), &error.message) {
            _ if error.is_lost() || error.severity == "FATAL" => Exit::NoConnection,
            exit @ (Exit::NoConnection | Exit::TimedOut) => exit,
            // The other codes speak of this machine.
            _ => Exit::Failed,
        };
        let detail = error.detail.map(|detail| format!("\n{detail}")).unwrap_or_default();
        stop(Failure { exit, message: format!("at the source: {}{detail}", error.message), hint: error.hint })
    }
}

impl From<Failure> for StopSignal {
    fn from(failure: Failure) -> StopSignal {
        StopSignal::Failed(failure)
    }
}

impl From<StopSignal> for Failure {
    fn from(stop: StopSignal) -> Failure {
        match stop {
            StopSignal::Again(failure) | StopSignal::Failed(failure) => failure,
        }
    }
}
