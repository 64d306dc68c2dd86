//! The file that says which tables make up the state: a list of edits, each durable before it counts.
//!
//! ```text
//!   "quorate state 1\n" | record | record | ...
//!   record   length n (4) | !length (4) | crc32 of the edit (4) | the edit (n) | ed
//! ```
//! A crash may tear the record that is being appended. It leaves the file shorter than the record, or with sectors that
//! never reached the disk and read as zeros; such a tail is ignored. Any other checksum mismatch is damage. When the
//! list has grown long, a new file with one record of all tables is renamed over it.
//!
//! Invariant: opening changes nothing. A torn tail is removed by the first edit after it.

use super::files::FileOperations;
use super::inventory::{InventoryEdit, TableInventory};
use crate::directory::sync_dir;
use crate::{Error, codec};
use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MAGIC: &[u8; 16] = b"quorate state 1\n";
const RECORD_HEADER_BYTES: usize = 12;
/// The last byte of a record, so that a sector which holds only its end is not all zeros.
const RECORD_END_MARKER: u8 = 0xed;
/// A crash leaves whole sectors.
const SECTOR_BYTES: usize = 512;
/// Bytes after which the list is rewritten, unless the live tables alone account for much of them.
const REWRITE_THRESHOLD_BYTES: u64 = 4 << 20;

/// The open manifest.
pub(super) struct Manifest {
    path: PathBuf,
    files: Arc<dyn FileOperations>,
    /// `None` until the first edit after opening, if the end was torn.
    file: Option<File>,
    bytes: u64,
    /// The size at which the file is rewritten.
    limit: u64,
}

impl Manifest {
    /// Writes a manifest without tables.
    pub(super) fn create(path: &Path, files: Arc<dyn FileOperations>) -> Result<Manifest, Error> {
        let mut manifest =
            Manifest { path: path.to_path_buf(), files, file: None, bytes: 0, limit: REWRITE_THRESHOLD_BYTES };
        manifest.rewrite(&TableInventory::default())?;
        Ok(manifest)
    }

    /// Reads the manifest at `path`, which exists.
    ///
    /// # Errors
    /// [`Error::Damaged`] if it is not as it was written.
    pub(super) fn open(path: &Path, files: Arc<dyn FileOperations>) -> Result<(Manifest, TableInventory), Error> {
        let bytes = std::fs::read(path).map_err(|error| Error::io(format!("reading {}", path.display()), error))?;
        let damaged = |what: &str| Error::Damaged(format!("{}: {what}", path.display()));
        let mut rest = bytes.strip_prefix(MAGIC).ok_or_else(|| damaged("it does not begin as a manifest"))?;
        let mut inventory = TableInventory::default();
        while !rest.is_empty() {
            let at = bytes.len() - rest.len();
            let Some((edit, next)) = read(rest) else {
                if is_torn(&bytes, at) {
                    break;
                }
                return Err(damaged(&format!("the record at {at} does not match its checksum")));
            };
            inventory.apply(&codec::decode(edit)?)?;
            rest = next;
        }
        // A killed process may have left its last edit unsynced. Sync it, since tables and log entries are removed
        // because of it.
        let file = open_for_append(path)?;
        file.sync_data().map_err(|error| Error::io(format!("syncing {}", path.display()), error))?;
        sync_dir(path.parent().unwrap_or(path))?;
        let file = rest.is_empty().then_some(file);
        let used = (bytes.len() - rest.len()) as u64;
        let path = path.to_path_buf();
        Ok((Manifest { path, files, file, bytes: used, limit: REWRITE_THRESHOLD_BYTES.max(2 * used) }, inventory))
    }

    /// Makes `edit` durable; `after` is the resulting inventory. After an error the edit may or may not be durable.
    pub(super) fn log_edit(&mut self, edit: &InventoryEdit, after: &TableInventory) -> Result<(), Error> {
        let Some(file) = self.file.as_ref().filter(|_| self.bytes < self.limit) else {
            return self.rewrite(after);
        };
        let record = encode_record(edit);
        self.files.append(&self.path, file, &record)?;
        self.bytes += record.len() as u64;
        Ok(())
    }

    fn rewrite(&mut self, inventory: &TableInventory) -> Result<(), Error> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend(encode_record(&inventory.as_edit()));
        self.files.replace(&self.path, &bytes)?;
        self.file = Some(open_for_append(&self.path)?);
        self.bytes = bytes.len() as u64;
        self.limit = REWRITE_THRESHOLD_BYTES.max(4 * self.bytes);
        Ok(())
    }
}

fn open_for_append(path: &Path) -> Result<File, Error> {
    let opened = OpenOptions::new().append(true).open(path);
    opened.map_err(|error| Error::io(format!("opening {}", path.display()), error))
}

