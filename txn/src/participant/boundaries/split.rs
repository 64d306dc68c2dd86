//! A split, which is evaluated while no other write runs in the range.
//!
//! ```text
//!    attempts on both sides end (requests are served) ─► the range is frozen ─► writes in flight finish ─► split
//!                            ▲                                                                │ they take long
//!                            └────────────────────────────────────────────────────────────────┘
//! ```

use crate::api::{RecordKey, RegisterState, Reply};
use crate::lock::{IntentHolder, LockTable};
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::{ParticipantState, WHOLE_RANGE_WAIT_KEY};
use crate::participant::wait::QueuedRequest;
use crate::timing::SPLIT_WAIT_TIMEOUT;
use quorate_storage::mutation::planted;
use quorate_storage::range::AdminAction;
use quorate_storage::range::merge::UNFLUSHED_FLAG_SUFFIX;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Feature, RangeId, invariant};
use std::sync::Arc;
use std::time::Duration;

/// How long new requests are held while writes in flight finish: much longer than those take, yet short for a client.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// An attempt with this many keys in a range is a large one.
const LARGE_ATTEMPT_KEYS: usize = 1000;

impl Participant {
    /// Whether a large transaction has rows here that are locked, undecided or unresolved. A split would have to wait
    /// for it, or make it start over.
    pub fn has_large_transaction(&self) -> bool {
        if self.has_many_locks() {
            return true;
        }
        self.state.lock().intents.holders().any(|holder| {
            let keys = holder.keys.len();
            let has_reservations = holder.keys.individual_keys().take(LARGE_ATTEMPT_KEYS).count() < keys;
            holder.state == RegisterState::Pending || keys >= LARGE_ATTEMPT_KEYS || has_reservations
        })
    }

