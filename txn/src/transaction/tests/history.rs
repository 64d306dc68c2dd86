//! The read of changes, holds and the horizon.

use super::world::{World, key};
use crate::history::{ChangeInterval, ChangeScan, KeyChange, OrderedChanges, holds};
use crate::{Client, Error, TxnId};
use quorate_sort::IndirectSort;
use quorate_storage::Span;
use std::time::Duration;

fn interval(after: TxnId, upto: TxnId) -> ChangeInterval {
    ChangeInterval { spans: vec![Span::new(key(0, ""), [0xff])], after, upto, old_values: true }
}

async fn by_key(client: &Client, interval: ChangeInterval) -> Result<Vec<KeyChange>, Error> {
    let (mut scan, mut all) = (ChangeScan::new(interval), Vec::new());
    while let Some(page) = scan.next(client).await? {
        all.extend(page);
    }
    Ok(all)
}

#[tokio::test(start_paused = true)]
async fn pages_end_within_a_key_and_passes_within_a_transaction() {
    let world = World::new(1, 1).await;
    let (client, keys) = (&world.clients[0], [key(0, "a"), key(0, "b"), key(1, "c")]);
    let mut written: Vec<KeyChange> = Vec::new();
    for round in 0..6 {
        let value = round.to_string().repeat(150_000);
        let some = &keys[..if round % 2 == 0 { 1 } else { 3 }];
        let pairs: Vec<(&[u8], &str)> = some.iter().map(|key| (key.as_slice(), value.as_str())).collect();
        let id = world.write(&pairs).await.commit_id.unwrap();
        for key in some {
            let old = written.iter().rfind(|change| change.key == *key).and_then(|change| change.value.clone());
            written.push(KeyChange { key: key.clone().into(), id, value: Some(value.clone().into()), old });
        }
    }
    let wanted = interval(written[0].id, written[written.len() - 1].id);
    let mut expected = written[1..].to_vec();
    for max_bytes in [1, 700_000, 64 << 20] {
        let (mut ordered, mut all) = (OrderedChanges::with_memory_limit(wanted.clone(), max_bytes), Vec::new());
        while let Some(page) = ordered.next(client).await.unwrap() {
            all.extend(page);
        }
        assert!(all == expected, "within {max_bytes} bytes");
    }
    expected.indirect_sort_by_key(|change| (change.key.clone(), std::cmp::Reverse(change.id)));
    assert!(by_key(client, wanted).await.unwrap() == expected);
}

#[tokio::test(start_paused = true)]
async fn keys_with_a_past_are_told_from_new_ones_beside_them() {
    let world = World::new(1, 1).await;
    // In each group, the keys with a past are another subset. A key is a prefix of the next ones.
    let keys: Vec<(Vec<u8>, bool)> = (0..16)
        .flat_map(|group| ["", "\0", "\0\0", "\x01"].into_iter().enumerate().map(move |tail| (group, tail)))
        .map(|(group, (bit, tail))| (key(0, &format!("{group:02}{tail}")), group >> bit & 1 == 1))
        .collect();
    let pairs = |value, all: bool| -> Vec<(&[u8], &str)> {
        keys.iter().filter(|(_, has_past)| all || *has_past).map(|(key, _)| (key.as_slice(), value)).collect()
    };
    let first = world.write(&pairs("old", false)).await.commit_id.unwrap();
    let id = world.write(&pairs("new", true)).await.commit_id.unwrap();
    let change = |(key, has_past): &(Vec<u8>, bool)| KeyChange {
        key: key.clone().into(),
        id,
        value: Some("new".into()),
        old: has_past.then(|| "old".into()),
    };
    let expected: Vec<KeyChange> = keys.iter().map(change).collect();
    assert!(by_key(&world.clients[0], interval(first, id)).await.unwrap() == expected);
    world.write(&pairs("later", false)).await;
    assert!(by_key(&world.clients[0], interval(first, id)).await.unwrap() == expected);
}

#[tokio::test(start_paused = true)]
pub(super) async fn a_hold_keeps_changes_until_it_is_older_than_the_limit() {
    let world = World::new(2, 3).await;
    let (client, a) = (&world.clients[0], key(0, "a"));
    for client in &world.clients {
        client.set_retention(Some(Duration::from_secs(2)));
        client.set_hold_age_limit(Duration::from_secs(15));
        client.oracle().service().keep_times_from(Some(TxnId(0)));
    }
    let first = world.write(&[(&a, "1")]).await.commit_id.unwrap();
    let mut txn = world.begin().await;
    holds::set(&mut txn, "test", first).await.unwrap();
    txn.commit().await.unwrap();
    world.write(&[(&a, "2")]).await;
    let last = world.write(&[(&a, "3")]).await.commit_id.unwrap();
    world.runtime.sleep(Duration::from_secs(8)).await;
    assert_eq!(client.advance_horizon().await, Ok(first));
    assert_eq!(by_key(client, interval(first, last)).await.unwrap().len(), 2);

    world.runtime.sleep(Duration::from_secs(12)).await;
    assert!(matches!(by_key(client, interval(first, last)).await, Err(Error::TooOld { .. })));
    let mut txn = world.begin().await;
    assert!(holds::get(&mut txn, "test").await.unwrap().unwrap().lost);
    assert!(matches!(holds::set(&mut txn, "late", first).await, Err(Error::TooOld { .. })));
}

#[tokio::test(start_paused = true)]
async fn a_prepared_transaction_keeps_the_state_before_it_until_the_limit() {
    let world = World::new(2, 3).await;
    let (client, a) = (&world.clients[0], key(0, "a"));
    for client in &world.clients {
        client.set_retention(Some(Duration::from_secs(2)));
        client.set_hold_age_limit(Duration::from_secs(30));
        client.oracle().service().keep_times_from(Some(TxnId(0)));
    }
    world.write(&[(&a, "1")]).await;
    let mut txn = world.begin().await;
    txn.put(key(1, "p"), Vec::new());
    txn.detach(&[&holds::PREPARED_TXN_PREFIX[..], b"forgotten"].concat(), Vec::new()).await.unwrap();
    drop(txn);
    let last = world.write(&[(&a, "2")]).await.commit_id.unwrap();
    let before = client.frontier(&[Span::point(&key(1, "p"))], last).await.unwrap().reached;
    let value_after = async |seconds| {
        for _ in 0..seconds {
            world.runtime.sleep(Duration::from_secs(1)).await;
            world.write(&[(&a, "3")]).await;
            for client in &world.clients {
                client.retain_times_for_holds().await.unwrap();
            }
        }
        client.begin_as_of(before).await?.get(&a, None).await
    };
    assert_eq!(value_after(20).await, Ok(Some("1".into())));
    assert_eq!(client.limiting_holds().await.unwrap()[0].name, "prepared transaction:forgotten");
    assert!(matches!(value_after(20).await, Err(Error::TooOld { .. })));
    assert_eq!(client.limiting_holds().await, Ok(Vec::new()));
}
