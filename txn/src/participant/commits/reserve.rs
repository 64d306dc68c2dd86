//! Large commits: keys are reserved first, so that each row can be written once, in place and under its final ID.
//!
//! ```text
//!   Reserve     a block of keys, stored as one intent      PENDING     the keys block requests as intents do
//!   CanCommit   the vote                                   PREPARED    the coordinator draws the commit ID: 90
//!   Fill        Data  a -> 90 | "a2"   History a·!40       PREPARED    a read below the vote's bound finds 40, others wait
//!   DoCommit    one small entry                            COMMITTED   the rows are visible; the blocks are released
//!   DoAbort     one small entry                            ABORTED     reads skip ID 90; the rows are undone, then released
//! ```
//! Keys that outgrow memory are reserved by spans, which also block the keys between them. After an abort, the rows of a span
//! are found by their ID, which no other commit has. A span may also cover intents of its attempt: the leader finds those in the
//! engine, and resolves them before it releases the span.
//!
//! A reservation validates nothing. Each row is compared with the version that it replaces when it is applied
//! ([`NewVersions`]), and a conflict there makes the coordinator propose an abort.
//!
//! Invariant: rows are written only while the register is PREPARED, under a guard on its header.
//! Invariant: a key with a version that is not committed is reserved, and the ID of that version is stored beside the record.

use super::prepare::{next_header, vote_reply};
use super::registers::latch_key;
use crate::TxnId;
use crate::api::{PrepareRequest, RecordKey, RegisterState, Reply};
use crate::lock::{IntentHolder, KeySet, Reservation};
use crate::mvcc::{self, EntryBatch};
use crate::participant::admit;
use crate::participant::propose::{EntryApplyOutcome, LatchGuard, PendingEntry};
use crate::participant::service::{EarlyReply, Participant};
use crate::record::{self, Intent, RecordHeader};
use quorate_storage::mutation::planted;
use quorate_storage::range::{AdminAction, NewVersions};
use quorate_storage::sorted::{BlockBuilder, KeyBounds, SortedBlock};
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Keyspace, Span};
use std::sync::Arc;

/// Maximum number of blocks that one entry releases.
const MAX_RELEASED_BLOCKS_PER_ENTRY: usize = 64;
/// Bytes of a span that are searched for aborted rows at a time.
const UNDO_SEARCH_BATCH_BYTES: usize = 512 << 10;

impl Participant {
    /// Reserves a block of keys; the register is PENDING afterwards. A repeated request changes nothing.
    pub(in crate::participant) async fn reserve(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: PrepareRequest,
        keys: Reservation,
    ) -> Result<Reply, EarlyReply> {
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        let reserved = self.try_reserve(view, &record, &prepare, keys).await;
        self.answer_vote(view, &record, reserved).await
    }

