//! Scenes, step by step: transactions beside faults, and clusters that grow, shrink and change their version.

use quorate::{Database, Error, Result, Transaction};
use quorate_storage::version::{NEWEST_VERSION, OLDEST_VERSION};
use quorate_tests::simulation::{RunPlan, World};
use std::time::Duration;

/// A simulated node has the smallest budget of memory.
#[test]
fn ranges_share_one_budget_and_free_it_when_idle() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 1, 0, &[])).await.unwrap();
        let db = world.running(0).unwrap().0.db();
        db.batch("CREATE TABLE t (a text PRIMARY KEY, n int)").await.unwrap();
        let used = async || -> (i64, i64) {
            let sql = "SELECT bytes, share_bytes FROM quorate.memory WHERE part = 'ranges'";
            db.query_all(sql, ()).await.unwrap()[0]
        };
        let old = db.begin().await.unwrap();
        assert_eq!(old.query_one::<i64>("SELECT count(*) FROM t WHERE a LIKE '0%'", ()).await.unwrap(), 0);
        let mut most = 0;
        for range in 0..8 {
            db.batch(&format!("ALTER TABLE t SPLIT AT VALUES ('{}')", range + 1)).await.unwrap();
            for part in 0..5 {
                let sql = "INSERT INTO t SELECT $1::int || repeat('x', 1000) || $2::int * 200 + g FROM generate_series(0, 199) g";
                db.execute(sql, (range, part)).await.unwrap();
            }
            tokio::time::sleep(Duration::from_secs(2)).await;
            let (bytes, share) = used().await;
            assert!(bytes <= share, "{bytes} of {share} bytes");
            most = most.max(bytes);
        }
        assert!(most > 3 << 20, "{most}");
        tokio::time::sleep(Duration::from_secs(60)).await;
        assert!(used().await.0 < 64 << 10, "{:?}", used().await);
        // The writes that the ranges have forgotten still conflict with an earlier read.
        let late = async {
            old.execute("INSERT INTO t VALUES ('z')", ()).await?;
            old.commit().await
        };
        assert!(late.await.unwrap_err().is_retryable());
        world.end().await;
    });
}

#[test]
fn a_table_is_analyzed_once_a_minute_while_it_is_loaded_and_soon_after() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 1, 0, &[])).await.unwrap();
        let db = world.running(0).unwrap().0.db();
        db.batch("CREATE TABLE t (a int)").await.unwrap();
        let analyzed = async || -> (i64, i64) {
            let sql = "SELECT autoanalyze_count, n_mod_since_analyze FROM pg_stat_user_tables WHERE relname = 't'";
            db.query_one(sql, ()).await.unwrap()
        };
        db.batch("INSERT INTO t SELECT generate_series(1, 5000)").await.unwrap();
        for _ in 0..45 {
            db.batch("INSERT INTO t SELECT generate_series(1, 500)").await.unwrap();
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
        assert_eq!(analyzed().await.0, 2);
        tokio::time::sleep(Duration::from_secs(10)).await;
        assert_eq!(analyzed().await, (3, 0));
        world.end().await;
    });
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn tables_that_all_nodes_keep_updating_are_analyzed_about_once_a_minute() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let db = |at| world.running(at).unwrap().0.db();
        let tables = "CREATE TABLE t (a int, b int) PARTITION BY LIST (a); CREATE TABLE p PARTITION OF t DEFAULT; \
            INSERT INTO t SELECT n % 3, 0 FROM generate_series(1, 750) n; CREATE TABLE queue (a int); ANALYZE t, queue";
        db(0).batch(tables).await.unwrap();
        for at in (0..3).cycle().take(120) {
            db(at).batch(&format!("UPDATE t SET b = b + 1 WHERE a = {at}")).await.unwrap();
            db(0).batch("INSERT INTO queue SELECT generate_series(1, 50); DELETE FROM queue").await.unwrap();
            tokio::time::sleep(Duration::from_millis(700)).await;
        }
        let sql = "SELECT sum(autoanalyze_count)::int8 FROM pg_stat_user_tables WHERE relname IN ('t', 'p', 'queue')";
        let (analyses,): (i64,) = db(0).query_one(sql, ()).await.unwrap();
        assert!((2..=6).contains(&analyses), "{analyses}");
        world.end().await;
    });
}

