//! Cursors and loops that lock rows. The expected answers are PostgreSQL's.

use super::{READ_COMMITTED, Session, beside, scene};

const SETUP: &str = "INSERT INTO t SELECT generate_series(2, 100), 0; \
    CREATE FUNCTION open_for(query text) RETURNS void LANGUAGE plpgsql AS $$ \
        DECLARE c refcursor := 'c'; BEGIN OPEN c FOR EXECUTE query; END $$; \
    CREATE FUNCTION next_id() RETURNS int LANGUAGE plpgsql AS $$ \
        DECLARE c refcursor := 'c'; r record; BEGIN FETCH c INTO r; RETURN r.id; END $$";

/// The statements that open the cursor `c`: that of SQL, and that of a routine.
fn openings(query: &str) -> [String; 2] {
    [format!("DECLARE c CURSOR FOR {query}"), format!("SELECT open_for('{query}')")]
}

/// The first column of the rows that a FETCH returns.
async fn fetch(session: &mut Session, count: &str) -> Vec<i64> {
    session.0.query(&format!("FETCH {count} c")).await.unwrap().iter().map(|row| row[0].int()).collect()
}

async fn locked_rows(session: &mut Session) -> i64 {
    session.number("SELECT 100 - count(*) FROM (SELECT FROM t FOR UPDATE SKIP LOCKED) free").await
}

#[test]
fn a_cursor_locks_a_row_when_it_is_fetched() {
    scene("", async |_, mut one, mut other| {
        one.run(SETUP).await;
        for begin in ["BEGIN", READ_COMMITTED] {
            for policy in ["", "SKIP LOCKED", "NOWAIT"] {
                for open in openings(&format!("SELECT id FROM t ORDER BY id FOR UPDATE {policy}")) {
                    one.run(&format!("{begin}; {open}")).await;
                    assert_eq!(locked_rows(&mut other).await, 0, "{begin}; {open}");
                    assert_eq!(fetch(&mut one, "3").await, [1, 2, 3]);
                    one.run("UPDATE t SET n = 1 WHERE id = 1").await;
                    assert_eq!(locked_rows(&mut other).await, 3, "{begin}; {open}");
                    one.run("ROLLBACK").await;
                }
            }
        }
    });
}

#[test]
fn a_loop_that_ends_early_leaves_the_other_rows_free() {
    scene("", async |_, mut one, mut other| {
        one.run(SETUP).await;
        let rows = "SELECT id FROM t WHERE n = 0 ORDER BY id FOR UPDATE SKIP LOCKED";
        for (source, count) in [(rows, 10), ("c", 2)] {
            let body =
                format!("DECLARE c CURSOR FOR {rows}; r record; BEGIN FOR r IN {source} LOOP EXIT WHEN r.id = 2");
            one.run(&format!("{READ_COMMITTED}; DO $$ {body}; END LOOP; END $$")).await;
            assert_eq!(locked_rows(&mut other).await, count, "{source}");
            one.run("ROLLBACK").await;
        }
    });
}

#[test]
fn a_row_that_is_deleted_before_its_fetch_counts_towards_no_limit() {
    scene("", async |_, mut one, _| {
        one.run(SETUP).await;
        for begin in ["BEGIN", READ_COMMITTED] {
            for open in openings("SELECT id FROM t ORDER BY id LIMIT 30 FOR UPDATE") {
                one.run(&format!("{begin}; {open}; DELETE FROM t WHERE id = 1")).await;
                for id in 2..=26 {
                    assert_eq!(fetch(&mut one, "1").await, [id], "{begin}; {open}");
                }
                one.run("DELETE FROM t WHERE id IN (27, 28)").await;
                assert_eq!(fetch(&mut one, "ALL").await, [29, 30, 31, 32, 33], "{begin}; {open}");
                one.run("ROLLBACK").await;
            }
        }
    });
}

#[test]
fn a_cursor_goes_on_past_the_rows_that_others_have_changed() {
    for policy in ["", "SKIP LOCKED"] {
        let query = format!("SELECT id * 10 + n FROM t WHERE n < 5 ORDER BY id LIMIT 5 FOR UPDATE {policy}");
        for open in openings(&query) {
            scene("", async |_, mut one, mut other| {
                one.run(&format!("{SETUP}; COMMIT; {READ_COMMITTED}; {open}")).await;
                assert_eq!(fetch(&mut one, "2").await, [10, 20]);
                one.run("UPDATE t SET n = 1 WHERE id = 1").await;
                other.run("UPDATE t SET n = id WHERE id IN (3, 5); DELETE FROM t WHERE id = 4").await;
                assert_eq!(fetch(&mut one, "1").await, [33], "{open}");
                other.run("UPDATE t SET n = 2 WHERE id = 7").await;
                assert_eq!(fetch(&mut one, "ALL").await, [60, 72], "{open}");
                assert_eq!(one.code("COMMIT").await, "");
            });
        }
    }
}

#[test]
fn a_cursor_over_a_join_returns_each_pair_once() {
    scene("", async |_, mut one, mut other| {
        one.run(SETUP).await;
        let query = "SELECT id * 10 + k FROM t, generate_series(1, 2) k WHERE id < 4 ORDER BY 1 FOR UPDATE OF t";
        one.run(&format!("{READ_COMMITTED}; DECLARE c CURSOR FOR {query}")).await;
        assert_eq!(fetch(&mut one, "3").await, [11, 12, 21]);
        other.run("UPDATE t SET n = 1 WHERE id = 3").await;
        assert_eq!(fetch(&mut one, "ALL").await, [22, 31, 32]);
    });
}

#[test]
fn a_fetch_locks_the_rows_again_that_a_rollback_has_released() {
    scene("", async |_, mut one, mut other| {
        one.run(SETUP).await;
        one.run(&format!("{READ_COMMITTED}; DECLARE c CURSOR FOR SELECT id * 10 + n FROM t ORDER BY id FOR UPDATE"))
            .await;
        one.run("MOVE 40 c; SAVEPOINT s; MOVE 1 c; ROLLBACK TO s").await;
        other.run("UPDATE t SET n = 7 WHERE id = 42").await;
        assert_eq!(fetch(&mut one, "1").await, [427]);
    });
}

#[test]
fn a_statement_that_starts_again_fetches_the_same_rows() {
    scene("", async |_, mut one, mut other| {
        one.run(SETUP).await;
        one.run(&format!("{READ_COMMITTED}; SELECT open_for('SELECT id FROM t ORDER BY id')")).await;
        let change = "DO $$ DECLARE k int := next_id(); BEGIN UPDATE t SET n = n + k WHERE id = 9; END $$";
        let held = ["UPDATE t SET n = 10 WHERE id = 9", "SELECT 1"];
        assert_eq!(beside(&mut one, change, &mut other, held).await, ["", ""]);
        assert_eq!(one.number("SELECT n FROM t WHERE id = 9").await, 11);
        assert_eq!(fetch(&mut one, "1").await, [2]);
    });
}

#[test]
fn a_loop_that_commits_keeps_its_rows() {
    scene("", async |_, mut one, _| {
        one.run(SETUP).await;
        let body = "FOR r IN SELECT id FROM t WHERE id < 5 FOR UPDATE LOOP UPDATE t SET n = 1 WHERE id = r.id; COMMIT";
        one.run(&format!("DO $$ DECLARE r record; BEGIN {body}; END LOOP; END $$")).await;
        assert_eq!(one.number("SELECT sum(n) FROM t").await, 4);
    });
}
