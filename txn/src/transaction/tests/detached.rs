//! Detached transactions survive their session and any node, and are ended by their record alone.

use super::world::{World, key, poll_some};
use crate::api::{RecordKey, Reply, Request};
use crate::detached::{DetachedRecord, DetachedStage};
use crate::{Attempt, CommitProtocol, DetachOutcome, Error, FinishOutcome, RetryReason, Transaction, TxnOptions};
use bytes::Bytes;
use quorate_net::PeerId;
use quorate_storage::Span;
use std::time::Duration;

/// Records lie in a system range.
const NAME: &[u8] = b"\x03bx";
/// Longer than the sweep takes to find an abandoned record, and longer than the silence before recovery.
const LONG: Duration = Duration::from_secs(45);

fn value(text: &str) -> Option<Bytes> {
    Some(Bytes::copy_from_slice(text.as_bytes()))
}

async fn world(seed: u64, nodes: u64) -> World {
    let world = World::new(seed, nodes).await;
    for client in world.clients.clone() {
        world.runtime.spawn(async move { client.sweep_abandoned_detached(Span::new([0x03], [0x10])).await });
    }
    world
}

/// A transaction that writes `text` under `k` in the first `ranges` ranges.
async fn writing(world: &World, ranges: usize, text: &str) -> Transaction {
    let mut txn = world.begin().await;
    for range in 0..ranges {
        txn.put(key(range, "k"), text.as_bytes().to_vec());
    }
    txn
}

async fn prepared(world: &World, ranges: usize, text: &str) -> Attempt {
    let mut txn = writing(world, ranges, text).await;
    assert!(matches!(txn.detach(NAME, Vec::new()).await, Ok(DetachOutcome::Prepared(_))));
    txn.attempt()
}

async fn record(world: &World) -> Option<DetachedRecord> {
    world.clients[0].get_detached_record(NAME).await.unwrap()
}

/// The values of `k` in the first `ranges` ranges; `None` if undecided intents block the read for long.
async fn values(world: &World, ranges: usize) -> Option<Vec<Option<Bytes>>> {
    world.write(&[(&key(0, "later"), "")]).await;
    let read = async {
        let mut found = Vec::new();
        for range in 0..ranges {
            found.push(world.value(&key(range, "k")).await);
        }
        found
    };
    world.runtime.timeout(Duration::from_secs(4), read).await
}

