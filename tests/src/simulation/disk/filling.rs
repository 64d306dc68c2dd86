//! The fault `filling`: all disks get a capacity that is nearly used, and a client inserts rows until it is refused.
//!
//! The disks of no range's majority may run out of space meanwhile, and reads and DROP must not be refused. The rows go
//! into a database apart from the workload's, whose own writes are refused too. In the end the disks are enlarged.

use crate::simulation::fault::Fault;
use crate::simulation::world::World;
use quorate_bench::target::{Target, TargetError};
use quorate_storage::ReplicaRole;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const DATABASE: &str = "filler";
const DISK_FULL: &str = "53100";
/// The messages of a node whose own write has failed. They are excused, since a minority may run out of space, and
/// `full-disk` strikes any node.
const FAILED_STORE: [&str; 2] = ["disk full on the log", "disk full on the state"];
/// The size of a disk. A node's reserve is a tenth of it.
const CAPACITY_BYTES: u64 = 40 << 20;
/// The space that other files leave free on a disk: a little more than the reserve.
const FREE_BYTES: u64 = CAPACITY_BYTES / 10 + (256 << 10);
/// Half a megabyte a second.
const INSERT: &str = "INSERT INTO ballast SELECT repeat(md5(g::text), 128) FROM generate_series(1, 16) g";
const INSERT_PAUSE: Duration = Duration::from_millis(100);
/// How long the client goes on at most, since other faults may hold it up.
const FILL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the client waits for a node that may be down or paused.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(3);
/// The time in which the nodes measure their enlarged disks and tell each other. Until then they refuse writes.
const RESUME_TIME: Duration = Duration::from_secs(3);

pub(in crate::simulation) async fn set_up(target: &dyn Target) -> Result<(), TargetError> {
    target.connect(0).await?.batch(&format!("CREATE DATABASE {DATABASE}")).await?;
    target.connect_to(0, DATABASE).await?.batch("CREATE TABLE ballast (line text)").await
}

/// Runs the whole fault.
pub(in crate::simulation) async fn strike(world: Arc<World>, target: Arc<dyn Target>, fault: Fault) {
    sleep(fault.at).await;
    let mut rng = StdRng::seed_from_u64(fault.salt);
    if fill(&world, target.as_ref(), &mut rng).await {
        world.trace().note(|| "the disks are full".to_owned());
        sleep(fault.lasts).await;
        for sql in ["SELECT count(*) FROM ballast", "DROP TABLE ballast"] {
            let refusal = refusal_of(target.as_ref(), rng.random_range(0..64), sql).await;
            if refusal.is_some_and(|error| !FAILED_STORE.contains(&error.message.as_str())) {
                world.found(format!("full disks refuse {sql}"));
            }
        }
    }
    let run_out = Vec::from_iter((0..world.len()).filter(|at| world.disk(*at).enlarge()).map(|at| at as u64 + 1));
    if is_majority_of_a_range(&world, &run_out) {
        world.found(format!("the disks of the nodes {run_out:?} have run out of space"));
    }
    sleep(RESUME_TIME).await;
}

/// Whether these nodes are a majority of some range's voters, by any running node's knowledge.
fn is_majority_of_a_range(world: &World, nodes: &[u64]) -> bool {
    let running = (0..world.len()).filter_map(|at| world.running(at));
    running.flat_map(|(node, _)| node.store().all_views()).any(|view| {
        let voters = view.descriptor.replicas.iter().filter(|replica| replica.role != ReplicaRole::Learner);
        2 * voters.clone().filter(|voter| nodes.contains(&voter.node.0)).count() > voters.count()
    })
}

/// Limits all disks, and inserts through any node. Returns whether as many inserts in a row as there are nodes were
/// refused.
async fn fill(world: &World, target: &dyn Target, rng: &mut StdRng) -> bool {
    (0..world.len()).for_each(|at| world.disk(at).limit(CAPACITY_BYTES, FREE_BYTES));
    let deadline = Instant::now() + FILL_TIMEOUT;
    let mut refusals = 0;
    while refusals < world.len() && Instant::now() < deadline {
        refusals = if is_refused(target, rng.random_range(0..64), INSERT).await { refusals + 1 } else { 0 };
        sleep(INSERT_PAUSE).await;
    }
    refusals >= world.len()
}

async fn is_refused(target: &dyn Target, node: usize, sql: &str) -> bool {
    refusal_of(target, node, sql).await.is_some()
}

