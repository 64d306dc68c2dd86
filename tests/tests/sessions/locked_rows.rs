//! The rows that a statement locks: those that it returns or changes.

use super::{READ_COMMITTED, Session, beside, scene};
use std::time::Duration;
use tokio::time::sleep;

/// The table `job`: with a primary key, with a row id, and in partitions of both kinds.
const JOBS: [&str; 3] = [
    "CREATE TABLE job (id int PRIMARY KEY, queue int, due int)",
    "CREATE TABLE job (id int UNIQUE, queue int, due int); CREATE INDEX ON job (queue, due)",
    "CREATE TABLE job (id int, queue int, due int) PARTITION BY LIST ((id % 2)); \
     CREATE TABLE odd (due int, queue int, id int PRIMARY KEY); ALTER TABLE job ATTACH PARTITION odd FOR VALUES IN (1); \
     CREATE TABLE even PARTITION OF job DEFAULT PARTITION BY RANGE (id); \
     CREATE TABLE low PARTITION OF even FOR VALUES FROM (0) TO (3); CREATE TABLE high PARTITION OF even DEFAULT",
];

const ROWS: &str = "CREATE TABLE queue (id int PRIMARY KEY, name text); \
     INSERT INTO queue VALUES (1, 'mail'), (2, 'video'); \
     INSERT INTO job (id, queue, due) VALUES (1, 2, 60), (2, 2, 50), (3, 1, 40), (4, 1, 30), (5, 3, 20), (6, 1, 10); \
     CREATE VIEW mail AS SELECT job.* FROM job JOIN queue q ON q.id = queue WHERE name = 'mail'; \
     CREATE VIEW late WITH (security_barrier) AS SELECT * FROM job WHERE due > 25";

/// Statements, with the ids of the jobs that PostgreSQL locks for them as digits.
const STATEMENTS: &[(&str, i64)] = &[
    (
        "SELECT FROM job j JOIN queue q ON q.id = queue WHERE name = 'mail' ORDER BY j.id LIMIT 1 FOR UPDATE OF j \
         SKIP LOCKED",
        3,
    ),
    ("SELECT FROM job JOIN queue q ON q.id = queue WHERE name = 'video' FOR SHARE NOWAIT", 12),
    ("SELECT FROM job LEFT JOIN queue q ON q.id = queue WHERE name IS NULL FOR UPDATE OF job", 5),
    ("SELECT FROM job ORDER BY due + random() LIMIT 2 FOR UPDATE SKIP LOCKED", 56),
    ("SELECT FROM job ORDER BY due LIMIT 1 OFFSET 1 FOR UPDATE", 56),
    ("SELECT FROM job WHERE due > (SELECT 25 * id FROM queue q WHERE q.id = queue) FOR KEY SHARE", 134),
    ("SELECT FROM job WHERE id IN (1, 3, 4) AND due < 45 FOR UPDATE", 34),
    ("SELECT FROM mail ORDER BY due DESC LIMIT 2 FOR UPDATE", 34),
    ("SELECT FROM (SELECT * FROM job ORDER BY due LIMIT 2) s FOR UPDATE OF s", 56),
    ("SELECT FROM job, (SELECT id FROM job WHERE id = 2) s WHERE job.id = 1 FOR UPDATE OF job", 1),
    ("SELECT FROM queue q, LATERAL (SELECT FROM job WHERE queue = q.id ORDER BY due LIMIT 1 FOR UPDATE) s", 26),
    ("DECLARE c CURSOR FOR SELECT FROM job ORDER BY id FOR UPDATE SKIP LOCKED; FETCH 2 c", 12),
    ("DO $$ DECLARE n int; BEGIN SELECT id INTO n FROM job ORDER BY id FOR UPDATE; END $$", 1),
    ("UPDATE job SET due = 0 WHERE id = 1 AND due = 4", 0),
    ("UPDATE job SET due = 0 FROM queue q WHERE q.id = queue AND due > 30 * q.id", 3),
    ("UPDATE job SET due = 0 FROM (VALUES (1), (3), (9)) v (id) WHERE v.id = job.id AND queue = 1", 3),
    ("UPDATE late SET due = 0 WHERE due / 10 = 5", 2),
    ("DELETE FROM job WHERE NOT EXISTS (SELECT FROM queue q WHERE q.id = queue)", 5),
    ("DELETE FROM job USING queue q WHERE q.id + 0 = queue + 0 AND name = 'video'", 12),
    ("MERGE INTO job USING queue q ON q.id = queue WHEN MATCHED AND due < 35 THEN DELETE", 46),
    (
        "MERGE INTO job USING queue q ON q.id = job.id WHEN MATCHED AND due = 60 THEN DO NOTHING WHEN MATCHED THEN \
         DELETE",
        2,
    ),
];

