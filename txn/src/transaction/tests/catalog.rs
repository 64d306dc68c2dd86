//! Changes of the catalog beside transactions that were planned before them.

use super::world::{World, key};
use crate::{CommitProtocol, Error, Isolation, RetryReason, TxnOptions};
use bytes::Bytes;
use quorate_storage::Span;

#[tokio::test(start_paused = true)]
async fn a_catalog_change_ends_those_who_rely_on_what_it_changes_and_nobody_else() {
    let world = World::new(8, 1).await;
    let (a, b) = (key(0, "a"), key(1, "b"));
    let (changed, other) = (vec![0x03, 1], vec![0x03, 2]);
    let relying_on = |key: &[u8]| [Span::point(key)];
    let mut begun = Vec::new();
    for isolation in [Isolation::Serializable, Isolation::Snapshot, Isolation::ReadCommitted] {
        for protocol in [CommitProtocol::Auto, CommitProtocol::ThreePhase] {
            for keys in [&[a.clone()][..], &[a.clone(), b.clone()]] {
                for relied in [&changed, &other] {
                    let options = TxnOptions { isolation, ..TxnOptions::default() };
                    let mut txn = world.clients[0].begin(options).await.unwrap();
                    txn.set_commit_protocol(protocol);
                    txn.depend_on_catalog_spans(&relying_on(relied));
                    begun.push((txn, (isolation, protocol, keys.to_vec(), *relied == changed)));
                }
            }
        }
    }
    let mut ddl = world.begin().await;
    ddl.mark_catalog_change();
    ddl.put(changed.clone(), b"table".to_vec());
    let commit_id = ddl.commit().await.unwrap().commit_id.unwrap();
    for (place, (mut txn, (isolation, protocol, keys, fails))) in begun.into_iter().enumerate() {
        for key in keys {
            // Distinct keys keep the transactions from conflicting.
            txn.put([key, vec![place as u8]].concat(), b"1".to_vec());
        }
        let ended = txn.commit().await.map(|committed| committed.commit_id > Some(commit_id));
        let wanted = if fails { Err(Error::Retry(RetryReason::CatalogChanged)) } else { Ok(true) };
        assert_eq!(ended, wanted, "{isolation:?} {protocol:?}");
    }
    let mut fresh = world.begin().await;
    assert_eq!(fresh.catalog_id(), commit_id);
    fresh.put(a.clone(), b"1".to_vec());
    fresh.put(b.clone(), b"1".to_vec());
    fresh.commit().await.unwrap();
}

/// A transaction that moves to another S checks the catalog again, and so fails at once if its writes fit only the old
/// one.
#[tokio::test(start_paused = true)]
async fn a_new_snapshot_shows_the_catalog_of_then() {
    let world = World::new(8, 1).await;
    let table = vec![0x03, 1];
    let change = async |value: &str| {
        let mut ddl = world.begin().await;
        ddl.mark_catalog_change();
        ddl.put(table.clone(), value.into());
        ddl.commit().await.unwrap().commit_id.unwrap()
    };
    let options = TxnOptions { isolation: Isolation::ReadCommitted, ..TxnOptions::default() };
    let mut txn = world.clients[0].begin(options).await.unwrap();
    txn.depend_on_catalog_spans(&[Span::point(&table)]);
    let first = change("first").await;
    assert_eq!(txn.begin_catalog_reader().get(&table, None).await.unwrap(), None);
    txn.restart_statement().await.unwrap();
    assert_eq!(txn.catalog_id(), first, "nothing was written for the old one");
    assert_eq!(txn.begin_catalog_reader().get(&table, None).await.unwrap(), Some(Bytes::from_static(b"first")));
    txn.depend_on_catalog_spans(&[Span::point(&table)]);
    txn.put(key(0, "a"), b"1".to_vec());
    txn.restart_statement().await.unwrap();
    change("second").await;
    assert_eq!(txn.restart_statement().await, Err(Error::Retry(RetryReason::CatalogChanged)));
}

/// Two transactions read the same definition and change the catalog: the later one has to retry.
#[tokio::test(start_paused = true)]
async fn changes_of_the_catalog_that_rely_on_each_other_exclude_each_other() {
    let world = World::new(8, 1).await;
    let (schema, table) = (vec![0x03, 1], vec![0x03, 2]);
    let (mut drops, mut creates) = (world.begin().await, world.begin().await);
    drops.mark_catalog_change();
    drops.depend_on_catalog_spans(&[Span::point(&table)]);
    drops.delete(schema.clone());
    creates.mark_catalog_change();
    creates.depend_on_catalog_spans(&[Span::point(&schema)]);
    creates.put(table.clone(), b"table".to_vec());
    creates.commit().await.unwrap();
    assert_eq!(drops.commit().await, Err(Error::Retry(RetryReason::ReadConflict)));
}
