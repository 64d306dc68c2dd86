//! Raises the horizon, and discards spans that no read above the horizon needs.

use super::holds::{self, RetentionHold};
use super::scan::send_outcome_error;
use crate::api::{Reply, Request};
use crate::error::Result;
use crate::router::SendOutcome;
use crate::{Client, Transaction, TxnId, TxnOptions};
use quorate_storage::Span;
use std::time::Duration;

impl Client {
    /// Sets the age of history beyond which a hold no longer keeps it.
    pub fn set_hold_age_limit(&self, limit: Duration) {
        self.participants().set_hold_age_limit(limit);
    }

    /// Raises the horizon as far as the retention, open transactions and holds allow, and returns it.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`]; [`crate::Error::Retry`] if it was raised or a hold was set meanwhile.
    #[crate::boxed]
    pub async fn advance_horizon(&self) -> Result<TxnId> {
        self.raise_horizon(self.horizon_without_holds().await?).await
    }

    /// The holds that keep more history than the retention and open transactions do.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`].
    #[crate::boxed]
    pub async fn limiting_holds(&self) -> Result<Vec<RetentionHold>> {
        let mut txn = self.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
        let (mut holds, wanted) = (self.live_holds(&mut txn).await?, self.horizon_without_holds().await?);
        holds.retain(|hold| hold.id < wanted);
        Ok(holds)
    }

    /// Raises the horizon past the holds of [`Client::limiting_holds`], which are then lost.
    ///
    /// # Errors
    /// As [`Client::advance_horizon`].
    #[crate::boxed]
    pub async fn advance_horizon_past_holds(&self) -> Result<()> {
        let wanted = self.horizon_without_holds().await?;
        let mut txn = self.begin(TxnOptions::default()).await?;
        let held = self.live_holds(&mut txn).await?;
        holds::raise_horizon(&mut txn, held, wanted, wanted).await?;
        txn.commit().await.map(drop)
    }

    /// The holds that are not lost, with those of prepared transactions.
    async fn live_holds(&self, txn: &mut Transaction) -> Result<Vec<RetentionHold>> {
        let (mut held, floor) = (holds::list(txn).await?, holds::horizon(txn).await?);
        // Read the records outside of `txn`, or every PREPARE would make it fail. A transaction that is prepared later
        // is open now, and so already bounds the horizon.
        let prepared = self.all_detached(&Span::prefix(&holds::PREPARED_TXN_PREFIX)).await?;
        for (key, record) in prepared.iter().filter(|(_, record)| !record.participants.is_empty()) {
            let name =
                format!("prepared transaction:{}", String::from_utf8_lossy(&key[holds::PREPARED_TXN_PREFIX.len()..]));
            held.push(RetentionHold { name, id: record.attempt.birth, lost: record.attempt.birth < floor });
        }
        held.retain(|hold| !hold.lost);
        Ok(held)
    }

    /// The horizon that the retention and open transactions allow.
    async fn horizon_without_holds(&self) -> Result<TxnId> {
        let aged = self.retention_floor().await?;
        Ok(self.participants().oldest_transaction().map_or(aged, |oldest| oldest.min(aged)))
    }

    /// The ID that was the newest one retention ago; 0 if that is not known, or versions are kept for ever.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`].
    #[crate::boxed]
    pub async fn retention_floor(&self) -> Result<TxnId> {
        match self.participants().retention_if_not_sampled() {
            None => Ok(self.participants().sampled_history_floor()),
            Some(retention) => self.newest_id_at_age(retention).await,
        }
    }

    /// Raises the horizon towards `wanted` as far as the holds allow, and returns it.
    #[crate::boxed]
    pub(crate) async fn raise_horizon(&self, wanted: TxnId) -> Result<TxnId> {
        let mut txn = self.begin(TxnOptions::default()).await?;
        let held = self.live_holds(&mut txn).await?;
        let is_held = held.iter().any(|hold| hold.id < wanted);
        let expired =
            if is_held { self.newest_id_at_age(self.participants().hold_age_limit()).await? } else { TxnId(0) };
        let horizon = holds::raise_horizon(&mut txn, held, wanted, expired).await?;
        txn.commit().await?;
        Ok(horizon)
    }

    /// Tells this node's oracle which times it must remember beyond the retention: those from the oldest hold or
    /// transaction on. Returns the holds that are not lost.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`].
    #[crate::boxed]
    pub async fn retain_times_for_holds(&self) -> Result<Vec<RetentionHold>> {
        let mut txn = self.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await?;
        let holds = self.live_holds(&mut txn).await?;
        txn.commit().await?;
        let held = holds.iter().map(|hold| hold.id).chain(self.participants().oldest_transaction());
        self.oracle().service().keep_times_from(held.min());
        Ok(holds)
    }

    /// Keeps the transactions that began below `horizon` from writing in the range of `key`. `false` while one of them is known
    /// to be open.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`].
    #[crate::boxed]
    pub async fn fence_old_writers(&self, key: &[u8], horizon: TxnId) -> Result<bool> {
        let request = || Request::Discard { span: Span::new(key, key), floor: horizon };
        Ok(self.router().send_to_key(key, request).await? == Reply::Ok)
    }

    /// Deletes all versions in `span`, which no read at or above `horizon` looks at and nothing writes any more. `false` if a range
    /// has declined because an older transaction is open.
    ///
    /// # Errors
    /// [`crate::Error::Unavailable`].
    #[crate::boxed]
    pub async fn discard(&self, span: &Span, horizon: TxnId) -> Result<bool> {
        let (mut start, mut is_whole) = (span.start.clone(), true);
        while start < span.end {
            let route = self.router().locate(&start).await?;
            let part = Span { start: start.clone(), end: route.descriptor.span.end.clone().min(span.end.clone()) };
            let request = || Request::Discard { span: part.clone(), floor: horizon };
            match self.router().send(&route, request).await.answer {
                SendOutcome::Reply(Reply::Ok) => {}
                SendOutcome::Reply(Reply::Declined) => is_whole = false,
                SendOutcome::Moved => continue,
                other => return Err(send_outcome_error(&route, &other)),
            }
            start = part.end;
        }
        Ok(is_whole)
    }
}
