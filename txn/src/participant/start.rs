//! The start of a leadership: set the floor, index the intents, take over stored locks, become ready.
//!
//! The floor is above all reads that earlier leaders may have served. It is the greatest of a fresh ID, the floor in the
//! log, and the bounds that this leader's voters granted to others. Those bounds may be ahead of the IDs handed out. In
//! that case the oracle first skips to the floor: otherwise writers would be refused until the IDs reached it, and an
//! ID would count as handed out that is not.

use super::locks::prepared_locks::PreparedLocks;
use super::propose::{EntryApplyOutcome, PendingEntry};
use super::service::{EarlyReply, Participant};
use super::state::GcFloors;
use crate::api::RecordKey;
use crate::lock::{IntentHolder, KeySet, RecentWrites, TransferredLocks};
use crate::mvcc::EntryBatch;
use crate::record::{self, Intent};
use crate::{Attempt, TxnId};
use bytes::Bytes;
use quorate_storage::keys::ARBITER_PREFIX;
use quorate_storage::mutation::planted;
use quorate_storage::range::merge::{SEALED_FLAG_SUFFIX, UNFLUSHED_FLAG_SUFFIX};
use quorate_storage::{Engine, Error, Keyspace, RangeId, Span, keys};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Pause before the oracle is asked again, or the floor is proposed again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// The key of the floor in this range's part of [`Keyspace::Local`]. The value is eight bytes, big endian.
pub const COMMIT_FLOOR_SUFFIX: &[u8] = b"floor/id";
/// The key of the history floor, whose value has the same form.
pub const HISTORY_FLOOR_SUFFIX: &[u8] = b"floor/history";
/// The key of the attempt floor, whose value has the same form.
pub const ATTEMPT_FLOOR_SUFFIX: &[u8] = b"floor/attempts";

impl Participant {
    /// Makes the participant ready, if the leadership lasts and the range is not sealed. The term's first entry has been applied.
    pub(super) async fn start(self: Arc<Self>) {
        while !self.is_stopped() {
            match self.try_start().await {
                Ok(true) => return,
                Ok(false) => {}
                Err(halt) => tracing::debug!(range = %self.range, term = self.term, ?halt, "not ready yet"),
            }
            self.runtime.sleep(RETRY_PAUSE).await;
        }
    }

    async fn try_start(self: &Arc<Self>) -> Result<bool, EarlyReply> {
        let Some(ids) = self.seams.ids.get().and_then(std::sync::Weak::upgrade) else {
            return Ok(false);
        };
        let Some(fresh) = ids.newest_id().await else {
            return Ok(false);
        };
        let Some(view) = self.store.view(self.range) else {
            return Ok(false);
        };
        self.current_view(view.descriptor.generation)?;
        if self.has_merge_flag(SEALED_FLAG_SUFFIX)? {
            // The leader that sealed the range has logged the floor, and no later one serves a read.
            self.lease.mark_floor_applied();
            self.runtime.spawn(self.clone().offer_until_absorbed());
            return Ok(true);
        }
        let stored = self.stored_floor(COMMIT_FLOOR_SUFFIX).map_err(|error| self.on_engine_error(error))?;
        let voted = if planted("grant-ignored") { 0 } else { self.lease.max_earlier_bound() };
        let floor = fresh.max(stored).max(TxnId(voted));
        if floor > fresh && !ids.advance_to(floor).await {
            return Ok(false);
        }
        self.state.lock().record_seen_id(floor);
        let locks = self.packed_locks().map_err(|error| self.on_engine_error(error))?;
        let mut batch = EntryBatch::default();
        batch.put(Keyspace::Local, keys::local_key(self.range, COMMIT_FLOOR_SUFFIX), floor.0.to_be_bytes().to_vec());
        if locks.is_some() {
            self.delete_packed_locks(&mut batch);
        }
        let prepared =
            self.load_prepared_locks(&view.descriptor.span, &mut batch).map_err(|error| self.on_engine_error(error))?;
        let locks = locks.unwrap_or_default();
        self.inherit_reclaim_evidence((&locks, &prepared), floor, &mut batch)
            .map_err(|error| self.on_engine_error(error))?;
        if let EntryApplyOutcome::Guard(_) =
            self.propose(PendingEntry::new(view.descriptor.generation, batch), |_| {}).await?
        {
            return Ok(false);
        }
        self.lease.mark_floor_applied();
        let mut holders = self.stored_holders(&view.descriptor.span).map_err(|error| self.on_engine_error(error))?;
        holders.extend(self.stored_arbiters(&view.descriptor.span).map_err(|error| self.on_engine_error(error))?);
        for prepared in &prepared {
            let holder = self.stored_holder(prepared.record.clone(), KeySet::default());
            holders.push(IntentHolder {
                locked: Some(prepared.span()),
                ..holder.map_err(|error| self.on_engine_error(error))?
            });
        }
        let floors = self.stored_floors().map_err(|error| self.on_engine_error(error))?;
        self.collected.store(floors.history.0, Ordering::Release);
        self.install((floor, floors), holders, locks, prepared);
        if self.has_merge_flag(UNFLUSHED_FLAG_SUFFIX)? {
            self.runtime.spawn(self.clone().await_flush(view.descriptor.generation));
        }
        self.set_ready(true);
        tracing::debug!(range = %self.range, term = self.term, %floor, "ready");
        Ok(true)
    }

