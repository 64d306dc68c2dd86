//! The space of dropped tables and indexes is freed after the retention, and that of held history before the disk is full.

use quorate::node::{Node, NodeOptions};
use quorate::{Database, SqlState};
use quorate_planner::catalog::{SchemaId, Table, TableGroup};
use quorate_txn::Client;
use quorate_types::row::TableKeyPrefix;
use std::time::Duration;

/// The number of indexes of a table of which the engine holds keys.
fn stored(client: &Client, table: u32) -> usize {
    let (mut rest, mut count) = (TableKeyPrefix::table_span(table), 0);
    while let Some(key) = client.participants().first_key(&rest).unwrap() {
        rest.start = TableKeyPrefix::span(table, TableKeyPrefix::parse(&key).unwrap().1).end;
        count += 1;
    }
    count
}

async fn make(db: &Database, name: &str) -> u32 {
    let sql = format!("CREATE TABLE {name} (a int PRIMARY KEY, b int UNIQUE); INSERT INTO {name} VALUES (1, 1)");
    db.batch(&sql).await.unwrap();
    db.query_one(format!("SELECT '{name}'::regclass::int8"), ()).await.unwrap()
}

/// Runs rounds until the tables have so many indexes.
async fn until(client: &Client, tables: [u32; 3], indexes: [usize; 3]) {
    for _ in 0..600 {
        // The node's own next round may be a quarter of an hour away. One that meets a conflict is repeated.
        if client.retain_times_for_holds().await.is_ok() {
            drop(Box::pin(quorate_exec::space::free_space(client)).await);
        }
        if tables.map(|table| stored(client, table)) == indexes {
            return;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(tables.map(|table| stored(client, table)), indexes);
}

#[tokio::test]
async fn only_the_cursors_behind_the_retention_give_way() {
    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let (db, client) = (node.db(), node.gateway().client.clone());
    db.create_cursor("slow").await.unwrap();
    make(&db, "t").await;
    node.retain(Some(Duration::from_secs(1)));
    while client.limiting_holds().await.unwrap().is_empty() {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    db.create_cursor("quick").await.unwrap();
    client.advance_horizon_past_holds().await.unwrap();
    let warned: String = db.query_one("SELECT message FROM quorate.warnings WHERE kind = 'cursor'", ()).await.unwrap();
    assert!(warned.starts_with("cursor \"slow\" has lost its history"), "{warned}");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_group_loses_only_the_indexes_that_no_table_has() {
    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let (db, client) = (node.db(), node.gateway().client.clone());
    db.batch("CREATE SCHEMA s").await.unwrap();
    for name in ["kept", "emptied", "dropped"] {
        let table = format!("CREATE TABLE s.{name} (a int PRIMARY KEY, b int UNIQUE)");
        db.batch(&format!("SET group_by_schema = on; {table}; INSERT INTO s.{name} VALUES (1, 1)")).await.unwrap();
    }
    let schema: u32 = db.query_one("SELECT 's'::regnamespace::int8", ()).await.unwrap();
    let group = Some(TableGroup::of_schema(SchemaId(schema)));
    let storage = [Table { group, ..Table::default() }.storage_id(); 3];
    db.batch("TRUNCATE s.emptied; DROP TABLE s.dropped").await.unwrap();
    until(&client, storage, [6; 3]).await;
    node.retain(Some(Duration::from_millis(200)));
    until(&client, storage, [2; 3]).await;
    assert_eq!(db.query_one::<i32>("SELECT a FROM s.kept WHERE b = 1", ()).await.unwrap(), 1);
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn dropped_indexes_are_freed_after_the_retention_unless_a_cursor_holds_them() {
    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let (db, client) = (node.db(), node.gateway().client.clone());
    let tables = [make(&db, "early").await, make(&db, "rewritten").await, make(&db, "held").await];
    db.batch("DROP TABLE early").await.unwrap();
    db.batch("ALTER TABLE rewritten ALTER b TYPE text").await.unwrap();
    db.create_cursor("c").await.unwrap();
    db.batch("DROP TABLE held").await.unwrap();
    until(&client, tables, [2, 4, 2]).await;
    node.retain(Some(Duration::from_millis(200)));
    until(&client, tables, [0, 2, 2]).await;
    assert!(db.batch("UNDROP TABLE early").await.unwrap_err().is(SqlState::UNDEFINED_TABLE));
    db.batch("UNDROP TABLE held").await.unwrap();
    assert_eq!(db.query_one::<i32>("SELECT a FROM held WHERE b = 1", ()).await.unwrap(), 1);
    db.batch("TRUNCATE held").await.unwrap();
    db.drop_cursor("c").await.unwrap();
    until(&client, tables, [0, 2, 0]).await;
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn the_rows_of_a_large_temporary_table_are_freed_like_any_others() {
    let node = Node::start(NodeOptions::memory()).await.unwrap();
    let client = node.gateway().client.clone();
    let session = node.db().session().await.unwrap();
    session.batch("CREATE TEMP TABLE batch AS SELECT generate_series(1, 200)").await.unwrap();
    let table: u32 = session.query_one("SELECT 'batch'::regclass::int8", ()).await.unwrap();
    session.batch("DROP TABLE batch").await.unwrap();
    // The drop has deleted no row.
    let mut txn = client.begin(quorate_txn::TxnOptions::default()).await.unwrap();
    assert_eq!(txn.scan(quorate_txn::Scan::all(TableKeyPrefix::table_span(table))).await.unwrap().pairs.len(), 200);
    drop(txn);
    node.retain(Some(Duration::from_millis(200)));
    until(&client, [table; 3], [0; 3]).await;
    drop(session);
    node.shutdown().await.unwrap();
}
