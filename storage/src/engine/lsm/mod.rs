//! The engine of format 2: sorted tables and memtables under one version, without a journal.
//!
//! ```text
//!   write ─► active memtable ─► sealed memtable ─► one table per keyspace ─► an edit of the manifest
//!              up to 64 MiB       flush                                        one fsync: now it is durable
//!   tables ─► levels 1 .. 6       compaction, a few tables at a time
//! ```
//! The Raft log is the redo log. A crash leaves the tables of the newest edit: the state after one batch, of all keyspaces
//! together, with the applied positions that belong to it. [`Engine::settled`] shows it: only what it holds may be cut from
//! the log.
//!
//! | file | what it does |
//! |---|---|
//! | `write.rs` | batches, and when a memtable is sealed |
//! | `memtable.rs` | the newest writes; forgets what was overwritten |
//! | `blocks.rs` | sorted blocks that a memtable keeps intact |
//! | `views.rs` | which views are open, so that the memtable keeps what they see |
//! | `layers.rs`, `read_view.rs` | the memtables and tables of one moment, and reads through such a view |
//! | `scan.rs` | merges memtables and tables for a span |
//! | `cursor.rs` | merges them for ascending scans of Data, with values that stay in their blocks |
//! | `run_cursor.rs`, `runs.rs` | lend many rows at once, from a block or from a cached segment |
//! | `key_cursor.rs` | looks up many ascending keys |
//! | `dead_spans.rs` | stores the spans of deleted keys, and scans past them |
//! | `sample.rs` | estimates the size of a span without reading it |
//! | `flush.rs` | flushes memtables, ingests sorted runs, discards whole spans |
//! | `choose.rs`, `compact.rs` | which tables to compact, and the compaction |
//! | `space.rs` | compacts in steps, or not at all, where the disk has little room |
//! | `table/` | table files: writing them, and lookups and cursors in one |
//! | `inventory.rs`, `manifest.rs` | which tables there are, as data and on disk |
//! | `version.rs` | the open tables of one moment, for readers |
//! | `newest.rs` | the greatest version ID in each table, as a hint |
//! | `damage.rs`, `scrub.rs` | which tables are damaged, and the search for more |
//! | `pace.rs` | throttles the writer with short waits instead of long stalls |
//! | `files.rs` | the file operations, at which tests inject failures |
//!
//! Every batch has a number, and `visible` is that of the newest complete batch; readers see nothing beyond it. A
//! reader takes the current [`Layers`], which are replaced but never changed when memtables and tables are exchanged.
//! So no reader waits for a flush, a compaction or an fsync.
//!
//! Locks, in the order in which they are taken: `writer`, `flushing` or `compacting`, the editor of dead spans, `book`, `layers`, `pace`.
//!
//! Invariant: `pace` learns of a sealed or flushed memtable while `layers` is locked, so the two never disagree.
//! Invariant: after a failure to write, nothing more is written, and no file is removed.
//! Invariant: opening changes no file of an existing engine but its lock.

mod blocks;
mod choose;
mod compact;
mod cursor;
mod damage;
mod dead_spans;
mod files;
mod flush;
mod inventory;
mod key_cursor;
mod layers;
mod manifest;
mod memtable;
mod newest;
mod pace;
mod read_view;
mod run_cursor;
mod runs;
mod sample;
mod scan;
mod scrub;
mod space;
mod table;
#[cfg(test)]
mod tests;
mod version;
mod views;
mod write;

