//! Sorted tables, one file each: lsm-tree writes them and looks keys up.
//!
//! A table's filter and index are each one piece that stays in memory while the table is open, until those of all
//! tables reach their memory budget. Later tables write them in parts of 4 KiB, which are cached like any block: an
//! unpartitioned filter that does not fit into the cache would be read in full for each lookup.
//!
//! An index has one key for each block, and its top level, which always stays in memory, one for each part. So blocks and parts
//! grow with the length of their keys: at 4 KiB each, long keys would all be in the top level.
//!
//! A table that the manifest does not list is dropped with its last reader. Its file is removed by the next flush,
//! compaction or idle checkpoint, never by a reader.

use super::damage::DamagedTables;
use super::files::FileOperations;
use super::inventory::TableRecord;
use super::{SizeThresholds, UNASSIGNED_LEVEL, newest, sample};
use crate::engine::misses::RecentMisses;
use crate::engine::{BlockLoadCounts, KeySample};
use crate::{Error, Keyspace, descriptors};
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::filter::BloomConstructionPolicy;
use lsm_tree::table::filter::standard_bloom::Builder as Filter;
use lsm_tree::table::{Block, BlockOffset, IndexBlock, Scanner, Writer};
use lsm_tree::{
    Cache, Checksum, CompressionType, DescriptorTable, GlobalTableId, InternalValue, Metrics, SeqNo, UserKey,
};
use parking_lot::Mutex;
use std::fs::File;
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// Bytes after which a block of short keys is closed, and a part of an index or a filter.
const BLOCK_BYTES: usize = 4 << 10;
/// The block size for old versions, which are only scanned and rarely read: larger blocks are cheaper to write.
const HISTORY_BLOCK_BYTES: usize = 16 << 10;
/// A block takes at least this many times the bytes of its key in the index; a part of the index twice as many.
const KEYS_PER_BLOCK: usize = 16;
/// Extension of a table's file.
const EXTENSION: &str = "table";
/// Resident filters and indexes may take the size of the block cache divided by this.
const PINNED_INDEX_CACHE_DIVISOR: u64 = 4;
/// The keyspaces other than Data and Values get the size of the block cache divided by this.
const SIDE_CACHE_DIVISOR: u64 = 8;
/// The most missed blocks that are remembered: 64 MiB for a block cache of 64 GiB.
const MAX_REMEMBERED_MISSES: u64 = 1 << 24;
/// The tree id that lsm-tree sees for all tables of an engine; their numbers distinguish them.
const TREE_ID: u64 = 0;

/// The directory of the tables, and their shared caches.
pub(super) struct TableDirectory {
    directory: PathBuf,
    files: Arc<dyn FileOperations>,
    sizes: SizeThresholds,
    data_blocks: Arc<Cache>,
    /// A separate cache, because garbage collection reads all old versions and records once and would fill a cache of
    /// any size.
    other_blocks: Arc<Cache>,
    misses: RecentMisses,
    /// lsm-tree counts the blocks of lookups. Scans load theirs without it.
    lookups: Arc<Metrics>,
    scanned_from_files: AtomicU64,
    scanned_from_cache: AtomicU64,
    open_files: Arc<DescriptorTable>,
    next: AtomicU64,
    /// Bytes of the filters and indexes that stay in memory while their tables are open, and the budget for them.
    resident: AtomicU64,
    max_resident: u64,
    /// Files to remove. Held for a push or a take.
    unused: Mutex<Vec<u64>>,
    pub(super) marks: DamagedTables,
}

