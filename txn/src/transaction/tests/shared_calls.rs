//! The requests of a commit to the ranges of one node share a call.

use super::world::{World, key};
use crate::api::Reply;
use crate::service::kind;
use crate::{CommitPath, Error, LockMode, LockWait};
use std::time::Duration;

/// A world in which another node leads one range for each of these keys.
async fn three_ranges_on_one_node(seed: u64) -> (World, [Vec<u8>; 3]) {
    let (world, keys) = (World::with_all_ranges_apart(seed).await, ["a", "b", "c"].map(|name| key(1, name)));
    for key in &keys[1..] {
        assert_eq!(world.clients[0].router().split(key, false).await.unwrap().0, Reply::Ok);
    }
    for key in &keys {
        world.write(&[(key, "old")]).await;
    }
    (world, keys)
}

#[tokio::test(start_paused = true)]
async fn votes_refreshes_and_questions_for_locks_take_one_call_for_each_node() {
    let (world, keys) = three_ranges_on_one_node(41).await;
    let mut writer = world.begin().await;
    keys.iter().for_each(|key| writer.put(key.clone(), b"new".to_vec()));
    world.count_calls([]);
    assert_eq!(writer.commit().await.unwrap().path, CommitPath::Fast { participants: 3 });
    world.runtime.sleep(Duration::from_millis(100)).await;
    assert_eq!(world.count_calls([kind::MSG_RANGE_REQUEST_BATCH]), [2], "the votes, and the outcome");

    for (lock, calls) in [(None, 1), (Some((LockMode::Share, LockWait::Wait)), 2)] {
        let mut reader = world.begin().await;
        for key in &keys {
            reader.get(key, lock).await.unwrap();
        }
        reader.put(key(0, "x"), Vec::new());
        world.write(&[(&key(2, "other"), "")]).await;
        world.count_calls([]);
        reader.commit().await.unwrap();
        assert_eq!(world.count_calls([kind::MSG_RANGE_REQUEST_BATCH]), [calls], "{lock:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_range_that_waits_holds_back_no_refusal() {
    let (world, [blocked, changed, _]) = three_ranges_on_one_node(42).await;
    let mut txn = world.begin().await;
    txn.get(&blocked, None).await.unwrap();
    txn.get(&changed, None).await.unwrap();
    txn.put(key(0, "x"), Vec::new());
    world.write(&[(&changed, "new")]).await;
    let mut rival = world.begin().await;
    rival.put(blocked, b"new".to_vec());
    rival.put(key(2, "late"), Vec::new());
    world.delay_votes(4, Duration::from_millis(200));
    let refused = async {
        world.runtime.sleep(Duration::from_millis(10)).await;
        world.count_calls([]);
        let ended = world.runtime.timeout(Duration::from_millis(100), txn.commit()).await;
        assert!(matches!(ended, Some(Err(Error::Retry(_)))), "{ended:?}");
        assert_eq!(
            world.count_calls([kind::MSG_RANGE_REQUEST_BATCH, kind::MSG_RANGE_REQUEST]),
            [1, 0],
            "the waiting range is not asked again"
        );
    };
    futures::future::join(rival.commit(), refused).await.0.unwrap();
}
