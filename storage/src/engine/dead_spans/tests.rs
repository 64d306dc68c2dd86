//! Dead spans in both engines: scans stay exact, and their steps do not grow with the deleted keys.

use super::{DeadSpanEditor, DeadSpanHost, DeadSpanSkipper, deletion_id};
use crate::engine::{Engine, EngineSettings, LsmEngine, MemoryEngine, Op};
use crate::mutation::assert_bug_detected;
use crate::{Keyspace, Span};
use std::path::Path;

fn open(directory: &Path) -> LsmEngine {
    LsmEngine::open(
        &directory.join("state"),
        &EngineSettings { cache_bytes: 1 << 20, memtable_bytes: 1 << 20, ..EngineSettings::default() },
    )
    .unwrap()
}

fn version(key: u32, id: u64, kind: u8) -> Op {
    Op::Put {
        keyspace: Keyspace::Data,
        key: key.to_be_bytes().into(),
        value: [&id.to_be_bytes()[..], &[kind]].concat(),
    }
}

fn row(key: u32) -> Op {
    version(key, 1, 1)
}

fn tombstone(key: u32, id: u32) -> Op {
    version(key, id.into(), 0)
}

fn marker(key: u32) -> Op {
    Op::Delete { keyspace: Keyspace::Data, key: key.to_be_bytes().into() }
}

/// The entries that a scan of everything visits, markers included, in the direction that needs more.
fn steps(host: &dyn DeadSpanHost, needed_from: u64) -> usize {
    let count = |reverse| {
        let (mut skipper, mut span, mut steps) = (DeadSpanSkipper::new(host, reverse, needed_from), Span::all(), 0);
        while span.start < span.end {
            let mut entries = host.entries(&span, reverse).map(Result::unwrap).inspect(|_| steps += 1);
            let Some(bound) = entries.find_map(|(key, value)| skipper.visit(&key, value.as_deref())) else { break };
            *(if reverse { &mut span.end } else { &mut span.start }) = bound;
        }
        steps
    };
    count(false).max(count(true))
}

/// Passes 10,000 jobs through a queue with a backlog of 20. Ten jobs stay.
fn run_queue(engine: &(impl Engine + DeadSpanHost), key_of: fn(u32) -> u32) {
    for job in 0..10_020_u32 {
        let done = job.checked_sub(20).filter(|done| done % 1_000 != 500).map(|done| tombstone(key_of(done), job));
        engine.write(done.into_iter().chain([row(key_of(job))]).collect()).unwrap();
    }
    let steps = steps(engine, u64::MAX);
    assert!(steps < 100, "{steps} steps for 30 rows");
}

#[test]
fn a_queue_costs_its_live_rows_in_any_order_of_keys() {
    let orders: [fn(u32) -> u32; 3] = [|job| job, |job| 20_000 - job, |job| job.wrapping_mul(0x9e37_79b9) >> 1];
    for key_of in orders {
        let directory = tempfile::tempdir().unwrap();
        run_queue(&open(directory.path()), key_of);
        run_queue(&MemoryEngine::new(), key_of);
    }
}

#[test]
fn an_older_scan_pays_for_the_deletions_since_its_id() {
    let engine = MemoryEngine::new();
    engine.write((0..10_001).map(row).collect()).unwrap();
    (0..10_000).for_each(|key| engine.write(vec![tombstone(key, key)]).unwrap());
    for lag in [10, 100, 1_000] {
        let steps = steps(&engine, 10_000 - lag) as u64;
        assert!((lag..3 * lag).contains(&steps), "{steps} steps after {lag} deletions");
    }
    assert!(engine.dead_spans().map.read().count() < 32);
}

#[test]
fn spans_outlive_a_restart_and_the_collection_of_their_tombstones() {
    let directory = tempfile::tempdir().unwrap();
    let batches: [Vec<Op>; 3] = [
        (0..3_002).map(row).collect(),
        (1..3_001).map(|key| tombstone(key, 2)).collect(),
        (1..3_001).map(marker).collect(),
    ];
    for (batch, expected) in batches.into_iter().zip([3_002, 3, 3]) {
        let engine = open(directory.path());
        engine.write(batch).unwrap();
        engine.persist().unwrap();
        drop(engine);
        assert_eq!(steps(&open(directory.path()), 3), expected);
    }
}

