//! Keys that are read before they are inserted, one after the other.

use super::world::{World, key};
use crate::{DetachOutcome, Error, Transaction};
use quorate_storage::mutation::assert_bug_detected;
use std::ops::Range;

fn row(number: u8) -> Vec<u8> {
    [key(0, "row"), vec![number]].concat()
}

/// Inserts the rows that are absent; returns the others.
async fn insert(txn: &mut Transaction, numbers: Range<u8>) -> Vec<u8> {
    let mut present = Vec::new();
    for number in numbers {
        match txn.get(&row(number), None).await.unwrap() {
            Some(_) => present.push(number),
            None => txn.put(row(number), b"new".to_vec()),
        }
    }
    present
}

#[tokio::test(start_paused = true)]
async fn ascending_keys_take_few_requests_and_meet_the_stored_ones() {
    let world = World::new(1, 1).await;
    world.write(&[(&row(100), "old"), (&row(101), "old"), (&row(254), "old")]).await;
    let mut txn = world.begin().await;
    assert_eq!(insert(&mut txn, 0..255).await, [100, 101, 254]);
    // 33 keys, the last with a gap; two stored keys; a key with a gap; a stored key.
    assert_eq!(txn.read_request_counts().all, 37);
    txn.commit().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_key_that_another_has_inserted_into_the_gap_is_a_conflict() {
    let world = World::new(2, 1).await;
    let mut txn = world.begin().await;
    insert(&mut txn, 0..50).await;
    world.write(&[(&row(60), "other")]).await;
    assert_eq!(insert(&mut txn, 50..70).await, [0; 0]);
    assert!(matches!(txn.commit().await, Err(Error::Retry(_))));
    assert_eq!(world.value(&row(60)).await.unwrap(), "other");
}

#[tokio::test(start_paused = true)]
async fn a_gap_ends_with_its_read_id() {
    let world = World::new(3, 1).await;
    let mut txn = world.begin().await;
    insert(&mut txn, 0..50).await;
    world.write(&[(&row(60), "other")]).await;
    txn.advance_read_id().await.unwrap();
    assert_eq!(insert(&mut txn, 50..70).await, [60]);
    txn.commit().await.unwrap();
}

#[test]
fn a_gap_that_is_kept_is_noticed() {
    assert_bug_detected("gap-kept-at-new-id", a_gap_ends_with_its_read_id);
}

#[tokio::test(start_paused = true)]
async fn a_prepared_neighbour_is_not_waited_for() {
    let world = World::new(4, 1).await;
    let mut prepared = world.begin().await;
    prepared.put(row(200), b"undecided".to_vec());
    assert!(matches!(prepared.detach(b"\x03bx", Vec::new()).await, Ok(DetachOutcome::Prepared(_))));
    world.write(&[(&key(0, "later"), "")]).await;
    let mut txn = world.begin().await;
    insert(&mut txn, 0..100).await;
    assert_eq!(txn.read_request_counts().all, 33, "the gap ends at the intent");
    txn.commit().await.unwrap();
}
