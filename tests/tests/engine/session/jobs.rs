//! SHOW JOBS lists a statement while it runs, with its progress, for the roles that may see it. A durable job stays with its session.

use super::{Lines, answer, node, run_all};
use crate::support::{simulated_cluster, wait_until};
use quorate::backup::RelayClient;
use quorate::node::Node;
use quorate::session::{ExecuteMode, Session, StartupParams};
use quorate_exec::backup::records::{self, JobHeartbeat, StoredJob, StoredRecord};
use quorate_txn::TxnOptions;
use std::time::Duration;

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

#[tokio::test(start_paused = true)]
async fn a_silent_job_is_not_taken_from_a_session_of_this_node() {
    let (world, node) = simulated_cluster(1).await;
    let (mut session, client) = (connect_as(&node, "root").await, node.gateway().client.clone());
    let stored = async || Vec::from_iter(records::jobs(&client).await.unwrap().into_iter().map(|(job, _)| job));

    // The client serves the store until the job exists. The job writes no heartbeat once its statement is no longer polled.
    let store = tempfile::tempdir().unwrap();
    let relay = RelayClient::new(store.path().into(), true);
    let sql = format!("BACKUP INTO '{}'", relay.url());
    let mut backup = Box::pin(answer(&mut session, &sql));
    let serve = async {
        let mut request = Vec::new();
        while stored().await.is_empty() {
            let row: Option<(String, String, String)> =
                node.db().query_opt(relay.statement(&request).await, ()).await.unwrap();
            request = row.map_or(Vec::new(), |row| <[String; 3]>::from(row).map(Some).to_vec());
        }
    };
    tokio::select! {
        ended = &mut backup => panic!("{ended}"),
        () = serve => {}
    }
    let ended = tokio::time::timeout(Duration::from_millis(1_250), &mut backup).await;
    assert!(ended.is_err(), "{ended:?}");
    let attended = stored().await.pop().unwrap();

    let abandoned = StoredJob { id: attended.id + 1, ..attended.clone() };
    let mut txn = client.begin(TxnOptions::default()).await.unwrap();
    let (suffix, heartbeat) = (abandoned.id.to_be_bytes(), JobHeartbeat { job: abandoned.id, ..Default::default() });
    txn.put(StoredJob::key(&suffix), abandoned.to_bytes());
    txn.put(JobHeartbeat::key(&suffix), heartbeat.to_bytes());
    txn.commit().await.unwrap();

    wait_until("a takeover of the copy that has no session", async || !stored().await.contains(&abandoned)).await;
    tokio::time::sleep(Duration::from_secs(15)).await;
    assert!(stored().await.contains(&attended));
    drop(backup);
    world.end().await;
}