/// The previous release flushes without storing spans, and so does a process that dies at that moment.
#[test]
fn stale_spans_are_ignored_and_a_scan_replaces_them() {
    let directory = tempfile::tempdir().unwrap();
    let (engine, file) = (open(directory.path()), directory.path().join("state/dead-spans"));
    engine.write((0..3_000).map(|key| tombstone(key, 2)).collect()).unwrap();
    engine.persist().unwrap();
    let stale = std::fs::read(&file).unwrap();
    engine.write(vec![row(1_500)]).unwrap();
    engine.persist().unwrap();
    drop(engine);
    std::fs::write(&file, stale).unwrap();
    let engine = open(directory.path());
    assert_eq!([(); 2].map(|()| engine.scan_live(&Span::all(), false, 3).count()), [3_000, 1]);
}

#[test]
fn a_snapshot_arrives_with_its_spans() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path());
    let pairs = (0..20_001).map(|key| if key % 10_000 == 0 { row(key) } else { tombstone(key, 2) });
    engine.ingest(&mut std::iter::once(Ok(pairs.collect()))).unwrap();
    assert_eq!(steps(&engine, 3), 5);
}

#[test]
fn a_full_map_keeps_the_longest_spans() {
    let directory = tempfile::tempdir().unwrap();
    let engine = open(directory.path());
    let pairs = (0..60_000).map(|key| if key >= 3_000 && key % 40 == 0 { row(key) } else { tombstone(key, 2) });
    engine.write(pairs.collect()).unwrap();
    let spans = engine.dead_spans();
    assert!((spans.max_bytes / 2..=spans.max_bytes).contains(&spans.bytes()));
    assert_eq!(*engine.scan_live(&Span::all(), false, 3).next().unwrap().unwrap().0, 3_000_u32.to_be_bytes());
}

#[test]
fn rows_that_fill_a_span_leave_no_pieces() {
    let engine = MemoryEngine::new();
    engine.write((0..1_000).map(|key| tombstone(key, 2)).collect()).unwrap();
    engine.write((0..500).map(row).collect()).unwrap();
    assert_eq!(steps(&engine, 3), 501);
    (500..2_000).for_each(|key| engine.write(vec![row(key)]).unwrap());
    assert_eq!(engine.dead_spans().bytes(), 0);
}

#[test]
fn appends_before_a_span_cut_it_once() {
    let engine = MemoryEngine::new();
    engine.write((100..200).map(|key| tombstone(key, 2)).chain([row(0)]).collect()).unwrap();
    let covers = |key: u32| engine.dead_spans().map.read().covering(&key.to_be_bytes()).is_some();
    assert!(covers(2));
    engine.write(vec![row(1)]).unwrap();
    assert_eq!([2, 100].map(covers), [false, true]);
}

#[test]
fn a_load_into_a_gap_cuts_a_few_times_and_leaves_the_tombstones_covered() {
    let engine = MemoryEngine::new();
    engine.write((0..100).chain(5_000..5_100).map(|key| tombstone(key, 2)).collect()).unwrap();
    let load = || Vec::from_iter((1_000..2_000).map(row));
    let mut editor = DeadSpanEditor::new(&engine);
    editor.before_ops(&load());
    assert!(engine.dead_spans().map.read().count() < 8);
    editor.finish();
    engine.write(load()).unwrap();
    assert_eq!(steps(&engine, 3), 1_002);
}

#[test]
fn a_long_run_behind_scattered_deletions_gets_its_span() {
    let engine = MemoryEngine::new();
    engine.write((0..12_000).map(row).collect()).unwrap();
    engine.write((0..10_000).step_by(2).chain(10_000..11_999).map(|key| tombstone(key, 2)).collect()).unwrap();
    assert_eq!(steps(&engine, 3), 10_002);
}

#[test]
fn a_scan_keeps_the_rows_of_its_view() {
    let directory = tempfile::tempdir().unwrap();
    for engine in [&open(directory.path()) as &dyn Engine, &MemoryEngine::new()] {
        engine.write((0..200).map(|key| tombstone(key, 2)).chain([row(100)]).collect()).unwrap();
        let scan = engine.scan_live(&Span::all(), false, 3);
        engine.write(vec![marker(100)]).unwrap();
        assert_eq!(scan.map(Result::unwrap).filter(|(_, value)| deletion_id(Some(value)).is_none()).count(), 1);
    }
}

#[test]
fn planted_bugs_are_noticed() {
    assert_bug_detected("dead-span-after-view", a_scan_keeps_the_rows_of_its_view);
    assert_bug_detected("dead-span-backdated", an_older_scan_pays_for_the_deletions_since_its_id);
}
