//! The ballast: a file without content that keeps disk space from other programs, until the node needs it.
//!
//! The blocks are reserved and never written, so resizing it takes no time. A file system that cannot reserve blocks
//! gets an empty file. Releases that do not know the file ignore it.

use rustix::fs::{FallocateFlags, fallocate};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

const BALLAST_FILE: &str = "ballast";
/// The unit in which `stat` counts a file's blocks.
const STAT_BLOCK_BYTES: u64 = 512;

/// The ballast file of a data directory.
#[derive(Debug)]
pub struct Ballast {
    path: PathBuf,
    bytes: AtomicU64,
}

impl Ballast {
    /// The ballast of `directory`, which need not have one.
    pub(crate) fn find(directory: &Path) -> Ballast {
        let ballast = Ballast { path: directory.join(BALLAST_FILE), bytes: AtomicU64::new(0) };
        ballast.measure();
        ballast
    }

    /// The bytes that deleting the file would free, as of the last [`Ballast::measure`] or [`Ballast::resize`].
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Looks at the file again, since an operator may have deleted it. Returns [`Ballast::bytes`].
    pub fn measure(&self) -> u64 {
        // A copy of the directory may have made the file sparse.
        let bytes = fs::metadata(&self.path).map_or(0, |file| file.len().min(file.blocks() * STAT_BLOCK_BYTES));
        self.bytes.store(bytes, Ordering::Relaxed);
        bytes
    }

    /// Gives the file this size; 0 deletes it.
    ///
    /// # Errors
    /// An I/O error, such as a full disk. The file then keeps its size.
    pub fn resize(&self, bytes: u64) -> io::Result<()> {
        let resized = if bytes == 0 { fs::remove_file(&self.path) } else { self.reserve(bytes) };
        self.measure();
        resized
    }

    fn reserve(&self, bytes: u64) -> io::Result<()> {
        let file = File::options().write(true).create(true).truncate(false).open(&self.path)?;
        let held = self.bytes();
        if bytes > held
            && let Err(error) = fallocate(&file, FallocateFlags::empty(), 0, bytes)
        {
            // A call that fails may keep the blocks that it has got.
            file.set_len(held)?;
            return Err(error.into());
        }
        file.set_len(bytes)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_reserved_blocks_count() {
        let dir = tempfile::tempdir().unwrap();
        File::create(dir.path().join(BALLAST_FILE)).unwrap().set_len(8 << 20).unwrap();
        let ballast = Ballast::find(dir.path());
        assert_eq!(ballast.bytes(), 0);
        for bytes in [4 << 20, 1 << 20, 0] {
            ballast.resize(bytes).unwrap();
            assert_eq!(Ballast::find(dir.path()).bytes(), bytes);
        }
        assert!(!dir.path().join(BALLAST_FILE).exists());
    }
}