    async fn try_reserve(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: &PrepareRequest,
        keys: Reservation,
    ) -> Result<Reply, EarlyReply> {
        let latch = latch_key(record);
        let admitted =
            self.admit(view, record.attempt, |state| match state.admit_reservation(prepare, &keys, &latch) {
                // The attempt may not write that key, so it stays alive and can reserve around it.
                Err(admit::Blocker::Locked(key) | admit::Blocker::Held(key, _)) if keys.is_span() => Ok(Err(key)),
                other => other.map(Ok),
            });
        let bound = admitted.await?.map_err(|key| Box::new(Reply::LockNotAvailable { key }))?;
        let latched = LatchGuard::new(self, latch, Vec::new());
        let before = self.header(record).map_err(|error| self.on_engine_error(error))?;
        if let Some(header) = before.filter(|header| header.core.state != RegisterState::Pending) {
            return Ok(vote_reply(&header));
        }
        // A late copy of a refused span may arrive before or after the parts that have replaced it.
        let span = keys.span();
        if let Some((header, own)) = before.zip(self.overlapping_reservation(record, &span))
            && !planted("span-reserved-twice")
        {
            return Ok(if own.covers(&span) { vote_reply(&header) } else { Reply::Declined });
        }
        let header = next_header(before.as_ref(), prepare, bound, RegisterState::Pending);
        let mut batch = self.build_intents_entry(record, prepare, before.as_ref(), &header)?;
        batch.put(Keyspace::Lock, keys.first_key().to_vec(), Intent::encode_reservation(record, &keys));
        let holder = IntentHolder::new(record.clone(), &header, KeySet::reserved(keys));
        let entry = PendingEntry { latched: Some(latched), ..PendingEntry::new(view.descriptor.generation, batch) };
        match self.propose_holder(entry, holder, prepare.superseded_record()).await? {
            EntryApplyOutcome::Yes(_) => Ok(vote_reply(&header)),
            EntryApplyOutcome::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// The extent of the attempt's first reservation that overlaps `span`.
    fn overlapping_reservation(&self, record: &RecordKey, span: &Span) -> Option<Span> {
        self.state.lock().intents.get(record)?.keys.blocks().overlapping(span).first().map(Reservation::span)
    }

    /// Writes rows under reserved keys. It takes no latch, so several blocks of an attempt may be in flight at once.
    pub(in crate::participant) async fn write_reserved_rows(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: RecordKey,
        versions: NewVersions,
    ) -> Result<Reply, EarlyReply> {
        let header = match self.header(&record).map_err(|error| self.on_engine_error(error))? {
            Some(header) if header.core.state == RegisterState::Prepared => header,
            Some(header) => return Ok(vote_reply(&header)),
            None => return Ok(Reply::Forgotten),
        };
        // Record the ID before proposing: an abort that is applied right after the entry must find it.
        if !self.state.lock().begin_in_place_writes(&record, TxnId(versions.id), self.runtime.now()) {
            return Ok(Reply::NotReady);
        }
        let mut batch = EntryBatch::default();
        batch.guard(Keyspace::Record, record::header_key(&record), RecordHeader::guard(Some(&header)));
        batch.put(Keyspace::Record, record::in_place_id_key(&record), versions.id.to_be_bytes().to_vec());
        let rows = versions.rows.clone();
        let entry = PendingEntry {
            admin: Some(AdminAction::Versions(versions)),
            ..PendingEntry::new(view.descriptor.generation, batch)
        };
        match self.propose(entry, |_| {}).await? {
            EntryApplyOutcome::Yes(_) => Ok(Reply::Ok),
            EntryApplyOutcome::Guard(0) => Ok(Reply::NotReady),
            EntryApplyOutcome::Guard(guard) if guard > rows.count() => Ok(Reply::TooMuch),
            EntryApplyOutcome::Guard(guard) => {
                let key = rows.key(guard - 1).to_vec();
                let newest = mvcc::newest(self.engine.as_ref(), &key).map_err(|error| self.on_engine_error(error))?;
                Ok(Reply::WriteConflict { key, newest: newest.map_or(TxnId(0), |version| version.id) })
            }
        }
    }

    /// The ID of the rows that an attempt has written in place, if there are any.
    pub(in crate::participant) fn stored_in_place_id(&self, record: &RecordKey) -> Result<Option<TxnId>, Error> {
        let stored = self.engine.get(Keyspace::Record, &record::in_place_id_key(record))?;
        stored.filter(|_| !planted("fill-id-unloaded")).map(|stored| mvcc::newest_id(&stored)).transpose()
    }

    /// Releases some blocks of a decided attempt, after undoing their rows if it aborted. Returns whether none is left.
    pub(super) async fn release_next_blocks(
        self: &Arc<Self>,
        generation: u64,
        record: &RecordKey,
        header: &RecordHeader,
    ) -> Result<bool, EarlyReply> {
        let (undone, mut blocks, reserved, has_single) = {
            let state = self.state.lock();
            let Some(holder) = state.intents.get(record) else { return Ok(true) };
            let undone = holder.aborted_id();
            let blocks = state
                .intents
                .next_blocks_to_release(record, if undone.is_some() { 1 } else { MAX_RELEASED_BLOCKS_PER_ENTRY });
            (undone, blocks, holder.keys.blocks().len(), holder.keys.individual_keys().next().is_some())
        };
        let mut ready = 0;
        for block in &blocks {
            ready += 1;
            if block.is_span() && self.resolve_span(generation, record, header, block.span()).await? {
                break;
            }
        }
        blocks.truncate(ready);
        let all = blocks.len() == reserved;
        let last = all && !has_single;
        let mut batch = EntryBatch::default();
        for block in &blocks {
            match (block, undone) {
                (_, None) => {}
                (Reservation::Keys(keys), Some(id)) => self.undo(generation, keys, id).await?,
                (Reservation::Span(_), Some(id)) => self.undo_span(generation, block.span(), id).await?,
            }
            batch.delete(Keyspace::Lock, block.first_key().to_vec());
        }
        if all {
            batch.delete(Keyspace::Record, record::in_place_id_key(record));
        }
        if last {
            self.trim_plan_to_participants(&mut batch, record, header).map_err(|error| self.on_engine_error(error))?;
        }
        let record = record.clone();
        let entry = PendingEntry::new(generation, batch);
        self.propose(entry, move |state| {
            if last { state.on_intents_resolved(&record) } else { state.on_blocks_released(&record, &blocks) }
        })
        .await?;
        Ok(last)
    }

    /// Like [`Participant::undo`], for all keys of a span.
    async fn undo_span(self: &Arc<Self>, generation: u64, mut rest: Span, id: TxnId) -> Result<(), EarlyReply> {
        while rest.start < rest.end {
            self.current_view(generation)?;
            match self.keys_written_at(&mut rest, id).map_err(|error| self.on_engine_error(error))? {
                Some(keys) => self.undo(generation, &keys, id).await?,
                None => tokio::task::yield_now().await,
            }
            if planted("span-undone-in-part") {
                break;
            }
        }
        Ok(())
    }

    /// The keys at the start of `rest` whose newest version has this ID. Shrinks `rest` to the part that is not searched yet.
    fn keys_written_at(&self, rest: &mut Span, id: TxnId) -> Result<Option<SortedBlock>, Error> {
        let (mut keys, mut bytes) = (BlockBuilder::default(), 0);
        for pair in self.engine.scan(Keyspace::Data, &rest.clone()) {
            let (key, stored) = pair?;
            if bytes >= UNDO_SEARCH_BATCH_BYTES {
                rest.start = key.to_vec();
                return Ok(keys.finish());
            }
            bytes += key.len() + stored.len();
            if mvcc::newest_id(&stored)? == id {
                keys.push(&key, &[]);
            }
        }
        rest.start.clone_from(&rest.end);
        Ok(keys.finish())
    }

    /// Restores the versions that those at `id` replaced. Nothing else writes these keys while they are reserved.
    async fn undo(self: &Arc<Self>, generation: u64, keys: &SortedBlock, id: TxnId) -> Result<(), EarlyReply> {
        let mut done = 0;
        while done < keys.count() {
            let mut batch = EntryBatch::default();
            done =
                batch.undo(self.engine.view().as_ref(), keys, done, id).map_err(|error| self.on_engine_error(error))?;
            if !batch.ops.is_empty() {
                self.propose(PendingEntry::new(generation, batch), |_| {}).await?;
            }
        }
        Ok(())
    }
}
