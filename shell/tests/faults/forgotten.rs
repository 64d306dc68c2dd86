//! Servers whose directories lose what they have acknowledged: put back from a copy, or without `state/`.

use crate::nodes::restartable::{Cluster, LOOPBACK, Server, postgres};
use quorate_bench::target::{Row, Target};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

async fn query(server: &Server, sql: &str) -> Vec<Row> {
    server.answers().await;
    postgres(vec![server.url()]).connect(0).await.unwrap().query(sql).await.unwrap()
}

async fn rows(server: &Server) -> i64 {
    query(server, "SELECT count(*) FROM t").await[0][0].int()
}

async fn insert(server: &Server, ids: std::ops::Range<i64>) {
    server.answers().await;
    let mut connection = postgres(vec![server.url()]).connect(0).await.unwrap();
    for id in ids {
        // An answer may be lost while leaders change.
        let sql = format!("INSERT INTO t VALUES ({id}) ON CONFLICT DO NOTHING");
        if connection.batch(&sql).await.is_err() {
            connection.batch(&sql).await.unwrap();
        }
    }
}

fn quorate(arguments: &[&str], directory: &Path) -> String {
    let ran = Command::new(env!("CARGO_BIN_EXE_quorate")).args(arguments).arg(directory).output().unwrap();
    String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap()
}

/// Waits until the status of the cluster has these words.
async fn status_says(server: &Server, words: &str) {
    let mut status = String::new();
    for _ in 0..120 {
        status = quorate(&["cluster", "status"], &server.directory);
        if status.contains(words) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    panic!("not \"{words}\": {status}\n{}", server.log());
}

async fn log_says(server: &Server, words: &str) {
    for _ in 0..600 {
        if server.log().contains(words) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("not \"{words}\":\n{}", server.log());
}

/// Three servers with 100 rows.
async fn filled() -> Cluster {
    let cluster = Cluster::start([LOOPBACK; 3]).await;
    query(&cluster.servers[0], "CREATE TABLE t (id int PRIMARY KEY)").await;
    insert(&cluster.servers[0], 0..100).await;
    cluster
}

/// The first two servers acknowledge 100 more rows while the third is down. Then the second one's directory is replaced
/// by a copy from before those rows, and only the first runs.
async fn put_back() -> Cluster {
    let mut cluster = filled().await;
    let [first, second, third] = &mut cluster.servers[..] else { panic!("three servers") };
    third.kill();
    second.kill();
    let copy: PathBuf = second.directory.with_extension("copy");
    assert!(Command::new("cp").arg("-a").arg(&second.directory).arg(&copy).status().unwrap().success());
    second.start(None);
    insert(first, 100..200).await;
    second.kill();
    std::fs::remove_dir_all(&second.directory).unwrap();
    std::fs::rename(&copy, &second.directory).unwrap();
    cluster
}

/// The second server rejoins as node 4 in the same process, deletes its old data, and can then stand in for the first.
async fn second_rejoins(cluster: &mut Cluster, expected: i64) {
    let [first, second, third] = &mut cluster.servers[..] else { panic!("three servers") };
    log_says(second, "node 2 had lost data, and is replaced by node 4").await;
    status_says(third, "Healthy. 3 of 3 nodes are up").await;
    for _ in 0..300 {
        if query(third, "SELECT 1 FROM quorate.ranges WHERE replicas <> '{1,3,4}'").await.is_empty() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert!(!second.directory.join("former").exists());
    first.kill();
    insert(second, 1000..1001).await;
    assert_eq!(rows(second).await, expected + 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn an_old_copy_waits_for_a_majority_and_rejoins() {
    let mut cluster = put_back().await;
    cluster.servers[1].start(None);
    log_says(&cluster.servers[1], "waits to rejoin its cluster").await;
    assert!(!cluster.servers[1].directory.join("former").exists());
    cluster.servers[2].start(None);
    second_rejoins(&mut cluster, 200).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_that_knows_better_than_a_copy_that_has_voted_stops_and_keeps_the_rows() {
    let mut cluster = put_back().await;
    let [first, second, third] = &mut cluster.servers[..] else { panic!("three servers") };
    first.kill();
    second.start(None);
    third.start(None);
    assert_eq!(rows(third).await, 100, "no server that runs knows of the others");
    for _ in 0..2 {
        first.start(None);
        assert!(!first.ends().await.success());
    }
    assert_eq!(first.log().matches("Keep this directory").count(), 2, "{}", first.log());
    log_says(second, "is only a gateway").await;
    second.kill();
    third.kill();
    let told = quorate(&["cluster", "recover", "--accept-data-loss"], &first.directory);
    first.start(None);
    assert_eq!(rows(first).await, 200, "{told}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_follower_without_its_state_rejoins() {
    let mut cluster = filled().await;
    cluster.servers[1].kill();
    std::fs::remove_dir_all(cluster.servers[1].directory.join("state")).unwrap();
    cluster.servers[1].start(None);
    second_rejoins(&mut cluster, 100).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn every_node_names_the_majority_that_has_lost_data() {
    let mut cluster = filled().await;
    cluster.servers[..2].iter_mut().for_each(Server::kill);
    for server in &mut cluster.servers[..2] {
        std::fs::remove_dir_all(server.directory.join("state")).unwrap();
        server.start(None);
    }
    for server in &cluster.servers {
        status_says(server, "Not available. 1 of 3 nodes are up. Nodes 1, 2 have lost data").await;
        status_says(server, "a restart does not help").await;
        assert_eq!(quorate(&["cluster", "nodes"], &server.directory).matches("forgotten").count(), 2);
    }
}

#[tokio::test]
async fn a_lone_node_without_its_state_does_not_start() {
    let root = tempfile::tempdir().unwrap();
    let mut server = Server::new(root.path().join("n1"), LOOPBACK);
    server.start(None);
    query(&server, "CREATE TABLE t (id int PRIMARY KEY)").await;
    insert(&server, 0..3).await;
    server.kill();
    let (state, aside) = (server.directory.join("state"), root.path().join("state"));
    std::fs::rename(&state, &aside).unwrap();
    server.start(None);
    assert!(!server.ends().await.success());
    assert!(server.log().contains("state/ is missing or empty"), "{}", server.log());
    std::fs::remove_dir_all(&state).unwrap();
    std::fs::rename(&aside, &state).unwrap();
    server.start(None);
    assert_eq!(rows(&server).await, 3);
}
