//! Distinguishes a torn tail of the log from damage in its middle, before raft-engine opens it.
//!
//! When raft-engine finds a broken batch in its newest file, it truncates the file there. That is right for the batch
//! that was being written when the process died, and wrong for one that was acknowledged. Each batch is fsynced before
//! the next is written, so an intact batch *after* a broken one proves that the broken one was once durable. That is
//! damage, and the log is refused.
//!
//! ```text
//!   file    magic (53) | version u64 | alignment u64 (version 2 only) | batch ...
//!   batch   length (7) compression (1) | offset of items u64 | entries | crc32 | items | crc32 ^ low half of file number
//! ```
//! The headers are big-endian, the checksums little-endian. A recycled file still holds batches from its previous use
//! after the newest one; they are signed with another file number and do not count.
//!
//! The rewrite queue (old entries that purging moved out of the way) is fsynced only when a purge ends, however much it
//! moved, and until then the entries also remain in their original files. So there an intact batch after a broken one
//! proves nothing; the file `rewritten` says how far the queue was durable after the last purge ([`RewriteProgress`]).

use super::checksums::LogChecksums;
use crate::Error;
use crate::directory::{read_checked, write_checked};
use std::fs::File;
use std::io::{ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};

const MAGIC: &[u8] = b"RAFT-LOG-FILE-HEADER-9986AB3E47F320B394C8E84916EB0ED5";
pub const BATCH_HEADER_BYTES: usize = 16;
pub const CHECKSUM_BYTES: usize = 4;
const FILE_NUMBER_DIGITS: usize = 16;
pub const APPEND_QUEUE_EXTENSION: &str = "raftlog";
pub const REWRITE_QUEUE_EXTENSION: &str = "rewrite";
/// The last extension of the files that raft-engine keeps for reuse while it is closed.
pub const RESERVED_FILE_EXTENSION: &str = "reserved";
/// Where [`RewriteProgress`] is kept, beside the files.
pub const REWRITE_PROGRESS_FILE: &str = "rewritten";

/// How far the rewrite queue is durable: a file number, and the bytes of whole batches in that file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RewriteProgress {
    number: u64,
    length: u64,
}

impl RewriteProgress {
    /// The position that the last purge recorded; `None` if no purge has moved anything yet.
    pub fn read(dir: &Path) -> Result<Option<RewriteProgress>, Error> {
        let path = dir.join(REWRITE_PROGRESS_FILE);
        let Some(bytes) = read_checked(&path)? else { return Ok(None) };
        let numbers = bytes.first_chunk::<8>().zip(bytes.last_chunk::<8>()).filter(|_| bytes.len() == 16);
        let damaged = || Error::Damaged(format!("{} is not 16 bytes long", path.display()));
        let (number, length) = numbers.ok_or_else(damaged)?;
        Ok(Some(RewriteProgress { number: u64::from_le_bytes(*number), length: u64::from_le_bytes(*length) }))
    }

