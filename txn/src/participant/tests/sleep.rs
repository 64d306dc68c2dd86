//! Housekeeping and collection in ranges that sleep.

use super::world::*;
use crate::api::{LockMode, LockWait, Read, Request};
use quorate_storage::{Keyspace, Span};

#[tokio::test(start_paused = true)]
async fn a_lock_in_a_sleeping_range_is_watched_until_its_gateway_is_gone() {
    let world = World::new(1).await;
    let leader = world.leader(LEFT).await;
    let watched =
        || Vec::from_iter(world.nodes[0].participants.participants_with_locks().iter().map(|leader| leader.range));
    world.pause(1_000).await;
    assert_eq!(watched(), []);
    let mut meta = world.begin(1);
    meta.attempt.gateway = 9;
    let (reads, lock) = (vec![Read::Get { key: vec![0x20] }], Some((LockMode::Update, LockWait::Wait)));
    assert_eq!(world.ask(LEFT, Request::Read { meta, reads, lock, speculative: false }).await, rows(None, None));
    world.pause(1_000).await;
    assert!(leader.store.is_asleep(LEFT));
    assert_eq!(watched(), [LEFT]);
    world.pause(5_000).await;
    assert!(leader.state.lock().locks.is_empty());
    assert_eq!(watched(), []);
}

#[tokio::test(start_paused = true)]
async fn collection_wakes_a_range_only_for_garbage() {
    let world = World::new(3).await;
    let leader = world.leader(LEFT).await;
    let collect = async || {
        world.pause(1_000).await;
        assert!(leader.store.is_asleep(LEFT));
        leader.collect_history(world.read_id()).await.unwrap();
        leader.collect_records(world.commit_id()).await.unwrap();
        !leader.store.is_asleep(LEFT)
    };
    assert!(!collect().await);
    world.put(LEFT, 0x20, "a").await;
    world.put(LEFT, 0x20, "b").await;
    assert!(collect().await, "the range was empty when it was last looked at");
    for keyspace in [Keyspace::History, Keyspace::Record] {
        assert_eq!(leader.engine.scan(keyspace, &Span::new([0x10], [0x80]).in_keyspace(keyspace)).count(), 0);
    }
    assert!(!collect().await);
}
