//! Objects that were committed after a transaction took its snapshot.
//!
//! PostgreSQL looks names up in the newest catalog at every level. Here a transaction above READ COMMITTED keeps the catalog of its S,
//! until a statement fails in a way that a newer one may cure:
//!
//! ```text
//!   SERIALIZABLE      S and the catalog move to now, if the rows and definitions that it has used are unchanged
//!   REPEATABLE READ   the catalog moves alone, if the rows at S fit it; a new table looks empty
//! ```
//!
//! Only a failure to plan the client's statement moves the catalog. A name that is looked up while the statement runs,
//! as in a routine, gets the usual error. At REPEATABLE READ, altering or truncating the new table fails with 40001. At
//! SERIALIZABLE, an exported or imported snapshot moves like any other, unless the transaction is READ ONLY.
//!
//! Invariant: a statement that succeeds makes no request for this.

use super::block::TransactionBlock;
use crate::error::{Error, SqlState};
use crate::session::cancel::run_with_cancel_and_timeout;
use crate::session::{Gateway, Session};
use quorate_planner::catalog::{CatalogView, Column, SharedDescriptor, Table};
use quorate_txn::{Isolation, Scan, Transaction, TxnOptions};
use quorate_types::row::TableKeyPrefix;
use std::sync::Arc;

/// The outcome of a look for a newer catalog.
pub(in crate::session) enum CatalogAdvanceOutcome {
    /// There is none, or the transaction reads the past.
    Absent,
    /// The transaction goes on with it.
    Taken,
    /// The transaction has used something that is different in it.
    Refused(Arc<CatalogView>),
}

/// Whether an error says that an object, a column or the label of an enum is unknown.
pub(in crate::session) fn is_unknown_name(error: &Error) -> bool {
    use SqlState as S;
    match error.sqlstate() {
        Some(S::UNDEFINED_TABLE | S::UNDEFINED_COLUMN | S::UNDEFINED_FUNCTION | S::UNDEFINED_OBJECT) => true,
        Some(S::INVALID_TEXT_REPRESENTATION) => error.message().starts_with("invalid input value for enum"),
        other => matches!(other, Some(S::INVALID_SCHEMA_NAME | S::INVALID_CATALOG_NAME)),
    }
}

impl Session {
    /// Moves the open transaction to the newest catalog, if it can. No statement may be running.
    #[crate::boxed]
    pub(in crate::session) async fn advance_to_newest_catalog(&mut self) -> Result<CatalogAdvanceOutcome, Error> {
        let keeps = |block: &&TransactionBlock| block.isolation != Isolation::ReadCommitted && block.as_of.is_none();
        let txn = self.block.as_ref().filter(keeps).and_then(|block| block.txn.as_ref());
        let Some(known) = txn.filter(|txn| !txn.is_deferred()).map(Transaction::catalog_id) else {
            return Ok(CatalogAdvanceOutcome::Absent);
        };
        let options = TxnOptions { read_only: true, ..TxnOptions::default() };
        let now = self.run_stoppable(self.gateway.client.begin(options)).await?;
        if now.catalog_id() <= known {
            return Ok(CatalogAdvanceOutcome::Absent);
        }
        self.materialize_streams().await;
        let mut left = self.time_left();
        let Some(block) = &mut self.block else { return Ok(CatalogAdvanceOutcome::Absent) };
        let moving = std::pin::pin!(block.advance_catalog(&self.gateway, &now));
        run_with_cancel_and_timeout(&self.cancel, &self.gateway.runtime, &mut left, moving).await
    }
}

impl TransactionBlock {
    async fn advance_catalog(&mut self, gateway: &Gateway, now: &Transaction) -> Result<CatalogAdvanceOutcome, Error> {
        let newest = gateway.catalog.catalog_for(now).await?;
        let committed = if self.overlay { &self.base } else { &self.view };
        let (Some(txn), Some(known)) = (&mut self.txn, committed) else { return Ok(CatalogAdvanceOutcome::Absent) };
        let has_moved = if self.isolation == Isolation::Snapshot && self.statements > 0 {
            txn.pin_snapshot();
            snapshot_fits_new_catalog(txn, known, &newest).await? && txn.try_adopt_catalog_of(now).await?
        } else {
            txn.try_adopt_snapshot_of(now).await?
        };
        Ok(match &self.view {
            _ if has_moved => CatalogAdvanceOutcome::Taken,
            Some(view) if self.overlay => CatalogAdvanceOutcome::Refused(Arc::new(newest.with_changes(known, view))),
            _ => CatalogAdvanceOutcome::Refused(newest),
        })
    }
}

/// Whether plans that are made with `newest` read the rows at the transaction's S correctly.
async fn snapshot_fits_new_catalog(
    txn: &mut Transaction,
    known: &CatalogView,
    newest: &CatalogView,
) -> Result<bool, Error> {
    for difference in known.differences(newest) {
        let fits = match difference {
            (Some(SharedDescriptor::Table(old)), Some(SharedDescriptor::Table(new))) => old_rows_stay_valid(old, new),
            // A large table is filled before it is committed, so S may show a part of it.
            (None, Some(SharedDescriptor::Table(new))) => {
                let rows = TableKeyPrefix::span(new.storage_id(), new.primary.id.0);
                txn.scan(Scan { limit: Some(1), looks_only: true, ..Scan::all(rows) }).await?.pairs.is_empty()
            }
            _ => true,
        };
        if !fits {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether older rows have all index entries of `new`, and satisfy the constraints that plans trust.
fn old_rows_stay_valid(old: &Table, new: &Table) -> bool {
    let fits = |column: &Column| match old.column(column.id) {
        Some(before) => column.nullable || !before.nullable,
        // A value that was written into each row is newer than S.
        None if column.is_backfilled => false,
        None => {
            column.missing != Default::default() || column.nullable && column.default.is_none() && !column.generated
        }
    };
    new.all_indexes().all(|index| old.index(index.id) == Some(index))
        && new.columns.iter().all(fits)
        && (&old.checks, &old.foreign_keys) == (&new.checks, &new.foreign_keys)
        && (old.partition_of, &old.links.bound) == (new.partition_of, &new.links.bound)
}
