//! Schema changes and large statements beside other writers: they finish, and hold for every row.

use super::{Lines, connect, node};
use quorate::error::{Error, SqlState};
use quorate::session::{Gateway, Session};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

async fn run(session: &mut Session, sql: &str) -> Result<String, Error> {
    let mut out = Lines::default();
    session.simple(sql, &mut out).await.map(|_| out.text)
}

async fn done(session: &mut Session, sql: &str) -> String {
    run(session, sql).await.unwrap_or_else(|error| panic!("{sql}: {error:?}"))
}

/// Writes until `stop` is set. Returns the number of statements that it ran.
async fn write(gateway: Arc<Gateway>, number: usize, stop: Arc<AtomicBool>) -> usize {
    let mut session = connect(gateway, "postgres").await.unwrap();
    let mut count = 0;
    while !stop.load(Ordering::Relaxed) {
        let id = (count * 7 + number) % 60;
        for sql in [
            format!("UPDATE thing SET colour = {} WHERE id = {id}", count % 5),
            format!("DELETE FROM thing WHERE id = {id}"),
            format!("INSERT INTO thing (id, colour) VALUES ({id}, {}) ON CONFLICT DO NOTHING", count % 5),
        ] {
            done(&mut session, &sql).await;
            count += 1;
        }
    }
    count
}

/// Schema changes, each with a query that must return no rows afterwards.
const CHANGES: &[(&str, &str)] = &[
    (
        "CREATE INDEX thing_colour ON thing (colour)",
        "SELECT a.id FROM thing a WHERE NOT EXISTS (SELECT FROM thing b WHERE b.colour = a.colour AND b.id = a.id)",
    ),
    (
        "CREATE UNIQUE INDEX thing_both ON thing (colour DESC, id)",
        "SELECT a.id FROM thing a WHERE (SELECT count(*) FROM thing b WHERE b.colour = a.colour AND b.id = a.id) <> 1",
    ),
    ("ALTER TABLE thing ADD COLUMN size INT NOT NULL DEFAULT 7", "SELECT id FROM thing WHERE size IS NULL"),
    ("ALTER TABLE thing ADD CONSTRAINT bright CHECK (colour < 5)", "SELECT id FROM thing WHERE colour >= 5"),
    ("ALTER TABLE thing ALTER COLUMN colour SET NOT NULL", "SELECT id FROM thing WHERE colour + 0 IS NULL"),
    ("ALTER TABLE thing ALTER COLUMN size TYPE TEXT", "SELECT id FROM thing WHERE size <> '7'"),
    (
        "ALTER TABLE thing ADD FOREIGN KEY (colour) REFERENCES colour",
        "SELECT id FROM thing WHERE colour NOT IN (SELECT id FROM colour)",
    ),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_change_of_a_table_ends_however_many_write_to_it() {
    for rows in [100, 2_500] {
        let node = node().await;
        let mut session = connect(node.gateway(), "postgres").await.unwrap();
        done(&mut session, "CREATE TABLE colour (id INT PRIMARY KEY)").await;
        done(&mut session, "INSERT INTO colour SELECT * FROM generate_series(0, 4)").await;
        done(&mut session, "CREATE TABLE thing (id INT PRIMARY KEY, colour INT)").await;
        done(&mut session, &format!("INSERT INTO thing SELECT i, i % 5 FROM generate_series(1, {rows}) i")).await;
        let stop = Arc::new(AtomicBool::new(false));
        let writers: Vec<_> = (0..3).map(|number| tokio::spawn(write(node.gateway(), number, stop.clone()))).collect();
        for (change, wrong) in CHANGES {
            done(&mut session, change).await;
            assert_eq!(done(&mut session, wrong).await.lines().last(), Some("SELECT 0"), "{change}");
        }
        stop.store(true, Ordering::Relaxed);
        for writer in writers {
            assert!(writer.await.unwrap() > 0);
        }
        for (change, wrong) in CHANGES {
            assert_eq!(done(&mut session, wrong).await.lines().last(), Some("SELECT 0"), "{change}, in the end");
        }
        node.shutdown().await.unwrap();
    }
}

#[tokio::test]
async fn a_change_that_fails_or_is_given_up_leaves_the_table_open() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE thing (id INT PRIMARY KEY, colour INT)").await;
    done(&mut session, "INSERT INTO thing SELECT i, i % 5 FROM generate_series(1, 3000) i").await;
    let failed = run(&mut session, "CREATE UNIQUE INDEX ON thing (colour)").await.unwrap_err();
    assert!(failed.is(SqlState::UNIQUE_VIOLATION), "{failed:?}");
    done(&mut session, "UPDATE thing SET colour = 5 WHERE id = 1").await;
    // The session that runs it disappears halfway.
    let runtime = node.gateway().runtime.clone();
    let index = "CREATE INDEX thing_colour ON thing (colour)";
    for timeout in (5..60).step_by(5) {
        let mut leaving = connect(node.gateway(), "postgres").await.unwrap();
        if runtime.timeout(Duration::from_millis(timeout), run(&mut leaving, index)).await.is_some() {
            break;
        }
        drop(leaving);
        done(&mut session, "UPDATE thing SET colour = 5 WHERE id = 2").await;
    }
    done(&mut session, "SET lock_timeout = '10s'; INSERT INTO thing VALUES (0, 0)").await;
    node.shutdown().await.unwrap();
}

