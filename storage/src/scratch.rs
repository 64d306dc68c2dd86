//! Temporary disk space: files without a name, which the system removes when their last user closes them.
//!
//! A [`SegmentFile`] holds sorted blocks that are read in any order, a [`Spool`] chunks that are read one after the other.
//!
//! Invariant: these files are read only by the process that wrote them.

mod filter;
mod segment;

pub use filter::{KeyFilter, KeyHash};
pub use segment::{Segment, SegmentFile};

use crate::Error;
use crate::spill::DiskReserve;
use std::fs::{self, File};
use std::io::{BufReader, Read, Seek, Write};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

/// The directory of a node's temporary files.
#[derive(Debug)]
pub struct ScratchDirectory {
    directory: PathBuf,
    next: AtomicU64,
    reserve: DiskReserve,
}

impl ScratchDirectory {
    /// The directory that holds its files.
    #[must_use]
    pub fn directory(&self) -> &std::path::Path {
        &self.directory
    }

    /// Uses `directory`, and removes what an earlier process left there.
    ///
    /// # Errors
    /// An I/O error.
    pub fn open(directory: PathBuf) -> Result<ScratchDirectory, Error> {
        if directory.exists() {
            let io = |error| Error::io(format!("clearing {}", directory.display()), error);
            fs::remove_dir_all(&directory).map_err(io)?;
        }
        Ok(ScratchDirectory { directory, next: AtomicU64::new(0), reserve: DiskReserve::default() })
    }

    /// Sets the free bytes of the disk that spilled rows and writes must leave, if that is more than
    /// [`MIN_FREE_DISK_BYTES`](crate::spill::MIN_FREE_DISK_BYTES).
    pub fn set_reserve(&self, bytes: u64) {
        self.reserve.set(bytes);
    }

    pub(crate) fn reserve(&self) -> &DiskReserve {
        &self.reserve
    }

    /// Creates a file for segments.
    ///
    /// # Errors
    /// [`Error::DiskFull`], [`Error::Io`].
    pub fn segment_file(&self) -> Result<SegmentFile, Error> {
        self.file().map(|file| SegmentFile::new(file, self.reserve.clone()))
    }

    /// Creates a file for chunks.
    ///
    /// # Errors
    /// [`Error::DiskFull`], [`Error::Io`].
    pub fn spool(&self) -> Result<Spool, Error> {
        self.file().map(Spool::File)
    }

    pub(crate) fn file(&self) -> Result<File, Error> {
        let path = self.directory.join(format!("{}.spool", self.next.fetch_add(1, Ordering::Relaxed)));
        let io = |error| Error::io(format!("making {}", path.display()), error);
        fs::create_dir_all(&self.directory).map_err(io)?;
        let file = File::options().read(true).write(true).create_new(true).open(&path).map_err(io)?;
        fs::remove_file(&path).map_err(io)?;
        Ok(file)
    }
}

/// Chunks of bytes that are read in the order in which they were written.
#[derive(Debug)]
pub enum Spool {
    /// In memory, for a node that has no disk.
    Memory(Vec<Vec<u8>>),
    /// In a file, each preceded by its length (4, LE).
    File(File),
}

impl Default for Spool {
    fn default() -> Spool {
        Spool::Memory(Vec::new())
    }
}

impl Spool {
    /// Adds a chunk.
    ///
    /// # Errors
    /// [`Error::DiskFull`], [`Error::Io`].
    pub fn write(&mut self, chunk: &[u8]) -> Result<(), Error> {
        match self {
            Spool::Memory(chunks) => {
                chunks.push(chunk.to_vec());
                Ok(())
            }
            Spool::File(file) => {
                let length = u32::try_from(chunk.len()).map_err(|_| Error::Damaged("a chunk of 4 GiB".into()))?;
                let written = file.write_all(&length.to_le_bytes()).and_then(|()| file.write_all(chunk));
                written.map_err(|error| Error::io("writing what was received", error))
            }
        }
    }

    /// All chunks, from the first. Nothing is written after this.
    pub fn chunks(&mut self) -> Box<dyn Iterator<Item = Result<Vec<u8>, Error>> + '_> {
        let io = |error| Error::io("reading what was received", error);
        match self {
            Spool::Memory(chunks) => Box::new(chunks.iter().cloned().map(Ok)),
            Spool::File(file) => match file.rewind() {
                Err(error) => Box::new(std::iter::once(Err(io(error)))),
                Ok(()) => {
                    let mut file = BufReader::new(file);
                    Box::new(std::iter::from_fn(move || next_chunk(&mut file).map_err(io).transpose()))
                }
            },
        }
    }
}

fn next_chunk(file: &mut BufReader<&mut File>) -> std::io::Result<Option<Vec<u8>>> {
    let mut length = [0; 4];
    if file.by_ref().take(1).read(&mut length)? == 0 {
        return Ok(None);
    }
    file.read_exact(&mut length[1..])?;
    let mut chunk = vec![0; u32::from_le_bytes(length) as usize];
    file.read_exact(&mut chunk)?;
    Ok(Some(chunk))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spool_gives_its_chunks_back_in_order_and_leaves_no_file() {
        let place = tempfile::tempdir().unwrap();
        let scratch = ScratchDirectory::open(place.path().join("scratch")).unwrap();
        let chunks = [vec![1; 100_000], vec![], vec![2]];
        for mut spool in [scratch.spool().unwrap(), Spool::default()] {
            chunks.iter().for_each(|chunk| spool.write(chunk).unwrap());
            for _ in 0..2 {
                assert_eq!(spool.chunks().map(Result::unwrap).collect::<Vec<_>>(), chunks);
            }
        }
        assert_eq!(fs::read_dir(place.path().join("scratch")).unwrap().count(), 0);
    }

    #[test]
    fn opening_removes_what_was_left() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("scratch");
        fs::create_dir_all(directory.join("0/left")).unwrap();
        ScratchDirectory::open(directory.clone()).unwrap();
        assert!(!directory.exists());
    }
}
