//! The progress of a stream and of its consumer, and the moments at which the slot follows.
//!
//! Moving the slot is a commit, which the stream reports as a new position and the consumer confirms. So a position behind which
//! no transaction was sent is stored only if it is far ahead, or before the hold grows old.

use super::MessagePage;
use crate::history::slots::{LockedSlot, commit_before, commit_end_lsn};
use crate::monitor::StreamProgress;
use quorate_pgclient::replication::{Lsn, StandbyStatus};
use quorate_txn::TxnId;
use quorate_types::error::{Error, SqlState};
use std::time::Duration;

/// The pause between two moves of a slot.
const SLOT_ADVANCE_INTERVAL: Duration = Duration::from_secs(1);
/// A slot is moved over this many IDs at once, even without transactions for it. The moves of all other slots draw fewer.
const IDLE_SLOT_ADVANCE_IDS: u64 = 1_024;
/// It is moved over fewer after this time, or after a quarter of `hold_limit`.
const IDLE_SLOT_ADVANCE_INTERVAL: Duration = Duration::from_secs(600);
/// The time that a stream which ends waits for the last move.
const FINAL_SLOT_ADVANCE_TIMEOUT: Duration = Duration::from_secs(5);

/// A slot whose changes are being sent.
pub struct SlotProgress {
    slot: LockedSlot,
    /// The slot's position when the stream began.
    first: TxnId,
}

impl SlotProgress {
    /// For a slot at `first`, of which the commits up to `start` are not sent.
    pub(super) fn new(slot: LockedSlot, first: TxnId, start: TxnId) -> SlotProgress {
        slot.claim.status.lock().stream =
            Some(StreamProgress { sent: commit_end_lsn(start).0, ..StreamProgress::default() });
        SlotProgress { slot, first }
    }

    fn with_progress<T>(&self, change: impl FnOnce(&mut StreamProgress) -> T) -> T {
        change(self.slot.claim.status.lock().stream.get_or_insert_default())
    }

    /// The position for a keepalive.
    pub fn sent_lsn(&self) -> Lsn {
        Lsn(self.with_progress(|progress| progress.sent))
    }

    /// Notes that a page is written next. Returns whether that moves [`SlotProgress::sent_lsn`].
    pub fn record_page_sent(&self, page: &MessagePage) -> bool {
        self.with_progress(|progress| {
            progress.has_caught_up |= page.is_newest;
            progress.last_commit = progress.last_commit.max(page.last_commit.0);
            std::mem::replace(&mut progress.sent, page.reached.0) < page.reached.0
        })
    }

    /// Takes a report of the consumer, which cannot confirm more than it has been sent.
    pub fn on_standby_status(&self, status: &StandbyStatus) {
        self.with_progress(|progress| {
            progress.flushed = progress.flushed.max(status.flushed.0.min(progress.sent));
            (progress.written, progress.applied) = (status.written.0, status.applied.0);
            progress.replied = Some(status.time);
        });
    }

    /// Moves the slot as the consumer confirms. Returns only when the slot is lost, or another session has taken it.
    #[crate::boxed]
    pub async fn run_slot_advancer(&self) -> Error {
        let client = &self.slot.client;
        let runtime = client.router().runtime();
        let (mut stored, mut stored_at) = (self.first, None);
        while runtime.timeout(SLOT_ADVANCE_INTERVAL, self.slot.claim.keeper.await_lost()).await.is_none() {
            let (flushed, last_commit) = self.with_progress(|progress| (progress.flushed, progress.last_commit));
            let (confirmed, timeout) = (commit_before(Lsn(flushed)), client.participants().hold_age_limit() / 4);
            let is_due = last_commit > commit_end_lsn(stored).0
                || confirmed.0 >= stored.0 + IDLE_SLOT_ADVANCE_IDS
                || stored_at.is_none_or(|at| runtime.now() - at >= timeout.min(IDLE_SLOT_ADVANCE_INTERVAL));
            if confirmed > stored && is_due {
                match self.slot.advance_to_commit(confirmed).await {
                    Ok(()) => (stored, stored_at) = (confirmed, Some(runtime.now())),
                    Err(error) if is_slot_lost_error(&error) => return error,
                    Err(error) => tracing::debug!(%error, slot = self.slot.record.name, "a slot cannot be moved now"),
                }
            }
        }
        let message = format!("replication slot \"{}\" has been taken over", self.slot.record.name);
        Error::new(SqlState::OBJECT_IN_USE, message).with_detail("This node was silent for too long.")
    }

    /// Stores the last confirmed position, and frees the slot.
    #[crate::boxed]
    pub async fn finish(self) {
        let confirmed = commit_before(Lsn(self.with_progress(|progress| progress.flushed)));
        if confirmed > self.first && !self.slot.claim.keeper.is_lost() {
            let stored = self
                .slot
                .client
                .router()
                .runtime()
                .timeout(FINAL_SLOT_ADVANCE_TIMEOUT, self.slot.advance_to_commit(confirmed))
                .await;
            if !matches!(stored, Some(Ok(()))) {
                tracing::debug!(slot = self.slot.record.name, "the last position of a slot is not stored");
            }
        }
        self.slot.release().await;
    }
}

/// Whether the slot is lost or gone.
fn is_slot_lost_error(error: &Error) -> bool {
    error.is(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE) || error.is(SqlState::UNDEFINED_OBJECT)
}
