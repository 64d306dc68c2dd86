//! Waiting for background work, and simulated clusters for the tests that need virtual time or a look at a disk.

use quorate::Node;
use quorate_tests::simulation::{RunPlan, World};
use std::sync::Arc;
use std::time::Duration;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Waits until a condition holds. `expected` names it if it never does.
pub async fn wait_until(expected: &str, mut holds: impl AsyncFnMut() -> bool) {
    let polling = async {
        while !holds().await {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    assert!(tokio::time::timeout(WAIT_TIMEOUT, polling).await.is_ok(), "expected in vain: {expected}");
}

/// A cluster without faults, and its first node. The caller's clock must be paused.
pub async fn simulated_cluster(nodes: usize) -> (Arc<World>, Node) {
    let world = World::form(&RunPlan::of(1, "counter", nodes, 0, &[])).await.unwrap();
    let first = world.running(0).unwrap().0;
    (world, first)
}
