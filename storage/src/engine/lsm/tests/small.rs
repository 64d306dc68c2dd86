//! Individual guarantees of the engine, one test each.

use crate::engine::lsm::LsmEngine;
use crate::engine::lsm::table::index_reader;
use crate::engine::{Engine, EngineSettings, EngineTask, Op};
use crate::{Error, Keyspace, Span};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

fn open(path: &Path) -> Result<LsmEngine, Error> {
    LsmEngine::open(
        path,
        &EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 64 << 10, ..EngineSettings::default() },
    )
}

fn put(keyspace: Keyspace, key: u32, value: &[u8]) -> Op {
    Op::Put { keyspace, key: key.to_be_bytes().to_vec(), value: value.to_vec() }
}

fn all() -> Span {
    Span::new([], [0xff; 5])
}

#[test]
fn a_flipped_byte_is_damage_or_does_no_harm() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("state");
    let read = || -> Result<Vec<_>, Error> { open(&path)?.scan(Keyspace::Data, &all()).collect() };
    {
        let engine = open(&path).unwrap();
        for round in 0..3u32 {
            engine.write((0..300).map(|i| put(Keyspace::Data, i * 3 + round, &[i as u8; 50])).collect()).unwrap();
            engine.persist().unwrap();
        }
    }
    let expected = read().unwrap();
    let open_one = open(&path).unwrap();
    assert!(matches!(read(), Err(Error::Locked { .. })), "a second opening is refused");
    drop(open_one);
    let (mut damaged, mut harmless) = (0, 0);
    for file in std::fs::read_dir(&path).unwrap() {
        let file = file.unwrap().path();
        if file.ends_with("LOCK") {
            continue;
        }
        let bytes = std::fs::read(&file).unwrap();
        for at in (0..bytes.len()).step_by((bytes.len() / 40).max(1)) {
            let mut flipped = bytes.clone();
            flipped[at] ^= 0x10;
            std::fs::write(&file, flipped).unwrap();
            match read() {
                Ok(pairs) => {
                    assert!(pairs == expected, "{}: byte {at} changed the data", file.display());
                    // Damaged hints are ignored.
                    harmless += usize::from(!file.ends_with("newest"));
                }
                Err(Error::Damaged(_) | Error::DamagedTable(_)) => damaged += 1,
                Err(error) => panic!("{} byte {at}: {error}", file.display()),
            }
        }
        std::fs::write(&file, &bytes).unwrap();
    }
    assert!(damaged > harmless, "{damaged} flips were found, {harmless} did no harm");
    std::fs::remove_file(path.join("manifest")).unwrap();
    assert!(matches!(read(), Err(Error::Damaged(_))), "without its manifest it is not empty but damaged");
}

#[test]
fn what_is_overwritten_or_came_and_went_takes_no_room() {
    let dir = tempfile::tempdir().unwrap();
    let engine = LsmEngine::open(&dir.path().join("state"), &EngineSettings::default()).unwrap();
    for round in 0..20_000u32 {
        let intent = Op::Delete { keyspace: Keyspace::Lock, key: (round - round % 2).to_be_bytes().to_vec() };
        let lock = if round % 2 == 0 { put(Keyspace::Lock, round, b"intent") } else { intent };
        engine.write(vec![put(Keyspace::Data, round % 10, &round.to_be_bytes()), lock]).unwrap();
    }
    engine.write(vec![put(Keyspace::Data, 1, b"last")]).unwrap();
    let active = &engine.layers().active;
    assert_eq!(active.entries(Keyspace::Data, &all()).count(), 10);
    assert!(active.versions(Keyspace::Data) <= 20, "{} versions of 10 keys", active.versions(Keyspace::Data));
    assert_eq!(active.versions(Keyspace::Lock), 0, "intents that came and went");
}

