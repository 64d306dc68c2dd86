//! Writes batches, and seals the memtable when it is full.
//!
//! ```text
//!    batch 21    begun = 21 ─► its writes into the row cache and into the memtable ──────► visible = 21
//!   readers     see batch 20 ........................................................... │ see batch 21
//! ```
//! Memtables are sealed between two batches only, under the writer's lock, so a flush holds whole batches of all keyspaces.

use super::{EngineTask, LsmEngine, Memtable};
use crate::engine::dead_spans::DeadSpanEditor;
use crate::engine::{Op, check_keys, check_lengths};
use crate::sorted::{BlockBuilder, SortedBlock};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use parking_lot::MutexGuard;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// With this many tables in level 0 of a keyspace, the writer is throttled in favour of compactions.
pub(super) const L0_THROTTLE_TRIGGER: usize = 8;
/// The bytes that a write takes in the log besides its key and value.
const LOG_WRITE_OVERHEAD_BYTES: u64 = 32;
/// The most bytes that are copied into a block. Rows so wide cost little in the skip list.
const MAX_SORTED_BLOCK_BYTES: usize = 8 << 20;

/// The writer's state between batches.
#[derive(Default)]
pub(super) struct WriterState {
    /// Batches that open views end with, as of the current batch.
    views: Vec<u64>,
    /// The keys that the last batch deleted, if its memtable is still active.
    deleted: Vec<(Keyspace, Bytes)>,
    /// Bytes that compactions have to read before the next batch.
    owed: u64,
    /// The compacted bytes that the writer has already counted.
    compacted: u64,
    /// The visible batch when the durable state was last asked for.
    asked: u64,
}

impl LsmEngine {
    pub(super) fn write_batch(&self, blocks: &[(Keyspace, SortedBlock)], mut ops: Vec<Op>) -> Result<(), Error> {
        check_keys(&ops)?;
        check_lengths(blocks.iter().flat_map(|(_, block)| block.keys().map(<[u8]>::len)))?;
        let mut writer = self.writer.lock();
        self.check_not_failed()?;
        if ops.is_empty() && blocks.is_empty() {
            return Ok(());
        }
        let bytes = ops.iter().map(bytes_of).chain(blocks.iter().map(|(_, block)| block.bytes().len() as u64)).sum();
        self.make_room(&mut writer, bytes)?;
        if blocks.is_empty() && ops.len() >= self.sizes.block_keys {
            let runs = [Keyspace::Data, Keyspace::History].map(|keyspace| self.take_sorted_block(keyspace, &mut ops));
            self.apply(&mut writer, &Vec::from_iter(runs.into_iter().flatten()), ops, bytes);
        } else {
            self.apply(&mut writer, blocks, ops, bytes);
        }
        Ok(())
    }

    /// Takes the writes of a keyspace out of `ops` as a block, if they are many ascending puts. They must overlap no other block:
    /// rows that are rewritten again and again would make every lookup search more blocks.
    fn take_sorted_block(&self, keyspace: Keyspace, ops: &mut Vec<Op>) -> Option<(Keyspace, SortedBlock)> {
        let (mut pairs, mut bytes) = (Vec::<(&[u8], &[u8])>::new(), 0);
        for op in ops.iter().filter(|op| keyspace_of(op) == keyspace) {
            let Op::Put { key, value, .. } = op else { return None };
            if pairs.last().is_some_and(|(last, _)| **last >= **key) {
                return None;
            }
            pairs.push((key, value));
            bytes += key.len() + value.len();
        }
        let span = Span::new(pairs.first()?.0, Span::point(pairs.last()?.0).end);
        let is_too_large = bytes > MAX_SORTED_BLOCK_BYTES;
        if pairs.len() < self.sizes.block_keys || is_too_large || self.layers().active.has_block_in(keyspace, &span) {
            return None;
        }
        let mut block = BlockBuilder::with_capacity(pairs.len(), bytes);
        pairs.into_iter().for_each(|(key, value)| block.push(key, &[value]));
        let block = block.finish()?;
        ops.retain(|op| keyspace_of(op) != keyspace);
        Some((keyspace, block))
    }

    fn apply(&self, writer: &mut WriterState, blocks: &[(Keyspace, SortedBlock)], ops: Vec<Op>, bytes: u64) {
        let mut editor = DeadSpanEditor::new(self);
        editor.before_ops(&ops);
        let active = self.layers().active.clone();
        self.views.list(&mut writer.views);
        self.drop_needless_deletions(writer);
        let batch = self.visible.load(Ordering::Relaxed) + 1;
        self.begun.store(batch, Ordering::Release);
        self.recall.begin_batch();
        active.begin_batch(batch, bytes);
        for (keyspace, block) in blocks {
            if *keyspace == Keyspace::Data {
                for (key, value) in block.pairs() {
                    self.recall.update(key, Some(value), batch);
                    editor.before_ascending_write(key, value);
                }
            }
            active.write_block(*keyspace, block, batch, &writer.views);
        }
        for op in ops {
            self.recall.apply(&op, batch);
            let (keyspace, key, value) = match op {
                Op::Put { keyspace, key, value } => (keyspace, key, Some(Bytes::from(value))),
                Op::Delete { keyspace, key } => (keyspace, key, None),
            };
            let is_deleted = value.is_none();
            active.write(keyspace, &key, value, batch, &writer.views);
            if is_deleted {
                writer.deleted.push((keyspace, key.into()));
            }
        }
        self.visible.store(batch, Ordering::Release);
        editor.finish();
    }

