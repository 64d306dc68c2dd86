//! `statement_timeout` while rows are sent to a client that does not read them.

use super::raw::{Raw, message, query, run};
use super::*;

/// More than the buffers of a socket hold, in so few rows that all are computed before the first is sent.
const LARGE: &str = "repeat('x', 400000) FROM generate_series(1, 100)";
const TIMED_OUT: &str = "E(57014 canceling statement due to statement timeout) Z(I)";

/// The end of the answer to a request, which is read only after the time-out has passed.
async fn read_late(server: &Server, request: Vec<u8>) -> String {
    let mut raw = Raw::connect(server).await;
    raw.send(query("SET statement_timeout = '2s'")).await;
    raw.until(b'Z').await;
    raw.send(request).await;
    server.node.gateway().runtime.sleep(Duration::from_secs(3)).await;
    let told = raw.until(b'Z').await;
    told[told.rfind(" E(").or(told.rfind(" C(")).map_or(0, |at| at + 1)..].to_owned()
}

#[tokio::test]
#[ignore = "slow: .ci/run runs it"]
async fn sending_counts_unless_the_statement_has_committed() {
    let server = Server::start().await;
    server.connect().await.batch_execute("CREATE TABLE t (a int)").await.unwrap();
    let extended = |sql: &str| [run(sql, 0), message(b'S', b"")].concat();
    let (select, copy) = (format!("SELECT {LARGE}"), format!("COPY (SELECT {LARGE}) TO STDOUT"));
    let insert = "INSERT INTO t SELECT generate_series(1, 100) RETURNING repeat('x', 400000)";
    let requests = [query(&select), extended(&select), query(&copy), extended(&copy), query(insert)];
    let ends = futures::future::join_all(requests.map(|request| read_late(&server, request))).await;
    assert_eq!(ends[..4], [TIMED_OUT; 4]);
    let count = server.connect().await.query_one("SELECT count(*) FROM t", &[]).await.unwrap().get::<_, i64>(0);
    // On a slow machine the time may be over before the commit.
    assert!(matches!((ends[4].as_str(), count), ("C(INSERT 0 100) Z(I)", 100) | (TIMED_OUT, 0)), "{} {count}", ends[4]);
    server.stop().await;
}
