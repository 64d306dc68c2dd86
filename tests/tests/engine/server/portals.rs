//! Portals beside cursors and later statements, statements that fail to parse, COPY that waits, and texts in other
//! encodings.

use super::raw::{Raw, message, query, run};
use super::*;

fn parse(sql: &str) -> Vec<u8> {
    message(b'P', format!("\0{sql}\0\0\0").as_bytes())
}

fn bind(portal: &str) -> Vec<u8> {
    message(b'B', format!("{portal}\0\0\0\0\0\0\0\0").as_bytes())
}

fn execute(portal: &str, max_rows: u8) -> Vec<u8> {
    message(b'E', &[portal.as_bytes(), &[0, 0, 0, 0, max_rows]].concat())
}

async fn ask(raw: &mut Raw, sql: &str) -> String {
    raw.send(query(sql)).await;
    raw.until(b'Z').await
}

async fn pipeline(raw: &mut Raw, messages: &[Vec<u8>]) -> String {
    raw.send([messages.concat(), message(b'S', b"")].concat()).await;
    raw.until(b'Z').await
}

#[tokio::test]
async fn portals_and_cursors_share_their_names_and_end_at_rollback_to() {
    let server = Server::start().await;
    let raw = &mut Raw::connect(&server).await;
    ask(raw, "BEGIN; DECLARE c CURSOR FOR SELECT generate_series(1, 3); SAVEPOINT s").await;
    assert_eq!(pipeline(raw, &[execute("c", 2), execute("c", 0)]).await, "D(1) D(2) s D(3) C(SELECT 1) Z(T)");
    assert_eq!(pipeline(raw, &[parse("SELECT generate_series(7, 9)"), bind("p")]).await, "1 2 Z(T)");
    assert_eq!(ask(raw, "FETCH p").await, "T D(7) C(FETCH 1) Z(T)");
    assert_eq!(pipeline(raw, &[execute("p", 1)]).await, "D(8) s Z(T)");
    assert_eq!(pipeline(raw, &[parse("SELECT 1"), bind("c")]).await, "1 E(42P03 cursor \"c\" already exists) Z(E)");
    ask(raw, "ROLLBACK TO s").await;
    assert_eq!(pipeline(raw, &[message(b'C', b"Pc\0")]).await, "3 Z(T)");
    assert_eq!(ask(raw, "SELECT count(*) FROM pg_cursors").await, "T D(0) C(SELECT 1) Z(T)");
    assert_eq!(pipeline(raw, &[execute("p", 1)]).await, "E(34000 portal \"p\" does not exist) Z(E)");
    server.stop().await;
}

