//! Faults by which a node loses what it has acknowledged, and the supervisor that restarts it until it has a new id.
//!
//! An old copy can only be found by a peer with a newer mark. So the fault waits until a member has stored one, and the
//! supervisor kills the copy before its wait for that member is over. Other members may lag, and other faults go on.

use super::disk::DiskSnapshot;
use super::fault::restart;
use super::world::World;
use quorate::node::MemoryStorage;
use quorate_storage::NodeId;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How often the supervisor looks at its node.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Time, by its own clock, for which an undetected old copy runs before it is killed: less than its wait for members.
const UNDETECTED_TIME: Duration = Duration::from_millis(2_800);

/// A snapshot of a node's machine.
pub(super) struct MachineSnapshot {
    pub(super) disk: DiskSnapshot,
    pub(super) files: MemoryStorage,
}

/// Takes a snapshot of the node's machine, and puts it back after twice `lasts`.
pub(super) async fn old_copy(world: &Arc<World>, at: usize, lasts: Duration) {
    let machine = world.snapshot(at);
    sleep(lasts * 2).await;
    let knows_better = |member: &u64| {
        let disk = usize::try_from(*member).ok().filter(|id| *id <= world.len()).map(|id| world.disk(id - 1));
        disk.and_then(|disk| disk.durable_mark_of(NodeId(at as u64 + 1))).is_some_and(|mark| machine.disk.lacks(mark))
    };
    if machine.files.members().iter().any(knows_better) && world.doom(at) {
        world.put_back(at, machine).await;
        drop(tokio::spawn(supervise(world.clone(), at)));
    }
}

/// The node loses its engine, and keeps its log. Only one node of a run loses data, so this waits as an old copy does.
pub(super) async fn lose_state(world: &Arc<World>, at: usize, lasts: Duration) {
    sleep(lasts * 2).await;
    world.crash(at).await;
    let machine = world.snapshot(at);
    if !machine.files.members().is_empty() && world.disk(at).has_groups() && world.doom(at) {
        world.put_back(at, MachineSnapshot { disk: machine.disk.without_state(), ..machine }).await;
        drop(tokio::spawn(supervise(world.clone(), at)));
    } else {
        restart(world, at).await;
    }
}

