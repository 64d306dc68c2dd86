//! Clients on every node use the rows of one table, and the ledger shows what each node pays for that.
//!
//! With a machine for each node, the busiest one limits the cluster. So the capacity is the number of statements over that node's
//! CPU time.

use super::client::WorldTarget;
use super::ledger::{ChargedUnits, WorkUnit};
use super::world::World;
use futures::future::try_join_all;
use quorate_bench::target::{Target, TargetError};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The share of statements that update a row. The others read one.
const UPDATE_SHARE: f64 = 0.1;

/// Clients that never pause.
#[derive(Clone, Copy, Debug)]
pub struct ClosedLoopLoad {
    /// The clients on each node.
    pub clients: usize,
    /// The virtual time for which they run.
    pub lasts: Duration,
    /// How many times slower the processors are than real ones.
    pub slowdown: u32,
}

/// The charges of all nodes.
#[derive(Clone, Debug)]
pub struct WorkAccounts {
    /// By node.
    pub bills: Vec<ChargedUnits>,
    demand: ClosedLoopLoad,
}

impl WorkAccounts {
    /// The statements of all clients.
    #[must_use]
    pub fn statements(&self) -> u64 {
        self.bills.iter().map(|bill| bill.0[WorkUnit::Statement as usize]).sum()
    }

    /// The statements per second that real nodes would serve, with one processor each.
    #[must_use]
    pub fn capacity(&self) -> f64 {
        self.statements() as f64 / self.bills.iter().map(ChargedUnits::cost).max().unwrap_or_default().as_secs_f64()
    }
}

impl fmt::Display for WorkAccounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "node       statements   requests   messages    entries     fsyncs   busy")?;
        for (node, bill) in (1..).zip(&self.bills) {
            write!(f, "n{node:<9}")?;
            bill.0.iter().try_for_each(|count| write!(f, "{count:>11}"))?;
            let busy = (bill.cost() * self.demand.slowdown).div_duration_f64(self.demand.lasts);
            writeln!(f, "{:>5.0} %", 100.0 * busy.min(1.0))?;
        }
        write!(f, "{:<10}", "each")?;
        for unit in WorkUnit::ALL {
            let count: u64 = self.bills.iter().map(|bill| bill.0[unit as usize]).sum();
            write!(f, "{:>11.2}", count as f64 / self.statements() as f64)?;
        }
        write!(f, "\ncapacity: {:.0} statements a second, with one processor for each node", self.capacity())
    }
}

/// Runs clients on the table `t (a, b)`, whose keys are `0..rows` and whose `b` is 0. The nodes split ranges by the load in the ledger.
///
/// # Errors
/// A statement fails, or an update is lost.
pub async fn measure(
    world: &Arc<World>,
    seed: u64,
    rows: usize,
    demand: ClosedLoopLoad,
) -> Result<WorkAccounts, String> {
    let (nodes, end) = (WorldTarget::new(world.clone()), Instant::now() + demand.lasts);
    (0..world.len()).for_each(|at| world.open_account(at, demand.slowdown));
    let clients = (0..world.len() * demand.clients).map(|at| client(&nodes, at, seed << 32 | at as u64, rows, end));
    let updates = try_join_all(clients).await;
    let bills = (1..=world.len() as u64).map(|node| world.network().ledger().close(node)).collect();
    let updates: i64 = updates.map_err(|error| error.to_string())?.into_iter().sum();
    // A scan of the table would visit the ranges a few at a time, for virtual minutes.
    let sql = "SELECT count(*), sum(b)::int8 FROM t WHERE a = ANY($1)";
    let db = world.running(0).ok_or("node 1 is down")?.0.db();
    match db.query_one::<(i64, i64)>(sql, (Vec::from_iter(0..rows as i64),)).await {
        Ok(found) if found == (rows as i64, updates) => Ok(WorkAccounts { bills, demand }),
        found => Err(format!("{rows} rows had {updates} updates, and the table says {found:?}")),
    }
}

/// Reads and updates random rows until `end`. Returns the number of its updates.
async fn client(nodes: &WorldTarget, at: usize, seed: u64, rows: usize, end: Instant) -> Result<i64, TargetError> {
    let (mut connection, mut rng, mut updates) = (nodes.connect(at).await?, StdRng::seed_from_u64(seed), 0);
    while Instant::now() < end {
        let (row, is_update) = (rng.random_range(0..rows), rng.random_bool(UPDATE_SHARE));
        let sql = if is_update { "UPDATE t SET b = b + 1" } else { "SELECT b FROM t" };
        connection.query(&format!("{sql} WHERE a = {row}")).await?;
        updates += i64::from(is_update);
    }
    Ok(updates)
}
