//! The workloads of `quorate bench scale` on clusters of any size, with the ledger in place of real processors.
//!
//! ```text
//!   placing     a few transactions a second on each node, until nothing moves
//!   measuring   no pauses, for a second or so: the processors are full, and the nodes batch
//! ```
//! Minutes at full load would take hours for a hundred nodes. So the placement has far fewer transactions to go by than in a real
//! cluster, and its time to rest is an upper bound.

use super::{RunPlan, World, WorldTarget};
use quorate_bench::scale::{
    Clients, ClusterMeter, RangePlacement, ScaleWorkload, TransactionCost, WORK_COUNTER_COLUMNS, WorkloadSetup,
};
use quorate_bench::target::{Target, TargetError};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// Without a move for this long, the cluster is at rest. At a slow pace, a leader samples a range for half a minute before it cuts.
const QUIET_TIME: Duration = Duration::from_secs(40);
const RUN_TIMEOUT: Duration = Duration::from_secs(300);
/// The time over which the idle cost is taken, and that in which the queues fill once the pauses have ended.
const IDLE_TIME: Duration = Duration::from_secs(2);
const RAMP: Duration = Duration::from_millis(200);
/// Ranges are placed for their load from this fraction (1/n) of the pace on. The usual rate is small beside a real node's requests,
/// and would be more than a paced node sends to `item`.
const WARM_FRACTION: u32 = 20;
/// A new order has about so many statements.
const ORDER_STATEMENTS: f64 = 48.0;

/// One workload on a cluster of some size.
#[derive(Clone, Copy, Debug)]
pub struct CapacityTrial {
    pub setup: WorkloadSetup,
    /// The statements of a second on each node, while the ranges are placed.
    pub pace: u32,
    /// The time of the measurement.
    pub lasts: Duration,
    /// Whether each move is reported, and the CPU time of each node.
    pub tells: bool,
}

/// The result of a [`CapacityTrial`].
#[derive(Clone, Debug)]
pub struct TrialOutcome {
    pub cost: TransactionCost,
    /// The time from the first transaction to the last move; `None` if the ranges did not come to rest.
    pub rest: Option<Duration>,
}

impl CapacityTrial {
    /// A trial with small tables. They have enough items that the orders of a warehouse seldom meet.
    #[must_use]
    pub fn new(workload: ScaleWorkload, nodes: usize) -> CapacityTrial {
        let mut setup = WorkloadSetup::new(workload, nodes, 1_000);
        setup.items = 1_000;
        CapacityTrial { setup, pace: 60, lasts: Duration::from_secs(1), tells: false }
    }

    /// Forms the cluster, lets it place its ranges, and measures it. `report` is told of the progress.
    ///
    /// # Errors
    /// A statement fails, or a rule is broken.
    pub fn run(&self, report: impl Fn(String)) -> Result<TrialOutcome, String> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.map_err(|error| error.to_string())?.block_on(async {
            let world = World::form(&RunPlan::of(self.setup.seed, "counter", self.setup.nodes, 0, &[])).await?;
            let outcome = self.measure(&world, report).await;
            let findings = world.observed();
            world.end().await;
            if findings.is_empty() { outcome.map_err(|error| error.to_string()) } else { Err(format!("{findings:?}")) }
        })
    }

    async fn measure(&self, world: &Arc<World>, report: impl Fn(String)) -> Result<TrialOutcome, TargetError> {
        let (target, nodes): (Arc<dyn Target>, _) = (Arc::new(WorldTarget::new(world.clone())), self.setup.nodes);
        (0..nodes).for_each(|at| world.open_account(at, 1));
        world.place_by_load_from(self.pace.div_ceil(WARM_FRACTION).into());
        let ledger = world.network().ledger().clone();
        let clocks = move || (1..=nodes as u64).map(|node| Some(ledger.busy_time(node)?.as_secs_f64())).collect();
        let mut meter = ClusterMeter::new(target.connect(0).await?, nodes, Some(Box::new(clocks)));
        let idle = meter.measure_idle_work(IDLE_TIME).await?;
        self.setup.load(&target, Arc::default()).await?;
        self.setup.split_as_at_full_size(target.as_ref()).await?;

        let mut placement = RangePlacement::watch(target.connect(0).await?).await?;
        let mut clients = Clients::start(&target, self.setup, self.pause());
        let mut looks = 0;
        let tell = |placement: &RangePlacement| {
            // No checker reads the transactions, which would fill the memory.
            drop(world.witnessed().take());
            looks += 1;
            placement
                .latest_changes()
                .iter()
                .filter(|_| self.tells)
                .for_each(|news| report(format!("{looks:>5} s  {news}")));
            if looks % 10 == 0 {
                report(format!("{nodes} nodes: {placement}"));
            }
        };
        let rest = clients.run_unless_client_fails(placement.wait_until_stable(QUIET_TIME, RUN_TIMEOUT, tell)).await?;

        clients.set_pause(Duration::ZERO);
        sleep(RAMP).await;
        let committed = clients.commit_counter();
        let cost = clients.run_unless_client_fails(meter.measure_cost(self.lasts, &committed, &idle)).await?;
        if self.tells {
            let each = Vec::from_iter(cost.cpu_seconds.iter().map(|seconds| format!("{:.0}", seconds * 1e6)));
            report(format!("microseconds for each transaction, by node: {}", each.join(" ")));
        }
        self.setup.check(target.as_ref(), clients.stop().await?).await?;
        Ok(TrialOutcome { cost, rest })
    }

    /// The pause of each client that gives the pace.
    fn pause(&self) -> Duration {
        let statements = if matches!(self.setup.workload, ScaleWorkload::Orders(_)) { ORDER_STATEMENTS } else { 1.0 };
        Duration::from_secs_f64(self.setup.clients as f64 * statements / f64::from(self.pace))
    }
}

