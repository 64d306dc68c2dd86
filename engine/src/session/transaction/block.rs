//! The open transaction: begun lazily, always ended, and restarted when the client cannot notice.
//!
//! ```text
//!   BEGIN            no request is sent yet
//!   first statement  the transaction begins: its S is as fresh as can be
//!   error            implicit: rolled back at once.  explicit: Failed; rolled back unless a savepoint may revive it
//! ```
//!
//! Invariant: `failed` means that the statements so far will never be committed.

use super::commit_trace::LastCommit;
use super::retry_hint::with_retry_hint;
use super::savepoint::{Savepoint, is_write_conflict};
use crate::error::{Error, SqlState};
use crate::session::statement::execution::failed_transaction_error;
use crate::session::statement::stream::RowStream;
use crate::session::{CommandTag, Notice, Session};
use parking_lot::Mutex;
use quorate_exec::catalog::{acquire_stamp_lock, may_skip_stamp_lock};
use quorate_exec::settings::Settings;
use quorate_exec::wall_to_pg;
use quorate_net::runtime::Instant;
use quorate_planner::catalog::CatalogView;
use quorate_planner::parser::{AsOf, IsolationLevel, TransactionModes};
use quorate_storage::Span;
use quorate_txn::admission::AdmissionTicket;
use quorate_txn::{Isolation, RetryReason, Transaction, TxnAge, WriteMark};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

/// An open transaction.
pub struct TransactionBlock {
    /// BEGIN was given.
    pub explicit: bool,
    /// Implicit, and of one statement only: ends with it.
    pub alone: bool,
    /// A statement failed.
    pub failed: bool,
    /// It has failed outside of a running statement, and still has the locks that the failure releases.
    owes_unlock: bool,
    /// The attempt has gone on from a savepoint after a write conflict.
    pub(super) has_write_conflict: bool,
    /// The isolation level.
    pub isolation: Isolation,
    /// READ COMMITTED was asked for as READ UNCOMMITTED, and is shown so.
    is_named_uncommitted: bool,
    /// Whether writes are refused.
    pub read_only: bool,
    /// DEFERRABLE or NOT DEFERRABLE, if one was given. It is only shown: no read-only transaction has to wait for a safe snapshot.
    pub deferrable: Option<bool>,
    /// The state of the past that it reads.
    pub as_of: Option<AsOf>,
    /// The time at which it began, in microseconds since 2000.
    pub now: i64,
    /// The transaction, from the first statement on.
    pub txn: Option<Transaction>,
    /// Its admission, from the first statement that needs one. A running statement has it meanwhile.
    pub(super) ticket: Option<AdmissionTicket>,
    /// The catalog that it sees.
    pub view: Option<Arc<CatalogView>>,
    /// The newest catalog, whose rights count, if the transaction sees an older one.
    pub rights: Option<super::rights::NewerPrivilegeCatalog>,
    /// When the newest catalog was last read.
    pub(super) rights_read: Option<Instant>,
    /// It changes roles or rights.
    pub(in crate::session) changes_rights: bool,
    /// It changes subscriptions.
    pub(super) changes_subscriptions: bool,
    /// The catalog to which its own changes were made.
    pub(in crate::session) base: Option<Arc<CatalogView>>,
    /// A statement other than LOCK TABLE has run.
    pub(in crate::session) has_queried: bool,
    /// A lock has been granted since S was chosen.
    pub(super) is_behind: bool,
    /// The rows of tables that it has just locked, and that a silent node could still write.
    pub(super) unguarded: Vec<Span>,
    /// The view holds changes of this transaction.
    pub overlay: bool,
    /// None of its results is revealed before it is committed; see [`quorate_txn::TxnOptions::speculative`].
    pub speculative: bool,
    /// An attempt was aborted after a speculative read that could not be confirmed.
    pub(super) has_refuted_read: bool,
    /// Statements that have run.
    pub statements: u64,
    /// The age kept from an aborted attempt.
    pub start: Option<TxnAge>,
    /// Statements whose rows are not all fetched, by number. The mutex is never contended; it makes the session `Sync`,
    /// which expressions are not.
    pub(in crate::session) streams: BTreeMap<u64, Mutex<RowStream>>,
    pub(super) savepoints: Vec<Savepoint>,
    /// The settings before the running statement changed them, if it has: a retry begins with these.
    pub(in crate::session) found: Option<Arc<Settings>>,
}

