//! Ranges that merge while transactions use them.

use super::ranges::split;
use super::world::{World, key, vote};
use crate::api::{Reply, Request};
use crate::history::{ChangeInterval, ChangeScan};
use crate::participant::{MergeConditions, MergeOutcome, Participant};
use crate::router::{DirectoryReply, DirectoryRequest};
use crate::{CommitPath, Error, Isolation, LockMode, LockWait, RetryReason, TxnOptions};
use bytes::Bytes;
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::{RangeDescriptor, RangeId, ReplicaId, Span};
use std::sync::Arc;
use std::time::Duration;

const RULE: MergeConditions = MergeConditions { range_size: 64 << 20, overrides_pin: false };
const LOCK: Option<(LockMode, LockWait)> = Some((LockMode::Update, LockWait::Wait));

/// Three nodes, and a range that begins at `m`. Returns a key before it and a key in it.
async fn two_ranges(seed: u64) -> (World, Vec<u8>, Vec<u8>) {
    let world = World::new(seed, 3).await;
    split(&world, &key(0, "m")).await;
    (world, key(0, "a"), key(0, "x"))
}

/// The node that leads the range of `key`, from 1, and its participant.
async fn leader(world: &World, key: &[u8]) -> (u64, Arc<Participant>) {
    world.value(key).await;
    let range = world.clients[0].router().locate(key).await.unwrap().descriptor.id;
    let leaders =
        (1..).zip(&world.clients).filter_map(|(node, client)| Some((node, client.participants().get(range)?)));
    leaders.max_by_key(|(_, participant)| participant.term()).unwrap()
}

async fn merge(world: &World, key: &[u8]) -> MergeOutcome {
    leader(world, key).await.1.merge(RULE).await
}

#[tokio::test(start_paused = true)]
async fn rows_their_past_and_their_changes_survive_a_merge() {
    let (world, a, x) = two_ranges(1).await;
    let first = world.write(&[(&a, "1"), (&x, "1")]).await.commit_id.unwrap();
    let mut earlier = world.begin().await;
    let second = world.write(&[(&x, "2")]).await.commit_id.unwrap();
    assert_eq!(merge(&world, &x).await, MergeOutcome::Yes);
    assert_eq!(earlier.get(&x, None).await.unwrap(), Some(Bytes::from_static(b"1")));
    let spans = vec![Span::new(key(0, ""), key(1, ""))];
    let mut changes = ChangeScan::new(ChangeInterval { spans, after: first, upto: second, old_values: false });
    let page = changes.next(&world.clients[2]).await.unwrap().unwrap();
    assert_eq!(page.iter().map(|change| (change.key.to_vec(), change.id)).collect::<Vec<_>>(), [(x.clone(), second)]);
    assert_eq!(world.write(&[(&a, "3"), (&x, "3")]).await.path, CommitPath::One);
    world.runtime.sleep(Duration::from_secs(2)).await;
    split(&world, &key(0, "m")).await;
    assert_eq!(world.value(&x).await, Some(Bytes::from_static(b"3")));
    assert_eq!(merge(&world, &x).await, MergeOutcome::Yes);
}

#[tokio::test(start_paused = true)]
async fn a_read_of_the_absorbed_range_stays_valid() {
    let (world, a, x) = two_ranges(2).await;
    world.value(&x).await;
    let writer = world.begin().await;
    let commit_id = world.clients[0].oracle().commit_id(writer.meta().read_id).await.unwrap().commit_id;
    assert_eq!(world.value(&x).await, None);
    let (_, right) = leader(&world, &x).await;
    assert_eq!(right.merge(RULE).await, MergeOutcome::Yes);
    let late = || vote(&writer, &[x.clone(), a.clone()], 0, Some(commit_id));
    let reply = world.clients[0].router().send_to_key(&x, late).await.unwrap();
    assert!(matches!(reply, Reply::NeedHigherId { .. }), "{reply:?}");
}

