//! Large transactions: written in chunks, decided at once, resolved piece by piece.

use super::world::*;
use crate::api::{
    BaseVersion, LockMode, LockWait, PrepareRequest, Read, ReadResult, RegisterState, Reply, Request, TxnMeta, Write,
};
use crate::participant::commits::registers::latch_key;
use crate::participant::service::Participant;
use crate::{ReadSpan, TxnId};
use quorate_storage::{Keyspace, RangeId, Span};
use std::sync::Arc;

const ROWS: u16 = 10_000;

fn key(row: u16) -> Vec<u8> {
    [&[0x20], &row.to_be_bytes()[..]].concat()
}

fn state(reply: Reply) -> RegisterState {
    match reply {
        Reply::Register(register) => register.state,
        other => panic!("not a register: {other:?}"),
    }
}

fn left(world: &World, keyspace: Keyspace) -> usize {
    world.nodes[0].engine.scan(keyspace, &Span::new([0x20], [0x21])).count()
}

/// All rows but every tenth are written, in two chunks; the last key of the second.
async fn laid(world: &World, counter: u64, value: Option<&str>) -> PrepareRequest {
    let meta = world.begin(counter);
    let chunk = |rows: std::ops::Range<u16>| {
        let mut chunk = prepare(meta, 0x20, "");
        let value = value.map(|value| value.as_bytes().to_vec());
        let write = |row| Write { key: key(row), value: value.clone(), base: BaseVersion::NotAfter(meta.read_id) };
        chunk.writes = rows.filter(|row| row % 10 != 0).map(write).collect();
        chunk
    };
    for _ in 0..2 {
        assert_eq!(state(world.ask(LEFT, Request::Spill(chunk(0..ROWS / 2))).await), RegisterState::Pending);
    }
    let last = chunk(ROWS / 2..ROWS);
    assert_eq!(state(world.ask(LEFT, Request::CanCommit(last.clone())).await), RegisterState::Prepared);
    last
}

/// Decides the attempt, and keeps its intents from being resolved until the latch of its record is dropped.
async fn decided(world: &World, txn: &PrepareRequest, commit_id: Option<TxnId>) -> Arc<Participant> {
    let record = record(txn);
    let request = match commit_id {
        Some(commit_id) => Request::DoCommit { record: record.clone(), commit_id },
        None => Request::DoAbort { record: record.clone() },
    };
    let decided = state(world.ask(LEFT, request).await);
    assert_eq!(decided, commit_id.map_or(RegisterState::Aborted, |_| RegisterState::Committed));
    let leader = world.leader(LEFT).await;
    leader.hold_latch(&latch_key(&record));
    world.pause(20).await;
    assert_eq!(left(world, Keyspace::Lock), usize::from(ROWS / 10 * 9), "none is resolved");
    leader
}

async fn resolved(world: &World) {
    for _ in 0..1_000 {
        if left(world, Keyspace::Lock) == 0 {
            return;
        }
        world.pause(10).await;
    }
    panic!("{} intents are left", left(world, Keyspace::Lock));
}

fn reading(meta: TxnMeta, read: Read, lock: Option<(LockMode, LockWait)>) -> Request {
    Request::Read { meta, reads: vec![read], lock, speculative: false }
}

async fn value(world: &World, meta: TxnMeta, row: u16) -> Option<String> {
    let reply = world.ask(LEFT, reading(meta, Read::Get { key: key(row) }, None)).await;
    let Reply::Rows { mut results, .. } = reply else { panic!("{reply:?}") };
    let Some(ReadResult::Value(value)) = results.pop() else { panic!("no value") };
    value.map(|value| String::from_utf8(value.to_vec()).unwrap())
}

async fn scanned(world: &World, meta: TxnMeta, reverse: bool) -> Vec<(u16, String)> {
    let read = Read::Scan { span: Span::new(key(95), key(105)), limit: 6, reverse };
    let reply = world.ask(LEFT, reading(meta, read, None)).await;
    let Reply::Rows { results, .. } = reply else { panic!("{reply:?}") };
    let ReadResult::Pairs { pairs, .. } = &results[0] else { panic!("no pairs") };
    let row = |key: &[u8]| u16::from_be_bytes([key[1], key[2]]);
    pairs.iter().map(|(key, value)| (row(key), String::from_utf8(value.to_vec()).unwrap())).collect()
}

