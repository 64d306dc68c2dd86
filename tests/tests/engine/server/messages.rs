//! Answers that PostgreSQL gives to less common messages.

use super::raw::{Raw, message, query, run};
use super::*;

const SYNC: [u8; 5] = [b'S', 0, 0, 0, 4];

/// Execute of the unnamed portal.
fn execute(max_rows: u8) -> Vec<u8> {
    message(b'E', &[0, 0, 0, 0, max_rows])
}

/// Sends messages, each list up to a ReadyForQuery, and compares the answers.
async fn converse(raw: &mut Raw, talk: &[(&[Vec<u8>], &str)]) {
    for (messages, expected) in talk {
        raw.send(messages.concat()).await;
        assert_eq!(raw.until(b'Z').await, *expected);
    }
}

#[tokio::test]
async fn a_limit_that_is_reached_suspends() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let sync = || SYNC.to_vec();
    let talk: [(&[Vec<u8>], &str); 5] = [
        (&[run("SELECT generate_series(1, 2)", 2), execute(2), sync()], "1 2 T D(1) D(2) s C(SELECT 0) Z(I)"),
        (&[run("SELECT generate_series(1, 2)", 3), execute(3), sync()], "1 2 T D(1) D(2) C(SELECT 2) C(SELECT 0) Z(I)"),
        (&[run("SHOW server_encoding", 0), execute(0), sync()], "1 2 T D(UTF8) C(SHOW) C(SHOW) Z(I)"),
        (&[query("CREATE TABLE t (a INT)")], "C(CREATE TABLE) Z(I)"),
        (
            &[run("INSERT INTO t VALUES (1), (2), (3) RETURNING a", 2), execute(2), execute(2), sync()],
            "1 2 T D(1) D(2) s D(3) C(INSERT 0 1) C(INSERT 0 0) Z(I)",
        ),
    ];
    converse(&mut raw, &talk).await;
    server.stop().await;
}

#[tokio::test]
async fn a_kept_description_follows_formats_and_encoding() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parse = message(b'P', "s\0SELECT 1 AS é\0\0\0".as_bytes());
    converse(&mut raw, &[(&[parse, SYNC.to_vec()], "1 Z(I)")]).await;
    for (encoding, format, name) in
        [("UTF8", 0, "é".as_bytes()), ("UTF8", 1, "é".as_bytes()), ("LATIN1", 1, &b"\xe9"[..])]
    {
        raw.send(query(&format!("SET client_encoding = '{encoding}'"))).await;
        raw.until(b'Z').await;
        let bind = message(b'B', &[0, b's', 0, 0, 0, 0, 0, 0, 1, 0, format]);
        for _ in 0..2 {
            raw.send([bind.clone(), message(b'D', b"P\0"), SYNC.to_vec()].concat()).await;
            let description = raw.bytes_until(b'T').await;
            assert!(description[2..].starts_with(name) && description.last() == Some(&format), "{description:?}");
            assert_eq!(raw.until(b'Z').await, "Z(I)");
        }
    }
    server.stop().await;
}

#[tokio::test]
async fn messages_are_answered_wherever_the_reads_of_the_socket_cut_them() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parse = message(b'P', b"s\0SELECT $1::int\0\0\0");
    converse(&mut raw, &[(&[parse, SYNC.to_vec()], "1 Z(I)")]).await;
    let request = |number: u32| {
        let value = number.to_string();
        let bind = [&b"\0s\0\0\0\0\x01\0\0\0"[..], &[value.len() as u8], value.as_bytes(), &[0, 0]].concat();
        [message(b'B', &bind), message(b'D', b"P\0"), execute(0), SYNC.to_vec()].concat()
    };
    raw.send((0..500).flat_map(request).collect::<Vec<u8>>()).await;
    for number in 0..500 {
        assert_eq!(raw.until(b'Z').await, format!("2 T D({number}) C(SELECT 1) Z(I)"));
    }
    server.stop().await;
}

