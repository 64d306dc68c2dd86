//! Writing batches, and when a memtable has taken enough.
//!
//! ```text
//!   batch 21    begun = 21 ─► what is recalled of its keys ─► its writes into the memtable ─► visible = 21
//!   readers     see batch 20 ........................................................... │ see batch 21
//! ```
//! Memtables are sealed between two batches only, under the writer's lock, so a flush holds whole batches of all keyspaces.

use super::{Duty, LsmEngine, Memtable};
use crate::engine::{Op, check_keys, check_lengths};
use crate::sorted::Block;
use crate::{Error, Keyspace};
use bytes::Bytes;
use parking_lot::MutexGuard;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Tables of level 0 in a keyspace from which on the writer gives way to compactions.
pub(super) const DEEP: usize = 8;
/// What a write costs in the log beside its key and value, in bytes.
const OVERHEAD: u64 = 32;

/// What the writer knows from batch to batch.
#[derive(Default)]
pub(super) struct Writer {
    /// Batches that open views end with, as of the current batch.
    views: Vec<u64>,
    /// What the last batch deleted, if the memtable that it went to is still active.
    deleted: Vec<(Keyspace, Bytes)>,
    /// Bytes that compactions have to merge before the next batch.
    owed: u64,
    /// Of what compactions have merged, the part that was counted.
    merged: u64,
    /// What was visible when the durable state was last asked for.
    asked: u64,
}

impl LsmEngine {
    pub(super) fn write_batch(&self, blocks: &[(Keyspace, Block)], ops: Vec<Op>) -> Result<(), Error> {
        check_keys(&ops)?;
        check_lengths(blocks.iter().flat_map(|(_, block)| block.keys().map(<[u8]>::len)))?;
        let mut writer = self.writer.lock();
        self.check_alive()?;
        if ops.is_empty() && blocks.is_empty() {
            return Ok(());
        }
        let bytes = ops.iter().map(bytes_of).chain(blocks.iter().map(|(_, block)| block.bytes().len() as u64)).sum();
        self.make_room(&mut writer, bytes)?;
        self.apply(&mut writer, blocks, ops, bytes);
        Ok(())
    }

    fn apply(&self, writer: &mut Writer, blocks: &[(Keyspace, Block)], ops: Vec<Op>, bytes: u64) {
        let active = self.layers().active.clone();
        self.views.list(&mut writer.views);
        self.forget_deleted(writer);
        let batch = self.visible.load(Ordering::Relaxed) + 1;
        self.begun.store(batch, Ordering::Release);
        self.recall.begin_batch(&ops, batch);
        active.begin(batch, bytes);
        for (keyspace, block) in blocks {
            if *keyspace == Keyspace::Data {
                self.recall.forget(block.keys());
            }
            active.write_block(*keyspace, block, batch, &writer.views);
        }
        for op in ops {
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
    }

    /// A deletion says that older state of the key does not count. Where there is none it is forgotten as soon as no reader sees
    /// what was deleted: intents come and go without a trace.
    fn forget_deleted(&self, writer: &mut Writer) {
        let batch = self.visible.load(Ordering::Relaxed);
        let layers = self.layers();
        let is_seen = writer.views.first().is_some_and(|oldest| *oldest < batch);
        for (keyspace, key) in writer.deleted.drain(..).filter(|_| !is_seen) {
            let sealed_knows = layers.sealed.as_ref().is_some_and(|sealed| sealed.knows(keyspace, &key));
            if !sealed_knows && layers.tables.lacks(keyspace, &key) {
                layers.active.forget(keyspace, &key, batch);
            }
        }
    }

    /// Waits as long as flushes or compactions are behind, and seals the memtable when it is full.
    fn make_room(&self, writer: &mut Writer, bytes: u64) -> Result<(), Error> {
        let written = self.layers().active.written();
        if !self.pace.await_flush(written, self.sizes.memtable) {
            self.flush()?;
        }
        self.check_alive()?;
        if written >= self.sizes.memtable {
            self.seal(writer);
            if !self.pace.has(Duty::Compact) {
                while self.compact()? {}
            }
        }
        self.give_way(writer, bytes)
    }

    fn give_way(&self, writer: &mut Writer, bytes: u64) -> Result<(), Error> {
        let depth = self.layers().tables.depth();
        writer.owed = if depth < DEEP { 0 } else { writer.owed + bytes * (depth - DEEP + 1) as u64 };
        while writer.owed >= self.sizes.step {
            let Some(merged) = self.pace.await_merge(&mut writer.merged) else {
                writer.owed = 0;
                return self.compact().map(|_| ());
            };
            writer.owed = writer.owed.saturating_sub(merged);
            self.check_alive()?;
        }
        Ok(())
    }

    /// Begins a new memtable. Nothing is sealed at the moment.
    fn seal(&self, writer: &mut Writer) {
        writer.deleted.clear();
        let written = self.layers().active.written();
        let next = Arc::new(Memtable::new(self.sizes.memtable));
        self.change(|layers| {
            assert!(layers.sealed.is_none(), "a memtable is sealed only after the one before it was flushed");
            layers.sealed = Some(std::mem::replace(&mut layers.active, next));
            self.pace.sealed(written);
        });
    }

    /// Brings everything that was written before the call into tables, while other threads go on writing. Returns the number of an
    /// empty batch that lies between all tables and all memtables, as long as the guard keeps further flushes away.
    pub(super) fn flush_beside_writer(&self) -> Result<(u64, MutexGuard<'_, ()>), Error> {
        self.flush()?;
        let mut writer = self.writer.lock();
        let flushing = self.flushing.lock();
        // Rarely has work: only if another memtable was sealed since the first line.
        self.flush_sealed(&flushing)?;
        if self.layers().active.newest() > 0 {
            self.seal(&mut writer);
        }
        let batch = self.empty_batch(&mut writer);
        drop(writer);
        self.flush_sealed(&flushing)?;
        Ok((batch, flushing))
    }

    /// Uses up the number of a batch. What was read before it is not put into the cache of values any more.
    pub(super) fn empty_batch(&self, writer: &mut Writer) -> u64 {
        writer.deleted.clear();
        let batch = self.visible.load(Ordering::Relaxed) + 1;
        self.begun.store(batch, Ordering::Release);
        self.visible.store(batch, Ordering::Release);
        batch
    }

    /// Begins to flush what was not durable when this was called last, if that has not happened yet.
    pub(super) fn settle(&self) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        self.check_alive()?;
        let asked = std::mem::replace(&mut writer.asked, self.visible.load(Ordering::Relaxed));
        let layers = self.layers();
        if layers.sealed.is_none() && (1..=asked).contains(&layers.active.oldest()) {
            self.seal(&mut writer);
            if !self.pace.has(Duty::Flush) {
                self.flush()?;
            }
        } else if layers.sealed.is_none() && layers.active.oldest() == 0 {
            // No flush is coming that would remove them.
            self.tables.remove_unused().map_err(|error| self.fail(error))?;
        }
        Ok(())
    }
}

fn bytes_of(op: &Op) -> u64 {
    let bytes = match op {
        Op::Put { key, value, .. } => key.len() + value.len(),
        Op::Delete { key, .. } => key.len(),
    };
    bytes as u64 + OVERHEAD
}
