//! LOCK TABLE: the definitions of some tables stay as they are until the transaction ends.
//!
//! A change of a table locks its descriptor; so does this, shared. Should the lock be lost with a leader, the transaction
//! finds at its commit that the table has changed, as with rows that are locked `FOR SHARE`. The modes that would hold off
//! readers or writers of rows are refused by the parser: these lock rows only.

use super::Session;
use crate::error::{Error, SqlState};
use quorate_exec::catalog::store::descriptor_key;
use quorate_planner::catalog::TableId;
use quorate_storage::Span;
use quorate_txn::{LockMode, LockWait};

impl Session {
    pub(super) async fn lock_tables(&mut self, tables: &[TableId], no_wait: bool) -> Result<(), Error> {
        let Some(block) = self.block.as_mut().filter(|block| !block.alone) else {
            let text = "LOCK TABLE can only be used in transaction blocks";
            return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
        };
        // A state of the past changes no more.
        let Some(txn) = block.txn.as_mut().filter(|_| block.as_of.is_none()) else { return Ok(()) };
        let wait = if no_wait { LockWait::NoWait } else { LockWait::Wait };
        for table in tables {
            let key = descriptor_key(table.0);
            txn.must_stay_valid(Span::point(&key), &None);
            txn.get(&key, Some((LockMode::Share, wait))).await?;
        }
        Ok(())
    }
}