/// The isolation of a level named in SQL.
pub fn isolation_of(level: IsolationLevel) -> Isolation {
    match level {
        IsolationLevel::ReadUncommitted | IsolationLevel::ReadCommitted => Isolation::ReadCommitted,
        IsolationLevel::RepeatableRead => Isolation::Snapshot,
        IsolationLevel::Serializable => Isolation::Serializable,
    }
}

impl TransactionBlock {
    /// The isolation level as the user named it, which SHOW reports.
    pub(in crate::session) fn level(&self) -> IsolationLevel {
        match self.isolation {
            Isolation::Serializable => IsolationLevel::Serializable,
            Isolation::Snapshot => IsolationLevel::RepeatableRead,
            Isolation::ReadCommitted if self.is_named_uncommitted => IsolationLevel::ReadUncommitted,
            Isolation::ReadCommitted => IsolationLevel::ReadCommitted,
        }
    }
}

impl Session {
    /// Replaces the open transaction by a new one: a serializable one, or a read-only snapshot.
    pub(crate) async fn begin_internal_transaction(&mut self, read_only: bool) -> Result<(), Error> {
        self.roll_back_if_open().await;
        let isolation = Some(if read_only { IsolationLevel::RepeatableRead } else { IsolationLevel::Serializable });
        self.open_block(false, TransactionModes { isolation, read_only: Some(read_only), ..Default::default() });
        self.ensure_transaction().await
    }

    pub(in crate::session) fn require_transaction_block(&self, what: &str) -> Result<(), Error> {
        match &self.block {
            Some(block) if block.explicit => Ok(()),
            _ => Err(Error::new(
                SqlState::NO_ACTIVE_SQL_TRANSACTION,
                format!("{what} can only be used in transaction blocks"),
            )),
        }
    }

    /// Opens a block, or an implicit transaction; no request is sent yet.
    pub(in crate::session) fn open_block(&mut self, explicit: bool, modes: TransactionModes) {
        self.serial += 1;
        let level = modes.isolation.unwrap_or(self.settings.derived().isolation);
        self.block = Some(TransactionBlock {
            explicit,
            alone: false,
            failed: false,
            owes_unlock: false,
            has_write_conflict: false,
            isolation: isolation_of(level),
            is_named_uncommitted: level == IsolationLevel::ReadUncommitted,
            read_only: modes.read_only.unwrap_or(self.settings.derived().read_only) || modes.as_of.is_some(),
            deferrable: modes.deferrable,
            as_of: modes.as_of,
            now: wall_to_pg(self.gateway.runtime.wall_clock_micros()),
            txn: None,
            ticket: None,
            view: None,
            rights: None,
            rights_read: None,
            changes_rights: false,
            changes_subscriptions: false,
            base: None,
            has_queried: false,
            is_behind: false,
            unguarded: Vec::new(),
            overlay: false,
            speculative: false,
            has_refuted_read: false,
            statements: 0,
            start: None,
            streams: BTreeMap::new(),
            savepoints: Vec::new(),
            found: None,
        });
    }

    /// Aborts the attempt but keeps its age, so that the next one starts over.
    pub(in crate::session) async fn abort_attempt(&mut self) {
        let Some(block) = &mut self.block else { return };
        // Borrowed, since a move out of the option would make the future hold the transaction twice.
        if let Some(txn) = &mut block.txn.take() {
            block.start = Some(txn.start_id());
            txn.rollback().await;
        }
        block.view = None;
        (block.overlay, block.has_queried, block.is_behind) = (false, false, false);
        block.has_write_conflict = false;
        block.unguarded.clear();
        block.streams.clear();
        self.deferred.discard_checks();
        self.state.statistics.end_transaction(false);
        self.state.notes.end_transaction(false);
        self.state.end_transaction();
    }

    /// Allows speculative reads: the caller reveals nothing before the block has committed or [`Session::confirm`] has
    /// succeeded.
    pub fn speculate(&mut self) {
        if let Some(block) = &mut self.block {
            block.speculative = true;
        }
    }

    /// Confirms that the rows which the open transaction has read are committed.
    #[crate::boxed]
    pub async fn confirm(&mut self) -> Result<(), Error> {
        let watch = self.outage_watch();
        match &mut self.block {
            Some(block) if block.has_refuted_read => Err(quorate_txn::Error::Retry(RetryReason::ReadConflict).into()),
            Some(TransactionBlock { txn: Some(txn), .. }) => watch.run(pin!(txn.confirm_speculation())).await,
            _ => Ok(()),
        }
    }

