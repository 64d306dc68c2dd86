//! At a clean close, the little that the log still needs replaces all its files.
//!
//! ```text
//!   before   7.raftlog  8.raftlog                    mostly truncated entries, which every start would read
//!   1        7.raftlog  8.raftlog  10.raftlog.new    a batch for each group, and an empty one; fsync
//!   2        7.raftlog  8.raftlog  10.raftlog        rename; fsync of the directory
//!   3                              10.raftlog
//! ```
//! raft-engine reads no file before a gap in the numbers. So the rename exchanges the whole append queue at once, in every
//! release, and a crash during step 3 leaves files that the next purge deletes. The new file is an ordinary one, and the next start
//! appends to it. It is encoded here, since raft-engine neither begins a file on request nor skips a number. Its last batch
//! has no effect: it lets [`super::torn`] tell damage in the others from a torn tail.
//!
//! The rewrite queue goes before all that, once the old append queue holds the whole content again. Otherwise a group would come
//! back whose entries were moved there, and whose removal only the old append queue records.
//!
//! Invariant: the log has the same entries and values before and after each step, apart from truncations that were waiting.

use super::torn::{
    self, APPEND_QUEUE_EXTENSION, BATCH_HEADER_BYTES, CHECKSUM_BYTES, RESERVED_FILE_EXTENSION, REWRITE_PROGRESS_FILE,
    REWRITE_QUEUE_EXTENSION,
};
use crate::Error;
use crate::directory::{TEMP_FILE_EXTENSION, replace_file, sync_dir};
use protobuf::Message;
use quorate_sort::IndirectSort;
use raft::eraftpb::Entry;
use std::io::ErrorKind;
use std::path::Path;

/// A log with fewer needless bytes is read faster than it is replaced.
pub(super) const MIN_FREED_BYTES: u64 = 64 << 10;
/// The most bytes of entries that a close copies. A member of a cluster may hold many more for its followers.
pub(super) const MAX_COPIED_BYTES: u64 = 8 << 20;

/// raft-engine's tags of items and of their operations.
const ENTRIES_ITEM: u8 = 1;
const COMPACT_COMMAND: [u8; 2] = [2, 2];
const PUT_ITEM: [u8; 2] = [3, 1];

/// All that the log holds of one group.
pub(super) struct GroupContent {
    pub(super) group: u64,
    /// Ascending and gapless.
    pub(super) entries: Vec<Entry>,
    pub(super) values: Vec<(Vec<u8>, Vec<u8>)>,
}

/// Makes `content` the whole append queue, whose newest file has the number `newest`. Returns `false`, and has changed
/// nothing, if the disk does not take the new file.
///
/// # Errors
/// An I/O error after which either queue may count, so that nothing must be appended.
pub(super) fn replace_append_queue(dir: &Path, newest: u64, content: &[GroupContent]) -> Result<bool, Error> {
    let number = newest + 2;
    let path = torn::file_of(dir, number, APPEND_QUEUE_EXTENSION);
    let written = encode_file(number, content).and_then(|bytes| replace_file(&path, &bytes));
    if let Err(error) = written {
        if path.try_exists().unwrap_or(true) {
            return Err(error);
        }
        tracing::warn!(%error, "the log keeps its files");
        delete_files(dir, TEMP_FILE_EXTENSION, u64::MAX);
        return Ok(false);
    }
    delete_files(dir, APPEND_QUEUE_EXTENSION, number);
    delete_files(dir, RESERVED_FILE_EXTENSION, u64::MAX);
    delete_files(dir, TEMP_FILE_EXTENSION, u64::MAX);
    Ok(true)
}

/// Deletes the unused files with numbers below `end`. One that stays only takes space until the next purge.
fn delete_files(dir: &Path, extension: &str, end: u64) {
    let files = torn::files(dir, extension).unwrap_or_default();
    for (_, path) in files.into_iter().filter(|(number, _)| *number < end) {
        if let Err(error) = std::fs::remove_file(&path) {
            tracing::warn!(file = %path.display(), %error, "cannot delete an unused log file");
        }
    }
}

