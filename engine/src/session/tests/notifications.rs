//! LISTEN and NOTIFY between two sessions of a node. The simulator's workload `notify` has several nodes, and faults.

use super::{answer, connect, node, run_all};
use crate::session::Session;

/// The payloads that a session hears before the one that says `end`.
async fn heard(session: &mut Session) -> Vec<String> {
    let mut payloads = Vec::new();
    loop {
        match session.notification().unwrap() {
            Some(notification) if &*notification.payload == "end" => return payloads,
            Some(notification) => payloads.push(notification.payload.to_string()),
            None => session.wait_for_notification().await,
        }
    }
}

#[tokio::test]
async fn only_committed_notifications_are_heard_and_in_commit_order() {
    let node = node().await;
    let mut listener = connect(node.gateway(), "postgres").await.unwrap();
    let mut slow = connect(node.gateway(), "postgres").await.unwrap();
    let mut sender = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut sender, &["NOTIFY a, 'too early'"]).await;
    run_all(&mut listener, &["LISTEN a", "BEGIN", "LISTEN b", "ROLLBACK"]).await;
    run_all(&mut slow, &["BEGIN", "NOTIFY a, 'slow'"]).await;
    run_all(&mut sender, &["NOTIFY b, 'other channel'", "BEGIN", "NOTIFY a, 'aborted'", "ROLLBACK"]).await;
    run_all(&mut sender, &["BEGIN", "NOTIFY a, '2'", "SAVEPOINT s", "NOTIFY a, '1'", "ROLLBACK TO s"]).await;
    run_all(&mut sender, &["SELECT pg_notify('a', n::text) FROM generate_series(1, 3) n", "COMMIT"]).await;
    run_all(&mut slow, &["NOTIFY a, 'end'", "COMMIT"]).await;
    assert_eq!(heard(&mut listener).await, ["2", "1", "3", "slow"]);

    run_all(&mut listener, &["UNLISTEN *; LISTEN b"]).await;
    assert_eq!(answer(&mut listener, "SELECT pg_listening_channels() AS c").await, "c\nb\nSELECT 1\n");
    assert!(answer(&mut sender, "SELECT pg_notify('b', repeat('x', 8000))").await.starts_with("ERROR 22023"));
    run_all(&mut sender, &["NOTIFY a, 'unheard'", "NOTIFY b, 'end'"]).await;
    assert_eq!(heard(&mut listener).await, [""; 0]);
}