/// Restarts the node as `quorate start` would, until it runs under its new id.
pub(super) async fn supervise(world: Arc<World>, at: usize) {
    loop {
        if let Some(successor) = world.files(at).successor() {
            return world.succeed(at, successor).await;
        }
        restart(&world, at).await;
        let Some((node, runtime)) = world.running(at) else {
            sleep(POLL_INTERVAL).await;
            continue;
        };
        let (store, clock) = (node.store().clone(), runtime.clone());
        let is_gateway = store.positions().history().position().is_none();
        // The task ends with the process, too.
        drop(
            runtime
                .spawn(async move {
                    clock
                        .timeout(if is_gateway { POLL_INTERVAL } else { UNDETECTED_TIME }, store.wait_for_failure())
                        .await
                })
                .await,
        );
        if node.wants_restart() || !is_gateway {
            world.crash(at).await;
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Waits until a node that has forgotten has its successor, and the cluster has removed its id.
pub(super) async fn rejoined(world: &World, limit: Duration) -> Result<(), String> {
    let Some(at) = (0..world.len()).find(|at| world.disk(*at).was_put_back()) else { return Ok(()) };
    let is_removed = async || {
        let Some((node, runtime)) = (0..world.len()).rev().find_map(|at| world.running(at)) else { return false };
        let members = runtime.spawn(async move { node.gateway().cluster.nodes().await }).await;
        matches!(members, Ok(Ok(members)) if members.iter().all(|member| member.id != at as u64 + 1))
    };
    let removed = async {
        while !is_removed().await {
            sleep(POLL_INTERVAL * 10).await;
        }
    };
    timeout(limit, removed).await.map_err(|_| format!("n{} has lost data, and was not replaced", at + 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::fault::FaultKind;
    use crate::simulation::{RunPlan, WorldTarget, run};
    use quorate_bench::target::Target;
    use quorate_storage::mutation::assert_bug_detected;
    use quorate_storage::{Error, Role};

    const MINUTE: Duration = Duration::from_secs(60);
    /// The node that is put back. The next two are the node that has seen its later state, and the one that lags.
    const COPY: usize = 0;
    const WITNESS: usize = 1;
    const LAGGARD: usize = 2;

    async fn ask(world: &Arc<World>, at: usize, sql: &str) -> Vec<quorate_bench::target::Row> {
        WorldTarget::new(world.clone()).connect(at).await.unwrap().query(sql).await.unwrap()
    }

    /// Three nodes that are down. The first two have acknowledged rows; the first was then put back to before them.
    async fn scene(rows: usize) -> Arc<World> {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        ask(&world, WITNESS, "CREATE TABLE t (id int PRIMARY KEY)").await;
        sleep(Duration::from_secs(3)).await;
        world.crash(LAGGARD).await;
        sleep(Duration::from_secs(3)).await;
        let machine = world.snapshot(COPY);
        for id in 0..rows {
            ask(&world, WITNESS, &format!("INSERT INTO t VALUES ({id})")).await;
        }
        sleep(Duration::from_secs(2)).await;
        world.crash(WITNESS).await;
        assert!(world.doom(COPY));
        world.put_back(COPY, machine).await;
        world
    }

    async fn heals(world: Arc<World>, rows: i64) {
        assert!(world.running(COPY).unwrap().0.wants_restart(), "the copy was not found");
        drop(tokio::spawn(supervise(world.clone(), COPY)));
        rejoined(&world, MINUTE).await.unwrap();
        assert_eq!(ask(&world, 3, "SELECT count(*) FROM t").await[0][0].int(), rows);
        sleep(MINUTE / 4).await;
        let whole = "SELECT bool_and(replicas = '{2,3,4}' AND lagging = '{}')::int FROM quorate.ranges";
        assert_eq!(ask(&world, 3, whole).await[0][0].int(), 1);
        assert_eq!(world.observed(), Vec::<String>::new());
        world.end().await;
    }

    #[test]
    fn nodes_forget_beside_other_faults() {
        for (seed, kind) in [(0, FaultKind::OldCopy), (1, FaultKind::StateLost), (2, FaultKind::OldCopy)] {
            let kinds = [&FaultKind::ALL[..], &[kind]].concat();
            let report = run(&RunPlan { tells: true, ..RunPlan::of(seed, "set", 3, 200, &kinds) }).unwrap();
            assert_eq!(report.violations, Vec::<String>::new(), "seed {seed}");
            assert!(report.story.iter().any(|line| line.ends_with("is put back")), "seed {seed}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_that_meets_the_laggard_first_is_found_before_it_votes() {
        let world = scene(20).await;
        world.start(COPY).await.unwrap();
        world.start(LAGGARD).await.unwrap();
        sleep(UNDETECTED_TIME).await;
        world.start(WITNESS).await.unwrap();
        sleep(POLL_INTERVAL * 2).await;
        heals(world, 20).await;
    }

    #[test]
    fn a_vote_before_the_marks_is_noticed() {
        assert_bug_detected("vote-before-mark", a_copy_that_meets_the_laggard_first_is_found_before_it_votes);
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_that_has_counted_further_than_its_original_is_found() {
        let world = scene(1).await;
        let remembered = world.disk(WITNESS).durable_mark_of(NodeId(1)).unwrap();
        loop {
            world.start(COPY).await.unwrap();
            sleep(POLL_INTERVAL).await;
            if world.running(COPY).unwrap().0.store().positions().durable_position().unwrap().count > remembered.count {
                break;
            }
            world.crash(COPY).await;
        }
        world.start(WITNESS).await.unwrap();
        world.start(LAGGARD).await.unwrap();
        sleep(POLL_INTERVAL * 2).await;
        heals(world, 1).await;
    }

    #[test]
    fn a_plain_counter_is_noticed() {
        assert_bug_detected("counter-only", a_copy_that_has_counted_further_than_its_original_is_found);
    }

    #[tokio::test(start_paused = true)]
    async fn a_witness_that_returns_after_the_copy_has_voted_stops() {
        let world = scene(20).await;
        world.start(COPY).await.unwrap();
        world.start(LAGGARD).await.unwrap();
        sleep(MINUTE / 6).await;
        assert_eq!(ask(&world, LAGGARD, "SELECT count(*) FROM t").await[0][0].int(), 0, "no node that runs can know");
        // A log entry from the lagging node would reveal the loss too, but a snapshot would not. The copy would relay it.
        for other in [WITNESS, COPY] {
            world.network().set(LAGGARD as u64 + 1, other as u64 + 1, |weather| weather.cut = true);
        }
        world.start(WITNESS).await.unwrap();
        // A process ends as soon as this returns, so the copy must have had its answer by then.
        tokio::time::timeout(MINUTE / 6, world.running(WITNESS).unwrap().0.failed()).await.unwrap();
        let failure = |at| world.running(at).unwrap().0.store().failure();
        assert!(matches!(failure(COPY), Some(Error::Forgotten(_))), "{:?}", failure(COPY));
        assert!(matches!(failure(WITNESS), Some(Error::Diverged(_))), "{:?}", failure(WITNESS));
        world.crash(WITNESS).await;
        assert!(world.start(WITNESS).await.unwrap_err().contains("diverged"));
        world.end().await;
    }

    #[test]
    fn a_witness_that_goes_on_is_noticed() {
        assert_bug_detected("witness-overwritten", a_witness_that_returns_after_the_copy_has_voted_stops);
    }

    /// Three nodes that have met, and their machines at that moment.
    async fn copied() -> (Arc<World>, Vec<MachineSnapshot>) {
        let world = World::form(&RunPlan::of(1, "counter", 3, 0, &[])).await.unwrap();
        sleep(UNDETECTED_TIME).await;
        let machines = (0..3).map(|at| world.snapshot(at)).collect();
        ask(&world, 0, "CREATE TABLE t (id int PRIMARY KEY)").await;
        sleep(UNDETECTED_TIME).await;
        (world, machines)
    }

    #[tokio::test(start_paused = true)]
    async fn a_clone_of_the_cluster_does_not_stop_the_original() {
        let (world, clones) = copied().await;
        world.crash(0).await;
        let original = world.snapshot(0);
        for (at, clone) in clones.into_iter().enumerate() {
            world.put_back(at, clone).await;
        }
        for at in 0..3 {
            world.start(at).await.unwrap();
        }
        sleep(UNDETECTED_TIME * 2).await;
        ask(&world, 1, "CREATE TABLE t (id int PRIMARY KEY)").await;
        world.put_back(0, original).await;
        world.start(0).await.unwrap();
        sleep(UNDETECTED_TIME * 2).await;
        assert!((0..3).all(|at| world.running(at).unwrap().0.failure().is_none()));
        let views = world.running(0).unwrap().0.store().all_views();
        assert!(views.iter().all(|view| view.role == Role::Follower(None)), "it follows a clone: {views:?}");
        world.end().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_whose_original_runs_leaves_it_alone() {
        let (world, mut copies) = copied().await;
        world.crash(0).await;
        let original = world.snapshot(0);
        world.put_back(0, copies.swap_remove(0)).await;
        for _ in 0..2 {
            world.start(0).await.unwrap();
            world.running(0).unwrap().0.failed().await;
            assert!(world.running(0).unwrap().0.wants_restart());
            world.crash(0).await;
        }
        let files = world.files(0).copy_of_files();
        world.put_back(0, original).await;
        world.start(0).await.unwrap();
        world.grow_to(4).await;
        world.put_back(3, MachineSnapshot { files, ..world.snapshot(3) }).await;
        world.start(3).await.unwrap();
        let why = world.running(3).unwrap().0.failed().await;
        assert!(why.message().ends_with("which still runs"), "{why}");
        sleep(UNDETECTED_TIME).await;
        let sound = "SELECT sum(node_id)::int FROM quorate.nodes WHERE status = 'live' AND standing = 'member'";
        assert_eq!(ask(&world, 1, sound).await[0][0].int(), 1 + 2 + 3);
        world.end().await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_voter_lags_while_its_disk_stalls() {
        let (world, _) = copied().await;
        let (asked, stalled) = (0, 1);
        let lagging = "SELECT lagging::text FROM quorate.ranges WHERE table_name = 't'";
        world.disk(stalled).set(|trouble| trouble.stalls_until = Some(tokio::time::Instant::now() + MINUTE / 2));
        sleep(UNDETECTED_TIME * 3).await;
        ask(&world, asked, "INSERT INTO t VALUES (1)").await;
        assert_eq!(ask(&world, asked, lagging).await[0][0].text(), format!("{{{}}}", stalled + 1));
        sleep(MINUTE / 2).await;
        assert_eq!(ask(&world, asked, lagging).await[0][0].text(), "{}");
        world.end().await;
    }
}
