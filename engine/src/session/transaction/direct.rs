//! The open transaction, for code that reads and writes its keys without a plan: subscriptions and their jobs.

use crate::error::Error;
use crate::session::{CopyIn, Session};
use quorate_exec::Broadcast;
use quorate_planner::catalog::{CatalogView, DatabaseId};
use quorate_planner::parser::{IsolationLevel, TransactionModes};
use quorate_txn::Transaction;
use std::sync::Arc;

impl Session {
    pub(crate) fn database_id(&self) -> DatabaseId {
        self.database_id
    }

    /// Replaces the open transaction by a serializable block.
    pub(crate) async fn begin_serializable(&mut self) -> Result<(), Error> {
        self.roll_back_if_open().await;
        let (isolation, read_only) = (Some(IsolationLevel::Serializable), Some(false));
        self.open_block(true, TransactionModes { isolation, read_only, ..Default::default() });
        self.join_transaction().await
    }

    /// Begins a statement in the open transaction, or in an implicit one. No later statement restarts it silently.
    pub(crate) async fn join_transaction(&mut self) -> Result<(), Error> {
        self.ensure_transaction().await?;
        if let Some(block) = &mut self.block {
            (block.statements, block.has_queried) = (block.statements + 1, true);
        }
        Ok(())
    }

    /// The transaction that has been joined, and its catalog.
    pub(crate) fn open_transaction(&mut self) -> Result<(&mut Transaction, Arc<CatalogView>), Error> {
        let open = self.block.as_mut().and_then(|block| block.txn.as_mut().zip(block.view.clone()));
        open.ok_or_else(|| Error::internal("no transaction is open"))
    }

    /// Has all nodes look at the jobs of subscriptions after the commit. They are also told now, in case this node dies
    /// between the commit and its message.
    pub(crate) async fn announce_subscriptions(&mut self) {
        if let Some(block) = &mut self.block {
            block.changes_subscriptions = true;
        }
        Broadcast::Subscriptions.send_to_all_nodes(&self.gateway.client).await;
    }

    /// Finishes a COPY in a block, and returns the number of its rows.
    pub(crate) async fn finish_copy_in_block(&mut self, mut copy: CopyIn) -> Result<u64, Error> {
        let rows = self.copy_finish(&mut copy).await.map(|tag| tag.affected());
        self.end_open_measurement(rows.as_ref().copied());
        rows
    }

    /// Commits a block of [`Session::begin_serializable`].
    pub(crate) async fn commit_serializable(&mut self) -> Result<(), Error> {
        let committed = self.commit_block().await;
        self.publish_transaction_state();
        committed
    }
}