#[test]
fn threads_do_the_work_and_the_writer_does_not_run_away() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(&dir.path().join("state")).unwrap();
    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| engine.serve(EngineTask::Flush));
        scope.spawn(|| engine.serve(EngineTask::Compact));
        scope.spawn(|| {
            while !done.load(Ordering::Relaxed) {
                let found = engine.scan(Keyspace::Data, &all()).map(Result::unwrap);
                let values: std::collections::BTreeSet<_> = found.map(|(_, value)| value[..4].to_vec()).collect();
                assert!(values.len() <= 1, "a scan shows parts of batches: {values:?}");
            }
        });
        for round in 0..1500u32 {
            let value = [&round.to_be_bytes()[..], &[7; 60]].concat();
            engine.write((0..40).map(|i| put(Keyspace::Data, i * 1000, &value)).collect()).unwrap();
            engine.write((0..40).map(|i| put(Keyspace::History, round * 977 % 5000 + i, &value)).collect()).unwrap();
            assert!(engine.layers().tables.max_l0_tables() < 30);
        }
        done.store(true, Ordering::Relaxed);
        engine.persist().unwrap();
        engine.end_service();
    });
    assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 40);
}

#[test]
fn a_large_span_goes_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("state");
    let engine = open(&path).unwrap();
    for start in (0..30_000).step_by(1000) {
        engine.write((start..start + 1000).map(|i| put(Keyspace::Data, i, &[1; 60])).collect()).unwrap();
    }
    let view = engine.view();
    let bytes = engine.layers().tables.bytes();
    engine.discard(Keyspace::Data, &Span::new(100u32.to_be_bytes(), 29_000u32.to_be_bytes())).unwrap();
    assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 1100);
    assert_eq!(view.scan(Keyspace::Data, &all()).count(), 30_000);
    assert!(engine.layers().tables.bytes() * 2 < bytes, "{} of {bytes} bytes are left", engine.layers().tables.bytes());
    drop(engine);
    assert_eq!(open(&path).unwrap().scan(Keyspace::Data, &all()).count(), 1100);
}

#[test]
fn a_scan_reads_on_in_tables_that_were_compacted_away() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(&dir.path().join("state")).unwrap();
    let write = |value: u8| {
        for start in (0..30_000).step_by(1000) {
            engine.write((start..start + 1000).map(|i| put(Keyspace::Data, i, &[value; 60])).collect()).unwrap();
        }
        engine.persist().unwrap();
        while engine.compact().unwrap() {}
    };
    write(1);
    for reverse in [false, true] {
        let mut scan =
            if reverse { engine.scan_reverse(Keyspace::Data, &all()) } else { engine.scan(Keyspace::Data, &all()) };
        scan.next().unwrap().unwrap();
        write(2);
        let rest = scan.try_fold(0, |count, pair| pair.map(|_| count + 1));
        assert_eq!(rest.unwrap(), 29_999);
    }
}

#[test]
fn spans_come_and_go_beside_a_writer_and_compactions() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(&dir.path().join("state")).unwrap();
    let get = |key: u32| engine.get(Keyspace::Data, &key.to_be_bytes()).unwrap().map(|value| value[0]);
    let span = Span::new(1u32.to_be_bytes(), 10_000u32.to_be_bytes());
    std::thread::scope(|scope| {
        let mover = scope.spawn(|| {
            // Few keys are removed by deletions, which must not hide the next run; many by an edit.
            for (round, keys) in (0..20).zip([100, 5_000].into_iter().cycle()) {
                let run = (1..keys).map(|key| put(Keyspace::Data, key, &[round])).collect();
                engine.ingest(&mut std::iter::once(Ok(run))).unwrap();
                assert_eq!(get(50), Some(round));
                engine.discard(Keyspace::Data, &span).unwrap();
                assert_eq!(get(50), None);
            }
        });
        for round in (0..=u8::MAX).cycle().take_while(|_| !mover.is_finished()) {
            let keys = [0, 10_000 + u32::from(round % 2)];
            engine.write(keys.map(|key| put(Keyspace::Data, key, &[round; 500])).into()).unwrap();
            // Keeps the cache of values filled with a key of the span.
            get(50);
            assert_eq!(engine.view().get(Keyspace::Data, &keys[1].to_be_bytes()).unwrap().unwrap()[0], round);
        }
    });
}

