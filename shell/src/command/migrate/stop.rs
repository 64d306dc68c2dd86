//! Why a run ended early, and whether another may succeed without the user.

use crate::client::{ErrorKind, SqlError};
use crate::exit::{ExitStatus, Failure};

pub(super) enum MigrationStop {
    /// A connection was lost, or a transaction has to be repeated.
    Again(Failure),
    Failed(Failure),
}

impl MigrationStop {
    pub(super) fn failed(message: impl Into<String>, hint: impl Into<String>) -> MigrationStop {
        MigrationStop::Failed(Failure::new(ExitStatus::Failed, message).with_hint(hint))
    }

    pub(super) fn check_failed(message: impl Into<String>, hint: impl Into<String>) -> MigrationStop {
        MigrationStop::Failed(Failure::new(ExitStatus::CheckFailed, message).with_hint(hint))
    }
}

/// Whether an error of the target says nothing about the statement.
pub(super) fn is_transient(error: &SqlError) -> bool {
    let code = error.sqlstate.as_deref().unwrap_or_default();
    let is_lost = error.kind == ErrorKind::Connection && (code.starts_with("08") || code.starts_with("57"));
    is_lost || error.is_ambiguous() || matches!(code, "40001" | "40P01" | "58C00")
}

impl From<SqlError> for MigrationStop {
    fn from(error: SqlError) -> MigrationStop {
        let stop = if is_transient(&error) { MigrationStop::Again } else { MigrationStop::Failed };
        stop(SqlError { message: format!("at the target: {}", error.message), ..error }.into())
    }
}

impl From<quorate_pgclient::Error> for MigrationStop {
    fn from(error: quorate_pgclient::Error) -> MigrationStop {
        let stop = if error.is_connection_lost() { MigrationStop::Again } else { MigrationStop::Failed };
        let exit = match ExitStatus::for_statement_error(Some(&error.sqlstate), &error.message) {
            _ if error.is_connection_lost() || error.severity == "FATAL" => ExitStatus::NoConnection,
            exit @ (ExitStatus::NoConnection | ExitStatus::TimedOut) => exit,
            // The other codes speak of this machine.
            _ => ExitStatus::Failed,
        };
        let detail = error.detail.map(|detail| format!("\n{detail}")).unwrap_or_default();
        stop(Failure { exit, message: format!("at the source: {}{detail}", error.message), hint: error.hint })
    }
}

impl From<Failure> for MigrationStop {
    fn from(failure: Failure) -> MigrationStop {
        MigrationStop::Failed(failure)
    }
}

impl From<MigrationStop> for Failure {
    fn from(stop: MigrationStop) -> Failure {
        match stop {
            MigrationStop::Again(failure) | MigrationStop::Failed(failure) => failure,
        }
    }
}