    /// The mark to roll back to after an error that precedes any write.
    pub(in crate::session) fn write_mark(&self) -> Option<WriteMark> {
        self.block.as_ref().and_then(|block| block.txn.as_ref()).map(Transaction::mark)
    }

    /// Handles the failure of a statement that began at `mark`. Without a mark the whole transaction is given up.
    pub(in crate::session) async fn handle_statement_failure(&mut self, mark: Option<WriteMark>, error: &Error) {
        self.fail();
        self.end_open_measurement(Err(error));
        let Some(block) = &mut self.block else { return };
        block.owes_unlock = false;
        if block.explicit
            && mark.is_some()
            && let (Some(txn), Some(savepoint)) = (&mut block.txn, block.savepoints.last())
            && savepoint.is_usable_after(error)
        {
            // All since the last savepoint will be undone, so its locks go now. That ends a deadlock.
            let mark = savepoint.mark;
            self.state.keeper.release_claims_since(savepoint.claims);
            txn.rollback_to(mark);
            txn.cancel_deferral();
            txn.unlock_since(mark).await;
            // The client learns something about the reads, so the transaction can no longer be restarted silently.
            block.statements += 1;
            block.has_write_conflict |= is_write_conflict(error);
            return self.release_unneeded_locks().await;
        }
        // The caller has seen the speculative reads, which cannot be confirmed once the attempt is gone.
        let may_have_speculated = block.speculative && block.txn.as_ref().is_some_and(|txn| !txn.is_deferred());
        if may_have_speculated && !error.is_retryable() && self.confirm().await.is_err() {
            self.block.iter_mut().for_each(|block| block.has_refuted_read = true);
        }
        self.abort_attempt().await;
        if self.block.as_ref().is_some_and(|block| !block.explicit) {
            self.end_rolled_back_block();
        }
        self.release_unneeded_locks().await;
    }

    fn end_rolled_back_block(&mut self) {
        self.state.audit.roll_back_changes(None);
        self.end_block(false);
    }

    pub(super) fn end_block(&mut self, committed: bool) {
        self.state.statistics.end_transaction(committed);
        self.state.notes.end_transaction(committed);
        self.state.channels.end_transaction(committed);
        self.state.end_transaction();
        for id in self.sequences.dropped.lock().drain(..).filter(|_| committed) {
            self.gateway.sequences.invalidate(id);
            self.sequences.values.lock().0.remove(&id);
        }
        self.settle_temporary_memory();
        if self.block.as_ref().is_some_and(|block| block.statements > 0 || block.failed) {
            self.state.activity.count_transaction_end(committed);
        }
        let was_block = self.block.as_ref().is_some_and(|block| block.explicit);
        self.block = None;
        if was_block {
            self.has_kept_block = committed;
        }
        self.deferred.clear();
        self.end_cursors(committed, was_block);
        if self.settings.in_transaction() {
            Arc::make_mut(&mut self.settings).end_transaction(committed);
            self.settings_changed();
        }
    }

    /// Commits the open transaction, explicit or implicit.
    pub(crate) async fn commit_block(&mut self) -> Result<(), Error> {
        let committed = self.commit_before_answer().await;
        quorate_net::inline::return_home().await;
        committed
    }

    /// Like `commit_block`, if only the answer to the client follows. The thread that ends the commit may send that.
    async fn commit_before_answer(&mut self) -> Result<(), Error> {
        let has_read_committed = self.is_already_read_committed();
        let committed = self.commit_keeping_session_locks().await;
        self.release_unneeded_locks().await;
        committed.map_err(|error| with_retry_hint(error, has_read_committed))
    }

    /// [`Session::commit_keeping_session_locks`] as a plain call, for a transaction that has only read; `false` if there is more to do.
    pub(in crate::session) fn commit_now(&mut self) -> bool {
        let Some(block) = &mut self.block else { return false };
        let Some(txn) = block.txn.as_mut().filter(|txn| !txn.has_writes()) else { return false };
        if block.overlay
            || block.changes_subscriptions
            || !self.cursors.is_empty()
            || self.deferred.has_checks()
            || self.state.channels.is_used_in_txn()
        {
            return false;
        }
        let read_id = txn.read_id();
        let Some(committed) = txn.commit_now() else { return false };
        block.txn = None;
        self.last_commit = Some(LastCommit { committed, read_id, view: block.view.take().unwrap_or_default() });
        self.end_block(true);
        true
    }

