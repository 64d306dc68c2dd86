//! The tables and the transactions whose capacity is measured.

use super::RangePlacement;
use crate::target::{Cell, Connection, Isolation, Param, Statement, Target, TargetError};
use crate::tpcc::random::TerminalRandom;
use crate::tpcc::transactions::{OrderLine, TransactionAttempt, TransactionInput, remote_warehouse};
use crate::tpcc::{self, Cardinalities, LoadProgress, Options, SchemaLayout};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

static SELECT_SALE: Statement = Statement { id: 0, sql: "SELECT note FROM sale WHERE id = $1" };
static UPDATE_SALE: Statement = Statement { id: 1, sql: "UPDATE sale SET amount = amount + 1 WHERE id = $1" };
/// The rows of `sale` at full size, and those that one statement loads.
const SALE_ROWS: (i64, i64) = (4_000_000, 20_000);
const ORDER_LINES: usize = 10;
/// The size in MiB above which a cluster of more than three nodes splits a range.
const RANGE_SPLIT_MIB: i64 = 64;
/// The time without a split after which loaded tables count as cut, and the longest wait for that.
const SPLIT_QUIET_TIME: (Duration, Duration) = (Duration::from_secs(8), Duration::from_secs(60));

/// One kind of transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ScaleWorkload {
    /// Any row of one table, by its key.
    Reads,
    /// Any row of that table, by its key.
    Updates,
    /// TPC-C's new order with ten lines. Each node has the clients of one warehouse.
    Orders(SchemaLayout),
}

impl ScaleWorkload {
    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            ScaleWorkload::Reads => "reads by key",
            ScaleWorkload::Updates => "updates by key",
            ScaleWorkload::Orders(SchemaLayout::Plain) => "new orders, plain",
            ScaleWorkload::Orders(SchemaLayout::Partitioned) => "new orders, partitioned",
        }
    }
}

/// A workload on a cluster.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct WorkloadSetup {
    pub workload: ScaleWorkload,
    pub nodes: usize,
    /// The clients on each node.
    pub clients: usize,
    /// The rows of the table that is read or updated.
    pub rows: i64,
    /// The rows of `item`; an order needs ten.
    pub items: i64,
    /// The customers of a district.
    pub customers: i64,
    /// The percentage of order lines that another warehouse supplies.
    pub remote_stock: u8,
    pub seed: u64,
}

impl WorkloadSetup {
    /// The workload on tables that are `shrink` times smaller than TPC-C's, or than four million rows.
    pub fn new(workload: ScaleWorkload, nodes: usize, shrink: u32) -> WorkloadSetup {
        let shrunk = |rows: i64, least: i64| (rows / i64::from(shrink.max(1))).max(least);
        WorkloadSetup {
            workload,
            nodes,
            clients: if matches!(workload, ScaleWorkload::Orders(_)) { 4 } else { 16 },
            rows: shrunk(SALE_ROWS.0, 1),
            items: shrunk(Cardinalities::TPCC_STANDARD.items, ORDER_LINES as i64),
            customers: shrunk(Cardinalities::TPCC_STANDARD.customers, 1),
            remote_stock: 1,
            seed: 1,
        }
    }