#[tokio::test]
async fn a_suspended_portal_is_refused_in_a_failed_transaction() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let failed = "current transaction is aborted, commands ignored until end of transaction block";
    converse(
        &mut raw,
        &[
            (&[query("BEGIN")], "C(BEGIN) Z(T)"),
            (&[run("SELECT generate_series(1, 1000)", 1), SYNC.to_vec()], "1 2 T D(1) s Z(T)"),
            (
                &[message(b'P', b"broken\0SELEC\0\0\0"), SYNC.to_vec()],
                "E(42601 syntax error at or near \"SELEC\") Z(E)",
            ),
            (&[execute(1), SYNC.to_vec()], &format!("E(25P02 {failed}) Z(E)")),
            // Also a text that was prepared before.
            (&[run("SELECT generate_series(1, 1000)", 0), SYNC.to_vec()], &format!("E(25P02 {failed}) Z(E)")),
            (&[query("ROLLBACK")], "C(ROLLBACK) Z(I)"),
        ],
    )
    .await;
    server.stop().await;
}

#[tokio::test]
async fn settings_of_a_pipeline_hold_in_it_and_are_undone_with_it() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let sync = || SYNC.to_vec();
    let warning = "N(25P01 SET LOCAL can only be used in transaction blocks)";
    let (local, show) = (run("SET LOCAL statement_timeout = '3s'", 0), run("SHOW statement_timeout", 0));
    converse(
        &mut raw,
        &[
            (&[local, show, sync()], &format!("1 2 n {warning} C(SET) 1 2 T D(3s) C(SHOW) Z(I)")),
            (
                &[run("SET application_name = 'x'", 0), run("SELECT nope", 0), sync()],
                "1 2 n C(SET) E(42703 column \"nope\" does not exist) Z(I)",
            ),
            (&[query("SHOW application_name")], "T D() C(SHOW) Z(I)"),
            (&[run("VACUUM", 0), run("SELECT 1", 0), sync()], "1 2 n C(VACUUM) 1 2 T D(1) C(SELECT 1) Z(I)"),
            (
                &[run("SELECT 1", 0), run("VACUUM", 0), sync()],
                "1 2 T D(1) C(SELECT 1) 1 2 n E(25001 VACUUM cannot be executed within a pipeline) Z(I)",
            ),
        ],
    )
    .await;
    server.stop().await;
}

#[tokio::test]
async fn clients_are_told_of_settings_that_changed_whatever_changed_them() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    converse(
        &mut raw,
        &[
            (&[query("BEGIN; SAVEPOINT a")], "C(BEGIN) C(SAVEPOINT) Z(T)"),
            (&[query("SET application_name = 'x'")], "C(SET) S(application_name) Z(T)"),
            (&[query("SET application_name = 'x'")], "C(SET) Z(T)"),
            (&[query("ROLLBACK TO a")], "C(ROLLBACK) S(application_name) Z(T)"),
            (
                &[query("SELECT set_config('TimeZone', 'Europe/Berlin', true)")],
                "T D(Europe/Berlin) C(SELECT 1) S(TimeZone) Z(T)",
            ),
            (&[query("COMMIT")], "C(COMMIT) S(TimeZone) Z(I)"),
        ],
    )
    .await;
    server.stop().await;
}

#[tokio::test]
async fn functions_can_be_called_by_their_oids() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let now = message(b'F', &[&1299u32.to_be_bytes()[..], &[0; 6]].concat());
    let unknown = message(b'F', &[&1u32.to_be_bytes()[..], &[0; 6]].concat());
    converse(
        &mut raw,
        &[
            (std::slice::from_ref(&now), "V Z(I)"),
            (&[unknown], "E(42883 function with OID 1 does not exist) Z(I)"),
            (&[query("BEGIN; SELECT nope")], "C(BEGIN) E(42703 column \"nope\" does not exist) Z(E)"),
        ],
    )
    .await;
    raw.send(now).await;
    assert!(raw.until(b'Z').await.starts_with("E(25P02 "));
    server.stop().await;
}

