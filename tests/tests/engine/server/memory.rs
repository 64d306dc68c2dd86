//! The memory of messages, parameters, COPY data and unsent rows, on a node whose statements may hold 8 MiB.

use super::raw::{Raw, SYNC, message, query, run, startup};
use super::*;
use crate::support::wait_until;

const MIB: usize = 1 << 20;
const NO_MEMORY: &str = "E(53200 out of memory for a message of the client)";
const LENGTH: &str = "SELECT length($1::text)";

async fn small_server() -> Server {
    let node = Node::start(NodeOptions { query_memory: Some(8 << 20), ..NodeOptions::memory() }).await.unwrap();
    let listener = Listener::bind(([127, 0, 0, 1], 0).into(), node.gateway(), ServerOptions::default()).await.unwrap();
    node.db().batch("CREATE TABLE t (body text)").await.unwrap();
    Server { node, listener }
}

fn parse(name: &str, sql: &str) -> Vec<u8> {
    message(b'P', format!("{name}\0{sql}\0\0\0").as_bytes())
}

/// A Bind of the unnamed statement with one parameter.
fn bind(portal: &str, format: u8, value: &[u8]) -> Vec<u8> {
    let length = (value.len() as u32).to_be_bytes();
    message(b'B', &[portal.as_bytes(), &[0, 0, 0, 1, 0, format, 0, 1], &length, value, &[0, 0]].concat())
}

fn execute_and_sync() -> Vec<u8> {
    [message(b'E', &[0; 5]), SYNC.to_vec()].concat()
}

fn call(sql: &str, value: &[u8]) -> Vec<u8> {
    [parse("", sql), bind("", 0, value), execute_and_sync()].concat()
}

fn padded_query(sql: &str, bytes: usize) -> Vec<u8> {
    query(&format!("{sql}{}", " ".repeat(bytes)))
}

async fn ask(raw: &mut Raw, messages: Vec<u8>) -> String {
    raw.send(messages).await;
    raw.until(b'Z').await
}

/// Waits until the node's statements hold so many whole MiB.
async fn wait_for_charge(server: &Server, mib: usize) {
    let mut raw = Raw::connect(server).await;
    let sql = "SELECT bytes >> 20 FROM quorate.memory WHERE part = 'queries'";
    let expected = format!("T D({mib}) C(SELECT 1) Z(I)");
    wait_until("the charge", async || ask(&mut raw, query(sql)).await == expected).await;
}

/// A session whose unnamed portal holds 6 MiB until it is executed.
async fn hold_memory(server: &Server) -> Raw {
    let mut raw = Raw::connect(server).await;
    raw.send([parse("", LENGTH), bind("", 0, &vec![b'x'; 3 * MIB]), message(b'H', b"")].concat()).await;
    assert_eq!(raw.until(b'2').await, "1 2");
    raw
}

#[tokio::test]
async fn before_the_login_a_wrong_type_or_length_is_refused_at_its_header() {
    let server = Server::with(ServerOptions::default().with_passwords()).await;
    let cases: [(&[u8], &str); 2] = [
        (b"Q\x05\0\0\0", "R E(08P01 expected SASL response, got message type 81)"),
        (b"p\0\x01\0\0", "R E(08P01 invalid message length)"),
    ];
    for (header, expected) in cases {
        let mut raw = Raw::open(&server).await;
        raw.send([&startup(b"user\0root\0\0"), header].concat()).await;
        assert_eq!(raw.until(b'Z').await, expected);
    }
    server.stop().await;
}

#[tokio::test]
async fn long_messages_arrive_whole_at_every_length_around_the_limits() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    for length in (32_740..32_760).chain(65_510..65_530).chain([MIB]) {
        let value: Vec<u8> = (b'a'..=b'w').cycle().take(length).collect();
        let answer = ask(&mut raw, call("SELECT $1::text", &value)).await;
        assert!(answer == format!("1 2 D({}) C(SELECT 1) Z(I)", String::from_utf8_lossy(&value)), "{length}");
    }
    wait_for_charge(&server, 0).await;
    server.stop().await;
}

