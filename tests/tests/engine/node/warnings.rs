//! The rows of `quorate.warnings` about passwords and certificates.

use crate::support::simulated_cluster;
use quorate::Node;
use quorate_exec::cluster::TrustPolicy::{Always, AsTheCluster, Never};
use quorate_net::codec;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::TxnOptions;

const DAY_US: u64 = 86_400_000_000;

async fn warning(node: &Node, kind: &str) -> Option<String> {
    node.db().query_opt("SELECT message FROM quorate.warnings WHERE kind = $1", (kind,)).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_warning_names_the_open_nodes_beside_closed_ones() {
    for (trusts, is_required, named) in [
        ([AsTheCluster, AsTheCluster, Always], false, None),
        ([Never, Never, Never], false, None),
        ([Never, AsTheCluster, Always], false, Some("nodes 2, 3 admit")),
        ([Never, AsTheCluster, AsTheCluster], true, None),
        ([Never, AsTheCluster, Always], true, Some("node 3 admits")),
    ] {
        let (world, first) = simulated_cluster(3).await;
        if is_required {
            first.db().batch("ALTER ROLE root PASSWORD 'x'").await.unwrap();
            first.db().batch("SELECT quorate.set_cluster_setting('require_password', 'on')").await.unwrap();
        }
        // Each node notes the trust of its listener when it looks for warnings, so the last one knows all.
        let mut told = None;
        for (at, trust) in trusts.into_iter().enumerate() {
            let node = world.running(at).unwrap().0;
            node.gateway().cluster.note_listener(trust);
            told = warning(&node, "passwords").await;
        }
        assert_eq!(told.as_deref().and_then(|text| text.split(" local").next()), named, "{trusts:?}");
        world.end().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_former_authority_is_warned_of_around_its_end() {
    let (world, node) = simulated_cluster(1).await;
    // The former certificate ends on day 3,650, and the present is the middle of `day`.
    let told = async |replaced: u64, day: u64| {
        let gateway = node.gateway();
        let origin = gateway.runtime.wall_clock_micros() - day * DAY_US - DAY_US / 2;
        let (not_after, replaced_at) = (origin + 3_650 * DAY_US, origin + replaced * DAY_US);
        let mut txn = gateway.client.begin(TxnOptions::default()).await.unwrap();
        txn.put(vec![CATALOG_PREFIX, 0xf0, b'a'], codec::encode(&(not_after, replaced_at)));
        txn.commit().await.unwrap();
        let text = warning(&node, "certificate").await?;
        Some(text.split_once("former one ").unwrap().1.split_once('.').unwrap().0.to_owned())
    };
    assert_eq!(told(1_825, 3_284).await, None);
    assert_eq!(told(1_825, 3_285).await.unwrap(), "ends in 364 days");
    assert_eq!(told(1_825, 3_739).await.unwrap(), "has ended");
    assert_eq!(told(1_825, 3_740).await, None);
    assert_eq!(told(10_000, 10_089).await.unwrap(), "has ended");
    assert_eq!(told(10_000, 10_090).await, None);
    world.end().await;
}
