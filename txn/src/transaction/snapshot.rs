//! Choosing S: that of another transaction, or a fresh one after a wait for a named lock or a change of the catalog.

use super::client::Client;
use super::handle::Transaction;
use super::options::{Isolation, TxnOptions};
use super::reads::read_set::ReadSet;
use crate::TxnId;
use crate::api::{LockMode, LockWait};
use crate::error::{Error, Result, RetryReason};
use quorate_storage::Span;
use quorate_storage::mutation::planted;

/// How often in a row a locking scan may find rows that are newer than its S.
const MAX_RESCANS: u8 = 16;

impl Client {
    /// Begins a transaction that sees the state as of `read_id`, and may write unless `options` forbid it.
    ///
    /// # Errors
    /// As [`Client::begin_as_of`].
    #[crate::boxed]
    pub async fn begin_at(&self, read_id: TxnId, options: TxnOptions) -> Result<Transaction> {
        let mut txn = self.begin_as_of(read_id).await?;
        txn.options = options;
        txn.keep_snapshot();
        Ok(txn)
    }
}

impl Transaction {
    /// Treats S as already read from, since another transaction shares it: a lock can no longer move it silently.
    pub fn keep_snapshot(&mut self) {
        self.has_read = true;
    }

    /// Moves S up to now, so that the transaction sees what the former holder of a lock has committed. Where that would
    /// change something that was read, S stays.
    ///
    /// # Errors
    /// [`crate::Error::Retry`] if the catalog that it relies on has changed.
    #[crate::boxed]
    pub async fn catch_up(&mut self) -> Result<()> {
        self.fix_start().await?;
        self.take_postponed().await?;
        if self.is_fixed() {
            return Ok(());
        }
        let reading = self.client.oracle().read_id_to_write().await?;
        if self.reads_hold_at(reading.read_id).await? {
            self.move_catalog(reading).await?;
            self.read_id = reading.read_id;
        }
        Ok(())
    }

    /// Moves S and the catalog to those of a transaction that has just begun, unless that would change a row or a definition that
    /// this one has used. Returns whether it has. Call it between statements.
    ///
    /// # Errors
    /// As [`Transaction::take_postponed`].
    #[crate::boxed]
    pub async fn move_to(&mut self, later: &Transaction) -> Result<bool> {
        self.take_postponed().await?;
        let moves = !self.is_fixed()
            && later.read_id >= self.read_id
            && (planted("moved-unrefreshed") || self.reads_hold_at(later.read_id).await?)
            && self.take_catalog_of(later).await?;
        if moves {
            self.read_id = later.read_id;
        }
        Ok(moves)
    }

    /// Fails a locking scan that would chase a steady inserter for ever. A retry of its statement can keep that one out.
    pub(super) fn count_rescan(&mut self) -> Result<()> {
        self.rescans = self.rescans.saturating_add(1);
        if self.rescans > MAX_RESCANS { Err(Error::Retry(RetryReason::ReadConflict)) } else { Ok(()) }
    }

    /// Whether S must stay, because the reads at it were not recorded.
    fn is_fixed(&self) -> bool {
        match self.options.isolation {
            Isolation::ReadCommitted => true,
            Isolation::Snapshot => self.has_read || !self.overlay.is_empty(),
            Isolation::Serializable => self.has_read && self.options.read_only,
        }
    }

    async fn reads_hold_at(&mut self, to: TxnId) -> Result<bool> {
        self.bound_reads();
        let mut spans = self.reads.spans(|_| false);
        spans.extend(self.reads.overwritten().cloned());
        self.refresh(spans, to).await
    }

    /// Lets the transaction read at S without locks, and without checking those reads at its commit. It must not write meanwhile.
    pub fn unvalidated(&mut self) -> UnvalidatedGuard<'_> {
        let reading = TxnOptions { isolation: Isolation::Snapshot, read_only: true, ..self.options };
        let (options, validated) = (std::mem::replace(&mut self.options, reading), std::mem::take(&mut self.validated));
        UnvalidatedGuard { txn: self, options, validated }
    }

    /// Keeps a key of the catalog from changing until the transaction ends. Its value is not used, so S stays free to move; the
    /// caller [relies on](Transaction::rely_on) the key.
    ///
    /// # Errors
    /// As [`Transaction::get`].
    #[crate::boxed]
    pub async fn hold_definition(&mut self, key: &[u8], wait: LockWait) -> Result<()> {
        let has_read = self.has_read;
        self.must_stay_valid(Span::point(key), &None);
        self.get(key, Some((LockMode::Share, wait))).await?;
        self.has_read = has_read;
        Ok(())
    }
}

/// See [`Transaction::unvalidated`]. Dropping it restores the transaction's level.
pub struct UnvalidatedGuard<'t> {
    /// The transaction to read with.
    pub txn: &'t mut Transaction,
    options: TxnOptions,
    validated: ReadSet,
}

impl Drop for UnvalidatedGuard<'_> {
    fn drop(&mut self) {
        (self.txn.options, self.txn.validated) = (self.options, std::mem::take(&mut self.validated));
    }
}
