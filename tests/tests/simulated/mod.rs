//! The whole cluster under virtual time: a fixed set of seeds, every workload, every kind of fault. And scenes, step by step.
//!
//! More seeds: `cargo build --release --workspace --bin simulate`, then `target/release/simulate --help`.

mod drain;
mod grey;
mod placement;
mod planted;
mod undecided;
mod upgrade;

use quorate::{Database, Error, Result, Transaction};
use quorate_storage::version::{NEWEST, OLDEST};
use quorate_tests::simulation::capacity::{self, Demand};
use quorate_tests::simulation::fault::Kind;
use quorate_tests::simulation::sizes::{Outcome, Trial};
use quorate_tests::simulation::{Plan, Report, World, run, scale};
use quorate_tests::workload;
use std::ops::Range;
use std::time::Duration;

/// The number of workloads that the fixed seeds play in turn. Later ones have their own tests, so that each seed keeps its run.
const IN_TURN: usize = 27;

fn plan(seed: u64, kinds: &[Kind]) -> Plan {
    let at = usize::try_from(seed).unwrap() % IN_TURN;
    Plan::of(seed, workload::NAMES[at], 5, 200, kinds)
}

fn check(plan: &Plan) -> Report {
    let report = run(plan).unwrap();
    assert!(report.violations.is_empty(), "seed {} {}: {:#?}", plan.seed, plan.workload, report.violations);
    assert!(report.transactions[0] > 50, "seed {} committed {:?}", plan.seed, report.transactions);
    report
}

fn check_all(seeds: Range<u64>) {
    for seed in seeds {
        check(&plan(seed, &Kind::ALL));
    }
}

fn check_replays(seeds: Range<u64>) {
    for seed in seeds {
        let plan = plan(seed, &Kind::ALL);
        let (one, two) = (check(&plan), check(&plan));
        assert_eq!(one.hash, two.hash, "seed {seed}");
        assert_eq!(one.messages, two.messages, "seed {seed}");
    }
}

