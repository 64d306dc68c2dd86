//! One file of the log, as a file of the standard library.
//!
//! raft-engine's own handle is inherited by child processes, and its sync on macOS stops at the drive's cache. The standard
//! library opens with `O_CLOEXEC`, and syncs with `F_FULLFSYNC` there.

use raft_engine::env::Handle;
use std::fs::{File, OpenOptions};
use std::io::{Error, ErrorKind, Read, Result, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// An open file, shared by its readers and its writer.
#[derive(Debug)]
pub(super) struct LogFile(File);

impl LogFile {
    pub(super) fn open(path: &Path, options: &OpenOptions) -> Result<LogFile> {
        options.open(path).map(LogFile)
    }

    /// Fails if the process can open no further file. raft-engine opens the directory next, and panics if it cannot.
    pub(super) fn require_spare_descriptor(self) -> Result<LogFile> {
        self.0.try_clone().map(|_| self)
    }

    /// Whether the file's disk has fewer free bytes than these.
    pub(super) fn has_less_room_than(&self, bytes: u64) -> bool {
        crate::spill::free_bytes(&self.0).is_some_and(|free| free < bytes)
    }

    /// Reserves space without writing it, where the file system can.
    #[cfg(target_os = "linux")]
    #[expect(unsafe_code, reason = "the standard library lacks this system call")]
    pub(super) fn reserve(&self, offset: usize, size: usize) -> Result<()> {
        let descriptor = std::os::fd::AsRawFd::as_raw_fd(&self.0);
        // SAFETY: the descriptor is open as long as `self` is borrowed; the call touches no memory of this process.
        let done = unsafe { libc::fallocate(descriptor, 0, offset as libc::off_t, size as libc::off_t) };
        let failed = (done != 0).then(Error::last_os_error);
        failed.filter(|error| error.kind() != ErrorKind::Unsupported).map_or(Ok(()), Err)
    }

    #[cfg(not(target_os = "linux"))]
    pub(super) fn reserve(&self, _offset: usize, _size: usize) -> Result<()> {
        Ok(())
    }
}

impl Handle for LogFile {
    fn truncate(&self, offset: usize) -> Result<()> {
        self.0.set_len(offset as u64)
    }

    fn file_size(&self) -> Result<usize> {
        usize::try_from(self.0.metadata()?.len()).map_err(Error::other)
    }

    fn sync(&self) -> Result<()> {
        self.0.sync_data()
    }
}

/// A position in a file, independent of all others.
pub(super) struct FileCursor {
    pub(super) file: Arc<LogFile>,
    offset: u64,
}

impl FileCursor {
    pub(super) fn new(file: Arc<LogFile>) -> FileCursor {
        FileCursor { file, offset: 0 }
    }
}

impl Read for FileCursor {
    /// Fills the buffer unless the file ends: raft-engine takes a short read for the end.
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let mut filled = 0;
        while filled < buffer.len() {
            match self.file.0.read_at(&mut buffer[filled..], self.offset + filled as u64) {
                Ok(0) => break,
                Ok(count) => filled += count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        self.offset += filled as u64;
        Ok(filled)
    }
}

impl Write for FileCursor {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.file.0.write_all_at(bytes, self.offset).map_err(|error| match error.kind() {
            // raft-engine recognizes a full disk by this word, and then continues in a recycled file.
            ErrorKind::StorageFull => Error::new(ErrorKind::StorageFull, "nospace"),
            _ => error,
        })?;
        self.offset += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

impl Seek for FileCursor {
    fn seek(&mut self, to: SeekFrom) -> Result<u64> {
        let offset = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(by) => self.offset.checked_add_signed(by),
            SeekFrom::End(by) => self.file.0.metadata()?.len().checked_add_signed(by),
        };
        self.offset = offset.ok_or(ErrorKind::InvalidInput)?;
        Ok(self.offset)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use crate::log::{DiskLog, LogSettings};

    #[test]
    fn a_child_process_inherits_no_file_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let _log = DiskLog::open(&dir.path().join("log"), &LogSettings::default()).unwrap();
        let listed = std::process::Command::new("ls").args(["-l", "/proc/self/fd/"]).output().unwrap();
        let listed = String::from_utf8(listed.stdout).unwrap();
        assert!(listed.contains("pipe:") && !listed.contains(dir.path().to_str().unwrap()), "{listed}");
    }
}
