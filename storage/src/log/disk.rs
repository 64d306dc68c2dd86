//! The Raft log on disk: one raft-engine for all groups of the store.
//!
//! ```text
//!   append     one raft-engine batch: [clear] [drop below] entries, hard state, [drop below] per group; one fsync
//!   truncate   without fsync it waits in memory and joins the next append: a crash may bring the entries back
//!   purge      whole files are recycled once nothing in them is needed; a few old entries are moved (rewrite queue)
//!   close      if little is needed, one new file replaces all others (`condensed.rs`)
//! ```
//! Files that were written before are written again (recycled), and new ones are filled with zeros first ([`super::zeroed`]).
//!
//! A purge writes before it frees. If the entries that it might move do not fit on the disk, it waits, and asks for the
//! truncation of all groups.
//!
//! Failure: after any error the log is poisoned and refuses to append. raft-engine panics when an fsync fails, because the
//! pages are gone then and a second fsync would lie; the owner of the thread lets the process die, or poisons the embedded
//! node. Damage found by a checksum is refused, with one exception: a batch that was torn while it was written is cut off,
//! since it was never acknowledged ([`super::torn`] proves that).
//!
//! A read looks up the location of its entries and then reads the files; a purge may move the entries and recycle the
//! files in between. The read then notices that the oldest file has changed, and starts over.
//!
//! Invariant: batches are written one after the other, each durable before the next begins.

use super::block_cache::BlockCache;
use super::check::{check_append, entry_bytes, only_truncates, select_entries};
use super::condensed::{self, GroupContent, MAX_COPIED_BYTES, MIN_FREED_BYTES};
use super::heavy::{HeavyGroups, MAX_MOVED_ENTRIES};
use super::tail::EntryCache;
use super::torn::RewriteProgress;
use super::zeroed::ZeroedFileSystem;
use super::{GroupAppend, LogBatch, LogStore, StoreMetadataKind, torn};
use crate::directory::{TEMP_FILE_EXTENSION, bytes_of_files, sync_dir};
use crate::{DiskSpace, Error, RangeId, invariant};
use parking_lot::Mutex;
use raft::eraftpb::{Entry, HardState};
use raft_engine::internals::LogQueue;
use raft_engine::{Command, Config, Engine, MessageExt, ReadableSize, RecoveryMode};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Key of a group's hard state among its key-values.
const HARD_STATE_KEY: &[u8] = b"hard";
/// The group that holds the store's own values; no range has this id.
const STORE_GROUP: u64 = 0;
/// The key of [`LogStore::granted`] in that group.
const GRANTED_BOUND_KEY: &[u8] = b"granted";
/// Most bytes of entries that one read returns, whatever the caller allows.
const MAX_READ_BYTES: u64 = 1 << 30;
/// On a small disk, the moved entries are rewritten once this share of them is garbage. The share counts entries, and a
/// few large ones outweigh many of idle groups.
const SMALL_DISK_GARBAGE_RATIO: f64 = 0.02;

/// The memory of a removed group. The purge that moves its removal gives it an empty index again, which raft-engine keeps
/// until it is closed.
pub(super) const REMOVED_GROUP_OVERHEAD_BYTES: u64 = 1_750;

/// How much disk and memory a [`DiskLog`] may use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSettings {
    /// Size of a log file, in bytes.
    pub segment_bytes: u64,
    /// Size of all log files above which [`LogStore::purge`] reclaims some, in bytes.
    pub purge_bytes: u64,
    /// Recent entries kept in memory, in bytes.
    pub tail_bytes: u64,
    /// Whether the log keeps close to these sizes even with large entries, at the price of more snapshots for absent
    /// followers.
    pub is_on_small_disk: bool,
}

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings { segment_bytes: 32 << 20, purge_bytes: 256 << 20, tail_bytes: 16 << 20, is_on_small_disk: false }
    }
}

/// Tells raft-engine the type of the log's entries.
struct RaftEntryExt;