/// The error of a statement that fails for lack of space. Other faults explain any other failure.
async fn refusal_of(target: &dyn Target, node: usize, sql: &str) -> Option<TargetError> {
    let run = async { target.connect_to(node, DATABASE).await?.batch(sql).await };
    timeout(CLIENT_TIMEOUT, run).await.ok()?.err().filter(|error| error.sqlstate == DISK_FULL)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::fault::FaultKind;
    use crate::simulation::{RunPlan, WorldTarget, run};
    use quorate_storage::mutation::assert_bug_detected;

    const HOLDERS: &str = "SELECT unnest(replicas)::text FROM quorate.ranges GROUP BY 1 ORDER BY 1";

    async fn cluster(nodes: usize) -> (Arc<World>, WorldTarget) {
        let world = World::form(&RunPlan::of(1, "counter", nodes, 0, &[])).await.unwrap();
        let target = WorldTarget::new(world.clone());
        set_up(&target).await.unwrap();
        (world, target)
    }

    async fn ask(target: &WorldTarget, node: usize, sql: &str) -> String {
        let rows = target.connect_to(node, DATABASE).await.unwrap().query(sql).await.unwrap();
        Vec::from_iter(rows.iter().map(|row| row[0].text())).join(" ")
    }

    async fn end(world: &World) {
        assert!((0..world.len()).all(|at| !world.disk(at).enlarge()), "a disk has run out of space");
        assert_eq!(world.observed(), Vec::<String>::new());
        world.end().await;
    }

    #[tokio::test(start_paused = true)]
    async fn full_disks_refuse_writes_until_a_drop_has_freed_them() {
        const KINDS: &str = "SELECT kind FROM quorate.warnings ORDER BY 1";
        let (world, target) = cluster(3).await;
        ask(&target, 0, "CREATE TABLE kept AS SELECT generate_series(1, 3) AS id").await;
        assert!(fill(&world, &target, &mut StdRng::seed_from_u64(1)).await, "nothing was refused");
        assert_eq!(ask(&target, 1, KINDS).await, "disk disk disk writes");

        // A node that starts on a full disk refuses writes too.
        world.crash(2).await;
        world.start(2).await.unwrap();
        sleep(CLIENT_TIMEOUT).await;
        assert!(is_refused(&target, 2, "INSERT INTO kept VALUES (4)").await);
        assert_eq!(ask(&target, 2, "DELETE FROM kept WHERE id = 1 RETURNING id::text").await, "1");

        ask(&target, 1, "DROP TABLE ballast").await;
        ask(&target, 1, "SELECT quorate.set_cluster_setting('retention', '20s')::text").await;
        sleep(Duration::from_secs(90)).await;
        assert_eq!(ask(&target, 0, "INSERT INTO kept VALUES (4) RETURNING id::text").await, "4");
        assert!(!ask(&target, 0, KINDS).await.contains("writes"));
        end(&world).await;
    }

    #[test]
    fn writes_to_full_disks_are_noticed() {
        assert_bug_detected("full-disk-takes-writes", full_disks_refuse_writes_until_a_drop_has_freed_them);
    }

    #[test]
    #[ignore = "slow: .ci/run runs it"]
    fn the_fault_notices_writes_to_full_disks() {
        let plan =
            RunPlan { mutation: "full-disk-takes-writes", ..RunPlan::of(1, "set", 3, 50, &[FaultKind::Filling]) };
        let violations = run(&plan).unwrap().violations;
        assert!(violations.iter().any(|found| found.ends_with("have run out of space")), "{violations:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn one_full_disk_refuses_nothing_and_gives_its_replicas_away() {
        let (world, target) = cluster(4).await;
        assert!(ask(&target, 1, HOLDERS).await.starts_with("1 2 3"));
        world.disk(0).limit(CAPACITY_BYTES, CAPACITY_BYTES / 25);
        for node in 0..8 {
            sleep(Duration::from_millis(500)).await;
            ask(&target, node, INSERT).await;
        }
        sleep(Duration::from_secs(30)).await;
        assert_eq!(ask(&target, 1, HOLDERS).await, "2 3 4");
        end(&world).await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_disks_of_replicas_that_have_moved_count() {
        let (world, target) = cluster(4).await;
        for node in 0..4 {
            ask(&target, node, INSERT).await;
        }

        // The first disk is short enough to lose its replicas, but not full.
        world.disk(0).limit(CAPACITY_BYTES, CAPACITY_BYTES / 13);
        sleep(Duration::from_secs(40)).await;
        assert_eq!(ask(&target, 1, HOLDERS).await, "2 3 4");

        for at in [1, 3] {
            world.disk(at).limit(CAPACITY_BYTES, CAPACITY_BYTES / 25);
        }
        sleep(RESUME_TIME).await;
        for node in 0..4 {
            assert!(is_refused(&target, node, INSERT).await, "gateway {node}");
        }
        end(&world).await;
    }

    #[test]
    fn a_check_of_former_replicas_is_noticed() {
        assert_bug_detected("former-replicas-checked", the_disks_of_replicas_that_have_moved_count);
    }

    #[test]
    #[ignore = "slow: .ci/run runs it"]
    fn disks_fill_beside_other_faults() {
        let mut filled = 0;
        for (seed, workload) in (0..).zip(["bank", "prepared", "index"]) {
            let mut plan = RunPlan { tells: true, ..RunPlan::of(seed, workload, 3, 200, &FaultKind::ALL) };
            plan.faults.extend(RunPlan::of(seed, workload, 3, 200, &[FaultKind::Filling]).faults);
            let report = run(&plan).unwrap();
            assert_eq!(report.violations, Vec::<String>::new(), "seed {seed}");
            filled += usize::from(report.story.iter().any(|line| line.ends_with("the disks are full")));
        }
        assert!(filled > 0);
    }
}
