//! LOCK TABLE, and the statements that it holds off. `quorate_exec::catalog::lock_tables` takes the locks.

use super::block::TransactionBlock;
use crate::error::{Error, SqlState};
use crate::session::Session;
use quorate_exec::catalog::lock_tables;
use quorate_planner::catalog::TableId;
use quorate_planner::parser::TableLockMode;
use quorate_txn::{Error as TxnError, LockWait, ObjectLockGate};

impl Session {
    pub(in crate::session) async fn lock_tables(
        &mut self,
        tables: &[TableId],
        mode: TableLockMode,
        no_wait: bool,
    ) -> Result<(), Error> {
        let Some(block) = self.block.as_mut().filter(|block| !block.alone) else {
            let text = "LOCK TABLE can only be used in transaction blocks";
            return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
        };
        // A past state cannot change, so it needs no lock.
        if block.as_of.is_some() {
            return Ok(());
        }
        let (txn, view) = (block.txn.as_mut().ok_or(TxnError::Finished)?, block.view.clone().unwrap_or_default());
        let mut locked = lock_tables((txn, &self.gateway.client), &view, tables, mode, no_wait).await?;
        block.unguarded.append(&mut locked.unguarded);
        if locked.may_have_waited {
            block.note_lock_granted();
        }
        Ok(())
    }
}

impl TransactionBlock {
    /// Whether a statement passes the gates of its tables without a request.
    pub(in crate::session) fn can_pass_gates_locally(&self, gates: &[ObjectLockGate]) -> bool {
        gates.is_empty() || self.as_of.is_some() || self.txn.as_ref().is_none_or(|txn| txn.try_pass_gates(gates))
    }

    /// Waits at the gates of a statement's tables. After a wait the statement restarts, to see the changes made
    /// meanwhile.
    pub(in crate::session) async fn wait_at_table_gates(&mut self, gates: &[ObjectLockGate]) -> Result<(), Error> {
        let txn = self.txn.as_ref().ok_or(TxnError::Finished)?;
        if txn.pass_gates(gates, LockWait::Wait).await? {
            self.note_lock_granted();
            return Err(TxnError::RestartStatement.into());
        }
        Ok(txn.check_names().await?)
    }
}