use self::cursor::SeekingCursor;
use self::dead_spans::DescendingLiveScan;
use self::files::{DiskFiles, FileOperations};
use self::inventory::{InventoryEdit, TableInventory};
use self::layers::Layers;
use self::manifest::Manifest;
use self::memtable::{LookupResult, Memtable};
use self::pace::WriteThrottle;
use self::read_view::LsmView;
use self::run_cursor::RunCursor;
use self::scan::SpanScan;
use self::scrub::ScrubState;
use self::space::SpaceState;
use self::table::{NewTable, Table, TableDirectory, is_damage};
use self::version::{LiveTable, Version};
use self::views::{OpenView, OpenViews};
use self::write::WriterState;
use super::dead_spans::DeadSpans;
use super::misses::RecentMisses;
use super::row_cache::RowCache;
use super::segment::{SegmentCache, SegmentOrigin};
use super::{
    Batches, Engine, EngineSettings, EngineTask, EngineView, KeySample, Op, PairCursor, Pairs, ScrubProgress,
    TableDamage,
};
use crate::directory::{lock, sync_dir};
use crate::sorted::SortedBlock;
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use crossbeam_utils::CachePadded;
use crossbeam_utils::sync::ShardedLock;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError};

const MANIFEST: &str = "manifest";
/// The level of a new table until it is installed, when the other tables determine its real level.
const UNASSIGNED_LEVEL: u8 = u8::MAX;
/// One missed key is remembered for so many bytes of the cache. Longer sweeps overwrite their own notes, and so stay out of it.
const CACHE_BYTES_PER_MISSED_KEY: u64 = 2 << 10;
const MAX_MISSED_KEYS: u64 = 1 << 20;

/// Thresholds in bytes. They affect when work happens, never the results of reads; tests make them small.
#[derive(Clone, Copy, Debug)]
struct SizeThresholds {
    /// The [load](Memtable::load) at which a memtable is sealed.
    memtable: u64,
    /// Bytes of keys and values after which the next table of a series begins.
    table: u64,
    /// Bytes of keys and values after which write-back is started and progress is reported.
    step: u64,
    /// Bytes of a table's file in which the blocks of one segment begin.
    segment: u64,
    /// A smaller table is never flushed straight into the last level. In a smaller keyspace, a key's absence is looked up
    /// rather than estimated.
    small: u64,
    /// A level with a smaller target is never used.
    level: u64,
    /// The number of keys (not bytes) from which a span is discarded by an edit rather than key by key.
    many_keys: usize,
    /// The number of keys (not bytes) from which the ascending puts of a batch are kept as a block.
    block_keys: usize,
    /// The number of entries (not bytes) in the shortest dead span.
    dead_entries: u64,
}

impl SizeThresholds {
    fn of(settings: &EngineSettings) -> SizeThresholds {
        SizeThresholds {
            memtable: settings.memtable_bytes,
            table: settings.table_bytes,
            step: 1 << 20,
            segment: (settings.table_bytes / 16).clamp(1, 64 << 10),
            small: settings.table_bytes / 8,
            level: settings.table_bytes,
            many_keys: 4096,
            block_keys: 512,
            dead_entries: 16,
        }
    }
}

/// An [`Engine`] on disk, of format 2.
pub struct LsmEngine {
    path: PathBuf,
    sizes: SizeThresholds,
    /// The current layers. Locked only to copy or exchange the pointer.
    layers: ShardedLock<Arc<Layers>>,
    /// The newest batch that readers see.
    visible: CachePadded<AtomicU64>,
    /// The newest batch of which anything may be in the active memtable.
    begun: CachePadded<AtomicU64>,
    views: Arc<OpenViews>,
    /// A cache of the newest values of the data keyspace.
    recall: Arc<RowCache>,
    /// The keys that requests for many, or long series of reads, have recently missed in it.
    missed_keys: RecentMisses,
    segments: Arc<SegmentCache>,
    dead_spans: DeadSpans,
    /// Held for one batch.
    writer: Mutex<WriterState>,
    /// Held for one flush, and from there to the edit of an ingest: the order of level 0 depends on it.
    flushing: Mutex<()>,
    /// Held for one compaction.
    compacting: Mutex<()>,
    /// Held while an edit becomes durable.
    book: Mutex<TableSet>,
    tables: Arc<TableDirectory>,
    pace: WriteThrottle,
    scrub: ScrubState,
    space: SpaceState,
    failure: OnceLock<Error>,
    /// Locked until the engine is closed or dropped. Held for a moment, by [`Engine::close`].
    lock: Mutex<Option<File>>,
}

