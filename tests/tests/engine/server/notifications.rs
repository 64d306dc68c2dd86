//! LISTEN and NOTIFY between two sessions of a node. The simulator's workload `notify` has several nodes, and faults.

use super::Server;
use super::raw::{Raw, query};
use crate::session::{answer, connect, run_all};

/// The payloads that an idle client hears before the one that says `end`.
async fn heard(client: &mut Raw) -> Vec<String> {
    let mut payloads = Vec::new();
    loop {
        let body = client.bytes_until(b'A').await;
        match body.rsplit(|byte| *byte == 0).nth(1).unwrap() {
            b"end" => return payloads,
            payload => payloads.push(String::from_utf8(payload.to_vec()).unwrap()),
        }
    }
}

async fn ask(client: &mut Raw, sql: &str) -> String {
    client.send(query(sql)).await;
    client.until(b'Z').await
}

#[tokio::test]
async fn only_committed_notifications_are_heard_and_in_commit_order() {
    let server = Server::start().await;
    let (node, mut listener) = (&server.node, Raw::connect(&server).await);
    let mut slow = connect(node.gateway(), "postgres").await.unwrap();
    let mut sender = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut sender, &["NOTIFY a, 'too early'"]).await;
    assert_eq!(ask(&mut listener, "LISTEN a").await, "C(LISTEN) Z(I)");
    assert_eq!(ask(&mut listener, "BEGIN; LISTEN b; ROLLBACK").await, "C(BEGIN) C(LISTEN) C(ROLLBACK) Z(I)");
    run_all(&mut slow, &["BEGIN", "NOTIFY a, 'slow'"]).await;
    run_all(&mut sender, &["NOTIFY b, 'other channel'", "BEGIN", "NOTIFY a, 'aborted'", "ROLLBACK"]).await;
    run_all(&mut sender, &["BEGIN", "NOTIFY a, '2'", "SAVEPOINT s", "NOTIFY a, '1'", "ROLLBACK TO s"]).await;
    run_all(&mut sender, &["SELECT pg_notify('a', n::text) FROM generate_series(1, 3) n", "COMMIT"]).await;
    run_all(&mut slow, &["NOTIFY a, 'end'", "COMMIT"]).await;
    assert_eq!(heard(&mut listener).await, ["2", "1", "3", "slow"]);

    assert_eq!(ask(&mut listener, "UNLISTEN *; LISTEN b").await, "C(UNLISTEN) C(LISTEN) Z(I)");
    assert_eq!(ask(&mut listener, "SELECT pg_listening_channels()").await, "T D(b) C(SELECT 1) Z(I)");
    assert!(answer(&mut sender, "SELECT pg_notify('b', repeat('x', 8000))").await.starts_with("ERROR 22023"));
    run_all(&mut sender, &["NOTIFY a, 'unheard'", "NOTIFY b, 'end'"]).await;
    assert_eq!(heard(&mut listener).await, [""; 0]);
    server.stop().await;
}
