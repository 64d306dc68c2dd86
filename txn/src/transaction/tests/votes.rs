//! Votes of an attempt that has failed, while its transaction goes on with another.

use super::world::{World, key};
use crate::api::Reply;
use crate::error::Result;
use crate::{
    CommitPath, CommitProtocol, DetachOutcome, Error, FallbackReason, Isolation, LockMode, LockWait, RetryReason,
    Transaction, TxnOptions,
};
use bytes::Bytes;
use std::time::Duration;

const LOCK: Option<(LockMode, LockWait)> = Some((LockMode::Update, LockWait::Wait));
/// How long a slow node takes to vote.
const DELAY: Duration = Duration::from_millis(200);

/// Reads a key above the ID of a commit whose vote there is delayed.
async fn push(world: &World, written: &[u8]) {
    world.runtime.sleep(DELAY / 4).await;
    world.write(&[(&key(0, "other"), "")]).await;
    world.value(written).await;
}

/// A transaction at READ COMMITTED that has locked the first key as `FOR UPDATE` does, and writes both.
async fn relying_on_a_lock(world: &World, keys: &[Vec<u8>; 2]) -> Transaction {
    let options = TxnOptions { isolation: Isolation::ReadCommitted, ..TxnOptions::default() };
    let mut txn = world.clients[0].begin(options).await.unwrap();
    txn.get(&keys[0], LOCK).await.unwrap();
    txn.require_locked_row_valid(&keys[0], &None);
    keys.iter().for_each(|key| txn.put(key.clone(), b"new".to_vec()));
    txn
}

/// Each transaction has read what the other writes. One waits for the votes of the other's first attempt, and the second attempt
/// waits for it.
#[tokio::test(start_paused = true)]
pub(super) async fn a_circle_of_waits_over_the_votes_of_a_pushed_attempt_ends() {
    let world = World::with_all_ranges_apart(28).await;
    let announcing = world.clients[0].clone();
    world.runtime.spawn(async move { announcing.run().await });
    let (voted, refused, outside) = (key(0, "a"), key(1, "b"), key(2, "c"));
    let (mut phased, mut pushed) = (world.begin().await, world.begin().await);
    phased.set_commit_protocol(CommitProtocol::ThreePhase);
    phased.get(&voted, None).await.unwrap();
    [outside.clone(), key(1, "d")].into_iter().for_each(|key| phased.put(key, b"new".to_vec()));
    pushed.get(&voted, LOCK).await.unwrap();
    pushed.get(&outside, None).await.unwrap();
    [&voted, &refused].into_iter().for_each(|key| pushed.put(key.clone(), b"new".to_vec()));

    world.delay_votes(3, DELAY);
    let push_and_commit = async {
        push(&world, &refused).await;
        phased.commit().await
    };
    let both = async { tokio::join!(pushed.commit(), push_and_commit) };
    let (pushed, phased) = world.runtime.timeout(Duration::from_secs(5), both).await.expect("both end");
    assert!(matches!(pushed, Err(Error::Retry(_))), "{pushed:?}");
    phased.unwrap();
    assert_eq!([world.value(&voted).await, world.value(&outside).await], [None, Some("new".into())]);
}

/// A reader overtakes each try. The participant cannot draw a higher ID itself, since the transaction has read elsewhere.
#[tokio::test(start_paused = true)]
pub(super) async fn readers_cannot_push_a_commit_in_one_range_for_ever() {
    for protocol in [CommitProtocol::Auto, CommitProtocol::OneRound, CommitProtocol::ThreePhase] {
        let world = World::with_all_ranges_apart(36).await;
        let written = key(1, "b");
        let mut txn = world.begin().await;
        txn.set_commit_protocol(protocol);
        txn.get(&key(2, "c"), None).await.unwrap();
        txn.put(written.clone(), b"new".to_vec());

        world.delay_votes(3, DELAY);
        let reading = async {
            loop {
                push(&world, &written).await;
            }
        };
        let committed = tokio::select! {
            committed = txn.commit() => committed.unwrap(),
            never = reading => never,
        };
        assert_eq!(committed.path, CommitPath::ThreePhase { participants: 1, reason: FallbackReason::Pushed });
        assert_eq!(world.value(&written).await, Some("new".into()));
    }
}

/// Locks a row on behalf of another transaction, and returns its value.
async fn next_holder(world: &World, key: &[u8], wait: LockWait) -> Result<Option<Bytes>> {
    world.runtime.sleep(Duration::from_millis(5)).await;
    let mut other = world.begin().await;
    let value = other.get(key, Some((LockMode::Update, wait))).await?;
    other.commit().await.map(|_| value)
}

/// Splits the second user range without the knowledge of the first node.
async fn split_unnoticed(world: &World) {
    assert_eq!(world.clients[2].router().split(&key(1, "a"), false).await.unwrap().0, Reply::Ok);
}

