//! Lookups and seeks in tables of many blocks, with whole and with partitioned indexes and filters.

use super::dying::next;
use crate::engine::lsm::LsmEngine;
use crate::engine::lsm::table::{TableFilter, index_reader};
use crate::engine::{Engine, EngineSettings, Op, SortedLookup};
use crate::sorted::BlockBuilder;
use crate::{Keyspace, Span};
use std::collections::BTreeMap;

const KEYS: u64 = 20_000;
/// Without a cache, indexes and filters are partitioned.
const CACHE_SIZES: [u64; 2] = [64 << 20, 0];

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

fn key(number: u64) -> Vec<u8> {
    [&[7; 40][..], &number.to_be_bytes()].concat()
}

fn open(directory: &tempfile::TempDir, cache_bytes: u64) -> LsmEngine {
    let settings = EngineSettings { cache_bytes, memtable_bytes: 64 << 20, table_bytes: 512 << 10 };
    LsmEngine::open(&directory.path().join("state"), &settings).unwrap()
}

/// Writes or deletes every so many keys. They descend, so that they go into the skip list.
fn write(engine: &LsmEngine, model: &mut Model, stride: usize, value: Option<u8>) {
    let keyspace = Keyspace::Data;
    let op = |key: Vec<u8>| match value {
        Some(value) => {
            model.insert(key.clone(), vec![value; 12]);
            Op::Put { keyspace, key, value: vec![value; 12] }
        }
        None => {
            model.remove(&key);
            Op::Delete { keyspace, key }
        }
    };
    engine.write((1..KEYS).rev().step_by(stride).map(key).map(op).collect()).unwrap();
}

fn write_block(engine: &LsmEngine, model: &mut Model, keys: impl Iterator<Item = u64>, value: u8) {
    let mut block = BlockBuilder::default();
    for key in keys.map(key) {
        block.push(&key, &[&[value; 12]]);
        model.insert(key, vec![value; 12]);
    }
    engine.write_blocks(vec![(Keyspace::Data, block.finish().unwrap())], Vec::new()).unwrap();
}

/// Fills a sorted level, level 0, two rows of blocks and the skip list, and discards a span.
fn fill(engine: &LsmEngine) -> Model {
    let mut model = Model::new();
    for (stride, value) in [(2, Some(1)), (3, Some(2)), (5, None), (4, Some(3)), (7, Some(4)), (11, None)] {
        write(engine, &mut model, stride, value);
        engine.persist().unwrap();
        while engine.compact().unwrap() {}
    }
    let discarded = Span::new(key(5_000), key(13_000));
    engine.discard(Keyspace::Data, &discarded).unwrap();
    model.retain(|key, _| !discarded.contains(key));
    write(engine, &mut model, 9, Some(5));
    write_block(engine, &mut model, (100..4_000).step_by(6), 6);
    write_block(engine, &mut model, (15_000..19_000).step_by(2), 7);
    write_block(engine, &mut model, (0..KEYS).step_by(17), 8);
    write(engine, &mut model, 13, None);
    model
}

/// Ascending numbers of keys, with gaps up to `max_gap`.
fn numbers(random: &mut u64, max_gap: u64) -> Vec<u64> {
    let numbers = std::iter::successors(Some(0), |number| Some(number + 1 + next(random) % max_gap));
    numbers.take_while(|number| *number < KEYS + 9).collect()
}

#[test]
fn near_and_far_keys_are_found_in_every_layer() {
    for cache_bytes in CACHE_SIZES {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(&directory, cache_bytes);
        let old_model = fill(&engine);
        let old_view = engine.view();
        let mut model = old_model.clone();
        write(&engine, &mut model, 19, Some(9));
        write_block(&engine, &mut model, (0..KEYS).step_by(23), 10);

        let mut random = 1;
        for max_gap in [1, 4, 40, 400, 4_000] {
            let mut old = SortedLookup::new(old_view.as_ref(), Keyspace::Data, Span::all());
            let mut live = SortedLookup::with_row_cache(&engine, Span::all(), 0);
            let mut spans = engine.span_cursor(&Span::all(), 0);
            for number in numbers(&mut random, max_gap) {
                let key = key(number);
                assert_eq!(old.get(&key).unwrap().map(Vec::from).as_ref(), old_model.get(&key), "old {number}");
                assert_eq!(live.get(&key).unwrap().map(Vec::from).as_ref(), model.get(&key), "live {number}");
                spans.seek(&Span::point(&key)).unwrap();
                assert_eq!(spans.next().map(|pair| pair.unwrap().1.into()).as_ref(), model.get(&key), "span {number}");
                if max_gap > 4 {
                    let single = engine.get(Keyspace::Data, &key).unwrap();
                    assert_eq!(single.map(Vec::from).as_ref(), model.get(&key), "single {number}");
                }
            }
        }
    }
}

