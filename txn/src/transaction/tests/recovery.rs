//! A coordinator that dies after any number of steps leaves an outcome that is the same everywhere.

use super::world::{World, key, poll_some, vote};
use crate::api::{Reply, Request};
use crate::{CommitPath, CommitProtocol, FallbackReason, TxnStatus};
use bytes::Bytes;
use quorate_storage::Span;
use std::pin::pin;
use std::time::Duration;

async fn dies_after(
    world: &World,
    protocol: CommitProtocol,
    polls: usize,
    keys: &[Vec<u8>],
) -> (bool, Vec<Option<Bytes>>) {
    let value = polls.to_string();
    let mut txn = world.begin().await;
    txn.set_commit_protocol(protocol);
    for key in keys {
        txn.put(key.clone(), value.clone().into_bytes());
    }
    let finished = poll_some(&mut pin!(txn.commit()), polls).await;
    drop(txn);
    if let Some(result) = &finished {
        let participants = keys.len();
        let path = match protocol {
            CommitProtocol::ThreePhase => CommitPath::ThreePhase { participants, reason: FallbackReason::Requested },
            _ => CommitPath::Fast { participants },
        };
        assert_eq!(result.clone().unwrap().path, path);
    }
    // Participants wait for a second or two before they recover, and a reader below the commit ID need not wait.
    world.runtime.sleep(Duration::from_secs(5)).await;
    world.write(&[(&key(0, "later"), "")]).await;
    let mut values = Vec::new();
    for key in keys {
        values.push(world.value(key).await.filter(|found| **found == *value.as_bytes()));
    }
    (finished.is_some(), values)
}

async fn every_step(seed: u64, nodes: u64, ranges: usize, protocol: CommitProtocol) {
    let world = World::new(seed, nodes).await;
    let keys: Vec<Vec<u8>> = (0..ranges).map(|range| key(range, "k")).collect();
    let (mut unfinished, mut committed) = (0, 0);
    for polls in 1.. {
        let (finished, values) = dies_after(&world, protocol, polls, &keys).await;
        assert!(values.iter().all(|value| *value == values[0]), "after {polls} polls: {values:?}");
        assert!(!finished || values[0].is_some(), "what was acknowledged is lost");
        unfinished += usize::from(!finished);
        committed += usize::from(!finished && values[0].is_some());
        if finished {
            break;
        }
    }
    let steps = if protocol == CommitProtocol::ThreePhase { 2 } else { 1 };
    assert!(unfinished >= steps && committed >= 1, "{unfinished} were abandoned, {committed} of them committed");
}

#[tokio::test(start_paused = true)]
async fn two_ranges_on_one_node() {
    every_step(21, 1, 2, CommitProtocol::OneRound).await;
    every_step(23, 1, 2, CommitProtocol::ThreePhase).await;
}

#[tokio::test(start_paused = true)]
async fn three_ranges_on_three_nodes() {
    every_step(22, 3, 3, CommitProtocol::OneRound).await;
    every_step(24, 3, 3, CommitProtocol::ThreePhase).await;
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_that_is_busy_elsewhere_is_not_taken_for_dead() {
    let world = World::with_all_ranges_apart(25).await;
    let mut txn = world.writing_slowly("k").await;
    let began = world.runtime.now();
    let path = txn.commit().await.unwrap().path;
    assert_eq!(path, CommitPath::ThreePhase { participants: 3, reason: FallbackReason::Size });
    assert!(world.runtime.now() - began > Duration::from_secs(15), "the first range heard nothing for long");
}

#[tokio::test(start_paused = true)]
async fn votes_wait_for_a_coordinator_that_looks_at_what_was_read() {
    let world = World::with_all_ranges_apart(26).await;
    let mut txn = world.begin().await;
    txn.set_commit_protocol(CommitProtocol::ThreePhase);
    txn.get(&key(2, "read"), None).await.unwrap();
    for range in 0..2 {
        txn.put(key(range, "k"), b"new".to_vec());
    }
    world.away_for(2, Duration::from_secs(6));
    let path = txn.commit().await.unwrap().path;
    assert_eq!(path, CommitPath::ThreePhase { participants: 2, reason: FallbackReason::Requested });
}

/// Recovery chooses the commit ID of an attempt that was prepared when its coordinator died.
#[tokio::test(start_paused = true)]
async fn recovery_commits_after_a_change_of_the_catalog_what_does_not_rely_on_it() {
    let relied = vec![0x03, 1];
    for (changes, fits) in [(relied.clone(), false), (vec![0x03, 2], true)] {
        let world = World::new(25, 1).await;
        let client = &world.clients[0];
        let (mut aborted, mut later) = (0, 0);
        for polls in 1.. {
            let mut planned = world.begin().await;
            planned.set_commit_protocol(CommitProtocol::ThreePhase);
            planned.depend_on_catalog_spans(&[Span::point(&relied)]);
            for range in 0..2 {
                planned.put(key(range, "k"), b"new".to_vec());
            }
            let token = planned.token().unwrap();
            let finished = poll_some(&mut pin!(planned.commit()), polls).await;
            drop(planned);
            let mut ddl = world.begin().await;
            ddl.mark_catalog_change();
            // Writing the same value again is not a change.
            ddl.put(changes.clone(), format!("index {polls}").into_bytes());
            let changed = ddl.commit().await.unwrap().commit_id.unwrap();
            match client.status(&token).await.unwrap() {
                TxnStatus::Committed(commit_id) => later += u32::from(commit_id > changed),
                status => {
                    assert_eq!(status, TxnStatus::Aborted);
                    aborted += 1;
                }
            }
            if finished.is_some() {
                break;
            }
        }
        assert!(fits || aborted > 0);
        assert_eq!(later > 0, fits, "{later} committed after the change");
    }
}

/// Each attempt has read a key that the other has prepared. The older one has the newer S, as after a refresh.
#[tokio::test(start_paused = true)]
pub(super) async fn the_recoveries_of_two_attempts_do_not_wait_for_each_other() {
    let world = World::new(27, 1).await;
    let older = world.begin().await;
    world.write(&[(&key(2, "x"), "")]).await;
    let younger = world.begin().await;
    let refreshed = world.write(&[(&key(2, "x"), "")]).await.commit_id.unwrap();
    for (txn, read_id, own, other) in [(&older, refreshed, "a", "b"), (&younger, younger.meta().read_id, "b", "a")] {
        let participants = [key(0, own), key(1, own)];
        for at in 0..2 {
            let Request::CanCommit(mut prepare) = vote(txn, &participants, at, None) else { panic!("no vote") };
            prepare.meta.read_id = read_id;
            prepare.reads = vec![Span::point(&key(at, other)).into()];
            let request = || Request::CanCommit(prepare.clone());
            let voted = world.clients[0].router().send_to_key(&participants[at], request).await.unwrap();
            assert!(matches!(voted, Reply::Register(_)), "{voted:?}");
        }
    }
    drop((older, younger));
    world.runtime.sleep(Duration::from_secs(10)).await;
    world.write(&[(&key(2, "x"), "")]).await;
    let both = async { [world.value(&key(0, "a")).await, world.value(&key(0, "b")).await] };
    let values = world.runtime.timeout(Duration::from_secs(1), both).await;
    assert_eq!(values, Some([None, Some(Bytes::from_static(b"new"))]), "the older one gives way");
}