#[test]
fn a_seed_decides_everything_that_happens() {
    let silent = check(&plan(0, &Kind::ALL));
    let told = check(&Plan { tells: true, ..plan(0, &Kind::ALL) });
    assert_eq!((told.hash, told.messages), (silent.hash, silent.messages), "a run repeats, also with a story");
    assert!(told.story.iter().any(|line| line.contains("register")), "it tells what registers held");
    assert_ne!(check(&plan(0, &[])).hash, check(&plan(10, &[])).hash);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn further_seeds_decide_everything_that_happens() {
    check_replays(1..20);
}

#[test]
fn nothing_is_violated_in_any_workload() {
    check_all(20..20 + IN_TURN as u64);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_with_further_seeds_first_half() {
    check_all(20 + IN_TURN as u64..124);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_with_further_seeds_second_half() {
    check_all(124..200);
}

#[test]
fn vector_indexes_agree_with_their_rows() {
    check(&Plan::of(1, "vectors", 5, 60, &Kind::ALL));
}

#[test]
fn orders_hold_in_copies_and_gaps() {
    let report = check(&Plan { tells: true, ..Plan::of(1, "orders", 3, 120, &Kind::ALL) });
    for answer in ["Promised(", "RowsWithGaps"] {
        assert!(report.story.iter().filter(|line| line.contains(answer)).count() > 10, "{answer}");
    }
}

/// `max_staleness` and `postpone_locks` act only between distant nodes.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn locks_hold_between_transactions_of_all_levels() {
    for workload in ["numbering", "orphans"] {
        let report = check(&Plan::of(1, workload, 3, 200, &[Kind::UnevenLinks]));
        assert!(report.faults.contains_key(Kind::UnevenLinks.name()));
    }
}

#[test]
fn ranges_merge_while_they_are_used() {
    let kinds = [&Kind::ALL[..], &[Kind::MergeStorm]].concat();
    let merged = |(seed, workload)| check(&Plan::of(seed, workload, 5, 300, &kinds)).merges;
    let merges: usize = (0..).zip(["bank", "list-append"]).map(merged).sum();
    assert!(merges > 0);
}

/// Between distant nodes, reads come from followers, and S and commit IDs from the leaders of ranges.
fn check_with_distance(seeds: Range<u64>) {
    let kinds = [&Kind::ALL[..], &[Kind::UnevenLinks]].concat();
    let has_distance = |seed: &u64| check(&plan(*seed, &kinds)).faults.contains_key(Kind::UnevenLinks.name());
    assert!(2 * seeds.clone().filter(has_distance).count() >= seeds.count());
}

#[test]
fn nothing_is_violated_between_distant_nodes() {
    check_with_distance(0..4);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_between_distant_nodes_with_further_seeds() {
    check_with_distance(0..20);
}

/// Nodes die for good, others take their places, and what they held is gone when they come back after all. Returns how many
/// kinds of these faults occurred.
fn check_with_topology(seeds: Range<u64>) -> usize {
    let injected: Vec<&str> = seeds.flat_map(|seed| check(&plan(seed, &Kind::LASTING)).faults.into_keys()).collect();
    Kind::TOPOLOGY.iter().filter(|kind| injected.contains(&kind.name())).count()
}

#[test]
fn nodes_and_replicas_come_and_go() {
    assert!(check_with_topology(0..3) > 0);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_and_replicas_come_and_go_with_further_seeds() {
    assert_eq!(check_with_topology(0..30), Kind::TOPOLOGY.len());
}

#[test]
fn followers_that_sleep_on_under_a_restarted_leader_are_found() {
    let plan = |seed| Plan::of(seed, "bank", 5, 100, &[Kind::SleeperRestart]);
    let finds = |seed: &u64| {
        let found = run(&Plan { mutation: "incarnation-ignored", ..plan(*seed) }).unwrap().violations;
        found.iter().any(|violation| violation.contains("which has restarted"))
    };
    check(&plan((0..10).find(finds).expect("ten seeds do not find incarnation-ignored")));
}

fn check_with_damage(seeds: Range<u64>) {
    let kinds = [&Kind::LASTING[..], &[Kind::BitRot]].concat();
    for seed in seeds {
        let mut others = plan(seed, &kinds).faults;
        others.retain(|fault| fault.kind != Kind::BitRot);
        assert_eq!(others, plan(seed, &Kind::LASTING).faults);
        check(&plan(seed, &kinds));
    }
}

#[test]
fn damaged_replicas_are_replaced_beside_other_faults() {
    check_with_damage(0..2);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn damaged_replicas_are_replaced_with_further_seeds() {
    check_with_damage(2..6);
}

/// Regression: a duplicated lock request took locks for a transaction that had ended, and they were never released.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_late_lock_request_locks_nothing_for_ever() {
    check(&Plan::of(2, "counter", 5, 300, &Kind::FIRST));
}

/// The large rows of a rewrite filled a batch without giving an event, and the empty batch was taken for the end of the interval.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_feed_goes_on_behind_large_changes_that_it_passes_over() {
    check(&Plan::of(1001, "backup", 5, 300, &Kind::ALL));
}

/// The store's apply loop had failed, and the node did not notice.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_failed_applier_stops_its_node() {
    check(&Plan::of(19, "tpcc", 5, 300, &Kind::FIRST));
}

/// Regression: a crash undid a split, and an image of the left half replaced the log that would have repeated the
/// split.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_split_is_not_undone_under_an_image() {
    check(&Plan::of(184, "skew", 5, 300, &Kind::FIRST));
}

/// Regression: a split whose reply was lost found that its key already began a range, and retried for ever.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_split_that_was_made_is_not_tried_for_ever() {
    check(&Plan::of(35, "sequential", 5, 300, &Kind::FIRST));
}

/// Regression: a replica voted before the split that gave it its data, so the leader took it for empty and got no reply
/// to its images. Then two nodes passed leadership back and forth, each believing that the other led nothing.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_replica_that_voted_before_its_split_is_found_out() {
    check(&Plan::of(1761, "set", 5, 300, &Kind::FIRST));
    check(&Plan::of(1120, "bank", 5, 300, &Kind::FIRST));
}

/// A simulated node has the smallest budget of memory.
#[test]
fn ranges_share_one_budget_and_free_it_when_idle() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&Plan::of(1, "counter", 1, 0, &[])).await.unwrap();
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
        let world = World::form(&Plan::of(1, "counter", 1, 0, &[])).await.unwrap();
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