    /// Splits the range at `key` once no attempt is prepared on both sides, so that a record is never separated from
    /// its intents. The split is refused if such an attempt is detached or does not end soon. With `pins`, no merge may
    /// undo it.
    pub(in crate::participant) async fn split(
        self: &Arc<Self>,
        view: &ReplicaView,
        key: Vec<u8>,
        right: RangeId,
        pins: bool,
    ) -> Result<Reply, EarlyReply> {
        if key == view.descriptor.span.start {
            // Another request split here, or this is a second try after an answer that was lost.
            return if pins { self.set_pin(view, true).await } else { Ok(Reply::Ok) };
        }
        if self.has_merge_flag(UNFLUSHED_FLAG_SUFFIX)? && !planted("split-before-flush") {
            // A manual split waits for the members to flush. A split by size is postponed: a large commit must not
            // depend on a node that is down.
            return Err(Box::new(if pins { Reply::NotReady } else { Reply::Busy }));
        }
        if let Some(key) = self.state.lock().detached_straddling_key(&key) {
            return Err(Box::new(Reply::LockNotAvailable { key }));
        }
        let Some(latched) =
            self.runtime.timeout(SPLIT_WAIT_TIMEOUT, self.latch_range_for_split(&key)).await.transpose()?
        else {
            let astride =
                self.state.lock().straddling_holders(&key).next().map(|holder| holder.record.part_key.clone());
            return Err(Box::new(astride.map_or(Reply::NotReady, |key| Reply::LockNotAvailable { key })));
        };
        let mut batch = self.pack_locks(right, &key, "locks-lost-at-split").unwrap_or_default();
        if self.store.version().has(Feature::Merges) {
            self.split_pinned_boundaries(view, pins.then_some(&key), &mut batch)?;
        }
        let entry = PendingEntry {
            admin: Some(AdminAction::Split { key: key.clone(), right }),
            latched: Some(latched),
            ..PendingEntry::new(view.descriptor.generation, batch)
        };
        match self.propose(entry, move |state| state.drop_keys_from(&key)).await? {
            EntryApplyOutcome::Yes(_) => Ok(Reply::Ok),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Latches the whole range once no write is in flight, and no attempt is prepared on both sides of `key`.
    pub(super) async fn latch_range_for_split(self: &Arc<Self>, key: &[u8]) -> Result<LatchGuard, EarlyReply> {
        loop {
            self.await_straddling_attempts(key).await?;
            let latched = {
                let mut state = self.state.lock();
                if std::mem::replace(&mut state.frozen, true) {
                    return Err(Box::new(Reply::NotReady));
                }
                LatchGuard::for_whole_range(self)
            };
            if self.runtime.timeout(DRAIN_TIMEOUT, self.await_splittable(key)).await.transpose()?.is_some() {
                return Ok(latched);
            }
        }
    }

    /// Waits until the attempts now prepared on both sides of `key` have ended. It ignores later ones, which might
    /// never stop coming. The range must not be frozen meanwhile, or an attempt that writes chunk after chunk could not
    /// finish.
    async fn await_straddling_attempts(&self, key: &[u8]) -> Result<(), EarlyReply> {
        let astride: Vec<RecordKey> =
            self.state.lock().straddling_holders(key).map(|holder| holder.record.clone()).collect();
        for record in astride {
            loop {
                let waiting = {
                    let mut state = self.state.lock();
                    let held = state.intents.get(&record).and_then(|holder| holder.keys.first().map(<[u8]>::to_vec));
                    let Some(held) = held else { break };
                    QueuedRequest::new(self, state.wait_on(held, None))
                };
                waiting.await_wakeup().await?;
            }
        }
        Ok(())
    }

    /// Waits until no write is in flight, and no attempt is prepared on both sides of `key`.
    async fn await_splittable(&self, key: &[u8]) -> Result<(), EarlyReply> {
        loop {
            let waiting = {
                let mut state = self.state.lock();
                if state.is_splittable_at(key) {
                    return Ok(());
                }
                QueuedRequest::new(self, state.wait_on(WHOLE_RANGE_WAIT_KEY.to_vec(), None))
            };
            waiting.await_wakeup().await?;
        }
    }
}

impl ParticipantState {
    fn is_splittable_at(&self, key: &[u8]) -> bool {
        self.latches.is_empty() && self.straddling_holders(key).next().is_none()
    }

    /// The attempts prepared on both sides of `key`.
    fn straddling_holders(&self, key: &[u8]) -> impl Iterator<Item = &IntentHolder> {
        self.intents.holders().filter(move |holder| straddles_key(holder, key))
    }

    /// A key of a detached attempt that is prepared on both sides of `key`.
    fn detached_straddling_key(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.straddling_holders(key).find(|holder| holder.detached).map(|holder| holder.record.part_key.clone())
    }

    /// Drops the state of the keys from `key` on, including their locks: they belong to another range now.
    fn drop_keys_from(&mut self, key: &[u8]) {
        invariant!(
            self.straddling_holders(key).next().is_none(),
            "a split separates a record from its intents or locks"
        );
        let moved: Vec<RecordKey> = self
            .intents
            .holders()
            .filter(|holder| holder.record.part_key.as_slice() >= key)
            .map(|holder| holder.record.clone())
            .collect();
        for record in moved {
            self.on_intents_resolved(&record);
        }
        if planted("locks-lost-at-split") {
            self.locks = LockTable::default();
        }
        self.locks.drop_keys_from(key);
        self.signal_all();
    }
}

/// Whether the holder has keys or stored locks on the opposite side of `key` from its record.
fn straddles_key(holder: &IntentHolder, key: &[u8]) -> bool {
    let right = |own: &[u8]| own >= key;
    let record = right(&holder.record.part_key);
    let has_locks_astride = holder.locked.as_ref().is_some_and(|span| !right(&span.start) && span.contains(key));
    has_locks_astride || [holder.keys.first(), holder.keys.last()].into_iter().flatten().any(|own| right(own) != record)
}