#[test]
fn a_cursor_loads_each_block_once_and_none_that_a_filter_denies() {
    for cache_bytes in CACHE_SIZES {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(&directory, cache_bytes);
        write(&engine, &mut Model::new(), 2, Some(1));
        engine.persist().unwrap();
        let blocks = |numbers: &mut dyn Iterator<Item = u64>| {
            let loads = || engine.block_loads().read + engine.block_loads().cached;
            let before = loads();
            let view = engine.view();
            let mut lookup = SortedLookup::new(view.as_ref(), Keyspace::Data, Span::all());
            numbers.for_each(|number| assert_eq!(lookup.get(&key(number)).unwrap().is_some(), number % 2 == 1));
            loads() - before
        };
        let all = blocks(&mut (0..KEYS));
        assert!((100..200).contains(&all), "{all} blocks for all keys");
        let absent = blocks(&mut (0..KEYS).step_by(200));
        assert!(absent < 15, "{absent} blocks for 100 absent keys");
    }
}

/// The cursor is used on after its errors, which no caller does: even then it must not deny a key.
#[test]
fn a_damaged_block_fails_its_keys_and_marks_the_table() {
    for cache_bytes in CACHE_SIZES {
        let directory = tempfile::tempdir().unwrap();
        let engine = open(&directory, cache_bytes);
        write(&engine, &mut Model::new(), 4, Some(1));
        engine.persist().unwrap();
        write(&engine, &mut Model::new(), 4, Some(2));
        engine.persist().unwrap();
        let table = engine.layers().tables.all().max_by_key(|placed| placed.table.id).unwrap().table.clone();
        // A data block, and a part of the index and of the filter where those are read late.
        let mut offsets = vec![5_000];
        let file = table.opened().unwrap();
        if let TableFilter::Partitioned(filter_index) = &file.filter {
            let first_part = |top| *index_reader(top).unwrap().entry(0).unwrap().handle.offset();
            offsets.extend([first_part(&file.top_index) + 50, first_part(filter_index) + 50]);
        }
        assert_eq!(offsets.len(), if cache_bytes == 0 { 3 } else { 1 });

        let sound = std::fs::read(table.path()).unwrap();
        for offset in offsets {
            let mut bytes = sound.clone();
            bytes[offset as usize] ^= 1;
            std::fs::write(table.path(), bytes).unwrap();
            let view = engine.view();
            let mut lookup = SortedLookup::new(view.as_ref(), Keyspace::Data, Span::all());
            let mut failures = 0;
            for number in (3..KEYS).step_by(4) {
                match lookup.get(&key(number)) {
                    Ok(value) => assert_eq!(value.as_deref(), Some(&[2; 12][..]), "key {number}"),
                    Err(crate::Error::DamagedTable(_)) => failures += 1,
                    Err(error) => panic!("{error}"),
                }
            }
            assert!(failures > 0, "byte {offset} went unnoticed");
            assert_eq!(Vec::from_iter(engine.damage().iter().map(|damage| damage.table)), [table.id]);
        }
    }
}

#[test]
fn a_load_does_not_fill_the_row_cache_with_absent_keys() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(&directory, 64 << 20);
    let is_cached_by_a_lookup = |number| {
        assert_eq!(engine.get(Keyspace::Data, &key(number)).unwrap(), None);
        engine.cached(&key(number)).is_some()
    };
    assert_eq!((1..5_000).filter(|number| is_cached_by_a_lookup(*number)).count(), 512);
    write_block(&engine, &mut Model::new(), 1..5_000, 1);
    assert_eq!(engine.cached(&key(1)).flatten().as_deref(), Some(&[1; 12][..]));
    assert!(is_cached_by_a_lookup(5_000));
}

#[test]
fn a_key_is_worth_caching_from_its_second_miss() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(&directory, 64 << 20);
    let repeated = || (0..1_000).filter(|number| engine.note_cache_miss(&key(*number))).count();
    assert_eq!(repeated(), 0);
    assert!(repeated() > 900);
}

#[test]
fn a_long_series_of_reads_caches_only_the_keys_that_it_repeats() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(&directory, 64 << 20);
    write_block(&engine, &mut Model::new(), 1..2_000, 1);
    engine.persist().unwrap();
    let is_cached_by_a_lookup = |number: &_| {
        assert!(engine.get(Keyspace::Data, &key(*number)).unwrap().is_some());
        engine.cached(&key(*number)).is_some()
    };
    assert_eq!((1..2_000).filter(is_cached_by_a_lookup).count(), 512);
    assert!((1..2_000).filter(is_cached_by_a_lookup).count() > 1_800);
}