    /// Drops the last batch's deletions that hide no older state, once no reader sees the deleted values. So
    /// short-lived intents leave no tombstones.
    fn drop_needless_deletions(&self, writer: &mut WriterState) {
        let batch = self.visible.load(Ordering::Relaxed);
        let layers = self.layers();
        let is_seen = writer.views.first().is_some_and(|oldest| *oldest < batch);
        for (keyspace, key) in writer.deleted.drain(..).filter(|_| !is_seen) {
            let sealed_knows = layers.sealed.as_ref().is_some_and(|sealed| sealed.has_entry(keyspace, &key));
            if !sealed_knows && layers.tables.is_known_absent(keyspace, &key) {
                layers.active.drop_deletion(keyspace, &key, batch);
            }
        }
    }

    /// Waits as long as flushes or compactions are behind, and seals the memtable when it is full.
    fn make_room(&self, writer: &mut WriterState, bytes: u64) -> Result<(), Error> {
        let load = self.layers().active.load();
        if !self.pace.await_flush(load, self.sizes.memtable) {
            self.flush()?;
        }
        self.check_not_failed()?;
        if load >= self.sizes.memtable {
            self.seal(writer);
            if !self.pace.has_worker(EngineTask::Compact) {
                while self.compact()? {}
            }
            // Writes that cannot be refused, such as the undoing of a large commit, must not outrun the freeing of
            // space.
            while self.is_nearly_out_of_space() && self.compact()? {}
        }
        self.throttle_for_compaction(writer, bytes)
    }

    fn throttle_for_compaction(&self, writer: &mut WriterState, bytes: u64) -> Result<(), Error> {
        let depth = self.layers().tables.max_l0_tables();
        writer.owed = if depth < L0_THROTTLE_TRIGGER {
            0
        } else {
            writer.owed + bytes * (depth - L0_THROTTLE_TRIGGER + 1) as u64
        };
        while writer.owed >= self.sizes.step {
            let Some(compacted) = self.pace.await_compaction(&mut writer.compacted) else {
                writer.owed = 0;
                return self.compact().map(|_| ());
            };
            writer.owed = writer.owed.saturating_sub(compacted);
            self.check_not_failed()?;
        }
        Ok(())
    }

    /// Seals the active memtable and begins a new one. No other memtable may be sealed.
    fn seal(&self, writer: &mut WriterState) {
        writer.deleted.clear();
        let written = self.layers().active.written_bytes();
        self.layers().active.set_sealed_at(self.dead_spans.clock());
        let next = Arc::new(Memtable::new(self.sizes.memtable));
        self.update_layers(|layers| {
            assert!(layers.sealed.is_none(), "a memtable is sealed only after the one before it was flushed");
            layers.sealed = Some(std::mem::replace(&mut layers.active, next));
            self.pace.on_memtable_sealed(written);
        });
    }

    /// Flushes all earlier writes into tables while other threads keep writing. Returns the number of an empty batch
    /// that separates all tables from all memtables for as long as the guard blocks further flushes.
    pub(super) fn flush_concurrently(&self, may_divide: bool) -> Result<(u64, MutexGuard<'_, ()>), Error> {
        self.flush()?;
        let mut writer = self.writer.lock();
        let flushing = self.flushing.lock();
        // Rarely has work: only if another memtable was sealed since the first line.
        self.flush_sealed(&flushing, may_divide)?;
        if self.layers().active.newest_batch() > 0 {
            self.seal(&mut writer);
        }
        let batch = self.empty_batch(&mut writer);
        drop(writer);
        self.flush_sealed(&flushing, may_divide)?;
        Ok((batch, flushing))
    }

    /// Consumes a batch number, so that values read before it are no longer put into the cache of values.
    pub(super) fn empty_batch(&self, writer: &mut WriterState) -> u64 {
        writer.deleted.clear();
        let batch = self.visible.load(Ordering::Relaxed) + 1;
        self.begun.store(batch, Ordering::Release);
        self.visible.store(batch, Ordering::Release);
        batch
    }

    /// Starts a flush if writes that were already visible at the previous call are still only in the active memtable.
    pub(super) fn flush_aged_writes(&self) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        self.check_not_failed()?;
        let asked = std::mem::replace(&mut writer.asked, self.visible.load(Ordering::Relaxed));
        let layers = self.layers();
        if layers.sealed.is_none() && (1..=asked).contains(&layers.active.oldest_batch()) {
            // This flush can wait, and one that fails would stop the engine.
            if self.available_bytes() < layers.unflushed_bytes() {
                return self.tables.remove_unused().map_err(|error| self.fail(error));
            }
            self.seal(&mut writer);
            if !self.pace.has_worker(EngineTask::Flush) {
                self.flush()?;
            }
        } else if layers.sealed.is_none() && layers.active.oldest_batch() == 0 {
            // No flush is coming that would remove the unused files.
            self.tables.remove_unused().map_err(|error| self.fail(error))?;
        }
        Ok(())
    }
}

fn keyspace_of((Op::Put { keyspace, .. } | Op::Delete { keyspace, .. }): &Op) -> Keyspace {
    *keyspace
}

fn bytes_of(op: &Op) -> u64 {
    let bytes = match op {
        Op::Put { key, value, .. } => key.len() + value.len(),
        Op::Delete { key, .. } => key.len(),
    };
    bytes as u64 + LOG_WRITE_OVERHEAD_BYTES
}
