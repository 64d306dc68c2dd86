//! Requests and votes that take long while every range has its majority.

use super::world::{World, key};
use crate::{CommitPath, LockMode, LockWait};
use quorate_storage::RangeId;
use std::time::Duration;

const WAIT: Option<(LockMode, LockWait)> = Some((LockMode::Update, LockWait::Wait));

#[tokio::test(start_paused = true)]
async fn a_wait_for_a_lock_outlasts_changes_of_the_leader() {
    let world = World::new(71, 3).await;
    for client in world.clients.clone() {
        world.runtime.spawn(async move { client.run().await });
    }
    let (a, range) = (key(0, "a"), RangeId(4));
    let (mut holder, mut waiter) = (world.begin().await, world.begin().await);
    holder.get(&a, WAIT).await.unwrap();
    let holding = async {
        for _ in 0..4 {
            world.runtime.sleep(Duration::from_secs(12)).await;
            world.hand_over(range).await;
        }
        world.runtime.sleep(Duration::from_secs(3)).await;
        holder.rollback().await;
    };
    let began = world.runtime.now();
    let waiting = async { (waiter.get(&a, WAIT).await, world.runtime.now() - began) };
    let ((), (got, waited)) = tokio::join!(holding, waiting);
    assert_eq!(got, Ok(None));
    assert!(waited > Duration::from_secs(48), "{waited:?}");
}

#[tokio::test(start_paused = true)]
async fn votes_that_always_miss_the_first_time_out_get_a_longer_one() {
    let world = World::with_all_ranges_apart(72).await;
    let announcing = world.clients[0].clone();
    world.runtime.spawn(async move { announcing.run().await });
    let commit = async |name| {
        let mut txn = world.begin().await;
        (0..3).for_each(|range| txn.put(key(range, name), b"new".to_vec()));
        let began = world.runtime.now();
        (txn.commit().await.unwrap().path, world.runtime.now() - began)
    };
    world.delay_votes(4, Duration::from_secs(3));
    assert!(matches!(commit("a").await.0, CommitPath::ThreePhase { .. }));
    assert!(commit("b").await.1 < Duration::from_secs(4), "the gateway remembers the time-out");
    assert_eq!(world.value(&key(2, "a")).await, Some("new".into()));
    world.delay_votes(4, Duration::ZERO);
    commit("c").await;
    assert!(matches!(commit("d").await.0, CommitPath::Fast { .. }), "and forgets it");
}