impl MessageExt for RaftEntryExt {
    type Entry = Entry;

    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

/// The in-memory state that readers need besides the files.
#[derive(Debug)]
struct InMemoryLogState {
    tail: EntryCache,
    /// Truncations that wait for the next append: entries below are hidden.
    hidden: BTreeMap<RangeId, u64>,
    /// Only on a small disk.
    heavy: Option<HeavyGroups>,
}

/// A [`LogStore`] on disk.
pub struct DiskLog {
    engine: Engine<ZeroedFileSystem>,
    file_system: Arc<ZeroedFileSystem>,
    /// The bytes of the files at opening, and of all batches since. Purges are not subtracted.
    written_bytes: AtomicU64,
    path: PathBuf,
    /// One writer at a time; holds the first failure. Held for one append with its fsync, and taken before `recent`.
    failure: Mutex<Option<Error>>,
    /// Held for one lookup or for taking over one batch, never during input or output.
    recent: Mutex<InMemoryLogState>,
    cache: BlockCache,
    /// Held for one purge.
    rewritten: Mutex<Option<RewriteProgress>>,
    /// The files for the first purge to delete. Opening deletes nothing, since the store may yet refuse the directory.
    orphans: Mutex<Vec<PathBuf>>,
    /// The most files that the append queue has without a purge.
    max_files: u64,
}

impl DiskLog {
    /// Opens the log in the directory `path`, which is created if it is missing. Its parent must exist.
    ///
    /// # Errors
    /// [`Error::Damaged`] if a batch that was durable is broken or files are missing, [`Error::Locked`] if another log
    /// has it open, [`Error::DiskFull`] or [`Error::Io`] if the disk refuses.
    pub fn open(path: &Path, settings: &LogSettings) -> Result<DiskLog, Error> {
        prepare_log_directory(path)?;
        let file_system = Arc::new(ZeroedFileSystem::default());
        let engine = Engine::open_with_file_system(config(path, settings)?, file_system.clone())
            .map_err(|error| map_open_error(error, path))?;
        let heavy = settings.is_on_small_disk.then(|| HeavyGroups::new(settings.segment_bytes));
        let recent = InMemoryLogState { tail: EntryCache::new(settings.tail_bytes), hidden: BTreeMap::new(), heavy };
        Ok(DiskLog {
            orphans: Mutex::new(find_orphan_files(&engine, path)?),
            max_files: settings.purge_bytes / settings.segment_bytes,
            engine,
            file_system,
            written_bytes: AtomicU64::new(bytes_of_files(path)),
            path: path.to_path_buf(),
            failure: Mutex::new(None),
            recent: Mutex::new(recent),
            cache: BlockCache::default(),
            rewritten: Mutex::new(RewriteProgress::read(path)?),
        })
    }

    /// Reads `[low, high)` from the files.
    fn read(&self, range: RangeId, low: u64, high: u64, max_bytes: usize) -> raft_engine::Result<Vec<Entry>> {
        let oldest = || [LogQueue::Append, LogQueue::Rewrite].map(|queue| self.engine.file_span(queue).0);
        loop {
            let before = oldest();
            let mut entries = Vec::new();
            let found = self.engine.fetch_entries_to::<RaftEntryExt>(range.0, low, high, Some(max_bytes), &mut entries);
            // Files are only removed from the front, and before they are reused.
            if oldest() == before {
                return found.map(|_| entries);
            }
        }
    }

    fn bounds_above(&self, range: RangeId, hidden: Option<u64>) -> Option<(u64, u64)> {
        let first = self.engine.first_index(range.0)?.max(hidden.unwrap_or(0));
        let last = self.engine.last_index(range.0)?;
        (first <= last).then_some((first, last))
    }

    fn hide_truncated_entries(&self, batch: &LogBatch) {
        let mut recent = self.recent.lock();
        for group in &batch.groups {
            let Some(to) = group.truncate_to else { continue };
            let hidden = recent.hidden.entry(group.range).or_default();
            *hidden = to.max(*hidden);
            recent.tail.truncate(group.range, to);
        }
    }

