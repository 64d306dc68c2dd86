//! Volatile locks, as requests see them.

use super::world::*;
use crate::api::{LockMode, LockOptions, LockRetention, LockWait, Read, ReadResult, Reply, Request, TxnMeta};
use crate::deadlock::DeadlockVictim;
use crate::lock::LockSpec;
use crate::participant::LockRequest;
use quorate_storage::Span;

fn lock(meta: TxnMeta, key: u8, wait: LockWait) -> Request {
    Request::Read {
        meta,
        reads: vec![Read::Get { key: vec![key] }],
        lock: Some((LockMode::Update, wait)),
        speculative: false,
    }
}

#[tokio::test(start_paused = true)]
async fn whoever_waited_goes_on_with_the_newest_value() {
    let world = World::new(1).await;
    world.put(LEFT, 0x20, "a").await;
    let (first, second) = (world.begin(1), world.begin(2));
    assert_eq!(world.ask(LEFT, lock(first, 0x20, LockWait::Wait)).await, rows(Some("a"), None));
    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    let not_available = Reply::LockNotAvailable { key: vec![0x20] };
    assert_eq!(world.ask(LEFT, lock(world.begin(3), 0x20, LockWait::NoWait)).await, not_available);
    world.pause(1000).await;
    assert!(!waiting.is_finished(), "an older holder is waited for");
    let mut txn = prepare(first, 0x20, "b");
    txn.commit_id = world.commit_id();
    let commit_id = txn.commit_id;
    assert_eq!(committed(world.ask(LEFT, Request::CommitOne(txn)).await), commit_id);
    let drawn = commit_id.0 + 1;
    assert_eq!(waiting.await.unwrap(), rows_after_waiting("b", commit_id, drawn), "an ID was drawn for it meanwhile");
    let (third, fourth) = (world.begin(3), world.begin(4));
    assert_eq!(world.ask(LEFT, lock(third, 0x21, LockWait::Wait)).await, rows(None, None), "it did not wait");
    let mut txn = prepare(third, 0x21, "c");
    txn.commit_id = world.commit_id();
    let (last, committed_at) = (txn.commit_id.0, txn.commit_id);
    committed(world.ask(LEFT, Request::CommitOne(txn)).await);
    assert_eq!(world.commit_id().0, last + 1, "nothing is drawn for nobody");
    assert_eq!(world.ask(LEFT, lock(fourth, 0x21, LockWait::Wait)).await, rows(Some("c"), Some(committed_at)));
}

/// A request does not yield between its lock and the confirmation, so the test takes its steps one by one.
#[tokio::test(start_paused = true)]
pub(super) async fn an_inserter_reads_again_after_a_deletion_has_passed_its_lock() {
    let world = World::new(1).await;
    world.put(LEFT, 0x20, "a").await;
    world.delete(LEFT, 0x20).await;
    let leader = world.leader(LEFT).await;
    let terms = LockOptions { keep: LockRetention::Absent, ..LockOptions::DEFAULT_OPTIONS };
    let lock = LockSpec { mode: LockMode::NoKeyUpdate, terms };
    let lock_key = |counter, key: &[u8]| {
        let meta = world.begin(counter);
        let mut request = LockRequest::new(meta, lock, 1, None);
        let mut state = leader.state.lock();
        assert!(state.locks.try_request(key, meta.owner(), lock, 1));
        assert!(request.on_key_locked(&mut state, key).is_ok());
        request
    };

    let passed = lock_key(1, &[0x20]);
    world.delete(LEFT, 0x20).await;
    assert!(!passed.confirm_absent_key_lock(&mut leader.state.lock(), &[0x20]), "the deletion is already applied");
    assert!(passed.confirm_absent_key_lock(&mut leader.state.lock(), &[0x20]), "the second read holds");

    let undisturbed = lock_key(2, &[0x21]);
    world.delete(LEFT, 0x22).await;
    assert!(undisturbed.confirm_absent_key_lock(&mut leader.state.lock(), &[0x21]), "another key was deleted");
}

