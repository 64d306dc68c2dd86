//! A started node tells when the next one may be stopped.

use crate::node::Node;
use std::time::Duration;

const LONG: Duration = Duration::from_secs(60);

async fn join(first: &Node) -> Node {
    Node::in_memory().join(first.create_join_token().await.unwrap().to_string()).start().await.unwrap()
}

async fn three_nodes() -> [Node; 3] {
    let first = Node::in_memory().start().await.unwrap();
    let (second, third) = (join(&first).await, join(&first).await);
    [first, second, third]
}

/// Waits until a check has ended with this reason. The node must not count as caught up before.
async fn waits_because(node: &Node, reason: &str) {
    let told = async { while !node.backlog(Duration::from_millis(50)).await.unwrap().contains(reason) {} };
    tokio::time::timeout(LONG, told).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_catches_up_once_and_whatever_the_others_do() {
    let [first, second, third] = three_nodes().await;
    assert_eq!(second.backlog(LONG).await, None);
    let census = first.inner.take_range_census().await.unwrap();
    assert_eq!(census.ranges_on(second.inner.id).count(), census.ranges.len());
    first.wait_for_replicas(3).await.unwrap();

    // Without any link the third node misses a commit. It cannot know that it is current, so it does not say so.
    third.cut_links([first.id(), second.id()]);
    first.cut_links([third.id()]);
    second.cut_links([third.id()]);
    first.db().execute("CREATE TABLE t AS SELECT 1 AS n", ()).await.unwrap();
    assert!(third.backlog(Duration::from_millis(200)).await.is_some());
    assert_eq!(first.backlog(LONG).await, None);
    for node in [&first, &second, &third] {
        node.cut_links([]);
    }
    assert_eq!(third.backlog(LONG).await, None);

    first.kill().await;
    second.kill().await;
    assert_eq!(third.backlog(Duration::ZERO).await, None);
    third.kill().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_replicas_lag_has_not_caught_up() {
    let [first, second, third] = three_nodes().await;
    first.wait_for_replicas(3).await.unwrap();
    first.db().execute("CREATE TABLE t (n int)", ()).await.unwrap();
    // The node hands over its leaderships, and then acknowledges each entry later than a leader waits for it.
    third.inner.transfer_all_leaderships().await;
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
    assert_eq!(third.backlog(LONG).await, None);
    for node in [first, second, third] {
        node.kill().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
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
    assert_eq!(new.backlog(LONG).await, None);
    assert_eq!(first.inner.take_range_census().await.unwrap().ranges_on(lost.inner.id).count(), 0);
    for node in [first, second, new] {
        node.kill().await;
    }
}
