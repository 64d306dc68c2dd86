//! Sorted tables, one file each. lsm-tree writes them, and reads them for compactions; all other reads are our own.
//!
//! | file | what it does |
//! |---|---|
//! | `lookup.rs` | looks up one key, or many ascending ones |
//! | `cursor.rs`, `reverse_cursor.rs` | read entries in ascending and in descending order |
//! | `block_cursor.rs` | finds blocks in the index, and loads them |
//! | `block_format.rs` | parses blocks |
//! | `file.rs` | opens a file, and keeps its metadata and the top levels of its index and filter |
//! | `writer.rs` | writes tables |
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

mod block_cursor;
mod block_format;
mod cursor;
mod file;
mod lookup;
mod reverse_cursor;
#[cfg(test)]
mod tests;
mod writer;

pub(super) use self::block_cursor::index_reader;
pub(super) use self::block_format::KeyEntry;
pub(super) use self::cursor::{TableCursor, TablePosition};
#[cfg(test)]
pub(super) use self::file::TableFilter;
pub(super) use self::lookup::TableLookup;
pub(super) use self::reverse_cursor::ReverseCursor;
pub(super) use self::writer::{NewTable, TableSeriesWriter};

use self::file::TableFile;
use super::damage::DamagedTables;
use super::files::FileOperations;
use super::inventory::TableRecord;
use super::{SizeThresholds, newest, sample};
use crate::engine::misses::RecentMisses;
use crate::engine::{BlockLoadCounts, KeySample};
use crate::{Error, Keyspace, descriptors};
use bytes::Bytes;
use lsm_tree::table::block::BlockType;
use lsm_tree::table::filter::standard_bloom::Builder as Filter;
use lsm_tree::table::{Block, BlockHandle, BlockOffset, Scanner};
use lsm_tree::{Cache, CompressionType, DescriptorTable, GlobalTableId};
use parking_lot::Mutex;
use std::fs::File;
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// Bytes after which a block of short keys is closed, and a part of an index or a filter.
const BLOCK_BYTES: usize = 4 << 10;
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
    blocks_from_files: AtomicU64,
    blocks_from_cache: AtomicU64,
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
            blocks_from_files: AtomicU64::new(0),
            blocks_from_cache: AtomicU64::new(0),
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
            read: self.blocks_from_files.load(Ordering::Relaxed),
            cached: self.blocks_from_cache.load(Ordering::Relaxed),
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

    fn block_cache(&self, keyspace: Keyspace) -> &Arc<Cache> {
        if matches!(keyspace, Keyspace::Data | Keyspace::Values) { &self.data_blocks } else { &self.other_blocks }
    }

    /// Opens a table that the manifest names.
    pub(super) fn open(
        self: &Arc<TableDirectory>,
        id: u64,
        keyspace: Keyspace,
        checksum: u128,
    ) -> Result<Arc<Table>, Error> {
        let path = self.path(id);
        let open = || TableFile::open(&path, checksum, self.block_cache(keyspace));
        // lsm-tree asserts some of what it reads from a table's metadata: a panic here is damage.
        let opened = catch_unwind(AssertUnwindSafe(open));
        let opened = opened.map_err(|_| Error::Damaged(format!("{} cannot be opened", path.display())))?;
        let opened = opened.map_err(|error| match error {
            // A file that is too short, or whose trailer is wrong, makes lsm-tree seek before its start.
            lsm_tree::Error::Io(source) if source.kind() == ErrorKind::InvalidInput => {
                Error::Damaged(format!("opening {}: {source}", path.display()))
            }
            other => table_error(other, &path, "opening"),
        })?;
        Ok(self.table(id, keyspace, checksum, Some(opened)))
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
        opened: Option<TableFile>,
    ) -> Arc<Table> {
        self.unused.lock().retain(|unused| *unused != id);
        let resident = opened.as_ref().map_or(0, TableFile::resident_bytes);
        self.resident.fetch_add(resident, Ordering::Relaxed);
        Arc::new(Table {
            id,
            keyspace,
            checksum,
            opened,
            tables: self.clone(),
            resident,
            in_use: AtomicBool::new(true),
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

fn check_block_type(block: &Block, expected: BlockType) -> lsm_tree::Result<()> {
    if block.header.block_type == expected { Ok(()) } else { Err(malformed_table_error("a block has the wrong type")) }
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

/// When the cache takes a block that was read from a file.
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
    opened: Option<TableFile>,
    tables: Arc<TableDirectory>,
    /// Bytes of its filter and index that are in memory.
    resident: u64,
    /// Whether the manifest lists the table, or may do so after a failure.
    in_use: AtomicBool,
    samples: OnceLock<Vec<KeySample>>,
    /// No version in it has a greater ID.
    newest_id: AtomicU64,
}

impl Table {
    /// The number of entries that are deletions.
    pub(super) fn deletions(&self) -> u64 {
        self.opened.as_ref().map_or(0, |file| file.deletions)
    }

    /// The number of entries that are values.
    pub(super) fn values(&self) -> u64 {
        self.opened.as_ref().map_or(0, |file| file.entries).saturating_sub(self.deletions())
    }

    /// Fails if the file could not be opened.
    #[inline]
    pub(super) fn opened(&self) -> lsm_tree::Result<&TableFile> {
        self.opened.as_ref().ok_or_else(|| malformed_table_error("the file could not be opened"))
    }

    /// The number of the segment to which the block at this offset belongs.
    pub(super) fn segment_number(&self, block_offset: u64) -> u64 {
        block_offset / self.tables.sizes.segment
    }

    pub(super) fn path(&self) -> PathBuf {
        self.tables.path(self.id)
    }

    /// The table's id in the caches of blocks and of open files.
    fn cache_id(&self) -> GlobalTableId {
        (TREE_ID, self.id).into()
    }

    /// A block, if the cache has it. Otherwise the caller reads it from the file.
    fn cached_block(&self, offset: BlockOffset) -> Option<Block> {
        let block = self.tables.block_cache(self.keyspace).get_block(self.cache_id(), offset);
        let count = if block.is_some() { &self.tables.blocks_from_cache } else { &self.tables.blocks_from_files };
        count.fetch_add(1, Ordering::Relaxed);
        block
    }

    /// Checks the type of a block that was read from the file, offers it to the cache, and returns its bytes.
    fn cache_block(
        &self,
        offset: BlockOffset,
        block: Block,
        block_type: BlockType,
        admission: BlockAdmission,
    ) -> lsm_tree::Result<Bytes> {
        check_block_type(&block, block_type)?;
        let cache = self.tables.block_cache(self.keyspace);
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
        Ok(block.data.into())
    }

    /// A part of the index or of the filter, through the cache.
    fn load_part(&self, handle: BlockHandle, block_type: BlockType) -> lsm_tree::Result<Bytes> {
        if let Some(block) = self.cached_block(handle.offset()) {
            return Ok(block.data.into());
        }
        let compression = match block_type {
            BlockType::Filter => CompressionType::None,
            _ => self.opened()?.index_compression,
        };
        let block = Block::from_file(&*self.file()?, handle, compression)?;
        self.cache_block(handle.offset(), block, block_type, BlockAdmission::AtOnce)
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
        let samples = sample::sample_table_index(self).map_err(|error| self.error(error))?;
        Ok(self.samples.get_or_init(|| samples))
    }

    /// Reads all entries, bypassing the cache.
    pub(super) fn read_all(&self) -> lsm_tree::Result<Scanner> {
        let file = self.opened()?;
        Scanner::new(&self.path(), file.data_blocks as usize, file.data_compression, 0)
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

#[cold]
pub(super) fn malformed_block_error() -> lsm_tree::Error {
    malformed_table_error("a block is malformed")
}

#[cold]
fn malformed_table_error(what: &'static str) -> lsm_tree::Error {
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
