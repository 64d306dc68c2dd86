//! Clusters under clients on all nodes, with the ledger in place of real processors.

use quorate_tests::simulation::accounts::{self, ClosedLoopLoad};
use quorate_tests::simulation::capacity::{CapacityTrial, TrialOutcome};
use quorate_tests::simulation::{RunPlan, World, scale};
use std::time::Duration;

#[test]
#[ignore = "slow: .ci/run runs it"]
fn many_ranges_spread_over_new_nodes_and_stay() {
    let demand = ClosedLoopLoad { clients: 2, lasts: Duration::from_millis(200), slowdown: 20 };
    let time = scale::settle(1, 8, 200, demand, drop).unwrap().time;
    assert!(time < Duration::from_secs(60), "{time:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn a_trial_counts_the_work_of_each_transaction() {
    let mut trial = CapacityTrial::new(quorate_bench::scale::ScaleWorkload::Updates, 3);
    (trial.setup.clients, trial.pace, trial.lasts) = (1, 1, Duration::from_millis(300));
    let TrialOutcome { cost, rest } = trial.run(drop).unwrap();
    let count = |name| {
        cost.counts[quorate_bench::scale::WORK_COUNTER_COLUMNS.iter().position(|count| count.0 == name).unwrap()]
    };
    assert_eq!([count("written_ranges"), count("raft_entries")].map(f64::round), [1.0, 3.0], "{cost:?}");
    assert!(rest.is_some() && count("remote_requests") > 0.5 && cost.imbalance() > 1.0, "{cost:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: .ci/run runs it"]
async fn a_node_that_the_ledger_keeps_busy_splits_its_range() {
    let world = World::form(&RunPlan::of(1, "counter", 5, 0, &[])).await.unwrap();
    let db = world.running(0).unwrap().0.db();
    db.batch("CREATE TABLE t (a BIGINT PRIMARY KEY, b BIGINT)").await.unwrap();
    db.batch("INSERT INTO t SELECT generate_series(0, 999), 0").await.unwrap();
    let ranges = async || db.query_one::<i64>("SELECT count(*) FROM quorate.ranges", ()).await.unwrap();
    let (before, demand) =
        (ranges().await, ClosedLoopLoad { clients: 2, lasts: Duration::from_secs(22), slowdown: 50 });
    let accounts = accounts::measure(&world, 1, 1_000, demand).await.unwrap();
    let busiest = accounts.bills.iter().map(|bill| bill.cost() * demand.slowdown).max().unwrap();
    assert!((0.7..1.05).contains(&busiest.div_duration_f64(demand.lasts)), "the clients wait for it:\n{accounts}");
    assert!(ranges().await > before, "\n{accounts}");
    world.end().await;
}
