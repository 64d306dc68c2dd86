//! [`Session`]: a dedicated session, outside of the pool.

use super::call::{ConnectionCall, statement_methods};
use super::connection::Connection;
use super::from_row::FromRow;
use super::outcome::StatementOutcome;
use super::params::Params;
use super::rows::Rows;
use super::statement::{Statement, StatementSource, ToStatement};
use crate::error::Result;
use crate::session::{CancelHandle, Notice, TransactionStatus};
use std::sync::Arc;

/// A session: its calls share settings, prepared statements and the transaction block, and take turns. Dropping it rolls
/// back what is open.
///
/// Dropping the future of a call that waits, as a timeout does, cancels its statement at once. The session stays
/// usable; a transaction block is failed until `ROLLBACK` or `ROLLBACK TO`. A commit that has begun still ends.
pub struct Session {
    connection: Arc<Connection>,
}

impl Session {
    pub(super) fn new(connection: Arc<Connection>) -> Session {
        Session { connection }
    }

    /// A handle that cancels the session's running statement from another task.
    #[must_use]
    pub fn cancel_handle(&self) -> CancelHandle {
        self.connection.cancel_handle()
    }

    /// The notices raised since the last call of this method, including those of `batch`.
    ///
    /// # Errors
    /// The database is closed.
    pub async fn notices(&self) -> Result<Vec<Notice>> {
        Ok(self.connection.lock().await?.take_notices())
    }

    /// The state of the session's transaction.
    ///
    /// # Errors
    /// The database is closed.
    pub async fn transaction_status(&self) -> Result<TransactionStatus> {
        Ok(self.connection.lock().await?.status())
    }

    pub(super) async fn inbox(&self) -> Result<Arc<quorate_exec::notify::NotificationInbox>> {
        Ok(self.connection.lock().await?.inbox())
    }

    pub(super) async fn begin_call(&self) -> Result<ConnectionCall> {
        Ok(ConnectionCall { connection: self.connection.clone(), home: None, in_transaction: false })
    }
}

statement_methods!(Session);

impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session").finish_non_exhaustive()
    }
}