/// Whether a file of the rewrite queue holds more than its header, or is recorded to.
pub(super) fn has_rewritten_content(dir: &Path) -> Result<bool, Error> {
    let header = torn::file_header().len() as u64;
    let is_empty = |path: &Path| path.metadata().is_ok_and(|file| file.len() <= header);
    let files = torn::files(dir, REWRITE_QUEUE_EXTENSION)?;
    Ok(dir.join(REWRITE_PROGRESS_FILE).exists() || !files.iter().all(|(_, path)| is_empty(path)))
}

/// Deletes the rewrite queue, of which nothing is needed. The oldest file goes first, so that no entries outlast the removal
/// of their group.
pub(super) fn delete_rewrite_queue(dir: &Path) -> Result<(), Error> {
    let mut files = torn::files(dir, REWRITE_QUEUE_EXTENSION)?;
    files.indirect_sort();
    for path in std::iter::once(dir.join(REWRITE_PROGRESS_FILE)).chain(files.into_iter().map(|(_, path)| path)) {
        match std::fs::remove_file(&path) {
            Ok(()) => sync_dir(dir)?,
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(Error::io(format!("deleting {}", path.display()), error)),
        }
    }
    Ok(())
}

fn encode_file(number: u64, content: &[GroupContent]) -> Result<Vec<u8>, Error> {
    let mut file = torn::file_header();
    for group in content.iter().filter(|group| !group.entries.is_empty() || !group.values.is_empty()) {
        let (entries, items) = encode_group(group)?;
        push_batch(&mut file, number, &entries, &items);
    }
    // One item, which drops the entries of group 0 below index 0.
    let [item, command] = COMPACT_COMMAND;
    push_batch(&mut file, number, &[], &[1, 0, item, command, 0]);
    Ok(file)
}

/// The entries and the items of a group's batch.
fn encode_group(content: &GroupContent) -> Result<(Vec<u8>, Vec<u8>), Error> {
    let mut entries = Vec::new();
    let mut items = Vec::new();
    push_number(&mut items, content.values.len() as u64 + u64::from(!content.entries.is_empty()));
    if let Some(first) = content.entries.first() {
        push_number(&mut items, content.group);
        items.push(ENTRIES_ITEM);
        push_number(&mut items, content.entries.len() as u64);
        push_number(&mut items, first.index);
    }
    for entry in &content.entries {
        let encoded = entry.write_to_bytes();
        entries.extend(encoded.map_err(|error| Error::io("encoding an entry", std::io::Error::other(error)))?);
        push_number(&mut items, entries.len() as u64);
    }
    for (key, value) in &content.values {
        push_number(&mut items, content.group);
        items.extend(PUT_ITEM);
        for bytes in [key, value] {
            push_number(&mut items, bytes.len() as u64);
            items.extend_from_slice(bytes);
        }
    }
    Ok((entries, items))
}

/// Appends a batch to the file with this number; [`super::torn`] shows its layout.
fn push_batch(file: &mut Vec<u8>, number: u64, entries: &[u8], items: &[u8]) {
    let items_at = BATCH_HEADER_BYTES + if entries.is_empty() { 0 } else { entries.len() + CHECKSUM_BYTES };
    let length = items_at + items.len() + CHECKSUM_BYTES;
    file.extend(((length as u64) << 8).to_be_bytes());
    file.extend((items_at as u64).to_be_bytes());
    if !entries.is_empty() {
        file.extend_from_slice(entries);
        file.extend(crc32fast::hash(entries).to_le_bytes());
    }
    file.extend_from_slice(items);
    file.extend((crc32fast::hash(items) ^ number as u32).to_le_bytes());
}

/// Appends a number as LEB128.
fn push_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}
