//! Large writes over narrow and lossy links disturb nothing else.

use super::{FAR, THREE_REGIONS, pinned};
use quorate_storage::RangeId;
use quorate_tests::simulation::NetworkPath;
use std::time::Duration;
use tokio::time::timeout;

/// Loads 4 MB through node 2 while a client reads there. Returns whether all terms stayed, and the slowest read in round trips.
fn load(bug: &'static str) -> (bool, u32) {
    pinned(bug, async |regions| {
        let (mut loader, mut reader) = (regions.session(2).await, regions.session(2).await);
        loader.run("CREATE TABLE big (k int PRIMARY KEY, body text); CREATE TABLE t (k int PRIMARY KEY)").await;
        reader.run("SELECT k FROM t WHERE k = 1").await;
        regions.lay(THREE_REGIONS, NetworkPath { loss: 0.01, bandwidth: Some(150_000), ..NetworkPath::of(FAR) });
        let terms =
            || [1, 2, 3, 4].map(|range| regions.world.running(2).unwrap().0.store().view(RangeId(range)).unwrap().term);
        let before = terms();
        let rows = "INSERT INTO big SELECT g, repeat(md5(g::text), 4) FROM generate_series(1, 25000) g";
        let loading = tokio::spawn(async move { timeout(Duration::from_secs(90), loader.ask(rows)).await });
        let mut slowest = 0;
        while !loading.is_finished() {
            slowest = slowest.max(reader.timed("SELECT k FROM t WHERE k = 1").await.1);
        }
        assert!(!bug.is_empty() || loading.await.unwrap() == Ok(String::new()));
        (terms() == before, slowest)
    })
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_load_over_narrow_links_causes_no_election() {
    let (is_calm, slowest) = load("");
    assert!(is_calm && slowest < 10, "calm: {is_calm}; the slowest read took {slowest} round trips");
    let (is_calm, slowest) = load("heartbeats-queued");
    assert!(!is_calm || slowest >= 10);
}
