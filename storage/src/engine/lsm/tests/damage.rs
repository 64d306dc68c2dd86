//! Corrupt tables: how they are found, and how the engine works around them until they are discarded.

use crate::engine::lsm::LsmEngine;
use crate::engine::{Engine, EngineSettings, Op, RunKinds};
use crate::{Error, Keyspace, Span};
use std::path::{Path, PathBuf};

const SETTINGS: EngineSettings =
    EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 64 << 20, table_bytes: 32 << 20 };
const ROWS: u32 = 3000;

fn open(path: &Path) -> LsmEngine {
    LsmEngine::open(path, &SETTINGS).unwrap()
}

fn span(start: u32, end: u32) -> Span {
    Span::new(start.to_be_bytes(), end.to_be_bytes())
}

/// Writes one table whose values begin with `round`, and returns its file.
fn flush(engine: &LsmEngine, keys: std::ops::Range<u32>, round: u8, words: usize) -> PathBuf {
    let mut random = 1;
    let put = |key: u32| {
        let noise = (0..words).flat_map(|_| super::dying::next(&mut random).to_le_bytes());
        let value = std::iter::once(round).chain(noise).collect();
        Op::Put { keyspace: Keyspace::Data, key: key.to_be_bytes().into(), value }
    };
    engine.write(keys.map(put).collect()).unwrap();
    engine.persist().unwrap();
    engine.layers().tables.all().max_by_key(|placed| placed.table.id).unwrap().table.path()
}

/// Flips a bit in the middle of a file, or back.
fn flip(file: &Path) {
    let mut bytes = std::fs::read(file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(file, bytes).unwrap();
}

/// Runs the scrub to its end, and returns the bytes that it read.
fn finish_scrub(engine: &LsmEngine) -> u64 {
    std::iter::from_fn(|| (engine.scrub_progress().left_bytes > 0).then(|| engine.scrub().unwrap())).sum()
}

fn damaged(engine: &LsmEngine) -> Vec<u64> {
    engine.damage().iter().map(|damage| damage.table).collect()
}

fn round_of(engine: &LsmEngine, key: u32) -> Result<Option<u8>, Error> {
    Ok(engine.get(Keyspace::Data, &key.to_be_bytes())?.map(|value| value[0]))
}

#[test]
fn the_scrub_reads_a_mismatch_twice_and_goes_on_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("state");
    let engine = open(&path);
    let files = [flush(&engine, 0..ROWS, 1, 4), flush(&engine, 0..ROWS, 2, 100)];
    let sizes = files.each_ref().map(|file| std::fs::metadata(file).unwrap().len());
    engine.begin_scrub(7);
    assert_eq!((finish_scrub(&engine), damaged(&engine)), (sizes[0] + sizes[1], vec![]));

    flip(&files[1]);
    engine.begin_scrub(8);
    assert_eq!(engine.scrub().unwrap(), sizes[0]);
    drop(engine);
    let engine = open(&path);
    assert_eq!(engine.scrub_progress().began, 8);
    assert_eq!((finish_scrub(&engine), damaged(&engine)), (2 * sizes[1], vec![2]));
    drop(engine);
    let engine = open(&path);
    assert_eq!(damaged(&engine), [2], "the mark is durable");

    flip(&files[1]);
    engine.begin_scrub(9);
    finish_scrub(&engine);
    assert_eq!(engine.damage(), []);
}

#[test]
fn a_damaged_table_hides_older_values_until_all_of_it_is_discarded() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(&dir.path().join("state"));
    flush(&engine, 0..ROWS, 1, 4);
    let file = flush(&engine, 0..ROWS, 2, 4);
    flip(&file);
    let (read, failed): (Vec<_>, Vec<_>) = (0..ROWS).map(|key| round_of(&engine, key)).partition(Result::is_ok);
    assert!(read.into_iter().all(|round| round.unwrap() == Some(2)));
    assert!((1..200).contains(&failed.len()) && matches!(failed[0], Err(Error::DamagedTable(_))), "{failed:?}");

    engine.discard(Keyspace::Data, &span(0, 10)).unwrap();
    engine.discard(Keyspace::Data, &span(1000, ROWS)).unwrap();
    while engine.compact().unwrap() {}
    assert_eq!(engine.damage()[0].spans, [span(10, 1000)]);
    assert_eq!([5, 500, 1500].map(|key| round_of(&engine, key).unwrap()), [None, Some(2), None]);
    engine.discard(Keyspace::Data, &span(10, 1000)).unwrap();
    engine.settled().unwrap();
    assert_eq!((engine.damage(), file.exists(), round_of(&engine, 500).unwrap()), (vec![], false, None));
}