impl TableDirectory {
    /// The tables in `directory`, with `cache_bytes` for their blocks.
    pub(super) fn new(
        directory: &Path,
        files: Arc<dyn FileOperations>,
        sizes: SizeThresholds,
        cache_bytes: u64,
    ) -> Result<TableDirectory, Error> {
        let found = list_table_numbers(directory)?;
        Ok(TableDirectory {
            directory: directory.to_path_buf(),
            files,
            sizes,
            data_blocks: Arc::new(Cache::with_capacity_bytes(cache_bytes - cache_bytes / SIDE_CACHE_DIVISOR)),
            other_blocks: Arc::new(Cache::with_capacity_bytes(cache_bytes / SIDE_CACHE_DIVISOR)),
            misses: RecentMisses::new((cache_bytes / BLOCK_BYTES as u64).min(MAX_REMEMBERED_MISSES) as usize),
            lookups: Arc::default(),
            scanned_from_files: AtomicU64::new(0),
            scanned_from_cache: AtomicU64::new(0),
            open_files: Arc::new(DescriptorTable::new(descriptors::open_table_limit(descriptors::limit()))),
            next: AtomicU64::new(found.iter().max().map_or(1, |last| last + 1)),
            resident: AtomicU64::new(0),
            max_resident: cache_bytes / PINNED_INDEX_CACHE_DIVISOR,
            unused: Mutex::new(found),
            marks: DamagedTables::new(directory),
        })
    }

    pub(super) fn block_loads(&self) -> BlockLoadCounts {
        BlockLoadCounts {
            read: self.lookups.block_load_io_count() as u64 + self.scanned_from_files.load(Ordering::Relaxed),
            cached: self.lookups.block_load_cached_count() as u64 + self.scanned_from_cache.load(Ordering::Relaxed),
        }
    }

    /// Bytes of the cached blocks, and of the filters and indexes that stay in memory.
    pub(super) fn cached_bytes(&self) -> u64 {
        self.data_blocks.size() + self.other_blocks.size() + self.resident.load(Ordering::Relaxed)
    }

    /// Whether there are files of tables that are not open.
    pub(super) fn has_unused_files(&self) -> bool {
        !self.unused.lock().is_empty()
    }

    /// Bytes of filters and indexes that stay in memory.
    #[cfg(test)]
    pub(super) fn resident_index_bytes(&self) -> u64 {
        self.resident.load(Ordering::Relaxed)
    }

    fn path(&self, id: u64) -> PathBuf {
        self.directory.join(format!("{id}.{EXTENSION}"))
    }

    /// Opens a table that the manifest names.
    pub(super) fn open(
        self: &Arc<TableDirectory>,
        id: u64,
        keyspace: Keyspace,
        checksum: u128,
    ) -> Result<Arc<Table>, Error> {
        let blocks =
            if matches!(keyspace, Keyspace::Data | Keyspace::Values) { &self.data_blocks } else { &self.other_blocks };
        let path = self.path(id);
        let open = || {
            let (blocks, files) = (blocks.clone(), Some(self.open_files.clone()));
            let (checksum, lookups) = (Checksum::from_raw(checksum), self.lookups.clone());
            lsm_tree::Table::recover(path.clone(), checksum, 0, TREE_ID, blocks, files, true, true, lookups)
        };
        // lsm-tree asserts some of what it reads from a table's metadata: a panic here is damage.
        let opened = catch_unwind(AssertUnwindSafe(open));
        let opened = opened.map_err(|_| Error::Damaged(format!("{} cannot be opened", path.display())))?;
        let inner = opened.map_err(|error| table_error(error, &path, "opening"))?;
        Ok(self.table(id, keyspace, checksum, Some(inner)))
    }

    /// A table that the manifest names and that cannot be opened: every read of it fails.
    pub(super) fn unreadable_table(self: &Arc<TableDirectory>, id: u64, record: &TableRecord) -> Arc<Table> {
        // The table's file may be missing, and the next table must not get its number.
        self.next.fetch_max(id.saturating_add(1), Ordering::Relaxed);
        self.table(id, record.keyspace, record.checksum, None)
    }

