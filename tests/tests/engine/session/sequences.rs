//! The blocks in which a node takes the values of a sequence.

use super::{Lines, answer, connect, node, run_all};
use quorate::session::Session;

async fn last_id(session: &mut Session) -> String {
    answer(session, "select max(id) from t").await.lines().nth(1).unwrap().to_owned()
}

#[tokio::test]
async fn a_long_statement_takes_growing_blocks_and_leaves_no_gaps() {
    let node = node().await;
    let mut session = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut session, &["create table t (id serial primary key, n int)"]).await;
    let mut copy = session.simple("copy t (n) from stdin", &mut Lines::default()).await.unwrap().unwrap();
    session.copy_data(&mut copy, "0\n".repeat(20_000).as_bytes()).await.unwrap();
    session.copy_done(copy, &mut Lines::default()).await.unwrap();
    let commits: u64 = node.gateway().client.inspect().await[0].1.commits.iter().map(|(.., count)| count).sum();
    assert!((70..120).contains(&commits), "{commits} commits; blocks of 64 values would take 313");
    run_all(&mut session, &["insert into t default values"]).await;
    assert_eq!(last_id(&mut session).await, "20001");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn sessions_that_run_out_together_lose_no_block() {
    let node = node().await;
    let mut one = connect(node.gateway(), "postgres").await.unwrap();
    let mut other = connect(node.gateway(), "postgres").await.unwrap();
    run_all(&mut one, &["create table t (id serial primary key)"]).await;
    let insert = ["insert into t default values"];
    tokio::join!(run_all(&mut one, &insert), run_all(&mut other, &insert));
    assert_eq!(last_id(&mut one).await, "2");
    node.shutdown().await.unwrap();
}