#[tokio::test(start_paused = true)]
async fn a_write_before_the_merge_invalidates_a_read_after_it() {
    let (world, a, x) = two_ranges(3).await;
    let mut txn = world.begin().await;
    assert_eq!(txn.get(&x, None).await.unwrap(), None);
    world.write(&[(&x, "1")]).await;
    assert_eq!(merge(&world, &x).await, MergeOutcome::Yes);
    txn.put(a, b"1".to_vec());
    assert_eq!(txn.commit().await, Err(Error::Retry(RetryReason::ReadConflict)));
}

#[tokio::test(start_paused = true)]
async fn history_that_the_absorbed_range_has_collected_is_refused() {
    let (world, _, x) = two_ranges(4).await;
    world.write(&[(&x, "1")]).await;
    let mut reader = world.begin().await;
    let horizon = world.write(&[(&x, "2")]).await.commit_id.unwrap();
    assert_eq!(world.clients[1].discard(&Span::point(&x), horizon).await, Ok(true));
    assert_eq!(merge(&world, &x).await, MergeOutcome::Yes);
    assert!(matches!(reader.get(&x, None).await, Err(Error::TooOld { .. })));
}

/// Both halves of a split know the locks by one grant. The right half loses its own, and is absorbed after the left one has
/// agreed.
#[tokio::test(start_paused = true)]
async fn locks_that_the_absorbed_range_had_lost_stay_lost() {
    let world = World::new(5, 3).await;
    let (a, x) = (key(0, "a"), key(0, "x"));
    let options = TxnOptions { isolation: Isolation::ReadCommitted, ..TxnOptions::default() };
    let announcing = world.clients[0].clone();
    world.runtime.spawn(async move { announcing.run().await });
    let mut txn = world.clients[0].begin(options).await.unwrap();
    txn.get_many(vec![a.clone(), x.clone()], LOCK).await.unwrap();
    split(&world, &key(0, "m")).await;
    assert_eq!(merge(&world, &x).await, MergeOutcome::Later, "the right half has a lock");
    let (router, attempt) = (world.clients[0].router(), txn.attempt());
    router.send_to_key(&x, || Request::Unlock { attempt }).await.unwrap();
    assert_eq!(merge(&world, &x).await, MergeOutcome::Later, "the left half has a lock of the same grant");
    world.seal(router.locate(&x).await.unwrap().descriptor.id).await;
    assert_eq!(world.value(&x).await, None, "the next leader offers the sealed range");
    txn.put(a, b"1".to_vec());
    assert_eq!(txn.commit().await, Err(Error::Retry(RetryReason::LocksLost)));
}

#[tokio::test(start_paused = true)]
async fn a_range_with_intents_or_much_data_or_a_pin_stays() {
    let (world, a, x) = two_ranges(6).await;
    let (router, start) = (world.clients[0].router(), key(0, "m"));
    let (txn, (_, right)) = (world.begin().await, leader(&world, &x).await);
    router.send_to_key(&x, || vote(&txn, &[x.clone(), a.clone()], 0, None)).await.unwrap();
    assert_eq!(right.merge(RULE).await, MergeOutcome::Later);
    world.runtime.sleep(Duration::from_secs(10)).await;

    world.write(&[(&a, &"a".repeat(3000))]).await;
    world.write(&[(&x, &"x".repeat(1000))]).await;
    for range_size in [3000, 7000] {
        assert_eq!(right.merge(MergeConditions { range_size, ..RULE }).await, MergeOutcome::No, "{range_size}");
    }
    router.send_to_key(&start, || Request::Pin { key: start.clone(), right: RangeId(99) }).await.unwrap();
    split(&world, &key(0, "y")).await;
    assert_eq!(merge(&world, &key(0, "y")).await, MergeOutcome::Yes);
    world.runtime.sleep(Duration::from_secs(2)).await;
    assert_eq!(right.merge(RULE).await, MergeOutcome::Pinned);
    assert_eq!(merge(&world, &key(1, "")).await, MergeOutcome::Pinned, "no split has said otherwise");
    router.send_to_key(&start, || Request::Unpin { key: start.clone() }).await.unwrap();
    assert_eq!(right.merge(RULE).await, MergeOutcome::Yes);
    assert_eq!(merge(&world, &a).await, MergeOutcome::No, "the first range of tables");
}