    fn table(
        self: &Arc<TableDirectory>,
        id: u64,
        keyspace: Keyspace,
        checksum: u128,
        inner: Option<lsm_tree::Table>,
    ) -> Arc<Table> {
        self.unused.lock().retain(|unused| *unused != id);
        let resident = inner.as_ref().map_or(0, resident_bytes);
        self.resident.fetch_add(resident, Ordering::Relaxed);
        Arc::new(Table {
            id,
            keyspace,
            checksum,
            inner,
            tables: self.clone(),
            resident,
            in_use: AtomicBool::new(true),
            top_index: OnceLock::new(),
            samples: OnceLock::new(),
            newest_id: AtomicU64::new(newest::UNKNOWN_NEWEST_ID),
        })
    }

    /// Removes the files that nothing reads.
    pub(super) fn remove_unused(&self) -> Result<(), Error> {
        let unused = std::mem::take(&mut *self.unused.lock());
        unused.into_iter().try_for_each(|id| {
            self.open_files.remove_for_table(&(TREE_ID, id).into());
            self.files.remove(&self.path(id))
        })
    }
}

/// The bytes of a table's filter and index, or of their top levels. The index counts twice; see [`Table::top_index`].
fn resident_bytes(table: &lsm_tree::Table) -> u64 {
    let filter = table.regions.filter_tli.map_or(table.pinned_filter_size(), |top| top.size() as usize);
    (filter + 2 * table.pinned_block_index_size()) as u64
}

fn list_table_numbers(directory: &Path) -> Result<Vec<u64>, Error> {
    let failed = |error| Error::io(format!("reading {}", directory.display()), error);
    let mut found = Vec::new();
    for file in std::fs::read_dir(directory).map_err(failed)? {
        let path = file.map_err(failed)?.path();
        if path.extension().is_some_and(|extension| extension == EXTENSION) {
            found.extend(path.file_stem().and_then(|stem| stem.to_str()?.parse::<u64>().ok()));
        }
    }
    Ok(found)
}

/// When the cache takes a block that a scan has read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BlockAdmission {
    AtOnce,
    /// For long scans. Fresh memory for each block would cost a single scan more than reading it does.
    OnSecondMiss,
}

/// An open table.
pub(super) struct Table {
    pub(super) id: u64,
    keyspace: Keyspace,
    checksum: u128,
    /// `None` if the file could not be opened.
    inner: Option<lsm_tree::Table>,
    tables: Arc<TableDirectory>,
    /// Bytes of its filter and index that are in memory.
    resident: u64,
    /// Whether the manifest lists the table, or may do so after a failure.
    in_use: AtomicBool,
    top_index: OnceLock<IndexBlock>,
    samples: OnceLock<Vec<KeySample>>,
    /// No version in it has a greater ID.
    newest_id: AtomicU64,
}

impl Table {
    /// Looks up a key: its value, `Some(None)` if it was deleted, or `None` if the table has no entry.
    pub(super) fn get(&self, key: &[u8], hash: u64) -> Result<Option<Option<Bytes>>, Error> {
        let found = self.inner().and_then(|inner| inner.get(key, SeqNo::MAX, hash));
        let found = found.map_err(|error| self.error(error))?;
        Ok(found.map(|found| (!found.is_tombstone()).then(|| found.value.into())))
    }

    /// The number of entries that are deletions.
    pub(super) fn deletions(&self) -> u64 {
        self.inner.as_ref().map_or(0, lsm_tree::Table::tombstone_count)
    }

    /// The number of entries that are values.
    pub(super) fn values(&self) -> u64 {
        self.inner.as_ref().map_or(0, |inner| inner.metadata.item_count).saturating_sub(self.deletions())
    }

    /// The index, or its top level. lsm-tree does not lend its own copy, so the first scan reads another.
    pub(super) fn top_index(&self) -> lsm_tree::Result<&IndexBlock> {
        if let Some(index) = self.top_index.get() {
            return Ok(index);
        }
        let inner = self.inner()?;
        let block = Block::from_file(&*self.file()?, inner.regions.tli, inner.metadata.index_block_compression)?;
        if block.header.block_type != BlockType::Index {
            return Err(malformed_table_error("the index is no index block"));
        }
        Ok(self.top_index.get_or_init(|| IndexBlock::new(block)))
    }

