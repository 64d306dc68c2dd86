//! The local engine: ordered maps on one disk (or in memory), written in atomic batches.
//!
//! A batch is visible to readers as a whole and survives a crash as a whole, but it need not be durable: the Raft log is the
//! redo log. After a crash the engine shows some prefix of the batches that were written, at least what
//! [`Engine::settled`] had shown and what was there at the last [`Engine::persist`]; the range layer replays the rest from the
//! log.
//!
//! | implementation | for |
//! |---|---|
//! | `lsm/` | directories of format 2 |
//! | `disk.rs` | directories of format 1: fjall |
//! | `memory.rs` | nodes without a directory, tests, simulation |
//!
//! `copy.rs` copies one engine into another, for directories of format 1. `sample.rs` estimates the size of a span.
//! `lookup.rs` reads many ascending keys. `cursor.rs` has cursors for long scans and for many ascending spans.
//! `damage.rs` describes damaged tables, and `injected_damage.rs` simulates them for the engine in memory.
//! `dead_spans/` lets scans seek over deleted keys. `segment/` caches decoded columns for long scans.
//!
//! Readers see the newest batches; a scan sees the state of the moment when it began. Reads never block on writes.
//!
//! Invariant: the engine never knows what a key means.

use crate::sorted::SortedBlock;
use crate::{Error, Keyspace, Span};
use bytes::Bytes;

mod copy;
mod cursor;
mod damage;
mod dead_spans;
mod format1;
mod injected_damage;
mod lookup;
mod lsm;
mod memory;
mod misses;
mod row_cache;
mod sample;
mod segment;
#[cfg(test)]
mod tests;
pub(crate) use copy::copy;
pub use cursor::{PairCursor, Run, RunKinds, SpanCursor};
pub(crate) use damage::subtract_span;
pub use damage::{ScrubProgress, TableDamage};
pub use format1::{DiskEngine, EngineSettings};
pub use lookup::{KeyCursor, SortedLookup};
pub use lsm::LsmEngine;
pub use memory::MemoryEngine;
pub use sample::KeySample;
pub use segment::Segment;

/// One write of a batch.
#[derive(Clone, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum Op {
    /// Sets `key` to `value`.
    Put {
        /// The keyspace to write to.
        keyspace: Keyspace,
        /// The engine key.
        key: Vec<u8>,
        /// The new value.
        value: Vec<u8>,
    },
    /// Removes `key`; nothing happens if it is absent.
    Delete {
        /// The keyspace to delete from.
        keyspace: Keyspace,
        /// The engine key.
        key: Vec<u8>,
    },
}

/// A key with its value.
pub type Pair = (Bytes, Bytes);

/// An iterator over pairs in key order (or descending order).
pub type Pairs<'a> = Box<dyn Iterator<Item = Result<Pair, Error>> + Send + 'a>;

/// Batches of writes that are produced lazily.
pub type Batches<'a> = &'a mut dyn Iterator<Item = Result<Vec<Op>, Error>>;

/// Background work of an engine that waits for the disk, and so gets its own thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EngineTask {
    /// Writing memtables to disk. It is short, and the writer may wait for it.
    Flush,
    /// Compacting tables on disk, which takes long.
    Compact,
}

/// The bytes that an engine holds in memory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EngineMemory {
    /// Cached values, blocks and columns, dead spans, and the filters and indexes of tables.
    pub cache: u64,
    /// Writes that are in no table yet. For an engine without a disk that is all of its data.
    pub memtables: u64,
}

/// The blocks that lookups and scans have needed since an engine was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BlockLoadCounts {
    /// Those that were read from a file.
    pub read: u64,
    /// Those that were in the cache.
    pub cached: u64,
}

/// Maximum keys that one batch of [`Engine::discard`] deletes.
const MAX_KEYS_PER_DISCARD_BATCH: usize = 4096;
/// Longest key that an engine on disk stores.
const MAX_KEY_BYTES: usize = u16::MAX as usize;

/// Refuses keys that an engine on disk cannot store.
fn check_keys(ops: &[Op]) -> Result<(), Error> {
    check_lengths(ops.iter().map(|(Op::Put { key, .. } | Op::Delete { key, .. })| key.len()))
}