/// Node 1 leads, and is cut off while it commits `b = 1`; the others set `b = 5`. Returns the result of `waits`, which
/// is next in line for the same row on node 1.
pub(super) fn beside_a_commit_that_never_is<W>(waits: impl FnOnce(Database) -> W) -> Result<String>
where
    W: Future<Output = Result<String>> + Send + 'static,
{
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let db = world.running(0).unwrap().0.db();
        db.execute("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)", ()).await.unwrap();
        db.execute("INSERT INTO t VALUES (1, 0)", ()).await.unwrap();
        let sql = "SELECT count(*) FROM quorate.ranges WHERE lease_holder = 1";
        assert_eq!(db.query_one::<i64>(sql, ()).await.unwrap(), 4, "node 1 leads everything");
        let lost = db.begin().await.unwrap();
        lost.execute("UPDATE t SET b = 1 WHERE a = 1", ()).await.unwrap();
        let waits = tokio::spawn(waits(db.clone()));
        tokio::time::sleep(Duration::from_millis(100)).await;
        let cut = |on| {
            for (from, to) in [(1, 2), (1, 3), (2, 1), (3, 1)] {
                world.network().set(from, to, |weather| weather.cut = on);
            }
        };
        cut(true);
        let commit = tokio::spawn(lost.commit());
        let others = world.running(1).unwrap().0.db();
        others.execute("UPDATE t SET b = 5 WHERE a = 1", ()).await.unwrap();
        cut(false);
        assert!(commit.await.unwrap().is_err());
        let ended = waits.await.unwrap();
        world.end().await;
        ended
    })
}

#[test]
fn a_closure_tells_nothing_that_was_never_committed() {
    let told = beside_a_commit_that_never_is(async |db| {
        let look = async |tx: &Transaction| {
            let b: i32 = tx.query_one("SELECT b FROM t WHERE a = 1 FOR UPDATE", ()).await?;
            Err::<(), _>(Error::user(std::io::Error::other(format!("b is {b}"))))
        };
        Ok(db.transaction(look).await.unwrap_err().to_string())
    });
    assert_eq!(told.unwrap(), "b is 5");
}

#[test]
fn a_closure_tells_nothing_that_was_never_committed_after_its_attempt_is_given_up() {
    let told = beside_a_commit_that_never_is(async |db| {
        let look = async |tx: &Transaction| {
            let b: i32 = tx.query_one("SELECT b FROM t WHERE a = 1 FOR UPDATE", ()).await?;
            tx.batch("no statement").await.unwrap_err();
            Err::<(), _>(Error::user(std::io::Error::other(format!("b is {b}"))))
        };
        Ok(db.transaction(look).await.unwrap_err().to_string())
    });
    assert_eq!(told.unwrap(), "b is 5");
}

#[test]
fn an_error_of_the_application_tells_nothing_that_was_never_committed() {
    let told = beside_a_commit_that_never_is(async |db| {
        let refused = db.try_transaction(async |tx| -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
            let b: i32 = tx.query_one("SELECT b FROM t WHERE a = 1 FOR UPDATE", ()).await?;
            Err(format!("b is {b}").into())
        });
        Ok(refused.await.unwrap_err().to_string())
    });
    assert_eq!(told.unwrap(), "b is 5");
}

#[test]
fn a_statement_fails_with_nothing_that_was_never_committed() {
    let ended = beside_a_commit_that_never_is(async |db| {
        db.execute("UPDATE t SET b = 12 / (b - 1) WHERE a = 1", ()).await?;
        db.query_one::<i32>("SELECT b FROM t WHERE a = 1", ()).await.map(|b| format!("b is {b}"))
    });
    assert_eq!(ended.unwrap(), "b is 3");
}

/// Random schedules seldom let `DROP INDEX` wait for another change of its table.
#[test]
fn a_change_of_a_table_keeps_the_one_that_it_waited_for() {
    let column_returns = |bug| {
        quorate_storage::mutation::plant(bug);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let world = World::form(&RunPlan::of(1, "schema", 3, 0, &[])).await.unwrap();
            let db = world.running(0).unwrap().0.db();
            db.batch("CREATE TABLE t (a INT PRIMARY KEY, b INT, c INT); CREATE INDEX i ON t (b)").await.unwrap();
            let first = db.begin().await.unwrap();
            first.execute("ALTER TABLE t DROP COLUMN c", ()).await.unwrap();
            let commit = async {
                tokio::time::sleep(Duration::from_millis(100)).await;
                first.commit().await
            };
            tokio::try_join!(db.execute("DROP INDEX i", ()), commit).unwrap();
            let returns = db.execute("SELECT c FROM t", ()).await.is_ok();
            world.end().await;
            returns
        })
    };
    assert_eq!(["descriptor-unrelied", ""].map(column_returns), [true, false]);
}