/// Node 1 leads, and is cut off while it commits `b = 1`; the others set `b = 5`. Returns the result of `waits`, which
/// is next in line for the same row on node 1.
fn beside_a_commit_that_never_is<W>(waits: impl FnOnce(Database) -> W) -> Result<String>
where
    W: Future<Output = Result<String>> + Send + 'static,
{
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&Plan::of(1, "counter", 3, 0, &[])).await.unwrap();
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
            let world = World::form(&Plan::of(1, "schema", 3, 0, &[])).await.unwrap();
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
fn a_load_conflicts_with_writers_of_its_keys_only() {
    let commits = |bug, [load, then, other]: [&str; 3]| {
        quorate_storage::mutation::plant(bug);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let world = World::form(&Plan::of(1, "large", 3, 0, &[])).await.unwrap();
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
fn a_leader_follows_its_caller_only_after_a_transaction_with_many_locks() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&Plan::of(1, "counter", 3, 0, &[])).await.unwrap();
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
        let world = World::form_of(&Plan::of(1, "counter", 3, 0, &[]), OLDEST).await.unwrap();
        let db = |at: usize| world.running(at).unwrap().0.db();
        db(0).execute("CREATE TABLE t (a INT PRIMARY KEY, b INT NOT NULL)", ()).await.unwrap();
        db(0).execute("INSERT INTO t VALUES (1, 0)", ()).await.unwrap();
        let versions = || [0, 1, 2].map(|at| world.running(at).unwrap().0.cluster_version());
        for at in 0..3 {
            tokio::time::sleep(Duration::from_secs(10)).await;
            assert_eq!(versions(), [OLDEST; 3], "{at} nodes know the new version");
            world.replace(at, NEWEST).await.unwrap();
            db((at + 1) % 3).execute("UPDATE t SET b = b + 1", ()).await.unwrap();
        }
        tokio::time::sleep(Duration::from_secs(10)).await;
        assert_eq!(versions(), [NEWEST; 3]);
        assert_eq!(db(1).query_one::<i32>("SELECT b FROM t", ()).await.unwrap(), 3);
        let shown: i64 = db(1)
            .query_one(&format!("SELECT count(*) FROM quorate.nodes WHERE max_cluster_version = {NEWEST}"), ())
            .await
            .unwrap();
        assert_eq!(shown, 3);
        world.replace(2, NEWEST).await.unwrap();
        assert_eq!(versions(), [NEWEST; 3], "it is noted");
        world.end().await;
    });
}

/// Row `n` is locked at the level `n % 3`. Splits and planned hand-overs leave every lock where it was; a rival takes it
/// after a crash, and its holder learns that at COMMIT.
#[test]
fn a_lock_outlives_hand_overs_and_splits_and_who_loses_it_cannot_commit() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&Plan::of(1, "counter", 3, 0, &[])).await.unwrap();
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
        let world = World::form(&Plan::of(1, "counter", 5, 0, &[])).await.unwrap();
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
        let world = World::form(&Plan::of(1, "counter", 2, 0, &[])).await.unwrap();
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

#[test]
fn many_ranges_spread_over_new_nodes_and_stay() {
    let demand = Demand { clients: 2, lasts: Duration::from_millis(200), slowdown: 20 };
    let time = scale::settle(1, 8, 200, demand, drop).unwrap();
    assert!(time < Duration::from_secs(60), "{time:?}");
}

#[test]
fn a_trial_counts_the_work_of_each_transaction() {
    let mut trial = Trial::new(quorate_bench::scale::Workload::Updates, 3);
    (trial.setup.clients, trial.pace, trial.lasts) = (1, 1, Duration::from_millis(300));
    let Outcome { cost, rest } = trial.run(drop).unwrap();
    let count = |name| cost.counts[quorate_bench::scale::COUNTS.iter().position(|count| count.0 == name).unwrap()];
    assert_eq!([count("written_ranges"), count("raft_entries")].map(f64::round), [1.0, 3.0], "{cost:?}");
    assert!(rest.is_some() && count("remote_requests") > 0.5 && cost.imbalance() > 1.0, "{cost:?}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_the_ledger_keeps_busy_splits_its_range() {
    let world = World::form(&Plan::of(1, "counter", 5, 0, &[])).await.unwrap();
    let db = world.running(0).unwrap().0.db();
    db.batch("CREATE TABLE t (a BIGINT PRIMARY KEY, b BIGINT)").await.unwrap();
    db.batch("INSERT INTO t SELECT generate_series(0, 999), 0").await.unwrap();
    let ranges = async || db.query_one::<i64>("SELECT count(*) FROM quorate.ranges", ()).await.unwrap();
    let (before, demand) = (ranges().await, Demand { clients: 2, lasts: Duration::from_secs(22), slowdown: 50 });
    let accounts = capacity::measure(&world, 1, 1_000, demand).await.unwrap();
    let busiest = accounts.bills.iter().map(|bill| bill.cost() * demand.slowdown).max().unwrap();
    assert!((0.7..1.05).contains(&busiest.div_duration_f64(demand.lasts)), "the clients wait for it:\n{accounts}");
    assert!(ranges().await > before, "\n{accounts}");
    world.end().await;
}
