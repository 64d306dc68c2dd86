//! The order of the commits of transactions that have held one lock.

use super::world::{World, key};
use crate::{CommitProtocol, FirstOperation, Isolation, LockMode, LockWait, Transaction, TxnId, TxnOptions};
use quorate_storage::mutation::plant;

/// Locks a key of the first range, and writes only in others.
async fn commit_under_lock(mut txn: Transaction, name: &str, (ranges, protocol): (usize, CommitProtocol)) -> TxnId {
    let mutex = key(0, "mutex");
    txn.get(&mutex, Some((LockMode::Update, LockWait::Wait))).await.unwrap();
    txn.require_locked_row_valid(&mutex, &None);
    (1..=ranges).for_each(|range| txn.put(key(range, name), Vec::new()));
    txn.set_commit_protocol(protocol);
    txn.commit().await.unwrap().commit_id.unwrap()
}

#[tokio::test(start_paused = true)]
async fn an_early_commit_id_does_not_pass_a_holder_that_came_and_went() {
    let world = World::new(12, 1).await;
    world.write(&[(&key(0, "mutex"), ""), (&key(1, "a"), ""), (&key(2, "a"), "")]).await;
    for isolation in [Isolation::Serializable, Isolation::Snapshot, Isolation::ReadCommitted] {
        let is_ordered = async |path| {
            let options = TxnOptions { isolation, first: FirstOperation::OnlyWrite, ..TxnOptions::default() };
            let later = world.clients[0].begin(options).await.unwrap();
            let former = commit_under_lock(world.clients[0].begin(options).await.unwrap(), "former", path).await;
            commit_under_lock(later, "later", path).await > former
        };
        plant("former-holder-forgotten");
        assert!(!is_ordered((1, CommitProtocol::Auto)).await, "{isolation:?}");
        plant("");
        for path in [
            (1, CommitProtocol::Auto),
            (2, CommitProtocol::Auto),
            (2, CommitProtocol::OneRound),
            (2, CommitProtocol::ThreePhase),
        ] {
            assert!(is_ordered(path).await, "{isolation:?}, {path:?}");
        }
    }
}