    /// Writes the waiting truncations, then the batch. The caller holds `failure`.
    fn write(&self, batch: LogBatch) -> Result<(), Error> {
        let mut encoded = raft_engine::LogBatch::with_capacity(batch.groups.len() * 2);
        {
            let recent = self.recent.lock();
            for group in &batch.groups {
                check_append(group, self.bounds_above(group.range, recent.hidden.get(&group.range).copied()))?;
            }
            for (range, index) in &recent.hidden {
                encoded.add_command(range.0, Command::Compact { index: *index });
            }
        }
        for group in &batch.groups {
            encode(group, &mut encoded).map_err(|error| map_error(error, &self.path))?;
        }
        if let Some(granted) = batch.granted {
            let put = encoded.put(STORE_GROUP, GRANTED_BOUND_KEY.to_vec(), granted.to_le_bytes().to_vec());
            put.map_err(|error| map_error(error, &self.path))?;
        }
        for (note, value) in batch.notes {
            encoded.put(STORE_GROUP, key_of(note).to_vec(), value).map_err(|error| map_error(error, &self.path))?;
        }
        let bytes = self.engine.write(&mut encoded, true).map_err(|error| map_error(error, &self.path))?;
        self.written_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let mut recent = self.recent.lock();
        recent.hidden.clear();
        if let Some(heavy) = &mut recent.heavy {
            heavy.count(&batch.groups);
        }
        for group in batch.groups {
            let range = group.range;
            recent.tail.append(group);
            let last = || recent.tail.entries(range)?.back();
            invariant!(
                last().is_none_or(|last| self.engine.last_index(range.0) == Some(last.index)),
                "the cached entries of {range} end elsewhere than its log"
            );
        }
        Ok(())
    }

    fn write_waiting_truncations(&self) -> Result<(), Error> {
        self.unless_poisoned(|| {
            let nothing_waits = self.recent.lock().hidden.is_empty();
            if nothing_waits { Ok(()) } else { self.write(LogBatch::default()) }
        })
    }

    /// Replaces all files by one, if that frees at least half of their bytes; returns whether it did. The caller holds `failure`.
    fn condense(&self) -> Result<bool, Error> {
        let written = self.written_bytes.load(Ordering::Relaxed);
        if written < MIN_FREED_BYTES {
            return Ok(false);
        }
        let max_bytes = MAX_COPIED_BYTES.min(written / 2);
        let Some(content) = self.read_content(max_bytes)? else { return Ok(false) };
        if condensed::has_rewritten_content(&self.path)? {
            // A failed append would poison the log.
            if DiskSpace::of(&self.path).is_ok_and(|space| space.capacity > 0 && space.available < 2 * max_bytes) {
                return Ok(false);
            }
            self.append_again(&content).map_err(|error| map_error(error, &self.path))?;
            condensed::delete_rewrite_queue(&self.path)?;
        }
        condensed::replace_append_queue(&self.path, self.engine.file_span(LogQueue::Append).1, &content)
    }

    /// The entries and values of all groups; `None` if the entries have more than `max_bytes`.
    fn read_content(&self, mut max_bytes: u64) -> Result<Option<Vec<GroupContent>>, Error> {
        let mut content = Vec::new();
        for range in std::iter::once(RangeId(STORE_GROUP)).chain(self.groups()?) {
            let (first, end) = self.bounds(range)?.map_or((0, 0), |(first, last)| (first, last + 1));
            let entries = self.entries(range, first, end, max_bytes)?;
            let bytes: u64 = entries.iter().map(entry_bytes).sum();
            if bytes > max_bytes || (entries.len() as u64) < end - first {
                return Ok(None);
            }
            max_bytes -= bytes;
            let mut values = Vec::new();
            let scanned = self.engine.scan_raw_messages(range.0, None, None, false, |key, value| {
                values.push((key.to_vec(), value.to_vec()));
                true
            });
            scanned.map_err(|error| map_error(error, &self.path))?;
            content.push(GroupContent { group: range.0, entries, values });
        }
        Ok(Some(content))
    }