#[test]
fn a_few_deletions_of_large_values_bring_their_space_back() {
    let dir = tempfile::tempdir().unwrap();
    let mut engine = open(&dir.path().join("state")).unwrap();
    (engine.sizes.level, engine.sizes.small) = (2 << 20, 256 << 10);
    let mut random = 1;
    let mut noise = || (0..8192).flat_map(|_| super::dying::next(&mut random).to_le_bytes()).collect::<Vec<u8>>();
    engine.write((0..10).map(|key| put(Keyspace::Lock, key, &noise())).collect()).unwrap();
    engine.persist().unwrap();
    let reader = engine.view();
    assert!(!engine.has_garbage());
    engine.discard(Keyspace::Lock, &all()).unwrap();
    assert!(engine.has_garbage());
    (0..2).for_each(|_| drop(engine.settled().unwrap()));
    assert!(engine.size() > 600 << 10);
    while engine.compact().unwrap() {}
    assert!(!engine.has_garbage());
    drop(reader);
    assert!(engine.has_garbage(), "the file that the reader has kept");
    engine.settled().unwrap();
    let files = std::fs::read_dir(dir.path().join("state")).unwrap();
    assert_eq!(files.count(), 3, "the lock, the manifest and the hints");
    assert_eq!(engine.size(), 0);
}

#[test]
fn long_keys_stay_within_the_cache() {
    let dir = tempfile::tempdir().unwrap();
    let settings = EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 2 << 20, ..EngineSettings::default() };
    let engine = LsmEngine::open(&dir.path().join("state"), &settings).unwrap();
    let key = |row: u32| [row.to_be_bytes().as_slice(), &[7; 5_000]].concat();
    for batch in 0..40_u32 {
        let put = |row: u32| Op::Put { keyspace: Keyspace::Data, key: key(batch * 100 + row), value: vec![1] };
        engine.write((0..100).map(put).collect()).unwrap();
    }
    engine.persist().unwrap();
    let resident = engine.tables.resident_index_bytes();
    assert!(resident < 1 << 20, "{resident} of 20 MB of keys are in memory");
    assert!([0, 1_234, 3_999].iter().all(|row| engine.get(Keyspace::Data, &key(*row)).unwrap().is_some()));
    assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 4_000);
    let estimate: u64 = engine.sample(Keyspace::Data, &all()).unwrap().iter().map(|sample| sample.bytes).sum();
    assert!(estimate.abs_diff(20_000_000) < 5_000_000, "{estimate}");
}

#[test]
fn a_repeated_scan_gets_into_a_full_cache() {
    let dir = tempfile::tempdir().unwrap();
    let settings = EngineSettings { cache_bytes: 256 << 20, ..EngineSettings::default() };
    let engine = LsmEngine::open(&dir.path().join("state"), &settings).unwrap();
    // The cache has 112 MiB for these blocks, in up to 256 shards, and the spans have 60 and 120 MB.
    let (repeated, other) = (Span::new([], 120_000_u32.to_be_bytes()), Span::new(120_000_u32.to_be_bytes(), [0xff; 5]));
    for first in (0..360_000).step_by(20_000) {
        engine.write((first..first + 20_000).map(|key| put(Keyspace::Data, key, &[7; 490])).collect()).unwrap();
        engine.persist().unwrap();
    }
    let read = |span: &Span| engine.scan(Keyspace::Data, span).map_while(Result::ok).count();
    assert_eq!(read(&other), 240_000);
    (0..12).for_each(|_| assert_eq!(read(&repeated), 120_000));
    for listed in engine.layers().tables.all() {
        std::fs::File::options().write(true).open(listed.table.path()).unwrap().set_len(0).unwrap();
    }
    assert_eq!(read(&repeated), 120_000, "a block came from its file");
}