#[tokio::test]
async fn an_empty_char_is_a_zero_byte_in_binary() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parse = message(b'P', b"\0SELECT ''::\"char\", $1::\"char\" = ''\0\0\0");
    let bind = message(b'B', b"\0\0\0\x01\0\x01\0\x01\0\0\0\x01\0\0\x01\0\x01");
    raw.send([parse, bind, execute(0), SYNC.to_vec()].concat()).await;
    assert_eq!(raw.until(b'Z').await, "1 2 D(\0,\x01) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn texts_are_in_the_encoding_of_the_client() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    raw.send(query("SET client_encoding = latin1")).await;
    assert_eq!(raw.until(b'Z').await, "C(SET) S(client_encoding) Z(I)");
    raw.send(message(b'Q', b"SELECT length('\xe9'), '\xe9' = U&'\\00E9'\0")).await;
    assert_eq!(raw.until(b'Z').await, "T D(1,t) C(SELECT 1) Z(I)");
    raw.send(query("SELECT 'x', chr(233)")).await;
    let answer = raw.bytes_until(b'Z').await;
    assert!(answer.windows(5).any(|bytes| bytes == [0, 0, 0, 1, 0xe9]), "{answer:?}");
    raw.send(query("SELECT chr(8364)")).await;
    let answer = raw.until(b'Z').await;
    assert!(answer.starts_with("T E(22P05 character with byte sequence 0xe2 0x82 0xac in encoding"), "{answer}");
    server.stop().await;
}

#[tokio::test]
async fn a_silent_session_ends_when_it_asked_for_that() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    raw.send(query("SET idle_session_timeout = '10ms'")).await;
    assert_eq!(raw.until(b'Z').await, "C(SET) Z(I)");
    assert_eq!(raw.until(b'Z').await, "E(57P05 terminating connection due to idle-session timeout)");
    server.stop().await;
}

#[tokio::test]
async fn both_protocols_write_values_in_the_style_of_the_session() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let values = "SELECT 0.1::float8 + 0.2, 0.1::float4, date '2020-01-02', timestamp '2020-01-02 03:04:05', interval '1 day 2 h'";
    let plain = "D(0.30000000000000004,0.1,2020-01-02,2020-01-02 03:04:05,1 day 02:00:00)";
    let styled = "D(0.3,0.1,02.01.2020,02.01.2020 03:04:05,P1DT2H)";
    for (style, row) in
        [("", plain), ("SET extra_float_digits = 0; SET datestyle = german; SET intervalstyle = iso_8601", styled)]
    {
        raw.send(query(style)).await;
        raw.until(b'Z').await;
        let simple = format!("T {row} C(SELECT 1) Z(I)");
        converse(
            &mut raw,
            &[(&[query(values)], &simple), (&[run(values, 0), SYNC.to_vec()], &format!("1 2 {simple}"))],
        )
        .await;
    }
    server.stop().await;
}

#[tokio::test]
async fn a_change_between_text_and_a_named_type_is_a_change_of_the_result() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let create = "CREATE DOMAIN word AS text; CREATE TABLE t (a text); INSERT INTO t VALUES ('10.0.0.1')";
    let parse = message(b'P', b"s\0SELECT a FROM t\0\0\0");
    let retype = |ty: &str| [query(&format!("ALTER TABLE t ALTER a TYPE {ty} USING a::{ty}"))];
    let again = [message(b'B', b"\0s\0\0\0\0\0\0\0"), execute(0), SYNC.to_vec()];
    let refused = "E(0A000 cached plan must not change result type) Z(I)";
    converse(
        &mut raw,
        &[
            (&[query(create)], "C(CREATE DOMAIN) C(CREATE TABLE) C(INSERT 0 1) Z(I)"),
            (&[parse, SYNC.to_vec()], "1 Z(I)"),
            (&retype("word"), "C(ALTER TABLE) Z(I)"),
            (&again, "2 D(10.0.0.1) C(SELECT 1) Z(I)"),
            (&retype("inet"), "C(ALTER TABLE) Z(I)"),
            (&again, refused),
            // By now the new plan is kept.
            (&again, &format!("2 {refused}")),
        ],
    )
    .await;
    server.stop().await;
}

