//! The hint of 40001, which depends on the session's isolation level, and that of 72000.

use crate::error::{Error, SqlState};
use crate::session::Session;
use crate::session::transaction::block::isolation_of;
use quorate_txn::Isolation;

const RETRY_HINT: &str = "The transaction might succeed if retried.";
const READ_COMMITTED_HINT: &str = "Applications that cannot retry may wait for locks instead: \
                      SELECT quorate.set_cluster_setting('default_transaction_isolation', 'read committed').";

impl Session {
    /// Whether a default of READ COMMITTED would change nothing for the open transaction, or the next.
    pub(in crate::session) fn is_already_read_committed(&self) -> bool {
        isolation_of(self.settings.derived().isolation) == Isolation::ReadCommitted
            || self.block.as_ref().is_some_and(|block| block.isolation == Isolation::ReadCommitted)
    }
}

/// Replaces the general hint of a conflict. [`Session::is_already_read_committed`] must be asked before the transaction ends.
pub(in crate::session) fn with_retry_hint(error: Error, has_read_committed: bool) -> Error {
    let is_general = error.hint().is_some_and(|hint| hint.starts_with(RETRY_HINT) && hint != RETRY_HINT);
    match error.is(SqlState::SERIALIZATION_FAILURE) && is_general {
        true if has_read_committed => error.with_hint(RETRY_HINT),
        true => error.with_hint(format!("{RETRY_HINT} {READ_COMMITTED_HINT}")),
        false => error,
    }
}

/// Gives an error 72000 the hint for a transaction that has lost its history. Others stay as they are.
pub(in crate::session) fn with_lost_history_hint(error: Error) -> Error {
    if !error.is(SqlState::SNAPSHOT_TOO_OLD) {
        return error;
    }
    error.with_hint(
        "Run the transaction again. One that is older than the retention loses its history when a disk is almost full.",
    )
}
