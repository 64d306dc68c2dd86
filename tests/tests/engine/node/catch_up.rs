//! A started node tells when the next one may be stopped.

use crate::http::ask;
use crate::support::wait_until;
use quorate::http::HttpListener;
use quorate::node::Node;
use quorate::server::ServerOptions;
use quorate_storage::Role;
use std::time::Duration;

/// The reasons for which a node is not ready whether or not it has caught up.
const OTHER_REASONS: [&str; 3] = ["the node is draining", "the oracle does not answer", "No answer from"];

async fn join(first: &Node) -> Node {
    Node::in_memory().join(first.create_join_token().await.unwrap().to_string()).start().await.unwrap()
}

async fn three_nodes() -> [Node; 3] {
    let first = Node::in_memory().start().await.unwrap();
    let (second, third) = (join(&first).await, join(&first).await);
    [first, second, third]
}

/// The number of ranges that have a replica on `holder`, and of all ranges.
async fn ranges_on(holder: &Node, asked: &Node) -> (i64, i64) {
    let sql = "SELECT count(*) FILTER (WHERE $1 = ANY (replicas || learners)), count(*) FROM quorate.ranges";
    asked.db().query_one(sql, (holder.id() as i64,)).await.unwrap()
}

/// The reasons why a node holds a rollout back.
async fn backlog(node: &Node) -> Vec<String> {
    let listener = HttpListener::bind(([127, 0, 0, 1], 0).into(), node, &ServerOptions::default()).await.unwrap();
    let answer = ask(&listener, "GET /readyz?caught-up HTTP/1.0", "").await;
    let mut body: serde_json::Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
    let mut reasons: Vec<String> = serde_json::from_value(body["reasons"].take()).unwrap();
    reasons.retain(|reason| !OTHER_REASONS.iter().any(|other| reason.contains(other)));
    reasons
}

async fn catches_up(node: &Node) {
    wait_until("a node that has caught up", async || backlog(node).await.is_empty()).await;
}

/// Waits until a check has ended with this reason. The node must not count as caught up before.
async fn waits_because(node: &Node, reason: &str) {
    wait_until(reason, async || backlog(node).await.pop().unwrap().contains(reason)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_catches_up_once_and_whatever_the_others_do() {
    let [first, second, third] = three_nodes().await;
    catches_up(&second).await;
    let (held, all) = ranges_on(&second, &first).await;
    assert_eq!(held, all);
    first.wait_for_replicas(3).await.unwrap();

    // Without any link the third node misses a commit. It cannot know that it is current, so it does not say so.
    third.cut_links([first.id(), second.id()]);
    first.cut_links([third.id()]);
    second.cut_links([third.id()]);
    first.db().execute("CREATE TABLE t AS SELECT 1 AS n", ()).await.unwrap();
    assert!(!backlog(&third).await.is_empty());
    catches_up(&first).await;
    for node in [&first, &second, &third] {
        node.cut_links([]);
    }
    catches_up(&third).await;

    first.kill().await;
    second.kill().await;
    assert_eq!(backlog(&third).await, [""; 0]);
    third.kill().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_whose_replicas_lag_has_not_caught_up() {
    let [first, second, third] = three_nodes().await;
    first.wait_for_replicas(3).await.unwrap();
    first.db().execute("CREATE TABLE t (n int)", ()).await.unwrap();
    // The node hands over its leaderships, and then acknowledges each entry later than a leader waits for it.
    third.drain();
    let leads_none = async || third.store().all_views().iter().all(|view| view.role != Role::Leader);
    wait_until("no leader on the third node", leads_none).await;
    third.delay_fsyncs(Duration::from_millis(2_500));
    let db = first.db();
    db.execute("INSERT INTO t VALUES (0)", ()).await.unwrap();
    let write = async {
        loop {
            db.execute("INSERT INTO t VALUES (1)", ()).await.unwrap();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = write => {}
        () = waits_because(&third, "not known to be up to date") => {}
    }
    third.delay_fsyncs(Duration::ZERO);
    catches_up(&third).await;
    for node in [first, second, third] {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_that_lost_its_directory_has_caught_up_when_it_has_replaced_itself() {
    let name = || Some("localhost:0".to_owned());
    let [first, second, lost] = three_nodes().await;
    lost.known_as(name());
    lost.announce(None).await.unwrap();
    first.wait_for_replicas(3).await.unwrap();
    lost.shutdown().await.unwrap();

    let new = join(&first).await;
    new.known_as(name());
    waits_because(&new, "the replica that this node has lost").await;
    first.db().execute(&format!("SELECT quorate.remove_node({})", lost.id()), ()).await.unwrap();
    catches_up(&new).await;
    assert_eq!(ranges_on(&lost, &first).await.0, 0);
    for node in [first, second, new] {
        node.kill().await;
    }
}