#[tokio::test]
async fn a_message_that_can_never_fit_fails_like_its_statement() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    let huge = vec![b'x'; 5 * MIB];
    assert_eq!(ask(&mut raw, padded_query("SELECT 1", 5 * MIB)).await, format!("{NO_MEMORY} Z(I)"));

    // The pipeline is rolled back, and its further long messages are skipped without an answer.
    let insert = run("INSERT INTO t VALUES ('a')", 0);
    let pipeline = [insert, parse("", LENGTH), bind("", 0, &huge), bind("", 0, &huge), execute_and_sync()].concat();
    assert_eq!(ask(&mut raw, pipeline).await, format!("1 2 n C(INSERT 0 1) 1 {NO_MEMORY} Z(I)"));
    assert_eq!(ask(&mut raw, query("SELECT count(*) FROM t")).await, "T D(0) C(SELECT 1) Z(I)");

    // A refused Parse must not leave the older unnamed statement to the next Bind.
    let parses = [parse("", LENGTH), parse("", &" ".repeat(5 * MIB)), SYNC.to_vec()].concat();
    assert_eq!(ask(&mut raw, parses).await, format!("1 {NO_MEMORY} Z(I)"));
    let answer = ask(&mut raw, [bind("", 0, b"x"), execute_and_sync()].concat()).await;
    assert_eq!(answer, "E(26000 unnamed prepared statement does not exist) Z(I)");

    assert_eq!(ask(&mut raw, query("BEGIN")).await, "C(BEGIN) Z(T)");
    assert_eq!(ask(&mut raw, padded_query("SELECT 1", 5 * MIB)).await, format!("{NO_MEMORY} Z(E)"));
    assert_eq!(ask(&mut raw, query("ROLLBACK")).await, "C(ROLLBACK) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn the_rest_of_a_refused_message_is_never_run() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    let hidden = query("INSERT INTO t VALUES ('hidden')");
    assert_eq!(ask(&mut raw, message(b'Q', &hidden.repeat(150_000))).await, format!("{NO_MEMORY} Z(I)"));

    // During a COPY the rest is not taken for data either.
    let answer = ask(&mut raw, [query("COPY t FROM STDIN"), message(b'Q', &b"x\n".repeat(MIB))].concat()).await;
    assert_eq!(answer, "G E(08P01 unexpected message type 0x51 during COPY from stdin) Z(I)");
    assert_eq!(ask(&mut raw, query("SELECT count(*) FROM t")).await, "T D(0) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn a_message_waits_for_memory_while_small_statements_pass() {
    let server = small_server().await;
    let mut holder = hold_memory(&server).await;
    wait_for_charge(&server, 6).await;
    let mut waiter = Raw::connect(&server).await;
    let waiting = tokio::spawn(async move { ask(&mut waiter, call(LENGTH, &vec![b'y'; 2 * MIB])).await });

    let mut other = Raw::connect(&server).await;
    let answer = ask(&mut other, query("BEGIN; INSERT INTO t VALUES ('a'); COMMIT")).await;
    assert_eq!(answer, "C(BEGIN) C(INSERT 0 1) C(COMMIT) Z(I)");
    assert!(!waiting.is_finished());

    // The charge ends with the statement, although the portal stays until Sync.
    holder.send([message(b'E', &[0; 5]), message(b'H', b"")].concat()).await;
    assert_eq!(holder.until(b'C').await, "D(3145728) C(SELECT 1)");
    assert_eq!(waiting.await.unwrap(), "1 2 D(2097152) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn a_wait_for_memory_ends_by_a_timeout_or_a_cancel_request() {
    let server = small_server().await;
    let _holder = hold_memory(&server).await;
    let mut raw = Raw::connect(&server).await;
    ask(&mut raw, query("SET statement_timeout = 20")).await;
    let answer = ask(&mut raw, padded_query("SELECT 1", 2 * MIB)).await;
    assert_eq!(answer, "E(57014 canceling statement due to statement timeout) Z(I)");

    let client = server.connect().await;
    let sql = format!("SELECT 1{}", " ".repeat(2 * MIB));
    let cancel = async {
        loop {
            client.cancel_token().cancel_query(NoTls).await.unwrap();
        }
    };
    let error = tokio::select! {
        answer = client.simple_query(&sql) => answer.unwrap_err(),
        () = cancel => unreachable!(),
    };
    assert_eq!(told(&error), pair("57014", "canceling statement due to user request"));
    server.stop().await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_session_with_locks_does_not_wait_for_memory_that_stays_taken() {
    let server = small_server().await;
    let mut owner = Raw::connect(&server).await;
    ask(&mut owner, query("BEGIN; LOCK TABLE t")).await;
    let mut blocked = Raw::connect(&server).await;
    blocked.send(call("INSERT INTO t VALUES (left($1, 1))", &vec![b'x'; 3 * MIB])).await;
    wait_for_charge(&server, 6).await;

    assert_eq!(ask(&mut owner, padded_query("SELECT 1", 2 * MIB)).await, format!("{NO_MEMORY} Z(E)"));
    assert_eq!(ask(&mut owner, query("ROLLBACK")).await, "C(ROLLBACK) Z(I)");
    assert_eq!(blocked.until(b'Z').await, "1 2 C(INSERT 0 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn a_client_that_stalls_loses_its_memory_but_not_its_session() {
    let server = small_server().await;
    let mut stalled = Raw::connect(&server).await;
    let long = padded_query("SELECT 1", 3 * MIB);
    let (head, tail) = long.split_at(MIB);
    stalled.send(head).await;
    wait_for_charge(&server, 6).await;

    let mut other = Raw::connect(&server).await;
    assert_eq!(ask(&mut other, call(LENGTH, &vec![b'y'; 2 * MIB])).await, "1 2 D(2097152) C(SELECT 1) Z(I)");
    let answer = ask(&mut stalled, tail.to_vec()).await;
    assert_eq!(answer, "E(53200 out of memory for a message that arrives too slowly) Z(I)");
    assert_eq!(ask(&mut stalled, query("SELECT 2")).await, "T D(2) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn messages_below_a_mebibyte_add_up_across_sessions() {
    let server = small_server().await;
    let mut sessions = Vec::new();
    for _ in 0..8 {
        let mut raw = Raw::connect(&server).await;
        raw.send([parse("", LENGTH), bind("", 0, &vec![b'x'; MIB / 8])].concat()).await;
        sessions.push(raw);
    }
    wait_for_charge(&server, 2).await;
    drop(sessions);
    wait_for_charge(&server, 0).await;
    server.stop().await;
}

#[tokio::test]
async fn parameters_are_charged_for_their_decoded_size() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    ask(&mut raw, query("CREATE TYPE wide AS (body char(1000000))")).await;
    let refused = "1 E(53200 out of memory for computed values) Z(I)";
    let ones = "1,".repeat(MIB / 2);
    let cases = [
        ("SELECT $1::int[] IS NULL", format!("{{{ones}1}}")),
        ("SELECT $1::jsonb IS NULL", format!("[{ones}1]")),
        ("SELECT $1::wide[] IS NULL", format!("{{{}(x)}}", "(x),".repeat(20))),
    ];
    for (sql, value) in cases {
        assert_eq!(ask(&mut raw, call(sql, value.as_bytes())).await, refused, "{sql}");
    }
    let nulls = [[1, 1, 23, 500_000, 1].map(u32::to_be_bytes).concat(), vec![0xff; 2_000_000]].concat();
    let binary = [parse("", "SELECT $1::int[] IS NULL"), bind("", 1, &nulls), execute_and_sync()].concat();
    assert_eq!(ask(&mut raw, binary).await, refused);

    // Values that fit stay charged while their portal has them.
    raw.send([parse("", "SELECT $1::wide[] IS NULL"), bind("", 0, b"{(x),(x),(x),(x)}")].concat()).await;
    wait_for_charge(&server, 3).await;
    assert_eq!(ask(&mut raw, execute_and_sync()).await, "1 2 D(f) C(SELECT 1) Z(I)");
    wait_for_charge(&server, 0).await;
    server.stop().await;
}

#[tokio::test]
async fn text_is_charged_for_its_size_in_utf8() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    ask(&mut raw, query("SET client_encoding = WIN1252")).await;
    assert_eq!(ask(&mut raw, call(LENGTH, &vec![0x80; MIB])).await, "1 2 D(1048576) C(SELECT 1) Z(I)");
    assert_eq!(ask(&mut raw, call(LENGTH, &vec![0x80; 2 * MIB])).await, format!("1 {NO_MEMORY} Z(I)"));
    server.stop().await;
}

#[tokio::test]
async fn portals_and_blank_statements_cannot_pile_up() {
    let server = small_server().await;
    let padding = "x".repeat(30_000);
    let blank = |number: usize| parse(&format!("{number}{padding}"), "");
    let portal =
        |number: usize| [parse("", &format!("{LENGTH} --{padding}")), bind(&number.to_string(), 0, b"x")].concat();
    let cases: [Vec<Vec<u8>>; 2] = [(0..400).map(blank).collect(), (0..400).map(portal).collect()];
    for messages in cases {
        let mut raw = Raw::connect(&server).await;
        let answer = ask(&mut raw, [messages.concat(), SYNC.to_vec()].concat()).await;
        assert!(answer.contains("E(53200 out of memory for "), "{answer}");
        drop(raw);
        wait_for_charge(&server, 0).await;
    }
    server.stop().await;
}

#[tokio::test]
async fn the_unnamed_statement_is_charged_for_its_trees() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    let sql = format!("SELECT 1 WHERE 1 IN ({}1)", "1,".repeat(10_000));
    assert_eq!(ask(&mut raw, [parse("", &sql), SYNC.to_vec()].concat()).await, "1 Z(I)");
    let mut other = Raw::connect(&server).await;
    let is_charged = || query("SELECT bytes > 0 FROM quorate.memory WHERE part = 'queries'");
    assert_eq!(ask(&mut other, is_charged()).await, "T D(t) C(SELECT 1) Z(I)");
    ask(&mut raw, query("")).await;
    wait_for_charge(&server, 0).await;
    server.stop().await;
}

#[tokio::test]
async fn a_bind_gets_the_memory_of_the_portal_that_it_replaces() {
    let server = small_server().await;
    let mut raw = hold_memory(&server).await;
    let again = [bind("", 0, &vec![b'y'; 2 * MIB]), execute_and_sync()].concat();
    assert_eq!(ask(&mut raw, again).await, "2 D(2097152) C(SELECT 1) Z(I)");
    server.stop().await;
}

#[tokio::test]
async fn one_copy_data_may_exceed_the_memory_but_one_line_may_not() {
    let server = small_server().await;
    let mut raw = Raw::connect(&server).await;
    let copy = |data: &[u8]| [query("COPY t FROM STDIN"), message(b'd', data), message(b'c', b"")].concat();
    let lines = format!("{}\n", "x".repeat(200_000)).repeat(50);
    assert_eq!(ask(&mut raw, copy(lines.as_bytes())).await, "G C(COPY 50) Z(I)");
    let answer = ask(&mut raw, copy(&vec![b'x'; 5 * MIB])).await;
    assert_eq!(answer, "G E(53200 out of memory for a line of COPY data) Z(I)");
    let answer = ask(&mut raw, query("SELECT count(*), sum(length(body)) FROM t")).await;
    assert_eq!(answer, "T D(50,10000000) C(SELECT 1) Z(I)");
    wait_for_charge(&server, 0).await;
    server.stop().await;
}

#[tokio::test]
async fn unread_output_is_charged_until_its_session_is_terminated() {
    let server = small_server().await;
    server.node.db().batch("CREATE TABLE file AS SELECT repeat('x', 3 << 20)::bytea AS body").await.unwrap();
    let mut deaf = Raw::connect(&server).await;
    deaf.send(query("SELECT body, body AS again FROM file")).await;
    wait_for_charge(&server, 18).await;

    // The row and its text exceed twice the limit, so further large rows are refused, and small ones are not.
    let mut other = Raw::connect(&server).await;
    for sql in ["SELECT body FROM file", "COPY file TO STDOUT"] {
        let answer = ask(&mut other, query(sql)).await;
        assert!(answer.contains("E(53200 out of memory for "), "{sql}");
    }
    let sql = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT body, body%'";
    assert_eq!(ask(&mut other, query(sql)).await, "T D(t) C(SELECT 1) Z(I)");
    wait_for_charge(&server, 0).await;
    server.stop().await;
}
