//! Choosing S: that of another transaction, or a fresh one after a wait for a named lock.

use super::client::Client;
use super::handle::Transaction;
use super::options::{Isolation, TxnOptions};
use crate::TxnId;
use crate::api::{LockMode, LockWait};
use crate::error::Result;
use quorate_storage::Span;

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
        let is_fixed = match self.options.isolation {
            Isolation::ReadCommitted => true,
            Isolation::Snapshot => self.has_read || !self.overlay.is_empty(),
            Isolation::Serializable => self.has_read && self.options.read_only,
        };
        if is_fixed {
            return Ok(());
        }
        let reading = self.client.oracle().read_id_to_write().await?;
        self.bound_reads();
        let mut spans = self.reads.spans(|_| false);
        spans.extend(self.reads.overwritten().cloned());
        if self.client.coordinator().refresh(self.meta(), spans, self.read_id, reading.read_id, false).await? {
            self.move_catalog(reading).await?;
            self.read_id = reading.read_id;
        }
        Ok(())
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