/// The keys are so long that the entries take several chunks and several transactions.
#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_unique_index_finds_a_duplicate_however_far_it_is() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE t (id INT PRIMARY KEY, name TEXT)").await;
    done(&mut session, "INSERT INTO t SELECT i, md5(i::text) || repeat('x', 16000) FROM generate_series(1, 2400) i")
        .await;
    let changes = ["CREATE UNIQUE INDEX ON t (name)", "ALTER TABLE t ADD UNIQUE (name)"];
    for twin in [2, 400, 2400] {
        done(&mut session, &format!("UPDATE t SET name = (SELECT name FROM t WHERE id = 1) WHERE id = {twin}")).await;
        for change in changes {
            let failed = run(&mut session, change).await.unwrap_err();
            assert!(failed.is(SqlState::UNIQUE_VIOLATION), "{change}, {twin}: {}", failed.message());
            assert!(failed.detail().unwrap().starts_with("Key (name)=(c4ca4238"));
        }
        done(&mut session, &format!("UPDATE t SET name = NULL WHERE id = {twin}")).await;
    }
    for change in
        ["CREATE UNIQUE INDEX ON t (name) NULLS NOT DISTINCT", "ALTER TABLE t ADD UNIQUE NULLS NOT DISTINCT (name)"]
    {
        assert!(run(&mut session, change).await.unwrap_err().is(SqlState::UNIQUE_VIOLATION), "{change}");
    }
    for change in changes {
        done(&mut session, change).await;
    }
    assert_eq!(done(&mut session, "SELECT count(*) FROM t WHERE name > ''").await, "count\n2397\nSELECT 1\n");
    node.shutdown().await.unwrap();
}

/// Each reads more keys than a read set holds, and the other session writes between them.
#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_large_statement_commits_beside_writers_of_other_rows() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let tables = "CREATE TABLE parent (id INT PRIMARY KEY, n INT); CREATE TABLE apart (n INT); \
                  CREATE TABLE child (id INT PRIMARY KEY, name TEXT UNIQUE, parent INT REFERENCES parent)";
    done(&mut session, tables).await;
    done(&mut session, "INSERT INTO parent SELECT 2 * i, 0 FROM generate_series(1, 18000) i").await;
    for (at, level) in ["SERIALIZABLE", "REPEATABLE READ", "READ COMMITTED"].iter().enumerate() {
        let rows = format!("SELECT 8 * i + {at}, md5(i || '{level}'), 2 * i FROM generate_series(1, 18000) i");
        done(&mut session, &format!("BEGIN ISOLATION LEVEL {level}; INSERT INTO child {rows}")).await;
        let beside = format!(
            "INSERT INTO apart VALUES (0); UPDATE parent SET n = n + 1 WHERE id = 500; \
             INSERT INTO child VALUES ({at} * 8 + 4003, md5('{level}'), 2)"
        );
        done(&mut other, &beside).await;
        done(&mut session, "COMMIT").await;
    }
    assert_eq!(done(&mut other, "SELECT count(*) FROM child").await, "count\n54003\nSELECT 1\n");
    node.shutdown().await.unwrap();
}

