//! Statements inside each other, each with its snapshot.

use super::world::{World, key};
use crate::{Error, Isolation, LockMode, LockWait, Scan, StatementSnapshot, Transaction, TxnOptions};
use quorate_storage::Span;
use quorate_storage::mutation::assert_bug_detected;
use std::sync::Arc;

const LOCK: Option<(LockMode, LockWait)> = Some((LockMode::Update, LockWait::Wait));

async fn read_committed(world: &World) -> Transaction {
    let options = TxnOptions { isolation: Isolation::ReadCommitted, ..TxnOptions::default() };
    world.clients[0].begin(options).await.unwrap()
}

/// The values of all rows, in the order of their keys.
async fn values(txn: &mut Transaction, snapshot: Option<StatementSnapshot>) -> String {
    let page = txn.reader(snapshot).scan(Scan::all(Span::new(key(0, "a"), key(0, "z")))).await.unwrap();
    page.pairs.iter().map(|(_, value)| String::from_utf8_lossy(value)).collect()
}

#[tokio::test(start_paused = true)]
async fn an_inner_statement_catches_up_while_the_outer_one_stays() {
    let world = World::new(1, 1).await;
    world.write(&[(&key(0, "a"), "1"), (&key(0, "b"), "2")]).await;
    let mut txn = read_committed(&world).await;
    txn.put(key(0, "c"), b"3".to_vec());
    let outer = txn.snapshot();
    txn.put(key(0, "c"), b"4".to_vec());
    world.write(&[(&key(0, "b"), "5")]).await;
    assert!(!txn.needs_nested_advance());
    txn.get(&key(0, "a"), LOCK).await.unwrap();
    assert!(txn.needs_nested_advance());
    txn.advance_in_nested_statement().await.unwrap();
    assert!(!txn.needs_nested_advance());
    let inner = txn.snapshot();
    txn.delete(key(0, "a"));
    assert_eq!(values(&mut txn, Some(outer)).await, "123");
    assert_eq!(values(&mut txn, Some(inner)).await, "154");
    assert_eq!(values(&mut txn, None).await, "54");
    assert_eq!(txn.written_since(&key(0, "c"), outer), Ok(Some(1)));
    assert_eq!(txn.written_since(&key(0, "c"), inner), Ok(None));
    // The outer statement must not change a row of which it sees an old version.
    assert_eq!(txn.reader(Some(outer)).get(&key(0, "b"), LOCK).await, Err(Error::RestartStatement));
    txn.put(key(0, "b"), b"6".to_vec());
    txn.commit().await.unwrap();
}

#[test]
fn a_snapshot_that_follows_the_read_id_is_noticed() {
    assert_bug_detected("snapshot-follows-read-id", an_inner_statement_catches_up_while_the_outer_one_stays);
}

#[tokio::test(start_paused = true)]
async fn an_inner_statement_passes_only_changes_of_the_catalog_that_do_not_concern_it() {
    let world = World::new(2, 1).await;
    let (changed, other) = (vec![0x03, 1], vec![0x03, 2]);
    let mut txn = read_committed(&world).await;
    txn.depend_on_catalog_spans(&Arc::from([Span::point(&other)]));
    let mut ddl = world.begin().await;
    ddl.mark_catalog_change();
    ddl.put(changed.clone(), b"table".to_vec());
    ddl.commit().await.unwrap();
    txn.advance_in_nested_statement().await.unwrap();
    assert!(txn.has_skipped_catalog_change());
    assert_eq!(txn.check_definitions().await, Ok(()));
    txn.depend_on_catalog_spans(&Arc::from([Span::point(&changed)]));
    assert_eq!(txn.check_definitions().await, Err(Error::RestartStatement));
    txn.restart_statement().await.unwrap();
    assert!(!txn.has_skipped_catalog_change());
}
