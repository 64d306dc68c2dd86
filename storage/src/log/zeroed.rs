//! Log files whose space is written, not only reserved, before entries go there.
//!
//! Where a file has grown or was only reserved, an fsync has to write the file system's journal too, to hide the former
//! contents of these blocks; and all syncs on that file system queue for its journal. So zeros go ahead of the entries, as
//! in PostgreSQL (`wal_init_zero`), two mebibytes at a time. A recycled file was written before and needs none.
//! Nor do large batches: writing their bytes twice costs more than the journal.

use raft_engine::env::{DefaultFileSystem, FileSystem, Permission, WriteExt};
use std::io::{Result, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::Arc;

type Plain = DefaultFileSystem;

/// Mean size of recent batches from which on their space is only reserved, and how many count as recent.
const LARGE_BYTES: usize = 128 << 10;
const RECENT: usize = 4;

/// The file system as raft-engine finds it, but for reserving.
#[derive(Debug)]
pub(super) struct Zeroed;

/// Writes one log file.
pub(super) struct Writer {
    file: <Plain as FileSystem>::Writer,
    /// Moving average of the bytes of a write.
    mean: usize,
}

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.mean = (self.mean * (RECENT - 1) + bytes.len()) / RECENT;
        self.file.write(bytes)
    }

    fn flush(&mut self) -> Result<()> {
        self.file.flush()
    }
}

impl Seek for Writer {
    fn seek(&mut self, to: SeekFrom) -> Result<u64> {
        self.file.seek(to)
    }
}

impl WriteExt for Writer {
    fn truncate(&mut self, offset: usize) -> Result<()> {
        self.file.truncate(offset)
    }

    /// Where this fails, raft-engine goes on and lets the file grow.
    fn allocate(&mut self, offset: usize, size: usize) -> Result<()> {
        if self.mean >= LARGE_BYTES {
            return self.file.allocate(offset, size);
        }
        let position = self.file.stream_position()?;
        self.file.seek(SeekFrom::Start(offset as u64))?;
        let written = self.file.write_all(&vec![0; size]);
        self.file.seek(SeekFrom::Start(position))?;
        written
    }
}

impl FileSystem for Zeroed {
    type Handle = <Plain as FileSystem>::Handle;
    type Reader = <Plain as FileSystem>::Reader;
    type Writer = Writer;

    fn create<P: AsRef<Path>>(&self, path: P) -> Result<Self::Handle> {
        DefaultFileSystem.create(path)
    }

    fn open<P: AsRef<Path>>(&self, path: P, permission: Permission) -> Result<Self::Handle> {
        DefaultFileSystem.open(path, permission)
    }

    fn delete<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        DefaultFileSystem.delete(path)
    }

    fn rename<P: AsRef<Path>>(&self, from: P, to: P) -> Result<()> {
        DefaultFileSystem.rename(from, to)
    }

    fn new_reader(&self, handle: Arc<Self::Handle>) -> Result<Self::Reader> {
        DefaultFileSystem.new_reader(handle)
    }

    fn new_writer(&self, handle: Arc<Self::Handle>) -> Result<Self::Writer> {
        DefaultFileSystem.new_writer(handle).map(|file| Writer { file, mean: 0 })
    }
}
