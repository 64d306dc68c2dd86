//! Large commits: keys are reserved first, so that each row can be written once, in place and under its final ID.
//!
//! ```text
//!   Reserve     a block of keys, stored as one intent      PENDING     the keys block requests as intents do
//!   CanCommit   the vote                                   PREPARED    the coordinator draws the commit ID: 90
//!   Fill        Data  a -> 90 | "a2"   History a·!40       PREPARED    a read below the vote's bound finds 40, others wait
//!   DoCommit    one small entry                            COMMITTED   the rows are visible; the blocks are released
//!   DoAbort     one small entry                            ABORTED     reads skip ID 90; the rows are undone, then released
//! ```
//! A reservation validates nothing. Each row is compared with the version that it replaces when it is applied
//! ([`NewVersions`]), and a conflict there makes the coordinator propose an abort.
//!
//! Invariant: rows are written only while the register is PREPARED, under a guard on its header.
//! Invariant: a key with a version that is not committed is reserved, and the ID of that version is stored beside the record.

use super::prepare::{next_header, vote};
use super::propose::{Applied, Entry, Latched};
use super::registers::latch_key;
use super::service::{Halt, Participant};
use crate::TxnId;
use crate::api::{Prepare, RecordKey, RegisterState, Reply};
use crate::lock::{Holder, Keys};
use crate::mvcc::{self, EntryBatch};
use crate::record::{self, Header, Intent};
use quorate_storage::mutation::planted;
use quorate_storage::range::{Admin, NewVersions};
use quorate_storage::sorted::{Block, KeyBounds};
use quorate_storage::store::ReplicaView;
use quorate_storage::{Error, Keyspace};
use std::sync::Arc;

/// Maximum number of blocks that one entry releases.
const RELEASED: usize = 64;

impl Participant {
    /// Reserves a block of keys; the register is PENDING afterwards. A repeated request changes nothing.
    pub(super) async fn reserve(
        self: &Arc<Self>,
        view: &ReplicaView,
        prepare: Prepare,
        keys: Block,
    ) -> Result<Reply, Halt> {
        let record = RecordKey { part_key: prepare.part_key.clone(), attempt: prepare.meta.attempt };
        let reserved = self.try_reserve(view, &record, &prepare, keys).await;
        self.answer_vote(view, &record, reserved).await
    }

    async fn try_reserve(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: &RecordKey,
        prepare: &Prepare,
        keys: Block,
    ) -> Result<Reply, Halt> {
        let latch = latch_key(record);
        let bound = self.admit(view, record.attempt, |state| state.admit_reservation(prepare, &keys, &latch)).await?;
        let latched = Latched::new(self, latch, Vec::new());
        let before = self.header(record).map_err(|error| self.failed(error))?;
        if let Some(header) = before.filter(|header| header.core.state != RegisterState::Pending) {
            return Ok(vote(&header));
        }
        let header = next_header(before.as_ref(), prepare, bound, RegisterState::Pending);
        let mut batch = self.intents(record, prepare, before.as_ref(), &header)?;
        batch.put(Keyspace::Lock, keys.first_key().to_vec(), Intent::encode_reservation(record, &keys));
        let holder = Holder::new(record.clone(), &header, Keys::reserved(keys));
        let entry = Entry { latched: Some(latched), ..Entry::new(view.descriptor.generation, batch) };
        match self.propose_holder(entry, holder, prepare.superseded()).await? {
            Applied::Yes(_) => Ok(vote(&header)),
            Applied::Guard(_) => Err(Box::new(Reply::NotReady)),
        }
    }

    /// Writes rows under reserved keys. It takes no latch, so several blocks of an attempt may be in flight at once.
    pub(super) async fn fill(
        self: &Arc<Self>,
        view: &ReplicaView,
        record: RecordKey,
        versions: NewVersions,
    ) -> Result<Reply, Halt> {
        let header = match self.header(&record).map_err(|error| self.failed(error))? {
            Some(header) if header.core.state == RegisterState::Prepared => header,
            Some(header) => return Ok(vote(&header)),
            None => return Ok(Reply::Forgotten),
        };
        // Record the ID before proposing: an abort that is applied right after the entry must find it.
        if !self.state.lock().begin_fill(&record, TxnId(versions.id), self.runtime.now()) {
            return Ok(Reply::NotReady);
        }
        let mut batch = EntryBatch::default();
        batch.guard(Keyspace::Record, record::header_key(&record), Header::guard(Some(&header)));
        batch.put(Keyspace::Record, record::fill_key(&record), versions.id.to_be_bytes().to_vec());
        let rows = versions.rows.clone();
        let entry = Entry { admin: Some(Admin::Versions(versions)), ..Entry::new(view.descriptor.generation, batch) };
        match self.propose(entry, |_| {}).await? {
            Applied::Yes(_) => Ok(Reply::Ok),
            Applied::Guard(0) => Ok(Reply::NotReady),
            Applied::Guard(guard) if guard > rows.count() => Ok(Reply::TooMuch),
            Applied::Guard(guard) => {
                let key = rows.key(guard - 1).to_vec();
                let newest = mvcc::newest(self.engine.as_ref(), &key).map_err(|error| self.failed(error))?;
                Ok(Reply::WriteConflict { key, newest: newest.map_or(TxnId(0), |version| version.id) })
            }
        }
    }

    /// The ID of the rows that an attempt has written in place, if there are any.
    pub(super) fn stored_fill_id(&self, record: &RecordKey) -> Result<Option<TxnId>, Error> {
        let stored = self.engine.get(Keyspace::Record, &record::fill_key(record))?;
        stored.filter(|_| !planted("fill-id-unloaded")).map(|stored| mvcc::newest_id(&stored)).transpose()
    }

    /// Releases some blocks of a decided attempt, after undoing their rows if it aborted. Returns whether none is left.
    pub(super) async fn release_next(
        self: &Arc<Self>,
        generation: u64,
        record: &RecordKey,
        header: &Header,
    ) -> Result<bool, Halt> {
        let (undone, blocks, all, last) = {
            let state = self.state.lock();
            let Some(holder) = state.intents.get(record) else { return Ok(true) };
            let undone = holder.aborted_id();
            let blocks = state.intents.next_blocks(record, if undone.is_some() { 1 } else { RELEASED });
            let all = blocks.len() == holder.keys.blocks().len();
            (undone, blocks, all, all && holder.keys.single().next().is_none())
        };
        let mut batch = EntryBatch::default();
        for block in &blocks {
            if let Some(id) = undone {
                self.undo(generation, block, id).await?;
            }
            batch.delete(Keyspace::Lock, block.first_key().to_vec());
        }
        if all {
            batch.delete(Keyspace::Record, record::fill_key(record));
        }
        if last {
            self.leave_participants(&mut batch, record, header).map_err(|error| self.failed(error))?;
        }
        let record = record.clone();
        let entry = Entry::new(generation, batch);
        self.propose(entry, move |state| if last { state.resolved(&record) } else { state.released(&record, &blocks) })
            .await?;
        Ok(last)
    }

    /// Restores the versions that those at `id` replaced. Nothing else writes these keys while they are reserved.
    async fn undo(self: &Arc<Self>, generation: u64, keys: &Block, id: TxnId) -> Result<(), Halt> {
        let mut done = 0;
        while done < keys.count() {
            let mut batch = EntryBatch::default();
            done = batch.undo(self.engine.view().as_ref(), keys, done, id).map_err(|error| self.failed(error))?;
            if !batch.ops.is_empty() {
                self.propose(Entry::new(generation, batch), |_| {}).await?;
            }
        }
        Ok(())
    }
}
