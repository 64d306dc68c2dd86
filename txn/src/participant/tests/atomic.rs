//! Commits over several ranges in one batch of the log.

use super::world::*;
use crate::TxnId;
use crate::api::{BaseVersion, LockMode, LockWait, PrepareRequest, RangeRequest, Read, Reply, Request, TxnMeta};
use crate::participant::{AtomicOutcome, commit_atomically};
use quorate_storage::Keyspace;
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::store::StoreEvent;
use tokio::task::JoinHandle;

const KEYS: [u8; 2] = [0x20, 0x90];

/// Writes `value` in both ranges, at a new ID.
fn both(world: &World, meta: TxnMeta, value: &str) -> [PrepareRequest; 2] {
    let commit_id = world.commit_id();
    KEYS.map(|key| PrepareRequest { commit_id, ..prepare(meta, key, value) })
}

async fn start(world: &World, prepares: [PrepareRequest; 2]) -> JoinHandle<AtomicOutcome> {
    let mut requests = Vec::new();
    for (range, prepare) in [LEFT, RIGHT].into_iter().zip(prepares) {
        let leader = world.leader(range).await;
        let request = RangeRequest { range, generation: leader.generation(), request: Request::CommitOne(prepare) };
        requests.push((leader, request));
    }
    tokio::spawn(commit_atomically(requests))
}

async fn commit(world: &World, prepares: [PrepareRequest; 2]) -> AtomicOutcome {
    start(world, prepares).await.await.unwrap()
}

async fn assert_values(world: &World, values: [Option<&str>; 2]) {
    for ((range, key), value) in [LEFT, RIGHT].into_iter().zip(KEYS).zip(values) {
        assert_eq!(world.ask(range, get(world.begin(99), key)).await, rows(value, None));
    }
}

#[tokio::test(start_paused = true)]
async fn each_range_gets_one_entry_and_the_anchor_knows_the_outcome() {
    let world = World::new(1).await;
    let store = world.leader(LEFT).await.store.clone();
    let next = [LEFT, RIGHT].map(|range| store.view(range).unwrap().applied + 1);
    let txn = both(&world, world.begin(1), "a");
    assert_eq!(commit(&world, txn.clone()).await, AtomicOutcome::Committed(next.to_vec()));
    assert_values(&world, [Some("a"); 2]).await;
    assert_eq!(world.nodes[0].engine.get(Keyspace::Lock, &[KEYS[0]]).unwrap(), None);
    assert_eq!(committed(world.ask(LEFT, Request::Settle { record: record(&txn[0]) }).await), txn[0].commit_id);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_in_one_range_leaves_nothing_in_the_other() {
    let world = World::new(1).await;
    let stale = world.begin(1);
    let newest = world.put(RIGHT, KEYS[1], "a").await;
    let conflict = Reply::WriteConflict { key: vec![KEYS[1]], newest };
    assert_eq!(commit(&world, both(&world, stale, "x")).await, AtomicOutcome::Refused(1, conflict));
    let low = both(&world, world.begin(2), "x");
    let above = world.commit_id();
    world.ask(RIGHT, get(world.begin(3), KEYS[1])).await;
    assert_eq!(commit(&world, low).await, AtomicOutcome::Refused(1, Reply::NeedHigherId { above }));
    assert_values(&world, [None, Some("a")]).await;
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_was_settled_commits_nowhere() {
    let world = World::new(1).await;
    let txn = both(&world, world.begin(1), "x");
    assert_eq!(world.ask(LEFT, Request::Settle { record: record(&txn[0]) }).await, Reply::Aborted);
    commit(&world, txn).await;
    assert_values(&world, [None; 2]).await;
}

#[tokio::test(start_paused = true)]
async fn no_latch_is_held_while_another_is_waited_for() {
    let world = World::new(1).await;
    let right = world.leader(RIGHT).await;
    right.hold_latch(&[KEYS[1]]);
    let txn = both(&world, world.begin(1), "x");
    let waiting = start(&world, txn).await;
    world.pause(5).await;
    let newest = world.put(LEFT, KEYS[0], "a").await;
    right.drop_latch(&[KEYS[1]]);
    assert_eq!(waiting.await.unwrap(), AtomicOutcome::Refused(0, Reply::WriteConflict { key: vec![KEYS[0]], newest }));
}

#[tokio::test(start_paused = true)]
async fn nothing_is_evaluated_on_top_of_an_entry_that_may_fail() {
    let world = World::new(1).await;
    let (doomed, waiter) = (world.begin(1), world.begin(2));
    let lock = |meta| {
        let (reads, lock) = (vec![Read::Get { key: vec![KEYS[1]] }], Some((LockMode::Update, LockWait::Wait)));
        Request::Read { meta, reads, lock, speculative: true }
    };
    let mut late = prepare(doomed, KEYS[1], "late");
    world.ask(RIGHT, Request::Settle { record: record(&late) }).await;
    world.ask(RIGHT, lock(doomed)).await;
    drop(world.start(RIGHT, lock(waiter)).await);
    // Its version is open to the next writer until its marker's guard fails.
    late.commit_id = world.commit_id();
    let right = world.leader(RIGHT).await;
    let request = RangeRequest { range: RIGHT, generation: right.generation(), request: Request::CommitOne(late) };
    let mut txn = both(&world, waiter, "b");
    (txn[0].commit_id, txn[1].commit_id) = (TxnId(txn[0].commit_id.0 + 100), TxnId(txn[0].commit_id.0 + 100));
    txn[1].writes[0].base = BaseVersion::Any;
    let commit_id = txn[0].commit_id;
    let failing = tokio::spawn(async move { right.handle(request).await });
    commit(&world, txn).await;
    assert_eq!(failing.await.unwrap(), Reply::Aborted);
    while world.commit_id() < commit_id {}
    assert_values(&world, [Some("b"); 2]).await;
}

#[tokio::test(start_paused = true)]
async fn the_store_refuses_ranges_with_other_voters() {
    let world = World::new(3).await;
    let left = world.leader(LEFT).await;
    while world.leader(RIGHT).await.node != left.node {
        world.leader(RIGHT).await.store.send(StoreEvent::TransferLeader { range: RIGHT, to: left.node });
        world.pause(50).await;
    }
    assert_eq!(commit(&world, both(&world, world.begin(1), "x")).await, AtomicOutcome::Refused(0, Reply::NotReady));
    assert_values(&world, [None; 2]).await;
}

#[test]
fn torn_atomic_commits_are_noticed() {
    assert_bug_detected("atomic-marker-unread", an_attempt_that_was_settled_commits_nowhere);
    assert_bug_detected("atomic-on-top", nothing_is_evaluated_on_top_of_an_entry_that_may_fail);
    assert_bug_detected("atomic-among-voters", the_store_refuses_ranges_with_other_voters);
}
