//! Writes tables, through lsm-tree.

use super::{BLOCK_BYTES, Table, TableDirectory, block_bytes, table_error};
use crate::engine::lsm::inventory::TableRecord;
use crate::engine::lsm::{UNASSIGNED_LEVEL, newest};
use crate::{Error, Keyspace};
use lsm_tree::table::Writer;
use lsm_tree::table::filter::BloomConstructionPolicy;
use lsm_tree::{CompressionType, InternalValue, UserKey};
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The block size for old versions, which are only scanned and rarely read: larger blocks are cheaper to write.
const HISTORY_BLOCK_BYTES: usize = 16 << 10;

/// A complete table that the manifest does not list yet.
pub(in crate::engine::lsm) struct NewTable {
    pub table: Arc<Table>,
    /// Not yet placed in a level.
    pub record: TableRecord,
}

/// Writes ascending entries of a keyspace into as many tables as they need.
pub(in crate::engine::lsm) struct TableSeriesWriter<'a> {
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
    pub fn new(tables: &'a Arc<TableDirectory>, keyspace: Keyspace, newest: u64) -> TableSeriesWriter<'a> {
        TableSeriesWriter { tables, keyspace, newest, limit: tables.sizes.table, current: None, complete: Vec::new() }
    }

    /// Makes the series write a single table, however large.
    pub fn single_table(mut self) -> Self {
        self.limit = u64::MAX;
        self
    }

    /// Adds an entry with a greater key than those before.
    pub fn add(&mut self, entry: InternalValue) -> Result<(), Error> {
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
    pub fn finish_current_table(&mut self) -> Result<(), Error> {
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
            bytes: table.opened().map_or(0, |file| file.data_bytes),
            smallest: smallest.to_vec(),
            greatest: greatest.to_vec(),
            gone: Vec::new(),
        };
        self.complete.push(NewTable { table, record });
        Ok(())
    }

    /// Finishes the series, and returns its tables, all durable.
    pub fn finish(mut self) -> Result<Vec<NewTable>, Error> {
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
