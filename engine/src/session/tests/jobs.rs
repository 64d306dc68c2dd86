//! SHOW JOBS lists a statement while it runs, with its progress, for the roles that may see it.

use super::{Lines, answer, node, run_all};
use crate::node::Node;
use crate::session::{ExecuteMode, Session, StartupParams};

async fn connect_as(node: &Node, user: &str) -> Session {
    let mut session = Session::new(node.gateway(), StartupParams { user: user.into(), ..StartupParams::default() });
    session.start().await.unwrap();
    session
}

async fn jobs(session: &mut Session, columns: &str) -> Vec<String> {
    let text = answer(session, &format!("select {columns} from quorate.jobs")).await;
    text.lines().skip(1).take_while(|line| !line.starts_with("SELECT ")).map(str::to_owned).collect()
}

#[tokio::test]
async fn a_statement_is_listed_while_it_runs() {
    let node = node().await;
    let mut root = connect_as(&node, "root").await;
    run_all(&mut root, &["create user ann", "create user bob", "create table t (n int primary key)"]).await;
    run_all(&mut root, &["grant all on t to ann", "alter table t split at values (2000), (2064)"]).await;
    let mut ann = connect_as(&node, "ann").await;

    let mut copy = ann.simple("copy t from stdin", &mut Lines::default()).await.unwrap().unwrap();
    let data: String = (0..5_000).map(|n| format!("{n}\n")).collect();
    ann.copy_data(&mut copy, data.as_bytes()).await.unwrap();
    let columns = "user_name, state, rows_written > 0, statement";
    for user in ["root", "ann"] {
        assert_eq!(jobs(&mut connect_as(&node, user).await, columns).await, ["ann | running | t | copy t from stdin"]);
    }
    assert!(answer(&mut connect_as(&node, "bob").await, "show jobs").await.ends_with("error\nSELECT 0\n"));
    ann.copy_done(copy, &mut Lines::default()).await.unwrap();

    // The first 256 rows end with the second range, which is too short to come in two pieces.
    run_all(&mut ann, &["begin"]).await;
    let prepared = ann.prepare("select n from t where n + 0 >= 1808", &[]).await.unwrap();
    let mut portal = ann.execute(&prepared, Vec::new(), ExecuteMode::Pipelined).await.unwrap();
    assert_eq!(jobs(&mut root, "rows_read, done, total, unit").await, ["2064 | 2 | 3 | ranges"]);
    assert_eq!(ann.fetch(&mut portal, usize::MAX).await.unwrap().rows.len(), 3_192);
    assert!(answer(&mut root, "show jobs").await.ends_with("SELECT 0\n"), "an idle transaction is no job");
    node.shutdown().await.unwrap();
}

#[tokio::test]
async fn each_statement_of_a_block_counts_from_zero_and_under_its_own_text() {
    let node = node().await;
    let mut root = connect_as(&node, "root").await;
    let mut ann = connect_as(&node, "root").await;
    run_all(&mut ann, &["create table t (n int primary key)", "begin", "insert into t values (1), (2)"]).await;
    for sql in ["select generate_series(1, 100000)", "select generate_series(2, 100000)"] {
        let prepared = ann.prepare(sql, &[]).await.unwrap();
        // The first portal is still open when the second begins.
        ann.execute(&prepared, Vec::new(), ExecuteMode::Pipelined).await.unwrap();
        let listed = jobs(&mut root, "rows_written, statement").await;
        assert!(listed.contains(&format!("0 | {sql}")), "{listed:?}");
    }
    node.shutdown().await.unwrap();
}
