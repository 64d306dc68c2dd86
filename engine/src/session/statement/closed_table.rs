//! Writes to a table that DDL has closed: they wait until it opens, and restart.
//!
//! The DDL transaction holds the lock of the table's descriptor meanwhile (`ddl::closing` of `quorate_exec`). If that
//! lock stays free for a while, the change has failed or its node is gone, and a waiting statement opens the table.

use crate::error::{Error, SqlState};
use crate::session::Session;
use quorate_exec::catalog::store::descriptor_key;
use quorate_exec::reopen_abandoned_table;
use quorate_net::Backoff;
use quorate_planner::catalog::TableId;
use quorate_txn::admission::{WaitReason, with_wait_reason};
use quorate_txn::{Error as TxnError, Isolation, LockMode, LockWait};
use std::pin::pin;
use std::time::Duration;

/// The pauses between two polls of the table.
const TABLE_POLL_BACKOFF: Backoff = Backoff::new(Duration::from_millis(1), Duration::from_millis(50));
/// How long a statement waits for a closed table before it checks whether the change was abandoned.
const CLOSED_TABLE_TIMEOUT: Duration = Duration::from_millis(500);

impl Session {
    /// Waits until the table is open. Returns the error that restarts the statement, or the reason why it cannot
    /// restart.
    pub(super) async fn wait_for_table(&mut self, table: TableId) -> Error {
        match self.poll_until_table_open(table).await {
            Ok(()) => TxnError::RestartStatement.into(),
            Err(error) => error,
        }
    }

    async fn poll_until_table_open(&mut self, table: TableId) -> Result<(), Error> {
        // A transaction that has written to it before can never commit, and has no reason to wait.
        self.advance_read_id().await?;
        let runtime = self.gateway.runtime.clone();
        let limit = Duration::from_millis(self.settings.derived().lock_timeout);
        let began = runtime.now();
        let (mut pause, mut look) = (TABLE_POLL_BACKOFF, CLOSED_TABLE_TIMEOUT);
        while self.current_catalog().await?.table(table).is_some_and(|table| table.closed) {
            let waited = runtime.now() - began;
            if !limit.is_zero() && waited >= limit {
                return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout"));
            }
            if waited >= look {
                reopen_abandoned_table(&self.gateway.client, table).await?;
                self.wait_for_descriptor_lock(table).await?;
                look = waited + CLOSED_TABLE_TIMEOUT;
            }
            with_wait_reason(pin!(runtime.sleep(pause.current_step())), || WaitReason::Idle).await;
            pause = pause.after_failures(1);
        }
        self.advance_read_id().await
    }

    /// The change may be waiting for this transaction at another table. A wait for its lock shows that to the deadlock detector.
    async fn wait_for_descriptor_lock(&mut self, table: TableId) -> Result<(), Error> {
        let txn = self.block.as_mut().and_then(|block| block.txn.as_mut());
        let Some(txn) = txn.filter(|txn| txn.isolation() == Isolation::ReadCommitted) else { return Ok(()) };
        let mark = txn.mark();
        let granted = txn.get(&descriptor_key(table.0), Some((LockMode::Share, LockWait::Wait))).await;
        txn.unlock_since(mark).await;
        Ok(granted.map(drop)?)
    }

    async fn advance_read_id(&mut self) -> Result<(), Error> {
        match self.block.as_mut().and_then(|block| block.txn.as_mut()) {
            Some(txn) => Ok(txn.advance_read_id().await?),
            None => Ok(()),
        }
    }
}
