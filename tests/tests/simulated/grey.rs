//! A cluster works around a sick node or link, and does not take a slow world for one.

use futures::future::join_all;
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::{FIRST_USER_RANGE, RangeId, Role};
use quorate_tests::simulation::fault::{Fault, FaultKind};
use quorate_tests::simulation::grey::{self, GRACE_PERIOD, GreyFault};
use quorate_tests::simulation::{NetworkPath, RunPlan, World};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);

async fn form(nodes: usize) -> Arc<World> {
    World::form(&RunPlan::of(1, "counter", nodes, 0, &[])).await.unwrap()
}

/// The lack of progress while a fault strikes the leader of the oracle.
async fn lack_of_progress(kind: FaultKind, nodes: usize) -> Vec<String> {
    let world = form(nodes).await;
    let found =
        grey::endure(&world, Fault { kind, at: Duration::ZERO, lasts: GRACE_PERIOD + 8 * SECOND, salt: 0 }).await;
    assert_eq!(world.observed(), Vec::<String>::new());
    world.end().await;
    found
}

async fn endures(kind: FaultKind, nodes: usize) {
    let found = lack_of_progress(kind, nodes).await;
    assert!(found.is_empty(), "{found:#?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn all_nodes_commit_beside_a_cut_link() {
    endures(FaultKind::CutLink, 3).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn all_nodes_commit_beside_a_link_that_is_cut_one_way() {
    endures(FaultKind::CutOneWay, 3).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn all_nodes_commit_though_none_is_reached_by_all() {
    endures(FaultKind::CutLinks, 5).await;
}

#[tokio::test(start_paused = true)]
async fn the_others_commit_beside_a_starved_node() {
    endures(FaultKind::StarvedNode, 3).await;
}

#[tokio::test(start_paused = true)]
async fn the_others_commit_beside_a_slow_disk() {
    endures(FaultKind::SlowFsync, 3).await;
}

#[tokio::test(start_paused = true)]
async fn the_others_commit_beside_a_hung_disk() {
    endures(FaultKind::HungFsync, 3).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn nodes_without_a_replica_commit_beside_a_hung_disk() {
    endures(FaultKind::HungFsync, 5).await;
}

/// A range with very many locks is not handed over.
#[tokio::test(start_paused = true)]
async fn a_sick_leader_that_cannot_hand_over_is_deposed() {
    let world = form(3).await;
    let (node, runtime) = world.running(1).unwrap();
    let rows = "CREATE TABLE t (a TEXT PRIMARY KEY); CREATE TABLE u (a INT PRIMARY KEY); \
        INSERT INTO t SELECT repeat('a', 1000) || n FROM generate_series(1, 700) n";
    node.db().batch(rows).await.unwrap();
    sleep(10 * SECOND).await;
    let holder = node.db().session().await.unwrap();
    holder.batch("BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM t FOR UPDATE").await.unwrap();
    let (sick, _) = leaders(&world)[&FIRST_USER_RANGE];
    let writer = runtime.spawn(async move {
        for row in 0.. {
            drop(node.db().batch(&format!("INSERT INTO u VALUES ({row})")).await);
            sleep(SECOND / 4).await;
        }
    });
    GreyFault::SlowFsync(sick, SECOND / 2).afflict(&world, GRACE_PERIOD).await;
    assert!(leaders(&world).values().all(|(at, _)| *at != sick), "{:?}", leaders(&world));
    writer.abort();
    drop(holder);
    assert_eq!(world.observed(), Vec::<String>::new());
    world.end().await;
}

#[test]
fn followers_that_wait_for_a_sick_leader_are_noticed() {
    assert_bug_detected("sick-leader-kept", a_sick_leader_that_cannot_hand_over_is_deposed);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_that_keep_to_a_cut_link_are_noticed() {
    assert_bug_detected("cut-link-kept", all_nodes_commit_though_none_is_reached_by_all);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn requests_that_wait_at_a_hung_node_are_noticed() {
    assert_bug_detected("hung-node-reached", nodes_without_a_replica_commit_beside_a_hung_disk);
}

/// The place of each range's leader, with its term.
fn leaders(world: &World) -> BTreeMap<RangeId, (usize, u64)> {
    let of = |at| world.running(at).unwrap().0.store().all_views().into_iter().map(move |view| (at, view));
    let led = (0..world.len()).flat_map(of).filter(|(_, view)| view.role == Role::Leader);
    led.map(|(at, view)| (view.descriptor.id, (at, view.term))).collect()
}

/// Asserts that no leader of three nodes moves while the first one serves a client, beside `change`.
async fn no_leader_moves(change: impl AsyncFnOnce(&World, Duration)) {
    let (world, lasts) = (form(3).await, GRACE_PERIOD + 10 * SECOND);
    let (node, runtime) = world.running(0).unwrap();
    node.db().batch("CREATE TABLE t (a INT PRIMARY KEY, b INT); INSERT INTO t VALUES (1, 0)").await.unwrap();
    sleep(10 * SECOND).await;
    let (before, end) = (leaders(&world), Instant::now() + lasts);
    let client = runtime.spawn(async move {
        while Instant::now() < end {
            node.db().batch("UPDATE t SET b = b + 1 WHERE a = 1").await.unwrap();
            sleep(SECOND / 4).await;
        }
    });
    change(&world, lasts).await;
    client.await.unwrap();
    assert_eq!(leaders(&world), before);
    assert_eq!(world.observed(), Vec::<String>::new());
    world.end().await;
}

async fn afflict_all(world: &World, lasts: Duration, sickness: fn(usize) -> GreyFault) {
    join_all((0..world.len()).map(async |at| sickness(at).afflict(world, lasts).await)).await;
}

#[tokio::test(start_paused = true)]
async fn no_leader_moves_when_all_disks_are_slow() {
    no_leader_moves(async |world, lasts| afflict_all(world, lasts, |at| GreyFault::SlowFsync(at, SECOND / 5)).await)
        .await;
}

#[tokio::test(start_paused = true)]
async fn no_leader_moves_when_all_nodes_are_starved() {
    let starved = |at| GreyFault::Starved(at, Duration::from_millis(190 + 10 * at as u64));
    no_leader_moves(async |world, lasts| afflict_all(world, lasts, starved).await).await;
}

#[tokio::test(start_paused = true)]
async fn no_leader_moves_when_it_is_far_from_the_others() {
    no_leader_moves(async |world, lasts| {
        (2..=3).for_each(|other| world.network().lay(1, other, NetworkPath::of(150)));
        sleep(lasts).await;
    })
    .await;
}

#[test]
fn grey_faults_leave_the_others_of_a_plan_as_they_are() {
    let without_grey = Vec::from_iter(FaultKind::every().into_iter().filter(|kind| !FaultKind::GREY.contains(kind)));
    let mut kinds = Vec::new();
    for seed in 0..100 {
        let (grey, others): (Vec<Fault>, Vec<Fault>) = RunPlan::of(seed, "bank", 5, 0, &FaultKind::every())
            .faults
            .iter()
            .partition(|it| FaultKind::GREY.contains(&it.kind));
        assert_eq!(others, RunPlan::of(seed, "bank", 5, 0, &without_grey).faults);
        kinds.extend(grey.iter().map(|fault| fault.kind));
    }
    assert!(FaultKind::GREY.iter().all(|kind| kinds.contains(kind)));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_and_sound_nodes_commit_after_other_faults() {
    let kinds = [&FaultKind::ALL[..], &FaultKind::GREY].concat();
    let plans = (0..).map(|seed| super::plan(seed, &kinds));
    for plan in plans.filter(|plan| plan.faults.iter().any(|fault| FaultKind::GREY.contains(&fault.kind))).take(3) {
        super::check(&plan);
    }
}
