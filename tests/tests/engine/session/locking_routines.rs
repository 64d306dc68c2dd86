//! At READ COMMITTED, a volatile routine that has waited for a row lock sees what the lock's holder committed.

use super::{answer, connect, node, run_all};
use quorate::node::Node;
use quorate::session::Session;
use std::time::Duration;

const SETUP: [&str; 6] = [
    "CREATE TABLE shop (id int PRIMARY KEY); CREATE TABLE bill (number int); CREATE TABLE basket (id int PRIMARY KEY)",
    "INSERT INTO shop VALUES (1)",
    "CREATE FUNCTION last(int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN (SELECT max(number) FROM bill); END'",
    "CREATE FUNCTION next(i int) RETURNS int LANGUAGE plpgsql AS 'BEGIN PERFORM FROM shop FOR UPDATE; RETURN last(i) + 1; END'",
    "CREATE FUNCTION fill() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.number := next(0); RETURN NEW; END'",
    "CREATE TRIGGER fill BEFORE INSERT ON bill FOR EACH ROW WHEN (NEW.number IS NULL) EXECUTE FUNCTION fill()",
];

/// Statements, and their rows. The holder commits bill 11 and a third basket, which the statements themselves must not see.
const CASES: [(&str, &str); 3] = [
    ("SELECT next(0) AS n", "12\n"),
    ("SELECT next(id) || ' after ' || last(id) AS n FROM basket", "12 after 10\n12 after 10\n"),
    ("INSERT INTO bill SELECT NULL FROM basket RETURNING number AS n", "12\n13\n"),
];

async fn commit_when_waited_for(node: &Node, holder: &mut Session) {
    let mut watcher = connect(node.gateway(), "postgres").await.unwrap();
    while answer(&mut watcher, "SELECT FROM pg_locks WHERE NOT granted").await.ends_with("SELECT 0\n") {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    run_all(holder, &["COMMIT"]).await;
}

#[tokio::test]
async fn a_routine_catches_up_after_a_lock_and_its_statement_does_not() {
    let node = node().await;
    let mut holder = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut holder, &SETUP).await;
    run_all(&mut other, &["SET default_transaction_isolation = 'read committed'", "SET scan_page_rows = 1"]).await;
    for (sql, rows) in CASES {
        let reset =
            "DELETE FROM bill; DELETE FROM basket; INSERT INTO bill VALUES (10); INSERT INTO basket VALUES (1), (2)";
        let work = "SELECT FROM shop FOR UPDATE; INSERT INTO bill VALUES (11); INSERT INTO basket VALUES (3)";
        run_all(&mut holder, &[reset, "BEGIN", work]).await;
        let (answered, ()) = tokio::join!(answer(&mut other, sql), commit_when_waited_for(&node, &mut holder));
        assert!(
            answered.starts_with(&format!("n\n{rows}")) && answered.lines().count() == rows.lines().count() + 2,
            "{answered}"
        );
    }
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn a_routine_finds_the_table_that_the_holder_has_made() {
    let node = node().await;
    let mut holder = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let function = "CREATE FUNCTION total() RETURNS int LANGUAGE plpgsql AS 'BEGIN PERFORM FROM shop FOR UPDATE; \
        RETURN (SELECT n FROM ledger); EXCEPTION WHEN undefined_table THEN RETURN 0; END'";
    run_all(&mut holder, &[SETUP[0], SETUP[1], function]).await;
    run_all(&mut other, &["SET default_transaction_isolation = 'read committed'"]).await;
    assert_eq!(answer(&mut other, "SELECT total()").await, "total\n0\nSELECT 1\n");
    run_all(&mut holder, &["BEGIN", "SELECT FROM shop FOR UPDATE; CREATE TABLE ledger AS SELECT 7 AS n"]).await;
    let (answered, ()) = tokio::join!(answer(&mut other, "SELECT total()"), commit_when_waited_for(&node, &mut holder));
    assert_eq!(answered, "total\n7\nSELECT 1\n");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn copy_at_read_committed_goes_on_beside_newer_rows() {
    let node = node().await;
    let mut loader = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    let schema = "CREATE TABLE parent (id int PRIMARY KEY, children int);
        CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent, name text);
        CREATE UNIQUE INDEX ON child (lower(name));
        CREATE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            UPDATE parent SET children = children + 1 WHERE id = NEW.parent; RETURN NEW;
        END $$;
        INSERT INTO parent VALUES (1, 0); INSERT INTO child VALUES (1, 1, 'a')";
    run_all(&mut loader, &[schema, "SET default_transaction_isolation = 'read committed'"]).await;
    let trigger = "CREATE TRIGGER tally BEFORE INSERT ON child FOR EACH ROW EXECUTE FUNCTION tally()";
    for (before, meanwhile, line) in [
        ("SELECT", "DELETE FROM child", "1,1,a"),
        ("SELECT", "UPDATE child SET name = 'b'", "2,1,A"),
        ("SELECT", "INSERT INTO parent VALUES (2, 0)", "3,2,c"),
        (trigger, "UPDATE parent SET children = 10", "4,1,d"),
    ] {
        run_all(&mut loader, &[before]).await;
        let mut out = super::Lines::default();
        let mut copy = loader.simple("COPY child FROM STDIN CSV", &mut out).await.unwrap().unwrap();
        run_all(&mut other, &[meanwhile]).await;
        loader.copy_data(&mut copy, line.as_bytes()).await.unwrap();
        loader.copy_done(copy, &mut out).await.expect(meanwhile);
    }
    let found = answer(&mut other, "SELECT array[count(*), (SELECT sum(children) FROM parent)] FROM child").await;
    assert!(found.contains("{4,21}"), "{found}");
    node.shutdown().await.unwrap();
}