    /// Appends `content` in place of all that its groups hold, so that no older batch is needed for them.
    fn append_again(&self, content: &[GroupContent]) -> raft_engine::Result<()> {
        let mut batch = raft_engine::LogBatch::default();
        for GroupContent { group, entries, values } in content {
            batch.add_command(*group, Command::Clean);
            batch.add_entries::<RaftEntryExt>(*group, entries)?;
            values.iter().try_for_each(|(key, value)| batch.put(*group, key.clone(), value.clone()))?;
        }
        self.engine.write(&mut batch, true).map(drop)
    }

    fn has_content(&self, group: u64) -> bool {
        self.engine.last_index(group).is_some() || self.engine.get(group, HARD_STATE_KEY).is_some()
    }

    /// Counts the memory of removed groups against that of the recent entries.
    fn charge_removed_groups(&self) {
        let removed =
            self.engine.raft_groups().into_iter().filter(|group| *group != STORE_GROUP && !self.has_content(*group));
        let bytes = removed.count() as u64 * REMOVED_GROUP_OVERHEAD_BYTES;
        self.recent.lock().tail.reserve(bytes);
    }

    /// Whether the disk can take the entries that a purge might move. Reads them only if it is nearly full.
    fn has_room_to_purge(&self) -> Result<bool, Error> {
        let Ok(DiskSpace { capacity: 1.., available }) = DiskSpace::of(&self.path) else { return Ok(true) };
        // Flushes need room meanwhile.
        let mut room = available / 2;
        if room >= bytes_of_files(&self.path) {
            return Ok(true);
        }
        for range in self.groups()? {
            let Some((first, last)) = self.bounds(range)? else { continue };
            let count = (last + 1 - first).min(MAX_MOVED_ENTRIES);
            let oldest = match self.entries(range, first, first + count, room) {
                // The group has been truncated meanwhile.
                Err(Error::LogGap { .. }) => continue,
                oldest => oldest?,
            };
            let bytes: u64 = oldest.iter().map(|entry| entry.data.len() as u64).sum();
            if bytes > room || (oldest.len() as u64) < count {
                return Ok(false);
            }
            room -= bytes;
        }
        Ok(true)
    }

    /// A file that cannot be deleted only takes space, and the next start tries again.
    fn delete_orphans(&self) {
        let orphans = std::mem::take(&mut *self.orphans.lock());
        for path in orphans {
            match std::fs::remove_file(&path) {
                Ok(()) => tracing::info!(file = %path.display(), "deleted a log file that a crash left behind"),
                Err(error) => tracing::warn!(file = %path.display(), %error, "cannot delete an unused log file"),
            }
        }
    }

    /// Runs `write` unless an earlier one failed; remembers its failure.
    fn unless_poisoned<T>(&self, write: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
        let mut failure = self.failure.lock();
        if let Some(first) = &*failure {
            return Err(first.to_sticky_error());
        }
        let result = write();
        if let Err(error) = &result {
            *failure = Some(error.clone());
        }
        result
    }
}

impl LogStore for DiskLog {
    fn append(&self, batch: LogBatch, sync: bool) -> Result<(), Error> {
        self.unless_poisoned(|| {
            if !sync && only_truncates(&batch) {
                self.hide_truncated_entries(&batch);
                return Ok(());
            }
            self.write(batch)
        })
    }

    fn entries(&self, range: RangeId, low: u64, high: u64, max_bytes: u64) -> Result<Vec<Entry>, Error> {
        if low >= high {
            return Ok(Vec::new());
        }
        let gap = || Error::LogGap { range, low, high };
        let bounds = {
            let recent = self.recent.lock();
            let stored =
                recent.tail.entries(range).filter(|stored| stored.front().is_some_and(|entry| entry.index <= low));
            if let Some(stored) = stored {
                let bounds = stored.front().zip(stored.back()).map(|(first, last)| (first.index, last.index));
                return select_entries(stored, bounds, low, high, max_bytes).ok_or_else(gap);
            }
            self.bounds_above(range, recent.hidden.get(&range).copied())
        };
        let (first, last) = bounds.ok_or_else(gap)?;
        if low < first || high > last.saturating_add(1) {
            return Err(gap());
        }
        let max_bytes = max_bytes.min(MAX_READ_BYTES) as usize;
        match self.cache.with_clean_cache(|| self.read(range, low, high, max_bytes)) {
            Ok(entries) => Ok(entries),
            Err(raft_engine::Error::EntryCompacted | raft_engine::Error::EntryNotFound) => Err(gap()),
            Err(error) => Err(map_error(error, &self.path)),
        }
    }

