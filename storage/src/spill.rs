//! Disk space for the rows that statements cannot keep in memory, under a quota.
//!
//! ```text
//!   SpillArea   one for each node: files of its `ScratchDirectory`, or memory where there is no directory
//!   SpillFile   blocks are appended, and read in any order; dropping it returns its bytes to the quota
//!   SpillExtent position and checksum of one block
//! ```
//! Invariant: a file has no name, so a statement that is cancelled, fails or is killed leaves nothing behind.
//! Invariant: spilling leaves the reserve of a disk, at least [`MIN_FREE_DISK_BYTES`], to the log, whose failure would
//! stop the node.

use crate::Error;
use crate::scratch::ScratchDirectory;
use parking_lot::Mutex;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// The smallest [reserve](ScratchDirectory::set_reserve): the free bytes of a disk below which no block is written.
pub const MIN_FREE_DISK_BYTES: u64 = 256 << 20;
/// An area with simulated faults fails one in this many reads and writes.
const OPS_PER_SIMULATED_FAULT: u32 = 512;
const WRITE_ERROR_CONTEXT: &str = "writing rows to the scratch directory";
const READ_ERROR_CONTEXT: &str = "reading rows from the scratch directory";

/// The reason why a block was not written or read. The node keeps running in every case.
#[derive(Debug, thiserror::Error)]
pub enum SpillError {
    /// The node's spill files would exceed this many bytes.
    #[error("the quota of {0} bytes for spilled rows is used up")]
    Quota(u64),
    /// The disk is full, failed, or returned other bytes than were written.
    #[error(transparent)]
    Disk(#[from] Error),
}

/// The spilled rows of a node.
#[derive(Debug)]
pub struct SpillArea {
    scratch: Option<Arc<ScratchDirectory>>,
    quota: AtomicU64,
    used: AtomicU64,
    /// The seed of simulated faults, which counts up with each read and write.
    faults: Option<AtomicU64>,
}

impl SpillArea {
    /// An area of `quota` bytes in `scratch`, or without one in memory.
    #[must_use]
    pub fn new(scratch: Option<Arc<ScratchDirectory>>, quota: u64) -> SpillArea {
        SpillArea { scratch, quota: quota.into(), used: 0.into(), faults: None }
    }

    /// Adds simulated faults: some writes find the disk full and some reads are damaged, as `seed` decides.
    #[must_use]
    pub fn with_faults(self, seed: u64) -> SpillArea {
        SpillArea { faults: Some(seed.into()), ..self }
    }

    /// Sets the quota, in bytes.
    pub fn set_quota(&self, quota: u64) {
        self.quota.store(quota, Relaxed);
    }

    /// Whether spilling frees memory.
    #[must_use]
    pub fn is_on_disk(&self) -> bool {
        self.scratch.is_some()
    }

    /// Bytes of all its files.
    #[must_use]
    pub fn used(&self) -> u64 {
        self.used.load(Relaxed)
    }

    /// An empty file; the disk is first touched by its first block.
    #[must_use]
    pub fn file(self: &Arc<Self>) -> SpillFile {
        SpillFile { area: Arc::clone(self), contents: Mutex::default() }
    }

    fn take(&self, bytes: u64) -> Result<(), SpillError> {
        let quota = self.quota.load(Relaxed);
        let within = |used: u64| used.checked_add(bytes).filter(|used| *used <= quota);
        self.used.fetch_update(Relaxed, Relaxed, within).map(drop).map_err(|_| SpillError::Quota(quota))
    }

    fn should_inject_fault(&self) -> bool {
        let draw = self.faults.as_ref().map(|seed| crc32fast::hash(&seed.fetch_add(1, Relaxed).to_le_bytes()));
        draw.is_some_and(|draw| draw.is_multiple_of(OPS_PER_SIMULATED_FAULT))
    }
}

/// A block of a [`SpillFile`].
#[derive(Clone, Copy, Debug)]
pub struct SpillExtent {
    offset: u64,
    length: usize,
    checksum: u32,
}

/// Blocks of one statement. Its methods block the thread; the lock is held for one read or write.
#[derive(Debug)]
pub struct SpillFile {
    area: Arc<SpillArea>,
    contents: Mutex<SpillFileContents>,
}

#[derive(Debug, Default)]
struct SpillFileContents {
    file: Option<File>,
    /// The blocks, if the area has no directory.
    memory: Vec<u8>,
    length: u64,
}

impl SpillFile {
    /// Appends a block.
    ///
    /// # Errors
    /// [`SpillError::Quota`]; [`Error::DiskFull`] and [`Error::Io`].
    pub fn append(&self, block: &[u8]) -> Result<SpillExtent, SpillError> {
        let mut contents = self.contents.lock();
        let (offset, length) = (contents.length, block.len() as u64);
        self.area.take(length)?;
        contents.length += length;
        if self.area.should_inject_fault() {
            return Err(Error::DiskFull(WRITE_ERROR_CONTEXT.into()).into());
        }
        if let Some(scratch) = &self.area.scratch {
            let file = match &mut contents.file {
                Some(file) => file,
                none => none.insert(scratch.file()?),
            };
            if !scratch.reserve().allows_write(file, length) {
                return Err(Error::DiskFull(WRITE_ERROR_CONTEXT.into()).into());
            }
            let written = file.seek(SeekFrom::Start(offset)).and_then(|_| file.write_all(block));
            written.map_err(|error| Error::io(WRITE_ERROR_CONTEXT, error))?;
        } else {
            contents.memory.resize(offset as usize, 0);
            contents.memory.extend_from_slice(block);
        }
        Ok(SpillExtent { offset, length: block.len(), checksum: crc32fast::hash(block) })
    }

