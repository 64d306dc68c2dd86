//! The engine's interface to the disk: the operations at which a crash, a full disk or a broken one shows.
//!
//! lsm-tree writes tables itself and syncs them when they are complete. The engine only starts the write-back of their
//! pages, lists them in the manifest and removes them.

use crate::directory::replace_file;
use crate::{DiskSpace, Error, codec};
use bincode::{Decode, Encode};
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::Path;

/// The engine's file operations. Tests implement them with a disk that fails.
pub(super) trait FileOperations: Send + Sync + 'static {
    /// Appends `bytes` to the open file at `path`; they are durable when it returns.
    fn append(&self, path: &Path, file: &File, bytes: &[u8]) -> Result<(), Error>;

    /// Replaces `path` by a file with these bytes; after a crash it is the old one or the new one.
    fn replace(&self, path: &Path, bytes: &[u8]) -> Result<(), Error>;

    /// Starts writing back the dirty pages of a table that is being written, without waiting. Otherwise the table's
    /// final fsync, and those of concurrent commits, would wait for all of them.
    fn write_back(&self, path: &Path, table: &File) -> Result<(), Error>;

    /// Removes a table.
    fn remove(&self, path: &Path) -> Result<(), Error>;

    /// The free bytes of the disk under `directory`, if it tells them.
    fn available_bytes(&self, directory: &Path) -> Option<u64>;
}

/// The file system.
pub(super) struct DiskFiles;

impl FileOperations for DiskFiles {
    fn append(&self, path: &Path, mut file: &File, bytes: &[u8]) -> Result<(), Error> {
        let appended = file.write_all(bytes).and_then(|()| file.sync_data());
        appended.map_err(|error| Error::io(format!("appending to {}", path.display()), error))
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> Result<(), Error> {
        replace_file(path, bytes)
    }

    fn write_back(&self, path: &Path, table: &File) -> Result<(), Error> {
        match start_writing(table) {
            Err(error) if !is_unsupported(&error) => Err(Error::io(format!("writing {}", path.display()), error)),
            _ => Ok(()),
        }
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        match std::fs::remove_file(path) {
            // A table that was missing is removed too, once its replicas are replaced.
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(Error::io(format!("removing {}", path.display()), error))
            }
            _ => Ok(()),
        }
    }

    fn available_bytes(&self, directory: &Path) -> Option<u64> {
        let space = DiskSpace::of(directory).ok()?;
        (space.capacity > 0).then_some(space.available)
    }
}

/// Encodes a note: a small, optional file beside the manifest.
pub(super) fn encode_side_file(content: &impl Encode) -> Vec<u8> {
    let mut bytes = codec::encode(content);
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

/// The content of a note; `None` unless the file exists and is intact.
pub(super) fn read_side_file<T: Decode<()>>(path: &Path) -> Option<T> {
    let bytes = std::fs::read(path).ok()?;
    let (body, crc) = bytes.split_last_chunk()?;
    (crc32fast::hash(body) == u32::from_le_bytes(*crc)).then(|| codec::decode(body).ok()).flatten()
}

/// Whether a kernel, a sandbox or a file system lacks the call. The table's fsync writes the pages then.
fn is_unsupported(error: &std::io::Error) -> bool {
    [libc::ENOSYS, libc::EOPNOTSUPP, libc::EPERM, libc::EINVAL, libc::ESPIPE].map(Some).contains(&error.raw_os_error())
}

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "no library offers this system call")]
fn start_writing(file: &File) -> std::io::Result<()> {
    let (from, to_the_end) = (0, 0);
    // SAFETY: the descriptor is open as long as `file` is borrowed; the call touches no memory of this process.
    let done = unsafe {
        libc::sync_file_range(std::os::fd::AsRawFd::as_raw_fd(file), from, to_the_end, libc::SYNC_FILE_RANGE_WRITE)
    };
    if done == 0 { Ok(()) } else { Err(std::io::Error::last_os_error()) }
}

#[cfg(not(target_os = "linux"))]
fn start_writing(_: &File) -> std::io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_system_without_early_write_back_is_no_failed_disk() {
        let offered = |code| !is_unsupported(&std::io::Error::from_raw_os_error(code));
        assert_eq!([libc::ENOSYS, libc::EIO, libc::ENOSPC].map(offered), [false, true, true]);
        let device = Path::new("/dev/null");
        DiskFiles.write_back(device, &File::open(device).unwrap()).unwrap();
    }
}