    /// Like `commit_block`, for a statement that may be run again: the session's locks are left as they are.
    pub(in crate::session) async fn commit_keeping_session_locks(&mut self) -> Result<(), Error> {
        if !self.cursors.is_empty() {
            Box::pin(self.hold_cursors()).await?;
        }
        if self.block.as_ref().is_some_and(|block| block.explicit) {
            self.begin_job("COMMIT".into(), self.gateway.runtime.now());
        }
        if self.deferred.has_checks()
            && let Err(error) = self.check_deferred(None).await
        {
            self.roll_back_if_open().await;
            return Err(error);
        }
        if let Some(schema) = self.path.temporary {
            self.run_on_commit_actions(schema).await?;
        }
        let watch = self.outage_watch();
        if let Some(TransactionBlock { txn: Some(txn), alone, .. }) = &mut self.block
            && txn.is_changing_catalog()
            && txn.has_writes()
            && !(*alone && may_skip_stamp_lock(&self.gateway.client, txn))
            && let Err(error) = watch.run(Box::pin(acquire_stamp_lock(txn))).await
        {
            self.audit_commit_end(Some(&error));
            self.roll_back_if_open().await;
            return Err(error);
        }
        let is_involved = self.state.channels.is_used_in_txn();
        let read_id = self.block.as_ref().and_then(|block| block.txn.as_ref()).map(Transaction::read_id);
        if is_involved && let Err(error) = watch.run(Box::pin(self.state.channels.before_commit(read_id))).await {
            self.roll_back_if_open().await;
            return Err(error);
        }
        let Some(block) = &self.block else { return Ok(()) };
        let has_writes = block.txn.as_ref().is_some_and(Transaction::has_writes);
        let changes_catalog = block.overlay;
        let may_change_access = changes_catalog || block.changes_rights || block.changes_subscriptions;
        if may_change_access {
            self.state.audit.begin_commit();
        }
        let result = self.commit_transaction(&watch, is_involved).await;
        if may_change_access {
            self.audit_commit_end(result.as_ref().err());
        }
        let changed = changes_catalog && result.is_ok();
        if has_writes && result.is_ok() {
            self.cancel.set_committed(true);
            self.note_commit();
        }
        self.end_block(result.is_ok());
        if changed && let Err(error) = watch.run(Box::pin(self.reread_catalog())).await {
            tracing::debug!(%error, "what was prepared for the old catalog will be tried once more");
        }
        result
    }

    /// Rolls back the open transaction, if any.
    pub(crate) async fn roll_back_if_open(&mut self) {
        self.abort_attempt().await;
        if self.block.is_some() {
            self.end_rolled_back_block();
        }
        self.release_unneeded_locks().await;
    }

    /// Counts the caller's own error (an unreadable parameter, an unknown portal) as that of a statement: an open block
    /// becomes Failed, an implicit transaction is dropped at [`Session::sync`]. Nothing changes otherwise.
    pub fn fail(&mut self) {
        if let Some(block) = &mut self.block {
            block.owes_unlock |= !block.failed;
            block.failed = true;
        }
        self.publish_transaction_state();
    }

    /// Releases the locks of a block after [`Session::fail`], as any other error does.
    async fn release_failed_block_locks(&mut self) {
        if self.block.as_ref().is_some_and(|block| block.explicit && block.failed && block.owes_unlock) {
            Box::pin(self.handle_statement_failure(self.write_mark(), &failed_transaction_error())).await;
        }
    }

    /// Ends the implicit transaction of a pipeline: commits it, or drops it if a statement failed.
    #[crate::boxed]
    pub async fn sync(&mut self) -> Result<(), Error> {
        match &self.block {
            Some(block) if block.explicit => {
                self.release_failed_block_locks().await;
                Ok(())
            }
            Some(block) if block.failed => {
                self.roll_back_if_open().await;
                Ok(())
            }
            Some(_) => self.commit_before_answer().await,
            None => Ok(()),
        }
    }

    /// Runs BEGIN.
    pub(in crate::session) fn begin(&mut self, modes: TransactionModes) -> Result<(), Error> {
        match &mut self.block {
            Some(block) if block.explicit => {
                let text = "there is already a transaction in progress";
                self.notices.push(Notice::warning(SqlState::ACTIVE_SQL_TRANSACTION, text));
                self.set_modes(modes)?;
            }
            Some(block) => {
                // Inside a pipeline or a text of several statements, the implicit transaction becomes the block.
                block.explicit = true;
                self.set_modes(modes)?;
            }
            None => self.open_block(true, modes),
        }
        Ok(())
    }