fn check_lengths(mut keys: impl Iterator<Item = usize>) -> Result<(), Error> {
    let Some(bytes) = keys.find(|bytes| !(1..=MAX_KEY_BYTES).contains(bytes)) else {
        return Ok(());
    };
    let source = std::io::Error::new(std::io::ErrorKind::InvalidInput, "keys have 1 to 65535 bytes");
    Err(Error::io(format!("writing a key of {bytes} bytes"), source))
}

/// [`Engine::discard`] by batches of deletions.
///
/// # Errors
/// Any error of the engine.
pub fn discard_by_keys(engine: &(impl Engine + ?Sized), keyspace: Keyspace, span: &Span) -> Result<(), Error> {
    let mut rest = span.clone();
    loop {
        let keys = engine.scan(keyspace, &rest).take(MAX_KEYS_PER_DISCARD_BATCH).map(|pair| Ok(pair?.0.to_vec()));
        let keys = keys.collect::<Result<Vec<Vec<u8>>, Error>>()?;
        let Some(last) = keys.last() else { return Ok(()) };
        rest.start = Span::point(last).end;
        engine.write(keys.into_iter().map(|key| Op::Delete { keyspace, key }).collect())?;
    }
}

/// The ordered maps of one store. Shared by all readers; written by the apply thread, and by the store's background
/// thread in spans that the apply thread does not touch.
pub trait Engine: Send + Sync + std::fmt::Debug + 'static {
    /// The value of `key`, if present.
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error>;

    /// The value of a key of [`Keyspace::Data`], or that it is absent, if the engine knows that without a search.
    fn cached(&self, _key: &[u8]) -> Option<Option<Bytes>> {
        None
    }

    /// Notes that a key was not [cached](Engine::cached), and returns whether that has happened recently. Such a key is worth an
    /// [`Engine::get`], which caches it.
    fn note_cache_miss(&self, _key: &[u8]) -> bool {
        false
    }

    /// The pairs of `span`, ascending, as of now.
    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a>;

    /// The pairs of `span`, descending, as of now.
    fn scan_reverse<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a>;

    /// A scan of [`Keyspace::Data`] that may leave out tombstones with IDs below `needed_from`. A long run of them costs one seek.
    fn scan_live<'a>(&'a self, span: &Span, reverse: bool, _needed_from: u64) -> Pairs<'a> {
        if reverse { self.scan_reverse(Keyspace::Data, span) } else { self.scan(Keyspace::Data, span) }
    }

    /// The pairs of an ascending [`Engine::scan_live`], borrowed and in runs, for long scans.
    fn cursor<'a>(&'a self, span: &Span, needed_from: u64) -> Box<dyn PairCursor + 'a> {
        Box::new(cursor::LendingCursor::new(self.scan_live(span, false, needed_from)))
    }

    /// [`Engine::scan_live`] for many ascending spans within `bounds`. A span costs no search from the top.
    fn span_cursor<'a>(&'a self, _bounds: &Span, needed_from: u64) -> Box<dyn SpanCursor + 'a> {
        Box::new(cursor::RescanningCursor { engine: self, needed_from, pairs: None })
    }

    /// A read view: later batches do not show in it. Source of snapshots.
    fn view(&self) -> Box<dyn EngineView>;

    /// Applies all writes at once: visible together, surviving a crash together. Not yet durable.
    fn write(&self, ops: Vec<Op>) -> Result<(), Error>;

    /// As [`Engine::write`], with blocks of pairs to put. No key of a block is written twice in the batch.
    fn write_blocks(&self, blocks: Vec<(Keyspace, SortedBlock)>, mut ops: Vec<Op>) -> Result<(), Error> {
        for (keyspace, block) in blocks {
            ops.extend(block.pairs().map(|(key, value)| Op::Put { keyspace, key: key.into(), value: value.into() }));
        }
        self.write(ops)
    }

    /// Makes every batch written so far durable.
    fn persist(&self) -> Result<(), Error>;

    /// The durable state: no later crash leaves an older one. Only the entries that it holds may be cut from the redo
    /// log. It may lag behind the newest state; each call starts flushing whatever the previous call found not durable.
    fn settled(&self) -> Result<Box<dyn EngineView>, Error>;

    /// Removes all keys of `span`, which must not be written meanwhile. Not atomic: a crash may leave a part of them.
    /// It also works on a damaged table.
    fn discard(&self, keyspace: Keyspace, span: &Span) -> Result<(), Error> {
        discard_by_keys(self, keyspace, span)
    }

    /// Bulk-loads new keys, keyspace by keyspace and ascending, into spans that are empty and are not written
    /// meanwhile. Not atomic: a crash may leave a part of them.
    fn ingest(&self, batches: Batches<'_>) -> Result<(), Error> {
        for batch in batches {
            self.write(batch?)?;
        }
        Ok(())
    }

    /// Whether [`Engine::serve`] has any work, and so needs threads.
    fn has_duties(&self) -> bool {
        false
    }

    /// Does the engine's own work of one kind on this thread until [`Engine::end_service`]. Without a background worker,
    /// the engine does this work during writes.
    fn serve(&self, _duty: EngineTask) {}

    /// Lets the threads in [`Engine::serve`] return soon.
    fn end_service(&self) {}

    /// Waits for the writes under way, refuses further ones, and unlocks the files, even if readers hold the engine.
    fn close(&self) {}

    /// Keeps the newest writes and the cached values in memory, until the result is dropped. It keeps no file open.
    fn keep_memory(&self) -> Option<Box<dyn Send>> {
        None
    }

    /// Weighted keys of `span`, in no particular order. Overwritten values may count until they are compacted, and a damaged
    /// table may be left out.
    fn sample(&self, keyspace: Keyspace, span: &Span) -> Result<Vec<KeySample>, Error> {
        let readable = self.scan(keyspace, span).take_while(|pair| !matches!(pair, Err(Error::DamagedTable(_))));
        sample::sample_by_scan(Box::new(readable))
    }

    /// Whether [`Engine::sample`] reads no data, so that a query may ask it.
    fn samples_cheaply(&self) -> bool {
        false
    }

    /// Whether the next write may have to wait for flushes or compactions.
    fn is_behind(&self) -> bool {
        false
    }

    /// Whether the next flush would free much disk space. Two calls of [`Engine::settled`] trigger one.
    fn has_garbage(&self) -> bool {
        false
    }

    /// Bytes of writes that a flush has yet to put on the disk.
    fn unflushed_bytes(&self) -> u64 {
        0
    }

    /// Sets whether the engine should free disk space even where that is much work for little. Each call also lets it
    /// try the compactions again for which it had no room.
    fn set_short_of_space(&self, _is_short: bool) {}

    /// The tables that were found damaged and are still in use. Cheap while there are none.
    fn damage(&self) -> Vec<TableDamage> {
        Vec::new()
    }

    /// Starts a new check of all tables; `now` is in microseconds since 1970.
    fn begin_scrub(&self, _now: u64) {}

    /// Checks the next few megabytes, if a scrub is running; returns the bytes that were read. Damage is not returned
    /// as an error, but listed in [`Engine::damage`].
    fn scrub(&self) -> Result<u64, Error> {
        Ok(0)
    }

    /// The progress of the latest scrub, begun by this process or an earlier one.
    fn scrub_progress(&self) -> ScrubProgress {
        ScrubProgress::default()
    }

    /// An estimate of the memory that the engine holds.
    fn memory(&self) -> EngineMemory {
        EngineMemory::default()
    }

    /// The blocks that the engine has loaded; none if it keeps no tables.
    fn block_loads(&self) -> BlockLoadCounts {
        BlockLoadCounts::default()
    }

    /// Approximate bytes held on disk or in memory, for status displays.
    fn size(&self) -> u64;
}

/// A read view of an [`Engine`].
pub trait EngineView: Send + Sync {
    /// The value of `key` in the view.
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error>;
    /// The pairs of `span` in the view, ascending.
    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a>;

    /// A cursor for keys of `span` in the view, if the engine has a cheaper way to them than [`EngineView::get`].
    fn key_cursor(&self, _keyspace: Keyspace, _span: &Span) -> Option<Box<dyn KeyCursor>> {
        None
    }

    /// Pairs of [`Keyspace::Data`] in `span`, ascending, among them all whose value begins with a number (8, BE) above `id`. The
    /// others may be left out, or be overwritten ones.
    fn scan_newer<'a>(&'a self, span: &Span, _id: u64) -> Pairs<'a> {
        self.scan(Keyspace::Data, span)
    }
}