#[tokio::test]
async fn a_failed_parse_leaves_no_unnamed_statement() {
    let server = Server::start().await;
    let raw = &mut Raw::connect(&server).await;
    assert_eq!(pipeline(raw, &[run("-- note\rselect 1", 0)]).await, "1 2 T D(1) C(SELECT 1) Z(I)");
    pipeline(raw, &[parse("SELEC")]).await;
    assert_eq!(pipeline(raw, &[bind("")]).await, "E(26000 unnamed prepared statement does not exist) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn a_parameter_of_type_void_is_no_argument() {
    let server = Server::start().await;
    let raw = &mut Raw::connect(&server).await;
    for sql in ["SELECT * FROM upper($1, 'a') AS result", "SELECT upper($1, 'a')"] {
        let parse = message(b'P', &[b"\0", sql.as_bytes(), b"\0\0\x01", &2278u32.to_be_bytes()].concat());
        let bind = message(b'B', b"\0\0\0\0\0\x01\xff\xff\xff\xff\0\0");
        assert_eq!(pipeline(raw, &[parse, bind, execute("", 0)]).await, "1 2 D(A) C(SELECT 1) Z(I)");
    }
    server.stop().await;
}

#[tokio::test]
async fn statement_timeout_ends_a_copy_that_waits() {
    let server = Server::start().await;
    let raw = &mut Raw::connect(&server).await;
    ask(raw, "CREATE TABLE t (a text); SET statement_timeout = '200ms'").await;
    assert_eq!(ask(raw, "COPY t FROM STDIN").await, "G E(57014 canceling statement due to statement timeout) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn the_data_of_copy_are_converted_once() {
    let server = Server::start().await;
    let raw = &mut Raw::connect(&server).await;
    ask(raw, "CREATE TABLE t (a text); SET client_encoding = 'WIN1252'").await;
    let binary = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0\0\x01\0\0\0\x01\x80\xff\xff";
    for (options, data) in [
        ("", &b"\x80\n"[..]),
        ("(ENCODING 'WIN1252')", b"\x80\n"),
        ("(ENCODING 'UTF8')", "€\n".as_bytes()),
        ("(FORMAT binary)", binary),
    ] {
        raw.send([query(&format!("COPY t FROM STDIN {options}")), message(b'd', data), message(b'c', b"")].concat())
            .await;
        assert_eq!(raw.until(b'Z').await, "G C(COPY 1) Z(I)", "{options}");
        raw.send(query(&format!("COPY t TO STDOUT {options}"))).await;
        assert!(raw.bytes_until(b'c').await.ends_with(data), "{options}");
        raw.until(b'Z').await;
        assert_eq!(ask(raw, "DELETE FROM t RETURNING ascii(a)").await, "T D(8364) C(DELETE 1) Z(I)", "{options}");
    }
    server.stop().await;
}

#[tokio::test]
async fn a_transaction_sees_the_snapshot_that_another_exports() {
    let server = Server::start().await;
    let (one, other) = (server.connect().await, server.connect().await);
    one.batch_execute("CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1)").await.unwrap();
    one.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ").await.unwrap();
    let snapshot: String = one.query_one("SELECT pg_export_snapshot()", &[]).await.unwrap().get(0);
    other.batch_execute("INSERT INTO t VALUES (2)").await.unwrap();
    let import =
        format!("BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '{snapshot}'; LOCK t IN SHARE MODE");
    other.batch_execute(&import).await.unwrap();
    other.batch_execute("INSERT INTO t SELECT max(a) + 10 FROM t; COMMIT").await.unwrap();
    assert_eq!(other.query_one("SELECT max(a) FROM t", &[]).await.unwrap().get::<_, i32>(0), 11);
    server.stop().await;
}

/// A connection in a transaction block, with a table `t` of three rows.
async fn in_block(server: &Server, level: &str) -> Raw {
    let mut raw = Raw::connect(server).await;
    ask(&mut raw, "DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3)")
        .await;
    ask(&mut raw, &format!("BEGIN ISOLATION LEVEL {level}")).await;
    raw
}

#[tokio::test]
async fn a_portal_sees_the_rows_as_they_were_at_bind() {
    let server = Server::start().await;
    let other = &mut Raw::connect(&server).await;
    for level in ["READ COMMITTED", "SERIALIZABLE"] {
        let raw = &mut in_block(&server, level).await;
        pipeline(raw, &[parse("SELECT id FROM t ORDER BY id"), bind("p"), bind("")]).await;
        ask(other, "INSERT INTO t VALUES (4)").await;
        assert_eq!(pipeline(raw, &[execute("", 0)]).await, "D(1) D(2) D(3) C(SELECT 3) Z(T)", "{level}");
        ask(raw, "INSERT INTO t VALUES (0); SAVEPOINT s; INSERT INTO t VALUES (5)").await;
        assert_eq!(pipeline(raw, &[execute("p", 1)]).await, "D(1) s Z(T)", "{level}");
        ask(raw, "ROLLBACK TO s").await;
        assert_eq!(pipeline(raw, &[execute("p", 0)]).await, "D(2) D(3) C(SELECT 2) Z(T)", "{level}");
        ask(raw, "ROLLBACK").await;
    }
    // Outside of a block, the statements up to Sync are one transaction.
    let messages = [parse("SELECT count(*) FROM t"), bind("p"), parse("DELETE FROM t"), bind(""), execute("", 0)];
    let answer = pipeline(other, &[messages.concat(), execute("p", 0)]).await;
    assert_eq!(answer, "1 2 1 2 C(DELETE 4) D(4) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn a_change_runs_at_its_first_execute() {
    let server = Server::start().await;
    let raw = &mut in_block(&server, "SERIALIZABLE").await;
    pipeline(raw, &[parse("DELETE FROM t RETURNING id"), bind("p")]).await;
    ask(raw, "INSERT INTO t VALUES (4)").await;
    assert_eq!(pipeline(raw, &[execute("p", 1)]).await, "D(1) s Z(T)");
    assert_eq!(ask(raw, "TRUNCATE t").await, "C(TRUNCATE TABLE) Z(T)");
    assert_eq!(pipeline(raw, &[execute("p", 0)]).await, "D(2) D(3) D(4) C(DELETE 3) Z(T)");
    server.stop().await;
}

#[tokio::test]
async fn a_portal_locks_the_rows_that_it_returns_and_leaves_out_changed_ones() {
    let server = Server::start().await;
    let other = &mut Raw::connect(&server).await;
    for level in ["READ COMMITTED", "SERIALIZABLE"] {
        for is_bound_ahead in [false, true] {
            let raw = &mut in_block(&server, level).await;
            raw.send([parse("SELECT -id FROM t ORDER BY id FOR UPDATE"), bind("p")].concat()).await;
            if is_bound_ahead {
                pipeline(raw, &[]).await;
            }
            assert!(pipeline(raw, &[execute("p", 1)]).await.ends_with("D(-1) s Z(T)"));
            let free = ask(other, "SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED").await;
            assert_eq!(free, "T D(2) D(3) C(SELECT 2) Z(I)", "{level}");
            assert_eq!(ask(raw, "DELETE FROM t WHERE CURRENT OF p RETURNING id").await, "T D(1) C(DELETE 1) Z(T)");
            ask(raw, "DELETE FROM t WHERE id = 2").await;
            assert_eq!(pipeline(raw, &[execute("p", 0)]).await, "D(-3) C(SELECT 1) Z(T)", "{level}");
            ask(raw, "ROLLBACK").await;
        }
    }
    server.stop().await;
}

#[tokio::test]
async fn a_locking_portal_keeps_its_table_in_use_until_it_is_closed() {
    let server = Server::start().await;
    let raw = &mut in_block(&server, "SERIALIZABLE").await;
    let in_use = "E(55006 cannot TRUNCATE TABLE \"t\" because it is being used by active queries in this session) Z(E)";
    for fetch in [Vec::new(), execute("p", 1), execute("p", 0)] {
        pipeline(raw, &[parse("SELECT * FROM t FOR UPDATE"), bind("p"), fetch]).await;
        assert_eq!(ask(raw, "SAVEPOINT s; TRUNCATE t").await, format!("C(SAVEPOINT) {in_use}"));
        ask(raw, "ROLLBACK TO s; CLOSE p").await;
        assert_eq!(ask(raw, "TRUNCATE t; ROLLBACK TO s").await, "C(TRUNCATE TABLE) C(ROLLBACK) Z(T)");
    }
    // A portal that locks nothing holds no table, and still has the rows of its Bind.
    pipeline(raw, &[parse("SELECT count(*) FROM t"), bind("p")]).await;
    assert_eq!(ask(raw, "TRUNCATE t").await, "C(TRUNCATE TABLE) Z(T)");
    assert_eq!(pipeline(raw, &[execute("p", 0)]).await, "D(3) C(SELECT 1) Z(T)");
    server.stop().await;
}

#[tokio::test]
async fn a_portal_that_is_bound_ahead_needs_its_rights_and_its_columns() {
    let server = Server::start().await;
    let raw = &mut in_block(&server, "READ COMMITTED").await;
    ask(raw, "CREATE ROLE low; SAVEPOINT s; SET ROLE low").await;
    let refused = pipeline(raw, &[parse("TABLE t"), bind("p")]).await;
    assert!(refused.ends_with("E(42501 permission denied for table t) Z(E)"), "{refused}");
    ask(raw, "ROLLBACK TO s; SET TRANSACTION READ ONLY").await;
    let refused = pipeline(raw, &[parse("SELECT FROM t FOR UPDATE"), bind("p")]).await;
    assert!(refused.contains("E(25006 "), "{refused}");
    ask(raw, "ROLLBACK TO s; PREPARE q AS TABLE t; ALTER TABLE t ADD n int").await;
    let refused = pipeline(raw, &[message(b'B', b"p\0q\0\0\0\0\0\0\0")]).await;
    assert!(refused.ends_with("E(0A000 cached plan must not change result type) Z(E)"), "{refused}");
    server.stop().await;
}

#[tokio::test]
async fn a_portal_that_is_bound_ahead_counts_from_its_first_execute() {
    let server = Server::start().await;
    let other = &mut Raw::connect(&server).await;
    let raw = &mut in_block(&server, "SERIALIZABLE").await;
    pipeline(raw, &[parse("SELECT id AS bound FROM t"), bind("p")]).await;
    let state = ask(other, "SELECT state FROM pg_stat_activity WHERE query LIKE 'SELECT id AS bound%'").await;
    assert_eq!(state, "T D(idle in transaction) C(SELECT 1) Z(I)");
    pipeline(raw, &[execute("p", 0)]).await;
    let counted = "SELECT calls * 10 + rows FROM pg_stat_statements WHERE query ILIKE 'SELECT id AS bound%'";
    assert_eq!(ask(other, counted).await, "T D(13) C(SELECT 1) Z(I)");
    server.stop().await;
}