    pub(super) fn inner(&self) -> lsm_tree::Result<&lsm_tree::Table> {
        self.inner.as_ref().ok_or_else(|| malformed_table_error("the file could not be opened"))
    }

    /// The number of the segment to which the block at this offset belongs.
    pub(super) fn segment_number(&self, block_offset: u64) -> u64 {
        block_offset / self.tables.sizes.segment
    }

    pub(super) fn path(&self) -> PathBuf {
        self.tables.path(self.id)
    }

    /// The table's id in the caches of blocks and of open files.
    pub(super) fn cache_id(&self) -> GlobalTableId {
        (TREE_ID, self.id).into()
    }

    /// A block that a scan needs, if the cache has it.
    pub(super) fn cached_block(&self, offset: BlockOffset) -> lsm_tree::Result<Option<Block>> {
        let block = self.inner()?.cache.get_block(self.cache_id(), offset);
        let count = if block.is_some() { &self.tables.scanned_from_cache } else { &self.tables.scanned_from_files };
        count.fetch_add(1, Ordering::Relaxed);
        Ok(block)
    }

    /// Offers the cache a block that a scan has read from the file.
    pub(super) fn cache_block(
        &self,
        offset: BlockOffset,
        block: &Block,
        admission: BlockAdmission,
    ) -> lsm_tree::Result<()> {
        let cache = &self.inner()?.cache;
        let place = [self.id, *offset].map(u64::to_le_bytes);
        let is_repeat =
            self.keyspace == Keyspace::Data && self.tables.misses.record_and_check_repeat(hash(place.as_flattened()));
        if is_repeat || admission == BlockAdmission::AtOnce {
            cache.insert_block(self.cache_id(), offset, block.clone());
        }
        if is_repeat {
            // A lookup marks the block as used.
            drop(cache.get_block(self.cache_id(), offset));
        }
        Ok(())
    }

    /// The open file.
    pub(super) fn file(&self) -> std::io::Result<Arc<File>> {
        if let Some(file) = self.tables.open_files.access_for_table(&self.cache_id()) {
            return Ok(file);
        }
        let file = Arc::new(File::open(self.path())?);
        self.tables.open_files.insert_for_table(self.cache_id(), file.clone());
        Ok(file)
    }

    /// Weighted keys of the whole table; read on first use.
    pub(super) fn samples(&self) -> Result<&[KeySample], Error> {
        if let Some(samples) = self.samples.get() {
            return Ok(samples);
        }
        let samples = self.inner().and_then(sample::sample_table_index).map_err(|error| self.error(error))?;
        Ok(self.samples.get_or_init(|| samples))
    }

    /// Reads all entries, bypassing the cache.
    pub(super) fn read_all(&self) -> lsm_tree::Result<Scanner> {
        self.inner()?.scan()
    }

    pub(super) fn newest_id(&self) -> u64 {
        self.newest_id.load(Ordering::Relaxed)
    }

    pub(super) fn set_newest_id(&self, id: u64) {
        self.newest_id.store(id, Ordering::Relaxed);
    }

    /// Records whether the manifest lists the table.
    pub(super) fn set_in_use(&self, in_use: bool) {
        self.in_use.store(in_use, Ordering::Release);
    }

    /// Converts the error of a failed read, and marks the table if it is damage.
    #[cold]
    pub(super) fn error(&self, error: lsm_tree::Error) -> Error {
        let what = match table_error(error, &self.path(), "reading") {
            Error::Damaged(what) => what,
            Error::Io { what, source } if is_damage(&source) => format!("{what}: {source}"),
            other => return other,
        };
        if self.in_use.load(Ordering::Acquire) && self.tables.marks.add(self.id, self.checksum) {
            tracing::error!(keyspace = self.keyspace.name(), error = %what, "a table file is damaged");
        }
        // Without its local state, a store does not know which replicas it has.
        if self.keyspace == Keyspace::Local { Error::Damaged(what) } else { Error::DamagedTable(what) }
    }
}

