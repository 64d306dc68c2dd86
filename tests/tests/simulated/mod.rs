//! The whole cluster under virtual time: a fixed set of seeds, every workload, every kind of fault. The modules have scenes.
//!
//! More seeds: `cargo build --release -p quorate-cli -p quorate-tests --bin simulate`, then `target/release/simulate --help`.

mod capacity;
mod clocks;
mod drain;
mod forming;
mod grey;
mod old_transactions;
mod own_writes;
mod placement;
mod planted;
mod scenes;
mod stopped;
mod undecided;
mod upgrade;

use quorate_tests::simulation::fault::FaultKind;
use quorate_tests::simulation::{RunPlan, RunReport, run};
use quorate_tests::workload;
use std::ops::Range;
use std::time::Duration;

/// The number of workloads that the fixed seeds play in turn. Later ones have their own tests, so that each seed keeps its run.
const IN_TURN: usize = 27;

fn plan(seed: u64, kinds: &[FaultKind]) -> RunPlan {
    let at = usize::try_from(seed).unwrap() % IN_TURN;
    RunPlan::of(seed, workload::NAMES[at], 5, 200, kinds)
}

fn check(plan: &RunPlan) -> RunReport {
    let report = run(plan).unwrap();
    assert!(report.violations.is_empty(), "seed {} {}: {:#?}", plan.seed, plan.workload, report.violations);
    assert!(report.transactions[0] > 50, "seed {} committed {:?}", plan.seed, report.transactions);
    report
}

fn check_all(seeds: Range<u64>) {
    for seed in seeds {
        check(&plan(seed, &FaultKind::ALL));
    }
}

fn check_replays(seeds: Range<u64>) {
    for seed in seeds {
        let plan = plan(seed, &FaultKind::ALL);
        let (one, two) = (check(&plan), check(&plan));
        assert_eq!(one.hash, two.hash, "seed {seed}");
        assert_eq!(one.messages, two.messages, "seed {seed}");
    }
}

