//! Tests of a node's budget of memory.

use crate::support::wait_until;
use quorate::node::{MemoryBudget, Node, NodeOptions};
use quorate::{Database, SqlState};
use std::collections::BTreeMap;
use std::time::Duration;

const MIB: i64 = 1 << 20;

/// The use and the share of each part.
async fn parts(db: &Database) -> BTreeMap<String, (i64, Option<i64>)> {
    let sql = "SELECT part, bytes, share_bytes FROM quorate.memory";
    let rows: Vec<(String, i64, Option<i64>)> = db.query_all(sql, ()).await.unwrap();
    rows.into_iter().map(|(part, bytes, share)| (part, (bytes, share))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn memtables_of_small_rows_and_the_log_keep_to_their_shares() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::builder().directory(directory.path()).max_memory(128 << 20).open().await.unwrap();
    db.batch("CREATE TABLE t (id int PRIMARY KEY)").await.unwrap();
    let mut most = 0;
    // Counted by their bytes alone, these rows would all fit into one memtable, which would then exceed the share.
    for part in 0..100 {
        db.execute("INSERT INTO t SELECT $1 * 500 + g FROM generate_series(0, 499) g", (part,)).await.unwrap();
        let parts = parts(&db).await;
        for (name, (bytes, share)) in &parts {
            assert!(share.is_none_or(|share| *bytes <= share), "{name}: {parts:?}");
        }
        most = most.max(parts["memtables"].0);
    }
    assert!((4 * MIB..11 * MIB).contains(&most), "{most}");
    assert_eq!(db.metrics().await.unwrap().get("quorate_memory_budget_bytes"), Some(134_217_728.0));
    db.close().await.unwrap();
}

#[tokio::test]
async fn a_limit_of_its_own_replaces_a_share() {
    let db = Database::builder().max_memory(256 << 20).txn_memory(5 << 20).open().await.unwrap();
    let parts = parts(&db).await;
    assert_eq!((parts["queries"].1, parts["transactions"].1), (Some(48 * MIB), Some(5 * MIB)));
    let refused = db.query_one::<i32>("SELECT length(repeat('x', 60 << 20))", ()).await.unwrap_err();
    assert!(refused.is(SqlState::OUT_OF_MEMORY), "{refused}");
    db.close().await.unwrap();
    let refused = Database::builder().max_memory(1 << 20).open().await.unwrap_err();
    assert_eq!(refused.message(), "a node needs at least 128 MiB of memory");
}

#[tokio::test]
async fn the_sample_of_a_table_follows_the_budget() {
    let mut shares = Vec::new();
    for budget in [128 << 20, 1 << 30] {
        let db = Database::builder().max_memory(budget).open().await.unwrap();
        db.batch("CREATE TABLE t (id int PRIMARY KEY, one int, wide text)").await.unwrap();
        db.batch("INSERT INTO t SELECT g, nullif(g, 7), repeat('x', 2000) FROM generate_series(1, 2048) g")
            .await
            .unwrap();
        db.batch("ANALYZE t").await.unwrap();
        let sql = "SELECT null_frac::float8 FROM pg_stats WHERE tablename = 't' AND attname = 'one'";
        shares.push(db.query_one::<f64>(sql, ()).await.unwrap());
        db.close().await.unwrap();
    }
    // Only a sample of all rows shows the share of the one NULL exactly.
    assert!(shares[0] != shares[1] && shares[1] == 1.0 / 2048.0, "{shares:?}");
}

/// Reads the metrics, since a query would add a plan of its own.
async fn plan_bytes(db: &Database) -> f64 {
    let metrics = db.metrics().await.unwrap().to_string();
    metrics
        .lines()
        .find_map(|line| line.strip_prefix("quorate_memory_bytes{part=\"plans\"} "))
        .unwrap()
        .parse()
        .unwrap()
}

#[tokio::test]
async fn the_plans_of_dropped_tables_are_forgotten() {
    let db = Database::in_memory().await.unwrap();
    db.batch("CREATE TABLE kept (a int); CREATE TABLE dropped (a int)").await.unwrap();
    db.execute("SELECT a FROM kept", ()).await.unwrap();
    let kept = plan_bytes(&db).await;
    db.execute("SELECT a FROM dropped", ()).await.unwrap();
    assert!(plan_bytes(&db).await > kept);
    db.batch("DROP TABLE dropped").await.unwrap();
    db.execute("SELECT a FROM kept", ()).await.unwrap();
    // The node looks at its plans every five seconds.
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(5)).await;
    tokio::time::resume();
    wait_until("only the plan of the kept table", async || plan_bytes(&db).await == kept).await;
    db.close().await.unwrap();
}

#[tokio::test]
async fn the_shares_of_any_budget_fit_into_it() {
    for total in [MemoryBudget::LEAST, 256 << 20, 1_000 << 20, 1 << 40, u64::MAX] {
        let budget = MemoryBudget::of(total);
        assert!(!budget.is_overdrawn(), "{budget:?}");
        assert!(budget.with(Some(total), None, None).is_overdrawn());
        Node::start_within(NodeOptions::memory(), budget).await.unwrap().shutdown().await.unwrap();
    }
    assert!(Node::start_within(NodeOptions::memory(), MemoryBudget::of(MemoryBudget::LEAST - 1)).await.is_err());
}
