//! The steps of a request for locks that are the same whether it waits (`locked_read.rs`) or not (`plain.rs`).

use crate::TxnId;
use crate::api::{Reply, TxnMeta};
use crate::lock::{GrantId, LockOrWrite, LockSpec, is_table_key};
use crate::participant::service::EarlyReply;
use crate::participant::state::ParticipantState;
use quorate_storage::mutation::planted;

/// A request for locks, and what it has learned from those that it has got.
pub(crate) struct LockRequest {
    pub(in crate::participant) meta: TxnMeta,
    pub(in crate::participant) lock: LockSpec,
    /// The request's sequence number in its transaction.
    pub(in crate::participant) order: u32,
    /// The grant of the attempt's locks, if it has any.
    pub grant: Option<GrantId>,
    /// The greatest ID at which a former holder of these locks may have committed, if that is above S.
    pub(in crate::participant) after: TxnId,
}

impl LockRequest {
    /// A request of a transaction whose earlier locks in the range have the grant `held`.
    pub fn new(meta: TxnMeta, lock: LockSpec, order: u32, held: Option<GrantId>) -> LockRequest {
        LockRequest { meta, lock, order, grant: held, after: meta.read_id }
    }

    /// Notes that a key was locked, and fails if the attempt's grant has changed.
    pub(in crate::participant) fn on_key_locked(
        &mut self,
        state: &mut ParticipantState,
        key: &[u8],
    ) -> Result<(), EarlyReply> {
        self.record_reclaim_conflict(state, key);
        if is_table_key(key) && !planted("former-holder-forgotten") {
            self.after = state.former.max_conflicting_id(key, self.lock, self.after.max(state.floor));
        }
        let grant = state.locks.grant_of(self.meta.attempt);
        if (grant.is_none() || self.grant.is_some() && self.grant != grant) && !planted("grant-unchecked") {
            return Err(Box::new(Reply::Aborted));
        }
        self.grant = grant;
        Ok(())
    }

    /// Notes the lock as a rival of those that an earlier leader has granted.
    pub(super) fn record_reclaim_conflict(&self, state: &mut ParticipantState, key: &[u8]) {
        if state.unclaimed.is_open() {
            state
                .unclaimed
                .record_key_use(key, LockOrWrite::new(self.meta.start, self.lock.mode, self.lock.terms.extent));
        }
    }

    /// Confirms an inserter's lock on a key that is free. False if a deletion has passed it since the key was read.
    pub(in crate::participant) fn confirm_absent_key_lock(&self, state: &mut ParticipantState, key: &[u8]) -> bool {
        // The latch alone does not tell: while this thread was preempted, the deletion may have been applied.
        let was_passed =
            state.locks.note_key_found_absent(key, self.meta.attempt) && !planted("passed-deletion-unseen");
        !was_passed && !state.latches.is_held(key)
    }

    /// Gives up the locks that this request has taken on some keys.
    pub(in crate::participant) fn release(&self, state: &mut ParticipantState, keys: &[&[u8]]) {
        // Locks that are being handed over must stay as they were packed.
        if !keys.is_empty() && !state.frozen {
            let wakes = state.locks.release_taken(self.meta.attempt, self.order, keys);
            state.signal_woken(wakes);
        }
    }
}
