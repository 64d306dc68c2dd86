//! CREATE INDEX CONCURRENTLY beside a transaction that has written to the table.

use super::{answer, connect, node, run_all};
use std::time::Duration;

#[tokio::test]
async fn a_concurrent_build_waits_for_open_writers_and_lets_others_write() {
    let node = node().await;
    let mut sessions = Vec::new();
    for _ in 0..3 {
        sessions.push(connect(node.gateway(), "postgres").await.unwrap());
    }
    let [old, builder, new] = sessions.as_mut_slice() else { unreachable!() };
    run_all(old, &["CREATE TABLE t (id int PRIMARY KEY, v int)", "BEGIN", "INSERT INTO t VALUES (1, 7)"]).await;
    let writers = async {
        tokio::time::sleep(Duration::from_millis(20)).await;
        [answer(new, "INSERT INTO t VALUES (2, 7)").await, answer(old, "COMMIT").await]
    };
    let (built, written) = tokio::join!(answer(builder, "CREATE INDEX CONCURRENTLY ON t (v)"), writers);
    assert_eq!(written, ["INSERT 0 1\n", "COMMIT\n"]);
    assert_eq!(built, "CREATE INDEX\n");
    assert_eq!(answer(new, "SELECT count(*) FROM t WHERE v = 7").await, "count\n2\nSELECT 1\n");
    for session in &mut sessions {
        session.end().await;
    }
    drop(sessions);
    node.shutdown().await.unwrap();
}
