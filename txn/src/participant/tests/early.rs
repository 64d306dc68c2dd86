//! Commits that count before their intents are resolved.

use super::world::*;
use crate::api::{
    BaseVersion, LockMode, LockWait, PrepareRequest, Read, ReadChanges, RegisterState, Reply, Request, TxnMeta, Write,
};
use crate::lock::MIN_BLOCK_COMMIT_KEYS;
use crate::{ReadSpan, TxnId};
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::store::StoreEvent;
use quorate_storage::{Keyspace, Span};
use tokio::task::JoinHandle;

const KEY: u8 = 0x20;

/// A vote at a new ID to write `value`, or to delete.
fn vote(world: &World, age: u64, value: Option<&str>) -> PrepareRequest {
    let mut vote = prepare(world.begin(age), KEY, "");
    vote.writes[0].value = value.map(Into::into);
    PrepareRequest {
        commit_id: world.commit_id(),
        participants: vec![vec![KEY], vec![0x90]],
        acceptors: Vec::new(),
        ..vote
    }
}

async fn prepared(world: &World, vote: &PrepareRequest) {
    let reply = world.ask(LEFT, Request::PrepareFast(vote.clone())).await;
    assert!(matches!(&reply, Reply::Register(register) if register.state == RegisterState::Prepared), "{reply:?}");
}

async fn do_commit(world: &World, vote: &PrepareRequest) -> JoinHandle<Reply> {
    world.start(LEFT, Request::DoCommit { record: record(vote), commit_id: vote.commit_id }).await
}

async fn has_intent(world: &World) -> bool {
    world.leader(LEFT).await.engine.get(Keyspace::Lock, &[KEY]).unwrap().is_some()
}

fn lock(meta: TxnMeta) -> Request {
    let lock = Some((LockMode::Update, LockWait::Wait));
    Request::Read { meta, reads: vec![Read::Get { key: vec![KEY] }], lock, speculative: false }
}

#[tokio::test(start_paused = true)]
async fn readers_see_a_commit_whose_entry_is_still_queued() {
    let world = World::new(1).await;
    let first = world.put(LEFT, KEY, "a").await;
    let (before, locker) = (world.begin(1), world.begin(2));
    let txn = vote(&world, 3, Some("b"));
    prepared(&world, &txn).await;
    let waiting = world.start(LEFT, lock(locker)).await;
    let resolving = do_commit(&world, &txn).await;
    assert_eq!(waiting.await.unwrap(), rows(Some("b"), Some(txn.commit_id)));
    assert_eq!(world.ask(LEFT, get(world.begin(4), KEY)).await, rows(Some("b"), None));
    assert_eq!(world.ask(LEFT, get(before, KEY)).await, rows(Some("a"), None));

    let spans = vec![ReadSpan { span: Span::point(&[KEY]), columns: None, since: None }];
    let refresh = Request::Refresh { meta: before, spans, from: before.read_id, to: world.read_id(), prepared: false };
    assert_eq!(world.ask(LEFT, refresh).await, Reply::ReadInvalid { key: vec![KEY] });

    let (meta, spans) = (world.begin(5), vec![Span::new([0x10], [0x30])]);
    let changes = ReadChanges { meta, spans, after: first, first_upto: meta.read_id, old_values: true };
    let Reply::Changes { versions, .. } = world.ask(LEFT, Request::Changes(changes)).await else { panic!() };
    let seen: Vec<_> = versions.iter().map(|one| (one.id, one.value.as_deref(), one.old.as_deref())).collect();
    assert_eq!(seen, [(txn.commit_id, Some(&b"b"[..]), Some(&b"a"[..]))]);

    assert!(has_intent(&world).await && !resolving.is_finished(), "no reader has asked for an fsync");
    resolving.await.unwrap();
    assert!(!has_intent(&world).await);
}

#[test]
fn early_commits_that_readers_miss_are_noticed() {
    for bug in ["early-commit-unseen", "early-commit-unnoted"] {
        assert_bug_detected(bug, readers_see_a_commit_whose_entry_is_still_queued);
    }
}

