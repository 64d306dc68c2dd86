//! Table locks against each other and against statements, and advisory locks in statements that are run again.

use super::{answer, connect, node, run_all};
use quorate::session::Session;
use std::time::Duration;

/// Each mode, with a mark for those that it conflicts with in PostgreSQL.
const MODES: [(&str, &str); 8] = [
    ("ACCESS SHARE", ".......x"),
    ("ROW SHARE", "......xx"),
    ("ROW EXCLUSIVE", "....xxxx"),
    ("SHARE UPDATE EXCLUSIVE", "...xxxxx"),
    ("SHARE", "..xx.xxx"),
    ("SHARE ROW EXCLUSIVE", "..xxxxxx"),
    ("EXCLUSIVE", ".xxxxxxx"),
    ("ACCESS EXCLUSIVE", "xxxxxxxx"),
];

/// Statements that take the first three modes.
const STATEMENTS: [&str; 3] = ["SELECT * FROM t", "SELECT * FROM t FOR UPDATE", "INSERT INTO t VALUES (1)"];

async fn two(test: impl AsyncFnOnce(&mut Session, &mut Session)) {
    let node = node().await;
    let mut one = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut one, &["CREATE TABLE t (a int)", "CREATE TABLE u (a int)"]).await;
    test(&mut one, &mut other).await;
    node.shutdown().await.unwrap();
}

/// `x` if `sql` cannot have its lock.
async fn mark(session: &mut Session, sql: &str) -> char {
    let answered = answer(session, &format!("BEGIN; {sql}")).await;
    run_all(session, &["ROLLBACK"]).await;
    assert!(!answered.starts_with("ERROR") || answered.starts_with("ERROR 55P03"), "{answered}");
    if answered.starts_with("ERROR") { 'x' } else { '.' }
}

#[tokio::test]
async fn modes_and_statements_conflict_as_in_postgresql() {
    two(async |holder, other| {
        let locks = MODES.iter().map(|(mode, marks)| (format!("LOCK t IN {mode} MODE"), *marks));
        let statements = STATEMENTS.iter().zip(&MODES).map(|(sql, (_, marks))| ((*sql).to_owned(), *marks));
        for (held, marks) in locks.chain(statements) {
            run_all(holder, &["BEGIN", &held]).await;
            let mut found = String::new();
            for (mode, _) in MODES {
                found.push(mark(other, &format!("LOCK t IN {mode} MODE NOWAIT")).await);
            }
            for sql in STATEMENTS {
                found.push(mark(other, &format!("SET LOCAL lock_timeout = '100ms'; {sql}")).await);
            }
            assert_eq!(found, format!("{marks}{}", &marks[..3]), "{held}");
            run_all(holder, &[&STATEMENTS.join("; "), "ROLLBACK"]).await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_statement_that_waited_for_a_table_sees_the_work_of_its_holder() {
    two(async |holder, other| {
        for (level, rows) in [("SERIALIZABLE", 1), ("REPEATABLE READ", 2), ("READ COMMITTED", 3)] {
            run_all(holder, &["BEGIN", "LOCK t", "INSERT INTO t VALUES (1)"]).await;
            run_all(other, &[&format!("BEGIN ISOLATION LEVEL {level}")]).await;
            let commit = async {
                tokio::time::sleep(Duration::from_millis(50)).await;
                run_all(holder, &["COMMIT"]).await;
            };
            let (counted, ()) = tokio::join!(answer(other, "SELECT count(*) FROM t"), commit);
            assert_eq!(counted, format!("count\n{rows}\nSELECT 1\n"), "{level}");
            run_all(other, &["COMMIT"]).await;
        }
    })
    .await;
}

#[tokio::test]
async fn locks_that_wait_for_each_others_statements_are_a_deadlock() {
    two(async |older, younger| {
        run_all(older, &["BEGIN", "INSERT INTO t VALUES (1)"]).await;
        run_all(younger, &["BEGIN", "INSERT INTO u VALUES (1)"]).await;
        let (first, second) = tokio::join!(answer(older, "LOCK u"), answer(younger, "LOCK t"));
        assert_eq!((first.as_str(), &second[..11]), ("LOCK TABLE\n", "ERROR 40P01"));
    })
    .await;
}

#[tokio::test]
async fn a_statement_that_is_run_again_locks_once() {
    two(async |one, other| {
        run_all(other, &["INSERT INTO t VALUES (0)", "BEGIN", "UPDATE t SET a = 1"]).await;
        run_all(one, &["SET default_transaction_isolation = 'read committed'"]).await;
        let commit = async {
            tokio::time::sleep(Duration::from_millis(50)).await;
            run_all(other, &["COMMIT"]).await;
        };
        let (updated, ()) =
            tokio::join!(answer(one, "UPDATE t SET a = a + (SELECT pg_try_advisory_lock(7)::int)"), commit);
        assert_eq!(updated, "UPDATE 1\n");
        run_all(one, &["SELECT pg_advisory_unlock(7)"]).await;
        assert_eq!(answer(other, "SELECT pg_try_advisory_lock(7) AS free").await, "free\nt\nSELECT 1\n");
    })
    .await;
}