    fn stored_floors(&self) -> Result<GcFloors, Error> {
        Ok(GcFloors {
            history: self.stored_floor(HISTORY_FLOOR_SUFFIX)?,
            attempts: self.stored_floor(ATTEMPT_FLOOR_SUFFIX)?,
        })
    }

    pub(super) fn stored_floor(&self, suffix: &[u8]) -> Result<TxnId, Error> {
        stored_floor(self.engine.as_ref(), self.range, suffix)
    }

    /// All holders of intents in the engine.
    fn stored_holders(&self, span: &Span) -> Result<Vec<IntentHolder>, Error> {
        let mut keys_of: BTreeMap<(Bytes, Attempt), (Vec<Vec<u8>>, KeySet)> = BTreeMap::new();
        for pair in self.engine.scan(Keyspace::Lock, &span.in_keyspace(Keyspace::Lock)) {
            let (key, stored) = pair?;
            let intent = Intent::decode(&stored)?;
            let reservation = intent.reservation()?;
            let (single, reserved) = keys_of.entry((intent.part_key, intent.attempt)).or_default();
            match reservation {
                Some(reservation) => reserved.add(KeySet::reserved(reservation)),
                None if reserved.is_in_span(&key) => {}
                None => single.push(key.to_vec()),
            }
        }
        let holder = |((part_key, attempt), (single, mut keys)): ((Bytes, Attempt), (Vec<_>, KeySet))| {
            keys.add(single.into());
            self.stored_holder(RecordKey { part_key: part_key.to_vec(), attempt }, keys)
        };
        keys_of.into_iter().map(holder).collect()
    }

    /// All undecided arbiters. They hold no intents, so the scan of intents does not find them.
    fn stored_arbiters(&self, span: &Span) -> Result<Vec<IntentHolder>, Error> {
        let Some(span) = span.intersect(&Span::new([ARBITER_PREFIX], [ARBITER_PREFIX + 1])) else {
            return Ok(Vec::new());
        };
        let undecided = record::find_undecided_records(self.engine.as_ref(), &span)?;
        undecided.into_iter().map(|record| self.stored_holder(record, KeySet::default())).collect()
    }

    fn stored_holder(&self, record: RecordKey, keys: KeySet) -> Result<IntentHolder, Error> {
        let Some(header) = self.header(&record)? else {
            return Err(Error::Damaged(format!("{}: intents without a record", record.attempt)));
        };
        let (detached, fill_id) =
            (self.read_record_plan(&record)?.detached.is_some(), self.stored_in_place_id(&record)?);
        let commit_id = header.core.only_commit_id(detached);
        Ok(IntentHolder { detached, commit_id, fill_id, ..IntentHolder::new(record, &header, keys) })
    }

    fn install(
        &self,
        (floor, floors): (TxnId, GcFloors),
        holders: Vec<IntentHolder>,
        locks: Vec<TransferredLocks>,
        prepared: Vec<PreparedLocks>,
    ) {
        let now = self.runtime.now();
        // Give gateways that have not yet asked this node for a lock time to send a heartbeat.
        locks.iter().for_each(|locks| self.gateways.record_contact(locks.owner.attempt));
        let mut state = self.state.lock();
        state.floor = if planted("floor-ignored") { TxnId(0) } else { floor };
        (state.floors, state.raising) = (floors, floors);
        state.recent = RecentWrites::new(floor);
        state.record_seen_id(floor);
        state.locks.unpack(locks);
        for holder in holders.into_iter().filter(|_| !planted("intents-unloaded")) {
            state.add_intent_holder(holder, now);
        }
        prepared.into_iter().for_each(|prepared| state.load_prepared(prepared));
        self.register_for_housekeeping(&mut state);
    }
}

/// One of the floors of a replica; 0 if it has none.
pub(super) fn stored_floor(engine: &dyn Engine, range: RangeId, suffix: &[u8]) -> Result<TxnId, Error> {
    let stored = engine.get(Keyspace::Local, &keys::local_key(range, suffix))?;
    let bytes = stored.as_deref().and_then(<[u8]>::first_chunk::<8>);
    Ok(TxnId(bytes.map_or(0, |bytes| u64::from_be_bytes(*bytes))))
}