/// Cuts every node off once, long enough for others to lead its ranges.
async fn everybody_is_cut_off_once(world: &World, nodes: u64) {
    for node in 1..=nodes {
        for other in (1..=nodes).filter(|other| *other != node) {
            world.hub.disconnect(PeerId(node), PeerId(other));
        }
        world.runtime.sleep(Duration::from_secs(8)).await;
        world.hub.heal();
        world.runtime.sleep(Duration::from_secs(2)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn it_outlives_silence_and_leaders_and_is_committed_from_another_node() {
    for ranges in [1, 3] {
        let world = world(71, 3).await;
        let attempt = prepared(&world, ranges, "new").await;
        everybody_is_cut_off_once(&world, 3).await;
        world.runtime.sleep(LONG).await;
        let Some(DetachedRecord { stage: DetachedStage::Prepared(commit_id), .. }) = record(&world).await else {
            panic!()
        };
        assert_eq!(values(&world, ranges).await, None, "whoever reads what it wrote waits");
        let newer = world.write(&[(&key(2, "other"), "1")]).await.commit_id.unwrap();
        assert!(newer > commit_id);
        assert_eq!(world.clients[2].end_detached(NAME, attempt, true).await, Ok(FinishOutcome::Done));
        assert_eq!(values(&world, ranges).await, Some(vec![value("new"); ranges]));
        assert_eq!(record(&world).await, None);
        assert_eq!(world.clients[1].end_detached(NAME, attempt, true).await, Ok(FinishOutcome::Unknown));
    }
}

#[tokio::test(start_paused = true)]
async fn it_is_rolled_back_and_its_name_is_free() {
    let world = world(72, 3).await;
    let attempt = prepared(&world, 3, "new").await;
    let mut second = writing(&world, 0, "").await;
    assert_eq!(second.detach(NAME, Vec::new()).await, Ok(DetachOutcome::NameTaken));
    assert_eq!(world.clients[1].end_detached(NAME, attempt, false).await, Ok(FinishOutcome::Done));
    assert_eq!(values(&world, 3).await, Some(vec![None; 3]));
    assert_eq!(world.clients[1].end_detached(NAME, attempt, true).await, Ok(FinishOutcome::Unknown));
    let next = prepared(&world, 0, "").await;
    assert_eq!(
        world.clients[1].end_detached(NAME, attempt, true).await,
        Ok(FinishOutcome::Unknown),
        "another has the name"
    );
    assert_eq!(world.clients[1].end_detached(NAME, next, true).await, Ok(FinishOutcome::Done));
}

/// A recovery from a lost quorum leaves this state if it takes participants back to before the commit.
#[tokio::test(start_paused = true)]
async fn participants_learn_of_a_commit_whose_record_is_gone() {
    let world = world(80, 3).await;
    let attempt = prepared(&world, 3, "new").await;
    let Some(DetachedRecord { stage: DetachedStage::Prepared(commit_id), participants, .. }) = record(&world).await
    else {
        panic!()
    };
    let told = RecordKey { part_key: participants[0].clone(), attempt };
    let commit = || Request::DoCommit { record: told.clone(), commit_id };
    world.clients[0].router().send_to_key(&told.part_key, commit).await.unwrap();
    let mut txn = world.begin().await;
    txn.delete(NAME.to_vec());
    txn.commit().await.unwrap();
    world.runtime.sleep(LONG).await;
    assert_eq!(values(&world, 3).await, Some(vec![value("new"); 3]));
}

/// The gateway dies while it prepares: afterwards the transaction is prepared, with everything locked, or nothing is left.
#[tokio::test(start_paused = true)]
async fn who_prepares_may_die_at_any_step() {
    let (mut gone, mut kept) = (0, 0);
    for polls in 1.. {
        let world = world(73, 3).await;
        let mut txn = writing(&world, 3, "new").await;
        let finished = poll_some(&mut std::pin::pin!(txn.detach(NAME, Vec::new())), polls).await;
        drop(txn);
        world.runtime.sleep(LONG).await;
        match record(&world).await {
            Some(DetachedRecord { stage: DetachedStage::Prepared(_), attempt, .. }) => {
                kept += 1;
                assert_eq!(values(&world, 3).await, None);
                assert_eq!(world.clients[1].end_detached(NAME, attempt, true).await, Ok(FinishOutcome::Done));
                assert_eq!(values(&world, 3).await, Some(vec![value("new"); 3]));
            }
            Some(other) => panic!("after {polls} polls: {other:?}"),
            None => {
                gone += 1;
                assert!(finished.is_none(), "what was acknowledged is lost");
                assert_eq!(values(&world, 3).await, Some(vec![None; 3]), "after {polls} polls");
            }
        }
        if finished.is_some() {
            break;
        }
    }
    assert!(gone >= 3 && kept >= 1, "{gone} are gone, {kept} were kept");
}

#[tokio::test(start_paused = true)]
async fn a_large_one_is_prepared_for_as_long_as_it_takes() {
    let world = World::with_all_ranges_apart(79).await;
    let looking = world.clients[0].clone();
    world.runtime.spawn(async move { looking.sweep_abandoned_detached(Span::new([0x03], [0x10])).await });
    world.runtime.sleep(Duration::from_secs(9)).await;
    let mut txn = world.writing_slowly("k").await;
    let began = world.runtime.now();
    assert!(matches!(txn.detach(NAME, Vec::new()).await, Ok(DetachOutcome::Prepared(_))));
    assert!(world.runtime.now() - began > Duration::from_secs(15), "it was looked at twice");
    assert_eq!(world.clients[0].end_detached(NAME, txn.attempt(), true).await, Ok(FinishOutcome::Done));
    assert!(world.value(&key(2, "k")).await.is_some());
}

/// The gateway dies while it commits: the transaction is still prepared, or committed everywhere, and then the record goes.
async fn who_ends_it_may_die(seed: u64, commit: bool) -> usize {
    let mut decided = 0;
    for polls in 1.. {
        let world = world(seed, 3).await;
        let attempt = prepared(&world, 3, "new").await;
        let finished =
            poll_some(&mut std::pin::pin!(world.clients[1].end_detached(NAME, attempt, commit)), polls).await;
        let is_decided = match record(&world).await.map(|detached| detached.stage) {
            Some(DetachedStage::Prepared(_)) => false,
            Some(DetachedStage::Committing(_)) => commit,
            Some(DetachedStage::Preparing) => panic!(),
            None => true,
        };
        world.runtime.sleep(LONG).await;
        if is_decided {
            decided += usize::from(finished.is_none());
            let outcome = if commit { value("new") } else { None };
            assert_eq!(values(&world, 3).await, Some(vec![outcome; 3]), "after {polls} polls");
            assert_eq!(record(&world).await, None);
        } else if let Some(DetachedRecord { stage: DetachedStage::Prepared(_), .. }) = record(&world).await {
            assert!(finished.is_none());
            assert_eq!(values(&world, 3).await, None);
        }
        if finished.is_some() {
            break;
        }
    }
    decided
}

#[tokio::test(start_paused = true)]
async fn who_commits_may_die_at_any_step() {
    assert!(who_ends_it_may_die(74, true).await >= 1);
}

#[tokio::test(start_paused = true)]
async fn who_rolls_back_may_die_at_any_step() {
    assert!(who_ends_it_may_die(75, false).await >= 1);
}

/// Its reads are valid at its ID; others overwrite them later, and it still commits.
#[tokio::test(start_paused = true)]
async fn what_it_read_may_be_overwritten_behind_it() {
    let world = world(76, 3).await;
    world.write(&[(&key(1, "read"), "old")]).await;
    let mut txn = writing(&world, 1, "new").await;
    assert_eq!(txn.get(&key(1, "read"), None).await.unwrap(), value("old"));
    let Ok(DetachOutcome::Prepared(commit_id)) = txn.detach(NAME, Vec::new()).await else { panic!() };
    let attempt = txn.attempt();
    drop(txn);
    let overwritten = world.write(&[(&key(1, "read"), "young")]).await.commit_id.unwrap();
    assert!(overwritten > commit_id);
    assert_eq!(world.clients[2].end_detached(NAME, attempt, true).await, Ok(FinishOutcome::Done));
    assert_eq!(values(&world, 1).await, Some(vec![value("new")]));

    let mut late = writing(&world, 1, "late").await;
    late.get(&key(1, "read"), None).await.unwrap();
    world.write(&[(&key(1, "read"), "younger")]).await;
    let refused = Err(Error::Retry(RetryReason::ReadConflict));
    assert_eq!(late.detach(NAME, Vec::new()).await, refused);
    assert_eq!(record(&world).await, None);
}

/// A transaction that is prepared itself must not wait for one that may be detached for days.
#[tokio::test(start_paused = true)]
async fn others_that_are_prepared_give_up_instead_of_waiting() {
    let world = world(77, 3).await;
    for protocol in [CommitProtocol::ThreePhase, CommitProtocol::OneRound] {
        let mut writer = world.begin().await;
        let mut reader = world.clients[1].begin(TxnOptions::default()).await.unwrap();
        reader.get(&key(0, "k"), None).await.unwrap();
        let detached = prepared(&world, 2, "detached").await;
        for txn in [&mut writer, &mut reader] {
            txn.set_commit_protocol(protocol);
            txn.put(key(2, "k"), b"other".to_vec());
            txn.put(key(0, "mine"), b"other".to_vec());
        }
        writer.put(key(0, "k"), b"other".to_vec());
        for mut txn in [writer, reader] {
            let began = world.runtime.now();
            let result = world.runtime.timeout(Duration::from_secs(5), txn.commit()).await;
            assert!(matches!(result, Some(Err(Error::Retry(_)))), "{protocol:?}: {result:?}");
            assert!(world.runtime.now() - began < Duration::from_secs(3));
        }
        assert_eq!(world.clients[0].end_detached(NAME, detached, false).await, Ok(FinishOutcome::Done));
        assert_eq!(values(&world, 3).await, Some(vec![None; 3]));
    }
}

#[tokio::test(start_paused = true)]
async fn a_range_is_not_split_through_it() {
    let world = world(78, 1).await;
    let mut txn = writing(&world, 1, "new").await;
    txn.put(key(0, "z"), b"new".to_vec());
    assert!(matches!(txn.detach(NAME, Vec::new()).await, Ok(DetachOutcome::Prepared(_))));
    let (router, began) = (world.clients[0].router(), world.runtime.now());
    let right = router.new_range_id().await.unwrap();
    for (at, refused) in [("m", true), ("zz", false)] {
        let at = key(0, at);
        let reply = router.send_to_key(&at, || Request::Split { key: at.clone(), right }).await.unwrap();
        assert_eq!(matches!(reply, Reply::LockNotAvailable { .. }), refused, "{reply:?}");
    }
    assert!(world.runtime.now() - began < Duration::from_secs(1), "nobody waits for it");
}

#[tokio::test(start_paused = true)]
async fn a_commit_waits_for_nobody_who_may_be_detached_for_days() {
    for ranges in [1, 2] {
        let world = world(58, 1).await;
        let mut txn = world.begin().await;
        assert_eq!(txn.get(&key(0, "k"), None).await.unwrap(), None);
        for range in 0..ranges {
            txn.put(key(range, "other"), b"new".to_vec());
        }
        let attempt = prepared(&world, 1, "detached").await;
        let ended = world.runtime.timeout(Duration::from_secs(5), txn.commit()).await;
        assert!(matches!(ended, Some(Err(Error::Retry(_)))), "{ended:?}");
        assert_eq!(world.clients[0].end_detached(NAME, attempt, false).await, Ok(FinishOutcome::Done));
        assert_eq!(world.value(&key(0, "other")).await, None, "no late copy of the commit is taken");
    }
}