fn one(world: &World, counter: u64, row: u16, base: BaseVersion) -> Request {
    let mut one = prepare(world.begin(counter), 0x20, "one");
    (one.part_key, one.commit_id) = (key(row), world.commit_id());
    one.writes = vec![Write { key: key(row), value: Some(b"one".to_vec()), base }];
    Request::CommitOne(one)
}

async fn refreshed(world: &World, (from, to): (TxnId, TxnId), span: Span) -> Reply {
    let (meta, spans) = (world.begin(77), vec![ReadSpan::from(span)]);
    world.ask(LEFT, Request::Refresh { meta, spans, from, to, prepared: false }).await
}

#[tokio::test(start_paused = true)]
async fn readers_apply_a_decision_before_any_intent_is_resolved() {
    let world = World::new(1).await;
    let rows = |rows: std::ops::RangeInclusive<u16>, value: &dyn Fn(u16) -> &'static str| -> Vec<(u16, String)> {
        rows.map(|row| (row, value(row).to_owned())).collect()
    };
    for row in 95..105 {
        committed(world.ask(LEFT, one(&world, 100 + u64::from(row), row, BaseVersion::Any)).await);
    }
    let txn = laid(&world, 1, Some("large")).await;
    let before = world.begin(2);
    let commit_id = world.commit_id();
    let leader = decided(&world, &txn, Some(commit_id)).await;
    let after = world.begin(3);
    assert_eq!([value(&world, after, 7).await, value(&world, after, 10).await], [Some("large".to_owned()), None]);
    assert_eq!([value(&world, before, 7).await, value(&world, before, 96).await], [None, Some("one".to_owned())]);
    let mixed = |row: u16| if row.is_multiple_of(10) { "one" } else { "large" };
    assert_eq!(scanned(&world, after, false).await, rows(95..=100, &mixed));
    assert_eq!(scanned(&world, after, true).await, rows(99..=104, &mixed).into_iter().rev().collect::<Vec<_>>());
    assert_eq!(scanned(&world, before, false).await, rows(95..=100, &|_| "one"));

    let lock = Some((LockMode::Update, LockWait::NoWait));
    let locked = world.ask(LEFT, reading(before, Read::Get { key: key(7) }, lock)).await;
    let newest = Reply::Rows {
        results: vec![ReadResult::Value(Some(b"large".to_vec().into()))],
        newest: Some(commit_id),
        drawn: None,
        speculated: None,
    };
    assert_eq!(locked, newest, "nobody is in the way, and this is the newest state");
    let changed = refreshed(&world, (before.read_id, after.read_id), Span::new(key(90), key(95))).await;
    assert_eq!(changed, Reply::ReadInvalid { key: key(91) });
    assert_eq!(refreshed(&world, (before.read_id, after.read_id), Span::point(&key(90))).await, Reply::Ok);
    assert_eq!(refreshed(&world, (commit_id, world.read_id()), Span::new(key(90), key(95))).await, Reply::Ok);

    leader.drop_latch(&latch_key(&record(&txn)));
    resolved(&world).await;
    let engine = world.nodes[0].engine.as_ref();
    assert_eq!(
        (left(&world, Keyspace::Data), engine.scan(Keyspace::Record, &Span::new([0x20], [0x20, 0, 2])).count()),
        (9_001, 1)
    );
    assert_eq!(scanned(&world, after, false).await, rows(95..=100, &mixed));
    assert_eq!(scanned(&world, before, false).await, rows(95..=100, &|_| "one"));
}

#[tokio::test(start_paused = true)]
async fn a_writer_waits_for_its_own_keys_alone() {
    let world = World::new(1).await;
    let txn = laid(&world, 1, Some("large")).await;
    let stale = BaseVersion::NotAfter(world.read_id());
    let commit_id = world.commit_id();
    let leader = decided(&world, &txn, Some(commit_id)).await;
    let fresh = BaseVersion::NotAfter(world.read_id());
    let writers = [(2, ROWS - 1, fresh), (3, ROWS - 2, stale), (4, ROWS - 10, fresh)];
    let mut answers = Vec::new();
    for (counter, row, base) in writers {
        answers.push(world.start(LEFT, one(&world, counter, row, base)).await);
    }
    assert_eq!(answers.iter().map(|answer| answer.is_finished()).collect::<Vec<_>>(), [false, false, true]);
    leader.drop_latch(&latch_key(&record(&txn)));
    let (first, second) = (answers.remove(0).await.unwrap(), answers.remove(0).await.unwrap());
    assert!(left(&world, Keyspace::Lock) > 2_000, "most of the others are not resolved");
    committed(first);
    assert_eq!(second, Reply::WriteConflict { key: key(ROWS - 2), newest: commit_id });
    resolved(&world).await;
    assert_eq!(value(&world, world.begin(5), ROWS - 1).await.as_deref(), Some("one"));
}

