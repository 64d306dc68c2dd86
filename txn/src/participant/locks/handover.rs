//! Carries volatile locks across a change of leader, and fails the transactions that have lost theirs.
//!
//! ```text
//!   planned hand-over   nothing is locked any more ─► LOCKS := table ─► another node leads ─► takes the table, deletes LOCKS
//!                                                                   └─► no successor in time: deletes LOCKS, goes on
//!   split               the entry writes LOCKS for the right half, whose first leader takes it; the left half keeps its own
//!   crash               the next leader finds no LOCKS, and begins with an empty table; see `reclaim.rs`
//! ```
//! LOCKS is part of the range's replicated state, so the next leader has it, and it exists only while no leader has
//! served since it was written. No loss goes unnoticed: a transaction names the [grant](crate::lock::GrantId) of its
//! locks in later lock requests and in its commit, and a range that does not know the grant refuses both. Others may
//! have held the rows by then.
//!
//! A commit checks its locks in each range where it has any: with the prepare if it writes there, otherwise by a
//! separate [`Request::Holds`] after its commit ID was drawn. So a transaction that gets a lock after that check, from
//! whichever leader, reads at a greater S in its next statement, and either sees the commit or makes it impossible.
//!
//! [`Request::Holds`]: crate::api::Request::Holds

use crate::Attempt;
use crate::api::{HeldLocks, LockMode, LockOptions, LockWait, Read, Reply, TxnMeta};
use crate::lock::{GrantId, TransferredLocks};
use crate::mvcc::EntryBatch;
use crate::participant::admit::Blocker;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::WHOLE_RANGE_WAIT_KEY;
use crate::participant::wait::QueuedRequest;
use crate::timing::{LEADER_TRANSFER_TIMEOUT, RANGE_CALL_TIMEOUT};
use bincode::{Decode, Encode};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Feature, Keyspace, RangeId, codec, invariant, keys};
use std::sync::Arc;
use std::time::Duration;

/// The key, in this range's part of [`Keyspace::Local`], that stores the locks between two leaders.
const TRANSFERRED_LOCKS_SUFFIX: &[u8] = b"floor/locks";
/// Maximum bytes of a lock table that is handed over: some ten thousand locks. A larger table is lost, and its holders
/// fail.
pub(super) const MAX_TRANSFERRED_LOCK_BYTES: usize = 1 << 20;
/// How long writes in flight may delay a hand-over: this time, and so many fsyncs of the leader's disk.
const DRAIN_TIMEOUT_AND_FSYNCS: (Duration, u32) = (Duration::from_millis(250), 4);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The value stored under [`TRANSFERRED_LOCKS_SUFFIX`].
#[derive(Encode, Decode)]
struct StoredLockTable {
    /// The range that the locks are meant for. Needed because both halves of a split inherit the stored value.
    range: RangeId,
    locks: Vec<TransferredLocks>,
}

/// A [`crate::api::Request::Lock`].
pub(in crate::participant) struct LockArguments {
    pub meta: TxnMeta,
    pub reads: Vec<Read>,
    pub lock: (LockMode, LockWait),
    pub speculative: bool,
    pub terms: LockOptions,
    pub order: u32,
    pub held: Option<GrantId>,
}

impl Participant {
    /// Locks and reads for a transaction that tracks its locks.
    pub(in crate::participant) async fn lock(
        self: &Arc<Self>,
        view: &ReplicaView,
        locking: LockArguments,
    ) -> Result<Reply, EarlyReply> {
        if let Some(grant) = locking.held {
            self.check_locks_held(Some(&HeldLocks { owner: locking.meta.attempt, grant }))?;
        }
        let read_id = locking.meta.read_id;
        match self.read_locked(view, locking).await? {
            (Reply::Rows { results, newest, .. }, grant, after)
                if after > newest.unwrap_or(read_id) && self.store.version().has(Feature::LockRules) =>
            {
                Ok(Reply::LockedAfter { results, newest, grant, after })
            }
            (Reply::Rows { results, newest, drawn, speculated }, grant, _) => {
                Ok(Reply::Locked { results, newest, drawn, speculated, grant })
            }
            (other, ..) => Ok(other),
        }
    }

    /// Fails if some of these locks are lost.
    pub(in crate::participant) fn check_locks_held(&self, holding: Option<&HeldLocks>) -> Result<(), EarlyReply> {
        match holding {
            Some(holding) if !self.state.lock().locks.still_holds(holding) && !is_lock_check_bug_planted() => {
                Err(Box::new(Reply::LocksLost))
            }
            _ => Ok(()),
        }
    }

    /// Handles a [`crate::api::Request::Holds`].
    pub(in crate::participant) async fn handle_holds(&self, holding: &HeldLocks) -> Result<Reply, EarlyReply> {
        // A deposed leader would not know if the locks were granted to another transaction since.
        self.confirm_leadership().await?;
        self.check_locks_held(Some(holding)).map(|()| Reply::Ok)
    }

    /// Releases locks. If they are being handed over, the request is redirected to the next leader.
    pub(in crate::participant) async fn unlock(
        &self,
        view: &ReplicaView,
        attempt: Attempt,
        since: Option<(u32, u32)>,
    ) -> Result<Reply, EarlyReply> {
        self.admit(view, attempt, |state| {
            if state.frozen {
                return Err(Blocker::Busy(WHOLE_RANGE_WAIT_KEY.to_vec()));
            }
            match since {
                Some((after, up_to)) => {
                    let wakes = state.locks.release_since(attempt, after, up_to);
                    state.signal_woken(wakes);
                }
                None => state.unlock(attempt),
            }
            Ok(())
        })
        .await?;
        Ok(Reply::Ok)
    }

