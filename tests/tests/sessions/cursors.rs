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
fn a_recheck_keeps_the_rows_of_the_tables_that_are_not_locked() {
    let query = "SELECT u.id * 10 + t.n FROM t JOIN u ON u.t = t.id AND t.n < u.id ORDER BY u.id FOR UPDATE OF t";
    for open in openings(query) {
        scene("", async |_, mut one, mut other| {
            one.run(&format!("{SETUP}; CREATE TABLE u (id, t) AS VALUES (1, 1), (2, 2), (3, 1), (4, 3), (5, 3)")).await;
            one.run(&format!("{READ_COMMITTED}; {open}")).await;
            assert_eq!(fetch(&mut one, "1").await, [10]);
            other.run("CREATE INDEX ON t (n)").await;
            other.run("DELETE FROM u WHERE id = 1; INSERT INTO u VALUES (6, 2); UPDATE t SET n = 1 WHERE id = 2").await;
            other.run("UPDATE t SET n = 4 WHERE id = 3").await;
            assert_eq!(fetch(&mut one, "ALL").await, [21, 30, 54], "{open}");
        });
    }
}

#[test]
fn a_cursor_with_a_volatile_routine_rechecks_its_rows() {
    for open in openings("SELECT shown(id, n) FROM t WHERE id < 5 ORDER BY id FOR UPDATE SKIP LOCKED") {
        scene("", async |_, mut one, mut other| {
            one.run(SETUP).await;
            one.run(
                "CREATE FUNCTION shown(a int, b int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN a * 10 + b; END'",
            )
            .await;
            one.run(&format!("{READ_COMMITTED}; {open}")).await;
            assert_eq!(fetch(&mut one, "1").await, [10]);
            one.run("SELECT FROM t").await;
            assert_eq!(locked_rows(&mut other).await, 1, "{open}");
            other.run("UPDATE t SET n = 7 WHERE id = 3").await;
            assert_eq!(fetch(&mut one, "ALL").await, [20, 37, 40], "{open}");
        });
    }
}

