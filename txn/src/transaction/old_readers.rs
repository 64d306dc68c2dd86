//! Open transactions as holders of history, and how they give way when a disk runs short.
//!
//! A transaction keeps the history from the ID at which it began, through its gateway's heartbeats. This holds at READ
//! COMMITTED too, since that ID also names its attempts, whose records the ranges must keep. A transaction that has
//! given way is left out of the heartbeats, and fails with [`Error::TooOld`](crate::Error::TooOld) when it next reads
//! or writes.
//!
//! Invariant: the ranges check their own floors, so no answer depends on a gateway having noticed the loss.

use super::client::Client;
use crate::TxnId;
use crate::error::Result;
use crate::history::holds::{PREPARED_TXN_PREFIX, RetentionHold};
use crate::inspect::HistoryReader;
use quorate_storage::Span;

impl Client {
    /// The open transactions of this gateway, oldest first.
    pub fn history_readers(&self) -> Vec<HistoryReader> {
        self.open().history_readers()
    }

    /// The oldest open transaction of all gateways and the prepared ones, as holds, if older than the retention.
    ///
    /// # Errors
    /// [`Error::Unavailable`](crate::Error::Unavailable).
    #[crate::boxed]
    pub async fn old_transaction_holds(&self) -> Result<Vec<RetentionHold>> {
        let floor = self.retention_floor().await?;
        let prepared = self.all_detached(&Span::prefix(&PREPARED_TXN_PREFIX)).await?;
        let prepared = prepared.into_iter().map(|(_, record)| ("prepared transaction", record.attempt.birth));
        let open = self.participants().oldest_transaction().map(|id| ("transaction", id));
        let old = prepared.chain(open).filter(|(_, id)| *id < floor);
        Ok(old.map(|(kind, id)| RetentionHold { name: kind.to_owned(), id, lost: false }).collect())
    }

    /// Stops keeping history below `floor` for the transactions that are open now: those of this gateway, and those of
    /// silent ones. Returns the transactions of this gateway that lose it.
    pub fn give_up_history_below(&self, floor: TxnId) -> Vec<HistoryReader> {
        self.participants().give_up_silent_reads_below(floor);
        self.open().give_up_history_below(floor)
    }
}
