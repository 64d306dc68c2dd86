//! Reads the work of all nodes, and divides it by the transactions.

use crate::target::{Cell, Connection, Row, TargetError};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The columns of `quorate.work` that are summed over the nodes, each with its heading in reports.
pub const WORK_COUNTER_COLUMNS: &[(&str, &str)] = &[
    ("range_requests", "requests"),
    ("remote_requests", "remote"),
    ("oracle_requests", "oracle"),
    ("calls", "calls"),
    ("written_ranges", "written"),
    ("raft_entries", "entries"),
    ("fsyncs", "fsyncs"),
];
/// A busy node may miss the second for which `quorate.work` waits, so the meter asks this often.
const MAX_TRIES: usize = 10;
const UNDEFINED_TABLE: &str = "42P01";

/// Reads the CPU seconds of each node without asking it.
pub type CpuClocks = Box<dyn Fn() -> Option<Vec<f64>> + Send + Sync>;

/// The work of a cluster within some time.
#[derive(Clone, Debug)]
pub struct ClusterWork {
    seconds: f64,
    transactions: f64,
    /// By node.
    cpu_seconds: Vec<f64>,
    /// In the order of [`WORK_COUNTER_COLUMNS`]; empty for a release that lacks them.
    counts: Vec<f64>,
}

/// The work for each transaction of the whole cluster, beyond that of the idle cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TransactionCost {
    /// The CPU seconds of each node.
    pub cpu_seconds: Vec<f64>,
    /// In the order of [`WORK_COUNTER_COLUMNS`]; empty for a release that lacks them.
    pub counts: Vec<f64>,
    /// The transactions of each second, which tell little where nodes share processors.
    pub rate: f64,
}

impl TransactionCost {
    /// The CPU seconds of the busiest node.
    pub fn busiest_node_cpu(&self) -> f64 {
        self.cpu_seconds.iter().copied().fold(0.0, f64::max)
    }

    /// The busiest node's CPU time over the mean of all.
    pub fn imbalance(&self) -> f64 {
        self.busiest_node_cpu() * self.cpu_seconds.len() as f64 / self.cpu_seconds.iter().sum::<f64>()
    }
}

/// Measures the nodes of one cluster.
pub struct ClusterMeter {
    connection: Box<dyn Connection>,
    nodes: usize,
    clocks: Option<CpuClocks>,
    began: Instant,
}

impl ClusterMeter {
    /// With `clocks`, it also measures a release that lacks `quorate.work`.
    pub fn new(connection: Box<dyn Connection>, nodes: usize, clocks: Option<CpuClocks>) -> ClusterMeter {
        ClusterMeter { connection, nodes, clocks, began: Instant::now() }
    }

    /// The work of a cluster that has no clients for this time. The quieter half counts, since a new cluster may still be busy.
    ///
    /// # Errors
    /// Those of the target; a node does not answer, or restarts.
    pub async fn measure_idle_work(&mut self, time: Duration) -> Result<ClusterWork, TargetError> {
        let none = AtomicU64::new(0);
        let before = self.totals(&none).await?;
        sleep(time / 2).await;
        let between = self.totals(&none).await?;
        sleep(time / 2).await;
        let (first, second) = (between.since(&before)?, self.totals(&none).await?.since(&between)?);
        let cpu = |work: &ClusterWork| work.cpu_seconds.iter().sum::<f64>();
        Ok(if cpu(&first) < cpu(&second) { first } else { second })
    }

    /// The cost of the transactions that are `committed` within `time`, or until there is one.
    ///
    /// # Errors
    /// As [`ClusterMeter::measure_idle_work`].
    pub async fn measure_cost(
        &mut self,
        time: Duration,
        committed: &AtomicU64,
        idle: &ClusterWork,
    ) -> Result<TransactionCost, TargetError> {
        let before = self.totals(committed).await?;
        sleep(time).await;
        while committed.load(Relaxed) as f64 <= before.transactions {
            sleep(time).await;
        }
        let used = self.totals(committed).await?.since(&before)?;
        let each =
            |(all, at_rest): (&f64, &f64)| (all - at_rest * used.seconds / idle.seconds).max(0.0) / used.transactions;
        Ok(TransactionCost {
            cpu_seconds: used.cpu_seconds.iter().zip(&idle.cpu_seconds).map(each).collect(),
            counts: used.counts.iter().zip(&idle.counts).map(each).collect(),
            rate: used.transactions / used.seconds,
        })
    }

    async fn totals(&mut self, committed: &AtomicU64) -> Result<ClusterWork, TargetError> {
        let rows = self.query_work_rows().await?;
        let cpu_seconds = match &self.clocks {
            Some(clocks) => clocks(),
            None => rows.iter().map(|row| row.first().filter(|cpu| **cpu != Cell::Null).map(Cell::float)).collect(),
        };
        let sum = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(Cell::float).sum();
        Ok(ClusterWork {
            seconds: self.began.elapsed().as_secs_f64(),
            transactions: committed.load(Relaxed) as f64,
            cpu_seconds: cpu_seconds
                .ok_or_else(|| meter_error("the CPU time of a node is unknown; only Linux tells it"))?,
            counts: if rows.is_empty() { Vec::new() } else { (1..=WORK_COUNTER_COLUMNS.len()).map(sum).collect() },
        })
    }

    /// The CPU time and the counts of each node; none if the release lacks them, and the clocks will do.
    async fn query_work_rows(&mut self) -> Result<Vec<Row>, TargetError> {
        let columns = Vec::from_iter(WORK_COUNTER_COLUMNS.iter().map(|(column, _)| *column)).join(", ");
        let sql = format!("SELECT cpu_seconds, {columns} FROM quorate.work ORDER BY node_id");
        let mut answered = 0;
        for _ in 0..MAX_TRIES {
            match self.connection.query(&sql).await {
                Ok(rows) if rows.len() == self.nodes => return Ok(rows),
                Ok(rows) => answered = rows.len(),
                Err(error) if error.sqlstate != UNDEFINED_TABLE => return Err(error),
                Err(_) if self.clocks.is_some() => return Ok(Vec::new()),
                Err(_) => return Err(meter_error("this server does not report its work; that needs Quorate 0.5.0")),
            }
        }
        Err(meter_error(format!("{answered} nodes report their work, and {} are to be measured", self.nodes)))
    }
}

impl ClusterWork {
    fn since(&self, before: &ClusterWork) -> Result<ClusterWork, TargetError> {
        let growth = |now: &[f64], then: &[f64]| {
            let each = now.iter().zip(then).map(|(now, then)| (now >= then).then_some(now - then));
            each.collect::<Option<Vec<f64>>>().ok_or_else(|| meter_error("a node has restarted while it was measured"))
        };
        Ok(ClusterWork {
            seconds: self.seconds - before.seconds,
            transactions: self.transactions - before.transactions,
            cpu_seconds: growth(&self.cpu_seconds, &before.cpu_seconds)?,
            counts: growth(&self.counts, &before.counts)?,
        })
    }
}

fn meter_error(message: impl Into<String>) -> TargetError {
    TargetError::new("55000", message)
}