/// Below SERIALIZABLE reads are not validated, so only a write conflict can protect a key that was found free.
#[tokio::test]
async fn a_key_that_was_found_free_is_not_written_over() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE t (id INT PRIMARY KEY, name INT UNIQUE)").await;
    for rows in [1, 100, 18_000] {
        for (clause, taken) in [("", "(-1, 1)"), ("", "(1, -1)"), ("ON CONFLICT DO NOTHING", "(-1, 1)")] {
            let load = format!("INSERT INTO t SELECT i, i FROM generate_series({rows}, 1, -1) i {clause}");
            done(&mut session, &format!("BEGIN ISOLATION LEVEL REPEATABLE READ; {load}")).await;
            done(&mut other, &format!("INSERT INTO t VALUES {taken}")).await;
            assert!(run(&mut session, "COMMIT").await.unwrap_err().is_retryable());
            done(&mut other, "TRUNCATE t").await;
        }
    }
    node.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_foreign_key_of_many_rows_is_checked_while_its_parent_grows() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE parent (id INT PRIMARY KEY); CREATE TABLE child (parent INT)").await;
    done(&mut session, "INSERT INTO parent SELECT 2 * i FROM generate_series(1, 18000) i").await;
    done(&mut session, "INSERT INTO child SELECT id FROM parent").await;
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let stopped = stop.clone();
    let writer = tokio::spawn(async move {
        for id in (1..).step_by(2).take_while(|_| !stopped.load(Ordering::Relaxed)) {
            done(&mut other, &format!("INSERT INTO parent VALUES ({id})")).await;
        }
    });
    for action in [
        "ADD FOREIGN KEY (parent) REFERENCES parent",
        "ADD CONSTRAINT later FOREIGN KEY (parent) REFERENCES parent NOT VALID",
        "VALIDATE CONSTRAINT later",
    ] {
        done(&mut session, &format!("ALTER TABLE child {action}")).await;
        // The time-out is shorter than the wait after which a writer reopens a closed table itself.
        done(&mut session, "SET lock_timeout = 400; DELETE FROM parent WHERE id = 0; RESET lock_timeout").await;
    }
    stop.store(true, Ordering::Relaxed);
    writer.await.unwrap();
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn foreign_keys_to_one_parent_are_added_side_by_side() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1)").await;
    let mut changes = Vec::new();
    for child in ["a", "b", "c"] {
        done(&mut session, &format!("CREATE TABLE {child} AS SELECT 1 AS id FROM generate_series(1, 2500)")).await;
        let mut own = connect(node.gateway(), "postgres").await.unwrap();
        done(&mut own, "SET default_transaction_isolation = 'read committed'; SET statement_timeout = '60s'").await;
        let sql = format!("ALTER TABLE {child} ADD FOREIGN KEY (id) REFERENCES parent");
        changes.push(async move { done(&mut own, &sql).await });
    }
    assert_eq!(futures::future::join_all(changes).await, ["ALTER TABLE\n"; 3]);
    node.shutdown().await.unwrap();
}