    /// Notes that everything written to the queue so far, the newest file being `number`, is durable. Reads only what
    /// was written since `before`.
    pub fn advance(dir: &Path, number: u64, before: Option<RewriteProgress>) -> Result<Option<RewriteProgress>, Error> {
        let path = file_of(dir, number, REWRITE_QUEUE_EXTENSION);
        let reading = |error| Error::io(format!("reading {}", path.display()), error);
        let from = before.filter(|before| before.number == number).map_or(0, |before| before.length);
        let mut bytes = Vec::new();
        let mut file = File::open(&path).map_err(reading)?;
        file.seek(SeekFrom::Start(from)).map_err(reading)?;
        // The space after the last batch is reserved as zeros. Most purges move nothing, which this check detects
        // cheaply.
        let mut next = [0; 8];
        match file.read_exact(&mut next) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(before),
            read => read.map_err(reading)?,
        }
        if next == [0; 8] {
            return Ok(before);
        }
        bytes.extend_from_slice(&next);
        file.read_to_end(&mut bytes).map_err(reading)?;
        let start = if from == 0 { first_batch(&bytes).unwrap_or(0) } else { 0 };
        let length = from + intact_batches_end(&bytes, start, number as u32) as u64;
        let now = RewriteProgress { number, length };
        if Some(now) == before || from == 0 && start as u64 == length {
            return Ok(before);
        }
        write_checked(&dir.join(REWRITE_PROGRESS_FILE), &[number.to_le_bytes(), length.to_le_bytes()].concat())?;
        Ok(Some(now))
    }

    /// Refuses a rewrite queue that has lost durable data.
    fn check(self, dir: &Path) -> Result<(), Error> {
        let Some((newest, path)) =
            newest_file(dir, REWRITE_QUEUE_EXTENSION)?.filter(|(newest, _)| *newest >= self.number)
        else {
            let path = file_of(dir, self.number, REWRITE_QUEUE_EXTENSION);
            return Err(Error::Damaged(format!("{} is missing", path.display())));
        };
        if newest > self.number {
            // An unfinished purge began the newer file.
            return Ok(());
        }
        let bytes = std::fs::read(&path).map_err(|error| Error::io(format!("reading {}", path.display()), error))?;
        let whole = first_batch(&bytes).map_or(0, |start| intact_batches_end(&bytes, start, newest as u32));
        if (whole as u64) < self.length {
            return Err(Error::Damaged(format!("{} is broken at byte {whole}, before its end", path.display())));
        }
        Ok(())
    }
}

/// Refuses a log directory whose newest files are damaged before their end.
pub fn check_tail(dir: &Path) -> Result<(), Error> {
    if let Some(rewritten) = RewriteProgress::read(dir)? {
        rewritten.check(dir)?;
    }
    let Some((number, path)) = newest_file(dir, APPEND_QUEUE_EXTENSION)? else { return Ok(()) };
    let bytes = std::fs::read(&path).map_err(|error| Error::io(format!("reading {}", path.display()), error))?;
    match find_mid_file_damage(&bytes, number) {
        Some(broken) => Err(Error::Damaged(format!("{} is broken at byte {broken}, before its end", path.display()))),
        None => Ok(()),
    }
}

/// The length of the newest file of the append queue, if it consists of intact batches, so that opening cuts nothing off. A
/// close leaves it so.
pub fn intact_length(dir: &Path) -> Option<u64> {
    let (number, path) = newest_file(dir, APPEND_QUEUE_EXTENSION).ok()??;
    let bytes = std::fs::read(path).ok()?;
    let is_intact = bytes.starts_with(&file_header())
        && intact_batches_end(&bytes, first_batch(&bytes)?, number as u32) == bytes.len();
    is_intact.then_some(bytes.len() as u64)
}

/// The header of a file of version 2, without alignment.
pub fn file_header() -> Vec<u8> {
    [MAGIC, &2u64.to_be_bytes(), &0u64.to_be_bytes()].concat()
}

/// Writes the first, empty file of a new log; raft-engine would not make its name durable.
pub fn write_first_file(dir: &Path) -> Result<(), Error> {
    let path = file_of(dir, 1, APPEND_QUEUE_EXTENSION);
    let write = || {
        let mut file = File::create(&path)?;
        file.write_all(&file_header())?;
        file.sync_all()
    };
    write().map_err(|error| Error::io(format!("writing {}", path.display()), error))
}

/// Whether `dir` holds files of a log, and whether the append queue is among them.
pub fn has_files(dir: &Path) -> Result<(bool, bool), Error> {
    let has_append = newest_file(dir, APPEND_QUEUE_EXTENSION)?.is_some();
    let has_others =
        newest_file(dir, REWRITE_QUEUE_EXTENSION)?.is_some() || newest_file(dir, RESERVED_FILE_EXTENSION)?.is_some();
    Ok((has_append || has_others, has_append))
}

pub fn file_of(dir: &Path, number: u64, extension: &str) -> PathBuf {
    dir.join(format!("{number:0FILE_NUMBER_DIGITS$}.{extension}"))
}