#[tokio::test(start_paused = true)]
async fn an_idle_holder_keeps_its_lock_also_from_older_transactions() {
    let world = World::new(1).await;
    let (older, younger) = (world.begin(1), world.begin(2));
    assert_eq!(world.ask(LEFT, lock(younger, 0x20, LockWait::Wait)).await, rows(None, None));
    let waiting = world.start(LEFT, lock(older, 0x20, LockWait::Wait)).await;
    world.pause(60_000).await;
    assert!(!waiting.is_finished());
    let mut txn = prepare(younger, 0x20, "b");
    txn.commit_id = world.commit_id();
    let commit_id = committed(world.ask(LEFT, Request::CommitOne(txn)).await);
    assert_eq!(waiting.await.unwrap(), rows_after_waiting("b", commit_id, commit_id.0 + 1));
}

#[tokio::test(start_paused = true)]
async fn only_a_request_that_waits_is_refused() {
    let world = World::new(1).await;
    let (first, second) = (world.begin(1), world.begin(2));
    assert_eq!(world.ask(LEFT, lock(first, 0x20, LockWait::Wait)).await, rows(None, None));
    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    let participants = &world.nodes[0].participants;
    let [wait] = participants.wait_edges()[..] else { panic!("one waits") };
    assert_eq!((wait.range, wait.waiter, wait.holder), (LEFT, second.owner(), first.attempt));
    let refuse = |circle: &[TxnMeta]| {
        let circle = circle.iter().map(|meta| meta.attempt).collect();
        participants.refuse_deadlock_victims(vec![DeadlockVictim { range: LEFT, ticket: wait.ticket, circle }]);
    };
    refuse(&[first, second]);
    world.pause(10).await;
    assert!(!waiting.is_finished(), "the ticket is another's");
    refuse(&[second, first]);
    assert_eq!(waiting.await.unwrap(), Reply::Deadlock { circle: vec![second.attempt, first.attempt] });
    assert!(participants.wait_edges().is_empty());

    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    let [wait] = participants.wait_edges()[..] else { panic!("one waits") };
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: first.attempt }).await, Reply::Ok);
    let circle = vec![second.attempt, first.attempt];
    participants.refuse_deadlock_victims(vec![DeadlockVictim { range: LEFT, ticket: wait.ticket, circle }]);
    assert_eq!(waiting.await.unwrap(), rows(None, None), "it was granted before");
}

#[tokio::test(start_paused = true)]
async fn unlocking_lets_the_next_one_in_and_sends_own_waiters_home() {
    let world = World::new(1).await;
    let (first, second) = (world.begin(1), world.begin(2));
    assert_eq!(world.ask(LEFT, lock(first, 0x20, LockWait::Wait)).await, rows(None, None));
    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: second.attempt }).await, Reply::Ok);
    assert_eq!(waiting.await.unwrap(), Reply::Aborted);
    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: first.attempt }).await, Reply::Ok);
    assert_eq!(waiting.await.unwrap(), rows(None, None));
}

#[tokio::test(start_paused = true)]
async fn a_locking_scan_locks_what_it_finds_and_leaves_out_what_others_hold() {
    let world = World::new(1).await;
    for key in [0x20, 0x21] {
        world.put(LEFT, key, "x").await;
    }
    let (first, second) = (world.begin(1), world.begin(2));
    let scan = |meta, wait| {
        let reads = vec![Read::Scan { span: Span::new([0x20], [0x30]), limit: 0, reverse: false }];
        Request::Read { meta, reads, lock: Some((LockMode::Update, wait)), speculative: false }
    };
    let found = |keys: &[u8]| {
        let pairs = keys.iter().map(|key| (vec![*key].into(), b"x".to_vec().into())).collect();
        Reply::Rows {
            results: vec![ReadResult::Pairs { pairs, resume: None }],
            newest: None,
            drawn: None,
            speculated: None,
        }
    };
    assert_eq!(world.ask(LEFT, lock(first, 0x20, LockWait::Wait)).await, rows(Some("x"), None));
    assert_eq!(world.ask(LEFT, scan(second, LockWait::SkipLocked)).await, found(&[0x21]));
    let not_available = Reply::LockNotAvailable { key: vec![0x21] };
    assert_eq!(world.ask(LEFT, lock(first, 0x21, LockWait::NoWait)).await, not_available);
}