impl TrialOutcome {
    /// The transactions of a second, with one processor for each node.
    #[must_use]
    pub fn capacity(&self) -> f64 {
        self.cost.busiest_node_cpu().recip()
    }

    /// The capacity for each node.
    fn share(&self) -> f64 {
        self.capacity() / self.cost.cpu_seconds.len() as f64
    }
}

/// Outcomes side by side. Each is compared with the first, as if that had grown with the number of its nodes.
pub struct TrialComparison(pub Vec<TrialOutcome>);

impl TrialComparison {
    /// The capacity of an outcome over that of linear growth.
    fn share_of_linear(&self, outcome: &TrialOutcome) -> f64 {
        outcome.share() / self.0[0].share()
    }

    /// One object for each outcome. Fields that `quorate bench scale` has too are named as there.
    pub(super) fn json(&self) -> impl Iterator<Item = serde_json::Value> {
        self.0.iter().map(|outcome| {
            let counts = WORK_COUNTER_COLUMNS.iter().zip(&outcome.cost.counts);
            let counts = counts.map(|((name, _), count)| ((*name).to_owned(), serde_json::Value::from(*count)));
            serde_json::json!({
                "name": "capacity", "nodes": outcome.cost.cpu_seconds.len(), "capacity_per_second": outcome.capacity(),
                "share_of_linear": self.share_of_linear(outcome), "busiest_over_mean": outcome.cost.imbalance(),
                "counts": serde_json::Map::from_iter(counts), "seconds_to_rest": outcome.rest.map(|time| time.as_secs()),
            })
        })
    }
}

impl fmt::Display for TrialComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "nodes capacity   linear  busiest   uneven")?;
        WORK_COUNTER_COLUMNS.iter().try_for_each(|(_, heading)| write!(f, "{heading:>9}"))?;
        write!(f, "  at rest")?;
        for outcome in &self.0 {
            let cpu = &outcome.cost.cpu_seconds;
            let linear = 100.0 * self.share_of_linear(outcome);
            let busiest = cpu.iter().position(|seconds| *seconds >= outcome.cost.busiest_node_cpu()).unwrap_or(0) + 1;
            write!(f, "\n{:>5}{:>9.0}{linear:>7.0} %", cpu.len(), outcome.capacity())?;
            write!(f, "{:>9}{:>9.2}", format!("n{busiest}"), outcome.cost.imbalance())?;
            outcome.cost.counts.iter().try_for_each(|count| write!(f, "{count:>9.2}"))?;
            write!(f, "{:>9}", outcome.rest.map_or("never".to_owned(), |time| format!("{} s", time.as_secs())))?;
        }
        Ok(())
    }
}