async fn create_jobs(session: &mut Session, table: &str) {
    session.run(&format!("{table}; {ROWS}")).await;
}

/// The ids of the jobs that other sessions have locked, as digits.
async fn locked(session: &mut Session) -> i64 {
    let ids = "SELECT coalesce(string_agg(id::text, '' ORDER BY id), '0') FROM job";
    session.number(&format!("{ids} WHERE id NOT IN (SELECT id FROM job FOR UPDATE SKIP LOCKED)")).await
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_statement_locks_the_rows_that_it_returns_or_changes() {
    for table in JOBS {
        scene("", async |_, mut one, mut other| {
            create_jobs(&mut one, table).await;
            for begin in ["BEGIN", READ_COMMITTED] {
                for (statement, ids) in STATEMENTS {
                    one.run(&format!("{begin}; {statement}")).await;
                    assert_eq!(locked(&mut other).await, *ids, "{table}; {begin}; {statement}");
                    one.run("ROLLBACK").await;
                    // The locks of writes are released in the background.
                    sleep(Duration::from_millis(100)).await;
                }
            }
        });
    }
}

#[test]
fn a_row_that_a_policy_hides_is_not_locked() {
    scene("", async |_, mut one, mut other| {
        create_jobs(&mut one, JOBS[0]).await;
        one.run("CREATE ROLE worker; GRANT ALL ON job, queue TO worker; ALTER TABLE job ENABLE ROW LEVEL SECURITY")
            .await;
        one.run("CREATE POLICY own ON job USING (queue IN (SELECT id + 0 FROM queue WHERE name = 'video'))").await;
        one.run("BEGIN; SET ROLE worker; DELETE FROM job WHERE due / 10 < 6").await;
        assert_eq!(locked(&mut other).await, 2);
    });
}

#[test]
fn a_statement_does_not_wait_for_rows_that_it_leaves_alone() {
    scene("", async |_, mut one, mut other| {
        create_jobs(&mut one, JOBS[0]).await;
        one.run(&format!("{READ_COMMITTED}; UPDATE job SET due = 4 WHERE id = 1; INSERT INTO job VALUES (7)")).await;
        other.run(&format!("SET lock_timeout = '1s'; {READ_COMMITTED}")).await;
        for statement in [
            "UPDATE job SET due = 0 WHERE id = 1 AND due = 4",
            "DELETE FROM job WHERE id = 7",
            "DELETE FROM job USING (VALUES (2), (7)) v (id) WHERE v.id = job.id",
            "UPDATE job SET due = 0 FROM (SELECT id FROM job LIMIT 1 FOR UPDATE SKIP LOCKED) s WHERE s.id = job.id",
        ] {
            assert_eq!(other.code(statement).await, "", "{statement}");
        }
    });
}

#[test]
fn a_joined_row_is_checked_again_after_a_wait() {
    let change = "UPDATE job SET due = due + 1 FROM queue q WHERE q.id + 0 = queue + 0 AND name = 'video'";
    for (begin, code, sum) in [
        (READ_COMMITTED, "", 201),
        ("BEGIN; SELECT FROM t", "", 201),
        ("BEGIN; SELECT due FROM job WHERE id = 1", "40001", 200),
        ("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t", "40001", 200),
    ] {
        scene("", async |_, mut waiter, mut holder| {
            create_jobs(&mut holder, JOBS[0]).await;
            waiter.run(begin).await;
            let held = ["UPDATE job SET due = 100, queue = id WHERE id < 3", "SELECT 1"];
            assert_eq!(beside(&mut waiter, change, &mut holder, held).await, [code, ""], "{begin}");
            waiter.run("COMMIT").await;
            assert_eq!(holder.number("SELECT sum(due) FROM job WHERE id < 3").await, sum, "{begin}");
        });
    }
}

#[test]
fn a_worker_gets_no_outdated_job() {
    scene("", async |_, mut worker, mut other| {
        create_jobs(&mut worker, JOBS[0]).await;
        for (change, due) in
            [("UPDATE job SET queue = 2 WHERE id = 6", 30), ("UPDATE job SET due = 31 WHERE id = 4", 31)]
        {
            worker.run("BEGIN; SELECT FROM t").await;
            other.run(change).await;
            assert_eq!(worker.number("SELECT due FROM mail ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED").await, due);
            worker.run("UPDATE t SET n = n + 1; COMMIT").await;
        }
    });
}

#[test]
fn rows_are_locked_in_the_order_of_the_query_over_several_ranges() {
    scene("", async |_, mut waiter, mut holder| {
        create_jobs(&mut holder, JOBS[0]).await;
        holder.run("ALTER TABLE job SPLIT AT VALUES (3)").await;
        let held = ["SELECT FROM job WHERE id = 5 FOR UPDATE", "SELECT FROM job WHERE id = 1 FOR UPDATE NOWAIT"];
        assert_eq!(beside(&mut waiter, "SELECT FROM job ORDER BY due FOR UPDATE", &mut holder, held).await, ["", ""]);
    });
}

#[test]
fn a_locking_cursor_of_a_routine_leaves_out_the_rows_that_were_deleted_since() {
    const QUERY: &str = "SELECT id FROM job ORDER BY id FOR UPDATE";
    scene("", async |_, mut session, _| {
        create_jobs(&mut session, JOBS[0]).await;
        for (head, ids) in [
            ("FOR r IN c LOOP".to_owned(), 135),
            ("OPEN c; LOOP FETCH c INTO r; EXIT WHEN NOT FOUND;".to_owned(), 135),
            (format!("OPEN d FOR EXECUTE '{QUERY}'; LOOP FETCH d INTO r; EXIT WHEN NOT FOUND;"), 135),
            (format!("FOR r IN {QUERY} LOOP"), 123_456),
        ] {
            let variables = format!("c CURSOR FOR {QUERY}; d refcursor; r record");
            let body = "DELETE FROM job WHERE id = r.id + 1; UPDATE t SET n = 10 * n + r.id";
            session.run(&format!("BEGIN; DO $$ DECLARE {variables}; BEGIN {head} {body}; END LOOP; END $$")).await;
            assert_eq!(session.number("SELECT n FROM t").await, ids, "{head}");
            session.run("ROLLBACK").await;
        }
    });
}

#[test]
fn a_row_that_the_transaction_has_changed_does_not_count_towards_a_limit() {
    scene("", async |_, mut one, mut other| {
        create_jobs(&mut one, JOBS[0]).await;
        let (first, delete) = ("ORDER BY due LIMIT 1 FOR UPDATE OF job", "DELETE FROM job WHERE id = 6");
        one.run(&format!("CREATE FUNCTION purge() RETURNS bool LANGUAGE sql AS '{delete}; SELECT true'")).await;
        one.run("CREATE FUNCTION calm() RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN purge(); END'").await;
        for statement in [
            format!("SELECT FROM job WHERE id <> 6 OR purge() {first}"),
            format!("SELECT FROM job WHERE id <> 6 OR calm() {first}"),
            format!("WITH gone AS ({delete} RETURNING 1) SELECT FROM job, gone {first}"),
            format!("DECLARE c CURSOR FOR SELECT FROM job {first}; {delete}; FETCH c"),
        ] {
            one.run(&format!("BEGIN; {statement}")).await;
            assert_eq!(locked(&mut other).await, 56, "{statement}");
            one.run("ROLLBACK").await;
        }
    });
}

#[test]
fn a_volatile_condition_beside_the_key_does_not_turn_a_wait_into_a_conflict() {
    scene("", async |_, mut waiter, mut holder| {
        create_jobs(&mut holder, JOBS[0]).await;
        waiter.run("BEGIN; SELECT FROM t").await;
        let change = "UPDATE job SET due = due + 1 WHERE id = 1 AND due > random()";
        assert_eq!(beside(&mut waiter, change, &mut holder, [change, "SELECT 1"]).await, ["", ""]);
    });
}

#[test]
fn a_row_that_its_condition_has_written_stays_locked() {
    scene("", async |_, mut holder, mut other| {
        holder.run("CREATE FUNCTION touch(key int) RETURNS bool LANGUAGE sql AS 'UPDATE t SET n = 1 WHERE id = key RETURNING false'").await;
        holder.run("BEGIN; SELECT FROM t WHERE id = 1 AND touch(id) FOR UPDATE").await;
        assert_eq!(other.code("SELECT FROM t FOR UPDATE NOWAIT").await, "55P03");
    });
}

#[test]
fn a_row_that_fails_a_condition_with_locks_of_its_own_is_released() {
    scene("", async |_, mut holder, mut other| {
        create_jobs(&mut holder, JOBS[0]).await;
        holder.run("CREATE FUNCTION touch(key int) RETURNS bool LANGUAGE sql AS 'SELECT false FROM job WHERE id = key FOR UPDATE'").await;
        holder.run("BEGIN; SELECT FROM job WHERE id = 1 AND touch(id + 1) FOR UPDATE").await;
        assert_eq!(other.code("SELECT FROM job WHERE id = 1 FOR UPDATE NOWAIT").await, "");
        assert_eq!(other.code("SELECT FROM job WHERE id = 2 FOR UPDATE NOWAIT").await, "55P03");
    });
}

#[test]
fn skip_locked_strengthens_the_lock_of_an_updated_row_or_skips_it() {
    scene("", async |_, mut worker, mut sharer| {
        let update = format!("{READ_COMMITTED}; UPDATE t SET n = 1 WHERE id = 1; INSERT INTO t VALUES (2, 0)");
        let share = "SELECT FROM t WHERE id = 1 FOR KEY SHARE NOWAIT";
        for (keys, inserted) in [("= 1", 0), ("IN (1, 2)", 1), ("< 3", 1), ("< 2 LIMIT 1", 0)] {
            let take = format!("SELECT count(*) FROM (SELECT FROM t WHERE id {keys} FOR UPDATE SKIP LOCKED) s");
            sharer.run(&format!("{READ_COMMITTED}; {share}")).await;
            worker.run(&update).await;
            assert_eq!(worker.number(&take).await, inserted, "{keys}");
            sharer.run("ROLLBACK").await;
            assert_eq!(worker.number(&take).await, inserted + 1, "{keys}");
            assert_eq!(sharer.code(share).await, "55P03", "{keys}");
            worker.run("ROLLBACK").await;
        }
    });
}

#[test]
fn own_writes_do_not_make_a_limit_lock_more_rows() {
    scene("", async |_, mut worker, mut other| {
        worker.run("INSERT INTO t VALUES (2, 0), (3, 0), (4, 0)").await;
        let free = "SELECT sum(id) FROM (SELECT id FROM t FOR UPDATE SKIP LOCKED) free";
        for (write, first, sum) in [
            ("DELETE FROM t WHERE id = 3", 1, 2 + 4),
            ("DELETE FROM t WHERE id IN (1, 4)", 2, 3),
            ("INSERT INTO t VALUES (0, 0)", 0, 1 + 2 + 3 + 4),
        ] {
            for wait in ["", "NOWAIT", "SKIP LOCKED"] {
                worker.run(&format!("{READ_COMMITTED}; {write}")).await;
                let take = format!("SELECT id FROM t ORDER BY id LIMIT 1 FOR UPDATE {wait}");
                assert_eq!([worker.number(&take).await, other.number(free).await], [first, sum], "{write} {wait}");
                worker.run("ROLLBACK").await;
            }
        }
    });
}

#[test]
fn a_limit_beside_own_writes_goes_on_with_a_changed_row() {
    scene("", async |_, mut worker, mut holder| {
        let take = "BEGIN; INSERT INTO t VALUES (9, 0); SELECT FROM t ORDER BY id LIMIT 1 FOR UPDATE; COMMIT";
        let change = ["UPDATE t SET n = 1 WHERE id = 1", "SELECT 1"];
        assert_eq!(beside(&mut worker, take, &mut holder, change).await, ["", ""]);
    });
}

#[test]
fn a_limit_passes_many_own_deletions_in_both_directions() {
    scene("", async |_, mut worker, _| {
        worker.run("INSERT INTO t SELECT id, 0 FROM generate_series(2, 40) id").await;
        worker.run(&format!("{READ_COMMITTED}; DELETE FROM t WHERE id NOT BETWEEN 15 AND 25")).await;
        for (order, sum) in [("ASC", 15 + 16), ("DESC", 25 + 24)] {
            let take = format!("SELECT sum(id) FROM (SELECT id FROM t ORDER BY id {order} LIMIT 2 FOR UPDATE) taken");
            assert_eq!(worker.number(&take).await, sum);
        }
    });
}

#[test]
fn a_wait_that_was_given_up_in_a_savepoint_gets_no_lock_later() {
    scene("", async |_, mut waiter, mut holder| {
        let lock = "SELECT FROM t WHERE id = 1 FOR UPDATE";
        holder.run(&format!("{READ_COMMITTED}; {lock}")).await;
        waiter.run(&format!("{READ_COMMITTED}; SET LOCAL lock_timeout = '100ms'; SAVEPOINT s")).await;
        assert_eq!(waiter.code(lock).await, "55P03");
        waiter.run("ROLLBACK TO s").await;
        holder.run("COMMIT").await;
        assert_eq!(holder.code(&format!("{lock} NOWAIT")).await, "");
    });
}
