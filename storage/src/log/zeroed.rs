//! Log files whose space is written, not only reserved, before entries go there.
//!
//! Where a file has grown or was only reserved, an fsync has to write the file system's journal too, to hide the former
//! contents of these blocks; and all syncs on that file system queue for its journal. So zeros are written ahead of the
//! entries, as in PostgreSQL (`wal_init_zero`), two mebibytes at a time. A recycled file was written before and needs
//! none. Nor do large batches: writing their bytes twice costs more than the journal.

use super::file::{FileCursor, LogFile};
use raft_engine::env::{FileSystem, Handle, Permission, WriteExt};
use std::fs::File;
use std::io::{Result, Seek, SeekFrom, Write};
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
}

impl Write for ZeroedWriter {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.mean = (self.mean * (RECENT_BATCH_COUNT - 1) + bytes.len()) / RECENT_BATCH_COUNT;
        self.cursor.write(bytes)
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
        let position = self.cursor.stream_position()?;
        self.cursor.seek(SeekFrom::Start(offset as u64))?;
        let mut pieces = (0..size).step_by(ZEROS.len()).map(|done| &ZEROS[..ZEROS.len().min(size - done)]);
        let written = pieces.try_for_each(|piece| self.cursor.write_all(piece));
        self.cursor.seek(SeekFrom::Start(position))?;
        written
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
        Ok(ZeroedWriter { cursor: FileCursor::new(handle), mean: 0 })
    }
}