#[test]
fn a_seed_decides_everything_that_happens() {
    let silent = check(&plan(0, &FaultKind::ALL));
    let told = check(&RunPlan { tells: true, ..plan(0, &FaultKind::ALL) });
    assert_eq!((told.hash, told.messages), (silent.hash, silent.messages), "a run repeats, also with a story");
    assert!(told.story.iter().any(|line| line.contains("register")), "it tells what registers held");
    assert_ne!(check(&plan(0, &[])).hash, check(&plan(10, &[])).hash);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn further_seeds_decide_everything_that_happens() {
    check_replays(1..20);
}

#[test]
fn nothing_is_violated_in_a_sample_of_workloads() {
    check_all(27..31);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_in_the_other_workloads() {
    check_all(20..27);
    check_all(31..20 + IN_TURN as u64);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_with_further_seeds_first_half() {
    check_all(20 + IN_TURN as u64..124);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_with_further_seeds_second_half() {
    check_all(124..200);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn vector_indexes_agree_with_their_rows() {
    check(&RunPlan::of(1, "vectors", 5, 60, &FaultKind::ALL));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_under_the_oracles_lease() {
    let reports = (0..IN_TURN as u64).map(|seed| check(&RunPlan { oracle_lease: true, ..plan(seed, &FaultKind::ALL) }));
    assert!(reports.map(|report| report.leased.taken).sum::<u64>() > 100);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn stopped_clocks_harm_only_reads_under_the_oracles_lease() {
    const FAULTS: &[FaultKind] = &[FaultKind::StoppedClock];
    for seed in 0..IN_TURN as u64 {
        let plan = RunPlan { nodes: 3, ..plan(seed, FAULTS) };
        assert_eq!(check(&plan).leased.taken, 0);
        check(&RunPlan { oracle_lease: true, ..plan });
    }

    // Few freezes leave both a lease and a query that waits. With busy readers, about every third seed has one.
    let think = Duration::from_millis(30);
    let mut busy =
        (0..60).map(|seed| RunPlan { oracle_lease: true, think, ..RunPlan::of(seed, "long-fork", 3, 1_500, FAULTS) });
    assert!(busy.any(|plan| check(&plan).leased.stale > 0), "no lease has outlived a freeze");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn blocks_of_rows_commit_whole() {
    let report = check(&RunPlan { tells: true, ..RunPlan::of(2, "medium", 3, 120, &FaultKind::ALL) });
    assert!(report.story.iter().any(|line| line.contains("Fill")), "no rows were written in place");
}

#[test]
fn orders_hold_in_copies_and_gaps() {
    let report = check(&RunPlan { tells: true, ..RunPlan::of(2, "orders", 3, 120, &FaultKind::ALL) });
    for answer in ["Closed(", "RowsWithGaps"] {
        assert!(report.story.iter().filter(|line| line.contains(answer)).count() > 10, "{answer}");
    }
}

/// `max_staleness` and `postpone_locks` act only between distant nodes.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn locks_hold_between_transactions_of_all_levels() {
    for workload in ["numbering", "orphans"] {
        let report = check(&RunPlan::of(1, workload, 3, 200, &[FaultKind::UnevenLinks]));
        assert!(report.faults.contains_key(FaultKind::UnevenLinks.name()));
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn ranges_merge_while_they_are_used() {
    let kinds = [&FaultKind::ALL[..], &[FaultKind::MergeStorm]].concat();
    let merged = |(seed, workload)| check(&RunPlan::of(seed, workload, 5, 300, &kinds)).merges;
    let merges: usize = (0..).zip(["bank", "list-append"]).map(merged).sum();
    assert!(merges > 0);
}

/// Between distant nodes, reads come from followers, and S and commit IDs from the leaders of ranges.
fn check_with_distance(seeds: Range<u64>) {
    let kinds = [&FaultKind::ALL[..], &[FaultKind::UnevenLinks]].concat();
    let has_distance = |seed: &u64| check(&plan(*seed, &kinds)).faults.contains_key(FaultKind::UnevenLinks.name());
    assert!(2 * seeds.clone().filter(has_distance).count() >= seeds.count());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_between_distant_nodes() {
    check_with_distance(0..4);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nothing_is_violated_between_distant_nodes_with_further_seeds() {
    check_with_distance(0..20);
}

/// Nodes die for good, others take their places, and what they held is gone when they come back after all. Returns how many
/// kinds of these faults occurred.
fn check_with_topology(seeds: Range<u64>) -> usize {
    let injected: Vec<&str> =
        seeds.flat_map(|seed| check(&plan(seed, &FaultKind::LASTING)).faults.into_keys()).collect();
    FaultKind::TOPOLOGY.iter().filter(|kind| injected.contains(&kind.name())).count()
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_and_replicas_come_and_go() {
    assert!(check_with_topology(0..3) > 0);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_and_replicas_come_and_go_with_further_seeds() {
    assert_eq!(check_with_topology(0..30), FaultKind::TOPOLOGY.len());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn followers_that_sleep_on_under_a_restarted_leader_are_found() {
    let plan = |seed| RunPlan::of(seed, "bank", 5, 100, &[FaultKind::SleeperRestart]);
    let finds = |seed: &u64| {
        let found = run(&RunPlan { mutation: "incarnation-ignored", ..plan(*seed) }).unwrap().violations;
        found.iter().any(|violation| violation.contains("which has restarted"))
    };
    check(&plan((0..10).find(finds).expect("ten seeds do not find incarnation-ignored")));
}

fn check_with_damage(seeds: Range<u64>) {
    let kinds = [&FaultKind::LASTING[..], &[FaultKind::BitRot]].concat();
    for seed in seeds {
        let mut others = plan(seed, &kinds).faults;
        others.retain(|fault| fault.kind != FaultKind::BitRot);
        assert_eq!(others, plan(seed, &FaultKind::LASTING).faults);
        check(&plan(seed, &kinds));
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn damaged_replicas_are_replaced_beside_other_faults() {
    check_with_damage(0..2);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn damaged_replicas_are_replaced_with_further_seeds() {
    check_with_damage(2..6);
}

/// Regression: a duplicated lock request took locks for a transaction that had ended, and they were never released.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_late_lock_request_locks_nothing_for_ever() {
    check(&RunPlan::of(2, "counter", 5, 300, &FaultKind::FIRST));
}

/// The large rows of a rewrite filled a batch without giving an event, and the empty batch was taken for the end of the interval.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn the_feed_goes_on_behind_large_changes_that_it_passes_over() {
    check(&RunPlan::of(1001, "backup", 5, 300, &FaultKind::ALL));
}

/// The store's apply loop had failed, and the node did not notice.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_failed_applier_stops_its_node() {
    check(&RunPlan::of(19, "tpcc", 5, 300, &FaultKind::FIRST));
}

/// Regression: a crash undid a split, and a snapshot of the left half replaced the log that would have repeated the
/// split.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_split_is_not_undone_under_a_snapshot() {
    check(&RunPlan::of(184, "skew", 5, 300, &FaultKind::FIRST));
}

/// Regression: a split whose reply was lost found that its key already began a range, and retried for ever.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_split_that_was_made_is_not_tried_for_ever() {
    check(&RunPlan::of(35, "sequential", 5, 300, &FaultKind::FIRST));
}

/// Regression: a replica voted before the split that gave it its data, so the leader took it for empty and got no reply
/// to its snapshots. Then two nodes passed leadership back and forth, each believing that the other led nothing.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_replica_that_voted_before_its_split_is_found_out() {
    check(&RunPlan::of(1761, "set", 5, 300, &FaultKind::FIRST));
    check(&RunPlan::of(1120, "bank", 5, 300, &FaultKind::FIRST));
}
