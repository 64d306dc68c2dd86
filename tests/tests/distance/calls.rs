//! A lone call that postpones its locks does nothing that the locks would have prevented.

use super::{Regions, Session, pinned};
use std::time::Duration;
use tokio::time::{sleep, timeout};

const SCHEMA: &str = "
    CREATE TABLE t (k int PRIMARY KEY, v int, w int);
    INSERT INTO t VALUES (1, 0, 0), (2, 0, 0);
    CREATE PROCEDURE bump(locked int, written int, pause float DEFAULT 0) LANGUAGE plpgsql AS $$
    BEGIN
        PERFORM v FROM t WHERE k = locked FOR UPDATE;
        UPDATE t SET v = v + 1 WHERE k = written;
        IF pause > 0 THEN PERFORM pg_sleep(pause); END IF;
    END $$";

/// A session on the leaders' node, and one on node 2 whose calls are warm. Row 2 has been bumped four times.
async fn sessions(regions: &Regions) -> (Session, Session) {
    let (mut near, mut far) = (regions.session(1).await, regions.session(2).await);
    near.run(SCHEMA).await;
    let mut trips = Vec::new();
    for _ in 0..4 {
        trips.push(far.timed("CALL bump(2, 2)").await.1);
    }
    assert_eq!(trips[3], 3, "{trips:?}");
    (near, far)
}

/// Whether the call waits while the other session holds a lock on row 1. It has to take effect once.
fn waits(bug: &'static str, mode: &str, call: &str) -> bool {
    pinned(bug, async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run(&format!("BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM t WHERE k = 1 FOR {mode}")).await;
        let mut calling = Box::pin(far.run(call));
        let waits = timeout(Duration::from_secs(1), &mut calling).await.is_err();
        near.run("ROLLBACK").await;
        if waits {
            calling.await;
        }
        assert_eq!(near.ask("SELECT sum(v) FROM t").await, "5");
        waits
    })
}

#[test]
fn a_call_waits_for_a_row_that_it_locks_and_does_not_write() {
    assert_eq!(["postponed-locks-untaken", ""].map(|bug| waits(bug, "SHARE", "CALL bump(1, 2)")), [false, true]);
}

#[test]
fn a_write_stands_in_for_the_whole_strength_of_a_lock() {
    assert!(waits("", "UPDATE", "CALL bump(1, 1)"));
    assert_eq!(["postponed-lock-weakened", ""].map(|bug| waits(bug, "KEY SHARE", "CALL bump(1, 1)")), [false, true]);
    assert!(!waits("", "KEY SHARE", "CALL bump(2, 1)"), "an UPDATE alone does not wait for KEY SHARE");
}

#[test]
fn a_call_that_sleeps_holds_its_locks() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        let other = async {
            sleep(Duration::from_secs(1)).await;
            near.ask("SELECT v FROM t WHERE k = 1 FOR UPDATE NOWAIT").await
        };
        assert_eq!(tokio::join!(far.run("CALL bump(1, 1, 2)"), other).1, "55P03");
    });
}

#[test]
fn calls_through_all_nodes_lose_no_update() {
    pinned("", async |regions| {
        let (mut near, _) = sessions(regions).await;
        let mut clients = tokio::task::JoinSet::new();
        for client in 0..6 {
            let mut session = regions.session(client % 3 + 1).await;
            let sql = if client < 4 { "CALL bump(2, 1)" } else { "UPDATE t SET w = w + 1 WHERE k = 1" };
            clients.spawn(async move {
                for _ in 0..10 {
                    session.run(sql).await;
                }
            });
        }
        clients.join_all().await;
        assert_eq!(near.ask("SELECT v || ' ' || w FROM t WHERE k = 1").await, "40 20");
    });
}

