//! The engine of format 1: one fjall database (a log-structured merge tree in pure Rust), one fjall keyspace per keyspace.
//!
//! ```text
//!   write    -> fjall journal (buffered, no fsync) -> memtables -> visible
//!   persist  -> journal fsync
//!   flush    -> journal fsync, then memtable -> sorted table (fjall's threads)
//! ```
//! Because a flush fsyncs the journal first, no table holds more than the journal, and what a crash leaves is a prefix
//! of the batches over all keyspaces together.
//!
//! Inside fjall a batch becomes visible key by key, to plain lookups and even to a fjall snapshot that is taken while a
//! flush ends (the flush publishes a newer sequence number than that of the batch). A reader could then find neither an
//! intent nor the value that it became. So `batches` is incremented before and after each batch: odd means that one is
//! being applied. A read or snapshot is consistent if the count was even and did not change meanwhile. At an odd count
//! readers use the snapshot that the writer took before it began.
//!
//! fjall limits writers by sleeping (hundreds of milliseconds under heavy load): write from the apply thread only.
//!
//! fjall silently truncates a journal that is damaged in its middle. Keyspaces that were flushed would then be ahead of
//! the others, so every batch also writes one key of a sixth fjall keyspace, `batch`, and opening compares its newest
//! sequence number with those of all tables. If all keyspaces lost the same batches, the rest is a prefix again. The
//! range layer notices if that is shorter than the last checkpoint, because its applied index is then older than the
//! beginning of the Raft log.
//!
//! Invariant: readers never wait for a writer.

use super::row_cache::RowCache;
use super::{Engine, EngineView, Op, Pairs, check_keys};
use crate::{Error, Keyspace, Span};
use bytes::Bytes;
use fjall::{AbstractTree, Database, KeyspaceCreateOptions, PersistMode, Readable, Snapshot};
use parking_lot::{Mutex, RwLock};
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering, fence};

/// Journal bytes after which the oldest memtables are flushed so that journals can be deleted; bounds recovery time.
const MAX_JOURNAL_BYTES: u64 = 64 << 20;
/// Threads that flush and compact. With several, fjall reserves one for flushes, and that one busy-loops: while a
/// compaction is due that the others have no time for, it keeps taking that task out of the queue and putting it back.
const WORKER_THREADS: usize = 1;
/// Table files kept open.
const MAX_OPEN_TABLE_FILES: usize = 256;
/// The fjall keyspace that takes part in every batch, and its only key.
const BATCH_MARKER_KEYSPACE: &str = "batch";

/// How much memory an engine on disk may use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EngineSettings {
    /// Bytes of the caches: half for blocks of all keyspaces, half for single keys and decoded columns of the data
    /// keyspace. Filters and indexes of tables take up to an eighth of this in addition.
    pub cache_bytes: u64,
    /// Bytes of writes after which a memtable is flushed. Two memtables exist at most, and each takes up to twice as
    /// much memory. In format 1 it is the size for the data keyspace, and is fixed when the directory is created.
    pub memtable_bytes: u64,
    /// Bytes of keys and values in a full table of format 2. A compaction needs little more free space than one table.
    pub table_bytes: u64,
}

impl Default for EngineSettings {
    fn default() -> EngineSettings {
        EngineSettings { cache_bytes: 128 << 20, memtable_bytes: 64 << 20, table_bytes: 32 << 20 }
    }
}

impl EngineSettings {
    fn keyspace(&self, keyspace: Keyspace) -> KeyspaceCreateOptions {
        let share = match keyspace {
            Keyspace::Data => 1,
            Keyspace::History | Keyspace::Lock => 2,
            Keyspace::Record | Keyspace::Local | Keyspace::Values => 4,
        };
        KeyspaceCreateOptions::default().max_memtable_size((self.memtable_bytes / share).max(1 << 20))
    }
}

/// Format 1 has no large values: their keyspace reads as empty, and cannot be written.
pub(super) const KEYSPACES: [Keyspace; 5] =
    [Keyspace::Data, Keyspace::History, Keyspace::Lock, Keyspace::Record, Keyspace::Local];

