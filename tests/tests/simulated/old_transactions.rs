//! Transactions that are older than the retention: they are listed, outlast a cut, and give way to a full disk.

use super::stopped::{database, isolate};
use quorate::{Database, Session, SqlState};
use quorate_storage::mutation::assert_bug_detected;
use quorate_tests::simulation::{RunPlan, World};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

const READ: &str = "SELECT n FROM t WHERE id = 1";
const WARNINGS: &str = "SELECT message FROM quorate.warnings WHERE kind = 'transaction'";

/// Three nodes with a retention of 20 seconds, of which the first leads all ranges.
async fn cluster() -> (Arc<World>, Database) {
    let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
    let db = database(&world, 0);
    db.batch("SELECT quorate.set_cluster_setting('retention', '20s')").await.unwrap();
    db.batch("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)").await.unwrap();
    (world, db)
}

/// Replaces a row every second.
async fn churn(db: &Database, seconds: u64) {
    for _ in 0..seconds {
        db.batch("UPDATE t SET n = n + 1 WHERE id = 1").await.unwrap();
        sleep(Duration::from_secs(1)).await;
    }
}

async fn session_after(world: &World, at: usize, sql: &str) -> Session {
    let session = database(world, at).session().await.unwrap();
    session.batch(sql).await.unwrap();
    session
}