/// Asserts the rows after the first that each kind of cursor gives, if another transaction commits `change` before they are fetched.
fn assert_rest(query: &str, change: &str, rest: &[i64]) {
    for open in openings(query) {
        scene("", async |_, mut one, mut other| {
            one.run(&format!("{SETUP}; CREATE TABLE kind (n, code) AS VALUES (0, 7), (2, 8), (2, 9)")).await;
            one.run(&format!("{READ_COMMITTED}; {open}; FETCH 1 c")).await;
            assert_eq!(locked_rows(&mut other).await, 1, "{open}");
            other.run(change).await;
            assert_eq!(fetch(&mut one, "ALL").await, rest, "{open}; {change}");
            assert_eq!(one.code("COMMIT").await, "");
        });
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_recheck_runs_subqueries_at_the_snapshot_of_the_cursor() {
    let change = "UPDATE t SET n = id - 1 WHERE id IN (2, 3); DELETE FROM kind";
    for (condition, rest) in [
        ("(SELECT count(*) FROM kind k WHERE k.n = t.n) > 0", &[32, 40][..]),
        ("n + 1 NOT IN (SELECT n FROM kind)", &[32, 40]),
        ("n < (SELECT max(n) FROM kind)", &[21, 40]),
        // For the next two, PostgreSQL asks only the row of `kind` that it has joined before, and gives [40] and [21, 32, 40].
        ("EXISTS (SELECT FROM kind k WHERE k.n = t.n)", &[32, 40]),
        ("NOT EXISTS (SELECT FROM kind k WHERE k.n = t.n + 1)", &[32, 40]),
    ] {
        assert_rest(
            &format!("SELECT id * 10 + n FROM t WHERE id < 5 AND {condition} ORDER BY id FOR UPDATE"),
            change,
            rest,
        );
    }
}

#[test]
fn a_rechecked_row_keeps_or_loses_its_partner_and_gets_no_other() {
    for (partner, rest) in [
        ("LEFT JOIN kind k ON k.n = t.n", &[200, 307][..]),
        ("LEFT JOIN LATERAL (SELECT code + t.n AS code FROM kind WHERE n = 0 AND t.n < 2) k ON true", &[200, 307]),
        ("LEFT JOIN LATERAL (SELECT coalesce(code, 0) + t.n AS code FROM kind WHERE n = 0) k ON true", &[209, 307]),
        (", LATERAL (SELECT code FROM kind WHERE n = t.n) k", &[307]),
        (", LATERAL (SELECT max(code) AS code FROM kind WHERE n = t.n) k", &[207, 307]),
    ] {
        let query =
            format!("SELECT id * 100 + coalesce(code, 0) FROM t {partner} WHERE id < 4 ORDER BY id FOR UPDATE OF t");
        assert_rest(&query, "UPDATE t SET n = 2 WHERE id = 2", rest);
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_cursor_follows_a_row_to_its_new_key() {
    let query = |policy| format!("SELECT id FROM t WHERE id < 5 OR id > 200 ORDER BY id FOR UPDATE {policy}");
    for policy in ["", "SKIP LOCKED"] {
        assert_rest(&query(policy), "UPDATE t SET id = 300 WHERE id = 3", &[2, 300, 4]);
    }
    let moved = |from, to| format!("UPDATE t SET id = {to} WHERE id = {from}");
    for (change, rest) in [
        (moved(3, 150), &[2, 4][..]),
        ([moved(3, 150), moved(150, 300), "COMMIT".into(), moved(300, 400)].join(";"), &[2, 400, 4]),
        ([moved(2, 150), moved(3, 2), moved(150, 3)].join(";"), &[3, 2, 4]),
        (["DELETE FROM t WHERE id = 2".into(), moved(3, 2), moved(4, 3)].join(";"), &[2, 3]),
        ([moved(3, 300), "DELETE FROM t WHERE id = 300; INSERT INTO t VALUES (3, 0)".into()].join(";"), &[2, 4]),
        ("DELETE FROM t WHERE id = 3; COMMIT; INSERT INTO t VALUES (3, 0)".into(), &[2, 4]),
        (format!("BEGIN; SAVEPOINT s; {}; ROLLBACK TO s; {}; COMMIT", moved(3, 300), moved(2, 400)), &[400, 3, 4]),
    ] {
        assert_rest(&query(""), &change, rest);
    }
}

#[test]
fn a_row_that_has_moved_to_another_partition_fails_its_fetch() {
    scene("", async |_, mut one, mut other| {
        one.run("CREATE TABLE p (id int, n int) PARTITION BY LIST (n); CREATE TABLE p0 PARTITION OF p DEFAULT").await;
        one.run("CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); INSERT INTO p VALUES (1, 0)").await;
        one.run(&format!("{READ_COMMITTED}; DECLARE c CURSOR FOR SELECT id FROM p FOR UPDATE")).await;
        other.run("UPDATE p SET n = 1").await;
        assert_eq!(one.code("FETCH 1 c").await, "40001");
    });
}

#[test]
fn a_fetch_waits_only_for_its_own_row() {
    for open in openings("SELECT id FROM t ORDER BY id FOR UPDATE") {
        scene("", async |_, mut one, mut other| {
            one.run(SETUP).await;
            other.run(&format!("{READ_COMMITTED}; SELECT FROM t WHERE id = 42 FOR UPDATE")).await;
            one.run(&format!("{READ_COMMITTED}; {open}; MOVE 40 c; SET lock_timeout = '1s'")).await;
            assert_eq!(fetch(&mut one, "1").await, [41]);
            assert_eq!(one.code("FETCH 1 c").await, "55P03", "{open}");
        });
    }
}

#[test]
fn a_fetch_does_not_bring_back_earlier_settings() {
    for open in openings("SELECT id, set_config($v$app.x$v$, id::text, true) FROM t FOR UPDATE") {
        scene("", async |_, mut one, _| {
            one.run(&format!("{SETUP}; CREATE ROLE low")).await;
            one.run(&format!("BEGIN; {open}; SET app.tenant = 7; SET ROLE low; FETCH 1 c")).await;
            assert_eq!(one.number("current_setting('app.tenant')").await, 7, "{open}");
            assert_eq!(one.code("TABLE t").await, "42501", "{open}");
        });
    }
}

#[test]
fn a_rollback_closes_the_cursors_since_its_savepoint() {
    scene("", async |_, mut one, _| {
        one.run(SETUP).await;
        for open in openings("SELECT id FROM t FOR UPDATE") {
            one.run(&format!("BEGIN; SAVEPOINT s; {open}; ROLLBACK TO s")).await;
            assert_eq!(one.code("FETCH 1 c").await, "34000", "{open}");
            one.run("ROLLBACK").await;
        }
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

const PARTITIONS: &str = "CREATE TABLE p (id int PRIMARY KEY) PARTITION BY RANGE (id); \
    CREATE TABLE low PARTITION OF p FOR VALUES FROM (0) TO (10); \
    CREATE TABLE high PARTITION OF p FOR VALUES FROM (10) TO (20); \
    INSERT INTO p VALUES (1), (11)";

#[test]
fn a_change_of_a_partition_waits_for_a_cursor_that_may_lock_its_rows() {
    scene("", async |_, mut one, mut other| {
        one.run(&format!("{SETUP}; {PARTITIONS}")).await;
        other.run("SET lock_timeout = '1s'").await;
        for open in openings("SELECT id FROM p ORDER BY id FOR UPDATE") {
            one.run(&format!("{READ_COMMITTED}; {open}; FETCH 1 c")).await;
            for change in ["TRUNCATE high", "DROP TABLE high", "ALTER TABLE p DETACH PARTITION high"] {
                assert_eq!(other.code(change).await, "55P03", "{open}; {change}");
            }
            other.run("CREATE TABLE unrelated (); DROP TABLE unrelated").await;
            one.run("SELECT FROM t").await;
            assert_eq!(fetch(&mut one, "ALL").await, [11], "{open}");
            assert_eq!(one.code("COMMIT").await, "");
        }
    });
}

#[test]
fn a_cursor_holds_no_partition_that_its_parameters_exclude() {
    scene("", async |_, mut one, mut other| {
        one.run(PARTITIONS).await;
        let open = "OPEN c FOR SELECT id FROM p WHERE id < most FOR UPDATE";
        one.run(&format!("{READ_COMMITTED}; DO $$ DECLARE c refcursor := 'c'; most int := 5; BEGIN {open}; END $$"))
            .await;
        other.run("SET lock_timeout = '1s'").await;
        assert_eq!(other.code("TRUNCATE high").await, "");
        assert_eq!(other.code("TRUNCATE low").await, "55P03");
        assert_eq!(fetch(&mut one, "ALL").await, [1]);
    });
}

#[test]
fn current_of_follows_a_row_that_others_have_moved() {
    for open in openings("SELECT id FROM t WHERE id IN (2, 3)") {
        scene("", async |_, mut one, mut other| {
            one.run(&format!("{SETUP}; COMMIT; {READ_COMMITTED}; {open}; FETCH 1 c")).await;
            other.run("UPDATE t SET id = 200 WHERE id = 2; DELETE FROM t WHERE id = 3").await;
            other.run("INSERT INTO t VALUES (2, 0), (3, 0)").await;
            one.run("UPDATE t SET id = 300 WHERE id = 200; UPDATE t SET n = 1 WHERE CURRENT OF c").await;
            one.run("FETCH 1 c; UPDATE t SET n = 1 WHERE CURRENT OF c").await;
            assert_eq!(one.number("SELECT sum(id) FROM t WHERE n = 1").await, 300, "{open}");
        });
    }
}