type Keyspaces = [fjall::Keyspace; KEYSPACES.len()];

/// An [`Engine`] on disk, of format 1.
pub struct DiskEngine {
    keyspaces: Keyspaces,
    every_batch: fjall::Keyspace,
    database: Database,
    path: PathBuf,
    /// Odd while a batch is being applied; see the head of this file.
    batches: AtomicU64,
    /// A cache of the newest values of the data keyspace.
    recall: RowCache,
    /// The state before the batch that is being applied. Held to exchange or clone the snapshot, never longer.
    before_batch: RwLock<Option<Snapshot>>,
    /// One writer at a time. Held for one batch, taken before `before_batch`; readers never take it.
    writer: Mutex<()>,
}

impl DiskEngine {
    /// Opens the engine in the directory `path`, which is created if it is missing or empty.
    ///
    /// # Errors
    /// [`Error::Locked`] if another engine has it open, [`Error::Damaged`] if files are missing or not as written,
    /// [`Error::DiskFull`] or [`Error::Io`] if the disk refuses.
    pub fn open(path: &Path, settings: &EngineSettings) -> Result<DiskEngine, Error> {
        check_version_marker(path)?;
        // fjall asserts what it reads from its own metadata: a panic here is damage.
        let opened = catch_unwind(AssertUnwindSafe(|| open_database(path, settings)));
        let (database, keyspaces, every_batch) = match opened {
            Ok(opened) => opened.map_err(|error| map_error(error, path, "opening"))?,
            Err(_) => return Err(Error::Damaged(format!("{} cannot be opened", path.display()))),
        };
        check_keyspaces_in_sync(&keyspaces, &every_batch, path)?;
        Ok(DiskEngine {
            keyspaces,
            every_batch,
            database,
            path: path.to_path_buf(),
            batches: AtomicU64::new(0),
            recall: RowCache::new(settings.cache_bytes / 2),
            before_batch: RwLock::new(None),
            writer: Mutex::new(()),
        })
    }

    /// Moves memtables into tables, so that tests meet both.
    #[cfg(test)]
    pub(super) fn flush(&self, keyspaces: &[Keyspace]) -> Result<(), Error> {
        let mut flushed = keyspaces.iter().map(|&keyspace| self.keyspace(keyspace).rotate_memtable_and_wait());
        flushed.try_for_each(|flushed| flushed.map_err(|error| self.read_error(error)))
    }

    fn keyspace(&self, keyspace: Keyspace) -> &fjall::Keyspace {
        &self.keyspaces[keyspace as usize]
    }

    /// A snapshot that holds whole batches only.
    fn snapshot(&self) -> Snapshot {
        loop {
            let count = self.batches.load(Ordering::Acquire);
            if count.is_multiple_of(2) {
                let snapshot = self.database.snapshot();
                if self.is_unchanged(count) {
                    return snapshot;
                }
            } else if let Some(snapshot) = &*self.before_batch.read() {
                return snapshot.clone();
            }
        }
    }

    /// Whether no batch has begun or ended since `count` was read.
    fn is_unchanged(&self, count: u64) -> bool {
        fence(Ordering::Acquire);
        self.batches.load(Ordering::Relaxed) == count
    }

    fn read_error(&self, error: fjall::Error) -> Error {
        map_error(error, &self.path, "reading")
    }

    /// Converts the writes to a fjall batch, and adds the write that is part of every batch.
    fn batch(&self, ops: Vec<Op>) -> fjall::OwnedWriteBatch {
        let mut batch = fjall::OwnedWriteBatch::with_capacity(self.database.clone(), ops.len() + 1);
        batch.insert(&self.every_batch, BATCH_MARKER_KEYSPACE, Vec::new());
        for op in ops {
            match op {
                Op::Put { keyspace, key, value } => batch.insert(self.keyspace(keyspace), key, value),
                Op::Delete { keyspace, key } => batch.remove(self.keyspace(keyspace), key),
            }
        }
        batch
    }
}