#[test]
fn a_search_for_newer_versions_passes_over_old_tables_also_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("state");
    let seen = |engine: &LsmEngine, id| engine.view().scan_newer(&all(), id).count();
    let engine = open(&path).unwrap();
    for (keys, id) in [(0..300, 7_u64), (100..110, 9)] {
        engine.write(keys.map(|key| put(Keyspace::Data, key, &id.to_be_bytes())).collect()).unwrap();
        engine.persist().unwrap();
    }
    assert_eq!([6, 7, 9].map(|id| seen(&engine, id)), [300, 10, 0]);
    drop(engine);
    assert_eq!(seen(&open(&path).unwrap(), 7), 10);
    std::fs::write(path.join("newest"), "torn").unwrap();
    assert_eq!(seen(&open(&path).unwrap(), 9), 300, "a table without a hint is searched");
}

#[test]
fn a_table_of_which_a_part_is_discarded_gives_that_part_back() {
    let dir = tempfile::tempdir().unwrap();
    let engine = LsmEngine::open(&dir.path().join("state"), &EngineSettings::default()).unwrap();
    engine.write((0..6_000).map(|key| put(Keyspace::Data, key, &key.to_le_bytes())).collect()).unwrap();
    engine.persist().unwrap();
    let before = engine.size();
    engine.discard(Keyspace::Data, &Span::new(100_u32.to_be_bytes(), [0xff; 5])).unwrap();
    while engine.compact().unwrap() {}
    assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 100);
    assert!(engine.size() < before / 10, "{} of {before} bytes are left", engine.size());
}

#[test]
fn scans_begin_and_end_anywhere_in_blocks_and_in_parts_of_the_index() {
    const KEYS: u32 = 12_000;
    let key = |n: u32| [&n.to_be_bytes()[..], &[7; 100]].concat();
    // Without a cache, the index is partitioned.
    for (cache_bytes, is_partitioned) in [(64 << 20, false), (0, true)] {
        let dir = tempfile::tempdir().unwrap();
        let settings = EngineSettings { cache_bytes, memtable_bytes: 64 << 20, ..EngineSettings::default() };
        let engine = LsmEngine::open(&dir.path().join("state"), &settings).unwrap();
        let even = |n: &u32| n.is_multiple_of(2);
        let put = |n| Op::Put { keyspace: Keyspace::Data, key: key(n), value: vec![n as u8; 20] };
        engine.write((2..KEYS).filter(even).map(put).collect()).unwrap();
        engine.persist().unwrap();
        let layers = engine.layers();
        let table = &layers.tables.all().next().unwrap().table;
        assert_eq!(table.opened().unwrap().has_partitioned_index, is_partitioned);
        assert!(index_reader(&table.opened().unwrap().top_index).unwrap().count() > 3);

        let short = (0..KEYS + 2).map(|start| (start, start + 1 + start % 5));
        for (start, end) in short.chain((0..KEYS).step_by(997).map(|start| (start, 2 * start + 500))) {
            let span = Span::new(key(start), key(end));
            let number = |pair: Result<crate::engine::Pair, Error>| {
                let (key, value) = pair.unwrap();
                Some(u32::from_be_bytes(*key.first_chunk().unwrap())).filter(|n| *value == [*n as u8; 20])
            };
            let expected = (start.max(2)..end.min(KEYS)).filter(even).map(Some);
            assert!(engine.scan(Keyspace::Data, &span).map(number).eq(expected.clone()), "{start}..{end}");
            assert!(engine.scan_reverse(Keyspace::Data, &span).map(number).eq(expected.rev()), "{end}..{start}");
        }
    }
}