/// The inventory of tables, and the manifest that records it.
struct TableSet {
    manifest: Manifest,
    inventory: TableInventory,
    open: BTreeMap<u64, Arc<Table>>,
    /// The keyspace that is being compacted: the result may cover any key between its inputs.
    compacting_keyspace: Option<Keyspace>,
    /// The tables that could not be opened, with the reasons.
    unopened: BTreeMap<u64, Error>,
}

impl LsmEngine {
    /// Opens the engine in the directory `path`, which is created if it is missing or empty.
    ///
    /// # Errors
    /// [`Error::Locked`] if another engine has it open, [`Error::Damaged`] if files are missing or not as written, [`Error::DiskFull`] or [`Error::Io`] if the disk refuses.
    pub fn open(path: &Path, settings: &EngineSettings) -> Result<LsmEngine, Error> {
        let mut engine = LsmEngine::open_despite_damage(path, settings)?;
        let unopened = engine.book.get_mut().unopened.pop_first();
        unopened.map_or(Ok(engine), |(_, error)| Err(error))
    }

    /// Like [`LsmEngine::open`], for a store whose replicas can be replaced. A table of their data that is missing or
    /// cannot be opened is listed in [`Engine::damage`], and reads that need it fail.
    ///
    /// # Errors
    /// As [`LsmEngine::open`].
    pub fn open_despite_damage(path: &Path, settings: &EngineSettings) -> Result<LsmEngine, Error> {
        LsmEngine::open_on(path, settings.cache_bytes, SizeThresholds::of(settings), Arc::new(DiskFiles))
    }

    fn open_on(
        path: &Path,
        cache_bytes: u64,
        sizes: SizeThresholds,
        files: Arc<dyn FileOperations>,
    ) -> Result<LsmEngine, Error> {
        if !path.exists() {
            std::fs::create_dir(path).map_err(|error| Error::io(format!("creating {}", path.display()), error))?;
            sync_dir(path.parent().unwrap_or(path))?;
        }
        let lock = lock(path)?;
        let tables = Arc::new(TableDirectory::new(path, files.clone(), sizes, cache_bytes / 2)?);
        let book = TableSet::open(&path.join(MANIFEST), &tables, files.clone())?;
        book.load_hints(path);
        let batch = book.inventory.batch;
        let version = Arc::new(Version::new(&book.inventory, &book.open, sizes.small));
        let active = Arc::new(Memtable::new(sizes.memtable));
        let span_bytes = dead_spans::dead_span_budget(cache_bytes);
        let recall = Arc::new(RowCache::new(cache_bytes / 2 - span_bytes));
        Ok(LsmEngine {
            path: path.to_path_buf(),
            sizes,
            layers: ShardedLock::new(Arc::new(Layers { active, sealed: None, tables: version })),
            visible: CachePadded::new(AtomicU64::new(batch)),
            begun: CachePadded::new(AtomicU64::new(batch)),
            views: Arc::default(),
            segments: Arc::new(SegmentCache::borrowing_from(recall.clone())),
            recall,
            missed_keys: RecentMisses::new((cache_bytes / CACHE_BYTES_PER_MISSED_KEY).min(MAX_MISSED_KEYS) as usize),
            dead_spans: DeadSpans::new(sizes.dead_entries, span_bytes, dead_spans::load(path, batch)),
            writer: Mutex::default(),
            flushing: Mutex::default(),
            compacting: Mutex::default(),
            book: Mutex::new(book),
            tables,
            pace: WriteThrottle::default(),
            scrub: ScrubState::open(path),
            space: SpaceState::new(files),
            failure: OnceLock::new(),
            lock: Mutex::new(Some(lock)),
        })
    }

