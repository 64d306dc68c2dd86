//! Changes the state that a transaction sees: by SET TRANSACTION SNAPSHOT, or by moving to a fresh snapshot after a
//! table or advisory lock has been granted.

use super::block::TransactionBlock;
use crate::error::{Error, SqlState};
use crate::session::{CommandTag, Session};
use quorate_exec::snapshot_id;
use quorate_txn::{Isolation, TxnOptions};

impl TransactionBlock {
    /// Whether nothing has tied it to a state yet.
    pub(in crate::session) fn can_import_snapshot(&self) -> bool {
        self.statements == 0 && self.savepoints.is_empty() && self.as_of.is_none()
    }

    /// Notes that a lock has been granted, so that the next statement sees what its former holder has committed.
    /// REPEATABLE READ keeps the state of its first query.
    pub(in crate::session) fn note_lock_granted(&mut self) {
        self.is_behind |= self.as_of.is_none() && (self.isolation != Isolation::Snapshot || !self.has_queried);
    }
}

impl Session {
    /// Runs SET TRANSACTION SNAPSHOT.
    pub(in crate::session) async fn import_snapshot(&mut self, identifier: &str) -> Result<CommandTag, Error> {
        self.require_transaction_block("SET TRANSACTION SNAPSHOT")?;
        let Some(block) = &self.block else { return Ok(CommandTag::new("SET")) };
        if !block.can_import_snapshot() {
            let message = "SET TRANSACTION SNAPSHOT must be called before any query";
            return Err(Error::new(SqlState::ACTIVE_SQL_TRANSACTION, message));
        }
        if block.isolation == Isolation::ReadCommitted {
            let message = "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ";
            return Err(Error::new(SqlState::FEATURE_NOT_SUPPORTED, message));
        }
        let read_id = snapshot_id(identifier).ok_or_else(|| {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid snapshot identifier: \"{identifier}\""))
        })?;
        let options = TxnOptions { isolation: block.isolation, read_only: block.read_only, ..TxnOptions::default() };
        // Preparing a statement may already have begun a transaction.
        self.abort_attempt().await;
        let mut txn = self.run_stoppable(self.gateway.client.begin_at(read_id, options)).await?;
        txn.attach_session(&self.state.keeper);
        let view = self.run_stoppable(self.gateway.catalog.catalog_for(&txn)).await?;
        if let Some(block) = &mut self.block {
            (block.txn, block.view, block.rights_read) = (Some(txn), Some(view), None);
            // Rule out a retry, which would begin at another state.
            block.statements += 1;
        }
        self.register_job();
        Ok(CommandTag::new("SET"))
    }
}