#[test]
fn an_error_counts_only_with_the_locks_that_led_to_it() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run("BEGIN; UPDATE t SET v = 5 WHERE k = 1").await;
        let checks = "DO $$ BEGIN ASSERT (SELECT v FROM t WHERE k = 1 FOR UPDATE) = 5; END $$";
        let commits = async {
            sleep(Duration::from_secs(1)).await;
            near.run("COMMIT").await;
        };
        assert_eq!(tokio::join!(far.ask(checks), commits).0, "");
    });
}

#[test]
fn an_exception_keeps_the_locks_from_before_its_block() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        let call = "DO $$ BEGIN
            PERFORM FROM t WHERE k = 1 FOR UPDATE;
            BEGIN UPDATE t SET w = 1 WHERE k > 1; RAISE 'undo'; EXCEPTION WHEN raise_exception THEN NULL; END;
            PERFORM pg_sleep(2);
        END $$";
        let other = async {
            sleep(Duration::from_secs(1)).await;
            near.ask("SELECT v FROM t WHERE k = 1 FOR UPDATE NOWAIT").await
        };
        assert_eq!(tokio::join!(far.run(call), other).1, "55P03");
    });
}

#[test]
fn a_large_commit_checks_its_postponed_locks() {
    let call = "DO $$ BEGIN
        DELETE FROM t WHERE k = 1;
        INSERT INTO bulk SELECT g, repeat('x', 100000) FROM generate_series(1, 100) g;
    END $$";
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        near.run("CREATE TABLE bulk (k int PRIMARY KEY, v text)").await;
        near.run("BEGIN; SELECT FROM t WHERE k = 1 FOR KEY SHARE").await;
        far.run("SET lock_timeout = '2s'").await;
        assert_eq!(far.ask(call).await, "55P03");
    });
}

#[test]
fn a_block_that_postpones_its_locks_fails_instead_of_waiting() {
    pinned("", async |regions| {
        let (mut near, mut far) = sessions(regions).await;
        let change = "BEGIN; SELECT v FROM t WHERE k = 1 FOR UPDATE; UPDATE t SET v = v + 1 WHERE k = 1";
        far.run("SET postpone_locks = on").await;
        near.run(change).await;
        far.run(change).await;
        assert_eq!(far.ask("COMMIT").await, "40001");
        // The next try waits as usual.
        let commits = async {
            sleep(Duration::from_secs(1)).await;
            near.run("COMMIT").await;
        };
        tokio::join!(far.run(change), commits);
        far.run("COMMIT").await;
        assert_eq!(near.ask("SELECT v FROM t WHERE k = 1").await, "2");
    });
}

/// Begins a block that postpones the lock of a row which another session holds. Returns the holder, and that session.
async fn postponing(regions: &Regions) -> (Session, Session) {
    let (mut near, mut far) = sessions(regions).await;
    near.run("BEGIN; SELECT FROM t WHERE k = 1 FOR UPDATE").await;
    far.run("SET postpone_locks = on").await;
    far.run("BEGIN; SELECT v FROM t WHERE k = 1 FOR UPDATE; UPDATE t SET v = 7 WHERE k = 2").await;
    (near, far)
}

#[test]
fn a_block_does_not_commit_without_its_postponed_locks() {
    let is_refused = |bug| {
        pinned(bug, async |regions| {
            let (_holder, mut far) = postponing(regions).await;
            // The statement takes the locks before it sleeps, and ends while they are on their way.
            assert_eq!(far.ask("SAVEPOINT s; SET LOCAL statement_timeout = 10; SELECT pg_sleep(1)").await, "57014");
            far.run("ROLLBACK TO s").await;
            assert_eq!(far.ask("SELECT v FROM t WHERE k = 2").await, "7");
            far.ask("COMMIT").await == "40001"
        })
    };
    assert_eq!(["postponed-locks-dropped", ""].map(is_refused), [false, true]);
}

#[test]
fn a_block_takes_its_locks_when_it_stops_postponing() {
    pinned("", async |regions| {
        let (_holder, mut far) = postponing(regions).await;
        assert_eq!(far.ask("SET LOCAL postpone_locks = off; SELECT 1").await, "40001");
    });
}