#[test]
fn the_flushes_of_a_load_are_not_rewritten_beside_other_writes() {
    let dir = tempfile::tempdir().unwrap();
    let mut engine = open(&dir.path().join("state")).unwrap();
    engine.sizes.small = 16 << 10;
    let flush = |keys: Vec<u32>| {
        engine.write(keys.into_iter().map(|key| put(Keyspace::Data, key, &key.to_le_bytes())).collect()).unwrap();
        engine.persist().unwrap();
    };
    let tables = || engine.layers().tables.all().map(|placed| placed.table.id).collect::<Vec<u64>>();
    flush(vec![0, 4_500, 100_000]);
    (0..4).for_each(|part| flush((1 + part * 2_000..1 + (part + 1) * 2_000).collect()));
    assert_eq!(tables(), [5, 4, 3, 2, 1]);
    while engine.compact().unwrap() {}
    assert_eq!(tables(), [6, 2, 3, 7, 5, 8], "only table 4 has a key of table 1 within its bounds");
    assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 8_002);
}

/// At this rate, 120 million keys take 6 MB.
#[test]
fn beyond_their_budget_filters_and_indexes_take_a_byte_for_twenty_keys() {
    let dir = tempfile::tempdir().unwrap();
    let engine =
        LsmEngine::open(&dir.path().join("state"), &EngineSettings { cache_bytes: 0, ..EngineSettings::default() })
            .unwrap();
    let put = |row: u32| Op::Put { keyspace: Keyspace::Data, key: row.to_be_bytes().repeat(8), value: vec![7; 40] };
    engine.ingest(&mut std::iter::once(Ok((0..100_000).map(put).collect()))).unwrap();
    assert!(
        (1_000..5_000).contains(&engine.tables.resident_index_bytes()),
        "{} bytes",
        engine.tables.resident_index_bytes()
    );
}

#[test]
fn a_flush_that_two_threads_share_keeps_every_key() {
    let dir = tempfile::tempdir().unwrap();
    let open = || LsmEngine::open(&dir.path().join("state"), &EngineSettings::default()).unwrap();
    let (engine, keyspaces) = (open(), [Keyspace::Data, Keyspace::History]);
    std::thread::scope(|scope| {
        scope.spawn(|| engine.serve(EngineTask::Flush));
        while !engine.pace.has_worker(EngineTask::Flush) {
            std::thread::yield_now();
        }
        for keyspace in keyspaces {
            engine.write((0..5_000).rev().map(|key| put(keyspace, key, &[key as u8; 2_000])).collect()).unwrap();
        }
        let persisted = engine.persist();
        engine.end_service();
        persisted.unwrap();
    });
    assert_eq!(keyspaces.map(|keyspace| engine.layers().tables.levels(keyspace).concat().len()), [2, 1]);
    drop(engine);
    let engine = open();
    for keyspace in keyspaces {
        let pairs = engine.scan(keyspace, &all()).map(Result::unwrap).map(|(key, value)| (key.to_vec(), value[0]));
        assert!(pairs.eq((0..5_000_u32).map(|key| (key.to_be_bytes().to_vec(), key as u8))));
    }
}

#[test]
fn lookups_and_scans_count_their_blocks() {
    let dir = tempfile::tempdir().unwrap();
    let engine = open(dir.path()).unwrap();
    engine.write((0..600).map(|i| put(Keyspace::Data, i, &[i as u8; 50])).collect()).unwrap();
    engine.persist().unwrap();
    drop(engine);
    let engine = open(dir.path()).unwrap();
    let added = |read: &dyn Fn()| {
        let before = engine.block_loads();
        read();
        (engine.block_loads().read - before.read, engine.block_loads().cached - before.cached)
    };
    let get = |key: u32| assert!(engine.get(Keyspace::Data, &key.to_be_bytes()).unwrap().is_some());
    assert_eq!(added(&|| get(300)), (1, 0));
    assert_eq!(added(&|| get(301)), (0, 1), "the neighbour is in the same block");
    let scan = || assert_eq!(engine.scan(Keyspace::Data, &all()).count(), 600);
    let (read, cached) = added(&scan);
    assert!(read > 1 && cached == 1, "{read} blocks read, {cached} cached");
    assert_eq!(added(&scan), (0, read + 1));
}