impl Drop for Table {
    fn drop(&mut self) {
        self.tables.resident.fetch_sub(self.resident, Ordering::Relaxed);
        if !self.in_use.load(Ordering::Acquire) {
            self.tables.unused.lock().push(self.id);
        }
    }
}

/// The block size for keys of this length: at most 1 MiB, since keys have less than 64 KiB.
pub(super) fn block_bytes(key_bytes: usize) -> usize {
    (key_bytes * KEYS_PER_BLOCK).next_power_of_two().max(BLOCK_BYTES)
}

/// The hash of a key in the filters of tables.
pub(super) fn hash(key: &[u8]) -> u64 {
    Filter::get_hash(key)
}

/// Whether a failed read says that the bytes of a file are lost, as EIO does for a bad sector.
pub(super) fn is_damage(error: &std::io::Error) -> bool {
    matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::InvalidData | ErrorKind::NotFound)
        || error.raw_os_error() == Some(libc::EIO)
}

pub(super) fn malformed_table_error(what: &'static str) -> lsm_tree::Error {
    std::io::Error::new(ErrorKind::InvalidData, what).into()
}

pub(super) fn table_error(error: lsm_tree::Error, path: &Path, doing: &str) -> Error {
    let what = format!("{doing} {}", path.display());
    match error {
        lsm_tree::Error::Io(source) => match source.kind() {
            ErrorKind::UnexpectedEof | ErrorKind::InvalidData | ErrorKind::NotFound => {
                Error::Damaged(format!("{what}: {source}"))
            }
            _ => Error::io(what, source),
        },
        damage => Error::Damaged(format!("{what}: {damage}")),
    }
}

/// A complete table that the manifest does not list yet.
pub(super) struct NewTable {
    pub(super) table: Arc<Table>,
    /// Not yet placed in a level.
    pub(super) record: TableRecord,
}

/// Writes ascending entries of a keyspace into as many tables as they need.
pub(super) struct TableSeriesWriter<'a> {
    tables: &'a Arc<TableDirectory>,
    keyspace: Keyspace,
    /// Newest batch of the entries.
    newest: u64,
    /// Bytes of keys and values after which the next table begins.
    limit: u64,
    current: Option<TableUnderConstruction>,
    complete: Vec<NewTable>,
}

struct TableUnderConstruction {
    id: u64,
    path: PathBuf,
    writer: Writer,
    /// A second handle on the file, for starting write-back.
    file: File,
    bytes: u64,
    /// The bytes whose write-back has been started.
    started: u64,
    /// Bytes after which the writer closes a block, for keys like the last one.
    block_bytes: usize,
    smallest: UserKey,
    greatest: UserKey,
    /// The greatest ID at the front of a value, which means something in Data only.
    newest_id: u64,
}

