//! Held upgrades of nodes with directories. The simulator has the clusters that fail meanwhile.

use super::files::{OTHER_RELEASE, found_at, read_version, write_hold, write_version};
use crate::support::wait_until;
use quorate::Database;
use quorate::node::{MemoryBudget, Network, Node, NodeOptions};
use quorate_storage::version::NEWEST_VERSION;
use std::path::Path;

const PREVIOUS: u16 = NEWEST_VERSION - 1;

async fn stop(node: Node) {
    node.shutdown().await.unwrap();
}

/// Runs a node until it has announced its release, which raises the version unless it is held. Returns the version that its
/// directory then requires.
async fn settled(directory: &Path, options: &NodeOptions, holds: bool) -> u16 {
    write_version(directory, read_version(directory).0);
    let node = match holds {
        true => Node::start_held(options.clone(), MemoryBudget::of_machine()).await,
        false => Node::start(options.clone()).await,
    };
    let node = node.unwrap();
    wait_until("an announcement", async || read_version(directory).1 != OTHER_RELEASE).await;
    stop(node).await;
    read_version(directory).0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow: .ci/run runs it"]
async fn a_lone_directory_remembers_its_hold_until_it_is_finalized() {
    for network in [None, Some(Network::loopback())] {
        let directory = tempfile::tempdir().unwrap();
        let (path, embedded) = (directory.path(), NodeOptions::directory(directory.path()));
        let options = NodeOptions { network, ..embedded.clone() };
        stop(found_at(PREVIOUS, path, &options).await).await;
        write_hold(path, PREVIOUS);
        Database::builder().directory(path).hold_version().open().await.unwrap().close().await.unwrap();
        for options in [&options, &embedded] {
            assert_eq!(settled(path, options, false).await, PREVIOUS);
        }
        let node = Node::start_held(embedded, MemoryBudget::of_machine()).await.unwrap();
        node.finalize_upgrade().await.unwrap();
        stop(node).await;
        assert_eq!(read_version(path).0, NEWEST_VERSION);

        write_version(path, NEWEST_VERSION + 1);
        assert!(Node::start(options).await.unwrap_err().message().contains("has come to version"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_is_held_only_if_that_is_asked_for_again() {
    for (network, holds, expected) in [(None, false, NEWEST_VERSION), (Some(Network::loopback()), true, PREVIOUS)] {
        let directory = tempfile::tempdir().unwrap();
        let options = NodeOptions { network, ..NodeOptions::directory(directory.path()) };
        stop(found_at(PREVIOUS, directory.path(), &options).await).await;
        write_hold(directory.path(), PREVIOUS);
        assert_eq!(settled(directory.path(), &options, holds).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn access_rules_wait_for_the_end_of_the_hold() {
    let directory = tempfile::tempdir().unwrap();
    let node = found_at(6, directory.path(), &NodeOptions::directory(directory.path())).await;
    for sql in [
        "SELECT quorate.set_hba_rules('host all all all reject')",
        "CREATE VIEW v AS TABLE pg_hba_file_rules",
        "CREATE VIEW v AS SELECT quorate.hba_rules()",
    ] {
        let refusal = node.db().batch(sql).await.unwrap_err();
        assert!(refusal.message().contains("cluster version 7"), "{sql}: {refusal}");
    }
    assert_eq!(node.db().query_one::<i64>("SELECT count(*) FROM pg_hba_file_rules", ()).await.unwrap(), 0);
    stop(node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_settings_of_the_audit_log_wait_for_the_end_of_the_hold() {
    let directory = tempfile::tempdir().unwrap();
    let node = found_at(6, directory.path(), &NodeOptions::directory(directory.path())).await;
    let stored =
        ["SELECT quorate.set_cluster_setting('log_statement', 'ddl')", "ALTER ROLE root SET log_connections = on"];
    for sql in stored {
        let refusal = node.db().batch(sql).await.unwrap_err();
        assert!(refusal.message().contains("cluster version 7"), "{sql}: {refusal}");
    }
    node.db().batch("SET log_statement = ddl; ALTER ROLE root SET log_statement = ddl").await.unwrap();
    node.db().batch("SELECT quorate.set_cluster_setting('cluster_version', 'newest')").await.unwrap();
    for sql in stored {
        node.db().batch(sql).await.unwrap();
    }
    stop(node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joins_with_a_hold_has_the_version_of_its_cluster() {
    for (version, held_at) in [(PREVIOUS, Some(PREVIOUS)), (NEWEST_VERSION, None)] {
        let directory = tempfile::tempdir().unwrap();
        let options = NodeOptions::memory().with_network(Network::loopback());
        let first = match held_at {
            Some(_) => found_at(version, directory.path(), &options).await,
            None => Node::start_held(options, MemoryBudget::of_machine()).await.unwrap(),
        };
        let token = first.create_join_token().await.unwrap().to_string();
        let second = Node::in_memory().join(token).hold_version().start().await.unwrap();
        assert_eq!((second.cluster_version(), second.store().version().held_at()), (version, held_at));
        second.kill().await;
        first.kill().await;
    }
}
