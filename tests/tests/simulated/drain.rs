//! Tests of `quorate.drain_node` on a faulty network: it may report success only if the drained node has answered.
//! In each, node 1 asks node 3 to drain.

use quorate::Node;
use quorate_tests::simulation::{RunPlan, World};
use std::time::Duration;
use tokio::time::sleep;

const UNANSWERED: &str = "node 3 did not answer the request to drain";

/// The message of the call's error, if any, and whether node 3 drains.
fn drain_beside(fault: impl AsyncFnOnce(&World, &Node)) -> (Option<String>, bool) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        let (db, target) = (world.running(0).unwrap().0.db(), world.running(2).unwrap().0);
        let (called, ()) = tokio::join!(db.execute("SELECT quorate.drain_node(3)", ()), fault(&world, &target));
        let outcome = (called.err().map(|error| error.message().to_owned()), target.is_draining());
        world.end().await;
        outcome
    })
}

fn cut(world: &World, from: u64, to: u64, is_cut: bool) {
    world.network().set(from, to, |weather| weather.cut = is_cut);
}

#[test]
fn an_idle_node_stops_only_after_its_answer_has_arrived() {
    let outcome = drain_beside(async |world, target| {
        world.network().set(3, 1, |weather| weather.slow = Duration::from_millis(400));
        target.draining().await;
        target.shutdown().await.unwrap();
        // The simulated network would deliver what a closed connection drops.
        cut(world, 3, 1, true);
    });
    assert_eq!(outcome, (None, true));
}

#[test]
fn a_lost_answer_is_reported() {
    let outcome = drain_beside(async |world, target| {
        target.draining().await;
        cut(world, 3, 1, true);
    });
    assert_eq!(outcome, (Some(UNANSWERED.into()), true));
}

#[test]
fn a_lost_request_is_reported() {
    const WAY: Duration = Duration::from_millis(200);
    let outcome = drain_beside(async |world, _| {
        // The census takes the slow link once, and the request follows it.
        world.network().set(1, 3, |weather| weather.slow = WAY);
        sleep(WAY * 3 / 2).await;
        cut(world, 1, 3, true);
        sleep(WAY).await;
        world.network().heal();
    });
    assert_eq!(outcome, (Some(UNANSWERED.into()), false));
}
