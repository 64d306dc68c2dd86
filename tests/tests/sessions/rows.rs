//! Row locks, upserts, foreign keys and exclusion constraints beside other writers.

use super::{READ_COMMITTED, Session, beside, scene};
use quorate_tests::simulation::World;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

#[test]
fn a_long_query_that_locks_its_rows_waits_for_the_last_of_them() {
    scene("", async |_, mut locker, mut writer| {
        locker.run("INSERT INTO t (n) SELECT 0 FROM generate_series(1, 1000)").await;
        for query in ["SELECT * FROM t FOR UPDATE", "DECLARE c CURSOR FOR SELECT * FROM t FOR UPDATE; FETCH ALL c"] {
            let (query, change) =
                (format!("{READ_COMMITTED}; {query}; COMMIT"), "UPDATE t SET n = n + 1 WHERE id = 900");
            assert_eq!(beside(&mut locker, &query, &mut writer, [change, "SELECT 1"]).await, ["", ""]);
        }
    });
}

#[test]
fn a_cursor_that_skips_locked_rows_leaves_some_to_others() {
    scene("", async |_, mut one, mut other| {
        one.run("INSERT INTO t (n) SELECT 0 FROM generate_series(1, 1000)").await;
        let jobs = "SELECT * FROM t FOR UPDATE SKIP LOCKED";
        one.run(&format!("{READ_COMMITTED}; DECLARE c CURSOR FOR {jobs}; FETCH 1 c")).await;
        other.run(READ_COMMITTED).await;
        assert!(other.number(&format!("SELECT count(*) FROM ({jobs}) free")).await > 500);
    });
}

#[test]
fn an_upsert_that_waits_for_a_row_lets_its_holder_take_the_key_away() {
    scene("", async |_, mut upserter, mut writer| {
        writer.run("CREATE UNIQUE INDEX ON t (n); INSERT INTO t (n) VALUES (1), (2), (3)").await;
        for (change, rows) in [("UPDATE t SET n = 7 WHERE n = 1", "(1)"), ("DELETE FROM t WHERE n = 2", "(2), (3)")] {
            let upsert = format!("INSERT INTO t (n) VALUES {rows} ON CONFLICT (n) DO UPDATE SET n = t.n + 10");
            let upsert = format!("{READ_COMMITTED}; {upsert}; COMMIT");
            assert_eq!(beside(&mut upserter, &upsert, &mut writer, [change, "SELECT 1"]).await, ["", ""], "{change}");
        }
        assert_eq!(writer.number("SELECT sum(n) FROM t").await, 7 + 1 + 2 + 13);
    });
}

#[test]
fn the_deletion_of_a_parent_minds_only_the_keys_of_the_children() {
    scene("", async |_, mut other, mut deleter| {
        let tables = "INSERT INTO t (n) VALUES (0), (0); CREATE TABLE c (k int REFERENCES t, v int); INSERT INTO c VALUES (1, 0)";
        other.run(tables).await;
        for (id, change, code) in [(2, "UPDATE c SET v = 1", ""), (3, "UPDATE c SET k = 3", "40001")] {
            deleter.run(&format!("BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM t WHERE id = {id}")).await;
            other.run(change).await;
            assert_eq!(deleter.code("COMMIT").await, code);
        }
    });
}

const BOOKINGS: &str = "CREATE EXTENSION btree_gist; \
    CREATE TABLE booking (room INT, during INT4RANGE, EXCLUDE USING gist (room WITH =, during WITH &&))";

fn book(room: i32, during: &str) -> String {
    format!("INSERT INTO booking VALUES ({room}, '{during}')")
}

/// The second writer takes no locks, so only the validation of the first one's reads is left.
#[test]
fn a_room_is_not_booked_twice() {
    let play = async |_: &Arc<World>, mut first: Session, mut second: Session| {
        first.run(BOOKINGS).await;
        let mut commits = Vec::new();
        for (room, level) in (0..).zip(["SERIALIZABLE", "REPEATABLE READ"]) {
            first.run(&format!("BEGIN ISOLATION LEVEL {level}; {}", book(room, "[500,502)"))).await;
            second.run(&book(room, "[0,1000)")).await;
            commits.push(first.code("COMMIT").await);
        }
        commits
    };
    assert_eq!(["exclusion-unread", ""].map(|bug| scene(bug, play)), [["", ""], ["40001"; 2]]);
}

#[test]
fn a_stricter_booking_yields_to_one_at_read_committed() {
    scene("", async |_, mut stricter, mut holder| {
        holder.run(BOOKINGS).await;
        let codes = beside(&mut stricter, &book(1, "[0,1000)"), &mut holder, [&book(1, "[500,502)"), "SELECT 1"]).await;
        assert_eq!(codes, ["23P01", ""]);
    });
}

#[test]
fn bookings_at_read_committed_wait_for_their_neighbours_alone() {
    scene("", async |_, mut first, mut second| {
        first.run(BOOKINGS).await;
        second.run("SET default_transaction_isolation = 'read committed'; SET lock_timeout = '10s'").await;
        let delete = "DELETE FROM booking WHERE room = 1 AND during && '[100,101)'".to_owned();
        for (written, end, then, answer) in [
            (book(1, "[100,110)"), "ROLLBACK", book(1, "[105,106)"), ""),
            (book(1, "[100,105)"), "COMMIT", book(1, "[-5000,101)"), "23P01"),
            (book(1, "[106,110)"), "COMMIT", book(1, "[110,112)"), ""),
            (delete, "COMMIT", book(1, "[-5000,101)"), ""),
        ] {
            first.run(&format!("BEGIN ISOLATION LEVEL READ COMMITTED; {written}")).await;
            second.run(&format!("BEGIN; {}; {}; ROLLBACK", book(2, "[100,110)"), book(1, "[9000000,9000001)"))).await;
            let later = async {
                sleep(Duration::from_secs(1)).await;
                first.run(end).await;
            };
            let in_block = format!("BEGIN; {then}");
            let (code, ()) = tokio::join!(second.code(&in_block), later);
            assert_eq!((code.as_str(), second.code("COMMIT").await.as_str()), (answer, ""), "{written}");
        }
    });
}