#[tokio::test(start_paused = true)]
pub(super) async fn locks_outlast_an_attempt_that_met_a_split() {
    for protocol in [CommitProtocol::Auto, CommitProtocol::ThreePhase] {
        let world = World::with_all_ranges_apart(32).await;
        let keys = [key(0, "a"), key(1, "b")];
        let mut txn = relying_on_a_lock(&world, &keys).await;
        let first = txn.meta().attempt;
        txn.set_commit_protocol(protocol);
        split_unnoticed(&world).await;
        world.delay_votes(3, DELAY);
        let (committed, seen) = tokio::join!(txn.commit(), next_holder(&world, &keys[0], LockWait::Wait));
        assert_eq!((committed.err(), seen), (None, Ok(Some("new".into()))));
        assert_ne!(txn.meta().attempt, first);
    }
}

#[tokio::test(start_paused = true)]
async fn a_transaction_that_met_a_split_is_prepared_with_its_locks() {
    let world = World::with_all_ranges_apart(33).await;
    let (keys, unwritten, name) = ([key(0, "a"), key(1, "b")], key(0, "c"), b"\x03bx");
    let mut txn = relying_on_a_lock(&world, &keys).await;
    txn.get(&unwritten, LOCK).await.unwrap();
    let first = txn.meta().attempt;
    split_unnoticed(&world).await;
    world.delay_votes(3, DELAY);
    let holding = async {
        assert!(matches!(txn.detach(name, Vec::new()).await, Ok(DetachOutcome::Prepared(_))));
        assert_ne!(txn.meta().attempt, first);
        world.runtime.sleep(Duration::from_secs(4)).await;
        let refused = next_holder(&world, &unwritten, LockWait::NoWait).await;
        assert_eq!(refused, Err(Error::LockNotAvailable { key: unwritten.clone() }));
        world.clients[0].end_detached(name, txn.meta().attempt, true).await.unwrap();
    };
    let announcing = world.clients[0].clone();
    world.runtime.spawn(async move { announcing.run().await });
    let ((), seen) = tokio::join!(holding, next_holder(&world, &keys[0], LockWait::Wait));
    assert_eq!(seen, Ok(Some("new".into())));
    assert_eq!(next_holder(&world, &unwritten, LockWait::NoWait).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn nowait_waits_a_moment_for_a_holder_that_is_committing() {
    let world = World::with_all_ranges_apart(35).await;
    let (keys, unwritten) = ([key(0, "a"), key(1, "b")], key(0, "c"));
    for (delay, is_granted) in [(DELAY / 10, true), (DELAY, false)] {
        let mut txn = relying_on_a_lock(&world, &keys).await;
        txn.get(&unwritten, LOCK).await.unwrap();
        world.delay_votes(3, delay);
        let [first, second] = [&keys[0], &unwritten].map(|key| next_holder(&world, key, LockWait::NoWait));
        let (committed, first, second) = tokio::join!(txn.commit(), first, second);
        assert_eq!([committed.is_ok(), first.is_ok(), second.is_ok()], [true, is_granted, is_granted]);
    }
}

#[tokio::test(start_paused = true)]
async fn beside_older_leaders_a_transaction_that_relies_on_locks_is_pushed_once_at_most() {
    let world = World::apart_at_version(29, 5).await;
    let keys = [key(0, "a"), key(1, "b")];
    let mut txn = relying_on_a_lock(&world, &keys).await;
    world.delay_votes(3, DELAY);
    let (committed, ()) = tokio::join!(txn.commit(), push(&world, &keys[1]));
    assert_eq!(committed.unwrap().path, CommitPath::ThreePhase { participants: 2, reason: FallbackReason::Pushed });
}

#[tokio::test(start_paused = true)]
pub(super) async fn beside_older_leaders_locks_end_with_their_vote() {
    let world = World::apart_at_version(30, 5).await;
    let keys = [key(0, "a"), key(1, "b")];
    let mut txn = relying_on_a_lock(&world, &keys).await;
    let first = txn.meta().attempt;
    world.delay_votes(3, DELAY);
    let recover = async {
        push(&world, &keys[1]).await;
        // The first attempt has voted on this node; the second is late.
        world.delay_votes(2, 3 * DELAY);
        world.runtime.sleep(DELAY).await;
        world.clients[0].coordinator().terminate(first, &keys, &[]).await.unwrap();
    };
    let (committed, ()) = tokio::join!(txn.commit(), recover);
    assert_eq!(committed.err(), Some(Error::Retry(RetryReason::Aborted)));
    assert_eq!(world.value(&keys[1]).await, None);
}

#[tokio::test(start_paused = true)]
async fn beside_older_leaders_a_holder_is_not_prepared_by_a_second_attempt() {
    let world = World::apart_at_version(31, 5).await;
    let announcing = world.clients[0].clone();
    world.runtime.spawn(async move { announcing.run().await });
    let mut txn = relying_on_a_lock(&world, &[key(0, "a"), key(1, "b")]).await;
    world.delay_votes(3, Duration::from_secs(8));
    assert_eq!(txn.detach(b"\x03bx", Vec::new()).await.err(), Some(Error::Retry(RetryReason::LocksLost)));
}
