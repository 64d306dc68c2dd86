//! Transactions that wait for each other.

use super::world::*;
use crate::{Error, LockMode, LockWait, RetryReason, Transaction, TxnOptions};
use std::time::Duration;

const WAIT: Option<(LockMode, LockWait)> = Some((LockMode::Update, LockWait::Wait));
/// A deadlock is broken within this time.
const SOON: Duration = Duration::from_millis(200);

/// The transactions of the cycle that the error names: each waited for the next.
fn circle_of(error: &Error) -> &[crate::Attempt] {
    match error {
        Error::Retry(RetryReason::Deadlock { circle }) => circle,
        other => panic!("no deadlock: {other:?}"),
    }
}

/// One transaction at the node of each range that has locked a key there, oldest first.
async fn each_with_a_lock(world: &World) -> Vec<Transaction> {
    let mut all = Vec::new();
    for (at, client) in world.clients.iter().skip(1).enumerate() {
        let mut txn = client.begin(TxnOptions::default()).await.unwrap();
        txn.get(&key(at, "a"), WAIT).await.unwrap();
        all.push(txn);
    }
    all
}

#[tokio::test(start_paused = true)]
async fn a_circle_over_three_nodes_costs_the_youngest_its_work_and_nobody_else() {
    let world = World::with_all_ranges_apart(61).await;
    let mut all = each_with_a_lock(&world).await;
    let attempts: Vec<_> = all.iter().map(Transaction::attempt).collect();
    let [first, second, third] = &mut all[..] else { panic!("three") };
    let (a, b, c) = (key(0, "a"), key(1, "a"), key(2, "a"));
    let begun = world.runtime.now();
    let victim = async {
        // This wait closes the cycle, after the others have been reported.
        world.runtime.sleep(Duration::from_secs(1)).await;
        let closed = world.runtime.now();
        let refused = third.get(&a, WAIT).await.unwrap_err();
        let took = world.runtime.now() - closed;
        third.rollback().await;
        (refused, took)
    };
    let middle = async {
        let got = second.get(&c, WAIT).await;
        second.rollback().await;
        got
    };
    let all = async { tokio::join!(victim, middle, first.get(&b, WAIT)) };
    let ended = tokio::time::timeout(Duration::from_secs(30), all).await;
    let ((refused, took), middle, oldest) = ended.expect("a deadlock");
    assert_eq!(circle_of(&refused), [attempts[2], attempts[0], attempts[1]]);
    assert!(took < SOON, "it took {took:?}");
    assert_eq!((middle, oldest), (Ok(None), Ok(None)));
    assert!(world.runtime.now() - begun < Duration::from_secs(2));

    let options = TxnOptions { start: Some(third.start_id()), ..TxnOptions::default() };
    first.rollback().await;
    let mut again = world.clients[3].begin(options).await.unwrap();
    assert_eq!(again.start_id(), third.start_id(), "it is older than whoever begins now");
    assert_eq!(again.get(&a, WAIT).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn a_detector_learns_of_a_circle_that_was_there_before_it() {
    let world = World::with_all_ranges_apart(62).await;
    let mut all = each_with_a_lock(&world).await;
    let [first, second, third] = &mut all[..] else { panic!("three") };
    let (a, b, c) = (key(0, "a"), key(1, "a"), key(2, "a"));
    let circle = async {
        let victim = async {
            let refused = third.get(&a, WAIT).await;
            third.rollback().await;
            refused
        };
        let middle = async {
            let got = second.get(&c, WAIT).await;
            second.rollback().await;
            got
        };
        tokio::join!(victim, middle, first.get(&b, WAIT))
    };
    let cut = async {
        // No report reaches the leader of r2.
        world.cut_off(1);
        world.runtime.sleep(Duration::from_secs(2)).await;
        world.hub.heal();
    };
    let ((refused, middle, oldest), ()) = tokio::join!(circle, cut);
    circle_of(&refused.unwrap_err());
    assert_eq!((middle, oldest), (Ok(None), Ok(None)));
}

#[tokio::test(start_paused = true)]
async fn readers_who_share_and_then_update_do_not_wait_for_ever() {
    let world = World::new(63, 1).await;
    let share = Some((LockMode::Share, LockWait::Wait));
    let a = key(0, "a");
    let (mut older, mut younger) = (world.begin().await, world.begin().await);
    older.get(&a, share).await.unwrap();
    younger.get(&a, share).await.unwrap();
    let refused = async {
        let refused = younger.get(&a, WAIT).await.unwrap_err();
        younger.rollback().await;
        refused
    };
    let (got, refused) = tokio::join!(older.get(&a, WAIT), refused);
    assert_eq!(circle_of(&refused).len(), 2);
    assert_eq!(got, Ok(None));
}