fn open_database(path: &Path, settings: &EngineSettings) -> fjall::Result<(Database, Keyspaces, fjall::Keyspace)> {
    let database = Database::builder(path)
        .cache_size(settings.cache_bytes / 2)
        .max_journaling_size(MAX_JOURNAL_BYTES)
        .max_cached_files(Some(MAX_OPEN_TABLE_FILES))
        .worker_threads(WORKER_THREADS)
        .manual_journal_persist(true)
        .open()?;
    let every_batch = database.keyspace(BATCH_MARKER_KEYSPACE, || settings.keyspace(Keyspace::Local))?;
    let mut opened = Vec::with_capacity(KEYSPACES.len());
    for keyspace in KEYSPACES {
        opened.push(database.keyspace(keyspace.name(), || settings.keyspace(keyspace))?);
    }
    let keyspaces = opened.try_into();
    assert!(keyspaces.is_ok(), "the loop above opens one fjall keyspace for each keyspace");
    keyspaces.map(|keyspaces| (database, keyspaces, every_batch)).map_err(|_| fjall::Error::Unrecoverable)
}

/// Fails if a table holds a later batch than the newest one that all keyspaces have.
fn check_keyspaces_in_sync(keyspaces: &Keyspaces, every_batch: &fjall::Keyspace, path: &Path) -> Result<(), Error> {
    let newest = every_batch.tree.get_highest_seqno();
    let ahead = keyspaces.iter().find(|keyspace| keyspace.tree.get_highest_persisted_seqno() > newest);
    match ahead {
        None => Ok(()),
        Some(ahead) => {
            let what = format!("the journal in {} ends before the tables of keyspace {}", path.display(), ahead.name());
            Err(Error::Damaged(what))
        }
    }
}

/// fjall treats a directory without its `version` file as new, and then fails on the files that are there. The version
/// file is written before the first keyspace: if a keyspace exists, the file was lost; if none does, a crash
/// interrupted the creation and nothing was stored yet.
fn check_version_marker(path: &Path) -> Result<(), Error> {
    // A power failure during the first start may leave the file without its content.
    let is_written = path.join("version").metadata().is_ok_and(|file| file.len() > 0);
    if !path.exists() || is_written {
        return Ok(());
    }
    if path.join("keyspaces").join("0").exists() {
        return Err(Error::Damaged(format!("{} lacks its version file", path.display())));
    }
    std::fs::remove_dir_all(path).map_err(|error| Error::io(format!("clearing {}", path.display()), error))
}