#[tokio::test(start_paused = true)]
async fn writers_take_the_resolution_of_the_commit_before_them_along() {
    let world = World::new(1).await;
    let leader = world.leader(LEFT).await;
    let mut history: Vec<(TxnId, Option<&str>)> = Vec::new();
    let mut stale = prepare(world.begin(1), KEY, "x");
    let before = leader.store.view(LEFT).unwrap().applied;
    for (age, value) in (2..).zip([None, Some("a"), Some("b"), None, Some("c")]) {
        let txn = vote(&world, age, value);
        prepared(&world, &txn).await;
        let applied = leader.store.view(LEFT).unwrap().applied;
        assert_eq!(applied - before, 2 * history.len() as u64 + 1, "this vote, and all votes and resolutions before");
        drop(do_commit(&world, &txn).await);
        history.push((txn.commit_id, value));
    }
    stale.commit_id = world.commit_id();
    let conflict = Reply::WriteConflict { key: vec![KEY], newest: history[4].0 };
    assert_eq!(world.ask(LEFT, Request::CommitOne(stale)).await, conflict);
    assert!(has_intent(&world).await);
    history.push((world.put(LEFT, KEY, "d").await, Some("d")));
    assert!(!has_intent(&world).await);
    for (read_id, value) in history {
        assert_eq!(world.ask(LEFT, get(TxnMeta { read_id, ..world.begin(9) }, KEY)).await, rows(value, None));
    }
}

#[tokio::test(start_paused = true)]
async fn a_resolution_that_the_store_refused_is_repeated_and_not_overtaken() {
    write_behind_a_refused_resolution(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_block_of_rows_does_not_overtake_a_refused_resolution() {
    write_behind_a_refused_resolution(MIN_BLOCK_COMMIT_KEYS).await;
}

#[test]
fn a_block_that_overtakes_a_resolution_is_noticed() {
    assert_bug_detected("block-on-top", a_block_of_rows_does_not_overtake_a_refused_resolution);
}

/// Commits the key of an early commit whose entry is lost, and so many `others`.
async fn write_behind_a_refused_resolution(others: usize) {
    let world = World::new(3).await;
    let leader = world.leader(LEFT).await;
    let txn = vote(&world, 1, None);
    prepared(&world, &txn).await;
    // A leader takes no proposals while it hands over, here to a node that never answers.
    let resolving = do_commit(&world, &txn).await;
    let away = world.nodes.iter().map(|node| node.id).find(|id| *id != leader.node).unwrap();
    world.cut.lock().insert(away);
    leader.store.send(StoreEvent::TransferLeader { range: LEFT, to: away });
    assert!(matches!(resolving.await.unwrap(), Reply::NotLeader { maybe_applied: false, .. }));

    let mut next = prepare(world.begin(2), KEY, "b");
    (next.commit_id, next.writes[0].base) = (world.commit_id(), BaseVersion::Any);
    let other = |number: usize| Write { key: [&[KEY][..], &number.to_be_bytes()].concat(), ..next.writes[0].clone() };
    let others = Vec::from_iter((1..=others).map(other));
    next.writes.extend(others);
    while !matches!(world.ask(LEFT, Request::CommitOne(next.clone())).await, Reply::Committed { .. }) {
        world.pause(5).await;
    }
    assert!(!has_intent(&world).await, "an intent is left below a newer version");
    assert_eq!(leader.header(&record(&txn)).unwrap().unwrap().core.state, RegisterState::Committed);
    assert_eq!(world.ask(LEFT, get(world.begin(3), KEY)).await, rows(Some("b"), None));
}

#[test]
fn a_write_that_overtakes_a_resolution_is_noticed() {
    assert_bug_detected("early-commit-unguarded", a_resolution_that_the_store_refused_is_repeated_and_not_overtaken);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_waits_for_the_outcome_that_the_old_one_had_in_memory() {
    let world = World::new(3).await;
    let old = world.leader(LEFT).await;
    let txn = vote(&world, 1, Some("b"));
    prepared(&world, &txn).await;
    world.cut.lock().insert(old.node);
    let request = Request::DoCommit { record: record(&txn), commit_id: txn.commit_id };
    let lost = crate::api::RangeRequest { range: LEFT, generation: old.generation(), request };
    assert!(matches!(old.handle(lost).await, Reply::NotLeader { maybe_applied: true, .. }));
    let reader = world.start(LEFT, get(world.begin(2), KEY)).await;
    assert!(!reader.is_finished());
    drop(do_commit(&world, &txn).await);
    assert_eq!(reader.await.unwrap(), rows(Some("b"), None));
}
