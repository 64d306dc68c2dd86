//! The rows of `quorate.warnings`, and their effect on the status.

use crate::support::simulated_cluster;
use quorate::Node;
use quorate::error::SqlState;
use quorate::node::{Health, StatusWarnings, Voters};
use quorate_exec::cluster::TrustPolicy::{Always, AsTheCluster, Never};
use quorate_net::codec;
use quorate_storage::keys::CATALOG_PREFIX;
use quorate_txn::TxnOptions;
use std::time::Duration;
use tokio::time::sleep;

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

#[tokio::test(start_paused = true)]
async fn a_forgotten_prepared_transaction_is_named_and_delays_no_warning() {
    let (world, node) = simulated_cluster(3).await;
    let mut session = super::connect(&node).await;
    for sql in ["CREATE TABLE t (a int)", "BEGIN", "INSERT INTO t VALUES (1)", "PREPARE TRANSACTION 'it''s'"] {
        super::execute(&mut session, sql).await.unwrap();
    }
    let other = world.running(1).unwrap().0;
    assert_eq!(warning(&other, "prepared").await, None);
    sleep(Duration::from_secs(12)).await;
    let told = warning(&other, "prepared").await.unwrap();
    assert!(told.starts_with("transaction 'it''s' has been prepared for 12 seconds"), "{told}");
    assert_eq!(warning(&other, "unchecked").await, None);
    super::execute(&mut session, "ROLLBACK PREPARED 'it''s'").await.unwrap();
    assert_eq!(warning(&other, "prepared").await, None);
    world.end().await;
}

#[tokio::test(start_paused = true)]
async fn an_invalid_index_is_named_once_its_build_has_died() {
    const BUILD: &str = "CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS \"Half\" ON t (a)";
    let (world, node) = simulated_cluster(3).await;
    node.db().batch("CREATE TABLE t AS SELECT generate_series(1, 10) AS a").await.unwrap();
    let count_invalid =
        async || node.db().query_one::<i64>("SELECT count(*) FROM pg_index WHERE NOT indisvalid", ()).await.unwrap();

    // Slow links stretch the build over several round trips, and the warning needs only one.
    [1, 3].into_iter().for_each(|to| world.network().set(2, to, |link| link.slow = Duration::from_millis(200)));
    let (builder, runtime) = world.running(1).unwrap();
    let build = runtime.spawn(async move { builder.db().execute(BUILD, ()).await });
    while count_invalid().await == 0 {
        assert!(!build.is_finished());
        sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(warning(&node, "index").await, None);
    assert_eq!(count_invalid().await, 1);

    world.network().heal();
    world.crash(1).await;
    world.start(1).await.unwrap();
    sleep(Duration::from_secs(10)).await;
    let told = warning(&node, "index").await.unwrap();
    assert!(told.starts_with("index public.\"Half\" in database postgres is invalid"), "{told}");
    node.db().batch("CREATE ROLE app").await.unwrap();
    let as_app = node.db().session().await.unwrap();
    as_app.batch("SET ROLE app").await.unwrap();
    let denied = as_app.batch("SELECT * FROM quorate.warnings").await.unwrap_err();
    assert!(denied.is(SqlState::INSUFFICIENT_PRIVILEGE), "{denied}");
    node.db().execute(BUILD, ()).await.unwrap();
    assert_eq!(warning(&node, "index").await, None);
    world.end().await;
}

#[test]
fn only_refused_writes_and_sick_nodes_change_the_verdict() {
    let ranges = [Voters { all: vec![1], lagging: Vec::new(), has_leader: true }];
    let health = Health::of(&[(1, true)], ranges.into_iter(), 3);
    let said = |kind: &str| health.sentence_with_warnings(&StatusWarnings::from_iter([(kind.into(), "so".into())]));
    for (kind, verdict) in [("disk", "Healthy."), ("node", "Degraded,"), ("writes", "Not available for writes.")] {
        assert!(said(kind).starts_with(verdict) && said(kind).contains("Warning: so."), "{}", said(kind));
    }
}