fn newest_file(dir: &Path, extension: &str) -> Result<Option<(u64, PathBuf)>, Error> {
    Ok(files(dir, extension)?.into_iter().max())
}

/// The files of one queue with their numbers, in no order.
pub fn files(dir: &Path, extension: &str) -> Result<Vec<(u64, PathBuf)>, Error> {
    let what = || format!("reading {}", dir.display());
    let mut files = Vec::new();
    for file in std::fs::read_dir(dir).map_err(|error| Error::io(what(), error))? {
        let file = file.map_err(|error| Error::io(what(), error))?;
        let path = file.path();
        if path.extension().is_none_or(|found| found != extension) {
            continue;
        }
        let name = file.file_name();
        let number =
            name.to_str().and_then(|name| name.get(..FILE_NUMBER_DIGITS)).and_then(|digits| digits.parse().ok());
        files.extend(number.map(|number| (number, path)));
    }
    Ok(files)
}

/// The offset of the first broken batch (0 for the header), if an intact batch follows later.
fn find_mid_file_damage(bytes: &[u8], number: u64) -> Option<usize> {
    let signature = number as u32;
    let start = first_batch(bytes);
    let own = if version(bytes) == Some(1) { 0 } else { signature };
    let whole = start.map_or(0, |start| intact_batches_end(bytes, start, own));
    if whole == bytes.len() {
        return None;
    }
    // With a damaged version field it is unknown which signature is right.
    let nothing_read = start == Some(whole);
    // The rows in a recycled file hold many numbers that look like the header of a long batch.
    let checksums = LogChecksums::new(bytes);
    let is_signed = |at, signature| batch_length(bytes, at, signature, |part| checksums.of(part)).is_some();
    let is_whole = |&at: &usize| is_signed(at, own) || nothing_read && is_signed(at, signature);
    let later = (start.map_or(MAGIC.len(), |_| whole + 1)..bytes.len()).find(is_whole);
    later.map(|_| whole)
}

fn version(bytes: &[u8]) -> Option<u64> {
    bytes.strip_prefix(MAGIC).and_then(|rest| rest.first_chunk::<8>()).map(|version| u64::from_be_bytes(*version))
}

/// The offset of the first batch, if the header is intact.
fn first_batch(bytes: &[u8]) -> Option<usize> {
    match version(bytes) {
        Some(1) => Some(MAGIC.len() + 8),
        Some(2) => Some(MAGIC.len() + 16),
        _ => None,
    }
}

/// The end of the run of intact batches that begins at `start`.
fn intact_batches_end(bytes: &[u8], start: usize, signature: u32) -> usize {
    let mut end = start;
    while let Some(length) = batch_length(bytes, end, signature, |part| crc32fast::hash(&bytes[part])) {
        end += length;
    }
    end
}

/// The length of the batch at `at`, if an intact one is there.
fn batch_length(bytes: &[u8], at: usize, signature: u32, checksum: impl Fn(Range<usize>) -> u32) -> Option<usize> {
    let rest = bytes.get(at..)?;
    let length_and_kind = u64::from_be_bytes(*rest.first_chunk::<8>()?);
    let length = usize::try_from(length_and_kind >> 8).ok()?;
    if length <= BATCH_HEADER_BYTES + CHECKSUM_BYTES || length > rest.len() || length_and_kind & 0xff > 1 {
        return None;
    }
    let items_at = u64::from_be_bytes(*rest.get(8..)?.first_chunk::<8>()?);
    let items_at = usize::try_from(items_at).ok().filter(|at| (BATCH_HEADER_BYTES..length).contains(at))?;
    let holds = |start: usize, end: usize, signature: u32| {
        let stored = rest[start..end].last_chunk::<CHECKSUM_BYTES>().map(|stored| u32::from_le_bytes(*stored));
        stored.is_some_and(|stored| checksum(at + start..at + end - CHECKSUM_BYTES) == stored ^ signature)
    };
    (holds(items_at, length, signature) && (items_at == BATCH_HEADER_BYTES || holds(BATCH_HEADER_BYTES, items_at, 0)))
        .then_some(length)
}