#[tokio::test(start_paused = true)]
async fn a_merged_range_splits_only_when_all_members_have_flushed() {
    let (world, a, x) = two_ranges(7).await;
    let ((left, _), (right, participant)) = (leader(&world, &a).await, leader(&world, &x).await);
    let away = (2..=3).find(|node| ![left, right].contains(node)).unwrap();
    world.cut_off(away);
    world.runtime.sleep(Duration::from_secs(5)).await;
    assert_eq!(participant.merge(RULE).await, MergeOutcome::Yes);
    let request = || Request::Split { key: x.clone(), right: RangeId(99) };
    world.runtime.sleep(Duration::from_secs(10)).await;
    assert_eq!(world.clients[0].router().send_to_key(&x, request).await, Ok(Reply::Busy));
    world.hub.heal();
    let by_hand = || Request::Pin { key: x.clone(), right: RangeId(99) };
    assert_eq!(world.clients[0].router().send_to_key(&x, by_hand).await, Ok(Reply::Ok));
}

#[tokio::test(start_paused = true)]
async fn a_split_that_is_repeated_after_a_merge_keeps_the_rows() {
    let (world, x) = (World::new(9, 3).await, key(0, "x"));
    world.write(&[(&x, "1")]).await;
    let leading = usize::try_from(leader(&world, &x).await.0).unwrap();
    world.lose_answer_to_split(leading);
    let gateway = world.clients[leading % 3].clone();
    let splitting = world.runtime.spawn(async move { gateway.router().split(&key(0, "m"), false).await });
    world.runtime.sleep(Duration::from_secs(1)).await;
    assert_eq!(merge(&world, &x).await, MergeOutcome::Yes);
    assert_eq!(splitting.await.unwrap().unwrap().0, Reply::Ok);
    assert_eq!(world.value(&x).await, Some(Bytes::from_static(b"1")));
}

#[tokio::test(start_paused = true)]
async fn the_directory_forgets_absorbed_ranges_and_keeps_them_out() {
    let world = World::new(8, 1).await;
    let router = world.clients[0].router();
    let range = |id, start: u8, end: u8, generation| RangeDescriptor {
        id: RangeId(id),
        span: Span::new([start], [end]),
        generation,
        conf_ver: 1,
        replicas: Vec::new(),
        next_replica: ReplicaId(1),
    };
    let pieces: Vec<_> = (0x10..0x90).map(|start| range(start.into(), start, start + 1, 3)).collect();
    let (merged, last) = (range(0x10, 0x10, 0x8f, 9), pieces[pieces.len() - 1].clone());
    for update in [pieces.clone(), vec![merged.clone()], pieces] {
        router.query_directory(&DirectoryRequest::Update(update)).await.unwrap();
    }
    let listed = router.query_directory(&DirectoryRequest::List(vec![0x10])).await.unwrap();
    assert_eq!(listed, DirectoryReply::Found(vec![merged, last]));
}

#[test]
fn planted_bugs_of_merges_are_noticed() {
    assert_bug_detected("merge-floor-low", a_read_of_the_absorbed_range_stays_valid);
    assert_bug_detected("recent-kept", a_write_before_the_merge_invalidates_a_read_after_it);
    assert_bug_detected("merge-history-kept", history_that_the_absorbed_range_has_collected_is_refused);
    assert_bug_detected("merge-locks-kept", locks_that_the_absorbed_range_had_lost_stay_lost);
    assert_bug_detected("range-id-reused", a_split_that_is_repeated_after_a_merge_keeps_the_rows);
}
