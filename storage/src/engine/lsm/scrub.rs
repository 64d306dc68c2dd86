//! The scrub: reads every table, and compares it with the checksum that the manifest has for the whole file.
//!
//! A scrub checks the tables that exist when it begins, by ascending number and a few megabytes at a time; the caller
//! sets the pace. Reads bypass the page cache, which would hide the state of the disk, and which queries need. A table
//! that does not match is read a second time before it is marked. One that matches loses its mark: the failure that set
//! it was transient.
//!
//! The position is a note beside the manifest that is never synced. Without it, a scrub begins again.

use super::LsmEngine;
use super::files::{encode_side_file, read_side_file};
use super::table::is_damage;
use super::version::{LiveTable, Version};
use crate::Error;
use crate::engine::ScrubProgress;
use bincode::{Decode, Encode};
use lsm_tree::checksum::ChecksummedWriter;
use parking_lot::Mutex;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Sink, Write};
use std::path::{Path, PathBuf};

const SCRUB_STATE_FILE: &str = "scrub";
/// Bytes of one step.
const SCRUB_STEP_BYTES: usize = 2 << 20;
/// Direct reads need a buffer at a multiple of the disk's block size.
const DIRECT_IO_ALIGNMENT: usize = 4096;

/// The state of the scrub.
pub(super) struct ScrubState {
    path: PathBuf,
    /// Held for a copy.
    position: Mutex<ScrubPosition>,
    /// Held for one step, and taken before `position`.
    reading: Mutex<Option<PartialTableRead>>,
}

/// The tables with numbers in `[next, end)` are still to be read.
#[derive(Clone, Copy, Default, Encode, Decode)]
struct ScrubPosition {
    began: u64,
    next: u64,
    end: u64,
    checked_bytes: u64,
}

impl ScrubPosition {
    fn remaining_tables<'a>(&self, version: &'a Version) -> impl Iterator<Item = &'a LiveTable> {
        let numbers = self.next..self.end;
        version.all().filter(move |placed| numbers.contains(&placed.table.id))
    }
}

/// A table that is partly read.
struct PartialTableRead {
    table: u64,
    offset: u64,
    hash: ChecksummedWriter<Sink>,
    has_failed_once: bool,
}

impl PartialTableRead {
    fn new(table: u64, has_failed_once: bool) -> PartialTableRead {
        PartialTableRead { table, offset: 0, hash: ChecksummedWriter::new(io::sink()), has_failed_once }
    }

    /// Reads the next part. Returns whether the file has ended.
    fn step(&mut self, path: &Path, checksum: u128) -> io::Result<bool> {
        let mut room = vec![0; SCRUB_STEP_BYTES + DIRECT_IO_ALIGNMENT];
        let skipped = room.as_ptr().align_offset(DIRECT_IO_ALIGNMENT).min(DIRECT_IO_ALIGNMENT);
        let buffer = &mut room[skipped..skipped + SCRUB_STEP_BYTES];
        let read = match open_direct(path).and_then(|file| read_at(file, self.offset, buffer)) {
            // Not every file system supports direct reads, and none does after a short read.
            Err(error) if error.kind() == ErrorKind::InvalidInput => read_at(File::open(path)?, self.offset, buffer)?,
            read => read?,
        };
        self.hash.write_all(&buffer[..read])?;
        self.offset += read as u64;
        let has_ended = read == 0 || (read < SCRUB_STEP_BYTES && self.offset >= std::fs::metadata(path)?.len());
        if has_ended && self.hash.checksum().into_u128() != checksum {
            return Err(io::Error::new(ErrorKind::InvalidData, "the file does not match its checksum"));
        }
        Ok(has_ended)
    }
}

fn read_at(mut file: File, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
    file.seek(SeekFrom::Start(offset))?;
    file.read(buffer)
}

#[cfg(target_os = "linux")]
fn open_direct(path: &Path) -> io::Result<File> {
    std::os::unix::fs::OpenOptionsExt::custom_flags(File::options().read(true), libc::O_DIRECT).open(path)
}

#[cfg(not(target_os = "linux"))]
fn open_direct(path: &Path) -> io::Result<File> {
    File::open(path)
}

impl ScrubState {
    pub(super) fn open(directory: &Path) -> ScrubState {
        let path = directory.join(SCRUB_STATE_FILE);
        ScrubState { position: Mutex::new(read_side_file(&path).unwrap_or_default()), path, reading: Mutex::default() }
    }

    fn move_to(&self, position: ScrubPosition) {
        *self.position.lock() = position;
        if let Err(error) = std::fs::write(&self.path, encode_side_file(&position)) {
            tracing::debug!(%error, "the position of the scrub was not noted");
        }
    }
}

impl LsmEngine {
    pub(super) fn restart_scrub(&self, now: u64) {
        let mut reading = self.scrub.reading.lock();
        *reading = None;
        let end = self.layers().tables.all().map(|placed| placed.table.id + 1).max().unwrap_or(0);
        self.scrub.move_to(ScrubPosition { began: now, next: 0, end, checked_bytes: 0 });
    }

    pub(super) fn progress_of_scrub(&self) -> ScrubProgress {
        let (position, layers) = (*self.scrub.position.lock(), self.layers());
        let left_bytes = position.remaining_tables(&layers.tables).map(|placed| placed.record.bytes).sum();
        ScrubProgress { began: position.began, checked_bytes: position.checked_bytes, left_bytes }
    }

    /// Returns the bytes that were read.
    pub(super) fn scrub_step(&self) -> Result<u64, Error> {
        let mut current = self.scrub.reading.lock();
        let position = *self.scrub.position.lock();
        let version = self.layers().tables.clone();
        let Some(LiveTable { table, record }) =
            position.remaining_tables(&version).min_by_key(|placed| placed.table.id)
        else {
            return Ok(0);
        };
        let begun = current.take().filter(|reading| reading.table == table.id);
        let mut reading = begun.unwrap_or_else(|| PartialTableRead::new(table.id, false));
        let (path, before) = (table.path(), reading.offset);
        let stepped = reading.step(&path, record.checksum);
        let bytes = reading.offset - before;
        match stepped {
            Ok(false) => *current = Some(reading),
            Ok(true) if table.opened().is_ok() => self.tables.marks.remove(table.id),
            // The file came back after the engine was opened without it.
            Ok(true) => {}
            Err(error) if !is_damage(&error) => return Err(Error::io(format!("reading {}", path.display()), error)),
            Err(_) if !reading.has_failed_once => *current = Some(PartialTableRead::new(table.id, true)),
            Err(error) => drop(table.error(error.into())),
        }
        if current.is_none() {
            let checked_bytes = position.checked_bytes.saturating_add(record.bytes);
            self.scrub.move_to(ScrubPosition { next: table.id + 1, checked_bytes, ..position });
        }
        Ok(bytes)
    }
}
