//! An upgrade that is held, taken back, and finalized.

use quorate::Database;
use quorate::error::SqlState;
use quorate_storage::mutation::assert_bug_detected;
use quorate_storage::version::NEWEST_VERSION;
use quorate_tests::simulation::{RunPlan, World};
use std::time::Duration;

const PREVIOUS: u16 = NEWEST_VERSION - 1;
const FINALIZE: &str = "SELECT quorate.set_cluster_setting('cluster_version', 'newest')";

/// Plays on three nodes that were upgraded from the previous release. Only the first holds the version.
fn scene(play: impl AsyncFnOnce(&World)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let world = World::form_of(&RunPlan::of(1, "counter", 3, 0, &[]), PREVIOUS).await.unwrap();
        world.replace_held(0, NEWEST_VERSION).await.unwrap();
        for at in 1..3 {
            settles_at(&world, PREVIOUS).await;
            world.replace(at, NEWEST_VERSION).await.unwrap();
        }
        settles_at(&world, PREVIOUS).await;
        play(&*world).await;
        world.end().await;
    });
}

fn db(world: &World, at: usize) -> Database {
    world.running(at).unwrap().0.db()
}

/// Gives the version time to rise; all running nodes must then be sound and have this one.
async fn settles_at(world: &World, expected: u16) {
    tokio::time::sleep(Duration::from_secs(15)).await;
    for (node, _) in (0..3).filter_map(|at| world.running(at)) {
        assert_eq!((node.store().version().required(), node.cluster_version()), (expected, expected), "{node:?}");
        assert!(node.failure().is_none(), "{:?}", node.failure());
    }
}

async fn is_refused(world: &World, through: usize, reason: &str) {
    settles_at(world, PREVIOUS).await;
    let outcome = db(world, through).execute(FINALIZE, ()).await;
    settles_at(world, PREVIOUS).await;
    assert_eq!(outcome.unwrap_err().message(), format!("the upgrade cannot be finalized: {reason}"));
}

async fn warning(world: &World) -> Option<String> {
    db(world, 1).query_opt("SELECT message FROM quorate.warnings WHERE kind = 'upgrade'", ()).await.unwrap()
}

#[test]
fn one_node_holds_an_upgrade_until_it_is_finalized() {
    scene(async |world| {
        assert!(warning(world).await.unwrap().contains(&format!("held at cluster version {PREVIOUS} by node 1,")));
        world.crash(0).await;
        is_refused(world, 1, "node 1 does not answer").await;
        world.start(0).await.unwrap();
        settles_at(world, PREVIOUS).await;
        for through in [1, 1, 0] {
            db(world, through).execute(FINALIZE, ()).await.unwrap();
            assert_eq!(world.running(through).unwrap().0.cluster_version(), NEWEST_VERSION);
        }
        world.replace_held(0, NEWEST_VERSION).await.unwrap();
        settles_at(world, NEWEST_VERSION).await;
        assert_eq!(warning(world).await, None);
    });
}

/// A simulated node that is taken back announces nothing, like a real one that has not reached the catalog yet.
#[test]
fn a_node_that_was_taken_back_keeps_an_upgrade_from_being_finalized() {
    scene(async |world| {
        world.replace(2, PREVIOUS).await.unwrap();
        for through in [0, 2] {
            is_refused(world, through, "node 3 runs an older release").await;
        }
        for at in 0..2 {
            world.replace(at, PREVIOUS).await.unwrap();
            settles_at(world, PREVIOUS).await;
        }
        db(world, 0).batch("CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1)").await.unwrap();
    });
}

#[test]
fn finalizing_needs_a_superuser_and_the_right_word() {
    scene(async |world| {
        let db = db(world, 0);
        let refused = db.execute(&FINALIZE.replace("newest", "default"), ()).await.unwrap_err();
        assert!(refused.is(SqlState::INVALID_PARAMETER_VALUE), "{refused}");
        db.execute("CREATE ROLE guest", ()).await.unwrap();
        let tx = db.begin().await.unwrap();
        tx.execute("SET LOCAL ROLE guest", ()).await.unwrap();
        let refused = tx.execute(FINALIZE, ()).await.unwrap_err();
        assert!(refused.is(SqlState::INSUFFICIENT_PRIVILEGE), "{refused}");
        drop(tx);
        settles_at(world, PREVIOUS).await;
    });
}

#[test]
fn a_hold_that_is_not_announced_is_noticed() {
    assert_bug_detected("hold-not-announced", one_node_holds_an_upgrade_until_it_is_finalized);
}

#[test]
fn finalizing_by_a_stale_row_is_noticed() {
    assert_bug_detected("finalized-by-stale-row", a_node_that_was_taken_back_keeps_an_upgrade_from_being_finalized);
}
