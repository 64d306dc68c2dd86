//! Statements that write to a table which somebody changes as a whole: they wait, and begin anew.
//!
//! Whoever changes it holds the lock of its descriptor meanwhile (`sql::exec::ddl::closing`). If nobody holds that for a while,
//! the change has failed or its node is gone, and the table is opened by those who wait for it.

use super::Session;
use crate::error::{Error, SqlState};
use crate::sql::catalog::TableId;
use crate::sql::exec::open_abandoned;
use quorate_net::Backoff;
use quorate_txn::Error as TxnError;
use std::time::Duration;

/// Pauses between two looks at the table.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(50));
/// How long a table may be closed before somebody looks whether that goes on.
const PATIENCE: Duration = Duration::from_millis(500);

impl Session {
    /// Returns when the table is open, with what makes the statement begin anew, or with why it cannot.
    pub(super) async fn wait_for_table(&mut self, table: TableId) -> Error {
        match self.until_open(table).await {
            Ok(()) => TxnError::RestartStatement.into(),
            Err(error) => error,
        }
    }

    async fn until_open(&mut self, table: TableId) -> Result<(), Error> {
        // Who has written to it before can never commit, and has no reason to wait.
        self.advance().await?;
        let runtime = self.gateway.runtime.clone();
        let limit = Duration::from_millis(self.settings.derived().lock_timeout);
        let began = runtime.now();
        let (mut pause, mut look) = (PAUSES, PATIENCE);
        while self.current_catalog().await?.table(table).is_some_and(|table| table.closed) {
            let waited = runtime.now() - began;
            if !limit.is_zero() && waited >= limit {
                return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout"));
            }
            if waited >= look {
                open_abandoned(&self.gateway.client, table).await?;
                look = waited + PATIENCE;
            }
            runtime.sleep(pause.step()).await;
            pause = pause.after(1);
        }
        self.advance().await
    }

    async fn advance(&mut self) -> Result<(), Error> {
        match self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            Some(txn) => Ok(txn.advance().await?),
            None => Ok(()),
        }
    }
}
