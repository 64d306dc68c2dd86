//! A change of the catalog costs what it changes, and leaves nothing behind.

use super::{answer, connect, node, run_all};
use quorate::session::Gateway;
use quorate_exec::catalog::CatalogCache;
use quorate_planner::catalog::CatalogView;
use quorate_txn::{Scan, TxnOptions};
use quorate_types::row::TableKeyPrefix;
use std::sync::Arc;
use std::time::Duration;

fn listed(catalog: &CatalogView) -> Vec<String> {
    let line = |id| {
        let named =
            catalog.descriptor(id)?.names().into_iter().map(|(it, _)| catalog.id_named(it.kind, it.parent, &it.text));
        let (names, record) = (named.collect::<Vec<_>>(), catalog.ownership_at(id));
        Some(format!("{:?} {names:?} {record:?} {:?}", catalog.descriptor(id), catalog.uses_of(id)))
    };
    let comments = catalog.comments().map(|comment| format!("{comment:?}"));
    catalog.descriptors().filter_map(|it| line(it.id())).chain(comments).collect()
}

#[tokio::test]
async fn a_catalog_that_is_updated_in_either_direction_equals_one_that_is_read_whole() {
    let node = node().await;
    let gateway = node.gateway();
    let mut session = connect(gateway.clone(), "postgres").await.unwrap();
    let filler: String = (0..20).map(|n| format!("create table filler{n} (a int);")).collect();
    let mut readers = Vec::new();
    for sql in [
        "create schema s; create table s.a (id serial primary key); create role r",
        &filler,
        "create table s.b (id int references s.a, n int default nextval('s.a_id_seq')); comment on column s.b.n is 'x'",
        "alter table s.a rename to c; alter table s.b rename to a; alter table s.c rename to b",
        "grant select on s.a, pg_authid to r; grant pg_monitor to r; comment on index s.a_pkey is 'y'",
        "truncate s.a, s.b restart identity",
        "drop schema s cascade; revoke all on pg_authid from r; drop role r",
    ] {
        run_all(&mut session, &[sql]).await;
        readers.push(gateway.client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await.unwrap());
    }
    for from in &readers {
        for to in &readers {
            let (updated, whole) = (CatalogCache::new(), CatalogCache::new());
            updated.catalog_for(from).await.unwrap();
            assert_eq!(listed(&updated.catalog_for(to).await.unwrap()), listed(&whole.catalog_for(to).await.unwrap()));
        }
    }
    drop(readers);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_plan_outlives_the_changes_of_other_tables_and_its_rights_do_not() {
    let node = node().await;
    let mut owner = connect(node.gateway(), "postgres").await.unwrap();
    let mut reader = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut owner, &["create table t (a int); create role g; create role r in role g; grant select on t to g"])
        .await;
    run_all(&mut reader, &["set role r"]).await;
    let sql = "select * from t";
    let first = reader.prepare(sql, &[]).await.unwrap();
    assert_eq!(answer(&mut reader, sql).await, "a\nSELECT 0\n");
    run_all(&mut owner, &["create table u (a int)", "create temp table t (b int)", "revoke g from r"]).await;
    assert!(Arc::ptr_eq(&first, &reader.prepare(sql, &[]).await.unwrap()));
    assert!(answer(&mut reader, sql).await.contains("42501"));
    run_all(&mut owner, &["alter table public.t add b int"]).await;
    assert!(!Arc::ptr_eq(&first, &reader.prepare(sql, &[]).await.unwrap()));
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_statement_is_prepared_for_the_past_that_its_transaction_reads() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, &["create table t (a int)"]).await;
    let past = node.gateway().client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await.unwrap();
    run_all(&mut session, &["alter table t add b int"]).await;
    assert_eq!(session.prepare("select * from t", &[]).await.unwrap().columns.as_deref().unwrap().len(), 2);
    run_all(&mut session, &[&format!("begin as of system time {}", past.read_id().0)]).await;
    assert_eq!(session.prepare("select * from t", &[]).await.unwrap().columns.as_deref().unwrap().len(), 1);
    drop(past);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_text_is_explained_by_a_gateway_that_has_not_heard_of_its_new_types() {
    let node = node().await;
    let near = node.gateway();
    let far = Arc::new(Gateway::new(near.client.clone(), near.runtime.clone(), near.cluster.clone()));
    let (mut owner, mut reader) = (connect(near, "postgres").await.unwrap(), connect(far, "postgres").await.unwrap());
    let explain = "explain select a from t where a = '1'";
    run_all(&mut reader, &["create table t (a text)", explain]).await;
    run_all(&mut owner, &["alter table t alter a type int using a::int"]).await;
    let plan = answer(&mut reader, explain).await;
    assert!(plan.contains("a = 1"), "{plan}");
    node.shutdown().await.unwrap();
}

async fn keys_of(gateway: &Gateway, table: u32) -> usize {
    let mut txn = gateway.client.begin(TxnOptions { read_only: true, ..TxnOptions::default() }).await.unwrap();
    let keys = txn.scan(Scan::all(TableKeyPrefix::table_span(table))).await.unwrap().pairs.len();
    txn.rollback().await;
    keys
}

#[tokio::test]
async fn the_rows_of_a_temporary_table_go_with_its_session() {
    let node = node().await;
    let gateway = node.gateway();
    let mut session = connect(gateway.clone(), "postgres").await.unwrap();
    let insert = "insert into t values (1), (2)";
    run_all(&mut session, &["create temp table t (a int unique)", insert, "truncate t", insert]).await;
    let table = gateway.catalog.latest().unwrap().tables().next().unwrap().id.0;
    assert_eq!(keys_of(&gateway, table).await, 4);
    drop(session);
    let dropped = async {
        while gateway.catalog.latest().unwrap().tables().next().is_some() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), dropped).await.unwrap();
    assert_eq!(keys_of(&gateway, table).await, 0);
    node.shutdown().await.unwrap();
}