fn encode_record(edit: &InventoryEdit) -> Vec<u8> {
    let edit = codec::encode(edit);
    let length = edit.len() as u32;
    let mut record = Vec::with_capacity(RECORD_HEADER_BYTES + edit.len() + 1);
    record.extend_from_slice(&length.to_le_bytes());
    record.extend_from_slice(&(!length).to_le_bytes());
    record.extend_from_slice(&crc32fast::hash(&edit).to_le_bytes());
    record.extend_from_slice(&edit);
    record.push(RECORD_END_MARKER);
    record
}

/// The length of the edit that a record with this beginning holds.
fn length(bytes: &[u8]) -> Option<usize> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (check, length) = (rest.first_chunk::<4>()?, u32::from_le_bytes(*length));
    (u32::from_le_bytes(*check) == !length).then_some(length as usize)
}

/// The edit at the beginning of `bytes`, if its record is intact, and the bytes after it.
fn read(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = length(bytes)?;
    let crc = bytes.get(8..RECORD_HEADER_BYTES)?;
    let (edit, rest) = bytes.get(RECORD_HEADER_BYTES..)?.split_at_checked(length)?;
    let (end, rest) = rest.split_first()?;
    (*end == RECORD_END_MARKER && crc == crc32fast::hash(edit).to_le_bytes()).then_some((edit, rest))
}

/// Whether the invalid record at `at` was being appended when the process or the machine died.
fn is_torn(bytes: &[u8], at: usize) -> bool {
    let end = at + length(&bytes[at..]).map_or(RECORD_HEADER_BYTES, |length| RECORD_HEADER_BYTES + length + 1);
    let Some(rest) = bytes.get(end..) else { return true };
    let first = (SECTOR_BYTES - at % SECTOR_BYTES).min(end - at);
    let (first, others) = bytes[at..end].split_at(first);
    let mut sectors = std::iter::once(first).chain(others.chunks(SECTOR_BYTES));
    let is_empty = |bytes: &[u8]| bytes.iter().all(|&byte| byte == 0);
    is_empty(rest) && sectors.any(is_empty)
}

#[cfg(test)]
mod tests {
    use super::super::files::DiskFiles;
    use super::*;
    use crate::{Keyspace, Span};

    fn edit(batch: u64) -> InventoryEdit {
        InventoryEdit {
            batch,
            discarded: vec![(Keyspace::Data, Span::new([1; 700], [2; 700]))],
            ..InventoryEdit::default()
        }
    }

    fn batch(path: &Path) -> Result<u64, Error> {
        Ok(Manifest::open(path, Arc::new(DiskFiles))?.1.batch)
    }

    #[test]
    fn an_end_is_torn_or_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("manifest");
        let mut manifest = Manifest::create(&path, Arc::new(DiskFiles)).unwrap();
        manifest.log_edit(&edit(1), &TableInventory::default()).unwrap();
        let before = std::fs::read(&path).unwrap().len();
        manifest.log_edit(&edit(2), &TableInventory::default()).unwrap();
        let whole = std::fs::read(&path).unwrap();
        assert_eq!(batch(&path).unwrap(), 2);
        for cut in (before..whole.len()).step_by(7) {
            std::fs::write(&path, &whole[..cut]).unwrap();
            assert_eq!(batch(&path).unwrap(), 1, "cut at {cut}");
            let mut zeros = whole[..cut.next_multiple_of(SECTOR_BYTES).min(whole.len())].to_vec();
            let written = zeros.len();
            zeros.resize(whole.len(), 0);
            std::fs::write(&path, &zeros).unwrap();
            assert_eq!(batch(&path).unwrap(), if written == whole.len() { 2 } else { 1 }, "zeros from {written}");
        }
        for at in (0..whole.len()).step_by(5) {
            let mut flipped = whole.clone();
            flipped[at] ^= 4;
            std::fs::write(&path, &flipped).unwrap();
            assert!(matches!(batch(&path), Err(Error::Damaged(_))), "byte {at}");
        }
    }

    #[test]
    fn a_torn_end_goes_with_the_next_edit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("manifest");
        let mut manifest = Manifest::create(&path, Arc::new(DiskFiles)).unwrap();
        manifest.log_edit(&edit(1), &TableInventory::default()).unwrap();
        let mut torn = std::fs::read(&path).unwrap();
        torn.truncate(torn.len() - 3);
        std::fs::write(&path, &torn).unwrap();
        let (mut manifest, mut inventory) = Manifest::open(&path, Arc::new(DiskFiles)).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), torn, "opening changes nothing");
        inventory.apply(&edit(5)).unwrap();
        manifest.log_edit(&edit(5), &inventory).unwrap();
        assert_eq!(batch(&path).unwrap(), 5);
    }
}
