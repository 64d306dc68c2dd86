//! Sorted blocks on disk, whose index and filter are on disk too. Memory holds a few numbers for each segment.
//!
//! ```text
//!   block | block | ... | index | line | line | ...      each part is followed by its crc32
//!   index    a block: last key of each block -> its start and end in the segment (8 each, LE)
//!   line     the part of the Bloom filter that one lookup reads
//! ```
//! The space of a dropped segment is used again, so a file does not grow with the number of merges.

use super::filter::{self, FILTER_LINE_BYTES, KeyHash};
use crate::sorted::{BlockBuilder, BlockIter, KeyBounds, SortedBlock, in_direction};
use crate::spill::DiskReserve;
use crate::{Error, Span};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Seek, SeekFrom, Write};
use std::ops::Range;
use std::sync::Arc;

const CHECKSUM_BYTES: usize = size_of::<u32>();
const STORED_LINE_BYTES: usize = FILTER_LINE_BYTES + CHECKSUM_BYTES;
const WRITE_ERROR_CONTEXT: &str = "writing to the scratch directory";

/// A file of segments; clones share it. Its reads and writes block the thread.
#[derive(Clone, Debug)]
pub struct SegmentFile(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    file: File,
    reserve: DiskReserve,
    /// Held from a seek to the end of its read or write.
    position: Mutex<()>,
    /// Held for one change.
    space: Mutex<FileSpaceAllocator>,
}

/// The allocation of a file's bytes.
#[derive(Debug, Default)]
struct FileSpaceAllocator {
    /// The lengths of the free extents by their offsets. No two of them touch.
    free: BTreeMap<u64, u64>,
    end: u64,
}

impl FileSpaceAllocator {
    fn allocate(&mut self, length: u64) -> u64 {
        let Some((&offset, &room)) = self.free.iter().find(|(_, room)| **room >= length) else {
            self.end += length;
            return self.end - length;
        };
        self.free.remove(&offset);
        if room > length {
            self.free.insert(offset + length, room - length);
        }
        offset
    }

    fn release(&mut self, offset: u64, length: u64) {
        let length = length + self.free.remove(&(offset + length)).unwrap_or(0);
        match self.free.range_mut(..offset).next_back() {
            Some((start, room)) if *start + *room == offset => *room += length,
            _ => {
                self.free.insert(offset, length);
            }
        }
    }
}

impl SegmentFile {
    pub(super) fn new(file: File, reserve: DiskReserve) -> SegmentFile {
        SegmentFile(Arc::new(Shared { file, reserve, position: Mutex::default(), space: Mutex::default() }))
    }

    /// Stores ascending blocks; `None` if there are none.
    ///
    /// # Errors
    /// [`Error::DiskFull`], also where only the log's reserve is left; [`Error::Io`].
    pub fn write(&self, blocks: &[SortedBlock]) -> Result<Option<Segment>, Error> {
        let size: usize = blocks.iter().map(|block| block.bytes().len()).sum();
        let mut bytes = Vec::with_capacity(size + size / 8);
        let mut index = BlockBuilder::default();
        for block in blocks {
            let Range { start, end } = append(&mut bytes, block.bytes());
            index.push(block.last_key(), &[&(start as u64).to_le_bytes(), &(end as u64).to_le_bytes()]);
        }
        let Some(index) = index.finish() else { return Ok(None) };
        let index = append(&mut bytes, index.bytes());
        for line in filter::build_filter_lines(
            blocks.iter().flat_map(SortedBlock::keys),
            blocks.iter().map(SortedBlock::count).sum(),
        ) {
            append(&mut bytes, &line);
        }
        let offset = self.0.space.lock().allocate(bytes.len() as u64);
        let segment = Segment { file: self.clone(), offset, length: bytes.len(), index };
        self.write_at(offset, &bytes)?;
        Ok(Some(segment))
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> Result<(), Error> {
        let mut file = &self.0.file;
        if !self.0.reserve.allows_write(file, bytes.len() as u64) {
            return Err(Error::DiskFull(WRITE_ERROR_CONTEXT.into()));
        }
        let _position = self.0.position.lock();
        let written = file.seek(SeekFrom::Start(offset)).and_then(|_| file.write_all(bytes));
        written.map_err(|error| Error::io(WRITE_ERROR_CONTEXT, error))
    }

    #[cfg(unix)]
    fn read_at(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        std::os::unix::fs::FileExt::read_exact_at(&self.0.file, bytes, offset)
    }

    #[cfg(not(unix))]
    fn read_at(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let mut file = &self.0.file;
        let _position = self.0.position.lock();
        file.seek(SeekFrom::Start(offset))?;
        io::Read::read_exact(&mut file, bytes)
    }
}

/// Appends a part and its checksum, and returns where the two lie.
fn append(bytes: &mut Vec<u8>, part: &[u8]) -> Range<usize> {
    let start = bytes.len();
    bytes.extend_from_slice(part);
    bytes.extend_from_slice(&crc32fast::hash(part).to_le_bytes());
    start..bytes.len()
}

/// Ascending blocks in a file, which lives as long as this does.
#[derive(Debug)]
pub struct Segment {
    file: SegmentFile,
    offset: u64,
    length: usize,
    index: Range<usize>,
}

impl Segment {
    /// The value of a key.
    ///
    /// # Errors
    /// [`Error::Io`], [`Error::Damaged`].
    pub fn get(&self, key: &[u8], hash: KeyHash) -> Result<Option<Bytes>, Error> {
        let line = hash.bucket_index((self.length - self.index.end) / STORED_LINE_BYTES);
        if !hash.is_in_line(self.read(self.index.end + line * STORED_LINE_BYTES, &mut [0; STORED_LINE_BYTES])?) {
            return Ok(None);
        }
        let index = self.read_block(self.index.clone())?;
        let block = self.block(&index, index.count_below(key).min(index.count() - 1))?;
        Ok(block.find(key).map(|place| block.pair(place).1))
    }