    /// Whether the locks are close to being too many for a split or a hand-over, which would lose them.
    pub fn has_many_locks(&self) -> bool {
        self.state.lock().locks.packed_size_exceeds(MAX_TRANSFERRED_LOCK_BYTES / 2)
    }

    /// The writes that leave the locks from the key `from` on to the next leader of `range`, if there are any and it can
    /// take them. The lock table must not change until it is applied.
    pub(in crate::participant) fn pack_locks(&self, range: RangeId, from: &[u8], bug: &str) -> Option<EntryBatch> {
        if !self.store.version().has(Feature::LockGrants) || planted(bug) {
            return None;
        }
        let mut batch = EntryBatch::default();
        invariant!(self.state.lock().frozen, "locks are packed while they can change");
        self.store_reclaim_evidence(range, &mut batch);
        let state = self.state.lock();
        let mut locks = state.locks.pack(from);
        locks.retain(|locks| state.pinned.released_attempts().all(|locker| locker != locks.owner.attempt));
        drop(state);
        match (!locks.is_empty()).then(|| codec::encode(&StoredLockTable { range, locks })) {
            Some(packed) if packed.len() > MAX_TRANSFERRED_LOCK_BYTES => {
                tracing::warn!(range = %self.range, bytes = packed.len(), "too many locks to hand on");
            }
            Some(packed) => batch.put(Keyspace::Local, keys::local_key(self.range, TRANSFERRED_LOCKS_SUFFIX), packed),
            None => {}
        }
        (!batch.ops.is_empty()).then_some(batch)
    }

    /// The locks that an earlier leader stored for this one; `None` if there is nothing to take over or delete.
    pub(in crate::participant) fn packed_locks(&self) -> Result<Option<Vec<TransferredLocks>>, Error> {
        let Some(stored) = self.engine.get(Keyspace::Local, &keys::local_key(self.range, TRANSFERRED_LOCKS_SUFFIX))?
        else {
            return Ok(None);
        };
        let StoredLockTable { range, locks } = codec::decode(&stored)?;
        Ok(Some(if range == self.range { locks } else { Vec::new() }))
    }

    /// Adds to `batch` the removal of the stored locks, which have a leader again.
    pub(in crate::participant) fn delete_packed_locks(&self, batch: &mut EntryBatch) {
        batch.delete(Keyspace::Local, keys::local_key(self.range, TRANSFERRED_LOCKS_SUFFIX));
    }

    /// Stores the locks for the next leader, and suspends requests until there is one. The caller transfers the
    /// leadership right after this. Returns `false` if that is not possible now.
    pub(in crate::participant) async fn prepare_lock_transfer(self: &Arc<Self>) -> Result<bool, EarlyReply> {
        let Some(view) = self.store.view(self.range).filter(|_| self.is_ready()) else { return Ok(false) };
        let latched = {
            let mut state = self.state.lock();
            if std::mem::replace(&mut state.frozen, true) {
                return Ok(false);
            }
            LatchGuard::for_whole_range(self)
        };
        let timeout = DRAIN_TIMEOUT_AND_FSYNCS.0
            + (self.store.last_sync() * DRAIN_TIMEOUT_AND_FSYNCS.1).min(RANGE_CALL_TIMEOUT / 2);
        if self.runtime.timeout(timeout, self.await_no_writes()).await.transpose()?.is_none() {
            return Ok(false);
        }
        let packed = self.pack_locks(self.range, &[], "locks-lost-at-hand-over");
        let wrote = packed.is_some();
        if let Some(batch) = packed
            && let EntryApplyOutcome::Guard(_) =
                self.propose(PendingEntry::new(view.descriptor.generation, batch), |_| {}).await?
        {
            return Ok(false);
        }
        self.runtime.spawn(self.clone().await_successor(latched, wrote));
        Ok(true)
    }

    /// Waits until no write is in flight.
    async fn await_no_writes(&self) -> Result<(), EarlyReply> {
        loop {
            let waiting = {
                let mut state = self.state.lock();
                if state.latches.is_empty() {
                    return Ok(());
                }
                QueuedRequest::new(self, state.wait_on(WHOLE_RANGE_WAIT_KEY.to_vec(), None))
            };
            waiting.await_wakeup().await?;
        }
    }

    /// Keeps the range frozen until another node leads it. If none does in time, this leader takes the locks back.
    async fn await_successor(self: Arc<Self>, latched: LatchGuard, wrote: bool) {
        let deadline = self.runtime.now() + LEADER_TRANSFER_TIMEOUT;
        while !self.is_stopped() {
            self.runtime.sleep(POLL_INTERVAL).await;
            if self.runtime.now() < deadline {
                continue;
            }
            let Some(view) = self.store.view(self.range).filter(|_| wrote) else { break };
            let mut batch = EntryBatch::default();
            self.delete_packed_locks(&mut batch);
            self.delete_reclaim_evidence(&mut batch);
            if let Ok(EntryApplyOutcome::Yes(_)) =
                self.propose(PendingEntry::new(view.descriptor.generation, batch), |_| {}).await
            {
                break;
            }
        }
        drop(latched);
    }
}

/// Whether a bug is planted by which locks are lost unnoticed.
fn is_lock_check_bug_planted() -> bool {
    planted("locks-lost-at-hand-over") || planted("locks-lost-at-split")
}