/// No workload writes more keys than a read set holds. Keys that ascend are found free by the batch, others one by one.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_load_conflicts_with_writers_of_its_keys_only() {
    let commits = |bug, [load, then, other]: [&str; 3]| {
        quorate_storage::mutation::plant(bug);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let world = World::form(&RunPlan::of(1, "large", 3, 0, &[])).await.unwrap();
            let db = |at: usize| world.running(at).unwrap().0.db();
            db(0).batch("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (-1), (20001)").await.unwrap();
            let first = db(0).begin().await.unwrap();
            for sql in ["SAVEPOINT early", load, then, "INSERT INTO t VALUES (-2)"] {
                first.execute(sql, ()).await.unwrap();
            }
            db(1).execute(&format!("INSERT INTO t VALUES ({other})"), ()).await.unwrap();
            let committed = first.commit().await;
            world.end().await;
            committed.map_err(|error| assert!(error.is_retryable(), "{error}")).is_ok()
        })
    };
    let load = |id| format!("INSERT INTO t SELECT {id} FROM generate_series(1, 20000) i");
    let (ascending, scattered) = (load("2 * i"), load("2 * (i * 7919 % 20011)"));
    // Keys of the last batch, and one of the first that the read set has no room for in the end.
    for (load, taken) in [(&ascending, "39000"), (&scattered, "25892"), (&scattered, "15838")] {
        let scene = [load, "SAVEPOINT late", taken];
        assert_eq!(["overwritten-unguarded", ""].map(|bug| commits(bug, scene)), [true, false], "{taken}");
    }
    assert!([&ascending, &scattered].iter().all(|load| commits("", [load, "SAVEPOINT late", "39001"])));
    let scene = [&ascending, "ROLLBACK TO early", "39000"];
    assert_eq!(["overwritten-undone", ""].map(|bug| commits(bug, scene)), [true, false]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_leader_follows_its_caller_only_after_a_transaction_with_many_locks() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let db = |at: usize| world.running(at).unwrap().0.db();
        db(0).execute("CREATE TABLE t (id TEXT PRIMARY KEY, n INT)", ()).await.unwrap();
        let rows = "INSERT INTO t SELECT repeat('k', 10000 * least(i, 1)) || i, 0 FROM generate_series(0, 150) i";
        db(0).execute(rows, ()).await.unwrap();
        let leader = async || -> i64 {
            db(0).query_one("SELECT lease_holder FROM quorate.ranges ORDER BY range_id DESC LIMIT 1", ()).await.unwrap()
        };
        let first = leader().await;
        let caller = db(usize::try_from(first).unwrap() % 3);
        let calls = async || {
            for _ in 0..1_500 {
                caller.execute("UPDATE t SET n = n + 1 WHERE id = '0'", ()).await.unwrap();
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let large = db(0).begin().await.unwrap();
        assert_eq!(large.execute("UPDATE t SET n = 1 WHERE id > '0'", ()).await.unwrap(), 150);
        calls().await;
        large.commit().await.unwrap();
        calls().await;
        assert_eq!(leader().await, first % 3 + 1);
        world.end().await;
    });
}

/// The version rises once the last node knows it, while a client goes on; a node that missed it learns of it; and an older release
/// that comes back is refused.
#[test]
fn a_cluster_comes_to_a_new_version_node_by_node() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form_of(&RunPlan::of(1, "counter", 3, 0, &[]), OLDEST_VERSION).await.unwrap();
        let db = |at: usize| world.running(at).unwrap().0.db();
        db(0).execute("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)", ()).await.unwrap();
        db(0).execute("INSERT INTO t VALUES (1, 0)", ()).await.unwrap();
        let versions = || [0, 1, 2].map(|at| world.running(at).unwrap().0.cluster_version());
        for at in 0..3 {
            tokio::time::sleep(Duration::from_secs(10)).await;
            assert_eq!(versions(), [OLDEST_VERSION; 3], "{at} nodes know the new version");
            world.replace(at, NEWEST_VERSION).await.unwrap();
            db((at + 1) % 3).execute("UPDATE t SET b = b + 1", ()).await.unwrap();
        }
        tokio::time::sleep(Duration::from_secs(10)).await;
        assert_eq!(versions(), [NEWEST_VERSION; 3]);
        assert_eq!(db(1).query_one::<i32>("SELECT b FROM t", ()).await.unwrap(), 3);
        let shown: i64 = db(1)
            .query_one(&format!("SELECT count(*) FROM quorate.nodes WHERE max_cluster_version = {NEWEST_VERSION}"), ())
            .await
            .unwrap();
        assert_eq!(shown, 3);
        world.replace(2, NEWEST_VERSION).await.unwrap();
        assert_eq!(versions(), [NEWEST_VERSION; 3], "it is noted");
        world.end().await;
    });
}

