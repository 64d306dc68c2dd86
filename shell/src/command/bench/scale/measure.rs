//! One workload on one cluster, in a database that exists only for it.

use super::super::interrupt::Interrupt;
use super::super::steps::target_failure;
use super::ScaleArgs;
use super::processes::NodeProcesses;
use crate::exit::{ExitStatus, Failure};
use quorate_bench::scale::{Clients, ClusterMeter, RangePlacement, TransactionCost, WorkloadSetup};
use quorate_bench::target::{Connection, Target, TargetError};
use quorate_bench::tpcc::LoadProgress;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The time limit for dropping the database, which a cluster that has failed would never do.
const DROP_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct MeasurementContext<'a> {
    pub(super) args: &'a ScaleArgs,
    pub(super) setup: WorkloadSetup,
    /// The line that tells the user of the progress.
    pub(super) status: &'a watch::Sender<String>,
    pub(super) interrupt: &'a Interrupt,
}

pub(super) struct MeasuredWorkload {
    /// One for each run.
    pub(super) costs: Vec<TransactionCost>,
    /// The time from the first transaction to the last move; `None` if the ranges did not come to rest.
    pub(super) rest: Option<Duration>,
    /// The ranges that have moved during the runs.
    pub(super) late_moves: usize,
    pub(super) ranges: usize,
}

/// Another database of a target.
struct TargetInDatabase {
    servers: Arc<dyn Target>,
    name: String,
}

#[async_trait::async_trait]
impl Target for TargetInDatabase {
    async fn connect(&self, index: usize) -> Result<Box<dyn Connection>, TargetError> {
        self.servers.connect_to(index, &self.name).await
    }

    fn describe(&self) -> String {
        self.servers.describe()
    }
}

impl MeasurementContext<'_> {
    pub(super) fn report_status(&self, line: impl std::fmt::Display) {
        self.status.send_replace(format!("  {line}"));
    }

    /// Measures the servers. With `processes` they are this program's own, and end with their database.
    pub(super) async fn run(
        &self,
        servers: &Arc<dyn Target>,
        processes: Option<&NodeProcesses>,
    ) -> Result<MeasuredWorkload, Failure> {
        let is_own = processes.is_some();
        let connect = self.interrupt.guard(async { servers.connect(0).await.map_err(target_failure) });
        let (mut admin, name) = (connect.await?, format!("quorate_scale_{:016x}", RandomState::new().hash_one(0)));
        // A user's tables in `template1` could have the names of the workload's.
        let template = if is_own { "" } else { " TEMPLATE template0" };
        admin.batch(&format!("CREATE DATABASE {name}{template}")).await.map_err(target_failure)?;
        let target: Arc<dyn Target> = Arc::new(TargetInDatabase { servers: servers.clone(), name: name.clone() });
        let measured =
            self.interrupt.guard(async { self.measure(&target, processes).await.map_err(target_failure) }).await;
        if is_own {
            return measured;
        }
        let sql = format!("DROP DATABASE {name} WITH (FORCE)");
        let why = match timeout(DROP_TIMEOUT, async { servers.connect(0).await?.batch(&sql).await }).await {
            Ok(Ok(())) => return measured,
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        let left = measured.err().unwrap_or_else(|| Failure::new(ExitStatus::Failed, why));
        Err(left.with_hint(format!("The benchmark's database is left. Remove it with: {sql}")))
    }

    async fn measure(
        &self,
        target: &Arc<dyn Target>,
        processes: Option<&NodeProcesses>,
    ) -> Result<MeasuredWorkload, TargetError> {
        let ScaleArgs { duration, runs, calm, settle, cpu_limit, .. } = *self.args;
        self.report_status("measuring the idle cost");
        let clocks = processes.map(NodeProcesses::cpu_clocks);
        let mut meter = ClusterMeter::new(target.connect(0).await?, self.setup.nodes, clocks);
        let idle = meter.measure_idle_work(duration).await?;

        // Load the tables, and let the cluster place its ranges for the clients.
        self.load(target).await?;
        if processes.is_some() {
            self.setup.split_as_at_full_size(target.as_ref()).await?;
        }
        let mut placement = RangePlacement::watch(target.connect(0).await?).await?;
        let mut clients = Clients::start(target, self.setup, Duration::ZERO);
        let tell = |now: &RangePlacement| {
            now.latest_changes().iter().for_each(|news| tracing::info!("{news}"));
            self.report_status(format!("placing: {now}"));
        };
        // One node places nothing, but waits as well: it must not be measured amid the compactions that follow the loading.
        let rest = clients.run_unless_client_fails(placement.wait_until_stable(calm, settle, tell)).await?;

        // The limit begins only now, since slow nodes would take much longer to load and to place.
        let mut earlier_commits = 0;
        if let (Some(processes), Some(limit)) = (processes, cpu_limit) {
            earlier_commits = clients.stop().await?;
            clients = self.start_clients_under_limit(target, processes, limit).await?;
        }

        let committed = clients.commit_counter();
        let mut costs = Vec::new();
        let mut late_moves = 0;
        for run in 1..=runs {
            self.report_status(format!("run {run} of {runs}"));
            costs.push(clients.run_unless_client_fails(meter.measure_cost(duration, &committed, &idle)).await?);
            late_moves += placement.poll_changes().await?;
        }

        // The check reads whole tables, which needs the nodes' full speed.
        if let Some(processes) = processes {
            processes.limit_cpu(None)?;
        }
        self.setup.check(target.as_ref(), earlier_commits + clients.stop().await?).await?;
        Ok(MeasuredWorkload { costs, rest, late_moves, ranges: placement.range_count() })
    }

    /// Lets the clients connect at full speed, limits the nodes, and waits for their queues to fill.
    async fn start_clients_under_limit(
        &self,
        target: &Arc<dyn Target>,
        processes: &NodeProcesses,
        limit: f64,
    ) -> Result<Clients, TargetError> {
        self.report_status(format!("limiting each node to {limit} cores"));
        let mut setup = self.setup;
        setup.clients = self.args.clients_under_limit(setup.workload);
        let mut clients = Clients::start(target, setup, Duration::ZERO);
        let warm_up = async {
            sleep(self.args.duration / 2).await;
            processes.limit_cpu(Some(limit))?;
            sleep(self.args.duration / 2).await;
            Ok(())
        };
        clients.run_unless_client_fails(warm_up).await?;
        Ok(clients)
    }

    async fn load(&self, target: &Arc<dyn Target>) -> Result<(), TargetError> {
        let progress = Arc::new(LoadProgress::default());
        let mut loading = std::pin::pin!(self.setup.load(target, progress.clone()));
        loop {
            tokio::select! {
                loaded = &mut loading => return loaded,
                () = sleep(Duration::from_millis(500)) => {
                    let (done, all) = progress.rows();
                    self.report_status(format!("loading: {done} of {all} rows"));
                }
            }
        }
    }
}