    pub(super) fn warn_no_transaction(&mut self) {
        let text = "there is no transaction in progress";
        self.notices.push(Notice::warning(SqlState::NO_ACTIVE_SQL_TRANSACTION, text));
    }

    /// Runs COMMIT, which rolls a failed transaction back.
    pub(in crate::session) async fn commit(&mut self, chain: bool) -> Result<CommandTag, Error> {
        if chain {
            self.require_transaction_block("COMMIT AND CHAIN")?;
        }
        let Some(block) = &self.block else {
            self.warn_no_transaction();
            return Ok(CommandTag::new("COMMIT"));
        };
        let (failed, modes) = (block.failed, chained_modes(block));
        if !block.explicit {
            self.warn_no_transaction();
        }
        let tag = if failed {
            self.roll_back_if_open().await;
            "ROLLBACK"
        } else {
            self.commit_before_answer().await?;
            "COMMIT"
        };
        if chain {
            self.open_block(true, modes);
        }
        Ok(CommandTag::new(tag))
    }

    /// Runs ROLLBACK.
    pub(in crate::session) async fn rollback(&mut self, chain: bool) -> Result<CommandTag, Error> {
        if chain {
            self.require_transaction_block("ROLLBACK AND CHAIN")?;
        }
        match &self.block {
            Some(block) if block.explicit => {
                let modes = chained_modes(block);
                self.roll_back_if_open().await;
                if chain {
                    self.open_block(true, modes);
                }
            }
            _ => {
                self.warn_no_transaction();
                self.roll_back_if_open().await;
            }
        }
        Ok(CommandTag::new("ROLLBACK"))
    }

    /// Runs SET TRANSACTION.
    pub(in crate::session) fn set_modes(&mut self, modes: TransactionModes) -> Result<(), Error> {
        let Some(block) = &mut self.block else { return Ok(()) };
        let before = (block.isolation, block.read_only);
        block.deferrable = modes.deferrable.or(block.deferrable);
        if let Some(level) = modes.isolation {
            let isolation = isolation_of(level);
            if block.statements > 0 && isolation != block.isolation {
                return Err(Error::new(
                    SqlState::ACTIVE_SQL_TRANSACTION,
                    "SET TRANSACTION ISOLATION LEVEL must be called before any query",
                ));
            }
            if !block.savepoints.is_empty() && isolation != block.isolation {
                return Err(Error::new(
                    SqlState::ACTIVE_SQL_TRANSACTION,
                    "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction",
                ));
            }
            (block.isolation, block.is_named_uncommitted) = (isolation, level == IsolationLevel::ReadUncommitted);
        }
        if modes.as_of.is_some() {
            self.read_as_of(modes.as_of)?;
        }
        let Some(block) = &mut self.block else { return Ok(()) };
        if let Some(read_only) = modes.read_only {
            if !read_only && block.as_of.is_some() {
                return Err(Error::new(
                    SqlState::INVALID_PARAMETER_VALUE,
                    "a transaction AS OF SYSTEM TIME is read-only",
                ));
            }
            if block.read_only && !read_only && !block.savepoints.is_empty() {
                return Err(Error::new(
                    SqlState::ACTIVE_SQL_TRANSACTION,
                    "cannot set transaction read-write mode inside a read-only transaction",
                ));
            }
            if block.read_only && !read_only && block.statements > 0 {
                return Err(Error::new(
                    SqlState::ACTIVE_SQL_TRANSACTION,
                    "transaction read-write mode must be set before any query",
                ));
            }
            block.read_only = read_only;
        }
        if block.isolation != before.0 || before.1 && !block.read_only {
            // A savepoint or the analysis of a statement may have begun a transaction in the old modes. No statement has run in it.
            (block.txn, block.view) = (None, None);
        }
        Ok(())
    }

    /// The isolation of the open transaction, or of the next.
    pub(in crate::session) fn isolation_name(&self) -> &str {
        match &self.block {
            Some(block) => block.level().name(),
            None => self.settings.get("default_transaction_isolation").unwrap_or_default(),
        }
    }

    /// Whether the open transaction, or the next, refuses writes.
    pub(crate) fn is_read_only(&self) -> bool {
        self.block.as_ref().map_or(self.settings.derived().read_only, |block| block.read_only)
    }
}

fn chained_modes(block: &TransactionBlock) -> TransactionModes {
    let read_only = Some(block.read_only && block.as_of.is_none());
    TransactionModes { isolation: Some(block.level()), read_only, deferrable: block.deferrable, as_of: None }
}
