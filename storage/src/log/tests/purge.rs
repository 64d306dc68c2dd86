//! Entries that a purge moves stay readable, and an interrupted purge is not mistaken for damage.

use super::{R1, R2, all, append, disk, entries, settings, write};
use crate::log::{DiskLog, GroupAppend, LogSettings, LogStore, torn};
use crate::{Error, RangeId};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

/// Appends `count` entries of `bytes` each to r1, which keeps the newest one only.
pub(super) fn fill(log: &DiskLog, first: u64, count: u64, bytes: usize) {
    for index in first..first + count {
        let mut group = append(R1, 1, index, 1);
        group.entries[0].data = vec![index as u8; bytes].into();
        write(log, vec![GroupAppend { truncate_to: Some(index), ..group }]);
    }
}

fn rewrite_files(dir: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
    let mut files: Vec<_> = files.filter(|path| path.extension().is_some_and(|end| end == "rewrite")).collect();
    files.sort_unstable();
    files
}

#[test]
fn logs_read_by_one_thread_do_not_mix() {
    let dir = tempfile::tempdir().unwrap();
    let logs: Vec<_> = (1..=3).map(|node| disk(&dir.path().join(format!("n{node}")))).collect();
    for (term, log) in (1..).zip(&logs) {
        write(log, vec![append(R2, term, 1, 1)]);
    }
    let found = || logs.iter().map(|log| all(log, R2)).collect::<Vec<_>>();
    assert_eq!(found(), ["1/1", "2/1", "3/1"]);
    for log in &logs {
        fill(log, 1, 30, 20_000);
        log.purge().unwrap();
    }
    assert_eq!(found(), ["1/1", "2/1", "3/1"], "after the entries were moved");
}

#[test]
fn entries_can_be_read_while_a_purge_moves_them() {
    let dir = tempfile::tempdir().unwrap();
    let log = disk(dir.path());
    let done = AtomicBool::new(false);
    let round = |round: u64| (round * 30 + 1, round * 30 + 31);
    let add = |number| {
        let (first, end) = round(number);
        // One batch each, so that a read goes to the files 30 times.
        (first..end).for_each(|index| write(&log, vec![append(R2, 1, index, 1)]));
    };
    add(0);
    std::thread::scope(|scope| {
        let reader = scope.spawn(|| {
            let mut reads = 0;
            while !done.load(Ordering::Relaxed) {
                let Some((first, last)) = log.bounds(R2).unwrap() else { continue };
                match log.entries(R2, first, last + 1, u64::MAX) {
                    Ok(found) => assert_eq!(found, entries(1, first, last + 1 - first)),
                    Err(Error::LogGap { .. }) => {}
                    Err(error) => panic!("{error}"),
                }
                reads += 1;
            }
            reads
        });
        for number in 1..=40 {
            fill(&log, number * 20, 20, 20_000);
            log.purge().unwrap();
            add(number);
            write(&log, vec![super::truncate(R2, round(number).0)]);
        }
        done.store(true, Ordering::Relaxed);
        assert!(reader.join().unwrap() > 0);
    });
}

/// Until it ends, a purge has fsynced none of the entries that it moved, however many.
#[test]
fn a_purge_that_died_is_no_damage_and_a_broken_finished_one_is() {
    let dir = tempfile::tempdir().unwrap();
    let (whole, crashed) = (dir.path().join("whole"), dir.path().join("crashed"));
    let settings = LogSettings { segment_bytes: 4 << 20, purge_bytes: 12 << 20, ..settings() };
    let log = DiskLog::open(&whole, &settings).unwrap();
    let quiet = || (10..110).map(RangeId);
    for range in quiet() {
        let mut group = append(range, 1, 1, 20);
        group.entries.iter_mut().for_each(|entry| entry.data = vec![range.0 as u8; 1_000].into());
        write(&log, vec![group]);
    }
    fill(&log, 1, 16, 1 << 20);
    drop(log);
    let before = dir.path().join("before");
    copy(&whole, &before);
    let log = DiskLog::open(&whole, &settings).unwrap();
    log.purge().unwrap();
    drop(log);

    // The moved entries, torn early, beside the files that they came from.
    let rewritten = rewrite_files(&whole).pop().unwrap();
    let mut bytes = fs::read(&rewritten).unwrap();
    assert!(bytes.len() > 3 << 19, "{} bytes were moved", bytes.len());
    bytes[100_000] ^= 1;
    copy(&before, &crashed);
    fs::write(crashed.join(rewritten.file_name().unwrap()), &bytes).unwrap();
    let log = DiskLog::open(&crashed, &settings).unwrap();
    for range in quiet() {
        assert_eq!(log.entries(range, 1, 21, u64::MAX).unwrap().len(), 20, "{range}");
    }

    // The same damage after the purge has ended: the original files are gone.
    fs::write(&rewritten, &bytes).unwrap();
    assert!(matches!(DiskLog::open(&whole, &settings), Err(Error::Damaged(_))));
    assert_eq!(fs::read(&rewritten).unwrap(), bytes, "a damaged log was written to");
    fs::remove_file(&rewritten).unwrap();
    assert!(matches!(DiskLog::open(&whole, &settings), Err(Error::Damaged(_))));
}

#[test]
fn files_that_a_crash_left_unused_are_deleted_by_the_next_purge() {
    let dir = tempfile::tempdir().unwrap();
    let (running, crashed) = (dir.path().join("running"), dir.path().join("crashed"));
    let log = disk(&running);
    write(&log, vec![append(R2, 1, 1, 3)]);
    fill(&log, 1, 60, 20_000);
    assert!(log.needs_purge());
    log.purge().unwrap();
    assert!(!log.needs_purge());
    // Each of these fills a file, so that the oldest file in use is not the newest.
    for index in 61..=62 {
        let mut group = append(R1, 1, index, 1);
        group.entries[0].data = vec![index as u8; 70_000].into();
        write(&log, vec![group]);
    }
    let live = all(&log, R1);
    copy(&running, &crashed);

    let files = || torn::files(&crashed, torn::APPEND_QUEUE_EXTENSION).unwrap().len();
    let before = files();
    let log = disk(&crashed);
    assert_eq!((files(), log.needs_purge()), (before, true));
    log.purge().unwrap();
    assert!(files() <= 3 && !log.needs_purge(), "{} of {before} files are left", files());
    drop(log);
    let log = disk(&crashed);
    assert_eq!((log.bounds(R1).unwrap(), all(&log, R2)), (Some((60, 62)), "1/1 1/2 1/3".into()));
    assert!(all(&log, R1) == live);
}

pub(super) fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for file in fs::read_dir(from).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

#[test]
fn removed_groups_count_against_the_memory_of_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let log = DiskLog::open(dir.path(), &LogSettings { tail_bytes: 300_000, ..settings() }).unwrap();
    let groups = || (100..200).map(RangeId);
    write(&log, groups().map(|range| append(range, 1, 1, 1)).collect());
    write(
        &log,
        groups().map(|range| GroupAppend { reset: true, hard_state: None, ..append(range, 1, 1, 0) }).collect(),
    );
    fill(&log, 1, 30, 20_000);
    log.purge().unwrap();
    assert!(log.memory() <= 300_000);
    // This entry fits only without them, and evicts all others.
    fill(&log, 31, 1, 200_000);
    assert_eq!(log.memory(), 100 * crate::log::disk::REMOVED_GROUP_OVERHEAD_BYTES);
}
