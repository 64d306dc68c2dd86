//! Converts errors of the transactional map to SQL errors.

use crate::error::{Error, SqlState};
use quorate_base::{Attempt, Error as TxnError, RetryReason};

const RETRY_HINT: &str = "The transaction might succeed if retried. An application that cannot retry may wait for locks instead: \
                          ALTER ROLE CURRENT_USER SET default_transaction_isolation = 'read committed'.";

impl From<TxnError> for Error {
    fn from(error: TxnError) -> Error {
        let told = match &error {
            TxnError::Retry(reason) => retry_error(reason),
            TxnError::RestartStatement => {
                Error::new(SqlState::SERIALIZATION_FAILURE, "could not serialize access due to concurrent update")
                    .with_hint(RETRY_HINT)
            }
            TxnError::LockNotAvailable { .. } => {
                Error::new(SqlState::LOCK_NOT_AVAILABLE, "could not obtain lock on row")
            }
            TxnError::LockTimeout => {
                Error::new(SqlState::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout")
            }
            TxnError::Unavailable(_) => Error::new(SqlState::RANGE_UNAVAILABLE, error.to_string())
                .with_hint("Nothing was committed. Try again when a majority of the range's replicas is reachable."),
            TxnError::Ambiguous => {
                Error::new(SqlState::STATEMENT_COMPLETION_UNKNOWN, "the outcome of the commit is unknown")
                    .with_detail("The range that knows the outcome did not answer in time.")
                    .with_hint("Look at the data before you run the transaction again.")
            }
            TxnError::TooOld { .. } => Error::new(SqlState::SNAPSHOT_TOO_OLD, "snapshot too old")
                .with_detail(error.to_string())
                .with_hint("Read a newer state, or raise the cluster setting retention."),
            TxnError::NotYet { .. } => Error::new(SqlState::INVALID_PARAMETER_VALUE, error.to_string()),
            TxnError::TooLarge { .. } => Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, error.to_string()),
            TxnError::TooManyRanges { .. } => Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, error.to_string())
                .with_hint("Write fewer rows in one transaction."),
            TxnError::OutOfMemory { limit } => Error::new(SqlState::OUT_OF_MEMORY, "the transaction writes too much")
                .with_detail(format!(
                    "Open transactions of this node may take {limit} bytes of memory for what they write."
                ))
                .with_hint(
                    "Write or lock fewer rows in one transaction, or start the node with a larger \
                     --max-memory or --txn-memory.",
                ),
            TxnError::DiskFull(_) => Error::new(SqlState::DISK_FULL, "could not write because a disk is full")
                .with_detail(format!("{error}."))
                .with_hint(
                    "Enlarge the disk, write fewer rows, or free space with DROP TABLE or TRUNCATE. That space is \
                     freed after the retention, which SELECT quorate.set_cluster_setting('retention', '20s') shortens.",
                ),
            TxnError::ReadOnly => {
                Error::new(SqlState::READ_ONLY_SQL_TRANSACTION, "cannot write in a read-only transaction")
            }
            TxnError::Finished => Error::internal("the transaction has ended already"),
            TxnError::Stopped(_) => Error::new(SqlState::IO_ERROR, error.to_string()),
        };
        told.with_source(error)
    }
}

fn retry_error(reason: &RetryReason) -> Error {
    if let RetryReason::Deadlock { circle } = reason {
        return deadlock_error(circle);
    }
    let message = match reason {
        RetryReason::WriteConflict { .. } => "could not serialize access due to concurrent update",
        RetryReason::CatalogChanged => "could not serialize access because a table was changed",
        RetryReason::TimedOut => "the commit was given up because its ranges did not answer in time",
        RetryReason::LocksLost => "could not serialize access because a lock was lost",
        _ => "could not serialize access due to read/write dependencies among transactions",
    };
    let error = Error::new(SqlState::SERIALIZATION_FAILURE, message).with_hint(RETRY_HINT);
    match reason {
        RetryReason::WriteConflict { .. } => error,
        other => error.with_detail(format!("Reason: {other}.")),
    }
}

/// Attempts are named as `quorate.locks` names them.
fn deadlock_error(circle: &[Attempt]) -> Error {
    let next = circle.iter().cycle().skip(1);
    let waits: Vec<String> =
        circle.iter().zip(next).map(|(waiter, holder)| format!("Transaction {waiter} waited for {holder}.")).collect();
    Error::new(SqlState::DEADLOCK_DETECTED, "deadlock detected")
        .with_detail(waits.join(" "))
        .with_hint("Of these, this one was the youngest. Run the whole transaction again.")
}

/// Whether READ COMMITTED asks to run the statement again.
pub fn wants_restart(error: &Error) -> bool {
    let source = std::error::Error::source(error);
    matches!(source.and_then(|source| source.downcast_ref()), Some(TxnError::RestartStatement))
}