impl Engine for DiskEngine {
    /// Always true: fjall gives no warning before it stalls a writer.
    fn is_behind(&self) -> bool {
        true
    }

    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        if keyspace == Keyspace::Values {
            return Ok(None);
        }
        let recall = (keyspace == Keyspace::Data).then_some(&self.recall);
        let count = self.batches.load(Ordering::Acquire);
        if count.is_multiple_of(2) {
            let known = recall.and_then(|recall| recall.get(key, count));
            let value = match &known {
                Some(value) => value.clone(),
                None => self.keyspace(keyspace).get(key).map_err(|error| self.read_error(error))?.map(Bytes::from),
            };
            if self.is_unchanged(count) {
                if let Some(recall) = recall.filter(|_| known.is_none()) {
                    recall.fill(key, value.as_ref(), count, || self.is_unchanged(count));
                }
                return Ok(value);
            }
        }
        let value = self.snapshot().get(self.keyspace(keyspace), key).map_err(|error| self.read_error(error))?;
        Ok(value.map(Bytes::from))
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        pairs(&self.snapshot(), self.keyspaces.get(keyspace as usize), &self.path, span, false)
    }

    fn scan_reverse<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        pairs(&self.snapshot(), self.keyspaces.get(keyspace as usize), &self.path, span, true)
    }

    fn view(&self) -> Box<dyn EngineView> {
        Box::new(DiskView { snapshot: self.snapshot(), keyspaces: self.keyspaces.clone(), path: self.path.clone() })
    }

    fn write(&self, ops: Vec<Op>) -> Result<(), Error> {
        check_keys(&ops)?;
        if ops.iter().any(|(Op::Put { keyspace, .. } | Op::Delete { keyspace, .. })| *keyspace == Keyspace::Values) {
            return Err(Error::io("writing a large value in format 1", ErrorKind::Unsupported.into()));
        }
        let _one_writer = self.writer.lock();
        *self.before_batch.write() = Some(self.database.snapshot());
        let count = self.batches.fetch_add(1, Ordering::AcqRel);
        self.recall.begin_batch();
        ops.iter().for_each(|op| self.recall.apply(op, count + 2));
        let result = self.batch(ops).commit();
        if result.is_err() {
            self.recall.clear();
        }
        self.batches.fetch_add(1, Ordering::AcqRel);
        *self.before_batch.write() = None;
        result.map_err(|error| map_error(error, &self.path, "writing"))
    }

    fn persist(&self) -> Result<(), Error> {
        self.database.persist(PersistMode::SyncAll).map_err(|error| map_error(error, &self.path, "syncing"))
    }

    fn settled(&self) -> Result<Box<dyn EngineView>, Error> {
        let view = self.view();
        self.persist()?;
        Ok(view)
    }

    fn size(&self) -> u64 {
        self.keyspaces.iter().map(fjall::Keyspace::disk_space).sum::<u64>() + self.database.write_buffer_size()
    }
}

impl std::fmt::Debug for DiskEngine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskEngine").field("path", &self.path).finish_non_exhaustive()
    }
}

struct DiskView {
    snapshot: Snapshot,
    keyspaces: Keyspaces,
    path: PathBuf,
}

impl EngineView for DiskView {
    fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Bytes>, Error> {
        let Some(keyspace) = self.keyspaces.get(keyspace as usize) else { return Ok(None) };
        let value = self.snapshot.get(keyspace, key);
        Ok(value.map_err(|error| map_error(error, &self.path, "reading"))?.map(Bytes::from))
    }

    fn scan<'a>(&'a self, keyspace: Keyspace, span: &Span) -> Pairs<'a> {
        pairs(&self.snapshot, self.keyspaces.get(keyspace as usize), &self.path, span, false)
    }
}

fn pairs<'a>(
    snapshot: &Snapshot,
    keyspace: Option<&fjall::Keyspace>,
    path: &'a Path,
    span: &Span,
    reverse: bool,
) -> Pairs<'a> {
    let Some(keyspace) = keyspace.filter(|_| span.start < span.end) else {
        return Box::new(std::iter::empty());
    };
    let guards = snapshot.range(keyspace, span.start.as_slice()..span.end.as_slice());
    let read = move |guard: fjall::Guard| match guard.into_inner() {
        Ok((key, value)) => Ok((Bytes::from(key), Bytes::from(value))),
        Err(error) => Err(map_error(error, path, "reading")),
    };
    if reverse { Box::new(guards.rev().map(read)) } else { Box::new(guards.map(read)) }
}

/// A fjall error that came up while `doing` something at `path`.
pub(crate) fn map_error(error: fjall::Error, path: &Path, doing: &str) -> Error {
    match error {
        fjall::Error::Io(source) | fjall::Error::Storage(fjall::LsmError::Io(source)) => {
            let what = format!("{doing} {}", path.display());
            match source.kind() {
                ErrorKind::UnexpectedEof | ErrorKind::InvalidData | ErrorKind::NotFound => {
                    Error::Damaged(format!("{what}: {source}"))
                }
                _ => Error::io(what, source),
            }
        }
        fjall::Error::Locked => Error::Locked { dir: path.to_path_buf(), pid: 0 },
        fjall::Error::Poisoned => Error::Poisoned(format!("an earlier write to {} failed", path.display())),
        damage => Error::Damaged(format!("{doing} {}: {damage}", path.display())),
    }
}
