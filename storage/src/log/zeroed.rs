//! Log files whose space is written, not only reserved, before entries go there.
//!
//! Where a file has grown or was only reserved, an fsync has to write the file system's journal too, to hide the former
//! contents of these blocks; and all syncs on that file system queue for its journal. So zeros are written ahead of the
//! entries, as in PostgreSQL (`wal_init_zero`), two mebibytes at a time. A recycled file was written before and needs
//! none. Nor do large batches: writing their bytes twice costs more than the journal.
//!
//! A start would wait for its first two mebibytes, and many programs write far less. So a file that is opened again gets its
//! zeros in steps that double.

use super::file::{FileCursor, LogFile};
use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};
use std::fs::File;
use std::io::{Result, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The mean size of recent batches from which space is only reserved, and the number of batches that count as recent.
const LARGE_BATCH_BYTES: usize = 128 << 10;
const RECENT_BATCH_COUNT: usize = 4;
/// The log takes no more than this fraction (1/n) of the free space ahead of time. The last bytes of a disk must serve
/// flushes too.
const FREE_SPACE_DIVISOR: u64 = 4;

/// One write of zeros. The page cache makes its folios as large as a write, and each later append and fsync visits all blocks of
/// the folio that it touches.
static ZEROS: [u8; 64 << 10] = [0; 64 << 10];

/// The file system under raft-engine.
#[derive(Debug, Default)]
pub(super) struct ZeroedFileSystem {
    /// Whether a close has deleted the files that raft-engine keeps for reuse. It renames those when it is dropped.
    pub(super) is_emptied: AtomicBool,
}

/// Writes one log file.
pub(super) struct ZeroedWriter {
    cursor: FileCursor,
    /// Moving average of the bytes of a write.
    mean: usize,
    /// The space that raft-engine has allocated, and that has no zeros yet.
    unzeroed: Range<u64>,
    /// The bytes of zeros that the next step writes at most.
    step: u64,
}

impl ZeroedWriter {
    /// Writes zeros behind `end`, if a write up to there has passed the last of them.
    fn zero_behind(&mut self, end: u64) -> Result<()> {
        if self.unzeroed.is_empty() || end <= self.unzeroed.start {
            return Ok(());
        }
        self.unzeroed.start = end.saturating_add(self.step).min(self.unzeroed.end);
        self.step = self.step.saturating_mul(2);
        let size = self.unzeroed.start.saturating_sub(end) as usize;
        // The disk may have filled up since the space was allocated.
        if self.cursor.file.has_less_room_than(size as u64 * FREE_SPACE_DIVISOR) {
            return Ok(());
        }
        let mut cursor = FileCursor::new(self.cursor.file.clone());
        cursor.seek(SeekFrom::Start(end))?;
        (0..size).step_by(ZEROS.len()).try_for_each(|done| cursor.write_all(&ZEROS[..ZEROS.len().min(size - done)]))
    }
}

impl Write for ZeroedWriter {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.mean = (self.mean * (RECENT_BATCH_COUNT - 1) + bytes.len()) / RECENT_BATCH_COUNT;
        // The bytes go first, so that the zeros cannot take the last room from them.
        let written = self.cursor.write(bytes)?;
        let end = self.cursor.stream_position()?;
        if let Err(error) = self.zero_behind(end) {
            tracing::warn!(%error, "the log file grows without zeros ahead");
        }
        Ok(written)
    }

    fn flush(&mut self) -> Result<()> {
        self.cursor.flush()
    }
}

impl Seek for ZeroedWriter {
    fn seek(&mut self, to: SeekFrom) -> Result<u64> {
        self.cursor.seek(to)
    }
}

impl WriteExt for ZeroedWriter {
    fn truncate(&mut self, offset: usize) -> Result<()> {
        self.unzeroed = 0..0;
        self.cursor.file.truncate(offset)?;
        self.cursor.seek(SeekFrom::Start(offset as u64)).map(drop)
    }

    /// If this fails, raft-engine continues and lets the file grow.
    fn allocate(&mut self, offset: usize, size: usize) -> Result<()> {
        if self.cursor.file.has_less_room_than(size as u64 * FREE_SPACE_DIVISOR) {
            return Ok(());
        }
        if self.mean >= LARGE_BATCH_BYTES {
            return self.cursor.file.reserve(offset, size);
        }
        self.unzeroed = offset as u64..(offset + size) as u64;
        Ok(())
    }
}

impl FileSystem for ZeroedFileSystem {
    type Handle = LogFile;
    type Reader = FileCursor;
    type Writer = ZeroedWriter;

    fn create<P: AsRef<Path>>(&self, path: P) -> Result<LogFile> {
        let created = LogFile::open(path.as_ref(), File::options().read(true).write(true).create(true).truncate(false));
        created?.require_spare_descriptor()
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> Result<LogFile> {
        let writes = matches!(permission, Permission::ReadWrite);
        LogFile::open(path.as_ref(), File::options().read(true).write(writes))?.require_spare_descriptor()
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        std::fs::remove_file(path)
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> Result<()> {
        if self.is_emptied.load(Ordering::Relaxed) { Ok(()) } else { std::fs::rename(from, to) }
    }

    fn new_reader(&self, handle: Arc<LogFile>) -> Result<FileCursor> {
        Ok(FileCursor::new(handle))
    }

    fn new_writer(&self, handle: Arc<LogFile>) -> Result<ZeroedWriter> {
        let step = if handle.file_size()? == 0 { u64::MAX } else { ZEROS.len() as u64 };
        Ok(ZeroedWriter { cursor: FileCursor::new(handle), mean: 0, unzeroed: 0..0, step })
    }
}

#[cfg(test)]
mod tests {
    use crate::log::{DiskLog, LogBatch, LogSettings, LogStore, StoreMetadataKind, torn};

    #[test]
    fn zeros_stay_ahead_of_the_batches_in_growing_steps() {
        let dir = tempfile::tempdir().unwrap();
        let log = DiskLog::open(dir.path(), &LogSettings::default()).unwrap();
        let file = torn::file_of(dir.path(), 1, torn::APPEND_QUEUE_EXTENSION);
        let mut lengths = Vec::new();
        for turn in 1..=80 {
            let notes = vec![(StoreMetadataKind::Peers, vec![turn; 30 << 10])];
            log.append(LogBatch { notes, ..LogBatch::default() }, true).unwrap();
            lengths.push(file.metadata().unwrap().len() >> 10);
        }
        lengths.dedup();
        assert_eq!(lengths, [94, 248, 526, 1052, 2048, 4096]);
        drop(log);
        let log = DiskLog::open(dir.path(), &LogSettings::default()).unwrap();
        assert_eq!(log.note(StoreMetadataKind::Peers).unwrap(), Some(vec![80; 30 << 10]));
    }
}
