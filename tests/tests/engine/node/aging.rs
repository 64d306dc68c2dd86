//! Nodes whose data is older than their process, and nodes that have just joined.

use crate::support::wait_until;
use quorate::Database;
use quorate::error::SqlState;
use quorate::node::{Node, NodeOptions};
use quorate_net::runtime::Runtime;
use quorate_net::{ClusterAuthority, ClusterId, Identity, codec};
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::TxnOptions;
use std::path::Path;
use std::time::Duration;

const YEAR_US: u64 = 365 * 86_400_000_000;

async fn now(db: &Database) -> String {
    db.query_one("SELECT clock_timestamp()::text", ()).await.unwrap()
}

#[tokio::test]
async fn a_time_means_the_same_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::open(directory.path()).await.unwrap();
    db.execute("CREATE TABLE t (a int PRIMARY KEY)", ()).await.unwrap();
    let mut times = Vec::new();
    for row in 0..3 {
        db.execute("INSERT INTO t VALUES ($1)", (row,)).await.unwrap();
        times.push(now(&db).await);
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    db.close().await.unwrap();
    drop(db);
    let db = Database::open(directory.path()).await.unwrap();
    for (rows, time) in (1..).zip(times) {
        let sql = format!("SELECT count(*) FROM t AS OF SYSTEM TIME '{time}'");
        assert_eq!(db.query_one::<i64>(&sql, ()).await.unwrap(), rows);
    }
}

/// Runs a node for one statement, whose first value is returned.
async fn briefly(directory: &Path, sql: &str) -> quorate::Result<String> {
    let node = Node::start(NodeOptions::directory(directory)).await.unwrap();
    let answer = node.db().query_one(sql, ()).await;
    node.shutdown().await.unwrap();
    answer
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn short_processes_collect_by_the_retention_that_the_directory_remembers() {
    let directory = tempfile::tempdir().unwrap();
    let db = Database::builder().directory(directory.path()).retention(Duration::from_secs(20)).open().await.unwrap();
    db.execute("CREATE TABLE t (a int PRIMARY KEY, b text)", ()).await.unwrap();
    db.execute("INSERT INTO t VALUES (1, 'old')", ()).await.unwrap();
    let past = format!("SELECT b FROM t AS OF SYSTEM TIME '{}'", now(&db).await);
    tokio::time::sleep(Duration::from_millis(250)).await;
    db.execute("UPDATE t SET b = 'new'", ()).await.unwrap();
    db.close().await.unwrap();
    drop(db);
    assert_eq!(briefly(directory.path(), &past).await.unwrap(), "old");
    tokio::time::sleep(Duration::from_secs(21)).await;
    // A busy machine may use up the moment of one shutdown.
    for _ in 0..20 {
        assert_eq!(briefly(directory.path(), "SELECT b FROM t").await.unwrap(), "new");
        if briefly(directory.path(), &past).await.is_err_and(|error| error.is(SqlState::SNAPSHOT_TOO_OLD)) {
            return;
        }
    }
    panic!("the old version is still there");
}

/// Gives the cluster of a lone node an authority that was made at `wall`, and returns the node's identity of that time.
async fn backdate_authority(node: &Node, wall: u64) -> Identity {
    let key = vec![CATALOG_PREFIX, 0xf0, b'c'];
    let mut txn = node.gateway().client.begin(TxnOptions::default()).await.unwrap();
    let record = txn.get(&key, None).await.unwrap().unwrap();
    let (cluster, name, _certificate, _key): ([u8; 16], String, String, String) =
        codec::decode(&record, 1 << 20).unwrap();
    let authority = ClusterAuthority::create(ClusterId(cluster), wall).unwrap();
    txn.put(key, codec::encode(&(cluster, name, authority.certificate_pem(), authority.key_pem())));
    txn.commit().await.unwrap();
    authority.issue(node.id(), wall).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn renewed_certificates_serve_restarts_and_earlier_tokens() {
    let root = tempfile::tempdir().unwrap();
    let builder = |name: &str| Node::builder(root.path().join(name));
    let identity = |name: &str| Identity::load(&root.path().join(name).join("identity")).unwrap();
    let first = builder("first").start().await.unwrap();
    let now = Runtime::real().wall_clock_micros();
    let before = backdate_authority(&first, now - 30 * YEAR_US).await;
    let token = first.create_join_token().await.unwrap();
    first.shutdown().await.unwrap();
    drop(first);
    let stored = root.path().join("first/identity");
    before.save(&stored).unwrap();

    let first = builder("first").start().await.unwrap();
    let is_renewed = |own: Identity| own.not_after() > now && own.ca_pem() != before.ca_pem();
    wait_until("new certificates", async || Identity::load(&stored).is_ok_and(is_renewed)).await;
    let after = identity("first");
    first.shutdown().await.unwrap();
    drop(first);

    let first = builder("first").start().await.unwrap();
    let second = builder("second").join(token.to_string()).start().await.unwrap();
    assert_eq!(second.cluster_version(), first.cluster_version(), "a joiner knows the version at once");
    assert_eq!(identity("second").ca_pem(), after.ca_pem());
    let shown: String = second.db().query_one("SELECT quorate.ca_certificate()", ()).await.unwrap();
    assert_eq!(shown, after.ca_pem());
    second.kill().await;
    first.kill().await;
}
