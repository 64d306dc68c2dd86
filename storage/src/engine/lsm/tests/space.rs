//! The engine on a disk that it has nearly filled.

use super::dying::next;
use crate::engine::lsm::files::{DiskFiles, FileOperations};
use crate::engine::lsm::{LsmEngine, SizeThresholds};
use crate::engine::{Engine, EngineSettings, Op};
use crate::{Error, Keyspace, Span};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const ROWS: u32 = 4_000;
const TABLE_BYTES: u64 = 128 << 10;

/// A disk that panics if the engine writes beyond its capacity.
struct SmallDisk(AtomicU64);

fn used_bytes(directory: &Path) -> u64 {
    std::fs::read_dir(directory).unwrap().map(|file| file.unwrap().metadata().unwrap().len()).sum()
}

impl FileOperations for SmallDisk {
    fn append(&self, path: &Path, file: &File, bytes: &[u8]) -> Result<(), Error> {
        assert!(used_bytes(path.parent().unwrap()) <= self.0.load(Ordering::Relaxed), "the disk has overflowed");
        DiskFiles.append(path, file, bytes)
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> Result<(), Error> {
        DiskFiles.replace(path, bytes)
    }

    fn write_back(&self, _path: &Path, _table: &File) -> Result<(), Error> {
        Ok(())
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        DiskFiles.remove(path)
    }

    fn available_bytes(&self, directory: &Path) -> Option<u64> {
        Some(self.0.load(Ordering::Relaxed).saturating_sub(used_bytes(directory)))
    }
}

/// An engine with 4 MB of rows that do not compress, of which all but each fourth are deleted by a table in level 0.
fn engine_with_deletions(path: &Path) -> (LsmEngine, Arc<SmallDisk>) {
    let disk = Arc::new(SmallDisk(AtomicU64::new(u64::MAX)));
    let settings = EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 8 << 20, table_bytes: TABLE_BYTES };
    let engine = LsmEngine::open_on(path, 1 << 20, SizeThresholds::of(&settings), disk.clone()).unwrap();
    let mut random = 1;
    let put = |row: u32| {
        let value = (0..125).flat_map(|_| next(&mut random).to_le_bytes()).collect();
        Op::Put { keyspace: Keyspace::Data, key: row.to_be_bytes().to_vec(), value }
    };
    engine.write((0..ROWS).map(put).collect()).unwrap();
    engine.persist().unwrap();
    let delete = |row: u32| Op::Delete { keyspace: Keyspace::Data, key: row.to_be_bytes().to_vec() };
    engine.write((0..ROWS).filter(|row| !row.is_multiple_of(4)).map(delete).collect()).unwrap();
    engine.persist().unwrap();
    (engine, disk)
}

fn assert_each_fourth_row_is_left(engine: &LsmEngine) {
    let keys = engine.scan(Keyspace::Data, &Span::new([], [0xff])).map(|pair| pair.unwrap().0.to_vec());
    assert!(keys.eq((0..ROWS).step_by(4).map(|row| row.to_be_bytes().to_vec())));
}

#[test]
fn a_compaction_waits_for_room_and_then_needs_that_of_a_few_tables() {
    let dir = tempfile::tempdir().unwrap();
    let (engine, disk) = engine_with_deletions(dir.path());
    let before = used_bytes(dir.path());

    disk.0.store(before + TABLE_BYTES / 2, Ordering::Relaxed);
    while engine.compact().unwrap() {}
    assert!(used_bytes(dir.path()) > before - TABLE_BYTES / 2, "only the deletions themselves can be moved");

    disk.0.store(before + 2 * TABLE_BYTES, Ordering::Relaxed);
    while engine.compact().unwrap() {}
    assert!(used_bytes(dir.path()) < before / 3, "{} of {before} bytes are left", used_bytes(dir.path()));
    assert_each_fourth_row_is_left(&engine);

    drop(engine);
    assert_each_fourth_row_is_left(&LsmEngine::open(dir.path(), &EngineSettings::default()).unwrap());
}

#[test]
fn a_span_of_few_keys_is_freed_at_once_when_space_is_short() {
    let dir = tempfile::tempdir().unwrap();
    let (engine, disk) = engine_with_deletions(dir.path());
    let before = used_bytes(dir.path());
    disk.0.store(before + TABLE_BYTES / 2, Ordering::Relaxed);
    engine.set_short_of_space(true);
    engine.discard(Keyspace::Data, &Span::new([], [0xff])).unwrap();
    engine.compact().unwrap();
    assert!(used_bytes(dir.path()) < TABLE_BYTES);
}
