//! LOCK TABLE, and the statements that it holds off.
//!
//! ```text
//!                                 passes gate   closes gate   locks the table's name
//!   ACCESS SHARE, SELECT          read
//!   ROW SHARE, SELECT FOR ...     lock rows
//!   ROW EXCLUSIVE, INSERT, ...    write
//!   SHARE UPDATE EXCLUSIVE                                    exclusive
//!   SHARE                                       write         shared
//!   SHARE ROW EXCLUSIVE                         write         exclusive
//!   EXCLUSIVE                                   lock rows     exclusive
//!   ACCESS EXCLUSIVE                            read          exclusive
//! ```
//! A statement that passes a gate passes those above it in this list too, which gives PostgreSQL's table of conflicts. Every mode
//! also shares the lock of the descriptor, which a change of the table needs for itself.
//!
//! A node that does not answer cannot be kept out. Then the transaction commits only if no other has written to the table.

use super::Session;
use super::block::Block;
use crate::error::{Error, SqlState};
use quorate_exec::catalog::store::descriptor_key;
use quorate_exec::catalog::{GATE_OF_READS, GATE_OF_ROW_LOCKS, GATE_OF_WRITES};
use quorate_exec::need_named_locks;
use quorate_planner::catalog::TableId;
use quorate_planner::parser::TableLock;
use quorate_storage::Span;
use quorate_txn::{Error as TxnError, Gate, LockWait, Sharing};
use quorate_types::row::TableKey;

impl Session {
    pub(super) async fn lock_tables(
        &mut self,
        tables: &[TableId],
        mode: TableLock,
        no_wait: bool,
    ) -> Result<(), Error> {
        let Some(block) = self.block.as_mut().filter(|block| !block.alone) else {
            let text = "LOCK TABLE can only be used in transaction blocks";
            return Err(Error::new(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
        };
        // A state of the past changes no more.
        if block.as_of.is_some() {
            return Ok(());
        }
        if mode > TableLock::RowExclusive {
            need_named_locks(&self.gateway.client, "table locks in this mode")?;
        }
        let wait = if no_wait { LockWait::NoWait } else { LockWait::Wait };
        for table in tables {
            match block.lock_table(*table, mode, wait).await {
                Err(TxnError::LockNotAvailable { .. }) => {
                    let name = block.view.as_ref().and_then(|view| view.table(*table)).map_or("", |table| &table.name);
                    let message = format!("could not obtain lock on relation \"{name}\"");
                    return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, message));
                }
                locked => locked?,
            }
        }
        Ok(())
    }
}

impl Block {
    async fn lock_table(&mut self, table: TableId, mode: TableLock, wait: LockWait) -> Result<(), TxnError> {
        use TableLock as M;
        let txn = self.txn.as_mut().ok_or(TxnError::Finished)?;
        let gate = |level| Gate { object: table.0, level };
        let gate = match mode {
            M::AccessShare | M::AccessExclusive => gate(GATE_OF_READS),
            M::RowShare | M::Exclusive => gate(GATE_OF_ROW_LOCKS),
            M::RowExclusive | M::ShareUpdateExclusive | M::Share | M::ShareRowExclusive => gate(GATE_OF_WRITES),
        };
        let mut may_have_waited = true;
        if mode <= M::RowExclusive {
            may_have_waited = txn.pass(&[gate], wait).await?;
        } else {
            let sharing = if mode == M::Share { Sharing::Shared } else { Sharing::Exclusive };
            txn.lock_name([&b"t"[..], &table.0.to_be_bytes()].concat(), sharing, wait).await?;
            if mode != M::ShareUpdateExclusive && !txn.close_gate(gate, sharing, wait).await? {
                self.unguarded.push(Span::new(TableKey::prefix(table.0, 0), TableKey::prefix(table.0 + 1, 0)));
            }
        }
        txn.hold_definition(&descriptor_key(table.0), wait).await?;
        if may_have_waited {
            self.note_grant();
        }
        Ok(())
    }

    /// Whether a statement passes the gates of its tables without a request.
    pub(super) fn passes_at_once(&self, gates: &[Gate]) -> bool {
        gates.is_empty() || self.as_of.is_some() || self.txn.as_ref().is_none_or(|txn| txn.passes_at_once(gates))
    }

    /// Waits at the gates of a statement's tables. After a wait the statement begins anew, to see what was done meanwhile.
    pub(super) async fn pass(&mut self, gates: &[Gate]) -> Result<(), Error> {
        if self.txn.as_ref().ok_or(TxnError::Finished)?.pass(gates, LockWait::Wait).await? {
            self.note_grant();
            return Err(TxnError::RestartStatement.into());
        }
        Ok(())
    }
}
