//! Held upgrades of nodes with directories. The simulator has the clusters that fail meanwhile.

use crate::Database;
use crate::error::Result;
use crate::node::start::start_as_release;
use crate::node::{MemoryBudget, Network, Node, NodeOptions};
use quorate_net::runtime::Runtime;
use quorate_storage::version::NEWEST_VERSION;

async fn start(options: &NodeOptions, release: u16, holds: bool) -> Result<Node> {
    start_as_release(options.clone(), MemoryBudget::of_machine(), release, holds, None, Runtime::real()).await
}

/// Stops a node once it has looked at the version often enough to raise it, and returns the version that it requires.
async fn settled(node: Node) -> u16 {
    for _ in 0..2 {
        node.inner.poll_cluster_version().await.unwrap();
    }
    node.shutdown().await.unwrap();
    node.store().version().required()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_directory_remembers_its_hold_until_it_is_finalized() {
    for network in [None, Some(Network::loopback())] {
        let directory = tempfile::tempdir().unwrap();
        let embedded = NodeOptions::directory(directory.path());
        let options = NodeOptions { network, ..embedded.clone() };
        assert_eq!(
            settled(start(&options, NEWEST_VERSION - 1, true).await.unwrap()).await,
            NEWEST_VERSION - 1,
            "founded"
        );
        Database::builder().directory(directory.path()).hold_version().open().await.unwrap().close().await.unwrap();
        for (options, release) in
            [(&options, NEWEST_VERSION), (&embedded, NEWEST_VERSION), (&options, NEWEST_VERSION - 1)]
        {
            assert_eq!(settled(start(options, release, false).await.unwrap()).await, NEWEST_VERSION - 1);
        }
        let node = start(&embedded, NEWEST_VERSION, true).await.unwrap();
        node.finalize_upgrade().await.unwrap();
        assert_eq!(settled(node).await, NEWEST_VERSION);
        assert!(
            start(&options, NEWEST_VERSION - 1, false).await.unwrap_err().message().contains("has come to version")
        );
        // The next upgrade is held only if that is asked for again.
        let holds = options.network.is_some();
        assert_eq!(
            settled(start(&options, NEWEST_VERSION + 1, holds).await.unwrap()).await,
            NEWEST_VERSION + u16::from(!holds)
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joins_with_a_hold_has_the_version_of_its_cluster() {
    for (release, held_at) in [(NEWEST_VERSION - 1, Some(NEWEST_VERSION - 1)), (NEWEST_VERSION, None)] {
        let first = start(&NodeOptions::memory().with_network(Network::loopback()), release, false).await.unwrap();
        let token = first.create_join_token().await.unwrap().to_string();
        let second = Node::in_memory().join(token).hold_version().start().await.unwrap();
        assert_eq!((second.cluster_version(), second.store().version().held_at()), (release, held_at));
        second.kill().await;
        first.kill().await;
    }
}