    fn bounds(&self, range: RangeId) -> Result<Option<(u64, u64)>, Error> {
        let hidden = self.recent.lock().hidden.get(&range).copied();
        Ok(self.bounds_above(range, hidden))
    }

    fn hard_state(&self, range: RangeId) -> Result<Option<HardState>, Error> {
        self.engine.get_message(range.0, HARD_STATE_KEY).map_err(|error| map_error(error, &self.path))
    }

    fn granted(&self) -> Result<u64, Error> {
        let Some(found) = self.engine.get(STORE_GROUP, GRANTED_BOUND_KEY) else { return Ok(0) };
        let damaged = || Error::Damaged(format!("{}: what was granted is not 8 bytes long", self.path.display()));
        found.try_into().map(u64::from_le_bytes).map_err(|_| damaged())
    }

    fn note(&self, note: StoreMetadataKind) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.engine.get(STORE_GROUP, key_of(note)))
    }

    fn memory(&self) -> u64 {
        self.recent.lock().tail.bytes()
    }

    fn groups(&self) -> Result<Vec<RangeId>, Error> {
        let mut groups = self.engine.raft_groups();
        groups.retain(|&group| self.has_content(group));
        groups.sort_unstable();
        Ok(groups.into_iter().map(RangeId).collect())
    }

    fn purge(&self) -> Result<Vec<RangeId>, Error> {
        // First, since the rest may need the space.
        self.delete_orphans();
        self.write_waiting_truncations()?;
        if !self.has_room_to_purge()? {
            return self.groups();
        }
        let mut rewritten = self.rewritten.lock();
        let oldest = self.engine.file_span(LogQueue::Append).0;
        let purged = self.cache.with_clean_cache(|| self.engine.purge_expired_files());
        if self.engine.file_span(LogQueue::Append).0 > oldest {
            self.charge_removed_groups();
        }
        let pinned = purged.map_err(|error| map_error(error, &self.path)).and_then(|pinned| {
            let newest = self.engine.file_span(LogQueue::Rewrite).1;
            *rewritten = RewriteProgress::advance(&self.path, newest, *rewritten)?;
            Ok(pinned)
        });
        let pinned = self.unless_poisoned(|| pinned)?;
        let mut pinned = Vec::from_iter(pinned.into_iter().map(RangeId));
        pinned.extend(self.recent.lock().heavy.iter_mut().flat_map(HeavyGroups::on_purge));
        Ok(pinned)
    }

    fn needs_purge(&self) -> bool {
        let (first, last) = self.engine.file_span(LogQueue::Append);
        last - first + 1 > self.max_files || !self.orphans.lock().is_empty()
    }

    fn close(&self, truncations: LogBatch) -> Result<(), Error> {
        self.append(truncations, false)?;
        let is_condensed = self.unless_poisoned(|| self.condense())?;
        self.file_system.is_emptied.store(is_condensed, Ordering::Relaxed);
        let truncated = if is_condensed { Ok(()) } else { self.write_waiting_truncations() };
        // raft-engine still has the deleted files open, and what it wrote there would be lost.
        self.failure.lock().get_or_insert_with(|| Error::Poisoned("the log is closed".into()));
        truncated
    }
}

impl std::fmt::Debug for DiskLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskLog").field("path", &self.path).finish_non_exhaustive()
    }
}

fn key_of(note: StoreMetadataKind) -> &'static [u8] {
    match note {
        StoreMetadataKind::Boot => b"life",
        StoreMetadataKind::EarlierBoots => b"lives",
        StoreMetadataKind::Peers => b"marks",
    }
}

