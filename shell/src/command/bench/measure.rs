//! One run on one database, and the things that happen beside it: its display, its faults, and the readings of the servers.

use super::cpu::ServerProcesses;
use super::faults::{self, InjectedFault};
use super::progress;
use super::steps::{Benchmark, Database, target_failure};
use crate::exit::Failure;
use quorate_bench::target::Target;
use quorate_bench::tpcc::{AcknowledgedOrders, LiveCounters, RunPlan, RunReport, TransactionKind};
use serde::Serialize;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The results of a run, in the form of its JSON.
#[derive(Serialize)]
pub(super) struct MeasuredRun {
    #[serde(flatten)]
    pub report: RunReport,
    pub faults: Vec<InjectedFault>,
    /// The servers' CPU time for each new order, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu_ms_per_new_order: Option<f64>,
    #[serde(skip)]
    pub ramp: Duration,
    #[serde(skip)]
    pub orders: AcknowledgedOrders,
    /// Commits by path; empty if they were not counted.
    #[serde(skip)]
    pub commit_paths: BTreeMap<String, i64>,
}

impl MeasuredRun {
    pub fn fail(&mut self, reason: String) {
        self.report.summary.failures.push(reason);
        self.report.summary.pass = false;
    }
}

impl Benchmark<'_> {
    /// Makes a run. After an interrupt it returns what was measured so far.
    pub(super) async fn measure(&self, database: &Database, plan: &RunPlan) -> Result<MeasuredRun, Failure> {
        let paths_before = self.count_commits(database.target.as_ref()).await;
        let live = Arc::new(LiveCounters::default());
        let (mut faults, mut cpu_ms_per_new_order) = (Vec::new(), None);

        let stop_at_interrupt = async {
            self.interrupt.wait().await;
            live.stop();
            std::future::pending::<Infallible>().await
        };
        let record = tokio::select! {
            // The last reading of the CPU time is due at the same instant as the end of the run.
            biased;
            never = self.accompany(database, plan, &live, &mut faults, &mut cpu_ms_per_new_order) => match never {},
            never = stop_at_interrupt => match never {},
            record = plan.run(database.target.clone(), wall_clock_micros(), live.clone()) => {
                record.map_err(target_failure)?
            }
        };

        let mut commit_paths = self.count_commits(database.target.as_ref()).await;
        commit_paths.iter_mut().for_each(|(path, count)| *count -= paths_before.get(path).unwrap_or(&0));
        let report = RunReport::new(database.description.clone(), plan, &record);
        let mut run = MeasuredRun {
            report,
            faults,
            cpu_ms_per_new_order,
            ramp: plan.options.ramp,
            orders: record.orders,
            commit_paths,
        };
        faults::judge_resumption(&mut run, plan, self.args.node_count());
        Ok(run)
    }

    /// Shows the progress of a run, injects its faults and reads its CPU time, until it is dropped.
    async fn accompany(
        &self,
        database: &Database,
        plan: &RunPlan,
        live: &Arc<LiveCounters>,
        injected: &mut Vec<InjectedFault>,
        cpu_ms_per_new_order: &mut Option<f64>,
    ) -> Infallible {
        let start = live.started().await + plan.options.ramp;
        let shown = progress::show_run_progress(self.context, &plan.options, live.clone());
        // The flags allow either faults or a comparison.
        if let Some(cluster) = self.faulty {
            faults::inject(cluster, &self.args.faults(), start, injected, |line| shown.print(self.context, line)).await;
        } else if let Some(processes) = &database.processes {
            *cpu_ms_per_new_order = measure_cpu(processes, live, start, plan.options.duration).await;
        }
        std::future::pending().await
    }

    /// The servers' counts of commits by path. Only the page of a single run shows them, and a kill would reset them.
    async fn count_commits(&self, target: &dyn Target) -> BTreeMap<String, i64> {
        if self.args.html.is_none() || self.is_series() || self.faulty.is_some() {
            return BTreeMap::new();
        }
        let sql = "SELECT path, sum(transactions)::int8 FROM quorate.commits GROUP BY path";
        let counts =
            async { target.connect(0).await.map_err(target_failure)?.query(sql).await.map_err(target_failure) };
        let rows = self.interrupt.guard(counts).await.unwrap_or_default();
        rows.iter().map(|row| (row[0].text().to_owned(), row[1].int())).collect()
    }
}

/// The milliseconds of CPU time that the servers use in an interval, for each new order that commits in it.
async fn measure_cpu(
    processes: &ServerProcesses,
    live: &LiveCounters,
    start: Instant,
    length: Duration,
) -> Option<f64> {
    let committed = &live.types()[TransactionKind::NewOrder as usize].committed;
    let read = || Some((processes.cpu_seconds()?, committed.load(Ordering::Relaxed)));
    sleep_until(start).await;
    let (seconds_before, orders_before) = read()?;
    sleep_until(start + length).await;
    let (seconds, orders) = read()?;
    (orders > orders_before).then(|| (seconds - seconds_before) * 1e3 / (orders - orders_before) as f64)
}

/// Microseconds since 1970: orders carry the date on which they were entered.
#[expect(clippy::disallowed_methods, reason = "the driver stands outside of the database, and dates are for people")]
fn wall_clock_micros() -> u64 {
    let passed = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(passed.as_micros()).unwrap_or(u64::MAX)
}