#[tokio::test(start_paused = true)]
async fn locks_outlast_a_vote_and_its_abort() {
    let world = World::new(1).await;
    let (first, second, third) = (world.begin(1), world.begin(2), world.begin(3));
    for key in [0x20, 0x21] {
        assert_eq!(world.ask(LEFT, lock(first, key, LockWait::Wait)).await, rows(None, None));
    }
    let vote = prepare(first, 0x21, "b");
    let do_abort = Request::DoAbort { record: record(&vote) };
    assert!(matches!(world.ask(LEFT, Request::CanCommit(vote)).await, Reply::Register(_)));
    let waiting = world.start(LEFT, lock(second, 0x20, LockWait::Wait)).await;
    let other = world.start(LEFT, lock(third, 0x21, LockWait::Wait)).await;
    world.pause(500).await;
    let holder = |wait: &crate::deadlock::WaitEdge| (wait.waiter, wait.holder);
    let waits: Vec<_> = world.nodes[0].participants.wait_edges().iter().map(holder).collect();
    assert_eq!(waits, [(second.owner(), first.attempt), (third.owner(), first.attempt)]);
    world.ask(LEFT, do_abort).await;
    world.pause(100).await;
    assert!(!waiting.is_finished() && !other.is_finished(), "the transaction may go on as another attempt");
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: first.attempt }).await, Reply::Ok);
    assert_eq!([waiting.await.unwrap(), other.await.unwrap()], [rows(None, None), rows(None, None)]);
}

#[tokio::test(start_paused = true)]
async fn who_skips_rows_learns_since_when_those_hold_that_it_gets() {
    let world = World::new(1).await;
    for key in [0x20, 0x21] {
        world.put(LEFT, key, "x").await;
    }
    let worker = world.begin(1);
    let deleted = world.delete(LEFT, 0x20).await;
    let newest = |reply| match reply {
        Reply::Rows { newest, .. } => newest,
        other => panic!("not read: {other:?}"),
    };
    let scan = |wait| {
        let reads = vec![Read::Scan { span: Span::new([0x20], [0x30]), limit: 1, reverse: false }];
        Request::Read { meta: worker, reads, lock: Some((LockMode::Update, wait)), speculative: false }
    };
    assert_eq!(newest(world.ask(LEFT, scan(LockWait::SkipLocked)).await), None, "a row that is gone is passed over");
    assert_eq!(newest(world.ask(LEFT, scan(LockWait::Wait)).await), Some(deleted));
    assert_eq!(world.ask(LEFT, Request::Unlock { attempt: worker.attempt }).await, Reply::Ok);
    let changed = world.put(LEFT, 0x21, "y").await;
    assert_eq!(newest(world.ask(LEFT, scan(LockWait::SkipLocked)).await), Some(changed));
}

#[tokio::test(start_paused = true)]
async fn locks_of_a_lost_gateway_are_released() {
    let world = World::new(1).await;
    let mut remote = world.begin(1);
    remote.attempt.gateway = 7;
    assert_eq!(world.ask(LEFT, lock(remote, 0x20, LockWait::Wait)).await, rows(None, None));
    let waiting = world.start(LEFT, lock(world.begin(2), 0x20, LockWait::Wait)).await;
    world.pause(2_000).await;
    assert!(!waiting.is_finished());
    world.pause(2_000).await;
    assert!(waiting.is_finished());
}

/// A request is granted a lock at the very moment when all locks of its gateway are dropped.
#[tokio::test(start_paused = true)]
pub(super) async fn a_lock_that_came_and_went_is_not_told() {
    let world = World::new(1).await;
    let remote = |counter| {
        let mut meta = world.begin(counter);
        meta.attempt.gateway = 7;
        meta
    };
    assert_eq!(world.ask(LEFT, lock(remote(1), 0x20, LockWait::Wait)).await, rows(None, None));
    let next = world.start(LEFT, lock(remote(2), 0x20, LockWait::Wait)).await;
    let other = world.start(LEFT, lock(world.begin(3), 0x20, LockWait::Wait)).await;
    world.pause(4_000).await;
    assert_eq!(next.await.unwrap(), Reply::Aborted);
    assert!(other.is_finished(), "it has the lock");
}
