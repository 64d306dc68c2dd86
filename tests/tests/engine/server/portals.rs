//! Portals beside cursors, statements that fail to parse, COPY that waits, and texts in other encodings.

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