fn encode(group: &GroupAppend, batch: &mut raft_engine::LogBatch) -> raft_engine::Result<()> {
    let range = group.range.0;
    if group.reset {
        batch.add_command(range, Command::Clean);
    }
    batch.add_entries::<RaftEntryExt>(range, &group.entries)?;
    if let Some(hard_state) = &group.hard_state {
        batch.put_message(range, HARD_STATE_KEY.to_vec(), hard_state)?;
    }
    if let Some(index) = group.truncate_to {
        batch.add_command(range, Command::Compact { index });
    }
    Ok(())
}

fn config(path: &Path, settings: &LogSettings) -> Result<Config, Error> {
    let what = || format!("opening {}", path.display());
    let invalid = || std::io::Error::new(ErrorKind::InvalidInput, "the path is not valid UTF-8");
    let dir = path.to_str().ok_or_else(|| Error::io(what(), invalid()))?.to_owned();
    let usual = Config::default();
    Ok(Config {
        dir,
        recovery_mode: RecoveryMode::TolerateTailCorruption,
        recovery_threads: 2,
        batch_compression_threshold: ReadableSize(0),
        target_file_size: ReadableSize(settings.segment_bytes),
        purge_threshold: ReadableSize(settings.purge_bytes),
        purge_rewrite_garbage_ratio: match settings.is_on_small_disk {
            true => SMALL_DISK_GARBAGE_RATIO,
            false => usual.purge_rewrite_garbage_ratio,
        },
        enable_log_recycle: true,
        ..usual
    })
}

/// Makes a new directory a log with a first file, and checks the newest files of an existing one.
fn prepare_log_directory(path: &Path) -> Result<(), Error> {
    let failed = |error| Error::io(format!("creating {}", path.display()), error);
    if !path.exists() {
        std::fs::create_dir(path).map_err(failed)?;
        sync_dir(path.parent().unwrap_or(path))?;
    }
    match torn::has_files(path)? {
        (true, true) => torn::check_tail(path),
        (true, false) => Err(Error::Damaged(format!("{} lacks its log files", path.display()))),
        (false, _) => {
            torn::write_first_file(path)?;
            sync_dir(path)
        }
    }
}

/// The purged files that a crash has left behind. raft-engine keeps the oldest of them for reuse, deletes those that follow,
/// and renames the kept ones only when it is closed. At opening it skips all files before such a gap, and never deletes them.
/// An interrupted close leaves such files too, or a temporary one.
fn find_orphan_files(engine: &Engine<ZeroedFileSystem>, path: &Path) -> Result<Vec<PathBuf>, Error> {
    let (first, _) = engine.file_span(LogQueue::Append);
    let files = torn::files(path, torn::APPEND_QUEUE_EXTENSION)?.into_iter();
    let unused = files.filter(|(number, _)| *number < first).chain(torn::files(path, TEMP_FILE_EXTENSION)?);
    Ok(unused.map(|(_, file)| file).collect())
}

fn map_open_error(error: raft_engine::Error, path: &Path) -> Error {
    match error {
        // Recovery truncates a broken file, which fails for the older ones because they are open for reading only.
        raft_engine::Error::Io(source) if source.kind() == ErrorKind::InvalidInput => {
            Error::Damaged(format!("{}: an older file is broken ({source})", path.display()))
        }
        raft_engine::Error::Other(other) if other.to_string().contains("lock file") => {
            Error::Locked { dir: path.to_path_buf(), pid: 0 }
        }
        other => map_error(other, path),
    }
}

fn map_error(error: raft_engine::Error, path: &Path) -> Error {
    let what = path.display().to_string();
    match error {
        raft_engine::Error::Io(source) if source.kind() == ErrorKind::UnexpectedEof => {
            Error::Damaged(format!("{what}: {source}"))
        }
        raft_engine::Error::Io(source) => Error::io(what, source),
        raft_engine::Error::TryAgain(text) if text.contains("nospace") => Error::DiskFull(what),
        damage @ (raft_engine::Error::Corruption(_)
        | raft_engine::Error::Codec(_)
        | raft_engine::Error::Protobuf(_)) => Error::Damaged(format!("{what}: {damage}")),
        other => Error::io(what, std::io::Error::other(other)),
    }
}