/// Begins a snapshot on the second node without reading the row, and returns its ID.
async fn long_read(world: &World) -> (Session, i64) {
    let session = session_after(world, 1, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    let xmin = "SELECT backend_xmin::text::int8 FROM pg_stat_activity WHERE pid = pg_backend_pid()";
    let id = session.query_one(xmin, ()).await.unwrap();
    (session, id)
}

async fn is_collected(db: &Database, id: i64) -> bool {
    let read = db.batch(&format!("SELECT n FROM t AS OF SYSTEM TIME {id}")).await;
    read.inspect_err(|error| assert!(error.is(SqlState::SNAPSHOT_TOO_OLD), "{error}")).is_err()
}

async fn holds(db: &Database, columns: &str) -> Vec<String> {
    db.query_all(format!("SELECT concat_ws(' ', {columns}) FROM quorate.holds ORDER BY 1"), ()).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn old_transactions_are_listed_with_their_owners() {
    let (world, db) = cluster().await;
    db.batch("CREATE ROLE visitor").await.unwrap();
    let begin =
        |name: &str, level: &str| format!("SET application_name = {name}; COMMIT; BEGIN ISOLATION LEVEL {level}");
    let idle = session_after(&world, 1, &format!("{}; SELECT 1", begin("idle", "READ COMMITTED"))).await;
    let _marked = session_after(&world, 2, &format!("{}; SAVEPOINT s", begin("marked", "SERIALIZABLE"))).await;
    let held = session_after(&world, 1, "BEGIN; DECLARE c CURSOR WITH HOLD FOR TABLE t; COMMIT").await;
    let exporter = session_after(&world, 1, &begin("exporter", "REPEATABLE READ")).await;
    let snapshot: String = exporter.query_one("SELECT pg_export_snapshot()", ()).await.unwrap();
    let import = format!("{}; SET TRANSACTION SNAPSHOT '{snapshot}'", begin("importer", "REPEATABLE READ"));
    let _importer = session_after(&world, 2, &import).await;
    exporter.batch("COMMIT").await.unwrap();
    session_after(&world, 2, "BEGIN; UPDATE t SET n = 1 WHERE id = 2; PREPARE TRANSACTION 'p'").await;

    churn(&db, 5).await;
    assert_eq!(holds(&db, "kind").await, [""; 0], "none is older than the retention");
    churn(&db, 30).await;
    assert_eq!(
        holds(&db, "kind, name, state, node_id, user_name, database, time < now() - interval '30s'").await,
        [
            "prepared transaction p active root postgres t",
            "transaction idle active 2 root postgres t",
            "transaction importer active 3 root postgres t",
            "transaction marked active 3 root postgres t",
        ]
    );
    let matching = "SELECT count(*) FROM quorate.holds JOIN pg_stat_activity USING (pid) \
                    WHERE backend_xmin::text::int8 = commit_id";
    assert_eq!(db.query_one::<i64>(matching, ()).await.unwrap(), 3);
    let pid: i32 = idle.query_one("SELECT pg_backend_pid()", ()).await.unwrap();
    let owner = format!("session {pid} (role \"root\", database \"postgres\", node 2)");
    let warnings: Vec<String> = db.query_all(WARNINGS, ()).await.unwrap();
    assert!(warnings.iter().any(|warning| warning.contains(&owner)), "{warnings:?}");

    // Through a view, a role without pg_read_all_stats learns who it is, but not since when.
    db.batch("CREATE VIEW shown AS TABLE quorate.holds; GRANT SELECT ON shown TO visitor").await.unwrap();
    let visitor = session_after(&world, 0, "SET ROLE visitor").await;
    let shown = "SELECT count(pid), count(time) FROM shown WHERE kind = 'transaction'";
    assert_eq!(visitor.query_one::<(i64, i64)>(shown, ()).await.unwrap(), (3, 0));
    held.batch("MOVE ALL IN c").await.unwrap();
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn old_transactions_give_way_to_the_disk_of_another_node() {
    const LEVELS: [&str; 3] = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"];
    let (world, db) = cluster().await;
    let (_reader, id) = long_read(&world).await;
    let mut old = Vec::new();
    for (level, next) in LEVELS.iter().flat_map(|level| [READ, "COMMIT"].map(|next| (level, next))) {
        let begin = format!("BEGIN ISOLATION LEVEL {level}; {READ}; INSERT INTO t VALUES ({}, 0)", 10 + old.len());
        old.push((session_after(&world, 1, &begin).await, next));
    }
    churn(&db, 40).await;
    assert!(!is_collected(&db, id).await);

    let young = session_after(&world, 1, "BEGIN; UPDATE t SET n = 1 WHERE id = 3").await;
    world.disk(2).limit(40 << 20, 3 << 20);
    churn(&db, 12).await;
    young.batch("COMMIT").await.unwrap();
    assert!(is_collected(&db, id).await);
    assert_eq!(holds(&db, "state").await, ["lost"; 7]);
    assert_eq!(db.query_all::<String>(WARNINGS, ()).await.unwrap(), [""; 0]);

    world.disk(2).enlarge();
    churn(&db, 3).await;
    for (session, next) in old {
        let error = session.batch(next).await.unwrap_err();
        assert!(error.is(SqlState::SNAPSHOT_TOO_OLD), "{next}: {error}");
        assert!(error.hint().unwrap().contains("a disk is almost full"), "{next}");
        session.batch(&format!("ROLLBACK; {READ}")).await.unwrap();
    }
    assert_eq!(db.query_one::<i64>("SELECT count(*) FROM t", ()).await.unwrap(), 3);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_long_read_outlasts_a_cut_of_its_gateway() {
    let (world, db) = cluster().await;
    let (reader, _) = long_read(&world).await;
    let _locker = session_after(&world, 1, "BEGIN; UPDATE t SET n = 1 WHERE id = 2").await;
    churn(&db, 30).await;
    isolate(&world, 1);
    db.batch("SET LOCAL lock_timeout = '5s'; UPDATE t SET n = 2 WHERE id = 2").await.unwrap();
    churn(&db, 30).await;
    let listed = holds(&db, "kind, node_id, state").await;
    world.network().heal();
    assert_eq!(reader.query_one::<i32>(READ, ()).await.unwrap(), 0);
    assert_eq!(listed, ["transaction 2 unreachable"]);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn the_end_of_a_long_read_reaches_every_node() {
    let (world, db) = cluster().await;
    let (reader, id) = long_read(&world).await;
    churn(&db, 30).await;
    isolate(&world, 1);
    reader.batch("ROLLBACK").await.unwrap();
    churn(&db, 15).await;
    assert!(!is_collected(&db, id).await);
    world.network().heal();
    churn(&db, 15).await;
    assert!(is_collected(&db, id).await);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_gateway_keeps_history_until_it_restarts_or_is_dead_or_a_disk_is_short() {
    for end in ["restart", "death", "disk"] {
        let (world, db) = cluster().await;
        let (_reader, id) = long_read(&world).await;
        churn(&db, 25).await;
        world.crash(1).await;
        churn(&db, 15).await;
        assert!(!is_collected(&db, id).await, "{end}");
        match end {
            "restart" => world.start(1).await.unwrap(),
            "death" => db.batch("SELECT quorate.set_cluster_setting('dead_node_timeout', '20s')").await.unwrap(),
            _ => world.disk(2).limit(40 << 20, 3 << 20),
        }
        churn(&db, 15).await;
        assert!(is_collected(&db, id).await, "{end}");
        world.end().await;
    }
}

#[test]
fn planted_bugs_are_noticed() {
    assert_bug_detected("silent-reads-forgotten", a_long_read_outlasts_a_cut_of_its_gateway);
    assert_bug_detected("read-end-unannounced", the_end_of_a_long_read_reaches_every_node);
}