#[test]
fn compactions_find_damage_and_work_around_it() {
    for is_in_level_0 in [true, false] {
        let dir = tempfile::tempdir().unwrap();
        let engine = open(&dir.path().join("state"));
        (0..if is_in_level_0 { 1 } else { 4 }).for_each(|_| drop(flush(&engine, 0..ROWS, 1, 4)));
        while engine.compact().unwrap() {}
        let table = engine.layers().tables.all().next().unwrap().table.clone();
        flip(&table.path());
        for round in 2..40 {
            let deleted = u32::from(round).to_be_bytes().into();
            engine.write(vec![Op::Delete { keyspace: Keyspace::Data, key: deleted }]).unwrap();
            flush(&engine, 100..600, round, 4);
            while engine.compact().unwrap() {}
            assert!(engine.layers().tables.max_l0_tables() < 8);
        }
        assert_eq!(damaged(&engine), [table.id]);
        assert_eq!([1, 2, 20, 150].map(|key| round_of(&engine, key).unwrap()), [Some(1), None, None, Some(39)]);
    }
}

/// The rows that a long scan lends in runs, and how it ends.
fn count_in_runs(engine: &LsmEngine, span: &Span) -> (usize, Result<(), Error>) {
    let mut cursor = engine.cursor(span, u64::MAX);
    let mut rows = 0;
    loop {
        match cursor.next_run(RunKinds { rows: true, segments: true }) {
            Ok(Some(run)) => rows += run.count(),
            end => return (rows, end.map(drop)),
        }
    }
}

#[test]
fn damage_within_a_segment_fails_only_the_scans_that_reach_it() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(&dir.path().join("state"));
    let mut random = 1;
    let put = |key: u32| {
        // An ID, the mark of a value, and a row.
        let value = [&7_u64.to_be_bytes()[..], &[1, 1], &super::dying::next(&mut random).to_le_bytes()].concat();
        Op::Put { keyspace: Keyspace::Data, key: key.to_be_bytes().into(), value }
    };
    engine.write((0..ROWS).map(put).collect()).unwrap();
    engine.persist().unwrap();
    flip(&engine.layers().tables.all().next().unwrap().table.path());

    // The first scan reads two blocks at most. The second tries to make a segment, and so finds the damage.
    for damaged_tables in [0, 1, 1] {
        assert!(matches!(count_in_runs(&engine, &span(0, 100)), (100, Ok(()))));
        assert_eq!(damaged(&engine).len(), damaged_tables);
    }
    for _ in 0..3 {
        let (rows, end) = count_in_runs(&engine, &span(0, ROWS));
        assert!((100..ROWS as usize).contains(&rows) && matches!(end, Err(Error::DamagedTable(_))), "{rows}: {end:?}");
    }
    let mut pairs = engine.scan_live(&span(0, ROWS), false, 0);
    assert!(pairs.any(|pair| pair.is_err()) && pairs.next().is_none());
}

#[test]
fn a_missing_table_fails_reads_of_its_keys_only() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("state");
    let engine = open(&path);
    flush(&engine, 0..ROWS, 1, 4);
    let file = flush(&engine, 100..200, 2, 4);
    drop(engine);
    std::fs::write(&file, []).unwrap();
    assert!(matches!(LsmEngine::open(&path, &SETTINGS), Err(Error::Damaged(_))), "an empty file is damage too");
    std::fs::remove_file(file).unwrap();
    assert!(matches!(LsmEngine::open(&path, &SETTINGS), Err(Error::Damaged(_))));

    let engine = LsmEngine::open_despite_damage(&path, &SETTINGS).unwrap();
    assert_eq!((damaged(&engine), round_of(&engine, 99).unwrap()), (vec![2], Some(1)));
    assert!(matches!(round_of(&engine, 150), Err(Error::DamagedTable(_))));
    assert!(engine.scan(Keyspace::Data, &span(0, ROWS)).any(|pair| pair.is_err()));
    assert!(engine.cursor(&span(150, ROWS), 0).next_pair().is_err());
    engine.sample(Keyspace::Data, &span(0, ROWS)).unwrap();
    assert!(flush(&engine, 0..1, 3, 4).ends_with("3.table"));
    engine.discard(Keyspace::Data, &span(100, 200)).unwrap();
    flush(&engine, 0..1, 4, 4);
    drop(engine);
    assert_eq!(round_of(&open(&path), 150).unwrap(), None);
}
