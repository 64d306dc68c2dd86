//! Times in the past, as a later process knows them from the oracle's log.

use super::world::{World, key};
use crate::Error;
use std::time::Duration;

#[tokio::test(start_paused = true)]
async fn a_new_leader_shows_no_commit_before_its_time() {
    let world = World::new(1, 1).await;
    let oracle = world.clients[0].oracle();
    world.clients[0].set_retention(Some(Duration::from_hours(1)));
    let mut written = Vec::new();
    for pause in [300, 2_000, 150, 7_000, 2_000, 0] {
        let id = world.write(&[(&key(0, "a"), "")]).await.commit_id.unwrap();
        written.push((id, world.runtime.wall_clock_micros(), pause * 1_000));
        world.runtime.sleep(Duration::from_millis(pause)).await;
    }
    // The last commit has no closing.
    oracle.service().forget_term();
    world.runtime.sleep(Duration::from_secs(60)).await;
    for (id, at, pause) in &written[..5] {
        for time in [at + 1_000, at + pause - 1_000] {
            assert_eq!(oracle.read_id_at(time).await, Ok(Some(*id)));
        }
    }
    let (last, at, _) = written[5];
    assert!(oracle.read_id_at(at + 6_000_000).await.unwrap() >= Some(last));
}

#[tokio::test(start_paused = true)]
async fn a_time_within_an_outage_has_the_last_commits_before_it() {
    // A lone commit, long bursts, and a kill after the burst is over.
    for (commits, pause, quiet) in [(1, 0, 10), (40, 17, 0), (25, 70, 20), (3, 30, 400)] {
        let world = World::new(1, 1).await;
        let (client, runtime) = (&world.clients[0], &world.runtime);
        client.set_retention(Some(Duration::from_hours(1)));
        let first = world.write(&[(&key(0, "a"), "")]).await.commit_id.unwrap();
        runtime.sleep(Duration::from_secs(1)).await;
        let (start, mut written) = (runtime.wall_clock_micros(), Vec::new());
        for _ in 0..commits {
            runtime.sleep(Duration::from_millis(pause)).await;
            let begun = runtime.wall_clock_micros();
            written.push((
                world.write(&[(&key(0, "a"), "")]).await.commit_id.unwrap(),
                begun,
                runtime.wall_clock_micros(),
            ));
        }
        runtime.sleep(Duration::from_millis(quiet)).await;
        client.oracle().service().forget_term();
        runtime.sleep(Duration::from_secs(2)).await;
        let begun = runtime.wall_clock_micros();
        let last = world.write(&[(&key(0, "a"), "")]).await.commit_id.unwrap();
        written.push((last, begun, runtime.wall_clock_micros()));

        let marks = client.time_marks(first, last, Duration::from_millis(100)).await.unwrap();
        for time in (start - 5_000..begun).step_by(10_000) {
            for found in [client.oracle().read_id_at(time).await.unwrap(), marks.id_at(time)] {
                for (id, begun, acknowledged) in &written {
                    let is_seen = found >= Some(*id);
                    let is_right = if is_seen { *begun <= time } else { time < acknowledged + 150_000 };
                    assert!(is_right, "{commits} commits: {found:?} at {time}, and {id} was at {acknowledged}");
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_oracle_writes_twice_for_a_lone_commit_and_then_rests() {
    let world = World::new(1, 1).await;
    let client = &world.clients[0];
    client.oracle().service().set_retention(Some(Duration::from_hours(1)));
    let applied_after_a_commit = async || {
        world.write(&[(&key(0, "a"), "")]).await;
        world.runtime.sleep(Duration::from_secs(60)).await;
        client.oracle().service().applied()
    };
    let before = applied_after_a_commit().await;
    assert_eq!(applied_after_a_commit().await, before + 2);
}

#[tokio::test(start_paused = true)]
async fn a_young_process_collects_what_is_older_than_the_retention() {
    let world = World::new(2, 3).await;
    let a = key(0, "a");
    // The oracle notes the times, and the participants take no samples: as if their processes had not run.
    world.clients.iter().for_each(|client| client.oracle().service().set_retention(Some(Duration::from_hours(1))));
    let mut ids = Vec::new();
    for (value, pause) in [("1", 1), ("2", 50), ("3", 10)] {
        ids.push(world.write(&[(&a, value)]).await.commit_id.unwrap());
        world.runtime.sleep(Duration::from_secs(pause)).await;
    }
    let value_at = async |id| world.clients[0].begin_as_of(id).await?.get(&a, None).await;
    let collect = async |seconds| {
        for client in &world.clients {
            client.set_retention(Some(Duration::from_secs(seconds)));
            client.collect_by_oracle_times().await.unwrap();
        }
    };
    collect(600).await;
    assert_eq!(value_at(ids[0]).await, Ok(Some("1".into())));
    collect(30).await;
    assert!(matches!(value_at(ids[0]).await, Err(Error::TooOld { .. })));
    assert_eq!(value_at(ids[1]).await, Ok(Some("2".into())), "it was replaced ten seconds ago");
}