    fn layers(&self) -> Arc<Layers> {
        self.layers.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Publishes new layers to readers.
    fn update_layers(&self, change: impl FnOnce(&mut Layers)) {
        let mut current = self.layers.write().unwrap_or_else(PoisonError::into_inner);
        let mut layers = Layers::clone(&current);
        change(&mut layers);
        let old = std::mem::replace(&mut *current, Arc::new(layers));
        drop(current);
        // Dropped last: a memtable that nothing else holds takes a while to free.
        drop(old);
    }

    /// Makes `edit` durable and publishes its result, atomically with the effect of `change`. Does nothing and returns
    /// `false` if the `inputs` have changed in the inventory, which means that some of their content was discarded.
    fn install(
        &self,
        inputs: &[LiveTable],
        mut edit: InventoryEdit,
        new: Vec<Arc<Table>>,
        change: impl FnOnce(&mut Layers),
    ) -> Result<bool, Error> {
        let mut book = self.book.lock();
        self.check_not_failed()?;
        let is_there = |input: &LiveTable| {
            let record = book.inventory.tables.get(&input.table.id);
            record.is_some_and(|record| Arc::ptr_eq(record, &input.record))
        };
        if !inputs.iter().all(is_there) {
            return Ok(false);
        }
        let version = self.layers().tables.clone();
        for (_, record) in edit.added.iter_mut().filter(|(_, record)| record.level == UNASSIGNED_LEVEL) {
            record.level =
                if book.compacting_keyspace == Some(record.keyspace) { 0 } else { version.choose_level(record) };
        }
        // From here on the manifest may list the new tables, even if the write fails.
        new.iter().for_each(|table| table.set_in_use(true));
        let gone = book.apply_edit(&edit, new).map_err(|error| self.fail(error))?;
        let version = Arc::new(Version::new(&book.inventory, &book.open, self.sizes.small));
        self.update_layers(|layers| {
            layers.tables = version;
            change(layers);
        });
        for table in &gone {
            table.set_in_use(false);
            self.tables.marks.remove(table.id);
        }
        book.store_hints(&self.path);
        self.segments.evict(|origin| match origin {
            SegmentOrigin::Table(id) => !book.open.contains_key(&id),
            SegmentOrigin::Batch(batch) => batch <= book.inventory.batch,
            SegmentOrigin::Versions => false,
        });
        Ok(true)
    }

    /// Fails after an earlier failure: the state of the disk is then unknown, so nothing more may be written.
    fn check_not_failed(&self) -> Result<(), Error> {
        self.failure.get().map_or(Ok(()), |first| Err(first.to_sticky_error()))
    }

    fn fail(&self, error: Error) -> Error {
        if self.failure.set(error.clone()).is_ok() {
            tracing::error!(%error, path = %self.path.display(), "the engine stops writing");
        }
        error
    }

    fn scan_directed(&self, span: &Span, keyspace: Keyspace, reverse: bool) -> Pairs<'_> {
        if span.start >= span.end {
            return Box::new(std::iter::empty());
        }
        // In this order: the view ends with a batch that the layers hold, or with their last.
        let layers = self.layers();
        let view = self.views.open(&self.visible);
        let scan = SpanScan::new(&layers, view.batch, keyspace, span, reverse);
        Box::new(scan.with_view(view))
    }
}