impl<'a> TableSeriesWriter<'a> {
    pub(super) fn new(tables: &'a Arc<TableDirectory>, keyspace: Keyspace, newest: u64) -> TableSeriesWriter<'a> {
        TableSeriesWriter { tables, keyspace, newest, limit: tables.sizes.table, current: None, complete: Vec::new() }
    }

    /// Makes the series write a single table, however large.
    pub(super) fn single_table(mut self) -> Self {
        self.limit = u64::MAX;
        self
    }

    /// Adds an entry with a greater key than those before.
    pub(super) fn add(&mut self, entry: InternalValue) -> Result<(), Error> {
        if self.current.as_ref().is_some_and(|growing| growing.bytes >= self.limit) {
            self.finish_current_table()?;
        }
        let block_bytes = block_bytes(entry.key.user_key.len());
        let growing = match &mut self.current {
            Some(growing) if growing.block_bytes == block_bytes => growing,
            current => {
                let begin = || TableUnderConstruction::begin(self.tables, self.keyspace, &entry.key.user_key);
                let growing = current.take().map_or_else(begin, Ok)?;
                current.insert(growing.with_block_size(block_bytes, self.keyspace))
            }
        };
        growing.add(entry)?;
        if growing.bytes - growing.started >= self.tables.sizes.step {
            growing.started = growing.bytes;
            self.tables.files.write_back(&growing.path, &growing.file)?;
        }
        Ok(())
    }

    /// Completes the current table, so that the next entry begins another one.
    pub(super) fn finish_current_table(&mut self) -> Result<(), Error> {
        let Some(growing) = self.current.take() else { return Ok(()) };
        self.tables.files.write_back(&growing.path, &growing.file)?;
        let TableUnderConstruction { id, path, writer, smallest, greatest, newest_id, .. } = growing;
        let finished = writer.finish().map_err(|error| table_error(error, &path, "writing"))?;
        let checksum = finished.map_or(0, |(_, checksum)| checksum.into_u128());
        let table = self.tables.open(id, self.keyspace, checksum)?;
        table.set_in_use(false);
        if self.keyspace == Keyspace::Data {
            table.set_newest_id(newest_id);
        }
        let record = TableRecord {
            keyspace: self.keyspace,
            level: UNASSIGNED_LEVEL,
            newest: self.newest,
            checksum,
            bytes: table.inner.as_ref().map_or(0, |inner| inner.metadata.file_size),
            smallest: smallest.to_vec(),
            greatest: greatest.to_vec(),
            gone: Vec::new(),
        };
        self.complete.push(NewTable { table, record });
        Ok(())
    }

    /// Finishes the series, and returns its tables, all durable.
    pub(super) fn finish(mut self) -> Result<Vec<NewTable>, Error> {
        self.finish_current_table()?;
        Ok(std::mem::take(&mut self.complete))
    }
}

impl Drop for TableSeriesWriter<'_> {
    /// Removes a table that was abandoned before it was complete.
    fn drop(&mut self) {
        self.tables.unused.lock().extend(self.current.take().map(|growing| growing.id));
    }
}

impl TableUnderConstruction {
    fn begin(tables: &TableDirectory, keyspace: Keyspace, first: &UserKey) -> Result<TableUnderConstruction, Error> {
        let id = tables.next.fetch_add(1, Ordering::Relaxed);
        let path = tables.path(id);
        let writer = Writer::new(path.clone(), id, 0).map_err(|error| table_error(error, &path, "creating"))?;
        let file = File::open(&path).map_err(|error| Error::io(format!("opening {}", path.display()), error))?;
        let writer = writer.use_data_block_compression(CompressionType::Lz4);
        let writer = if tables.resident.load(Ordering::Relaxed) < tables.max_resident {
            writer
        } else {
            writer.use_partitioned_filter().use_partitioned_index()
        };
        let writer = match keyspace {
            // Old versions are only ever scanned.
            Keyspace::History => writer.use_bloom_policy(BloomConstructionPolicy::BitsPerKey(0.0)),
            _ => writer,
        };
        let (smallest, greatest) = (first.clone(), first.clone());
        Ok(TableUnderConstruction {
            id,
            path,
            writer,
            file,
            bytes: 0,
            started: 0,
            block_bytes: 0,
            smallest,
            greatest,
            newest_id: 0,
        })
    }

    /// Sets the sizes at which the next entry closes its block, and that block its part of the index.
    fn with_block_size(self, block_bytes: usize, keyspace: Keyspace) -> TableUnderConstruction {
        let data = if keyspace == Keyspace::History { block_bytes.max(HISTORY_BLOCK_BYTES) } else { block_bytes };
        let part = if block_bytes > BLOCK_BYTES { 2 * block_bytes } else { BLOCK_BYTES };
        let writer = self.writer.use_data_block_size(data as u32).use_meta_partition_size(part as u32);
        TableUnderConstruction { writer, block_bytes, ..self }
    }

    fn add(&mut self, entry: InternalValue) -> Result<(), Error> {
        self.bytes += (entry.key.user_key.len() + entry.value.len()) as u64;
        self.greatest = entry.key.user_key.clone();
        self.newest_id = self.newest_id.max(newest::id_of(&entry.value));
        self.writer.write(entry).map_err(|error| table_error(error, &self.path, "writing"))
    }
}