    /// The blocks that may have keys of `span`.
    pub fn blocks<'a>(&'a self, span: &Span, reverse: bool) -> BlockIter<'a> {
        let index = match self.read_block(self.index.clone()) {
            Ok(index) => index,
            Err(error) => return Box::new(std::iter::once(Err(error))),
        };
        let places = index.count_below(&span.start)..index.count().min(index.count_below(&span.end) + 1);
        Box::new(in_direction(places, reverse).map(move |place| self.block(&index, place)))
    }

    fn block(&self, index: &SortedBlock, place: usize) -> Result<SortedBlock, Error> {
        let ([start, end], []) = index.value(place).as_chunks::<8>() else { return Err(damaged_segment_error()) };
        self.read_block(u64::from_le_bytes(*start) as usize..u64::from_le_bytes(*end) as usize)
    }

    fn read_block(&self, part: Range<usize>) -> Result<SortedBlock, Error> {
        let mut bytes = vec![0; part.len().min(self.length)];
        let length = self.read(part.start, &mut bytes)?.len();
        bytes.truncate(length);
        SortedBlock::from_bytes(bytes.into())
    }

    /// Fills `buffer` with a part and its checksum, and returns the part.
    fn read<'b>(&self, start: usize, buffer: &'b mut [u8]) -> Result<&'b [u8], Error> {
        let read = self.file.read_at(self.offset.saturating_add(start as u64), buffer);
        read.map_err(|error| Error::io("reading from the scratch directory", error))?;
        match buffer.split_last_chunk() {
            Some((part, checksum)) if crc32fast::hash(part) == u32::from_le_bytes(*checksum) => Ok(part),
            _ => Err(damaged_segment_error()),
        }
    }
}

impl Drop for Segment {
    fn drop(&mut self) {
        self.file.0.space.lock().release(self.offset, self.length as u64);
    }
}

fn damaged_segment_error() -> Error {
    Error::Damaged("a block in the scratch directory does not match its checksum".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A segment with one block for each key.
    fn write(file: &SegmentFile, keys: &[u8]) -> Segment {
        let block = |key: &u8| {
            let mut builder = BlockBuilder::default();
            builder.push(&[*key], &[b"value"]);
            builder.finish().unwrap()
        };
        file.write(&Vec::from_iter(keys.iter().map(block))).unwrap().unwrap()
    }

    #[test]
    fn damage_to_any_byte_is_refused() {
        let file = SegmentFile::new(tempfile::tempfile().unwrap(), DiskReserve::default());
        let segment = write(&file, b"a");
        for offset in 0..segment.length as u64 {
            assert_eq!(segment.get(b"a", KeyHash::of(b"a")).unwrap().unwrap(), "value");
            let mut byte = [0];
            file.read_at(offset, &mut byte).unwrap();
            file.write_at(offset, &[!byte[0]]).unwrap();
            assert!(matches!(segment.get(b"a", KeyHash::of(b"a")), Err(Error::Damaged(_))));
            file.write_at(offset, &byte).unwrap();
        }
    }

    #[test]
    fn the_space_of_dropped_neighbours_is_joined_and_used_again() {
        let file = SegmentFile::new(tempfile::tempfile().unwrap(), DiskReserve::default());
        let [left, middle, right, kept] = [b"a"; 4].map(|keys| write(&file, keys));
        drop((left, right, middle));
        let large = write(&file, b"bdfhj");
        assert!(large.offset == 0 && large.length > 2 * kept.length);
        assert!(kept.get(b"a", KeyHash::of(b"a")).unwrap().is_some());
        let blocks = large.blocks(&Span::new(*b"c", *b"g"), true);
        assert_eq!(Vec::from_iter(blocks.map(|block| block.unwrap().key(0)[0])), b"hfd");
    }
}