impl TableSet {
    fn open(path: &Path, tables: &Arc<TableDirectory>, files: Arc<dyn FileOperations>) -> Result<TableSet, Error> {
        if !path.exists() {
            if tables.has_unused_files() {
                return Err(Error::Damaged(format!("{} is missing", path.display())));
            }
            let manifest = Manifest::create(path, files)?;
            let (open, unopened) = (BTreeMap::new(), BTreeMap::new());
            return Ok(TableSet {
                manifest,
                inventory: TableInventory::default(),
                open,
                compacting_keyspace: None,
                unopened,
            });
        }
        let (manifest, inventory) = Manifest::open(path, files)?;
        let (mut open, mut unopened) = (BTreeMap::new(), BTreeMap::new());
        for (id, record) in &inventory.tables {
            let table = tables.open(*id, record.keyspace, record.checksum).or_else(|error| {
                let is_lost = matches!(&error, Error::Io { source, .. } if is_damage(source));
                if record.keyspace == Keyspace::Local || !(is_lost || matches!(error, Error::Damaged(_))) {
                    return Err(error);
                }
                tracing::error!(keyspace = record.keyspace.name(), %error, "a table file is damaged");
                unopened.insert(*id, error);
                Ok(tables.unreadable_table(*id, record))
            });
            open.insert(*id, table?);
        }
        let records = inventory.tables.iter().filter(|(id, _)| unopened.contains_key(*id));
        tables.marks.load(&inventory, records.map(|(id, record)| (*id, record.checksum)));
        Ok(TableSet { manifest, inventory, open, compacting_keyspace: None, unopened })
    }

    /// Applies an edit, and returns the tables that are no longer listed.
    fn apply_edit(&mut self, edit: &InventoryEdit, new: Vec<Arc<Table>>) -> Result<Vec<Arc<Table>>, Error> {
        self.inventory.apply(edit)?;
        self.manifest.log_edit(edit, &self.inventory)?;
        self.open.extend(new.into_iter().map(|table| (table.id, table)));
        let named = &self.inventory.tables;
        Ok(self.open.extract_if(.., |id, _| !named.contains_key(id)).map(|(_, table)| table).collect())
    }
}