#[tokio::test(start_paused = true)]
async fn what_was_aborted_is_gone_at_once() {
    let world = World::new(1).await;
    committed(world.ask(LEFT, one(&world, 9, 7, BaseVersion::Any)).await);
    let txn = laid(&world, 1, None).await;
    let leader = decided(&world, &txn, None).await;
    assert_eq!(value(&world, world.begin(2), 7).await.as_deref(), Some("one"));
    let again = world.start(LEFT, one(&world, 3, 8, BaseVersion::NotAfter(world.read_id()))).await;
    leader.drop_latch(&latch_key(&record(&txn)));
    committed(again.await.unwrap());
    resolved(&world).await;
    assert_eq!(left(&world, Keyspace::Data), 2);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_goes_on_where_the_old_one_was() {
    let world = World::new(3).await;
    let txn = laid(&world, 1, Some("large")).await;
    let request = Request::DoCommit { record: record(&txn), commit_id: world.commit_id() };
    assert_eq!(state(world.ask(LEFT, request).await), RegisterState::Committed);
    let old = world.leader(LEFT).await;
    old.hold_latch(&latch_key(&record(&txn)));
    world.cut.lock().insert(old.node);
    let (new, reader) = (world.leader(LEFT).await, world.begin(2));
    assert!(new.term() > old.term());
    assert_eq!(value(&world, reader, ROWS - 1).await.as_deref(), Some("large"));
    let engine = &world.nodes.iter().find(|node| node.id == new.node).unwrap().engine;
    let count = |keyspace| engine.scan(keyspace, &Span::new([0x20], [0x21])).count();
    assert!(count(Keyspace::Lock) > 0, "there is something left to resolve");
    committed(world.ask(LEFT, one(&world, 3, ROWS - 1, BaseVersion::NotAfter(world.read_id()))).await);
    for _ in 0..1_000 {
        if count(Keyspace::Lock) > 0 {
            world.pause(10).await;
        }
    }
    assert_eq!((count(Keyspace::Lock), count(Keyspace::Data)), (0, usize::from(ROWS / 10 * 9)));
}

#[tokio::test(start_paused = true)]
async fn a_range_is_split_once_what_lies_on_both_sides_is_resolved() {
    let world = World::new(1).await;
    let txn = laid(&world, 1, Some("large")).await;
    let commit_id = world.commit_id();
    let leader = decided(&world, &txn, Some(commit_id)).await;
    let right = RangeId(9);
    let split = world.start(LEFT, Request::Split { key: key(ROWS / 2), right }).await;
    assert!(!split.is_finished() && leader.has_large_transaction());
    leader.drop_latch(&latch_key(&record(&txn)));
    assert_eq!(split.await.unwrap(), Reply::Ok);
    assert!(!leader.has_large_transaction());
    assert_eq!(left(&world, Keyspace::Lock), 0);
    let read = reading(world.begin(2), Read::Get { key: key(ROWS - 1) }, None);
    let large = Reply::Rows {
        results: vec![ReadResult::Value(Some(b"large".to_vec().into()))],
        newest: None,
        drawn: None,
        speculated: None,
    };
    assert_eq!(world.ask(right, read).await, large);
}

#[tokio::test(start_paused = true)]
pub(super) async fn the_read_of_changes_has_what_is_decided_and_not_resolved() {
    let world = World::new(1).await;
    let before = world.read_id();
    let txn = laid(&world, 1, Some("new")).await;
    let commit_id = world.commit_id();
    decided(&world, &txn, Some(commit_id)).await;
    let Reply::Changes { versions, .. } = super::changes::changes(&world, before).await else { panic!("no changes") };
    assert_eq!(versions.first().map(|first| (first.key.to_vec(), first.id)), Some((key(1), commit_id)));
}
