//! Temporary disk space: files without a name, which the system removes when their last user closes them.
//!
//! A [`BlockFile`] holds sorted blocks that are read in any order, a [`Spool`] chunks that are read one after the other.
//!
//! Invariant: these files are read only by the process that wrote them.

use crate::Error;
use crate::sorted::Block;
use lsm_tree::table::filter::standard_bloom::{Builder as Filter, StandardBloomFilterReader};
use parking_lot::Mutex;
use std::fs::{self, File};
use std::io::{BufReader, Read, Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Bits of Bloom filter for each key of a block on disk: one lookup in a hundred reads a block needlessly.
const FILTER_BITS: f32 = 10.0;

/// The directory of a node's temporary files.
#[derive(Debug)]
pub struct Scratch {
    directory: PathBuf,
    next: AtomicU64,
}

impl Scratch {
    /// Uses `directory`, and removes what an earlier process left there.
    ///
    /// # Errors
    /// An I/O error.
    pub fn open(directory: PathBuf) -> Result<Scratch, Error> {
        if directory.exists() {
            let io = |error| Error::io(format!("clearing {}", directory.display()), error);
            fs::remove_dir_all(&directory).map_err(io)?;
        }
        Ok(Scratch { directory, next: AtomicU64::new(0) })
    }

    /// Creates a file for blocks.
    ///
    /// # Errors
    /// [`Error::DiskFull`], [`Error::Io`].
    pub fn block_file(&self) -> Result<BlockFile, Error> {
        Ok(BlockFile(Arc::new(Mutex::new(self.file()?))))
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

/// A file of blocks; clones share it. The lock is held for one read or write.
#[derive(Clone, Debug)]
pub struct BlockFile(Arc<Mutex<File>>);

/// A block in a file, which lives as long as this does.
#[derive(Clone, Debug)]
pub struct StoredBlock {
    file: BlockFile,
    offset: u64,
    length: usize,
    checksum: u32,
    filter: Vec<u8>,
}

impl BlockFile {
    /// Appends a block. Blocks the thread for as long as the disk takes.
    ///
    /// # Errors
    /// [`Error::DiskFull`], [`Error::Io`].
    pub fn write(&self, block: &Block) -> Result<StoredBlock, Error> {
        let mut filter = Filter::with_bpk(block.count(), FILTER_BITS);
        block.keys().for_each(|key| filter.set_with_hash(Filter::get_hash(key)));
        let (mut file, bytes) = (self.0.lock(), block.bytes());
        let offset = file.seek(SeekFrom::End(0)).and_then(|offset| file.write_all(bytes).map(|()| offset));
        let offset = offset.map_err(|error| Error::io("writing to the scratch directory", error))?;
        let (length, checksum) = (bytes.len(), crc32fast::hash(bytes));
        Ok(StoredBlock { file: self.clone(), offset, length, checksum, filter: filter.build() })
    }
}

impl StoredBlock {
    /// Whether the block may have `key`, according to its in-memory filter.
    pub fn may_have(&self, key: &[u8]) -> bool {
        let filter = StandardBloomFilterReader::new(&self.filter).ok();
        filter.is_none_or(|filter| filter.contains_hash(Filter::get_hash(key)))
    }

    /// Reads the block.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Damaged`].
    pub fn read(&self) -> Result<Block, Error> {
        let (mut file, mut bytes) = (self.file.0.lock(), vec![0; self.length]);
        let read = file.seek(SeekFrom::Start(self.offset)).and_then(|_| file.read_exact(&mut bytes));
        read.map_err(|error| Error::io("reading from the scratch directory", error))?;
        if crc32fast::hash(&bytes) != self.checksum {
            return Err(Error::Damaged("a block in the scratch directory does not match its checksum".into()));
        }
        Block::from_bytes(bytes.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spool_gives_its_chunks_back_in_order_and_leaves_no_file() {
        let place = tempfile::tempdir().unwrap();
        let scratch = Scratch::open(place.path().join("scratch")).unwrap();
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
    fn blocks_come_back_as_written_or_are_refused() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path().join("scratch");
        fs::create_dir_all(directory.join("0/left")).unwrap();
        let scratch = Scratch::open(directory.clone()).unwrap();
        assert!(!directory.exists());
        let (file, mut builder) = (scratch.block_file().unwrap(), crate::sorted::BlockBuilder::default());
        let stored = [b"a", b"b"].map(|key| {
            builder.push(key, &[b"value"]);
            file.write(&builder.finish().unwrap()).unwrap()
        });
        assert_eq!(stored[0].read().unwrap().key(0), b"a");
        assert!(stored[1].may_have(b"b"));
        // The position is at the key of the second block now.
        file.0.lock().write_all(b"c").unwrap();
        assert!(matches!(stored[1].read(), Err(Error::Damaged(_))));
    }
}
