//! A clean close leaves only what the log needs, and a crash at any of its steps loses nothing.

use super::purge::{copy, fill};
use super::{R1, R2, all, append, disk, truncate, write};
use crate::log::{DiskLog, GroupAppend, HardState, LogBatch, LogStore, StoreMetadataKind, torn};
use crate::{Error, RangeId};
use std::fs;
use std::path::{Path, PathBuf};

const REMOVED: RangeId = RangeId(300);

/// A log of several files, of which little is needed. With `purges`, some of that is in the rewrite queue.
fn used_log(dir: &Path, purges: bool) -> DiskLog {
    let log = disk(dir);
    let vote = HardState { term: 3, vote: 2, commit: 200, ..HardState::default() };
    write(&log, vec![GroupAppend { hard_state: Some(vote), ..append(R2, 3, 200, 20) }, append(REMOVED, 1, 1, 2)]);
    let notes = vec![(StoreMetadataKind::Boot, vec![7; 200]), (StoreMetadataKind::Peers, Vec::new())];
    log.append(LogBatch { groups: Vec::new(), granted: Some(77), notes }, true).unwrap();
    fill(&log, 1, 30, 20_000);
    if purges {
        log.purge().unwrap();
        assert!(dir.join(torn::REWRITE_PROGRESS_FILE).exists());
    }
    write(&log, vec![GroupAppend { reset: true, ..GroupAppend::new(REMOVED) }]);
    fill(&log, 31, 10, 20_000);
    fill(&log, 41, 1, 10);
    log
}

fn content(log: &DiskLog) -> String {
    let group = |range| (range, log.bounds(range), all(log, range), log.hard_state(range));
    let groups: Vec<_> = log.groups().unwrap().into_iter().map(group).collect();
    let notes = [StoreMetadataKind::Boot, StoreMetadataKind::EarlierBoots, StoreMetadataKind::Peers];
    format!("{groups:?} {:?} {:?}", log.granted(), notes.map(|note| log.note(note)))
}

fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files = torn::files(dir, extension).unwrap();
    files.sort_unstable();
    files.into_iter().map(|(_, path)| path).collect()
}

fn bytes(dir: &Path) -> u64 {
    crate::directory::bytes_of_files(dir)
}

fn closing(range: RangeId, to: u64) -> LogBatch {
    LogBatch { groups: vec![truncate(range, to)], ..LogBatch::default() }
}

#[test]
fn a_close_leaves_one_small_file_that_can_be_appended_to() {
    for purges in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let log = used_log(dir.path(), purges);
        // An earlier close has kept a file for reuse.
        fs::write(torn::file_of(dir.path(), 1, "raftlog.reserved"), [0; 10_000]).unwrap();
        log.close(closing(R2, 205)).unwrap();
        let expected = content(&log);
        assert!(log.append(closing(R2, 206), true).is_err(), "the open files no longer count");
        drop(log);
        assert!(bytes(dir.path()) < 1_000, "{} bytes are left", bytes(dir.path()));

        let log = disk(dir.path());
        assert_eq!((log.groups().unwrap(), log.bounds(R2).unwrap()), (vec![R1, R2], Some((205, 219))));
        assert_eq!(content(&log), expected);
        write(&log, vec![append(R2, 4, 206, 1)]);
        fill(&log, 42, 30, 20_000);
        log.purge().unwrap();
        drop(log);
        assert_eq!(all(&disk(dir.path()), R2), "3/205 4/206");
    }
}

#[test]
fn a_log_that_is_short_or_mostly_needed_keeps_its_files() {
    for entry_bytes in [10, 20_000] {
        let dir = tempfile::tempdir().unwrap();
        let log = disk(dir.path());
        for index in 1..=20 {
            let mut group = append(R1, 1, index, 1);
            group.entries[0].data = vec![0; entry_bytes].into();
            write(&log, vec![group]);
        }
        let before = files(dir.path(), "raftlog");
        log.close(closing(R1, 6)).unwrap();
        drop(log);
        assert!(files(dir.path(), "raftlog").starts_with(&before));
        assert_eq!(disk(dir.path()).bounds(R1).unwrap(), Some((6, 20)));
    }
}

#[test]
fn a_crash_at_any_step_of_a_close_loses_nothing() {
    for purges in [false, true] {
        let root = tempfile::tempdir().unwrap();
        let [running, old, step] = ["running", "old", "step"].map(|name| root.path().join(name));
        let log = used_log(&running, purges);
        let expected = content(&log);
        copy(&running, &old);
        // Links keep the old append queue with whatever the close appends to it.
        for file in files(&running, "raftlog") {
            let link = old.join(file.file_name().unwrap());
            fs::remove_file(&link).unwrap();
            fs::hard_link(&file, link).unwrap();
        }
        log.close(LogBatch::default()).unwrap();
        let check = |when: &str| {
            copy(&old, &step);
            let log = disk(&step);
            assert_eq!(content(&log), expected, "{when}");
            // The next close finishes the work.
            log.close(LogBatch::default()).unwrap();
            drop(log);
            assert!(bytes(&step) < 1_000, "{when}: {} bytes are left", bytes(&step));
            assert_eq!(content(&disk(&step)), expected, "{when}");
            fs::remove_dir_all(&step).unwrap();
        };
        check("at first");
        if purges {
            for file in std::iter::once(old.join(torn::REWRITE_PROGRESS_FILE)).chain(files(&old, "rewrite")) {
                fs::remove_file(&file).unwrap();
                check("without a part of the rewrite queue");
            }
        }
        let new = files(&running, "raftlog").pop().unwrap();
        let whole = fs::read(&new).unwrap();
        let target = old.join(new.file_name().unwrap());
        let temporary = target.with_extension("raftlog.new");
        for length in [0, whole.len() / 2, whole.len()] {
            fs::write(&temporary, &whole[..length]).unwrap();
            check("before the rename");
        }
        let mut replaced = files(&old, "raftlog");
        fs::rename(&temporary, &target).unwrap();
        while !replaced.is_empty() {
            check("with old files");
            fs::remove_file(replaced.remove(replaced.len() / 2)).unwrap();
        }
    }
}

#[test]
fn a_close_that_cannot_write_its_file_still_truncates() {
    for purges in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let log = used_log(dir.path(), purges);
        let (newest, _) = torn::files(dir.path(), "raftlog").unwrap().into_iter().max().unwrap();
        for number in newest + 2..=newest + 3 {
            fs::create_dir(torn::file_of(dir.path(), number, "raftlog.new")).unwrap();
        }
        log.close(closing(R2, 205)).unwrap();
        let expected = content(&log);
        drop(log);
        assert!(bytes(dir.path()) > 100_000);
        let log = disk(dir.path());
        assert_eq!((content(&log), log.bounds(R2).unwrap()), (expected, Some((205, 219))));
    }
}

#[test]
fn no_damaged_byte_of_a_closed_log_goes_unnoticed() {
    let dir = tempfile::tempdir().unwrap();
    let log = used_log(dir.path(), false);
    log.close(LogBatch::default()).unwrap();
    let expected = content(&log);
    drop(log);
    let file = files(dir.path(), "raftlog").pop().unwrap();
    let whole = fs::read(&file).unwrap();
    for at in (torn::file_header().len()..whole.len()).step_by(7) {
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        fs::write(&file, damaged).unwrap();
        match DiskLog::open(dir.path(), &super::settings()) {
            Ok(log) => assert_eq!(content(&log), expected, "byte {at}"),
            Err(error) => assert!(matches!(error, Error::Damaged(_)), "byte {at}: {error}"),
        }
    }
}