    /// Creates and fills the tables, in a database that has none.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn load(&self, target: &Arc<dyn Target>, progress: Arc<LoadProgress>) -> Result<(), TargetError> {
        let ScaleWorkload::Orders(layout) = self.workload else {
            return self.load_sales(target.connect(0).await?.as_mut(), &progress).await;
        };
        let options = Options { warehouses: self.nodes as i64, seed: self.seed, ..Options::default() };
        let size = Cardinalities { items: self.items, customers: self.customers };
        tpcc::load_sized(target.clone(), &options, layout, size, progress).await?;
        tpcc::analyze(target.as_ref()).await
    }

    /// Lets the cluster cut shrunk plain tables as it would those of full size. They would otherwise share one range, and hide that
    /// orders cross the cuts. This changes `range_size` for a while, so it is only for the benchmark's own clusters.
    ///
    /// # Errors
    /// Those of the target.
    pub async fn split_as_at_full_size(&self, target: &dyn Target) -> Result<(), TargetError> {
        let size = (RANGE_SPLIT_MIB * self.items / Cardinalities::TPCC_STANDARD.items).max(1);
        if self.workload != ScaleWorkload::Orders(SchemaLayout::Plain) || self.nodes <= 3 || size >= RANGE_SPLIT_MIB {
            return Ok(());
        }
        let set = |size: &str| format!("SELECT quorate.set_cluster_setting('range_size', '{size}')");
        let mut connection = target.connect(0).await?;
        connection.batch(&set(&format!("{size}MB"))).await?;
        RangePlacement::watch(target.connect(0).await?)
            .await?
            .wait_until_stable(SPLIT_QUIET_TIME.0, SPLIT_QUIET_TIME.1, |_| ())
            .await?;
        // The load does not shrink with the tables: its new rows and versions would split such ranges for ever.
        connection.batch(&set("auto")).await
    }

    async fn load_sales(&self, connection: &mut dyn Connection, progress: &LoadProgress) -> Result<(), TargetError> {
        progress.total.store(self.rows as u64, Relaxed);
        connection.batch("CREATE TABLE sale (id int PRIMARY KEY, shop int, amount int, note text)").await?;
        for first in (1..=self.rows).step_by(SALE_ROWS.1 as usize) {
            let last = self.rows.min(first + SALE_ROWS.1 - 1);
            let rows = format!("SELECT n, n % 10000, 0, repeat('x', 40) FROM generate_series({first}, {last}) n");
            connection.batch(&format!("INSERT INTO sale {rows}")).await?;
            progress.done.store(last as u64, Relaxed);
        }
        connection.batch("ANALYZE sale").await
    }

    /// Checks that the tables show exactly the `committed` transactions.
    ///
    /// # Errors
    /// Those of the target; XX000 if they do not.
    pub async fn check(&self, target: &dyn Target, committed: u64) -> Result<(), TargetError> {
        let sql = match self.workload {
            ScaleWorkload::Reads => return Ok(()),
            ScaleWorkload::Updates => "SELECT sum(amount) FROM sale".to_owned(),
            ScaleWorkload::Orders(_) => format!("SELECT sum(d_next_o_id - {}) FROM district", self.customers + 1),
        };
        let found = target.connect(0).await?.query(&sql).await?.iter().flatten().next().map_or(0, Cell::int);
        if found == committed.cast_signed() {
            return Ok(());
        }
        Err(TargetError::new("XX000", format!("{committed} transactions have committed, and the tables show {found}")))
    }

    /// Tries one transaction of a client on the node at place `node`. Returns whether it has committed; a conflict is no error.
    pub(super) async fn transact(
        &self,
        connection: &mut dyn Connection,
        node: usize,
        random: &mut TerminalRandom,
    ) -> Result<bool, TargetError> {
        let done = match self.workload {
            ScaleWorkload::Reads => {
                connection.run(&SELECT_SALE, &[Param::Int(random.uniform(1, self.rows))]).await.map(drop)
            }
            ScaleWorkload::Updates => {
                connection.run(&UPDATE_SALE, &[Param::Int(random.uniform(1, self.rows))]).await.map(drop)
            }
            ScaleWorkload::Orders(_) => {
                let order = self.new_order_input(node as i64 + 1, random);
                TransactionAttempt { connection: &mut *connection, isolation: Isolation::Serializable, now: 0 }
                    .run(&order)
                    .await
                    .map(drop)
            }
        };
        match done {
            Err(error) if error.is_retryable() => connection.batch("ROLLBACK").await.map(|()| false),
            done => done.map(|()| true),
        }
    }

    /// An order whose lines are sorted by item: in small tables, orders would otherwise deadlock.
    fn new_order_input(&self, w: i64, random: &mut TerminalRandom) -> TransactionInput {
        let mut items = BTreeSet::new();
        while items.len() < ORDER_LINES.min(self.items as usize) {
            items.insert(random.uniform(1, self.items));
        }
        let (d, c) = (random.uniform(1, 10), random.uniform(1, self.customers));
        let line = |item| {
            let is_remote = self.nodes > 1 && random.percent_chance(self.remote_stock.into());
            OrderLine {
                item,
                supplier: if is_remote { remote_warehouse(w, self.nodes as i64, random) } else { w },
                quantity: 5,
            }
        };
        TransactionInput::NewOrder { w, d, c, lines: items.into_iter().map(line).collect(), rollback: false }
    }
}
