//! The row locks of a detached transaction, which outlive its gateway and this leader.
//!
//! Every range in which the transaction has locks takes part in its votes, even without a write. The vote stores the locks that no
//! intent replaces, each new leader loads them, and the decision deletes them. If the attempt fails, the locks stay for the next one.
//!
//! Invariant: no split separates stored locks from the record of their attempt. It copies them to both halves, so a leader ignores
//! and deletes those without an undecided record in its range.

use super::handover::MAX_TRANSFERRED_LOCK_BYTES;
use crate::Attempt;
use crate::api::{PrepareRequest, RecordKey, Reply, Write};
use crate::lock::{IntentHolder, OwnAttempts, TransferredLocks};
use crate::mvcc::EntryBatch;
use crate::participant::commits::registers::latch_key;
use crate::participant::propose::{LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::participant::state::ParticipantState;
use bincode::{Decode, Encode};
use quorate_storage::mutation::planted;
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Feature, Keyspace, Span, codec, keys};
use std::sync::Arc;

/// Begins the keys in this range's part of [`Keyspace::Local`]; the attempt follows.
const PREPARED_LOCKS_PREFIX: &[u8] = b"floor/prepared/";

/// The stored locks of one attempt.
#[derive(Encode, Decode)]
pub(in crate::participant) struct PreparedLocks {
    pub record: RecordKey,
    pub locks: Option<TransferredLocks>,
}

impl PreparedLocks {
    /// A span that covers the record and the locks.
    pub fn span(&self) -> Span {
        let key = &self.record.part_key;
        self.locks.as_ref().map_or_else(|| Span::point(key), |locks| locks.span_with(key))
    }
}

impl Participant {
    fn prepared_key(&self, attempt: Attempt) -> Vec<u8> {
        keys::local_key(self.range, &[PREPARED_LOCKS_PREFIX, &codec::encode(&attempt)].concat())
    }

    /// Adds the locks of a detached attempt to its vote, and returns their span.
    pub(in crate::participant) fn store_prepared_locks(
        &self,
        batch: &mut EntryBatch,
        record: &RecordKey,
        prepare: &PrepareRequest,
    ) -> Option<Span> {
        if prepare.detached.is_none() || !self.store.version().has(Feature::LockRules) {
            return None;
        }
        let locker = self.state.lock().locks.locking_attempt_of(prepare.meta.owner());
        Some(self.put_prepared_locks(batch, (record, locker), &prepare.writes, prepare.own_attempts()))
    }

    /// Stores the locks that `locker` has reclaimed after the vote of a detached attempt, which found none.
    pub(super) async fn store_reclaimed_locks(
        self: &Arc<Self>,
        view: &ReplicaView,
        attempt: Attempt,
        locker: Attempt,
    ) -> Result<(), EarlyReply> {
        let voted = self.admit(view, attempt, |state| {
            let is_open = |holder: &&IntentHolder| holder.locked.is_some() && !holder.state.is_decided();
            let holder = state.intents.holders().filter(is_open).find(|holder| holder.record.attempt == attempt);
            let Some(record) = holder.map(|holder| holder.record.clone()) else { return Ok(None) };
            state.admit_resolution(attempt, &latch_key(&record))?;
            state.pinned.pin(locker, &record);
            Ok(Some(record))
        });
        // A split may have separated the locks from the record.
        let record = voted.await?.ok_or_else(|| Box::new(Reply::LocksLost))?;
        let latched = Some(LatchGuard::new(self, latch_key(&record), Vec::new()));
        let mut batch = EntryBatch::default();
        let span = self.put_prepared_locks(&mut batch, (&record, locker), &[], [attempt; 2]);
        let entry = PendingEntry { latched, ..PendingEntry::new(view.descriptor.generation, batch) };
        self.propose(entry, move |state| state.intents.set_stored_lock_span(&record, span)).await.map(drop)
    }

    /// Adds the locks of `locker` that neither `writes` nor the `own` intents replace, and returns their span.
    fn put_prepared_locks(
        &self,
        batch: &mut EntryBatch,
        (record, locker): (&RecordKey, Attempt),
        writes: &[Write],
        own: OwnAttempts,
    ) -> Span {
        let state = self.state.lock();
        let is_unwritten = |key: &[u8]| {
            writes.binary_search_by(|write| write.key.as_slice().cmp(key)).is_err()
                && !state.intents.is_held_by_own(key, own)
        };
        let prepared = PreparedLocks { record: record.clone(), locks: state.locks.pack_attempt(locker, &is_unwritten) };
        drop(state);
        let (span, mut value) = (prepared.span(), codec::encode(&prepared));
        if value.len() > MAX_TRANSFERRED_LOCK_BYTES || planted("prepared-locks-unstored") {
            tracing::warn!(range = %self.range, attempt = %record.attempt, "too many locks to store: they end with this leader");
            value = codec::encode(&PreparedLocks { locks: None, ..prepared });
        }
        batch.put(Keyspace::Local, self.prepared_key(record.attempt), value);
        span
    }

    /// Adds the deletion of an attempt's stored locks, if it has any, to its decision.
    pub(in crate::participant) fn drop_prepared_locks(&self, batch: &mut EntryBatch, record: &RecordKey) {
        if self.state.lock().intents.get(record).is_some_and(|holder| holder.locked.is_some()) {
            batch.delete(Keyspace::Local, self.prepared_key(record.attempt));
        }
    }

    /// The stored locks of the undecided attempts in `span`. Adds the deletion of all others to `batch`.
    pub(in crate::participant) fn load_prepared_locks(
        &self,
        span: &Span,
        batch: &mut EntryBatch,
    ) -> Result<Vec<PreparedLocks>, Error> {
        let mut undecided = Vec::new();
        for pair in
            self.engine.scan(Keyspace::Local, &Span::prefix(&keys::local_key(self.range, PREPARED_LOCKS_PREFIX)))
        {
            let (key, value) = pair?;
            let prepared: PreparedLocks = codec::decode(&value)?;
            let is_here = span.contains(&prepared.record.part_key);
            if is_here && self.header(&prepared.record)?.is_some_and(|header| !header.core.state.is_decided()) {
                undecided.push(prepared);
            } else {
                batch.delete(Keyspace::Local, key.to_vec());
            }
        }
        Ok(undecided)
    }
}

impl ParticipantState {
    /// Installs stored locks at a new leader. Unless their predecessor has handed all of them over, they end with their vote.
    pub fn load_prepared(&mut self, PreparedLocks { record, locks }: PreparedLocks) {
        let Some(locks) = locks else { return };
        let locker = locks.owner.attempt;
        self.pinned.pin(locker, &record);
        if self.locks.grant_of(locker).is_none() {
            self.locks.unpack(vec![locks]);
            self.pinned.release(locker);
        }
    }
}
