//! The commit of a block's transaction, once all that may refuse it has run, and the announcements that follow it.

use super::commit_trace::LastCommit;
use super::retry_hint::with_lost_history_hint;
use crate::error::Error;
use crate::session::Session;
use crate::session::outage::{OutageWatch, with_handover_detail};
use quorate_exec::Broadcast;
use quorate_txn::admission::{WaitReason, with_wait_reason};
use quorate_txn::router::RangeFilter;
use quorate_txn::transaction::RunningCommit;
use quorate_txn::{CommitInfo, CommitProgress, Error as TxnError};
use std::sync::Arc;

impl Session {
    /// Commits the transaction of the open block, if it has begun. `uses_channels` says that it notifies or listens.
    pub(super) async fn commit_transaction(&mut self, watch: &OutageWatch, uses_channels: bool) -> Result<(), Error> {
        let Some(block) = &mut self.block else { return Ok(()) };
        let Some(txn) = &mut block.txn else { return Ok(()) };
        block.start = Some(txn.start_id());
        txn.set_commit_protocol(self.settings.derived().commit_protocol);
        let read_id = txn.read_id();
        let changes_catalog = txn.is_changing_catalog();
        let progress = txn.has_writes().then(|| txn.progress());
        let view = block.view.take().unwrap_or_default();

        let committed = if let Some(committed) = txn.commit_now() {
            block.txn = None;
            committed
        } else {
            let Some(commit) = block.txn.take().map(quorate_txn::Transaction::into_commit) else { return Ok(()) };
            self.await_commit(commit, progress, watch).await?
        };

        // The other nodes hear of the commit before its client does.
        if let Some(block) = &self.block {
            if changes_catalog && let Some(changed_at) = committed.commit_id {
                block.announce_catalog_change(&self.gateway.client, &view, changed_at).await;
            }
            if block.changes_subscriptions {
                Box::pin(Broadcast::Subscriptions.send_to_all_nodes(&self.gateway.client)).await;
            }
        }
        if let Some(id) = committed.commit_id {
            self.state.record_commit(id);
            if uses_channels {
                Box::pin(self.state.channels.after_commit(id)).await;
            }
        }
        self.last_commit = Some(LastCommit { committed, read_id, view });
        Ok(())
    }

    /// Waits for a commit, or leaves it to a task. Only one that writes has a `progress`.
    async fn await_commit(
        &self,
        mut commit: RunningCommit<CommitInfo>,
        progress: Option<Arc<CommitProgress>>,
        watch: &OutageWatch,
    ) -> Result<CommitInfo, Error> {
        let _listed = progress.clone().map(|progress| self.job.commit(progress));
        let ranges = || progress.as_ref().map_or(RangeFilter::ALL, |progress| progress.ranges());
        let awaited = watch.await_commit(&mut with_wait_reason(&mut commit, || WaitReason::Idle), ranges).await;
        let token = match &awaited {
            Ok(Err(TxnError::Ambiguous)) | Err(_) => commit.token(),
            Ok(_) => None,
        };
        let error = match awaited {
            Ok(Ok(committed)) => return Ok(committed),
            Ok(Err(error)) => with_lost_history_hint(self.gateway.client_facing_error(error.into())),
            Err(reason) => {
                commit.finish_in_background(&self.gateway.client, &self.state.keeper);
                // Without writes, there is no outcome to be unknown.
                if progress.is_some() { with_handover_detail(TxnError::Ambiguous.into(), reason) } else { reason }
            }
        };
        if error.is_ambiguous() {
            self.state.keeper.require_fresh_read();
        }
        Err(match token {
            Some(token) => error.with_txn_token(token.to_string()),
            None => error,
        })
    }
}