/// Row `n` is locked at the level `n % 3`. Splits and planned hand-overs leave every lock where it was; a rival takes it
/// after a crash, and its holder learns that at COMMIT.
#[test]
fn a_lock_outlives_hand_overs_and_splits_and_who_loses_it_cannot_commit() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let db = |at: usize| world.running(at).unwrap().0.db();
        db(1).execute("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)", ()).await.unwrap();
        db(1).execute("INSERT INTO t SELECT n, 0 FROM generate_series(1, 6) AS n", ()).await.unwrap();
        let lock = async |row: usize| {
            let tx = db(1).begin().await.unwrap();
            let level = ["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"][row % 3];
            tx.execute(&format!("SET TRANSACTION ISOLATION LEVEL {level}"), ()).await.unwrap();
            tx.query_one::<i32>(&format!("SELECT b FROM t WHERE a = {row} FOR UPDATE"), ()).await.unwrap();
            tx
        };
        let try_lock = async |row: usize, mode: &str| {
            let sql = format!("SELECT b FROM t WHERE a = {row} FOR {mode} NOWAIT");
            db(0).query_one::<i32>(&sql, ()).await.map_err(|error| error.to_string())
        };
        let leader = async || {
            let sql = "SELECT coalesce(lease_holder, 0) FROM quorate.ranges WHERE range_id = 4";
            db(1).query_one::<i64>(sql, ()).await.unwrap()
        };
        let mut held = Vec::new();
        for row in 1..=6 {
            held.push(lock(row).await);
        }
        db(1).execute("ALTER TABLE t SPLIT AT VALUES (4)", ()).await.unwrap();
        world.running(0).unwrap().0.hand_over(4, 3).await;
        while leader().await != 3 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        for row in 1..=6 {
            let busy = try_lock(row, "UPDATE").await.unwrap_err();
            assert!(busy.contains("could not obtain lock on row"), "row {row}: {busy}");
        }
        for tx in held {
            tx.commit().await.unwrap();
        }

        let mut lost = Vec::new();
        for row in 1..=3 {
            lost.push(lock(row).await);
        }
        assert_eq!(leader().await, 3);
        world.crash(2).await;
        for row in 1..=3 {
            assert_eq!(try_lock(row, "UPDATE").await, Ok(0));
        }
        for tx in lost {
            let error = tx.commit().await.unwrap_err().to_string();
            assert!(error.contains("40001: could not serialize access because a lock was lost"), "{error}");
        }

        // Locks taken since a savepoint are released, and a KEY SHARE lock lets others change the other columns.
        let tx = db(1).begin().await.unwrap();
        tx.query_one::<i32>("SELECT b FROM t WHERE a = 5 FOR KEY SHARE", ()).await.unwrap();
        tx.execute("SAVEPOINT s", ()).await.unwrap();
        tx.query_one::<i32>("SELECT b FROM t WHERE a = 5 FOR UPDATE", ()).await.unwrap();
        assert!(try_lock(5, "KEY SHARE").await.is_err());
        tx.execute("ROLLBACK TO s", ()).await.unwrap();
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert_eq!(try_lock(5, "NO KEY UPDATE").await, Ok(0));
        assert!(try_lock(5, "UPDATE").await.is_err());
        tx.rollback().await.unwrap();
        world.end().await;
    });
}