    /// Reads a block.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Damaged`].
    pub fn read(&self, extent: SpillExtent) -> Result<Vec<u8>, SpillError> {
        let (mut contents, mut block) = (self.contents.lock(), vec![0; extent.length]);
        let read = match &mut contents.file {
            Some(file) => file.seek(SeekFrom::Start(extent.offset)).and_then(|_| file.read_exact(&mut block)),
            None => contents.memory.get(extent.offset as usize..).unwrap_or_default().read_exact(&mut block),
        };
        read.map_err(|error| Error::io(READ_ERROR_CONTEXT, error))?;
        if let Some(byte) = block.first_mut().filter(|_| self.area.should_inject_fault()) {
            *byte ^= 1;
        }
        if crc32fast::hash(&block) != extent.checksum {
            return Err(Error::Damaged("a block of spilled rows does not match its checksum".into()).into());
        }
        Ok(block)
    }
}

impl Drop for SpillFile {
    fn drop(&mut self) {
        self.area.used.fetch_sub(self.contents.get_mut().length, Relaxed);
    }
}

/// The free bytes of a disk that temporary files may not take. Clones share the number.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskReserve(Arc<AtomicU64>);

impl DiskReserve {
    pub(crate) fn set(&self, bytes: u64) {
        self.0.store(bytes, Relaxed);
    }

    /// Whether the reserve is still free after `file` has grown by so many bytes.
    pub(crate) fn allows_write(&self, file: &File, bytes: u64) -> bool {
        let reserve = self.0.load(Relaxed).max(MIN_FREE_DISK_BYTES);
        free_bytes(file).is_none_or(|free| free >= reserve.saturating_add(bytes))
    }
}

#[cfg(unix)]
pub(crate) fn free_bytes(file: &File) -> Option<u64> {
    let disk = rustix::fs::fstatvfs(file).ok().filter(|disk| disk.f_blocks > 0)?;
    Some(disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[cfg(not(unix))]
pub(crate) fn free_bytes(_: &File) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_share_the_quota_and_return_it() {
        let place = tempfile::tempdir().unwrap();
        let scratch = Arc::new(ScratchDirectory::open(place.path().join("scratch")).unwrap());
        for scratch in [Some(scratch), None] {
            let area = Arc::new(SpillArea::new(scratch, 10));
            let (one, other) = (area.file(), area.file());
            let extents = [&b"abc"[..], b"defg"].map(|block| one.append(block).unwrap());
            assert!(matches!(other.append(b"hijk"), Err(SpillError::Quota(10))));
            assert_eq!(extents.map(|extent| one.read(extent).unwrap()), [b"abc".to_vec(), b"defg".to_vec()]);
            assert_eq!(std::fs::read_dir(place.path().join("scratch")).unwrap().count(), 0);
            drop(one);
            other.append(b"hijk").unwrap();
            assert_eq!(area.used(), 4);
        }
    }

    #[test]
    fn the_reserve_of_the_disk_is_left_alone() {
        let place = tempfile::tempdir().unwrap();
        let scratch = Arc::new(ScratchDirectory::open(place.path().join("scratch")).unwrap());
        let file = Arc::new(SpillArea::new(Some(scratch.clone()), 10)).file();
        scratch.set_reserve(u64::MAX);
        assert!(matches!(file.append(b"abc"), Err(SpillError::Disk(Error::DiskFull(_)))));
        scratch.set_reserve(0);
        file.append(b"abc").unwrap();
    }

    #[test]
    fn faults_follow_their_seed_and_never_give_wrong_bytes() {
        let failures = |seed: u64| {
            let file = Arc::new(SpillArea::new(None, u64::MAX).with_faults(seed)).file();
            let round = |number: &u32| file.append(&number.to_le_bytes()).and_then(|extent| file.read(extent));
            let fails = |number: &u32| round(number).map(|block| assert_eq!(block, number.to_le_bytes())).is_err();
            (0..4_000).filter(fails).collect::<Vec<u32>>()
        };
        assert!(!failures(1).is_empty());
        assert_eq!(failures(1), failures(1));
        assert_ne!(failures(1), failures(1 << 40));
    }
}