impl Engine for LsmEngine {
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let recall = (keyspace == Keyspace::Data).then_some(&self.recall);
        loop {
            let batch = self.visible.load(Ordering::Acquire);
            if let Some(known) = recall.and_then(|recall| recall.get(key, batch)) {
                return Ok(known);
            }
            let value = match self.layers().get(keyspace, key, batch)? {
                LookupResult::Overwritten => continue,
                // Finding it again costs less than a copy for the cache.
                LookupResult::InBlock(value) => return Ok(value),
                LookupResult::Value(value) => value,
                LookupResult::Nothing => None,
            };
            if let Some(recall) = recall
                && (value.is_none() || recall.admits_first_miss() || self.note_cache_miss(key))
            {
                recall.fill(key, value.as_ref(), batch, || self.begun.load(Ordering::Acquire) == batch);
            }
            return Ok(value);
        }
    }

    fn cached(&self, key: &[u8]) -> Option<Option<Bytes>> {
        self.recall.get(key, self.visible.load(Ordering::Acquire))
    }

    fn note_cache_miss(&self, key: &[u8]) -> bool {
        self.missed_keys.record_and_check_repeat(table::hash(key))
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        self.scan_directed(span, keyspace, false)
    }

    fn scan_reverse<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        self.scan_directed(span, keyspace, true)
    }

    fn scan_live<'a>(&'a self, span: &Span, reverse: bool, needed_from: u64) -> Pairs<'a> {
        if span.start >= span.end {
            return Box::new(std::iter::empty());
        }
        if reverse {
            Box::new(DescendingLiveScan::new(self, span, needed_from))
        } else {
            Box::new(SeekingCursor::new(self.merge_cursor(span, needed_from), None))
        }
    }

    fn cursor<'a>(&'a self, span: &Span, needed_from: u64) -> Box<dyn PairCursor + 'a> {
        Box::new(RunCursor::new(self.merge_cursor(span, needed_from), &self.segments, needed_from))
    }

    fn span_cursor<'a>(&'a self, bounds: &Span, needed_from: u64) -> Box<dyn super::SpanCursor + 'a> {
        Box::new(SeekingCursor::new(self.merge_cursor(bounds, needed_from), Some(Vec::new())))
    }

    fn view(&self) -> Box<dyn EngineView> {
        let layers = self.layers();
        Box::new(LsmView { layers, view: self.views.open(&self.visible) })
    }

    fn settled(&self) -> Result<Box<dyn EngineView>, Error> {
        self.flush_aged_writes()?;
        let layers = Arc::new(Layers { tables: self.layers().tables.clone(), ..Layers::default() });
        Ok(Box::new(LsmView { layers, view: self.views.open(&self.visible) }))
    }

    fn write(&self, ops: Vec<Op>) -> Result<(), Error> {
        self.write_batch(&[], ops)
    }

    fn write_blocks(&self, blocks: Vec<(Keyspace, SortedBlock)>, ops: Vec<Op>) -> Result<(), Error> {
        self.write_batch(&blocks, ops)
    }

    fn persist(&self) -> Result<(), Error> {
        self.flush_concurrently(true).map(drop)
    }

    fn discard(&self, keyspace: Keyspace, span: &Span) -> Result<(), Error> {
        self.discard_span(keyspace, span)
    }

    fn ingest(&self, batches: Batches<'_>) -> Result<(), Error> {
        self.ingest_runs(batches)
    }

    fn has_duties(&self) -> bool {
        true
    }

    fn serve(&self, duty: EngineTask) {
        self.pace.run_worker(duty, || match duty {
            EngineTask::Flush => self.flush(),
            EngineTask::Compact => self.compact(),
        });
    }

    fn end_service(&self) {
        self.pace.stop_workers();
    }

    fn close(&self) {
        self.failure.get_or_init(|| Error::Poisoned("the engine is closed".into()));
        // Each writer checks for a failure under one of these locks.
        drop(self.writer.lock());
        drop(self.flushing.lock());
        drop(self.compacting.lock());
        drop(self.book.lock());
        drop(self.lock.lock().take());
    }

    fn keep_memory(&self) -> Option<Box<dyn Send>> {
        Some(Box::new((self.layers().active.clone(), self.recall.clone())))
    }

    fn sample(&self, keyspace: Keyspace, span: &Span) -> Result<Vec<KeySample>, Error> {
        self.sample_span(keyspace, span)
    }

    fn samples_cheaply(&self) -> bool {
        true
    }

    fn is_behind(&self) -> bool {
        let layers = self.layers();
        // A flush may hold the writer's lock while it waits for the disk.
        layers.sealed.is_some()
            || layers.tables.max_l0_tables() >= write::L0_THROTTLE_TRIGGER
            || self.writer.is_locked()
    }

    fn has_garbage(&self) -> bool {
        let layers = self.layers();
        let hidden = |keyspace| {
            choose::estimated_shadowed_bytes(layers.tables.levels(keyspace), layers.active.deletions(keyspace))
        };
        self.tables.has_unused_files() || Keyspace::ALL.into_iter().map(hidden).sum::<u64>() >= self.sizes.small
    }

    fn unflushed_bytes(&self) -> u64 {
        self.layers().unflushed_bytes()
    }

    fn set_short_of_space(&self, is_short: bool) {
        self.on_space_measured(is_short);
    }

    fn damage(&self) -> Vec<TableDamage> {
        self.damaged_tables()
    }

    fn begin_scrub(&self, now: u64) {
        self.restart_scrub(now);
    }

    fn scrub(&self) -> Result<u64, Error> {
        self.scrub_step()
    }

    fn scrub_progress(&self) -> ScrubProgress {
        self.progress_of_scrub()
    }

    fn memory(&self) -> super::EngineMemory {
        let layers = self.layers();
        let memtables = layers.sealed.iter().chain([&layers.active]).map(|memtable| memtable.resident_bytes()).sum();
        let cache = self.recall.bytes() + self.segments.bytes() + self.tables.cached_bytes() + self.dead_spans.bytes();
        super::EngineMemory { cache, memtables }
    }

    fn block_loads(&self) -> super::BlockLoadCounts {
        self.tables.block_loads()
    }

    fn size(&self) -> u64 {
        let layers = self.layers();
        layers.tables.bytes() + layers.unflushed_bytes()
    }
}

impl std::fmt::Debug for LsmEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LsmEngine").field("path", &self.path).finish_non_exhaustive()
    }
}