/// Waits until a query over the cluster returns 0, while a client writes.
async fn until_none(db: &Database, sql: &str) {
    for _ in 0..300 {
        db.execute("UPDATE t SET b = b + 1", ()).await.unwrap();
        if db.query_one::<i64>(sql, ()).await.unwrap() == 0 {
            return;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    panic!("after a minute, not 0: {sql}");
}

/// One node leaves and is removed, another dies and is replaced; when that comes back, it holds only what it is given anew.
#[test]
fn nodes_leave_and_are_replaced_while_a_client_writes() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 5, 0, &[])).await.unwrap();
        let db = world.running(0).unwrap().0.db();
        db.execute("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)", ()).await.unwrap();
        db.execute("INSERT INTO t VALUES (1, 0)", ()).await.unwrap();
        let call = async |call: &str| {
            let done = db.execute(&format!("SELECT quorate.{call}"), ()).await;
            done.map(drop).map_err(|error| error.to_string())
        };
        let fails = async |sql: &str, why: &str| {
            let error = call(sql).await.expect_err(sql);
            assert!(error.contains(why), "{sql}: {error}");
        };
        fails("decommission_node(9)", "node 9 is no member of the cluster").await;
        let held: i64 = db.query_one("SELECT max(node_id) FROM quorate.nodes WHERE ranges > 0", ()).await.unwrap();
        fails(&format!("remove_node({held})"), "runs, and has").await;
        call(&format!("decommission_node({held})")).await.unwrap();
        until_none(&db, &format!("SELECT ranges FROM quorate.nodes WHERE node_id = {held}")).await;
        call(&format!("remove_node({held})")).await.unwrap();
        assert_eq!(db.query_one::<i64>("SELECT count(*) FROM quorate.nodes", ()).await.unwrap(), 4);

        let lost: i64 = db.query_one("SELECT max(node_id) FROM quorate.nodes WHERE ranges > 0", ()).await.unwrap();
        let at = usize::try_from(lost).unwrap() - 1;
        world.replace_after(Duration::from_secs(5));
        world.crash(at).await;
        until_none(&db, &format!("SELECT count(*) FROM quorate.ranges WHERE {lost} = ANY(replicas)")).await;
        let standing: String =
            db.query_one(&format!("SELECT standing FROM quorate.nodes WHERE node_id = {lost}"), ()).await.unwrap();
        assert_eq!(standing, "dead");
        let few = "SELECT count(*) FROM quorate.ranges WHERE cardinality(replicas) <> 3 OR cardinality(learners) > 0";
        until_none(&db, few).await;
        fails("decommission_node(2)", "node 2 cannot leave: its replicas would have no place").await;
        world.start(at).await.unwrap();
        let back = world.running(at).unwrap().0;
        for _ in 0..600 {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        let share: i64 =
            db.query_one(&format!("SELECT ranges FROM quorate.nodes WHERE node_id = {lost}"), ()).await.unwrap();
        assert_eq!((back.store().all_views().len(), share), (1, 1), "only the user range moves for balance");
        world.end().await;
    });
}

/// From one node to five and a factor of five, with a table that outgrows its range on the way.
#[test]
fn a_cluster_grows_splits_balances_and_drains() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 2, 0, &[])).await.unwrap();
        let first = world.running(0).unwrap().0;
        let db = first.db();
        let run = async |sql: &str| db.execute(sql, ()).await.unwrap();
        let join = async || world.grow_to(first.enrol().await.unwrap()).await;
        run("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)").await;
        run("INSERT INTO t VALUES (1, 0)").await;
        until_none(&db, "SELECT count(*) FROM quorate.ranges WHERE replicas <> '{1}' OR learners <> '{2}'").await;
        let refused = db.execute("SELECT quorate.drain_node(1)", ()).await.unwrap_err();
        assert_eq!(refused.message(), "node 1 cannot be drained: r1 has no majority without it");
        world.crash(1).await;
        run("CREATE TABLE wide (a INT PRIMARY KEY, b TEXT)").await;
        run("INSERT INTO wide SELECT n, repeat('x', 20000) FROM generate_series(1, 250) AS n").await;
        world.start(1).await.unwrap();

        join().await;
        run("SELECT quorate.set_cluster_setting('range_size', '1MB')").await;
        until_none(
            &db,
            "SELECT count(*) FROM quorate.ranges WHERE size_mb IS DISTINCT FROM 0 OR replicas <> '{1,2,3}'",
        )
        .await;
        join().await;
        until_none(&db, "SELECT (max(ranges) - min(ranges)) / 2 FROM quorate.nodes").await;
        join().await;
        run("SELECT quorate.set_cluster_setting('replication_factor', '5')").await;
        until_none(&db, "SELECT count(*) FROM quorate.ranges WHERE cardinality(replicas) <> 5").await;
        run("SELECT quorate.drain_node(1)").await;
        until_none(&db, "SELECT leases FROM quorate.nodes WHERE standing = 'draining'").await;
        world.crash(1).await;
        world.crash(2).await;
        assert_eq!(db.query_one::<i64>("SELECT count(*) FROM wide", ()).await.unwrap(), 250);
        assert_eq!(world.observed(), Vec::<String>::new());
        world.end().await;
    });
}