/// The change finds the table small, waits for its descriptor, and then finds it large.
#[tokio::test]
async fn a_change_that_begins_anew_does_not_wait_for_its_own_lock() {
    let node = node().await;
    let mut first = connect(node.gateway(), "postgres").await.unwrap();
    let mut second = connect(node.gateway(), "postgres").await.unwrap();
    let mut watcher = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut second, "SET default_transaction_isolation = 'read committed'; SET statement_timeout = '60s'").await;
    for change in ["CREATE INDEX ON t (n)", "ALTER TABLE t ADD UNIQUE (n)", "ALTER TABLE t ADD CHECK (n > 0)"] {
        done(&mut first, "DROP TABLE IF EXISTS t; CREATE TABLE t (n INT)").await;
        done(&mut first, "BEGIN; ALTER TABLE t ADD m INT; INSERT INTO t SELECT * FROM generate_series(1, 2500)").await;
        let commit = async {
            while done(&mut watcher, "SELECT FROM quorate.locks WHERE NOT granted").await.ends_with("SELECT 0\n") {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            done(&mut first, "COMMIT").await
        };
        tokio::join!(done(&mut second, change), commit);
        assert_eq!(done(&mut second, "SELECT count(*) FROM t WHERE n = 7").await, "count\n1\nSELECT 1\n");
    }
    node.shutdown().await.unwrap();
}

/// When a load advances its read ID, it must still notice writes to the keys that it had found free.
#[tokio::test]
async fn a_load_that_goes_on_at_a_later_moment_sees_who_took_its_keys() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE t (id INT PRIMARY KEY); CREATE TABLE hot AS SELECT 0 AS n").await;
    done(&mut session, "BEGIN; INSERT INTO t SELECT * FROM generate_series(1, 20000)").await;
    done(&mut other, "INSERT INTO t VALUES (19500); UPDATE hot SET n = 1").await;
    assert!(run(&mut session, "UPDATE hot SET n = 2; COMMIT").await.unwrap_err().is_retryable());
    assert_eq!(done(&mut other, "SELECT count(*) FROM t").await, "count\n1\nSELECT 1\n");
    node.shutdown().await.unwrap();
}

/// Inserts and deletes a few keys over and over. Returns the errors, each beginning with its SQLSTATE.
async fn contend(gateway: Arc<Gateway>, level: &'static str, number: usize) -> Vec<String> {
    let mut session = connect(gateway, "postgres").await.unwrap();
    let mut failed = Vec::new();
    for round in 0..150 {
        let (first, second) = ((round + number) % 3, (round * 2 + number) % 3);
        let sql = [
            format!("BEGIN ISOLATION LEVEL {level}"),
            format!("INSERT INTO thing VALUES ({first}, {round})"),
            format!("DELETE FROM thing WHERE id = {second}"),
            "COMMIT".to_owned(),
        ];
        for sql in if round % 2 == 0 { &sql[..] } else { &sql[1..3] } {
            if let Err(error) = run(&mut session, sql).await {
                failed.push(format!("{} {sql}: {error:?}", error.sqlstate().unwrap()));
                run(&mut session, "ROLLBACK").await.unwrap();
                break;
            }
        }
    }
    failed
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn read_committed_is_never_asked_to_retry_by_writers_of_the_same_keys() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    done(&mut session, "CREATE TABLE thing (id INT PRIMARY KEY, n INT)").await;
    let start = |level, number| tokio::spawn(contend(node.gateway(), level, number));
    let strict = [start("SERIALIZABLE", 0), start("REPEATABLE READ", 1), start("SERIALIZABLE", 2)];
    for relaxed in [start("READ COMMITTED", 0), start("READ COMMITTED", 1)] {
        let mut failed = relaxed.await.unwrap();
        // Two transactions that wait for each other's keys deadlock at every isolation level.
        failed.retain(|error| !error.starts_with("23505") && !error.starts_with("40P01"));
        assert!(failed.is_empty(), "{failed:#?}");
    }
    for strict in strict {
        strict.await.unwrap();
    }
    node.shutdown().await.unwrap();
}
