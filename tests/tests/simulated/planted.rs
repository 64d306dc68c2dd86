//! Planted bugs: the pinned seeds find theirs, and scenes in SQL find those that random schedules seldom meet.

use super::scenes::beside_a_commit_that_never_is;
use quorate::{Database, Transaction};
use quorate_storage::mutation::plant;
use quorate_tests::simulation::{BugDetector, PinnedSeed, RunPlan, World, mutations, run};
use std::ops::Range;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How many seeds are tried for a planted bug after the one that is pinned.
const NEARBY: u64 = 40;

/// A pinned seed found its bug when it was pinned; any change of the schedule may move it a little.
fn check_seeds(twentieths: Range<usize>) {
    let pinned = mutations().filter(|mutation| matches!(mutation.finder, BugDetector::Seed { .. }));
    for (_, mutation) in pinned.enumerate().filter(|(at, _)| twentieths.contains(&(at % 20))) {
        match mutation.search(NEARBY).unwrap() {
            None | Some(PinnedSeed::Holds(_) | PinnedSeed::Moved(_)) => {}
            Some(PinnedSeed::Lost) => {
                panic!("no run noticed that {} ({}): run simulate --pin", mutation.what, mutation.name)
            }
            Some(PinnedSeed::Violated(seed, violations)) => panic!("seed {seed} of {}: {violations:#?}", mutation.name),
        }
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn planted_bugs_are_found() {
    check_seeds(0..1);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn further_planted_bugs_are_found_first_half() {
    check_seeds(1..10);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn further_planted_bugs_are_found_second_half() {
    check_seeds(10..20);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_workload_notices_operations_that_are_lost() {
    let violations =
        |mutation| run(&RunPlan { mutation, ..RunPlan::of(1, "subscription", 3, 120, &[]) }).unwrap().violations;
    assert_eq!(violations(""), Vec::<String>::new());
    assert!(violations("record-dropped").iter().any(|found| found.contains("the copy has the events")));
}

/// Plays a scene on three nodes through the first, which leads all ranges.
fn scene<T>(bug: &'static str, play: impl AsyncFnOnce(&World, Database) -> T) -> T {
    plant(bug);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let db = world.running(0).unwrap().0.db();
        db.batch("CREATE TABLE t (a INT PRIMARY KEY, b INT); INSERT INTO t VALUES (1, 1), (2, 2)").await.unwrap();
        let outcome = play(&world, db).await;
        world.end().await;
        outcome
    })
}

async fn number(db: &Database, expression: &str) -> i64 {
    db.query_one(format!("SELECT ({expression})::int8"), ()).await.unwrap()
}

/// The rows of a table with the columns of `t`.
async fn rows(db: &Database, table: &str) -> String {
    db.query_one(format!("SELECT coalesce(string_agg(a || '=' || b, ' ' ORDER BY a), '') FROM {table}"), ())
        .await
        .unwrap()
}

#[test]
fn a_follower_whose_fsync_fails_acknowledges_nothing() {
    let is_acknowledged = async |world: &World, db: Database| {
        let open = db.begin().await.unwrap();
        open.execute("UPDATE t SET b = 3 WHERE a = 1", ()).await.unwrap();
        (1..=2).for_each(|from| world.network().set(from, 3, |weather| weather.cut = true));
        world.disk(1).set(|trouble| trouble.fsync_fails = true);
        timeout(Duration::from_secs(1), open.commit()).await.is_ok_and(|committed| committed.is_ok())
    };
    assert_eq!(["fsync-failure-ignored", ""].map(|bug| scene(bug, is_acknowledged)), [true, false]);
}

#[test]
fn a_closure_that_writes_nothing_returns_only_what_was_committed() {
    let returned = |bug| {
        plant(bug);
        let read = async |db: Database| {
            let look = async |tx: &Transaction| tx.query_one::<i32>("SELECT b FROM t WHERE a = 1 FOR UPDATE", ()).await;
            db.transaction(look).await.map(|b| b.to_string())
        };
        beside_a_commit_that_never_is(read).unwrap()
    };
    assert_eq!(["speculation-unconfirmed", ""].map(returned), ["1", "5"]);
}

#[test]
fn the_feed_gives_the_rows_that_a_table_is_created_with() {
    let inserts = async |_: &World, db: Database| {
        db.batch("CREATE TABLE u AS SELECT * FROM t").await.unwrap();
        db.batch("DROP TABLE u").await.unwrap();
        db.batch("UNDROP TABLE u").await.unwrap();
        number(&db, "SELECT count(*) FROM quorate.changes() WHERE table_name = 'u' AND op = 'insert'").await
    };
    let [planted, sound] = ["new-index-unread", ""].map(|bug| scene(bug, inserts));
    assert!(planted < 4 && sound == 4, "{planted} and {sound}");
}

#[test]
fn a_table_that_was_dropped_within_the_retention_keeps_its_rows() {
    let undropped = async |_: &World, db: Database| {
        db.batch("SELECT quorate.set_cluster_setting('retention', '20s')").await.unwrap();
        // The horizon passes the rows, and later the nodes look for space to free.
        for (sql, seconds) in [("CREATE TABLE u (a INT)", 40), ("DROP TABLE t", 12)] {
            db.batch(sql).await.unwrap();
            sleep(Duration::from_secs(seconds)).await;
        }
        db.batch("UNDROP TABLE t").await.unwrap();
        rows(&db, "t").await
    };
    assert_eq!(["freed-above-horizon", ""].map(|bug| scene(bug, undropped)), ["", "1=1 2=2"]);
}

/// Names a new store `s`, and takes its full backup.
async fn back_up(db: &Database) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    db.batch(&format!("CREATE BACKUP STORE s URL '{}' SHARED", folder.path().display())).await.unwrap();
    db.batch("BACKUP INTO s").await.unwrap();
    folder
}

#[test]
fn an_incremental_backup_restores_the_last_state() {
    let restored = async |_: &World, db: Database| {
        db.batch("CREATE TABLE u AS SELECT * FROM t").await.unwrap();
        db.batch("DROP TABLE u").await.unwrap();
        let _store = back_up(&db).await;
        for sql in [
            "UPDATE t SET b = 3 WHERE a = 1",
            "UPDATE t SET b = 4 WHERE a = 1",
            "DELETE FROM t WHERE a = 2",
            "UNDROP TABLE u",
            "BACKUP INTO s",
            "RESTORE TABLE t FROM s AS t2",
            "RESTORE TABLE u FROM s AS u2",
        ] {
            db.batch(sql).await.unwrap();
        }
        [rows(&db, "t2").await, rows(&db, "u2").await]
    };
    assert_eq!(scene("", restored), ["1=4", "1=1 2=2"]);
    assert_eq!(scene("backup-skips-deletions", restored), ["1=4 2=2", "1=1 2=2"]);
    assert_eq!(scene("restore-takes-oldest", restored), ["1=3", "1=1 2=2"]);
    assert_eq!(scene("backup-skips-new-index", restored), ["1=4", ""]);
}

/// A statement may draw its commit ID before it takes the block of a sequence from which its row has its value.
#[test]
fn a_restored_sequence_goes_on_above_its_rows() {
    let repeats = async |_: &World, db: Database| {
        db.batch("CREATE TABLE ticket (id BIGSERIAL PRIMARY KEY)").await.unwrap();
        let _store = back_up(&db).await;
        for _ in 0..3 {
            let ticket = "INSERT INTO ticket SELECT max(nextval('ticket_id_seq')) FROM generate_series(1, 64)";
            db.batch(ticket).await.unwrap();
            // The blocks of a busy sequence would be fetched ahead.
            sleep(Duration::from_secs(2)).await;
        }
        db.batch("BACKUP INTO s").await.unwrap();
        let id = number(&db, "SELECT max(commit_id) FROM quorate.changes(relation => 'ticket')").await;
        db.batch(&format!("RESTORE TABLE ticket FROM s AS OF SYSTEM TIME {id} AS again")).await.unwrap();
        number(&db, "SELECT count(*) FROM again WHERE id >= (SELECT nextval('again_id_seq'))").await > 0
    };
    assert_eq!(["restore-counters-stale", ""].map(|bug| scene(bug, repeats)), [true, false]);
}