#[tokio::test]
async fn a_statement_outlives_a_type_that_is_made_again_in_the_same_form() {
    let server = Server::start().await;
    let client = server.connect().await;
    let create = "CREATE TYPE tone AS ENUM ('low'); CREATE TABLE t AS SELECT '{low}'::tone[] AS a";
    client.batch_execute(create).await.unwrap();
    let statement = client.prepare("SELECT a FROM t").await.unwrap();
    client.batch_execute(&format!("DROP TABLE t; DROP TYPE tone; {create}")).await.unwrap();
    assert_eq!(client.query(&statement, &[]).await.unwrap().len(), 1);
    let other = "DROP TABLE t; DROP TYPE tone; CREATE DOMAIN tone AS inet; CREATE TABLE t (a tone[])";
    client.batch_execute(other).await.unwrap();
    assert_eq!(told(&client.query(&statement, &[]).await.unwrap_err()).0, "0A000");
    server.stop().await;
}

#[tokio::test]
async fn a_fetch_is_described_by_the_cursor_that_it_finds_when_it_is_bound() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let fetch = [message(b'B', b"\0s\0\0\0\0\0\0\0"), message(b'D', b"P\0"), execute(0), SYNC.to_vec()];
    let talk: [(&[Vec<u8>], &str); 2] = [
        (&[message(b'P', b"s\0FETCH c\0\0\0"), SYNC.to_vec()], "1 Z(I)"),
        (&[query("BEGIN; DECLARE c CURSOR FOR SELECT 7")], "C(BEGIN) C(DECLARE CURSOR) Z(T)"),
    ];
    converse(&mut raw, &talk).await;
    converse(&mut raw, &[(&fetch, "2 T D(7) C(FETCH 1) Z(T)"), (&[query("COMMIT")], "C(COMMIT) Z(I)")]).await;
    let two_formats = [message(b'B', b"\0s\0\0\0\0\0\0\x02\0\x01\0\x01"), execute(0), SYNC.to_vec()];
    converse(&mut raw, &[(&two_formats, "2 E(34000 cursor \"c\" does not exist) Z(I)")]).await;
    server.stop().await;
}

#[tokio::test]
async fn a_statement_whose_result_has_changed_is_refused_when_it_is_bound() {
    let server = Server::start().await;
    let mut raw = Raw::connect(&server).await;
    let parse = message(b'P', b"swap\0SELECT * FROM t\0\0\0");
    let bind = || message(b'B', b"\0swap\0\0\0\0\0\0\0");
    let describe = || message(b'D', b"P\0");
    let swap = "ALTER TABLE t RENAME a TO x; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME x TO b";
    let swapped = "C(ALTER TABLE) C(ALTER TABLE) C(ALTER TABLE) Z(I)";
    converse(
        &mut raw,
        &[
            (&[query("CREATE TABLE t (a INT, b INT)")], "C(CREATE TABLE) Z(I)"),
            (&[parse, bind(), describe(), execute(0), SYNC.to_vec()], "1 2 T C(SELECT 0) Z(I)"),
            (&[query(swap)], swapped),
            (&[bind(), describe(), execute(0), SYNC.to_vec()], "E(0A000 cached plan must not change result type) Z(I)"),
            (&[query(swap)], swapped),
            (&[bind(), describe(), execute(0), SYNC.to_vec()], "2 T C(SELECT 0) Z(I)"),
        ],
    )
    .await;
    server.stop().await;
}
