//! LOCK TABLE.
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
//! A statement that passes a gate also passes those above it in this list, which gives PostgreSQL's conflict table.
//! Every mode also takes a shared lock on the descriptor, which a change of the table locks exclusively.
//!
//! A node that does not answer cannot be kept out. Then the transaction commits only if no other has written to the table.

use super::gates::{ACCESS_SHARE_LEVEL, ROW_EXCLUSIVE_LEVEL, ROW_SHARE_LEVEL};
use super::store::descriptor_key;
use super::table_spans;
use crate::upgrade::cluster_version_error;
use quorate_planner::catalog::{CatalogView, TableId};
use quorate_planner::parser::TableLockMode;
use quorate_storage::Feature;
use quorate_storage::Span;
use quorate_txn::{Client, Error as TxnError, LockSharing, LockWait, ObjectLockGate, Transaction};
use quorate_types::error::{Error, Result, SqlState};

/// The work that is left after tables were locked.
#[derive(Debug, Default)]
pub struct TableLockFollowUp {
    /// The next statement must see what the former holder has committed.
    pub may_have_waited: bool,
    /// The rows of tables that an unresponsive node could still write.
    pub unguarded: Vec<Span>,
}

/// Locks tables until the transaction ends.
pub async fn lock_tables(
    (txn, client): (&mut Transaction, &Client),
    catalog: &CatalogView,
    tables: &[TableId],
    mode: TableLockMode,
    no_wait: bool,
) -> Result<TableLockFollowUp> {
    if mode > TableLockMode::RowExclusive {
        require_named_locks(client, "table locks in this mode")?;
    }
    let (wait, mut locked) = (if no_wait { LockWait::NoWait } else { LockWait::Wait }, TableLockFollowUp::default());
    for table in tables {
        match locked.add(txn, catalog, *table, mode, wait).await {
            Err(TxnError::LockNotAvailable { .. }) => {
                let name = catalog.table(*table).map_or("", |table| &table.name);
                let message = format!("could not obtain lock on relation \"{name}\"");
                return Err(Error::new(SqlState::LOCK_NOT_AVAILABLE, message));
            }
            added => added?,
        }
    }
    Ok(locked)
}

impl TableLockFollowUp {
    async fn add(
        &mut self,
        txn: &mut Transaction,
        catalog: &CatalogView,
        table: TableId,
        mode: TableLockMode,
        wait: LockWait,
    ) -> Result<(), TxnError> {
        use TableLockMode as M;
        let gate = |level| ObjectLockGate { object: table.0, level };
        let gate = match mode {
            M::AccessShare | M::AccessExclusive => gate(ACCESS_SHARE_LEVEL),
            M::RowShare | M::Exclusive => gate(ROW_SHARE_LEVEL),
            M::RowExclusive | M::ShareUpdateExclusive | M::Share | M::ShareRowExclusive => gate(ROW_EXCLUSIVE_LEVEL),
        };
        if mode <= M::RowExclusive {
            self.may_have_waited |= txn.pass_gates(&[gate], wait).await?;
        } else {
            self.may_have_waited = true;
            let sharing = if mode == M::Share { LockSharing::Shared } else { LockSharing::Exclusive };
            txn.lock_name([&b"t"[..], &table.0.to_be_bytes()].concat(), sharing, wait).await?;
            if mode != M::ShareUpdateExclusive && !txn.close_gate(gate, sharing, wait).await? {
                self.unguarded.extend(catalog.table(table).into_iter().flat_map(|table| table_spans(table)));
            }
        }
        txn.lock_catalog_key(&descriptor_key(table.0), wait).await?;
        txn.note_definition_locked(table.0);
        Ok(())
    }
}

/// Fails while nodes of an earlier release may be in the cluster.
pub fn require_named_locks(client: &Client, what: &str) -> Result<()> {
    if client.version().has(Feature::NamedLocks) {
        return Ok(());
    }
    let message = format!("{what} need cluster version {}", Feature::NamedLocks.min_version());
    Err(cluster_version_error(message))
}
