//! SAVEPOINT, RELEASE and ROLLBACK TO.

use crate::error::{Error, SqlState};
use crate::session::{CommandTag, Session};
use quorate_exec::MemoryCharge;
use quorate_exec::settings::Settings;
use quorate_planner::catalog::CatalogView;
use quorate_txn::{Error as TxnError, RetryReason, WriteMark};
use std::sync::Arc;

pub(in crate::session) struct Savepoint {
    name: String,
    /// The number of streams begun before the savepoint.
    streams: u64,
    pub(super) mark: WriteMark,
    deferred: quorate_exec::DeferredMark,
    /// The position among the LISTENs and UNLISTENs of the transaction.
    listens: usize,
    /// The position among the cursors of routines.
    cursors: u64,
    /// The position among the table and advisory locks of the transaction.
    pub(super) claims: u64,
    first: bool,
    /// The catalog, if it held changes of this transaction; otherwise it is that of the transaction's S, which may move.
    changed: Option<Arc<CatalogView>>,
    /// The catalog to which these changes were made.
    base: Option<Arc<CatalogView>>,
    settings: Arc<Settings>,
    /// A later SET TRANSACTION lasts only until the savepoint is released or rolled back to.
    read_only: bool,
    _memory: MemoryCharge,
}

impl Savepoint {
    /// Whether the attempt can go on from here after an error. The victim of a deadlock or of a write conflict has only
    /// been refused a row; it starts a new attempt only if that loses nothing. After any other conflict it could not
    /// commit a write.
    pub(super) fn is_usable_after(&self, error: &Error) -> bool {
        !error.is_retryable() || (error.is(SqlState::DEADLOCK_DETECTED) || is_write_conflict(error)) && !self.first
    }
}

/// Whether a statement at REPEATABLE READ has met a row that is newer than its snapshot.
pub(super) fn is_write_conflict(error: &Error) -> bool {
    let source = std::error::Error::source(error).and_then(|source| source.downcast_ref());
    matches!(source, Some(TxnError::Retry(RetryReason::WriteConflict { .. })))
}

impl Session {
    /// Sets a savepoint.
    pub(in crate::session) async fn savepoint(&mut self, name: &str) -> Result<CommandTag, Error> {
        self.require_transaction_block("SAVEPOINT")?;
        self.ensure_transaction().await?;
        let (settings, mut memory) = (self.settings.clone(), self.memory.reserve("savepoints"));
        memory.grow(2 * size_of::<Savepoint>() + name.len())?;
        if let Some(block) = &mut self.block
            && let Some(txn) = &block.txn
        {
            block.savepoints.push(Savepoint {
                name: name.to_owned(),
                streams: self.streams,
                mark: txn.mark(),
                deferred: self.deferred.savepoint_mark(),
                listens: self.state.channels.savepoint_mark(),
                cursors: self.state.cursor_mark(),
                claims: self.state.keeper.mark(),
                first: block.statements == 0,
                changed: block.view.clone().filter(|_| block.overlay),
                base: block.base.clone(),
                settings,
                read_only: block.read_only,
                _memory: memory,
            });
        }
        Ok(CommandTag::new("SAVEPOINT"))
    }

    fn find_savepoint(&self, name: &str) -> Result<usize, Error> {
        let savepoints = self.block.as_ref().map_or(&[][..], |block| &block.savepoints);
        savepoints.iter().rposition(|savepoint| savepoint.name == name).ok_or_else(|| {
            Error::new(SqlState::S_E_INVALID_SPECIFICATION, format!("savepoint \"{name}\" does not exist"))
        })
    }

    /// Runs RELEASE SAVEPOINT. Releasing a restart savepoint commits, so that a restart can still answer the commit's
    /// errors.
    pub(in crate::session) async fn release(&mut self, name: &str) -> Result<CommandTag, Error> {
        self.require_transaction_block("RELEASE SAVEPOINT")?;
        let place = self.find_savepoint(name)?;
        if let Some(block) = &mut self.block {
            block.read_only = block.savepoints[place].read_only;
            block.savepoints.truncate(place);
        }
        Ok(CommandTag::new("RELEASE"))
    }

    /// Runs ROLLBACK TO SAVEPOINT.
    pub(in crate::session) async fn rollback_to(&mut self, name: &str) -> Result<CommandTag, Error> {
        self.require_transaction_block("ROLLBACK TO SAVEPOINT")?;
        let place = self.find_savepoint(name)?;
        // A client that repeats all its work would meet the same conflict at the same snapshot.
        if self.block.as_ref().is_some_and(|block| block.has_write_conflict && block.savepoints[place].first) {
            self.abort_attempt().await;
        }
        let Some(block) = &mut self.block else { return Ok(CommandTag::new("ROLLBACK")) };
        let savepoint = &block.savepoints[place];
        let (first, mark, settings) = (savepoint.first, savepoint.mark, savepoint.settings.clone());
        let changed = savepoint.changed.clone();
        block.base.clone_from(&savepoint.base);
        block.read_only = savepoint.read_only;
        self.deferred.rollback_to(savepoint.deferred);
        self.state.channels.rollback_to(savepoint.listens);
        // Without a transaction, the attempt has been aborted with all its changes.
        self.state.audit.roll_back_changes(block.txn.is_some().then_some(mark));
        self.state.close_cursors_since(savepoint.cursors);
        // Streams opened since the savepoint may have read writes that are now undone.
        let begun = savepoint.streams;
        block.streams.retain(|number, _| *number <= begun);
        self.state.keeper.release_claims_since(savepoint.claims);
        block.savepoints.truncate(place + 1);
        self.release_unneeded_locks().await;
        self.end_cursors_since(begun);
        let watch = self.outage_watch();
        let Some(block) = &mut self.block else { return Ok(CommandTag::new("ROLLBACK")) };
        match &mut block.txn {
            Some(txn) => {
                txn.rollback_to(mark);
                txn.unlock_since(mark).await;
                if block.overlay {
                    let (view, overlay) = match changed {
                        Some(view) => (view, true),
                        None => (watch.run(Box::pin(self.gateway.catalog.catalog_for(txn))).await?, false),
                    };
                    block.view = Some(view);
                    block.overlay = overlay;
                }
            }
            None if first && !block.has_refuted_read => {
                // The attempt is gone; the transaction goes on as a new one of the same age.
                block.statements = 0;
            }
            None => {
                return Err(Error::new(
                    SqlState::SERIALIZATION_FAILURE,
                    "could not serialize access due to concurrent update",
                )
                .with_hint("Roll the whole transaction back and run it again."));
            }
        }
        block.failed = false;
        let revive = block.txn.is_none();
        if let Some(view) = block.view.clone() {
            self.resize_temporary_memory(&view);
        }
        self.settings = settings;
        self.settings_changed();
        if revive {
            let savepoints = self.block.as_mut().map(|block| std::mem::take(&mut block.savepoints));
            for savepoint in savepoints.into_iter().flatten() {
                self.savepoint(&savepoint.name).await?;
            }
        }
        Ok(CommandTag::new("ROLLBACK"))
    }
}
